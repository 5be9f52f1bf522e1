//! The table `requests` of a cluster file: four fixed requests for the choices `write` and `read`.

use modelfuzz_adapter::trace::{Event, Text, Value};
use serde::Deserialize;

use crate::workload::protocol::Reply;

/// The number of keys. With few keys, operations on the same key overlap often.
const KEYS: usize = 2;

/// The requests of clients. `{key}` and `{value}` are placeholders. Without `{key}`, the servers
/// store a single value.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Requests {
    /// Sets a value.
    pub set: Option<String>,
    /// Returns a value.
    pub get: Option<String>,
    /// Adds a number to a value, and returns the sum.
    pub add: Option<String>,
    /// Replaces the value `{expected}`. The reply is 1 if this was the value, otherwise 0.
    pub compare_and_set: Option<String>,
}

impl Requests {
    /// Lists the names and texts of the writes.
    pub(crate) fn writes(&self) -> Vec<(&'static str, &str)> {
        let writes = [
            ("set", &self.set),
            ("add", &self.add),
            ("compare_and_set", &self.compare_and_set),
        ];
        let writes = writes.into_iter();
        writes
            .filter_map(|(name, text)| Some((name, text.as_deref()?)))
            .collect()
    }

    /// Lists the names and texts of all requests.
    pub(crate) fn all(&self) -> Vec<(&'static str, &str)> {
        let mut all = self.writes();
        all.extend(self.get.as_deref().map(|text| ("get", text)));
        all
    }
}

/// Selects the requests of an execution: the writes in turn, on one key after the other.
#[derive(Clone, Debug, Default)]
pub(crate) struct Turns {
    calls: u64,
    writes: usize,
    /// The last value that a client set, by key.
    last: [u64; KEYS],
}

/// One of the four requests, with its values.
#[derive(Clone, Debug)]
pub(crate) struct Turn {
    pub number: u64,
    pub operation: &'static str,
    key: u64,
    value: u64,
    expected: u64,
}

impl Turns {
    /// Returns the next write, or `None` if clients cannot write.
    pub(crate) fn write(&mut self, requests: &Requests) -> Option<Turn> {
        let writes = requests.writes();
        let (operation, text) = writes[self.writes.checked_rem(writes.len())?];
        self.writes += 1;

        let key = self.calls as usize % KEYS;
        let mut turn = self.next(operation, text);
        if operation == "add" {
            turn.value = 1;
        } else {
            // Each value is unique, so a read shows which write it saw. 0 means that a key has no
            // value. The next compare-and-set expects this value.
            turn.value = turn.number;
            turn.expected = std::mem::replace(&mut self.last[key], turn.value);
        }
        Some(turn)
    }

    /// Returns the next read, or `None` if clients cannot read.
    pub(crate) fn read(&mut self, requests: &Requests) -> Option<Turn> {
        Some(self.next("get", requests.get.as_ref()?))
    }

    fn next(&mut self, operation: &'static str, text: &str) -> Turn {
        // Keys start at 1. The key 0 stands for servers that store a single value.
        let has_key = text.contains("{key}") || text.contains("{key|");
        let key = if has_key {
            self.calls % KEYS as u64 + 1
        } else {
            0
        };
        self.calls += 1;

        Turn {
            number: self.calls,
            operation,
            key,
            value: 0,
            expected: 0,
        }
    }
}

impl Turn {
    /// The names of the placeholders.
    pub(crate) const VARIABLES: [&str; 3] = ["key", "value", "expected"];

    /// Returns the values of the placeholders.
    pub(crate) fn variables(&self) -> Vec<(Text, Value)> {
        let values = [
            format!("key{}", self.key).into(),
            self.value.into(),
            self.expected.into(),
        ];
        Turn::VARIABLES
            .map(Text::from)
            .into_iter()
            .zip(values)
            .collect()
    }

    /// Returns the event of the call.
    pub(crate) fn event(&self) -> Event {
        let mut event = Event::new("observe Called")
            .with("call", self.number)
            .with("key", self.key)
            .with("operation", self.operation);
        if self.operation == "compare_and_set" {
            event = event.with("expected", self.expected);
        }
        if self.operation != "get" {
            event = event.with("value", self.value);
        }
        event
    }
}

/// Returns the result of one of the four requests: a number, 1 for a confirmation, or 0 for a
/// missing value. Returns `None` for any other reply.
pub(crate) fn numeric_result(reply: &Reply) -> Option<u64> {
    if reply.value == Value::NIL {
        return Some(0);
    }

    match crate::workload::values::text(&reply.value).trim() {
        "OK" | "ok" | "true" => Some(1),
        "false" => Some(0),
        number => number.parse().ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_take_turns_on_all_keys() {
        let text = Some("{key}".to_owned());
        let requests = Requests {
            set: text.clone(),
            add: text.clone(),
            compare_and_set: text,
            get: None,
        };

        let mut turns = Turns::default();
        let events = [(); 3].map(|()| turns.write(&requests).unwrap().event().to_string());
        let expected = [
            r#"observe Called(call = 1, key = 1, operation = "set", value = 1)"#,
            r#"observe Called(call = 2, key = 2, operation = "add", value = 1)"#,
            r#"observe Called(call = 3, key = 1, operation = "compare_and_set", expected = 1, value = 3)"#,
        ];
        assert_eq!(events, expected);
        assert!(turns.read(&requests).is_none());
    }

    #[test]
    fn results_are_numbers() {
        let replies = ["OK".into(), "41".into(), Value::NIL, "busy".into()].map(Reply::new);
        assert_eq!(
            replies.each_ref().map(numeric_result),
            [Some(1), Some(41), Some(0), None]
        );
    }
}
