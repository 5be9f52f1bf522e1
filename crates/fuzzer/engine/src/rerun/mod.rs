//! Runs a failing schedule again, to see which of its choices have an effect.

mod checkpoints;
mod impossible;

use modelfuzz_core::schedule::{Choice, Configuration, Schedule};
use modelfuzz_core::system::Applied;

use crate::execution::SetUpError;
use crate::failure::Signature;
use crate::observer::Observer;
use crate::runner::Runner;
pub use checkpoints::Checkpoints;

/// A failure and the schedule that led to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailedRun {
    /// The failure signature.
    pub signature: Signature,
    /// The choices that had an effect, up to the failure, with the operands that the system used.
    /// They can include stable-phase choices.
    pub done: Vec<Choice>,
    /// Whether the failure has ended the process that ran the schedule.
    pub is_fatal: bool,
}

impl FailedRun {
    /// Returns whether the failure depended on stable-phase choices after this schedule. Comparing
    /// lengths is not enough, because some of the schedule's choices may have had no effect.
    pub fn needs_stable_phase(&self, schedule: &[Choice]) -> bool {
        let mut own = schedule.iter().map(|choice| choice.kind());
        !self
            .done
            .iter()
            .all(|done| own.any(|kind| kind == done.kind()))
    }
}

/// An observer that records how the system applied each choice.
#[derive(Clone, Debug, Default)]
pub struct AppliedChoices {
    /// The choices that had an effect, with their indices.
    done: Vec<(usize, Choice)>,
    /// The choice that the system has begun, but not completed.
    interrupted: Option<(usize, Choice)>,
}

impl AppliedChoices {
    /// Returns all choices.
    fn into_schedule(self) -> Schedule {
        let choices = self.done.into_iter().chain(self.interrupted);
        Schedule(choices.map(|(_, choice)| choice).collect())
    }

    /// Combines the failure signature with the choices that led to the failure.
    pub fn failed_run(self, schedule: &Schedule, signature: Signature) -> FailedRun {
        // For a liveness failure, the stable phase is part of the check. For any other failure, its
        // choices are ordinary causes that the minimiser should see.
        let is_about_liveness = signature.needs_stable_phase();

        let mut done = Vec::new();
        for (index, choice) in self.done.into_iter().chain(self.interrupted) {
            if index < schedule.0.len() || !is_about_liveness {
                done.push(choice);
            }
        }
        FailedRun {
            signature,
            done,
            is_fatal: false,
        }
    }
}

impl Observer for AppliedChoices {
    fn before_choice(&mut self, index: usize, choice: Choice) {
        self.interrupted = Some((index, choice));
    }

    fn choice(&mut self, index: usize, _: Choice, applied: &Applied) {
        self.interrupted = None;
        if let Applied::Done(done) = applied {
            self.done.push((index, *done));
        }
    }
}

impl Runner<'_> {
    /// Runs a schedule and returns its failure with the choices that had an effect, for the
    /// minimiser.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn failed_run(
        &mut self,
        schedule: &Schedule,
        has_stable_phase: bool,
    ) -> Result<Option<FailedRun>, SetUpError> {
        let choices = &schedule.0[..schedule.0.len().min(self.options().max_choices)];
        let mut applied = AppliedChoices::default();

        let failure = self.run_with(Configuration::of(choices), |execution| {
            execution.begin_with(choices, &mut applied)?;
            if has_stable_phase {
                execution.finish(choices.len(), &mut applied)?;
            }
            Ok(())
        })?;
        Ok(failure.map(|failure| applied.failed_run(schedule, failure.signature)))
    }

    /// Runs a schedule without the stable phase, until its end or its failure. Returns the choices
    /// that had an effect, with the nodes that have acted.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn applied_choices(&mut self, schedule: &Schedule) -> Result<Schedule, SetUpError> {
        let choices = &schedule.0[..schedule.0.len().min(self.options().max_choices)];
        let mut applied = AppliedChoices::default();

        self.run_with(Configuration::of(choices), |execution| {
            execution.begin_with(choices, &mut applied)
        })?;
        Ok(applied.into_schedule())
    }
}
