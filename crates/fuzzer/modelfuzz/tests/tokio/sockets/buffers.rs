//! Tests for full socket buffers.

use std::io;
use std::net::SocketAddr;
use std::os::fd::AsRawFd;
use std::time::Duration;

use libc::{SO_RCVBUF, SO_SNDBUF, SOL_SOCKET};
use modelfuzz::tokio::{AsyncSimulation, Host, Tokio, address};
use modelfuzz::{Operation, Simulation};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream, UdpSocket};

use super::compare_with_kernel;
use crate::tcp_failures::{CONNECT, KILL, PARTITION, POWER_OFF, Setting, configure};
use crate::{N1, N2, pair, replay, say, search};

const SMALL: &[Setting] = &[
    (SOL_SOCKET, SO_SNDBUF, 16 << 10),
    (SOL_SOCKET, SO_RCVBUF, 16 << 10),
];
const AUTOTUNED: &[Setting] = &[];

const DELIVER: &str = "deliver n1->n2 8; deliver n2->n1 8; ";

fn listen(at: &str, settings: &[Setting]) -> io::Result<TcpListener> {
    let socket = TcpSocket::new_v4()?;
    configure(&socket, settings)?;
    socket.bind(at.parse().unwrap())?;
    socket.listen(16)
}

async fn connect(to: SocketAddr, settings: &[Setting]) -> io::Result<TcpStream> {
    let socket = TcpSocket::new_v4()?;
    configure(&socket, settings)?;
    socket.connect(to).await
}

async fn loopback(settings: &[Setting]) -> io::Result<(TcpStream, TcpStream)> {
    let listener = listen("127.0.0.1:0", settings)?;
    let client = connect(listener.local_addr()?, settings).await?;
    Ok((client, listener.accept().await?.0))
}

fn buffer_sizes(socket: &impl AsRawFd) -> [i32; 2] {
    [SO_SNDBUF, SO_RCVBUF].map(|name| {
        let (mut value, mut length) = (0, 4);
        let pointer = (&raw mut value).cast();

        // SAFETY: the value is four bytes long.
        unsafe {
            libc::getsockopt(
                socket.as_raw_fd(),
                SOL_SOCKET,
                name,
                pointer,
                &raw mut length,
            )
        };
        value
    })
}

fn resize(socket: &impl AsRawFd, size: i32) -> io::Result<[i32; 2]> {
    configure(
        socket,
        &[(SOL_SOCKET, SO_SNDBUF, size), (SOL_SOCKET, SO_RCVBUF, size)],
    )?;
    Ok(buffer_sizes(socket))
}

#[test]
fn buffers_match_the_real_kernel() {
    compare_with_kernel(async |note| {
        for size in [0, 2000, 5000] {
            note(&resize(&TcpSocket::new_v4()?, size));
            note(&resize(&UdpSocket::bind("127.0.0.1:0").await?, size));
        }

        // A write is short, and the rest follows in order as the peer reads.
        let (mut client, mut server) = loopback(SMALL).await?;
        note(&buffer_sizes(&server));
        let data = Vec::from_iter((0..300_000).map(|index| (index % 251) as u8));
        let length = client.write(&data).await?;
        note(&(length < data.len()));

        let mut copy = vec![0; data.len()];
        tokio::try_join!(
            client.write_all(&data[length..]),
            server.read_exact(&mut copy)
        )?;
        note(&(copy == data));

        // A blocked writer learns that its peer has closed.
        let close = async move { server.peek(&mut [0]).await };
        let (result, _) = tokio::join!(client.write_all(&data), close);
        note(&result);

        // A full UDP buffer drops the newest datagrams.
        let sender = UdpSocket::bind("127.0.0.1:0").await?;
        let receiver = UdpSocket::bind("127.0.0.1:0").await?;
        resize(&receiver, 4096)?;
        for number in 0..100 {
            sender
                .send_to(&[number; 1000], receiver.local_addr()?)
                .await?;
        }
        let mut buffer = [0];
        note(&(receiver.recv(&mut buffer).await, buffer));
        let count = (0..)
            .take_while(|_| receiver.try_recv(&mut buffer).is_ok())
            .count();
        note(&(count < 99));
        Ok(())
    });
}

/// Returns how many bytes a connection takes while nobody reads.
async fn capacity(settings: &[Setting]) -> usize {
    let (client, _server) = loopback(settings).await.unwrap();
    let chunk = vec![0; 1 << 20];

    let mut total = 0;
    let wait = Duration::from_millis(100);
    while tokio::time::timeout(wait, client.writable()).await.is_ok() {
        total += client.try_write(&chunk).unwrap_or(0);
    }
    total
}

#[test]
fn a_connection_takes_at_least_as_much_as_a_real_one() {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    let real = runtime.unwrap().block_on(capacity(SMALL));

    let simulation = pair(async move |host| say(&host, capacity(SMALL).await >= real));
    assert_eq!(replay(&simulation.nodes(1), "timeout n1"), ["n1: true"]);
}

