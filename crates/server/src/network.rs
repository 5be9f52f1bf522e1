//! The network between server processes and clients: connections, and the bytes that are on their
//! way.

use std::collections::{BTreeMap, VecDeque};

use modelfuzz_adapter::node::NodeId;

/// A server process, or the clients of all executions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Host {
    Node(NodeId),
    Client,
}

/// One end of a connection: a host, and the number that it uses for the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct End {
    pub host: Host,
    pub id: u32,
}

impl End {
    pub(crate) fn node(node: NodeId, id: u32) -> End {
        End {
            host: Host::Node(node),
            id,
        }
    }

    pub(crate) fn client(id: u32) -> End {
        End {
            host: Host::Client,
            id,
        }
    }
}

/// Something on its way from one host to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Packet {
    /// A request to open a connection to a port.
    Connect(u16),
    /// Bytes that a host sent while it handled one message.
    Data(Vec<u8>),
    /// The sender closed the connection, or the connection broke.
    Close,
}

/// The packets that one end of a connection sent, oldest first, with their numbers.
#[derive(Clone, Debug)]
struct Stream {
    to: Host,
    packets: VecDeque<(u64, Packet)>,
}

impl Stream {
    /// Returns the number of the oldest packet. The network removes streams without packets.
    fn oldest(&self) -> u64 {
        self.packets[0].0
    }
}

/// The network. Packets of one connection stay in order, those of different connections do not.
#[derive(Clone, Debug, Default)]
pub(crate) struct Network {
    /// The other end of each established connection.
    peers: BTreeMap<End, End>,
    /// The packets on their way, by sender.
    streams: BTreeMap<End, Stream>,
    /// The node that listens, or last listened, on each port.
    ports: BTreeMap<u16, NodeId>,
    /// The connection that delivers next, if this is not the one with the oldest packet.
    preferred: Option<End>,
    /// The current partition: one bit for the side of each node.
    pub sides: Option<u8>,
    /// The number of packets so far.
    packets: u64,
    /// The number of accepted connections so far.
    connections: u32,
}

impl Network {
    /// Returns whether two nodes are on different sides of a partition.
    pub(crate) fn is_cut(&self, one: NodeId, other: NodeId) -> bool {
        let Some(sides) = self.sides else {
            return false;
        };

        // There are only eight bits, so the ninth node is on the side of the first node.
        let side = |id: NodeId| (sides >> (id.0 % 8)) & 1;
        side(one) != side(other)
    }

    /// Records that a node listens on a port.
    pub(crate) fn listen(&mut self, node: NodeId, port: u16) {
        self.ports.insert(port, node);
    }

    /// Returns the node that listens, or last listened, on a port.
    pub(crate) fn owner(&self, port: u16) -> Option<NodeId> {
        self.ports.get(&port).copied()
    }

