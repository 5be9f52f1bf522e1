//! UDP. Each datagram becomes one message on the simulated network.

use std::cell::Cell;
use std::collections::VecDeque;
use std::ffi::c_int;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::rc::Rc;

use modelfuzz_core::environment;

use super::{Errno, Kind, Machine, Packet, Socket, SocketId, Sockets};
use crate::NodeId;

/// The maximum UDP payload over IPv4.
const MAX_BYTES: usize = 65_507;

/// The maximum number of datagrams that `UDP_SEGMENT` makes of one write.
const MAX_SEGMENTS: usize = 128;

/// The size of both buffers: `net.core.wmem_default` and `rmem_default`.
pub(super) const DEFAULT_BUFFER: usize = 212_992;

/// The least that Linux charges to a buffer for a datagram, besides its payload.
const OVERHEAD: usize = 576;

/// The number of bytes beyond which a link drops datagrams, as a congested router does.
const MAX_BACKLOG: usize = 16 << 20;

#[derive(Clone, Copy)]
pub(in crate::tokio) struct Header {
    pub(super) from: SocketAddr,
    pub(super) to: SocketAddr,
    /// The type of service or traffic class.
    pub(super) class: u8,
}

#[derive(Clone)]
pub(in crate::tokio) struct Datagram {
    header: Header,
    pub bytes: Vec<u8>,
    /// Whether the sender is connected to the receiver. Other sockets ignore ICMP errors.
    is_connected: bool,
    /// The number of bytes on this datagram's link.
    backlog: Rc<Cell<usize>>,
}

impl Datagram {
    fn leave_link(&self) {
        // A duplicate leaves without having been counted.
        let size = charge(&self.bytes);
        self.backlog.update(|bytes| bytes.saturating_sub(size));
    }
}

/// The control messages of one write, which override the socket's options.
#[derive(Clone, Copy, Default)]
pub(super) struct Control {
    pub source: Option<IpAddr>,
    pub ipv4_class: Option<u8>,
    pub ipv6_class: Option<u8>,
    pub segment_size: Option<u16>,
}

/// The state of a UDP socket.
#[derive(Default)]
pub(super) struct Udp {
    inbox: VecDeque<(Vec<u8>, Header)>,
    /// The used part of the receive buffer, in bytes.
    received: usize,
    /// The used part of the send buffer, which empties before the node's next input.
    sent: usize,
    is_blocked: bool,
    pub error: Option<Errno>,
}

impl Udp {
    pub fn readiness(&self) -> c_int {
        let mut flags = 0;
        if !self.is_blocked {
            flags |= libc::EPOLLOUT;
        }
        if !self.inbox.is_empty() {
            flags |= libc::EPOLLIN;
        }
        if self.error.is_some() {
            flags |= libc::EPOLLERR;
        }
        flags
    }

    pub fn read(&mut self, is_peek: bool) -> Result<(Vec<u8>, Header), Errno> {
        if let Some(error) = self.error.take() {
            return Err(error);
        }
        if is_peek {
            return self.inbox.front().cloned().ok_or(libc::EAGAIN);
        }

        let (bytes, header) = self.inbox.pop_front().ok_or(libc::EAGAIN)?;
        self.received -= charge(&bytes);
        Ok((bytes, header))
    }

    /// Takes room in the send buffer, or makes the caller wait.
    fn reserve(&mut self, size: usize, capacity: usize) -> Result<(), Errno> {
        // A caller that retries instead of waiting would soon succeed on Linux.
        if self.sent >= capacity && !self.is_blocked {
            self.is_blocked = true;
            return Err(libc::EAGAIN);
        }
        self.sent += size;
        Ok(())
    }
}

/// Returns the room that a datagram takes up in a buffer.
fn charge(bytes: &[u8]) -> usize {
    bytes.len() + OVERHEAD
}

/// Splits a write as `UDP_SEGMENT` does. A size of 0 turns that off.
fn split(bytes: &[u8], segment_size: usize) -> Result<impl Iterator<Item = &[u8]>, Errno> {
    let size = if segment_size == 0 {
        MAX_BYTES
    } else {
        segment_size
    };
    if bytes.len() > size * MAX_SEGMENTS {
        return Err(libc::EINVAL);
    }

    // An empty datagram has no chunk.
    Ok(bytes.chunks(size).chain(bytes.is_empty().then_some(bytes)))
}

