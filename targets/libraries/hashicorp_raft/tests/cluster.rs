//! Cluster tests, which are skipped if Go is not installed.

use hashicorp_raft_target::{IS_BUILT, simulation};
use modelfuzz_core::Target;
use modelfuzz_engine::scheduler::Kinds;
use modelfuzz_testkit::{
    check_snapshots, failure, is_built, options, random_traces, recorded_schedule,
};

const GO: &str = "Go 1.26 or newer";

const ALL_PARTS: [&str; 5] = [
    "allow-bug=torn_vote,snapshot_conflict,older_snapshot,earlier_members,stale_read,snapshot_members",
    "pre-vote=on",
    "transfer=on",
    "snapshots=on",
    "membership=on",
];

#[test]
fn the_system_is_deterministic() {
    if is_built(IS_BUILT, GO) {
        let options = options(&simulation(), &ALL_PARTS);
        let run = || random_traces(&simulation(), &options, 100);
        let traces = run();

        assert!(traces == run());
        assert!(traces.iter().any(|trace| trace.contains("AdvanceCommit")));
    }
}

#[test]
fn a_snapshot_equals_its_prefix() {
    if is_built(IS_BUILT, GO) {
        let options = options(&simulation(), &ALL_PARTS);
        check_snapshots(
            &mut *simulation().system(&options).unwrap(),
            &Kinds::default(),
            0..30,
        );
    }
}

/// Checks that a bug's recorded schedule fails, unless the bug is ignored.
///
/// `others` are the bugs that both runs ignore. FINDINGS.md describes the bugs.
#[track_caller]
fn check_bug(bug: &str, parts: &[&str], others: &str, expected: &str) {
    check_schedule(&format!("{bug}.txt"), bug, parts, others, expected);
}

/// Like [`check_bug`], with the schedule in `file`.
#[track_caller]
fn check_schedule(file: &str, bug: &str, parts: &[&str], others: &str, expected: &str) {
    let schedule = recorded_schedule(&simulation(), file);
    let signature = |ignored: String| {
        // An ignored bug can stop all progress, so the stable phase is off.
        let mut options = options(&simulation(), &[parts, &["oracles=conformance"]].concat());
        options.extra.insert("allow-bug".to_owned(), ignored);
        failure(&simulation(), &schedule, &options)
    };

    let found = signature(others.to_owned()).expect("the schedule fails");
    assert!(found.starts_with(expected), "{found}");
    assert_eq!(signature(format!("{others},{bug}")), None);
}

#[test]
fn known_bugs_are_found() {
    if !is_built(IS_BUILT, GO) {
        return;
    }

    check_bug(
        "torn_vote",
        &[],
        "nothing",
        "conformance: Restarted needs votedFor[i] = vote",
    );
    check_bug(
        "snapshot_conflict",
        &["snapshots=on"],
        "torn_vote",
        "conformance: HandleSnapshotRequest needs reply.msuccess => last = Len(log[m.mdest])",
    );
    check_bug(
        "older_snapshot",
        &["snapshots=on"],
        "nothing",
        "conformance: StoreSnapshot needs m.mlastIndex >= commitIndex[i]",
    );
    check_bug(
        "stale_read",
        &["pre-vote=on"],
        "torn_vote",
        "conformance: ReadDone needs",
    );
    check_bug(
        "earlier_members",
        &["pre-vote=on", "transfer=on", "membership=on"],
        "nothing",
        "conformance: StoreTerm needs",
    );
}

#[test]
fn a_snapshot_that_replaces_newer_members_is_found() {
    if !is_built(IS_BUILT, GO) {
        return;
    }

    let others = "torn_vote,snapshot_conflict,older_snapshot,earlier_members,stale_read";
    for (file, action) in [
        ("snapshot_members.txt", "AdvanceCommit"),
        ("snapshot_members_election.txt", "StoreTerm"),
        ("snapshot_members_change.txt", "ChangeMembers"),
    ] {
        let expected = format!("conformance: {action} needs");
        check_schedule(file, "snapshot_members", &ALL_PARTS, others, &expected);
    }
}

#[test]
fn a_follower_may_store_entries_that_its_snapshot_contains() {
    if is_built(IS_BUILT, GO) {
        let schedule = recorded_schedule(&simulation(), "entries_of_snapshot.txt");
        let options = options(&simulation(), &ALL_PARTS);

        assert_eq!(failure(&simulation(), &schedule, &options), None);
    }
}
