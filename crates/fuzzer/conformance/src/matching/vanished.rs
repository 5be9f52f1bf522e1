//! Notices a field that a node has reported, and now leaves out although the spec still has it.
//!
//! An omitted field may have any value, which suits one that only some role has. But `skip_serializing_if`, or a map
//! that loses a key, would hide a bug in the same way. A field may therefore vanish only together with another change,
//! and never if it looks like a `None` or is part of a record.

use modelfuzz_core::state::{NodeState, StateReport, Trigger};
use modelfuzz_core::trace::{Text, Value};
use modelfuzz_tla::fast::{StateRef, Word};

use super::Context;
use super::compare::Comparer;
use super::history::History;

impl Context<'_> {
    /// Names the suspicious omissions of a report, which has led to the spec's `state`.
    pub(super) fn vanished_fields(
        &mut self,
        history: &History,
        report: &StateReport,
        state: StateRef,
    ) -> Vec<String> {
        let mut names = Vec::new();

        // Logs and servers show whichever fields are at hand.
        let is_complete = report.trigger != Trigger::Unknown && !self.matcher.names.is_log;
        let [now] = &report.nodes[..] else {
            return names;
        };
        let Some(before) = previous(history, now).filter(|_| is_complete) else {
            return names;
        };

        for (position, (name, old)) in before.fields.iter().enumerate() {
            // The fields nearly always keep their places.
            let in_place = now.fields.get(position).filter(|(other, _)| other == name);
            let new = in_place.map_or_else(|| field(&now.fields, name), |(_, value)| Some(value));
            if new.is_some_and(|new| !loses_key(old, new)) {
                continue;
            }

            let mut parts = history.belief.reported.parts.iter();
            let Some(part) = parts.find(|part| part.node == now.node && part.name == *name) else {
                continue;
            };

            if let Some(new) = new {
                let add = |comparer: Comparer<'_>, word| {
                    comparer.add_lost_keys(name, [old, new], word, &mut names);
                };
                // An error here has already been reported by the search.
                let _ = self.read(part, state, add);
            } else {
                let is_unchanged = |field| before.fields.contains(field);
                let is_alone = report.sent.is_empty() && now.fields.iter().all(is_unchanged);
                let is_null = |comparer: Comparer<'_>, word| comparer.matches(&Value::NIL, word);
                if is_alone || matches!(self.read(part, self.initial, is_null), Ok(true)) {
                    names.push(name.to_string());
                }
            }
        }
        names
    }
}

impl Comparer<'_> {
    /// Adds the paths to the keys that a record has lost, but the spec's record has not.
    fn add_lost_keys(self, path: &str, values: [&Value; 2], word: Word, names: &mut Vec<String>) {
        let Some((old, new)) = records(values[0], values[1]) else {
            return;
        };

        for (key, old) in old {
            let Some(word) = self.field(word, key) else {
                continue;
            };
            let path = format!("{path}.{key}");
            match field(new, key) {
                Some(new) => self.add_lost_keys(&path, [old, new], word, names),
                None => names.push(path),
            }
        }
    }
}

/// Returns the last state with fields that a node has reported, if the new one has any.
fn previous<'h>(history: &'h History, now: &NodeState) -> Option<&'h NodeState> {
    if now.fields.is_empty() {
        return None;
    }

    let entries = history.entries.iter().rev();
    let mut states = entries.flat_map(|entry| &entry.report.nodes);
    states.find(|state| state.node == now.node && !state.fields.is_empty())
}

fn loses_key(old: &Value, new: &Value) -> bool {
    records(old, new).is_some_and(|(old, new)| {
        let mut keys = old.iter();
        keys.any(|(key, old)| field(new, key).is_none_or(|new| loses_key(old, new)))
    })
}

type Fields = [(Text, Value)];

/// Returns the fields of two records, unless they are different variants of an enum.
fn records<'v>(old: &'v Value, new: &'v Value) -> Option<(&'v Fields, &'v Fields)> {
    let (Value::Record(old), Value::Record(new)) = (old, new) else {
        return None;
    };
    (field(old, "type") == field(new, "type")).then_some((old, new))
}

fn field<'v>(fields: &'v Fields, name: &str) -> Option<&'v Value> {
    let found = fields.iter().find(|(other, _)| other == name);
    found.map(|(_, value)| value)
}
