//! A target's settings, and how schedule files record them.

use std::path::Path;

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::system::System;
use modelfuzz_core::{Options, Target};
use modelfuzz_engine::directed::Direction;
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::verdict::Scope;
use modelfuzz_report::ReproFile;
use modelfuzz_spec::Spec;
use modelfuzz_spec::counterexample::violated_invariant;
use modelfuzz_tla::loader::Memory;

/// A target's execution and coverage settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Execution options.
    pub options: Options,
    /// The coverage that guides the search.
    pub coverage: CoverageSource,
    /// What the search should reach.
    pub direction: Direction,
}

impl Settings {
    /// Returns the target's default settings.
    pub fn defaults(target: &dyn Target) -> Settings {
        Settings {
            options: target.defaults(),
            coverage: CoverageSource::default(),
            direction: Direction::default(),
        }
    }

    /// Makes the search follow an ITF trace or a TLC counterexample. Unless the trace is only the way to a goal, the
    /// invariant that it violates is checked too, if the spec defines it.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, or is not UTF-8.
    pub fn follow(&mut self, target: &dyn Target, path: &Path) -> Result<(), String> {
        let name = path.display().to_string();
        let text = std::fs::read_to_string(path)
            .map_err(|error| format!("cannot read {name}: {error}"))?;
        let text = text.trim_start_matches('\u{feff}');

        // An invalid spec is reported when the system starts.
        if self.direction.goal.is_none()
            && self.options.invariant.is_none()
            && let Some(invariant) = violated_invariant(text)
            && let Ok(files) = target.spec(&self.options)
            && let Ok(spec) = Spec::load(&Memory::new(files.files), &files.root, &files.config)
            && spec.definition(&invariant).is_some()
            && !spec.invariants().iter().any(|(it, _)| **it == *invariant)
        {
            self.options.invariant = Some(invariant);
        }

        self.direction.trace = Some((name, text.to_owned()));
        Ok(())
    }

    /// Returns what a search with these settings promises to check. One that follows a trace ends with it.
    pub fn scope(&self) -> Scope {
        match self.direction.trace {
            Some(_) => Scope::Sample,
            None => Scope::Search,
        }
    }

    /// Returns the options that differ from the defaults, as arguments such as `--nodes=5`.
    pub fn to_args(&self, target: &dyn Target) -> Vec<String> {
        let defaults = Settings::defaults(target).all_args();
        let mut args = self.all_args();
        args.retain(|arg| !defaults.contains(arg));
        args
    }

    /// Returns the arguments that `replay` and `minimize` need to reproduce an execution.
    pub fn replay_args(&self, target: &dyn Target) -> Vec<String> {
        let mut settings = self.clone();
        let defaults = Settings::defaults(target);
        settings.options.view = defaults.options.view;
        settings.options.symmetry = defaults.options.symmetry;
        settings.file_args(target)
    }

    /// Returns the arguments to record in a text schedule. These include `--view` and `--symmetry`,
    /// which affect its state hashes.
    pub fn file_args(&self, target: &dyn Target) -> Vec<String> {
        let mut settings = self.clone();
        settings.coverage = CoverageSource::default();
        settings.direction = Direction::default();

        for option in target.description().options {
            if option.is_filter {
                settings.options.extra.remove(option.name);
            }
        }
        settings.to_args(target)
    }

    /// Returns settings whose choice limit is high enough for a schedule.
    pub fn allowing(&self, schedule: &Schedule) -> Settings {
        let mut settings = self.clone();
        if schedule.0.len() > self.options.max_choices {
            settings.options.ask_for_choices(schedule.0.len());
        }
        settings
    }

    /// Returns a text file with the target, the options and the operations, but without choices.
    pub fn template(&self, target: &dyn Target) -> ReproFile {
        let mut file = ReproFile::new(target, &self.options, &Schedule::default());
        file.options = self.file_args(target);
        file
    }

    /// Returns the text file for a schedule that runs in this runner's system.
    pub fn repro_file(&self, runner: &mut Runner<'_>, schedule: &Schedule) -> ReproFile {
        let nodes = runner.nodes_for(&schedule.0);
        let options = self.options.with_size(nodes);

        let mut file = ReproFile::new(runner.target(), &options, schedule);
        (file.options, file.nodes) = (self.file_args(runner.target()), Some(nodes.to_string()));
        let system = runner.execution_mut().system_mut();
        file.with_dependencies(&dependencies(system))
    }

    /// Returns all settings as sorted arguments.
    fn all_args(&self) -> Vec<String> {
        let options = &self.options;
        let mut args = vec![
            format!("--oracles={}", options.oracles),
            format!("--max-matching-states={}", options.frontier),
            format!("--coverage={}", self.coverage),
        ];

        if let Some(choices) = options.asked_choices() {
            args.push(format!("--max-choices={choices}"));
        }
        if let [nodes] = options.sizes() {
            args.push(format!("--nodes={nodes}"));
        }
        if let Some(view) = &options.view {
            args.push(format!("--view={view}"));
        }
        if let Some(invariant) = &options.invariant {
            args.push(format!("--invariant={invariant}"));
        }
        if let Some(goal) = &self.direction.goal {
            args.push(format!("--goal={goal}"));
        }
        if let Some((path, _)) = &self.direction.trace {
            args.push(format!("--follow={path}"));
        }
        if let Some(bug) = &options.injected_bug {
            args.push(format!("--inject={bug}"));
        }
        for (name, value) in &options.extra {
            args.push(format!("--{name}={value}"));
        }

        for (switch, is_on) in [
            ("--no-model", !options.model),
            ("--derive-goals", self.direction.derives_goals),
            ("--symmetry", options.symmetry),
            ("--compare-evaluators", options.compare_evaluators),
        ] {
            if is_on {
                args.push(switch.to_owned());
            }
        }

        args.sort();
        args
    }
}

/// Lists the external dependencies that affect a system's executions.
pub fn dependencies(system: &mut dyn System) -> Vec<(String, String)> {
    let processes = system.processes();
    processes.map_or(Vec::new(), |processes| processes.dependencies())
}
