//! Reports a system that ends the process or hangs while a command such as `replay` runs it.
//!
//! Without this, the command would end as if there were no failure, or never end.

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

/// Starts to watch the process, until [`remove`] is called. An execution may take `timeout_seconds`.
pub(crate) fn install(timeout_seconds: u32) {
    IS_RUNNING.store(true, Ordering::Relaxed);
    signals::at_exit(report_exit);
    signals::report_and_exit();

    std::thread::Builder::new()
        .spawn(move || report_hang(timeout_seconds))
        .expect("could not start the thread that detects hangs");
}

/// Ends the watch: the command is done.
pub(crate) fn remove() {
    IS_RUNNING.store(false, Ordering::Relaxed);
}

/// Ends the process if an execution takes too long.
fn report_hang(timeout_seconds: u32) {
    let mut execution = 0;
    let mut seconds = 0;

    // A clock would go on while a debugger stops the process, so this loop counts the seconds.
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

    fail("an execution does not end")
}

extern "C" fn report_exit() {
    if IS_RUNNING.load(Ordering::Relaxed) {
        fail("the system ended the process");
    }
}

/// Prints an error and ends the process. Signal handlers may call this function.
pub(crate) fn fail(message: &str) -> ! {
    for text in ["error: ", message, HELP] {
        write(text.as_bytes());
    }
    signals::exit(Exit::Failure as i32)
}
