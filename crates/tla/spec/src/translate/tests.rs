//! Compares the fast evaluator with the complete one: each operator is applied to random values of
//! all kinds.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::TestRunner;

use crate::Spec;
use modelfuzz_tla::fast::heap::Heap;
use modelfuzz_tla::fast::word::tag;
use modelfuzz_tla::fast::{FastEvaluator, SharedValues, fingerprint_of_values};
use modelfuzz_tla::loader::Memory;
use modelfuzz_tla::value::{Symbol, Value};
use modelfuzz_tla::{ActionId, ExprId, State};

/// Expressions with the variables `a`, `b` and `c`.
const EXPRESSIONS: &[&str] = &[
    "a = b",
    "a # b",
    "a \\in b",
    "a \\notin b",
    "a \\subseteq b",
    "a \\cup b",
    "a \\cap b",
    "a \\ b",
    "a \\cup {b}",
    "a \\ {b}",
    "{a, b, c}",
    "{a}",
    "<<a, b>>",
    "<<>>",
    "[x |-> a, y |-> b]",
    "[y |-> a].y",
    "a.x",
    "a[b]",
    "a[b][c]",
    "a[b].x",
    "LET d == a.x IN IF b = c THEN <<d, d>> ELSE <<d>>",
    "{LET d == x[b] IN IF x = c THEN <<d, d>> ELSE <<d>> : x \\in a}",
    "Len(a)",
    "Head(a)",
    "Tail(a)",
    "Append(a, b)",
    "a \\o b",
    "SubSeq(a, b, c)",
    "SubSeq(a, 2, Len(a))",
    "SubSeq(a, 1, b) = SubSeq(c, 1, b)",
    "SubSeq(a, b, c) = SubSeq(a, 1, 2)",
    "Cardinality(a)",
    "a (+) b",
    "a (-) b",
    "SetToBag(a) (+) SetToBag(b) (+) SetToBag({c})",
    "(SetToBag(a) (+) SetToBag(b)) (-) SetToBag(a) = SetToBag(b)",
    "BagToSet(a)",
    "<<BagIn(a, b), CopiesIn(a, b)>>",
    "CopiesIn(a, SetToBag(b) (+) SetToBag(c))",
    "FoldBag(LAMBDA all, x : Append(all, x), <<>>, a)",
    "IsPrefix(a, b)",
    "<<Min(a), Max(a)>>",
    "DOMAIN a",
    "SUBSET a",
    "UNION a",
    "a..b",
    "a + b",
    "a - b",
    "a * b",
    "a \\div b",
    "a % b",
    "a ^ b",
    "-a",
    "a < b",
    "a <= b",
    "a > b",
    "a >= b",
    "IF a THEN b ELSE c",
    "IF a < b THEN a ELSE b",
    "IF a = b THEN a ELSE c",
    "a /\\ b",
    "a \\/ b",
    "a => b",
    "a <=> b",
    "~a",
    "\\A x \\in a : x = b",
    "\\E x \\in a : x \\in b",
    "\\A x \\in a, y \\in b : x # y",
    "\\E x, y \\in a : x # y",
    "\\E <<x, y>> \\in a : x = y",
    "CHOOSE x \\in a : x # b",
    "{x \\in a : x # b}",
    "{x \\in a : x \\in b}",
    "{<<x, b>> : x \\in a}",
    "{x = b : x \\in a}",
    "{<<x, y>> : x \\in a, y \\in b}",
    "[x \\in a |-> b]",
    "[x \\in a |-> x]",
    "[x \\in 1..3 |-> a]",
    "[x \\in a, y \\in b |-> c]",
    "[x \\in DOMAIN a |-> a[x]]",
    "[x \\in {b, c} |-> a[x]]",
    "[a EXCEPT ![b] = c]",
    "[a EXCEPT ![b] = <<@, c>>]",
    "[a EXCEPT !.x = c]",
    "[a EXCEPT ![b][c] = 1]",
    "[a EXCEPT ![1] = b, ![2] = c]",
    "a @@ b",
    "a :> b",
    "LET d == <<a, b>> IN <<d, d>>",
    "LET f(x) == {x, a} IN f(b) \\cup f(c)",
    "CASE a = b -> 1 [] a = c -> 2",
    "CASE a -> b [] OTHER -> c",
    "a \\in {b, c}",
    "a \\in b..c",
    "a \\in DOMAIN b",
    "a \\in Nat",
    "a \\in SUBSET b",
    "a \\in [b -> c]",
    "a \\in Seq(b)",
    "<<Pairs, Pairs[b], First>>",
    "{<<x, First>> : x \\in DOMAIN Pairs}",
    "IF b = c THEN First ELSE {First}",
    "SelectSeq(a, LAMBDA x : x # b)",
    "\\E i \\in DOMAIN a : a[i] = b",
    "Sum(a)",
    "Sum(<<1, 2, 3>>) = a",
    "Count(a, b)",
    "\\E x \\in a : Count(b, x) = c",
    "FoldSet(LAMBDA x, y : <<x, y>>, a, b)",
    "FoldFunction(LAMBDA x, y : <<x, y>>, a, b)",
    "FoldSeq(LAMBDA x, y : <<x, y>>, a, b)",
    "FoldLeft(LAMBDA x, y : <<x, y>>, a, b)",
    "FoldRight(LAMBDA x, y : <<x, y>>, a, b)",
    "a \\in [x : Nat, y : {b, c}]",
    "a \\in [x : Int]",
    "a \\in (Nat \\X {b, c})",
    "a \\in [b -> Nat]",
    "a \\in SUBSET Nat",
    "a \\in Seq(Nat)",
    "a \\in {x \\in Nat : x > b}",
    "\\A i \\in 1..Len(a) : a[i] = b",
    "Reverse(a)",
    "ToSet(a)",
    "\\E s \\in SUBSET a : s = b",
    "LET f[i \\in 0..4] == IF i = 0 THEN a ELSE <<f[i - 1], b>> IN f[c]",
    "LET f[i \\in 0..4] == IF i < 2 THEN a ELSE f[i - 1] + f[i - 2] IN f",
    "LET f[s \\in SUBSET a] == \
     IF s = {} THEN 0 ELSE LET x == CHOOSE x \\in s : TRUE IN 1 + f[s \\ {x}] IN f[a]",
    "LET f[x \\in 0..2, y \\in 0..2] == IF x = 0 THEN y ELSE f[x - 1, y] + a IN f[b, c]",
    "[x \\in a, <<y, z>> \\in b |-> <<x, z>>]",
    "[a -> b]",
    "\\E f \\in [{1, 2} -> a] : f[1] = f[2]",
    "{x \\in a \\X b : x[1] = x[2]}",
    "{r \\in [y : a, x : b] : r.x # c}",
    "{f \\in [a -> {0, 1}] : f # c}",
    "CHOOSE r \\in [x : [1..2 -> a]] : r.x[1] # r.x[2]",
    "Assert(a, b)",
    "~Assert(a = b, c)",
];

