//! Writes a command's results to `--out` or to standard output. Existing files are never overwritten.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use crate::{CommandError, Console, files};

/// Creates a directory if necessary and checks up front that it is writable, since it may not be
/// needed for hours.
pub(crate) fn prepare_directory(path: &str) -> Result<PathBuf, CommandError> {
    if path.is_empty() {
        return Err(CommandError::usage(
            "the directory name is empty; use '.' for the current directory",
        ));
    }

    let directory = files::create_directory(path.into())?;
    files::writable(&directory).map_err(|error| {
        CommandError::usage(format!("could not write to the directory {path}: {error}"))
    })?;
    Ok(directory)
}

/// Writes text to a new file, or to standard output if `path` is `None`.
pub(crate) fn print_or_write(
    path: Option<&str>,
    text: &str,
    console: &mut Console<'_>,
) -> Result<(), CommandError> {
    match path {
        Some(path) => {
            write_text(Path::new(path), text)?;
            writeln!(console.err, "wrote {path}")?;
        }
        None => write!(console.out, "{text}")?,
    }
    Ok(())
}

/// Writes text to a new file.
pub(crate) fn write_text(path: &Path, text: &str) -> Result<(), CommandError> {
    modelfuzz_report::create(path, text.as_bytes()).map_err(|error| not_created(path, &error))
}

/// Validates `--out` before any work starts. Returns `None` for standard output, including `-`.
pub(crate) fn check_out(out: Option<&str>) -> Result<Option<&str>, CommandError> {
    let Some(path) = out.filter(|path| *path != "-") else {
        return Ok(None);
    };

    check_new(path.as_ref()).map(|()| Some(path))
}

/// Checks that a file does not exist, and can be created.
pub(crate) fn check_new(path: &Path) -> Result<(), CommandError> {
    files::creatable(path).map_err(|error| not_created(path, &error))
}

/// Returns the first of `STEM.EXTENSION`, `STEM-2.EXTENSION` and so on that does not exist. `extension`
/// includes any dot.
pub(crate) fn unused_path(stem: &str, extension: &str) -> String {
    let mut path = format!("{stem}{extension}");
    let mut number = 1;
    while Path::new(&path).symlink_metadata().is_ok() {
        number += 1;
        path = format!("{stem}-{number}{extension}");
    }
    path
}

pub(crate) fn not_created(path: &Path, error: &io::Error) -> CommandError {
    match error.kind() {
        ErrorKind::AlreadyExists if path.is_dir() => CommandError::usage(format!(
            "{} is a directory, expected a file",
            path.display()
        )),
        ErrorKind::AlreadyExists => CommandError::usage(format!(
            "the file {} already exists; choose another path with --out",
            path.display()
        )),
        _ => CommandError::unwritable(path, error),
    }
}

/// Formats a report as JSON.
pub(crate) fn json(report: &impl serde::Serialize) -> String {
    serde_json::to_string_pretty(report).expect("all keys are strings") + "\n"
}
