//! Takes spec steps and checks their states. All three kinds of follower build on this.

use std::rc::Rc;

use modelfuzz_core::Options;
use modelfuzz_core::state::StateReport;
use modelfuzz_core::trace::{Event, Value};
use modelfuzz_spec::{LoadError, Spec};
use modelfuzz_tla::ActionId;
use modelfuzz_tla::fast::{FastEvaluator, StateRef, Word};

use super::costs::ActionCosts;
use super::error::MappingError;
use super::event_layout::Layout;
use super::failures;
use super::frontier::{CheckedState, Frontier, InternalSteps};
use super::invariant_checker::InvariantChecker;
use super::literal_cache::LiteralCache;
use super::mapping::{Converter, Mapping};
use crate::error::load_error;
use crate::failure::Failure;
use crate::field_rules::FieldRules;
use crate::observer::{StepObserver, Visit};
use crate::path::Path;
use modelfuzz_bridge::ModelState;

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

/// A spec, and the states in which it may be now.
pub struct Stepper {
    pub spec: Spec,
    pub evaluator: FastEvaluator,
    pub checker: InvariantChecker,
    pub initial: Vec<StateRef>,

    /// The states that match the execution so far.
    pub frontier: Frontier,
    /// The states that also match the next event.
    pub next: Frontier,
    pub max_frontier: usize,
    /// How often an event has been evaluated in another state than the frontier's first.
    pub extra_evaluations: u64,
    pub costs: ActionCosts,
    pub internal: InternalSteps,
    /// The earlier states of the execution, if `records_path` is set.
    pub path: Path,
    pub records_path: bool,

    pub mapping: Mapping,
    /// Caches [`Stepper::find_action`] by event name.
    found_actions: LiteralCache<Option<usize>>,
    /// The layout of each action's last event, if its fields have passed their checks.
    layouts: Vec<Option<Layout>>,
    pub converter: Converter,
    pub field_rules: Option<FieldRules>,
    /// The arguments of the current action.
    pub args: Vec<Word>,
    /// A buffer for the successors of one state.
    found: Vec<StateRef>,
    /// The successors that [`Stepper::find_successors`] has found and checked.
    pub successors: Vec<CheckedState>,

    pub violations: Violations,
    /// The violation of the last state that [`Violations::Skip`] omitted.
    pub skipped: Option<Failure>,
    /// The last state that violated an invariant, and the state before.
    pub rejected: Option<(Option<StateRef>, StateRef)>,
}

