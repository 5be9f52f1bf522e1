//! The messages between the controller and the loader.
//!
//! The two sides take turns. The controller sends a frame of [`Command`]s. The loader executes
//! them, runs the server until all its threads block, and replies with a frame of [`Report`]s. A
//! frame is a 32-bit length followed by encoded values.
//!
//! All times are monotonic, in nanoseconds since the Unix epoch.

#![allow(
    missing_docs,
    reason = "each variant's documentation covers its fields"
)]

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
pub const START: i64 = crate::disk::START;

/// The CPU time, in seconds, after which a server that never blocks is considered hung.
pub const HANG_SECONDS: u32 = 20;

/// The grace period in which other threads and nodes can release such a server from its loop, in
/// nanoseconds.
pub const GRACE: i64 = 2 * SECOND;

/// The device for assertion results. Everything written to it is forwarded to the controller.
pub const ASSERTIONS: &str = "/dev/assertions";

/// The path of the dynamic linker's library cache.
pub const LIBRARY_CACHE: &str = "/etc/ld.so.cache";

/// The start of the [`Report::Unsupported`] message for a write to a read-only path, which follows.
pub const WRITE_OUTSIDE: &str = "writing outside the data directory: ";

/// The [`Report::Unsupported`] message for a busy-wait whose registers never repeat.
pub const COUNTING_LOOP: &str =
    "a thread that counts in a loop without system calls until another thread runs";

/// The contents of `/etc/passwd`. Servers run as the second user.
pub const USERS: &str = "root:x:0:0::/root:/bin/sh\nserver:x:1000:1000::/node:/bin/sh\n";

/// The contents of `/etc/group`.
pub const GROUPS: &str = "root:x:0:\nserver:x:1000:\n";

/// The frame header size, in bytes.
pub const FRAME_HEADER: usize = 4;

/// The tag of [`Report::Broken`].
pub const BROKEN: u8 = 15;

/// The tag of [`Report::HostRefuses`].
pub const HOST_REFUSES: u8 = 90;

/// The limit on a node's writable memory, in bytes.
pub const MAX_MEMORY: u64 = 32 << 30;

/// A node's identifier for its end of a TCP connection.
pub type Connection = u64;

/// The connections that are the standard input and output of a [client](Role::Client).
pub const STANDARD_INPUT: Connection = 1 << 61;
pub const STANDARD_OUTPUT: Connection = STANDARD_INPUT + 1;

/// The size limit for a reply to a client, and for a client program's output between two calls.
pub const MAX_REPLY_BYTES: usize = 4 << 20;

/// Everything that the loader needs to start a server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Launch {
    /// The index of this node in `hosts`.
    pub node: u8,
    /// The names of all nodes. A node's first name is its host name.
    pub hosts: Vec<Vec<String>>,
    pub program: String,
    /// The arguments, starting with the program name.
    pub arguments: Vec<String>,
    /// The environment variables, each as `NAME=VALUE`.
    pub environment: Vec<String>,
    /// Host files and directories, keyed by the path at which the server sees them.
    pub mounts: BTreeMap<String, String>,
    /// The host directory that the server sees as `/`, or an empty string for the host's own root.
    pub root: String,
    /// The absolute path of the directory in which the server starts.
    pub directory: String,
    /// The directories to create, as paths relative to `/run`.
    pub run_directories: Vec<String>,
    /// The contents of read-only files, such as [`LIBRARY_CACHE`], by absolute path.
    pub fixed_files: BTreeMap<String, Vec<u8>>,
    pub now: i64,
    /// The difference between the wall clock and `now`.
    pub wall_offset: i64,
    /// The ID of the first connection that the server opens.
    pub first_connection: Connection,
    pub role: Role,
    /// Whether to log every system call to the output.
    pub traces: bool,
    /// The [`Report::Unsupported`] messages to suppress.
    pub allowed: Vec<String>,
    /// The seed for all random numbers.
    pub seed: u64,
    /// If set, the server stops with [`Report::Paused`] before it depends on mutable data, and no
    /// later than just before the system call with this sequence number.
    pub pause_before: Option<u64>,
    /// The functions that cause a [`Report::Reaches`], for each executable.
    pub breakpoints: Vec<Breakpoints>,
}

