//! Compiles actions: separates the parts that assign primed variables from conditions.
//!
//! The initial predicate is also compiled as an action. In it, each variable is treated as a primed one.

use std::rc::Rc;

use crate::diagnostic::Diagnostic;
use crate::resolve::tree::{
    self, Arg, Body, Builtin, Callee, DeclId, DefId, ExprKind, Path, Quantifier,
};
use crate::source::Span;
use crate::standard::Unary;
use crate::value::Value;

use super::binders::{Bound, UNBOUNDED};
use super::env::{Binding, Env};
use super::expr::release_bindings;
use super::info::Info;
use super::ir::{Action, ActionId, Argument, CallExpr, Entry, Kind, SlotId, UnitId, VarId};
use super::{Compiler, Replacement, Result, internal};

/// An action with its dependencies.
pub(super) type ActionCode = (Action, Info);

/// Expressions as actions.
impl<'t> Compiler<'t> {
    /// Compiles an operator as an action whose arguments are given at run time.
    ///
    /// # Errors
    ///
    /// Fails if the operator cannot be evaluated for a step.
    pub fn action_entry(mut self, name: &Rc<str>, def: DefId, path: &'t Path) -> Result<ActionId> {
        let Some(definition) = self.tree.defs.get(def.0 as usize) else {
            return Err(internal(Span::default(), "a definition is missing"));
        };
        if definition.params.iter().any(|param| param.arity > 0) {
            let message = format!("`{name}` takes an operator, so it cannot be run as an action");
            return Err(Diagnostic::new(definition.span, message));
        }
        let params: Vec<SlotId> = definition
            .params
            .iter()
            .map(|_| self.frame.slot())
            .collect();
        let args: Vec<_> = params
            .iter()
            .map(|slot| {
                Rc::new(Binding::Slot {
                    slot: *slot,
                    depth: 0,
                })
            })
            .collect();
        let env = self.enter_instances(path, &Env::default(), &mut Vec::new())?;
        let act = self.def_action(def, env, args, definition.span)?;
        self.compile_pending()?;
        Ok(self.finish_action(name, definition.span, params, act))
    }

    /// Compiles the initial predicate or the next-state relation. Both generate the same number of states as in TLC.
    ///
    /// # Errors
    ///
    /// Fails if the relation cannot be evaluated for a step.
    pub fn relation(
        mut self,
        name: &Rc<str>,
        def: DefId,
        path: &'t Path,
        init: bool,
    ) -> Result<ActionId> {
        let env = self.enter_instances(path, &Env::default(), &mut Vec::new())?;
        let span = self
            .tree
            .defs
            .get(def.0 as usize)
            .map(|def| def.span)
            .unwrap_or_default();
        (self.init, self.primed, self.exact) = (init, init, true);
        let act = self.named_action(def, env, Vec::new(), !init, span)?;
        self.compile_pending()?;
        Ok(self.finish_action(name, span, Vec::new(), act))
    }

    /// Compiles the conjunction of parts of a specification. See [`Compiler::relation`].
    pub(super) fn relation_of_parts(
        &mut self,
        parts: &[(&'t tree::Expr, Env<'t>)],
        init: bool,
    ) -> Result<ActionCode> {
        let mut info = Info::from_parts(std::iter::empty());
        let mut acts = Vec::new();
        (self.init, self.primed, self.exact) = (init, init, true);
        for (expr, env) in parts {
            let (act, of) = self.action_code(expr, env, !init && parts.len() == 1)?;
            info.add(&of);
            acts.push(act);
        }
        self.compile_pending()?;
        let one = if acts.len() == 1 { acts.pop() } else { None };
        Ok((one.unwrap_or(Action::And(acts.into_boxed_slice())), info))
    }

    pub(super) fn finish_action(
        &mut self,
        name: &Rc<str>,
        span: Span,
        params: Vec<SlotId>,
        (code, info): ActionCode,
    ) -> ActionId {
        let frame = self.frame.slots.get() as usize;
        let reads = info.reads.iter().map(|var| var as usize).collect();
        let (height, repeatable) = (info.height, !info.opaque);
        self.program.actions.push(Entry {
            name: name.clone(),
            span,
            params,
            frame,
            code,
            height,
            reads,
            repeatable,
        });
        ActionId(self.program.actions.len() as u32 - 1)
    }

