//! Writes HTTP/1.1 requests and parses responses (RFC 9112).

use std::collections::BTreeMap;

use httparse::Status;
use modelfuzz_core::lossless_text;

use super::{Redirect, Reply, line};
use crate::workload::values;

/// The maximum number of headers in a reply.
const MAX_HEADERS: usize = 100;

/// The methods whose replies have a body.
const METHODS: [&str; 5] = ["GET", "POST", "PUT", "DELETE", "PATCH"];

/// Splits the text of a request into the method, the path and the body.
fn split(text: &str) -> [&str; 3] {
    let mut rest = text.trim();
    let [method, path] = [(); 2].map(|()| {
        let (word, after) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
        rest = after.trim_start();
        word
    });
    [method, path, rest]
}

pub(super) fn check_request(text: &str) -> Result<(), String> {
    let [method, path, _] = split(text);
    if METHODS.contains(&method) && path.starts_with(['/', '{']) {
        return Ok(());
    }

    Err(format!(
        "invalid request `{text}`: expected one of {}, a path and an optional body, as in `PUT \
         /keys/a 1`",
        METHODS.join(", ")
    ))
}

pub(super) fn with_path(text: &str, path: &str) -> String {
    let [method, _, body] = split(text);
    format!("{method} {path} {body}")
}

/// Serialises a request. `headers` extend or override the defaults.
pub(super) fn request(text: &str, port: u16, headers: &BTreeMap<String, String>) -> Vec<u8> {
    let [method, path, body] = split(text);

    let mut usual = vec![("Host", format!("127.0.0.1:{port}"))];
    if body.starts_with(['{', '[']) {
        usual.push(("Content-Type", "application/json".to_owned()));
    } else if !body.is_empty() {
        // curl sends the same type.
        usual.push((
            "Content-Type",
            "application/x-www-form-urlencoded".to_owned(),
        ));
    }
    usual.retain(|(name, _)| !headers.keys().any(|own| own.eq_ignore_ascii_case(name)));

    let mut request = format!("{method} {path} HTTP/1.1\r\n");
    for (name, value) in usual {
        request += &format!("{name}: {value}\r\n");
    }
    for (name, value) in headers {
        request += &format!("{name}: {value}\r\n");
    }
    request += &format!("Content-Length: {}\r\n\r\n{body}", body.len());
    request.into_bytes()
}

/// The part of a body that has not arrived yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rest {
    /// This number of bytes.
    Bytes(usize),
    /// Chunked transfer encoding.
    Chunks,
    /// Everything until the server closes the connection.
    UntilClosed,
}

/// A reply whose headers have arrived.
#[derive(Clone, Debug)]
struct Response {
    status: u16,
    location: Option<String>,
    body: Vec<u8>,
    rest: Rest,
}

/// Parses the replies of one connection.
#[derive(Clone, Debug, Default)]
pub(super) struct Reader {
    current: Option<Response>,
    /// Whether the server has announced that it will close the connection, or has sent invalid
    /// bytes.
    pub must_close: bool,
}

impl Reader {
    /// Consumes received bytes, and returns the next reply if it is complete. Bytes that are not
    /// HTTP become an error.
    pub(super) fn next(
        &mut self,
        received: &mut Vec<u8>,
        is_stream: bool,
        is_closed: bool,
    ) -> Option<Reply> {
        self.try_next(received, is_stream, is_closed)
            .unwrap_or_else(|error| {
                received.clear();
                self.current = None;
                self.must_close = true;
                Some(Reply::error(format!("the reply is not HTTP: {error}")))
            })
    }

    /// Returns the number of bytes in the body of the incomplete reply.
    pub(super) fn body_length(&self) -> usize {
        self.current
            .as_ref()
            .map_or(0, |response| response.body.len())
    }

    fn try_next(
        &mut self,
        received: &mut Vec<u8>,
        is_stream: bool,
        is_closed: bool,
    ) -> Result<Option<Reply>, String> {
        // A status such as `100 Continue` is not the reply.
        while self.current.as_ref().is_none_or(|head| head.status < 200) {
            self.current = self.read_head(received)?;
            if self.current.is_none() {
                return Ok(None);
            }
        }

        let response = self.current.as_mut().expect("the loop has read a head");
        response.read_body(received)?;

        if is_stream && response.status < 300 {
            while let Some((line, length)) = line(&response.body) {
                response.body.drain(..length);
                if !line.trim().is_empty() {
                    return Ok(Some(response.reply(&line)));
                }
            }
            // The remainder is not a complete line, so it may be a partial item.
            return Ok(None);
        }

        if response.rest != Rest::Bytes(0) && !(response.rest == Rest::UntilClosed && is_closed) {
            return Ok(None);
        }
        let reply = response.reply(&lossless_text(&response.body));
        self.current = None;
        Ok(Some(reply))
    }

    fn read_head(&mut self, received: &mut Vec<u8>) -> Result<Option<Response>, String> {
        let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
        let mut head = httparse::Response::new(&mut headers);
        let Status::Complete(length) = head.parse(received).map_err(|error| error.to_string())?
        else {
            return Ok(None);
        };

        let header = |name: &str| {
            let mut headers = head.headers.iter();
            let found = headers.find(|header| header.name.eq_ignore_ascii_case(name))?;
            Some(String::from_utf8_lossy(found.value).trim().to_owned())
        };
        let has = |name, word| header(name).is_some_and(|text| text.to_lowercase().contains(word));

        let status = head.code.expect("a complete head has a status");
        let rest = if matches!(status, 204 | 304) {
            Rest::Bytes(0)
        } else if has("Transfer-Encoding", "chunked") {
            Rest::Chunks
        } else if let Some(length) = header("Content-Length") {
            Rest::Bytes(length.parse().map_err(|_| "invalid Content-Length")?)
        } else {
            Rest::UntilClosed
        };

        self.must_close |= head.version == Some(0) || has("Connection", "close");
        let location = header("Location");
        received.drain(..length);
        Ok(Some(Response {
            status,
            location,
            body: Vec::new(),
            rest,
        }))
    }
}

