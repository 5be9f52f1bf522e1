//! Creates the schedulers for a target.

use modelfuzz_core::schedule::{Choice, ChoiceKind, Rng, Schedule};
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::Trace;
use modelfuzz_core::{Description, Disabled, Profile};

use super::aimed::Aimed;
use super::allowed::Allowed;
use super::bursts::Bursts;
use super::calls::Calls;
use super::outages::Outages;
use super::recovery::{Recovery, end_with_repair};
use super::rounds::Rounds;
use super::swarm::Swarm;
use super::{Kinds, Random, Scheduler};

/// The percentage of draws that are macros in [`Algorithm::Random`].
const MACRO_PERCENT: u8 = 10;

/// How a scheduler makes its choices.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Algorithm {
    /// Independent choices and macros.
    Random,
    /// Phases in which only some faults and some links are used.
    Swarm,
    /// Rounds in which one node acts, and a group of nodes exchanges the resulting messages.
    Rounds,
    /// A few choices, and then a tick in which the whole cluster runs.
    Outages,
    /// Faults timed to coincide with calls and rare log lines.
    Aimed,
    /// Many calls and few faults.
    Bursts,
}

/// Creates schedulers that draw a target's calls and faults, excluding disabled choices.
#[derive(Clone, Debug)]
pub struct Factory {
    kinds: Kinds,
    calls: Option<Calls>,
    /// Whether schedulers repair the cluster and wait for replies, so that more calls succeed.
    recovers: bool,
    disabled: Disabled,
}

impl Factory {
    /// Prepares the schedulers for a target.
    pub fn new(description: &Description, profile: &Profile) -> Factory {
        let unused = profile.not_drawn();
        let has_calls = !profile.operations.is_empty() && !unused.contains(&ChoiceKind::Call);

        Factory {
            kinds: Kinds::new(description.faults, &unused),
            calls: has_calls.then(|| Calls::new(profile.operations.clone())),
            recovers: has_calls && description.runtime.ticks_deliver_messages(),
            disabled: profile.disabled.clone(),
        }
    }

    /// Creates a scheduler for a cluster of `nodes` nodes.
    pub fn create(&self, algorithm: Algorithm, nodes: u8) -> Box<dyn Scheduler> {
        let kinds = &self.kinds;
        let mut scheduler: Box<dyn Scheduler> = match algorithm {
            Algorithm::Random => Box::new(Random::with_macros(MACRO_PERCENT).with_faults(kinds)),
            Algorithm::Swarm => Box::new(Swarm::new(nodes, kinds)),
            Algorithm::Rounds => Box::new(Rounds::new(nodes, kinds)),
            Algorithm::Outages => Box::new(Outages::new(kinds)),
            Algorithm::Aimed => Box::new(Aimed::new(nodes, kinds)),
            Algorithm::Bursts => Box::new(Bursts::new(kinds)),
        };

        if let Some(calls) = &self.calls {
            scheduler = calls.add_to(scheduler);
        }
        // These two plan their own repairs.
        if self.recovers && !matches!(algorithm, Algorithm::Aimed | Algorithm::Bursts) {
            scheduler = Box::new(Recovery::new(scheduler));
        }
        if !self.disabled.is_empty() {
            scheduler = Box::new(Allowed {
                inner: scheduler,
                disabled: self.disabled.clone(),
            });
        }
        scheduler
    }

    /// Returns whether a choice may appear only in hand-written schedules. The system need not
    /// survive a disabled optional fault or a zero-weight operation.
    pub(crate) fn is_turned_off(&self, choice: Choice) -> bool {
        match (choice, &self.calls) {
            (Choice::Fault(fault), _) => self.kinds.is_turned_off(fault),
            (Choice::Call { call, .. }, Some(calls)) => calls.is_turned_off(call),
            _ => self.disabled.contains(choice),
        }
    }

