//! Makes a call that changes names or data, and passes its effect to the model. Each function returns `None` for a file
//! outside the nodes' directories.

use std::ffi::{CStr, CString, OsStr, c_char, c_int};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::{io, slice};

use libc::{AT_FDCWD, iovec, off64_t};
use modelfuzz_core::environment;
use modelfuzz_disk::{InodeId, Name};
use modelfuzz_simulator::callback;

use super::directory::Directory;
use super::syncs::sync_file;
use super::{Files, link_to, record_descriptor, record_outside, report, status_of, with_files};
use crate::replaced::set_errno;

/// A directory's descriptor, and a C string with a path that may start from there.
type Place = (c_int, *const c_char);

/// The result of a call, or its `errno`.
type Outcome<T> = Result<T, c_int>;

/// # Safety
///
/// The path must be a C string.
pub(super) unsafe fn open_file(
    place: Place,
    flags: c_int,
    open: impl FnOnce(c_int) -> c_int,
) -> Option<c_int> {
    // Older kernels refuse this flag on tmpfs, and it makes nothing durable.
    let open = || open(flags & !libc::O_DIRECT);

    // SAFETY: guaranteed by the caller.
    unsafe {
        if flags & (libc::O_WRONLY | libc::O_RDWR | libc::O_CREAT) == 0 {
            (flags & libc::O_DIRECT != 0).then_some(())?;
            return with_files(|files| locate(files, place).map(|_| checked(open))).map(finish);
        }

        let descriptor = change_names(&[place], open)?;
        if descriptor >= 0 {
            opened(descriptor, flags);
        }
        Some(descriptor)
    }
}

/// # Safety
///
/// Both arguments must be C strings.
pub(super) unsafe fn open_stream(
    path: *const c_char,
    mode: *const c_char,
    open: impl FnOnce() -> *mut libc::FILE,
) -> Option<*mut libc::FILE> {
    // SAFETY: guaranteed by the caller, and the stream is open if it is not null.
    unsafe {
        // The writes of a stream are never visible, so only its truncation matters.
        (mode.cast::<u8>().read() == b'w').then_some(())?;
        with_files(|files| locate(files, (AT_FDCWD, path)).map(drop))?;

        let mut stream = std::ptr::null_mut();
        change_names(&[(AT_FDCWD, path)], || {
            stream = open();
            -c_int::from(stream.is_null())
        });
        if !stream.is_null() {
            opened(libc::fileno(stream), libc::O_TRUNC);
        }
        Some(stream)
    }
}

fn opened(descriptor: c_int, flags: c_int) {
    let Some(status) = status_of(descriptor).filter(is_regular) else {
        return;
    };

    let is_inside = with_files(|files| {
        let (directory, inode) = files.find_open(descriptor, &status)?;
        if flags & libc::O_TRUNC != 0 {
            directory.resize(inode, 0);
        }
        if flags & libc::O_DSYNC != 0 {
            directory.synchronous.insert(inode);
        }

        // The time of any other file may be the only sign of a write that we have not seen.
        if status.st_size == 0 && directory.is_empty(inode) {
            directory.stamp(inode, descriptor);
        }
        Some(())
    });

    // A symbolic link has led elsewhere.
    if is_inside.is_none() {
        record_descriptor(descriptor);
    }
}

/// # Safety
///
/// The paths must be C strings.
pub(super) unsafe fn change_names(places: &[Place], call: impl FnOnce() -> c_int) -> Option<c_int> {
    let outcome = with_files(|files| {
        // SAFETY: guaranteed by the caller.
        let found = places.iter().map(|place| unsafe { locate(files, *place) });
        let found = found.collect::<Option<Vec<_>>>()?;

        // Changes that we have not seen come first in the journal.
        let directory = &mut files.directories[found[0].0];
        report(directory.refresh_names());

        let outcome = checked(call);
        let names = found.iter().filter(|(index, _)| *index == found[0].0);
        report(directory.update_names(names.filter_map(|(_, name)| name.clone()).collect()));
        Some(outcome)
    });

    if outcome.is_none() {
        let place = *places.last()?;
        let base = std::fs::read_link(link_to(place.0)).unwrap_or_default();
        // SAFETY: guaranteed by the caller.
        record_outside(&base.join(unsafe { path_of(place) }));
    }
    outcome.map(finish)
}

/// Returns the index of the directory that a path leads into, and its name in the model if its parent exists.
///
/// # Safety
///
/// The path must be a C string.
unsafe fn locate(files: &mut Files, place: Place) -> Option<(usize, Option<Name>)> {
    // SAFETY: guaranteed by the caller.
    let path = unsafe { path_of(place) };

    let mut ancestors = path.ancestors().enumerate().skip(1);
    let (depth, status) =
        ancestors.find_map(|(depth, path)| Some((depth, status_at(place.0, path)?)))?;

    // The parent may have been created in a way that we do not see.
    if files
        .directories
        .iter()
        .all(|it| it.inode_of(&status).is_none())
    {
        for directory in &mut files.directories {
            report(directory.refresh_names());
        }
    }

    let (directory, parent) = files.find(&status)?;
    let text = path
        .file_name()
        .filter(|_| depth == 1 && directory.handles.contains_key(&parent));
    let name = text.map(|text| Name {
        directory: parent,
        text: text.as_bytes().to_vec(),
    });

    let instance = directory.instance;
    Some((
        files
            .directories
            .iter()
            .position(|it| it.instance == instance)?,
        name,
    ))
}

