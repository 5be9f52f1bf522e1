//! Tests the library through its public API.
//!
//! Tests that use `assert_sometimes!` have their own binaries, because every simulation in a binary
//! reports all of that binary's assertions.

mod connections;
mod determinism;
mod events;
mod liveness;
mod lock;
mod observations;
mod operations;
mod options;
mod resources;
mod situations;
mod state;
mod store;
mod stored_failures;
mod test_runner;
mod timers;
