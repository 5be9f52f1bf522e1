//! Maps memory and files.
//!
//! All real memory is private, so that a copy of the node shares nothing with the original.

use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};
use core::ops::Range;

use crate::disk::PAGE;
use crate::protocol::Report;
use crate::simulation::linux::*;
use crate::simulation::machine::kernel::Descriptor;
use crate::simulation::machine::memory::{Backing, Region, TOP};
use crate::simulation::machine::preload::{Pages, Preloaded};
use crate::simulation::open_files::Object;
use crate::simulation::outside::{Device, Entry, Source};
use crate::simulation::paths::Place;
use crate::simulation::{Node, Outcome, require, require_flags};

const ALL_RIGHTS: u32 = PROT_READ | PROT_WRITE | PROT_EXEC;

/// The maximum length of a mapping, in bytes.
const MAX_LENGTH: u64 = 1 << 47;

/// Rounds a range with a page-aligned start up to whole pages.
fn pages(address: u64, length: u64) -> Outcome<Range<u64>> {
    require(address.is_multiple_of(PAGE), EINVAL)?;
    require(address <= MAX_LENGTH && length <= MAX_LENGTH, ENOMEM)?;
    Ok(address..address + length.next_multiple_of(PAGE))
}

impl Node {
    /// Maps zero-filled memory at a free address.
    pub(in crate::simulation) fn allocate(
        &mut self,
        length: u64,
        protection: u32,
    ) -> Outcome<Range<u64>> {
        let range = self.memory.find_free(length, TOP)?;
        self.map_anonymous(range.clone(), protection)?;
        Ok(range)
    }

    pub(in crate::simulation) fn map_anonymous(
        &mut self,
        range: Range<u64>,
        protection: u32,
    ) -> Outcome<()> {
        let region = Region::new(range, protection, Backing::Anonymous, 0);
        Ok(self.memory.map(region, None)?)
    }

    pub(in crate::simulation) fn map_file(
        &mut self,
        range: Range<u64>,
        protection: u32,
        place: &Place,
        offset: u64,
        is_shared: bool,
    ) -> Outcome<()> {
        let inode = match place {
            Place::Disk(inode) => *inode,
            Place::Outside(entry) => {
                return self.map_outside_file(range, protection, entry, offset);
            }
        };

        self.look_at(inode)?;
        self.save_mappings(inode);

        let backing = Backing::Disk { inode, is_shared };
        let region = Region::new(range, protection, backing, offset);
        if is_shared {
            self.note_shared_mapping(inode, &region);
        }

        let parts = Vec::from_iter(self.disk.content(inode).parts(region.file_range()));
        Ok(self.memory.map_copy(&region, &parts)?)
    }

    /// Maps a copy of a simulated file's text, starting at the given offset.
    fn map_text(
        &mut self,
        range: Range<u64>,
        protection: u32,
        text: &[u8],
        offset: u64,
    ) -> Outcome<()> {
        let rest = text.get(offset as usize..).unwrap_or_default();
        let length = rest.len().min((range.end - range.start) as usize);

        self.map_anonymous(range.clone(), PROT_READ | PROT_WRITE)?;
        self.memory.write(range.start, &rest[..length])?;
        Ok(self.memory.protect(range, protection)?)
    }

    fn map_outside_file(
        &mut self,
        range: Range<u64>,
        protection: u32,
        entry: &Entry,
        offset: u64,
    ) -> Outcome<()> {
        let path = match &entry.source {
            Source::Real(path) => path,
            Source::Text(text) => return self.map_text(range, protection, text, offset),
            _ => return Err(ENODEV.into()),
        };

        let file = self.open_host_file(path)?;
        let backing = Backing::Real {
            path: entry.path.as_slice().into(),
        };

        let region = Region::new(range.clone(), protection, backing, offset);
        if let Some(pages) = self.preloaded_pages(path, &region) {
            self.memory.map_pages(region.clone(), pages)?;
        } else {
            self.map_host_file(&region, file, path, entry.size)?;
        }

        if protection & PROT_EXEC != 0 {
            self.set_breakpoints(path, &region)?;
        }
        Ok(())
    }

