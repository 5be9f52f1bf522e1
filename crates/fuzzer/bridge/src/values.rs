//! Converts event values to TLA+ values.

use std::fmt;

use modelfuzz_core::trace::Value;
use modelfuzz_spec::Spec;
use modelfuzz_tla::cfg::{Constant, ConstantKind};
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::value::Value as Tla;

/// The name of a node or constant that the spec's configuration does not define.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownConstant(pub String);

impl fmt::Display for UnknownConstant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = &self.0;
        write!(
            f,
            "the event uses the constant {name}, but the configuration does not define it \
             (CONSTANT {name} = ...)"
        )
    }
}

impl std::error::Error for UnknownConstant {}

/// Converts an event value to a TLA+ value.
///
/// # Errors
///
/// Fails if the configuration does not define a node or a constant that the value uses.
pub fn convert(value: &Value, spec: &Spec) -> Result<Tla, UnknownConstant> {
    convert_or(value, spec, Err)
}

/// Converts a value. `otherwise` handles the nodes and constants that the spec does not define.
pub fn convert_or<E>(
    value: &Value,
    spec: &Spec,
    otherwise: impl Fn(UnknownConstant) -> Result<Tla, E> + Copy,
) -> Result<Tla, E> {
    let convert = |part: &Value| convert_or(part, spec, otherwise);

    Ok(match value {
        Value::Bool(bool) => Tla::Bool(*bool),
        Value::Int(number) => Tla::Int(*number),
        Value::Str(text) => Tla::Str(spec.symbol(text)),
        Value::Node(node) => node_value(node.index(), spec).or_else(otherwise)?,
        Value::Constant(name) => lookup(name, spec).or_else(otherwise)?,
        Value::Seq(items) => Tla::seq(items.iter().map(convert).collect::<Result<Vec<_>, E>>()?),
        Value::Set(items) => Tla::set(items.iter().map(convert).collect::<Result<Vec<_>, E>>()?),
        Value::Record(fields) => {
            let mut converted = Vec::new();
            for (name, value) in fields {
                converted.push((spec.symbol(name), convert(value)?));
            }
            Tla::record(converted)
        }
        other => unreachable!("unknown type of value: {other:?}"),
    })
}

/// The name of an optional sequence of all nodes. A mapping module defines it if the spec already
/// uses `n1`, `n2` and so on for something else, such as PlusCal labels.
pub const NODE_SEQUENCE: &str = "ClusterNodes";

/// Returns the spec value for the node with this zero-based index.
///
/// # Errors
///
/// Fails if the spec has no value for the node.
pub fn node_value(index: usize, spec: &Spec) -> Result<Tla, UnknownConstant> {
    let name = format!("n{}", index + 1);
    let Some(Tla::Seq(nodes)) = spec.constant(NODE_SEQUENCE) else {
        return lookup(&name, spec);
    };

    let node = nodes.as_slice().get(index).cloned();
    node.ok_or(UnknownConstant(name))
}

fn lookup(name: &str, spec: &Spec) -> Result<Tla, UnknownConstant> {
    spec.constant(name)
        .ok_or_else(|| UnknownConstant(name.to_owned()))
}

/// The constants that `null` may stand for in a log.
pub const NULLS: [&str; 9] = [
    "Nil", "None", "Null", "NIL", "NONE", "NULL", "nil", "none", "null",
];

/// Returns the constants and model values that a string in a log can refer to, excluding sets.
pub fn named_constants(spec: &Spec) -> Map<String, Tla> {
    let mut names = Vec::new();
    for assignment in &spec.config().assignments {
        let is_set = matches!(assignment.value.kind, ConstantKind::Set(_));
        if assignment.args.is_empty() && !is_set {
            names.push(assignment.name.name.to_string());
        }
        add_model_values(&assignment.value, &mut names);
    }

    let mut constants = Map::default();
    for name in names {
        if let Some(value) = spec.constant(&name) {
            constants.insert(name, value);
        }
    }
    constants
}

fn add_model_values(constant: &Constant, names: &mut Vec<String>) {
    match &constant.kind {
        ConstantKind::ModelValue(name) => names.push(name.to_string()),
        ConstantKind::Set(elements) => {
            for element in elements {
                add_model_values(element, names);
            }
        }
        ConstantKind::Number(_) | ConstantKind::String(_) | ConstantKind::Bool(_) => {}
    }
}
