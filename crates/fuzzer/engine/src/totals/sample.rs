//! A uniform sample of the spec states that a run has visited.

use modelfuzz_tla::State;
use modelfuzz_tla::hash::stable64;

use crate::observer::ModelState;

/// The size of a full sample.
const MAX_STATES: usize = 256;

/// A reservoir sample. Each further state is less likely to enter it, so a long run copies very few.
#[derive(Debug, Default)]
pub(super) struct Sample {
    pub states: Vec<State>,
    seen: u64,
}

impl Sample {
    pub fn offer(&mut self, state: ModelState<'_>) {
        self.seen += 1;
        if self.states.len() < MAX_STATES {
            return self.states.push(state.to_state());
        }

        let position = stable64(&self.seen.to_le_bytes()) % self.seen;
        if let Some(old) = self.states.get_mut(position as usize) {
            *old = state.to_state();
        }
    }
}
