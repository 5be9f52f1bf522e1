//! Converts an expression of any module to a syntax tree with the same meaning in the root module.
//!
//! Parameters, `LET` definitions and the constants and variables of instances are replaced by their
//! expressions. An operator takes the name that the root module uses for it, such as `I!Op`. If the
//! root module has no name for an operator, the body of the operator replaces the call.

use std::rc::Rc;

use modelfuzz_syntax::resolve::part::Piece;
use modelfuzz_syntax::resolve::tree::{
    Arg, Binder, Builtin, Callee, DeclId, DefId, Entity, Expr, ExprKind, InstanceId, Param, Part,
    Pattern, Quantifier, Update,
};
use modelfuzz_tla::ast::{self, Bound, Ident, OpName};
use modelfuzz_tla::cold_sort;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::source::{FileId, Span};

use super::Compiler;
use super::env::{Binding, Env, Substitution};
use super::expr::release_bindings;
use super::replacement::Meaning;
use modelfuzz_tla::ir::SlotId;

/// The maximum number of expressions that one writer converts. Replacing names by their expressions
/// can make a tree grow exponentially.
const MAX_EXPRESSIONS: usize = 20_000;

/// The maximum depth of a tree. The parser must accept its text.
const MAX_DEPTH: u32 = 150;

/// A location outside any file, where module-scoped replacements do not apply.
const NO_FILE: Span = Span {
    file: FileId(u32::MAX),
    start: 0,
    end: 0,
};

/// Writes syntax trees. Each method returns `None` if the root module cannot express the input, for
/// example because it applies a recursive `LET` operator.
pub(super) struct Writer<'c, 't> {
    pub compiler: &'c mut Compiler<'t>,
    /// The names of the bound values.
    names: Map<SlotId, Rc<str>>,
    /// The names that are in use. TLA+ does not allow shadowing.
    taken: Vec<Rc<str>>,
    /// The slot that `@` currently refers to.
    at: Option<SlotId>,
    fresh: Vec<Rc<Binding<'t>>>,
    expressions: usize,
    depth: u32,
}

/// A name by which the root module reaches a definition.
struct RootName {
    /// The named instances before the last `!`, each with its position in `instances`.
    qualifiers: Vec<(Rc<str>, usize)>,
    name: Rc<str>,
    /// All instances that lead to the definition, outermost first.
    instances: Vec<InstanceId>,
}

impl Drop for Writer<'_, '_> {
    fn drop(&mut self) {
        release_bindings(&self.fresh);
    }
}

/// Bound names.
impl<'c, 't> Writer<'c, 't> {
    pub fn new(compiler: &'c mut Compiler<'t>) -> Writer<'c, 't> {
        Writer {
            compiler,
            names: Map::default(),
            taken: Vec::new(),
            at: None,
            fresh: Vec::new(),
            expressions: 0,
            depth: 0,
        }
    }

    /// Reserves an unused name: `wanted`, followed by underscores if necessary.
    pub fn take_name(&mut self, wanted: &str) -> Rc<str> {
        let mut name = wanted.to_owned();
        while self.compiler.tree.entity(&name).is_some()
            || self.taken.iter().any(|taken| **taken == name)
        {
            name.push('_');
        }

        let name: Rc<str> = Rc::from(name);
        self.taken.push(name.clone());
        name
    }

    /// Returns the name of a quantified value. If the value has no name yet, calls `new_name`.
    pub fn name_value(
        &mut self,
        binding: &Binding<'t>,
        new_name: impl FnOnce(&mut Self) -> Rc<str>,
    ) -> Option<Rc<str>> {
        let Binding::Slot { slot, .. } = binding else {
            return None;
        };

        if !self.names.contains_key(slot) {
            let name = new_name(self);
            self.names.insert(*slot, name);
        }
        self.names.get(slot).cloned()
    }

