//! Finds the actions of a next-state relation and the types of their parameters.

use modelfuzz_tla::ast::{Bound, Expr, ExprKind, Ident, OpDef, OpName, Pattern, Quantifier};
use modelfuzz_tla::hash::Set;
use modelfuzz_tla::source::Span;
use modelfuzz_tla::{Definitions, pretty};

use super::names::{distinct_names, is_word_char, shorten_expression};

/// The maximum number of nested definitions to follow. A deeper definition counts as an action,
/// even if it only lists other actions.
const MAX_DEPTH: usize = 8;

/// The events that the simulated cluster reports. Their names cannot change.
const CLUSTER_EVENTS: [&str; 3] = ["DropMessage", "DuplicateMessage", "Crash"];

/// The type of a parameter, as far as Rust and C have one for it.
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
    /// Another or an unknown type.
    Other,
}

/// A parameter of an action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parameter {
    /// The name in the definition of the action.
    pub name: String,
    /// The set of possible values, as the spec writes it. If the other parameters determine the
    /// value, this is the value.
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
    /// The name of the events that are steps of the action.
    pub event: String,
    /// The parameters of the operator that matches the events.
    pub parameters: Vec<Parameter>,
    /// The definition of this operator, such as `m \in msgs /\ Receive(m)`. `None` if the operator
    /// is the action itself.
    ///
    /// modelfuzz only evaluates the operator that matches an event, and not the next-state
    /// relation. So the operator must repeat the conditions around the action that depend on the
    /// state.
    pub definition: Option<String>,
}

impl Action {
    /// Returns the parameters with their names in generated code, which are in snake case.
    pub fn named_parameters(&self) -> impl Iterator<Item = (String, &Parameter)> {
        let names = self.parameters.iter().map(|parameter| &*parameter.name);
        distinct_names(names).into_iter().zip(&self.parameters)
    }

    /// Returns the end of a comment about the action, such as `, where i \in Node`. Each condition
    /// is between two `quote`s.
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

/// Returns the names of parameters in parentheses, or nothing if there are no parameters.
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

/// Finds the actions of a next-state relation.
pub struct ActionFinder<'a> {
    pub definitions: &'a Definitions,
    /// The names of all definitions that contain primed variables.
    pub action_names: &'a Set<String>,
    /// The names of all variables and of all definitions that depend on the state.
    pub state_names: &'a Set<String>,
    /// The constant or the operator that is the set of nodes.
    pub nodes: Option<&'a str>,
    /// The actions found so far, in the order of the relation.
    pub actions: Vec<Action>,
    /// The parts of the relation that have no name, shortened.
    pub unnamed: Vec<String>,
}

/// A part of the next-state relation that surrounds an expression.
enum Part<'a> {
    Bound(&'a Bound),
    /// A conjunction, and the position of the expression in it.
    Conjunction(&'a [Expr], usize),
    Let,
}

/// The parts around an expression, from the outermost to the innermost, and whether each part
/// depends on the state.
type Scope<'a> = Vec<(Part<'a>, bool)>;

impl<'a> ActionFinder<'a> {
    /// Finds the actions of a next-state relation. If the relation is only a name, its definition
    /// is searched.
    pub fn find(&mut self, mut next: &'a Expr) {
        if let ExprKind::Apply { op, args } = &*next.kind
            && args.is_empty()
            && let Some(definition) = self.definitions.get(&op.name.name)
        {
            next = &definition.body;
        }
        self.visit(next, &mut Vec::new(), 0);
    }

    /// Collects the actions in a part of the relation. `depth` counts the definitions that led
    /// here.
    fn visit(&mut self, expr: &'a Expr, scope: &mut Scope<'a>, depth: usize) {
        let outside = scope.len();

        match &*expr.kind {
            ExprKind::Or(parts) => {
                for part in parts {
                    self.visit(part, scope, depth);
                }
            }
            ExprKind::Quantifier {
                quantifier: Quantifier::Exists,
                bounds,
                body,
            } => {
                for bound in bounds {
                    let depends = bound
                        .set
                        .as_ref()
                        .is_some_and(|set| self.reads_state(set, scope));
                    scope.push((Part::Bound(bound), depends));
                }
                self.visit(body, scope, depth);
            }
            ExprKind::Let { body, .. } => {
                scope.push((Part::Let, false));
                self.visit(body, scope, depth);
            }
            ExprKind::Label { body, .. } => self.visit(body, scope, depth),
            ExprKind::If {
                then, otherwise, ..
            } => {
                self.visit(then, scope, depth);
                self.visit(otherwise, scope, depth);
            }
            ExprKind::And(parts) => self.visit_conjunction(expr, parts, scope, depth),
            ExprKind::Apply { op, args } if op.path.is_empty() => {
                self.visit_operator(expr, &op.name.name, args, scope, depth);
            }
            _ => self.add_unnamed(expr),
        }

        // The parts that this call has added do not surround the next expression.
        scope.truncate(outside);
    }

