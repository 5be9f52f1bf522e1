//! Executions: a system runs a schedule, and the model and the oracles check every event.

mod assertions;
mod call_check;
mod checkpoint;
mod required;
mod stable_phase;
mod tampering;
#[cfg(test)]
mod tests;
mod unchecked;

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

pub use crate::observer::{ApiVisit, ModelState, Observer, Visit};
pub use stable_phase::ShortPhase;

use crate::failure::{Failure, KnownFailures, wrong};
use crate::observer::Steps;
use crate::oracle::Oracles;
use crate::panics;
use crate::verdict::check_waivers;
pub(crate) use call_check::CallCheck;
use checkpoint::Checkpoint;
use modelfuzz_conformance::{MAX_SYMMETRIC_NODES, Model};
use modelfuzz_core::assertion::{self, recording};
use modelfuzz_core::observation::{Observation, declared};
use modelfuzz_core::operation::Operations;
use modelfuzz_core::oracle::{OracleKind, Selection};
use modelfuzz_core::payload::take_label;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::schedule::{Choice, ChoiceKind, Configuration, Schedule};
use modelfuzz_core::state::FaultAction;
use modelfuzz_core::system::{Applied, Moved, System};
use modelfuzz_core::trace::{Event, Trace, Value};
use modelfuzz_core::{Options, Owner, Profile, Runtime, SpecFiles, Target, TargetError};
use modelfuzz_history::{Explanation, History};
use modelfuzz_mismatch::Mismatches;
use modelfuzz_spec::{LoadError, Spec};
use modelfuzz_tla::value::Symbol;
pub(crate) use required::actions;
use required::check_required;
pub(crate) use tampering::{Tampering, is_informative};

/// The work of starting a node at the beginning of an execution.
const START_WORK: u64 = 10;

/// An error that prevents a target from running.
#[derive(Debug)]
pub enum SetUpError {
    /// The options are invalid for this target. Holds a user-facing message.
    Options(String),
    /// The spec or its configuration has errors.
    Spec(LoadError),
}

impl fmt::Display for SetUpError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SetUpError::Options(message) => f.write_str(message),
            SetUpError::Spec(error) => write!(f, "{error}"),
        }
    }
}

impl std::error::Error for SetUpError {}

impl From<TargetError> for SetUpError {
    fn from(error: TargetError) -> SetUpError {
        SetUpError::Options(error.to_string())
    }
}

