//! Commands about a target. The program builds the binary of the target, and the binary does the work.

use std::ffi::{OsStr, OsString};
use std::fs;
use std::path::PathBuf;

use clap::{ArgMatches, Args, FromArgMatches, Subcommand};
use modelfuzz_cli::{CommandError, Console, Exit, FuzzArgs, TargetCommand, not_there};

use crate::Ended;
use crate::project::{Project, run_program};

/// Arguments that the binary of a target parses. The first one is the name of the target.
#[derive(Args, Clone, Debug)]
pub struct ForwardedArgs {
    /// Name of the target, then options, libFuzzer flags and corpora
    #[arg(
        value_name = "TARGET",
        trailing_var_arg = true,
        allow_hyphen_values = true
    )]
    arguments: Vec<OsString>,
}

/// Arguments of `merge`.
#[derive(Args, Clone, Debug)]
pub struct MergeArgs {
    /// Name of the target
    target: String,
    /// Folder for the merged corpus; created if it does not exist
    into: PathBuf,
    /// Corpora whose schedules are added if they reach something new
    #[arg(required = true)]
    from: Vec<PathBuf>,
    /// Options of the target, and flags of libFuzzer
    #[arg(last = true)]
    options: Vec<OsString>,
}

/// Returns the definition of a command that the binary of a target provides, as this program shows it.
pub fn forwarded(command: &clap::Command) -> clap::Command {
    let forwarded = clap::Command::new(command.get_name().to_owned())
        .hide(command.is_hide_set())
        .disable_help_flag(true);
    let aliases: Vec<String> = command.get_visible_aliases().map(str::to_owned).collect();
    // `augment_args` sets the description to the comment of `ForwardedArgs`, so the right one must follow.
    let forwarded = ForwardedArgs::augment_args(forwarded.visible_aliases(aliases));
    forwarded
        .about(command.get_about().cloned().unwrap_or_default())
        .override_help(help(command.clone(), ""))
}

/// Returns the help of a command that the binary of a target provides, without building one.
fn help(command: clap::Command, flags: &str) -> String {
    let (name, usage) = (command.get_name().to_owned(), usage(&command, flags));
    let help = command.override_usage(usage).render_long_help();
    format!("{help}\nFor the options of one target, use `modelfuzz {name} <TARGET> --help`.\n")
}

fn usage(command: &clap::Command, flags: &str) -> String {
    let name = command.get_name();
    let own = command.clone().render_usage().to_string();
    let own = own
        .split_once(&format!("{name} "))
        .map_or("[OPTIONS]", |(_, own)| own.trim_end());
    format!("modelfuzz {name} <TARGET> {own}{flags}")
}

/// Runs a command in the binary of a target.
pub fn forward(matches: &ArgMatches, console: &mut Console<'_>) -> Ended {
    let Some((name, matches)) = matches.subcommand() else {
        return Ok(Exit::Usage.into());
    };
    let args = ForwardedArgs::from_arg_matches(matches)
        .map_err(|error| CommandError::usage(error.to_string()))?;
    let commands = TargetCommand::augment_subcommands(clap::Command::new("target"));
    let Some(command) = commands.find_subcommand(name) else {
        return Ok(Exit::Usage.into());
    };
    let Some((target, rest)) = split(command.clone(), "", args, console)? else {
        return Ok(Exit::Success.into());
    };
    let binary = Project::find()?.build(&target)?;
    run_program(&binary, std::iter::once(name.into()).chain(rest))
}

/// Fuzzes a target.
pub fn run(args: ForwardedArgs, console: &mut Console<'_>) -> Ended {
    let command = FuzzArgs::augment_args(clap::Command::new("run")).about("Fuzz a target");
    let Some((target, rest)) = split(command, " [-LIBFUZZER_FLAG=VALUE]...", args, console)? else {
        return Ok(Exit::Success.into());
    };
    let project = Project::find()?;
    let binary = project.build(&target)?;
    let mut own = OsString::from("--project=");
    own.push(if project.root.as_os_str().is_empty() {
        OsStr::new(".")
    } else {
        project.root.as_os_str()
    });
    run_program(&binary, std::iter::once(own).chain(rest))
}

