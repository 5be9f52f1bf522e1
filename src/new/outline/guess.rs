//! Guesses a configuration for a spec that has none.

use modelfuzz_tla::Declarations;
use modelfuzz_tla::ast::Ident;
use modelfuzz_tla::cfg::{Config, Constant, ConstantKind};

use super::draft::{Draft, Obstacle};
use super::nodes::{DEFAULT_NODES, common_name, node_constant, node_name};
use crate::new::constants::{assignment, constant, model_value, set_of};
use crate::new::names::{is_word_char, words};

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
pub fn constants(draft: &mut Draft, declarations: &Declarations) -> Result<Vec<String>, Obstacle> {
    let nodes = common_name(&declarations.constants, |name| {
        Usage::find(name, draft.files.iter().map(|file| &*file.text)) != Usage::Number
    });

    let mut guessed = Vec::new();
    for name in &declarations.constants {
        let value = if Some(&**name) == nodes {
            node_constant(0..DEFAULT_NODES)
        } else {
            guessed.push(name.to_string());
            match Usage::find(name, draft.files.iter().map(|file| &*file.text)) {
                Usage::Number => number(3),
                Usage::Set => set_of([1, 2, 3].map(number)),
                Usage::Other => model_value(name),
            }
        };
        draft.config.assignments.push(assignment(name, value));
    }

    for name in &declarations.unbounded_choices {
        let value = model_value(name);
        draft.config.assignments.push(assignment(name, value));
    }

    while let Some(obstacle) = draft.first_obstacle() {
        match overcome(draft, &obstacle, &guessed, nodes.is_some()) {
            Some(config) => draft.config = config,
            None => return Err(obstacle),
        }
    }
    Ok(guessed)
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

/// A constant's likely type, judging by the operators next to it in the spec.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Usage {
    /// A number, as in `x < C`.
    Number,
    /// A set, as in `x \in C`.
    Set,
    Other,
}

const BEFORE_NUMBERS: [&str; 11] = [
    "..", "<", ">", "<=", ">=", "=<", "\\leq", "\\geq", "+", "-", "*",
];
const BEFORE_SETS: [&str; 6] = ["\\in", "\\notin", "SUBSET", "->", "\\cup", "\\X"];
const AFTER_SETS: [&str; 5] = ["->", "\\cup", "\\X", "\\", ":"];

impl Usage {
    /// Infers how the spec uses a constant. This is a textual heuristic that also matches comments.
    fn find<'a>(name: &str, texts: impl IntoIterator<Item = &'a str>) -> Usage {
        let mut usage = Usage::Other;
        for (before, after) in texts.into_iter().flat_map(|text| neighbours(name, text)) {
            // A single use as a set is decisive, even if other uses look numeric.
            if BEFORE_SETS.contains(&before) || AFTER_SETS.contains(&after) {
                return Usage::Set;
            }
            if BEFORE_NUMBERS.contains(&before) || (BEFORE_NUMBERS.contains(&after) && after != "-")
            {
                usage = Usage::Number;
            }
        }
        usage
    }
}

/// Returns the operators before and after each occurrence of a name.
fn neighbours<'a>(name: &str, text: &'a str) -> Vec<(&'a str, &'a str)> {
    let mut pairs = Vec::new();
    for (start, _) in text.match_indices(name) {
        let before = &text[..start];
        let after = &text[start + name.len()..];

        let is_whole_word = !before.ends_with(is_word_char) && !after.starts_with(is_word_char);
        if is_whole_word {
            pairs.push((last_of(before), first_of(after)));
        }
    }
    pairs
}

fn is_symbol(c: char) -> bool {
    "<>=.+-*:\\".contains(c)
}

/// Returns the operator or word at the end of `text`.
fn last_of(text: &str) -> &str {
    let text = text.trim_end();
    let before = if text.ends_with(is_symbol) {
        text.trim_end_matches(is_symbol)
    } else {
        // A backslash belongs to the word, as in `\in`.
        let before = text.trim_end_matches(char::is_alphanumeric);
        before.strip_suffix('\\').unwrap_or(before)
    };
    &text[before.len()..]
}

/// Returns the operator at the start of `text`.
fn first_of(text: &str) -> &str {
    let text = text.trim_start();
    let mut rest = text.trim_start_matches(is_symbol);

    // A word after a backslash belongs to the operator, as in `\cup`.
    if text[..text.len() - rest.len()].ends_with('\\') {
        rest = rest.trim_start_matches(char::is_alphanumeric);
    }
    &text[..text.len() - rest.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operators_reveal_the_type_of_a_constant() {
        let uses = |text: &str| Usage::find("C", [text]);
        assert_eq!(uses(r"\E i \in C : P(i)"), Usage::Set);
        assert_eq!(uses(r"f \in [C -> Nat]"), Usage::Set);
        assert_eq!(uses(r"A == C \cup {x}"), Usage::Set);
        assert_eq!(uses("x < C"), Usage::Number);
        assert_eq!(uses("1..C"), Usage::Number);
        assert_eq!(uses(r"C \leq x"), Usage::Number);
        assert_eq!(uses("v = C /\\ CC < 3 /\\ \\in CD"), Usage::Other);
        assert_eq!(uses("CONSTANTS C"), Usage::Other);
    }
}
