//! Compiles calls. Most operators are inlined. Recursive operators, and operators that are passed to them, become
//! units.

use std::rc::Rc;

use crate::resolve::tree::{self, Body, Builtin, Def, DefId, Param};
use crate::source::Span;
use crate::standard::{self, Unary};

use super::composition::not_in_composition;
use super::env::{Binding, Env, Frame, RecursiveOperator};
use super::info::{Code, Info};
use super::ir::{Argument, CallExpr, Expr, Kind, Unit, UnitId};
use super::names::same_instance;
use super::{
    Compiler, ConstantValue, INLINE_DEPTH, INLINE_SITES, Pending, Replacement, ReplacementScope,
    Result, internal,
};

/// Calls.
impl<'t> Compiler<'t> {
    /// Compiles a call of a definition. `env` contains the instances that lead to the definition.
    pub(super) fn def(
        &mut self,
        id: DefId,
        env: Env<'t>,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<Code> {
        let env = self.env_of(id, env);
        match self.replacement(id, &env) {
            Some(Replacement::Value(value)) => return Ok(self.constant_code(value, span)),
            Some(Replacement::Definition(other)) if other != id => {
                return self.def(other, Env::default(), args, span);
            }
            _ => {}
        }
        let memorable = args.is_empty() && env.instance.is_none();
        if memorable && let Some(ConstantValue::Known(value)) = self.constants.get(&id).cloned() {
            return Ok(self.constant_code(value, span));
        }
        let mut code = self.nested(span, |compiler| compiler.body(id, &env, args, span))?;
        if memorable && code.info.random && code.info.is_constant() {
            self.fold(&mut code);
        }
        if memorable && let Kind::Const(value) = &code.expr.kind {
            self.constants
                .insert(id, ConstantValue::Known(value.clone()));
        }
        let is_late = !code.info.varies
            && !matches!(
                code.expr.kind,
                Kind::Const(_) | Kind::Fail(_) | Kind::Late(..)
            );
        if memorable && is_late && self.settings.constant_definitions.contains(&id) {
            return Ok(self.late_constant(id, code, span));
        }
        Ok(if memorable {
            self.shared(id, code)
        } else {
            code
        })
    }

    /// Marks the value of a definition that only depends on the variables, and that takes long to compute.
    fn shared(&mut self, id: DefId, mut code: Code) -> Code {
        let info = &code.info;
        let depends_on_more =
            info.primed || info.maybe_primed || info.outer || !info.free.is_empty();
        let is_unusual =
            info.opaque || info.varies || info.late || info.random || self.composition.is_some();
        let is_slow = matches!(
            code.expr.kind,
            Kind::Function(_)
                | Kind::Recursive(_)
                | Kind::Choose(_)
                | Kind::Map(_)
                | Kind::Higher(_)
                | Kind::Call(_)
        );
        if is_slow && !depends_on_more && !is_unusual {
            let site = code.expr.site;
            code.expr = Expr {
                kind: Kind::Shared(id.0, Box::new(code.expr)),
                site,
            };
            code.info.height = code.info.height.saturating_add(1);
        }
        code
    }

    /// Makes all uses of a constant definition share one value, which is computed when it is first needed.
    fn late_constant(&mut self, id: DefId, code: Code, span: Span) -> Code {
        let value = match self
            .constants
            .entry(id)
            .or_insert_with(|| ConstantValue::Late(Rc::default()))
        {
            ConstantValue::Late(value) => value.clone(),
            ConstantValue::Known(_) => return code,
        };
        let info = Info {
            height: code.info.height.saturating_add(1),
            late: true,
            ..Info::default()
        };
        self.code(Kind::Late(value, Box::new(code.expr)), info, span)
    }

