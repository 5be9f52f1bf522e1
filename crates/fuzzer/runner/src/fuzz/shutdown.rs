//! Graceful shutdown after Ctrl-C, `kill`, a closed terminal or the parent's death.
//!
//! libFuzzer would exit mid-execution. This module lets the execution finish first, so that its
//! input is kept and the final statistics are printed. libFuzzer's own handler runs afterwards, or
//! sooner on a second signal or a timeout.

use std::io;
use std::mem::MaybeUninit;
use std::ptr;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicI32, AtomicU32, Ordering};

use modelfuzz_core::Runtime;

use crate::Exit;
use crate::fuzz::signals::{check, current_action, write};

/// libFuzzer's exit code after an interruption.
pub const EXIT_CODE: libc::c_int = Exit::Interrupted as libc::c_int;

const SIGNALS: [libc::c_int; 3] = [libc::SIGINT, libc::SIGTERM, libc::SIGHUP];

/// The grace period for the current execution.
static TIMEOUT_SECONDS: AtomicU32 = AtomicU32::new(1);

/// The grace period for servers, which can take many seconds to restart.
const SERVER_TIMEOUT_SECONDS: u32 = 60;

/// The actions that this module replaced, for each of [`SIGNALS`].
static REPLACED: OnceLock<[Option<libc::sigaction>; SIGNALS.len()]> = OnceLock::new();

/// The signal that was received, or 0.
static RECEIVED: AtomicI32 = AtomicI32::new(0);

/// The message starts a new line, because the status and `^C` may be in the current line.
const MESSAGE: &str =
    "\nmodelfuzz: stopping after this execution; press Ctrl-C again to stop now\n";

/// Sets a grace period that suits this kind of system.
pub fn set_timeout_for(runtime: Runtime) {
    if runtime == Runtime::Processes {
        TIMEOUT_SECONDS.store(SERVER_TIMEOUT_SECONDS, Ordering::Relaxed);
    }
}

/// Calls `finish` and exits if a signal has arrived. Call this before every execution, by which
/// time libFuzzer has installed its handlers and saved the previous input.
pub fn poll(finish: extern "C" fn()) {
    REPLACED.get_or_init(|| {
        SIGNALS.map(|signal| replace(signal).expect("these signals can be handled"))
    });

    let signal = RECEIVED.load(Ordering::Relaxed);
    if signal != 0 {
        finish();
        pass_on(signal);
    }
}

/// Returns whether a signal has requested shutdown.
pub fn is_requested() -> bool {
    RECEIVED.load(Ordering::Relaxed) != 0
}

/// Defers signals in the parent process, so that it can stop the jobs and report their results.
pub(crate) fn defer() {
    extern "C" fn remember(signal: libc::c_int) {
        RECEIVED.store(signal, Ordering::Relaxed);
    }

    handle_stop_signals(remember);
}

/// Like [`defer`], but a repeated signal terminates the process.
pub(crate) fn defer_once() {
    extern "C" fn remember(signal: libc::c_int) {
        RECEIVED.store(signal, Ordering::Relaxed);
        // If this call fails, SIGKILL still works.
        let _ = set(signal, libc::SIG_DFL);
    }

    handle_stop_signals(remember);
}

fn handle_stop_signals(handler: extern "C" fn(libc::c_int)) {
    for signal in [libc::SIGINT, libc::SIGTERM] {
        set(signal, handler as libc::sighandler_t).expect("these signals can be handled");
    }
}

/// Asks a job to stop after its current execution.
pub(crate) fn stop_job(process: u32) {
    // The job may have received the same signal as this process, and a repeat would kill it
    // immediately.
    let signal = match RECEIVED.load(Ordering::Relaxed) {
        libc::SIGTERM => libc::SIGINT,
        _ => libc::SIGTERM,
    };
    // SAFETY: the function has no preconditions.
    unsafe { libc::kill(process.cast_signed(), signal) };
}

/// Replaces the action of a signal and returns the old one. Returns `None` for signals that are
/// ignored, or that the user has left to the system with `-handle_int=0`.
fn replace(signal: libc::c_int) -> io::Result<Option<libc::sigaction>> {
    let old = current_action(signal)?;

    // libFuzzer never handles SIGHUP, so a default action does not mean that the user opted out.
    let is_switched_off = old.sa_sigaction == libc::SIG_DFL && signal != libc::SIGHUP;
    if old.sa_sigaction == libc::SIG_IGN || is_switched_off {
        return Ok(None);
    }

    set(signal, receive as *const () as libc::sighandler_t)?;
    Ok(Some(old))
}

fn set(signal: libc::c_int, handler: libc::sighandler_t) -> io::Result<()> {
    // SAFETY: an all-zero `sigaction` is the default action with no flags.
    let mut action: libc::sigaction = unsafe { MaybeUninit::zeroed().assume_init() };
    action.sa_sigaction = handler;
    action.sa_flags = libc::SA_ONSTACK | libc::SA_RESTART;

    // SAFETY: the handlers are functions of this module that take the signal number.
    check(unsafe { libc::sigaction(signal, &raw const action, ptr::null_mut()) })
}

/// Handles one of [`SIGNALS`]. The first signal starts the timer, and a repeat terminates the
/// process immediately.
extern "C" fn receive(signal: libc::c_int) {
    match RECEIVED.swap(signal, Ordering::Relaxed) {
        0 => {
            // If this call fails, a second signal still terminates the process.
            let _ = set(libc::SIGALRM, give_up as *const () as libc::sighandler_t);
            write(MESSAGE.as_bytes());
            // SAFETY: signal handlers may call the function.
            unsafe { libc::alarm(TIMEOUT_SECONDS.load(Ordering::Relaxed)) };
        }
        // The terminal and the parent process may both send a signal for the same reason.
        before if before != signal => {}
        _ => pass_on(signal),
    }
}

/// Runs when the grace period expires.
extern "C" fn give_up(_: libc::c_int) {
    pass_on(RECEIVED.load(Ordering::Relaxed));
}

/// Restores a signal's previous action and re-raises it.
fn pass_on(signal: libc::c_int) {
    let Some(replaced) = REPLACED.get() else {
        return;
    };
    let Some((_, Some(old))) = SIGNALS
        .iter()
        .zip(replaced)
        .find(|(other, _)| **other == signal)
    else {
        return;
    };

    // SAFETY: the action was valid before, and signal handlers may call both functions.
    unsafe {
        libc::sigaction(signal, old, ptr::null_mut());
        libc::raise(signal);
    }
}

/// Asks the kernel to send SIGTERM when the parent exits. Returns whether the parent is still
/// running.
pub(crate) fn follow_parent(parent: u32) -> bool {
    // SAFETY: these calls have no preconditions.
    unsafe {
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGTERM);
        // If the parent exited before the call above, no signal will arrive.
        u32::try_from(libc::getppid()).is_ok_and(|current| current == parent)
    }
}