/// Writes at an offset, or at the file's position if that is -1. The flags are those of `pwritev2`.
///
/// # Safety
///
/// Each part must be readable.
pub(super) unsafe fn write_parts(
    descriptor: c_int,
    parts: &[iovec],
    offset: off64_t,
    flags: c_int,
) -> Option<isize> {
    let status = status_of(descriptor).filter(is_regular)?;
    // SAFETY: this command has no argument.
    let mode = unsafe { libc::fcntl(descriptor, libc::F_GETFL) };

    let outcome = change_data(descriptor, &status, |directory, inode| {
        let mut position = match offset {
            _ if mode & libc::O_APPEND != 0 || flags & libc::RWF_APPEND != 0 => {
                status.st_size as off64_t
            }
            // SAFETY: the call only reads the position.
            -1 => unsafe { libc::lseek64(descriptor, 0, libc::SEEK_CUR) },
            _ => offset,
        } as u64;

        // SAFETY: guaranteed by the caller.
        let call = || unsafe {
            libc::pwritev64v2(
                descriptor,
                parts.as_ptr(),
                parts.len() as c_int,
                offset,
                flags,
            )
        };
        let written = checked(call)?;

        let mut rest = written as usize;
        for part in parts.iter().filter(|part| part.iov_len > 0) {
            let length = rest.min(part.iov_len);
            // SAFETY: the kernel has read these bytes.
            directory.write(inode, position, unsafe {
                slice::from_raw_parts(part.iov_base.cast(), length)
            });
            position += length as u64;
            rest -= length;
        }
        Ok(written)
    });

    let is_synchronous =
        mode & libc::O_DSYNC != 0 || flags & (libc::RWF_DSYNC | libc::RWF_SYNC) != 0;
    match outcome {
        Some(Ok(_)) if is_synchronous => drop(sync_file(descriptor)),
        // A log is only open for writing, or is standard output. The node can read any other file back.
        None if mode & libc::O_ACCMODE == libc::O_RDWR
            && descriptor > libc::STDERR_FILENO
            && callback::running_node().is_some() =>
        {
            record_descriptor(descriptor);
        }
        _ => {}
    }
    outcome.map(finish)
}

pub(super) fn resize(descriptor: c_int, size: u64, call: impl FnOnce() -> c_int) -> Option<c_int> {
    let status = status_of(descriptor).filter(is_regular)?;
    let outcome = change_data(descriptor, &status, |directory, inode| {
        checked(call).inspect(|_| directory.resize(inode, size))
    });
    outcome.map(finish)
}

/// Notes that a file is about to get a shared mapping.
pub(super) fn map(descriptor: c_int) {
    with_files(|files| {
        let status = status_of(descriptor).filter(is_regular)?;
        let (directory, inode) = files.find_open(descriptor, &status)?;
        Some(directory.mapped.insert(inode))
    });
}

fn change_data<T>(
    descriptor: c_int,
    status: &libc::stat,
    change: impl FnOnce(&mut Directory, InodeId) -> Outcome<T>,
) -> Option<Outcome<T>> {
    with_files(|files| {
        let (directory, inode) = files.find_open(descriptor, status)?;
        report(directory.prepare_change(inode, descriptor, status));

        let outcome = change(directory, inode);
        directory.stamp(inode, descriptor);
        Some(outcome)
    })
}

/// Makes a call, and saves its error from our further calls.
fn checked<T: Copy + From<i8> + PartialEq>(call: impl FnOnce() -> T) -> Outcome<T> {
    let result = call();
    if result != T::from(-1) {
        return Ok(result);
    }

    // The machine's limits are no fault that the system has to tolerate.
    let error = io::Error::last_os_error();
    let code = error.raw_os_error().expect("the error comes from `errno`");
    match code {
        libc::ENOSPC | libc::EDQUOT => drop(report::<()>(Err(error))),
        libc::EMFILE => {
            environment::report_unsupported("runs out of file descriptors (see `ulimit -n`)")
        }
        _ => {}
    }
    Err(code)
}

fn finish<T: From<i8>>(outcome: Outcome<T>) -> T {
    outcome.unwrap_or_else(|code| {
        set_errno(code);
        T::from(-1)
    })
}

fn is_regular(status: &libc::stat) -> bool {
    status.st_mode & libc::S_IFMT == libc::S_IFREG
}

/// # Safety
///
/// The path must be a C string.
unsafe fn path_of<'a>((_, path): Place) -> &'a Path {
    // SAFETY: guaranteed by the caller.
    OsStr::from_bytes(unsafe { CStr::from_ptr(path) }.to_bytes()).as_ref()
}

fn status_at(from: c_int, path: &Path) -> Option<libc::stat> {
    let path = CString::new(path.as_os_str().as_bytes()).expect("the path comes from a C string");

    // SAFETY: all bits zero is a valid `stat`, and the path is a C string.
    unsafe {
        let mut status: libc::stat = std::mem::zeroed();
        (libc::fstatat(from, path.as_ptr(), &raw mut status, libc::AT_EMPTY_PATH) == 0)
            .then_some(status)
    }
}
