//! Compiles actions: separates the parts that assign primed variables from conditions.
//!
//! The initial predicate is also compiled as an action, with every variable treated as primed.

use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{
    self, Arg, Body, Builtin, Callee, DeclId, DefId, ExprKind, Path, Quantifier,
};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::source::Span;
use modelfuzz_tla::standard::Unary;
use modelfuzz_tla::value::Value;

use super::binders::{Bound, UNBOUNDED};
use super::env::{Binding, Env};
use super::expr::release_bindings;
use super::replacement::Meaning;
use super::{Compiler, Replacement, Result};
use modelfuzz_tla::ir::BranchKind;
use modelfuzz_tla::ir::info::Info;
use modelfuzz_tla::ir::{Action, ActionId, Argument, CallExpr, Entry, Kind, SlotId, UnitId, VarId};

/// An action with its dependencies.
pub(super) type ActionCode = (Action, Info);

/// Expressions as actions.
impl<'t> Compiler<'t> {
    /// Compiles an operator as an action whose arguments are supplied at run time.
    ///
    /// # Errors
    ///
    /// Fails if the operator cannot be evaluated for a step.
    pub fn action_entry(mut self, name: &Rc<str>, def: DefId, path: &'t Path) -> Result<ActionId> {
        let (params, action) = self.action_with_parameters(name, def, path)?;
        Ok(self.finish_action(name, self.definition(def).span, params, action))
    }

    /// Compiles an operator as an action. Also returns the slots for its arguments.
    pub(super) fn action_with_parameters(
        &mut self,
        name: &Rc<str>,
        def: DefId,
        path: &'t Path,
    ) -> Result<(Vec<SlotId>, ActionCode)> {
        let definition = self.definition(def);
        if definition.params.iter().any(|param| param.arity > 0) {
            let message = format!("`{name}` takes an operator, so it cannot be run as an action");
            return Err(Diagnostic::new(definition.span, message));
        }

        let mut params = Vec::new();
        let mut args = Vec::new();
        for _ in &definition.params {
            let (slot, binding) = self.new_slot();
            params.push(slot);
            args.push(binding);
        }

        let env = self.enter_instances(path, &Env::default(), &mut Vec::new());
        let action = self.def_action(def, env, args, definition.span)?;
        self.compile_pending()?;
        Ok((params, action))
    }

    /// Compiles the initial predicate or the next-state relation. Both generate the same number of
    /// states as in TLC.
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
        let env = self.enter_instances(path, &Env::default(), &mut Vec::new());
        let span = self.definition(def).span;
        self.start_relation(init);

