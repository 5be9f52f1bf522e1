//! Runs schedules in a child process, so that a crash or a hang is a failure like any other.
//!
//! The child process is this program with the hidden command `verdict`. The parent process writes schedules to its
//! standard input. The child prints each choice before it applies the next one, so the parent knows how far the child
//! came.

use std::fs::File;
use std::io::{ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use super::Runner;
use crate::Settings;
use modelfuzz_adapter::Target;
use modelfuzz_adapter::cluster::Applied;
use modelfuzz_adapter::oracle::Kind;
use modelfuzz_adapter::schedule::{Choice, Schedule};
use modelfuzz_cli::{CommandError, Console, Exit, Outcome, VerdictArgs};
use modelfuzz_engine::execution::Observer;
use modelfuzz_engine::minimise::FailedRun;
use modelfuzz_engine::oracle::{CHECK, CRASH, Class, INVARIANT, SPEC};

/// The name of the hidden command.
const COMMAND: &str = "verdict";

/// The first line of the output. Other programs, such as tests, do not print it.
const GREETING: &str = "modelfuzz verdict 1";
const BEGIN: &str = "begin";
const APPLIED: &str = "did ";
const SKIPPED: &str = "skipped";
const NO_FAILURE: &str = "nothing";
const FAILURE: &str = "found ";

/// The time between two looks at the child process.
const POLL: Duration = Duration::from_millis(2);

/// Encodes schedules for the child process. Each one begins with its number of bytes (32 bits, little-endian).
fn encode(schedules: &[Schedule]) -> Vec<u8> {
    let mut encoded = Vec::new();
    for bytes in schedules.iter().map(Schedule::to_bytes) {
        encoded.extend(u32::try_from(bytes.len()).unwrap_or(u32::MAX).to_le_bytes());
        encoded.extend(bytes);
    }
    encoded
}

fn decode(mut encoded: &[u8]) -> Vec<Schedule> {
    let mut schedules = Vec::new();
    while let Some((size, rest)) = encoded.split_first_chunk::<4>() {
        let size = usize::try_from(u32::from_le_bytes(*size))
            .unwrap_or(usize::MAX)
            .min(rest.len());
        let (bytes, rest) = rest.split_at(size);
        schedules.push(Schedule::from_bytes(bytes, usize::MAX));
        encoded = rest;
    }
    schedules
}

/// The line that announces an error, so that the parent does not take the exit for a crash.
const NO_VERDICT: &str = "modelfuzz: no verdict";

/// Runs the command `verdict` in the child process.
pub(super) fn run_verdict(
    target: &dyn Target,
    args: &VerdictArgs,
    console: &mut Console<'_>,
) -> Outcome {
    let settings = Settings::from_args(target, &args.execution)?;
    writeln!(console.out, "{GREETING}")?;
    console.out.flush()?;
    let mut encoded = Vec::new();
    let read = std::io::stdin().read_to_end(&mut encoded);
    read.map_err(|error| {
        CommandError::Internal(format!("could not read standard input: {error}"))
    })?;
    let mut runner = Runner::new(target, &settings.options)?;
    for schedule in decode(&encoded) {
        writeln!(console.out, "{BEGIN}")?;
        console.out.flush()?;
        let verdict = runner.run(&schedule, &mut ChoicePrinter(console));
        if verdict.is_err() {
            writeln!(console.out, "{NO_VERDICT}")?;
            console.out.flush()?;
        }
        match verdict? {
            Some(failure) => writeln!(console.out, "{FAILURE}{}", failure.class)?,
            None => writeln!(console.out, "{NO_FAILURE}")?,
        }
        console.out.flush()?;
    }
    Ok(Exit::Success)
}

struct ChoicePrinter<'a, 'b>(&'a mut Console<'b>);

impl Observer for ChoicePrinter<'_, '_> {
    fn choice(&mut self, _: usize, _: Choice, applied: &Applied) {
        // Output fails only if the parent process has ended.
        let _ = match applied {
            Applied::Done(done) => writeln!(self.0.out, "{APPLIED}{done}"),
            Applied::Skipped => writeln!(self.0.out, "{SKIPPED}"),
        };
        let _ = self.0.out.flush();
    }
}

/// An execution in the child process, as far as it came.
#[derive(Debug, Default)]
struct Report {
    /// The choices that had an effect.
    done: Vec<Choice>,
    /// The number of all choices that were applied.
    choices: usize,
    failure: Option<Class>,
    is_complete: bool,
}

/// Parses the output of the child process. Returns `None` for the output of another program.
fn parse_output(output: &str) -> Option<Vec<Report>> {
    let mut lines = output.lines();
    if lines.next() != Some(GREETING) {
        return None;
    }
    let mut reports: Vec<Report> = Vec::new();
    for line in lines {
        if line == BEGIN {
            reports.push(Report::default());
        }
        // The system may print other lines, which are ignored.
        let Some(last) = reports.last_mut().filter(|last| !last.is_complete) else {
            continue;
        };
        if let Some(choice) = line
            .strip_prefix(APPLIED)
            .and_then(|choice| choice.parse().ok())
        {
            last.choices += 1;
            last.done.push(choice);
        } else if line == SKIPPED {
            last.choices += 1;
        } else if let Some(class) = line.strip_prefix(FAILURE).and_then(parse_class) {
            (last.failure, last.is_complete) = (Some(class), true);
        } else if line == NO_FAILURE {
            last.is_complete = true;
        }
    }
    Some(reports)
}

fn parse_class(text: &str) -> Option<Class> {
    let (oracle, detail) = text.split_once(": ")?;
    let mut oracles = Kind::ALL
        .into_iter()
        .map(Kind::name)
        .chain([CHECK, CRASH, INVARIANT, SPEC]);
    oracles.find(|name| *name == oracle).map(|oracle| Class {
        oracle,
        detail: detail.to_owned(),
    })
}

/// Runs schedules in child processes.
#[derive(Debug)]
pub struct ChildRunner {
    options: Vec<String>,
    /// The maximum time for one choice.
    timeout: Duration,
}

/// The result of an execution in a child process.
#[derive(Clone, Debug)]
pub struct ChildOutcome {
    /// The failure, if there is one.
    pub failure: Option<FailedRun>,
    /// Whether the schedule ended the child process or did not end itself.
    pub died: bool,
}

/// A child process that has ended.
struct EndedChild {
    out: String,
    err: String,
    /// `None` if the process was killed after a timeout.
    status: Option<ExitStatus>,
}

impl ChildRunner {
    /// Creates a runner. An execution that makes no progress for `seconds` seconds is a hang.
    pub fn new(target: &dyn Target, settings: &Settings, seconds: u64) -> ChildRunner {
        ChildRunner {
            options: settings.to_args(target),
            timeout: Duration::from_secs(seconds),
        }
    }

    /// Runs schedules one after the other. Returns `None` if this program does not have the command `verdict`, as in
    /// tests.
    ///
    /// # Errors
    ///
    /// Returns an error if no process can be started or the options do not fit the target.
    pub fn run_all(
        &self,
        schedules: &[Schedule],
    ) -> Result<Option<Vec<ChildOutcome>>, CommandError> {
        let mut outcomes = Vec::new();
        while let Some(rest) = schedules
            .get(outcomes.len()..)
            .filter(|rest| !rest.is_empty())
        {
            let child = self.start(rest)?;
            let Some(reports) = parse_output(&child.out) else {
                return if outcomes.is_empty() {
                    Ok(None)
                } else {
                    Err(internal("it printed nothing"))
                };
            };
            if reports.is_empty() || child.out.lines().any(|line| line == NO_VERDICT) {
                return Err(child.start_error());
            }
            outcomes.extend(
                reports
                    .into_iter()
                    .zip(rest)
                    .map(|(report, schedule)| outcome(report, schedule, &child)),
            );
        }
        Ok(Some(outcomes))
    }

    /// Runs a schedule and returns its failure, if there is one.
    ///
    /// # Errors
    ///
    /// Fails like [`ChildRunner::run_all`].
    pub fn failed_run(&self, schedule: &Schedule) -> Result<Option<FailedRun>, CommandError> {
        let outcomes = self.run_all(std::slice::from_ref(schedule))?;
        Ok(outcomes
            .into_iter()
            .flatten()
            .next()
            .and_then(|outcome| outcome.failure))
    }

    fn start(&self, schedules: &[Schedule]) -> Result<EndedChild, CommandError> {
        let program = std::env::current_exe().map_err(internal)?;
        let (out, err) = (OutputFile::new("out")?, OutputFile::new("err")?);
        let mut command = Command::new(program);
        command
            .arg(COMMAND)
            .args(&self.options)
            .stdin(Stdio::piped());
        command.stdout(out.handle()?).stderr(err.handle()?);
        let mut child = command.spawn().map_err(internal)?;
        if let Some(mut input) = child.stdin.take() {
            // Writing fails if the process has ended, which its status reports.
            let _ = input.write_all(&encode(schedules));
        }
        let status = self.wait(&mut child, &out)?;
        Ok(EndedChild {
            out: out.text()?,
            err: err.text()?,
            status,
        })
    }

    /// Waits until the process ends. Kills it if it prints nothing for too long, and returns `None`.
    #[expect(clippy::disallowed_methods, reason = "only a clock can detect a hang")]
    fn wait(
        &self,
        child: &mut Child,
        out: &OutputFile,
    ) -> Result<Option<ExitStatus>, CommandError> {
        let (mut since, mut size) = (Instant::now(), 0);
        loop {
            if let Some(status) = child.try_wait().map_err(internal)? {
                return Ok(Some(status));
            }
            let now = out.size()?;
            if now != size {
                (since, size) = (Instant::now(), now);
            } else if since.elapsed() > self.timeout {
                child.kill().and_then(|()| child.wait()).map_err(internal)?;
                return Ok(None);
            }
            std::thread::sleep(POLL);
        }
    }
}

fn outcome(report: Report, schedule: &Schedule, child: &EndedChild) -> ChildOutcome {
    let Report {
        mut done,
        choices,
        failure,
        is_complete,
    } = report;
    if is_complete {
        return ChildOutcome {
            failure: failure.map(|class| FailedRun { class, done }),
            died: false,
        };
    }
    // The child did not print the choice that ended it.
    done.extend(schedule.0.get(choices));
    let class = Class {
        oracle: CRASH,
        detail: child.cause(),
    };
    ChildOutcome {
        failure: Some(FailedRun { class, done }),
        died: true,
    }
}

impl EndedChild {
    /// Returns the error of a process that ended before it ran a schedule.
    fn start_error(&self) -> CommandError {
        let message = self.err.trim_end().trim_start_matches("error: ");
        match message.is_empty() {
            true => internal(format!(
                "it ended before the first execution: {}",
                self.cause()
            )),
            false => CommandError::usage(message),
        }
    }

    /// Describes how the process ended. The text is the same for the same cause, because it becomes the class of a
    /// failure.
    fn cause(&self) -> String {
        let Some(status) = self.status else {
            return "no end within the time for one execution".to_owned();
        };
        if self.err.contains("has overflowed its stack") {
            return "stack overflow".to_owned();
        }
        match (signal(status), status.code()) {
            (Some(signal), _) => format!("signal {signal}{}", signal_name(signal)),
            (None, Some(code)) => format!("the system ends the process with code {code}"),
            (None, None) => "the process ended for an unknown reason".to_owned(),
        }
    }
}

#[cfg(unix)]
fn signal(status: ExitStatus) -> Option<i32> {
    std::os::unix::process::ExitStatusExt::signal(&status)
}

#[cfg(not(unix))]
fn signal(_: ExitStatus) -> Option<i32> {
    None
}

/// Returns the name of a signal that has the same number on all systems.
fn signal_name(signal: i32) -> &'static str {
    match signal {
        4 => " (SIGILL)",
        5 => " (SIGTRAP)",
        6 => " (SIGABRT)",
        8 => " (SIGFPE)",
        9 => " (SIGKILL)",
        11 => " (SIGSEGV)",
        _ => "",
    }
}

