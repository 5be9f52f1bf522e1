//! Runs schedules in a child process, so that a crash or a hang is a failure like any other.
//!
//! The child is this executable running the hidden `verdict` subcommand, and reads schedules from
//! standard input. It prints each choice before applying the next, so the parent can tell how far
//! it got.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use modelfuzz_core::schedule::{Choice, Schedule};
use modelfuzz_core::system::Applied;
use modelfuzz_core::{Runtime, Target, running_filter};
use modelfuzz_engine::execution::Observer;
use modelfuzz_engine::failure::{CRASH, Signature};
use modelfuzz_engine::minimize::FailedRun;
use modelfuzz_engine::panics::BUG_NOTICE;

use super::Runner;
use crate::{CommandError, Console, Exit, Outcome, Settings, VerdictArgs};

/// The name of the hidden command.
const COMMAND: &str = "verdict";

/// Marks messages to the parent, since the system may print to the same stream.
const PREFIX: &str = "modelfuzz verdict: ";

/// The first message. Other programs, such as tests, do not print it.
const GREETING: &str = "ready";
/// Precedes an error as a JSON string, so that the parent does not take the exit for a crash.
const NO_VERDICT: &str = "error ";
const BEGIN: &str = "begin";
const APPLIED: &str = "did ";
const SKIPPED: &str = "skipped";
const NO_FAILURE: &str = "nothing";
const FAILURE: &str = "found ";

/// SIGHUP, SIGINT, SIGKILL and SIGTERM.
const EXTERNAL_SIGNALS: [i32; 4] = [1, 2, 9, 15];

/// How often to poll the child process.
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// The default timeout for system start-up and for each choice.
const TIMEOUT_SECONDS: u64 = 5;

/// The same limit for a slow target.
const SLOW_TIMEOUT_SECONDS: u64 = 60;

/// The same limit for a target that detects hangs itself. On a busy machine, a cluster of JVMs can
/// need minutes to start.
const LONG_TIMEOUT_SECONDS: u64 = 1200;

/// The number of new bytes that [`has_message`] reads at once.
const BLOCK_SIZE: usize = 1 << 16;

/// Returns the default `--timeout`, in seconds.
pub(crate) fn default_timeout(runtime: Runtime) -> u64 {
    if runtime.detects_hangs() {
        LONG_TIMEOUT_SECONDS
    } else if runtime.is_slow() {
        SLOW_TIMEOUT_SECONDS
    } else {
        TIMEOUT_SECONDS
    }
}

/// Encodes schedules for the child, each prefixed with its byte length as a little-endian `u32`.
fn encode(schedules: &[Schedule]) -> Vec<u8> {
    let mut encoded = Vec::new();
    for bytes in schedules.iter().map(Schedule::to_bytes) {
        let size = u32::try_from(bytes.len()).expect("a schedule has at most MAX_CHOICES choices");
        encoded.extend(size.to_le_bytes());
        encoded.extend(bytes);
    }
    encoded
}

fn decode(mut encoded: &[u8]) -> Vec<Schedule> {
    let mut schedules = Vec::new();
    while let Some((size, rest)) = encoded.split_first_chunk::<4>() {
        // The input is incomplete if the parent process was killed.
        let size = (u32::from_le_bytes(*size) as usize).min(rest.len());
        let (bytes, rest) = rest.split_at(size);
        schedules.push(Schedule::from_bytes(bytes, usize::MAX));
        encoded = rest;
    }
    schedules
}

/// Runs the `verdict` command in the child process.
pub(super) fn run_verdict(
    target: &dyn Target,
    args: &VerdictArgs,
    console: &mut Console<'_>,
) -> Outcome {
    let settings = Settings::from_args(target, &args.execution.to_search_args())?;
    send(console, GREETING)?;

    let mut encoded = Vec::new();
    io::stdin().read_to_end(&mut encoded).map_err(|error| {
        CommandError::Internal(format!("could not read standard input: {error}"))
    })?;

    let outcome = send_verdicts(target, &settings, &decode(&encoded), console);
    if let Err(error) = &outcome {
        let message = serde_json::Value::String(error.to_string());
        send(console, &format!("{NO_VERDICT}{message}"))?;
    }
    outcome
}

