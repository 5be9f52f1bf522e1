//! Checkpoints the loader itself, and finds the pages that a forked process has dirtied.
//!
//! The [`rewind`](crate::simulation::rewind) module builds on this to reset a process.

use core::arch::naked_asm;
use core::ops::Range;
use core::sync::atomic::Ordering::Relaxed;
use core::sync::atomic::{AtomicBool, AtomicU64};
use core::{ptr, slice};

use super::kernel::{Descriptor, address, call, try_call};
use super::{BACKUP, HEAP, heap};
use crate::disk::PAGE;
use crate::simulation::linux::*;

/// The space reserved for the loader's stack at the start of [`BACKUP`], in bytes.
const STACK_ROOM: u64 = 1 << 16;

/// The first address above the loader's stack.
pub(super) static STACK_END: AtomicU64 = AtomicU64::new(0);

/// The stack pointer at the checkpoint.
static SAVED_STACK: AtomicU64 = AtomicU64::new(0);

/// The address of the saved heap, which follows the server's saved pages.
static SAVED_HEAP: AtomicU64 = AtomicU64::new(0);

/// The size of the saved heap, in bytes.
static SAVED_HEAP_SIZE: AtomicU64 = AtomicU64::new(0);

const BACKUP_PAGES: usize = ((BACKUP.end - BACKUP.start) / PAGE) as usize;

/// For each heap page, whether it may differ from the saved copy.
static DIRTY_HEAP: [AtomicBool; BACKUP_PAGES] = [const { AtomicBool::new(false) }; BACKUP_PAGES];

fn pointer(address: u64) -> *mut u8 {
    ptr::with_exposed_provenance_mut(address as usize)
}

/// A memory area that survives rewinds. A process has at most one.
#[derive(Debug)]
pub(crate) struct Backup {
    /// The first unused address.
    end: u64,
}

impl Backup {
    /// Maps an empty backup. Fails if this process or its original has made one before.
    pub(crate) fn new() -> Result<Backup, Errno> {
        let length = BACKUP.end - BACKUP.start;
        let protection = (PROT_READ | PROT_WRITE).into();
        let flags = (MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED_NOREPLACE).into();

        // SAFETY: the first call replaces no memory, and the advice changes no bytes.
        unsafe {
            try_call(
                SYS_MMAP,
                [BACKUP.start, length, protection, flags, u64::MAX, 0],
            )?;
            let _ = call(SYS_MADVISE, [BACKUP.start, length, MADV_HUGEPAGE.into()]);
        }
        Ok(Backup {
            end: BACKUP.start + STACK_ROOM,
        })
    }

    /// Returns a copy of some bytes. Fails if the backup is full.
    pub(crate) fn add(&mut self, bytes: &[u8]) -> Result<&'static [u8], Errno> {
        let copy = pointer(self.reserve(bytes.len() as u64)?);
        // SAFETY: the memory is never unmapped, and nothing else writes to this part.
        unsafe {
            ptr::copy_nonoverlapping(bytes.as_ptr(), copy, bytes.len());
            Ok(slice::from_raw_parts(copy, bytes.len()))
        }
    }

    fn reserve(&mut self, length: u64) -> Result<u64, Errno> {
        if length > BACKUP.end - self.end {
            return Err(ENOMEM);
        }

        self.end += length;
        Ok(self.end - length)
    }

    /// Saves the loader's heap, stack and registers. Fails if they do not fit.
    ///
    /// Like `fork`, this function returns more than once: first false, then true after every call
    /// to [`restore_loader`].
    ///
    /// # Safety
    ///
    /// A later return restores only the heap, the stack and the general registers. The code after
    /// the call must not rely on other state, unless the caller of [`restore_loader`] restores it.
    pub(crate) unsafe fn save_loader(mut self) -> Result<bool, Errno> {
        let size = heap::used();
        SAVED_HEAP.store(self.reserve(size)?, Relaxed);
        SAVED_HEAP_SIZE.store(size, Relaxed);

        // SAFETY: the backup has room for the heap. At each return, the heap and the stack are
        // equal to those at the call. The caller is responsible for all other state.
        Ok(unsafe { save_registers() })
    }
}

/// Pushes the callee-saved registers and calls [`save_memory`].
#[unsafe(naked)]
unsafe extern "C" fn save_registers() -> bool {
    naked_asm!(
        ".irp name, rbp, rbx, r12, r13, r14, r15, rax",
        "    push \\name",
        ".endr",
        "mov rdi, rsp",
        "call {save_memory}",
        "add rsp, 7 * 8",
        "xor eax, eax",
        "ret",
        save_memory = sym save_memory,
    )
}

/// Copies the heap and the stack to the backup.
///
/// # Safety
///
/// `stack` must be the caller's stack pointer, and [`SAVED_HEAP`] must have room for the heap.
unsafe extern "C" fn save_memory(stack: u64) {
    let stack_size = STACK_END.load(Relaxed) - stack;
    assert!(stack_size <= STACK_ROOM, "the loader's stack is too large");
    SAVED_STACK.store(stack, Relaxed);

    let (heap, heap_size) = (SAVED_HEAP.load(Relaxed), SAVED_HEAP_SIZE.load(Relaxed));
    // SAFETY: the backup has room for both parts, and nothing writes to it later.
    unsafe {
        ptr::copy_nonoverlapping(pointer(stack), pointer(BACKUP.start), stack_size as usize);
        ptr::copy_nonoverlapping(pointer(HEAP.start), pointer(heap), heap_size as usize);

        // A stray pointer in the server must not affect later executions.
        let length = BACKUP.end - BACKUP.start;
        call(SYS_MPROTECT, [BACKUP.start, length, PROT_READ.into()]).expect("it is mapped");
    }
}

