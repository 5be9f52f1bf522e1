//! Actions and initial states.

use super::{initial, spec, successors};
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{Evaluator, State};

const HEAD: &str =
    "EXTENDS Naturals, Sequences\nVARIABLES x, y\nvars == <<x, y>>\nInit == x = 0 /\\ y = 0\n";

fn next(action: &str) -> Vec<String> {
    let spec = spec(&format!("{HEAD}Next == {action}"), "INIT Init\nNEXT Next");
    successors(&spec, &State::new(vec![Value::Int(0), Value::Int(0)]))
}

#[test]
fn assignments_in_every_form() {
    assert_eq!(next("x' = 1 /\\ y' = x' + 1"), ["Next [1, 2]"]);
    assert_eq!(
        next("x' \\in {1, 2} /\\ UNCHANGED y"),
        ["Next [1, 0]", "Next [2, 0]"]
    );
    assert_eq!(next("UNCHANGED vars"), ["Next [0, 0]"]);
    assert_eq!(next("UNCHANGED <<x, <<y>>>>"), ["Next [0, 0]"]);
    assert_eq!(
        next("\\E n \\in 1..2 : x' = n /\\ y' = n * 10"),
        ["Next [1, 10]", "Next [2, 20]"]
    );
    assert_eq!(
        next("(x' = 1 \\/ x' = 2) /\\ y' = x'"),
        ["Next [1, 1]", "Next [2, 2]"]
    );
    assert_eq!(
        next("x' = 1 /\\ x' = 2 /\\ y' = 0"),
        [] as [&str; 0],
        "the second compares"
    );
    assert_eq!(
        next("IF x = 0 THEN x' = 5 /\\ y' = 1 ELSE UNCHANGED vars"),
        ["Next [5, 1]"]
    );
    assert_eq!(
        next("CASE x = 1 -> UNCHANGED vars [] OTHER -> x' = 7 /\\ y' = 7"),
        ["Next [7, 7]"]
    );
    assert_eq!(
        next("LET a == x + 1 b == x' = a IN b /\\ y' = a"),
        ["Next [1, 1]"]
    );
    assert_eq!(
        next("[x' = 1 /\\ y' = 1]_vars"),
        ["Next [0, 0]", "Next [1, 1]"]
    );
    assert_eq!(next("<<x' \\in 0..1 /\\ y' = 0>>_vars"), ["Next [1, 0]"]);
    assert_eq!(next("\\A i \\in {1} : x' = i /\\ y' = i"), ["Next [1, 1]"]);
    assert_eq!(
        next("x' = 1 /\\ y' = 2 /\\ \\A i \\in {1, 2} : (x' = i \\/ y' = i)"),
        ["Next [1, 2]"]
    );
}

#[test]
fn expressions_with_primed_variables_are_evaluated_again() {
    assert_eq!(
        next("LET z == x' + 1 IN (x' = 1 \\/ x' = 2) /\\ y' = z"),
        ["Next [1, 2]", "Next [2, 3]"]
    );

    let body = "Op(z) == (x' = 1 \\/ x' = 2) /\\ y' = z\nNext == Op(x' * 10)";
    let spec = spec(&format!("{HEAD}{body}"), "INIT Init\nNEXT Next");
    assert_eq!(
        successors(&spec, &initial(&spec)[0]),
        ["Op [1, 10]", "Op [2, 20]"]
    );
}

#[test]
fn quantified_alternatives_inside_a_universal_one() {
    let action = "(\\A i \\in {1, 2} : \\E j \\in {1, 2} : LET k == i + j IN (k = 3 \\/ k = 2)) \
        /\\ x' = 1 /\\ y' = 2";
    // The condition is true for (1, 1), (1, 2) and (2, 1). The first two have the same `i`, so
    // there are two successors.
    assert_eq!(next(action).len(), 2);
}

#[test]
fn successors_have_the_names_of_their_actions() {
    let body = "A(n) == x' = n /\\ UNCHANGED y\n\
        B == y' = 1 /\\ UNCHANGED x\n\
        C == \\/ A(3) \\/ B\n\
        Next == (\\E n \\in 1..2 : A(n)) \\/ C";
    let spec = spec(&format!("{HEAD}{body}"), "INIT Init\nNEXT Next");
    assert_eq!(
        successors(&spec, &initial(&spec)[0]),
        ["A [1, 0]", "A [2, 0]", "A [3, 0]", "B [0, 1]"]
    );
}

