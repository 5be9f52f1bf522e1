//! Rejects event fields that the spec would not check, or whose type cannot be right.

use std::rc::Rc;

use modelfuzz_bridge::node_value;
use modelfuzz_core::trace::{Event, SIMULATOR_EVENTS, Value};
use modelfuzz_spec::{Context, Occurrence, Spec};
use modelfuzz_tla::ast::Pattern;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::nearest;
use modelfuzz_tla::value::Value as Tla;

use super::Model;
use super::error::MappingError;
use super::field_rules::{FieldRules, Type};
use super::stepper::Stepper;

/// The field that attributes an event to a node, even if its action does not take one.
const NODE_FIELD: &str = "i";

impl Model {
    /// Rejects mistyped event fields, and fields that are neither parameters nor `ignored`.
    pub fn require_known_fields(&mut self, ignored: &[String]) {
        self.stepper.field_rules = Some(FieldRules {
            ignored: ignored.to_vec(),
            types: parameter_types(self.spec()),
        });
    }
}

impl Stepper {
    /// Checks an event's fields against the parameters of its action.
    pub(super) fn check_fields(
        &self,
        event: &Event,
        parameters: &[Rc<str>],
    ) -> Result<(), MappingError> {
        let Some(rules) = &self.field_rules else {
            return Ok(());
        };
        if SIMULATOR_EVENTS.contains(&&*event.name) {
            return Ok(());
        }

        for (field, value) in &event.fields {
            let is_known = (field == NODE_FIELD && value.to_node().is_some())
                || parameters.iter().any(|name| **name == **field)
                || rules.ignored.iter().any(|name| name == field);
            if !is_known {
                return Err(self.unused_field(event, field, parameters));
            }
        }

        for (parameter, expected) in rules.types.get(&*event.name).into_iter().flatten() {
            let fits = match event.field(parameter) {
                Some(Value::Bool(_)) => *expected == Type::Boolean,
                Some(Value::Int(_)) => *expected == Type::Integer,
                Some(Value::Str(name)) => self.converter.model_values.contains(name),
                _ => true,
            };
            if !fits {
                return Err(MappingError::WrongType {
                    field: parameter.to_string(),
                    expected: expected.description(),
                });
            }
        }
        Ok(())
    }

    fn unused_field(&self, event: &Event, field: &str, parameters: &[Rc<str>]) -> MappingError {
        let names = parameters.iter().map(|name| &**name);
        let unbound = names.filter(|name| event.field(name).is_none());

        let help = if self
            .spec
            .variables()
            .iter()
            .any(|name| name.as_str() == field)
        {
            format!("to compare it with the variable `{field}`, report it in `Node::state`")
        } else if let Some(parameter) = nearest(field, unbound) {
            format!("did you mean `{parameter}`?")
        } else {
            "to check it, define an operator with this parameter in the mapping module".to_owned()
        };

        MappingError::UnusedField {
            action: format!("{}({})", event.name, parameters.join(", ")),
            field: field.to_owned(),
            help,
        }
    }
}

fn parameter_types(spec: &Spec) -> Map<Rc<str>, Vec<(Rc<str>, Type)>> {
    let mut types = Map::default();
    for action in spec.next_actions() {
        let mut known = Vec::new();
        for parameter in &action.parameters {
            let mut uses = action
                .occurrences
                .iter()
                .map(|one| bound_type(spec, one, parameter));
            if let Some(Some(first)) = uses.next()
                && uses.all(|other| other == Some(first))
            {
                known.push((parameter.clone(), first));
            }
        }

        // Instances can have different actions with the same name.
        if !action.omitted.is_empty() || types.contains_key(&action.name) {
            known.clear();
        }
        types.insert(action.name, known);
    }
    types
}

/// Returns the type of the set from which the next-state relation draws a parameter.
fn bound_type(spec: &Spec, occurrence: &Occurrence, parameter: &str) -> Option<Type> {
    for context in &occurrence.context {
        if let Context::Exists {
            bound,
            superset: Some((_, set)),
        } = context
            && let Pattern::Names(names) = &bound.pattern
            && names.iter().any(|name| *name.name == *parameter)
        {
            return element_type(spec, set);
        }
    }
    None
}

fn element_type(spec: &Spec, set: &Tla) -> Option<Type> {
    let has = |value: &Tla| matches!(set.contains(value), Ok(true));

    // A set such as `Nat` cannot be listed.
    let Tla::Set(elements) = set else {
        return has(&Tla::Int(1)).then_some(Type::Integer);
    };

    // Any type may be mixed with model values, as in `Ballot \cup {Nil}`.
    match elements
        .iter()
        .find(|element| !matches!(element, Tla::Model(_)))
    {
        Some(Tla::Bool(_)) => Some(Type::Boolean),
        Some(Tla::Int(_)) => Some(Type::Integer),
        Some(_) => None,
        None => has(&node_value(0, spec).ok()?).then_some(Type::Node),
    }
}
