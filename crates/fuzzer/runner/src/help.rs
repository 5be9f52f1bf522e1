//! Completes the clap definitions with what only a target knows: its options and its defaults.
//!
//! These defaults cannot be clap defaults, because an option that is absent from the command line
//! may still be set by a schedule file.

use clap::{Args, Command};
use modelfuzz_core::{Description, Target};
use modelfuzz_engine::features::CoverageSource;

use crate::FuzzArgs;
use crate::MinimizeLimits;
use crate::causality::default_branches;
use crate::options::with_own_options;

/// Returns the definition of `run`, without any target's options.
pub fn run_command() -> Command {
    FuzzArgs::augment_args(Command::new("run"))
        .about("Fuzz a target, then minimise and report the failure it finds")
}

/// Specialises a subcommand for one target.
pub fn for_target(command: Command, target: &dyn Target) -> Command {
    let command = with_defaults(command, &target.description(), &[]);
    with_usage(with_own_options(target, command), target.name())
}

/// Documents a subcommand for targets in general, including the options of the built-in ones.
pub fn for_any_target(command: Command, built_in: &[&dyn Target]) -> Command {
    let mut command = with_defaults(command, &Description::default(), built_in);
    for target in built_in {
        let own = with_own_options(*target, Command::new(command.get_name().to_owned()));

        for option in own.get_arguments() {
            let id = option.get_id();
            command = if command.get_arguments().any(|other| other.get_id() == id) {
                command.mut_arg(id, |shared| {
                    shared.help_heading("Options for both built-in targets")
                })
            } else {
                command.arg(option)
            };
        }
    }
    with_usage(command, "<TARGET>")
}

/// Appends `[default: 240]` to the help of options, and `[server: 60]` if one of `others` differs.
fn with_defaults(command: Command, usual: &Description, others: &[&dyn Target]) -> Command {
    let name = command.get_name().to_owned();

    command.mut_args(|argument| {
        let option = argument.get_long().unwrap_or_default();
        let default = default_of(&name, option, usual);
        let mut notes = Vec::from_iter(default.iter().map(|it| format!(" [default: {it}]")));
        for target in others {
            if let Some(own) = default_of(&name, option, &target.description())
                && Some(&own) != default.as_ref()
            {
                notes.push(format!(" [{}: {own}]", target.name()));
            }
        }

        if notes.is_empty() {
            return argument;
        }
        let help = argument
            .get_help()
            .expect("every option has help")
            .to_string();
        argument.help(help + &notes.concat())
    })
}

fn default_of(command: &str, option: &str, target: &Description) -> Option<String> {
    Some(match (command, option) {
        (_, "nodes") => {
            Vec::from_iter(target.defaults.sizes().iter().map(u8::to_string)).join(" and ")
        }
        (_, "max-choices") => target.defaults.asked_choices()?.to_string(),
        (_, "oracles") => target.defaults.oracles.to_string(),
        (_, "max-matching-states") => target.defaults.frontier.to_string(),
        (_, "coverage") => CoverageSource::default().to_string(),
        ("causality", "runs") => default_branches(target.runtime).to_string(),
        ("minimize", "timeout") => MinimizeLimits::default_timeout(target.runtime).to_string(),
        _ => return None,
    })
}

/// Sets a usage line in which the target precedes the options, as the CLI requires.
fn with_usage(command: Command, target: &str) -> Command {
    // clap can only format the arguments of a built command.
    let mut built = command.clone();
    built.build();

    let mut usage = format!("modelfuzz {} {target} [OPTIONS]", command.get_name());
    for argument in built.get_positionals() {
        usage += &format!(" {argument}");
    }
    command.override_usage(usage)
}
