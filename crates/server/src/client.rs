//! Clients: their requests and the replies of the servers.

use modelfuzz_adapter::observation::StoreOperation;
use modelfuzz_adapter::trace::{Event, Value};
use serde::Deserialize;

use crate::cluster_file::Requests;

/// A protocol between clients and servers, or between servers. It says where a message ends.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Protocol {
    /// The protocol of Redis. Requests are lines, as people type them.
    #[default]
    Redis,
    /// Requests and replies are lines.
    Lines,
    /// Four bytes before each request and reply contain its length, the most significant byte
    /// first.
    Frames,
}

/// The reply to a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    /// An error.
    Error(String),
    /// No value.
    Nothing,
    /// A value or a confirmation.
    Text(String),
}

impl Reply {
    /// Returns the text of the reply.
    pub(crate) fn text(&self) -> &str {
        match self {
            Reply::Error(text) | Reply::Text(text) => text,
            Reply::Nothing => "nothing",
        }
    }

    /// Returns the result of an operation: a number, 1 for a confirmation, or 0 for a missing
    /// value. Returns `None` for an error and for any other text.
    pub(crate) fn result(&self) -> Option<u64> {
        match self {
            Reply::Error(_) => None,
            Reply::Nothing => Some(0),
            Reply::Text(text) => match text.trim() {
                "OK" | "ok" | "true" => Some(1),
                "false" => Some(0),
                number => number.parse().ok(),
            },
        }
    }
}

/// Selects the requests of an execution: the writes in turn, on one key after the other.
#[derive(Clone, Debug, Default)]
pub(crate) struct Workload {
    calls: u64,
    writes: usize,
    /// The last value that a client set, by key.
    last: [u64; KEYS],
}

/// The number of keys. With few keys, operations on the same key overlap often.
const KEYS: usize = 2;

/// A call of a client.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    pub number: u64,
    pub key: u64,
    pub operation: StoreOperation,
    /// The request, as the client sends it.
    pub text: String,
}

impl Workload {
    /// Returns the next write, or `None` if clients cannot write.
    pub(crate) fn write(&mut self, requests: &Requests) -> Option<Call> {
        let key = self.calls as usize % KEYS;
        // Each value is unique, so a read shows which write it saw. 0 means that a key has no
        // value.
        let value = self.calls + 1;
        let compare_and_set = StoreOperation::CompareAndSet {
            expected: self.last[key],
            new: value,
        };

        let mut possible = Vec::new();
        for (template, operation) in [
            (&requests.set, StoreOperation::Set(value)),
            (&requests.add, StoreOperation::Add(1)),
            (&requests.compare_and_set, compare_and_set),
        ] {
            if let Some(template) = template {
                possible.push((template, operation));
            }
        }
        if possible.is_empty() {
            return None;
        }

        let (template, operation) = possible[self.writes % possible.len()];
        self.writes += 1;

        // The next compare-and-set expects this value. An addition does not write the value.
        if !matches!(operation, StoreOperation::Add(_)) {
            self.last[key] = value;
        }
        Some(self.call(template, operation))
    }

    /// Returns the next read, or `None` if clients cannot read.
    pub(crate) fn read(&mut self, requests: &Requests) -> Option<Call> {
        let template = requests.get.as_ref()?;
        Some(self.call(template, StoreOperation::Get))
    }

    /// Gives an operation the next number, and fills in the placeholders of its request.
    fn call(&mut self, text: &str, operation: StoreOperation) -> Call {
        // Keys start at 1. The key 0 stands for servers that store a single value.
        let key = if text.contains("{key}") {
            self.calls % KEYS as u64 + 1
        } else {
            0
        };
        self.calls += 1;

        let (expected, value) = match operation {
            StoreOperation::Set(value) | StoreOperation::Add(value) => (0, value),
            StoreOperation::CompareAndSet { expected, new } => (expected, new),
            StoreOperation::Get => (0, 0),
        };

        let text = text
            .replace("{key}", &format!("key{key}"))
            .replace("{value}", &value.to_string())
            .replace("{expected}", &expected.to_string());

        Call {
            number: self.calls,
            key,
            operation,
            text,
        }
    }
}

impl Call {
    /// Returns the event of the call, as an observation.
    pub(crate) fn event(&self) -> Event {
        let event = Event::new("observe Called")
            .with("call", Value::uint(self.number))
            .with("key", Value::uint(self.key));
        match self.operation {
            StoreOperation::Set(value) => event
                .with("operation", Value::str("set"))
                .with("value", Value::uint(value)),
            StoreOperation::Get => event.with("operation", Value::str("get")),
            StoreOperation::Add(value) => event
                .with("operation", Value::str("add"))
                .with("value", Value::uint(value)),
            StoreOperation::CompareAndSet { expected, new } => event
                .with("operation", Value::str("compare_and_set"))
                .with("expected", Value::uint(expected))
                .with("value", Value::uint(new)),
        }
    }
}

impl Protocol {
    /// Returns the bytes of a request.
    pub(crate) fn request(self, text: &str) -> Vec<u8> {
        match self {
            Protocol::Redis | Protocol::Lines => format!("{text}\r\n").into_bytes(),
            Protocol::Frames => {
                let length = u32::try_from(text.len()).expect("a request is shorter than 4 GiB");
                [&length.to_be_bytes(), text.as_bytes()].concat()
            }
        }
    }

    /// Removes a complete reply or request from the received bytes.
    pub(crate) fn take_reply(self, received: &mut Vec<u8>) -> Option<Reply> {
        let (reply, length) = match self {
            Protocol::Redis => redis_reply(received)?,
            Protocol::Lines => line(received).map(|(line, length)| (Reply::Text(line), length))?,
            Protocol::Frames => frame(received)?,
        };
        received.drain(..length);
        Some(reply)
    }
}

