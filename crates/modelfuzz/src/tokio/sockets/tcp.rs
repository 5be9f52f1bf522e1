//! TCP. Each write is one message of the simulated network.
//!
//! Nothing is sent again, because a late message has the same effect. If the network loses a
//! message, its connection breaks at both ends.

use std::collections::{BTreeMap, VecDeque};
use std::ffi::c_int;
use std::net::SocketAddr;

use modelfuzz_adapter::cluster::environment;

use super::{Errno, Kind, Packet, SocketId, Sockets, describe};
use crate::{NodeId, Value};

/// The number of bytes that a node may write for one input. Buffers never fill up, so a loop that
/// waits for a full buffer would use all memory.
const MAX_WRITTEN: usize = 8 << 20;

/// The client of a connection, the number of its restarts, and its socket.
type ConnectionId = (NodeId, u64, SocketId);

#[derive(Clone)]
pub(in crate::tokio) struct Segment {
    connection: ConnectionId,
    is_for_client: bool,
    /// The number of earlier segments in the same direction.
    number: u64,
    content: Content,
}

#[derive(Clone)]
enum Content {
    Connect { from: SocketAddr, to: SocketAddr },
    Accept,
    Data(Vec<u8>),
    Close,
    Reset,
}

impl Segment {
    pub fn describe(&self) -> Value {
        match &self.content {
            Content::Connect { to, .. } => format!("connect to port {}", to.port()).into(),
            Content::Accept => "accept the connection".into(),
            Content::Data(bytes) => describe::from_bytes(bytes),
            Content::Close => "close the connection".into(),
            Content::Reset => "reset the connection".into(),
        }
    }
}

/// One end of a connection.
pub(super) struct Stream {
    connection: ConnectionId,
    is_client: bool,
    peer: NodeId,
    sent: u64,
    received: u64,
    /// The segments that have overtaken an earlier segment.
    early: BTreeMap<u64, Content>,
    inbox: VecDeque<u8>,
    is_read_closed: bool,
    is_write_closed: bool,
    is_broken: bool,
    /// The reason why the connection broke. As on Linux, only one call returns it.
    pub error: Option<Errno>,
}

impl Stream {
    fn new(connection: ConnectionId, is_client: bool, peer: NodeId) -> Stream {
        Stream {
            connection,
            is_client,
            peer,
            sent: 0,
            // The server has already received `Connect`.
            received: u64::from(!is_client),
            early: BTreeMap::new(),
            inbox: VecDeque::new(),
            is_read_closed: false,
            is_write_closed: false,
            is_broken: false,
            error: None,
        }
    }

    pub fn is_connected(&self) -> bool {
        self.received > 0 && !self.is_broken
    }

    pub fn readiness(&self) -> c_int {
        let mut flags = 0;
        if self.is_connected() {
            flags |= libc::EPOLLOUT;
        }
        if !self.inbox.is_empty() {
            flags |= libc::EPOLLIN;
        }
        if self.is_read_closed {
            flags |= libc::EPOLLIN | libc::EPOLLRDHUP;
        }
        if self.is_broken {
            flags |= libc::EPOLLIN | libc::EPOLLOUT | libc::EPOLLHUP | libc::EPOLLERR;
        }
        flags
    }

    pub fn read(&mut self, limit: usize, is_peek: bool) -> Result<Vec<u8>, Errno> {
        if self.inbox.is_empty() && !self.is_read_closed {
            if let Some(error) = self.error.take() {
                return Err(error);
            }
            if !self.is_broken {
                return Err(libc::EAGAIN);
            }
        }

        let length = limit.min(self.inbox.len());
        let bytes = self.inbox.make_contiguous()[..length].to_vec();
        if !is_peek {
            self.inbox.drain(..length);
        }
        Ok(bytes)
    }

    fn receive(&mut self, segment: Segment) {
        if let Content::Reset = segment.content {
            return self.reset();
        }

        self.early.insert(segment.number, segment.content);
        while let Some(content) = self.early.remove(&self.received) {
            self.received += 1;
            match content {
                Content::Data(bytes) => self.inbox.extend(bytes),
                Content::Close => self.is_read_closed = true,
                _ => {}
            }
        }
    }

    fn reset(&mut self) {
        self.error = Some(match self.received {
            0 => libc::ECONNREFUSED,
            _ if self.is_read_closed => libc::EPIPE,
            _ => libc::ECONNRESET,
        });
        self.is_broken = true;
    }
}

impl Sockets {
    /// Breaks the connection of a lost packet. Returns whether this node had the connection.
    pub fn lose(&mut self, packet: &Packet) -> bool {
        match packet {
            Packet::Udp(_) => false,
            Packet::Tcp(lost) => self.reset_all(|stream| stream.connection == lost.connection),
        }
    }

    /// Breaks all connections to a peer. Returns whether there was such a connection.
    pub fn disconnect(&mut self, peer: NodeId) -> bool {
        self.reset_all(|stream| stream.peer == peer)
    }

    fn reset_all(&mut self, condition: impl Fn(&Stream) -> bool) -> bool {
        let mut has_reset = false;
        while let Some((id, stream)) = self.intact_stream(&condition) {
            stream.reset();
            self.changed.insert(id);
            has_reset = true;
        }
        has_reset
    }

    fn intact_stream(
        &mut self,
        condition: impl Fn(&Stream) -> bool,
    ) -> Option<(SocketId, &mut Stream)> {
        for (id, socket) in &mut self.by_id {
            if let Kind::Stream(stream) = &mut socket.kind
                && !stream.is_broken
                && condition(stream)
            {
                return Some((*id, stream));
            }
        }
        None
    }

