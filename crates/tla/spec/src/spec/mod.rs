//! Loads a spec with its configuration and compiles both for the evaluator.

use std::ops::Deref;
use std::path::Path;
use std::rc::Rc;

use crate::compile::{Constants, Formula, Properties, Replacement, Settings};
use configure::{Configured, configure};
use modelfuzz_syntax::resolve::resolve;
use modelfuzz_syntax::resolve::tree::{DefId, Entity, Param, Resolved};
use modelfuzz_tla::ast::{Ident, Module};
use modelfuzz_tla::cfg::{Config, embedded_config, parse_config};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::inputs::Inputs;
use modelfuzz_tla::ir::{ActionId, ExprId, Program};
use modelfuzz_tla::level::{Level, Levels};
use modelfuzz_tla::loader::{LoadedModules, Loader, load_modules};
use modelfuzz_tla::source::{SourceMap, Span};
use modelfuzz_tla::standard::{self, json};
use modelfuzz_tla::value::{Interner, Symbol, Value};

mod actions;
mod analysis;
mod branches;
mod compile;
mod configure;
mod declarations;
mod empty_start;
mod prepare;

pub use analysis::UncheckedParameter;
pub use declarations::Declarations;

/// A spec with its configuration: loaded, resolved and compiled. It dereferences to the [`Program`] that the
/// evaluators run.
pub struct Spec {
    config: Config,
    tree: Resolved,
    levels: Levels,
    settings: Settings,
    models: Vec<(Rc<str>, Value)>,
    program: Program,
    constants: Constants,
    marked: Map<ActionId, actions::MarkedCopy>,
    invariants: Vec<(Rc<str>, ExprId)>,
    constraints: Vec<(Rc<str>, ExprId)>,
    action_constraints: Vec<(Rc<str>, ExprId)>,
    assumptions: Vec<(Rc<str>, ExprId)>,
    view: Option<ExprId>,
    properties: Properties,
    fairness: Option<Result<Formula, Diagnostic>>,
    symmetry: Option<ExprId>,
    alias: Option<ExprId>,
    postconditions: Vec<(Rc<str>, ExprId)>,
    possible: Vec<Possible>,
    warnings: Vec<Diagnostic>,
}

impl Deref for Spec {
    type Target = Program;

    #[inline]
    fn deref(&self) -> &Program {
        &self.program
    }
}

/// A `_POSSIBLE` condition: some state or some step must satisfy it.
#[derive(Clone, Debug)]
pub struct Possible {
    /// The name of the condition.
    pub name: Rc<str>,
    /// The condition.
    pub condition: ExprId,
    /// Whether the condition applies to steps rather than states.
    pub is_step: bool,
}

/// The maximum number of errors to print for a spec.
const MAX_ERRORS: usize = 100;

/// The errors that prevent a spec from being loaded.
#[derive(Debug)]
pub struct LoadError {
    /// The files that were read.
    pub sources: SourceMap,
    /// The errors, in the order in which they were found.
    pub diagnostics: Vec<Diagnostic>,
}

impl LoadError {
    /// Prints the errors with their source lines. A very long list is truncated.
    pub fn render(&self) -> String {
        format!("error: {self}")
    }

    /// Formats the errors like `Display`, with ANSI colours if `use_colour` is set. The caller
    /// labels the first error; the others are labelled here.
    pub fn describe_styled(&self, use_colour: bool) -> String {
        let mut errors = Vec::new();
        for diagnostic in self.diagnostics.iter().take(MAX_ERRORS) {
            errors.push(diagnostic.describe_styled(&self.sources, use_colour));
        }
        let mut text = errors.join("error: ");

        if self.diagnostics.len() > MAX_ERRORS {
            let more = self.diagnostics.len() - MAX_ERRORS;
            text += &format!("error: {more} more errors are not shown\n");
        }
        text
    }
}

impl std::fmt::Display for LoadError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.describe_styled(false))
    }
}

impl std::error::Error for LoadError {}

/// A definition visible in the root module.
#[derive(Clone, Debug)]
pub struct Definition {
    /// Its name.
    pub name: Rc<str>,
    /// The names of its parameters.
    pub params: Vec<Rc<str>>,
    /// Its level: constant, state, action or temporal.
    pub level: Level,
    /// The location of its name.
    pub span: Span,
}

