//! A description of a server process, from which the controller builds stack traces and core dumps.

#![allow(
    missing_docs,
    reason = "each variant's documentation covers its fields"
)]

use alloc::vec::Vec;

use crate::disk::InodeId;
use crate::encoding::{encode_enum, encode_struct};

/// The general-purpose registers and flags, ordered like `gregs` in `ucontext_t`.
pub type Registers = [u64; 18];

/// A process, excluding its memory contents.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Image {
    /// The simulated process ID.
    pub pid: u32,
    /// The executable's path, as the server sees it.
    pub program: Vec<u8>,
    /// The arguments, each null-terminated.
    pub command_line: Vec<u8>,
    /// The auxiliary vector, as alternating types and values.
    pub auxiliary_vector: Vec<u64>,
    /// The `siginfo_t` of the most recently delivered signal.
    pub last_signal: Vec<u8>,
    /// The threads, starting with the one that ran last.
    pub threads: Vec<Thread>,
    /// The mappings, in address order.
    pub mappings: Vec<Mapping>,
}

/// A thread's registers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Thread {
    /// The simulated thread ID.
    pub id: u32,
    pub registers: Registers,
    /// The `fs` segment base.
    pub thread_pointer: u64,
    /// The x87 and SSE registers, in `fxsave` format.
    pub float_registers: Vec<u8>,
}

/// A contiguous range of pages with the same attributes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mapping {
    pub start: u64,
    pub end: u64,
    /// The end of the pages that can be read. A mapping can be much longer than its file.
    pub readable_end: u64,
    /// The `PROT_*` flags, as for `mmap`.
    pub protection: u32,
    pub file: Option<File>,
    /// The file offset of the first byte.
    pub offset: u64,
}

/// A mapped file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct File {
    /// The path as the server sees it, or empty if the file has been unlinked.
    pub path: Vec<u8>,
    pub origin: Origin,
}

/// Where a [`File`]'s contents are stored.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// A file on the host, identified by its host path.
    Real { path: Vec<u8> },
    /// A file on the node's disk.
    Disk { inode: InodeId },
}

encode_struct!(Image {
    pid,
    program,
    command_line,
    auxiliary_vector,
    last_signal,
    threads,
    mappings
});

encode_struct!(Thread {
    id,
    registers,
    thread_pointer,
    float_registers
});

encode_struct!(Mapping {
    start,
    end,
    readable_end,
    protection,
    file,
    offset
});

encode_struct!(File { path, origin });

encode_enum!(Origin {
    0 => Real { path },
    1 => Disk { inode },
});
