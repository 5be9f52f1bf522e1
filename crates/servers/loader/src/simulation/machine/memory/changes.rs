//! Records mapping changes since a checkpoint, so that a rewind can undo them.
//!
//! The record is kept apart from the regions, so a process has the same regions, and behaves the
//! same way, with or without a checkpoint.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::Range;

use super::Memory;

/// Memory changes other than writes to writable pages.
#[derive(Clone, Debug, Default)]
pub(crate) struct Changes {
    /// The kept parts, keyed by real start address. All other memory is new or changed.
    kept: BTreeMap<u64, Kept>,
    /// The origin and old bytes of every patch to a read-only host file mapping, oldest first.
    pub patches: Vec<(u64, Vec<u8>)>,
}

/// Pages that are still mapped as at the checkpoint, although they may have moved.
#[derive(Clone, Debug)]
pub(crate) struct Kept {
    /// The real addresses.
    pub range: Range<u64>,
    /// The real start address at the checkpoint.
    pub origin: u64,
    pub is_writable: bool,
}

impl Kept {
    /// Returns the real address that a byte had at the checkpoint.
    pub(crate) fn origin_of(&self, address: u64) -> u64 {
        self.origin + (address - self.range.start)
    }
}

impl Changes {
    /// Starts recording from the current mappings.
    pub(crate) fn since(memory: &Memory) -> Changes {
        let mut changes = Changes::default();
        for region in memory.regions.values() {
            // The dirty page scan costs one system call per part.
            if let Some(last) = changes.kept.values_mut().next_back()
                && last.range.end == region.range.start
                && last.is_writable == region.is_writable()
            {
                last.range.end = region.range.end;
                continue;
            }

            changes.insert(Kept {
                range: region.range.clone(),
                origin: region.range.start,
                is_writable: region.is_writable(),
            });
        }
        changes
    }

    /// Lists the kept parts in address order.
    pub(crate) fn kept(&self) -> impl Iterator<Item = &Kept> {
        self.kept.values()
    }

    /// Records that a range's mapping or contents have changed.
    pub(super) fn add(&mut self, range: &Range<u64>) {
        self.take(range);
    }

    /// Records that a range has moved to another address.
    pub(super) fn add_move(&mut self, range: &Range<u64>, to: u64) {
        for part in self.take(range) {
            let range = to + (part.range.start - range.start)..to + (part.range.end - range.start);
            self.insert(Kept { range, ..part });
        }
    }

    pub(super) fn add_patch(&mut self, address: u64, old: &[u8]) {
        if let Some(part) = self.part_at(address) {
            self.patches.push((part.origin_of(address), old.to_vec()));
        }
    }

    /// Returns whether a range has neither changed nor moved.
    pub(super) fn is_in_place(&self, range: &Range<u64>) -> bool {
        self.part_at(range.start)
            .is_some_and(|part| part.origin == part.range.start && range.end <= part.range.end)
    }

    fn part_at(&self, address: u64) -> Option<&Kept> {
        let (_, part) = self.kept.range(..=address).next_back()?;
        part.range.contains(&address).then_some(part)
    }

    fn insert(&mut self, part: Kept) {
        self.kept.insert(part.range.start, part);
    }

    /// Removes and returns the parts within a range.
    fn take(&mut self, range: &Range<u64>) -> Vec<Kept> {
        for border in [range.start, range.end] {
            if let Some((_, lower)) = self.kept.range_mut(..border).next_back()
                && border < lower.range.end
            {
                let upper = Kept {
                    range: border..lower.range.end,
                    origin: lower.origin_of(border),
                    is_writable: lower.is_writable,
                };
                lower.range.end = border;
                self.insert(upper);
            }
        }

        let parts = self.kept.range(range.clone());
        let parts: Vec<Kept> = parts.map(|(_, part)| part.clone()).collect();
        for part in &parts {
            self.kept.remove(&part.range.start);
        }
        parts
    }
}
