//! Reads a spec: its actions, variables and constants, and a fuzzing configuration.

mod bounds;
mod draft;
mod guess;
mod node_set;
mod nodes;
#[cfg(test)]
pub mod tests;
mod usage;

use std::path::{Path, PathBuf};

use modelfuzz_bridge::node_value;
use modelfuzz_commands::spec_source::{
    SpecSource, check_default_config, check_libraries, default_config, read_quint,
};
use modelfuzz_conformance::Model;
use modelfuzz_core::{Options, SpecFiles};
use modelfuzz_mismatch::Mismatches;
use modelfuzz_quint::QuintSpec;
use modelfuzz_runner::{CommandError, directory, name, not_there, regular};
use modelfuzz_spec::{Declarations, LoadError, Spec};
use modelfuzz_tla::ast::Module;
use modelfuzz_tla::cfg::{Config, embedded_config, parse_config};
use modelfuzz_tla::level::Level;
use modelfuzz_tla::loader::{Directories, Loader, Memory, load_modules};
use modelfuzz_tla::source::SourceMap;
use modelfuzz_tla::{Evaluator, State};

use super::actions::{Action, Events};
use super::constants::{config_text, omission_note};
use super::mapping;
use super::names::distinct_names;
use super::state::{StateOutline, omit_faulty_messages};
use draft::Draft;
use node_set::NodeSet;
pub use node_set::{NO_NODES, option as node_set_option};
pub use nodes::Nodes;
use nodes::{DEFAULT_NODES, node_name};
use usage::Usages;

/// The maximum number of initial states. A target keeps all of them in memory.
const MAX_INITIAL_STATES: usize = 1_000_000;

/// The start of the line in which `Fuzz.cfg` records `--node-set` for later runs.
pub const NODE_SET_COMMENT: &str = r"\* Generated with --node-set=";

/// What a target's nodes report to the spec.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reporting {
    /// Their state, from which modelfuzz infers the steps.
    State,
    /// One event per step.
    Events,
}

/// The user's choices for a target.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    pub reporting: Reporting,
    /// A TLA+ expression for the set of nodes, unless modelfuzz should find it.
    pub node_set: Option<&'a str>,
}

/// A module's source file.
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
    /// The root module's name.
    pub module: String,
    /// The spec's files. The root module is the last one.
    pub files: Vec<SpecFile>,
    /// The name of the generated module that extends the spec, such as `LockEvents`.
    pub mapping_module: String,
    /// The guesses for [`Reporting::State`], or `None` if the nodes report events.
    pub state: Option<StateOutline>,
    /// The actions, in the order of the next-state relation.
    pub actions: Vec<Action>,
    /// The steps of the next-state relation that have no event, shortened.
    pub unnamed: Vec<String>,
    /// The name or the expression of the set of nodes, if any.
    pub nodes: Option<String>,
    /// The other values of `--node-set` that might be right.
    pub other_node_sets: Vec<String>,
    /// The part of the mapping module that assigns values to the nodes, such as `n1 == 1`.
    pub node_definitions: String,
    pub node_count: u8,
    /// Whether the spec allows both three and five nodes.
    pub has_two_sizes: bool,
    /// The constant that the `--nodes` option can change, if any.
    pub resizable_nodes: Option<String>,
    /// The fuzzing configuration.
    pub config: String,
    /// The constants whose values in the configuration are guesses.
    pub guessed: Vec<String>,
    /// Bounds that may exist only to keep the model finite, such as `MaxTerm = 3`.
    pub bounds: Vec<String>,
    /// Whether the next-state relation includes a `Crash` operator.
    pub has_crash: bool,
    /// The path and contents of the user's configuration, if it is a separate file.
    pub source_config: Option<(PathBuf, String)>,
    /// The Quint files from which a module was translated.
    pub quint_files: Vec<PathBuf>,
    /// A hash of the next-state relation from which the event operators were derived.
    pub next_hash: u64,
    /// Additional notes for the user, without the `note: ` prefix.
    pub notes: Vec<String>,
}

