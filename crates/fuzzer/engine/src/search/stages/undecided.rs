//! Shortens the schedules whose mismatch state matching could not decide.
//!
//! A short schedule leaves little hidden state to guess, so a real bug usually turns into a failure on the
//! way. The candidates run like any other schedule of the search, which then reports that failure.

use modelfuzz_core::schedule::Schedule;
use modelfuzz_tla::hash::Set;

use super::{Context, Mode, Plan, Ran, Stage};
use crate::failure::Failure;

/// The number of candidates for one mismatch. It is low, because an undecided one may take a second.
const MAX_CANDIDATES: usize = 200;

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
pub struct Shortener {
    /// The signatures that have had their turn.
    seen: Set<String>,
    current: Option<Progress>,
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

impl Stage for Shortener {
    fn is_urgent(&self, _: &Context<'_>) -> bool {
        self.current.is_some()
    }

    fn note(&mut self, ran: &mut Ran<'_>) {
        let is_open = |it: &&Failure| it.is_undecided() && !ran.totals.ledger().waives(it);
        let (Some(mismatch), choices) = (ran.failure.filter(is_open), ran.choices) else {
            return;
        };

        let length = mismatch
            .choice
            .map_or(0, |index| index + 1)
            .min(choices.len());
        let found = || Undecided {
            schedule: Schedule(choices[..length].to_vec()),
            mismatch: mismatch.clone(),
        };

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
        *ran.undecided = Some(found());
    }

    fn begin_turn(&mut self, cx: &mut Context<'_>) -> Option<Plan> {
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
        let mut candidate = [&best[..start], &best[progress.end..]].concat();
        progress.end = start;
        progress.candidates += 1;

        candidate.truncate(cx.request.limit);
        Some(Plan {
            needs_stable_phase: progress.best.mismatch.is_in_stable_phase,
            is_shortening: true,
            ..Plan::fixed(candidate, Mode::Checks)
        })
    }
}
