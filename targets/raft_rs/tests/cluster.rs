//! Tests of simulated clusters.

use modelfuzz_adapter::Target;
use modelfuzz_testkit::{check_cluster_stories, check_determinism, check_sizes, options};
use raft_rs_target::RaftRs;

const OPTIONAL_PARTS: [&str; 4] = [
    "retry-reads=on",
    "pre-vote=on",
    "transfer=on",
    "snapshots=on",
];

#[test]
fn choices_have_the_expected_events() {
    check_cluster_stories(&RaftRs);
}

#[test]
fn the_system_is_deterministic() {
    check_determinism(&RaftRs, &RaftRs.defaults());
    for membership in ["membership=on", "membership=joint"] {
        check_determinism(
            &RaftRs,
            &options(&RaftRs, &[&OPTIONAL_PARTS[..], &[membership]].concat()),
        );
    }
}

#[test]
fn small_and_large_clusters_work() {
    check_sizes(&RaftRs, &["ignore-bug=next_index_not_above_match"], 3..=8);
}
