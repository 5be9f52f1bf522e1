//! Converts a message's `Debug` output to a value, so that messages need no other trait.

use std::any::TypeId;
use std::fmt::{self, Debug, Write};
use std::marker::PhantomData;
use std::str::Chars;

use modelfuzz_core::interned::intern;
use modelfuzz_core::node::{DEBUG_NAME, NodeId};
use modelfuzz_core::state::{MAX_DEBUG_BYTES, OMITTED};
use modelfuzz_core::trace::Value;

/// Tells our [`NodeId`] from a system's own, which may count from 1.
const OUR_NODE_ID: &str = "ModelfuzzNodeId";

/// The maximum nesting depth.
const MAX_DEPTH: usize = 32;

/// The number of characters that are read of an output that is too long. Most of the rest is a payload.
const MAX_FIRST_FIELDS: usize = 1024;

/// The room to start with, which saves growing the text and the records of most messages.
const USUAL_BYTES: usize = 256;
const USUAL_FIELDS: usize = 8;

/// Parses the output of `#[derive(Debug)]`. Any other output becomes a string.
///
/// A payload would take a hundred times its size as a value. If the output is too long, the result is therefore a record
/// of its first fields, with an [`OMITTED`] field for the rest.
pub fn from_debug<T: Debug>(message: &T) -> Value {
    as_bytes(message)
        .and_then(from_bytes)
        .unwrap_or_else(|| parse_output(message))
}

/// Returns the message if it is a `Vec<u8>`. `Any` cannot tell, because a message need not be `'static`.
fn as_bytes<T>(message: &T) -> Option<&[u8]> {
    trait Marker {
        fn is_bytes(&self) -> bool
        where
            Self: 'static;
    }

    impl<T> Marker for PhantomData<T> {
        fn is_bytes(&self) -> bool
        where
            Self: 'static,
        {
            TypeId::of::<T>() == TypeId::of::<Vec<u8>>()
        }
    }

    // SAFETY: the marker holds no data that could dangle. `Vec<u8>` has no lifetimes, so `T` is exactly
    // that type if the IDs are equal.
    unsafe {
        let marker = std::mem::transmute::<&dyn Marker, &(dyn Marker + 'static)>(&PhantomData::<T>);
        (marker.is_bytes()).then(|| (*std::ptr::from_ref(message).cast::<Vec<u8>>()).as_slice())
    }
}

/// Has the same result as [`parse_output`], unless the output may be too long.
fn from_bytes(bytes: &[u8]) -> Option<Value> {
    let numbers = bytes.iter().map(|byte| Value::Int(i64::from(*byte)));
    (bytes.len() <= MAX_DEBUG_BYTES / "255, ".len()).then(|| Value::Seq(numbers.collect()))
}

fn parse_output(message: &dyn Debug) -> Value {
    let mut output = Limited(String::with_capacity(USUAL_BYTES));
    let is_complete = {
        let _restore = RestoreName(DEBUG_NAME.replace(OUR_NODE_ID));
        write!(output, "{message:?}").is_ok()
    };

    let text = output.0;
    if let Ok(number) = text.parse() {
        return Value::Int(number);
    }
    if !is_complete {
        let start = String::from_iter(text.chars().take(MAX_FIRST_FIELDS));
        return Parser { rest: &start }.first_fields();
    }

    let mut parser = Parser { rest: &text };
    match parser.value(MAX_DEPTH) {
        Some(value) if parser.rest.is_empty() => value,
        _ => text.replace(OUR_NODE_ID, DEBUG_NAME.get()).into(),
    }
}

/// Restores [`DEBUG_NAME`], even if a message's `Debug` panics.
struct RestoreName(&'static str);

impl Drop for RestoreName {
    fn drop(&mut self) {
        DEBUG_NAME.set(self.0);
    }
}

/// A string that refuses to grow beyond [`MAX_DEBUG_BYTES`].
struct Limited(String);

impl Write for Limited {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        if self.0.len() + text.len() > MAX_DEBUG_BYTES {
            return Err(fmt::Error);
        }
        self.0.push_str(text);
        Ok(())
    }
}

struct Parser<'a> {
    rest: &'a str,
}

