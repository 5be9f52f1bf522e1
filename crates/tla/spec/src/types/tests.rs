use super::{Part, Types};
use crate::Spec;
use modelfuzz_tla::loader::Memory;

/// Infers the types of a spec with the variables `a`, `b` and `s`, whose step has this condition.
fn infer(condition: &str) -> Types {
    let module = format!(
        r"---- MODULE M ----
EXTENDS Integers, Sequences, FiniteSets
VARIABLES a, b, s
Larger(x, y) == IF x > y THEN x ELSE y
RECURSIVE Down(_)
Down(x) == IF x = 0 THEN x ELSE Down(x - 1)
Init == a = 0 /\ b = 0 /\ s = <<>>
Next == ({condition}) /\ UNCHANGED <<a, b, s>>
===="
    );
    let files = Memory::new(vec![
        ("M.tla".into(), module),
        ("M.cfg".into(), "INIT Init NEXT Next".into()),
    ]);
    Types::infer(&Spec::load(&files, "M.tla", "M.cfg").unwrap())
}

#[test]
fn numbers_used_together_have_the_same_type() {
    for condition in [
        "a < b",
        "a' = b + 1",
        r"a' \in 1..b",
        "Larger(a, b) = 3",
        "Down(a) = b",
        "s[a] = 1 /\\ Len(s) = b",
        "SubSeq(s, 1, a) = s /\\ b \\in DOMAIN s",
        "s' = Append(s, [x |-> a]) /\\ Head(s).x = b",
        "s' = [s EXCEPT ![1].x = @ + a] /\\ s[2].x = b",
        r"s' = {<<a, 1>>} /\ \E <<x, y>> \in s : x = b",
        r"a \in {x + 1 : x \in s} /\ b = CHOOSE x \in s : TRUE",
        "s[1] = a /\\ s' = Append(s, b)",
        "LET x == a + 1 IN x > 0 /\\ b = CASE s = 1 -> x [] OTHER -> 0",
    ] {
        let types = infer(condition);
        assert_eq!(types.variable(0), types.variable(1), "{condition}");
    }
}

#[test]
fn other_numbers_have_different_types() {
    for condition in [
        r"a \in Nat /\ b \in Nat",
        "a = 1 /\\ b = 1",
        "Larger(a, 1) = 2 /\\ Larger(b, 1) = 2",
        "s' = <<a, b>>",
        "s' = [x |-> a, y |-> b]",
        "s[a] = b",
        r"\E x, y \in 0..Larger(a, b) : a' = x /\ b' = y",
        "Cardinality({a}) = b",
        r"(\E x \in 1..3 : x = a) /\ (\E x \in 1..3 : x = b)",
    ] {
        let types = infer(condition);
        assert_ne!(types.variable(0), types.variable(1), "{condition}");
    }
}

#[test]
fn a_tuple_that_grows_is_a_sequence() {
    let types = infer("a' = <<s.x, s.y>> /\\ b' = Append(<<s.v, s.w>>, 1)");
    assert!(types.is_tuple(types.variable(0)));
    assert!(!types.is_tuple(types.variable(1)));
}

#[test]
fn a_type_may_contain_itself() {
    let types = infer("a' = {a} /\\ b' = {{b}} /\\ a = b");
    let nested = types.variable(0);
    assert_eq!(types.part(nested, Part::Item), Some(nested));
}
