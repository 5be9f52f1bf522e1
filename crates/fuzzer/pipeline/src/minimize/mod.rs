//! Minimises a failing schedule while preserving its signature.
//!
//! Candidates for servers, crashes and liveness failures take shortcuts, so an ordinary execution confirms the
//! result. If that does not fail in the same way, the minimiser continues from the last schedule
//! that did, with a more careful shortcut, and finally with none. Minimisation is deterministic.

mod candidates;
mod causality;
mod exchanges;
mod forecast;
mod groups;
mod normal_form;
mod pairs;
mod passes;
mod routes;
mod runs;
mod scheduler;
mod shrinker;
mod simpler;
mod simplify;
#[cfg(test)]
mod tests;
mod walk;

use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::schedule::{Configuration, Schedule};
use modelfuzz_engine::failure::Signature;
use modelfuzz_engine::rerun::FailedRun;
use modelfuzz_engine::runner::Runner;

use crate::{Budget, Error, Helpers, Record, Reporter, Settings, Spent};
use candidates::{Candidates, Shortcut, Stop};
pub use forecast::Candidate;
pub use normal_form::NormalForm;
use shrinker::Shrinker;

/// A failure is costly if the budget would not cover this many executions of it.
const MIN_CANDIDATES: u64 = 100;

/// Runs a schedule in another process, because it may crash or hang. The flag asks for a process that has
/// run nothing else. Returns the failure, and the work, including that for starting a process.
pub type Executor<'a> =
    &'a mut dyn FnMut(
        &Schedule,
        bool,
    ) -> Result<(Option<FailedRun>, u64), Box<dyn std::error::Error>>;

/// Finds a short schedule for a failure.
#[expect(missing_debug_implementations, reason = "a target has nothing to show")]
pub struct Minimizer<'a, 't> {
    /// The system.
    pub runner: &'a mut Runner<'t>,
    /// The settings with which the runner has started.
    pub settings: &'a Settings,
    /// The limits for one schedule.
    pub budget: Budget,
    /// Sees the progress.
    pub reporter: &'a mut dyn Reporter,
    /// Runs the candidates instead of the runner.
    pub executor: Option<Executor<'a>>,
    /// Run some of the candidates in advance.
    pub helpers: &'a mut dyn Helpers,
    /// Whether the result gets a [`Record::explanation`].
    pub explains: bool,
}

/// The result of [`Minimizer::minimize`].
#[derive(Debug)]
pub struct Minimized {
    /// The failure signature.
    pub signature: Signature,
    /// The execution of the smallest schedule. A failure that ends its process has only a file.
    pub record: Record,
    /// Whether the failure ends its process.
    pub is_fatal: bool,
    /// What the candidates have used of the budget.
    pub spent: Spent,
    /// Whether every pass has failed to improve the result. Otherwise a limit or the user has stopped them.
    pub has_converged: bool,
}

impl Minimizer<'_, '_> {
    /// Minimises a schedule, or returns `None` if it does not fail. `expected` is the signature with which
    /// it has failed before, if that is known.
    ///
    /// # Errors
    ///
    /// Fails if a schedule cannot be run.
    pub fn minimize(
        &mut self,
        schedule: &Schedule,
        expected: Option<&Signature>,
    ) -> Result<Option<Minimized>, Error> {
        let shortcuts = expected.map_or_else(Vec::new, |it| Shortcut::all_for(it, self));

        let mut candidates = Candidates::new(self, schedule);
        for shortcut in shortcuts {
            candidates.shortcut = Some(shortcut);
            if let Some(result) = attempt(&mut candidates)? {
                return Ok(Some(result));
            }
        }

        candidates.shortcut = None;
        attempt(&mut candidates)
    }

