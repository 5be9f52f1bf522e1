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

/// `n1` sends 7 and then 8 through a queue. `n2` adds each number that is larger than what it has.
fn queue(faults: &str, reports: &[StateReport]) -> Outcome {
    let next = format!(
        r"Put == x[n1] < 2 /\ x' = Add(n1, 1) /\ y' = Append(y, 7 + x[n1])
          Get == y # <<>> /\ Head(y) > x[n2] /\ x' = Add(n2, Head(y)) /\ y' = Tail(y)
          DropMessage == y # <<>> /\ y' = Tail(y) /\ x' = x
          DuplicateMessage == \E i \in DOMAIN y : y' = Append(y, y[i]) /\ x' = x
          Next == Put \/ Get {faults}"
    );
    exchange("<<>>", &next, reports)
}

#[test]
fn a_resend_does_not_keep_a_lost_message_in_a_queue() {
    let (seven, eight) = (message(N1, N2, 7), message(N1, N2, 8));
    let start = [send(&seven, 1), send(&eight, 2), send(&seven, 2)];

    for last in [receive(&eight, 8), receive(&seven, 7)] {
        let reports = [&start[..], &[lose(&seven), last]].concat();
        queue(r"\/ DropMessage", &reports).unwrap();
    }
}

#[test]
fn a_resend_does_not_block_a_queue() {
    let (seven, eight) = (message(N1, N2, 7), message(N1, N2, 8));
    let reports = [
        send(&seven, 1),
        send(&seven, 1),
        send(&eight, 2),
        receive(&seven, 7),
        receive(&seven, 7),
        receive(&eight, 15),
    ];
    queue(r"\/ DuplicateMessage", &reports).unwrap();

    let mut late = reports;
    late[1..4].rotate_right(1);
    let again = r"\/ (x[n1] = 1 /\ y' = Append(y, 7) /\ x' = x)";
    queue(again, &late).unwrap();
}
