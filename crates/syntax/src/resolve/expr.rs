//! Resolves expressions: bound names, references and calls.

use std::rc::Rc;

use super::Resolver;
use super::scope::{GUESSES, ModuleScope};
use super::tree::{
    Arg, Binder, Builtin, Callee, DefId, Entity, Expr, ExprKind, Lambda, LocalId, Operator, Param,
    Path, PathStep, Pattern, Quantifier, Update,
};
use crate::ast::{self, Bound, Ident, OpName, Step};
use crate::diagnostic::{Diagnostic, nearest};
use crate::source::Span;

impl Resolver {
    /// Resolves an expression. After an error, a harmless expression takes its place.
    pub(super) fn expr(&mut self, expr: &ast::Expr) -> Expr {
        if let ast::ExprKind::Label { name, params, body } = &*expr.kind {
            return self.labelled(name, params, body);
        }
        let kind = self.kind(expr);
        Expr {
            kind: Box::new(kind),
            span: expr.span,
            label: None,
        }
    }

    fn exprs(&mut self, exprs: &[ast::Expr]) -> Vec<Expr> {
        exprs.iter().map(|expr| self.expr(expr)).collect()
    }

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
                ExprKind::Bool(false)
            }
            Ast::And(parts) => ExprKind::And(self.exprs(parts)),
            Ast::Or(parts) => ExprKind::Or(self.exprs(parts)),
            Ast::Let { definitions, body } => self.let_in(definitions, body),
            Ast::Quantifier { .. }
            | Ast::Choose { .. }
            | Ast::SetFilter { .. }
            | Ast::SetMap { .. }
            | Ast::Function { .. } => self.binding(expr),
            Ast::If { .. } | Ast::Case { .. } => self.choice(expr),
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
            return ExprKind::Bool(false);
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
                ExprKind::Quantifier(convert(*quantifier), binders, resolver.expr(body))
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
            _ => ExprKind::Bool(false),
        }
    }

    fn choice(&mut self, expr: &ast::Expr) -> ExprKind {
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
            _ => ExprKind::Bool(false),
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
            _ => ExprKind::Bool(false),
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
                ExprKind::FunctionApply(function, self.index(args, expr))
            }
            Ast::Except { base, updates } => {
                let base = self.expr(base);
                ExprKind::Except(
                    base,
                    updates.iter().map(|update| self.update(update)).collect(),
                )
            }
            _ => ExprKind::Bool(false),
        }
    }

    fn fields(&mut self, fields: &[(Ident, ast::Expr)]) -> Vec<(Rc<str>, Expr)> {
        for (at, (field, _)) in fields.iter().enumerate() {
            if fields
                .iter()
                .take(at)
                .any(|(before, _)| before.name == field.name)
            {
                self.report(Diagnostic::new(
                    field.span,
                    format!("duplicate field `{}`", field.name),
                ));
            }
        }
        fields
            .iter()
            .map(|(field, value)| (field.name.clone(), self.expr(value)))
            .collect()
    }

    /// Resolves the argument of a function. Several arguments become a tuple.
    fn index(&mut self, args: &[ast::Expr], whole: &ast::Expr) -> Expr {
        if let [arg] = args {
            return self.expr(arg);
        }
        let span = args.first().map_or(whole.span, |first| {
            args.last()
                .map_or(first.span, |last| first.span.to(last.span))
        });
        Expr {
            kind: Box::new(ExprKind::Tuple(self.exprs(args))),
            span,
            label: None,
        }
    }

    fn update(&mut self, update: &ast::Update) -> Update {
        let path = update
            .path
            .iter()
            .map(|step| self.step(step, &update.value))
            .collect();
        let name = Ident {
            name: Rc::from("@"),
            span: update.span,
        };
        let at = self.local(&name, 0);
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

    fn step(&mut self, step: &Step, whole: &ast::Expr) -> Expr {
        match step {
            Step::Index(args) => self.index(args, whole),
            Step::Field(field) => Expr {
                kind: Box::new(ExprKind::Str(field.name.clone())),
                span: field.span,
                label: None,
            },
        }
    }
}

fn convert(quantifier: ast::Quantifier) -> Quantifier {
    match quantifier {
        ast::Quantifier::All => Quantifier::All,
        ast::Quantifier::Exists => Quantifier::Exists,
        ast::Quantifier::TemporalAll => Quantifier::TemporalAll,
        ast::Quantifier::TemporalExists => Quantifier::TemporalExists,
    }
}

