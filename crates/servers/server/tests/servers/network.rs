//! Tests UDP, IPv6, host names and TLS between nodes.

use std::process::Command;

use crate::python::python;
use crate::{Setup, output};

#[test]
fn datagrams_can_be_lost_and_reordered() {
    let code = "
        own = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        own.bind(('0.0.0.0', 5000))

        @in_thread
        def receive():
            while True:
                text, sender = own.recvfrom(100)
                print(text.decode(), *sender)

        def write():
            for text in [b'a', b'b', b'c']:
                own.sendto(text, ('n2', 5000))";
    let mut system = python(2, "", code).start();

    for (fault, letters) in [
        ("call n1 read", "abc"),
        ("drop n1->n2 1", "bc"),
        ("reorder n1->n2 1", "bac"),
        ("reorder n1->n2 2", "cab"),
        ("crash n2 keep", ""),
    ] {
        let expected: Vec<String> = letters
            .chars()
            .map(|letter| format!("n2: {letter} 127.0.1.1 5000"))
            .collect();
        let schedule = format!("call n1 write\n{fault}\ndeliver n1->n2 8");
        assert_eq!(output(&mut *system, &schedule), expected, "{fault}");
    }
}

#[test]
fn a_tick_without_time_delivers_answers_but_fires_no_timer() {
    let code = "
        import time

        own = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        own.bind(('0.0.0.0', 5000))

        @in_thread
        def answer():
            text, sender = own.recvfrom(100)
            own.sendto(b'pong', sender)
            print(text.decode())
            time.sleep(0.001)
            print('late')

        def write():
            own.sendto(b'ping', ('n2', 5000))";
    let mut system = python(2, "", code).start();

    assert_eq!(
        output(&mut *system, "call n1 write\ntick 0"),
        ["n2: ping", "n1: pong"]
    );
    assert_eq!(output(&mut *system, "call n1 write\ntick 1").len(), 4);
}

#[test]
fn a_message_can_arrive_although_its_sender_has_lost_power_before_the_next_write() {
    let code = "
        own = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        own.bind(('0.0.0.0', 5000))
        in_thread(lambda: print(own.recv(100).decode()))

        def write():
            own.sendto(b'stored', ('n2', 5000))
            append('log', 'entry')";
    let mut system = python(2, "", code).start();

    let schedule = "crash-at n1 1 lose\ncall n1 write\ntick n2";
    assert_eq!(output(&mut *system, schedule), ["n2: stored"]);
    assert!(output(&mut *system, "call n1 write\ncrash n1 lose\ntick n2").is_empty());
}

/// Code for servers that send their name to each client of `listener`. A write calls `connect`.
const GREET: &str = "
        @in_thread
        def greet():
            while True:
                client, _ = listener.accept()
                client.sendall(NODE.encode())

        def write():
            client = connect()
            print(client.recv(100).decode(), 'at', client.getpeername()[0])";

#[test]
fn nodes_reach_each_other_over_ipv6() {
    let code = "
        listener = socket.create_server(('::1', 5000 + int(NODE[1])), family=socket.AF_INET6)

        def connect():
            return socket.create_connection(('::1', 5002))";
    let mut system = python(2, "", &format!("{code}{GREET}")).start();

    assert_eq!(
        output(&mut *system, "call n1 write\ntick n1"),
        ["n1: n2 at ::1"]
    );
}

#[test]
fn nodes_with_the_same_port_have_different_host_names() {
    let code = "
        listener = socket.create_server((socket.gethostname(), 5000))

        def connect():
            return socket.create_connection(('n3' if NODE == 'n1' else 'n1', 5000))";
    let mut system = python(3, "", &format!("{code}{GREET}")).start();

    assert_eq!(
        output(
            &mut *system,
            "call n1 write\ntick n1\ncall n2 write\ntick n1"
        ),
        ["n1: n3 at 127.0.1.3", "n2: n1 at 127.0.1.1"]
    );
}