        let action = self.named_action(def, env, Vec::new(), !init, span)?;
        self.compile_pending()?;
        Ok(self.finish_action(name, span, Vec::new(), action))
    }

    /// Prepares for the initial predicate or the next-state relation.
    fn start_relation(&mut self, init: bool) {
        self.init = init;
        // Only primed variables can be assigned, so the initial predicate is implicitly primed.
        self.primed = init;
        self.exact = true;
    }

    /// Compiles several parts of a specification as one conjunction. See [`Compiler::relation`].
    pub(super) fn relation_of_parts(
        &mut self,
        parts: &[(&'t tree::Expr, Env<'t>)],
        init: bool,
    ) -> Result<ActionCode> {
        self.start_relation(init);
        let with_names = !init && parts.len() == 1;

        let mut info = Info::leaf();
        let mut actions = Vec::new();
        for (expr, env) in parts {
            let (action, part_info) = self.action_code(expr, env, with_names)?;
            info.add(&part_info);
            actions.push(action);
        }
        self.compile_pending()?;

        if actions.len() == 1 {
            return Ok((actions.remove(0), info));
        }
        Ok((Action::And(actions.into_boxed_slice()), info))
    }

    /// Turns an action into an externally callable entry point.
    pub(super) fn finish_action(
        &mut self,
        name: &Rc<str>,
        span: Span,
        params: Vec<SlotId>,
        (code, info): ActionCode,
    ) -> ActionId {
        self.program.actions.push(Entry {
            name: name.clone(),
            span,
            params,
            frame: self.frame.size(),
            code,
            height: info.height,
            reads: info.reads.iter().map(|var| var as usize).collect(),
            repeatable: !info.opaque,
        });
        ActionId(self.program.actions.len() as u32 - 1)
    }

    /// Compiles an expression as an action. `with_names` indicates whether the disjuncts keep their
    /// names.
    pub(super) fn action_code(
        &mut self,
        expr: &'t tree::Expr,
        env: &Env<'t>,
        with_names: bool,
    ) -> Result<ActionCode> {
        // TLC generates a successor for each true disjunct of a condition. If the counts need not
        // match TLC's, one test of the whole condition is faster.
        if !self.exact && !self.assigns(expr, env, &mut Vec::new()) {
            return self.guard(expr, env);
        }

        self.nested(expr.span, |compiler| {
            compiler.decompose(expr, env, with_names)
        })
    }

    /// Compiles an expression as a condition, which assigns nothing.
    pub(super) fn guard(&mut self, expr: &'t tree::Expr, env: &Env<'t>) -> Result<ActionCode> {
        let code = self.expr(expr, env)?;
        let code = self.with_case(code, expr.span, false);
        Ok(self.guard_of(code, expr.span))
    }

    /// Compiles an action according to its outermost operator.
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
                if let Some(bound) = &mut bound {
                    for binder in &mut bound.binders {
                        self.narrow_choice(&binder.names, &mut binder.set, &mut bound.info);
                    }
                }

                // An early condition is a copy of a guard, and could not be skipped with it.
                let disjunct = self.disjunct.as_ref();
                if !self.primed
                    && !disjunct.is_some_and(|open| open.options.skips_guards)
                    && let Some(bound) = &mut bound
                {
                    // The action has yet to assign the primed variables, so early conditions must
                    // not read them.
                    self.add_early_conditions(body, bound, false);
                }
                self.quantified(bound, body, with_names, Action::Exists, span)
            }
            ExprKind::Quantifier(Quantifier::All, binders, body) => {
                let bound = self.bound_names(binders, env)?;
                let action = self.quantified(bound, body, false, Action::All, span)?;
                // A condition runs faster than an action.
                if is_condition(&action.0) {
                    self.guard(expr, env)
                } else {
                    Ok(action)
                }
            }
            ExprKind::If(condition, then, otherwise) => {
                self.if_action([condition, then, otherwise], env)
            }
            ExprKind::Case(arms, other) => self.case_action(arms, other.as_ref(), env, span),
            ExprKind::Let(defs, body) => {
                let (inner, bound) = self.let_bindings(defs, env);
                let action = self.action_code(body, &inner, with_names);
                release_bindings(&bound);
                Ok(self.reset_action(bound, action?))
            }
            ExprKind::Square(action, subscript) => {
                self.square_action(action, subscript, env, with_names, span)
            }
            ExprKind::Angle(action, subscript) => self.angle_action(action, subscript, env, span),
            ExprKind::Local(local) => self.bound_action(env.binding(*local), expr, Vec::new(), env),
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
        let parts = parts.iter().map(|part| self.action_code(part, env, false));
        Ok(conjoin(parts.collect::<Result<_>>()?))
    }

    pub(super) fn disjunction(
        &mut self,
        parts: &'t [tree::Expr],
        env: &Env<'t>,
        with_names: bool,
    ) -> Result<ActionCode> {
        let mut info = Info::leaf();
        let mut actions = Vec::new();
        for part in parts {
            let action = self.action_code(part, env, with_names)?;
            let action = self.branch_with_case(action, part.span);
            let (action, part_info) = self.mark_action(BranchKind::Disjunct, part, action);
            info.add(&part_info);
            actions.push(action);
        }

        Ok((Action::Or(actions.into_boxed_slice()), info))
    }

    /// Compiles `\E` or `\A` as an action. `bound` is `None` if a name has no set.
    fn quantified(
        &mut self,
        bound: Option<Bound<'t>>,
        body: &'t tree::Expr,
        with_names: bool,
        build: fn(Box<[modelfuzz_tla::ir::Binder]>, Box<Action>) -> Action,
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

        self.record_test(&info);
        let (body, part_info) = self.action_code(body, &env, with_names)?;
        info.add(&part_info);
        info.remove_bound(slots);
        Ok((build(binders, Box::new(body)), info))
    }

    fn if_action(
        &mut self,
        [condition, then, otherwise]: [&'t tree::Expr; 3],
        env: &Env<'t>,
    ) -> Result<ActionCode> {
        let condition = self.if_condition(condition, env)?;
        self.record_test(&condition.info);
        let (then, then_info) = self.arm_action(then, env)?;
        let (otherwise, otherwise_info) = self.arm_action(otherwise, env)?;

        let info = Info::from_parts([&condition.info, &then_info, &otherwise_info]);
        let action = Action::If(Box::new((condition.expr, then, otherwise)));
        Ok((action, info))
    }

    /// Compiles `P => A` like TLC, as `IF P THEN A ELSE TRUE`.
    fn implication(
        &mut self,
        args: &'t [tree::Expr],
        env: &Env<'t>,
        span: Span,
    ) -> Result<ActionCode> {
        let [condition, then] = args else {
            unreachable!("an implication without two sides");
        };

        let condition = self.expr(condition, env)?;
        self.record_test(&condition.info);
        let (then, then_info) = self.action_code(then, env, false)?;
        let otherwise = Action::Guard(self.constant_code(Value::Bool(true), span).expr);

        let info = Info::from_parts([&condition.info, &then_info]);
        let action = Action::If(Box::new((condition.expr, then, otherwise)));
        Ok((action, info))
    }

    fn case_action(
        &mut self,
        arms: &'t [(tree::Expr, tree::Expr)],
        other: Option<&'t tree::Expr>,
        env: &Env<'t>,
        span: Span,
    ) -> Result<ActionCode> {
        let mut info = Info::leaf();
        let mut actions = Vec::new();
        for (guard, action) in arms {
            let guard = self.if_condition(guard, env)?;
            self.record_test(&guard.info);
            let (action, part_info) = self.arm_action(action, env)?;
            info.add(&guard.info);
            info.add(&part_info);
            actions.push((guard.expr, action));
        }

        let mut otherwise = None;
        if let Some(other) = other {
            let (action, other_info) = self.arm_action(other, env)?;
            info.add(&other_info);
            otherwise = Some(Box::new(action));
        }

        let action = Action::Case(actions.into_boxed_slice(), otherwise, self.site(span));
        Ok((action, info))
    }

    /// Compiles `[A]_v` as `A \/ UNCHANGED v`.
    fn square_action(
        &mut self,
        action: &'t tree::Expr,
        subscript: &'t tree::Expr,
        env: &Env<'t>,
        with_names: bool,
        span: Span,
    ) -> Result<ActionCode> {
        let (action, mut info) = self.action_code(action, env, with_names)?;
        let (same, part_info) = self.keep_unchanged(subscript, env, span)?;
        info.add(&part_info);
        Ok((Action::Or(Box::new([action, same])), info))
    }

    /// Compiles `<<A>>_v` as `A /\ v' # v`.
    pub(super) fn angle_action(
        &mut self,
        action: &'t tree::Expr,
        subscript: &'t tree::Expr,
        env: &Env<'t>,
        span: Span,
    ) -> Result<ActionCode> {
        let (action, mut info) = self.action_code(action, env, false)?;
        let changed = self.changed(subscript, env, span)?;
        self.record_test(&changed.info);
        info.add(&changed.info);

        let conjuncts = Box::new([action, Action::Guard(changed.expr)]);
        Ok((Action::And(conjuncts), info))
    }

    /// Returns an action that first clears the bindings' slots.
    pub(super) fn reset_action(
        &self,
        bindings: Vec<Rc<Binding<'t>>>,
        (action, mut info): ActionCode,
    ) -> ActionCode {
        let slots = self.slots_of(&bindings);
        if slots.is_empty() {
            return (action, info);
        }

        info.remove_bound(slots.iter().copied());
        (
            Action::Let(slots.into_boxed_slice(), Box::new(action)),
            info,
        )
    }
}