/// The parts of a spec before its constants have values.
struct Loaded {
    sources: SourceMap,
    config: Config,
    tree: Resolved,
    levels: Levels,
}

impl Spec {
    /// Loads the root module, all modules that it needs, and a configuration file.
    ///
    /// ```
    /// use modelfuzz_spec::Spec;
    /// use modelfuzz_tla::loader::Memory;
    ///
    /// let module = r"---- MODULE Counter ----
    /// EXTENDS Naturals
    /// VARIABLE n
    /// Init == n = 0
    /// Next == n < 3 /\ n' = n + 1
    /// Small == n <= 3
    /// ====";
    /// let config = "INIT Init NEXT Next INVARIANT Small";
    /// let files = [("Counter.tla", module), ("Counter.cfg", config)];
    /// let files = files.map(|(name, text)| (name.to_owned(), text.to_owned()));
    /// let loader = Memory::new(files.to_vec());
    ///
    /// let spec = Spec::load(&loader, "Counter.tla", "Counter.cfg")?;
    /// assert_eq!(spec.invariants().len(), 1);
    /// # Ok::<(), modelfuzz_spec::LoadError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Reports all errors in the modules and in the configuration.
    pub fn load(
        loader: &dyn Loader,
        root_file: &str,
        config_file: &str,
    ) -> Result<Spec, LoadError> {
        Spec::load_with_inputs(loader, root_file, config_file, Inputs::default())
    }

    /// Loads a spec that may read environment variables and files while it is evaluated, such as a
    /// trace spec.
    ///
    /// # Errors
    ///
    /// Reports all errors in the modules and in the configuration.
    pub fn load_with_inputs(
        loader: &dyn Loader,
        root_file: &str,
        config_file: &str,
        inputs: Inputs,
    ) -> Result<Spec, LoadError> {
        let loaded = read(loader, root_file, config_file)?;
        let mut spec = Spec::configured(loaded, inputs)?;

        let errors = spec.compile();
        if errors.is_empty() {
            Ok(spec)
        } else {
            Err(LoadError {
                sources: spec.program.sources,
                diagnostics: errors,
            })
        }
    }

    /// Applies the configuration, and returns a spec in which nothing is compiled yet.
    fn configured(loaded: Loaded, inputs: Inputs) -> Result<Spec, LoadError> {
        let Loaded {
            sources,
            config,
            tree,
            levels,
        } = loaded;

        let mut program = Program {
            sources,
            inputs,
            ..Program::default()
        };
        for id in &tree.root_decls {
            let decl = &tree.decls[id.0 as usize];
            if decl.variable {
                program.variables.push(program.symbols.intern(&decl.name));
            }
        }

        match configure(&tree, &levels, &config, &mut program.symbols) {
            Ok(Configured {
                settings,
                models,
                warnings,
            }) => Ok(Spec {
                config,
                tree,
                levels,
                settings,
                models,
                program,
                constants: Constants::default(),
                marked: Map::default(),
                invariants: Vec::new(),
                constraints: Vec::new(),
                action_constraints: Vec::new(),
                assumptions: Vec::new(),
                view: None,
                properties: Properties::default(),
                fairness: None,
                symmetry: None,
                alias: None,
                postconditions: Vec::new(),
                possible: Vec::new(),
                warnings,
            }),
            Err(diagnostics) => Err(LoadError {
                sources: program.sources,
                diagnostics,
            }),
        }
    }

    /// Returns the configuration.
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// Returns the configured invariants, in order.
    pub fn invariants(&self) -> &[(Rc<str>, ExprId)] {
        &self.invariants
    }

    /// Returns the configured state constraints, in order.
    pub fn constraints(&self) -> &[(Rc<str>, ExprId)] {
        &self.constraints
    }

    /// Returns the configured action constraints, in order. Evaluate them with
    /// [`Evaluator::eval_step`](modelfuzz_tla::Evaluator::eval_step).
    pub fn action_constraints(&self) -> &[(Rc<str>, ExprId)] {
        &self.action_constraints
    }