impl Outline {
    /// Reads a spec and its configuration from the same places as `check`. If there is no
    /// configuration, the values of the constants are guessed.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be read. See also [`Outline::read`].
    pub fn from_files(
        spec: &Path,
        config: Option<&Path>,
        libraries: &[PathBuf],
        request: Request,
    ) -> Result<Outline, CommandError> {
        regular(spec)?;
        if config.is_none() {
            check_default_config(spec)?;
        }

        if let Some(quint) = read_quint(spec, config, libraries)? {
            return Outline::from_quint(quint, request).map_err(CommandError::usage);
        }

        let path = config.map_or_else(|| default_config(spec), Path::to_owned);
        if config.is_none() && !path.exists() {
            check_libraries(libraries)?;
            let loader = Directories::new([&[directory(spec)], libraries].concat());
            return Outline::read(&loader, &name(spec), None, request).map_err(CommandError::usage);
        }

        let source = SpecSource::new(spec, config, libraries)?;
        let (_, text) = source
            .loader
            .load(&source.config)
            .ok_or_else(|| not_there(&path))?
            .map_err(|error| CommandError::usage(error.to_string()))?;

        let config = Some((&*path.to_string_lossy(), &*text));
        let mut outline = Outline::read(&*source.loader, &source.root, config, request)
            .map_err(CommandError::usage)?;

        if path != spec {
            outline.source_config = Some((path, text.to_string()));
        }
        Ok(outline)
    }

    fn from_quint(quint: QuintSpec, request: Request) -> Result<Outline, String> {
        let config = quint.load(&quint.config).and_then(Result::ok);
        let (path, text) = config.expect("a translation has a configuration");

        let config = Some((&*path.to_string_lossy(), &*text));
        let mut outline = Outline::read(&quint, &quint.root, config, request)?;

        outline.quint_files = quint.sources;
        outline.source_config = quint.own_config;
        outline.notes.extend(quint.warning);
        Ok(outline)
    }

    /// Reads a spec. `root` is the root module's file name, and `config` the name and contents of a
    /// TLC configuration.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if the spec or the configuration has errors, if the spec has
    /// no action, or if a target could not load the generated files.
    pub fn read(
        loader: &dyn Loader,
        root: &str,
        config: Option<(&str, &str)>,
        request: Request,
    ) -> Result<Outline, String> {
        let reporting = request.reporting;
        let render = |sources, diagnostics| {
            let error = LoadError {
                sources,
                diagnostics,
            };
            error.to_string()
        };
        let mut loaded = load_modules(loader, root)
            .map_err(|(sources, diagnostics)| render(sources, diagnostics))?;
        let declarations = Declarations::of(&loaded.modules)
            .map_err(|diagnostics| render(loaded.sources.clone(), diagnostics))?;

        let files = spec_files(&loaded.modules, &loaded.sources);
        let module = &loaded.modules[loaded.root].name.name;
        let mut draft = Draft {
            module,
            mapping_module: match reporting {
                Reporting::State => format!("{module}Fuzz"),
                Reporting::Events => format!("{module}Events"),
            },
            files: &files,
            config: Config::default(),
        };

        let usages = Usages::find(&loaded.modules);
        let mut guessed = Vec::new();
        if let Some((name, text)) = config {
            draft.config = read_config(name, text, &mut loaded.sources)?;
            guess::override_choices(&mut draft.config, &declarations);
        } else {
            guessed = guess_config(&mut draft, &declarations, &usages, request.node_set)?;
        }

        let spec = draft.load().map_err(|error| {
            // Prefer an error in the user's own configuration, whose location is more useful than
            // one in the draft.
            let own = config.and_then(|config| config_error(&files, config));
            own.unwrap_or(error).to_string()
        })?;
        if spec.next().is_none() || spec.init().is_none() || spec.variables().is_empty() {
            return Err(no_behaviour(&spec, root));
        }

        // A target rejects values that have no effect, but TLC accepts them.
        draft.config.assignments.retain(|assignment| {
            assignment.module.is_some() || spec.has_name(&assignment.name.name)
        });

        let mut omitted = draft.omit_unsupported_properties(&spec);

        let node_set = match request.node_set {
            Some(expression) => NodeSet::given(&draft, expression)?,
            None => NodeSet::find(spec, &declarations, &usages)?,
        };
        let nodes = Nodes::adopt(&mut draft, node_set);
        let mut spec = draft.load().map_err(|error| error.to_string())?;
        omitted.extend(draft.omit_unsupported_fairness(&mut spec));

        let mut outline = Outline::of(&draft, &spec, &nodes, guessed, reporting);
        if outline.actions.is_empty() {
            return Err(no_action(&outline, root));
        }

        if let Some(expression) = request.node_set {
            outline.config += &format!("{NODE_SET_COMMENT}{expression}\n");
        }
        outline.notes.extend(omitted);
        outline.notes.extend(omission_note(&draft.config));

        if reporting == Reporting::State {
            omit_faulty_messages(&mut spec);
        }
        let initial = initial_states(&spec, root)?;
        if reporting == Reporting::State {
            let state = StateOutline::guess(&mut spec, &initial, &nodes.values);
            outline.state = Some(state.map_err(|error| error.describe(spec.sources()))?);
        }

        let files = draft.target_files(&mapping::module(&outline), &outline.config);
        let result = match ambiguity_note(&initial) {
            // A model would take seconds to store all initial states.
            Some(note) => {
                outline.notes.push(note);
                let spec = Spec::load(&Memory::new(files.files), &files.root, &files.config);
                spec.map(|spec| outline.check(&spec, &nodes))
            }
            None => (outline.load_model(&files)).map(|model| outline.check(model.spec(), &nodes)),
        };
        result.map_err(|error| {
            let module = &outline.mapping_module;
            format!(
                "{error}note: the target would be unable to load {module}.tla and Fuzz.cfg, so \
                 nothing was written"
            )
        })?;
        Ok(outline)
    }

