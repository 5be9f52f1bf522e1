//! Counts the branches that a path takes, by repeating its steps with marked code.

use super::Spec;
use modelfuzz_tla::fast::{BranchCounts, FastEvaluator, StateRef};
use modelfuzz_tla::ir::ActionId;

impl Spec {
    /// Makes the branches of these actions known, even if no step has taken them.
    pub fn include_branches(
        &mut self,
        actions: impl IntoIterator<Item = ActionId>,
        counts: &mut BranchCounts,
    ) {
        for action in actions {
            self.marked(action);
        }
        counts.add(self, &[]);
    }

    /// Counts the branches of the recorded steps that led to `last`, and makes the evaluator forget all steps.
    pub fn count_branches(
        &mut self,
        evaluator: &mut FastEvaluator,
        last: StateRef,
        counts: &mut BranchCounts,
    ) {
        let path = evaluator.take_path(last);
        let Some(first) = path.first() else {
            return;
        };

        let mut totals = Vec::new();
        let mut state = evaluator.export(first.before);
        for step in &path {
            counts.total += u64::from(step.action.is_some());

            let marked = step.action.and_then(|action| self.marked(action));
            let repeated = marked.and_then(|marked| evaluator.repeat(self, marked, step, &state));
            let Some((next, branches)) = repeated else {
                counts.uncounted += u64::from(step.action.is_some());
                state = evaluator.export(step.after);
                continue;
            };

            totals.resize(self.program.branches.len(), 0);
            for branch in branches {
                totals[branch] += 1;
            }
            state = next;
        }
        counts.add(self, &totals);
    }
}
