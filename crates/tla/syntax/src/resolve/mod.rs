//! Name resolution. Turns the syntax trees of modules into one [`tree`], in which every name is a
//! reference.

mod call;
mod definition;
mod expr;
mod instance;
mod module;
pub mod part;
mod scope;
mod selector;
#[cfg(test)]
mod tests;
pub mod tree;

use std::rc::Rc;

use crate::ast;
use crate::diagnostic::Diagnostic;
use crate::hash::{Map, Set};
use crate::standard::Natives;

use scope::{ModuleScope, Scopes};
use tree::{ExprKind, LocalId, ModuleId, Resolved};

/// A placeholder for an invalid expression, so that the resolver can continue and find more errors.
const INVALID: ExprKind = ExprKind::Bool(false);

/// Resolves the names of `modules`. Each module must follow the modules that it refers to, so the
/// root module is the last.
///
/// # Errors
///
/// Reports names that are unknown, have the wrong number of arguments, or are defined twice.
pub fn resolve(modules: &[ast::Module], natives: Natives) -> Result<Resolved, Vec<Diagnostic>> {
    let mut resolver = Resolver {
        natives,
        ..Resolver::default()
    };
    for module in modules {
        resolver.top_level(module);
    }
    if !resolver.diagnostics.is_empty() {
        return Err(resolver.diagnostics);
    }

    resolver.mark_closed_defs();
    if let Some(root) = modules.last() {
        resolver.publish(resolver.by_name[&root.name.name]);
    }
    Ok(resolver.out)
}

/// The resolver's state.
#[derive(Debug, Default)]
struct Resolver {
    out: Resolved,
    natives: Natives,
    diagnostics: Vec<Diagnostic>,
    /// The resolved modules, by [`ModuleId`]. Modules that are being resolved are `None`.
    finished: Vec<Option<ModuleScope>>,
    /// The top-level modules, by name.
    by_name: Map<Rc<str>, ModuleId>,
    /// The modules that are being resolved, innermost last.
    open: Vec<ModuleScope>,
    scopes: Scopes,
    /// The bound names that were referred to.
    used: Set<LocalId>,
    /// The parameter arities of each `LET` operator.
    operator_locals: Map<LocalId, Vec<usize>>,
    /// The bound names of `@`, innermost last.
    at: Vec<LocalId>,
    /// The names that are bound between here and the enclosing definition or label. A label needs
    /// them as parameters.
    bound: Vec<LocalId>,
}

impl Resolver {
    fn report(&mut self, diagnostic: Diagnostic) {
        self.diagnostics.push(diagnostic);
    }

    /// Returns a fully resolved module.
    fn module(&self, id: ModuleId) -> &ModuleScope {
        self.finished[id.0 as usize]
            .as_ref()
            .expect("the name of a module is only known after its end")
    }

    fn current_module(&self) -> &ModuleScope {
        self.open.last().expect("a module is being resolved")
    }

    fn current_module_mut(&mut self) -> &mut ModuleScope {
        self.open.last_mut().expect("a module is being resolved")
    }

    /// Marks the definitions that are the same in all instances of their module.
    fn mark_closed_defs(&mut self) {
        for index in 0..self.out.defs.len() {
            let module = self.out.defs[index].module;
            self.out.defs[index].closed = self.module(module).is_closed();
        }
    }

    /// Records the names of the root module in the result.
    fn publish(&mut self, root: ModuleId) {
        let scope = self.finished[root.0 as usize]
            .take()
            .expect("the root module is resolved");

        for member in scope.names.into_list() {
            let position = self.out.positions.entry(member.name.clone());
            position.or_insert(self.out.visible.len());
            self.out.visible.push((member.name, member.entity));
        }
        self.out.checked = scope.assumptions;
        self.out.root_decls = scope.decls;
    }
}