impl Sockets {
    pub(super) fn send_datagrams(
        &mut self,
        id: SocketId,
        bytes: &[u8],
        to: Option<SocketAddr>,
        control: Control,
    ) -> Result<usize, Errno> {
        let Socket {
            peer,
            options,
            token,
            ..
        } = *self.get(id);
        let to = to.or(peer).ok_or(libc::EDESTADDRREQ)?;
        if bytes.len() > MAX_BYTES {
            return Err(libc::EMSGSIZE);
        }
        if let Some(error) = self.udp(id).error.take() {
            return Err(error);
        }

        let header = self.header(id, to, control)?;
        let segment_size = control.segment_size.unwrap_or(options.segment_size as u16);
        let payloads = split(bytes, segment_size.into())?;
        let Some(node) = self.owner_of(to) else {
            return Ok(bytes.len());
        };

        // Loopback needs no send buffer, and a socket outside tokio has no way to wait.
        if node != self.node && token.is_some() {
            let capacity = options.send_buffer.unwrap_or(DEFAULT_BUFFER);
            self.udp(id).reserve(charge(bytes), capacity)?;
        }

        for payload in payloads {
            self.transmit(node, header, payload, peer == Some(to));
        }
        Ok(bytes.len())
    }

    fn header(&mut self, id: SocketId, to: SocketAddr, control: Control) -> Result<Header, Errno> {
        if to.ip().is_multicast() || to.ip() == Ipv4Addr::BROADCAST {
            environment::report_unsupported("sends a broadcast or a multicast");
        }

        let mut from = self.source(id, to);
        if let Some(ip) = control.source.filter(|ip| !ip.is_unspecified()) {
            from.set_ip(ip);
            if self.owner_of(from) != Some(self.node) {
                return Err(libc::ENETUNREACH);
            }
        }

        let options = &self.get(id).options;
        let class = match to {
            SocketAddr::V4(_) => control.ipv4_class.unwrap_or(options.ipv4.class as u8),
            SocketAddr::V6(_) => control.ipv6_class.unwrap_or(options.ipv6.class as u8),
        };
        Ok(Header { from, to, class })
    }

    fn transmit(&mut self, node: NodeId, header: Header, payload: &[u8], is_connected: bool) {
        let backlog = Rc::clone(&self.backlogs[node.index()]);
        if backlog.get() >= MAX_BACKLOG {
            return;
        }
        backlog.update(|bytes| bytes + charge(payload));

        let datagram = Datagram {
            header,
            bytes: payload.to_vec(),
            is_connected,
            backlog,
        };
        self.post(node, Packet::Udp(datagram));
    }

    pub(super) fn receive_datagram(&mut self, from: NodeId, datagram: Datagram) {
        datagram.leave_link();

        let Datagram { header, bytes, .. } = datagram;
        let Some(id) = self.find_receiver(header.from, header.to, Socket::is_udp) else {
            self.report_localhost_receiver(from, header.to.port(), true);
            if datagram.is_connected {
                self.post(from, Packet::PortUnreachable(header));
            }
            return;
        };

        if self.withholds_data {
            return;
        }

        let capacity = self
            .get(id)
            .options
            .receive_buffer
            .unwrap_or(DEFAULT_BUFFER);
        let udp = self.udp(id);
        if udp.received <= capacity {
            udp.received += charge(&bytes);
            udp.inbox.push_back((bytes, header));
            self.changed.insert(id);
        }
    }

    pub(super) fn lose_datagram(&mut self, datagram: &Datagram) {
        datagram.leave_link();

        // The kernel of a killed process still answers.
        if let Some(node) = self.owner_of(datagram.header.to)
            && self.machines[node.index()].get() == Machine::Killed
        {
            self.refuse_sender(datagram.header);
        }
    }

    /// Tells the sender of a datagram that the port is closed, if it is connected to that port.
    pub(super) fn refuse_sender(&mut self, Header { from, to, .. }: Header) {
        let is_sender =
            |socket: &Socket| socket.is_udp() && socket.local == from && socket.peer == Some(to);

        if let Some(id) = self.find(is_sender) {
            self.udp(id).error = Some(libc::ECONNREFUSED);
            self.signal_error(id);
        }
    }

    pub(super) fn has_blocked_sender(&self) -> bool {
        let is_blocked = |socket: &Socket| matches!(&socket.kind, Kind::Udp(udp) if udp.is_blocked);
        self.find(is_blocked).is_some()
    }

    pub(super) fn empty_send_buffers(&mut self) {
        for (id, socket) in &mut self.by_id {
            if let Kind::Udp(udp) = &mut socket.kind {
                udp.sent = 0;
                if std::mem::take(&mut udp.is_blocked) {
                    self.changed.insert(*id);
                }
            }
        }
    }

    fn udp(&mut self, id: SocketId) -> &mut Udp {
        match &mut self.get(id).kind {
            Kind::Udp(udp) => udp,
            _ => unreachable!("only UDP sockets handle datagrams"),
        }
    }
}