    /// Maps a region from a host file of `size` bytes.
    fn map_host_file(
        &mut self,
        region: &Region,
        file: Descriptor,
        path: &[u8],
        size: u64,
    ) -> Outcome<()> {
        let result = self.memory.map(region.clone(), Some(file));
        if matches!(result, Err(EPERM | EACCES)) && region.protection & PROT_EXEC != 0 {
            let message = format!(
                "this machine does not allow executing {}\n\
                 help: move the file to a file system that is mounted without `noexec`",
                String::from_utf8_lossy(path)
            );
            self.control.report(Report::CannotStart { message });
        }
        result?;

        // The loader copies whole regions, and would crash on an access beyond end of file.
        let range = &region.range;
        let end = range.start + size.saturating_sub(region.offset).next_multiple_of(PAGE);
        if end < range.end {
            self.memory.map(region.part(end..range.end), None)?;
        }
        Ok(())
    }

    /// Returns the preloaded pages for a host file mapping. If they are missing during startup, the
    /// controller preloads them and starts the server again.
    fn preloaded_pages(&mut self, path: &[u8], region: &Region) -> Option<Pages> {
        // A rewind would not move the pages back.
        if self.checkpoint.is_some() {
            return None;
        }

        let part = Preloaded::part_for(path, region.offset, &region.range, region.protection)?;
        if !self.control.has_reported && self.preloaded.can_add(&part) {
            self.control.ask_for(part);
        }
        self.preloaded.take(&part)
    }

    pub(super) fn mmap(
        &mut self,
        address: u64,
        length: u64,
        protection: u32,
        flags: u32,
        fd: i32,
        offset: u64,
    ) -> Outcome {
        require(offset.is_multiple_of(PAGE) && offset <= MAX_LENGTH, EINVAL)?;
        let file = if flags & MAP_ANONYMOUS == 0 {
            Some(self.file(fd)?)
        } else {
            None
        };
        require(length > 0 && flags & MAP_TYPE != 0, EINVAL)?;
        require(flags & MAP_HUGETLB == 0, ENOMEM)?;

        let is_shared = flags & MAP_SHARED != 0;
        let protection = protection & ALL_RIGHTS;
        let range = self.place_mapping(address, length, flags)?;
        self.save_mappings_in(&range);

        match file.map(|id| &self.files[id]) {
            Some(file) if !matches!(file.object, Object::Device(Device::Zero)) => {
                // Only persistent memory supports this flag. Given such a mapping, a server would
                // flush CPU caches instead of syncing the file.
                if flags & MAP_SYNC != 0 {
                    return Err(EOPNOTSUPP.into());
                }

                let writes = is_shared && protection & PROT_WRITE != 0;
                require(
                    file.is_readable() && (file.is_writable() || !writes),
                    EACCES,
                )?;
                let place = self
                    .place_of(fd)?
                    .filter(|place| !self.is_directory(place))
                    .ok_or(ENODEV)?;

                if let (Place::Disk(inode), true) = (&place, is_shared) {
                    // Some JIT compilers write code through one mapping and run it through another,
                    // which would be stale here. On this error they fall back to a single mapping.
                    require(protection & PROT_EXEC == 0, EPERM)?;
                    return self.map_shared_file(range, address != 0, protection, *inode, offset);
                }

                self.map_file(range.clone(), protection, &place, offset, false)?;
                // Only the dynamic linker passes this flag.
                if offset == 0 && flags & MAP_DENYWRITE != 0 {
                    self.replace_function(&place, range.start)?;
                }
            }
            _ => {
                let backing = if is_shared {
                    Backing::SharedAnonymous { number: self.calls }
                } else {
                    Backing::Anonymous
                };
                self.memory
                    .map(Region::new(range.clone(), protection, backing, 0), None)?;
            }
        }
        Ok(range.start)
    }

    /// Chooses the address range for a new mapping.
    pub(super) fn place_mapping(
        &self,
        address: u64,
        length: u64,
        flags: u32,
    ) -> Outcome<Range<u64>> {
        if flags & (MAP_FIXED | MAP_FIXED_NOREPLACE) != 0 {
            let range = pages(address, length)?;
            require(
                flags & MAP_FIXED_NOREPLACE == 0 || self.memory.is_free(&range),
                EEXIST,
            )?;
            return Ok(range);
        }

        match pages(address / PAGE * PAGE, length) {
            Ok(wanted) if self.memory.is_free(&wanted) => Ok(wanted),
            _ => {
                let top = if flags & MAP_32BIT != 0 { 1 << 30 } else { TOP };
                Ok(self.memory.find_free(pages(0, length)?.end, top)?)
            }
        }
    }

    pub(super) fn munmap(&mut self, address: u64, length: u64) -> Outcome {
        require(length > 0, EINVAL)?;
        self.unmap(pages(address, length)?);
        Ok(0)
    }

