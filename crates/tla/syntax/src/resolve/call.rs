//! Resolves references to operators, with their qualifiers and arguments.

use std::rc::Rc;

use super::scope::{MAX_SUGGESTIONS, ModuleScope};
use super::tree::{
    Arg, Builtin, Callee, DefId, Entity, ExprKind, Lambda, LocalId, ModuleId, Operator, Param,
    Path, PathStep,
};
use super::{INVALID, Resolver};
use crate::ast::{self, Ident, OpName};
use crate::diagnostic::Diagnostic;
use crate::source::Span;

/// An operator that can be called, and the arities of its parameters.
pub(super) struct Target {
    pub callee: Callee,
    pub params: Vec<usize>,
}

impl Resolver {
    /// Resolves a name, or an operator with its arguments.
    pub(super) fn apply(&mut self, op: &OpName, args: &[ast::Expr], span: Span) -> ExprKind {
        if op.path.is_empty()
            && let Some(builtin) = Builtin::find(&op.name.name, args.len())
        {
            return ExprKind::Builtin(builtin, self.exprs(args));
        }
        if let Some(at) = self.selected_definition(op) {
            return self.part(op, at, args, span);
        }

        let Some(target) = self.target(op) else {
            // Check the arguments for errors as well, except for operators, which would be rejected
            // as values.
            for arg in args {
                if !may_be_operator(arg) {
                    self.expr(arg);
                }
            }
            return INVALID;
        };
        let Some(args) = self.args(&op.name, args, &target.params, span) else {
            return INVALID;
        };

        match target.callee {
            Callee::Local(local) if args.is_empty() => ExprKind::Local(local),
            Callee::Decl(decl, path) if args.is_empty() && path.is_empty() => ExprKind::Decl(decl),
            callee => ExprKind::Call(callee, args),
        }
    }

    /// Resolves the arguments of the operator `name`, whose parameters have these arities.
    pub(super) fn args(
        &mut self,
        name: &Ident,
        args: &[ast::Expr],
        arities: &[usize],
        span: Span,
    ) -> Option<Vec<Arg>> {
        if args.len() != arities.len() {
            self.report_wrong_count(&name.name, arities.len(), args.len(), span);
            return None;
        }

        let mut resolved = Vec::new();
        for (arg, &arity) in args.iter().zip(arities) {
            resolved.push(self.arg(arg, arity));
        }
        Some(resolved)
    }

    fn report_wrong_count(&mut self, name: &str, params: usize, given: usize, span: Span) {
        let plural = if params == 1 { "" } else { "s" };
        let verb = if given == 1 { "was" } else { "were" };
        let message = format!("`{name}` takes {params} argument{plural}, but {given} {verb} given");
        let mut error = Diagnostic::new(span, message);

        if let Some(entity) = self.scopes.get(name)
            && let Some(place) = self.place(entity)
        {
            error = error.label(place, "defined here");
        }

        if params == 0 {
            error = error.note(format!(
                "functions are applied with brackets: `{name}[...]`"
            ));
        } else if given == 0 {
            error = error.note(format!(
                "operators are applied with parentheses: `{name}(...)`"
            ));
        }
        self.report(error);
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
                    Diagnostic::new(arg.span, message).note("pass an operator name or a LAMBDA"),
                );
                invalid_operator(arg.span)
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
        let locals: Vec<_> = params.iter().map(|name| self.bind(name, 0)).collect();
        let params = locals.iter().copied().map(Param::value).collect();
        let body = self.with_bound_names(locals, |resolver| resolver.expr(body));
        self.scopes.pop();

