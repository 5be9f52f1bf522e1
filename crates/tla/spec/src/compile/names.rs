//! Compiles references to names: bound names, constants, variables, operators, and parts of
//! definitions such as `Inv!2`.

use std::rc::Rc;

use modelfuzz_syntax::resolve::part::{Found, Piece};
use modelfuzz_syntax::resolve::tree::{
    self, Arg, Body, Callee, DeclId, ExprKind, LocalId, Part, Path, PathStep,
};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::source::Span;

use super::action::ActionCode;
use super::code::Code;
use super::env::{Binding, Env, Substitution};
use super::expr::release_bindings;
use super::{Compiler, Replacement, Result};
use modelfuzz_tla::ir::info::Info;
use modelfuzz_tla::ir::{Expr, Kind};

/// Bound names, constants, variables and operators.
impl<'t> Compiler<'t> {
    /// Compiles a bound name without arguments.
    pub(super) fn local(&mut self, local: LocalId, env: &Env<'t>, span: Span) -> Result<Code> {
        let mut code = self.bound(env.binding(local), span)?;
        if let Kind::Lazy(..) = code.expr.kind {
            // The shared code carries the definition's location. Use the name's location for this
            // copy.
            code.expr.site = self.site(span);
        }
        Ok(code)
    }

    /// Compiles a binding without arguments.
    pub(super) fn bound(&mut self, binding: &Rc<Binding<'t>>, span: Span) -> Result<Code> {
        match &**binding {
            Binding::Slot { slot, depth } => {
                let code = self.code(Kind::Slot(*slot), Info::slot(*slot), span);
                Ok(self.read_in_outer_frame(*depth, code))
            }
            Binding::Param {
                slot,
                depth,
                primed,
            } => {
                self.check_param(*depth, *primed, span)?;
                let code = self.code(Kind::Param(*slot), Info::slot(*slot), span);
                Ok(self.read_in_outer_frame(*depth, code))
            }
            Binding::Constant(value) => Ok(self.constant_code(value.clone(), span)),
            Binding::Lazy(suspended)
            | Binding::Function {
                value: suspended, ..
            } => self.suspended(suspended),
            Binding::Operator { .. } | Binding::Named { .. } | Binding::Recursive(_) => {
                self.call_bound(binding, Vec::new(), span)
            }
            Binding::Memo { .. } => Err(Diagnostic::new(
                span,
                "a recursive function can only be applied in its own definition",
            )
            .note("other uses in the definition are not supported yet")),
            Binding::Surroundings(_) => unreachable!("an instance is used as a value"),
        }
    }

    /// Fails if a unit parameter is read in a different state from that of the call.
    pub(super) fn check_param(
        &mut self,
        depth: u32,
        is_call_primed: bool,
        span: Span,
    ) -> Result<()> {
        // The caller has compiled the argument without a prime, and the unit cannot add one.
        if self.primed && !is_call_primed {
            return Err(Diagnostic::new(
                span,
                "priming a parameter of a recursive operator is not supported yet",
            ));
        }
        // An argument from outside the `\cdot` may hold its value from the first state.
        if self.composition.is_some_and(|outside| depth <= outside) {
            self.read_param_in_composition(depth, span)?;
        }

        Ok(())
    }

    /// Adapts code from an outer frame to run in the current frame.
    pub(super) fn read_in_outer_frame(&mut self, depth: u32, mut code: Code) -> Code {
        let hops = self.frame.depth.saturating_sub(depth);
        // Constants and variables are the same in every frame.
        if hops == 0
            || matches!(
                code.expr.kind,
                Kind::Const(_) | Kind::Var(_) | Kind::Primed(_)
            )
        {
            return code;
        }

        let site = code.expr.site;
        // `free` only lists slots of the current frame.
        code.info.free = Default::default();
        code.info.outer = true;

        if let Kind::Outer(inner, _) = &mut code.expr.kind {
            *inner += hops;
            return code;
        }
        Code {
            expr: Expr {
                kind: Kind::Outer(hops, Box::new(code.expr)),
                site,
            },
            info: code.info,
        }
    }

