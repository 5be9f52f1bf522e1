//! Passes the causes of failures from jobs to their parent process, as files in a folder.
//!
//! The first job that finds a cause creates the empty file `HASH.claim`. Only this job stores its
//! schedule and writes `HASH.cause`.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use super::Cause;
use crate::CommandError;
use crate::fuzz::recorded_input::input_name;

/// The character between the path and the report. No path contains this character.
const SEPARATOR: char = '\0';

/// Returns whether this job is the first with a failure of this class.
pub(super) fn claim(folder: &Path, class: &str) -> Result<bool, CommandError> {
    match File::create_new(file(folder, class, "claim")) {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(unusable(folder, &error)),
    }
}

/// Writes a cause that this job has claimed.
pub(super) fn send(folder: &Path, class: &str, cause: &Cause) -> Result<(), CommandError> {
    // The parent process must not read an incomplete file.
    let draft = file(folder, class, "draft");
    fs::write(&draft, format!("{}{SEPARATOR}{}", cause.path, cause.report))
        .and_then(|()| fs::rename(&draft, file(folder, class, "cause")))
        .map_err(|error| unusable(folder, &error))
}

/// Returns the causes that jobs have sent since the last call.
pub(super) fn receive(folder: &Path) -> Result<Vec<Cause>, CommandError> {
    let failed = |error| unusable(folder, &error);

    let mut causes = Vec::new();
    for entry in fs::read_dir(folder).map_err(failed)? {
        let file = entry.map_err(failed)?.path();
        if file
            .extension()
            .is_none_or(|extension| extension != "cause")
        {
            continue;
        }

        let text = fs::read_to_string(&file).map_err(failed)?;
        let (path, report) = text.split_once(SEPARATOR).expect("a job wrote the file");
        causes.push(Cause {
            path: path.to_owned(),
            report: report.to_owned(),
        });
        fs::remove_file(&file).map_err(failed)?;
    }
    Ok(causes)
}

fn file(folder: &Path, class: &str, extension: &str) -> PathBuf {
    folder.join(format!("{}.{extension}", input_name(class.as_bytes())))
}

fn unusable(folder: &Path, error: &io::Error) -> CommandError {
    CommandError::usage(format!(
        "could not record a failure in {}: {error}",
        folder.display()
    ))
}
