//! Draws the operations and arguments of calls.
//!
//! ```text
//! call n2 0 x2    becomes    call n2 put key=key1
//!                            call n2 failover
//! ```
//!
//! Schedulers decide when and where clients act, for example just before a crash. [`Calls`] decides
//! what they ask for.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{Domain, Habits, Operation, Operations};
use modelfuzz_core::schedule::{Call, Choice, NodeRef, Rng};
use modelfuzz_core::system::System;

use super::arguments::Arguments;
use super::sessions::{STATEMENTS_PER_CALL, Sessions, is_end};
use super::{Effect, Scheduler, one_of};

/// Per-execution multipliers for an operation's weight. As in swarm testing, some executions omit
/// an operation that would mask the effects of others.
const FACTORS: [u32; 6] = [0, 1, 2, 2, 2, 6];

/// The percentage of executions that use a small subset of the operations, regardless of weight.
/// Executions have few calls, so two rare operations would otherwise seldom occur together.
const SUBSET_PERCENT: u8 = 50;

/// The smallest and the largest number of operations that are drawn for a subset.
const MIN_SUBSET: usize = 2;
const MAX_SUBSET: usize = 4;

/// The percentage of later calls in a burst that go to a random node.
const OTHER_NODE_PERCENT: u8 = 50;

/// Sets what a request should prefer and avoid, given the position of its operation.
pub type Steering = Box<dyn Fn(usize, &mut Habits)>;

/// Fills in a scheduler's [placeholder calls](Choice::calls).
///
/// [`Calls::add_to`] suits most targets. The other methods are for a policy that steers the calls.
pub struct Calls {
    operations: Operations,
    /// The cluster size.
    nodes: u8,
    /// The weight of each operation in the current execution.
    weights: Vec<u32>,
    sessions: Option<Sessions>,
    arguments: Arguments,
    /// Whether an argument is part of an earlier result.
    needs_results: bool,
    steering: Option<Steering>,
    /// The remaining calls of a burst, in reverse order.
    rest: Vec<Choice>,
}

impl Calls {
    /// Prepares calls of these operations.
    pub fn new(operations: Operations) -> Calls {
        Calls {
            sessions: Sessions::of(&operations),
            needs_results: operations.iter().any(Operation::needs_result),
            operations,
            nodes: 1,
            weights: Vec::new(),
            arguments: Arguments::default(),
            steering: None,
            rest: Vec::new(),
        }
    }

    /// Wraps a scheduler so that its calls are filled in.
    pub fn add_to(self, inner: Box<dyn Scheduler>) -> Box<dyn Scheduler> {
        Box::new(WithCalls { inner, calls: self })
    }

    /// Influences the requests that are drawn from a grammar.
    pub fn steer(&mut self, steering: Steering) {
        self.steering = Some(steering);
    }

    /// Prepares an execution. Its weights must be drawn or set before the first call.
    pub fn begin(&mut self, rng: &mut Rng) {
        self.rest.clear();
        self.arguments = Arguments::new(rng);
        self.sessions = Sessions::of(&self.operations);
    }

    /// Returns a scheduler's next choice, with the operation and arguments if it is a call.
    pub fn next(
        &mut self,
        scheduler: &mut dyn Scheduler,
        system: &dyn System,
        rng: &mut Rng,
    ) -> Choice {
        if self.rest.is_empty() {
            let choice = scheduler.next(system, rng);
            self.nodes = system.nodes();

            let mut rest = std::mem::take(&mut self.rest);
            self.push(&mut rest, choice, rng);
            rest.reverse();
            self.rest = rest;
        }
        self.rest.pop().expect("each choice has a replacement")
    }

    /// Notes which calls have returned, so that later calls can use their results.
    pub fn observe(&mut self, effect: Effect<'_>) {
        if let Effect::Event(event) = effect
            && self.needs_results
        {
            self.arguments.observe(event);
        }
    }

    /// Sets each operation's weight in this execution. At least one must be positive.
    pub fn set_weights(&mut self, weights: Vec<u32>) {
        self.weights = weights;
    }