/// A system together with its model and oracles, reusable for any number of schedules.
///
/// The system in this example should count writes but always reports 1, so the spec rejects the
/// second write:
///
/// ```
/// use modelfuzz_engine::execution::Execution;
/// use modelfuzz_core::system::{Applied, System};
/// use modelfuzz_core::schedule::Choice;
/// use modelfuzz_core::trace::{Event, Trace, Value};
/// use modelfuzz_core::{Options, SpecFiles, Target, TargetError};
///
/// /// Should count writes, but never gets beyond 1.
/// struct Counter;
///
/// impl System for Counter {
///     fn nodes(&self) -> u8 {
///         1
///     }
///     fn reset(&mut self, _: &mut Trace) {}
///     fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
///         let Choice::Call { .. } = choice else { return Applied::Skipped };
///         trace.push(Event::new("Add").with("value", Value::Int(1)));
///         Applied::Done(choice)
///     }
/// }
///
/// const SPEC: &str = r"---- MODULE Counter ----
/// EXTENDS Naturals
/// VARIABLE count
/// Init == count = 0
/// Add(value) == value = count + 1 /\ count' = value
/// Next == Add(count + 1)
/// ====";
///
/// struct CounterTarget;
///
/// impl Target for CounterTarget {
///     fn name(&self) -> &'static str {
///         "counter"
///     }
///     fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
///         let config = "INIT Init\nNEXT Next\n";
///         let files = vec![
///             ("Counter.tla".into(), SPEC.into()),
///             ("Counter.cfg".into(), config.into()),
///         ];
///         Ok(SpecFiles::from_files(files, "Counter.tla", "Counter.cfg"))
///     }
///     fn system(&self, _: &Options) -> Result<Box<dyn System>, TargetError> {
///         Ok(Box::new(Counter))
///     }
/// }
///
/// let mut execution = Execution::new(&CounterTarget, &Options::default())?;
/// let schedule = "call n1 0\ncall n1 0".parse().unwrap();
/// let failure = execution.run(&schedule, &mut ()).unwrap_err();
/// assert_eq!(failure.signature.to_string(), "conformance: Add needs value = count + 1");
/// assert_eq!(failure.choice, Some(1));
/// # Ok::<(), modelfuzz_engine::execution::SetUpError>(())
/// ```
pub struct Execution {
    system: Box<dyn System>,
    model: Option<Model>,
    /// Whether the model has stopped following this execution. That happens without a failure if
    /// conformance is not checked.
    model_stopped: bool,
    trace: Trace,
    pub(crate) max_choices: usize,
    /// Whether [`Choice::Redeliver`] can have an effect.
    pub(crate) can_redeliver: bool,
    profile: Profile,
    pub(crate) runtime: Runtime,
    text_format: TextFormat,
    pub(crate) selection: Selection,
    pub(crate) oracles: Oracles,
    /// The positions of the operations that must succeed in the stable phase.
    pub(crate) stable_operations: Vec<usize>,
    /// Whether the target uses a spec by default, even if the options turn the spec off.
    pub(crate) has_spec: bool,
    /// Checks calls against the API spec.
    pub(crate) calls: Option<CallCheck>,
    /// Whether any check needs observations, which take time to compute.
    needs_observations: bool,
    observations: Vec<Observation>,
    assertions: recording::Recorder,
    checkpoint: Option<Checkpoint>,
    /// The evaluations of the specs that a runner has counted.
    counted_evaluations: u64,
    /// The events so far, while a prefix runs.
    recorded: Option<Trace>,
    pub(crate) short_phase: Option<ShortPhase>,
    /// Whether a livelock stays undecided, instead of being confirmed without the cut.
    pub(crate) leaves_livelocks_open: bool,
    /// The negative control that changes the events.
    pub(crate) tampering: Option<Tampering>,
    /// Interrupts the stable phase when it returns true.
    pub(crate) must_stop: Option<Box<dyn Fn() -> bool>>,
    /// The number of choices applied so far, where each message of a delivery and each turn of an exchange counts.
    pub(crate) steps: u64,
    /// A copy of [`System::has_used_tcp`], which outlives a system that panics.
    has_used_tcp: bool,
}

