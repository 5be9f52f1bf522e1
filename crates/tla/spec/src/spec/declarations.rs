//! The names in a spec that has no configuration yet.

use std::rc::Rc;

use modelfuzz_syntax::resolve::resolve;
use modelfuzz_syntax::resolve::tree::{Body, Entity, ExprKind};
use modelfuzz_tla::ast::Module;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::standard;

/// The names in the root module that a configuration can refer to.
#[derive(Clone, Debug, Default)]
pub struct Declarations {
    /// The constants that need a value, in order, without operators such as `Op(_)`.
    pub constants: Vec<Rc<str>>,
    /// The definitions without parameters, in order, except those of standard modules.
    pub definitions: Vec<Rc<str>>,
    /// The definitions such as `Nil == CHOOSE v : v \notin Value`. They cannot be evaluated, so a
    /// configuration must replace them.
    pub unbounded_choices: Vec<Rc<str>>,
}

impl Declarations {
    /// Finds the names in the last module. Each module must follow the modules that it refers to.
    ///
    /// # Errors
    ///
    /// Returns all name resolution errors.
    pub fn of(modules: &[Module]) -> Result<Declarations, Vec<Diagnostic>> {
        let tree = resolve(modules, standard::signatures())?;
        let mut found = Declarations::default();

        for id in &tree.root_decls {
            let decl = tree.decl(*id);
            if !decl.variable && decl.arity == 0 {
                found.constants.push(decl.name.clone());
            }
        }

        for (name, entity) in &tree.visible {
            let Entity::Def(id, _) = entity else {
                continue;
            };
            let def = tree.def(*id);
            if def.standard || !def.params.is_empty() {
                continue;
            }

            found.definitions.push(name.clone());
            if let Body::Expr(body) = &def.body
                && matches!(&*body.kind, ExprKind::Choose(binder, _) if binder.set.is_none())
            {
                found.unbounded_choices.push(name.clone());
            }
        }
        Ok(found)
    }
}
