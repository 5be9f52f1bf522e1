//! Every oracle finds a bug that no other oracle finds, and accepts a system without bugs.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

mod toy;

use std::collections::BTreeMap;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Rng;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::scheduler::Random;

use toy::{BUGS, Toy};

/// The number of random schedules for each bug.
const EXECUTIONS: u64 = 2_000;

/// Runs random schedules with all oracles. Returns the number of failures that each oracle finds.
fn failures(bug: Option<&str>) -> BTreeMap<&'static str, u64> {
    let mut options = Toy.defaults();
    options.injected_bug = bug.map(str::to_owned);
    let mut runner = Runner::new(&Toy, &options).unwrap();

    let mut failures = BTreeMap::new();
    for seed in 0..EXECUTIONS {
        let schedule = Random::choices().schedule(&mut Rng::new(seed), options.max_choices);
        if let Some(failure) = runner.run(&schedule, &mut ()).unwrap() {
            *failures.entry(failure.signature.oracle).or_default() += 1;
        }
    }

    failures
}

#[test]
fn all_oracles_accept_a_correct_system() {
    assert_eq!(failures(None), BTreeMap::new());
}

#[test]
#[ignore = "slow"]
fn each_bug_is_found_by_one_oracle() {
    for (bug, description) in BUGS {
        let failures = failures(Some(bug));
        let oracles: Vec<&str> = failures.keys().copied().collect();

        // Each bug is named after its oracle.
        assert_eq!(oracles, [bug], "{description}: {failures:?}");
        assert!(failures[bug] > EXECUTIONS / 100, "{bug}: {failures:?}");
    }
}
