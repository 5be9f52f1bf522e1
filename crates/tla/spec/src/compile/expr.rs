//! Compiles expressions.

use std::cell::Cell;
use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{self, Arg, Builtin, Callee, ExprKind, LetDef, LocalId};
use modelfuzz_tla::cold_sort;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::source::Span;
use modelfuzz_tla::standard::{self, Compare, Form};
use modelfuzz_tla::value::{Shape, Symbol, Value};

use super::code::Code;
use super::env::{Binding, Env, RecursiveOperator};
use super::{Compiler, Result};
use modelfuzz_tla::ir::info::Info;
use modelfuzz_tla::ir::{CaseExpr, ExceptExpr, Expr, Kind, PathAccess, PathExpr, Update};

/// Expressions in general, conditionals, and `LET`.
impl<'t> Compiler<'t> {
    /// Compiles an expression.
    pub(super) fn expr(&mut self, expr: &'t tree::Expr, env: &Env<'t>) -> Result<Code> {
        self.nested(expr.span, |compiler| compiler.kind(expr, env))
    }

    fn kind(&mut self, expr: &'t tree::Expr, env: &Env<'t>) -> Result<Code> {
        let span = expr.span;
        match &*expr.kind {
            ExprKind::Int(value) => Ok(self.constant_code(Value::Int(*value), span)),
            ExprKind::Bool(value) => Ok(self.constant_code(Value::Bool(*value), span)),
            ExprKind::Boolean => Ok(self.constant_code(Value::booleans(), span)),
            ExprKind::Strings => Ok(self.constant_code(Value::strings(), span)),
            ExprKind::Str(text) => {
                let value = Value::Str(self.program.symbols.intern(text));
                Ok(self.constant_code(value, span))
            }
            ExprKind::Decimal(text) => Err(Diagnostic::new(
                span,
                format!("{text} is not an integer: real numbers cannot be evaluated"),
            )),
            ExprKind::Local(local) => self.local(*local, env, span),
            ExprKind::Decl(decl) => self.decl(*decl, env, span),
            ExprKind::Call(callee, args) => self.call(callee, args, env, span),
            ExprKind::Part(part) => self.part(part, env, span),
            ExprKind::Or(parts) if self.marks_branches => self.marked_disjunction(parts, env, span),
            ExprKind::Builtin(Builtin::Or, parts) if self.marks_branches => {
                self.marked_disjunction(parts, env, span)
            }
            ExprKind::Or(parts) | ExprKind::Builtin(Builtin::Or, parts) if self.has_cases => {
                self.junction_with_cases(parts, true, env, span)
            }
            ExprKind::And(parts) | ExprKind::Builtin(Builtin::And, parts) if self.has_cases => {
                self.junction_with_cases(parts, false, env, span)
            }
            ExprKind::Builtin(builtin, args) => self.builtin_expr(*builtin, args, env, span),
            ExprKind::And(parts) => self.parts(parts, env, Kind::And, span),
            ExprKind::Or(parts) => self.parts(parts, env, Kind::Or, span),
            ExprKind::If(condition, then, otherwise) => {
                self.if_then(condition, then, otherwise, env, span)
            }
            ExprKind::Case(arms, other) => self.case(arms, other.as_ref(), env, span),
            ExprKind::Let(defs, body) => {
                self.let_in(defs, env, |compiler, env| compiler.expr(body, env), span)
            }
            ExprKind::Quantifier(..)
            | ExprKind::Choose(..)
            | ExprKind::SetFilter(..)
            | ExprKind::SetMap(..)
            | ExprKind::Function(..) => self.binding(expr, env),
            ExprKind::Square(action, subscript) => self.square(action, subscript, env, span),
            ExprKind::Angle(action, subscript) => self.angle(action, subscript, env, span),
            ExprKind::Fairness(..) => Err(temporal(span)),
            _ => self.structure(expr, env),
        }
    }

    #[inline(never)]
    fn call(
        &mut self,
        callee: &'t Callee,
        args: &'t [Arg],
        env: &Env<'t>,
        span: Span,
    ) -> Result<Code> {
        let mut fresh = Vec::new();
        let bindings = self.bind_args(args, env, &mut fresh);

        let mut code = self.call_named(callee, env, bindings, span)?;
        self.place_names(&mut code, args, span);
        Ok(self.reset(fresh, code, span))
    }

