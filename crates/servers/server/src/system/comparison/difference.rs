//! Finds and describes the differences between two answers.
//!
//! ```text
//! --- n1
//! +++ n2
//! - .members[2].peerURLs[0]: "http://127.0.1.3:2380"
//! + .members[2].peerURLs[0]: "http://127.0.1.1:2390"
//! ```

use std::collections::BTreeSet;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::system::StableCheck;
use modelfuzz_core::trace::{Fields, Value};

use crate::workload::client::{Answer, Read};
use crate::workload::values;

/// The number of differences that a report shows.
const MAX_SHOWN: usize = 8;

/// Two answers to one read that should be equal.
#[derive(Debug)]
pub(super) struct Disagreement {
    pub read: Read,
    sides: [(NodeId, Answer); 2],
    /// The differences between two results. It is empty if an answer is no result.
    pub differences: Vec<Difference>,
}

/// A part of two results that differs.
#[derive(Debug)]
pub(super) struct Difference {
    /// The path with indices, such as `.members[2].name`.
    place: String,
    /// The path without them, as in `check.ignore`.
    pub path: String,
    /// The two values. `None` stands for a missing field.
    pub values: [Option<Value>; 2],
    /// Whether both are lists that differ only in their order.
    pub is_order: bool,
}

impl Disagreement {
    pub(super) fn find(read: &Read, sides: [(NodeId, Answer); 2]) -> Option<Disagreement> {
        let mut differences = Vec::new();
        match [&sides[0].1, &sides[1].1] {
            [one, other] if one == other => return None,
            [Answer::Refused(one), Answer::Refused(other)] if is_same_error(read, one, other) => {
                return None;
            }
            [Answer::Result(one), Answer::Result(other)] => {
                compare([Some(one), Some(other)], "", "", &mut differences);
            }
            _ => {}
        }

        let read = read.clone();
        Some(Disagreement {
            read,
            sides,
            differences,
        })
    }

    /// Returns a signature and an explanation. `others` is the number of further reads that differ.
    pub(super) fn describe(&self, check: StableCheck, others: usize) -> String {
        let [(one, before), (other, after)] = &self.sides;
        let Read {
            name, text: read, ..
        } = &self.read;
        let part = format!(
            "{name}{}",
            self.differences.first().map_or("", |first| &first.path)
        );

        let mut text = match (check, after) {
            (StableCheck::Restart, Answer::None(_)) => {
                "a node does not answer after a restart".to_owned()
            }
            (StableCheck::Restart, _) => format!("{part} changes after a restart"),
            _ => format!("the nodes disagree on {part}"),
        };
        text += &format!("\nlong after the last fault, the answers to {read} still differ:\n");
        text += &match check {
            StableCheck::Restart => {
                format!("--- {one} without a restart\n+++ {other} after all nodes have restarted\n")
            }
            _ => format!("--- {one}\n+++ {other}\n"),
        };

        if self.differences.is_empty() {
            text += &format!("- {}\n+ {}\n", show_answer(before), show_answer(after));
        }
        for Difference { place, values, .. } in self.differences.iter().take(MAX_SHOWN) {
            let label = if place.is_empty() {
                String::new()
            } else {
                format!("{place}: ")
            };
            for (sign, value) in ["-", "+"].iter().zip(values) {
                text += &format!("{sign} {label}{}\n", show_value(value.as_ref()));
            }
        }

        if others > 0 {
            text += &format!("the answers to {others} more of the reads differ as well\n");
        }
        if self.read.has_token {
            text += "help: if a reply only rejects the token, match it with `indefinite_errors`\n";
        }
        if check == StableCheck::Restart {
            text += "help: `check.restart` must be a restart that the system promises to survive\n";
        }

        let entry = format!(".{part}");
        text + &match (self.differences.first(), after) {
            (_, Answer::None(_)) => {
                "help: if it needs more time, increase `check.stable_rounds`".to_owned()
            }
            (Some(first), _) if first.is_order => {
                format!("help: if the order may differ, add {entry:?} to `check.sort`")
            }
            _ => format!("help: if this may differ, add {entry:?} to `check.ignore`"),
        }
    }
}

