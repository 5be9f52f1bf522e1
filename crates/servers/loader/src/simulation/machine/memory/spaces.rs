//! Gives each of a node's processes its own address space within a single host process.
//!
//! ```text
//!                    code     heap           shared memory    parking
//! after `fork`       A, B     A, B guarded   A, B
//! A writes           A, B     A              A, B             the heap of B
//! B runs             A, B     B              A, B             the heap of A
//! ```
//!
//! Each region has a set of users. `fork` adds a user and *guards* the writable private regions by
//! making their real pages read-only. On the first write, the other users receive a copy. Two
//! regions now have the same *home*, so one is *parked* at another real address. Before a process
//! runs, its parked regions are brought home with `mremap`, which moves pages without copying them.
//!
//! New mappings are placed at addresses that are free in all processes, so regions from different
//! programs rarely share a home.

use alloc::vec::Vec;
use core::ops::Range;
use core::ptr;

use super::{Changes, Memory, Region, intersection, is_zero, may_have_region, pointer, protect};
use crate::disk::PAGE;
use crate::simulation::linux::*;
use crate::simulation::machine::PARKING;
use crate::simulation::machine::checkpoint::PageMap;
use crate::simulation::machine::kernel::call;

/// The most that one write can cause to be copied, in bytes. With smaller copies, every process
/// switch would move more regions.
const COPY_SIZE: u64 = 512 << 10;

/// The size up to which reading a whole region is faster than a system call, in bytes.
const SMALL: u64 = 32 << 10;

/// The largest region that is parked whole when only part of it is in the way, in bytes.
const MAX_WHOLE: u64 = 1 << 30;

/// The first address for parked regions. A rewind needs the addresses below it.
const FIRST_PARKED: u64 = PARKING.start.midpoint(PARKING.end);

/// A bit set of address spaces.
pub(super) type Users = u128;

pub(crate) const MAX_SPACES: u8 = Users::BITS as u8;

/// An address space index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Space(pub u8);

impl Space {
    pub(super) fn bit(self) -> Users {
        1 << self.0
    }
}

impl Region {
    pub(crate) fn is_in(&self, space: Space) -> bool {
        self.users & space.bit() != 0
    }

    pub(crate) fn has_one_user(&self) -> bool {
        self.users.is_power_of_two()
    }
}

impl Memory {
    /// Switches to another address space.
    pub(crate) fn switch_to(&mut self, space: Space) {
        if self.current != space {
            self.current = space;
            self.bring_home();
        }
    }

    /// Turns an empty address space into a copy of the current one.
    pub(crate) fn fork(&mut self, child: Space) {
        let mut writable = Vec::new();
        for region in self.regions.values_mut() {
            if region.is_in(self.current) {
                region.users |= child.bit();
                if region.is_writable() && !region.is_shared() && !region.is_guarded {
                    writable.push(region.range.clone());
                }
            }
        }

        for range in writable {
            self.set_guard(&range, true);
        }
    }

    /// Adds a shared region from other address spaces to the current one.
    pub(crate) fn join(&mut self, region: &Region) {
        assert!(region.is_shared() && self.is_free(&region.home_range()));

        let own = self.regions.get_mut(&region.range.start);
        own.expect("the region exists").users |= self.current.bit();
        self.bring_home();
    }

    /// Handles a write fault at `address`. Returns false if it was not caused by a guard.
    pub(crate) fn allow_write(&mut self, address: u64) -> bool {
        let is_guarded = self.region(address).is_some_and(|region| region.is_guarded);
        if is_guarded {
            self.prepare_change(address..address + 1);
        }
        is_guarded
    }

    /// Makes the current address space the only user of its private regions in a range, and removes
    /// their guards.
    pub(super) fn prepare_change(&mut self, range: Range<u64>) {
        let copied = range.start / COPY_SIZE * COPY_SIZE..range.end.next_multiple_of(COPY_SIZE);

        let private = self.regions(range).filter(|region| !region.is_shared());
        for mut region in private.cloned().collect::<Vec<_>>() {
            if !region.has_one_user() {
                region = region.part(intersection(&region.range, &copied));
                self.copy_for_others(&region);
            }
            self.set_guard(&region.range, false);
        }
    }