/// Returns the first line without its end, and its length with the end.
fn line(bytes: &[u8]) -> Option<(String, usize)> {
    let end = bytes.iter().position(|byte| *byte == b'\n')?;

    let line = String::from_utf8_lossy(&bytes[..end]);
    Some((line.trim_end_matches('\r').to_owned(), end + 1))
}

/// Returns the first frame and its length. Binary data becomes hexadecimal digits.
fn frame(bytes: &[u8]) -> Option<(Reply, usize)> {
    let (length, rest) = bytes.split_first_chunk::<4>()?;
    let length = u32::from_be_bytes(*length) as usize;
    let content = rest.get(..length)?;

    let text = match std::str::from_utf8(content) {
        Ok(text) if !text.contains(|c: char| c.is_control() && c != '\n') => text.to_owned(),
        _ => content.iter().map(|byte| format!("{byte:02x}")).collect(),
    };
    Some((Reply::Text(text), length + 4))
}

/// Parses a reply or request in the protocol of Redis. Returns it with its length, or `None` if it
/// is incomplete.
fn redis_reply(bytes: &[u8]) -> Option<(Reply, usize)> {
    let (head, start) = line(bytes)?;
    // The first character is the type. Redis sends empty lines to keep a connection open.
    let rest = head.get(1..).unwrap_or_default();
    // The length of a missing value is -1.
    let length = rest.parse::<u32>().ok().map(|length| length as usize);

    match bytes.first()? {
        b'-' => Some((Reply::Error(rest.to_owned()), start)),
        // A string of `length` bytes follows.
        b'$' => {
            let Some(length) = length else {
                return Some((Reply::Nothing, start));
            };

            let text = bytes.get(start..start + length)?;
            let after = bytes.get(start + length..start + length + 2)?;

            // No line ends after a snapshot that a server sends to its replicas.
            let end = if after == b"\r\n" {
                start + length + 2
            } else {
                start + length
            };
            Some((Reply::Text(String::from_utf8_lossy(text).into_owned()), end))
        }
        // An array of `length` elements follows.
        b'*' => {
            let mut texts = Vec::new();
            let mut at = start;
            for _ in 0..length.unwrap_or(0) {
                let (reply, length) = redis_reply(&bytes[at..])?;
                at += length;
                if let Reply::Text(text) = reply {
                    texts.push(text);
                }
            }
            Some((Reply::Text(texts.join(" ")), at))
        }
        // An inline command, such as `PING`, has no character for the type.
        first if first.is_ascii_alphabetic() => Some((Reply::Text(head), start)),
        _ => Some((Reply::Text(rest.to_owned()), start)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replies(protocol: Protocol, bytes: &[u8]) -> (Vec<Reply>, usize) {
        let mut received = bytes.to_vec();
        (
            std::iter::from_fn(|| protocol.take_reply(&mut received)).collect(),
            received.len(),
        )
    }

    #[test]
    fn replies_of_redis_end_where_their_length_says() {
        let text = |text: &str| Reply::Text(text.to_owned());
        let (found, rest) = replies(
            Protocol::Redis,
            b"+OK\r\n$2\r\n41\r\n$-1\r\n-ERR no\r\n:7\r\n$5\r\nab",
        );
        assert_eq!(
            found,
            [
                text("OK"),
                text("41"),
                Reply::Nothing,
                Reply::Error("ERR no".to_owned()),
                text("7")
            ]
        );
        assert_eq!(rest, 6);
        assert_eq!(
            replies(Protocol::Redis, b"*2\r\n$1\r\na\r\n:3\r\n").0,
            [text("a 3")]
        );

        let results: Vec<_> = found.iter().map(Reply::result).collect();
        assert_eq!(results, [Some(1), Some(41), Some(0), None, Some(7)]);
    }

    #[test]
    fn messages_between_servers_of_redis_are_split() {
        let text = |text: &str| Reply::Text(text.to_owned());
        let (found, rest) = replies(
            Protocol::Redis,
            b"PING\r\n$4\r\nDATA*2\r\n$3\r\nACK\r\n$2\r\n14\r\n+CONT",
        );
        assert_eq!(
            (found, rest),
            (vec![text("PING"), text("DATA"), text("ACK 14")], 5)
        );
    }

    #[test]
    fn frames_start_with_their_length() {
        let bytes = [
            &Protocol::Frames.request("vote 3")[..],
            &[0, 0, 0, 2, 0, 255],
            &[0, 0, 0, 9, b'x'],
        ]
        .concat();
        let expected = ["vote 3", "00ff"].map(|text| Reply::Text(text.to_owned()));
        assert_eq!(replies(Protocol::Frames, &bytes), (expected.to_vec(), 5));
    }

    #[test]
    fn writes_take_turns_on_all_keys() {
        let text = |text: &str| Some(text.to_owned());
        let requests = Requests {
            set: text("SET {key} {value}"),
            add: text("ADD {key} {value}"),
            ..Requests::default()
        };
        let mut workload = Workload::default();
        let texts: Vec<String> = std::iter::from_fn(|| workload.write(&requests))
            .take(3)
            .map(|call| call.text)
            .collect();
        assert_eq!(texts, ["SET key1 1", "ADD key2 1", "SET key1 3"]);
        assert!(workload.read(&requests).is_none());
    }

    #[test]
    fn a_huge_length_does_not_overflow() {
        let (found, _) = replies(Protocol::Redis, b"$18446744073709551615\r\n");
        assert_eq!(found, [Reply::Nothing]);
    }

    #[test]
    fn lines_are_replies() {
        assert_eq!(
            replies(Protocol::Lines, b"ok\nmo"),
            (vec![Reply::Text("ok".to_owned())], 2)
        );
    }
}
