//! Turns the actions of the next-state relation into events, and finds the types of their
//! parameters.

mod operator;
#[cfg(test)]
mod tests;

use modelfuzz_core::trace::SIMULATOR_EVENTS;
use modelfuzz_spec::{Context, NextAction, Occurrence, Spec};
use modelfuzz_tla::ast::{Bound, Expr, ExprKind, Pattern};
use modelfuzz_tla::level::Level;
use modelfuzz_tla::pretty;
use modelfuzz_tla::value::Value;

use super::names::{distinct_names, is_word_char, shorten_expression, words};
use super::outline::Nodes;
use operator::Operator;

/// The maximum number of elements to examine when inferring a set's type.
const MAX_ELEMENTS: usize = 1 << 16;

/// A parameter's type, to the extent that Rust and C can express it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Domain {
    /// A node.
    Node,
    /// A set of nodes.
    Nodes,
    /// An integer.
    Integer,
    /// `TRUE` or `FALSE`.
    Boolean,
    /// Any other type, or an unknown one.
    Other,
}

/// A parameter of an action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parameter {
    /// The name in the action's definition.
    pub name: String,
    /// The set of possible values as written in the spec, or the value itself if the other
    /// parameters determine it.
    pub range: String,
    /// Whether the other parameters determine the value, as in `Handle(m.mdest, m)`.
    pub is_determined: bool,
    /// The type of the values.
    pub domain: Domain,
}

impl Parameter {
    /// Returns the condition on the value, such as `m \in messages` or `i = m.mdest`.
    pub fn condition(&self) -> String {
        let operator = if self.is_determined { "=" } else { "\\in" };
        format!("{} {operator} {}", self.name, self.range)
    }
}

/// An action of the spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Action {
    /// The name in the spec.
    pub name: String,
    /// The name of the action's events.
    pub event: String,
    /// The parameters of the operator that matches the events.
    pub parameters: Vec<Parameter>,
    /// The definition of this operator, such as `m \in msgs /\ Receive(m)`. `None` if the operator
    /// is the action itself.
    ///
    /// modelfuzz evaluates only the operator that matches an event, not the next-state relation, so
    /// the operator must repeat the conditions surrounding the action.
    pub definition: Option<String>,
    /// An operator without the parameters that the implementation may not know, such as
    /// `ReceiveEvent == \E m \in msgs : Receive(m)`. `None` if there are no such parameters.
    pub suggestion: Option<String>,
}

impl Action {
    /// Returns the parameters with their names in generated code, which are in snake case.
    pub fn named_parameters(&self) -> impl Iterator<Item = (String, &Parameter)> {
        let names = self.parameters.iter().map(|parameter| &*parameter.name);
        distinct_names(names).into_iter().zip(&self.parameters)
    }

    /// Returns a comment suffix such as `, where i \in Node`, with each condition wrapped in
    /// `quote`.
    pub fn where_clause(&self, quote: &str) -> String {
        let mut text = String::new();
        for parameter in &self.parameters {
            text += if text.is_empty() { ", where " } else { ", " };
            text += &format!("{quote}{}{quote}", parameter.condition());
        }
        text
    }
}

impl std::fmt::Display for Action {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}{}", self.name, parameter_list(&self.parameters))
    }
}

/// Returns the parenthesised parameter names, or an empty string if there are none.
pub fn parameter_list<'a>(parameters: impl IntoIterator<Item = &'a Parameter>) -> String {
    let names: Vec<&str> = parameters
        .into_iter()
        .map(|parameter| parameter.name.as_str())
        .collect();
    if names.is_empty() {
        String::new()
    } else {
        format!("({})", names.join(", "))
    }
}

/// The events of a spec.
#[derive(Debug, Default)]
pub struct Events {
    /// The actions, in the order of the next-state relation.
    pub actions: Vec<Action>,
    /// The steps that have no event, shortened.
    pub unnamed: Vec<String>,
    /// Notes for the user.
    pub notes: Vec<String>,
}

