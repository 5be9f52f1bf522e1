//! `--jobs=N`: several processes that share one corpus, with a common display of their progress.
//!
//! libFuzzer reads the files that other processes add to a corpus every second, so each job builds on the results of
//! the others. libFuzzer's own `-jobs` gives no common view, and its `-fork` spends most of the time on starting and
//! merging: in 20 seconds on two cores it did a third of the executions that two jobs did.

use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitCode, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use modelfuzz_cli::{CommandError, Console, Exit, Progress};
use modelfuzz_commands::log::{self, Sample};

use crate::input_recorder::recover;

/// The environment variable with the ID of the process that a job must not outlive.
pub const PARENT_VARIABLE: &str = "MODELFUZZ_PARENT";

/// The time between two looks at the jobs.
const POLL: Duration = Duration::from_millis(200);

/// The time between two lines of progress where the output is not a terminal.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// Lines of the output of a job that are shown when the job has found a failure.
const SHOWN: [&str; 5] = ["failure:", "  replay:", "  minimise:", "error:", "SUMMARY:"];

/// Runs `count` processes of a binary until all have ended. Returns the exit code of the first one, by number, that
/// reports a failure. `prefix` is the start of the names of artifacts; the output and the log of each job go to the
/// folder `jobs` beside them.
///
/// # Errors
///
/// Returns an error if the folder cannot be written to or the binary cannot be started.
pub fn run(
    binary: &Path,
    arguments: &[OsString],
    count: u16,
    prefix: &str,
    console: &mut Console<'_>,
) -> Result<ExitCode, CommandError> {
    let folder = Path::new(prefix.rsplit_once('/').map_or(".", |(folder, _)| folder)).join("jobs");
    fs::create_dir_all(&folder).map_err(|error| unwritable(&folder, &error))?;
    writeln!(
        console.err,
        "running {count} jobs; the output of job 1 is in {}",
        folder.join("1.txt").display()
    )?;
    print_recovered(prefix, console)?;
    let mut jobs = Vec::new();
    for number in 1..=count {
        jobs.push(Job::start(binary, arguments, number, &folder)?);
    }
    watch(&mut jobs, prefix, console)?;
    let failed = jobs
        .iter()
        .filter_map(|job| job.ended)
        .find(|status| !status.success());
    let code = failed.map(|status| {
        status
            .code()
            .and_then(|code| u8::try_from(code).ok())
            .unwrap_or(Exit::Internal as u8)
    });
    Ok(ExitCode::from(code.unwrap_or(0)))
}

#[expect(
    clippy::disallowed_methods,
    reason = "progress is printed at intervals"
)]
fn watch(jobs: &mut [Job], prefix: &str, console: &mut Console<'_>) -> Result<(), CommandError> {
    let (start, mut printed, mut status) = (Instant::now(), Instant::now(), Progress::new());
    let interval = if status.is_terminal() {
        Duration::from_secs(1)
    } else {
        LOG_INTERVAL
    };
    while jobs.iter().any(|job| job.ended.is_none()) {
        std::thread::sleep(POLL);
        for job in jobs.iter_mut().filter(|job| job.ended.is_none()) {
            if job.poll()? {
                status.clear();
                job.print_failure(console)?;
                print_recovered(prefix, console)?;
            }
        }
        if printed.elapsed() >= interval {
            printed = Instant::now();
            status.update(&summary(jobs, start.elapsed()));
        }
    }
    status.clear();
    Ok(writeln!(console.err, "{}", summary(jobs, start.elapsed()))?)
}

/// A process that fuzzes.
struct Job {
    number: u16,
    child: Child,
    log: PathBuf,
    output: PathBuf,
    ended: Option<ExitStatus>,
}

impl Job {
    fn start(
        binary: &Path,
        arguments: &[OsString],
        number: u16,
        folder: &Path,
    ) -> Result<Job, CommandError> {
        let (log, output) = (
            folder.join(format!("{number}.log")),
            folder.join(format!("{number}.txt")),
        );
        // Logs are appended to, so the log of an earlier run has to go.
        let _ = fs::remove_file(&log);
        let file = File::create(&output).map_err(|error| unwritable(&output, &error))?;
        let copy = file
            .try_clone()
            .map_err(|error| unwritable(&output, &error))?;
        let mut command = Command::new(binary);
        command.args(
            arguments
                .iter()
                .map(|argument| with_own_seed(argument, number)),
        );
        command.arg("--jobs=1").arg("--log").arg(&log);
        // No job outlives this process, however this process ends.
        command.env(PARENT_VARIABLE, std::process::id().to_string());
        let child = command
            .stdin(Stdio::null())
            .stdout(file)
            .stderr(copy)
            .spawn();
        let failed =
            |error| CommandError::Internal(format!("could not run {}: {error}", binary.display()));
        Ok(Job {
            number,
            child: child.map_err(failed)?,
            log,
            output,
            ended: None,
        })
    }

