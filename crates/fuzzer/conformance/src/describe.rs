//! Formats the explanations of false conditions.

use std::rc::Rc;

use modelfuzz_spec::Spec;
use modelfuzz_tla::source::{SourceMap, Span};
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{Comparison, Culprit, Evaluator, ExprId, FailedCondition, State, changes};

use crate::failure::{one_line, place};
use crate::summary;

/// The width at which lines are wrapped, in bytes.
const WIDTH: usize = 100;

/// The maximum length of a value, in bytes.
const MAX_VALUE: usize = 1_000;

/// The maximum length of the expression in front of a value, in characters.
const MAX_EXPRESSION: usize = 60;

/// The maximum number of source lines that are quoted for a formula.
const MAX_SOURCE_LINES: usize = 12;

/// The indentation of formulas and values.
const INDENT: &str = "    ";

/// Returns the text of a false condition, its location and its values.
pub fn describe(condition: &FailedCondition, sources: &SourceMap) -> String {
    let mut text = quote(&condition.text, condition.span, sources);
    text += &match &condition.culprit {
        Some(culprit) if culprit.span == condition.span && culprit.bound.is_empty() => {
            details(culprit, sources)
        }
        Some(culprit) => describe_culprit(culprit, sources),
        None => operands(condition.compared.as_ref(), &condition.values),
    };

    if !condition.other_candidates.is_empty() {
        let bound = bindings(&condition.bound);
        text += &wrap(
            "",
            &format!("the nearest candidate is {bound}; others fail as well:"),
        );
        text += &candidates(&condition.other_candidates, sources);
    }
    text
}

/// Returns the false part of a formula, with its bound names, its location and its values.
pub fn describe_culprit(culprit: &Culprit, sources: &SourceMap) -> String {
    let mut text = if culprit.bound.is_empty() {
        "this is false\n".to_owned()
    } else {
        wrap(
            "",
            &format!("for {}, this is false", bindings(&culprit.bound)),
        )
    };

    text += &quote(sources.text(culprit.span), culprit.span, sources);
    text + &details(culprit, sources)
}

/// Why an invariant or a property is false.
#[derive(Debug, Default)]
pub struct Violation {
    /// The explanation, in whole lines.
    pub text: String,
    pub(crate) summary: String,
}

impl Violation {
    fn new(culprit: Option<&Culprit>, sources: &SourceMap) -> Violation {
        culprit.map_or_else(Violation::default, |culprit| Violation {
            text: describe_culprit(culprit, sources),
            summary: summary::of_culprit(&[], culprit, sources),
        })
    }
}

/// Explains why an invariant is false in a state.
pub fn describe_invariant(spec: &Spec, invariant: ExprId, state: &State) -> Violation {
    let culprit = Evaluator::new(spec).culprit(spec, invariant, state);
    let mut why = Violation::new(culprit.as_ref(), spec.sources());
    if culprit.is_some_and(|culprit| !culprit.is_partial) {
        return why;
    }

    let mut variables = String::new();
    for &index in spec.reads(invariant) {
        let line = equation(spec.variables()[index].as_str(), &state.values()[index]);
        if !why.text.contains(&line) {
            variables += &line;
        }
    }
    if !variables.is_empty() {
        why.text += &format!("in this state\n{variables}");
    }
    why
}

/// Explains why a step violates an action property.
pub fn describe_step(spec: &Spec, property: ExprId, before: &State, after: &State) -> Violation {
    let culprit = Evaluator::new(spec).step_culprit(spec, property, before, after);
    let mut why = Violation::new(culprit.as_ref(), spec.sources());

    why.text += "the step changes\n";
    for &index in spec.reads(property) {
        let name = spec.variables()[index].as_str();
        for change in changes(name, &before.values()[index], &after.values()[index]) {
            why.text += &wrap(INDENT, &change);
        }
    }
    why
}

