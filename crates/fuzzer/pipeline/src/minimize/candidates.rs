//! Runs the minimiser's candidates, as cheaply as possible and within its budget.

use modelfuzz_core::Runtime;
use modelfuzz_core::schedule::{Choice, Schedule};
use modelfuzz_engine::execution::{SetUpError, ShortPhase};
use modelfuzz_engine::failure::Signature;
use modelfuzz_engine::rerun::{Checkpoints, FailedRun};
use modelfuzz_engine::runner::Runner;
use modelfuzz_tla::hash::Set;

use super::Minimizer;
use crate::{Error, Spent, default_work};

/// Shorter schedules run from the start, because rewinding a cluster is cheaper than copying a snapshot.
const MIN_CHOICES_FOR_CHECKPOINTS: usize = 8;

/// After a confirmation, the candidates get this many times its work before the next one.
const WORK_PER_CONFIRMATION: u64 = 4;

/// The executions that must still be possible if each of them leaks its system: a candidate, and those
/// that confirm and record the result.
const FINAL_EXECUTIONS: usize = 5;

/// Why a search for smaller schedules ends early.
pub(super) enum Stop {
    /// The budget allows no further execution.
    Budget,
    /// A shortcut has accepted a schedule that does not really fail.
    Misled,
    Error(Error),
}

impl<E: Into<Error>> From<E> for Stop {
    fn from(error: E) -> Stop {
        Stop::Error(error.into())
    }
}

/// A cheap way to see whether a candidate probably has a certain failure.
pub(super) struct Shortcut {
    signature: Signature,
    pub phase: Option<ShortPhase>,
    /// Only servers take longer to repeat a prefix than to restore it.
    checkpoints: Option<Checkpoints>,
}

impl Shortcut {
    /// Lists the shortcuts for a failure, starting with the cheapest.
    pub fn all_for(signature: &Signature, minimizer: &Minimizer<'_, '_>) -> Vec<Shortcut> {
        // An executor's shortcut is to reuse its process, whose memory an earlier candidate may have corrupted.
        if minimizer.executor.is_some() {
            return vec![Shortcut {
                signature: signature.clone(),
                phase: None,
                checkpoints: None,
            }];
        }

        let is_server = minimizer.runner.target().description().runtime == Runtime::Processes;
        let phases = ShortPhase::all_for(signature).into_iter().map(Some);

        let shortcut = |phase| Shortcut {
            signature: signature.clone(),
            phase,
            checkpoints: is_server.then(Checkpoints::default),
        };
        let phases = phases.chain(is_server.then_some(None));
        phases.map(shortcut).collect()
    }

    fn run(
        &mut self,
        runner: &mut Runner<'_>,
        schedule: &Schedule,
        has_stable_phase: bool,
    ) -> Result<Option<FailedRun>, SetUpError> {
        let is_long = schedule.0.len() >= MIN_CHOICES_FOR_CHECKPOINTS;
        let mut execute = |runner: &mut Runner<'_>| match &mut self.checkpoints {
            Some(checkpoints) if is_long => checkpoints.run(runner, schedule, has_stable_phase),
            _ => runner.failed_run(schedule, has_stable_phase),
        };
        let mut failed = runner.with_short_phase(self.phase, &mut execute)?;

        // A short phase may give up in an earlier wait, which only needed more time.
        if let Some(FailedRun { signature, .. }) = &failed
            && self.phase.is_some()
            && *signature != self.signature
            && signature.needs_stable_phase()
        {
            failed = execute(runner)?;
        }
        Ok(failed.filter(|failed| failed.signature == self.signature))
    }
}

/// Runs the candidates for one failure.
pub(super) struct Candidates<'m, 'a, 't> {
    pub minimizer: &'m mut Minimizer<'a, 't>,
    pub shortcut: Option<Shortcut>,
    pub spent: Spent,
    /// The latest schedule that is known to fail without a shortcut.
    pub confirmed: Schedule,
    /// The spent work at which the next confirmation is due.
    next_confirmation: u64,
    /// The length of the best schedule, for the reporter.
    pub shortest: usize,
    /// The numbers of the candidates that helpers have got.
    pub sent: Set<u64>,
}

impl<'m, 'a, 't> Candidates<'m, 'a, 't> {
    pub fn new(minimizer: &'m mut Minimizer<'a, 't>, schedule: &Schedule) -> Self {
        Candidates {
            minimizer,
            shortcut: None,
            spent: Spent::default(),
            confirmed: schedule.clone(),
            next_confirmation: 0,
            shortest: schedule.0.len(),
            sent: Set::default(),
        }
    }

