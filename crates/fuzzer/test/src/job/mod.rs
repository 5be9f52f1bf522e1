//! Runs a test's simulation in child processes, its *jobs*.
//!
//! The system can then crash, hang, panic on any thread and use statics, without harm to other tests. The test's own
//! thread only [supervises](supervise) one job, the *leader*, which does everything else: it searches, minimises and stores
//! failures, and starts [helpers](helpers) for the other cores.
//!
//! A job is this program again, with only this test. The test's code runs up to the same simulation, and the earlier ones
//! return their known results. If that does not work, for example because the test inspects the files of an earlier
//! simulation, the job is a fork. That is only the second choice, because a fork lacks the process's other threads.
//!
//! A job never returns to its test. Its parent removes its temporary files, and ends the processes that it has started.

mod cores;
mod fatal;
mod helpers;
mod link;
mod process;
mod randomness;
mod serve;
mod supervisor;
mod watchdog;

use std::cell::{Cell, RefCell};
use std::ffi::OsString;
use std::time::Duration;
use std::{fs, thread};

use modelfuzz_core::Target;
use modelfuzz_engine::totals::Subtotals;
use modelfuzz_pipeline::{Answer, Errand};
use serde::{Deserialize, Serialize};

use crate::running::Stage;
use crate::{Parameters, Summary, Test, TestError};
use link::Link;
use process::Launcher;
pub use randomness::repeat_randomness;
pub use serve::tell;

/// A job repeats the code between all earlier simulations, so the later ones of a test use forks.
const MAX_EARLIER: usize = 64;

type Verdict = Result<Summary, TestError>;

thread_local! {
    /// The results of this test's simulations so far.
    static EARLIER: RefCell<Vec<Verdict>> = const { RefCell::new(Vec::new()) };
    /// Whether starting the test again has failed.
    static MUST_FORK: Cell<bool> = const { Cell::new(false) };
    /// Set in a job that has not reached its simulation yet.
    static ASSIGNMENT: RefCell<Option<Assignment>> = const { RefCell::new(None) };
}

/// The first thing that a job receives.
#[derive(Serialize, Deserialize)]
struct Order {
    /// The results of the test's earlier simulations.
    earlier: Vec<Verdict>,
    /// The [identity](identity) of the simulation.
    target: String,
    /// The parent's, because the job's copy of the test may have chosen another temporary directory.
    parameters: Parameters,
    directory: Option<OsString>,
    role: Role,
}

#[derive(Clone, Serialize, Deserialize)]
enum Role {
    /// Run the test, which has already taken this long, without these negative controls.
    Lead(Duration, Vec<String>),
    /// Minimise and report the failure that has ended an earlier leader.
    Recover(Duration, fatal::Wreck),
    /// Run errands.
    Help,
    /// Run schedules that may end the process.
    Execute,
}

/// What a parent sends afterwards.
#[derive(Serialize, Deserialize)]
enum Request {
    Errand(Errand),
    /// Send the totals of the tickets so far.
    Subtotals,
    /// A schedule in binary form, and the time after which a call of the system counts as a hang.
    Execute(Vec<u8>, Duration),
}

/// What a job sends to its parent.
#[derive(Debug, Serialize, Deserialize)]
pub enum Message {
    /// The job has reached its simulation.
    Arrived,
    /// A call of the system has not returned, so the job exits. The flag says whether it was asleep.
    Hung(bool),
    /// Code outside the nodes has panicked with this message.
    Panicked(String),

    /// Lines for the terminal.
    Print(String),
    Stage(Stage),
    Verdict(Box<Verdict>),

    /// A helper or an executor has set up the system.
    Ready,
    Answer(u64, Answer),
    Subtotals(Box<Subtotals>),

    /// A schedule has ended after this much work, perhaps with a failure's signature and its choices that had an effect.
    Executed(Option<(String, Vec<u8>)>, u64),
    /// The signature of a panic that is about to abort the process.
    LastWords(String),
}

/// A job's order, and its means of communication.
struct Assignment {
    order: Order,
    link: Link,
    black_box: fs::File,
}

/// Runs a test in jobs. In a job, returns the known result of an earlier simulation, or does the job's work and never
/// returns. Returns `None` if the test must run in this process.
pub fn run(test: &Test<'_>) -> Option<Verdict> {
    let number = EARLIER.with_borrow(Vec::len);
    let assignment = ASSIGNMENT.take().or_else(process::assignment);

    let verdict = match assignment {
        Some(it) if it.order.earlier.len() == number => serve::serve(test.target, it, false),
        Some(it) => {
            let verdict = it.order.earlier[number].clone();
            ASSIGNMENT.set(Some(it));
            verdict
        }
        None if test.parameters.jobs == Some(0) => {
            // A job would have to repeat this simulation.
            MUST_FORK.set(true);
            return None;
        }
        // A debugger would not stop at a breakpoint in another process.
        None if modelfuzz_pipeline::debugger::is_attached() => return None,
        None => {
            let thread = thread::current();
            let name = thread.name().filter(|name| *name != "main");
            let name = name.filter(|_| number <= MAX_EARLIER && !MUST_FORK.get());

            let mut launcher = Launcher {
                target: test.target,
                parameters: test.parameters.clone(),
                test: name.map(|name| (name.to_owned(), EARLIER.with_borrow(Vec::clone))),
            };
            let verdict = supervisor::supervise(&mut launcher);
            MUST_FORK.set(launcher.test.is_none());
            verdict
        }
    };

    if !MUST_FORK.get() {
        EARLIER.with_borrow_mut(|earlier| earlier.push(verdict.clone()));
    }
    Some(verdict)
}

/// Tells a simulation from most others of the same test.
fn identity(target: &dyn Target) -> String {
    format!("{} {:?}", target.name(), target.defaults())
}

/// Gives the nodes their own statics in this process, unless other tests are running in it.
pub fn isolate_if_alone(test: &Test<'_>) -> Result<(), TestError> {
    // The test harness has a thread of its own. A test that asks for no jobs may inspect its statics.
    if test.parameters.jobs != Some(0)
        && fs::read_dir("/proc/self/task").is_ok_and(|threads| threads.count() <= 2)
    {
        // SAFETY: the harness starts no other test while its only one is running.
        unsafe { modelfuzz_pipeline::isolate(test.target) }?;
    }
    Ok(())
}