    /// Returns the normal form of a minimised schedule and what that took, unless time runs out.
    ///
    /// # Errors
    ///
    /// Fails if a schedule cannot be run.
    pub fn normalize(&mut self, result: &Minimized) -> Result<Option<(NormalForm, Spent)>, Error> {
        let (schedule, format) = (
            &result.record.file.schedule,
            &result.record.file.text_format,
        );
        let mut candidates = Candidates::new(self, schedule);

        let run =
            &mut |schedule: &Schedule| Ok(candidates.run(schedule, true)?.map(|it| it.signature));
        match normal_form::normalize(run, schedule, &result.signature, format) {
            Ok(form) => Ok(Some((form, candidates.spent))),
            Err(Stop::Error(error)) => Err(error),
            Err(Stop::Budget | Stop::Misled) => Ok(None),
        }
    }
}

/// Shrinks the confirmed schedule with the current shortcut, and records the result.
fn attempt(candidates: &mut Candidates<'_, '_, '_>) -> Result<Option<Minimized>, Error> {
    let (start, before) = (candidates.confirmed.clone(), candidates.spent.work);
    let Some(failed) = candidates.run_regardless(&start, true)? else {
        return Ok(None);
    };

    // Proving a mismatch may take hundreds of times as long as the rest of its execution.
    let is_costly = (candidates.spent.work - before) * MIN_CANDIDATES > candidates.planned_work()
        && failed.signature.oracle == OracleKind::Conformance.name()
        && candidates.shortcut.is_none()
        && candidates.minimizer.executor.is_none();

    let mut shrinker = Shrinker::new(candidates, start.clone(), &failed);
    let has_converged = match shrinker.run(failed.clone(), is_costly) {
        Ok(()) => true,
        Err(Stop::Budget) => false,
        Err(Stop::Misled) => return Ok(None),
        Err(Stop::Error(error)) => return Err(error),
    };

    // Even if the budget has allowed no candidate, the result ends at its failure. Recording it confirms that.
    let needs_cut = !has_converged
        && !shrinker.has_stable_phase()
        && shrinker.best == start.0
        && failed.done.len() < start.0.len();
    let mut best = Schedule(shrinker.best);
    keep_size(&start, &mut best, shrinker.candidates.minimizer.runner);
    let has_shortcut = candidates.shortcut.take().is_some();

    let mut result = None;
    if needs_cut {
        result = record(candidates, &Schedule(failed.done.clone()), &failed, true)?;
    }
    if result.is_none() {
        result = record(candidates, &best, &failed, has_shortcut)?;
    }

    Ok(result.map(|record| Minimized {
        signature: failed.signature,
        record,
        is_fatal: failed.is_fatal,
        spent: candidates.spent,
        has_converged,
    }))
}

/// Puts back a cluster size that was only redundant because of `--nodes` or a `# nodes` line. A binary file has neither.
fn keep_size(original: &Schedule, best: &mut Schedule, runner: &Runner<'_>) {
    let nodes = Configuration::of(&original.0).nodes;
    if nodes == Some(runner.nodes_for(&best.0)) && best.0.len() < runner.options().max_choices {
        let values = Configuration::of(&best.0).values;
        Configuration { values, nodes }.put_first(&mut best.0);
    }
}

/// Records a result for the original failure. Returns `None` if it is doubtful, and turns out not to have that failure.
fn record(
    candidates: &mut Candidates<'_, '_, '_>,
    schedule: &Schedule,
    original: &FailedRun,
    is_doubtful: bool,
) -> Result<Option<Record>, Error> {
    let signature = &original.signature;
    if is_doubtful && original.is_fatal && *schedule != candidates.confirmed {
        let failed = candidates.run_regardless(schedule, true)?;
        if failed.is_none_or(|it| it.signature != *signature) {
            return Ok(None);
        }
    }

    let Minimizer {
        runner,
        settings,
        explains,
        ..
    } = &mut *candidates.minimizer;
    if original.is_fatal {
        return Ok(Some(Record {
            file: (settings.repro_file(runner, schedule)).with_signature(signature),
            ..Record::default()
        }));
    }

    let record = settings.record(runner, schedule, *explains)?;
    Ok((!is_doubtful || record.shows(signature)).then_some(record))
}
