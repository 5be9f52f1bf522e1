//! Messages that the spec sends and the code does not.
//!
//! A node that waits for its disk may still send them, so they are carried over to its next report.

use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{Trigger, Waiting};
use modelfuzz_tla::fast::{Kind, Word};

use super::Context;
use super::actions::action_of;
use super::diff::kind_of;
use super::goal::{Candidate, Goal, MAX_SENT, tick_off};
use super::network::{Packet, Route};
use crate::model::failures;

/// The receiver of a spec message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Addressee {
    Sender,
    OtherNode,
    /// A process that the simulation does not have, such as a client.
    Environment,
    /// The message names no receiver, as in most Paxos specs.
    Anyone,
}

/// A message that only the spec has sent so far.
#[derive(Clone, Debug)]
pub(super) struct Omission {
    pub sender: NodeId,
    /// The fingerprint of the message, which stays valid when states are moved.
    pub fingerprint: u64,
    route: Route,
    addressee: Addressee,
    /// The failure signature.
    pub detail: Rc<str>,
    /// The position of the known failure that accepts it, if any.
    pub accepted: Option<usize>,
    /// Whether the node should have sent it by now.
    pub is_due: bool,
}

impl Omission {
    pub fn is(&self, context: &Context<'_>, packet: &Packet) -> bool {
        self.route == packet.route
            && self.fingerprint == context.evaluator.fingerprint(packet.content)
    }

    /// Returns whether no further step of the node can make up for it.
    pub fn is_final(&self) -> bool {
        self.is_due && self.addressee == Addressee::OtherNode
    }
}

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

        if let Some(name) = &self.reported.locality.destination
            && let Some(receiver) = comparer.field(packet.content, name.as_str())
        {
            return comparer.node(receiver).map_or(Addressee::Environment, of);
        }

        match packet.route {
            [Some(one), Some(other)] if Some(one) == self.actor => of(other),
            [Some(one), _] => of(one),
            _ => self.guess_addressee(context, packet.content),
        }
    }

    /// Guesses the receiver from the nodes in a message: the only one besides the sender.
    fn guess_addressee(&self, context: &Context<'_>, content: Word) -> Addressee {
        // A number may look like a node by chance.
        let parts = context
            .evaluator
            .parts(content)
            .iter()
            .filter(|part| part.to_int().is_none());
        let nodes = Vec::from_iter(parts.filter_map(|part| context.comparer().node(*part)));

        match nodes
            .iter()
            .filter(|node| Some(**node) == self.actor)
            .count()
        {
            2 if nodes.len() == 2 => Addressee::Sender,
            own @ (0 | 1) if nodes.len() == own + 1 => Addressee::OtherNode,
            _ => Addressee::Anyone,
        }
    }

    /// Returns whether the code must send a message. One without a receiver may be meant for the sender
    /// itself, like a proposer's own vote, unless the node sends nothing at all.
    fn must_send(&self, addressee: Addressee) -> bool {
        addressee == Addressee::OtherNode
            || (addressee == Addressee::Anyone && self.sent.is_empty())
    }

    /// Describes a message that an action sends and the report lacks, if that is a difference.
    pub fn omission(
        &self,
        context: &Context<'_>,
        packet: &Packet,
        action: &str,
    ) -> Option<Omission> {
        let evaluator = &*context.evaluator;
        let addressee = self.addressee(context, packet);
        let clears_slot =
            context.matcher.network?.has_slots && evaluator.kind(packet.content) != Kind::Record;
        if self.report.trigger == Trigger::Unknown || clears_slot || !self.must_send(addressee) {
            return None;
        }

        let mut fields = Vec::new();
        if evaluator.kind(packet.content) == Kind::Record {
            for (at, value) in evaluator.parts(packet.content).iter().enumerate() {
                fields.extend(
                    evaluator
                        .text(evaluator.key(packet.content, at))
                        .zip(evaluator.name(*value)),
                );
            }
        }

        let kind = kind_of(fields).unwrap_or_else(|| "message".to_owned());
        let signature = failures::signature(format!(
            "the code omits the {kind} that {} sends",
            action_of(action)
        ));
        let accepted = context.matcher.known.position(&signature);
        Some(Omission {
            sender: self.actor?,
            fingerprint: evaluator.fingerprint(packet.content),
            route: packet.route,
            addressee,
            detail: signature.detail.into(),
            accepted,
            is_due: accepted.is_none() && self.report.waiting == Waiting::No,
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
        let mut omitted = Vec::new();
        for mut omission in earlier.iter().cloned() {
            if Some(omission.sender) == self.actor {
                let Some(packet) = packets.iter().find(|packet| omission.is(context, packet))
                else {
                    continue;
                };

                // A message that a set already contains does not count as unsent.
                let counts_copies = context.matcher.network.is_some_and(|it| it.counts_copies);
                let mut all = u128::MAX;
                let unsent = if counts_copies {
                    &mut start.unsent
                } else {
                    &mut all
                };

                let is_sent = tick_off(context, packet, self.sent, unsent);
                let has_crashed = self.fault.is_some();
                if is_sent || has_crashed || !self.must_send(omission.addressee) {
                    continue;
                }
                omission.is_due = omission.accepted.is_none()
                    && self.report.waiting != Waiting::SinceEarlierReport;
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
