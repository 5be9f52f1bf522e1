//! Steps from one state, for searches that keep the matching states themselves.

use modelfuzz_core::state::STATE_EVENT;
use modelfuzz_core::trace::Event;
use modelfuzz_tla::State;

use super::frontier::CheckedState;
use super::{INTERNAL_ACTION, Model};
use crate::failure::Failure;

impl Model {
    /// Returns the states after a log line. If the spec does not allow the line, the list is empty.
    ///
    /// The function takes no internal steps, and it overwrites the frontier.
    ///
    /// # Errors
    ///
    /// Fails if the event has no action, or if the spec cannot be evaluated.
    pub fn states_after(&mut self, state: &State, event: &Event) -> Result<Vec<State>, Failure> {
        let from = self.start_from(state)?;
        self.stepper.frontier.replace(&[from]);

        if event.name == STATE_EVENT {
            self.log()?.infer_next_states(event)?;
        } else if let Some(action) = self.stepper.find_action(event)? {
            let id = self.stepper.bind(event, action)?;
            self.stepper.find_next_states(event, id, &mut ())?;
            self.retain_logged_state(event)?;
        } else {
            return Ok(vec![state.clone()]);
        }
        Ok(self.export_states(self.stepper.next.states()))
    }

    /// Returns the states after one internal step. The function empties the frontier.
    ///
    /// # Errors
    ///
    /// Fails if the spec cannot be evaluated.
    pub fn states_after_internal_step(&mut self, state: &State) -> Result<Vec<State>, Failure> {
        let Some(action) = self.stepper.internal_action() else {
            return Ok(Vec::new());
        };

        let from = self.start_from(state)?;
        self.stepper.args.clear();
        self.stepper
            .find_successors(&from, action, &Event::new(INTERNAL_ACTION))?;
        Ok(self.export_states(&self.stepper.successors))
    }

    /// Copies a state that was checked before to the memory of the evaluator.
    fn start_from(&mut self, state: &State) -> Result<CheckedState, Failure> {
        self.stepper.frontier.clear();
        self.trim()?;

        let state = self.stepper.evaluator.import(state);
        Ok(CheckedState::new(state, 0))
    }

    fn export_states(&self, states: &[CheckedState]) -> Vec<State> {
        let states = states.iter();
        states
            .map(|to| self.stepper.evaluator.export(to.state))
            .collect()
    }
}
