//! Tests socket buffers that fill up.

use crate::output;
use crate::python::python;

#[test]
fn a_sender_waits_until_another_node_has_received_and_read_its_bytes() {
    let code = "
        import time
        DATA = bytes(range(251)) * 4000

        def connect():
            global end
            if NODE == 'n1':
                time.sleep(1)
                end = socket.create_connection(('127.0.1.2', 80))
                end.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 50_000)
            else:
                end, _ = socket.create_server(('127.0.1.2', 80)).accept()
        in_thread(connect)

        def write():
            in_thread(lambda: print('sent', end.send(DATA) == len(DATA)))

        def read():
            in_thread(lambda: print('read', end.recv(len(DATA), socket.MSG_WAITALL) == DATA))";
    let mut system = python(2, "", code).start();

    let all = ["n1: sent True", "n2: read True"];
    for (choices, expected) in [
        ("tick n1", &[][..]),
        ("call n2 read", &[]),
        ("call n2 read\ncut n1->n2\ntick n1", &[]),
        ("call n2 read\ntick 0", &all),
        ("tick n1\ncall n2 read\ntick 0", &all),
        ("tick n1\ncrash n2 keep\ntick 0", &["n1: sent False"]),
        ("drop n1->n2\ntick 0", &["n1: sent False"]),
    ] {
        let lines = output(&mut *system, &format!("call n1 write\n{choices}"));
        assert_eq!(lines, expected, "{choices}");
    }
}

#[test]
fn a_full_socket_gets_an_event_when_its_node_has_read_the_bytes() {
    let code = "
        import select

        def count(transfer):
            total = 0
            try:
                while total < 9 << 20:
                    total += transfer()
            except BlockingIOError:
                return total >> 10

        def write():
            listener = socket.create_server(('127.0.0.1', 0))
            pairs = [(socket.create_connection(listener.getsockname()), listener.accept()[0])]
            for kind in [socket.SOCK_STREAM, socket.SOCK_DGRAM, socket.SOCK_SEQPACKET]:
                pairs.append(socket.socketpair(type=kind))

            for one, other in pairs:
                epoll = select.epoll()
                epoll.register(one, select.EPOLLOUT | select.EPOLLET)
                epoll.poll(0)

                sent = count(lambda: one.send(bytes(65536), socket.MSG_DONTWAIT))
                ready = select.select([], [one], [], 0)[1]
                read = count(lambda: len(other.recv(65536, socket.MSG_DONTWAIT)))
                print(sent, ready, read, len(epoll.poll(0)))";

    let lines = output(&mut *python(1, "", code).start(), "call n1 write");
    assert_eq!(lines[0], "n1: 4352 [] 4352 1");
    assert_eq!(lines[1..], ["n1: 256 [] 256 1"; 3]);
}

#[test]
fn udp_loses_the_datagrams_that_do_not_fit_and_a_send_can_time_out() {
    let code = "
        def write():
            end = socket.socket(type=socket.SOCK_DGRAM)
            end.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4000)
            end.bind(('127.0.0.1', 0))
            for size in [5001, 5002, 5003]:
                end.sendto(bytes(size), end.getsockname())
            print(len(end.recv(9000)), len(end.recv(9000)))
            end.sendto(b'next', end.getsockname())
            print(len(end.recv(9000)))

            one, other = socket.socketpair()
            one.setsockopt(socket.SOL_SOCKET, socket.SO_SNDTIMEO, (1).to_bytes(16, 'little'))
            print(one.send(bytes(1 << 20)))";

    let lines = output(
        &mut *python(1, "", code).start(),
        "call n1 write\ntick n1 3",
    );
    assert_eq!(lines, ["n1: 5001 5002", "n1: 4", "n1: 262144"]);
}

#[test]
fn a_client_reads_a_reply_that_is_larger_than_the_buffer() {
    let code = "
        def write():
            client = sys._getframe(1).f_locals['client']
            client.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 4000)
            print(client.send(b'a' * 200_000))";

    let lines = output(&mut *python(1, "", code).start(), "call n1 write");
    assert_eq!(lines, ["n1: 200000"]);
}
