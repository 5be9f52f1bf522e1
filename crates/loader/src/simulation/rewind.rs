//! Returns a copy of a process to the state in which it was created.
//!
//! A new copy pays a page fault for each page that it writes to, and the kernel must create and
//! remove its page tables. Most executions write to the same pages. So it is faster to keep the
//! copy, and to restore these pages.
//!
//! A copy first saves its memory in a *checkpoint*. A *rewind* then has three steps:
//!
//! 1. It undoes the changes of mappings, which [`Memory`] has recorded.
//! 2. It restores the written pages. These are the pages that the copy no longer shares with its
//!    original, so the original must stay alive.
//! 3. It restores the heap and the stack of the loader, which hold the rest of the node.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::Range;

use super::Node;
use super::linux::*;
use super::machine::checkpoint::{self, Backup, PageMap};
use super::machine::cpu::Extended;
use super::machine::heap;
use super::machine::kernel::Descriptor;
use super::machine::memory::{Backing, Memory, Region};
use super::process::Process;
use crate::disk::PAGE;

/// The maximum size of all mappings of a process with a checkpoint, in bytes. The search for used
/// pages would take too long in a program with a sanitizer, which reserves terabytes.
const MAX_MAPPED: u64 = 32 << 30;

/// The maximum size of a new part of a heap whose pages a rewind keeps, in bytes.
const MAX_KEPT: u64 = 64 << 20;

static ZEROS: [u8; PAGE as usize] = [0; PAGE as usize];

/// The state of the first process to which a rewind returns.
pub(super) struct Checkpoint {
    memory: Memory,
    /// The writable addresses of `memory`.
    writable: Vec<Range<u64>>,
    /// The pages that differ from a new mapping, in the order of their addresses.
    pages: Vec<SavedPage>,
    real_files: BTreeMap<Vec<u8>, Descriptor>,
    page_map: PageMap,
    /// The pages that are known to be written, in the order of their addresses.
    written: Vec<u64>,
}

struct SavedPage {
    address: u64,
    bytes: &'static [u8],
}

/// Lists the pages that a checkpoint must save. Fails if these pages and the heap of the loader
/// have more than `max_saved` bytes.
fn used_pages(memory: &Memory, page_map: PageMap, max_saved: u64) -> Result<Vec<u64>, Errno> {
    let regions = memory.regions(0..u64::MAX);
    let sizes = regions.map(|region| region.range.end - region.range.start);
    if sizes.sum::<u64>() > MAX_MAPPED {
        return Err(ENOMEM);
    }

    let mut pages = Vec::new();
    for region in memory.regions(0..u64::MAX) {
        // Only patches change the code of a program, and `Memory` records the old bytes.
        if region.is_real_file() && !region.is_writable() {
            continue;
        }

        page_map.visit(region.range.clone(), |address, state| {
            if state.has_content() {
                pages.push(address);
            }
        })?;
        if pages.len() as u64 * PAGE + heap::used() > max_saved {
            return Err(ENOMEM);
        }
    }
    Ok(pages)
}

impl Checkpoint {
    fn new(process: &Process, page_map: PageMap) -> Checkpoint {
        let mut writable: Vec<Range<u64>> = Vec::new();
        let regions = process.memory.regions(0..u64::MAX);
        for region in regions.filter(|region| region.is_writable()) {
            match writable.last_mut() {
                Some(last) if last.end == region.range.start => last.end = region.range.end,
                _ => writable.push(region.range.clone()),
            }
        }

        Checkpoint {
            memory: process.memory.clone(),
            writable,
            pages: Vec::new(),
            real_files: process.real_files.clone(),
            page_map,
            written: Vec::new(),
        }
    }

