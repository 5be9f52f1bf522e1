//! Execution and coverage settings, resolved from command-line options.

use std::fmt::Display;
use std::str::FromStr;

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::system::System;
use modelfuzz_core::{Options, Runtime, Target};
use modelfuzz_engine::execution::Observer;
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::regression::Recorder;
use modelfuzz_engine::runner::Runner;
use modelfuzz_report::{ExecutionLog, ReproFile};
use modelfuzz_tla::nearest;

use crate::printed_command::shell_command;
use crate::{CommandError, ExecutionArgs, SearchArgs};

/// A target's execution and coverage settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Execution options.
    pub options: Options,
    /// The coverage that guides the search.
    pub coverage: CoverageSource,
}

impl Settings {
    /// Returns the target's default settings.
    pub fn defaults(target: &dyn Target) -> Settings {
        Settings {
            options: target.defaults(),
            coverage: CoverageSource::default(),
        }
    }

    /// Applies options on top of the target's defaults.
    ///
    /// # Errors
    ///
    /// Returns an error if a value is invalid.
    pub fn from_args(target: &dyn Target, args: &SearchArgs) -> Result<Settings, CommandError> {
        let mut settings = Settings::defaults(target);
        set_options(target, &args.execution, &mut settings.options)?;

        settings.options.symmetry |= args.symmetry;
        if let Some(view) = &args.view {
            settings.options.view = Some(one_line("view", view)?);
        }
        if let Some(source) = &args.coverage {
            settings.coverage = parse_value("coverage", source)?;
        }

        Ok(settings)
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

    /// Returns the shell command that applies a subcommand to a path with these settings.
    pub(crate) fn command(&self, target: &dyn Target, name: &str, path: &str) -> String {
        shell_command(name, target.name(), &[path], &self.replay_args(target))
    }

    /// Returns the arguments to record in a text schedule. These include `--view` and `--symmetry`,
    /// which affect its state hashes.
    pub(crate) fn file_args(&self, target: &dyn Target) -> Vec<String> {
        let mut settings = self.clone();
        settings.coverage = CoverageSource::default();

        for option in target.description().options {
            if option.is_filter {
                settings.options.extra.remove(option.name);
            }
        }
        settings.to_args(target)
    }

    /// Returns settings whose choice limit is high enough for a schedule.
    pub(crate) fn allowing(&self, schedule: &Schedule) -> Settings {
        let mut settings = self.clone();
        settings.options.max_choices = self.options.max_choices.max(schedule.0.len());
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
        let mut file = self
            .template(runner.target())
            .with_schedule(schedule.clone());
        let system = runner.execution_mut().system_mut();
        file.nodes = Some(system.nodes().to_string());
        file.with_dependencies(&dependencies(system))
    }

    /// Runs a schedule and returns its failure, after a text file that records the execution.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub(crate) fn record(
        &self,
        runner: &mut Runner<'_>,
        schedule: &Schedule,
        observer: &mut dyn Observer,
    ) -> Result<(ReproFile, Option<Failure>), CommandError> {
        let mut log = ExecutionLog::default();
        let mut recorder = Recorder::default();
        let failure = runner.run(schedule, &mut (&mut (&mut log, &mut recorder), observer))?;

        let mut file = self.repro_file(runner, schedule);
        file.script = Some(recorder.into_script(schedule));
        Ok((file.with_execution(&log, failure.as_ref()), failure))
    }

