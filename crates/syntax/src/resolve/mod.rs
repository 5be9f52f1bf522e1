//! Name resolution. Turns the syntax trees of modules into one [`tree`], in which every name is a reference.

mod expr;
mod module;
pub mod part;
mod scope;

pub mod tree;

use std::rc::Rc;

use crate::ast;
use crate::diagnostic::Diagnostic;
use crate::hash::{Map, Set};
use crate::standard::Natives;

use scope::{ModuleScope, Scopes};
use tree::{LocalId, ModuleId, Resolved};

/// Resolves the names of `modules`. Each module must follow the modules that it refers to, so the root module is the
/// last.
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
    resolver.close();
    if let Some(root) = modules
        .last()
        .and_then(|root| resolver.by_name.get(&root.name.name))
        .copied()
    {
        resolver.publish(root);
    }
    if resolver.diagnostics.is_empty() {
        Ok(resolver.out)
    } else {
        Err(resolver.diagnostics)
    }
}

/// The state of a resolution.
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
    /// The arities of the parameters of each `LET` operator.
    operator_locals: Map<LocalId, Vec<usize>>,
    /// The bound names of `@`, innermost last.
    at: Vec<LocalId>,
    /// The names that a label here needs as parameters.
    bound: part::Bound,
}

impl Resolver {
    fn report(&mut self, diagnostic: Diagnostic) {
        self.diagnostics.push(diagnostic);
    }

    fn module(&self, id: ModuleId) -> Option<&ModuleScope> {
        self.finished.get(id.0 as usize).and_then(Option::as_ref)
    }

    /// Marks the definitions that are the same in all instances of their module.
    fn close(&mut self) {
        for def in &mut self.out.defs {
            let module = self
                .finished
                .get(def.module.0 as usize)
                .and_then(Option::as_ref);
            def.closed = module.is_some_and(ModuleScope::is_closed);
        }
    }

    /// Records the names of the root module in the result.
    fn publish(&mut self, root: ModuleId) {
        let Some(scope) = self
            .finished
            .get_mut(root.0 as usize)
            .and_then(Option::take)
        else {
            return;
        };
        self.out.visible = scope
            .names
            .into_list()
            .into_iter()
            .map(|(name, entity, _)| (name, entity))
            .collect();
        self.out.checked = scope.assumptions;
        self.out.root_decls = scope.decls;
    }
}
