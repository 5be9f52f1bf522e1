//! Schedulers draw schedules without libFuzzer.
//!
//! [`Random`] draws choices and [`macros`] without looking at the system. A [`SystemScheduler`]
//! runs the system while it draws, so a [`Chooser`] can base each choice on the current state of
//! the system. Both return ordinary schedules.

mod allowed;
mod calls;
pub mod corpus;
mod kinds;
pub mod macros;
mod novelty;
mod outages;
mod random;
mod recovery;
mod rounds;
mod swarm;
#[cfg(test)]
mod toy;
mod words;

use std::panic::{AssertUnwindSafe, catch_unwind};

pub use allowed::Allowed;
pub use calls::Calls;
pub use kinds::Kinds;
pub use novelty::NoveltyScheduler;
pub use outages::Outages;
pub use random::Random;
pub use rounds::Rounds;
pub use swarm::Swarm;

use modelfuzz_adapter::cluster::{Applied, Movement, System};
use modelfuzz_adapter::schedule::{Choice, Rng, Schedule};
use modelfuzz_adapter::trace::{Event, Trace};

use crate::features::Place;

/// Draws schedules.
pub trait Scheduler {
    /// Draws a schedule of exactly `choices` choices. It depends only on the settings of the
    /// scheduler and on `rng`, unless the scheduler learns.
    fn schedule(&mut self, rng: &mut Rng, choices: usize) -> Schedule;

    /// Returns whether a schedule also depends on the schedules that were drawn before it.
    fn learns(&self) -> bool {
        false
    }
}

/// Makes the choices of an execution while the execution runs.
///
/// The chooser sees the events of the system, and the movements of messages if it asks for them.
pub trait Chooser {
    /// Starts an execution of `choices` choices.
    fn begin(&mut self, choices: usize, rng: &mut Rng);

    /// Reports the place of the rare feature that the choices before [`Chooser::begin`] have
    /// reached. The search calls this method at most once, before the first choice.
    fn focus(&mut self, place: Place) {
        let _ = place;
    }

    /// Returns the next choice for the current state of the system.
    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice;

    /// Returns how many ordinary choices take as long as one choice of this chooser. The search
    /// shortens the schedules of the chooser by this factor.
    fn relative_cost(&self) -> usize {
        1
    }

    /// Reports that the last choice had no effect. The next choice replaces it.
    fn skipped(&mut self) {}

    /// Returns whether the choices also depend on earlier executions.
    fn learns(&self) -> bool {
        false
    }

    /// Returns whether the chooser needs to know about sent, delivered and lost messages.
    fn watches_messages(&self) -> bool {
        false
    }

    /// Reports a change to a message.
    fn movement(&mut self, movement: &Movement) {
        let _ = movement;
    }

    /// Reports an event of the system.
    fn event(&mut self, event: &Event) {
        let _ = event;
    }
}

/// Draws one of some values.
pub(crate) fn one_of<T: Copy, const N: usize>(values: [T; N], rng: &mut Rng) -> T {
    values[rng.below(N)]
}

/// The number of choices to try until one has an effect. About half of all random choices have
/// none: for example, no node may be down that could restart.
const MAX_ATTEMPTS: usize = 10;

/// Calls `attempt`, which makes and applies one choice, until a choice has an effect or
/// [`MAX_ATTEMPTS`] choices had none. Returns the last choice.
pub(crate) fn choose_effective(
    chooser: &mut dyn Chooser,
    mut attempt: impl FnMut(&mut dyn Chooser) -> (Choice, Applied),
) -> (Choice, Applied) {
    let mut last = attempt(chooser);
    for _ in 1..MAX_ATTEMPTS {
        if last.1 != Applied::Skipped {
            break;
        }
        chooser.skipped();
        last = attempt(chooser);
    }
    last
}

