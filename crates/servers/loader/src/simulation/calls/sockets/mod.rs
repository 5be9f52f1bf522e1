//! TCP, UDP and Unix domain sockets.
//!
//! The loader connects sockets on the same node directly. All other connections and datagrams go
//! through the controller.

mod address;
mod buffers;
mod closing;
mod connections;
mod interface;
mod messages;
mod netlink;
mod options;
mod passing;
mod tables;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use core::net::SocketAddr;

use address::Address;
use buffers::Unacknowledged;
use passing::PassedFiles;

use crate::protocol::{Connection, Port, Report};
use crate::simulation::linux::*;
use crate::simulation::open_files::{FileId, Object};
use crate::simulation::process::Pid;
use crate::simulation::{Node, Outcome, require, require_flags};

/// The first ephemeral port.
const FIRST_FREE_PORT: u16 = 32_768;

/// The number of ephemeral ports per node. A reply to 127.0.0.1 is routed to its node by port.
const PORTS_PER_NODE: u16 = 1500;

/// The events that a socket state change can trigger.
const BOTH: u32 = EPOLLIN | EPOLLOUT;

/// The network state shared by a node's sockets.
pub(in crate::simulation) struct Network {
    pub next_connection: Connection,
    /// The sockets connected to other nodes.
    connections: BTreeMap<Connection, FileId>,
    first_port: u16,
    /// The number of ephemeral ports assigned so far.
    ephemeral_ports: u16,
}

impl Network {
    pub(in crate::simulation) fn new(node: u8, next_connection: Connection) -> Network {
        let first_port = FIRST_FREE_PORT + u16::from(node % 20) * PORTS_PER_NODE;
        Network {
            next_connection,
            connections: BTreeMap::new(),
            first_port,
            ephemeral_ports: 0,
        }
    }
}

/// A socket.
#[derive(Default)]
pub(in crate::simulation) struct Socket {
    family: u32,
    kind: u32,
    netlink_protocol: u32,
    state: State,
    /// Whether `connect` has started a connection, and has not returned its result yet.
    is_connect_pending: bool,
    local: Option<Address>,
    /// Whether the server has called `bind` for this socket.
    is_bound: bool,
    remote: Option<Address>,
    peer: Peer,
    /// The process that created the peer socket. For a listener, its own process.
    peer_process: Pid,
    /// The process that last sent to this Unix socket.
    last_sender: Pid,
    /// The bytes that a stream has received.
    bytes: VecDeque<u8>,
    passed: PassedFiles,
    unacknowledged: Unacknowledged,
    /// Received datagrams or `SOCK_SEQPACKET` messages, with their senders.
    datagrams: VecDeque<(Option<Address>, Vec<u8>)>,
    /// Whether a read returns end of file instead of blocking.
    is_read_closed: bool,
    /// Whether the peer has shut down its sending side.
    has_received_end: bool,
    is_write_closed: bool,
    /// The error that the next call returns.
    error: Option<Errno>,
    /// The port that has been reported to the controller.
    announced: Option<Port>,
    /// Socket option values, keyed by level and name.
    options: BTreeMap<(u32, u32), Vec<u8>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
enum State {
    #[default]
    New,
    /// The socket is listening, with this accept queue.
    Listening(VecDeque<FileId>),
    Connecting,
    Connected,
    /// The TCP connection was refused or reset, or both ends have finished sending.
    Ended,
}

/// The other end of a connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Peer {
    /// There is no peer, or it has closed.
    #[default]
    None,
    Local(FileId),
    Remote(Connection),
}

impl Socket {
    fn new(family: u32, kind: u32) -> Socket {
        Socket {
            family,
            kind,
            ..Socket::default()
        }
    }

    fn is_datagram(&self) -> bool {
        self.kind == SOCK_DGRAM
    }

    fn has_input(&self) -> bool {
        !self.bytes.is_empty() || !self.datagrams.is_empty()
    }

    fn unread_bytes(&self) -> usize {
        let lengths = self.datagrams.iter().map(|(_, bytes)| bytes.len());
        self.bytes.len() + lengths.sum::<usize>()
    }

    pub(in crate::simulation) fn is_listener(&self) -> bool {
        matches!(self.state, State::Listening(_))
    }

    /// Returns the port to which the socket is bound.
    fn port(&self) -> Option<Port> {
        let Some(Address::Internet(address)) = self.local else {
            return None;
        };
        let is_dual_stack = self.family == AF_INET6 && !self.is_on(IPPROTO_IPV6, IPV6_V6ONLY);
        Some(Port {
            is_udp: self.is_datagram(),
            address,
            is_dual_stack,
        })
    }

