//! Error messages: about names and levels when a spec is loaded, and during evaluation.

use super::{TWO_VARIABLES, load_errors, spec};
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{EvalError, Evaluator, Limits, State};

const HEAD: &str = "EXTENDS Naturals\nVARIABLES log, term\n";

fn message(body: &str) -> String {
    load_errors(&format!("{HEAD}{body}"), "")
}

#[test]
fn similar_names_are_suggested() {
    assert!(message("A == lg + 1").contains("did you mean `log`"));
    assert!(message("A == Len(log)").contains("EXTENDS Sequences"));
    assert!(message("A == later\nlater == 1").contains("`later` is not known here"));
    assert!(load_errors("EXTENDS Naturls", "").contains("Naturls"));
}

#[test]
fn wrong_numbers_of_arguments() {
    assert!(message("F(a) == a\nA == F(1, 2)").contains("`F` takes 1 argument, but 2 were given"));
    assert!(message("F(a) == a\nA == F").contains("`F` takes 1 argument, but 0 were given"));
    assert!(
        message("F(Op(_)) == Op(1)\nA == F(1)").contains("expected an operator with 1 parameters")
    );
    assert!(message("F(Op(_)) == Op(1)\nA == F(LAMBDA a, b : a)").contains("this one has 2"));
}

#[test]
fn names_defined_twice() {
    assert!(message("A == 1\nA == 2").contains("`A` is defined twice"));
    assert!(
        message("A == \\A x \\in {1} : \\E x \\in {2} : x = 1").contains("`x` is defined twice")
    );
    assert!(message("A(log) == log").contains("`log` is defined twice"));
    assert!(message("A == [a |-> 1, a |-> 2]").contains("duplicate field `a`"));
}

#[test]
fn levels() {
    assert!(message("A == (log')'").contains("the operand of a prime must be a state function"));
    assert!(message("A == UNCHANGED (log')").contains("the operand of UNCHANGED"));
    assert!(message("A == [](log' = 1)").contains("[][A]_v"));
    assert!(message("A == log' = 1\nB == A'").contains("the operand of a prime"));
    assert!(message("RECURSIVE F(_)\nA == 1").contains("never defined"));
}

#[test]
fn instances() {
    assert!(message("I == INSTANCE Naturals\nA == I!Foo").contains("does not define `Foo`"));

    let body = "---- MODULE In ----\nCONSTANT k\nD == k\n====\n";
    assert!(message(&format!("{body}I == INSTANCE In")).contains("without a value"));
    assert!(
        message(&format!("{body}I == INSTANCE In WITH j <- 1, k <- 2"))
            .contains("declares no constant or variable `j`")
    );
    assert!(
        message(&format!("{body}I == INSTANCE In WITH k <- 2\nA == I!E"))
            .contains("does not define `E`")
    );

    assert!(message("A == 1\nB == A!name").contains("there is no label `name`"));
    assert!(
        message("A == \\A i \\in {1} : lab :: i = 1")
            .contains("the label `lab` needs the parameter `i`")
    );
    assert!(message("A(i) == lab(i) :: i = 1").contains("`i` cannot be a parameter of the label"));
}

#[test]
fn operators_of_other_languages_get_a_hint() {
    assert!(message("A == log = 1 && log = 2").contains(r"conjunction is written `/\`"));
    assert!(message("A == (log = 1) || (log = 2)").contains(r"disjunction is written `\/`"));
    assert!(message("A == log != 1").contains("inequality is written"));
    assert!(message("A == !(log = 1)").contains("negation is written `~`"));
    assert!(message("A == log = 'text'").contains("double quotes"));
    assert!(message("F == 1\nA == F(2)").contains("`F[...]`"));
    assert!(message("F(a) == 1\nA == F[2]").contains("`F(...)`"));
}

/// Messages are short, even if a name in the spec is a megabyte long.
#[test]
fn huge_names_are_truncated_in_messages() {
    let (name, other) = ("n".repeat(1 << 20), "n".repeat((1 << 20) + 1));
    let body = format!("EXTENDS Naturals\n{name} == 1\nA == {other} + 1");
    let message = super::try_spec(&body, "").err().unwrap().render();
    assert!(
        message.len() < 2_000 && message.contains("nnn...nnn"),
        "{} bytes",
        message.len()
    );
}

/// Load time must be linear in the spec's length. If it were quadratic, this test would take
/// minutes.
#[test]
fn long_specs_and_configurations_load_quickly() {
    let definitions: String = (0..30_000)
        .map(|number| format!("Definition{number} == {number}\n"))
        .collect();
    let models: Vec<String> = (0..30_000).map(|number| format!("m{number}")).collect();
    let body = format!("CONSTANT S\n{definitions}");
    super::spec(&body, &format!("CONSTANT S = {{{}}}", models.join(", ")));

    let name = vec!["A"; 30_000].join("!");
    assert!(
        load_errors(&body, &format!("CONSTANT S = 1 INVARIANT {name}"))
            .contains("is not known in the root module")
    );

    let unknown: String = (0..3_000)
        .map(|number| format!("Unknown{number} == Defintion{number}\n"))
        .collect();
    let message = super::try_spec(&format!("{definitions}{unknown}"), "")
        .err()
        .unwrap()
        .render();

    assert_eq!(message.matches("error: name `Defintion").count(), 100);
    assert!(
        message.contains("did you mean `Definition")
            && message.ends_with("error: 2900 more errors are not shown\n")
    );
}

/// Returns a state whose only variable has the value `x`.
fn at(x: i64) -> State {
    State::new(vec![Value::Int(x)])
}

