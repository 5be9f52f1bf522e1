//! When a job reports its progress to its parent process.

use std::time::Duration;

use modelfuzz_engine::search::Statistics;
use modelfuzz_runner::child::{self, Message};
use modelfuzz_runner::log::Sample;
use modelfuzz_runner::print_message;

use crate::panic_handlers;

/// The shortest times between two reports. They grow with the run, because all messages stay on disk.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(250);
const EVIDENCE_INTERVAL: Duration = Duration::from_secs(30);

/// The times and the execution count at which the next reports are due.
pub(crate) struct Parent {
    next_progress: Duration,
    next_evidence: Duration,
    next_searched: u64,
}

impl Parent {
    /// Returns `None` unless this process is a job.
    pub(crate) fn find() -> Option<Parent> {
        child::has_parent().then_some(Parent {
            next_progress: Duration::ZERO,
            next_evidence: EVIDENCE_INTERVAL,
            next_searched: 0,
        })
    }

    /// Sends the statistics if they are due.
    pub(crate) fn update(&mut self, statistics: Statistics, time: Duration) {
        if time >= self.next_progress {
            self.next_progress = time + PROGRESS_INTERVAL.max(time / 500);
            send(&Message::Progress(Sample::new(statistics, time)));
        }

        let executions = statistics.executions;
        if executions >= self.next_searched {
            self.next_searched = executions + executions / 8 + 1;
            send(&Message::Searched(executions));
        }
    }

    /// Makes the next update report everything.
    pub(crate) fn hurry(&mut self) {
        (self.next_progress, self.next_searched) = (Duration::ZERO, 0);
    }

    /// Returns whether to send the evidence now. A campaign counts it even if the job is killed later.
    pub(crate) fn wants_evidence(&mut self, time: Duration) -> bool {
        let is_due = time >= self.next_evidence;
        if is_due {
            self.next_evidence = time + EVIDENCE_INTERVAL.max(time / 8);
        }
        is_due
    }
}

/// Sends a message if there is a parent. A job that cannot report has no reason to go on, so it exits.
pub(crate) fn send(message: &Message) {
    if let Err(error) = child::send(message) {
        print_message(format_args!("error: {error}\n"));
        panic_handlers::exit_without_failure(error.exit());
    }
}
