//! Keeps the smallest failing schedule, and decides what to try next.

use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::schedule::{Choice, Schedule, codec};
use modelfuzz_engine::failure::Signature;
use modelfuzz_engine::rerun::FailedRun;
use modelfuzz_tla::hash::{Set, stable128};

use super::candidates::{Candidates, Stop};
use super::causality;
use super::simpler::{request_length, weight};

/// The passes that try all pairs of choices skip longer schedules.
pub(super) const MAX_CHOICES_FOR_PAIRS: usize = 60;

/// The same limit until the escapes have run, which gain more on a long schedule for the same work.
const MAX_CHOICES_FOR_EARLY_PAIRS: usize = 16;

/// Whether a candidate became the best schedule.
pub(super) type Attempt = Result<bool, Stop>;

pub(super) struct Shrinker<'c, 'm, 'a, 't> {
    pub candidates: &'c mut Candidates<'m, 'a, 't>,
    pub format: TextFormat,
    pub best: Vec<Choice>,
    pub signature: Signature,
    /// Whether the failure needs stable-phase choices that could not be added to the schedule.
    pub omits_stable_choices: bool,
    /// Whether the nodes have used TCP, so that deliveries should become exchanges.
    pub uses_tcp: bool,
    /// Hashes of all candidates so far.
    pub tried: Set<u128>,
    pub max_choices_for_pairs: usize,
    /// Whether the passes have once run until none made progress.
    pub has_converged: bool,
}

/// Orders schedules by length, then weight, then the length of their requests, then bytes.
pub(super) fn size(choices: &[Choice], format: &TextFormat) -> (usize, usize, usize, Vec<u8>) {
    let weight = |choice: &Choice| usize::from(weight(*choice, format.faults));
    let request = |choice: &Choice| request_length(*choice, &format.operations);
    (
        choices.len(),
        choices.iter().map(weight).sum(),
        choices.iter().map(request).sum(),
        codec::encode(choices),
    )
}

/// A new schedule may reach a part of the system that cannot be simulated, which only ends that escape.
fn without_errors(escape: Result<(), Stop>) -> Result<(), Stop> {
    match escape {
        Err(Stop::Error(_)) => Ok(()),
        other => other,
    }
}

impl<'c, 'm, 'a, 't> Shrinker<'c, 'm, 'a, 't> {
    /// Starts with the whole schedule. A nondeterministic system may also need the choices that had no effect.
    pub fn new(
        candidates: &'c mut Candidates<'m, 'a, 't>,
        schedule: Schedule,
        failed: &FailedRun,
    ) -> Self {
        // With an executor, the runner's system has not seen this schedule, and must not run it.
        let execution = candidates.minimizer.runner.execution();
        let has_run_here = candidates.minimizer.executor.is_none();

        Shrinker {
            format: execution.text_format().clone(),
            uses_tcp: has_run_here && execution.has_used_tcp(),
            candidates,
            omits_stable_choices: failed.needs_stable_phase(&schedule.0),
            best: schedule.0,
            signature: failed.signature.clone(),
            tried: Set::default(),
            max_choices_for_pairs: MAX_CHOICES_FOR_PAIRS,
            has_converged: false,
        }
    }

    /// Shrinks the schedule, whose execution was `failed`.
    pub fn run(&mut self, failed: FailedRun) -> Result<(), Stop> {
        // If the failure needs the stable phase, start with those choices as well, provided they fit.
        let room = self.candidates.minimizer.runner.options().max_choices;
        if self.omits_stable_choices
            && failed.done.len() <= room
            && self.fails(&Schedule(failed.done.clone()))?.is_some()
        {
            (self.best, self.omits_stable_choices) = (failed.done.clone(), false);
        }

        self.attempt(failed.done)?;
        self.attempt(causality::cone(&self.best))?;
        self.thin_out_traffic()?;

        if self.can_escape() {
            self.max_choices_for_pairs = MAX_CHOICES_FOR_EARLY_PAIRS;
            without_errors(self.walk_early())?;
            self.repeat_passes()?;
            without_errors(self.escape())?;
            self.max_choices_for_pairs = MAX_CHOICES_FOR_PAIRS;
        }
        self.repeat_passes()
    }

    /// Repeats all passes until none makes progress.
    pub fn repeat_passes(&mut self) -> Result<(), Stop> {
        let passes = [
            Self::join_exchanges,
            Self::remove_runs,
            Self::merge_counts,
            Self::remove_pairs,
            Self::replace_delayed_crashes,
            Self::simplify,
        ];

        loop {
            let before = self.best.clone();
            for pass in passes {
                pass(self)?;
                self.candidates.confirm(&Schedule(self.best.clone()))?;
            }
            if self.best == before {
                self.has_converged = true;
                return Ok(());
            }
        }
    }

    /// Runs a candidate if it is smaller than the best schedule. If it reproduces the failure, it
    /// becomes the best schedule.
    pub fn attempt(&mut self, candidate: Vec<Choice>) -> Attempt {
        let schedule = Schedule(candidate);
        if size(&schedule.0, &self.format) >= size(&self.best, &self.format)
            || !self.tried.insert(stable128(&schedule.to_bytes()))
        {
            return Ok(false);
        }
        let Some(failed) = self.fails(&schedule)? else {
            return Ok(false);
        };

        // The candidate is only shorter because the stable phase makes the missing choices.
        if failed.needs_stable_phase(&schedule.0) && !self.omits_stable_choices {
            return self.attempt(failed.done);
        }

        // The candidate names lower nodes than those that its choices have moved to.
        let [done, written] = [&failed.done, &schedule.0].map(|it| size(it, &self.format));
        if (done.0, done.1, done.2) == (written.0, written.1, written.2) && done > written {
            return self.attempt(failed.done);
        }

        self.candidates.shortest = self.candidates.shortest.min(schedule.0.len());
        self.best = schedule.0;

        // The resolved choices name the nodes that the system really used. Try them too: that costs
        // one execution.
        self.attempt(failed.done)?;
        Ok(true)
    }

    /// Runs a schedule, and returns the execution if it reproduces the failure.
    pub fn fails(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, Stop> {
        let has_stable_phase = self.signature.needs_stable_phase() || self.omits_stable_choices;
        let failed = self.candidates.run(schedule, has_stable_phase)?;
        Ok(failed.filter(|failed| failed.signature == self.signature))
    }
}