    /// Compiles an expression as an action. `with_names` says whether the disjuncts keep their names.
    pub(super) fn action_code(
        &mut self,
        expr: &'t tree::Expr,
        env: &Env<'t>,
        with_names: bool,
    ) -> Result<ActionCode> {
        if !self.exact && !self.assigns(expr, env, &mut Vec::new()) {
            return self.guard(expr, env);
        }
        self.nested(expr.span, |compiler| {
            compiler.decompose(expr, env, with_names)
        })
    }

    pub(super) fn guard(&mut self, expr: &'t tree::Expr, env: &Env<'t>) -> Result<ActionCode> {
        let code = self.expr(expr, env)?;
        Ok((Action::Guard(code.expr), code.info))
    }

    fn decompose(
        &mut self,
        expr: &'t tree::Expr,
        env: &Env<'t>,
        with_names: bool,
    ) -> Result<ActionCode> {
        let span = expr.span;
        match &*expr.kind {
            ExprKind::And(parts) => self.conjunction(parts, env),
            ExprKind::Or(parts) => self.disjunction(parts, env, with_names),
            ExprKind::Builtin(Builtin::And, parts) => self.conjunction(parts, env),
            ExprKind::Builtin(Builtin::Or, parts) => self.disjunction(parts, env, with_names),
            ExprKind::Builtin(Builtin::Implies, args) => self.implication(args, env, span),
            ExprKind::Builtin(Builtin::Equal, args) => {
                self.assignment(expr, args, Action::Assign, env)
            }
            ExprKind::Builtin(Builtin::In, args) => {
                self.assignment(expr, args, Action::AssignIn, env)
            }
            // `x' \subseteq S` is `x' \in SUBSET S`.
            ExprKind::Builtin(Builtin::SubsetEq, args) => {
                self.assignment(expr, args, assign_subset, env)
            }
            ExprKind::Builtin(Builtin::Unchanged, args) => self.unchanged_action(args, env, span),
            ExprKind::Builtin(Builtin::Compose, args) => self.composition(args, env, span),
            ExprKind::Quantifier(Quantifier::Exists, binders, body) => {
                let mut bound = self.bound_names(binders, env)?;
                if let Some(bound) = bound.as_mut().filter(|_| !self.primed) {
                    self.add_early_conditions(body, bound, false);
                }
                self.quantified(bound, body, with_names, Action::Exists, span)
            }
            ExprKind::Quantifier(Quantifier::All, binders, body) => {
                let bound = self.bound_names(binders, env)?;
                let act = self.quantified(bound, body, false, Action::All, span)?;
                // A condition runs faster than an action.
                if is_condition(&act.0) {
                    self.guard(expr, env)
                } else {
                    Ok(act)
                }
            }
            ExprKind::If(condition, then, otherwise) => {
                self.if_action([condition, then, otherwise], env)
            }
            ExprKind::Case(arms, other) => self.case_action(arms, other.as_ref(), env, span),
            ExprKind::Let(defs, body) => {
                let (inner, bound) = self.let_bindings(defs, env);
                let act = self.action_code(body, &inner, with_names);
                release_bindings(&bound);
                Ok(self.reset_action(bound, act?))
            }
            ExprKind::Square(action, subscript) => {
                self.square_action(action, subscript, env, with_names, span)
            }
            ExprKind::Angle(action, subscript) => self.angle_action(action, subscript, env, span),
            ExprKind::Local(local) => match env.get(*local).cloned() {
                Some(binding) => self.bound_action(&binding, expr, Vec::new(), env),
                None => Err(internal(span, "a name without a binding")),
            },
            ExprKind::Part(part) => self.part_action(part, env, span),
            ExprKind::Call(callee, args) => self.call_action(callee, args, expr, env, with_names),
            _ => self.guard(expr, env),
        }
    }

