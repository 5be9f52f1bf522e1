//! Runs schedules for commands. A panic of the system is a failure like any other.

use std::panic::{
    AssertUnwindSafe, PanicHookInfo, catch_unwind, resume_unwind, set_hook, take_hook,
};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use modelfuzz_adapter::cluster::{Applied, Movement, System};
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::text::TextFormat;
use modelfuzz_adapter::schedule::{Choice, Schedule};
use modelfuzz_adapter::trace::Event;
use modelfuzz_adapter::{Options, Owner, Profile, Target};
use modelfuzz_cli::CommandError;
use modelfuzz_engine::execution::{Execution, Observer, Visit};
use modelfuzz_engine::failure::{Failure, panicked};
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::history;
use modelfuzz_engine::minimize::{AppliedChoices, FailedRun};
use modelfuzz_engine::model::Model;
use modelfuzz_engine::search::Search;
use modelfuzz_engine::totals::Totals;
use modelfuzz_tla::Spec;
use modelfuzz_tla::value::Symbol;

use crate::ExecutionLog;
use crate::ReproFile;
use crate::Settings;

/// The first panic, in any thread, since the last execution began.
static PANIC: Mutex<Option<Failure>> = Mutex::new(None);

/// The index of the choice that the system is applying.
static CHOICE: AtomicUsize = AtomicUsize::new(0);

/// The number of the current execution, or 0 between executions. A watchdog uses it to detect
/// executions that do not end.
pub static CURRENT_EXECUTION: AtomicU64 = AtomicU64::new(0);

/// The lock that a runner holds. All threads share one panic hook, so a second runner has to wait.
static HOOK_LOCK: Mutex<()> = Mutex::new(());

/// Runs schedules on a target and reports their failures, including panics.
#[expect(missing_debug_implementations, reason = "a target has nothing to show")]
pub struct Runner<'a> {
    target: &'a dyn Target,
    options: Options,
    execution: Execution,
    /// Whether the search needs no views.
    skips_views: bool,
    previous_hook: Hook,
    _hook_lock: MutexGuard<'static, ()>,
}

