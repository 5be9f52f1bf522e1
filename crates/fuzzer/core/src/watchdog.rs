//! Lets a target stop the process when its own code hangs or crashes, so that the system under test is
//! not blamed.

use std::fmt;

/// Reports a setup error and exits, without storing the current input as a failure. It does not
/// allocate, so signal handlers may call it.
pub type StopProcess = fn(message: fmt::Arguments<'_>) -> !;

/// The functions with which a target watches code that it cannot interrupt, such as an interpreter for
/// the user's settings. A target binary installs them at start-up.
#[derive(Clone, Copy, Debug)]
pub struct Watchdog {
    /// Runs on a thread of its own, and stops the process if the code exceeds a limit.
    pub watch: fn(StopProcess) -> !,
    /// Runs in the signal handler after a crash, and must not allocate. It stops the process if the
    /// code was running, and returns otherwise.
    pub claim_crash: fn(StopProcess),
}
