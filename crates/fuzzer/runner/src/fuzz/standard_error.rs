//! Keeps our own messages visible under `-close_fd_mask`, with which libFuzzer silences the system under test.

use std::fs::File;
use std::io;
use std::os::fd::{AsFd, AsRawFd};
use std::sync::OnceLock;

static KEPT: OnceLock<File> = OnceLock::new();

/// Duplicates standard error, before libFuzzer closes it. If it is closed already, nothing is lost.
pub fn keep() {
    if let Ok(descriptor) = io::stderr().as_fd().try_clone_to_owned() {
        KEPT.get_or_init(|| descriptor.into());
    }
}

/// Returns the duplicate, if there is one. Signal handlers may call this.
pub(crate) fn kept() -> Option<&'static File> {
    KEPT.get()
}

/// Opens standard error again, in a process that is about to print a panic and exit.
pub fn reopen() {
    if let Some(file) = kept() {
        // SAFETY: the file is open, and no Rust value owns standard error.
        unsafe { libc::dup2(file.as_raw_fd(), libc::STDERR_FILENO) };
    }
}
