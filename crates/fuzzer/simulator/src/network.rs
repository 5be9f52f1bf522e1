//! The simulated network: one queue of messages for each ordered pair of distinct nodes.

use std::collections::VecDeque;

use modelfuzz_core::node::{NodeId, NodeSet};
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::system::PendingLinks;

/// The sender and the receiver of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Route {
    pub(crate) from: NodeId,
    pub(crate) to: NodeId,
}

/// A message in flight.
#[derive(Clone)]
struct Packet<M> {
    message: M,
    /// The message number. Messages are numbered from 1 as they are sent or duplicated.
    number: u64,
    /// The number of its sender's writes that must be durable before it leaves, unless it has left.
    awaited_writes: Option<u64>,
}

impl<M> Packet<M> {
    fn is_waiting(&self) -> bool {
        self.awaited_writes.is_some()
    }
}

#[derive(Clone)]
struct Link<M> {
    packets: VecDeque<Packet<M>>,
    /// The messages that have left the link, newest first, with their numbers. Those that cannot be copied
    /// are `None`.
    past: VecDeque<Option<(u64, M)>>,
    cut: bool,
}

/// All links. Self-links are always empty, and exist only to simplify indexing.
#[derive(Clone)]
pub(crate) struct Network<M> {
    nodes: u8,
    links: Vec<Link<M>>,
    /// The number of messages that were sent or copied so far.
    sent: u64,
}

impl<M> Network<M> {
    pub(crate) fn new(nodes: u8) -> Network<M> {
        let mut links = Vec::new();
        links.resize_with(usize::from(nodes).pow(2), || Link {
            packets: VecDeque::new(),
            past: VecDeque::new(),
            cut: false,
        });

        Network {
            nodes,
            links,
            sent: 0,
        }
    }

    /// Empties and heals every link.
    pub(crate) fn reset(&mut self) {
        self.sent = 0;
        for link in &mut self.links {
            link.packets.clear();
            link.past.clear();
            link.cut = false;
        }
    }

    fn index(&self, route: Route) -> usize {
        debug_assert!(route.from.0 < self.nodes && route.to.0 < self.nodes);
        route.from.index() * usize::from(self.nodes) + route.to.index()
    }

    fn link(&self, route: Route) -> &Link<M> {
        &self.links[self.index(route)]
    }

    fn link_mut(&mut self, route: Route) -> &mut Link<M> {
        let index = self.index(route);
        &mut self.links[index]
    }

    fn links_from(&mut self, from: NodeId) -> impl Iterator<Item = &mut Link<M>> {
        let nodes = usize::from(self.nodes);
        self.links.iter_mut().skip(from.index() * nodes).take(nodes)
    }

    /// Returns whether the link exists and holds a message that is waiting for the sender's disk.
    pub(crate) fn has_waiting(&self, route: Route) -> bool {
        route.to.0 < self.nodes && self.link(route).packets.iter().any(Packet::is_waiting)
    }

    /// Appends a message to its link and returns its number. If there is no such link, the message
    /// is lost.
    pub(crate) fn send(
        &mut self,
        route: Route,
        message: M,
        awaited_writes: Option<u64>,
    ) -> Option<u64> {
        if route.to == route.from || route.to.0 >= self.nodes {
            return None;
        }

        self.sent += 1;
        let packet = Packet {
            message,
            number: self.sent,
            awaited_writes,
        };
        self.link_mut(route).packets.push_back(packet);
        Some(self.sent)
    }

    /// Adds every non-empty link that is not cut to `pending`.
    pub(crate) fn list_pending(&self, pending: &mut PendingLinks) {
        for (from, links) in (0..).zip(self.links.chunks(usize::from(self.nodes))) {
            for (to, link) in (0..).zip(links) {
                if !link.packets.is_empty() && !link.cut {
                    let numbers = link.packets.iter().map(|packet| packet.number);
                    pending.push(NodeId(from), NodeId(to), numbers);
                }
            }
        }
    }

    /// Returns the number of the message that was sent or copied last.
    pub(crate) fn newest(&self) -> u64 {
        self.sent
    }

    /// Returns a number for a message that passes no link.
    pub(crate) fn take_number(&mut self) -> u64 {
        self.sent += 1;
        self.sent
    }

