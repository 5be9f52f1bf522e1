//! Resolves modules with their declarations, definitions and instances.

use std::rc::Rc;

use super::Resolver;
use super::expr::join;
use super::scope::ModuleScope;
use super::tree::{
    Arg, Body, Callee, DeclId, Def, DefId, Entity, Expr, ExprKind, Instance, InstanceId, Lambda,
    LetDef, LocalId, ModuleId, Operator, Param, Path, PathStep,
};
use crate::ast::{self, FunctionDef, Ident, InstanceDef, OpDecl, OpDef, Unit};
use crate::diagnostic::{Diagnostic, nearest};
use crate::source::Span;
use crate::standard::{Signature, extended_by};

impl Resolver {
    /// Resolves a module that has a file of its own.
    pub(super) fn top_level(&mut self, module: &ast::Module) {
        let outer = std::mem::take(&mut self.scopes);
        let id = self.contents(module);
        self.scopes = outer;
        self.by_name.insert(module.name.name.clone(), id);
    }

    /// Resolves a module in the current scope.
    fn contents(&mut self, module: &ast::Module) -> ModuleId {
        let id = self.new_module(module.name.name.clone());
        let nested = !self.open.is_empty();
        self.open.push(ModuleScope {
            nested,
            standard: module.standard,
            ..ModuleScope::new(id)
        });
        self.scopes.push();
        for extended in &module.extends {
            self.extend(extended);
        }
        for unit in &module.units {
            self.unit(unit);
        }
        self.check_recursive(id);
        self.scopes.pop();
        let done = self.open.pop();
        if let Some(place) = self.finished.get_mut(id.0 as usize) {
            *place = done;
        }
        id
    }

    fn new_module(&mut self, name: Rc<str>) -> ModuleId {
        let id = ModuleId(self.out.modules.len() as u32);
        self.out.modules.push(name);
        self.finished.push(None);
        id
    }

    /// Finds a module by name: an inner module, a module from a file, or a standard module.
    fn find_module(&mut self, name: &Ident) -> Option<ModuleId> {
        if let Some(Entity::Module(id)) = self.scopes.get(&name.name) {
            return Some(*id);
        }
        if let Some(id) = self.by_name.get(&name.name) {
            return Some(*id);
        }
        let found = self.standard(&name.name);
        if found.is_none() {
            self.report(Diagnostic::new(
                name.span,
                format!("module `{}` is not known", name.name),
            ));
        }
        found
    }

    /// Returns a standard module that consists of native operators. They are defined at the first use.
    fn standard(&mut self, name: &Rc<str>) -> Option<ModuleId> {
        if let Some(id) = self.by_name.get(name) {
            return Some(*id);
        }
        let extends = extended_by(name)?;
        let id = self.new_module(name.clone());
        let mut scope = ModuleScope::new(id);
        for extended in extends {
            let base = self.standard(&Rc::from(*extended))?;
            self.module(base)?
                .names
                .iter()
                .cloned()
                .for_each(|named| scope.names.push(named));
        }
        for native in self.natives.get(&**name).cloned().unwrap_or_default() {
            let def = self.native(native, id);
            scope
                .names
                .push((Rc::from(native.name), Entity::Def(def, Rc::from([])), false));
        }
        *self.finished.get_mut(id.0 as usize)? = Some(scope);
        self.by_name.insert(name.clone(), id);
        Some(id)
    }

    fn native(&mut self, native: Signature, module: ModuleId) -> DefId {
        let param = |arity: &usize| Param {
            local: LocalId(u32::MAX),
            arity: *arity,
        };
        let params = native.params.iter().map(param).collect();
        let name = Rc::from(native.name);
        let (body, span) = (Body::Native, Span::default());
        self.out.defs.push(Def {
            name,
            params,
            body,
            span,
            recursive: false,
            closed: true,
            module,
            standard: true,
        });
        DefId(self.out.defs.len() as u32 - 1)
    }