    /// Compiles a constant or a variable.
    #[inline(never)]
    pub(super) fn decl(&mut self, decl: DeclId, env: &Env<'t>, span: Span) -> Result<Code> {
        if let Some((arg, outer)) = self.substituted(decl, env) {
            if let Some(code) = self.substituted_in_enabled(decl, env, span) {
                return Ok(code);
            }
            return match arg {
                Arg::Value(expr) => self.nested(span, |compiler| compiler.expr(expr, &outer)),
                Arg::Operator(_) => unreachable!("an operator is substituted for a value"),
            };
        }

        if let Some(var) = self.settings.variables.get(&decl).copied() {
            if self.is_output(var) && !self.primed {
                return Err(self.unprimed_output(var, span));
            }
            if self.composition.is_some() && !self.primed {
                self.intermediate.insert(var);
            }
            let kind = if self.primed {
                Kind::Primed(var)
            } else {
                Kind::Var(var)
            };
            return Ok(self.code(kind, Info::variable(var, self.primed), span));
        }

        match self.settings.constants.get(&decl).cloned() {
            Some(Replacement::Value(value)) => Ok(self.constant_code(value, span)),
            Some(Replacement::Definition(def)) => self.def(def, Env::default(), &[], span),
            None => Err(self.no_value(decl, span)),
        }
    }

    /// Returns the code for a primed variable inside `ENABLED` that is substituted by an instance
    /// outside it. Returns `None` for all other names.
    fn substituted_in_enabled(&mut self, decl: DeclId, env: &Env<'t>, span: Span) -> Option<Code> {
        if !self.primed || !self.tree.decls[decl.0 as usize].variable {
            return None;
        }

        let instance = self.substitution_of(decl, env)?;
        let scope = self.enabled.as_mut()?;
        if !contains(scope.instance.as_ref(), &instance) {
            return None;
        }

        let known = scope
            .substituted
            .iter()
            .position(|(known, owner)| *known == decl && Rc::ptr_eq(owner, &instance));
        let index = known.unwrap_or(scope.substituted.len());
        if known.is_none() {
            scope.substituted.push((decl, instance));
        }

        // These variables are numbered after the real variables.
        let variable = (self.program.variables.len() + index) as u32;
        let mut info = Info::leaf();
        info.primed = true;
        Some(self.code(Kind::Primed(variable), info, span))
    }

    pub(super) fn no_value(&self, decl: DeclId, span: Span) -> Diagnostic {
        let name = &self.tree.decls[decl.0 as usize].name;
        Diagnostic::new(span, format!("constant `{name}` has no value")).note(format!(
            "assign a value in the configuration: CONSTANT {name} = ..."
        ))
    }

    /// Returns the expression that an instance substitutes for a constant or variable, and its
    /// environment.
    pub(super) fn substituted(&self, decl: DeclId, env: &Env<'t>) -> Option<(&'t Arg, Env<'t>)> {
        let here = self.substitution_of(decl, env)?;
        let with = &self.tree.instances[here.instance.0 as usize].with;
        with.iter()
            .find(|(known, _)| *known == decl)
            .map(|(_, arg)| (arg, here.env.clone()))
    }

    /// Returns the innermost instance that substitutes something for a constant or variable.
    fn substitution_of(&self, decl: DeclId, env: &Env<'t>) -> Option<Rc<Substitution<'t>>> {
        let mut instance = env.instance.clone();
        while let Some(here) = instance {
            let with = &self.tree.instances[here.instance.0 as usize].with;
            if with.iter().any(|(known, _)| *known == decl) {
                return Some(here);
            }
            instance = here.env.instance.clone();
        }
        None
    }

    /// Returns the environment of a definition that is reached through instances. New bindings are
    /// added to `fresh`.
    #[inline(never)]
    pub(super) fn enter_instances(
        &mut self,
        path: &'t Path,
        env: &Env<'t>,
        fresh: &mut Vec<Rc<Binding<'t>>>,
    ) -> Env<'t> {
        let mut inner = env.outside();
        for step in path.iter() {
            inner = self.enter_step(step, env, &inner, fresh);
        }
        inner
    }