impl Events {
    /// Creates an event for each action. The root module of `spec` is an empty mapping module.
    pub fn of(spec: &Spec, nodes: &Nodes) -> Events {
        let found = spec.next_actions();
        let mut events = Events::default();

        for next in &found {
            for place in &next.omitted {
                let text = spec.sources().text(*place);
                events.add_unnamed(&text.split_whitespace().collect::<Vec<_>>().join(" "));
            }

            // The name becomes code, so it must not be a symbol such as `//`.
            if !next.name.chars().all(is_word_char) {
                for occurrence in &next.occurrences {
                    events.add_unnamed(&pretty::expression(&occurrence.step));
                }
            } else if !next.occurrences.is_empty() {
                let name = events.unique_name(next, &found);
                events.add(name, next, spec, nodes);
            }
        }
        events
    }

    fn add_unnamed(&mut self, step: &str) {
        self.unnamed.push(shorten_expression(step));
    }

    /// Returns an action's name. If several instances have an action `Send`, their names are
    /// `In_Send` and `Out_Send`.
    fn unique_name(&self, next: &NextAction, all: &[NextAction]) -> String {
        let mut name = String::new();
        let is_ambiguous = all.iter().filter(|other| other.name == next.name).count() > 1;
        if is_ambiguous && let ExprKind::Apply { op, .. } = &*next.occurrences[0].step.kind {
            for (instance, _) in &op.path {
                name += &format!("{}_", instance.name);
            }
        }

        name += &next.name;
        while self.actions.iter().any(|action| action.name == name) {
            name.push('_');
        }
        name
    }

    fn add(&mut self, name: String, next: &NextAction, spec: &Spec, nodes: &Nodes) {
        let positions = 0..next.parameters.len();
        let parameters: Vec<Parameter> = positions
            .map(|position| parameter(next, position, nodes))
            .collect();
        let operator = Operator {
            action: next,
            fields: parameters.iter().collect(),
            spec,
            nodes,
        };

        let existing = spec
            .definition(&name)
            .filter(|definition| definition.level == Level::Action);
        let is_plain = existing.as_ref().is_some_and(|definition| {
            definition.params == next.parameters && operator.only_calls(&name)
        });

        let other_name = self.free_name(&format!("{name}Event"), spec);
        let mut action = Action {
            event: name.clone(),
            name,
            parameters: parameters.clone(),
            definition: None,
            suggestion: None,
        };

        if existing.is_some() && SIMULATOR_EVENTS.contains(&action.name.as_str()) {
            // The simulated cluster reports these events, so their names cannot change.
            if !is_plain {
                self.notes.push(format!(
                    "the simulated cluster reports the event {}, so modelfuzz does not check the \
                     conditions around this action in the next-state relation\n\
                     help: move the conditions into the action",
                    action.name
                ));
            }
            return self.actions.push(action);
        }

        if !is_plain {
            action.definition = Some(operator.definition("\n  "));
            if self.is_taken(&action.name, spec) {
                action.event.clone_from(&other_name);
            }
        }

        let mut known = operator;
        known.fields.retain(|field| field.domain != Domain::Other);
        if known.fields.len() < parameters.len() {
            let name = if is_plain { &other_name } else { &action.event };
            let fields = parameter_list(known.fields.iter().copied());
            action.suggestion = Some(format!("{name}{fields} =={}", known.definition(" ")));
        }

        self.actions.push(action);
    }

    fn is_taken(&self, name: &str, spec: &Spec) -> bool {
        spec.has_name(name) || self.actions.iter().any(|action| action.event == name)
    }

    fn free_name(&self, wanted: &str, spec: &Spec) -> String {
        let mut name = wanted.to_owned();
        while self.is_taken(&name, spec) {
            name.push('_');
        }
        name
    }
}

/// Describes a parameter by its values in all occurrences of the action.
fn parameter(action: &NextAction, position: usize, nodes: &Nodes) -> Parameter {
    let mut each: Vec<Parameter> = Vec::new();
    for occurrence in &action.occurrences {
        let found = argument(action, occurrence, position, nodes);
        if !each.contains(&found) {
            each.push(found);
        }
    }

    let mut parameter = each[0].clone();
    if each.len() > 1 {
        let mut sets = Vec::new();
        for one in &each {
            if one.is_determined {
                sets.push(format!("{{{}}}", one.range));
            } else {
                sets.push(one.range.clone());
            }
        }
        parameter.range = sets.join(r" \cup ");
        parameter.is_determined = false;
    }
    if each.iter().any(|one| one.domain != parameter.domain) {
        parameter.domain = Domain::Other;
    }

    parameter.range = shorten_expression(&parameter.range);
    parameter
}