impl<'a> Parser<'a> {
    fn value(&mut self, depth: usize) -> Option<Value> {
        let depth = depth.checked_sub(1)?;

        if self.skip("\"") {
            return self.string();
        }
        if self.rest.starts_with("b\"") {
            return self.byte_string();
        }
        for (open, close) in [("[", "]"), ("(", ")"), ("{", "}")] {
            if self.skip(open) {
                return self.items(close, depth);
            }
        }

        let word = self.word()?;
        if self.skip("{") {
            return self.fields(word, depth);
        }
        if self.skip("(") {
            return Some(tuple_struct(word, self.items(")", depth)?));
        }

        Some(match word {
            "true" => Value::Bool(true),
            "false" => Value::Bool(false),
            "None" => Value::NIL,
            _ => word.parse().map_or_else(|_| Value::str(word), Value::Int),
        })
    }

    /// Parses the rest of a list. A map becomes a set of pairs.
    fn items(&mut self, close: &str, depth: usize) -> Option<Value> {
        let (mut items, mut pairs) = (self.leading_bytes(), Vec::new());
        while !self.skip(close) {
            let item = self.value(depth)?;
            if self.skip(":") {
                pairs.push(Value::Seq(vec![item, self.value(depth)?]));
            } else {
                items.push(item);
            }
            self.skip(",");
        }

        if pairs.is_empty() {
            return Some(Value::Seq(items));
        }
        items.is_empty().then_some(Value::Set(pairs))
    }

    /// Quickly parses the numbers of up to three digits at the start of a list, which are most of a payload.
    fn leading_bytes(&mut self) -> Vec<Value> {
        let (mut items, mut rest) = (Vec::new(), self.rest.as_bytes());
        let digit = |byte: &u8| i64::from(byte - b'0');
        loop {
            let number;
            (number, rest) = match rest {
                [a @ b'0'..=b'9', b',', b' ', rest @ ..] => (digit(a), rest),
                [a @ b'0'..=b'9', b @ b'0'..=b'9', b',', b' ', rest @ ..] => {
                    (10 * digit(a) + digit(b), rest)
                }
                [
                    a @ b'0'..=b'9',
                    b @ b'0'..=b'9',
                    c @ b'0'..=b'9',
                    b',',
                    b' ',
                    rest @ ..,
                ] => (100 * digit(a) + 10 * digit(b) + digit(c), rest),
                _ => break,
            };
            items.push(Value::Int(number));
        }

        self.rest = &self.rest[self.rest.len() - rest.len()..];
        items
    }

    /// Parses a literal such as `b"a, \xff"`, which `Bytes` prints, into a string with exactly that text.
    fn byte_string(&mut self) -> Option<Value> {
        let mut end = "b\"".len();
        loop {
            match self.rest.as_bytes().get(end)? {
                b'"' => break,
                b'\\' => end += 2,
                _ => end += 1,
            }
        }

        let literal;
        (literal, self.rest) = self.rest.split_at(end + 1);
        Some(literal.to_owned().into())
    }

    /// Parses the rest of a struct.
    fn fields(&mut self, name: &str, depth: usize) -> Option<Value> {
        let mut fields = Vec::with_capacity(USUAL_FIELDS);
        fields.push(("type".into(), Value::str(name)));
        while !self.skip("}") {
            let field = intern(self.word()?);
            if self.skip(":") {
                fields.push((field, self.value(depth)?));
            }
            self.skip(",");
        }
        Some(Value::Record(fields))
    }

    /// Parses the name and the complete fields at the start of a struct whose end is missing.
    fn first_fields(&mut self) -> Value {
        let mut fields = Vec::from_iter(self.word().map(|name| ("type".into(), Value::str(name))));

        let mut has_field = self.skip("{");
        while has_field
            && !self.skip("}")
            && let Some(name) = self.word()
        {
            self.skip(":");
            let value = self.value(MAX_DEPTH);
            has_field = value.is_some() && self.skip(",");
            fields.extend(
                value
                    .filter(|_| has_field)
                    .map(|it| (name.to_owned().into(), it)),
            );
        }

        fields.push((OMITTED.into(), Value::str("too long to show")));
        Value::Record(fields)
    }

    /// Parses the rest of a string.
    fn string(&mut self) -> Option<Value> {
        let mut characters = self.rest.chars();
        let mut text = String::new();
        loop {
            match characters.next()? {
                '"' => break,
                '\\' => text.push(unescape(&mut characters)?),
                other => text.push(other),
            }
        }

        self.rest = characters.as_str();
        Some(text.into())
    }

    /// Parses a name, a number, or a token such as `127.0.1.1:7000`.
    fn word(&mut self) -> Option<&'a str> {
        let is_delimiter =
            |byte| matches!(byte, b' ' | b',' | b'(' | b')' | b'[' | b']' | b'{' | b'}');
        let end = self.rest.bytes().position(is_delimiter);
        let word = self.rest[..end.unwrap_or(self.rest.len())].trim_end_matches(':');