#[test]
fn initial_states() {
    let get = |init: &str| {
        let body =
            format!("EXTENDS Naturals\nVARIABLES x, y\nInit == {init}\nNext == UNCHANGED <<x, y>>");
        let spec = spec(&body, "INIT Init\nNEXT Next");
        let mut states: Vec<String> = initial(&spec)
            .iter()
            .map(|state| format!("{state:?}"))
            .collect();
        states.sort();
        states
    };

    assert_eq!(get("x = 1 /\\ y = x + 1"), ["[1, 2]"]);
    assert_eq!(get("x \\in 1..2 /\\ y = x * 2"), ["[1, 2]", "[2, 4]"]);
    assert_eq!(get("x \\in 1..3 /\\ y = 0 /\\ x > 1"), ["[2, 0]", "[3, 0]"]);
    assert_eq!(
        get("(x = 1 \\/ x = 2) /\\ y \\in {x}"),
        ["[1, 1]", "[2, 2]"]
    );
    assert_eq!(
        get("\\E n \\in 1..2 : x = n /\\ y = n"),
        ["[1, 1]", "[2, 2]"]
    );
    assert_eq!(
        get("LET z == x + 1 IN x \\in 1..2 /\\ y = z"),
        ["[1, 2]", "[2, 3]"]
    );
}

#[test]
fn actions_take_their_arguments() {
    let body = "Set(n, m) == /\\ x < n\n              /\\ x' = n\n              /\\ y' = m";
    let mut spec = spec(&format!("{HEAD}{body}"), "");
    let set = spec.action("Set").unwrap();

    let mut evaluator = Evaluator::new(&spec);
    let start = State::new(vec![Value::Int(0), Value::Int(0)]);
    let mut out = Vec::new();

    evaluator
        .step(
            &spec,
            set,
            &start,
            &[Value::Int(3), Value::Int(4)],
            &mut out,
        )
        .unwrap();
    assert_eq!(format!("{out:?}"), "[[3, 4]]");

    evaluator
        .step(
            &spec,
            set,
            &start,
            &[Value::Int(0), Value::Int(4)],
            &mut out,
        )
        .unwrap();
    assert_eq!(out.len(), 1, "not enabled");

    let error = evaluator
        .step(&spec, set, &start, &[Value::Int(0)], &mut out)
        .unwrap_err();
    assert!(error.message.contains("takes 2 arguments"));
}

#[test]
fn duplicates_are_removed_from_steps_only() {
    let body = "Any == \\E n \\in 1..3 : x' = 1 /\\ y' = 1\nNext == Any";
    let mut spec = spec(&format!("{HEAD}{body}"), "INIT Init\nNEXT Next");
    let any = spec.action("Any").unwrap();
    let start = State::new(vec![Value::Int(0), Value::Int(0)]);

    let mut out = Vec::new();
    Evaluator::new(&spec)
        .step(&spec, any, &start, &[], &mut out)
        .unwrap();
    assert_eq!(out.len(), 1);
    assert_eq!(successors(&spec, &start).len(), 3);
}

#[test]
fn enabled_looks_for_one_step() {
    let body = "A == x < 2 /\\ x' = x + 1 /\\ UNCHANGED y\n\
        Next == y' = (IF ENABLED A THEN 1 ELSE 2) /\\ x' = 2";
    let spec = spec(&format!("{HEAD}{body}"), "INIT Init\nNEXT Next");

    let at = |x| successors(&spec, &State::new(vec![Value::Int(x), Value::Int(0)]));
    assert_eq!(at(0), ["Next [2, 1]"]);
    assert_eq!(at(2), ["Next [2, 2]"]);
}

#[test]
fn a_recursive_action() {
    let body = "RECURSIVE Walk(_)\n\
        Walk(n) == IF n = 0 THEN x' = x /\\ y' = 0 ELSE (x' = n /\\ y' = n) \\/ Walk(n - 1)\n\
        Next == Walk(2)";
    let spec = spec(&format!("{HEAD}{body}"), "INIT Init\nNEXT Next");
    assert_eq!(
        successors(&spec, &initial(&spec)[0]),
        ["Walk [0, 0]", "Walk [1, 1]", "Walk [2, 2]"]
    );
}

