//! Reports a system that ends the process or hangs while a command such as `random` runs it.
//!
//! Without this, the command would end as if there were no failure, or never end.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use modelfuzz_commands::{CURRENT_EXECUTION, STARTED_EXECUTIONS};

use crate::signals;

/// Whether a command is running.
static IS_RUNNING: AtomicBool = AtomicBool::new(false);

/// The number of seconds that one execution may take, as in fuzz runs.
const TIMEOUT: u32 = 60;

const HELP: &str = "\nhelp: `modelfuzz minimize` and `modelfuzz triage` run schedules in child processes, and report crashes and hangs\n";

/// Starts to watch the process, until [`remove`] is called.
pub fn install() {
    IS_RUNNING.store(true, Ordering::Relaxed);
    signals::at_exit(report_exit);
    signals::report_and_exit();
    // Without a thread, hangs are not reported.
    let _ = std::thread::Builder::new().spawn(report_hang);
}

/// Ends the watch: the command is done.
pub fn remove() {
    IS_RUNNING.store(false, Ordering::Relaxed);
}

/// Counts the seconds of an execution instead of reading a clock, because a debugger may stop the process.
fn report_hang() {
    let (mut execution, mut seconds) = (0, 0);
    while seconds < TIMEOUT {
        std::thread::sleep(Duration::from_secs(1));
        let current = CURRENT_EXECUTION.load(Ordering::Relaxed);
        seconds = if current != 0 && current == execution {
            seconds + 1
        } else {
            0
        };
        execution = current;
    }
    fail("an execution does not end")
}

extern "C" fn report_exit() {
    if IS_RUNNING.load(Ordering::Relaxed) {
        fail("the system ended the process");
    }
}

/// Prints an error and ends the process. Signal handlers may call this function.
pub fn fail(message: &str) -> ! {
    ["error: ", message, HELP]
        .into_iter()
        .for_each(|text| signals::write(text.as_bytes()));
    write_execution();
    signals::exit(1)
}

/// Prints the number of the current execution of `random`. It is formatted here, because signal handlers must not
/// allocate memory.
fn write_execution() {
    let mut rest = STARTED_EXECUTIONS.load(Ordering::Relaxed);
    if rest == 0 {
        return;
    }
    let (mut text, mut at) = (*b"modelfuzz: in execution 00000000000000000000\n", 43);
    while rest > 0 {
        text[at] = b'0' + (rest % 10) as u8;
        (at, rest) = (at - 1, rest / 10);
    }
    signals::write(&text);
}