/// Recursive operators, and definitions whose uses share a value.
const OPERATORS: &str = r"
RECURSIVE Sum(_)
Sum(s) == IF s = <<>> THEN 0 ELSE Head(s) + Sum(Tail(s))
RECURSIVE Count(_, _)
Pairs == [x \in a |-> <<x, b>>]
First == CHOOSE x \in a : x # c
Count(s, x) ==
  LET rest == Count(Tail(s), x)
      is == Head(s) = x
  IN IF Len(s) = 0 THEN 0 ELSE IF is THEN rest + 1 ELSE rest
";

/// Actions with the variables `a`, `b` and `c`.
const ACTIONS: &[&str] = &[
    "a' = b /\\ b' = a /\\ UNCHANGED c",
    "a' \\in c /\\ UNCHANGED <<b, c>>",
    "a' = b /\\ a' \\in c /\\ UNCHANGED <<b, c>>",
    "a' = b /\\ a' = c /\\ UNCHANGED <<b, c>>",
    "a' = b /\\ UNCHANGED <<a, b, c>>",
    "\\E x \\in c : a' = x /\\ b' = x /\\ UNCHANGED c",
    "\\E x, y \\in c : x # y /\\ a' = x /\\ b' = y /\\ UNCHANGED c",
    "(a' = 1 \\/ a' = 2) /\\ (b' = a' \\/ b' = c) /\\ c' = b'",
    "a' = 1 /\\ b' = 2 /\\ c' = 3 /\\ (a = b \\/ a = c)",
    "(a = b /\\ a' = 1 /\\ UNCHANGED <<b, c>>) \\/ UNCHANGED <<a, b, c>>",
    "(IF a = b THEN a' = c ELSE a' \\in {b, c}) /\\ UNCHANGED <<b, c>>",
    "(CASE a = b -> a' = 1 [] a = c -> a' = 2) /\\ UNCHANGED <<b, c>>",
    "LET d == {a, b} IN a' \\in d /\\ b' \\in d /\\ UNCHANGED c",
    "a' = b",
    "a' \\in [y : b, x : c] /\\ UNCHANGED <<b, c>>",
    "\\E r \\in [x : [1..2 -> c]] : a' = r /\\ UNCHANGED <<b, c>>",
    "LET d == <<a', b>> IN a' \\in {a, b} /\\ b' \\in {b, d} /\\ c' \\in {c, d}",
    "a' \\in {a, b} /\\ (Pairs' = Pairs \\/ First' = First) /\\ UNCHANGED <<b, c>>",
    "(\\A x \\in c : x = a \\/ x = b) /\\ UNCHANGED <<a, b, c>>",
    "(\\A x \\in c : a' = x \\/ b' = x) /\\ a' \\in {1, 2} /\\ b' \\in {1, 2} /\\ UNCHANGED c",
    "\\A x, y \\in c : (a' = x \\/ b' = y) /\\ UNCHANGED c",
    "\\A x \\in c : LET d == <<x, a>> IN (a' = d \\/ b' = d) /\\ UNCHANGED c",
];