#[test]
fn sizes_do_not_depend_on_the_host() {
    let simulation = pair(async |host| -> io::Result<()> {
        let (tcp, udp) = (TcpSocket::new_v4()?, UdpSocket::bind("127.0.0.1:0").await?);
        let sizes = [buffer_sizes(&tcp), buffer_sizes(&udp), resize(&tcp, -1)?];
        say(&host, format!("{sizes:?}"));

        // The receive buffer grows only if the application reads.
        let (mut client, mut server) = loopback(AUTOTUNED).await?;
        let mut data = vec![0; 40 << 20];
        for _ in 0..2 {
            let length = client.write(&data).await?;
            server.read_exact(&mut data[..length]).await?;
            say(&host, format!("{} MiB", length >> 20));
        }
        Ok(())
    });

    let sizes = "n1: [[16384, 131072], [212992, 212992], [8388608, 8388608]]";
    assert_eq!(
        replay(&simulation.nodes(1), ""),
        [sizes, "n1: 4 MiB", "n1: 36 MiB"]
    );
}

#[derive(Clone, Copy)]
enum Exchange {
    Correct,
    WritesFirst,
    IgnoresShortWrite,
}

impl Exchange {
    async fn run(self, mut stream: TcpStream, size: usize) -> io::Result<()> {
        let (own, mut other) = (vec![7; size], vec![0; size]);
        let (mut reader, mut writer) = stream.split();
        let read = reader.read_exact(&mut other);

        match self {
            Exchange::Correct => tokio::try_join!(writer.write_all(&own), read).map(drop),
            Exchange::IgnoresShortWrite => tokio::try_join!(writer.write(&own), read).map(drop),
            Exchange::WritesFirst => {
                writer.write_all(&own).await?;
                read.await.map(drop)
            }
        }
    }

    /// Returns a cluster in which both ends of a connection send `size` bytes.
    fn cluster(self, settings: &'static [Setting], size: usize) -> Simulation<Tokio<()>> {
        let start = async move |_| {
            let listener = listen("0.0.0.0:7", settings)?;
            tokio::spawn(async move {
                while let Ok((stream, _)) = listener.accept().await {
                    tokio::spawn(self.run(stream, size));
                }
            });
            Ok(())
        };

        Simulation::tokio("exchange", start)
            .nodes(2)
            .max_choices(20)
            .operation(Operation::new("exchange"), async move |_, _| {
                Ok(self
                    .run(connect(address(N1, 7), settings).await?, size)
                    .await?)
            })
            .stable_calls(&["exchange"])
    }
}

#[test]
fn peers_that_write_before_they_read_deadlock() {
    let simulation = Exchange::WritesFirst.cluster(SMALL, 256 << 10);
    modelfuzz::test(&simulation)
        .runs(1)
        .expect_failure("no call of");
}

#[test]
fn an_ignored_short_write_is_a_failure() {
    let simulation = Exchange::IgnoresShortWrite.cluster(SMALL, 256 << 10);
    modelfuzz::test(&simulation)
        .runs(1)
        .expect_failure("no call of");
}

#[test]
fn default_buffers_hide_a_deadlock_as_on_linux() {
    search(&Exchange::WritesFirst.cluster(AUTOTUNED, 1 << 20), 10).unwrap();
}

#[test]
#[ignore = "daily"]
fn a_large_transfer_through_small_buffers_passes() {
    search(&Exchange::Correct.cluster(SMALL, 9 << 20), 2).unwrap();
}

#[test]
fn no_timer_fires_during_a_large_transfer_in_the_stable_phase() {
    let start = async |host: Host| {
        let listener = listen("0.0.0.0:7", SMALL)?;
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                tokio::spawn(async move { stream.read_to_end(&mut Vec::new()).await });
            }
        });
        Ok(host.peers().next().unwrap())
    };
    let simulation =
        Simulation::tokio("transfer", start).operation(Operation::new("send"), async |peer, _| {
            let mut stream = connect(address(*peer, 7), SMALL).await?;
            let data = vec![0; 9 << 20];
            Ok(tokio::time::timeout(Duration::from_secs(10), stream.write_all(&data)).await??)
        });
    search(
        &simulation.nodes(2).stable_calls(&["send"]).max_choices(4),
        1,
    )
    .unwrap();
}

#[test]
fn the_schedule_can_cut_a_long_write_short() {
    let write = |length: usize| {
        let simulation = pair(async move |host| -> io::Result<()> {
            let _listener = listen("0.0.0.0:7", AUTOTUNED)?;
            let mut stream = TcpStream::connect("localhost:7").await?;
            tokio::time::sleep(Duration::from_secs(1)).await;

            for _ in 0..2 {
                say(&host, stream.write(&vec![0; length]).await?);
            }
            Ok(())
        });
        replay(&simulation.nodes(1), "decide n1 1 split; timeout n1")
    };

    assert_eq!(write(100), ["n1: 100", "n1: 100"]);
    assert_eq!(write(40_000), ["n1: 20000", "n1: 40000"]);
}

