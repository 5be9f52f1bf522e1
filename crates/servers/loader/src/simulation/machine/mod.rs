//! The host CPU, memory and kernel.
//!
//! Other modules use `unsafe` only to call the unsafe functions defined here.

#![allow(unsafe_code)]

pub(super) mod checkpoint;
pub(super) mod cpu;
pub(super) mod filter;
pub(super) mod heap;
pub(super) mod kernel;
pub(super) mod memory;
pub(super) mod plain;
pub(super) mod preload;
#[cfg(any(program, clippy))]
mod runtime;

use core::ops::Range;

/// The address range for the loader's code and static data. The start must match `layout.ld`.
pub(super) const LOADER: Range<u64> = 0x6000_0000..0x6100_0000;

/// The addresses of the loader's heap.
pub(super) const HEAP: Range<u64> = 0x5020_0000_0000..0x5020_8000_0000;

/// The addresses at which a process saves its [checkpoint].
pub(super) const BACKUP: Range<u64> = 0x5021_0000_0000..0x5021_1000_0000;

/// The address range for [preloaded](preload) file parts.
pub(super) const PRELOADED: Range<u64> = 0x5022_0000_0000..0x5022_8000_0000;

/// The address range for regions moved aside to make room for another of the node's processes.
pub(super) const PARKING: Range<u64> = 0x5040_0000_0000..0x5140_0000_0000;

/// The lowest address that the kernel may use for the loader's stack.
pub(super) const KERNEL_AREA: u64 = 0x6800_0000_0000;
