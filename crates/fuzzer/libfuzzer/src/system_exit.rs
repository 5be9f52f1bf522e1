//! Tells the system's exits apart from ours and from those of its own child processes.
//!
//! Exit handlers report a system that calls `exit`. They would miss `_exit(0)`, which then looks like a
//! pass, and they would also run in a helper process that the system has forked.

use std::ffi::c_int;
use std::sync::OnceLock;

use modelfuzz_engine::panics::current_execution;

use crate::{signals, target_watchdog};

static PROCESS: OnceLock<u32> = OnceLock::new();

/// Call this after all other exit handlers have been registered, so that its own runs first.
pub(crate) fn install() {
    PROCESS.get_or_init(|| {
        #[cfg(target_env = "gnu")]
        intercept_exit();
        std::process::id()
    });
}

fn is_original_process() -> bool {
    PROCESS.get() == Some(&std::process::id())
}

#[cfg(target_env = "gnu")]
fn intercept_exit() {
    use std::ffi::c_void;
    use std::ptr::null_mut;

    unsafe extern "C" {
        fn on_exit(handler: extern "C" fn(c_int, *mut c_void), argument: *mut c_void) -> c_int;
    }

    extern "C" fn skip_other_handlers(code: c_int, _: *mut c_void) {
        if !is_original_process() {
            // SAFETY: a null pointer stands for all streams.
            unsafe { libc::fflush(null_mut()) };
            signals::exit(code);
        }
        target_watchdog::claim_control();
    }

    // SAFETY: the handler exists as long as the process, and ignores its argument.
    unsafe { on_exit(skip_other_handlers, null_mut()) };
}

/// Replaces libc's `_exit` and `_Exit`.
pub fn exit_immediately(code: c_int) -> ! {
    if is_original_process() {
        target_watchdog::claim_control();
    }
    if code == 0 && current_execution() != 0 && is_original_process() {
        // SAFETY: the function has no preconditions.
        unsafe { libc::exit(code) };
    }
    signals::exit(code)
}
