//! Calls of the C library that several signal handlers need.

use std::io;
use std::mem::MaybeUninit;
use std::ptr;

/// Returns the current action of a signal.
///
/// # Errors
///
/// Returns an error if the signal does not exist.
pub fn current_action(signal: libc::c_int) -> io::Result<libc::sigaction> {
    let mut action = MaybeUninit::<libc::sigaction>::uninit();
    // SAFETY: the pointer is to memory for an action.
    check(unsafe { libc::sigaction(signal, ptr::null(), action.as_mut_ptr()) })?;
    // SAFETY: the call succeeded, so it has initialised the action.
    Ok(unsafe { action.assume_init() })
}

/// Returns an error if a function of the C library returned another value than 0.
///
/// # Errors
///
/// Returns the last error of the operating system.
pub fn check(result: libc::c_int) -> io::Result<()> {
    if result == 0 {
        Ok(())
    } else {
        Err(io::Error::last_os_error())
    }
}

/// Writes to standard error. Signal handlers may call this function.
pub fn write(text: &[u8]) {
    // SAFETY: the pointer and the length belong to one slice, and signal handlers may call `write`.
    unsafe { libc::write(libc::STDERR_FILENO, text.as_ptr().cast(), text.len()) };
}
