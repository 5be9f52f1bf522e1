//! The search policy for servers: their schedulers, the share of each, and their own features.
//!
//! A scheduler is a stack of up to three layers:
//!
//! 1. [`Outages`], [`Aimed`], [`Bursts`], [`FaultFree`] or one of the engine's schedulers decides on faults and ticks,
//!    and on when clients act.
//! 2. [`ServerCalls`] draws the operations and arguments of the calls.
//! 3. [`Recovery`] repairs the cluster when calls stop succeeding.
//!
//! All of them rely on ticks that run the whole cluster and deliver its messages.

mod aimed;
mod bursts;
mod calls;
mod fault_free;
mod features;
mod groups;
mod outages;
mod rare_lines;
mod recovery;
mod refusals;
mod replies;
mod subjects;
#[cfg(test)]
mod toy;

use modelfuzz_core::Profile;
use modelfuzz_core::schedule::{Choice, Configuration, Rng};
use modelfuzz_core::search::{FeatureSource, Mix, Scheduler, SearchPolicy, WeightedScheduler};
use modelfuzz_core::system::StableCheck;
use modelfuzz_engine::scheduler::{Kinds, Random, Swarm};

use crate::system::fault_table;
use aimed::Aimed;
use bursts::Bursts;
use calls::ServerCalls;
use fault_free::FaultFree;
use features::ServerFeatures;
use outages::Outages;
use recovery::{Recovery, end_with_repair};

/// How a scheduler makes its choices.
#[derive(Clone, Copy, Debug)]
enum Algorithm {
    /// Phases in which only some faults and some links are used.
    Swarm,
    /// A few choices, and then a tick in which the whole cluster runs.
    Outages,
    /// Faults timed to coincide with calls and rare log lines.
    Aimed,
    /// Many calls and few faults.
    Bursts,
    /// Only calls, and hardly any time.
    FaultFree,
}

/// The algorithms, with their weights for tails and for new schedules.
const WEIGHTS: [(Algorithm, u32, u32); 4] = [
    (Algorithm::Swarm, 30, 15),
    (Algorithm::Outages, 25, 30),
    (Algorithm::Aimed, 45, 55),
    (Algorithm::FaultFree, 5, 15),
];

/// The same for a large API, whose bugs mostly need many calls and few faults. An execution without faults is
/// so cheap that the others still get about half of the time.
const WEIGHTS_WITH_GROUPS: [(Algorithm, u32, u32); 4] = [
    (Algorithm::Bursts, 60, 80),
    (Algorithm::Outages, 15, 5),
    (Algorithm::Aimed, 25, 15),
    (Algorithm::FaultFree, 1200, 1200),
];

/// The search policy for one cluster file.
#[derive(Debug)]
pub(crate) struct ServerPolicy {
    kinds: Kinds,
    /// Present if schedulers draw calls.
    calls: Option<ServerCalls>,
    has_groups: bool,
    checks_replicas: bool,
}

impl ServerPolicy {
    pub fn new(profile: &Profile) -> ServerPolicy {
        let operations = &profile.operations;
        let mut obligations = profile.obligations.iter();
        ServerPolicy {
            checks_replicas: obligations.any(|it| it.name == StableCheck::Replicas.name()),
            kinds: Kinds::new(fault_table(), &profile.not_drawn()),
            calls: profile.draws_calls().then(|| ServerCalls::new(operations)),
            has_groups: operations.have_groups(),
        }
    }

    fn create(&self, algorithm: Algorithm, nodes: u8) -> Box<dyn Scheduler> {
        let kinds = &self.kinds;
        match algorithm {
            Algorithm::Swarm => self.with_recovery(Box::new(Swarm::new(nodes, kinds))),
            Algorithm::Outages => self.with_recovery(Box::new(Outages::new(kinds))),

            // These plan their own repairs.
            Algorithm::Aimed => self.with_calls(Box::new(Aimed::new(nodes, kinds))),
            Algorithm::Bursts => self.with_calls(Box::new(Bursts::new(kinds))),
            Algorithm::FaultFree => self.with_calls(Box::new(FaultFree::new(self.checks_replicas))),
        }
    }

    fn with_calls(&self, scheduler: Box<dyn Scheduler>) -> Box<dyn Scheduler> {
        match &self.calls {
            Some(calls) => calls.add_to(scheduler),
            None => scheduler,
        }
    }