    /// Saves the pages of the server. Returns the backup that has them.
    fn save_pages(&mut self, max_saved: u64) -> Result<Backup, Errno> {
        let pages = used_pages(&self.memory, self.page_map, max_saved)?;
        let mut backup = Backup::new()?;

        for address in pages {
            let region = self.memory.region(address).expect("the page is mapped");
            self.memory.with_page(address, |bytes| {
                if region.is_real_file() || bytes != ZEROS {
                    let bytes = backup.add(bytes)?;
                    self.pages.push(SavedPage { address, bytes });
                }
                Ok(())
            })?;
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

    /// Adds the pages that the process has written to since its last `fork` to `written`.
    fn find_written_pages(&mut self) -> Result<(), Errno> {
        for range in &self.writable {
            self.page_map.visit(range.clone(), |address, state| {
                if state.may_be_written() {
                    self.written.push(address);
                }
            })?;
        }

        self.written.sort_unstable();
        self.written.dedup();
        Ok(())
    }

    /// Gives `memory` the mappings of the checkpoint. Fails if a mapping of a real file has changed.
    fn restore_mappings(&self, memory: &mut Memory) -> Result<(), Errno> {
        let changes = memory.take_changes();
        memory.reserved.clear();

        for range in changes.ranges() {
            if self.reserve_again(memory, &range)? {
                continue;
            }
            memory.unmap(range.clone());

            for region in self.memory.regions(range.clone()) {
                if region.is_real_file() {
                    return Err(ENOSYS);
                }

                let part = region.range.start.max(range.start)..region.range.end.min(range.end);
                let pages = self.pages_in(&part);
                memory.map(
                    Region {
                        range: part,
                        ..region.clone()
                    },
                    None,
                )?;
                for page in pages {
                    memory.overwrite(page.address, page.bytes)?;
                }
            }
        }

        for (address, bytes) in changes.patches.iter().rev() {
            let region = self.memory.region(*address);
            if region.is_some_and(Region::is_real_file) {
                memory.overwrite(*address, bytes)?;
            }
        }
        Ok(())
    }

    /// Clears a range that was reserved, but keeps its pages. Returns whether this is possible.
    ///
    /// Go and the JVM reserve addresses for their heap, and map them when the heap grows. The next
    /// execution probably uses these pages, too.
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
    fn restore_written_pages(&self, memory: &mut Memory) -> Result<(), Errno> {
        for region in self.memory.regions(0..u64::MAX) {
            let Range { start, end } = region.range;
            let index = |address| self.written.partition_point(|&page| page < address);
            let written = &self.written[index(start)..index(end)];
            if written.is_empty() {
                continue;
            }

            let mut saved = self.pages_in(&region.range).iter().peekable();
            let mut from_file = Vec::new();
            let bytes = memory.bytes_mut(start, end - start)?;
            for &address in written {
                while saved.next_if(|page| page.address < address).is_some() {}

                let target = &mut bytes[(address - start) as usize..][..PAGE as usize];
                match saved.next_if(|page| page.address == address) {
                    Some(page) => target.copy_from_slice(page.bytes),
                    None if region.is_real_file() => from_file.push(address),
                    None => target.fill(0),
                }
            }

            for address in from_file {
                memory.discard(address..address + PAGE)?;
            }
        }
        Ok(())
    }

    /// Closes the real files that are newer than the checkpoint. Fails if an older one is closed.
    fn restore_files(&self, open: &BTreeMap<Vec<u8>, Descriptor>) -> Result<(), Errno> {
        for (path, descriptor) in &self.real_files {
            if open.get(path) != Some(descriptor) {
                return Err(EBADF);
            }
        }

        for (path, descriptor) in open {
            if !self.real_files.contains_key(path) {
                descriptor.close();
            }
        }
        Ok(())
    }
}

impl Node {
    /// Makes a checkpoint in a new copy, unless the server is too large or the kernel does not show
    /// written pages. Returns false, and returns again with true after each rewind.
    pub(super) fn make_checkpoint(&mut self, max_saved: u64) -> bool {
        self.try_checkpoint(max_saved).unwrap_or_else(|_| {
            self.forget_checkpoint();
            false
        })
    }

    #[expect(unsafe_code, reason = "the function returns again after each rewind")]
    fn try_checkpoint(&mut self, max_saved: u64) -> Result<bool, Errno> {
        let checkpoint = Checkpoint::new(self.process(), PageMap::open()?);
        let checkpoint = self.checkpoint.insert(checkpoint);
        let backup = checkpoint.save_pages(max_saved)?;

        let reserved = checkpoint.memory.reserved.clone();
        self.memory_mut().reserved = reserved;
        self.memory_mut().take_changes();

        // The processor still has these registers of the last thread.
        let mut extended = Extended::new();
        extended.save();
        // SAFETY: `rewind` restores the memory and the real files of the server, and the next line
        // restores the other registers.
        let is_rewound = unsafe { backup.save_loader() }?;
        extended.load();
        Ok(is_rewound)
    }

    /// Removes the checkpoint. A copy must not use the checkpoint of its original.
    pub(super) fn forget_checkpoint(&mut self) {
        if let Some(checkpoint) = self.checkpoint.take() {
            checkpoint.page_map.close();
        }
    }

    /// Records the written pages before a `fork`, which shares them with the new process.
    pub(super) fn prepare_fork(&mut self) {
        if self.running == self.first_process
            && let Some(checkpoint) = &mut self.checkpoint
            && checkpoint.find_written_pages().is_err()
        {
            self.forget_checkpoint();
        }
    }

    /// Continues at the checkpoint. If this function returns, the server must not run again.
    #[expect(unsafe_code, reason = "the function replaces the state of the loader")]
    pub(super) fn rewind(&mut self) {
        if self.running == self.first_process && self.restore_server().is_ok() {
            // SAFETY: `restore_server` has restored the mappings.
            unsafe { checkpoint::restore_loader() };
        }
    }

    fn restore_server(&mut self) -> Result<(), Errno> {
        let mut checkpoint = self.checkpoint.take().ok_or(ENOSYS)?;
        checkpoint.find_written_pages()?;

        let process = self.process_mut();
        checkpoint.restore_files(&process.real_files)?;
        checkpoint.restore_mappings(&mut process.memory)?;
        checkpoint.restore_written_pages(&mut process.memory)
    }
}
