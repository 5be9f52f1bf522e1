//! The link between a server's tasks and its node. The tasks record what they do, and wait for the
//! node to complete their I/O.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use modelfuzz::Durable;
use tokio::sync::oneshot;

use crate::disk::{Contents, Write};
use crate::message::Wire;
use crate::types::{Entry, LogId, index};

/// Something that a server has done.
#[derive(Debug)]
pub enum Effect {
    /// The server has begun a write.
    Submitted(Write),
    /// The server was told that a write is durable, so all later effects must wait for the disk.
    Flushed(Write),
    Request(Wire),
    Reply(Wire),
    Applied(Vec<Entry>),
    /// The server has built a snapshot up to this entry.
    Built(Option<LogId>),
    /// The server has installed a snapshot up to this index.
    Installed(u64),
    /// A replication task has asked for the entry with this index, which is purged. The task began in this term.
    ReadPurged {
        index: u64,
        term: u64,
    },
    /// The client call with this number has returned.
    Returned(u64, Result<(), String>),
}

/// Work that runs beside the crate's main task, and that the schedule can delay.
#[derive(Clone, Copy, Debug)]
pub enum Work {
    Read,
    Apply,
    Build,
}

impl Work {
    /// Returns the name of the decision that delays this work.
    pub const fn decision(self) -> &'static str {
        match self {
            Work::Read => "slow-read",
            Work::Apply => "slow-apply",
            Work::Build => "slow-snapshot",
        }
    }
}

/// Tells the server that a write is durable.
type Callback = Box<dyn FnOnce() + Send>;

#[derive(Default)]
struct Shared {
    /// The contents that the server reads, including the writes that are not flushed.
    contents: Contents,
    effects: Vec<Effect>,
    /// The writes that are not flushed, oldest first.
    writes: Vec<(Write, Callback)>,
    /// The work that waits for permission to finish.
    work: Vec<(Work, oneshot::Sender<()>)>,
    /// The index of the latest snapshot that is flushed.
    flushed_snapshot: u64,
}

/// A server's effects and pending I/O. Clones share them.
#[derive(Clone)]
pub struct Journal {
    shared: Arc<Mutex<Shared>>,
    /// Injects a bug: the server hears that a write is durable before it is flushed.
    acknowledges_early: bool,
}

impl Journal {
    pub fn new(contents: Contents, acknowledges_early: bool) -> Journal {
        let shared = Shared {
            flushed_snapshot: index(contents.compacted()),
            contents,
            ..Shared::default()
        };

        Journal {
            shared: Arc::new(Mutex::new(shared)),
            acknowledges_early,
        }
    }

    pub fn read<T>(&self, read: impl FnOnce(&Contents) -> T) -> T {
        read(&self.lock().contents)
    }

    pub fn record(&self, effect: Effect) {
        self.lock().effects.push(effect);
    }

    /// Returns the effects since the last time, in order.
    pub fn take_effects(&self) -> Vec<Effect> {
        std::mem::take(&mut self.lock().effects)
    }

    /// Begins a write for which nobody waits. The server can read it at once.
    pub fn submit(&self, write: Write) {
        let mut shared = self.lock();
        shared.contents.apply(&write);
        shared.effects.push(Effect::Submitted(write));
    }

    /// Begins a write, and calls `callback` when it is flushed.
    pub fn submit_with(&self, write: Write, callback: impl FnOnce() + Send + 'static) {
        self.submit(write.clone());

        if self.acknowledges_early {
            callback();
            self.lock().writes.push((write, Box::new(|| ())));
        } else {
            self.lock().writes.push((write, Box::new(callback)));
        }
    }

    /// Begins a write, and waits until it is flushed.
    pub async fn write(&self, write: Write) {
        let (flushed, wait) = oneshot::channel();
        self.submit_with(write, || _ = flushed.send(()));
        _ = wait.await;
    }

    /// Flushes the oldest pending write, and returns whether there was one. With `delays_purge`, a
    /// purge waits for a snapshot that covers its entries.
    pub fn flush_next(&self, delays_purge: bool) -> bool {
        let mut shared = self.lock();
        let is_ready = |write: &Write| match write {
            Write::Purge(upto) if delays_purge => upto.index <= shared.flushed_snapshot,
            _ => true,
        };
        let Some(position) = shared.writes.iter().position(|(write, _)| is_ready(write)) else {
            return false;
        };

        let (write, callback) = shared.writes.remove(position);
        if let Write::Snapshot(snapshot) = &write {
            shared.flushed_snapshot = snapshot.index();
        }
        shared.effects.push(Effect::Flushed(write));

        callback();
        true
    }

    /// Waits until the node lets this work finish.
    pub async fn wait_for(&self, work: Work) {
        let (permission, wait) = oneshot::channel();
        self.lock().work.push((work, permission));
        _ = wait.await;
    }

    /// Returns the work that has begun since the last time. Dropping a sender lets its work finish.
    pub fn take_work(&self) -> Vec<(Work, oneshot::Sender<()>)> {
        std::mem::take(&mut self.lock().work)
    }

    fn lock(&self) -> MutexGuard<'_, Shared> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
