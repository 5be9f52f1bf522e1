//! The real processor, memory and kernel.
//!
//! Other modules contain unsafe code only to call the unsafe functions of these modules.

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

/// The addresses of the loader's code and static variables. `layout.ld` has the same start.
pub(super) const LOADER: Range<u64> = 0x6000_0000..0x6100_0000;

/// The addresses of the loader's heap.
pub(super) const HEAP: Range<u64> = 0x5020_0000_0000..0x5020_8000_0000;

/// The addresses at which a process saves its [checkpoint].
pub(super) const BACKUP: Range<u64> = 0x5021_0000_0000..0x5021_1000_0000;

/// The addresses of the [preloaded](preload) parts of files.
pub(super) const PRELOADED: Range<u64> = 0x5022_0000_0000..0x5022_8000_0000;

/// The addresses of the regions that have made room for another process of the node.
pub(super) const PARKING: Range<u64> = 0x5040_0000_0000..0x5140_0000_0000;

/// The first address that the kernel may use for the stack of the loader.
pub(super) const KERNEL_AREA: u64 = 0x6800_0000_0000;
