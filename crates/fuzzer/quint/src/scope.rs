//! Follows imports, instances and exports, to find the declaration of each name in a module.
//!
//! Quint can flatten modules itself, but doing so renames parameters and discards source locations.

use std::collections::BTreeMap;

use crate::ir::{Declaration, Expr, Id, Import, Module, Named, Program, Qualifier};
use crate::{Error, Result};

/// The maximum number of scopes. Nested instances can multiply their number.
const MAX_SCOPES: usize = 10_000;

/// An index in [`Scopes::scopes`].
pub type ScopeId = usize;

/// An index in [`Scopes::symbols`].
pub type SymbolId = usize;

/// The scope of the main module.
pub const MAIN: ScopeId = 0;

/// The modules that a main module uses. Each instance has its own copies of modules.
pub struct Scopes<'p> {
    program: &'p Program,
    pub scopes: Vec<Scope<'p>>,
    pub symbols: Vec<Symbol<'p>>,
}

/// One copy of a module.
pub struct Scope<'p> {
    pub module: &'p Module,
    /// The first scope of the instance that this copy belongs to.
    instance: ScopeId,
    /// The names that the module can use.
    pub visible: BTreeMap<String, SymbolId>,
    /// The names that other modules can import.
    exported: BTreeMap<String, SymbolId>,
}

/// One copy of a declaration.
pub struct Symbol<'p> {
    pub name: &'p str,
    /// The instance name, falling back to the module name.
    pub owner: &'p str,
    /// The scope of the names in the body.
    pub scope: ScopeId,
    pub kind: SymbolKind<'p>,
}

#[derive(Clone, Copy)]
pub enum SymbolKind<'p> {
    Variable,
    /// A constant that needs a value from the configuration.
    Constant(Id),
    /// A definition, or a constant with a value from an instance.
    Definition(Qualifier, &'p Expr),
}

/// The instance whose modules are being added.
#[derive(Clone, Copy)]
struct Instance<'p> {
    first_scope: ScopeId,
    name: Option<&'p str>,
}

impl<'p> Scopes<'p> {
    /// Resolves the names of a main module, and of all modules that it uses.
    pub fn new(program: &'p Program, main: &'p Module) -> Result<Scopes<'p>> {
        let mut scopes = Scopes {
            program,
            scopes: Vec::new(),
            symbols: Vec::new(),
        };
        let instance = Instance {
            first_scope: MAIN,
            name: None,
        };

