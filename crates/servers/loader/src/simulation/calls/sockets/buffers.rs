//! Socket buffer limits.
//!
//! A stream socket forwards data immediately, but the data counts against its send buffer until the
//! peer acknowledges it. TCP acknowledges whatever fits in the receive buffer, whereas a Unix
//! stream socket acknowledges what the server has read.

use alloc::vec::Vec;

use super::{Peer, Socket};
use crate::protocol::{Connection, Report};
use crate::simulation::Node;
use crate::simulation::linux::*;
use crate::simulation::machine::plain::Plain;
use crate::simulation::open_files::{FileId, Object};

/// The default buffer size, in bytes.
const DEFAULT_SIZE: usize = 1 << 18;

/// The size, in bytes, to which Linux lets a TCP send buffer grow. Also the maximum for `SO_SNDBUF`
/// and `SO_RCVBUF`.
const MAX_SIZE: u32 = 4 << 20;

/// The minimum send buffer size, in bytes. The minimum for a receive buffer is half of this.
const MIN_SIZE: u32 = 4608;

/// The per-datagram overhead, in bytes. Linux's is slightly higher.
const DATAGRAM_OVERHEAD: usize = 512;

/// Acknowledgements between nodes are batched to at least this many bytes, so that small messages
/// rarely trigger a report. The sender is given this much extra space.
const BATCH: usize = 32 << 10;

/// A stream's unacknowledged byte counts.
#[derive(Default)]
pub(super) struct Unacknowledged {
    pub sent: usize,
    pub received: usize,
    /// Whether some of the received bytes exceed the receive window.
    is_window_full: bool,
}

impl Socket {
    /// Returns the value of `SO_SNDBUF` or `SO_RCVBUF`, in bytes.
    pub(super) fn buffer_size(&self, option: u32) -> usize {
        let value = self.options.get(&(SOL_SOCKET, option));
        let size = value.and_then(|value| u32::read_from(value));
        size.map_or(DEFAULT_SIZE, |size| size as usize)
    }

    /// Returns the usage and capacity of a stream's send buffer, in bytes.
    fn send_buffer(&self) -> (usize, usize) {
        let grows = self.family != AF_UNIX && !self.options.contains_key(&(SOL_SOCKET, SO_SNDBUF));
        let size = if grows {
            MAX_SIZE as usize
        } else {
            self.buffer_size(SO_SNDBUF)
        };

        let used = match self.peer {
            Peer::Local(_) => self.unacknowledged.sent,
            Peer::Remote(_) => self.unacknowledged.sent.saturating_sub(BATCH),
            Peer::None => 0,
        };
        (used, size)
    }

    /// Returns the number of bytes that a stream can send now.
    pub(super) fn free_space(&self) -> usize {
        let (used, size) = self.send_buffer();
        size.saturating_sub(used)
    }

    /// Returns the space occupied by unread datagrams, in bytes.
    pub(super) fn queue_size(&self) -> usize {
        self.unread_bytes() + self.datagrams.len() * DATAGRAM_OVERHEAD
    }
}

impl Node {
    /// Returns whether a socket has too little space for `EPOLLOUT`.
    pub(super) fn is_nearly_full(&self, id: FileId) -> bool {
        let socket = self.socket_ref(id);
        if socket.is_write_closed {
            return false;
        }
        if socket.kind != SOCK_STREAM {
            return matches!(socket.peer, Peer::Local(peer) if self.is_queue_full(id, peer));
        }

        let (used, size) = socket.send_buffer();
        if socket.family == AF_UNIX {
            used > size / 4
        } else {
            used > size / 3 * 2
        }
    }

    /// Returns whether sending a datagram to `receiver` would block a Unix socket.
    pub(super) fn is_queue_full(&self, sender: FileId, receiver: FileId) -> bool {
        self.socket_ref(receiver).queue_size() >= self.socket_ref(sender).buffer_size(SO_SNDBUF)
    }

