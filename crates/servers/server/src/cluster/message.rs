//! Messages between servers, as they appear in events.

use modelfuzz_core::payload::http_label;
use modelfuzz_core::trace::Value;

use crate::cluster::network::Packet;

/// The maximum length of a message in an event, in characters.
const MAX_LENGTH: usize = 32;

/// Describes a packet by its words. Numbers are omitted so that messages of the same kind look the
/// same.
pub(crate) fn describe(packet: &Packet) -> Value {
    match packet {
        Packet::Connect { .. } => Value::str("connect"),
        Packet::Finish | Packet::Close => Value::str("close"),
        Packet::Reset => Value::str("reset"),
        Packet::Probe => Value::str("probe"),
        Packet::Data(bytes) | Packet::Datagram { bytes, .. } => {
            words(bytes).map_or(Value::str("data"), Value::from)
        }
    }
}

/// Returns the text of a packet for reports, unless its words describe the packet well.
pub(crate) fn label(packet: &Packet) -> Option<String> {
    let (Packet::Data(bytes) | Packet::Datagram { bytes, .. }) = packet else {
        return None;
    };

    if let Some(label) = http_label(bytes) {
        return Some(label);
    }

    let mut start = bytes.iter().take(2 * MAX_LENGTH);
    let is_binary = start.any(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace());
    let length = bytes.len();
    match words(bytes) {
        Some(words) if is_binary => Some(format!("{length} bytes that contain {words:?}")),
        Some(_) => None,
        None if !is_binary && length <= MAX_LENGTH && bytes.is_ascii() => {
            Some(format!("\"{}\"", bytes.escape_ascii()))
        }
        None if length == 1 => Some("1 byte".to_owned()),
        None => Some(format!("{length} bytes")),
    }
}

/// Returns the first words of a message, separated by spaces.
fn words(bytes: &[u8]) -> Option<String> {
    let mut text = String::new();
    for word in bytes.split(|byte| !byte.is_ascii_alphabetic() && !b"_-.".contains(byte)) {
        // Skip single letters, which occur by chance in binary data.
        if word.len() < 2 || !word.iter().any(u8::is_ascii_alphabetic) {
            continue;
        }
        if text.len() + word.len() >= MAX_LENGTH {
            break;
        }

        if !text.is_empty() {
            text.push(' ');
        }
        text.push_str(&String::from_utf8_lossy(word));
    }

    (!text.is_empty()).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_show_the_size_of_a_binary_message() {
        let label = |bytes: &[u8]| label(&Packet::Data(bytes.to_vec()));

        assert_eq!(label(b"\0\x01").unwrap(), "2 bytes");
        assert_eq!(label(b"\x03key").unwrap(), "4 bytes that contain \"key\"");
        assert_eq!(label(b"17\n").unwrap(), r#""17\n""#);
        assert_eq!(label(b"PING\r\n"), None);
    }

    #[test]
    fn reports_show_the_method_path_status_and_body_of_http_messages() {
        for (packet, expected) in [
            (
                "PUT /a?b=1 HTTP/1.1\r\nHost: n1\r\n\r\nx\n1",
                "PUT /a?b=1 x 1",
            ),
            ("GET / HTTP/1.1\r\nHo", "GET /"),
            ("POST /raft HTTP/1.1\r\n\r\n\x1b[2J", "POST /raft (4 bytes)"),
            ("HTTP/1.0 404 Not Found\r\n\r\n", "HTTP 404 Not Found"),
            (
                "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n9\r\nbc",
                "HTTP 200 OK abc",
            ),
            ("{\"term\": 7}\n", "{\"term\": 7}"),
        ] {
            assert_eq!(label(&Packet::Data(packet.into())).unwrap(), expected);
        }
        assert_eq!(http_label(b"GET key "), None);
    }

    #[test]
    fn messages_of_the_same_kind_look_the_same() {
        let message = |number: u32| {
            let text = format!("*3\r\n$8\r\nREPLCONF\r\n$3\r\nACK\r\n${number}\r\n");
            describe(&Packet::Data(text.into_bytes())).to_string()
        };
        assert_eq!(message(1), "\"REPLCONF ACK\"");
        assert_eq!(message(1), message(20_000));
        assert_eq!(
            describe(&Packet::Data(vec![0, 1, 2])).to_string(),
            "\"data\""
        );
    }
}