    pub(super) fn conjunction(
        &mut self,
        parts: &'t [tree::Expr],
        env: &Env<'t>,
    ) -> Result<ActionCode> {
        let mut info = Info::from_parts(std::iter::empty());
        let mut acts = Vec::new();
        for part in parts {
            let (act, of) = self.action_code(part, env, false)?;
            info.add(&of);
            match act {
                Action::And(inner) => acts.extend(inner),
                act => acts.push(act),
            }
        }
        Ok((Action::And(acts.into_boxed_slice()), info))
    }

    pub(super) fn disjunction(
        &mut self,
        parts: &'t [tree::Expr],
        env: &Env<'t>,
        with_names: bool,
    ) -> Result<ActionCode> {
        let mut info = Info::from_parts(std::iter::empty());
        let mut acts = Vec::new();
        for part in parts {
            let (act, of) = self.action_code(part, env, with_names)?;
            info.add(&of);
            acts.push(act);
        }
        Ok((Action::Or(acts.into_boxed_slice()), info))
    }

    fn quantified(
        &mut self,
        bound: Option<Bound<'t>>,
        body: &'t tree::Expr,
        with_names: bool,
        build: fn(Box<[super::ir::Binder]>, Box<Action>) -> Action,
        span: Span,
    ) -> Result<ActionCode> {
        let Some(Bound {
            binders,
            env,
            slots,
            mut info,
        }) = bound
        else {
            let code = self.fail(UNBOUNDED, span);
            return Ok((Action::Guard(code.expr), code.info));
        };
        let (body, of) = self.action_code(body, &env, with_names)?;
        info.add(&of);
        info.remove_bound(slots);
        Ok((build(binders, Box::new(body)), info))
    }

