//! The messages between the controller and the loader.
//!
//! Both sides take turns. The controller sends a frame of [`Command`]s. The loader carries them
//! out, lets the server run until all its threads wait, and answers with a frame of [`Report`]s. A
//! frame is its length in 32 bits, followed by encoded values.
//!
//! All times are nanoseconds since 1970 on a clock that never jumps.

#![allow(missing_docs, reason = "the text of each variant explains its fields")]

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::net::{IpAddr, Ipv4Addr, SocketAddr};

use crate::disk::{DiskPart, Look};
use crate::encoding::{Encode, encode_enum, encode_struct};
use crate::image::Image;

/// Nanoseconds in a millisecond.
pub const MILLISECOND: i64 = 1_000_000;

/// Nanoseconds in a second.
pub const SECOND: i64 = 1000 * MILLISECOND;

/// The time at which all clocks start: 14 November 2023.
pub const START: i64 = 1_700_000_000 * SECOND;

/// The processor time after which a server that does not wait has a hang, in seconds.
pub const HANG_SECONDS: u32 = 20;

/// The time in which other threads and nodes can end the loop of such a server, in nanoseconds.
pub const GRACE: i64 = 2 * SECOND;

/// The path of a device for the results of assertions. The controller gets all written bytes.
pub const ASSERTIONS: &str = "/dev/assertions";

/// The path of the file in which the dynamic linker looks up libraries.
pub const LIBRARY_CACHE: &str = "/etc/ld.so.cache";

/// The number of bytes before the values of a frame.
pub const FRAME_HEADER: usize = 4;

/// The number of the variant [`Report::Broken`].
pub const BROKEN: u8 = 15;

/// The number of the variant [`Report::HostRefuses`].
pub const HOST_REFUSES: u8 = 90;

/// The maximum size of the writable memory of a node, in bytes.
pub const MAX_MEMORY: u64 = 32 << 30;

/// The number with which a node names its end of a TCP connection.
pub type Connection = u64;

/// The connections that are the standard input and output of a [client](Role::Client).
pub const STANDARD_INPUT: Connection = 1 << 61;
pub const STANDARD_OUTPUT: Connection = STANDARD_INPUT + 1;

/// The maximum size of a reply to a client, and of the output of a client program between two calls.
pub const MAX_REPLY_BYTES: usize = 4 << 20;

/// Everything that the loader needs to start a server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Launch {
    /// The index of this node in `hosts`.
    pub node: u8,
    /// The host names of all nodes.
    pub hosts: Vec<String>,
    pub program: String,
    /// The arguments, beginning with the name of the program.
    pub arguments: Vec<String>,
    /// The environment variables, each as `NAME=VALUE`.
    pub environment: Vec<String>,
    /// Real files and folders, by the path under which the server sees them.
    pub mounts: BTreeMap<String, String>,
    /// The content of the file [`LIBRARY_CACHE`].
    pub library_cache: Vec<u8>,
    pub now: i64,
    /// The difference between the wall clock and `now`.
    pub wall_offset: i64,
    /// The number of the first connection that the server opens.
    pub first_connection: Connection,
    pub role: Role,
    /// Whether each system call adds a line to the output.
    pub traces: bool,
    /// The texts of [`Report::Unsupported`] that the loader does not send.
    pub allowed: Vec<String>,
    /// The seed of all random numbers.
    pub seed: u64,
    /// If this is a number, the server stops with [`Report::Paused`] before it depends on data that
    /// can change, and at the latest before the system call with this number.
    pub pause_before: Option<u64>,
}

/// The task of a program, which determines its standard input and output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The input stays open, and never has any bytes.
    Server,
    /// The input is at its end.
    Setup,
    /// The program talks to the controller on its input and output.
    Client,
}