    /// Makes a parked copy of a region for its other users.
    fn copy_for_others(&mut self, region: &Region) {
        let range = self.find_parking(region.length());
        let mut copy = Region {
            range: range.clone(),
            users: region.users & !self.current.bit(),
            ..region.clone()
        };
        copy.is_guarded &= !copy.has_one_user();

        let writable = Region::new(
            range.clone(),
            PROT_READ | PROT_WRITE,
            copy.backing.clone(),
            0,
        );
        self.replace(writable, None)
            .expect("failed to allocate a child process's memory");

        let offsets = used_pages(region);
        let fill = |bytes: &[u8]| {
            for offset in offsets {
                let page = &bytes[offset as usize..][..PAGE as usize];
                if !is_zero(page) {
                    let target = pointer(range.start + offset);
                    // SAFETY: the target is new and writable, and as long as `bytes`.
                    unsafe { ptr::copy_nonoverlapping(page.as_ptr(), target, page.len()) };
                }
            }
        };
        self.with_pages(region.range.start, region.length(), fill)
            .expect("the region is mapped");

        if copy.real_protection() != PROT_READ | PROT_WRITE {
            // SAFETY: the next statement records the protection.
            unsafe { protect(&range, copy.real_protection()) }.expect("the copy is mapped");
        }
        self.regions.insert(range.start, copy);
        self.isolate(&region.range).users = self.current.bit();
    }

    /// Guards or unguards the writable regions in a range.
    pub(crate) fn set_guard(&mut self, range: &Range<u64>, is_guarded: bool) {
        for part in self.parts(range, |region| region.is_guarded != is_guarded) {
            let region = self.isolate(&part);
            region.is_guarded = is_guarded;
            // SAFETY: the region has the new protection, and `&mut self` excludes all borrows.
            unsafe { protect(&part, region.real_protection()) }.expect("the region is mapped");
        }
    }

    /// Detaches the current address space from those regions in a range that have other users.
    pub(super) fn leave_to_others(&mut self, range: &Range<u64>) {
        let own = self.current;
        for part in self.parts(range, |region| region.is_in(own) && !region.has_one_user()) {
            self.isolate(&part).users &= !own.bit();
        }
    }

    /// Parks the regions of other address spaces that overlap a range.
    pub(super) fn park_others(&mut self, range: &Range<u64>) {
        for mut part in self.parts(range, |region| !region.is_in(self.current)) {
            let region = self.any_region(part.start).expect("the part has a region");
            if region.length() <= MAX_WHOLE {
                part = region.range.clone();
            }

            let parking = self.find_parking(part.end - part.start);
            self.move_range(&part, parking.start);
        }
    }

    /// Moves the current address space's parked regions back home.
    fn bring_home(&mut self) {
        let parked: Vec<Region> = self.regions(PARKING).cloned().collect();
        for region in parked {
            if !self.exchange_bytes(&region) {
                self.park_others(&region.home_range());
                self.move_range(&region.range, region.home);
            }
        }
    }

    /// Swaps the contents and users of a small parked region with those of the region occupying its
    /// home. Returns false if the regions differ in any other way.
    fn exchange_bytes(&mut self, parked: &Region) -> bool {
        let Some(other) = self.regions.get_mut(&parked.home) else {
            return false;
        };
        let properties = |own: &Region| (own.length(), own.protection, own.is_guarded, own.offset);
        if parked.length() > SMALL
            || parked.real_protection() != PROT_READ | PROT_WRITE
            || properties(parked) != properties(other)
            || parked.backing != other.backing
        {
            return false;
        }

        let (one, two) = (pointer(parked.range.start), pointer(parked.home));
        // SAFETY: both regions are writable and equally long, and `&mut self` excludes all borrows.
        unsafe {
            ptr::swap_nonoverlapping::<u128>(one.cast(), two.cast(), parked.length() as usize / 16)
        };

        let users = core::mem::replace(&mut other.users, parked.users);
        self.isolate(&parked.range).users = users;
        true
    }

