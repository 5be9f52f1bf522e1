//! Keeps a node's files consistent with their shared mappings.
//!
//! A mapping holds a copy of the file's contents. The loader *saves* changes from the mapping to
//! the file before the file is used, and *loads* every change to the file into the mapping.
//!
//! Processes that map the same part of a file usually share one region. If their regions are
//! separate, the loader also saves changes on every process switch.

use alloc::vec::Vec;
use core::ops::Range;

use crate::disk::{Disk, InodeId, PAGE};
use crate::simulation::linux::*;
use crate::simulation::machine::memory::{Backing, Region, intersection};
use crate::simulation::paths::Place;
use crate::simulation::{Node, Outcome};

impl Region {
    /// Returns the range of file offsets that the region maps.
    pub(super) fn file_range(&self) -> Range<u64> {
        self.offset..self.offset + self.length()
    }
}

impl Node {
    /// Maps a file and returns the address. Unless the range is fixed, this may reuse another
    /// process's region.
    pub(super) fn map_shared_file(
        &mut self,
        range: Range<u64>,
        is_fixed: bool,
        protection: u32,
        inode: InodeId,
        offset: u64,
    ) -> Outcome {
        let wanted = (offset..offset + (range.end - range.start), protection);
        for region in self.shared_mappings(inode) {
            if (region.file_range(), region.protection) == wanted
                && (!is_fixed || region.home == range.start)
                && self.memory.is_free(&region.home_range())
            {
                if self.files_mapped_twice.contains(&inode) {
                    self.save_mappings(inode);
                }
                self.memory.join(&region);
                return Ok(region.home);
            }
        }

        self.map_file(range.clone(), protection, &Place::Disk(inode), offset, true)?;
        Ok(range.start)
    }

    /// Records an additional shared mapping of a file.
    pub(super) fn note_shared_mapping(&mut self, inode: InodeId, new: &Region) {
        let overlaps =
            |old: &Region| !intersection(&old.file_range(), &new.file_range()).is_empty();
        if self.shared_mappings(inode).iter().any(overlaps) {
            self.files_mapped_twice.insert(inode);
        }
        self.mapped_files.insert(inode);
    }

    /// Unmaps a range, preserving changes made through shared file mappings.
    pub(super) fn unmap(&mut self, range: Range<u64>) {
        let is_last_user = |region: &Region| region.is_shared() && region.has_one_user();
        if self.memory.regions(range.clone()).any(is_last_user) {
            self.save_mappings_in(&range);
        }
        self.memory.unmap(range);
    }

    /// Lists the files that have a shared mapping in an address range.
    pub(super) fn shared_files(&self, range: &Range<u64>) -> Vec<InodeId> {
        let mut inodes = Vec::new();
        for region in self.memory.regions(range.clone()) {
            if let Backing::Disk {
                inode,
                is_shared: true,
            } = region.backing
                && !inodes.contains(&inode)
            {
                inodes.push(inode);
            }
        }
        inodes
    }

    /// Lists the shared regions of a file in all processes.
    pub(super) fn shared_mappings(&self, inode: InodeId) -> Vec<Region> {
        if !self.mapped_files.contains(&inode) {
            return Vec::new();
        }

        let backing = Backing::Disk {
            inode,
            is_shared: true,
        };
        self.memory
            .all_regions(0..u64::MAX)
            .filter(|region| region.backing == backing)
            .cloned()
            .collect()
    }

    pub(super) fn save_mappings_in(&mut self, range: &Range<u64>) {
        for inode in self.shared_files(range) {
            self.save_mappings(inode);
        }
    }

    /// Saves the mappings of the files that can survive a crash.
    pub(in crate::simulation) fn save_all_mappings(&mut self) {
        for inode in self.mapped_files.clone() {
            if !Disk::is_in_memory(inode) {
                self.save_mappings(inode);
            }
        }
    }

    /// Saves the mappings of the files for which processes have separate regions.
    pub(super) fn save_separate_mappings(&mut self) {
        for inode in self.files_mapped_twice.clone() {
            let regions = self.shared_mappings(inode);
            if regions.len() < 2 {
                self.files_mapped_twice.remove(&inode);
            } else if regions
                .iter()
                .any(|region| region.users != regions[0].users || !region.has_one_user())
            {
                self.save_mappings(inode);
            }
        }
    }

    /// Writes changes in a file's shared mappings back to the file.
    pub(super) fn save_mappings(&mut self, inode: InodeId) {
        // All changes are collected first, because each change is loaded into all mappings.
        let mut changes = Vec::new();
        for region in self.shared_mappings(inode) {
            if region.protection & PROT_WRITE != 0 {
                changes.extend(self.changes_in(&region, inode));
            }
        }

        for (offset, bytes) in changes {
            let range = offset..offset + bytes.len() as u64;
            self.update_disk_time();
            self.disk.write(inode, offset, &bytes);
            self.load_mappings(inode, range);
        }
    }

    /// Lists where a mapping differs from its file, as one byte range per page.
    fn changes_in(&self, region: &Region, inode: InodeId) -> Vec<(u64, Vec<u8>)> {
        let content = self.disk.content(inode);
        let end = region.file_range().end.min(content.size());

        let mapped = self
            .memory
            .any_bytes(region.range.start, end.saturating_sub(region.offset))
            .expect("the region is writable");

        let mut changes = Vec::new();
        for (index, new) in (region.offset / PAGE..).zip(mapped.chunks(PAGE as usize)) {
            if content.page_starts_with(index, new) {
                continue;
            }

            let offset = index * PAGE;
            let old = content.read(offset, PAGE);
            let differs = |index: &usize| old[*index] != new[*index];
            let first = (0..old.len()).find(differs).expect("the pages differ");
            let last = (0..old.len()).rfind(differs).expect("the pages differ");
            changes.push((offset + first as u64, new[first..=last].to_vec()));
        }
        changes
    }

    /// Copies part of a file to its shared mappings. Bytes beyond end of file are zero.
    pub(super) fn load_mappings(&mut self, inode: InodeId, range: Range<u64>) {
        for region in self.shared_mappings(inode) {
            let start = range.start.max(region.offset);
            let end = range.end.min(region.file_range().end);
            if start >= end {
                continue;
            }

            let mut bytes = self.disk.content(inode).read(start, end - start);
            bytes.resize((end - start) as usize, 0);
            let address = region.range.start + (start - region.offset);
            self.memory
                .overwrite_for_all(address, &bytes)
                .expect("the region is mapped");
        }
    }
}
