//! Guesses a configuration for a spec that has none.

use modelfuzz_spec::Declarations;
use modelfuzz_tla::ast::Ident;
use modelfuzz_tla::cfg::{Config, Constant, ConstantKind};

use super::draft::{Draft, Obstacle};
use super::node_set::NodeSet;
use super::nodes::{DEFAULT_NODES, node_constant, node_name};
use super::usage::{Usage, Usages};
use crate::new::constants::{assignment, constant, model_value, set_of};
use crate::new::names::words;

/// The maximum number of configurations to try per obstacle.
const MAX_ATTEMPTS: usize = 300;

/// The bytes of TLA+ that all attempts together may load, and the least that one attempt counts as.
const BUDGET: usize = 5_000_000;
const MIN_COST: usize = 10_000;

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

/// Returns the set of nodes, which is needed before the constants can have their final values.
///
/// # Errors
///
/// Fails like [`NodeSet::find`].
pub fn node_set(
    draft: &Draft,
    declarations: &Declarations,
    usages: &Usages,
) -> Result<Option<String>, String> {
    // Each set gets values of its own, which show where the spec uses it.
    let mut trial = draft.clone();
    for name in &declarations.constants {
        let value = match usages.get(name) {
            Usage::Set => set_of([1, 2, 3].map(|n| model_value(&format!("{name}_{n}")))),
            _ => first_guess(name, declarations, usages),
        };
        trial.config.assignments.push(assignment(name, value));
    }
    override_choices(&mut trial.config, declarations);

    match trial.load() {
        Ok(spec) => Ok(NodeSet::find(spec, declarations, usages)?.name),
        // The final guess has the same error, and reports it.
        Err(_) => Ok(None),
    }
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
    nodes: Option<&str>,
) -> Result<Vec<String>, Obstacle> {
    let mut guessed = Vec::new();
    for name in &declarations.constants {
        let value = if Some(&**name) == nodes {
            node_constant(0..DEFAULT_NODES)
        } else {
            guessed.push(name.to_string());
            first_guess(name, declarations, usages)
        };
        draft.config.assignments.push(assignment(name, value));
    }
    let has_nodes = guessed.len() < declarations.constants.len();

    override_choices(&mut draft.config, declarations);

    let size: usize = draft.files.iter().map(|file| file.text.len()).sum();
    let mut attempts_left = BUDGET / size.max(MIN_COST);
    while let Some(obstacle) = draft.first_obstacle() {
        match overcome(draft, &obstacle, &guessed, has_nodes, &mut attempts_left) {
            Some(config) => draft.config = config,
            None => return Err(obstacle),
        }
    }
    Ok(guessed)
}

fn first_guess(name: &str, declarations: &Declarations, usages: &Usages) -> Constant {
    let alternative = usages.first_alternative(name);
    let alternative = alternative.filter(|other| declarations.constants.contains(other));
    match usages.get(name) {
        Usage::Number => number(3),
        Usage::Set => set_of([1, 2, 3].map(number)),
        Usage::Other => model_value(alternative.map_or(name, |other| other)),
    }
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
    attempts_left: &mut usize,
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
        *attempts_left = attempts_left.checked_sub(1)?;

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
