//! Tests of simulated clusters. They are skipped if Go is not installed.

use hashicorp_raft_target::{HashicorpRaft, IS_BUILT};
use modelfuzz_testkit::{failure, is_built, options, random_traces, recorded_schedule};

const GO: &str = "Go 1.26 or newer";

const ALL_PARTS: [&str; 5] = [
    "ignore-bug=torn_vote,snapshot_conflict,older_snapshot,earlier_members,stale_read",
    "pre-vote=on",
    "transfer=on",
    "snapshots=on",
    "membership=on",
];

#[test]
fn the_system_is_deterministic() {
    if is_built(IS_BUILT, GO) {
        let options = options(&HashicorpRaft, &ALL_PARTS);
        let run = || random_traces(&HashicorpRaft, &options, 100);
        let traces = run();
        assert!(traces == run());
        assert!(traces.iter().any(|trace| trace.contains("AdvanceCommit")));
    }
}

/// FINDINGS.md describes the bugs.
#[test]
fn known_bugs_are_found() {
    if !is_built(IS_BUILT, GO) {
        return;
    }
    let class = |file: &str, changes: &[&str]| {
        failure(
            &HashicorpRaft,
            &recorded_schedule(&HashicorpRaft, file),
            &options(&HashicorpRaft, changes),
        )
    };
    assert_eq!(
        class("torn_vote.txt", &[]).as_deref(),
        Some("conformance: Restarted needs votedFor[i] = vote")
    );
    assert_eq!(class("torn_vote.txt", &["ignore-bug=torn_vote"]), None);
    let conflict =
        "conformance: HandleSnapshotRequest needs reply.msuccess => last = Len(log[m.mdest])";
    assert_eq!(
        class(
            "snapshot_conflict.txt",
            &["snapshots=on", "ignore-bug=torn_vote"]
        )
        .as_deref(),
        Some(conflict)
    );
    assert_eq!(
        class(
            "snapshot_conflict.txt",
            &["snapshots=on", "ignore-bug=torn_vote,snapshot_conflict"]
        ),
        None
    );
    let older = "conformance: StoreSnapshot needs m.mlastIndex >= commitIndex[i]";
    assert_eq!(
        class("older_snapshot.txt", &["snapshots=on"]).as_deref(),
        Some(older)
    );
    assert_eq!(
        class(
            "older_snapshot.txt",
            &["snapshots=on", "ignore-bug=older_snapshot"]
        ),
        None
    );
    let stale =
        class("stale_read.txt", &["pre-vote=on", "ignore-bug=torn_vote"]).unwrap_or_default();
    assert!(stale.starts_with("conformance: ReadDone needs"), "{stale}");
    assert_eq!(
        class(
            "stale_read.txt",
            &["pre-vote=on", "ignore-bug=torn_vote,stale_read"]
        ),
        None
    );
    let parts = ["pre-vote=on", "transfer=on", "membership=on"];
    let earlier = class("earlier_members.txt", &parts).unwrap_or_default();
    assert!(
        earlier.starts_with("conformance: StoreTerm needs"),
        "{earlier}"
    );
    assert_eq!(
        class(
            "earlier_members.txt",
            &[&parts[..], &["ignore-bug=earlier_members"]].concat()
        ),
        None
    );
}
