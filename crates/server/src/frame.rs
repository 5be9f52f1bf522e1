//! The messages between modelfuzz and the library that is preloaded into each server.
//!
//! A frame is a 32-bit length, followed by records. A record has a kind (one byte), a number (32
//! bits), a 32-bit length and that many bytes. All integers are little-endian.

use std::io::{self, Read, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use modelfuzz_adapter::schedule::DiskFault;

/// The maximum size of a frame, in bytes.
const MAX_FRAME_SIZE: usize = 1 << 30;

// The kinds of record. shim/shim.h has the same names.
const REPORT_HELLO: u8 = b'H';
const REPORT_LISTENS: u8 = b'L';
const REPORT_CONNECTS: u8 = b'C';
const REPORT_SENDS: u8 = b'D';
const REPORT_CLOSES: u8 = b'X';
const REPORT_SYNCS: u8 = b'S';
const REPORT_OBSERVES: u8 = b'O';
const REPORT_UNCONTROLLED: u8 = b'U';
const REPORT_MISSING: u8 = b'M';
const REPORT_CLOCK: u8 = b'T';
const REPORT_WAITS: u8 = b'I';
const REPORT_WAITS_BEFORE_DATA: u8 = b'Z';
const COMMAND_TIME: u8 = b'T';
const COMMAND_RUN_TIMERS: u8 = b'W';
const COMMAND_SEED: u8 = b'N';
const COMMAND_ACCEPT: u8 = b'A';
const COMMAND_CONNECTED: u8 = b'E';
const COMMAND_REFUSED: u8 = b'R';
const COMMAND_DELIVER: u8 = b'D';
const COMMAND_CLOSED: u8 = b'X';
const COMMAND_DISK: u8 = b'F';
const COMMAND_LATE: u8 = b'G';
const COMMAND_COPY: u8 = b'K';

/// A message of a server process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Report {
    /// The process started.
    Hello { pid: libc::pid_t },
    /// The process listens on a port.
    Listens { port: u16 },
    /// The process opens a connection to a port.
    Connects { connection: u32, port: u16 },
    /// The process sends bytes on a connection.
    Sends { connection: u32, bytes: Vec<u8> },
    /// The process closed a connection.
    Closes { connection: u32 },
    /// The process synced a file.
    Syncs,
    /// A probe describes the state of the process.
    Observes { text: String },
    /// The process did something that modelfuzz does not control.
    Uncontrolled { text: String },
    /// The kernel refused a part of the sandbox.
    Missing { part: String },
    /// The process has moved its clock after [`Command::RunTimers`].
    Clock { now: i64 },
    /// The process waits until this time, in nanoseconds since 1970. Without a timer, the time is
    /// -1.
    Waits { until: i64 },
}

/// A command for a server process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Command<'a> {
    /// Sets the clock, in nanoseconds since 1970.
    Time(i64),
    /// Timers up to this time fire at once, as long as the process has nothing to report.
    RunTimers { until: i64 },
    /// Selects other random numbers and other numbers of connections.
    Seed(u32),
    /// Somebody connects to a port.
    Accept { port: u16, id: u32 },
    /// A connection that the process opened is established.
    Connected(u32),
    /// A connection that the process opened is refused.
    Refused(u32),
    /// Bytes arrive on a connection.
    Deliver(u32, &'a [u8]),
    /// The other side closed a connection.
    Closed(u32),
    /// The disk gets a fault, or works again.
    Disk(Option<DiskFault>),
    /// Only one thread runs until the process has waited this many times.
    Late(u32),
    /// The process makes a copy of itself, which connects to a socket and works in another folder.
    Copy { socket: &'a Path, folder: &'a Path },
}

impl Command<'_> {
    /// Returns the record of the command.
    pub(crate) fn encode(self) -> Vec<u8> {
        let mut records = Vec::new();
        self.append_to(&mut records);
        records
    }

    /// Appends the record of the command to other records.
    pub(crate) fn append_to(self, records: &mut Vec<u8>) {
        let (kind, id, bytes): (u8, u32, &[u8]) = match self {
            Command::Time(now) => (COMMAND_TIME, 0, &now.to_le_bytes()),
            Command::RunTimers { until } => (COMMAND_RUN_TIMERS, 0, &until.to_le_bytes()),
            Command::Seed(seed) => (COMMAND_SEED, seed, &[]),
            Command::Accept { port, id } => (COMMAND_ACCEPT, port.into(), &id.to_le_bytes()),
            Command::Connected(id) => (COMMAND_CONNECTED, id, &[]),
            Command::Refused(id) => (COMMAND_REFUSED, id, &[]),
            Command::Deliver(id, bytes) => (COMMAND_DELIVER, id, bytes),
            Command::Closed(id) => (COMMAND_CLOSED, id, &[]),
            Command::Disk(None) => (COMMAND_DISK, 0, &[]),
            Command::Disk(Some(DiskFault::Fails)) => (COMMAND_DISK, 1, &[]),
            Command::Disk(Some(DiskFault::Full)) => (COMMAND_DISK, 2, &[]),
            Command::Late(runs) => (COMMAND_LATE, runs, &[]),
            Command::Copy { socket, folder } => {
                let socket = socket.as_os_str().as_bytes();
                let folder = folder.as_os_str().as_bytes();
                (COMMAND_COPY, 0, &[socket, b"\0", folder, b"\0"].concat())
            }
        };

        let length = u32::try_from(bytes.len()).expect("a packet fits into a frame");
        records.push(kind);
        records.extend(id.to_le_bytes());
        records.extend(length.to_le_bytes());
        records.extend(bytes);
    }
}

