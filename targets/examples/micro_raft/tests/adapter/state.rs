//! Checks the nodes by their state alone, without any events.

use micro_raft_target::simulation_with_state;
use modelfuzz_testkit::{failure, options, parse_schedule};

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
    let target = simulation_with_state();
    let schedule = parse_schedule(&target, "timeout n1\ncrash n1 lose\nrestart n1");
    let signature = |changes| failure(&target, &schedule, &options(&target, changes));

    assert_eq!(signature(&["nodes=2"]), None);
    let found = signature(&["nodes=2", "inject=vote_not_persisted"]).unwrap();
    assert!(found.contains("votedFor differs from the spec"), "{found}");
}

#[test]
#[ignore = "slow"]
fn the_search_finds_a_lost_vote() {
    let simulation = simulation_with_state()
        .max_choices(20)
        .inject("vote_not_persisted");
    modelfuzz::test(&simulation).expect_failure("votedFor differs from the spec");
}
