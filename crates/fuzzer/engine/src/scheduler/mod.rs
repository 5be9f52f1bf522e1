//! Schedulers generate the choices in new schedules.
//!
//! A [`Scheduler`] makes one choice at a time, so it can base each choice on the current state of
//! the system. The [`Factory`] creates the schedulers for a target.

mod aimed;
mod allowed;
mod arguments;
mod bursts;
mod calls;
mod factory;
mod groups;
mod kinds;
pub mod macros;
mod outages;
mod random;
mod rare_lines;
mod recovery;
mod refusals;
mod rounds;
mod sessions;
mod swarm;
#[cfg(test)]
mod toy;

pub use factory::{Algorithm, Factory};
pub use kinds::Kinds;
pub use random::Random;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, Rng};
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::Event;

use crate::features::Place;

/// Makes choices while an execution runs.
pub trait Scheduler {
    /// Prepares to make `choices` choices. If the prefix reached a rare feature, `focus` is its
    /// location.
    fn begin(&mut self, choices: usize, focus: Option<Place>, rng: &mut Rng);

    /// Returns the next choice for the current state of the system.
    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice;

    /// Reports an effect of the last choice.
    fn observe(&mut self, _: Effect<'_>) {}

    /// Returns whether the scheduler needs [`Effect::Line`], which takes time.
    fn watches_lines(&self) -> bool {
        false
    }
}

/// An effect of a choice.
#[derive(Clone, Copy, Debug)]
pub enum Effect<'a> {
    /// The execution starts with these choices.
    Prefix(&'a [Choice]),
    /// The choice had no effect. The next choice replaces it.
    Skipped,
    /// The system reported an event.
    Event(&'a Event),
    /// A node printed a line.
    Line(NodeId, &'a str),
}

/// Picks a value at random.
pub(crate) fn one_of<T: Copy, const N: usize>(values: [T; N], rng: &mut Rng) -> T {
    values[rng.below(N)]
}

/// The maximum number of attempts to find an effective choice. About half of all random choices do
/// nothing, such as a restart when no node is down.
const MAX_ATTEMPTS: usize = 10;

/// Calls `attempt`, which makes and applies one choice, until a choice has an effect or
/// [`MAX_ATTEMPTS`] choices had none. Returns the last choice.
pub(crate) fn choose_effective(
    scheduler: &mut dyn Scheduler,
    mut attempt: impl FnMut(&mut dyn Scheduler) -> (Choice, Applied),
) -> (Choice, Applied) {
    let mut last = attempt(scheduler);
    for _ in 1..MAX_ATTEMPTS {
        if last.1 != Applied::Skipped {
            break;
        }
        scheduler.observe(Effect::Skipped);
        last = attempt(scheduler);
    }
    last
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::trace::Trace;

    use super::*;
    use toy::Relay;

    #[test]
    fn choices_with_no_effect_are_omitted() {
        let mut scheduler = Random::with_macros(10);
        let mut system = Relay::new(3);
        let mut trace = Trace::new();

        let mut skipped = 0;
        for seed in 0..20 {
            let rng = &mut Rng::new(seed);
            scheduler.begin(60, None, rng);
            system.reset(&mut trace);

            for _ in 0..60 {
                let (_, applied) = choose_effective(&mut scheduler, |scheduler| {
                    let choice = scheduler.next(&system, rng);
                    (choice, system.apply(choice, &mut trace))
                });
                skipped += usize::from(applied == Applied::Skipped);
            }
        }

        assert!(
            skipped < 1200 / 20,
            "{skipped} of 1200: only after ten attempts without an effect"
        );
    }
}