    /// Returns the socket's `poll` events, assuming an empty send buffer.
    fn events(&self) -> u32 {
        let mut events = match &self.state {
            State::Listening(queue) if !queue.is_empty() => EPOLLIN,
            State::Listening(_) | State::Connecting => 0,
            State::New if !self.is_datagram() => EPOLLOUT | EPOLLHUP,
            _ => EPOLLOUT,
        };

        for (is_set, event) in [
            (self.has_input(), EPOLLIN),
            (self.is_read_closed, EPOLLIN | EPOLLRDHUP),
            (self.is_read_closed && self.is_write_closed, EPOLLHUP),
            (self.error.is_some(), EPOLLERR),
        ] {
            if is_set {
                events |= event;
            }
        }
        events
    }

    /// Returns the number of bytes that the next read can return.
    pub(super) fn available_bytes(&self) -> Outcome {
        require(!self.is_listener(), EINVAL)?;
        match self.datagrams.front() {
            Some((_, bytes)) if self.is_datagram() => Ok(bytes.len() as u64),
            _ => Ok(self.unread_bytes() as u64),
        }
    }
}

/// Returns whether two bound sockets could receive the same packet.
fn overlap(one: Port, other: Port) -> bool {
    // A server may bind a socket to each of its node's addresses.
    let [first, second] = [one, other].map(|port| port.address.ip());
    if first != second && !first.is_unspecified() && !second.is_unspecified() {
        return false;
    }

    let other_v4 = SocketAddr::new(address::LOOPBACK, other.address.port());
    let both_cover_v4 =
        one.receives(other.is_udp, other_v4) && other.receives(other.is_udp, other_v4);
    both_cover_v4
        || one.receives(other.is_udp, other.address)
        || other.receives(one.is_udp, one.address)
}

/// Validates the arguments for a new socket. Returns its type without the flags.
fn check_kind(family: u32, kind_and_flags: u32) -> Outcome<u32> {
    let kind = kind_and_flags & 0xf;
    require_flags(kind_and_flags - kind, O_CLOEXEC | O_NONBLOCK)?;
    require(matches!(family, AF_INET | AF_INET6 | AF_UNIX), EAFNOSUPPORT)?;

    match kind {
        SOCK_STREAM | SOCK_DGRAM => Ok(kind),
        SOCK_SEQPACKET if family == AF_UNIX => Ok(kind),
        SOCK_RAW => Err(EPERM.into()),
        _ => Err(ESOCKTNOSUPPORT.into()),
    }
}

impl Node {
    fn socket_ref(&self, id: FileId) -> &Socket {
        match &self.files[id].object {
            Object::Socket(socket) => socket,
            _ => panic!("the caller has checked the file type"),
        }
    }

    fn socket_mut(&mut self, id: FileId) -> &mut Socket {
        match &mut self.files[id].object {
            Object::Socket(socket) => socket,
            _ => panic!("the caller has checked the file type"),
        }
    }

    /// Returns a socket's current `poll` events.
    pub(super) fn socket_events(&self, id: FileId) -> u32 {
        let events = self.socket_ref(id).events();
        if self.is_nearly_full(id) {
            events & !EPOLLOUT
        } else {
            events
        }
    }

    /// Resolves a file descriptor that must refer to a socket.
    fn socket_of(&self, fd: i32) -> Outcome<FileId> {
        let id = self.call_file(fd)?;
        require(matches!(self.files[id].object, Object::Socket(_)), ENOTSOCK)?;
        Ok(id)
    }

    fn find_socket(&self, matches: impl Fn(&Socket) -> bool) -> Option<FileId> {
        let mut files = self.files.iter();
        files.find_map(|(id, file)| {
            matches!(&file.object, Object::Socket(socket) if matches(socket)).then_some(id)
        })
    }

    /// Returns the local socket that receives connections or datagrams for an address.
    fn receiver(&self, is_udp: bool, to: SocketAddr) -> Option<FileId> {
        self.find_closest(to, |socket| {
            socket
                .announced
                .is_some_and(|port| port.receives(is_udp, to))
        })
    }

    /// Finds a socket that accepts packets for an address. One that is bound to exactly this address
    /// takes precedence.
    fn find_closest(&self, to: SocketAddr, accepts: impl Fn(&Socket) -> bool) -> Option<FileId> {
        let exact = Some(Address::Internet(to));
        self.find_socket(|socket| socket.local == exact && accepts(socket))
            .or_else(|| self.find_socket(accepts))
    }