    /// Returns the receivers and numbers of the messages waiting for `from`'s disk.
    pub(crate) fn waiting(&self, from: NodeId) -> Vec<(NodeId, u64)> {
        let mut waiting = Vec::new();
        for to in (0..self.nodes).map(NodeId) {
            for packet in &self.link(Route { from, to }).packets {
                if packet.is_waiting() {
                    waiting.push((to, packet.number));
                }
            }
        }
        waiting
    }

    /// Returns the number of messages in a link.
    pub(crate) fn len(&self, route: Route) -> usize {
        self.link(route).packets.len()
    }

    /// Returns the side of the current partition that does not contain the first node.
    pub(crate) fn side(&self) -> Option<NodeSet> {
        let from = NodeId(0);
        let others = (1..self.nodes).map(NodeId);
        let side = NodeSet::from_iter(others.filter(|&to| self.is_cut(Route { from, to })));
        side.resolve(self.nodes)
    }

    /// Returns whether a partition cuts a link.
    pub(crate) fn is_cut(&self, route: Route) -> bool {
        self.link(route).cut
    }

    /// Returns the number of writes that the message `depth` places behind the head of a link waits for.
    pub(crate) fn awaited_writes(&self, route: Route, depth: usize) -> Option<u64> {
        self.link(route).packets[depth].awaited_writes
    }

    /// Releases the messages that wait for no more than the first `durable_writes` of `from`.
    pub(crate) fn release(&mut self, from: NodeId, durable_writes: u64) {
        for packet in self.links_from(from).flat_map(|link| &mut link.packets) {
            packet
                .awaited_writes
                .take_if(|writes| *writes <= durable_writes);
        }
    }

    /// Discards the messages waiting for `from`'s disk.
    pub(crate) fn discard_waiting(&mut self, from: NodeId) {
        for link in self.links_from(from) {
            link.packets.retain(|packet| !packet.is_waiting());
        }
    }

    /// Removes the message at the head of a link and returns it with its number.
    pub(crate) fn take(&mut self, route: Route) -> (u64, M) {
        let packets = &mut self.link_mut(route).packets;
        let packet = packets.pop_front().expect("the link holds a message");
        (packet.number, packet.message)
    }

    /// Records that a message has left its link, with a copy if it has one.
    pub(crate) fn remember(&mut self, route: Route, copy: Option<(u64, M)>) {
        let past = &mut self.link_mut(route).past;
        past.truncate(usize::from(Choice::MAX_AGE) - 1);
        past.push_front(copy);
    }

    /// Returns the number of remembered messages that have left a link.
    pub(crate) fn past_len(&self, route: Route) -> usize {
        self.link(route).past.len()
    }

    /// Copies the remembered message with this age, counted from 1. Returns the original's number, and the copy,
    /// which is now the [newest](Network::newest) message.
    pub(crate) fn copy_past(&mut self, route: Route, age: usize) -> Option<(u64, M)>
    where
        M: Clone,
    {
        let copy = self.link(route).past[age - 1].clone()?;
        self.sent += 1;
        Some(copy)
    }

    /// Returns the message at the head of a link.
    pub(crate) fn head(&self, route: Route) -> Option<&M> {
        Some(&self.link(route).packets.front()?.message)
    }

    /// Moves the message `depth` places behind the head of a link to its head.
    pub(crate) fn advance(&mut self, route: Route, depth: usize) {
        let packets = &mut self.link_mut(route).packets;
        let packet = packets.remove(depth).expect("the link holds the message");
        packets.push_front(packet);
    }

    /// Appends a copy of the message at the head of a link. Returns the original with its number.
    pub(crate) fn duplicate(&mut self, route: Route) -> (u64, &M)
    where
        M: Clone,
    {
        let copy = self.link(route).packets[0].message.clone();
        self.send(route, copy, None);

        let original = &self.link(route).packets[0];
        (original.number, &original.message)
    }

    /// Cuts the links between the two sides and heals all others. Returns whether this changed a
    /// link.
    pub(crate) fn partition(&mut self, side: NodeSet) -> bool {
        let nodes = usize::from(self.nodes);
        let side = |node: usize| side.contains(NodeId(node as u8));

        let mut changed = false;
        for (index, link) in self.links.iter_mut().enumerate() {
            // The quotient is the sender of the link, and the remainder is the receiver.
            let between = side(index / nodes) != side(index % nodes);
            changed |= between != link.cut;
            link.cut = between;
        }
        changed
    }

