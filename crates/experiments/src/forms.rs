//! Builds the forms of actions.
//!
//! An event may name the node that times out, but not the new term. The event then represents
//! `\E term \in Terms : Timeout(i, term)`. This expression is a [`Form`] of `Timeout`: the event
//! gives some parameters, and the others get the values that the next-state relation uses.

use std::rc::Rc;

use modelfuzz_tla::ast::{Expr, ExprKind, Pattern, Quantifier};
use modelfuzz_tla::hash::Set;
use modelfuzz_tla::pretty::expression;
use modelfuzz_tla::{Definition, Spec};

use crate::call_sites::{CallSite, CallSites, Scope};
use crate::syntax::{Substitution, apply, as_name, expr, map_definition, mentions, render_call};

/// An action with more parameters has only the form in which the event gives all parameters.
const MAX_PARAMS: usize = 5;

/// An index into the result of [`all_forms`].
pub(crate) type FormId = usize;

/// The form of a step that changes nothing.
pub(crate) const STUTTERING: FormId = 0;

/// An action of which an event gives some parameters.
#[derive(Clone, Debug)]
pub(crate) struct Form {
    /// The name of the action. A stuttering step has an empty name.
    pub action: Rc<str>,
    /// The names of all parameters.
    pub params: Vec<Rc<str>>,
    /// The indices of the parameters that the event gives.
    pub given: Vec<usize>,
    /// The number of definitions between the next-state relation and the action, or `None` if the
    /// relation does not call the action.
    pub depth: Option<usize>,
    /// The operator that evaluates the form: a generated operator, or the action itself.
    pub operator: Rc<str>,
}

/// Returns the stuttering step, followed by the forms of the actions.
pub(crate) fn all_forms(actions: &[Definition], call_sites: &CallSites, spec: &Spec) -> Vec<Form> {
    let mut forms = vec![Form {
        action: Rc::from(""),
        params: Vec::new(),
        given: Vec::new(),
        depth: Some(0),
        operator: Rc::from("MapNothing"),
    }];

    for action in actions {
        let calls = call_sites.of(&action.name);
        let complete = Form {
            action: action.name.clone(),
            params: action.params.clone(),
            given: (0..action.params.len()).collect(),
            depth: calls.iter().map(|site| site.depth).min(),
            operator: action.name.clone(),
        };

        for given in sufficient_subsets(action.params.len(), calls, spec) {
            forms.push(Form {
                given,
                operator: Rc::from(format!("MapForm{}", forms.len())),
                ..complete.clone()
            });
        }
        forms.push(complete);
    }

    forms
}

/// Returns the proper subsets of the parameters for which the calls can supply the rest.
fn sufficient_subsets(params: usize, calls: &[CallSite], spec: &Spec) -> Vec<Vec<usize>> {
    if calls.is_empty() || params > MAX_PARAMS {
        return Vec::new();
    }

    let mut subsets = Vec::new();
    let full_mask = (1_u32 << params) - 1;
    for mask in 0..full_mask {
        let given: Vec<usize> = (0..params).filter(|bit| mask & (1 << bit) != 0).collect();
        let is_slow = calls
            .iter()
            .any(|site| site.enumerates_large_set(&given, spec));
        if !is_slow {
            subsets.push(given);
        }
    }
    subsets
}

impl Form {
    pub(crate) fn is_stuttering(&self) -> bool {
        self.action.is_empty()
    }

    pub(crate) fn gives_all_params(&self) -> bool {
        self.given.len() == self.params.len()
    }

    /// Returns the definition of [`Form::operator`], unless the spec already has it.
    pub(crate) fn definition(&self, call_sites: &CallSites, spec: &Spec) -> Option<String> {
        if self.operator == self.action {
            return None;
        }

        let params: Vec<String> = self.given.iter().map(|n| format!("mapArg{n}")).collect();
        let head = render_call(&self.operator, &params);
        let body = self.render(&params, &Set::default(), call_sites, spec);
        Some(format!("{head} == {body}\n"))
    }

