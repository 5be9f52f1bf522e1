//! What a TCP client observes when its server is killed, loses power or is cut off.

use std::ffi::c_int;
use std::io;
use std::os::fd::AsRawFd;
use std::time::{Duration, Instant, SystemTime};

use libc::{IPPROTO_TCP, SO_KEEPALIVE, SOL_SOCKET, TCP_KEEPCNT, TCP_KEEPIDLE, TCP_KEEPINTVL};
use modelfuzz::tokio::{Host, address};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};

use crate::{N1, N2, pair, replay, say, search};

/// A socket option's level, name and value.
pub type Setting = (c_int, c_int, c_int);

const KEEPALIVE: Setting = (SOL_SOCKET, SO_KEEPALIVE, 1);
const USER_TIMEOUT: Setting = (IPPROTO_TCP, libc::TCP_USER_TIMEOUT, 21_000);

/// Probes go out after 10, 12 and 14 seconds.
pub const FAST_KEEPALIVE: [Setting; 4] = [
    KEEPALIVE,
    (IPPROTO_TCP, TCP_KEEPIDLE, 10),
    (IPPROTO_TCP, TCP_KEEPINTVL, 2),
    (IPPROTO_TCP, TCP_KEEPCNT, 3),
];

pub const CONNECT: &str = "deliver n1->n2 1; deliver n2->n1 1";
pub const KILL: &str = "crash n2 keep";
pub const POWER_OFF: &str = "crash n2 lose";
pub const PARTITION: &str = "partition {n2}";

pub fn configure(socket: &impl AsRawFd, settings: &[Setting]) -> io::Result<()> {
    for &(level, name, value) in settings {
        let value = (&raw const value).cast();

        // SAFETY: the value is four bytes long.
        if unsafe { libc::setsockopt(socket.as_raw_fd(), level, name, value, 4) } != 0 {
            return Err(io::Error::last_os_error());
        }
    }
    Ok(())
}

/// What the client does a second after it has connected, before it reads.
#[derive(Clone, Copy)]
enum Client {
    Reads,
    Writes,
    ShutsDown,
}

async fn run_client(client: Client, settings: &[Setting]) -> io::Result<u8> {
    let socket = TcpSocket::new_v4()?;
    configure(&socket, settings)?;
    let mut stream = socket.connect(address(N2, 7)).await?;

    tokio::time::sleep(Duration::from_secs(1)).await;
    match client {
        Client::Reads => {}
        Client::Writes => stream.write_u8(1).await?,
        Client::ShutsDown => stream.shutdown().await?,
    }
    stream.read_u8().await
}

/// Runs the choices, and then up to three hours without new faults. Returns the client's error with
/// its time, or "waits". The server accepts the connection, and never uses it.
#[expect(clippy::disallowed_methods, reason = "the clock is simulated")]
fn observe(client: Client, settings: &[Setting], choices: &[&str]) -> String {
    let settings = &*settings.to_vec().leak();
    let simulation = pair(async move |host| {
        if host.id() == N2 {
            let listener = TcpListener::bind("0.0.0.0:7").await.unwrap();
            let _stream = listener.accept().await.unwrap();
            return std::future::pending().await;
        }

        let start = Instant::now();
        let error = run_client(client, settings).await.unwrap_err().kind();
        say(&host, format!("{error:?} at {}", start.elapsed().as_secs()));
    });

    let rest = "; deliver n1->n2 8; deliver n2->n1 8; timeout n1".repeat(700);
    match &replay(&simulation.max_choices(3000), &(choices.join("; ") + &rest))[..] {
        [] => "waits".to_owned(),
        lines => lines.concat().replace("n1: ", ""),
    }
}

#[test]
fn a_killed_process_closes_its_connections() {
    assert_eq!(
        observe(Client::Reads, &[], &[CONNECT, KILL]),
        "UnexpectedEof at 1"
    );

    let unread_data = [CONNECT, "timeout n1; deliver n1->n2 1", KILL];
    assert_eq!(
        observe(Client::Writes, &[], &unread_data),
        "ConnectionReset at 1"
    );

    // Neither the FIN nor the restart is visible through a partition.
    let hidden = [CONNECT, PARTITION, KILL, "restart n2"];
    assert_eq!(observe(Client::Reads, &[], &hidden), "waits");
}

#[test]
fn a_zero_linger_time_turns_the_close_into_a_reset() {
    let simulation = pair(async |host| -> io::Result<()> {
        if host.id() == N2 {
            let (stream, _) = TcpListener::bind("0.0.0.0:7").await?.accept().await?;
            stream.set_zero_linger()?;
            return std::future::pending().await;
        }

        let mut stream = TcpStream::connect(address(N2, 7)).await?;
        say(&host, stream.read_u8().await.unwrap_err().kind());
        Ok(())
    });

    let choices = format!("{CONNECT}; {KILL}; deliver n2->n1 1");
    assert_eq!(replay(&simulation, &choices), ["n1: connection reset"]);
}

#[test]
fn a_power_failure_leaves_a_half_open_connection() {
    let reboot = [CONNECT, POWER_OFF, "restart n2"];
    assert_eq!(observe(Client::Reads, &[], &reboot), "waits");
    assert_eq!(
        observe(Client::Reads, &FAST_KEEPALIVE, &reboot),
        "ConnectionReset at 10"
    );

    let sent_while_off = [
        CONNECT,
        POWER_OFF,
        "timeout n1; deliver n1->n2 1; restart n2",
    ];
    for client in [Client::Writes, Client::ShutsDown] {
        assert_eq!(observe(client, &[], &reboot), "ConnectionReset at 1");
        assert_eq!(
            observe(client, &[], &sent_while_off),
            "ConnectionReset at 1"
        );
    }
}

