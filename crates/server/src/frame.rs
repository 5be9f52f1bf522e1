//! The messages between modelfuzz and the library that is preloaded into each server.
//!
//! A frame is a 32-bit length, followed by records. A record has a kind (one byte), a number (32 bits), a 32-bit length and
//! that many bytes. All integers are little-endian.

use std::io::{self, Read, Write};

/// The largest frame that is accepted, in bytes.
const LARGEST: usize = 1 << 30;

/// A message of a server process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Report {
    /// The process started, with this number and process id.
    Hello { node: u32, pid: u32 },
    /// The process listens on a port.
    Listens { port: u16 },
    /// The process opens a connection to a port.
    Connects { id: u32, port: u16 },
    /// The process sends bytes on a connection.
    Sends { id: u32, bytes: Vec<u8> },
    /// The process closed a connection.
    Closes { id: u32 },
    /// The state of the process, as an optional second library describes it.
    Observes { text: String },
    /// The process did something that modelfuzz does not control.
    Uncontrolled { text: String },
    /// The process has moved its clock to this time, in nanoseconds since 1970. See [`Command::Alone`].
    Clock { now: i64 },
    /// The process waits until a point of time, in nanoseconds.
    Waits { until: i64 },
    /// The process waits before it opens a file in its folder for the first time.
    WaitsBeforeData { until: i64 },
}

/// A command for a server process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Command<'a> {
    /// Sets the clock, in nanoseconds since 1970.
    Time(i64),
    /// Timers up to this time fire at once, as long as the process has nothing to report.
    Alone { until: i64 },
    /// Selects other random numbers and other numbers of connections.
    Life(u32),
    /// Somebody connects to a port.
    Accept { port: u16, id: u32 },
    /// A connection that the process opened is established.
    Connected(u32),
    /// A connection that the process opened is refused.
    Refused(u32),
    /// Bytes arrive on a connection.
    Deliver { id: u32, bytes: &'a [u8] },
    /// The other side closed a connection.
    Closed(u32),
    /// The disk works (0), the next write fails (1), or the disk is full (2).
    Disk(u32),
    /// Only one thread runs until the process has waited this many times.
    Late(u32),
    /// The process makes a copy of itself, which connects to a socket and works in another folder.
    Copy { socket: &'a str, folder: &'a str },
}

/// Appends a command to a frame.
pub fn push(frame: &mut Vec<u8>, command: Command<'_>) {
    let mut record = |kind: u8, id: u32, parts: &[&[u8]]| {
        let length: usize = parts.iter().map(|part| part.len()).sum();
        frame.push(kind);
        frame.extend(id.to_le_bytes());
        frame.extend(u32::try_from(length).unwrap_or(u32::MAX).to_le_bytes());
        parts.iter().for_each(|part| frame.extend(*part));
    };
    match command {
        Command::Time(now) => record(b'T', 0, &[&now.to_le_bytes()]),
        Command::Alone { until } => record(b'W', 0, &[&until.to_le_bytes()]),
        Command::Life(number) => record(b'N', number, &[]),
        Command::Accept { port, id } => record(b'A', u32::from(port), &[&id.to_le_bytes()]),
        Command::Connected(id) => record(b'E', id, &[]),
        Command::Refused(id) => record(b'R', id, &[]),
        Command::Deliver { id, bytes } => record(b'D', id, &[bytes]),
        Command::Closed(id) => record(b'X', id, &[]),
        Command::Disk(state) => record(b'F', state, &[]),
        Command::Late(runs) => record(b'G', runs, &[]),
        Command::Copy { socket, folder } => record(
            b'K',
            0,
            &[socket.as_bytes(), b"\0", folder.as_bytes(), b"\0"],
        ),
    }
}

/// Sends a frame that contains the given records.
pub fn send(stream: &mut impl Write, records: &[u8]) -> io::Result<()> {
    let length =
        u32::try_from(records.len()).map_err(|_| io::Error::other("the frame is too long"))?;
    let mut frame = Vec::with_capacity(records.len() + 4);
    frame.extend(length.to_le_bytes());
    frame.extend(records);
    stream.write_all(&frame)
}

/// Receives a frame. Records of unknown kinds are skipped.
pub fn receive(stream: &mut impl Read) -> io::Result<Vec<Report>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let length = u32::from_le_bytes(length) as usize;
    if length > LARGEST {
        return Err(io::Error::other("the frame is too long"));
    }
    let mut frame = vec![0; length];
    stream.read_exact(&mut frame)?;
    let mut rest = frame.as_slice();
    let mut reports = Vec::new();
    while let Some((kind, id, bytes, after)) = next_record(rest) {
        reports.extend(report(kind, id, bytes));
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

fn report(kind: u8, id: u32, bytes: &[u8]) -> Option<Report> {
    let text = || String::from_utf8_lossy(bytes).into_owned();
    let time = || bytes.try_into().map(i64::from_le_bytes).ok();
    Some(match kind {
        b'H' => Report::Hello {
            node: id,
            pid: u32::from_le_bytes(bytes.try_into().ok()?),
        },
        b'L' => Report::Listens {
            port: u16::try_from(id).ok()?,
        },
        b'C' => Report::Connects {
            id,
            port: u16::from_le_bytes(bytes.try_into().ok()?),
        },
        b'D' => Report::Sends {
            id,
            bytes: bytes.to_vec(),
        },
        b'X' => Report::Closes { id },
        b'O' => Report::Observes { text: text() },
        b'U' => Report::Uncontrolled { text: text() },
        b'T' => Report::Clock { now: time()? },
        b'I' => Report::Waits { until: time()? },
        b'Z' => Report::WaitsBeforeData { until: time()? },
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_read_back() {
        let mut records = Vec::new();
        push(
            &mut records,
            Command::Deliver {
                id: 7,
                bytes: b"PING",
            },
        );
        push(&mut records, Command::Closed(7));
        push(&mut records, Command::Time(5));
        let mut frame = Vec::new();
        send(&mut frame, &records).unwrap();
        let sent = Report::Sends {
            id: 7,
            bytes: b"PING".to_vec(),
        };
        let expected = [sent, Report::Closes { id: 7 }, Report::Clock { now: 5 }];
        assert_eq!(receive(&mut frame.as_slice()).unwrap(), expected);
    }

    #[test]
    fn a_frame_that_ends_early_is_an_error() {
        assert!(receive(&mut [9, 0, 0, 0, b'X'].as_slice()).is_err());
        assert!(receive(&mut [255; 4].as_slice()).is_err());
    }

    #[test]
    fn incomplete_and_unknown_records_are_skipped() {
        let frame = [&[10_u8, 0, 0, 0][..], b"Q", &[0; 8], b"X"].concat();
        assert_eq!(receive(&mut frame.as_slice()).unwrap(), []);
    }
}
