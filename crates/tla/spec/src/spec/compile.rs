//! Compiles the definitions that a configuration names.

use std::rc::Rc;

use super::actions::MarkedCopy;
use super::configure::find_def;
use super::{Possible, Spec};
use crate::compile::{Compiler, Formula, Output, OutputAction, Replacement, Requirement};
use modelfuzz_syntax::resolve::tree::{DefId, Entity, Path, Resolved};
use modelfuzz_tla::ast::Ident;
use modelfuzz_tla::cfg::Config;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::ir::Program;
use modelfuzz_tla::level::{Level, Levels};
use modelfuzz_tla::source::{FileId, Span};
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{ActionId, ExprId};

impl Spec {
    /// Compiles the definitions that the configuration names. Returns all errors.
    pub(super) fn compile(&mut self) -> Vec<Diagnostic> {
        let mut errors = Vec::new();
        let config = self.config.clone();

        self.compile_behaviour(&config, &mut errors);
        self.compile_conditions(&config, &mut errors);
        errors.extend(self.compile_assumptions().err());
        self.compile_checks(&config, &mut errors);

        errors
    }

    /// Compiles `SPECIFICATION`, `INIT` and `NEXT`.
    fn compile_behaviour(&mut self, config: &Config, errors: &mut Vec<Diagnostic>) {
        if let Some(name) = &config.specification {
            errors.extend(self.compile_specification(name).err());
        }
        if let Some(name) = &config.init {
            self.program.init = report(self.compile_relation(name, true), errors);
        }
        if let Some(name) = &config.next {
            self.program.next = report(self.compile_relation(name, false), errors);
        }
    }

    /// Checks a state predicate as if the configuration listed it under `INVARIANTS`.
    ///
    /// # Errors
    ///
    /// Fails like [`Spec::expression`].
    pub fn add_invariant(&mut self, name: &str) -> Result<(), Diagnostic> {
        if !self.invariants.iter().any(|(it, _)| **it == *name) {
            let id = self.expression(name)?;
            self.invariants.push((name.into(), id));
        }
        Ok(())
    }

    /// Compiles the invariants, the constraints and the view.
    fn compile_conditions(&mut self, config: &Config, errors: &mut Vec<Diagnostic>) {
        for name in &config.invariants {
            match self.compile_predicate(name, "an invariant") {
                Ok(id) => self.invariants.push((name.name.clone(), id)),
                Err(error) => errors.push(error),
            }
        }

        for name in &config.constraints {
            match self.compile_predicate(name, "a constraint") {
                Ok(id) => self.constraints.push((name.name.clone(), id)),
                Err(error) => errors.push(error),
            }
        }

        for name in &config.action_constraints {
            match self.compile_at(name, Level::Action, "an action constraint") {
                Ok(id) => self.action_constraints.push((name.name.clone(), id)),
                Err(error) => errors.push(error),
            }
        }

        if let Some(name) = &config.view {
            self.view = report(self.compile_predicate(name, "a view"), errors);
        }
    }

    /// Compiles the properties, and the statements that only the model checker evaluates.
    fn compile_checks(&mut self, config: &Config, errors: &mut Vec<Diagnostic>) {
        for name in &config.properties {
            errors.extend(self.compile_property(name).err());
        }
        if let Some(name) = &config.specification
            && !self.properties.liveness.is_empty()
        {
            // Defer the error, because the user may skip liveness properties.
            self.fairness = Some(self.compile_fairness(name));
        }

        if let Some(name) = &config.symmetry {
            let result = self.compile_at(name, Level::Constant, "a SYMMETRY set");
            self.symmetry = report(result, errors);
        }
        if let Some(name) = &config.alias {
            self.alias = report(self.compile_at(name, Level::Action, "an ALIAS"), errors);
        }

        for name in &config.postconditions {
            match self.compile_at(name, Level::Constant, "a POSTCONDITION") {
                Ok(id) => self.postconditions.push((name.name.clone(), id)),
                Err(error) => errors.push(error),
            }
        }

        for name in &config.possible {
            match self.compile_at(name, Level::Action, "a _POSSIBLE condition") {
                Ok(condition) => self.possible.push(Possible {
                    name: name.name.clone(),
                    condition,
                    is_step: self.is_action(name),
                }),
                Err(error) => errors.push(error),
            }
        }
    }

