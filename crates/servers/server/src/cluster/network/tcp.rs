//! The life cycle of a TCP connection, and what each fault looks like to the peer.
//!
//! | Event | What the peer sees |
//! | --- | --- |
//! | `close`, or a killed process | FIN; RST if the socket had unread data or `SO_LINGER` of zero |
//! | a power failure | silence; after the restart, RST in reply to its next packet |
//! | a partition | silence, until the partition heals or a [timer](super::timers) expires |
//! | the choice `drop` | RST |
//!
//! Each end has its own socket, so a connection can be half-open (RFC 9293, section 3.5.1).

use modelfuzz_core::node::NodeId;
use modelfuzz_loader::protocol::{Connection, TcpTimeouts};

use super::{End, InFlight, Network, Packet};

/// One end of a connection, as its kernel sees it. Times are in nanoseconds since 1970.
#[derive(Clone, Debug)]
pub(super) struct Socket {
    pub to: NodeId,
    /// The peer's number for the connection. It is unknown until the handshake is complete.
    pub peer: Option<Connection>,
    pub timeouts: TcpTimeouts,
    /// Whether the process has closed the socket, and the kernel is still sending the FIN.
    pub is_orphan: bool,
    /// Whether some bytes have arrived that the peer has not accepted, as with a full window.
    pub is_stalled: bool,
    /// The send time of the oldest packet that has arrived but is still unacknowledged.
    pub unacknowledged_since: Option<i64>,
    pub idle_since: i64,
    /// The number of keepalive probes since then.
    pub probes: u32,
}

impl Socket {
    fn new(to: NodeId, now: i64) -> Socket {
        Socket {
            to,
            peer: None,
            timeouts: TcpTimeouts::DEFAULT,
            is_orphan: false,
            is_stalled: false,
            unacknowledged_since: None,
            idle_since: now,
            probes: 0,
        }
    }

    pub(super) fn restart_keepalive(&mut self, now: i64) {
        self.idle_since = now;
        self.probes = 0;
    }
}

impl Network {
    /// Creates the socket for a connection attempt.
    pub(crate) fn open(&mut self, end: End, to: NodeId, now: i64) {
        self.sockets.insert(end, Socket::new(to, now));
    }

    /// Completes a handshake. Returns the accepting host's number for the connection.
    pub(crate) fn establish(&mut self, caller: End, now: i64) -> Connection {
        let id = self.new_connection();
        let socket = self
            .sockets
            .get_mut(&caller)
            .expect("a SYN does not outlive its socket");
        socket.peer = Some(id);
        socket.restart_keepalive(now);

        let end = End::node(socket.to, id);
        let accepted = Socket {
            peer: Some(caller.id),
            ..Socket::new(caller.host, now)
        };
        self.sockets.insert(end, accepted);
        id
    }

    /// Returns the other end of a connection, if both sockets still exist.
    pub(crate) fn peer(&self, end: End) -> Option<End> {
        let socket = self.sockets.get(&end)?;
        let peer = End::node(socket.to, socket.peer?);
        self.sockets.contains_key(&peer).then_some(peer)
    }

    /// Returns the host to which a socket sends its packets, if the socket exists.
    pub(crate) fn destination(&self, from: End) -> Option<NodeId> {
        self.sockets.get(&from).map(|socket| socket.to)
    }

    /// Lists the sockets that the processes of a host have open.
    pub(crate) fn open_ends(&self, host: NodeId) -> Vec<End> {
        let sockets = self.sockets.iter();
        let open = sockets.filter(|(end, socket)| end.host == host && !socket.is_orphan);
        open.map(|(end, _)| *end).collect()
    }

    pub(crate) fn set_stalled(&mut self, end: End, is_stalled: bool) {
        if let Some(socket) = self.sockets.get_mut(&end) {
            socket.is_stalled = is_stalled;
        }
    }