    /// Draws each operation's weight in this execution.
    pub fn draw_weights(&mut self, rng: &mut Rng) {
        let mut candidates = Vec::from_iter(0..self.operations.len());
        candidates.retain(|position| self.operations[*position].weight > 0);
        if candidates.len() > MAX_SUBSET && rng.percent(SUBSET_PERCENT) {
            return self.draw_subset(candidates, rng);
        }

        self.weights.clear();
        while self.weights.iter().all(|weight| *weight == 0) {
            self.weights.clear();
            for operation in self.operations.iter() {
                // Without commits, the other statements would never be checked.
                let factor = one_of(FACTORS, rng).max(is_end(operation).into());
                self.weights.push(operation.weight * factor);
            }
        }
    }

    /// Gives equal weights to a few of the candidates, and to the operations that they need.
    fn draw_subset(&mut self, mut candidates: Vec<usize>, rng: &mut Rng) {
        self.weights = vec![0; self.operations.len()];
        for _ in 0..rng.within(MIN_SUBSET, MAX_SUBSET) {
            self.select(candidates.swap_remove(rng.below(candidates.len())), rng);
        }

        // Data loss is detectable only if something is written.
        self.select_one(Operation::has_fresh_argument, rng);
    }

    /// Adds an operation to the subset, with the operations that it needs.
    fn select(&mut self, position: usize, rng: &mut Rng) {
        self.weights[position] = 1;

        let all = self.operations.clone();
        for (_, range) in &all[position].arguments {
            if let Domain::Result { operations, .. } = range {
                self.select_one(|other| operations.contains(&other.name), rng);
            }
        }
        if all[position].has_session() {
            self.select_one(is_end, rng);
        }
    }

    /// Adds one of the operations that fit, unless the subset already has one.
    fn select_one(&mut self, fits: impl Fn(&Operation) -> bool, rng: &mut Rng) {
        let mut weights = Vec::new();
        for (operation, selected) in self.operations.iter().zip(&self.weights) {
            if fits(operation) && *selected > 0 {
                return;
            }
            weights.push(if fits(operation) { operation.weight } else { 0 });
        }

        if let Some(position) = rng.weighted(weights) {
            self.select(position, rng);
        }
    }

    /// Appends a choice, or the calls that replace it.
    fn push(&mut self, choices: &mut Vec<Choice>, choice: Choice, rng: &mut Rng) {
        let Choice::Call { node, call } = choice else {
            return choices.push(choice);
        };

        let mut count = call.count;
        if self.operations.are_predefined() {
            return choices.push(self.draw_batch(node, count, rng));
        }
        if self.sessions.is_some() {
            count = count.saturating_mul(STATEMENTS_PER_CALL);
        }

        choices.push(self.draw(node, rng));
        for _ in 1..count {
            let is_other = rng.percent(OTHER_NODE_PERCENT);
            let node = if is_other { NodeRef(rng.byte()) } else { node };
            choices.push(self.draw(node, rng));
        }
    }

    /// Draws one read, or a batch of writes. These have no arguments to vary, so a single choice can
    /// fill a log and leave the rest of the schedule for faults.
    fn draw_batch(&mut self, node: NodeRef, count: u8, rng: &mut Rng) -> Choice {
        let mut call = self.draw_call(rng);
        if self.operations[usize::from(call.operation)].has_fresh_argument() {
            call.count = count;
        }
        Choice::Call { node, call }
    }

    fn draw(&mut self, node: NodeRef, rng: &mut Rng) -> Choice {
        let node = NodeRef(node.0 % self.nodes);
        loop {
            let call = self.draw_call(rng);
            let operation = &self.operations[usize::from(call.operation)];

            let sessions = self.sessions.as_mut();
            if sessions.is_none_or(|sessions| sessions.accept(operation, call, rng)) {
                return Choice::Call { node, call };
            }
        }
    }

    fn draw_call(&mut self, rng: &mut Rng) -> Call {
        let position = rng.weighted(self.weights.iter().copied());
        let position = position.expect("an operation has a weight");

        if let Some(steering) = &self.steering {
            steering(position, &mut self.arguments.habits);
        }

        let mut call = Call::of(position);
        let operation = &self.operations[position];
        self.arguments.draw(operation, &mut call, self.nodes, rng);
        call
    }
}

