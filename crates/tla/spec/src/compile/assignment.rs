//! Compiles assignments (`x' = e`, `x' \in S` and `UNCHANGED`), and finds the expressions that
//! contain them.

use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{
    self, Arg, Body, Builtin, Callee, DeclId, DefId, ExprKind, LetDef, Operator,
};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::source::Span;

use super::action::ActionCode;
use super::env::{Binding, Env};
use super::expr::release_bindings;
use super::{Compiler, Replacement, Result};
use modelfuzz_tla::ir::info::Info;
use modelfuzz_tla::ir::{Action, Kind};

/// Assignments.
impl<'t> Compiler<'t> {
    /// Compiles `x' = e` or `x' \in S`. Other equations become conditions.
    pub(super) fn assignment(
        &mut self,
        expr: &'t tree::Expr,
        args: &'t [tree::Expr],
        build: fn(u32, modelfuzz_tla::ir::Expr) -> Action,
        env: &Env<'t>,
    ) -> Result<ActionCode> {
        let [left, right] = args else {
            unreachable!("an equation without two sides");
        };
        if !may_be_variable(left) {
            return self.guard(expr, env);
        }

        // Only the compiled code shows whether a name stands for a primed variable.
        let target = self.expr(left, env)?;
        let Kind::Primed(var) = target.expr.kind else {
            return self.guard(expr, env);
        };

        // The output is assigned before the action starts.
        if self.is_output(var) {
            return self.guard(expr, env);
        }
        self.changes_state = true;

        let value = self.expr(right, env)?;
        self.record_assignment(var, &value);

        let mut info = Info::from_parts([&target.info, &value.info]);
        let mut action = build(var, value.expr);
        if let Action::AssignIn(_, set) = &mut action {
            // An empty set disables the action.
            self.record_test(&value.info);
            self.narrow_choice(&[], set, &mut info);
        }
        Ok((action, info))
    }

    pub(super) fn unchanged_action(
        &mut self,
        args: &'t [tree::Expr],
        env: &Env<'t>,
        span: Span,
    ) -> Result<ActionCode> {
        let [arg] = args else {
            unreachable!("UNCHANGED without an operand");
        };
        if self.primed {
            return Err(Diagnostic::new(
                span,
                "the initial predicate cannot contain UNCHANGED",
            ));
        }

        self.keep_unchanged(arg, env, span)
    }

    /// Compiles `UNCHANGED e`. Variables in tuples are assigned. Other parts, such as a constant
    /// that an instance substitutes for a variable, become conditions.
    pub(super) fn keep_unchanged(
        &mut self,
        arg: &'t tree::Expr,
        env: &Env<'t>,
        span: Span,
    ) -> Result<ActionCode> {
        let mut vars = Vec::new();
        // In a refinement, `all_variables` would follow the substitutions, although each primed
        // variable of the instance is an independent variable.
        if self.is_in_refinement() || !self.all_variables(arg, env, &mut vars) {
            return self.nested(span, |compiler| compiler.unchanged_parts(arg, env, span));
        }

        vars.retain(|var| !self.is_output(*var));

        let mut info = Info::leaf();
        info.primed = true;
        for var in &vars {
            info.reads.insert(*var);
        }
        // `UNCHANGED x` also reads `x` without a prime.
        if self.composition.is_some() {
            self.intermediate.extend(&info.reads);
        }

        let site = self.site(span);
        Ok((Action::Unchanged(vars.into_boxed_slice(), site), info))
    }

