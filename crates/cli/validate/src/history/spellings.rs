//! Distinguishes values that would otherwise be equal in TLA+.
//!
//! TLA+ has no keywords or fractions, so `:a` and `1.5` normally become the strings `"a"` and
//! `"1.5"`, which a spec can refer to. However, a system that stores `:a` and returns `"a"` has a
//! bug. The readers therefore return such values as constants that preserve their *spelling*, and a
//! constant becomes a string only if no other value in the history has the same text.

use modelfuzz_core::trace::{Text, Value};
use modelfuzz_history::{Call, Outcome};
use modelfuzz_tla::hash::{Map, Set};

use super::records::Record;
use crate::lines::{InputError, LineError};

/// The fields that hold record metadata rather than system data.
const METADATA: [&str; 9] = [
    "type",
    "f",
    "operation",
    "outcome",
    "error",
    "exception",
    "start",
    "end",
    "time",
];

/// Returns the spelling of a value. Readers also use it for the keys of maps.
pub(super) fn spelling(value: &Value) -> Text {
    match value {
        Value::Str(text) => format!("\"{text}\"").into(),
        Value::Constant(name) => name.clone(),
        other => other.to_string().into(),
    }
}

/// Returns the text of a spelling. It is `a` for `"a"`, `:a`, `'a`, `\a` and `#tag "a"`.
fn text_of(spelling: &str) -> &str {
    match spelling.as_bytes() {
        [b'"', .., b'"'] => &spelling[1..spelling.len() - 1],
        [b':' | b'\'' | b'\\', ..] => &spelling[1..],
        [b'#', ..] => spelling
            .split_once(' ')
            .map_or(spelling, |(_, tagged)| text_of(tagged)),
        _ => spelling,
    }
}

/// The first spelling of each text in a history.
#[derive(Default)]
struct Spellings {
    of_values: Map<String, Text>,
    of_keys: Map<String, Text>,
    /// The texts of values with several spellings.
    ambiguous: Set<String>,
}

impl Spellings {
    fn add(&mut self, value: &Value) -> Result<(), LineError> {
        match value {
            Value::Str(_) | Value::Constant(_) if *value != Value::NIL => {
                let new = spelling(value);
                let first = self.of_values.entry(text_of(&new).to_owned());
                if *first.or_insert_with(|| new.clone()) != new {
                    self.ambiguous.insert(text_of(&new).to_owned());
                }
            }
            Value::Seq(items) | Value::Set(items) => {
                for item in items {
                    self.add(item)?;
                }
            }
            Value::Record(fields) => {
                for (key, field) in fields {
                    self.add_key(key)?;
                    self.add(field)?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn add_key(&mut self, key: &Text) -> Result<(), LineError> {
        let first = self.of_keys.entry(text_of(key).to_owned());
        let first = first.or_insert_with(|| key.clone());
        if first == key {
            return Ok(());
        }

        Err(LineError::new(
            format!("the map keys `{first}` and `{key}` would become the same record field"),
            "use one type for these keys, or record the maps as sets of pairs",
        ))
    }
}

/// Replaces the spellings in the records of a history.
pub(super) fn resolve(records: &mut [Record], log: &str) -> Result<(), InputError> {
    let mut spellings = Spellings::default();
    for record in records.iter_mut() {
        let is_nemesis = record
            .fields
            .iter()
            .any(|(name, value)| text_of(name) == "process" && is_nemesis(value));

        for (name, value) in &mut record.fields {
            *name = text_of(name).to_owned().into();
            if !is_nemesis && !METADATA.contains(&&**name) {
                let added = spellings.add(value);
                added.map_err(|error| error.at(log, record.line))?;
            }
        }
    }

    for record in records {
        for (name, value) in &mut record.fields {
            if METADATA.contains(&&**name) {
                simplify(value, &Set::default());
            } else {
                simplify(value, &spellings.ambiguous);
            }
        }
    }
    Ok(())
}

/// Returns whether a process is Jepsen's nemesis, in any spelling.
pub(super) fn is_nemesis(process: &Value) -> bool {
    text_of(&spelling(process)) == "nemesis"
}

/// Replaces spellings by their texts, except for the values whose text is `ambiguous`.
pub(super) fn simplify(value: &mut Value, ambiguous: &Set<String>) {
    if *value == Value::NIL {
        return;
    }

    match value {
        Value::Constant(name) if !ambiguous.contains(text_of(name)) => {
            *value = text_of(name).to_owned().into();
        }
        Value::Seq(items) | Value::Set(items) => {
            for item in items {
                simplify(item, ambiguous);
            }
        }
        Value::Record(fields) => {
            for (key, field) in fields {
                *key = text_of(key).to_owned().into();
                simplify(field, ambiguous);
            }
        }
        _ => {}
    }
}

/// Keeps `{}` and `[]` apart, which are the same function in TLA+.
///
/// A spec may compute either as a result, so `{}` becomes a constant only if the history has both,
/// and a client has passed one of them to the system.
pub(super) fn separate_empty_maps(calls: &mut [Call]) {
    let (mut arguments, mut results) = (Vec::new(), Vec::new());
    for call in calls {
        for (_, value) in &mut call.arguments {
            find_empty(value, &mut arguments);
        }
        if let Outcome::Success(result) = &mut call.outcome {
            find_empty(result, &mut results);
        }
        for item in &mut call.items {
            find_empty(&mut item.value, &mut results);
        }
    }
    if arguments.is_empty() {
        return;
    }

    let all = arguments.into_iter().chain(results);
    let (maps, lists): (Vec<_>, Vec<_>) = all.partition(|value| matches!(value, Value::Record(_)));
    if !lists.is_empty() {
        for map in maps {
            *map = Value::constant("EmptyMap");
        }
    }
}

/// Collects the empty lists and maps in a value.
fn find_empty<'v>(value: &'v mut Value, found: &mut Vec<&'v mut Value>) {
    if *value == Value::Seq(Vec::new()) || *value == Value::Record(Vec::new()) {
        return found.push(value);
    }

    match value {
        Value::Seq(items) | Value::Set(items) => {
            for item in items {
                find_empty(item, found);
            }
        }
        Value::Record(fields) => {
            for (_, field) in fields {
                find_empty(field, found);
            }
        }
        _ => {}
    }
}