    fn add_socket(&mut self, socket: Socket, flags: u32) -> FileId {
        self.files.add(
            Object::Socket(Box::new(socket)),
            O_RDWR | flags & O_NONBLOCK,
        )
    }

    pub(super) fn socket(&mut self, family: u32, flags: u32, protocol: u32) -> Outcome {
        if family == AF_NETLINK {
            return self.netlink_socket(flags, protocol);
        }

        let socket = Socket::new(family, check_kind(family, flags)?);
        require(
            protocol == 0 || protocol == socket.protocol(),
            EPROTONOSUPPORT,
        )?;

        let id = self.add_socket(socket, flags);
        self.add_descriptor(id, 0, flags & O_CLOEXEC != 0)
    }

    pub(super) fn socketpair(&mut self, family: u32, flags: u32, result: u64) -> Outcome {
        let kind = check_kind(family, flags)?;
        require(family == AF_UNIX, EOPNOTSUPP)?;

        let ends = [(); 2].map(|()| self.add_socket(Socket::new(family, kind), flags));
        self.join_sockets(ends[0], ends[1]);
        self.add_pair(ends, flags, result)
    }

    pub(super) fn bind(&mut self, fd: i32, address: u64, length: u32) -> Outcome {
        let id = self.socket_of(fd)?;
        let address = self.read_address(id, address, length)?;

        match address {
            Address::Internet(address) => self.bind_port(id, address)?,
            Address::Unix { name, .. } => self.bind_name(id, name)?,
            Address::Netlink { .. } => _ = self.bind_netlink(id),
        }
        self.socket_mut(id).is_bound = true;
        Ok(0)
    }

    /// Binds an Internet socket. Port 0 selects an ephemeral port.
    fn bind_port(&mut self, id: FileId, mut address: SocketAddr) -> Outcome<()> {
        require(
            address.ip().is_unspecified() || self.is_own(address.ip()),
            EADDRNOTAVAIL,
        )?;
        require(self.socket_ref(id).local.is_none(), EINVAL)?;
        if address.port() == 0 {
            address.set_port(self.select_port()?);
        }

        let socket = self.socket_ref(id);
        let is_dual_stack = socket.family == AF_INET6 && !socket.is_on(IPPROTO_IPV6, IPV6_V6ONLY);
        let wanted = Port {
            is_udp: socket.is_datagram(),
            address,
            is_dual_stack,
        };
        let conflicts = |other: &Socket| {
            let both_have =
                |option| socket.is_on(SOL_SOCKET, option) && other.is_on(SOL_SOCKET, option);
            let may_share =
                both_have(SO_REUSEPORT) || (both_have(SO_REUSEADDR) && !other.is_listener());
            !may_share && other.port().is_some_and(|port| overlap(port, wanted))
        };
        require(self.find_socket(conflicts).is_none(), EADDRINUSE)?;

        self.socket_mut(id).local = Some(Address::Internet(address));
        if wanted.is_udp {
            self.announce(id);
        }
        Ok(())
    }

    /// Binds an Internet socket to an ephemeral port, unless it is already bound.
    fn bind_if_necessary(&mut self, id: FileId) -> Outcome<SocketAddr> {
        if self.socket_ref(id).local.is_none() {
            self.bind_port(id, address::unspecified(self.socket_ref(id).family))?;
        }
        Ok(self
            .socket_ref(id)
            .port()
            .expect("the socket is bound")
            .address)
    }

    fn select_port(&mut self) -> Outcome<u16> {
        for _ in 0..PORTS_PER_NODE {
            let network = &mut self.network;
            let port = network.first_port + network.ephemeral_ports;
            network.ephemeral_ports = (network.ephemeral_ports + 1) % PORTS_PER_NODE;

            if self
                .find_socket(|socket| socket.port().is_some_and(|own| own.address.port() == port))
                .is_none()
            {
                return Ok(port);
            }
        }
        Err(self.unsupported("more than 1500 sockets with ephemeral ports", EADDRINUSE))
    }

    /// Tells the controller that a socket receives connections or datagrams.
    fn announce(&mut self, id: FileId) {
        let socket = self.socket_mut(id);
        socket.announced = socket.port();
        if let Some(port) = socket.announced {
            self.control.report(Report::Listens { port });
        }
    }
}
