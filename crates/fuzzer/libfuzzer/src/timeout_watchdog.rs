//! Terminates the process if libFuzzer cannot report a timeout.
//!
//! libFuzzer reports timeouts from a signal handler that allocates memory and opens files. If the
//! signal interrupts an allocation, the handler deadlocks on the allocator's lock. This module
//! starts a timer before calling the handler, and exits with the usual timeout code if it expires.
//! The next run recovers the input through [`crate::input_recorder`].

use std::mem::MaybeUninit;
use std::ptr;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use modelfuzz_core::environment;
use modelfuzz_engine::panics::{current_execution, running_control};
use modelfuzz_runner::fuzz::signals::{check, current_action, write};

use crate::{signals, target_watchdog};

/// The number of seconds that libFuzzer's handler may take.
const TIMEOUT_SECONDS: libc::time_t = 10;

/// The timer's signal, which is otherwise unused.
const SIGNAL: libc::c_int = libc::SIGVTALRM;

/// libFuzzer's exit code after a timeout.
const EXIT_CODE: libc::c_int = 70;

const MESSAGE: &str = "modelfuzz: timeout: the execution took too long, and libFuzzer could not \
                       write the input to a file; if the input is a schedule, the next run with \
                       the same -artifact_prefix will recover it\n";

/// libFuzzer's handler and the timer, or `None` if libFuzzer has no handler.
static WATCHDOG: OnceLock<Option<Watchdog>> = OnceLock::new();

/// Whether a thread is in libFuzzer's handler.
static IS_REPORTING: AtomicBool = AtomicBool::new(false);

/// The executions of negative controls that the signal has last interrupted. It comes twice in each timeout.
static LAST_EXECUTIONS: [AtomicU64; 2] = [const { AtomicU64::new(0) }; 2];

type Handler = extern "C" fn(libc::c_int, *mut libc::siginfo_t, *mut libc::c_void);

struct Watchdog {
    handler: Handler,
    /// The timer, if it could be created. libFuzzer needs the real clock either way.
    timer: Option<usize>,
}

/// Wraps libFuzzer's handler, which must already be installed. Later calls have no effect.
pub(crate) fn install() {
    WATCHDOG.get_or_init(replace_handler);
}

fn replace_handler() -> Option<Watchdog> {
    let mut action = current_action(libc::SIGALRM).ok()?;

    // With `-timeout=0`, libFuzzer has no handler.
    if [libc::SIG_DFL, libc::SIG_IGN].contains(&action.sa_sigaction)
        || action.sa_flags & libc::SA_SIGINFO == 0
    {
        return None;
    }

    let timer = create_timer();
    // SAFETY: with SA_SIGINFO, a handler has this type.
    let handler =
        unsafe { std::mem::transmute::<libc::sighandler_t, Handler>(action.sa_sigaction) };

    action.sa_sigaction = handle_timeout as *const () as libc::sighandler_t;
    // SAFETY: the new handler has the type that SA_SIGINFO requires.
    check(unsafe { libc::sigaction(libc::SIGALRM, &raw const action, ptr::null_mut()) }).ok()?;

    Some(Watchdog { handler, timer })
}

/// Creates a timer that sends [`SIGNAL`].
fn create_timer() -> Option<usize> {
    // SAFETY: an all-zero `sigevent` is valid.
    let mut event: libc::sigevent = unsafe { MaybeUninit::zeroed().assume_init() };
    event.sigev_notify = libc::SIGEV_SIGNAL;
    event.sigev_signo = SIGNAL;

    // SAFETY: an all-zero `sigaction` is valid.
    let mut action: libc::sigaction = unsafe { MaybeUninit::zeroed().assume_init() };
    action.sa_sigaction = end_process as *const () as libc::sighandler_t;
    action.sa_flags = libc::SA_ONSTACK;

    let mut timer: libc::timer_t = ptr::null_mut();
    // SAFETY: all pointers are valid, and the handler takes the signal number.
    let is_created = unsafe {
        libc::sigaction(SIGNAL, &raw const action, ptr::null_mut()) == 0
            && libc::timer_create(libc::CLOCK_MONOTONIC, &raw mut event, &raw mut timer) == 0
    };
    if is_created {
        Some(timer as usize)
    } else {
        None
    }
}

/// Calls libFuzzer's handler while the timer runs.
extern "C" fn handle_timeout(
    signal: libc::c_int,
    info: *mut libc::siginfo_t,
    context: *mut libc::c_void,
) {
    let Some(Some(watchdog)) = WATCHDOG.get() else {
        return;
    };

    // libFuzzer would ignore a hang in a control, or blame its last input.
    if running_control().is_some() {
        let execution = current_execution();
        let last = LAST_EXECUTIONS[0].swap(execution, Ordering::Relaxed);
        let earlier = LAST_EXECUTIONS[1].swap(last, Ordering::Relaxed);
        if execution != 0 && earlier == execution {
            target_watchdog::claim_control();
        }
        return;
    }

    // Another thread may receive a second signal. It has nothing to report, and must not stop the
    // timer.
    let is_first = !IS_REPORTING.swap(true, Ordering::Relaxed);
    if is_first {
        set_timer(watchdog.timer, TIMEOUT_SECONDS);
    }

    // The signal may interrupt a node, and libFuzzer must not read the simulated clock.
    let _real_environment = environment::enter(None);
    (watchdog.handler)(signal, info, context);

    // The signal fires periodically, and the handler returns if the execution has time left.
    if is_first {
        set_timer(watchdog.timer, 0);
        IS_REPORTING.store(false, Ordering::Relaxed);
    }
}

/// Starts the timer, or stops it if `seconds` is 0.
fn set_timer(timer: Option<usize>, seconds: libc::time_t) {
    let Some(timer) = timer else {
        return;
    };

    let none = libc::timespec {
        tv_sec: 0,
        tv_nsec: 0,
    };
    let time = libc::itimerspec {
        it_interval: none,
        it_value: libc::timespec {
            tv_sec: seconds,
            tv_nsec: 0,
        },
    };

    // SAFETY: the timer exists as long as the process, and signal handlers may call the function.
    unsafe { libc::timer_settime(timer as libc::timer_t, 0, &raw const time, ptr::null_mut()) };
}

/// Exits without running exit handlers, which could also deadlock.
extern "C" fn end_process(_: libc::c_int) {
    write(MESSAGE.as_bytes());
    signals::exit(EXIT_CODE);
}
