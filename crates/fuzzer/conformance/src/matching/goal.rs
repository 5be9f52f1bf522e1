//! What a search must reach, and how close a candidate state is to that.

use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{FaultAction, Message, StateReport, Trigger};
use modelfuzz_core::trace::Value;
use modelfuzz_tla::EvalError;
use smallvec::SmallVec;

use super::candidate::{Candidate, MAX_SENT, Sequel, Staged};
use super::focus::{Effort, Focus};
use super::history::{Hint, Hypothesis};
use super::network::{Packet, find_packets};
use super::reported::{Part, Reported};
use super::{Context, Flaw};

/// A state report, resolved against the spec.
pub struct Goal<'a> {
    pub report: &'a StateReport,
    pub reported: &'a Reported,
    pub focus: &'a Focus,
    /// The steps that must be taken, in order.
    pub hints: &'a [Hint],
    /// The values to reach.
    pub fields: SmallVec<(&'a Part, &'a Value), 16>,
    /// The messages that the spec must send. Empty if there is no message variable.
    pub sent: &'a [Message],
    /// See [`Candidate::resent`].
    pub resent: u128,
    /// The messages that were received, lost or duplicated.
    pub inputs: &'a [Message],
    pub fault: Option<FaultAction>,
    /// The node that has acted, if there is exactly one.
    pub actor: Option<NodeId>,
}

impl<'a> Goal<'a> {
    pub fn new(
        context: &Context<'_>,
        report: &'a StateReport,
        reported: &'a Reported,
        hints: &'a [Hint],
        focus: &'a Focus,
    ) -> Goal<'a> {
        let mut fields: SmallVec<(&Part, &Value), _> = SmallVec::new();
        for state in &report.nodes {
            let parts = reported
                .parts
                .iter()
                .filter(|part| part.belongs_to(&state.node));
            fields.extend(parts.zip(state.fields.iter().map(|(_, value)| value)));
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
            focus,
            hints,
            fields,
            sent: if context.matcher.network.is_some() {
                &report.sent
            } else {
                &[]
            },
            resent: 0,
            inputs,
            fault: FaultAction::from_trigger(&report.trigger),
            actor,
        }
    }

    /// Rates a state from which the search starts.
    pub fn start(
        &self,
        context: &mut Context<'_>,
        (index, source): (usize, &Hypothesis),
        effort: Effort,
    ) -> Result<Candidate<'a>, EvalError> {
        let mut distances = SmallVec::with_capacity(self.fields.len());
        for (part, value) in &self.fields {
            let distance = context.read(part, source.checked.state, |comparer, word| {
                comparer.distance(value, word)
            })?;
            distances.push((distance, distance));
        }

        let is_node_fault = self
            .fault
            .is_some_and(|fault| !fault.affects_network() && context.matcher.models(fault));
        let mut start = Candidate {
            state: source.checked.state,
            source: index,
            step: None,
            cost: 0,
            hidden_cost: 0,
            distances,
            unsent: 0,
            resent: self.resent,
            maybe_unsent: 0,
            staged: Staged::default(),
            omitted: source.omitted.clone(),
            unhandled: usize::from(is_node_fault),
            handled: 0,
            effective: 0,
            perishable: 0,
            may_lose: 0,
            is_quiet: true,
            uses_earlier: false,
            is_overrun: false,
            has_request: false,
            inputs: Rc::default(),
            hints_left: self.hints.len(),
            loopback: Vec::new(),
            sequel: Sequel::Any,
            variant: source.variant,
            held: source.held,
        };

        if let Some(network) = context.matcher.network
            && self.sent.len() + self.inputs.len() + source.omitted.len() > 0
        {
            let packets = network.packets(context.comparer(), start.state);
            self.find_messages(context, &packets, effort, &mut start);
            if !source.omitted.is_empty() {
                self.carry_over(context, &source.omitted, &packets, &mut start);
            }
        }

        start.staged = self.staged(context, start.state, start.unsent)?;
        Ok(start)
    }

    /// Looks up the report's messages among those of the spec.
    fn find_messages(
        &self,
        context: &Context<'_>,
        packets: &[Packet],
        effort: Effort,
        start: &mut Candidate<'a>,
    ) {
        let network = context.matcher.network.expect("messages are compared");
        let comparer = context.comparer();
        let find = |message| find_packets(comparer, packets, message);

        // A route has no direction, so the packet that a node has received would otherwise
        // also pass for the one that it forwards.
        let mut received = Vec::new();
        for input in self.inputs.iter().filter(|_| network.has_routes) {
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
            start.unsent |= u128::from(is_new) << index;
            start.maybe_unsent |= u128::from(!is_new && network.has_routes) << index;
        }

        // A message that omits a field may fit hundreds in a bag, and the first one usually works.
        let is_lazy = effort == Effort::Greedy && network.counts_copies;
        let mut inputs = Vec::new();
        for message in self.inputs.iter().take(MAX_SENT) {
            let copies = self.inputs.iter().filter(|other| *other == message);
            let limit = if is_lazy { copies.count() } else { usize::MAX };
            let matching = Vec::from_iter(find(message).take(limit).copied());
            if let Some(first) = matching.first() {
                let is_copy = |it: &Packet| {
                    it.place != first.place && context.evaluator.same(it.content, first.content)
                };
                if !network.counts_copies && !network.has_slots && matching.iter().any(is_copy) {
                    context.matcher.flaw.set(Some(Flaw::AmbiguousMessage));
                }
                start.perishable |= u128::from(self.must_handle(context, first)) << inputs.len();
                inputs.push((message, matching));
            }
        }

        start.unhandled += inputs.len();
        start.inputs = inputs.into();
    }

    /// Returns the variables that the report's own fields show.
    pub fn own_variables(&self) -> u64 {
        self.fields
            .iter()
            .fold(0, |own, (part, _)| own | part.reads)
    }

    /// Returns the variables that a step must change to get closer.
    pub fn wanted_variables(&self, context: &Context<'_>, candidate: &Candidate<'_>) -> u64 {
        let mut wanted = 0;
        for ((part, _), (distance, _)) in self.fields.iter().zip(&candidate.distances) {
            if *distance > 0 {
                wanted |= part.reads;
            }
        }

        if candidate.unsent | candidate.maybe_unsent != 0 {
            wanted |= context.matcher.message_bit();
        }
        if candidate.unstaged() != 0 {
            wanted |= self.reported.outbox.variables;
        }
        wanted
    }
}
