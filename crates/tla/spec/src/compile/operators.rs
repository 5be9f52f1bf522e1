//! Compiles built-in and standard module operators.

use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{self, Builtin};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::source::Span;
use modelfuzz_tla::standard::{
    Arith, Binary, Form, Higher, Native, RandomFn, Special, Unary, java_property,
};
use modelfuzz_tla::value::Value;

use super::action::ActionCode;
use super::binders::memo;
use super::code::Code;
use super::env::{Binding, Env};
use super::expr::{double_prime, temporal};
use super::{Compiler, EnabledScope, Result};
use modelfuzz_tla::ir::info::Info;
use modelfuzz_tla::ir::{Expr, HigherExpr, Kind, Members, RegisterUpdate, Site, Test};

/// Built-in operators.
impl<'t> Compiler<'t> {
    #[inline(never)]
    pub(super) fn builtin_expr(
        &mut self,
        builtin: Builtin,
        args: &'t [tree::Expr],
        env: &Env<'t>,
        span: Span,
    ) -> Result<Code> {
        match (builtin, args) {
            (Builtin::Prime, [_]) if self.init => Err(Diagnostic::new(
                span,
                "the initial predicate cannot contain primed variables",
            )),
            (Builtin::Prime, [_]) if self.primed => Err(double_prime(span)),
            (Builtin::Prime, [arg]) => self.with_primed(true, |compiler| compiler.expr(arg, env)),
            (Builtin::Unchanged, [arg]) => self.unchanged(arg, env, span),
            (Builtin::Enabled, [arg]) => self.enabled(arg, env, span),
            (Builtin::Compose, [_, _]) if !self.primed => {
                let (action, mut info) = self.composition(args, env, span)?;
                info.primed = true;
                info.opaque = true;
                Ok(self.code(Kind::Composed(Box::new(action)), info, span))
            }
            (Builtin::Domain, [arg]) => match memo(arg, env) {
                Some((slot, depth)) => Ok(self.memo_domain(slot, depth, span)),
                None => {
                    let arg = self.expr(arg, env)?;
                    self.builtin(builtin, vec![arg], span)
                }
            },
            _ => {
                let codes = args
                    .iter()
                    .map(|arg| self.expr(arg, env))
                    .collect::<Result<Vec<Code>>>()?;
                self.builtin(builtin, codes, span)
            }
        }
    }

    #[inline(never)]
    fn enabled(&mut self, action: &'t tree::Expr, env: &Env<'t>, span: Span) -> Result<Code> {
        if self.primed {
            return Err(Diagnostic::new(
                span,
                "a primed ENABLED is not supported yet",
            ));
        }

        self.enabled_action(env, span, |compiler| {
            compiler.action_code(action, env, false)
        })
    }

    /// Compiles `ENABLED` for the action that `make` compiles.
    pub(super) fn enabled_action(
        &mut self,
        env: &Env<'t>,
        span: Span,
        make: impl FnOnce(&mut Self) -> Result<ActionCode>,
    ) -> Result<Code> {
        let scope = EnabledScope {
            instance: env.instance.clone(),
            substituted: Vec::new(),
        };
        let outer = self.enabled.replace(scope);
        let action = make(self);
        let scope = std::mem::replace(&mut self.enabled, outer);

        let (action, mut info) = action?;
        let substituted = scope.expect("the scope was set above").substituted.len();
        // `ENABLED` assigns its own primed variables, so it is a condition on one state.
        info.primed = false;
        // The result also depends on the variables that the action does not assign, so it is not
        // constant.
        info.opaque = true;
        info.varies = true;
        Ok(self.code(Kind::Enabled(Box::new(action), substituted), info, span))
    }

    /// Compiles a built-in operator whose operands are already compiled.
    pub(super) fn builtin(
        &mut self,
        builtin: Builtin,
        args: Vec<Code>,
        span: Span,
    ) -> Result<Code> {
        let info = Info::from_parts(args.iter().map(|arg| &arg.info));
        let mut args = args.into_iter().map(|code| code.expr);
        let kind = match (builtin, args.next(), args.next()) {
            // The caller has compiled the operand with a prime, so nothing is left to do.
            (Builtin::Prime, Some(arg), None) => return Ok(Code { expr: arg, info }),
            (_, Some(arg), None) => unary(builtin, arg),
            (_, Some(left), Some(right)) => self.binary(builtin, left, right, span),
            _ => None,
        };
        if let Some(kind) = kind {
            return Ok(self.code(kind, info, span));
        }

        match builtin {
            Builtin::Always | Builtin::Eventually | Builtin::LeadsTo | Builtin::Guarantees => {
                Err(temporal(span))
            }
            _ => Err(Diagnostic::new(
                span,
                "this operator cannot be passed as an argument",
            )),
        }
    }

