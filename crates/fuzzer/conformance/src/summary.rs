//! Condenses the explanation of a false condition to one line, such as
//! `reply.index: the spec has 20, the event has 15`.

use std::rc::Rc;

use modelfuzz_tla::source::SourceMap;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{Comparison, Culprit, FailedCondition};

use crate::describe::abridge;

/// The maximum number of values.
const MAX_VALUES: usize = 3;

/// The maximum length of a value, in bytes.
const MAX_VALUE: usize = 120;

/// The innermost false part of a condition.
struct FalsePart<'a> {
    formula: &'a str,
    bound: Vec<&'a (Rc<str>, Value)>,
    compared: Option<&'a Comparison>,
    operands: &'a [(String, Value)],
    values: &'a [(String, Value)],
}

/// Summarises why an action is disabled.
pub fn of_condition(condition: &FailedCondition, sources: &SourceMap) -> String {
    if let Some(culprit) = &condition.culprit {
        return of_culprit(&condition.bound, culprit, sources);
    }

    summarise(&FalsePart {
        formula: &condition.text,
        bound: condition.bound.iter().collect(),
        compared: condition.compared.as_ref(),
        operands: &condition.operands,
        values: &condition.values,
    })
}

/// Summarises why a formula is false for these values of the outer names.
pub(crate) fn of_culprit(
    outer: &[(Rc<str>, Value)],
    mut culprit: &Culprit,
    sources: &SourceMap,
) -> String {
    let mut bound = Vec::from_iter(outer.iter().chain(&culprit.bound));
    while let Some(nearest) = culprit.candidates.first() {
        bound.extend(&nearest.bound);
        culprit = nearest;
    }

    summarise(&FalsePart {
        formula: sources.text(culprit.span),
        bound,
        compared: culprit.nearest.as_ref().or(culprit.compared.as_ref()),
        operands: &culprit.operands,
        values: &culprit.values,
    })
}

fn summarise(part: &FalsePart<'_>) -> String {
    let simple = part.bound.iter().filter(|(_, value)| value.depth() == 0);
    let bound = Vec::from_iter(simple.map(|(name, value)| equation(name, value))).join(", ");
    let scope = if bound.is_empty() {
        bound
    } else {
        format!("for {bound}, ")
    };

    let values = match first_difference(part) {
        Some(difference) if part.compared.is_some_and(Comparison::names_origins) => {
            return scope + &difference;
        }
        Some(difference) => difference,
        None => main_values(part),
    };

    // The formula may also be an empty set that a name ranges over.
    let formula = abridge(part.formula);
    if part.operands.iter().any(|(text, _)| text == part.formula) {
        scope + &values
    } else if !values.is_empty() {
        format!("{scope}`{formula}` is false: {values}")
    } else if !scope.is_empty() {
        format!("{scope}`{formula}` is false")
    } else {
        String::new()
    }
}

fn first_difference(part: &FalsePart<'_>) -> Option<String> {
    let compared = part
        .compared
        .filter(|it| it.has_parts() || it.names_origins())?;
    let abridged = Comparison {
        place: abridge(&compared.place),
        ..compared.clone()
    };
    abridged.differences().into_iter().next()
}

/// Lists the operands, or else the simple values further down, as for a negation.
fn main_values(part: &FalsePart<'_>) -> String {
    let mut values = Vec::from_iter(part.operands);
    if values.is_empty() {
        values.extend(part.values.iter().filter(|(_, value)| value.depth() == 0));
    }

    let shown = values.iter().take(MAX_VALUES);
    Vec::from_iter(shown.map(|(text, value)| equation(text, value))).join(", ")
}

fn equation(expression: &str, value: &Value) -> String {
    format!("{} = {}", abridge(expression), value.brief(MAX_VALUE))
}
