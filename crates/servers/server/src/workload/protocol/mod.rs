//! The built-in protocols, which define how requests are encoded and replies are framed.

mod http;
mod resp;

use std::collections::BTreeMap;

use modelfuzz_core::lossless_text;
use modelfuzz_core::trace::Value;
use modelfuzz_grpc::{CallError, RequestError, Services, Status};
use regex_lite::Regex;
use serde::Deserialize;

use crate::workload::values;

/// A protocol between clients and servers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(serde::Serialize, schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub(crate) enum Protocol {
    /// RESP, the Redis protocol. Requests are written as in `redis-cli`.
    #[default]
    Redis,
    /// Requests and replies are lines.
    Lines,
    /// Four bytes before each request and reply contain its length, the most significant byte
    /// first.
    Frames,
    /// HTTP/1.1. A request is a method, a path and a body, such as `POST /put {"key": 1}`.
    Http,
    /// gRPC without TLS. A request is a method and a message in protobuf's text format, such as
    /// `KV/Put key: "a"`.
    Grpc,
}

/// The reply to a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Reply {
    /// The reply as text, for patterns and messages. An HTTP response starts with its status.
    pub text: String,
    /// The reply as a structured value.
    pub value: Value,
    /// Whether the protocol says that the reply is an error.
    pub is_error: bool,
    /// The HTTP status.
    pub status: Option<u16>,
    /// The status of a failed gRPC call.
    pub grpc_status: Option<Status>,
    /// The server to which the client should send the request instead.
    pub redirect: Option<Redirect>,
}

/// An instruction to retry a request on another server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Redirect {
    /// The name or address of the other server.
    pub host: String,
    pub port: u16,
    /// A request that must come first on the same connection.
    pub preface: Option<&'static str>,
    /// The new path for an HTTP request.
    pub path: Option<String>,
}

impl Reply {
    /// Creates a successful reply.
    pub(crate) fn new(value: Value) -> Reply {
        Reply {
            text: values::text(&value),
            value,
            is_error: false,
            status: None,
            grpc_status: None,
            redirect: None,
        }
    }

    pub(crate) fn error(text: String) -> Reply {
        Reply {
            is_error: true,
            ..Reply::new(text.into())
        }
    }

    pub(crate) fn matches(&self, pattern: &Option<Regex>) -> bool {
        pattern.as_ref().is_some_and(|it| it.is_match(&self.text))
    }

    /// Returns whether the reply may be rejecting the client's credentials.
    pub(crate) fn is_unauthenticated(&self) -> bool {
        matches!(self.status, Some(401 | 403)) || self.grpc_status == Some(Status::UNAUTHENTICATED)
    }

    /// Returns whether the reply says that the server cannot answer at the moment.
    pub(crate) fn is_unavailable(&self) -> bool {
        matches!(self.status, Some(502..=504))
            || matches!(
                self.grpc_status,
                Some(Status::UNAVAILABLE | Status::DEADLINE_EXCEEDED)
            )
    }

    /// Returns whether the reply says that the data is missing.
    pub(crate) fn is_not_found(&self) -> bool {
        matches!(self.status, Some(404 | 410)) || self.grpc_status == Some(Status::NOT_FOUND)
    }

    fn from_grpc_error(error: CallError) -> Reply {
        let mut reply = Reply::error(error.to_string());
        if let CallError::Failed(status, _) = error {
            reply.grpc_status = Some(status);
        }
        reply
    }

    /// Creates a reply for a protocol without an error type, where errors start with `err`.
    fn from_text(text: String) -> Reply {
        let start = text.get(..3);
        if start.is_some_and(|start| start.eq_ignore_ascii_case("err")) {
            Reply::error(text)
        } else {
            Reply::new(text.into())
        }
    }
}

impl Protocol {
    /// Fails if a request is invalid regardless of its placeholders' values.
    pub(crate) fn check_request(self, text: &str, services: &Services) -> Result<(), String> {
        match self {
            Protocol::Http => http::check_request(text),
            Protocol::Grpc if text.trim_start().starts_with('{') => Ok(()),
            Protocol::Grpc => services
                .method(text.split_whitespace().next().unwrap_or_default())
                .map(drop)
                .map_err(|error| error.to_string()),
            // The server would send two replies, and the second one would be attributed to a later
            // call.
            Protocol::Redis | Protocol::Lines if text.contains('\n') => Err(format!(
                "the request {text:?} has several lines\n\
                 help: write a list if each line gets a reply, or else use a client program"
            )),
            _ => Ok(()),
        }
    }
}

