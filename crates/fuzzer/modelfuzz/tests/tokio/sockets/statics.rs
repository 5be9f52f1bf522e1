//! Tests for sockets that reach another node through a static.

use std::fs::File;
use std::io::{self, IoSlice, Write};
use std::net::UdpSocket;
use std::os::fd::{AsRawFd, OwnedFd};
use std::sync::{Mutex, OnceLock};

use modelfuzz::Simulation;
use tokio::sync::OnceCell;

use crate::{N1, pair, replay, say, setup_error};

fn bind() -> UdpSocket {
    UdpSocket::bind("0.0.0.0:7").unwrap()
}

#[test]
fn using_the_socket_of_another_node_is_a_setup_error() {
    static SOCKET: Mutex<Option<UdpSocket>> = Mutex::new(None);
    let simulation = pair(async |host| {
        let mut socket = SOCKET.lock().unwrap();
        if host.id() == N1 {
            *socket = Some(bind());
        }
        socket.as_ref().map(UdpSocket::local_addr)
    });

    let error = setup_error(&simulation);
    assert!(
        error.contains("n2 uses a socket that n1 opened, so the nodes share a static"),
        "{error}"
    );
    assert!(error.contains("each node's clients"), "{error}");
}

#[test]
fn using_a_socket_from_an_earlier_execution_is_a_setup_error() {
    static SOCKET: OnceLock<UdpSocket> = OnceLock::new();
    let simulation = pair(async |_| SOCKET.get_or_init(bind).local_addr().unwrap());

    let error = setup_error(&simulation.nodes(1));
    assert!(
        error.contains("n1 opened before a crash or in an earlier execution"),
        "{error}"
    );
}

#[test]
fn a_node_may_close_an_old_socket_but_not_that_of_a_running_node() {
    static SOCKET: Mutex<Option<UdpSocket>> = Mutex::new(None);
    let replace = async |host| {
        *SOCKET.lock().unwrap() = Some(bind());
        say(&host, "started");
    };

    let lines = replay(&pair(replace).nodes(1), "crash n1 keep; restart n1");
    assert_eq!(lines, ["n1: started"; 2]);
    assert!(setup_error(&pair(replace)).contains("n2 closes a socket that n1 opened"));
}

#[test]
fn a_file_may_reuse_the_descriptor_of_a_socket() {
    static SOCKET: Mutex<Option<UdpSocket>> = Mutex::new(None);
    let opens = pair(async |_| *SOCKET.lock().unwrap() = Some(bind()));
    replay(&opens.nodes(1), "");

    // This closes the socket outside any node, and no other test can take its number.
    let socket = SOCKET.lock().unwrap().take().unwrap();
    let file = tempfile::tempfile().unwrap();
    // SAFETY: this test owns both descriptors.
    assert!(unsafe { libc::dup2(file.as_raw_fd(), socket.as_raw_fd()) } >= 0);
    let file = &*Box::leak(Box::new(File::from(OwnedFd::from(socket))));

    let writes = pair(async move |host| -> io::Result<()> {
        say(&host, { file }.write_vectored(&[IoSlice::new(b"abc")])?);
        Ok(())
    });
    assert_eq!(replay(&writes.nodes(1), ""), ["n1: 3"]);
}

/// tokio refuses these sockets itself, without a system call.
#[test]
fn using_a_tokio_socket_from_an_earlier_execution_is_a_setup_error() {
    static SOCKET: OnceCell<tokio::net::UdpSocket> = OnceCell::const_new();
    let send = async || {
        let bind = || tokio::net::UdpSocket::bind("0.0.0.0:7");
        SOCKET
            .get_or_try_init(bind)
            .await?
            .send_to(b"", "127.0.0.1:7")
            .await
    };

    let panics = pair(async move |_| send().await.unwrap());
    assert!(setup_error(&panics.nodes(1)).contains("the nodes share a static"));

    let fails = Simulation::tokio("fails", async move |_| Ok(send().await?));
    assert!(setup_error(&fails.nodes(1)).contains("the nodes share a static"));
}

#[test]
fn cloning_a_socket_is_a_setup_error() {
    let simulation = pair(async |_| bind().try_clone().unwrap());
    assert!(setup_error(&simulation).contains("clones a socket"));
}

#[test]
fn read_and_write_reach_the_simulated_socket() {
    let simulation = pair(async |host| {
        let socket = bind();
        socket.connect("127.0.0.1:7").unwrap();

        let mut file = File::from(OwnedFd::from(socket));
        let mut bytes = [0; 3];
        file.write_all(b"abc").unwrap();
        io::Read::read_exact(&mut file, &mut bytes).unwrap();
        say(&host, bytes.escape_ascii());
    });
    assert_eq!(replay(&simulation.nodes(1), ""), ["n1: abc"]);
}

#[test]
fn connecting_with_a_timeout_is_a_setup_error() {
    let (peer, time) = (
        modelfuzz::tokio::address(crate::N2, 7),
        std::time::Duration::from_secs(1),
    );
    let simulation =
        pair(async move |_| std::net::TcpStream::connect_timeout(&peer, time).unwrap());
    assert!(setup_error(&simulation).contains("waits for a socket with `poll`"));
}
