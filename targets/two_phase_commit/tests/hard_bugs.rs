//! Schedules that show the harm of injected bugs that a search rarely finds.

#![allow(clippy::unwrap_used, reason = "tests panic to fail")]

use modelfuzz_testkit::{failure, options};
use two_phase_commit_target::TwoPhaseCommit;

/// Checks that a schedule passes with the options `correct`, and fails if `bug` is added to them.
#[track_caller]
fn check(schedule: &str, correct: &[&str], bug: &[&str], expected: &str) {
    let schedule = schedule.parse().unwrap();
    let class = |changes: &[&str]| {
        failure(
            &TwoPhaseCommit,
            &schedule,
            &options(&TwoPhaseCommit, changes),
        )
    };

    assert_eq!(class(correct), None);
    assert_eq!(class(&[correct, bug].concat()).as_deref(), Some(expected));
}

#[test]
fn a_cleared_log_loses_a_commit() {
    check(
        include_str!("../../../benches/hard_bugs/schedules/end_clears_log.txt"),
        &["nodes=7"],
        &["inject=end_clears_log", "harm-only=on"],
        "invariant: Agreement",
    );
}

#[test]
fn a_duplicate_acknowledgement_loses_a_commit() {
    check(
        include_str!("../../../benches/hard_bugs/schedules/ack_for_oldest.txt"),
        &["nodes=7"],
        &["inject=ack_for_oldest", "harm-only=on"],
        "invariant: Agreement",
    );
}