    /// Sets the locations of the bound names in a comparison or calculation. They would otherwise
    /// inherit the location of the whole call, and an explanation could not print them with their
    /// values.
    fn place_names(&mut self, code: &mut Code, args: &'t [Arg], span: Span) {
        // An inlined operator's code has different operands from the call.
        if self.span(code.expr.site) != span {
            return;
        }
        let (Kind::Compare(_, pair) | Kind::Arith(_, pair)) = &mut code.expr.kind else {
            return;
        };

        for (operand, arg) in pair.iter_mut().zip(args) {
            if let Arg::Value(expr) = arg
                && let ExprKind::Local(_) = &*expr.kind
                && let Kind::Slot(_) | Kind::Lazy(..) = operand.kind
            {
                operand.site = self.site(expr.span);
            }
        }
    }

    /// Compiles several expressions, and returns their combined dependencies.
    pub(super) fn exprs(
        &mut self,
        exprs: impl IntoIterator<Item = &'t tree::Expr>,
        env: &Env<'t>,
    ) -> Result<(Box<[modelfuzz_tla::ir::Expr]>, Info)> {
        let mut info = Info::leaf();
        let mut codes = Vec::new();
        for expr in exprs {
            let code = self.expr(expr, env)?;
            info.add(&code.info);
            codes.push(code.expr);
        }

        Ok((codes.into_boxed_slice(), info))
    }

    #[inline(never)]
    pub(super) fn parts(
        &mut self,
        parts: &'t [tree::Expr],
        env: &Env<'t>,
        build: fn(Box<[modelfuzz_tla::ir::Expr]>) -> Kind,
        span: Span,
    ) -> Result<Code> {
        let (codes, info) = self.exprs(parts, env)?;
        Ok(self.code(build(codes), info, span))
    }

    #[inline(never)]
    fn if_then(
        &mut self,
        condition: &'t tree::Expr,
        then: &'t tree::Expr,
        otherwise: &'t tree::Expr,
        env: &Env<'t>,
        span: Span,
    ) -> Result<Code> {
        if let Some(picked) = self.pick(condition, then, otherwise, env, span) {
            return picked;
        }

        let condition = self.if_condition(condition, env)?;
        if let Kind::Const(Value::Bool(known)) = condition.expr.kind {
            return self.arm(if known { then } else { otherwise }, env);
        }

        let then = self.arm(then, env)?;
        let otherwise = self.arm(otherwise, env)?;
        let info = Info::from_parts([&condition.info, &then.info, &otherwise.info]);

        let kind = Kind::If(Box::new([condition.expr, then.expr, otherwise.expr]));
        Ok(self.code(kind, info, span))
    }

    #[inline(never)]
    fn case(
        &mut self,
        arms: &'t [(tree::Expr, tree::Expr)],
        other: Option<&'t tree::Expr>,
        env: &Env<'t>,
        span: Span,
    ) -> Result<Code> {
        let mut info = Info::leaf();
        let mut codes = Vec::new();
        for (guard, value) in arms {
            let guard = self.if_condition(guard, env)?;
            let value = self.arm(value, env)?;
            info.add(&guard.info);
            info.add(&value.info);
            codes.push((guard.expr, value.expr));
        }

        let mut otherwise = None;
        if let Some(other) = other {
            let code = self.arm(other, env)?;
            info.add(&code.info);
            otherwise = Some(code.expr);
        }

        let case = CaseExpr {
            arms: codes.into_boxed_slice(),
            other: otherwise,
        };
        Ok(self.code(Kind::Case(Box::new(case)), info, span))
    }