    fn extend(&mut self, name: &Ident) {
        let Some(id) = self.find_module(name) else {
            return;
        };
        let Some(scope) = self.module(id) else {
            let message = format!("module `{}` extends itself", name.name);
            return self.report(Diagnostic::new(name.span, message));
        };
        let names: Vec<_> = scope
            .names
            .iter()
            .filter(|(_, _, local)| !local)
            .cloned()
            .collect();
        let (decls, assumptions) = (scope.decls.clone(), scope.assumptions.clone());
        let foreign =
            |entity: &Entity| matches!(entity, Entity::Def(def, _) if !self.is_of(*def, id));
        let is_weak =
            |known, entity| scope.weak.contains(known) || (scope.standard && foreign(entity));
        let weak: Vec<bool> = names
            .iter()
            .map(|(known, entity, _)| is_weak(known, entity))
            .collect();
        for ((known, entity, _), weak) in names.into_iter().zip(weak) {
            let ident = Ident {
                name: known,
                span: name.span,
            };
            // If two modules define the same name, the first definition counts, as in TLC.
            let hides =
                |known: &Entity| matches!((known, &entity), (Entity::Def(..), Entity::Def(..)));
            if weak || self.scopes.get(&ident.name).is_some_and(hides) && !self.is_weak(&ident.name)
            {
                self.define_weak(&ident, entity);
            } else {
                self.define(&ident, entity, false);
            }
        }
        if let Some(module) = self.open.last_mut() {
            module.decls.extend(
                decls
                    .into_iter()
                    .filter(|id| !module.decls.contains(id))
                    .collect::<Vec<_>>(),
            );
            let fresh: Vec<_> = assumptions
                .into_iter()
                .filter(|at| !module.assumptions.contains(at))
                .collect();
            module.assumptions.extend(fresh);
        }
    }

    /// Returns true if the definition belongs to this module itself.
    fn is_of(&self, def: DefId, module: ModuleId) -> bool {
        self.out
            .defs
            .get(def.0 as usize)
            .is_some_and(|def| def.module == module)
    }

    fn unit(&mut self, unit: &Unit) {
        match unit {
            Unit::Constants(decls) => {
                decls
                    .iter()
                    .for_each(|decl| self.declaration(&decl.name, decl.arity, false));
            }
            Unit::Variables(names) => names
                .iter()
                .for_each(|name| self.declaration(name, 0, true)),
            Unit::Recursive(decls) => decls.iter().for_each(|decl| self.recursive(decl)),
            Unit::Operator(def) => self.operator(def),
            Unit::Function(def) => self.function(def),
            Unit::Instance(def) => self.module_instance(def),
            Unit::Assume { name, expr } => self.assume(name.as_ref(), expr),
            Unit::Theorem { name, expr } => self.theorem(name.as_ref(), expr.as_ref()),
            Unit::Module(module) => {
                let id = self.contents(module);
                self.define(&module.name, Entity::Module(id), false);
            }
        }
    }

    fn assume(&mut self, name: Option<&Ident>, expr: &ast::Expr) {
        let resolved = self.expr(expr);
        self.out.assumptions.push(resolved);
        let at = self.out.assumptions.len() - 1;
        if let Some(module) = self.open.last_mut() {
            module.assumptions.push(at);
        }
        self.theorem(name, Some(expr));
    }

    /// Adds a definition for a named theorem or assumption, because expressions may refer to it.
    fn theorem(&mut self, name: Option<&Ident>, expr: Option<&ast::Expr>) {
        let Some(expr) = expr else { return };
        let body = self.expr(expr);
        if let Some(name) = name {
            self.add_def(name, Vec::new(), Body::Expr(body), false);
        }
    }

    /// Resolves an instance at the top level of a module.
    fn module_instance(&mut self, def: &InstanceDef) {
        let Some(id) = self.instance(def, None) else {
            return;
        };
        match &def.name {
            Some((name, _)) => self.define(name, Entity::Instance(id, Rc::from([])), def.local),
            None => self.import(id, def),
        }
    }

    /// Resolves an instance in a `LET`.
    fn let_instance(&mut self, def: &InstanceDef) -> Option<InstanceId> {
        let name = def.name.as_ref().map_or(&def.module, |(name, _)| name);
        let local = self.local(name, 0);
        let id = self.instance(def, Some(local))?;
        match &def.name {
            Some((name, _)) => self.declare(name, Entity::Instance(id, Rc::from([]))),
            None => self.import(id, def),
        }
        Some(id)
    }

