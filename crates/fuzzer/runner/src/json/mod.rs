//! `--format=json` for `run`, `replay`, `minimize` and `check-target`: one object, however the command ends.
//!
//! The system under test may print too, so the object gets standard output for itself, and all text goes to
//! standard error. A command adds its results as it goes, which has no effect in another format.

mod entries;

use std::ffi::OsString;
use std::fmt::{self, Display};
use std::fs::File;
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, OnceLock};

use serde::Serialize;

use crate::{CommandError, Exit, output, print_message};
pub(crate) use entries::{BlockedEntry, CheckEntry, title};
pub use entries::{Details, FailureEntry};

/// The format's version. Bump it when a field is removed or changes meaning.
const SCHEMA: &str = "modelfuzz-result/1";

/// The process's original standard output, if the format is JSON.
static OUTPUT: OnceLock<File> = OnceLock::new();

static RESULTS: Mutex<Results> = Mutex::new(Results::EMPTY);

/// Whether the object has been printed.
static IS_FINISHED: AtomicBool = AtomicBool::new(false);

/// What the command has found so far.
#[derive(Serialize)]
pub(crate) struct Results {
    #[serde(skip)]
    message: String,
    /// The file that gets the object instead of standard output.
    #[serde(skip)]
    pub out: Option<PathBuf>,
    pub failures: Vec<FailureEntry>,
    pub checks: Vec<CheckEntry>,
    pub blocked_actions: Vec<BlockedEntry>,
    pub warnings: Vec<String>,
}

impl Results {
    const EMPTY: Results = Results {
        message: String::new(),
        out: None,
        failures: Vec::new(),
        checks: Vec::new(),
        blocked_actions: Vec::new(),
        warnings: Vec::new(),
    };

    fn object<'a>(&'a self, exit_code: u8, message: fmt::Arguments<'a>) -> Object<'a> {
        let is = |exit: Exit| exit_code == exit as u8;
        let has_failure = self.failures.iter().any(|it| !it.details.undecided);

        let verdict = match exit_code {
            _ if is(Exit::Usage) || is(Exit::Internal) || is(Exit::OutputClosed) => "error",
            _ if is(Exit::Differs) => "differs",
            _ if is(Exit::Unknown) => "unknown",
            _ if is(Exit::Interrupted) => "interrupted",
            // `minimize FILE` succeeds with a failure.
            _ if is(Exit::Success) && !has_failure => "ok",
            _ => "failure",
        };
        Object {
            schema: SCHEMA,
            verdict,
            exit_code,
            message,
            results: self,
        }
    }
}

#[derive(Serialize)]
struct Object<'a> {
    schema: &'static str,
    verdict: &'static str,
    exit_code: u8,
    message: fmt::Arguments<'a>,
    #[serde(flatten)]
    results: &'a Results,
}

/// Returns whether the arguments of a command ask for this object. They need not be valid, because an error in
/// them gets one too.
pub fn is_requested(command: &str, arguments: &[OsString]) -> bool {
    let has = |word: &str| arguments.iter().any(|it| it == word);
    let has_pair = arguments.windows(2).any(|it| it == ["--format", "json"]);

    ["run", "replay", "minimize", "minimise", "check-target"].contains(&command)
        && (has("--format=json") || has_pair)
        && !(has("--help") || has("-h"))
}

/// Reserves standard output for the object. Call this before anything is printed.
///
/// # Errors
///
/// Fails if a standard stream is closed.
#[cfg(target_os = "linux")]
pub fn start() -> io::Result<()> {
    use std::os::fd::AsFd;

    let original = io::stdout().as_fd().try_clone_to_owned()?;
    replace_output(libc::STDERR_FILENO)?;
    OUTPUT.get_or_init(|| original.into());
    Ok(())
}

/// Undoes [`start`] in a process that is about to replace itself. Signal handlers may call this.
#[cfg(target_os = "linux")]
pub fn restore_output() -> io::Result<()> {
    use std::os::fd::AsRawFd;

    OUTPUT
        .get()
        .map_or(Ok(()), |it| replace_output(it.as_raw_fd()))
}

#[cfg(target_os = "linux")]
fn replace_output(descriptor: libc::c_int) -> io::Result<()> {
    // SAFETY: no Rust value owns standard output, and the call fails unless the descriptor is open.
    if unsafe { libc::dup2(descriptor, libc::STDOUT_FILENO) } < 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(())
}

/// Changes the results, if this process will print them.
pub(crate) fn update(change: impl FnOnce(&mut Results)) {
    if OUTPUT.get().is_some() {
        change(&mut RESULTS.lock().expect("a panic ends the process"));
    }
}

/// Adds lines to the message that explains the verdict.
pub(crate) fn explain(text: impl Display) {
    update(|results| push_line!(results.message, "{}", text.to_string().trim_end()));
}

/// Adds a failure, unless it has no file and its signature is already there.
pub(crate) fn add_failure(entry: impl FnOnce() -> FailureEntry) {
    update(|Results { failures, .. }| {
        let entry = entry();
        if entry.file.is_some() || failures.iter().all(|it| it.signature != entry.signature) {
            failures.push(entry);
        }
    });
}

/// Prints the object. If that is impossible, returns the exit code that replaces the command's own.
pub(crate) fn finish(exit_code: u8) -> Result<(), Exit> {
    let Some(mut output) = claim_output() else {
        return Ok(());
    };

    let results = RESULTS.lock().expect("a panic ends the process");
    let text =
        output::json(&results.object(exit_code, format_args!("{}", results.message.trim_end())));
    let written = match &results.out {
        Some(path) => output::write_text(path, &text),
        None => output
            .write_all(text.as_bytes())
            .map_err(CommandError::from),
    };

    written.map_err(|error| {
        print_message(format_args!("error: {error}\n"));
        error.exit()
    })
}

/// Prints an object with only a message, in a process that is about to die. Signal handlers may call this.
pub fn abort(exit: Exit, message: fmt::Arguments<'_>) {
    if let Some(mut output) = claim_output() {
        // The exit code is right even if nobody reads this.
        let _ = serde_json::to_writer(output, &Results::EMPTY.object(exit as u8, message));
        let _ = output.write_all(b"\n");
    }
}

fn claim_output() -> Option<&'static File> {
    let output = OUTPUT.get()?;
    (!IS_FINISHED.swap(true, Ordering::Relaxed)).then_some(output)
}