/// Returns the conjunction of compiled actions.
pub(super) fn conjoin(parts: Vec<ActionCode>) -> ActionCode {
    let mut info = Info::leaf();
    let mut actions = Vec::new();
    for (action, part_info) in parts {
        info.add(&part_info);
        match action {
            Action::And(inner) => actions.extend(inner),
            action => actions.push(action),
        }
    }

    (Action::And(actions.into_boxed_slice()), info)
}

fn assign_subset(variable: VarId, set: modelfuzz_tla::ir::Expr) -> Action {
    let site = set.site;
    let kind = Kind::Unary(Unary::Powerset, Box::new(set));
    Action::AssignIn(variable, modelfuzz_tla::ir::Expr { kind, site })
}

/// Checks whether an action assigns nothing and can be true in one way only.
fn is_condition(action: &Action) -> bool {
    match action {
        Action::Guard(_) => true,
        Action::And(parts) => parts.iter().all(is_condition),
        Action::All(_, body) | Action::Let(_, body) => is_condition(body),
        Action::If(parts) => is_condition(&parts.1) && is_condition(&parts.2),
        _ => false,
    }
}

/// Operator calls as actions.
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
        let bindings = self.bind_args(args, env, &mut fresh);

        let action = match callee {
            Callee::Def(def, path) => {
                let inner = self.enter_instances(path, env, &mut fresh);
                self.named_action(*def, inner, bindings, with_names, expr.span)?
            }
            Callee::Local(local) => self.bound_action(env.binding(*local), expr, bindings, env)?,
            Callee::Decl(decl, path) => {
                let inner = self.enter_instances(path, env, &mut fresh);
                self.decl_action(*decl, &inner, bindings, (expr, env))?
            }
            Callee::Builtin(_) => self.guard(expr, env)?,
        };

        Ok(self.reset_action(fresh, action))
    }

    /// Compiles a declared operator, for which an instance or the configuration substitutes another
    /// one.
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
        let (action, info) = self.def_action_code(def, env, args, with_names, span)?;
        if !with_names {
            return Ok((action, info));
        }

        let def = self.definition(def);
        let named = Action::Named(Box::new((def.name.clone(), def.span, action)));
        Ok((named, info))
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

    /// Compiles a call to a definition as an action. Only a recursive operator becomes a unit.
    fn def_action_code(
        &mut self,
        id: DefId,
        env: Env<'t>,
        args: Vec<Rc<Binding<'t>>>,
        with_names: bool,
        span: Span,
    ) -> Result<ActionCode> {
        let name = &self.definition(id).name;
        if let Some(disjunct) = &mut self.disjunct {
            disjunct.applied.push(name.clone());
        }

        let (id, env) = match self.meaning(id, env, span) {
            Meaning::Definition(id, env) => (id, env),
            Meaning::Value(value) => {
                let code = self.constant_code(value, span);
                return Ok((Action::Guard(code.expr), code.info));
            }
        };

        let def = self.definition(id);
        match &def.body {
            Body::Expr(body) if def.recursive => {
                let unit = self.action_unit(id, def, body, &env)?;
                let action = self.call_action_unit(unit, &args, span)?;
                Ok(self.mark_action(super::branches::action_branch(def), body, action))
            }
            Body::Expr(body) => {
                let inner = self.bind_params(&def.params, &env, &args);
                let action = self.in_inlined_call(&def.name, span, |compiler| {
                    compiler.nested(span, |compiler| {
                        compiler.action_code(body, &inner, with_names)
                    })
                })?;
                Ok(self.mark_action(super::branches::action_branch(def), body, action))
            }
            // Native operators and recursive functions assign nothing.
            _ => {
                let code = self.def(id, env, &args, span)?;
                Ok(self.guard_of(code, span))
            }
        }
    }

    /// Returns the unit of a recursive operator, and compiles its body as an action once.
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

        // The unit is recorded first, because its body calls it.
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
            primed: true,
            ..Info::leaf()
        };
        let arities = self.unit_call_info(unit, &mut info);
        let args: Box<[Argument]> = self.call_arguments(unit, args, &arities, span, &mut info)?;
        self.record_test(&info);

        let call = Box::new(CallExpr {
            unit,
            // A top-level definition reads no outer frame.
            hops: 0,
            args,
        });
        Ok((Action::Call(call, self.site(span)), info))
    }

    /// Compiles a bound name, such as a parameter or a `LET` definition, as an action.
    pub(super) fn bound_action(
        &mut self,
        binding: &Rc<Binding<'t>>,
        expr: &'t tree::Expr,
        args: Vec<Rc<Binding<'t>>>,
        env: &Env<'t>,
    ) -> Result<ActionCode> {
        match &**binding {
            // The name may stand for an assignment, so inline the expression instead of reading its
            // value.
            Binding::Lazy(suspended) if Rc::ptr_eq(&suspended.frame, &self.frame) => {
                let call = std::mem::replace(&mut self.call, suspended.call);
                let action = self.action_code(suspended.expr, &suspended.env, false);
                self.call = call;
                action
            }
            Binding::Operator { lambda, env } => {
                let inner = self.bind_params(&lambda.params, env, &args);
                self.action_code(&lambda.body, &inner, false)
            }
            Binding::Named {
                callee: Callee::Def(def, path),
                env,
            } => {
                let mut fresh = Vec::new();
                let inner = self.enter_instances(path, env, &mut fresh);
                let action = self.def_action(*def, inner, args, expr.span)?;
                Ok(self.reset_action(fresh, action))
            }
            Binding::Named {
                callee: Callee::Decl(decl, path),
                env: around,
            } => {
                let mut fresh = Vec::new();
                let inner = self.enter_instances(path, around, &mut fresh);
                let action = self.decl_action(*decl, &inner, args, (expr, env))?;
                Ok(self.reset_action(fresh, action))
            }
            _ if args.is_empty() => self.guard(expr, env),
            _ => {
                let code = self.call_bound(binding, args, expr.span)?;
                Ok(self.guard_of(code, expr.span))
            }
        }
    }
}
