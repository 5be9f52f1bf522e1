//! Runs schedules in a child process, so that a crash or a hang is a failure like any other.
//!
//! The child reports each choice before applying the next, so the parent can tell how far it got. A process
//! takes much longer to start than a schedule to run, so it serves until a schedule ends it.

use std::io::{self, PipeWriter};
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use modelfuzz_core::Target;
use modelfuzz_core::schedule::{Choice, Schedule};
use modelfuzz_core::system::{Applied, System};
use modelfuzz_engine::execution::Observer;
use modelfuzz_engine::failure::{CRASH, Signature};
use modelfuzz_engine::rerun::{AppliedChoices, FailedRun};
use modelfuzz_pipeline::ending;

use super::task::RunningTask;
use super::{Event, Finished, Mailbox, Message, Supervisor, Task, WATCHED, send};
use crate::{CommandError, MinimizeLimits, Runner, Settings};

/// Carries out [`Task::Execute`] in the child process.
pub(super) fn send_all(
    target: &dyn Target,
    settings: &Settings,
    schedules: impl Iterator<Item = Schedule>,
) -> Result<(), CommandError> {
    let mut current: Option<Runner<'_>> = None;
    for schedule in schedules {
        // A stored schedule may be longer than those that a search tries now.
        current.take_if(|runner| runner.options().max_choices < schedule.0.len());
        let runner = match &mut current {
            Some(runner) => runner,
            None => current.insert(Runner::new(
                target,
                &settings.clone().allowing(&schedule).options,
            )?),
        };

        send(&Message::Began)?;
        let before = runner.work();
        let failure = runner.run(&schedule, &mut ChoiceSender)?;
        send(&Message::Worked(runner.work() - before))?;
        send(&Message::Ended(failure.map(|it| it.signature.to_string())))?;
    }
    Ok(())
}

struct ChoiceSender;

impl Observer for ChoiceSender {
    fn choice(&mut self, _: usize, _: Choice, applied: &Applied) {
        let effect = match applied {
            Applied::Done(done) => Schedule(vec![*done]).to_bytes(),
            Applied::Skipped => Vec::new(),
        };
        // An observer cannot return an error, but sending the result will fail in the same way.
        let _ = send(&Message::Applied(effect));
    }

    fn before_stop(&mut self, _: &mut dyn System) {
        let _ = send(&Message::Stopping);
    }
}

/// Runs schedules in child processes.
pub(crate) struct ChildRunner {
    options: Vec<String>,
    timeout: Duration,
    supervisor: Supervisor,
    /// The child that waits for another schedule, and its standard input.
    idle: Option<(RunningTask, PipeWriter)>,
    /// The number of processes so far.
    pub starts: u64,
}

/// The result of an execution in a child process.
#[derive(Clone, Debug)]
pub(crate) struct ChildOutcome {
    pub failure: Option<FailedRun>,
    /// Whether the signal that killed the child usually comes from another process.
    pub was_killed: bool,
    /// Whether the child had to be stopped, because it made no progress.
    pub has_hung: bool,
    /// The execution's work. If the child has died, only its choices are known.
    pub work: u64,
}

impl ChildRunner {
    /// Creates a runner. An execution that makes no progress for `seconds` seconds is a hang.
    pub(crate) fn new(
        target: &dyn Target,
        settings: &Settings,
        seconds: Option<u64>,
    ) -> ChildRunner {
        let default = MinimizeLimits::default_timeout(target.description().runtime);

        ChildRunner {
            options: [&[WATCHED.to_owned()], &settings.replay_args(target)[..]].concat(),
            timeout: Duration::from_secs(seconds.unwrap_or(default)),
            supervisor: Supervisor::default(),
            idle: None,
            starts: 0,
        }
    }

    /// Runs schedules in sequence. Fails like [`ChildRunner::run`].
    pub(crate) fn run_all(
        mut self,
        schedules: &[Schedule],
    ) -> Result<Vec<ChildOutcome>, CommandError> {
        schedules.iter().map(|it| self.run(it)).collect()
    }

    /// Runs a schedule. Fails if no process can be started or the setup is invalid.
    pub(crate) fn run(&mut self, schedule: &Schedule) -> Result<ChildOutcome, CommandError> {
        let is_new = self.idle.is_none();
        let (mut task, input) = match self.idle.take() {
            Some(idle) => idle,
            None => self.start()?,
        };

        // If the child has died, its exit will say why.
        let _ = Task::Execute(schedule.to_bytes()).write(&input);

        let Some((status, mailbox)) = self.wait(&mut task.messages)? else {
            let messages = std::mem::take(&mut task.messages);
            self.idle = Some((task, input));
            return Ok(outcome(&messages, schedule, None));
        };

        let mut child = task.finish(status, &mailbox)?;
        if let Some(error) = child.error.take() {
            return Err(error);
        }

        // The child has died while it was idle, or could not set up the system. Neither is the schedule's fault.
        if !child.messages.iter().any(|it| matches!(it, Message::Began)) {
            if !is_new {
                return self.run(schedule);
            }
            return Err(CommandError::usage(format!(
                "the system did not start in a child process: {}\n{}",
                ending(&child),
                child.output
            )));
        }
        Ok(outcome(&child.messages, schedule, Some(&child)))
    }

