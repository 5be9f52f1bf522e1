//! The log in memory, which the crate reads.

use std::cell::{Cell, RefCell};

use raft::eraftpb::{Entry, HardState, Snapshot};
use raft::util::limit_size;
use raft::{Error, GetEntriesContext, RaftState, Result, Storage, StorageError};

use crate::disk::{Base, Contents, Record};
use crate::members::Members;

/// The log with all writes, including those that are not synced.
pub struct Log {
    state: RaftState,
    /// The latest written term and vote.
    pub term_and_vote: (u64, u64),
    base: Base,
    entries: Vec<Entry>,
    /// Whether the crate has sent the snapshot to a node that joined later. This node ignores the
    /// snapshot, so the application must take a new one.
    is_outdated: Cell<bool>,
    /// Whether the entries for other nodes must be read in the background.
    pub is_slow: bool,
    /// The pending background reads.
    slow_reads: RefCell<Vec<GetEntriesContext>>,
}

impl Log {
    /// Loads the log from a node's disk, for a cluster of `nodes` nodes.
    pub fn load(contents: &Contents, nodes: u8) -> Log {
        let hard_state = HardState {
            term: contents.term,
            vote: contents.vote,
            commit: contents.commit,
            ..HardState::default()
        };

        // An empty disk names no members.
        let mut base = contents.base.clone();
        if base.members.voters.is_empty() {
            base.members.voters = (1..=u64::from(nodes)).collect();
        }
        let members = base.members.conf_state();

        let entries = contents
            .log
            .iter()
            .zip(base.last + 1..)
            .map(|(record, index)| record.entry(index))
            .collect();
        Log {
            state: RaftState::new(hard_state, members),
            term_and_vote: (contents.term, contents.vote),
            base,
            entries,
            is_outdated: Cell::new(false),
            is_slow: false,
            slow_reads: RefCell::default(),
        }
    }

    /// Appends entries and replaces existing ones with the same or a higher index.
    pub fn append(&mut self, entries: Vec<Entry>) {
        if let Some(first) = entries.first() {
            self.entries.truncate(self.base.position(first.index));
            self.entries.extend(entries);
        }
    }

    /// Replaces the entries up to an index with a snapshot. `members` are the members after this
    /// entry.
    pub fn compact(&mut self, last: u64, members: &Members) {
        self.is_outdated.set(false);

        let count = self.base.position(last + 1).min(self.entries.len());
        self.base.take(
            self.entries.drain(..count).map(|entry| Record::of(&entry)),
            members,
        );
    }

    /// Replaces the whole log with a snapshot.
    pub fn restore(&mut self, base: Base) {
        self.entries.clear();
        self.base = base;
    }

    /// Returns the snapshot at the beginning of the log.
    pub fn base(&self) -> &Base {
        &self.base
    }

    /// Returns whether a member needs a newer snapshot.
    pub fn is_outdated(&self) -> bool {
        self.is_outdated.get()
    }

    /// Ends the reads in the background, and returns their contexts for the crate.
    pub fn take_slow_reads(&self) -> Vec<GetEntriesContext> {
        self.slow_reads.take()
    }

    fn last(&self) -> u64 {
        self.base.last + self.entries.len() as u64
    }
}

impl Storage for Log {
    fn initial_state(&self) -> Result<RaftState> {
        Ok(self.state.clone())
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        context: GetEntriesContext,
    ) -> Result<Vec<Entry>> {
        if low <= self.base.last {
            return Err(Error::Store(StorageError::Compacted));
        }

        if self.is_slow && context.can_async() {
            self.slow_reads.borrow_mut().push(context);
            return Err(Error::Store(StorageError::LogTemporarilyUnavailable));
        }

        let range = self.base.position(low)..self.base.position(high);
        let Some(entries) = self.entries.get(range) else {
            return Err(Error::Store(StorageError::Unavailable));
        };

        let mut entries = entries.to_vec();
        limit_size(&mut entries, max_size.into());
        Ok(entries)
    }

