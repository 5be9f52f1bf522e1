//! One trial of `bench.py experiment`.
//!
//! ```text
//! TRIAL='micro_raft paper-states 10000 1 --view=FoldedView' experiment -seed=1
//! ```
//!
//! The words are the target, the contender, the number of executions, the number of requests in one
//! of the paper's inputs, and target options. The program prints
//! `sample EXECUTIONS SECONDS STATES EDGES` at intervals, and `failure SIGNATURE` for each failure.
//!
//! Our search makes its choices while the system runs, so every input already runs in libFuzzer's
//! mutator, and the fuzz target only sets the counters.

#![no_main]

mod code;
mod measure;
mod queue;
mod steps;
mod trial;

use std::cell::RefCell;

use libfuzzer_sys::{Corpus, fuzz_mutator, fuzz_target};
use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::features::{COUNTERS, CoverageSource};
use modelfuzz_runner::parse_options;

use queue::{Guide, Queue};
use trial::{Contender, Trial};

thread_local! {
    /// The value is leaked, because the process exits while it is borrowed.
    static TRIAL: &'static RefCell<Trial> = Box::leak(Box::new(RefCell::new(start())));
}

fuzz_target!(|_bytes: &[u8]| -> Corpus {
    TRIAL.with(|trial| {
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

        let bytes = step(&input, seed);
        data[..bytes.len()].copy_from_slice(&bytes);
        bytes.len()
    }
);

/// Runs one input, and returns the bytes that libFuzzer may keep.
fn step(input: &Schedule, seed: u32) -> Vec<u8> {
    let mut trial = TRIAL.with(|trial| *trial).borrow_mut();

    let failure = trial.step(input, u64::from(seed));
    if let Some(failure) = failure.unwrap_or_else(|error| panic!("{error}")) {
        println!("failure {}", failure.signature);
    }

    if trial.measure.is_done() {
        #[expect(
            clippy::disallowed_methods,
            reason = "libFuzzer cannot be told to end a trial"
        )]
        std::process::exit(0);
    }
    trial.schedule.to_bytes()
}

#[expect(clippy::disallowed_methods, reason = "libFuzzer owns the arguments")]
fn start() -> Trial {
    let text = std::env::var("TRIAL").expect("the variable TRIAL describes the trial");
    let words: Vec<String> = text.split_whitespace().map(str::to_owned).collect();
    let [target, contender, executions, requests, options @ ..] = &words[..] else {
        panic!("TRIAL has too few words: {text}");
    };

    let target = target_named(target);
    let mut options = parse_options(target, options)
        .and_then(|args| args.settings(target))
        .unwrap_or_else(|error| panic!("{error}"))
        .options;

    // States of different cluster sizes cannot be compared.
    options.sizes.clear();

    let executions = executions.parse().expect("the executions are a number");
    let requests = requests.parse().expect("the requests are a number");
    let contender = contender_named(contender, requests);
    Trial::new(target, &options, contender, executions).unwrap_or_else(|error| panic!("{error}"))
}

fn target_named(name: &str) -> &'static dyn Target {
    match name {
        "micro_raft" => Box::leak(Box::new(micro_raft_target::simulation())),
        "two_phase_commit" => Box::leak(Box::new(two_phase_commit_target::simulation())),
        #[cfg(not(feature = "redis_raft"))]
        "etcd_raft" => Box::leak(Box::new(etcd_raft_target::simulation())),
        #[cfg(feature = "redis_raft")]
        "redis_raft" => Box::leak(Box::new(redis_raft_target::simulation())),
        _ => panic!("no such target: {name}"),
    }
}

fn contender_named(name: &str, requests: usize) -> Contender {
    let paper = |guide| Contender::Paper(Queue::new(guide), requests);

    match name {
        "paper-random" => paper(Guide::Random),
        "paper-states" => paper(Guide::States),
        "paper-traces" => paper(Guide::Traces),
        "paper-code" => paper(Guide::Code),
        "paper-shuffled" => paper(Guide::Shuffled),
        "schedules-random" => Contender::Schedules(Queue::new(Guide::Random)),
        "schedules-states" => Contender::Schedules(Queue::new(Guide::States)),
        "search-none" => Contender::Search(CoverageSource::None),
        "search-view" => Contender::Search(CoverageSource::View),
        "search-default" => Contender::Search(CoverageSource::default()),
        _ => panic!("no such contender: {name}"),
    }
}
