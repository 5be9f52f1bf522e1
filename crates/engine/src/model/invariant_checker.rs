//! Checks the invariants of new states and computes their views.
//!
//! The value of an expression depends only on the variables that it reads. If a step does not
//! change these variables, the expression is not evaluated again.

use std::rc::Rc;

use super::failures;
use super::frontier::CheckedState;
use super::view;
use crate::failure::Failure;
use modelfuzz_core::Options;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::fast::{self, FastEvaluator, StateRef};
use modelfuzz_tla::value::Permutation;
use modelfuzz_tla::{EvalError, ExprId, Spec};

/// Checks invariants and evaluates views.
#[derive(Debug)]
pub struct InvariantChecker {
    invariants: Vec<Condition>,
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
    name: Rc<str>,
    expr: ExprId,
    /// The variables as a bit set, as in [`FastEvaluator::changed_variables`].
    reads: u64,
    /// The number of evaluations.
    evaluated: u64,
}

impl Condition {
    fn new(spec: &Spec, name: &str, expr: ExprId) -> Condition {
        let mut reads = 0;
        for variable in spec.reads(expr).iter() {
            reads |= fast::bit(*variable);
        }

        Condition {
            name: name.into(),
            expr,
            reads,
            evaluated: 0,
        }
    }

    /// Returns whether the expression reads one of the changed variables.
    fn depends_on(&self, changes: u64) -> bool {
        self.reads & changes != 0
    }
}

impl InvariantChecker {
    /// Creates a checker for the invariants and the view of a spec. Without a view, the whole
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

        let mut invariants = Vec::new();
        for (name, expr) in spec.invariants() {
            invariants.push(Condition::new(spec, name, *expr));
        }

        Ok(InvariantChecker {
            invariants,
            view: view.map(|expr| Condition::new(spec, "VIEW", expr)),
            permutations,
            skips_views: false,
        })
    }

    /// Returns all expressions that the checker evaluates.
    pub fn expressions(&self) -> impl Iterator<Item = ExprId> {
        self.invariants
            .iter()
            .chain(&self.view)
            .map(|condition| condition.expr)
    }

    /// Returns the name of each invariant and the number of its evaluations.
    pub fn evaluated(&self) -> impl Iterator<Item = (&str, u64)> {
        self.invariants
            .iter()
            .map(|invariant| (&*invariant.name, invariant.evaluated))
    }

    /// Checks all invariants in a new state and returns its view fingerprint. `parent` is a checked
    /// state that leads to it.
    ///
    /// # Errors
    ///
    /// Fails if an invariant is false or an expression cannot be evaluated.
    pub fn check(
        &mut self,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
        state: StateRef,
        parent: Option<&CheckedState>,
        event: &str,
    ) -> Result<u64, Failure> {
        let faulty = |error| failures::faulty(event, &error, spec.sources());
        let changes = match parent {
            Some(parent) => evaluator.changed_variables(parent.state, state),
            // All variables count as changed.
            None => u64::MAX,
        };

        for invariant in &mut self.invariants {
            // Without a parent, even an invariant that reads no variable needs a check.
            if parent.is_some() && !invariant.depends_on(changes) {
                continue;
            }

            invariant.evaluated += 1;
            let holds = evaluator.holds(spec, invariant.expr, state);
            if !holds.map_err(faulty)? {
                let why =
                    failures::describe_invariant(spec, invariant.expr, &evaluator.export(state));
                return Err(failures::broken(&invariant.name, event, &why));
            }
        }

        if self.skips_views {
            return Ok(0);
        }
        self.view(spec, evaluator, state, parent, changes)
            .map_err(faulty)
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
            .map_err(|error| failures::faulty("none", &error, spec.sources()))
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
