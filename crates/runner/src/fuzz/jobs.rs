//! `--jobs=N`: parallel processes that search independently, with a combined progress display.
//!
//! Jobs add to the same corpus, but never read each other's schedules: each would have to run them
//! all again. libFuzzer's own `-jobs` offers no combined view, and `-fork` spends most of its time
//! starting and merging. A campaign's workers run the same `Job`.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::ErrorKind;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitCode, ExitStatus, Stdio};
use std::time::Duration;

use modelfuzz_engine::panics::BUG_NOTICE;
use modelfuzz_engine::search::Statistics;
use modelfuzz_engine::verdict::Scope;
use modelfuzz_report::ReproFile;

use crate::fuzz::job_warnings::Output;
use crate::fuzz::keep_going::{self, FailureGroups};
use crate::fuzz::recorded_input::recover;
use crate::fuzz::status::Status;
use crate::fuzz::verdict::Evidence;
use crate::fuzz::{shutdown, verdict};
use crate::{CommandError, Console, Exit, log};

/// The environment variable with the ID of the process that a job must not outlive.
pub const PARENT_VARIABLE: &str = "MODELFUZZ_PARENT";

/// How often to poll the jobs.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The output lines to show when a job finds a failure.
const SHOWN: [&str; 8] = [
    "failure:",
    "  report:",
    "  replay:",
    "  minimise:",
    "error:",
    "SUMMARY:",
    "artifact_prefix=",
    "modelfuzz: --keep-going",
];

/// The settings of a run with several jobs.
#[derive(Clone, Copy, Debug)]
pub struct Jobs<'a> {
    /// The number of processes.
    pub count: u16,
    /// The artifact prefix. Job output and logs go to a new directory next to the artifacts.
    pub prefix: &'a str,
    /// What all jobs together must check, if anything.
    pub scope: Option<Scope>,
    /// Whether to print counter statistics.
    pub is_verbose: bool,
}

/// Runs the jobs until all have exited. Returns the exit code of the lowest-numbered job that
/// reports a failure.
///
/// With `--keep-going`, `groups` receives the failures of all jobs. `current`
/// describes the run, for the text files of killed jobs.
///
/// # Errors
///
/// Returns an error if the directory cannot be written to or the binary cannot be started.
pub fn run(
    binary: &Path,
    arguments: &[OsString],
    settings: Jobs<'_>,
    current: &ReproFile,
    groups: Option<FailureGroups>,
    console: &mut Console<'_>,
) -> Result<ExitCode, CommandError> {
    let Jobs { count, prefix, .. } = settings;
    let directory = create_run_directory(prefix)?;
    writeln!(
        console.err,
        "running {count} jobs; job 1's output is in {}",
        directory.join("1.txt").display()
    )?;
    print_recovered(prefix, current, console)?;

    let mut jobs = Vec::new();
    for number in 1..=count {
        jobs.push(Job::start(binary, arguments, number, &directory)?);
    }
    let mut status = Status::new(settings.is_verbose);
    watch(
        &mut jobs,
        &directory,
        prefix,
        current,
        groups,
        &mut status,
        console,
    )?;

    let evidence = Evidence::receive(jobs.iter().map(|job| &*job.log));
    if let Some(Evidence {
        reached, ledger, ..
    }) = &evidence
    {
        write!(
            console.err,
            "{}",
            verdict::missing_text(reached, ledger, settings.scope)
        )?;
    }
    status.finish(statistics(&jobs));
    let failure_code = keep_going::print_summary(false);

    let Some(status) = jobs.iter().find_map(Job::failure) else {
        let code = match failure_code {
            Some(code) => code,
            None if shutdown::is_requested() => shutdown::EXIT_CODE,
            None => conclude(evidence, settings.scope, console)? as i32,
        };
        return Ok(ExitCode::from(code as u8));
    };

    if failure_code.is_some() {
        write!(console.err, "{}", keep_going::INCOMPLETE_LIST)?;
    }
    match status.code() {
        Some(code) => Ok(ExitCode::from(code as u8)),
        // The job was killed by a signal, so there is no verdict.
        None => Ok(Exit::Internal.into()),
    }
}

/// Returns the exit code when no job found a failure.
fn conclude(
    evidence: Option<Evidence>,
    scope: Option<Scope>,
    console: &mut Console<'_>,
) -> Result<Exit, CommandError> {
    let reason = match (evidence, scope) {
        (_, None) => None,
        (Some(evidence), Some(scope)) => evidence.ledger.unknown(scope),
        (None, Some(_)) => {
            Some("unknown: no job has reported its executions; see their output\n".to_owned())
        }
    };

    let Some(reason) = reason else {
        return Ok(Exit::Success);
    };
    write!(console.err, "{reason}")?;
    Ok(Exit::Unknown)
}