#[test]
fn explain_finds_the_failed_condition() {
    let body = "Set(n) == /\\ x = 0\n          \
        /\\ LET m == n + 1\n             \
        IN /\\ n > 0\n                \
        /\\ m <= y + 5\n          \
        /\\ x' = n\n          \
        /\\ UNCHANGED y";
    let mut spec = spec(&format!("{HEAD}{body}"), "");
    let set = spec.action("Set").unwrap();

    let mut evaluator = Evaluator::new(&spec);
    let start = State::new(vec![Value::Int(0), Value::Int(1)]);

    let failed = evaluator
        .explain(&spec, set, &start, &[Value::Int(9)])
        .unwrap()
        .unwrap();
    assert_eq!(failed.text, "m <= y + 5");
    assert_eq!(failed.progress, 2);

    let values: Vec<String> = failed
        .values
        .iter()
        .map(|(text, value)| format!("{text} = {value}"))
        .collect();
    assert!(values.contains(&"y + 5 = 6".to_owned()), "{values:?}");
    assert!(values.contains(&"y = 1".to_owned()), "{values:?}");

    assert!(
        evaluator
            .explain(&spec, set, &start, &[Value::Int(2)])
            .unwrap()
            .is_none()
    );

    // A condition that does not depend on the quantified name is evaluated before the set.
    for condition in ["", "y = 1 /\\ "] {
        let body = format!(
            "Some == x = 0 /\\ \\E n \\in {{m \\in 1..3 : m < x}} : {condition}x' = n /\\ y' = n"
        );
        let mut empty = super::spec(&format!("{HEAD}{body}"), "");
        let some = empty.action("Some").unwrap();
        let found = Evaluator::new(&empty)
            .explain(&empty, some, &start, &[])
            .unwrap()
            .unwrap();
        assert_eq!(
            (found.text.as_str(), found.progress),
            ("{m \\in 1..3 : m < x}", 1)
        );
    }

    let body = "Some == (\\E n \\in 1..3 : y = 1 /\\ n > 5) /\\ x' = 1 /\\ y' = 1";
    let mut never = super::spec(&format!("{HEAD}{body}"), "");
    let some = never.action("Some").unwrap();
    assert!(
        Evaluator::new(&never)
            .explain(&never, some, &start, &[])
            .unwrap()
            .is_some()
    );

    let failed = evaluator
        .explain(&spec, set, &start, &[Value::Int(0)])
        .unwrap()
        .unwrap();
    assert_eq!(failed.text, "n > 0");
}

#[test]
fn disjuncts_that_a_constant_disables_are_not_reported() {
    let failed = |bugs: &str| {
        let body = "CONSTANT Bugs\n\
            Set(n) == /\\ n > x \\/ \"Back\" \\in Bugs \\/ \"Other\" \\in Bugs\n          \
            /\\ x' = n\n          \
            /\\ y' = n";
        let mut spec = spec(&format!("{HEAD}{body}"), &format!("CONSTANT Bugs = {bugs}"));
        let set = spec.action("Set").unwrap();
        let start = State::new(vec![Value::Int(5), Value::Int(0)]);
        Evaluator::new(&spec)
            .explain(&spec, set, &start, &[Value::Int(3)])
            .unwrap()
            .map(|failed| failed.text)
    };

    assert_eq!(failed("{}").as_deref(), Some("n > x"));
    assert_eq!(failed("{\"Back\"}"), None);
}

#[test]
fn values_of_the_spec_and_of_the_event_are_distinguished() {
    let compared = |guard: &str, x: i64, n: i64| {
        let mut spec = spec(
            &format!("{HEAD}Set(n) == {guard} /\\ x' = n /\\ y' = n"),
            "",
        );
        let set = spec.action("Set").unwrap();
        let start = State::new(vec![Value::Int(x), Value::Int(0)]);

        let failed = Evaluator::new(&spec)
            .explain(&spec, set, &start, &[Value::Int(n)])
            .unwrap()
            .unwrap();
        failed.compared.unwrap().differences()
    };

    assert_eq!(
        compared("x = n", 5, 3),
        ["x: the spec has 5, the event has 3"]
    );
    assert_eq!(
        compared("{n} = {x}", 5, 3),
        ["{n}: only the spec has: 5", "{n}: only the event has: 3"]
    );
    assert_eq!(
        compared("x = 1", 5, 3),
        ["x: the left side has 5, the right side has 1"]
    );
    assert_eq!(
        compared("\\E m \\in {4} : x' = 0 /\\ x = m", 5, 3),
        ["x: the left side has 5, the right side has 4"]
    );
    assert_eq!(
        compared("x' = x /\\ x' = n", 5, 3),
        ["x': the spec has 5, the event has 3"]
    );
    assert_eq!(
        compared("x' = 1 /\\ x' = x", 5, 3),
        ["x': an earlier condition has 1, this condition has 5"]
    );
}

