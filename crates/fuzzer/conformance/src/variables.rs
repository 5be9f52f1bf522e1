//! Finds and names the variables of a spec.

use modelfuzz_spec::Spec;
use modelfuzz_tla::fast::{FastEvaluator, StateRef, bit};
use modelfuzz_tla::nearest;

use super::failure::Failure;

pub(crate) fn find_variable(spec: &Spec, name: &str) -> Option<usize> {
    spec.variables()
        .iter()
        .position(|variable| variable.as_str() == name)
}

/// Lists the names in a bit set of variables.
pub fn variable_names(spec: &Spec, variables: u64) -> Vec<&str> {
    let all = spec.variables().iter().enumerate();
    let selected = all.filter(|(index, _)| variables & bit(*index) != 0);
    selected.map(|(_, name)| name.as_str()).collect()
}

pub(super) fn unknown_variable(spec: &Spec, subject: &str, name: &str) -> Failure {
    let variables = variable_names(spec, u64::MAX);
    let help = match nearest(name, variables.iter().copied()) {
        Some(variable) => format!("did you mean `{variable}`?"),
        None => format!("the variables are {}", variables.join(", ")),
    };
    Failure::from_setup_error(format!(
        "{subject}, but the spec has no such variable\nhelp: {help}"
    ))
}

/// Returns the variables that do not have the same value in all states.
pub(crate) fn differing_variables(
    evaluator: &FastEvaluator,
    mut states: impl Iterator<Item = StateRef>,
) -> u64 {
    let Some(first) = states.next() else {
        return 0;
    };
    states.fold(0, |differing, state| {
        differing | evaluator.changed_variables(first, state)
    })
}
