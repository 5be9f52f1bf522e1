//! Steps from one state, for searches that keep the matching states themselves.

use modelfuzz_core::trace::Event;
use modelfuzz_tla::{ActionId, Evaluator, Spec, State};

use super::failures;
use super::frontier::CheckedState;
use super::{INTERNAL_ACTION, Model};
use crate::failure::Failure;

impl Model {
    /// Returns the states after an event. If the spec does not allow the event, the list is empty.
    ///
    /// The function takes no internal steps, and it empties the frontier.
    ///
    /// # Errors
    ///
    /// Fails if the event has no action, or if the spec cannot be evaluated.
    pub fn states_after(&mut self, state: &State, event: &Event) -> Result<Vec<State>, Failure> {
        let Some(action) = self.find_action(event)? else {
            return Ok(vec![state.clone()]);
        };

        let from = self.start_from(state)?;
        self.read_arguments(event, action)
            .map_err(|error| failures::unmapped(event, &error))?;
        self.exported_successors(&from, self.mapping.action(action).id, event)
    }

    /// Returns the states after one internal step. The function empties the frontier.
    ///
    /// # Errors
    ///
    /// Fails if the spec cannot be evaluated.
    pub fn states_after_internal_step(&mut self, state: &State) -> Result<Vec<State>, Failure> {
        let Some(action) = self.internal_action() else {
            return Ok(Vec::new());
        };

        let from = self.start_from(state)?;
        self.args.clear();
        self.exported_successors(&from, action, &Event::new(INTERNAL_ACTION))
    }

    /// Returns the spec, and an evaluator for its expressions.
    pub fn evaluator(&mut self) -> (&Spec, &mut Evaluator) {
        (&self.spec, self.evaluator.complete())
    }

    /// Copies a state that was checked before to the memory of the evaluator.
    fn start_from(&mut self, state: &State) -> Result<CheckedState, Failure> {
        self.frontier.clear();
        self.trim()?;

        let state = self.evaluator.import(state);
        Ok(CheckedState {
            state,
            view: 0,
            variant: 0,
        })
    }

    fn exported_successors(
        &mut self,
        from: &CheckedState,
        action: ActionId,
        event: &Event,
    ) -> Result<Vec<State>, Failure> {
        self.find_successors(from, action, event)?;

        let mut states = Vec::new();
        for to in &self.successors {
            states.push(self.evaluator.export(to.state));
        }

        // A state that violates an invariant was skipped, and no report will show it.
        self.rejected = None;
        Ok(states)
    }
}
