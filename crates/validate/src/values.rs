//! Converts logged values to event values, and compares them with spec values.
//!
//! JSON has fewer types than TLA+: a string may denote a constant from the configuration, and an
//! array may be a sequence or a set. Action arguments are disambiguated by the constant names and
//! the log format, and variables by their value in the spec.

use std::borrow::Cow;
use std::rc::Rc;

use modelfuzz_bridge::{NULLS, named_constants};
use modelfuzz_core::trace::Value;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::value::{Set, Symbol, Value as Tla};
use modelfuzz_tla::{Comparison, Spec};
use serde_json::Value as Json;

use crate::fields::Fields;
use crate::format::{FieldType, LogFormat};
use crate::lines::LineError;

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
        match logged.and_then(Json::as_i64) {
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

        match number.as_i64() {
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

        if self.is_constant(name) {
            Ok(Value::Constant(name.to_owned().into()))
        } else {
            Ok(Value::Str(name.to_owned().into()))
        }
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

    /// Compares a spec variable with its value in the log. Returns `None` if they are equal.
    ///
    /// If the variable is indexed by node, a log usually holds just one node's value. `node` is
    /// that node's name in the spec.
    pub fn compare(
        &self,
        variable: &str,
        value: &Tla,
        logged: &Json,
        node: Option<&str>,
    ) -> Option<Comparison> {
        let node_entry = match node {
            Some(node) if !self.is_whole(value, logged) => entry(value, node),
            _ => None,
        };
        let expected = match &node_entry {
            Some((_, node_value)) => node_value,
            None => value,
        };

        let seen = self.coerce(logged, Some(expected));
        if seen == *expected {
            return None;
        }

        let place = match &node_entry {
            Some((key, _)) => format!("{variable}[{key}]"),
            None => variable.to_owned(),
        };
        Some(Comparison {
            place,
            first: ("the spec has", expected.clone()),
            second: ("the log has", seen),
        })
    }

    /// Returns whether a logged object has the same keys as a function.
    fn is_whole(&self, function: &Tla, logged: &Json) -> bool {
        let (Json::Object(fields), Some(domain)) = (logged, function.domain()) else {
            return false;
        };

        let is_key = |name: &str| domain.iter().any(|key| has_text(key, self.renamed(name)));
        fields.len() == domain.len() && fields.keys().all(|name| is_key(name))
    }

    /// Converts a value to the types of the value that the spec expects.
    fn coerce(&self, value: &Json, expected: Option<&Tla>) -> Tla {
        match value {
            Json::Array(items) => self.coerce_array(items, expected),
            // In TLA+, the empty record, function and sequence are the same value.
            Json::Object(fields) if fields.is_empty() => Tla::seq(Vec::new()),
            Json::Object(fields) => match expected {
                Some(function @ (Tla::Function(_) | Tla::Seq(_))) => {
                    self.coerce_function(fields, function)
                }
                _ => self.coerce_record(fields, expected),
            },
            scalar => self.coerce_scalar(scalar, expected),
        }
    }

    /// Converts an array to a set if the spec expects a set, and otherwise to a sequence.
    fn coerce_array(&self, items: &[Json], expected: Option<&Tla>) -> Tla {
        let mut converted = Vec::with_capacity(items.len());
        for (index, item) in items.iter().enumerate() {
            let expected_item = match expected {
                // Elements have no position, so the first element decides the types for all.
                Some(Tla::Set(set)) => set.iter().next(),
                Some(other) => other.range().and_then(|values| values.get(index)),
                None => None,
            };
            converted.push(self.coerce(item, expected_item));
        }

        match expected {
            Some(Tla::Set(_) | Tla::Lazy(_)) => Tla::set(converted),
            _ => Tla::seq(converted),
        }
    }

    fn coerce_record(&self, fields: &Fields, expected: Option<&Tla>) -> Tla {
        let mut converted = Vec::with_capacity(fields.len());
        for (name, value) in fields {
            let symbol = Symbol::new(self.format.fields.get(name).unwrap_or(name));
            let expected_field = match expected {
                Some(Tla::Record(record)) => record.get(&symbol),
                _ => None,
            };
            converted.push((symbol, self.coerce(value, expected_field)));
        }
        Tla::record(converted)
    }

    /// Converts an object to a function with the same kind of keys as `expected`.
    fn coerce_function(&self, fields: &Fields, expected: &Tla) -> Tla {
        let mut pairs = Vec::with_capacity(fields.len());
        for (name, value) in fields {
            let name = self.renamed(name);
            pairs.push(match entry(expected, name) {
                Some((key, expected_value)) => (key, self.coerce(value, Some(expected_value))),
                None => (self.name(name), self.coerce(value, None)),
            });
        }

        // Function values are in domain order.
        let domain = Set::new(pairs.iter().map(|(key, _)| key.clone()).collect());
        let mut values = Vec::with_capacity(pairs.len());
        for key in domain.iter() {
            let pair = pairs.iter().find(|(other, _)| other == key);
            let (_, value) = pair.expect("the domain consists of the keys");
            values.push(value.clone());
        }
        Tla::function(domain, values)
    }

    /// Converts a scalar value. The result equals `expected` if both have the same text, such as
    /// `3` and `"3"`.
    fn coerce_scalar(&self, value: &Json, expected: Option<&Tla>) -> Tla {
        let text = match value {
            Json::Null => Cow::Borrowed(self.null.as_deref().unwrap_or("null")),
            Json::String(text) => Cow::Borrowed(self.renamed(text)),
            Json::Bool(bool) => return Tla::Bool(*bool),
            other => Cow::Owned(other.to_string()),
        };

        if let Some(expected) = expected
            && has_text(expected, &text)
        {
            return expected.clone();
        }

        match value.as_i64() {
            Some(number) => Tla::Int(number),
            None => self.name(&text),
        }
    }

    /// Returns the constant of this name, or a string.
    fn name(&self, text: &str) -> Tla {
        self.constants
            .get(text)
            .cloned()
            .unwrap_or_else(|| Tla::string(text))
    }
}

/// Returns the text of a string or number.
fn scalar_text(value: &Json) -> Option<Cow<'_, str>> {
    match value {
        Json::String(text) => Some(Cow::Borrowed(text)),
        Json::Number(number) => Some(Cow::Owned(number.to_string())),
        _ => None,
    }
}

/// Returns whether a value is a string, model value or number with this text.
fn has_text(value: &Tla, text: &str) -> bool {
    match value {
        Tla::Str(symbol) | Tla::Model(symbol) => symbol.as_str() == text,
        Tla::Int(number) => number.to_string() == text,
        _ => false,
    }
}

/// Returns the entry of a function whose key has this text.
fn entry<'v>(function: &'v Tla, text: &str) -> Option<(Tla, &'v Tla)> {
    let key = match function {
        Tla::Function(function) => {
            let (key, value) = function.entries().find(|(key, _)| has_text(key, text))?;
            return Some((key.clone(), value));
        }
        // Sequences and records are functions as well. Their keys are numbers and strings.
        Tla::Seq(_) => Tla::Int(text.parse().ok()?),
        Tla::Record(_) => Tla::string(text),
        _ => return None,
    };

    let value = function.apply(&key)?;
    Some((key, value))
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
