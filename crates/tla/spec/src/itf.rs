//! Traces as JSON in the [Informal Trace
//! Format](https://apalache-mc.org/docs/adr/015adr-trace.html) (ITF), which Apalache and several
//! viewers use.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use modelfuzz_tla::State;
use modelfuzz_tla::value::{Set, Symbol, Value};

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

/// The key in a counterexample's `#meta` that names the violated invariant.
pub const INVARIANT: &str = "invariant";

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

/// Returns the model value that a string stands for, if any.
type ModelValue<'a> = &'a dyn Fn(&str) -> Option<Value>;

/// Returns a state's values by the index of their variable.
///
/// # Errors
///
/// Fails if the state has an unknown variable or an invalid value.
pub fn read_state(
    state: &Json,
    variables: &[Symbol],
    model: ModelValue<'_>,
) -> Result<BTreeMap<usize, Value>, String> {
    let fields = state.as_object().ok_or("the state is not a JSON object")?;

    let mut found = BTreeMap::new();
    for (name, json) in fields {
        // `quint run --mbt` adds the action and its choices.
        if name == "#meta" || name.starts_with("mbt::") {
            continue;
        }

        let index = find_variable(name, variables)?;
        if found.insert(index, read_value(json, model)?).is_some() {
            return Err(format!(
                "the state has two values for `{}`",
                variables[index]
            ));
        }
    }
    Ok(found)
}

/// Finds a variable. The name `main::A::x` in a Quint trace is `A_x` or `x` in the spec.
pub(crate) fn find_variable(name: &str, variables: &[Symbol]) -> Result<usize, String> {
    let parts: Vec<&str> = name.split("::").collect();
    for first in 0..parts.len() {
        // The translation appends `_` to a name that is taken.
        for suffix in ["", "_"] {
            let name = parts[first..].join("_") + suffix;
            if let Some(index) = variables.iter().position(|known| known.as_str() == name) {
                return Ok(index);
            }
        }
    }
    Err(format!("the spec has no variable `{name}`"))
}

fn read_value(json: &Json, model: ModelValue<'_>) -> Result<Value, String> {
    let fields = match json {
        Json::Bool(value) => return Ok(Value::Bool(*value)),
        Json::Number(number) => return read_integer(&number.to_string()),
        Json::String(text) => return Ok(model(text).unwrap_or_else(|| Value::string(text))),
        Json::Array(items) => return Ok(Value::seq(read_values(items, model)?)),
        Json::Null => return Err("unsupported value null".to_owned()),
        Json::Object(fields) => fields,
    };

    let mut record = Vec::new();
    for (name, field) in fields {
        if !name.starts_with('#') {
            record.push((Symbol::new(name), read_value(field, model)?));
            continue;
        }

        return match (name.as_str(), field, fields.len()) {
            ("#bigint", Json::String(digits), 1) => read_integer(digits),
            ("#tup", Json::Array(items), 1) => Ok(Value::seq(read_values(items, model)?)),
            ("#set", Json::Array(items), 1) => Ok(Value::set(read_values(items, model)?)),
            ("#map", Json::Array(pairs), 1) => read_map(pairs, model),
            _ => Err(format!("unsupported value {json}")),
        };
    }
    Ok(Value::record(record))
}

fn read_values(items: &[Json], model: ModelValue<'_>) -> Result<Vec<Value>, String> {
    items.iter().map(|item| read_value(item, model)).collect()
}

fn read_integer(digits: &str) -> Result<Value, String> {
    match digits.parse() {
        Ok(number) => Ok(Value::Int(number)),
        Err(_) => Err(format!(
            "expected an integer with at most 64 bits, found {digits}"
        )),
    }
}

fn read_map(pairs: &[Json], model: ModelValue<'_>) -> Result<Value, String> {
    let mut entries = BTreeMap::new();
    for pair in pairs {
        let Some([key, value]) = pair.as_array().map(Vec::as_slice) else {
            return Err(format!("expected a key and a value, found {pair}"));
        };
        if entries
            .insert(read_value(key, model)?, read_value(value, model)?)
            .is_some()
        {
            return Err(format!("a map has the key {key} twice"));
        }
    }
    Ok(function(entries))
}

/// Returns the function with these entries.
pub fn function(entries: BTreeMap<Value, Value>) -> Value {
    let (keys, values) = entries.into_iter().unzip();
    Value::function(Set::from_sorted(keys), values)
}

#[cfg(test)]
mod tests {
    use super::*;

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
    #[ignore = "daily"]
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