/// The first instructions of an executable's functions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Breakpoints {
    /// The file's path on the host.
    pub path: Vec<u8>,
    /// The positions in the file, in ascending order.
    pub offsets: Vec<u64>,
    /// The byte at each position. None of them is an `int3`.
    pub bytes: Vec<u8>,
}

/// A program's role, which determines its standard input and output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Standard input stays open but never delivers data.
    Server,
    /// Standard input is at end of file.
    Setup,
    /// Standard input and output are connected to the controller.
    Client,
}

/// A message to the loader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Preloads part of a file for future copies of a process that has not loaded a server. The
    /// reply is [`Report::Preloaded`].
    Preload { part: FilePart },
    /// Sends part of the disk for the next [`Command::Start`] or [`Command::Resume`]. The reply is
    /// [`Report::DiskReceived`].
    ReceiveDisk { part: DiskPart },
    /// Loads the server.
    Start { launch: Box<Launch> },
    /// Resumes after [`Report::Paused`] with a different disk. New connection IDs start at
    /// `first_connection`, and copies with different `seed`s draw different random numbers. The
    /// time up to `now` is hidden from the server's monotonic clock and timers.
    Resume {
        now: i64,
        first_connection: Connection,
        seed: u64,
    },
    /// Moves the clock forward.
    Time { now: i64 },
    /// Fires timers up to this time immediately, as long as the server sends nothing.
    RunTimers { until: i64 },
    /// Sets the wall clock's offset from protocol time.
    WallClock { offset: i64 },

    /// Adds a connection to a listener's accept queue.
    Accept {
        connection: Connection,
        from: SocketAddr,
        to: SocketAddr,
    },
    /// Establishes a connection that the server has opened.
    Connected { connection: Connection },
    /// Refuses a connection that the server has opened.
    Refused { connection: Connection },
    /// Delivers data on a connection.
    Deliver {
        connection: Connection,
        bytes: Vec<u8>,
    },
    /// Frees `count` bytes in a connection's send buffer.
    Acknowledged { connection: Connection, count: u64 },
    /// The peer will send no more data.
    Finished { connection: Connection },
    /// The peer has closed the connection.
    Closed { connection: Connection },
    /// Fails a connection with `ECONNRESET`.
    Reset { connection: Connection },
    /// Fails a connection or connection attempt with `ETIMEDOUT`.
    TimedOut { connection: Connection },
    /// Delivers a datagram.
    Datagram {
        from: SocketAddr,
        to: SocketAddr,
        bytes: Vec<u8>,
    },

    /// Fails the next disk operation with `EIO`.
    FailDisk,
    /// Fails writes that need more space with `ENOSPC`.
    FillDisk,
    /// Stops the server before the given disk operation, counting the next one as 1.
    CrashAt { count: u8 },
    /// Delays the next sync by `duration`.
    SlowSync { duration: i64 },
    /// Clears all disk faults.
    RepairDisk,
    /// Runs only one thread until the server has blocked `count` times.
    Late { count: u8 },
    /// Pauses the thread that reaches the given preemption point, counting the next one as 1.
    PauseThread { point: u16, duration: i64 },
    /// Sets whether subsequent preemption points count towards [`Command::PauseThread`].
    CountPoints { counts: bool },
    /// Resumes paused threads and cancels any pending [`Command::PauseThread`].
    EndPauses,
    /// Kills one of the children counted in [`Report::Waits`]. Index 0 is the oldest.
    Kill { index: u16 },
    /// Sends SIGTERM to the main processes, and later to the processes that they leave behind.
    Terminate,

    /// Forks the process without running the server. The frame carries the copy's two sockets, and
    /// the reply is [`Report::Copied`]. The copy prepares for [`Command::Rewind`] if its used pages
    /// total at most `max_saved` bytes.
    Copy { max_saved: Option<u64> },
    /// Restores a copy to its initial state. Its original must still exist and must not have run
    /// since. The reply is [`Report::Rewound`].
    Rewind,
    /// Requests [`Report::Disk`] without running the server.
    SendDisk,
    /// Requests [`Report::Resets`] without running the server.
    ListResets,
    /// Selects the process for the next two commands. Index 0 is the oldest. The reply is
    /// [`Report::Selected`].
    Select { index: usize },
    /// Requests [`Report::Image`] without running the server.
    SendImage,
    /// Requests [`Report::Memory`] for this address range without running the server.
    SendMemory { start: u64, end: u64 },
    /// After a hang, runs the thread briefly, stopping if it reaches `address`. The reply is
    /// [`Report::Continued`] unless the server terminates.
    RunTo { address: u64 },
    /// Selects a thread that has not blocked for about a second, which changes the thread order.
    /// The reply is [`Report::Selected`] with the thread ID.
    SelectSpinning,
    /// After a hang, sends `SIGQUIT` if the server handles it, and runs all threads briefly. The
    /// reply is [`Report::Continued`] unless the server terminates.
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
    /// Another `count` bytes have been accepted into a connection's receive buffer.
    Acknowledges { connection: Connection, count: u64 },
    /// The receive window has filled up or reopened. While it is full, a real sender would still be
    /// holding some of the delivered bytes.
    Window {
        connection: Connection,
        is_full: bool,
    },
    /// The send buffer is nearly full, so the server may wait for [`Command::Acknowledged`].
    LacksSpace { connection: Connection },
    /// The server has shut down its sending side but can still receive.
    Finishes { connection: Connection },
    /// The server has closed a connection.
    Closes { connection: Connection },
    /// The server has closed a connection with an RST, for example because it had unread data.
    Aborts { connection: Connection },
    /// A connection's timeouts have changed. The defaults apply until this is first reported.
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
    /// The server has written to its standard error, which is redirected to a file or to `/dev/null`.
    Redirects { bytes: Vec<u8> },
    /// The server has written to [`ASSERTIONS`].
    Asserts { bytes: Vec<u8> },
    /// The server has received an error of its disk.
    DiskFailed,
    /// A slow sync or a thread pause has begun, and lasts this many nanoseconds.
    Held { duration: i64 },
    /// The server requested an optional Linux feature and received `ENOSYS`.
    Lacks { feature: String },
    /// The executable cannot be loaded.
    CannotStart { message: String },
    /// The server attempted something that the loader does not emulate. This report is last in its
    /// frame, so that the controller can fill in the stack trace. An empty frame resumes the
    /// server.
    Unsupported { what: String, stack: Vec<String> },
    /// A main process has exited with code 0, and other processes take its place.
    MovesToBackground,
    /// [`Command::Kill`] terminated this process. The words in its title are null-separated.
    Killed { pid: u32, title: Vec<u8> },
    /// A thread has made no system call for [`HANG_SECONDS`]. It is suspended for [`GRACE`], after
    /// which the server is terminated.
    Overdue,
    /// The server reads or maps this host file. `is_program` is set if a main process executes it.
    Uses { path: Vec<u8>, is_program: bool },
    /// The server has run a function for the first time. Both fields are indices into
    /// [`Launch::breakpoints`].
    Reaches { file: usize, function: usize },

    /// All threads are blocked, possibly with a deadline. `digest` is a hash of all system calls so
    /// far. Only a [client](Role::Client) can have unread input. `children` counts the processes
    /// other than the main ones.
    Waits {
        now: i64,
        until: Option<i64>,
        digest: u64,
        children: u16,
        has_unread_input: bool,
    },
    /// The server has stopped because of [`Launch::pause_before`]. `looks` lists what it has
    /// observed on the disk.
    Paused { looks: Vec<Look> },
    /// The server has terminated. The loader still answers commands such as [`Command::SendDisk`].
    Ended { now: i64, ending: Ending },
    /// The server cannot start until this file part is preloaded. Its process exits.
    Needs { part: FilePart },
    /// The reply to [`Command::Preload`].
    Preloaded,
    /// The copy's host PID. The copy is a child of the controller.
    Copied { pid: i32 },
    /// The process is equivalent to a fresh copy or, if `is_done` is false, unusable.
    Rewound { is_done: bool },
    /// One part of the disk. The remaining parts follow in further frames, unprompted.
    Disk { part: DiskPart },
    /// The reply to [`Command::ReceiveDisk`].
    DiskReceived,
    /// The selected process's ID, or `None` if the index is out of range.
    Selected { pid: Option<u32> },
    /// The threads and mappings of the selected or most recently run process.
    Image { image: Box<Image> },
    /// Pages keyed by address. Omitted pages are all zero or unreadable.
    Memory { pages: BTreeMap<u64, Vec<u8>> },
    /// The server has run after a hang. `has_arrived` refers to [`Command::RunTo`].
    Continued { has_arrived: bool },
    /// The loader itself has failed and is exiting.
    Broken { reason: String },
    /// A real system call failed because the host ran out of a resource. `size` is the call's
    /// second argument. The process repeats this reply to all further commands.
    HostRefuses { call: u64, error: u16, size: u64 },
}

