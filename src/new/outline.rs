//! Reads a spec: its actions, variables and constants, and a configuration for fuzzing.

use std::path::PathBuf;

use modelfuzz_tla::ast::{Expr, ExprKind, Module};
use modelfuzz_tla::cfg::{Config, parse_config};
use modelfuzz_tla::level::Level;
use modelfuzz_tla::loader::{LoadedModules, Loader, Memory, load_modules};
use modelfuzz_tla::source::SourceMap;
use modelfuzz_tla::{Definition, Definitions, LoadError, Spec};

use super::actions::{Action, ActionFinder};
use super::constants::Constants;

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
    /// The name of the view that the mapping module must define. `None` if the spec has a view.
    pub view: Option<&'static str>,
}

impl Outline {
    /// Reads a spec. `root` is the file name of its root module, and `config` the name and text of a configuration for TLC.
    ///
    /// # Errors
    ///
    /// Returns the errors in the spec or the configuration, as a message for the user.
    pub fn read(
        loader: &dyn Loader,
        root: &str,
        config: Option<(&str, &str)>,
    ) -> Result<Outline, String> {
        let loaded = load_modules(loader, root);
        let LoadedModules {
            mut sources,
            modules,
            ..
        } = loaded.map_err(|(sources, diagnostics)| {
            LoadError {
                sources,
                diagnostics,
            }
            .render()
        })?;
        let config = config
            .map(|(name, text)| read_config(name, text, &mut sources))
            .transpose()?;
        let files = files(&modules, &sources);
        let texts: Vec<&str> = files.iter().map(|file| file.text.as_str()).collect();
        let none = Config::default();
        let definitions = Definitions::new(&modules, config.as_ref().unwrap_or(&none), |_| false);
        let mut constants = match &config {
            Some(config) => Constants::from_config(config, &modules),
            None => Constants::guess(&modules, &texts),
        };
        let behaviour =
            behaviour(config.as_ref(), &definitions).map_err(|error| format!("{root}: {error}"))?;
        let spec = spec(
            &files,
            &config_text(&constants, &behaviour, config.as_ref()),
        );
        let spec = spec.map_err(|error| error.render())?;
        constants.count_integer_nodes(&spec);
        let mut text = config_text(&constants, &behaviour, config.as_ref());
        let view = view(&spec).filter(|_| config.is_none_or(|config| config.view.is_none()));
        text += &view.map_or(String::new(), |view| format!("VIEW {view}\n"));
        let action_names = definition_names(&spec, Level::Action).collect();
        let variables: Vec<String> = spec.variables().iter().map(ToString::to_string).collect();
        let state_names = definition_names(&spec, Level::State)
            .chain(variables.iter().cloned())
            .collect();
        let mut finder = ActionFinder {
            definitions: &definitions,
            action_names: &action_names,
            state_names: &state_names,
            nodes: constants.nodes.as_deref(),
            actions: Vec::new(),
            unnamed: Vec::new(),
        };
        behaviour
            .next(&definitions)
            .into_iter()
            .for_each(|next| finder.find(next));
        let (actions, unnamed) = (finder.actions, finder.unnamed);
        Ok(Outline {
            resizable_nodes: constants.resizable_nodes(),
            module: modules
                .last()
                .map(|root| root.name.name.to_string())
                .unwrap_or_default(),
            variables,
            actions,
            unnamed,
            nodes: constants.nodes,
            integer_nodes: constants.integer_nodes,
            node_count: constants.node_count,
            config: text,
            guessed: constants.guessed,
            view: view.filter(|view| !defines(&spec, view)),
            files,
        })
    }
}

/// Selects the view for a configuration without one: the operator `View` of the spec, or an unused name that the mapping
/// module will define.
fn view(spec: &Spec) -> Option<&'static str> {
    let is_view = |one: &Definition| {
        &*one.name == "View" && one.params.is_empty() && one.level == Level::State
    };
    let taken = |name: &str| {
        defines(spec, name)
            || spec
                .variables()
                .iter()
                .any(|variable| variable.to_string() == name)
    };
    match spec.definitions().iter().any(is_view) {
        true => Some("View"),
        false => ["View", "EventsView", "FuzzView"]
            .into_iter()
            .find(|name| !taken(name)),
    }
}

fn defines(spec: &Spec, name: &str) -> bool {
    spec.definitions().iter().any(|one| &*one.name == name) || spec.constant(name).is_some()
}

