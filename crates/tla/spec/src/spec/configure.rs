//! Applies a configuration file to a spec: constant values and definition replacements.

use std::rc::Rc;

use crate::compile::{Replacement, ReplacementScope, Settings};
use modelfuzz_syntax::resolve::tree::{DeclId, Def, DefId, Entity, Path, Resolved};
use modelfuzz_tla::ast::Ident;
use modelfuzz_tla::cfg::{Assignment, Config, Constant, ConstantKind, Substitution};
use modelfuzz_tla::diagnostic::{Diagnostic, nearest};
use modelfuzz_tla::hash::Set;
use modelfuzz_tla::level::{Level, Levels};
use modelfuzz_tla::source::{FileId, Span};
use modelfuzz_tla::value::{Symbols, Value};

/// The constants and replacements of a configuration, and the model values that it mentions.
pub(super) struct Configured {
    pub settings: Settings,
    pub models: Vec<(Rc<str>, Value)>,
    /// Warnings about values that are probably mistakes.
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

    configurator.number_variables();
    // Values come first, because `A <- B` copies the value of a constant `B`.
    for assignment in &config.assignments {
        configurator.assign(assignment);
    }
    for substitution in &config.substitutions {
        configurator.substitute(substitution);
    }

    configurator.report_missing_values();
    configurator.report_cycle();
    configurator.warn();
    if !configurator.errors.is_empty() {
        return Err(configurator.errors);
    }

    let mut configured = configurator.configured;
    configured.settings.constant_definitions =
        constant_definitions(tree, levels, &configured.settings);
    configured.settings.unprimed_definitions =
        unprimed_definitions(tree, levels, &configured.settings);
    Ok(configured)
}

/// Returns the definitions that read no primed variable. There are none if an action may stand in for something else.
fn unprimed_definitions(tree: &Resolved, levels: &Levels, settings: &Settings) -> Set<DefId> {
    let is_unprimed = |id: &DefId| levels.of(*id) <= Level::State;
    let is_action =
        |it: &Replacement| matches!(it, Replacement::Definition(id) if !is_unprimed(id));

    let overrides = settings.overrides.iter().map(|(id, (_, it))| (id, it));
    let mut replaced = overrides.chain(settings.scoped.iter().map(|(_, id, it)| (id, it)));
    if levels.substitutions > Level::State
        || settings.constants.values().any(is_action)
        || replaced.any(|(id, it)| is_unprimed(id) && is_action(it))
    {
        return Set::default();
    }
    (0..tree.defs.len() as u32)
        .map(DefId)
        .filter(is_unprimed)
        .collect()
}

/// Returns the definitions without parameters whose value never changes. There are none if the
/// configuration replaces a constant by something that does change.
fn constant_definitions(tree: &Resolved, levels: &Levels, settings: &Settings) -> Set<DefId> {
    let is_constant = |id: DefId| levels.of(id) == Level::Constant;

    let mut replacements: Vec<&Replacement> = settings.constants.values().collect();
    for (id, (_, replacement)) in &settings.overrides {
        if is_constant(*id) {
            replacements.push(replacement);
        }
    }
    for (_, id, replacement) in &settings.scoped {
        if is_constant(*id) {
            replacements.push(replacement);
        }
    }

    for replacement in replacements {
        if let Replacement::Definition(id) = replacement
            && !is_constant(*id)
        {
            return Set::default();
        }
    }

    let mut constants = Set::default();
    for (id, def) in (0..).map(DefId).zip(&tree.defs) {
        if def.params.is_empty() && is_constant(id) {
            constants.insert(id);
        }
    }
    constants
}

