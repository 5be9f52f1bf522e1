//! The UDP and TCP sockets of one async node.
//!
//! Each socket is backed by a real file descriptor, which only stores options such as
//! `TCP_NODELAY`. The kernel never sees its addresses or data.

mod address;
mod failures;
mod flow;
mod functions;
mod names;
mod options;
mod ports;
mod segment;
mod stream;
mod tcp;
mod timers;
mod udp;

use std::backtrace::Backtrace;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ffi::c_int;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

pub use address::{address, node_at};
pub(super) use failures::Machine;
pub(super) use functions::{ThreadState, enter, write_events};
pub(crate) use functions::{open_socket, read_from_socket, write_to_socket};
pub(super) use names::HostNames;
pub(crate) use names::look_up;

use super::{decisions, describe};
use crate::{NodeId, Value};
use modelfuzz_core::payload::labelled;
use options::Options;
use segment::Segment;
use stream::Stream;
use udp::{Control, Datagram, Header, Udp};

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
    /// The ICMP error for the datagram with this header.
    PortUnreachable(Header),
}

impl Packet {
    pub fn describe(&self) -> Value {
        match self {
            Packet::Udp(datagram) => {
                let description = describe::from_bytes(&datagram.bytes);
                labelled(describe::label(&datagram.bytes, &description), description)
            }
            Packet::Tcp(segment) => segment.describe(),
            Packet::PortUnreachable(header) => {
                format!("port {} is unreachable", header.to.port()).into()
            }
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
    Udp(Udp),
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

    fn is_listener(&self) -> bool {
        matches!(self.kind, Kind::Listener(_))
    }

    /// Returns the pending error, which Linux reports only once.
    fn take_error(&mut self) -> Option<Errno> {
        match &mut self.kind {
            Kind::Udp(udp) => udp.error.take(),
            Kind::Stream(stream) => stream.error.take(),
            Kind::Listener(_) | Kind::NewTcp => None,
        }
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
            Kind::Udp(udp) => udp.readiness(),
            Kind::Listener(waiting) if !waiting.is_empty() => libc::EPOLLIN,
            Kind::Listener(_) | Kind::NewTcp => 0,
            Kind::Stream(stream) => stream.readiness(),
        }
    }
}

pub(super) struct Sockets {
    node: NodeId,
    nodes: u8,
    pub host_names: Rc<RefCell<HostNames>>,
    /// Lets other nodes see whether this life of the node has ended.
    life: Arc<()>,
    /// The state of each machine, which all nodes share.
    machines: Rc<[Cell<Machine>]>,
    /// The machines that are powered off or behind a partition.
    unreachable: Vec<NodeId>,
    /// The time up to which the TCP timers have fired.
    now: Duration,
    /// Whether a timer or a loss has given a socket an error since the tasks last ran.
    pub has_new_error: bool,
    /// Whether a negative control hides the data of the arriving packet from the node.
    pub withholds_data: bool,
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
    /// The memory that this node's datagrams take up on the link to each node, in bytes.
    backlogs: Vec<Rc<Cell<usize>>>,
    pub outbox: Vec<(NodeId, Packet)>,
}

impl Sockets {
    pub fn new(node: NodeId, nodes: u8, restarts: u64, machines: Rc<[Cell<Machine>]>) -> Sockets {
        machines[node.index()].set(Machine::Running);

        Sockets {
            node,
            nodes,
            host_names: Rc::default(),
            life: Arc::default(),
            machines,
            unreachable: Vec::new(),
            now: Duration::ZERO,
            has_new_error: false,
            withholds_data: false,
            by_id: BTreeMap::new(),
            descriptors: BTreeMap::new(),
            last_id: 0,
            // Linux randomises ephemeral ports, so a restarted process rarely reuses its old ones.
            next_port: FIRST_FREE_PORT + (restarts % 128) as u16 * 256,
            changed: BTreeSet::new(),
            yielded: None,
            splits: 0,
            backlogs: (0..nodes).map(|_| Rc::default()).collect(),
            outbox: Vec::new(),
        }
    }

    pub fn begin_input(&mut self, new_splits: usize) {
        self.splits += new_splits;
        self.has_new_error = false;
        self.empty_send_buffers();
    }

    pub fn receive(&mut self, from: NodeId, packet: Packet) {
        match packet {
            Packet::Udp(datagram) => self.receive_datagram(from, datagram),
            Packet::Tcp(segment) => self.receive_segment(from, segment),
            Packet::PortUnreachable(header) => self.refuse_sender(header),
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

    /// Sends a whole datagram or a part of a stream, and returns the number of bytes.
    fn send(
        &mut self,
        id: SocketId,
        parts: &[&[u8]],
        to: Option<SocketAddr>,
        control: Control,
    ) -> Result<usize, Errno> {
        self.take_turn(id)?;

        match parts {
            _ if !self.get(id).is_udp() => self.write_stream(id, parts),
            [bytes] => self.send_datagrams(id, bytes, to, control),
            _ => self.send_datagrams(id, &parts.concat(), to, control),
        }
    }

    /// Returns a whole datagram with its header, or at most `limit` bytes of a stream.
    fn read(
        &mut self,
        id: SocketId,
        limit: usize,
        is_peek: bool,
    ) -> Result<(Vec<u8>, Option<Header>), Errno> {
        self.take_turn(id)?;

        if let Kind::Udp(udp) = &mut self.get(id).kind {
            let (bytes, header) = udp.read(is_peek)?;
            return Ok((bytes, Some(header)));
        }
        Ok((self.read_stream(id, limit, is_peek)?, None))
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