/// Sends a frame that contains the given records.
pub(crate) fn send(stream: &mut impl Write, records: &[u8]) -> io::Result<()> {
    let length =
        u32::try_from(records.len()).map_err(|_| io::Error::other("the frame is too long"))?;

    let mut frame = Vec::with_capacity(records.len() + 4);
    frame.extend(length.to_le_bytes());
    frame.extend(records);
    stream.write_all(&frame)
}

/// Receives a frame.
pub(crate) fn receive(stream: &mut impl Read) -> io::Result<Vec<Report>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let length = u32::from_le_bytes(length) as usize;
    if length > MAX_FRAME_SIZE {
        return Err(io::ErrorKind::InvalidData.into());
    }

    let mut frame = vec![0; length];
    stream.read_exact(&mut frame)?;

    let mut rest = frame.as_slice();
    let mut reports = Vec::new();
    while !rest.is_empty() {
        let (kind, id, bytes, after) = next_record(rest).ok_or(io::ErrorKind::InvalidData)?;
        reports.push(parse_report(kind, id, bytes).ok_or(io::ErrorKind::InvalidData)?);
        rest = after;
    }
    Ok(reports)
}

/// Splits the first record off: its kind, number and bytes, and the rest of the frame.
fn next_record(frame: &[u8]) -> Option<(u8, u32, &[u8], &[u8])> {
    let (kind, rest) = frame.split_first()?;
    let (id, rest) = rest.split_first_chunk::<4>()?;
    let (length, rest) = rest.split_first_chunk::<4>()?;
    let (bytes, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
    Some((*kind, u32::from_le_bytes(*id), bytes, rest))
}

fn parse_report(kind: u8, id: u32, bytes: &[u8]) -> Option<Report> {
    let text = || String::from_utf8_lossy(bytes).into_owned();
    let time = || bytes.try_into().map(i64::from_le_bytes).ok();

    Some(match kind {
        REPORT_HELLO => Report::Hello {
            pid: i32::from_le_bytes(bytes.try_into().ok()?),
        },
        REPORT_LISTENS => Report::Listens {
            port: u16::try_from(id).ok()?,
        },
        REPORT_CONNECTS => Report::Connects {
            connection: id,
            port: u16::from_le_bytes(bytes.try_into().ok()?),
        },
        REPORT_SENDS => Report::Sends {
            connection: id,
            bytes: bytes.to_vec(),
        },
        REPORT_CLOSES => Report::Closes { connection: id },
        REPORT_SYNCS => Report::Syncs,
        REPORT_OBSERVES => Report::Observes { text: text() },
        REPORT_UNCONTROLLED => Report::Uncontrolled { text: text() },
        REPORT_MISSING => Report::Missing { part: text() },
        REPORT_CLOCK => Report::Clock { now: time()? },
        REPORT_WAITS | REPORT_WAITS_BEFORE_DATA => Report::Waits { until: time()? },
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_read_back() {
        let mut records = Command::Deliver(7, b"PING").encode();
        Command::Closed(7).append_to(&mut records);
        Command::Time(5).append_to(&mut records);
        let mut frame = Vec::new();
        send(&mut frame, &records).unwrap();

        let expected = [
            Report::Sends {
                connection: 7,
                bytes: b"PING".to_vec(),
            },
            Report::Closes { connection: 7 },
            Report::Clock { now: 5 },
        ];
        assert_eq!(receive(&mut frame.as_slice()).unwrap(), expected);
    }

    #[test]
    fn a_frame_that_ends_early_is_an_error() {
        assert!(receive(&mut [9, 0, 0, 0, b'X'].as_slice()).is_err());
        assert!(receive(&mut [255; 4].as_slice()).is_err());
    }

    #[test]
    fn incomplete_and_unknown_records_are_errors() {
        for record in [&[REPORT_CLOSES][..], b"Q\0\0\0\0\0\0\0\0"] {
            let mut frame = Vec::new();
            send(&mut frame, record).unwrap();

            let error = receive(&mut frame.as_slice()).unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::InvalidData);
        }
    }
}
