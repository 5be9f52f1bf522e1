//! Parses the options of a target, from the command line and from files.

use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
use modelfuzz_adapter::{Target, TargetOption};
use modelfuzz_cli::{CommandError, ExecutionArgs, quoted_or};

/// Adds the options that only this target knows to a command, and lists its injected bugs in the
/// help.
pub fn with_own_options(target: &dyn Target, mut command: Command) -> Command {
    let description = target.description();
    for option in &description.options {
        command = command.arg(own_option(option));
    }

    if description.injected_bugs.is_empty() {
        return command;
    }
    let mut help = "Bugs that --inject can add:\n".to_owned();
    for (name, effect) in description.injected_bugs {
        help += &format!("  {name}: {effect}\n");
    }
    command.after_long_help(help)
}

fn own_option(declared: &TargetOption) -> Arg {
    let default = declared.default;
    let mut help = declared.help.to_owned();
    if !default.is_empty() {
        help += &format!(" [default: {default}]");
    }

    let option = Arg::new(declared.name)
        .long(declared.name)
        .help(help)
        .help_heading("Target");
    match default {
        // `--pre-vote` is short for `--pre-vote=on`.
        "on" | "off" => option
            .value_name("on|off")
            .num_args(0..=1)
            .require_equals(true)
            .default_missing_value("on"),
        _ => option.value_name("VALUE"),
    }
}

/// Reads the options that [`with_own_options`] has added.
pub fn add_own_options(target: &dyn Target, matches: &ArgMatches, execution: &mut ExecutionArgs) {
    for name in target.defaults().extra.into_keys() {
        if let Some(value) = matches.get_one::<String>(&name) {
            execution.extra.insert(name, value.clone());
        }
    }
}

/// Parses options for executions, such as `--nodes=5`. The result may name code, so do not use this
/// function for the contents of a file.
///
/// # Errors
///
/// Returns an error if an option does not exist or its value is not allowed.
pub fn parse_options(
    target: &dyn Target,
    options: &[String],
) -> Result<ExecutionArgs, CommandError> {
    let command = Command::new("options")
        .no_binary_name(true)
        .disable_help_flag(true);
    let command = with_own_options(target, ExecutionArgs::augment_args(command));
    let matches = command
        .try_get_matches_from(options)
        .map_err(without_usage)?;

    let mut args = ExecutionArgs::from_arg_matches(&matches).map_err(without_usage)?;
    add_own_options(target, &matches, &mut args);
    Ok(args)
}

/// Adds the options of a schedule to those of the command line, which win.
///
/// All options from files pass through this function. A stranger may have written the file, so an
/// option that can name code is an error, unless the command line replaces it.
pub(crate) fn add_recorded_options(
    target: &dyn Target,
    command_line: &ExecutionArgs,
    recorded: &[String],
) -> Result<ExecutionArgs, CommandError> {
    let mut recorded = recorded.to_vec();
    recorded.retain(|option| !is_removed(target, option));
    let recorded = parse_options(target, &recorded)?;

    let description = target.description();
    let mut refused = Vec::new();
    for (name, value) in &recorded.extra {
        if !description.schedule_may_set(name) && !command_line.extra.contains_key(name) {
            refused.push(quoted_or(
                &format!("--{name}={value}"),
                &format!("--{name}=VALUE"),
            ));
        }
    }
    if !refused.is_empty() {
        return Err(CommandError::usage(format!(
            "only the command line may set options that can run code, read files, weaken the \
             sandbox or hide failures\n\
             help: if you trust these values, add them to your command: {}\n\
             help: otherwise, pass the same options with your own values",
            refused.join(" ")
        )));
    }

    Ok(command_line.clone().or(recorded))
}

/// Returns whether only earlier versions have this option. These options changed the search, so a
/// stored schedule replays without them.
fn is_removed(target: &dyn Target, option: &str) -> bool {
    match option.trim_start_matches('-').split_once('=') {
        Some(("coverage", "code" | "model+code")) => true,
        Some((name @ ("check" | "state-counters" | "step-counters" | "key-counters"), _)) => {
            // A target may now use the name for an option of its own.
            !target.defaults().extra.contains_key(name)
        }
        _ => false,
    }
}

/// Keeps the first line of an error. The other lines describe a command that does not exist.
fn without_usage(error: clap::Error) -> CommandError {
    let message = error.to_string();
    let first_line = message
        .lines()
        .next()
        .expect("errors of clap have a message");
    CommandError::usage(first_line.trim_start_matches("error: "))
}
