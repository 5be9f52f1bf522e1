//! Keeps time advancing and messages arriving on a node that is busy-waiting.
//!
//! ```c
//! while (!has_reply)
//!     clock_gettime(CLOCK_MONOTONIC, &now);
//! ```
//!
//! System calls normally take no simulated time, so this loop would never terminate. After many
//! calls in one run, a node is considered *busy*: it returns to the controller every thousand
//! calls, and some time passes. It stays busy until all its threads block.

use crate::protocol::MILLISECOND;

/// The number of calls after which a node first becomes busy. A clock read counts as a call.
const FIRST_LIMIT: u32 = 200_000;

/// The floor for that threshold, which drops each time because some servers poll before every wait.
const LOWEST_LIMIT: u32 = 5000;

/// The number of calls per run on a busy node.
const CALLS_PER_RUN: u32 = 1000;

/// The weight of a call that yields or finds no events.
const EMPTY_POLL: u32 = 20;

/// The delay per run grows by a millisecond every this many runs. A long computation should take
/// little simulated time, and an infinite loop little CPU time.
const RUNS_PER_STEP: i64 = 100;

/// The maximum time between two runs of a busy node, in nanoseconds.
const MAX_DELAY: i64 = 10 * MILLISECOND;

/// A node's system call counters.
#[derive(Clone, Debug, Default)]
pub(super) struct Polling {
    /// The number of calls in this run.
    calls: u32,
    /// The number of runs since all threads were last blocked.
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

    /// Ends the run if it has made too many calls. Returns the delay until the next run, in
    /// nanoseconds.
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

    /// Ends a run in which all threads have blocked.
    pub(super) fn end_run(&mut self) {
        self.calls = 0;
        self.busy_runs = 0;
    }
}