fn atom() -> impl Strategy<Value = Value> {
    prop_oneof![
        4 => (-1i64..5).prop_map(Value::Int),
        1 => any::<i64>().prop_map(Value::Int),
        1 => any::<bool>().prop_map(Value::Bool),
        2 => prop::sample::select(vec!["x", "y", "n1"]).prop_map(Value::string),
        2 => prop::sample::select(vec!["n1", "n2", "S_1", "T_1"]).prop_map(Value::model),
    ]
}

/// Returns values of all kinds. Most parts of a value are alike, so that most operators can be
/// evaluated.
fn value() -> BoxedStrategy<Value> {
    let part = prop_oneof![
        3 => atom(),
        1 => vec((0i64..3).prop_map(Value::Int), 0..3).prop_map(Value::seq),
        1 => vec((0i64..3).prop_map(Value::Int), 0..3).prop_map(Value::set),
    ];
    let part = part.boxed();
    let record = |fields: &[(&str, Value)]| {
        let fields = fields
            .iter()
            .map(|(name, value)| (Symbol::new(name), value.clone()));
        Value::record(fields.collect())
    };

    prop_oneof![
        3 => atom(),
        2 => vec((0i64..5).prop_map(Value::Int), 0..12).prop_map(Value::set),
        1 => vec(part.clone(), 0..12).prop_map(Value::set),
        2 => vec(part.clone(), 0..5).prop_map(Value::seq),
        1 => (part.clone(), part.clone()).prop_map(move |(x, y)| record(&[("x", x), ("y", y)])),
        1 => part.clone().prop_map(move |x| record(&[("x", x)])),
        1 => (vec(atom(), 1..4), part).prop_map(|(keys, value)| {
            let domain: modelfuzz_tla::value::Set = keys.into_iter().collect();
            let values = vec![value; domain.len()];
            Value::function(domain, values)
        }),
        1 => (0i64..3, 0i64..6).prop_map(|(low, high)| Value::interval(low, high)),
    ]
    .boxed()
}

/// A spec with its expressions, its actions, and the actions as conditions on steps.
struct Loaded {
    spec: Spec,
    expressions: Vec<ExprId>,
    actions: Vec<ActionId>,
    steps: Vec<ExprId>,
}

fn load() -> Loaded {
    load_with(EXPRESSIONS)
}