/// Returns a request that follows a redirect.
pub(crate) fn redirected(request: &str, redirect: &Redirect) -> String {
    match &redirect.path {
        Some(path) => http::with_path(request, path),
        None => request.to_owned(),
    }
}

/// What a request needs besides its text.
pub(crate) struct Envelope<'a> {
    /// The server's port.
    pub port: u16,
    pub headers: BTreeMap<String, String>,
    pub services: &'a Services,
    /// Whether the client will read several replies.
    pub is_stream: bool,
}

/// Serialises the requests of one connection, and splits its bytes into replies.
#[derive(Clone, Debug)]
pub(crate) struct Reader {
    protocol: Protocol,
    received: Vec<u8>,
    http: http::Reader,
    grpc: modelfuzz_grpc::Connection,
    is_finished: bool,
}

impl Reader {
    pub(crate) fn new(protocol: Protocol) -> Reader {
        Reader {
            protocol,
            received: Vec::new(),
            http: http::Reader::default(),
            grpc: modelfuzz_grpc::Connection::default(),
            is_finished: false,
        }
    }

    /// Serialises a request. Only a gRPC request can be invalid.
    pub(crate) fn request(
        &mut self,
        text: &str,
        envelope: &Envelope<'_>,
    ) -> Result<Vec<u8>, RequestError> {
        Ok(match self.protocol {
            Protocol::Redis | Protocol::Lines => format!("{text}\r\n").into_bytes(),
            Protocol::Frames => {
                let length = u32::try_from(text.len()).expect("a request is shorter than 4 GiB");
                [&length.to_be_bytes(), text.as_bytes()].concat()
            }
            Protocol::Http => http::request(text, envelope.port, &envelope.headers),
            Protocol::Grpc => {
                self.grpc.send(
                    envelope.services,
                    text,
                    &envelope.headers,
                    envelope.is_stream,
                )?;
                self.grpc.take_output()
            }
        })
    }

    /// Removes the acknowledgements that the protocol owes the server.
    pub(crate) fn take_acknowledgements(&mut self) -> Vec<u8> {
        self.grpc.take_output()
    }

    /// Returns the number of buffered bytes that do not yet form a complete reply.
    pub(crate) fn unread_bytes(&self) -> usize {
        self.received.len() + self.http.body_length() + self.grpc.buffered_bytes()
    }

    pub(crate) fn add(&mut self, bytes: &[u8]) {
        self.received.extend(bytes);
    }

    /// Records that the server closed the connection, which can complete an HTTP response.
    pub(crate) fn finish(&mut self) {
        self.is_finished = true;
    }

    /// Returns whether a further request can use the connection.
    pub(crate) fn is_reusable(&self) -> bool {
        !self.is_finished && !self.http.must_close && !self.grpc.is_closing()
    }

    /// Removes the next complete reply. For a stream, each line of an HTTP body is a reply.
    pub(crate) fn next(&mut self, is_stream: bool) -> Option<Reply> {
        let (reply, length) = match self.protocol {
            Protocol::Redis => resp::reply_to_client(&self.received, is_stream)?,
            Protocol::Lines => {
                let (line, length) = line(&self.received)?;
                (Reply::from_text(line), length)
            }
            Protocol::Frames => frame(&self.received)?,
            Protocol::Http => {
                return self
                    .http
                    .next(&mut self.received, is_stream, self.is_finished);
            }
            Protocol::Grpc => {
                let reply = self.grpc.next(&mut self.received, is_stream)?;
                return Some(reply.map_or_else(Reply::from_grpc_error, Reply::new));
            }
        };

        self.received.drain(..length);
        Some(reply)
    }
}

/// Returns the first line without its terminator, and the number of bytes consumed.
fn line(bytes: &[u8]) -> Option<(String, usize)> {
    let end = bytes.iter().position(|byte| *byte == b'\n')?;

    let line = &bytes[..end];
    let line = line.strip_suffix(b"\r").unwrap_or(line);
    Some((lossless_text(line), end + 1))
}