fn send_verdicts(
    target: &dyn Target,
    settings: &Settings,
    schedules: &[Schedule],
    console: &mut Console<'_>,
) -> Outcome {
    let mut runner = Runner::new(target, &settings.options)?;
    for schedule in schedules {
        send(console, BEGIN)?;
        match runner.run(schedule, &mut ChoicePrinter(console))? {
            Some(failure) => send(console, &format!("{FAILURE}{}", failure.signature))?,
            None => send(console, NO_FAILURE)?,
        }
    }
    Ok(Exit::Success)
}

/// Sends a message to the parent immediately, because the next choice may kill this process.
fn send(console: &mut Console<'_>, message: &str) -> io::Result<()> {
    writeln!(console.out, "{PREFIX}{message}")?;
    console.out.flush()
}

/// Returns the messages in a child process's output.
fn messages(output: &str) -> impl Iterator<Item = &str> {
    // The message may follow an unterminated line from the system.
    output
        .lines()
        .filter_map(|line| line.split_once(PREFIX))
        .map(|(_, message)| message)
}

struct ChoicePrinter<'a, 'b>(&'a mut Console<'b>);

impl Observer for ChoicePrinter<'_, '_> {
    fn choice(&mut self, _: usize, _: Choice, applied: &Applied) {
        // An observer cannot return an error, but sending the verdict will fail in the same way.
        let _ = match applied {
            Applied::Done(done) => send(self.0, &format!("{APPLIED}{done}")),
            Applied::Skipped => send(self.0, SKIPPED),
        };
    }
}

/// A possibly incomplete execution in the child process.
#[derive(Debug, Default)]
struct Report {
    /// The choices that had an effect.
    done: Vec<Choice>,
    /// The total number of choices applied.
    choices: usize,
    failure: Option<Signature>,
    is_complete: bool,
}

/// Parses the output of the child process. Returns `None` for the output of another program.
fn parse_output(output: &str) -> Option<Vec<Report>> {
    let mut messages = messages(output);
    if messages.next() != Some(GREETING) {
        return None;
    }

    let mut reports: Vec<Report> = Vec::new();
    for message in messages {
        if message == BEGIN {
            reports.push(Report::default());
            continue;
        }

        // A setup error can arrive before the first execution.
        if message.starts_with(NO_VERDICT) {
            break;
        }

        let report = reports.last_mut().expect("an execution has begun");
        if let Some(choice) = message.strip_prefix(APPLIED) {
            report.choices += 1;
            report
                .done
                .push(choice.parse().expect("the child prints valid choices"));
        } else if message == SKIPPED {
            report.choices += 1;
        } else if let Some(signature) = message.strip_prefix(FAILURE) {
            report.failure =
                Some(Signature::parse(signature).expect("the child prints known oracles"));
            report.is_complete = true;
        } else if message == NO_FAILURE {
            report.is_complete = true;
        }
    }
    Some(reports)
}

/// Runs schedules in child processes.
#[derive(Debug)]
pub(crate) struct ChildRunner {
    options: Vec<String>,
    /// The maximum time for one choice.
    timeout: Duration,
}

/// The result of an execution in a child process.
#[derive(Clone, Debug)]
pub(crate) struct ChildOutcome {
    /// The failure, if any.
    pub failure: Option<FailedRun>,
    /// Whether the schedule killed or hung the child process.
    pub died: bool,
    /// Whether the signal that killed the child usually comes from another process.
    #[cfg_attr(not(target_os = "linux"), expect(dead_code))]
    pub was_killed: bool,
}

/// A child process that has exited.
struct EndedChild {
    out: String,
    err: String,
    /// `None` if the process was killed after a timeout.
    status: Option<ExitStatus>,
}

