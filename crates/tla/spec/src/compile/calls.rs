//! Compiles calls. Most operators are inlined. Recursive operators, and operators that are passed
//! to them, become units.

use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{self, Body, Builtin, Def, DefId, Param};
use modelfuzz_tla::source::Span;
use modelfuzz_tla::standard::{self, Unary};

use super::code::Code;
use super::composition::not_in_composition;
use super::env::{Binding, Env, Frame, RecursiveOperator};
use super::names::same_instance;
use super::replacement::Meaning;
use super::{Compiler, ConstantValue, MAX_INLINE_DEPTH, MAX_INLINE_SITES, Pending, Result};
use modelfuzz_tla::ir::info::Info;
use modelfuzz_tla::ir::{Argument, CallExpr, Expr, Kind, Unit, UnitId};

/// Calls.
impl<'t> Compiler<'t> {
    /// Compiles a call to a definition. `env` contains the instances that lead to the definition.
    pub(super) fn def(
        &mut self,
        id: DefId,
        env: Env<'t>,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<Code> {
        let (id, env) = match self.meaning(id, env, span) {
            Meaning::Definition(id, env) => (id, env),
            Meaning::Value(value) => return Ok(self.constant_code(value, span)),
        };

        // Without arguments and instances, all uses of the definition can share one value.
        let is_shared = args.is_empty() && env.instance.is_none();
        if is_shared && let Some(ConstantValue::Known(value)) = self.constants.get(&id).cloned() {
            return Ok(self.constant_code(value, span));
        }

        // A constant is computed once, not by a step.
        let outside = (self.marks_branches, self.has_cases);
        if self.settings.constant_definitions.contains(&id) {
            (self.marks_branches, self.has_cases) = (false, false);
        }
        let code = self.nested(span, |compiler| compiler.body(id, &env, args, span));
        (self.marks_branches, self.has_cases) = outside;

        let mut code = code?;
        if !is_shared {
            return Ok(code);
        }

        // Like TLC, draw the random values of a constant definition only once.
        if code.info.random && code.info.is_constant() {
            self.fold(&mut code);
        }
        if let Kind::Const(value) = &code.expr.kind {
            self.constants
                .insert(id, ConstantValue::Known(value.clone()));
            return Ok(code);
        }

        // The definition has no value yet, for example because it prints or takes too long. If it
        // is constant, one evaluation at run time is enough.
        let is_late =
            !code.info.varies && !matches!(code.expr.kind, Kind::Fail(_) | Kind::Late(..));
        if is_late && self.settings.constant_definitions.contains(&id) {
            return Ok(self.late_constant(id, code, span));
        }
        Ok(self.shared(id, code))
    }

    /// Marks the value of a definition that depends only on the variables and is expensive to
    /// compute.
    fn shared(&mut self, id: DefId, mut code: Code) -> Code {
        let info = &code.info;
        let is_fixed = !info.is_volatile() || (self.primed && self.has_fixed_step());
        let depends_on_more = !is_fixed || info.outer || !info.free.is_empty();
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
        // A property reads its refinement mapping again for each action of the refined spec.
        let may_be_mapping = self.has_fixed_step()
            && matches!(
                code.expr.kind,
                Kind::If(_) | Kind::Case(_) | Kind::Let(..) | Kind::Filter(_)
            );

        if (is_slow || may_be_mapping) && !depends_on_more && !is_unusual {
            // The primed and the unprimed value have different numbers.
            let number = 2 * id.0 + u32::from(self.primed);
            let site = code.expr.site;
            code.expr = Expr {
                kind: Kind::Shared(number, Box::new(code.expr)),
                site,
            };
            code.info.height = code.info.height.saturating_add(1);
        }
        code
    }

