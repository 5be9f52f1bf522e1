//! TCP. Each write becomes one message on the simulated network.
//!
//! A late message has the same effect as a retransmission. [`failures`](super::failures) handles
//! the messages that never arrive.

use std::cell::Cell;
use std::collections::{BTreeMap, VecDeque};
use std::ffi::c_int;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use modelfuzz_core::environment;

use super::timers::Timers;
use super::{Errno, Kind, Packet, SocketId, Sockets, describe};
use crate::{NodeId, Value};

/// The maximum number of bytes that a node may write per input. Buffers never fill up, so a loop
/// that writes until it blocks would exhaust memory.
const MAX_WRITTEN: usize = 8 << 20;

/// The state that both ends of a connection share, in place of the packets that we do not simulate.
#[derive(Default)]
pub(super) struct Connection {
    /// The number of acknowledged segments to the server, and to the client.
    acknowledged: [Cell<u64>; 2],
    /// The time at which one end vanished silently, in a power failure or a timeout.
    pub forgotten_at: Cell<Option<Duration>>,
}

impl Connection {
    pub fn forget(&self, now: Duration) {
        self.forgotten_at.set(self.forgotten_at.get().or(Some(now)));
    }
}

#[derive(Clone)]
pub(in crate::tokio) struct Segment {
    connection: Rc<Connection>,
    pub(super) is_for_client: bool,
    /// The sequence number, counted in segments per direction.
    number: u64,
    content: Content,
}

#[derive(Clone)]
pub(super) enum Content {
    Connect { from: SocketAddr, to: SocketAddr },
    Accept,
    Data(Vec<u8>),
    Close,
    Reset,
}

impl Segment {
    /// Returns whether a machine answers with a reset if no process owns the connection.
    pub(super) fn provokes_reset(&self) -> bool {
        match self.content {
            Content::Reset => false,
            // After an orderly close, the kernel still expects the peer's FIN.
            Content::Close => self.connection.forgotten_at.get().is_some(),
            _ => true,
        }
    }

    pub(super) fn acknowledge(&self) {
        self.connection.acknowledged[usize::from(self.is_for_client)].update(|count| count + 1);
    }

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
    pub connection: Rc<Connection>,
    pub is_client: bool,
    pub peer: NodeId,
    pub timers: Timers,
    /// The first segment that was lost because the peer was powered off.
    pub to_retransmit: Option<Segment>,
    sent: u64,
    received: u64,
    /// The segments that arrived out of order.
    early: BTreeMap<u64, Content>,
    inbox: VecDeque<u8>,
    is_read_closed: bool,
    is_write_closed: bool,
    pub is_broken: bool,
    /// Why the connection broke. As on Linux, the error is reported only once.
    pub error: Option<Errno>,
}

impl Stream {
    fn new(connection: Rc<Connection>, is_client: bool, peer: NodeId) -> Stream {
        Stream {
            connection,
            is_client,
            peer,
            timers: Timers::default(),
            to_retransmit: None,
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

    pub fn carries(&self, segment: &Segment) -> bool {
        Rc::ptr_eq(&self.connection, &segment.connection)
    }

    pub fn awaits_acknowledgement(&self) -> bool {
        let acknowledged = &self.connection.acknowledged[usize::from(!self.is_client)];
        self.received == 0 || acknowledged.get() < self.sent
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

        segment.acknowledge();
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

    pub fn reset(&mut self) {
        self.fail(match self.received {
            0 => libc::ECONNREFUSED,
            _ if self.is_read_closed => libc::EPIPE,
            _ => libc::ECONNRESET,
        });
    }

    pub fn fail(&mut self, error: Errno) {
        self.error = Some(error);
        self.is_broken = true;
    }
}

impl Sockets {
    pub(super) fn intact_stream(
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

        self.get(id).kind = Kind::Stream(Stream::new(Rc::default(), true, peer));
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

    /// Notifies a socket's peers that it has closed.
    pub(super) fn close_tcp(&mut self, id: SocketId) {
        let resets_on_close = self.get(id).options.resets_on_close;

        match &mut self.get(id).kind {
            Kind::Listener(waiting) => {
                for stream in std::mem::take(waiting) {
                    self.send_segment(stream, Content::Reset);
                    self.by_id.remove(&stream);
                }
            }
            Kind::Stream(stream) if stream.is_connected() => {
                // Linux resets a connection that is closed with unread data.
                if resets_on_close || !stream.inbox.is_empty() {
                    self.send_segment(id, Content::Reset);
                } else if !stream.is_write_closed {
                    self.send_segment(id, Content::Close);
                }
            }
            _ => {}
        }
    }

    pub(super) fn send_segment(&mut self, id: SocketId, content: Content) {
        let now = self.now;
        let stream = self.stream(id).expect("only streams send segments");
        let segment = Segment {
            connection: Rc::clone(&stream.connection),
            is_for_client: !stream.is_client,
            number: stream.sent,
            content,
        };
        stream.sent += 1;

        // Either an acknowledgement follows, or the retransmission timer takes over.
        stream.timers.restart_keepalive(now);

        let peer = stream.peer;
        self.post(peer, Packet::Tcp(segment));
    }

    pub(super) fn receive_segment(&mut self, peer: NodeId, segment: Segment) {
        let now = self.now;
        let is_receiver =
            |stream: &Stream| stream.carries(&segment) && stream.is_client == segment.is_for_client;
        if let Some((id, stream)) = self.intact_stream(is_receiver) {
            stream.timers.restart_keepalive(now);
            stream.receive(segment);
            self.changed.insert(id);
            return;
        }

        if let Content::Connect { from, to } = segment.content {
            if let Some(listener) = self.listener_at(to) {
                segment.acknowledge();
                let stream = Stream::new(segment.connection, false, peer);
                return self.add_connection(listener, stream, from, to);
            }
            self.report_localhost_receiver(peer, to.port(), false);
        }

        if segment.provokes_reset() {
            let reset = Segment {
                is_for_client: !segment.is_for_client,
                content: Content::Reset,
                ..segment
            };
            self.post(peer, Packet::Tcp(reset));
        } else {
            segment.acknowledge();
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
        self.get(id).options = self.get(listener).options;
        self.get(id).local = to;
        self.get(id).peer = Some(from);
        self.send_segment(id, Content::Accept);

        if let Kind::Listener(waiting) = &mut self.get(listener).kind {
            waiting.push_back(id);
        }
        self.changed.insert(listener);
    }
}
