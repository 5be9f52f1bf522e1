//! Compiles expressions that bind names: quantifiers, `CHOOSE`, set comprehensions and functions.

use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{self, Body, Callee, ExprKind, LocalId, Pattern, Quantifier};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::source::Span;

use super::code::Code;
use super::env::{Binding, Env, Frame};
use super::{Compiler, Result};
use modelfuzz_tla::ir::info::Info;
use modelfuzz_tla::ir::{Bind, Binder, Kind, PathAccess, PathExpr, RecursiveExpr, SlotId, Target};

/// The error for an unbounded name, as in `\E x : p`.
pub(super) const UNBOUNDED: &str = "an unbounded name cannot be evaluated: write x \\in S";

/// The maximum number of names in one quantifier. The evaluators recurse once for each name.
const MAX_BINDERS: usize = 256;

/// Bound names with their slots.
pub(super) struct Bound<'t> {
    pub binders: Box<[Binder]>,
    /// The environment of the body.
    pub env: Env<'t>,
    /// The slots of the names.
    pub slots: Vec<SlotId>,
    /// The dependencies of the sets.
    pub info: Info,
}

/// Quantifiers and comprehensions.
impl<'t> Compiler<'t> {
    /// Compiles an expression that binds names.
    #[inline(never)]
    pub(super) fn binding(&mut self, expr: &'t tree::Expr, env: &Env<'t>) -> Result<Code> {
        let span = expr.span;
        match &*expr.kind {
            ExprKind::Quantifier(Quantifier::All, binders, body) => {
                self.bind(binders, body, env, Kind::All, span)
            }
            ExprKind::Quantifier(Quantifier::Exists, binders, body) => {
                self.exists(binders, body, env, span)
            }
            ExprKind::Quantifier(..) => Err(super::expr::temporal(span)),
            ExprKind::Choose(binder, body) => {
                self.bind(std::slice::from_ref(binder), body, env, Kind::Choose, span)
            }
            ExprKind::SetFilter(binder, body) => {
                self.bind(std::slice::from_ref(binder), body, env, Kind::Filter, span)
            }
            ExprKind::SetMap(binders, body) => self.bind(binders, body, env, Kind::Map, span),
            ExprKind::Function(binders, body) => {
                self.bind(binders, body, env, Kind::Function, span)
            }
            _ => unreachable!("an expression that binds no names"),
        }
    }

    fn exists(
        &mut self,
        binders: &'t [tree::Binder],
        body: &'t tree::Expr,
        env: &Env<'t>,
        span: Span,
    ) -> Result<Code> {
        let Some(mut bound) = self.bound_names(binders, env)? else {
            return Ok(self.fail(UNBOUNDED, span));
        };

        if !self.primed {
            self.add_early_conditions(body, &mut bound, true);
        }
        let mut code = self.bound_body(bound, body, Kind::Exists, span)?;
        self.narrow_tested_quorums(&mut code.expr);
        Ok(code)
    }

    fn bind(
        &mut self,
        binders: &'t [tree::Binder],
        body: &'t tree::Expr,
        env: &Env<'t>,
        build: fn(Box<Bind>) -> Kind,
        span: Span,
    ) -> Result<Code> {
        match self.bound_names(binders, env)? {
            Some(bound) => self.bound_body(bound, body, build, span),
            None => Ok(self.fail(UNBOUNDED, span)),
        }
    }

    /// Compiles the body for names that are already bound. `build` creates the whole expression.
    fn bound_body(
        &mut self,
        bound: Bound<'t>,
        body: &'t tree::Expr,
        build: fn(Box<Bind>) -> Kind,
        span: Span,
    ) -> Result<Code> {
        let Bound {
            binders,
            env,
            slots,
            mut info,
        } = bound;
        let body = self.expr(body, &env)?;
        info.add(&body.info);
        info.remove_bound(slots);

        let bind = Box::new(Bind {
            binders,
            body: body.expr,
        });
        let kind = match build(bind) {
            Kind::Function(bind) => function(*bind),
            kind => kind,
        };
        Ok(self.code(kind, info, span))
    }

    /// Adds a slot for each bound name. Returns `None` if a name has no set.
    pub(super) fn bound_names(
        &mut self,
        binders: &'t [tree::Binder],
        env: &Env<'t>,
    ) -> Result<Option<Bound<'t>>> {
        let mut bound = Bound {
            binders: Box::default(),
            env: env.clone(),
            slots: Vec::new(),
            info: Info::leaf(),
        };

        let mut codes = Vec::new();
        for binder in binders {
            let Some(set) = &binder.set else {
                return Ok(None);
            };
            if codes.len() == MAX_BINDERS {
                let message = format!("more than {MAX_BINDERS} names are bound at once");
                return Err(Diagnostic::new(set.span, message).note("bind a function instead"));
            }

            // The set uses the outer environment, because it cannot refer to the earlier names.
            let set = self.expr(set, env)?;
            bound.info.add(&set.info);
            let target = self.target(&binder.pattern, &mut bound);
            let names = binder.locals().iter().map(|local| self.local_name(*local));
            codes.push(Binder {
                target,
                names: names.collect(),
                set: set.expr,
            });
        }

