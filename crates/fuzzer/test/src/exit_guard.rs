//! Fails a test without jobs if a node calls `exit`. With code 0, `cargo test` would report success.

use std::ffi::c_int;
use std::io::{self, Write};
use std::process;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};

static RUNNING_TESTS: AtomicUsize = AtomicUsize::new(0);

/// The test's process, as opposed to one that the system has forked.
static PROCESS: OnceLock<u32> = OnceLock::new();

unsafe extern "C" {
    safe fn atexit(handler: extern "C" fn()) -> c_int;
}

/// Turns an exit into an abort for as long as it exists.
pub struct ExitGuard(());

impl ExitGuard {
    pub fn new() -> ExitGuard {
        PROCESS.get_or_init(|| {
            atexit(abort_if_running);
            process::id()
        });
        RUNNING_TESTS.fetch_add(1, Ordering::Relaxed);
        ExitGuard(())
    }
}

impl Drop for ExitGuard {
    fn drop(&mut self) {
        RUNNING_TESTS.fetch_sub(1, Ordering::Relaxed);
    }
}

extern "C" fn abort_if_running() {
    if RUNNING_TESTS.load(Ordering::Relaxed) > 0 && PROCESS.get() == Some(&process::id()) {
        let _ = writeln!(
            io::stderr(),
            "\nerror: the process exited during a modelfuzz test\n\
             help: make the node panic instead, or find the schedule with `modelfuzz run`"
        );
        process::abort();
    }
}