    /// Returns the lines of a target that list its cluster sizes, if it has several.
    pub fn sizes(&self) -> &'static str {
        if self.has_two_sizes {
            "    // Each schedule runs with one of these numbers of nodes.\n    \
             let simulation = simulation.sizes([3, 5]);\n"
        } else {
            ""
        }
    }

    /// Describes a spec whose configuration is final.
    fn of(
        draft: &Draft,
        spec: &Spec,
        nodes: &Nodes,
        guessed: Vec<String>,
        reporting: Reporting,
    ) -> Outline {
        let events = Events::of(spec, nodes);

        let mut notes = Vec::from_iter(nodes.note.clone());
        if reporting == Reporting::Events {
            notes.extend(events.notes);
        }

        let node_count = match nodes.values.len() {
            0 => DEFAULT_NODES,
            count => count,
        };
        let constants = config_text(&draft.config, &guessed);
        let plural = if node_count == 1 { "" } else { "s" };

        Outline {
            module: draft.module.to_owned(),
            files: draft.files.to_vec(),
            mapping_module: draft.mapping_module.clone(),
            state: None,
            bounds: bounds::find(spec, &events.actions, nodes),
            has_crash: has_crash(spec, &events.actions),
            actions: events.actions,
            unnamed: events.unnamed,
            nodes: nodes.name.clone(),
            other_node_sets: nodes.others.clone(),
            node_definitions: nodes.definitions(spec),
            node_count: u8::try_from(node_count).expect("a cluster has few nodes"),
            has_two_sizes: nodes.has_two_sizes,
            resizable_nodes: nodes.name.clone().filter(|_| nodes.is_resizable),
            config: format!("\\* The configuration for {node_count} node{plural}.\n{constants}"),
            guessed,
            source_config: None,
            quint_files: Vec::new(),
            next_hash: 0,
            notes,
        }
    }

    /// Loads the generated module and configuration in the same way as a target.
    fn load_model(&self, files: &SpecFiles) -> Result<Model, LoadError> {
        let matching = self.state.as_ref().map(StateOutline::matching);
        Model::load_with(
            files,
            &[],
            &Options::default(),
            &Mismatches,
            &matching.unwrap_or_default(),
            Default::default(),
        )
    }

    /// Records the actions of the generated module, and checks its names for the nodes.
    fn check(&mut self, spec: &Spec, nodes: &Nodes) {
        self.next_hash = spec.hash_next_actions();

        for (index, value) in nodes.values.iter().enumerate() {
            if !node_value(index, spec).is_ok_and(|found| found == *value) {
                let name = node_name(index);
                self.notes.push(format!(
                    "modelfuzz calls a node {name}, but `{name}` means something else in the \
                     spec\n\
                     help: rename `{name}` in the spec"
                ));
            }
        }
    }

    /// Returns the actions with their names in generated code, which are in snake case.
    pub fn named_actions(&self) -> impl Iterator<Item = (String, &Action)> {
        let names = self.actions.iter().map(|action| action.name.as_str());
        distinct_names(names).into_iter().zip(&self.actions)
    }
}

/// Guesses a configuration for a spec that has none. Returns the constants whose values were
/// guessed.
fn guess_config(
    draft: &mut Draft,
    declarations: &Declarations,
    usages: &Usages,
    node_set: Option<&str>,
) -> Result<Vec<String>, String> {
    let module = draft.module;
    draft.config = guess::behaviour(declarations).ok_or_else(|| {
        format!(
            "{module}.tla: the module defines neither `Init` and `Next` nor `Spec`\n\
             help: pass a configuration with INIT and NEXT, or with SPECIFICATION: \
             `--config FILE.cfg`"
        )
    })?;

    let nodes = match node_set {
        Some(given) => Some(given.to_owned()),
        None => guess::node_set(draft, declarations, usages)?,
    };
    guess::constants(draft, declarations, usages, nodes.as_deref()).map_err(|obstacle| {
        format!(
            "{}help: modelfuzz could not guess a configuration; \
             write {module}.cfg with the right values, starting from this guess:\n\n{}",
            obstacle.message,
            config_text(&draft.config, &[]).trim_end()
        )
    })
}