impl Execution {
    /// Starts a system for `target` and loads its spec.
    ///
    /// # Errors
    ///
    /// Fails if the options are invalid for the target or the spec has errors.
    pub fn new(target: &dyn Target, options: &Options) -> Result<Execution, SetUpError> {
        let mut system = target.system(options)?;

        // A system may override the node count in the options, as a cluster file does.
        let mut options = options.clone();
        options.nodes = system.nodes();
        let options = &options;
        if options.symmetry && options.nodes > MAX_SYMMETRIC_NODES {
            return Err(SetUpError::Options(format!(
                "'--symmetry' supports at most {MAX_SYMMETRIC_NODES} nodes, but the cluster has {}",
                options.nodes
            )));
        }

        let profile = target.profile(options)?;

        let model = if options.model {
            let files = target.spec(options)?;
            let (ignored, known) = (&profile.ignored_events, KnownFailures::of(&profile));
            let mut model = Model::load_with(
                &files,
                ignored,
                options,
                &Mismatches,
                &profile.matching,
                known,
            )
            .map_err(SetUpError::Spec)?;
            check_modules(&files, model.spec())?;
            if let Some(ignored) = &profile.ignored_fields {
                model.require_known_fields(ignored);
            }
            Some(model)
        } else {
            None
        };

        let can_redeliver = can_redeliver(&profile, model.as_ref());
        system.keep_past_messages(can_redeliver);

        check_required(&profile, model.as_ref().map(Model::spec)).map_err(SetUpError::Options)?;
        check_waivers(&profile.waivers).map_err(SetUpError::Options)?;
        check_selection(options.oracles, &profile, target.name())?;
        let oracles = Oracles::new(options.oracles);

        let mut calls = None;
        if let Some(api) = &profile.api
            && api.is_checked(options.oracles)
        {
            let check = CallCheck::new(api, &profile.operations)
                .map_err(|error| SetUpError::Options(error.to_string()))?;
            calls = Some(check);
        }
        let needs_observations = calls.is_some() || !oracles.is_empty();
        let runtime = target.description().runtime;

        Ok(Execution {
            system,
            model,
            model_stopped: false,
            trace: Trace::new(),
            max_choices: options.max_choices,
            can_redeliver,
            runtime,
            text_format: TextFormat::new(target, &profile),
            selection: options.oracles,
            oracles,
            stable_operations: stable_phase::select_operations(&profile, runtime)?,
            has_spec: options.model || target.defaults().model,
            calls,
            needs_observations,
            profile,
            observations: Vec::new(),
            assertions: recording::Recorder::start(),
            checkpoint: None,
            counted_evaluations: 0,
            recorded: None,
            short_phase: None,
            leaves_livelocks_open: false,
            tampering: None,
            must_stop: None,
            steps: 0,
            has_used_tcp: false,
        })
    }

    /// Resets the system and the model, then runs a schedule. Choices beyond the configured maximum
    /// are ignored.
    ///
    /// If the options select the `liveness` oracle, the stable phase follows. The system then
    /// [stops](System::stop).
    ///
    /// # Errors
    ///
    /// Returns the first failure that the model or an oracle reports. The execution ends there.
    pub fn run(&mut self, schedule: &Schedule, observer: &mut dyn Observer) -> Result<(), Failure> {
        let choices = &schedule.0[..schedule.0.len().min(self.max_choices)];
        let begun = self.begin_with(choices, observer);
        begun.inspect_err(|_| observer.before_stop(&mut *self.system))?;

        self.finish(choices.len(), observer).map(drop)
    }

    /// Resets the system and the model, then runs choices. No stable phase follows.
    ///
    /// # Errors
    ///
    /// Fails like [`Execution::run`].
    pub fn begin_with(
        &mut self,
        choices: &[Choice],
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        self.begin(Configuration::of(choices), observer)?;
        for (index, choice) in choices.iter().enumerate() {
            self.step(index, *choice, observer)?;
        }
        Ok(())
    }

    /// Applies and checks one more choice after [`Execution::begin_with`]. `index` is its position.
    ///
    /// # Errors
    ///
    /// Fails like [`Execution::run`].
    pub fn step(
        &mut self,
        index: usize,
        choice: Choice,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        self.apply(index, choice, observer, Execution::apply_unchecked)
            .map(drop)
    }

    /// Runs the stable phase after a schedule of `count` choices, and then the system's cleanup code.
    /// Returns the number of choices in the stable phase.
    pub fn finish(&mut self, count: usize, observer: &mut dyn Observer) -> Result<usize, Failure> {
        let stable_choices = self.run_stable_phase(count, observer);
        observer.before_stop(&mut *self.system);
        let stable_choices = stable_choices?;

        if let Some(processes) = self.system.processes() {
            for (obligation, checked) in processes.check_at_end() {
                observer.checked(&obligation, &checked);
            }
        }

        self.system.stop();
        self.check_recorded_assertions(observer)
            .map_err(|failure| Failure {
                signature: failure.signature.during_cleanup(),
                choice: count.checked_sub(1),
                ..failure
            })?;
        Ok(stable_choices)
    }

    /// Returns the system to its initial state, without any check.
    pub fn reset_system(&mut self) {
        self.checkpoint = None;
        self.system.reset(&mut Trace::new());
    }

