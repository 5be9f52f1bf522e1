//! Counts the spec branches that an execution has taken. No verdict depends on this module.

use modelfuzz_tla::fast::BranchCounts;

use super::Model;

impl Model {
    /// Makes the following executions remember their steps for [`Model::count_branches`].
    pub fn record_steps(&mut self) {
        self.stepper.evaluator.record_steps();
    }

    /// Adds the steps of a finished execution to `counts`.
    ///
    /// Only one behaviour counts: the one that ends in the first matching state. That excludes a
    /// rejected step, and every guess that a later event or report has ruled out.
    pub fn count_branches(&mut self, counts: &mut BranchCounts) {
        if let Some(last) = self.stepper.frontier.states().first() {
            self.stepper
                .spec
                .count_branches(&mut self.stepper.evaluator, last.state, counts);
        }
    }

    /// Adds the branches that the system could have taken to `counts`. These belong to the
    /// next-state relation if it reports its state, and to the named actions otherwise.
    pub fn include_branches(&mut self, names: &[&str], counts: &mut BranchCounts) {
        if let Some(matcher) = self.matcher.get() {
            self.stepper
                .spec
                .include_branches(matcher.action_ids(), counts);
        } else {
            let actions = names
                .iter()
                .filter_map(|name| self.stepper.mapping.action_of(name));
            self.stepper
                .spec
                .include_branches(actions.map(|action| action.id), counts);
        }
    }
}
