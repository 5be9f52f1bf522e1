//! Conditions on steps, which read the variables of two states.

use super::code::Reg;
use super::{FastEvaluator, StateRef, compare_values};
use crate::eval::EvalError;
use crate::ir::{ExprId, Program};
use crate::value::Value;

/// The maximum number of elements that quantifiers visit for one condition. The complete evaluator
/// finds a true disjunct of a large condition sooner.
const MAX_STEPS: u64 = 10_000;

impl FastEvaluator {
    /// Returns the states through which [`FastEvaluator::step`] reached one of its results.
    ///
    /// There is one state for each `\cdot`, except for compositions that are part of the next-state
    /// relation. If several paths lead to the successor, this is the first.
    pub fn intermediate_states(&self, successor: StateRef) -> &[StateRef] {
        self.intermediate
            .get(&successor.0)
            .map_or(&[], Vec::as_slice)
    }

    /// Returns whether a condition is true for the step from `before` to `after`.
    ///
    /// # Errors
    ///
    /// Fails like [`Evaluator::eval_step`](crate::Evaluator::eval_step).
    pub fn eval_step(
        &mut self,
        program: &Program,
        condition: ExprId,
        before: StateRef,
        after: StateRef,
    ) -> Result<bool, EvalError> {
        let fast = self.holds_for_step(condition, before, after);
        if let Some(holds) = fast
            && !self.is_compared
        {
            return Ok(holds);
        }

        let (before, after) = (self.last_exported(before), self.last_exported(after));
        let complete = self.complete.eval_step(program, condition, &before, &after);
        if let Some(holds) = fast {
            let expected = complete.clone().map(Value::Bool);
            compare_values(program, condition, &Value::Bool(holds), &expected)?;
        }
        complete
    }

    /// Returns whether a condition is true for the step from `before` to `after`. Returns `None` if
    /// only the complete evaluator can decide this.
    pub fn holds_for_step(
        &mut self,
        condition: ExprId,
        before: StateRef,
        after: StateRef,
    ) -> Option<bool> {
        let len = self.machine.heap.len();
        let result = self.try_step_condition(condition, before, after);

        // The primed variables are not on the trail, so nothing else clears them.
        self.machine.clear_next_state();
        self.machine.heap.truncate(len);
        if result.is_none() {
            self.give_up();
        }
        result
    }

    fn try_step_condition(
        &mut self,
        condition: ExprId,
        before: StateRef,
        after: StateRef,
    ) -> Option<bool> {
        let entry = self.entries.expressions.get(&condition)?;
        // `ENABLED` would assign the primed variables itself.
        let result = entry.result?;

        let machine = &mut self.machine;
        machine.start(before, entry.window);
        machine.steps = MAX_STEPS;

        // Registers for primed variables follow the unprimed ones.
        let first = machine.variables as Reg;
        machine.registers.set_block(
            first,
            machine.heap.words(after.0 as usize, machine.variables),
        );

        machine.run(entry.start)?;
        machine.registers[result].to_bool()
    }
}
