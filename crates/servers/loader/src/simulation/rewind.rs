//! Restores a copy of a process to its initial state.
//!
//! A fresh fork takes a page fault for every page that it writes, and the kernel has to build and
//! tear down its page tables. Most executions write the same pages, so it is faster to keep the
//! copy and restore those pages.
//!
//! A copy first saves its memory in a *checkpoint*. A *rewind* then has three steps:
//!
//! 1. Undo the mapping changes that [`Memory`] has recorded.
//! 2. Restore the dirty pages. These are the pages that the copy no longer shares with its
//!    original, so the original must stay alive.
//! 3. Restore the loader's heap and stack, which hold the rest of the node's state.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::Range;

use super::Node;
use super::linux::*;
use super::machine::checkpoint::{self, Backup, PageMap};
use super::machine::cpu::Extended;
use super::machine::heap;
use super::machine::kernel::Descriptor;
use super::machine::memory::{Backing, Changes, Memory, Region, intersection, is_zero};
use crate::disk::{Disk, PAGE};

/// The largest total mapping size that can be checkpointed, in bytes. Sanitizers reserve terabytes,
/// which would take too long to scan for used pages.
const MAX_MAPPED: u64 = 32 << 30;

/// The largest heap extension whose pages a rewind keeps, in bytes.
const MAX_KEPT: u64 = 64 << 20;

/// The server state that a rewind restores.
pub(super) struct Checkpoint {
    /// The regions of all processes, as one address space.
    memory: Memory,
    /// The non-zero pages, in address order.
    pages: Vec<SavedPage>,
    host_files: BTreeMap<Vec<u8>, Descriptor>,
    page_map: PageMap,
    /// The pages known to be dirty, in address order.
    written: Vec<u64>,
}

struct SavedPage {
    address: u64,
    bytes: &'static [u8],
}

/// Returns the part of a region that can have contents. A database may map terabytes of a small
/// file, so that the file has room to grow.
fn occupied_part(region: &Region, disk: &Disk) -> Range<u64> {
    let mut length = region.length();
    if let Backing::Disk { inode, .. } = region.backing
        && region.is_shared()
        && !region.is_writable()
    {
        let rest = disk.content(inode).size().saturating_sub(region.offset);
        length = length.min(rest.next_multiple_of(PAGE));
    }
    region.range.start..region.range.start + length
}

/// Lists the pages that a checkpoint must save. Fails if, together with the loader's heap, they
/// exceed `max_saved` bytes.
fn used_pages(
    memory: &Memory,
    disk: &Disk,
    page_map: PageMap,
    max_saved: u64,
) -> Result<Vec<u64>, Errno> {
    let regions = memory.regions(0..u64::MAX);
    let parts = regions.map(|region| occupied_part(region, disk));
    if parts.map(|part| part.end - part.start).sum::<u64>() > MAX_MAPPED {
        return Err(ENOMEM);
    }

    let mut pages = Vec::new();
    for region in memory.regions(0..u64::MAX) {
        // Only patches modify program code, and `Changes` holds the old bytes.
        if !region.is_host_file() {
            page_map.visit(occupied_part(region, disk), |address, state| {
                if state.has_content() {
                    pages.push(address);
                }
            })?;
        } else if region.is_writable() {
            pages.extend(region.range.clone().step_by(PAGE as usize));
        }

        if pages.len() as u64 * PAGE + heap::used() > max_saved {
            return Err(ENOMEM);
        }
    }
    Ok(pages)
}

/// Lists the parts of `whole` that the sorted `ranges` do not cover.
fn gaps(whole: Range<u64>, ranges: impl IntoIterator<Item = Range<u64>>) -> Vec<Range<u64>> {
    let mut gaps = Vec::new();
    let mut start = whole.start;
    for range in ranges {
        gaps.push(start..range.start);
        start = range.end;
    }

    gaps.push(start..whole.end);
    gaps.retain(|gap| !gap.is_empty());
    gaps
}

impl Checkpoint {
    fn new(node: &Node, page_map: PageMap) -> Checkpoint {
        let mut memory = node.memory.clone();
        memory.merge_spaces();

        Checkpoint {
            memory,
            pages: Vec::new(),
            host_files: node.host_files.clone(),
            page_map,
            written: Vec::new(),
        }
    }

