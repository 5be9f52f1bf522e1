//! The action calls in the next-state relation, as TLA+ text.

use modelfuzz_tla::ast::{Expr, ExprKind, Pattern};
use modelfuzz_tla::pretty::expression;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{Context, NextAction, Occurrence, Spec};

use crate::text;

/// An action call. All expressions use the names bound by `scopes`.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    pub action: String,
    pub params: Vec<String>,
    pub args: Vec<String>,
    /// Whether the step is a call to the action itself, rather than an anonymous step inside it.
    pub has_name: bool,
    /// The step. A [`placeholder`] can stand for an argument.
    pub step: String,
    /// The expressions that enclose the step, outermost first.
    pub scopes: Vec<Scope>,
}

/// An expression that encloses a step.
#[derive(Clone, Debug)]
pub(crate) enum Scope {
    /// `\E pattern \in set : ...`
    Exists {
        pattern: String,
        set: String,
        /// Whether the set is an interval or a constant set of numbers. Such sets often exist only
        /// to bound the model checker's search.
        is_bound: bool,
    },
    /// `conjunct /\ ...`
    Before(String),
    /// `... /\ conjunct`
    After(String),
}

/// Returns the name that stands for an argument in [`Call::step`].
pub(crate) fn placeholder(param: usize) -> String {
    format!("modelfuzzPlaceholder{param}")
}

/// Returns the calls in a spec's next-state relation.
pub(crate) fn all(spec: &Spec) -> Vec<Call> {
    let mut calls = Vec::new();
    for action in spec.next_actions() {
        for occurrence in &action.occurrences {
            let call = Call::new(&action, occurrence);
            let inner = call.with_quantified_names(occurrence);
            calls.push(call);
            calls.extend(inner);
        }
    }
    calls
}

impl Call {
    fn new(action: &NextAction, occurrence: &Occurrence) -> Call {
        let mut call = Call {
            action: action.name.to_string(),
            params: Vec::new(),
            args: Vec::new(),
            has_name: !action.is_remainder,
            step: expression(&occurrence.step),
            scopes: occurrence.context.iter().flat_map(scopes).collect(),
        };

        // Unless it is anonymous, the step is an operator application.
        let mut head = occurrence.step.clone();
        let mut step_args = Vec::new();
        if let ExprKind::Apply { args, .. } = &mut *head.kind
            && call.has_name
        {
            step_args = args.drain(..).map(|arg| expression(&arg)).collect();
        }

        for (param, arg) in action.parameters.iter().zip(&occurrence.arguments) {
            let arg = expression(arg);
            match step_args.iter_mut().find(|other| **other == arg) {
                Some(place) => *place = placeholder(call.params.len()),
                None if call.binds(&arg) => {}
                // The step has nowhere to take a value from the log line.
                None => continue,
            }
            call.params.push(param.to_string());
            call.args.push(arg);
        }

        if !step_args.is_empty() {
            call.step = text::call(&expression(&head), &step_args);
        }
        call
    }

    /// Reparameterises the call by its quantified variables, if one of them is only part of an
    /// argument. In `\E v \in Value : Append([value |-> v])`, an event might supply just `v`.
    fn with_quantified_names(&self, occurrence: &Occurrence) -> Option<Call> {
        let step = expression(&occurrence.step);

        let mut names = Vec::new();
        for name in text::names(&step) {
            if self.binds(name) && !names.iter().any(|known| known == name) {
                names.push(name.to_owned());
            }
        }

        names
            .iter()
            .any(|name| !self.args.contains(name))
            .then(|| Call {
                params: names.clone(),
                args: names.clone(),
                step: step.clone(),
                ..self.clone()
            })
    }

    /// Returns whether an enclosing quantifier binds this name on its own.
    pub fn binds(&self, name: &str) -> bool {
        let binds =
            |scope: &Scope| matches!(scope, Scope::Exists { pattern, .. } if pattern == name);
        self.scopes.iter().any(binds)
    }
}

fn scopes(context: &Context) -> Vec<Scope> {
    match context {
        Context::Exists { bound, superset } => {
            let (Pattern::Names(names) | Pattern::Tuple(names)) = &bound.pattern;
            let names: Vec<&str> = names.iter().map(|name| &*name.name).collect();
            let pattern = match bound.pattern {
                Pattern::Names(_) => names.join(", "),
                Pattern::Tuple(_) => format!("<<{}>>", names.join(", ")),
            };

            // Forms with an unbounded quantifier fail to load and are dropped at that point.
            let set = bound.set.as_ref().map(expression).unwrap_or_default();
            let is_interval = bound.set.as_ref().is_some_and(
                |set| matches!(&*set.kind, ExprKind::Apply { op, .. } if &*op.name.name == ".."),
            );
            let has_numbers = match superset {
                Some((_, Value::Set(set))) => matches!(set.as_slice(), [Value::Int(_), ..]),
                _ => false,
            };
            let is_bound = is_interval || has_numbers;

            vec![Scope::Exists {
                pattern,
                set,
                is_bound,
            }]
        }
        Context::Conjuncts { before, after } => {
            let text = |conjunct: &Expr| text::conjunct(&expression(conjunct));
            let before = before.iter().map(text).map(Scope::Before);
            before
                .chain(after.iter().rev().map(text).map(Scope::After))
                .collect()
        }
    }
}