    /// Returns a compiler that adds code to the program of this spec.
    fn compiler(&mut self) -> Compiler<'_> {
        Compiler::new(
            &self.tree,
            &self.settings,
            &mut self.program,
            &mut self.constants,
        )
    }

    fn compile_specification(&mut self, name: &Ident) -> Result<(), Diagnostic> {
        let (def, path) = plain_def(&self.tree, name)?;
        let relations = self.compiler().specification(&name.name, def, &path)?;
        (self.program.init, self.program.next) = relations.unzip();
        Ok(())
    }

    /// Compiles the fairness conditions of a specification.
    fn compile_fairness(&mut self, name: &Ident) -> Result<Formula, Diagnostic> {
        let (def, path) = plain_def(&self.tree, name)?;
        self.compiler().fairness(&name.name, def, &path)
    }

    /// Compiles the fairness conditions of the `SPECIFICATION` and the liveness parts of all
    /// `PROPERTY` statements, for checking individual behaviours.
    ///
    /// # Errors
    ///
    /// Fails if a formula cannot be checked.
    pub fn requirements(&mut self) -> Result<Vec<Requirement>, Diagnostic> {
        let config = self.config.clone();
        let mut all = Vec::new();

        if let Some(name) = &config.specification {
            let (def, path) = plain_def(&self.tree, name)?;
            let compiler = self.compiler();
            all.extend(compiler.specification_requirements(&name.name, def, &path)?);
        }
        for name in &config.properties {
            let (def, path) = plain_def(&self.tree, name)?;
            all.extend(
                self.compiler()
                    .property_requirements(&name.name, def, &path)?,
            );
        }
        Ok(all)
    }

    fn compile_relation(&mut self, name: &Ident, init: bool) -> Result<ActionId, Diagnostic> {
        let (max_level, what) = if init {
            (Level::State, "the initial predicate")
        } else {
            (Level::Action, "the next-state relation")
        };

        let (def, path) = plain_def(&self.tree, name)?;
        check_level(&self.levels, name, def, max_level, what)?;
        self.compiler().relation(&name.name, def, &path, init)
    }

    fn compile_predicate(&mut self, name: &Ident, what: &str) -> Result<ExprId, Diagnostic> {
        let (def, path) = plain_def(&self.tree, name)?;
        check_level(&self.levels, name, def, Level::State, what)?;
        self.compiler().expression(&name.name, def, &path)
    }

    fn compile_assumptions(&mut self) -> Result<(), Diagnostic> {
        let name: Rc<str> = Rc::from("ASSUME");
        let tree = &self.tree;

        for index in &tree.checked {
            let compiler =
                Compiler::new(tree, &self.settings, &mut self.program, &mut self.constants);
            let id = compiler.statement(&name, &tree.assumptions[*index])?;
            self.assumptions.push((name.clone(), id));
        }
        Ok(())
    }

    fn is_action(&self, name: &Ident) -> bool {
        find_def(&self.tree, name).is_ok_and(|(def, _)| self.levels.of(def) >= Level::Action)
    }

    fn compile_property(&mut self, name: &Ident) -> Result<(), Diagnostic> {
        let tree = &self.tree;
        let (def, path) = plain_def(tree, name)?;

        let compiler = Compiler::new(tree, &self.settings, &mut self.program, &mut self.constants);
        compiler.property(name, def, &path, &mut self.properties)
    }

    /// Compiles a definition whose level must not be above `max_level`.
    fn compile_at(
        &mut self,
        name: &Ident,
        max_level: Level,
        what: &str,
    ) -> Result<ExprId, Diagnostic> {
        let (def, path) = plain_def(&self.tree, name)?;
        check_level(&self.levels, name, def, max_level, what)?;
        self.compiler().condition(&name.name, def, &path)
    }

    /// Compiles an operator as an action. Its parameters are bound when the action is evaluated. If
    /// the configuration replaces the operator, the replacement is compiled.
    ///
    /// # Errors
    ///
    /// Fails if the operator does not exist or is a temporal formula.
    pub fn action(&mut self, name: &str) -> Result<ActionId, Diagnostic> {
        let (def, path) = self.find_action(name)?;
        let id = self.compiler().action_entry(&Rc::from(name), def, &path)?;
        self.marked.insert(id, MarkedCopy::Definition(def, path));
        Ok(id)
    }

    /// Compiles an operator as an action that has a result.
    ///
    /// # Errors
    ///
    /// Fails like [`Spec::action`], and if the action reads the output without a prime.
    pub fn action_with_output(
        &mut self,
        name: &str,
        output: Output,
    ) -> Result<OutputAction, Diagnostic> {
        let (def, path) = self.find_action(name)?;
        self.compiler()
            .output_entry(&Rc::from(name), def, &path, output)
    }

    fn find_action(&self, name: &str) -> Result<(DefId, Path), Diagnostic> {
        let ident = nowhere(name);
        let (named, path) = find_def(&self.tree, &ident).map_err(without_place)?;

        // A replacement is always a definition of the root module.
        let def = self.in_place_of(named);
        let path = if def == named {
            path.clone()
        } else {
            Path::from([])
        };

        check_level(&self.levels, &ident, def, Level::Action, "an action")
            .map_err(without_place)?;
        Ok((def, path))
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
        if let Some(value) = self.declared_constant(name) {
            return Some(value);
        }

        let (_, value) = self.models.iter().find(|(known, _)| **known == *name)?;
        Some(value.clone())
    }

    /// Returns the value of a constant or constant definition in the root module.
    fn declared_constant(&self, name: &str) -> Option<Value> {
        let (def, path) = match self.tree.entity(name)? {
            Entity::Decl(id) => match self.settings.constants.get(id)? {
                Replacement::Value(value) => return Some(value.clone()),
                Replacement::Definition(def) => (*def, Path::from([])),
            },
            Entity::Def(def, path) => (*def, path.clone()),
            _ => return None,
        };
        if !self.tree.defs[def.0 as usize].params.is_empty() {
            return None;
        }

        let mut program = self.temporary_program();
        let mut constants = self.constants.clone();
        Compiler::new(&self.tree, &self.settings, &mut program, &mut constants).constant(def, &path)
    }

    /// Returns an empty program for code that is dropped after use.
    pub(super) fn temporary_program(&self) -> Program {
        Program {
            variables: self.program.variables.clone(),
            inputs: self.program.inputs.clone(),
            symbols: self.program.symbols.clone(),
            ..Program::default()
        }
    }
}