fn load_with(expressions: &[&str]) -> Loaded {
    let define = |name: &str, codes: &[&str]| -> String {
        codes
            .iter()
            .enumerate()
            .map(|(at, code)| format!("{name}{at} == {code}\n"))
            .collect()
    };
    let body = format!(
        "---- MODULE M ----\n\
         EXTENDS Integers, Sequences, SequencesExt, FiniteSetsExt, Functions, Bags, BagsExt, TLC\n\
         VARIABLES a, b, c\n{OPERATORS}{}{}====\n",
        define("E", expressions),
        define("A", ACTIONS)
    );
    let names: String = (0..ACTIONS.len()).map(|at| format!(" A{at}")).collect();
    let config = format!("ACTION_CONSTRAINTS{names}");

    let files = Memory::new(vec![
        ("M.tla".to_owned(), body),
        ("M.cfg".to_owned(), config),
    ]);
    let mut spec =
        Spec::load(&files, "M.tla", "M.cfg").unwrap_or_else(|error| panic!("{}", error.render()));

    let expressions = (0..expressions.len())
        .map(|at| spec.expression(&format!("E{at}")).unwrap())
        .collect();
    let actions = (0..ACTIONS.len())
        .map(|at| spec.action(&format!("A{at}")).unwrap())
        .collect();
    let steps = spec
        .action_constraints()
        .iter()
        .map(|(_, id)| *id)
        .collect();

    Loaded {
        spec,
        expressions,
        actions,
        steps,
    }
}

/// Calls `test` with random pairs of states.
fn for_random_states(cases: u32, test: impl Fn(&State, &State)) {
    let state = || vec(value(), 3).prop_map(State::new);
    let mut runner = TestRunner::new(ProptestConfig {
        cases,
        failure_persistence: None,
        ..ProptestConfig::default()
    });

    let result = runner.run(&(state(), state()), |(first, second)| {
        test(&first, &second);
        Ok(())
    });
    result.unwrap();
}

fn compare_evaluators(cases: u32) {
    let Loaded {
        spec,
        expressions,
        actions,
        ..
    } = &load();

    for_random_states(cases, |state, _| {
        let mut evaluator = FastEvaluator::new(spec);
        evaluator.compare_results();
        spec.prepare(
            &mut evaluator,
            actions.iter().copied(),
            expressions.iter().copied(),
        );
        let imported = evaluator.import(state);

        // A mismatch shows up as an error that the complete evaluator does not report.
        for (id, code) in expressions.iter().zip(EXPRESSIONS) {
            if let Err(error) = evaluator.eval(spec, *id, imported, |_, _| ()) {
                assert!(!error.message.contains("internal error"), "{code}: {error}");
            }
        }
        for (id, code) in actions.iter().zip(ACTIONS) {
            if let Err(error) = evaluator.step(spec, *id, imported, &[], &mut Vec::new()) {
                assert!(!error.message.contains("internal error"), "{code}: {error}");
            }
        }
    });
}

#[test]
fn both_evaluators_agree() {
    compare_evaluators(400);
}

#[test]
#[ignore = "slow"]
fn both_evaluators_agree_on_many_states() {
    compare_evaluators(4_000);
}

#[test]
fn a_cached_result_is_reused_only_by_the_same_expression_with_the_same_inputs() {
    // Neighbours differ in one detail.
    let codes = [
        "{<<x, b>> : x \\in a[1]}",
        "{<<x, c>> : x \\in a[1]}",
        "{<<b, x>> : x \\in a[1]}",
        "{<<b, x>> : x \\in a[2]}",
        "{x \\in a[2] : x > b}",
        "{x \\in a[2] : x < b}",
        "{x < b : x \\in a[2]}",
        "{x + y : x \\in a[1], y \\in a[2]}",
        "{x + x : x \\in a[1], y \\in a[2]}",
        "{[p |-> x, q |-> b].p : x \\in a[1]}",
        "{[p |-> x, q |-> b].q : x \\in a[1]}",
        "[i \\in {1, 2} |-> a[i] \\cup {b}]",
        "[i \\in {1, 2} |-> a[i] \\cup {i}]",
        "[i \\in {1, 2} |-> a[i] \\cap {i}]",
    ];
    let Loaded {
        spec, expressions, ..
    } = load_with(&codes);

    let mut evaluator = FastEvaluator::new(&spec);
    evaluator.compare_results();
    spec.prepare(&mut evaluator, [], expressions.iter().copied());

    for inputs in 0..32 {
        let bit = |position: i64| (inputs >> position) & 1;
        let set = |first| Value::set((first..first + 4).map(Value::Int).collect());
        let a = Value::seq(vec![set(bit(0)), set(bit(1))]);
        let state = State::new(vec![a, Value::Int(bit(2) + 1), Value::Int(bit(3) + 1)]);

        // A reset leaves the cache with words that mean something else.
        if inputs % 5 == 0 {
            evaluator.reset();
        }
        let state = evaluator.import(&state);
        for (id, code) in expressions.iter().zip(codes) {
            if let Err(error) = evaluator.eval_and_keep(&spec, *id, state) {
                panic!("{code}: {error}");
            }
        }

        let size = evaluator.size();
        evaluator
            .eval_and_keep(&spec, expressions[0], state)
            .unwrap();
        assert_eq!(evaluator.size(), size, "the set was built again");
    }
}