    /// Closes a socket with [`Packet::Close`] or [`Packet::Reset`]. Returns the host to which the
    /// caller must send this packet, unless the socket vanishes silently.
    pub(crate) fn close(&mut self, end: End, packet: &Packet, now: i64) -> Option<NodeId> {
        let socket = self.sockets.get_mut(&end)?;
        socket.is_orphan = true;
        let to = socket.to;

        // Unlike a FIN, an RST is never retransmitted.
        if socket.peer.is_none() || (*packet == Packet::Reset && self.is_cut(end.host, to)) {
            self.discard(end, now);
            return None;
        }
        Some(to)
    }

    /// Updates both sockets for a packet that has reached the host `to`. Returns the connection on
    /// which a process receives the packet, if any.
    pub(crate) fn arrive(
        &mut self,
        from: End,
        to: NodeId,
        sent: &InFlight,
        now: i64,
    ) -> Option<Connection> {
        let receiver = End::node(to, sent.receiver?);

        if matches!(sent.packet, Packet::Close | Packet::Reset) {
            // After a `drop`, the sender's own RST may still be on its way.
            if self
                .sockets
                .get(&from)
                .is_some_and(|socket| socket.is_orphan)
            {
                self.sockets.remove(&from);
            }
            let socket = self.sockets.remove(&receiver)?;
            return (!socket.is_orphan).then_some(receiver.id);
        }

        let is_acknowledged = self.reaches(to, from.host);
        if let Some(sender) = self.sockets.get_mut(&from) {
            if is_acknowledged {
                sender.unacknowledged_since = None;
                sender.restart_keepalive(now);
            } else {
                sender.unacknowledged_since.get_or_insert(sent.sent_at);
            }
        }

        match self.sockets.get_mut(&receiver) {
            Some(socket) if !socket.is_orphan => {
                socket.restart_keepalive(now);
                return Some(receiver.id);
            }
            Some(_) => self.set_stalled(from, true),
            None => self.send_reset_to(from, now),
        }
        None
    }

    /// Sends an RST to an established socket, unless one is already on its way.
    pub(super) fn send_reset_to(&mut self, end: End, now: i64) {
        let Some(&Socket {
            to,
            peer: Some(peer),
            ..
        }) = self.sockets.get(&end)
        else {
            return;
        };

        let from = End::node(to, peer);
        let mut in_flight = self
            .streams
            .get(&from)
            .into_iter()
            .flat_map(|stream| &stream.packets);
        if !in_flight.any(|sent| sent.packet == Packet::Reset) {
            self.enqueue(from, end.host, Some(end.id), Packet::Reset, now);
        }
    }

    /// Removes a socket and its packets without telling the peer.
    pub(crate) fn discard(&mut self, end: End, now: i64) {
        self.lose_stream(end);
        self.forget(end, now);
    }

    fn forget(&mut self, end: End, now: i64) {
        // Real TCP still has the peer's unaccepted bytes to send, so that peer will find out.
        if let Some(peer) = self.peer(end) {
            let socket = &self.sockets[&peer];
            if socket.is_stalled || socket.unacknowledged_since.is_some() {
                self.send(peer, end.host, Packet::Probe, now);
            }
        }
        self.sockets.remove(&end);
    }

    /// Removes and returns the packets that an end has sent. An RST survives, because it stands for
    /// the replies to all retransmissions, which are not simulated one by one.
    fn lose_stream(&mut self, end: End) -> Vec<InFlight> {
        let Some(mut stream) = self.streams.remove(&end) else {
            return Vec::new();
        };

        let packets = stream.packets.into_iter();
        let (resets, lost): (Vec<_>, _) = packets.partition(|sent| sent.packet == Packet::Reset);
        stream.packets = resets.into();
        if !stream.packets.is_empty() {
            self.streams.insert(end, stream);
        }
        lost
    }

    /// Breaks a connection, as a firewall would: its packets are lost, and both ends get an RST.
    /// Returns the lost packets.
    pub(crate) fn cut(&mut self, end: End, now: i64) -> Vec<InFlight> {
        let peer = self.peer(end);

        let mut lost = self.lose_stream(end);
        if let Some(peer) = peer {
            lost.extend(self.lose_stream(peer));
            self.send_reset_to(peer, now);
        }
        self.send_reset_to(end, now);
        lost
    }

