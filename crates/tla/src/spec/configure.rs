//! Applies a configuration file to a spec: values of constants, and replacements of definitions.

use std::rc::Rc;

use crate::ast::Ident;
use crate::cfg::{Assignment, Config, Constant, ConstantKind, Substitution};
use crate::compile::{Replacement, ReplacementScope, Settings};
use crate::diagnostic::{Diagnostic, nearest};
use crate::hash::Set;
use crate::level::{Level, Levels};
use crate::resolve::tree::{DeclId, DefId, Entity, Path, Resolved};
use crate::source::Span;
use crate::value::{Symbols, Value};

/// The constants and replacements of a configuration, and the model values that it mentions.
pub(super) struct Configured {
    pub settings: Settings,
    pub models: Vec<(Rc<str>, Value)>,
    /// Warnings about constants that do not exist.
    pub warnings: Vec<Diagnostic>,
}

/// Applies a configuration.
///
/// # Errors
///
/// Reports names that are unknown or cannot be given a value, and constants without a value.
pub(super) fn configure(
    tree: &Resolved,
    levels: &Levels,
    config: &Config,
    symbols: &mut Symbols,
) -> Result<Configured, Vec<Diagnostic>> {
    let configured = Configured {
        settings: Settings::default(),
        models: Vec::new(),
        warnings: Vec::new(),
    };
    let mut configurator = Configurator {
        tree,
        symbols,
        configured,
        mentioned: Set::default(),
        unknown: Vec::new(),
        errors: Vec::new(),
    };
    configurator.variables();
    config
        .assignments
        .iter()
        .for_each(|assignment| configurator.assign(assignment));
    config
        .substitutions
        .iter()
        .for_each(|substitution| configurator.substitute(substitution));
    configurator.complete();
    configurator.warn();
    let mut configured = configurator.configured;
    configured.settings.constant_definitions =
        constant_definitions(tree, levels, &configured.settings);
    if configurator.errors.is_empty() {
        Ok(configured)
    } else {
        Err(configurator.errors)
    }
}

/// Returns the definitions without parameters whose value never changes. There are none if the configuration replaces a
/// constant by something that does change.
fn constant_definitions(tree: &Resolved, levels: &Levels, settings: &Settings) -> Set<DefId> {
    let is_constant = |id: &DefId| levels.of(*id) == Level::Constant;
    let keeps_level = |replaced: bool, by: &Replacement| match by {
        Replacement::Value(_) => true,
        Replacement::Definition(by) => !replaced || is_constant(by),
    };
    let overrides = settings
        .overrides
        .iter()
        .map(|(id, (_, by))| (is_constant(id), by));
    let scoped = settings
        .scoped
        .iter()
        .map(|(_, id, by)| (is_constant(id), by));
    let mut replacements = overrides
        .chain(scoped)
        .chain(settings.constants.values().map(|by| (true, by)));
    if !replacements.all(|(replaced, by)| keeps_level(replaced, by)) {
        return Set::default();
    }
    let plain = tree
        .defs
        .iter()
        .enumerate()
        .filter(|(_, def)| def.params.is_empty());
    plain
        .map(|(id, _)| DefId(id as u32))
        .filter(is_constant)
        .collect()
}

struct Configurator<'c> {
    tree: &'c Resolved,
    symbols: &'c mut Symbols,
    configured: Configured,
    /// The names of `configured.models`.
    mentioned: Set<Rc<str>>,
    /// The names that have a value but do not occur in the root module.
    unknown: Vec<Ident>,
    errors: Vec<Diagnostic>,
}

