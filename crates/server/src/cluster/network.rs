//! The network between processes: connections, and the bytes that are on their way.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;

use modelfuzz_adapter::node::NodeId;
use modelfuzz_loader::protocol::{Connection, Port, node_of};

/// One end of a connection: a host, and the number that it uses for the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct End {
    pub host: NodeId,
    pub id: Connection,
}

impl End {
    pub(crate) fn node(node: NodeId, id: Connection) -> End {
        End { host: node, id }
    }
}

/// Something on its way from one host to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Packet {
    /// A request to open a connection.
    Connect { from: SocketAddr, to: SocketAddr },
    /// The bytes of one write.
    Data(Vec<u8>),
    /// A datagram. It is the only packet of its stream.
    Datagram {
        from: SocketAddr,
        to: SocketAddr,
        bytes: Vec<u8>,
    },
    /// The sender will send no more bytes.
    Finish,
    /// The sender closed the connection.
    Close,
    /// The connection broke. The network has forgotten it, so the packet has the number that the
    /// receiver uses.
    Reset(Connection),
}

/// The packets that one end of a connection sent, oldest first, with their numbers.
#[derive(Clone, Debug)]
struct Stream {
    to: NodeId,
    packets: VecDeque<(u64, Packet)>,
}

impl Stream {
    /// Returns the number of the oldest packet. The network removes streams without packets.
    fn oldest(&self) -> u64 {
        self.packets[0].0
    }

    /// Returns whether the stream reports a broken connection. No fault may lose this report. The
    /// receiver would otherwise write to the connection for ever, which TCP does not allow.
    fn is_reset(&self) -> bool {
        matches!(self.packets[0], (_, Packet::Reset(_)))
    }
}

/// The network. Packets of one connection stay in order, those of different connections do not.
#[derive(Clone, Debug, Default)]
pub(crate) struct Network {
    /// The other end of each established connection.
    peers: BTreeMap<End, End>,
    /// The packets on their way, by sender.
    streams: BTreeMap<End, Stream>,
    /// The nodes that have ever listened on a port, by the number and whether it is UDP.
    ports: BTreeMap<(u16, bool), BTreeSet<NodeId>>,
    /// The number of servers. No partition separates a later node, which is the client program.
    servers: u8,
    /// The connection that delivers next, if this is not the one with the oldest packet.
    preferred: Option<End>,
    /// The current partition: one bit for the side of each node.
    pub sides: Option<u8>,
    /// The links that are cut in one direction, as sender and receiver.
    pub cut_links: BTreeSet<(NodeId, NodeId)>,
    /// The links from and to the client program whose packets wait.
    pub delayed: BTreeSet<(NodeId, NodeId)>,
    /// The number of packets so far.
    packets: u64,
    /// The number of accepted connections so far.
    connections: u64,
}

impl Network {
    pub(crate) fn new(servers: u8) -> Network {
        Network {
            servers,
            ..Network::default()
        }
    }

    /// Returns whether a `cut` or a partition stops the packets from one node to another.
    pub(crate) fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        if self.cut_links.contains(&(from, to)) {
            return true;
        }
        let Some(sides) = self.sides else {
            return false;
        };

