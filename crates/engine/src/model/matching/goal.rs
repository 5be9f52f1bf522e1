//! What a search must reach, and how close a candidate state is to that.

use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{Message, StateReport, Trigger};
use modelfuzz_core::trace::Value;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::{StateRef, Word};

use super::Context;
use super::actions::FaultAction;
use super::fields::{Part, Reported};
use super::hints::Hint;
use super::network::{Route, Traffic};
use crate::model::frontier::CheckedState;

/// The maximum number of spec messages in one report.
pub(super) const MAX_SENT: usize = u128::BITS as usize;

/// A state report, resolved against the spec.
pub(super) struct Goal<'a> {
    pub report: &'a StateReport,
    pub reported: &'a Reported,
    /// The steps that must be taken, in order.
    pub hints: &'a [Hint],
    /// The values to reach.
    pub fields: Vec<(&'a Part, &'a Value)>,
    /// The parts that belong to other nodes, which no step may change.
    pub locked: Vec<&'a Part>,
    /// The messages that the spec must send. Empty if there is no message variable.
    pub sent: &'a [Message],
    /// The messages that were received, lost or duplicated.
    pub inputs: &'a [Message],
    pub fault: Option<FaultAction>,
    /// The node that has acted, if there is exactly one.
    pub actor: Option<NodeId>,
}

/// One of the [`Goal::inputs`], with the spec messages that match it.
pub(super) type Input<'a> = (&'a Message, Vec<Word>);

/// A spec state that the search has reached, and how much of the report its path explains.
#[derive(Clone)]
pub(super) struct Candidate<'a> {
    pub state: StateRef,
    /// The previous candidate's index, and the action that leads from there to here.
    pub step: Option<(usize, Rc<str>)>,
    /// The cost of the detours on the path.
    pub cost: usize,
    /// The part of the cost that was spent on changing hidden variables.
    pub hidden_cost: usize,
    /// The distance of each field, and the smallest one on the path.
    pub distances: Vec<(u64, u64)>,
    /// The messages that the spec has yet to send, as a bit set.
    pub unsent: u128,
    pub inputs: Rc<[Input<'a>]>,
    /// The number of inputs and faults that no step has handled yet.
    pub unhandled: usize,
    pub hints_left: usize,
    /// The messages that the path has sent, and that the node may have handled itself.
    pub loopback: Vec<Word>,
    /// Whether the last step only sent a message that the code did not. That is pointless unless the
    /// next step receives it.
    pub must_receive: bool,
    /// See [`CheckedState::variant`].
    pub variant: u64,
}

impl Candidate<'_> {
    /// Returns whether the path explains the report. The code is free to ignore its input.
    pub fn is_match(&self) -> bool {
        self.mismatches() == 0
    }

    /// Counts the fields, messages and events that are unexplained.
    pub fn mismatches(&self) -> usize {
        let fields = self.distances.iter().filter(|(distance, _)| *distance > 0);
        fields.count() + self.unsent.count_ones() as usize + self.hints_left
    }

    /// Returns whether a field or message matches here, but not in `other`.
    pub fn explains_more_than(&self, other: &Candidate<'_>) -> bool {
        let mut fields = self.distances.iter().zip(&other.distances);
        other.unsent & !self.unsent != 0
            || fields.any(|((own, _), (other, _))| *own == 0 && *other > 0)
    }

    pub fn distance(&self) -> u64 {
        let messages = u64::from(self.unsent.count_ones()) + self.unhandled as u64;
        let fields = self.distances.iter().map(|(distance, _)| *distance);
        fields.fold(messages, u64::saturating_add)
    }

    /// Returns the inputs that the next step may handle. A batch is handled in order.
    pub fn next_inputs(&self, counts_copies: bool) -> &[Input<'_>] {
        if !counts_copies {
            return &self.inputs;
        }

        let next = self.inputs.len().saturating_sub(self.unhandled);
        &self.inputs[next..self.inputs.len().min(next + 1)]
    }
}

/// What is known about a step apart from its states.
#[derive(Clone, Copy, Default)]
pub(super) struct StepKind {
    pub is_hinted: bool,
    /// Whether this is the spec's action for the fault in the report.
    pub is_fault: bool,
    /// Whether the action chose a message that the node has just received.
    pub reads_input: bool,
}

/// A step that may be part of the explanation.
pub(super) struct Step<'a> {
    pub candidate: Candidate<'a>,
    /// Whether the step sends expected messages and does nothing else.
    pub only_sends: bool,
    /// A hash of the spec messages that were taken for the code's.
    pub reading: u64,
}

