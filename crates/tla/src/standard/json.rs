//! `Json` from the CommunityModules: converts values to JSON, and reads JSON files.
//!
//! Objects become records, arrays become sequences, and fractions are cut off, as in TLC. `null` becomes the model value
//! `null`, which differs from all other values.

use std::rc::Rc;

use serde_json::Value as Json;

use crate::compile::ir::Program;
use crate::hash::Map;
use crate::value::{Record, Seq, Shape, Symbol, Value};

use super::io::refused;
use super::{Form, Native, TEXT, describe, elements, one, strict, too_long};

/// The built-in operators of `Json`.
pub(super) static JSON: &[Native] = &[
    strict("ToJson", &[0], |args| text(args, node)),
    strict("ToJsonArray", &[0], |args| text(args, array)),
    strict("ToJsonObject", &[0], |args| text(args, object)),
    strict("JsonSerialize", &[0, 0], |_| Err(refused("writes a file"))),
    Native {
        name: "JsonDeserialize",
        params: &[0],
        form: Form::Input(read_document),
    },
    strict("ndJsonSerialize", &[0, 0], |_| {
        Err(refused("writes a file"))
    }),
    Native {
        name: "ndJsonDeserialize",
        params: &[0],
        form: Form::Input(read_lines),
    },
];

/// Reads a file with one JSON value.
fn read_document(args: &[Value], program: &Program) -> Result<Value, String> {
    let path = path(args)?;
    let text = program.inputs.read(path)?;
    JsonReader::new(program)
        .parse(&text)
        .map_err(|error| format!("{path}: {error}"))
}

/// Reads a file with one JSON value on each line. Empty lines are skipped.
fn read_lines(args: &[Value], program: &Program) -> Result<Value, String> {
    let path = path(args)?;
    let text = program.inputs.read(path)?;
    let mut reader = JsonReader::new(program);
    let lines = text
        .lines()
        .enumerate()
        .filter(|(_, line)| !line.trim().is_empty());
    let values = lines.map(|(at, line)| {
        reader
            .parse(line)
            .map_err(|error| format!("{path}:{}: {error}", at + 1))
    });
    Ok(Value::Seq(Seq::new(values.collect::<Result<_, _>>()?)))
}

fn path(args: &[Value]) -> Result<&str, String> {
    match one(args)? {
        Value::Str(path) => Ok(path.as_str()),
        other => Err(format!(
            "expected the path of a file, found {}",
            describe(other)
        )),
    }
}

/// Converts JSON to values that share their strings and shapes with the spec, so that comparisons are fast.
pub(crate) struct JsonReader<'p> {
    program: &'p Program,
    symbols: Map<String, Symbol>,
    shapes: Map<Vec<Symbol>, Rc<Shape>>,
}

