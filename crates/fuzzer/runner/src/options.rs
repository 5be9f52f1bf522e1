//! Parses a target's options, from the command line and from files.

use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};
use modelfuzz_core::{Target, TargetOption};
use modelfuzz_report::quoted_or;

use crate::{CommandError, ExecutionArgs, SearchArgs};

/// Adds a target's own options to a subcommand, and lists its injectable bugs in the help.
pub(crate) fn with_own_options(target: &dyn Target, mut command: Command) -> Command {
    let description = target.description();
    let heading = format!("Options for the `{}` target", target.name());

    // These subcommands show every failure.
    let has_filters = !matches!(command.get_name(), "replay" | "coverage");
    for option in &description.options {
        if has_filters || !option.is_filter {
            command = command.arg(own_option(option).help_heading(&heading));
        }
    }

    if description.injected_bugs.is_empty() {
        return command;
    }
    let mut help = "Bugs available to --inject:\n".to_owned();
    for (name, effect) in description.injected_bugs {
        help += &format!("  {name}: {effect}\n");
    }
    if let Some(footer) = command.get_after_help() {
        help += &format!("\n{footer}");
    }
    command.after_long_help(help)
}

fn own_option(declared: &TargetOption) -> Arg {
    let default = declared.default;
    let mut help = declared.help.to_owned();
    if let Some(initial) = help.get_mut(..1) {
        initial.make_ascii_uppercase();
    }
    if declared.is_list {
        help += " (repeatable)";
    }
    if !declared.values.is_empty() {
        help += &format!(
            "; `any` lets each schedule choose from {}",
            declared.values.join(", ")
        );
    }
    if !default.is_empty() {
        help += &format!(" [default: {default}]");
    }

    let option = Arg::new(declared.name).long(declared.name).help(help);
    match default {
        // `--pre-vote` is short for `--pre-vote=on`.
        "on" | "off" => option
            .value_name("on|off")
            .num_args(0..=1)
            .require_equals(true)
            .default_missing_value("on"),
        _ if declared.values.contains(&"on") => option
            .value_name("VALUE")
            .num_args(0..=1)
            .require_equals(true)
            .default_missing_value("on"),
        _ if declared.is_file => option.value_name("FILE"),
        _ if declared.is_list => option.value_name("LIST").action(ArgAction::Append),
        _ => option.value_name("VALUE"),
    }
}

/// Reads the options that [`with_own_options`] has added.
pub(crate) fn add_own_options(
    target: &dyn Target,
    matches: &ArgMatches,
    execution: &mut ExecutionArgs,
) {
    for name in target.defaults().extra.into_keys() {
        // Not every subcommand defines every option.
        if let Ok(Some(values)) = matches.try_get_many::<String>(&name) {
            let values: Vec<&str> = values.map(String::as_str).collect();
            execution.extra.insert(name, values.join(","));
        }
    }
}

/// Parses execution options such as `--nodes=5`. Options can refer to code, so never use this on
/// the contents of a file.
///
/// # Errors
///
/// Returns an error if an option is unknown or has an invalid value.
pub fn parse_options(target: &dyn Target, options: &[String]) -> Result<SearchArgs, CommandError> {
    let command = Command::new("options")
        .no_binary_name(true)
        .disable_help_flag(true);
    let command = with_own_options(target, SearchArgs::augment_args(command));
    let matches = command.try_get_matches_from(options)?;

    let mut args = SearchArgs::from_arg_matches(&matches)?;
    add_own_options(target, &matches, &mut args.execution);
    Ok(args)
}

/// Merges a schedule's options with the command line, which takes precedence.
///
/// All options from files pass through this function. Files are untrusted, so an option that can
/// refer to code is an error unless the command line overrides it.
pub(crate) fn add_recorded_options(
    target: &dyn Target,
    command_line: &ExecutionArgs,
    recorded: &[String],
) -> Result<SearchArgs, CommandError> {
    let description = target.description();
    let mut recorded = parse_options(target, recorded)?;

    // An error about a trace would quote it, and modelfuzz never records this option.
    if recorded.follow.is_some() {
        return Err(CommandError::usage(
            "only the command line may name a trace: remove `--follow` from the file",
        ));
    }

    // A filter in a file must not hide a failure, and the execution does not need it.
    for option in description.options.iter().filter(|option| option.is_filter) {
        recorded.execution.extra.remove(option.name);
    }

    let mut refused = Vec::new();
    for (name, value) in &recorded.execution.extra {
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

    Ok(command_line.to_search_args().or(recorded))
}