    fn if_action(
        &mut self,
        [condition, then, otherwise]: [&'t tree::Expr; 3],
        env: &Env<'t>,
    ) -> Result<ActionCode> {
        let condition = self.expr(condition, env)?;
        let (then, otherwise) = (
            self.action_code(then, env, false)?,
            self.action_code(otherwise, env, false)?,
        );
        let info = Info::from_parts([&condition.info, &then.1, &otherwise.1]);
        Ok((
            Action::If(Box::new((condition.expr, then.0, otherwise.0))),
            info,
        ))
    }

    /// Compiles `P => A` like TLC, as `IF P THEN A ELSE TRUE`.
    fn implication(
        &mut self,
        args: &'t [tree::Expr],
        env: &Env<'t>,
        span: Span,
    ) -> Result<ActionCode> {
        let [condition, then] = args else {
            return Err(internal(span, "an implication without two sides"));
        };
        let condition = self.expr(condition, env)?;
        let then = self.action_code(then, env, false)?;
        let otherwise = self.constant_code(Value::Bool(true), span);
        let info = Info::from_parts([&condition.info, &then.1]);
        Ok((
            Action::If(Box::new((
                condition.expr,
                then.0,
                Action::Guard(otherwise.expr),
            ))),
            info,
        ))
    }

    fn case_action(
        &mut self,
        arms: &'t [(tree::Expr, tree::Expr)],
        other: Option<&'t tree::Expr>,
        env: &Env<'t>,
        span: Span,
    ) -> Result<ActionCode> {
        let mut info = Info::from_parts(std::iter::empty());
        let mut acts = Vec::new();
        for (guard, act) in arms {
            let guard = self.expr(guard, env)?;
            let (act, of) = self.action_code(act, env, false)?;
            info.add(&guard.info);
            info.add(&of);
            acts.push((guard.expr, act));
        }
        let other = other
            .map(|other| self.action_code(other, env, false))
            .transpose()?;
        let other = other.map(|(act, of)| {
            info.add(&of);
            Box::new(act)
        });
        Ok((
            Action::Case(acts.into_boxed_slice(), other, self.site(span)),
            info,
        ))
    }

    fn square_action(
        &mut self,
        action: &'t tree::Expr,
        subscript: &'t tree::Expr,
        env: &Env<'t>,
        with_names: bool,
        span: Span,
    ) -> Result<ActionCode> {
        let (action, mut info) = self.action_code(action, env, with_names)?;
        let (same, of) = self.unchanged_act(subscript, env, span)?;
        info.add(&of);
        Ok((Action::Or(Box::new([action, same])), info))
    }

    pub(super) fn angle_action(
        &mut self,
        action: &'t tree::Expr,
        subscript: &'t tree::Expr,
        env: &Env<'t>,
        span: Span,
    ) -> Result<ActionCode> {
        let (action, mut info) = self.action_code(action, env, false)?;
        let changed = self.changed(subscript, env, span)?;
        info.add(&changed.info);
        Ok((
            Action::And(Box::new([action, Action::Guard(changed.expr)])),
            info,
        ))
    }

    /// Returns an action that first empties the slots of bindings.
    pub(super) fn reset_action(
        &self,
        bindings: Vec<Rc<Binding<'t>>>,
        (act, mut info): ActionCode,
    ) -> ActionCode {
        let slots = self.slots_of(&bindings);
        if slots.is_empty() {
            return (act, info);
        }
        info.remove_bound(slots.iter().copied());
        (Action::Let(slots.into_boxed_slice(), Box::new(act)), info)
    }
}

fn assign_subset(variable: VarId, set: super::ir::Expr) -> Action {
    let site = set.site;
    Action::AssignIn(
        variable,
        super::ir::Expr {
            kind: Kind::Unary(Unary::Powerset, Box::new(set)),
            site,
        },
    )
}

/// Whether an action assigns nothing and can be true in one way only.
fn is_condition(action: &Action) -> bool {
    match action {
        Action::Guard(_) => true,
        Action::And(parts) => parts.iter().all(is_condition),
        Action::All(_, body) | Action::Let(_, body) => is_condition(body),
        Action::If(parts) => is_condition(&parts.1) && is_condition(&parts.2),
        _ => false,
    }
}

/// Calls of operators as actions.
impl<'t> Compiler<'t> {
    pub(super) fn call_action(
        &mut self,
        callee: &'t Callee,
        args: &'t [Arg],
        expr: &'t tree::Expr,
        env: &Env<'t>,
        with_names: bool,
    ) -> Result<ActionCode> {
        let mut fresh = Vec::new();
        let bindings: Vec<_> = args
            .iter()
            .map(|arg| self.bind_arg(arg, env, &mut fresh))
            .collect();
        let act = match callee {
            Callee::Def(def, path) => {
                let inner = self.enter_instances(path, env, &mut fresh)?;
                let (act, info) =
                    self.named_action(*def, inner, bindings, with_names, expr.span)?;
                (act, info)
            }
            Callee::Local(local) => match env.get(*local).cloned() {
                Some(binding) => self.bound_action(&binding, expr, bindings, env)?,
                None => return Err(internal(expr.span, "an operator without a binding")),
            },
            Callee::Decl(decl, path) => {
                let inner = self.enter_instances(path, env, &mut fresh)?;
                self.decl_action(*decl, &inner, bindings, (expr, env))?
            }
            Callee::Builtin(_) => self.guard(expr, env)?,
        };
        Ok(self.reset_action(fresh, act))
    }

    /// Compiles a declared operator, for which an instance or the configuration substitutes another one.
    fn decl_action(
        &mut self,
        decl: DeclId,
        env: &Env<'t>,
        args: Vec<Rc<Binding<'t>>>,
        (expr, around): (&'t tree::Expr, &Env<'t>),
    ) -> Result<ActionCode> {
        if let Some((arg, env)) = self.substituted(decl, env) {
            let binding = self.bind_arg(arg, &env, &mut Vec::new());
            return self.bound_action(&binding, expr, args, around);
        }
        match self.settings.constants.get(&decl).cloned() {
            Some(Replacement::Definition(def)) => {
                self.def_action(def, Env::default(), args, expr.span)
            }
            _ => self.guard(expr, around),
        }
    }

    /// Compiles a definition, and adds its name if the disjuncts keep their names.
    pub(super) fn named_action(
        &mut self,
        def: DefId,
        env: Env<'t>,
        args: Vec<Rc<Binding<'t>>>,
        with_names: bool,
        span: Span,
    ) -> Result<ActionCode> {
        let (act, info) = self.def_action_code(def, env, args, with_names, span)?;
        match self.tree.defs.get(def.0 as usize) {
            Some(def) if with_names => Ok((
                Action::Named(Box::new((def.name.clone(), def.span, act))),
                info,
            )),
            _ => Ok((act, info)),
        }
    }