/// Creates the first unused directory among `jobs/run-1`, `jobs/run-2` and so on.
fn create_run_directory(prefix: &str) -> Result<PathBuf, CommandError> {
    let artifacts = prefix
        .rsplit_once('/')
        .map_or(".", |(directory, _)| directory);
    let jobs = Path::new(artifacts).join("jobs");
    fs::create_dir_all(&jobs).map_err(|error| CommandError::unwritable(&jobs, error))?;

    let mut number = 1;
    loop {
        let directory = jobs.join(format!("run-{number}"));
        match fs::create_dir(&directory) {
            Ok(()) => return Ok(directory),
            Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
            Err(error) => return Err(CommandError::unwritable(&directory, error)),
        }
    }
}

/// Prints failures and progress until all jobs have exited.
fn watch(
    jobs: &mut [Job],
    directory: &Path,
    prefix: &str,
    current: &ReproFile,
    mut groups: Option<FailureGroups>,
    status: &mut Status,
    console: &mut Console<'_>,
) -> Result<(), CommandError> {
    let mut has_setup_error = false;
    let mut shown_warnings = BTreeSet::new();

    while jobs.iter().any(|job| job.ended.is_none()) {
        std::thread::sleep(POLL_INTERVAL);

        for job in jobs.iter_mut().filter(|job| job.ended.is_none()) {
            if has_setup_error || shutdown::is_requested() {
                job.stop();
            }

            job.poll()?;
            for warning in job.new_warnings(&mut shown_warnings)? {
                status.clear();
                write!(console.err, "job {}: {warning}", job.number)?;
            }

            if let Some(exit) = job.failure() {
                has_setup_error |= exit.code() == Some(Exit::Usage as i32);
                status.clear();
                job.print_failure(exit, console)?;
                print_recovered(prefix, current, console)?;
            }
        }

        let mut failures = jobs.iter().filter_map(Job::failure).count();
        if let Some(groups) = &mut groups {
            groups.receive(directory)?;
            groups.report(statistics(jobs).executions, || status.clear())?;
            failures += groups.count();
        }
        status.update(statistics(jobs), failures);
    }

    status.clear();
    if let Some(groups) = &mut groups {
        groups.finish()?;
    }

    for job in jobs.iter() {
        // A job has no such file if it has nothing to report, or if it was killed.
        if let Ok(totals) = fs::read_to_string(totals_path(&job.log)) {
            write!(console.err, "job {}:\n{totals}", job.number)?;
        }
    }
    Ok(())
}

/// Returns the path of a job's totals file, given its log.
pub fn totals_path(log: &Path) -> PathBuf {
    log.with_extension("totals")
}

pub(crate) fn log_path(directory: &Path, number: u16) -> PathBuf {
    directory.join(format!("{number}.log"))
}

pub(crate) fn output_path(directory: &Path, number: u16) -> PathBuf {
    directory.join(format!("{number}.txt"))
}

/// A fuzzing process.
pub(crate) struct Job {
    number: u16,
    child: Child,
    log: PathBuf,
    output: PathBuf,
    unread_output: Output,
    ended: Option<ExitStatus>,
    /// Whether the job has been asked to stop.
    is_stopped: bool,
}

impl Job {
    pub(crate) fn start(
        binary: &Path,
        arguments: &[OsString],
        number: u16,
        directory: &Path,
    ) -> Result<Job, CommandError> {
        let log = log_path(directory, number);
        let output = output_path(directory, number);
        let file =
            File::create_new(&output).map_err(|error| CommandError::unwritable(&output, error))?;
        let copy = file
            .try_clone()
            .map_err(|error| CommandError::unwritable(&output, error))?;
        let unread_output =
            Output::open(&output).map_err(|error| CommandError::unreadable(&output, error))?;

        let mut command = Command::new(binary);
        for argument in arguments {
            command.arg(with_own_seed(argument, number));
        }
        command.arg("--jobs=1").arg("--log").arg(&log);
        command.arg("--job-directory").arg(directory);
        // Jobs must not outlive this process, however it terminates.
        command.env(PARENT_VARIABLE, std::process::id().to_string());
        // This process searches the output for labels, even if colour is forced.
        command.env("NO_COLOR", "1");
        command.stdin(Stdio::null()).stdout(file).stderr(copy);

        let child = command.spawn().map_err(|error| {
            CommandError::Internal(format!("could not run {}: {error}", binary.display()))
        })?;
        Ok(Job {
            number,
            child,
            log,
            output,
            unread_output,
            ended: None,
            is_stopped: false,
        })
    }

    /// Asks a running job to stop. Only the first call has an effect.
    pub(crate) fn stop(&mut self) {
        if !std::mem::replace(&mut self.is_stopped, true) {
            shutdown::stop_job(self.child.id());
        }
    }

    /// Returns the exit status if the job has exited.
    pub(crate) fn poll(&mut self) -> Result<Option<ExitStatus>, CommandError> {
        self.ended = self.child.try_wait().map_err(|error| {
            CommandError::Internal(format!("could not wait for job {}: {error}", self.number))
        })?;
        Ok(self.ended)
    }

