//! The description of a process of a server, from which the controller makes stacks and core files.

#![allow(missing_docs, reason = "the text of each variant explains its fields")]

use alloc::vec::Vec;

use crate::disk::InodeId;
use crate::encoding::{encode_enum, encode_struct};

/// The general registers and the flags, in the order of `gregs` in `ucontext_t`.
pub type Registers = [u64; 18];

/// A process without the content of its memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Image {
    /// The simulated id of the process.
    pub pid: u32,
    /// The path of the program, as the server sees it.
    pub program: Vec<u8>,
    /// The arguments, each with a zero at its end.
    pub command_line: Vec<u8>,
    /// The kinds and values of the auxiliary vector, in turn.
    pub auxiliary_vector: Vec<u64>,
    /// The `siginfo_t` of the signal that has arrived last.
    pub last_signal: Vec<u8>,
    /// The threads. The thread that has run last comes first.
    pub threads: Vec<Thread>,
    /// The mappings, in the order of their addresses.
    pub mappings: Vec<Mapping>,
}

/// The registers of a thread.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Thread {
    /// The simulated id.
    pub id: u32,
    pub registers: Registers,
    /// The base of the segment `fs`.
    pub thread_pointer: u64,
    /// The registers of x87 and SSE, as `fxsave` writes them.
    pub float_registers: Vec<u8>,
}

/// Pages with the same properties.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mapping {
    pub start: u64,
    pub end: u64,
    /// The end of the pages that can be read. A mapping can be much longer than its file.
    pub readable_end: u64,
    /// The rights, as for `mmap`.
    pub protection: u32,
    pub file: Option<File>,
    /// The position of the first byte in the file.
    pub offset: u64,
}

/// A mapped file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct File {
    /// The path that the server sees. It is empty if the server has removed the file.
    pub path: Vec<u8>,
    pub origin: Origin,
}

/// The place of the content of a [`File`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// The real file with this real path.
    Real { path: Vec<u8> },
    /// A file on the disk of the node.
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