    pub(super) fn mprotect(&mut self, address: u64, length: u64, protection: u32) -> Outcome {
        let range = pages(address, length)?;
        self.save_mappings_in(&range);
        self.memory.protect(range, protection & ALL_RIGHTS)?;
        Ok(0)
    }

    pub(super) fn mremap(
        &mut self,
        address: u64,
        old_length: u64,
        new_length: u64,
        flags: u32,
    ) -> Outcome {
        require_flags(flags, MREMAP_MAYMOVE)?;
        require(old_length > 0 && new_length > 0, EINVAL)?;
        let (old, mut new) = (pages(address, old_length)?, pages(address, new_length)?);
        let region = self.memory.region(address).ok_or(EFAULT)?.clone();

        if new.end <= old.end {
            self.unmap(new.end..old.end);
            return Ok(address);
        }

        let moves = !self.memory.is_free(&(old.end..new.end));
        if moves {
            require(flags == MREMAP_MAYMOVE, ENOMEM)?;
            new = self.memory.find_free(new.end - new.start, TOP)?;
        }

        match region.backing {
            Backing::Anonymous if moves => {
                let bytes = self.memory.bytes(address, old.end - old.start)?.to_vec();
                self.map_anonymous(new.clone(), region.protection)?;
                self.memory.overwrite(new.start, &bytes)?;
            }
            Backing::Anonymous => self.map_anonymous(old.end..new.end, region.protection)?,
            Backing::Disk {
                inode,
                is_shared: true,
            } => {
                let offset = region.offset + (address - region.range.start);
                self.map_file(
                    new.clone(),
                    region.protection,
                    &Place::Disk(inode),
                    offset,
                    true,
                )?;
            }
            _ => return Err(self.unsupported("mremap for this kind of mapping", EINVAL)),
        }

        if moves {
            self.memory.unmap(old);
        }
        Ok(new.start)
    }

    pub(super) fn madvise(&mut self, address: u64, length: u64, advice: u32) -> Outcome {
        let range = pages(address, length)?;
        // The host kernel cannot restore the initial contents of these regions, or of a large
        // executable.
        let is_copy = |region: &Region| region.backing != Backing::Anonymous;

        match advice {
            // With `MADV_FREE`, the host kernel would decide whether the contents survive.
            MADV_DONTNEED | MADV_FREE if !self.memory.regions(range.clone()).any(is_copy) => {
                self.memory.discard(range)?;
                Ok(0)
            }
            MADV_WIPEONFORK | MADV_REMOVE => Err(EINVAL.into()),
            // Newer advice values have side effects, and programs probe for kernel support.
            _ if advice > MADV_PAGEOUT => Err(EINVAL.into()),
            _ => Ok(0),
        }
    }

    pub(super) fn msync(&mut self, address: u64, length: u64, flags: u32) -> Outcome {
        require_flags(flags, MS_ASYNC | MS_INVALIDATE | MS_SYNC)?;
        require(flags & MS_ASYNC == 0 || flags & MS_SYNC == 0, EINVAL)?;
        let range = pages(address, length)?;
        require(
            range.is_empty() || self.memory.region(address).is_some(),
            ENOMEM,
        )?;

        if flags & MS_SYNC != 0 {
            for inode in self.shared_files(&range) {
                self.sync_inode(inode)?;
            }
        }
        Ok(0)
    }

    /// Reports every page as resident.
    pub(super) fn mincore(&mut self, address: u64, length: u64, result: u64) -> Outcome {
        let range = pages(address, length)?;
        let is_mapped = self
            .memory
            .regions(range.clone())
            .any(|region| region.range.end >= range.end);
        require(is_mapped, ENOMEM)?;

        self.memory
            .write(result, &vec![1; length.div_ceil(PAGE) as usize])?;
        Ok(0)
    }

    /// Moves the program break if possible, and returns the resulting break.
    pub(super) fn brk(&mut self, end: u64) -> u64 {
        let heap = self.process().heap.clone();
        if !(heap.start..MAX_LENGTH).contains(&end) {
            return heap.end;
        }

        let added = heap.end.next_multiple_of(PAGE)..end.next_multiple_of(PAGE);
        if added.is_empty() {
            self.memory.unmap(added.end..added.start);
        } else if !self.memory.is_free(&added)
            || self.map_anonymous(added, PROT_READ | PROT_WRITE).is_err()
        {
            return heap.end;
        }

        self.process_mut().heap.end = end;
        end
    }
}
