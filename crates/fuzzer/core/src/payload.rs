//! Summarises network payloads for reports.

use crate::trace::Value;

/// The first field of a [`labelled`] description. No Rust field has this name.
const LABEL: &str = "<label>";

/// The number of bytes that [`hexadecimal`] shows.
const MAX_HEXADECIMAL: usize = 16;

/// Attaches the text that reports show instead of a message's description. The engine removes it at once, so that
/// the search, the spec and stored failures see only the description.
pub fn labelled(label: String, description: Value) -> Value {
    Value::Record(vec![(LABEL.into(), label.into()), ("".into(), description)])
}

/// Turns a [`labelled`] description into the plain one, and returns the label.
#[inline]
pub fn take_label(value: &mut Value) -> Option<String> {
    let Value::Record(fields) = value else {
        return None;
    };
    let [(name, Value::Str(label)), (_, description)] = &mut fields[..] else {
        return None;
    };
    if name != LABEL {
        return None;
    }

    let label = std::mem::take(label).into_owned();
    *value = std::mem::replace(description, Value::NIL);
    Some(label)
}

/// Shows the length and the start of binary data, as in `(3 bytes: 13 88 00)`.
pub fn hexadecimal(bytes: &[u8]) -> String {
    let unit = if bytes.len() == 1 { "byte" } else { "bytes" };
    let mut text = format!("({} {unit}:", bytes.len());
    for byte in bytes.iter().take(MAX_HEXADECIMAL) {
        let digit = |half: u8| char::from(b"0123456789abcdef"[usize::from(half)]);
        text.extend([' ', digit(byte >> 4), digit(byte & 15)]);
    }
    text + if bytes.len() > MAX_HEXADECIMAL {
        " ...)"
    } else {
        ")"
    }
}

/// Summarises a packet that starts an HTTP/1 message, as in `PUT /keys/a {"value":1}` or
/// `HTTP 404 Not Found`. Many servers write the body separately, so bare JSON is shown as well.
pub fn http_label(bytes: &[u8]) -> Option<String> {
    if bytes.starts_with(b"{\"") || bytes.starts_with(b"[{") {
        return Some(excerpt(bytes));
    }

    let mut headers = [httparse::EMPTY_HEADER; 100];
    let (mut label, head) = if bytes.starts_with(b"HTTP/") {
        let mut response = httparse::Response::new(&mut headers);
        let head = response.parse(bytes).ok()?;
        let reason = excerpt(response.reason?.as_bytes());
        (format!("HTTP {} {reason}", response.code?), head)
    } else {
        let mut request = httparse::Request::new(&mut headers);
        let head = request.parse(bytes).ok()?;

        // Without a version, `GET key ` could belong to any text protocol.
        request.version?;
        let line = format!("{} {}", request.method?, request.path?);
        (excerpt(line.as_bytes()), head)
    };

    if let httparse::Status::Complete(length) = head {
        let is_chunked = headers.iter().any(|header| {
            header.name.eq_ignore_ascii_case("transfer-encoding")
                && header.value.eq_ignore_ascii_case(b"chunked")
        });

        label.push(' ');
        if is_chunked {
            label += &excerpt(&join_chunks(&bytes[length..]));
        } else {
            label += &excerpt(&bytes[length..]);
        }
    }
    Some(label.trim_end().to_owned())
}

/// Decodes as much of a chunked body as the packet contains.
fn join_chunks(mut bytes: &[u8]) -> Vec<u8> {
    let mut body = Vec::new();
    while let Ok(httparse::Status::Complete((start, size))) = httparse::parse_chunk_size(bytes) {
        let rest = &bytes[start..];
        let (chunk, rest) = rest.split_at(rest.len().min(size as usize));
        body.extend_from_slice(chunk);
        bytes = rest.strip_prefix(b"\r\n").unwrap_or_default();
    }
    body
}

/// Returns the start of some text on a single line, or the size of binary data.
pub fn excerpt(bytes: &[u8]) -> String {
    const MAX_BYTES: usize = 200;

    let start = String::from_utf8_lossy(&bytes[..bytes.len().min(MAX_BYTES)]);
    let text = Vec::from_iter(start.split_whitespace()).join(" ");
    if text.contains(char::is_control) {
        format!("({} bytes)", bytes.len())
    } else if bytes.len() > MAX_BYTES {
        format!("{text}... ({} bytes)", bytes.len())
    } else {
        text
    }
}
