//! Decides which executions get a stable phase, where not all of them can have one.

use modelfuzz_tla::hash::{Set, stable64};
use serde::{Deserialize, Serialize};

use crate::observer::{Observer, Visit};

/// The number of choices that schedules make for each choice of a stable phase, after a phase that did something new.
const MIN_RATIO: usize = 4;

/// That ratio grows by one with each phase that repeats an earlier one, up to this.
const MAX_RATIO: usize = 16;

/// The same ratio for the first wait of a phase, which is much shorter than the rest.
const WAIT_RATIO: usize = 8;

/// What follows a schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Due {
    Phase,
    FirstWait,
    Nothing,
}

/// What has followed a schedule, with the number of its choices.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub enum Phase {
    /// The second number is the [hash of its actions](Actions::hash).
    Whole(usize, u64),
    FirstWait(usize),
    #[default]
    Nothing,
}

/// Spends more on stable phases while they do something new. Terms and indexes differ in almost every phase, so a phase
/// is new if no earlier one took the same set of actions.
#[derive(Debug, Default)]
pub struct StableShare {
    phase: Debt,
    wait: Debt,
    /// The number of phases since the last new one.
    repeats: usize,
    /// The hash of each earlier phase.
    seen: Set<u64>,
}

/// A number of choices that schedules must make before the next phase or wait.
#[derive(Debug, Default)]
struct Debt {
    left: usize,
    /// The price of the last one. The next costs the same, until its own is known.
    price: usize,
}

impl Debt {
    fn set_price(&mut self, price: usize) {
        self.left = (self.left + price).saturating_sub(self.price);
        self.price = price;
    }
}

impl StableShare {
    /// Counts the choices of a schedule.
    pub fn after_schedule(&mut self, choices: usize) -> Due {
        self.phase.left = self.phase.left.saturating_sub(choices);
        self.wait.left = self.wait.left.saturating_sub(choices);

        let (debt, due) = match (self.phase.left, self.wait.left) {
            (0, _) => (&mut self.phase, Due::Phase),
            (_, 0) => (&mut self.wait, Due::FirstWait),
            _ => return Due::Nothing,
        };
        debt.left = debt.price;
        due
    }

    /// Counts the choices that have followed a schedule.
    pub fn learn(&mut self, phase: Phase) {
        match phase {
            Phase::Whole(choices, hash) => {
                self.repeats = if self.seen.insert(hash) {
                    0
                } else {
                    self.repeats + 1
                };
                (self.phase).set_price(choices * MAX_RATIO.min(MIN_RATIO + self.repeats));
            }
            Phase::FirstWait(choices) => self.wait.set_price(choices * WAIT_RATIO),
            Phase::Nothing => {}
        }
    }
}

/// An observer that collects the actions of a phase.
#[derive(Default)]
pub struct Actions(Set<u64>);

impl Actions {
    pub fn hash(self) -> u64 {
        self.0.into_iter().fold(0, u64::wrapping_add)
    }
}

impl Observer for Actions {
    fn visit(&mut self, visit: Visit<'_>) {
        self.0.insert(stable64(visit.action.as_bytes()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns how many choices pass after a phase of one choice.
    fn wait_after(share: &mut StableShare, actions: &[u64]) -> usize {
        share.learn(Phase::Whole(
            1,
            Actions(actions.iter().copied().collect()).hash(),
        ));
        (1..100)
            .find(|_| share.after_schedule(1) == Due::Phase)
            .unwrap()
    }

    #[test]
    fn phases_become_rarer_until_one_takes_new_actions() {
        let share = &mut StableShare::default();
        let waits = Vec::from_iter((0..20).map(|_| wait_after(share, &[1, 2])));
        assert_eq!((&waits[..3], waits[19]), (&[4, 5, 6][..], MAX_RATIO));

        assert_eq!(wait_after(share, &[2, 1, 2]), MAX_RATIO);
        assert_eq!(wait_after(share, &[1, 4]), MIN_RATIO);
    }
}
