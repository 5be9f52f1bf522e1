//! Schedules that reproduce known bugs in the crate, former bugs in the adapter and injected bugs.

#![allow(clippy::unwrap_used, reason = "tests panic to fail")]

use modelfuzz_testkit::{failure, options, parse_schedule, recorded_schedule};
use raft_rs_target::simulation;

/// Runs a schedule, whose choices are separated by line breaks or semicolons.
fn signature(schedule: &str, changes: &[&str]) -> Option<String> {
    let schedule = parse_schedule(&simulation(), &schedule.replace("; ", "\n"));
    failure(&simulation(), &schedule, &options(&simulation(), changes))
}

/// tikv/raft-rs issue 555.
#[test]
fn next_index_not_above_match() {
    let schedule = recorded_schedule(&simulation(), "next_index_not_above_match");
    let expected = "conformance: HandleAppendResponse needs next > match";
    assert_eq!(
        failure(&simulation(), &schedule, &options(&simulation(), &[])).as_deref(),
        Some(expected)
    );

    let ignored = options(&simulation(), &["allow-bug=next_index_not_above_match"]);
    assert_eq!(failure(&simulation(), &schedule, &ignored), None);
}

/// etcd issue 20418, which the crate shares. Only clients that retry reads are affected.
#[test]
fn an_old_heartbeat_response_confirms_a_read() {
    let schedule = include_str!("../../../../../benches/known_bugs/schedules/B4.txt");
    assert_eq!(
        signature(schedule, &["retry-reads=on"]).as_deref(),
        Some("invariant: ReadsAreFresh")
    );

    let without_spec = signature(
        schedule,
        &["retry-reads=on", "model=off", "oracles=linearizability"],
    );
    assert_eq!(
        without_spec.as_deref(),
        Some("linearizability: the API spec needs result' = log")
    );
    assert_eq!(signature(schedule, &[]), None);
}

/// FINDINGS.md describes these bugs.
#[test]
fn the_crate_fails_without_the_workarounds_of_the_adapter() {
    for (bug, expected) in [
        ("merge_into_empty", "conformance: MergeAppend needs"),
        ("tick_during_snapshot", "crash: panic at raft.rs:1543"),
        (
            "leads_before_sync",
            "conformance: HandlePreVoteRequest needs held",
        ),
        ("campaigns_before_sync", "crash: panic at raft.rs:1214"),
    ] {
        let schedule = recorded_schedule(&simulation(), &format!("{bug}.txt"));
        let run = |changes| failure(&simulation(), &schedule, &options(&simulation(), changes));
        assert_eq!(run(&[]), None);

        let inject = format!("inject={bug}");
        let options = options(&simulation(), &[&inject]);
        let found = failure(&simulation(), &schedule, &options).unwrap();
        assert!(found.starts_with(expected), "{found}");
    }
}

/// A follower's slow disk keeps it from applying three committed changes.
#[test]
fn a_follower_may_ignore_a_member_that_it_does_not_know_yet() {
    let schedule = include_str!("several_changes_behind.txt");
    assert_eq!(
        signature(schedule, &["allow-bug=next_index_not_above_match"]),
        None
    );
}

/// This bug needs five nodes.
#[test]
fn the_cluster_stalls_if_removed_nodes_ignore_an_old_leader() {
    let target = simulation();
    let schedule = recorded_schedule(&target, "silent_non_voter.txt");
    let run = |changes| failure(&target, &schedule, &options(&target, changes));

    assert_eq!(run(&["nodes=5"]), None);
    assert_eq!(
        run(&["nodes=5", "inject=silent_non_voter"]).unwrap(),
        "liveness: no call of write succeeds"
    );
}

/// The adapter must report the transfer before the entry that ends the joint consensus.
#[test]
fn one_response_completes_a_transfer_and_ends_a_joint_consensus() {
    // n3 becomes the leader during a joint consensus. The third write asks for a transfer to n2,
    // which then acknowledges the first entry of n3.
    let schedule = "timeout n2; deliver n2->n1; deliver n1->n2; deliver n2->n1; deliver n1->n2; \
                    deliver n2->n1; deliver n2->n3 3; timeout n1; deliver n1->n2 2; \
                    deliver n2->n1; timeout n1; deliver n2->n1; deliver n1->n3 3; \
                    deliver n3->n1 3; deliver n1->n2 3; deliver n1->n3; call n1 write x2; \
                    deliver n3->n1; deliver n1->n3 2; deliver n3->n1 2; deliver n1->n3 2; \
                    timeout n3; deliver n3->n2 4; deliver n2->n3; deliver n3->n2; deliver n2->n3; \
                    timeout n3; deliver n3->n2 2; deliver n2->n3 2; deliver n3->n2 2; call n3 write; \
                    deliver n2->n3 2";
    let parts = [
        "pre-vote=on",
        "transfer=on",
        "snapshots=on",
        "membership=joint",
    ];
    assert_eq!(signature(schedule, &parts), None);
}