    #[inline(never)]
    fn let_in(
        &mut self,
        defs: &'t [LetDef],
        env: &Env<'t>,
        body: impl FnOnce(&mut Self, &Env<'t>) -> Result<Code>,
        span: Span,
    ) -> Result<Code> {
        let (inner, bound) = self.let_bindings(defs, env);
        let code = body(self, &inner);
        release_bindings(&bound);
        let code = code?;
        Ok(self.reset(bound, code, span))
    }

    /// Returns the environment for a `LET` body, and its new bindings.
    pub(super) fn let_bindings(
        &mut self,
        defs: &'t [LetDef],
        env: &Env<'t>,
    ) -> (Env<'t>, Vec<Rc<Binding<'t>>>) {
        let mut env = env.clone();
        let mut bound = Vec::new();

        // Recursive operators are bound first, because earlier definitions can call them.
        for def in defs {
            if let LetDef::Operator {
                local,
                lambda,
                recursive: true,
                ..
            } = def
            {
                let name = self.local_name(*local);
                let operator = RecursiveOperator {
                    lambda,
                    env: Default::default(),
                    frame: self.frame.clone(),
                    name,
                    unit: Default::default(),
                };
                let binding = Rc::new(Binding::Recursive(operator));
                bound.push(binding.clone());
                env = env.with(*local, binding);
            }
        }

        for def in defs {
            env = self.let_binding(def, env, &mut bound);
        }

        // The body of a recursive operator needs the complete environment, which only exists now.
        for binding in &bound {
            if let Binding::Recursive(operator) = &**binding {
                operator.env.replace(Some(env.clone()));
            }
        }

        (env, bound)
    }

    /// Returns `env` with one more `LET` definition. New bindings that cache a value are added to
    /// `bound`.
    fn let_binding(
        &mut self,
        def: &'t LetDef,
        env: Env<'t>,
        bound: &mut Vec<Rc<Binding<'t>>>,
    ) -> Env<'t> {
        let (local, binding) = match def {
            // `let_bindings` has bound these already.
            LetDef::Operator {
                recursive: true, ..
            } => return env,
            LetDef::Operator { local, lambda, .. } if lambda.params.is_empty() => {
                let binding = self.bind_value(&lambda.body, &env, bound);
                (*local, binding)
            }
            LetDef::Operator { local, lambda, .. } => (
                *local,
                Rc::new(Binding::Operator {
                    lambda,
                    env: env.clone(),
                }),
            ),
            LetDef::Function {
                local, function, ..
            } => {
                let mut value = self.suspend(&function.body, &env);
                value.recursive = Some(*local);
                let binding = Rc::new(Binding::Function {
                    local: *local,
                    value,
                });
                bound.push(binding.clone());
                (*local, binding)
            }
            LetDef::Instance(id) => {
                let instance = &self.tree.instances[id.0 as usize];
                let local = instance.local.expect("an instance in a LET has a name");
                (local, Rc::new(Binding::Surroundings(env.clone())))
            }
        };

        env.with(local, binding)
    }

    pub(super) fn local_name(&self, local: tree::LocalId) -> Rc<str> {
        self.tree.locals[local.0 as usize].name.clone()
    }

    /// Compiles `[A]_v` as the condition `A \/ v' = v`.
    #[inline(never)]
    fn square(
        &mut self,
        action: &'t tree::Expr,
        subscript: &'t tree::Expr,
        env: &Env<'t>,
        span: Span,
    ) -> Result<Code> {
        let action = self.expr(action, env)?;
        let same = self.unchanged(subscript, env, span)?;
        let info = Info::from_parts([&action.info, &same.info]);
        Ok(self.code(Kind::Or(Box::new([action.expr, same.expr])), info, span))
    }

    /// Compiles `<<A>>_v` as the condition `A /\ v' # v`.
    #[inline(never)]
    fn angle(
        &mut self,
        action: &'t tree::Expr,
        subscript: &'t tree::Expr,
        env: &Env<'t>,
        span: Span,
    ) -> Result<Code> {
        let action = self.expr(action, env)?;
        let changed = self.changed(subscript, env, span)?;
        let info = Info::from_parts([&action.info, &changed.info]);
        Ok(self.code(Kind::And(Box::new([action.expr, changed.expr])), info, span))
    }

    /// Compiles `UNCHANGED e` as `e' = e`.
    pub(super) fn unchanged(
        &mut self,
        expr: &'t tree::Expr,
        env: &Env<'t>,
        span: Span,
    ) -> Result<Code> {
        if self.primed {
            return Err(double_prime(span));
        }

        let before = self.expr(expr, env)?;
        let after = self.with_primed(true, |compiler| compiler.expr(expr, env))?;
        self.builtin(Builtin::Equal, vec![after, before], span)
    }

    /// Compiles `e' /= e`.
    pub(super) fn changed(
        &mut self,
        expr: &'t tree::Expr,
        env: &Env<'t>,
        span: Span,
    ) -> Result<Code> {
        let same = self.unchanged(expr, env, span)?;
        self.builtin(Builtin::Not, vec![same], span)
    }
}