#[test]
fn nodes_speak_tls_with_the_same_bytes_in_every_run() {
    let code = "
        import ssl

        certificate = os.path.dirname(__file__) + '/certificate.pem'
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, os.path.dirname(__file__) + '/key.pem')
        listener = context.wrap_socket(socket.create_server(('', 5000)), server_side=True)

        def connect():
            context = ssl.create_default_context(cafile=certificate)
            client = socket.create_connection(('n2', 5000))
            client = context.wrap_socket(client, server_hostname='n2')
            print(client.version(), client.get_channel_binding().hex())
            return client";
    let setup = python(2, "", &format!("{code}{GREET}"));
    create_certificate(&setup);

    let [first, second] = [(); 2].map(|()| {
        let mut system = setup.start();
        let lines = output(&mut *system, "call n1 write\ntick n1");
        (lines, system.digest().unwrap())
    });
    assert!(first.0[0].starts_with("n1: TLSv1.3 "), "{first:?}");
    assert_eq!(first.0[1], "n1: n2 at 127.0.1.2");
    assert_eq!(first, second);
}

/// Creates a certificate for n2. It is valid only in November 2023, which is the simulated time.
fn create_certificate(setup: &Setup) {
    let configuration = "[ca]\ndefault_ca = own\n[own]\ndatabase = index\nnew_certs_dir = .\n\
                         serial = serial\npolicy = any\ndefault_md = sha256\n[any]\ncommonName = supplied";
    setup.write("ca.conf", configuration);
    setup.write("index", "");

    for arguments in [
        "req -new -newkey ed25519 -nodes -subj /CN=n2 -keyout key.pem -out request.pem",
        "ca -batch -selfsign -rand_serial -config ca.conf -keyfile key.pem -in request.pem \
         -startdate 20231101000000Z -enddate 20231201000000Z -out certificate.pem",
    ] {
        let output = Command::new("openssl")
            .args(arguments.split(' '))
            .current_dir(setup.path(""))
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
    }
}

#[test]
fn both_servers_learn_that_their_connection_has_broken() {
    let code = "
        def wait_for_end(connection):
            try:
                connection.recv(100)
            except ConnectionResetError:
                print('reset')

        def write():
            connection = socket.create_connection(('n2', 5000))
            connection.sendall(b'lost')
            in_thread(lambda: wait_for_end(connection))

        listener = socket.create_server(('0.0.0.0', 5000))
        in_thread(lambda: wait_for_end(listener.accept()[0]))";
    let mut system = python(2, "", code).start();

    for end in [
        "deliver n1->n2\ndeliver n2->n1",
        "deliver n2->n1\ndeliver n1->n2",
    ] {
        let mut lines = output(
            &mut *system,
            &format!("call n1 write\ndeliver n1->n2\ndrop n1->n2\n{end}"),
        );
        lines.sort();
        assert_eq!(lines, ["n1: reset", "n2: reset"]);
    }
}

#[test]
fn a_cut_stops_one_direction_until_the_network_heals() {
    let code = "
        def write():
            other = 'n2' if NODE == 'n1' else 'n1'
            own.sendto(b'datagram', (other, 5000))
            socket.create_connection((other, 5000)).sendall(b'bytes')

        own = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        own.bind(('0.0.0.0', 5000))
        listener = socket.create_server(('0.0.0.0', 5000))
        in_thread(lambda: print(own.recv(100).decode()))
        in_thread(lambda: print(listener.accept()[0].recv(100).decode()))";
    let mut system = python(2, "faults.enable = ['cut']", code).start();

    for (before, after, expected) in [
        ("", "", "n1: bytes, n1: datagram, n2: bytes, n2: datagram"),
        // A handshake needs both directions.
        ("cut n1->n2", "", "n1: datagram"),
        ("cut n2->n1", "", "n2: datagram"),
        ("cut n1->n2", "heal", "n1: bytes, n1: datagram, n2: bytes"),
        // The second choice selects the only link that is not cut.
        ("cut n1->n2\ncut n1->n2", "", ""),
    ] {
        let schedule = format!("{before}\ncall n1 write\ncall n2 write\ntick 1\n{after}\ntick 1");
        let mut lines = output(&mut *system, &schedule);
        lines.sort();
        assert_eq!(lines.join(", "), expected, "{schedule}");
    }
}
