//! Checks invariants and safety properties on every step, and computes the views of new states.
//!
//! The value of an expression depends only on the variables that it reads. If a step does not
//! change these variables, the expression is not evaluated again.

use std::rc::Rc;

use super::failures;
use super::frontier::CheckedState;
use super::properties::PropertyKind;
use super::view;
use crate::failure::Failure;
use modelfuzz_core::Options;
use modelfuzz_spec::Spec;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::fast::{self, FastEvaluator, StateRef};
use modelfuzz_tla::value::Permutation;
use modelfuzz_tla::{EvalError, ExprId};

/// Checks invariants and safety properties, and evaluates views.
#[derive(Debug)]
pub struct InvariantChecker {
    /// The predicates for every state.
    states: Vec<Check>,
    /// The predicates for the initial states.
    initial: Vec<Check>,
    /// The action properties.
    steps: Vec<Check>,
    /// `None` means that the view is the whole state.
    view: Option<Condition>,
    /// The permutations of nodes. Views that differ only by a permutation count as equal.
    permutations: Vec<Permutation>,
    /// Whether to report every view as 0 because nothing reads them.
    pub skips_views: bool,
}

/// An expression with the variables that it reads.
#[derive(Debug)]
struct Condition {
    expr: ExprId,
    /// The variables as a bit set, as in [`FastEvaluator::changed_variables`].
    reads: u64,
}

impl Condition {
    fn new(spec: &Spec, expr: ExprId) -> Condition {
        let mut reads = 0;
        for variable in spec.reads(expr).iter() {
            reads |= fast::bit(*variable);
        }

        Condition { expr, reads }
    }

    /// Returns whether the expression reads one of the changed variables.
    fn depends_on(&self, changes: u64) -> bool {
        self.reads & changes != 0
    }
}

/// An invariant, or one conjunct of a property.
#[derive(Debug)]
struct Check {
    name: Rc<str>,
    kind: PropertyKind,
    condition: Condition,
    /// The number of evaluations.
    evaluated: u64,
    /// Their [work](FastEvaluator::work).
    work: u64,
}

impl Check {
    fn all(spec: &Spec, kind: PropertyKind, parts: &[(Rc<str>, ExprId)]) -> Vec<Check> {
        let checks = parts.iter().map(|(name, expr)| Check {
            name: name.clone(),
            kind,
            condition: Condition::new(spec, *expr),
            evaluated: 0,
            work: 0,
        });
        checks.collect()
    }

    fn in_state(
        &mut self,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
        state: StateRef,
        event: &str,
    ) -> Result<(), Failure> {
        self.evaluated += 1;
        let (expr, work) = (self.condition.expr, evaluator.work());
        let holds = evaluator.holds(spec, expr, state);
        self.work += evaluator.work().saturating_sub(work);
        if holds.map_err(|error| self.faulty(spec, &error, event))? {
            return Ok(());
        }

        let why = failures::describe_invariant(spec, expr, &evaluator.export(state));
        Err(failures::broken(self.kind, &self.name, event, &why))
    }

    fn for_step(
        &mut self,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
        [before, after]: [StateRef; 2],
        event: &str,
    ) -> Result<(), Failure> {
        self.evaluated += 1;
        let (expr, work) = (self.condition.expr, evaluator.work());
        let holds = evaluator.eval_step(spec, expr, before, after);
        self.work += evaluator.work().saturating_sub(work);
        if holds.map_err(|error| self.faulty(spec, &error, event))? {
            return Ok(());
        }

        let (before, after) = (evaluator.export(before), evaluator.export(after));
        let why = failures::describe_step(spec, expr, &before, &after);
        Err(failures::broken(self.kind, &self.name, event, &why))
    }

    fn faulty(&self, spec: &Spec, error: &EvalError, event: &str) -> Failure {
        let mut failure = failures::faulty(event, error, spec.sources());
        failure.reason += &format!("note: while checking the {} {}\n", self.kind, self.name);
        failure
    }
}

impl InvariantChecker {
    /// Creates a checker for a spec's invariants, properties and view. Without a view, the whole
    /// state counts.
    pub fn new(spec: &mut Spec, options: &Options) -> Result<InvariantChecker, Diagnostic> {
        let view = match &options.view {
            Some(name) => Some(spec.expression(name)?),
            None => spec.view(),
        };

        let permutations = if options.symmetry {
            view::node_permutations(spec, options.nodes)
        } else {
            Vec::new()
        };

        let properties = spec.properties();
        let mut states = Check::all(spec, PropertyKind::Invariant, spec.invariants());
        states.extend(Check::all(spec, PropertyKind::Always, &properties.always));

        Ok(InvariantChecker {
            states,
            initial: Check::all(spec, PropertyKind::Initial, &properties.initially),
            steps: Check::all(spec, PropertyKind::Action, &properties.steps),
            view: view.map(|expr| Condition::new(spec, expr)),
            permutations,
            skips_views: false,
        })
    }

