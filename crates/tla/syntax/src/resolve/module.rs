//! Resolves modules, with the modules that they extend and their declarations.

use std::rc::Rc;

use super::Resolver;
use super::scope::{Member, ModuleScope};
use super::tree::{Body, Def, DefId, Entity, ModuleId, Param};
use crate::ast::{self, Ident, Unit};
use crate::diagnostic::Diagnostic;
use crate::source::Span;
use crate::standard::{Signature, extended_by};

impl Resolver {
    /// Resolves a module that has a file of its own.
    pub(super) fn top_level(&mut self, module: &ast::Module) {
        // Unlike an inner module, this module sees no names from outside.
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
        self.finished[id.0 as usize] = self.open.pop();
        id
    }

    fn new_module(&mut self, name: Rc<str>) -> ModuleId {
        let id = ModuleId(self.out.modules.len() as u32);
        self.out.modules.push(name);
        self.finished.push(None);
        id
    }

    /// Finds a module by name: an inner module, a module from a file, or a standard module.
    pub(super) fn find_module(&mut self, name: &Ident) -> Option<ModuleId> {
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

    /// Returns a standard module that consists of native operators. They are defined at the first
    /// use.
    fn standard(&mut self, name: &Rc<str>) -> Option<ModuleId> {
        if let Some(id) = self.by_name.get(name) {
            return Some(*id);
        }

        let extends = extended_by(name)?;
        let id = self.new_module(name.clone());
        let mut scope = ModuleScope::new(id);
        for extended in extends {
            let base = self
                .standard(&Rc::from(*extended))
                .expect("a standard module extends standard modules");
            for member in self.module(base).names.iter() {
                scope.names.push(member.clone());
            }
        }

        // Some modules, such as TLAPS, have no native operators.
        for native in self.natives.get(&**name).cloned().unwrap_or_default() {
            let def = self.native(native, id);
            scope.names.push(Member {
                name: Rc::from(native.name),
                entity: Entity::Def(def, Rc::from([])),
                local: false,
            });
        }

        self.finished[id.0 as usize] = Some(scope);
        self.by_name.insert(name.clone(), id);
        Some(id)
    }

    fn native(&mut self, native: Signature, module: ModuleId) -> DefId {
        self.out.defs.push(Def {
            name: Rc::from(native.name),
            params: native.params.iter().copied().map(Param::unnamed).collect(),
            body: Body::Native,
            span: Span::default(),
            recursive: false,
            closed: true,
            module,
            standard: true,
        });
        DefId(self.out.defs.len() as u32 - 1)
    }

    /// Adds the names, declarations and assumptions of another module to the current module.
    fn extend(&mut self, name: &Ident) {
        let Some(id) = self.find_module(name) else {
            return;
        };

        for member in self.module(id).exports() {
            let weak = self.is_passed_on(&member, id) || self.is_second_definition(&member);
            let ident = Ident {
                name: member.name,
                span: name.span,
            };
            if weak {
                self.define_weak(&ident, member.entity);
            } else {
                self.define(&ident, member.entity, false);
            }
        }

        // Two extended modules can extend the same third module.
        let decls = self.module(id).decls.clone();
        let assumptions = self.module(id).assumptions.clone();
        let current = self.current_module_mut();
        append_missing(&mut current.decls, decls);
        append_missing(&mut current.assumptions, assumptions);
    }

    /// Returns true if `module` only has this member because a standard module re-exports it.
    fn is_passed_on(&self, member: &Member, module: ModuleId) -> bool {
        let scope = self.module(module);
        if scope.weak.contains(&member.name) {
            return true;
        }

        let Entity::Def(def, _) = member.entity else {
            return false;
        };
        scope.standard && self.out.def(def).module != module
    }

    /// Returns true if an earlier module defines the same name. As in TLC, the first definition
    /// wins.
    fn is_second_definition(&self, member: &Member) -> bool {
        matches!(member.entity, Entity::Def(..))
            && matches!(self.scopes.get(&member.name), Some(Entity::Def(..)))
            && !self.is_weak(&member.name)
    }

    fn unit(&mut self, unit: &Unit) {
        match unit {
            Unit::Constants(decls) => {
                for decl in decls {
                    self.declaration(&decl.name, decl.arity, false);
                }
            }
            Unit::Variables(names) => {
                for name in names {
                    self.declaration(name, 0, true);
                }
            }
            Unit::Recursive(decls) => {
                for decl in decls {
                    self.recursive(decl);
                }
            }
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
        let index = self.out.assumptions.len();
        self.out.assumptions.push(resolved);
        self.current_module_mut().assumptions.push(index);

        self.theorem(name, Some(expr));
    }

    /// Adds a definition for a named theorem or assumption, because expressions may refer to it.
    fn theorem(&mut self, name: Option<&Ident>, expr: Option<&ast::Expr>) {
        // The parser keeps no expression for `ASSUME ... PROVE ...`.
        let Some(expr) = expr else { return };
        // Unnamed theorems are also resolved, to report their errors.
        let body = self.expr(expr);
        if let Some(name) = name {
            self.add_def(name, Vec::new(), Body::Expr(body), false);
        }
    }
}

/// Appends the items that `list` does not contain yet.
fn append_missing<T: PartialEq>(list: &mut Vec<T>, mut items: Vec<T>) {
    items.retain(|item| !list.contains(item));
    list.append(&mut items);
}
