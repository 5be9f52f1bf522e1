//! Target subcommands. The CLI finds or builds the target binary and delegates to it.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use clap::{Arg, Subcommand};
use modelfuzz_runner::{CommandError, Console, TargetCommand, help};

use crate::project::{
    FuzzProject, Instrumented, SourceCoverage, current_directory, similar_target,
};
use crate::{Ended, built_in};

/// The last paragraph of the help of every subcommand that takes a target.
pub const PROJECT_TARGETS: &str = "\
Targets in your project can add options and change these defaults. Once a target
has been built, put its name before `--help` to see them.";

/// Returns the subcommands that a target's binary implements.
fn definitions() -> clap::Command {
    TargetCommand::augment_subcommands(clap::Command::new("target").subcommand(help::run_command()))
}

/// Returns those subcommands as the help, the completions and the reference page show them.
pub fn documented_commands() -> Vec<clap::Command> {
    let definitions = definitions();
    let visible = definitions
        .get_subcommands()
        .filter(|command| !command.is_hide_set());
    visible.map(documented).collect()
}

fn documented(definition: &clap::Command) -> clap::Command {
    let built_in = Vec::from_iter(built_in::NAMES.into_iter().filter_map(built_in::target));
    let command = help::for_any_target(definition.clone(), &built_in);

    let footer = match command.get_after_help() {
        Some(footer) => format!("{footer}\n\n{PROJECT_TARGETS}"),
        None => PROJECT_TARGETS.to_owned(),
    };
    let target = Arg::new("TARGET")
        .required(true)
        .help("`server`, `shared_library`, or a target in your project's fuzz/Cargo.toml")
        .help_heading(None);
    let mut command = command.arg(target).after_help(footer);

    // `mut_arg` moves an argument to the end, which leaves the target in first place.
    for argument in definition.get_positionals() {
        command = command.mut_arg(argument.get_id(), |argument| argument);
    }
    command
}

/// Runs `SUBCOMMAND TARGET ...` in the target's binary, which alone can parse all of its options.
/// Returns `None` for any other command line.
pub fn forward(arguments: &[OsString], console: &mut Console<'_>) -> Option<Ended> {
    let ended = start_binary(arguments, console)?;

    // The binary has not started, so the error is ours to print.
    #[cfg(target_os = "linux")]
    if modelfuzz_runner::json::is_requested(&arguments[0].to_string_lossy(), arguments)
        && let Err(error) = modelfuzz_runner::json::start()
    {
        return Some(Err(error.into()));
    }
    Some(ended)
}

fn start_binary(arguments: &[OsString], console: &mut Console<'_>) -> Option<Ended> {
    let [name, target, rest @ ..] = arguments else {
        return None;
    };
    let definitions = definitions();
    let definition = definitions.find_subcommand(name)?;

    let target = target.to_string_lossy();
    if !target.starts_with('-') {
        return Some(run(definition, &target, rest, console));
    }
    if asks_for_help(arguments) || target == "--version" || target == "-V" {
        return None;
    }

    Some(Err(CommandError::usage(format!(
        "expected a target name, found '{target}'\n\n{}",
        documented(definition).render_usage()
    ))))
}

fn asks_for_help(arguments: &[OsString]) -> bool {
    let mut options = arguments.iter().take_while(|argument| *argument != "--");
    options.any(|option| option == "--help" || option == "-h")
}

fn run(
    definition: &clap::Command,
    target: &str,
    arguments: &[OsString],
    console: &mut Console<'_>,
) -> Ended {
    let name = definition.get_name();

    let mut binary = if !asks_for_help(arguments) {
        let coverage_arguments = (name == "coverage").then_some(arguments);
        Binary::find(target, coverage_arguments, console)?
    } else if let Some(binary) = Binary::already_built(target) {
        binary
    } else {
        let exit = console.print_help(&documented(definition).render_long_help())?;
        writeln!(
            console.err,
            "\nnote: `{target}` has not been built, so its own options are not shown\n\
             help: build it with `modelfuzz run {target} --runs=0`"
        )?;
        return Ok(exit.into());
    };

    // A target's binary fuzzes unless it gets a subcommand.
    if name != "run" {
        binary.command.arg(name).args(&binary.options);
    }

    if matches!(name, "run" | "campaign" | "check-target") {
        let mut option = OsString::from("--project=");
        if binary.root.as_os_str().is_empty() {
            option.push(".");
        } else {
            option.push(&binary.root);
        }
        binary.command.arg(option);
    }
    replace_process(binary.command.args(arguments))
}

/// A target binary.
struct Binary {
    /// The command that starts the binary.
    command: Command,
    /// Options that must follow the subcommand.
    options: Vec<OsString>,
    /// The directory that contains `fuzz/corpus` and `fuzz/artifacts`. It is empty for the current
    /// directory.
    root: PathBuf,
}

impl Binary {
    fn new(command: Command, root: PathBuf) -> Binary {
        Binary {
            command,
            options: Vec::new(),
            root,
        }
    }

    /// Finds a target's binary without compiling anything. It may be older than the sources.
    fn already_built(name: &str) -> Option<Binary> {
        let is_built_in = built_in::NAMES.contains(&name);

        let command = match FuzzProject::above(&current_directory().ok()?) {
            Some(project) if !is_built_in || project.replaces_built_in(name).ok()? => {
                Command::new(project.last_build(name)?)
            }
            _ => built_in::command(name).ok()?,
        };
        Some(Binary::new(command, PathBuf::new()))
    }

    /// Builds the named target in the current project, falling back to a built-in target. The arguments
    /// of `modelfuzz coverage` ask for source coverage.
    fn find(
        name: &str,
        coverage_arguments: Option<&[OsString]>,
        console: &mut Console<'_>,
    ) -> Result<Binary, CommandError> {
        let directory = current_directory()?;
        let is_built_in = built_in::NAMES.contains(&name);

        let Some(project) = FuzzProject::above(&directory) else {
            if !is_built_in {
                return Err(no_project(name, &directory));
            }
            return Ok(Binary::new(built_in::command(name)?, PathBuf::new()));
        };

        if is_built_in {
            if !project.replaces_built_in(name)? {
                return Ok(Binary::new(built_in::command(name)?, project.root));
            }
            writeln!(
                console.err,
                "note: the `{name}` target in {} replaces the built-in target",
                project.manifest().display()
            )?;
        }

        if let Some(arguments) = coverage_arguments {
            if let Some(coverage) = SourceCoverage::new(arguments) {
                let Instrumented { command, options } = project.instrument(name, &coverage)?;
                let binary = Binary::new(command, project.root);
                return Ok(Binary { options, ..binary });
            }
            writeln!(
                console.err,
                "note: to list the functions that never ran, run `rustup component add llvm-tools`"
            )?;
        }

        let command = Command::new(project.build(name)?);
        Ok(Binary::new(command, project.root))
    }
}

/// Creates the error for a target that is not built in, outside any project.
fn no_project(name: &str, directory: &Path) -> CommandError {
    let help = similar_target(name, &built_in::NAMES).unwrap_or_else(|| {
        format!(
            "help: change to your project directory, or create a target with `modelfuzz new`\n\
             help: these targets need no project: {}",
            built_in::NAMES.join(", ")
        )
    });

    CommandError::usage(format!(
        "no such target: `{name}`; could not find `fuzz/Cargo.toml` in `{}` or any parent \
         directory\n{help}",
        directory.display()
    ))
}

/// Replaces this process with `command`, so that it receives signals directly.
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
    unreachable!("target binaries exist only on Linux")
}
