//! What `modelfuzz run` and `cargo fuzz run` do after a failure: minimise briefly, write the HTML
//! report, and print the replay command.
//!
//! The failure has already been stored and printed, so nothing here can lose it or change the exit
//! code.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::time::{Duration, Instant};

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::failure::Signature;
use modelfuzz_report::{counted, printable};

use crate::bugs::triage::{Budget, Triage};
use crate::bugs::{Failing, Sighting};
use crate::fuzz::artifacts::Artifacts;
use crate::fuzz::shutdown;
use crate::schedule_files::read_bytes;
use crate::{CommandError, Settings, next_commands, parse_options, print_message, warn};

/// The first argument of the internal command line `--follow-up CODE SIGNATURE SCHEDULE [OPTION]...`.
pub const ARGUMENT: &str = "--follow-up";

/// How long the minimiser searches, not counting the system's start-up.
const MINIMIZE_SECONDS: u64 = 10;

/// Minimising is abandoned after this long, even in the middle of an execution.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Replaces this process with one that calls [`run`]. Returns only if that fails.
///
/// The caller may be a panic hook on any thread, inside libFuzzer and under a simulated clock. A
/// fresh process image leaves all that behind, and stops the other threads.
pub fn exec(
    signature: &Signature,
    schedule: &str,
    options: &[String],
    exit_code: i32,
) -> io::Error {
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
        .args([
            ARGUMENT,
            &exit_code.to_string(),
            &signature.to_string(),
            schedule,
        ])
        .args(options)
        .exec()
}

/// Follows up on a failure, given the arguments after [`ARGUMENT`]. Returns the run's exit code.
///
/// # Errors
///
/// Fails if the arguments did not come from [`exec`].
pub fn run(target: &dyn Target, arguments: &[String]) -> Result<i32, CommandError> {
    let misused = || CommandError::usage(format!("'{ARGUMENT}' is for internal use"));
    let [exit_code, signature, original, options @ ..] = arguments else {
        return Err(misused());
    };
    let exit_code: i32 = exit_code.parse().map_err(|_| misused())?;

    shutdown::defer();
    print_message(format_args!(
        "\nmodelfuzz: saved {}; minimising (Ctrl-C to skip)\n",
        printable(original)
    ));

    let settings = parse_options(target, options).and_then(|it| Settings::from_args(target, &it));
    let replay_options = match &settings {
        Ok(settings) => settings.replay_args(target),
        Err(_) => options.to_vec(),
    };

    if let Err(error) = settings.and_then(|it| minimize(target, signature, original, &it)) {
        warn(format_args!("gave up minimising: {error}"));
        print_message(next_commands(target.name(), original, &replay_options));
    }
    Ok(exit_code)
}

#[expect(clippy::disallowed_methods, reason = "a time limit needs a clock")]
fn minimize(
    target: &dyn Target,
    signature: &str,
    path: &str,
    settings: &Settings,
) -> Result<(), CommandError> {
    let schedule = Schedule::from_bytes(&read_bytes(path)?, settings.options.max_choices);

    // The user is waiting, so the minimiser gets only its smallest budget.
    let mut budget = Budget {
        searched: Some(0),
        deadline: Some(Instant::now() + TIMEOUT),
        writes_pages: true,
        ..Budget::default()
    };
    budget.limits.seconds = Some(MINIMIZE_SECONDS);
    let mut triage = Triage::new(target, settings, budget);

    let failing = Failing::new(&schedule, &schedule.0, &triage.template.text_format);
    let sighting = Sighting {
        file: Some(path.to_owned()),
        ..Sighting::new(signature.to_owned(), failing)
    };
    let mut artifacts = Artifacts::from_arguments(&[format!("-artifact_prefix={path}-").into()]);
    let store = triage.examine(vec![sighting], &mut artifacts)?;

    let failure = &store.failures[0];
    if !failure.reproduces {
        warn("gave up minimising: the failure did not reproduce");
    } else if failure.failing.turns > 0 {
        print_message(format_args!(
            "  minimised from {} to {} in {}\n",
            schedule.0.len(),
            counted(failure.failing.schedule().0.len(), "choice"),
            counted(triage.used as usize, "execution")
        ));
    }
    print_message(failure.next_steps(target, settings));
    Ok(())
}
