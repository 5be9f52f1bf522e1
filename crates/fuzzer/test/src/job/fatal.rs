//! Minimises and reports the failures that end a process: hangs, stack overflows, signals and exits.

use std::error::Error;
use std::time::Duration;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::failure::{CRASH, Failure, Signature};
use modelfuzz_engine::panics;
use modelfuzz_engine::rerun::FailedRun;
use modelfuzz_engine::runner::Runner;
use modelfuzz_pipeline::{Found, Reporter, Session, Settings, default_work, ending};
use serde::{Deserialize, Serialize};

use super::link::Link;
use super::process::{Ending, Job, Launcher, POLL};
use super::{Message, Request, Role, tell, watchdog};
use crate::running::{RunningTest, Unminimized};
use crate::{TestError, failure};

/// The error for a schedule that has killed a job, but then passes.
pub const NOT_REPEATED: &str = "a job was killed";

/// Starting an executor costs the minimiser's usual work divided by this.
const STARTS_IN_LIMIT: u64 = 2000;

/// The same for a hang that lasts the whole timeout.
const HANGS_IN_LIMIT: u64 = 8;

/// A candidate gets the timeout divided by this. The result is confirmed with all of it.
const HASTE: u32 = 32;

/// The number of lines that a report shows of a job's standard error.
const OUTPUT_LINES: usize = 10;

/// The failure that has ended a leader.
#[derive(Clone, Serialize, Deserialize)]
pub struct Wreck {
    failure: Unminimized,
    /// Whether another process or a negative control may have ended it, rather than the failure.
    pub is_doubtful: bool,
}

impl Wreck {
    pub fn new(origin: String, ending: &Ending) -> Wreck {
        let failure = failure_of(ending);
        Wreck {
            failure: Unminimized {
                origin,
                schedule: ending.schedule.to_bytes(),
                signature: failure.signature.to_string(),
                reason: failure.reason,
            },
            is_doubtful: ending::was_killed(ending.status),
        }
    }

    /// A candidate has ended the process, or the failure itself, after it was stored.
    pub fn of_minimizer(failure: Unminimized) -> Wreck {
        Wreck {
            failure,
            is_doubtful: false,
        }
    }

    /// Reports the failure although no job has survived it.
    pub fn unrecovered(self, target: &str, problem: &str) -> TestError {
        let Unminimized {
            origin,
            schedule,
            signature,
            reason,
        } = self.failure;
        let schedule = Schedule::from_bytes(&schedule, usize::MAX);

        TestError::Failure {
            explanation: format!(
                "modelfuzz found a failure in {target} {origin}:\n\n{schedule}\n\n{signature}\n{reason}\n\
                 It could not be minimised: {problem}"
            ),
            signature,
        }
    }
}

pub fn failure_of(ending: &Ending) -> Failure {
    let detail = ending::describe(ending.status, &ending.output);
    let mut reason = format!("the system ended its process: {detail}\n");
    if ending.status.is_none() {
        reason = "a call of the system did not return\n\
            help: if it is only slow, raise the test's `.timeout`\n"
            .to_owned();
    }

    let lines = Vec::from_iter(ending.output.lines().filter(|it| !it.is_empty()));
    for line in &lines[lines.len().saturating_sub(OUTPUT_LINES)..] {
        reason += &format!("  | {}\n", modelfuzz_report::printable(line));
    }

    let oracle = CRASH;
    Failure::new(
        Signature { oracle, detail },
        "the end of a job".to_owned(),
        reason,
    )
}

/// Reports a failure that needs no minimising, between the start of a sentence and a last line.
pub fn unminimized(start: &str, ending: &Ending, last_line: &str) -> TestError {
    let Failure {
        signature, reason, ..
    } = failure_of(ending);

    TestError::Failure {
        explanation: format!("{start}:\n\n{signature}\n{reason}\n{last_line}"),
        signature: signature.to_string(),
    }
}

