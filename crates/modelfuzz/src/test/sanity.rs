//! Checks that a test without a failure means something: the system is deterministic, and the spec
//! has seen its events.

use modelfuzz_adapter::cluster::EVENTS;
use modelfuzz_adapter::schedule::Schedule;
use modelfuzz_adapter::trace::{Event, OBSERVATION};
use modelfuzz_adapter::{Options, Target};
use modelfuzz_engine::execution::Observer;
use modelfuzz_engine::oracle::Failure;
use modelfuzz_report::ExecutionLog;

use super::TestError;
use super::runner::Runner;

/// The number of schedules that run twice more, to see whether the system is deterministic.
const REPEATED_SCHEDULES: usize = 10;

/// The advice for a system that is not deterministic.
pub const DETERMINISM_HELP: &str = "help: look for a `HashMap` whose order is visible, random \
    numbers without a fixed seed, the real clock, threads, and global variables";

pub struct SanityChecks<'a> {
    /// A second system, so that the search keeps its checkpoint.
    runner: Runner<'a>,
    schedules: usize,
    events: CheckedEvents,
}

impl<'a> SanityChecks<'a> {
    pub fn new(target: &'a dyn Target, options: &Options) -> Result<SanityChecks<'a>, TestError> {
        Ok(SanityChecks {
            runner: Runner::new(target, options)?,
            schedules: 0,
            events: CheckedEvents {
                ignored: target.ignored_events(),
                is_missing: options.model,
            },
        })
    }

    /// Runs a schedule that has passed again, if there is still something to check. Returns a failure
    /// that the search did not see, because the search runs some schedules without the spec.
    pub fn check(&mut self, schedule: &Schedule) -> Result<Option<Failure>, TestError> {
        self.schedules += 1;
        let needs_repetition = self.schedules <= REPEATED_SCHEDULES;
        if !needs_repetition && !self.events.is_missing {
            return Ok(None);
        }

        let mut first = ExecutionLog::default();
        let (failure, _) = self
            .runner
            .run(schedule, &mut (&mut first, &mut self.events))?;
        if failure.is_some() || !needs_repetition {
            return Ok(failure);
        }

        let mut second = ExecutionLog::default();
        let (failure, _) = self.runner.run(schedule, &mut second)?;
        if failure.is_none() && first != second {
            return Err(TestError::Setup(format!(
                "{}{DETERMINISM_HELP}",
                first.difference(&second)
            )));
        }
        Ok(failure)
    }

    /// Returns an error if schedules ran, but the spec had nothing to check.
    pub fn finish(&self) -> Result<(), TestError> {
        if self.schedules > 0 && self.events.is_missing {
            return Err(TestError::Setup(format!(
                "the spec checked nothing, because no node reported an event in {} schedules\n\
                 help: report an event for each step of the spec, for example with `cx.emit`",
                self.schedules
            )));
        }
        Ok(())
    }
}

/// An observer that waits for the first event of a node that the spec must check.
struct CheckedEvents {
    ignored: &'static [&'static str],
    is_missing: bool,
}

impl Observer for CheckedEvents {
    fn event(&mut self, event: &Event) {
        let name = &*event.name;
        self.is_missing &=
            EVENTS.contains(&name) || self.ignored.contains(&name) || name.starts_with(OBSERVATION);
    }
}
