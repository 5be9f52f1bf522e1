//! Creates the schedulers for a target.

use modelfuzz_core::operation::Operations;
use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::schedule::{Call, Choice, Rng, Schedule};
use modelfuzz_core::search::{FeatureSource, Mix, SearchPolicy, WeightedScheduler};
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::Trace;
use modelfuzz_core::{Disabled, Profile, Target};

use super::allowed::Allowed;
use super::{DefaultPolicy, Kinds, Scheduler};

/// Creates the schedulers of a target's search policy, and keeps them from drawing disabled choices.
#[derive(Debug)]
pub struct Factory {
    policy: Box<dyn SearchPolicy>,
    kinds: Kinds,
    /// The operations, if schedulers draw calls.
    operations: Option<Operations>,
    disabled: Disabled,
}

impl Factory {
    /// Prepares the schedulers for a target.
    pub fn new(target: &dyn Target, profile: &Profile) -> Factory {
        let faults = target.description().faults;
        Factory::with_policy(target.search_policy(profile), faults, profile)
    }

    /// Prepares the schedulers of a policy, or of the default policy.
    pub(crate) fn with_policy(
        policy: Option<Box<dyn SearchPolicy>>,
        faults: FaultTable,
        profile: &Profile,
    ) -> Factory {
        Factory {
            policy: policy.unwrap_or_else(|| Box::new(DefaultPolicy::new(faults, profile))),
            kinds: Kinds::new(faults, &profile.not_drawn()),
            operations: profile.draws_calls().then(|| profile.operations.clone()),
            disabled: profile.disabled.clone(),
        }
    }

    /// Creates the search's schedulers and settings for a cluster of `nodes` nodes.
    pub fn mix(&self, nodes: u8) -> Mix {
        let mut mix = self.policy.mix(nodes);
        for entry in std::mem::take(&mut mix.schedulers) {
            let scheduler = self.without_disabled(entry.scheduler);
            mix.schedulers
                .push(WeightedScheduler { scheduler, ..entry });
        }
        mix
    }

    /// Returns the kinds of choice that schedulers draw.
    pub(crate) fn kinds(&self) -> &Kinds {
        &self.kinds
    }

    /// Creates the policy's own source of features, if it has one.
    pub(crate) fn features(&self) -> Option<Box<dyn FeatureSource>> {
        self.policy.features()
    }

    fn without_disabled(&self, inner: Box<dyn Scheduler>) -> Box<dyn Scheduler> {
        if self.disabled.is_empty() {
            return inner;
        }

        let disabled = self.disabled.clone();
        Box::new(Allowed { inner, disabled })
    }

    /// Returns whether a choice may appear only in hand-written schedules, but an execution would still apply it.
    /// The system need not survive a disabled optional fault or a zero-weight operation.
    pub(crate) fn is_only_for_replay(&self, choice: Choice) -> bool {
        let is_turned_off = match (choice, &self.operations) {
            (Choice::Fault(fault), _) => self.kinds.is_turned_off(fault),
            (Choice::Call { call, .. }, Some(operations)) => has_no_weight(call, operations),
            _ => false,
        };
        is_turned_off && !self.disabled.contains(choice)
    }

    /// Creates a scheduler of independent choices and macros.
    pub(crate) fn random_scheduler(&self) -> Box<dyn Scheduler> {
        self.without_disabled(self.policy.random_scheduler())
    }

    /// Draws a whole schedule of independent choices and macros. No system runs.
    pub fn random_schedule(&self, rng: &mut Rng, length: usize) -> Schedule {
        let mut scheduler = self.random_scheduler();
        scheduler.begin(length, None, rng);
        let mut choices = Vec::from_iter((0..length).map(|_| scheduler.next(&UnknownSystem, rng)));

        self.policy.end_random_schedule(&mut choices, rng);
        Schedule(choices)
    }
}

fn has_no_weight(call: Call, operations: &Operations) -> bool {
    let position = operations.position_of(call);
    position.is_some_and(|position| operations[position].weight == 0)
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
    use modelfuzz_core::Variant;
    use modelfuzz_core::schedule::{ChoiceKind, Unsynced};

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
        let factory = Factory::with_policy(None, FaultTable::default(), &profile);

        for (index, entry) in factory.mix(3).schedulers.into_iter().enumerate() {
            let mut scheduler = entry.scheduler;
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

            assert!(text.contains(" keep"), "{index}");
            assert!(!text.contains(" lose") && !text.contains("drop"), "{index}");
        }

        let text = factory.random_schedule(&mut Rng::new(1), 1800).to_string();
        assert!(text.contains(" keep") && !text.contains(" lose") && !text.contains("drop"));
    }
}
