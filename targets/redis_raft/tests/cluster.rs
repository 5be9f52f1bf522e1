//! Tests of simulated clusters. They are skipped if the build does not contain the library.

use modelfuzz_testkit::{
    check_determinism, check_sizes, failure, options, recorded_schedule, skip_optional,
};
use redis_raft_target::{IS_BUILT, simulation};

/// Returns whether the tests can run. CI skips them, because only users can provide the library.
fn is_built() -> bool {
    if !IS_BUILT {
        skip_optional("set REDIS_RAFT_DIR to test redis_raft");
    }
    IS_BUILT
}

#[test]
#[cfg_attr(not(redis_raft), ignore = "needs REDIS_RAFT_DIR")]
fn the_system_is_deterministic() {
    if is_built() {
        check_determinism(&simulation(), &options(&simulation(), &[]));
    }
}

/// Checks the failure in a recorded schedule, and that there is none if the bug with the name of
/// the file is ignored.
#[track_caller]
fn check(file: &str, expected: &str) {
    if is_built() {
        let class = |changes: &[&str]| {
            failure(
                &simulation(),
                &recorded_schedule(&simulation(), file),
                &options(&simulation(), changes),
            )
        };
        assert_eq!(class(&[]).as_deref(), Some(expected));
        assert_eq!(class(&[&format!("ignore-bug={file}")]), None);
    }
}

#[test]
#[cfg_attr(not(redis_raft), ignore = "needs REDIS_RAFT_DIR")]
fn commit_past_request() {
    check(
        "commit_past_request",
        "conformance: ReceiveAppendRequest needs Attaches(m) => commit <= RedisCommitAfter(m)",
    );
}

#[test]
#[cfg_attr(not(redis_raft), ignore = "needs REDIS_RAFT_DIR")]
fn next_index_not_above_match() {
    check(
        "next_index_not_above_match",
        "conformance: HandleAppendResponse needs next > match",
    );
}

#[test]
#[cfg_attr(not(redis_raft), ignore = "needs REDIS_RAFT_DIR")]
fn small_and_large_clusters_work() {
    if is_built() {
        check_sizes(
            &simulation(),
            &["ignore-bug=next_index_not_above_match,commit_past_request"],
            2..=16,
        );
    }
}
