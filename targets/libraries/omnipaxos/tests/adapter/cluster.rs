//! Tests of simulated clusters.

use modelfuzz_testkit::{
    check_cluster_stories, check_determinism, check_sizes, failure, options, recorded_schedule,
};
use omnipaxos_target::simulation;

#[test]
fn choices_have_the_expected_events() {
    check_cluster_stories(&simulation());
}

#[test]
fn the_system_is_deterministic() {
    check_determinism(&simulation(), &options(&simulation(), &[]));
}

#[test]
fn small_and_large_clusters_work() {
    check_sizes(&simulation(), &[], 2..=15);
}

/// FINDINGS.md describes this bug.
#[test]
fn the_spec_allows_a_follower_that_ignores_its_leader() {
    let schedule = recorded_schedule(&simulation(), "lost_promise.txt");
    let options = options(&simulation(), &[]);
    assert_eq!(failure(&simulation(), &schedule, &options), None);
}
