//! A spec with a configuration that may still change.

use modelfuzz_core::SpecFiles;
use modelfuzz_spec::{LoadError, Spec};
use modelfuzz_tla::ast::Ident;
use modelfuzz_tla::cfg::Config;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::level::Level;
use modelfuzz_tla::loader::Memory;
use modelfuzz_tla::{Evaluator, Limits, State};

use super::SpecFile;
use crate::new::constants::config_text;

/// The file name of the fuzzing configuration.
const CONFIG: &str = "Fuzz.cfg";

/// The number of definitions to try as the next-state relation of a `SPECIFICATION`.
const MAX_RELATIONS: usize = 5;

/// A spec with a configuration that may still change.
#[derive(Clone)]
pub struct Draft<'a> {
    /// The root module's name.
    pub module: &'a str,
    /// The name of the generated module that extends it.
    pub mapping_module: String,
    pub files: &'a [SpecFile],
    pub config: Config,
}

/// The reason why a configuration is not usable.
#[derive(Debug)]
pub struct Obstacle {
    /// The number of checks that have passed.
    pub progress: usize,
    /// The text of the assumption that does not hold, if any.
    pub assumption: Option<String>,
    /// The error for the user.
    pub message: String,
}

impl Draft<'_> {
    /// Returns the files of a target with this mapping module and this configuration.
    pub fn target_files(&self, mapping: &str, config: &str) -> SpecFiles {
        let root = format!("{}.tla", self.mapping_module);
        let files = self.files.iter().map(|file| (&*file.name, &*file.text));
        SpecFiles::new(files.chain([(&*root, mapping)]), &root, (CONFIG, config))
    }

    /// Loads the spec through an empty mapping module, so that only names available to a mapping
    /// module are visible. This excludes `LOCAL` definitions.
    pub fn load(&self) -> Result<Spec, LoadError> {
        self.load_with("")
    }

    /// Loads the spec through a mapping module with these definitions.
    pub fn load_with(&self, definitions: &str) -> Result<Spec, LoadError> {
        let (module, name) = (self.module, &self.mapping_module);
        let mapping = format!("---- MODULE {name} ----\nEXTENDS {module}\n{definitions}\n====\n");

        let target = self.target_files(&mapping, &config_text(&self.config, &[]));
        Spec::load(&Memory::new(target.files), &target.root, &target.config)
    }

    /// Removes the properties that a target could not load, and returns a note for each.
    pub fn omit_unsupported_properties(&mut self, spec: &Spec) -> Vec<String> {
        let properties = &mut self.config.properties;

        let mut notes = Vec::new();
        for part in &spec.properties().liveness {
            let name = &part.name.name;
            if let Err(error) = &part.formula
                && let Some(index) = properties.iter().position(|known| known.name == *name)
            {
                properties.remove(index);
                notes.push(format!("Fuzz.cfg omits PROPERTY {name}: {}", error.message));
            }
        }
        notes
    }

    /// If a target could not compile the fairness conditions, which `check` needs only for liveness,
    /// removes them together with the liveness properties. In that case, reloads `spec` and returns a note.
    pub fn omit_unsupported_fairness(&mut self, spec: &mut Spec) -> Option<String> {
        let specification = self.config.specification.clone()?.name;
        let error = spec.requirements().err()?;

        let mut unfair = self.clone();
        let config = &mut unfair.config;
        config.specification = None;
        let init = spec.initial_predicate()?;
        let init = spec.definition(init.strip_prefix('(')?.strip_suffix(')')?)?;
        config.init = Some(Ident::new(&init.name));

        let liveness = &spec.properties().liveness;
        let is_live = |name: &mut Ident| liveness.iter().any(|part| part.name.name == name.name);
        let mut omitted = format!("the fairness conditions of {specification}");
        for property in config.properties.extract_if(.., is_live) {
            omitted += &format!(" and PROPERTY {}", property.name);
        }

        // The next-state relation is defined after the actions that it lists.
        let used = spec.uses(&specification);
        let mut relations = spec.definitions();
        relations.retain(|it| {
            it.level == Level::Action && it.params.is_empty() && used.contains(&it.name)
        });
        for relation in relations.iter().rev().take(MAX_RELATIONS) {
            unfair.config.next = Some(Ident::new(&relation.name));
            if let Ok(other) = unfair.load()
                && other.hash_next_actions() == spec.hash_next_actions()
            {
                (*self, *spec) = (unfair, other);
                return Some(format!(
                    "Fuzz.cfg omits {omitted}, which a target cannot check: {}",
                    error.message
                ));
            }
        }
        None
    }

    /// Checks that the spec loads, that all assumptions hold, and that there is an initial state.
    pub fn first_obstacle(&self) -> Option<Obstacle> {
        let obstacle = |progress, message| Obstacle {
            progress,
            assumption: None,
            message,
        };

        let spec = match self.load() {
            Ok(spec) => spec,
            Err(error) => return Some(obstacle(0, error.to_string())),
        };
        let sources = spec.sources();
        let mut evaluator = Evaluator::with_limits(&spec, trial_limits());

        // Assumptions may set up registers for the model checker.
        evaluator.set_progress(Default::default());

        let mut progress = 1;
        for (_, assumption) in spec.assumptions() {
            let (place, _) = spec.expression_place(*assumption);
            let error = match evaluator.holds(&spec, *assumption, &State::new(Vec::new())) {
                Ok(true) => {
                    progress += 1;
                    continue;
                }
                // Only the first line is underlined, and its conjunct may well be true.
                Ok(false) if sources.text(place).contains('\n') => {
                    Diagnostic::new(place, "the assumption that starts here is false")
                }
                Ok(false) => Diagnostic::new(place, "this assumption is false"),
                Err(error) => error.to_diagnostic(),
            };

            return Some(Obstacle {
                assumption: Some(sources.text(place).to_owned()),
                ..obstacle(progress, error.describe(sources))
            });
        }

        let mut has_state = false;
        let result = evaluator.visit_initial_states(&spec, &mut |_| {
            has_state = true;
            false
        });
        match result {
            Err(error) => Some(obstacle(progress, error.to_diagnostic().describe(sources))),
            Ok(_) if !has_state => Some(obstacle(progress, NO_INITIAL_STATE.to_owned())),
            Ok(_) => None,
        }
    }
}

/// Returns the limits for trying a configuration, which happens hundreds of times.
fn trial_limits() -> Limits {
    Limits {
        steps: 500_000,
        elements: 100_000,
        ..Limits::default()
    }
}

const NO_INITIAL_STATE: &str = "no state satisfies the initial predicate\n";
