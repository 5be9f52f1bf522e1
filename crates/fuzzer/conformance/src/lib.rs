//! The model, which steps a TLA+ spec through an execution.
//!
//! This example checks two events from a counter. The spec rejects the second:
//!
//! ```
//! use modelfuzz_core::trace::{Event, Value};
//! use modelfuzz_core::{Options, SpecFiles};
//! use modelfuzz_conformance::Model;
//! use modelfuzz_mismatch::Mismatches;
//!
//! let module = r"---- MODULE Counter ----
//! EXTENDS Naturals
//! VARIABLE count
//! Init == count = 0
//! Add(value) == value = count + 1 /\ count' = value
//! Next == Add(count + 1)
//! ====";
//! let config = ("Counter.cfg", "INIT Init NEXT Next");
//! let spec = SpecFiles::new([("Counter.tla", module)], "Counter.tla", config);
//! let mut model = Model::load(&spec, &[], &Options::default(), &Mismatches)?;
//!
//! let add = |value| Event::new("Add").with("value", Value::Int(value));
//! assert!(model.begin(&mut ()).is_ok());
//! assert!(model.step(add(1), &mut ()).is_ok());
//!
//! let failure = model.step(add(3), &mut ()).unwrap_err();
//! assert_eq!(failure.signature.to_string(), "conformance: Add needs value = count + 1");
//! # Ok::<(), modelfuzz_spec::LoadError>(())
//! ```
//!
//! A `Stepper` takes and checks the steps. A `Follower` decides which ones to take, from the system's
//! events, from its state reports, or from the lines of a log.
//!
//! An execution's states all live in one [`FastEvaluator`], whose memory the next execution reuses.

mod costs;
mod coverage;
mod definitions;
mod diagnostics;
mod error;
mod event_fields;
mod event_layout;
mod events;
pub mod failure;
pub mod failures;
mod field_rules;
mod follower;
mod frontier;
mod internal_steps;
mod invariant_checker;
mod literal_cache;
mod mapping;
mod mark;
mod model_values;
mod observer;
mod path;
pub mod planning;
mod properties;
mod requirements;
mod single_steps;
mod stable_phase;
mod stepper;
mod view;

// Only `modelfuzz-mismatch` needs these modules.
#[doc(hidden)]
pub mod describe;
#[doc(hidden)]
pub mod matching;
#[doc(hidden)]
pub mod summary;
#[doc(hidden)]
pub mod variables;

use std::rc::Rc;

use crate::failure::{Failure, KnownFailures};
use modelfuzz_bridge::ModelState;
use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::state::Matching;
use modelfuzz_core::trace::Event;
use modelfuzz_core::{Options, SpecFiles};
use modelfuzz_spec::{LoadError, Requirement, Spec};
use modelfuzz_tla::fast::{FastEvaluator, Word, bit};
use modelfuzz_tla::loader::Memory as Files;
use modelfuzz_tla::{EvalError, State};

use definitions::Definitions;
use error::load_error;
use matching::{History, LazyMatcher, Log};
use stepper::Stepper;

pub use costs::WORK_PER_EVALUATION;
pub use definitions::AFTER_HEALING;
pub use diagnostics::Excerpt;
pub use error::MappingError;
pub use frontier::INTERNAL_ACTION;
pub use literal_cache::LiteralCache;
pub use mark::Mark;
pub use matching::explainer::Explainer;
pub use matching::{Matcher, action_of};
pub use matching::{outbox_variables, relevant_variables};
pub use model_values::ModelValues;
pub use observer::{StepObserver, Visit};
pub use properties::{Property, PropertyKind, PropertyStatus};
pub use stepper::Violations;
pub use view::MAX_SYMMETRIC_NODES;

/// The memory size, in 8-byte words, at which [`Model::trim`] discards old states.
const TRIM_THRESHOLD: usize = 1 << 20;

/// The number of strings at which the model resets its memory.
const MAX_STRINGS: usize = 100_000;

/// A TLA+ spec that follows a system.
pub struct Model {
    stepper: Stepper,
    follower: Follower,
    matcher: LazyMatcher,
    explainer: &'static dyn Explainer,
    definitions: Definitions,
    /// The fairness conditions and the liveness properties.
    requirements: Rc<[Requirement]>,
    compare_evaluators: bool,
    /// How many times the memory has been cleared.
    generation: u64,
}

