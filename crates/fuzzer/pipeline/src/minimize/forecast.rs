//! Lets helpers run the candidates that a pass will try if its next ones do not fail.
//!
//! Most candidates pass, and the minimiser then needs only their work. Its course is therefore the same with any number
//! of helpers.

use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::execution::{SetUpError, ShortPhase};
use modelfuzz_engine::runner::Runner;
use modelfuzz_tla::hash::stable64;
use serde::{Deserialize, Serialize};

use super::candidates::Candidates;
use super::scheduler::{Pass, TURN};
use super::shrinker::Shrinker;
use crate::{Answer, Errand};

/// A pass may take many steps without a new candidate.
const MAX_STEPS: usize = 64;

/// A schedule, and how the minimiser would run it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Candidate {
    schedule: Vec<u8>,
    has_stable_phase: bool,
    phase: Option<ShortPhase>,
}

impl Candidate {
    pub(crate) fn number(&self) -> u64 {
        stable64(&self.schedule)
            ^ stable64(format!("{:?}", (self.has_stable_phase, self.phase)).as_bytes())
    }

    pub(crate) fn work_if_passing(
        &self,
        runner: &mut Runner<'_>,
    ) -> Result<Option<u64>, SetUpError> {
        let (schedule, before) = (
            Schedule::from_bytes(&self.schedule, usize::MAX),
            runner.work(),
        );
        let run = |runner: &mut Runner<'_>| runner.failed_run(&schedule, self.has_stable_phase);
        let failed = runner.with_short_phase(self.phase, run)?;
        Ok(failed.is_none().then(|| runner.work() - before))
    }
}

impl Shrinker<'_, '_, '_, '_> {
    /// Gives the helpers their part of a pass's next turn.
    pub(super) fn look_ahead(&mut self, pass: &dyn Pass) {
        let minimizer = &mut *self.candidates.minimizer;
        let is_plain = minimizer.executor.is_none() && minimizer.runner.presumed.is_none();
        let jobs = 1 + minimizer.helpers.tend(None);
        let Some(mut copy) = (is_plain && jobs > 1).then(|| pass.copy()).flatten() else {
            return;
        };

        self.forecast = Some(Vec::new());
        let is_full = |it: &Self| {
            it.forecast
                .as_ref()
                .is_some_and(|it| it.len() >= TURN as usize)
        };
        for _ in 0..MAX_STEPS {
            if is_full(self) || !matches!(copy.step(self), Ok(true)) {
                break;
            }
        }

        let schedules = self.forecast.take().expect("it was set above");
        for (index, schedule) in schedules.iter().enumerate().take(TURN as usize) {
            let candidate = self.candidates.describe(schedule, self.has_stable_phase());
            let (number, helpers) = (candidate.number(), &mut self.candidates.minimizer.helpers);

            if !index.is_multiple_of(jobs)
                && !self.candidates.sent.contains(&number)
                && helpers.send(Errand::Candidate(candidate), TURN as usize)
            {
                self.candidates.sent.insert(number);
            }
        }
    }
}

impl Candidates<'_, '_, '_> {
    fn describe(&self, schedule: &Schedule, has_stable_phase: bool) -> Candidate {
        Candidate {
            schedule: schedule.to_bytes(),
            has_stable_phase,
            phase: self.shortcut.as_ref().and_then(|it| it.phase),
        }
    }

    /// Returns the work of a schedule, if it has passed in a helper.
    pub(super) fn work_in_helper(
        &mut self,
        schedule: &Schedule,
        has_stable_phase: bool,
    ) -> Option<u64> {
        if self.sent.is_empty() || self.minimizer.runner.presumed.is_some() {
            return None;
        }
        let number = self.describe(schedule, has_stable_phase).number();
        self.sent.remove(&number).then_some(())?;

        loop {
            self.minimizer.helpers.tend(None);
            if let Some(answer) = self.minimizer.helpers.receive(number) {
                // A later search must cost the same as if the execution had taken place here.
                self.minimizer.runner.execution_mut().forget_checkpoint();
                return match answer {
                    Answer::Passed(receipt) => Some(receipt.work),
                    _ => None,
                };
            }
        }
    }
}
