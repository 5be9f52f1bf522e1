//! Measures how many operators the search suggests correctly for the targets of this project.
//!
//! The search sees executions of one seed, without the mapping modules of the spec. Then its result is compared with the real operators on
//! executions of another seed. Each target needs its feature:
//! `cargo test -p modelfuzz-experiments --features raft_rs,openraft --test mapping`.
//! Targets in C and Go define the same functions, so a build can have only one of them.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::print_stderr,
    reason = "tests panic and print"
)]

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
    /// Whether the search also succeeds quickly without the names of events and fields.
    without_names: bool,
}

const RUNS: u64 = 250;
const CHOICES: usize = 60;

/// Seeds that were not used to tune the search: for the search and for the comparison.
const SEEDS: [(u64, u64); 2] = [(3, 4), (5, 6)];

static CASES: &[Case] = &[
    #[cfg(feature = "canary")]
    Case {
        target: &canary_target::Canary,
        options: &[],
        hidden: &[],
        least: [3, 0],
        without_names: true,
    },
    #[cfg(feature = "two_phase_commit")]
    Case {
        target: &two_phase_commit_target::TwoPhaseCommit,
        options: &[],
        hidden: &[],
        least: [14, 0],
        without_names: true,
    },
    #[cfg(feature = "micro_raft")]
    Case {
        target: &micro_raft_target::MicroRaft,
        options: &[],
        hidden: &[],
        least: [16, 0],
        without_names: false,
    },
    #[cfg(feature = "omnipaxos")]
    Case {
        target: &omnipaxos_target::OmniPaxos,
        options: &[],
        hidden: &[],
        least: [16, 0],
        without_names: false,
    },
    #[cfg(feature = "raft_rs")]
    Case {
        target: &raft_rs_target::RaftRs,
        options: &[("ignore-bug", "next_index_not_above_match")],
        hidden: &["RaftEvents"],
        least: [15, 3],
        without_names: true,
    },
    #[cfg(feature = "openraft")]
    Case {
        target: &openraft_target::OpenRaft,
        options: &[("ignore-bug", "late_entries")],
        hidden: &["RaftEvents"],
        least: [12, 3],
        without_names: true,
    },
    #[cfg(feature = "c_raft")]
    Case {
        target: &c_raft_target::CRaft,
        options: &[
            ("patch-bug", "success_echoes_last_index"),
            (
                "ignore-bug",
                "old_term_committed,next_index_not_above_match,refusal_reads_as_success",
            ),
        ],
        hidden: &["RaftEvents", "CRaft", "DiskSynced"],
        least: [10, 4],
        without_names: false,
    },
    #[cfg(feature = "c_register")]
    Case {
        target: &c_register_target::CRegister,
        options: &[],
        hidden: &[],
        least: [5, 0],
        without_names: true,
    },
    #[cfg(feature = "etcd_raft")]
    Case {
        target: &etcd_raft_target::EtcdRaft,
        options: &[],
        hidden: &["RaftEvents"],
        least: [10, 3],
        without_names: false,
    },
    #[cfg(feature = "redis_raft")]
    Case {
        target: &redis_raft_target::RedisRaft,
        options: &[(
            "ignore-bug",
            "commit_past_request,next_index_not_above_match",
        )],
        hidden: &["RaftEvents", "RedisRaft"],
        least: [10, 3],
        without_names: false,
    },
];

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

    /// Records random executions. Returns `None` if the system is not in the build.
    fn record(&self, seed: u64) -> Option<Recording> {
        let options = self.options();
        let mut execution = Execution::new(self.target, &options).ok()?;
        let mut recorder = Recorder::new(self.target.ignored_events());
        let mut rng = Rng::new(seed);
        for _ in 0..RUNS {
            let schedule = Random::with_macros(10).schedule(&mut rng, options.choices);
            recorder.begin();
            let _ = execution.run(&schedule, &mut recorder);
        }
        Some(recorder.finish())
    }

    /// Checks that at least four fifths of the suggested operators are correct: of all kinds of events, and of those that are
    /// not simply the action with their name.
    fn check(&self, with_names: bool, seeds: (u64, u64)) {
        let name = self.target.name();
        let Some((seen, others)) = self.record(seeds.0).zip(self.record(seeds.1)) else {
            eprintln!("SKIPPED: {name} is not in the build");
            return;
        };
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
fn most_operators_are_correct() {
    for seeds in SEEDS {
        CASES.iter().for_each(|case| case.check(true, seeds));
    }
}

#[test]
fn most_operators_are_correct_without_names() {
    CASES
        .iter()
        .filter(|case| case.without_names)
        .for_each(|case| case.check(false, SEEDS[0]));
}