/// A message to the loader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Reads a part of a file for the later copies of a process that has no server. The answer is
    /// [`Report::Preloaded`].
    Preload { part: FilePart },
    /// Sends a part of the disk for the next [`Command::Start`] or [`Command::Resume`]. The answer
    /// is [`Report::DiskReceived`].
    ReceiveDisk { part: DiskPart },
    /// Loads the server.
    Start { launch: Box<Launch> },
    /// Continues after [`Report::Paused`] with another disk. The numbers of new connections start
    /// at `first_connection`. Copies with different values of `seed` get different random numbers.
    /// For the monotonic clock and the timers of the server, no time passes until `now`.
    Resume {
        now: i64,
        first_connection: Connection,
        seed: u64,
    },
    /// Moves the clock forward.
    Time { now: i64 },
    /// Lets timers up to this time fire at once, as long as the server sends nothing.
    RunTimers { until: i64 },
    /// Sets the difference between the wall clock and the clock of the protocol.
    WallClock { offset: i64 },

    /// Adds a connection to the queue of a listener.
    Accept {
        connection: Connection,
        from: SocketAddr,
        to: SocketAddr,
    },
    /// Establishes a connection that the server has opened.
    Connected { connection: Connection },
    /// Refuses a connection that the server has opened.
    Refused { connection: Connection },
    /// Delivers bytes of a connection.
    Deliver {
        connection: Connection,
        bytes: Vec<u8>,
    },
    /// Frees this number of bytes in the send buffer of a connection.
    Acknowledged { connection: Connection, count: u64 },
    /// Says that the other end will send no more bytes.
    Finished { connection: Connection },
    /// Says that the other end has closed the connection.
    Closed { connection: Connection },
    /// Ends a connection with `ECONNRESET`.
    Reset { connection: Connection },
    /// Ends a connection, or an attempt to connect, with `ETIMEDOUT`.
    TimedOut { connection: Connection },
    /// Delivers a datagram.
    Datagram {
        from: SocketAddr,
        to: SocketAddr,
        bytes: Vec<u8>,
    },

    /// Lets the next operation of the disk fail with `EIO`.
    FailDisk,
    /// Lets writes that need more space fail with `ENOSPC`.
    FillDisk,
    /// Stops the server before this operation of the disk. The next operation has the number 1.
    CrashAt { count: u8 },
    /// Lets the next sync take this long.
    SlowSync { duration: i64 },
    /// Ends all faults of the disk.
    RepairDisk,
    /// Lets only one thread run, until the server has waited this often.
    Late { count: u8 },
    /// Stops the thread that passes this point. The next point has the number 1.
    PauseThread { point: u16, duration: i64 },
    /// Says whether the next points count for [`Command::PauseThread`].
    CountPoints { counts: bool },
    /// Lets paused threads run, and cancels [`Command::PauseThread`].
    EndPauses,
    /// Kills one of the children that [`Report::Waits`] has counted. The oldest has the index 0.
    Kill { index: u16 },
    /// Sends SIGTERM to the main processes, and later to the processes that they leave behind.
    Terminate,

    /// Copies the process. The frame carries the two sockets of the copy. The server does not run,
    /// and the answer is [`Report::Copied`]. The copy prepares for [`Command::Rewind`] if its used
    /// pages have at most `max_saved` bytes.
    Copy { max_saved: Option<u64> },
    /// Returns a copy to the state in which it was created. Its original must still exist, and must
    /// not have run. The answer is [`Report::Rewound`].
    Rewind,
    /// Asks for [`Report::Disk`]. The server does not run.
    SendDisk,
    /// Asks for [`Report::Resets`]. The server does not run.
    ListResets,
    /// Selects the process for the next two commands. The oldest process has the index 0. The answer
    /// is [`Report::Selected`].
    Select { index: usize },
    /// Asks for [`Report::Image`]. The server does not run.
    SendImage,
    /// Asks for [`Report::Memory`] with the pages in this range. The server does not run.
    SendMemory { start: u64, end: u64 },
    /// After a hang, lets the thread run briefly, at most up to an instruction. The answer is
    /// [`Report::Continued`], unless the server ends.
    RunTo { address: u64 },
    /// Selects a thread that has not waited for about a second, which changes the order of the
    /// threads. The answer is [`Report::Selected`], with the ID of the thread.
    SelectSpinning,
    /// After a hang, sends `SIGQUIT` if the server has a handler, and lets all threads run briefly.
    /// The answer is [`Report::Continued`], unless the server ends.
    Quit,
}

