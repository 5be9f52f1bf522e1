//! Decodes the records that a library writes as 64-bit words: events, states, messages, disk
//! writes and call outcomes.
//!
//! `sdk/c/modelfuzz.h` documents the format. Names are encoded as line numbers in the library's
//! schema.

use std::fmt;

use modelfuzz_core::interned::permanent;
use modelfuzz_core::lossless_text;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::observation;
use modelfuzz_core::operation::Declaration;
use modelfuzz_core::trace::{Event, OBSERVATION, Text, Value};

/// The maximum depth of nested values. Values in specs have only a few levels.
const MAX_DEPTH: usize = 64;

// The kinds of record.
const EVENT: u16 = 1;
const SEND: u16 = 2;
const SEND_AFTER_SYNC: u16 = 3;
const WROTE: u16 = 4;
const SUCCEEDED: u16 = 5;
const FAILED: u16 = 6;
const GAVE_UP: u16 = 7;
const STREAMED: u16 = 8;
const STATE: u16 = 9;

/// The line types in a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Declares {
    /// An event.
    Event,
    /// An observation: an event for the oracles that need no spec.
    Observation,
    /// A constant, string or record field. [`Declaration`] lines also count as names, so that every
    /// line has a number.
    Name,
}

/// A schema line. Its strings are never freed, because libraries are never unloaded and comparing
/// names by address is fast.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Line {
    pub(super) declares: Declares,
    pub(super) name: &'static str,
    pub(super) fields: Vec<&'static str>,
}

/// The error for an invalid line in a schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SchemaError {
    /// The line number, starting at 1.
    pub line: usize,
    /// The text of the line.
    pub text: String,
}

impl fmt::Display for SchemaError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "invalid line {} of mf_schema `{}`: ",
            self.line, self.text
        )?;

        if self.text.trim_start().starts_with(OBSERVATION) {
            return f.write_str("expected the name of an observation, such as `Applied`");
        }
        f.write_str(
            "expected `event NAME FIELD ...`, `observe NAME FIELD ...`, `name NAME`, \
             `operation NAME ARGUMENT=DOMAIN ...` or `api SPEC`",
        )
    }
}

impl std::error::Error for SchemaError {}

pub(super) fn parse_schema(text: &str) -> Result<Vec<Line>, SchemaError> {
    let text = permanent(text);

    let mut lines = Vec::new();
    for (index, text) in text.lines().enumerate() {
        let Some(line) = parse_line(text) else {
            return Err(SchemaError {
                line: index + 1,
                text: text.to_owned(),
            });
        };
        lines.push(line);
    }
    Ok(lines)
}

/// Returns whether a schema line is part of the library's [`Declaration`].
pub(super) fn is_declaration(line: &str) -> bool {
    let keyword = line.split_ascii_whitespace().next();
    keyword.is_some_and(Declaration::is_keyword)
}

fn parse_line(line: &'static str) -> Option<Line> {
    let mut words = line.split_ascii_whitespace();
    let keyword = words.next()?;
    let mut name = words.next()?;
    let fields: Vec<&str> = words.collect();

    let declares = match keyword {
        "event" => Declares::Event,
        // No oracle would see a misspelled observation, so the run would miss failures.
        "observe" if observation::exists(name) => Declares::Observation,
        "name" if fields.is_empty() => Declares::Name,
        _ if is_declaration(line) => Declares::Name,
        _ => return None,
    };
    if declares == Declares::Observation {
        name = permanent(&format!("{OBSERVATION}{name}"));
    }

    Some(Line {
        declares,
        name,
        fields,
    })
}

/// Something that a node did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Record<'a> {
    /// The node reported an event.
    Event(Event),
    /// The node sent a message. The message is the first `length` bytes of `words`.
    Send {
        to: NodeId,
        words: &'a [u64],
        length: u32,
        /// Whether the message waits until the sender's disk is synced.
        synced: bool,
    },
    /// The node reported its state.
    State(Value),
    /// The node wrote to its disk.
    Wrote,
    /// The call with this number succeeded.
    Succeeded(u64, Value),
    /// The call with this number failed.
    Failed(u64, String),
    /// The outcome of the call with this number is unknown because of an error.
    GaveUp(u64, String),
    /// The call with this number streamed an item.
    Streamed(u64, Value),
}

