//! Stack traces, core dumps and exported data directories for debugging servers.
//!
//! A debugger that attaches to a server sees only the loader, which holds the threads and the
//! files. Instead, the loader describes the process, and these modules write the standard formats.

mod core_file;
pub(crate) mod crash_report;
mod directories;
pub(crate) mod elf;
pub(crate) mod exit_signature;
mod stack;
mod unwind;
pub(crate) mod warnings;

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

pub(crate) use core_file::write_cores;
pub(crate) use directories::write_directories;
pub(crate) use stack::Stack;

fn as_path(bytes: &[u8]) -> &Path {
    Path::new(OsStr::from_bytes(bytes))
}
