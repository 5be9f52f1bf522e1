//! Enumerates the forms of each action.
//!
//! An event may name the node that times out but not the new term, which makes it a step of
//! `\E term \in Terms : Timeout(i, term)`. This expression is a [`Form`] of `Timeout`: the event
//! supplies the *given* parameters, and the remaining *open* ones range over the values that the
//! next-state relation uses.

use std::rc::Rc;

use modelfuzz_tla::Spec;

use crate::calls::{self, Call, Scope, placeholder};
use crate::text::{self, Replacements};

/// Up to this many parameters, an event can supply any subset. Beyond it, the event must supply
/// almost all or almost none.
const MAX_PARAMS_FOR_SUBSETS: usize = 4;

/// Beyond this many parameters, an event must supply them all.
const MAX_PARAMS: usize = 10;

/// The index of the stuttering step in the result of [`all`].
pub(crate) const STUTTERING: usize = 0;

/// An action with some of its parameters supplied by an event.
#[derive(Clone, Debug)]
pub(crate) struct Form {
    pub call: Rc<Call>,
    /// The indices of the parameters that the event supplies.
    pub given: Vec<usize>,
    /// The indices of the other parameters.
    pub open: Vec<usize>,
    /// The scopes that the form omits because they merely bound a given numeric parameter.
    pub disabled: Vec<usize>,
    /// Whether this is the stuttering step, which is always enabled.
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
                disabled: Vec::new(),
                is_stuttering: false,
            };

            let disabled = form.bounding_scopes();
            forms.push(form.clone());
            if !disabled.is_empty() {
                forms.push(Form { disabled, ..form });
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
        disabled: Vec::new(),
        is_stuttering: true,
    }
}

/// Returns the parameter subsets that an event can supply.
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
    /// Returns the scopes that merely bound a given numeric parameter.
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

    /// Returns the conditions that the form omits, such as `v \in Value`.
    pub fn omitted_conditions(&self) -> Vec<String> {
        let mut conditions = Vec::new();
        for &index in &self.disabled {
            if let Scope::Exists { pattern, set, .. } = &self.call.scopes[index] {
                conditions.push(format!("{pattern} \\in {set}"));
            }
        }
        conditions
    }

    /// Renders the form as TLA+, with `values` for the given parameters.
    ///
    /// `conditions` receives the arguments for the open parameters and returns additional
    /// conjuncts.
    pub fn render(
        &self,
        values: &[String],
        conditions: &dyn Fn(&[String]) -> Vec<String>,
    ) -> String {
        let call = &self.call;

        // If the event supplies `i` in `\E i \in S : P(i) /\ A(i)`, its value replaces every `i`.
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

        // Build the expression outwards from the call.
        for (index, scope) in call.scopes.iter().enumerate().rev() {
            body = match scope {
                _ if self.disabled.contains(&index) => body,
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
