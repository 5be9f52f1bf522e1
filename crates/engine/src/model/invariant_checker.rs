//! Checks the invariants of new states and computes their coverage.
//!
//! The value of an expression depends only on the variables that it reads. If a step does not
//! change these variables, the expression is not evaluated again.

use std::rc::Rc;

use super::frontier::CheckedState;
use super::view;
use crate::oracle::{self, Failure};
use modelfuzz_adapter::Options;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::fast::{self, FastEvaluator, StateRef};
use modelfuzz_tla::value::Permutation;
use modelfuzz_tla::{EvalError, ExprId, Spec};

/// Checks invariants and evaluates views and coverage keys.
#[derive(Debug)]
pub struct InvariantChecker {
    invariants: Vec<Condition>,
    /// `None` means that the view is the whole state.
    view: Option<Condition>,
    coverage_keys: Option<Condition>,
    /// An empty list that all states share, which saves an allocation in each step.
    no_parts: Rc<[u64]>,
    /// The permutations of nodes. Views that differ only by a permutation count as equal.
    permutations: Vec<Permutation>,
    /// Whether all views count as 0, because nobody reads them.
    pub skips_views: bool,
}

/// The coverage of a state.
#[derive(Clone, Debug)]
pub struct StateCoverage {
    /// The fingerprint of the view.
    pub view: u64,
    /// The hashes of the coverage keys: first the parts of the view, then the keys that the spec
    /// defines.
    pub coverage_keys: Rc<[u64]>,
    /// The number of parts of the view.
    parts: usize,
}

/// The fingerprint of a view and the hashes of its parts.
type ViewHashes = (u64, Rc<[u64]>);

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
    /// Creates a checker for the invariants and coverage keys of a spec. Without a view, the whole
    /// state counts.
    pub fn new(spec: &mut Spec, options: &Options) -> Result<InvariantChecker, Diagnostic> {
        let view = match &options.view {
            Some(name) => Some(spec.expression(name)?),
            None => spec.view(),
        };
        let keys = view::coverage_keys_expression(spec)?;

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
            coverage_keys: keys.map(|expr| Condition::new(spec, view::COVERAGE_KEYS, expr)),
            no_parts: Rc::from([]),
            permutations,
            skips_views: false,
        })
    }

    /// Returns all expressions that the checker evaluates.
    pub fn expressions(&self) -> impl Iterator<Item = ExprId> {
        self.invariants
            .iter()
            .chain(&self.view)
            .chain(&self.coverage_keys)
            .map(|condition| condition.expr)
    }

    /// Returns the name of each invariant and the number of its evaluations.
    pub fn evaluated(&self) -> impl Iterator<Item = (&str, u64)> {
        self.invariants
            .iter()
            .map(|invariant| (&*invariant.name, invariant.evaluated))
    }

    /// Checks all invariants of a new state and returns its coverage. `parent` is a checked state
    /// that leads to it.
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
    ) -> Result<StateCoverage, Failure> {
        let faulty = |error| oracle::faulty(event, &error, spec.sources());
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
                let state = describe(spec, evaluator, state);
                return Err(oracle::broken(&invariant.name, event, &state));
            }
        }

        if self.skips_views {
            return Ok(StateCoverage {
                view: 0,
                parts: 0,
                coverage_keys: self.no_parts.clone(),
            });
        }

        let (view, parts) = self
            .view(spec, evaluator, state, parent, changes)
            .map_err(faulty)?;
        let named = self
            .coverage_keys(spec, evaluator, state, parent, changes)
            .map_err(faulty)?;
        Ok(StateCoverage {
            view,
            parts: parts.len(),
            coverage_keys: joined(parts, &named),
        })
    }

    /// Hashes the view of a state, or reuses the hashes of the parent.
    fn view(
        &self,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
        state: StateRef,
        parent: Option<&CheckedState>,
        changes: u64,
    ) -> Result<ViewHashes, EvalError> {
        let Some(view) = &self.view else {
            return Ok((evaluator.state_fingerprint(state), self.no_parts.clone()));
        };
        if let Some(parent) = parent
            && !view.depends_on(changes)
        {
            return Ok((parent.coverage.view, parent.coverage.parts()));
        }

        evaluator.eval(spec, view.expr, state, |evaluator, value| {
            let fingerprint = view::symmetric_fingerprint(evaluator, value, &self.permutations);
            (fingerprint, view::view_parts(evaluator, value))
        })
    }

    /// Hashes the coverage keys that the spec defines, or reuses the hashes of the parent.
    fn coverage_keys(
        &self,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
        state: StateRef,
        parent: Option<&CheckedState>,
        changes: u64,
    ) -> Result<Rc<[u64]>, EvalError> {
        let Some(keys) = &self.coverage_keys else {
            return Ok(self.no_parts.clone());
        };
        if let Some(parent) = parent
            && !keys.depends_on(changes)
        {
            return Ok(parent.coverage.named().into());
        }

        evaluator.eval(spec, keys.expr, state, view::parts)
    }
}

impl StateCoverage {
    /// Returns the hashes of the parts of the view.
    fn parts(&self) -> Rc<[u64]> {
        // Without named keys, the parts are the whole list, which needs no copy.
        if self.named().is_empty() {
            Rc::clone(&self.coverage_keys)
        } else {
            self.coverage_keys[..self.parts].into()
        }
    }

    /// Returns the hashes of the coverage keys that the spec defines.
    fn named(&self) -> &[u64] {
        &self.coverage_keys[self.parts..]
    }
}

/// Joins two lists. Avoids a copy if the second one is empty.
fn joined(parts: Rc<[u64]>, named: &[u64]) -> Rc<[u64]> {
    if named.is_empty() {
        parts
    } else {
        parts.iter().chain(named).copied().collect()
    }
}

fn describe(spec: &Spec, evaluator: &FastEvaluator, state: StateRef) -> String {
    let state = evaluator.export(state);
    let pairs = spec.variables().iter().zip(state.values());
    pairs
        .map(|(name, value)| format!("    {name} = {value}\n"))
        .collect()
}
