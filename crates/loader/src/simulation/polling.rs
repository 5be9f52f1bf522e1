//! Lets time pass and messages arrive for a node whose threads never all wait.
//!
//! ```c
//! while (!has_reply)
//!     clock_gettime(CLOCK_MONOTONIC, &now);
//! ```
//!
//! System calls usually take no time, so this loop would never end. After many calls in one run, a
//! node is *busy*: it returns to the controller after each further thousand calls, and some time
//! passes. The node is busy until all its threads wait.

use crate::protocol::MILLISECOND;

/// The number of calls after which a node is busy for the first time. A reading of the clock counts
/// as a call.
const FIRST_LIMIT: u32 = 200_000;

/// The lowest value of this limit. It falls each time, because some servers poll before each wait.
const LOWEST_LIMIT: u32 = 5000;

/// The number of calls in each run of a busy node.
const CALLS_PER_RUN: u32 = 1000;

/// The number of calls that a call counts as if it yields or finds no events.
const EMPTY_POLL: u32 = 20;

/// The number of runs after which each run takes one more millisecond. A long computation should
/// take little simulated time, and an endless loop should take little processor time.
const RUNS_PER_STEP: i64 = 100;

/// The maximum time between two runs of a busy node, in nanoseconds.
const MAX_DELAY: i64 = 10 * MILLISECOND;

/// The count of the calls of a node.
#[derive(Clone, Debug, Default)]
pub(super) struct Polling {
    /// The number of calls in this run.
    calls: u32,
    /// The number of runs since all threads last waited.
    busy_runs: i64,
    /// The number of times that the node has become busy.
    times_busy: u32,
}

impl Polling {
    pub(super) fn count_calls(&mut self, count: u32) {
        self.calls += count;
    }

    pub(super) fn count_empty_poll(&mut self) {
        self.calls += EMPTY_POLL;
    }

    pub(super) fn is_busy(&self) -> bool {
        self.busy_runs > 0
    }

    /// Ends the run if it has too many calls. Returns the time until the next run, in nanoseconds.
    pub(super) fn end_long_run(&mut self) -> Option<i64> {
        let limit = if self.is_busy() {
            CALLS_PER_RUN
        } else {
            FIRST_LIMIT.unbounded_shr(self.times_busy).max(LOWEST_LIMIT)
        };
        if self.calls <= limit {
            return None;
        }

        self.times_busy += u32::from(!self.is_busy());
        self.calls = 0;
        self.busy_runs += 1;
        Some(MAX_DELAY.min((1 + self.busy_runs / RUNS_PER_STEP) * MILLISECOND))
    }

    /// Ends a run after which all threads wait.
    pub(super) fn end_run(&mut self) {
        self.calls = 0;
        self.busy_runs = 0;
    }
}
