//! Measures steps per second for a Raft spec as large as etcd's, using raft-rs events: `cargo
//! bench -p raft_rs_target --bench model`.
//!
//! The benchmark records the events of random schedules and checks them again: `steps` without
//! invariants, and `invariants` with the invariants and the view. The benchmark then runs
//! the fuzzer's search for a minute and prints its memory usage. An argument selects
//! benchmarks by name.

#![expect(
    clippy::disallowed_methods,
    reason = "a benchmark reads its command line and the clock"
)]

use std::time::{Duration, Instant};

use cpu_time::ThreadTime;
use modelfuzz_core::schedule::{Rng, Schedule};
use modelfuzz_core::trace::Event;
use modelfuzz_core::{Options, SpecFiles, Target};
use modelfuzz_engine::execution::{Execution, Observer};
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::model::Model;
use modelfuzz_engine::scheduler::Random;
use modelfuzz_engine::search::Search;
use raft_rs_target::simulation;

/// The percentage of macros in random schedules. It matches the command-line default.
const MACROS: u8 = 10;

fn options() -> Options {
    let mut options = simulation().defaults();
    options.extra.insert(
        "allow-bug".to_owned(),
        "next_index_not_above_match".to_owned(),
    );
    options
}

fn draw(seed: u64, choices: usize) -> Schedule {
    Random::with_macros(MACROS).schedule(&mut Rng::new(seed), choices)
}

/// Records the events of executions.
#[derive(Default)]
struct Events(Vec<Event>);

impl Observer for Events {
    fn event(&mut self, event: &Event) {
        self.0.push(event.clone());
    }
}

/// Returns the events of random schedules.
fn record(traces: u64) -> Vec<Vec<Event>> {
    let options = options();
    let mut execution =
        Execution::new(&simulation(), &options).unwrap_or_else(|error| panic!("{error}"));

    let mut recorded = Vec::new();
    for seed in 0..traces {
        let mut events = Events::default();
        let end = execution.run(&draw(seed, options.max_choices), &mut events);
        end.unwrap_or_else(|failure| panic!("{failure}"));
        recorded.push(events.0);
    }
    recorded
}

/// Removes invariants and the view from a spec configuration.
fn without_invariants(mut spec: SpecFiles) -> SpecFiles {
    let config = spec.files.iter_mut().find(|(name, _)| *name == spec.config);
    let (_, text) = config.expect("the spec has a configuration");

    let mut kept = Vec::new();
    let mut skips_section = false;
    for line in text.lines() {
        // A keyword in capitals starts a section.
        if let Some(word) = line.split_whitespace().next()
            && word.chars().all(char::is_uppercase)
        {
            skips_section = matches!(word, "INVARIANT" | "INVARIANTS" | "VIEW");
        }
        if !skips_section {
            kept.push(line);
        }
    }

    *text = kept.join("\n");
    spec
}

/// Checks all events several times and prints the steps per second.
fn steps(what: &str, files: &SpecFiles, traces: &[Vec<Event>], rounds: usize) {
    let options = options();
    let profile = simulation()
        .profile(&options)
        .expect("the options are valid");
    let mut model = Model::load(files, &profile.ignored_events, &options)
        .unwrap_or_else(|error| panic!("{}", error.render()));

    // The fastest round is the least disturbed by other processes.
    let mut least = Duration::MAX;
    for _ in 0..rounds {
        let events: Vec<Vec<Event>> = traces.to_vec();
        let start = ThreadTime::now();
        for trace in events {
            check_events(&mut model, trace).unwrap_or_else(|finding| panic!("{finding}"));
        }
        least = least.min(start.elapsed());
    }

    let count: usize = traces.iter().map(Vec::len).sum();
    let each = least.as_nanos() as f64 / count as f64;
    println!(
        "{what:<12} {each:>8.0} ns a step {:>12.0} a second; {} fallbacks",
        1e9 / each,
        model.fallbacks()
    );
}

fn check_events(
    model: &mut Model,
    trace: Vec<Event>,
) -> Result<(), modelfuzz_engine::failure::Failure> {
    model.begin(&mut ())?;
    for event in trace {
        model.step(event, &mut ())?;
    }
    Ok(())
}

/// Runs the search without libFuzzer.
fn fuzz(duration: Duration) {
    let options = options();
    let mut execution =
        Execution::new(&simulation(), &options).unwrap_or_else(|error| panic!("{error}"));
    let mut search = Search::new(
        &simulation(),
        &options,
        CoverageSource::Model,
        &mut execution,
    );

    let start = Instant::now();
    let before = resident();
    let mut count = 0;
    while start.elapsed() < duration {
        count += 1;
        let mut plan = search.plan(&[], options.max_choices, count);
        let end = search.run(&mut execution, &mut plan, &mut |_, _| {});
        end.unwrap_or_else(|finding| panic!("{finding}"));
    }

    println!(
        "fuzzed {count} executions in {} s, {} KiB",
        duration.as_secs(),
        resident().saturating_sub(before)
    );
}

/// Returns the memory of this process in KiB.
fn resident() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").expect("Linux has this file");
    let (_, rest) = status.split_once("VmRSS:").expect("the status has VmRSS");
    let (size, _) = rest.split_once("kB").expect("the size has a unit");
    size.trim().parse().expect("the size is a number")
}

fn main() {
    // `cargo test` also runs benchmarks to check that they work.
    let quick = std::env::args().any(|arg| arg == "--test");
    let (traces, rounds, time) = if quick { (2, 2, 0) } else { (300, 10, 60) };
    let selected = std::env::args().skip(1).find(|arg| !arg.starts_with("--"));
    let is_selected = |what: &str| {
        selected
            .as_deref()
            .is_none_or(|selected| what.contains(selected))
    };

    let traces = record(traces);
    let files = Target::spec(&simulation(), &options()).unwrap_or_else(|error| panic!("{error}"));
    let runs = [
        ("steps", without_invariants(files.clone())),
        ("invariants", files),
    ];

    for (what, files) in runs.iter().filter(|(what, _)| is_selected(what)) {
        steps(what, files, &traces, rounds);
    }
    if is_selected("fuzzed") {
        fuzz(Duration::from_secs(time));
    }
}