    fn find_parking(&self, length: u64) -> Range<u64> {
        self.find_gap(length, PARKING.end)
            .filter(|range| range.start >= FIRST_PARKED)
            .expect("two programs on a node map the same multi-terabyte range, as sanitizers do")
    }

    /// Merges all regions into one address space, each at its real address. No process can run
    /// afterwards.
    pub(crate) fn merge_spaces(&mut self) {
        self.current = Space::default();
        for region in self.regions.values_mut() {
            region.users = self.current.bit();
        }
    }

    /// Moves the kept parts back to their real addresses at the checkpoint.
    pub(crate) fn undo_moves(&mut self, changes: &Changes) {
        // One part may occupy another's origin, so move them all out of the way first.
        let mut moves = Vec::new();
        let mut free = PARKING.start;
        for part in changes.kept() {
            if part.origin != part.range.start {
                let end = free + (part.range.end - part.range.start);
                self.move_range(&part.range, free);
                moves.push((free..end, part.origin));
                free = end;
            }
        }

        for (range, origin) in moves {
            self.move_range(&range, origin);
        }
    }

    /// Moves mapped pages to another real address, and replaces the regions there.
    fn move_range(&mut self, range: &Range<u64>, to: u64) {
        let target = to..to + (range.end - range.start);
        assert!(may_have_region(&target), "the loader keeps its memory");
        self.take(target);
        self.changes.add_move(range, to);

        for mut region in self.take(range.clone()) {
            let (start, length) = (to + (region.range.start - range.start), region.length());
            // SAFETY: both ranges are for regions, and `&mut self` excludes all borrows.
            unsafe { move_pages(region.range.start, start, length) };

            region.range = start..start + length;
            self.regions.insert(start, region);
        }
    }

    /// Lists the parts of a real range that belong to the selected regions.
    fn parts(&self, range: &Range<u64>, selects: impl Fn(&Region) -> bool) -> Vec<Range<u64>> {
        let regions = self
            .all_regions(range.clone())
            .filter(|region| selects(region));
        let parts = regions.map(|region| intersection(&region.range, range));
        parts.filter(|part| !part.is_empty()).collect()
    }

    /// Splits off part of a region as a separate region.
    fn isolate(&mut self, part: &Range<u64>) -> &mut Region {
        self.split(part.start);
        self.split(part.end);
        self.regions
            .get_mut(&part.start)
            .expect("the part has a region")
    }
}

/// Lists the offsets of a region's pages that may be non-zero.
fn used_pages(region: &Region) -> Vec<u64> {
    // Most of a stack is unused, and reading an unused page costs a page fault.
    if region.length() > 4 * SMALL
        && !region.is_host_file()
        && let Ok(page_map) = PageMap::open()
    {
        let mut offsets = Vec::new();
        let result = page_map.visit(region.range.clone(), |address, state| {
            if state.has_content() {
                offsets.push(address - region.range.start);
            }
        });

        page_map.close();
        if result.is_ok() {
            return offsets;
        }
    }
    (0..region.length()).step_by(PAGE as usize).collect()
}

/// Moves real pages.
///
/// # Safety
///
/// Neither range may contain loader memory or be borrowed.
unsafe fn move_pages(from: u64, to: u64, length: u64) {
    let flags = (MREMAP_MAYMOVE | MREMAP_FIXED).into();
    // SAFETY: the caller is responsible for the ranges.
    let result = unsafe { call(SYS_MREMAP, [from, length, length, flags, to]) };

    // Before Linux 6.17, `mremap` can move only one kernel mapping per call.
    if result == Err(EFAULT) && length > PAGE {
        let half = length / 2 / PAGE * PAGE;
        // SAFETY: the halves are parts of the ranges.
        unsafe {
            move_pages(from, to, half);
            move_pages(from + half, to + half, length - half);
        }
    } else {
        result.expect("failed to move a process's memory");
    }
}