    /// Visits a conjunction, such as `leader = Nil /\ Elect(i)`. It is a step of `Elect(i)` if no
    /// other part is an action.
    fn visit_conjunction(
        &mut self,
        whole: &'a Expr,
        parts: &'a [Expr],
        scope: &mut Scope<'a>,
        depth: usize,
    ) {
        let (steps, conditions): (Vec<usize>, Vec<usize>) =
            (0..parts.len()).partition(|index| self.contains_action(&parts[*index]));
        let [step] = steps[..] else {
            self.add_unnamed(whole);
            return;
        };

        let depends = conditions
            .iter()
            .any(|index| self.reads_state(&parts[*index], scope));
        scope.push((Part::Conjunction(parts, step), depends));
        self.visit(&parts[step], scope, depth);
    }

    /// Returns whether an expression depends on the state, directly or through the quantifiers
    /// around it.
    fn reads_state(&self, expr: &Expr, scope: &Scope<'_>) -> bool {
        let text = pretty::expression(expr);
        if words(&text).any(|word| self.state_names.contains(word)) {
            return true;
        }

        scope.iter().any(|(part, depends)| match part {
            Part::Bound(bound) => *depends && words(&text).any(|word| binds(bound, word)),
            Part::Conjunction(..) | Part::Let => false,
        })
    }

    /// Returns whether one of the alternatives of an expression is a named action.
    fn contains_action(&self, expr: &Expr) -> bool {
        match &*expr.kind {
            ExprKind::Or(parts) => parts.iter().any(|part| self.contains_action(part)),
            ExprKind::Quantifier {
                quantifier: Quantifier::Exists,
                body,
                ..
            } => self.contains_action(body),
            ExprKind::Apply { op, .. } => {
                op.path.is_empty() && self.action_names.contains(&*op.name.name)
            }
            _ => false,
        }
    }

    /// Returns whether an expression only lists named actions, as `Next` usually does.
    fn only_lists_actions(&self, expr: &Expr) -> bool {
        match &*expr.kind {
            ExprKind::Or(parts) => parts.iter().all(|part| self.only_lists_actions(part)),
            ExprKind::Quantifier {
                quantifier: Quantifier::Exists,
                body,
                ..
            } => self.only_lists_actions(body),
            ExprKind::Apply { op, .. } => {
                op.path.is_empty() && self.action_names.contains(&*op.name.name)
            }
            _ => false,
        }
    }

    /// Adds the action that `expr` calls. If the operator only lists other actions, adds those.
    fn visit_operator(
        &mut self,
        expr: &'a Expr,
        name: &'a str,
        args: &'a [Expr],
        scope: &mut Scope<'a>,
        depth: usize,
    ) {
        let definition = match self.definitions.get(name) {
            Some(definition) if self.action_names.contains(name) => definition,
            _ => return self.add_unnamed(expr),
        };
        if args.is_empty() && depth < MAX_DEPTH && self.only_lists_actions(&definition.body) {
            return self.visit(&definition.body, scope, depth + 1);
        }

        let names = definition.params.iter().map(|param| &*param.name.name);
        // The names become code, so they must not be symbols such as `//`.
        if !names
            .clone()
            .chain([name])
            .flat_map(str::chars)
            .all(is_word_char)
        {
            return self.add_unnamed(expr);
        }

        let named_args: Vec<(&str, &Expr)> = names.zip(args).collect();
        let parameters = named_args
            .iter()
            .map(|(name, arg)| self.argument(name, arg, &named_args, scope))
            .collect();
        let plain = Action {
            name: name.to_owned(),
            event: name.to_owned(),
            parameters,
            definition: None,
        };

        // A guarded action gets an event with another name, which the cluster would not report.
        let action = match self.guarded(definition, expr, scope) {
            Some(guarded) if !CLUSTER_EVENTS.contains(&name) => guarded,
            _ => plain.clone(),
        };

        match self.actions.iter_mut().find(|action| action.name == name) {
            None => self.actions.push(action),
            // The action occurs under different conditions, so none of them applies to every event.
            Some(known) if known.definition != action.definition => *known = plain,
            Some(_) => {}
        }
    }

