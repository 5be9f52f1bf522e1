//! Deletes runs of choices, starting with half of the schedule and ending with single choices. This is
//! delta debugging (Zeller and Hildebrandt, 2002).

use std::ops::Range;

use modelfuzz_core::schedule::Choice;

use super::candidates::Stop;
use super::scheduler::Pass;
use super::shrinker::Shrinker;

/// Goes through the runs of a list that may shrink meanwhile. Later runs come first, because fewer items depend
/// on them.
#[derive(Clone, Default)]
pub(super) struct Runs {
    /// The length of the runs, or 0 between two sweeps.
    length: usize,
    end: usize,
}

impl Runs {
    /// Returns the next run in a list that now has this many items, or `None` at the end of a sweep.
    pub fn next(&mut self, items: usize) -> Option<Range<usize>> {
        self.end = self.end.min(items);
        if self.end == 0 {
            self.length = match self.length {
                _ if items == 0 => 0,
                0 => (items / 2).max(1),
                1 => 0,
                longer => longer.div_ceil(2).min(items),
            };
            if self.length == 0 {
                return None;
            }
            self.end = items;
        }

        let run = self.end.saturating_sub(self.length)..self.end;
        self.end = run.start;
        Some(run)
    }
}

/// The pass that deletes runs of choices.
#[derive(Clone, Default)]
pub(super) struct DeleteRuns(Runs);

impl Pass for DeleteRuns {
    fn copy(&self) -> Option<Box<dyn Pass>> {
        Some(Box::new(self.clone()))
    }

    fn step(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop> {
        let Some(run) = self.0.next(shrinker.best.len()) else {
            return Ok(false);
        };
        let mut candidate = shrinker.best.clone();
        let removed = Vec::from_iter(candidate.drain(run.clone()));

        // The removed choices come either before or after the original of a later copy.
        if !shrinker.attempt(candidate.clone())?
            && lower_ages(&mut candidate[run.start..], &removed)
        {
            shrinker.attempt(candidate)?;
        }
        Ok(true)
    }
}

/// Subtracts the messages that the removed choices took from a link from the age of each `redeliver` choice.
/// Returns whether that has changed any.
pub(super) fn lower_ages(later: &mut [Choice], removed: &[Choice]) -> bool {
    let mut has_changed = false;
    for choice in later {
        let Choice::Redeliver { link: own, age } = choice else {
            continue;
        };

        for gone in removed {
            if let Choice::Deliver { link, count } | Choice::Drop { link, count } = gone
                && link == own
                && count < age
            {
                *age -= count;
                has_changed = true;
            }
        }
    }
    has_changed
}