/// A message to the controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Report {
    /// A socket now receives connections or datagrams.
    Listens { port: Port },
    /// The socket no longer exists.
    StopsListening { port: Port },
    /// The server opens a connection.
    Connects {
        connection: Connection,
        from: SocketAddr,
        to: SocketAddr,
    },
    /// The server sends bytes on a connection.
    Sends {
        connection: Connection,
        bytes: Vec<u8>,
    },
    /// This number of further bytes has found space in the receive buffer of a connection.
    Acknowledges { connection: Connection, count: u64 },
    /// The receive window has become full, so a real sender would still hold some of the delivered
    /// bytes, or it has opened again.
    Window {
        connection: Connection,
        is_full: bool,
    },
    /// The send buffer is nearly full, so the server may wait for [`Command::Acknowledged`].
    LacksSpace { connection: Connection },
    /// The server will send no more bytes, but still receives.
    Finishes { connection: Connection },
    /// The server has closed a connection.
    Closes { connection: Connection },
    /// The server has closed a connection with an RST, for example because it had unread data.
    Aborts { connection: Connection },
    /// A connection has these timeouts. Until this report, it has the default ones.
    SetsTimeouts {
        connection: Connection,
        timeouts: TcpTimeouts,
    },
    /// The connections that would end with an RST instead of a FIN if the server were killed now.
    Resets { connections: Vec<Connection> },
    /// The server sends a datagram.
    Datagram {
        from: SocketAddr,
        to: SocketAddr,
        bytes: Vec<u8>,
    },
    /// The server has written to its standard output or standard error.
    Prints { bytes: Vec<u8> },
    /// The server has written to the file [`ASSERTIONS`].
    Asserts { bytes: Vec<u8> },
    /// The server has received an error of its disk.
    DiskFailed,
    /// The server has asked for an optional feature of Linux, and has received `ENOSYS`.
    Lacks { feature: String },
    /// The program of the launch cannot be loaded.
    CannotStart { message: String },
    /// The server has tried something that the loader does not simulate. This report ends its
    /// frame, so that the controller can fill in the stack. An empty frame lets the server continue.
    Unsupported { what: String, stack: Vec<String> },
    /// A main process has exited with code 0, and other processes take its place.
    MovesToBackground,
    /// [`Command::Kill`] has ended this process. Zeros separate the words of its title.
    Killed { pid: u32, title: Vec<u8> },
    /// A thread has made no call for [`HANG_SECONDS`]. It waits for [`GRACE`], and then the server
    /// ends.
    Overdue,
    /// The server reads or maps the real file with this path. A program is a file that a main
    /// process executes.
    Uses { path: Vec<u8>, is_program: bool },

    /// All threads wait, at most until a time. `digest` is a hash of all system calls so far. Only a
    /// [client](Role::Client) can have unread input. `children` counts the processes that are
    /// not main processes.
    Waits {
        now: i64,
        until: Option<i64>,
        digest: u64,
        children: u16,
        has_unread_input: bool,
    },
    /// The server has stopped because of [`Launch::pause_before`]. It has made these `looks` at the
    /// disk.
    Paused { looks: Vec<Look> },
    /// The server has ended. The loader still answers commands such as [`Command::SendDisk`].
    Ended { now: i64, ending: Ending },
    /// The server has not started, because it needs this part. Its process ends.
    Needs { part: FilePart },
    /// The answer to [`Command::Preload`].
    Preloaded,
    /// The copy has this real process id. It is a child of the controller.
    Copied { pid: i32 },
    /// The process is like a new copy. If `is_done` is false, the process is useless instead.
    Rewound { is_done: bool },
    /// A part of the disk. The frames with the other parts follow without a command.
    Disk { part: DiskPart },
    /// The answer to [`Command::ReceiveDisk`].
    DiskReceived,
    /// The id of the selected process, if the index exists.
    Selected { pid: Option<u32> },
    /// The threads and mappings of the process that was selected or has run last.
    Image { image: Box<Image> },
    /// Pages by their address. The other pages contain only zeros or cannot be read.
    Memory { pages: BTreeMap<u64, Vec<u8>> },
    /// The server has run after a hang. `has_arrived` refers to [`Command::RunTo`].
    Continued { has_arrived: bool },
    /// The loader itself has failed, and its process ends.
    Broken { reason: String },
    /// The host lacks a resource for a real system call. `size` is the call's second argument. The
    /// process gives this answer to all further commands.
    HostRefuses { call: u64, error: u16, size: u64 },
}

/// A large part of a real file, which a server maps only for reading.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FilePart {
    pub path: Vec<u8>,
    pub offset: u64,
    pub length: u64,
    /// The distance of the mapping from the start of a huge page, in bytes.
    pub start_in_huge_page: u64,
}

/// The way in which a server has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    Exit {
        code: u8,
    },
    Signal {
        signal: u32,
    },
    /// The server did not wait within [`HANG_SECONDS`].
    Hang,
    /// The server has reached the operation of [`Command::CrashAt`].
    Crash,
}

