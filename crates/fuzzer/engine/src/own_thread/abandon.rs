//! Makes one thread sleep for ever, instead of aborting the process.
//!
//! It cannot sleep in the panic hook, because that holds a lock which the test harness needs at its end. It
//! therefore goes on to call `abort`, and sleeps in the handler of that signal.

use std::cell::Cell;
use std::ffi::{c_int, c_uint};
use std::sync::OnceLock;
use std::{mem, ptr};

thread_local! {
    static IS_ABANDONED: Cell<bool> = const { Cell::new(false) };
}

/// How the process handles any other abort.
static PREVIOUS: OnceLock<libc::sigaction> = OnceLock::new();

/// Call this from the hook of a panic that cannot unwind.
pub(super) fn survive_abort() {
    IS_ABANDONED.set(true);

    // SAFETY: an all-zero `sigaction` is valid, and the handler takes the signal number.
    PREVIOUS.get_or_init(|| unsafe {
        let [mut action, mut previous]: [libc::sigaction; 2] = mem::zeroed();
        action.sa_sigaction = handle_abort as *const () as libc::sighandler_t;
        libc::sigaction(libc::SIGABRT, &raw const action, &raw mut previous);
        previous
    });

    // Rust is about to print that the process aborts. Without descriptors of its own, this thread stays silent.
    // SAFETY: the flag keeps the descriptors open for all other threads. An old kernel refuses the call.
    unsafe {
        libc::syscall(
            libc::SYS_close_range,
            0,
            c_uint::MAX,
            libc::CLOSE_RANGE_UNSHARE,
        )
    };
}

extern "C" fn handle_abort(signal: c_int) {
    // SAFETY: these functions are async-signal-safe, and the action has come from the kernel.
    unsafe {
        while IS_ABANDONED.get() {
            libc::pause();
        }
        libc::sigaction(signal, PREVIOUS.wait(), ptr::null_mut());
        libc::raise(signal);
    }
}
