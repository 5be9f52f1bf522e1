//! Checks the invariants of new states and computes their coverage.
//!
//! The value of an expression depends only on the variables that it reads. If a step does not change these variables,
//! the expression is not evaluated again.

use std::rc::Rc;

use super::frontier::Known;
use super::view;
use crate::oracle::{self, Failure};
use modelfuzz_tla::fast::{self, FastEvaluator, StateRef, Word};
use modelfuzz_tla::value::Permutation;
use modelfuzz_tla::{EvalError, ExprId, Spec};

/// Checks invariants and evaluates views and coverage keys.
#[derive(Debug)]
pub struct InvariantChecker {
    invariants: Vec<Condition>,
    /// `None` means that the view is the whole state.
    view: Option<Condition>,
    coverage_keys: Option<Condition>,
    no_parts: Rc<[u64]>,
    /// The permutations of nodes. Views that differ only by a permutation count as equal.
    permutations: Vec<Permutation>,
}

/// The coverage of a state.
#[derive(Clone, Debug)]
pub struct Aspect {
    /// The fingerprint of the view.
    pub view: u64,
    /// The hashes of the coverage keys: first the parts of the view, then the keys that the spec defines.
    pub coverage_keys: Rc<[u64]>,
    /// The number of parts of the view.
    parts: usize,
}

/// The fingerprint of a view and the hashes of its parts.
type Seen = (u64, Rc<[u64]>);

/// An expression with the variables that it reads.
#[derive(Debug)]
struct Condition {
    name: Rc<str>,
    expr: ExprId,
    /// The variables, as in [`FastEvaluator::changed_variables`].
    reads: u64,
    /// The number of evaluations.
    evaluated: u64,
}

impl Condition {
    fn new(spec: &Spec, name: &str, expr: ExprId) -> Condition {
        let reads = spec
            .reads(expr)
            .iter()
            .fold(0, |bits, variable| bits | fast::bit(*variable));
        Condition {
            name: name.into(),
            expr,
            reads,
            evaluated: 0,
        }
    }
}

impl InvariantChecker {
    /// Creates a checker for the invariants and coverage keys of a spec. Without a view, the whole state counts.
    pub fn new(
        spec: &mut Spec,
        view: Option<ExprId>,
        permutations: Vec<Permutation>,
    ) -> InvariantChecker {
        let coverage_keys = view::coverage_keys_expression(spec);
        let coverage_keys =
            coverage_keys.map(|expr| Condition::new(spec, view::COVERAGE_KEYS, expr));
        let invariants = spec
            .invariants()
            .iter()
            .map(|(name, expr)| Condition::new(spec, name, *expr))
            .collect();
        let view = view.map(|expr| Condition::new(spec, "VIEW", expr));
        InvariantChecker {
            invariants,
            view,
            coverage_keys,
            no_parts: Rc::from([]),
            permutations,
        }
    }

    /// Returns all expressions that the checker evaluates.
    pub fn expressions(&self) -> impl Iterator<Item = ExprId> {
        let view = self.view.iter().map(|view| view.expr);
        let coverage_keys = self
            .coverage_keys
            .iter()
            .map(|coverage_keys| coverage_keys.expr);
        self.invariants
            .iter()
            .map(|invariant| invariant.expr)
            .chain(view)
            .chain(coverage_keys)
    }

    /// Returns the name of each invariant and the number of its evaluations.
    pub fn evaluated(&self) -> impl Iterator<Item = (&str, u64)> {
        self.invariants
            .iter()
            .map(|invariant| (&*invariant.name, invariant.evaluated))
    }

    /// Checks all invariants of a new state and returns its coverage. `parent` is a checked state that leads to it.
    ///
    /// # Errors
    ///
    /// Fails if an invariant is false or an expression cannot be evaluated.
    pub fn check(
        &mut self,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
        state: StateRef,
        parent: Option<&Known>,
        event: &str,
    ) -> Result<Aspect, Failure> {
        let changes = parent.map_or(u64::MAX, |parent| {
            evaluator.changed_variables(parent.state, state)
        });
        for invariant in &mut self.invariants {
            if invariant.reads & changes == 0 && parent.is_some() {
                continue;
            }
            invariant.evaluated += 1;
            match evaluator.holds(spec, invariant.expr, state) {
                Ok(true) => {}
                Ok(false) => {
                    return Err(oracle::broken(
                        &invariant.name,
                        event,
                        &describe(spec, evaluator, state),
                    ));
                }
                Err(error) => return Err(oracle::faulty(event, &error, spec.sources())),
            }
        }
        let faulty = |error| oracle::faulty(event, &error, spec.sources());
        let (view, parts) = self
            .view(spec, evaluator, state, (parent, changes))
            .map_err(faulty)?;
        let named = self
            .coverage_keys(spec, evaluator, state, (parent, changes))
            .map_err(faulty)?;
        Ok(Aspect {
            view,
            parts: parts.len(),
            coverage_keys: joined(parts, &named),
        })
    }

    fn view(
        &mut self,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
        state: StateRef,
        (parent, changes): (Option<&Known>, u64),
    ) -> Result<Seen, EvalError> {
        let Some(view) = &mut self.view else {
            return Ok((evaluator.state_fingerprint(state), self.no_parts.clone()));
        };
        if let Some(parent) = parent.filter(|_| view.reads & changes == 0) {
            return Ok((parent.aspect.view, parent.aspect.parts()));
        }
        let permutations = &self.permutations;
        let seen = |evaluator: &FastEvaluator, value: Word| {
            (
                view::symmetric_fingerprint(evaluator, value, permutations),
                view::view_parts(evaluator, value),
            )
        };
        evaluator.eval(spec, view.expr, state, seen)
    }

    fn coverage_keys(
        &mut self,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
        state: StateRef,
        (parent, changes): (Option<&Known>, u64),
    ) -> Result<Rc<[u64]>, EvalError> {
        let Some(coverage_keys) = &mut self.coverage_keys else {
            return Ok(self.no_parts.clone());
        };
        if let Some(parent) = parent.filter(|_| coverage_keys.reads & changes == 0) {
            return Ok(parent.aspect.named().into());
        }
        evaluator.eval(spec, coverage_keys.expr, state, view::parts)
    }
}

impl Aspect {
    /// Returns the hashes of the parts of the view.
    fn parts(&self) -> Rc<[u64]> {
        match self.coverage_keys.get(..self.parts) {
            Some(parts) if parts.len() < self.coverage_keys.len() => parts.into(),
            _ => self.coverage_keys.clone(),
        }
    }

    /// Returns the hashes of the coverage keys that the spec defines.
    fn named(&self) -> &[u64] {
        self.coverage_keys.get(self.parts..).unwrap_or_default()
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
