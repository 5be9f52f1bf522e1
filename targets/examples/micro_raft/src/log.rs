//! The log: a snapshot and the entries after it.

use modelfuzz::{NodeId, Value};
use serde::Serialize;

/// A log entry. Indices start at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Entry {
    /// The term in which a leader created the entry.
    pub term: u64,
    /// The client's request number, or 0 for a new leader's first entry.
    pub request: u64,
    /// The new members if the entry changes them, otherwise empty.
    pub members: Nodes,
}

impl Entry {
    /// Returns whether the entry is a client write.
    pub fn is_write(&self) -> bool {
        self.request != 0 && self.members.is_empty()
    }
}

/// The state after applying the entries up to an index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Snapshot {
    /// The index of the last entry, or 0 if there is none.
    pub last: u64,
    /// The term of the last entry.
    pub last_term: u64,
    /// The state machine: the numbers of the applied writes, in order.
    pub applied: Vec<u64>,
    pub members: Nodes,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Log {
    /// The compacted entries.
    pub snapshot: Snapshot,
    entries: Vec<Entry>,
}

impl Log {
    pub fn last(&self) -> u64 {
        self.snapshot.last + self.entries.len() as u64
    }

    /// Returns the term of the last entry, or 0 for an empty log.
    pub fn last_term(&self) -> u64 {
        self.entries
            .last()
            .map_or(self.snapshot.last_term, |entry| entry.term)
    }

    /// Returns an entry. The result is `None` if the entry is compacted or does not exist.
    pub fn entry(&self, index: u64) -> Option<&Entry> {
        // The first element of `entries` has the index `snapshot.last + 1`.
        let place = index.checked_sub(self.snapshot.last + 1)?;
        self.entries.get(place as usize)
    }

    /// Returns the term of an entry, if it is known.
    pub fn term_at(&self, index: u64) -> Option<u64> {
        if index == self.snapshot.last {
            return Some(self.snapshot.last_term);
        }
        self.entry(index).map(|entry| entry.term)
    }

    /// Counts the entries up to an index that are not compacted.
    fn count_up_to(&self, index: u64) -> usize {
        index.min(self.last()).saturating_sub(self.snapshot.last) as usize
    }

    /// Returns at most `max` entries after an index, which must not be compacted.
    pub fn after(&self, index: u64, max: usize) -> Vec<Entry> {
        let later = &self.entries[self.count_up_to(index)..];
        later[..max.min(later.len())].to_vec()
    }

    pub fn push(&mut self, entry: Entry) {
        self.entries.push(entry);
    }

    /// Replaces an entry, which must not be compacted.
    pub fn replace(&mut self, index: u64, entry: Entry) {
        self.entries[(index - self.snapshot.last - 1) as usize] = entry;
    }

    pub fn truncate_after(&mut self, index: u64) {
        self.entries.truncate(self.count_up_to(index));
    }

    /// Returns the members according to the latest change, even if it is not committed.
    pub fn members(&self) -> Nodes {
        self.change()
            .map_or(self.snapshot.members, |(_, members)| members)
    }

    /// Returns the index of the latest membership change, or 0 if there is none or it is compacted.
    pub fn changed_at(&self) -> u64 {
        self.change().map_or(0, |(index, _)| index)
    }

    /// Returns the members according to the entries up to an index, which must not be compacted.
    pub fn members_at(&self, index: u64) -> Nodes {
        let mut log = self.clone();
        log.truncate_after(index);
        log.members()
    }

    /// Returns the index and the members of the latest change that is not compacted.
    fn change(&self) -> Option<(u64, Nodes)> {
        let place = self
            .entries
            .iter()
            .rposition(|entry| !entry.members.is_empty())?;
        let index = self.snapshot.last + 1 + place as u64;
        Some((index, self.entries[place].members))
    }

    /// Replaces the entries that a snapshot covers with the snapshot.
    pub fn compact(&mut self, snapshot: Snapshot) {
        self.entries.drain(..self.count_up_to(snapshot.last));
        self.snapshot = snapshot;
    }

    /// Replaces the whole log with a snapshot.
    pub fn install(&mut self, snapshot: Snapshot) {
        self.entries.clear();
        self.snapshot = snapshot;
    }
}

/// A set of nodes among the first sixteen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Nodes(u16);

impl Nodes {
    /// Returns the first `count` nodes.
    pub fn first(count: u8) -> Nodes {
        (0..count).fold(Nodes::default(), |nodes, id| nodes.with(NodeId(id)))
    }

    pub fn one(node: NodeId) -> Nodes {
        Nodes::default().with(node)
    }

    #[must_use]
    pub fn with(self, node: NodeId) -> Nodes {
        Nodes(self.0 | bit(node))
    }

    /// Removes a node from the set, or adds it if it is missing.
    #[must_use]
    pub fn toggled(self, node: NodeId) -> Nodes {
        Nodes(self.0 ^ bit(node))
    }

    pub fn has(self, node: NodeId) -> bool {
        self.0 & bit(node) != 0
    }

    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub fn count(self) -> u32 {
        self.0.count_ones()
    }

    /// Returns the number of nodes that are in both sets.
    pub fn common(self, other: Nodes) -> u32 {
        (self.0 & other.0).count_ones()
    }

    pub fn iter(self) -> impl Iterator<Item = NodeId> {
        (0..16).map(NodeId).filter(move |node| self.has(*node))
    }

    /// Returns the set as a value of the spec.
    pub fn value(self) -> Value {
        Value::Set(self.iter().map(Value::Node).collect())
    }
}

fn bit(node: NodeId) -> u16 {
    1 << node.0
}

#[cfg(test)]
mod tests {
    use super::*;
    use modelfuzz::NodeId;

    fn entry(term: u64, request: u64) -> Entry {
        Entry {
            term,
            request,
            members: Nodes::default(),
        }
    }

    fn log() -> Log {
        let mut log = Log::default();
        log.snapshot.members = Nodes::first(3);
        for (term, request) in [(1, 0), (1, 1), (2, 0), (2, 2)] {
            log.push(entry(term, request));
        }
        log
    }

    #[test]
    fn a_compacted_log_keeps_its_indices() {
        let mut log = log();
        log.compact(Snapshot {
            last: 3,
            last_term: 2,
            applied: vec![1],
            members: Nodes::first(3),
        });

        assert_eq!(
            (log.last(), log.last_term(), log.term_at(3), log.term_at(2)),
            (4, 2, Some(2), None)
        );
        assert_eq!(log.after(3, 9), [entry(2, 2)]);

        log.truncate_after(3);
        assert_eq!((log.last(), log.last_term()), (3, 2));
    }

    #[test]
    fn the_latest_change_determines_the_members() {
        let mut log = log();
        assert_eq!((log.members(), log.changed_at()), (Nodes::first(3), 0));

        log.push(Entry {
            members: Nodes::first(3).toggled(NodeId(2)),
            ..entry(2, 5)
        });
        assert_eq!((log.members(), log.changed_at()), (Nodes::first(2), 5));
        assert_eq!(log.members_at(4), Nodes::first(3));

        log.truncate_after(4);
        assert_eq!(log.members(), Nodes::first(3));
    }
}
