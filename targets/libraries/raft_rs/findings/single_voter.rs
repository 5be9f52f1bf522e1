//! Reproduces two bugs of a single voter in raft 0.7.0, without modelfuzz. FINDINGS.md describes them.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use raft::eraftpb::{
    ConfChange, ConfChangeType, ConfState, Entry, EntryType, Message, MessageType,
};
use raft::storage::MemStorage;
use raft::{Config, RawNode};

const VOTER: u64 = 1;
const LEARNER: u64 = 2;

/// An application that uses the asynchronous interface. A `Ready` is readable at once, and durable later.
struct Node {
    raft: RawNode<MemStorage>,
    /// The number of the latest `Ready`, and the messages that wait for the disk.
    pending: (u64, Vec<Message>),
    applied: Vec<Entry>,
}

impl Node {
    /// Starts a node with an empty disk.
    fn new(id: u64, voters: &[u64], learners: &[u64]) -> Node {
        let members = ConfState::from((voters.to_vec(), learners.to_vec()));
        let storage = MemStorage::new_with_conf_state(members);
        let logger = slog::Logger::root(slog::Discard, slog::o!());

        Node {
            raft: RawNode::new(&Config::new(id), storage, &logger).unwrap(),
            pending: (0, Vec::new()),
            applied: Vec::new(),
        }
    }

    /// Starts the writes of each `Ready`, and returns the messages that need not wait for them.
    fn write(&mut self) -> Vec<Message> {
        let mut sent = Vec::new();
        while self.raft.has_ready() {
            let mut ready = self.raft.ready();
            self.raft.store().wl().append(ready.entries()).unwrap();

            sent.extend(ready.take_messages());
            self.pending.0 = ready.number();
            self.pending.1.extend(ready.take_persisted_messages());
            self.applied.extend(ready.take_committed_entries());
            self.raft.advance_append_async(ready);
        }
        sent
    }

    /// Completes all writes, and returns all messages.
    fn sync(&mut self) -> Vec<Message> {
        let mut sent = self.write();
        self.raft.on_persist_ready(self.pending.0);

        sent.extend(self.write());
        sent.append(&mut self.pending.1);
        sent
    }

    fn receive(&mut self, messages: Vec<Message>) {
        for message in messages {
            self.raft.step(message).unwrap();
        }
    }

    fn last_applied(&self) -> &[u8] {
        &self.applied.last().unwrap().data
    }
}

/// Elects the voter, proposes a value, and exchanges messages until both nodes are idle.
fn lead(learner: &mut Node, value: &str, send: fn(&mut Node) -> Vec<Message>) -> Node {
    let mut voter = Node::new(VOTER, &[VOTER], &[LEARNER]);
    voter.raft.campaign().unwrap();
    voter.raft.propose(Vec::new(), value.into()).unwrap();

    for _ in 0..4 {
        learner.receive(send(&mut voter));
        voter.receive(learner.sync());
    }
    voter
}

#[test]
fn a_learner_applies_an_entry_that_its_leader_never_committed() {
    let mut learner = Node::new(LEARNER, &[VOTER], &[LEARNER]);

    // The voter crashes before its first write is durable, so it starts again with an empty disk.
    lead(&mut learner, "lost", Node::write);
    let voter = lead(&mut learner, "committed", Node::sync);

    assert_eq!(voter.last_applied(), b"committed");
    assert_eq!(learner.last_applied(), b"lost");
}

#[test]
fn control_both_agree_if_the_leader_waits_for_its_term() {
    let mut learner = Node::new(LEARNER, &[VOTER], &[LEARNER]);

    lead(&mut learner, "lost", |_| Vec::new());
    let voter = lead(&mut learner, "committed", Node::sync);

    assert_eq!(voter.last_applied(), b"committed");
    assert_eq!(learner.last_applied(), b"committed");
}

/// Returns a follower that has applied its leader's removal, and is still writing a later entry.
fn last_voter() -> Node {
    let leader = 2;
    let mut follower = Node::new(VOTER, &[VOTER, leader], &[]);

    let append = |index, entry_type| Message {
        msg_type: MessageType::MsgAppend,
        from: leader,
        to: VOTER,
        term: 1,
        index: index - 1,
        log_term: index - 1,
        commit: index - 1,
        entries: vec![Entry {
            entry_type,
            term: 1,
            index,
            ..Entry::default()
        }]
        .into(),
        ..Message::default()
    };

    follower.receive(vec![append(1, EntryType::EntryConfChange)]);
    follower.sync();
    follower.receive(vec![append(2, EntryType::EntryNormal)]);
    follower.write();
    assert_eq!(follower.applied.len(), 1);

    let removal = ConfChange {
        change_type: ConfChangeType::RemoveNode,
        node_id: leader,
        ..ConfChange::default()
    };
    follower.raft.apply_conf_change(&removal).unwrap();
    follower.raft.advance_apply_to(1);
    follower
}

#[test]
#[should_panic = "assertion `left == right` failed\n  left: 2\n right: 1"]
fn the_last_voter_panics_if_it_campaigns_during_a_write() {
    last_voter().raft.campaign().unwrap();
}

#[test]
fn control_the_last_voter_is_elected_after_the_write() {
    let mut node = last_voter();
    node.sync();

    node.raft.campaign().unwrap();
    assert_eq!(node.raft.raft.leader_id, VOTER);
}
