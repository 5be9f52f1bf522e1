//! Converts the values of a log to values of events, and compares them with values of the spec.
//!
//! JSON has fewer types than TLA+. A string can be a string or a constant of the configuration, and an array can be a
//! sequence or a set. For the arguments of actions, the names of the constants and the description of the log decide. For
//! variables, the value in the spec decides.

use std::borrow::Cow;
use std::rc::Rc;

use modelfuzz_adapter::trace::Value;
use modelfuzz_tla::cfg::{Constant, ConstantKind};
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::value::{Set, Symbol, Value as Tla};
use modelfuzz_tla::{Comparison, Spec};
use serde_json::Value as Json;

use crate::format::{FieldType, LogFormat};
use crate::lines::Problem;

/// Names of constants that `null` can mean.
const NULLS: [&str; 9] = [
    "Nil", "None", "Null", "NIL", "NONE", "NULL", "nil", "none", "null",
];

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
        let mut names = Vec::new();
        for assignment in &spec.config().assignments {
            if assignment.args.is_empty() && !matches!(assignment.value.kind, ConstantKind::Set(_))
            {
                names.push(assignment.name.name.to_string());
            }
            add_model_values(&assignment.value, &mut names);
        }
        let constants: Map<String, Tla> = names
            .into_iter()
            .filter_map(|name| spec.constant(&name).map(|value| (name, value)))
            .collect();
        let null = format.values.get("null").cloned();
        let null = null.or_else(|| {
            NULLS
                .iter()
                .find(|name| constants.contains_key(**name))
                .map(|name| (*name).to_owned())
        });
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

    /// Returns the name in the spec for a string of the log.
    fn renamed<'t>(&'t self, text: &'t str) -> &'t str {
        let format = &self.format;
        format
            .values
            .get(text)
            .or_else(|| format.nodes.get(text))
            .map_or(text, String::as_str)
    }

    /// Returns the name of a node in the spec, or `None` if the value is not a name or a number.
    pub fn node_name(&self, node: &Json) -> Option<String> {
        let text = scalar_text(node)?;
        Some(self.renamed(&text).to_owned())
    }

    /// Returns the value of a node. `name` is its name in the spec, and `logged` is its value in the log.
    pub fn node(&self, name: &str, logged: Option<&Json>) -> Value {
        match logged.and_then(Json::as_i64) {
            _ if self.is_constant(name) => Value::Constant(name.to_owned().into()),
            Some(number) if number.to_string() == name => Value::Int(number),
            _ => Value::Str(name.to_owned().into()),
        }
    }

    /// Converts an argument of an action.
    ///
    /// # Errors
    ///
    /// Fails if the value has no equivalent in TLA+, such as a number with a fraction.
    pub fn argument(&self, field: &str, value: &Json) -> Result<Value, Problem> {
        self.convert(field, value, self.format.types.get(field).copied())
    }

    fn convert(
        &self,
        field: &str,
        value: &Json,
        wanted: Option<FieldType>,
    ) -> Result<Value, Problem> {
        Ok(match value {
            Json::Null => match &self.null {
                Some(name) => Value::Constant(name.clone().into()),
                None => {
                    let help = "name the constant of the spec in the description of the log: values.null = \"NAME\"";
                    return Err((format!("the field `{field}` is null"), help.to_owned()));
                }
            },
            Json::Bool(bool) => Value::Bool(*bool),
            Json::Number(number) => match (wanted, number.as_i64()) {
                (Some(FieldType::Text | FieldType::Node), _) => {
                    self.text(&number.to_string(), wanted)?
                }
                (_, Some(number)) => Value::Int(number),
                (_, None) => {
                    let help = "TLA+ has integers only: log an integer, or set the type of the field to \"text\"";
                    return Err((
                        format!("the field `{field}` is {number}, expected an integer"),
                        help.to_owned(),
                    ));
                }
            },
            Json::String(text) => self.text(text, wanted)?,
            Json::Array(items) => {
                let inner = wanted.filter(|wanted| *wanted != FieldType::Set);
                let items = items
                    .iter()
                    .map(|item| self.convert(field, item, inner))
                    .collect::<Result<_, _>>()?;
                if wanted == Some(FieldType::Set) {
                    Value::Set(items)
                } else {
                    Value::Seq(items)
                }
            }
            Json::Object(fields) => {
                let pair = |(name, value): (&String, &Json)| {
                    let renamed = self.format.fields.get(name).unwrap_or(name);
                    self.argument(name, value)
                        .map(|value| (renamed.clone().into(), value))
                };
                Value::Record(fields.iter().map(pair).collect::<Result<_, _>>()?)
            }
        })
    }

    fn text(&self, text: &str, wanted: Option<FieldType>) -> Result<Value, Problem> {
        let name = self.renamed(text);
        if wanted == Some(FieldType::Number) {
            return name.parse().map(Value::Int).map_err(|_| {
                let help = "correct the value, or change the type of the field in the description of the log";
                (format!("expected a number, found \"{text}\""), help.to_owned())
            });
        }
        Ok(match self.is_constant(name) {
            true => Value::Constant(name.to_owned().into()),
            false => Value::Str(name.to_owned().into()),
        })
    }

    /// Compares a variable of the spec with its value in the log. Returns `None` if they are equal.
    ///
    /// If the variable is a function of nodes, a log usually has the value of one node. `node` is its name in the spec.
    pub fn compare(
        &self,
        variable: &str,
        value: &Tla,
        logged: &Json,
        node: Option<&str>,
    ) -> Option<Comparison> {
        let own = node
            .filter(|_| !self.is_whole(value, logged))
            .and_then(|node| entry(value, node));
        let (key, expected) = own.map_or((None, value), |(key, value)| (Some(key), value));
        let seen = self.like(logged, Some(expected));
        if seen == *expected {
            return None;
        }
        let place = key.map_or_else(|| variable.to_owned(), |key| format!("{variable}[{key}]"));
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
        fields.len() == domain.len()
            && fields.keys().all(|key| {
                domain
                    .iter()
                    .any(|known| tla_text(known).as_deref() == Some(self.renamed(key)))
            })
    }

    /// Converts a value to the types of a similar value of the spec.
    fn like(&self, value: &Json, model: Option<&Tla>) -> Tla {
        match value {
            Json::Array(items) => match model {
                Some(Tla::Set(set)) => Tla::set(
                    items
                        .iter()
                        .map(|item| self.like(item, set.iter().next()))
                        .collect(),
                ),
                Some(Tla::Lazy(_)) => {
                    Tla::set(items.iter().map(|item| self.like(item, None)).collect())
                }
                _ => {
                    let model = |at: usize| {
                        model
                            .and_then(|seq| seq.range())
                            .and_then(|range| range.get(at))
                    };
                    Tla::seq(
                        items
                            .iter()
                            .enumerate()
                            .map(|(at, item)| self.like(item, model(at)))
                            .collect(),
                    )
                }
            },
            Json::Object(fields) if fields.is_empty() => Tla::seq(Vec::new()),
            Json::Object(fields) => match model {
                Some(function @ (Tla::Function(_) | Tla::Seq(_))) => {
                    self.function(fields, function)
                }
                _ => {
                    let field = |(name, value): (&String, &Json)| {
                        let symbol = Symbol::new(self.format.fields.get(name).unwrap_or(name));
                        let model = match model {
                            Some(Tla::Record(record)) => record.get(&symbol),
                            _ => None,
                        };
                        let value = self.like(value, model);
                        (symbol, value)
                    };
                    Tla::record(fields.iter().map(field).collect())
                }
            },
            scalar => self.scalar(scalar, model),
        }
    }

    /// Converts an object to a function with the same kind of keys as `model`.
    fn function(&self, fields: &serde_json::Map<String, Json>, model: &Tla) -> Tla {
        let mut pairs: Vec<(Tla, Tla)> = Vec::with_capacity(fields.len());
        for (name, value) in fields {
            let name = self.renamed(name);
            let known = entry(model, name);
            let key = known
                .as_ref()
                .map_or_else(|| self.name(name), |(key, _)| key.clone());
            pairs.push((key, self.like(value, known.map(|(_, value)| value))));
        }
        let domain = Set::new(pairs.iter().map(|(key, _)| key.clone()).collect());
        let value = |key| {
            pairs
                .iter()
                .find(|(other, _)| other == key)
                .map(|(_, value)| value.clone())
        };
        let values: Vec<Tla> = domain.iter().filter_map(value).collect();
        Tla::function(domain, values)
    }

    /// Converts a value without parts. It equals `model` if both have the same text, such as `3` and `"3"`.
    fn scalar(&self, value: &Json, model: Option<&Tla>) -> Tla {
        let text = match value {
            Json::Null => Cow::Borrowed(self.null.as_deref().unwrap_or("null")),
            Json::String(text) => Cow::Borrowed(self.renamed(text)),
            Json::Bool(bool) => return Tla::Bool(*bool),
            other => Cow::Owned(other.to_string()),
        };
        if let Some(model) =
            model.filter(|model| tla_text(model).is_some_and(|known| known == text))
        {
            return model.clone();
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

fn add_model_values(constant: &Constant, names: &mut Vec<String>) {
    match &constant.kind {
        ConstantKind::ModelValue(name) => names.push(name.to_string()),
        ConstantKind::Set(elements) => elements
            .iter()
            .for_each(|element| add_model_values(element, names)),
        ConstantKind::Number(_) | ConstantKind::String(_) | ConstantKind::Bool(_) => {}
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

/// Returns the text of a string, model value or number of the spec.
fn tla_text(value: &Tla) -> Option<Cow<'_, str>> {
    match value {
        Tla::Str(symbol) | Tla::Model(symbol) => Some(Cow::Borrowed(symbol.as_str())),
        Tla::Int(number) => Some(Cow::Owned(number.to_string())),
        _ => None,
    }
}

/// Returns the entry of a function whose key has this text.
fn entry<'v>(function: &'v Tla, text: &str) -> Option<(Tla, &'v Tla)> {
    let key = match function {
        Tla::Function(function) => {
            return function
                .entries()
                .find(|(key, _)| tla_text(key).is_some_and(|key| key == text))
                .map(|(key, value)| (key.clone(), value));
        }
        Tla::Seq(_) => Tla::Int(text.parse().ok()?),
        Tla::Record(_) => Tla::string(text),
        _ => return None,
    };
    let value = function.apply(&key)?;
    Some((key, value))
}
