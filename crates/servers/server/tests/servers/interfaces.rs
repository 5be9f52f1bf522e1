//! Tests `eth0`: how a server learns its address, and how other nodes reach it there.

use crate::python::python;
use crate::runtimes::is_installed;
use crate::{assert_contains, output};

#[test]
fn the_usual_ways_to_find_a_private_address_agree() {
    if !is_installed("ip", "-V") {
        return;
    }

    let code = "
        def read():
            probe = socket.socket(type=socket.SOCK_DGRAM)
            probe.connect(('192.0.2.1', 53))
            print('source', probe.getsockname()[0])
            os.system('echo hostname $(hostname -I); cat /sys/class/net/eth0/address')
            os.system('PATH=$PATH:/usr/sbin:/sbin; ip route; ip address show eth0')";
    let text = output(&mut *python(2, "", code).start(), "call n2 read").join("\n");

    for part in [
        "source 10.0.1.2",
        "hostname 10.0.1.2",
        "n2: 02:00:0a:00:01:02",
        "default via 10.0.1.254 dev eth0",
        "10.0.1.0/24 dev eth0 scope link src 10.0.1.2",
        "link/ether 02:00:0a:00:01:02",
        "inet 10.0.1.2/24 scope global eth0",
    ] {
        assert_contains(&text, part);
    }
}

#[test]
fn a_server_is_reachable_by_name_and_by_address_on_whichever_it_listens() {
    let code = "
        def answer(host, port):
            stream = socket.create_server((host, port))
            datagrams = socket.socket(type=socket.SOCK_DGRAM)
            datagrams.bind((host, port))
            while True:
                stream.accept()[0].send(host.encode())
                datagrams.sendto(host.encode(), datagrams.recvfrom(9)[1])

        def ask(*address):
            name = socket.create_connection(address).recv(9)
            datagrams = socket.socket(type=socket.SOCK_DGRAM)
            datagrams.connect(address)
            datagrams.send(b'?')
            assert datagrams.recv(9) == name
            return name.decode()

        def read():
            for port in 80, 81, 82:
                print(ask('n2', port), ask('10.0.1.2', port))

        if NODE == 'n2':
            for address in ('10.0.1.2', 80), ('n2', 81), ('10.0.1.2', 82), ('n2', 82):
                start_new_thread(answer, address)";
    let mut system = python(2, "", code).start();

    assert_eq!(
        output(&mut *system, "call n1 read\ntick n1"),
        ["n1: 10.0.1.2 10.0.1.2", "n1: n2 n2", "n1: n2 10.0.1.2"]
    );
    assert!(output(&mut *system, "partition {n1}\ncall n1 read\ntick n1").is_empty());
}

#[test]
fn the_default_route_does_not_lead_out_of_the_cluster() {
    let code = "
        probe = socket.socket(type=socket.SOCK_DGRAM)
        probe.connect(('192.0.2.1', 53))
        probe.send(b'?')";

    let error = python(1, "", code).start_error();
    assert_contains(&error, "an address outside the cluster: 192.0.2.1");
}
