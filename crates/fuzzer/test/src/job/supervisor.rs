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

    for attempt in 0..MAX_ATTEMPTS {
        let (role, polls) = (
            wreck.clone().map_or(Role::Lead(start.elapsed()), |it| {
                Role::Recover(start.elapsed(), it)
            }),
            launcher
                .test
                .as_ref()
                .map_or(POLLS_FOR_FORK << attempt, |_| POLLS_FOR_TEST),
        );

        let (stage, ending) = match watch(launcher, role, polls) {
            Fate::Finished(Err(TestError::Setup(text))) if text == fatal::WAS_KILLED => {
                (wreck, problem) = (None, text);
                continue;
            }
            Fate::Finished(verdict) => return verdict,
            Fate::NeverArrived(reason) => {
                (launcher.test, problem) = (None, reason);
                continue;
            }
            Fate::Died(stage, ending) => (stage, ending),
        };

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
            _ if was_killed || wreck.is_some() => {}
            Stage::Stored(path) => {
                let start = format!("a stored schedule for {name} fails");
                return Err(fatal::unminimized(
                    &start,
                    &ending,
                    &format!("schedule: {path}"),
                ));
            }
            Stage::Starting | Stage::Searching(_) => {
                let start = format!("modelfuzz found a failure in {name} while its nodes started");
                return Err(fatal::unminimized(&start, &ending, ""));
            }
        }
    }

    Err(match wreck {
        Some(wreck) if !wreck.was_killed => wreck.unrecovered(name, &problem),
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
                drop(job);
                resume_unwind(Box::new(text))
            }
            _ => {}
        }

        if is_quiet && job.has_ended() {
            break;
        }
        if !job.has_arrived && polls.next().is_none() {
            job.kill();
        }
    }

    if job.has_arrived {
        Fate::Died(stage, job.ending())
    } else {
        Fate::NeverArrived("a job did not reach the simulation".to_owned())
    }
}