/// What the model follows, and what it remembers for that purpose apart from the frontier.
#[derive(Clone, Debug)]
enum Follower {
    /// Each event is a step. Every execution starts this way.
    Events,
    /// Steps are inferred from state reports, and events are only hints.
    States(Box<History>),
    /// Each line of a log is an event, a state, or both.
    Log(Log),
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
        explainer: &'static dyn Explainer,
    ) -> Result<Model, LoadError> {
        Model::load_with(
            files,
            ignored,
            options,
            explainer,
            &Matching::default(),
            KnownFailures::default(),
        )
    }

    /// Like [`Model::load`], and says how state reports relate to the spec. An omitted message that is a known failure
    /// does not end the execution.
    ///
    /// # Errors
    ///
    /// See [`Model::load`].
    pub fn load_with(
        files: &SpecFiles,
        ignored: &[&'static str],
        options: &Options,
        explainer: &'static dyn Explainer,
        matching: &Matching,
        known: KnownFailures,
    ) -> Result<Model, LoadError> {
        let loader = Files::new(files.files.clone());
        let mut spec = Spec::load(&loader, &files.root, &files.config)?;

        // Specs often start with any set of faulty messages, whereas we add those that are really sent.
        if !matching.faulty.is_empty() {
            let names = matching.message_variables.iter();
            let variables = names.filter_map(|name| variables::find_variable(&spec, name));
            spec.start_empty(variables.fold(0, |all, variable| all | bit(variable)));
        }

        if let Some(name) = &options.invariant {
            spec.add_invariant(name)
                .map_err(|error| load_error(&spec, error))?;
        }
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

        let mut model = Model::new(spec, requirements, ignored, options, explainer)?;
        model.stepper.converter.model_values = ModelValues::new(&model.stepper.spec);
        model.matcher.configure(matching.clone(), known);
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
        explainer: &'static dyn Explainer,
    ) -> Result<Model, LoadError> {
        Model::new(spec, Vec::new(), ignored, options, explainer)
    }

    fn new(
        spec: Spec,
        requirements: Vec<Requirement>,
        ignored: &[&'static str],
        options: &Options,
        explainer: &'static dyn Explainer,
    ) -> Result<Model, LoadError> {
        let mut stepper = Stepper::new(spec, ignored, options)?;
        stepper.records_path = !requirements.is_empty();
        let definitions = Definitions::new(&mut stepper.spec)
            .map_err(|error| load_error(&stepper.spec, error))?;

        let mut model = Model {
            stepper,
            follower: Follower::Events,
            matcher: LazyMatcher::new(options.nodes),
            explainer,
            definitions,
            requirements: requirements.into(),
            compare_evaluators: options.compare_evaluators,
            generation: 0,
        };

        model
            .renew_memory()
            .map_err(|error| load_error(&model.stepper.spec, error.to_diagnostic()))?;
        Ok(model)
    }

    /// Resets the memory to just the code and the initial states, invalidating all other states.
    fn renew_memory(&mut self) -> Result<(), EvalError> {
        self.generation += 1;
        let stepper = &mut self.stepper;

        let records_steps = stepper.evaluator.records_steps();
        stepper.evaluator = FastEvaluator::new(&stepper.spec);
        if records_steps {
            stepper.evaluator.record_steps();
        }
        if self.compare_evaluators {
            stepper.evaluator.compare_results();
        }
        stepper.converter.clear();
        self.matcher.reload(stepper);

        let initial = stepper.evaluator.complete().initial_states(&stepper.spec)?;
        stepper.initial = initial
            .iter()
            .map(|state| stepper.evaluator.import(state))
            .collect();

        let mapped = stepper.mapping.iter().map(|(_, action)| action.id);
        let actions = mapped.chain(stepper.spec.next());
        let liveness = self.requirements.iter().flat_map(requirements::conditions);
        let expressions = stepper.checker.expressions().chain(liveness);
        let expressions = expressions.chain(self.definitions.expressions());
        stepper
            .spec
            .prepare(&mut stepper.evaluator, actions, expressions);
        Ok(())
    }

    /// Goes back to the initial states.
    ///
    /// # Errors
    ///
    /// Fails if an initial state violates an invariant or cannot be evaluated.
    pub fn begin(&mut self, observer: &mut dyn StepObserver) -> Result<(), Failure> {
        self.follower = Follower::Events;
        self.generation += 1;

        // Strings survive a reset, so a system that keeps producing new ones would exhaust memory.
        if self.stepper.converter.strings() > MAX_STRINGS {
            self.renew_memory()
                .map_err(|error| failures::faulty("Init", &error, self.spec().sources()))?;
        }

        let result = self.stepper.begin(observer);
        self.stepper.show_rejected("", observer);
        result
    }

    /// Follows an event.
    ///
    /// # Errors
    ///
    /// Fails if the spec does not allow the event, if the new state violates an invariant, if too
    /// many states match, or if the spec cannot be evaluated.
    pub fn step(&mut self, event: Event, observer: &mut dyn StepObserver) -> Result<(), Failure> {
        self.follow(&event, observer)
    }

    /// Returns the spec.
    pub fn spec(&self) -> &Spec {
        &self.stepper.spec
    }

    /// Returns the states that match the events so far.
    pub fn frontier(&self) -> impl Iterator<Item = State> {
        self.stepper
            .frontier
            .states()
            .iter()
            .map(|checked| self.stepper.evaluator.export(checked.state))
    }

    /// Returns the number of states that match the events so far.
    pub fn frontier_len(&self) -> usize {
        self.stepper.frontier.states().len()
    }

    /// Returns the first state that matches the events so far.
    pub fn current_state(&self) -> Option<ModelState<'_>> {
        let first = self.stepper.frontier.states().first()?;
        Some(ModelState::new(&self.stepper.evaluator, first.state))
    }

    /// Returns the hash of the `VIEW` in [`Model::current_state`], if the spec has a view.
    pub fn current_view(&mut self) -> Result<Option<u64>, Failure> {
        let Some(first) = self.stepper.frontier.states().first() else {
            return Ok(None);
        };
        self.stepper.checker.declared_view(
            &self.stepper.spec,
            &mut self.stepper.evaluator,
            first.state,
        )
    }

    /// Returns the first initial state.
    pub fn initial_state(&self) -> Option<ModelState<'_>> {
        Some(ModelState::new(
            &self.stepper.evaluator,
            *self.stepper.initial.first()?,
        ))
    }

    /// Stops computing views, which saves time. Observers then see 0 for each view.
    pub fn skip_views(&mut self) {
        self.stepper.checker.skips_views = true;
    }

    /// Computes views even if a search has turned them off. Call this between executions.
    pub fn compute_views(&mut self) {
        self.stepper.checker.skips_views = false;
    }

    /// Returns the size of the memory for states, in bytes.
    pub fn memory(&self) -> usize {
        self.stepper.evaluator.size() * std::mem::size_of::<Word>()
    }

    /// Returns how many evaluations fell back to the complete evaluator.
    pub fn fallbacks(&self) -> u64 {
        self.stepper.evaluator.fallbacks()
    }

    /// Returns whether an action matches an event, or false if the target ignores the event.
    ///
    /// # Errors
    ///
    /// Fails if the event can never be a step: no action has its name, its fields do not fit the
    /// parameters, or a constant has no value.
    pub fn takes(&mut self, event: &Event) -> Result<bool, MappingError> {
        match self.stepper.mapping.find(event)? {
            Some(action) => self.stepper.read_arguments(event, action).map(|()| true),
            None => Ok(false),
        }
    }
}

