//! Binds sockets to ports, and finds the socket that a packet is for.

use std::backtrace::Backtrace;
use std::net::SocketAddr;

use modelfuzz_core::environment;
use modelfuzz_core::schedule::Rng;

use super::{Errno, FIRST_FREE_PORT, Kind, Socket, SocketId, Sockets, address, node_at};
use crate::NodeId;

impl Sockets {
    pub(super) fn bind(&mut self, id: SocketId, mut address: SocketAddr) -> Result<(), Errno> {
        if self.owner_of(address) != Some(self.node) {
            return Err(libc::EADDRNOTAVAIL);
        }
        let is_localhost = !address.ip().is_unspecified() && node_at(address).is_none();
        let has_fixed_port = address.port() != 0;
        if !has_fixed_port {
            address.set_port(self.free_port());
        }

        let Socket { is_v6, options, .. } = *self.get(id);
        let is_udp = self.get(id).is_udp();
        let other = self.find(|other| {
            let is_alike = other.is_udp() == is_udp && other.is_v6 == is_v6;
            let may_share = options.reuse_port != 0 && other.options.reuse_port != 0;
            is_alike
                && !may_share
                && !matches!(other.kind, Kind::Stream(_))
                && other.is_bound_to(address)
        });
        if other.is_some() {
            return Err(libc::EADDRINUSE);
        }

        let socket = self.get(id);
        socket.local = address;
        socket.localhost_bind = (is_localhost && has_fixed_port).then(Backtrace::force_capture);
        Ok(())
    }

    /// Returns the listener or the UDP socket that receives a packet.
    pub(super) fn find_receiver(
        &self,
        from: SocketAddr,
        to: SocketAddr,
        has_protocol: fn(&Socket) -> bool,
    ) -> Option<SocketId> {
        let receivers = self.by_id.iter().filter(|(_, socket)| {
            has_protocol(socket)
                && socket.is_bound_to(to)
                && socket.peer.is_none_or(|peer| peer == from)
        });
        let (id, first) = receivers.clone().next()?;
        if first.options.reuse_port == 0 {
            return Some(*id);
        }

        // Only the closest matches share the traffic.
        let mut group = Vec::from_iter(receivers);
        let closeness = |socket: &Socket| {
            let has_family = socket.is_v6 == to.is_ipv6();
            (
                socket.peer.is_some(),
                !socket.local.ip().is_unspecified(),
                has_family,
            )
        };
        let closest = group.iter().map(|(_, socket)| closeness(socket)).max()?;
        group.retain(|(_, socket)| closeness(socket) == closest);

        // Linux hashes the addresses too, so one sender always reaches the same socket.
        let sender = node_at(from).unwrap_or(self.node);
        let mut hash = Rng::new(u64::from(sender.0) << 16 | u64::from(from.port()));
        Some(*group[hash.below(group.len())].0)
    }

    /// Reports an error if a peer's packet is undeliverable only because its receiver listens on
    /// `localhost`. Such a setup works on one machine, so the outage would not be a real bug.
    pub(super) fn report_localhost_receiver(&self, from: NodeId, port: u16, is_udp: bool) {
        if from == self.node {
            return;
        }

        for socket in self.by_id.values() {
            if let Some(stack) = &socket.localhost_bind
                && socket.local.port() == port
                && socket.is_udp() == is_udp
            {
                let (node, local) = (self.node, socket.local);
                environment::report_at(
                    stack,
                    &format!("{from} cannot reach {node}, which listens only on {local}"),
                    &format!("help: every node has its own `localhost`; bind to `0.0.0.0:{port}`"),
                );
            }
        }
    }

    fn free_port(&mut self) -> u16 {
        loop {
            let port = self.next_port;
            self.next_port = port.checked_add(1).unwrap_or(FIRST_FREE_PORT);

            if self.find(|socket| socket.local.port() == port).is_none() {
                return port;
            }
        }
    }

    pub(super) fn ensure_port(&mut self, id: SocketId) {
        if self.get(id).local.port() == 0 {
            let port = self.free_port();
            self.get(id).local.set_port(port);
        }
    }

    /// Returns the address from which a socket sends to `to`.
    pub(super) fn source(&mut self, id: SocketId, to: SocketAddr) -> SocketAddr {
        self.ensure_port(id);

        let local = self.get(id).local;
        if !local.ip().is_unspecified() {
            local
        } else if self.owner_of(to) == Some(self.node) {
            SocketAddr::new(to.ip(), local.port())
        } else {
            address(self.node, local.port())
        }
    }

    /// Returns the node that an address reaches from this node.
    pub(super) fn owner_of(&self, address: SocketAddr) -> Option<NodeId> {
        match node_at(address) {
            Some(node) => (node.0 < self.nodes).then_some(node),
            None => {
                let is_local = address.ip().is_loopback() || address.ip().is_unspecified();
                is_local.then_some(self.node)
            }
        }
    }
}
