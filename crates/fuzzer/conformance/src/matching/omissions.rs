//! Messages that the spec sends and the code does not.
//!
//! A node that waits for its disk may still send them, so they are carried over to its next report.

use std::borrow::Cow;
use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{Exception, Trigger, Waiting};
use modelfuzz_tla::fast::{FastEvaluator, Kind, Word};

use super::Context;
use super::actions::action_of;
use super::candidate::{Addressee, Candidate, MAX_SENT, Omission, tick_off};
use super::goal::Goal;
use super::network::{Packet, kind_of};
use crate::failures;

/// The usual names for a message's receiver, for specs whose handlers do not reveal it.
const RECEIVER_FIELDS: [&str; 7] = [
    "to",
    "dst",
    "dest",
    "mdest",
    "destination",
    "receiver",
    "recipient",
];

impl Goal<'_> {
    pub fn addressee(&self, context: &Context<'_>, packet: &Packet) -> Addressee {
        let comparer = context.comparer();
        let of = |node| {
            if Some(node) == self.actor {
                Addressee::Sender
            } else {
                Addressee::OtherNode
            }
        };

        if let Some(receiver) = self.receiver(context, packet) {
            return comparer.node(receiver).map_or(Addressee::Environment, of);
        }

        // A node's own container may be its inbox, or hold what it has sent.
        let is_inbox = |owner| {
            Some(owner) != self.actor
                || !(self.reported.locality.has_sender_containers
                    || self.names_other_node(context, packet))
        };
        match packet.route {
            [Some(one), Some(other)] if Some(one) == self.actor => of(other),
            [Some(one), _] if is_inbox(one) => of(one),
            _ => self
                .broadcast_receiver(context, packet)
                .map_or(Addressee::Anyone, of),
        }
    }

    fn names_other_node(&self, context: &Context<'_>, packet: &Packet) -> bool {
        // A number may look like a node by chance.
        let parts = context.evaluator.parts(packet.content).iter();
        let mut nodes = parts
            .filter(|part| part.to_int().is_none())
            .filter_map(|part| context.comparer().node(*part));
        nodes.any(|node| Some(node) != self.actor)
    }

    /// Returns a packet's receiver if it differs in nothing else from a message that the code has sent.
    fn broadcast_receiver(&self, context: &Context<'_>, packet: &Packet) -> Option<NodeId> {
        let comparer = context.comparer();
        self.sent.iter().find_map(|message| {
            let [only] = &comparer.differences(&message.content, packet.content)[..] else {
                return None;
            };
            let receiver = *context.matcher.words.nodes.get(message.to.index())?;
            let is_receiver = comparer.matches(only.reported?, receiver);
            comparer.node(only.spec?).filter(|_| is_receiver)
        })
    }

    /// Returns the value of a message's field for its receiver, if it has one.
    pub fn receiver(&self, context: &Context<'_>, packet: &Packet) -> Option<Word> {
        let comparer = context.comparer();
        if let Some(name) = &self.reported.locality.destination {
            return comparer.field(packet.content, name.as_str());
        }

        let mut values = RECEIVER_FIELDS
            .iter()
            .filter_map(|name| comparer.field(packet.content, name));
        values.find(|value| comparer.node(*value).is_some())
    }

    /// Ticks off the report's messages that a packet stands for, and returns whether the code has sent it.
    pub fn is_sent(&self, context: &Context<'_>, packet: &Packet, unsent: &mut u128) -> bool {
        let comparer = context.comparer();
        let is_ticked = tick_off(context, packet, self.sent, unsent);

        // In a set, another element may already have passed for the same message.
        if !is_ticked && context.matcher.counts_copies() {
            return false;
        }

        // A field that is only known by its name may be the end of a longer route.
        let is_certain = self.reported.locality.destination.is_some();
        let receiver = self.receiver(context, packet).filter(|_| is_certain);
        let receiver = receiver.and_then(|receiver| comparer.node(receiver));

        let mut sent = self
            .sent
            .iter()
            .filter(|message| receiver.is_none_or(|node| node == message.to));
        sent.any(|message| packet.matches(comparer, message))
    }

    /// Describes a message that an action sends and the report lacks, if that is a difference.
    pub fn omission(
        &self,
        context: &Context<'_>,
        packet: &Packet,
        action: &str,
        has_handled_input: bool,
    ) -> Option<Omission> {
        let evaluator = &*context.evaluator;
        let addressee = self.addressee(context, packet);
        let clears_slot =
            context.matcher.network?.has_slots && evaluator.kind(packet.content) != Kind::Record;
        if self.report.trigger == Trigger::Unknown || clears_slot || !addressee.is_remote() {
            return None;
        }

        let kind = packet.kind(evaluator);
        let signature = failures::signature(format!(
            "the code omits the {kind} that {} sends",
            action_of(action)
        ));
        let accepted = context.matcher.known.position(&signature);

        // If the node has handled its input and sent nothing, this is most likely the missing reply, even if
        // it may keep that kind of message to itself at other times.
        let is_reply = has_handled_input && self.sent.is_empty();
        let is_excused = accepted.is_some()
            || (!is_reply && context.matcher.has_exception(Exception::Unsent, &kind));
        Some(Omission {
            sender: self.actor?,
            key: packet.key(evaluator),
            addressee,
            kind: kind.into(),
            detail: signature.detail.into(),
            accepted,
            is_excused,
            is_due: !is_excused && self.report.waiting == Waiting::No,
        })
    }

    /// Carries over the earlier omissions that the report does not settle. `packets` are the spec's messages.
    pub fn carry_over(
        &self,
        context: &Context<'_>,
        earlier: &[Omission],
        packets: &[Packet],
        start: &mut Candidate<'_>,
    ) {
        let keys = Vec::from_iter(packets.iter().map(|packet| packet.key(context.evaluator)));

        let mut omitted = Vec::with_capacity(earlier.len());
        for mut omission in earlier.iter().cloned() {
            if Some(omission.sender) == self.actor {
                let Some(position) = keys.iter().position(|key| *key == omission.key) else {
                    continue;
                };

                if self.is_sent(context, &packets[position], &mut start.unsent) {
                    continue;
                }

                // A crash discards the messages that were waiting for the disk.
                omission.is_excused |= self.fault.is_some();
                omission.is_due =
                    !omission.is_excused && self.report.waiting != Waiting::SinceEarlierReport;
            }
            omitted.push(omission);
        }

        // Accepted omissions are only kept in case the node sends them later after all.
        while omitted.len() > MAX_SENT
            && let Some(oldest) = omitted.iter().position(|it| it.accepted.is_some())
        {
            omitted.remove(oldest);
        }
        start.omitted = Rc::new(omitted);
    }
}

impl Packet {
    /// Returns a name such as `Vote`, or just `message`.
    pub fn kind<'e>(&self, evaluator: &'e FastEvaluator) -> Cow<'e, str> {
        let values = evaluator.parts(self.content).iter();
        let kind = match evaluator.kind(self.content) {
            Kind::Seq => values
                .take(1)
                .find_map(|first| evaluator.text(*first))
                .map(Cow::from),
            Kind::Record => kind_of(values.enumerate().filter_map(|(at, value)| {
                let field = evaluator.text(evaluator.key(self.content, at))?;
                Some((field, evaluator.name(*value)?))
            })),
            _ => None,
        };
        kind.unwrap_or("message".into())
    }
}
