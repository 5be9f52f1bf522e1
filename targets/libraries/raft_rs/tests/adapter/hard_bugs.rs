//! Schedules that expose the symptoms of hard-to-find injected bugs.

use modelfuzz_testkit::check_bug;
use raft_rs_target::simulation;

#[test]
fn lost_votes_elect_two_leaders() {
    check_bug(
        &simulation(),
        include_str!("../../../../../benches/hard_bugs/schedules/lone_vote_not_persisted.txt"),
        &["nodes=5", "allow-bug=next_index_not_above_match"],
        &["inject=lone_vote_not_persisted", "symptoms-only=on"],
        "invariant: ElectionSafety",
    );
}

#[test]
fn conflicting_entries_return_after_a_restart() {
    check_bug(
        &simulation(),
        include_str!("../../../../../benches/hard_bugs/schedules/restore_keeps_tail.txt"),
        &[
            "nodes=7",
            "snapshots=on",
            "allow-bug=next_index_not_above_match",
        ],
        &["inject=restore_keeps_tail"],
        "conformance: Restarted needs Len(log[i]) = last",
    );
}
