//! Connections between nodes, for systems with [`Links::Connections`](super::Links::Connections).
//!
//! A connection is the pair of links between two nodes. Losing one message loses everything in
//! flight on it, and both nodes are notified of a new connection. Async nodes simulate TCP
//! themselves, and only need to know which machines are reachable.

use super::cluster::Cluster;
use super::network::Route;
use super::node::Node;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::trace::Trace;

impl<N: Node> Cluster<N> {
    /// Connects all nodes after their first start.
    pub(crate) fn connect_all(&mut self, trace: &mut Trace) {
        for id in self.running_ids() {
            for peer in self.running_ids() {
                if peer != id {
                    self.call(id, trace, |node, cx| node.connected(peer, cx));
                }
            }
        }
    }

    /// Breaks a link's connection, and reconnects the nodes if both are running.
    pub(crate) fn break_connection(&mut self, Route { from, to }: Route, trace: &mut Trace) {
        self.close(from, to, trace);

        if self.is_up(from) && self.is_up(to) {
            self.open(from, to, trace);
        }
    }

    /// Restarts a node, with a new connection to each running node.
    pub(crate) fn restart_connected(&mut self, id: NodeId, trace: &mut Trace) {
        for peer in (0..self.size()).map(NodeId) {
            self.close(id, peer, trace);
        }

        let peers = self.running_ids();
        self.start_again(id, trace);
        for peer in peers {
            self.open(id, peer, trace);
        }
    }

    fn close(&mut self, one: NodeId, other: NodeId, trace: &mut Trace) {
        // A sync may make a node send messages, which belong to the old connection.
        for id in [one, other] {
            if self.is_up(id) {
                self.sync_until_clean(id, trace);
            }
        }

        for (from, to) in [(one, other), (other, one)] {
            let route = Route { from, to };
            while self.holds(route, 1) {
                self.drop_next(route, trace);
            }
        }
    }

    fn open(&mut self, one: NodeId, other: NodeId, trace: &mut Trace) {
        self.call(one, trace, |node, cx| node.connected(other, cx));
        self.call(other, trace, |node, cx| node.connected(one, cx));
    }

    /// Notifies the nodes if a choice may have changed which machines are reachable.
    pub(crate) fn announce_network_change(&mut self, choice: Choice, trace: &mut Trace) {
        let is_change = matches!(
            choice,
            Choice::Crash { .. } | Choice::Restart { .. } | Choice::Partition { .. } | Choice::Heal
        );
        if is_change {
            self.announce_network(trace);
        }
    }

    /// Tells each node which machines are reachable.
    pub(crate) fn announce_network(&mut self, trace: &mut Trace) {
        if !self.hooks.has_kernel {
            return;
        }

        for from in self.running_ids() {
            let all = (0..self.size()).map(NodeId);
            let cut_off = Vec::from_iter(all.filter(|&to| self.network.is_cut(Route { from, to })));
            let network_changed = self.hooks.network_changed;
            self.call(from, trace, |node, cx| network_changed(node, &cut_off, cx));
        }
    }

    pub(crate) fn running_ids(&self) -> Vec<NodeId> {
        let ids = (0..self.size()).map(NodeId);
        ids.filter(|id| self.is_up(*id)).collect()
    }
}
