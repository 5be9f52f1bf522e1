//! smoltcp's TCP as a target. `n1` connects to `n2`, and both write to the connection and close it.

mod wire;

use std::time::Duration;

use modelfuzz::{
    AdapterError, ChoiceKind, Context, Domain, Node, NodeId, Operation, Request, Simulation, Timer,
    Value, include_spec,
};
use serde::Serialize;
use smoltcp::iface::{Config, Interface, SocketHandle, SocketSet};
use smoltcp::socket::tcp::{Socket, SocketBuffer};
use smoltcp::time::Instant;
use smoltcp::wire::{HardwareAddress, IpAddress, IpCidr, Ipv4Packet, TcpPacket};

use wire::Wire;

const CLIENT: NodeId = NodeId(0);
const SERVER: NodeId = NodeId(1);
const CLIENT_PORT: u16 = 5000;
const SERVER_PORT: u16 = 80;

/// The size of each socket buffer in bytes. A few writes are enough to close the window.
const BUFFER: usize = 8;

/// How long the application takes to read what has arrived.
const READ_DELAY: Duration = Duration::from_millis(100);

/// Returns the `smoltcp` target.
pub fn simulation() -> Simulation<Host> {
    Simulation::new("smoltcp", Host::start)
        .nodes(2)
        .operation(Operation::new("write").with("len", Domain::one_of([1, 3])))
        .operation(Operation::new("close").with_weight(3))
        .spec(include_spec!("../Tcp.cfg", "../Tcp.tla"))
        .message_variable("msgs")
        .known_failure(
            "rcvd differs from the spec",
            "the end of TIME-WAIT discards unread data",
        )
        .disable(&[ChoiceKind::Crash])
}

/// A packet, and its header with relative sequence numbers.
#[derive(Clone, Debug, Serialize)]
pub struct Segment {
    src: NodeId,
    r#type: &'static str,
    seq: u32,
    len: usize,
    ack: u32,
    #[serde(skip)]
    packet: Vec<u8>,
}

/// A host's entries of the spec's variables.
#[derive(Serialize)]
struct State {
    state: String,
    written: usize,
    acked: usize,
    rcvd: usize,
    read: usize,
}

/// One end of the connection. Byte `k` of the stream that it writes has the value `k`, modulo 256.
pub struct Host {
    wire: Wire,
    interface: Interface,
    sockets: SocketSet<'static>,
    handle: SocketHandle,
    own_initial_number: u32,
    peer_initial_number: u32,
    written: usize,
    read: usize,
    poll_timer: Option<Timer>,
    is_reading: bool,
}

fn address(id: NodeId) -> IpAddress {
    IpAddress::v4(10, 0, 0, id.0 + 1)
}

fn header(packet: &[u8]) -> TcpPacket<&[u8]> {
    TcpPacket::new_unchecked(Ipv4Packet::new_unchecked(packet).payload())
}

impl Host {
    fn start(cx: &mut Context<'_, Self>) -> Self {
        let mut wire = Wire::default();
        let mut interface =
            Interface::new(Config::new(HardwareAddress::Ip), &mut wire, Instant::ZERO);
        interface.update_ip_addrs(|addresses| {
            let own = IpCidr::new(address(cx.id()), 24);
            addresses.push(own).expect("there is room for one address");
        });

        let buffer = || SocketBuffer::new(vec![0; BUFFER]);
        let mut socket = Socket::new(buffer(), buffer());
        if cx.id() == CLIENT {
            let result = socket.connect(
                interface.context(),
                (address(SERVER), SERVER_PORT),
                CLIENT_PORT,
            );
            result.expect("the socket is new");
        } else {
            socket.listen(SERVER_PORT).expect("the socket is new");
        }

        let mut sockets = SocketSet::new(Vec::new());
        let mut host = Host {
            wire,
            interface,
            handle: sockets.add(socket),
            sockets,
            own_initial_number: 0,
            peer_initial_number: 0,
            written: 0,
            read: 0,
            poll_timer: None,
            is_reading: false,
        };
        host.poll(cx);
        host
    }