/// A large part of a host file that a server maps read-only.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FilePart {
    pub path: Vec<u8>,
    pub offset: u64,
    pub length: u64,
    /// The mapping's byte offset within a huge page.
    pub start_in_huge_page: u64,
}

/// How a server terminated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    Exit {
        code: u8,
    },
    Signal {
        signal: u32,
    },
    /// The server did not block within [`HANG_SECONDS`].
    Hang,
    /// The server reached the disk operation selected by [`Command::CrashAt`].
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
    /// Whether a socket bound to the IPv6 wildcard address also receives IPv4.
    pub is_dual_stack: bool,
}

impl Port {
    /// Returns whether the socket receives packets sent to `to`, one of its node's addresses.
    pub fn receives(&self, is_udp: bool, to: SocketAddr) -> bool {
        if self.is_udp != is_udp || self.address.port() != to.port() {
            return false;
        }

        let own = self.address.ip();
        if own.is_unspecified() {
            own.is_ipv4() == to.is_ipv4() || self.is_dual_stack
        } else {
            is_same_host(own, to.ip())
        }
    }
}

/// Returns the address to which a node's name resolves, starting at 127.0.1.1 for node 0.
pub fn address_of(node: u8) -> IpAddr {
    Ipv4Addr::new(127, 0, 1, node + 1).into()
}

