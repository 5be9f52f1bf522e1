//! Conditions on steps, which read the variables of two states.

use super::code::Reg;
use super::{FastEvaluator, StateRef};
use crate::compile::ir::ExprId;

/// The maximum number of elements that quantifiers visit for one condition. The complete evaluator
/// finds a true disjunct of a large condition sooner.
const MAX_STEPS: u64 = 10_000;

impl FastEvaluator {
    /// Returns whether a condition is true for the step from `before` to `after`. Returns `None` if
    /// only the complete evaluator can decide this.
    pub(crate) fn holds_for_step(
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
        let entry = self.expressions.get(&condition.0)?;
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
        machine.registers[entry.result].to_bool()
    }
}