/// A scheduler whose calls are filled in.
struct WithCalls {
    inner: Box<dyn Scheduler>,
    calls: Calls,
}

// A method that is not forwarded would silently fall back to its default.
#[deny(clippy::missing_trait_methods)]
impl Scheduler for WithCalls {
    fn begin(&mut self, choices: usize, focus: Option<NodeId>, rng: &mut Rng) {
        self.calls.draw_weights(rng);
        self.calls.begin(rng);
        self.inner.begin(choices, focus, rng);
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        self.calls.next(&mut *self.inner, system, rng)
    }

    fn observe(&mut self, effect: Effect<'_>) {
        self.calls.observe(effect);
        self.inner.observe(effect);
    }

    fn watches_lines(&self) -> bool {
        self.inner.watches_lines()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use modelfuzz_core::schedule::ChoiceKind;
    use modelfuzz_core::schedule::text::TextFormat;

    use super::*;
    use crate::scheduler::toy::Relay;
    use crate::scheduler::{Kinds, Random, Swarm};

    #[test]
    fn schedulers_draw_each_operation_with_each_argument_on_each_node() {
        let operations = Operations::new([
            Operation::new("get").with("key", Domain::keys(2)),
            Operation::new("never").with_weight(0),
            Operation::new("follow").with("leader", Domain::Node),
        ])
        .unwrap();

        let schedulers: [Box<dyn Scheduler>; 2] = [
            Box::new(Random::with_macros(10)),
            Box::new(Swarm::new(3, &Kinds::default())),
        ];
        let drawn = schedulers.map(|scheduler| {
            let mut scheduler = Calls::new(operations.clone()).add_to(scheduler);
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
            choices.retain(|choice| choice.kind() == ChoiceKind::Call);
            let texts = BTreeSet::from_iter(choices.iter().map(|call| format.show(*call)));
            assert_eq!(texts.len(), 3 * (2 + 3), "{texts:?}");
        }
    }

    #[test]
    fn rare_operations_meet_and_get_the_results_that_they_need() {
        let rare = |name| Operation::new(name).with_weight(1);
        let mut operations = vec![
            rare("grant"),
            rare("revoke").with("lease", Domain::result("grant", "")),
            rare("compact"),
            Operation::new("never").with_weight(0),
        ];
        operations.extend(["a", "b", "c", "d"].map(|name| Operation::new(name).with_weight(100)));
        let mut calls = Calls::new(Operations::new(operations).unwrap());

        let mut meetings = 0;
        let rng = &mut Rng::new(1);
        for _ in 0..1000 {
            calls.draw_weights(rng);
            let drawn = BTreeSet::from_iter((0..10).map(|_| calls.draw_call(rng).operation));

            assert!(!drawn.contains(&3));
            meetings += usize::from(drawn.is_superset(&BTreeSet::from([0, 1, 2])));
        }
        assert!(meetings > 45, "{meetings}");
    }

    #[test]
    fn most_commits_follow_a_statement_of_their_session() {
        let with_session = |name| Operation::new(name).with("session", Domain::keys(3));
        let read = with_session("read").with("key", Domain::keys(1));
        let operations = Operations::new([read, with_session("commit").with_weight(20)]);
        let mut scheduler =
            Calls::new(operations.unwrap()).add_to(Box::new(Random::with_macros(0)));

        let (mut useful, mut useless) = (0, 0);
        for seed in 0..50 {
            let rng = &mut Rng::new(seed);
            scheduler.begin(200, None, rng);

            let mut running = BTreeSet::new();
            let mut has_reads = false;
            for _ in 0..200 {
                let Choice::Call { call, .. } = scheduler.next(&Relay::new(3), rng) else {
                    continue;
                };

                if call.operation == 0 {
                    has_reads = true;
                    running.insert(call.arguments[0]);
                } else if running.remove(&call.arguments[0]) {
                    useful += 1;
                } else if has_reads {
                    useless += 1;
                }
            }
        }
        assert!(useful > 2 * useless, "{useful} and {useless}");
    }
}
