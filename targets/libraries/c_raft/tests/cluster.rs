//! Cluster tests, which are skipped if C-Raft is not installed.

use c_raft_target::{IS_BUILT, simulation};
use modelfuzz_testkit::{check_cluster_stories, check_determinism, check_sizes, is_built, options};

#[test]
fn choices_have_the_expected_events() {
    if is_built(IS_BUILT, "C-Raft") {
        check_cluster_stories(&simulation());
    }
}

#[test]
fn the_system_is_deterministic() {
    if is_built(IS_BUILT, "C-Raft") {
        // Some of the known bugs would end the process.
        check_determinism(&simulation(), &options(&simulation(), &["patch-bug=all"]));
    }
}

#[test]
fn small_and_large_clusters_work() {
    if is_built(IS_BUILT, "C-Raft") {
        check_sizes(
            &simulation(),
            &["patch-bug=all", "allow-bug=next_index_not_above_match"],
            2..=16,
        );
    }
}
