//! A test that a system is deterministic.

use std::fmt::Write;

use modelfuzz_adapter::cluster::System;
use modelfuzz_adapter::schedule::{Rng, Schedule};
use modelfuzz_adapter::trace::Trace;
use modelfuzz_adapter::{Options, Target};
use modelfuzz_engine::scheduler::Random;

/// The number of schedules for each number of nodes.
const SCHEDULES: u64 = 60;

/// Checks that equal schedules have equal traces, on a new system and on a system that has run
/// other schedules.
///
/// The command `check-target` also compares executions in different processes.
pub fn check_determinism(target: &dyn Target, options: &Options) {
    for nodes in [3, 5] {
        let options = Options {
            nodes,
            ..options.clone()
        };
        let mut used = target.system(&options).unwrap();

        for seed in 0..SCHEDULES {
            let schedule = schedule(seed);
            let mut new = target.system(&options).unwrap();
            assert_eq!(
                trace(&mut *used, &schedule),
                trace(&mut *new, &schedule),
                "schedule {seed} with {nodes} nodes"
            );
        }
    }
}

/// Runs random schedules on one system. Returns the applied choices and the events of each schedule
/// as text.
///
/// Systems that start slowly use this function instead of [`check_determinism`], and compare two
/// results.
pub fn random_traces(target: &dyn Target, options: &Options, schedules: u64) -> Vec<String> {
    let mut system = target.system(options).unwrap();
    (0..schedules)
        .map(|seed| trace(&mut *system, &schedule(seed)))
        .collect()
}

fn schedule(seed: u64) -> Schedule {
    Random::with_macros(10).schedule(&mut Rng::new(seed), 60)
}

/// Returns the applied choices and the events of an execution as text.
fn trace(system: &mut dyn System, schedule: &Schedule) -> String {
    let mut text = String::new();
    let mut trace = Trace::new();
    system.reset(&mut trace);

    for choice in &schedule.0 {
        let applied = system.apply(*choice, &mut trace);
        writeln!(text, "{applied:?}").unwrap();
        for event in trace.drain(..) {
            writeln!(text, "  {event}").unwrap();
        }
    }

    text
}