    /// Compiles `UNCHANGED e` part by part.
    fn unchanged_parts(
        &mut self,
        arg: &'t tree::Expr,
        env: &Env<'t>,
        span: Span,
    ) -> Result<ActionCode> {
        if let ExprKind::Tuple(parts) = &*arg.kind {
            let mut info = Info::leaf();
            let mut actions = Vec::new();
            for part in parts {
                let (action, part_info) = self.keep_unchanged(part, env, span)?;
                info.add(&part_info);
                actions.push(action);
            }
            return Ok((Action::And(actions.into_boxed_slice()), info));
        }

        // A name can stand for a tuple.
        let mut fresh = Vec::new();
        if let Some((inner, inner_env)) = self.expand_name(arg, env, &mut fresh) {
            let action = self.keep_unchanged(inner, &inner_env, span);
            release_bindings(&fresh);
            return Ok(self.reset_action(fresh, action?));
        }

        if !self.is_in_refinement()
            && let ExprKind::Decl(decl) = &*arg.kind
            && let Some((Arg::Value(inner), inner_env)) = self.substituted(*decl, env)
        {
            return self.keep_unchanged(inner, &inner_env, span);
        }

        let after = self.with_primed(true, |compiler| compiler.expr(arg, env))?;
        let before = self.with_primed(false, |compiler| compiler.expr(arg, env))?;
        if let Kind::Primed(variable) = after.expr.kind {
            let info = Info::from_parts([&before.info, &after.info]);
            return Ok((Action::Assign(variable, before.expr), info));
        }

        let code = self.builtin(Builtin::Equal, vec![after, before], span)?;
        self.record_test(&code.info);
        Ok((Action::Guard(code.expr), code.info))
    }

    /// Collects the variables in an expression. Returns false if it is not a variable or a tuple of
    /// variables.
    fn all_variables(&mut self, expr: &'t tree::Expr, env: &Env<'t>, vars: &mut Vec<u32>) -> bool {
        // A false negative is safe: the expression is then compiled part by part.
        self.analyse(false, |compiler| {
            compiler.collect_variables(expr, env, vars)
        })
    }

    fn collect_variables(
        &mut self,
        expr: &'t tree::Expr,
        env: &Env<'t>,
        vars: &mut Vec<u32>,
    ) -> bool {
        match &*expr.kind {
            ExprKind::Tuple(parts) => parts.iter().all(|part| self.all_variables(part, env, vars)),
            ExprKind::Call(Callee::Def(id, path), args) if args.is_empty() => {
                let inner = self.enter_instances(path, env, &mut Vec::new());
                let inner = self.env_of(*id, inner);
                if self.is_replaced(*id, &inner, expr.span) {
                    return false;
                }

                self.plain_body(*id)
                    .is_some_and(|body| self.all_variables(body, &inner, vars))
            }
            ExprKind::Local(local) => match &**env.binding(*local) {
                Binding::Lazy(suspended) => {
                    self.all_variables(suspended.expr, &suspended.env, vars)
                }
                _ => false,
            },
            ExprKind::Decl(decl) => match self.substituted(*decl, env) {
                Some((Arg::Value(expr), env)) => self.all_variables(expr, &env, vars),
                Some(_) => false,
                None => {
                    let var = self.settings.variables.get(decl).copied();
                    vars.extend(var);
                    var.is_some()
                }
            },
            _ => false,
        }
    }
}

/// Checks whether an expression may be a primed variable.
fn may_be_variable(expr: &tree::Expr) -> bool {
    match &*expr.kind {
        ExprKind::Builtin(builtin, _) => *builtin == Builtin::Prime,
        ExprKind::Decl(_) | ExprKind::Local(_) => true,
        ExprKind::Call(_, args) => args.is_empty(),
        _ => false,
    }
}

/// Finding assignments.
impl<'t> Compiler<'t> {
    /// Checks whether an expression may assign primed variables. `seen` contains the definitions
    /// that are being examined.
    pub(super) fn assigns(
        &mut self,
        expr: &'t tree::Expr,
        env: &Env<'t>,
        seen: &mut Vec<DefId>,
    ) -> bool {
        // A false positive is safe, because a condition is also a valid action.
        self.analyse(true, |compiler| compiler.has_assignment(expr, env, seen))
    }

