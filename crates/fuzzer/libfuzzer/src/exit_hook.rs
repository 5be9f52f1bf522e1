//! Reports a system that exits or hangs during a subcommand such as `replay`.
//!
//! Otherwise the subcommand would appear to succeed, or would never finish. `minimize` starts over
//! instead, and runs every schedule in a child process.

use std::ffi::CString;
use std::mem::MaybeUninit;
use std::os::unix::ffi::OsStringExt;
use std::ptr;
use std::sync::atomic::{AtomicBool, AtomicPtr, Ordering};
use std::time::Duration;

use modelfuzz_engine::panics::current_execution;
use modelfuzz_runner::fuzz::signals::write;
use modelfuzz_runner::{Exit, debugger, is_descriptor, json, this_program};

use crate::{signals, system_exit, target_watchdog};

/// Whether a command is running.
static IS_RUNNING: AtomicBool = AtomicBool::new(false);

/// The null-terminated command line that replaces this process in [`fail`], if there is one.
static RESTART: AtomicPtr<*const libc::c_char> = AtomicPtr::new(ptr::null_mut());

/// The hidden flag that makes `minimize` run every schedule in a child process.
const IN_CHILD: &str = "--in-child";

const RESTART_NOTE: &str = "note: a smaller schedule crashes or hangs, so minimising starts over \
                            and each execution runs in a child process\n";

const HELP: &str = "\n\
                    help: `modelfuzz minimize` runs schedules in child processes, and reports \
                    crashes and hangs\n";

/// Monitors the subcommand in `words` until [`remove`] is called, allowing `timeout_seconds` per
/// execution.
pub(crate) fn install(words: &[String], timeout_seconds: u32) {
    if can_restart(words) {
        prepare_restart(words);
    }

    IS_RUNNING.store(true, Ordering::Relaxed);
    signals::at_exit(report_exit);
    signals::report_and_exit();
    system_exit::install();

    // Someone who steps through a choice may take any time.
    if debugger::is_attached() {
        return;
    }
    std::thread::Builder::new()
        .spawn(move || report_hang(timeout_seconds))
        .expect("could not start the hang detection thread");
}

/// Stops monitoring once the subcommand has finished.
pub(crate) fn remove() {
    IS_RUNNING.store(false, Ordering::Relaxed);
}

fn can_restart(words: &[String]) -> bool {
    let has_restarted = words.iter().any(|word| word == IN_CHILD);
    // A pipe cannot be read twice.
    let may_read_pipe = words[1..].iter().any(|word| is_descriptor(word));

    matches!(&*words[0], "minimize" | "minimise") && !has_restarted && !may_read_pipe
}

/// Builds the new command line in advance, because a signal handler must not allocate.
fn prepare_restart(words: &[String]) {
    // Without its executable, the command can only report the error.
    let Ok(program) = this_program() else {
        return;
    };

    let mut arguments = vec![program.into_os_string().into_vec()];
    arguments.extend(words.iter().map(|word| word.clone().into_bytes()));
    arguments.insert(2, IN_CHILD.into());

    let mut pointers = Vec::new();
    for argument in arguments {
        let argument = CString::new(argument).expect("arguments contain no null bytes");
        pointers.push(argument.into_raw().cast_const());
    }
    pointers.push(ptr::null());

    RESTART.store(pointers.leak().as_mut_ptr(), Ordering::Release);
}

/// Replaces this process if a restart was prepared, and returns otherwise. Async-signal-safe.
fn restart() {
    let arguments = RESTART.load(Ordering::Acquire);
    if arguments.is_null() || json::restore_output().is_err() {
        return;
    }

    write(RESTART_NOTE.as_bytes());
    let mut no_signals = MaybeUninit::uninit();
    // SAFETY: the set is initialised before its use, and `arguments` is a null-terminated array of
    // leaked C strings that starts with the program.
    unsafe {
        // A signal is blocked during its handler, and would stay blocked in the new program.
        libc::sigemptyset(no_signals.as_mut_ptr());
        libc::pthread_sigmask(libc::SIG_SETMASK, no_signals.as_ptr(), ptr::null_mut());
        libc::execv(*arguments, arguments);
    }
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

/// Restarts `minimize`, or prints an error and terminates the process. Safe to call from a signal
/// handler.
pub(crate) fn fail(message: &str) -> ! {
    target_watchdog::claim_control();
    restart();

    for text in ["error: ", message, HELP] {
        write(text.as_bytes());
    }
    json::abort(Exit::Failure, format_args!("{message}"));
    signals::exit(Exit::Failure as i32)
}
