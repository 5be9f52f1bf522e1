//! Gives `-fork`, which is also `cargo fuzz run --jobs`, the verdict of a single job.
//!
//! libFuzzer drops a seed that fails without a word, and reports only the exit code of one of its children. It therefore
//! runs in a child itself, and every process below leaves a report in a directory.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::process::{Command, ExitStatus};
use std::sync::Mutex;

use serde::{Deserialize, Serialize};

use super::flags::{CommandLine, is_flag_on};
use super::overview::Overview;
use super::shutdown;
use super::verdict::Evidence;
use crate::child::{Event, Mailbox, Message, Supervisor, own_command};
use crate::files::no_temporary;
use crate::{CommandError, Exit, print_message, warn};

/// The environment variable with the directory for the reports.
pub const REPORTS_VARIABLE: &str = "MODELFUZZ_FORK_REPORTS";

/// This process's report. It stays empty if the process dies.
static REPORT: Mutex<Option<File>> = Mutex::new(None);

/// How a process below `-fork` has ended.
#[derive(Debug, Serialize, Deserialize)]
pub enum Report {
    /// It has checked this much without a failure.
    Evidence(Box<Evidence>),
    /// It has found a failure, and printed this.
    Failure(String),
}

/// How the whole run has ended.
#[derive(Debug)]
pub enum Ending {
    /// With this exit code, whose reason has been printed.
    Exited(u8),
    /// With the verdict "unknown", for this reason.
    Unknown(String),
}

/// Creates this process's report in the directory that [`REPORTS_VARIABLE`] names.
///
/// # Errors
///
/// Fails if the file cannot be created.
pub fn begin_report(directory: &Path) -> Result<(), CommandError> {
    let created = tempfile::NamedTempFile::new_in(directory).map_err(no_temporary)?;
    let (file, _) = created.keep().map_err(|it| no_temporary(it.error))?;
    *REPORT.lock().expect("nothing panics under this lock") = Some(file);
    Ok(())
}

/// Completes this process's report, if it has one.
pub fn report(report: impl FnOnce() -> Report) {
    let file = REPORT
        .lock()
        .expect("nothing panics under this lock")
        .take();
    if let Some(mut file) = file {
        let json = serde_json::to_vec(&report()).expect("all keys are strings");

        // An incomplete report makes the verdict unknown.
        let _ = file.write_all(&json);
    }
}

/// Checks the whole corpus, runs libFuzzer with these arguments, and judges the reports.
///
/// # Errors
///
/// Fails if a process cannot be started, or has an error.
pub fn run(line: &CommandLine, arguments: &[OsString]) -> Result<Ending, CommandError> {
    let directory = tempfile::tempdir().map_err(no_temporary)?;
    let command = || -> Result<Command, CommandError> {
        let mut command = own_command()?;
        command.args(arguments);
        command.env(REPORTS_VARIABLE, directory.path());
        Ok(command)
    };
    shutdown::defer();

    if !line.seeds.is_empty() {
        let code = code_of(command()?.args(["-fork=0", "-runs=0"]).status()?);
        if code != 0 && !is_flag_on(&line.arguments, "ignore_crashes") {
            return Ok(Ending::Exited(code));
        }
    }

    match supervise(command()?)? {
        _ if shutdown::is_requested() => Ok(Ending::Exited(Exit::Interrupted as u8)),
        0 => judge(line, directory.path()),
        code => Ok(Ending::Exited(code)),
    }
}

/// Runs libFuzzer's own parent process, and returns its exit code.
fn supervise(command: Command) -> Result<u8, CommandError> {
    let mut supervisor = Supervisor::default();
    supervisor.start(1, command, Mailbox::create(None)?)?;

    let mut code = 0;
    while let Some(event) = supervisor.next_event()? {
        match event {
            Event::Message(_, Message::Error(exit, text)) => {
                return Err(CommandError::of_child(exit, text));
            }
            Event::Message(_, Message::Warning(text)) => warn(text),
            Event::Exited(_, status, _) => code = code_of(status),
            _ if shutdown::is_requested() => supervisor.stop(),
            _ => {}
        }
    }
    Ok(code)
}

fn code_of(status: ExitStatus) -> u8 {
    let code = status.code().and_then(|code| u8::try_from(code).ok());
    code.unwrap_or(Exit::Failure as u8)
}

/// Combines the reports. libFuzzer ignores a failure while it merges a child's inputs, and once the time is up.
fn judge(line: &CommandLine, directory: &Path) -> Result<Ending, CommandError> {
    let ignores = |kind: &str| is_flag_on(&line.arguments, &format!("ignore_{kind}"));
    let (mut evidence, mut is_incomplete) = (Vec::new(), false);

    for file in fs::read_dir(directory)? {
        match serde_json::from_slice(&fs::read(file?.path())?) {
            Ok(Report::Evidence(more)) => evidence.push(*more),
            Ok(Report::Failure(_)) if ignores("crashes") => {}
            Ok(Report::Failure(text)) => {
                print_message(text);
                return Ok(Ending::Exited(line.failure_code() as u8));
            }
            Err(_) => is_incomplete |= !["crashes", "timeouts", "ooms"].into_iter().any(ignores),
        }
    }

    let mut overview = Overview::new(line);
    if let Some(all) = Evidence::combine(evidence.into_iter()) {
        overview.receive(1, Message::Evidence(Box::new(all)));
        overview.print_missing();
    }

    let lost = is_incomplete.then(|| {
        format!(
            "unknown: a job has died without a report\n  help: look for its input in {}\n",
            line.artifacts.directory().display()
        )
    });
    let reason = lost.or_else(|| overview.unknown());
    Ok(reason.map_or(Ending::Exited(0), Ending::Unknown))
}