    fn checks(&self) -> impl Iterator<Item = &Check> {
        self.states.iter().chain(&self.initial).chain(&self.steps)
    }

    /// Returns all expressions that the checker evaluates.
    pub fn expressions(&self) -> impl Iterator<Item = ExprId> {
        self.checks()
            .map(|check| &check.condition)
            .chain(&self.view)
            .map(|condition| condition.expr)
    }

    /// Returns the name, kind and evaluation count of each invariant and property conjunct.
    pub fn evaluated(&self) -> impl Iterator<Item = (&str, PropertyKind, u64)> {
        self.checks()
            .map(|check| (&*check.name, check.kind, check.evaluated))
    }

    /// Describes each invariant and property conjunct, as in `invariant TypeOK`, and returns its work.
    pub fn costs(&self) -> Vec<(String, u64)> {
        let cost = |check: &Check| match check.kind {
            PropertyKind::Invariant => (format!("invariant {}", check.name), check.work),
            _ => (format!("property {}", check.name), check.work),
        };
        self.checks().map(cost).collect()
    }

    /// Checks the properties that apply only to initial states. [`InvariantChecker::check`] omits
    /// them, because a restored state has no parent either.
    ///
    /// # Errors
    ///
    /// Fails if a predicate is false or cannot be evaluated.
    pub fn check_initial(
        &mut self,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
        state: StateRef,
    ) -> Result<(), Failure> {
        for check in &mut self.initial {
            check.in_state(spec, evaluator, state, "Init")?;
        }
        Ok(())
    }

    /// Checks a new state and the step to it, and returns the state's view fingerprint. `parent` is
    /// the checked state from which the evaluator computed `state`.
    ///
    /// # Errors
    ///
    /// Fails if an invariant or a property is false, or if an expression cannot be evaluated.
    pub fn check(
        &mut self,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
        state: StateRef,
        parent: Option<&CheckedState>,
        event: &str,
    ) -> Result<u64, Failure> {
        let changes = match parent {
            Some(parent) => evaluator.changed_variables(parent.state, state),
            // All variables count as changed.
            None => u64::MAX,
        };

        for check in &mut self.states {
            // Without a parent, even an invariant that reads no variable needs a check.
            if parent.is_none() || check.condition.depends_on(changes) {
                check.in_state(spec, evaluator, state, event)?;
            }
        }
        if let Some(parent) = parent
            && !self.steps.is_empty()
        {
            self.check_steps(spec, evaluator, [parent.state, state], event)?;
        }

        if self.skips_views {
            return Ok(0);
        }
        self.view(spec, evaluator, state, parent, changes)
            .map_err(|error| failures::faulty(event, &error, spec.sources()))
    }

    /// Checks the action properties for each spec step between two states. There are several steps
    /// if an event's operator composes them with `\cdot`.
    fn check_steps(
        &mut self,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
        [mut before, last]: [StateRef; 2],
        event: &str,
    ) -> Result<(), Failure> {
        let intermediate = evaluator.intermediate_states(last).to_vec();
        for after in intermediate.into_iter().chain([last]) {
            let changes = evaluator.changed_variables(before, after);
            for check in &mut self.steps {
                // `[A]_v` allows every step that leaves `v` unchanged.
                if check.condition.depends_on(changes) {
                    check.for_step(spec, evaluator, [before, after], event)?;
                }
            }
            before = after;
        }
        Ok(())
    }

    /// Returns the hash of a state's view, even if views are skipped. Returns `None` if the spec
    /// has no view.
    ///
    /// # Errors
    ///
    /// Fails if the view cannot be evaluated.
    pub fn declared_view(
        &self,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
        state: StateRef,
    ) -> Result<Option<u64>, Failure> {
        if self.view.is_none() {
            return Ok(None);
        }

        let view = self.view(spec, evaluator, state, None, u64::MAX);
        view.map(Some)
            .map_err(|error| failures::faulty_view(&error, spec.sources()))
    }

    /// Returns the view, or `None` if the whole state counts.
    pub fn view_expression(&self) -> Option<ExprId> {
        self.view.as_ref().map(|view| view.expr)
    }

    /// Hashes a state's view, or reuses the hash of the parent.
    fn view(
        &self,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
        state: StateRef,
        parent: Option<&CheckedState>,
        changes: u64,
    ) -> Result<u64, EvalError> {
        let Some(view) = &self.view else {
            return Ok(view::state_fingerprint(
                evaluator,
                state,
                &self.permutations,
            ));
        };
        if let Some(parent) = parent
            && !view.depends_on(changes)
        {
            return Ok(parent.view);
        }

        evaluator.eval(spec, view.expr, state, |evaluator, value| {
            view::symmetric_fingerprint(evaluator, value, &self.permutations)
        })
    }
}
