//! Schedules that expose the symptoms of hard-to-find injected bugs.

use modelfuzz_testkit::check_bug;
use omnipaxos_target::simulation;

#[test]
fn a_lost_ballot_replaces_a_chosen_entry() {
    check_bug(
        &simulation(),
        include_str!("../../../../../benches/hard_bugs/schedules/round_needs_entries.txt"),
        &[],
        &["inject=round_needs_entries", "symptoms-only=on"],
        "invariant: Agreement",
    );
}