    fn instance(&mut self, def: &InstanceDef, local: Option<LocalId>) -> Option<InstanceId> {
        let module = self.find_module(&def.module)?;
        let Some(scope) = self.module(module) else {
            let message = format!("module `{}` instantiates itself", def.module.name);
            self.report(Diagnostic::new(def.module.span, message));
            return None;
        };
        let decls = scope.decls.clone();
        self.scopes.push();
        let formal: &[OpDecl] = def.name.as_ref().map_or(&[], |(_, params)| params);
        let params = self.bind_params(formal);
        let with = decls
            .iter()
            .filter_map(|decl| Some((*decl, self.substitute(*decl, def)?)))
            .collect();
        self.unknown_substitutions(&decls, def);
        self.scopes.pop();
        self.out.instances.push(Instance {
            module,
            params,
            with,
            local,
            span: def.span,
        });
        Some(InstanceId(self.out.instances.len() as u32 - 1))
    }

    /// Returns the substitution for a constant or variable: the one after `WITH`, or the entity with the same name
    /// here.
    fn substitute(&mut self, decl: DeclId, def: &InstanceDef) -> Option<Arg> {
        let found = self.out.decls.get(decl.0 as usize)?;
        let (name, arity, variable) = (found.name.clone(), found.arity, found.variable);
        if let Some((_, expr)) = def.with.iter().find(|(given, _)| given.name == name) {
            return Some(self.arg(expr, arity));
        }
        let Some(entity) = self.scopes.get(&name).cloned() else {
            let kind = if variable { "variable" } else { "constant" };
            let message = format!(
                "INSTANCE {} leaves its {kind} `{name}` without a value",
                def.module.name
            );
            let note = format!("no definition here has this name; add `WITH {name} <- ...`");
            self.report(Diagnostic::new(def.span, message).note(note));
            return None;
        };
        self.implicit(entity, arity, def)
    }

    fn implicit(&mut self, entity: Entity, arity: usize, def: &InstanceDef) -> Option<Arg> {
        let span = def.span;
        let callee = match entity {
            Entity::Decl(id) => Callee::Decl(id, Rc::from([])),
            Entity::Def(id, path) => Callee::Def(id, path),
            Entity::Local(local) => {
                self.used.insert(local);
                Callee::Local(local)
            }
            Entity::Instance(..) | Entity::Module(_) => return None,
        };
        if arity > 0 {
            return Some(Arg::Operator(Operator::Named(callee, span)));
        }
        let kind = match callee {
            Callee::Local(local) => ExprKind::Local(local),
            Callee::Decl(id, _) => ExprKind::Decl(id),
            callee => ExprKind::Call(callee, Vec::new()),
        };
        Some(Arg::Value(Expr {
            kind: Box::new(kind),
            span,
            label: None,
        }))
    }

    fn unknown_substitutions(&mut self, decls: &[DeclId], def: &InstanceDef) {
        let names: Vec<Rc<str>> = decls
            .iter()
            .filter_map(|id| self.out.decls.get(id.0 as usize))
            .map(|decl| decl.name.clone())
            .collect();
        for (given, _) in &def.with {
            if names.contains(&given.name) {
                continue;
            }
            let message = format!(
                "module `{}` declares no constant or variable `{}`",
                def.module.name, given.name
            );
            let mut diagnostic = Diagnostic::new(given.span, message);
            if let Some(near) = nearest(&given.name, names.iter().map(|name| &**name)) {
                diagnostic = diagnostic.note(format!("did you mean `{near}`?"));
            }
            self.report(diagnostic);
        }
    }

    /// Adds the definitions of a bare `INSTANCE` to the scope.
    fn import(&mut self, id: InstanceId, def: &InstanceDef) {
        let Some(module) = self
            .out
            .instances
            .get(id.0 as usize)
            .map(|instance| instance.module)
        else {
            return;
        };
        let Some(scope) = self.module(module) else {
            return;
        };
        let closed = scope.is_closed();
        let names: Vec<_> = scope
            .names
            .iter()
            .filter(|(_, _, local)| !local)
            .cloned()
            .collect();
        let step: Path = if closed {
            Rc::from([])
        } else {
            Rc::from([PathStep {
                instance: id,
                args: Rc::default(),
            }])
        };
        for (name, entity, _) in names {
            let entity = match entity {
                Entity::Def(def, path) if self.is_closed(def) => Entity::Def(def, path),
                Entity::Def(def, path) => Entity::Def(def, join(step.clone(), &path)),
                Entity::Instance(inner, path) => Entity::Instance(inner, join(step.clone(), &path)),
                Entity::Module(module) => Entity::Module(module),
                Entity::Decl(_) | Entity::Local(_) => continue,
            };
            let ident = Ident {
                name,
                span: def.span,
            };
            let in_let = self
                .out
                .instances
                .get(id.0 as usize)
                .is_some_and(|instance| instance.local.is_some());
            if in_let {
                self.declare(&ident, entity)
            } else {
                self.define(&ident, entity, def.local)
            }
        }
    }

