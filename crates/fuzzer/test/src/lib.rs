//! Searches for failures under `cargo test`. Users reach this crate through `modelfuzz::test`.
//!
//! The search itself runs in the engine, so this crate needs no optimisation.

mod corpus;
mod exit_guard;
mod failure;
mod limit;
mod reports;
mod running;
mod stored;
mod summary;

use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use modelfuzz_core::{Owner, ScopedTarget, Target};
use modelfuzz_engine::directed::Direction;
use modelfuzz_engine::execution::SetUpError;
use modelfuzz_pipeline::{Session, Settings, explain_requirements, read_trace};

use limit::Limit;
use running::RunningTest;
pub use summary::{Calls, Summary};

const DEFAULT_RUNS: u64 = 1000;

/// Where failures are stored in the user's package, with one subdirectory per target.
const FAILURES: &str = "modelfuzz-failures";

/// A test builder, created by `modelfuzz::test`.
#[must_use = "call `run` to start the test"]
pub struct Test<'a> {
    target: ScopedTarget<'a>,
    limit: Limit,
    seed: u64,
    /// The directory of stored failures, or `None` if the test expects a failure.
    failures: Option<PathBuf>,
    /// A part of the signature of the failure that the test expects.
    expected: Option<String>,
    goal: Option<String>,
    trace: Option<PathBuf>,
    derives_goals: bool,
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
            limit: Limit::Runs(DEFAULT_RUNS),
            seed: 0,
            failures: Some(Path::new(FAILURES).join(target.name())),
            expected: None,
            goal: None,
            trace: None,
            derives_goals: false,
        }
    }

    /// Sets how many new schedules to try. The default is 1,000. Pass 0 to replay the stored schedules
    /// and the corpus without searching.
    ///
    /// A few more follow if these have missed an enabled fault. The work for minimising a failure grows with this number, too.
    pub fn runs(mut self, runs: u64) -> Self {
        self.limit = Limit::Runs(runs);
        self
    }

    /// Limits the whole test by wall-clock time instead of runs, which makes the result depend on
    /// the machine's speed.
    ///
    /// If time runs out while a failure is being minimised, the test stores and reports the shortest
    /// schedule so far. A failure that is found late still gets a tenth of `time` for minimising.
    /// The test never interrupts an execution, replays all stored schedules, and tries at least one
    /// new schedule unless `time` is zero. The corpus gets at most half of the time.
    pub fn time(mut self, time: Duration) -> Self {
        self.limit = Limit::Time(time);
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
        if let Some(first) = self.goal.replace(predicate.to_owned()) {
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
        if let Some(first) = self.trace.replace(trace.into()) {
            panic!(
                "the test follows {} already: write one test for each trace",
                first.display()
            );
        }
        self
    }

    /// Also aims at each case of the spec's conditions. This is the default for a target with faulty nodes.
    pub fn derive_goals(mut self) -> Self {
        self.derives_goals = true;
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
        (self.failures, self.expected) = (None, Some(text.to_owned()));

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
        let test = &mut RunningTest::start(self.target.name(), self.limit, self.failures.clone());

        let replayed = match &self.failures {
            Some(directory) => stored::replay_all(test, &self.target, directory)?,
            None => stored::Replayed::default(),
        };

        // Only one system exists at a time, because nodes may own resources such as files.
        test.show("starting the system".to_owned());
        let session = &mut Session::new(&self.target, self.settings()?)?;
        let corpus = match &self.failures {
            Some(_) => corpus::replay_all(test, session)?,
            None => corpus::Corpus::default(),
        };
        let preparation = test.start.elapsed();

        session.checks_determinism = true;
        session.search.add_missing_faults(&mut session.runner);

        let budget = self.limit.for_search(test.start);
        if let Some(found) = session.search(budget, self.seed, &|| false, test)? {
            let signature = found.failure.signature.to_string();
            if self.expected.is_some_and(|text| signature.contains(&text)) {
                let explanation = found.failure.to_string();
                return Err(TestError::Failure {
                    signature,
                    explanation,
                });
            }
            let origin = format!("on run {}", session.search.statistics().executions);
            return Err(failure::report_new(test, session, *found, &origin));
        }

        let statistics = session.search.statistics();
        if replayed.count + corpus.count == 0 && statistics.executions == 0 {
            return Err(TestError::setup(
                "the test ran no schedules, because its budget is 0 and none are stored",
            ));
        }

        explain_requirements(&mut session.runner, &mut session.totals);
        let mut summary = Summary::new(replayed, corpus, session);

        // Stored schedules only check that their failures are gone.
        if statistics.executions == 0 && session.settings.direction.destination().is_none() {
            return Ok(summary);
        }

        if matches!(self.limit, Limit::Time(limit) if preparation >= limit) {
            summary.warnings.push(format!(
                "starting the system and replaying stored schedules took {:.1} s, which left time \
                 for only one new schedule; raise the time limit",
                preparation.as_secs_f64()
            ));
        }

        let scope = session.settings.scope();
        let Some(reason) = session.totals.ledger().unknown(scope) else {
            return Ok(summary);
        };
        let reason = failure::with_undecided(test, session, reason);
        Err(TestError::Unknown(format!("{reason}{summary}")))
    }

    fn settings(&self) -> Result<Settings, TestError> {
        let trace = self.trace.as_deref().map(read_trace).transpose();
        let mut settings = Settings::defaults(&self.target);
        settings.direction = Direction {
            goal: self.goal.clone(),
            trace: trace.map_err(TestError::Setup)?,
            derives_goals: self.derives_goals,
        };
        Ok(settings)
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