/// Returns the value of a result, or adds its error to `errors`.
fn report<T>(result: Result<T, Diagnostic>, errors: &mut Vec<Diagnostic>) -> Option<T> {
    match result {
        Ok(value) => Some(value),
        Err(error) => {
            errors.push(error);
            None
        }
    }
}

/// Finds a definition without parameters.
fn plain_def(tree: &Resolved, name: &Ident) -> Result<(DefId, Path), Diagnostic> {
    let (id, path) = find_def(tree, name)?;
    let def = &tree.defs[id.0 as usize];
    if def.params.is_empty() {
        return Ok((id, path.clone()));
    }

    let message = format!(
        "`{}` takes {} arguments; it must take none here",
        name.name,
        def.params.len()
    );
    Err(Diagnostic::new(name.span, message).label(def.span, "defined here"))
}

fn check_level(
    levels: &Levels,
    name: &Ident,
    def: DefId,
    max_level: Level,
    what: &str,
) -> Result<(), Diagnostic> {
    let level = levels.of(def);
    if level <= max_level {
        return Ok(());
    }

    Err(Diagnostic::new(
        name.span,
        format!("{what} must be {max_level}, but `{}` is {level}", name.name),
    ))
}

/// Creates an identifier for a name that does not come from a file.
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

/// Removes the location of an error that is about an identifier from [`nowhere`].
fn without_place(mut error: Diagnostic) -> Diagnostic {
    if error.span.is_some_and(|span| span.file == FileId(u32::MAX)) {
        error.span = None;
    }
    error
}
