//! Interposes the libc functions that change or sync files.
//!
//! The helpers call their closures with interposition disabled, so a function reaches its original by calling itself.

#![expect(
    clippy::undocumented_unsafe_blocks,
    reason = "each block only passes on the caller's arguments, under the same contract"
)]

use std::ffi::{c_char, c_int, c_void};
use std::slice;

use libc::{AT_FDCWD, iovec, mode_t, off_t, off64_t};

use super::changes::{change_names, map, open_file, open_stream, resize, write_parts};
use super::syncs::{refuse_process, sync_everything, sync_file, sync_mappings};
use crate::replaced::{replace, set_errno};

replace! {
    fn open(path: *const c_char, flags: c_int, mode: mode_t) -> c_int {
        unsafe { open_file((AT_FDCWD, path), flags, |flags| open(path, flags, mode)) }
    }

    fn open64(path: *const c_char, flags: c_int, mode: mode_t) -> c_int {
        unsafe { open_file((AT_FDCWD, path), flags, |flags| open64(path, flags, mode)) }
    }

    fn openat(from: c_int, path: *const c_char, flags: c_int, mode: mode_t) -> c_int {
        unsafe { open_file((from, path), flags, |flags| openat(from, path, flags, mode)) }
    }

    fn openat64(from: c_int, path: *const c_char, flags: c_int, mode: mode_t) -> c_int {
        unsafe { open_file((from, path), flags, |flags| openat64(from, path, flags, mode)) }
    }

    fn fopen(path: *const c_char, mode: *const c_char) -> *mut libc::FILE {
        unsafe { open_stream(path, mode, || fopen(path, mode)) }
    }

    fn fopen64(path: *const c_char, mode: *const c_char) -> *mut libc::FILE {
        unsafe { open_stream(path, mode, || fopen64(path, mode)) }
    }

    fn mkdir(path: *const c_char, mode: mode_t) -> c_int {
        unsafe { change_names(&[(AT_FDCWD, path)], || mkdir(path, mode)) }
    }

    fn rename(old: *const c_char, new: *const c_char) -> c_int {
        unsafe { change_names(&[(AT_FDCWD, old), (AT_FDCWD, new)], || rename(old, new)) }
    }

    fn renameat(from: c_int, old: *const c_char, to: c_int, new: *const c_char) -> c_int {
        unsafe { change_names(&[(from, old), (to, new)], || renameat(from, old, to, new)) }
    }

    fn unlink(path: *const c_char) -> c_int {
        unsafe { change_names(&[(AT_FDCWD, path)], || unlink(path)) }
    }

    fn unlinkat(from: c_int, path: *const c_char, flags: c_int) -> c_int {
        unsafe { change_names(&[(from, path)], || unlinkat(from, path, flags)) }
    }

    fn write(descriptor: c_int, bytes: *const c_void, length: usize) -> isize {
        #[cfg(feature = "tokio")]
        if crate::tokio::is_waker(descriptor) {
            return Some(length as isize);
        }

        let parts = &[iovec { iov_base: bytes.cast_mut(), iov_len: length }];
        #[cfg(feature = "tokio")]
        if let Some(sent) = unsafe { crate::tokio::write_to_socket(descriptor, parts) } {
            return Some(sent);
        }
        unsafe { write_parts(descriptor, parts, -1, 0) }
    }

    fn writev(descriptor: c_int, parts: *const iovec, count: c_int) -> isize {
        let count = usize::try_from(count).ok().filter(|count| *count > 0)?;
        let parts = unsafe { slice::from_raw_parts(parts, count) };

        #[cfg(feature = "tokio")]
        if let Some(sent) = unsafe { crate::tokio::write_to_socket(descriptor, parts) } {
            return Some(sent);
        }
        unsafe { write_parts(descriptor, parts, -1, 0) }
    }

    fn pwrite(descriptor: c_int, bytes: *mut c_void, length: usize, offset: off_t) -> isize {
        unsafe { pwrite64(descriptor, bytes, length, offset as off64_t).into() }
    }

    fn pwrite64(descriptor: c_int, bytes: *mut c_void, length: usize, offset: off64_t) -> isize {
        (offset >= 0).then_some(())?;
        unsafe { write_parts(descriptor, &[iovec { iov_base: bytes, iov_len: length }], offset, 0) }
    }

    fn pwritev2(descriptor: c_int, parts: *const iovec, count: c_int, offset: off_t, flags: c_int) -> isize {
        unsafe { pwritev64v2(descriptor, parts, count, offset as off64_t, flags).into() }
    }

    fn pwritev64v2(descriptor: c_int, parts: *const iovec, count: c_int, offset: off64_t, flags: c_int) -> isize {
        let count = usize::try_from(count).ok().filter(|count| *count > 0)?;
        unsafe { write_parts(descriptor, slice::from_raw_parts(parts, count), offset, flags) }
    }

    fn ftruncate(descriptor: c_int, size: off_t) -> c_int {
        unsafe { ftruncate64(descriptor, size as off64_t).into() }
    }

    fn ftruncate64(descriptor: c_int, size: off64_t) -> c_int {
        resize(descriptor, size.try_into().ok()?, || unsafe { ftruncate64(descriptor, size) })
    }

    fn mmap(at: *mut c_void, length: usize, access: c_int, flags: c_int, descriptor: c_int, offset: off_t) -> *mut c_void {
        unsafe { mmap64(at, length, access, flags, descriptor, offset as off64_t).into() }
    }

    fn mmap64(at: *mut c_void, length: usize, access: c_int, flags: c_int, descriptor: c_int, offset: off64_t) -> *mut c_void {
        if flags & libc::MAP_SHARED != 0 {
            map(descriptor);
        }
        None
    }

    fn fsync(descriptor: c_int) -> c_int {
        sync_file(descriptor)
    }

    fn fdatasync(descriptor: c_int) -> c_int {
        sync_file(descriptor)
    }

    fn msync(address: *mut c_void, length: usize, flags: c_int) -> c_int {
        if flags & libc::MS_SYNC != 0 {
            sync_mappings(address.addr(), length);
        }
        None
    }

    fn syncfs(descriptor: c_int) -> c_int {
        sync_everything().map(|()| 0)
    }

    fn sync() -> () {
        sync_everything()
    }

    // We would not see a child's syncs, and the filter for raw ones would kill it.
    fn posix_spawnp(
        child: *mut libc::pid_t,
        program: *const c_char,
        actions: *const c_void,
        attributes: *const c_void,
        arguments: *const c_void,
        variables: *const c_void,
    ) -> c_int {
        refuse_process().map(|()| libc::EPERM)
    }

    fn fork() -> libc::pid_t {
        refuse_process()?;
        set_errno(libc::EPERM);
        Some(-1)
    }
}
