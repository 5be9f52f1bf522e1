//! Checks that a system is deterministic.

use std::fmt::Write;

use modelfuzz_core::schedule::{Rng, Schedule};
use modelfuzz_core::system::{Movement, System};
use modelfuzz_core::trace::{Event, Trace};
use modelfuzz_core::{Options, Target};
use modelfuzz_engine::execution::Observer;
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::scheduler::Random;
use modelfuzz_engine::search::Search;

/// The number of schedules per cluster size.
const SCHEDULES: u64 = 60;

/// Checks that a schedule produces the same trace on a fresh system as on one that has run other
/// schedules.
///
/// The `check-target` subcommand also compares executions across processes.
pub fn check_determinism(target: &dyn Target, options: &Options) {
    for nodes in [3, 5] {
        let mut options = options.clone();
        options.nodes = nodes;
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

/// Checks that a search produces the same events and messages whether it runs alone or alongside
/// another in the same process.
pub fn check_parallel_searches<T: Target>(create: fn() -> T, schedules: u64) {
    let search = || transcripts(&create(), schedules);
    let alone = search();

    std::thread::scope(|scope| {
        for thread in [scope.spawn(search), scope.spawn(search)] {
            for (number, transcript) in thread.join().unwrap().iter().enumerate() {
                assert_eq!(*transcript, alone[number], "schedule {number}");
            }
        }
    });
}

fn transcripts(target: &dyn Target, schedules: u64) -> Vec<Transcript> {
    let options = target.defaults();
    let mut runner = Runner::new(target, &options).unwrap();
    let mut search = Search::new(&mut runner, CoverageSource::default());
    let mut totals = runner.new_totals();

    let mut transcripts = Vec::new();
    for seed in 0..schedules {
        let (schedule, _) = search
            .run_next(&mut runner, &mut totals, usize::MAX, seed)
            .unwrap();

        let mut transcript = Transcript::default();
        runner.run(&schedule, &mut transcript).unwrap();
        transcripts.push(transcript);
    }
    transcripts
}

#[derive(Debug, Default, PartialEq)]
struct Transcript {
    events: Vec<Event>,
    movements: Vec<Movement>,
}

impl Observer for Transcript {
    fn watches_messages(&self) -> bool {
        true
    }

    fn movement(&mut self, movement: &Movement) {
        self.movements.push(movement.clone());
    }

    fn event(&mut self, event: &Event) {
        self.events.push(event.clone());
    }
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
