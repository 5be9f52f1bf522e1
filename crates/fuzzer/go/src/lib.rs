//! Runs unmodified Go programs as nodes of the simulated cluster.
//!
//! The program is compiled to WebAssembly with `GOOS=wasip1 GOARCH=wasm go build
//! -buildmode=c-shared`. On that platform Go is single-threaded and relies on its host for time,
//! random numbers and sleeping. A node that uses goroutines, timers and `select` is therefore
//! deterministic, and its state can be saved and restored.
//!
//! The program imports the `modelfuzz` Go package from `sdk/go`. Load it as a [`Program`] and pass
//! it to `Simulation::foreign` in the `modelfuzz` crate.
//!
//! ```no_run
//! # mod modelfuzz { pub use modelfuzz_go as go; }
//! use std::path::Path;
//!
//! use modelfuzz::go::Program;
//!
//! let wasm = std::fs::read("node.wasm")?;
//! // SAFETY: only this program writes compiled programs to the directory.
//! let program = unsafe { Program::load(&wasm, Path::new("target")) }?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod cache;
mod jumps;
mod machine;
mod machines;
mod memory;
mod module;
mod node;
mod program;
mod system;
mod values;
mod world;

pub use program::Program;
