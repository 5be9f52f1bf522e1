//! Server storage and the simulated disk's contents. The crate assumes that every write is
//! durable when the call returns. The node therefore writes to its disk and syncs it before it
//! sends messages.

use std::cell::{Ref, RefCell};
use std::rc::Rc;

use modelfuzz::Durable;
use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::storage::{Entry, NoSnapshot, StopSign, Storage, StorageOp, StorageResult};

use crate::injected_bugs::Bug;

/// A log entry, holding a client's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Value(pub u64);

impl Entry for Value {
    type Snapshot = NoSnapshot;
}

/// The contents of a disk.
#[derive(Clone, Debug, Default)]
pub struct Contents {
    /// The promised ballot.
    pub promise: Option<Ballot>,
    /// The ballot in which the log was accepted.
    pub accepted: Option<Ballot>,
    /// The number of decided entries.
    pub decided: usize,
    pub log: Vec<Value>,
}

/// A write to disk.
#[derive(Clone, Debug)]
pub enum Write {
    Promise(Ballot),
    /// Accepts the log in a ballot.
    Accepted(Ballot),
    /// Replaces the number of decided entries.
    Decided(usize),
    /// Replaces all entries after the first `.0` entries.
    Log(usize, Vec<Value>),
}

impl Durable for Contents {
    type Write = Write;

    fn apply(&mut self, write: &Write) {
        match write {
            Write::Promise(ballot) => self.promise = Some(*ballot),
            Write::Accepted(ballot) => self.accepted = Some(*ballot),
            Write::Decided(index) => self.decided = *index,
            Write::Log(from, entries) => {
                self.log.truncate(*from);
                self.log.extend_from_slice(entries);
            }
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
#[derive(Clone, Debug, Default)]
pub struct Memory(Rc<RefCell<Shared>>);

impl Memory {
    /// Creates storage from the contents of a disk.
    pub fn load(contents: Contents) -> Memory {
        Memory(Rc::new(RefCell::new(Shared {
            contents,
            writes: Vec::new(),
        })))
    }

    pub fn contents(&self) -> Ref<'_, Contents> {
        Ref::map(self.0.borrow(), |shared| &shared.contents)
    }

    /// Returns the writes since the last time.
    pub fn take_writes(&self) -> Vec<Write> {
        std::mem::take(&mut self.0.borrow_mut().writes)
    }

    fn write(&self, write: Write) -> StorageResult<()> {
        let mut shared = self.0.borrow_mut();
        shared.contents.apply(&write);
        shared.writes.push(write);
        Ok(())
    }
}

/// Returns the part of a write that reaches the disk despite an injected bug.
pub fn surviving(write: Write, bug: Option<Bug>) -> Option<Write> {
    match (write, bug) {
        (Write::Promise(_), Some(Bug::Promise))
        | (Write::Accepted(_), Some(Bug::Round | Bug::RoundNeedsEntries))
        | (Write::Decided(_), Some(Bug::Decided)) => None,
        (Write::Log(from, mut entries), Some(Bug::LastEntry)) => {
            entries.pop();
            Some(Write::Log(from, entries))
        }
        (write, _) => Some(write),
    }
}

/// Returns the error for functions that the target does not use, such as compaction.
fn unused<T>(what: &str) -> StorageResult<T> {
    Err(format!("{what} is not supported by this storage").into())
}

impl Storage<Value> for Memory {
    fn write_atomically(&mut self, ops: Vec<StorageOp<Value>>) -> StorageResult<()> {
        ops.into_iter().try_for_each(|op| match op {
            StorageOp::AppendEntry(entry) => self.append_entry(entry),
            StorageOp::AppendEntries(entries) => self.append_entries(entries),
            StorageOp::AppendOnPrefix(from, entries) => self.append_on_prefix(from, entries),
            StorageOp::SetPromise(ballot) => self.set_promise(ballot),
            StorageOp::SetDecidedIndex(index) => self.set_decided_idx(index),
            StorageOp::SetAcceptedRound(ballot) => self.set_accepted_round(ballot),
            StorageOp::SetCompactedIdx(index) => self.set_compacted_idx(index),
            StorageOp::Trim(index) => self.trim(index),
            StorageOp::SetStopsign(stopsign) => self.set_stopsign(stopsign),
            StorageOp::SetSnapshot(snapshot) => self.set_snapshot(snapshot),
        })
    }

    fn append_entry(&mut self, entry: Value) -> StorageResult<()> {
        self.append_entries(vec![entry])
    }

    /// The crate also calls this function when it flushes an empty batch.
    fn append_entries(&mut self, entries: Vec<Value>) -> StorageResult<()> {
        if entries.is_empty() {
            return Ok(());
        }

        let from = self.contents().log.len();
        self.write(Write::Log(from, entries))
    }

    fn append_on_prefix(&mut self, from: usize, entries: Vec<Value>) -> StorageResult<()> {
        self.write(Write::Log(from, entries))
    }

    fn set_promise(&mut self, promise: Ballot) -> StorageResult<()> {
        self.write(Write::Promise(promise))
    }

    fn set_decided_idx(&mut self, index: usize) -> StorageResult<()> {
        self.write(Write::Decided(index))
    }

    fn get_decided_idx(&self) -> StorageResult<usize> {
        Ok(self.contents().decided)
    }

    fn set_accepted_round(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write(Write::Accepted(ballot))
    }

    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.contents().accepted)
    }

    fn get_entries(&self, from: usize, to: usize) -> StorageResult<Vec<Value>> {
        // The crate expects an empty list if an entry is missing.
        let log = &self.contents().log;
        Ok(log.get(from..to).unwrap_or_default().to_vec())
    }

    fn get_log_len(&self) -> StorageResult<usize> {
        Ok(self.contents().log.len())
    }

    fn get_suffix(&self, from: usize) -> StorageResult<Vec<Value>> {
        Ok(self.contents().log.get(from..).unwrap_or_default().to_vec())
    }

    fn get_promise(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.contents().promise)
    }

    fn set_stopsign(&mut self, stopsign: Option<StopSign>) -> StorageResult<()> {
        match stopsign {
            Some(_) => unused("reconfiguration"),
            None => Ok(()),
        }
    }

    fn get_stopsign(&self) -> StorageResult<Option<StopSign>> {
        Ok(None)
    }

    fn trim(&mut self, _: usize) -> StorageResult<()> {
        unused("trimming")
    }

    fn set_compacted_idx(&mut self, _: usize) -> StorageResult<()> {
        unused("compaction")
    }

    fn get_compacted_idx(&self) -> StorageResult<usize> {
        Ok(0)
    }

    fn set_snapshot(&mut self, snapshot: Option<NoSnapshot>) -> StorageResult<()> {
        match snapshot {
            Some(_) => unused("a snapshot"),
            None => Ok(()),
        }
    }

    fn get_snapshot(&self) -> StorageResult<Option<NoSnapshot>> {
        Ok(None)
    }
}
