//! Tests of simulated clusters.

use modelfuzz_testkit::{check_cluster_stories, check_determinism, check_sizes, options};
use openraft_target::simulation;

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
    check_sizes(&simulation(), &["allow-bug=late_entries"], 1..=16);
}
