//! Tests of simulated clusters.

use micro_raft_target::MicroRaft;
use modelfuzz_adapter::Target;
use modelfuzz_testkit::{check_cluster_stories, check_determinism, check_sizes};

#[test]
fn choices_have_the_expected_events() {
    check_cluster_stories(&MicroRaft);
}

#[test]
fn the_system_is_deterministic() {
    check_determinism(&MicroRaft, &MicroRaft.defaults());
}

#[test]
fn small_and_large_clusters_work() {
    check_sizes(&MicroRaft, &[], 1..=16);
}