/// n1 writes more than fits, and n2 reads after a second. Returns the result of the write.
fn blocked_write(settings: &'static [Setting], choices: &[&str]) -> String {
    let simulation = pair(async move |host| -> io::Result<()> {
        if host.id() == N2 {
            let (mut stream, _) = listen("0.0.0.0:7", SMALL)?.accept().await?;
            tokio::time::sleep(Duration::from_secs(1)).await;
            return stream.read_to_end(&mut Vec::new()).await.map(drop);
        }

        let mut stream = connect(address(N2, 7), SMALL).await?;
        configure(&stream, settings)?;
        let result = stream.write_all(&vec![0; 200_000]).await;
        say(&host, format!("{:?}", result.map_err(|error| error.kind())));
        Ok(())
    });

    let rest = format!("{DELIVER}timeout n1; ").repeat(70);
    let choices = format!("{CONNECT}; {DELIVER}{}; {rest}", choices.join("; "));
    replay(&simulation.max_choices(300), &choices)
        .concat()
        .replace("n1: ", "")
}

#[test]
fn a_blocked_writer_wakes_when_its_peer_reads() {
    const READ: &str = "timeout n2";
    assert_eq!(blocked_write(&[], &["timeout n1"]), "");
    assert_eq!(blocked_write(&[], &[READ]), "Ok(())");
    assert_eq!(blocked_write(&[], &[PARTITION, READ, "heal"]), "Ok(())");
    assert_eq!(
        blocked_write(&[], &[PARTITION, "heal", DELIVER, READ]),
        "Ok(())"
    );
}

#[test]
fn a_blocked_writer_notices_faults() {
    const RESET: &str = "Err(ConnectionReset)";
    assert_eq!(blocked_write(&[], &[KILL]), RESET);
    assert_eq!(blocked_write(&[], &["timeout n2", "drop n2->n1 1"]), RESET);
    assert_eq!(blocked_write(&[], &[POWER_OFF, "restart n2"]), RESET);

    for silence in [POWER_OFF, PARTITION] {
        assert_eq!(blocked_write(&[], &[silence]), "Err(TimedOut)");
    }
}

#[test]
fn a_user_timeout_ends_the_wait_for_a_peer_that_does_not_read() {
    let timeout = &[(libc::IPPROTO_TCP, libc::TCP_USER_TIMEOUT, 5000)];
    assert_eq!(blocked_write(timeout, &["timeout n1"]), "Err(TimedOut)");

    // The window update is merely late.
    assert_eq!(
        blocked_write(timeout, &["timeout n2; timeout n1"]),
        "Ok(())"
    );
}

#[test]
fn a_window_update_does_not_reset_a_closed_connection() {
    let simulation = pair(async |host| -> io::Result<()> {
        if host.id() == N1 {
            let mut stream = connect(address(N2, 7), SMALL).await?;
            return stream.write(&vec![0; 200_000]).await.map(drop);
        }

        let (mut stream, _) = listen("0.0.0.0:7", SMALL)?.accept().await?;
        say(&host, stream.read_to_end(&mut Vec::new()).await.is_ok());
        Ok(())
    });

    let choices = format!("{CONNECT}; {CONNECT}; reorder n1->n2 1; {DELIVER}");
    assert_eq!(replay(&simulation, &choices), ["n2: true"]);
}

#[test]
fn an_endless_writer_blocks_after_a_limited_number_of_messages() {
    let simulation = pair(async |host| -> io::Result<()> {
        if host.id() == N1 {
            let mut stream = connect(address(N2, 7), SMALL).await?;
            loop {
                stream.write_u32(7).await?;
            }
        }

        let (mut stream, _) = listen("0.0.0.0:7", SMALL)?.accept().await?;
        for _ in 0..20_000 {
            assert_eq!(stream.read_u32().await?, 7);
        }
        say(&host, "done");
        Ok(())
    });

    let choices = format!("{CONNECT}; {}", "deliver n1->n2 8; ".repeat(520));
    assert_eq!(replay(&simulation.max_choices(600), &choices), ["n2: done"]);
}

#[test]
fn an_endless_udp_sender_waits_for_its_buffer_and_overflows_the_link() {
    let simulation = pair(async |host| -> io::Result<()> {
        let socket = UdpSocket::bind("0.0.0.0:7").await?;
        let mut buffer = vec![0; 60_000];

        if host.id() == N2 {
            loop {
                socket.recv(&mut buffer).await?;
                say(&host, "received");
            }
        }
        for _ in 0..1000 {
            socket.send_to(&buffer, address(N2, 7)).await?;
            say(&host, "sent");
        }
        Ok(())
    })
    .max_choices(400);
    let count = |choices: &str, line: &str| {
        replay(&simulation, choices)
            .iter()
            .filter(|other| *other == line)
            .count()
    };

    assert_eq!(count("", "n1: sent"), 4);
    let choices = "timeout n1; ".repeat(250) + &"deliver n1->n2 8; ".repeat(125);
    assert_eq!(count(&choices, "n1: sent"), 1000);
    assert_eq!(count(&choices, "n2: received"), 277);
}
