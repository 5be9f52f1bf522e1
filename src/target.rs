//! Commands about a target. The program finds or builds the binary of the target, and the binary
//! does the work.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use clap::{ArgMatches, Args, FromArgMatches, Subcommand};
use modelfuzz_runner::{CommandError, Console, Exit, FuzzArgs, TargetCommand};

use crate::project::{FuzzProject, current_folder, similar_target};
use crate::{Ended, built_in, new};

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

/// Returns a command whose subcommands are those of the binary of a target.
pub fn commands() -> clap::Command {
    TargetCommand::augment_subcommands(clap::Command::new("target"))
}

/// Returns the definition of a command that the binary of a target provides, as this program shows
/// it.
pub fn forwarded(command: &clap::Command) -> clap::Command {
    let forwarded = clap::Command::new(command.get_name().to_owned())
        .hide(command.is_hide_set())
        .disable_help_flag(true);
    let aliases: Vec<String> = command.get_visible_aliases().map(str::to_owned).collect();

    // `augment_args` sets the description to the comment of `ForwardedArgs`, so the right one must
    // follow.
    let about = command.get_about().expect("each command has a description");
    ForwardedArgs::augment_args(forwarded.visible_aliases(aliases))
        .about(about.clone())
        .override_help(help(command.clone(), ""))
}

/// Returns the help of a command that the binary of a target provides, without building one.
fn help(command: clap::Command, flags: &str) -> String {
    let name = command.get_name().to_owned();
    let usage = usage(&command, flags);
    let help = command.override_usage(usage).render_long_help();
    format!("{help}\nFor the options of one target, use `modelfuzz {name} <TARGET> --help`.\n")
}

/// Returns the usage line of a command, with `<TARGET>` before its arguments and `flags` after
/// them.
fn usage(command: &clap::Command, flags: &str) -> String {
    let name = command.get_name();
    let usage = command.clone().render_usage().to_string();

    let arguments = match usage.split_once(&format!("{name} ")) {
        Some((_, arguments)) => arguments.trim_end(),
        // The command has no arguments of its own, but the target has options.
        None => "[OPTIONS]",
    };
    format!("modelfuzz {name} <TARGET> {arguments}{flags}")
}

/// Runs a command in the binary of a target.
pub fn forward(matches: &ArgMatches, console: &mut Console<'_>) -> Ended {
    let (name, matches) = matches.subcommand().expect("clap requires a command");
    let args = ForwardedArgs::from_arg_matches(matches).expect("any arguments can be forwarded");
    let commands = commands();
    let command = commands
        .find_subcommand(name)
        .expect("clap only accepts known commands");

    let Some((target, rest)) = split(command.clone(), "", args, console)? else {
        return Ok(Exit::Success.into());
    };

    let mut binary = Binary::find(&target, console)?;
    replace_process(binary.command.arg(name).args(rest))
}

/// Returns the definition of `run`, whose options the binary of a target parses.
pub fn run_command() -> clap::Command {
    FuzzArgs::augment_args(clap::Command::new("run")).about("Fuzz a target")
}

/// Fuzzes a target.
pub fn run(args: ForwardedArgs, console: &mut Console<'_>) -> Ended {
    let command = run_command();
    let Some((target, rest)) = split(command, " [-LIBFUZZER_FLAG=VALUE]...", args, console)? else {
        return Ok(Exit::Success.into());
    };

    let mut binary = Binary::find(&target, console)?;

    let mut option = OsString::from("--project=");
    if binary.root.as_os_str().is_empty() {
        option.push(".");
    } else {
        option.push(&binary.root);
    }
    replace_process(binary.command.arg(option).args(rest))
}

/// The binary of a target.
struct Binary {
    /// The command that starts the binary.
    command: Command,
    /// The folder that contains `fuzz/corpus` and `fuzz/artifacts`. It is empty for the current
    /// folder.
    root: PathBuf,
}

impl Binary {
    /// Builds the target of the current project with this name, or else selects a built-in target.
    fn find(name: &str, console: &mut Console<'_>) -> Result<Binary, CommandError> {
        let folder = current_folder()?;
        let is_built_in = built_in::NAMES.contains(&name);

        let Some(project) = FuzzProject::above(&folder) else {
            if !is_built_in {
                return Err(no_project(name, &folder));
            }
            return Ok(Binary {
                command: built_in::command(name)?,
                root: PathBuf::new(),
            });
        };

        if new::update_dependencies(&folder.join(&project.root), name)? {
            let manifest = project.manifest();
            writeln!(
                console.err,
                "note: updated the dependencies in {}",
                manifest.display()
            )?;
        }

        let command = if !is_built_in {
            Command::new(project.build(name)?)
        } else if project.has_binary(name)? {
            writeln!(
                console.err,
                "note: the target `{name}` of {} replaces the built-in target",
                project.manifest().display()
            )?;
            Command::new(project.build(name)?)
        } else {
            built_in::command(name)?
        };

        Ok(Binary {
            command,
            root: project.root,
        })
    }
}

/// Creates the error for a target that is not built in, outside of any project.
fn no_project(name: &str, folder: &Path) -> CommandError {
    let help = similar_target(name, &built_in::NAMES).unwrap_or_else(|| {
        format!(
            "help: change to the folder of your project, or create a target with `modelfuzz new`\n\
             help: these targets need no project: {}",
            built_in::NAMES.join(", ")
        )
    });

    CommandError::usage(format!(
        "no such target: `{name}`; could not find `fuzz/Cargo.toml` in `{}` or any parent \
         folder\n{help}",
        folder.display()
    ))
}

/// Replaces this process by a program, so that signals reach the program.
#[cfg(unix)]
fn replace_process(command: &mut Command) -> Ended {
    let error = std::os::unix::process::CommandExt::exec(command);
    Err(CommandError::Internal(format!(
        "could not run {}: {error}",
        command.get_program().display()
    )))
}

#[cfg(not(unix))]
fn replace_process(_: &mut Command) -> Ended {
    unreachable!("only Linux has binaries of targets")
}

/// Splits forwarded arguments into the name of the target and the rest. Prints the help of the
/// command and returns `None` if there is no target and the user asks for help.
fn split(
    command: clap::Command,
    flags: &str,
    args: ForwardedArgs,
    console: &mut Console<'_>,
) -> Result<Option<(String, Vec<OsString>)>, CommandError> {
    let usage = usage(&command, flags);
    let mut arguments = args.arguments.into_iter();
    let first = arguments.next().map(|first| first.display().to_string());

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

        let command = commands().find_subcommand("replay").unwrap().clone();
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
