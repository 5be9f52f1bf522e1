//! Opens and closes connections.

use alloc::collections::VecDeque;
use core::net::SocketAddr;

use super::{Address, Peer, Socket, State};
use crate::protocol::{Connection, Report};
use crate::simulation::linux::*;
use crate::simulation::open_files::FileId;
use crate::simulation::{Node, Outcome, Stop, require, require_flags};

const BOTH: u32 = EPOLLIN | EPOLLOUT;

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
            require(
                is_shared || self.receiver(false, address).is_none(),
                EADDRINUSE,
            )?;
        }

        self.socket_mut(id).state = State::Listening(VecDeque::new());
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
            return Err(self.wait_for_socket(listener, 0));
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

        let is_blocking = self.files[id].flags & O_NONBLOCK == 0;
        let has_waited = self.thread().call.has_waited;
        match self.socket_ref(id).state {
            State::New => match self.read_address(id, address, length)? {
                Address::Unix { name, .. } => return self.connect_unix(id, &name),
                Address::Netlink { .. } => unreachable!("netlink has only datagrams"),
                Address::Internet(to) => {
                    self.connect_internet(id, to)?;
                    require(is_blocking, EINPROGRESS)?;
                }
            },
            State::Connecting => require(is_blocking, EALREADY)?,
            State::Connected if !has_waited => return Err(EISCONN.into()),
            State::Listening(_) => return Err(EISCONN.into()),
            State::Connected | State::Failed => {}
        }

        let socket = self.socket_mut(id);
        match socket.state {
            State::Connecting => Err(self.wait_for_file(id, None)),
            State::Failed => {
                // After the error, the socket can try again.
                let error = socket.error.unwrap_or(ECONNABORTED);
                let options = core::mem::take(&mut socket.options);
                *socket = Socket {
                    options,
                    ..Socket::new(socket.family, socket.kind)
                };
                Err(error.into())
            }
            _ => Ok(0),
        }
    }

    fn connect_unix(&mut self, id: FileId, name: &[u8]) -> Outcome {
        let listener = self.find_unix_socket(name)?;
        require(!self.socket_ref(listener).is_datagram(), EPROTOTYPE)?;
        require(self.socket_ref(listener).is_listener(), ECONNREFUSED)?;

        let other = self.enqueue(listener, self.socket_ref(listener).local.clone());
        self.join_sockets(id, other);
        Ok(0)
    }

    fn connect_internet(&mut self, id: FileId, to: SocketAddr) -> Outcome<()> {
        // No node can listen on the port 0, so a starting server need not pause.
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
        } else {
            self.fail(id, ECONNREFUSED);
        }
        Ok(())
    }

    /// Sets the only address with which a socket exchanges datagrams.
    fn connect_datagrams(&mut self, id: FileId, address: u64, length: u32) -> Outcome {
        if length >= 2 && u32::from(self.memory().get::<u16>(address)?) == AF_UNSPEC {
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
                require(self.socket_ref(other).is_datagram(), EPROTOTYPE)?;
                self.socket_ref(other).local.clone()
            }
        };

        let socket = self.socket_mut(id);
        (socket.state, socket.remote) = (State::Connected, remote);
        Ok(0)
    }

    /// Adds a new connection to the queue of a listener. Returns its socket.
    fn enqueue(&mut self, listener: FileId, local: Option<Address>) -> FileId {
        let parent = self.socket_ref(listener);
        let socket = Socket {
            local,
            options: parent.options.clone(),
            ..Socket::new(parent.family, parent.kind)
        };
        let id = self.add_socket(socket, 0);

        if let State::Listening(queue) = &mut self.socket_mut(listener).state {
            queue.push_back(id);
        }
        self.files.notify(listener, EPOLLIN);
        id
    }

    /// Connects two sockets of this node.
    pub(super) fn join_sockets(&mut self, one: FileId, other: FileId) {
        for (id, peer) in [(one, other), (other, one)] {
            let remote = self.socket_ref(peer).local.clone();
            let socket = self.socket_mut(id);
            (socket.state, socket.remote, socket.peer) =
                (State::Connected, remote, Peer::Local(peer));
            self.files.notify(id, BOTH);
        }
    }

    fn join_remote(&mut self, id: FileId, connection: Connection) {
        self.socket_mut(id).peer = Peer::Remote(connection);
        self.network.connections.insert(connection, id);
    }

    /// Carries out [`Command::Accept`](crate::protocol::Command::Accept).
    pub(in crate::simulation) fn accept_connection(
        &mut self,
        connection: Connection,
        from: SocketAddr,
        to: SocketAddr,
    ) {
        let Some(listener) = self.receiver(false, to) else {
            return self.control.report(Report::Closes { connection });
        };

        let id = self.enqueue(listener, Some(Address::Internet(to)));
        let socket = self.socket_mut(id);
        (socket.state, socket.remote) = (State::Connected, Some(Address::Internet(from)));
        self.join_remote(id, connection);
    }

    /// Returns the socket of a connection, unless the server has closed it in the meantime.
    fn socket_for(&self, connection: Connection) -> Option<FileId> {
        self.network.connections.get(&connection).copied()
    }

    pub(in crate::simulation) fn finish_connect(
        &mut self,
        connection: Connection,
        is_accepted: bool,
    ) {
        let Some(id) = self.socket_for(connection) else {
            return;
        };

        if is_accepted {
            self.socket_mut(id).state = State::Connected;
            self.files.notify(id, BOTH);
        } else {
            self.network.connections.remove(&connection);
            self.fail(id, ECONNREFUSED);
        }
    }

    pub(in crate::simulation) fn receive_bytes(&mut self, connection: Connection, bytes: &[u8]) {
        if let Some(id) = self.socket_for(connection) {
            self.socket_mut(id).bytes.extend(bytes);
            self.files.notify(id, EPOLLIN);
        }
    }

    /// Handles the end of the bytes from another node, which may have closed the whole connection.
    pub(in crate::simulation) fn receive_end(&mut self, connection: Connection, is_closed: bool) {
        if let Some(id) = self.socket_for(connection) {
            if is_closed {
                self.network.connections.remove(&connection);
            }
            self.end_input(id, is_closed);
        }
    }

    fn end_input(&mut self, id: FileId, is_peer_closed: bool) {
        let socket = self.socket_mut(id);
        socket.is_read_closed |= !socket.is_datagram();
        if is_peer_closed {
            socket.peer = Peer::None;
            // TCP learns only from the answer to its next write that the other end is closed.
            socket.is_write_closed |= socket.family == AF_UNIX && !socket.is_datagram();
        }
        self.files.notify(id, BOTH);
    }

    /// Ends a connection with an error.
    pub(super) fn fail(&mut self, id: FileId, error: Errno) {
        let socket = self.socket_mut(id);
        if socket.family != AF_UNIX {
            socket.state = State::Failed;
        }
        socket.peer = Peer::None;
        socket.error = Some(error);
        (socket.is_read_closed, socket.is_write_closed) = (true, true);
        self.files.notify(id, BOTH);
    }

    pub(in crate::simulation::calls) fn shutdown(&mut self, fd: i32, how: u32) -> Outcome {
        let id = self.socket_of(fd)?;
        require(how <= SHUT_RDWR, EINVAL)?;
        self.files.notify(id, BOTH);

        let socket = self.socket_mut(id);
        match socket.state {
            State::Listening(_) => {
                if how != SHUT_WR {
                    self.stop_listening(id);
                }
                return Ok(0);
            }
            State::Connecting => {
                self.close_connection(id);
                self.fail(id, ECONNRESET);
                return Ok(0);
            }
            State::Failed => return Err(ENOTCONN.into()),
            State::New if !socket.is_datagram() && socket.family != AF_UNIX => {
                return Err(ENOTCONN.into());
            }
            State::New | State::Connected => {}
        }

        socket.is_read_closed |= how != SHUT_WR;
        let finishes = how != SHUT_RD && !core::mem::replace(&mut socket.is_write_closed, true);
        // Even this error wakes the threads that wait for a datagram.
        require(
            socket.state == State::Connected || socket.family == AF_UNIX,
            ENOTCONN,
        )?;

        match socket.peer {
            Peer::Local(peer) if finishes => self.end_input(peer, false),
            Peer::Remote(connection) if finishes => {
                self.control.report(Report::Finishes { connection })
            }
            _ => {}
        }
        Ok(0)
    }

    /// Resets the connection if its other end is a socket of this node.
    pub(super) fn reset_peer(&mut self, id: FileId) {
        if let Peer::Local(peer) = self.socket_ref(id).peer {
            self.socket_mut(id).peer = Peer::None;
            self.fail(peer, ECONNRESET);
        }
    }

    pub(super) fn close_connection(&mut self, id: FileId) {
        if !self.socket_ref(id).bytes.is_empty() {
            self.reset_peer(id);
        }

        match core::mem::take(&mut self.socket_mut(id).peer) {
            Peer::Local(peer) => self.end_input(peer, true),
            Peer::Remote(connection) => {
                self.network.connections.remove(&connection);
                self.control.report(Report::Closes { connection });
            }
            Peer::None => {}
        }
    }

    /// Returns a wait until a socket can receive, or `EAGAIN`. `flags` are those of `recv`.
    pub(super) fn wait_for_socket(&mut self, id: FileId, flags: u32) -> Stop {
        if flags & MSG_DONTWAIT != 0 {
            return EAGAIN.into();
        }

        let start = self.thread().call.start;
        let until = self
            .socket_ref(id)
            .receive_timeout()
            .map(|timeout| start + timeout);
        self.wait_for_file(id, until)
    }
}
