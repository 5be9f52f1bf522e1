//! Finds the bounds that keep a model small for TLC, but that real code soon exceeds.

use modelfuzz_spec::Spec;
use modelfuzz_tla::value::Value;

use super::Nodes;
use crate::new::actions::{Action, Domain};
use crate::new::names::words;

/// Lists bounds such as `v \in 1..3`, `v \in Value` and `MaxTerm = 3`.
pub fn find(spec: &Spec, actions: &[Action], nodes: &Nodes) -> Vec<String> {
    let mut bounds = Vec::new();
    for parameter in actions.iter().flat_map(|action| &action.parameters) {
        let is_bounded = match spec.constant(&parameter.range) {
            Some(set) if parameter.domain == Domain::Integer => set.is_finite_set() == Ok(true),
            Some(Value::Set(set)) => set
                .iter()
                .all(|one| matches!(one, Value::Model(_)) && !nodes.values.contains(one)),
            _ => {
                let mut names = words(&parameter.range);
                parameter.domain == Domain::Integer
                    && !names.any(|name| {
                        ["Nat", "Int"].contains(&name) || Some(name) == nodes.name.as_deref()
                    })
            }
        };

        let condition = parameter.condition();
        if is_bounded && !parameter.is_determined && !bounds.contains(&condition) {
            bounds.push(condition);
        }
    }

    for assignment in &spec.config().assignments {
        let name = &assignment.name.name;
        if name.to_lowercase().contains("max")
            && let Some(Value::Int(limit)) = spec.constant(name)
        {
            bounds.push(format!("{name} = {limit}"));
        }
    }
    bounds
}
