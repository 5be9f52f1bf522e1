//! Candidates: spec states, each with the part of a report that its path explains.

use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::Message;
use modelfuzz_tla::fast::{StateRef, Word};
use smallvec::SmallVec;

use super::Context;
use super::network::Packet;

/// The maximum number of spec messages in one report.
pub(super) const MAX_SENT: usize = u128::BITS as usize;

/// One of the [`Goal::inputs`], with the spec messages that match it.
pub(super) type Input<'a> = (&'a Message, Vec<Packet>);

/// A spec state that the search has reached, and how much of the report its path explains.
#[derive(Clone)]
pub struct Candidate<'a> {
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
    /// The report's messages that the code has sent before. Sending them is optional, but preferred.
    pub resent: u128,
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
    /// Whether a request action has taken the report's call.
    pub has_request: bool,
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
pub enum Sequel {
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
        self.missing() == 0
            && self.hints_left == 0
            && self.lost() <= self.may_lose
            && self.distances.iter().all(|(distance, _)| *distance == 0)
            && self.due().is_none()
    }

    /// Returns the messages that the spec must still send.
    pub fn missing(&self) -> u128 {
        self.unsent & !self.resent
    }

    /// Returns the messages that the code has sent again, and the spec has not.
    pub fn extra_copies(&self) -> u128 {
        self.unsent & self.resent
    }

    /// Counts the inputs that are lost if the path ends here.
    pub fn lost(&self) -> u32 {
        (self.perishable & !self.handled).count_ones()
    }

    /// Counts the fields, messages and events that are unexplained.
    pub fn mismatches(&self) -> usize {
        let fields = self.distances.iter().filter(|(distance, _)| *distance > 0);
        fields.count()
            + self.missing().count_ones() as usize
            + self.hints_left
            + usize::from(self.due().is_some())
    }

    /// Counts the inputs and messages that a match need not explain, and that the path has not.
    pub fn loose_ends(&self) -> usize {
        self.unhandled + (self.maybe_unsent | self.extra_copies()).count_ones() as usize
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

/// The receiver of a spec message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Addressee {
    Sender,
    OtherNode,
    /// A process that the simulation does not have, such as a client.
    Environment,
    /// The message names no receiver, as in most Paxos specs.
    Anyone,
}

impl Addressee {
    /// Returns whether the message must pass through the simulated network.
    pub fn is_remote(self) -> bool {
        matches!(self, Addressee::OtherNode | Addressee::Anyone)
    }
}

/// A message that only the spec has sent so far. No node but its sender can handle it.
#[derive(Clone, Debug)]
pub struct Omission {
    pub sender: NodeId,
    /// The message's [`Packet::key`].
    pub key: u64,
    pub addressee: Addressee,
    pub kind: Rc<str>,
    /// The failure signature.
    pub detail: Rc<str>,
    /// The position of the known failure that accepts it, if any.
    pub accepted: Option<usize>,
    /// Whether the node need never send it: it is accepted, its kind is declared as unsent, or the node has
    /// crashed.
    pub is_excused: bool,
    /// Whether the node should have sent it by now.
    pub is_due: bool,
}

impl Omission {
    /// Returns whether no further step of the node can make up for it.
    pub fn is_final(&self) -> bool {
        self.is_due && self.addressee == Addressee::OtherNode
    }
}

/// What the acting node would send if it released its outbox now.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Staged {
    /// Those of the report's messages, as a bit set.
    pub expected: u128,
    /// The number of messages that the code sends in a later report.
    pub foreseen: u8,
    /// The number of other messages that the node might handle itself.
    pub loopback: u8,
    /// The number of the remaining messages.
    pub surplus: u8,
    /// Whether they would enter a queue, so that their order matters.
    pub is_queued: bool,
}

impl Staged {
    /// Counts the messages for other nodes that the code does not send in this report.
    pub fn postponed(self) -> u8 {
        self.foreseen.saturating_add(self.surplus)
    }
}
