//! Turns a test's limit into budgets for the search and for the minimiser.

use std::time::{Duration, Instant};

use modelfuzz_core::Runtime;
use modelfuzz_pipeline::{Budget, default_work};
use serde::{Deserialize, Serialize};

/// The number of runs that earn the minimiser its usual work.
const RUNS_FOR_DEFAULT_WORK: u64 = 2000;

/// The minimiser gets the work for this many runs, however few there are.
const MIN_RUNS: u64 = 200;

/// The minimiser gets at least a [`Limit::Time`] divided by this, however late a failure is found.
const GRACE_DIVISOR: u32 = 10;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum Limit {
    /// The number of new schedules.
    Runs(u64),
    /// The wall-clock time for the whole test.
    Time(Duration),
}

impl Limit {
    /// Returns the search's budget in a test that began at `start`.
    pub fn for_search(self, start: Instant) -> Budget {
        let mut budget = Budget::default();
        match self {
            Limit::Runs(runs) => budget.executions = Some(runs),
            Limit::Time(Duration::ZERO) => budget.executions = Some(0),
            Limit::Time(time) => budget.deadline = start.checked_add(time),
        }
        budget
    }

    /// Returns the budget for replaying the corpus of fuzz runs, which leaves half of the time to the search.
    pub fn for_corpus(self, start: Instant) -> Budget {
        let mut budget = Budget::default();
        if let Limit::Time(time) = self
            && !time.is_zero()
        {
            budget.deadline = start.checked_add(time / 2);
        }
        budget
    }

    /// Returns the budget for a failure that the search has found after the time `found`.
    pub fn for_minimizer(self, start: Instant, found: Duration, runtime: Runtime) -> Budget {
        let mut budget = Budget::default();
        match self {
            Limit::Runs(runs) => {
                let per_run = default_work(runtime) / RUNS_FOR_DEFAULT_WORK;
                budget.work = Some(per_run.saturating_mul(runs.max(MIN_RUNS)));
            }
            Limit::Time(time) => {
                budget.deadline = start.checked_add(time.max(found + time / GRACE_DIVISOR));
            }
        }
        budget
    }

    /// Returns an environment variable that gives the minimiser much more, as `NAME=VALUE`.
    pub fn larger_setting(self, elapsed: Duration) -> String {
        const FACTOR: u64 = 4;

        match self {
            Limit::Runs(runs) => {
                let runs = runs.max(MIN_RUNS).saturating_mul(FACTOR);
                format!("MODELFUZZ_RUNS={runs}")
            }
            Limit::Time(_) => format!("MODELFUZZ_SECONDS={}", elapsed.as_secs().max(1) * FACTOR),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[expect(clippy::disallowed_methods, reason = "any instant will do")]
    fn a_late_failure_gets_a_tenth_of_the_time_limit() {
        let (limit, start) = (Limit::Time(Duration::from_secs(100)), Instant::now());
        for (found, deadline) in [(1, 100), (90, 100), (99, 109), (130, 140)] {
            let budget = limit.for_minimizer(start, Duration::from_secs(found), Runtime::Native);
            assert_eq!(budget.deadline, Some(start + Duration::from_secs(deadline)));
        }
    }
}
