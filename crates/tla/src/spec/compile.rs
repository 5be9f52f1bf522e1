//! Compiles the definitions that a configuration names.

use std::rc::Rc;

use super::configure::find_def;
use super::{ActionId, ExprId, Possible, Spec};
use crate::ast::Ident;
use crate::cfg::Config;
use crate::compile::ir::Program;
use crate::compile::{Compiler, Formula, Replacement};
use crate::diagnostic::Diagnostic;
use crate::level::{Level, Levels};
use crate::resolve::tree::{DefId, Entity, Path, Resolved};
use crate::source::{FileId, Span};
use crate::value::Value;

impl Spec {
    /// Compiles the definitions that the configuration names. Returns all errors.
    pub(super) fn compile(&mut self) -> Vec<Diagnostic> {
        let mut errors = Vec::new();
        let config = self.config.clone();
        let mut take = |result: Result<(), Diagnostic>| errors.extend(result.err());
        if let Some(name) = &config.specification {
            take(self.compile_specification(name));
        }
        if let Some(name) = &config.init {
            take(
                self.compile_relation(name, true)
                    .map(|id| self.init = Some(id)),
            );
        }
        if let Some(name) = &config.next {
            take(
                self.compile_relation(name, false)
                    .map(|id| self.next = Some(id)),
            );
        }
        for name in &config.invariants {
            take(
                self.compile_predicate(name, "an invariant")
                    .map(|id| self.invariants.push((name.name.clone(), id))),
            );
        }
        for name in &config.constraints {
            take(
                self.compile_predicate(name, "a constraint")
                    .map(|id| self.constraints.push((name.name.clone(), id))),
            );
        }
        for name in &config.action_constraints {
            take(
                self.compile_condition(name)
                    .map(|id| self.action_constraints.push((name.name.clone(), id))),
            );
        }
        if let Some(name) = &config.view {
            take(
                self.compile_predicate(name, "a view")
                    .map(|id| self.view = Some(id)),
            );
        }
        take(self.compile_assumptions());
        self.compile_checks(&config, &mut errors);
        errors
    }

    fn compile_specification(&mut self, name: &Ident) -> Result<(), Diagnostic> {
        let Spec {
            tree,
            settings,
            program,
            constants,
            ..
        } = self;
        let (def, path) = plain_def(tree, name)?;
        let relations = Compiler::new(tree, settings, program, constants)
            .specification(&name.name, def, path)?;
        (self.init, self.next) = relations.unzip();
        Ok(())
    }

    /// Compiles the fairness conditions of a specification.
    fn compile_fairness(&mut self, name: &Ident) -> Result<Formula, Diagnostic> {
        let Spec {
            tree,
            settings,
            program,
            constants,
            ..
        } = self;
        let (def, path) = plain_def(tree, name)?;
        Compiler::new(tree, settings, program, constants).fairness(&name.name, def, path)
    }

    fn compile_relation(&mut self, name: &Ident, init: bool) -> Result<ActionId, Diagnostic> {
        let Spec {
            tree,
            settings,
            program,
            constants,
            levels,
            ..
        } = self;
        let (def, path) = plain_def(tree, name)?;
        if init {
            check_level(levels, name, def, Level::State, "the initial predicate")?;
        } else {
            check_level(levels, name, def, Level::Action, "the next-state relation")?;
        }
        Compiler::new(tree, settings, program, constants).relation(&name.name, def, path, init)
    }

    fn compile_predicate(&mut self, name: &Ident, what: &str) -> Result<ExprId, Diagnostic> {
        let Spec {
            tree,
            settings,
            program,
            constants,
            levels,
            ..
        } = self;
        let (def, path) = plain_def(tree, name)?;
        check_level(levels, name, def, Level::State, what)?;
        Compiler::new(tree, settings, program, constants).expression(&name.name, def, path)
    }

    fn compile_condition(&mut self, name: &Ident) -> Result<ExprId, Diagnostic> {
        let Spec {
            tree,
            settings,
            program,
            constants,
            levels,
            ..
        } = self;
        let (def, path) = plain_def(tree, name)?;
        check_level(levels, name, def, Level::Action, "an action constraint")?;
        Compiler::new(tree, settings, program, constants).condition(&name.name, def, path)
    }

    fn compile_assumptions(&mut self) -> Result<(), Diagnostic> {
        let Spec {
            tree,
            settings,
            program,
            constants,
            ..
        } = self;
        let name: Rc<str> = Rc::from("ASSUME");
        for assumption in tree
            .checked
            .iter()
            .filter_map(|at| tree.assumptions.get(*at))
        {
            let id =
                Compiler::new(tree, settings, program, constants).statement(&name, assumption)?;
            self.assumptions.push((name.clone(), id));
        }
        Ok(())
    }

    /// Compiles the statements that only the model checker evaluates.
    fn compile_checks(&mut self, config: &Config, errors: &mut Vec<Diagnostic>) {
        for name in &config.properties {
            errors.extend(self.compile_property(name).err());
        }
        if let Some(name) = config
            .specification
            .as_ref()
            .filter(|_| !self.properties.liveness.is_empty())
        {
            self.fairness = Some(self.compile_fairness(name));
        }
        if let Some(name) = &config.symmetry {
            let id = self.compile_at(name, Level::Constant, "a SYMMETRY set");
            self.symmetry = id.map_err(|error| errors.push(error)).ok();
        }
        if let Some(name) = &config.alias {
            let id = self.compile_at(name, Level::Action, "an ALIAS");
            self.alias = id.map_err(|error| errors.push(error)).ok();
        }
        for name in &config.postconditions {
            match self.compile_at(name, Level::Constant, "a POSTCONDITION") {
                Ok(id) => self.postconditions.push((name.name.clone(), id)),
                Err(error) => errors.push(error),
            }
        }
        for name in &config.possible {
            match self.compile_at(name, Level::Action, "a _POSSIBLE condition") {
                Ok(condition) => {
                    let (name, is_step) = (name.name.clone(), self.is_action(name));
                    self.possible.push(Possible {
                        name,
                        condition,
                        is_step,
                    });
                }
                Err(error) => errors.push(error),
            }
        }
    }

