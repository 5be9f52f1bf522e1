//! Tests of the stable phase.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

mod calls;
mod clocks;
mod first_wait;
mod formulas;
mod livelocks;
mod streams;

use modelfuzz_core::Target;
use modelfuzz_engine::execution::Execution;
use modelfuzz_engine::failure::Failure;

/// Runs a schedule whose choices are separated by semicolons.
fn failure(target: &dyn Target, schedule: &str) -> Option<Failure> {
    let mut execution = Execution::new(target, &target.defaults()).unwrap();
    let text = schedule.replace("; ", "\n");
    let schedule = execution.text_format().parse(&text).unwrap();

    // The second execution must not depend on the first.
    let first = execution.run(&schedule, &mut ()).err();
    assert_eq!(first, execution.run(&schedule, &mut ()).err());
    first
}

/// Returns the failure signature, or an empty string.
fn signature(target: &dyn Target, schedule: &str) -> String {
    failure(target, schedule).map_or_else(String::new, |failure| failure.signature.to_string())
}

fn setup_error(target: &dyn Target) -> String {
    let error = Execution::new(target, &target.defaults()).err();
    error.unwrap().to_string()
}