    /// Returns the assumptions in the root module and the modules it extends, in order.
    pub fn assumptions(&self) -> &[(Rc<str>, ExprId)] {
        &self.assumptions
    }

    /// Returns the configured `VIEW`.
    pub fn view(&self) -> Option<ExprId> {
        self.view
    }

    /// Returns the compiled `PROPERTY` statements of the configuration.
    pub fn properties(&self) -> &Properties {
        &self.properties
    }

    /// Returns the fairness conditions of the specification, or the reason why they cannot be
    /// checked. Returns `None` if no property needs them.
    pub fn fairness(&self) -> Option<&Result<Formula, Diagnostic>> {
        self.fairness.as_ref()
    }

    /// Returns the `SYMMETRY` set: the permutations of model values that turn a state into an
    /// equivalent one.
    pub fn symmetry(&self) -> Option<ExprId> {
        self.symmetry
    }

    /// Returns the `ALIAS`: the record that is printed instead of a state. It may also refer to the
    /// next state.
    pub fn alias(&self) -> Option<ExprId> {
        self.alias
    }

    /// Returns the `POSTCONDITION` statements, which are evaluated when the search has ended.
    pub fn postconditions(&self) -> &[(Rc<str>, ExprId)] {
        &self.postconditions
    }

    /// Returns the `_POSSIBLE` statements, each of which must be true in some state or step.
    pub fn possible(&self) -> &[Possible] {
        &self.possible
    }

    /// Returns warnings about parts of the configuration that are probably mistakes.
    pub fn warnings(&self) -> &[Diagnostic] {
        &self.warnings
    }

    /// Reports the configuration statements that only the model checker supports. Other users of a
    /// spec must reject these statements, so that none is silently ignored.
    pub fn checker_only_errors(&self) -> Vec<Diagnostic> {
        let config = &self.config;
        let statements = [
            ("POSTCONDITION", config.postconditions.as_slice()),
            ("SYMMETRY", config.symmetry.as_slice()),
            ("ALIAS", config.alias.as_slice()),
            ("_POSSIBLE", config.possible.as_slice()),
        ];
        let note = "remove it from this configuration";

        let mut errors = Vec::new();
        for (keyword, names) in statements {
            for Ident { name, span } in names {
                let message = format!("{keyword} `{name}` is only supported by `modelfuzz check`");
                errors.push(Diagnostic::new(*span, message).note(note));
            }
        }

        errors.extend_from_slice(&self.warnings);
        errors
    }

    /// Returns an interner for reading values from bytes. Values read with it compare quickly with
    /// the values of the spec.
    pub fn interner(&self) -> Interner {
        Interner::new(self.program.symbols.clone(), &self.program.shapes)
    }

    /// Returns whether this name is visible in the root module, and so unavailable for another
    /// definition.
    pub fn has_name(&self, name: &str) -> bool {
        self.tree.entity(name).is_some()
    }

    /// Looks up a definition that is visible in the root module.
    pub fn definition(&self, name: &str) -> Option<Definition> {
        match self.tree.entity(name)? {
            Entity::Def(def, _) => self.describe(name, *def),
            _ => None,
        }
    }

    /// Returns the definitions visible in the root module, in order, except those of standard
    /// modules.
    pub fn definitions(&self) -> Vec<Definition> {
        let mut definitions = Vec::new();
        for (name, entity) in &self.tree.visible {
            if let Entity::Def(def, _) = entity {
                definitions.extend(self.describe(name, *def));
            }
        }
        definitions
    }

    /// Returns the definition that the configuration puts in place of `id`, or `id` itself.
    fn in_place_of(&self, id: DefId) -> DefId {
        match self.settings.overrides.get(&id) {
            Some((_, Replacement::Definition(other))) => *other,
            _ => id,
        }
    }

    /// Describes a definition or its replacement. Returns `None` for operators of standard modules.
    fn describe(&self, name: &str, id: DefId) -> Option<Definition> {
        let id = self.in_place_of(id);
        let def = &self.tree.defs[id.0 as usize];
        if def.standard {
            return None;
        }

        let name_of = |param: &Param| self.tree.locals[param.local.0 as usize].name.clone();
        let params = def.params.iter().map(name_of).collect();
        Some(Definition {
            name: Rc::from(name),
            params,
            level: self.levels.of(id),
            span: def.span,
        })
    }