    /// Enters one instance of a path. `env` is the arguments' environment, and `outer` is the
    /// previous step's result.
    fn enter_step(
        &mut self,
        step: &'t PathStep,
        env: &Env<'t>,
        outer: &Env<'t>,
        fresh: &mut Vec<Rc<Binding<'t>>>,
    ) -> Env<'t> {
        let instance = &self.tree.instances[step.instance.0 as usize];

        // Instances are compared by address, so all uses of a plain instance share one
        // substitution.
        let plain = step.args.is_empty() && instance.local.is_none();
        if plain && let Some(known) = self.known_instance(step, outer) {
            return Env::through(known);
        }

        let mut surroundings = outer.outside();
        // The substitutions of an instance in a `LET` can use the names that are bound there.
        if let Some(local) = instance.local {
            let Binding::Surroundings(env) = &**env.binding(local) else {
                unreachable!("an instance of a LET has no environment");
            };
            surroundings = env.clone();
        }

        for (param, arg) in instance.params.iter().zip(step.args.iter()) {
            let binding = self.bind_arg(arg, env, fresh);
            surroundings = surroundings.with(param.local, binding);
        }

        let substitution = Rc::new(Substitution {
            instance: step.instance,
            env: surroundings,
        });
        if plain {
            self.instances
                .push((step.instance, outer.instance.clone(), substitution.clone()));
        }
        Env::through(substitution)
    }

    fn known_instance(&self, step: &PathStep, outer: &Env<'t>) -> Option<Rc<Substitution<'t>>> {
        for (instance, around, substitution) in &self.instances {
            if *instance == step.instance && same_instance(around.as_ref(), outer.instance.as_ref())
            {
                return Some(substitution.clone());
            }
        }
        None
    }

    /// Compiles a call to an operator.
    pub(super) fn call_named(
        &mut self,
        callee: &'t Callee,
        env: &Env<'t>,
        args: Vec<Rc<Binding<'t>>>,
        span: Span,
    ) -> Result<Code> {
        match callee {
            Callee::Def(def, path) => {
                let mut fresh = Vec::new();
                let inner = self.enter_instances(path, env, &mut fresh);
                let code = self.def(*def, inner, &args, span)?;
                Ok(self.reset(fresh, code, span))
            }
            Callee::Decl(decl, path) => {
                let mut fresh = Vec::new();
                let inner = self.enter_instances(path, env, &mut fresh);
                let code = self.call_decl(*decl, &inner, args, span)?;
                Ok(self.reset(fresh, code, span))
            }
            Callee::Local(local) => self.call_bound(env.binding(*local), args, span),
            Callee::Builtin(builtin) => self.call_builtin(*builtin, &args, span),
        }
    }

    #[inline(never)]
    fn call_decl(
        &mut self,
        decl: DeclId,
        env: &Env<'t>,
        args: Vec<Rc<Binding<'t>>>,
        span: Span,
    ) -> Result<Code> {
        if args.is_empty() {
            return self.decl(decl, env, span);
        }

        if let Some((arg, env)) = self.substituted(decl, env) {
            let mut fresh = Vec::new();
            let binding = self.bind_arg(arg, &env, &mut fresh);
            return self.call_bound(&binding, args, span);
        }

        match self.settings.constants.get(&decl).cloned() {
            Some(Replacement::Definition(def)) => self.def(def, Env::default(), &args, span),
            Some(Replacement::Value(value)) => Ok(self.constant_code(value, span)),
            None => Err(self.no_value(decl, span)),
        }
    }
}

