//! Marks let the model return to an earlier point of an execution.

use super::Model;
use super::frontier::CheckedState;
use crate::Follower;
use crate::failure::Failure;

/// The states that matched the events up to some point.
#[derive(Debug)]
pub struct Mark {
    states: Vec<CheckedState>,
    follower: Follower,
    position: usize,
    generation: u64,
}

impl Model {
    /// Remembers the current position, for [`Model::rewind`].
    pub fn mark(&self) -> Mark {
        Mark {
            states: self.stepper.frontier.states().to_vec(),
            follower: self.follower.clone(),
            position: self.stepper.path.len(),
            generation: self.generation,
        }
    }

    /// Rewinds to a mark. Returns false if its states have been discarded.
    pub fn rewind(&mut self, mark: &Mark) -> bool {
        if mark.generation != self.generation {
            return false;
        }

        self.stepper.path.rewind(mark.position);
        self.follower.clone_from(&mark.follower);
        if let (Follower::States(_), Some(last)) = (&self.follower, mark.states.first()) {
            self.stepper.path.follow(last);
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

        let states = self.stepper.frontier.states().to_vec();
        self.stepper.add_internal_steps(&mut ())?;
        let result = call(self);
        self.restore_frontier(&states);
        result
    }

    fn restore_frontier(&mut self, states: &[CheckedState]) {
        self.stepper.rejected = None;
        self.stepper.frontier.replace(states);
    }
}
