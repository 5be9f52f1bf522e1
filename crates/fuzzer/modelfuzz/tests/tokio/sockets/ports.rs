//! Tests for shared and closed ports.

use std::io;
use std::net::SocketAddr;
use std::os::fd::FromRawFd;

use modelfuzz::tokio::address;
use tokio::io::Interest;
use tokio::net::{TcpListener, TcpSocket, TcpStream, UdpSocket};

use super::compare_with_kernel;
use crate::tcp_failures::{KILL, POWER_OFF, configure};
use crate::{N1, N2, pair, replay, say};

/// So many that a real kernel practically never gives them all to one socket.
const CLIENTS: usize = 40;

fn shared_listener(at: SocketAddr) -> io::Result<TcpListener> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseport(true)?;
    socket.bind(at)?;
    socket.listen(128)
}

fn shared_udp_socket(port: u16) -> io::Result<UdpSocket> {
    let at = libc::sockaddr_in {
        sin_family: libc::AF_INET as _,
        sin_port: port.to_be(),
        sin_addr: libc::in_addr {
            s_addr: libc::INADDR_LOOPBACK.to_be(),
        },
        sin_zero: [0; 8],
    };

    // SAFETY: nothing else owns the new descriptor, and the address is 16 bytes long.
    unsafe {
        let descriptor = libc::socket(libc::AF_INET, libc::SOCK_DGRAM | libc::SOCK_NONBLOCK, 0);
        assert!(descriptor >= 0);
        let socket = std::net::UdpSocket::from_raw_fd(descriptor);

        configure(&socket, &[(libc::SOL_SOCKET, libc::SO_REUSEPORT, 1)])?;
        if libc::bind(descriptor, (&raw const at).cast(), 16) != 0 {
            return Err(io::Error::last_os_error());
        }
        UdpSocket::from_std(socket)
    }
}

#[test]
fn shared_tcp_ports_match_the_real_kernel() {
    compare_with_kernel(async |note| {
        let exclusive = TcpListener::bind("127.0.0.1:0").await?;
        note(&shared_listener(exclusive.local_addr()?).err());

        let one = shared_listener("127.0.0.1:0".parse().unwrap())?;
        let at = one.local_addr()?;
        let other = shared_listener(at)?;
        note(&TcpListener::bind(at).await.err());

        let mut is_used = [false; 2];
        for _ in 0..CLIENTS {
            let _client = TcpStream::connect(at).await?;
            tokio::select! {
                _ = one.accept() => is_used[0] = true,
                _ = other.accept() => is_used[1] = true,
            }
        }
        note(&is_used);
        Ok(())
    });
}

#[test]
fn shared_udp_ports_match_the_real_kernel() {
    compare_with_kernel(async |note| {
        let one = shared_udp_socket(0)?;
        let at = one.local_addr()?;
        let other = shared_udp_socket(at.port())?;
        note(&UdpSocket::bind(at).await.err());

        let receiver_of = async |client: &UdpSocket| {
            client.send_to(b"", at).await.unwrap();
            tokio::select! {
                _ = one.recv(&mut []) => 0,
                _ = other.recv(&mut []) => 1,
            }
        };

        let mut is_used = [false; 2];
        for _ in 0..CLIENTS {
            let client = UdpSocket::bind("127.0.0.1:0").await?;
            let receiver = receiver_of(&client).await;
            note(&(receiver_of(&client).await == receiver));
            is_used[receiver] = true;
        }
        note(&is_used);

        // A connected socket gets all of its peer's datagrams.
        for _ in 0..8 {
            let client = UdpSocket::bind("127.0.0.1:0").await?;
            other.connect(client.local_addr()?).await?;
            note(&receiver_of(&client).await);
        }
        Ok(())
    });
}

#[test]
fn closed_udp_ports_match_the_real_kernel() {
    compare_with_kernel(async |note| {
        // The port is closed to everyone but its peer, and no other test can take it.
        let closed = UdpSocket::bind("127.0.0.1:0").await?;
        closed.connect(closed.local_addr()?).await?;

        let socket = UdpSocket::bind("127.0.0.1:0").await?;
        socket.send_to(b"a", closed.local_addr()?).await?;
        note(&socket.take_error());

        socket.connect(closed.local_addr()?).await?;
        note(&(socket.send(b"a").await, socket.recv(&mut [0]).await));
        note(&socket.take_error());

        let socket = UdpSocket::bind("127.0.0.1:0").await?;
        socket.connect(closed.local_addr()?).await?;
        socket.send(b"a").await?;
        socket.ready(Interest::ERROR).await?;
        note(&(socket.send(b"a").await, socket.send(b"a").await));
        Ok(())
    });
}

#[test]
fn only_a_connected_socket_learns_that_a_peer_is_not_listening() {
    let simulation = pair(async |host| -> io::Result<()> {
        if host.id() == N1 {
            let socket = UdpSocket::bind("0.0.0.0:0").await?;
            socket.send_to(b"unconnected", address(N2, 7)).await?;
            socket.connect(address(N2, 7)).await?;
            socket.send(b"connected").await?;
            say(&host, socket.recv(&mut [0]).await.unwrap_err().kind());
        }
        Ok(())
    });
    let is_refused = |choices: &str| replay(&simulation, choices) == ["n1: connection refused"];

    assert!(!is_refused("deliver n1->n2 1; deliver n2->n1 1"));
    assert!(is_refused("deliver n1->n2 2; deliver n2->n1 1"));
    assert!(!is_refused("deliver n1->n2 2; drop n2->n1 1"));
    assert!(is_refused(&format!("{KILL}; deliver n1->n2 2")));
    assert!(!is_refused(&format!("{POWER_OFF}; deliver n1->n2 2")));
}