    /// Removes the system. Every execution is a setup error until [`Execution::start_system`].
    pub(crate) fn take_system(&mut self) -> Box<dyn System> {
        (self.checkpoint, self.recorded) = (None, None);
        let placeholder = Box::new(NoSystem(self.nodes()));
        std::mem::replace(&mut self.system, placeholder)
    }

    /// Starts another system, and keeps the model, which takes longer to load.
    pub(crate) fn start_system(
        &mut self,
        target: &dyn Target,
        options: &Options,
    ) -> Result<(), SetUpError> {
        self.system = target.system(options)?;
        self.system.keep_past_messages(self.can_redeliver);
        Ok(())
    }

    /// Returns the system's node count, which may differ from [`Options::nodes`].
    pub fn nodes(&self) -> u8 {
        self.system.nodes()
    }

    /// Returns the [work](crate::runner::Runner::work) of the current execution so far.
    pub(crate) fn work(&self) -> u64 {
        self.steps + START_WORK * u64::from(self.nodes())
    }

    /// Returns the [work](crate::runner::Runner::work) of the specs' searches in all executions so far.
    pub(crate) fn work_of_specs(&self) -> u64 {
        (self.evaluations() - self.counted_evaluations) / self.evaluations_per_choice()
    }

    /// Returns [that work](Execution::work_of_specs), and starts again at 0. A remainder would make the work of the next
    /// execution depend on this one.
    pub(crate) fn take_work_of_specs(&mut self) -> u64 {
        let work = self.work_of_specs();
        self.counted_evaluations = self.evaluations();
        work
    }

    fn evaluations(&self) -> u64 {
        let for_calls = self.calls.as_ref().map_or(0, |calls| calls.work.get());
        self.model().map_or(0, Model::work) + for_calls
    }

    /// Returns how many evaluations of a spec take about as long as one choice.
    pub(crate) fn evaluations_per_choice(&self) -> u64 {
        match self.runtime {
            Runtime::Native => 10,
            Runtime::WebAssembly => 40,
            Runtime::Processes => 400,
        }
    }

    /// Returns whether the nodes have [used TCP](System::has_used_tcp) in the last execution.
    pub fn has_used_tcp(&self) -> bool {
        self.has_used_tcp
    }

    /// Returns the target's operations.
    pub fn operations(&self) -> &Operations {
        &self.profile.operations
    }

    /// Returns the target's profile.
    pub fn profile(&self) -> &Profile {
        &self.profile
    }

    /// Returns the target's schedule text format.
    pub fn text_format(&self) -> &TextFormat {
        &self.text_format
    }

    /// Returns the system. Choices applied to it directly bypass all checks.
    pub fn system_mut(&mut self) -> &mut dyn System {
        &mut *self.system
    }

    /// Returns the spec variables, or none without a model.
    pub fn variables(&self) -> &[Symbol] {
        self.model().map_or(&[], |model| model.spec().variables())
    }

    /// Returns the model, if the options ask for one.
    pub fn model(&self) -> Option<&Model> {
        self.model.as_ref()
    }

    /// Returns the model, if the options ask for one. Between executions, the model can also
    /// explain single events.
    pub fn model_mut(&mut self) -> Option<&mut Model> {
        self.model.as_mut()
    }

    /// Returns the system.
    pub fn system(&self) -> &dyn System {
        &*self.system
    }

    /// Returns the calls of the last execution, if an oracle checks them.
    pub fn history(&self) -> Option<&History> {
        Some(&self.calls.as_ref()?.history)
    }

    /// Explains why the last execution's history was rejected.
    pub fn explanation(&self) -> Option<&Explanation> {
        self.calls.as_ref()?.explanation.as_deref()
    }

    /// Returns whether the last execution hit the history checker's limit, and may hide a failure.
    pub(crate) fn is_history_undecided(&self) -> bool {
        self.calls.as_ref().is_some_and(|calls| calls.is_undecided)
    }

