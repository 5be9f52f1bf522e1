//! Converts between JSON, text and event values.

use modelfuzz_core::trace::Value;
use serde_json::Value as Json;

pub(crate) use modelfuzz_validate::{from_json, quote_inexact_numbers};

pub(crate) fn parse_json(text: &str) -> Option<Value> {
    serde_json::from_str(&quote_inexact_numbers(text))
        .ok()
        .map(from_json)
}

pub(crate) fn from_toml(value: &toml::Value) -> Value {
    from_json(serde_json::to_value(value).expect("TOML is JSON"))
}

/// Converts a value to JSON. A node becomes its name.
pub(crate) fn to_json(value: &Value) -> Json {
    match value {
        _ if *value == Value::NIL => Json::Null,
        Value::Bool(truth) => (*truth).into(),
        Value::Int(number) => (*number).into(),
        Value::Str(text) | Value::Constant(text) => text.as_ref().into(),
        Value::Node(node) => node.to_string().into(),
        Value::Seq(items) | Value::Set(items) => items.iter().map(to_json).collect(),
        Value::Record(fields) => {
            let fields = fields.iter();
            Json::Object(
                fields
                    .map(|(name, value)| (name.to_string(), to_json(value)))
                    .collect(),
            )
        }
        other => unreachable!("unknown type of value: {other:?}"),
    }
}

/// Formats a value for a request: strings unquoted, everything else as JSON.
pub(crate) fn text(value: &Value) -> String {
    match to_json(value) {
        Json::String(text) => text,
        other => other.to_string(),
    }
}

/// Applies a function to every leaf of a value.
pub(crate) fn change_leaves(value: &mut Value, change: &mut dyn FnMut(&mut Value)) {
    match value {
        Value::Seq(items) | Value::Set(items) => {
            for item in items {
                change_leaves(item, change);
            }
        }
        Value::Record(fields) => {
            for (_, field) in fields {
                change_leaves(field, change);
            }
        }
        _ => change(value),
    }
}

/// Replaces strings such as `"7"` with numbers. Text protocols return a number as a string, but a
/// spec compares it with the number that a client wrote.
pub(crate) fn with_numbers(mut value: Value) -> Value {
    change_leaves(&mut value, &mut |leaf| {
        // A string such as `007` would lose information.
        if let Value::Str(text) = leaf
            && let Ok(number) = text.parse::<i64>()
            && number.to_string() == *text
        {
            *leaf = Value::Int(number);
        }
    });
    value
}