    /// Returns the environment of a definition. It is empty if the definition does not depend on instances.
    pub(super) fn env_of(&self, id: DefId, env: Env<'t>) -> Env<'t> {
        let closed = self
            .tree
            .defs
            .get(id.0 as usize)
            .is_some_and(|def| def.closed);
        if closed { env.closed() } else { env }
    }

    /// Returns the replacement of a definition that is reached through the instances of `env`.
    pub(super) fn replacement(&self, id: DefId, env: &Env<'t>) -> Option<Replacement> {
        let (through, replacement) = self.settings.overrides.get(&id)?;
        let through = match through {
            ReplacementScope::Instances(through) => through,
            ReplacementScope::Plain if env.named => return None,
            ReplacementScope::Plain | ReplacementScope::Any => return Some(replacement.clone()),
        };
        let mut instance = env.instance.as_ref();
        for id in through.iter().rev() {
            let here = instance.filter(|here| here.instance == *id)?;
            instance = here.env.instance.as_ref();
        }
        instance.is_none().then(|| replacement.clone())
    }

    /// Returns the replacement of a definition for references in the file of `span`.
    pub(super) fn scoped_replacement(&self, id: DefId, span: Span) -> Option<Replacement> {
        let here = |(file, def, _): &&(_, DefId, _)| *file == span.file && *def == id;
        self.settings
            .scoped
            .iter()
            .find(here)
            .map(|(_, _, replacement)| replacement.clone())
    }

    #[inline(never)]
    fn body(
        &mut self,
        id: DefId,
        env: &Env<'t>,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<Code> {
        let Some(def) = self.tree.defs.get(id.0 as usize) else {
            return Err(internal(span, "a definition is missing"));
        };
        match &def.body {
            Body::Native => match standard::native(self.tree, def) {
                Some(native) => self.native(native, args, span),
                None => Err(internal(span, "a native operator is missing")),
            },
            Body::Expr(body) if def.recursive || self.stops_inlining() => {
                let unit = self.unit_of(id, def, body, env)?;
                self.call_unit(unit, 0, args, span)
            }
            Body::Expr(body) => self.inline(&def.name, &def.params, body, env, args, span),
            Body::Function(local, function) => self.in_inlined_call(&def.name, span, |compiler| {
                compiler.recursive_function(*local, function, env, None)
            }),
            Body::Missing => Err(internal(span, "a definition is announced and missing")),
        }
    }

    /// Whether further calls become units.
    fn stops_inlining(&self) -> bool {
        self.nesting > INLINE_DEPTH || self.program.sites.len() - self.first_site > INLINE_SITES
    }

    #[inline(never)]
    fn inline(
        &mut self,
        name: &Rc<str>,
        params: &[Param],
        body: &'t tree::Expr,
        env: &Env<'t>,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<Code> {
        let inner = self.bind_params(params, env, args, span)?;
        self.in_inlined_call(name, span, |compiler| compiler.expr(body, &inner))
    }

    /// Returns the environment of a body with bound parameters.
    pub(super) fn bind_params(
        &mut self,
        params: &[Param],
        env: &Env<'t>,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<Env<'t>> {
        if params.len() != args.len() {
            return Err(internal(span, "a call has the wrong number of arguments"));
        }
        let bind = |env: Env<'t>, (param, arg): (&Param, &Rc<Binding<'t>>)| {
            env.with(param.local, arg.clone())
        };
        Ok(params.iter().zip(args).fold(env.clone(), bind))
    }

    /// Compiles a call of a bound operator.
    pub(super) fn call_bound(
        &mut self,
        binding: &Rc<Binding<'t>>,
        args: Vec<Rc<Binding<'t>>>,
        span: Span,
    ) -> Result<Code> {
        match &**binding {
            Binding::Operator { lambda, env } => {
                let name = Rc::from("LAMBDA");
                self.nested(span, |compiler| {
                    compiler.inline(&name, &lambda.params, &lambda.body, env, &args, span)
                })
            }
            Binding::Named { callee, env } => self.nested(span, |compiler| {
                compiler.call_named(callee, env, args, span)
            }),
            Binding::Recursive(_) if self.composition.is_some() => {
                Err(not_in_composition(span, "a recursive operator of a LET"))
            }
            Binding::Recursive(operator) => {
                let unit = self.recursive_unit(operator)?;
                let hops = self.frame.depth.saturating_sub(operator.frame.depth);
                self.call_unit(unit, hops, &args, span)
            }
            Binding::Param { slot, depth, .. } => self.apply_param(*slot, *depth, &args, span),
            _ if args.is_empty() => self.bound(binding, span),
            _ => Err(internal(span, "a value is called like an operator")),
        }
    }

    /// Compiles a call of an operator that is only known at run time.
    #[inline(never)]
    fn apply_param(
        &mut self,
        slot: u32,
        depth: u32,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<Code> {
        let mut info = Info::slot(slot);
        let args = self.arguments(args, &vec![0; args.len()], span, &mut info)?;
        let hops = self.frame.depth.saturating_sub(depth);
        if hops > 0 {
            info.free.remove(slot);
            info.outer = true;
        }
        Ok(self.code(Kind::Apply(slot, hops, args), info, span))
    }

    /// Compiles the arguments of a call for parameters with these arities.
    pub(super) fn arguments(
        &mut self,
        args: &[Rc<Binding<'t>>],
        arities: &[usize],
        span: Span,
        info: &mut Info,
    ) -> Result<Box<[Argument]>> {
        let each = args.iter().zip(arities);
        each.map(|(arg, arity)| self.argument(arg, *arity, span, info))
            .collect()
    }

    fn argument(
        &mut self,
        arg: &Rc<Binding<'t>>,
        arity: usize,
        span: Span,
        info: &mut Info,
    ) -> Result<Argument> {
        if arity > 0 {
            return self.operator_argument(arg, arity, span, info);
        }
        let code = self.strict(arg, span)?;
        info.add(&code.info);
        if matches!(
            code.expr.kind,
            Kind::Const(_) | Kind::Var(_) | Kind::Slot(_)
        ) {
            return Ok(Argument::Ready(code.expr));
        }
        let eager = is_cheap(&code.expr);
        let lazy = self.delay(code.expr, code.info.height, code.info.is_volatile());
        Ok(if eager {
            Argument::Eager(lazy)
        } else {
            Argument::Lazy(lazy)
        })
    }

    fn operator_argument(
        &mut self,
        arg: &Rc<Binding<'t>>,
        arity: usize,
        span: Span,
        info: &mut Info,
    ) -> Result<Argument> {
        match &**arg {
            Binding::Param { slot, depth, .. } => {
                let hops = self.frame.depth.saturating_sub(*depth);
                if hops == 0 {
                    info.free.insert(*slot)
                } else {
                    info.outer = true
                }
                Ok(Argument::Received(*slot, hops))
            }
            Binding::Recursive(operator) => {
                let unit = self.recursive_unit(operator)?;
                let hops = self.frame.depth.saturating_sub(operator.frame.depth);
                info.outer = true;
                Ok(Argument::Operator(unit, hops))
            }
            _ => {
                let unit = self.closure(arg, arity, span, info)?;
                Ok(Argument::Operator(unit, 0))
            }
        }
    }

    /// Compiles a call of an operator of the language.
    pub(super) fn call_builtin(
        &mut self,
        builtin: Builtin,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<Code> {
        let mut codes = Vec::with_capacity(args.len());
        for arg in args {
            let primed = self.primed || builtin == Builtin::Prime;
            codes.push(self.with_primed(primed, |compiler| compiler.strict(arg, span))?);
        }
        self.builtin(builtin, codes, span)
    }
}

/// Whether an argument can be evaluated quickly, so that this is done before the call.
fn is_cheap(expr: &Expr) -> bool {
    match &expr.kind {
        Kind::Const(_)
        | Kind::Var(_)
        | Kind::Slot(_)
        | Kind::Param(_)
        | Kind::Lazy(..)
        | Kind::Primed(_) => true,
        Kind::Arith(_, pair) | Kind::Binary(_, pair) => pair.iter().all(is_cheap),
        Kind::Unary(Unary::Powerset | Unary::BigUnion, _) => false,
        Kind::Unary(_, operand) => is_cheap(operand),
        Kind::Path(path) => {
            is_cheap(&path.root)
                && path.steps.iter().all(|step| match step {
                    super::ir::Step::Index(index, _) => is_cheap(index),
                    super::ir::Step::Field(..) => true,
                })
        }
        Kind::Tuple(items) => items.iter().all(is_cheap),
        _ => false,
    }
}

/// Units.
impl<'t> Compiler<'t> {
    pub(super) fn unit_of(
        &mut self,
        id: DefId,
        def: &'t Def,
        body: &'t tree::Expr,
        env: &Env<'t>,
    ) -> Result<UnitId> {
        let known = self.units.iter().find(|(known, instance, prime, _)| {
            *known == id
                && *prime == self.primed
                && same_instance(instance.as_ref(), env.instance.as_ref())
        });
        if let Some((_, _, _, unit)) = known {
            return Ok(*unit);
        }
        let unit = self.new_unit(&def.name, &def.params);
        self.units
            .push((id, env.instance.clone(), self.primed, unit));
        let pending = Pending {
            unit,
            params: &def.params,
            body,
            env: env.clone(),
            primed: self.primed,
        };
        if self.nesting > INLINE_DEPTH {
            self.pending.push(pending);
        } else {
            self.compile_unit(&pending)?;
        }
        Ok(unit)
    }

    fn compile_unit(&mut self, pending: &Pending<'t>) -> Result<()> {
        let frame = Frame::new(0, 1);
        let inner = bind_slots(pending.params, &pending.env, &frame, pending.primed);
        self.fill_unit(pending.unit, frame, |compiler| {
            compiler.with_primed(pending.primed, |compiler| {
                compiler.expr(pending.body, &inner)
            })
        })
    }

    /// Compiles the units that were postponed.
    pub(super) fn compile_pending(&mut self) -> Result<()> {
        while let Some(pending) = self.pending.pop() {
            self.compile_unit(&pending)?;
        }
        Ok(())
    }

    /// Returns the unit of a recursive operator of a `LET`.
    pub(super) fn recursive_unit(&mut self, operator: &RecursiveOperator<'t>) -> Result<UnitId> {
        let at = usize::from(self.primed);
        let mut known = operator.unit.get();
        if let Some(Some(unit)) = known.get(at) {
            return Ok(*unit);
        }
        let unit = self.new_unit(&operator.name, &operator.lambda.params);
        if let Some(place) = known.get_mut(at) {
            *place = Some(unit);
        }
        operator.unit.set(known);
        let Some(env) = operator.env.borrow().clone() else {
            return Err(internal(
                operator.lambda.span,
                "a recursive operator has no environment",
            ));
        };
        let frame = Frame::new(operator.frame.depth + 1, 1);
        let inner = bind_slots(&operator.lambda.params, &env, &frame, self.primed);
        self.fill_unit(unit, frame, |compiler| {
            compiler.expr(&operator.lambda.body, &inner)
        })?;
        Ok(unit)
    }

    /// Compiles an operator that is passed to a unit.
    pub(super) fn closure(
        &mut self,
        operator: &Rc<Binding<'t>>,
        arity: usize,
        span: Span,
        info: &mut Info,
    ) -> Result<UnitId> {
        let unit = self.empty_unit(Rc::from("LAMBDA"), vec![0; arity]);
        let frame = Frame::new(self.frame.depth + 1, 1);
        let depth = frame.depth;
        let primed = self.primed;
        let param = |_| {
            Rc::new(Binding::Param {
                slot: frame.slot(),
                depth,
                primed,
            })
        };
        let args: Vec<_> = (0..arity).map(param).collect();
        self.fill_unit(unit, frame, |compiler| {
            compiler.call_bound(operator, args, span)
        })?;
        if let Some(of) = self
            .program
            .units
            .get(unit.0 as usize)
            .and_then(|unit| unit.info.as_ref())
        {
            info.add(of);
        }
        Ok(unit)
    }

    /// Compiles the body of a unit as an action.
    pub(super) fn fill_action(
        &mut self,
        unit: UnitId,
        def: &'t Def,
        body: &'t tree::Expr,
        env: &Env<'t>,
    ) -> Result<()> {
        let slots = self
            .program
            .units
            .get(unit.0 as usize)
            .map_or(1, |unit| unit.frame as u32);
        let frame = Frame::new(0, 1);
        let inner = bind_slots(&def.params, env, &frame, self.primed);
        frame.slots.set(slots.max(frame.slots.get()));
        let outer = std::mem::replace(&mut self.frame, frame.clone());
        let (call, composition) = (self.call.take(), self.composition.take());
        self.open_units.push(unit);
        let act = self.action_code(body, &inner, false);
        self.open_units.pop();
        (self.call, self.composition) = (call, composition);
        self.frame = outer;
        let (act, _) = act?;
        if let Some(unit) = self.program.units.get_mut(unit.0 as usize) {
            unit.frame = frame.slots.get() as usize;
            unit.action = Some(act);
        }
        Ok(())
    }

    fn new_unit(&mut self, name: &Rc<str>, params: &[Param]) -> UnitId {
        self.empty_unit(
            name.clone(),
            params.iter().map(|param| param.arity).collect(),
        )
    }

    pub(super) fn empty_unit(&mut self, name: Rc<str>, params: Vec<usize>) -> UnitId {
        let unit = Unit {
            name,
            params,
            targets: None,
            frame: 1,
            body: None,
            action: None,
            info: None,
        };
        self.program.units.push(unit);
        UnitId(self.program.units.len() as u32 - 1)
    }

    /// Compiles the body of a unit.
    pub(super) fn fill_unit(
        &mut self,
        unit: UnitId,
        frame: Rc<Frame>,
        make: impl FnOnce(&mut Self) -> Result<Code>,
    ) -> Result<()> {
        let outer = std::mem::replace(&mut self.frame, frame.clone());
        let call = self.call.take();
        // Operators at the top level read nothing that was evaluated before a `\cdot`.
        let composition = if frame.depth == 0 {
            self.composition.take()
        } else {
            self.composition
        };
        self.open_units.push(unit);
        let code = make(self);
        self.open_units.pop();
        (self.call, self.composition) = (call, composition);
        self.frame = outer;
        let code = code?;
        if let Some(unit) = self.program.units.get_mut(unit.0 as usize) {
            let mut info = code.info;
            info.free = Default::default();
            unit.frame = frame.slots.get() as usize;
            (unit.body, unit.info) = (Some(code.expr), Some(info));
        }
        Ok(())
    }

    /// Compiles a call of a unit. `hops` is the number of links to the frame that surrounds its definition.
    pub(super) fn call_unit(
        &mut self,
        unit: UnitId,
        hops: u32,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<Code> {
        let mut info = Info {
            height: 1,
            ..Info::default()
        };
        let arities = self.unit_call_info(unit, &mut info);
        if arities.len() != args.len() {
            return Err(internal(span, "a call has the wrong number of arguments"));
        }
        let args = self.arguments(args, &arities, span, &mut info)?;
        Ok(self.code(
            Kind::Call(Box::new(CallExpr { unit, hops, args })),
            info,
            span,
        ))
    }

    /// Adds the dependencies of a call to `info`, and returns the arities of the parameters.
    pub(super) fn unit_call_info(&mut self, unit: UnitId, info: &mut Info) -> Vec<usize> {
        let Some(of) = self.program.units.get(unit.0 as usize) else {
            return Vec::new();
        };
        match &of.info {
            Some(of) => info.add(of),
            // A recursive call adds nothing. The dependencies of other units that are still being compiled are not
            // known yet.
            None if self.open_units.last() == Some(&unit) => info.add(&Info::default()),
            None => {
                info.add(&Info {
                    opaque: true,
                    maybe_primed: true,
                    ..Info::default()
                });
                (0..self.program.variables.len() as u32).for_each(|var| info.reads.insert(var));
            }
        }
        of.params.clone()
    }
}

fn bind_slots<'t>(params: &[Param], env: &Env<'t>, frame: &Rc<Frame>, primed: bool) -> Env<'t> {
    let depth = frame.depth;
    let bind = |env: Env<'t>, param: &Param| {
        env.with(
            param.local,
            Rc::new(Binding::Param {
                slot: frame.slot(),
                depth,
                primed,
            }),
        )
    };
    params.iter().fold(env.clone(), bind)
}