impl Configurator<'_> {
    fn variables(&mut self) {
        let variables = self
            .tree
            .root_decls
            .iter()
            .filter(|id| self.is_variable(**id));
        self.configured.settings.variables = variables
            .enumerate()
            .map(|(at, id)| (*id, at as u32))
            .collect();
    }

    fn is_variable(&self, id: DeclId) -> bool {
        self.tree
            .decls
            .get(id.0 as usize)
            .is_some_and(|decl| decl.variable)
    }

    fn entity(&mut self, name: &Ident) -> Option<Entity> {
        let found = self.tree.entity(&name.name).cloned();
        if found.is_none() {
            self.errors.push(unknown(self.tree, name));
        }
        found
    }

    fn assign(&mut self, assignment: &Assignment) {
        let name = &assignment.name;
        if !assignment.args.is_empty() {
            let message = format!("cannot define `{}` argument by argument", name.name);
            let note = format!(
                "TLC rejects this, too; define an operator in the spec and write `{} <- Operator`",
                name.name
            );
            return self
                .errors
                .push(Diagnostic::new(name.span, message).note(note));
        }
        if let Some(module) = &assignment.module {
            let value = Replacement::Value(self.value(&assignment.value));
            return self.replace_in(module, name, &value, 0);
        }
        let value = self.value(&assignment.value);
        match self.tree.entity(&name.name).cloned() {
            Some(entity) => self.replace(name, entity, Replacement::Value(value), 0),
            // Like TLC, accept values for names that do not occur in the spec. `a = a` only declares a model value.
            None if matches!(&value, Value::Model(model) if model.as_str() == &*name.name) => {}
            None => self.unknown.push(name.clone()),
        }
    }

    /// Warns about values for names that do not occur in the root module.
    fn warn(&mut self) {
        let Some(first) = self.unknown.first() else {
            return;
        };
        let names: Vec<String> = self
            .unknown
            .iter()
            .map(|name| format!("`{}`", name.name))
            .collect();
        let message = match names.as_slice() {
            [name] => format!("no module declares {name}, so its value has no effect"),
            names => format!(
                "no module declares {}, so their values have no effect",
                names.join(", ")
            ),
        };
        let visible = || self.tree.visible.iter().map(|(known, _)| &**known);
        let near = self
            .unknown
            .iter()
            .find_map(|name| nearest(&name.name, visible()));
        let warning = Diagnostic::new(first.span, message);
        self.configured.warnings.push(match near {
            Some(near) => warning.note(format!("did you mean `{near}`?")),
            None => warning.note("inside of sets, these names are model values"),
        });
    }

    fn unsupported(&mut self, name: &Ident, what: &str) {
        self.errors.push(Diagnostic::new(
            name.span,
            format!("{what} are not supported yet"),
        ));
    }

    fn value(&mut self, constant: &Constant) -> Value {
        match &constant.kind {
            ConstantKind::Number(value) => Value::Int(*value),
            ConstantKind::Bool(value) => Value::Bool(*value),
            ConstantKind::String(text) => Value::Str(self.symbols.intern(text)),
            ConstantKind::Set(elements) => {
                let values: Vec<Value> =
                    elements.iter().map(|element| self.value(element)).collect();
                let set = crate::value::Set::new(values);
                if let Err(error) = set.check_uniform() {
                    self.errors
                        .push(Diagnostic::new(constant.span, error.to_string()));
                }
                Value::Set(set)
            }
            ConstantKind::ModelValue(name) => {
                let value = Value::Model(self.symbols.intern(name));
                if self.mentioned.insert(name.clone()) {
                    self.configured.models.push((name.clone(), value.clone()));
                }
                value
            }
        }
    }

    fn substitute(&mut self, substitution: &Substitution) {
        let (name, replacement) = (&substitution.name, &substitution.replacement);
        let Some(by) = self.entity(replacement) else {
            return;
        };
        let (by, arity) = match by {
            Entity::Def(def, path) if path.is_empty() => {
                let arity = self
                    .tree
                    .defs
                    .get(def.0 as usize)
                    .map_or(0, |def| def.params.len());
                (Replacement::Definition(def), arity)
            }
            Entity::Decl(decl) if !self.is_variable(decl) => {
                match self.configured.settings.constants.get(&decl).cloned() {
                    Some(value) => (value, 0),
                    None => {
                        return self
                            .unsupported(replacement, "replacements by constants without a value");
                    }
                }
            }
            _ => {
                return self.unsupported(
                    replacement,
                    "replacements by names that the root module does not define",
                );
            }
        };
        if let Some(module) = &substitution.module {
            return self.replace_in(module, name, &by, arity);
        }
        let Some(entity) = self.entity(name) else {
            return;
        };
        self.replace(name, entity, by, arity);
    }

    /// Replaces a constant or a definition.
    fn replace(&mut self, name: &Ident, entity: Entity, by: Replacement, arity: usize) {
        match entity {
            Entity::Decl(id) if !self.is_variable(id) => {
                let takes = self
                    .tree
                    .decls
                    .get(id.0 as usize)
                    .map_or(0, |decl| decl.arity);
                self.check_arity(name, takes, arity);
                self.configured.settings.constants.insert(id, by);
            }
            Entity::Def(id, path) => {
                let takes = self
                    .tree
                    .defs
                    .get(id.0 as usize)
                    .map_or(0, |def| def.params.len());
                self.check_arity(name, takes, arity);
                // A definition that the root module has itself, or by EXTENDS, is also replaced where instances use it.
                let scope = match path.is_empty() {
                    true => ReplacementScope::Plain,
                    false => {
                        ReplacementScope::Instances(path.iter().map(|step| step.instance).collect())
                    }
                };
                self.configured.settings.overrides.insert(id, (scope, by));
            }
            _ => {
                let message = format!(
                    "cannot assign a value to `{}`, which is neither a constant nor a definition",
                    name.name
                );
                self.errors.push(Diagnostic::new(name.span, message));
            }
        }
    }

    /// Replaces a constant or a definition of one module, which the root module need not see. If the module only
    /// refers to a definition of this name, the replacement applies to these references.
    fn replace_in(&mut self, module: &Ident, name: &Ident, by: &Replacement, arity: usize) {
        let Some(at) = self
            .tree
            .modules
            .iter()
            .position(|known| *known == module.name)
        else {
            let error = Diagnostic::new(
                module.span,
                format!("the spec has no module `{}`", module.name),
            );
            let near = nearest(&module.name, self.tree.modules.iter().map(|name| &**name));
            let note = |near| error.clone().note(format!("did you mean `{near}`?"));
            return self.errors.push(near.map_or(error.clone(), note));
        };
        let file = self
            .tree
            .defs
            .iter()
            .find(|def| def.module.0 as usize == at && def.span != Span::default());
        let Some(file) = file.map(|def| def.span.file) else {
            return self.unsupported(
                module,
                "replacements in a module without definitions of its own",
            );
        };
        let mut found = false;
        let named = self
            .tree
            .defs
            .iter()
            .enumerate()
            .filter(|(_, def)| def.name == name.name);
        for (id, def) in named
            .map(|(id, def)| (DefId(id as u32), def))
            .collect::<Vec<_>>()
        {
            if def.module.0 as usize == at {
                self.check_arity(name, def.params.len(), arity);
                self.configured
                    .settings
                    .overrides
                    .insert(id, (ReplacementScope::Any, by.clone()));
            } else if def.params.len() == arity {
                self.configured.settings.scoped.push((file, id, by.clone()));
            } else {
                continue;
            }
            found = true;
        }
        for (id, decl) in self.tree.decls.iter().enumerate() {
            if decl.name == name.name && decl.span.file == file && !decl.variable {
                found = true;
                self.configured
                    .settings
                    .constants
                    .insert(DeclId(id as u32), by.clone());
            }
        }
        if !found {
            let message = format!(
                "`{}` is not known in the module `{}`",
                name.name, module.name
            );
            self.errors.push(Diagnostic::new(name.span, message));
        }
    }

    fn check_arity(&mut self, name: &Ident, takes: usize, given: usize) {
        if takes != given {
            let message = format!(
                "`{}` takes {takes} arguments, but its replacement takes {given}",
                name.name
            );
            self.errors.push(Diagnostic::new(name.span, message));
        }
    }

    /// Reports constants without a value.
    fn complete(&mut self) {
        for id in &self.tree.root_decls {
            let Some(decl) = self
                .tree
                .decls
                .get(id.0 as usize)
                .filter(|decl| !decl.variable)
            else {
                continue;
            };
            if self.configured.settings.constants.contains_key(id) {
                continue;
            }
            let name = &decl.name;
            let how = if decl.arity == 0 {
                format!("{name} = ...")
            } else {
                format!("{name} <- Definition")
            };
            let error = Diagnostic::new(decl.span, format!("constant `{name}` has no value"));
            self.errors.push(error.note(format!(
                "assign a value in the configuration: CONSTANT {how}"
            )));
        }
    }
}

/// Finds the definition of the root module that a configuration names.
pub(super) fn find_def<'t>(
    tree: &'t Resolved,
    name: &Ident,
) -> Result<(DefId, &'t Path), Diagnostic> {
    match tree.entity(&name.name) {
        Some(Entity::Def(def, path)) => Ok((*def, path)),
        Some(_) => Err(Diagnostic::new(
            name.span,
            format!("`{}` is not a definition", name.name),
        )),
        None => Err(unknown(tree, name)),
    }
}

/// Reports a name that the root module does not see.
fn unknown(tree: &Resolved, name: &Ident) -> Diagnostic {
    let error = Diagnostic::new(
        name.span,
        format!("`{}` is not known in the root module", name.name),
    );
    match nearest(&name.name, tree.visible.iter().map(|(known, _)| &**known)) {
        Some(near) => error.note(format!("did you mean `{near}`?")),
        None => error,
    }
}