/// Makes [`Backup::save_loader`] return again.
///
/// # Safety
///
/// The process must have the mappings that it had at the checkpoint. The restored
/// [`Memory`](super::memory::Memory) accesses them without a further check.
pub(crate) unsafe fn restore_loader(page_map: PageMap) -> ! {
    let stack = SAVED_STACK.load(Relaxed);
    assert!(stack != 0, "the loader was saved");

    find_dirty_heap(page_map);

    let (heap, heap_size) = (SAVED_HEAP.load(Relaxed), SAVED_HEAP_SIZE.load(Relaxed));
    for offset in (0..heap_size).step_by(PAGE as usize) {
        if DIRTY_HEAP[(offset / PAGE) as usize].load(Relaxed) {
            let length = PAGE.min(heap_size - offset) as usize;
            // SAFETY: no active function continues, so nothing uses the old heap.
            unsafe {
                ptr::copy_nonoverlapping(
                    pointer(heap + offset),
                    pointer(HEAP.start + offset),
                    length,
                )
            };
        }
    }

    // SAFETY: nothing uses the old stack either.
    unsafe { restore_stack(stack, BACKUP.start, STACK_END.load(Relaxed) - stack) }
}

/// Records which pages of the saved heap the loader has dirtied since its last `fork`. Most of a
/// large heap holds the disk and does not change.
pub(crate) fn find_dirty_heap(page_map: PageMap) {
    let end = HEAP.start + SAVED_HEAP_SIZE.load(Relaxed).next_multiple_of(PAGE);
    let result = page_map.visit(HEAP.start..end, |address, state| {
        if state.may_be_dirty() {
            DIRTY_HEAP[((address - HEAP.start) / PAGE) as usize].store(true, Relaxed);
        }
    });
    result.expect("pagemap was readable for the server's pages");
}

/// Copies the saved stack back, and returns from [`save_registers`]. Signals have their own stack.
#[unsafe(naked)]
unsafe extern "C" fn restore_stack(stack: u64, saved: u64, size: u64) -> ! {
    naked_asm!(
        "mov rsp, rdi",
        "mov rcx, rdx",
        "rep movsb",
        ".irp name, rax, r15, r14, r13, r12, rbx, rbp",
        "    pop \\name",
        ".endr",
        "mov eax, 1",
        "ret",
    )
}

/// A page's state; see proc_pid_pagemap(5).
#[derive(Clone, Copy, Debug)]
pub(crate) struct PageState(u64);

impl PageState {
    const EXCLUSIVE: u64 = 1 << 56;
    const FILE: u64 = 1 << 61;
    const SWAPPED: u64 = 1 << 62;
    const PRESENT: u64 = 1 << 63;

    /// Returns whether the page's contents may differ from those of a fresh mapping.
    pub(crate) fn has_content(self) -> bool {
        self.0 & (Self::PRESENT | Self::SWAPPED) != 0 && self.0 & Self::FILE == 0
    }

    /// Returns whether this process may have written to the page since its last `fork`.
    /// Copy-on-write makes a page exclusively mapped on the first write.
    pub(crate) fn may_be_dirty(self) -> bool {
        self.0 & (Self::EXCLUSIVE | Self::SWAPPED) != 0 && self.0 & Self::FILE == 0
    }
}

/// An open `/proc/self/pagemap`, which describes the process that opened it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PageMap(Descriptor);

impl PageMap {
    /// Opens the file. Fails if it does not exist or does not reveal dirty pages.
    pub(crate) fn open() -> Result<PageMap, Errno> {
        let map = PageMap(Descriptor::open(b"/proc/self/pagemap")?);

        // This process has just written to its stack.
        let page = address(&map) / PAGE * PAGE;
        let mut is_shown = false;
        let result = map.visit(page..page + PAGE, |_, state| {
            is_shown = state.may_be_dirty();
        });

        if result.is_err() || !is_shown {
            map.close();
            return Err(ENOSYS);
        }
        Ok(map)
    }

    pub(crate) fn close(self) {
        self.0.close();
    }

    /// Calls a function for each page in a range, possibly skipping pages that were never used.
    pub(crate) fn visit(
        self,
        range: Range<u64>,
        mut function: impl FnMut(u64, PageState),
    ) -> Result<(), Errno> {
        let mut buffer = [0_u64; 1024];
        for start in range.clone().step_by(buffer.len() * PAGE as usize) {
            let count = buffer.len().min(((range.end - start) / PAGE) as usize);
            let states = &mut buffer[..count];

            let (size, offset) = (size_of_val(states) as u64, start / PAGE * 8);
            let arguments = [self.0.0, address(states.as_mut_ptr()), size, offset];
            // SAFETY: the kernel writes only to the slice.
            if unsafe { call(SYS_PREAD64, arguments) }? != size {
                return Err(EIO);
            }

            let all = states.iter().fold(0, |all, state| all | state);
            if all & (PageState::PRESENT | PageState::SWAPPED) != 0 {
                for (index, state) in (0..).zip(states) {
                    function(start + index * PAGE, PageState(*state));
                }
            }
        }
        Ok(())
    }
}
