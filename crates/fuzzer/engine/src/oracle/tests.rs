//! Tests for the oracles without a spec, with short histories of three nodes.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::observation::Entry;
use modelfuzz_core::trace::Value;

use super::*;

const N1: NodeId = NodeId(0);
const N2: NodeId = NodeId(1);
const N3: NodeId = NodeId(2);

/// Checks a history twice, because an oracle must forget the first execution. Only the last
/// observation may fail.
#[track_caller]
fn check(oracle: &str, history: &[Observation]) -> Result<(), Failure> {
    let mut oracles = Oracles::new(oracle.parse().unwrap());
    assert!(!oracles.is_empty());
    let event = Event::new("Step");
    let (last, start) = history.split_last().unwrap();

    let mut results = Vec::new();
    for _ in 0..2 {
        oracles.begin(3);
        for observation in start {
            assert_eq!(oracles.observe(observation, &event), Ok(()));
        }
        results.push(oracles.observe(last, &event));
    }

    assert_eq!(results[0], results[1]);
    results.remove(0)
}

#[track_caller]
fn assert_fails(oracle: &str, history: &[Observation], reason: &str) {
    let failure = check(oracle, history).unwrap_err();
    assert_eq!(failure.signature.oracle, oracle);
    assert!(failure.reason.contains(reason), "{failure}");
}

fn leader(node: NodeId, term: u64) -> Observation {
    Observation::Leader { node, term }
}

fn stored(node: NodeId, index: u64, value: u64) -> Observation {
    let entry = Entry { term: 1, value };
    Observation::Stored { node, index, entry }
}

fn applied(node: NodeId, index: u64, value: u64) -> Observation {
    let entry = Entry { term: 1, value };
    Observation::Applied { node, index, entry }
}

fn write(value: u64) -> Observation {
    Observation::Called {
        call: value,
        operation: "write".into(),
        node: None,
        client: None,
        arguments: vec![("value".into(), value.into())],
    }
}

fn done(call: u64) -> Observation {
    Observation::Returned {
        call,
        result: Value::NIL,
        client: None,
    }
}

fn installed(node: NodeId, index: u64) -> Observation {
    Observation::Installed { node, index }
}

fn decided(index: u64, voters: &[NodeId]) -> Observation {
    Observation::Decided {
        node: N1,
        index,
        voters: voters.to_vec(),
    }
}

#[test]
fn each_term_has_one_leader() {
    let history = [leader(N1, 1), leader(N1, 1), leader(N2, 2), leader(N3, 1)];
    assert_fails(
        "leader",
        &history,
        "but n1 was already elected in that term",
    );
}

#[test]
fn the_next_execution_can_have_another_leader() {
    let mut oracle = Leaders::default();
    for node in [N1, N2] {
        oracle.begin(3);
        assert_eq!(oracle.observe(&leader(node, 1)), Ok(()));
    }
}

#[test]
fn a_commit_index_decreases_only_after_a_restart() {
    let committed = |node, index| Observation::Committed { node, index };
    let history = [
        committed(N1, 1),
        committed(N1, 5),
        committed(N1, 5),
        committed(N2, 4),
        Observation::Restarted { node: N1 },
        committed(N1, 3),
        committed(N1, 2),
    ];
    assert_fails("commit", &history, "n1 changes from 3 to 2");
}

#[test]
fn nodes_apply_the_same_entries() {
    let history = [applied(N1, 1, 7), applied(N2, 1, 7), applied(N3, 1, 8)];
    assert_fails("agreement", &history, "but n1 applied the value 7");
}

#[test]
fn only_restarts_and_snapshots_interrupt_the_order_of_entries() {
    let history = [
        applied(N1, 1, 7),
        applied(N1, 2, 8),
        Observation::Restarted { node: N1 },
        applied(N1, 1, 7),
        installed(N1, 4),
        applied(N1, 5, 9),
        applied(N1, 7, 6),
    ];
    assert_fails("agreement", &history, "n1 applies entry 7 after entry 5");
}

#[test]
fn a_commit_needs_the_same_entry_on_more_than_half_of_the_voters() {
    let history = [
        stored(N1, 1, 7),
        stored(N2, 1, 7),
        decided(1, &[N1, N2, N3]),
        stored(N1, 2, 8),
        stored(N2, 2, 9),
        decided(2, &[N1, N2]),
    ];
    assert_fails("quorum", &history, "2 voters does not have it (only n1)");
    assert_fails("quorum", &[decided(1, &[N1])], "nobody");
}

#[test]
fn only_committed_entries_are_applied() {
    let history = [
        stored(N1, 1, 7),
        decided(1, &[N1]),
        applied(N1, 1, 7),
        applied(N1, 2, 8),
    ];
    assert_fails("quorum", &history, "n1 applies entry 2");

    let mut oracle = Quorum::default();
    oracle.observe(&history[0]).unwrap();
    oracle.observe(&history[1]).unwrap();
    oracle.begin(3);
    assert!(oracle.observe(&history[2]).is_err());
}

#[test]
fn some_node_keeps_an_acknowledged_write() {
    let history = [
        stored(N1, 1, 7),
        stored(N3, 2, 7),
        write(7),
        done(7),
        stored(N1, 1, 8),
        Observation::Ends { node: N3, last: 2 },
        Observation::Ends { node: N3, last: 1 },
    ];
    assert_fails("durability", &history, "the acknowledged write of 7");
}

#[test]
fn the_leader_of_a_new_term_has_all_acknowledged_writes() {
    let history = [
        leader(N3, 2),
        stored(N1, 1, 7),
        applied(N1, 1, 7),
        write(7),
        done(7),
        // These terms are not new.
        leader(N3, 1),
        leader(N3, 2),
        // The snapshot contains the write.
        installed(N2, 1),
        leader(N2, 3),
        leader(N3, 4),
    ];
    assert_fails(
        "durability",
        &history,
        "term 4 without the acknowledged write of 7",
    );
}

#[test]
fn huge_indices_cause_no_hang_and_no_overflow() {
    let history = [
        installed(N1, u64::MAX),
        stored(N1, u64::MAX, 7),
        applied(N1, 0, 7),
    ];
    assert_eq!(check("durability", &history), Ok(()));
    assert_fails("agreement", &history, "n1 applies entry 0");
}

#[test]
fn a_snapshot_has_the_entries_that_were_applied_first() {
    let history = [
        applied(N1, 1, 7),
        applied(N2, 1, 8),
        installed(N3, 1),
        write(7),
        done(7),
    ];
    assert_eq!(check("durability", &history), Ok(()));
}