    fn term(&self, index: u64) -> Result<u64> {
        if index == self.base.last {
            return Ok(self.base.term);
        }
        if index < self.base.last {
            return Err(Error::Store(StorageError::Compacted));
        }

        match self.entries.get(self.base.position(index)) {
            Some(entry) => Ok(entry.term),
            None => Err(Error::Store(StorageError::Unavailable)),
        }
    }

    fn first_index(&self) -> Result<u64> {
        Ok(self.base.last + 1)
    }

    fn last_index(&self) -> Result<u64> {
        Ok(self.last())
    }

    /// Returns the snapshot at the beginning of the log, if there is one that reaches
    /// `request_index`.
    fn snapshot(&self, request_index: u64, to: u64) -> Result<Snapshot> {
        if self.base.last == 0 || self.base.last < request_index {
            return Err(Error::Store(StorageError::SnapshotTemporarilyUnavailable));
        }

        if !self.base.members.is_replica(to) {
            self.is_outdated.set(true);
        }
        Ok(self.base.snapshot())
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz::Durable;

    use super::*;
    use crate::disk::{NO_OP, Write};

    fn filled() -> Contents {
        let record = |term, value| Record {
            term,
            value,
            change: None,
        };
        let mut contents = Contents::default();
        contents.apply(&Write::Entries {
            first: 1,
            records: vec![record(1, NO_OP), record(1, 7), record(1, 8)],
        });
        contents.apply(&Write::State {
            term: 2,
            vote: 3,
            commit: 2,
        });
        contents
    }

    fn read(log: &Log, low: u64, high: u64, size: Option<u64>) -> Result<Vec<Record>> {
        let entries = log.entries(low, high, size, GetEntriesContext::empty(false))?;
        assert!(
            entries
                .iter()
                .zip(low..)
                .all(|(entry, index)| entry.index == index)
        );
        Ok(entries.iter().map(Record::of).collect())
    }

    #[test]
    fn a_loaded_log_is_equal_to_the_disk() {
        let log = Log::load(&filled(), 3);
        let state = log.initial_state().unwrap();

        assert_eq!(
            (
                state.hard_state.term,
                state.hard_state.vote,
                state.hard_state.commit
            ),
            (2, 3, 2)
        );
        assert_eq!(state.conf_state.voters, [1, 2, 3]);
        assert_eq!(read(&log, 1, 4, None).unwrap(), filled().log);
    }

    #[test]
    fn a_log_has_a_first_and_a_last_index() {
        let log = Log::load(&filled(), 3);
        assert_eq!(
            (log.first_index().unwrap(), log.last_index().unwrap()),
            (1, 3)
        );
        assert_eq!((log.term(0).unwrap(), log.term(3).unwrap()), (0, 1));
        assert!(log.term(4).is_err());
        assert!(read(&log, 3, 5, None).is_err());
        assert!(log.snapshot(0, 1).is_err());
    }

    #[test]
    fn a_compacted_log_has_a_snapshot() {
        let mut log = Log::load(&filled(), 3);
        let members = Members {
            voters: vec![1, 3],
            ..Members::default()
        };
        log.compact(2, &members);

        assert_eq!(
            (log.first_index().unwrap(), log.last_index().unwrap()),
            (3, 3)
        );
        assert_eq!((log.term(2).unwrap(), log.term(1).is_err()), (1, true));
        assert!(read(&log, 2, 4, None).is_err());
        assert_eq!(read(&log, 3, 4, None).unwrap(), filled().log[2..]);

        let snapshot = log.snapshot(0, 1).unwrap();
        assert_eq!(
            Base::of(&snapshot),
            Base {
                last: 2,
                term: 1,
                written: vec![7],
                members
            }
        );

        log.restore(Base {
            last: 5,
            term: 2,
            ..Base::default()
        });
        assert_eq!(
            (log.first_index().unwrap(), log.last_index().unwrap()),
            (6, 5)
        );
    }

    #[test]
    fn reads_have_a_size_limit() {
        assert_eq!(
            read(&Log::load(&filled(), 3), 1, 4, Some(0)).unwrap().len(),
            1
        );
    }
}
