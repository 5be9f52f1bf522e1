//! The client's side of gRPC over HTTP/2 (RFC 9113), with one call at a time.
//!
//! The client opens its flow control windows fully and turns off header compression, so it needs
//! hardly any state. It does not track the server's windows, and limits the request size instead.

use std::collections::BTreeMap;

use httlib_hpack::{Decoder, Encoder};
use modelfuzz_core::trace::Value;
use prost_reflect::MethodDescriptor;

use crate::{CallError, RequestError, Services, Status, messages};

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// `SETTINGS_HEADER_TABLE_SIZE` = 0, `SETTINGS_ENABLE_PUSH` = 0, and the largest
/// `SETTINGS_INITIAL_WINDOW_SIZE`.
const OUR_SETTINGS: &[u8] = b"\0\x01\0\0\0\0\0\x02\0\0\0\0\0\x04\x7f\xff\xff\xff";

/// The increment that opens the connection's window fully.
const WINDOW: u32 = 0x7fff_ffff - 0xffff;

const FRAME_HEADER: usize = 9;
const MAX_FRAME: usize = 16_384;

/// The maximum size of a request, which is half of the server's initial window.
const MAX_REQUEST: usize = 2 * MAX_FRAME;

// Frame types.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;
const CONTINUATION: u8 = 9;

// Frame flags.
const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;
const PADDED: u8 = 8;
const PRIORITY: u8 = 0x20;

/// The error code with which the client abandons a stream.
const CANCEL: u32 = 8;

/// A message, or an error such as `NOT_FOUND: no such lease`.
pub type Reply = Result<Value, CallError>;

/// A connection to a gRPC server.
#[derive(Clone, Debug, Default)]
pub struct Connection {
    /// The number of calls so far.
    calls: u32,
    call: Option<Call>,
    output: Vec<u8>,
    has_settings: bool,
    is_closing: bool,
}

#[derive(Clone, Debug)]
struct Call {
    stream: u32,
    method: MethodDescriptor,
    /// The bytes of the messages that have not been returned.
    data: Vec<u8>,
    /// The start of a header block, and whether it ends the stream.
    headers: (Vec<u8>, bool),
    /// How the server has ended the call.
    end: Option<CallError>,
}

impl Connection {
    /// Starts a call. The previous one must have ended. If the caller will read further replies,
    /// a streaming request is left open.
    ///
    /// # Errors
    ///
    /// Fails if the request is invalid or too large.
    pub fn send(
        &mut self,
        services: &Services,
        request: &str,
        headers: &BTreeMap<String, String>,
        is_stream: bool,
    ) -> Result<(), RequestError> {
        let (method, message) = services.encode(request)?;
        if message.len() > MAX_REQUEST {
            return Err(RequestError::TooLarge {
                part: "request",
                size: message.len(),
                limit: MAX_REQUEST,
            });
        }

        if self.calls == 0 {
            self.output.extend(PREFACE);
            self.write(SETTINGS, 0, 0, OUR_SETTINGS);
            self.write(WINDOW_UPDATE, 0, 0, &WINDOW.to_be_bytes());
        }
        let stream = 2 * self.calls + 1;
        self.calls += 1;
        self.write(
            HEADERS,
            END_HEADERS,
            stream,
            &header_block(&method, headers)?,
        );

        let data = [&[0][..], &(message.len() as u32).to_be_bytes(), &message].concat();
        let stays_open = is_stream && method.is_client_streaming() && method.is_server_streaming();
        let mut frames = data.chunks(MAX_FRAME).peekable();
        while let Some(frame) = frames.next() {
            let is_end = frames.peek().is_none() && !stays_open;
            self.write(DATA, if is_end { END_STREAM } else { 0 }, stream, frame);
        }

        self.call = Some(Call {
            stream,
            method,
            data: Vec::new(),
            headers: (Vec::new(), false),
            end: None,
        });
        Ok(())
    }

