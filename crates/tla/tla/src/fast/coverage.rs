//! Finds the branches on the path to a state.
//!
//! A search tries many steps that lead nowhere. The fast evaluator therefore only notes where each
//! state came from, and the complete evaluator repeats the steps of one path with marked code.

use std::collections::BTreeMap;

use super::{FastEvaluator, StateRef, Word};
use crate::ir::{ActionId, Branch, BranchId, Program};
use crate::state::State;

/// How many steps took each branch.
#[derive(Clone, Debug, Default)]
pub struct BranchCounts {
    /// The step counts, including a 0 for each known branch that no step took.
    pub steps: BTreeMap<Branch, u64>,
    /// The number of steps in total.
    pub total: u64,
    /// The number of steps whose branches are unknown, because repeating them hit a limit of the
    /// complete evaluator.
    pub uncounted: u64,
}

impl BranchCounts {
    /// Adds the number of steps that took each branch of a program. Branches without a number count as 0.
    pub fn add(&mut self, program: &Program, totals: &[u64]) {
        for (index, branch) in program.branches.iter().enumerate() {
            *self.steps.entry(branch.clone()).or_default() += totals.get(index).unwrap_or(&0);
        }
    }
}

/// A step that [`FastEvaluator::step`] has found.
pub struct Step {
    /// The state in which the step starts.
    pub before: StateRef,
    /// The action, or `None` if the caller has edited the state.
    pub action: Option<ActionId>,
    pub(super) args: Vec<Word>,
    /// The state in which the step ends.
    pub after: StateRef,
}

impl FastEvaluator {
    /// Remembers all further steps for [`FastEvaluator::take_path`].
    pub fn record_steps(&mut self) {
        self.steps.get_or_insert_default();
    }

    /// Returns whether [`FastEvaluator::record_steps`] was called.
    pub fn records_steps(&self) -> bool {
        self.steps.is_some()
    }

    /// Remembers that the newest state was made from another without a step, so that the path continues there.
    pub fn record_edit(&mut self, before: StateRef, after: StateRef) {
        self.record(before, None, &[], &[after]);
    }

    #[inline]
    pub(super) fn record(
        &mut self,
        before: StateRef,
        action: Option<ActionId>,
        args: &[Word],
        successors: &[StateRef],
    ) {
        let Some(steps) = &mut self.steps else {
            return;
        };

        for &after in successors {
            // States at or beyond this offset have been discarded.
            steps.truncate(steps.partition_point(|step| step.after.0 < after.0));
            steps.push(Step {
                before,
                action,
                args: args.to_vec(),
                after,
            });
        }
    }

    /// Returns the recorded steps that led to `last`, and forgets all steps.
    pub fn take_path(&mut self, last: StateRef) -> Vec<Step> {
        let mut path = Vec::new();
        let mut first = last;
        while let Some(step) = self.steps.as_mut().and_then(Vec::pop) {
            if step.after == first {
                first = step.before;
                path.push(step);
            }
        }
        path.reverse();
        path
    }

    /// Repeats a step with a marked copy of its action. Returns the state after it, and the branches of the first way to get there.
    pub fn repeat(
        &mut self,
        program: &Program,
        marked: ActionId,
        step: &Step,
        before: &State,
    ) -> Option<(State, Box<[BranchId]>)> {
        let args = Vec::from_iter(step.args.iter().map(|arg| self.value(*arg)));
        let mut ways = self
            .complete
            .step_with_branches(program, marked, before, &args)
            .ok()?;

        // Hashing a state takes longer than most steps.
        if ways.len() == 1 {
            return ways.pop();
        }
        let after = self.state_fingerprint(step.after);
        ways.into_iter()
            .find(|(state, _)| state.fingerprint() == after)
    }

    pub(super) fn step_to(&self, state: StateRef) -> Option<&Step> {
        let steps = self.steps.as_ref()?;
        let position = steps.binary_search_by_key(&state.0, |step| step.after.0);
        Some(&steps[position.ok()?])
    }
}
