//! Draws calls of named operations.
//!
//! Schedulers know where a request of a client is useful, for example just before a crash. They
//! put a `write` or a `read` there, and [`Calls`] replaces this choice:
//!
//! ```text
//! write n2 2    becomes    call n2 put key=key1
//!                          call n2 failover
//! ```

use modelfuzz_adapter::cluster::{Movement, System};
use modelfuzz_adapter::operation::{Operations, Range};
use modelfuzz_adapter::schedule::{Call, Choice, Kind, NodeRef, Rng, Schedule};
use modelfuzz_adapter::trace::Event;

use super::recovery::{self, Recovery};
use super::{Chooser, Scheduler, one_of};
use crate::features::Place;

/// The factors for the weight of an operation in one execution. As in swarm testing, some
/// executions leave out an operation that would hide the effects of other operations.
const FACTORS: [u32; 6] = [0, 1, 2, 2, 2, 6];

/// The percentage of further calls of one `write` that go to a random node.
const OTHER_NODE_PERCENT: u8 = 50;

/// The number of nodes for a scheduler that does not see the system. The system takes operands
/// modulo its size, and all usual sizes divide this number.
const UNKNOWN_NODES: u8 = 240;

/// Replaces the writes and reads of a scheduler by calls.
#[derive(Clone, Debug)]
pub struct Calls {
    operations: Operations,
    /// The number of nodes, or a multiple of it.
    nodes: u8,
    /// The kinds of choice that the target does not support. Half of the other writes and reads
    /// stay as they are.
    unused: Vec<Kind>,
    /// The weight of each operation in the current execution.
    weights: Vec<u32>,
    /// Whether schedules let the cluster [recover](recovery), so that more calls succeed.
    recovers: bool,
}

impl Calls {
    /// Prepares calls for a target with these [unused](modelfuzz_adapter::unused) kinds of choice.
    pub fn new(operations: Operations, unused: &[Kind]) -> Calls {
        Calls {
            operations,
            nodes: UNKNOWN_NODES,
            unused: unused.to_vec(),
            weights: Vec::new(),
            recovers: false,
        }
    }

    /// Lets schedules repair the cluster and wait for replies, if the ticks of the target
    /// [deliver messages](modelfuzz_adapter::Target::ticks_deliver_messages).
    pub fn with_recovery(self, ticks_deliver_messages: bool) -> Calls {
        Calls {
            recovers: ticks_deliver_messages,
            ..self
        }
    }

    /// Lets a chooser draw calls, if the target has operations.
    pub fn add_to_chooser(&self, chooser: Box<dyn Chooser>) -> Box<dyn Chooser> {
        if self.operations.is_empty() {
            return chooser;
        }

        let chooser = Box::new(WithCalls::new(chooser, self));
        if self.recovers {
            Box::new(Recovery::new(chooser))
        } else {
            chooser
        }
    }

    /// Lets a scheduler draw calls, if the target has operations. The scheduler must not look at
    /// the system.
    pub fn add_to_scheduler(&self, scheduler: Box<dyn Scheduler>) -> Box<dyn Scheduler> {
        if self.operations.is_empty() {
            return scheduler;
        }
        Box::new(WithCalls::new(scheduler, self))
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
        if !self.unused.contains(&choice.kind()) && rng.percent(50) {
            return choices.push(choice);
        }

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

/// A chooser or scheduler whose writes and reads become calls.
struct WithCalls<T> {
    inner: T,
    calls: Calls,
    /// The remaining calls that replace a write, in reverse order.
    rest: Vec<Choice>,
}

impl<T> WithCalls<T> {
    fn new(inner: T, calls: &Calls) -> WithCalls<T> {
        WithCalls {
            inner,
            calls: calls.clone(),
            rest: Vec::new(),
        }
    }
}

impl Scheduler for WithCalls<Box<dyn Scheduler>> {
    fn schedule(&mut self, rng: &mut Rng, length: usize) -> Schedule {
        self.calls.draw_weights(rng);

        let mut choices = Vec::new();
        for choice in self.inner.schedule(rng, length).0 {
            self.calls.push(&mut choices, choice, rng);
        }
        choices.truncate(length);

        if self.calls.recovers {
            recovery::end_with_repair(&mut choices, rng);
        }
        Schedule(choices)
    }

    fn learns(&self) -> bool {
        self.inner.learns()
    }
}

// A method that is not forwarded would silently get its default.
#[deny(clippy::missing_trait_methods)]
impl Chooser for WithCalls<Box<dyn Chooser>> {
    fn begin(&mut self, choices: usize, rng: &mut Rng) {
        self.rest.clear();
        self.calls.draw_weights(rng);
        self.inner.begin(choices, rng);
    }

    fn focus(&mut self, place: Place) {
        self.inner.focus(place);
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

    /// Returns a lower cost, because cheap calls take the place of many expensive choices.
    fn relative_cost(&self) -> usize {
        self.inner.relative_cost().div_ceil(2)
    }

    fn skipped(&mut self) {
        self.inner.skipped();
    }

    fn learns(&self) -> bool {
        self.inner.learns()
    }

    fn watches_messages(&self) -> bool {
        self.inner.watches_messages()
    }

    fn movement(&mut self, movement: &Movement) {
        self.inner.movement(movement);
    }

    fn event(&mut self, event: &Event) {
        self.inner.event(event);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use modelfuzz_adapter::operation::Operation;
    use modelfuzz_adapter::schedule::text::TextFormat;

    use super::*;
    use crate::scheduler::toy::Relay;
    use crate::scheduler::{Kinds, Outages, Random};

    #[test]
    fn schedulers_draw_each_operation_with_each_argument_on_each_node() {
        let operations = Operations::new([
            Operation::new("get").with("key", Range::keys(2)),
            Operation::new("never").with_weight(0),
            Operation::new("follow").with("leader", Range::Node),
        ])
        .unwrap();
        let unused = [Kind::Write, Kind::Read];
        let calls = Calls::new(operations.clone(), &unused);

        let three_nodes = Calls {
            nodes: 3,
            ..calls.clone()
        };
        let mut scheduler = three_nodes.add_to_scheduler(Box::new(Random::with_macros(10)));
        let mut chooser = calls.add_to_chooser(Box::new(Outages::new(&Kinds::default())));
        let mut drawn = [Vec::new(), Vec::new()];
        for seed in 0..50 {
            let rng = &mut Rng::new(seed);
            drawn[0].extend(scheduler.schedule(rng, 60).0);

            chooser.begin(60, rng);
            drawn[1].extend((0..60).map(|_| chooser.next(&Relay::new(3), rng)));
        }

        let format = TextFormat::from(operations);
        for mut choices in drawn {
            assert!(!choices.iter().any(|choice| unused.contains(&choice.kind())));

            choices.retain(|choice| choice.kind() == Kind::Call);
            let texts = BTreeSet::from_iter(choices.iter().map(|call| format.show(*call)));
            assert_eq!(texts.len(), 3 * (2 + 3), "{texts:?}");
        }
    }
}
