//! The modelfuzz engine, which runs schedules on a target and checks every event against its TLA+
//! spec.
//!
//! 1. The [`search`] plans a schedule, and a [`scheduler`] makes its new choices.
//! 2. An [`execution`] applies each choice to the system and collects the events.
//! 3. The [model](modelfuzz_conformance) checks the events against the spec. An [`oracle`] can add checks without a
//!    spec.
//! 4. An [`observer`] sees each choice, event and state. The [`features`] of the states guide the
//!    search.
//! 5. After a failure, [`rerun`] shows which choices have led to it.
//!
//! The engine reads no clock and runs nothing concurrently, so a schedule always produces the same
//! result.

pub mod controls;
pub mod directed;
pub mod edits;
pub mod execution;
pub mod failure;
pub mod features;
#[cfg(target_os = "linux")]
pub mod leaks;
pub mod observer;
pub mod oracle;
pub mod own_thread;
pub mod panics;
pub mod prune;
pub mod rerun;
pub mod runner;
pub mod scheduler;
pub mod search;
pub mod state_counter;
pub mod totals;
mod unknown_name;
pub mod verdict;

pub use unknown_name::UnknownName;