    pub(super) fn stream(&mut self, id: SocketId) -> Result<&mut Stream, Errno> {
        match &mut self.get(id).kind {
            Kind::Stream(stream) => Ok(stream),
            _ => Err(libc::ENOTCONN),
        }
    }

    pub(super) fn listen(&mut self, id: SocketId) -> Result<(), Errno> {
        self.ensure_port(id);

        match &mut self.get(id).kind {
            kind @ Kind::NewTcp => *kind = Kind::Listener(VecDeque::new()),
            Kind::Listener(_) => {}
            _ => return Err(libc::EINVAL),
        }
        Ok(())
    }

    pub(super) fn accept(&mut self, id: SocketId) -> Result<SocketId, Errno> {
        self.take_turn(id)?;

        match &mut self.get(id).kind {
            Kind::Listener(waiting) => waiting.pop_front().ok_or(libc::EAGAIN),
            _ => Err(libc::EINVAL),
        }
    }

    pub(super) fn begin_connection(
        &mut self,
        id: SocketId,
        from: SocketAddr,
        to: SocketAddr,
    ) -> Result<(), Errno> {
        let peer = self.owner_of(to).ok_or(libc::EHOSTUNREACH)?;

        let connection = (self.node, self.restarts, id);
        self.get(id).kind = Kind::Stream(Stream::new(connection, true, peer));
        self.send_segment(id, Content::Connect { from, to });
        Err(libc::EINPROGRESS)
    }

    pub(super) fn write_stream(&mut self, id: SocketId, mut bytes: Vec<u8>) -> Result<(), Errno> {
        let stream = self.stream(id)?;
        if stream.is_broken || stream.is_write_closed {
            return Err(stream.error.take().unwrap_or(libc::EPIPE));
        }
        if !stream.is_connected() {
            return Err(libc::EAGAIN);
        }

        self.written += bytes.len() + size_of::<Segment>();
        if self.written > MAX_WRITTEN {
            environment::report_unsupported("writes to a connection until its buffer is full");
            return Err(libc::EAGAIN);
        }

        if self.splits > 0 && bytes.len() > 1 {
            self.splits -= 1;
            let first_half = bytes.drain(..bytes.len() / 2).collect();
            self.send_segment(id, Content::Data(first_half));
        }
        if !bytes.is_empty() {
            self.send_segment(id, Content::Data(bytes));
        }
        Ok(())
    }

    pub(super) fn shut_down(&mut self, id: SocketId, direction: c_int) -> Result<(), Errno> {
        let stream = self.stream(id)?;
        if !stream.is_connected() {
            return Err(libc::ENOTCONN);
        }

        stream.is_read_closed |= direction != libc::SHUT_WR;
        if direction != libc::SHUT_RD && !stream.is_write_closed {
            stream.is_write_closed = true;
            self.send_segment(id, Content::Close);
        }

        self.changed.insert(id);
        Ok(())
    }

    /// Tells the peers of a socket that the socket is closed.
    pub(super) fn close_tcp(&mut self, id: SocketId) {
        match &mut self.get(id).kind {
            Kind::Listener(waiting) => {
                for stream in std::mem::take(waiting) {
                    self.send_segment(stream, Content::Reset);
                    self.by_id.remove(&stream);
                }
            }
            Kind::Stream(stream) if stream.is_connected() => {
                // Linux resets a connection whose data nobody has read.
                if !stream.inbox.is_empty() {
                    self.send_segment(id, Content::Reset);
                } else if !stream.is_write_closed {
                    self.send_segment(id, Content::Close);
                }
            }
            _ => {}
        }
    }

    fn send_segment(&mut self, id: SocketId, content: Content) {
        let stream = self.stream(id).expect("only streams send segments");
        let segment = Segment {
            connection: stream.connection,
            is_for_client: !stream.is_client,
            number: stream.sent,
            content,
        };
        stream.sent += 1;

        let peer = stream.peer;
        self.post(peer, Packet::Tcp(segment));
    }

    pub(super) fn receive_segment(&mut self, peer: NodeId, segment: Segment) {
        let is_receiver = |stream: &Stream| {
            stream.connection == segment.connection && stream.is_client == segment.is_for_client
        };
        if let Some((id, stream)) = self.intact_stream(is_receiver) {
            stream.receive(segment);
            self.changed.insert(id);
            return;
        }

        if let Content::Connect { from, to } = segment.content
            && let Some(listener) = self.listener_at(to)
        {
            let stream = Stream::new(segment.connection, false, peer);
            return self.add_connection(listener, stream, from, to);
        }

        if !matches!(segment.content, Content::Close | Content::Reset) {
            let reset = Segment {
                is_for_client: !segment.is_for_client,
                content: Content::Reset,
                ..segment
            };
            self.post(peer, Packet::Tcp(reset));
        }
    }

    fn listener_at(&self, address: SocketAddr) -> Option<SocketId> {
        self.find(|socket| matches!(socket.kind, Kind::Listener(_)) && socket.is_bound_to(address))
    }

    fn add_connection(
        &mut self,
        listener: SocketId,
        stream: Stream,
        from: SocketAddr,
        to: SocketAddr,
    ) {
        let is_v6 = self.get(listener).is_v6;
        let id = self.add(Kind::Stream(stream), is_v6);
        self.get(id).local = to;
        self.get(id).peer = Some(from);
        self.send_segment(id, Content::Accept);

        if let Kind::Listener(waiting) = &mut self.get(listener).kind {
            waiting.push_back(id);
        }
        self.changed.insert(listener);
    }
}
