//! Tests code that sends a message again, against specs that count copies.

use modelfuzz_core::state::{StateReport, Trigger};

use super::messages::{exchange, lose, message, receive, send};
use super::reports::{N1, N2, Outcome, assert_failure, assert_setup_error};

/// `n1` sends one 7, and `n2` adds what it receives. The bag keeps messages whose count is zero.
fn once(faults: &str, reports: &[StateReport]) -> Outcome {
    let next = format!(
        r"Put == x[n1] = 0 /\ x' = Add(n1, 1) /\ y' = (7 :> 1)
          Get == \E m \in DOMAIN y : y[m] > 0 /\ x' = Add(n2, m) /\ y' = [y EXCEPT ![m] = @ - 1]
          DropMessage == \E m \in DOMAIN y : y[m] > 0 /\ y' = [y EXCEPT ![m] = @ - 1] /\ x' = x
          DuplicateMessage == \E m \in DOMAIN y : y' = [y EXCEPT ![m] = @ + 1] /\ x' = x
          Next == Put \/ Get {faults}"
    );
    exchange("<<>>", &next, reports)
}

#[test]
fn a_resend_needs_no_step_but_a_new_message_does() {
    let (seven, eight) = (message(N1, N2, 7), message(N1, N2, 8));
    let (sent, received) = (send(&seven, 1), receive(&seven, 7));

    once(
        "",
        &[sent.clone(), sent.clone(), received.clone(), received],
    )
    .unwrap();
    assert_failure(
        once("", &[sent, send(&eight, 1)]),
        "a message that the spec does not: 8",
    );
}

#[test]
fn only_a_spec_with_duplicates_lets_a_node_handle_both_copies() {
    let seven = message(N1, N2, 7);
    let reports = [
        send(&seven, 1),
        receive(&seven, 7),
        send(&seven, 1),
        receive(&seven, 14),
    ];

    once(r"\/ DuplicateMessage", &reports).unwrap();
    assert_failure(once("", &reports), "the node has handled it twice");
}

#[test]
fn losing_one_copy_leaves_the_other() {
    let seven = message(N1, N2, 7);
    let reports = [
        send(&seven, 1),
        send(&seven, 1),
        lose(&seven),
        receive(&seven, 7),
    ];
    once(r"\/ DropMessage", &reports).unwrap();
}

#[test]
fn a_duplicate_is_blamed_only_if_the_report_would_conform_with_it() {
    let seven = message(N1, N2, 7);
    let duplicate = StateReport {
        trigger: Trigger::Duplicated(vec![seven.clone()]),
        ..StateReport::default()
    };
    let twice = |x| {
        once(
            "",
            &[
                send(&seven, 1),
                duplicate.clone(),
                receive(&seven, 7),
                receive(&seven, x),
            ],
        )
    };

    assert_setup_error(twice(14), ".disable(&[ChoiceKind::Duplicate])");

    let failure = twice(15).unwrap_err();
    let text = failure.to_string();
    assert!(
        !failure.is_setup_error() && !text.contains("disable"),
        "{text}"
    );
    assert!(text.contains("which Get handles"), "{text}");
}