/// Removes the environments of recursive operators. They contain the operators themselves, so they
/// would never be freed.
pub(super) fn release_bindings(bound: &[Rc<Binding<'_>>]) {
    for binding in bound {
        if let Binding::Recursive(operator) = &**binding {
            operator.env.replace(None);
        }
    }
}

pub(super) fn double_prime(span: Span) -> Diagnostic {
    Diagnostic::new(span, "this expression is already primed")
        .note("an action relates two states, and x' is the value of x in the second one")
}

pub(super) fn temporal(span: Span) -> Diagnostic {
    Diagnostic::new(span, "a temporal formula cannot be evaluated in one step")
        .note("to check a temporal formula, add it to the configuration as a PROPERTY")
}

/// Tuples, records, functions, and sets of these.
impl<'t> Compiler<'t> {
    #[inline(never)]
    pub(super) fn structure(&mut self, expr: &'t tree::Expr, env: &Env<'t>) -> Result<Code> {
        let span = expr.span;
        match &*expr.kind {
            ExprKind::SetEnum(elements) => self.parts(elements, env, Kind::SetEnum, span),
            ExprKind::Tuple(elements) => self.parts(elements, env, Kind::Tuple, span),
            ExprKind::Product(sets) => self.parts(sets, env, Kind::Product, span),
            ExprKind::FunctionSet(domain, range) => {
                let domain = self.expr(domain, env)?;
                let range = self.expr(range, env)?;
                let info = Info::from_parts([&domain.info, &range.info]);

                let kind = Kind::FunctionSet(Box::new([domain.expr, range.expr]));
                Ok(self.code(kind, info, span))
            }
            ExprKind::Record(fields) => self.record(fields, env, Kind::Record, span),
            ExprKind::RecordSet(fields) => self.record(fields, env, Kind::RecordSet, span),
            ExprKind::Except(base, updates) => self.except(base, updates, env, span),
            ExprKind::FunctionApply(function, arg) => self.apply(function, arg, env, span),
            ExprKind::Field(record, field) => {
                let record = self.expr(record, env)?;
                let name = self.program.symbols.intern(field);
                let site = self.site(span);
                let info = Info::from_parts([&record.info]);
                let step = PathAccess::Field(name, Cell::new(0), site);
                Ok(self.step(record.expr, step, info, span))
            }
            _ => unreachable!("an unknown kind of expression"),
        }
    }

    #[inline(never)]
    fn record(
        &mut self,
        fields: &'t [(Rc<str>, tree::Expr)],
        env: &Env<'t>,
        build: fn(Rc<Shape>, Box<[Expr]>) -> Kind,
        span: Span,
    ) -> Result<Code> {
        let names: Vec<Symbol> = fields
            .iter()
            .map(|(name, _)| self.program.symbols.intern(name))
            .collect();

        // A record stores its values sorted by field name.
        let mut order: Vec<usize> = (0..fields.len()).collect();
        cold_sort::sort_by_key(&mut order, |index| &names[*index]);
        let sorted = order.iter().map(|index| &fields[*index].1);

        let (codes, info) = self.exprs(sorted, env)?;
        let shape = self.shape(names);
        Ok(self.code(build(shape, codes), info, span))
    }

    /// Returns the shape with these field names. All records with the same fields share one shape.
    fn shape(&mut self, names: Vec<Symbol>) -> Rc<Shape> {
        let shape = Shape::new(names);
        if let Some(known) = self.program.shapes.iter().find(|known| ***known == *shape) {
            return known.clone();
        }

        self.program.shapes.push(shape.clone());
        shape
    }

    #[inline(never)]
    fn apply(
        &mut self,
        function: &'t tree::Expr,
        arg: &'t tree::Expr,
        env: &Env<'t>,
        span: Span,
    ) -> Result<Code> {
        if let Some(code) = self.apply_defined(function, arg, env, span)? {
            return Ok(code);
        }

        let function = self.expr(function, env)?;
        let mut index = self.expr(arg, env)?;

        // A parameter inherits its argument's location, but a report about `log[i]` needs the name
        // `i`.
        if matches!(index.expr.kind, Kind::Slot(_)) && self.span(index.expr.site) != arg.span {
            index.expr.site = self.site(arg.span);
            // The site adds no code, so it does not count towards the inlining limit.
            self.first_site += 1;
        }

        let info = Info::from_parts([&function.info, &index.info]);
        let step = PathAccess::Index(index.expr, Cell::new(0));
        Ok(self.step(function.expr, step, info, span))
    }

    /// Adds a step to the path that leads to `root`.
    fn step(&mut self, root: Expr, step: PathAccess, info: Info, span: Span) -> Code {
        let Expr { kind, site } = root;
        let kind = match kind {
            Kind::Path(path) => {
                let PathExpr { root, steps } = *path;
                let steps = steps.into_iter().chain([step]).collect();
                Kind::Path(Box::new(PathExpr { root, steps }))
            }
            kind => Kind::Path(Box::new(PathExpr {
                root: Expr { kind, site },
                steps: Box::new([step]),
            })),
        };
        self.code(kind, info, span)
    }
}

/// `EXCEPT`.
impl<'t> Compiler<'t> {
    pub(super) fn except(
        &mut self,
        base: &'t tree::Expr,
        updates: &'t [tree::Update],
        env: &Env<'t>,
        span: Span,
    ) -> Result<Code> {
        let base = self.expr(base, env)?;
        let mut info = Info::from_parts([&base.info]);
        let mut codes = Vec::new();
        for update in updates {
            codes.push(self.update(update, env, &mut info)?);
        }

        let except = ExceptExpr {
            base: base.expr,
            updates: codes.into_boxed_slice(),
        };
        Ok(self.code(Kind::Except(Box::new(except)), info, span))
    }

    /// Compiles one update in an `EXCEPT`, with a slot for `@`.
    fn update(
        &mut self,
        update: &'t tree::Update,
        env: &Env<'t>,
        info: &mut Info,
    ) -> Result<Update> {
        let (path, part_info) = self.exprs(&update.path, env)?;
        info.add(&part_info);

        let (at, binding) = self.new_slot();
        let value = self.expr(&update.value, &env.with(update.at, binding))?;
        info.add(&value.info);
        info.remove_bound([at]);

        Ok(Update {
            path,
            at,
            value: value.expr,
            site: self.site(update.span),
        })
    }
}

/// Minimum and maximum.
impl<'t> Compiler<'t> {
    /// Compiles `IF a < b THEN a ELSE b`, as in `Min` and `Max`, without storing `a` and `b`.
    /// Returns `None` for other conditionals.
    pub(super) fn pick(
        &mut self,
        condition: &'t tree::Expr,
        then: &'t tree::Expr,
        otherwise: &'t tree::Expr,
        env: &Env<'t>,
        span: Span,
    ) -> Option<Result<Code>> {
        let (compare, a, b) = self.comparison(condition, env)?;
        let first = match (local(then)?, local(otherwise)?) {
            (x, y) if (x, y) == (a, b) => true,
            (x, y) if (x, y) == (b, a) => false,
            _ => return None,
        };

        let a = env.get(a)?;
        let b = env.get(b)?;
        if Rc::ptr_eq(a, b) {
            return None;
        }

        Some(self.picked(compare, first, [a, b], span))
    }

    /// Compiles a minimum or maximum. `first` indicates whether a true comparison selects `a`.
    fn picked(
        &mut self,
        compare: Compare,
        first: bool,
        [a, b]: [&Rc<Binding<'t>>; 2],
        span: Span,
    ) -> Result<Code> {
        let a = self.operand(a, span)?;
        let b = self.operand(b, span)?;
        let info = Info::from_parts([&a.info, &b.info]);

        let kind = Kind::Pick(compare, first, Box::new([a.expr, b.expr]));
        Ok(self.code(kind, info, span))
    }

    /// Compiles an operand. An argument that is not used anywhere else is evaluated in place.
    fn operand(&mut self, binding: &Rc<Binding<'t>>, span: Span) -> Result<Code> {
        // Such an argument is only referenced by the environment, by the call, and by the list of
        // new bindings.
        if Rc::strong_count(binding) <= 3 {
            return self.single_use(binding, span);
        }
        self.bound(binding, span)
    }

    /// Returns the names in a comparison of two names.
    fn comparison(
        &self,
        condition: &tree::Expr,
        env: &Env<'t>,
    ) -> Option<(Compare, LocalId, LocalId)> {
        let ExprKind::Call(Callee::Def(def, _), args) = &*condition.kind else {
            return None;
        };
        let [Arg::Value(left), Arg::Value(right)] = &**args else {
            return None;
        };

        if self.is_replaced(*def, &env.outside(), condition.span) {
            return None;
        }

        let native = standard::native(self.tree, self.definition(*def))?;
        let Form::Compare(compare) = native.form else {
            return None;
        };
        Some((compare, local(left)?, local(right)?))
    }
}

fn local(expr: &tree::Expr) -> Option<LocalId> {
    if let ExprKind::Local(local) = &*expr.kind {
        Some(*local)
    } else {
        None
    }
}