/// Returns a definition's parameter arities.
fn arities(def: &Def) -> Vec<usize> {
    def.params.iter().map(|param| param.arity).collect()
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
    fn number_variables(&mut self) {
        for id in &self.tree.root_decls {
            if self.is_variable(*id) {
                let variables = &mut self.configured.settings.variables;
                variables.insert(*id, variables.len() as u32);
            }
        }
    }

    fn is_variable(&self, id: DeclId) -> bool {
        self.tree.decls[id.0 as usize].variable
    }

    /// Looks up a name in the root module, and reports an error if it is unknown.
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
                "TLC also rejects this; define an operator in the spec and write `{} <- Operator`",
                name.name
            );
            self.errors
                .push(Diagnostic::new(name.span, message).note(note));
            return;
        }

        self.warn_about_standard_set(assignment);
        let value = self.value(&assignment.value);
        if let Some(module) = &assignment.module {
            self.replace_in(module, name, &Replacement::Value(value));
            return;
        }

        match self.tree.entity(&name.name).cloned() {
            Some(entity) => self.replace(name, entity, Replacement::Value(value)),
            // Like TLC, accept values for names that do not occur in the spec. `a = a` only
            // declares a model value.
            None if matches!(&value, Value::Model(model) if model.as_str() == &*name.name) => {}
            None => self.unknown.push(name.clone()),
        }
    }

    /// Warns about `Value = Nat`, which TLC also reads as a model value.
    fn warn_about_standard_set(&mut self, assignment: &Assignment) {
        let name = &assignment.name.name;
        if let ConstantKind::ModelValue(set) = &assignment.value.kind
            && matches!(&**set, "Nat" | "Int" | "BOOLEAN")
            && set != name
        {
            let message = format!("`{name} = {set}` assigns a model value, not the set `{set}`");
            let note = format!("to use the set, write `{name} <- {set}`");
            let warning = Diagnostic::new(assignment.value.span, message).note(note);
            self.configured.warnings.push(warning);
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
            None => warning.note("inside sets, these names are model values"),
        });
    }

    fn unsupported(&mut self, name: &Ident, what: &str) {
        self.errors.push(Diagnostic::new(
            name.span,
            format!("{what} are not supported yet"),
        ));
    }

    /// Converts a constant in the configuration to a value, and records its model values.
    fn value(&mut self, constant: &Constant) -> Value {
        match &constant.kind {
            ConstantKind::Number(value) => Value::Int(*value),
            ConstantKind::Bool(value) => Value::Bool(*value),
            ConstantKind::String(text) => Value::Str(self.symbols.intern(text)),
            ConstantKind::Set(elements) => {
                let values: Vec<Value> =
                    elements.iter().map(|element| self.value(element)).collect();
                let set = modelfuzz_tla::value::Set::new(values);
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
        let Some(by) = self.replacement(&substitution.replacement) else {
            return;
        };

        let name = &substitution.name;
        if let Some(module) = &substitution.module {
            self.replace_in(module, name, &by);
        } else if let Some(entity) = self.entity(name) {
            self.replace(name, entity, by);
        }
    }

    /// Looks up the right-hand side of `<-`. Reports an error and returns `None` if it is invalid.
    fn replacement(&mut self, name: &Ident) -> Option<Replacement> {
        // TLC treats these three keywords as definitions.
        match &*name.name {
            "TRUE" => return Some(Replacement::Value(Value::Bool(true))),
            "FALSE" => return Some(Replacement::Value(Value::Bool(false))),
            "BOOLEAN" => return Some(Replacement::Value(Value::booleans())),
            _ => {}
        }

        match self.entity(name)? {
            Entity::Def(def, path) if path.is_empty() => Some(Replacement::Definition(def)),
            Entity::Decl(decl) if !self.is_variable(decl) => {
                let value = self.configured.settings.constants.get(&decl).cloned();
                if value.is_none() {
                    self.unsupported(name, "replacements by constants without a value");
                }
                value
            }
            _ => {
                self.unsupported(
                    name,
                    "replacements by names that the root module does not define",
                );
                None
            }
        }
    }

    /// Replaces a constant or a definition.
    fn replace(&mut self, name: &Ident, entity: Entity, by: Replacement) {
        match entity {
            Entity::Decl(id) if !self.is_variable(id) => {
                let arity = self.tree.decls[id.0 as usize].arity;
                self.check_parameters(name, &vec![0; arity], &by);
                self.configured.settings.constants.insert(id, by);
            }
            Entity::Def(id, path) => {
                self.check_parameters(name, &arities(&self.tree.defs[id.0 as usize]), &by);

                // A definition in the root module, or one inherited through EXTENDS, is also
                // replaced where instances use it.
                let scope = if path.is_empty() {
                    ReplacementScope::Plain
                } else {
                    ReplacementScope::Instances(path.iter().map(|step| step.instance).collect())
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

    /// Replaces a constant or a definition of one module, which the root module need not see. If
    /// the module only refers to a definition of this name, the replacement applies to these
    /// references.
    fn replace_in(&mut self, module: &Ident, name: &Ident, by: &Replacement) {
        let Some((module_index, file)) = self.find_module(module) else {
            return;
        };

        let mut found = false;
        for (id, def) in (0..).map(DefId).zip(&self.tree.defs) {
            if def.name != name.name {
                continue;
            }

            if def.module.0 as usize == module_index {
                self.check_parameters(name, &arities(def), by);
                let replacement = (ReplacementScope::Any, by.clone());
                self.configured.settings.overrides.insert(id, replacement);
                found = true;
            } else if self.mismatch(name, &arities(def), by).is_none() {
                // Another module defines the name. Only the references in this file are replaced.
                self.configured.settings.scoped.push((file, id, by.clone()));
                found = true;
            }
        }

        for (id, decl) in (0..).map(DeclId).zip(&self.tree.decls) {
            if decl.name == name.name && decl.span.file == file && !decl.variable {
                self.replace(name, Entity::Decl(id), by.clone());
                found = true;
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

    /// Returns the index and the file of a module. Reports an error if either is unknown.
    fn find_module(&mut self, module: &Ident) -> Option<(usize, FileId)> {
        let modules = &self.tree.modules;
        let Some(index) = modules.iter().position(|known| *known == module.name) else {
            let message = format!("the spec has no module `{}`", module.name);
            let mut error = Diagnostic::new(module.span, message);
            if let Some(near) = nearest(&module.name, modules.iter().map(|name| &**name)) {
                error = error.note(format!("did you mean `{near}`?"));
            }
            self.errors.push(error);
            return None;
        };

        // The tree only stores module names, so take the file from a definition that has a
        // location.
        for def in &self.tree.defs {
            if def.module.0 as usize == index && def.span != Span::default() {
                return Some((index, def.span.file));
            }
        }

        self.unsupported(
            module,
            "replacements in a module without definitions of its own",
        );
        None
    }

    fn check_parameters(&mut self, name: &Ident, expected: &[usize], by: &Replacement) {
        self.errors.extend(self.mismatch(name, expected, by));
    }

    /// Returns an error if a replacement does not have parameters with the expected arities.
    fn mismatch(&self, name: &Ident, expected: &[usize], by: &Replacement) -> Option<Diagnostic> {
        // As in TLC, a value can replace any operator. The arguments are ignored.
        let Replacement::Definition(by) = by else {
            return None;
        };
        let given = arities(&self.tree.defs[by.0 as usize]);
        if given == expected {
            return None;
        }

        let message = if given.len() == expected.len() {
            format!(
                "`{}` and its replacement must take the same kinds of operators as arguments",
                name.name
            )
        } else {
            format!(
                "`{}` takes {} arguments, but its replacement takes {}",
                name.name,
                expected.len(),
                given.len()
            )
        };
        Some(Diagnostic::new(name.span, message))
    }

    /// Reports replacements that form a cycle, such as `A <- B` and `B <- A`.
    fn report_cycle(&mut self) {
        let overrides = &self.configured.settings.overrides;
        for (mut id, def) in (0..).map(DefId).zip(&self.tree.defs) {
            let mut visited = Set::default();
            // `A <- A` changes nothing, so it does not count as a cycle.
            while let Some((_, Replacement::Definition(next))) = overrides.get(&id)
                && *next != id
            {
                if !visited.insert(id) {
                    let message = format!("the replacements of `{}` form a cycle", def.name);
                    let note = "remove one of the replacements from the configuration";
                    self.errors
                        .push(Diagnostic::new(def.span, message).note(note));
                    return;
                }
                id = *next;
            }
        }
    }

    /// Reports constants without a value.
    fn report_missing_values(&mut self) {
        for id in &self.tree.root_decls {
            let decl = &self.tree.decls[id.0 as usize];
            if decl.variable || self.configured.settings.constants.contains_key(id) {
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

/// Reports a name that is not visible in the root module.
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