/// What a step's [`Traffic`] means for the report.
#[derive(Default)]
struct Delivery {
    handles_input: bool,
    removes_other: bool,
    sends_other: bool,
    reading: u64,
}

impl<'a> Goal<'a> {
    pub fn new(
        context: &Context<'_>,
        report: &'a StateReport,
        reported: &'a Reported,
        hints: &'a [Hint],
    ) -> Goal<'a> {
        let mut fields = Vec::new();
        for state in &report.nodes {
            let parts = reported.parts.iter().filter(|part| part.node == state.node);
            fields.extend(parts.zip(state.fields.iter().map(|(_, value)| value)));
        }

        let mut locked = Vec::new();
        for part in &reported.parts {
            let has_acted = report.nodes.iter().any(|state| state.node == part.node);
            let is_shared = || {
                !part.is_entry
                    && fields
                        .iter()
                        .any(|(own, _)| own.observable == part.observable)
            };
            if !report.nodes.is_empty() && !has_acted && !is_shared() {
                locked.push(part);
            }
        }

        let inputs = match &report.trigger {
            Trigger::Received(inputs) | Trigger::Lost(inputs) | Trigger::Duplicated(inputs) => {
                &inputs[..]
            }
            _ => &[],
        };
        let actor = match &report.nodes[..] {
            [only] => only.node.to_node(),
            _ => None,
        };

