//! Converts the bytes on sockets to values, which appear in reports and whose kinds and numbers
//! guide the search.

use modelfuzz_core::payload::{hexadecimal, http_label};

use crate::Value;

/// The maximum string length shown in reports, in characters.
const MAX_CHARACTERS: usize = 200;

/// Returns the bytes as a string if they are text, or else their length. HTTP headers are omitted
/// to make room for the body.
pub(super) fn from_bytes(bytes: &[u8]) -> Value {
    if let Some(label) = http_label(bytes) {
        return label.into();
    }

    let is_printable = |character: char| !character.is_control() || character.is_whitespace();

    match str::from_utf8(bytes) {
        Ok(text) if text.chars().all(is_printable) => {
            String::from_iter(text.trim_end().chars().take(MAX_CHARACTERS)).into()
        }
        _ => Value::record([("bytes", Value::uint(bytes.len() as u64))]),
    }
}

/// Returns the text that reports show for these bytes and their description.
pub(super) fn label(bytes: &[u8], description: &Value) -> String {
    match description {
        Value::Str(_) => description.to_string(),
        _ => hexadecimal(bytes),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_http_headers_do_not_hide_the_body() {
        let headers = "accept: application/json\r\n".repeat(10);
        for (first_line, expected) in [
            ("PUT /replica/a HTTP/1.1", "PUT /replica/a [1,7]"),
            ("HTTP/1.1 200 OK", "HTTP 200 OK [1,7]"),
        ] {
            let message = format!("{first_line}\r\n{headers}\r\n[1,7]");
            assert_eq!(from_bytes(message.as_bytes()), Value::str(expected));
        }
    }

    #[test]
    fn binary_data_shows_only_its_length() {
        assert_eq!(from_bytes(b"set 1\r\n").to_string(), "\"set 1\"");
        assert_eq!(from_bytes(b"\x01key").to_string(), "[bytes |-> 4]");
    }
}
