//! The state of the whole cluster. Nodes are numbered from 0.

use raft::eraftpb::EntryType;
use raft::{GetEntriesContext, StateRole};

use super::MAX_NODES;
use super::step::Step;
use crate::members::Members;
use crate::node::Running;

/// Converts one of the crate's node numbers, in which 0 means none.
pub fn position(id: u64) -> Option<usize> {
    id.checked_sub(1).map(|id| id as usize)
}

/// Converts the crate's node numbers to a set with a bit for each node.
pub fn bits(ids: &[u64]) -> u8 {
    ids.iter().fold(0, |bits, id| bits | 1 << (id - 1))
}

/// The state of a node.
#[derive(Clone, Copy, Default)]
pub struct View {
    pub term: u64,
    pub role: StateRole,
    pub vote: Option<usize>,
    pub commit: u64,
    pub applied: u64,
    pub persisted: u64,
    pub last: u64,
    pub last_term: u64,
    /// The voters, and the outgoing voters of a joint consensus.
    pub members: (u8, u8),
    pub transferee: Option<usize>,
    /// The number of pending reads.
    pub reads: usize,
}

impl View {
    pub fn leads(&self) -> bool {
        self.role == StateRole::Leader
    }

    pub fn campaigns(&self) -> bool {
        self.role == StateRole::Candidate
    }

    pub fn has_member(&self, node: usize) -> bool {
        (self.members.0 | self.members.1) >> node & 1 == 1
    }
}

/// A log entry.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Item {
    pub index: u64,
    pub term: u64,
    pub is_change: bool,
    pub proposer: usize,
}

/// The cluster after the current step. A crashed node keeps its last state until it restarts.
#[derive(Default)]
pub struct World {
    pub nodes: usize,
    pub views: [View; MAX_NODES],
    /// The whole logs, including the compacted parts.
    pub logs: [Vec<Item>; MAX_NODES],
    pub committed: Vec<Item>,
    proposed: Vec<Item>,

    // The remaining fields describe the time before the current step.
    /// The index of the last snapshot that each node has received and still has.
    pub snapshots: [u64; MAX_NODES],
    /// The term in which each node last restarted.
    pub restarted_in: [u64; MAX_NODES],
    /// The entries that messages have replaced in each log.
    pub truncated: [Vec<Item>; MAX_NODES],
}

impl World {
    pub fn new(nodes: u8) -> World {
        let mut world = World {
            nodes: nodes.into(),
            ..World::default()
        };
        for view in &mut world.views {
            view.members.0 = u8::MAX >> (8 - nodes);
        }
        world
    }

    pub fn item(&self, node: usize, index: u64) -> Option<Item> {
        self.logs[node]
            .get((index as usize).checked_sub(1)?)
            .copied()
    }

    pub fn term_at(&self, node: usize, index: u64) -> u64 {
        self.item(node, index).map_or(0, |item| item.term)
    }

    pub fn has(&self, node: usize, item: Item) -> bool {
        self.item(node, item.index) == Some(item)
    }

    pub fn commit(&self) -> u64 {
        self.committed.len() as u64
    }

    pub fn others(&self, node: usize) -> impl Iterator<Item = usize> {
        (0..self.nodes).filter(move |other| *other != node)
    }

    pub fn holders(&self, item: Item) -> usize {
        (0..self.nodes).filter(|node| self.has(*node, item)).count()
    }

    pub fn is_committed(&self, item: Item) -> bool {
        self.committed.get(item.index as usize - 1) == Some(&item)
    }

    /// Returns whether an entry is committed, and would lack a majority if one more node lost it.
    pub fn is_barely_committed(&self, item: Item) -> bool {
        self.is_committed(item) && 2 * (self.holders(item) - 1) <= self.nodes
    }

    /// Returns whether another entry is committed at this index.
    pub fn is_lost(&self, item: Item) -> bool {
        item.index <= self.commit() && !self.is_committed(item)
    }

    pub fn lacks_committed(&self, node: usize) -> bool {
        self.committed
            .last()
            .is_some_and(|last| !self.has(node, *last))
    }

    pub fn has_leader(&self, term: u64) -> bool {
        self.views
            .iter()
            .any(|view| view.leads() && view.term == term)
    }

    pub fn update_view(&mut self, node: &Running) {
        let (raft, log) = (&node.raft.raft, &node.raft.raft.raft_log);
        let view = &mut self.views[node.id.index()];

        *view = View {
            term: raft.term,
            role: raft.state,
            vote: position(raft.vote),
            commit: log.committed,
            applied: log.applied,
            persisted: log.persisted,
            last: log.last_index(),
            last_term: log.last_term(),
            members: view.members,
            transferee: raft.lead_transferee.and_then(position),
            reads: raft.pending_read_count(),
        };
    }

    /// This is slow, so it is separate from [`World::update_view`].
    pub fn update_members(&mut self, node: &Running) {
        let members = Members::used_by(&node.raft.raft);
        self.views[node.id.index()].members = (bits(&members.voters), bits(&members.outgoing));
    }

    /// Copies the changes of a node's log, and records them in the step.
    pub fn update_log(&mut self, node: &Running, step: &mut Step) {
        step.removed.clear();
        step.added.clear();

        while let Some(item) = self.logs[step.node].last().copied()
            && (item.index > step.after.last || self.real_term(node, item.index) != item.term)
        {
            self.logs[step.node].pop();
            step.removed.insert(0, item);
        }

        for index in self.logs[step.node].len() as u64 + 1..=step.after.last {
            let item = self.identify(node, index);
            self.logs[step.node].push(item);
            step.added.push(item);
        }

        if let Some(new) =
            self.logs[step.node].get(self.committed.len()..step.after.commit as usize)
        {
            self.committed.extend(new);
        }
    }

    /// Returns the term of an entry in the crate's log, even if it is compacted.
    fn real_term(&self, node: &Running, index: u64) -> u64 {
        let log = &node.raft.raft.raft_log;
        match self.committed.get(index as usize - 1) {
            Some(item) if index < log.first_index() => item.term,
            _ => log.term(index).unwrap_or(0),
        }
    }

    /// Returns an entry of the crate's log. The first node that has it must have proposed it.
    fn identify(&mut self, node: &Running, index: u64) -> Item {
        let term = self.real_term(node, index);
        let mut proposed = self.proposed.iter().rev();
        if let Some(item) = proposed.find(|item| (item.index, item.term) == (index, term)) {
            return *item;
        }

        let log = &node.raft.raft.raft_log;
        let entries = log
            .entries(index, 0, GetEntriesContext::empty(false))
            .unwrap_or_default();
        let item = Item {
            index,
            term,
            is_change: entries
                .first()
                .is_some_and(|entry| entry.entry_type != EntryType::EntryNormal),
            proposer: node.id.index(),
        };
        self.proposed.push(item);
        item
    }

    /// Updates the history, after the scenarios have seen a step.
    pub fn remember(&mut self, step: &Step) {
        if step.restored {
            self.snapshots[step.node] = step.after.last;
        } else if step.after.commit < self.snapshots[step.node] {
            self.snapshots[step.node] = 0;
        }

        if step.restarted() {
            self.restarted_in[step.node] = step.after.term;
        }
        self.truncated[step.node].extend(step.truncated());
    }
}