    /// Ends the idle child, so that the next schedule runs in a new process.
    pub(crate) fn reset(&mut self) -> Result<(), CommandError> {
        if self.idle.take().is_some() {
            self.wait(&mut Vec::new())?;
        }
        Ok(())
    }

    fn start(&mut self) -> Result<(RunningTask, PipeWriter), CommandError> {
        self.starts += 1;
        let (reader, writer) = io::pipe()?;
        let task = RunningTask::start(&mut self.supervisor, 0, &self.options, reader.into())?;
        Ok((task, writer))
    }

    /// Collects messages until the execution ends, or else returns how the child has exited. A hung
    /// one has no status.
    #[expect(clippy::disallowed_methods, reason = "only a clock can detect a hang")]
    fn wait(
        &mut self,
        messages: &mut Vec<Message>,
    ) -> Result<Option<(Option<ExitStatus>, Mailbox)>, CommandError> {
        let (mut last_message, mut has_killed) = (Instant::now(), false);
        self.supervisor.expect_message();

        loop {
            match self.supervisor.next_event()?.expect("there is a child") {
                Event::Message(_, message) => {
                    let has_ended = matches!(message, Message::Ended(_));
                    last_message = Instant::now();
                    messages.push(message);
                    if has_ended && !has_killed {
                        return Ok(None);
                    }
                }
                Event::Exited(_, status, mailbox) => {
                    return Ok(Some(((!has_killed).then_some(status), mailbox)));
                }
                Event::Idle if last_message.elapsed() > self.timeout => {
                    self.supervisor.kill();
                    has_killed = true;
                }
                Event::Idle => {}
            }
        }
    }
}

impl Drop for ChildRunner {
    /// Waits for the child, because its system may own resources such as files.
    fn drop(&mut self) {
        // After an error, the supervisor still stops the child.
        let _ = self.reset();
    }
}

/// Reads the messages about one execution, and the process if that has exited.
fn outcome(messages: &[Message], schedule: &Schedule, child: Option<&Finished>) -> ChildOutcome {
    let mut applied = AppliedChoices::default();
    let (mut count, mut work) = (0, 0);

    for message in messages {
        if let Message::Applied(effect) = message {
            for choice in Schedule::from_bytes(effect, 1).0 {
                applied.choice(count, choice, &Applied::Done(choice));
            }
            count += 1;
        } else if let Message::Worked(amount) = message {
            work = *amount;
        } else if let Message::Ended(signature) = message {
            let failure = signature.as_deref().map(|text| {
                let signature = Signature::parse(text).expect("the child has the same oracles");
                applied.failed_run(schedule, signature)
            });
            return ChildOutcome {
                failure,
                was_killed: false,
                has_hung: false,
                work,
            };
        }
    }

    let child = child.expect("only an exit keeps an execution from ending");
    let mut signature = Signature {
        oracle: CRASH,
        detail: ending(child),
    };
    if let Some(Message::Stopping) = messages.last() {
        signature = signature.during_cleanup();
    } else if let Some(&choice) = schedule.0.get(count) {
        // The child never reported the choice that killed it.
        applied.before_choice(count, choice);
    }

    ChildOutcome {
        failure: Some(FailedRun {
            is_fatal: true,
            ..applied.failed_run(schedule, signature)
        }),
        was_killed: ending::was_killed(child.status),
        has_hung: child.status.is_none(),
        work: count as u64,
    }
}

/// Describes how a process has ended.
pub(crate) fn ending(child: &Finished) -> String {
    ending::describe(child.status, &child.output)
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::schedule::NodeRef;

    use super::*;

    #[test]
    fn the_messages_show_how_far_an_execution_got() {
        let [first, second, third] = [0, 1, 2].map(|node| Choice::Timeout {
            node: NodeRef(node),
        });
        let child = Finished {
            messages: vec![
                Message::Began,
                Message::Applied(Vec::new()),
                Message::Applied(Schedule(vec![second]).to_bytes()),
            ],
            error: None,
            status: None,
            output: String::new(),
        };

        let schedule = Schedule(vec![first, second, third, Choice::Heal]);
        let hung = outcome(&child.messages, &schedule, Some(&child));

        let failure = hung.failure.unwrap();
        assert_eq!(failure.signature.detail, "the execution timed out");
        assert_eq!(failure.done, [second, third]);
        assert!(failure.is_fatal);
    }

    #[test]
    fn an_execution_in_a_child_costs_the_work_that_it_reports() {
        let messages = [Message::Began, Message::Worked(700), Message::Ended(None)];
        assert_eq!(outcome(&messages, &Schedule::default(), None).work, 700);
    }
}
