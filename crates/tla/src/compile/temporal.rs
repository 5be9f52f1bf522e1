//! Takes temporal formulas apart: finds out which expressions are temporal, and expands names and quantifiers.

use std::rc::Rc;

use crate::diagnostic::Diagnostic;
use crate::eval::Machine;
use crate::resolve::tree::{
    self, Arg, Binder, Body, Builtin, Callee, Expr, ExprKind, Operator, Pattern, Quantifier,
};
use crate::source::Span;
use crate::standard::describe;
use crate::value::Value;

use super::env::{Binding, Env};
use super::expr::release_bindings;
use super::ir::Kind;
use super::{Compiler, Result};

/// The maximum number of instances of a quantified temporal formula.
const MAX_INSTANCES: usize = 10_000;

impl<'t> Compiler<'t> {
    /// Whether an expression contains temporal operators.
    pub(super) fn is_temporal(&mut self, expr: &'t Expr, env: &Env<'t>) -> bool {
        match &*expr.kind {
            ExprKind::Fairness(..)
            | ExprKind::Builtin(
                Builtin::Always | Builtin::Eventually | Builtin::LeadsTo | Builtin::Guarantees,
                _,
            )
            | ExprKind::Quantifier(Quantifier::TemporalAll | Quantifier::TemporalExists, _, _) => {
                true
            }
            ExprKind::Call(callee, args) => {
                self.is_temporal_operator(callee, env)
                    || args.iter().any(|arg| self.is_temporal_arg(arg, env))
            }
            ExprKind::Local(local) => self.is_temporal_operator(&Callee::Local(*local), env),
            ExprKind::Let(defs, body) => {
                let (inner, bound) = self.let_bindings(defs, env);
                let found = self.is_temporal(body, &inner);
                release_bindings(&bound);
                found
            }
            _ => {
                let mut parts = Vec::new();
                expr.children(&mut |part| parts.push(part));
                parts.into_iter().any(|part| self.is_temporal(part, env))
            }
        }
    }

    fn is_temporal_arg(&mut self, arg: &'t Arg, env: &Env<'t>) -> bool {
        match arg {
            Arg::Value(expr) => self.is_temporal(expr, env),
            Arg::Operator(Operator::Named(callee, _)) => self.is_temporal_operator(callee, env),
            Arg::Operator(Operator::Lambda(lambda)) => self.is_temporal(&lambda.body, env),
        }
    }

    /// Whether the body of an operator contains temporal operators. Its arguments do not count.
    fn is_temporal_operator(&mut self, callee: &Callee, env: &Env<'t>) -> bool {
        match callee {
            Callee::Def(id, _) => {
                if let Some(known) = self.known_temporal.get(id) {
                    return *known;
                }
                let found = match self
                    .tree
                    .defs
                    .get(id.0 as usize)
                    .map(|def| (&def.body, def.recursive))
                {
                    Some((Body::Expr(body), false)) => self.is_temporal(body, &env.outside()),
                    _ => false,
                };
                self.known_temporal.insert(*id, found);
                found
            }
            Callee::Local(local) => match env.get(*local).cloned().as_deref() {
                Some(Binding::Lazy(suspended)) if suspended.recursive.is_none() => {
                    self.is_temporal(suspended.expr, &suspended.env)
                }
                Some(Binding::Operator { lambda, env }) => self.is_temporal(&lambda.body, env),
                Some(Binding::Named { callee, env }) => self.is_temporal_operator(callee, env),
                _ => false,
            },
            Callee::Decl(..) | Callee::Builtin(_) => false,
        }
    }

    /// Replaces the name of a formula by its definition, and a `LET` by its body. Returns `None` for other expressions.
    pub(super) fn expand_name(
        &mut self,
        expr: &'t Expr,
        env: &Env<'t>,
        fresh: &mut Vec<Rc<Binding<'t>>>,
    ) -> Result<Option<(&'t Expr, Env<'t>)>> {
        match &*expr.kind {
            ExprKind::Call(callee, args) => {
                let args: Vec<_> = args
                    .iter()
                    .map(|arg| self.bind_arg(arg, env, fresh))
                    .collect();
                self.expand_call(callee, env, &args, fresh, expr.span)
            }
            ExprKind::Local(local) => match env.get(*local).cloned().as_deref() {
                Some(Binding::Lazy(suspended)) if suspended.recursive.is_none() => {
                    Ok(Some((suspended.expr, suspended.env.clone())))
                }
                _ => Ok(None),
            },
            ExprKind::Let(defs, body) => {
                let (inner, bound) = self.let_bindings(defs, env);
                fresh.extend(bound);
                Ok(Some((body, inner)))
            }
            _ => Ok(None),
        }
    }

