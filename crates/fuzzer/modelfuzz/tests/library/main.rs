//! Tests the library through its public API.
//!
//! Tests that use `assert_sometimes!` have their own binaries, because every simulation in a binary
//! reports all of that binary's assertions.

mod aborts;
mod connections;
mod controls;
mod corpus;
mod determinism;
mod diagnosis;
mod directories;
mod events;
mod fault_budget;
mod jobs;
mod late_messages;
mod liveness;
mod local_minima;
mod lock;
mod mistakes;
mod observations;
mod operations;
mod options;
mod reports;
mod resources;
mod situations;
mod sizes;
mod slow_tests;
mod state;
mod statics;
mod store;
mod stored_failures;
mod test_runner;
mod timers;

use std::path::{Path, PathBuf};

/// Lists the files in a directory by name, without its subdirectories.
fn files(directory: impl AsRef<Path>) -> Vec<PathBuf> {
    let entries = directory.as_ref().read_dir().expect("the directory exists");
    let mut paths = Vec::from_iter(entries.flatten().map(|entry| entry.path()));

    paths.retain(|path| path.is_file());
    paths.sort();
    paths
}
