//! Schedules that expose the symptoms of hard-to-find injected bugs.

use modelfuzz_testkit::check_bug;
use two_phase_commit_target::simulation;

#[test]
fn a_cleared_log_loses_a_commit() {
    check_bug(
        &simulation(),
        include_str!("../../../../../benches/hard_bugs/schedules/end_clears_log.txt"),
        &["nodes=7"],
        &["inject=end_clears_log", "symptoms-only=on"],
        "invariant: Agreement",
    );
}

#[test]
fn a_duplicate_acknowledgement_loses_a_commit() {
    check_bug(
        &simulation(),
        include_str!("../../../../../benches/hard_bugs/schedules/ack_for_oldest.txt"),
        &["nodes=7"],
        &["inject=ack_for_oldest", "symptoms-only=on"],
        "invariant: Agreement",
    );
}
