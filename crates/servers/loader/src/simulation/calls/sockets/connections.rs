//! Opens connections.

use alloc::collections::VecDeque;
use core::net::{IpAddr, SocketAddr};

use super::{Address, BOTH, Peer, Socket, State};
use crate::protocol::{Connection, Report, TcpTimeouts};
use crate::simulation::linux::*;
use crate::simulation::open_files::FileId;
use crate::simulation::{Node, Outcome, Stop, require, require_flags};

impl Node {
    pub(in crate::simulation::calls) fn listen(&mut self, fd: i32) -> Outcome {
        let id = self.socket_of(fd)?;
        let socket = self.socket_ref(id);
        require(!socket.is_datagram(), EOPNOTSUPP)?;
        if socket.is_listener() {
            return Ok(0);
        }
        require(socket.state == State::New, EINVAL)?;

        if socket.family == AF_UNIX {
            require(socket.local.is_some(), EINVAL)?;
        } else {
            let address = self.bind_if_necessary(id)?;
            let is_shared = self.socket_ref(id).is_on(SOL_SOCKET, SO_REUSEPORT);

            // A listener on the node's other address is no obstacle.
            let rival = self
                .receiver(false, address)
                .and_then(|id| self.socket_ref(id).port());
            let conflicts = |ip: IpAddr| ip.is_unspecified() || ip == address.ip();
            require(
                is_shared || rival.is_none_or(|port| !conflicts(port.address.ip())),
                EADDRINUSE,
            )?;
        }

        self.socket_mut(id).state = State::Listening(VecDeque::new());
        self.socket_mut(id).peer_process = self.running;
        self.announce(id);
        Ok(0)
    }

    pub(in crate::simulation::calls) fn accept4(
        &mut self,
        fd: i32,
        buffer: u64,
        size: u64,
        flags: u32,
    ) -> Outcome {
        require_flags(flags, O_CLOEXEC | O_NONBLOCK)?;
        let listener = self.socket_of(fd)?;
        let socket = self.socket_mut(listener);
        require(!socket.is_datagram(), EOPNOTSUPP)?;
        let State::Listening(queue) = &mut socket.state else {
            return Err(EINVAL.into());
        };
        let Some(id) = queue.pop_front() else {
            let is_shut_down = socket.is_read_closed;
            require(!is_shut_down || !self.can_wait(listener, 0), EINVAL)?;
            return Err(self.wait_for_socket(listener, 0, SO_RCVTIMEO));
        };

        self.files[id].flags |= flags & O_NONBLOCK;
        let new_fd = self.add_descriptor(id, 0, flags & O_CLOEXEC != 0)?;
        if buffer != 0 {
            let socket = self.socket_ref(id);
            self.write_address(socket.family, socket.remote.clone().as_ref(), buffer, size)?;
        }
        Ok(new_fd)
    }

    pub(in crate::simulation::calls) fn connect(
        &mut self,
        fd: i32,
        address: u64,
        length: u32,
    ) -> Outcome {
        let id = self.socket_of(fd)?;
        if self.socket_ref(id).is_datagram() {
            return self.connect_datagrams(id, address, length);
        }

        let to = match self.read_address(id, address, length)? {
            Address::Unix { name, .. } => return self.connect_unix(id, &name),
            Address::Netlink { .. } => unreachable!("netlink has only datagrams"),
            Address::Internet(to) => to,
        };

        if !self.socket_ref(id).is_connect_pending {
            require(self.socket_ref(id).state == State::New, EISCONN)?;
            self.connect_internet(id, to)?;
            self.socket_mut(id).is_connect_pending = true;
            require(self.can_wait(id, 0), EINPROGRESS)?;
        }

        let socket = self.socket_mut(id);
        match socket.state {
            State::Connecting => {
                require(self.can_wait(id, 0), EALREADY)?;
                match self.wait_for_socket(id, 0, SO_SNDTIMEO) {
                    Stop::Error(EAGAIN) => Err(EINPROGRESS.into()),
                    wait => Err(wait),
                }
            }
            State::Ended => {
                // After the error, the socket can try again.
                let old = core::mem::take(socket);
                *socket = Socket {
                    local: old.local.filter(|_| old.is_bound),
                    is_bound: old.is_bound,
                    options: old.options,
                    peer: old.peer,
                    ..Socket::new(old.family, old.kind)
                };
                self.close_connection(id);
                Err(old.error.unwrap_or(ECONNABORTED).into())
            }
            _ => {
                socket.is_connect_pending = false;
                Ok(0)
            }
        }
    }

