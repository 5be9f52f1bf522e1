//! TCP. Each write becomes one message on the simulated network.
//!
//! A late message has the same effect as a retransmission. [`failures`](super::failures) handles
//! the messages that never arrive.

use std::collections::VecDeque;
use std::ffi::c_int;
use std::net::SocketAddr;
use std::rc::Rc;

use super::segment::{Connection, Content, Segment};
use super::stream::Stream;
use super::{Errno, Kind, Packet, Socket, SocketId, Sockets};
use crate::NodeId;

/// The number of segments in flight beyond which writes are merged. A buffer has room for millions
/// of tiny writes, which no schedule could deliver one by one.
const MAX_SEPARATE_SEGMENTS: u64 = 4096;

/// The initial size of a send buffer, from `tcp_wmem`. Linux can cut any longer write short.
const INITIAL_SEND: usize = 16 << 10;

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

    pub(super) fn known_stream(&mut self, id: SocketId) -> &mut Stream {
        self.stream(id).expect("the socket is a stream")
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

        let connection = Rc::new(Connection {
            ports: [from.port(), to.port()],
            ..Connection::default()
        });
        self.get(id).kind = Kind::Stream(Stream::new(connection, true, peer));
        self.resize_buffers(id);
        self.send_segment(id, Content::Connect { from, to });
        Err(libc::EINPROGRESS)
    }

    /// Writes as much as the buffers have room for, and returns the number of bytes.
    pub(super) fn write_stream(&mut self, id: SocketId, parts: &[&[u8]]) -> Result<usize, Errno> {
        let mut bytes = self.stream(id)?.admit(parts)?;
        let length = bytes.len();

        if self.splits > 0 && length > 1 {
            self.splits -= 1;
            let second_half = bytes.split_off(length / 2);
            self.send_data(id, std::mem::replace(&mut bytes, second_half));

            // tokio waits for an event after a short write. A write that has filled the buffer is short already.
            if length / 2 >= INITIAL_SEND
                && self.get(id).token.is_some()
                && !self.known_stream(id).is_blocked
            {
                self.changed.insert(id);
                return Ok(length / 2);
            }
        }
        if length > 0 {
            self.send_data(id, bytes);
        }
        Ok(length)
    }

    fn send_data(&mut self, id: SocketId, bytes: Vec<u8>) {
        let stream = self.known_stream(id);
        let flow = stream.outgoing();
        let offset = flow.has_filled.get().then_some(flow.written.get());
        flow.written.update(|written| written + bytes.len());

        if stream.in_flight() >= MAX_SEPARATE_SEGMENTS
            && let Some(last) = self.last_unsent_data(id)
        {
            last.extend(bytes);
        } else {
            self.send_segment(id, Content::Data { bytes, offset });
        }
    }

    /// Returns the bytes of a stream's latest write, unless they have left this node.
    fn last_unsent_data(&mut self, id: SocketId) -> Option<&mut Vec<u8>> {
        let connection = Rc::clone(&self.known_stream(id).connection);

        for (_, packet) in self.outbox.iter_mut().rev() {
            if let Packet::Tcp(segment) = packet
                && Rc::ptr_eq(&segment.connection, &connection)
                && let Content::Data { bytes, .. } = &mut segment.content
            {
                return Some(bytes);
            }
        }
        None
    }

    pub(super) fn read_stream(
        &mut self,
        id: SocketId,
        limit: usize,
        is_peek: bool,
    ) -> Result<Vec<u8>, Errno> {
        let bytes = self.stream(id)?.read(limit, is_peek)?;
        self.update_window(id);
        Ok(bytes)
    }

    /// Applies a socket's buffer sizes to its connection, if it has one.
    pub(super) fn resize_buffers(&mut self, id: SocketId) {
        let options = self.get(id).options;
        let Ok(stream) = self.stream(id) else { return };
        stream.outgoing().configure_writer(&options);
        stream.incoming().configure_reader(&options);

        // A larger buffer may have room for the writer at either end.
        if std::mem::take(&mut stream.is_blocked) {
            self.changed.insert(id);
        }
        self.update_window(id);
    }

    /// Wakes the peer if it waits for room that is now there.
    fn update_window(&mut self, id: SocketId) {
        let stream = self.known_stream(id);
        if !stream.is_broken && stream.incoming().take_update() {
            let read = stream.incoming().read.get();
            self.send_segment(id, Content::WindowUpdate { read });
        }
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
                if resets_on_close || stream.has_unread_data() {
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
        let stream = self.known_stream(id);
        let segment = stream.next_segment(content);

        // Either an acknowledgement follows, or the retransmission timer takes over.
        stream.timers.restart_keepalive(now);

        let peer = stream.peer;
        self.post(peer, Packet::Tcp(segment));
    }

    pub(super) fn receive_segment(&mut self, peer: NodeId, segment: Segment) {
        let (now, withholds_data) = (self.now, self.withholds_data);
        let is_receiver =
            |stream: &Stream| stream.carries(&segment) && stream.is_client == segment.is_for_client;
        if let Some((id, stream)) = self.intact_stream(is_receiver) {
            stream.timers.restart_keepalive(now);
            stream.receive(segment);
            if withholds_data {
                stream.withhold_data();
            }
            self.changed.insert(id);
            return;
        }

        if let Content::Connect { from, to } = segment.content {
            if let Some(listener) = self.find_receiver(from, to, Socket::is_listener) {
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
        self.resize_buffers(id);
        self.send_segment(id, Content::Accept);

        if let Kind::Listener(waiting) = &mut self.get(listener).kind {
            waiting.push_back(id);
        }
        self.changed.insert(listener);
    }
}
