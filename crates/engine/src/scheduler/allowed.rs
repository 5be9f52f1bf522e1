//! Keeps the choices that a target leaves out away from the schedules.
//!
//! Most schedulers know the unused kinds of a target. But macros and the novelty scheduler draw all
//! kinds, and no scheduler knows about variants.

use modelfuzz_adapter::LeftOut;
use modelfuzz_adapter::cluster::{Movement, System};
use modelfuzz_adapter::schedule::{Choice, Rng, Schedule};
use modelfuzz_adapter::trace::Event;

use super::{Chooser, Scheduler};
use crate::features::Place;

/// The maximum number of draws in a row, because a target could leave out everything.
const MAX_DRAWS: usize = 100;

/// A chooser or scheduler that draws no choice that is left out.
#[expect(missing_debug_implementations, reason = "a chooser cannot be printed")]
pub struct Allowed<T> {
    inner: T,
    left_out: LeftOut,
}

impl Allowed<Box<dyn Chooser>> {
    /// Wraps a chooser, if any choice is left out.
    pub fn chooser(inner: Box<dyn Chooser>, left_out: &LeftOut) -> Box<dyn Chooser> {
        if left_out.is_empty() {
            return inner;
        }
        let left_out = left_out.clone();
        Box::new(Allowed { inner, left_out })
    }
}

impl Allowed<Box<dyn Scheduler>> {
    /// Wraps a scheduler, if any choice is left out. The scheduler must not look at the system.
    pub fn scheduler(inner: Box<dyn Scheduler>, left_out: &LeftOut) -> Box<dyn Scheduler> {
        if left_out.is_empty() {
            return inner;
        }
        let left_out = left_out.clone();
        Box::new(Allowed { inner, left_out })
    }
}

impl Scheduler for Allowed<Box<dyn Scheduler>> {
    fn schedule(&mut self, rng: &mut Rng, length: usize) -> Schedule {
        let mut choices = Vec::with_capacity(length);
        for _ in 0..MAX_DRAWS {
            let drawn = self.inner.schedule(rng, length - choices.len()).0;
            choices.extend(drawn.iter().filter_map(|new| self.left_out.replace(*new)));
            if choices.len() == length {
                break;
            }
        }

        choices.resize(length, Choice::Heal);
        Schedule(choices)
    }

    fn learns(&self) -> bool {
        self.inner.learns()
    }
}

// A method that is not forwarded would silently get its default.
#[deny(clippy::missing_trait_methods)]
impl Chooser for Allowed<Box<dyn Chooser>> {
    fn begin(&mut self, choices: usize, rng: &mut Rng) {
        self.inner.begin(choices, rng);
    }

    fn focus(&mut self, place: Place) {
        self.inner.focus(place);
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        for _ in 0..MAX_DRAWS {
            if let Some(choice) = self.left_out.replace(self.inner.next(system, rng)) {
                return choice;
            }
            self.inner.skipped();
        }
        Choice::Heal
    }

    fn relative_cost(&self) -> usize {
        self.inner.relative_cost()
    }

    fn skipped(&mut self) {
        self.inner.skipped();
    }

    fn learns(&self) -> bool {
        self.inner.learns()
    }

    fn watches_messages(&self) -> bool {
        self.inner.watches_messages()
    }

    fn movement(&mut self, movement: &Movement) {
        self.inner.movement(movement);
    }

    fn event(&mut self, event: &Event) {
        self.inner.event(event);
    }
}
