//! The loader's heap, which holds a node's entire state.
//!
//! The heap is private memory, so forking the process copies the node.

use core::alloc::{GlobalAlloc, Layout};
use core::ptr;

use super::HEAP;
use super::kernel::{call, disable_huge_pages};
use crate::simulation::linux::*;

const SIZE: u64 = HEAP.end - HEAP.start;

/// The maximum alignment of a block, in bytes.
const MAX_ALIGNMENT: usize = 64;

/// The first bytes of the heap.
struct Header {
    /// The first address that was never allocated.
    end: usize,
    /// The head of the free list for blocks of 2^index bytes, or 0. Each free block starts with a
    /// pointer to the next.
    free: [usize; 64],
}

fn header() -> *mut Header {
    ptr::with_exposed_provenance_mut(HEAP.start as usize)
}

/// An allocator with power-of-two size classes.
pub(super) struct Heap;

fn size_class(layout: Layout) -> usize {
    let size = layout.size().max(layout.align()).max(16);
    size.next_power_of_two().trailing_zeros() as usize
}

// SAFETY: blocks do not overlap, and the process has only one thread.
unsafe impl GlobalAlloc for Heap {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let header = header();
        let class = size_class(layout);

        // SAFETY: `create` has mapped the header, and each free block starts with an address.
        unsafe {
            let free = ptr::with_exposed_provenance_mut::<usize>((*header).free[class]);
            if !free.is_null() {
                (*header).free[class] = *free;
                return free.cast();
            }

            let start = (*header)
                .end
                .next_multiple_of(MAX_ALIGNMENT.min(1 << class));
            let end = start + (1 << class);
            if end > HEAP.end as usize || layout.align() > MAX_ALIGNMENT {
                return ptr::null_mut();
            }
            (*header).end = end;
            ptr::with_exposed_provenance_mut(start)
        }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        let class = size_class(layout);
        // SAFETY: the block is unused now, and large enough for an address.
        unsafe {
            *block.cast() = (*header()).free[class];
            (*header()).free[class] = block.expose_provenance();
        }
    }
}

/// Creates the heap, before the first allocation.
pub(super) fn create() {
    let protection = (PROT_READ | PROT_WRITE).into();
    let flags = (MAP_PRIVATE | MAP_FIXED_NOREPLACE | MAP_ANONYMOUS | MAP_NORESERVE).into();
    // SAFETY: the call replaces no memory.
    unsafe { call(SYS_MMAP, [HEAP.start, SIZE, protection, flags, u64::MAX, 0]) }
        .expect("the kernel refused to reserve 2 GiB of address space");
    disable_huge_pages(HEAP.start, SIZE);

    // SAFETY: the memory is new, and zero is valid for the other fields.
    unsafe { (*header()).end = HEAP.start as usize + size_of::<Header>() };
}

/// Returns the heap's high-water mark, in bytes.
pub(crate) fn used() -> u64 {
    // SAFETY: the header always exists.
    unsafe { (*header()).end as u64 - HEAP.start }
}
