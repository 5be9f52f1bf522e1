//! Watches the leader from the test's own thread, and takes over if it dies.

use std::panic::resume_unwind;
use std::time::Instant;

use modelfuzz_pipeline::ending;
use modelfuzz_report::print_message;

use super::fatal::{self, Wreck};
use super::process::{Ending, Launcher, POLL};
use super::{Message, Role, Verdict};
use crate::TestError;
use crate::running::Stage;

/// The number of leaders that may fail to arrive or be killed.
const MAX_ATTEMPTS: usize = 4;

/// The number of polls in which a test that has started again must reach its simulation. It may be waiting for a lock
/// that its parent holds.
const POLLS_FOR_TEST: u32 = 1200;

/// The same for a fork, which may lack a thread that held a lock. This doubles with each attempt.
const POLLS_FOR_FORK: u32 = 100;

/// The poll at which the user learns what the test is waiting for.
const POLLS_FOR_NOTE: u32 = 100;

const ASLEEP_IN_FORK: &str = "a step of the system waits for ever, perhaps for a thread that is older than the simulation\n\
    note: the test could not be started again, so the simulation ran in a fork, which lacks such threads\n\
    help: run it in a `#[test]` of its own, on the test's thread, or call `.jobs(0)`";

/// What has become of a leader.
enum Fate {
    Finished(Verdict),
    NeverArrived(String),
    Died(Stage, Ending),
}

#[expect(clippy::disallowed_methods, reason = "the user can limit the time")]
pub fn supervise(launcher: &mut Launcher<'_>) -> Verdict {
    let (start, name) = (Instant::now(), launcher.target.name());
    let (mut wreck, mut problem) = (None::<Wreck>, String::new());

    // The control during which the last leader has died, and those that are known to end a process.
    let (mut suspect, mut noticed) = (None, Vec::new());

    for attempt in 0.. {
        if attempt >= MAX_ATTEMPTS + 2 * noticed.len() {
            break;
        }

        let (role, polls) = (
            wreck
                .clone()
                .map_or(Role::Lead(start.elapsed(), noticed.clone()), |it| {
                    Role::Recover(start.elapsed(), it)
                }),
            launcher
                .test
                .as_ref()
                .map_or(POLLS_FOR_FORK << attempt, |_| POLLS_FOR_TEST),
        );

        let (stage, ending) = match watch(launcher, role, polls) {
            Fate::Finished(Err(TestError::Setup(text))) if text == fatal::NOT_REPEATED => {
                (wreck, problem) = (None, text);
                noticed.extend(suspect.take());
                continue;
            }
            Fate::Finished(verdict) => return verdict,
            Fate::NeverArrived(reason) => {
                (launcher.test, problem) = (None, reason);
                continue;
            }
            Fate::Died(stage, ending) => (stage, ending),
        };

        if ending.was_asleep && launcher.test.is_none() && !matches!(stage, Stage::Minimizing(_)) {
            return Err(TestError::setup(ASLEEP_IN_FORK));
        }

        let was_killed = ending::was_killed(ending.status);
        problem = format!(
            "a job has ended: {}",
            ending::describe(ending.status, &ending.output)
        );
        if !ending.is_in_system && !was_killed && !matches!(stage, Stage::Minimizing { .. }) {
            break;
        }

        match stage {
            Stage::Minimizing(found) => wreck = Some(Wreck::of_minimizer(found)),
            Stage::Searching(origin) if ending.is_in_system => {
                wreck = Some(Wreck::new(origin, &ending))
            }
            Stage::Controlling(control) if ending.is_in_system => {
                // The schedule may end a process even without the control.
                let mut unconfirmed = Wreck::new("in a negative control".to_owned(), &ending);
                unconfirmed.is_doubtful = true;
                (wreck, suspect) = (Some(unconfirmed), (!was_killed).then_some(control));
            }
            _ if was_killed || wreck.is_some() => {}
            Stage::Stored(path) => {
                let start = format!("a stored schedule for {name} fails");
                return Err(fatal::unminimized(
                    &start,
                    &ending,
                    &format!("schedule: {path}"),
                ));
            }
            Stage::Starting | Stage::Searching(_) | Stage::Controlling(_) => {
                let start = format!("modelfuzz found a failure in {name} while its nodes started");
                return Err(fatal::unminimized(&start, &ending, ""));
            }
        }
    }

    Err(match wreck {
        Some(wreck) if !wreck.is_doubtful => wreck.unrecovered(name, &problem),
        _ => TestError::Setup(format!(
            "{problem}\nhelp: check that the machine has enough memory, and that no other program stops the test's processes"
        )),
    })
}

fn watch(launcher: &Launcher<'_>, role: Role, polls: u32) -> Fate {
    let mut job = match launcher.start(role) {
        Ok(job) => job,
        Err(error) => return Fate::NeverArrived(format!("could not start a job: {error}")),
    };

    let (mut stage, mut polls) = (Stage::Starting, 0..polls);
    loop {
        let message = job.receive(POLL);
        let is_quiet = message.is_none();
        match message {
            Some(Message::Print(text)) => print_message(text),
            Some(Message::Stage(next)) => stage = next,
            Some(Message::Verdict(verdict)) => return Fate::Finished(*verdict),
            Some(Message::Panicked(text)) => {
                // A fork has printed it into its own copy of the test's output.
                drop(job);
                if launcher.test.is_none() {
                    print_message(format_args!("{text}\n"));
                }
                resume_unwind(Box::new(text))
            }
            _ => {}
        }

        if is_quiet && job.has_ended() {
            break;
        }
        match polls.next() {
            _ if job.has_arrived => {}
            Some(POLLS_FOR_NOTE) => print_message(format_args!(
                "modelfuzz: {}: waiting for a job to repeat the test's code up to this simulation\n",
                launcher.target.name()
            )),
            Some(_) => {}
            None => job.kill(),
        }
    }

    if job.has_arrived {
        Fate::Died(stage, job.ending())
    } else {
        Fate::NeverArrived("a job did not reach the simulation".to_owned())
    }
}