    /// Returns the form as TLA+, with `args` for the given parameters. Bound variables avoid the
    /// names in `reserved`.
    pub(crate) fn render(
        &self,
        args: &[String],
        reserved: &Set<Rc<str>>,
        call_sites: &CallSites,
        spec: &Spec,
    ) -> String {
        if self.is_stuttering() {
            let variables: Vec<String> = spec.variables().iter().map(ToString::to_string).collect();
            return format!("UNCHANGED <<{}>>", variables.join(", "));
        }
        if self.gives_all_params() {
            return render_call(&self.action, args);
        }

        let mut disjuncts = Vec::new();
        for site in call_sites.of(&self.action) {
            let disjunct = expression(&self.instantiate(site, args, reserved));
            if !disjuncts.contains(&disjunct) {
                disjuncts.push(disjunct);
            }
        }

        match disjuncts.as_slice() {
            [only] => only.clone(),
            several => format!("({})", several.join(") \\/ (")),
        }
    }

    /// Returns the call at `site` with its scopes, and with `args` for the given parameters.
    fn instantiate(&self, site: &CallSite, args: &[String], reserved: &Set<Rc<str>>) -> Expr {
        let mut substitution = Substitution::new(reserved.clone());

        // If the event gives `i` in `\E i \in S : P(i) /\ A(i)`, the field replaces every `i`.
        let mut replaced = Set::default();
        for (&param, arg) in self.given.iter().zip(args) {
            substitution.reserved.insert(Rc::from(arg.as_str()));

            if let Some(variable) = as_name(&site.args[param])
                && site.quantifier_of(variable).is_some()
                && replaced.insert(variable.clone())
            {
                let value = apply(arg, Vec::new());
                substitution.values.insert(variable.clone(), value);
            }
        }

        // The scopes come before the call, because they may rename variables.
        let mut scopes = Vec::new();
        for scope in &site.scopes {
            scopes.extend(rewrite_scope(scope, &mut substitution, &replaced));
        }

        let mut call_args: Vec<Expr> = site
            .args
            .iter()
            .map(|arg| substitution.rewrite(arg))
            .collect();
        for (&param, arg) in self.given.iter().zip(args) {
            call_args[param] = apply(arg, Vec::new());
        }

        let mut call = apply(&self.action, call_args);
        for scope in scopes.into_iter().rev() {
            call = enclose(call, scope);
        }
        call
    }
}

/// Applies a substitution to a scope. Returns `None` for a quantifier if all its variables are
/// replaced.
fn rewrite_scope(
    scope: &Scope,
    substitution: &mut Substitution,
    replaced: &Set<Rc<str>>,
) -> Option<Scope> {
    match scope {
        Scope::Guard(guard) => Some(Scope::Guard(substitution.rewrite(guard))),
        Scope::Let(units) => {
            let units = units
                .iter()
                .map(|unit| map_definition(unit, &mut |part| substitution.rewrite(part)));
            Some(Scope::Let(units.collect()))
        }
        Scope::Exists(bound) => {
            let mut bound = bound.clone();
            bound.set = bound.set.map(|set| substitution.rewrite(&set));

            let (Pattern::Names(names) | Pattern::Tuple(names)) = &mut bound.pattern;
            names.retain(|name| !replaced.contains(&name.name));
            if names.is_empty() {
                return None;
            }

            substitution.bind(&mut bound);
            Some(Scope::Exists(bound))
        }
    }
}

/// Puts a scope around an expression. Leaves out a quantifier that the expression does not need.
fn enclose(body: Expr, scope: Scope) -> Expr {
    match scope {
        Scope::Guard(guard) => expr(ExprKind::And(vec![guard, body])),
        Scope::Let(definitions) => expr(ExprKind::Let { definitions, body }),
        Scope::Exists(_) if !mentions(&body, |name| scope.binds(name)) => body,
        Scope::Exists(bound) => expr(ExprKind::Quantifier {
            quantifier: Quantifier::Exists,
            bounds: vec![bound],
            body,
        }),
    }
}
