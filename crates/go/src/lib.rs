//! Runs unmodified Go programs as nodes of the simulated cluster.
//!
//! Go compiles the program to WebAssembly with `GOOS=wasip1 GOARCH=wasm go build
//! -buildmode=c-shared`. There, Go has one thread, and it asks its host for the time, for random
//! numbers and for sleep. So a node with goroutines, timers and `select` is deterministic, and its
//! state can be saved and restored.
//!
//! The program uses the Go package `modelfuzz` in `sdk/go`. [`Program`] is the compiled program.
//! Pass it to `Simulation::foreign` of the crate `modelfuzz`.
//!
//! ```no_run
//! # mod modelfuzz { pub use modelfuzz_go as go; }
//! use std::path::Path;
//!
//! use modelfuzz::go::Program;
//!
//! let wasm = std::fs::read("node.wasm")?;
//! // SAFETY: only this program writes compiled programs to the folder.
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
