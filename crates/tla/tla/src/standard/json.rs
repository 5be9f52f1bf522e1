//! `Json` from the CommunityModules: converts values to JSON, and reads JSON files.
//!
//! Objects become records, arrays become sequences, and fractions are truncated, as in TLC. `null`
//! becomes the model value `null`, which differs from all other values.

use std::rc::Rc;

use serde_json::Value as Json;

use crate::hash::Map;
use crate::ir::Program;
use crate::value::{Record, Seq, Shape, Symbol, Value};

use super::io::{read, refused};
use super::{Form, MAX_TEXT, Native, describe, elements, operator, strict, too_long};

/// The built-in operators of `Json`.
pub(super) static JSON: &[Native] = &[
    strict("ToJson", &[0], |args| text(args, node)),
    strict("ToJsonArray", &[0], |args| text(args, array)),
    strict("ToJsonObject", &[0], |args| text(args, object)),
    strict("JsonSerialize", &[0, 0], |_| Err(refused("writes a file"))),
    operator("JsonDeserialize", &[0], Form::Input(read_document)),
    strict("ndJsonSerialize", &[0, 0], |_| {
        Err(refused("writes a file"))
    }),
    operator("ndJsonDeserialize", &[0], Form::Input(read_lines)),
];

/// Reads a file with one JSON value.
fn read_document(args: &[Value], program: &Program) -> Result<Value, String> {
    let path = path(args)?;
    let text = read(program, path)?;
    JsonReader::new(program)
        .parse(&text)
        .map_err(|error| format!("{path}: {error}"))
}

/// Reads a file with one JSON value on each line. Empty lines are skipped.
fn read_lines(args: &[Value], program: &Program) -> Result<Value, String> {
    let path = path(args)?;
    let text = read(program, path)?;

    let mut reader = JsonReader::new(program);
    let mut values = Vec::new();
    for (number, line) in (1_u64..).zip(text.lines()) {
        if !line.trim().is_empty() {
            let value = reader.parse(line);
            values.push(value.map_err(|error| format!("{path}:{number}: {error}"))?);
        }
    }

    Ok(Value::seq(values))
}

fn path(args: &[Value]) -> Result<&str, String> {
    match &args[0] {
        Value::Str(path) => Ok(path.as_str()),
        other => Err(format!("expected a file path, found {}", describe(other))),
    }
}

/// Converts JSON to values that share their strings and shapes with the spec, so that comparisons
/// are fast.
pub struct JsonReader<'p> {
    program: &'p Program,
    symbols: Map<String, Symbol>,
    shapes: Map<Vec<Symbol>, Rc<Shape>>,
}

