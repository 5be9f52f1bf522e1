//! Traces as JSON in the [Informal Trace
//! Format](https://apalache-mc.org/docs/adr/015adr-trace.html) (ITF), which Apalache and several
//! viewers use.

use serde_json::{Value as Json, json};

use crate::State;
use crate::value::Value;

/// The maximum nesting depth of a value in a trace. Deeper values are written as text.
const MAX_DEPTH: u32 = 60;

/// The maximum number of values in a trace, including their parts. The rest of the trace is
/// omitted.
const MAX_VALUES: usize = 2_000_000;

/// Returns a trace of states. `variables` names the variables in the same order as their values.
/// `actions` holds the action that led to each state, and may be empty. If the trace is too large,
/// [`cut`] returns a message.
pub fn trace(variables: &[&str], states: &[State], actions: &[String]) -> Json {
    let mut named = Vec::new();
    for state in states {
        let names = variables.iter().map(ToString::to_string);
        named.push(names.zip(state.values().iter().cloned()).collect());
    }

    trace_of(&named, actions)
}

/// Returns a trace like [`trace`]. Each state is a list of names and values.
pub fn trace_of(states: &[Vec<(String, Value)>], actions: &[String]) -> Json {
    let variables: Vec<&String> = match states.first() {
        Some(state) => state.iter().map(|(name, _)| name).collect(),
        None => Vec::new(),
    };

    let mut writer = Writer {
        left: MAX_VALUES,
        cut: false,
    };
    let mut objects = Vec::new();
    for (index, state) in states.iter().enumerate() {
        let mut object = json!({"#meta": {"index": index}});
        if let Some(action) = actions.get(index) {
            object["#meta"]["action"] = json!(action);
        }
        for (name, value) in state {
            object[name] = writer.value(value);
        }
        objects.push(object);
    }

    let mut meta = json!({
        "format": "ITF",
        "format-description": "https://apalache-mc.org/docs/adr/015adr-trace.html",
    });
    if writer.cut {
        let reason = format!("the trace has more than {MAX_VALUES} values; the rest is omitted");
        meta[CUT] = json!(reason);
    }

    let mut trace = json!({"#meta": meta, "vars": variables});
    // `json!` would copy all states.
    trace["states"] = Json::Array(objects);
    trace
}

/// The key of the message that [`cut`] returns.
const CUT: &str = "cut";

/// Returns a message if a part of the trace was omitted because the trace is too large.
pub fn cut(trace: &Json) -> Option<&str> {
    trace.get("#meta")?.get(CUT)?.as_str()
}

/// Converts values to JSON until `left` is zero.
struct Writer {
    left: usize,
    cut: bool,
}

impl Writer {
    fn value(&mut self, value: &Value) -> Json {
        let Some(left) = self.left.checked_sub(1) else {
            self.cut = true;
            let reason = format!("omitted: the trace has more than {MAX_VALUES} values");
            return json!({"#unserializable": reason});
        };
        self.left = left;

        if value.depth() > MAX_DEPTH {
            return text(value);
        }

        match value {
            Value::Bool(value) => json!(value),
            Value::Int(value) => json!({"#bigint": value.to_string()}),
            Value::Str(symbol) | Value::Model(symbol) => json!(symbol.as_str()),
            Value::Seq(seq) => Json::Array(self.all(seq.as_slice())),
            Value::Set(set) => json!({"#set": self.all(set.as_slice())}),
            Value::Record(record) => Json::Object(
                record
                    .fields()
                    .map(|(name, value)| (name.to_string(), self.value(value)))
                    .collect(),
            ),
            Value::Function(function) => {
                let pairs = function
                    .entries()
                    .map(|(key, value)| json!([self.value(key), self.value(value)]));
                json!({"#map": pairs.collect::<Vec<Json>>()})
            }
            Value::Lazy(_) => match value.as_set() {
                Ok(set) => json!({"#set": self.all(set.as_slice())}),
                Err(_) => text(value),
            },
        }
    }

    fn all(&mut self, values: &[Value]) -> Vec<Json> {
        values.iter().map(|value| self.value(value)).collect()
    }
}

/// Returns the text of a value that ITF cannot represent.
fn text(value: &Value) -> Json {
    json!({"#unserializable": value.brief(1000).to_string()})
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::Set;

    fn int(number: i64) -> Json {
        json!({"#bigint": number.to_string()})
    }

    #[test]
    fn values_are_converted_to_json() {
        let json = |value: &Value| {
            Writer {
                left: MAX_VALUES,
                cut: false,
            }
            .value(value)
        };
        let nested = (0..100).fold(Value::Int(0), |inner, _| Value::seq(vec![inner]));
        let function = Value::function(Set::new(vec![Value::model("a")]), vec![Value::Int(1)]);

        for (value, expected) in [
            (Value::Bool(true), json!(true)),
            (Value::Int(-5), int(-5)),
            (
                Value::Int(i64::MAX),
                json!({"#bigint": "9223372036854775807"}),
            ),
            (Value::string("x"), json!("x")),
            (Value::model("n1"), json!("n1")),
            (
                Value::seq(vec![Value::Int(1), Value::string("b")]),
                json!([int(1), "b"]),
            ),
            (
                Value::set(vec![Value::Int(2), Value::Int(1)]),
                json!({"#set": [int(1), int(2)]}),
            ),
            (
                Value::record(vec![("f".into(), Value::Int(1))]),
                json!({"f": int(1)}),
            ),
            (function, json!({"#map": [["a", int(1)]]})),
            (Value::interval(1, 2), json!({"#set": [int(1), int(2)]})),
            (Value::naturals(), json!({"#unserializable": "Nat"})),
        ] {
            assert_eq!(json(&value), expected);
        }

        assert!(json(&nested).get("#unserializable").is_some());
    }

    #[test]
    fn a_trace_of_values_with_shared_parts_is_bounded() {
        let shared = (0..50).fold(Value::Int(1), |value, _| {
            Value::seq(vec![value.clone(), value])
        });
        let trace = trace(&["n"], &[State::new(vec![shared])], &[]);

        assert_eq!(
            cut(&trace),
            Some("the trace has more than 2000000 values; the rest is omitted")
        );
        let last = json!({"#unserializable": "omitted: the trace has more than 2000000 values"});
        assert_eq!(trace["states"][0]["n"][1], last);
    }

    #[test]
    fn a_trace_names_its_variables_and_actions() {
        let states = [
            State::new(vec![Value::Int(0)]),
            State::new(vec![Value::Int(1)]),
        ];
        let trace = trace(&["n"], &states, &["Init".to_owned(), "Next".to_owned()]);

        assert_eq!((&trace["vars"], cut(&trace)), (&json!(["n"]), None));
        assert_eq!(
            trace["states"][1],
            json!({"#meta": {"index": 1, "action": "Next"}, "n": int(1)})
        );
        assert_eq!(trace["#meta"]["format"], json!("ITF"));
    }
}
