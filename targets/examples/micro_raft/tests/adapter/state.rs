//! Checks the nodes by their state alone, without any events.

use micro_raft_target::simulation_with_state;

#[test]
fn correct_nodes_conform() {
    let simulation = simulation_with_state().max_choices(80);
    let failures = concat!(env!("CARGO_TARGET_TMPDIR"), "/micro_raft_state");
    modelfuzz::test(&simulation)
        .runs(8)
        .failures(failures)
        .run();
}

#[test]
fn a_lost_vote_is_a_mismatch() {
    let simulation = simulation_with_state()
        .max_choices(20)
        .inject("vote_not_persisted");
    modelfuzz::test(&simulation).expect_failure("votedFor differs from the spec");
}
