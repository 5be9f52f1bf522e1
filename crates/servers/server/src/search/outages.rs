//! Schedules with outages: faults begin or end, and then the whole cluster runs for a while.
//!
//! For example, the primary crashes, a client writes, and two seconds pass before the restart.
//! Servers need that long to notice a failure, and the engine's schedulers repair most faults sooner.
//! They also isolate nodes by leaving messages in flight, which has no effect because a tick
//! delivers them.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, ChoiceKind, Rng};
use modelfuzz_core::search::Scheduler;
use modelfuzz_core::system::System;
use modelfuzz_engine::scheduler::{Kinds, one_of};

/// The maximum number of choices between two ticks.
const MAX_CHOICES: usize = 5;

/// A scheduler that alternates between a few random choices and a tick.
#[derive(Clone, Debug)]
pub(super) struct Outages {
    kinds: Kinds,
    /// The weight of each supported kind, redrawn for every execution as in swarm testing.
    weights: Vec<u32>,
    choices_before_tick: usize,
    /// The remaining choices of a fault, in reverse order.
    rest: Vec<Choice>,
}

impl Outages {
    /// Creates a scheduler that draws these choice kinds.
    pub fn new(kinds: &Kinds) -> Outages {
        Outages {
            kinds: kinds.clone(),
            weights: Vec::new(),
            choices_before_tick: 0,
            rest: Vec::new(),
        }
    }
}

impl Scheduler for Outages {
    fn begin(&mut self, _: usize, _: Option<NodeId>, rng: &mut Rng) {
        self.choices_before_tick = rng.within(0, MAX_CHOICES);
        self.rest.clear();

        self.weights.clear();
        for kind in self.kinds.iter() {
            let weight = one_of([1, 2, 4], rng);
            self.weights.push(match kind {
                ChoiceKind::Tick => 0,
                // Restarts outweigh crashes, so that a majority is usually up.
                ChoiceKind::Restart => 8,
                ChoiceKind::Heal => weight,
                _ if self.kinds.is_replacement(*kind) => 0,
                _ if rng.percent(25) => 0,
                ChoiceKind::Crash | ChoiceKind::Deliver => 2 * weight,
                ChoiceKind::Call => 3 * weight,
                _ => weight,
            });
        }
    }

    fn next(&mut self, _: &dyn System, rng: &mut Rng) -> Choice {
        if let Some(choice) = self.rest.pop() {
            return choice;
        }

        let kind = if self.choices_before_tick == 0 {
            self.choices_before_tick = rng.within(1, MAX_CHOICES);
            ChoiceKind::Tick
        } else {
            self.choices_before_tick -= 1;
            let drawn = rng.weighted(self.weights.iter().copied());
            self.kinds[drawn.expect("`heal` always has a weight")]
        };

        let choice = Choice::random(kind, rng);
        self.kinds.push_reversed(&mut self.rest, choice, rng);
        self.rest.pop().expect("a draw has at least one choice")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::toy::Idle;

    #[test]
    fn time_passes_after_most_crashes_and_before_the_restart() {
        let mut outages = Outages::new(&Kinds::default());
        let rng = &mut Rng::new(1);

        let mut kinds = Vec::new();
        for _ in 0..50 {
            outages.begin(100, None, rng);
            kinds.extend((0..100).map(|_| outages.next(&Idle, rng).kind()));
        }
        kinds.retain(|kind| {
            matches!(
                kind,
                ChoiceKind::Crash | ChoiceKind::Tick | ChoiceKind::Restart
            )
        });

        let after_crash = |kind| {
            kinds
                .windows(2)
                .filter(|pair| *pair == [ChoiceKind::Crash, kind])
                .count()
        };
        assert!(after_crash(ChoiceKind::Tick) > 2 * after_crash(ChoiceKind::Restart));
    }
}