/// In the last choice, the leader appends a client's entry, and then ends the joint consensus by itself.
#[test]
fn one_step_appends_a_proposal_and_ends_a_joint_consensus() {
    let change = include_str!("proposal_before_leave.txt");
    assert_eq!(signature(change, &["oracles=all"]), None);

    // The value of a call decides whether it is a membership change or a plain write.
    let write = change.replacen("call n2 write\n", "call n2 write x2\n", 1);
    assert_eq!(signature(&write, &["oracles=all"]), None);
}

/// A single voter has a message in its batch when the term of its election becomes durable.
#[test]
fn a_new_leader_answers_its_batch_after_the_sync() {
    let schedule = include_str!("batch_before_term.txt");
    assert_eq!(signature(schedule, &["nodes=5"]), None);
}

/// Checks that a schedule fails with an injected bug, and only then.
#[track_caller]
fn check_injected(bug: &str, option: &str, schedule: &str, expected: &str) {
    assert_eq!(signature(schedule, &[option]), None);
    assert_eq!(
        signature(schedule, &[option, &format!("inject={bug}")]).as_deref(),
        Some(expected)
    );
}

#[test]
fn an_election_without_pre_votes() {
    let expected = r"conformance: Timeout needs state[i] \in StandsFrom";
    check_injected("skip_pre_vote", "pre-vote=on", "timeout n1", expected);
}

#[test]
fn a_leadership_transfer_to_a_node_that_lacks_entries() {
    // The third write asks for the transfer. n2 has not received the first two.
    let schedule = "timeout n1; deliver n1->n2; deliver n2->n1; call n1 write x3";
    let expected = "conformance: SendTimeoutNow needs matchIndex[i][j] = Len(log[i])";
    check_injected("hasty_transfer", "transfer=on", schedule, expected);
}

#[test]
fn a_snapshot_that_lacks_a_write() {
    // n1 and n2 continue without n3, which then answers a heartbeat.
    let schedule = "timeout n1; deliver n1->n2; deliver n2->n1; call n1 write x4; \
                    deliver n1->n2 5; deliver n2->n1 5; deliver n1->n2 5; deliver n2->n1 5; \
                    drop n1->n3 8; tick n1 3; deliver n1->n3; deliver n3->n1";
    let expected = "conformance: SendSnapshot needs m = WithLearners(SnapshotRequest(i, m.mdest, m.mlastIndex), log[i])";
    check_injected("lossy_snapshot", "snapshots=on", schedule, expected);
}

#[test]
fn a_node_that_does_not_remove_a_member() {
    // The fourth write removes n2. The leader commits and applies it.
    let schedule = "timeout n1; deliver n1->n2; deliver n2->n1; deliver n1->n2; deliver n2->n1; \
                    call n1 write x4; deliver n1->n2 8; deliver n2->n1 8";
    let expected = "conformance: ApplyChange needs members = MembersAt(log[i], k)";
    check_injected("wrong_change", "membership=on", schedule, expected);
}

#[test]
fn a_change_of_members_without_joint_consensus() {
    // The second write removes n1. The leader commits and applies it.
    let schedule = "timeout n1; deliver n1->n2; deliver n2->n1; deliver n1->n2; deliver n2->n1; \
                    call n1 write x2; deliver n1->n2 8; deliver n2->n1 8";
    let expected = "conformance: ApplyChangeOfHalves needs outgoing = c.outgoing";
    check_injected("skip_joint", "membership=joint", schedule, expected);
}

#[test]
fn a_decision_with_a_hyphen_can_be_replayed() {
    let target = simulation();
    let schedule = parse_schedule(&target, "decide n1 1 slow-read");
    assert_eq!(failure(&target, &schedule, &options(&target, &[])), None);
}

/// The only node that can win needs the votes of others, and a node that cannot has a shorter election timeout.
#[test]
fn a_candidate_that_cannot_win_does_not_block_the_election() {
    let changes = ["nodes=5", "allow-bug=next_index_not_above_match"];

    for schedule in [
        include_str!("removed_candidate.txt"),
        include_str!("removed_candidate_later.txt"),
        include_str!("lagging_candidate.txt"),
        include_str!("candidate_has_caught_up.txt"),
        include_str!("candidate_ignores_leader.txt"),
    ] {
        assert_eq!(signature(schedule, &changes), None);
    }
}

/// A single voter crashes before its term is durable, or is left with every third write of the stable phase.
#[test]
fn a_single_voter_passes_the_checks_without_a_spec() {
    let target = simulation();
    let options = options(&target, &["nodes=5", "oracles=all", "model=off"]);

    for schedule in [
        include_str!("single_voter_loses_term.txt"),
        include_str!("single_voter_takes_writes.txt"),
    ] {
        let schedule = parse_schedule(&target, schedule);
        assert_eq!(failure(&target, &schedule, &options), None);
    }
}
