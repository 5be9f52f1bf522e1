//! Marks let the model return to an earlier point of an execution.

use super::Model;
use super::frontier::CheckedState;

/// The states that matched the events up to some point.
#[derive(Debug)]
pub(crate) struct Mark {
    states: Vec<CheckedState>,
    generation: u64,
}

impl Model {
    pub(crate) fn mark(&self) -> Mark {
        Mark {
            states: self.frontier.states().to_vec(),
            generation: self.generation,
        }
    }

    /// Returns to a mark. Returns false if the memory no longer has its states.
    pub(crate) fn rewind(&mut self, mark: &Mark) -> bool {
        if mark.generation != self.generation {
            return false;
        }

        self.rejected = None;
        self.frontier.clear();
        for checked in &mark.states {
            self.frontier.add(&self.evaluator, checked.clone());
        }
        true
    }
}