/// Decodes records.
pub(super) struct Reader<'a> {
    words: &'a [u64],
    names: &'a [Line],
}

impl<'a> Reader<'a> {
    pub(super) fn new(words: &'a [u64], names: &'a [Line]) -> Reader<'a> {
        Reader { words, names }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    /// Decodes the next record and the node that wrote it.
    pub(super) fn record(&mut self) -> Result<(NodeId, Record<'a>), String> {
        // From the least significant bit up, the header holds the body length in words (32 bits),
        // the kind (16), the node (8) and a message's receiver (8).
        let head = self.next()?;
        let [.., kind_low, kind_high, node, to] = head.to_le_bytes();
        let length = (head & 0xffff_ffff) as usize;

        let Some((body, rest)) = self.words.split_at_checked(length) else {
            let left = self.words.len();
            return Err(format!(
                "a record has {length} words, but only {left} are left"
            ));
        };
        self.words = rest;

        let mut inner = Reader::new(body, self.names);
        let record = match u16::from_le_bytes([kind_low, kind_high]) {
            EVENT => Record::Event(inner.event()?),
            SEND => inner.message(NodeId(to), false)?,
            SEND_AFTER_SYNC => inner.message(NodeId(to), true)?,
            STATE => Record::State(inner.value(0)?),
            WROTE => Record::Wrote,
            SUCCEEDED => Record::Succeeded(inner.next()?, inner.result()?),
            FAILED => Record::Failed(inner.next()?, inner.error()?),
            GAVE_UP => Record::GaveUp(inner.next()?, inner.error()?),
            STREAMED => Record::Streamed(inner.next()?, inner.value(0)?),
            kind => return Err(format!("unknown record kind {kind}")),
        };

        match inner.words.len() {
            0 => Ok((NodeId(node), record)),
            left => Err(format!(
                "{left} unexpected words at the end of {}",
                describe(&record)
            )),
        }
    }

    /// Decodes an event: its line in the schema, then one value for each field of this line.
    fn event(&mut self) -> Result<Event, String> {
        let number = self.next()?;
        let line = self.line(number)?;
        if line.declares == Declares::Name {
            return Err(format!(
                "`{}` is used as an event, but the schema declares a name",
                line.name
            ));
        }

        let mut event = Event::new(line.name);
        event.fields = Vec::with_capacity(line.fields.len());
        for field in &line.fields {
            let value = self
                .value(0)
                .map_err(|message| format!("{message}, in field {field} of {}", line.name))?;
            event.fields.push(((*field).into(), value));
        }

        let is_call = line.declares == Declares::Observation && event.name == "observe Called";
        if is_call && !matches!(event.field("operation"), Some(Value::Str(_))) {
            return Err(format!(
                "no operation in {event}: expected an `operation` field with a string such as \"get\""
            ));
        }
        Ok(event)
    }

    /// Decodes a message: its length in bytes, then the bytes, padded to whole words.
    fn message(&mut self, to: NodeId, synced: bool) -> Result<Record<'a>, String> {
        let length = self.next()?;
        let words = std::mem::take(&mut self.words);

