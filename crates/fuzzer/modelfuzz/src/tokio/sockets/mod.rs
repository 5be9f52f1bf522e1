//! The UDP and TCP sockets of one async node.
//!
//! Each socket is backed by a real file descriptor, which only stores options such as
//! `TCP_NODELAY`. The kernel never sees its addresses or data.

mod address;
mod failures;
mod functions;
mod names;
mod options;
mod tcp;
mod timers;
mod udp;

use std::backtrace::Backtrace;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ffi::c_int;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::rc::Rc;
use std::time::Duration;

use modelfuzz_core::environment;

pub use address::{address, node_at};
pub(super) use failures::Machine;
pub(crate) use functions::open_socket;
pub(super) use functions::{ThreadState, enter, write_events};

use super::{decisions, describe};
use crate::{NodeId, Value};
use options::Options;
use tcp::{Segment, Stream};
use udp::Datagram;

/// The first ephemeral port.
const FIRST_FREE_PORT: u16 = 32768;

type Errno = c_int;

/// Identifies a socket on its node. Unlike a file descriptor, it is the same in every execution.
type SocketId = u64;

/// A message between two sockets.
#[derive(Clone)]
pub(super) enum Packet {
    Udp(Datagram),
    Tcp(Segment),
}

impl Packet {
    pub fn describe(&self) -> Value {
        match self {
            Packet::Udp(datagram) => describe::from_bytes(&datagram.bytes),
            Packet::Tcp(segment) => segment.describe(),
        }
    }
}

struct Socket {
    kind: Kind,
    is_v6: bool,
    /// The local address. Its port is 0 until the socket is bound.
    local: SocketAddr,
    peer: Option<SocketAddr>,
    /// The epoll token that tokio registered the socket with.
    token: Option<u64>,
    options: Options,
    /// The call that bound the socket to a fixed port on `localhost`, if any.
    localhost_bind: Option<Backtrace>,
}

enum Kind {
    Udp(VecDeque<Datagram>),
    /// A TCP socket before `listen` or `connect`.
    NewTcp,
    /// A listening TCP socket and its accept queue.
    Listener(VecDeque<SocketId>),
    Stream(Stream),
}

impl Socket {
    fn is_udp(&self) -> bool {
        matches!(self.kind, Kind::Udp(_))
    }

    fn is_bound_to(&self, address: SocketAddr) -> bool {
        let is_any_ip = self.local.ip().is_unspecified() || address.ip().is_unspecified();
        self.local.port() == address.port() && (is_any_ip || self.local.ip() == address.ip())
    }

    /// Converts an address to the family of this socket.
    fn in_family(&self, address: SocketAddr) -> SocketAddr {
        match address {
            SocketAddr::V4(v4) if self.is_v6 => (v4.ip().to_ipv6_mapped(), v4.port()).into(),
            _ => address,
        }
    }

    /// Returns the flags for `epoll_wait`.
    fn readiness(&self) -> c_int {
        match &self.kind {
            Kind::Udp(inbox) if inbox.is_empty() => libc::EPOLLOUT,
            Kind::Udp(_) => libc::EPOLLIN | libc::EPOLLOUT,
            Kind::Listener(waiting) if !waiting.is_empty() => libc::EPOLLIN,
            Kind::Listener(_) | Kind::NewTcp => 0,
            Kind::Stream(stream) => stream.readiness(),
        }
    }
}

pub(super) struct Sockets {
    node: NodeId,
    nodes: u8,
    /// The state of each machine, which all nodes share.
    machines: Rc<[Cell<Machine>]>,
    /// The machines that are powered off or behind a partition.
    unreachable: Vec<NodeId>,
    /// The time up to which the TCP timers have fired.
    now: Duration,
    /// Whether a timer or a loss has broken a connection since the tasks last ran.
    pub has_new_error: bool,
    by_id: BTreeMap<SocketId, Socket>,
    descriptors: BTreeMap<c_int, SocketId>,
    last_id: SocketId,
    next_port: u16,
    /// The sockets that the next `epoll_wait` reports.
    changed: BTreeSet<SocketId>,
    /// The socket whose task has yielded.
    yielded: Option<SocketId>,
    /// The number of upcoming writes to split in two.
    splits: usize,
    /// The memory used by TCP writes since the last input, in bytes.
    written: usize,
    pub outbox: Vec<(NodeId, Packet)>,
}