        bound.binders = codes.into_boxed_slice();
        Ok(Some(bound))
    }

    fn target(&mut self, pattern: &Pattern, bound: &mut Bound<'t>) -> Target {
        match pattern {
            Pattern::Name(local) => Target::Slot(self.bound_name(*local, bound)),
            Pattern::Tuple(locals) => Target::Tuple(
                locals
                    .iter()
                    .map(|local| self.bound_name(*local, bound))
                    .collect(),
            ),
        }
    }

    fn bound_name(&mut self, local: tree::LocalId, bound: &mut Bound<'t>) -> SlotId {
        let (slot, binding) = self.new_slot();
        bound.env = bound.env.with(local, binding);
        bound.slots.push(slot);
        slot
    }
}

/// Returns a function. `[x \in S |-> f[x]]` gets its own kind, which copies the values of `f`.
fn function(bind: Bind) -> Kind {
    let Bind { binders, body } = bind;
    match body.kind {
        Kind::Path(path) if is_element(&path, &binders) => {
            let binder = binders.into_vec().remove(0);
            Kind::Restrict(Box::new([binder.set, path.root]))
        }
        _ => Kind::Function(Box::new(Bind { binders, body })),
    }
}

/// Checks whether a path is `f[x]`, where `x` is the only bound name and `f` does not depend on it.
fn is_element(path: &PathExpr, binders: &[Binder]) -> bool {
    let ([binder], [PathAccess::Index(index, _)]) = (binders, &*path.steps) else {
        return false;
    };
    let (Target::Slot(slot), Kind::Slot(index)) = (&binder.target, &index.kind) else {
        return false;
    };

    let is_independent = match &path.root.kind {
        Kind::Slot(root) => root != slot,
        Kind::Const(_) | Kind::Var(_) | Kind::Lazy(..) | Kind::Param(_) => true,
        _ => false,
    };
    index == slot && is_independent
}

/// The name of a function that does not refer to itself.
const ANONYMOUS: LocalId = LocalId(u32::MAX);

/// A function definition.
struct Defined<'t> {
    /// The name of the function in its own body, if it is recursive.
    local: Option<LocalId>,
    function: &'t tree::Expr,
    env: Env<'t>,
}

/// Recursive functions, and functions with an infinite domain.
impl<'t> Compiler<'t> {
    /// Compiles `f[x]` without creating `f`, in the body of `f` itself or if `f` has an infinite
    /// domain. Returns `None` in other cases.
    pub(super) fn apply_defined(
        &mut self,
        function: &'t tree::Expr,
        arg: &'t tree::Expr,
        env: &Env<'t>,
        span: Span,
    ) -> Result<Option<Code>> {
        if let Some((slot, depth)) = memo(function, env) {
            let arg = self.expr(arg, env)?;
            let mut info = Info::from_parts([&arg.info]);
            let hops = self.hops_to_slot(slot, depth, &mut info);
            let kind = Kind::Memo(slot, hops, Box::new(arg.expr));
            return Ok(Some(self.code(kind, info, span)));
        }

        let Some(defined) = self.defined(function, env) else {
            return Ok(None);
        };
        if !self.is_infinite(&defined) {
            return Ok(None);
        }

        let argument = self.expr(arg, env)?;
        let local = defined.local.unwrap_or(ANONYMOUS);
        self.recursive_function(local, defined.function, &defined.env, Some(argument))
            .map(Some)
    }

    /// Compiles the domain of a recursive function in its own body.
    pub(super) fn memo_domain(&mut self, slot: SlotId, depth: u32, span: Span) -> Code {
        let mut info = Info::leaf();
        let hops = self.hops_to_slot(slot, depth, &mut info);
        self.code(Kind::MemoDomain(slot, hops), info, span)
    }

    /// Returns the number of links to the frame of a slot, and adds the slot to the dependencies.
    pub(super) fn hops_to_slot(&self, slot: SlotId, depth: u32, info: &mut Info) -> u32 {
        let hops = self.frame.depth.saturating_sub(depth);
        if hops == 0 {
            info.free.insert(slot)
        } else {
            info.outer = true
        }
        hops
    }

