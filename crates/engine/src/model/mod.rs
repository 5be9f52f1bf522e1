//! The model, which steps a TLA+ spec through the system's events.
//!
//! Each event is a step of the operator with the same name, defined in the spec's root module or in
//! a mapping module that extends it. Parameters are bound to event fields by name.
//!
//! If an event does not determine the next state, the model keeps all states that match: the
//! frontier. Steps without an event are possible if the root module defines the `InternalStep`
//! operator.
//!
//! Once a system reports its state, the `matching` module infers the steps, and events become hints.
//!
//! An execution's states all live in one [`FastEvaluator`], whose memory the next execution reuses.

mod coverage;
mod describe;
mod diagnostics;
mod error;
mod event_fields;
pub mod failures;
mod frontier;
mod invariant_checker;
mod literal_cache;
mod mapping;
mod mark;
mod matching;
mod model_values;
mod properties;
mod requirements;
mod single_steps;
mod stable_phase;
#[cfg(test)]
mod tests;
mod view;

use std::rc::Rc;

use crate::failure::Failure;
use crate::observer::{ModelState, Observer, Visit};
use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::trace::Event;
use modelfuzz_core::{Options, SpecFiles};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::fast::{FastEvaluator, StateRef, Word};
use modelfuzz_tla::loader::Memory as Files;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{ActionId, EvalError, LoadError, Requirement, Spec, State};

use event_fields::FieldRules;
use frontier::{CheckedState, Frontier, InternalSteps};
use invariant_checker::InvariantChecker;
use literal_cache::LiteralCache;
use mapping::{Converter, Mapped, Mapping};
use matching::{History, Logged, Matcher};
use requirements::Path;
use stable_phase::Definitions;

pub use diagnostics::Excerpt;
pub use error::MappingError;
pub use frontier::INTERNAL_ACTION;
pub(crate) use mark::Mark;
pub use matching::{FaultAction, relevant_variables};
pub use model_values::ModelValues;
pub use properties::{Property, PropertyKind, PropertyStatus};
pub use stable_phase::AFTER_HEALING;
pub use view::MAX_SYMMETRIC_NODES;

/// How to handle states that violate an invariant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Violations {
    /// A violation is a failure, even if other states match the event.
    #[default]
    Report,
    /// A state with a violation does not match the event. The event fails if no other state
    /// matches.
    Skip,
}

/// The memory size, in 8-byte words, at which [`Model::trim`] discards old states.
const TRIM_THRESHOLD: usize = 1 << 20;

/// The memory size, in 8-byte words, at which a step calls [`Model::trim`] automatically.
const MAX_MEMORY: usize = 1 << 25;

/// The number of strings at which the model resets its memory.
const MAX_STRINGS: usize = 100_000;

/// A TLA+ spec that follows a system's events.
pub struct Model {
    spec: Spec,
    evaluator: FastEvaluator,
    mapping: Mapping,
    /// Caches [`Model::find_action`] by event name.
    found_actions: LiteralCache<Option<usize>>,
    converter: Converter,
    field_rules: Option<FieldRules>,
    checker: InvariantChecker,
    definitions: Definitions,
    /// The fairness conditions and the liveness properties.
    requirements: Rc<[Requirement]>,
    /// The earlier states of the execution, if the model has requirements.
    path: Path,
    /// The states that match the events so far.
    frontier: Frontier,
    /// The states that also match the next event.
    next: Frontier,
    initial: Vec<StateRef>,
    /// The arguments of the current action.
    args: Vec<Word>,
    /// A buffer for the successors of one state.
    found: Vec<StateRef>,
    /// The successors that [`Model::find_successors`] has found and checked.
    successors: Vec<CheckedState>,
    max_frontier: usize,
    nodes: u8,
    message_variable: Option<&'static str>,
    matcher: Option<Rc<Matcher>>,
    /// The state reports of this execution, or `None` before the first one.
    history: Option<History>,
    /// What is known about the log, if the model follows one instead of a running system.
    logged: Option<Logged>,
    compare_evaluators: bool,
    internal: InternalSteps,
    violations: Violations,
    /// The violation of the last state that [`Violations::Skip`] omitted.
    skipped: Option<Failure>,
    /// The last state that violated an invariant, and the state before.
    rejected: Option<(Option<StateRef>, StateRef)>,
    /// How many times the memory has been cleared.
    generation: u64,
}