    /// Writes a bound whose names have these bindings.
    pub fn bound(
        &mut self,
        binder: &'t Binder,
        env: &Env<'t>,
        bindings: &[Rc<Binding<'t>>],
    ) -> Option<Bound> {
        let mut names = Vec::new();
        for (local, binding) in binder.locals().iter().zip(bindings) {
            let wanted = self.compiler.local_name(*local);
            let name = self.name_value(binding, |writer| writer.take_name(&wanted))?;
            names.push(Ident::new(&name));
        }

        let pattern = match binder.pattern {
            Pattern::Name(_) => ast::Pattern::Names(names),
            Pattern::Tuple(_) => ast::Pattern::Tuple(names),
        };
        let set = self.optional(binder.set.as_ref(), env)?;
        Some(Bound { pattern, set })
    }

    /// Writes bounds, and the body in which their names are bound.
    fn bounded(
        &mut self,
        binders: &'t [Binder],
        body: &'t Expr,
        env: &Env<'t>,
    ) -> Option<(Vec<Bound>, ast::Expr)> {
        let outside = self.taken.len();

        let mut inner = env.clone();
        let mut bounds = Vec::new();
        for binder in binders {
            let bindings = self.compiler.bind_slots(binder, &mut inner);
            bounds.push(self.bound(binder, env, &bindings)?);
        }

        let body = self.expr(body, &inner);
        self.taken.truncate(outside);
        Some((bounds, body?))
    }

    fn lambda(&mut self, params: &[Param], body: &'t Expr, env: &Env<'t>) -> Option<ast::Expr> {
        let outside = self.taken.len();

        let mut inner = env.clone();
        let mut names = Vec::new();
        for param in params {
            let (slot, binding) = self.compiler.new_slot();
            let name = self.take_name(&self.compiler.local_name(param.local));
            names.push(Ident::new(&name));
            self.names.insert(slot, name);
            inner = inner.with(param.local, binding);
        }

        let body = self.expr(body, &inner);
        self.taken.truncate(outside);

        let lambda = ast::ExprKind::Lambda {
            params: names,
            body: body?,
        };
        Some(lambda.into())
    }

    /// Writes the value or the operator for which a bound name stands.
    pub fn binding(&mut self, binding: &Binding<'t>) -> Option<ast::Expr> {
        match binding {
            Binding::Slot { slot, .. } if self.at == Some(*slot) => Some(ast::ExprKind::At.into()),
            Binding::Slot { slot, .. } => Some(ast::Expr::name(self.names.get(slot)?)),
            Binding::Lazy(value) => self.expr(value.expr, &value.env),
            Binding::Operator { lambda, env } if lambda.params.is_empty() => {
                self.expr(&lambda.body, env)
            }
            Binding::Operator { lambda, env } => self.lambda(&lambda.params, &lambda.body, env),
            Binding::Named { callee, env } => self.call(callee, env, &[], NO_FILE),
            _ => None,
        }
    }
}

/// Operators, constants and variables.
impl<'t> Writer<'_, 't> {
    /// Writes a call. An operator that is passed as an argument has no `args`.
    fn call(
        &mut self,
        callee: &'t Callee,
        env: &Env<'t>,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Option<ast::Expr> {
        match callee {
            Callee::Def(def, path) => {
                let inner = self.compiler.enter_instances(path, env, &mut self.fresh);
                self.definition(*def, &inner, args, span)
            }
            Callee::Decl(decl, path) => {
                let inner = self.compiler.enter_instances(path, env, &mut self.fresh);
                self.declared(*decl, &inner, args)
            }
            Callee::Local(local) => self.call_bound(env.binding(*local), args),
            Callee::Builtin(builtin) => Some(ast::Expr::apply(builtin.name(), self.args(args)?)),
        }
    }