/// Checks that a target can compute and store all initial states. Returns at most one more than
/// the model can track.
fn initial_states(spec: &Spec, root: &str) -> Result<Vec<State>, String> {
    let help = "help: pass a configuration whose INIT is the state in which your system starts: \
                `--config FILE.cfg`";
    let followed = Options::default().frontier;

    let mut count = 0;
    let mut distinct = Vec::new();
    let result = Evaluator::new(spec).visit_initial_states(spec, &mut |state| {
        if distinct.len() <= followed && !distinct.contains(&state) {
            distinct.push(state);
        }
        count += 1;
        count <= MAX_INITIAL_STATES
    });

    if let Err(error) = result {
        let error = error.to_diagnostic().describe(spec.sources());
        return Err(format!("{error}{help}"));
    }
    if count == 0 {
        return Err(format!(
            "{root}: no state satisfies the initial predicate\n{help}"
        ));
    }
    if count > MAX_INITIAL_STATES {
        return Err(format!(
            "{root}: the spec has more than {MAX_INITIAL_STATES} initial states\n{help}"
        ));
    }

    Ok(distinct)
}

/// Returns a note if there are more initial states than a model follows at once.
fn ambiguity_note(initial: &[State]) -> Option<String> {
    let followed = Options::default().frontier;
    if initial.len() <= followed {
        return None;
    }

    Some(format!(
        "the spec has more than {followed} initial states, so a target may start slowly, and be \
         unable to follow all that remain possible\n\
         help: define the state in which your system starts, and use it as INIT in Fuzz.cfg"
    ))
}

/// Returns any errors from loading the spec with the user's configuration.
fn config_error(files: &[SpecFile], (name, text): (&str, &str)) -> Option<LoadError> {
    let modules = files.iter().map(|file| (&*file.name, &*file.text));
    let all = modules.chain([(name, text)]);
    let loader = Memory::new(all.map(|(name, text)| (name.into(), text.into())).collect());

    let root = files.last().expect("a spec has a root module");
    Spec::load(&loader, &root.name, name).err()
}

fn no_behaviour(spec: &Spec, root: &str) -> String {
    if spec.variables().is_empty() {
        return format!(
            "{root}: the spec has no action, because it has no variables\n\
             help: pass a spec that describes the steps of your system"
        );
    }

    format!(
        "{root}: the spec has no action, because the configuration names neither INIT and NEXT \
         nor a SPECIFICATION\n\
         help: add `INIT Init` and `NEXT Next` to the configuration"
    )
}

fn no_action(outline: &Outline, root: &str) -> String {
    let reason = match outline.unnamed.first() {
        Some(step) => format!("a mapping module cannot refer to the step `{step}`"),
        None => "its next-state relation changes no variable".to_owned(),
    };

    format!(
        "{root}: the spec has no action, because {reason}\n\
         help: define an operator for each kind of step, and list the operators: `Next == A \\/ B`"
    )
}

/// Returns whether the next-state relation includes a `Crash` operator, which may comprise several
/// actions.
fn has_crash(spec: &Spec, actions: &[Action]) -> bool {
    if actions.iter().any(|action| action.event == "Crash") {
        return true;
    }

    let config = spec.config();
    let mut relation = config.next.iter().chain(&config.specification);
    let crash = spec.definition("Crash");
    crash.is_some_and(|crash| crash.level == Level::Action)
        && relation.any(|relation| spec.uses(&relation.name).contains("Crash"))
}

/// Returns the files of all modules except the standard modules.
fn spec_files(modules: &[Module], sources: &SourceMap) -> Vec<SpecFile> {
    let mut files: Vec<SpecFile> = Vec::new();
    for module in modules.iter().filter(|module| !module.standard) {
        let file = sources.file(module.span.file).expect("a module has a file");

        // A file may contain several modules. The one it is named after is loaded last.
        files.retain(|known| known.path != file.path);
        files.push(SpecFile {
            name: format!("{}.tla", module.name.name),
            path: file.path.clone(),
            text: file.text.clone(),
        });
    }
    files
}

/// Parses a configuration file, or a configuration embedded in a module's file.
fn read_config(name: &str, text: &str, sources: &mut SourceMap) -> Result<Config, String> {
    let path = Path::new(name);
    let file = sources.add(path, text.to_owned());

    let mut text = text.to_owned();
    if path.extension().is_some_and(|extension| extension == "tla") {
        let module = path.file_stem().unwrap_or_default().to_string_lossy();
        text = embedded_config(&text, &module)
            .ok_or_else(|| format!("`{name}` contains no configuration"))?;
    }
    parse_config(file, &text).map_err(|diagnostic| diagnostic.describe(sources))
}
