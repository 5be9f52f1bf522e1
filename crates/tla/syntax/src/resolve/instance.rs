//! Resolves `INSTANCE` with its substitutions.

use std::rc::Rc;

use super::Resolver;
use super::call::join;
use super::tree::{
    Arg, Callee, Decl, DeclId, Entity, Expr, ExprKind, Instance, InstanceId, LocalId, Operator,
    Path, PathStep,
};
use crate::ast::{Ident, InstanceDef, OpDecl};
use crate::diagnostic::Diagnostic;
use crate::source::Span;

impl Resolver {
    /// Resolves an instance at the top level of a module.
    pub(super) fn module_instance(&mut self, def: &InstanceDef) {
        let Some(id) = self.instance(def, None) else {
            return;
        };
        match &def.name {
            Some((name, _)) => self.define(name, Entity::Instance(id, Rc::from([])), def.local),
            None => self.import(id, def),
        }
    }

    /// Resolves an instance in a `LET`.
    pub(super) fn let_instance(&mut self, def: &InstanceDef) -> Option<InstanceId> {
        let name = def.name.as_ref().map_or(&def.module, |(name, _)| name);
        let local = self.new_local(name, 0);
        let id = self.instance(def, Some(local))?;

        match &def.name {
            Some((name, _)) => self.declare(name, Entity::Instance(id, Rc::from([]))),
            None => self.import(id, def),
        }
        Some(id)
    }

    /// Resolves the substitutions of an instance. `local` is its bound name if it is in a `LET`.
    /// Returns `None` if the module is unknown, which is reported.
    fn instance(&mut self, def: &InstanceDef, local: Option<LocalId>) -> Option<InstanceId> {
        let module = self.find_module(&def.module)?;
        let decls = self.module(module).decls.clone();

        // The parameters of the instance are in scope in its substitutions.
        self.scopes.push();
        let formal: &[OpDecl] = def.name.as_ref().map_or(&[], |(_, params)| params);
        let params = self.bind_params(formal);
        let with = decls
            .iter()
            .filter_map(|decl| Some((*decl, self.substitute(*decl, def)?)))
            .collect();
        self.unknown_substitutions(&decls, def);
        self.scopes.pop();

        let mut members = Vec::new();
        if def.name.is_some() {
            let exports = self.module(module).exports().into_iter();
            members.extend(exports.map(|member| (member.name, member.entity)));
        }

        self.out.instances.push(Instance {
            module,
            params,
            with,
            members,
            local,
            span: def.span,
        });
        Some(InstanceId(self.out.instances.len() as u32 - 1))
    }

    /// Returns the substitution for a constant or variable: the one after `WITH`, or the entity
    /// with the same name here.
    fn substitute(&mut self, decl: DeclId, def: &InstanceDef) -> Option<Arg> {
        let decl = self.out.decl(decl).clone();
        let name = &decl.name;
        if let Some((_, expr)) = def.with.iter().find(|(given, _)| given.name == *name) {
            return Some(self.arg(expr, decl.arity));
        }

        // Without `WITH c <- ...`, TLA+ assumes `c <- c`.
        let (callee, arity) = match self.scopes.get(name).cloned() {
            Some(Entity::Decl(id)) => (Callee::Decl(id, Rc::from([])), self.out.decl(id).arity),
            Some(Entity::Def(id, path)) => (Callee::Def(id, path), self.out.def(id).params.len()),
            Some(Entity::Local(local)) => {
                self.used.insert(local);
                (Callee::Local(local), self.out.local(local).arity)
            }
            Some(Entity::Instance(..) | Entity::Module(_)) | None => {
                self.report(missing_substitution(&decl, def));
                return None;
            }
        };

        if arity != decl.arity {
            let message = format!(
                "module `{}` declares `{name}` with {} parameters, but here it has {arity}",
                def.module.name, decl.arity
            );
            self.report(Diagnostic::new(def.span, message).label(decl.span, "declared here"));
            return None;
        }
        Some(as_argument(callee, arity, def.span))
    }

    /// Reports the names after `WITH` that the module does not declare.
    fn unknown_substitutions(&mut self, decls: &[DeclId], def: &InstanceDef) {
        let names: Vec<Rc<str>> = decls
            .iter()
            .map(|id| self.out.decl(*id).name.clone())
            .collect();

        for (given, _) in &def.with {
            if names.contains(&given.name) {
                continue;
            }

            let message = format!(
                "module `{}` declares no constant or variable `{}`",
                def.module.name, given.name
            );
            let error = Diagnostic::new(given.span, message);
            self.report(error.suggest(&given.name, names.iter().map(|name| &**name)));
        }
    }

    /// Adds the definitions of a bare `INSTANCE` to the scope.
    fn import(&mut self, id: InstanceId, def: &InstanceDef) {
        let instance = self.out.instance(id);
        let in_let = instance.local.is_some();
        let scope = self.module(instance.module);
        let step: Path = if scope.is_closed() {
            Rc::from([])
        } else {
            Rc::from([PathStep {
                instance: id,
                args: Rc::default(),
            }])
        };

        for member in scope.exports() {
            let entity = match member.entity {
                Entity::Def(def, path) if self.is_closed(def) => Entity::Def(def, path),
                Entity::Def(def, path) => Entity::Def(def, join(step.clone(), &path)),
                Entity::Instance(inner, path) => Entity::Instance(inner, join(step.clone(), &path)),
                Entity::Module(module) => Entity::Module(module),
                // An instance replaces the constants and variables of the module, and does not
                // import them.
                Entity::Decl(_) | Entity::Local(_) => continue,
            };

            let ident = Ident {
                name: member.name,
                span: def.span,
            };
            if in_let {
                self.declare(&ident, entity);
            } else if !self.is_hidden(&ident.name, &entity) {
                self.define(&ident, entity, def.local);
            }
        }
    }

    /// Checks whether the current module has its own definition for an imported operator.
    ///
    /// TLC then keeps the first definition. Specs for Apalache use this to add type annotations.
    fn is_hidden(&self, name: &str, imported: &Entity) -> bool {
        let (Some(Entity::Def(own, _)), Entity::Def(imported, _)) =
            (self.scopes.get(name), imported)
        else {
            return false;
        };

        let own = self.out.def(*own);
        own.module == self.current_module().id
            && own.params.len() == self.out.def(*imported).params.len()
    }
}

fn missing_substitution(decl: &Decl, def: &InstanceDef) -> Diagnostic {
    let name = &decl.name;
    let message = format!(
        "INSTANCE {} leaves its {} `{name}` without a value",
        def.module.name,
        decl.kind()
    );
    let note = format!("no definition here has this name; add `WITH {name} <- ...`");
    Diagnostic::new(def.span, message).note(note)
}

/// Returns an argument that refers to `callee`. The argument is a value if the arity is 0.
pub(super) fn as_argument(callee: Callee, arity: usize, span: Span) -> Arg {
    if arity > 0 {
        return Arg::Operator(Operator::Named(callee, span));
    }

    let kind = match callee {
        Callee::Local(local) => ExprKind::Local(local),
        Callee::Decl(id, _) => ExprKind::Decl(id),
        callee => ExprKind::Call(callee, Vec::new()),
    };
    Arg::Value(Expr::new(kind, span))
}
