//! Turns the recorded inputs of dead processes into ordinary files.

use std::fs::{self, File};
use std::io::{ErrorKind, Read};
use std::path::{Path, PathBuf};

use modelfuzz_core::schedule::Schedule;
use modelfuzz_report::{ReproFile, create};
use sha1_smol::Sha1;

use super::{MAGIC, RecorderFile, is_at, location, remove};
use crate::{CommandError, next_commands, write_text_beside};

/// Returns the name that libFuzzer gives to an input: the SHA-1 of its bytes in hexadecimal.
pub fn input_name(input: &[u8]) -> String {
    Sha1::from(input).digest().to_string()
}

/// Returns the file to which libFuzzer has written an input, if any.
pub fn kept_at(prefix: &str, exact: Option<&str>, input: &[u8]) -> Option<String> {
    let name = input_name(input);
    let usual =
        ["crash", "timeout", "oom", "slow-unit"].map(|kind| format!("{prefix}{kind}-{name}"));

    // The recorder truncates inputs to its capacity, so the file may be longer.
    let mut paths = exact.map(str::to_owned).into_iter().chain(usual);
    paths.find(|path| fs::read(path).is_ok_and(|bytes| bytes.starts_with(input)))
}

/// Returns the recorder's file of a dead process, and the input that it was executing, if any.
pub(crate) fn last_input(prefix: &str, process: u32) -> Option<(PathBuf, Vec<u8>)> {
    let (directory, start) = location(prefix);
    let path = directory.join(format!("{start}{process}-0"));

    let input = RecorderFile::parse(&fs::read(&path).ok()?)?.input?;
    Some((path, input))
}

/// Saves the inputs of dead processes and returns a message for each. Files belonging to live
/// processes are left alone.
///
/// `current` describes this run, and supplies operation names for processes that used the same
/// target and options.
///
/// # Errors
///
/// Returns an error if an input cannot be written. The recorder's file then stays for the next run.
pub fn recover(prefix: &str, current: &ReproFile) -> Result<Vec<String>, CommandError> {
    let (directory, start) = location(prefix);
    // The directory is usually missing, because it is removed with its last file.
    let Ok(entries) = fs::read_dir(directory) else {
        return Ok(Vec::new());
    };

    let mut paths = Vec::new();
    for entry in entries.flatten() {
        if entry.file_name().to_string_lossy().starts_with(&start) && entry.path().is_file() {
            paths.push(entry.path());
        }
    }
    paths.sort();

    let mut messages = Vec::new();
    for path in paths {
        messages.extend(recover_file(prefix, &path, current)?);
    }
    Ok(messages)
}

/// Recovers the input from one file and removes the file. Returns a message unless the input had
/// already been saved.
fn recover_file(
    prefix: &str,
    path: &Path,
    current: &ReproFile,
) -> Result<Option<String>, CommandError> {
    // Another run may be recovering the same file, or its owner may still be alive and hold the
    // lock.
    let Ok(mut file) = File::open(path) else {
        return Ok(None);
    };
    if file.try_lock().is_err() || !is_at(&file, path) {
        return Ok(None);
    }

    // An empty file belongs to a process that has not written the header yet.
    let mut bytes = Vec::new();
    let is_ours =
        file.read_to_end(&mut bytes).is_ok() && (bytes.is_empty() || bytes.starts_with(MAGIC));
    if !is_ours {
        return Ok(None);
    }

    let mut message = None;
    if let Some(recorded) = RecorderFile::parse(&bytes)
        && let Some(input) = &recorded.input
        && kept_at(prefix, None, input).is_none()
    {
        message = Some(write_input(prefix, input, &recorded.description, current)?);
    }

    remove(path);
    Ok(message)
}

/// Saves an input and its text file, and returns a message suggesting what to run next.
fn write_input(
    prefix: &str,
    input: &[u8],
    description: &str,
    current: &ReproFile,
) -> Result<String, CommandError> {
    let path = format!("{prefix}killed-{}", input_name(input));

    // An existing file with this name has the same contents.
    if let Err(error) = create(Path::new(&path), input)
        && error.kind() != ErrorKind::AlreadyExists
    {
        return Err(CommandError::usage(format!(
            "could not write {path}: {error}; the killed process's input remains in {} until it \
             can be written",
            location(prefix).0.display()
        )));
    }

    let message = format!(
        "modelfuzz: an earlier process was killed during an execution; the input may be the \
         cause: {path}\n"
    );
    let Ok(mut recorded) = ReproFile::parse_comments(description) else {
        return Ok(message);
    };
    if (&recorded.target, &recorded.options) == (&current.target, &current.options) {
        recorded.text_format = current.text_format.clone();
        recorded.other_sizes.clone_from(&current.other_sizes);
    }
    let recorded = recorded.with_schedule(Schedule::from_bytes(input, usize::MAX));

    // The directory may be untrusted, so the suggested commands must not include the recorded
    // options. They refer to the text file instead, whose options `replay` checks.
    let target = recorded.target.as_deref().unwrap_or("TARGET");
    match write_text_beside(Path::new(&path), &recorded) {
        Ok(text) => Ok(message + &next_commands(target, &text.to_string_lossy(), &[])),
        Err(error) => Ok(format!("{message}modelfuzz: {error}\n")),
    }
}
