//! Features of servers' replies.
//!
//! ```text
//! `auth_enable` fails with "root user does not exist"
//! `auth_enable` fails with "root user does not have root role"
//! `user_get` returns a list `.roles` that is not empty
//! ```
//!
//! Each of these is a step in a chain of calls. The search keeps the prefix that first reaches one,
//! and tries the next step from there.

use modelfuzz_core::trace::{Event, OBSERVATION, Value, call_number};
use modelfuzz_engine::features::{Vocabulary, mix};
use modelfuzz_tla::hash::{Map, stable64};

/// The number of kinds of reply that always count.
const ALLOWANCE: usize = 4096;

/// The nesting depth below which a result is ignored.
const MAX_DEPTH: usize = 4;

/// The number of items in a list that are examined.
const MAX_ITEMS: usize = 8;

/// The number of words that identify an error. Later words often quote the request.
const ERROR_WORDS: usize = 8;

/// Classifies the replies to calls.
#[derive(Debug)]
pub(super) struct Replies {
    /// A hash of the operation of each call number. Entries outlive their execution, so that a tail
    /// knows the calls of its checkpoint.
    operations: Map<u64, u64>,
    kinds: Vocabulary,
}

impl Replies {
    pub fn new() -> Replies {
        Replies {
            operations: Map::default(),
            kinds: Vocabulary::new(ALLOWANCE),
        }
    }

    /// Appends the features of an event in the execution with this number.
    pub fn observe(&mut self, event: &Event, execution: u64, features: &mut Vec<u64>) {
        let Some(name) = event.name.strip_prefix(OBSERVATION) else {
            return;
        };
        let call = call_number(event);
        if let ("Called", Some(Value::Str(operation))) = (name, event.field("operation")) {
            self.operations.insert(call, stable64(operation.as_bytes()));
        }
        let Some(&operation) = self.operations.get(&call) else {
            return;
        };

        let mut kinds = Vec::new();
        if let Some(Value::Str(error)) = event.field("error") {
            let words = error.split(|c: char| !c.is_alphabetic());
            let words = words.filter(|word| word.len() > 2).take(ERROR_WORDS);
            kinds.push(words.fold(operation, |kind, word| mix(kind, stable64(word.as_bytes()))));
        }
        if let Some(result) = event.field("result").or(event.field("item")) {
            add_shape(result, operation, MAX_DEPTH, &mut kinds);
        }

        kinds.retain(|kind| self.kinds.admits(*kind, execution));
        features.append(&mut kinds);
    }
}

/// Appends a hash for each part of a value, of its path and its rough size.
fn add_shape(value: &Value, path: u64, depth: usize, kinds: &mut Vec<u64>) {
    let class = match value {
        Value::Bool(truth) => u64::from(*truth),
        Value::Int(number) => 10 + (number.clamp(&-1, &2) + 1).cast_unsigned(),
        Value::Str(text) => 20 + u64::from(text.is_empty()),
        Value::Seq(items) | Value::Set(items) => 30 + items.len().min(2) as u64,
        Value::Record(_) => 40,
        Value::Constant(_) | Value::Node(_) => 50,
        other => unreachable!("unknown type of value: {other:?}"),
    };
    kinds.push(mix(path, class));
    if depth == 0 {
        return;
    }

    match value {
        Value::Seq(items) | Value::Set(items) => {
            for item in items.iter().take(MAX_ITEMS) {
                add_shape(item, mix(path, 100), depth - 1, kinds);
            }
        }
        Value::Record(fields) => {
            for (name, field) in fields {
                let path = mix(path, stable64(name.as_bytes()));
                add_shape(field, path, depth - 1, kinds);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn features(operation: &'static str, field: &'static str, value: impl Into<Value>) -> Vec<u64> {
        let event = |name: &'static str| Event::new(name).with("call", 1_u64);
        let events = [
            event("observe Called").with("operation", operation),
            event("observe Returned").with(field, value.into()),
        ];

        let (mut replies, mut features) = (Replies::new(), Vec::new());
        for event in &events {
            replies.observe(event, 1, &mut features);
        }
        features
    }

    #[test]
    fn replies_differ_by_operation_error_and_shape() {
        let all = [
            features("enable", "error", "root user does not exist"),
            features("enable", "error", "root user does not have root role"),
            features("disable", "error", "root user does not exist"),
            features("get", "result", Value::NIL),
            features("get", "result", Value::Seq(Vec::new())),
            features("get", "result", Value::record([("roles", vec![1].into())])),
            features("get", "result", Value::record([("users", vec![1].into())])),
        ];

        for (index, one) in all.iter().enumerate() {
            assert!(!one.is_empty() && !all[..index].contains(one), "{index}");
        }
    }

    #[test]
    fn data_does_not_make_a_reply_new() {
        let error = |text| features("revoke", "error", text);
        assert_eq!(error("lease 12 not found"), error("lease 7 not found"));

        assert_eq!(features("get", "result", 12), features("get", "result", 7));
        assert_eq!(
            features("get", "result", "a"),
            features("get", "result", "b")
        );
    }
}