/// Draws schedules with a [`Chooser`] that looks at a running system. No model and no oracle checks
/// the system.
#[expect(missing_debug_implementations, reason = "a system cannot be printed")]
pub struct SystemScheduler {
    system: Box<dyn System>,
    chooser: Box<dyn Chooser>,
    trace: Trace,
}

impl SystemScheduler {
    /// Creates a scheduler that runs `system` with the choices of `chooser`.
    pub fn new(system: Box<dyn System>, chooser: Box<dyn Chooser>) -> SystemScheduler {
        SystemScheduler {
            system,
            chooser,
            trace: Trace::new(),
        }
    }

    /// Applies a choice to the system and adds it to the schedule, with the operands that the
    /// system used.
    fn add_choice(&mut self, rng: &mut Rng, schedule: &mut Schedule) {
        let SystemScheduler {
            system,
            chooser,
            trace,
        } = self;
        let length = schedule.0.len();
        let (_, applied) = choose_effective(&mut **chooser, |chooser| {
            let choice = chooser.next(&**system, rng);
            // The schedule needs the choice before the system runs it, because the system may
            // panic.
            // The choice replaces the previous attempt, which had no effect.
            schedule.0.truncate(length);
            schedule.0.push(choice);
            trace.clear();
            let applied = system.apply(choice, trace);
            report(&mut **system, trace, chooser);
            (choice, applied)
        });

        if let (Applied::Done(resolved), Some(last)) = (applied, schedule.0.last_mut()) {
            *last = resolved;
        }
    }
}

/// Reports the movements and events since the last choice to a chooser.
fn report(system: &mut dyn System, trace: &mut Trace, chooser: &mut dyn Chooser) {
    for movement in system.take_movements() {
        chooser.movement(&movement);
    }
    for event in trace.drain(..) {
        chooser.event(&event);
    }
}

impl Scheduler for SystemScheduler {
    fn learns(&self) -> bool {
        self.chooser.learns()
    }

    /// Draws a schedule. If the system panics, the schedule ends with the choice that caused the
    /// panic, so that running the schedule reports the panic.
    fn schedule(&mut self, rng: &mut Rng, choices: usize) -> Schedule {
        self.trace.clear();
        self.chooser.begin(choices, rng);

        let mut schedule = Schedule::default();
        // The execution of the schedule repeats a panic of the system and reports it.
        let _ = catch_unwind(AssertUnwindSafe(|| {
            self.system.watch_messages(self.chooser.watches_messages());
            self.system.reset(&mut self.trace);
            report(&mut *self.system, &mut self.trace, &mut *self.chooser);

            for _ in 0..choices {
                self.add_choice(rng, &mut schedule);
            }
        }));
        schedule
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use toy::Relay;

    #[test]
    fn choices_without_an_effect_are_left_out() {
        let mut scheduler = SystemScheduler::new(
            Box::new(Relay::new(3)),
            Box::new(NoveltyScheduler::new(&Kinds::default())),
        );
        let mut system = Relay::new(3);
        let mut trace = Trace::new();

        let mut skipped = 0;
        for seed in 0..20 {
            let drawn = scheduler.schedule(&mut Rng::new(seed), 60);
            assert_eq!(drawn.0.len(), 60);
            system.reset(&mut trace);

            for choice in drawn.0 {
                if system.apply(choice, &mut trace) == Applied::Skipped {
                    skipped += 1;
                }
            }
        }

        assert!(
            skipped < 1200 / 20,
            "{skipped} of 1200: only after ten attempts without an effect"
        );
    }

    #[test]
    fn a_schedule_ends_with_the_choice_that_causes_a_panic() {
        let mut scheduler = SystemScheduler::new(
            Box::new(Relay::fragile(3)),
            Box::new(NoveltyScheduler::new(&Kinds::default())),
        );

        let drawn = scheduler.schedule(&mut Rng::new(1), 600);

        assert!(
            drawn.0.len() < 600 && matches!(drawn.0.last(), Some(Choice::Crash { .. })),
            "{drawn:?}"
        );
    }
}