type Hook = Arc<dyn Fn(&PanicHookInfo<'_>) + Sync + Send + 'static>;

impl<'a> Runner<'a> {
    /// Starts a system for a target and loads its spec. Waits until no other runner exists.
    ///
    /// Panics of the system are recorded instead of printed until the runner is dropped.
    ///
    /// # Errors
    ///
    /// Returns an error if the options do not fit the target or the spec has errors.
    pub fn new(target: &'a dyn Target, options: &Options) -> Result<Runner<'a>, CommandError> {
        let runner = Runner::without_panic_hook(target, options)?;
        runner.install_panic_hook();
        Ok(runner)
    }

    /// Creates a runner that leaves panics to the current panic hook.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::new`].
    pub fn without_panic_hook(
        target: &'a dyn Target,
        options: &Options,
    ) -> Result<Runner<'a>, CommandError> {
        let hook_lock = HOOK_LOCK.lock().unwrap_or_else(PoisonError::into_inner);
        let execution = set_up(target, options)?;

        let previous_hook = Hook::from(take_hook());
        let hook = Arc::clone(&previous_hook);
        set_hook(Box::new(move |info| hook(info)));

        Ok(Runner {
            target,
            options: options.clone(),
            execution,
            skips_views: false,
            previous_hook,
            _hook_lock: hook_lock,
        })
    }

    /// Replaces the panic hook, so that the runner returns panics of the system as failures.
    pub fn install_panic_hook(&self) {
        let report_own_bug = Arc::clone(&self.previous_hook);
        set_hook(Box::new(move |info| match Owner::current() {
            Owner::System => record_panic(info),
            Owner::Modelfuzz => report_own_bug(info),
        }));
    }

    /// Creates a search for this runner. [`Runner::run_with`] then computes views only if the
    /// search needs them.
    pub fn new_search(&mut self, coverage: CoverageSource) -> Search {
        self.skips_views = coverage != CoverageSource::View;
        Search::new(self.target, &self.options, coverage, &mut self.execution)
    }

    /// Creates the totals for a run without a search.
    pub(crate) fn new_totals(&self) -> Totals {
        Totals::new(&self.options, &self.execution)
    }

    /// Runs a schedule like [`Runner::run`], and adds the execution to the totals.
    pub(crate) fn run_counted(
        &mut self,
        schedule: &Schedule,
        totals: &mut Totals,
        observer: &mut dyn Observer,
    ) -> Result<Option<Failure>, CommandError> {
        totals.begin(&self.execution, 0..schedule.0.len());
        let result = self.run(schedule, &mut (&mut *totals, observer));
        totals.end(&self.execution);
        result
    }

    /// Runs a schedule and returns its failure, if there is one.
    ///
    /// # Errors
    ///
    /// Returns an error if the setup is wrong, or if the system panicked and cannot be started
    /// again.
    pub fn run(
        &mut self,
        schedule: &Schedule,
        observer: &mut dyn Observer,
    ) -> Result<Option<Failure>, CommandError> {
        // A scheduler may have run its own copy of the system into a panic.
        take_panic();

        let mut observer = ChoiceCounter::new(observer, &CHOICE);
        self.run_with(|execution| {
            // The text file of a failure records the hashes of views.
            if let Some(model) = execution.model_mut() {
                model.compute_views();
            }
            execution.run(schedule, &mut observer)
        })
    }

    /// Calls a function that runs a schedule, and returns the failure, if there is one. The failure
    /// of a panic does not name the right choice.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn run_with(
        &mut self,
        run: impl FnOnce(&mut Execution) -> Result<(), Failure>,
    ) -> Result<Option<Failure>, CommandError> {
        if self.skips_views
            && let Some(model) = self.model_mut()
        {
            model.skip_views();
        }

        let outcome = with_watchdog(|| catch_unwind(AssertUnwindSafe(|| run(&mut self.execution))));

        // The hook also records panics in other threads, and panics that the system caught.
        if let Some(panic) = take_panic() {
            // The panic may have left the system in an inconsistent state.
            self.execution = set_up(self.target, &self.options)?;
            return Ok(Some(panic));
        }

        match outcome {
            Ok(Ok(())) => Ok(None),
            Ok(Err(failure)) if failure.is_setup_error() => {
                Err(CommandError::usage(failure.reason))
            }
            Ok(Err(failure)) => Ok(Some(failure)),
            // The execution is incomplete, so it must not count as passed.
            Err(panic) => resume_unwind(panic),
        }
    }

    /// Runs a schedule and returns its failure with the choices that had an effect, for the
    /// minimiser.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn failed_run(&mut self, schedule: &Schedule) -> Result<Option<FailedRun>, CommandError> {
        let mut applied = AppliedChoices::default();
        let failure = self.run(schedule, &mut applied)?;
        Ok(failure.map(|failure| applied.failed_run(schedule, failure.class)))
    }

    /// Runs a schedule and returns it with its events and its failure, ready to be written to a
    /// file.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn repro_file(
        &mut self,
        settings: &Settings,
        schedule: &Schedule,
    ) -> Result<ReproFile, CommandError> {
        let mut log = ExecutionLog::default();
        let failure = self.run(schedule, &mut log)?;
        Ok(settings
            .repro_file(self.target, self.system_mut(), schedule)
            .with_execution(&log, failure.as_ref()))
    }

    /// Returns the reason why the calls of the last execution were rejected.
    pub fn rejected_history(&self) -> Option<&history::Explanation> {
        self.execution.explanation()
    }

    /// Returns whether the search for an order of calls has reached its limit in any execution.
    pub(crate) fn has_undecided_history(&self) -> bool {
        self.execution.undecided_histories() > 0
    }

    /// Returns the number of nodes of the system. It may differ from [`Options::nodes`].
    pub fn nodes(&self) -> u8 {
        self.execution.nodes()
    }

    /// Returns the profile of the target.
    pub fn profile(&self) -> &Profile {
        self.execution.profile()
    }

    /// Returns the text format for the schedules of the target.
    pub fn text_format(&self) -> &TextFormat {
        self.execution.text_format()
    }

    /// Returns the system, in its state after the last schedule.
    pub fn system_mut(&mut self) -> &mut dyn System {
        self.execution.system_mut()
    }

    /// Returns a hash of the system after the last schedule, if the system provides one.
    pub fn digest(&mut self) -> Option<u64> {
        self.execution.digest()
    }

    /// Returns the spec, or `None` without a model.
    pub fn spec(&self) -> Option<&Spec> {
        self.execution.model().map(Model::spec)
    }

    /// Returns the model, if there is one.
    pub fn model_mut(&mut self) -> Option<&mut Model> {
        self.execution.model_mut()
    }

    /// Returns the variables of the spec, or none without a model.
    pub fn variables(&self) -> &[Symbol] {
        self.spec().map_or(&[], Spec::variables)
    }
}