    /// Adds calls, and the repairs that let them succeed.
    fn with_recovery(&self, scheduler: Box<dyn Scheduler>) -> Box<dyn Scheduler> {
        match &self.calls {
            Some(calls) => Box::new(Recovery::new(calls.add_to(scheduler))),
            None => scheduler,
        }
    }

    /// Returns an algorithm's [cost](WeightedScheduler::cost).
    fn cost(&self, algorithm: Algorithm) -> usize {
        // Each tick of an outage runs every node many times. Calls are cheap, and take the place of
        // many other choices.
        match algorithm {
            Algorithm::Outages if self.calls.is_some() => 2,
            Algorithm::Outages => 4,
            Algorithm::Aimed if self.calls.is_none() => 4,
            _ => 1,
        }
    }
}

impl SearchPolicy for ServerPolicy {
    fn mix(&self, nodes: u8) -> Mix {
        let weights = if self.has_groups {
            WEIGHTS_WITH_GROUPS
        } else {
            WEIGHTS
        };

        let mut schedulers = Vec::new();
        for (algorithm, tail_weight, new_weight) in weights {
            let is_fault_free = matches!(algorithm, Algorithm::FaultFree);
            if is_fault_free && self.calls.is_none() {
                continue;
            }

            schedulers.push(WeightedScheduler {
                scheduler: self.create(algorithm, nodes),
                tail_weight,
                new_weight,
                cost: self.cost(algorithm),
                is_fault_free,
            });
        }

        Mix {
            tails_per_prefix: 4,
            tail_lengths: [20, 28, 40, 100],
            length_percents: &[100],
            option_percents: Configuration::FEW_OPTIONS,
            // A tick delivers all messages, so hardly any are pending.
            release_percent: 0,
            schedulers,
        }
    }

    fn random_scheduler(&self) -> Box<dyn Scheduler> {
        self.with_recovery(Box::new(Random::of(&self.kinds)))
    }

    fn end_random_schedule(&self, choices: &mut [Choice], rng: &mut Rng) {
        // The scheduler has seen no events, so it cannot tell whether calls are pending.
        if self.calls.is_some() {
            end_with_repair(choices, rng);
        }
    }

    fn features(&self) -> Option<Box<dyn FeatureSource>> {
        Some(Box::new(ServerFeatures::new()))
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::operation::{Operation, Operations};
    use modelfuzz_core::schedule::{ChoiceKind, Unsynced};
    use modelfuzz_core::{Disabled, Variant};
    use modelfuzz_engine::scheduler::Factory;

    use super::toy::Idle;
    use super::*;
    use crate::Server;

    /// Returns a profile with one operation in this group, and without optional faults.
    fn profile(group: Option<&'static str>) -> Profile {
        let mut operation = Operation::new("get");
        operation.group = group.map(Into::into);

        let faults = fault_table().rows();
        Profile {
            operations: Operations::new([operation]).unwrap(),
            unused: Vec::from_iter(faults.map(|(position, _)| ChoiceKind::Fault(position))),
            ..Profile::default()
        }
    }

    #[test]
    fn no_scheduler_draws_a_choice_that_is_disabled() {
        for group in [None, Some("reads")] {
            let profile = Profile {
                disabled: Disabled {
                    kinds: vec![ChoiceKind::Drop],
                    variants: vec![Variant::Crash(Unsynced::Lost)],
                    ..Disabled::default()
                },
                ..profile(group)
            };

            let mut mix = Factory::new(&Server, &profile).mix(3);
            for (index, entry) in mix.schedulers.iter_mut().enumerate() {
                let rng = &mut Rng::new(1);

                let mut text = String::new();
                for _ in 0..30 {
                    entry.scheduler.begin(60, None, rng);
                    for _ in 0..60 {
                        text += &entry.scheduler.next(&Idle, rng).to_string();
                    }
                }

                assert_eq!(
                    text.contains(" keep"),
                    !entry.is_fault_free,
                    "{group:?} {index}"
                );
                assert!(
                    !text.contains(" lose") && !text.contains("drop"),
                    "{group:?} {index}"
                );
            }
        }
    }

    #[test]
    fn a_random_schedule_has_calls_and_ends_with_a_repair() {
        let factory = Factory::new(&Server, &profile(None));
        let schedule = factory.random_schedule(&mut Rng::new(1), 100);

        let kinds = Vec::from_iter(schedule.0.iter().map(|choice| choice.kind()));
        assert!(kinds.contains(&ChoiceKind::Call));
        assert_eq!(
            kinds[97..],
            [ChoiceKind::Heal, ChoiceKind::Restart, ChoiceKind::Tick]
        );
    }
}
