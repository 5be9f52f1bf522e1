//! The state of one end of a TCP connection.

use std::collections::{BTreeMap, VecDeque};
use std::ffi::c_int;
use std::rc::Rc;
use std::time::Duration;

use super::Errno;
use super::flow::Flow;
use super::segment::{Connection, Content, Segment};
use super::timers::{Stall, Timers};
use crate::NodeId;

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
    has_withheld_data: bool,
    pub is_read_closed: bool,
    pub is_write_closed: bool,
    /// Whether a write has found the buffers full, and no window update has arrived since.
    pub is_blocked: bool,
    pub is_broken: bool,
    /// Why the connection broke. As on Linux, the error is reported only once.
    pub error: Option<Errno>,
}

impl Stream {
    pub fn new(connection: Rc<Connection>, is_client: bool, peer: NodeId) -> Stream {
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
            has_withheld_data: false,
            is_read_closed: false,
            is_write_closed: false,
            is_blocked: false,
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

    pub fn outgoing(&self) -> &Flow {
        &self.connection.flows[usize::from(!self.is_client)]
    }

    pub fn incoming(&self) -> &Flow {
        &self.connection.flows[usize::from(self.is_client)]
    }

    pub fn has_unread_data(&self) -> bool {
        !self.inbox.is_empty() || self.has_withheld_data
    }

    /// Keeps the received data from being read.
    pub fn withhold_data(&mut self) {
        self.has_withheld_data = self.has_unread_data();
        self.inbox.clear();
    }

    /// Returns the number of segments that the peer has not acknowledged.
    pub fn in_flight(&self) -> u64 {
        let acknowledged = &self.connection.acknowledged[usize::from(!self.is_client)];
        self.sent.saturating_sub(acknowledged.get())
    }

    /// Returns whether everything has arrived, but Linux would be waiting for room to send more.
    pub fn probes_window(&self) -> bool {
        self.in_flight() == 0 && (self.is_blocked || self.outgoing().exceeds_window())
    }

    pub fn awaits_acknowledgement(&self) -> bool {
        self.received == 0 || self.in_flight() > 0 || self.probes_window()
    }

    /// Starts or stops the timer of a blocked writer, and returns its deadline.
    pub fn watch_stall(&mut self, now: Duration, timeout: Option<Duration>) -> Option<Duration> {
        let read = self.outgoing().read.get();
        let earlier = self.timers.stall.take().filter(|stall| stall.read == read);

        let deadline = now + timeout.filter(|_| self.is_blocked)?;
        let stall = earlier.unwrap_or(Stall { deadline, read });
        self.timers.stall = Some(stall);
        Some(stall.deadline)
    }

    /// Fires that timer. Returns the error that ends the connection, with its time.
    pub fn fire_stall(&mut self, now: Duration) -> Option<(Errno, Duration)> {
        let stall = self.timers.stall.take_if(|stall| stall.deadline <= now)?;

        // Data or a window update that is still on its way is the schedule's fault.
        let flow = self.outgoing();
        let is_stuck =
            self.probes_window() && flow.needs_update.get() && flow.read.get() == stall.read;
        is_stuck.then_some((libc::ETIMEDOUT, stall.deadline))
    }

    pub fn readiness(&self) -> c_int {
        let mut flags = 0;
        if self.is_connected() && (!self.is_blocked || self.is_write_closed) {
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

    /// Returns as much of a write as the buffers have room for.
    pub fn admit(&mut self, parts: &[&[u8]]) -> Result<Vec<u8>, Errno> {
        if self.is_broken || self.is_write_closed {
            return Err(self.error.take().unwrap_or(libc::EPIPE));
        }
        if !self.is_connected() {
            return Err(libc::EAGAIN);
        }

        let room = self.outgoing().room();
        let mut bytes = Vec::new();
        for part in parts {
            bytes.extend_from_slice(&part[..part.len().min(room - bytes.len())]);
        }

        // After a short write, tokio waits for an event without trying again.
        if bytes.len() < parts.iter().map(|part| part.len()).sum() {
            self.is_blocked = true;
            self.outgoing().request_update();
            if room == 0 {
                return Err(libc::EAGAIN);
            }
        }
        Ok(bytes)
    }

    pub fn next_segment(&mut self, content: Content) -> Segment {
        let number = self.sent;
        self.sent += u64::from(content.is_numbered());

        Segment {
            connection: Rc::clone(&self.connection),
            is_for_client: !self.is_client,
            number,
            content,
        }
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
            self.incoming().read.update(|read| read + length);
        }
        Ok(bytes)
    }

    pub fn receive(&mut self, segment: Segment) {
        match segment.content {
            Content::Reset => self.reset(),
            Content::WindowUpdate { .. } => self.is_blocked = false,
            Content::WindowProbe => {}
            _ => self.reassemble(segment),
        }
    }

    fn reassemble(&mut self, segment: Segment) {
        segment.acknowledge();
        self.early.insert(segment.number, segment.content);
        while let Some(content) = self.early.remove(&self.received) {
            self.received += 1;
            match content {
                Content::Data { bytes, .. } => self.inbox.extend(bytes),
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