impl Drop for Runner<'_> {
    fn drop(&mut self) {
        // `set_hook` panics in a thread that is panicking.
        if !std::thread::panicking() {
            let hook = Arc::clone(&self.previous_hook);
            set_hook(Box::new(move |info| hook(info)));
        }
    }
}

/// Calls a function that runs the system. The watchdog counts the call as one execution.
pub(crate) fn with_watchdog<T>(run: impl FnOnce() -> T) -> T {
    static NEXT_EXECUTION: AtomicU64 = AtomicU64::new(1);

    let number = NEXT_EXECUTION.fetch_add(1, Ordering::Relaxed);
    CURRENT_EXECUTION.store(number, Ordering::Relaxed);
    let result = run();
    CURRENT_EXECUTION.store(0, Ordering::Relaxed);
    result
}

fn set_up(target: &dyn Target, options: &Options) -> Result<Execution, CommandError> {
    Execution::new(target, options).map_err(|error| CommandError::usage(error.to_string()))
}

fn record_panic(info: &PanicHookInfo<'_>) {
    let failure = Failure {
        choice: Some(CHOICE.load(Ordering::Relaxed)),
        ..panicked(info)
    };

    let mut first = PANIC.lock().unwrap_or_else(PoisonError::into_inner);
    first.get_or_insert(failure);
}

fn take_panic() -> Option<Failure> {
    PANIC.lock().unwrap_or_else(PoisonError::into_inner).take()
}

/// Stores the index of the current choice in a global variable, where handlers of panics and
/// signals can read it. Passes everything on to another observer.
struct ChoiceCounter<'a> {
    observer: &'a mut dyn Observer,
    choice: &'a AtomicUsize,
}

impl<'a> ChoiceCounter<'a> {
    /// Starts to count the choices of an execution.
    fn new(observer: &'a mut dyn Observer, choice: &'a AtomicUsize) -> ChoiceCounter<'a> {
        choice.store(0, Ordering::Relaxed);
        ChoiceCounter { observer, choice }
    }
}

// A method that is not forwarded would silently do nothing.
#[deny(clippy::missing_trait_methods)]
impl Observer for ChoiceCounter<'_> {
    fn before_choice(&mut self, index: usize, choice: Choice) {
        self.choice.store(index, Ordering::Relaxed);
        self.observer.before_choice(index, choice);
    }

    fn choice(&mut self, index: usize, choice: Choice, applied: &Applied) {
        self.observer.choice(index, choice, applied);
    }

    fn watches_messages(&self) -> bool {
        self.observer.watches_messages()
    }

    fn movement(&mut self, movement: &Movement) {
        self.observer.movement(movement);
    }

    fn output(&mut self, node: NodeId, line: &str) {
        self.observer.output(node, line);
    }

    fn event(&mut self, event: &Event) {
        self.observer.event(event);
    }

    fn visit(&mut self, visit: Visit<'_>) {
        self.observer.visit(visit);
    }

    fn rejected(&mut self, visit: Visit<'_>) {
        self.observer.rejected(visit);
    }
}