        match u32::try_from(length) {
            Ok(length) if (length as usize).div_ceil(8) == words.len() => Ok(Record::Send {
                to,
                words,
                length,
                synced,
            }),
            _ => Err(format!(
                "a message of {length} bytes has {} words",
                words.len()
            )),
        }
    }

    /// Decodes the result of a call, which may be missing.
    fn result(&mut self) -> Result<Value, String> {
        if self.is_empty() {
            return Ok(Value::NIL);
        }
        self.value(0)
    }

    fn error(&mut self) -> Result<String, String> {
        Ok(match self.value(0)? {
            Value::Str(text) => text.into_owned(),
            other => other.to_string(),
        })
    }

    /// Decodes a string of `length` bytes, which are padded to whole words.
    fn text(&mut self, length: u64) -> Result<String, String> {
        let left = self.words.len();
        if length.div_ceil(8) > left as u64 {
            return Err(format!(
                "a string has {length} bytes, but only {left} words are left"
            ));
        }

        let length = length as usize;
        let (words, rest) = self.words.split_at(length.div_ceil(8));
        self.words = rest;

        let bytes = Vec::from_iter(words.iter().flat_map(|word| word.to_ne_bytes()));
        Ok(lossless_text(&bytes[..length]))
    }

    /// Decodes the next value, which is nested in `depth` others.
    pub(super) fn value(&mut self, depth: usize) -> Result<Value, String> {
        if depth > MAX_DEPTH {
            return Err(format!(
                "a value is nested more than {MAX_DEPTH} levels deep"
            ));
        }

        // The lowest byte is the kind of the value. The other bytes hold a number.
        let tag = self.next()?;
        let number = tag >> 8;
        match tag & 0xff {
            0 => Ok(Value::Bool(number != 0)),
            1 => Ok(Value::Int(self.next()?.cast_signed())),
            2 => u8::try_from(number)
                .map(|node| Value::Node(NodeId(node)))
                .map_err(|_| format!("invalid node {number}")),
            3 => Ok(Value::Constant(self.name(number)?)),
            4 => Ok(Value::Str(self.name(number)?)),
            5 => Ok(Value::Seq(self.items(number, depth)?)),
            6 => Ok(Value::Set(self.items(number, depth)?)),
            7 => Ok(Value::Record(self.fields(number, depth)?)),
            8 => Ok(self.text(number)?.into()),
            9 => Ok(Value::NIL),
            kind => Err(format!("unknown value kind {kind}")),
        }
    }

    // Preallocate the vectors, because every event passes through here.
    fn items(&mut self, count: u64, depth: usize) -> Result<Vec<Value>, String> {
        let count = self.count(count)?;
        let mut items = Vec::with_capacity(count);
        for _ in 0..count {
            items.push(self.value(depth + 1)?);
        }
        Ok(items)
    }

    fn fields(&mut self, count: u64, depth: usize) -> Result<Vec<(Text, Value)>, String> {
        let count = self.count(count)?;
        let mut fields = Vec::with_capacity(count);
        for _ in 0..count {
            let number = self.next()?;
            fields.push((self.name(number)?, self.value(depth + 1)?));
        }
        Ok(fields)
    }

    /// Validates an element count, given that every value takes at least one word.
    fn count(&self, count: u64) -> Result<usize, String> {
        let left = self.words.len();
        if count > left as u64 {
            return Err(format!(
                "{count} values are declared, but only {left} words are left"
            ));
        }
        Ok(count as usize)
    }

    fn name(&self, number: u64) -> Result<Text, String> {
        self.line(number).map(|line| line.name.into())
    }

    fn line(&self, number: u64) -> Result<&'a Line, String> {
        let lines = self.names.len();
        if number >= lines as u64 {
            return Err(format!(
                "unknown name {number}: the schema has {lines} lines, starting at 0"
            ));
        }
        Ok(&self.names[number as usize])
    }

    fn next(&mut self) -> Result<u64, String> {
        let Some((word, rest)) = self.words.split_first() else {
            return Err("the record ends too early".to_owned());
        };
        self.words = rest;
        Ok(*word)
    }
}

