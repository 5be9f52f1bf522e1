//! The model: follows a TLA+ spec along the events of the system.
//!
//! Each event is a step of the operator with the same name in the root module of the spec, or in a mapping module that
//! extends the spec. The parameters of the operator get the fields of the event with the same names. Other fields are
//! only for the user.
//!
//! If an event does not determine the next state, the model keeps all states that match: the frontier. Steps without an
//! event are possible if the root module defines the operator `InternalStep`.
//!
//! All states of an execution are in the memory of one [`FastEvaluator`], which the next execution reuses.

mod frontier;
mod invariant_checker;
mod mapping;
#[cfg(test)]
mod tests;
mod view;
mod error;
use std::collections::BTreeSet;

use crate::observer::{ModelState, Observer, Visit};
use crate::oracle::{self, Failure};
use modelfuzz_adapter::trace::Event;
use modelfuzz_adapter::{Options, SpecFiles};
use modelfuzz_tla::fast::{FastEvaluator, StateRef, Word};
use modelfuzz_tla::loader::Memory as Files;
use modelfuzz_tla::source::Span;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{ActionId, EvalError, Evaluator, LoadError, Spec, State};

use frontier::{Frontier, Internal, Known};
use invariant_checker::InvariantChecker;
use mapping::{Converter, Mapped, Mapping};

pub use frontier::ACTION as INTERNAL_ACTION;
pub use mapping::convert;
pub use view::COVERAGE_KEYS;
pub use view::NODES_MAX as SYMMETRIC_NODES_MAX;
pub use error::MappingError;
/// The treatment of states that violate an invariant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Violations {
    /// The first such state is a failure, even if other states match the event.
    #[default]
    Report,
    /// Such a state does not match the event. It is a failure if no other state matches.
    Skip,
}

/// Decides whether a state of the spec matches the state that a system reported.
pub type Matches<'m> = dyn FnMut(&Spec, &mut Evaluator, &State) -> bool + 'm;

/// The size of the memory at which [`Model::trim`] starts with new memory, in words of 8 bytes.
const FULL: usize = 1 << 20;

/// The size of the memory at which every execution starts with new memory, in words of 8 bytes.
const LARGEST: usize = 1 << 25;

/// The number of strings at which the model starts with new memory.
const STRINGS: usize = 100_000;

/// A TLA+ spec that follows the events of a system.
pub struct Model {
    spec: Spec,
    evaluator: FastEvaluator,
    mapping: Mapping,
    converter: Converter,
    checker: InvariantChecker,
    /// The states that match the events so far.
    frontier: Frontier,
    /// The states that also match the next event.
    next: Frontier,
    initial: Vec<StateRef>,
    /// The arguments of the current action.
    args: Vec<Word>,
    found: Vec<StateRef>,
    frontier_max: usize,
    is_compared: bool,
    internal: Internal,
    /// What to do with a state that violates an invariant.
    violations: Violations,
    /// The violation of the last state that [`Violations::Skip`] left out.
    skipped: Option<Failure>,
    /// The last state that violated an invariant, and the state before.
    rejected: Option<(Option<StateRef>, StateRef)>,
}

