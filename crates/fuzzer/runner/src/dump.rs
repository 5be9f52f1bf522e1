//! `replay --format=dump`: runs a schedule up to a given choice, and dumps every node's files and
//! memory to a directory.

use std::path::Path;

use modelfuzz_report::{counted, quoted};

use super::input::Input;
use super::replay::exit;
use modelfuzz_core::schedule::Configuration;

use crate::{CommandError, Console, Outcome, Runner};

/// Runs the first `at` choices (all of them by default) and writes the dump.
pub(super) fn run(
    runner: &mut Runner<'_>,
    input: &Input,
    directory: &str,
    at: Option<usize>,
    console: &mut Console<'_>,
) -> Outcome {
    let choices = &input.schedule.0;
    if let Some(count) = at.filter(|&count| count > choices.len()) {
        return Err(CommandError::usage(format!(
            "invalid value '{count}' for '--at': the schedule has {}",
            counted(choices.len(), "choice")
        )));
    }
    if Path::new(directory).symlink_metadata().is_ok() {
        return Err(CommandError::usage(format!(
            "{directory} already exists; choose a new directory with --out"
        )));
    }

    let failure = match at {
        Some(count) => runner.run_with(Configuration::of(choices), |execution| {
            execution.begin_with(&choices[..count], &mut ())
        })?,
        None => runner.run(&input.schedule, &mut ())?,
    };
    let Some(processes) = runner.execution_mut().system_mut().processes() else {
        return Err(CommandError::usage(
            "--format=dump: this target has no data directories or core dumps, because its \
             nodes are not processes\n\
             help: to debug a node, run the target binary in a debugger",
        ));
    };
    let commands = processes
        .dump(Path::new(directory))
        .map_err(|error| CommandError::usage(format!("--format=dump: {error}")))?;

    match &failure {
        Some(failure) => writeln!(
            console.out,
            "{failure}\nwrote the state at the failure to {directory}"
        )?,
        None => {
            let count = at.unwrap_or(choices.len());
            writeln!(
                console.out,
                "wrote the state after {} to {directory}",
                counted(count, "choice")
            )?;
        }
    }
    for command in commands {
        let words: Vec<String> = command.iter().map(|word| quoted(word)).collect();
        writeln!(console.out, "  {}", words.join(" "))?;
    }
    Ok(exit(failure.as_ref()))
}
