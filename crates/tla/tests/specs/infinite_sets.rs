//! Formulas about infinite sets are evaluated correctly or fail, in both evaluators.

use super::{STANDARD, spec};
use modelfuzz_tla::fast::FastEvaluator;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{EvalError, State};

/// Evaluates a formula in which `x` is 1, and `A` and `B` are the given expressions.
fn evaluate(formula: &str, [a, b]: [&str; 2]) -> Result<bool, EvalError> {
    let body = format!(
        "{STANDARD}, SequencesExt, Functions\nVARIABLE x\nA == {a}\nB == {b}\nP == {formula}"
    );
    let spec = spec(&body, "INVARIANT P");
    let (_, predicate) = spec.invariants()[0];

    let mut evaluator = FastEvaluator::new(&spec);
    evaluator.compare_results();
    spec.prepare(&mut evaluator, [], [predicate]);
    let state = evaluator.import(&State::new(vec![Value::Int(1)]));
    evaluator.holds(&spec, predicate, state)
}

#[test]
fn equal_sets_with_different_definitions_are_never_distinguished() {
    let equal = [
        ["Nat", r"Nat \cup {x}"],
        ["{}", r"Nat \ Nat"],
        [r"Nat \ Nat", "{x} \\ {1}"],
        [r"Nat \X Nat", "[1..2 -> Nat]"],
        ["Seq(Nat)", r"Seq(Int \cap Nat)"],
        ["1..2000000", r"1..2000000 \cup {x}"],
        ["<<Nat>>", r"[<<0>> EXCEPT ![x] = Nat \cup {x}]"],
    ];
    let formulas = [
        "A = B",
        "{A} = {B}",
        "Cardinality({A, B}) = 1",
        r"Cardinality({A} \cup {B}) = 1",
        r"Cardinality({<<A, B>>[i] : i \in 1..2}) = 1",
        "Cardinality(SUBSET {A, B}) = 2",
        "Cardinality(UNION {{A}, {B}}) = 1",
        "Cardinality(Range(<<A, B>>)) = 1",
        r"B \in {A} \cup {A}",
        r"{B} \subseteq {A}",
        r"{A} \ {B} = {}",
        r"{A} \cap {B} # {}",
        r"<<B>> \in Seq({A})",
        r"B \in DOMAIN (A :> x)",
        "[(A :> 0) EXCEPT ![B] = x][A] = 1",
        "(A :> x @@ B :> 2)[B] = 1",
        r"(A :> x) \in [{B} -> Nat]",
        "BagIn(B, SetToBag({A}))",
        "Contains(<<A>>, B)",
        "IsPrefix(<<A>>, <<B>>)",
        "~IsInjective(<<A, B>>)",
    ];

    for sets in equal {
        for formula in formulas {
            match evaluate(formula, sets) {
                Ok(holds) => assert!(holds, "{formula} for {sets:?}"),
                Err(error) => assert!(!error.message.contains("internal"), "{formula}: {error}"),
            }
        }
    }
}

#[test]
fn common_formulas_about_infinite_sets_have_a_value() {
    for formula in [
        "IsFiniteSet([Nat -> {x}])",
        "Cardinality([Nat -> {x}]) = 1",
        "~IsFiniteSet([Nat -> {x, 2}])",
        "~IsFiniteSet(Nat \\ [Nat -> {x}])",
        "IsFiniteSet({A, B})",
        "Cardinality({Nat, Int, Seq(Nat), Seq(Int), SUBSET Nat, Nat}) = 5",
        r"\E S \in {[a : Nat], [b : Nat]} : [b |-> x] \in S",
        r"<<x, x>> \in UNION {[1..n -> A] : n \in 0..3}",
        r"-x \in UNION ({A} \cup {B})",
        r"-x \in UNION Range(<<A, B>>)",
        r"A \notin {{1}, {2}}",
        "Cardinality({[<<A>> EXCEPT ![x] = 1]}) = 1",
    ] {
        let value = evaluate(formula, [r"Nat \ {0}", r"Nat \cup {-x}"]);
        assert_eq!(value, Ok(true), "{formula}");
    }
}
