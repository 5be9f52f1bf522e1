//! The memory of all processes on a node.
//!
//! The loader chooses every address itself, so the layout is identical on all machines. This module
//! maintains the region list. Most functions see only the regions in the current [address
//! space](spaces).

mod access;
mod changes;
mod spaces;

use alloc::collections::BTreeMap;
use alloc::rc::Rc;
use alloc::vec::Vec;
use core::ops::Range;
use core::ptr;

pub(crate) use changes::Changes;
use spaces::Users;
pub(crate) use spaces::{MAX_SPACES, Space};

use super::kernel::{Descriptor, call, disable_huge_pages, try_call};
use super::preload::Pages;
use super::{BACKUP, HEAP, KERNEL_AREA, LOADER, PARKING, PRELOADED};
use crate::disk::InodeId;
use crate::protocol::MAX_MEMORY;
use crate::simulation::linux::*;

/// The address below which new mappings are placed. `brk` uses the addresses above it.
pub(crate) const TOP: u64 = 0x5010_0000_0000;

/// The lowest address that Linux lets a process map.
const BOTTOM: u64 = 0x1_0000;

/// AddressSanitizer's shadow memory: one byte for every eight bytes of program memory.
const SANITIZER_SHADOW: Range<u64> = 0x0200_8fff_7000..0x1000_7fff_8000;

/// What backs a [`Region`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Backing {
    Anonymous,
    /// Memory that a process shares with its children. Every `mmap` call is assigned a unique
    /// number.
    SharedAnonymous {
        number: u64,
    },
    /// The code to which [patched](crate::simulation::patch) system calls jump.
    Stubs,
    /// A host file, with its path as the server sees it.
    Real {
        path: Rc<[u8]>,
    },
    /// A copy of one of the node's files. The loader keeps shared mappings consistent with the
    /// file.
    Disk {
        inode: InodeId,
        is_shared: bool,
    },
}

/// A contiguous range of pages with the same attributes.
#[derive(Clone, Debug)]
pub(crate) struct Region {
    /// The real addresses.
    pub range: Range<u64>,
    pub protection: u32,
    pub backing: Backing,
    /// The file offset of the first byte.
    pub offset: u64,
    /// The address at which the users see the region. A parked region is somewhere else.
    pub home: u64,
    /// The address spaces that map the region.
    pub users: Users,
    /// Whether the real pages are read-only, although the server may write to them.
    pub is_guarded: bool,
}

impl Region {
    /// Describes a region for [`Memory::map`].
    pub(crate) fn new(range: Range<u64>, protection: u32, backing: Backing, offset: u64) -> Region {
        Region {
            home: range.start,
            range,
            protection,
            backing,
            offset,
            users: 0,
            is_guarded: false,
        }
    }

    /// Returns the part of the region at these real addresses.
    pub(crate) fn part(&self, range: Range<u64>) -> Region {
        let distance = range.start - self.range.start;
        Region {
            range,
            offset: self.offset + distance,
            home: self.home + distance,
            ..self.clone()
        }
    }

    pub(crate) fn length(&self) -> u64 {
        self.range.end - self.range.start
    }

    pub(crate) fn home_range(&self) -> Range<u64> {
        self.home..self.home + self.length()
    }

    /// Returns whether the region's users see each other's writes.
    pub(crate) fn is_shared(&self) -> bool {
        matches!(
            self.backing,
            Backing::SharedAnonymous { .. }
                | Backing::Disk {
                    is_shared: true,
                    ..
                }
        )
    }

    fn real_protection(&self) -> u32 {
        if self.is_guarded {
            self.protection & !PROT_WRITE | PROT_READ
        } else {
            self.protection
        }
    }

    pub(crate) fn is_writable(&self) -> bool {
        self.protection & PROT_WRITE != 0
    }

    pub(crate) fn is_host_file(&self) -> bool {
        matches!(self.backing, Backing::Real { .. })
    }
}

/// The host process's mappings.
#[derive(Clone, Debug, Default)]
pub(crate) struct Memory {
    /// The regions, keyed by real start address.
    regions: BTreeMap<u64, Region>,
    /// The address space whose regions are all at home.
    current: Space,
    pub changes: Changes,
    /// The ranges that were inaccessible and all zero at the checkpoint.
    pub reserved: Vec<Range<u64>>,
}

fn overlap(one: &Range<u64>, other: &Range<u64>) -> bool {
    one.start < other.end && other.start < one.end
}

pub(crate) fn intersection(one: &Range<u64>, other: &Range<u64>) -> Range<u64> {
    one.start.max(other.start)..one.end.min(other.end)
}

/// Returns whether the server may use these addresses.
fn is_allowed(range: &Range<u64>) -> bool {
    BOTTOM <= range.start
        && range.end <= KERNEL_AREA
        && !overlap(range, &LOADER)
        && !overlap(range, &HEAP)
        && !overlap(range, &BACKUP)
        && !overlap(range, &PRELOADED)
        && !overlap(range, &PARKING)
}

