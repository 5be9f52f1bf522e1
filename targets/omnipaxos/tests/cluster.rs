//! Tests of simulated clusters.

use modelfuzz_adapter::Target;
use modelfuzz_testkit::{check_cluster_stories, check_determinism, check_sizes};
use omnipaxos_target::OmniPaxos;

#[test]
fn choices_have_the_expected_events() {
    check_cluster_stories(&OmniPaxos);
}

#[test]
fn the_system_is_deterministic() {
    check_determinism(&OmniPaxos, &OmniPaxos.defaults());
}

#[test]
fn small_and_large_clusters_work() {
    check_sizes(&OmniPaxos, &[], 2..=15);
}
