//! The search for failures in `cargo test`.

mod failure;
mod sanity;
mod stored;

use std::fmt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use modelfuzz_core::{Owner, ScopedTarget, Target};
use modelfuzz_engine::execution::SetUpError;
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::search::Search;
use modelfuzz_report::print_message;

use crate::Simulation;
use sanity::SanityChecks;

const DEFAULT_RUNS: u64 = 1000;

/// The directory in the user's package that has a directory of failures for each target.
const FAILURES: &str = "modelfuzz-failures";

/// Prepares a test of a simulation.
///
/// ```no_run
/// # fn check(simulation: &modelfuzz::Simulation<()>) {
/// modelfuzz::test(simulation).runs(5000).run();
/// # }
/// ```
///
/// The test first replays the schedules in the directory `modelfuzz-failures/NAME` of your package.
/// Then it searches for a new failure, which it minimises and stores in this directory. Commit the
/// directory: each schedule is a regression test, and passes when its bug is fixed.
///
/// The same code, seed and number of runs always give the same result. These environment variables
/// replace the settings in the code:
///
/// | variable | replaces |
/// | --- | --- |
/// | `MODELFUZZ_RUNS` | [`Test::runs`] |
/// | `MODELFUZZ_SECONDS` | [`Test::time`] |
/// | `MODELFUZZ_SEED` | [`Test::seed`] |
///
/// The test runs in the current process. It cannot store the schedule of an endless loop or a stack
/// overflow, and it does not see panics in other threads. A [fuzz target](crate::fuzz_target)
/// handles these failures, too.
pub fn test<N>(simulation: &Simulation<N>) -> Test<'_> {
    Test {
        target: ScopedTarget {
            target: simulation,
            after_choice: None,
        },
        budget: Budget::Runs(DEFAULT_RUNS),
        seed: 0,
        failures: Some(Path::new(FAILURES).join(simulation.name())),
    }
}

/// The settings of a test. [`test()`] creates them.
#[must_use = "call `run` to start the test"]
pub struct Test<'a> {
    target: ScopedTarget<'a>,
    budget: Budget,
    seed: u64,
    /// The directory of stored failures, or `None` if the test expects a failure.
    failures: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug)]
enum Budget {
    Runs(u64),
    Time(Duration),
}

/// The work of a test that found no failure.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Summary {
    /// The number of stored schedules that passed.
    pub replayed: usize,
    /// The number of new schedules that passed.
    pub executions: u64,
    /// The number of distinct features that the new schedules reached.
    pub features: usize,
    /// A table with the calls of each operation and their outcomes. The text is empty if the target
    /// has neither calls nor known failures.
    pub totals: String,
    /// The reasons why the test has checked less than it seems. For example, an operation almost
    /// never succeeds.
    pub warnings: Vec<String>,
    /// A line with the actions that never happened, and a line with the assertions that never held.
    /// An empty list has no line.
    pub missing: Vec<String>,
}

/// The reason why a test does not pass.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TestError {
    /// The system failed a check.
    #[non_exhaustive]
    Failure {
        /// The check and the cause, such as `invariant: Durable`.
        signature: String,
        /// The steps of the execution, the failure, and the path of the schedule.
        explanation: String,
    },
    /// The test has no verdict. For example, the spec has a syntax error, or the system is not
    /// deterministic.
    Setup(String),
    /// The test found no failure, but has checked too little: no call succeeded, or something that
    /// [`Simulation::require`] names never happened.
    Unknown(String),
}

impl TestError {
    fn setup(message: impl fmt::Display) -> TestError {
        TestError::Setup(message.to_string())
    }