    /// Returns an action with an operator that repeats the conditions around a call of the action.
    /// Returns `None` if no condition depends on the state, or if the action checks the conditions
    /// itself.
    fn guarded(&self, called: &OpDef, call: &Expr, scope: &Scope<'a>) -> Option<Action> {
        let own = own_conditions(called, call);
        let mut step = vec![call.clone()];
        let mut parameters: Vec<Parameter> = Vec::new();

        // The step grows from the call outwards.
        for (part, depends) in scope.iter().rev() {
            match part {
                Part::Bound(bound) => {
                    let text = pretty::expression(&conjunction(step.clone()));
                    let (names, mut conditions) = memberships(bound, &text);
                    for name in names.iter().rev() {
                        parameters.push(self.parameter(name, &reference(name), scope));
                    }

                    // Only a set that depends on the state becomes a condition, as in `m \in msgs`.
                    if *depends {
                        conditions
                            .retain(|condition| !own.contains(&pretty::expression(condition)));
                        step = [conditions, step].concat();
                    }
                }
                Part::Conjunction(parts, position) if *depends => {
                    let before = &parts[..*position];
                    let after = &parts[position + 1..];

                    // A condition outside of a quantifier may bind the same name. A parameter must
                    // not have this name.
                    let mut conditions = before.iter().chain(after);
                    if !conditions.any(|condition| mentions(condition, &parameters)) {
                        step = [before, &step, after].concat();
                    }
                }
                Part::Conjunction(..) => {}
                // The conditions may use definitions that the mapping module does not see.
                Part::Let => return None,
            }
        }

        let has_conditions = step.len() > 1;
        if !has_conditions {
            return None;
        }

        let name = called.name.name.to_string();
        let mut event = format!("{name}Event");
        while self.definitions.get(&event).is_some() {
            event.push('_');
        }

        // The loop has collected the parameters from the innermost to the outermost.
        parameters.reverse();
        Some(Action {
            name,
            event,
            parameters,
            definition: Some(pretty::expression(&conjunction(step))),
        })
    }

    /// Returns the parameter for one of the arguments of a call.
    fn argument(
        &self,
        name: &str,
        arg: &Expr,
        args: &[(&str, &Expr)],
        scope: &Scope<'_>,
    ) -> Parameter {
        let mut parameter = self.parameter(name, arg, scope);
        if !parameter.is_determined {
            return parameter;
        }

        // Find the quantifiers whose names occur in the argument, as `m` does in `m.mdest`.
        let text = pretty::expression(arg);
        let mut bounds = Vec::new();
        for (part, _) in scope {
            if let Part::Bound(bound) = part
                && words(&text).any(|word| binds(bound, word))
            {
                bounds.push(*bound);
            }
        }

        if let Some(value) = in_terms_of_parameters(&text, &bounds, args) {
            parameter.range = shorten_expression(&value);
        } else {
            // The other parameters do not determine the value, so it ranges over a set such as
            // `{m.mdest : m \in msgs}`.
            let sets: Vec<String> = bounds.into_iter().map(bound_text).collect();
            parameter.range = shorten_expression(&format!("{{{text} : {}}}", sets.join(", ")));
            parameter.is_determined = false;
        }
        parameter
    }

    /// Returns a parameter that ranges over a set if `arg` is a quantified name.
    fn parameter(&self, name: &str, arg: &Expr, scope: &Scope<'_>) -> Parameter {
        let text = pretty::expression(arg);

        // The innermost quantifier counts.
        let range = scope.iter().rev().find_map(|(part, _)| match part {
            Part::Bound(bound) if binds(bound, &text) => Some(range(bound)),
            _ => None,
        });

        let domain = match &range {
            Some(range) => self.domain(range),
            None => Domain::Other,
        };
        let is_determined = range.is_none();

        Parameter {
            name: name.to_owned(),
            range: shorten_expression(&range.unwrap_or(text)),
            is_determined,
            domain,
        }
    }

    /// Returns the type of the elements of a set.
    fn domain(&self, range: &str) -> Domain {
        // A difference such as `Node \ {i}` contains only nodes, too.
        let is_nodes = |set: &str| {
            self.nodes
                .is_some_and(|nodes| set == nodes || set.starts_with(&format!("{nodes} \\ ")))
        };

        match range {
            "BOOLEAN" => Domain::Boolean,
            "Nat" | "Int" => Domain::Integer,
            _ if is_nodes(range) => Domain::Node,
            _ if range.strip_prefix("SUBSET ").is_some_and(is_nodes) => Domain::Nodes,
            // `1..N` is a set of integers, but `[1..N -> S]` is not.
            _ if range.contains("..") && !range.contains(['{', '[', ':']) => Domain::Integer,
            _ => Domain::Other,
        }
    }

