//! Detects nodes that modify real files, since a simulated crash has no effect on those.
//!
//! Every function returns `None`, so the original still runs.

use std::ffi::{CStr, c_char, c_int, c_void};

use libc::mode_t;
use modelfuzz_core::environment;
use modelfuzz_simulator::callback;

use super::replace;

replace! {
    fn open(path: *const c_char, flags: c_int, mode: mode_t) -> c_int {
        // SAFETY: the caller passes a path.
        unsafe { record_open(path, flags) }
    }

    fn open64(path: *const c_char, flags: c_int, mode: mode_t) -> c_int {
        // SAFETY: the caller passes a path.
        unsafe { record_open(path, flags) }
    }

    fn openat(directory: c_int, path: *const c_char, flags: c_int, mode: mode_t) -> c_int {
        // SAFETY: the caller passes a path.
        unsafe { record_open(path, flags) }
    }

    fn openat64(directory: c_int, path: *const c_char, flags: c_int, mode: mode_t) -> c_int {
        // SAFETY: the caller passes a path.
        unsafe { record_open(path, flags) }
    }

    fn mkdir(path: *const c_char, mode: mode_t) -> c_int {
        // SAFETY: the caller passes a path.
        unsafe { record_path(path) }
    }

    fn rename(from: *const c_char, to: *const c_char) -> c_int {
        // SAFETY: the caller passes a path.
        unsafe { record_path(to) }
    }

    fn unlink(path: *const c_char) -> c_int {
        // SAFETY: the caller passes a path.
        unsafe { record_path(path) }
    }

    fn unlinkat(directory: c_int, path: *const c_char, flags: c_int) -> c_int {
        // SAFETY: the caller passes a path.
        unsafe { record_path(path) }
    }

    fn write(descriptor: c_int, bytes: *const c_void, length: usize) -> isize {
        record_write(descriptor)
    }

    fn pwrite64(descriptor: c_int, bytes: *const c_void, length: usize, offset: i64) -> isize {
        record_write(descriptor)
    }

    // Syncs reveal files that were opened in some other way, or before the node started.
    fn fsync(descriptor: c_int) -> c_int {
        record_descriptor(descriptor)
    }

    fn fdatasync(descriptor: c_int) -> c_int {
        record_descriptor(descriptor)
    }
}

/// # Safety
///
/// `path` must be a C string.
unsafe fn record_open(path: *const c_char, flags: c_int) -> Option<c_int> {
    if flags & (libc::O_WRONLY | libc::O_RDWR | libc::O_CREAT) == 0 {
        return None;
    }

    // SAFETY: guaranteed by the caller.
    unsafe { record_path(path) }
}

/// # Safety
///
/// `path` must be a C string.
unsafe fn record_path(path: *const c_char) -> Option<c_int> {
    // SAFETY: guaranteed by the caller.
    record(&unsafe { CStr::from_ptr(path) }.to_string_lossy())
}

/// Records a write to a regular file that the node can read back. A log is only open for writing, or is standard output.
fn record_write(descriptor: c_int) -> Option<isize> {
    callback::running_node().filter(|_| descriptor > libc::STDERR_FILENO)?;

    // SAFETY: all bits zero is a valid `stat`, and both calls only inspect the descriptor.
    let is_data = unsafe {
        let mut status: libc::stat = std::mem::zeroed();
        libc::fstat(descriptor, &raw mut status) == 0
            && status.st_mode & libc::S_IFMT == libc::S_IFREG
            && libc::fcntl(descriptor, libc::F_GETFL) & libc::O_ACCMODE == libc::O_RDWR
    };
    if is_data {
        record_descriptor(descriptor);
    }
    None
}

fn record_descriptor(descriptor: c_int) -> Option<c_int> {
    let link = format!("/proc/self/fd/{descriptor}");
    let path = std::fs::read_link(&link).unwrap_or(link.into());
    record(&path.to_string_lossy())
}

fn record(path: &str) -> Option<c_int> {
    let is_device = path.starts_with("/dev/") && !path.starts_with("/dev/shm");
    if !is_device {
        environment::record_file_change(callback::running_node()?, path);
    }
    None
}