    /// Drops all of a host's in-flight packets.
    pub(crate) fn lose_packets(&mut self, host: NodeId) {
        let senders = Vec::from_iter(self.streams.keys().copied().filter(|end| end.host == host));
        for end in senders {
            self.lose_stream(end);
        }
    }

    /// Makes a host forget its connections, and keeps it silent until [`Network::power_on`].
    pub(crate) fn power_off(&mut self, host: NodeId, now: i64) {
        self.powered_off.insert(host);

        let ends = Vec::from_iter(self.sockets.keys().copied().filter(|end| end.host == host));
        for end in ends {
            let Socket { to, peer, .. } = self.sockets[&end];
            if peer.is_none() || self.is_cut(host, to) {
                self.discard(end, now);
            } else if to.0 < self.servers {
                self.forget(end, now);
            } else {
                // The servers would be blamed if the client program waited forever.
                self.close(end, &Packet::Close, now);
                self.send(end, to, Packet::Close, now);
            }
        }
    }

    pub(crate) fn power_on(&mut self, host: NodeId) {
        self.powered_off.remove(&host);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: NodeId = NodeId(0);
    const B: NodeId = NodeId(1);

    /// Returns a network with one connection, and its ends at `A` and `B`.
    fn connected(servers: u8) -> (Network, End, End) {
        let mut network = Network::new(servers);
        let a = End::node(A, 1);
        network.open(a, B, 0);
        let b = End::node(B, network.establish(a, 0));
        (network, a, b)
    }

    /// Delivers all packets, and returns those that reach a process.
    fn received(network: &mut Network) -> Vec<(NodeId, Packet)> {
        let mut packets = Vec::new();
        while let Some((from, to)) = network.oldest(|_, _| true) {
            let (end, sent) = network.take(from, to).unwrap();
            if network.arrive(end, to, &sent, 0).is_some() {
                packets.push((to, sent.packet));
            }
        }
        packets
    }

    #[test]
    fn both_ends_learn_that_a_connection_broke_despite_further_faults() {
        let (mut network, a, b) = connected(2);
        network.send(a, B, Packet::Data(vec![0]), 0);
        assert_eq!(network.cut(a, 0).len(), 1);

        assert!(network.cut(b, 0).is_empty());
        network.lose_packets(A);
        assert_eq!(
            received(&mut network),
            [(B, Packet::Reset), (A, Packet::Reset)]
        );
        assert!(network.sockets.is_empty());
    }

    #[test]
    fn bytes_for_a_closed_socket_get_a_reset_even_if_its_fin_is_lost() {
        let (mut network, a, b) = connected(2);
        network.close(a, &Packet::Close, 0);
        network.send(b, A, Packet::Data(vec![0]), 0);
        assert_eq!(received(&mut network), []);

        network.power_off(A, 0);
        assert_eq!(received(&mut network), []);

        network.power_on(A);
        assert_eq!(received(&mut network), [(B, Packet::Reset)]);
    }

    #[test]
    fn an_acknowledgement_covers_all_earlier_packets() {
        let (mut network, a, _) = connected(2);
        for is_cut in [true, false] {
            network.heal();
            if is_cut {
                network.cut_links.insert((B, A));
            }
            network.send(a, B, Packet::Data(vec![0]), 0);
            received(&mut network);

            network.cut_links.insert((B, A));
            assert_eq!(network.next_timer().is_some(), is_cut);
        }
    }

    #[test]
    fn only_the_client_program_is_told_about_a_power_failure() {
        for (servers, expected) in [(2, vec![]), (1, vec![(B, Packet::Close)])] {
            let (mut network, ..) = connected(servers);
            network.power_off(A, 0);
            assert_eq!(received(&mut network), expected);
        }
    }
}