    fn add_unnamed(&mut self, expr: &Expr) {
        self.unnamed
            .push(shorten_expression(&pretty::expression(expr)));
    }
}

/// Replaces each quantified name in `text` by the parameter that the name is passed to. Returns
/// `None` if one of these names is not an argument.
fn in_terms_of_parameters(text: &str, bounds: &[&Bound], args: &[(&str, &Expr)]) -> Option<String> {
    let mut renamed = String::new();

    // Each piece is a word and the character after the word.
    for piece in text.split_inclusive(|c| !is_word_char(c)) {
        let word = piece.trim_end_matches(|c| !is_word_char(c));
        if bounds.iter().any(|bound| binds(bound, word)) {
            let (parameter, _) = args
                .iter()
                .find(|(_, arg)| pretty::expression(arg) == word)?;
            renamed += &piece.replacen(word, parameter, 1);
        } else {
            renamed += piece;
        }
    }
    Some(renamed)
}

/// Returns whether an expression contains the name of one of the parameters.
fn mentions(expr: &Expr, parameters: &[Parameter]) -> bool {
    let text = pretty::expression(expr);
    words(&text).any(|word| parameters.iter().any(|parameter| parameter.name == word))
}

/// Returns the conditions that an action checks itself, if the names in the call are the names of
/// its parameters.
fn own_conditions(called: &OpDef, call: &Expr) -> Vec<String> {
    let ExprKind::Apply { args, .. } = &*call.kind else {
        unreachable!("a call applies an operator");
    };

    let same = called
        .params
        .iter()
        .zip(args)
        .all(|(param, arg)| *param.name.name == pretty::expression(arg));

    match &*called.body.kind {
        ExprKind::And(parts) if same => parts.iter().map(pretty::expression).collect(),
        _ => Vec::new(),
    }
}

/// Returns the words of an expression, including the names of fields.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c| !is_word_char(c))
}

fn bound_names(bound: &Bound) -> Vec<&str> {
    let (Pattern::Names(names) | Pattern::Tuple(names)) = &bound.pattern;
    names.iter().map(|name| &*name.name).collect()
}

fn binds(bound: &Bound, word: &str) -> bool {
    bound_names(bound).contains(&word)
}

/// Returns the set of a bound as text. The text is empty for `\E x : P`.
fn set_text(bound: &Bound) -> String {
    bound.set.as_ref().map_or(String::new(), pretty::expression)
}

/// Returns a bound as text, such as `x, y \in S`.
fn bound_text(bound: &Bound) -> String {
    let names = bound_names(bound);
    let set = set_text(bound);
    match &bound.pattern {
        Pattern::Names(_) => format!("{} \\in {set}", names.join(", ")),
        Pattern::Tuple(_) => format!("<<{}>> \\in {set}", names.join(", ")),
    }
}

/// Describes the values that a name of a bound can have.
fn range(bound: &Bound) -> String {
    let set = set_text(bound);
    match &bound.pattern {
        Pattern::Names(_) => set,
        Pattern::Tuple(_) => format!("a part of {set}"),
    }
}

/// Returns the names of a bound that a text contains, and the conditions that they are in the set
/// of the bound, such as `x \in S`. The names of a tuple have one condition, `<<x, y>> \in S`.
fn memberships<'a>(bound: &'a Bound, text: &str) -> (Vec<&'a str>, Vec<Expr>) {
    let occurs = |name: &&str| words(text).any(|word| word == *name);
    let mut names = bound_names(bound);
    if !names.iter().any(occurs) {
        return (Vec::new(), Vec::new());
    }

    let elements = match bound.pattern {
        Pattern::Names(_) => {
            names.retain(occurs);
            names.iter().copied().map(reference).collect()
        }
        Pattern::Tuple(_) => {
            let components = names.iter().copied().map(reference).collect();
            vec![expression(ExprKind::Tuple(components))]
        }
    };

    let mut conditions = Vec::new();
    if let Some(set) = &bound.set {
        for element in elements {
            conditions.push(apply("\\in", vec![element, set.clone()]));
        }
    }
    (names, conditions)
}

/// Creates an expression that consists of a name.
fn reference(name: &str) -> Expr {
    apply(name, Vec::new())
}

fn apply(name: &str, args: Vec<Expr>) -> Expr {
    let name = Ident {
        name: name.into(),
        span: Span::default(),
    };
    expression(ExprKind::Apply {
        op: OpName {
            path: Vec::new(),
            name,
        },
        args,
    })
}

fn conjunction(parts: Vec<Expr>) -> Expr {
    expression(ExprKind::And(parts))
}

fn expression(kind: ExprKind) -> Expr {
    Expr::new(kind, Span::default())
}
