//! Guesses a configuration for a spec that has none.

use modelfuzz_spec::Declarations;
use modelfuzz_tla::ast::Ident;
use modelfuzz_tla::cfg::{Config, Constant, ConstantKind};

use super::draft::{Draft, Obstacle};
use super::nodes::{DEFAULT_NODES, common_name, node_constant, node_name};
use super::usage::{Usage, Usages};
use crate::new::constants::{assignment, constant, model_value, set_of};
use crate::new::names::words;

/// The maximum number of configurations to try per obstacle.
const MAX_ATTEMPTS: usize = 300;

/// Selects `Init` and `Next`, or else `Spec`. Returns `None` if the spec does not define them.
pub fn behaviour(declarations: &Declarations) -> Option<Config> {
    let find = |name: &str| {
        let mut definitions = declarations.definitions.iter();
        definitions
            .any(|defined| **defined == *name)
            .then(|| Ident::new(name))
    };

    let mut config = Config::default();
    if let (Some(init), Some(next)) = (find("Init"), find("Next")) {
        config.init = Some(init);
        config.next = Some(next);
    } else {
        config.specification = Some(find("Spec")?);
    }
    Some(config)
}

/// Adds a value for each constant to the configuration. Returns the names of the constants whose
/// values the user must check.
///
/// # Errors
///
/// Fails if no guess satisfies the assumptions and the initial predicate.
pub fn constants(
    draft: &mut Draft,
    declarations: &Declarations,
    usages: &Usages,
) -> Result<Vec<String>, Obstacle> {
    let nodes = common_name(&declarations.constants, |name| {
        usages.get(name) != Usage::Number
    });

    let mut guessed = Vec::new();
    for name in &declarations.constants {
        let value = if Some(&**name) == nodes {
            node_constant(0..DEFAULT_NODES)
        } else {
            guessed.push(name.to_string());
            match usages.get(name) {
                Usage::Number => number(3),
                Usage::Set => set_of([1, 2, 3].map(number)),
                Usage::Other => model_value(name),
            }
        };
        draft.config.assignments.push(assignment(name, value));
    }

    override_choices(&mut draft.config, declarations);

    while let Some(obstacle) = draft.first_obstacle() {
        match overcome(draft, &obstacle, &guessed, nodes.is_some()) {
            Some(config) => draft.config = config,
            None => return Err(obstacle),
        }
    }
    Ok(guessed)
}

/// Replaces definitions such as `None == CHOOSE v : v \notin Value`, which cannot be evaluated, with
/// model values.
pub fn override_choices(config: &mut Config, declarations: &Declarations) {
    for name in &declarations.unbounded_choices {
        let assigned = config.assignments.iter().map(|line| &line.name);
        let substituted = config.substitutions.iter().map(|line| &line.name);
        if !assigned.chain(substituted).any(|known| known.name == *name) {
            config.assignments.push(assignment(name, model_value(name)));
        }
    }
}

/// Changes one or two guesses to find a configuration that passes more checks.
fn overcome(
    draft: &Draft,
    obstacle: &Obstacle,
    guessed: &[String],
    has_nodes: bool,
) -> Option<Config> {
    // Different values cannot fix a spec that does not load.
    if obstacle.progress == 0 {
        return None;
    }

    // The constants in the assumption or in the error come first.
    let text = obstacle.assumption.as_ref().unwrap_or(&obstacle.message);
    let is_mentioned = |name: &str| words(text).any(|word| word == name);
    let (mentioned, others): (Vec<_>, Vec<_>) = guessed.iter().partition(|name| is_mentioned(name));

    let changes_of = |names: Vec<&String>| {
        let mut changes = Vec::new();
        for name in names {
            let values = candidates(name, has_nodes).into_iter();
            changes.extend(values.map(|value| assignment(name, value)));
        }
        changes
    };
    let likely = changes_of(mentioned);
    let unlikely = changes_of(others);

    let mut attempts = Vec::new();
    for change in likely.iter().chain(&unlikely) {
        attempts.push(vec![change]);
    }
    for (position, second) in likely.iter().enumerate() {
        for first in &likely[..position] {
            if first.name != second.name {
                attempts.push(vec![first, second]);
            }
        }
    }

    for changes in attempts.into_iter().take(MAX_ATTEMPTS) {
        let mut changed = draft.clone();
        for line in &mut changed.config.assignments {
            if let Some(change) = changes.iter().find(|change| change.name == line.name) {
                line.value = change.value.clone();
            }
        }

        let next = changed.first_obstacle();
        if next.is_none_or(|next| next.progress > obstacle.progress) {
            return Some(changed.config);
        }
    }
    None
}

/// Returns the candidate values for a constant.
fn candidates(name: &str, has_nodes: bool) -> Vec<Constant> {
    let mut values = Vec::new();
    if has_nodes {
        let majorities = [[0, 1], [0, 2], [1, 2]];
        values.push(set_of(majorities.map(node_constant)));
        values.push(node_constant(0..DEFAULT_NODES));
        values.push(model_value(&node_name(0)));
    }

    values.extend([3, 2, 1, 0, 4, 10].map(number));
    values.push(set_of([1, 2, 3].map(number)));
    values.push(set_of([1, 2].map(|n| model_value(&format!("{name}{n}")))));
    values.push(set_of([]));
    values.push(constant(ConstantKind::Bool(true)));
    values.push(model_value(name));
    values
}

fn number(value: i64) -> Constant {
    constant(ConstantKind::Number(value))
}
