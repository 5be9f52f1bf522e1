//! Measures how many operators the search suggests correctly for the targets of this project.
//!
//! The search sees executions of one seed, without the mapping modules of the spec. Then its result
//! is compared with the real operators on executions of another seed.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use modelfuzz_adapter::schedule::Rng;
use modelfuzz_adapter::{Options, Target};
use modelfuzz_engine::execution::Execution;
use modelfuzz_engine::scheduler::{Random, Scheduler};
use modelfuzz_experiments::agreement::{Agreement, agreement};
use modelfuzz_experiments::proposal::{Proposal, STEPS};
use modelfuzz_experiments::recording::{Recorder, Recording};

/// A target, and the numbers of correct operators that are expected.
struct Case {
    target: &'static (dyn Target + Sync),
    options: &'static [(&'static str, &'static str)],
    /// Modules and operators that the search must not use.
    hidden: &'static [&'static str],
    /// The minimum number of kinds of events, and of those that need an operator.
    least: [usize; 2],
}

const RUNS: u64 = 250;
const CHOICES: usize = 60;

/// Seeds that were not used to tune the search: for the search and for the comparison.
const SEEDS: [(u64, u64); 2] = [(3, 4), (5, 6)];

impl Case {
    fn options(&self) -> Options {
        let mut options = Options {
            model: false,
            choices: CHOICES,
            ..self.target.defaults()
        };
        let extra = self
            .options
            .iter()
            .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
        options.extra.extend(extra);
        options
    }

    /// Records random executions.
    fn record(&self, seed: u64) -> Recording {
        let options = self.options();
        let mut execution = Execution::new(self.target, &options).unwrap();
        let mut recorder = Recorder::new(self.target.ignored_events());
        let mut rng = Rng::new(seed);

        for _ in 0..RUNS {
            let schedule = Random::with_macros(10).schedule(&mut rng, options.choices);
            recorder.begin();
            execution.run(&schedule, &mut recorder).unwrap();
        }

        recorder.finish()
    }

    /// Checks that at least four fifths of the suggested operators are correct: of all kinds of events, and of those that are
    /// not simply the action with their name.
    fn check(&self, with_names: bool, seeds: (u64, u64)) {
        let name = self.target.name();
        let seen = self.record(seeds.0);
        let others = self.record(seeds.1);
        let files = self.target.spec(&self.options()).unwrap();
        let hidden: Vec<String> = self.hidden.iter().map(|name| (*name).to_owned()).collect();

        let recording = if with_names {
            seen.clone()
        } else {
            seen.anonymous().0
        };
        let proposal = Proposal::new(&files, &hidden, &recording, STEPS).unwrap();
        let agreements = agreement(&files, &proposal, &seen, &others).unwrap();

        let (mut correct, mut all) = ([0, 0], [0, 0]);
        for (operator, (_, agreement)) in proposal
            .kinds
            .iter()
            .zip(&agreements)
            .filter(|(_, (_, one))| one.steps > 0)
        {
            for group in 0..=usize::from(!operator.by_name) {
                all[group] += 1;
                correct[group] += usize::from(agreement.same == agreement.steps);
            }
            if agreement.same < agreement.steps {
                println!(
                    "{name}: {}: {agreement:?}: {}",
                    operator.name,
                    operator.alternatives.join(" || ")
                );
            }
        }

        let count =
            |of: fn(&Agreement) -> usize| agreements.iter().map(|(_, one)| of(one)).sum::<usize>();
        let strict = count(|one| one.also_forbidden) * 100 / count(|one| one.forbidden).max(1);
        println!(
            "{name} {seeds:?}: {correct:?} of {all:?} are correct, {strict} % of forbidden events are forbidden"
        );

        for group in 0..=usize::from(with_names) {
            assert!(
                all[group] >= self.least[group] && correct[group] * 5 >= all[group] * 4,
                "{name}: {correct:?} of {all:?}"
            );
        }
    }
}

#[test]
fn operators_of_the_canary_are_found_with_and_without_names() {
    let case = Case {
        target: &canary_target::Canary,
        options: &[],
        hidden: &[],
        least: [3, 0],
    };

    case.check(true, SEEDS[0]);
    case.check(false, SEEDS[1]);
}

#[test]
fn operators_of_two_phase_commit_are_found() {
    let case = Case {
        target: &two_phase_commit_target::TwoPhaseCommit,
        options: &[],
        hidden: &[],
        least: [14, 0],
    };

    case.check(true, SEEDS[0]);
}

#[test]
#[ignore = "slow: run by .ci/nightly"]
fn the_hidden_mapping_module_of_raft_rs_is_found() {
    let case = Case {
        target: &raft_rs_target::RaftRs,
        options: &[("ignore-bug", "next_index_not_above_match")],
        hidden: &["RaftEvents"],
        least: [15, 3],
    };

    for seeds in SEEDS {
        case.check(true, seeds);
    }
    case.check(false, SEEDS[0]);
}
