//! Uses LibAFL instead of libFuzzer. This module handles all differences between the two engines:
//!
//! - LibAFL reads only counters that are registered.
//! - LibAFL keeps an input only if a counter increases, but libFuzzer distinguishes eight values. So each counter may
//!   have only one feature, and larger maps are errors.
//! - LibAFL uses other names for artifacts and other exit codes. So this module handles signals and writes artifacts.
//! - LibAFL counts `-runs` in rounds of many executions and does not support `-max_total_time`. This module implements
//!   both.
//! - Merging and minimising still need libFuzzer, and several processes need `modelfuzz run --jobs`.

use std::ffi::CString;
use std::fs;
use std::process::ExitCode;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

// This links LibAFL.
use libafl_libfuzzer as _;
use modelfuzz_cli::{CommandError, Exit, print_message};
use modelfuzz_commands::Settings;
use modelfuzz_engine::coverage::{COUNTERS, Capacities, CoverageSource, Domain, SIZE};

use crate::artifacts::Artifacts;
use crate::flags::CommandLine;
use crate::{driver, input_recorder, signals};

/// The exit codes of libFuzzer.
const CRASH: libc::c_int = 77;
const TIMEOUT: libc::c_int = 70;

/// A counter that is always set. Without any counter, LibAFL keeps no input and cannot start.
const ALWAYS: usize = SIZE - 1;

static RUN: OnceLock<Run> = OnceLock::new();

/// The number of executions.
static EXECUTIONS: AtomicU64 = AtomicU64::new(0);

/// The limits of a run, and the location of its artifacts.
struct Run {
    artifacts: Artifacts,
    executions: Option<u64>,
    time: Option<Duration>,
    start: Instant,
}

unsafe extern "C" {
    /// Registers counters like instrumented code.
    fn __sanitizer_cov_8bit_counters_init(start: *mut u8, stop: *mut u8);
}

/// Registers the counters, and removes the arguments that this module implements.
///
/// # Errors
///
/// Returns an error if the map is too large or an argument is not supported.
pub fn prepare(mut line: CommandLine) -> Result<CommandLine, CommandError> {
    check_map(&line.settings)?;
    if line.folders.is_none() && line.artifacts.files().is_empty() {
        return Err(CommandError::usage(
            "this binary uses LibAFL, which can only fuzz and run files; for everything else, build without the feature \
             `libafl`, or use `modelfuzz merge` and `modelfuzz minimize`",
        ));
    }
    for flag in ["-fork=", "-jobs=", "-tui="] {
        if take(&mut line.arguments, flag).is_some_and(|value| value > 0) {
            return Err(CommandError::usage(format!(
                "LibAFL does not support {flag}; use `modelfuzz run TARGET --jobs=N` for several processes"
            )));
        }
    }
    let (executions, time) = (
        take(&mut line.arguments, "-runs="),
        take(&mut line.arguments, "-max_total_time="),
    );
    RUN.get_or_init(|| Run {
        artifacts: line.artifacts.clone(),
        executions,
        time: time.filter(|seconds| *seconds > 0).map(Duration::from_secs),
        start: now(),
    });
    register(line.settings.capacities);
    Ok(line)
}

/// Registers the counters in use. LibAFL clears and reads all registered counters several times for each execution.
fn register(
    Capacities {
        states,
        transitions,
        coverage_keys,
    }: Capacities,
) {
    let used = [
        (Domain::States, states),
        (Domain::Transitions, transitions),
        (Domain::CoverageKeys, coverage_keys),
    ];
    let ranges =
        used.map(|(domain, capacity)| domain.range().start..domain.range().start + capacity);
    let start = (&raw const COUNTERS).cast::<u8>().cast_mut();
    for range in ranges.into_iter().chain(std::iter::once(ALWAYS..SIZE)) {
        // SAFETY: the ranges are within the counters, which exist as long as the process. They are atomic, so writing
        // through a shared reference is allowed.
        unsafe { __sanitizer_cov_8bit_counters_init(start.add(range.start), start.add(range.end)) };
    }
}