    fn current_module(&self) -> ModuleId {
        self.open.last().map_or(ModuleId(0), |module| module.id)
    }

    /// Adds a definition to the current module.
    fn add_def(&mut self, name: &Ident, params: Vec<Param>, body: Body, local: bool) -> DefId {
        let id = self.new_def(name, params, body);
        self.define(name, Entity::Def(id, Rc::from([])), local);
        id
    }

    fn new_def(&mut self, name: &Ident, params: Vec<Param>, body: Body) -> DefId {
        let module = self.current_module();
        let recursive = matches!(body, Body::Missing);
        self.out.defs.push(Def {
            name: name.name.clone(),
            params,
            body,
            span: name.span,
            recursive,
            closed: false,
            module,
            standard: self.open.last().is_some_and(|module| module.standard),
        });
        DefId(self.out.defs.len() as u32 - 1)
    }

    /// Declares `RECURSIVE F(_)`.
    pub(super) fn recursive(&mut self, decl: &OpDecl) {
        let params = vec![
            Param {
                local: LocalId(u32::MAX),
                arity: 0
            };
            decl.arity
        ];
        self.add_def(&decl.name, params, Body::Missing, false);
    }

    /// Returns the operator of this name if it was declared by `RECURSIVE` but is not defined yet.
    fn announced(&self, name: &str) -> Option<DefId> {
        let Some(Entity::Def(id, path)) = self.scopes.get(name) else {
            return None;
        };
        let def = self.out.defs.get(id.0 as usize)?;
        let missing = path.is_empty()
            && matches!(def.body, Body::Missing)
            && def.module == self.current_module();
        missing.then_some(*id)
    }

    fn check_recursive(&mut self, module: ModuleId) {
        let missing = |def: &&Def| def.module == module && matches!(def.body, Body::Missing);
        let spans: Vec<_> = self
            .out
            .defs
            .iter()
            .filter(missing)
            .map(|def| (def.name.clone(), def.span))
            .collect();
        for (name, span) in spans {
            self.report(Diagnostic::new(
                span,
                format!("`{name}` is declared RECURSIVE but never defined"),
            ));
        }
    }

    /// Resolves `Op(a) == body`.
    pub(super) fn operator(&mut self, def: &OpDef) {
        let announced = self.announced(&def.name.name);
        if let Some(id) = announced {
            self.announce_params(id, &def.params);
        }
        self.scopes.push();
        let params = self.bind_params(&def.params);
        let body = self.labels_within(|resolver| resolver.expr(&def.body));
        self.scopes.pop();
        let Some(id) = announced else {
            let body = if self.is_native(&def.name.name) {
                Body::Native
            } else {
                Body::Expr(body)
            };
            self.add_def(&def.name, params, body, def.local);
            return;
        };
        if let Some(announced) = self.out.defs.get_mut(id.0 as usize) {
            (announced.params, announced.body, announced.span) =
                (params, Body::Expr(body), def.name.span);
        }
        self.export(
            def.name.name.clone(),
            Entity::Def(id, Rc::from([])),
            def.local,
        );
    }

    /// Returns true if the evaluator implements this operator of the current module.
    fn is_native(&self, operator: &str) -> bool {
        let Some(module) = self.open.last().filter(|module| module.standard) else {
            return false;
        };
        let natives = self
            .out
            .modules
            .get(module.id.0 as usize)
            .and_then(|name| self.natives.get(&**name));
        natives.is_some_and(|natives| natives.iter().any(|native| native.name == operator))
    }

    /// Compares a definition with its `RECURSIVE` declaration, and records the arities of its parameters for its
    /// body.
    fn announce_params(&mut self, id: DefId, params: &[OpDecl]) {
        let Some(def) = self.out.defs.get_mut(id.0 as usize) else {
            return;
        };
        let (declared, span, name) = (def.params.len(), def.span, def.name.clone());
        def.params = params
            .iter()
            .map(|param| Param {
                local: LocalId(u32::MAX),
                arity: param.arity,
            })
            .collect();
        if declared != params.len() {
            let message = format!(
                "`{name}` is declared with {declared} parameters but defined with {}",
                params.len()
            );
            let place = params.first().map_or(span, |param| param.name.span);
            self.report(Diagnostic::new(place, message).label(span, "declared here"));
        }
    }

