//! `-fork`, which is also `cargo fuzz run --jobs`, would drop a seed that fails without a word.

use std::ffi::OsString;
use std::process::{Command, ExitCode};

use super::flags::{CommandLine, is_flag_on};
use crate::{CommandError, Exit, this_program};

/// Runs the whole corpus in a child process, before libFuzzer forks. Returns the exit code if that must end the run.
///
/// # Errors
///
/// Returns an error if the process cannot be started.
pub fn check_corpus(
    line: &CommandLine,
    arguments: &[OsString],
) -> Result<Option<ExitCode>, CommandError> {
    if !is_flag_on(&line.arguments, "fork") || line.seeds.is_empty() {
        return Ok(None);
    }

    let status = this_program().and_then(|program| {
        let mut command = Command::new(program);
        command.args(&arguments[1..]).args(["-fork=0", "-runs=0"]);
        command.status()
    });
    let status = status
        .map_err(|error| CommandError::Internal(format!("could not check the corpus: {error}")))?;

    if status.success() || is_flag_on(&line.arguments, "ignore_crashes") {
        return Ok(None);
    }
    let code = status.code().and_then(|code| u8::try_from(code).ok());
    Ok(Some(code.unwrap_or(Exit::Failure as u8).into()))
}
