//! Tests of simulated clusters. They are skipped if C-Raft is not installed.

use c_raft_target::{CRaft, IS_BUILT};
use modelfuzz_adapter::Target;
use modelfuzz_testkit::{check_cluster_stories, check_determinism, check_sizes, is_built};

#[test]
fn choices_have_the_expected_events() {
    if is_built(IS_BUILT, "C-Raft") {
        check_cluster_stories(&CRaft);
    }
}

#[test]
fn the_system_is_deterministic() {
    if is_built(IS_BUILT, "C-Raft") {
        check_determinism(&CRaft, &CRaft.defaults());
    }
}

#[test]
fn small_and_large_clusters_work() {
    if is_built(IS_BUILT, "C-Raft") {
        check_sizes(
            &CRaft,
            &[
                "patch-bug=success_echoes_last_index",
                "ignore-bug=next_index_not_above_match",
            ],
            2..=16,
        );
    }
}