        self.rest = &self.rest[word.len()..];
        (!word.is_empty()).then_some(word)
    }

    /// Skips whitespace, then `token` if it comes next.
    #[inline]
    fn skip(&mut self, token: &str) -> bool {
        self.rest = self.rest.trim_ascii_start();

        let rest = self.rest.strip_prefix(token);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }
}

/// Reads an escape sequence after its backslash.
fn unescape(characters: &mut Chars<'_>) -> Option<char> {
    Some(match characters.next()? {
        '0' => '\0',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'u' => {
            let digits = String::from_iter(characters.skip(1).take_while(|digit| *digit != '}'));
            char::from_u32(u32::from_str_radix(&digits, 16).ok()?)?
        }
        other => other,
    })
}

fn tuple_struct(name: &str, items: Value) -> Value {
    let content = match items {
        Value::Seq(mut items) if items.len() == 1 => items.remove(0),
        items => items,
    };

    match (name, content) {
        ("Some", content) => content,
        (OUR_NODE_ID, Value::Int(index @ 0..16)) => NodeId(index as u8).into(),
        (_, content) => Value::record([("type", Value::str(name)), ("value", content)]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(text: &str) -> String {
        from_debug(&format_args!("{text}")).to_string()
    }

    #[test]
    fn only_our_own_node_ids_become_nodes() {
        #[derive(Debug)]
        struct NodeId(#[expect(dead_code, reason = "it is only printed")] u64);

        let ours = super::NodeId(1);
        assert_eq!(
            from_debug(&(ours, NodeId(1))).to_string(),
            r#"<<n2, [type |-> "NodeId", value |-> 1]>>"#
        );
        assert_eq!(format!("{ours:?}"), "NodeId(1)");
    }

    #[test]
    fn a_panic_while_printing_does_not_rename_node_ids() {
        let message = || std::fmt::from_fn(|_| panic!("the message cannot be printed"));

        assert!(std::panic::catch_unwind(|| from_debug(&message())).is_err());
        assert_eq!(format!("{:?}", NodeId(1)), "NodeId(1)");
    }

    #[test]
    fn derived_output_keeps_its_structure() {
        assert_eq!(
            parsed(
                r#"Vote { term: Some(2), by: ModelfuzzNodeId(0), last: None, keys: {"a, b": true} }"#
            ),
            r#"[type |-> "Vote", term |-> 2, by |-> n1, last |-> Nil, keys |-> {<<"a, b", TRUE>>}]"#
        );
        assert_eq!(
            parsed("Ping(127.0.1.1:7, [-1])"),
            r#"[type |-> "Ping", value |-> <<"127.0.1.1:7", <<-1>>>>]"#
        );
    }

    proptest::proptest! {
        #[test]
        fn strings_are_unchanged(text in "(?s).{0,300}") {
            assert_eq!(from_debug(&text), Value::from(text));
        }
    }

    #[test]
    fn bytes_are_the_same_numbers_on_every_path() {
        let bytes = Vec::from_iter(0..=u8::MAX);
        let numbers = Value::from(bytes.clone());

        assert_eq!(as_bytes(&bytes), Some(&bytes[..]));
        assert_eq!(as_bytes(&&bytes), None);
        assert_eq!(from_debug(&bytes), numbers);
        assert_eq!(from_debug(&&bytes), numbers);
        assert_eq!(parsed("[1, 20, 3000, 4, A]"), r#"<<1, 20, 3000, 4, "A">>"#);
    }

    #[test]
    fn a_byte_string_does_not_break_its_message() {
        let literal = r#"b"a, \"}\\""#;
        assert_eq!(
            from_debug(&format_args!("Put {{ value: {literal} }}")),
            Value::record([("type", "Put".into()), ("value", literal.into())])
        );
    }

    #[test]
    fn a_large_payload_is_left_out() {
        let message = format_args!("Store {{ version: 2, bytes: {:?}, last: 1 }}", [7; 100_000]);
        assert_eq!(
            from_debug(&message).to_string(),
            r#"[type |-> "Store", version |-> 2, ... |-> "too long to show"]"#
        );
    }

    #[test]
    fn other_output_becomes_a_string() {
        for text in ["", "two words", "[1, 2)", "A { :", "(é", &"[".repeat(99)] {
            assert_eq!(parsed(text), format!("\"{text}\""));
        }
    }
}