    /// Looks whether the job has ended. Returns whether it has just ended with a failure.
    fn poll(&mut self) -> Result<bool, CommandError> {
        let status = self.child.try_wait();
        self.ended = status.map_err(|error| {
            CommandError::Internal(format!("could not wait for job {}: {error}", self.number))
        })?;
        Ok(self.ended.is_some_and(|status| !status.success()))
    }

    fn print_failure(&self, console: &mut Console<'_>) -> Result<(), CommandError> {
        let status = self
            .ended
            .map(|status| status.to_string())
            .unwrap_or_default();
        writeln!(
            console.err,
            "job {} ended with {status}; see {}",
            self.number,
            self.output.display()
        )?;
        let output = fs::read(&self.output).unwrap_or_default();
        let output = String::from_utf8_lossy(&output);
        for line in output
            .lines()
            .filter(|line| SHOWN.iter().any(|start| line.starts_with(start)))
        {
            writeln!(console.err, "  {line}")?;
        }
        Ok(())
    }

    /// Returns the last entry of the log of this job.
    fn sample(&self) -> Sample {
        let read = log::read(&self.log).ok();
        read.and_then(|(samples, _)| samples.last().copied())
            .unwrap_or_default()
    }
}

fn unwritable(path: &Path, error: &std::io::Error) -> CommandError {
    CommandError::usage(format!("could not write {}: {error}", path.display()))
}

/// Writes the inputs of jobs that were killed, and prints where they are.
fn print_recovered(prefix: &str, console: &mut Console<'_>) -> Result<(), CommandError> {
    match recover(prefix) {
        Ok(messages) => messages
            .iter()
            .try_for_each(|message| Ok(write!(console.err, "{message}")?)),
        // The other jobs continue.
        Err(error) => Ok(writeln!(console.err, "error: {error}")?),
    }
}

/// Gives each job a seed of its own if the user sets one.
fn with_own_seed(argument: &OsStr, number: u16) -> OsString {
    let seed = argument
        .to_str()
        .and_then(|text| text.strip_prefix("-seed=")?.parse::<u32>().ok());
    seed.map_or(argument.to_owned(), |seed| {
        format!("-seed={}", seed.wrapping_add(u32::from(number) - 1)).into()
    })
}

/// Summarises the last log entries of all jobs. A job logs whenever it has done a twelfth more executions.
fn summary(jobs: &[Job], time: Duration) -> String {
    let samples: Vec<Sample> = jobs.iter().map(Job::sample).collect();
    let most = |value: fn(&Sample) -> u64| samples.iter().map(value).max().unwrap_or(0);
    let executions: u64 = samples.iter().map(|sample| sample.executions).sum();
    let running = jobs.iter().filter(|job| job.ended.is_none()).count();
    let failed = jobs
        .iter()
        .filter(|job| job.ended.is_some_and(|status| !status.success()))
        .count();
    format!(
        "{running} of {} jobs running, {failed} failed, {executions} executions ({:.0}/s), up to {} spec states and {} features",
        jobs.len(),
        executions as f64 / time.as_secs_f64().max(0.001),
        most(|sample| sample.states),
        most(|sample| sample.features),
    )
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
        let folder = std::env::temp_dir().join(format!("modelfuzz-jobs-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        let script =
            r#"case "$2" in *-seed=2) echo "failure: something"; echo "other"; exit 77;; esac"#;
        // The input that a job of an earlier run executed when it was killed.
        let prefix = folder.join("found-").to_str().unwrap().to_owned();
        drop(crate::input_recorder::tests::execute(&prefix, [1, 2]));
        let arguments = ["-c", script, "sh", "-seed=1", "-seed=1"].map(OsString::from);
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let mut console = Console {
            out: &mut out,
            err: &mut err,
        };
        let code = run(Path::new("/bin/sh"), &arguments, 2, &prefix, &mut console).unwrap();
        let err = String::from_utf8(err).unwrap();
        assert_eq!(code, ExitCode::from(77), "{err}");
        assert!(err.contains("job 2 ended with exit status: 77"), "{err}");
        assert!(err.contains("an earlier process was killed"), "{err}");
        assert!(
            err.contains("  failure: something\n") && !err.contains("other"),
            "{err}"
        );
        assert!(
            err.contains("\n0 of 2 jobs running, 1 failed, 0 executions (0/s)"),
            "{err}"
        );
        fs::remove_dir_all(&folder).unwrap();
    }
}
