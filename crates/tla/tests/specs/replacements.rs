//! Replacements in configurations apply to every use of a definition.

use super::{initial, load_errors, spec};
use modelfuzz_checker::{CheckLimits, Verdict, check};
use modelfuzz_tla::Evaluator;

const BODY: &str = r"EXTENDS Naturals
    VARIABLE x
    Init == x = 0
    Next == x' = 1 - x
    Off == FALSE
    Event == x = 0 /\ Off
    Weak == [](x < 9)
    Strong == [](x < 1)
    Never == <>(x = 7)
    Outer == Init /\ Weak
    Plain(a) == a
    Higher(Op(_)) == Op(1)";

fn config(statements: &str) -> String {
    format!("INIT Init NEXT Next {statements}")
}

#[test]
fn the_replacement_of_a_property_is_checked() {
    for (statements, is_violated) in [
        ("PROPERTY Weak CONSTANT Weak <- Strong", true),
        ("PROPERTY Outer CONSTANT Weak <- Strong", true),
        ("PROPERTY Outer CONSTANT Weak <- Never", true),
        ("PROPERTY Outer CONSTANT Weak <- FALSE", true),
        ("PROPERTY Strong CONSTANT Strong <- TRUE", false),
        ("PROPERTY Never CONSTANT Never <- Weak", false),
    ] {
        let spec = spec(BODY, &config(statements));

        match check(&spec, CheckLimits::default()).verdict {
            Verdict::Ok if !is_violated => {}
            Verdict::Property { .. } | Verdict::Liveness { .. } if is_violated => {}
            other => panic!("{statements}: {other:?}"),
        }
    }
}

#[test]
fn an_action_can_replace_a_condition() {
    let mut spec = spec(BODY, &config("CONSTANT Off <- Next"));
    let event = spec.action("Event").unwrap();

    let mut successors = Vec::new();
    Evaluator::new(&spec)
        .step(&spec, event, &initial(&spec)[0], &[], &mut successors)
        .unwrap();
    assert_eq!(format!("{successors:?}"), "[[1]]");
}

#[test]
fn invalid_replacements_are_errors() {
    for (statements, message) in [
        ("CONSTANTS Next <- Off Off <- Next", "form a cycle"),
        ("CONSTANT Plain <- Off", "its replacement takes 0"),
        ("CONSTANT Plain <- Higher", "the same kinds of operators"),
    ] {
        let errors = load_errors(BODY, &config(statements));
        assert!(errors.contains(message), "{statements}: {errors}");
    }
}

#[test]
fn an_action_in_the_initial_predicate_is_an_error() {
    let body = format!("{BODY}\nStay == [FALSE]_x");
    let spec = spec(&body, &config("CONSTANT Init <- Stay"));

    let error = Evaluator::new(&spec).initial_states(&spec).unwrap_err();
    assert_eq!(error.message, "variable `x` has no value here");
}
