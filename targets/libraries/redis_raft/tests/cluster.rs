//! Cluster tests, which are ignored if the build does not contain the library. Each name contains
//! `redis_raft`, so that `.ci/weekly` can skip them when it runs the ignored tests.

use modelfuzz_testkit::{
    check_determinism, check_sizes, failure, options, parse_schedule, recorded_schedule,
};
use redis_raft_target::simulation;

#[test]
#[cfg_attr(not(redis_raft), ignore = "needs REDIS_RAFT_DIR")]
fn redis_raft_is_deterministic() {
    check_determinism(&simulation(), &options(&simulation(), &[]));
}

/// Checks the failure in a recorded schedule, and that there is none if the bug with the name of
/// the file is ignored.
#[track_caller]
fn check(file: &str, expected: &str) {
    let signature = |changes: &[&str]| {
        failure(
            &simulation(),
            &recorded_schedule(&simulation(), file),
            &options(&simulation(), changes),
        )
    };
    assert_eq!(signature(&[]).as_deref(), Some(expected));
    assert_eq!(signature(&[&format!("allow-bug={file}")]), None);
}

#[test]
#[cfg_attr(not(redis_raft), ignore = "needs REDIS_RAFT_DIR")]
fn redis_raft_commits_past_the_request() {
    check(
        "commit_past_request",
        "conformance: ReceiveAppendRequest needs Attaches(m) => commit <= RedisCommitAfter(m)",
    );
}

#[test]
#[cfg_attr(not(redis_raft), ignore = "needs REDIS_RAFT_DIR")]
fn redis_raft_lowers_the_next_index_too_far() {
    check(
        "next_index_not_above_match",
        "conformance: HandleAppendResponse needs next > match",
    );
}

#[test]
#[cfg_attr(not(redis_raft), ignore = "needs REDIS_RAFT_DIR")]
fn redis_raft_works_in_small_and_large_clusters() {
    check_sizes(
        &simulation(),
        &["allow-bug=next_index_not_above_match,commit_past_request"],
        2..=16,
    );
}

#[test]
#[cfg_attr(not(redis_raft), ignore = "needs REDIS_RAFT_DIR")]
fn redis_raft_replaces_an_isolated_leader() {
    let target = simulation();
    let text = "timeout n1\ndeliver n1->n2 1\ndeliver n2->n1 1\npartition {n1}";
    let ignored = "allow-bug=next_index_not_above_match,commit_past_request";

    let options = options(&target, &["oracles=all", ignored]);
    assert_eq!(
        failure(&target, &parse_schedule(&target, text), &options),
        None
    );
}
