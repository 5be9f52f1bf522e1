//! Describes the actions of the next-state relation in terms of the root module.

use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{Builtin, Expr, ExprKind, Param};
use modelfuzz_tla::ast;
use modelfuzz_tla::source::Span;
use modelfuzz_tla::value::Value;

use super::Compiler;
use super::alternatives::{Alternative, Application, Around, Innermost, Relation};
use super::env::{Binding, Env};
use super::expr::release_bindings;
use super::replacement::Meaning;
use super::root_syntax::{Writer, same_instances, substitutions};

/// An action of the next-state relation. See [`Spec::next_actions`](crate::Spec::next_actions).
///
/// All syntax trees are valid in the root module, even if the action is in an instance.
#[derive(Clone, Debug)]
pub struct NextAction {
    /// The name of the definition, without instance qualifiers.
    pub name: Rc<str>,
    /// The parameters taken by its instances and the definition. Parameters whose argument is an
    /// operator, a variable or a primed expression are omitted. A name that clashes with one in the
    /// root module is suffixed with an underscore.
    pub parameters: Vec<Rc<str>>,
    /// The alternatives of the relation that belong to the action.
    pub occurrences: Vec<Occurrence>,
    /// The locations of additional alternatives that cannot be expressed in the root module.
    pub omitted: Vec<Span>,
    /// Whether the definition lists other actions, and the occurrences are its remaining steps.
    pub is_remainder: bool,
}

/// One alternative of the next-state relation, such as `\E m \in messages : Receive(m.to, m)`.
#[derive(Clone, Debug)]
pub struct Occurrence {
    /// The parts around the step, from the outermost to the innermost. A quantified name that is
    /// passed as an argument takes the parameter's name.
    pub context: Vec<Context>,
    /// The call to the action, or an unnamed step.
    pub step: ast::Expr,
    /// The value of each parameter.
    pub arguments: Vec<ast::Expr>,
    /// The conditions that the action checks itself.
    pub conditions: Vec<ast::Expr>,
}

/// A part of the next-state relation that surrounds a step.
#[derive(Clone, Debug)]
pub enum Context {
    /// `\E` with one name or one tuple of names.
    Exists {
        /// The names and their set.
        bound: ast::Bound,
        /// A constant set that contains the set of the bound, with its value. For `Node \ {i}`,
        /// this is `Node`.
        superset: Option<(ast::Expr, Value)>,
    },
    /// Other conjuncts, or the condition under which `IF` or `CASE` selects the step.
    Conjuncts {
        /// The conjuncts before the step.
        before: Vec<ast::Expr>,
        /// The conjuncts after the step.
        after: Vec<ast::Expr>,
    },
}

/// The name for steps that appear directly in `[][...]_vars`.
pub(super) const UNNAMED: &str = "Next";

/// A parameter of an action, with its argument in one call.
pub(super) struct Parameter<'t> {
    pub param: &'t Param,
    pub argument: Rc<Binding<'t>>,
}

impl<'t> Compiler<'t> {
    /// Returns the actions of a relation, in order.
    pub fn next_actions(mut self, relation: Relation<'t>) -> Vec<NextAction> {
        let mut fresh = Vec::new();

        let mut groups: Vec<Vec<Alternative<'t>>> = Vec::new();
        for alternative in self.alternatives(relation, true, &mut fresh) {
            if !self.is_step(&alternative) {
                continue;
            }

            let mut known = groups.iter_mut();
            match known.find(|group| same_owner(&group[0], &alternative)) {
                Some(group) => group.push(alternative),
                None => groups.push(vec![alternative]),
            }
        }

        let actions = groups.iter().map(|group| self.describe(group)).collect();
        release_bindings(&fresh);
        actions
    }

    /// Returns false for a definition without primed variables, such as `Never == FALSE`.
    fn is_step(&mut self, alternative: &Alternative<'t>) -> bool {
        let Some(owner) = &alternative.owner else {
            return true;
        };

        let mut args = owner.args.iter();
        self.def_assigns(owner.def, &owner.env, &mut Vec::new())
            || args.any(|arg| self.bound_assigns(Some(arg.clone()), &mut Vec::new()))
    }

