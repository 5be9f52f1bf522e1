//! What a search must reach, and how close a candidate state is to that.

use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{FaultAction, Message, StateReport, Trigger};
use modelfuzz_core::trace::Value;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::{StateRef, Word};
use smallvec::SmallVec;

use super::fields::{Part, Reported};
use super::hints::Hint;
use super::history::Hypothesis;
use super::network::{Packet, find_packets};
use super::omissions::Omission;
use super::outbox::Staged;
use super::search::Effort;
use super::suspects::Focus;
use super::{Context, Flaw};

/// The maximum number of spec messages in one report.
pub(super) const MAX_SENT: usize = u128::BITS as usize;

/// A state report, resolved against the spec.
pub(super) struct Goal<'a> {
    pub report: &'a StateReport,
    pub reported: &'a Reported,
    pub focus: &'a Focus,
    /// The steps that must be taken, in order.
    pub hints: &'a [Hint],
    /// The values to reach.
    pub fields: SmallVec<(&'a Part, &'a Value), 16>,
    /// The parts that belong to other nodes, which no step may change.
    pub locked: SmallVec<&'a Part, 32>,
    /// The messages that the spec must send. Empty if there is no message variable.
    pub sent: &'a [Message],
    /// The messages that were received, lost or duplicated.
    pub inputs: &'a [Message],
    pub fault: Option<FaultAction>,
    /// The node that has acted, if there is exactly one.
    pub actor: Option<NodeId>,
}

/// One of the [`Goal::inputs`], with the spec messages that match it.
pub(super) type Input<'a> = (&'a Message, Vec<Packet>);

/// A spec state that the search has reached, and how much of the report its path explains.
#[derive(Clone)]
pub(super) struct Candidate<'a> {
    pub state: StateRef,
    /// The index of the state in the belief from which the path starts.
    pub source: usize,
    /// The previous candidate's index, and the action that leads from there to here.
    pub step: Option<(usize, Rc<str>)>,
    /// The cost of the detours on the path.
    pub cost: usize,
    /// The part of the cost that was spent on changing hidden variables.
    pub hidden_cost: usize,
    /// The distance of each field, and the smallest one on the path.
    pub distances: SmallVec<(u64, u64), 8>,
    /// The messages that the spec has yet to send, as a bit set.
    pub unsent: u128,
    /// The messages that a set seems to hold already, although it may belong to the opposite direction.
    /// Sending them is optional, but preferred.
    pub maybe_unsent: u128,
    pub staged: Staged,
    /// The messages that the spec has sent, but the code has not.
    pub omitted: Rc<Vec<Omission>>,
    pub inputs: Rc<[Input<'a>]>,
    /// The number of inputs and faults that no step has handled yet.
    pub unhandled: usize,
    /// The inputs that a step has handled, as a bit set.
    pub handled: u128,
    /// The inputs that a step has used to change a variable or to send a message.
    pub effective: u128,
    /// The inputs that are lost, rather than buffered, unless the path handles them.
    pub perishable: u128,
    /// How many inputs a match may lose.
    pub may_lose: u32,
    /// Whether the whole path could have preceded the delivery, because no report would show it.
    pub is_quiet: bool,
    /// Whether a step has used a message from an earlier report.
    pub uses_earlier: bool,
    /// Whether the path is a match, followed by steps that can be left to the report that needs them.
    pub is_overrun: bool,
    pub hints_left: usize,
    /// The messages that the path has sent, and that the node may have handled itself.
    pub loopback: Vec<Word>,
    pub sequel: Sequel,
    /// See [`Hypothesis::variant`].
    pub variant: u64,
    /// See [`Hypothesis::held`].
    pub held: u64,
}

/// What the next step must do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sequel {
    Any,
    /// Release a message that the node has staged for itself.
    Release,
    /// Receive the message that the node has just sent to itself. Sending it would otherwise be pointless.
    Receive,
    /// Use one of the report's inputs.
    Input,
}

impl Candidate<'_> {
    /// Returns whether the path explains the report.
    pub fn is_match(&self) -> bool {
        self.mismatches() == 0 && self.lost() <= self.may_lose
    }

    /// Counts the inputs that are lost if the path ends here.
    pub fn lost(&self) -> u32 {
        (self.perishable & !self.handled).count_ones()
    }

    /// Counts the fields, messages and events that are unexplained.
    pub fn mismatches(&self) -> usize {
        let fields = self.distances.iter().filter(|(distance, _)| *distance > 0);
        fields.count()
            + self.unsent.count_ones() as usize
            + self.hints_left
            + usize::from(self.due().is_some())
    }

    /// Counts the inputs and messages that a match need not explain, and that the path has not.
    pub fn loose_ends(&self) -> usize {
        self.unhandled + self.maybe_unsent.count_ones() as usize
    }

    /// Returns a message that the code should have sent by now.
    pub fn due(&self) -> Option<&Omission> {
        self.omitted.iter().find(|omission| omission.is_due)
    }

    /// Counts the messages that the code has yet to send.
    pub fn debts(&self) -> usize {
        self.omitted.iter().filter(|it| !it.is_excused).count()
    }

    /// Returns the report's messages that the spec has neither sent nor staged.
    pub fn unstaged(&self) -> u128 {
        self.unsent & !self.staged.expected
    }

    /// Returns whether a field is closer than in `other`, or a further message is explained.
    pub fn explains_more_than(&self, other: &Candidate<'_>) -> bool {
        let mut fields = self.distances.iter().zip(&other.distances);
        other.unstaged() & !self.unstaged() != 0 || fields.any(|((own, _), (other, _))| own < other)
    }

    pub fn distance(&self) -> u64 {
        let messages = u64::from(self.unstaged().count_ones()) + self.loose_ends() as u64;
        let fields = self.distances.iter().map(|(distance, _)| *distance);
        fields.fold(messages, u64::saturating_add)
    }

    /// Lists the inputs that the next step may use, with their positions. A message stays in a set when
    /// it is handled, so several steps may use it.
    pub fn usable_inputs(&self, counts_copies: bool) -> impl Iterator<Item = (usize, &Input<'_>)> {
        let all = self.inputs.iter().enumerate();
        all.filter(move |(at, _)| !counts_copies || self.handled & 1 << at == 0)
    }

    /// Returns the position of the input that is next if a batch is handled in order.
    pub fn next_input(&self) -> usize {
        (u128::BITS - self.handled.leading_zeros()) as usize
    }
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

        let mut locked = SmallVec::new();
        for part in &reported.parts {
            let has_acted = report
                .nodes
                .iter()
                .any(|state| part.belongs_to(&state.node));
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
            focus,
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

/// Clears the bits of the messages that a packet stands for, and returns whether there were any.
pub(super) fn tick_off(
    context: &Context<'_>,
    packet: &Packet,
    messages: &[Message],
    unsent: &mut u128,
) -> bool {
    let before = *unsent;
    for (index, message) in messages.iter().enumerate().take(MAX_SENT) {
        if *unsent & 1 << index != 0 && packet.matches(context.comparer(), message) {
            *unsent &= !(1 << index);

            // One element of a set stands for every message of a broadcast.
            if context.matcher.counts_copies() {
                break;
            }
        }
    }
    *unsent != before
}