    /// Returns all settings as sorted arguments.
    fn all_args(&self) -> Vec<String> {
        let options = &self.options;
        let mut args = vec![
            format!("--nodes={}", options.nodes),
            format!("--max-choices={}", options.max_choices),
            format!("--oracles={}", options.oracles),
            format!("--max-matching-states={}", options.frontier),
            format!("--coverage={}", self.coverage),
        ];

        if let Some(view) = &options.view {
            args.push(format!("--view={view}"));
        }
        if let Some(bug) = &options.injected_bug {
            args.push(format!("--inject={bug}"));
        }
        for (name, value) in &options.extra {
            args.push(format!("--{name}={value}"));
        }

        for (switch, is_on) in [
            ("--no-model", !options.model),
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
pub(crate) fn dependencies(system: &mut dyn System) -> Vec<(String, String)> {
    let processes = system.processes();
    processes.map_or(Vec::new(), |processes| processes.dependencies())
}

/// Replaces the options that `args` sets.
fn set_options(
    target: &dyn Target,
    args: &ExecutionArgs,
    options: &mut Options,
) -> Result<(), CommandError> {
    options.nodes = args.nodes.unwrap_or(options.nodes);
    options.max_choices = args.choices.unwrap_or(options.max_choices);
    options.frontier = args.max_matching_states.unwrap_or(options.frontier);

    options.model &= !args.no_model;
    options.compare_evaluators |= args.compare_evaluators;

    if let Some(names) = &args.oracles {
        options.oracles = parse_value("oracles", names)?;
    }
    if let Some(bug) = &args.inject {
        options.injected_bug = Some(injected_bug(target, bug)?);
    }
    for (name, value) in &args.extra {
        options.extra.insert(name.clone(), one_line(name, value)?);
    }

    // Only here can an explicit `--nodes` be told from the default. An invalid cluster file is
    // reported when the system starts.
    if let Some(nodes) = args.nodes
        && target.description().runtime == Runtime::Processes
        && let Ok(profile) = target.profile(options)
        && let Some(fixed) = profile.fixed_nodes
        && fixed != nodes
    {
        let reason = format!("the cluster file sets `nodes = {fixed}`; change or remove that key");
        return Err(invalid("nodes", nodes, reason));
    }
    Ok(())
}

fn parse_value<T: FromStr<Err: Display>>(option: &str, value: &str) -> Result<T, CommandError> {
    value.parse().map_err(|error| invalid(option, value, error))
}

/// Checks that a value can be stored in a file's `# options` line.
fn one_line(option: &str, value: &str) -> Result<String, CommandError> {
    if value.contains(char::is_control) {
        return Err(invalid(option, value, "control characters are not allowed"));
    }
    Ok(value.to_owned())
}

fn invalid(option: &str, value: impl Display, reason: impl Display) -> CommandError {
    CommandError::usage(format!(
        "invalid value '{value}' for '--{option}': {reason}"
    ))
}

fn injected_bug(target: &dyn Target, name: &str) -> Result<String, CommandError> {
    let names: Vec<&str> = target
        .description()
        .injected_bugs
        .iter()
        .map(|(name, _)| *name)
        .collect();
    if names.contains(&name) {
        return Ok(name.to_owned());
    }

    let reason = if names.is_empty() {
        format!("target {} has no bugs to inject", target.name())
    } else if let Some(similar) = nearest(name, names.iter().copied()) {
        format!("no such bug; a bug with a similar name exists: '{similar}'")
    } else {
        format!("no such bug; expected one of {}", names.join(", "))
    };
    Err(invalid("inject", name, reason))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::toy::Toy;

    fn parse(line: &str) -> Result<Settings, CommandError> {
        let options: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        Settings::from_args(&Toy, &crate::parse_options(&Toy, &options)?)
    }

    #[test]
    fn settings_survive_a_round_trip_through_arguments() {
        let line = "--coverage=none --inject=bad --max-choices=40 \
                    --max-matching-states=7 --no-model --nodes=5 --oracles=none --speed=fast \
                    --symmetry --view=V";

        let settings = parse(line).unwrap();
        assert_eq!(settings.options.nodes, 5);
        assert!(!settings.options.model);
        assert_eq!(
            settings.to_args(&Toy),
            line.split_whitespace().collect::<Vec<_>>()
        );

        assert_eq!(parse("").unwrap().to_args(&Toy), Vec::<String>::new());
        assert_eq!(parse("--speed=").unwrap().to_args(&Toy), ["--speed="]);
    }

    #[test]
    fn errors_name_the_value_and_what_is_allowed() {
        for (line, message) in [
            (
                "--nodes=0",
                "invalid value '0' for '--nodes <N>': 0 is not in 1..=255",
            ),
            (
                "--max-choices=lots",
                "invalid value 'lots' for '--max-choices <N>': expected a number from 1 to 1048576",
            ),
            (
                "--coverage=modle",
                "invalid value 'modle' for '--coverage': expected one of model, view, events, none",
            ),
            (
                "--inject=bed",
                "invalid value 'bed' for '--inject': no such bug; a bug with a similar name \
                 exists: 'bad'",
            ),
            ("--node=3", "unexpected argument '--node' found"),
        ] {
            let error = parse(line).unwrap_err().to_string();
            assert!(error.starts_with(message), "{error}");
        }
    }
}
