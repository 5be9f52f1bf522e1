//! Tests of simulated clusters.

use modelfuzz_adapter::Target;
use modelfuzz_testkit::{check_cluster_stories, check_determinism, check_sizes};
use openraft_target::OpenRaft;

#[test]
fn choices_have_the_expected_events() {
    check_cluster_stories(&OpenRaft);
}

#[test]
fn the_system_is_deterministic() {
    check_determinism(&OpenRaft, &OpenRaft.defaults());
}

#[test]
fn small_and_large_clusters_work() {
    check_sizes(&OpenRaft, &["ignore-bug=late_entries"], 2..=16);
}
