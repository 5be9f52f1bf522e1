//! The steps of an execution, against which fairness conditions and liveness properties are checked.

use modelfuzz_tla::ExprId;
use modelfuzz_tla::fast::StateRef;
use modelfuzz_tla::hash::Map;
use smallvec::SmallVec;

use super::frontier::CheckedState;

/// The states that matched an execution's events. Position `n` holds the states after `n` steps.
#[derive(Debug, Default)]
pub struct Path {
    states: Vec<StateRef>,
    /// The end of each position in `states`.
    ends: Vec<usize>,
    /// Whether a condition can have a value at a position.
    pub known: Map<(ExprId, usize, bool), bool>,
    /// How often each requirement was evaluated, by index, in all executions.
    pub evaluations: Map<usize, u64>,
    /// All inferred steps of the execution, including those of abandoned explanations.
    steps: Vec<InferredStep>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct InferredStep {
    from: StateRef,
    /// The number of steps before this one.
    position: usize,
    previous: Option<usize>,
}

impl Path {
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    pub fn push(&mut self, states: &[CheckedState]) {
        self.states
            .extend(states.iter().map(|checked| checked.state));
        self.ends.push(self.states.len());
    }

    pub fn clear(&mut self) {
        self.rewind(0);
        self.steps.clear();
    }

    /// Records an inferred step from a state, and returns its index.
    pub fn add_step(&mut self, from: &CheckedState) -> usize {
        self.steps.push(InferredStep {
            from: from.state,
            position: from
                .last_step
                .map_or(0, |step| self.steps[step].position + 1),
            previous: from.last_step,
        });
        self.steps.len() - 1
    }

    /// Replaces the path with the inferred steps that led to a state. A later report may have ruled
    /// out the previous explanation, including its initial state.
    pub fn follow(&mut self, last: &CheckedState) {
        let mut new = SmallVec::<StateRef, 4>::new();
        let mut shared = 0;
        let mut next = last.last_step;
        while let Some(step) = next.map(|index| self.steps[index]) {
            if step.position < self.len() && self.at(step.position) == [step.from] {
                shared = step.position + 1;
                break;
            }
            new.push(step.from);
            next = step.previous;
        }

        self.rewind(shared);
        for state in new.into_iter().rev() {
            self.states.push(state);
            self.ends.push(self.states.len());
        }
    }

    /// Returns to an earlier position. Other steps may follow.
    pub fn rewind(&mut self, len: usize) {
        self.truncate(len);
        self.known.clear();
    }

    pub fn truncate(&mut self, len: usize) {
        self.ends.truncate(len);
        self.states.truncate(self.ends.last().copied().unwrap_or(0));
    }

    pub fn at(&self, position: usize) -> &[StateRef] {
        let start = position
            .checked_sub(1)
            .map_or(0, |before| self.ends[before]);
        &self.states[start..self.ends[position]]
    }
}