impl Model {
    /// Loads a spec.
    ///
    /// # Errors
    ///
    /// Returns every statically detectable error in the spec and its configuration.
    pub fn load(
        files: &SpecFiles,
        ignored: &[&'static str],
        options: &Options,
    ) -> Result<Model, LoadError> {
        let loader = Files::new(files.files.clone());
        let mut spec = Spec::load(&loader, &files.root, &files.config)?;

        spec.check_behaviour()
            .map_err(|error| load_error(&spec, error))?;

        // Reject statements such as SYMMETRY, or the user would rely on a check that never runs.
        let unsupported = spec.checker_only_errors();
        if !unsupported.is_empty() {
            return Err(LoadError {
                sources: spec.sources().clone(),
                diagnostics: unsupported,
            });
        }

        let mut requirements = Vec::new();
        if options.oracles.has(OracleKind::Liveness) {
            requirements = spec
                .requirements()
                .map_err(|error| load_error(&spec, error))?;
        }

        let mut model = Model::new(spec, requirements, ignored, options)?;
        model.converter.model_values = ModelValues::new(&model.spec);
        Ok(model)
    }

    /// Creates a model from a spec that is loaded already. Liveness properties and statements that
    /// only a model checker supports have no effect. Strings stay strings, because log formats have
    /// their own rules for model values.
    ///
    /// # Errors
    ///
    /// Fails if the view is invalid, or if the initial states cannot be computed.
    pub fn from_spec(
        spec: Spec,
        ignored: &[&'static str],
        options: &Options,
    ) -> Result<Model, LoadError> {
        Model::new(spec, Vec::new(), ignored, options)
    }

    fn new(
        mut spec: Spec,
        requirements: Vec<Requirement>,
        ignored: &[&'static str],
        options: &Options,
    ) -> Result<Model, LoadError> {
        let mapping = Mapping::new(&mut spec, ignored);
        let checker =
            InvariantChecker::new(&mut spec, options).map_err(|error| load_error(&spec, error))?;
        let definitions = Definitions::new(&mut spec).map_err(|error| load_error(&spec, error))?;
        let internal = InternalSteps::new(&spec);

        let mut model = Model {
            evaluator: FastEvaluator::new(&spec),
            spec,
            mapping,
            found_actions: LiteralCache::default(),
            converter: Converter::default(),
            field_rules: None,
            checker,
            definitions,
            requirements: requirements.into(),
            path: Path::default(),
            frontier: Frontier::default(),
            next: Frontier::default(),
            initial: Vec::new(),
            args: Vec::new(),
            found: Vec::new(),
            successors: Vec::new(),
            max_frontier: options.frontier,
            nodes: options.nodes,
            message_variable: None,
            matcher: None,
            history: None,
            logged: None,
            compare_evaluators: options.compare_evaluators,
            internal,
            violations: Violations::default(),
            skipped: None,
            rejected: None,
            generation: 0,
        };

        model
            .renew_memory()
            .map_err(|error| load_error(&model.spec, error.to_diagnostic()))?;
        Ok(model)
    }

    /// Resets the memory to just the code and the initial states, invalidating all other states.
    fn renew_memory(&mut self) -> Result<(), EvalError> {
        self.generation += 1;
        let records_steps = self.evaluator.records_steps();
        self.evaluator = FastEvaluator::new(&self.spec);
        if records_steps {
            self.evaluator.record_steps();
        }
        if self.compare_evaluators {
            self.evaluator.compare_results();
        }
        self.converter.clear();
        self.reload_matcher();

        let initial = self.evaluator.complete().initial_states(&self.spec)?;
        self.initial = initial
            .iter()
            .map(|state| self.evaluator.import(state))
            .collect();

        let mapped = self.mapping.iter().map(|(_, action)| action.id);
        let actions = mapped.chain(self.spec.next());
        let liveness = self.requirements.iter().flat_map(requirements::conditions);
        let expressions = self.checker.expressions().chain(liveness);
        let expressions = expressions.chain(self.definitions.expressions());
        self.evaluator.prepare(&self.spec, actions, expressions);
        Ok(())
    }

    /// Goes back to the initial states.
    ///
    /// # Errors
    ///
    /// Fails if an initial state violates an invariant or cannot be evaluated.
    pub fn begin(&mut self, observer: &mut dyn Observer) -> Result<(), Failure> {
        let result = self.enter_initial_states(observer);
        self.show_rejected("", observer);
        result
    }

    fn enter_initial_states(&mut self, observer: &mut dyn Observer) -> Result<(), Failure> {
        self.frontier.clear();
        self.path.clear();
        self.history = None;
        self.logged = None;
        self.rejected = None;
        self.generation += 1;
        self.evaluator.reset();

        // Strings survive a reset, so a system that keeps producing new ones would exhaust memory.
        if self.converter.strings() > MAX_STRINGS {
            self.renew_memory()
                .map_err(|error| failures::faulty("Init", &error, self.spec.sources()))?;
        }

        for position in 0..self.initial.len() {
            let state = self.initial[position];
            let checked = self.check_state(state, None, "Init")?;
            self.checker
                .check_initial(&self.spec, &mut self.evaluator, state)?;
            observer.visit(Visit {
                action: "",
                from: 0,
                to: checked.view,
                before: None,
                after: ModelState::new(&self.evaluator, state),
            });
            self.frontier.add(&self.evaluator, checked);
        }
        Ok(())
    }

    /// Follows an event.
    ///
    /// # Errors
    ///
    /// Fails if the spec does not allow the event, if the new state violates an invariant, if too
    /// many states match, or if the spec cannot be evaluated.
    pub fn step(&mut self, event: Event, observer: &mut dyn Observer) -> Result<(), Failure> {
        self.follow(&event, observer)
    }

    /// Follows an event. After a failure, shows the rejected state to the observer.
    pub(crate) fn follow(
        &mut self,
        event: &Event,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        let result = if event.report.is_some() || self.history.is_some() {
            self.match_event(event, observer)
        } else {
            self.advance_frontier(event, observer)
        };
        if result.is_err() {
            self.show_rejected(&event.name, observer);
        }
        result.map_err(|failure| failures::with_location(failure, event))
    }

    /// Replaces the frontier with the states after an event.
    fn advance_frontier(
        &mut self,
        event: &Event,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        let Some(action) = self.find_action(event)? else {
            return Ok(());
        };

        self.skipped = None;
        self.add_internal_steps(observer)?;
        if !self.requirements.is_empty() {
            self.path.push(self.frontier.states());
        }

        // Internal steps clear the arguments, so the arguments are read after them.
        self.read_arguments(event, action)
            .map_err(|error| failures::unmapped(event, &error))?;

        let id = self.mapping.action(action).id;
        self.find_next_states(event, id, observer)?;
        if self.next.states().is_empty() {
            // If only an invariant prevented the step, no condition of the action is to blame.
            let violation = self.skipped.take();
            return Err(violation.unwrap_or_else(|| self.explain(event, id)));
        }

        if let Some(differences) = self.retain_logged_state(event)? {
            return Err(failures::unmatched(event, &differences));
        }
        self.enter_next_states(event)
    }

    /// Makes `self.next` the frontier.
    fn enter_next_states(&mut self, event: &Event) -> Result<(), Failure> {
        self.check_size(&self.next, event)?;
        std::mem::swap(&mut self.frontier, &mut self.next);

        // The path and the recorded steps need the earlier states.
        if self.evaluator.size() > MAX_MEMORY
            && self.requirements.is_empty()
            && !self.evaluator.records_steps()
        {
            self.trim()?;
        }
        Ok(())
    }

    /// Fills `self.next` with the successors of all frontier states.
    fn find_next_states(
        &mut self,
        event: &Event,
        action: ActionId,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        self.next.clear();
        for position in 0..self.frontier.states().len() {
            let from = self.frontier.states()[position].clone();
            self.find_successors(&from, action, event)?;

            for to in &self.successors {
                observer.visit(self.visit(&event.name, &from, to));
                self.next.add(&self.evaluator, to.clone());
            }
        }
        Ok(())
    }

    /// Describes a step for an observer.
    fn visit<'a>(
        &'a self,
        action: &'a str,
        from: &CheckedState,
        to: &'a CheckedState,
    ) -> Visit<'a> {
        Visit {
            action,
            from: from.view,
            to: to.view,
            before: Some(ModelState::new(&self.evaluator, from.state)),
            after: ModelState::new(&self.evaluator, to.state),
        }
    }

    /// Returns the spec.
    pub fn spec(&self) -> &Spec {
        &self.spec
    }

    /// Returns the states that match the events so far.
    pub fn frontier(&self) -> impl Iterator<Item = State> {
        self.frontier
            .states()
            .iter()
            .map(|checked| self.evaluator.export(checked.state))
    }

    /// Returns the number of states that match the events so far.
    pub fn frontier_len(&self) -> usize {
        self.frontier.states().len()
    }

    /// Returns the first state that matches the events so far.
    pub(crate) fn current_state(&self) -> Option<ModelState<'_>> {
        let first = self.frontier.states().first()?;
        Some(ModelState::new(&self.evaluator, first.state))
    }

