//! libc wrappers shared by the signal handlers.

use std::io;
use std::mem::MaybeUninit;
use std::os::fd::AsRawFd;
use std::ptr;

use super::standard_error;

/// Returns the current action of a signal.
///
/// # Errors
///
/// Returns an error if the signal does not exist.
pub fn current_action(signal: libc::c_int) -> io::Result<libc::sigaction> {
    let mut action = MaybeUninit::<libc::sigaction>::uninit();
    // SAFETY: the pointer is valid for writing a `sigaction`.
    check(unsafe { libc::sigaction(signal, ptr::null(), action.as_mut_ptr()) })?;
    // SAFETY: the call succeeded, so it has initialised the action.
    Ok(unsafe { action.assume_init() })
}

/// Converts a libc return value to a `Result`.
///
/// # Errors
///
/// Returns the last OS error if `result` is non-zero.
pub fn check(result: libc::c_int) -> io::Result<()> {
    if result == 0 {
        Ok(())
    } else {
        Err(io::Error::last_os_error())
    }
}

/// Writes to standard error. Safe to call from a signal handler.
pub fn write(text: &[u8]) {
    let descriptor = standard_error::kept().map_or(libc::STDERR_FILENO, AsRawFd::as_raw_fd);

    // SAFETY: the pointer and the length belong to one slice, and signal handlers may call `write`.
    unsafe { libc::write(descriptor, text.as_ptr().cast(), text.len()) };
}
