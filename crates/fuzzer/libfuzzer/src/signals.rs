//! Signal handlers that let libFuzzer write the input of every crash to a file.
//!
//! libFuzzer writes the file in its own signal handlers, but they do not always get that far:
//!
//! - Rust installs a handler for stack overflows. libFuzzer calls it first, and it kills the
//!   process.
//! - After a stack overflow, a handler needs an alternate stack. libFuzzer's handlers format text
//!   and write files, so this stack must be large.
//! - The alternate stacks of other threads are too small for libFuzzer's handlers.
//!
//! These handlers therefore forward a crash on any thread to the main thread, which has a large
//! alternate stack. They do so with [`DUMP`], another signal that libFuzzer handles. Signals
//! handled by a sanitizer are left alone, since it prints more detail and also saves the input.

use std::io;
use std::mem::MaybeUninit;
use std::ptr;
use std::sync::atomic::{AtomicPtr, AtomicUsize, Ordering};

use modelfuzz_runner::fuzz::signals::{check, current_action, write};

use crate::{exit_hook, target_watchdog};

/// Crash signals and their messages.
const CRASHES: [(libc::c_int, &str); 5] = [
    (
        libc::SIGSEGV,
        "modelfuzz: SIGSEGV: invalid address or stack overflow\n",
    ),
    (libc::SIGBUS, "modelfuzz: SIGBUS: invalid address\n"),
    (libc::SIGILL, "modelfuzz: SIGILL: invalid instruction\n"),
    (libc::SIGFPE, "modelfuzz: SIGFPE: arithmetic error\n"),
    (libc::SIGABRT, "modelfuzz: SIGABRT: aborted\n"),
];

/// The signal that makes libFuzzer save the input, as it would after a crash.
const DUMP: libc::c_int = libc::SIGTRAP;

/// The other signals that libFuzzer handles. They are set to the default action with `SA_ONSTACK`,
/// which libFuzzer preserves. This matters for runtimes with small stacks, such as Go's.
const OTHERS: [libc::c_int; 6] = [
    DUMP,
    libc::SIGINT,
    libc::SIGTERM,
    libc::SIGUSR1,
    libc::SIGUSR2,
    libc::SIGALRM,
];

/// The size of the main thread's alternate stack.
const STACK_BYTES: usize = 256 * 1024;

/// Keeps that stack reachable, so that a preloaded LeakSanitizer does not report it.
#[used]
static STACK: AtomicPtr<MaybeUninit<u8>> = AtomicPtr::new(ptr::null_mut());

/// The `pthread_t` of the main thread.
static MAIN_THREAD: AtomicUsize = AtomicUsize::new(0);

/// Installs all handlers. Call this on the main thread before libFuzzer starts.
///
/// # Errors
///
/// Returns an error if the operating system rejects a handler.
pub(crate) fn install() -> io::Result<()> {
    // SAFETY: the function has no preconditions.
    MAIN_THREAD.store(unsafe { libc::pthread_self() } as usize, Ordering::Relaxed);

    install_stack()?;
    for (signal, _) in CRASHES {
        handle(
            signal,
            report_crash as *const () as libc::sighandler_t,
            libc::SA_SIGINFO,
        )?;
    }

    // Treat the file size limit like a full disk. libFuzzer would report it as a crash.
    handle(
        libc::SIGXFSZ,
        ignore as *const () as libc::sighandler_t,
        libc::SA_RESTART,
    )?;

    for signal in OTHERS {
        handle(signal, libc::SIG_DFL, 0)?;
    }
    Ok(())
}

/// Gives the current thread a large alternate stack.
fn install_stack() -> io::Result<()> {
    // A sanitizer installs its own alternate stack.
    if !cfg!(sanitized) {
        let memory: &'static mut [MaybeUninit<u8>] = Box::leak(Box::new_uninit_slice(STACK_BYTES));
        STACK.store(memory.as_mut_ptr(), Ordering::Relaxed);
        let stack = libc::stack_t {
            ss_sp: memory.as_mut_ptr().cast(),
            ss_flags: 0,
            ss_size: memory.len(),
        };
        // SAFETY: the memory is leaked, so it stays valid, and nothing else uses it.
        check(unsafe { libc::sigaltstack(&raw const stack, ptr::null_mut()) })?;
    }
    Ok(())
}