        scopes.add_module(&main.name, instance)?;
        Ok(scopes)
    }

    /// Returns whether a constant has no value.
    pub fn has_constants(&self) -> bool {
        let mut visible = self.scopes[MAIN].visible.values();
        visible.any(|symbol| matches!(self.symbols[*symbol].kind, SymbolKind::Constant(_)))
    }

    /// Returns whether one of the modules declares a variable.
    pub fn has_variables(&self) -> bool {
        self.symbols
            .iter()
            .any(|symbol| matches!(symbol.kind, SymbolKind::Variable))
    }

    /// Returns the copy of a module in an instance, and creates the copy if necessary.
    fn add_module(&mut self, name: &str, instance: Instance<'p>) -> Result<ScopeId> {
        let is_same =
            |scope: &Scope| scope.module.name == name && scope.instance == instance.first_scope;
        if let Some(known) = self.scopes.iter().position(is_same) {
            return Ok(known);
        }

        let Some(module) = self
            .program
            .modules
            .iter()
            .find(|module| module.name == name)
        else {
            return Err(Error(format!(
                "`{name}` is not the name of a module\nhelp: import the module by its own name"
            )));
        };
        if self.scopes.len() == MAX_SCOPES {
            return Err(Error(format!(
                "the spec has more than {MAX_SCOPES} copies of modules\nhelp: use fewer instances"
            )));
        }

        let scope = self.scopes.len();
        self.scopes.push(Scope {
            module,
            instance: instance.first_scope,
            visible: BTreeMap::new(),
            exported: BTreeMap::new(),
        });
        self.add_imports(scope, instance)?;
        self.add_declarations(scope, instance.name.unwrap_or(&module.name));
        Ok(scope)
    }

    fn add_declarations(&mut self, scope: ScopeId, owner: &'p str) {
        for declaration in &self.scopes[scope].module.declarations {
            let (name, kind) = match declaration {
                Declaration::Var(Named { name, .. }) => (name, SymbolKind::Variable),
                Declaration::Const(Named { id, name }) => (name, SymbolKind::Constant(*id)),
                Declaration::Def(def) => {
                    (&def.name, SymbolKind::Definition(def.qualifier, &def.expr))
                }
                _ => continue,
            };

            let symbol = self.symbols.len();
            self.symbols.push(Symbol {
                name,
                owner,
                scope,
                kind,
            });
            self.scopes[scope].visible.insert(name.clone(), symbol);
            self.scopes[scope].exported.insert(name.clone(), symbol);
        }
    }

    fn add_imports(&mut self, scope: ScopeId, instance: Instance<'p>) -> Result<()> {
        let declarations = &self.scopes[scope].module.declarations;

        // Imports and exports can refer to instances, and Quint has reordered the declarations.
        let mut aliases = BTreeMap::new();
        for declaration in declarations {
            if let Declaration::Instance(import) = declaration {
                let from = self.add_instance(scope, import)?;
                aliases.insert(alias(import), from);
            }
        }

        for declaration in declarations {
            let (Declaration::Import(import) | Declaration::Export(import)) = declaration else {
                continue;
            };
            let from = match aliases.get(&*import.proto_name) {
                Some(from) => *from,
                None => self.add_module(&import.proto_name, instance)?,
            };
            aliases.insert(alias(import), from);

            let is_export = matches!(declaration, Declaration::Export(_));
            for (name, symbol) in self.scopes[from].exported.clone() {
                let name = match &import.def_name {
                    None => format!("{}::{name}", alias(import)),
                    Some(selected) if selected == "*" || *selected == name => name,
                    Some(_) => continue,
                };

                // An instance of this module also gives values to the imported constants.
                if is_export || matches!(self.symbols[symbol].kind, SymbolKind::Constant(_)) {
                    self.scopes[scope].exported.insert(name.clone(), symbol);
                }
                self.make_visible(scope, name, symbol)?;
            }
        }
        Ok(())
    }

    fn add_instance(&mut self, scope: ScopeId, import: &'p Import) -> Result<ScopeId> {
        let instance = Instance {
            first_scope: self.scopes.len(),
            name: Some(alias(import)),
        };
        let copy = self.add_module(&import.proto_name, instance)?;

        for (Named { name, .. }, value) in &import.overrides {
            let constant = self.scopes[copy]
                .visible
                .get(name)
                .map(|id| &mut self.symbols[*id]);
            let Some(
                constant @ Symbol {
                    kind: SymbolKind::Constant(_),
                    ..
                },
            ) = constant
            else {
                return Err(Error(format!(
                    "the constant `{name}` of `{}` already has a value\nhelp: set it only once",
                    import.proto_name
                )));
            };
            constant.scope = scope;
            constant.kind = SymbolKind::Definition(Qualifier::PureDef, value);
        }

        for (name, symbol) in self.scopes[copy].exported.clone() {
            let name = match &import.qualified_name {
                Some(prefix) => format!("{prefix}::{name}"),
                None => name,
            };
            self.make_visible(scope, name, symbol)?;
        }
        Ok(copy)
    }

    /// Adds a name to a scope. Fails if the name is already bound to something else, because the
    /// binding that Quint picks depends on the original import order.
    fn make_visible(&mut self, scope: ScopeId, name: String, symbol: SymbolId) -> Result<()> {
        let old = self.scopes[scope].visible.insert(name.clone(), symbol);
        if old.is_none_or(|old| old == symbol || self.is_equal_in_all_copies(symbol)) {
            return Ok(());
        }

        Err(Error(format!(
            "the module `{}` imports `{name}` from two instances\n\
             help: name the instances, as in `import M(N = 1) as First`",
            self.scopes[scope].module.name
        )))
    }

    /// Returns whether a symbol belongs to a library, which sees neither constants nor variables.
    fn is_equal_in_all_copies(&self, symbol: SymbolId) -> bool {
        let module = self.scopes[self.symbols[symbol].scope].module;
        self.is_library(&module.name)
    }

    fn is_library(&self, name: &str) -> bool {
        let Some(module) = self
            .program
            .modules
            .iter()
            .find(|module| module.name == name)
        else {
            return false;
        };

        module
            .declarations
            .iter()
            .all(|declaration| match declaration {
                Declaration::Const(_) | Declaration::Var(_) | Declaration::Instance(_) => false,
                Declaration::Import(from) | Declaration::Export(from) => {
                    self.is_library(&from.proto_name)
                }
                _ => true,
            })
    }
}

/// Returns the name that an imported module has in the importing module.
fn alias(import: &Import) -> &str {
    import.qualified_name.as_ref().unwrap_or(&import.proto_name)
}
