//! UDP. Each datagram becomes one message on the simulated network.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddr};

use modelfuzz_core::environment;

use super::{Errno, Kind, Packet, SocketId, Sockets};
use crate::NodeId;

/// The maximum UDP payload over IPv4.
const MAX_BYTES: usize = 65_507;

#[derive(Clone)]
pub(in crate::tokio) struct Datagram {
    from: SocketAddr,
    to: SocketAddr,
    pub bytes: Vec<u8>,
}

impl Sockets {
    pub(super) fn send_datagram(
        &mut self,
        id: SocketId,
        bytes: Vec<u8>,
        to: Option<SocketAddr>,
    ) -> Result<(), Errno> {
        let to = to.or(self.get(id).peer).ok_or(libc::EDESTADDRREQ)?;
        if bytes.len() > MAX_BYTES {
            return Err(libc::EMSGSIZE);
        }
        if to.ip().is_multicast() || to.ip() == Ipv4Addr::BROADCAST {
            environment::report_unsupported("sends a broadcast or a multicast");
        }

        let from = self.source(id, to);
        if let Some(node) = self.owner_of(to) {
            self.post(node, Packet::Udp(Datagram { from, to, bytes }));
        }
        Ok(())
    }

    pub(super) fn receive_datagram(&mut self, from: NodeId, datagram: Datagram) {
        for (id, socket) in &mut self.by_id {
            if socket.is_bound_to(datagram.to)
                && socket.peer.is_none_or(|peer| peer == datagram.from)
                && let Kind::Udp(inbox) = &mut socket.kind
            {
                inbox.push_back(datagram);
                self.changed.insert(*id);
                return;
            }
        }

        self.report_localhost_receiver(from, datagram.to.port(), true);
    }
}

pub(super) fn read(
    inbox: &mut VecDeque<Datagram>,
    is_peek: bool,
) -> Result<(Vec<u8>, SocketAddr), Errno> {
    let datagram = if is_peek {
        inbox.front().cloned()
    } else {
        inbox.pop_front()
    };

    let datagram = datagram.ok_or(libc::EAGAIN)?;
    Ok((datagram.bytes, datagram.from))
}
