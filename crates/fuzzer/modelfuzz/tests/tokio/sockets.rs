//! Tests for `tokio::net` sockets.

mod buffers;
mod messages;
mod ports;
mod statics;

use std::fmt::Debug;
use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::time::Duration;

use modelfuzz::Simulation;
use modelfuzz::tokio::{Host, Tokio, address};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream, UdpSocket, UnixDatagram, UnixStream};

use crate::tcp_failures::{FAST_KEEPALIVE, Setting, configure};
use crate::{N1, N2, pair, replay, say, search, setup_error};

/// Records a result for [`compare_with_kernel`].
type Note<'a> = &'a mut dyn FnMut(&dyn Debug);

/// Checks that a function notes the same results on real and on simulated loopback sockets.
fn compare_with_kernel(scenario: impl AsyncFn(Note<'_>) -> io::Result<()> + Copy + 'static) {
    let mut real = Vec::new();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_io()
        .build();
    let mut note = |result: &dyn Debug| real.push(format!("n1: {result:?}"));
    runtime.unwrap().block_on(scenario(&mut note)).unwrap();

    let simulation = pair(async move |host| {
        let mut note = |result: &dyn Debug| say(&host, format!("{result:?}"));
        scenario(&mut note).await.unwrap();
    });
    assert_eq!(replay(&simulation.nodes(1), ""), real);
}

async fn use_loopback(note: Note<'_>) -> io::Result<()> {
    let mut buffer = [0; 4];

    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let port: SocketAddr = listener.local_addr()?;
    note(&TcpListener::bind(port).await.err());
    note(&TcpListener::bind("192.0.2.1:0").await.err());

    // A half-closed connection still works in the other direction.
    let mut client = TcpStream::connect(port).await?;
    let (mut server, peer) = listener.accept().await?;
    note(&(peer == client.local_addr()?, client.peer_addr()? == port));
    note(&(client.set_nodelay(true), client.nodelay()));
    note(&client.write_vectored(&[IoSlice::new(b"abc"); 2]).await);
    note(&(client.shutdown().await, client.write(b"x").await));
    note(&(server.peek(&mut buffer).await, buffer));
    for _ in 0..3 {
        note(&(server.read(&mut buffer).await, buffer));
    }
    note(&(server.write(b"z").await, client.read_u8().await));

    // A socket closes before it has read its data.
    let mut client = TcpStream::connect(port).await?;
    let (server, _) = listener.accept().await?;
    client.write_all(b"x").await?;
    server.readable().await?;
    drop(server);
    note(&(
        client.read(&mut buffer).await,
        client.read(&mut buffer).await,
    ));
    note(&(client.write(b"x").await, client.peer_addr()));

    // Options have limits, and a socket with a linger time of zero resets its connection.
    let mut client = TcpStream::connect(port).await?;
    let (server, _) = listener.accept().await?;
    for name in [
        libc::TCP_KEEPIDLE,
        libc::TCP_KEEPINTVL,
        libc::TCP_KEEPCNT,
        libc::TCP_SYNCNT,
        libc::TCP_USER_TIMEOUT,
    ] {
        for value in [-1, 0, 127, 128, 32767, 32768] {
            note(&configure(&server, &[(libc::IPPROTO_TCP, name, value)]));
        }
    }
    note(&(server.set_zero_linger(), server.linger()));
    drop(server);
    note(&client.read(&mut buffer).await);

    let socket = TcpSocket::new_v4()?;
    note(&(
        socket.keepalive(),
        socket.set_keepalive(true),
        socket.keepalive(),
    ));

    // A listener closes before it has accepted a connection.
    let mut client = TcpStream::connect(port).await?;
    drop(listener);
    note(&client.read(&mut buffer).await);
    note(&TcpStream::connect(port).await.err());

    let one = UdpSocket::bind("127.0.0.1:0").await?;
    let other = UdpSocket::bind("127.0.0.1:0").await?;
    note(&one.send(b"x").await);
    one.connect(other.local_addr()?).await?;
    for datagram in [&b"too long"[..], b"", &[0; 66_000]] {
        note(&one.send(datagram).await);
    }
    note(&(other.peek_sender().await? == one.local_addr()?));
    for _ in 0..2 {
        note(&(other.recv(&mut buffer).await, buffer));
    }

    Ok(())
}

#[test]
fn sockets_match_the_real_kernel() {
    compare_with_kernel(use_loopback);
}

#[test]
fn datagrams_can_be_lost_duplicated_and_reordered() {
    let simulation = pair(async |host| {
        let socket = UdpSocket::bind("0.0.0.0:7").await.unwrap();
        if host.id() == N1 {
            for byte in 1..=3 {
                socket.send_to(&[byte], address(N2, 7)).await.unwrap();
            }
        }

        let mut buffer = [0];
        while let Ok((_, from)) = socket.recv_from(&mut buffer).await {
            assert_eq!(from, address(N1, 7));
            say(&host, buffer[0]);
        }
    });

    let choices = "drop n1->n2 1; reorder n1->n2 1; duplicate n1->n2; deliver n1->n2 8";
    assert_eq!(replay(&simulation, choices), ["n2: 3", "n2: 2", "n2: 3"]);
}

async fn echo(listener: TcpListener) {
    while let Ok((mut stream, _)) = listener.accept().await {
        tokio::spawn(async move {
            // A power failure can strike between the request and the reply.
            tokio::time::sleep(Duration::from_millis(1)).await;

            let (mut reader, mut writer) = stream.split();
            tokio::io::copy(&mut reader, &mut writer).await
        });
    }
}

async fn exchange(server: SocketAddr, settings: &[Setting]) -> io::Result<()> {
    let mut stream = TcpStream::connect(server).await?;
    configure(&stream, settings)?;

    for byte in 1..=3 {
        stream.write_u8(byte).await?;
    }
    for byte in 1..=3 {
        assert_eq!(stream.read_u8().await?, byte);
    }
    Ok(())
}

/// The client has no timeout, so it finishes only if it detects every broken connection.
fn echo_cluster(settings: &'static [Setting]) -> Simulation<Tokio<()>> {
    let start = async move |host: Host| {
        tokio::spawn(echo(TcpListener::bind("0.0.0.0:7").await?));

        for peer in host.peers() {
            while let Err(error) = exchange(address(peer, 7), settings).await {
                modelfuzz::assert_sometimes!(
                    error.kind() == io::ErrorKind::ConnectionReset,
                    "reset"
                );
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        }
        Ok(())
    };

    Simulation::tokio("echo", start).max_choices(60)
}

#[test]
fn a_connection_keeps_its_order_or_breaks() {
    search(&echo_cluster(&FAST_KEEPALIVE).require(&["reset"]), 60).unwrap();
}

#[test]
#[ignore = "daily"]
fn the_stable_phase_of_an_idle_cluster_waits_for_the_default_keepalive() {
    search(
        &echo_cluster(&[(libc::SOL_SOCKET, libc::SO_KEEPALIVE, 1)]),
        100,
    )
    .unwrap();
}

#[test]
fn a_client_without_keepalive_hangs_on_a_half_open_connection() {
    modelfuzz::test(&echo_cluster(&[])).expect_failure("every node's start function returns");
}

#[test]
fn other_sockets_are_setup_errors() {
    let unix = pair(async |_| UnixDatagram::unbound().unwrap());
    assert!(setup_error(&unix).contains("opens a real socket"));

    let unix_pair = pair(async |_| UnixStream::pair().unwrap());
    assert!(setup_error(&unix_pair).contains("waits for a pipe"));

    let blocking = pair(async |_| std::net::TcpStream::connect(address(N2, 7)).unwrap());
    assert!(setup_error(&blocking).contains("blocks its thread"));

    let multicast = pair(async |_| {
        let socket = UdpSocket::bind("127.0.0.1:0").await?;
        socket.send_to(b"", "224.0.0.1:7").await
    });
    assert!(setup_error(&multicast).contains("multicast"));
}

#[test]
fn a_read_can_return_a_part_of_a_write() {
    let simulation = pair(async |host| -> io::Result<()> {
        if host.id() == N1 {
            return TcpStream::connect(address(N2, 7))
                .await?
                .write_all(b"abcd")
                .await;
        }

        let (mut stream, _) = TcpListener::bind("0.0.0.0:7").await?.accept().await?;
        assert!(stream.read(&mut [0; 4]).await? != 2, "a part");
        Ok(())
    });
    modelfuzz::test(&simulation).expect_failure("a part");
}
