//! Reads a spec: its actions, variables and constants, and a configuration for fuzzing.

#[cfg(test)]
mod tests;

use std::path::PathBuf;

use modelfuzz_tla::ast::{Expr, ExprKind, Module};
use modelfuzz_tla::cfg::{Config, parse_config};
use modelfuzz_tla::level::Level;
use modelfuzz_tla::loader::{Loader, Memory, load_modules};
use modelfuzz_tla::source::SourceMap;
use modelfuzz_tla::{Definitions, LoadError, Spec};

use super::actions::{Action, ActionFinder};
use super::constants::Constants;
use super::names::distinct_names;

/// The file of a module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpecFile {
    /// The file name, such as `Lock.tla`.
    pub name: String,
    pub path: PathBuf,
    pub text: String,
}

/// The parts of a spec from which a target is generated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outline {
    /// The name of the root module.
    pub module: String,
    /// The files of the spec. The root module is the last one.
    pub files: Vec<SpecFile>,
    /// The variables, in the order of their declaration.
    pub variables: Vec<String>,
    /// The actions, in the order of the next-state relation.
    pub actions: Vec<Action>,
    /// The parts of the next-state relation that have no name, shortened.
    pub unnamed: Vec<String>,
    /// The constant or the operator that is the set of nodes, if there is one.
    pub nodes: Option<String>,
    /// Whether the nodes are the numbers 1, 2 and so on.
    pub integer_nodes: bool,
    pub node_count: u8,
    /// The constant that the option `--nodes` can change, if there is one.
    pub resizable_nodes: Option<String>,
    /// The configuration for fuzzing.
    pub config: String,
    /// The constants whose values in the configuration are guesses.
    pub guessed: Vec<String>,
}

impl Outline {
    /// Reads a spec. `root` is the file name of its root module, and `config` the name and text of
    /// a configuration for TLC.
    ///
    /// # Errors
    ///
    /// Returns the errors in the spec or the configuration, as a message for the user.
    pub fn read(
        loader: &dyn Loader,
        root: &str,
        config: Option<(&str, &str)>,
    ) -> Result<Outline, String> {
        let mut loaded = load_modules(loader, root).map_err(|(sources, diagnostics)| {
            LoadError {
                sources,
                diagnostics,
            }
            .render()
        })?;
        let modules = &loaded.modules;
        let files = spec_files(modules, &loaded.sources);

        let has_config = config.is_some();
        let config = match config {
            Some((name, text)) => read_config(name, text, &mut loaded.sources)?,
            None => Config::default(),
        };
        let definitions = Definitions::new(modules, &config, |_| false);

        let (mut constants, behaviour) = if has_config {
            (
                Constants::from_config(&config, modules),
                Behaviour::from_config(&config),
            )
        } else {
            let texts: Vec<&str> = files.iter().map(|file| file.text.as_str()).collect();
            (
                Constants::guess(modules, &texts),
                Behaviour::guess(&definitions),
            )
        };
        let behaviour = behaviour.map_err(|error| format!("{root}: {error}"))?;

        // The final configuration depends on the loaded spec, so the spec is loaded with a draft.
        let draft = config_text(&constants, &behaviour, &config);
        let spec = load_spec(&files, &draft).map_err(|error| error.render())?;
        constants.count_integer_nodes(&spec);

        let text = config_text(&constants, &behaviour, &config);

        let variables: Vec<String> = spec.variables().iter().map(ToString::to_string).collect();
        let state_names = definition_names(&spec, Level::State).chain(variables.clone());
        let mut finder = ActionFinder {
            definitions: &definitions,
            action_names: &definition_names(&spec, Level::Action).collect(),
            state_names: &state_names.collect(),
            nodes: constants.nodes.as_deref(),
            actions: Vec::new(),
            unnamed: Vec::new(),
        };
        if let Some(next) = behaviour.next(&definitions) {
            finder.find(next);
        }

        Ok(Outline {
            resizable_nodes: constants.resizable_nodes(),
            module: modules[loaded.root].name.name.to_string(),
            variables,
            actions: finder.actions,
            unnamed: finder.unnamed,
            nodes: constants.nodes,
            integer_nodes: constants.integer_nodes,
            node_count: constants.node_count,
            config: text,
            guessed: constants.guessed,
            files,
        })
    }

    /// Returns the actions with their names in generated code, which are in snake case.
    pub fn named_actions(&self) -> impl Iterator<Item = (String, &Action)> {
        let names = self.actions.iter().map(|action| action.name.as_str());
        distinct_names(names).into_iter().zip(&self.actions)
    }
}

