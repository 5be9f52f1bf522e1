//! One turn of a triage, as its child process carries it out.

use std::time::{Duration, UNIX_EPOCH};

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::{Runtime, Target};
use modelfuzz_engine::failure::{SPEC, Signature};
use serde::{Deserialize, Serialize};

use super::{Isolation, Minimizer};
use crate::child::{Message, send};
use crate::{CommandError, MinimizeLimits, Runner, Settings};

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Turn {
    pub schedule: Vec<u8>,
    /// The signature with which the schedule has failed.
    pub signature: String,
    /// The search's `--view`, which matters only if the spec could not be evaluated.
    pub view: Option<String>,
    pub limits: MinimizeLimits,
    /// When the parent will stop this process, as a Unix time.
    pub deadline: Option<Duration>,
    /// Whether the result is final even if the executions run out.
    pub is_last: bool,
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
        let runner = Runner::new(target, &settings.options)?;

        // Confirming such a failure can take minutes, and an unconfirmed result would be lost.
        let mut limits = self.limits;
        if let Some(deadline) = self.deadline
            && target.description().runtime == Runtime::Processes
            && signature
                .as_ref()
                .is_some_and(Signature::needs_stable_phase)
        {
            let left = deadline.saturating_sub(UNIX_EPOCH.elapsed().unwrap_or_default());
            limits.seconds.get_or_insert(left.as_secs() / 2);
        }

        let mut minimizer = Minimizer {
            settings,
            limits,
            runner,
            isolation: self.isolation,
            writes_page: self.writes_page,
        };

        let result = minimizer.minimize(&schedule, signature.as_ref())?;
        let Some(result) = result.filter(|it| it.file.failure.is_some()) else {
            return send(&Message::Ended(None));
        };

        let minimized = result.minimized;
        let executions = minimized.executions;
        let is_final = minimized.complete || self.is_last && Some(executions) >= self.limits.runs;
        send(&Message::Minimized {
            file: result.file.text(),
            report: result.failure.map(|failure| failure.to_string()),
            executions,
            is_final,
        })?;

        if let Some(page) = result.page {
            send(&Message::Page(page))?;
        }
        if self.normalizes
            && is_final
            && let Some((cause, executions)) = minimizer.cause(&minimized)?
        {
            send(&Message::Normalized(cause, executions))?;
        }
        Ok(())
    }
}
