//! Counts the evaluator's work for each action and property. No verdict depends on this module.

use modelfuzz_tla::ActionId;

use crate::Model;

/// The [work](modelfuzz_tla::fast::FastEvaluator::work) that is as slow as one unit of [`Model::work`].
pub const WORK_PER_EVALUATION: u64 = 100;

/// The work for each action in all executions, by its ID.
#[derive(Debug, Default)]
pub struct ActionCosts(Vec<u64>);

impl ActionCosts {
    /// Counts one evaluation. Each of its successors must also be compared or checked.
    pub fn add(&mut self, action: ActionId, work: u64, successors: usize) {
        let index = action.0 as usize;
        if self.0.len() <= index {
            self.0.resize(index + 1, 0);
        }
        self.0[index] += work + WORK_PER_EVALUATION * (1 + successors as u64);
    }
}

impl Model {
    /// Lists the actions and properties, as in `action Vote`, with their work so far. A name may occur repeatedly.
    pub fn costs(&self) -> Vec<(String, u64)> {
        let stepper = &self.stepper;
        let mut costs = stepper.checker.costs();
        for (index, work) in stepper.costs.0.iter().enumerate() {
            if *work > 0 {
                let (_, name) = stepper.spec.action_place(ActionId(index as u32));
                costs.push((format!("action {name}"), *work));
            }
        }
        costs
    }
}
