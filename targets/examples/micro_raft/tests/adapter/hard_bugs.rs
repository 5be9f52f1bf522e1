//! Schedules that expose the symptoms of hard-to-find injected bugs.

use micro_raft_target::simulation;
use modelfuzz_testkit::check_bug;

#[test]
fn a_former_leader_answers_an_old_read() {
    check_bug(
        &simulation(),
        include_str!("../../../../../benches/hard_bugs/schedules/reads_kept.txt"),
        &[],
        &["inject=reads_kept", "symptoms-only=on"],
        "conformance: ReadDone needs applied[i] >= read.floor",
    );
}

#[test]
fn an_old_quorum_loses_a_committed_entry() {
    check_bug(
        &simulation(),
        include_str!("../../../../../benches/hard_bugs/schedules/quorum_cached.txt"),
        &["nodes=5"],
        &["inject=quorum_cached", "symptoms-only=on"],
        "invariant: LeaderCompleteness",
    );
}

#[test]
fn a_reply_of_an_earlier_term_loses_a_committed_entry() {
    check_bug(
        &simulation(),
        include_str!("../../../../../benches/hard_bugs/schedules/earlier_reply.txt"),
        &[],
        &["inject=earlier_reply", "symptoms-only=on"],
        "invariant: LeaderCompleteness",
    );
}