/// Functions for long executions, such as the logs of running systems.
impl Model {
    /// Sets how states that violate an invariant are handled.
    pub fn set_violations(&mut self, violations: Violations) {
        self.stepper.violations = violations;
    }

    /// Explains why an event is not possible in any of `states`, without internal steps.
    ///
    /// # Panics
    ///
    /// Panics if one of the states allows the event.
    pub fn refusal(&mut self, states: &[State], event: &Event) -> Failure {
        let internal = std::mem::take(&mut self.stepper.internal);
        let result = self
            .set_frontier(states)
            .and_then(|()| self.follow_line(event));
        self.stepper.internal = internal;
        result.expect_err("no state allows the event")
    }

    /// Replaces the states that match the events so far. `states` come from [`Model::frontier`].
    ///
    /// # Errors
    ///
    /// Fails if a state violates an invariant or cannot be evaluated.
    pub fn set_frontier(&mut self, states: &[State]) -> Result<(), Failure> {
        self.stepper.frontier.clear();
        for state in states {
            let state = self.stepper.evaluator.import(state);
            let checked = self.stepper.check_state(state, None, "")?;
            self.stepper.frontier.add(&self.stepper.evaluator, checked);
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
        if self.stepper.evaluator.size() < TRIM_THRESHOLD
            && self.stepper.converter.strings() < MAX_STRINGS
        {
            return Ok(());
        }

        let states: Vec<State> = self.frontier().collect();
        self.renew_memory()
            .map_err(|error| failures::faulty("Init", &error, self.spec().sources()))?;
        self.set_frontier(&states)
    }
}