    /// Returns the argument by which the last history was partitioned.
    pub(crate) fn separating_argument(&self) -> Option<&str> {
        self.calls.as_ref()?.monitor.separating_argument()
    }

    /// Returns the first spec state that matches the events so far.
    pub(crate) fn model_state(&self) -> Option<ModelState<'_>> {
        self.model.as_ref()?.current_state()
    }

    /// Returns the hash of the `VIEW` in the first state that matches the events so far. Returns
    /// `None` if the spec has no view.
    pub(crate) fn current_view(&mut self) -> Result<Option<u64>, Failure> {
        match &mut self.model {
            Some(model) if !self.model_stopped => model.current_view(),
            _ => Ok(None),
        }
    }

    /// Resets everything and checks the startup events.
    pub fn begin(
        &mut self,
        configuration: Configuration,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        self.recorded = None;
        self.reset(configuration, observer)
    }

    fn reset(
        &mut self,
        configuration: Configuration,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        self.checkpoint = None;
        self.trace.clear();
        recording::clear();
        self.system.watch_messages(observer.watches_messages());
        self.system.reset_to(configuration, &mut self.trace);

        if observer.watches_messages()
            && let Some(processes) = self.system.processes()
        {
            for (node, line) in processes.start_output() {
                observer.output(*node, line);
            }
        }
        self.report_effects(observer);

        self.begin_checks();

        self.model_stopped = false;
        if let Some(model) = &mut self.model {
            let begun = model.begin(&mut Steps(observer));
            let begun = begun.and_then(|()| model.expect_reports(&self.trace));
            self.accept_model_failure(begun)?;
        }

        self.check_system(observer)
    }

    /// Resets the observation-based checks.
    fn begin_checks(&mut self) {
        self.oracles.begin(self.system.nodes());
        if let Some(calls) = &mut self.calls {
            calls.begin();
        }
    }

    /// Reports the time, the messages and the output.
    fn report_effects(&mut self, observer: &mut dyn Observer) {
        self.has_used_tcp = self.system.has_used_tcp();

        observer.time(self.system.elapsed());
        for mut movement in self.system.take_movements() {
            if let Moved::Sent { content, label, .. } = &mut movement.what
                && let Some(text) = take_label(content)
            {
                *label = Some(text);
            }
            observer.movement(&movement);
        }
        if let Some(processes) = self.system.processes() {
            for (node, line) in processes.take_output() {
                observer.output(node, &line);
            }
            for line in processes.take_client_messages() {
                observer.client_message(&line);
            }
        }
    }

    /// Applies a choice even if it is disabled, and checks its events. Returns whether it had an
    /// effect.
    fn force(
        &mut self,
        index: usize,
        choice: Choice,
        observer: &mut dyn Observer,
    ) -> Result<bool, Failure> {
        self.apply(index, choice, observer, |execution, choice| {
            execution.system.apply(choice, &mut execution.trace)
        })
    }

    /// Applies a choice with `act`, and checks its events. Returns whether the choice had an effect.
    pub fn apply(
        &mut self,
        index: usize,
        choice: Choice,
        observer: &mut dyn Observer,
        act: fn(&mut Execution, Choice) -> Applied,
    ) -> Result<bool, Failure> {
        observer.before_choice(index, choice);

        // Catch panics so that the report can still show the message that triggered one.
        let applied = catch_unwind(AssertUnwindSafe(|| act(self, choice)));
        let applied = applied.unwrap_or_else(|panic| {
            self.report_effects(observer);
            resume_unwind(panic)
        });

        self.check(index, choice, &applied, observer)?;
        Ok(applied != Applied::Skipped)
    }

    /// Applies a choice unless the target disables it.
    pub fn apply_unchecked(&mut self, choice: Choice) -> Applied {
        if self.profile.disabled.contains(choice) {
            return Applied::Skipped;
        }

        // State matching also finds fault actions that `can_redeliver` cannot see, such as those of an instance.
        if matches!(choice, Choice::Redeliver { .. })
            && let Some(matcher) = self.model().and_then(Model::matcher)
            && (matcher.models(FaultAction::Loss) || matcher.models(FaultAction::Duplication))
        {
            return Applied::Skipped;
        }
        self.system.apply(choice, &mut self.trace)
    }

    /// Returns the number of events awaiting [`Execution::check`].
    pub(crate) fn unchecked_events(&self) -> usize {
        self.trace.len()
    }

    /// Reports a choice to the observer and checks its events.
    pub(crate) fn check(
        &mut self,
        index: usize,
        choice: Choice,
        applied: &Applied,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        self.steps += match applied {
            Applied::Done(Choice::Deliver { count, .. }) => u64::from(*count),
            Applied::Done(Choice::Exchange { turns, .. }) => u64::from(*turns),
            _ => 1,
        };

        // A configuration has taken effect when the nodes started.
        match (index, choice) {
            (0, Choice::Configure(_)) => observer.choice(index, choice, &Applied::Done(choice)),
            _ => observer.choice(index, choice, applied),
        }
        self.report_effects(observer);

        self.check_system(observer).map_err(|failure| Failure {
            choice: Some(index),
            ..self.with_notes(failure)
        })
    }

    /// Attaches the violated obligation, and any notes that the failure does not already include.
    fn with_notes(&mut self, mut failure: Failure) -> Failure {
        let Some(processes) = self.system.processes() else {
            return failure;
        };

        if !failure.is_setup_error() {
            failure.obligation = processes.violated_obligation().map(Into::into);
        }
        for note in processes.notes() {
            if !failure.reason.contains(&note) {
                failure.reason = format!("{}\nnote: {note}", failure.reason.trim_end());
            }
        }
        failure
    }

    /// Checks all events since the last call. Then runs the system's own check.
    fn check_system(&mut self, observer: &mut dyn Observer) -> Result<(), Failure> {
        // Check this first, because a broken setup can produce misleading events.
        if let Some(message) = self.system.setup_error() {
            return Err(Failure::from_setup_error(message));
        }

        // `check_event` borrows all of `self`, so move the events out for the loop.
        let mut trace = std::mem::take(&mut self.trace);
        for mut event in trace.drain(..) {
            // The network's own events end with a message.
            if let Some((_, value)) = event.fields.last_mut() {
                take_label(value);
            }
            if (self.tampering.as_mut()).is_some_and(|it| !it.apply(&mut event)) {
                continue;
            }
            self.check_event(&event, observer)
                .map_err(|failure| Failure {
                    node: event.node,
                    ..failure
                })?;
            if let Some(recorded) = &mut self.recorded {
                recorded.push(event);
            }
        }
        // The next choice reuses the memory.
        self.trace = trace;

        if let Some(model) = &mut self.model
            && !self.model_stopped
        {
            let ended = model.end_choice(&mut Steps(observer));
            self.accept_model_failure(ended)?;
        }

        if let Some(panic) = panics::caught() {
            return Err(panic);
        }

        // The system's own check may evaluate assertions as well.
        let checked = self.system.check();
        self.check_recorded_assertions(observer)?;
        checked.map_err(|error| wrong(error.message()))
    }

    fn check_event(&mut self, event: &Event, observer: &mut dyn Observer) -> Result<(), Failure> {
        observer.event(event);
        if event.name == assertion::EVENT {
            return assertions::check(event);
        }

        let observed = self.check_observations(event, observer);

        // If several oracles reject the same event, prefer the model's more informative failure.
        if let Some(model) = &mut self.model
            && !self.model_stopped
        {
            let stepped = model.follow(event, &mut Steps(observer));
            self.accept_model_failure(stepped)?;
        }
        observed
    }

    /// Checks an event with the oracles that need no spec.
    fn check_observations(
        &mut self,
        event: &Event,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        if !self.needs_observations {
            return Ok(());
        }

        if let Some(calls) = &mut self.calls
            && event.name == "Crash"
            && let Some(Value::Node(node)) = event.field("i")
        {
            calls.close_streams(*node);
        }

        let invalid = |error| Failure::from_setup_error(format!("cannot observe {event}: {error}"));
        self.observations.clear();
        if let Some(observe) = self.profile.observe {
            Owner::System
                .run(|| observe(event, &mut self.observations))
                .map_err(invalid)?;
        }

        // The target's own function may not handle call events.
        if self.observations.is_empty() {
            declared(event, &mut self.observations).map_err(invalid)?;
        }

        for observation in &self.observations {
            self.oracles.observe(observation, event)?;
            if let Some(calls) = &mut self.calls {
                calls.observe(observation, event, &mut *self.system, observer)?;
            }
        }
        Ok(())
    }

    /// Stops the model after a failure. Returns the failure only if the options ask for
    /// conformance.
    fn accept_model_failure(&mut self, result: Result<(), Failure>) -> Result<(), Failure> {
        self.model_stopped = result.is_err();
        if self.selection.has(OracleKind::Conformance) {
            result
        } else {
            Ok(())
        }
    }
}