impl Sockets {
    pub fn new(node: NodeId, nodes: u8, restarts: u64, machines: Rc<[Cell<Machine>]>) -> Sockets {
        machines[node.index()].set(Machine::Running);

        Sockets {
            node,
            nodes,
            machines,
            unreachable: Vec::new(),
            now: Duration::ZERO,
            has_new_error: false,
            by_id: BTreeMap::new(),
            descriptors: BTreeMap::new(),
            last_id: 0,
            // Linux randomises ephemeral ports, so a restarted process rarely reuses its old ones.
            next_port: FIRST_FREE_PORT + (restarts % 128) as u16 * 256,
            changed: BTreeSet::new(),
            yielded: None,
            splits: 0,
            written: 0,
            outbox: Vec::new(),
        }
    }

    pub fn begin_input(&mut self, new_splits: usize) {
        self.splits += new_splits;
        self.written = 0;
        self.has_new_error = false;
    }

    pub fn receive(&mut self, from: NodeId, packet: Packet) {
        match packet {
            Packet::Udp(datagram) => self.receive_datagram(from, datagram),
            Packet::Tcp(segment) => self.receive_segment(from, segment),
        }
    }

    /// Wakes the task that yielded, and returns whether there was one.
    pub fn end_yield(&mut self) -> bool {
        self.changed.extend(self.yielded);
        self.yielded.take().is_some()
    }

    /// Yields to all other tasks if the schedule calls for it.
    fn take_turn(&mut self, id: SocketId) -> Result<(), Errno> {
        if self.get(id).token.is_some() && decisions::must_yield() {
            self.yielded = Some(id);
            return Err(libc::EAGAIN);
        }
        Ok(())
    }

    fn get(&mut self, id: SocketId) -> &mut Socket {
        self.by_id.get_mut(&id).expect("the socket is open")
    }

    fn add(&mut self, kind: Kind, is_v6: bool) -> SocketId {
        let local = if is_v6 {
            (Ipv6Addr::UNSPECIFIED, 0).into()
        } else {
            (Ipv4Addr::UNSPECIFIED, 0).into()
        };
        let socket = Socket {
            kind,
            is_v6,
            local,
            peer: None,
            token: None,
            options: Options::LINUX_DEFAULTS,
            localhost_bind: None,
        };

        self.last_id += 1;
        self.by_id.insert(self.last_id, socket);
        self.last_id
    }

    fn find(&self, condition: impl Fn(&Socket) -> bool) -> Option<SocketId> {
        let (id, _) = self.by_id.iter().find(|(_, socket)| condition(socket))?;
        Some(*id)
    }

    fn close(&mut self, id: SocketId) {
        self.close_tcp(id);
        self.by_id.remove(&id);
    }

    fn bind(&mut self, id: SocketId, mut address: SocketAddr) -> Result<(), Errno> {
        if self.owner_of(address) != Some(self.node) {
            return Err(libc::EADDRNOTAVAIL);
        }
        let is_localhost = !address.ip().is_unspecified() && node_at(address).is_none();
        let has_fixed_port = address.port() != 0;
        if !has_fixed_port {
            address.set_port(self.free_port());
        }

        let Socket { is_v6, .. } = *self.get(id);
        let is_udp = self.get(id).is_udp();
        let other = self.find(|other| {
            let is_alike = other.is_udp() == is_udp && other.is_v6 == is_v6;
            is_alike && !matches!(other.kind, Kind::Stream(_)) && other.is_bound_to(address)
        });
        if other.is_some() {
            return Err(libc::EADDRINUSE);
        }

        let socket = self.get(id);
        socket.local = address;
        socket.localhost_bind = (is_localhost && has_fixed_port).then(Backtrace::force_capture);
        Ok(())
    }