    fn binary(&mut self, builtin: Builtin, left: Expr, right: Expr, span: Span) -> Option<Kind> {
        let pair = |left, right| Box::new([left, right]);
        Some(match builtin {
            Builtin::Equal => Kind::Equal(pair(left, right)),
            Builtin::In => self.member(left, right),
            Builtin::Unequal | Builtin::NotIn => {
                let kind = if builtin == Builtin::Unequal {
                    Kind::Equal(pair(left, right))
                } else {
                    self.member(left, right)
                };
                // The whole negation is evaluated if it is constant, so this part need not be.
                let site = self.site(span);
                Kind::Not(Box::new(Expr { kind, site }))
            }
            Builtin::And => Kind::And(pair(left, right)),
            Builtin::Or => Kind::Or(pair(left, right)),
            Builtin::Implies => Kind::Implies(pair(left, right)),
            Builtin::Equivalent => Kind::Equivalent(pair(left, right)),
            Builtin::SubsetEq => Kind::SubsetEq(pair(left, right)),
            Builtin::Union => Kind::Binary(Binary::Union, pair(left, right)),
            Builtin::Intersection => Kind::Binary(Binary::Intersection, pair(left, right)),
            Builtin::Difference => Kind::Binary(Binary::Difference, pair(left, right)),
            _ => return None,
        })
    }
}

fn unary(builtin: Builtin, arg: Expr) -> Option<Kind> {
    Some(match builtin {
        Builtin::Not => Kind::Not(Box::new(arg)),
        Builtin::Powerset => Kind::Unary(Unary::Powerset, Box::new(arg)),
        Builtin::BigUnion => Kind::Unary(Unary::BigUnion, Box::new(arg)),
        Builtin::Domain => Kind::Unary(Unary::Domain, Box::new(arg)),
        _ => return None,
    })
}

/// Membership.
impl Compiler<'_> {
    /// Compiles `left \in right` without creating the set, if possible.
    pub(super) fn member(&mut self, left: Expr, right: Expr) -> Kind {
        if has_filter(&right) {
            return self.member_by_parts(left, right);
        }

        let Expr { kind, site } = right;
        match kind {
            Kind::SetEnum(elements) => Kind::InEnum(Box::new(left), elements),
            Kind::Unary(Unary::Domain, function) => Kind::InDomain(Box::new([left, *function])),
            Kind::Binary(Binary::Interval, bounds) => {
                let [low, high] = *bounds;
                Kind::InInterval(Box::new([left, low, high]))
            }
            kind => Kind::In(Box::new([left, Expr { kind, site }])),
        }
    }

    /// Compiles `left \in right`, where `right` contains a set `{x \in S : p}` that may be
    /// infinite.
    fn member_by_parts(&mut self, left: Expr, right: Expr) -> Kind {
        let Expr { kind, site } = right;
        let members = match kind {
            Kind::Filter(bind) => return Kind::InFilter(Box::new((left, *bind))),
            Kind::FunctionSet(pair) => {
                let [domain, range] = *pair;
                Members::Functions(domain, self.test(range, site))
            }
            Kind::RecordSet(shape, sets) => Members::Records(shape, self.tests(sets, site)),
            Kind::Product(sets) => Members::Tuples(self.tests(sets, site)),
            Kind::Unary(Unary::Powerset, set) => Members::Subsets(self.test(*set, site)),
            Kind::Unary(Unary::Seq, set) => Members::Sequences(self.test(*set, site)),
            kind => return Kind::In(Box::new([left, Expr { kind, site }])),
        };
        Kind::Member(Box::new((left, members)))
    }

    fn tests(&mut self, sets: Box<[Expr]>, site: Site) -> Box<[Test]> {
        sets.into_iter().map(|set| self.test(set, site)).collect()
    }

    /// Compiles a test for whether the value in a new slot is an element of `set`.
    fn test(&mut self, set: Expr, site: Site) -> Test {
        let slot = self.frame.slot();
        let element = Expr {
            kind: Kind::Slot(slot),
            site,
        };
        let kind = self.member(element, set);
        (slot, Expr { kind, site })
    }
}

/// Checks whether a set contains a set `{x \in S : p}`. Constant finite sets have already been
/// evaluated.
fn has_filter(set: &Expr) -> bool {
    match &set.kind {
        Kind::Filter(_) => true,
        Kind::FunctionSet(pair) => has_filter(&pair[1]),
        Kind::RecordSet(_, sets) | Kind::Product(sets) => sets.iter().any(has_filter),
        Kind::Unary(Unary::Powerset | Unary::Seq, set) => has_filter(set),
        _ => false,
    }
}