    /// Makes all uses of a constant definition share one value, which is computed when it is first
    /// needed.
    fn late_constant(&mut self, id: DefId, code: Code, span: Span) -> Code {
        let entry = self.constants.entry(id);
        let value = match entry.or_insert_with(|| ConstantValue::Late(Rc::default())) {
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

    /// Returns the environment of a definition. It is empty if the definition does not depend on
    /// instances.
    pub(super) fn env_of(&self, id: DefId, env: Env<'t>) -> Env<'t> {
        if self.definition(id).closed {
            env.closed()
        } else {
            env
        }
    }

    /// Compiles the body of a definition: as a native operator, as a unit call, or inline.
    #[inline(never)]
    fn body(
        &mut self,
        id: DefId,
        env: &Env<'t>,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<Code> {
        let def = self.definition(id);
        match &def.body {
            Body::Native => {
                let native = standard::native(self.tree, def)
                    .expect("the resolver takes native operators from our table");
                self.native(native, args, span)
            }
            Body::Expr(body) if def.recursive || self.stops_inlining() => {
                let unit = self.unit_of(id, def, body, env)?;
                // A top-level definition reads no outer frame, so the call follows no links.
                self.call_unit(unit, 0, args, span)
            }
            Body::Expr(body) => self.inline(&def.name, &def.params, body, env, args, span),
            Body::Function(local, function) => self.in_inlined_call(&def.name, span, |compiler| {
                compiler.recursive_function(*local, function, env, None)
            }),
            Body::Missing => unreachable!("an operator is declared but not defined"),
        }
    }

    /// Checks whether further calls become units.
    fn stops_inlining(&self) -> bool {
        self.nesting > MAX_INLINE_DEPTH
            || self.program.sites.len() - self.first_site > MAX_INLINE_SITES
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
        let inner = self.bind_params(params, env, args);
        self.in_inlined_call(name, span, |compiler| compiler.expr(body, &inner))
    }

    /// Returns the environment of a body with bound parameters.
    pub(super) fn bind_params(
        &mut self,
        params: &[Param],
        env: &Env<'t>,
        args: &[Rc<Binding<'t>>],
    ) -> Env<'t> {
        assert_eq!(params.len(), args.len(), "the resolver checks arities");

        let mut env = env.clone();
        for (param, arg) in params.iter().zip(args) {
            env = env.with(param.local, arg.clone());
        }
        env
    }

    /// Compiles a call to a bound operator.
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
                Err(not_in_composition(span, "a recursive LET operator"))
            }
            Binding::Recursive(operator) => {
                let unit = self.recursive_unit(operator)?;
                let hops = self.frame.depth.saturating_sub(operator.frame.depth);
                self.call_unit(unit, hops, &args, span)
            }
            Binding::Param {
                slot,
                depth,
                primed,
            } => {
                self.check_param(*depth, *primed, span)?;
                self.apply_param(*slot, *depth, &args, span)
            }
            _ if args.is_empty() => self.bound(binding, span),
            _ => unreachable!("a value is called like an operator"),
        }
    }

    /// Compiles a call to an operator that is only known at run time.
    #[inline(never)]
    fn apply_param(
        &mut self,
        slot: u32,
        depth: u32,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<Code> {
        let mut info = Info::leaf();
        // An operator that is passed as an argument takes only values, which have arity 0.
        let args = self.arguments(args, &vec![0; args.len()], span, &mut info)?;
        let hops = self.hops_to_slot(slot, depth, &mut info);
        Ok(self.code(Kind::Apply(slot, hops, args), info, span))
    }

    /// Compiles the arguments of a call for parameters with these arities.
    fn arguments(
        &mut self,
        args: &[Rc<Binding<'t>>],
        arities: &[usize],
        span: Span,
        info: &mut Info,
    ) -> Result<Box<[Argument]>> {
        let mut arguments = Vec::with_capacity(args.len());
        for (arg, arity) in args.iter().zip(arities) {
            arguments.push(self.argument(arg, *arity, span, info)?);
        }
        Ok(arguments.into_boxed_slice())
    }

    /// Compiles the arguments of a call to a known unit.
    pub(super) fn call_arguments(
        &mut self,
        unit: UnitId,
        args: &[Rc<Binding<'t>>],
        arities: &[usize],
        span: Span,
        info: &mut Info,
    ) -> Result<Box<[Argument]>> {
        let mut own = Info::leaf();
        let arguments = self.arguments(args, arities, span, &mut own)?;
        self.record_unit_call(unit, &own, span);

        // The argument list is not a level of its own.
        own.height -= 1;
        info.add(&own);
        Ok(arguments)
    }

    /// Compiles one argument of a unit, and decides when it is evaluated.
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

        // The called unit may evaluate its argument inside `ENABLED`.
        let code = self.without_fixed_step(|compiler| compiler.strict(arg, span))?;
        info.add(&code.info);
        if matches!(
            code.expr.kind,
            Kind::Const(_) | Kind::Var(_) | Kind::Slot(_)
        ) {
            return Ok(Argument::Ready(code.expr));
        }

        let eager = is_cheap(&code.expr);
        let lazy = self.delay(code.expr, code.info.height);
        Ok(if eager {
            Argument::Eager(lazy)
        } else {
            Argument::Lazy(lazy)
        })
    }

    /// Compiles an operator that is passed to a unit.
    fn operator_argument(
        &mut self,
        arg: &Rc<Binding<'t>>,
        arity: usize,
        span: Span,
        info: &mut Info,
    ) -> Result<Argument> {
        match &**arg {
            Binding::Param {
                slot,
                depth,
                primed,
            } => {
                self.check_param(*depth, *primed, span)?;
                let hops = self.hops_to_slot(*slot, *depth, info);
                Ok(Argument::Received(*slot, hops))
            }
            Binding::Recursive(operator) => {
                let unit = self.recursive_unit(operator)?;
                let hops = self.frame.depth.saturating_sub(operator.frame.depth);
                self.unit_call_info(unit, info);
                info.outer = true;
                Ok(Argument::Operator(unit, hops))
            }
            _ => {
                let unit = self.closure(arg, arity, span, info)?;
                // The current frame encloses the new unit, so there are no links to follow.
                Ok(Argument::Operator(unit, 0))
            }
        }
    }

    /// Compiles a call to a built-in operator.
    pub(super) fn call_builtin(
        &mut self,
        builtin: Builtin,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<Code> {
        let mut codes = Vec::with_capacity(args.len());
        for arg in args {
            // If the operator is the prime itself, its only effect is to prime the argument.
            let primed = self.primed || builtin == Builtin::Prime;
            codes.push(self.with_primed(primed, |compiler| compiler.strict(arg, span))?);
        }
        self.builtin(builtin, codes, span)
    }
}

/// Checks whether an argument is cheap enough to evaluate eagerly, before the call.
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
                    modelfuzz_tla::ir::PathAccess::Index(index, _) => is_cheap(index),
                    modelfuzz_tla::ir::PathAccess::Field(..) => true,
                })
        }
        Kind::Tuple(items) => items.iter().all(is_cheap),
        _ => false,
    }
}

