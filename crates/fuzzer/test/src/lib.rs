//! Searches for failures under `cargo test`. Users reach this crate through `modelfuzz::test`.
//!
//! The search itself runs in the engine, so this crate needs no optimisation.

mod corpus;
mod exit_guard;
mod failure;
#[cfg(target_os = "linux")]
mod job;
mod limit;
mod project;
mod reports;
mod running;
mod search;
mod stored;
mod summary;

use std::ffi::OsString;
use std::fmt;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;

use modelfuzz_core::{Owner, ScopedTarget, Target};
use modelfuzz_engine::execution::SetUpError;
use modelfuzz_pipeline::Settings;
use serde::{Deserialize, Serialize};

#[cfg(target_os = "linux")]
#[doc(hidden)]
pub use job::repeat_randomness;
use limit::Limit;
use running::RunningTest;
pub use summary::{Calls, Summary};

const DEFAULT_RUNS: u64 = 1000;
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);
const JOBS: RangeInclusive<usize> = 0..=256;

/// Where failures are stored in the user's package, with one subdirectory per target.
const FAILURES: &str = "modelfuzz-failures";

/// A test builder, created by `modelfuzz::test`.
#[must_use = "call `run` to start the test"]
pub struct Test<'a> {
    target: &'a dyn Target,
    parameters: Parameters,
}

/// What the user has asked of a test.
#[derive(Clone, Serialize, Deserialize)]
struct Parameters {
    limit: Limit,
    seed: u64,
    /// The number of processes that search, unless that depends on the cores.
    jobs: Option<usize>,
    timeout: Duration,
    /// The directory of stored failures, or `None` if the test expects a failure.
    failures: Option<OsString>,
    /// A part of the signature of the failure that the test expects.
    expected: Option<String>,
    goal: Option<String>,
    trace: Option<OsString>,
    derives_goals: bool,
}

impl Parameters {
    fn settings(&self, target: &dyn Target) -> Result<Settings, TestError> {
        let mut settings = Settings::defaults(target);
        settings.direction.goal.clone_from(&self.goal);
        settings.direction.derives_goals = self.derives_goals;
        if let Some(path) = &self.trace {
            settings
                .follow(target, path.as_ref())
                .map_err(TestError::Setup)?;
        }
        Ok(settings)
    }
}

/// Why a test did not pass.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum TestError {
    /// The system failed a check.
    #[non_exhaustive]
    Failure {
        /// The failure signature, such as `invariant: Durable`.
        signature: String,
        /// The full report: the execution's steps, the failure, and the path to the schedule.
        explanation: String,
    },
    /// The test could not reach a verdict, for example because the spec has a syntax error or the
    /// system is nondeterministic.
    Setup(String),
    /// The test found no failure but checked too little. For example, no call succeeded, something
    /// passed to `Simulation::require` never occurred, or a stored failure no longer applies.
    Unknown(String),
}

impl TestError {
    fn setup(message: impl fmt::Display) -> TestError {
        TestError::Setup(message.to_string())
    }
}

#[doc(hidden)]
impl From<SetUpError> for TestError {
    fn from(error: SetUpError) -> TestError {
        TestError::setup(error)
    }
}

impl fmt::Display for TestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TestError::Failure { explanation, .. } => f.write_str(explanation),
            TestError::Unknown(explanation) => f.write_str(explanation),
            TestError::Setup(message) => {
                write!(f, "modelfuzz could not test the system\nerror: {message}")
            }
        }
    }
}

impl std::error::Error for TestError {}

impl<'a> Test<'a> {
    #[doc(hidden)]
    pub fn new(target: &'a dyn Target) -> Test<'a> {
        Test {
            target,
            parameters: Parameters {
                limit: Limit::Runs(DEFAULT_RUNS),
                seed: 0,
                jobs: None,
                timeout: DEFAULT_TIMEOUT,
                failures: Some(Path::new(FAILURES).join(target.name()).into()),
                expected: None,
                goal: None,
                trace: None,
                derives_goals: false,
            },
        }
    }

    /// Sets how many new schedules to try. The default is 1,000. Pass 0 to replay the stored schedules
    /// and the corpus without searching.
    ///
    /// A few more follow if these have missed an enabled fault. The work for minimising a failure grows with this number, too.
    pub fn runs(mut self, runs: u64) -> Self {
        self.parameters.limit = Limit::Runs(runs);
        self
    }

    /// Limits the whole test by wall-clock time instead of runs, which makes the result depend on
    /// the machine's speed.
    ///
    /// If time runs out while a failure is being minimised, the test stores and reports the shortest
    /// schedule so far. A failure that is found late still gets a tenth of `time` for minimising.
    /// The test never interrupts an execution, replays all stored schedules and the committed corpus, and tries at least
    /// one new schedule unless `time` is zero. The corpus that fuzz runs write gets at most half of the time.
    pub fn time(mut self, time: Duration) -> Self {
        self.parameters.limit = Limit::Time(time);
        self
    }

    /// Sets the random seed for the search. The default is 0.
    pub fn seed(mut self, seed: u64) -> Self {
        self.parameters.seed = seed;
        self
    }

    /// Sets the number of processes that search. The default is this test's share of the cores. With a limit on
    /// [runs](Test::runs), the number does not change the result.
    ///
    /// Pass 1 if the nodes use something that the whole machine shares, such as a fixed path.
    ///
    /// Pass 0 to search in the test's own process, so that the test can inspect what the nodes have recorded in its variables.
    /// It then misses panics on other threads, a hang or an abort loses its schedule, and nodes share their statics.
    ///
    /// # Panics
    ///
    /// Panics unless the number is from 0 to 256.
    #[track_caller]
    pub fn jobs(mut self, jobs: usize) -> Self {
        assert!(
            JOBS.contains(&jobs),
            "invalid number of jobs {jobs}: expected 0 to 256"
        );
        self.parameters.jobs = Some(jobs);
        self
    }

    /// Sets the CPU time after which one step of the system counts as an infinite loop. The default is ten seconds.
    /// A step that sleeps for twice as long counts as a deadlock.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.parameters.timeout = timeout;
        self
    }