    /// Reports an error if a peer's packet is undeliverable only because its receiver listens on
    /// `localhost`. Such a setup works on one machine, so the outage would not be a real bug.
    fn report_localhost_receiver(&self, from: NodeId, port: u16, is_udp: bool) {
        if from == self.node {
            return;
        }

        for socket in self.by_id.values() {
            if let Some(stack) = &socket.localhost_bind
                && socket.local.port() == port
                && socket.is_udp() == is_udp
            {
                let (node, local) = (self.node, socket.local);
                environment::report_at(
                    stack,
                    &format!("{from} cannot reach {node}, which listens only on {local}"),
                    &format!("help: every node has its own `localhost`; bind to `0.0.0.0:{port}`"),
                );
            }
        }
    }

    fn free_port(&mut self) -> u16 {
        loop {
            let port = self.next_port;
            self.next_port = port.checked_add(1).unwrap_or(FIRST_FREE_PORT);

            if self.find(|socket| socket.local.port() == port).is_none() {
                return port;
            }
        }
    }

    fn ensure_port(&mut self, id: SocketId) {
        if self.get(id).local.port() == 0 {
            let port = self.free_port();
            self.get(id).local.set_port(port);
        }
    }

    /// Returns the address from which a socket sends to `to`.
    fn source(&mut self, id: SocketId, to: SocketAddr) -> SocketAddr {
        self.ensure_port(id);

        let local = self.get(id).local;
        if !local.ip().is_unspecified() {
            local
        } else if self.owner_of(to) == Some(self.node) {
            SocketAddr::new(to.ip(), local.port())
        } else {
            address(self.node, local.port())
        }
    }

    /// Returns the node that an address reaches from this node.
    fn owner_of(&self, address: SocketAddr) -> Option<NodeId> {
        match node_at(address) {
            Some(node) => (node.0 < self.nodes).then_some(node),
            None => {
                let is_local = address.ip().is_loopback() || address.ip().is_unspecified();
                is_local.then_some(self.node)
            }
        }
    }

    fn connect(&mut self, id: SocketId, to: SocketAddr) -> Result<(), Errno> {
        let local = self.source(id, to);

        let socket = self.get(id);
        if matches!(socket.kind, Kind::Listener(_) | Kind::Stream(_)) {
            return Err(libc::EISCONN);
        }
        socket.local = local;
        socket.peer = Some(to);

        if socket.is_udp() {
            return Ok(());
        }
        self.begin_connection(id, local, to)
    }

    fn send(&mut self, id: SocketId, bytes: Vec<u8>, to: Option<SocketAddr>) -> Result<(), Errno> {
        self.take_turn(id)?;

        if self.get(id).is_udp() {
            self.send_datagram(id, bytes, to)
        } else {
            self.write_stream(id, bytes)
        }
    }

    /// Returns a whole datagram or at most `limit` bytes of a stream, and the sender.
    fn read(
        &mut self,
        id: SocketId,
        limit: usize,
        is_peek: bool,
    ) -> Result<(Vec<u8>, SocketAddr), Errno> {
        self.take_turn(id)?;

        let socket = self.get(id);
        let (bytes, from) = match (&mut socket.kind, socket.peer) {
            (Kind::Udp(inbox), _) => udp::read(inbox, is_peek)?,
            (Kind::Stream(stream), Some(peer)) => (stream.read(limit, is_peek)?, peer),
            _ => return Err(libc::ENOTCONN),
        };
        Ok((bytes, socket.in_family(from)))
    }

    fn post(&mut self, to: NodeId, packet: Packet) {
        if to == self.node {
            self.receive(to, packet);
        } else {
            self.outbox.push((to, packet));
        }
    }

    /// Returns the next socket that has become ready, as `epoll_wait` does with `EPOLLET`.
    fn next_event(&mut self) -> Option<libc::epoll_event> {
        while let Some(id) = self.changed.pop_first() {
            if let Some(socket) = self.by_id.get(&id)
                && let Some(token) = socket.token
                && socket.readiness() != 0
            {
                return Some(libc::epoll_event {
                    events: socket.readiness() as u32,
                    u64: token,
                });
            }
        }
        None
    }
}