    /// Returns whether a choice is disabled, but an execution would still apply it.
    pub(crate) fn is_only_for_replay(&self, choice: Choice) -> bool {
        self.is_turned_off(choice) && !self.disabled.contains(choice)
    }

    /// Returns the cost of one of an algorithm's choices relative to an ordinary choice. The search
    /// shortens the algorithm's schedules by this factor.
    pub(crate) fn relative_cost(&self, algorithm: Algorithm) -> usize {
        // Each tick of an outage runs every node many times. Calls are cheap, and take the place of
        // many other choices.
        match algorithm {
            Algorithm::Outages if self.calls.is_some() => 2,
            Algorithm::Outages => 4,
            Algorithm::Aimed if self.calls.is_none() => 4,
            _ => 1,
        }
    }

    /// Draws a whole schedule with [`Algorithm::Random`]. No system runs.
    pub fn random_schedule(&self, rng: &mut Rng, length: usize) -> Schedule {
        let mut scheduler = self.create(Algorithm::Random, UnknownSystem.nodes());
        scheduler.begin(length, None, rng);
        let mut choices = Vec::from_iter((0..length).map(|_| scheduler.next(&UnknownSystem, rng)));

        // The scheduler has seen no events, so it cannot tell whether calls are pending.
        if self.recovers {
            end_with_repair(&mut choices, rng);
        }
        Schedule(choices)
    }
}

/// A placeholder system for drawing schedules ahead of time.
struct UnknownSystem;

impl System for UnknownSystem {
    /// Returns a multiple of all usual sizes. The real system takes operands modulo its own size.
    fn nodes(&self) -> u8 {
        240
    }

    fn reset(&mut self, _: &mut Trace) {}

    fn apply(&mut self, _: Choice, _: &mut Trace) -> Applied {
        Applied::Skipped
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::operation::{Operation, Operations};
    use modelfuzz_core::schedule::Unsynced;
    use modelfuzz_core::{Runtime, Variant};

    use super::*;
    use crate::scheduler::toy::Relay;

    #[test]
    fn no_scheduler_draws_a_choice_that_is_disabled() {
        let profile = Profile {
            disabled: Disabled {
                kinds: vec![ChoiceKind::Drop],
                variants: vec![Variant::Crash(Unsynced::Lost)],
                ..Disabled::default()
            },
            ..Profile::default()
        };
        let factory = Factory::new(&Description::default(), &profile);

        for algorithm in [
            Algorithm::Random,
            Algorithm::Swarm,
            Algorithm::Rounds,
            Algorithm::Outages,
            Algorithm::Aimed,
            Algorithm::Bursts,
        ] {
            let mut scheduler = factory.create(algorithm, 3);
            let rng = &mut Rng::new(1);

            let mut text = String::new();
            for _ in 0..30 {
                let mut system = Relay::new(3);
                scheduler.begin(60, None, rng);
                for _ in 0..60 {
                    let choice = scheduler.next(&system, rng);
                    system.apply(choice, &mut Trace::new());
                    text += &choice.to_string();
                }
            }

            assert!(text.contains(" keep"), "{algorithm:?}");
            assert!(
                !text.contains(" lose") && !text.contains("drop"),
                "{algorithm:?}"
            );
        }
    }

    #[test]
    fn a_random_schedule_for_servers_has_calls_and_ends_with_a_repair() {
        let description = Description {
            runtime: Runtime::Processes,
            ..Description::default()
        };
        let profile = Profile {
            operations: Operations::new([Operation::new("get")]).unwrap(),
            ..Profile::default()
        };

        let schedule = Factory::new(&description, &profile).random_schedule(&mut Rng::new(1), 100);

        let kinds = Vec::from_iter(schedule.0.iter().map(|choice| choice.kind()));
        assert!(kinds.contains(&ChoiceKind::Call));
        assert_eq!(
            kinds[97..],
            [ChoiceKind::Heal, ChoiceKind::Restart, ChoiceKind::Tick]
        );
    }
}