/// Standard module operators.
impl<'t> Compiler<'t> {
    /// Compiles a standard module operator.
    pub(super) fn native(
        &mut self,
        native: &'static Native,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<Code> {
        match native.form {
            Form::Constant(make) => Ok(self.constant_code(make(), span)),
            Form::Special(special) => self.special(special, args, span),
            Form::Random(draw) => self.random(native.name, draw, args, span),
            Form::Higher(operator) => self.higher(operator, native.params, args, span),
            Form::Refused(why) => Err(Diagnostic::new(
                span,
                format!("`{}` is not supported: {why}", native.name),
            )),
            form => {
                let (codes, info) = self.strict_args(args, span)?;
                let kind = strict_kind(native, form, codes).expect("the resolver checks arities");
                Ok(self.code(kind, info, span))
            }
        }
    }

    /// Compiles arguments that are always evaluated, and returns their combined dependencies.
    fn strict_args(&mut self, args: &[Rc<Binding<'t>>], span: Span) -> Result<(Vec<Expr>, Info)> {
        let mut info = Info::leaf();
        let mut codes = Vec::with_capacity(args.len());
        for arg in args {
            let code = self.strict(arg, span)?;
            info.add(&code.info);
            codes.push(code.expr);
        }

        Ok((codes, info))
    }

    #[inline(never)]
    fn special(&mut self, special: Special, args: &[Rc<Binding<'t>>], span: Span) -> Result<Code> {
        match (special, args) {
            (Special::SelectSeq, [items, test]) => {
                self.each_element(items, test, Kind::Select, span)
            }
            (Special::SortSeq, [items, order]) => self.sort(items, order, span),
            (Special::BagOfAll, [operator, bag]) => {
                self.each_element(bag, operator, Kind::BagOfAll, span)
            }
            (Special::Identity, [value]) => self.strict(value, span),
            (Special::Print, [out, value]) => self.with_effect(out, value, Kind::Print, span),
            (Special::Assert, [condition, message]) => {
                self.with_effect(condition, message, Kind::Assert, span)
            }
            (Special::SetRegister, [key, value]) => {
                let mut code = self.with_effect(key, value, Kind::SetRegister, span)?;
                code.info.varies = true;
                Ok(code)
            }
            (Special::Register, [key]) => self.register(key, span),
            (Special::RegisterOrDefault, [key, default]) => {
                self.update_register(key, default, None, span)
            }
            (Special::UpdateRegister, [key, operator, value, default]) => {
                let (slot, old) = self.new_slot();
                let new = self.call_bound(operator, vec![old, value.clone()], span)?;
                self.update_register(key, default, Some((slot, new)), span)
            }
            (Special::AssertEq, [left, right]) => self.with_effect(left, right, Kind::Equal, span),
            // Any error is accepted. The expected message is not compared.
            (Special::AssertError, [_, failing]) => {
                let failing = self.strict(failing, span)?;
                Ok(self.opaque(Kind::Fails(Box::new(failing.expr)), failing.info, span))
            }
            (Special::PrintT, [out]) => {
                let out = self.strict(out, span)?;
                Ok(self.opaque(Kind::PrintT(Box::new(out.expr)), out.info, span))
            }
            _ => unreachable!("an operator has the wrong number of operands"),
        }
    }

    /// Compiles `TLCGet(key)`.
    fn register(&mut self, key: &Rc<Binding<'t>>, span: Span) -> Result<Code> {
        let mut key = self.strict(key, span)?;
        let mut is_level = false;
        if let Kind::Const(Value::Str(name)) = &key.expr.kind {
            if let Some(value) = java_property(name.as_str()) {
                return Ok(self.constant_code(value, span));
            }
            is_level = name.as_str() == "level";
        }

        key.info.varies = true;
        let mut code = self.opaque(Kind::Register(Box::new(key.expr)), key.info, span);
        // In the initial predicate, `primed` is set although the spec has no prime.
        if !is_level || !self.primed || self.init {
            return Ok(code);
        }

        // `TLCGet("level")'` is the level of the next state.
        code.info.primed = true;
        let one = self.constant_code(Value::Int(1), span);
        let kind = Kind::Arith(Arith::Add, Box::new([code.expr, one.expr]));
        Ok(self.code(kind, code.info, span))
    }

    fn update_register(
        &mut self,
        key: &Rc<Binding<'t>>,
        default: &Rc<Binding<'t>>,
        update: Option<(u32, Code)>,
        span: Span,
    ) -> Result<Code> {
        let key = self.strict(key, span)?;
        let default = self.strict(default, span)?;
        let mut info = Info::from_parts([&key.info, &default.info]);
        info.varies = true;
        if let Some((slot, new)) = &update {
            info.add(&new.info);
            info.remove_bound([*slot]);
        }

        let update = RegisterUpdate {
            key: key.expr,
            default: default.expr,
            update: update.map(|(slot, new)| (slot, new.expr)),
        };
        Ok(self.opaque(Kind::UpdateRegister(Box::new(update)), info, span))
    }

    /// Compiles an operator with two operands that must not be evaluated in advance.
    fn with_effect(
        &mut self,
        first: &Rc<Binding<'t>>,
        second: &Rc<Binding<'t>>,
        build: fn(Box<[Expr; 2]>) -> Kind,
        span: Span,
    ) -> Result<Code> {
        let first = self.strict(first, span)?;
        let second = self.strict(second, span)?;
        let info = Info::from_parts([&first.info, &second.info]);
        Ok(self.opaque(build(Box::new([first.expr, second.expr])), info, span))
    }

    /// Creates code that must not be evaluated in advance.
    fn opaque(&mut self, kind: Kind, mut info: Info, span: Span) -> Code {
        info.opaque = true;
        info.height = info.height.saturating_add(1);
        self.code(kind, info, span)
    }

    /// Compiles an operator that applies another one to each element of a sequence or bag.
    fn each_element(
        &mut self,
        items: &Rc<Binding<'t>>,
        operator: &Rc<Binding<'t>>,
        build: fn(Box<(Expr, u32, Expr)>) -> Kind,
        span: Span,
    ) -> Result<Code> {
        let items = self.strict(items, span)?;
        let (slot, element) = self.new_slot();
        let applied = self.call_bound(operator, vec![element], span)?;

        let mut info = Info::from_parts([&items.info, &applied.info]);
        info.remove_bound([slot]);

        let kind = build(Box::new((items.expr, slot, applied.expr)));
        Ok(self.code(kind, info, span))
    }

    fn sort(
        &mut self,
        items: &Rc<Binding<'t>>,
        order: &Rc<Binding<'t>>,
        span: Span,
    ) -> Result<Code> {
        let items = self.strict(items, span)?;
        let (left, first) = self.new_slot();
        let (right, second) = self.new_slot();
        let order = self.call_bound(order, vec![first, second], span)?;

        let mut info = Info::from_parts([&items.info, &order.info]);
        info.remove_bound([left, right]);

        let kind = Kind::Sort(Box::new((items.expr, [left, right], order.expr)));
        Ok(self.code(kind, info, span))
    }
}

/// Returns the code of a native operator whose arguments are all evaluated. Returns `None` if the
/// number of arguments does not match.
fn strict_kind(native: &'static Native, form: Form, args: Vec<Expr>) -> Option<Kind> {
    if let Form::Strict(function) = form {
        return Some(Kind::Strict(native.name, function, args.into_boxed_slice()));
    }
    if let Form::Input(function) = form {
        return Some(Kind::Input(native.name, function, args.into_boxed_slice()));
    }

    let mut args = args.into_iter();
    let first = args.next()?;
    Some(match (form, args.next()) {
        (Form::Compare(compare), Some(second)) => Kind::Compare(compare, Box::new([first, second])),
        (Form::Arith(arith), Some(second)) => Kind::Arith(arith, Box::new([first, second])),
        (Form::Binary(binary), Some(second)) => Kind::Binary(binary, Box::new([first, second])),
        (Form::Unary(unary), None) => Kind::Unary(unary, Box::new(first)),
        _ => return None,
    })
}

/// Random values and folds.
impl<'t> Compiler<'t> {
    #[inline(never)]
    pub(super) fn random(
        &mut self,
        name: &'static str,
        draw: RandomFn,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<Code> {
        let (codes, mut info) = self.strict_args(args, span)?;
        info.random = true;

        let kind = Kind::Random(name, draw, codes.into_boxed_slice());
        Ok(self.code(kind, info, span))
    }

    /// Compiles a fold. The folded operator is inlined and reads its operands from two slots.
    #[inline(never)]
    pub(super) fn higher(
        &mut self,
        operator: Higher,
        arities: &[usize],
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Result<Code> {
        let mut info = Info::leaf();
        let mut values = Vec::new();
        let mut applied = None;
        for (arg, arity) in args.iter().zip(arities) {
            if *arity > 0 {
                applied = Some(arg);
                continue;
            }
            let code = self.strict(arg, span)?;
            info.add(&code.info);
            values.push(code.expr);
        }
        let applied = applied.expect("a fold takes an operator");

        let (left, first) = self.new_slot();
        let (right, second) = self.new_slot();
        let body = self.call_bound(applied, vec![first, second], span)?;
        info.add(&body.info);
        info.remove_bound([left, right]);

        let expr = HigherExpr {
            operator,
            args: values.into_boxed_slice(),
            slots: [left, right],
            body: body.expr,
        };
        Ok(self.code(Kind::Higher(Box::new(expr)), info, span))
    }
}