/// Splits forwarded arguments into the name of the target and the rest. Prints the help of the command and returns `None`
/// if there is no target and the user asks for help.
fn split(
    command: clap::Command,
    flags: &str,
    args: ForwardedArgs,
    console: &mut Console<'_>,
) -> Result<Option<(String, Vec<OsString>)>, CommandError> {
    let usage = usage(&command, flags);
    let mut arguments = args.arguments.into_iter();
    let first = arguments.next().map(|first| {
        first
            .into_string()
            .unwrap_or_else(|first| first.display().to_string())
    });
    match first.as_deref() {
        Some("--help" | "-h") => {
            write!(console.out, "{}", help(command, flags))?;
            Ok(None)
        }
        Some(target) if !target.starts_with('-') => {
            Ok(Some((target.to_owned(), arguments.collect())))
        }
        Some(option) => Err(CommandError::usage(format!(
            "expected the name of a target, found '{option}'\n\nUsage: {usage}"
        ))),
        None => Err(CommandError::usage(format!(
            "the name of a target is missing\n\nUsage: {usage}"
        ))),
    }
}

/// Adds schedules from several corpora to one, if they reach something that it does not reach.
pub fn merge(args: &MergeArgs) -> Ended {
    let real = |path: &PathBuf| fs::canonicalize(path).ok();
    for folder in &args.from {
        if !folder.is_dir() {
            return Err(not_there(folder));
        }
        if real(folder).is_some() && real(folder) == real(&args.into) {
            let message = format!(
                "cannot merge {} into itself; name a new folder to prune a corpus",
                folder.display()
            );
            return Err(CommandError::usage(message));
        }
    }
    let binary = Project::find()?.build(&args.target)?;
    let failed = |error| {
        CommandError::usage(format!(
            "could not create the folder {}: {error}",
            args.into.display()
        ))
    };
    fs::create_dir_all(&args.into).map_err(failed)?;
    // libFuzzer's greedy merge keeps about half as many inputs as its older merge, for the same features.
    let flags =
        std::iter::once(OsString::from("-set_cover_merge=1")).chain(args.options.iter().cloned());
    run_program(
        &binary,
        flags.chain(
            std::iter::once(&args.into)
                .chain(&args.from)
                .map(OsString::from),
        ),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The name of a target and the other arguments, if the line does not ask for help.
    type Split = Option<(String, Vec<OsString>)>;

    fn split_line(line: &str) -> (Result<Split, String>, String) {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let mut console = Console {
            out: &mut out,
            err: &mut err,
        };
        let args = ForwardedArgs {
            arguments: line.split_whitespace().map(OsString::from).collect(),
        };
        let commands = TargetCommand::augment_subcommands(clap::Command::new("target"));
        let command = commands.find_subcommand("replay").unwrap().clone();
        let split = split(command, "", args, &mut console).map_err(|error| error.to_string());
        (split, String::from_utf8(out).unwrap())
    }

    #[test]
    fn the_target_comes_first() {
        let (split, _) = split_line("raft_rs file --nodes=3");
        assert_eq!(
            split,
            Ok(Some((
                "raft_rs".to_owned(),
                vec!["file".into(), "--nodes=3".into()]
            )))
        );
        let usage = "\n\nUsage: modelfuzz replay <TARGET> [OPTIONS] <FILE>";
        assert_eq!(
            split_line("--nodes=3").0,
            Err(format!(
                "expected the name of a target, found '--nodes=3'{usage}"
            ))
        );
        assert_eq!(
            split_line("").0,
            Err(format!("the name of a target is missing{usage}"))
        );
    }

    #[test]
    fn help_needs_no_build() {
        let (split, out) = split_line("--help");
        assert_eq!(split, Ok(None));
        assert!(
            out.contains("Usage: modelfuzz replay <TARGET> [OPTIONS] <FILE>")
                && out.contains("--format"),
            "{out}"
        );
    }
}