/// Stores and minimises a wreck, and returns its report.
pub fn recover(
    target: &dyn Target,
    launcher: &Launcher<'_>,
    elapsed: Duration,
    wreck: Wreck,
) -> Result<TestError, TestError> {
    let (parameters, failure) = (&launcher.parameters, wreck.failure);
    let schedule = Schedule::from_bytes(&failure.schedule, usize::MAX);
    let mut signature =
        Signature::parse(&failure.signature).expect("all jobs have the same oracles");

    let mut executors = Executors {
        launcher,
        idle: None,
    };
    if wreck.is_doubtful {
        let (failed, _) = executors.run(&schedule, true).map_err(TestError::setup)?;
        signature = failed.ok_or(TestError::setup(NOT_REPEATED))?.signature;
    }

    let test = &mut RunningTest::start(target.name(), parameters, elapsed);
    let session = &mut Session::new(target, Settings::defaults(target).allowing(&schedule))?;
    let found = Found::new(
        &session.settings.repro_file(&mut session.runner, &schedule),
        Failure::new(signature, "the end of a job".to_owned(), failure.reason),
        schedule,
    );
    test.found(&found);

    let executor = &mut |schedule: &Schedule, is_careful| executors.run(schedule, is_careful);
    Ok(failure::report_new(
        test,
        session,
        found,
        &failure.origin,
        Some(executor),
        &mut (),
    ))
}

/// Runs schedules in jobs. Each serves until a schedule ends it.
struct Executors<'a> {
    launcher: &'a Launcher<'a>,
    idle: Option<Job>,
}

impl Executors<'_> {
    /// Returns the failure and the work. A careful execution gets a new process and the whole timeout.
    fn run(
        &mut self,
        schedule: &Schedule,
        is_careful: bool,
    ) -> Result<(Option<FailedRun>, u64), Box<dyn Error>> {
        let usual_work = default_work(self.launcher.target.description().runtime);
        let divisor = if is_careful { 1 } else { HASTE };

        let (mut job, mut is_ready, mut work) = match self.idle.take().filter(|_| !is_careful) {
            Some(job) => (job, true, 0),
            None => (
                self.launcher.start(Role::Execute)?,
                false,
                usual_work / STARTS_IN_LIMIT,
            ),
        };
        job.send(&Request::Execute(
            schedule.to_bytes(),
            self.launcher.parameters.timeout / divisor,
        ));

        let mut last_words = None;
        loop {
            match job.receive(POLL) {
                Some(Message::Ready) => is_ready = true,
                Some(Message::LastWords(signature)) => last_words = Signature::parse(&signature),
                Some(Message::Executed(failure, spent)) => {
                    self.idle = Some(job);
                    let failed = failure.map(|(signature, done)| FailedRun {
                        signature: Signature::parse(&signature)
                            .expect("all jobs have the same oracles"),
                        done: Schedule::from_bytes(&done, usize::MAX).0,
                        is_fatal: false,
                    });
                    return Ok((failed, work + spent));
                }
                Some(Message::Verdict(verdict)) => _ = (*verdict)?,
                Some(Message::Panicked(text)) => return Err(text.into()),
                None if job.has_ended() => break,
                _ => {}
            }
        }

        if !is_ready {
            return Err("a job could not start the system".into());
        }
        let ending = job.ending();
        if ending.status.is_none() {
            work += usual_work / HANGS_IN_LIMIT / u64::from(divisor);
        }

        let failed = FailedRun {
            signature: last_words.unwrap_or_else(|| failure_of(&ending).signature),
            done: ending.schedule.0,
            is_fatal: true,
        };
        Ok((Some(failed), work + schedule.0.len() as u64))
    }
}

/// Runs the minimiser's candidates in an executor.
pub fn execute(target: &dyn Target, link: &mut Link) -> Result<(), TestError> {
    let mut runner = Runner::new(target, &target.defaults())?;
    tell(&Message::Ready);

    while let Some(Request::Execute(bytes, timeout)) = link.wait() {
        let (schedule, before) = (Schedule::from_bytes(&bytes, usize::MAX), runner.work());
        watchdog::set_timeout(timeout);
        runner.allow_choices(schedule.0.len());

        let last_words = |it: Failure| _ = tell(&Message::LastWords(it.signature.to_string()));
        let failed = panics::with_last_words(&last_words, || runner.failed_run(&schedule, true))?;
        let failure = failed.map(|it| (it.signature.to_string(), Schedule(it.done).to_bytes()));
        tell(&Message::Executed(failure, runner.work() - before));
    }
    Ok(())
}
