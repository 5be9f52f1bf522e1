//! Runs schedules for tests, commands and fuzz runs. A panic in the system is a failure like any
//! other.

use std::mem::ManuallyDrop;
use std::panic::resume_unwind;

use modelfuzz_bridge::node_value;
use modelfuzz_conformance::Model;
use modelfuzz_core::environment;
use modelfuzz_core::schedule::{Choice, Configuration, Schedule};
use modelfuzz_core::system::System;
use modelfuzz_core::trace::Trace;
use modelfuzz_core::{Options, Target};

use crate::execution::{Execution, Observer, SetUpError, ShortPhase};
use crate::failure::{Failure, Signature};
use crate::totals::Totals;
use crate::verdict::Ledger;
use crate::{own_thread, panics};

/// The number of nodes that may be left behind on abandoned threads. Each may hold several of the
/// process's 1,024 file descriptors.
const MAX_ABANDONED_NODES: usize = 160;

/// An [`Execution`] that survives panics in the system.
#[expect(missing_debug_implementations, reason = "a target has nothing to show")]
pub struct Runner<'a> {
    target: &'a dyn Target,
    options: Options,
    execution: Execution,
    /// The executions for the other cluster sizes so far. Each keeps its model, but has no system.
    parked: Vec<Execution>,
    /// Systems that cannot be dropped. They stay reachable, or LeakSanitizer would report them.
    abandoned: Vec<ManuallyDrop<Box<dyn System>>>,
    /// Whether the search needs no views.
    pub skips_views: bool,
    /// A mismatch that needs no proof. While it is set, state matching gives up early, and an undecided mismatch
    /// that looks the same counts as this one.
    pub presumed: Option<Signature>,
    undecided: Option<Failure>,
    work: u64,
    work_of_specs: u64,
}

impl<'a> Runner<'a> {
    /// Starts a system for a target and loads its spec.
    ///
    /// # Errors
    ///
    /// Returns an error if the options are invalid for the target, the spec has errors, or a
    /// server request that must succeed never does.
    pub fn new(target: &'a dyn Target, options: &Options) -> Result<Runner<'a>, SetUpError> {
        panics::install_hook();

        let mut runner = Runner {
            target,
            options: options.clone(),
            execution: Execution::new(target, options)?,
            parked: Vec::new(),
            abandoned: Vec::new(),
            skips_views: false,
            presumed: None,
            undecided: None,
            work: 0,
            work_of_specs: 0,
        };

        // Do not attribute earlier panics to the first schedule.
        panics::take();

        // Warm up any statics that nodes initialise at startup, so that they do not affect the
        // first execution. A panic here will recur in that execution, but a static's setup error will not.
        if runner.execution.profile().needs_new_threads {
            let (outcome, _) = runner.execute_on_new_thread(&mut |execution| {
                execution.reset_system();
                Ok(())
            })?;
            if let Ok(Err(failure)) = outcome
                && failure.is_setup_error()
            {
                return Err(SetUpError::Options(failure.reason));
            }
        }
        runner.check_doubtful_operations()?;
        Ok(runner)
    }

    /// Rejects a request or a filter that would make every schedule look like a failure. The trial
    /// calls are too brief to prove this, so the request gets a whole stable phase without faults.
    fn check_doubtful_operations(&mut self) -> Result<(), SetUpError> {
        let doubtful = self.execution_mut().doubtful_operations();
        if doubtful.is_empty() {
            return Ok(());
        }
        let Some(failure) = self.run(&Schedule::default(), &mut ())? else {
            return Ok(());
        };

        if let Some(name) = failure.unsuccessful_operation()
            && doubtful.iter().any(|known| known == name)
        {
            return Err(SetUpError::Options(format!(
                "`{name}` never succeeds, even without faults, so check its request in the cluster \
                 file\n{}",
                failure.reason.trim_end()
            )));
        }

        let execution = self.execution_mut();
        let last = execution.history().and_then(|it| it.calls.last()).cloned();
        if let Some(call) = last.filter(|_| failure.signature.is_about_history())
            && let Some(processes) = execution.system_mut().processes()
            && let Some(doubt) = processes.doubtful_filter(&call.operation)
        {
            return Err(SetUpError::Options(format!(
                "{doubt}\nnote: even without faults, the API spec rejects {call}\n\
                 help: correct the filter"
            )));
        }
        Ok(())
    }

    /// Returns a measure of the time for all executions so far, which is the same on every machine. A choice
    /// is one unit, and so is each message of a delivery. The searches of the specs count too.
    pub fn work(&self) -> u64 {
        let executions = self.parked.iter().chain([&self.execution]);
        self.work + self.work_of_specs + executions.map(Execution::work_of_specs).sum::<u64>()
    }

    /// Returns [`Runner::work`] without the searches of the specs.
    pub fn work_of_choices(&self) -> u64 {
        self.work
    }

    /// Returns the system's own part of [`Runner::work`], as a number of evaluations of a spec.
    pub fn work_of_system(&self) -> u64 {
        self.work * self.execution.evaluations_per_choice()
    }

    /// Returns whether a panic has forced the runner to leak a system.
    pub fn has_leaked(&self) -> bool {
        !self.abandoned.is_empty()
    }

    /// Returns whether the process would survive this many more panics that cannot unwind.
    pub fn may_leak(&self, systems: usize) -> bool {
        (self.abandoned.len() + systems) * usize::from(self.execution.nodes())
            <= MAX_ABANDONED_NODES
    }

    /// Returns the target.
    pub fn target(&self) -> &'a dyn Target {
        self.target
    }

