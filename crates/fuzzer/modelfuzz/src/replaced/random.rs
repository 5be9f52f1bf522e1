//! The simulated sources of randomness.

use std::ffi::{c_int, c_uint, c_void};

use modelfuzz_core::environment;

use super::{files, replace};

/// `/dev/random` and `/dev/urandom`.
const DEVICES: [libc::dev_t; 2] = [libc::makedev(1, 8), libc::makedev(1, 9)];

replace! {
    fn getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> isize {
        // SAFETY: the caller provides `length` bytes.
        Some(unsafe { fill(buffer, length) })
    } then |filled: isize| {
        // SAFETY: the original has written this many bytes.
        unsafe { repeat(buffer, filled) };
    };

    fn getentropy(buffer: *mut c_void, length: usize) -> c_int {
        // SAFETY: the caller provides `length` bytes.
        unsafe { fill(buffer, length) };
        Some(0)
    }

    fn arc4random_buf(buffer: *mut c_void, length: usize) -> () {
        // SAFETY: the caller provides `length` bytes.
        unsafe { fill(buffer, length) };
        Some(())
    }

    fn arc4random() -> u32 {
        Some(environment::random_source(size_of::<u32>()).bits())
    }

    fn arc4random_uniform(limit: u32) -> u32 {
        Some(environment::random_source(size_of::<u32>()).below(limit as usize) as u32)
    }

    fn read(descriptor: c_int, buffer: *mut c_void, length: usize) -> isize {
        let status = files::status_of(descriptor)?;

        #[cfg(feature = "tokio")]
        if status.st_mode & libc::S_IFMT == libc::S_IFSOCK {
            // SAFETY: the caller provides `length` bytes.
            return unsafe { crate::tokio::read_from_socket(descriptor, buffer, length) };
        }

        let is_random = status.st_mode & libc::S_IFMT == libc::S_IFCHR && DEVICES.contains(&status.st_rdev);

        // SAFETY: the caller provides `length` bytes.
        is_random.then(|| unsafe { fill(buffer, length) })
    }
}

/// Lets a test's jobs get the same real random bytes as the test.
///
/// # Safety
///
/// The buffer must have `filled` bytes, unless that is negative.
pub(super) unsafe fn repeat(buffer: *mut c_void, filled: isize) {
    if let Ok(filled @ 1..) = usize::try_from(filled) {
        // SAFETY: guaranteed by the caller.
        modelfuzz_test::repeat_randomness(unsafe {
            std::slice::from_raw_parts_mut(buffer.cast(), filled)
        });
    }
}

/// Returns the number of bytes.
///
/// # Safety
///
/// The buffer must be valid for writes of `length` bytes.
unsafe fn fill(buffer: *mut c_void, length: usize) -> isize {
    let mut source = environment::random_source(length);
    for index in 0..length {
        // SAFETY: guaranteed by the caller.
        unsafe { buffer.cast::<u8>().add(index).write(source.byte()) };
    }
    length as isize
}