    /// Sets the directory for stored failures and their reports. Under `cargo test`, relative paths are
    /// resolved from the package root.
    pub fn failures(mut self, directory: impl Into<PathBuf>) -> Self {
        self.parameters.failures = Some(directory.into().into());
        self
    }

    /// Leads the code to states in which this predicate of the spec holds, and explores what it does there. The test
    /// passes only if the code gets there.
    ///
    /// The attempts come on top of the [runs](Test::runs), and take up to ten times as long as these.
    ///
    /// # Panics
    ///
    /// Panics if the test has a goal already.
    #[track_caller]
    pub fn goal(mut self, predicate: &str) -> Self {
        if let Some(first) = self.parameters.goal.replace(predicate.to_owned()) {
            panic!("the test has the goals `{first}` and `{predicate}`: write one test for each");
        }
        self
    }

    /// Leads the code through an ITF trace or a TLC counterexample, instead of searching. The test passes only if the
    /// code gets to the trace's end or, if there is one, to the [goal](Test::goal).
    ///
    /// # Panics
    ///
    /// Panics if the test has a trace already.
    #[track_caller]
    pub fn follow(mut self, trace: impl Into<PathBuf>) -> Self {
        if let Some(first) = self.parameters.trace.replace(trace.into().into()) {
            panic!(
                "the test follows {} already: write one test for each trace",
                first.display()
            );
        }
        self
    }

    /// Also aims at each case of the spec's conditions. This is the default for a target with faulty nodes.
    pub fn derive_goals(mut self) -> Self {
        self.parameters.derives_goals = true;
        self
    }

    /// Runs the test, and prints a summary if it passes.
    ///
    /// # Panics
    ///
    /// Panics with a report if the system fails a check or the test cannot reach a verdict.
    #[track_caller]
    pub fn run(self) {
        let name = self.target.name();
        let summary = match self.with_environment().and_then(Test::try_run) {
            Ok(summary) => summary,
            Err(error) => panic!("{error}"),
        };

        summary.print(name);
    }

    /// Asserts that the search finds a failure whose [signature](TestError::Failure) contains
    /// `text`.
    ///
    /// Use this to confirm that your checks catch an injected bug. It neither replays schedules nor
    /// writes files, and ignores the environment variables.
    ///
    /// # Panics
    ///
    /// Panics if the search finds no failure, or finds one with a different signature.
    #[track_caller]
    pub fn expect_failure(mut self, text: &str) {
        self.parameters.failures = None;
        self.parameters.expected = Some(text.to_owned());

        match self.try_run() {
            Err(TestError::Failure { signature, .. }) if signature.contains(text) => {}
            Err(other) => panic!(
                "expected a failure matching `{text}`
{other}"
            ),
            Ok(summary) => panic!(
                "expected a failure matching `{text}`, but {} schedules passed",
                summary.executions
            ),
        }
    }

    /// Like [`Test::run`], but returns the result instead of panicking, and ignores the environment
    /// variables.
    ///
    /// # Errors
    ///
    /// Returns the first failure, or the reason that the test could not reach a verdict.
    pub fn try_run(self) -> Result<Summary, TestError> {
        let _scope = Owner::Modelfuzz.enter();

        #[cfg(target_os = "linux")]
        match job::run(&self) {
            Some(verdict) => return verdict,
            None => job::isolate_if_alone(&self)?,
        }

        let _guard = exit_guard::ExitGuard::new();
        let target = ScopedTarget::new(self.target);
        search::run(&target, &self.parameters, Duration::ZERO, &[], &mut ())
    }

    fn with_environment(mut self) -> Result<Self, TestError> {
        match (number("MODELFUZZ_RUNS")?, number("MODELFUZZ_SECONDS")?) {
            (Some(_), Some(_)) => {
                return Err(TestError::setup(
                    "both MODELFUZZ_RUNS and MODELFUZZ_SECONDS are set; remove one of them",
                ));
            }
            (Some(runs), None) => self = self.runs(runs),
            (None, Some(seconds)) => self = self.time(Duration::from_secs(seconds)),
            (None, None) => {}
        }

        if let Some(seed) = number("MODELFUZZ_SEED")? {
            self = self.seed(seed);
        }
        match number("MODELFUZZ_JOBS")?.map(|it| it as usize) {
            // The test would be wrong with more.
            Some(jobs)
                if self
                    .parameters
                    .jobs
                    .is_some_and(|own| own <= 1 && own < jobs) => {}
            Some(jobs) if JOBS.contains(&jobs) => self = self.jobs(jobs),
            Some(jobs) => {
                return Err(TestError::Setup(format!(
                    "invalid value '{jobs}' for MODELFUZZ_JOBS: expected 0 to 256"
                )));
            }
            None => {}
        }
        Ok(self)
    }
}

/// Reads a number from an environment variable, if the variable is set.
#[expect(
    clippy::disallowed_methods,
    reason = "a test has no command line of its own"
)]
fn number(variable: &str) -> Result<Option<u64>, TestError> {
    let Some(value) = std::env::var_os(variable) else {
        return Ok(None);
    };

    let text = value.to_string_lossy();
    match text.parse() {
        Ok(number) => Ok(Some(number)),
        Err(_) => Err(TestError::Setup(format!(
            "invalid value '{text}' for {variable}: expected a number"
        ))),
    }
}
