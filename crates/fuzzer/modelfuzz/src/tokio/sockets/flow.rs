//! TCP flow control: how much a writer may write before its peer reads.
//!
//! A write leaves at once, and counts against both ends' buffers until it has been read. The ends
//! share these counts, so only a writer that has blocked needs a message, which wakes it.
//!
//! How much Linux accepts depends on timing and on its overhead. The limits here are upper bounds,
//! so a writer that blocks for ever would do so on Linux too.

use std::cell::Cell;

use super::options::Options;

/// The size to which autotuning can grow a send buffer, from `tcp_wmem`.
const MAX_AUTOTUNED_SEND: usize = 4 << 20;

/// The size of a receive buffer before and after autotuning, from `tcp_rmem`.
pub(super) const INITIAL_RECEIVE: usize = 128 << 10;
const MAX_AUTOTUNED_RECEIVE: usize = 32 << 20;

/// Linux grows a receive buffer only after the application has read more than ten segments.
const READ_BEFORE_AUTOTUNING: usize = 10 * 1460;

/// The largest packet that the kernel builds. It finishes one even if the send buffer overflows.
const MAX_PACKET: usize = 64 << 10;

/// One direction of a connection.
#[derive(Default)]
pub(super) struct Flow {
    pub written: Cell<usize>,
    pub read: Cell<usize>,
    /// The writer's `SO_SNDBUF` and the reader's `SO_RCVBUF`, if they have been set.
    send_buffer: Cell<Option<usize>>,
    receive_buffer: Cell<Option<usize>>,
    /// Whether the writer has blocked since the reader last sent a window update.
    pub needs_update: Cell<bool>,
    /// Whether the writer has ever blocked.
    pub has_filled: Cell<bool>,
}

impl Flow {
    pub fn configure_writer(&self, options: &Options) {
        self.send_buffer.set(options.send_buffer);
    }

    pub fn configure_reader(&self, options: &Options) {
        self.receive_buffer.set(options.receive_buffer);
    }

    /// Returns the number of bytes that the writer may add.
    pub fn room(&self) -> usize {
        // A packet takes up at most half of the receiver's window.
        let overflow = MAX_PACKET.min(self.receive_size() / 2);
        (self.send_size() + overflow + self.receive_size()).saturating_sub(self.unread())
    }

    /// Returns whether Linux would still hold some of the data in the send buffer.
    pub fn exceeds_window(&self) -> bool {
        self.unread() > self.receive_size()
    }

    pub fn request_update(&self) {
        self.needs_update.set(true);
        self.has_filled.set(true);
    }

    /// Returns whether the reader must now send a window update. As on Linux, a writer wakes once a
    /// third of its buffer is free.
    pub fn take_update(&self) -> bool {
        self.room() >= self.send_size() / 3 && self.needs_update.take()
    }

    fn unread(&self) -> usize {
        self.written.get() - self.read.get()
    }

    fn send_size(&self) -> usize {
        self.send_buffer.get().unwrap_or(MAX_AUTOTUNED_SEND)
    }

    fn receive_size(&self) -> usize {
        match self.receive_buffer.get() {
            Some(size) => size,
            None if self.read.get() > READ_BEFORE_AUTOTUNING => MAX_AUTOTUNED_RECEIVE,
            None => INITIAL_RECEIVE,
        }
    }
}