/// Returns whether a region may occupy these real addresses.
fn may_have_region(range: &Range<u64>) -> bool {
    is_allowed(range) || (PARKING.start <= range.start && range.end <= PARKING.end)
}

impl Memory {
    /// Lists the regions in any address space that overlap a real range, in address order.
    pub(crate) fn all_regions(&self, range: Range<u64>) -> impl Iterator<Item = &Region> {
        let first = self
            .any_region(range.start)
            .map_or(range.start, |region| region.range.start);
        self.regions
            .range(first..range.end.max(first))
            .map(|(_, region)| region)
    }

    fn any_region(&self, address: u64) -> Option<&Region> {
        let (_, region) = self.regions.range(..=address).next_back()?;
        region.range.contains(&address).then_some(region)
    }

    /// Lists the regions that overlap a range, in address order.
    pub(crate) fn regions(&self, range: Range<u64>) -> impl Iterator<Item = &Region> {
        self.all_regions(range)
            .filter(|region| region.is_in(self.current))
    }

    pub(crate) fn region(&self, address: u64) -> Option<&Region> {
        self.any_region(address)
            .filter(|region| region.is_in(self.current))
    }

    pub(crate) fn is_free(&self, range: &Range<u64>) -> bool {
        is_allowed(range) && self.regions(range.clone()).next().is_none()
    }

    pub(crate) fn is_reserved(&self, range: &Range<u64>) -> bool {
        let contains = |own: &Range<u64>| own.start <= range.start && range.end <= own.end;
        self.reserved.iter().any(contains)
    }

    /// Returns the highest range with this length that ends at or below `top`, and that is free in
    /// all address spaces.
    pub(crate) fn find_free(&self, length: u64, mut top: u64) -> Result<Range<u64>, Errno> {
        loop {
            let range = self
                .find_gap(length, top)
                .filter(is_allowed)
                .ok_or(ENOMEM)?;

            let mut parked = self.all_regions(PARKING);
            match parked.find(|region| overlap(&region.home_range(), &range)) {
                Some(region) => top = region.home,
                None => return Ok(range),
            }
        }
    }

    /// Returns the highest real range without regions that ends at or below `top`.
    fn find_gap(&self, length: u64, top: u64) -> Option<Range<u64>> {
        let mut end = top;
        for (_, region) in self.regions.range(..top).rev() {
            if region.range.end.saturating_add(length) <= end {
                break;
            }
            end = region.range.start;
        }
        Some(end.checked_sub(length)?..end)
    }

    /// Maps a region, replacing any that it overlaps. Without a file, it is zero-filled.
    pub(crate) fn map(&mut self, region: Region, file: Option<Descriptor>) -> Result<(), Errno> {
        if !is_allowed(&region.range) {
            return Err(ENOMEM);
        }

        self.leave_to_others(&region.range);
        self.park_others(&region.range);
        let users = self.current.bit();
        self.replace(Region { users, ..region }, file)
    }

    /// Maps a region at its real addresses, and removes all regions there.
    pub(crate) fn replace(
        &mut self,
        region: Region,
        file: Option<Descriptor>,
    ) -> Result<(), Errno> {
        assert!(
            may_have_region(&region.range),
            "the loader keeps its memory"
        );

        let Range { start, end } = region.range;
        // On recent kernels, `MAP_STACK` prevents huge pages, so the mapping can merge at once with
        // neighbours that forbid them.
        let mut flags = MAP_PRIVATE | MAP_FIXED | MAP_NORESERVE | MAP_STACK;

        // The shadow spans terabytes, but the part in use is smaller than the rest of the server's
        // memory. The kernel does not count stacks towards the writable memory limit.
        if region.range == SANITIZER_SHADOW {
            flags |= MAP_GROWSDOWN;
        }

        let (flags, fd, offset) = match file {
            Some(file) => (flags, file.0, region.offset),
            None => (flags | MAP_ANONYMOUS, u64::MAX, 0),
        };
        let arguments = [
            start,
            end - start,
            region.real_protection().into(),
            flags.into(),
            fd,
            offset,
        ];
        if file.is_none()
            && self.is_reserved(&region.range)
            && self.changes.is_in_place(&region.range)
        {
            // A rewind may have left zeroed pages here, and reusing them avoids page faults.
            // SAFETY: the range is allowed, and its new region follows.
            unsafe { protect(&region.range, region.real_protection()) }?;
        } else {
            // SAFETY: the loader has nothing at these addresses.
            unsafe { request_memory(SYS_MMAP, arguments) }?;
            if file.is_none() {
                disable_huge_pages(start, end - start);
            }
        }

        self.changes.add(&region.range);
        self.take(start..end);
        self.insert(region);
        Ok(())
    }

    /// Like [`Memory::map`], but backs the region with the given pages.
    pub(crate) fn map_pages(&mut self, region: Region, pages: Pages) -> Result<(), Errno> {
        self.map(region.clone(), None)?;
        // SAFETY: the range belongs to the server now.
        unsafe { pages.move_to(&region.range) }?;
        // SAFETY: the range belongs to the server, and its region has this protection.
        unsafe { protect(&region.range, region.protection) }
    }

