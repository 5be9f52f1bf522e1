//! The heap of the loader, which holds the whole state of a node.
//!
//! The heap is private memory, so a copy of the process is a copy of the node. While a server has
//! children, all its processes share the heap instead. Only the process that has the turn uses it.

use core::alloc::{GlobalAlloc, Layout};
use core::ptr;
use core::sync::atomic::{AtomicU32, Ordering};

use super::HEAP;
use super::kernel::{self, address, call};
use crate::simulation::linux::*;

const SIZE: u64 = HEAP.end - HEAP.start;

/// The maximum alignment of a block, in bytes.
const MAX_ALIGNMENT: usize = 64;

/// The value of the turn that ends all waiting processes.
const NOBODY: u32 = u32::MAX;

/// The first bytes of the heap.
struct Header {
    /// The first address that was never allocated.
    end: usize,
    /// The first free block of 2^index bytes, or 0. Each free block starts with the next address.
    free: [usize; 64],
    is_shared: bool,
    /// The simulated id of the process that may run.
    turn: AtomicU32,
}

fn header() -> *mut Header {
    ptr::with_exposed_provenance_mut(HEAP.start as usize)
}

/// An allocator with blocks whose sizes are powers of two.
pub(super) struct Heap;

fn size_class(layout: Layout) -> usize {
    let size = layout.size().max(layout.align()).max(16);
    size.next_power_of_two().trailing_zeros() as usize
}

// SAFETY: blocks do not overlap, and only one thread of one process uses the heap at a time.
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

fn map(at: u64, flags: u32) -> u64 {
    let protection = (PROT_READ | PROT_WRITE).into();
    let flags = (flags | MAP_ANONYMOUS | MAP_NORESERVE).into();
    // SAFETY: no caller passes MAP_FIXED, so the call replaces no memory.
    unsafe { call(SYS_MMAP, [at, SIZE, protection, flags, u64::MAX, 0]) }
        .expect("the kernel refuses to reserve 2 GiB of addresses")
}

/// Creates the heap, before the first allocation.
pub(super) fn create() {
    map(HEAP.start, MAP_PRIVATE | MAP_FIXED_NOREPLACE);
    // SAFETY: the memory is new, and zero is valid for the other fields.
    unsafe { (*header()).end = HEAP.start as usize + size_of::<Header>() };
}

/// Returns the number of bytes at the start of the heap that were ever allocated.
pub(crate) fn used() -> u64 {
    // SAFETY: the header always exists.
    unsafe { (*header()).end as u64 - HEAP.start }
}

/// Makes the heap shared or private, without a change of its addresses.
///
/// Processes that still wait for their turn end when the heap becomes private.
pub(crate) fn set_shared(is_shared: bool) {
    // SAFETY: the new memory has the same bytes at the same addresses, so references stay valid.
    // The turn goes to no other process.
    unsafe {
        if (*header()).is_shared == is_shared {
            return;
        }
        (*header()).is_shared = is_shared;
        if !is_shared {
            pass_turn(NOBODY);
        }

        let copy = map(HEAP.end, if is_shared { MAP_SHARED } else { MAP_PRIVATE });
        let target = ptr::with_exposed_provenance_mut::<u8>(copy as usize);
        ptr::copy_nonoverlapping(header().cast(), target, used() as usize);

        let flags = (MREMAP_MAYMOVE | MREMAP_FIXED).into();
        call(SYS_MREMAP, [copy, SIZE, SIZE, flags, HEAP.start]).expect("the heap can be replaced");
    }
}

fn turn() -> &'static AtomicU32 {
    // SAFETY: the header always exists, and this field is only used through shared references.
    unsafe { &(*header()).turn }
}

/// Lets another process use the heap.
///
/// # Safety
///
/// Unless `to` is [`NOBODY`], this process must not use the heap until it has the turn again.
unsafe fn pass_turn(to: u32) {
    turn().store(to, Ordering::SeqCst);
    // SAFETY: the kernel does not change the word.
    let _ = unsafe {
        call(
            SYS_FUTEX,
            [address(turn()), FUTEX_WAKE.into(), i32::MAX as u64],
        )
    };
}

/// Waits while other processes work on `state`.
///
/// # Safety
///
/// The condition of [`switch_process`] applies.
unsafe fn wait_for_turn<T>(state: &mut T, own: u32) {
    // The compiler must assume that the system calls change the state.
    ptr::from_mut(state).expose_provenance();

    loop {
        let current = turn().load(Ordering::SeqCst);
        if current == own {
            return;
        }
        if current == NOBODY {
            kernel::exit();
        }
        // SAFETY: the kernel only reads the word.
        let _ = unsafe {
            call(
                SYS_FUTEX,
                [address(turn()), FUTEX_WAIT.into(), current.into(), 0],
            )
        };
    }
}

/// Lets the process `to` work on `state` until the process `own` has the turn again.
///
/// # Safety
///
/// The other processes change and free the values that `state` owns. So no active function may hold
/// another reference to these values.
#[inline(never)]
pub(crate) unsafe fn switch_process<T>(state: &mut T, own: u32, to: u32) {
    ptr::from_mut(state).expose_provenance();
    // SAFETY: the wait does not use the heap. The caller is responsible for the references.
    unsafe {
        pass_turn(to);
        wait_for_turn(state, own);
    }
}

/// Copies this process with its heap, as a sibling. Returns the real id of the copy, and `None` in
/// the copy. Panics if the heap is shared.
pub(crate) fn copy_process() -> Option<i32> {
    // SAFETY: the header always exists.
    let is_shared = unsafe { (*header()).is_shared };
    assert!(!is_shared, "a copy of a node needs its own heap");

    // SAFETY: the heap is private.
    unsafe { kernel::fork(true) }
}

/// Creates the real process for `child`, which works on the same `state` when it has the turn.
/// Returns true in the new process.
///
/// # Safety
///
/// No active function may later use or free a value on the heap, except through `state`. Both
/// processes would own this value.
#[inline(never)]
pub(crate) unsafe fn fork<T>(state: &mut T, own: u32, child: u32, is_first: bool) -> bool {
    set_shared(true);
    turn().store(own, Ordering::SeqCst);

    // All processes are real children of the first process, so they end exactly when it ends.
    // SAFETY: the child waits for its turn before it uses the heap.
    let is_child = unsafe { kernel::fork(!is_first) }.is_none();
    if is_child {
        // SAFETY: the caller uses the heap only through `state`.
        unsafe { wait_for_turn(state, child) };
    }
    is_child
}

/// Ends this process, and gives the turn and the `state` to another process.
pub(crate) fn exit_to<T>(state: &mut T, to: u32) -> ! {
    ptr::from_mut(state).expose_provenance();
    // SAFETY: the process ends without a use of the heap.
    unsafe { pass_turn(to) };
    kernel::exit()
}
