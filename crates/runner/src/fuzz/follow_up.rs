//! What `modelfuzz run` does after a failure: minimise briefly, write the HTML report, and print the
//! replay command.
//!
//! The failure has already been stored and printed, so nothing here can lose it or change the exit
//! code.

use std::io;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, ExitCode};
use std::time::{Duration, Instant};

use modelfuzz_core::Target;
use modelfuzz_engine::minimize::default_limit;
use modelfuzz_report::printable;

use crate::fuzz::{shutdown, subcommand};
use crate::minimize::{INCOMPLETE_NOTE, printed_summary};
use crate::printed_command::shell_command;
use crate::{Activity, CommandError, Exit, print_message};

/// The first argument of the internal command line `--follow-up CODE SCHEDULE [OPTION]...`.
pub const ARGUMENT: &str = "--follow-up";

/// How long the minimiser searches, not counting the system's start-up.
const MINIMIZE_SECONDS: u64 = 10;

/// The minimiser gets its usual number of executions divided by this.
const LIMIT_DIVISOR: u64 = 5;

/// A step is abandoned after this long, even in the middle of an execution.
const STEP_TIMEOUT: Duration = Duration::from_secs(120);

/// Replaces this process with one that calls [`run`]. Returns only if that fails.
///
/// The caller may be a panic hook on any thread, inside libFuzzer and under a simulated clock. A
/// fresh process image leaves all that behind, and stops the other threads.
pub fn exec(schedule: &str, options: &[String], exit_code: i32) -> io::Error {
    let program = match crate::this_program() {
        Ok(program) => program,
        Err(error) => return error,
    };

    // libFuzzer's timer survives `exec`, but signal handlers do not. Ignoring the signals protects
    // the exit code until `run` has installed new handlers.
    // SAFETY: these calls have no preconditions.
    unsafe {
        libc::alarm(0);
        libc::signal(libc::SIGINT, libc::SIG_IGN);
        libc::signal(libc::SIGTERM, libc::SIG_IGN);
    }

    Command::new(program)
        .args([ARGUMENT, &exit_code.to_string(), schedule])
        .args(options)
        .exec()
}

/// Follows up on a failure, given the arguments after [`ARGUMENT`].
///
/// # Errors
///
/// Fails if the arguments did not come from [`exec`].
pub fn run(target: &dyn Target, arguments: &[String]) -> Result<ExitCode, CommandError> {
    let misused = || CommandError::usage(format!("'{ARGUMENT}' is for internal use"));
    let [exit_code, original, options @ ..] = arguments else {
        return Err(misused());
    };
    let exit_code: i32 = exit_code.parse().map_err(|_| misused())?;

    shutdown::defer();
    print_message(format_args!(
        "\nmodelfuzz: saved {}; minimising (Ctrl-C to skip)\n",
        printable(original)
    ));

    // Writing the report replays the schedule. The short one is only recommended if it fails there.
    let short = minimize(target, original, options);
    let report_of = |schedule| write_report(schedule, options, &shutdown::is_requested);
    let (schedule, report) = match &short {
        Some(short) => match report_of(short) {
            None if !shutdown::is_requested() => (original, report_of(original)),
            report => (short, report),
        },
        None => (original, report_of(original)),
    };

    if let Some(report) = report {
        print_message(format_args!("  report: {}\n", printable(&report)));
    }
    let replay = shell_command("replay", target.name(), &[schedule], options);
    print_message(format_args!("  replay: {replay}\n"));
    Ok(ExitCode::from(exit_code as u8))
}

/// Returns the path of a shortened schedule. The name `.min` is left free for a full `minimize`.
fn minimize(target: &dyn Target, schedule: &str, options: &[String]) -> Option<String> {
    let out = unused_path(&format!("{schedule}.short"), "txt");
    let runs = default_limit(target.description().runtime) / LIMIT_DIVISOR;

    let step = Step {
        activity: "minimising",
        arguments: &[
            "minimize",
            &format!("--runs={runs}"),
            &format!("--seconds={MINIMIZE_SECONDS}"),
        ],
        out: &out,
        expected: Exit::Success,
    };
    let output = step.run(schedule, options, &shutdown::is_requested)?;

    if let Some(summary) = printed_summary(&output) {
        print_message(format_args!("  {summary}\n"));
    }
    if output.contains(INCOMPLETE_NOTE) {
        let command = shell_command("minimize", target.name(), &[&out], options);
        print_message(format_args!("  minimise further: {command}\n"));
    }
    Some(out)
}

/// Writes the HTML report beside a schedule, and returns its path if the schedule failed again.
pub(super) fn write_report(
    schedule: &str,
    options: &[String],
    must_stop: &dyn Fn() -> bool,
) -> Option<String> {
    let out = unused_path(schedule.strip_suffix(".txt").unwrap_or(schedule), "html");

    let step = Step {
        activity: "writing the report",
        arguments: &["replay", "--format=html"],
        out: &out,
        expected: Exit::Failure,
    };
    step.run(schedule, options, must_stop)?;
    Some(out)
}

/// A subcommand that reads a schedule and writes the file `out`.
struct Step<'a> {
    activity: &'static str,
    arguments: &'a [&'a str],
    out: &'a str,
    expected: Exit,
}

impl Step<'_> {
    /// Returns the subcommand's output if it succeeds. Otherwise warns, unless it was told to stop.
    #[expect(clippy::disallowed_methods, reason = "a time limit needs a clock")]
    fn run(
        &self,
        schedule: &str,
        options: &[String],
        must_stop: &dyn Fn() -> bool,
    ) -> Option<String> {
        if must_stop() {
            return None;
        }

        let _activity = Activity::start(self.activity);
        let start = Instant::now();
        let is_late = || start.elapsed() > STEP_TIMEOUT;

        let out = format!("--out={}", self.out);
        let arguments = [self.arguments, &[&out]].concat();
        let result = subcommand::run(&arguments, options, schedule, &|| must_stop() || is_late());

        let reason = match result {
            Ok(child) if child.exited_with(self.expected) && Path::new(self.out).is_file() => {
                return Some(child.output);
            }
            _ if must_stop() => return None,
            _ if is_late() => format!("it took more than {} s", STEP_TIMEOUT.as_secs()),
            Ok(child) if child.exited_with(Exit::Success) => "the failure did not reproduce".into(),
            Ok(child) => format!(
                "the subcommand failed\n{}",
                printable(child.output.trim_end())
            ),
            Err(error) => error.to_string(),
        };
        print_message(format_args!(
            "modelfuzz: warning: gave up {}: {reason}\n",
            self.activity
        ));
        None
    }
}

/// Returns the first of `STEM.EXTENSION`, `STEM-2.EXTENSION` and so on that does not exist.
fn unused_path(stem: &str, extension: &str) -> String {
    let mut path = format!("{stem}.{extension}");
    let mut number = 1;
    while Path::new(&path).symlink_metadata().is_ok() {
        number += 1;
        path = format!("{stem}-{number}.{extension}");
    }
    path
}
