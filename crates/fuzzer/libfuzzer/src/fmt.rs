//! `cargo fuzz fmt`: writes an input as text. `cargo fuzz run` and `tmin` show this text after a
//! failure.

use std::path::Path;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::runner::Runner;
use modelfuzz_runner::CommandError;
use modelfuzz_runner::fuzz::flags::{CommandLine, timeout_seconds};

use crate::signals;

/// The environment variable in which cargo-fuzz passes the output path.
pub(crate) const PATH_VARIABLE: &str = "RUST_LIBFUZZER_DEBUG_PATH";

/// Writes the choices that take effect, resolved to the nodes that act. If the system crashes or
/// hangs, all choices are written as encoded instead.
///
/// # Errors
///
/// Returns an error if the options are invalid, or if a file cannot be read or written.
pub(crate) fn write(
    target: &dyn Target,
    line: &CommandLine,
    path: &Path,
) -> Result<(), CommandError> {
    let [input] = line.artifacts.files() else {
        return Err(CommandError::usage(format!(
            "expected exactly one input file, because {PATH_VARIABLE} is set"
        )));
    };
    let bytes = std::fs::read(input).map_err(|error| CommandError::unreadable(input, error))?;

    let options = &line.settings.options;
    let schedule = Schedule::from_bytes(&bytes, options.max_choices);
    let mut runner = Runner::new(target, options)?;

    let format = runner.execution().text_format().clone();
    let write = |schedule: &Schedule| {
        std::fs::write(path, format.show_schedule(schedule) + "\n")
            .map_err(|error| CommandError::unwritable(path, error))
    };

    write(&schedule)?;
    signals::succeed_after_crash(timeout_seconds(target));
    write(&runner.applied_choices(&schedule)?)
}
