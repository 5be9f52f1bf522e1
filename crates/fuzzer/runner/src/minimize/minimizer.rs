//! Minimises a schedule, and confirms and records the result in one ordinary execution.
//!
//! Servers are slow, so their candidates take [shortcuts](Shortcut). If the result then does not fail in
//! the same way, the minimiser starts again with a more careful shortcut, and finally with none.

use std::time::Duration;

use modelfuzz_core::Runtime;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::failure::{Failure, Signature};
use modelfuzz_engine::minimize::{self, Minimized};
use modelfuzz_report::Recording;
use serde::{Deserialize, Serialize};

use super::search::{Progress, Search, Shortcut};
use crate::bugs::Cause;
use crate::{Activity, CommandError, MinimizeLimits, ReproFile, Runner, Settings, replay};

/// The executions that need a process of their own, because they may crash or hang.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Isolation {
    None,
    /// The smaller schedules, although the failure itself is harmless.
    Candidates,
    /// Also the result, which therefore cannot be recorded.
    All,
}

/// The settings and runners of the command.
pub(super) struct Minimizer<'a> {
    pub settings: &'a Settings,
    pub limits: MinimizeLimits,
    pub runner: Runner<'a>,
    pub isolation: Isolation,
    pub writes_page: bool,
}

/// A minimised schedule, and its execution without shortcuts.
pub(super) struct Reproduction {
    pub minimized: Minimized,
    /// How long the search took.
    pub time: Duration,
    pub file: ReproFile,
    pub failure: Option<Failure>,
    /// The HTML report.
    pub page: Option<String>,
}

impl Minimizer<'_> {
    /// Minimises a schedule, or returns `None` if it does not fail. `expected` is the signature with which
    /// it has failed before, if that is known.
    pub fn minimize(
        &mut self,
        schedule: &Schedule,
        expected: Option<&Signature>,
    ) -> Result<Option<Reproduction>, CommandError> {
        let limit = self.max_executions();
        let activity = Activity::counting(move |done| {
            format!("minimising: {done} of at most {limit} executions")
        });
        let mut progress = Progress::start(self.limits.seconds, activity);

        // Ctrl-C and `kill` end the search, rather than discard its progress.
        #[cfg(not(test))]
        crate::fuzz::shutdown::defer_once();

        if let Some(expected) = expected
            && self.runner.target().description().runtime == Runtime::Processes
            && self.isolation == Isolation::None
        {
            for shortcut in Shortcut::all_for(expected) {
                if let Some(result) = self.attempt(schedule, Some(shortcut), &mut progress)?
                    && result
                        .failure
                        .as_ref()
                        .is_some_and(|it| it.signature == *expected)
                {
                    return Ok(Some(result));
                }
            }
        }
        self.attempt(schedule, None, &mut progress)
    }

    fn max_executions(&self) -> u64 {
        let default = minimize::default_limit(self.runner.target().description().runtime);
        self.limits.runs.unwrap_or(default)
    }

    /// Searches with the executions and the time that are left, and records the result.
    fn attempt(
        &mut self,
        schedule: &Schedule,
        shortcut: Option<Shortcut>,
        progress: &mut Progress,
    ) -> Result<Option<Reproduction>, CommandError> {
        let format = self.runner.execution().text_format().clone();
        let executions = self.max_executions().saturating_sub(progress.executions);

        let mut search = Search::new(self, shortcut, progress);
        let Some(mut minimized) = minimize::minimize(&mut search, schedule, &format, executions)?
        else {
            return Ok(None);
        };

        minimized.complete &= !progress.is_out_of_time;
        minimized.executions = progress.executions;
        self.record(minimized, progress.elapsed()).map(Some)
    }

    fn record(
        &mut self,
        minimized: Minimized,
        time: Duration,
    ) -> Result<Reproduction, CommandError> {
        let (settings, runner) = (self.settings, &mut self.runner);
        let schedule = &minimized.schedule;
        let mut page = None;

        let (file, failure) = if self.isolation == Isolation::All {
            let file = settings.repro_file(runner, schedule);
            (file.with_signature(&minimized.signature), None)
        } else if self.writes_page {
            let mut recording = Recording::new(schedule.0.len(), runner.execution().text_format());
            let (file, failure) = settings.record(runner, schedule, &mut recording)?;

            let explanation =
                replay::explain_recording(settings, schedule, runner, recording, failure.clone());
            page = Some(modelfuzz_report::html(&explanation));
            (file, failure)
        } else {
            settings.record(runner, schedule, &mut ())?
        };

        Ok(Reproduction {
            minimized,
            time,
            file,
            failure,
            page,
        })
    }

    /// Returns the normal form of a minimised schedule and the number of executions, unless time runs out.
    pub fn cause(&mut self, minimized: &Minimized) -> Result<Option<(Cause, u64)>, CommandError> {
        let format = self.runner.execution().text_format().clone();
        let mut progress = Progress::start(self.limits.seconds, Activity::start("normalising"));
        let mut search = Search::new(self, None, &mut progress);

        let form = minimize::normalize(
            &mut search,
            &minimized.schedule,
            &minimized.signature,
            &format,
        )?;
        Ok((!progress.is_out_of_time).then(|| (form.into(), progress.executions)))
    }
}
