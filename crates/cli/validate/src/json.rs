//! Reads JSON whose values are only compared, such as the results of calls.

use modelfuzz_core::trace::Value;
use serde_json::{Number, Value as Json};

use crate::decimal::number_text;

/// Turns the numbers of a JSON text into strings, unless they are 64-bit integers.
///
/// `serde_json` would round them, so two different values could count as equal. Its
/// `arbitrary_precision` feature would also change the code of the system under test.
pub fn quote_inexact_numbers(text: &str) -> String {
    let mut quoted = String::with_capacity(text.len());
    let mut rest = text;

    while !rest.is_empty() {
        let (token, after) = rest.split_at(token_length(rest.as_bytes()));
        rest = after;

        if is_inexact_number(token) {
            let exact = number_text(token).unwrap_or_else(|| token.to_owned());
            quoted += &format!("\"{exact}\"");
        } else {
            quoted += token;
        }
    }
    quoted
}

fn is_inexact_number(token: &str) -> bool {
    if !starts_number(token.as_bytes()[0]) || token.parse::<i64>().is_ok() {
        return false;
    }

    // An integer can be too large even for a float.
    let is_integer = token.len() > 1 && token.bytes().skip(1).all(|byte| byte.is_ascii_digit());
    is_integer || token.parse::<Number>().is_ok()
}

fn starts_number(byte: u8) -> bool {
    matches!(byte, b'-' | b'0'..=b'9')
}

/// Returns the length of the first string or number, or else of the text before it.
fn token_length(bytes: &[u8]) -> usize {
    if bytes[0] == b'"' {
        let mut end = 1;
        while end < bytes.len() && bytes[end] != b'"' {
            end += if bytes[end] == b'\\' { 2 } else { 1 };
        }
        return bytes.len().min(end + 1);
    }

    let mut all = bytes.iter().copied();
    let end = if starts_number(bytes[0]) {
        all.position(|byte| !starts_number(byte) && !matches!(byte, b'.' | b'e' | b'E' | b'+'))
    } else {
        all.position(|byte| starts_number(byte) || byte == b'"')
    };
    end.unwrap_or(bytes.len())
}

/// Converts JSON to an event's value. `null` becomes `Nil`.
pub fn from_json(json: Json) -> Value {
    match json {
        Json::Null => Value::NIL,
        Json::Bool(bool) => Value::Bool(bool),
        // TLA+ has no fractions, so they are compared as text.
        Json::Number(number) => number
            .as_i64()
            .map_or(number.to_string().into(), Value::Int),
        Json::String(text) => text.into(),
        Json::Array(items) => Value::Seq(items.into_iter().map(from_json).collect()),
        Json::Object(object) => {
            let mut fields = Vec::new();
            for (name, value) in object {
                fields.push((name.into(), from_json(value)));
            }
            Value::Record(fields)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_numbers_that_could_be_rounded_get_quotes() {
        let others = r#""\" 99999999999999999999", "ä\\", true, 1.2.3, 9223372036854775807"#;
        assert_eq!(
            quote_inexact_numbers(&format!("[{others}, -9223372036854775809, 0.50]")),
            format!(r#"[{others}, "-9223372036854775809", "0.5"]"#)
        );
    }
}
