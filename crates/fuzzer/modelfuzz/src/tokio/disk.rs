//! An async node's disk, which stores values by name.

use std::any::{Any, type_name};
use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::sync::oneshot;

use super::Host;
use crate::{Disk, Durable};

type Stored = Arc<dyn Any + Send + Sync>;

#[derive(Clone, Default)]
pub(super) struct Contents(BTreeMap<String, Stored>);

impl Durable for Contents {
    type Write = (String, Stored);

    fn apply(&mut self, (name, value): &(String, Stored)) {
        self.0.insert(name.clone(), Arc::clone(value));
    }
}

/// The contents that a running node sees, including unsynced writes.
pub(super) struct Cache {
    contents: Contents,
    /// The writes that have not been passed to the simulated disk yet.
    writes: Vec<(String, Stored)>,
    is_dirty: bool,
    waiting: Vec<oneshot::Sender<()>>,
}

impl Cache {
    pub fn new(disk: &Disk<Contents>) -> Cache {
        Cache {
            contents: disk.contents().clone(),
            writes: Vec::new(),
            is_dirty: false,
            waiting: Vec::new(),
        }
    }

    /// Passes the new writes to the disk.
    pub fn flush(&mut self, disk: &mut Disk<Contents>) {
        for write in self.writes.drain(..) {
            disk.write(write);
        }
    }

    /// Wakes the tasks waiting for a sync, and returns whether there were any.
    pub fn end_sync(&mut self) -> bool {
        let has_waiting = !self.waiting.is_empty();

        self.is_dirty = false;
        self.waiting.clear();
        has_waiting
    }
}

impl Host {
    /// Writes a named value to disk. It may be lost in a crash until [`Host::sync`] returns.
    pub fn write<T: Any + Send + Sync>(&self, name: &str, value: T) {
        let write: (String, Stored) = (name.to_owned(), Arc::new(value));

        let disk = &mut self.state().disk;
        disk.contents.apply(&write);
        disk.writes.push(write);
        disk.is_dirty = true;
    }

    /// Returns the last value written under this name, if any.
    ///
    /// # Panics
    ///
    /// Panics if the value is not a `T`.
    #[track_caller]
    pub fn read<T: Any + Clone>(&self, name: &str) -> Option<T> {
        let stored = Arc::clone(self.state().disk.contents.0.get(name)?);

        match stored.downcast_ref::<T>() {
            Some(value) => Some(value.clone()),
            None => panic!("`{name}` was not written as {}", type_name::<T>()),
        }
    }

    /// Waits until all earlier writes are durable. The node may crash while waiting.
    pub async fn sync(&self) {
        if !self.state().disk.is_dirty {
            return;
        }

        let (sender, synced) = oneshot::channel();
        self.state().disk.waiting.push(sender);

        // The sync drops the sender.
        let _ = synced.await;
    }
}
