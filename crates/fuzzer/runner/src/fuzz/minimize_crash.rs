//! `cargo fuzz tmin`, which is libFuzzer's `-minimize_crash=1`.
//!
//! libFuzzer would start a process for every smaller input, so the input goes through a triage instead.

use std::fs;
use std::process::ExitCode;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_report::{ReproFile, counted, printable};

use crate::bugs::summary::UNFINISHED;
use crate::bugs::triage::{Policy, Triage};
use crate::bugs::{Storage, StoredFailure};
use crate::fuzz::flags::{CommandLine, flag_value};
use crate::fuzz::{jobs, shutdown};
use crate::{CommandError, Exit, files, print_message, warn, write_text_beside};

/// The flags that say how a job detects failures.
const LIMITS: [&str; 3] = ["timeout", "rss_limit_mb", "malloc_limit_mb"];

/// Minimises the input on the command line, and prints the path of the result.
///
/// # Errors
///
/// Returns an error if a file cannot be read or written, or a process cannot be started.
pub fn run(target: &dyn Target, line: &CommandLine) -> Result<ExitCode, CommandError> {
    let [input] = line.artifacts.files() else {
        return Err(CommandError::usage(
            "'-minimize_crash' needs exactly one input file",
        ));
    };
    let original = fs::read(input).map_err(|error| CommandError::unreadable(input, error))?;
    let schedule = Schedule::from_bytes(&original, line.settings.options.max_choices);

    let directory = line.artifacts.directory();
    files::writable(&directory).map_err(|error| CommandError::unwritable(&directory, error))?;

    // cargo-fuzz always passes `-runs`, as the number of attempts at each step, so that is no limit here.
    let mut policy = Policy::default();
    policy.limits.seconds = line.seconds().map(u64::from);
    let mut triage = Triage::new(target, &line.settings, policy);
    for name in LIMITS {
        let flag = flag_value(&line.arguments, name).map(|value| format!("-{name}={value}"));
        triage.job_flags.extend(flag);
    }

    shutdown::defer_once();
    let sighting = jobs::run_once(target, &line.settings, &triage.job_flags, &schedule)?;
    let mut smallest = Smallest(None);
    let store = triage.examine(Vec::from_iter(sighting), &mut smallest)?;

    let failure = store.failures.iter().find(|failure| failure.reproduces);
    let (Some(failure), Some(file)) = (failure, smallest.0) else {
        if shutdown::is_requested() {
            return Ok(Exit::Interrupted.into());
        }
        print_message(format_args!(
            "error: the input {} did not crash\n",
            input.display()
        ));
        return Ok(Exit::Failure.into());
    };

    let path = (line.artifacts).store_minimized(&original, &file.schedule.to_bytes())?;
    if let Err(error) = write_text_beside(path.as_ref(), &file) {
        warn(error);
    }

    let named = format!("failure: {}\n", failure.signature);
    print_message(printable(&format!(
        "{}modelfuzz: minimised from {} to {}: {path}\n",
        failure.report.as_ref().unwrap_or(&named),
        schedule.0.len(),
        counted(file.schedule.0.len(), "choice")
    )));
    if failure.is_unfinished {
        print_message(format_args!(
            "note: {UNFINISHED}; to continue, run `tmin` on the result\n"
        ));
    }

    if shutdown::is_requested() {
        return Ok(Exit::Interrupted.into());
    }
    Ok(ExitCode::SUCCESS)
}

/// Keeps only the last schedule of a triage.
struct Smallest(Option<ReproFile>);

impl Storage for Smallest {
    fn save(&mut self, _: &mut StoredFailure, file: &ReproFile) -> Result<(), CommandError> {
        self.0 = Some(file.clone());
        Ok(())
    }
}