    pub(super) fn def_action(
        &mut self,
        def: DefId,
        env: Env<'t>,
        args: Vec<Rc<Binding<'t>>>,
        span: Span,
    ) -> Result<ActionCode> {
        self.def_action_code(def, env, args, false, span)
    }

    fn def_action_code(
        &mut self,
        id: DefId,
        env: Env<'t>,
        args: Vec<Rc<Binding<'t>>>,
        with_names: bool,
        span: Span,
    ) -> Result<ActionCode> {
        let env = self.env_of(id, env);
        let replacement = self.replacement(id, &env);
        if let Some(Replacement::Definition(other)) = replacement
            && other != id
        {
            return self.def_action_code(other, Env::default(), args, with_names, span);
        }
        let Some(def) = self.tree.defs.get(id.0 as usize) else {
            return Err(internal(span, "a definition is missing"));
        };
        match &def.body {
            Body::Expr(body) if def.recursive => {
                let unit = self.action_unit(id, def, body, &env)?;
                self.call_action_unit(unit, &args, span)
            }
            Body::Expr(body) if replacement.is_none() => {
                let inner = self.bind_params(&def.params, &env, &args, span)?;
                self.in_inlined_call(&def.name, span, |compiler| {
                    compiler.nested(span, |compiler| {
                        compiler.action_code(body, &inner, with_names)
                    })
                })
            }
            _ => {
                let code = self.def(id, env, &args, span)?;
                Ok((Action::Guard(code.expr), code.info))
            }
        }
    }

    fn action_unit(
        &mut self,
        id: DefId,
        def: &'t tree::Def,
        body: &'t tree::Expr,
        env: &Env<'t>,
    ) -> Result<UnitId> {
        let unit = self.unit_of(id, def, body, env)?;
        if self.action_units.contains(&unit) {
            return Ok(unit);
        }
        self.action_units.push(unit);
        self.fill_action(unit, def, body, env)?;
        Ok(unit)
    }

    fn call_action_unit(
        &mut self,
        unit: UnitId,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<ActionCode> {
        let mut info = Info {
            height: 1,
            primed: true,
            ..Info::default()
        };
        let arities = self.unit_call_info(unit, &mut info);
        let args: Box<[Argument]> = self.arguments(args, &arities, span, &mut info)?;
        let site = self.site(span);
        Ok((
            Action::Call(
                Box::new(CallExpr {
                    unit,
                    hops: 0,
                    args,
                }),
                site,
            ),
            info,
        ))
    }

    pub(super) fn bound_action(
        &mut self,
        binding: &Rc<Binding<'t>>,
        expr: &'t tree::Expr,
        args: Vec<Rc<Binding<'t>>>,
        env: &Env<'t>,
    ) -> Result<ActionCode> {
        match &**binding {
            Binding::Lazy(suspended) if Rc::ptr_eq(&suspended.frame, &self.frame) => {
                let call = std::mem::replace(&mut self.call, suspended.call);
                let act = self.action_code(suspended.expr, &suspended.env, false);
                self.call = call;
                act
            }
            Binding::Operator { lambda, env } => {
                let inner = self.bind_params(&lambda.params, env, &args, expr.span)?;
                self.action_code(&lambda.body, &inner, false)
            }
            Binding::Named {
                callee: Callee::Def(def, path),
                env,
            } => {
                let mut fresh = Vec::new();
                let inner = self.enter_instances(path, env, &mut fresh)?;
                let act = self.def_action(*def, inner, args, expr.span)?;
                Ok(self.reset_action(fresh, act))
            }
            Binding::Named {
                callee: Callee::Decl(decl, path),
                env: around,
            } => {
                let mut fresh = Vec::new();
                let inner = self.enter_instances(path, around, &mut fresh)?;
                let act = self.decl_action(*decl, &inner, args, (expr, env))?;
                Ok(self.reset_action(fresh, act))
            }
            _ if args.is_empty() => self.guard(expr, env),
            _ => {
                let code = self.call_bound(binding, args, expr.span)?;
                Ok((Action::Guard(code.expr), code.info))
            }
        }
    }
}
