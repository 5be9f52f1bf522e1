//! The loader runs a server inside its own process and emulates all of the server's system calls.
//!
//! The crate is compiled twice. As a library, it provides the controller in `modelfuzz-server` with
//! the [`protocol`], the [`disk`] model and the embedded `PROGRAM`. As that executable, it runs
//! without the standard library. See README.md for the design.
//!
//! The crate requires x86_64 Linux and is empty on all other platforms.

#![cfg_attr(not(test), no_std)]
#![cfg_attr(program, no_main)]
#![cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
#![deny(unsafe_code)]

extern crate alloc;

pub use modelfuzz_disk::{self as disk, encoding};

pub mod image;
pub mod protocol;

// Only the executable needs the remaining modules, but tests and lints also compile them.
#[cfg(any(program, test, clippy))]
#[cfg_attr(not(program), allow(dead_code))]
mod simulation;

/// The loader executable.
#[cfg(not(program))]
pub const PROGRAM: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/loader"));