        // There are only eight bits, so the ninth node is on the side of the first node.
        let side = |id: NodeId| (sides >> (id.0 % 8)) & 1;
        from.max(to).0 < self.servers && side(from) != side(to)
    }

    /// Ends the partition and each `cut`. Returns whether there was one.
    pub(crate) fn heal(&mut self) -> bool {
        self.sides.take().is_some() | !std::mem::take(&mut self.cut_links).is_empty()
    }

    /// Returns whether packets between a server and the client program wait.
    pub(crate) fn delays_client(&self, server: NodeId) -> bool {
        self.delayed
            .iter()
            .any(|(from, to)| [*from, *to].contains(&server))
    }

    /// Records that a node listens on a port.
    pub(crate) fn listen(&mut self, node: NodeId, port: Port) {
        self.ports
            .entry((port.address.port(), port.is_udp))
            .or_default()
            .insert(node);
    }

    /// Returns the node to which packets for an address go.
    ///
    /// All nodes share addresses such as 127.0.0.1. Packets for these addresses go to the node that
    /// listens or has listened on the port, unless several nodes use the port.
    pub(crate) fn owner(&self, is_udp: bool, to: SocketAddr) -> Option<NodeId> {
        if let Some(node) = node_of(to.ip()) {
            return Some(NodeId(node));
        }

        let nodes = self.ports.get(&(to.port(), is_udp))?;
        nodes.first().copied().filter(|_| nodes.len() == 1)
    }

    /// Returns a number for the end of a connection at the accepting side.
    pub(crate) fn new_connection(&mut self) -> Connection {
        self.connections += 1;
        // The servers number the connections that they open. The highest bit keeps both kinds of
        // number apart.
        1 << 63 | self.connections
    }

    /// Connects two ends.
    pub(crate) fn establish(&mut self, one: End, other: End) {
        self.peers.insert(one, other);
        self.peers.insert(other, one);
    }

    /// Returns the other end of a connection.
    pub(crate) fn peer(&self, end: End) -> Option<End> {
        self.peers.get(&end).copied()
    }

    /// Removes an established connection, for example when one side learns that it is closed.
    pub(crate) fn remove(&mut self, end: End) {
        if let Some(other) = self.peers.remove(&end) {
            self.peers.remove(&other);
        }
    }

    /// Puts a packet into the network, and returns its number.
    pub(crate) fn send(&mut self, from: End, to: NodeId, packet: Packet) -> u64 {
        self.packets += 1;
        let stream = self.streams.entry(from).or_insert_with(|| Stream {
            to,
            packets: VecDeque::new(),
        });
        stream.packets.push_back((self.packets, packet));
        self.packets
    }

    /// Returns the host to which an end sends its packets, unless the connection no longer exists.
    pub(crate) fn destination(&self, from: End) -> Option<NodeId> {
        // A packet follows earlier ones, even if the connection is not established yet.
        match self.streams.get(&from) {
            Some(stream) => Some(stream.to),
            None => self.peer(from).map(|peer| peer.host),
        }
    }

    /// Tells the other end of an established connection that this end is closed.
    fn close(&mut self, end: End) {
        if let Some(peer) = self.peer(end) {
            self.send(end, peer.host, Packet::Close);
        }
    }

    /// Returns the numbers of the packets from one host to another, oldest first.
    pub(crate) fn numbers(&self, from: NodeId, to: NodeId) -> Vec<u64> {
        let streams = self.streams_between(from, to);
        let mut numbers: Vec<u64> = streams
            .flat_map(|(_, stream)| stream.packets.iter().map(|(n, _)| *n))
            .collect();
        numbers.sort_unstable();
        numbers
    }

    /// Returns the connections that hold packets from one host to another, the one with the oldest
    /// packet first.
    fn ready(&self, from: NodeId, to: NodeId) -> Vec<End> {
        let mut streams: Vec<_> = self.streams_between(from, to).collect();
        streams.sort_unstable_by_key(|(_, stream)| stream.oldest());
        streams.into_iter().map(|(end, _)| *end).collect()
    }

    fn streams_between(&self, from: NodeId, to: NodeId) -> impl Iterator<Item = (&End, &Stream)> {
        // The map is sorted by host first, so this range contains all streams of the sender.
        let first = End { host: from, id: 0 };
        let last = End {
            host: from,
            id: Connection::MAX,
        };
        self.streams
            .range(first..=last)
            .filter(move |(_, stream)| stream.to == to)
    }

    /// Returns whether packets from one host to another are on their way.
    pub(crate) fn has_packets(&self, from: NodeId, to: NodeId) -> bool {
        self.streams_between(from, to).next().is_some()
    }

    /// Returns the number of connections that hold packets from one host to another.
    pub(crate) fn busy_connections(&self, from: NodeId, to: NodeId) -> usize {
        self.streams_between(from, to).count()
    }

    /// Lets another connection deliver next: the one that is `depth` places behind the first.
    pub(crate) fn prefer(&mut self, from: NodeId, to: NodeId, depth: usize) {
        self.preferred = Some(self.ready(from, to)[depth]);
    }

    /// Returns the connection that delivers the next packet from one host to another.
    pub(crate) fn next_end(&self, from: NodeId, to: NodeId) -> Option<End> {
        if let Some(end) = self.preferred
            && end.host == from
            && self.streams.get(&end).is_some_and(|stream| stream.to == to)
        {
            return Some(end);
        }
        self.ready(from, to).first().copied()
    }

    /// Takes the next packet from one host to another out of the network. Returns the sending end,
    /// the number of the packet, and the packet.
    pub(crate) fn take(&mut self, from: NodeId, to: NodeId) -> Option<(End, u64, Packet)> {
        let end = self.next_end(from, to)?;
        self.preferred = None;

        let stream = self.streams.get_mut(&end).expect("the end has a stream");
        let (number, packet) = stream.packets.pop_front().expect("no stream is empty");
        if stream.packets.is_empty() {
            self.streams.remove(&end);
        }
        Some((end, number, packet))
    }

    /// Returns the sender and receiver of the oldest packet between two nodes whose link works,
    /// and for which `counts` returns true.
    pub(crate) fn oldest(
        &self,
        counts: impl Fn(NodeId, NodeId) -> bool,
    ) -> Option<(NodeId, NodeId)> {
        let mut link = None;
        let mut oldest = u64::MAX;
        for (end, stream) in &self.streams {
            let (from, to) = (end.host, stream.to);
            if !self.is_cut(from, to)
                && !self.delayed.contains(&(from, to))
                && counts(from, to)
                && stream.oldest() < oldest
            {
                oldest = stream.oldest();
                link = Some((from, to));
            }
        }
        link
    }

    /// Breaks a connection: its packets are lost, and both ends learn that it is closed. Returns
    /// the lost packets with their numbers.
    pub(crate) fn cut(&mut self, end: End) -> Vec<(u64, Packet)> {
        if self.streams.get(&end).is_some_and(Stream::is_reset) {
            return Vec::new();
        }

        let peer = self.peer(end);
        self.remove(end);

        let mut lost = Vec::new();
        for (from, to) in [(Some(end), peer), (peer, Some(end))] {
            if let Some(stream) = from.and_then(|from| self.streams.remove(&from)) {
                lost.extend(stream.packets);
            }
            if let (Some(from), Some(to)) = (from, to) {
                self.send(from, to.host, Packet::Reset(to.id));
            }
        }
        lost
    }

    /// Lists the ends at one host of its connections to another host, also of those that the first
    /// host is still opening.
    pub(crate) fn ends_between(&self, one: NodeId, other: NodeId) -> BTreeSet<End> {
        let mut ends = BTreeSet::from_iter(self.ready(one, other));
        for (end, peer) in &self.peers {
            if (end.host, peer.host) == (one, other) {
                ends.insert(*end);
            }
        }
        ends
    }

    /// Loses all packets that a host has sent.
    pub(crate) fn lose_packets(&mut self, host: NodeId) {
        self.streams
            .retain(|end, stream| end.host != host || stream.is_reset());
    }

    /// Closes all connections of a host that crashed.
    pub(crate) fn crash(&mut self, host: NodeId) {
        // Nobody would complete or close a connection that the host has only begun to open.
        self.streams.retain(|end, stream| {
            let is_opening = matches!(stream.packets[0], (_, Packet::Connect { .. }));
            end.host != host || !is_opening
        });

        let ends: Vec<End> = self
            .peers
            .keys()
            .filter(|end| end.host == host)
            .copied()
            .collect();
        for end in ends {
            self.close(end);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: NodeId = NodeId(0);
    const B: NodeId = NodeId(1);

    /// Two connections from the first node to the second.
    fn network() -> (Network, End, End) {
        let mut network = Network::new(2);
        let ends = [1, 2].map(|id| End { host: A, id });
        for end in ends {
            let id = network.new_connection();
            network.establish(end, End { host: B, id });
        }
        (network, ends[0], ends[1])
    }

    fn data(text: &str) -> Packet {
        Packet::Data(text.as_bytes().to_vec())
    }

    #[test]
    fn packets_arrive_in_order_unless_another_connection_is_preferred() {
        let (mut network, first, second) = network();
        network.send(first, B, data("a"));
        network.send(second, B, data("b"));
        network.send(first, B, data("c"));
        assert_eq!(network.busy_connections(A, B), 2);

        network.prefer(A, B, 1);
        let order: Vec<Packet> = std::iter::from_fn(|| network.take(A, B))
            .map(|(_, _, packet)| packet)
            .collect();
        assert_eq!(order, [data("b"), data("a"), data("c")]);
    }

    #[test]
    fn both_ends_learn_that_a_connection_broke() {
        let (mut network, first, _) = network();
        network.send(first, B, data("lost"));

        let peer = network.peer(first).unwrap();
        assert_eq!(network.cut(first).len(), 1);
        assert_eq!(network.take(A, B).unwrap().2, Packet::Reset(peer.id));
        assert_eq!(network.take(B, A).unwrap().2, Packet::Reset(first.id));
    }

    #[test]
    fn no_fault_loses_the_notice_that_a_connection_broke() {
        let (mut network, first, _) = network();
        let peer = network.peer(first).unwrap();
        network.cut(first);

        assert_eq!(network.cut(peer), []);
        network.lose_packets(A);
        assert_eq!(network.take(A, B).unwrap().2, Packet::Reset(peer.id));
        assert_eq!(network.take(B, A).unwrap().2, Packet::Reset(first.id));
    }

    #[test]
    fn a_killed_process_has_sent_its_bytes_and_a_dead_machine_has_not() {
        for loses_packets in [false, true] {
            let (mut network, first, second) = network();
            network.send(first, B, data("sent"));
            if loses_packets {
                network.lose_packets(A);
            }
            network.crash(A);

            let arrived: Vec<Packet> = std::iter::from_fn(|| network.take(A, B))
                .map(|(_, _, packet)| packet)
                .collect();
            assert_eq!(arrived.contains(&data("sent")), !loses_packets);
            assert_eq!(
                arrived
                    .iter()
                    .filter(|packet| **packet == Packet::Close)
                    .count(),
                2
            );
            assert!(network.peer(second).is_some());
        }
    }

    #[test]
    fn a_shared_address_leads_to_the_only_node_with_the_port() {
        let mut network = Network::new(3);
        for (node, address) in [(0, "0.0.0.0:1"), (1, "0.0.0.0:1"), (1, "0.0.0.0:2")] {
            let address = address.parse().unwrap();
            network.listen(
                NodeId(node),
                Port {
                    is_udp: false,
                    address,
                    is_dual_stack: false,
                },
            );
        }

        let owner = |is_udp, to: &str| network.owner(is_udp, to.parse().unwrap());
        assert_eq!(owner(false, "127.0.0.1:2"), Some(NodeId(1)));
        assert_eq!(owner(true, "127.0.0.1:2"), None);
        assert_eq!(owner(false, "127.0.0.1:1"), None);
        assert_eq!(owner(false, "127.0.1.1:1"), Some(NodeId(0)));
    }
}