impl Resolver {
    /// Resolves an expression in the scope of `bounds`. The sets are resolved first, because they are outside of this
    /// scope.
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
        let kind = self.labels_see(locals, |resolver| inside(resolver, binders));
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
            match binders.into_iter().next() {
                Some(binder) => build(binder, body),
                None => ExprKind::Bool(false),
            }
        })
    }
}

/// An operator that can be called, and the arities of its parameters.
pub(super) struct Target {
    pub callee: Callee,
    pub params: Vec<usize>,
}

impl Resolver {
    /// Resolves a name, or an operator with its arguments.
    pub(super) fn apply(&mut self, op: &OpName, args: &[ast::Expr], span: Span) -> ExprKind {
        if op.path.is_empty()
            && let Some(builtin) = builtin(&op.name.name, args.len())
        {
            let args = args.iter().map(|arg| self.expr(arg)).collect();
            return ExprKind::Builtin(builtin, args);
        }
        if let Some(at) = self.selects(op) {
            return self.part(op, at, args, span);
        }
        let Some(target) = self.target(op) else {
            args.iter()
                .filter(|arg| !is_operator(arg))
                .for_each(|arg| drop(self.expr(arg)));
            return ExprKind::Bool(false);
        };
        if args.len() != target.params.len() {
            self.wrong_count(&op.name, target.params.len(), args.len(), span);
            return ExprKind::Bool(false);
        }
        let args: Vec<Arg> = args
            .iter()
            .zip(&target.params)
            .map(|(arg, arity)| self.arg(arg, *arity))
            .collect();
        match target.callee {
            Callee::Local(local) if args.is_empty() => ExprKind::Local(local),
            Callee::Decl(decl, path) if args.is_empty() && path.is_empty() => ExprKind::Decl(decl),
            callee => ExprKind::Call(callee, args),
        }
    }

    pub(super) fn wrong_count(&mut self, name: &Ident, params: usize, given: usize, span: Span) {
        let plural = if params == 1 { "" } else { "s" };
        let verb = if given == 1 { "was" } else { "were" };
        let message = format!(
            "`{}` takes {params} argument{plural}, but {given} {verb} given",
            name.name
        );
        let mut diagnostic = Diagnostic::new(span, message);
        if let Some(place) = self
            .scopes
            .get(&name.name)
            .and_then(|entity| self.place(entity))
        {
            diagnostic = diagnostic.label(place, "defined here");
        }
        if params == 0 {
            diagnostic = diagnostic.note(format!(
                "functions are applied with brackets: `{}[...]`",
                name.name
            ));
        } else if given == 0 {
            diagnostic = diagnostic.note(format!(
                "operators are applied with parentheses: `{}(...)`",
                name.name
            ));
        }
        self.report(diagnostic);
    }

    /// Resolves the argument for a parameter of this arity.
    pub(super) fn arg(&mut self, arg: &ast::Expr, arity: usize) -> Arg {
        if arity == 0 {
            return Arg::Value(self.expr(arg));
        }
        Arg::Operator(self.operator_arg(arg, arity))
    }

    fn operator_arg(&mut self, arg: &ast::Expr, arity: usize) -> Operator {
        match &*arg.kind {
            ast::ExprKind::Lambda { params, body } => self.lambda(params, body, arity, arg.span),
            ast::ExprKind::Apply { op, args } if args.is_empty() => {
                self.named_operator(op, arity, arg.span)
            }
            _ => {
                let message =
                    format!("expected an operator with {arity} parameters, found a value");
                self.report(
                    Diagnostic::new(arg.span, message)
                        .note("give the name of an operator, or a LAMBDA"),
                );
                Operator::Named(Callee::Builtin(Builtin::And), arg.span)
            }
        }
    }

    fn lambda(&mut self, params: &[Ident], body: &ast::Expr, arity: usize, span: Span) -> Operator {
        if params.len() != arity {
            let message = format!(
                "expected an operator with {arity} parameters; this one has {}",
                params.len()
            );
            self.report(Diagnostic::new(span, message));
        }
        self.scopes.push();
        let params: Vec<_> = params
            .iter()
            .map(|name| Param {
                local: self.bind(name, 0),
                arity: 0,
            })
            .collect();
        let locals = params.iter().map(|param| param.local).collect();
        let body = self.labels_see(locals, |resolver| resolver.expr(body));
        self.scopes.pop();
        Operator::Lambda(Rc::new(Lambda { params, body, span }))
    }