/// The definition of a spec's behaviours.
enum Behaviour {
    /// The names of the initial predicate and the next-state relation.
    Relations(String, String),
    /// The name of a temporal formula, such as `Init /\ [][Next]_vars`.
    Formula(String),
}

impl Behaviour {
    /// Returns the next-state relation.
    fn next<'a>(&self, definitions: &'a Definitions) -> Option<&'a Expr> {
        match self {
            Behaviour::Relations(_, next) => definitions.get(next.as_str()).map(|next| &next.body),
            Behaviour::Formula(formula) => definitions
                .get(formula.as_str())
                .and_then(|formula| boxed(&formula.body)),
        }
    }
}

/// Returns the action `A` of a formula that contains `[][A]_v`.
fn boxed(expr: &Expr) -> Option<&Expr> {
    match &*expr.kind {
        ExprKind::And(parts) => parts.iter().find_map(boxed),
        ExprKind::Apply { args, .. } => args.iter().find_map(boxed),
        ExprKind::Square { action, .. } => Some(action),
        _ => None,
    }
}

/// Finds the definition of the behaviours: the one in the configuration, or else `Init` and `Next`, or `Spec`.
fn behaviour(config: Option<&Config>, definitions: &Definitions) -> Result<Behaviour, String> {
    if let Some(config) = config {
        return match (&config.specification, &config.init, &config.next) {
            (Some(formula), ..) => Ok(Behaviour::Formula(formula.name.to_string())),
            (None, Some(init), Some(next)) => Ok(Behaviour::Relations(
                init.name.to_string(),
                next.name.to_string(),
            )),
            _ => Err("the configuration has neither INIT and NEXT nor SPECIFICATION".to_owned()),
        };
    }
    let has = |name: &str| definitions.get(name).is_some();
    if has("Init") && has("Next") {
        return Ok(Behaviour::Relations("Init".to_owned(), "Next".to_owned()));
    }
    match has("Spec") {
        true => Ok(Behaviour::Formula("Spec".to_owned())),
        false => Err("the module defines neither `Init` and `Next` nor `Spec`\n\
             help: pass a configuration with INIT and NEXT, or with SPECIFICATION: `--config FILE.cfg`"
            .to_owned()),
    }
}

/// Returns the configuration for fuzzing. It omits the statements that only a model checker uses: constraints, symmetry,
/// properties and the deadlock check.
fn config_text(constants: &Constants, behaviour: &Behaviour, config: Option<&Config>) -> String {
    let mut text = format!(
        "\\* The configuration for {} nodes.\n",
        constants.node_count
    );
    if !constants.lines.is_empty() {
        text += "CONSTANTS\n";
    }
    for line in &constants.lines {
        let name = line.split(' ').next().unwrap_or_default();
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
    let Some(config) = config else { return text };
    config
        .view
        .iter()
        .for_each(|view| text += &format!("VIEW {}\n", view.name));
    config
        .invariants
        .iter()
        .for_each(|invariant| text += &format!("INVARIANT {}\n", invariant.name));
    text
}

/// Returns the files of all modules except the standard modules.
fn files(modules: &[Module], sources: &SourceMap) -> Vec<SpecFile> {
    let file = |module: &Module| {
        let file = sources.file(module.span.file)?;
        let name = format!("{}.tla", module.name.name);
        Some(SpecFile {
            name,
            path: file.path.clone(),
            text: file.text.clone(),
        })
    };
    modules
        .iter()
        .filter(|module| !module.standard)
        .filter_map(file)
        .collect()
}

fn spec(files: &[SpecFile], config: &str) -> Result<Spec, LoadError> {
    let root = files
        .last()
        .map(|file| file.name.clone())
        .unwrap_or_default();
    let mut all: Vec<(String, String)> = files
        .iter()
        .map(|file| (file.name.clone(), file.text.clone()))
        .collect();
    all.push(("Fuzz.cfg".to_owned(), config.to_owned()));
    Spec::load(&Memory::new(all), &root, "Fuzz.cfg")
}

/// Returns the names of all definitions of a level.
fn definition_names(spec: &Spec, level: Level) -> impl Iterator<Item = String> {
    let definitions = spec.definitions().into_iter();
    definitions
        .filter(move |one| one.level == level)
        .map(|one| one.name.to_string())
}

fn read_config(name: &str, text: &str, sources: &mut SourceMap) -> Result<Config, String> {
    let file = sources.add(name.as_ref(), text.to_owned());
    parse_config(file, text).map_err(|diagnostic| diagnostic.render(sources))
}