    /// Resolves `f[x \in S] == body`.
    pub(super) fn function(&mut self, def: &FunctionDef) {
        let (local, function) = self.function_body(def);
        let body = if self.used.contains(&local) {
            Body::Function(local, function)
        } else {
            Body::Expr(function)
        };
        match self.announced(&def.name.name) {
            Some(id) => {
                if let Some(announced) = self.out.defs.get_mut(id.0 as usize) {
                    announced.body = body;
                }
            }
            None => {
                self.add_def(&def.name, Vec::new(), body, def.local);
            }
        }
    }

    /// Resolves a function. Also returns the bound name that refers to it in its own body.
    fn function_body(&mut self, def: &FunctionDef) -> (LocalId, Expr) {
        self.scopes.push();
        let local = self.local(&def.name, 0);
        self.scopes
            .insert(def.name.name.clone(), Entity::Local(local));
        self.used.remove(&local);
        let kind = self.labels_within(|resolver| {
            resolver.bounded(&def.bounds, |resolver, binders| {
                let body = resolver.expr(&def.body);
                ExprKind::Function(binders, body)
            })
        });
        self.scopes.pop();
        (
            local,
            Expr {
                kind: Box::new(kind),
                span: def.span,
                label: None,
            },
        )
    }

    /// Resolves `LET definitions IN body`.
    pub(super) fn let_in(&mut self, definitions: &[Unit], body: &ast::Expr) -> ExprKind {
        self.scopes.push();
        let mut announced: Vec<(LocalId, OpDecl)> = Vec::new();
        let mut defs = Vec::new();
        for unit in definitions {
            match unit {
                Unit::Recursive(decls) => {
                    for decl in decls {
                        let local = self.bind(&decl.name, decl.arity);
                        announced.push((local, decl.clone()));
                    }
                }
                Unit::Operator(def) => defs.push(self.let_operator(def, &announced)),
                Unit::Function(def) => defs.push(self.let_function(def)),
                Unit::Instance(def) => defs.extend(self.let_instance(def).map(LetDef::Instance)),
                _ => self.report(Diagnostic::new(
                    body.span,
                    "only definitions are allowed in a LET",
                )),
            }
        }
        let body = self.expr(body);
        self.scopes.pop();
        ExprKind::Let(defs, body)
    }

    fn let_operator(&mut self, def: &OpDef, announced: &[(LocalId, OpDecl)]) -> LetDef {
        let known = announced
            .iter()
            .find(|(_, decl)| decl.name.name == def.name.name);
        if let Some((local, _)) = known {
            self.operator_locals
                .insert(*local, def.params.iter().map(|param| param.arity).collect());
        }
        self.scopes.push();
        let params = self.bind_params(&def.params);
        let body = self.labels_within(|resolver| resolver.expr(&def.body));
        self.scopes.pop();
        let lambda = Rc::new(Lambda {
            params,
            body,
            span: def.span,
        });
        let name = def.name.name.clone();
        match known {
            Some((local, _)) => LetDef::Operator {
                name,
                local: *local,
                lambda,
                recursive: true,
            },
            None => {
                let local = self.bind(&def.name, def.params.len());
                self.operator_locals.insert(
                    local,
                    lambda.params.iter().map(|param| param.arity).collect(),
                );
                LetDef::Operator {
                    name,
                    local,
                    lambda,
                    recursive: false,
                }
            }
        }
    }

    fn let_function(&mut self, def: &FunctionDef) -> LetDef {
        let (inner, function) = self.function_body(def);
        let recursive = self.used.contains(&inner);
        let function = Rc::new(Lambda {
            params: Vec::new(),
            body: function,
            span: def.span,
        });
        self.declare(&def.name, Entity::Local(inner));
        let name = def.name.name.clone();
        if recursive {
            LetDef::Function {
                name,
                local: inner,
                function,
            }
        } else {
            LetDef::Operator {
                name,
                local: inner,
                lambda: function,
                recursive: false,
            }
        }
    }
}