    fn named_operator(&mut self, op: &OpName, arity: usize, span: Span) -> Operator {
        if op.path.is_empty()
            && let Some(builtin) = builtin(&op.name.name, arity)
        {
            return Operator::Named(Callee::Builtin(builtin), span);
        }
        if let Some(at) = self.selects(op) {
            return self.part_operator(op, at, arity, span);
        }
        let Some(target) = self.target(op) else {
            return Operator::Named(Callee::Builtin(Builtin::And), span);
        };
        if target.params.len() != arity {
            let given = target.params.len();
            let message = format!(
                "expected an operator with {arity} parameters; `{}` has {given}",
                op.name.name
            );
            self.report(Diagnostic::new(span, message));
        }
        Operator::Named(target.callee, span)
    }

    /// Resolves the name of an operator, which may have qualifiers.
    pub(super) fn target(&mut self, op: &OpName) -> Option<Target> {
        let (entity, path) = self.find(op)?;
        match entity {
            Entity::Decl(id) => {
                let arity = self.out.decls.get(id.0 as usize)?.arity;
                Some(Target {
                    callee: Callee::Decl(id, path),
                    params: vec![0; arity],
                })
            }
            Entity::Def(id, inner) => {
                let params = self
                    .out
                    .defs
                    .get(id.0 as usize)?
                    .params
                    .iter()
                    .map(|param| param.arity)
                    .collect();
                let path = if self.is_closed(id) {
                    Path::from([])
                } else {
                    join(path, &inner)
                };
                Some(Target {
                    callee: Callee::Def(id, path),
                    params,
                })
            }
            Entity::Local(local) => {
                self.used.insert(local);
                Some(Target {
                    callee: Callee::Local(local),
                    params: self.local_params(local),
                })
            }
            Entity::Instance(..) | Entity::Module(_) => {
                let message = format!("`{}` is a module, not an operator", op.name.name);
                self.report(Diagnostic::new(op.name.span, message).note("write Instance!Operator"));
                None
            }
        }
    }

    /// Returns true if all instances of the module of this definition are the same, because the module declares
    /// nothing.
    pub(super) fn is_closed(&self, id: DefId) -> bool {
        let module = self
            .out
            .defs
            .get(id.0 as usize)
            .and_then(|def| self.module(def.module));
        module.is_some_and(ModuleScope::is_closed)
    }

    fn local_params(&self, local: LocalId) -> Vec<usize> {
        if let Some(arities) = self.operator_locals.get(&local) {
            return arities.clone();
        }
        vec![
            0;
            self.out
                .locals
                .get(local.0 as usize)
                .map_or(0, |local| local.arity)
        ]
    }

    /// Finds the meaning of a qualified name, and the instances that it goes through.
    fn find(&mut self, op: &OpName) -> Option<(Entity, Path)> {
        let Some(((first, first_args), rest)) = op.path.split_first() else {
            let found = self.scopes.get(&op.name.name).cloned();
            if found.is_none() {
                self.unknown(&op.name, "name");
            }
            return Some((found?, Rc::from([])));
        };
        let Some(entity) = self.scopes.get(&first.name).cloned() else {
            self.unknown(first, "instance");
            return None;
        };
        let Entity::Instance(..) = &entity else {
            let message = format!("`{}` is not an instance of a module", first.name);
            let note = "a subexpression of a definition cannot be used as an operator";
            self.report(Diagnostic::new(first.span, message).note(note));
            return None;
        };
        let (mut at, mut path) = self.enter(entity, first, first_args, Rc::from([]))?;
        for (name, args) in rest {
            let inner = self.member(at, name)?;
            (at, path) = self.enter(inner, name, args, path)?;
        }
        Some((self.member(at, &op.name)?, path))
    }