/// The number of file names that are tried.
const NAMES: usize = 1_000;

/// The number in the name of the next file.
static NEXT_FILE: AtomicUsize = AtomicUsize::new(0);

/// A temporary file for the output of a child process. With a pipe, the child would block when the pipe is full.
struct OutputFile {
    path: PathBuf,
    file: File,
}

impl OutputFile {
    fn new(suffix: &str) -> Result<OutputFile, CommandError> {
        // Another user may have created a file or a link with this name, so only new files are used.
        for _ in 0..NAMES {
            let number = NEXT_FILE.fetch_add(1, Ordering::Relaxed);
            let path = std::env::temp_dir().join(format!(
                "modelfuzz-{}-{number}-{suffix}",
                std::process::id()
            ));
            match File::options()
                .read(true)
                .append(true)
                .create_new(true)
                .open(&path)
            {
                Ok(file) => return Ok(OutputFile { path, file }),
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
                Err(error) => {
                    return Err(internal(format!(
                        "could not create {}: {error}",
                        path.display()
                    )));
                }
            }
        }
        Err(internal(format!(
            "too many files modelfuzz-* exist in {}",
            std::env::temp_dir().display()
        )))
    }

    fn handle(&self) -> Result<Stdio, CommandError> {
        self.file.try_clone().map(Stdio::from).map_err(internal)
    }

