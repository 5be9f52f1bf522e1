//! Draws calls of named operations.
//!
//! Schedulers know where a request of a client is useful, for example just before a crash. They
//! put a `write` or a `read` there, and [`Calls`] replaces this choice, unless the target has
//! only these predefined operations:
//!
//! ```text
//! write n2 2    becomes    call n2 put key=key1
//!                          call n2 failover
//! ```

use modelfuzz_adapter::cluster::System;
use modelfuzz_adapter::operation::{Operations, Range};
use modelfuzz_adapter::schedule::{Call, Choice, NodeRef, Rng};

use super::{Effect, Scheduler, one_of};
use crate::features::Place;

/// The factors for the weight of an operation in one execution. As in swarm testing, some
/// executions leave out an operation that would hide the effects of other operations.
const FACTORS: [u32; 6] = [0, 1, 2, 2, 2, 6];

/// The percentage of further calls of one `write` that go to a random node.
const OTHER_NODE_PERCENT: u8 = 50;

/// Replaces the writes and reads of a scheduler by calls.
#[derive(Clone, Debug)]
pub struct Calls {
    operations: Operations,
    /// The number of nodes of the system.
    nodes: u8,
    /// The weight of each operation in the current execution.
    weights: Vec<u32>,
}

impl Calls {
    /// Prepares calls of these operations.
    pub fn new(operations: Operations) -> Calls {
        Calls {
            operations,
            nodes: 1,
            weights: Vec::new(),
        }
    }

    /// Lets a scheduler draw calls.
    pub fn add_to(&self, inner: Box<dyn Scheduler>) -> Box<dyn Scheduler> {
        Box::new(WithCalls {
            inner,
            calls: self.clone(),
            rest: Vec::new(),
        })
    }

    fn draw_weights(&mut self, rng: &mut Rng) {
        self.weights.clear();
        while self.weights.iter().all(|weight| *weight == 0) {
            self.weights.clear();
            for operation in self.operations.iter() {
                self.weights.push(operation.weight * one_of(FACTORS, rng));
            }
        }
    }

    /// Appends a choice, or the calls that replace it.
    fn push(&self, choices: &mut Vec<Choice>, choice: Choice, rng: &mut Rng) {
        let (node, count) = match choice {
            Choice::Write { node, count } => (node, count),
            Choice::Read { node } => (node, 1),
            _ => return choices.push(choice),
        };

        choices.push(self.draw(node, rng));
        for _ in 1..count {
            let is_other = rng.percent(OTHER_NODE_PERCENT);
            let node = if is_other { NodeRef(rng.byte()) } else { node };
            choices.push(self.draw(node, rng));
        }
    }

    fn draw(&self, node: NodeRef, rng: &mut Rng) -> Choice {
        let position = rng.weighted(self.weights.iter().copied());
        let position = position.expect("an operation has a weight");

        let mut call = Call {
            operation: position as u8,
            ..Call::default()
        };
        let ranges = self.operations[position].chosen_arguments();
        for (byte, (_, range)) in call.arguments.iter_mut().zip(ranges) {
            *byte = match range {
                Range::OneOf(values) => rng.below(values.len()) as u8,
                Range::Node => rng.below(self.nodes.into()) as u8,
                // The latest result is the only one for which a compare-and-set can succeed.
                Range::Result { .. } if rng.percent(50) => 0,
                Range::Result { .. } | Range::Fresh => rng.byte(),
            };
        }

        let node = NodeRef(node.0 % self.nodes);
        Choice::Call { node, call }
    }
}

/// A scheduler whose writes and reads become calls.
struct WithCalls {
    inner: Box<dyn Scheduler>,
    calls: Calls,
    /// The remaining calls that replace a write, in reverse order.
    rest: Vec<Choice>,
}

// A method that is not forwarded would silently get its default.
#[deny(clippy::missing_trait_methods)]
impl Scheduler for WithCalls {
    fn begin(&mut self, choices: usize, focus: Option<Place>, rng: &mut Rng) {
        self.rest.clear();
        self.calls.draw_weights(rng);
        self.inner.begin(choices, focus, rng);
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        if self.rest.is_empty() {
            let choice = self.inner.next(system, rng);
            self.calls.nodes = system.nodes();
            self.calls.push(&mut self.rest, choice, rng);
            self.rest.reverse();
        }
        self.rest.pop().expect("each choice has a replacement")
    }

    fn observe(&mut self, effect: Effect<'_>) {
        self.inner.observe(effect);
    }

    fn watches_messages(&self) -> bool {
        self.inner.watches_messages()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use modelfuzz_adapter::operation::Operation;
    use modelfuzz_adapter::schedule::Kind;
    use modelfuzz_adapter::schedule::text::TextFormat;

    use super::*;
    use crate::scheduler::outages::Outages;
    use crate::scheduler::toy::Relay;
    use crate::scheduler::{Kinds, Random};

    #[test]
    fn schedulers_draw_each_operation_with_each_argument_on_each_node() {
        let operations = Operations::new([
            Operation::new("get").with("key", Range::keys(2)),
            Operation::new("never").with_weight(0),
            Operation::new("follow").with("leader", Range::Node),
        ])
        .unwrap();
        let unused = [Kind::Write, Kind::Read];
        let calls = Calls::new(operations.clone());

        let schedulers: [Box<dyn Scheduler>; 2] = [
            Box::new(Random::with_macros(10)),
            Box::new(Outages::new(&Kinds::default())),
        ];
        let drawn = schedulers.map(|scheduler| {
            let mut scheduler = calls.add_to(scheduler);
            let mut choices = Vec::new();
            for seed in 0..50 {
                let rng = &mut Rng::new(seed);
                scheduler.begin(60, None, rng);
                choices.extend((0..60).map(|_| scheduler.next(&Relay::new(3), rng)));
            }
            choices
        });

        let format = TextFormat::from(operations);
        for mut choices in drawn {
            assert!(!choices.iter().any(|choice| unused.contains(&choice.kind())));

            choices.retain(|choice| choice.kind() == Kind::Call);
            let texts = BTreeSet::from_iter(choices.iter().map(|call| format.show(*call)));
            assert_eq!(texts.len(), 3 * (2 + 3), "{texts:?}");
        }
    }
}
