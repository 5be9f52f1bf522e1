//! Tells an allocator's reads of the clock from those of a node.
//!
//! A cluster gets `tick` choices once a node has read the clock. mimalloc and jemalloc read it whenever they consider
//! releasing memory, which depends on earlier executions, so their reads must not count. They are recognised by the
//! functions on the stack, which [`learn`] collects by making the allocator work.

use std::cell::Cell;
use std::ffi::{c_int, c_void};
use std::hint::black_box;
use std::sync::OnceLock;
use std::time::Duration;

use modelfuzz_core::environment::{self, Clock};

/// The number of functions that are remembered, and of the frames that are examined.
const MAX_FUNCTIONS: usize = 64;
const MAX_FRAMES: usize = 24;

/// The functions through which the allocator has read the clock.
static ALLOCATOR: OnceLock<Functions> = OnceLock::new();

thread_local! {
    /// The functions that have been on the stack during a read, while this thread is learning.
    static SEEN: Cell<Option<Functions>> = const { Cell::new(None) };
}

unsafe extern "C" {
    fn _Unwind_Backtrace(
        visit: extern "C" fn(*mut c_void, *mut c_void) -> c_int,
        data: *mut c_void,
    ) -> c_int;
    fn _Unwind_GetRegionStart(frame: *mut c_void) -> usize;
}

/// A set of functions' addresses. It is used inside the allocator, and so cannot allocate.
#[derive(Clone, Copy)]
pub(super) struct Functions {
    addresses: [usize; MAX_FUNCTIONS],
    len: usize,
}

impl Functions {
    const NONE: Functions = Functions {
        addresses: [0; MAX_FUNCTIONS],
        len: 0,
    };

    pub fn on_stack() -> Functions {
        extern "C" fn visit(frame: *mut c_void, data: *mut c_void) -> c_int {
            // SAFETY: the unwinder passes a frame, and the pointer from below.
            let (functions, address) = unsafe {
                (
                    &mut *data.cast::<Functions>(),
                    _Unwind_GetRegionStart(frame),
                )
            };
            functions.insert(address);
            c_int::from(functions.len >= MAX_FRAMES)
        }

        let mut functions = Functions::NONE;
        // SAFETY: `visit` expects this pointer.
        unsafe { _Unwind_Backtrace(visit, (&raw mut functions).cast()) };
        functions
    }

    fn all(&self) -> &[usize] {
        &self.addresses[..self.len]
    }

    pub fn has(&self, function: *const ()) -> bool {
        self.all().contains(&function.addr())
    }

    fn insert(&mut self, address: usize) {
        if self.len < MAX_FUNCTIONS && !self.all().contains(&address) {
            self.addresses[self.len] = address;
            self.len += 1;
        }
    }
}

/// Finds out how the allocator reads the clock, unless that is known.
pub(crate) fn learn() {
    ALLOCATOR.get_or_init(|| {
        // Most allocators never read the clock, and should not cost every process thousands of page faults.
        if readers_during(probe).all().is_empty() {
            return Functions::NONE;
        }

        // The stack of any other read has our own functions and their callers, and perhaps those of `std`.
        let others = readers_during(read_clocks);

        let mut allocator = Functions::NONE;
        for address in readers_during(allocate).all() {
            if !others.all().contains(address) {
                allocator.insert(*address);
            }
        }
        allocator
    });
}

#[inline(never)]
fn readers_during(work: fn()) -> Functions {
    let _environment = environment::enter(Some(Clock::Own(Duration::ZERO)));
    SEEN.set(Some(Functions::NONE));
    black_box(work)();
    SEEN.take().expect("nothing else ends the learning")
}

#[expect(clippy::disallowed_methods, reason = "these clocks are simulated")]
fn read_clocks() {
    black_box((std::time::Instant::now(), std::time::SystemTime::now()));
}

/// Makes an allocator consider releasing memory, which it does after large blocks or after many.
fn probe() {
    for size in [1 << 24].into_iter().chain([1 << 16; 1 << 12]) {
        black_box(Vec::<u8>::with_capacity(size));
    }
}

/// Fills and frees blocks of all sizes, without touching their memory.
fn allocate() {
    probe();
    for size in (4..=24).step_by(2).map(|bits| 1_usize << bits) {
        let count = ((32 << 20) / size).min(1 << 11);
        black_box(Vec::from_iter(
            (0..count).map(|_| Vec::<u8>::with_capacity(size)),
        ));
    }
}

/// Returns whether the current read of the clock comes from the allocator, if that makes a difference.
pub(super) fn is_reading() -> bool {
    if let Some(mut seen) = SEEN.get() {
        for address in Functions::on_stack().all() {
            seen.insert(*address);
        }
        SEEN.set(Some(seen));
        return true;
    }

    let allocator = ALLOCATOR.get().map_or(&[][..], Functions::all);
    !allocator.is_empty()
        && environment::notices_next_read()
        && (Functions::on_stack().all().iter()).any(|address| allocator.contains(address))
}