    /// Returns the options of the executions.
    pub fn options(&self) -> &Options {
        &self.options
    }

    /// Raises [`Options::max_choices`] to at least `count`.
    pub fn allow_choices(&mut self, count: usize) {
        self.options.max_choices = self.options.max_choices.max(count);
        self.execution_mut().max_choices = self.options.max_choices;
    }

    /// Returns the execution, in its state after the last schedule.
    pub fn execution(&self) -> &Execution {
        &self.execution
    }

    /// Returns the execution mutably. Use [`Runner::run_with`] to run the system.
    pub fn execution_mut(&mut self) -> &mut Execution {
        &mut self.execution
    }

    /// Makes stable phases end with an [interruption](Failure::is_interruption) once a function returns
    /// true. `None` lets them finish again.
    pub fn interrupt_when(&mut self, must_stop: Option<Box<dyn Fn() -> bool>>) {
        self.execution_mut().must_stop = must_stop;
    }

    /// Calls a function whose executions have a short stable phase, if one is given.
    pub fn with_short_phase<T>(
        &mut self,
        phase: Option<ShortPhase>,
        run: impl FnOnce(&mut Self) -> T,
    ) -> T {
        self.execution_mut().short_phase = phase;
        let result = run(self);
        self.execution.short_phase = None;
        result
    }

    /// Drops the system, in a process that will exit without dropping the runner.
    pub fn shut_down(&mut self) {
        self.execution.take_system();
    }

    /// Returns the mismatch that has ended the last execution without a verdict, if any.
    pub fn undecided(&self) -> Option<&Failure> {
        self.undecided.as_ref()
    }

    /// Explains why a check could not decide the last execution, if so.
    pub fn doubt(&self) -> Option<String> {
        if let Some(mismatch) = &self.undecided {
            return Some(mismatch.reason.clone());
        }

        let doubt = "the search for a valid call order reached its limit\n\
            help: remove calls whose outcomes are unknown, or list definite failures in `definite_errors`";
        self.execution()
            .is_history_undecided()
            .then(|| doubt.to_owned())
    }

    /// Changes to the cluster size for a schedule with this configuration.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::new`].
    pub fn resize(&mut self, configuration: Configuration) -> Result<(), SetUpError> {
        let nodes = self.options.size_for(configuration);
        if self.options.sizes().len() == 1 || nodes == self.execution.nodes() {
            return Ok(());
        }

        // The old nodes must release their resources before new nodes start. They are still there after a failure.
        stop_nodes(&mut self.execution);
        drop(self.execution.take_system());
        panics::take();

        let options = self.options.with_size(nodes);
        let mut next = match self.parked.iter().position(|it| it.nodes() == nodes) {
            Some(index) => {
                self.parked[index].start_system(self.target, &options)?;
                self.parked.swap_remove(index)
            }
            None => self.new_execution(&options).map_err(|error| {
                SetUpError::Options(format!(
                    "{}\nnote: this happened with {nodes} nodes, which the target lists in `sizes`",
                    error.to_string().trim_end()
                ))
            })?,
        };

        next.max_choices = self.execution.max_choices;
        next.short_phase = self.execution.short_phase.take();
        next.must_stop = self.execution.must_stop.take();
        self.parked
            .push(std::mem::replace(&mut self.execution, next));
        Ok(())
    }