    /// Heals every link. Returns whether a link was cut.
    pub(crate) fn heal(&mut self) -> bool {
        let mut was_cut = false;
        for link in &mut self.links {
            was_cut |= link.cut;
            link.cut = false;
        }
        was_cut
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROUTE: Route = Route {
        from: NodeId(0),
        to: NodeId(1),
    };

    fn filled(messages: &[(char, bool)]) -> Network<char> {
        let mut network = Network::new(3);
        for (message, waiting) in messages {
            network.send(ROUTE, *message, waiting.then_some(1)).unwrap();
        }
        network
    }

    fn drained(mut network: Network<char>) -> String {
        (0..network.len(ROUTE))
            .map(|_| network.take(ROUTE).1)
            .collect()
    }

    #[test]
    fn a_link_keeps_the_order_of_messages() {
        assert_eq!(
            drained(filled(&[('a', false), ('b', false), ('c', false)])),
            "abc"
        );
    }

    #[test]
    fn advance_moves_one_message_to_the_head() {
        let mut network = filled(&[('a', false), ('b', false), ('c', false)]);

        network.advance(ROUTE, 2);
        assert_eq!(drained(network), "cab");
    }

    #[test]
    fn a_copy_goes_to_the_end() {
        let mut network = filled(&[('a', false), ('b', false)]);

        assert_eq!(network.duplicate(ROUTE), (1, &'a'));
        assert_eq!(drained(network), "aba");
    }

    #[test]
    fn only_waiting_messages_are_discarded() {
        let mut network = filled(&[('a', false), ('b', true), ('c', false), ('d', true)]);
        assert_eq!(network.awaited_writes(ROUTE, 1), Some(1));
        assert_eq!(network.awaited_writes(ROUTE, 2), None);

        network.discard_waiting(ROUTE.to);
        assert_eq!(network.len(ROUTE), 4);
        network.discard_waiting(ROUTE.from);
        assert_eq!(drained(network), "ac");
    }

    #[test]
    fn messages_are_numbered_as_they_are_sent_and_copied() {
        let mut network = filled(&[('a', false), ('b', true)]);
        assert_eq!(network.waiting(ROUTE.from), [(ROUTE.to, 2)]);
        network.duplicate(ROUTE);
        assert_eq!(network.newest(), 3);
        assert_eq!(network.take(ROUTE), (1, 'a'));

        let mut pending = PendingLinks::default();
        network.list_pending(&mut pending);
        assert_eq!(pending[0].messages, [2, 3]);

        network.reset();
        assert_eq!((network.newest(), network.len(ROUTE)), (0, 0));
    }

    #[test]
    fn released_messages_are_not_discarded() {
        let mut network = filled(&[('a', true), ('b', true)]);
        network.release(ROUTE.from, 1);
        network.discard_waiting(ROUTE.from);
        assert_eq!(drained(network), "ab");
    }

    #[test]
    fn a_partition_lasts_until_the_next_or_until_the_network_heals() {
        let between = |from, to| Route {
            from: NodeId(from),
            to: NodeId(to),
        };
        let mut network: Network<char> = Network::new(3);
        let side = |bits| NodeSet([bits, 0, 0, 0, 0, 0, 0]);
        assert!(network.partition(side(0b001)));
        assert!(
            network.is_cut(between(0, 1))
                && network.is_cut(between(2, 0))
                && !network.is_cut(between(1, 2))
        );

        assert!(
            !network.partition(side(0b110)),
            "the same partition changes nothing"
        );

        assert!(network.partition(side(0b100)));
        assert!(
            !network.is_cut(between(0, 1))
                && network.is_cut(between(2, 0))
                && network.is_cut(between(1, 2))
        );

        assert!(network.heal() && !network.heal());
        assert!(!network.is_cut(between(1, 2)));
    }

    #[test]
    fn a_message_without_a_link_is_lost() {
        let mut network = Network::new(2);
        for to in [0, 2, 255] {
            let route = Route {
                to: NodeId(to),
                ..ROUTE
            };
            assert_eq!(network.send(route, 'a', None), None);
        }

        assert!(network.links.iter().all(|link| link.packets.is_empty()));
    }
}
