//! Records which choices of a schedule had an effect.

use modelfuzz_adapter::cluster::Applied;
use modelfuzz_adapter::schedule::{Choice, Schedule};

use super::FailedRun;
use crate::observer::Observer;
use crate::oracle::Failure;

/// An observer that records how the system applied each choice.
#[derive(Debug, Default)]
pub struct AppliedChoices(Vec<Option<Choice>>);

impl AppliedChoices {
    /// Returns the number of choices that the system has completed, with or without an effect.
    pub fn count(&self) -> usize {
        self.0.len()
    }

    /// Combines the failure of a schedule with the choices that had an effect before the failure.
    pub fn failed_run(&self, schedule: &Schedule, failure: Failure) -> FailedRun {
        // Checks that heal the cluster add choices after the end of the schedule.
        let end = failure
            .choice
            .map_or(0, |choice| choice + 1)
            .min(schedule.0.len());
        let mut done: Vec<Choice> = self.0.iter().take(end).flatten().copied().collect();

        // The observer does not see a choice that panics.
        done.extend(schedule.0.iter().take(end).skip(self.0.len()));

        FailedRun {
            class: failure.class,
            done,
        }
    }
}

impl Observer for AppliedChoices {
    fn choice(&mut self, _: usize, _: Choice, applied: &Applied) {
        self.0.push(match applied {
            Applied::Done(done) => Some(*done),
            Applied::Skipped => None,
        });
    }
}
