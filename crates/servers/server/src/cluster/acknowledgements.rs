//! Tells senders that their bytes have left their send buffers.
//!
//! Acknowledgements are not packets, so schedules never see them. They are delivered with a node's
//! next commands, and wake a node only if its send buffer is nearly full.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::protocol::{Command, Connection};

use super::network::End;
use super::{Cluster, MAX_ANSWERS};

/// Acknowledgements not yet delivered to a node's process.
#[derive(Clone, Debug, Default)]
pub(super) struct Acknowledgements {
    /// The number of bytes for each connection.
    counts: BTreeMap<Connection, u64>,
    /// The connections whose send buffers are nearly full.
    awaited: BTreeSet<Connection>,
}

impl Acknowledgements {
    pub(super) fn add(&mut self, connection: Connection, count: u64) {
        *self.counts.entry(connection).or_default() += count;
    }

    pub(super) fn await_next(&mut self, connection: Connection) {
        self.awaited.insert(connection);
    }

    /// Returns whether the process may be waiting for one of the acknowledgements.
    pub(super) fn are_awaited(&self) -> bool {
        self.awaited
            .iter()
            .any(|connection| self.counts.contains_key(connection))
    }

    pub(super) fn move_to(&mut self, commands: &mut Vec<Command>) {
        while let Some((connection, count)) = self.counts.pop_first() {
            self.awaited.remove(&connection);
            commands.push(Command::Acknowledged { connection, count });
        }
    }
}

impl Cluster {
    /// Queues a receiver's acknowledgement for the other end of the connection.
    pub(super) fn handle_acknowledgement(
        &mut self,
        id: NodeId,
        connection: Connection,
        count: u64,
    ) {
        if let Some(sender) = self.network.peer(End::node(id, connection)) {
            let node = &mut self.nodes[sender.host.index()];
            node.acknowledgements.add(sender.id, count);
        }
    }

    /// Wakes the nodes whose send buffers have space again.
    pub(super) fn run_senders(&mut self, trace: &mut Trace) {
        for _ in 0..MAX_ANSWERS {
            let mut nodes = (0..).map(NodeId).zip(&self.nodes);
            match nodes.find(|(id, node)| node.acknowledgements.are_awaited() && self.can_run(*id))
            {
                Some((id, _)) => self.run_alone(id, [], trace),
                None => return,
            }
        }
    }
}