/// Units.
impl<'t> Compiler<'t> {
    /// Returns the unit of a definition. Each instance has its own unit, with and without a prime.
    pub(super) fn unit_of(
        &mut self,
        id: DefId,
        def: &'t Def,
        body: &'t tree::Expr,
        env: &Env<'t>,
    ) -> Result<UnitId> {
        for (known, instance, primed, unit) in &self.units {
            if *known == id
                && *primed == self.primed
                && same_instance(instance.as_ref(), env.instance.as_ref())
            {
                return Ok(*unit);
            }
        }

        let unit = self.new_unit(&def.name, &def.params);
        self.units
            .push((id, env.instance.clone(), self.primed, unit));
        self.program.units[unit.0 as usize].is_unprimed = self.is_unprimed(id, env);

        let pending = Pending {
            unit,
            params: &def.params,
            body,
            env: env.clone(),
            primed: self.primed,
        };
        // A long chain of definitions must not overflow the compiler's stack.
        if self.nesting > MAX_INLINE_DEPTH {
            self.pending.push(pending);
        } else {
            self.compile_unit(&pending)?;
        }
        Ok(unit)
    }

    /// Callers cache the result of such a definition. Otherwise each of its uses would evaluate it again, which takes
    /// exponential time in a chain of definitions.
    fn is_unprimed(&self, id: DefId, env: &Env<'t>) -> bool {
        let mut instances =
            std::iter::successors(env.instance.as_ref(), |it| it.env.instance.as_ref());
        !self.primed
            && self.settings.unprimed_definitions.contains(&id)
            && instances.all(|instance| !instance.env.has_locals())
    }

    fn compile_unit(&mut self, pending: &Pending<'t>) -> Result<()> {
        // Slot 0 is reserved for the link to the outer frame.
        let frame = Frame::new(0, 1);
        let inner = bind_slots(pending.params, &pending.env, &frame, pending.primed);
        self.fill_unit(pending.unit, frame, |compiler| {
            compiler.with_primed(pending.primed, |compiler| {
                compiler.expr(pending.body, &inner)
            })
        })
    }

    /// Compiles the units that were postponed, and checks the calls to all units.
    pub(super) fn compile_pending(&mut self) -> Result<()> {
        while let Some(pending) = self.pending.pop() {
            self.compile_unit(&pending)?;
        }
        self.check_unit_arguments()
    }

    /// Returns the unit for a recursive `LET` operator.
    pub(super) fn recursive_unit(&mut self, operator: &RecursiveOperator<'t>) -> Result<UnitId> {
        let index = usize::from(self.primed);
        let mut units = operator.unit.get();
        if let Some(unit) = units[index] {
            return Ok(unit);
        }

        // The unit is recorded first, because its body calls it.
        let unit = self.new_unit(&operator.name, &operator.lambda.params);
        units[index] = Some(unit);
        operator.unit.set(units);

        let env = operator.env.borrow().clone();
        let env = env.expect("the operator is only used inside its LET");

        // Slot 0 holds the link to the frame of the `LET`.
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
        // Slot 0 holds the link to the current frame.
        let frame = Frame::new(self.frame.depth + 1, 1);
        let args = (0..arity)
            .map(|_| param_binding(&frame, self.primed))
            .collect();

        self.fill_unit(unit, frame, |compiler| {
            compiler.call_bound(operator, args, span)
        })?;
        info.add(self.unit_info(unit));
        Ok(unit)
    }

