//! Decomposes temporal formulas: identifies temporal expressions, and expands names and
//! quantifiers.

use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{
    Arg, Binder, Builtin, Callee, DefId, Expr, ExprKind, LocalId, Operator, Pattern, Quantifier,
};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::source::Span;
use modelfuzz_tla::standard::describe;
use modelfuzz_tla::value::Value;

use super::env::{Binding, Env};
use super::expr::release_bindings;
use super::replacement::Meaning;
use super::{Compiler, Result};

/// The maximum number of instances of a quantified temporal formula.
const MAX_INSTANCES: usize = 10_000;

impl<'t> Compiler<'t> {
    /// Checks whether an expression contains temporal operators.
    pub(super) fn is_temporal(&mut self, expr: &'t Expr, env: &Env<'t>) -> bool {
        // A false negative is safe: compiling the expression then reports an error.
        self.analyse(false, |compiler| compiler.has_temporal_operator(expr, env))
    }

    fn has_temporal_operator(&mut self, expr: &'t Expr, env: &Env<'t>) -> bool {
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
                self.is_temporal_operator(callee, env, expr.span)
                    || args.iter().any(|arg| self.is_temporal_arg(arg, env))
            }
            ExprKind::Local(local) => self.is_temporal_name(*local, env, expr.span),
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
            Arg::Operator(Operator::Named(callee, _)) => {
                self.is_temporal_operator(callee, env, arg.span())
            }
            Arg::Operator(Operator::Lambda(lambda)) => self.is_temporal(&lambda.body, env),
        }
    }

    /// Checks whether the body of an operator contains temporal operators. Its arguments are
    /// ignored.
    fn is_temporal_operator(&mut self, callee: &'t Callee, env: &Env<'t>, span: Span) -> bool {
        match callee {
            Callee::Def(id, path) => {
                let inner = self.enter_instances(path, env, &mut Vec::new());
                match self.meaning(*id, inner, span) {
                    Meaning::Definition(id, inner) => self.is_temporal_definition(id, &inner),
                    Meaning::Value(_) => false,
                }
            }
            Callee::Local(local) => self.is_temporal_name(*local, env, span),
            Callee::Decl(..) | Callee::Builtin(_) => false,
        }
    }

    fn is_temporal_definition(&mut self, id: DefId, env: &Env<'t>) -> bool {
        if let Some(known) = self.known_temporal.get(&id) {
            return *known;
        }

        // A replacement can make a definition refer to itself. This entry ends the recursion.
        self.known_temporal.insert(id, false);
        let found = self
            .plain_body(id)
            .is_some_and(|body| self.is_temporal(body, env));
        self.known_temporal.insert(id, found);
        found
    }

    fn is_temporal_name(&mut self, local: LocalId, env: &Env<'t>, span: Span) -> bool {
        match env.get(local).map(Rc::as_ref) {
            Some(Binding::Lazy(suspended)) => self.is_temporal(suspended.expr, &suspended.env),
            Some(Binding::Operator { lambda, env }) => self.is_temporal(&lambda.body, env),
            Some(Binding::Named { callee, env }) => self.is_temporal_operator(callee, env, span),
            _ => false,
        }
    }

    /// Replaces the name of a formula by its definition, and a `LET` by its body. Returns `None`
    /// for other expressions.
    pub(super) fn expand_name(
        &mut self,
        expr: &'t Expr,
        env: &Env<'t>,
        fresh: &mut Vec<Rc<Binding<'t>>>,
    ) -> Option<(&'t Expr, Env<'t>)> {
        match &*expr.kind {
            ExprKind::Call(callee, args) => {
                let args = self.bind_args(args, env, fresh);
                self.expand_call(callee, env, &args, fresh, expr.span)
            }
            ExprKind::Local(local) => match &**env.binding(*local) {
                Binding::Lazy(suspended) => Some((suspended.expr, suspended.env.clone())),
                _ => None,
            },
            ExprKind::Let(defs, body) => {
                let (inner, bound) = self.let_bindings(defs, env);
                fresh.extend(bound);
                Some((body, inner))
            }
            _ => None,
        }
    }

    /// Returns the body of a called operator, and an environment with its arguments.
    fn expand_call(
        &mut self,
        callee: &'t Callee,
        env: &Env<'t>,
        args: &[Rc<Binding<'t>>],
        fresh: &mut Vec<Rc<Binding<'t>>>,
        span: Span,
    ) -> Option<(&'t Expr, Env<'t>)> {
        match callee {
            Callee::Def(id, path) => {
                let inner = self.enter_instances(path, env, fresh);
                let Meaning::Definition(id, inner) = self.meaning(*id, inner, span) else {
                    return None;
                };

                let body = self.plain_body(id)?;
                let inner = self.bind_params(&self.definition(id).params, &inner, args);
                Some((body, inner))
            }
            Callee::Local(local) => match &**env.binding(*local) {
                Binding::Operator { lambda, env } => {
                    Some((&lambda.body, self.bind_params(&lambda.params, env, args)))
                }
                Binding::Named { callee, env } => self.expand_call(callee, env, args, fresh, span),
                _ => None,
            },
            Callee::Decl(..) | Callee::Builtin(_) => None,
        }
    }

    /// Returns the environments for a quantifier's body, one for each combination of elements.
    /// Returns `None` if a set depends on the state.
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
            let code = self.expr(set, env)?;
            let Some(set) = self.value_of(code) else {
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
}

/// Binds a name, or a tuple of names, to a constant element.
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
            let mut env = env.clone();
            for (local, value) in locals.iter().zip(seq.as_slice()) {
                env = env.with(*local, constant(value));
            }
            Ok(env)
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