/// What remains of a system with this many nodes once it has been removed.
struct NoSystem(u8);

impl System for NoSystem {
    fn nodes(&self) -> u8 {
        self.0
    }

    fn reset(&mut self, _: &mut Trace) {}

    fn apply(&mut self, _: Choice, _: &mut Trace) -> Applied {
        Applied::Skipped
    }

    fn setup_error(&self) -> Option<String> {
        Some("the system has stopped, and could not start again".to_owned())
    }
}

/// Returns whether the network may copy a message that has already left it.
///
/// Such a copy stands for an earlier duplicate, which later messages have overtaken. It is too late to tell the
/// spec about that duplicate, so the spec must not track what the network loses or duplicates.
fn can_redeliver(profile: &Profile, model: Option<&Model>) -> bool {
    let not_drawn = profile.not_drawn();
    if not_drawn.contains(&ChoiceKind::Duplicate) || not_drawn.contains(&ChoiceKind::Reorder) {
        return false;
    }

    let mut faults = Vec::from_iter(
        profile
            .matching
            .fault_actions
            .iter()
            .map(|(fault, _)| *fault),
    );
    for definition in model.map_or_else(Vec::new, |model| model.spec().definitions()) {
        faults.extend(FaultAction::from_name(&definition.name));
    }
    !faults.contains(&FaultAction::Loss) && !faults.contains(&FaultAction::Duplication)
}