    /// Returns this job's warnings that have not already been shown for any job.
    fn new_warnings(&mut self, shown: &mut BTreeSet<String>) -> Result<Vec<String>, CommandError> {
        let warnings = self.unread_output.new_warnings(shown);
        warnings.map_err(|error| CommandError::unreadable(&self.output, error))
    }

    /// Returns the exit status if the job failed without being asked to stop.
    pub(crate) fn failure(&self) -> Option<ExitStatus> {
        let status = self.ended?;
        let is_interrupted = status.code() == Some(shutdown::EXIT_CODE)
            || matches!(status.signal(), Some(libc::SIGINT | libc::SIGTERM));

        if status.success() || (self.is_stopped && is_interrupted) {
            return None;
        }
        Some(status)
    }

    /// Prints the important lines of the job's output. A bug in modelfuzz is returned as an error,
    /// which stops all jobs.
    fn print_failure(
        &self,
        status: ExitStatus,
        console: &mut Console<'_>,
    ) -> Result<(), CommandError> {
        writeln!(
            console.err,
            "job {} exited with {status}; see {}",
            self.number,
            self.output.display()
        )?;

        let output = match fs::read(&self.output) {
            Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
            Err(error) => format!("error: could not read the output: {error}"),
        };

        if let Some(notice) = output.find(BUG_NOTICE) {
            // The panic message precedes the notice.
            let panic = output[..notice].rfind("panicked at").unwrap_or(notice);
            return Err(CommandError::Internal(format!(
                "job {} {}",
                self.number,
                &output[panic..]
            )));
        }

        for line in output.lines() {
            if SHOWN.iter().any(|start| line.starts_with(start)) {
                writeln!(console.err, "  {line}")?;
            }
        }
        Ok(())
    }
}

/// Recovers the inputs of killed jobs and prints their paths.
fn print_recovered(
    prefix: &str,
    current: &ReproFile,
    console: &mut Console<'_>,
) -> Result<(), CommandError> {
    match recover(prefix, current) {
        Ok(messages) => write!(console.err, "{}", messages.concat())?,
        // The other jobs continue.
        Err(error) => writeln!(console.err, "error: {error}")?,
    }
    Ok(())
}

/// Derives a distinct seed for each job from the user's seed.
fn with_own_seed(argument: &OsStr, number: u16) -> OsString {
    if let Some(seed) = argument.to_string_lossy().strip_prefix("-seed=")
        && let Ok(seed) = seed.parse::<u32>()
    {
        // Jobs are numbered from 1, and the first job keeps the user's seed.
        return format!("-seed={}", seed.wrapping_add(u32::from(number) - 1)).into();
    }
    argument.to_owned()
}

/// Combines the last log entries of all jobs. A job that is still starting has none.
fn statistics(jobs: &[Job]) -> Statistics {
    let mut total = Statistics::default();
    for sample in jobs.iter().filter_map(|job| log::last_sample(&job.log)) {
        total.executions += sample.executions;
        total.checked += sample.checked;
        total.planned += sample.planned;
        total.selected += sample.selected;

        // Jobs have most of their features in common, so a sum would be far too high.
        total.features = total.features.max(sample.features as usize);
        total.counters = total.counters.max(sample.counters as usize);
    }
    total
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_job_has_its_own_seed() {
        let seed = |argument: &str| {
            with_own_seed(OsStr::new(argument), 3)
                .into_string()
                .unwrap()
        };
        assert_eq!(seed("-seed=40"), "-seed=42");
        assert_eq!(seed("-runs=9"), "-runs=9");
    }

    #[test]
    fn the_failure_of_a_job_is_printed_and_sets_the_exit_code() {
        let directory = tempfile::tempdir().unwrap();
        let script =
            r#"case "$2" in *-seed=2) echo "failure: something"; echo "other"; exit 77;; esac"#;
        // The input that a job was executing when it was killed in an earlier run.
        let prefix = format!("{}/found-", directory.path().display());
        drop(crate::fuzz::recorded_input::tests::execute(
            &prefix, [1; 16],
        ));

        let arguments = ["-c", script, "sh", "-seed=1", "-seed=1"].map(OsString::from);
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let mut console = Console {
            out: &mut out,
            err: &mut err,
        };

        let code = run(
            Path::new("/bin/sh"),
            &arguments,
            Jobs {
                count: 2,
                prefix: &prefix,
                scope: Some(Scope::Search),
                is_verbose: false,
            },
            &ReproFile::default(),
            None,
            &mut console,
        )
        .unwrap();
        let err = String::from_utf8(err).unwrap();
        assert_eq!(code, ExitCode::from(77), "{err}");
        assert!(err.contains("job 2 exited with exit status: 77"), "{err}");
        assert!(err.contains("an earlier process was killed"), "{err}");
        assert!(
            err.contains("  failure: something\n") && !err.contains("other"),
            "{err}"
        );
    }
}
