//! The loader starts a server in its own process, and carries out all system calls of the server.
//!
//! The crate is compiled twice. As a library, it gives the controller in `modelfuzz-server` the
//! [`protocol`], the model of a [`disk`], and the bytes of the `PROGRAM`. As this program, it runs
//! without the standard library. The file README.md describes the design.
//!
//! The crate needs x86_64 Linux. It is empty on all other systems and processors.

#![cfg_attr(not(test), no_std)]
#![cfg_attr(program, no_main)]
#![cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
#![deny(unsafe_code)]

extern crate alloc;

pub mod disk;
pub mod encoding;
pub mod image;
pub mod protocol;
mod random;

// Only the program needs the other modules. Tests and lints see them, too.
#[cfg(any(program, test, clippy))]
#[cfg_attr(not(program), allow(dead_code))]
mod simulation;

/// The loader as an executable file.
#[cfg(not(program))]
pub const PROGRAM: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/loader"));
