//! Decides which executions get a stable phase, where not all of them can have one.

use modelfuzz_tla::hash::{Set, stable64};

use crate::observer::{Observer, Visit};

/// The number of choices that schedules make for each choice of a stable phase, after a phase that did something new.
const MIN_RATIO: usize = 3;

/// That ratio grows by one with each phase that repeats an earlier one, up to this.
const MAX_RATIO: usize = 16;

/// Spends more on stable phases while they do something new. Terms and indexes differ in almost every phase, so a phase
/// is new if no earlier one took the same set of actions.
#[derive(Debug, Default)]
pub struct StableShare {
    /// The number of choices that schedules must make before the next phase.
    debt: usize,
    /// The number of phases since the last new one.
    repeats: usize,
    /// The hashes of the current phase's actions.
    actions: Set<u64>,
    /// The sum of those hashes, for each earlier phase.
    seen: Set<u64>,
}

impl StableShare {
    /// Counts the choices of a schedule, and returns whether it gets a stable phase.
    pub fn is_due_after(&mut self, choices: usize) -> bool {
        self.debt = self.debt.saturating_sub(choices);
        self.debt == 0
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
        (1..100).find(|_| share.is_due_after(1)).unwrap()
    }

    #[test]
    fn phases_become_rarer_until_one_takes_new_actions() {
        let share = &mut StableShare::default();
        let waits = Vec::from_iter((0..20).map(|_| wait_after(share, &[1, 2])));
        assert_eq!((&waits[..3], waits[19]), (&[3, 4, 5][..], MAX_RATIO));

        assert_eq!(wait_after(share, &[2, 1, 2]), MAX_RATIO);
        assert_eq!(wait_after(share, &[1, 4]), MIN_RATIO);
    }
}
