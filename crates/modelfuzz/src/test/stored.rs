//! Stores failing schedules and replays them as regression tests.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::{Options, Target};
use modelfuzz_engine::runner::Runner;
use modelfuzz_report::{ReproFile, file_name};

use super::{TestError, failure};

/// Writes a schedule to a new file in a directory, and returns its path.
pub fn store(directory: &Path, file: &ReproFile) -> io::Result<PathBuf> {
    let text = file.text();
    let path = directory.join(format!("{:.16}.txt", file_name(text.as_bytes())));
    fs::create_dir_all(directory)?;

    match modelfuzz_report::create(&path, text.as_bytes()) {
        // The name is a hash of the contents, so another test has already stored this failure.
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(path),
        result => result.map(|()| path),
    }
}

/// Replays every schedule in a directory and returns how many there were. The directory need not
/// exist.
///
/// # Errors
///
/// Returns the first failure, or an error if a file is not a schedule for this target.
pub fn replay_all(target: &dyn Target, directory: &Path) -> Result<usize, TestError> {
    let paths = files_in(directory).map_err(|error| {
        TestError::Setup(format!("could not read {}: {error}", directory.display()))
    })?;

    for path in &paths {
        let (schedule, options) = read(target, path).map_err(|error| {
            TestError::Setup(format!("could not replay {}: {error}", path.display()))
        })?;

        let mut runner = Runner::new(target, &options)?;
        if let Some(failure) = failure::report_stored(&mut runner, &schedule, path)? {
            return Err(failure);
        }

        // The skipped choices might still trigger the failure.
        let disabled = &runner.execution().profile().disabled;
        if let Some(disabled) = disabled.describe_in(&schedule.0) {
            return Err(TestError::Setup(format!(
                "could not replay {}: {disabled}\n\
                 help: re-enable these choices, or delete the file",
                path.display()
            )));
        }
    }
    Ok(paths.len())
}

/// Lists a directory's files in name order, skipping hidden files such as `.gitattributes`.
fn files_in(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };

    let mut paths = Vec::new();
    for entry in entries {
        let entry = entry?;
        if !entry.file_name().to_string_lossy().starts_with('.') {
            paths.push(entry.path());
        }
    }

    paths.sort();
    Ok(paths)
}

/// Reads a schedule and the options with which it failed.
fn read(target: &dyn Target, path: &Path) -> Result<(Schedule, Options), String> {
    // Reading a named pipe could block forever.
    if !path.is_file() {
        return Err("expected a regular file".to_owned());
    }
    let bytes = fs::read(path).map_err(|error| error.to_string())?;

    // Any byte string is a valid libFuzzer input, so a corrupt file would silently decode as a
    // different schedule.
    if !ReproFile::is_text(&bytes) {
        return Err(
            "expected a text schedule starting with `# modelfuzz schedule`\n\
             help: if the failure came from a fuzz run, use its `.txt` file"
                .to_owned(),
        );
    }
    let text = String::from_utf8_lossy(&bytes);
    let file = ReproFile::parse_comments(&text).map_err(|error| error.to_string())?;

    // Files from fuzz runs record their options. These three do not affect the system.
    for option in &file.options {
        let name = option.split('=').next().expect("`split` is never empty");
        if !["--nodes", "--max-choices", "--coverage"].contains(&name) {
            return Err(format!(
                "a test cannot apply the `{}` option\n\
                 help: make this value the target's default, and remove the option from the file",
                modelfuzz_report::printable(option)
            ));
        }
    }

    let mut options = target.defaults();
    if let Some(nodes) = &file.nodes {
        let invalid = |_| format!("invalid value {nodes:?} for `# nodes`: expected a number");
        options.nodes = nodes.parse().map_err(invalid)?;
    }

    let format = TextFormat::of(target, &options).map_err(|error| error.to_string())?;
    let schedule = format.parse(&text).map_err(|error| error.to_string())?;
    options.max_choices = options.max_choices.max(schedule.0.len());
    Ok((schedule, options))
}
