//! A server's storage. The crate waits until a vote or entries are durable before it does anything
//! else. The adapter does not make it wait. Instead, the node hides everything that the server does
//! afterwards until the disk is synced.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use modelfuzz::Durable;
use openraft::storage::{LogFlushed, RaftLogStorage};
use openraft::{
    AnyError, CommittedLeaderId, EntryPayload, LogId, LogState, Membership, OptionalSend,
    RaftLogReader, StorageIOError,
};

use crate::types::{Entry, StorageError, Types, Vote, Write as Value, record};

/// An entry on disk. Its index is its position, starting at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Record {
    /// The term in which the entry was proposed.
    pub term: u64,
    /// The client's value, or 0 for a new leader's first entry.
    pub value: u64,
}

/// A write to disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Write {
    Vote(Vote),
    /// Replaces all entries after an index.
    Log(u64, Vec<Record>),
    /// Replaces the commit index.
    Committed(u64),
}

/// The contents of a disk. Entry 0 of the log contains the initial members. It is the same on all
/// disks and is not written.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Contents {
    pub vote: Option<Vote>,
    /// The entries, starting at index 1.
    pub log: Vec<Record>,
    /// The commit index, or `None` if nothing is committed.
    pub committed: Option<u64>,
}

impl Contents {
    pub fn last(&self) -> u64 {
        self.log.len() as u64
    }

    /// Returns the term of an entry, or 0 if the disk has no such entry.
    pub fn term(&self, index: u64) -> u64 {
        // With an injected bug, the commit index can be beyond the end of the log.
        if index == 0 || index > self.last() {
            return 0;
        }
        self.log[index as usize - 1].term
    }

    /// Returns the crate's id for an entry. The disk stores only the term, so the leader is
    /// always 0.
    fn id(&self, index: u64) -> LogId<u64> {
        LogId::new(CommittedLeaderId::new(self.term(index), 0), index)
    }
}

impl Durable for Contents {
    type Write = Write;

    fn apply(&mut self, write: &Write) {
        match write {
            Write::Vote(vote) => self.vote = Some(*vote),
            Write::Log(after, records) => {
                self.log.truncate(*after as usize);
                self.log.extend_from_slice(records);
            }
            Write::Committed(index) => self.committed = Some(*index),
        }
    }
}

#[derive(Debug, Default)]
struct Shared {
    contents: Contents,
    /// The writes that the node has not yet processed.
    writes: Vec<Write>,
}

/// A server's storage. Clones share the contents.
#[derive(Clone, Debug)]
pub struct Storage {
    shared: Arc<Mutex<Shared>>,
    nodes: u8,
}

impl Storage {
    /// Creates storage from a server's disk, for a cluster of `nodes` nodes.
    pub fn load(contents: Contents, nodes: u8) -> Storage {
        Storage {
            shared: Arc::new(Mutex::new(Shared {
                contents,
                writes: Vec::new(),
            })),
            nodes,
        }
    }

    /// Returns the writes since the last time.
    pub fn take_writes(&self) -> Vec<Write> {
        std::mem::take(&mut self.lock().writes)
    }

    /// Reads the contents.
    pub fn with_contents<T>(&self, read: impl FnOnce(&Contents) -> T) -> T {
        read(&self.lock().contents)
    }

    fn lock(&self) -> MutexGuard<'_, Shared> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self, write: Write) {
        let mut shared = self.lock();
        shared.contents.apply(&write);
        shared.writes.push(write);
    }

    /// Converts an on-disk entry to the crate's type.
    fn entry(&self, contents: &Contents, index: u64) -> Entry {
        let payload = if index == 0 {
            EntryPayload::Membership(membership(self.nodes))
        } else {
            match contents.log[index as usize - 1].value {
                0 => EntryPayload::Blank,
                value => EntryPayload::Normal(Value(value)),
            }
        };

        Entry {
            log_id: contents.id(index),
            payload,
        }
    }
}

/// Returns the members: all nodes can vote.
fn membership(nodes: u8) -> Membership<u64, ()> {
    let voters: BTreeMap<u64, ()> = (0..u64::from(nodes)).map(|node| (node, ())).collect();
    Membership::from(voters)
}

/// Returns the error for functions that the target does not use, such as snapshots.
pub fn unused(what: &str) -> StorageError {
    let error = AnyError::error(format!("{what} is not supported by this storage"));
    StorageIOError::<u64>::write(error).into()
}