impl Stepper {
    /// Creates a stepper whose evaluator has neither code nor initial states yet.
    pub fn new(
        mut spec: Spec,
        ignored: &[&'static str],
        options: &Options,
    ) -> Result<Stepper, LoadError> {
        let mapping = Mapping::new(&mut spec, ignored);
        let checker =
            InvariantChecker::new(&mut spec, options).map_err(|error| load_error(&spec, error))?;

        Ok(Stepper {
            evaluator: FastEvaluator::new(&spec),
            extra_evaluations: 0,
            costs: ActionCosts::default(),
            internal: InternalSteps::new(&spec),
            spec,
            checker,
            initial: Vec::new(),
            frontier: Frontier::default(),
            next: Frontier::default(),
            max_frontier: options.frontier,
            path: Path::default(),
            records_path: false,
            mapping,
            found_actions: LiteralCache::default(),
            layouts: Vec::new(),
            converter: Converter::default(),
            field_rules: None,
            args: Vec::new(),
            found: Vec::new(),
            successors: Vec::new(),
            violations: Violations::default(),
            skipped: None,
            rejected: None,
        })
    }

    /// Discards all states, and makes the initial ones the frontier.
    pub fn begin(&mut self, observer: &mut dyn StepObserver) -> Result<(), Failure> {
        self.frontier.clear();
        self.path.clear();
        self.rejected = None;
        self.evaluator.reset();
        self.evaluator.clear_cache();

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

    /// Describes a step for an observer.
    pub fn visit<'a>(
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

    /// Returns the index of an event's action, or `None` if the target ignores the event.
    pub fn find_action(&mut self, event: &Event) -> Result<Option<usize>, Failure> {
        if let Some(action) = self.found_actions.get(&event.name) {
            return Ok(action);
        }

        let action = self.mapping.find(event);
        let action = action.map_err(|error| failures::unmapped(event, &error))?;
        self.found_actions.insert(&event.name, action);
        Ok(action)
    }

    /// Converts an event's fields to its action's arguments.
    pub fn read_arguments(&mut self, event: &Event, action: usize) -> Result<(), MappingError> {
        let parameters = &self.mapping.action(action).params;
        let known = self.layouts.get_mut(action).and_then(Option::take);
        let (layout, is_checked) = match known.filter(|layout| layout.is_of(event)) {
            Some(layout) => (layout, true),
            None => {
                let layout = Layout::new(event, parameters);
                (layout.map_err(|it| missing_field(event, it))?, false)
            }
        };

        self.args.clear();
        let mut has_string = false;
        for position in &layout.arguments {
            let (_, value) = &event.fields[*position];
            let word = self
                .converter
                .convert(value, &self.spec, &mut self.evaluator)?;
            self.args.push(word);
            has_string |= matches!(value, Value::Str(_));
        }

        // Only a string's type depends on more than the layout, because it may name a model value.
        if !is_checked || has_string {
            self.check_fields(event, parameters)?;
        }

        self.layouts
            .resize(self.layouts.len().max(action + 1), None);
        self.layouts[action] = Some(layout);
        Ok(())
    }

    /// Like [`Stepper::read_arguments`], for an event that must be a step. Returns the action's code.
    pub fn bind(&mut self, event: &Event, action: usize) -> Result<ActionId, Failure> {
        self.read_arguments(event, action)
            .map_err(|error| failures::unmapped(event, &error))?;
        Ok(self.mapping.action(action).id)
    }

    /// Fills `self.successors` for a state and an action with the current arguments.
    pub fn find_successors(
        &mut self,
        from: &CheckedState,
        action: ActionId,
        event: &Event,
    ) -> Result<(), Failure> {
        // `check_state` borrows all of `self`, so move the buffer out for the loop.
        let mut found = std::mem::take(&mut self.found);
        found.clear();
        let work = self.evaluator.work();
        self.evaluator
            .step(&self.spec, action, from.state, &self.args, &mut found)
            .map_err(|error| failures::faulty(&event.to_string(), &error, self.spec.sources()))?;
        let work = self.evaluator.work().saturating_sub(work);
        self.costs.add(action, work, found.len());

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
    pub fn may_skip(&self, failure: &Failure) -> bool {
        self.violations == Violations::Skip && failure.signature.is_violation()
    }

    /// Checks a state and returns it with its view.
    pub fn check_state(
        &mut self,
        state: StateRef,
        from: Option<&CheckedState>,
        event: &str,
    ) -> Result<CheckedState, Failure> {
        let checked = self
            .checker
            .check(&self.spec, &mut self.evaluator, state, from, event);
        match checked {
            Ok(view) => Ok(CheckedState::new(state, view)),
            Err(failure) => {
                self.rejected = Some((from.map(|from| from.state), state));
                Err(failure)
            }
        }
    }

    /// Reports the state that violated an invariant, if any.
    pub fn show_rejected(&mut self, action: &str, observer: &mut dyn StepObserver) {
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

    /// Checks the steps that were inferred from a report, and returns the last state.
    pub fn check_steps(
        &mut self,
        mut from: CheckedState,
        steps: &[(Rc<str>, StateRef)],
        report: &StateReport,
        observer: &mut dyn StepObserver,
    ) -> Result<CheckedState, Failure> {
        let actor = report.nodes.first().and_then(|state| state.node.to_node());

        for (action, state) in steps {
            let mut to = self.check_state(*state, Some(&from), action)?;
            observer.inferred(action, actor);
            observer.visit(self.visit(action, &from, &to));
            if self.records_path {
                to.last_step = Some(self.path.add_step(&from));
            }
            from = to;
        }
        Ok(from)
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