/// Describes a parameter by its value in one occurrence of the action.
fn argument(
    action: &NextAction,
    occurrence: &Occurrence,
    position: usize,
    nodes: &Nodes,
) -> Parameter {
    let name = &*action.parameters[position];
    let value = &occurrence.arguments[position];
    let text = pretty::expression(value);

    let mut parameter = Parameter {
        name: name.to_owned(),
        range: text.clone(),
        is_determined: true,
        domain: match *value.kind {
            ExprKind::Number(_) => Domain::Integer,
            ExprKind::Bool(_) => Domain::Boolean,
            _ => Domain::Other,
        },
    };

    // These bounds bind a name that occurs in the argument but is not a parameter.
    let mut hidden = Vec::new();
    for context in &occurrence.context {
        let Context::Exists { bound, superset } = context else {
            continue;
        };
        let names = bound_names(bound);
        let set = pretty::expression(bound_set(bound));
        let is_tuple = matches!(bound.pattern, Pattern::Tuple(_));

        if names.contains(&text.as_str()) && !is_tuple {
            parameter.domain = domain(name, &set, superset.as_ref(), nodes);
        }

        if names.contains(&name) {
            parameter.is_determined = false;
            parameter.range = if is_tuple {
                format!("a part of {set}")
            } else {
                set
            };
            return parameter;
        }

        let is_hidden = |word: &str| {
            names.contains(&word) && !action.parameters.iter().any(|other| **other == *word)
        };
        if words(&text).any(is_hidden) {
            hidden.push(format!(
                r"{} \in {set}",
                pretty::expression(&element(bound))
            ));
        }
    }

    if !hidden.is_empty() {
        parameter.is_determined = false;
        parameter.range = format!("{{{text} : {}}}", hidden.join(", "));
    }
    parameter
}

/// Returns the type of a parameter that ranges over a set.
fn domain(name: &str, set: &str, superset: Option<&(Expr, Value)>, nodes: &Nodes) -> Domain {
    let Some((constant, value)) = superset else {
        // `1..Len(log)` is a set of integers, but `[1..Len(log) -> S]` is not.
        let is_interval = set.contains("..") && !set.contains(['{', '[', ':']);
        if is_interval && !set.starts_with("SUBSET") && !set.contains(r"\X") {
            return Domain::Integer;
        }
        return Domain::Other;
    };

    if value.is_subset_of(&Value::integers()) == Ok(true) || *value == Value::naturals() {
        // Numbers in `1..3` may be nodes or values. PlusCal calls its processes `self`.
        let constant = pretty::expression(constant);
        let is_named = nodes.name.as_ref() == Some(&constant) || name == "self";
        if is_named && nodes.contain_all(value) {
            return Domain::Node;
        }
        return Domain::Integer;
    }

    let Ok(elements) = value.enumerate(MAX_ELEMENTS) else {
        return Domain::Other;
    };
    let has_integer_nodes = nodes
        .values
        .iter()
        .any(|node| matches!(node, Value::Int(_)));
    let may_be_nodes = !has_integer_nodes || nodes.is_powerset(&pretty::expression(constant));

    if elements.iter().all(|one| matches!(one, Value::Bool(_))) {
        Domain::Boolean
    } else if nodes.contain_all(value) {
        Domain::Node
    } else if may_be_nodes && elements.iter().all(|one| nodes.contain_all(one)) {
        Domain::Nodes
    } else {
        Domain::Other
    }
}

fn bound_names(bound: &Bound) -> Vec<&str> {
    let (Pattern::Names(names) | Pattern::Tuple(names)) = &bound.pattern;
    names.iter().map(|name| &*name.name).collect()
}

fn bound_set(bound: &Bound) -> &Expr {
    let set = bound.set.as_ref();
    set.expect("only bounded quantifiers surround an action")
}

/// Returns the name or tuple of names that a quantifier bound introduces.
fn element(bound: &Bound) -> Expr {
    let mut names: Vec<Expr> = bound_names(bound).into_iter().map(Expr::name).collect();
    match bound.pattern {
        Pattern::Names(_) => names.remove(0),
        Pattern::Tuple(_) => ExprKind::Tuple(names).into(),
    }
}
