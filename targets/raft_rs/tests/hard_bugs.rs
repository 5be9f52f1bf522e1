//! Schedules that show the harm of injected bugs that a search rarely finds.

#![allow(clippy::unwrap_used, reason = "tests panic to fail")]

use modelfuzz_testkit::{failure, options};
use raft_rs_target::RaftRs;

/// Checks that a schedule passes with the options `correct`, and fails if `bug` is added to them.
#[track_caller]
fn check(schedule: &str, correct: &[&str], bug: &[&str], expected: &str) {
    let schedule = schedule.parse().unwrap();
    let class = |changes: &[&str]| failure(&RaftRs, &schedule, &options(&RaftRs, changes));

    assert_eq!(class(correct), None);
    assert_eq!(class(&[correct, bug].concat()).as_deref(), Some(expected));
}

#[test]
fn lost_votes_elect_two_leaders() {
    check(
        include_str!("../../../benches/hard_bugs/schedules/lone_vote_not_persisted.txt"),
        &["nodes=5", "ignore-bug=next_index_not_above_match"],
        &["inject=lone_vote_not_persisted", "harm-only=on"],
        "invariant: ElectionSafety",
    );
}

#[test]
fn conflicting_entries_return_after_a_restart() {
    check(
        include_str!("../../../benches/hard_bugs/schedules/restore_keeps_tail.txt"),
        &[
            "nodes=7",
            "snapshots=on",
            "ignore-bug=next_index_not_above_match",
        ],
        &["inject=restore_keeps_tail"],
        "conformance: Restarted needs Len(log[i]) = last",
    );
}