impl Model {
    /// Loads a spec.
    ///
    /// # Errors
    ///
    /// Returns all errors in the spec and its configuration that are visible without an execution.
    pub fn load(
        files: &SpecFiles,
        ignored: &[&'static str],
        options: &Options,
    ) -> Result<Model, LoadError> {
        let loader = Files::new(files.files.clone());
        let spec = Spec::load(&loader, &files.root, &files.config)?;
        if let Err(error) = spec.check_behaviour() {
            return Err(LoadError {
                sources: spec.sources().clone(),
                diagnostics: vec![error],
            });
        }
        let ignored_checks = spec.checker_only_errors();
        if !ignored_checks.is_empty() {
            return Err(LoadError {
                sources: spec.sources().clone(),
                diagnostics: ignored_checks,
            });
        }
        Model::from_spec(spec, ignored, options)
    }

    /// Creates a model from a spec that is loaded already. `PROPERTY` and other statements that only a model checker
    /// supports have no effect.
    ///
    /// # Errors
    ///
    /// Fails if the view does not exist, or if the initial states cannot be computed.
    pub fn from_spec(
        mut spec: Spec,
        ignored: &[&'static str],
        options: &Options,
    ) -> Result<Model, LoadError> {
        let mapping = Mapping::new(&mut spec, ignored);
        let permutations = if options.symmetry {
            view::node_permutations(&spec, options.nodes)
        } else {
            Vec::new()
        };
        let view_expression = match &options.view {
            None => Ok(spec.view()),
            Some(name) => spec.expression(name).map(Some),
        };
        let view_expression = match view_expression {
            Ok(view) => view,
            Err(error) => {
                return Err(LoadError {
                    sources: spec.sources().clone(),
                    diagnostics: vec![error],
                });
            }
        };
        let checker = InvariantChecker::new(&mut spec, view_expression, permutations);
        let internal = Internal::new(&spec);
        let mut model = Model {
            evaluator: FastEvaluator::new(&spec),
            spec,
            mapping,
            converter: Converter::default(),
            checker,
            frontier: Frontier::default(),
            next: Frontier::default(),
            initial: Vec::new(),
            args: Vec::new(),
            found: Vec::new(),
            frontier_max: options.frontier,
            is_compared: options.compare_evaluators,
            internal,
            violations: Violations::default(),
            skipped: None,
            rejected: None,
        };
        match model.renew_memory() {
            Ok(()) => Ok(model),
            Err(error) => {
                let diagnostics = vec![error.to_diagnostic()];
                Err(LoadError {
                    sources: model.spec.sources().clone(),
                    diagnostics,
                })
            }
        }
    }

    /// Starts with new memory that contains only the code and the initial states. All other states are then invalid.
    fn renew_memory(&mut self) -> Result<(), EvalError> {
        self.evaluator = FastEvaluator::new(&self.spec);
        if self.is_compared {
            self.evaluator.compare_results();
        }
        self.converter = Converter::default();
        let initial = self.evaluator.complete().initial_states(&self.spec)?;
        self.initial = initial
            .iter()
            .map(|state| self.evaluator.import(state))
            .collect();
        let actions = self
            .mapping
            .iter()
            .map(|(_, action)| action.id)
            .chain(self.spec.next());
        self.evaluator
            .prepare(&self.spec, actions, self.checker.expressions());
        Ok(())
    }

    /// Goes back to the initial states.
    ///
    /// # Errors
    ///
    /// Fails if an initial state violates an invariant or cannot be evaluated.
    pub fn begin(&mut self, observer: &mut dyn Observer) -> Result<(), Failure> {
        let begun = self.start(observer);
        self.show_rejected("", observer);
        begun
    }

    fn start(&mut self, observer: &mut dyn Observer) -> Result<(), Failure> {
        self.frontier.clear();
        self.rejected = None;
        self.evaluator.reset();
        if self.converter.strings() > STRINGS {
            self.renew_memory()
                .map_err(|error| oracle::faulty("Init", &error, self.spec.sources()))?;
        }
        for position in 0..self.initial.len() {
            let Some(state) = self.initial.get(position).copied() else {
                break;
            };
            let known = self.enter(state, None, "Init")?;
            observer.visit(Visit {
                action: "",
                from: 0,
                to: known.aspect.view,
                coverage_keys: &known.aspect.coverage_keys,
                before: None,
                after: ModelState::new(&self.evaluator, state),
            });
            self.frontier.add(&self.evaluator, known);
        }
        Ok(())
    }

    /// Follows an event.
    ///
    /// # Errors
    ///
    /// Fails if the spec does not allow the event, if the new state violates an invariant, if too many states match,
    /// or if the spec cannot be evaluated.
    pub fn step(&mut self, event: Event, observer: &mut dyn Observer) -> Result<(), Failure> {
        self.follow(&event, None, observer)
    }

    /// Follows an event like [`Model::step`], but keeps only the new states that `matches` accepts.
    ///
    /// # Errors
    ///
    /// Fails like [`Model::step`], or if `matches` accepts none of the new states.
    pub fn step_to(
        &mut self,
        event: Event,
        matches: &mut Matches<'_>,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        self.follow(&event, Some(matches), observer)
    }

    fn follow(
        &mut self,
        event: &Event,
        matches: Option<&mut Matches<'_>>,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        let taken = self.take(event, matches, observer);
        if taken.is_err() {
            self.show_rejected(&event.name, observer);
        }
        taken
    }

    fn take(
        &mut self,
        event: &Event,
        matches: Option<&mut Matches<'_>>,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        let Some(action) = self.find_action(event)? else {
            return Ok(());
        };
        self.skipped = None;
        self.add_internal_steps(observer)?;
        self.read_arguments(event, action)
            .map_err(|error| oracle::unmapped(event, &error.to_string()))?;
        let id = self.mapping.action(action).id;
        self.next.clear();
        for position in 0..self.frontier.states().len() {
            let Some(from) = self.frontier.states().get(position).cloned() else {
                break;
            };
            for to in self.successors(&from, id, event)? {
                observer.visit(Visit {
                    action: &event.name,
                    from: from.aspect.view,
                    to: to.aspect.view,
                    coverage_keys: &to.aspect.coverage_keys,
                    before: Some(ModelState::new(&self.evaluator, from.state)),
                    after: ModelState::new(&self.evaluator, to.state),
                });
                self.next.add(&self.evaluator, to);
            }
        }
        if self.next.states().is_empty() {
            return Err(self
                .skipped
                .take()
                .unwrap_or_else(|| self.explain(event, id)));
        }
        if let Some(matches) = matches {
            let Model {
                next,
                spec,
                evaluator,
                ..
            } = self;
            next.retain(|state| {
                let state = evaluator.export(state);
                matches(spec, evaluator.complete(), &state)
            });
            if next.states().is_empty() {
                return Err(oracle::unmatched(event));
            }
        }
        if self.next.states().len() > self.frontier_max {
            return Err(oracle::ambiguous(
                event,
                self.next.states().len(),
                self.frontier_max,
            ));
        }
        std::mem::swap(&mut self.frontier, &mut self.next);
        if self.evaluator.size() > LARGEST {
            self.trim()
        } else {
            Ok(())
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
            .map(|known| self.evaluator.export(known.state))
    }

    /// Returns the size of the memory for states, in bytes.
    pub fn memory(&self) -> usize {
        self.evaluator.size() * std::mem::size_of::<Word>()
    }

    /// Returns the number of evaluations that were not possible with the fast evaluator.
    pub fn fallbacks(&self) -> u64 {
        self.evaluator.fallbacks()
    }

    /// Returns the index of the action of an event, or `None` if the target ignores the event.
    fn find_action(&self, event: &Event) -> Result<Option<usize>, Failure> {
        match self.mapping.find(event) {
            Mapped::Ignored => Ok(None),
            Mapped::Unmapped(hint) => Err(oracle::unmapped(event, &hint)),
            Mapped::Action(action) => Ok(Some(action)),
        }
    }

    /// Converts the fields of an event to the arguments of its action.
    fn read_arguments(&mut self, event: &Event, action: usize) -> Result<(), MappingError> {
        self.args.clear();
        for param in &self.mapping.action(action).params {
            let value = event.field(param).ok_or_else(|| missing(event, param))?;
            self.args.push(
                self.converter
                    .convert(value, &self.spec, &mut self.evaluator)?,
            );
        }
        Ok(())
    }

    /// Returns the checked successors of a state by an action with the current arguments.
    fn successors(
        &mut self,
        from: &Known,
        action: ActionId,
        event: &Event,
    ) -> Result<Vec<Known>, Failure> {
        let mut found = std::mem::take(&mut self.found);
        found.clear();
        let args = if event.name == INTERNAL_ACTION {
            &[][..]
        } else {
            &self.args
        };
        let result = self
            .evaluator
            .step(&self.spec, action, from.state, args, &mut found);
        if let Err(error) = result {
            return Err(oracle::faulty(
                &event.to_string(),
                &error,
                self.spec.sources(),
            ));
        }
        let mut successors = Vec::with_capacity(found.len());
        for state in found.drain(..) {
            match self.enter(state, Some(from), &event.name) {
                Ok(known) => successors.push(known),
                Err(failure)
                    if self.violations == Violations::Skip
                        && failure.class.oracle == oracle::INVARIANT =>
                {
                    self.skipped = Some(failure);
                }
                Err(failure) => return Err(failure),
            }
        }
        self.found = found;
        Ok(successors)
    }

    /// Checks a state and returns it with its coverage.
    fn enter(
        &mut self,
        state: StateRef,
        from: Option<&Known>,
        event: &str,
    ) -> Result<Known, Failure> {
        match self
            .checker
            .check(&self.spec, &mut self.evaluator, state, from, event)
        {
            Ok(aspect) => Ok(Known { state, aspect }),
            Err(failure) => {
                self.rejected = Some((from.map(|from| from.state), state));
                Err(failure)
            }
        }
    }

    /// Reports the state that violated an invariant, if there is one.
    fn show_rejected(&mut self, action: &str, observer: &mut dyn Observer) {
        if let Some((before, after)) = self.rejected.take() {
            observer.rejected(Visit {
                action,
                from: 0,
                to: 0,
                coverage_keys: &[],
                before: before.map(|before| ModelState::new(&self.evaluator, before)),
                after: ModelState::new(&self.evaluator, after),
            });
        }
    }

    /// Explains why no state of the frontier allows an event.
    fn explain(&mut self, event: &Event, action: ActionId) -> Failure {
        let mut blames = Vec::new();
        let args: Vec<Value> = self
            .args
            .iter()
            .map(|arg| self.evaluator.value(*arg))
            .collect();
        let states: Vec<State> = self.frontier().collect();
        for state in states {
            match self
                .evaluator
                .complete()
                .explain(&self.spec, action, &state, &args)
            {
                Ok(blame) => blames.extend(blame),
                Err(error) => {
                    return oracle::faulty(&event.to_string(), &error, self.spec.sources());
                }
            }
        }
        let failure = oracle::forbidden(event, &blames, self.spec.sources());
        match self.internal.hint() {
            Some(hint) => Failure {
                reason: format!("{}\n{hint}", failure.reason.trim_end()),
                ..failure
            },
            None => failure,
        }
    }
}

fn missing(event: &Event, param: &str) -> MappingError {
    let fields = event.fields.iter().map(|(name, _)| name.to_string());
    MappingError::MissingField {
        action: event.name.to_string(),
        parameter: param.to_owned(),
        fields: fields.collect(),
    }
}

impl Model {
    /// Returns whether an action matches an event, or false if the target ignores the event.
    ///
    /// # Errors
    ///
    /// Fails if the event can never be a step: no action has its name, a parameter has no field, or a constant has no
    /// value.
    pub fn takes(&mut self, event: &Event) -> Result<bool, MappingError> {
        match self.mapping.find(event) {
            Mapped::Ignored => Ok(false),
            Mapped::Unmapped(hint) => {
Err(MappingError::NoAction { hint })
            }
            Mapped::Action(action) => self.read_arguments(event, action).map(|()| true),
        }
    }
}

/// Functions for long executions, such as the logs of running systems.
impl Model {
    /// Sets the treatment of states that violate an invariant.
    pub fn set_violations(&mut self, violations: Violations) {
        self.violations = violations;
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
            let known = self.enter(state, None, "")?;
            self.frontier.add(&self.evaluator, known);
        }
        Ok(())
    }

    /// Starts with new memory if the current one is full, but keeps the states that match the events so far. Call this
    /// between two events to limit the memory of a long execution.
    ///
    /// # Errors
    ///
    /// Fails if a state cannot be evaluated again.
    pub fn trim(&mut self) -> Result<(), Failure> {
        if self.evaluator.size() < FULL && self.converter.strings() < STRINGS {
            return Ok(());
        }
        let states: Vec<State> = self.frontier().collect();
        self.renew_memory()
            .map_err(|error| oracle::faulty("Init", &error, self.spec.sources()))?;
        self.set_frontier(&states)
    }

    /// Returns the names of the actions that the next-state relation allows in the states that match the events so
    /// far. Returns none if they cannot be evaluated.
    pub fn enabled(&mut self) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        let states: Vec<State> = self.frontier().collect();
        for state in states {
            let found = self
                .evaluator
                .complete()
                .successors(&self.spec, &state, &mut |name, _| {
                    if !names.contains(name) {
                        names.insert(name.to_owned());
                    }
                });
            if found.is_err() {
                return BTreeSet::new();
            }
        }
        names
    }
}