    /// Saves the server's pages and returns the backup that holds them.
    fn save_pages(&mut self, disk: &Disk, max_saved: u64) -> Result<Backup, Errno> {
        let pages = used_pages(&self.memory, disk, self.page_map, max_saved)?;
        let mut backup = Backup::new()?;

        for address in pages {
            self.memory.with_pages(address, PAGE, |bytes| {
                if !is_zero(bytes) {
                    let bytes = backup.add(bytes)?;
                    self.pages.push(SavedPage { address, bytes });
                }
                Ok(())
            })??;
        }

        self.memory.reserved = self.reserved();
        Ok(backup)
    }

    /// Lists the saved pages in a range.
    fn pages_in(&self, range: &Range<u64>) -> &[SavedPage] {
        let index = |address| self.pages.partition_point(|page| page.address < address);
        &self.pages[index(range.start)..index(range.end)]
    }

    /// Lists the ranges that are inaccessible and contain only zeros.
    fn reserved(&self) -> Vec<Range<u64>> {
        let regions = self.memory.regions(0..u64::MAX).filter(|region| {
            region.backing == Backing::Anonymous
                && region.protection == PROT_NONE
                && self.pages_in(&region.range).is_empty()
        });
        regions.map(|region| region.range.clone()).collect()
    }

    /// Adds the pages dirtied since the last `fork` to `written`.
    fn find_dirty_pages(&mut self, changes: &Changes) -> Result<(), Errno> {
        for part in changes.kept().filter(|part| part.is_writable) {
            self.page_map.visit(part.range.clone(), |address, state| {
                if state.may_be_dirty() {
                    self.written.push(part.origin_of(address));
                }
            })?;
        }

        self.written.sort_unstable();
        self.written.dedup();
        checkpoint::find_dirty_heap(self.page_map);
        Ok(())
    }

    /// Restores the checkpoint's mappings in `memory`. Fails if program code has been unmapped.
    fn restore_mappings(&self, memory: &mut Memory) -> Result<(), Errno> {
        let changes = core::mem::take(&mut memory.changes);
        memory.reserved.clear();
        memory.merge_spaces();

        let kept = changes.kept().map(|part| part.range.clone());
        for changed in gaps(0..u64::MAX, kept) {
            let regions = memory.regions(changed.clone());
            let parts = regions.map(|region| intersection(&region.range, &changed));
            for part in parts.collect::<Vec<_>>() {
                if !self.reserve_again(memory, &part)? {
                    memory.unmap(part);
                }
            }
        }

        memory.undo_moves(&changes);
        self.map_missing_regions(memory)?;

        for (address, bytes) in changes.patches.iter().rev() {
            memory.overwrite(*address, bytes)?;
        }
        Ok(())
    }

    fn map_missing_regions(&self, memory: &mut Memory) -> Result<(), Errno> {
        for missing in gaps(0..u64::MAX, memory.own_ranges(&(0..u64::MAX))) {
            for region in self.memory.regions(missing.clone()) {
                if region.is_host_file() && !region.is_writable() {
                    return Err(ENOSYS);
                }

                let part = intersection(&region.range, &missing);
                memory.replace(region.part(part.clone()), None)?;
                for page in self.pages_in(&part) {
                    memory.overwrite(page.address, page.bytes)?;
                }
            }
        }
        Ok(())
    }

    /// Zeroes a previously reserved range but keeps its pages. Returns whether it succeeded.
    ///
    /// Go and the JVM reserve address space for their heaps and map it as they grow. The next
    /// execution will probably use the same pages.
    fn reserve_again(&self, memory: &mut Memory, range: &Range<u64>) -> Result<bool, Errno> {
        let is_heap = memory.region(range.start).is_some_and(|region| {
            region.backing == Backing::Anonymous
                && region.is_writable()
                && range.end <= region.range.end
        });
        if !is_heap || !self.memory.is_reserved(range) || range.end - range.start > MAX_KEPT {
            return Ok(false);
        }

        let bytes = memory.bytes_mut(range.start, range.end - range.start)?;
        self.page_map.visit(range.clone(), |address, state| {
            if state.has_content() {
                bytes[(address - range.start) as usize..][..PAGE as usize].fill(0);
            }
        })?;
        memory.protect(range.clone(), PROT_NONE)?;
        Ok(true)
    }