#[test]
fn elements_are_found_in_sets_of_each_size() {
    let message = |number: i64| {
        let term = (Symbol::new("term"), Value::Int(number % 7));
        Value::record(vec![term, (Symbol::new("index"), Value::Int(number))])
    };

    // Small and large sets use different search algorithms.
    for size in [1, 9, 256, 257, 600] {
        let heap = &mut Heap::default();
        let set = heap.import(&Value::set((0..size).map(|at| message(2 * at)).collect()));

        for number in 0..2 * size {
            let element = heap.import(&message(number));
            assert_eq!(heap.contains(set, element), Some(number % 2 == 0));
        }
    }
}

#[test]
fn each_prefix_of_a_sequence_has_the_fingerprint_of_its_value() {
    let heap = &mut Heap::default();
    let seq = heap.import(&Value::seq((0..9).map(Value::Int).collect()));

    for length in 0..=9 {
        let prefix = heap.sub_seq(seq, 1, length, &mut Vec::new()).unwrap();
        assert_eq!(heap.fingerprint(prefix), heap.export(prefix).fingerprint());
    }
}

#[test]
fn packed_states_round_trip() {
    let Loaded {
        spec, expressions, ..
    } = &load();

    for_random_states(500, |first, second| {
        let mut evaluator = FastEvaluator::new(spec);
        let values = first.values();
        // This value survives a reset, so it is not copied.
        let constant = evaluator.add(&values[0]);
        spec.prepare(&mut evaluator, [], expressions.iter().copied());

        let words = [
            constant,
            evaluator.add(&values[1]),
            evaluator.add(&values[2]),
        ];
        let states = [evaluator.add_state(&words), evaluator.import(second)];
        let packed = states.map(|state| evaluator.pack(state));

        for (packed, state) in packed.iter().zip([first, second]).cycle().take(5) {
            let Some(packed) = packed else {
                let is_foreign = |value| evaluator.add(value).tag() == tag::FOREIGN;
                assert!(state.values().iter().any(is_foreign));
                continue;
            };

            let loaded = evaluator.load(packed);
            assert_eq!(&evaluator.export(loaded), state);
            assert_eq!(evaluator.state_fingerprint(loaded), state.fingerprint());
            evaluator.import(first);
        }
    });
}

#[test]
fn changes_match_the_values() {
    let spec = load().spec;

    for_random_states(500, |before, other| {
        let mut evaluator = FastEvaluator::new(&spec);
        let first = evaluator.import(before);

        // Each bit indicates whether one variable keeps its value.
        for kept in 0..8 {
            let after = State::from_values((0..3).map(|variable| {
                let source = if kept >> variable & 1 == 1 {
                    before
                } else {
                    other
                };
                source.values()[variable].clone()
            }));
            let last = evaluator.import(&after);

            let changes = evaluator.changes(first, evaluator.fingerprint_of_values(first), last);

            let expected = fingerprint_of_values(after.values().iter().map(Value::fingerprint));
            assert_eq!(changes.fingerprint, expected);
            for variable in 0..3 {
                assert_eq!(
                    changes.contains(variable),
                    before.get(variable) != after.get(variable)
                );
            }
        }
    });
}

#[test]
fn both_evaluators_agree_on_steps() {
    let Loaded { spec, steps, .. } = &load();
    let compared = std::cell::Cell::new(0);

    for_random_states(1_000, |one, other| {
        let mut evaluator = FastEvaluator::new(spec);
        spec.prepare(&mut evaluator, [], steps.iter().copied());

        for (before, after) in [(one, other), (other, one), (one, one)] {
            let (first, last) = (evaluator.import(before), evaluator.import(after));
            for (id, code) in steps.iter().zip(ACTIONS) {
                if let Some(result) = evaluator.holds_for_step(*id, first, last) {
                    let expected = evaluator.complete().eval_step(spec, *id, before, after);
                    assert_eq!(Ok(result), expected, "{code}");
                    compared.set(compared.get() + 1);
                }
            }
        }
    });

    assert!(compared.get() > 5_000, "{compared:?}");
}