/// A condition of an action, or another part of the spec.
pub struct Condition {
    /// The place in the spec.
    pub span: Span,
    /// The file, line and column, for people.
    pub place: String,
    /// The source text in one line.
    pub text: String,
}

impl Model {
    /// Returns the name of each invariant and the number of its evaluations. Invariants are evaluated once for each
    /// combination of the variables that they read.
    pub fn evaluated(&self) -> impl Iterator<Item = (&str, u64)> {
        self.checker.evaluated()
    }

    /// Returns the parts of the spec that are evaluated slowly, because the fast evaluator does not support them.
    pub fn slow_parts(&self) -> Vec<Condition> {
        self.evaluator
            .unsupported(&self.spec)
            .into_iter()
            .map(|span| self.condition(span))
            .collect()
    }

    fn condition(&self, span: Span) -> Condition {
        let text = self
            .spec
            .sources()
            .text(span)
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ");
        Condition {
            span,
            place: self.place(span),
            text,
        }
    }

    /// Returns the actions that match events, with the conditions of each action.
    pub fn conditions(&self) -> Vec<(String, Vec<Condition>)> {
        let conditions = |id| {
            self.spec
                .conjuncts(id)
                .into_iter()
                .map(|span| self.condition(span))
                .collect()
        };
        let mut all: Vec<_> = self
            .mapping
            .iter()
            .map(|(name, action)| (name.to_owned(), conditions(action.id)))
            .collect();
        all.sort_by(|(name, _), (other, _)| name.cmp(other));
        all
    }

    /// Evaluates the conditions of the action of an event in a state. Returns the place of each condition that was
    /// evaluated, and whether it was ever false. Returns none if the action cannot be evaluated.
    pub fn evaluated_conditions(&mut self, event: &Event, state: &State) -> Vec<(Span, bool)> {
        let Mapped::Action(action) = self.mapping.find(event) else {
            return Vec::new();
        };
        if self.read_arguments(event, action).is_err() {
            return Vec::new();
        }
        let args: Vec<Value> = self
            .args
            .iter()
            .map(|arg| self.evaluator.value(*arg))
            .collect();
        let action = self.mapping.action(action).id;
        self.evaluator
            .complete()
            .evaluated_conditions(&self.spec, action, state, &args)
            .unwrap_or_default()
    }

    fn place(&self, span: Span) -> String {
        let Some(file) = self.spec.sources().file(span.file) else {
            return "an unknown position".to_owned();
        };
        let (line, column) = file.position(span.start);
        format!("{}:{line}:{column}", file.path.display())
    }
}