    /// Returns a number for the end of a connection at the accepting side.
    pub(crate) fn new_connection(&mut self) -> u32 {
        self.connections += 1;
        // The servers number the connections that they open. The highest bit keeps both kinds of
        // number apart.
        1 << 31 | self.connections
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

    pub(crate) fn leads_to_client(&self, end: End) -> bool {
        self.peer(end).is_some_and(|peer| peer.host == Host::Client)
    }

    /// Removes an established connection, for example when one side learns that it is closed.
    pub(crate) fn remove(&mut self, end: End) {
        if let Some(other) = self.peers.remove(&end) {
            self.peers.remove(&other);
        }
    }

    /// Puts a packet into the network. Returns its number, or `None` if it cannot arrive anywhere.
    pub(crate) fn send(&mut self, from: End, packet: Packet) -> Option<u64> {
        let to = match (&packet, self.streams.get(&from)) {
            // The packet follows earlier ones, even if the connection is not established yet.
            (_, Some(stream)) => stream.to,
            (Packet::Connect(port), None) => Host::Node(self.owner(*port)?),
            (_, None) => self.peer(from)?.host,
        };

        self.packets += 1;
        let stream = self.streams.entry(from).or_insert_with(|| Stream {
            to,
            packets: VecDeque::new(),
        });
        stream.packets.push_back((self.packets, packet));
        Some(self.packets)
    }

    /// Returns the host to which an end of a connection has sent packets that are on their way.
    pub(crate) fn destination(&self, from: End) -> Option<Host> {
        self.streams.get(&from).map(|stream| stream.to)
    }

    /// Returns the numbers of the packets from one host to another, oldest first.
    pub(crate) fn numbers(&self, from: Host, to: Host) -> Vec<u64> {
        let streams = self.streams_between(from, to);
        let mut numbers: Vec<u64> = streams
            .flat_map(|(_, stream)| stream.packets.iter().map(|(n, _)| *n))
            .collect();
        numbers.sort_unstable();
        numbers
    }

    /// Returns the connections that hold packets from one host to another, the one with the oldest
    /// packet first.
    fn ready(&self, from: Host, to: Host) -> Vec<End> {
        let mut streams: Vec<_> = self.streams_between(from, to).collect();
        streams.sort_unstable_by_key(|(_, stream)| stream.oldest());
        streams.into_iter().map(|(end, _)| *end).collect()
    }

    fn streams_between(&self, from: Host, to: Host) -> impl Iterator<Item = (&End, &Stream)> {
        // The map is sorted by host first, so this range contains all streams of the sender.
        let first = End { host: from, id: 0 };
        let last = End {
            host: from,
            id: u32::MAX,
        };
        self.streams
            .range(first..=last)
            .filter(move |(_, stream)| stream.to == to)
    }

    /// Returns whether packets from one host to another are on their way.
    pub(crate) fn has_packets(&self, from: Host, to: Host) -> bool {
        self.streams_between(from, to).next().is_some()
    }

    /// Returns the number of connections that hold packets from one host to another.
    pub(crate) fn busy_connections(&self, from: Host, to: Host) -> usize {
        self.streams_between(from, to).count()
    }

    /// Lets another connection deliver next: the one that is `depth` places behind the first.
    pub(crate) fn prefer(&mut self, from: Host, to: Host, depth: usize) {
        self.preferred = Some(self.ready(from, to)[depth]);
    }

    /// Returns the connection that delivers the next packet from one host to another.
    pub(crate) fn next_end(&self, from: Host, to: Host) -> Option<End> {
        if let Some(end) = self.preferred
            && end.host == from
            && self.destination(end) == Some(to)
        {
            return Some(end);
        }
        self.ready(from, to).first().copied()
    }

    /// Takes the next packet from one host to another out of the network. Returns the sending end,
    /// the number of the packet, and the packet.
    pub(crate) fn take(&mut self, from: Host, to: Host) -> Option<(End, u64, Packet)> {
        let end = self.next_end(from, to)?;
        self.preferred = None;

        let stream = self.streams.get_mut(&end).expect("the end has a stream");
        let (number, packet) = stream.packets.pop_front().expect("no stream is empty");
        if stream.packets.is_empty() {
            self.streams.remove(&end);
        }
        Some((end, number, packet))
    }

    /// Returns the sender and receiver of the oldest packet between two nodes whose link works.
    pub(crate) fn oldest(&self) -> Option<(NodeId, NodeId)> {
        let mut link = None;
        let mut oldest = u64::MAX;
        for (end, stream) in &self.streams {
            if let (Host::Node(from), Host::Node(to)) = (end.host, stream.to)
                && !self.is_cut(from, to)
                && stream.oldest() < oldest
            {
                oldest = stream.oldest();
                link = Some((from, to));
            }
        }
        link
    }

    /// Breaks a connection: its packets are lost, and both ends learn that it is closed. Returns
    /// the lost packets.
    pub(crate) fn cut(&mut self, end: End) -> Vec<u64> {
        let mut lost = Vec::new();
        for end in [Some(end), self.peer(end)].into_iter().flatten() {
            if let Some(stream) = self.streams.remove(&end) {
                lost.extend(stream.packets.iter().map(|(number, _)| *number));
            }
            self.send(end, Packet::Close);
        }
        lost
    }

    /// Closes all connections of a host that crashed. Bytes that it sent before are lost if its
    /// machine crashed, too.
    pub(crate) fn crash(&mut self, host: Host, loses_packets: bool) {
        if loses_packets {
            self.streams.retain(|end, _| end.host != host);
        }

        let ends: Vec<End> = self
            .peers
            .keys()
            .filter(|end| end.host == host)
            .copied()
            .collect();
        for end in ends {
            self.send(end, Packet::Close);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: Host = Host::Node(NodeId(0));
    const B: Host = Host::Node(NodeId(1));

    /// Two connections from the first node to the second.
    fn network() -> (Network, End, End) {
        let mut network = Network::default();
        network.listen(NodeId(1), 7000);
        let ends = [1, 2].map(|id| End { host: A, id });
        for end in ends {
            network.send(end, Packet::Connect(7000));
            let (from, _, _) = network.take(A, B).unwrap();
            let id = network.new_connection();
            network.establish(from, End { host: B, id });
        }
        (network, ends[0], ends[1])
    }

    fn data(text: &str) -> Packet {
        Packet::Data(text.as_bytes().to_vec())
    }

    #[test]
    fn packets_arrive_in_order_unless_another_connection_is_preferred() {
        let (mut network, first, second) = network();
        network.send(first, data("a"));
        network.send(second, data("b"));
        network.send(first, data("c"));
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
        network.send(first, data("lost"));

        assert_eq!(network.cut(first).len(), 1);
        assert_eq!(network.take(A, B).unwrap().2, Packet::Close);
        assert_eq!(network.take(B, A).unwrap().2, Packet::Close);
    }

    #[test]
    fn a_killed_process_has_sent_its_bytes_and_a_dead_machine_has_not() {
        for loses_packets in [false, true] {
            let (mut network, first, second) = network();
            network.send(first, data("sent"));
            network.crash(A, loses_packets);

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
    fn a_connection_to_an_unknown_port_goes_nowhere() {
        let (mut network, ..) = network();
        assert_eq!(
            network.send(End { host: A, id: 9 }, Packet::Connect(1)),
            None
        );
    }
}
