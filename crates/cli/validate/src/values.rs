//! Converts logged values to event values.
//!
//! JSON has fewer types than TLA+: a string may denote a constant from the configuration, and an
//! array may be a sequence or a set. Action arguments are disambiguated by the constant names and
//! the log format, while the model reads a variable according to its value in the spec.

use std::borrow::Cow;
use std::rc::Rc;

use modelfuzz_bridge::{NULLS, named_constants};
use modelfuzz_core::trace::Value;
use modelfuzz_spec::Spec;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::value::Value as Tla;
use serde_json::Value as Json;

use crate::fields::Fields;
use crate::format::{FieldType, LogFormat};
use crate::lines::LineError;

/// From here on, a float may have been rounded to another integer.
const MAX_EXACT_FLOAT: f64 = (1_u64 << f64::MANTISSA_DIGITS) as f64;

/// Converts values of a log.
#[derive(Debug)]
pub(crate) struct Values {
    format: Rc<LogFormat>,
    /// The constants and model values of the configuration that are not sets.
    constants: Map<String, Tla>,
    /// The constant that `null` means.
    null: Option<String>,
}

impl Values {
    pub fn new(spec: &Spec, format: Rc<LogFormat>) -> Values {
        let constants = named_constants(spec);
        let null = match format.values.get("null") {
            Some(name) => Some(name.clone()),
            None => NULLS
                .into_iter()
                .find(|name| constants.contains_key(*name))
                .map(str::to_owned),
        };

        Values {
            format,
            constants,
            null,
        }
    }

    /// Returns whether the configuration has a constant or model value of this name.
    pub fn is_constant(&self, name: &str) -> bool {
        self.constants.contains_key(name)
    }

    /// Returns the spec's name for a logged string.
    fn renamed<'t>(&'t self, text: &'t str) -> &'t str {
        let LogFormat { values, nodes, .. } = &*self.format;
        match values.get(text).or_else(|| nodes.get(text)) {
            Some(name) => name,
            None => text,
        }
    }

    /// Returns the name of a node in the spec, or `None` if the value is not a name or a number.
    pub fn node_name(&self, node: &Json) -> Option<String> {
        let text = scalar_text(node)?;
        Some(self.renamed(&text).to_owned())
    }

    /// Returns a node's value. `name` is its name in the spec, and `logged` is its value in the
    /// log.
    pub fn node(&self, name: &str, logged: Option<&Json>) -> Value {
        if self.is_constant(name) {
            return Value::Constant(name.to_owned().into());
        }

        // A number stays a number, unless the log format renames it.
        match logged.and_then(Json::as_number).and_then(integer) {
            Some(number) if number.to_string() == name => Value::Int(number),
            _ => Value::Str(name.to_owned().into()),
        }
    }

    /// Converts an argument of an action.
    ///
    /// # Errors
    ///
    /// Fails if the value has no equivalent in TLA+, such as a fractional number.
    pub fn argument(&self, field: &str, value: &Json) -> Result<Value, LineError> {
        self.convert(field, value, self.format.types.get(field).copied())
    }

    fn convert(
        &self,
        field: &str,
        value: &Json,
        wanted: Option<FieldType>,
    ) -> Result<Value, LineError> {
        match value {
            Json::Null => self.convert_null(field),
            Json::Bool(bool) => Ok(Value::Bool(*bool)),
            Json::Number(number) => self.convert_number(field, number, wanted),
            Json::String(text) => self.convert_text(text, wanted),
            Json::Array(items) => self.convert_array(field, items, wanted),
            Json::Object(fields) => self.convert_object(fields),
        }
    }

    fn convert_null(&self, field: &str) -> Result<Value, LineError> {
        match &self.null {
            Some(name) => Ok(Value::Constant(name.clone().into())),
            None => Err(LineError::new(
                format!("the field `{field}` is null"),
                "map null to a spec constant in the log format: values.null = \"NAME\"",
            )),
        }
    }

    fn convert_number(
        &self,
        field: &str,
        number: &serde_json::Number,
        wanted: Option<FieldType>,
    ) -> Result<Value, LineError> {
        if matches!(wanted, Some(FieldType::Text | FieldType::Node)) {
            return self.convert_text(&number.to_string(), wanted);
        }

        match integer(number) {
            Some(number) => Ok(Value::Int(number)),
            None => Err(LineError::new(
                format!("the field `{field}` is {number}, expected an integer"),
                "TLA+ only supports integers: log an integer, or set the field's type to \"text\"",
            )),
        }
    }

