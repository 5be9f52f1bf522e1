//! The network between server processes and clients: connections, and the bytes that are on their way.

use std::collections::{BTreeMap, VecDeque};

use modelfuzz_adapter::node::NodeId;

/// A server process, or the clients of all executions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Host {
    Node(NodeId),
    Client,
}

/// One end of a connection: a host, and the number that it uses for the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct End {
    pub host: Host,
    pub id: u32,
}

/// Something on its way from one host to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Packet {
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

/// The network. Packets of one connection stay in order, those of different connections do not.
#[derive(Clone, Debug, Default)]
pub struct Network {
    /// The other end of each established connection.
    peers: BTreeMap<End, End>,
    /// The packets on their way, by sender.
    streams: BTreeMap<End, Stream>,
    /// The node that listens, or last listened, on each port.
    ports: BTreeMap<u16, NodeId>,
    /// The connection that delivers next, if this is not the one with the oldest packet.
    preferred: Option<End>,
    packets: u64,
    connections: u32,
}

impl Network {
    /// Records that a node listens on a port.
    pub fn listen(&mut self, node: NodeId, port: u16) {
        self.ports.insert(port, node);
    }

    /// Returns the node that listens, or last listened, on a port.
    pub fn owner(&self, port: u16) -> Option<NodeId> {
        self.ports.get(&port).copied()
    }

    /// Returns a number for the end of a connection at the accepting side.
    pub fn new_connection(&mut self) -> u32 {
        self.connections += 1;
        // The servers number the connections that they open from 1.
        1 << 31 | self.connections
    }

    /// Connects two ends.
    pub fn establish(&mut self, one: End, other: End) {
        self.peers.insert(one, other);
        self.peers.insert(other, one);
    }

    /// Returns the other end of a connection.
    pub fn peer(&self, end: End) -> Option<End> {
        self.peers.get(&end).copied()
    }

    /// Removes an established connection, for example when one side learns that it is closed.
    pub fn remove(&mut self, end: End) {
        if let Some(other) = self.peers.remove(&end) {
            self.peers.remove(&other);
        }
    }

    /// Puts a packet into the network. Returns its number, or `None` if it cannot arrive anywhere.
    pub fn send(&mut self, from: End, packet: Packet) -> Option<u64> {
        let to = match (&packet, self.streams.get(&from)) {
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
    pub fn destination(&self, from: End) -> Option<Host> {
        self.streams.get(&from).map(|stream| stream.to)
    }

    /// Returns the numbers of the packets from one host to another, in the order of delivery.
    pub fn numbers(&self, from: Host, to: Host) -> Vec<u64> {
        let streams = self.streams_between(from, to);
        let mut numbers: Vec<u64> = streams
            .flat_map(|(_, stream)| stream.packets.iter().map(|(n, _)| *n))
            .collect();
        numbers.sort_unstable();
        numbers
    }

    /// Returns the connections that hold packets from one host to another, the one with the oldest packet first.
    fn ready(&self, from: Host, to: Host) -> Vec<End> {
        let first = |(end, stream): (&End, &Stream)| {
            stream.packets.front().map(|(number, _)| (*number, *end))
        };
        let mut ready: Vec<(u64, End)> = self.streams_between(from, to).filter_map(first).collect();
        ready.sort_unstable();
        ready.into_iter().map(|(_, end)| end).collect()
    }

    fn streams_between(&self, from: Host, to: Host) -> impl Iterator<Item = (&End, &Stream)> {
        let all = End { host: from, id: 0 }..=End {
            host: from,
            id: u32::MAX,
        };
        self.streams
            .range(all)
            .filter(move |(_, stream)| stream.to == to)
    }

    /// Returns whether packets from one host to another are on their way.
    pub fn has_packets(&self, from: Host, to: Host) -> bool {
        self.streams_between(from, to).next().is_some()
    }

    /// Returns the number of connections that hold packets from one host to another.
    pub fn busy_connections(&self, from: Host, to: Host) -> usize {
        self.streams_between(from, to).count()
    }

    /// Lets another connection deliver next: the one that is `depth` places behind the first.
    pub fn prefer(&mut self, from: Host, to: Host, depth: usize) {
        self.preferred = self.ready(from, to).get(depth).copied();
    }

    /// Returns the connection that delivers the next packet from one host to another.
    pub fn next_end(&self, from: Host, to: Host) -> Option<End> {
        let is_next = |end: &End| {
            self.streams
                .get(end)
                .is_some_and(|stream| end.host == from && stream.to == to)
        };
        self.preferred
            .filter(is_next)
            .or_else(|| self.ready(from, to).first().copied())
    }

    /// Takes the next packet from one host to another out of the network.
    pub fn take(&mut self, from: Host, to: Host) -> Option<(End, u64, Packet)> {
        let end = self.next_end(from, to)?;
        self.preferred = None;
        let stream = self.streams.get_mut(&end)?;
        let (number, packet) = stream.packets.pop_front()?;
        if stream.packets.is_empty() {
            self.streams.remove(&end);
        }
        Some((end, number, packet))
    }

    /// Returns the sender and receiver of the oldest packet between two nodes whose link works.
    pub fn oldest(&self, is_cut: impl Fn(NodeId, NodeId) -> bool) -> Option<(NodeId, NodeId)> {
        let first = |(end, stream): (&End, &Stream)| match (end.host, stream.to) {
            (Host::Node(from), Host::Node(to)) if !is_cut(from, to) => {
                Some((stream.packets.front()?.0, (from, to)))
            }
            _ => None,
        };
        self.streams
            .iter()
            .filter_map(first)
            .min()
            .map(|(_, nodes)| nodes)
    }

    /// Breaks a connection: its packets are lost, and both ends learn that it is closed. Returns the lost packets.
    pub fn cut(&mut self, end: End) -> Vec<u64> {
        let mut lost = Vec::new();
        for end in [Some(end), self.peer(end)].into_iter().flatten() {
            lost.extend(
                self.streams
                    .remove(&end)
                    .into_iter()
                    .flat_map(|stream| stream.packets)
                    .map(|(n, _)| n),
            );
            self.send(end, Packet::Close);
        }
        lost
    }

    /// Closes all connections of a host that crashed. Bytes that it sent before are lost if its machine crashed, too.
    pub fn crash(&mut self, host: Host, loses_packets: bool) {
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
        // Nobody can accept or refuse a connection to the host before somebody delivers the request.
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