#[test]
fn connecting_is_refused_by_a_machine_and_times_out_in_silence() {
    assert_eq!(
        observe(Client::Reads, &[], &[KILL]),
        "ConnectionRefused at 0"
    );

    let two_retries = (IPPROTO_TCP, libc::TCP_SYNCNT, 2);
    for silence in [POWER_OFF, PARTITION] {
        assert_eq!(observe(Client::Reads, &[], &[silence]), "TimedOut at 127");
        assert_eq!(
            observe(Client::Reads, &[two_retries], &[silence]),
            "TimedOut at 7"
        );
        assert_eq!(
            observe(Client::Reads, &[USER_TIMEOUT], &[silence]),
            "TimedOut at 21"
        );
    }

    // The retransmitted SYN reaches the new process.
    let retry = [POWER_OFF, "deliver n1->n2 1; restart n2", CONNECT, KILL];
    assert_eq!(observe(Client::Reads, &[], &retry), "UnexpectedEof at 1");
}

#[test]
fn only_unacknowledged_data_times_out() {
    for silence in [POWER_OFF, PARTITION] {
        let unsent = [CONNECT, silence];
        assert_eq!(observe(Client::Writes, &[], &unsent), "TimedOut at 925");
        assert_eq!(
            observe(Client::Writes, &[USER_TIMEOUT], &unsent),
            "TimedOut at 22"
        );

        // Linux sends no keepalive probes while it retransmits.
        assert_eq!(
            observe(Client::Writes, &FAST_KEEPALIVE, &unsent),
            "TimedOut at 925"
        );

        let delivered = [CONNECT, "timeout n1; deliver n1->n2 1", silence];
        assert_eq!(
            observe(Client::Writes, &[USER_TIMEOUT], &delivered),
            "waits"
        );
    }
}

#[test]
fn keepalive_detects_a_silent_peer() {
    let with_user_timeout = [&FAST_KEEPALIVE[..], &[USER_TIMEOUT]].concat();

    for silence in [POWER_OFF, PARTITION] {
        let choices = [CONNECT, silence];
        assert_eq!(
            observe(Client::Reads, &[KEEPALIVE], &choices),
            "TimedOut at 7875"
        );
        assert_eq!(
            observe(Client::Reads, &FAST_KEEPALIVE, &choices),
            "TimedOut at 16"
        );
        assert_eq!(
            observe(Client::Reads, &with_user_timeout, &choices),
            "TimedOut at 22"
        );

        // The silence begins after 16 seconds, so the first probe was answered.
        let later = [CONNECT, "tick n1 8", silence];
        assert_eq!(
            observe(Client::Reads, &FAST_KEEPALIVE, &later),
            "TimedOut at 26"
        );
    }
}

#[test]
fn a_connection_survives_a_short_partition_and_slow_delivery() {
    let twelve_seconds = "tick n1 7; tick n1 7; tick n1 7";
    let short = [CONNECT, PARTITION, twelve_seconds, "heal"];
    assert_eq!(observe(Client::Reads, &FAST_KEEPALIVE, &short), "waits");

    let short = [CONNECT, PARTITION, "timeout n1", twelve_seconds, "heal"];
    assert_eq!(observe(Client::Writes, &[USER_TIMEOUT], &short), "waits");

    let slow = [CONNECT, "timeout n1; tick n1 8; tick n1 8; timeout n1"];
    assert_eq!(observe(Client::Writes, &[USER_TIMEOUT], &slow), "waits");
}

#[test]
fn a_timeout_leaves_the_other_end_half_open() {
    let simulation = pair(async |host| -> io::Result<()> {
        let result = if host.id() == N1 {
            run_client(Client::Reads, &[KEEPALIVE, (IPPROTO_TCP, TCP_KEEPIDLE, 20)]).await
        } else {
            // A connection inherits the options of its listener.
            let listener = TcpListener::bind("0.0.0.0:7").await?;
            configure(&listener, &FAST_KEEPALIVE)?;
            listener.accept().await?.0.read_u8().await
        };

        say(&host, result.unwrap_err().kind());
        Ok(())
    });

    let choices = format!("{CONNECT}; {PARTITION}; tick n1 8; heal; timeout n1");
    assert_eq!(
        replay(&simulation, &choices),
        ["n2: timed out", "n1: connection reset"]
    );
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the clock is simulated")]
fn no_message_arrives_before_it_was_sent() {
    let simulation = pair(async |host: Host| {
        let channel = host.channel::<SystemTime>();
        if host.id() == N1 {
            loop {
                tokio::time::sleep(Duration::from_millis(1500)).await;
                channel.send(N2, SystemTime::now()).await;
            }
        }

        loop {
            let (_, sent) = channel.recv().await;
            assert!(sent <= SystemTime::now());
            modelfuzz::assert_sometimes!(true, "received");
        }
    });
    let simulation = simulation.waive("activity", "Only assertions read the messages.");
    search(&simulation.require(&["received"]), 100).unwrap();
}
