//! Cluster tests, which are skipped if Go is not installed.

use etcd_raft_target::{CONTEXTS_NAME_READS, IS_BUILT, simulation};
use modelfuzz_testkit::{
    check_determinism, check_sizes, failure, is_built, options, parse_schedule, recorded_schedule,
};

const GO: &str = "Go 1.27 or newer";

const OPTIONAL_PARTS: [&str; 4] = [
    "retry-reads=on",
    "pre-vote=on",
    "transfer=on",
    "snapshots=on",
];

#[test]
fn the_system_is_deterministic() {
    if is_built(IS_BUILT, GO) {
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
}

/// etcd issue 20418. Release 3.7.0 contains the fix, pull request 397 of etcd-io/raft.
#[test]
fn an_old_heartbeat_response_confirms_a_read_only_in_old_releases() {
    if is_built(IS_BUILT, GO) {
        let text = include_str!("../../../../benches/known_bugs/schedules/B4.txt");
        let schedule = parse_schedule(&simulation(), text);
        let signature = failure(
            &simulation(),
            &schedule,
            &options(&simulation(), &["retry-reads=on", "oracles=all"]),
        );
        assert_eq!(
            signature.as_deref(),
            CONTEXTS_NAME_READS.then_some("invariant: ReadsAreFresh")
        );
    }
}

#[test]
fn small_and_large_clusters_work() {
    if is_built(IS_BUILT, GO) {
        check_sizes(&simulation(), &[], 3..=16);
    }
}

/// FINDINGS.md describes the deadlock.
#[test]
fn the_known_deadlock_of_elections_is_no_failure() {
    if is_built(IS_BUILT, GO) {
        let schedule = recorded_schedule(&simulation(), "no_election.txt");
        let options = options(&simulation(), &[]);
        assert_eq!(failure(&simulation(), &schedule, &options), None);
    }
}

/// The removed leader waits for a server that ignores it.
#[test]
fn a_removed_leader_need_not_commit() {
    if is_built(IS_BUILT, GO) {
        let schedule = recorded_schedule(&simulation(), "removed_leader.txt");
        let options = options(&simulation(), &[]);
        assert_eq!(failure(&simulation(), &schedule, &options), None);
    }
}
