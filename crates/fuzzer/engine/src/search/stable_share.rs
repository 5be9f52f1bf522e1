//! Decides which executions get a stable phase, where not all of them can have one.

use modelfuzz_tla::hash::{Set, stable64};

use crate::observer::{Observer, Visit};

/// The number of choices that schedules make for each choice of a stable phase, after a phase that did something new.
const MIN_RATIO: usize = 4;

/// That ratio grows by one with each phase that repeats an earlier one, up to this.
const MAX_RATIO: usize = 16;

/// The same ratio for the first wait of a phase, which is much shorter than the rest.
const WAIT_RATIO: usize = 8;

/// What follows a schedule.
#[derive(Debug, PartialEq, Eq)]
pub enum Due {
    Phase,
    FirstWait,
    Nothing,
}

/// Spends more on stable phases while they do something new. Terms and indexes differ in almost every phase, so a phase
/// is new if no earlier one took the same set of actions.
#[derive(Debug, Default)]
pub struct StableShare {
    /// The number of choices that schedules must make before the next phase.
    debt: usize,
    /// The same for the next wait.
    wait_debt: usize,
    /// The number of phases since the last new one.
    repeats: usize,
    /// The hashes of the current phase's actions.
    actions: Set<u64>,
    /// The sum of those hashes, for each earlier phase.
    seen: Set<u64>,
}

impl StableShare {
    /// Counts the choices of a schedule.
    pub fn after_schedule(&mut self, choices: usize) -> Due {
        self.debt = self.debt.saturating_sub(choices);
        self.wait_debt = self.wait_debt.saturating_sub(choices);

        match (self.debt, self.wait_debt) {
            (0, _) => Due::Phase,
            (_, 0) => Due::FirstWait,
            _ => Due::Nothing,
        }
    }

    /// Counts the choices of a first wait.
    pub fn end_wait(&mut self, choices: usize) {
        self.wait_debt = choices * WAIT_RATIO;
    }

    /// Counts the choices of the phase that was observed.
    pub fn end_phase(&mut self, choices: usize) {
        let hash = self.actions.drain().fold(0, u64::wrapping_add);
        self.repeats = if self.seen.insert(hash) {
            0
        } else {
            self.repeats + 1
        };
        self.debt = choices * MAX_RATIO.min(MIN_RATIO + self.repeats);
    }
}

impl Observer for StableShare {
    fn visit(&mut self, visit: Visit<'_>) {
        self.actions.insert(stable64(visit.action.as_bytes()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns how many choices pass after a phase of one choice.
    fn wait_after(share: &mut StableShare, actions: &[u64]) -> usize {
        share.actions.extend(actions);
        share.end_phase(1);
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