impl<'p> JsonReader<'p> {
    pub(crate) fn new(program: &'p Program) -> JsonReader<'p> {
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

    pub(crate) fn parse(&mut self, text: &str) -> Result<Value, String> {
        serde_json::from_str(text)
            .map_err(|error| error.to_string())
            .and_then(|json| self.value(json))
    }

    fn value(&mut self, json: Json) -> Result<Value, String> {
        Ok(match json {
            Json::Null => Value::Model(self.symbol("null")),
            Json::Bool(value) => Value::Bool(value),
            Json::Number(number) => Value::Int(integer(&number)?),
            Json::String(text) => Value::Str(self.symbol(&text)),
            Json::Array(items) => {
                let items = items.into_iter().map(|item| self.value(item));
                Value::Seq(Seq::new(items.collect::<Result<_, _>>()?))
            }
            Json::Object(fields) if fields.is_empty() => Value::Seq(Seq::new(Vec::new())),
            Json::Object(fields) => {
                let fields = fields
                    .into_iter()
                    .map(|(name, value)| Ok((self.symbol(&name), self.value(value)?)));
                let mut fields: Vec<(Symbol, Value)> = fields.collect::<Result<_, String>>()?;
                fields.sort_by(|(left, _), (right, _)| left.cmp(right));
                let (names, values): (Vec<_>, Vec<_>) = fields.into_iter().unzip();
                Value::Record(Record::with_shape(&self.shape(names), values))
            }
        })
    }

    fn symbol(&mut self, text: &str) -> Symbol {
        if let Some(known) = self
            .program
            .symbols
            .get(text)
            .or_else(|| self.symbols.get(text))
        {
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

fn integer(number: &serde_json::Number) -> Result<i64, String> {
    let fraction = || {
        number
            .as_f64()
            .map(f64::trunc)
            .filter(|number| number.abs() < 9e18)
    };
    let whole = number
        .as_i64()
        .or_else(|| fraction().map(|number| number as i64));
    whole.ok_or_else(|| format!("the number {number} does not fit into 64 bits"))
}

/// The largest nesting depth of a value that can be converted to JSON.
const DEPTH: u32 = 500;

type Write = fn(&Value, &mut String) -> Result<(), String>;

fn text(args: &[Value], write: Write) -> Result<Value, String> {
    let value = one(args)?;
    if value.depth() > DEPTH {
        return Err(format!("the value is nested deeper than {DEPTH} levels"));
    }
    let mut out = String::new();
    write(value, &mut out)?;
    Ok(Value::string(&out))
}

fn node(value: &Value, out: &mut String) -> Result<(), String> {
    // Parts that a value shares are written each time, so the text of a small value can be huge.
    if out.len() > TEXT {
        return Err(too_long());
    }
    match value {
        Value::Bool(value) => out.push_str(if *value { "true" } else { "false" }),
        Value::Int(value) => out.push_str(&value.to_string()),
        Value::Str(text) | Value::Model(text) => out.push_str(&quoted(text.as_str())?),
        Value::Record(_) | Value::Function(_) => return object(value, out),
        Value::Seq(_) | Value::Set(_) | Value::Lazy(_) => return array(value, out),
    }
    Ok(())
}

fn quoted(text: &str) -> Result<String, String> {
    serde_json::to_string(text).map_err(|error| error.to_string())
}

/// Writes a sequence or set, or the values of another function, as a JSON array.
fn array(value: &Value, out: &mut String) -> Result<(), String> {
    let items = match value.range() {
        Some(values) => values,
        None => elements(value)?.as_slice(),
    };
    out.push('[');
    for (at, item) in items.iter().enumerate() {
        if at > 0 {
            out.push(',');
        }
        node(item, out)?;
    }
    out.push(']');
    Ok(())
}

fn object(value: &Value, out: &mut String) -> Result<(), String> {
    let (Some(domain), Some(values)) = (value.domain(), value.range()) else {
        return Err(format!(
            "expected a record or a function, found {}",
            describe(value)
        ));
    };
    out.push('{');
    for (at, (key, item)) in domain.iter().zip(values).enumerate() {
        if at > 0 {
            out.push(',');
        }
        let key = match key {
            Value::Str(text) => text.as_str().to_owned(),
            other => other.text_within(TEXT).ok_or_else(too_long)?,
        };
        out.push_str(&quoted(&key)?);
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
    fn texts_of_values_with_shared_parts_are_bounded() {
        let doubled = (0..60).fold(Value::Int(1), |value, _| {
            Value::seq(vec![value.clone(), value])
        });
        let keyed = Value::function(Set::new(vec![doubled.clone()]), vec![Value::Int(1)]);
        for (write, value) in [(node as Write, doubled), (object, keyed)] {
            let message = text(&[value], write).unwrap_err();
            assert_eq!(message, "the text would be longer than 16777216 bytes");
        }
        assert_eq!(
            text(&[Value::seq(vec![Value::Int(1)])], node).unwrap(),
            Value::string("[1]")
        );
    }
}
