//! Minimises stored schedules in turns, leaving most of a run's executions for the search.
//!
//! Each turn runs `minimize` in a child process, because a smaller schedule may crash or hang. The
//! next turn resumes from the result with twice the budget, so that it gets past the candidates
//! already rejected.

use std::io;
use std::time::{Duration, Instant};

use crate::fuzz::{shutdown, subcommand};
use crate::minimize::{INCOMPLETE_NOTE, printed_executions};
use crate::{Activity, Exit, print_message};

/// The number of search executions that earn the minimiser one execution.
const SEARCH_EXECUTIONS: u64 = 4;

/// The first turn's budget is the default `minimize` limit divided by this.
const FIRST_TURNS_IN_LIMIT: u64 = 5;

/// The time by which a turn may exceed `-max_total_time`.
const EXTRA_TIME: Duration = Duration::from_secs(5);

/// The minimiser's progress on one schedule.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Progress {
    /// The number of turns so far.
    pub turns: u32,
    /// The result of the last turn.
    pub last: Option<TurnResult>,
}

/// How a turn ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TurnResult {
    /// The minimiser wrote its final result.
    Complete,
    /// The minimiser exhausted its budget and wrote its best result so far.
    Incomplete,
    /// The minimiser wrote nothing, because the run ended or the failure did not reproduce.
    Stopped,
    /// The minimiser had an internal error.
    InternalError,
}

/// Tracks the minimiser's execution budget.
#[derive(Debug)]
pub(super) struct Minimizer {
    /// The execution budget for a schedule's first turn.
    first_turn: u64,
    used: u64,
    /// The time at which the user wants the run to end.
    deadline: Option<Instant>,
}

impl Minimizer {
    /// Creates a minimiser. `limit` is the default limit of `minimize` for the target.
    #[expect(clippy::disallowed_methods, reason = "the user limits the time")]
    pub(super) fn new(limit: u64, max_total_time: Option<Duration>) -> Minimizer {
        Minimizer {
            first_turn: limit / FIRST_TURNS_IN_LIMIT,
            used: 0,
            deadline: max_total_time.map(|time| Instant::now() + time + EXTRA_TIME),
        }
    }

    /// Returns whether a schedule may take a turn after `searched` search executions.
    pub(super) fn allows(
        &self,
        progress: Progress,
        is_first_of_signature: bool,
        searched: u64,
    ) -> bool {
        if !matches!(progress.last, None | Some(TurnResult::Incomplete)) {
            return false;
        }

        // Even a short run should produce a minimised schedule, so one turn is held in reserve for
        // the next new signature.
        let is_new_signature = is_first_of_signature && progress.turns == 0;
        let free_turns = if is_new_signature { 2 } else { 1 };

        let allowed = free_turns * self.first_turn + searched / SEARCH_EXECUTIONS;
        self.used + self.executions(progress) <= allowed
    }

    /// Returns the execution budget for a schedule's next turn.
    fn executions(&self, progress: Progress) -> u64 {
        self.first_turn << progress.turns
    }

    /// Returns whether the run must end.
    #[expect(clippy::disallowed_methods, reason = "the user limits the time")]
    pub(super) fn must_stop(&self) -> bool {
        let is_late = self.deadline.is_some_and(|end| Instant::now() >= end);
        is_late || shutdown::is_requested()
    }

    /// Minimises the schedule in the file `path` for one turn, and writes the result to `out`.
    pub(super) fn take_turn(
        &mut self,
        progress: Progress,
        options: &[String],
        path: &str,
        out: &str,
    ) -> io::Result<TurnResult> {
        let limit = self.executions(progress);

        let _activity = Activity::start("minimising");
        let arguments = [
            "minimize",
            &format!("--runs={limit}"),
            &format!("--out={out}"),
        ];
        let child = subcommand::run(&arguments, options, path, &|| self.must_stop())?;

        if !child.exited_with(Exit::Success) {
            if self.must_stop() {
                return Ok(TurnResult::Stopped);
            }

            print_message(&child.output);
            if child.exited_with(Exit::Internal) {
                return Ok(TurnResult::InternalError);
            }
            return Ok(TurnResult::Stopped);
        }

        // The system may have closed the output.
        let executions = printed_executions(&child.output).unwrap_or(limit);
        self.used += executions;
        if executions < limit && !child.output.contains(INCOMPLETE_NOTE) {
            Ok(TurnResult::Complete)
        } else {
            Ok(TurnResult::Incomplete)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_search_must_run_before_the_minimiser_goes_on() {
        let mut minimizer = Minimizer::new(500, None);
        let new = Progress::default();
        let after = |last| Progress {
            turns: 1,
            last: Some(last),
        };

        // After one turn, only a new signature gets a turn at once.
        minimizer.used = 100;
        assert!(minimizer.allows(new, true, 0));
        assert!(!minimizer.allows(new, false, 399));
        assert!(minimizer.allows(new, false, 400));

        // The second turn has 200 executions.
        assert!(!minimizer.allows(after(TurnResult::Incomplete), true, 799));
        assert!(minimizer.allows(after(TurnResult::Incomplete), true, 800));
        assert!(!minimizer.allows(after(TurnResult::Complete), true, 800));

        minimizer.used = 200;
        assert!(!minimizer.allows(new, true, 399));
    }
}