impl<'p> JsonReader<'p> {
    pub fn new(program: &'p Program) -> JsonReader<'p> {
        let shapes = program
            .shapes
            .iter()
            .map(|shape| (shape.names().to_vec(), shape.clone()))
            .collect();
        JsonReader {
            program,
            symbols: Map::default(),
            shapes,
        }
    }

    pub fn parse(&mut self, text: &str) -> serde_json::Result<Value> {
        self.value(serde_json::from_str(text)?)
    }

    fn value(&mut self, json: Json) -> serde_json::Result<Value> {
        Ok(match json {
            Json::Null => Value::Model(self.symbol("null")),
            Json::Bool(value) => Value::Bool(value),
            Json::Number(number) => Value::Int(integer(&number)?),
            Json::String(text) => Value::Str(self.symbol(&text)),
            Json::Array(items) => {
                let items = items.into_iter().map(|item| self.value(item));
                Value::Seq(Seq::new(items.collect::<Result<_, _>>()?))
            }
            // The empty record and the empty sequence are the same function.
            Json::Object(fields) if fields.is_empty() => Value::Seq(Seq::new(Vec::new())),
            Json::Object(object) => {
                let mut fields = Vec::with_capacity(object.len());
                for (name, value) in object {
                    fields.push((self.symbol(&name), self.value(value)?));
                }
                fields.sort_by(|(left, _), (right, _)| left.cmp(right));

                let (names, values): (Vec<_>, Vec<_>) = fields.into_iter().unzip();
                Value::Record(Record::with_shape(&self.shape(names), values))
            }
        })
    }

    fn symbol(&mut self, text: &str) -> Symbol {
        let known = self.program.symbols.get(text);
        if let Some(known) = known.or_else(|| self.symbols.get(text)) {
            return known.clone();
        }

        let symbol = Symbol::new(text);
        self.symbols.insert(text.to_owned(), symbol.clone());
        symbol
    }

    /// Returns the shape with these sorted names.
    fn shape(&mut self, names: Vec<Symbol>) -> Rc<Shape> {
        if let Some(known) = self.shapes.get(&names) {
            return known.clone();
        }

        let shape = Shape::new(names.clone());
        self.shapes.insert(names, shape.clone());
        shape
    }
}

fn integer(number: &serde_json::Number) -> serde_json::Result<i64> {
    if let Some(integer) = number.as_i64() {
        return Ok(integer);
    }

    match number.as_f64() {
        // The bound is just below `i64::MAX`. The conversion truncates the fraction, as TLC does.
        Some(real) if real.abs() < 9e18 => Ok(real as i64),
        _ => Err(serde_core::de::Error::custom(format!(
            "the number {number} does not fit into 64 bits"
        ))),
    }
}

/// The maximum nesting depth of a value that can be converted to JSON.
const MAX_DEPTH: u32 = 500;

type Write = fn(&Value, &mut String) -> Result<(), String>;

fn text(args: &[Value], write: Write) -> Result<Value, String> {
    let value = &args[0];
    if value.depth() > MAX_DEPTH {
        return Err(format!(
            "the value is nested deeper than {MAX_DEPTH} levels"
        ));
    }

    let mut out = String::new();
    write(value, &mut out)?;
    Ok(Value::string(&out))
}

/// Writes any value as JSON.
fn node(value: &Value, out: &mut String) -> Result<(), String> {
    // Shared parts are printed at every occurrence, so a small value can produce huge output.
    if out.len() > MAX_TEXT {
        return Err(too_long());
    }

    match value {
        Value::Bool(value) => out.push_str(if *value { "true" } else { "false" }),
        Value::Int(value) => out.push_str(&value.to_string()),
        Value::Str(text) | Value::Model(text) => out.push_str(&quoted(text.as_str())),
        Value::Record(_) | Value::Function(_) => return object(value, out),
        Value::Seq(_) | Value::Set(_) | Value::Lazy(_) => return array(value, out),
    }
    Ok(())
}

fn quoted(text: &str) -> String {
    Json::from(text).to_string()
}

/// Writes a sequence or set, or the values of another function, as a JSON array.
fn array(value: &Value, out: &mut String) -> Result<(), String> {
    let items = match value.range() {
        Some(values) => values,
        None => elements(value)?.as_slice(),
    };

    out.push('[');
    for (index, item) in items.iter().enumerate() {
        if index > 0 {
            out.push(',');
        }
        node(item, out)?;
    }
    out.push(']');
    Ok(())
}

/// Writes a function as a JSON object. Keys that are not strings are written in TLA+ notation.
fn object(value: &Value, out: &mut String) -> Result<(), String> {
    let (Some(domain), Some(values)) = (value.domain(), value.range()) else {
        return Err(format!(
            "expected a record or a function, found {}",
            describe(value)
        ));
    };

    out.push('{');
    for (index, (key, item)) in domain.iter().zip(values).enumerate() {
        if index > 0 {
            out.push(',');
        }

        let key = match key {
            Value::Str(text) => text.as_str().to_owned(),
            other => other.text_within(MAX_TEXT).ok_or_else(too_long)?,
        };
        out.push_str(&quoted(&key));
        out.push(':');
        node(item, out)?;
    }
    out.push('}');
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::Set;

    #[test]
    #[ignore = "daily"]
    fn output_is_bounded_for_values_with_shared_parts() {
        let doubled = (0..60).fold(Value::Int(1), |value, _| {
            Value::seq(vec![value.clone(), value])
        });
        let keyed = Value::function(Set::new(vec![doubled.clone()]), vec![Value::Int(1)]);
        for (write, value) in [(node as Write, doubled), (object, keyed)] {
            let message = text(&[value], write).unwrap_err();
            assert_eq!(message, "the string would be longer than 16777216 bytes");
        }
        assert_eq!(
            text(&[Value::seq(vec![Value::Int(1)])], node).unwrap(),
            Value::string("[1]")
        );
    }
}
