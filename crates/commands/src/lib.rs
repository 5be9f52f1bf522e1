//! The commands that the binary of every target provides, such as `replay` and `random`. They do not use libFuzzer.

mod check_target;
mod child_process;
mod coverage;
mod execution_log;
pub mod log;
mod minimize;
mod random;
mod replay;
pub mod report;
mod repro_file;
mod runner;
mod schedule_files;
mod settings;
#[cfg(test)]
mod toy;

pub use execution_log::{ExecutionLog, LoggedStep};
pub use random::STARTED as STARTED_EXECUTIONS;
pub use repro_file::{RecordedStep, ReproFile};
pub use runner::{CURRENT_EXECUTION, ChoiceCounter, Runner};
pub use schedule_files::write_text_beside;
pub use settings::Settings;

use clap::{Arg, ArgMatches, Args, Command, FromArgMatches, Subcommand};
use modelfuzz_adapter::Target;
use modelfuzz_cli::{CommandError, Console, ExecutionArgs, Exit, Outcome, TargetCommand, quoted};

/// Runs the command that the arguments (without the name of the program) start with. Returns `None` if the first
/// argument names no command.
pub fn run(target: &dyn Target, arguments: &[String], console: &mut Console<'_>) -> Option<Exit> {
    let name = arguments.first()?;
    let command = TargetCommand::augment_subcommands(
        Command::new(target.name()).version(env!("CARGO_PKG_VERSION")),
    );
    let is_command = matches!(name.as_str(), "help" | "--help" | "-h" | "--version" | "-V")
        || command.get_subcommands().any(|command| {
            command
                .get_name_and_visible_aliases()
                .contains(&name.as_str())
        });
    if !is_command {
        return None;
    }
    let command = command.mut_subcommands(|command| with_own_options(target, command));
    let outcome = parse(target, command, arguments).and_then(|parsed| match parsed {
        Ok(command) => execute(target, command, console),
        Err(help) => {
            write!(console.out, "{help}")?;
            Ok(Exit::Success)
        }
    });
    Some(console.conclude(outcome))
}

/// Returns the command that a mistyped name may mean.
pub fn similar_command(name: &str) -> Option<String> {
    let command = TargetCommand::augment_subcommands(Command::new("target"));
    let names: Vec<&str> = command.get_subcommands().map(Command::get_name).collect();
    modelfuzz_tla::nearest(name, names).map(str::to_owned)
}

/// Returns the command line that replays a schedule.
pub fn replay_command(target: &str, path: &str, options: &[String]) -> String {
    command_line("replay", target, path, options)
}

/// Returns the command line that minimises a schedule.
pub fn minimize_command(target: &str, path: &str, options: &[String]) -> String {
    command_line("minimize", target, path, options)
}

fn command_line(command: &str, target: &str, path: &str, options: &[String]) -> String {
    let options: String = options.iter().map(|option| format!(" {option}")).collect();
    format!("modelfuzz {command} {target} {}{options}", quoted(path))
}

fn execute(target: &dyn Target, command: TargetCommand, console: &mut Console<'_>) -> Outcome {
    match command {
        TargetCommand::Replay(args) => replay::run(target, &args, console),
        TargetCommand::Minimize(args) => minimize::run(target, &args, console),
        TargetCommand::Triage(args) => minimize::triage(target, &args, console),
        TargetCommand::Random(args) => random::run(target, &args, console),
        TargetCommand::Coverage(args) => coverage::run(target, &args, console),
        TargetCommand::CheckTarget(args) => check_target::run(target, &args, console),
        TargetCommand::Verdict(args) => child_process::run_verdict(target, &args, console),
    }
}

/// Parses the arguments of a command. The inner error is a help text that the user asked for.
fn parse(
    target: &dyn Target,
    command: Command,
    arguments: &[String],
) -> Result<Result<TargetCommand, String>, CommandError> {
    let matches = command.no_binary_name(true).try_get_matches_from(arguments);
    let matches = match matches {
        Ok(matches) => matches,
        Err(error) if !error.use_stderr() => return Ok(Err(error.to_string())),
        Err(error) => return Err(CommandError::usage(error.to_string())),
    };
    let mut command = TargetCommand::from_arg_matches(&matches)
        .map_err(|error| CommandError::usage(error.to_string()))?;
    if let (Some(execution), Some((_, matches))) = (command.execution_mut(), matches.subcommand()) {
        add_own_options(target, matches, execution);
    }
    Ok(Ok(command))
}

/// Adds the options that only this target knows to a command that runs executions.
pub fn with_own_options(target: &dyn Target, command: Command) -> Command {
    if !command
        .get_arguments()
        .any(|argument| argument.get_id() == "nodes")
    {
        return command;
    }
    let described = |name: &str| {
        target
            .option_help()
            .iter()
            .find(|(option, _)| *option == name)
            .map(|(_, help)| *help)
    };
    let own = target.defaults().extra.into_iter().map(|(name, default)| {
        let help = format!(
            "{} [default: {default}]",
            described(&name).unwrap_or("Option of this target")
        );
        let option = Arg::new(name.clone())
            .long(name)
            .help(help)
            .help_heading("Target");
        match default.as_str() {
            // `--pre-vote` is short for `--pre-vote=on`.
            "on" | "off" => option
                .value_name("on|off")
                .num_args(0..=1)
                .require_equals(true)
                .default_missing_value("on"),
            _ => option.value_name("VALUE"),
        }
    });
    let bugs = target.injected_bugs().iter().fold(
        "Bugs that --inject can add:\n".to_owned(),
        |text, (name, effect)| format!("{text}  {name}: {effect}\n"),
    );
    let command = command.args(own);
    if target.injected_bugs().is_empty() {
        command
    } else {
        command.after_long_help(bugs)
    }
}

/// Reads the options that only this target knows.
pub fn add_own_options(target: &dyn Target, matches: &ArgMatches, execution: &mut ExecutionArgs) {
    for name in target.defaults().extra.into_keys() {
        if let Ok(Some(value)) = matches.try_get_one::<String>(&name) {
            execution.extra.insert(name, value.clone());
        }
    }
}

/// Parses options for executions that a file or a parent process recorded, such as `--nodes=5`.
///
/// # Errors
///
/// Returns an error if an option does not exist or its value is not allowed.
pub fn parse_options(
    target: &dyn Target,
    options: &[String],
) -> Result<ExecutionArgs, CommandError> {
    let command = with_own_options(
        target,
        ExecutionArgs::augment_args(Command::new("options").no_binary_name(true)),
    );
    let usage = |error: clap::Error| {
        let message = error.to_string();
        CommandError::usage(
            message
                .lines()
                .next()
                .unwrap_or_default()
                .trim_start_matches("error: "),
        )
    };
    let matches = command.try_get_matches_from(options).map_err(usage)?;
    let mut args = ExecutionArgs::from_arg_matches(&matches).map_err(usage)?;
    add_own_options(target, &matches, &mut args);
    Ok(args)
}

#[cfg(test)]
mod tests;
