//! Reproduces a learner that ignores its leader in raft 0.7.0, without modelfuzz. FINDINGS.md describes the bug.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use raft::eraftpb::{ConfChangeSingle, ConfChangeType, ConfChangeV2, ConfState, Message};
use raft::storage::MemStorage;
use raft::{Config, RawNode};

const LEADER: u64 = 1;
const LEARNER: u64 = 2;
const REMOVED: u64 = 3;

type Node = RawNode<MemStorage>;

fn start(id: u64, check_quorum: bool) -> Node {
    let members = ConfState::from((vec![LEADER, LEARNER, REMOVED], vec![]));
    let storage = MemStorage::new_with_conf_state(members);
    let logger = slog::Logger::root(slog::Discard, slog::o!());
    let config = Config {
        check_quorum,
        ..Config::new(id)
    };
    RawNode::new(&config, storage, &logger).unwrap()
}

/// Stores a node's entries, and returns its messages.
fn sync(node: &mut Node) -> Vec<Message> {
    let mut ready = node.ready();
    node.store().wl().append(ready.entries()).unwrap();

    let mut sent = ready.take_messages();
    sent.extend(ready.take_persisted_messages());
    sent.extend(node.advance(ready).take_messages());
    sent
}

/// Delivers the messages between two nodes, and loses all others.
fn exchange(one: &mut Node, other: &mut Node) {
    let deliver = |from: &mut Node, to: &mut Node| {
        for message in sync(from) {
            if message.to == to.raft.id {
                // A node refuses responses from a node that it has removed.
                let _ = to.step(message);
            }
        }
    };

    for _ in 0..4 {
        deliver(one, other);
        deliver(other, one);
    }
}

/// Returns whether the learner has its leader's log after a hundred election timeouts without faults.
fn learner_catches_up(check_quorum: bool) -> bool {
    let [mut leader, mut learner, mut removed] =
        [LEADER, LEARNER, REMOVED].map(|id| start(id, check_quorum));
    leader.campaign().unwrap();
    exchange(&mut leader, &mut learner);

    // The third node misses two membership changes. To keep the test short, they are not in the log.
    for (change_type, node_id) in [
        (ConfChangeType::RemoveNode, REMOVED),
        (ConfChangeType::AddLearnerNode, LEARNER),
    ] {
        let mut change = ConfChangeV2::default();
        change.changes.push(ConfChangeSingle {
            change_type,
            node_id,
            ..ConfChangeSingle::default()
        });
        leader.apply_conf_change(&change).unwrap();
        learner.apply_conf_change(&change).unwrap();
    }

    // It campaigns twice, reaches only the learner, and then shuts down.
    for _ in 0..leader.raft.election_timeout() {
        learner.tick();
    }
    removed.campaign().unwrap();
    removed.campaign().unwrap();
    exchange(&mut removed, &mut learner);
    assert!(learner.raft.term > leader.raft.term);

    leader.propose(Vec::new(), "write".into()).unwrap();
    for _ in 0..100 * leader.raft.election_timeout() {
        leader.tick();
        learner.tick();
        exchange(&mut leader, &mut learner);
    }
    learner.raft.raft_log.last_index() == leader.raft.raft_log.last_index()
}

#[test]
fn a_learner_with_a_later_term_never_catches_up() {
    assert!(!learner_catches_up(false));
}

#[test]
fn control_it_catches_up_with_check_quorum() {
    assert!(learner_catches_up(true));
}
