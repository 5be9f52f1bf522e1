//! Stops this process in the debugger that runs it.

pub use modelfuzz_pipeline::debugger::is_attached;

/// Stops the current thread as a breakpoint would. Without a debugger, this kills the process.
pub(crate) fn stop() {
    #[cfg(target_os = "linux")]
    // SAFETY: the function has no preconditions.
    unsafe {
        libc::raise(libc::SIGTRAP)
    };
}
