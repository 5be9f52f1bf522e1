//! Runs the minimiser's candidates from a checkpoint, because consecutive ones share a prefix.
//!
//! A system has only one snapshot. Most passes move forwards through the schedule, and the checkpoint
//! follows them. When a pass moves backwards, the checkpoint is set early enough for several candidates.

use modelfuzz_core::schedule::{Choice, Configuration, Schedule};

use super::{AppliedChoices, FailedRun};
use crate::execution::{Execution, SetUpError};
use crate::failure::Failure;
use crate::runner::Runner;

/// What earlier candidates have left for the next one.
#[derive(Debug, Default)]
pub struct Checkpoints {
    previous: Vec<Choice>,
    /// The length of the prefix that `previous` shared with its predecessor.
    shared: usize,
    /// The choices before the checkpoint, and how the system has applied them.
    prefix: Vec<Choice>,
    applied: AppliedChoices,
}

impl Checkpoints {
    /// Runs a schedule like [`Runner::failed_run`].
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn run(
        &mut self,
        runner: &mut Runner<'_>,
        schedule: &Schedule,
        has_stable_phase: bool,
    ) -> Result<Option<FailedRun>, SetUpError> {
        let choices = &schedule.0[..schedule.0.len().min(runner.options().max_choices)];
        let mut applied = AppliedChoices::default();

        let failure = runner.run_with(Configuration::of(choices), |execution| {
            let start = self.run_prefix(execution, choices, &mut applied)?;
            for (index, choice) in choices.iter().enumerate().skip(start) {
                execution.step(index, *choice, &mut applied)?;
            }

            if has_stable_phase {
                execution.finish(choices.len(), &mut applied)?;
            }
            Ok(())
        })?;
        Ok(failure.map(|failure| applied.failed_run(schedule, failure.signature)))
    }

    /// Brings the execution to the checkpoint, which it may move first. Returns the next choice's index.
    fn run_prefix(
        &mut self,
        execution: &mut Execution,
        choices: &[Choice],
        applied: &mut AppliedChoices,
    ) -> Result<usize, Failure> {
        let end = self.select_position(choices);
        let configuration = Configuration::of(choices);
        let mut start = 0;

        if choices.starts_with(&self.prefix) && execution.resume(&self.prefix, false)? {
            applied.clone_from(&self.applied);
            start = self.prefix.len();
            if end <= start {
                return Ok(start);
            }
            execution.extend_prefix();
        } else if end > 0 {
            execution.begin_prefix(configuration, applied)?;
        } else {
            execution.begin(configuration, applied)?;
            return Ok(0);
        }

        for (index, choice) in choices[..end].iter().enumerate().skip(start) {
            execution.step(index, *choice, applied)?;
        }

        self.prefix = choices[..end].to_vec();
        self.applied.clone_from(applied);
        execution.end_prefix(&self.prefix);
        Ok(end)
    }

    /// Guesses how many of a candidate's choices the next candidates will start with.
    fn select_position(&mut self, choices: &[Choice]) -> usize {
        let pairs = self.previous.iter().zip(choices);
        let shared = pairs.take_while(|(old, new)| old == new).count();
        let moves_backwards = shared < self.shared;

        self.previous = choices.to_vec();
        self.shared = shared;
        if moves_backwards {
            shared * 2 / 3
        } else {
            shared
        }
    }
}
