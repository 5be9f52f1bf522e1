//! Tests that run target binaries as users do.
//!
//! These files form a single test binary, so that cargo links once and runs the tests in parallel.

#![allow(
    clippy::unwrap_used,
    clippy::disallowed_methods,
    reason = "a test panics when it fails"
)]

mod campaign;
mod cargo_fuzz;
mod commands;
mod corpus;
mod dictionary;
mod exit_codes;
mod failures;
mod fuzzing;
mod goals;
mod guidance;
mod interrupted;
mod json;
mod keep_going;
mod leaks;
mod minimize_directory;
#[cfg(feature = "shared_library")]
mod operations;
mod replay_once;
mod runner;
mod security;
mod services;
#[cfg(feature = "shared_library")]
mod shared_library;
mod systems;
#[cfg(feature = "shared_library")]
mod verdict;