        Operator::Lambda(Rc::new(Lambda { params, body, span }))
    }

    fn named_operator(&mut self, op: &OpName, arity: usize, span: Span) -> Operator {
        if op.path.is_empty()
            && let Some(builtin) = Builtin::find(&op.name.name, arity)
        {
            return Operator::Named(Callee::Builtin(builtin), span);
        }
        if let Some(at) = self.selected_definition(op) {
            return self.part_operator(op, at, arity, span);
        }

        let Some(target) = self.target(op) else {
            return invalid_operator(span);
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
                let arity = self.out.decl(id).arity;
                Some(Target {
                    callee: Callee::Decl(id, path),
                    params: vec![0; arity],
                })
            }
            Entity::Def(id, inner) => {
                let params = arities(&self.out.def(id).params);
                // No substitution can affect a closed definition, so its instances do not matter.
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

    /// Returns true if the definition's module declares nothing, which makes all its instances
    /// identical.
    pub(super) fn is_closed(&self, id: DefId) -> bool {
        // A module that is not finished can still declare a constant or a variable.
        let module = &self.finished[self.out.def(id).module.0 as usize];
        module.as_ref().is_some_and(ModuleScope::is_closed)
    }

    /// Returns the parameter arities of a bound name.
    fn local_params(&self, local: LocalId) -> Vec<usize> {
        match self.operator_locals.get(&local) {
            Some(arities) => arities.clone(),
            // Only the operators of a `LET` can take other operators.
            None => vec![0; self.out.local(local).arity],
        }
    }

    /// Looks up a qualified name and the instances that it passes through.
    fn find(&mut self, op: &OpName) -> Option<(Entity, Path)> {
        let Some(((first, first_args), rest)) = op.path.split_first() else {
            let entity = self.look_up(&op.name, "name")?;
            return Some((entity, Rc::from([])));
        };

        let entity = self.look_up(first, "instance")?;
        let Entity::Instance(..) = &entity else {
            let message = format!("`{}` is not an instance of a module", first.name);
            let note = "a subexpression of a definition cannot be used as an operator";
            self.report(Diagnostic::new(first.span, message).note(note));
            return None;
        };

        let (mut module, mut path) = self.enter(entity, first, first_args, Rc::from([]))?;
        for (name, args) in rest {
            let inner = self.member(module, name)?;
            (module, path) = self.enter(inner, name, args, path)?;
        }
        Some((self.member(module, &op.name)?, path))
    }

    /// Resolves one qualifier of a name, which must be an instance.
    fn enter(
        &mut self,
        entity: Entity,
        name: &Ident,
        args: &[ast::Expr],
        path: Path,
    ) -> Option<(ModuleId, Path)> {
        let Entity::Instance(instance, inner) = entity else {
            self.report(Diagnostic::new(
                name.span,
                format!("`{}` is not an instance of a module", name.name),
            ));
            return None;
        };

        let module = self.out.instance(instance).module;
        let arities = arities(&self.out.instance(instance).params);
        let args = self.args(name, args, &arities, name.span)?;

        // An instance that substitutes nothing needs no step in the path.
        let path = join(path, &inner);
        if self.module(module).is_closed() && args.is_empty() {
            return Some((module, path));
        }

        let step: Path = Rc::from([PathStep {
            instance,
            args: Rc::new(args),
        }]);
        Some((module, join(path, &step)))
    }

    /// Finds a name that a module exports, or reports an error.
    fn member(&mut self, module: ModuleId, name: &Ident) -> Option<Entity> {
        let scope = self.module(module);
        if let Some(entity) = scope.exported(&name.name)
            && !matches!(entity, Entity::Module(_))
        {
            return Some(entity.clone());
        }

        let module_name = &self.out.modules[module.0 as usize];
        let message = format!("module `{module_name}` does not define `{}`", name.name);
        let mut error = Diagnostic::new(name.span, message);
        if self.diagnostics.len() < MAX_SUGGESTIONS {
            error = error.suggest(&name.name, scope.names.iter().map(|member| &*member.name));
        }
        self.report(error);
        None
    }
}

/// Returns the operator that replaces an invalid one, as [`INVALID`] does for expressions.
pub(super) fn invalid_operator(span: Span) -> Operator {
    Operator::Named(Callee::Builtin(Builtin::And), span)
}

pub(super) fn arities(params: &[Param]) -> Vec<usize> {
    params.iter().map(|param| param.arity).collect()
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

/// Returns true for a `LAMBDA` and for a name without arguments.
fn may_be_operator(arg: &ast::Expr) -> bool {
    match &*arg.kind {
        ast::ExprKind::Lambda { .. } => true,
        ast::ExprKind::Apply { args, .. } => args.is_empty(),
        _ => false,
    }
}