    fn has_assignment(
        &mut self,
        expr: &'t tree::Expr,
        env: &Env<'t>,
        seen: &mut Vec<DefId>,
    ) -> bool {
        match &*expr.kind {
            ExprKind::Builtin(Builtin::Prime | Builtin::Unchanged, _)
            | ExprKind::Square(..)
            | ExprKind::Angle(..) => !self.init,
            // The assignments inside `ENABLED` have no effect outside.
            ExprKind::Builtin(Builtin::Enabled, _) => false,
            ExprKind::Decl(decl) => self.decl_assigns(*decl, env, seen),
            ExprKind::Local(local) => self.bound_assigns(env.get(*local).cloned(), seen),
            ExprKind::Call(callee, args) => self.call_assigns(callee, args, env, seen),
            ExprKind::Part(part) => self.call_assigns(&part.callee, &part.args, env, seen),
            ExprKind::Let(defs, body) => {
                let (inner, bound) = self.let_bindings(defs, env);
                let found = self.assigns(body, &inner, seen)
                    || defs.iter().any(|def| self.let_assigns(def, &inner, seen));
                release_bindings(&bound);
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

    pub(super) fn bound_assigns(
        &mut self,
        binding: Option<Rc<Binding<'t>>>,
        seen: &mut Vec<DefId>,
    ) -> bool {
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
                let inner = self.enter_instances(path, env, &mut Vec::new());
                self.def_assigns(*id, &inner, seen)
            }
            Callee::Local(local) => self.bound_assigns(env.get(*local).cloned(), seen),
            Callee::Builtin(builtin) => matches!(builtin, Builtin::Prime | Builtin::Unchanged),
            Callee::Decl(decl, path) => {
                let inner = self.enter_instances(path, env, &mut Vec::new());
                self.decl_assigns(*decl, &inner, seen)
            }
        };

        found || args.iter().any(|arg| self.arg_assigns(arg, env, seen))
    }

    fn arg_assigns(&mut self, arg: &'t Arg, env: &Env<'t>, seen: &mut Vec<DefId>) -> bool {
        match arg {
            Arg::Value(expr) => self.assigns(expr, env, seen),
            Arg::Operator(Operator::Lambda(lambda)) => self.assigns(&lambda.body, env, seen),
            Arg::Operator(Operator::Named(callee, _)) => self.call_assigns(callee, &[], env, seen),
        }
    }

    fn decl_assigns(&mut self, decl: DeclId, env: &Env<'t>, seen: &mut Vec<DefId>) -> bool {
        if let Some((arg, env)) = self.substituted(decl, env) {
            return self.arg_assigns(arg, &env, seen);
        }

        match self.settings.constants.get(&decl).cloned() {
            Some(Replacement::Definition(def)) => self.def_assigns(def, &Env::default(), seen),
            // The initial predicate assigns variables without a prime.
            _ => self.init && self.settings.variables.contains_key(&decl),
        }
    }

    pub(super) fn def_assigns(&mut self, id: DefId, env: &Env<'t>, seen: &mut Vec<DefId>) -> bool {
        // In an instance, the answer depends on the substitutions, so it cannot be cached.
        let plain = env.is_empty();
        if plain && let Some(known) = self.known_assigns.get(&id) {
            return *known;
        }
        // A recursive call adds nothing to the body that is being examined.
        if seen.contains(&id) {
            self.skipped_calls += 1;
            return false;
        }

        let skipped_before = self.skipped_calls;
        seen.push(id);
        let mut found = match &self.definition(id).body {
            Body::Expr(body) | Body::Function(_, body) => self.assigns(body, env, seen),
            _ => false,
        };
        for other in self.settings.replacing_definitions(id) {
            found = found || self.def_assigns(other, &Env::default(), seen);
        }
        seen.pop();

        // The search skips the definitions in `seen`, so "no" is only certain if it has met none of them.
        if plain && (found || seen.is_empty() || self.skipped_calls == skipped_before) {
            self.known_assigns.insert(id, found);
        }
        found
    }
}
