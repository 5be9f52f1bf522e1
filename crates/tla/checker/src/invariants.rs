//! The conditions that a spec imposes on states and steps: constraints, invariants and properties.

use std::cell::Cell;
use std::rc::Rc;

use modelfuzz_spec::Spec;
use modelfuzz_tla::fast::FastEvaluator;
use modelfuzz_tla::{EvalError, Evaluator, ExprId, Registers};

use super::counterexample::StopReason;
use super::successors::Successor;
use super::symmetry::Symmetry;

/// Returns all expressions that are evaluated for each state or step.
fn conditions(spec: &Spec) -> impl Iterator<Item = ExprId> {
    let properties = spec.properties();
    let states = spec
        .constraints()
        .iter()
        .chain(spec.invariants())
        .chain(&properties.always)
        .chain(&properties.initially);
    let steps = spec.action_constraints().iter().chain(&properties.steps);
    let possible = spec.possible().iter().map(|possible| possible.condition);

    states
        .chain(steps)
        .map(|(_, id)| *id)
        .chain(possible)
        .chain(spec.view())
}

/// Returns the expressions that the fast evaluator can evaluate for each state or step.
pub(super) fn fast_conditions(spec: &Spec) -> impl Iterator<Item = ExprId> {
    conditions(spec).filter(|id| spec.is_repeatable(*id))
}

/// Evaluates the constraints, the invariants and the properties of a spec.
pub(super) struct InvariantChecker<'s> {
    spec: &'s Spec,
    evaluator: Evaluator,
    registers: Registers,
    symmetry: Option<&'s Symmetry>,
    /// Whether no condition prints a line or uses registers.
    is_repeatable: bool,
    /// Whether the state before a step may violate a condition.
    pub follows_violations: bool,
    /// The level of the current state.
    level: Cell<u64>,
    /// The number of states or steps that satisfy each `_POSSIBLE` condition.
    possible: Vec<u64>,
}

