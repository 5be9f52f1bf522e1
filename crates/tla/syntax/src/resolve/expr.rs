//! Resolves expressions and the names that they bind.

use std::rc::Rc;

use super::tree::{Binder, Expr, ExprKind, Pattern, Quantifier, Update};
use super::{INVALID, Resolver};
use crate::ast::{self, Bound, ExceptStep, Ident};
use crate::diagnostic::Diagnostic;
use crate::hash::Set;

impl Resolver {
    /// Resolves an expression. After an error, [`INVALID`] takes its place.
    pub(super) fn expr(&mut self, expr: &ast::Expr) -> Expr {
        if let ast::ExprKind::Label { name, params, body } = &*expr.kind {
            return self.labelled(name, params, body);
        }
        let mut resolved = Expr::new(self.kind(expr), expr.span);
        resolved.has_bullets = expr.has_bullets;
        resolved
    }

    pub(super) fn exprs(&mut self, exprs: &[ast::Expr]) -> Vec<Expr> {
        exprs.iter().map(|expr| self.expr(expr)).collect()
    }

    // Groups of cases are split into separate functions to keep the recursive stack frames small.
    fn kind(&mut self, expr: &ast::Expr) -> ExprKind {
        use ast::ExprKind as Ast;
        match &*expr.kind {
            Ast::Number(value) => ExprKind::Int(*value),
            Ast::Decimal(text) => ExprKind::Decimal(text.clone()),
            Ast::String(text) => ExprKind::Str(text.clone()),
            Ast::Bool(value) => ExprKind::Bool(*value),
            Ast::Boolean => ExprKind::Boolean,
            Ast::StringSet => ExprKind::Strings,
            Ast::At => self.at(expr),
            Ast::Apply { op, args } => self.apply(op, args, expr.span),
            Ast::Lambda { .. } => {
                self.report(Diagnostic::new(
                    expr.span,
                    "a LAMBDA can only be the argument of an operator",
                ));
                INVALID
            }
            Ast::And(parts) => ExprKind::And(self.exprs(parts)),
            Ast::Or(parts) => ExprKind::Or(self.exprs(parts)),
            Ast::Let { definitions, body } => self.let_in(definitions, body),
            Ast::Quantifier { .. }
            | Ast::Choose { .. }
            | Ast::SetFilter { .. }
            | Ast::SetMap { .. }
            | Ast::Function { .. } => self.binding(expr),
            Ast::If { .. } | Ast::Case { .. } => self.conditional(expr),
            Ast::Square { .. } | Ast::Angle { .. } | Ast::Fairness { .. } => self.action(expr),
            _ => self.structure(expr),
        }
    }

    fn at(&mut self, expr: &ast::Expr) -> ExprKind {
        let Some(local) = self.at.last() else {
            self.report(Diagnostic::new(
                expr.span,
                "`@` is only allowed in the new value of an EXCEPT",
            ));
            return INVALID;
        };
        ExprKind::Local(*local)
    }

    fn binding(&mut self, expr: &ast::Expr) -> ExprKind {
        use ast::ExprKind as Ast;
        match &*expr.kind {
            Ast::Quantifier {
                quantifier,
                bounds,
                body,
            } => self.bounded(bounds, |resolver, binders| {
                ExprKind::Quantifier(
                    convert_quantifier(*quantifier),
                    binders,
                    resolver.expr(body),
                )
            }),
            Ast::Function { bounds, body } => self.bounded(bounds, |resolver, binders| {
                ExprKind::Function(binders, resolver.expr(body))
            }),
            Ast::SetMap { value, bounds } => self.bounded(bounds, |resolver, binders| {
                ExprKind::SetMap(binders, resolver.expr(value))
            }),
            Ast::Choose { bound, body } => {
                self.one_bounded(bound, |resolver| resolver.expr(body), ExprKind::Choose)
            }
            Ast::SetFilter { bound, predicate } => self.one_bounded(
                bound,
                |resolver| resolver.expr(predicate),
                ExprKind::SetFilter,
            ),
            _ => unreachable!("the expression binds no names"),
        }
    }

    fn conditional(&mut self, expr: &ast::Expr) -> ExprKind {
        match &*expr.kind {
            ast::ExprKind::If {
                condition,
                then,
                otherwise,
            } => ExprKind::If(self.expr(condition), self.expr(then), self.expr(otherwise)),
            ast::ExprKind::Case { arms, other } => {
                let arms = arms
                    .iter()
                    .map(|(guard, value)| (self.expr(guard), self.expr(value)))
                    .collect();
                ExprKind::Case(arms, other.as_ref().map(|other| self.expr(other)))
            }
            _ => unreachable!("the expression is neither IF nor CASE"),
        }
    }

    fn action(&mut self, expr: &ast::Expr) -> ExprKind {
        match &*expr.kind {
            ast::ExprKind::Square { action, subscript } => {
                ExprKind::Square(self.expr(action), self.expr(subscript))
            }
            ast::ExprKind::Angle { action, subscript } => {
                ExprKind::Angle(self.expr(action), self.expr(subscript))
            }
            ast::ExprKind::Fairness {
                strong,
                subscript,
                action,
            } => ExprKind::Fairness(*strong, self.expr(subscript), self.expr(action)),
            _ => unreachable!("the expression has no subscript"),
        }
    }

