//! Shuts down, resets and closes connections.

use alloc::vec::Vec;

use super::{BOTH, Peer, State};
use crate::protocol::{Connection, Report};
use crate::simulation::linux::*;
use crate::simulation::open_files::FileId;
use crate::simulation::{Node, Outcome, require};

impl Node {
    pub(in crate::simulation::calls) fn shutdown(&mut self, fd: i32, how: u32) -> Outcome {
        let id = self.socket_of(fd)?;
        require(how <= SHUT_RDWR, EINVAL)?;
        self.files.notify(id, BOTH);
        self.notify_senders(id);

        let (ends_reads, ends_writes) = (how != SHUT_WR, how != SHUT_RD);
        let socket = self.socket_mut(id);
        if socket.protocol() == IPPROTO_TCP {
            return self.shut_down_tcp(id, ends_reads, ends_writes);
        }

        socket.is_read_closed |= ends_reads;
        socket.is_write_closed |= ends_writes;
        match socket.peer {
            Peer::Local(peer) if !socket.is_datagram() => {
                let other = self.socket_mut(peer);
                other.is_read_closed |= ends_writes;
                other.is_write_closed |= ends_reads;
                self.files.notify(peer, BOTH);
            }
            // Threads waiting for a datagram are woken despite this error.
            _ => require(
                socket.state == State::Connected || socket.family == AF_UNIX,
                ENOTCONN,
            )?,
        }
        Ok(0)
    }

    fn shut_down_tcp(&mut self, id: FileId, ends_reads: bool, ends_writes: bool) -> Outcome {
        let socket = self.socket_mut(id);
        match socket.state {
            State::New | State::Ended => return Err(ENOTCONN.into()),
            State::Listening(_) if ends_reads => self.stop_listening(id),
            State::Listening(_) => {}
            State::Connecting => {
                self.close_connection(id);
                self.fail(id, ECONNRESET);
            }
            State::Connected => {
                socket.is_connect_pending = false;
                socket.is_read_closed |= ends_reads;
                if ends_writes && !socket.is_write_closed {
                    self.end_output(id);
                }
            }
        }
        Ok(0)
    }

    /// Sends a FIN.
    fn end_output(&mut self, id: FileId) {
        let socket = self.socket_mut(id);
        socket.is_write_closed = true;
        if socket.has_received_end {
            socket.state = State::Ended;
        }

        match socket.peer {
            Peer::Local(peer) => self.end_input(peer),
            Peer::Remote(connection) => self.control.report(Report::Finishes { connection }),
            Peer::None => {}
        }
    }

    /// Receives a FIN.
    fn end_input(&mut self, id: FileId) {
        let socket = self.socket_mut(id);
        if socket.has_received_end {
            return;
        }

        (socket.has_received_end, socket.is_read_closed) = (true, true);
        if socket.is_write_closed {
            socket.state = State::Ended;
        }
        self.files.notify(id, BOTH);
    }

    /// Handles end of stream from another node, which may have closed the connection entirely.
    pub(in crate::simulation) fn receive_end(&mut self, connection: Connection, is_closed: bool) {
        let Some(id) = self.socket_for(connection) else {
            return;
        };

        if is_closed {
            self.network.connections.remove(&connection);
            self.lose_peer(id);
        } else {
            self.end_input(id);
        }
    }

    /// Handles the peer closing a stream.
    fn lose_peer(&mut self, id: FileId) {
        self.change_send_buffer(id, |socket| socket.peer = Peer::None);

        let socket = self.socket_mut(id);
        if socket.family == AF_UNIX {
            (socket.is_read_closed, socket.is_write_closed) = (true, true);
            self.files.notify(id, BOTH);
        } else {
            // TCP discovers that the peer has closed only from the response to its next write.
            self.end_input(id);
        }
    }

    /// Fails a connection to another node.
    pub(in crate::simulation) fn fail_connection(&mut self, connection: Connection, error: Errno) {
        if let Some(id) = self.network.connections.remove(&connection) {
            self.fail(id, error);
        }
    }

    /// Terminates a connection with an error.
    pub(super) fn fail(&mut self, id: FileId, error: Errno) {
        let socket = self.socket_mut(id);
        socket.peer = Peer::None;
        if socket.state == State::Ended {
            return;
        }

        if socket.family != AF_UNIX {
            socket.state = State::Ended;
        }
        // After end of stream, a reset affects only writes.
        socket.error = Some(if socket.has_received_end && error != ETIMEDOUT {
            EPIPE
        } else {
            error
        });
        (socket.is_read_closed, socket.is_write_closed) = (true, true);
        self.files.notify(id, BOTH);
    }

    pub(in crate::simulation) fn close_socket(&mut self, id: FileId) {
        self.stop_listening(id);

        let socket = self.socket_ref(id);
        if socket.is_datagram() {
            self.notify_senders(id);
            self.disconnect_senders(id);
        } else if socket.resets_on_close() {
            self.abort_connection(id);
        } else {
            self.close_connection(id);
        }
        self.drop_passed_files(id, u64::MAX);
    }

    /// Lists the connections to other nodes that Linux would reset if all processes died.
    pub(in crate::simulation) fn connections_that_reset(&self) -> Vec<Connection> {
        let mut connections = Vec::new();
        for (&connection, id) in &self.network.connections {
            let listener = self.find_socket(
                |socket| matches!(&socket.state, State::Listening(queue) if queue.contains(id)),
            );
            if listener.is_some() || self.socket_ref(*id).resets_on_close() {
                connections.push(connection);
            }
        }
        connections
    }

    /// Closes a connection with an RST.
    pub(super) fn abort_connection(&mut self, id: FileId) {
        match core::mem::take(&mut self.socket_mut(id).peer) {
            Peer::Local(peer) => self.fail(peer, ECONNRESET),
            Peer::Remote(connection) => {
                self.network.connections.remove(&connection);
                self.control.report(Report::Aborts { connection });
            }
            Peer::None => {}
        }
    }

    pub(super) fn close_connection(&mut self, id: FileId) {
        match core::mem::take(&mut self.socket_mut(id).peer) {
            Peer::Local(peer) => self.lose_peer(peer),
            Peer::Remote(connection) => {
                self.network.connections.remove(&connection);
                self.control.report(Report::Closes { connection });
            }
            Peer::None => {}
        }
    }

    /// Disconnects all Unix sockets that are connected to a datagram socket.
    fn disconnect_senders(&mut self, id: FileId) {
        while let Some(sender) = self.find_socket(|socket| socket.peer == Peer::Local(id)) {
            self.socket_mut(sender).peer = Peer::None;
        }
    }

    fn stop_listening(&mut self, id: FileId) {
        if let Some(port) = self.socket_mut(id).announced.take()
            && self
                .find_socket(|other| other.announced == Some(port))
                .is_none()
        {
            self.control.report(Report::StopsListening { port });
        }

        if self.socket_ref(id).is_listener()
            && let State::Listening(queue) = core::mem::take(&mut self.socket_mut(id).state)
        {
            for waiting in queue {
                self.abort_connection(waiting);
                self.release_file(waiting);
            }
        }
    }
}
