//! Measures how many operators the search suggests correctly for the targets of this project.
//!
//! The search sees executions of one seed, without the mapping modules of the spec. Then its result
//! is compared with the real operators on executions of another seed.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use modelfuzz_adapter::schedule::Rng;
use modelfuzz_adapter::{Options, Target};
use modelfuzz_engine::execution::Execution;
use modelfuzz_engine::scheduler::{Random, Scheduler};
use modelfuzz_experiments::agreement::agreement;
use modelfuzz_experiments::proposal::{MAX_STEPS, Proposal};
use modelfuzz_experiments::recording::{Recorder, Recording};

/// A target, and the numbers of operators that must be compared.
struct Case {
    target: &'static (dyn Target + Sync),
    options: &'static [(&'static str, &'static str)],
    /// Modules and operators that the search must not use.
    hidden: &'static [&'static str],
    /// The minimum number of kinds of events.
    min_kinds: usize,
    /// The minimum number of kinds that are not simply the action with their name.
    min_mapped_kinds: usize,
}

/// The numbers of operators that were compared, and that are correct.
#[derive(Debug, Default)]
struct Score {
    compared: usize,
    correct: usize,
}

impl Score {
    fn add(&mut self, is_correct: bool) {
        self.compared += 1;
        self.correct += usize::from(is_correct);
    }

    /// Checks that enough operators were compared, and that four fifths of them are correct.
    #[track_caller]
    fn check(&self, min_compared: usize) {
        assert!(self.compared >= min_compared, "{self:?}");
        assert!(self.correct * 5 >= self.compared * 4, "{self:?}");
    }
}

/// The names of events and fields that the search sees.
#[derive(Clone, Copy, Debug)]
enum Names {
    Original,
    Anonymous,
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
        for &(key, value) in self.options {
            options.extra.insert(key.into(), value.into());
        }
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

    /// Searches for the operators and compares them with the real operators.
    fn check(&self, names: Names, (search_seed, comparison_seed): (u64, u64)) {
        let files = self.target.spec(&self.options()).unwrap();
        let hidden: Vec<String> = self.hidden.iter().map(ToString::to_string).collect();

        let searched = self.record(search_seed);
        let input = match names {
            Names::Original => &searched,
            Names::Anonymous => &searched.anonymous(),
        };
        let proposal = Proposal::new(&files, &hidden, input, MAX_STEPS).unwrap();

        let unseen = self.record(comparison_seed);
        let agreements = agreement(&files, &proposal, &searched, &unseen).unwrap();

        let mut all = Score::default();
        let mut mapped = Score::default();
        for (operator, (name, agreement)) in proposal.operators.iter().zip(&agreements) {
            println!("{name}: {:?}: {agreement:?}", operator.alternatives);
            if agreement.steps == 0 {
                continue;
            }

            let is_correct = agreement.same == agreement.steps;
            all.add(is_correct);
            if !operator.by_name {
                mapped.add(is_correct);
            }
        }

        println!("{names:?} names, seed {search_seed}: {all:?}, mapped: {mapped:?}");
        all.check(self.min_kinds);
        mapped.check(self.min_mapped_kinds);
    }
}

#[test]
fn operators_of_the_canary_are_found_with_and_without_names() {
    let case = Case {
        target: &canary_target::Canary,
        options: &[],
        hidden: &[],
        min_kinds: 3,
        min_mapped_kinds: 0,
    };

    case.check(Names::Original, SEEDS[0]);
    case.check(Names::Anonymous, SEEDS[1]);
}

#[test]
fn operators_of_two_phase_commit_are_found_by_their_names() {
    let case = Case {
        target: &two_phase_commit_target::TwoPhaseCommit,
        options: &[],
        hidden: &[],
        min_kinds: 14,
        min_mapped_kinds: 0,
    };

    case.check(Names::Original, SEEDS[0]);
}

#[test]
#[ignore = "slow: run by .ci/nightly"]
fn the_hidden_mapping_module_of_raft_rs_is_found() {
    let case = Case {
        target: &raft_rs_target::RaftRs,
        options: &[("ignore-bug", "next_index_not_above_match")],
        hidden: &["RaftEvents"],
        min_kinds: 15,
        min_mapped_kinds: 3,
    };

    for seeds in SEEDS {
        case.check(Names::Original, seeds);
    }
    case.check(Names::Anonymous, SEEDS[0]);
}