    /// Sets up another cluster size. If the spec has named all nodes so far, it must name the new ones too.
    fn new_execution(&self, options: &Options) -> Result<Execution, SetUpError> {
        let named = |execution: &Execution| {
            let spec = execution.model().map(Model::spec);
            let is_named = |index: &usize| spec.is_some_and(|it| node_value(*index, it).is_ok());
            (0..).take_while(is_named).count()
        };

        let next = Execution::new(self.target, options)?;
        let count = named(&next);
        if named(&self.execution) == usize::from(self.execution.nodes())
            && count != usize::from(next.nodes())
        {
            return Err(SetUpError::Options(format!(
                "the spec's configuration has {count} nodes, but the cluster has {}\n\
                 help: let it follow the size, as in \
                 `.spec_from_options(|options| include_spec!(..).with_nodes(\"Node\", options.nodes))`",
                next.nodes()
            )));
        }
        Ok(next)
    }

    /// Returns the size of the cluster in which a schedule runs.
    pub fn nodes_for(&self, choices: &[Choice]) -> u8 {
        match self.options.sizes() {
            // A cluster file may have overridden the options.
            [_] => self.execution.nodes(),
            _ => self.options.size_for(Configuration::of(choices)),
        }
    }

    /// Returns whether a schedule chooses another cluster size than the usual one.
    pub fn has_other_size(&self, choices: &[Choice]) -> bool {
        self.nodes_for(choices) != self.nodes_for(&[])
    }

    /// Returns the execution for the usual cluster size. It may have no system.
    pub fn usual_execution(&mut self) -> &mut Execution {
        let mut parked = self.parked.iter_mut();
        let usual = parked.find(|it| it.nodes() == self.options.nodes);
        usual.unwrap_or(&mut self.execution)
    }

    /// Creates the totals for a run without a search.
    pub fn new_totals(&self) -> Totals {
        Totals::new(&self.options, self.execution())
    }

    /// Runs a schedule and returns its failure, if any.
    ///
    /// # Errors
    ///
    /// Returns an error if the setup is invalid, or if the system panicked and cannot be started
    /// again.
    pub fn run(
        &mut self,
        schedule: &Schedule,
        observer: &mut dyn Observer,
    ) -> Result<Option<Failure>, SetUpError> {
        panics::set_choice(0);

        self.run_with(Configuration::of(&schedule.0), |execution| {
            // A failure's text file records view hashes.
            if let Some(model) = execution.model_mut() {
                model.compute_views();
            }
            execution.run(schedule, &mut (&mut ChoiceCounter, observer))
        })
    }

