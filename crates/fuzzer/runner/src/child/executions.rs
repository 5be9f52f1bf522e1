//! Runs schedules in a child process, so that a crash or a hang is a failure like any other.
//!
//! The child reports each choice before applying the next, so the parent can tell how far it got.

use std::os::unix::process::ExitStatusExt;
use std::time::Duration;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::{Choice, Schedule};
use modelfuzz_core::system::{Applied, System};
use modelfuzz_engine::execution::Observer;
use modelfuzz_engine::failure::{CRASH, Signature};
use modelfuzz_engine::rerun::{AppliedChoices, FailedRun};

use super::{Finished, Message, Task, TaskRunner, send};
use crate::bugs::sanitizer;
use crate::{CommandError, MinimizeLimits, Runner, Settings};

/// The signals that usually come from another process.
const EXTERNAL_SIGNALS: [i32; 4] = [libc::SIGHUP, libc::SIGINT, libc::SIGKILL, libc::SIGTERM];

/// The number of choices after which a child gets no further schedule. The time for reading its task
/// counts towards the startup timeout, so it must not grow with the corpus.
const BATCH_CHOICES: usize = 20_000;

/// Carries out [`Task::Execute`] in the child process.
pub(super) fn send_all(
    target: &dyn Target,
    mut settings: Settings,
    schedules: &[Schedule],
) -> Result<(), CommandError> {
    // A stored schedule may be longer than those that a search tries now.
    for schedule in schedules {
        settings = settings.allowing(schedule);
    }

    let mut runner = Runner::new(target, &settings.options)?;
    for schedule in schedules {
        send(&Message::Began)?;
        let failure = runner.run(schedule, &mut ChoiceSender)?;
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
pub(crate) struct ChildRunner(TaskRunner<'static>);

/// The result of an execution in a child process.
#[derive(Clone, Debug)]
pub(crate) struct ChildOutcome {
    pub failure: Option<FailedRun>,
    /// Whether the signal that killed the child usually comes from another process.
    pub was_killed: bool,
}

impl ChildRunner {
    /// Creates a runner. An execution that makes no progress for `seconds` seconds is a hang.
    pub(crate) fn new(
        target: &dyn Target,
        settings: &Settings,
        seconds: Option<u64>,
    ) -> ChildRunner {
        let default = MinimizeLimits::default_timeout(target.description().runtime);

        let mut runner = TaskRunner::new(target, settings);
        runner.timeout = Some(Duration::from_secs(seconds.unwrap_or(default)));
        ChildRunner(runner)
    }

    /// Runs schedules in sequence. Fails if no process can be started or the setup is invalid.
    pub(crate) fn run_all(
        &self,
        schedules: &[Schedule],
    ) -> Result<Vec<ChildOutcome>, CommandError> {
        let mut all = Vec::new();

        // After a crash, a new process continues with the next schedule.
        while all.len() < schedules.len() {
            let batch = first_batch(&schedules[all.len()..]);
            let task = Task::Execute(batch.iter().map(Schedule::to_bytes).collect());
            let child = self.0.run(task)?;

            // The child could not set up the system, which is not the schedule's fault.
            let outcomes = outcomes(&child, batch);
            if outcomes.is_empty() {
                return Err(CommandError::usage(format!(
                    "the system did not start in a child process: {}\n{}",
                    ending(&child),
                    child.output
                )));
            }
            all.extend(outcomes);
        }
        Ok(all)
    }

    /// Runs one schedule. Fails like [`ChildRunner::run_all`].
    pub(crate) fn run(&self, schedule: &Schedule) -> Result<ChildOutcome, CommandError> {
        Ok(self.run_all(std::slice::from_ref(schedule))?.remove(0))
    }
}

/// Returns the schedules for the next child. They include the first one, however long it is.
fn first_batch(schedules: &[Schedule]) -> &[Schedule] {
    let mut choices = 0;
    for (index, schedule) in schedules.iter().enumerate() {
        choices += schedule.0.len();
        if choices >= BATCH_CHOICES {
            return &schedules[..=index];
        }
    }
    schedules
}

/// Returns the outcome of each execution that a child has begun.
fn outcomes(child: &Finished, schedules: &[Schedule]) -> Vec<ChildOutcome> {
    let executions = child.messages.split(|it| matches!(it, Message::Began));
    let executions = executions.skip(1).zip(schedules);
    executions
        .map(|(messages, schedule)| outcome(messages, schedule, child))
        .collect()
}

fn outcome(messages: &[Message], schedule: &Schedule, child: &Finished) -> ChildOutcome {
    let mut applied = AppliedChoices::default();
    let mut count = 0;

    for message in messages {
        if let Message::Applied(effect) = message {
            for choice in Schedule::from_bytes(effect, 1).0 {
                applied.choice(count, choice, &Applied::Done(choice));
            }
            count += 1;
        } else if let Message::Ended(signature) = message {
            let failure = signature.as_deref().map(|text| {
                let signature = Signature::parse(text).expect("the child has the same oracles");
                applied.failed_run(schedule, signature)
            });
            return ChildOutcome {
                failure,
                was_killed: false,
            };
        }
    }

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

    let signal = child.status.and_then(|status| status.signal());
    ChildOutcome {
        failure: Some(FailedRun {
            is_fatal: true,
            ..applied.failed_run(schedule, signature)
        }),
        was_killed: signal.is_some_and(|signal| EXTERNAL_SIGNALS.contains(&signal)),
    }
}

/// Describes how a process terminated. This becomes a failure signature, so it must stay stable.
pub(crate) fn ending(child: &Finished) -> String {
    let Some(status) = child.status else {
        return "the execution timed out".to_owned();
    };

    if let Some(error) = sanitizer::error_in(&child.output) {
        return error;
    }

    // Rust's runtime aborts after this message, and offers no other way to recognise the cause.
    if child.output.contains("has overflowed its stack") {
        return "stack overflow".to_owned();
    }

    match (status.signal(), status.code()) {
        (Some(signal), _) => format!("signal {signal}{}", signal_name(signal)),
        (None, Some(code)) => format!("the process exited with code {code}"),
        (None, None) => unreachable!("a process ends with a signal or a code"),
    }
}

/// Returns the name of a signal that has the same number on all systems.
fn signal_name(signal: i32) -> &'static str {
    match signal {
        4 => " (SIGILL)",
        5 => " (SIGTRAP)",
        6 => " (SIGABRT)",
        8 => " (SIGFPE)",
        9 => " (SIGKILL)",
        11 => " (SIGSEGV)",
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::schedule::NodeRef;

    use super::*;

    #[test]
    fn a_batch_is_bounded_but_never_empty() {
        for (choices, expected) in [(0, 5), (BATCH_CHOICES / 2, 2), (2 * BATCH_CHOICES, 1)] {
            let schedules = vec![Schedule(vec![Choice::Heal; choices]); 5];
            assert_eq!(first_batch(&schedules).len(), expected, "{choices} choices");
        }
    }

    #[test]
    fn the_messages_show_how_far_each_execution_got() {
        let [first, second, third] = [0, 1, 2].map(|node| Choice::Timeout {
            node: NodeRef(node),
        });
        let child = Finished {
            messages: vec![
                Message::Began,
                Message::Ended(None),
                Message::Began,
                Message::Applied(Vec::new()),
                Message::Applied(Schedule(vec![second]).to_bytes()),
            ],
            error: None,
            status: None,
            output: String::new(),
        };

        let schedules = vec![Schedule(vec![first, second, third, Choice::Heal]); 3];
        let [passed, hung] = &outcomes(&child, &schedules)[..] else {
            panic!("two executions began");
        };
        assert!(passed.failure.is_none());

        let failure = hung.failure.as_ref().unwrap();
        assert_eq!(failure.signature.detail, "the execution timed out");
        assert_eq!(failure.done, [second, third]);
        assert!(failure.is_fatal);
    }
}
