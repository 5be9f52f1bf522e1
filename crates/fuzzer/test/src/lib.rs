//! Searches for failures under `cargo test`. Users reach this crate through `modelfuzz::test`.
//!
//! The search itself runs in the engine, so this crate needs no optimisation.

mod budget;
mod determinism;
mod exit_guard;
mod failure;
mod minimizer;
mod progress;
mod reports;
mod stored;
mod summary;

use std::fmt;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use modelfuzz_core::{Owner, ScopedTarget, Target};
use modelfuzz_engine::execution::SetUpError;
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::search::Search;
use modelfuzz_engine::verdict::Scope;

use budget::{Budget, Timer};
use progress::{Activity, Progress};
use reports::Reports;
pub use summary::{Calls, Summary};

const DEFAULT_RUNS: u64 = 1000;

/// Where failures are stored in the user's package, with one subdirectory per target.
const FAILURES: &str = "modelfuzz-failures";

/// A test builder, created by `modelfuzz::test`.
#[must_use = "call `run` to start the test"]
pub struct Test<'a> {
    target: ScopedTarget<'a>,
    budget: Budget,
    seed: u64,
    /// The directory of stored failures, or `None` if the test expects a failure.
    failures: Option<PathBuf>,
}

/// What the stages of a test share.
struct RunningTest {
    budget: Budget,
    timer: Timer,
    progress: Progress,
    /// `None` if the test expects a failure, and therefore writes no files.
    reports: Option<Reports>,
}

/// Why a test did not pass.
#[derive(Clone, Debug, PartialEq, Eq)]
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
            target: ScopedTarget {
                target,
                after_choice: None,
            },
            budget: Budget::Runs(DEFAULT_RUNS),
            seed: 0,
            failures: Some(Path::new(FAILURES).join(target.name())),
        }
    }

    /// Sets how many new schedules to try. The default is 1,000. Pass 0 to replay stored schedules
    /// without searching.
    ///
    /// Minimising a failure may take another five executions for each of these runs, or 1,000 if
    /// that is more.
    pub fn runs(mut self, runs: u64) -> Self {
        self.budget = Budget::Runs(runs);
        self
    }

    /// Limits the whole test by wall-clock time instead of runs, which makes the result depend on
    /// the machine's speed.
    ///
    /// If time runs out while a failure is being minimised, the test stores and reports the shortest
    /// schedule so far. A failure that is found late still gets a tenth of `time` for minimising.
    /// The test never interrupts an execution, replays all stored schedules, and tries at least one
    /// new schedule unless `time` is zero.
    pub fn time(mut self, time: Duration) -> Self {
        self.budget = Budget::Time(time);
        self
    }

    /// Sets the random seed for the search. The default is 0.
    pub fn seed(mut self, seed: u64) -> Self {
        self.seed = seed;
        self
    }

    /// Sets the directory for stored failures and their reports. Under `cargo test`, relative paths are
    /// resolved from the package root.
    pub fn failures(mut self, directory: impl Into<PathBuf>) -> Self {
        self.failures = Some(directory.into());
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
        self.failures = None;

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
        let _guard = exit_guard::ExitGuard::new();
        let test = self.start();

        let replayed = match &self.failures {
            Some(directory) => stored::replay_all(&test, &self.target, directory)?,
            None => stored::Replayed::default(),
        };

        // Only one system exists at a time, because nodes may own resources such as files.
        test.progress.set(Activity::Starting);
        let mut runner = Runner::new(&self.target, &self.target.defaults())?;
        let preparation = test.timer.elapsed();
        let mut search = self.search(&test, &mut runner)?;
        let statistics = search.statistics();

        if replayed.count == 0 && statistics.executions == 0 {
            return Err(TestError::setup(
                "the test ran no schedules, because its budget is 0 and none are stored",
            ));
        }

        let mut summary = Summary::new(replayed, &search);

        // Stored schedules only check that their failures are gone.
        if statistics.executions == 0 {
            return Ok(summary);
        }

        if matches!(self.budget, Budget::Time(limit) if preparation >= limit) {
            summary.warnings.push(format!(
                "starting the system and replaying stored schedules took {:.1} s, which left time \
                 for only one new schedule; raise the time limit",
                preparation.as_secs_f64()
            ));
        }

        match search.totals().ledger().unknown(Scope::Search) {
            Some(mut reason) => {
                if let Some(found) = search.take_undecided(true) {
                    reason += &failure::report_undecided(&test, &runner, &found);
                }
                Err(TestError::Unknown(format!("{reason}{summary}")))
            }
            None => Ok(summary),
        }
    }

    /// Starts the timer and the progress lines, and removes the previous run's reports.
    fn start(&self) -> RunningTest {
        let timer = Timer::start();

        // The test harness names each thread after its test.
        let thread = thread::current();
        let test_name = thread.name().unwrap_or("unnamed");
        let label = format!("{} ({test_name})", self.target.name());

        let failures = self.failures.as_deref();
        let reports = failures.map(|directory| Reports::new(directory, test_name));
        if let Some(reports) = &reports {
            reports.remove_old();
        }

        RunningTest {
            budget: self.budget,
            timer,
            progress: Progress::start(label, timer),
            reports,
        }
    }

    fn search(&self, test: &RunningTest, runner: &mut Runner<'_>) -> Result<Search, TestError> {
        let options = runner.options().clone();
        let mut search = runner.new_search(CoverageSource::default());

        // Without this factor, seed 1 would repeat most schedules of seed 0.
        let first_seed = self.seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        for run in 0.. {
            // Like minimising a failure, shortening an undecided schedule may exceed the number of runs.
            if self.budget.allows_run(run, test.timer.elapsed()) {
                test.progress.set(Activity::Searching {
                    run: run + 1,
                    budget: self.budget,
                });
            } else if !search.is_shortening() || matches!(self.budget, Budget::Time(_)) {
                break;
            }

            let mut plan = search.plan(&[], options.max_choices, first_seed.wrapping_add(run));
            let mut failure =
                runner.run_with(|execution| search.run(execution, &mut plan, &mut |_, _| {}))?;
            if failure.is_none() && run < determinism::REPEATED_SCHEDULES {
                failure = determinism::check(runner, plan.schedule())?;
            }

            if let Some(failure) = failure
                && !search.count_if_known(&failure)
            {
                let found = failure::Found {
                    failure,
                    schedule: plan.schedule(),
                    executions: run + 1,
                };
                return Err(failure::report_new(
                    test,
                    runner,
                    &found,
                    self.failures.as_deref(),
                )?);
            }
        }

        Ok(search)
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
