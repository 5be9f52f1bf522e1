//! Summarises network payloads for reports.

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