    fn connect_unix(&mut self, id: FileId, name: &[u8]) -> Outcome {
        let listener = self.find_unix_socket(name)?;
        let target = self.socket_ref(listener);
        require(target.kind == self.socket_ref(id).kind, EPROTOTYPE)?;
        require(target.is_listener() && !target.is_read_closed, ECONNREFUSED)?;

        let socket = self.socket_ref(id);
        require(!socket.is_listener(), EINVAL)?;
        require(socket.state == State::New, EISCONN)?;

        let other = self.enqueue(listener, target.local.clone());
        self.join_sockets(id, other);
        self.socket_mut(id).peer_process = self.socket_ref(listener).peer_process;
        Ok(0)
    }

    fn connect_internet(&mut self, id: FileId, to: SocketAddr) -> Outcome<()> {
        // No node can listen on port 0, so a starting server need not pause.
        require(to.port() != 0, ECONNREFUSED)?;
        self.require_resumed()?;
        let (from, to) = self.route_packet(id, to)?;

        let socket = self.socket_mut(id);
        socket.local = Some(Address::Internet(from));
        socket.remote = Some(Address::Internet(to));
        socket.state = State::Connecting;

        if let Some(listener) = self.receiver(false, to).filter(|_| self.is_own(to.ip())) {
            let other = self.enqueue(listener, Some(Address::Internet(to)));
            self.join_sockets(id, other);
        } else if self.may_be_remote(to.ip()) {
            let connection = self.network.next_connection;
            self.network.next_connection += 1;
            self.join_remote(id, connection);
            self.control.report(Report::Connects {
                connection,
                from,
                to,
            });
            self.report_timeouts(id, TcpTimeouts::DEFAULT);
        } else {
            self.fail(id, ECONNREFUSED);
        }
        Ok(())
    }

    /// Sets the only address with which a socket exchanges datagrams.
    fn connect_datagrams(&mut self, id: FileId, address: u64, length: u32) -> Outcome {
        if length >= 2 && u32::from(self.memory.get::<u16>(address)?) == AF_UNSPEC {
            let socket = self.socket_mut(id);
            (socket.state, socket.remote, socket.peer) = (State::New, None, Peer::None);
            return Ok(0);
        }

        // Programs connect to a public address only to learn their own, so this is not reported.
        let remote = match self.read_address(id, address, length)? {
            Address::Internet(to) => {
                let (from, to) = self.route(id, to)?;
                self.socket_mut(id).local = Some(Address::Internet(from));
                Some(Address::Internet(to))
            }
            kernel @ Address::Netlink { .. } => Some(kernel),
            Address::Unix { name, .. } => {
                let other = self.find_unix_socket(&name)?;
                self.check_receiver(id, other)?;
                self.socket_mut(id).peer = Peer::Local(other);
                self.socket_ref(other).local.clone()
            }
        };

        let socket = self.socket_mut(id);
        (socket.state, socket.remote) = (State::Connected, remote);
        Ok(0)
    }

    /// Adds a connection to a listener's accept queue and returns its socket.
    fn enqueue(&mut self, listener: FileId, local: Option<Address>) -> FileId {
        let parent = self.socket_ref(listener);
        let mut socket = Socket::new(parent.family, parent.kind);
        socket.local = local;
        socket.options = parent.options.clone();
        if parent.family == AF_UNIX {
            socket
                .options
                .retain(|&option, _| option == (SOL_SOCKET, SO_PASSCRED));
        }
        let id = self.add_socket(socket, 0);

        if let State::Listening(queue) = &mut self.socket_mut(listener).state {
            queue.push_back(id);
        }
        self.files.notify(listener, EPOLLIN);
        id
    }