    /// Describes the action to which all these alternatives belong.
    fn describe(&mut self, alternatives: &[Alternative<'t>]) -> NextAction {
        let first = &alternatives[0];
        let name = match &first.owner {
            Some(owner) => self.definition(owner.def).name.clone(),
            None => Rc::from(UNNAMED),
        };

        let mut calls: Vec<Vec<Parameter<'t>>> = Vec::new();
        for alternative in alternatives {
            calls.push(self.parameters(alternative));
        }
        self.keep_values(&mut calls);

        let mut action = NextAction {
            name,
            parameters: Vec::new(),
            occurrences: Vec::new(),
            omitted: Vec::new(),
            is_remainder: !matches!(first.step, Innermost::Owner),
        };
        for (alternative, parameters) in alternatives.iter().zip(&calls) {
            let mut writer = Writer::new(self);
            action.parameters = name_parameters(&mut writer, parameters);

            match occurrence(&mut writer, alternative, parameters) {
                Some(occurrence) => action.occurrences.push(occurrence),
                None => action.omitted.push(place(alternative)),
            }
        }
        action
    }

    /// Returns the enclosing instances' parameters and the owner's own.
    pub(super) fn parameters(&self, alternative: &Alternative<'t>) -> Vec<Parameter<'t>> {
        let Some(owner) = &alternative.owner else {
            return Vec::new();
        };

        let mut parameters = Vec::new();
        for substitution in substitutions(&owner.env) {
            for param in &self.tree.instance(substitution.instance).params {
                let argument = substitution.env.binding(param.local).clone();
                parameters.push(Parameter { param, argument });
            }
        }

        // A replacement has its own names for the parameters.
        let def = match self.meaning(owner.def, owner.env.clone(), owner.span) {
            Meaning::Definition(def, _) if !self.definition(def).standard => def,
            _ if self.definition(owner.def).standard => return parameters,
            _ => owner.def,
        };
        for (param, argument) in self.definition(def).params.iter().zip(&owner.args) {
            let argument = argument.clone();
            parameters.push(Parameter { param, argument });
        }
        parameters
    }

    /// Removes parameters that do not receive a plain value in every call.
    pub(super) fn keep_values(&mut self, calls: &mut [Vec<Parameter<'t>>]) {
        for position in (0..calls[0].len()).rev() {
            if !calls.iter().all(|call| self.is_value(&call[position])) {
                for call in calls.iter_mut() {
                    call.remove(position);
                }
            }
        }
    }

    fn is_value(&mut self, parameter: &Parameter<'t>) -> bool {
        let Binding::Lazy(argument) = &*parameter.argument else {
            return parameter.param.arity == 0;
        };

        // An action can prime a variable that it receives as an argument.
        let is_variable = matches!(
            &*argument.expr.kind,
            ExprKind::Decl(decl) if self.tree.decl(*decl).variable
        );
        !is_variable && !self.assigns(argument.expr, &argument.env, &mut Vec::new())
    }

    /// Returns a constant set that contains all elements of a set, with its value.
    fn superset(
        &mut self,
        set: &'t Expr,
        env: &Env<'t>,
        fresh: &mut Vec<Rc<Binding<'t>>>,
    ) -> Option<(&'t Expr, Env<'t>, Value)> {
        let code = self.expr(set, env).ok()?;
        if let Some(value) = self.value_of(code) {
            return Some((set, env.clone(), value));
        }

        let (larger, env) = match &*set.kind {
            ExprKind::Builtin(Builtin::Difference | Builtin::Intersection, sets) => {
                (&sets[0], env.clone())
            }
            ExprKind::SetFilter(binder, _) => (binder.set.as_ref()?, env.clone()),
            _ => self.expand_name(set, env, fresh)?,
        };
        self.superset(larger, &env, fresh)
    }
}

fn same_owner(left: &Alternative<'_>, right: &Alternative<'_>) -> bool {
    match (&left.owner, &right.owner) {
        (Some(left), Some(right)) => left.def == right.def && same_instances(&left.env, &right.env),
        (None, None) => true,
        _ => false,
    }
}

pub(super) fn place(alternative: &Alternative<'_>) -> Span {
    match &alternative.step {
        Innermost::Owner => {
            alternative
                .owner
                .as_ref()
                .expect("a call has an owner")
                .span
        }
        Innermost::Expr(expr, _) | Innermost::Unchanged(expr, _) => expr.span,
    }
}

/// Returns the parameter names. A quantified value passed as an argument takes the parameter's
/// name.
fn name_parameters<'t>(writer: &mut Writer<'_, 't>, parameters: &[Parameter<'t>]) -> Vec<Rc<str>> {
    let mut names = Vec::new();
    for parameter in parameters {
        let name = writer.take_name(&writer.compiler.local_name(parameter.param.local));
        writer.name_value(&parameter.argument, |_| name.clone());
        names.push(name);
    }
    names
}

fn occurrence<'t>(
    writer: &mut Writer<'_, 't>,
    alternative: &Alternative<'t>,
    parameters: &[Parameter<'t>],
) -> Option<Occurrence> {
    // A caller may turn a quantified name into a parameter, so no other part may bind this name.
    for around in alternative.around.iter().rev() {
        if let Around::Exists(binder, env, bindings) = around {
            writer.bound(binder, env, bindings)?;
        }
    }

    let mut context = Vec::new();
    for around in alternative.around.iter().rev() {
        context.push(surrounding(writer, around)?);
    }

    let mut arguments = Vec::new();
    for parameter in parameters {
        arguments.push(writer.binding(&parameter.argument)?);
    }

    let mut conditions = Vec::new();
    let step = match &alternative.step {
        Innermost::Expr(expr, env) => writer.expr(expr, env)?,
        Innermost::Unchanged(subscript, env) => {
            ast::Expr::apply("UNCHANGED", vec![writer.expr(subscript, env)?])
        }
        Innermost::Owner => {
            let owner = alternative.owner.as_ref().expect("a call has an owner");
            let call = writer.definition(owner.def, &owner.env, &owner.args, owner.span)?;
            conditions = own_conditions(writer, owner);
            call
        }
    };

    Some(Occurrence {
        context,
        step,
        arguments,
        conditions,
    })
}

fn surrounding<'t>(writer: &mut Writer<'_, 't>, around: &Around<'t>) -> Option<Context> {
    match around {
        Around::Exists(binder, env, bindings) => {
            let bound = writer.bound(binder, env, bindings)?;

            let mut fresh = Vec::new();
            let found = writer
                .compiler
                .superset(binder.set.as_ref()?, env, &mut fresh);
            let superset =
                found.and_then(|(set, env, value)| Some((writer.expr(set, &env)?, value)));
            release_bindings(&fresh);

            Some(Context::Exists { bound, superset })
        }
        Around::Conjunction(parts, position, env) => Some(Context::Conjuncts {
            before: writer.exprs(&parts[..*position], env)?,
            after: writer.exprs(&parts[position + 1..], env)?,
        }),
        Around::Condition(condition, is_true, env) => {
            let mut condition = writer.expr(condition, env)?;
            if !is_true {
                condition = ast::Expr::apply("~", vec![condition]);
            }
            Some(Context::Conjuncts {
                before: vec![condition],
                after: Vec::new(),
            })
        }
    }
}

/// Returns the conjuncts of an action that assign no variable.
fn own_conditions<'t>(writer: &mut Writer<'_, 't>, call: &Application<'t>) -> Vec<ast::Expr> {
    let compiler = &mut *writer.compiler;
    let Meaning::Definition(def, env) = compiler.meaning(call.def, call.env.clone(), call.span)
    else {
        return Vec::new();
    };
    let Some(ExprKind::And(parts)) = compiler.plain_body(def).map(|body| &*body.kind) else {
        return Vec::new();
    };
    let env = compiler.bind_params(&compiler.definition(def).params, &env, &call.args);

    let mut conditions = Vec::new();
    for part in parts {
        if !writer.compiler.assigns(part, &env, &mut Vec::new()) {
            conditions.extend(writer.expr(part, &env));
        }
    }
    conditions
}
