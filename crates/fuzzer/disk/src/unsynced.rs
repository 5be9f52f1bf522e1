//! The changes that are not durable yet.

use alloc::rc::Rc;
use alloc::vec::Vec;

use super::shared_map::SharedMap;
use super::{Change, InodeId};

/// A change with its timestamps, in nanoseconds since the Unix epoch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub change: Change,
    pub time: i64,
    pub wall_clock: i64,
}

/// The unsynced changes. The cost of a sync is independent of how many remain unsynced.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Unsynced {
    /// The changes, keyed by ascending sequence number.
    pub entries: SharedMap<Rc<Entry>>,
    /// The sequence numbers of the writes to each inode.
    pub writes: SharedMap<Rc<Vec<u64>>>,
    /// All entries below this sequence number are writes.
    pub journal_start: u64,
    pub next_number: u64,
}

impl Unsynced {
    pub(super) fn push(&mut self, entry: Entry) {
        let number = self.next_number;
        self.next_number += 1;

        if let Change::Write { inode, .. } = entry.change {
            match self.writes.get_mut(inode.into()) {
                Some(numbers) => Rc::make_mut(numbers).push(number),
                None => self.writes.insert(inode.into(), Rc::new([number].into())),
            }
        }
        self.entries.insert(number, Rc::new(entry));
    }

    pub(super) fn clear(&mut self) {
        self.entries = SharedMap::default();
        self.writes = SharedMap::default();
    }

    /// Returns the time of the oldest change, and its file if the change is a write.
    pub(super) fn oldest(&self) -> Option<(i64, Option<InodeId>)> {
        let entry = self.entries.values().next()?;
        match entry.change {
            Change::Write { inode, .. } => Some((entry.time, Some(inode))),
            _ => Some((entry.time, None)),
        }
    }

    /// Returns the number that separates the changes before `time` from the later changes.
    pub(super) fn number_at(&self, time: i64) -> u64 {
        let (mut low, mut high) = (0, self.next_number);
        while low < high {
            let middle = low.midpoint(high);
            match self.entries.iter_from(middle).next() {
                Some((number, entry)) if entry.time < time => low = number + 1,
                _ => high = middle,
            }
        }
        low
    }

    /// Removes and returns the journal entries, and the writes to `file`, with sequence numbers
    /// below `end`, oldest first.
    pub(super) fn take(&mut self, end: u64, file: Option<InodeId>) -> Vec<Rc<Entry>> {
        let mut numbers = Vec::new();
        let mut files = Vec::from_iter(file.map(|inode| (inode, end)));

        let journal = self.entries.iter_from(self.journal_start);
        for (number, entry) in journal.take_while(|(number, _)| *number < end) {
            match entry.change {
                Change::Write { .. } => continue,
                // Writes that precede a size change must not be applied after it.
                Change::Resize { inode, .. } => files.push((inode, number)),
                _ => {}
            }
            numbers.push(number);
        }
        self.journal_start = self.journal_start.max(end);

        for (inode, end) in files {
            let Some(writes) = self.writes.get_mut(inode.into()) else {
                continue;
            };
            let count = writes.partition_point(|number| *number < end);
            numbers.extend(Rc::make_mut(writes).drain(..count));
            if writes.is_empty() {
                self.writes.remove(inode.into());
            }
        }

        numbers.sort_unstable();
        let remove = |number| {
            self.entries
                .remove(number)
                .expect("each number has an entry")
        };
        numbers.into_iter().map(remove).collect()
    }
}
