//! Shows the binary data in a message's description by its length and its first bytes.

use modelfuzz_core::payload::hexadecimal;
use modelfuzz_core::trace::{Event, SIMULATOR_EVENTS, Value};

/// A sequence of bytes looks like any other small numbers, so only a longer one is abridged.
const MAX_NUMBERS: usize = 32;

/// Returns the text that reports show for a message that was sent with this description and label.
pub fn message_text(content: &Value, label: Option<&str>) -> String {
    label.map_or_else(|| readable(content).to_string(), str::to_owned)
}

/// Returns the text that reports show for an event. Only the network's own are known to contain a message.
pub fn event_text(event: &Event) -> String {
    let mut shown = event.clone();
    if SIMULATOR_EVENTS.contains(&&*event.name) {
        for (_, value) in &mut shown.fields {
            *value = readable(value);
        }
    }
    shown.to_string()
}

/// Returns a copy of a value that is only fit for printing.
pub(crate) fn readable(value: &Value) -> Value {
    let verbatim = |text: String| Value::Constant(text.into());

    match value {
        Value::Str(text) => match byte_string(text) {
            Some(bytes)
                if bytes
                    .iter()
                    .all(|it| matches!(it, b' '..=b'~' | b'\t' | b'\n' | b'\r')) =>
            {
                verbatim(text.to_string())
            }
            Some(bytes) => verbatim(hexadecimal(&bytes)),
            None => value.clone(),
        },
        Value::Seq(items) => match items.iter().map(byte).collect::<Option<Vec<u8>>>() {
            Some(bytes) if bytes.len() > MAX_NUMBERS => verbatim(hexadecimal(&bytes)),
            _ => Value::Seq(items.iter().map(readable).collect()),
        },
        Value::Set(items) => Value::Set(items.iter().map(readable).collect()),
        Value::Record(fields) => {
            let fields = fields.iter().map(|(name, it)| (name.clone(), readable(it)));
            Value::Record(fields.collect())
        }
        _ => value.clone(),
    }
}

fn byte(value: &Value) -> Option<u8> {
    match value {
        Value::Int(number) => u8::try_from(*number).ok(),
        _ => None,
    }
}

/// Decodes a literal such as `b"a\xff"`, which is how `Bytes` describes itself.
fn byte_string(text: &str) -> Option<Vec<u8>> {
    let mut rest = text.strip_prefix("b\"")?.strip_suffix('"')?.as_bytes();
    let mut bytes = Vec::new();

    while !rest.is_empty() {
        let (byte, length) = match rest {
            [b'\\', b'x', ..] => {
                let digits = str::from_utf8(rest.get(2..4)?).ok()?;
                (u8::from_str_radix(digits, 16).ok()?, 4)
            }
            [b'\\', b'0', ..] => (0, 2),
            [b'\\', b'n', ..] => (b'\n', 2),
            [b'\\', b'r', ..] => (b'\r', 2),
            [b'\\', b't', ..] => (b'\t', 2),
            [b'\\', quoted @ b' '..=b'~', ..] => (*quoted, 2),
            [plain @ b' '..=b'~', ..] => (*plain, 1),
            _ => return None,
        };
        bytes.push(byte);
        rest = &rest[length..];
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_binary_data_is_shown_in_hexadecimal() {
        let message = Value::record([
            ("packet", r#"b"\x13\x88\0\"\xff""#.into()),
            ("text", r#"b"get \"a\"\n""#.into()),
            ("terms", vec![1, 2].into()),
            ("payload", vec![171; 40].into()),
        ]);

        let payload = format!("(40 bytes:{} ...)", " ab".repeat(16));
        assert_eq!(
            readable(&message).to_string(),
            format!(
                r#"[packet |-> (5 bytes: 13 88 00 22 ff), text |-> b"get \"a\"\n", terms |-> <<1, 2>>, payload |-> {payload}]"#
            )
        );
    }
}