    fn expand_call(
        &mut self,
        callee: &'t Callee,
        env: &Env<'t>,
        args: &[Rc<Binding<'t>>],
        fresh: &mut Vec<Rc<Binding<'t>>>,
        span: Span,
    ) -> Result<Option<(&'t Expr, Env<'t>)>> {
        match callee {
            Callee::Def(id, path) => {
                let Some(def) = self
                    .tree
                    .defs
                    .get(id.0 as usize)
                    .filter(|def| !def.recursive)
                else {
                    return Ok(None);
                };
                let Body::Expr(body) = &def.body else {
                    return Ok(None);
                };
                let inner = self.enter_instances(path, env, fresh)?;
                Ok(Some((
                    body,
                    self.bind_params(&def.params, &inner, args, span)?,
                )))
            }
            Callee::Local(local) => match env.get(*local).cloned().as_deref() {
                Some(Binding::Operator { lambda, env: inner }) => Ok(Some((
                    &lambda.body,
                    self.bind_params(&lambda.params, inner, args, span)?,
                ))),
                Some(Binding::Named { callee, env }) => {
                    self.expand_call(callee, env, args, fresh, span)
                }
                _ => Ok(None),
            },
            Callee::Decl(..) | Callee::Builtin(_) => Ok(None),
        }
    }

    /// Returns the environments of the body of a quantifier, one for each combination of elements. Returns `None` if a
    /// set depends on the state.
    ///
    /// # Errors
    ///
    /// Fails if a set cannot be evaluated or if there are too many combinations.
    pub(super) fn instances(
        &mut self,
        binders: &'t [Binder],
        env: &Env<'t>,
        span: Span,
    ) -> Result<Option<Vec<Env<'t>>>> {
        let mut envs = vec![env.clone()];
        for binder in binders {
            let Some(set) = &binder.set else {
                return Ok(None);
            };
            let Some(set) = self.constant_value(set, env)? else {
                return Ok(None);
            };
            let elements = set
                .as_set()
                .map_err(|error| Diagnostic::new(span, error.to_string()))?;
            if envs.len().saturating_mul(elements.len()) > MAX_INSTANCES {
                let message = format!("a temporal formula has more than {MAX_INSTANCES} instances");
                return Err(Diagnostic::new(span, message));
            }
            let mut next = Vec::with_capacity(envs.len() * elements.len());
            for env in &envs {
                for element in elements.iter() {
                    next.push(bind_element(&binder.pattern, element, env, span)?);
                }
            }
            envs = next;
        }
        Ok(Some(envs))
    }

    /// Returns the value of an expression that does not depend on the state.
    fn constant_value(&mut self, expr: &'t tree::Expr, env: &Env<'t>) -> Result<Option<Value>> {
        let code = self.expr(expr, env)?;
        Ok(match code.expr.kind {
            Kind::Const(value) => Some(value),
            Kind::Late(..) => {
                let frame = self.frame.slots.get() as usize;
                Machine::constant(self.program, &code.expr, code.info.height, frame)
            }
            _ => None,
        })
    }
}

fn bind_element<'t>(
    pattern: &Pattern,
    element: &Value,
    env: &Env<'t>,
    span: Span,
) -> Result<Env<'t>> {
    let constant = |value: &Value| Rc::new(Binding::Constant(value.clone()));
    match (pattern, element) {
        (Pattern::Name(local), _) => Ok(env.with(*local, constant(element))),
        (Pattern::Tuple(locals), Value::Seq(seq)) if seq.as_slice().len() == locals.len() => {
            let pairs = locals.iter().zip(seq.as_slice());
            Ok(pairs.fold(env.clone(), |env, (local, value)| {
                env.with(*local, constant(value))
            }))
        }
        (Pattern::Tuple(locals), _) => {
            let message = format!(
                "expected a tuple with {} components, found {}",
                locals.len(),
                describe(element)
            );
            Err(Diagnostic::new(span, message))
        }
    }
}