/// The socket options that decide when TCP gives up on a silent peer. See tcp(7).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TcpTimeouts {
    /// `SO_KEEPALIVE`.
    pub has_keepalive: bool,
    /// `TCP_KEEPIDLE`, in seconds.
    pub idle: u32,
    /// `TCP_KEEPINTVL`, in seconds.
    pub interval: u32,
    /// `TCP_KEEPCNT`.
    pub probes: u32,
    /// `TCP_SYNCNT`.
    pub syn_retries: u32,
    /// `TCP_USER_TIMEOUT`, in milliseconds. Zero turns it off.
    pub user_timeout: u32,
}

impl TcpTimeouts {
    /// Linux's defaults.
    pub const DEFAULT: TcpTimeouts = TcpTimeouts {
        has_keepalive: false,
        idle: 7200,
        interval: 75,
        probes: 9,
        syn_retries: 6,
        user_timeout: 0,
    };
}

/// The address of a socket that receives connections or datagrams.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Port {
    pub is_udp: bool,
    pub address: SocketAddr,
    /// Whether a socket for all IPv6 addresses also receives IPv4.
    pub is_dual_stack: bool,
}

impl Port {
    /// Returns whether the socket receives packets for an address of its node.
    pub fn receives(&self, is_udp: bool, to: SocketAddr) -> bool {
        if self.is_udp != is_udp || self.address.port() != to.port() {
            return false;
        }

        let own = self.address.ip();
        if own.is_unspecified() {
            own.is_ipv4() == to.is_ipv4() || self.is_dual_stack
        } else {
            own == to.ip()
        }
    }
}

/// Returns the address that belongs to one node alone. The node with index 0 has 127.0.1.1.
pub fn address_of(node: u8) -> IpAddr {
    Ipv4Addr::new(127, 0, 1, node + 1).into()
}

/// Returns the index of the node that owns an address. All nodes share the other addresses of the
/// loopback interface.
pub fn node_of(address: IpAddr) -> Option<u8> {
    match address {
        IpAddr::V4(address) if address.octets()[..3] == [127, 0, 1] => {
            address.octets()[3].checked_sub(1)
        }
        _ => None,
    }
}

/// Returns the frame with these values.
pub fn encode_frame<T: Encode>(values: &[T]) -> Vec<u8> {
    let mut frame = Vec::with_capacity(256);
    frame.resize(FRAME_HEADER, 0);
    T::encode_all(values, &mut frame);

    let length = u32::try_from(frame.len() - FRAME_HEADER).expect("a frame is shorter than 4 GiB");
    frame[..FRAME_HEADER].copy_from_slice(&length.to_le_bytes());
    frame
}

/// Returns the values in the bytes after the header of a frame, or `None` if they are invalid.
pub fn decode_frame<T: Encode>(mut bytes: &[u8]) -> Option<Vec<T>> {
    let mut values = Vec::new();
    while !bytes.is_empty() {
        values.push(T::decode(&mut bytes)?);
    }
    Some(values)
}

encode_struct!(Launch {
    node,
    hosts,
    program,
    arguments,
    environment,
    mounts,
    library_cache,
    now,
    wall_offset,
    first_connection,
    role,
    traces,
    allowed,
    seed,
    pause_before
});

encode_struct!(FilePart {
    path,
    offset,
    length,
    start_in_huge_page
});

encode_struct!(TcpTimeouts {
    has_keepalive,
    idle,
    interval,
    probes,
    syn_retries,
    user_timeout
});

encode_struct!(Port {
    is_udp,
    address,
    is_dual_stack
});

encode_enum!(Role {
    0 => Server {},
    1 => Setup {},
    2 => Client {},
});

encode_enum!(Command {
    0 => Start { launch },
    1 => Resume { now, first_connection, seed },
    2 => Time { now },
    3 => RunTimers { until },
    4 => WallClock { offset },
    5 => Accept { connection, from, to },
    6 => Connected { connection },
    7 => Refused { connection },
    8 => Deliver { connection, bytes },
    9 => Finished { connection },
    10 => Closed { connection },
    11 => Datagram { from, to, bytes },
    12 => FailDisk {},
    13 => FillDisk {},
    14 => CrashAt { count },
    15 => SlowSync { duration },
    16 => RepairDisk {},
    17 => Late { count },
    18 => Copy { max_saved },
    19 => SendDisk {},
    56 => ReceiveDisk { part },
    20 => PauseThread { point, duration },
    21 => CountPoints { counts },
    22 => EndPauses {},
    23 => Rewind {},
    24 => Preload { part },
    25 => Reset { connection },
    26 => TimedOut { connection },
    27 => ListResets {},
    28 => Terminate {},
    29 => Acknowledged { connection, count },
    30 => SendImage {},
    31 => SendMemory { start, end },
    32 => RunTo { address },
    90 => SelectSpinning {},
    33 => Quit {},
    50 => Kill { index },
    51 => Select { index },
});

