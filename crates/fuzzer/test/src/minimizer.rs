//! Minimises a failing schedule within a test's budget.

use std::time::Duration;

use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::failure::Signature;
use modelfuzz_engine::minimize::{self, FailedRun, Minimized};
use modelfuzz_engine::runner::Runner;

use super::progress::Activity;
use super::{RunningTest, TestError};

/// Returns the shortest failing schedule that the budget allows, or `None` if the schedule does not
/// fail again.
pub fn minimize(
    test: &RunningTest,
    runner: &mut Runner<'_>,
    schedule: &Schedule,
) -> Result<Option<Minimized>, TestError> {
    let format = runner.execution().text_format().clone();
    let limit = test.budget.minimizer_executions().unwrap_or(u64::MAX);
    let mut candidates = Candidates {
        test,
        runner,
        deadline: test.budget.minimizer_deadline(test.timer.elapsed()),
        is_out_of_time: false,
        executions: 0,
        signature: None,
        shortest: schedule.0.len(),
    };

    let mut minimized = minimize::minimize(&mut candidates, schedule, &format, limit)?;
    if let Some(minimized) = &mut minimized {
        minimized.complete &= !candidates.is_out_of_time;
    }
    Ok(minimized)
}

/// Runs the minimiser's candidates, and reports its progress.
struct Candidates<'r, 't> {
    test: &'r RunningTest,
    runner: &'r mut Runner<'t>,
    deadline: Option<Duration>,
    is_out_of_time: bool,
    executions: u64,
    /// The signature of the first execution, which the minimiser preserves.
    signature: Option<Signature>,
    /// The fewest choices that have led to that signature.
    shortest: usize,
}

impl Candidates<'_, '_> {
    /// Once time is up, all candidates are rejected, which leaves the minimiser with its best schedule.
    fn run_in_time(
        &mut self,
        schedule: &Schedule,
        has_stable_phase: bool,
    ) -> Result<Option<FailedRun>, TestError> {
        // The first execution establishes that the schedule fails at all.
        let now = self.test.timer.elapsed();
        if self.executions > 0 && self.deadline.is_some_and(|deadline| now >= deadline) {
            self.is_out_of_time = true;
            return Ok(None);
        }

        self.executions += 1;
        self.test.progress.set(Activity::Minimizing {
            choices: self.shortest,
            execution: self.executions,
            limit: self.test.budget.minimizer_executions(),
        });

        let failed = if has_stable_phase {
            self.runner.failed_run(schedule)?
        } else {
            self.runner.failed_choices(schedule)?
        };

        if let Some(failed) = &failed
            && *self.signature.get_or_insert(failed.signature.clone()) == failed.signature
        {
            self.shortest = self.shortest.min(schedule.0.len());
        }
        Ok(failed)
    }
}

impl minimize::Runner for Candidates<'_, '_> {
    type Error = TestError;

    fn run(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, TestError> {
        self.run_in_time(schedule, true)
    }

    fn run_choices(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, TestError> {
        self.run_in_time(schedule, false)
    }

    fn max_choices(&self) -> usize {
        self.runner.options().max_choices
    }
}
