//! A server's storage. The crate expects every write to be durable on return.

use std::cell::{Ref, RefCell};
use std::rc::Rc;

use modelfuzz::Durable;
use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::storage::{Entry, NoSnapshot, StopSign, Storage, StorageResult};

/// A log entry, holding a client's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Value(pub u64);

impl Entry for Value {
    type Snapshot = NoSnapshot;
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Contents {
    pub promise: Option<Ballot>,
    pub accepted: Option<Ballot>,
    /// The length of the log's decided prefix.
    pub decided: usize,
    pub log: Vec<Value>,
}

impl Durable for Contents {
    type Write = Contents;

    fn apply(&mut self, write: &Contents) {
        self.clone_from(write);
    }
}

/// Storage shared between a server and its node.
#[derive(Clone, Debug, Default)]
pub struct Memory(Rc<RefCell<Contents>>);

impl Memory {
    pub fn load(contents: Contents) -> Memory {
        Memory(Rc::new(RefCell::new(contents)))
    }

    pub fn contents(&self) -> Ref<'_, Contents> {
        self.0.borrow()
    }

    fn write(&self, write: impl FnOnce(&mut Contents)) -> StorageResult<()> {
        write(&mut self.0.borrow_mut());
        Ok(())
    }

    fn place(&self, from: usize, entries: &[Value]) -> StorageResult<u64> {
        self.write(|contents| {
            contents.log.truncate(from);
            contents.log.extend_from_slice(entries);
        })?;
        self.get_log_len()
    }
}

fn position(index: u64) -> usize {
    usize::try_from(index).expect("the log fits into the memory")
}

/// Snapshots and reconfigurations are not used.
fn unused<T>(what: &str) -> StorageResult<T> {
    Err(format!("{what} is not supported by this storage").into())
}

impl Storage<Value> for Memory {
    fn append_entry(&mut self, entry: Value) -> StorageResult<u64> {
        self.append_entries(vec![entry])
    }

    fn append_entries(&mut self, entries: Vec<Value>) -> StorageResult<u64> {
        let from = self.contents().log.len();
        self.place(from, &entries)
    }

    fn append_on_prefix(&mut self, from: u64, entries: Vec<Value>) -> StorageResult<u64> {
        self.place(position(from), &entries)
    }

    fn set_promise(&mut self, promise: Ballot) -> StorageResult<()> {
        self.write(|contents| contents.promise = Some(promise))
    }

    fn set_decided_idx(&mut self, index: u64) -> StorageResult<()> {
        self.write(|contents| contents.decided = position(index))
    }

    fn get_decided_idx(&self) -> StorageResult<u64> {
        Ok(self.contents().decided as u64)
    }

    fn set_accepted_round(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write(|contents| contents.accepted = Some(ballot))
    }

    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.contents().accepted)
    }

    fn get_entries(&self, from: u64, to: u64) -> StorageResult<Vec<Value>> {
        // The crate expects an empty list if an entry is missing.
        let log = &self.contents().log;
        let entries = log.get(position(from)..position(to));
        Ok(entries.unwrap_or_default().to_vec())
    }

    fn get_log_len(&self) -> StorageResult<u64> {
        Ok(self.contents().log.len() as u64)
    }

    fn get_suffix(&self, from: u64) -> StorageResult<Vec<Value>> {
        self.get_entries(from, self.get_log_len()?)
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

    fn trim(&mut self, _: u64) -> StorageResult<()> {
        unused("trimming")
    }

    fn set_compacted_idx(&mut self, _: u64) -> StorageResult<()> {
        unused("compaction")
    }

    fn get_compacted_idx(&self) -> StorageResult<u64> {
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