fn evaluation_error(body: &str) -> (EvalError, String) {
    let spec = spec(&format!("{TWO_VARIABLES}{body}"), "INIT Init\nNEXT Next");
    let state = State::new(vec![Value::Int(0), Value::Int(0)]);
    let error = Evaluator::new(&spec)
        .successors(&spec, &state, &mut |_, _| {})
        .unwrap_err();
    let text = spec.sources().text(error.span).to_owned();
    (error, text)
}

#[test]
fn a_variable_without_a_value_is_named_with_its_action() {
    let (error, text) = evaluation_error("Move == x' = 1\nNext == Move");
    assert!(
        error.message.contains("`Move`") && error.message.contains("`y`"),
        "{}",
        error.message
    );
    assert_eq!(text, "Move");

    let spec = spec(
        &format!("{TWO_VARIABLES}Half == x = 1\nNext == UNCHANGED <<x, y>>"),
        "INIT Half\nNEXT Next",
    );
    let error = Evaluator::new(&spec).initial_states(&spec).unwrap_err();
    assert!(
        error.message.contains("`Half`") && error.message.contains("`y`"),
        "{}",
        error.message
    );
}

#[test]
fn a_variable_that_is_read_too_early_is_named() {
    let (error, text) = evaluation_error("Next == y' = x' /\\ x' = 1");
    assert!(
        error.message.contains("`x'` is read before"),
        "{}",
        error.message
    );
    assert_eq!(text, "x");
}

#[test]
fn errors_include_a_call_chain() {
    let (error, text) =
        evaluation_error("F(a) == a + \"s\"\nG(a) == F(a + 1)\nNext == x' = G(1) /\\ y' = 0");
    assert_eq!(text, "\"s\"");
    let names: Vec<&str> = error.chain.iter().map(|(name, _)| &**name).collect();
    assert_eq!(names, ["F", "G", "Next"]);
}

#[test]
fn the_call_chain_includes_recursive_calls() {
    let (error, _) = evaluation_error(
        "RECURSIVE F(_)\n\
         F(n) == IF n = 0 THEN Head(<<>>) ELSE F(n - 1)\n\
         Next == x' = F(x + 2) /\\ y' = 0",
    );
    let names: Vec<&str> = error.chain.iter().map(|(name, _)| &**name).collect();
    assert_eq!(names, ["F", "F", "F", "Next"]);
}

#[test]
fn an_evaluator_can_be_used_after_an_error() {
    let spec = spec(
        &format!("{TWO_VARIABLES}Next == x' = 1 /\\ y' = 1 \\div x"),
        "INIT Init\nNEXT Next",
    );
    let mut evaluator = Evaluator::new(&spec);
    let at = |x| State::new(vec![Value::Int(x), Value::Int(0)]);

    assert!(evaluator.successors(&spec, &at(0), &mut |_, _| {}).is_err());

    let mut count = 0;
    evaluator
        .successors(&spec, &at(1), &mut |_, _| count += 1)
        .unwrap();
    assert_eq!(count, 1);
}

#[test]
fn assertions_and_output() {
    let (error, _) =
        evaluation_error("EXT == 0\nNext == Assert(x > 0, <<\"x is\", x>>) /\\ UNCHANGED <<x, y>>");
    assert!(
        error.message.contains("<<\"x is\", 0>>"),
        "{}",
        error.message
    );

    let spec = spec(
        &format!("{TWO_VARIABLES}Next == PrintT(<<\"at\", x>>) /\\ UNCHANGED <<x, y>>"),
        "INIT Init\nNEXT Next",
    );

    let mut evaluator = Evaluator::new(&spec);
    let state = State::new(vec![Value::Int(7), Value::Int(0)]);
    evaluator.successors(&spec, &state, &mut |_, _| {}).unwrap();
    assert_eq!(evaluator.take_output(), ["<<\"at\", 7>>"]);
}

/// Copying a large value counts as many steps, so the step limit also limits memory.
#[test]
fn values_that_double_are_stopped() {
    let grow = |step: &str, start: &str| {
        format!(
            "EXTENDS Naturals, Sequences, TLC\nVARIABLE x\nRECURSIVE Grow(_, _)\n\
             Grow(v, n) == IF n = 0 THEN v ELSE Grow({step}, n - 1)\nInit == x = 0\n\
             Next == x' = Len(Grow({start}, 50 + x))\n"
        )
    };

    for (step, start) in [
        ("v \\o v", "<<1>>"),
        ("v \\o v", "\"a\""),
        ("v \\o <<n>> \\o v", "<<>>"),
    ] {
        let spec = spec(&grow(step, start), "INIT Init NEXT Next");
        let limits = Limits {
            steps: 1_000_000,
            ..Limits::default()
        };

        let error = Evaluator::with_limits(&spec, limits)
            .successors(&spec, &at(0), &mut |_, _| {})
            .unwrap_err();
        assert!(
            error.message.contains("more than 1000000 steps"),
            "{}",
            error.message
        );
    }
}

#[test]
fn messages_do_not_grow_with_the_values_in_them() {
    let body = "EXTENDS Naturals, Sequences\n\
        VARIABLE x\n\
        Init == x = 0\n\
        Next == x' = [i \\in 1..(x + 50000) |-> i][0]\n";
    let spec = spec(body, "INIT Init NEXT Next");

    let error = Evaluator::new(&spec)
        .successors(&spec, &at(0), &mut |_, _| {})
        .unwrap_err();
    assert!(error.message.len() < 5_000, "{} bytes", error.message.len());
}
