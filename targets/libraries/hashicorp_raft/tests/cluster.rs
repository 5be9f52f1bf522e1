//! Cluster tests, which are skipped if Go is not installed.

use hashicorp_raft_target::{IS_BUILT, simulation};
use modelfuzz_core::Target;
use modelfuzz_engine::scheduler::Kinds;
use modelfuzz_testkit::{
    check_snapshots, failure, is_built, options, parse_schedule, random_traces, recorded_schedule,
};

const GO: &str = "Go 1.27 or newer";

const ALL_PARTS: [&str; 5] = [
    "allow-bug=torn_vote,snapshot_conflict,older_snapshot,earlier_members,stale_read,snapshot_members",
    "pre-vote=on",
    "transfer=on",
    "snapshots=on",
    "membership=on",
];

/// The parts that the older schedules were recorded without.
const NEWER_PARTS: [&str; 2] = ["non-voters=on", "network-transport=on"];

#[test]
fn the_system_is_deterministic() {
    if is_built(IS_BUILT, GO) {
        let options = options(&simulation(), &[&ALL_PARTS[..], &NEWER_PARTS].concat());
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
    check_bug(
        "heartbeat_race",
        &["network-transport=on"],
        "nothing",
        "conformance: BecomeLeader needs",
    );
}

#[test]
fn known_stalls_are_found() {
    if !is_built(IS_BUILT, GO) {
        return;
    }

    let transfer = parse_schedule(
        &simulation(),
        include_str!("../../../../benches/known_bugs/schedules/transfer_flag_outlives_term.txt"),
    );
    let pipeline = recorded_schedule(&simulation(), "stuck_pipeline.txt");
    let election = recorded_schedule(&simulation(), "unknown_candidate.txt");
    let snapshot = recorded_schedule(&simulation(), "candidate_snapshot.txt");
    let all_parts = [&ALL_PARTS[1..], &NEWER_PARTS, &["allow-bug=stuck_pipeline"]].concat();
    let other_bugs = format!(
        "{},heartbeat_race,stuck_pipeline,unknown_candidate",
        ALL_PARTS[0]
    );
    let with_other_bugs = [&ALL_PARTS[1..], &NEWER_PARTS, &[&other_bugs]].concat();

    for (bug, schedule, parts, property) in [
        (
            "transfer_flag_outlives_term",
            transfer,
            &all_parts[..],
            "TransfersEnd",
        ),
        (
            "stuck_pipeline",
            pipeline,
            &["network-transport=on"],
            "MembersCatchUp",
        ),
        (
            "unknown_candidate",
            election,
            &["membership=on"],
            "MembersCatchUp",
        ),
        (
            "candidate_snapshot",
            snapshot,
            &with_other_bugs[..],
            "MembersCatchUp",
        ),
    ] {
        let mut options = options(&simulation(), parts);
        let expected = format!("liveness: {property} is not fulfilled");
        let found = failure(&simulation(), &schedule, &options);
        assert_eq!(found, Some(expected), "{bug}");

        let allowed = format!("{},{bug}", options.extra_or("allow-bug", "nothing"));
        options.extra.insert("allow-bug".to_owned(), allowed);
        assert_eq!(failure(&simulation(), &schedule, &options), None, "{bug}");
    }
}

#[test]
fn a_slow_disk_lets_a_follower_apply_uncommitted_entries() {
    if is_built(IS_BUILT, GO) {
        let schedule = recorded_schedule(&simulation(), "uncommitted.txt");
        let found = failure(&simulation(), &schedule, &options(&simulation(), &[]));

        let expected = "conformance: LearnCommit needs log[i][c] = committed[c]";
        assert_eq!(found.as_deref(), Some(expected));
    }
}

#[test]
fn a_lease_begins_once_the_first_entry_is_stored() {
    if is_built(IS_BUILT, GO) {
        let schedule = recorded_schedule(&simulation(), "slow_first_entry.txt");
        let options = options(&simulation(), &[]);

        assert_eq!(failure(&simulation(), &schedule, &options), None);
    }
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
