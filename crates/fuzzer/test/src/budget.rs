//! Limits how long a test searches and minimises.

use std::time::{Duration, Instant};

/// The executions that the minimiser may use for each run in a [`Budget::Runs`]. Its schedules are
/// shorter than those of the search, and most of them need no stable phase.
const EXECUTIONS_PER_RUN: u64 = 5;

/// The executions that the minimiser may use however few runs there are.
const MIN_EXECUTIONS: u64 = 1000;

/// The minimiser gets at least a [`Budget::Time`] divided by this, however late a failure is found.
const GRACE_DIVISOR: u32 = 10;

#[derive(Clone, Copy, Debug)]
pub enum Budget {
    /// The number of new schedules.
    Runs(u64),
    /// The wall-clock time for the whole test.
    Time(Duration),
}

impl Budget {
    /// Returns whether the search may go on after `runs` schedules.
    pub fn allows_run(self, runs: u64, elapsed: Duration) -> bool {
        match self {
            Budget::Runs(limit) => runs < limit,
            // A slow start must not turn the search into a test that passes without searching.
            Budget::Time(limit) if runs == 0 => !limit.is_zero(),
            Budget::Time(limit) => elapsed < limit,
        }
    }

    /// Returns the minimiser's limit in executions, if it has one.
    pub fn minimizer_executions(self) -> Option<u64> {
        match self {
            Budget::Runs(runs) => Some(MIN_EXECUTIONS.max(runs.saturating_mul(EXECUTIONS_PER_RUN))),
            Budget::Time(_) => None,
        }
    }

    /// Returns when the minimiser must stop, if its time is limited. Both this and `found`, the time
    /// of the failure, count from the start of the test.
    pub fn minimizer_deadline(self, found: Duration) -> Option<Duration> {
        match self {
            Budget::Runs(_) => None,
            Budget::Time(limit) => Some(limit.max(found + limit / GRACE_DIVISOR)),
        }
    }

    /// Returns an environment variable that gives the minimiser much more, as `NAME=VALUE`.
    pub fn larger_setting(self, elapsed: Duration) -> String {
        const FACTOR: u64 = 4;

        match self {
            Budget::Runs(runs) => {
                let runs = runs.max(MIN_EXECUTIONS / EXECUTIONS_PER_RUN);
                format!("MODELFUZZ_RUNS={}", runs.saturating_mul(FACTOR))
            }
            Budget::Time(_) => format!("MODELFUZZ_SECONDS={}", elapsed.as_secs().max(1) * FACTOR),
        }
    }
}

/// Measures real time since the start of a test. Code in a node would see the simulated clock.
#[derive(Clone, Copy)]
pub struct Timer(Instant);

impl Timer {
    #[expect(clippy::disallowed_methods, reason = "the user can limit the time")]
    pub fn start() -> Timer {
        Timer(Instant::now())
    }

    pub fn elapsed(self) -> Duration {
        self.0.elapsed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_failure_gets_a_tenth_of_the_time_limit() {
        let budget = Budget::Time(Duration::from_secs(100));
        for (found, deadline) in [(1, 100), (90, 100), (99, 109), (130, 140)] {
            assert_eq!(
                budget.minimizer_deadline(Duration::from_secs(found)),
                Some(Duration::from_secs(deadline))
            );
        }
    }
}
