//! The command-line interface of target binaries, independent of libFuzzer.
//!
//! The `modelfuzz` CLI builds a target binary and forwards [`TargetCommand`]s such as `replay` to
//! it. Both share these definitions, so showing help requires no build.
//!
//! [`run`] parses a command line and runs the command. A command prints to a [`Console`] and returns
//! an [`Exit`] code:
//!
//! ```
//! use modelfuzz_runner::{Console, Exit};
//!
//! let arguments = ["replay", "no-such-file"].map(String::from);
//! let mut console = Console {
//!     out: &mut std::io::stdout(),
//!     err: &mut std::io::stderr(),
//! };
//!
//! let exit = modelfuzz_runner::run(&canary_target::simulation(), &arguments, &mut console);
//! assert_eq!(exit, Some(Exit::Usage));
//! ```
//!
//! The `fuzz` module implements the `run` command line.

/// Appends a formatted line to a `String`. Unlike `writeln!`, the macro returns no `Result`.
macro_rules! push_line {
    ($text:expr, $($format:tt)+) => {{
        let line = format!($($format)+);
        $text.push_str(&line);
        $text.push('\n');
    }};
}

// Most commands need Linux, and so do the parts of other modules that only they use.
mod arguments;
#[cfg_attr(any(not(target_os = "linux"), fuzzing), allow(unused))]
pub mod bugs;
// Only the CLI starts campaigns, so cargo-fuzz need not compile them.
#[cfg(all(target_os = "linux", not(fuzzing)))]
mod campaign;
mod cargo_fuzz;
mod causality;
#[cfg(target_os = "linux")]
mod check_target;
#[cfg(target_os = "linux")]
#[cfg_attr(fuzzing, allow(unused))]
pub mod child;
mod console;
#[cfg_attr(not(target_os = "linux"), allow(unused))]
mod coverage;
pub mod debugger;
pub mod dictionary;
mod dump;
pub mod edges;
#[cfg_attr(not(target_os = "linux"), allow(unused))]
mod error;
mod executable;
#[cfg_attr(not(target_os = "linux"), allow(unused))]
mod files;
#[cfg(target_os = "linux")]
#[cfg_attr(fuzzing, allow(unused))]
pub mod fuzz;
pub mod help;
mod input;
mod internal_panic;
#[cfg_attr(not(target_os = "linux"), allow(unused))]
pub mod json;
#[cfg_attr(any(not(target_os = "linux"), fuzzing), allow(unused))]
pub mod log;
mod merge;
#[cfg(target_os = "linux")]
mod minimize;
mod options;
#[cfg_attr(not(target_os = "linux"), allow(unused))]
mod output;
mod plot;
#[cfg_attr(not(target_os = "linux"), allow(unused))]
mod printed_command;
mod progress;
mod property_table;
mod random;
mod replay;
mod replay_corpus;
mod replay_once;
#[cfg_attr(not(target_os = "linux"), allow(unused))]
mod schedule_files;
#[cfg_attr(not(target_os = "linux"), allow(unused))]
mod settings;
#[cfg_attr(not(target_os = "linux"), allow(unused))]
mod stored_failure;
mod terminal;
#[cfg(test)]
mod toy;

use std::path::Path;

use clap::{Command, FromArgMatches, Subcommand};
use modelfuzz_core::Target;
use modelfuzz_engine::runner::Runner;

pub use arguments::*;
pub use bugs::{KnownBugs, Needs};
pub use console::Console;
pub use error::{CommandError, Exit, Outcome};
pub use executable::this_program;
pub use files::{creatable, directory, is_descriptor, name, not_there, regular, writable};
pub use internal_panic::{exit_on_panic, is_test_panic_requested, test_panic};
pub use modelfuzz_pipeline::Settings;
use modelfuzz_report::{ExecutionLog, ReproFile};
pub use options::parse_options;
#[cfg(target_os = "linux")]
use printed_command::command_for;
pub use printed_command::{detect_cli, next_commands};
pub use progress::{Activity, Progress};
pub use schedule_files::write_text_beside;
pub use terminal::{Stream, detect_colour, print_message, warn};

/// The environment variable that makes the CLI act as a built-in target's binary.
pub const BUILT_IN_VARIABLE: &str = "MODELFUZZ_BUILT_IN_TARGET";

/// Runs the subcommand named by the first argument, or returns `None` if there is no such
/// subcommand. `arguments` excludes the program name.
pub fn run(target: &dyn Target, arguments: &[String], console: &mut Console<'_>) -> Option<Exit> {
    if !is_command(arguments.first()?) {
        return None;
    }

    let outcome = parse_and_execute(target, arguments, console);
    Some(console.conclude(outcome))
}

/// Returns whether [`run`] handles a command line that starts with this argument.
pub fn is_command(name: &str) -> bool {
    matches!(name, "help" | "--help" | "-h" | "--version" | "-V")
        || commands().find_subcommand(name).is_some()
}

/// Suggests a subcommand for a mistyped name.
pub fn similar_command(name: &str) -> Option<String> {
    let commands = commands();
    let names = commands.get_subcommands().map(Command::get_name);
    modelfuzz_tla::nearest(name, names).map(str::to_owned)
}

fn commands() -> Command {
    TargetCommand::augment_subcommands(Command::new("target"))
}

fn parse_and_execute(
    target: &dyn Target,
    arguments: &[String],
    console: &mut Console<'_>,
) -> Outcome {
    let parser = commands()
        .name(target.name())
        .version(env!("CARGO_PKG_VERSION"))
        .no_binary_name(true)
        .mut_subcommands(|command| help::for_target(command, target));
    let matches = match parser.try_get_matches_from(arguments) {
        Ok(matches) => matches,
        // clap returns the help and the version as errors.
        Err(help) if !help.use_stderr() => return console.print_help(&help.render()),
        Err(error) => return Err(error.into()),
    };

    let mut command = TargetCommand::from_arg_matches(&matches)?;
    let (_, matches) = matches.subcommand().expect("a command was parsed");
    options::add_own_options(target, matches, command.execution_mut());

    match command {
        TargetCommand::Replay(args) if Path::new(&args.file).is_dir() => {
            replay_corpus::run(target, &args, console)
        }
        TargetCommand::Replay(args) => replay::run(target, &args, console),
        #[cfg(target_os = "linux")]
        TargetCommand::Minimize(args) => minimize::run(target, &args, console),
        TargetCommand::Causality(args) => causality::run(target, &args, console),
        #[cfg(all(target_os = "linux", not(fuzzing)))]
        TargetCommand::Campaign(args) => campaign::run(target, &args, console),
        #[cfg(all(target_os = "linux", fuzzing))]
        TargetCommand::Campaign(_) => Err(CommandError::usage(format!(
            "cargo-fuzz's build has no campaigns; run 'modelfuzz campaign {}' instead",
            target.name()
        ))),
        TargetCommand::Coverage(args) => coverage::run(target, &args, console),
        TargetCommand::Merge(args) => merge::run(target, &args, console),
        #[cfg(target_os = "linux")]
        TargetCommand::CheckTarget(args) => check_target::run(target, &args, console),
        #[cfg(target_os = "linux")]
        TargetCommand::Task(args) => child::run_task(target, &args, console),
        #[cfg(not(target_os = "linux"))]
        _ => Err(CommandError::usage("this command needs Linux")),
    }
}

#[cfg(test)]
mod tests;