#[test]
fn values_round_trip() {
    let spec = load().spec;

    for_random_states(700, |first, second| {
        let mut evaluator = FastEvaluator::new(&spec);
        for (value, other) in first.values().iter().zip(second.values()) {
            let (word, other_word) = (evaluator.add(value), evaluator.add(other));

            assert_eq!(&evaluator.value(word), value);
            assert_eq!(evaluator.fingerprint(word), value.fingerprint());
            assert_eq!(evaluator.same(word, other_word), value == other);
        }
    });
}

#[test]
fn compaction_frees_other_states_and_copies_share_their_parts() {
    let spec = load().spec;

    for_random_states(300, |first, second| {
        let mut evaluator = FastEvaluator::new(&spec);
        evaluator.import(first);
        let start = evaluator.size();
        let mut kept = evaluator.import(second);
        let needed = evaluator.size() - start;

        evaluator.compact(0, &mut [&mut kept]);
        assert_eq!(
            (&evaluator.export(kept), evaluator.size()),
            (second, needed)
        );

        let mut shared = SharedValues::default();
        let [one, other] = [(); 2].map(|()| shared.export(&evaluator, evaluator.values(kept)));
        assert_eq!(&one, second);
        for (one, other) in one.values().iter().zip(other.values()) {
            assert_eq!(
                one.range().map(<[_]>::as_ptr),
                other.range().map(<[_]>::as_ptr)
            );
        }
    });
}

#[test]
#[should_panic(expected = "out of range")]
fn a_state_cannot_be_read_after_a_reset() {
    let mut evaluator = FastEvaluator::new(&load().spec);
    let state = evaluator.import(&State::new(vec![Value::Int(1); 3]));

    evaluator.reset();
    evaluator.export(state);
}

/// Expressions that the complete evaluator evaluates for some of the states below: sets of
/// functions as values, values of different kinds, and changes outside the domain of a function.
const RARE: &[&str] = &[
    "[a -> b]",
    "a \\in b..c",
    "a \\in [x : Nat, y : {b, c}]",
    "a \\in (Nat \\X {b, c})",
];

#[test]
fn the_fast_evaluator_supports_common_expressions() {
    let seq = |items: &[i64]| Value::seq(items.iter().map(|item| Value::Int(*item)).collect());
    let set = |items: &[i64]| Value::set(items.iter().map(|item| Value::Int(*item)).collect());
    let states = [
        [Value::Int(3), Value::Int(1), Value::Int(2)],
        [set(&[1, 2, 3]), set(&[2, 5]), set(&[2])],
        [set(&[1, 2, 3]), Value::Int(2), Value::Int(1)],
        [seq(&[4, 5, 6]), Value::Int(1), Value::Int(2)],
        [seq(&[4, 5]), seq(&[6]), Value::Int(2)],
        [Value::Bool(true), Value::Bool(false), Value::Int(0)],
        [
            Value::record(vec![(Symbol::new("x"), Value::Int(1))]),
            Value::string("x"),
            Value::Int(2),
        ],
    ];

    let Loaded {
        spec,
        expressions,
        actions,
        ..
    } = &load();
    let mut evaluator = FastEvaluator::new(spec);
    spec.prepare(
        &mut evaluator,
        actions.iter().copied(),
        expressions.iter().copied(),
    );

    for state in states {
        let state = evaluator.import(&State::new(state.to_vec()));
        for (id, code) in expressions.iter().zip(EXPRESSIONS) {
            let before = evaluator.fallbacks();
            let is_defined = evaluator.eval(spec, *id, state, |_, _| ()).is_ok();
            let is_fast = evaluator.fallbacks() == before;

            let is_rare = RARE.contains(code) || code.contains("EXCEPT");
            assert!(
                is_fast || is_rare || !is_defined,
                "{code} in {:?}",
                evaluator.export(state)
            );
        }
    }
}
