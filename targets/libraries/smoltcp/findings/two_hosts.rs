//! Reproduces the bugs in FINDINGS.md with smoltcp alone. Each test has a control with one duplicate fewer.

#[path = "../src/wire.rs"]
mod wire;

use smoltcp::iface::{Config, Interface, SocketHandle, SocketSet};
use smoltcp::socket::tcp::{RecvError, Socket, SocketBuffer, State};
use smoltcp::time::{Duration, Instant};
use smoltcp::wire::{HardwareAddress, IpAddress, IpCidr};

use Step::{Close, Deliver, Drop, Duplicate, Read, Wait, Write};
use wire::Wire;

const CLIENT: usize = 0;
const SERVER: usize = 1;

/// Something that happens to one host, which is then polled.
#[derive(Clone, Copy)]
enum Step {
    Write(usize),
    Close,
    Read,
    /// The host receives the oldest packet that its peer has sent.
    Deliver,
    /// That packet is lost.
    Drop,
    /// That packet is copied this many times, to the end of the link.
    Duplicate(usize),
    /// This many milliseconds pass.
    Wait(u64),
}

struct Host {
    wire: Wire,
    interface: Interface,
    sockets: SocketSet<'static>,
    handle: SocketHandle,
    written: usize,
    read: usize,
}

impl Host {
    fn new(index: usize) -> Host {
        let address = |index: usize| IpAddress::v4(10, 0, 0, index as u8 + 1);

        let mut wire = Wire::default();
        let mut interface =
            Interface::new(Config::new(HardwareAddress::Ip), &mut wire, Instant::ZERO);
        interface.update_ip_addrs(|list| {
            list.push(IpCidr::new(address(index), 24))
                .expect("there is room")
        });

        let buffer = || SocketBuffer::new(vec![0; 8]);
        let mut socket = Socket::new(buffer(), buffer());
        if index == CLIENT {
            socket
                .connect(interface.context(), (address(SERVER), 80), 5000)
                .expect("the socket is new");
        } else {
            socket.listen(80).expect("the socket is new");
        }

        let mut sockets = SocketSet::new(Vec::new());
        Host {
            wire,
            interface,
            handle: sockets.add(socket),
            sockets,
            written: 0,
            read: 0,
        }
    }

    fn socket(&mut self) -> &mut Socket<'static> {
        self.sockets.get_mut(self.handle)
    }
}

/// Opens a connection, takes the steps, and then runs both hosts for 100 seconds without faults.
fn run(steps: &[(usize, Step)]) -> [Host; 2] {
    let handshake = [
        (CLIENT, Wait(0)),
        (SERVER, Deliver),
        (CLIENT, Deliver),
        (SERVER, Deliver),
    ];
    let round =
        [CLIENT, SERVER].map(|host| [Deliver, Deliver, Read, Wait(500)].map(|step| (host, step)));

    let (mut hosts, mut now) = ([CLIENT, SERVER].map(Host::new), Instant::ZERO);
    for (index, step) in [&handshake, steps, &round.concat().repeat(100)].concat() {
        let [host, peer] = hosts
            .get_disjoint_mut([index, 1 - index])
            .expect("there are two hosts");
        let link = &mut peer.wire.outbox;

        match step {
            Write(len) => {
                host.written += host
                    .socket()
                    .send_slice(&vec![0; len])
                    .expect("the socket is open")
            }
            Close => host.socket().close(),
            Read => host.read += host.socket().recv_slice(&mut [0; 8]).unwrap_or(0),
            Deliver | Drop if link.is_empty() => {}
            Deliver => host.wire.inbox.push_back(link.remove(0)),
            Drop => _ = link.remove(0),
            Duplicate(copies) => link.extend(vec![link[0].clone(); copies]),
            Wait(milliseconds) => now += Duration::from_millis(milliseconds),
        }
        host.interface.poll(now, &mut host.wire, &mut host.sockets);
    }
    hosts
}

#[test]
fn a_lost_fin_is_never_retransmitted() {
    let client_state = |copies| {
        let faults = [
            (CLIENT, Write(1)),
            (SERVER, Deliver),
            (SERVER, Wait(20)),
            (CLIENT, Close),
            (SERVER, Drop),
            (CLIENT, Duplicate(copies)),
        ];
        let acknowledgements = [(CLIENT, Deliver); 4];

        let [mut client, _] = run(&[&faults[..], &acknowledgements, &[(SERVER, Drop)]].concat());
        client.socket().state()
    };

    assert_eq!(client_state(2), State::FinWait2);
    assert_eq!(client_state(3), State::FinWait1);
}

#[test]
fn data_beyond_a_closing_window_is_never_retransmitted() {
    let missing_bytes = |copies| {
        let faults = [
            (SERVER, Write(3)),
            (CLIENT, Deliver),
            (CLIENT, Write(1)),
            (SERVER, Deliver),
            (CLIENT, Write(1)),
            (SERVER, Write(3)),
            (CLIENT, Duplicate(copies)),
            (SERVER, Write(3)),
        ];
        let deliveries = [[(CLIENT, Deliver); 4], [(SERVER, Deliver); 4]].concat();
        let last = [(CLIENT, Deliver), (CLIENT, Deliver), (SERVER, Deliver)];

        let [client, server] = run(&[&faults[..], &deliveries, &last].concat());
        server.written - client.read
    };

    assert_eq!(missing_bytes(2), 0);
    assert_eq!(missing_bytes(3), 1);
}

#[test]
fn a_fin_beyond_the_window_truncates_the_stream() {
    let bytes_before_end = |copies| {
        let faults = [
            (CLIENT, Write(3)),
            (SERVER, Deliver),
            (SERVER, Wait(20)),
            (CLIENT, Duplicate(copies)),
            (CLIENT, Deliver),
            (CLIENT, Write(8)),
            (SERVER, Drop),
            (CLIENT, Close),
        ];
        let acknowledgements = [(CLIENT, Deliver); 3];

        let [client, mut server] =
            run(&[&faults[..], &acknowledgements, &[(SERVER, Deliver)]].concat());
        assert_eq!(client.written, 11);

        // This is how the application learns of a graceful close.
        let end = server.socket().recv_slice(&mut [0; 8]);
        assert_eq!(end, Err(RecvError::Finished));
        server.read
    };

    assert_eq!(bytes_before_end(2), 11);
    assert_eq!(bytes_before_end(3), 8);
}
