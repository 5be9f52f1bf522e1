//! One trial of `bench.py experiment`. libFuzzer keeps the corpus and selects the inputs.
//!
//! ```text
//! TRIAL='micro_raft states all 5 --inject=reads_kept' experiment -seed=1
//! ```
//!
//! The words are the target, the contender, the mutation, the CPU-seconds, and target options. The
//! program prints `sample SECONDS EXECUTIONS STATES EDGES` at intervals, and
//! `failure SECONDS SIGNATURE` for each failure. The first failure ends a trial with an injected
//! bug.
//!
//! The default search makes its choices while the system runs, so each schedule already runs in the
//! mutator, and the fuzz target only sets the counters.

#![no_main]

mod code;
mod measure;
mod pct;
mod trial;

use std::cell::RefCell;
use std::time::Duration;

use libfuzzer_sys::{Corpus, fuzz_crossover, fuzz_mutator, fuzz_target};
use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::features::COUNTERS;
use modelfuzz_engine::search::Mutation;
use modelfuzz_runner::{Settings, parse_options};

use trial::{Contender, Mutations, Trial};

thread_local! {
    /// The trial, and whether its first failure ends it. The value is leaked, because the process
    /// exits while the value is borrowed.
    static TRIAL: &'static (RefCell<Trial>, bool) = Box::leak(Box::new(start()));
}

fuzz_target!(|_bytes: &[u8]| -> Corpus {
    TRIAL.with(|(trial, _)| {
        let features = std::mem::take(&mut trial.borrow_mut().features);
        COUNTERS.set(&features);

        if features.is_empty() {
            Corpus::Reject
        } else {
            Corpus::Keep
        }
    })
});

fuzz_mutator!(
    |data: &mut [u8], size: usize, _max_size: usize, seed: u32| {
        let input = Schedule::from_bytes(&data[..size], usize::MAX);

        let bytes = step(input, seed).to_bytes();
        data[..bytes.len()].copy_from_slice(&bytes);
        bytes.len()
    }
);

// Returning 0 makes libFuzzer fall back to the mutator.
fuzz_crossover!(
    |_first: &[u8], second: &[u8], _out: &mut [u8], _seed: u32| {
        let second = Schedule::from_bytes(second, usize::MAX);
        TRIAL.with(|(trial, _)| trial.borrow_mut().mutator().other_input = second);
        0
    }
);

fn step(input: Schedule, seed: u32) -> Schedule {
    let (trial, stops_at_failure) = TRIAL.with(|trial| *trial);
    let mut trial = trial.borrow_mut();

    let stepped = trial.step(input, u64::from(seed));
    let (schedule, failure) = stepped.unwrap_or_else(|error| panic!("{error}"));

    if let Some(failure) = &failure {
        println!("failure {} {}", trial.measure.seconds(), failure.signature);
    }
    if trial.measure.is_done() || (*stops_at_failure && failure.is_some()) {
        #[expect(
            clippy::disallowed_methods,
            reason = "libFuzzer cannot be told to end a trial"
        )]
        std::process::exit(0);
    }
    schedule
}

#[expect(clippy::disallowed_methods, reason = "libFuzzer owns the arguments")]
fn start() -> (RefCell<Trial>, bool) {
    let text = std::env::var("TRIAL").expect("the variable TRIAL describes the trial");
    let words: Vec<String> = text.split_whitespace().map(str::to_owned).collect();
    let [target, contender, mutation, seconds, options @ ..] = &words[..] else {
        panic!("TRIAL has too few words: {text}");
    };

    let target = target_named(target);
    let options = parse_options(target, options)
        .and_then(|args| Settings::from_args(target, &args))
        .unwrap_or_else(|error| panic!("{error}"))
        .options;

    let limit = Duration::from_secs_f64(seconds.parse().expect("the limit is a number"));
    let (contender, mutation) = (contender_named(contender), mutations_named(mutation));
    let trial = Trial::new(target, &options, contender, mutation, limit);

    let trial = trial.unwrap_or_else(|error| panic!("{error}"));
    (RefCell::new(trial), options.injected_bug.is_some())
}

fn target_named(name: &str) -> &'static dyn Target {
    match name {
        "micro_raft" => Box::leak(Box::new(micro_raft_target::simulation())),
        #[cfg(not(feature = "redis_raft"))]
        "etcd_raft" => Box::leak(Box::new(etcd_raft_target::simulation())),
        #[cfg(feature = "redis_raft")]
        "redis_raft" => Box::leak(Box::new(redis_raft_target::simulation())),
        _ => panic!("no such target: {name}"),
    }
}

fn contender_named(name: &str) -> Contender {
    match name {
        "random" => Contender::Random,
        "pct" => Contender::Pct,
        "code" => Contender::Code,
        "traces" => Contender::Traces,
        "states" => Contender::States,
        "default" => Contender::Default,
        _ => panic!("no such contender: {name}"),
    }
}

fn mutations_named(name: &str) -> Mutations {
    match name {
        "all" => Mutations::All,
        "paper" => Mutations::OfPaper,
        "swap" => Mutations::Only(Mutation::Swap),
        "insert" => Mutations::Only(Mutation::Insert),
        "delete" => Mutations::Only(Mutation::Delete),
        "change" => Mutations::Only(Mutation::Change),
        "crossover" => Mutations::Only(Mutation::CrossOver),
        "bytes" => Mutations::Only(Mutation::Bytes),
        _ => panic!("no such mutation: {name}"),
    }
}
