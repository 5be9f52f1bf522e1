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
        check_determinism(&simulation(), &options(&simulation(), &[]));
    }
}

#[test]
fn small_and_large_clusters_work() {
    if is_built(IS_BUILT, "C-Raft") {
        check_sizes(
            &simulation(),
            &[
                "patch-bug=success_echoes_last_index",
                "allow-bug=next_index_not_above_match,old_term_committed",
            ],
            2..=16,
        );
    }
}
