//! Keeps the smallest failing schedule, and judges the candidates.

use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::schedule::{Choice, Schedule, codec};
use modelfuzz_engine::failure::Signature;
use modelfuzz_engine::rerun::FailedRun;
use modelfuzz_tla::hash::{Set, stable128};

use super::candidates::{Candidates, Stop};
use super::scheduler::Scheduler;
use super::simpler::{request_length, weight};
use super::{causality, exchanges, passes};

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
    /// Hashes of the candidates that have been rejected.
    tried: Set<u128>,
    /// While a copy of a pass [looks ahead](Shrinker::look_ahead), its candidates end up here and count as passing.
    pub forecast: Option<Vec<Schedule>>,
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
            forecast: None,
        }
    }

    /// Shrinks the schedule, whose execution was `failed`, until no pass can improve it.
    pub fn run(&mut self, mut failed: FailedRun, is_costly: bool) -> Result<(), Stop> {
        if is_costly {
            failed = self.run_hastily(failed)?;
        }
        self.cut(failed)?;
        self.attempt(causality::cone(&self.best))?;
        if self.uses_tcp {
            let converted = exchanges::to_exchanges(self)?;
            self.attempt(converted)?;
        }

        let mut scheduler = Scheduler::new(passes::all(self), self.best.len());
        while scheduler.turn(self)? {
            self.candidates.shortest = self.best.len();
            self.candidates.confirm_if_due(&self.best)?;
        }
        Ok(())
    }

    /// Shrinks the schedule without proving each candidate's mismatch. Keeps the result only if it really fails.
    /// Returns the execution of the best schedule.
    fn run_hastily(&mut self, failed: FailedRun) -> Result<FailedRun, Stop> {
        let original = (self.best.clone(), self.omits_stable_choices);
        self.candidates.minimizer.runner.presumed = Some(self.signature.clone());

        let mut result = self.cut(failed.clone()).map(|()| true);
        let mut scheduler = Scheduler::new(passes::systematic(false), self.best.len());
        while let Ok(true) = result {
            result = scheduler.turn(self);
            self.candidates.shortest = self.best.len();
        }

        self.candidates.minimizer.runner.presumed = None;
        self.tried.clear();

        let (best, has_stable_phase) = (Schedule(self.best.clone()), self.has_stable_phase());
        let confirmed = self.candidates.run_regardless(&best, has_stable_phase)?;
        let confirmed = confirmed.filter(|it| it.signature == self.signature);
        if confirmed.is_none() {
            (self.best, self.omits_stable_choices) = original;
        }

        // A hasty matcher may also give up with a setup error. A real one recurs in the other passes.
        match result {
            Ok(_) | Err(Stop::Error(_)) => Ok(confirmed.unwrap_or(failed)),
            Err(stop) => Err(stop),
        }
    }

    /// Keeps only the choices that had an effect before the failure.
    fn cut(&mut self, failed: FailedRun) -> Result<(), Stop> {
        // If the failure needs the stable phase, start with those choices as well, provided they fit.
        let room = self.candidates.minimizer.runner.options().max_choices;
        if self.omits_stable_choices
            && failed.done.len() <= room
            && self.fails(&Schedule(failed.done.clone()))?.is_some()
        {
            (self.best, self.omits_stable_choices) = (failed.done.clone(), false);
        }

        self.attempt(failed.done)?;
        self.candidates.shortest = self.best.len();
        Ok(())
    }

    /// Returns whether the candidates need a stable phase to show the failure.
    pub fn has_stable_phase(&self) -> bool {
        self.signature.needs_stable_phase() || self.omits_stable_choices
    }

    pub fn nodes(&self) -> u8 {
        self.candidates.minimizer.runner.nodes_for(&self.best)
    }

    /// Returns whether a schedule would be better than the best one.
    pub fn is_smaller(&self, choices: &[Choice]) -> bool {
        // Most candidates have another length, which is much cheaper to compare.
        let by_size = || size(choices, &self.format).cmp(&size(&self.best, &self.format));
        (choices.len().cmp(&self.best.len()).then_with(by_size)).is_lt()
    }

    /// Runs a candidate if it is smaller than the best schedule. If it reproduces the failure, it
    /// becomes the best schedule.
    pub fn attempt(&mut self, candidate: Vec<Choice>) -> Attempt {
        let schedule = Schedule(candidate);
        if !self.is_smaller(&schedule.0) {
            return Ok(false);
        }

        let hash = stable128(&schedule.to_bytes());
        if self.tried.contains(&hash) {
            return Ok(false);
        }
        self.tried.extend(self.forecast.is_none().then_some(hash));

        match self.fails(&schedule)? {
            Some(failed) => self.adopt(schedule, failed),
            None => Ok(false),
        }
    }

    /// Makes a failing schedule the best one, or else the choices that it has really made, if they are smaller.
    pub fn adopt(&mut self, schedule: Schedule, failed: FailedRun) -> Attempt {
        // The candidate is only shorter because the stable phase makes the missing choices.
        let is_incomplete = failed.needs_stable_phase(&schedule.0) && !self.omits_stable_choices;
        if is_incomplete || !self.is_smaller(&schedule.0) {
            return self.attempt(failed.done);
        }

        // The candidate names lower nodes than those that its choices have moved to.
        let [done, written] = [&failed.done, &schedule.0].map(|it| size(it, &self.format));
        if (done.0, done.1, done.2) == (written.0, written.1, written.2) && done > written {
            return self.attempt(failed.done);
        }

        // This may be another route, in which case the best schedule can still need the same candidate.
        self.tried.remove(&stable128(&schedule.to_bytes()));
        self.best = schedule.0;

        // The resolved choices name the nodes that the system really used. Try them too: that costs
        // one execution, unless a confirmation will follow anyway.
        if self.candidates.confirms() && self.is_smaller(&failed.done) {
            self.best = failed.done;
        } else {
            self.attempt(failed.done)?;
        }
        Ok(true)
    }

    /// Runs a schedule, and returns the execution if it reproduces the failure.
    pub fn fails(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, Stop> {
        if let Some(forecast) = &mut self.forecast {
            forecast.push(schedule.clone());
            return Ok(None);
        }

        let failed = self.candidates.run(schedule, self.has_stable_phase())?;
        Ok(failed.filter(|failed| failed.signature == self.signature))
    }
}