/// Rejects a module that the user has listed in vain, such as a mapping module that is not the root.
fn check_modules(files: &SpecFiles, spec: &Spec) -> Result<(), SetUpError> {
    match files
        .listed_modules()
        .find(|it| !spec.sources().has_module(it))
    {
        Some(module) => Err(SetUpError::Options(format!(
            "the spec lists {module}, but its root module {} does not extend or instantiate it, so it is never loaded\n\
             help: if {module} builds on the others, list it first; otherwise remove it",
            files.root
        ))),
        None => Ok(()),
    }
}

/// Rejects a selection of oracles that would check nothing for a target.
fn check_selection(oracles: Selection, profile: &Profile, target: &str) -> Result<(), SetUpError> {
    let needs_observe = !Oracles::new(oracles).is_empty();
    let reason = if needs_observe && profile.observe.is_none() && profile.api.is_none() {
        "supports only `conformance` and `liveness`; call `Simulation::observe` to use the others"
    } else if oracles.has(OracleKind::Linearizability)
        && oracles != Selection::ALL
        && profile.api.is_none()
    {
        "has no API spec; add one to check `linearizability`"
    } else {
        return Ok(());
    };

    Err(SetUpError::Options(format!(
        "invalid value '{oracles}' for '--oracles': {target} {reason}"
    )))
}