    /// Runs a schedule if the budget allows it.
    pub fn run(
        &mut self,
        schedule: &Schedule,
        has_stable_phase: bool,
    ) -> Result<Option<FailedRun>, Stop> {
        self.within_budget(|it| it.run_regardless(schedule, has_stable_phase))
    }

    /// Runs a schedule even if the budget is used up.
    pub fn run_regardless(
        &mut self,
        schedule: &Schedule,
        has_stable_phase: bool,
    ) -> Result<Option<FailedRun>, Error> {
        if let Some(work) = self.work_in_helper(schedule, has_stable_phase) {
            self.spent.work += work;
            return self.count(|_, _| Ok(None));
        }

        let Some(executor) = &mut self.minimizer.executor else {
            return self.count(|minimizer, shortcut| match shortcut {
                Some(it) => Ok(it.run(minimizer.runner, schedule, has_stable_phase)?),
                None => Ok(minimizer.runner.failed_run(schedule, has_stable_phase)?),
            });
        };

        let result = executor(schedule, self.shortcut.is_none());
        let (failed, work) = result.map_err(Error::Executor)?;

        self.spent.work += work;
        self.count(|_, _| Ok(failed))
    }

    /// Returns whether [`Candidates::confirm_if_due`] ever runs anything.
    pub fn confirms(&self) -> bool {
        (self.shortcut.as_ref()).is_some_and(|it| it.checkpoints.is_none())
    }

    /// Checks that a library's best schedule also fails without the shortcut, before much work is built on
    /// it. For a server that takes minutes, so only its result is checked.
    pub fn confirm_if_due(&mut self, best: &[Choice]) -> Result<(), Stop> {
        let is_due = self.confirms() && self.spent.work >= self.next_confirmation;
        let Some(shortcut) = (self.shortcut).take_if(|_| is_due && best != self.confirmed.0) else {
            return Ok(());
        };

        let (best, before) = (Schedule(best.to_vec()), self.spent.work);
        let failed = self.run(&best, true);
        let signature = &self.shortcut.insert(shortcut).signature;
        if failed?.is_none_or(|it| it.signature != *signature) {
            return Err(Stop::Misled);
        }

        let cost = self.spent.work - before;
        self.next_confirmation = self.spent.work + WORK_PER_CONFIRMATION * cost;
        if best.0.len() <= self.confirmed.0.len() {
            self.confirmed = best;
        }
        Ok(())
    }

    /// Returns the work for which the random passes plan, so that they can finish within a small budget too.
    pub fn planned_work(&self) -> u64 {
        let usual = default_work(self.minimizer.runner.target().description().runtime);
        self.minimizer.budget.work.unwrap_or(usual).min(usual)
    }

    /// Calls a function that runs one execution in this process, if the budget allows it.
    pub fn run_with<T>(
        &mut self,
        execute: impl FnOnce(&mut Runner<'t>) -> Result<T, SetUpError>,
    ) -> Result<T, Stop> {
        self.within_budget(|candidates| {
            candidates.count(|minimizer, shortcut| {
                let phase = shortcut.and_then(|it| it.phase);
                Ok(minimizer.runner.with_short_phase(phase, execute)?)
            })
        })
    }

    fn within_budget<T>(
        &mut self,
        execute: impl FnOnce(&mut Self) -> Result<T, Error>,
    ) -> Result<T, Stop> {
        let budget = self.minimizer.budget;
        if !budget.allows(self.spent) || !self.minimizer.runner.may_leak(FINAL_EXECUTIONS) {
            return Err(Stop::Budget);
        }

        let is_late = Box::new(move || budget.is_late());
        self.minimizer.runner.interrupt_when(Some(is_late));
        let result = execute(self);
        self.minimizer.runner.interrupt_when(None);

        // This discards an execution that was interrupted, or whose process Ctrl-C has killed.
        if budget.is_late() {
            return Err(Stop::Budget);
        }
        Ok(result?)
    }

    /// Calls a function that runs one candidate, and charges its work to the budget.
    fn count<T>(
        &mut self,
        execute: impl FnOnce(&mut Minimizer<'a, 't>, Option<&mut Shortcut>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let minimizer = &mut *self.minimizer;
        self.spent.executions += 1;
        minimizer.reporter.minimizing(self.shortest, self.spent);

        let before = minimizer.runner.work();
        let result = execute(minimizer, self.shortcut.as_mut())?;
        self.spent.work += minimizer.runner.work() - before;
        Ok(result)
    }
}