/// The definition of a spec's behaviours.
enum Behaviour {
    /// The names of the initial predicate and the next-state relation.
    Relations(String, String),
    /// The name of a temporal formula, such as `Init /\ [][Next]_vars`.
    Formula(String),
}

impl Behaviour {
    fn from_config(config: &Config) -> Result<Behaviour, &'static str> {
        match (&config.specification, &config.init, &config.next) {
            (Some(formula), ..) => Ok(Behaviour::Formula(formula.name.to_string())),
            (None, Some(init), Some(next)) => Ok(Behaviour::Relations(
                init.name.to_string(),
                next.name.to_string(),
            )),
            _ => Err("the configuration has neither INIT and NEXT nor SPECIFICATION"),
        }
    }

    /// Looks for the usual names: `Init` and `Next`, or `Spec`.
    fn guess(definitions: &Definitions) -> Result<Behaviour, &'static str> {
        if definitions.get("Init").is_some() && definitions.get("Next").is_some() {
            return Ok(Behaviour::Relations("Init".to_owned(), "Next".to_owned()));
        }
        if definitions.get("Spec").is_some() {
            return Ok(Behaviour::Formula("Spec".to_owned()));
        }

        Err("the module defines neither `Init` and `Next` nor `Spec`\n\
             help: pass a configuration with INIT and NEXT, or with SPECIFICATION: \
             `--config FILE.cfg`")
    }

    /// Returns the next-state relation.
    fn next<'a>(&self, definitions: &'a Definitions) -> Option<&'a Expr> {
        match self {
            Behaviour::Relations(_, next) => Some(&definitions.get(next)?.body),
            Behaviour::Formula(formula) => next_state_action(&definitions.get(formula)?.body),
        }
    }
}

/// Returns the action `A` of a formula that contains `[][A]_v`.
fn next_state_action(expr: &Expr) -> Option<&Expr> {
    match &*expr.kind {
        ExprKind::And(parts) => parts.iter().find_map(next_state_action),
        // `[]` is an operator, so `[A]_v` is one of the arguments.
        ExprKind::Apply { args, .. } => args.iter().find_map(next_state_action),
        ExprKind::Square { action, .. } => Some(action),
        _ => None,
    }
}

/// Returns the configuration for fuzzing. It omits the statements that only a model checker uses:
/// constraints, symmetry, properties and the deadlock check.
fn config_text(constants: &Constants, behaviour: &Behaviour, config: &Config) -> String {
    let mut text = format!(
        "\\* The configuration for {} nodes.\n",
        constants.node_count
    );

    if !constants.lines.is_empty() {
        text += "CONSTANTS\n";
    }
    for line in &constants.lines {
        let (name, _) = line.split_once(' ').expect("a line has a name and a value");
        let note = if constants.guessed.iter().any(|guessed| guessed == name) {
            "  \\* TODO: check this value"
        } else {
            ""
        };
        text += &format!("  {line}{note}\n");
    }

    text += &match behaviour {
        Behaviour::Relations(init, next) => format!("INIT {init}\nNEXT {next}\n"),
        Behaviour::Formula(formula) => format!("SPECIFICATION {formula}\n"),
    };
    if let Some(view) = &config.view {
        text += &format!("VIEW {}\n", view.name);
    }
    for invariant in &config.invariants {
        text += &format!("INVARIANT {}\n", invariant.name);
    }
    text
}

/// Returns the files of all modules except the standard modules.
fn spec_files(modules: &[Module], sources: &SourceMap) -> Vec<SpecFile> {
    let mut files = Vec::new();
    for module in modules.iter().filter(|module| !module.standard) {
        let file = sources.file(module.span.file).expect("a module has a file");
        files.push(SpecFile {
            name: format!("{}.tla", module.name.name),
            path: file.path.clone(),
            text: file.text.clone(),
        });
    }
    files
}

fn load_spec(files: &[SpecFile], config: &str) -> Result<Spec, LoadError> {
    let mut all: Vec<(String, String)> = files
        .iter()
        .map(|file| (file.name.clone(), file.text.clone()))
        .collect();
    all.push(("Fuzz.cfg".to_owned(), config.to_owned()));

    let root = files.last().expect("a spec has a root module");
    Spec::load(&Memory::new(all), &root.name, "Fuzz.cfg")
}

/// Returns the names of all definitions of a level.
fn definition_names(spec: &Spec, level: Level) -> impl Iterator<Item = String> {
    let definitions = spec.definitions().into_iter();
    definitions
        .filter(move |def| def.level == level)
        .map(|def| def.name.to_string())
}

fn read_config(name: &str, text: &str, sources: &mut SourceMap) -> Result<Config, String> {
    let file = sources.add(name.as_ref(), text.to_owned());
    parse_config(file, text).map_err(|diagnostic| diagnostic.render(sources))
}