    /// Returns the hash of the `VIEW` in [`Model::current_state`], if the spec has a view.
    pub(crate) fn current_view(&mut self) -> Result<Option<u64>, Failure> {
        let Some(first) = self.frontier.states().first() else {
            return Ok(None);
        };
        self.checker
            .declared_view(&self.spec, &mut self.evaluator, first.state)
    }

    /// Returns the first initial state.
    pub(crate) fn initial_state(&self) -> Option<ModelState<'_>> {
        Some(ModelState::new(&self.evaluator, *self.initial.first()?))
    }

    /// Stops computing views, which saves time. Observers then see 0 for each view.
    pub fn skip_views(&mut self) {
        self.checker.skips_views = true;
    }

    /// Computes views again after [`Model::skip_views`]. Call this between executions.
    pub fn compute_views(&mut self) {
        self.checker.skips_views = false;
    }

    /// Returns the size of the memory for states, in bytes.
    pub fn memory(&self) -> usize {
        self.evaluator.size() * std::mem::size_of::<Word>()
    }

    /// Returns how many evaluations fell back to the complete evaluator.
    pub fn fallbacks(&self) -> u64 {
        self.evaluator.fallbacks()
    }

    /// Returns the index of an event's action, or `None` if the target ignores the event.
    fn find_action(&mut self, event: &Event) -> Result<Option<usize>, Failure> {
        if let Some(action) = self.found_actions.get(&event.name) {
            return Ok(action);
        }

        let action = match self.mapping.find(event) {
            Mapped::Ignored => None,
            Mapped::Unmapped(hint) => {
                return Err(failures::unmapped(event, &MappingError::NoAction { hint }));
            }
            Mapped::Action(action) => Some(action),
        };
        self.found_actions.insert(&event.name, action);
        Ok(action)
    }

    /// Converts an event's fields to its action's arguments.
    fn read_arguments(&mut self, event: &Event, action: usize) -> Result<(), MappingError> {
        self.args.clear();
        for param in &self.mapping.action(action).params {
            let value = event
                .field(param)
                .ok_or_else(|| missing_field(event, param))?;
            let word = self
                .converter
                .convert(value, &self.spec, &mut self.evaluator)?;
            self.args.push(word);
        }
        self.check_fields(event, &self.mapping.action(action).params)
    }

    /// Returns the current arguments as values for the complete evaluator.
    fn argument_values(&self) -> Vec<Value> {
        self.args
            .iter()
            .map(|arg| self.evaluator.value(*arg))
            .collect()
    }

    /// Fills `self.successors` for a state and an action with the current arguments.
    fn find_successors(
        &mut self,
        from: &CheckedState,
        action: ActionId,
        event: &Event,
    ) -> Result<(), Failure> {
        // `check_state` borrows all of `self`, so move the buffer out for the loop.
        let mut found = std::mem::take(&mut self.found);
        found.clear();
        self.evaluator
            .step(&self.spec, action, from.state, &self.args, &mut found)
            .map_err(|error| failures::faulty(&event.to_string(), &error, self.spec.sources()))?;

        self.successors.clear();
        for state in found.drain(..) {
            match self.check_state(state, Some(from), &event.name) {
                Ok(checked) => self.successors.push(checked),
                Err(failure) if self.may_skip(&failure) => self.skipped = Some(failure),
                Err(failure) => return Err(failure),
            }
        }

        self.found = found;
        Ok(())
    }

    /// Returns whether a failure only excludes its state. Errors in the spec always end the check.
    fn may_skip(&self, failure: &Failure) -> bool {
        self.violations == Violations::Skip && failure.signature.is_violation()
    }

    /// Checks a state and returns it with its view.
    fn check_state(
        &mut self,
        state: StateRef,
        from: Option<&CheckedState>,
        event: &str,
    ) -> Result<CheckedState, Failure> {
        let checked = self
            .checker
            .check(&self.spec, &mut self.evaluator, state, from, event);
        match checked {
            Ok(view) => Ok(CheckedState {
                state,
                view,
                variant: 0,
                last_step: None,
            }),
            Err(failure) => {
                self.rejected = Some((from.map(|from| from.state), state));
                Err(failure)
            }
        }
    }

    /// Reports the state that violated an invariant, if any.
    fn show_rejected(&mut self, action: &str, observer: &mut dyn Observer) {
        if let Some((before, after)) = self.rejected.take() {
            observer.rejected(Visit {
                action,
                from: 0,
                to: 0,
                before: before.map(|before| ModelState::new(&self.evaluator, before)),
                after: ModelState::new(&self.evaluator, after),
            });
        }
    }

    /// Explains why no state of the frontier allows an event.
    fn explain(&mut self, event: &Event, action: ActionId) -> Failure {
        let args = self.argument_values();

        // Only the complete evaluator records which condition was false.
        let mut conditions = Vec::new();
        for checked in self.frontier.states() {
            let state = self.evaluator.export(checked.state);
            let evaluator = self.evaluator.complete();
            match evaluator.explain(&self.spec, action, &state, &args) {
                Ok(condition) => conditions.extend(condition),
                Err(error) => {
                    return failures::faulty(&event.to_string(), &error, self.spec.sources());
                }
            }
        }

        let failure = failures::forbidden(event, &conditions, self.spec.sources());
        self.internal.qualify(failure, &self.spec)
    }

    /// Returns whether an action matches an event, or false if the target ignores the event.
    ///
    /// # Errors
    ///
    /// Fails if the event can never be a step: no action has its name, its fields do not fit the
    /// parameters, or a constant has no value.
    pub fn takes(&mut self, event: &Event) -> Result<bool, MappingError> {
        match self.mapping.find(event) {
            Mapped::Ignored => Ok(false),
            Mapped::Unmapped(hint) => Err(MappingError::NoAction { hint }),
            Mapped::Action(action) => self.read_arguments(event, action).map(|()| true),
        }
    }
}