    /// Resolves one qualifier of a name, which must be an instance.
    fn enter(
        &mut self,
        entity: Entity,
        name: &Ident,
        args: &[ast::Expr],
        path: Path,
    ) -> Option<(super::tree::ModuleId, Path)> {
        let Entity::Instance(instance, inner) = entity else {
            self.report(Diagnostic::new(
                name.span,
                format!("`{}` is not an instance of a module", name.name),
            ));
            return None;
        };
        let found = self.out.instances.get(instance.0 as usize)?;
        let (module, arities) = (
            found.module,
            found
                .params
                .iter()
                .map(|param| param.arity)
                .collect::<Vec<_>>(),
        );
        if args.len() != arities.len() {
            self.wrong_count(name, arities.len(), args.len(), name.span);
            return None;
        }
        let args = args
            .iter()
            .zip(&arities)
            .map(|(arg, arity)| self.arg(arg, *arity))
            .collect();
        let path = join(path, &inner);
        let closed = self.module(module).is_some_and(ModuleScope::is_closed) && arities.is_empty();
        if closed {
            return Some((module, path));
        }
        let step: Path = Rc::from([PathStep {
            instance,
            args: Rc::new(args),
        }]);
        Some((module, join(path, &step)))
    }

    fn member(&mut self, module: super::tree::ModuleId, name: &Ident) -> Option<Entity> {
        let found = self
            .module(module)
            .and_then(|module| module.exported(&name.name))
            .cloned();
        match found {
            Some(entity) if !matches!(entity, Entity::Module(_)) => Some(entity),
            _ => {
                let title = self
                    .out
                    .modules
                    .get(module.0 as usize)
                    .cloned()
                    .unwrap_or_else(|| Rc::from("?"));
                let mut diagnostic = Diagnostic::new(
                    name.span,
                    format!("module `{title}` does not define `{}`", name.name),
                );
                let known = self
                    .module(module)
                    .map(|module| module.names.iter().map(|(name, _, _)| &**name));
                if self.diagnostics.len() < GUESSES
                    && let Some(near) = known.and_then(|known| nearest(&name.name, known))
                {
                    diagnostic = diagnostic.note(format!("did you mean `{near}`?"));
                }
                self.report(diagnostic);
                None
            }
        }
    }
}

/// Concatenates two paths.
pub(super) fn join(outer: Path, inner: &Path) -> Path {
    if inner.is_empty() {
        return outer;
    }
    if outer.is_empty() {
        return inner.clone();
    }
    outer.iter().chain(inner.iter()).cloned().collect()
}

fn is_operator(arg: &ast::Expr) -> bool {
    matches!(&*arg.kind, ast::ExprKind::Lambda { .. })
        || matches!(&*arg.kind, ast::ExprKind::Apply { args, .. } if args.is_empty())
}

/// Returns the built-in operator with this name and number of operands.
fn builtin(name: &str, operands: usize) -> Option<Builtin> {
    let binary = operands == 2;
    let found = match name {
        "=" => (Builtin::Equal, 2),
        "/=" => (Builtin::Unequal, 2),
        "\\in" => (Builtin::In, 2),
        "\\notin" => (Builtin::NotIn, 2),
        "/\\" => (Builtin::And, 2),
        "\\/" => (Builtin::Or, 2),
        "=>" => (Builtin::Implies, 2),
        "<=>" | "\\equiv" => (Builtin::Equivalent, 2),
        "\\subseteq" => (Builtin::SubsetEq, 2),
        "\\cup" | "\\union" => (Builtin::Union, 2),
        "\\cap" | "\\intersect" => (Builtin::Intersection, 2),
        "\\" => (Builtin::Difference, 2),
        "~>" => (Builtin::LeadsTo, 2),
        "-+>" => (Builtin::Guarantees, 2),
        "\\cdot" => (Builtin::Compose, 2),
        _ => return unary(name, operands),
    };
    binary.then_some(found.0)
}

fn unary(name: &str, operands: usize) -> Option<Builtin> {
    let found = match name {
        "~" => Builtin::Not,
        "SUBSET" => Builtin::Powerset,
        "UNION" => Builtin::BigUnion,
        "DOMAIN" => Builtin::Domain,
        "'" => Builtin::Prime,
        "UNCHANGED" => Builtin::Unchanged,
        "ENABLED" => Builtin::Enabled,
        "[]" => Builtin::Always,
        "<>" => Builtin::Eventually,
        _ => return None,
    };
    (operands == 1).then_some(found)
}