/// Returns whether two errors have the same status, and one has all the words of the other. A follower
/// may add to the leader's error.
fn is_same_error(read: &Read, one: &str, other: &str) -> bool {
    if read.has_status && one.split(' ').next() != other.split(' ').next() {
        return false;
    }

    let mut errors = [one, other].map(constant_words);
    errors.sort_by_key(Vec::len);
    let [mut shorter, mut longer] = errors.map(Vec::into_iter);
    shorter.all(|word| longer.any(|own| own == word))
}

/// Splits an error into words, leaving out those with digits, such as addresses and request IDs.
fn constant_words(error: &str) -> Vec<&str> {
    error
        .split(|c: char| !c.is_alphanumeric() && c != '-')
        .filter(|word| !word.is_empty() && !word.contains(char::is_numeric))
        .collect()
}

fn show_answer(answer: &Answer) -> String {
    match answer {
        Answer::Result(value) => show_value(Some(value)),
        Answer::Refused(error) => format!("error: {error}"),
        Answer::Unauthenticated(reason) | Answer::Unserved(reason) | Answer::None(reason) => {
            format!("no answer: {reason}")
        }
    }
}

pub(super) fn show_value(value: Option<&Value>) -> String {
    value.map_or("(missing)".to_owned(), |value| {
        values::to_json(value).to_string()
    })
}

/// Quotes the name of a field if jq requires that, as for `last-id`.
fn jq_field(name: &str) -> String {
    let is_plain = name.starts_with(|first: char| !first.is_ascii_digit())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    if is_plain {
        name.to_owned()
    } else {
        serde_json::json!(name).to_string()
    }
}

/// Appends the innermost parts in which two values differ.
fn compare(values: [Option<&Value>; 2], place: &str, path: &str, found: &mut Vec<Difference>) {
    let sorted = |items: &[Value]| {
        let mut texts = Vec::from_iter(items.iter().map(Value::to_string));
        texts.sort();
        texts
    };
    let is_order = matches!(values, [Some(Value::Seq(one)), Some(Value::Seq(other))] if sorted(one) == sorted(other));

    match values {
        [one, other] if one == other => {}
        // Only a Redis list that looks like names and values keeps the order of its fields.
        [Some(Value::Record(one)), Some(Value::Record(other))]
            if one.len() == other.len() && one.iter().all(|field| other.contains(field)) =>
        {
            let [one, other] = [one, other].map(|fields| {
                let pairs = fields.iter().cloned();
                Value::Seq(
                    pairs
                        .flat_map(|(name, value)| [Value::Str(name), value])
                        .collect(),
                )
            });
            compare([Some(&one), Some(&other)], place, path, found);
        }
        [Some(Value::Record(one)), Some(Value::Record(other))] => {
            for name in BTreeSet::from_iter(one.iter().chain(other).map(|(name, _)| name)) {
                let fields = [one, other].map(|fields| Fields(fields).get(name));
                let name = jq_field(name);
                compare(
                    fields,
                    &format!("{place}.{name}"),
                    &format!("{path}.{name}"),
                    found,
                );
            }
        }
        [Some(Value::Seq(one)), Some(Value::Seq(other))]
            if one.len() == other.len() && !is_order =>
        {
            for (index, (one, other)) in one.iter().zip(other).enumerate() {
                compare(
                    [Some(one), Some(other)],
                    &format!("{place}[{index}]"),
                    &format!("{path}[]"),
                    found,
                );
            }
        }
        _ => found.push(Difference {
            place: place.to_owned(),
            path: path.to_owned(),
            values: values.map(Option::<&Value>::cloned),
            is_order,
        }),
    }
}