    /// Converts JSON to a value, as `JsonDeserialize` does.
    ///
    /// # Errors
    ///
    /// Fails if the text is not JSON, or if a number does not fit into 64 bits.
    pub fn json(&self, text: &str) -> Result<Value, serde_json::Error> {
        json::JsonReader::new(&self.program).parse(text)
    }

    /// Returns the field names of all records that the compiled code constructs, with repetitions.
    pub fn field_names(&self) -> impl Iterator<Item = &Symbol> {
        self.program.shapes.iter().flat_map(|shape| shape.names())
    }

    /// Checks that the configuration defines a behaviour. A spec without variables needs none.
    ///
    /// # Errors
    ///
    /// Reports a configuration with neither `INIT` and `NEXT` nor `SPECIFICATION`.
    pub fn check_behaviour(&self) -> Result<(), Diagnostic> {
        if self.program.variables.is_empty() || (self.init.is_some() && self.next.is_some()) {
            return Ok(());
        }

        // The configuration is the last file that was read.
        let start = self.sources.start_of_last();
        let error = Diagnostic::new(
            start,
            "the configuration names neither INIT and NEXT nor a SPECIFICATION",
        );
        Err(error
            .note("name the spec's initial predicate and next-state relation: INIT Init NEXT Next"))
    }
}

/// Checks the names and the levels in `modules`. Each module must follow the modules that it refers
/// to.
///
/// # Errors
///
/// Returns all name resolution errors or, if there are none, all level errors.
pub fn check_modules(modules: &[Module]) -> Result<(), Vec<Diagnostic>> {
    Levels::check(&resolve(modules, standard::signatures())?).map(drop)
}

/// Loads and resolves the modules, checks their levels and reads the configuration.
fn read(loader: &dyn Loader, root_file: &str, config_file: &str) -> Result<Loaded, LoadError> {
    let LoadedModules {
        mut sources,
        modules,
        ..
    } = match load_modules(loader, root_file) {
        Ok(loaded) => loaded,
        Err((sources, diagnostics)) => {
            return Err(LoadError {
                sources,
                diagnostics,
            });
        }
    };

    // Continue after a configuration error, so that module errors are also reported.
    let mut diagnostics = Vec::new();
    let config = read_config(loader, config_file, &mut sources)
        .map_err(|error| diagnostics.push(error))
        .ok();
    let tree = resolve(&modules, standard::signatures())
        .map_err(|errors| diagnostics.extend(errors))
        .ok();
    let levels = tree.as_ref().and_then(|tree| {
        Levels::check(tree)
            .map_err(|errors| diagnostics.extend(errors))
            .ok()
    });

    match (config, tree, levels) {
        (Some(config), Some(tree), Some(levels)) => Ok(Loaded {
            sources,
            config,
            tree,
            levels,
        }),
        _ => Err(LoadError {
            sources,
            diagnostics,
        }),
    }
}

/// Reads a configuration file, or the configuration that is embedded in a `.tla` file.
fn read_config(
    loader: &dyn Loader,
    file: &str,
    sources: &mut SourceMap,
) -> Result<Config, Diagnostic> {
    let (path, text) = match loader.load(file) {
        Some(Ok(found)) => found,
        Some(Err(error)) => return Err(Diagnostic::nowhere(error.to_string())),
        None => {
            let places = loader.places().join(", ");
            let error = Diagnostic::nowhere(format!("no such configuration file: `{file}`"));
            return Err(error.note(format!("searched in {places}")));
        }
    };

    let id = sources.add(&path, text.clone());
    let Some(name) = Path::new(file)
        .file_name()
        .and_then(|name| name.to_str()?.strip_suffix(".tla"))
    else {
        return parse_config(id, &text);
    };

    let Some(config) = embedded_config(&text, name) else {
        let error = Diagnostic::nowhere(format!("`{}` contains no configuration", path.display()));
        return Err(error.note(format!(
            "a configuration in a module's file begins with `---- CONFIG {name} ----` \
             and ends with `====`"
        )));
    };
    parse_config(id, &config)
}
