//! Schedules that reproduce the known bugs in the library. README.md describes the bugs.
//!
//! The tests are skipped if C-Raft is not installed.

use c_raft_target::{IS_BUILT, simulation};
use modelfuzz_testkit::{failure, is_built, options, parse_schedule, recorded_schedule};

/// Returns the signature of the failure in a recorded schedule.
fn signature(file: &str, changes: &[&str]) -> Option<String> {
    failure(
        &simulation(),
        &recorded_schedule(&simulation(), file),
        &options(&simulation(), changes),
    )
}

/// Checks the failure in a recorded schedule, and the failure if the bug with the name of the file
/// is ignored.
#[track_caller]
fn check(file: &str, expected: &str, if_ignored: Option<&str>) {
    if is_built(IS_BUILT, "C-Raft") {
        assert_eq!(signature(file, &[]).as_deref(), Some(expected));
        assert_eq!(
            signature(file, &[&format!("allow-bug={file}")]).as_deref(),
            if_ignored
        );
    }
}

/// If the spec accepts the reply, an entry is committed without a quorum.
#[test]
fn success_echoes_last_index() {
    let signature =
        "conformance: ReceiveAppendRequest needs (reply.msuccess => reply.mindex <= Vouched(m))";
    check(
        "success_echoes_last_index",
        signature,
        Some("invariant: CommittedIsDurable"),
    );
}

/// Figure 8 of the Raft paper. If the spec accepts the step, a leader is elected that lacks a
/// committed entry.
#[test]
fn old_term_committed() {
    let signature = "conformance: AdvanceCommit needs log[i][c].term = currentTerm[i]";
    check(
        "old_term_committed",
        signature,
        Some("invariant: LeaderCompleteness"),
    );
}

#[test]
fn next_index_not_above_match() {
    let signature = "conformance: HandleAppendResponse needs next > match";
    check("next_index_not_above_match", signature, None);
}

/// If the spec accepts the reply, an entry from an earlier term is committed without a quorum.
#[test]
fn refusal_reads_as_success() {
    let refusal = "conformance: ReceiveAppendRequest needs ~reply.msuccess";
    let old_term = "conformance: AdvanceCommit needs log[i][c].term = currentTerm[i]";
    check("refusal_reads_as_success", refusal, Some(old_term));

    if is_built(IS_BUILT, "C-Raft") {
        let both = signature(
            "refusal_reads_as_success",
            &["allow-bug=refusal_reads_as_success,old_term_committed"],
        );
        assert_eq!(both.as_deref(), Some("invariant: CommittedIsDurable"));
    }
}

/// Without the spec, the bugs show as servers that apply different entries.
#[test]
fn servers_apply_different_entries() {
    if !is_built(IS_BUILT, "C-Raft") {
        return;
    }

    let different = Some("agreement: two nodes apply different entries at an index");
    let cases = [
        ("success_echoes_last_index", "nothing", different),
        (
            "success_echoes_last_index",
            "success_echoes_last_index",
            None,
        ),
        (
            "refusal_reads_as_success",
            "success_echoes_last_index",
            different,
        ),
        ("old_term_committed", "success_echoes_last_index", different),
    ];

    for (file, patched, expected) in cases {
        let changes = [
            "model=off",
            "oracles=agreement",
            &format!("patch-bug={patched}"),
        ];
        assert_eq!(
            signature(file, &changes).as_deref(),
            expected,
            "{file} with --patch-bug={patched}"
        );
    }
}

/// A refusal that reads as a success names more entries than its request has.
#[test]
fn the_patch_changes_no_refusal() {
    if is_built(IS_BUILT, "C-Raft") {
        let changes = [
            "nodes=5",
            "patch-bug=success_echoes_last_index",
            "allow-bug=old_term_committed,next_index_not_above_match,refusal_reads_as_success",
        ];
        assert_eq!(signature("patched_refusal", &changes), None);
    }
}

/// Returns the signature of a schedule's failure with a value of `--patch-bug`.
fn signature_with_patches(schedule: &str, nodes: u8, patches: &str) -> Option<String> {
    let changes = [
        &format!("nodes={nodes}"),
        &format!("patch-bug={patches}"),
        "allow-bug=next_index_not_above_match",
    ];
    failure(
        &simulation(),
        &parse_schedule(&simulation(), schedule),
        &options(&simulation(), &changes),
    )
}

/// Checks that a schedule passes with all patches, and fails without those in `unpatched`.
#[track_caller]
fn check_patch(schedule: &str, nodes: u8, unpatched: &str, expected: &str) {
    assert_eq!(signature_with_patches(schedule, nodes, "all"), None);

    let signature = signature_with_patches(schedule, nodes, &format!("all,-{unpatched}"));
    assert!(
        signature.as_ref().is_some_and(|it| it.contains(expected)),
        "{unpatched}: {signature:?}"
    );
}

/// Reads the schedule with the name of a bug from a directory of the repository.
fn schedule(directory: &str, bug: &str) -> String {
    let path = format!("../../../{directory}/{bug}.txt");
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{path}: {error}"))
}

#[test]
fn patches_correct_the_bugs_of_the_benchmark() {
    if !is_built(IS_BUILT, "C-Raft") {
        return;
    }
    let schedule = |bug| schedule("benches/known_bugs/schedules", bug);

    for (bug, expected) in [
        (
            "acknowledgement_reaches_next_leader",
            "reply.mterm = m.mterm",
        ),
        ("candidate_while_appending", "UseRoles"),
        ("candidate_while_installing", "without a valid receiver"),
        ("restart_commits_members", "UseRoles"),
        ("second_vote_for_transferee", "reply.mgranted => isFree"),
        ("snapshot_has_uncommitted_members", "Compact"),
        ("snapshot_ignored_for_later_term", "HandleSnapshotRequest"),
        ("snapshot_leaves_change_pending", "RefuseSecondChange"),
    ] {
        check_patch(&schedule(bug), 5, bug, expected);
    }

    // A server that does not campaign during a write cannot advertise it.
    let bug = "candidate_advertises_unwritten_entries";
    let unpatched = format!("{bug},-candidate_while_appending");
    check_patch(&schedule(bug), 5, &unpatched, "m.mlastLogIndex).voters");

    // Without its patch, this bug would end the process.
    let rollback = schedule("rollback_to_compacted_members");
    assert_eq!(signature_with_patches(&rollback, 5, "all"), None);
}

#[test]
fn patches_correct_the_findings() {
    if !is_built(IS_BUILT, "C-Raft") {
        return;
    }

    let stall = schedule("tests/findings/c_raft", "older_snapshot_repeats");
    check_patch(&stall, 3, "request_starts_in_snapshot", "liveness: ");

    let rollback = schedule("tests/findings/c_raft", "snapshot_after_rollback");
    check_patch(&rollback, 5, "snapshot_has_uncommitted_members", "Compact");

    for (bug, nodes, expected) in [
        ("change_before_first_commit", 4, "ChangeMembers"),
        ("request_starts_in_snapshot", 3, "RAFT_UNAVAILABLE"),
        ("pre_vote_refusal_hides_term", 3, "MembersCatchUp"),
        ("promoted_server_does_not_vote", 3, "MembersCatchUp"),
    ] {
        check_patch(
            &schedule("tests/findings/c_raft", bug),
            nodes,
            bug,
            expected,
        );
    }
}