/// Lets the target's watchdog report crashes. Any other crash kills the process as usual.
pub(crate) fn report_target_crashes() -> io::Result<()> {
    extern "C" fn report(signal: libc::c_int) {
        target_watchdog::claim_crash();
        // SAFETY: the function has no preconditions, and signal handlers may call it.
        unsafe { libc::raise(signal) };
    }

    install_stack()?;
    for (signal, _) in CRASHES {
        handle(
            signal,
            report as *const () as libc::sighandler_t,
            libc::SA_RESETHAND,
        )?;
    }
    Ok(())
}

/// Reports crashes during a command as failures.
pub(crate) fn report_and_exit() {
    if cfg!(sanitized) {
        return;
    }

    let handler = report_exit as *const () as libc::sighandler_t;
    for (signal, _) in CRASHES {
        handle(signal, handler, libc::SA_SIGINFO | libc::SA_RESETHAND)
            .expect("crash signals can be handled");
    }
}

/// Arranges to exit with code 0 on a crash or after `seconds`.
pub(crate) fn succeed_after_crash(seconds: u32) {
    extern "C" fn succeed(_: libc::c_int) {
        exit(0)
    }

    let handler = succeed as *const () as libc::sighandler_t;
    for (signal, _) in CRASHES {
        handle(signal, handler, 0).expect("crash signals can be handled");
    }

    // A sanitizer reports memory errors without raising a signal.
    #[cfg(sanitized)]
    {
        unsafe extern "C" {
            safe fn __sanitizer_set_death_callback(callback: extern "C" fn());
        }
        extern "C" fn succeed_after_report() {
            exit(0)
        }
        __sanitizer_set_death_callback(succeed_after_report);
    }

    handle(libc::SIGALRM, handler, 0).expect("the timer signal can be handled");
    // SAFETY: the function has no preconditions.
    unsafe { libc::alarm(seconds) };
}

/// Installs a signal handler on the alternate stack, unless a sanitizer already handles the signal.
fn handle(signal: libc::c_int, handler: libc::sighandler_t, flags: libc::c_int) -> io::Result<()> {
    let mut action = current_action(signal)?;
    if cfg!(sanitized) && action.sa_sigaction != libc::SIG_DFL {
        return Ok(());
    }

    action.sa_sigaction = handler;
    action.sa_flags = flags | libc::SA_ONSTACK;
    // SAFETY: the handler is a default one or a function with the type that its flags require.
    check(unsafe { libc::sigaction(signal, &raw const action, ptr::null_mut()) })
}

/// Handles a crash during a command.
extern "C" fn report_exit(signal: libc::c_int, _: *mut libc::siginfo_t, _: *mut libc::c_void) {
    target_watchdog::claim_crash();
    write_message(signal);
    exit_hook::fail("the system terminated the process")
}

/// Handles a crash during a fuzz run.
extern "C" fn report_crash(signal: libc::c_int, _: *mut libc::siginfo_t, _: *mut libc::c_void) {
    target_watchdog::claim_crash();
    write_message(signal);
    fail()
}

extern "C" fn ignore(_: libc::c_int) {}

fn write_message(signal: libc::c_int) {
    for (crash, message) in CRASHES {
        if crash == signal {
            write(message.as_bytes());
        }
    }
}

/// Exits without running exit handlers. Async-signal-safe.
pub(crate) fn exit(code: libc::c_int) -> ! {
    // SAFETY: the system call has no preconditions. `_exit` would lead to `system_exit`.
    unsafe { libc::syscall(libc::SYS_exit_group, code) };
    unreachable!("the process has exited")
}

/// Registers a function that runs when the process exits. It must not use thread-local values that
/// have a destructor.
pub(crate) fn at_exit(run: extern "C" fn()) {
    // SAFETY: the function exists as long as the process. If it cannot be registered, it does not
    // run.
    unsafe { libc::atexit(run) };
}

/// Terminates as if after a crash: libFuzzer saves the input on the main thread, while other
/// threads block here.
pub(crate) fn fail() -> ! {
    // SAFETY: the main thread lives as long as the process, and signal handlers may call the
    // function.
    unsafe {
        libc::pthread_kill(MAIN_THREAD.load(Ordering::Relaxed) as libc::pthread_t, DUMP);
    }
    wait()
}

/// Waits until another thread terminates the process. The thread still handles signals.
pub(crate) fn wait() -> ! {
    loop {
        // SAFETY: the function has no preconditions.
        unsafe { libc::pause() };
    }
}
