//! Spec states borrowed from the fast evaluator.

use modelfuzz_tla::State;
use modelfuzz_tla::fast::{FastEvaluator, StateRef, Word};

/// A borrowed spec state. Most observers never read its values, so an owned [`State`] is created
/// only on demand.
#[derive(Clone, Copy)]
pub struct ModelState<'a> {
    evaluator: &'a FastEvaluator,
    state: StateRef,
}

impl<'a> ModelState<'a> {
    /// Borrows a state from an evaluator.
    pub fn new(evaluator: &'a FastEvaluator, state: StateRef) -> ModelState<'a> {
        ModelState { evaluator, state }
    }

    /// Returns the evaluator that owns the state.
    pub fn evaluator(self) -> &'a FastEvaluator {
        self.evaluator
    }

    /// Returns the values of the variables.
    pub fn values(self) -> &'a [Word] {
        self.evaluator.values(self.state)
    }

    /// Returns a copy of the state.
    pub fn to_state(self) -> State {
        self.evaluator.export(self.state)
    }

    /// Returns the [fingerprint](State::fingerprint) of the state.
    pub fn fingerprint(self) -> u64 {
        self.evaluator.state_fingerprint(self.state)
    }
}