    fn socket(&mut self) -> &mut Socket<'static> {
        self.sockets.get_mut(self.handle)
    }

    /// Lets smoltcp run, sends its packets, and sets the timers for what remains to be done.
    fn poll(&mut self, cx: &mut Context<'_, Self>) {
        let now = Instant::from_micros(cx.now().as_micros() as i64);
        self.interface.poll(now, &mut self.wire, &mut self.sockets);

        let peer = if cx.id() == CLIENT { SERVER } else { CLIENT };
        for packet in std::mem::take(&mut self.wire.outbox) {
            cx.send(peer, self.segment(cx.id(), packet));
        }

        if let Some(timer) = self.poll_timer.take() {
            cx.cancel_timer(timer);
        }
        if let Some(delay) = self.interface.poll_delay(now, &self.sockets) {
            self.poll_timer = Some(cx.set_timer(delay.into(), Self::poll));
        }

        if self.socket().can_recv() && !self.is_reading {
            self.is_reading = true;
            cx.set_timer(READ_DELAY, Self::read);
        }
    }

    /// Describes an outgoing packet in the spec's terms.
    fn segment(&mut self, src: NodeId, packet: Vec<u8>) -> Segment {
        let tcp = header(&packet);
        if tcp.syn() {
            self.own_initial_number = tcp.seq_number().0 as u32;
        }

        let r#type = if tcp.rst() {
            "Rst"
        } else if tcp.syn() {
            "Syn"
        } else if tcp.fin() {
            "Fin"
        } else {
            "Ack"
        };

        // The spec does not model the numbers in a reset.
        let (mut seq, mut ack) = (0, 0);
        if !tcp.rst() {
            seq = (tcp.seq_number().0 as u32).wrapping_sub(self.own_initial_number);
        }
        if !tcp.rst() && tcp.ack() {
            ack = (tcp.ack_number().0 as u32).wrapping_sub(self.peer_initial_number);
        }

        let len = tcp.payload().len();
        Segment {
            src,
            r#type,
            seq,
            len,
            ack,
            packet,
        }
    }

    /// Reads what has arrived, as the application would.
    fn read(&mut self, cx: &mut Context<'_, Self>) {
        // The connection may have ended since the data arrived.
        let mut data = [0; BUFFER];
        let count = self.socket().recv_slice(&mut data).unwrap_or(0);

        for byte in &data[..count] {
            self.read += 1;
            assert_eq!(*byte, self.read as u8, "the stream is corrupt");
        }

        self.is_reading = false;
        self.poll(cx);
    }

    /// Writes up to `len` bytes, and returns whether the socket has taken any.
    fn write(&mut self, len: usize) -> bool {
        let data = Vec::from_iter((1..=len).map(|offset| (self.written + offset) as u8));
        let count = self
            .socket()
            .send_slice(&data)
            .expect("the socket may send");
        self.written += count;
        count > 0
    }
}

impl Node for Host {
    type Message = Segment;

    fn receive(&mut self, _from: NodeId, segment: Segment, cx: &mut Context<'_, Self>) {
        if segment.r#type == "Syn" {
            self.peer_initial_number = header(&segment.packet).seq_number().0 as u32;
        }

        self.wire.inbox.push_back(segment.packet);
        self.poll(cx);
    }

    fn accepts_call(&self, _: &str) -> bool {
        self.sockets.get::<Socket<'_>>(self.handle).may_send()
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        if request.name() == "close" {
            self.socket().close();
            cx.succeed(request.number(), ());
        } else if self.write(request.argument("len")?) {
            cx.succeed(request.number(), ());
        } else {
            cx.fail(request.number(), "the buffer is full");
        }

        self.poll(cx);
        Ok(())
    }

    fn describe(segment: &Segment) -> Value {
        Value::from_serde(segment)
    }

    fn state(&self) -> impl Serialize {
        let socket: &Socket<'_> = self.sockets.get(self.handle);
        State {
            state: format!("{:?}", socket.state()),
            written: self.written,
            acked: self.written - socket.send_queue(),
            rcvd: self.read + socket.recv_queue(),
            read: self.read,
        }
    }
}
