//! The messages of a TCP connection, and the state that its ends share.

use std::cell::Cell;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use modelfuzz_core::payload::labelled;

use super::describe;
use super::flow::Flow;
use crate::Value;

/// The state that both ends of a connection share, in place of the packets that we do not simulate.
#[derive(Default)]
pub(super) struct Connection {
    /// The client's port, and the server's.
    pub ports: [u16; 2],
    /// The number of acknowledged segments to the server, and to the client.
    pub acknowledged: [Cell<u64>; 2],
    /// The data to the server, and to the client.
    pub flows: [Flow; 2],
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
    pub(super) connection: Rc<Connection>,
    pub(super) is_for_client: bool,
    /// The sequence number, counted in segments per direction.
    pub(super) number: u64,
    pub(super) content: Content,
}

#[derive(Clone)]
pub(super) enum Content {
    Connect {
        from: SocketAddr,
        to: SocketAddr,
    },
    Accept,
    Data {
        bytes: Vec<u8>,
        /// The position in the stream, once the buffers have filled. It tells the pieces of a long
        /// transfer apart, which would otherwise look like a livelock.
        offset: Option<usize>,
    },
    Close,
    Reset,
    /// Wakes a blocked writer, whose peer has read this many bytes in total.
    WindowUpdate {
        read: usize,
    },
    /// Asks whether a peer with a full buffer still knows the connection.
    WindowProbe,
}

impl Content {
    /// Returns whether this takes up a sequence number, and is therefore acknowledged and
    /// retransmitted.
    pub fn is_numbered(&self) -> bool {
        !matches!(self, Content::WindowUpdate { .. } | Content::WindowProbe)
    }
}

impl Segment {
    /// Returns whether a machine answers with a reset if no process owns the connection.
    pub(super) fn provokes_reset(&self) -> bool {
        match self.content {
            Content::Reset => false,
            // After an orderly close, the kernel still expects the peer's FIN and acknowledgements.
            Content::Close | Content::WindowUpdate { .. } => {
                self.connection.forgotten_at.get().is_some()
            }
            _ => true,
        }
    }

    pub(super) fn acknowledge(&self) {
        if self.content.is_numbered() {
            self.connection.acknowledged[usize::from(self.is_for_client)].update(|count| count + 1);
        }
    }

    /// Returns whether this belongs to a transfer that has filled the buffers.
    pub fn is_transfer(&self) -> bool {
        matches!(
            self.content,
            Content::Data {
                offset: Some(_),
                ..
            } | Content::WindowUpdate { .. }
        )
    }

    /// Reports also show the sender's and the receiver's port. They differ for every new connection, so they would
    /// mislead the search.
    pub fn describe(&self) -> Value {
        let description = self.describe_content();
        let text = match (&self.content, &description) {
            (
                Content::Data {
                    bytes,
                    offset: None,
                },
                _,
            ) => describe::label(bytes, &description),
            (Content::Connect { .. }, _) => "connect".to_owned(),
            (_, Value::Str(text)) => text.to_string(),
            _ => description.to_string(),
        };

        let port = |of_server: bool| self.connection.ports[usize::from(of_server)];
        let (from, to) = (port(self.is_for_client), port(!self.is_for_client));
        labelled(format!("TCP {from}->{to}: {text}"), description)
    }

    fn describe_content(&self) -> Value {
        match &self.content {
            Content::Connect { to, .. } => format!("connect to port {}", to.port()).into(),
            Content::Accept => "accept the connection".into(),
            Content::Data {
                bytes,
                offset: None,
            } => describe::from_bytes(bytes),
            Content::Data {
                bytes,
                offset: Some(offset),
            } => Value::record([
                ("bytes", Value::uint(bytes.len() as u64)),
                ("offset", Value::uint(*offset as u64)),
            ]),
            Content::Close => "close the connection".into(),
            Content::Reset => "reset the connection".into(),
            Content::WindowUpdate { read } => {
                Value::record([("window_update", Value::uint(*read as u64))])
            }
            Content::WindowProbe => "probe the window".into(),
        }
    }
}
