//! Interprets `tracing` fields in the same way as fields in a log.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_bridge::{NULLS, named_constants};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Value;
use modelfuzz_core::{SpecFiles, TargetError};
use modelfuzz_simulator::NODES;
use modelfuzz_spec::Spec;
use modelfuzz_tla::loader::Memory;
use serde_json::Value as Json;

/// The names in a spec that determine how fields are interpreted.
#[derive(Default)]
pub(super) struct Vocabulary {
    constants: BTreeSet<String>,
    /// The first parameter of each definition that has parameters.
    first_parameters: BTreeMap<String, String>,
}

impl Vocabulary {
    pub fn load(files: SpecFiles) -> Result<Vocabulary, TargetError> {
        let spec = Spec::load(&Memory::new(files.files), &files.root, &files.config)
            .map_err(|error| error.to_string())?;

        let mut first_parameters = BTreeMap::new();
        for definition in spec.definitions() {
            if let Some(first) = definition.params.first() {
                first_parameters.insert(definition.name.to_string(), first.to_string());
            }
        }

        Ok(Vocabulary {
            constants: named_constants(&spec).into_keys().collect(),
            first_parameters,
        })
    }

    /// Returns the field that defaults to the current node if the event omits it.
    pub fn node_parameter(&self, event: &str) -> &str {
        self.first_parameters.get(event).map_or("i", String::as_str)
    }

    /// Converts a string field. `tracing` has no lists or objects, so those arrive as JSON.
    pub fn field_value(&self, text: &str) -> Value {
        if text.starts_with(['[', '{'])
            && let Ok(json) = serde_json::from_str(text)
        {
            return self.json_value(&json);
        }
        self.string_value(text)
    }

    fn string_value(&self, text: &str) -> Value {
        if let Some(node) = parse_node(text) {
            Value::Node(node)
        } else if self.constants.contains(text) {
            Value::constant(text)
        } else {
            Value::str(text)
        }
    }

    fn json_value(&self, json: &Json) -> Value {
        match json {
            Json::Null => {
                let name = NULLS.iter().find(|name| self.constants.contains(**name));
                name.map_or(Value::NIL, Value::constant)
            }
            Json::Bool(truth) => Value::Bool(*truth),
            Json::Number(number) => match number.as_i64() {
                Some(number) => Value::Int(number),
                None => number.to_string().into(),
            },
            Json::String(text) => self.string_value(text),
            Json::Array(items) => {
                Value::Seq(items.iter().map(|item| self.json_value(item)).collect())
            }
            Json::Object(fields) => {
                let mut record = Vec::new();
                for (name, value) in fields {
                    record.push((name.clone().into(), self.json_value(value)));
                }
                Value::Record(record)
            }
        }
    }
}

/// Parses a name such as `n2`.
fn parse_node(text: &str) -> Option<NodeId> {
    let digits = text.strip_prefix('n')?;
    let number = digits.parse().ok()?;

    let is_node = NODES.contains(&number) && !digits.starts_with(['0', '+']);
    is_node.then(|| NodeId(number - 1))
}