/// Returns an error if a counter has more than one feature.
fn check_map(settings: &Settings) -> Result<(), CommandError> {
    let Capacities {
        states,
        transitions,
        coverage_keys,
    } = settings.capacities;
    let all = [
        ("state-counters", states, Domain::States),
        ("step-counters", transitions, Domain::Transitions),
        ("key-counters", coverage_keys, Domain::CoverageKeys),
    ];
    for (name, capacity, domain) in all {
        let most = domain.range().len();
        if capacity > most {
            return Err(CommandError::usage(format!(
                "invalid value '{capacity}' for '--{name}': LibAFL supports at most {most}"
            )));
        }
    }
    match settings.coverage {
        CoverageSource::Events => Err(CommandError::usage(
            "LibAFL does not support '--coverage=events'",
        )),
        _ => Ok(()),
    }
}

/// Removes a flag and returns its last value. Returns `None` if the value is not a number or is negative, which means
/// no limit.
fn take(arguments: &mut Vec<CString>, flag: &str) -> Option<u64> {
    let value = |argument: &CString| {
        argument
            .to_str()
            .ok()?
            .strip_prefix(flag)
            .map(str::to_owned)
    };
    let last = arguments.iter().filter_map(value).next_back();
    arguments.retain(|argument| value(argument).is_none());
    last?.parse().ok()
}

#[expect(clippy::disallowed_methods, reason = "the user sets a time limit")]
fn now() -> Instant {
    Instant::now()
}

/// Runs the files on the command line as often as `-runs` says. Returns `None` if the command line names no files.
pub fn run_files() -> Option<ExitCode> {
    let run = RUN.get().filter(|run| !run.artifacts.files().is_empty())?;
    handle_signals();
    for file in run.artifacts.files() {
        let Ok(input) = fs::read(file) else {
            return Some(Exit::Usage.into());
        };
        (0..run.executions.unwrap_or(1)).for_each(|_| _ = driver::rust_fuzzer_test_input(&input));
    }
    Some(Exit::Success.into())
}

/// Executes one input for LibAFL.
///
/// # Safety
///
/// `data` must point to `size` bytes.
pub unsafe extern "C" fn test_one_input(data: *const u8, size: usize) -> libc::c_int {
    check_limits();
    // SAFETY: the caller guarantees it.
    driver::rust_fuzzer_test_input(unsafe { std::slice::from_raw_parts(data, size) })
}

/// Ends the process if a limit is reached. LibAFL has then kept the previous input.
fn check_limits() {
    let Some(run) = RUN.get() else { return };
    let executions = EXECUTIONS.fetch_add(1, Ordering::Relaxed);
    if executions == 0 {
        // LibAFL has installed its own handlers before the first execution.
        handle_signals();
    }
    COUNTERS.set(ALWAYS, 1);
    if run.executions.is_some_and(|most| executions >= most)
        || run.time.is_some_and(|most| run.start.elapsed() >= most)
    {
        // SAFETY: exit handlers can run here, between two executions.
        unsafe { libc::exit(0) }
    }
}

/// Installs handlers that write artifacts like libFuzzer. If this fails, the handlers of LibAFL stay.
fn handle_signals() {
    let _ = signals::install().and_then(|()| signals::end_with(end_process));
    signals::at_exit(report_exit);
}

/// Reports a failure if the process exits during an execution.
extern "C" fn report_exit() {
    if input_recorder::current().is_some() {
        print_message(format_args!("modelfuzz: the system ended the process\n"));
        end_process(0);
    }
}

/// Writes the input and ends the process, after a failure or a timeout.
extern "C" fn end_process(signal: libc::c_int) {
    let (kind, code) = if signal == libc::SIGALRM {
        ("timeout", TIMEOUT)
    } else {
        ("crash", CRASH)
    };
    match RUN.get().zip(input_recorder::current()) {
        Some((run, (input, _))) => write_artifact(&run.artifacts, kind, &input),
        // The execution ended at the same time.
        None if signal == libc::SIGALRM => return,
        None => {}
    }
    input_recorder::_Exit(code);
}

fn write_artifact(artifacts: &Artifacts, kind: &str, input: &[u8]) {
    let path = artifacts.path(kind, input);
    let exists = fs::read(&path).is_ok_and(|bytes| bytes.starts_with(input));
    match if exists {
        Ok(())
    } else {
        fs::write(&path, input)
    } {
        Ok(()) => print_message(format_args!(
            "modelfuzz: {kind}: wrote the input to {path}\n"
        )),
        Err(error) => print_message(format_args!(
            "modelfuzz: {kind}: could not write the input to {path}: {error}\n"
        )),
    }
}
