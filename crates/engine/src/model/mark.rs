//! Marks let the model return to an earlier point of an execution.

use super::Model;
use super::frontier::CheckedState;
use super::matching::History;
use crate::failure::Failure;

/// The states that matched the events up to some point.
#[derive(Debug)]
pub(crate) struct Mark {
    states: Vec<CheckedState>,
    history: Option<History>,
    position: usize,
    generation: u64,
}

impl Model {
    pub(crate) fn mark(&self) -> Mark {
        Mark {
            states: self.frontier.states().to_vec(),
            history: self.history.clone(),
            position: self.path.len(),
            generation: self.generation,
        }
    }

    /// Rewinds to a mark. Returns false if its states have been discarded.
    pub(crate) fn rewind(&mut self, mark: &Mark) -> bool {
        if mark.generation != self.generation {
            return false;
        }

        self.path.rewind(mark.position);
        self.history.clone_from(&mark.history);
        if let (Some(_), Some(last)) = (&self.history, mark.states.first()) {
            self.path.follow(last);
        }

        self.restore_frontier(&mark.states);
        true
    }

    /// Calls a function with the frontier temporarily extended by internal steps.
    ///
    /// The system may have taken such steps since its last event. Their states must not stay in the
    /// frontier, or the next event would get more internal steps than the spec allows.
    pub(super) fn with_internal_steps<T>(
        &mut self,
        call: impl FnOnce(&mut Model) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        if self.max_internal_steps() == 0 {
            return call(self);
        }

        let states = self.frontier.states().to_vec();
        self.add_internal_steps(&mut ())?;
        let result = call(self);
        self.restore_frontier(&states);
        result
    }

    fn restore_frontier(&mut self, states: &[CheckedState]) {
        self.rejected = None;
        self.frontier.replace(states);
    }
}