impl ChildRunner {
    /// Creates a runner. An execution that makes no progress for `seconds` seconds is a hang.
    pub(crate) fn new(
        target: &dyn Target,
        settings: &Settings,
        seconds: Option<u64>,
    ) -> ChildRunner {
        let default = default_timeout(target.description().runtime);
        ChildRunner {
            options: settings.replay_args(target),
            timeout: Duration::from_secs(seconds.unwrap_or(default)),
        }
    }

    /// Runs schedules in sequence. Returns `None` if this executable has no `verdict` subcommand,
    /// as in tests.
    ///
    /// # Errors
    ///
    /// Returns an error if no process can be started or the options are invalid for the target.
    pub(crate) fn run_all(
        &self,
        schedules: &[Schedule],
    ) -> Result<Option<Vec<ChildOutcome>>, CommandError> {
        // A unit test binary would read `verdict` as a filter, and run the matching tests again.
        if cfg!(test) {
            return Ok(None);
        }

        let mut outcomes = Vec::new();

        // After a crash, a new process continues with the next schedule.
        while outcomes.len() < schedules.len() {
            let rest = &schedules[outcomes.len()..];
            let child = self.run_child(rest).map_err(internal)?;
            check_for_own_bug(&child.err)?;

            let reports = match parse_output(&child.out) {
                Some(reports) => reports,
                // The first child sent no greeting, so this executable lacks the subcommand.
                None if outcomes.is_empty() => return Ok(None),
                None => return Err(internal("it printed nothing")),
            };

            // The child could not set up the system, which is not the schedule's fault.
            if reports.is_empty() || child.sent_error().is_some() {
                return Err(child.start_error());
            }

            for (report, schedule) in reports.into_iter().zip(rest) {
                outcomes.push(outcome(report, schedule, &child));
            }
        }

        Ok(Some(outcomes))
    }

    /// Runs a schedule and returns its failure, if any.
    ///
    /// # Errors
    ///
    /// Fails like [`ChildRunner::run_all`].
    pub(crate) fn failed_run(
        &self,
        schedule: &Schedule,
    ) -> Result<Option<FailedRun>, CommandError> {
        match self.run_all(std::slice::from_ref(schedule))? {
            Some(mut outcomes) => Ok(outcomes.remove(0).failure),
            None => Err(internal("it printed nothing")),
        }
    }

    fn run_child(&self, schedules: &[Schedule]) -> io::Result<EndedChild> {
        // With pipes, the child would block when a pipe is full.
        let (out_writer, out) = output_file()?;
        let err = tempfile::tempfile()?;
        let mut command = Command::new(crate::this_program()?);

        // A fuzz run may kill `minimize`, and a hung child must not outlive it.
        #[cfg(target_os = "linux")]
        command.env(
            crate::fuzz::jobs::PARENT_VARIABLE,
            std::process::id().to_string(),
        );

        let mut child = command
            .arg(COMMAND)
            .args(&self.options)
            .stdin(Stdio::piped())
            .stdout(out_writer)
            .stderr(err.try_clone()?)
            .spawn()?;

        // Writing fails if the child has already exited, which its exit status will show.
        let mut input = child.stdin.take().expect("standard input is a pipe");
        let _ = input.write_all(&encode(schedules));
        // The child starts when its input is closed.
        drop(input);

        let status = self.wait(&mut child, &out)?;
        Ok(EndedChild {
            out: read_output(out)?,
            err: read_output(err)?,
            status,
        })
    }