#[test]
fn composed_actions_try_every_intermediate_state() {
    assert_eq!(
        next("(x' = x + 1 /\\ y' = 5) \\cdot (x' = x * 10 /\\ y' = y + x)"),
        ["Next [10, 6]"]
    );

    let both = "(x' \\in {1, 2} /\\ y' = y) \\cdot (x > 1 /\\ x' \\in {x, x + 1} /\\ UNCHANGED y)";
    assert_eq!(next(both), ["Next [2, 0]", "Next [3, 0]"]);
    assert_eq!(
        next(&format!("x' = 3 /\\ ({both}) /\\ y' < 1")),
        ["Next [3, 0]"],
        "conjuncts around it hold, too"
    );
    assert_eq!(
        next(&format!("ENABLED ({both}) /\\ x' = 7 /\\ y' = 7")),
        ["Next [7, 7]"]
    );
    assert_eq!(
        next("(x' = 1 /\\ y' = 1) \\cdot (x > 1 /\\ UNCHANGED vars)"),
        [] as [&str; 0]
    );

    let three =
        "((x' = x + 1 /\\ y' = y) \\cdot (y' = x /\\ x' = x + 1)) \\cdot (x' = x * y /\\ y' = x)";
    assert_eq!(next(three), ["Next [2, 2]"]);
}

/// A LET name in the second action is evaluated in the intermediate state.
#[test]
fn names_in_a_composed_action_refer_to_the_intermediate_state() {
    assert_eq!(
        next("LET s == x + y IN (x' = s + 1 /\\ y' = s + 4) \\cdot (x' = s /\\ y' = s * 2)"),
        ["Next [5, 10]"]
    );

    let body = "By(k) == x' = x + k /\\ y' = y + k\nTwice(k) == By(k) \\cdot By(k)\n\
        Next == \\E k \\in 1..2 : Twice(k + x)";
    let spec = spec(&format!("{HEAD}{body}"), "INIT Init\nNEXT Next");
    assert_eq!(
        successors(&spec, &initial(&spec)[0]),
        ["Twice [3, 3]", "Twice [6, 6]"]
    );
}

#[test]
fn recursive_operators_compose_actions() {
    let body = |next: &str| {
        format!(
            r"{HEAD}Add(k) == x' = x + k /\ y' = x
RECURSIVE Repeat(_, _), Each(_)
Repeat(k, n) == IF n = 1 THEN Add(k) ELSE Add(k) \cdot Repeat(k, n - 1)
Each(s) == IF s = <<>> THEN UNCHANGED vars ELSE Each(Tail(s)) \cdot Repeat(Head(s), 2)
Next == TRUE /\ {next}"
        )
    };

    for (next, expected) in [
        ("Repeat(2, 3)", "Next [6, 4]"),
        ("Each(<<1, 10>>)", "Next [22, 21]"),
        (r"\E k \in {x + 1} : Repeat(k, 3)", "Next [3, 2]"),
    ] {
        let spec = spec(&body(next), "INIT Init NEXT Next");
        assert_eq!(successors(&spec, &initial(&spec)[0]), [expected]);
    }

    // TLA+ would evaluate these arguments again in every intermediate state.
    for next in ["Repeat(x + 1, 3)", "LET k == x IN Each(<<k>>)"] {
        let errors = super::load_errors(&body(next), "INIT Init NEXT Next");
        assert!(errors.contains("must not read variables"), "{errors}");
    }
}

