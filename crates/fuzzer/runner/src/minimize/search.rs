//! Runs the candidates of one search for a smaller schedule, until its time is up.

use std::time::{Duration, Instant};

use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::execution::{SetUpError, ShortPhase};
use modelfuzz_engine::failure::Signature;
use modelfuzz_engine::minimize::{self, Checkpoints, FailedRun};

use super::{Isolation, Minimizer};
use crate::child::executions::ChildRunner;
use crate::fuzz::shutdown;
use crate::{Activity, CommandError, Runner};

/// Shorter schedules run from the start, because rewinding a cluster is cheaper than copying a snapshot.
const MIN_CHOICES_FOR_CHECKPOINTS: usize = 8;

/// A cheap way to see whether a candidate probably has a certain failure.
pub(super) struct Shortcut {
    signature: Signature,
    phase: Option<ShortPhase>,
    checkpoints: Checkpoints,
}

impl Shortcut {
    /// Lists the shortcuts for a failure, starting with the cheapest.
    pub fn all_for(signature: &Signature) -> Vec<Shortcut> {
        let phases = ShortPhase::all_for(signature).into_iter().map(Some);
        let shortcut = |phase| Shortcut {
            signature: signature.clone(),
            phase,
            checkpoints: Checkpoints::default(),
        };
        phases.chain([None]).map(shortcut).collect()
    }

    fn run(
        &mut self,
        runner: &mut Runner<'_>,
        schedule: &Schedule,
        has_stable_phase: bool,
    ) -> Result<Option<FailedRun>, SetUpError> {
        let mut failed = runner.with_short_phase(self.phase, |runner| {
            self.execute(runner, schedule, has_stable_phase)
        })?;

        // A short phase may give up in an earlier wait, which only needed more time.
        if let Some(FailedRun { signature, .. }) = &failed
            && self.phase.is_some()
            && *signature != self.signature
            && signature.needs_stable_phase()
        {
            failed = self.execute(runner, schedule, has_stable_phase)?;
        }
        Ok(failed.filter(|failed| failed.signature == self.signature))
    }

    fn execute(
        &mut self,
        runner: &mut Runner<'_>,
        schedule: &Schedule,
        has_stable_phase: bool,
    ) -> Result<Option<FailedRun>, SetUpError> {
        if schedule.0.len() < MIN_CHOICES_FOR_CHECKPOINTS {
            return run_from_start(runner, schedule, has_stable_phase);
        }
        self.checkpoints.run(runner, schedule, has_stable_phase)
    }
}

fn run_from_start(
    runner: &mut Runner<'_>,
    schedule: &Schedule,
    has_stable_phase: bool,
) -> Result<Option<FailedRun>, SetUpError> {
    if has_stable_phase {
        runner.failed_run(schedule)
    } else {
        runner.failed_choices(schedule)
    }
}

#[derive(Clone, Copy)]
struct TimeLimit {
    start: Instant,
    seconds: Option<u64>,
}

impl TimeLimit {
    fn is_over(self) -> bool {
        let elapsed = self.start.elapsed().as_secs();
        self.seconds.is_some_and(|seconds| elapsed >= seconds) || shutdown::is_requested()
    }
}

/// What the searches for one schedule have used.
pub(super) struct Progress {
    limit: TimeLimit,
    pub executions: u64,
    pub is_out_of_time: bool,
    activity: Activity,
}

impl Progress {
    #[expect(clippy::disallowed_methods, reason = "the user limits the time")]
    pub fn start(seconds: Option<u64>, activity: Activity) -> Progress {
        Progress {
            limit: TimeLimit {
                start: Instant::now(),
                seconds,
            },
            executions: 0,
            is_out_of_time: false,
            activity,
        }
    }

    pub fn elapsed(&self) -> Duration {
        self.limit.start.elapsed()
    }
}

pub(super) struct Search<'a, 'b> {
    minimizer: &'a mut Minimizer<'b>,
    shortcut: Option<Shortcut>,
    progress: &'a mut Progress,
    has_started: bool,
}

impl<'a, 'b> Search<'a, 'b> {
    pub fn new(
        minimizer: &'a mut Minimizer<'b>,
        shortcut: Option<Shortcut>,
        progress: &'a mut Progress,
    ) -> Self {
        Search {
            minimizer,
            shortcut,
            progress,
            has_started: false,
        }
    }

    /// Once time is up, all candidates are rejected, which leaves the minimiser with its best schedule.
    fn run_in_time(
        &mut self,
        schedule: &Schedule,
        has_stable_phase: bool,
    ) -> Result<Option<FailedRun>, CommandError> {
        // The first execution establishes that the schedule fails at all.
        if !self.has_started {
            self.has_started = true;
            return self.execute(schedule, has_stable_phase);
        }

        let limit = self.progress.limit;
        let mut failed = None;
        if !limit.is_over() {
            let must_stop = Box::new(move || limit.is_over());
            self.minimizer.runner.interrupt_when(Some(must_stop));
            failed = self.execute(schedule, has_stable_phase)?;
            self.minimizer.runner.interrupt_when(None);
        }

        // This also discards an interrupted execution.
        if limit.is_over() {
            self.progress.is_out_of_time = true;
            return Ok(None);
        }
        Ok(failed)
    }

    fn execute(
        &mut self,
        schedule: &Schedule,
        has_stable_phase: bool,
    ) -> Result<Option<FailedRun>, CommandError> {
        self.progress.activity.set_count(self.progress.executions);
        self.progress.executions += 1;

        let runner = &mut self.minimizer.runner;
        Ok(if self.minimizer.isolation != Isolation::None {
            let (settings, timeout) = (self.minimizer.settings, self.minimizer.limits.timeout);
            let child = ChildRunner::new(runner.target(), settings, timeout);
            child.run(schedule)?.failure
        } else if let Some(shortcut) = &mut self.shortcut {
            shortcut.run(runner, schedule, has_stable_phase)?
        } else {
            run_from_start(runner, schedule, has_stable_phase)?
        })
    }
}

impl minimize::Runner for Search<'_, '_> {
    type Error = CommandError;

    fn run(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, CommandError> {
        self.run_in_time(schedule, true)
    }

    fn run_choices(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, CommandError> {
        self.run_in_time(schedule, false)
    }

    fn max_choices(&self) -> usize {
        self.minimizer.runner.options().max_choices
    }
}
