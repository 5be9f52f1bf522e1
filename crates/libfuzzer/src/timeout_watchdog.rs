//! Ends the process if libFuzzer cannot report a timeout.
//!
//! libFuzzer reports a timeout in a signal handler, which allocates memory and opens files. If the
//! signal interrupts an allocation, the handler waits forever for the lock of the allocator. So
//! this module starts a timer before the handler. If the handler does not end in time, the process
//! ends as after any timeout. The next run recovers the input with [`crate::input_recorder`].

use std::mem::MaybeUninit;
use std::ptr;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use modelfuzz_core::environment;
use modelfuzz_runner::fuzz::signals::{check, current_action, write};

use crate::signals;

/// The number of seconds that libFuzzer's handler may take.
const TIMEOUT_SECONDS: libc::time_t = 10;

/// The signal of the timer. Nothing else in this program uses it.
const SIGNAL: libc::c_int = libc::SIGVTALRM;

/// The exit code of libFuzzer after a timeout.
const EXIT_CODE: libc::c_int = 70;

const MESSAGE: &str = "modelfuzz: timeout: the execution took too long, and libFuzzer could not \
                       write the input to a file; if the input is a schedule, the next run with \
                       the same -artifact_prefix writes it\n";

/// libFuzzer's handler and the timer, or `None` if libFuzzer has no handler.
static WATCHDOG: OnceLock<Option<Watchdog>> = OnceLock::new();

/// Whether a thread is in libFuzzer's handler.
static IS_REPORTING: AtomicBool = AtomicBool::new(false);

type Handler = extern "C" fn(libc::c_int, *mut libc::siginfo_t, *mut libc::c_void);

struct Watchdog {
    handler: Handler,
    /// The timer, unless the system has refused it. libFuzzer needs the real clock in either case.
    timer: Option<usize>,
}

/// Watches libFuzzer's handler from now on. Call this when libFuzzer has installed it. Later calls
/// have no effect.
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
    // SAFETY: all zeros are a valid event.
    let mut event: libc::sigevent = unsafe { MaybeUninit::zeroed().assume_init() };
    event.sigev_notify = libc::SIGEV_SIGNAL;
    event.sigev_signo = SIGNAL;

    // SAFETY: all zeros are a valid action.
    let mut action: libc::sigaction = unsafe { MaybeUninit::zeroed().assume_init() };
    action.sa_sigaction = end_process as *const () as libc::sighandler_t;
    action.sa_flags = libc::SA_ONSTACK;

    let mut timer: libc::timer_t = ptr::null_mut();
    // SAFETY: all pointers are valid, and the handler takes the number of the signal.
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

    // Another thread may receive a second signal. It has nothing to report, and must not stop the
    // timer.
    let is_first = !IS_REPORTING.swap(true, Ordering::Relaxed);
    if is_first {
        set_timer(watchdog.timer, TIMEOUT_SECONDS);
    }

    // The signal may interrupt a node, and libFuzzer must not read the simulated clock.
    let _real_environment = environment::enter(None);
    (watchdog.handler)(signal, info, context);

    // The signal comes at intervals. The handler returns if the execution still has time.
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

/// Ends the process without exit handlers, because they could block, too.
extern "C" fn end_process(_: libc::c_int) {
    write(MESSAGE.as_bytes());
    signals::exit(EXIT_CODE);
}