    fn call_bound(&mut self, callee: &Binding<'t>, args: &[Rc<Binding<'t>>]) -> Option<ast::Expr> {
        match callee {
            _ if args.is_empty() => self.binding(callee),
            Binding::Operator { lambda, env } => {
                let inner = self.compiler.bind_params(&lambda.params, env, args);
                self.expr(&lambda.body, &inner)
            }
            Binding::Named { callee, env } => self.call(callee, env, args, NO_FILE),
            _ => None,
        }
    }

    fn args(&mut self, args: &[Rc<Binding<'t>>]) -> Option<Vec<ast::Expr>> {
        args.iter().map(|arg| self.binding(arg)).collect()
    }

    fn declared(
        &mut self,
        decl: DeclId,
        env: &Env<'t>,
        args: &[Rc<Binding<'t>>],
    ) -> Option<ast::Expr> {
        let Some((substitute, outer)) = self.compiler.substituted(decl, env) else {
            let name = &self.compiler.tree.decl(decl).name;
            return Some(ast::Expr::apply(name, self.args(args)?));
        };

        let binding = self.compiler.bind_arg(substitute, &outer, &mut self.fresh);
        self.call_bound(&binding, args)
    }

    /// Writes a call to a definition. `env` contains the instances that lead to the definition.
    pub fn definition(
        &mut self,
        def: DefId,
        env: &Env<'t>,
        args: &[Rc<Binding<'t>>],
        span: Span,
    ) -> Option<ast::Expr> {
        let meaning = self.compiler.meaning(def, env.clone(), span);
        if let Some(op) = self.name_in_root(def, env, &meaning) {
            let args = self.args(args)?;
            return Some(ast::ExprKind::Apply { op, args }.into());
        }

        let Meaning::Definition(def, inner) = &meaning else {
            return None;
        };
        if let Some(op) = self.name_in_root(*def, inner, &meaning) {
            let args = self.args(args)?;
            return Some(ast::ExprKind::Apply { op, args }.into());
        }

        let body = self.compiler.plain_body(*def)?;
        let params = &self.compiler.definition(*def).params;
        if args.len() < params.len() {
            return self.lambda(params, body, inner);
        }
        let inner = self.compiler.bind_params(params, inner, args);
        self.expr(body, &inner)
    }

    /// Returns a name of a definition that has this meaning in the root module.
    fn name_in_root(&mut self, def: DefId, env: &Env<'t>, meaning: &Meaning<'t>) -> Option<OpName> {
        let mut candidates = Vec::new();
        self.collect_names(def, &self.compiler.tree.visible, &[], &[], &mut candidates);
        cold_sort::sort_by_key(&mut candidates, |candidate| candidate.qualifiers.len());

        for candidate in candidates {
            let mut root_env = Env::default();
            for instance in &candidate.instances {
                root_env = Env::through(Rc::new(Substitution {
                    instance: *instance,
                    env: root_env,
                }));
            }

            if same_meaning(&self.compiler.meaning(def, root_env, NO_FILE), meaning)
                && let Some(path) = self.qualifiers(&candidate, env)
            {
                let name = Ident::new(&candidate.name);
                return Some(OpName { path, name });
            }
        }
        None
    }

    /// Collects the names of a definition among `members`, and among the members of their
    /// instances.
    fn collect_names(
        &self,
        wanted: DefId,
        members: &[(Rc<str>, Entity)],
        qualifiers: &[(Rc<str>, usize)],
        outer: &[InstanceId],
        found: &mut Vec<RootName>,
    ) {
        for (name, entity) in members {
            let path = match entity {
                Entity::Def(def, path) if *def == wanted => path,
                Entity::Instance(_, path) => path,
                _ => continue,
            };
            let mut instances = outer.to_vec();
            instances.extend(path.iter().map(|step| step.instance));

            let mut qualifiers = qualifiers.to_vec();
            if let Entity::Instance(instance, _) = entity {
                qualifiers.push((name.clone(), instances.len()));
                instances.push(*instance);
                let members = &self.compiler.tree.instance(*instance).members;
                self.collect_names(wanted, members, &qualifiers, &instances, found);
            } else {
                found.push(RootName {
                    qualifiers,
                    name: name.clone(),
                    instances,
                });
            }
        }
    }

    /// Writes the instances of a name, with the arguments that they have in `env`.
    fn qualifiers(
        &mut self,
        name: &RootName,
        env: &Env<'t>,
    ) -> Option<Vec<(Ident, Vec<ast::Expr>)>> {
        let entered = substitutions(env);

        let mut path = Vec::new();
        for (qualifier, position) in &name.qualifiers {
            let instance = self.compiler.tree.instance(name.instances[*position]);
            let mut args = Vec::new();
            for param in &instance.params {
                let argument = entered.get(*position)?.env.get(param.local)?;
                args.push(self.binding(argument)?);
            }
            path.push((Ident::new(qualifier), args));
        }
        Some(path)
    }
}

/// Expressions.
impl<'t> Writer<'_, 't> {
    pub fn expr(&mut self, expr: &'t Expr, env: &Env<'t>) -> Option<ast::Expr> {
        self.expressions += 1;
        if self.expressions > MAX_EXPRESSIONS || self.depth >= MAX_DEPTH {
            return None;
        }

        self.depth += 1;
        let written = match &*expr.kind {
            ExprKind::Local(local) => self.binding(env.binding(*local)),
            ExprKind::Decl(decl) => self.declared(*decl, env, &[]),
            ExprKind::Call(callee, args) => {
                let args = self.compiler.bind_args(args, env, &mut self.fresh);
                self.call(callee, env, &args, expr.span)
            }
            ExprKind::Let(defs, body) => {
                let (inner, bound) = self.compiler.let_bindings(defs, env);
                self.fresh.extend(bound);
                self.expr(body, &inner)
            }
            ExprKind::Part(part) => self.part(part, env, expr.span),
            ExprKind::Builtin(Builtin::Enabled, _) if self.substitutes_expressions(env) => None,
            kind => self.form(kind, env).map(ast::Expr::from),
        };
        self.depth -= 1;
        written
    }

    pub fn exprs(&mut self, exprs: &'t [Expr], env: &Env<'t>) -> Option<Vec<ast::Expr>> {
        exprs.iter().map(|expr| self.expr(expr, env)).collect()
    }

    fn optional(&mut self, expr: Option<&'t Expr>, env: &Env<'t>) -> Option<Option<ast::Expr>> {
        match expr {
            Some(expr) => self.expr(expr, env).map(Some),
            None => Some(None),
        }
    }

    /// Checks whether an instance replaces a variable by something other than a variable. `ENABLED`
    /// then has a different meaning outside the instance.
    fn substitutes_expressions(&self, env: &Env<'t>) -> bool {
        let tree = self.compiler.tree;
        let is_variable = |arg: &Arg| {
            matches!(arg, Arg::Value(expr)
                if matches!(&*expr.kind, ExprKind::Decl(decl) if tree.decl(*decl).variable))
        };

        substitutions(env).iter().any(|substitution| {
            let mut with = tree.instance(substitution.instance).with.iter();
            with.any(|(decl, arg)| tree.decl(*decl).variable && !is_variable(arg))
        })
    }

    /// Writes a part of a definition, such as `Inv!2`.
    fn part(&mut self, part: &'t Part, env: &Env<'t>, span: Span) -> Option<ast::Expr> {
        let selected = self.compiler.select_part(part, env, span).ok()?;
        self.fresh.extend(selected.fresh);

        match selected.piece {
            Piece::Chain(..) => None,
            piece => self.expr(piece.expr(), &selected.env),
        }
    }

    /// Writes the kinds of expression that keep their form.
    fn form(&mut self, kind: &'t ExprKind, env: &Env<'t>) -> Option<ast::ExprKind> {
        use ast::ExprKind as Ast;

        Some(match kind {
            ExprKind::Int(number) => Ast::Number(*number),
            ExprKind::Decimal(text) => Ast::Decimal(text.clone()),
            ExprKind::Str(text) => Ast::String(text.clone()),
            ExprKind::Bool(value) => Ast::Bool(*value),
            ExprKind::Boolean => Ast::Boolean,
            ExprKind::Strings => Ast::StringSet,
            ExprKind::Builtin(builtin, args) => {
                *ast::Expr::apply(builtin.name(), self.exprs(args, env)?).kind
            }
            ExprKind::And(parts) => Ast::And(self.exprs(parts, env)?),
            ExprKind::Or(parts) => Ast::Or(self.exprs(parts, env)?),
            ExprKind::SetEnum(elements) => Ast::SetEnum(self.exprs(elements, env)?),
            ExprKind::Tuple(elements) => Ast::Tuple(self.exprs(elements, env)?),
            ExprKind::Product(sets) => Ast::Product(self.exprs(sets, env)?),
            ExprKind::Record(fields) => Ast::Record(self.fields(fields, env)?),
            ExprKind::RecordSet(fields) => Ast::RecordSet(self.fields(fields, env)?),
            ExprKind::FunctionSet(domain, range) => Ast::FunctionSet {
                domain: self.expr(domain, env)?,
                range: self.expr(range, env)?,
            },
            ExprKind::FunctionApply(function, argument) => Ast::FunctionApply {
                function: self.expr(function, env)?,
                args: vec![self.expr(argument, env)?],
            },
            ExprKind::Field(record, field) => Ast::Field {
                record: self.expr(record, env)?,
                field: Ident::new(field),
            },
            ExprKind::Except(base, updates) => Ast::Except {
                base: self.expr(base, env)?,
                updates: self.updates(updates, env)?,
            },
            ExprKind::If(condition, then, otherwise) => Ast::If {
                condition: self.expr(condition, env)?,
                then: self.expr(then, env)?,
                otherwise: self.expr(otherwise, env)?,
            },
            ExprKind::Case(cases, other) => {
                let mut arms = Vec::new();
                for (guard, value) in cases {
                    arms.push((self.expr(guard, env)?, self.expr(value, env)?));
                }
                let other = self.optional(other.as_ref(), env)?;
                Ast::Case { arms, other }
            }
            ExprKind::Square(action, subscript) => Ast::Square {
                action: self.expr(action, env)?,
                subscript: self.expr(subscript, env)?,
            },
            ExprKind::Angle(action, subscript) => Ast::Angle {
                action: self.expr(action, env)?,
                subscript: self.expr(subscript, env)?,
            },
            _ => return self.form_with_bounds(kind, env),
        })
    }

    fn form_with_bounds(&mut self, kind: &'t ExprKind, env: &Env<'t>) -> Option<ast::ExprKind> {
        use ast::ExprKind as Ast;

        Some(match kind {
            ExprKind::Quantifier(quantifier, binders, body) => {
                let quantifier = match quantifier {
                    Quantifier::All => ast::Quantifier::All,
                    Quantifier::Exists => ast::Quantifier::Exists,
                    Quantifier::TemporalAll | Quantifier::TemporalExists => return None,
                };
                let (bounds, body) = self.bounded(binders, body, env)?;
                Ast::Quantifier {
                    quantifier,
                    bounds,
                    body,
                }
            }
            ExprKind::Choose(binder, body) => {
                let (mut bounds, body) = self.bounded(std::slice::from_ref(binder), body, env)?;
                let bound = bounds.remove(0);
                Ast::Choose { bound, body }
            }
            ExprKind::SetFilter(binder, predicate) => {
                let binders = std::slice::from_ref(binder);
                let (mut bounds, predicate) = self.bounded(binders, predicate, env)?;
                let bound = bounds.remove(0);
                Ast::SetFilter { bound, predicate }
            }
            ExprKind::SetMap(binders, value) => {
                let (bounds, value) = self.bounded(binders, value, env)?;
                Ast::SetMap { value, bounds }
            }
            ExprKind::Function(binders, body) => {
                let (bounds, body) = self.bounded(binders, body, env)?;
                Ast::Function { bounds, body }
            }
            // Only fairness conditions remain, and an action cannot contain them.
            _ => return None,
        })
    }

    fn fields(
        &mut self,
        fields: &'t [(Rc<str>, Expr)],
        env: &Env<'t>,
    ) -> Option<Vec<(Ident, ast::Expr)>> {
        let mut written = Vec::new();
        for (name, value) in fields {
            written.push((Ident::new(name), self.expr(value, env)?));
        }
        Some(written)
    }

    fn updates(&mut self, updates: &'t [Update], env: &Env<'t>) -> Option<Vec<ast::Update>> {
        let mut written = Vec::new();
        for update in updates {
            let mut path = Vec::new();
            for index in self.exprs(&update.path, env)? {
                path.push(ast::ExceptStep::Index(vec![index]));
            }

            let (slot, old_value) = self.compiler.new_slot();
            let outer = self.at.replace(slot);
            let value = self.expr(&update.value, &env.with(update.at, old_value));
            self.at = outer;

            written.push(ast::Update {
                path,
                value: value?,
                span: Span::default(),
            });
        }
        Some(written)
    }
}

/// Returns the instances that lead to a location, outermost first.
pub(super) fn substitutions<'t>(env: &Env<'t>) -> Vec<Rc<Substitution<'t>>> {
    let mut all = Vec::new();
    let mut next = env.instance.clone();
    while let Some(substitution) = next {
        next = substitution.env.instance.clone();
        all.push(substitution);
    }

    all.reverse();
    all
}

/// Checks whether the same instances lead to two locations. Their arguments may differ.
pub(super) fn same_instances(left: &Env<'_>, right: &Env<'_>) -> bool {
    let left = substitutions(left).into_iter().map(|step| step.instance);
    let right = substitutions(right).into_iter().map(|step| step.instance);
    left.eq(right)
}

fn same_meaning(left: &Meaning<'_>, right: &Meaning<'_>) -> bool {
    match (left, right) {
        (Meaning::Value(left), Meaning::Value(right)) => left == right,
        (Meaning::Definition(left, left_env), Meaning::Definition(right, right_env)) => {
            left == right && same_instances(left_env, right_env)
        }
        _ => false,
    }
}
