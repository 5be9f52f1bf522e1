//! Filters disabled choices out of schedules.
//!
//! Most schedulers know the unused kinds of a target, but macros and random choices have all
//! kinds, and no scheduler knows about variants.

use modelfuzz_core::Disabled;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, Rng};
use modelfuzz_core::system::System;

use super::{Effect, Scheduler};

/// Caps consecutive draws, in case a target disables everything.
const MAX_DRAWS: usize = 100;

/// A scheduler that never draws a disabled choice.
pub(super) struct Allowed {
    pub inner: Box<dyn Scheduler>,
    pub disabled: Disabled,
}

// A method that is not forwarded would silently fall back to its default.
#[deny(clippy::missing_trait_methods)]
impl Scheduler for Allowed {
    fn begin(&mut self, choices: usize, focus: Option<NodeId>, rng: &mut Rng) {
        self.inner.begin(choices, focus, rng);
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        for _ in 0..MAX_DRAWS {
            if let Some(choice) = self.disabled.replace(self.inner.next(system, rng)) {
                return choice;
            }
            self.inner.observe(Effect::Skipped);
        }
        Choice::Heal
    }

    fn observe(&mut self, effect: Effect<'_>) {
        self.inner.observe(effect);
    }

    fn watches_lines(&self) -> bool {
        self.inner.watches_lines()
    }
}
