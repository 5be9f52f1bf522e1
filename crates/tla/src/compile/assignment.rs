//! Compiles assignments (`x' = e`, `x' \in S` and `UNCHANGED`), and finds the expressions that contain them.

use std::rc::Rc;

use crate::diagnostic::Diagnostic;
use crate::resolve::tree::{
    self, Arg, Body, Builtin, Callee, DeclId, DefId, ExprKind, LetDef, Operator,
};
use crate::source::Span;

use super::action::ActionCode;
use super::env::{Binding, Env};
use super::info::Info;
use super::ir::{Action, Kind};
use super::{Compiler, Replacement, Result, internal};

/// Assignments.
impl<'t> Compiler<'t> {
    /// Compiles `x' = e` or `x' \in S`. Other equations become conditions.
    pub(super) fn assignment(
        &mut self,
        expr: &'t tree::Expr,
        args: &'t [tree::Expr],
        build: fn(u32, super::ir::Expr) -> Action,
        env: &Env<'t>,
    ) -> Result<ActionCode> {
        let [left, right] = args else {
            return Err(internal(expr.span, "an equation without two sides"));
        };
        if !may_be_variable(left) {
            return self.guard(expr, env);
        }
        let target = self.expr(left, env)?;
        let Kind::Primed(var) = target.expr.kind else {
            return self.guard(expr, env);
        };
        let value = self.expr(right, env)?;
        let info = Info::from_parts([&target.info, &value.info]);
        Ok((build(var, value.expr), info))
    }

    pub(super) fn unchanged_action(
        &mut self,
        args: &'t [tree::Expr],
        env: &Env<'t>,
        span: Span,
    ) -> Result<ActionCode> {
        let [arg] = args else {
            return Err(internal(span, "UNCHANGED without an operand"));
        };
        if self.primed {
            return Err(Diagnostic::new(
                span,
                "the initial predicate cannot contain UNCHANGED",
            ));
        }
        self.unchanged_act(arg, env, span)
    }

    pub(super) fn unchanged_act(
        &mut self,
        arg: &'t tree::Expr,
        env: &Env<'t>,
        span: Span,
    ) -> Result<ActionCode> {
        if self
            .enabled
            .as_ref()
            .is_some_and(|scope| scope.instance.is_some())
        {
            return self.unchanged_in_refinement(arg, env, span);
        }
        let mut vars = Vec::new();
        if self.all_variables(arg, env, &mut vars)? {
            let mut info = Info {
                height: 1,
                primed: true,
                ..Info::default()
            };
            vars.iter().for_each(|var| info.reads.insert(*var));
            if self.composition.is_some() {
                vars.iter().for_each(|var| self.intermediate.insert(*var));
            }
            let site = self.site(span);
            return Ok((Action::Unchanged(vars.into_boxed_slice(), site), info));
        }
        let code = self.with_primed(false, |compiler| compiler.unchanged(arg, env, span))?;
        Ok((Action::Guard(code.expr), code.info))
    }

    /// Compiles `UNCHANGED` in an `ENABLED` for which an instance may substitute expressions for variables.
    fn unchanged_in_refinement(
        &mut self,
        arg: &'t tree::Expr,
        env: &Env<'t>,
        span: Span,
    ) -> Result<ActionCode> {
        if let ExprKind::Tuple(parts) = &*arg.kind {
            let (mut acts, mut info) = (Vec::new(), Info::from_parts(std::iter::empty()));
            for part in parts {
                let (act, of) = self.unchanged_act(part, env, span)?;
                info.add(&of);
                acts.push(act);
            }
            return Ok((Action::And(acts.into_boxed_slice()), info));
        }
        let mut fresh = Vec::new();
        if let ExprKind::Call(..) = &*arg.kind
            && let Some((inner, inner_env)) = self.expand_name(arg, env, &mut fresh)?
        {
            let act = self.unchanged_act(inner, &inner_env, span)?;
            return Ok(self.reset_action(fresh, act));
        }
        let after = self.with_primed(true, |compiler| compiler.expr(arg, env))?;
        let before = self.with_primed(false, |compiler| compiler.expr(arg, env))?;
        let info = Info::from_parts([&before.info, &after.info]);
        match after.expr.kind {
            Kind::Primed(variable) => Ok((Action::Assign(variable, before.expr), info)),
            _ => {
                let code =
                    self.with_primed(false, |compiler| compiler.unchanged(arg, env, span))?;
                Ok((Action::Guard(code.expr), code.info))
            }
        }
    }

