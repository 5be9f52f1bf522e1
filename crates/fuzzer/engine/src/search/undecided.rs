//! Shortens the schedules whose mismatch state matching could not decide.
//!
//! A short schedule leaves little hidden state to guess, so a real bug usually turns into a failure on the
//! way. The candidates run like any other schedule of the search, which then reports that failure.

use modelfuzz_core::schedule::{Choice, Schedule};
use modelfuzz_tla::hash::Set;

use crate::failure::Failure;

/// The number of candidates for one mismatch. It is low, because an undecided one may take a second.
const MAX_CANDIDATES: usize = 200;

/// The length below which a schedule is too short to reach most bugs.
const MIN_LENGTH: usize = 16;

/// A schedule that ends in a mismatch which may or may not be a bug.
#[derive(Clone, Debug)]
pub struct Undecided {
    /// The choices up to the mismatch.
    pub schedule: Schedule,
    /// The mismatch.
    pub mismatch: Failure,
}

/// Deletes runs of choices from one undecided schedule at a time: first halves, then ever shorter runs.
#[derive(Debug, Default)]
pub(super) struct Shortener {
    /// The signatures that have had their turn.
    seen: Set<String>,
    current: Option<Progress>,
    /// The shortest schedule so far, until it is taken.
    shortest: Option<Undecided>,
    /// The length of the first undecided schedule.
    first_length: Option<usize>,
}

#[derive(Debug)]
struct Progress {
    best: Undecided,
    /// The number of choices that a candidate lacks.
    run: usize,
    /// The end of the run that the next candidate lacks.
    end: usize,
    candidates: usize,
}

impl Shortener {
    /// Takes note of an undecided execution.
    pub fn add(&mut self, choices: &[Choice], mismatch: &Failure) {
        let length = mismatch
            .choice
            .map_or(0, |index| index + 1)
            .min(choices.len());
        let found = || Undecided {
            schedule: Schedule(choices[..length].to_vec()),
            mismatch: mismatch.clone(),
        };

        self.first_length.get_or_insert(length);

        // The nearest spec state is only a guess, so a candidate's signature may differ from the original's.
        let is_new = self.seen.insert(mismatch.signature.to_string());
        match &mut self.current {
            Some(progress) if length < progress.best.schedule.0.len() => {
                progress.best = found();
                progress.end = progress.end.min(length);
            }
            None if is_new => {
                self.current = Some(Progress {
                    best: found(),
                    run: length.div_ceil(2),
                    end: length,
                    candidates: 0,
                });
            }
            _ => return,
        }
        self.shortest = Some(found());
    }

    /// Returns a length at which schedules are likely to be decided, once one has not been.
    pub fn decidable_length(&self) -> Option<usize> {
        self.first_length.map(|length| MIN_LENGTH.max(length / 2))
    }

    pub fn is_active(&self) -> bool {
        self.current.is_some()
    }

    /// Returns the next candidate, and whether it needs the stable phase.
    pub fn next(&mut self) -> Option<(Vec<Choice>, bool)> {
        let progress = self.current.as_mut()?;
        let best = &progress.best.schedule.0;

        if progress.end == 0 && progress.run > 1 {
            progress.run = progress.run.min(best.len()).div_ceil(2);
            progress.end = best.len();
        }
        if progress.end == 0 || best.len() < 2 || progress.candidates == MAX_CANDIDATES {
            self.current = None;
            return None;
        }

        // A schedule needs at least one choice.
        let start = progress
            .end
            .saturating_sub(progress.run.min(best.len() - 1));
        let candidate = [&best[..start], &best[progress.end..]].concat();
        progress.end = start;
        progress.candidates += 1;
        Some((candidate, progress.best.mismatch.is_in_stable_phase))
    }

    pub fn take_shortest(&mut self) -> Option<Undecided> {
        self.shortest.take()
    }
}