    /// Returns the dependencies of a unit whose body has been compiled.
    pub(super) fn unit_info(&self, unit: UnitId) -> &Info {
        let unit = &self.program.units[unit.0 as usize];
        unit.info.as_ref().expect("the unit has been compiled")
    }

    /// Compiles the body of a unit as an action.
    pub(super) fn fill_action(
        &mut self,
        unit: UnitId,
        def: &'t Def,
        body: &'t tree::Expr,
        env: &Env<'t>,
    ) -> Result<()> {
        // The action form of the body shares its link and parameters with the expression form. Its
        // other slots follow the expression's.
        let slots = self.program.units[unit.0 as usize].frame as u32;
        let frame = Frame::new(0, 1);
        let inner = bind_slots(&def.params, env, &frame, self.primed);
        frame.slots.set(slots.max(frame.slots.get()));

        let outer = std::mem::replace(&mut self.frame, frame.clone());
        let call = self.call.take();
        let composition = self.composition.take();

        self.open_units.push(unit);
        let result = self.action_code(body, &inner, false);
        self.open_units.pop();

        self.call = call;
        self.composition = composition;
        self.frame = outer;

        let (action, _) = result?;
        let unit = &mut self.program.units[unit.0 as usize];
        unit.frame = frame.size();
        unit.action = Some(action);
        Ok(())
    }

    fn new_unit(&mut self, name: &Rc<str>, params: &[Param]) -> UnitId {
        self.empty_unit(
            name.clone(),
            params.iter().map(|param| param.arity).collect(),
        )
    }

    /// Adds a unit without a body. `params` holds its parameter arities.
    pub(super) fn empty_unit(&mut self, name: Rc<str>, params: Vec<usize>) -> UnitId {
        let unit = Unit {
            name,
            params,
            targets: None,
            frame: 1,
            body: None,
            action: None,
            info: None,
            is_unprimed: false,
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
        // All callers share the unit, so its code belongs to no inlined call.
        let call = self.call.take();
        // Top-level operators read nothing that was evaluated before a `\cdot`.
        let composition = if frame.depth == 0 {
            self.composition.take()
        } else {
            self.composition
        };

        self.open_units.push(unit);
        let code = make(self);
        self.open_units.pop();

        self.call = call;
        self.composition = composition;
        self.frame = outer;

        let Code { expr, mut info } = code?;
        // The unit's slots are meaningless in a caller's frame.
        info.free = Default::default();

        let unit = &mut self.program.units[unit.0 as usize];
        // The body may already exist as an action, which can need more slots.
        unit.frame = unit.frame.max(frame.size());
        unit.body = Some(expr);
        unit.info = Some(info);
        Ok(())
    }

    /// Compiles a unit call. `hops` is the number of links to the frame that encloses its
    /// definition.
    pub(super) fn call_unit(
        &mut self,
        unit: UnitId,
        hops: u32,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<Code> {
        let mut info = Info::leaf();
        let arities = self.unit_call_info(unit, &mut info);
        assert_eq!(arities.len(), args.len(), "the resolver checks arities");

        let args = self.call_arguments(unit, args, &arities, span, &mut info)?;
        let call = Box::new(CallExpr { unit, hops, args });
        Ok(self.code(Kind::Call(call), info, span))
    }

    /// Adds the dependencies of a call to `info`, and returns the parameter arities.
    pub(super) fn unit_call_info(&mut self, unit: UnitId, info: &mut Info) -> Vec<usize> {
        let callee = &self.program.units[unit.0 as usize];
        match &callee.info {
            Some(body_info) => info.add(body_info),
            // A recursive call adds nothing. The dependencies of other units that are still being
            // compiled are not known yet.
            None if self.open_units.last() == Some(&unit) => info.add(&Info::default()),
            None => {
                info.add(&Info {
                    opaque: true,
                    maybe_primed: !callee.is_unprimed,
                    ..Info::default()
                });
                for var in 0..self.program.variables.len() {
                    info.reads.insert(var as u32);
                }
            }
        }

        callee.params.clone()
    }
}

/// Binds each of a unit's parameters to a new slot in its frame.
fn bind_slots<'t>(params: &[Param], env: &Env<'t>, frame: &Frame, primed: bool) -> Env<'t> {
    let mut env = env.clone();
    for param in params {
        env = env.with(param.local, param_binding(frame, primed));
    }
    env
}

fn param_binding<'t>(frame: &Frame, primed: bool) -> Rc<Binding<'t>> {
    Rc::new(Binding::Param {
        slot: frame.slot(),
        depth: frame.depth,
        primed,
    })
}