    /// Waits for the child to exit. If it stays silent for too long, kills it and returns `None`.
    #[expect(clippy::disallowed_methods, reason = "only a clock can detect a hang")]
    fn wait(&self, child: &mut Child, out: &File) -> io::Result<Option<ExitStatus>> {
        let mut last_size = 0;
        let mut last_message = Instant::now();

        loop {
            if let Some(status) = child.try_wait()? {
                return Ok(Some(status));
            }

            // Only messages count as progress, because a system can print while it hangs.
            let is_late = last_message.elapsed() > self.timeout;
            let size = out.metadata()?.len();
            if has_message(out, last_size..size)? {
                last_message = Instant::now();
            } else if is_late {
                child.kill()?;
                child.wait()?;
                return Ok(None);
            }
            last_size = size;

            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

/// Creates a temporary file and returns a writer and a reader with independent offsets.
fn output_file() -> io::Result<(File, File)> {
    let file = tempfile::NamedTempFile::new()?;
    let reader = file.reopen()?;
    Ok((file.into_file(), reader))
}

/// Returns whether a message prefix ends within this range of the output.
fn has_message(mut out: &File, range: Range<u64>) -> io::Result<bool> {
    for block in range.clone().step_by(BLOCK_SIZE) {
        // The prefix may start before the block.
        let start = block.saturating_sub(PREFIX.len() as u64 - 1);
        let end = range.end.min(block + BLOCK_SIZE as u64);

        let mut bytes = vec![0; (end - start) as usize];
        out.seek(SeekFrom::Start(start))?;
        out.read_exact(&mut bytes)?;
        if String::from_utf8_lossy(&bytes).contains(PREFIX) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns an error if the child's output shows that modelfuzz itself panicked, or that a jq filter
/// exceeded a limit.
///
/// The exit code does not show this, because the system can exit with any code.
pub(crate) fn check_for_own_bug(stderr: &str) -> Result<(), CommandError> {
    if stderr.contains(BUG_NOTICE) {
        return Err(internal(stderr));
    }
    if let Some(start) = stderr.find(running_filter::NOTICE) {
        return Err(CommandError::usage(stderr[start..].trim_end()));
    }
    Ok(())
}

/// Converts a report. An incomplete report means that the child died in this execution.
fn outcome(report: Report, schedule: &Schedule, child: &EndedChild) -> ChildOutcome {
    let Report {
        mut done,
        choices,
        failure,
        is_complete,
    } = report;

    if is_complete {
        return ChildOutcome {
            failure: failure.map(|signature| FailedRun { signature, done }),
            died: false,
            was_killed: false,
        };
    }

    // The child never printed the choice that killed it.
    done.extend(schedule.0.get(choices));
    let signature = Signature {
        oracle: CRASH,
        detail: child.ending(),
    };
    let signal = child.status.and_then(signal);
    ChildOutcome {
        failure: Some(FailedRun { signature, done }),
        died: true,
        was_killed: signal.is_some_and(|signal| EXTERNAL_SIGNALS.contains(&signal)),
    }
}

impl EndedChild {
    fn sent_error(&self) -> Option<String> {
        let json = messages(&self.out).find_map(|message| message.strip_prefix(NO_VERDICT))?;
        serde_json::from_str(json).ok()
    }

    /// Returns the error of a process that could not run a schedule.
    fn start_error(&self) -> CommandError {
        let message = self
            .sent_error()
            .unwrap_or_else(|| self.err.trim_end().to_owned());
        if message.is_empty() {
            return internal(format!(
                "it exited before the first execution: {}",
                self.ending()
            ));
        }
        CommandError::usage(message)
    }

    /// Describes how the process terminated. This becomes a failure signature, so it must stay
    /// stable.
    fn ending(&self) -> String {
        let Some(status) = self.status else {
            return "the execution timed out".to_owned();
        };
        if self.err.contains("has overflowed its stack") {
            return "stack overflow".to_owned();
        }

        match (signal(status), status.code()) {
            (Some(signal), _) => format!("signal {signal}{}", signal_name(signal)),
            (None, Some(code)) => format!("the process exited with code {code}"),
            (None, None) => unreachable!("a process ends with a signal or a code"),
        }
    }
}

/// Returns the signal that killed a process.
#[cfg(unix)]
fn signal(status: ExitStatus) -> Option<i32> {
    std::os::unix::process::ExitStatusExt::signal(&status)
}

/// Returns `None`, because Windows reports a crash with an exit code.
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

fn read_output(mut file: File) -> io::Result<String> {
    let mut bytes = Vec::new();
    file.rewind()?;
    file.read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

fn internal(error: impl std::fmt::Display) -> CommandError {
    CommandError::Internal(format!(
        "could not run a schedule in a child process: {error}"
    ))
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::schedule::NodeRef;
    use modelfuzz_core::system::System;
    use modelfuzz_core::{Description, Options, Runtime, SpecFiles, TargetError};

    use super::*;
    use crate::toy::Toy;

    #[test]
    fn schedules_survive_a_round_trip() {
        let schedules = [
            Schedule::default(),
            Schedule(vec![Choice::Timeout { node: NodeRef(3) }, Choice::Heal]),
        ];
        assert_eq!(decode(&encode(&schedules)), schedules);
        assert_eq!(decode(&[9, 0, 0, 0, 1]), [Schedule::default()]);
    }

    #[test]
    fn the_output_shows_how_far_each_execution_got() {
        let messages = [
            GREETING,
            BEGIN,
            "did heal",
            "found crash: panic at a: b",
            BEGIN,
            SKIPPED,
            "did timeout n1",
        ];
        // The system prints a protocol keyword and an unterminated line.
        let output = messages.map(|message| format!("nothing\nnoise{PREFIX}{message}\n"));

        let reports = parse_output(&output.concat()).unwrap();
        assert_eq!(
            reports[0].failure,
            Some(Signature {
                oracle: "crash",
                detail: "panic at a: b".to_owned()
            })
        );
        assert!(!reports[1].is_complete && reports[1].choices == 2 && reports[1].done.len() == 1);
        assert!(parse_output("running 0 tests\n").is_none());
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
            message.ends_with("before the first execution: the execution timed out"),
            "{message}"
        );

        let child = EndedChild {
            out: format!("{PREFIX}{NO_VERDICT}\"toy has 3 or 4 nodes\"\n"),
            ..child
        };
        assert_eq!(child.start_error().to_string(), "toy has 3 or 4 nodes");
    }

    #[test]
    fn a_slow_target_gets_more_time_unless_the_user_sets_a_limit() {
        struct Slow(Runtime);

        impl Target for Slow {
            fn name(&self) -> &'static str {
                "slow"
            }

            fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
                Toy.spec(options)
            }

            fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
                Toy.system(options)
            }

            fn description(&self) -> Description {
                Description {
                    runtime: self.0,
                    ..Description::default()
                }
            }
        }

        let limit = |target: &dyn Target, seconds| {
            let runner = ChildRunner::new(target, &Settings::defaults(target), seconds);
            runner.timeout.as_secs()
        };

        assert_eq!(limit(&Toy, None), 5);
        assert_eq!(limit(&Slow(Runtime::WebAssembly), None), 60);
        assert_eq!(limit(&Slow(Runtime::Processes), None), 1200);
        assert_eq!(limit(&Slow(Runtime::Processes), Some(2)), 2);
    }

    #[test]
    fn reading_the_output_does_not_move_the_writer() {
        let (mut writer, reader) = output_file().unwrap();
        write!(writer, "first").unwrap();
        assert!(!has_message(&reader, 0..2).unwrap());

        write!(writer, " second").unwrap();
        assert_eq!(read_output(reader).unwrap(), "first second");
    }

    #[test]
    #[cfg(unix)]
    fn a_process_that_prints_but_sends_no_message_is_killed() {
        let (writer, out) = output_file().unwrap();
        let mut child = Command::new("sh")
            .args(["-c", "for i in $(seq 200); do echo noise; sleep 0.05; done"])
            .stdout(writer)
            .spawn()
            .unwrap();

        let runner = ChildRunner {
            options: Vec::new(),
            timeout: Duration::from_millis(500),
        };
        assert_eq!(runner.wait(&mut child, &out).unwrap(), None);
    }

    #[test]
    fn a_message_across_two_blocks_counts_once() {
        let mut out = tempfile::tempfile().unwrap();
        write!(out, "{}{PREFIX}", "x".repeat(BLOCK_SIZE - 3)).unwrap();
        let end = out.stream_position().unwrap();
        writeln!(out, "{BEGIN}").unwrap();

        assert!(has_message(&out, 0..end).unwrap());
        assert!(!has_message(&out, 0..end - 1).unwrap());
        assert!(has_message(&out, end - 1..end).unwrap());
        assert!(!has_message(&out, end..end + 1).unwrap());
    }
}