impl Response {
    /// Moves the bytes of the body out of the received bytes.
    fn read_body(&mut self, received: &mut Vec<u8>) -> Result<(), String> {
        match self.rest {
            Rest::Bytes(missing) => {
                let length = missing.min(received.len());
                self.body.extend(received.drain(..length));
                self.rest = Rest::Bytes(missing - length);
            }
            Rest::UntilClosed => self.body.append(received),
            Rest::Chunks => while self.read_chunk(received)? {},
        }
        Ok(())
    }

    /// Moves one complete chunk. Returns whether a further chunk may follow.
    fn read_chunk(&mut self, received: &mut Vec<u8>) -> Result<bool, String> {
        let size = httparse::parse_chunk_size(received).map_err(|error| error.to_string())?;
        let Status::Complete((start, size)) = size else {
            return Ok(false);
        };

        if size == 0 {
            // Trailers and an empty line follow the last chunk.
            let mut end = start;
            while let Some((line, length)) = line(&received[end..]) {
                end += length;
                if line.is_empty() {
                    received.drain(..end);
                    self.rest = Rest::Bytes(0);
                    break;
                }
            }
            return Ok(false);
        }

        // A line ending follows the data.
        if ((received.len() - start) as u64) < size.saturating_add(2) {
            return Ok(false);
        }
        let end = start + size as usize;
        self.body.extend(&received[start..end]);
        received.drain(..end + 2);
        Ok(true)
    }

    fn reply(&self, body: &str) -> Reply {
        let body = body.trim();
        Reply {
            text: format!("{} {body}", self.status).trim_end().to_owned(),
            value: values::parse_json(body).unwrap_or_else(|| body.to_owned().into()),
            is_error: self.status >= 300,
            status: Some(self.status),
            grpc_status: None,
            redirect: self.redirect(),
        }
    }

    /// Parses a location such as `http://127.0.0.1:7002/keys/a`.
    fn redirect(&self) -> Option<Redirect> {
        // Status 303 means that the request took effect.
        if !matches!(self.status, 301 | 302 | 307 | 308) {
            return None;
        }

        let address = self.location.as_ref()?.strip_prefix("http://")?;
        let (authority, path) = address.split_once('/').unwrap_or((address, ""));
        let (host, port) = authority.rsplit_once(':').unwrap_or((authority, "80"));
        Some(Redirect {
            host: host.to_owned(),
            port: port.parse().ok()?,
            preface: None,
            path: Some(format!("/{path}")),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::protocol::tests::{replies, texts};
    use crate::workload::protocol::{Protocol, Reader};

    #[test]
    fn a_request_has_a_length_and_a_type() {
        let headers = BTreeMap::from([("host".to_owned(), "db".to_owned())]);
        assert_eq!(
            String::from_utf8(request("POST /put\n {\"a\": 1}\n", 7001, &headers)).unwrap(),
            "POST /put HTTP/1.1\r\nContent-Type: application/json\r\nhost: db\r\n\
             Content-Length: 8\r\n\r\n{\"a\": 1}"
        );
    }

    #[test]
    fn a_body_ends_with_its_length_or_its_last_chunk() {
        let bytes = b"HTTP/1.1 100 Continue\r\n\r\n\
            HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nab\
            HTTP/1.1 204 No Content\r\n\r\n\
            HTTP/1.1 503 Busy\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nc\r\n2\r\nde\r\n0\r\nA: b\r\n\r\n\
            HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nshort";
        assert_eq!(texts(Protocol::Http, bytes), ["200 ab", "204", "503 cde"]);
    }

    #[test]
    fn only_a_body_without_a_length_ends_with_the_connection() {
        for (length, expected) in [("", Some("200 ab")), ("Content-Length: 3\r\n", None)] {
            let mut reader = Reader::new(Protocol::Http);
            reader.add(format!("HTTP/1.0 200 OK\r\n{length}\r\nab").as_bytes());
            assert_eq!(reader.next(false), None);

            reader.finish();
            assert_eq!(
                reader.next(false).map(|reply| reply.text).as_deref(),
                expected
            );
        }
    }

    #[test]
    fn each_line_of_a_stream_is_a_reply() {
        let bytes = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n\
                      6\r\n[1]\n\n[\r\n5\r\n2]\n[3\r\n";
        let values = replies(Protocol::Http, bytes, true).into_iter();
        assert_eq!(
            Vec::from_iter(values.map(|reply| reply.value.to_string())),
            ["<<1>>", "<<2>>"]
        );
    }

    #[test]
    fn other_bytes_are_an_error() {
        let mut reader = Reader::new(Protocol::Http);
        reader.add(b"-ERR unknown command\r\n");

        let reply = reader.next(false).unwrap();
        assert!(reply.is_error && reply.text.starts_with("the reply is not HTTP"));
        assert!(!reader.is_reusable());
    }
}