/// Returns the first frame and its length. The text of a binary frame is hexadecimal.
fn frame(bytes: &[u8]) -> Option<(Reply, usize)> {
    let (length, rest) = bytes.split_first_chunk::<4>()?;
    let length = u32::from_be_bytes(*length) as usize;
    let content = rest.get(..length)?;

    let text = match std::str::from_utf8(content) {
        Ok(text) if !text.contains(|c: char| c.is_control() && c != '\n') => text.to_owned(),
        _ => content.iter().map(|byte| format!("{byte:02x}")).collect(),
    };

    // As a value, the byte 0x12 must differ from the text `12`.
    let reply = Reply {
        value: lossless_text(content).into(),
        ..Reply::from_text(text)
    };
    Some((reply, length + 4))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses all replies, and checks that feeding one byte at a time gives the same result.
    pub(super) fn replies(protocol: Protocol, bytes: &[u8], is_stream: bool) -> Vec<Reply> {
        let read = |size: usize| {
            let mut reader = Reader::new(protocol);
            let mut replies = Vec::new();
            for part in bytes.chunks(size) {
                reader.add(part);
                replies.extend(std::iter::from_fn(|| reader.next(is_stream)));
            }
            replies
        };

        assert_eq!(read(1), read(bytes.len()));
        read(1)
    }

    pub(super) fn texts(protocol: Protocol, bytes: &[u8]) -> Vec<String> {
        let replies = replies(protocol, bytes, false);
        replies.into_iter().map(|reply| reply.text).collect()
    }

    #[test]
    fn frames_start_with_their_length() {
        let envelope = Envelope {
            port: 1,
            headers: BTreeMap::new(),
            services: &Services::default(),
            is_stream: false,
        };
        let bytes = [
            &Reader::new(Protocol::Frames)
                .request("vote 3", &envelope)
                .unwrap()[..],
            &[0, 0, 0, 2, 0, 255],
            &[0, 0, 0, 9, b'x'],
        ];
        assert_eq!(texts(Protocol::Frames, &bytes.concat()), ["vote 3", "00ff"]);
    }

    #[test]
    fn only_a_status_classifies_a_reply() {
        let failed = |status| Reply::from_grpc_error(CallError::Failed(status, String::new()));
        assert!(failed(Status::NOT_FOUND).is_not_found());
        assert!(failed(Status::UNAVAILABLE).is_unavailable());
        assert!(failed(Status::UNAUTHENTICATED).is_unauthenticated());

        assert!(!Reply::new("UNAUTHENTICATED: a stored value".into()).is_unauthenticated());
    }

    #[test]
    fn lines_are_replies_and_errors_start_with_err() {
        assert_eq!(
            replies(Protocol::Lines, b"ok\nError: full\r\nmo", false),
            [Reply::new("ok".into()), Reply::error("Error: full".into())]
        );
    }

    #[test]
    fn different_replies_have_different_values() {
        let bodies: [&[u8]; 7] = [
            b"\xfe",
            b"\xff",
            b"ff",
            b"\x12",
            b"12",
            b"0.1",
            b"0.10000000000000000001",
        ];

        for protocol in [
            Protocol::Redis,
            Protocol::Lines,
            Protocol::Frames,
            Protocol::Http,
        ] {
            let mut seen = Vec::new();
            for body in bodies {
                let length = body.len();
                let (head, tail) = match protocol {
                    Protocol::Redis => (format!("${length}\r\n"), "\r\n"),
                    Protocol::Lines => (String::new(), "\n"),
                    Protocol::Frames => (format!("\0\0\0{}", length as u8 as char), ""),
                    Protocol::Grpc => unreachable!("its replies have types"),
                    Protocol::Http => (
                        format!("HTTP/1.1 200 OK\r\nContent-Length: {length}\r\n\r\n"),
                        "",
                    ),
                };

                let bytes = [head.as_bytes(), body, tail.as_bytes()].concat();
                let value = replies(protocol, &bytes, false).remove(0).value;
                assert!(!seen.contains(&value), "{protocol:?}: {value}");
                seen.push(value);
            }
        }
    }
}