impl RaftLogReader<Types> for Storage {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: R,
    ) -> Result<Vec<Entry>, StorageError> {
        let first = match range.start_bound() {
            Bound::Included(first) => *first,
            Bound::Excluded(before) => before.saturating_add(1),
            Bound::Unbounded => 0,
        };

        let shared = self.lock();
        let indices = (first..=shared.contents.last()).take_while(|index| range.contains(index));
        Ok(indices
            .map(|index| self.entry(&shared.contents, index))
            .collect())
    }
}

impl RaftLogStorage<Types> for Storage {
    type LogReader = Storage;

    async fn get_log_state(&mut self) -> Result<LogState<Types>, StorageError> {
        let last = self.with_contents(|contents| contents.id(contents.last()));
        Ok(LogState {
            last_purged_log_id: None,
            last_log_id: Some(last),
        })
    }

    async fn get_log_reader(&mut self) -> Storage {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), StorageError> {
        self.write(Write::Vote(*vote));
        Ok(())
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, StorageError> {
        Ok(self.with_contents(|contents| contents.vote))
    }

    async fn save_committed(&mut self, committed: Option<LogId<u64>>) -> Result<(), StorageError> {
        if let Some(id) = committed {
            self.write(Write::Committed(id.index));
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId<u64>>, StorageError> {
        Ok(self.with_contents(|contents| contents.committed.map(|index| contents.id(index))))
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: LogFlushed<Types>,
    ) -> Result<(), StorageError>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        // A leader also sends entry 0, but the log already contains it.
        let entries: Vec<Entry> = entries
            .into_iter()
            .filter(|entry| entry.log_id.index > 0)
            .collect();
        if let Some(first) = entries.first() {
            self.write(Write::Log(
                // The write names the last entry that stays.
                first.log_id.index - 1,
                entries.iter().map(record).collect(),
            ));
        }

        callback.log_io_completed(Ok::<(), io::Error>(()));
        Ok(())
    }

    async fn truncate(&mut self, since: LogId<u64>) -> Result<(), StorageError> {
        // The entry at `since` is also removed.
        match since.index.checked_sub(1) {
            Some(last) => self.write(Write::Log(last, Vec::new())),
            None => return Err(unused("a log without its first membership")),
        }
        Ok(())
    }

    async fn purge(&mut self, _: LogId<u64>) -> Result<(), StorageError> {
        Err(unused("purging"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(term: u64, value: u64) -> Record {
        Record { term, value }
    }

    fn filled() -> Contents {
        let mut contents = Contents::default();
        contents.apply(&Write::Log(
            0,
            vec![record(1, 0), record(1, 7), record(2, 0)],
        ));
        contents
    }

    fn entries(
        storage: &mut Storage,
        range: impl RangeBounds<u64> + Clone + Debug + Send,
    ) -> Vec<Entry> {
        futures::executor::block_on(storage.try_get_log_entries(range)).unwrap()
    }

    #[test]
    fn new_entries_replace_the_end_of_the_log() {
        let mut contents = filled();
        contents.apply(&Write::Log(1, vec![record(3, 0)]));

        assert_eq!(contents.log, [record(1, 0), record(3, 0)]);
        assert_eq!(
            (contents.last(), contents.term(2), contents.term(3)),
            (2, 3, 0)
        );
    }

    #[test]
    fn a_log_begins_with_the_membership() {
        let mut storage = Storage::load(filled(), 3);
        let read = entries(&mut storage, ..);

        assert_eq!(
            read.iter()
                .map(|entry| entry.log_id.index)
                .collect::<Vec<_>>(),
            [0, 1, 2, 3]
        );
        let EntryPayload::Membership(members) = &read[0].payload else {
            panic!("entry 0 has no members");
        };
        assert_eq!(members.voter_ids().count(), 3);
        assert_eq!(
            read[1..].iter().map(super::record).collect::<Vec<_>>(),
            filled().log
        );

        assert_eq!(entries(&mut storage, 2..9).len(), 2);
        assert_eq!(entries(&mut storage, 4..).len(), 0);
    }

    #[test]
    fn writes_are_visible_immediately_and_returned_once() {
        let mut storage = Storage::load(filled(), 3);
        futures::executor::block_on(storage.save_vote(&Vote::new(3, 1))).unwrap();

        assert_eq!(
            storage.with_contents(|contents| contents.vote),
            Some(Vote::new(3, 1))
        );
        assert_eq!(storage.take_writes(), [Write::Vote(Vote::new(3, 1))]);
        assert_eq!(storage.take_writes(), []);
    }
}