    pub(crate) fn unmap(&mut self, range: Range<u64>) {
        self.leave_to_others(&range);

        for part in self.own_ranges(&range) {
            self.changes.add(&part);
            self.take(part.clone());
            // SAFETY: the range belongs to the server.
            unsafe { call(SYS_MUNMAP, [part.start, part.end - part.start]) }
                .expect("the region is mapped");
        }
    }

    /// Lists the mapped parts of a range, merging adjacent regions.
    pub(crate) fn own_ranges(&self, range: &Range<u64>) -> Vec<Range<u64>> {
        let mut parts: Vec<Range<u64>> = Vec::new();
        for region in self.regions(range.clone()) {
            let part = intersection(&region.range, range);
            match parts.last_mut() {
                Some(last) if last.end == part.start => last.end = part.end,
                _ if part.is_empty() => {}
                _ => parts.push(part),
            }
        }
        parts
    }

    pub(crate) fn protect(&mut self, range: Range<u64>, protection: u32) -> Result<(), Errno> {
        self.begin_change(&range)?;
        // SAFETY: all pages have regions, and the loop updates them.
        unsafe { protect(&range, protection) }?;

        for region in self.take(range) {
            self.insert(Region {
                protection,
                ..region
            });
        }
        Ok(())
    }

    /// Resets the pages in a range to their initial contents.
    pub(crate) fn discard(&mut self, range: Range<u64>) -> Result<(), Errno> {
        self.begin_change(&range)?;

        let length = range.end - range.start;
        // SAFETY: the pages belong to the server.
        unsafe { call(SYS_MADVISE, [range.start, length, MADV_DONTNEED.into()]) }?;
        Ok(())
    }

    /// Prepares and records a change to mapped pages. Fails if any page is unmapped.
    fn begin_change(&mut self, range: &Range<u64>) -> Result<(), Errno> {
        let length = range.end - range.start;
        self.check(self.current.bit(), range.start, length, PROT_NONE)
            .map_err(|_| ENOMEM)?;

        self.prepare_change(range.clone());
        self.changes.add(range);
        Ok(())
    }

    /// Removes a real range from the region list and returns the removed parts.
    fn take(&mut self, range: Range<u64>) -> Vec<Region> {
        self.split(range.start);
        self.split(range.end);

        let taken: Vec<Region> = self.all_regions(range).cloned().collect();
        for region in &taken {
            self.regions.remove(&region.range.start);
        }
        taken
    }

    /// Splits a region at the given address.
    fn split(&mut self, address: u64) {
        if let Some((_, region)) = self.regions.range_mut(..address).next_back()
            && address < region.range.end
        {
            let upper = region.part(address..region.range.end);
            region.range.end = address;
            self.regions.insert(address, upper);
        }
    }

    fn insert(&mut self, region: Region) {
        // Allocators grow their memory in many small steps, so merge regions to keep the list
        // short.
        if let Some((_, lower)) = self.regions.range_mut(..region.range.start).next_back()
            && lower.range.end == region.range.start
            && lower.home_range().end == region.home
            && (lower.users, lower.is_guarded) == (region.users, region.is_guarded)
            && lower.protection == region.protection
            && lower.backing == Backing::Anonymous
            && region.backing == Backing::Anonymous
        {
            lower.range.end = region.range.end;
        } else {
            self.regions.insert(region.range.start, region);
        }
    }
}

/// Returns whether a page is all zeros.
pub(crate) fn is_zero(page: &[u8]) -> bool {
    page.as_chunks().0.iter().all(|word| *word == [0; 16])
}

fn pointer(address: u64) -> *mut u8 {
    ptr::with_exposed_provenance_mut(address as usize)
}

/// Changes the protection of real pages.
///
/// # Safety
///
/// The pages must belong to the server. The caller must either record the new protection in the
/// regions or restore the old one. Borrowed pages must keep the permissions that the borrow needs.
unsafe fn protect(range: &Range<u64>, protection: u32) -> Result<(), Errno> {
    // SAFETY: the caller is responsible for the pages.
    unsafe {
        request_memory(
            SYS_MPROTECT,
            [range.start, range.end - range.start, protection.into()],
        )
    }?;
    Ok(())
}

/// Calls `mmap` or `mprotect`, whose arguments begin with an address, a length and a protection.
///
/// The server sees `ENOMEM` only for a request that no host would grant a node. Such a request is
/// the server's own fault, for example a length read from a corrupt file.
///
/// # Safety
///
/// See [`try_call`].
unsafe fn request_memory<const N: usize>(number: u64, arguments: [u64; N]) -> Result<u64, Errno> {
    let (start, length, protection) = (arguments[0], arguments[1], arguments[2] as u32);
    let is_absurd = protection & PROT_WRITE != 0
        && length >= MAX_MEMORY - (HEAP.end - HEAP.start)
        && (start..start + length) != SANITIZER_SHADOW;

    // SAFETY: the caller meets the same conditions.
    unsafe {
        if is_absurd {
            try_call(number, arguments)
        } else {
            call(number, arguments)
        }
    }
}
