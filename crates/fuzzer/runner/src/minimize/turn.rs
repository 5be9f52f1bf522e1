//! Minimises one schedule in this process, for `minimize FILE` or as a turn of a triage.

use std::time::{Duration, Instant, UNIX_EPOCH};

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::{Runtime, Target};
use modelfuzz_engine::failure::{SPEC, Signature};
use modelfuzz_engine::rerun::FailedRun;
use modelfuzz_pipeline::{Budget, Minimizer, Reporter, Spent, default_work};
use serde::{Deserialize, Serialize};

use crate::child::executions::ChildRunner;
use crate::child::{Message, send};
use crate::fuzz::{jobs, shutdown};
use crate::json::Details;
use crate::{Activity, CommandError, MinimizeLimits, Runner, Settings};

/// Starting a process and loading its spec costs the usual work divided by this.
const PROCESSES_IN_LIMIT: u64 = 500;

/// The same for waiting until a hung process times out.
const HANGS_IN_LIMIT: u64 = 30;

/// Where the candidates run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Isolation {
    None,
    /// In child processes, because they may crash or hang.
    Children,
    /// In jobs with these libFuzzer flags, because only those detect leaks and enforce memory limits.
    Jobs(Vec<String>),
}

/// Calls a function with a minimiser whose time starts now.
#[expect(clippy::disallowed_methods, reason = "the user limits the time")]
pub(super) fn with_minimizer<T>(
    runner: &mut Runner<'_>,
    settings: &Settings,
    limits: MinimizeLimits,
    isolation: &Isolation,
    work: impl FnOnce(&mut Minimizer<'_, '_>) -> Result<T, modelfuzz_pipeline::Error>,
) -> Result<T, CommandError> {
    let target = runner.target();
    let usual_work = default_work(target.description().runtime);
    let budget = Budget {
        executions: limits.runs,
        work: limits.runs.is_none().then_some(usual_work),
        deadline: (limits.seconds)
            .and_then(|it| Instant::now().checked_add(Duration::from_secs(it))),
        is_cancelled: Some(shutdown::is_requested),
    };

    let mut child = ChildRunner::new(target, settings, limits.timeout);
    let mut executor = |schedule: &Schedule, needs_new_process| {
        let Isolation::Jobs(flags) = isolation else {
            if needs_new_process {
                child.reset()?;
            }
            let starts = child.starts;
            let outcome = child.run(schedule)?;

            let for_starts = (child.starts - starts) * usual_work / PROCESSES_IN_LIMIT;
            let for_hang = u64::from(outcome.has_hung) * usual_work / HANGS_IN_LIMIT;
            return Ok((outcome.failure, outcome.work + for_starts + for_hang));
        };

        let sighting = jobs::run_once(target, settings, flags, schedule)?;
        let failed = sighting.map(|sighting| FailedRun {
            signature: Signature::parse(&sighting.signature).expect("the job has the same oracles"),
            done: schedule.0.clone(),
            is_fatal: true,
        });
        Ok((
            failed,
            schedule.0.len() as u64 + usual_work / PROCESSES_IN_LIMIT,
        ))
    };

    // Ctrl-C and `kill` end the search, rather than discard its progress.
    #[cfg(not(test))]
    shutdown::defer_once();

    let status = |choices| format!("minimising: {choices} choices left");
    Ok(work(&mut Minimizer {
        runner,
        settings,
        budget,
        reporter: &mut Activity::counting(status),
        executor: (*isolation != Isolation::None).then_some(&mut executor),
        helpers: &mut (),
        explains: false,
    })?)
}

impl Reporter for Activity {
    fn minimizing(&mut self, choices: usize, _: Spent) {
        self.set_count(choices as u64);
    }
}

/// One turn of a triage, as its child process carries it out.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Turn {
    pub schedule: Vec<u8>,
    /// The signature with which the schedule has failed.
    pub signature: String,
    /// The search's `--view`, which matters only if the spec could not be evaluated.
    pub view: Option<String>,
    pub limits: MinimizeLimits,
    /// The work, if this is one of several short turns. The result of any other is final.
    pub work: Option<u64>,
    /// When the parent will stop this process, as a Unix time.
    pub deadline: Option<Duration>,
    pub isolation: Isolation,
    pub normalizes: bool,
    pub writes_page: bool,
}

impl Turn {
    /// Sends each result as soon as it exists, because the parent may stop this process at any time.
    pub(crate) fn run(&self, target: &dyn Target, settings: Settings) -> Result<(), CommandError> {
        let schedule = Schedule::from_bytes(&self.schedule, usize::MAX);
        let signature = Signature::parse(&self.signature);

        let settings = &mut settings.allowing(&schedule);
        if signature.as_ref().is_some_and(|it| it.oracle == SPEC) {
            settings.options.view.clone_from(&self.view);
        }
        let runner = &mut Runner::new(target, &settings.options)?;

        // Confirming such a failure can take minutes, and an unconfirmed result would be lost.
        let mut limits = self.limits;
        if let Some(deadline) = self.deadline
            && target.description().runtime == Runtime::Processes
            && (signature.as_ref()).is_some_and(Signature::needs_stable_phase)
        {
            let left = deadline.saturating_sub(UNIX_EPOCH.elapsed().unwrap_or_default());
            limits.seconds.get_or_insert(left.as_secs() / 2);
        }

        let mut budget = Budget::default();
        let result = with_minimizer(runner, settings, limits, &self.isolation, |minimizer| {
            minimizer.budget.work = self.work.or(minimizer.budget.work);
            (budget, minimizer.explains) = (minimizer.budget, self.writes_page);
            minimizer.minimize(&schedule, signature.as_ref())
        })?;
        let Some(result) = result.filter(|it| it.record.file.failure.is_some()) else {
            return send(&Message::Ended(None));
        };

        let is_final =
            result.has_converged || self.work.is_none() && budget.is_used_up(result.spent);
        send(&Message::Minimized {
            file: result.record.file.text(),
            report: result.record.failure.as_ref().map(ToString::to_string),
            details: (result.record.failure.as_ref()).map(|it| Box::new(Details::new(it))),
            spent: [result.spent.executions, result.spent.work],
            is_final,
            has_converged: result.has_converged,
        })?;

        if let Some(explanation) = &result.record.explanation {
            send(&Message::Page(modelfuzz_report::html(explanation)))?;
        }
        if self.normalizes && is_final {
            let normalized =
                with_minimizer(runner, settings, limits, &self.isolation, |minimizer| {
                    (minimizer.budget.executions, minimizer.budget.work) = (None, None);
                    minimizer.normalize(&result)
                })?;
            if let Some((form, spent)) = normalized {
                send(&Message::Normalized(form.into(), spent.work))?;
            }
        }
        Ok(())
    }
}
