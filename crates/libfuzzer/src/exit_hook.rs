//! Reports a system that exits or hangs during a subcommand such as `replay`.
//!
//! Otherwise the subcommand would appear to succeed, or would never finish.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use modelfuzz_engine::panics::current_execution;
use modelfuzz_runner::Exit;
use modelfuzz_runner::fuzz::signals::write;

use crate::signals;

/// Whether a command is running.
static IS_RUNNING: AtomicBool = AtomicBool::new(false);

const HELP: &str = "\n\
                    help: `modelfuzz minimize` runs schedules in child processes, and reports \
                    crashes and hangs\n";

/// Monitors the process until [`remove`] is called, allowing `timeout_seconds` per execution.
pub(crate) fn install(timeout_seconds: u32) {
    IS_RUNNING.store(true, Ordering::Relaxed);
    signals::at_exit(report_exit);
    signals::report_and_exit();

    std::thread::Builder::new()
        .spawn(move || report_hang(timeout_seconds))
        .expect("could not start the hang detection thread");
}

/// Stops monitoring once the subcommand has finished.
pub(crate) fn remove() {
    IS_RUNNING.store(false, Ordering::Relaxed);
}

/// Terminates the process if an execution takes too long.
fn report_hang(timeout_seconds: u32) {
    let mut execution = 0;
    let mut seconds = 0;

    // Count seconds instead of reading a clock, which would keep running while a debugger has the
    // process stopped.
    while seconds < timeout_seconds {
        std::thread::sleep(Duration::from_secs(1));
        let current = current_execution();
        // The number is 0 between executions.
        if current != 0 && current == execution {
            seconds += 1;
        } else {
            execution = current;
            seconds = 0;
        }
    }

    fail("an execution timed out")
}

extern "C" fn report_exit() {
    if IS_RUNNING.load(Ordering::Relaxed) {
        fail("the system terminated the process");
    }
}

/// Prints an error and terminates the process. Safe to call from a signal handler.
pub(crate) fn fail(message: &str) -> ! {
    for text in ["error: ", message, HELP] {
        write(text.as_bytes());
    }
    signals::exit(Exit::Failure as i32)
}
