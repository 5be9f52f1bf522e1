//! Ordering constraints derived from timestamps.

use modelfuzz_tla::hash::{Map, stable128};

use super::Request;

/// A call or an item that the search must place in an order.
#[derive(Clone, Debug, Default)]
pub(crate) struct TimedStep {
    /// The step of the model.
    pub request: Request,
    /// The earliest time at which the step can take effect.
    pub called: u64,
    /// The latest time, which must not be before `called`. A step without this time is *optional*:
    /// it may take effect at any later time, or never. All other steps are *required*.
    pub returned: Option<u64>,
    /// The client. Clients are numbered from 0.
    pub client: Option<usize>,
    /// Whether the step only follows the earlier steps of its client, instead of all earlier steps.
    pub is_sequential: bool,
    /// Whether the step is a stream item. It then only follows the previous step of the list.
    pub is_item: bool,
    /// Whether the step leaves every state unchanged.
    pub is_read: bool,
    /// A request that is possible in every state from which this step can still happen.
    pub later: Option<Request>,
}

/// The required steps for one client or all clients, sorted by return time.
#[derive(Debug, Default)]
pub(super) struct Queue {
    pub steps: Vec<usize>,
    /// The required steps waiting on this queue, as sorted `(steps awaited, step)` pairs.
    pub waiting: Vec<(usize, usize)>,
}

/// An optional step.
#[derive(Debug)]
pub(super) struct Optional {
    pub step: usize,
    /// A queue, and the number of its steps that must come first.
    pub waits_for: (usize, usize),
    /// The index of an optional step that does the same and is possible at least as early.
    pub twin: Option<usize>,
}

/// Steps with their ordering constraints. Each step must follow a prefix of one queue.
#[derive(Debug)]
pub(crate) struct Plan {
    pub(super) steps: Vec<TimedStep>,
    /// The queue of all clients, and then one queue for each client.
    pub(super) queues: Vec<Queue>,
    /// Each required step's positions in the first queue and in its client's queue.
    pub(super) positions: Vec<[usize; 2]>,
    /// A random number for each step. Their XOR identifies a set of steps.
    pub(super) hashes: Vec<u128>,
    pub(super) optional: Vec<Optional>,
    /// Whether any step has [`TimedStep::later`].
    pub(super) looks_ahead: bool,
    /// The number of remaining steps whose [`TimedStep::later`] each state must allow.
    pub conditions: usize,
    /// For each step, further required steps that must come first.
    pub(super) follows: Vec<Vec<usize>>,
    /// Whether a rejection needs the longest order. Otherwise the search ends each path as soon as a
    /// condition is false.
    pub needs_longest: bool,
}

impl Plan {
    /// Computes the constraints. The search tries earlier steps of the list first.
    pub fn new(steps: Vec<TimedStep>, follows: Vec<Vec<usize>>) -> Plan {
        let mut plan = Plan {
            queues: vec![Queue::default()],
            positions: vec![[0; 2]; steps.len()],
            hashes: (0..steps.len() as u64)
                .map(|step| stable128(&step.to_le_bytes()))
                .collect(),
            optional: Vec::new(),
            looks_ahead: steps.iter().any(|step| step.later.is_some()),
            conditions: 1,
            needs_longest: true,
            steps,
            follows,
        };

        plan.fill_queues();
        plan.add_constraints();
        plan
    }

    /// Returns the request of a step.
    pub fn request(&self, step: usize) -> Request {
        self.steps[step].request
    }

    /// Returns whether a step still waits for one of the steps in [`Plan::follows`].
    pub(super) fn must_wait(&self, step: usize, is_done: &[bool]) -> bool {
        self.follows[step].iter().any(|earlier| !is_done[*earlier])
    }

    fn fill_queues(&mut self) {
        let mut required: Vec<usize> = (0..self.steps.len()).collect();
        required.retain(|step| self.steps[*step].returned.is_some());
        required.sort_by_key(|step| self.steps[*step].returned);

        let clients = self.steps.iter().filter_map(|step| step.client).max();
        self.queues
            .resize_with(clients.map_or(1, |last| last + 2), Queue::default);

        for (position, step) in required.iter().copied().enumerate() {
            self.positions[step][0] = position;
            if let Some(client) = self.steps[step].client {
                let queue = &mut self.queues[client + 1].steps;
                self.positions[step][1] = queue.len();
                queue.push(step);
            }
        }
        self.queues[0].steps = required;
    }

    fn add_constraints(&mut self) {
        let mut optional = Vec::new();
        for (index, step) in self.steps.iter().enumerate() {
            if step.is_item {
                continue;
            }

            let (queue, count) = self.predecessors(step);
            if step.returned.is_some() {
                self.queues[queue].waiting.push((count, index));
            } else if !step.is_read {
                optional.push((step.called, index, (queue, count)));
            }
        }

        for queue in &mut self.queues {
            queue.waiting.sort_unstable();
        }

        optional.sort_unstable();
        let mut last = Map::default();
        for (index, (_, step, waits_for)) in optional.into_iter().enumerate() {
            let kind = (self.steps[step].request, waits_for.0);
            let twin = last.get(&kind).copied();

            // With further predecessors, this step may not be possible when a later one is.
            if self.follows[step].is_empty() {
                last.insert(kind, index);
            }
            self.optional.push(Optional {
                step,
                waits_for,
                twin,
            });
        }
    }

    /// Returns a queue, and the number of its steps that must come before a step.
    fn predecessors(&self, step: &TimedStep) -> (usize, usize) {
        let queue = match (step.is_sequential, step.client) {
            (false, _) => 0,
            (true, Some(client)) => client + 1,
            (true, None) => return (0, 0),
        };

        let is_earlier = |other: &usize| self.steps[*other].returned < Some(step.called);
        (queue, self.queues[queue].steps.partition_point(is_earlier))
    }

    /// Returns the queues that contain a required step, each with the step's position.
    pub(super) fn places(&self, step: usize) -> impl Iterator<Item = (usize, usize)> {
        let [overall, own] = self.positions[step];
        let of_client = self.steps[step].client.map(|client| (client + 1, own));
        [(0, overall)].into_iter().chain(of_client)
    }
}

impl Queue {
    /// Returns the steps that wait for exactly `count` steps of this queue.
    pub fn released_by(&self, count: usize) -> impl Iterator<Item = usize> {
        let first = self.waiting.partition_point(|(needed, _)| *needed < count);
        let waiting = self.waiting[first..].iter();
        waiting.map_while(move |(needed, step)| (*needed == count).then_some(*step))
    }
}