    /// Removes the bytes that must go to the server, including acknowledgements.
    pub fn take_output(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.output)
    }

    /// Returns whether the connection cannot take another call.
    pub fn is_closing(&self) -> bool {
        self.is_closing
    }

    /// Returns the number of bytes in the incomplete reply.
    pub fn buffered_bytes(&self) -> usize {
        self.call
            .as_ref()
            .map_or(0, |call| call.data.len() + call.headers.0.len())
    }

    /// Consumes received bytes, and returns the next reply. In a stream, every message is a reply,
    /// and the end is an error. Otherwise, the first message is the only reply.
    pub fn next(&mut self, received: &mut Vec<u8>, is_stream: bool) -> Option<Reply> {
        if let Err(reason) = self.read_frames(received) {
            received.clear();
            self.is_closing = true;
            self.call.take()?;
            let expected = "gRPC".to_owned();
            return Some(Err(CallError::Malformed { expected, reason }));
        }

        let call = self.call.as_mut()?;
        let is_single = !call.method.is_server_streaming();
        let may_return = !is_single || call.end == Some(CallError::Ended);
        let reply = match may_return.then(|| call.next_message()).flatten() {
            Some(reply) if is_stream => return Some(reply),
            Some(reply) => reply,
            None => Err(call.end.clone()?),
        };

        if let Some(Call {
            stream, end: None, ..
        }) = self.call.take()
        {
            self.write(RST_STREAM, 0, stream, &CANCEL.to_be_bytes());
        }
        Some(reply)
    }

    fn write(&mut self, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
        self.output
            .extend(&(payload.len() as u32).to_be_bytes()[1..]);
        self.output.extend([kind, flags]);
        self.output.extend(stream.to_be_bytes());
        self.output.extend(payload);
    }

    fn read_frames(&mut self, received: &mut Vec<u8>) -> Result<(), String> {
        while let Some(&[a, b, c, kind, flags, stream @ ..]) =
            received.first_chunk::<FRAME_HEADER>()
        {
            if !self.has_settings && kind != SETTINGS {
                let start = String::from_utf8_lossy(&received[..received.len().min(30)]);
                return Err(format!("expected HTTP/2 without TLS, found {start:?}"));
            }

            let end = FRAME_HEADER + u32::from_be_bytes([0, a, b, c]) as usize;
            if received.len() < end {
                break;
            }
            let frame = Vec::from_iter(received.drain(..end).skip(FRAME_HEADER));
            self.handle(kind, flags, u32::from_be_bytes(stream), &frame)?;
        }
        Ok(())
    }

    fn handle(&mut self, kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Result<(), String> {
        match kind {
            SETTINGS if flags & ACK == 0 => {
                self.has_settings = true;
                self.write(SETTINGS, ACK, 0, &[]);
            }
            PING if flags & ACK == 0 => self.write(PING, ACK, 0, payload),
            GOAWAY => self.is_closing = true,
            _ => {}
        }

        // Frames of a cancelled stream may still arrive.
        let is_current = |call: &&mut Call| call.stream == stream && call.end.is_none();
        let Some(call) = self.call.as_mut().filter(is_current) else {
            return Ok(());
        };
        match kind {
            DATA => call.data.extend(content(flags & PADDED, payload)?),
            HEADERS => call.headers = (content(flags, payload)?.to_vec(), flags & END_STREAM != 0),
            CONTINUATION => call.headers.0.extend(payload),
            RST_STREAM => {
                let message = "the server reset the stream".to_owned();
                call.end = Some(CallError::Failed(Status::UNAVAILABLE, message));
            }
            _ => {}
        }

        if matches!(kind, HEADERS | CONTINUATION) && flags & END_HEADERS != 0 && call.headers.1 {
            call.end = Some(status(&mut call.headers.0)?);
        }
        Ok(())
    }
}

impl Call {
    fn next_message(&mut self) -> Option<Reply> {
        let [_is_compressed, length @ ..] = *self.data.first_chunk::<5>()?;
        let end = 5 + u32::from_be_bytes(length) as usize;

        let reply = messages::decode(self.method.output(), self.data.get(5..end)?);
        self.data.drain(..end);
        Some(reply)
    }
}

fn header_block(
    method: &MethodDescriptor,
    extra: &BTreeMap<String, String>,
) -> Result<Vec<u8>, RequestError> {
    let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
    let usual = [
        (":method", "POST"),
        (":scheme", "http"),
        (":path", &path),
        (":authority", "127.0.0.1"),
        ("content-type", "application/grpc"),
        ("te", "trailers"),
    ];

    let mut block = Vec::new();
    let extra = extra
        .iter()
        .map(|(name, value)| (name.as_str(), value.as_str()));
    for (name, value) in usual.into_iter().chain(extra) {
        let field = (
            name.to_lowercase().into_bytes(),
            value.as_bytes().to_vec(),
            0,
        );
        let encoded = Encoder::with_dynamic_size(0).encode(field, &mut block);
        encoded.map_err(|error| RequestError::InvalidHeader(name.to_owned(), error))?;
    }

    if block.len() > MAX_FRAME {
        return Err(RequestError::TooLarge {
            part: "header block",
            size: block.len(),
            limit: MAX_FRAME,
        });
    }
    Ok(block)
}

/// Returns a frame's payload without its padding and priority.
fn content(flags: u8, payload: &[u8]) -> Result<&[u8], String> {
    let (mut start, mut padding) = (0, 0);
    if flags & PADDED != 0 {
        (start, padding) = (1, payload.first().map_or(0, |length| usize::from(*length)));
    }
    if flags & PRIORITY != 0 {
        start += 5;
    }

    let content = payload.get(start..payload.len().saturating_sub(padding));
    content.ok_or_else(|| "a frame is shorter than its padding".to_owned())
}

/// Reads the outcome of a call from its last header block.
fn status(block: &mut Vec<u8>) -> Result<CallError, String> {
    let mut fields = Vec::new();
    let decoded = Decoder::default().decode(block, &mut fields);
    decoded.map_err(|error| format!("invalid headers: {error}"))?;

    let field = |wanted: &str| {
        let (_, value, _) = fields.iter().find(|(name, ..)| name == wanted.as_bytes())?;
        Some(percent_decoded(value))
    };
    let code = field("grpc-status").and_then(|code| code.parse().ok());

    Ok(match code.and_then(Status::from_code) {
        Some(Status::OK) => CallError::Ended,
        Some(status) => CallError::Failed(status, field("grpc-message").unwrap_or_default()),
        None => CallError::Failed(Status::UNKNOWN, "the reply has no gRPC status".to_owned()),
    })
}

fn percent_decoded(mut rest: &[u8]) -> String {
    let digit = |byte: u8| char::from(byte).to_digit(16);

    let mut bytes = Vec::new();
    while let [first, after @ ..] = rest {
        rest = after;
        if let (b'%', [high, low, after @ ..]) = (first, rest)
            && let Some((high, low)) = digit(*high).zip(digit(*low))
        {
            bytes.push((16 * high + low) as u8);
            rest = after;
        } else {
            bytes.push(*first);
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