    /// Restores the pages in `written`.
    fn restore_dirty_pages(&self, memory: &mut Memory) -> Result<(), Errno> {
        for region in self.memory.regions(0..u64::MAX) {
            let Range { start, end } = region.range;
            let index = |address| self.written.partition_point(|&page| page < address);
            let written = &self.written[index(start)..index(end)];
            if written.is_empty() {
                continue;
            }

            let mut saved = self.pages_in(&region.range).iter().peekable();
            let bytes = memory.bytes_mut(start, end - start)?;
            for &address in written {
                while saved.next_if(|page| page.address < address).is_some() {}

                let target = &mut bytes[(address - start) as usize..][..PAGE as usize];
                match saved.next_if(|page| page.address == address) {
                    Some(page) => target.copy_from_slice(page.bytes),
                    None => target.fill(0),
                }
            }
        }
        Ok(())
    }

    /// Closes the host files opened since the checkpoint. Fails if an older one has been closed.
    fn restore_files(&self, open: &BTreeMap<Vec<u8>, Descriptor>) -> Result<(), Errno> {
        for (path, descriptor) in &self.host_files {
            if open.get(path) != Some(descriptor) {
                return Err(EBADF);
            }
        }

        for (path, descriptor) in open {
            if !self.host_files.contains_key(path) {
                descriptor.close();
            }
        }
        Ok(())
    }
}

impl Node {
    /// Checkpoints a new copy, unless the server is too large or the kernel does not expose dirty
    /// pages. Returns false at first, and true after every rewind.
    pub(super) fn make_checkpoint(&mut self, max_saved: u64) -> bool {
        self.try_checkpoint(max_saved).unwrap_or_else(|_| {
            self.forget_checkpoint();
            false
        })
    }

    #[expect(unsafe_code, reason = "the function returns again after each rewind")]
    fn try_checkpoint(&mut self, max_saved: u64) -> Result<bool, Errno> {
        let checkpoint = Checkpoint::new(self, PageMap::open()?);
        let checkpoint = self.checkpoint.insert(checkpoint);
        let backup = checkpoint.save_pages(&self.disk, max_saved)?;

        self.memory.reserved = checkpoint.memory.reserved.clone();
        self.memory.changes = Changes::since(&self.memory);

        // The last thread's extended registers are still in the CPU.
        let mut extended = Extended::new();
        extended.save();
        // SAFETY: `rewind` restores the server's memory and host files, and the next line restores
        // the remaining registers.
        let is_rewound = unsafe { backup.save_loader() }?;
        extended.load();
        Ok(is_rewound)
    }

    /// Discards the checkpoint, because a copy must not use its original's.
    pub(super) fn forget_checkpoint(&mut self) {
        if let Some(checkpoint) = self.checkpoint.take() {
            checkpoint.page_map.close();
        }
    }

    /// Records the dirty pages before a `fork` makes them shared again.
    pub(super) fn prepare_fork(&mut self) {
        if let Some(checkpoint) = &mut self.checkpoint
            && checkpoint.find_dirty_pages(&self.memory.changes).is_err()
        {
            self.forget_checkpoint();
        }
    }

    /// Resumes from the checkpoint. If this function returns, the server must not run again.
    #[expect(unsafe_code, reason = "the function replaces the loader's state")]
    pub(super) fn rewind(&mut self) {
        if let Ok(page_map) = self.restore_server() {
            // SAFETY: `restore_server` has restored the mappings.
            unsafe { checkpoint::restore_loader(page_map) };
        }
    }

    fn restore_server(&mut self) -> Result<PageMap, Errno> {
        let mut checkpoint = self.checkpoint.take().ok_or(ENOSYS)?;
        checkpoint.find_dirty_pages(&self.memory.changes)?;

        checkpoint.restore_files(&self.host_files)?;
        checkpoint.restore_mappings(&mut self.memory)?;
        checkpoint.restore_dirty_pages(&mut self.memory)?;
        for region in checkpoint.memory.regions(0..u64::MAX) {
            self.memory.set_guard(&region.range, region.is_guarded);
        }
        Ok(checkpoint.page_map)
    }
}