/// Functions for long executions, such as the logs of running systems.
impl Model {
    /// Sets how states that violate an invariant are handled.
    pub fn set_violations(&mut self, violations: Violations) {
        self.violations = violations;
    }

    /// Explains why an event is not possible in any of `states`, without internal steps.
    ///
    /// # Panics
    ///
    /// Panics if one of the states allows the event.
    pub fn refusal(&mut self, states: &[State], event: &Event) -> Failure {
        let internal = std::mem::take(&mut self.internal);
        let result = self
            .set_frontier(states)
            .and_then(|()| self.follow_line(event));
        self.internal = internal;
        result.expect_err("no state allows the event")
    }

    /// Replaces the states that match the events so far. `states` come from [`Model::frontier`].
    ///
    /// # Errors
    ///
    /// Fails if a state violates an invariant or cannot be evaluated.
    pub fn set_frontier(&mut self, states: &[State]) -> Result<(), Failure> {
        self.frontier.clear();
        for state in states {
            let state = self.evaluator.import(state);
            let checked = self.check_state(state, None, "")?;
            self.frontier.add(&self.evaluator, checked);
        }
        Ok(())
    }

    /// Discards every state outside the frontier if the memory is full. Call this between events to
    /// bound the memory use of a long execution.
    ///
    /// # Errors
    ///
    /// Fails if a state cannot be evaluated again.
    pub fn trim(&mut self) -> Result<(), Failure> {
        if self.evaluator.size() < TRIM_THRESHOLD && self.converter.strings() < MAX_STRINGS {
            return Ok(());
        }

        let states: Vec<State> = self.frontier().collect();
        self.renew_memory()
            .map_err(|error| failures::faulty("Init", &error, self.spec.sources()))?;
        self.set_frontier(&states)
    }
}

fn load_error(spec: &Spec, diagnostic: Diagnostic) -> LoadError {
    LoadError {
        sources: spec.sources().clone(),
        diagnostics: vec![diagnostic],
    }
}

fn missing_field(event: &Event, param: &str) -> MappingError {
    let fields = event.fields.iter().map(|(name, _)| name.to_string());
    MappingError::MissingField {
        action: event.name.to_string(),
        parameter: param.to_owned(),
        fields: fields.collect(),
    }
}