fn describe(record: &Record<'_>) -> String {
    match record {
        Record::Event(event) => format!("the event {}", event.name),
        Record::Send { .. } => "a message".to_owned(),
        Record::State(_) => "MF_STATE".to_owned(),
        Record::Wrote => "MF_WROTE".to_owned(),
        Record::Succeeded(call, _) | Record::Failed(call, _) | Record::GaveUp(call, _) => {
            format!("the outcome of call {call}")
        }
        Record::Streamed(call, _) => format!("an item of call {call}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_library_that_starts_again_needs_no_more_memory_for_its_schema() {
        let addresses = || {
            let lines = parse_schema("event Step i\nobserve Applied node").unwrap();
            Vec::from_iter(lines.iter().map(|line| line.name.as_ptr()))
        };
        assert_eq!(addresses(), addresses());
    }

    #[test]
    fn a_schema_declares_events_observations_and_names() {
        let lines =
            parse_schema("event Timeout i term\nobserve Applied node index\nname Nil\n").unwrap();

        assert_eq!(lines.len(), 3);
        assert_eq!(
            (lines[0].name, lines[0].fields.as_slice()),
            ("Timeout", ["i", "term"].as_slice())
        );
        assert_eq!(
            (lines[1].declares, lines[1].name),
            (Declares::Observation, "observe Applied")
        );
        assert_eq!((lines[2].declares, lines[2].name), (Declares::Name, "Nil"));
    }

    #[test]
    fn errors_name_the_invalid_line_of_a_schema() {
        for text in [
            "event A\nevnt B",
            "event A\nname B c",
            "event A\nevent",
            "event A\nobserve Aplied node",
        ] {
            let message = parse_schema(text).unwrap_err().to_string();
            assert!(
                message.starts_with("invalid line 2 of mf_schema `"),
                "{text}"
            );
        }

        assert!(parse_schema("event A\n").is_ok());
    }

    fn decode(words: &[u64]) -> Result<Vec<String>, String> {
        let names = parse_schema("event Timeout i log\nname Nil\nname term").unwrap();
        let mut reader = Reader::new(words, &names);

        let mut records = Vec::new();
        while !reader.is_empty() {
            records.push(match reader.record()?.1 {
                Record::Event(event) => event.to_string(),
                Record::Send {
                    to,
                    words,
                    length,
                    synced,
                } => format!("to {to}: {words:?} {length} {synced}"),
                Record::Wrote => "wrote".to_owned(),
                outcome => format!("{outcome:?}"),
            });
        }
        Ok(records)
    }

    #[test]
    fn values_of_every_kind_are_decoded() {
        let mut words = vec![
            1 << 32 | 10,
            0,
            1 << 8 | 2,
            2 << 8 | 5,
            1 << 8,
            1 << 8 | 7,
            2,
            2 << 8 | 6,
            1,
            3,
            1 << 8 | 3,
        ];
        assert_eq!(
            decode(&words).unwrap(),
            ["Timeout(i = n2, log = <<TRUE, [term |-> {3, Nil}]>>)"]
        );

        words[0] += 1;
        words.push(0);
        assert_eq!(
            decode(&words).unwrap_err(),
            "1 unexpected words at the end of the event Timeout"
        );
    }

    #[test]
    fn messages_and_writes_are_decoded_in_order() {
        let words = [
            4 << 32,
            1 << 56 | 2 << 32 | 3,
            9,
            7,
            8,
            2 << 56 | 3 << 32 | 1,
            0,
        ];
        assert_eq!(
            decode(&words).unwrap(),
            ["wrote", "to n2: [7, 8] 9 false", "to n3: [] 0 true"]
        );
    }

    #[test]
    fn invalid_records_are_errors() {
        let cases: [(&[u64], &str); 10] = [
            (&[99 << 32], "unknown record kind 99"),
            (
                &[1 << 32 | 2, 0],
                "a record has 2 words, but only 1 are left",
            ),
            (
                &[1 << 32 | 1, 7],
                "unknown name 7: the schema has 3 lines, starting at 0",
            ),
            (
                &[1 << 32 | 1, 1],
                "`Nil` is used as an event, but the schema declares a name",
            ),
            (
                &[1 << 32 | 1, 0],
                "the record ends too early, in field i of Timeout",
            ),
            (
                &[1 << 32 | 2, 0, 99],
                "unknown value kind 99, in field i of Timeout",
            ),
            (
                &[1 << 32 | 2, 0, u64::MAX << 8 | 5],
                "72057594037927935 values are declared, but only 0 words are left, \
                 in field i of Timeout",
            ),
            (&[2 << 32 | 2, 99, 0], "a message of 99 bytes has 1 words"),
            (
                &[6 << 32 | 3, 1, 9 << 8 | 8, 0],
                "a string has 9 bytes, but only 1 words are left",
            ),
            (
                &[5 << 32 | 3, 7, 9, 9],
                "1 unexpected words at the end of the outcome of call 7",
            ),
        ];

        for (words, message) in cases {
            assert_eq!(decode(words).unwrap_err(), message);
        }

        let deep: Vec<u64> = [1 << 32 | 101, 0]
            .into_iter()
            .chain([1 << 8 | 5; 100])
            .collect();
        assert_eq!(
            decode(&deep).unwrap_err(),
            "a value is nested more than 64 levels deep, in field i of Timeout"
        );
    }

    #[test]
    fn an_operation_must_be_a_string() {
        let names = parse_schema("observe Called operation\nname get").unwrap();
        let call = |word: u64| Reader::new(&[0, word], &names).event();

        assert!(call(1 << 8 | 4).is_ok());
        let message = call(1 << 8).unwrap_err();
        assert!(message.starts_with("no operation in"), "{message}");
    }
}
