//! The one way from a planned schedule to a short, recorded failure.
//!
//! `cargo test`, libFuzzer's callbacks and the subcommands all call it:
//!
//! 1. A [`Session`] plans and runs schedules, and classifies what comes of them.
//! 2. A [`Minimizer`] shortens a failure's schedule within a [`Budget`].
//! 3. A [`Record`] holds the file and the explanation of the result.
//!
//! The pipeline prints nothing and writes no files. It tells a [`Reporter`] what happens.

mod blocked;
mod bottleneck;
mod budget;
pub mod corpus;
pub mod debugger;
mod determinism;
#[cfg(unix)]
pub mod ending;
mod helpers;
pub mod minimize;
mod record;
mod session;
mod settings;
mod statics;
mod ticker;

use std::fmt;

use modelfuzz_engine::execution::SetUpError;
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::search::{Plan, Statistics};
use modelfuzz_report::ReproFile;

pub use blocked::{Blocked, blocked_actions, explain_requirements};
pub use bottleneck::bottleneck;
pub use budget::{Budget, Spent, default_work};
pub use determinism::DETERMINISM_HELP;
pub use helpers::{Answer, Errand, Helpers};
pub use minimize::{Minimized, Minimizer};
pub use modelfuzz_engine::search::Input;
pub use record::Record;
pub use session::{Outcome, Session};
pub use settings::{Settings, dependencies};
pub use statics::{isolate, warnings_about_statics};
pub use ticker::Ticker;

/// A failure, and a file with the schedule that led to it.
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "the fields are described above")]
pub struct Found {
    pub failure: Failure,
    pub file: ReproFile,
}

/// Shows or stores what the pipeline does. All methods do nothing by default.
pub trait Reporter {
    /// Reports that [`Session::search`] starts a plan, after this many runs.
    fn starting(&mut self, _: &Plan, _runs: u64) {}

    /// Reports the index of a choice, before the system sees it.
    fn choosing(&mut self, _index: usize) {}

    /// Reports that the search has run another schedule.
    fn searched(&mut self, _: Statistics) {}

    /// Reports a failure that is not a known one, before anything else runs. If the failure aborts the
    /// process, the call comes from the panic hook, and is the last chance to store it.
    fn found(&mut self, _: &Found) {}

    /// Reports a mismatch that may or may not be a bug, once the search has shortened its schedule.
    fn undecided(&mut self, _: Found) {}

    /// Reports the first schedule that reaches a [destination](modelfuzz_engine::directed::Direction::destination).
    fn reached(&mut self, _destination: &str, _: &ReproFile) {}

    /// Reports that the minimiser starts an execution. Its best schedule has this many choices.
    fn minimizing(&mut self, _choices: usize, _: Spent) {}
}

impl Reporter for () {}

/// An error that is not a failure of the system.
#[derive(Debug)]
pub enum Error {
    /// The system cannot run.
    SetUp(SetUpError),
    /// The caller's [`Executor`](minimize::Executor) has failed.
    Executor(Box<dyn std::error::Error>),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::SetUp(error) => error.fmt(f),
            Error::Executor(error) => error.fmt(f),
        }
    }
}

impl From<SetUpError> for Error {
    fn from(error: SetUpError) -> Error {
        Error::SetUp(error)
    }
}
