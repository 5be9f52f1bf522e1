//! Passes failures from jobs to their parent process, as files in a directory.
//!
//! The first job to find a signature claims it by creating an empty `HASH.claim` file, and is the
//! only job to save a schedule for it. The parent saves any additional schedules.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::group::Failing;
use crate::CommandError;
use crate::fuzz::recorded_input::input_name;

/// The extension of a complete message.
const EXTENSION: &str = "failures";

const CLAIM: &str = "claim";

/// Failures with the same signature that a job has found since its last message.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Message {
    pub signature: String,
    pub failures: u64,
    /// A schedule that differs from the job's earlier ones.
    pub failing: Option<Failing>,
    /// The report and the file of this schedule, if the job has claimed the signature.
    pub first: Option<(String, String)>,
}

/// Returns whether this job is the first to find this signature.
pub(super) fn claim(directory: &Path, signature: &str) -> Result<bool, CommandError> {
    match File::create_new(claim_file(directory, signature)) {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(unusable(directory, &error)),
    }
}

fn claim_file(directory: &Path, signature: &str) -> PathBuf {
    directory.join(format!("{}.{CLAIM}", input_name(signature.as_bytes())))
}

/// Counts the signatures that a job has claimed, but for which `messages` has no schedule.
pub(crate) fn count_lost(directory: &Path, messages: &[Message]) -> Result<usize, CommandError> {
    let mut claims = files_with_extension(directory, CLAIM)?;
    for message in messages.iter().filter(|it| it.failing.is_some()) {
        let own = claim_file(directory, &message.signature);
        claims.retain(|claim| *claim != own);
    }
    Ok(claims.len())
}

/// Writes a message. `number` must be unique within the job.
pub(crate) fn send(directory: &Path, number: u64, message: &Message) -> Result<(), CommandError> {
    let text = serde_json::to_string(message).expect("a message contains only strings and numbers");

    // The parent process must not read an incomplete file.
    let draft = directory.join(format!("{}-{number}.draft", std::process::id()));
    fs::write(&draft, text)
        .and_then(|()| fs::rename(&draft, draft.with_extension(EXTENSION)))
        .map_err(|error| unusable(directory, &error))
}

/// Returns the messages that jobs have sent since the last call.
pub(super) fn receive(directory: &Path) -> Result<Vec<Message>, CommandError> {
    let mut messages = Vec::new();
    for file in message_files(directory)? {
        messages.push(read(&file).expect("a job wrote the file"));
        fs::remove_file(&file).map_err(|error| unusable(directory, &error))?;
    }
    Ok(messages)
}

/// Lists the files with messages, in a fixed order.
pub(crate) fn message_files(directory: &Path) -> Result<Vec<PathBuf>, CommandError> {
    files_with_extension(directory, EXTENSION)
}

fn files_with_extension(directory: &Path, extension: &str) -> Result<Vec<PathBuf>, CommandError> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).map_err(|error| unusable(directory, &error))? {
        let file = entry.map_err(|error| unusable(directory, &error))?.path();
        if file.extension().is_some_and(|it| it == extension) {
            files.push(file);
        }
    }

    files.sort();
    Ok(files)
}

/// Returns `None` if the file is damaged, as after its machine has lost power.
pub(crate) fn read(file: &Path) -> Option<Message> {
    serde_json::from_slice(&fs::read(file).ok()?).ok()
}

fn unusable(directory: &Path, error: &io::Error) -> CommandError {
    CommandError::usage(format!(
        "could not record a failure in {}: {error}",
        directory.display()
    ))
}