    fn structure(&mut self, expr: &ast::Expr) -> ExprKind {
        use ast::ExprKind as Ast;
        match &*expr.kind {
            Ast::SetEnum(elements) => ExprKind::SetEnum(self.exprs(elements)),
            Ast::Tuple(elements) => ExprKind::Tuple(self.exprs(elements)),
            Ast::Product(sets) => ExprKind::Product(self.exprs(sets)),
            Ast::FunctionSet { domain, range } => {
                ExprKind::FunctionSet(self.expr(domain), self.expr(range))
            }
            Ast::Record(fields) => ExprKind::Record(self.fields(fields)),
            Ast::RecordSet(fields) => ExprKind::RecordSet(self.fields(fields)),
            Ast::Field { record, field } => ExprKind::Field(self.expr(record), field.name.clone()),
            Ast::FunctionApply { function, args } => {
                let function = self.expr(function);
                ExprKind::FunctionApply(function, self.index(args))
            }
            Ast::Except { base, updates } => {
                let base = self.expr(base);
                ExprKind::Except(
                    base,
                    updates.iter().map(|update| self.update(update)).collect(),
                )
            }
            _ => unreachable!("`kind` resolves all other expressions"),
        }
    }

    fn fields(&mut self, fields: &[(Ident, ast::Expr)]) -> Vec<(Rc<str>, Expr)> {
        let mut seen = Set::default();
        for (field, _) in fields {
            if !seen.insert(&field.name) {
                let message = format!("duplicate field `{}`", field.name);
                self.report(Diagnostic::new(field.span, message));
            }
        }

        fields
            .iter()
            .map(|(field, value)| (field.name.clone(), self.expr(value)))
            .collect()
    }

    /// Resolves the argument of a function. Several arguments become a tuple.
    fn index(&mut self, args: &[ast::Expr]) -> Expr {
        match args {
            [] => unreachable!("the parser requires an argument"),
            [arg] => self.expr(arg),
            [first, .., last] => {
                Expr::new(ExprKind::Tuple(self.exprs(args)), first.span.to(last.span))
            }
        }
    }

    fn update(&mut self, update: &ast::Update) -> Update {
        let path = update.path.iter().map(|step| self.step(step)).collect();

        // In the new value, `@` is a bound name for the old value.
        let name = Ident {
            name: Rc::from("@"),
            span: update.span,
        };
        let at = self.new_local(&name, 0);
        self.at.push(at);
        let value = self.expr(&update.value);
        self.at.pop();

        Update {
            path,
            at,
            value,
            span: update.span,
        }
    }

    fn step(&mut self, step: &ExceptStep) -> Expr {
        match step {
            ExceptStep::Index(args) => self.index(args),
            ExceptStep::Field(field) => Expr::new(ExprKind::Str(field.name.clone()), field.span),
        }
    }
}

fn convert_quantifier(quantifier: ast::Quantifier) -> Quantifier {
    match quantifier {
        ast::Quantifier::All => Quantifier::All,
        ast::Quantifier::Exists => Quantifier::Exists,
        ast::Quantifier::TemporalAll => Quantifier::TemporalAll,
        ast::Quantifier::TemporalExists => Quantifier::TemporalExists,
    }
}

impl Resolver {
    /// Resolves an expression in the scope of `bounds`. The sets are resolved first, because they
    /// are outside this scope.
    pub(super) fn bounded(
        &mut self,
        bounds: &[Bound],
        inside: impl FnOnce(&mut Resolver, Vec<Binder>) -> ExprKind,
    ) -> ExprKind {
        let sets: Vec<Vec<Option<Expr>>> = bounds.iter().map(|bound| self.sets(bound)).collect();

        self.scopes.push();
        let mut binders = Vec::new();
        for (bound, sets) in bounds.iter().zip(sets) {
            self.binders(bound, sets, &mut binders);
        }

        let locals = binders.iter().flat_map(Binder::locals).copied().collect();
        let kind = self.with_bound_names(locals, |resolver| inside(resolver, binders));
        self.scopes.pop();
        kind
    }

    /// Resolves the set of a bound, once for each of its names.
    fn sets(&mut self, bound: &Bound) -> Vec<Option<Expr>> {
        let copies = match &bound.pattern {
            ast::Pattern::Names(names) => names.len(),
            ast::Pattern::Tuple(_) => 1,
        };
        (0..copies)
            .map(|_| bound.set.as_ref().map(|set| self.expr(set)))
            .collect()
    }

    /// Adds the names of a bound to the scope, and appends their binders.
    fn binders(&mut self, bound: &Bound, sets: Vec<Option<Expr>>, binders: &mut Vec<Binder>) {
        match &bound.pattern {
            ast::Pattern::Names(names) => {
                for (name, set) in names.iter().zip(sets) {
                    binders.push(Binder {
                        pattern: Pattern::Name(self.bind(name, 0)),
                        set,
                    });
                }
            }
            ast::Pattern::Tuple(names) => {
                let pattern = Pattern::Tuple(names.iter().map(|name| self.bind(name, 0)).collect());
                binders.push(Binder {
                    pattern,
                    set: sets.into_iter().next().flatten(),
                });
            }
        }
    }

    /// Resolves an expression in the scope of a single bound.
    fn one_bounded(
        &mut self,
        bound: &Bound,
        inside: impl FnOnce(&mut Resolver) -> Expr,
        build: impl FnOnce(Binder, Expr) -> ExprKind,
    ) -> ExprKind {
        self.bounded(std::slice::from_ref(bound), |resolver, binders| {
            let body = inside(resolver);
            let binder = binders.into_iter().next().expect("a bound has a name");
            build(binder, body)
        })
    }
}
