//! Splits a variable such as `world = [local |-> [i \in Node |-> ...], ...]` into its fields, so that
//! each node can report its own entries.

use modelfuzz_spec::Spec;
use modelfuzz_tla::State;
use modelfuzz_tla::value::Value;

use super::types::keys;
use crate::new::names::is_word_char;

/// A variable, or a field of one that nodes report through a state function.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Part {
    /// The name of the variable or of the state function.
    pub name: String,
    /// The part in TLA+, such as `world.local`.
    pub expression: String,
    /// The variable's index.
    pub variable: usize,
    path: Vec<Value>,
}

impl Part {
    pub fn whole(spec: &Spec, variable: usize) -> Part {
        let name = spec.variables()[variable].as_str();
        Part {
            name: name.to_owned(),
            expression: name.to_owned(),
            variable,
            path: Vec::new(),
        }
    }

    pub fn is_field(&self) -> bool {
        !self.path.is_empty()
    }

    /// Returns the value in one of the states that [`Part::split`] has seen.
    pub fn value<'s>(&self, state: &'s State) -> &'s Value {
        let mut value = &state.values()[self.variable];
        for field in &self.path {
            value = value.apply(field).expect("each sample has this field");
        }
        value
    }

    /// Adds the fields to `parts` if one of them has an entry for each node, or else the part itself.
    pub fn split(
        mut self,
        spec: &Spec,
        states: &[&State],
        is_per_node: &dyn Fn(&Value) -> bool,
        parts: &mut Vec<Part>,
    ) {
        let first = self.value(states[0]);
        let fields = keys(first);

        if has_field(first, is_per_node) && states.iter().all(|it| keys(self.value(it)) == fields) {
            for field in fields {
                self.field(field).split(spec, states, is_per_node, parts);
            }
            return;
        }

        while self.is_field()
            && (spec.has_name(&self.name) || parts.iter().any(|part| part.name == self.name))
        {
            self.name.push('_');
        }
        parts.push(self);
    }

    fn field(&self, key: Value) -> Part {
        let Value::Str(field) = &key else {
            unreachable!("a record's keys are strings");
        };
        let field = field.as_str();

        // The keywords of TLA+ are in upper case.
        let is_plain = field.starts_with(char::is_lowercase) && field.chars().all(is_word_char);
        let selector = if is_plain {
            format!(".{field}")
        } else {
            format!("[{key}]")
        };

        Part {
            name: format!("{}_{}", self.name, field.replace(|c| !is_word_char(c), "_")),
            expression: format!("{}{selector}", self.expression),
            variable: self.variable,
            path: [&self.path[..], &[key]].concat(),
        }
    }
}

/// Returns whether a record has such a field, at any depth. If the nodes are strings, a function over
/// them is a record too.
fn has_field(value: &Value, is_per_node: &dyn Fn(&Value) -> bool) -> bool {
    let mut fields = value.range().unwrap_or_default().iter();
    matches!(value, Value::Record(_))
        && !is_per_node(value)
        && fields.any(|field| is_per_node(field) || has_field(field, is_per_node))
}