/// Returns the address of a node's `eth0`, starting at 10.0.1.1 for node 0.
pub fn ethernet_address_of(node: u8) -> IpAddr {
    Ipv4Addr::new(10, 0, 1, node + 1).into()
}

/// Returns whether two addresses are interchangeable, as a node's own addresses are. A server that
/// listens only on `eth0` must be reachable by its name, as in a container.
pub fn is_same_host(one: IpAddr, other: IpAddr) -> bool {
    one == other || node_of(one).is_some_and(|node| node_of(other) == Some(node))
}

/// Returns the index of the node that owns an address. All other loopback addresses are shared.
pub fn node_of(address: IpAddr) -> Option<u8> {
    match address {
        IpAddr::V4(address) if matches!(address.octets(), [10 | 127, 0, 1, _]) => {
            address.octets()[3].checked_sub(1)
        }
        _ => None,
    }
}

/// Encodes values as a frame.
pub fn encode_frame<T: Encode>(values: &[T]) -> Vec<u8> {
    let mut frame = Vec::with_capacity(256);
    frame.resize(FRAME_HEADER, 0);
    T::encode_all(values, &mut frame);

    let length = u32::try_from(frame.len() - FRAME_HEADER).expect("a frame is shorter than 4 GiB");
    frame[..FRAME_HEADER].copy_from_slice(&length.to_le_bytes());
    frame
}

/// Decodes a frame's payload (the bytes after the header). Returns `None` if it is invalid.
pub fn decode_frame<T: Encode>(mut bytes: &[u8]) -> Option<Vec<T>> {
    let mut values = Vec::new();
    while !bytes.is_empty() {
        values.push(T::decode(&mut bytes)?);
    }
    Some(values)
}

encode_struct!(Breakpoints {
    path,
    offsets,
    bytes
});
encode_struct!(Launch {
    node,
    hosts,
    program,
    arguments,
    environment,
    mounts,
    root,
    directory,
    run_directories,
    fixed_files,
    now,
    wall_offset,
    first_connection,
    role,
    traces,
    allowed,
    seed,
    pause_before,
    breakpoints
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
    91 => Held { duration },
    17 => CannotStart { message },
    18 => Rewound { is_done },
    19 => Needs { part },
    20 => Preloaded {},
    21 => Asserts { bytes },
    92 => Redirects { bytes },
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
    54 => Reaches { file, function },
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
        fn reports_round_trip(bytes: Vec<u8>, what: String, now: i64, until: Option<i64>) {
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
            // Zeros and ones are valid lengths and tags, so the decoder reaches later fields.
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