impl<'s> InvariantChecker<'s> {
    pub(super) fn new(
        spec: &'s Spec,
        symmetry: Option<&'s Symmetry>,
        evaluator: Evaluator,
    ) -> InvariantChecker<'s> {
        InvariantChecker {
            spec,
            registers: evaluator.registers(),
            evaluator,
            symmetry,
            is_repeatable: conditions(spec).all(|id| spec.is_repeatable(id)),
            follows_violations: false,
            level: Cell::new(0),
            possible: vec![0; spec.possible().len()],
        }
    }

    /// Returns how often each `_POSSIBLE` condition was true since the last call.
    pub(super) fn take_possible(&mut self) -> Vec<u64> {
        let none = vec![0; self.possible.len()];
        std::mem::replace(&mut self.possible, none)
    }

    /// Shares registers with another evaluator.
    pub(super) fn with_registers(mut self, registers: Registers) -> InvariantChecker<'s> {
        self.evaluator.share_registers(registers.clone());
        self.registers = registers;
        self
    }

    /// Sets the value of `TLCGet("level")` for the next conditions.
    pub(super) fn set_level(&self, level: usize) {
        // Repeatable conditions do not read the level.
        if !self.is_repeatable {
            self.level.set(level as u64);
            self.registers.set_level(level as u64);
        }
    }

    /// Returns the lines that the conditions have printed.
    pub(super) fn take_output(&mut self) -> Vec<String> {
        self.evaluator.take_output()
    }

    /// Whether the caller can skip the conditions for states that it has checked before.
    ///
    /// This requires constraints on states only, and conditions that depend on the state alone and
    /// print nothing.
    pub(super) fn can_cache_results(&self) -> bool {
        self.spec.action_constraints().is_empty()
            && self.spec.possible().is_empty()
            && self.is_repeatable
    }

    /// Whether a state and the step to it satisfy the constraints. If so, the `_POSSIBLE`
    /// conditions are counted.
    pub(super) fn satisfies_constraints(
        &mut self,
        state: &mut Successor<'_>,
    ) -> Result<bool, EvalError> {
        for (_, constraint) in self.spec.constraints() {
            if !self.holds(*constraint, state)? {
                return Ok(false);
            }
        }

        for (_, constraint) in self.spec.action_constraints() {
            if !state.is_initial() && !self.holds_for_step(*constraint, state)? {
                return Ok(false);
            }
        }

        for (index, possible) in self.spec.possible().iter().enumerate() {
            let holds = if possible.is_step {
                !state.is_initial() && self.holds_for_step(possible.condition, state)?
            } else {
                self.holds(possible.condition, state)?
            };
            self.possible[index] += u64::from(holds);
        }

        Ok(true)
    }

    /// Hashes a state or its `VIEW`. Symmetric states have the same fingerprint.
    pub(super) fn fingerprint(&mut self, state: &mut Successor<'_>) -> Result<u64, EvalError> {
        match (self.spec.view(), self.symmetry) {
            (None, None) => Ok(state.fingerprint()),
            (None, Some(symmetry)) => Ok(symmetry.fingerprint(state)),
            (Some(view), None) => self.view_fingerprint(view, state),
            (Some(view), Some(symmetry)) => self.symmetric_view_fingerprint(view, symmetry, state),
        }
    }

    fn view_fingerprint(
        &mut self,
        view: ExprId,
        state: &mut Successor<'_>,
    ) -> Result<u64, EvalError> {
        if let Successor::Fast {
            evaluator, state, ..
        } = state
            && self.spec.is_repeatable(view)
        {
            return evaluator.eval(self.spec, view, *state, FastEvaluator::fingerprint);
        }

        let value = self.evaluator.eval(self.spec, view, &state.to_state())?;
        Ok(value.fingerprint())
    }

    /// Returns the view fingerprint for the least symmetric state.
    fn symmetric_view_fingerprint(
        &mut self,
        view: ExprId,
        symmetry: &Symmetry,
        state: &mut Successor<'_>,
    ) -> Result<u64, EvalError> {
        // If the view only copies values, no permuted state has to be created.
        if let Successor::Fast {
            evaluator, state, ..
        } = state
            && self.spec.only_copies_values(view)
        {
            return evaluator.eval(self.spec, view, *state, |evaluator, view| {
                symmetry.fingerprint_of_view(evaluator, *state, view)
            });
        }

        let least = symmetry.least(&state.to_state());
        Ok(self.evaluator.eval(self.spec, view, &least)?.fingerprint())
    }

    /// Returns the first condition that a state violates. The previous state must violate nothing,
    /// unless `follows_violations` is set.
    pub(super) fn check_state(
        &mut self,
        state: &mut Successor<'_>,
    ) -> Result<Option<StopReason>, EvalError> {
        if let Some(index) = self.first_violated(self.spec.invariants(), state)? {
            return Ok(Some(StopReason::Invariant(index)));
        }

        let properties = self.spec.properties();
        if let Some(index) = self.first_violated(&properties.always, state)? {
            return Ok(Some(StopReason::AlwaysProperty(index)));
        }

        if !state.is_initial() {
            return Ok(None);
        }
        let violated = self.first_violated(&properties.initially, state)?;
        Ok(violated.map(StopReason::InitialProperty))
    }

    /// Returns the index of the first false predicate. A predicate that the step does not affect is
    /// skipped, because it was true in the previous state.
    fn first_violated(
        &mut self,
        predicates: &[(Rc<str>, ExprId)],
        state: &mut Successor<'_>,
    ) -> Result<Option<usize>, EvalError> {
        for (index, (_, predicate)) in predicates.iter().enumerate() {
            let is_known = !self.follows_violations && self.is_unaffected(*predicate, state);
            if !is_known && !self.holds(*predicate, state)? {
                return Ok(Some(index));
            }
        }
        Ok(None)
    }

    /// Whether a predicate is true in a state.
    fn holds(&mut self, id: ExprId, state: &mut Successor<'_>) -> Result<bool, EvalError> {
        match state {
            // Other predicates print lines or use registers, which belong to the complete
            // evaluator.
            Successor::Fast {
                evaluator, state, ..
            } if self.spec.is_repeatable(id) => evaluator.holds(self.spec, id, *state),
            Successor::Fast {
                evaluator, state, ..
            } => self
                .evaluator
                .holds(self.spec, id, &evaluator.export(*state)),
            Successor::Complete { state, .. } => self.evaluator.holds(self.spec, id, state),
        }
    }

    /// Whether a predicate is true for the step to a state that is not initial. `TLCGet("level")`
    /// is the level of the state before the step.
    pub(super) fn holds_for_step(
        &mut self,
        id: ExprId,
        state: &mut Successor<'_>,
    ) -> Result<bool, EvalError> {
        if self.is_repeatable {
            return self.eval_step(id, state);
        }

        self.registers.set_level(self.level.get().saturating_sub(1));
        let holds = self.eval_step(id, state);
        self.registers.set_level(self.level.get());
        holds
    }

    fn eval_step(&mut self, id: ExprId, state: &mut Successor<'_>) -> Result<bool, EvalError> {
        match state {
            Successor::Fast {
                evaluator,
                before: Some(before),
                state,
                ..
            } => {
                if self.spec.is_repeatable(id)
                    && let Some(holds) = evaluator.holds_for_step(id, *before, *state)
                {
                    return Ok(holds);
                }

                let (before, state) = (evaluator.export(*before), evaluator.export(*state));
                self.evaluator.eval_step(self.spec, id, &before, &state)
            }
            Successor::Complete {
                before: Some(before),
                state,
            } => self.evaluator.eval_step(self.spec, id, before, state),
            Successor::Fast { before: None, .. } | Successor::Complete { before: None, .. } => {
                unreachable!("no step leads to an initial state")
            }
        }
    }

    /// Whether the step to a state changes no variable that an expression reads.
    fn is_unaffected(&self, id: ExprId, state: &Successor<'_>) -> bool {
        let is_unchanged = |variable: &usize| !state.has_changed(*variable);
        !state.is_initial()
            && self.spec.is_repeatable(id)
            && self.spec.reads(id).iter().all(is_unchanged)
    }

    /// Returns the first property that the step to a state violates.
    pub(super) fn check_step(
        &mut self,
        state: &mut Successor<'_>,
    ) -> Result<Option<StopReason>, EvalError> {
        for (index, (_, action)) in self.spec.properties().steps.iter().enumerate() {
            if !state.is_initial() && !self.holds_for_step(*action, state)? {
                return Ok(Some(StopReason::StepProperty(index)));
            }
        }
        Ok(None)
    }
}
