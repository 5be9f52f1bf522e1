//! The `Ready`s that wait for the disk.

use std::collections::VecDeque;

/// A `Ready` that the crate may not yet treat as durable.
pub struct PendingReady {
    pub number: u64,
    /// The index of the snapshot that it contains.
    pub snapshot: Option<u64>,
    /// The number of the disk's writes that must be durable.
    writes: u64,
    /// The number of pending writes in the spec that precede it.
    queued_before: u64,
}

/// The pending `Ready`s, oldest first.
#[derive(Default)]
pub struct Pending {
    readies: VecDeque<PendingReady>,
    /// The number of pending writes in the spec, each of which comes from a `QueueWrite` event.
    queued: u64,
}

impl Pending {
    pub fn is_empty(&self) -> bool {
        self.readies.is_empty()
    }

    /// Adds a `Ready` that is durable once the disk has completed this many writes.
    pub fn add(&mut self, number: u64, snapshot: Option<u64>, writes: u64) {
        self.readies.push_back(PendingReady {
            number,
            snapshot,
            writes,
            queued_before: self.queued,
        });
    }

    /// Adds a `Ready` that needs no sync, if it must wait for an earlier one.
    pub fn add_behind_others(&mut self, number: u64) {
        if let Some(last) = self.readies.back() {
            self.add(number, None, last.writes);
        }
    }

    /// Returns how many `Ready`s these writes complete, and how many they do not.
    pub fn split(&self, durable_writes: u64) -> (usize, usize) {
        let complete = self
            .readies
            .partition_point(|ready| ready.writes <= durable_writes);
        (complete, self.readies.len() - complete)
    }

    /// Counts a `QueueWrite` event.
    pub fn queue(&mut self) {
        self.queued += 1;
    }

    /// Removes the `Ready`s that these writes complete. Also returns the number of the spec's pending writes
    /// that they stand for.
    pub fn complete(&mut self, durable_writes: u64) -> (Vec<PendingReady>, u64) {
        let (count, _) = self.split(durable_writes);
        let complete = Vec::from_iter(self.readies.drain(..count));

        let next = self.readies.front();
        let dequeued = next.map_or(self.queued, |next| next.queued_before);

        self.queued -= dequeued;
        for ready in &mut self.readies {
            ready.queued_before -= dequeued;
        }
        (complete, dequeued)
    }
}