    fn unknown(reason: &str, summary: &Summary) -> TestError {
        let mut text = format!("{reason}{}", summary.totals);
        for warning in &summary.warnings {
            text += &format!("warning: {warning}\n");
        }
        TestError::Unknown(text + &summary.missing.join("\n"))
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

impl Test<'_> {
    /// Limits the search to a number of new schedules. The default is 1,000. With 0, the test only
    /// replays stored schedules.
    pub fn runs(mut self, runs: u64) -> Self {
        self.budget = Budget::Runs(runs);
        self
    }

    /// Limits the search by time instead of runs. The result then depends on the speed of the
    /// machine.
    pub fn time(mut self, time: Duration) -> Self {
        self.budget = Budget::Time(time);
        self
    }

    /// Sets the start value for random numbers. The default is 0.
    pub fn seed(mut self, seed: u64) -> Self {
        self.seed = seed;
        self
    }

    /// Sets the directory of stored failures. In `cargo test`, a relative path starts at the package.
    pub fn failures(mut self, directory: impl Into<PathBuf>) -> Self {
        self.failures = Some(directory.into());
        self
    }

    /// Runs the test, and prints a summary if it passes.
    ///
    /// # Panics
    ///
    /// Panics with the explanation if the system fails, or if the test has no verdict.
    #[track_caller]
    pub fn run(self) {
        let name = self.target.name();
        let summary = match self.with_environment().and_then(Test::try_run) {
            Ok(summary) => summary,
            Err(error) => panic!("{error}"),
        };

        // `cargo test` hides the output of `eprintln!` in a test that passes.
        for warning in &summary.warnings {
            print_message(format_args!("modelfuzz: warning: {name}: {warning}\n"));
        }
        for line in &summary.missing {
            print_message(format_args!("modelfuzz: {name}: {line}\n"));
        }
        print!("{}", summary.totals);
        println!(
            "modelfuzz: {name} passed {} stored and {} new schedules, with {} features (kinds of \
             situations)",
            summary.replayed, summary.executions, summary.features
        );
    }

    /// Checks that the search finds an injected bug, whose [cause](TestError::Failure) contains a
    /// text. This test neither replays nor stores schedules, and reads no environment variables.
    ///
    /// # Panics
    ///
    /// Panics if the search finds no failure, or a failure with another cause.
    #[track_caller]
    pub fn expect_failure(mut self, text: &str) {
        self.failures = None;

        match self.try_run() {
            Err(TestError::Failure { signature, .. }) if signature.contains(text) => {}
            Err(other) => panic!(
                "expected a failure with `{text}`
{other}"
            ),
            Ok(summary) => panic!(
                "expected a failure with `{text}`, but {} schedules passed",
                summary.executions
            ),
        }
    }

    /// Runs the test like [`Test::run`], but returns the result and reads no environment variables.
    ///
    /// # Errors
    ///
    /// Returns the first failure, or the reason why the test has no verdict.
    pub fn try_run(self) -> Result<Summary, TestError> {
        let _scope = Owner::Modelfuzz.enter();

        let replayed = match &self.failures {
            Some(directory) => stored::replay_all(&self.target, directory)?,
            None => 0,
        };

        // Only one system exists at a time, because nodes may own resources such as files.
        let mut runner = Runner::new(&self.target, &self.target.defaults())?;
        let search = self.search(&mut runner)?;
        let statistics = search.statistics();

        if replayed == 0 && statistics.executions == 0 {
            return Err(TestError::setup(
                "the test ran no schedule, because its budget is 0 and no schedule is stored",
            ));
        }

        let totals = search.totals();
        let summary = Summary {
            replayed,
            executions: statistics.executions,
            features: statistics.features,
            totals: totals.text(),
            warnings: totals.warnings(),
            missing: Vec::new(),
        };

        // Stored schedules only check that their failures are gone.
        if statistics.executions == 0 {
            return Ok(summary);
        }

        let summary = Summary {
            missing: totals.reached().missing_lines(),
            ..summary
        };
        match totals.reached().unknown() {
            Some(reason) => Err(TestError::unknown(&reason, &summary)),
            None => Ok(summary),
        }
    }

    #[expect(clippy::disallowed_methods, reason = "the user can limit the time")]
    fn search(&self, runner: &mut Runner<'_>) -> Result<Search, TestError> {
        let start = Instant::now();
        let options = runner.options().clone();
        let mut search = runner.new_search(CoverageSource::default());
        search.skip_views();
        let mut sanity = SanityChecks::new(runner.execution().profile(), &options);

        // Without this factor, seed 1 would repeat most schedules of seed 0.
        let first_seed = self.seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        for run in 0.. {
            let is_done = match self.budget {
                Budget::Runs(runs) => run >= runs,
                Budget::Time(time) => start.elapsed() >= time,
            };
            if is_done {
                break;
            }

            let mut plan = search.plan(&[], options.choices, first_seed.wrapping_add(run));
            let mut failure =
                runner.run_with(|execution| search.run(execution, &mut plan, &mut |_, _| {}))?;
            if failure.is_none() {
                failure = sanity.check(runner, plan.schedule())?;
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
                    runner,
                    &found,
                    self.failures.as_deref(),
                )?);
            }
        }

        sanity.finish()?;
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