    /// Runs a schedule like [`Runner::run`], and adds the execution to the totals.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn run_counted(
        &mut self,
        schedule: &Schedule,
        totals: &mut Totals,
        observer: &mut dyn Observer,
    ) -> Result<Option<Failure>, SetUpError> {
        // Unlike libFuzzer's first input, an empty schedule counts here.
        totals.begin(0..schedule.0.len().max(1));
        totals.has_other_size = self.has_other_size(&schedule.0);
        let failure = self.run(schedule, &mut (&mut *totals, observer))?;

        totals.end(
            &mut self.execution,
            &schedule.0,
            failure.as_ref().or(self.undecided.as_ref()),
        );
        Ok(failure)
    }

    /// Runs a schedule, and returns what that one execution has checked.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn evidence(&mut self, schedule: &Schedule) -> Result<Ledger, SetUpError> {
        let mut totals = self.new_totals();
        self.run_counted(schedule, &mut totals, &mut ())?;
        Ok(totals.ledger().clone())
    }

    /// Calls a function that runs a schedule with this configuration, and returns any failure. For a panic, the
    /// failure's choice index is unreliable.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn run_with(
        &mut self,
        configuration: Configuration,
        run: impl FnOnce(&mut Execution) -> Result<(), Failure>,
    ) -> Result<Option<Failure>, SetUpError> {
        self.resize(configuration)?;
        if self.skips_views
            && let Some(model) = self.execution_mut().model_mut()
        {
            model.skip_views();
        }

        if let Some(model) = self.execution.model() {
            model.set_haste(self.presumed.is_some());
        }

        let mut run = Some(run);
        let failure =
            self.execute(&mut |execution| run.take().expect("the function runs once")(execution))?;
        Ok(failure.or_else(|| {
            let signature = self.presumed.clone()?;
            let mismatch = self
                .undecided
                .take_if(|it| it.signature.detail == signature.detail)?;
            Some(Failure {
                signature,
                ..mismatch
            })
        }))
    }

    fn execute(&mut self, run: &mut Run<'_>) -> Result<Option<Failure>, SetUpError> {
        self.undecided = None;
        self.work_of_specs += self.execution.take_work_of_specs();

        let (outcome, panic) = if self.execution.profile().needs_new_threads {
            self.execute_on_new_thread(run)?
        } else {
            (execute_here(&mut self.execution, run), panics::take())
        };

        self.work += self.execution.work();
        self.work_of_specs += self.execution.take_work_of_specs();
        self.execution.steps = 0;

        if let Some(panic) = panic {
            self.replace_system()?;

            // If the system has caught the panic, the execution knows when the panic happened.
            return Ok(Some(match outcome {
                Ok(Err(failure)) if failure.signature == panic.signature => failure,
                _ => panic,
            }));
        }

        match outcome {
            Ok(Ok(())) => Ok(None),
            Ok(Err(failure)) if failure.is_undecided() => {
                self.undecided = Some(failure);
                Ok(None)
            }
            Ok(Err(failure)) if failure.is_setup_error() && !failure.is_interruption() => {
                Err(SetUpError::Options(failure.reason))
            }
            Ok(Err(failure)) => Ok(Some(failure)),
            // modelfuzz has panicked, or other code has replaced the hook. The execution is
            // incomplete, so it must not count as passed.
            Err(panic) => resume_unwind(panic),
        }
    }

    /// Starts a new system, because a panic may have left the old system in an inconsistent state.
    fn replace_system(&mut self) -> Result<(), SetUpError> {
        let mut old = self.execution.take_system();

        // A broken node may panic again when it is dropped, and two such panics at once would abort
        // the process. A reset drops one node at a time.
        let mut attempts = 0..=self.execution.nodes();
        let mut reset = || panics::executing(|| old.reset(&mut Trace::new())).is_ok();
        if self.execution.profile().needs_new_threads || attempts.any(|_| reset()) {
            // The old nodes must release their resources before new nodes start.
            drop(old);
        } else {
            self.abandoned.push(ManuallyDrop::new(old));
        }
        self.start_system()
    }

    fn start_system(&mut self) -> Result<(), SetUpError> {
        let options = self.options.with_size(self.execution.nodes());
        let started = self.execution.start_system(self.target, &options);

        // Do not attribute earlier panics to the next schedule.
        panics::take();
        started
    }

    /// Returns the outcome, and the first panic of a system that can still be dropped.
    fn execute_on_new_thread(
        &mut self,
        run: &mut Run<'_>,
    ) -> Result<(Outcome, Option<Failure>), SetUpError> {
        let (may_abandon, execution) = (self.may_leak(1), &mut self.execution);
        let mut result = None;
        let mut execute = || {
            let outcome = execute_here(execution, run);

            // After a failure, the nodes are still there.
            stop_nodes(execution);
            result = Some((outcome, panics::take()));
        };

        // SAFETY: the thread creates and drops the nodes, and the engine retains no thread-bound data.
        let abandoned = unsafe { own_thread::run(&mut execute, may_abandon) }.map_err(|error| {
            SetUpError::Options(format!(
                "could not start a thread for an execution: {error}"
            ))
        })?;
        let Some(failure) = abandoned else {
            return Ok(result.expect("the thread has called the function"));
        };

        self.abandoned
            .push(ManuallyDrop::new(self.execution.take_system()));
        self.start_system()?;
        Ok((Ok(Err(failure)), None))
    }
}

/// Drops the nodes. Each one's destructor may panic.
fn stop_nodes(execution: &mut Execution) {
    for _ in 0..=execution.nodes() {
        if panics::executing(|| execution.system_mut().stop()).is_ok() {
            break;
        }
    }
}

/// A function that runs a schedule.
type Run<'a> = dyn FnMut(&mut Execution) -> Result<(), Failure> + 'a;

/// The result of a [`Run`], or its panic.
type Outcome = std::thread::Result<Result<(), Failure>>;

fn execute_here(execution: &mut Execution, run: &mut Run<'_>) -> Outcome {
    let outcome = panics::executing(|| {
        run(execution)?;

        // Even without a stable phase, a crash in the cleanup must not be blamed on the next schedule.
        execution.system_mut().stop();
        Ok(())
    });

    // A node may panic or fail a check because it does something that cannot be simulated, such as
    // opening a real socket.
    match environment::error() {
        Some(error) => Ok(Err(Failure::from_setup_error(error))),
        None => outcome,
    }
}

/// An observer that tells the panic hook which choice the system is applying.
struct ChoiceCounter;

impl Observer for ChoiceCounter {
    fn before_choice(&mut self, index: usize, _: Choice) {
        panics::set_choice(index);
    }
}