    /// Notifies the Unix sockets that may be blocked on a receiver's queue. The caller is about to
    /// dequeue a datagram or close the receiver.
    pub(super) fn notify_senders(&mut self, receiver: FileId) {
        let queue = self.socket_ref(receiver);
        if queue.family != AF_UNIX || queue.queue_size() < MIN_SIZE as usize {
            return;
        }

        let mut senders = Vec::new();
        for (id, file) in self.files.iter() {
            if let Object::Socket(socket) = &file.object
                && socket.family == AF_UNIX
                && (socket.is_datagram() || socket.peer == Peer::Local(receiver))
                && self.is_queue_full(id, receiver)
            {
                senders.push(id);
            }
        }
        for sender in senders {
            self.files.notify(sender, EPOLLOUT);
        }
    }

    /// Applies a change that may fill or drain a socket's send buffer.
    pub(super) fn change_send_buffer(&mut self, id: FileId, change: impl FnOnce(&mut Socket)) {
        let was_nearly_full = self.is_nearly_full(id);
        change(self.socket_mut(id));

        if self.is_nearly_full(id) {
            if let Peer::Remote(connection) = self.socket_ref(id).peer {
                self.control.report(Report::LacksSpace { connection });
            }
        } else if was_nearly_full {
            self.files.notify(id, EPOLLOUT);
        }
    }

    /// Emulates `setsockopt` for a buffer size. Linux doubles the value.
    pub(super) fn set_buffer_size(&mut self, id: FileId, option: u32, value: u32) {
        let is_forced = matches!(option, SO_SNDBUFFORCE | SO_RCVBUFFORCE);
        let most = if is_forced { u32::MAX / 4 } else { MAX_SIZE };
        let (option, least) = match option {
            SO_SNDBUF | SO_SNDBUFFORCE => (SO_SNDBUF, MIN_SIZE),
            _ => (SO_RCVBUF, MIN_SIZE / 2),
        };

        let size = least.max(2 * value.min(most)).as_bytes().to_vec();
        self.change_send_buffer(id, |socket| {
            socket.options.insert((SOL_SOCKET, option), size);
        });
        self.acknowledge(id, 0);
    }

    /// Acknowledges as many bytes as the stream has room for. A blocked `MSG_WAITALL` read leaves
    /// its bytes in the socket, so it passes their count as `awaited`.
    pub(super) fn acknowledge(&mut self, id: FileId, awaited: usize) {
        let socket = self.socket_mut(id);
        let is_tcp = socket.protocol() == IPPROTO_TCP;
        let space = if is_tcp {
            socket.buffer_size(SO_RCVBUF)
        } else {
            0
        };
        let excess = socket.bytes.len().saturating_sub(space.max(awaited));
        let count = socket.unacknowledged.received.saturating_sub(excess);

        let is_full = is_tcp && excess > 0;
        let was_full = core::mem::replace(&mut socket.unacknowledged.is_window_full, is_full);
        if let Peer::Remote(connection) = socket.peer
            && is_full != was_full
        {
            self.control.report(Report::Window {
                connection,
                is_full,
            });
        }

        let socket = self.socket_mut(id);
        match socket.peer {
            Peer::Local(peer) if count > 0 => {
                socket.unacknowledged.received -= count;
                self.change_send_buffer(peer, |sender| sender.unacknowledged.sent -= count);
            }
            Peer::Remote(connection) if is_tcp && count >= BATCH => {
                socket.unacknowledged.received -= count;
                let count = count as u64;
                self.control
                    .report(Report::Acknowledges { connection, count });
            }
            _ => {}
        }
    }

    /// Handles [`Command::Acknowledged`](crate::protocol::Command::Acknowledged).
    pub(in crate::simulation) fn receive_acknowledgement(
        &mut self,
        connection: Connection,
        count: u64,
    ) {
        if let Some(id) = self.socket_for(connection) {
            self.change_send_buffer(id, |socket| socket.unacknowledged.sent -= count as usize);
        }
    }
}