/// Returns everything that follows a culprit's formula.
fn details(culprit: &Culprit, sources: &SourceMap) -> String {
    let mut text = operands(
        culprit.nearest.as_ref().or(culprit.compared.as_ref()),
        &culprit.values,
    );
    if let Some(nearest) = &culprit.nearest {
        let element = nearest.second.1.brief(MAX_VALUE);
        text += &wrap(INDENT, &format!("the nearest element is {element}"));
    }

    if !culprit.candidates.is_empty() {
        text += "every candidate fails:\n";
        text += &candidates(&culprit.candidates, sources);
    }
    if culprit.omitted > 0 {
        text += &format!("  and {} more\n", culprit.omitted);
    }
    text
}

fn candidates(culprits: &[Culprit], sources: &SourceMap) -> String {
    let mut text = String::new();
    for culprit in culprits {
        for line in describe_culprit(culprit, sources).lines() {
            text += &format!("  {line}\n");
        }
    }
    text
}

fn operands(compared: Option<&Comparison>, values: &[(String, Value)]) -> String {
    let mut text = String::new();

    // Compound values can be large, so show only how they differ.
    let compared = compared.filter(|pair| pair.has_parts());
    if let Some(compared) = compared {
        let abridged = Comparison {
            place: abridge(&compared.place),
            ..compared.clone()
        };
        for difference in abridged.differences() {
            text += &wrap(INDENT, &difference);
        }
    }

    for (expression, value) in values {
        // A long `log` adds only noise next to `log[i][k].term`.
        let mut rests = values
            .iter()
            .filter_map(|(other, _)| other.strip_prefix(expression));
        let has_shown_part = rests.any(|rest| rest.starts_with(['[', '.']));
        let is_noise = has_shown_part && value.brief(MAX_VALUE).to_string().len() > 2 * WIDTH;

        if !is_noise && !compared.is_some_and(|compared| compared.covers(value)) {
            text += &equation(expression, value);
        }
    }
    text
}

fn bindings(bound: &[(Rc<str>, Value)]) -> String {
    let pairs = bound
        .iter()
        .map(|(name, value)| format!("{name} = {}", value.brief(MAX_VALUE)));
    Vec::from_iter(pairs).join(", ")
}

fn equation(expression: &str, value: &Value) -> String {
    let line = format!("{} = {}", abridge(expression), value.brief(MAX_VALUE));
    wrap(INDENT, &line)
}

pub(crate) fn abridge(expression: &str) -> String {
    let mut text = one_line(expression);
    if let Some((end, _)) = text.char_indices().nth(MAX_EXPRESSION) {
        text.replace_range(end.., "...");
    }
    text
}

/// Quotes a formula with its location. The layout is kept, because it is significant in TLA+.
fn quote(formula: &str, span: Span, sources: &SourceMap) -> String {
    let column = sources
        .locate(span)
        .map_or(1, |(file, span)| file.position(span.start).1);
    let aligned = " ".repeat(column - 1) + formula;
    let lines = Vec::from_iter(aligned.lines().filter(|line| !line.trim().is_empty()));

    let depth = |line: &str| line.len() - line.trim_start().len();
    let margin = lines.iter().map(|line| depth(line)).min().unwrap_or(0);

    let mut text = String::new();
    for line in lines.iter().take(MAX_SOURCE_LINES) {
        text += &wrap(
            &" ".repeat(INDENT.len() + depth(line) - margin),
            line.trim(),
        );
    }
    if lines.len() > MAX_SOURCE_LINES {
        text += &wrap(INDENT, "...");
    }
    text + &format!("  at {}\n", place(span, sources))
}

/// Indents a line, and breaks it at spaces if it is too long.
fn wrap(indent: &str, line: &str) -> String {
    let mut text = String::new();
    let mut current = indent.to_owned();

    for (index, word) in line.split_inclusive(' ').enumerate() {
        if index > 0 && current.len() + word.len() > WIDTH {
            text += &format!("{}\n", current.trim_end());
            current = format!("{indent}{INDENT}");
        }
        current += word;
    }
    text + &current + "\n"
}