    /// Collects the variables in an expression. Returns false if it is not a variable or a tuple of variables.
    fn all_variables(
        &mut self,
        expr: &'t tree::Expr,
        env: &Env<'t>,
        vars: &mut Vec<u32>,
    ) -> Result<bool> {
        match &*expr.kind {
            ExprKind::Tuple(parts) => {
                for part in parts {
                    if !self.all_variables(part, env, vars)? {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
            ExprKind::Call(Callee::Def(id, path), args) if args.is_empty() => {
                let inner = self.enter_instances(path, env, &mut Vec::new())?;
                let inner = self.env_of(*id, inner);
                if self.replacement(*id, &inner).is_some() {
                    return Ok(false);
                }
                match self
                    .tree
                    .defs
                    .get(id.0 as usize)
                    .map(|def| (&def.body, def.recursive))
                {
                    Some((Body::Expr(body), false)) => self.all_variables(body, &inner, vars),
                    _ => Ok(false),
                }
            }
            ExprKind::Local(local) => match env.get(*local).cloned().as_deref() {
                Some(Binding::Lazy(suspended)) => {
                    self.all_variables(suspended.expr, &suspended.env, vars)
                }
                _ => Ok(false),
            },
            ExprKind::Decl(decl) => match self.substituted(*decl, env) {
                Some((Arg::Value(expr), env)) => self.all_variables(expr, &env, vars),
                Some(_) => Ok(false),
                None => {
                    let var = self.settings.variables.get(decl).copied();
                    vars.extend(var);
                    Ok(var.is_some())
                }
            },
            _ => Ok(false),
        }
    }
}

/// Whether an expression may be a primed variable.
fn may_be_variable(expr: &tree::Expr) -> bool {
    match &*expr.kind {
        ExprKind::Builtin(builtin, _) => *builtin == Builtin::Prime,
        ExprKind::Decl(_) | ExprKind::Local(_) => true,
        ExprKind::Call(_, args) => args.is_empty(),
        _ => false,
    }
}

/// The search for assignments.
impl<'t> Compiler<'t> {
    /// Whether an expression may assign primed variables. `seen` contains the definitions that are being examined.
    pub(super) fn assigns(
        &mut self,
        expr: &'t tree::Expr,
        env: &Env<'t>,
        seen: &mut Vec<DefId>,
    ) -> bool {
        match &*expr.kind {
            ExprKind::Builtin(Builtin::Prime | Builtin::Unchanged, _)
            | ExprKind::Square(..)
            | ExprKind::Angle(..) => !self.init,
            ExprKind::Builtin(Builtin::Enabled, _) => false,
            ExprKind::Decl(decl) => self.decl_assigns(*decl, env, seen),
            ExprKind::Local(local) => self.bound_assigns(env.get(*local).cloned(), seen),
            ExprKind::Call(callee, args) => self.call_assigns(callee, args, env, seen),
            ExprKind::Part(part) => self.call_assigns(&part.callee, &part.args, env, seen),
            ExprKind::Let(defs, body) => {
                let (inner, bound) = self.let_bindings(defs, env);
                let found = self.assigns(body, &inner, seen)
                    || defs.iter().any(|def| self.let_assigns(def, &inner, seen));
                super::expr::release_bindings(&bound);
                found
            }
            _ => {
                let mut parts = Vec::new();
                expr.children(&mut |part| parts.push(part));
                parts.into_iter().any(|part| self.assigns(part, env, seen))
            }
        }
    }

    fn let_assigns(&mut self, def: &'t LetDef, env: &Env<'t>, seen: &mut Vec<DefId>) -> bool {
        match def {
            LetDef::Operator { lambda, .. }
            | LetDef::Function {
                function: lambda, ..
            } => self.assigns(&lambda.body, env, seen),
            LetDef::Instance(_) => false,
        }
    }

    fn bound_assigns(&mut self, binding: Option<Rc<Binding<'t>>>, seen: &mut Vec<DefId>) -> bool {
        match binding.as_deref() {
            Some(Binding::Lazy(suspended)) => self.assigns(suspended.expr, &suspended.env, seen),
            Some(Binding::Operator { lambda, env }) => self.assigns(&lambda.body, env, seen),
            Some(Binding::Named { callee, env }) => self.call_assigns(callee, &[], env, seen),
            _ => false,
        }
    }

    fn call_assigns(
        &mut self,
        callee: &'t Callee,
        args: &'t [Arg],
        env: &Env<'t>,
        seen: &mut Vec<DefId>,
    ) -> bool {
        let found = match callee {
            Callee::Def(id, path) => {
                let inner = self
                    .enter_instances(path, env, &mut Vec::new())
                    .unwrap_or_default();
                self.def_assigns(*id, &inner, seen)
            }
            Callee::Local(local) => self.bound_assigns(env.get(*local).cloned(), seen),
            Callee::Builtin(builtin) => matches!(builtin, Builtin::Prime | Builtin::Unchanged),
            Callee::Decl(decl, path) => {
                let inner = self
                    .enter_instances(path, env, &mut Vec::new())
                    .unwrap_or_default();
                self.decl_assigns(*decl, &inner, seen)
            }
        };
        found
            || args.iter().any(|arg| match arg {
                Arg::Value(expr) => self.assigns(expr, env, seen),
                Arg::Operator(Operator::Lambda(lambda)) => self.assigns(&lambda.body, env, seen),
                Arg::Operator(Operator::Named(callee, _)) => {
                    self.call_assigns(callee, &[], env, seen)
                }
            })
    }

    fn decl_assigns(&mut self, decl: DeclId, env: &Env<'t>, seen: &mut Vec<DefId>) -> bool {
        if let Some((arg, env)) = self.substituted(decl, env) {
            return match arg {
                Arg::Value(expr) => self.assigns(expr, &env, seen),
                Arg::Operator(Operator::Lambda(lambda)) => self.assigns(&lambda.body, &env, seen),
                Arg::Operator(Operator::Named(callee, _)) => {
                    self.call_assigns(callee, &[], &env, seen)
                }
            };
        }
        match self.settings.constants.get(&decl).cloned() {
            Some(Replacement::Definition(def)) => self.def_assigns(def, &Env::default(), seen),
            _ => self.init && self.settings.variables.contains_key(&decl),
        }
    }

    fn def_assigns(&mut self, id: DefId, env: &Env<'t>, seen: &mut Vec<DefId>) -> bool {
        let plain = env.is_empty();
        if plain && let Some(known) = self.known_assigns.get(&id) {
            return *known;
        }
        if seen.contains(&id) {
            return false;
        }
        let found = match self.tree.defs.get(id.0 as usize).map(|def| &def.body) {
            Some(Body::Expr(body) | Body::Function(_, body)) => {
                seen.push(id);
                let found = self.assigns(body, env, seen);
                seen.pop();
                found
            }
            _ => false,
        };
        if plain && (found || seen.is_empty()) {
            self.known_assigns.insert(id, found);
        }
        found
    }
}