    /// Connects two sockets on this node.
    pub(super) fn join_sockets(&mut self, one: FileId, other: FileId) {
        for (id, peer) in [(one, other), (other, one)] {
            let remote = self.socket_ref(peer).local.clone();
            let socket = self.socket_mut(id);
            (socket.state, socket.remote, socket.peer) =
                (State::Connected, remote, Peer::Local(peer));
            self.socket_mut(id).peer_process = self.running;
            self.files.notify(id, BOTH);
        }
    }

    fn join_remote(&mut self, id: FileId, connection: Connection) {
        self.socket_mut(id).peer = Peer::Remote(connection);
        self.network.connections.insert(connection, id);
    }

    /// Creates a stream whose peer is the controller.
    pub(in crate::simulation) fn add_stream(&mut self, connection: Connection) -> FileId {
        let mut socket = Socket::new(AF_UNIX, SOCK_STREAM);
        socket.state = State::Connected;

        let id = self.add_socket(socket, 0);
        self.join_remote(id, connection);
        id
    }

    /// Handles [`Command::Accept`](crate::protocol::Command::Accept).
    pub(in crate::simulation) fn accept_connection(
        &mut self,
        connection: Connection,
        from: SocketAddr,
        to: SocketAddr,
    ) {
        let Some(listener) = self.receiver(false, to) else {
            return self.control.report(Report::Aborts { connection });
        };

        let id = self.enqueue(listener, Some(Address::Internet(to)));
        let socket = self.socket_mut(id);
        (socket.state, socket.remote) = (State::Connected, Some(Address::Internet(from)));
        self.join_remote(id, connection);
        self.report_timeouts(id, TcpTimeouts::DEFAULT);
    }

    /// Returns a connection's socket, unless the server has since closed it.
    pub(super) fn socket_for(&self, connection: Connection) -> Option<FileId> {
        self.network.connections.get(&connection).copied()
    }

    pub(in crate::simulation) fn has_unread_bytes(&self, connection: Connection) -> bool {
        let socket = self.socket_for(connection).map(|id| self.socket_ref(id));
        socket.is_some_and(|socket| !socket.bytes.is_empty())
    }

    pub(in crate::simulation) fn finish_connect(&mut self, connection: Connection) {
        if let Some(id) = self.socket_for(connection) {
            self.socket_mut(id).state = State::Connected;
            self.files.notify(id, BOTH);
        }
    }

    pub(in crate::simulation) fn receive_bytes(&mut self, connection: Connection, bytes: &[u8]) {
        if let Some(id) = self.socket_for(connection) {
            self.add_input(id, bytes);
        }
    }

    /// Delivers data to a stream socket.
    pub(super) fn add_input(&mut self, id: FileId, bytes: &[u8]) {
        let socket = self.socket_mut(id);
        if socket.is_read_closed && socket.is_write_closed {
            // TCP resets a connection that receives bytes after a complete shutdown.
            self.abort_connection(id);
            return self.fail(id, ECONNRESET);
        }

        socket.bytes.extend(bytes);
        socket.unacknowledged.received += bytes.len();
        self.acknowledge(id, 0);
        self.files.notify(id, EPOLLIN);
    }

    /// Returns whether a socket call may block. `flags` are as for `recv`.
    pub(super) fn can_wait(&self, id: FileId, flags: u32) -> bool {
        self.files[id].flags & O_NONBLOCK == 0 && flags & MSG_DONTWAIT == 0
    }

    /// Blocks on a socket, or fails with `EAGAIN`. `flags` are as for `send` or `recv`, and
    /// `option` selects the timeout.
    pub(super) fn wait_for_socket(&mut self, id: FileId, flags: u32, option: u32) -> Stop {
        if flags & MSG_DONTWAIT != 0 {
            return EAGAIN.into();
        }

        let start = self.thread().call.start;
        let until = self
            .socket_ref(id)
            .timeout(option)
            .map(|timeout| start + timeout);
        self.wait_for_file(id, until)
    }
}