    fn size(&self) -> Result<u64, CommandError> {
        self.file
            .metadata()
            .map(|metadata| metadata.len())
            .map_err(internal)
    }

    fn text(mut self: OutputFile) -> Result<String, CommandError> {
        let mut bytes = Vec::new();
        self.file
            .seek(SeekFrom::Start(0))
            .and_then(|_| self.file.read_to_end(&mut bytes))
            .map_err(internal)?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }
}

impl Drop for OutputFile {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.path);
    }
}

fn internal(error: impl std::fmt::Display) -> CommandError {
    CommandError::Internal(format!(
        "could not run a schedule in a child process: {error}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use modelfuzz_adapter::schedule::NodeRef;

    #[test]
    fn schedules_survive_a_round_trip() {
        let schedules = [
            Schedule::default(),
            Schedule(vec![Choice::Read { node: NodeRef(3) }, Choice::Heal]),
        ];
        assert_eq!(decode(&encode(&schedules)), schedules);
        assert_eq!(decode(&[9, 0, 0, 0, 1]), [Schedule::default()]);
    }

    #[test]
    fn the_classes_of_all_oracles_survive_a_round_trip() {
        for oracle in Kind::ALL
            .map(Kind::name)
            .into_iter()
            .chain([CHECK, CRASH, INVARIANT, SPEC])
        {
            let class = Class {
                oracle,
                detail: "a: b".to_owned(),
            };
            assert_eq!(parse_class(&class.to_string()), Some(class));
        }
        assert_eq!(parse_class("luck: a"), None);
    }

    #[test]
    fn the_output_shows_how_far_each_execution_came() {
        let output = "modelfuzz verdict 1\nbegin\ndid heal\nfound crash: panic at a: b\nbegin\nskipped\nnoise\ndid read n1\n";
        let reports = parse_output(output).unwrap();
        assert_eq!(
            reports[0].failure,
            Some(Class {
                oracle: "crash",
                detail: "panic at a: b".to_owned()
            })
        );
        assert!(!reports[1].is_complete && reports[1].choices == 2 && reports[1].done.len() == 1);
        assert!(parse_output("running 0 tests\n").is_none());
    }

    #[test]
    fn existing_files_are_not_changed() {
        let first = OutputFile::new("test").unwrap();
        let number = NEXT_FILE.load(Ordering::Relaxed);
        // Tests that run at the same time may use some of the numbers.
        let others = (number..number + 5).map(|number| {
            std::env::temp_dir().join(format!("modelfuzz-{}-{number}-test", std::process::id()))
        });
        let others: Vec<PathBuf> = others.collect();
        others
            .iter()
            .for_each(|path| std::fs::write(path, "mine").unwrap());
        let second = OutputFile::new("test").unwrap();
        assert!(first.path != second.path && !others.contains(&second.path));
        for path in others {
            assert_eq!(std::fs::read(&path).unwrap(), b"mine");
            std::fs::remove_file(path).unwrap();
        }
    }

    #[test]
    fn a_process_that_runs_nothing_is_an_error() {
        let child = EndedChild {
            out: String::new(),
            err: String::new(),
            status: None,
        };
        let message = child.start_error().to_string();
        assert!(
            message
                .ends_with("before the first execution: no end within the time for one execution"),
            "{message}"
        );
        let child = EndedChild {
            err: "error: toy has 3 or 4 nodes\n".to_owned(),
            ..child
        };
        assert_eq!(child.start_error().to_string(), "toy has 3 or 4 nodes");
    }
}
