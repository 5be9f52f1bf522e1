//! The network between processes: its links, and the packets in flight.

mod tcp;
mod timers;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;

use modelfuzz_core::node::{NodeId, NodeSet};
use modelfuzz_loader::protocol::{Connection, Port, node_of};

use tcp::Socket;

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

/// The unit of delivery between hosts.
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
    /// An RST: the connection no longer exists.
    Reset,
    /// A retransmission or a window probe. It only finds out whether the peer still exists.
    Probe,
}

/// A packet that was sent and has not arrived.
#[derive(Clone, Debug)]
pub(crate) struct InFlight {
    pub number: u64,
    pub packet: Packet,
    /// The receiver's number for the connection, if the connection was established.
    receiver: Option<Connection>,
    sent_at: i64,
}

/// The packets that one end of a connection sent, oldest first. A stream is never empty.
#[derive(Clone, Debug)]
struct Stream {
    to: NodeId,
    packets: VecDeque<InFlight>,
}

impl Stream {
    fn oldest(&self) -> u64 {
        self.packets[0].number
    }
}

/// The network. Packets of one connection stay in order, those of different connections do not.
#[derive(Clone, Debug, Default)]
pub(crate) struct Network {
    /// The TCP sockets of all hosts.
    sockets: BTreeMap<End, Socket>,
    /// The hosts that have had a power failure and have not restarted.
    powered_off: BTreeSet<NodeId>,
    /// The host that is suspended. Packets for it wait.
    pub suspended: Option<NodeId>,
    /// The node that a negative control cuts off.
    pub frozen: Option<NodeId>,
    /// The packets in flight, by sender.
    streams: BTreeMap<End, Stream>,
    /// The nodes that have ever listened on a port, keyed by (port, is UDP).
    ports: BTreeMap<(u16, bool), BTreeSet<NodeId>>,
    /// The number of servers. The clients and jobs after them are never partitioned.
    servers: u8,
    /// The connection that delivers next, if this is not the one with the oldest packet.
    preferred: Option<End>,
    /// One side of the current partition.
    pub partition: Option<NodeSet>,
    /// The links that are cut in one direction, as sender and receiver.
    pub cut_links: BTreeSet<(NodeId, NodeId)>,
    /// The delayed links to and from the client program.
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

    /// Returns whether a `cut`, a partition or a power failure stops the packets from one node to
    /// another.
    pub(crate) fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        if from.max(to).0 >= self.servers {
            return false;
        }
        if from != to && [Some(from), Some(to)].contains(&self.frozen) {
            return true;
        }
        if self.cut_links.contains(&(from, to)) || self.powered_off.contains(&to) {
            return true;
        }
        self.partition.is_some_and(|side| side.separates(from, to))
    }

    /// Returns whether a packet from one node would reach another node now.
    fn reaches(&self, from: NodeId, to: NodeId) -> bool {
        !self.is_cut(from, to) && !self.delayed.contains(&(from, to)) && self.suspended != Some(to)
    }

    fn can_deliver(&self, from: NodeId, stream: &Stream) -> bool {
        // A handshake needs both directions.
        let is_handshake = matches!(stream.packets[0].packet, Packet::Connect { .. });
        self.reaches(from, stream.to) && !(is_handshake && self.is_cut(stream.to, from))
    }

    /// Heals the partition and every `cut`, and returns whether there were any.
    pub(crate) fn heal(&mut self) -> bool {
        self.partition.take().is_some() | !std::mem::take(&mut self.cut_links).is_empty()
    }

    /// Returns whether packets between a server and the client program are delayed.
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

    /// Returns the node that an address routes to.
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

    /// Allocates a connection number for the accepting side.
    pub(crate) fn new_connection(&mut self) -> Connection {
        self.connections += 1;
        // The servers number the connections that they open. The highest bit keeps both kinds of
        // number apart.
        1 << 63 | self.connections
    }

    /// Puts a packet into the network, and returns its number.
    pub(crate) fn send(&mut self, from: End, to: NodeId, packet: Packet, now: i64) -> u64 {
        let receiver = self.sockets.get(&from).and_then(|socket| socket.peer);
        self.enqueue(from, to, receiver, packet, now)
    }

    fn enqueue(
        &mut self,
        from: End,
        to: NodeId,
        receiver: Option<Connection>,
        packet: Packet,
        sent_at: i64,
    ) -> u64 {
        self.packets += 1;
        let number = self.packets;

        let stream = self.streams.entry(from).or_insert_with(|| Stream {
            to,
            packets: VecDeque::new(),
        });
        stream.packets.push_back(InFlight {
            number,
            packet,
            receiver,
            sent_at,
        });
        number
    }

    /// Returns the numbers of the packets from one host to another, oldest first.
    pub(crate) fn numbers(&self, from: NodeId, to: NodeId) -> Vec<u64> {
        let streams = self.streams_between(from, to);
        let mut numbers: Vec<u64> = streams
            .flat_map(|(_, stream)| stream.packets.iter().map(|sent| sent.number))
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

    /// Lists the streams from one host to another that can deliver a packet.
    fn streams_between(&self, from: NodeId, to: NodeId) -> impl Iterator<Item = (&End, &Stream)> {
        // The map is sorted by host first, so this range contains all streams of the sender.
        let first = End { host: from, id: 0 };
        let last = End {
            host: from,
            id: Connection::MAX,
        };
        self.streams
            .range(first..=last)
            .filter(move |(_, stream)| stream.to == to && self.can_deliver(from, stream))
    }

    /// Returns whether a packet from one host to another can be delivered.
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
            && self
                .streams_between(from, to)
                .any(|(ready, _)| *ready == end)
        {
            return Some(end);
        }
        self.ready(from, to).first().copied()
    }

    /// Takes the next packet from one host to another out of the network. Also returns its sender.
    pub(crate) fn take(&mut self, from: NodeId, to: NodeId) -> Option<(End, InFlight)> {
        let end = self.next_end(from, to)?;
        self.preferred = None;

        let stream = self.streams.get_mut(&end).expect("the end has a stream");
        let sent = stream.packets.pop_front().expect("no stream is empty");
        if stream.packets.is_empty() {
            self.streams.remove(&end);
        }
        Some((end, sent))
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
            if stream.oldest() < oldest && self.can_deliver(from, stream) && counts(from, to) {
                oldest = stream.oldest();
                link = Some((from, to));
            }
        }
        link
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: NodeId = NodeId(0);
    const B: NodeId = NodeId(1);

    #[test]
    fn packets_arrive_in_order_unless_another_connection_is_preferred() {
        let mut network = Network::new(2);
        for id in [1, 2, 1] {
            network.send(End::node(A, id), B, Packet::Data(vec![0]), 0);
        }
        assert_eq!(network.busy_connections(A, B), 2);

        network.prefer(A, B, 1);
        let order: Vec<u64> = std::iter::from_fn(|| network.take(A, B))
            .map(|(_, sent)| sent.number)
            .collect();
        assert_eq!(order, [2, 1, 3]);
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
