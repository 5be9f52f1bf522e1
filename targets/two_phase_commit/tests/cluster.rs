//! Tests of simulated clusters.

use modelfuzz_adapter::Target;
use modelfuzz_testkit::{check_cluster_stories, check_determinism, check_sizes};
use two_phase_commit_target::TwoPhaseCommit;

#[test]
fn choices_have_the_expected_events() {
    check_cluster_stories(&TwoPhaseCommit);
}

#[test]
fn the_system_is_deterministic() {
    check_determinism(&TwoPhaseCommit, &TwoPhaseCommit.defaults());
}

#[test]
fn small_and_large_clusters_work() {
    check_sizes(&TwoPhaseCommit, &[], 2..=7);
}
