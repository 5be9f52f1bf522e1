//! Schedules that show the harm of injected bugs that a search rarely finds.

#![allow(clippy::unwrap_used, reason = "tests panic to fail")]

use modelfuzz_testkit::{failure, options};
use omnipaxos_target::OmniPaxos;

/// Checks that a schedule passes with the options `correct`, and fails if `bug` is added to them.
#[track_caller]
fn check(schedule: &str, correct: &[&str], bug: &[&str], expected: &str) {
    let schedule = schedule.parse().unwrap();
    let class = |changes: &[&str]| failure(&OmniPaxos, &schedule, &options(&OmniPaxos, changes));

    assert_eq!(class(correct), None);
    assert_eq!(class(&[correct, bug].concat()).as_deref(), Some(expected));
}

#[test]
fn a_lost_ballot_replaces_a_chosen_entry() {
    check(
        include_str!("../../../benches/hard_bugs/schedules/round_needs_entries.txt"),
        &[],
        &["inject=round_needs_entries", "harm-only=on"],
        "invariant: Agreement",
    );
}
