//! Builds the forms of actions.
//!
//! An event may name the node that times out, but not the new term. The event then is a step of
//! `\E term \in Terms : Timeout(i, term)`. This expression is a [`Form`] of `Timeout`: the event
//! gives some parameters, and the others get the values that the next-state relation uses.

use std::rc::Rc;

use modelfuzz_tla::Spec;

use crate::calls::{self, Call, Scope, placeholder};
use crate::text::{self, Replacements};

/// An event can give each subset of this number of parameters. If an action has more parameters,
/// the event must give nearly all or nearly none.
const MAX_PARAMS_FOR_SUBSETS: usize = 4;

/// An event must give all parameters of an action that has more.
const MAX_PARAMS: usize = 10;

/// The index of the stuttering step in the result of [`all`].
pub(crate) const STUTTERING: usize = 0;

/// An action of which an event gives some parameters.
#[derive(Clone, Debug)]
pub(crate) struct Form {
    pub call: Rc<Call>,
    /// The indices of the parameters that the event gives.
    pub given: Vec<usize>,
    /// The indices of the other parameters.
    pub open: Vec<usize>,
    /// The scopes that the form leaves out, because they only bound a given number.
    pub left_out: Vec<usize>,
    /// Whether the step changes nothing and is always possible.
    pub is_stuttering: bool,
}

/// Returns the stuttering step, followed by the forms of the calls.
pub(crate) fn all(spec: &Spec) -> Vec<Form> {
    let mut forms = vec![stuttering(spec)];

    for call in calls::all(spec) {
        let call = Rc::new(call);
        for given in subsets(call.args.len()) {
            let form = Form {
                call: call.clone(),
                open: (0..call.args.len())
                    .filter(|param| !given.contains(param))
                    .collect(),
                given,
                left_out: Vec::new(),
                is_stuttering: false,
            };

            let left_out = form.bounding_scopes();
            forms.push(form.clone());
            if !left_out.is_empty() {
                forms.push(Form { left_out, ..form });
            }
        }
    }

    forms
}

fn stuttering(spec: &Spec) -> Form {
    let variables: Vec<&str> = spec.variables().iter().map(|name| name.as_str()).collect();
    let call = Call {
        action: String::new(),
        step: format!("UNCHANGED <<{}>>", variables.join(", ")),
        params: Vec::new(),
        args: Vec::new(),
        has_name: false,
        scopes: Vec::new(),
    };

    Form {
        call: Rc::new(call),
        given: Vec::new(),
        open: Vec::new(),
        left_out: Vec::new(),
        is_stuttering: true,
    }
}

/// Returns the subsets of the parameters that an event can give.
fn subsets(params: usize) -> Vec<Vec<usize>> {
    if params > MAX_PARAMS {
        return vec![(0..params).collect()];
    }

    let mut subsets = Vec::new();
    for mask in (0..1_usize << params).rev() {
        let given: Vec<usize> = (0..params).filter(|bit| mask & (1 << bit) != 0).collect();
        if params <= MAX_PARAMS_FOR_SUBSETS || given.len() <= 2 || given.len() + 1 >= params {
            subsets.push(given);
        }
    }
    subsets
}

impl Form {
    /// Returns the scopes that only bound a given number.
    fn bounding_scopes(&self) -> Vec<usize> {
        let mut scopes = Vec::new();
        for (index, scope) in self.call.scopes.iter().enumerate() {
            if let Scope::Exists {
                pattern,
                is_bound: true,
                ..
            } = scope
                && self.given.iter().any(|&p| self.call.args[p] == *pattern)
            {
                scopes.push(index);
            }
        }
        scopes
    }

    /// Returns the conditions that the form leaves out, such as `v \in Value`.
    pub fn left_out_conditions(&self) -> Vec<String> {
        let mut conditions = Vec::new();
        for &index in &self.left_out {
            if let Scope::Exists { pattern, set, .. } = &self.call.scopes[index] {
                conditions.push(format!("{pattern} \\in {set}"));
            }
        }
        conditions
    }

    /// Returns the form as TLA+, with `values` for the given parameters.
    ///
    /// `conditions` gets the arguments for the open parameters, and returns further conjuncts.
    pub fn render(
        &self,
        values: &[String],
        conditions: &dyn Fn(&[String]) -> Vec<String>,
    ) -> String {
        let call = &self.call;

        // If the event gives `i` in `\E i \in S : P(i) /\ A(i)`, its value replaces every `i`.
        let mut replacements = Replacements::new();
        for (&param, value) in self.given.iter().zip(values) {
            let arg = &call.args[param];
            if call.binds(arg) {
                replacements.push((arg.clone(), value.clone()));
            }
        }
        let replace = |text: &String| text::replace(text, &replacements);

        let mut args: Vec<String> = call.args.iter().map(replace).collect();
        for (&param, value) in self.given.iter().zip(values) {
            args[param].clone_from(value);
        }

        let open: Vec<String> = self.open.iter().map(|&param| args[param].clone()).collect();
        let mut arguments = replacements.clone();
        arguments.extend(
            args.into_iter()
                .enumerate()
                .map(|(param, arg)| (placeholder(param), arg)),
        );

        let mut body = text::replace(&text::conjunct(&call.step), &arguments);
        for condition in conditions(&open) {
            body = format!("{body} /\\ {condition}");
        }

        // The expression grows from the call outwards.
        for (index, scope) in call.scopes.iter().enumerate().rev() {
            body = match scope {
                _ if self.left_out.contains(&index) => body,
                Scope::Before(other) => format!("{} /\\ {body}", replace(other)),
                Scope::After(other) => format!("{body} /\\ {}", replace(other)),
                Scope::Exists { pattern, set, .. }
                    if replacements.iter().any(|(name, _)| name == pattern) =>
                {
                    let condition = format!("{} \\in {}", replace(pattern), replace(set));
                    format!("{} /\\ {body}", text::conjunct(&condition))
                }
                Scope::Exists { pattern, set, .. }
                    if text::names(pattern).any(|name| text::mentions(&body, name)) =>
                {
                    format!("\\E {pattern} \\in {} : {body}", replace(set))
                }
                Scope::Exists { .. } => body,
            };
        }
        body
    }
}
