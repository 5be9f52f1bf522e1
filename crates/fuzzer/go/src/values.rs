//! Decodes the events that `sdk/go/value.go` encodes.

use std::cell::RefCell;
use std::collections::BTreeMap;

use modelfuzz_core::lossless_text;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Event, Text, Value};

/// The maximum depth of nested values. Values in specs have only a few levels.
const MAX_DEPTH: usize = 64;

/// The maximum number of interned strings.
const MAX_NAMES: usize = 10_000;

// The first byte of an encoded value.
const TAG_FALSE: u8 = 0;
const TAG_TRUE: u8 = 1;
const TAG_INTEGER: u8 = 2;
const TAG_NODE: u8 = 3;
const TAG_CONSTANT: u8 = 4;
const TAG_STRING: u8 = 5;
const TAG_SEQ: u8 = 6;
const TAG_SET: u8 = 7;
const TAG_RECORD: u8 = 8;

thread_local! {
    /// Interned names and strings, keyed by hash. They are never freed, so that names can be
    /// compared quickly by address.
    static NAMES: RefCell<BTreeMap<u64, &'static str>> = const { RefCell::new(BTreeMap::new()) };
}

/// Decodes an event. Returns `None` if it is invalid.
pub(crate) fn event(bytes: &[u8]) -> Option<Event> {
    let mut input = Input(bytes);
    let name = input.text()?;
    let fields = input.fields(0)?;
    if !input.0.is_empty() {
        return None;
    }

    let mut event = Event::new(name);
    event.fields = fields;
    Some(event)
}

/// Decodes a value. Returns `None` if it is invalid.
pub(crate) fn value(bytes: &[u8]) -> Option<Value> {
    let mut input = Input(bytes);
    let value = input.value(0)?;
    if input.0.is_empty() {
        Some(value)
    } else {
        None
    }
}

/// Returns the FNV-1a hash of a string.
fn hash(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3)
    })
}

struct Input<'a>(&'a [u8]);

impl Input<'_> {
    fn byte(&mut self) -> Option<u8> {
        let (byte, rest) = self.0.split_first()?;
        self.0 = rest;
        Some(*byte)
    }

    /// Reads a LEB128 integer: seven bits per byte, least significant first.
    fn number(&mut self) -> Option<u64> {
        let mut value = 0;
        let mut shift = 0;
        loop {
            let byte = self.byte()?;
            value |= u64::from(byte & 0x7f).checked_shl(shift)?;
            shift += 7;
            if byte < 0x80 {
                return Some(value);
            }
        }
    }

    fn length(&mut self) -> Option<usize> {
        // Every item occupies at least one byte.
        usize::try_from(self.number()?)
            .ok()
            .filter(|length| *length <= self.0.len())
    }

    /// Reads a string, interning it in `NAMES` if possible.
    fn text(&mut self) -> Option<Text> {
        let length = self.length()?;
        let (bytes, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;

        let hash = hash(bytes);
        Some(NAMES.with_borrow_mut(|names| {
            let known = names.get(&hash).copied();
            if let Some(name) = known.filter(|name| name.as_bytes() == bytes) {
                return Text::Borrowed(name);
            }

            let name = lossless_text(bytes);
            // The hash collides with another string's, or the map is full.
            if known.is_some() || names.len() >= MAX_NAMES {
                return Text::Owned(name);
            }

            let name: &'static str = Box::leak(name.into_boxed_str());
            names.insert(hash, name);
            Text::Borrowed(name)
        }))
    }

    fn value(&mut self, depth: usize) -> Option<Value> {
        if depth > MAX_DEPTH {
            return None;
        }

        Some(match self.byte()? {
            TAG_FALSE => Value::Bool(false),
            TAG_TRUE => Value::Bool(true),
            TAG_INTEGER => {
                // The lowest bit is the sign (zigzag encoding).
                let number = self.number()?;
                Value::Int((number >> 1).cast_signed() ^ -(number & 1).cast_signed())
            }
            TAG_NODE => Value::Node(NodeId(self.byte()?)),
            TAG_CONSTANT => Value::Constant(self.text()?),
            TAG_STRING => Value::Str(self.text()?),
            TAG_SEQ => Value::Seq(self.items(depth)?),
            TAG_SET => Value::Set(self.items(depth)?),
            TAG_RECORD => Value::Record(self.fields(depth)?),
            _ => return None,
        })
    }

    fn items(&mut self, depth: usize) -> Option<Vec<Value>> {
        let length = self.length()?;
        (0..length).map(|_| self.value(depth + 1)).collect()
    }

    fn fields(&mut self, depth: usize) -> Option<Vec<(Text, Value)>> {
        let length = self.length()?;
        (0..length)
            .map(|_| Some((self.text()?, self.value(depth + 1)?)))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_decoded() {
        let event =
            event(b"\x05Store\x02\x01i\x03\x01\x01v\x06\x02\x02\x0a\x08\x01\x01t\x02\x03").unwrap();
        assert_eq!(event.to_string(), "Store(i = n2, v = <<5, [t |-> -2]>>)");
    }

    #[test]
    fn invalid_values_are_rejected() {
        let nested = [&[6, 1].repeat(70)[..], &[0]].concat();
        for bytes in [
            &b""[..],
            b"\x09",
            b"\x02",
            b"\x05\x09a",
            b"\x00\x00",
            b"\x06\xff\xff\xff\xff\x0f",
            &nested,
        ] {
            assert_eq!(value(bytes), None);
        }
    }
}
