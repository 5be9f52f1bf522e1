//! One turn of a triage, as its child process carries it out.

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use serde::{Deserialize, Serialize};

use super::Minimizer;
use crate::child::executions::ChildRunner;
use crate::child::{Message, send};
use crate::{CommandError, MinimizeLimits, Runner, Settings, replay};

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Turn {
    pub schedule: Vec<u8>,
    pub limits: MinimizeLimits,
    /// Whether the result is final even if the executions run out.
    pub is_last: bool,
    /// Whether each candidate needs a process of its own.
    pub in_child: bool,
    /// Whether the result does too.
    pub is_fatal: bool,
    pub normalizes: bool,
    pub writes_page: bool,
}

impl Turn {
    /// Sends each result as soon as it exists, because the parent may stop this process at any time.
    pub(crate) fn run(&self, target: &dyn Target, settings: Settings) -> Result<(), CommandError> {
        let schedule = Schedule::from_bytes(&self.schedule, usize::MAX);
        let settings = &settings.allowing(&schedule);
        let mut minimizer = Minimizer {
            target,
            settings,
            limits: self.limits,
            runner: Runner::new(target, &settings.options)?,
            child: ChildRunner::new(target, settings, self.limits.timeout),
        };

        let Some((minimized, _)) = minimizer.minimize(&schedule, self.in_child)? else {
            return send(&Message::Ended(None));
        };
        let file = minimizer.repro_file(&minimized, self.is_fatal)?;
        if file.failure.is_none() {
            return send(&Message::Ended(None));
        }

        let executions = minimized.executions;
        let is_final = minimized.complete || self.is_last && Some(executions) >= self.limits.runs;
        send(&Message::Minimized {
            file: file.text(),
            executions,
            is_final,
        })?;

        if self.writes_page && !self.is_fatal {
            let explanation =
                replay::explain(settings, &minimized.schedule, &mut minimizer.runner)?;
            send(&Message::Page(modelfuzz_report::html(&explanation)))?;
        }
        if self.normalizes
            && is_final
            && let Some((cause, executions)) = minimizer.cause(&minimized, self.in_child)?
        {
            send(&Message::Normalized(cause, executions))?;
        }
        Ok(())
    }
}