    fn is_action(&self, name: &Ident) -> bool {
        find_def(&self.tree, name).is_ok_and(|(def, _)| self.levels.of(def) >= Level::Action)
    }

    fn compile_property(&mut self, name: &Ident) -> Result<(), Diagnostic> {
        let Spec {
            tree,
            settings,
            program,
            constants,
            properties,
            ..
        } = self;
        let (def, path) = plain_def(tree, name)?;
        Compiler::new(tree, settings, program, constants).property(name, def, path, properties)
    }

    fn compile_at(&mut self, name: &Ident, most: Level, what: &str) -> Result<ExprId, Diagnostic> {
        let Spec {
            tree,
            settings,
            program,
            constants,
            levels,
            ..
        } = self;
        let (def, path) = plain_def(tree, name)?;
        check_level(levels, name, def, most, what)?;
        Compiler::new(tree, settings, program, constants).condition(&name.name, def, path)
    }

    /// Compiles an operator as an action. Its parameters get their values when the action is evaluated. If the
    /// configuration replaces the operator, the replacement is compiled.
    ///
    /// # Errors
    ///
    /// Fails if the operator does not exist or is a temporal formula.
    pub fn action(&mut self, name: &str) -> Result<ActionId, Diagnostic> {
        let ident = nowhere(name);
        let (named, path) = find_def(&self.tree, &ident).map_err(without_place)?;
        let def = self.in_place_of(named);
        let path = if def == named {
            path.clone()
        } else {
            Path::from([])
        };
        let Spec {
            tree,
            settings,
            program,
            constants,
            levels,
            ..
        } = self;
        check_level(levels, &ident, def, Level::Action, "an action").map_err(without_place)?;
        Compiler::new(tree, settings, program, constants).action_entry(&ident.name, def, &path)
    }

    /// Compiles a state function without parameters.
    ///
    /// # Errors
    ///
    /// Fails if the operator does not exist, has parameters, or refers to the next state.
    pub fn expression(&mut self, name: &str) -> Result<ExprId, Diagnostic> {
        self.compile_predicate(&nowhere(name), "a state function")
            .map_err(without_place)
    }

    /// Returns the value of a constant, a constant definition or a model value.
    pub fn constant(&self, name: &str) -> Option<Value> {
        let Spec { tree, settings, .. } = self;
        // The compiled code is dropped after this evaluation.
        let symbols = self.program.symbols.clone();
        let (variables, inputs) = (self.program.variables.clone(), self.program.inputs.clone());
        let program = &mut Program {
            variables,
            inputs,
            symbols,
            ..Program::default()
        };
        let constants = &mut self.constants.clone();
        let value = match tree.entity(name) {
            Some(Entity::Decl(id)) => match settings.constants.get(id) {
                Some(Replacement::Value(value)) => Some(value.clone()),
                Some(Replacement::Definition(def)) => {
                    Compiler::new(tree, settings, program, constants)
                        .constant(*def, &Path::from([]))
                }
                None => None,
            },
            Some(Entity::Def(def, path))
                if tree
                    .defs
                    .get(def.0 as usize)
                    .is_some_and(|def| def.params.is_empty()) =>
            {
                Compiler::new(tree, settings, program, constants).constant(*def, path)
            }
            _ => None,
        };
        value.or_else(|| {
            self.models
                .iter()
                .find(|(known, _)| **known == *name)
                .map(|(_, value)| value.clone())
        })
    }
}

/// Finds a definition without parameters.
fn plain_def<'t>(tree: &'t Resolved, name: &Ident) -> Result<(DefId, &'t Path), Diagnostic> {
    let (def, path) = find_def(tree, name)?;
    match tree.defs.get(def.0 as usize) {
        Some(found) if !found.params.is_empty() => {
            let message = format!(
                "`{}` takes {} arguments; it must take none here",
                name.name,
                found.params.len()
            );
            Err(Diagnostic::new(name.span, message).label(found.span, "defined here"))
        }
        _ => Ok((def, path)),
    }
}

fn check_level(
    levels: &Levels,
    name: &Ident,
    def: DefId,
    most: Level,
    what: &str,
) -> Result<(), Diagnostic> {
    let level = levels.of(def);
    if level <= most {
        return Ok(());
    }
    Err(Diagnostic::new(
        name.span,
        format!("{what} must be {most}, but `{}` is {level}", name.name),
    ))
}

/// Makes an identifier for a name that does not come from a file.
fn nowhere(name: &str) -> Ident {
    Ident {
        name: Rc::from(name),
        span: Span {
            file: FileId(u32::MAX),
            start: 0,
            end: 0,
        },
    }
}

/// Removes the place of an error that is about such an identifier.
fn without_place(mut error: Diagnostic) -> Diagnostic {
    if error.span.is_some_and(|span| span.file == FileId(u32::MAX)) {
        error.span = None;
    }
    error
}
