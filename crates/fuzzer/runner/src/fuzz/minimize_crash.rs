//! `cargo fuzz tmin`, which is libFuzzer's `-minimize_crash=1`.
//!
//! libFuzzer prints a whole failure and saves a file each time it finds a smaller input. It therefore
//! runs in a child process with a temporary directory, and we keep only the last input. Unlike
//! `minimize`, it also preserves failures that only libFuzzer detects, such as leaks and memory limits.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, ExitCode, ExitStatus};
use std::time::Duration;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::codec::CHOICE_BYTES;
use modelfuzz_report::{counted, join_options, printable};

use crate::child::own_command;
use crate::fuzz::flags::{CommandLine, OPTIONS_VARIABLE, is_flag_on};
use crate::fuzz::shutdown;
use crate::{Activity, CommandError, Exit, print_message, warn};

/// The environment variable that marks the child process.
const CHILD_VARIABLE: &str = "MODELFUZZ_MINIMIZE_CRASH";

/// How many lines of libFuzzer's output are shown if it gives up.
const LAST_LINES: usize = 5;

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Returns whether the command line is for [`run`].
#[expect(
    clippy::disallowed_methods,
    reason = "the parent process sets the variable"
)]
pub fn is_requested(line: &CommandLine) -> bool {
    // libFuzzer itself complains about any other number of inputs.
    is_flag_on(&line.arguments, "minimize_crash")
        && line.artifacts.files().len() == 1
        && std::env::var_os(CHILD_VARIABLE).is_none()
}

/// Minimises the input on the command line, and prints the path of the result.
///
/// # Errors
///
/// Returns an error if a file cannot be read or written, or a process cannot be started.
pub fn run(target: &dyn Target, line: &CommandLine) -> Result<ExitCode, CommandError> {
    let input = &line.artifacts.files()[0];
    let original = fs::read(input).map_err(|error| CommandError::unreadable(input, error))?;

    // libFuzzer passes this path to a shell, and the user's own has been checked for that.
    let parent = line.artifacts.directory();
    let directory = tempfile::Builder::new()
        .prefix(".minimizing-")
        .tempdir_in(&parent)
        .map_err(|error| CommandError::unwritable(&parent, error))?;
    let name = directory.path().file_name().expect("it has a name");
    let smallest = parent.join(name).join("smallest");
    let log = directory.path().join("log");

    let child = || -> Result<Command, CommandError> {
        let mut command = own_command()?;
        let options = join_options(&line.settings.to_args(target));
        command.env(OPTIONS_VARIABLE, options);
        command.env(CHILD_VARIABLE, "1");
        Ok(command)
    };

    let mut exact_path = OsString::from("-exact_artifact_path=");
    exact_path.push(&smallest);
    let mut minimizer = child()?;
    minimizer.args(&line.arguments[1..]).arg(exact_path);

    shutdown::defer_once();
    let (status, output) = watch(minimizer, &log, &smallest)?;
    let result = match fs::read(&smallest) {
        Ok(result) if status.success() || shutdown::is_requested() => result,
        _ if shutdown::is_requested() => return Ok(Exit::Interrupted.into()),
        _ => return Ok(give_up(status, &output)),
    };
    let path = line.artifacts.store_minimized(&original, &result)?;

    // Running an input writes its text file, from which later runs take their options.
    let mut rerun = child()?;
    for argument in &line.arguments[1..] {
        if is_flag_for_rerun(argument) {
            rerun.arg(argument);
        }
    }
    rerun.arg(&path);
    report(run_logged(rerun, &log)?);

    print_message(format_args!(
        "modelfuzz: minimised from {} to {}: {}\n",
        original.len() / CHOICE_BYTES,
        counted(result.len() / CHOICE_BYTES, "choice"),
        printable(&path)
    ));

    if shutdown::is_requested() {
        return Ok(Exit::Interrupted.into());
    }
    Ok(ExitCode::SUCCESS)
}

fn is_flag_for_rerun(argument: &OsString) -> bool {
    let argument = argument.to_string_lossy();
    argument.starts_with('-')
        && !argument.starts_with("-minimize_crash=")
        && !argument.starts_with("-exact_artifact_path=")
}

/// Runs libFuzzer's minimiser, and shows the length of its smallest input meanwhile.
fn watch(
    mut minimizer: Command,
    log: &Path,
    smallest: &Path,
) -> Result<(ExitStatus, String), CommandError> {
    let activity = Activity::counting(|choices| match choices {
        0 => "minimising".to_owned(),
        _ => format!("minimising: {} left", counted(choices as usize, "choice")),
    });

    let parent = std::process::id();
    // SAFETY: the function only makes system calls.
    unsafe {
        minimizer.pre_exec(move || {
            shutdown::follow_parent(parent);
            Ok(())
        });
    }

    let mut process = with_log(&mut minimizer, log)?.spawn().map_err(failed)?;
    let mut is_stopping = false;
    loop {
        if let Some(status) = process.try_wait().map_err(failed)? {
            return Ok((status, read_log(log)?));
        }
        if shutdown::is_requested() && !std::mem::replace(&mut is_stopping, true) {
            shutdown::stop_job(process.id());
        }

        if let Ok(metadata) = smallest.metadata() {
            activity.set_count(metadata.len() / CHOICE_BYTES as u64);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn run_logged(mut command: Command, log: &Path) -> Result<(ExitStatus, String), CommandError> {
    let status = with_log(&mut command, log)?.status().map_err(failed)?;
    Ok((status, read_log(log)?))
}

fn with_log<'c>(command: &'c mut Command, log: &Path) -> Result<&'c mut Command, CommandError> {
    let file = File::create(log).map_err(|error| CommandError::unwritable(log, error))?;
    Ok(command.stdout(file.try_clone()?).stderr(file))
}

fn read_log(log: &Path) -> Result<String, CommandError> {
    let bytes = fs::read(log).map_err(|error| CommandError::unreadable(log, error))?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Shows how the result fails, in our own words or in those of libFuzzer or a sanitizer.
fn report((status, output): (ExitStatus, String)) {
    if status.success() {
        return warn("the result did not fail again; the target may not be deterministic");
    }

    for start in ["failure: ", "SUMMARY: "] {
        if let Some(line) = output.lines().find(|line| line.starts_with(start)) {
            return print_message(format_args!("{line}\n"));
        }
    }
}

/// Shows why libFuzzer has no result, for example because the input does not fail.
fn give_up(status: ExitStatus, output: &str) -> ExitCode {
    let lines = Vec::from_iter(output.lines());
    for line in &lines[lines.len().saturating_sub(LAST_LINES)..] {
        print_message(format_args!("{line}\n"));
    }

    match status.code().and_then(|code| u8::try_from(code).ok()) {
        Some(code) if code != 0 => ExitCode::from(code),
        _ => Exit::Internal.into(),
    }
}

fn failed(error: io::Error) -> CommandError {
    CommandError::Internal(format!("could not run libFuzzer's minimiser: {error}"))
}