    /// Returns the definition of the function that an expression refers to.
    fn defined(&self, function: &'t tree::Expr, env: &Env<'t>) -> Option<Defined<'t>> {
        match &*function.kind {
            ExprKind::Function(..) => Some(Defined {
                local: None,
                function,
                env: env.clone(),
            }),
            ExprKind::Local(local) => match &**env.get(*local)? {
                Binding::Function { local, value } => Some(Defined {
                    local: Some(*local),
                    function: value.expr,
                    env: value.env.clone(),
                }),
                Binding::Lazy(suspended) => match &*suspended.expr.kind {
                    ExprKind::Function(..) => self.defined(suspended.expr, &suspended.env),
                    _ => None,
                },
                _ => None,
            },
            ExprKind::Call(Callee::Def(id, path), args) if path.is_empty() && args.is_empty() => {
                let env = self.env_of(*id, env.outside());
                if self.is_replaced(*id, &env, function.span) {
                    return None;
                }

                match &self.definition(*id).body {
                    Body::Function(local, function) => Some(Defined {
                        local: Some(*local),
                        function,
                        env,
                    }),
                    Body::Expr(function) if matches!(&*function.kind, ExprKind::Function(..)) => {
                        Some(Defined {
                            local: None,
                            function,
                            env,
                        })
                    }
                    _ => None,
                }
            }
            _ => None,
        }
    }

    /// Checks whether the domain is known to be infinite.
    fn is_infinite(&mut self, defined: &Defined<'t>) -> bool {
        let ExprKind::Function(binders, _) = &*defined.function.kind else {
            return false;
        };

        for binder in binders {
            // An error is reported later, when the function itself is compiled.
            if let Some(set) = &binder.set
                && let Ok(code) = self.expr(set, &defined.env)
                && let Kind::Const(set) = &code.expr.kind
                && matches!(set.is_finite_set(), Ok(false))
            {
                return true;
            }
        }
        false
    }

    /// Compiles a function that `local` refers to in its body. With an argument, only this value is
    /// evaluated.
    pub(super) fn recursive_function(
        &mut self,
        local: LocalId,
        function: &'t tree::Expr,
        env: &Env<'t>,
        argument: Option<Code>,
    ) -> Result<Code> {
        let span = function.span;
        let ExprKind::Function(binders, body) = &*function.kind else {
            unreachable!("a function without a body");
        };

        let domain = self.domain(binders, env, span)?;
        let mut info = Info::from_parts([&domain.info]);
        if let Some(argument) = &argument {
            info.add(&argument.info);
        }

        let memo = self.frame.slot();
        let inner = env.with(
            local,
            Rc::new(Binding::Memo {
                slot: memo,
                depth: self.frame.depth,
            }),
        );
        let unit = self.function_unit(local, binders, body, &inner)?;

        // A recursive call reads the memoised values in this frame, which sets `outer`. With an
        // empty environment, the body can read nothing else there, so the function may still be
        // constant.
        let mut body_info = self.unit_info(unit).clone();
        body_info.outer &= !env.is_empty();
        info.add(&body_info);

        info.remove_bound([memo]);
        let recursive = RecursiveExpr {
            domain: domain.expr,
            unit,
            memo,
            argument: argument.map(|code| code.expr),
        };
        Ok(self.code(Kind::Recursive(Box::new(recursive)), info, span))
    }

    /// Compiles the domain of a function. For several bound names, this is the product of their
    /// sets.
    fn domain(&mut self, binders: &'t [tree::Binder], env: &Env<'t>, span: Span) -> Result<Code> {
        let sets = binders.iter().filter_map(|binder| binder.set.as_ref());
        let (codes, info) = self.exprs(sets, env)?;

        if codes.len() == 1 {
            let expr = codes.into_vec().remove(0);
            return Ok(Code { expr, info });
        }
        Ok(self.code(Kind::Product(codes), info, span))
    }

    /// Compiles the body of a recursive function, which runs in its own frame.
    fn function_unit(
        &mut self,
        local: LocalId,
        binders: &'t [tree::Binder],
        body: &'t tree::Expr,
        env: &Env<'t>,
    ) -> Result<modelfuzz_tla::ir::UnitId> {
        // Slot 0 holds the link to the outer frame.
        let frame = Frame::new(self.frame.depth + 1, 1);
        let mut inner = env.clone();
        let mut targets = Vec::new();
        for binder in binders {
            let mut slots = Vec::new();
            for local in binder.locals() {
                let slot = frame.slot();
                let depth = frame.depth;
                inner = inner.with(*local, Rc::new(Binding::Slot { slot, depth }));
                slots.push(slot);
            }

            targets.push(match binder.pattern {
                Pattern::Name(_) => Target::Slot(slots[0]),
                Pattern::Tuple(_) => Target::Tuple(slots.into_boxed_slice()),
            });
        }

        let name = if local == ANONYMOUS {
            Rc::from("function")
        } else {
            self.local_name(local)
        };
        let unit = self.empty_unit(name, Vec::new());
        self.program.units[unit.0 as usize].targets = Some(targets.into_boxed_slice());

        self.fill_unit(unit, frame, |compiler| compiler.expr(body, &inner))?;
        Ok(unit)
    }
}

/// Returns the memoised values' slot and depth if this name refers to a recursive function from
/// within its own body.
pub(super) fn memo(function: &tree::Expr, env: &Env<'_>) -> Option<(SlotId, u32)> {
    let ExprKind::Local(local) = &*function.kind else {
        return None;
    };
    match &**env.get(*local)? {
        Binding::Memo { slot, depth } => Some((*slot, *depth)),
        _ => None,
    }
}
