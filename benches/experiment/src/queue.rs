//! ModelFuzz's search loop: an input gets three children for each new thing that it covers.

use std::collections::VecDeque;

use modelfuzz_core::schedule::Rng;

use crate::measure::Discoveries;

const CHILDREN_PER_DISCOVERY: usize = 3;

/// Every 200 executions, the queue is emptied and 20 random inputs run.
const RESEED_INTERVAL: usize = 200;
const SEEDS: usize = 20;

/// What earns an input its children.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guide {
    /// Nothing, so all inputs are random.
    Random,
    /// New spec states. This is ModelFuzz.
    States,
    /// A new sequence of events on some node.
    Traces,
    /// New edges in the system's code.
    Code,
    /// The new states of another recent input. This control mutates as much as [`Guide::States`], but
    /// its feedback carries no information.
    Shuffled,
}

/// The inputs that still have children to run.
pub struct Queue<T> {
    pub guide: Guide,
    parents: VecDeque<(T, usize)>,
    /// The number of new states in each execution so far.
    new_states: Vec<usize>,
}

impl<T: Clone> Queue<T> {
    pub fn new(guide: Guide) -> Queue<T> {
        Queue {
            guide,
            parents: VecDeque::new(),
            new_states: Vec::new(),
        }
    }

    /// Returns the next input to mutate, or `None` if a random input is due.
    pub fn next_parent(&mut self) -> Option<T> {
        let position = self.new_states.len() % RESEED_INTERVAL;
        if position == 0 {
            self.parents.clear();
        }
        if position < SEEDS {
            return None;
        }

        let (parent, children) = self.parents.pop_front()?;
        if children > 1 {
            self.parents.push_front((parent.clone(), children - 1));
        }
        Some(parent)
    }

    /// Adds an input that has just run.
    pub fn add(&mut self, input: T, new: Discoveries, rng: &mut Rng) {
        let energy = match self.guide {
            Guide::Random => 0,
            Guide::States => new.states,
            Guide::Traces => new.traces,
            Guide::Code => new.edges,
            Guide::Shuffled => {
                let start = self.new_states.len().saturating_sub(RESEED_INTERVAL);
                rng.pick(&self.new_states[start..]).copied().unwrap_or(0)
            }
        };

        self.new_states.push(new.states);
        if energy > 0 {
            let children = CHILDREN_PER_DISCOVERY * energy;
            self.parents.push_back((input, children));
        }
    }
}
