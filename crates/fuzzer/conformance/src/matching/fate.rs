//! What has happened to the code's copies of a spec message.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{FaultAction, Message, StateReport, Trigger, Waiting};

use super::Context;
use super::history::Entry;
use super::network::Packet;

/// The history of the messages in the code that match one spec message.
#[derive(Clone, Copy, Debug, Default)]
pub struct Fate {
    pub senders: Nodes,
    /// The senders that have sent one to a node other than themselves.
    pub remote_senders: Nodes,
    /// The nodes that have received one in an earlier report.
    pub receivers: Nodes,
    /// Those of them that have been waiting for their disk ever since.
    pub waiting: Nodes,
    /// The nodes that have sent one, or received one from a correct node, and have not crashed since.
    pub holders: Nodes,
    pub in_flight: i64,
    /// The number of copies that the code has sent again, and the spec has not.
    pub extra: i64,
    /// The number of copies that the network has lost without the spec knowing.
    pub vanished: i64,
}

/// A bit set of nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Nodes(u64);

impl Nodes {
    pub fn has(self, node: Option<NodeId>) -> bool {
        node.is_some_and(|node| self.0 & 1 << node.0 != 0)
    }

    pub fn has_only(self, node: Option<NodeId>) -> bool {
        self.has(node) && self.0.is_power_of_two()
    }

    fn set(&mut self, node: NodeId, is_member: bool) {
        self.0 = self.0 & !(1 << node.0) | u64::from(is_member) << node.0;
    }
}

impl Fate {
    pub fn was_sent(&self) -> bool {
        self.senders != Nodes::default()
    }

    /// Adds what an explained report has done with the message.
    pub fn add_entry(&mut self, context: &Context<'_>, packet: &Packet, entry: &Entry) {
        self.add(context, packet, &entry.report, entry.is_undone);

        if entry.extra_copies != 0 && !entry.is_undone {
            for (index, message) in entry.report.sent.iter().enumerate() {
                let is_extra = entry.extra_copies & 1 << index != 0;
                self.extra += i64::from(is_extra && packet.matches(context.comparer(), message));
            }
        }
    }

    /// Adds what a report does with the message. A power failure may have undone its sends.
    pub fn add(
        &mut self,
        context: &Context<'_>,
        packet: &Packet,
        report: &StateReport,
        is_undone: bool,
    ) {
        let matches = |message: &&Message| packet.matches(context.comparer(), message);

        for message in report.sent.iter().filter(|_| !is_undone).filter(matches) {
            self.senders.set(message.from, true);
            self.holders.set(message.from, true);
            if message.from != message.to {
                self.remote_senders.set(message.from, true);
            }
            self.in_flight += 1;
        }

        match &report.trigger {
            Trigger::Duplicated(messages) => {
                self.in_flight += messages.iter().filter(matches).count() as i64;
            }
            Trigger::Lost(messages) => {
                let lost = messages.iter().filter(matches).count() as i64;
                self.in_flight -= lost;
                if !context.matcher.models(FaultAction::Loss) {
                    self.vanished += lost;
                }
            }
            Trigger::Received(messages) => {
                for message in messages.iter().filter(matches) {
                    self.receivers.set(message.to, true);
                    self.waiting.set(message.to, true);
                    self.in_flight -= 1;

                    // A faulty node has no reports.
                    if context.matcher.is_faulty(message.from) {
                        self.senders.set(message.from, true);
                    } else {
                        self.holders.set(message.to, true);
                    }
                }
            }
            Trigger::Crash => {
                for node in report.nodes.iter().filter_map(|state| state.node.to_node()) {
                    self.holders.set(node, false);
                }
            }
            _ => {}
        }

        // After a crash, the node may recover an input from its disk.
        if report.waiting == Waiting::No && !matches!(report.trigger, Trigger::Crash) {
            for node in report.nodes.iter().filter_map(|state| state.node.to_node()) {
                self.waiting.set(node, false);
            }
        }
    }
}
