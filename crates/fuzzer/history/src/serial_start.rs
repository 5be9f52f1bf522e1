//! Checks the calls at the start of a history that overlap no other call.
//!
//! A search retains every state in case it backtracks. These calls have only one possible order, so
//! the checker can discard their states and handle any number of them in little memory.

use super::checker::MAX_KEPT_BYTES;
use super::search::{Model, State};
use super::{ApiError, Call, Checker, Outcome};

/// The number of valid calls left to the search, as context for explanations.
const REMAINING_CALLS: usize = 16;

impl Checker {
    /// Returns the number of calls that a search can skip. The initial state of the model is then
    /// the state after these calls. The calls must be sorted by start time, and their times must
    /// decide their order.
    pub(crate) fn skip_serial_start(&mut self, calls: &[&Call]) -> Result<usize, ApiError> {
        self.free_memory();
        let [initial] = *self.model.initial() else {
            return Ok(0);
        };

        // The state before each call since the last skipped call.
        let mut states = vec![initial];
        let mut skipped = 0;
        let mut max_bytes = MAX_KEPT_BYTES;

        while let Some([call, next, ..]) = calls.get(skipped + states.len() - 1..) {
            let state = states[states.len() - 1];
            let Some(state) = self.only_successor(state, call, next)? else {
                break;
            };
            states.push(state);

            if self.model.bytes() > max_bytes && states.len() > 2 * REMAINING_CALLS {
                let count = states.len() - 1 - REMAINING_CALLS;
                self.model = self.model.starting_at(states[count], self.actions.ids());
                skipped += count;
                states = self.model.initial().to_vec();

                // Each copy of a large state must pay for itself.
                max_bytes = MAX_KEPT_BYTES + 4 * self.model.bytes();
            }
        }
        Ok(skipped)
    }

    /// Returns the state after a call, if the call ends before the next one and has only one
    /// possible effect.
    fn only_successor(
        &mut self,
        mut state: State,
        call: &Call,
        next: &Call,
    ) -> Result<Option<State>, ApiError> {
        let is_alone = match call.outcome {
            Outcome::Success(_) => call.returned.is_some_and(|end| end < next.called),
            Outcome::Failed(_) => true,
            Outcome::Open | Outcome::Unknown(_) => false,
        };
        if !is_alone || !call.items.is_empty() {
            return Ok(None);
        }

        let (steps, _) = self.steps(&[call])?;
        self.work.add(steps.len() as u64);
        for step in steps {
            let mut successors = Vec::new();
            self.model.successors(state, step.request, &mut successors);

            successors.dedup();
            let [only] = successors[..] else {
                return Ok(None);
            };
            state = only;
        }
        Ok(Some(state))
    }
}