/// Checks whether an instance is `inner` or one of the instances around it.
fn contains<'t>(inner: Option<&Rc<Substitution<'t>>>, instance: &Rc<Substitution<'t>>) -> bool {
    let mut inner = inner;
    while let Some(here) = inner {
        if Rc::ptr_eq(here, instance) {
            return true;
        }
        inner = here.env.instance.as_ref();
    }
    false
}

/// Checks whether both are the same instance, or both are none.
pub(super) fn same_instance<'t>(
    left: Option<&Rc<Substitution<'t>>>,
    right: Option<&Rc<Substitution<'t>>>,
) -> bool {
    match (left, right) {
        (None, None) => true,
        (Some(left), Some(right)) => Rc::ptr_eq(left, right),
        _ => false,
    }
}

/// A part of a definition, with its environment.
pub(super) struct Selected<'t> {
    pub piece: Piece<'t>,
    pub env: Env<'t>,
    /// The new bindings of this environment.
    pub fresh: Vec<Rc<Binding<'t>>>,
}

/// Parts of definitions.
impl<'t> Compiler<'t> {
    #[inline(never)]
    pub(super) fn part(&mut self, part: &'t Part, env: &Env<'t>, span: Span) -> Result<Code> {
        let Selected { piece, env, fresh } = self.select_part(part, env, span)?;
        let code = match piece {
            Piece::Chain(whole, parts) if is_conjunction(whole) => {
                self.parts(parts, &env, Kind::And, span)
            }
            Piece::Chain(_, parts) => self.parts(parts, &env, Kind::Or, span),
            piece => self.expr(piece.expr(), &env),
        };

        release_bindings(&fresh);
        Ok(self.reset(fresh, code?, span))
    }

    pub(super) fn part_action(
        &mut self,
        part: &'t Part,
        env: &Env<'t>,
        span: Span,
    ) -> Result<ActionCode> {
        let Selected { piece, env, fresh } = self.select_part(part, env, span)?;
        let action = match piece {
            Piece::Chain(whole, parts) if is_conjunction(whole) => self.conjunction(parts, &env),
            Piece::Chain(_, parts) => self.disjunction(parts, &env, false),
            piece => self.action_code(piece.expr(), &env, false),
        };

        release_bindings(&fresh);
        Ok(self.reset_action(fresh, action?))
    }

    /// Follows the selectors of a part such as `Inv!2`, and binds the names on the way.
    pub(super) fn select_part(
        &mut self,
        part: &'t Part,
        env: &Env<'t>,
        span: Span,
    ) -> Result<Selected<'t>> {
        let Callee::Def(id, path) = &part.callee else {
            unreachable!("a part of something that is not a definition");
        };
        let def = self.definition(*id);
        let (Body::Expr(body) | Body::Function(_, body)) = &def.body else {
            let message = format!(
                "`{}` has no subexpressions, because it is not defined in TLA+",
                def.name
            );
            return Err(Diagnostic::new(span, message));
        };

        let mut fresh = Vec::new();
        let inner = self.enter_instances(path, env, &mut fresh);
        let inner = self.env_of(*id, inner);
        let args = self.bind_args(&part.args, env, &mut fresh);
        let mut inner = self.bind_params(&def.params, &inner, &args);

        let mut piece = Piece::Whole(body);
        for step in &part.steps {
            let Found {
                piece: next,
                lets,
                params,
            } = piece.select(&step.kind).map_err(|error| {
                Diagnostic::new(step.span, error.to_string()).label(piece.expr().span, "of this")
            })?;
            for defs in lets {
                let (within, bound) = self.let_bindings(defs, &inner);
                fresh.extend(bound);
                inner = within;
            }

            let args = self.bind_args(&step.args, env, &mut fresh);
            inner = self.bind_params(&params, &inner, &args);
            piece = next;
        }

        Ok(Selected {
            piece,
            env: inner,
            fresh,
        })
    }
}

fn is_conjunction(whole: &tree::Expr) -> bool {
    matches!(&*whole.kind, ExprKind::And(_))
}