#[test]
fn unsupported_composed_actions_are_errors() {
    let errors =
        |next: &str| super::load_errors(&format!("{HEAD}Next == {next}"), "INIT Init\nNEXT Next");

    let recursive = "LET f[n \\in 0..2] == IF n = 0 THEN x ELSE f[n - 1] IN (UNCHANGED vars) \
        \\cdot (x' = f[2] /\\ y' = y)";
    assert!(
        errors(recursive).contains("a recursive LET function cannot be used"),
        "{}",
        errors(recursive)
    );

    let doubled: String = (0..40)
        .map(|n| format!(" n{} == n{n} + n{n}", n + 1))
        .collect();
    let large = errors(&format!(
        "LET n0 == x{doubled} IN (UNCHANGED vars) \\cdot (x' = n40 /\\ y' = y)"
    ));
    assert!(large.contains("an expression this large"), "{large}");

    let spec = spec(
        &format!("{HEAD}Next == (x' = 1) \\cdot (UNCHANGED vars)"),
        "INIT Init\nNEXT Next",
    );
    let mut evaluator = Evaluator::new(&spec);
    let error = evaluator
        .successors(&spec, &initial(&spec)[0], &mut |_, _| {})
        .unwrap_err();
    assert!(
        error
            .message
            .contains("does not assign variable `y`, which the second"),
        "{}",
        error.message
    );
}

/// A quantifier or another conjunct may assign the variables that both actions leave unassigned.
#[test]
fn composed_actions_may_leave_variables_unassigned() {
    for next in [
        r"UNCHANGED y /\ \E n \in 1..2 : (x' = n) \cdot (x' = x + 10)",
        r"\E n \in 1..2 : (x' = n) \cdot (x' = x + 10) /\ y' = y",
        r"\E n \in 1..2 : (x' = n) \cdot (x' = x + 4) \cdot (x' = x + 6) /\ UNCHANGED y",
    ] {
        let spec = spec(&format!("{HEAD}Next == {next}"), "INIT Init\nNEXT Next");
        let y = &format!("{:?}", initial(&spec)[0].get(1).unwrap());
        let expected = [11, 12].map(|x| format!("Next [{x}, {y}]"));
        assert_eq!(successors(&spec, &initial(&spec)[0]), expected, "{next}");
    }
}

#[test]
fn a_composed_action_is_a_condition_on_a_step() {
    let body = |sum: u8| {
        format!(
            "{HEAD}Add(n) == x' = x + n /\\ y' = y\n\
             Next == Add(3)\n\
             Holds == [][Add(1) \\cdot Add({sum})]_vars"
        )
    };
    for (sum, holds) in [(2, true), (3, false)] {
        let spec = spec(&body(sum), "INIT Init\nNEXT Next\nPROPERTY Holds");

        let before = initial(&spec).remove(0);
        let mut evaluator = Evaluator::new(&spec);
        let mut after = Vec::new();
        evaluator
            .successors(&spec, &before, &mut |_, state| after.push(state))
            .unwrap();

        let property = spec.properties().steps[0].1;
        assert_eq!(
            evaluator
                .eval_step(&spec, property, &before, &after[0])
                .unwrap(),
            holds,
            "{sum}"
        );
    }
}

#[test]
fn parameters_that_only_the_next_state_relation_restricts_are_found() {
    let unchecked = |next: &str| {
        let definitions = r"
Take(m) == x' = m /\ UNCHANGED y
Check(m) == m \in y /\ Take(m)
Arrives(n) == n \in y
Call(m) == x = 0 /\ Arrives(m) /\ Take(m)
Either(m) == Take(m) \/ Check(m)";

        let spec = spec(
            &format!("{HEAD}{definitions}\nNext == {next}\nSpec == Init /\\ [][Next]_vars"),
            "SPECIFICATION Spec",
        );

        let found = spec.unchecked_parameters().into_iter();
        let found = found.map(|one| {
            format!(
                "{}({}): {}",
                one.action,
                one.parameter,
                spec.sources().text(one.set)
            )
        });
        found.collect::<Vec<_>>()
    };

    assert_eq!(unchecked(r"\E a \in y : Take(a)"), ["Take(m): y"]);
    assert_eq!(
        unchecked(r"x = 0 /\ \E a \in {b \in y : b > x} : Take(a)"),
        [r"Take(m): {b \in y : b > x}"]
    );
    assert_eq!(
        unchecked(r"\E a \in y : Either(a)"),
        ["Either(m): y", "Take(m): y"]
    );

    // The body of Take is reached through an action that checks the parameter.
    assert_eq!(unchecked(r"\E a \in y : Check(a)"), ["Take(m): y"]);
    assert_eq!(unchecked(r"\E a \in y : Call(a)"), ["Take(m): y"]);

    for next in [
        r"\E a \in 1..3 : Take(a)",
        r"\E a \in 1..x : Take(a)",
        r"\E a \in {x, 7} : Take(a)",
        "Take(x)",
    ] {
        assert_eq!(unchecked(next), [] as [&str; 0], "{next}");
    }
}