encode_enum!(Report {
    0 => Listens { port },
    1 => StopsListening { port },
    2 => Connects { connection, from, to },
    3 => Sends { connection, bytes },
    4 => Finishes { connection },
    5 => Closes { connection },
    6 => Datagram { from, to, bytes },
    7 => Prints { bytes },
    9 => Unsupported { what, stack },
    10 => Waits { now, until, digest, children, has_unread_input },
    11 => Paused { looks },
    12 => Ended { now, ending },
    13 => Copied { pid },
    14 => Disk { part },
    56 => DiskReceived {},
    15 => Broken { reason },
    90 => HostRefuses { call, error, size },
    16 => DiskFailed {},
    17 => CannotStart { message },
    18 => Rewound { is_done },
    19 => Needs { part },
    20 => Preloaded {},
    21 => Asserts { bytes },
    23 => Aborts { connection },
    24 => SetsTimeouts { connection, timeouts },
    25 => Resets { connections },
    26 => Acknowledges { connection, count },
    27 => LacksSpace { connection },
    70 => Window { connection, is_full },
    28 => Lacks { feature },
    30 => Uses { path, is_program },
    31 => Image { image },
    32 => Memory { pages },
    33 => Continued { has_arrived },
    50 => MovesToBackground {},
    51 => Killed { pid, title },
    52 => Overdue {},
    53 => Selected { pid },
});

encode_enum!(Ending {
    0 => Exit { code },
    1 => Signal { signal },
    2 => Hang {},
    3 => Crash {},
});

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn reports_are_read_back(bytes: Vec<u8>, what: String, now: i64, until: Option<i64>) {
            let reports = [
                Report::Datagram {
                    from: "127.0.1.2:9".parse().unwrap(),
                    to: "[::1]:7001".parse().unwrap(),
                    bytes,
                },
                Report::Unsupported { what, stack: Vec::new() },
                Report::Waits { now, until, digest: 7, children: 1, has_unread_input: false },
            ];

            let frame = encode_frame(&reports);
            let values = &frame[FRAME_HEADER..];
            prop_assert_eq!(decode_frame::<Report>(values).unwrap(), reports);
            prop_assert_eq!(decode_frame::<Report>(&values[..values.len() - 1]), None);
        }

        #[test]
        fn arbitrary_bytes_cause_no_panic(
            // Zeros and ones are valid lengths and variants, so the decoder gets to later fields.
            bytes in proptest::collection::vec(
                prop_oneof![8 => Just(0), 1 => Just(1), 1 => any::<u8>()],
                0..200,
            )
        ) {
            // The loop covers every byte, so it also covers future kinds.
            for kind in 0..=u8::MAX {
                let frame = [&[kind], bytes.as_slice()].concat();
                decode_frame::<Report>(&frame);
                decode_frame::<Command>(&frame);
            }
        }
    }

    #[test]
    fn a_socket_receives_packets_for_its_address_or_for_all_addresses() {
        for (own, is_dual_stack, to, expected) in [
            ("127.0.0.1:5", false, "127.0.0.1:5", true),
            ("127.0.0.1:5", false, "127.0.0.1:6", false),
            ("127.0.0.1:5", false, "127.0.1.1:5", false),
            ("0.0.0.0:5", false, "127.0.1.1:5", true),
            ("0.0.0.0:5", false, "[::1]:5", false),
            ("[::]:5", false, "127.0.0.1:5", false),
            ("[::]:5", true, "127.0.0.1:5", true),
        ] {
            let port = Port {
                is_udp: false,
                address: own.parse().unwrap(),
                is_dual_stack,
            };
            assert_eq!(
                port.receives(false, to.parse().unwrap()),
                expected,
                "{own} {to}"
            );
            assert!(!port.receives(true, to.parse().unwrap()));
        }
    }
}
