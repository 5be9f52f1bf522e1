//! Names the way in which a process has ended. The name becomes a failure signature, so it must stay stable.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

const TIMEOUT: &str = "the execution timed out";
const OVERFLOW: &str = "stack overflow";
const SIGNAL: &str = "signal";
const EXIT: &str = "the process exited with code";

/// SIGHUP, SIGINT, SIGKILL and SIGTERM.
const EXTERNAL_SIGNALS: [i32; 4] = [1, 2, 9, 15];

/// Describes the end of a process with this standard error. One that was stopped after a hang has no status.
pub fn describe(status: Option<ExitStatus>, output: &str) -> String {
    let Some(status) = status else {
        return TIMEOUT.to_owned();
    };

    if let Some(error) = sanitizer_error(output) {
        return error;
    }

    // Rust's runtime aborts after this message, and offers no other way to recognise the cause.
    if output.contains("has overflowed its stack") {
        return OVERFLOW.to_owned();
    }

    match (status.signal(), status.code()) {
        (Some(signal), _) => format!("{SIGNAL} {signal}{}", signal_name(signal)),
        (None, Some(code)) => format!("{EXIT} {code}"),
        (None, None) => unreachable!("a process ends with a signal or a code"),
    }
}

/// Returns whether a text is a [description](describe) that needs no sanitizer.
pub fn is_seen_by_any_build(text: &str) -> bool {
    [TIMEOUT, OVERFLOW, SIGNAL, EXIT]
        .iter()
        .any(|it| text.starts_with(it))
}

/// Returns whether the signal that has killed a process usually comes from another process.
pub fn was_killed(status: Option<ExitStatus>) -> bool {
    let signal = status.and_then(|status| status.signal());
    signal.is_some_and(|signal| EXTERNAL_SIGNALS.contains(&signal))
}

/// Finds a sanitizer's summary in a process's output, as in `AddressSanitizer: heap-use-after-free`.
fn sanitizer_error(output: &str) -> Option<String> {
    let (_, summary) = output.rsplit_once("SUMMARY: ")?;
    let mut words = summary.split_whitespace();
    let (tool, kind) = (words.next()?, words.next()?);

    // The summary of a leak starts with its size.
    let is_error = tool.ends_with("Sanitizer:") && kind.starts_with(char::is_alphabetic);
    is_error.then(|| format!("{tool} {kind}"))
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
