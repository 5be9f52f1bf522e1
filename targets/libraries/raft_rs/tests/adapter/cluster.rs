//! Tests of simulated clusters.

use modelfuzz_testkit::{check_cluster_stories, check_determinism, check_sizes, options};
use raft_rs_target::simulation;

const OPTIONAL_PARTS: [&str; 4] = [
    "retry-reads=on",
    "pre-vote=on",
    "transfer=on",
    "snapshots=on",
];

#[test]
fn choices_have_the_expected_events() {
    check_cluster_stories(&simulation());
}

#[test]
fn the_system_is_deterministic() {
    check_determinism(&simulation(), &options(&simulation(), &[]));
    for membership in ["membership=on", "membership=joint"] {
        check_determinism(
            &simulation(),
            &options(
                &simulation(),
                &[&OPTIONAL_PARTS[..], &[membership]].concat(),
            ),
        );
    }
}

#[test]
fn small_and_large_clusters_work() {
    check_sizes(
        &simulation(),
        &["allow-bug=next_index_not_above_match"],
        3..=8,
    );
}