    fn convert_text(&self, text: &str, wanted: Option<FieldType>) -> Result<Value, LineError> {
        let name = self.renamed(text);
        if wanted == Some(FieldType::Number) {
            let Some(number) = parse_integer(name) else {
                return Err(LineError::new(
                    format!("expected a number, found \"{text}\""),
                    "fix the value, or change the field's type in the log format",
                ));
            };
            return Ok(Value::Int(number));
        }

        Ok(self.name(name))
    }

    fn convert_array(
        &self,
        field: &str,
        items: &[Json],
        wanted: Option<FieldType>,
    ) -> Result<Value, LineError> {
        // The `set` type describes the array. All other types describe its items.
        let is_set = wanted == Some(FieldType::Set);
        let item_type = if is_set { None } else { wanted };

        let mut converted = Vec::new();
        for item in items {
            converted.push(self.convert(field, item, item_type)?);
        }

        if is_set {
            Ok(Value::Set(converted))
        } else {
            Ok(Value::Seq(converted))
        }
    }

    fn convert_object(&self, fields: &Fields) -> Result<Value, LineError> {
        let mut converted = Vec::new();
        for (name, value) in fields {
            let renamed = self.format.fields.get(name).unwrap_or(name);
            converted.push((renamed.clone().into(), self.argument(name, value)?));
        }
        Ok(Value::Record(converted))
    }

    /// Converts the value of a variable. Anything that TLA+ cannot express becomes a string.
    pub fn state(&self, value: &Json) -> Value {
        match value {
            Json::Null => self.name(self.null.as_deref().unwrap_or("null")),
            Json::Bool(bool) => Value::Bool(*bool),
            Json::Number(number) => match integer(number) {
                Some(number) => Value::Int(number),
                None => number.to_string().into(),
            },
            Json::String(text) => self.name(self.renamed(text)),
            Json::Array(items) => Value::Seq(items.iter().map(|item| self.state(item)).collect()),
            Json::Object(fields) => {
                let mut converted = Vec::new();
                for (key, value) in fields {
                    // The key may be a record field, or a function argument such as a node.
                    let field = self.format.fields.get(key).map(String::as_str);
                    let key = field.unwrap_or_else(|| self.renamed(key));
                    converted.push((key.to_owned().into(), self.state(value)));
                }
                Value::Record(converted)
            }
        }
    }

    /// Returns the constant of this name, or a string.
    fn name(&self, name: &str) -> Value {
        if self.is_constant(name) {
            Value::Constant(name.to_owned().into())
        } else {
            Value::Str(name.to_owned().into())
        }
    }
}

/// Returns the value of `1` or of `1.0`, which is how some languages print it.
fn integer(number: &serde_json::Number) -> Option<i64> {
    let exact = |float: &f64| float.fract() == 0.0 && float.abs() < MAX_EXACT_FLOAT;
    (number.as_i64()).or_else(|| number.as_f64().filter(exact).map(|float| float as i64))
}

/// Returns the text of a string or number.
fn scalar_text(value: &Json) -> Option<Cow<'_, str>> {
    match value {
        Json::String(text) => Some(Cow::Borrowed(text)),
        Json::Number(number) => {
            let text = integer(number).map_or_else(|| number.to_string(), |it| it.to_string());
            Some(Cow::Owned(text))
        }
        _ => None,
    }
}

/// Parses a decimal number, or a hexadecimal number such as `0x1f`.
fn parse_integer(text: &str) -> Option<i64> {
    match text.strip_prefix("0x") {
        Some(digits) => i64::try_from(u64::from_str_radix(digits, 16).ok()?).ok(),
        None => text.parse().ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_decimal_unless_it_starts_with_0x() {
        assert_eq!(parse_integer("-10"), Some(-10));
        assert_eq!(parse_integer("0x20000001f"), Some((2 << 32) + 31));

        for text in ["1f", "0x", "0x-1", "0xfffffffffffffffe"] {
            assert_eq!(parse_integer(text), None, "{text}");
        }
    }
}