        Goal {
            report,
            reported,
            hints,
            fields,
            locked,
            sent: if context.matcher.network.is_some() {
                &report.sent
            } else {
                &[]
            },
            inputs,
            fault: FaultAction::from_trigger(&report.trigger),
            actor,
        }
    }

    /// Rates a state from which the search starts.
    pub fn start(
        &self,
        context: &mut Context<'_>,
        source: &CheckedState,
    ) -> Result<Candidate<'a>, EvalError> {
        let mut distances = Vec::with_capacity(self.fields.len());
        for (part, value) in &self.fields {
            let distance = context.read(part, source.state, |comparer, word| {
                comparer.distance(value, word)
            })?;
            distances.push((distance, distance));
        }

        let mut unsent = 0;
        let mut inputs = Vec::new();
        if let Some(network) = context.matcher.network
            && self.sent.len() + self.inputs.len() > 0
        {
            let comparer = context.comparer();
            let packets = network.packets(comparer, source.state);
            let find = |message| {
                packets
                    .iter()
                    .filter(move |packet| packet.matches(comparer, message))
            };

            // A route has no direction, so the packet that a node has received would otherwise
            // also pass for the one that it forwards.
            let mut received = Vec::new();
            for input in self.inputs.iter().filter(|_| network.depth > 0) {
                if let [only] = Vec::from_iter(find(input))[..]
                    && only.route[0].is_some()
                    && input.from != input.to
                {
                    received.push(only);
                }
            }

            // Sending a message that a set already contains needs no step.
            for (index, message) in self.sent.iter().enumerate() {
                let is_received = |packet| message.from != message.to && received.contains(&packet);
                let is_new = network.counts_copies || find(message).all(is_received);
                unsent |= u128::from(is_new) << index;
            }

            for message in self.inputs {
                let contents = Vec::from_iter(find(message).map(|packet| packet.content));
                if !contents.is_empty() {
                    inputs.push((message, contents));
                }
            }
        }

        let is_node_fault = self
            .fault
            .is_some_and(|fault| !fault.affects_network() && context.matcher.models(fault));
        Ok(Candidate {
            state: source.state,
            step: None,
            cost: 0,
            hidden_cost: 0,
            distances,
            unsent,
            unhandled: inputs.len() + usize::from(is_node_fault),
            inputs: inputs.into(),
            hints_left: self.hints.len(),
            loopback: Vec::new(),
            must_receive: false,
            variant: source.variant,
        })
    }

    /// Rates a step from `parent` to `state`. Returns `None` if the step cannot be of any use.
    pub fn rate(
        &self,
        context: &mut Context<'_>,
        parent: &Candidate<'a>,
        state: StateRef,
        kind: StepKind,
    ) -> Result<Option<Step<'a>>, EvalError> {
        let changed = context.evaluator.changed_variables(parent.state, state);
        let changed = changed & self.reported.relevant;
        let mut next = Candidate {
            state,
            ..parent.clone()
        };

        let (mut is_nearest, mut is_nearer, mut is_further) = (false, false, false);
        for ((part, value), (distance, smallest)) in self.fields.iter().zip(&mut next.distances) {
            if part.reads & changed != 0 {
                let new =
                    context.read(part, state, |comparer, word| comparer.distance(value, word))?;
                is_nearest |= new < *smallest;
                is_nearer |= new < *distance;
                is_further |= new > *distance;
                (*distance, *smallest) = (new, new.min(*smallest));
            }
        }

        let mut traffic = Traffic::default();
        let mut delivery = Delivery::default();
        if let Some(network) = context.matcher.network {
            traffic = network.traffic(context.comparer(), parent.state, state);
            delivery = self.deliver(context, &traffic, network.counts_copies, &mut next);

            // Many specs never remove a message from their set.
            delivery.handles_input |= kind.reads_input && !network.counts_copies;
            delivery.removes_other &= !network.has_slots;
        }

        let is_network_fault = self.fault.is_some_and(FaultAction::affects_network);
        let handles = delivery.handles_input || (kind.is_fault && !is_network_fault);
        next.unhandled -= usize::from(handles && next.unhandled > 0);
        next.hints_left -= usize::from(kind.is_hinted);

        // A path has finitely many free steps: each one sets a record, or gets strictly closer.
        let is_progress = kind.is_hinted
            || next.unhandled < parent.unhandled
            || next.unsent != parent.unsent
            || is_nearest
            || (is_nearer && !is_further);
        let only_messages = changed & !context.matcher.message_bit() == 0;
        let is_queued = traffic
            .added
            .iter()
            .chain(&traffic.removed)
            .any(|packet| packet.is_queued);

        if !is_progress {
            if is_network_fault || (only_messages && traffic.added.is_empty() && !is_queued) {
                return Ok(None);
            }
            next.cost += if is_further { 2 } else { 1 };
            next.hidden_cost += usize::from(!is_further && changed & self.reported.hidden != 0);
        } else if delivery.removes_other && !kind.is_fault && !kind.is_hinted {
            next.cost += 1;
        }

        next.must_receive = !is_progress && only_messages && !traffic.added.is_empty();
        if next.must_receive {
            next.loopback = traffic.added.iter().map(|packet| packet.content).collect();
        }

        Ok(Some(Step {
            only_sends: only_messages
                && next.unsent != parent.unsent
                && traffic.removed.is_empty()
                && !delivery.sends_other
                && !is_queued,
            reading: delivery.reading,
            candidate: next,
        }))
    }

    /// Matches a step's messages with those in the report.
    fn deliver(
        &self,
        context: &Context<'_>,
        traffic: &Traffic,
        counts_copies: bool,
        next: &mut Candidate<'a>,
    ) -> Delivery {
        let comparer = context.comparer();
        let mut delivery = Delivery::default();

        let is_duplication = self.fault == Some(FaultAction::Duplication);
        let handled = if is_duplication {
            &traffic.added
        } else {
            &traffic.removed
        };
        for packet in handled {
            let mut inputs = next.next_inputs(counts_copies).iter();
            if inputs.any(|(message, _)| packet.matches(comparer, message)) {
                delivery.handles_input = true;
                delivery.reading = mix_route(delivery.reading, packet.route);
            } else {
                let is_own = |own: &Word| context.evaluator.same(*own, packet.content);
                match next.loopback.iter().position(is_own) {
                    Some(position) => _ = next.loopback.remove(position),
                    None => delivery.removes_other = true,
                }
            }
        }

        for packet in &traffic.added {
            let before = next.unsent;
            for (index, message) in self.sent.iter().enumerate() {
                // One element of a set stands for every message of a broadcast.
                let is_taken = counts_copies && next.unsent != before;
                if next.unsent & 1 << index != 0 && !is_taken && packet.matches(comparer, message) {
                    next.unsent &= !(1 << index);
                }
            }

            if next.unsent == before {
                delivery.sends_other = true;
            } else {
                let content = context.evaluator.fingerprint(packet.content);
                delivery.reading = mix_route(mix(delivery.reading, content), packet.route);
            }
            if next.unsent == before || !counts_copies {
                next.loopback.push(packet.content);
            }
        }
        delivery
    }

    /// Returns the variables that a step must change to get closer.
    pub fn wanted_variables(&self, context: &Context<'_>, candidate: &Candidate<'_>) -> u64 {
        let mut wanted = 0;
        for ((part, _), (distance, _)) in self.fields.iter().zip(&candidate.distances) {
            if *distance > 0 {
                wanted |= part.reads;
            }
        }

        if candidate.unsent != 0 {
            wanted |= context.matcher.message_bit();
        }
        wanted
    }
}

/// Adds a number to a hash.
pub(super) fn mix(hash: u64, number: u64) -> u64 {
    (hash.rotate_left(27) ^ number)
        .wrapping_add(1)
        .wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

fn mix_route(hash: u64, route: Route) -> u64 {
    route
        .iter()
        .flatten()
        .fold(hash, |hash, node| mix(hash, node.0.into()))
}
