//! Points out the bounds that keep a model checker's state space finite, and that real code exceeds.

use std::collections::BTreeSet;

use modelfuzz_conformance::matching::Context;
use modelfuzz_conformance::matching::actions::Action;
use modelfuzz_core::trace::Value;
use modelfuzz_spec::Spec;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::source::Span;
use modelfuzz_tla::value::Value as Tla;

use crate::FailedSearch;

/// Returns advice if a false guard looks like a bound, and otherwise nothing.
pub fn bound_in_guard(context: &Context<'_>, action: &Action, guard: Span) -> String {
    let advice = advice(context.spec, guard);
    if !advice.is_empty() {
        return advice;
    }

    // The other branch of a `while` condition only moves the program counter.
    let counter = context.matcher.program_counter;
    let ends_loop = context.matcher.actions.iter().any(|other| {
        let mut guards = other.disjunct.footprint.guards.iter();
        other.disjunct.name == action.disjunct.name
            && other.name != action.name
            && other.writes == counter
            && guards.any(|(span, reads)| contains(*span, guard) && reads & counter == 0)
    });
    if !ends_loop {
        return String::new();
    }
    "help: if this condition only ends the loop for model checking, override it in the configuration\n"
            .to_owned()
}

impl FailedSearch<'_, '_, '_> {
    /// Returns advice on each bounded set of numbers that lacks a value that the code has chosen.
    pub fn exceeded_sets(&mut self, nearest: usize) -> Result<String, EvalError> {
        let mut lines = BTreeSet::new();
        for (part, value) in &self.search.goal.fields {
            let largest = self.search.context.read(
                part,
                self.search.candidates[nearest].state,
                |comparer, word| {
                    let differences = comparer.differences(value, word);
                    differences
                        .iter()
                        .filter_map(|it| largest_number(it.reported?))
                        .max()
                },
            )?;

            let actions = self
                .search
                .context
                .matcher
                .protocol()
                .filter(|it| it.writes & part.reads != 0);
            for (span, set) in actions.flat_map(|action| &action.disjunct.footprint.closed_sets) {
                if largest.is_some_and(|number| {
                    number > 0 && set.contains(&Tla::Int(number)) == Ok(false)
                }) {
                    lines.insert(advice(self.search.context.spec, *span));
                }
            }
        }
        Ok(lines.into_iter().collect())
    }
}

fn largest_number(value: &Value) -> Option<i64> {
    match value {
        Value::Int(number) => Some(*number),
        Value::Seq(items) | Value::Set(items) => items.iter().filter_map(largest_number).max(),
        Value::Record(fields) => fields.iter().filter_map(|(_, it)| largest_number(it)).max(),
        _ => None,
    }
}

fn contains(outer: Span, inner: Span) -> bool {
    outer.file == inner.file && outer.start <= inner.start && inner.end <= outer.end
}

/// Returns a line for each constant such as `MaxTerm` that an expression depends on.
fn advice(spec: &Spec, expression: Span) -> String {
    let mut names = BTreeSet::new();
    let mut unread = vec![expression];
    while let Some(span) = unread.pop() {
        for word in spec
            .sources()
            .code(span)
            .split(|c: char| !c.is_alphanumeric() && c != '_')
        {
            if names.insert(word) {
                unread.extend(spec.body(word));
            }
        }
    }

    let mut text = String::new();
    for name in names {
        if ["max", "limit", "bound"]
            .iter()
            .any(|word| name.to_lowercase().contains(word))
            && let Some(Tla::Int(value)) = spec.constant(name)
        {
            text += &format!(
                "help: {name} = {value} looks like a bound for model checking; if so, raise it in the \
                 configuration\n"
            );
        }
    }
    text
}
