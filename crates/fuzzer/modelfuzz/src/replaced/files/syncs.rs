//! Passes syncs to the model. The kernel has nothing to do, because the real files are in memory.

use std::ffi::{c_int, c_long};
use std::fs::File;
use std::os::fd::AsRawFd;

use modelfuzz_core::environment;
use modelfuzz_simulator::callback;

use super::{
    exist, link_to, mappings, raw_syncs, record_descriptor, report, root, status_of, with_files,
};

/// Returns `None` for a file outside the nodes' directories.
pub(super) fn sync_file(descriptor: c_int) -> Option<c_int> {
    let status = status_of(descriptor)?;

    if with_files(|files| files.find_open(descriptor, &status).map(drop)).is_none() {
        // This reveals a file that was opened in some other way. Careful code also syncs all ancestors of its own.
        if status.st_mode & libc::S_IFMT != libc::S_IFDIR {
            record_descriptor(descriptor);
        }
        return None;
    }

    // Other threads and inputs can come first, so nothing may be borrowed here.
    #[cfg(feature = "tokio")]
    crate::tokio::wait_for_disk();

    with_files(|files| {
        let (directory, inode) = files.find(&status)?;
        report(directory.sync(Some((inode, &link_to(descriptor)))))
    });
    Some(0)
}

/// Syncs the whole of each file that is mapped at these addresses. That may keep more data than Linux would, but never less.
pub(super) fn sync_mappings(address: usize, length: usize) {
    let files = with_files(|_| {
        let mut paths = report(mappings(address..address.saturating_add(length)))?;
        paths.retain(|(_, path)| path.starts_with(root::MEMORY));
        paths.dedup_by(|(_, one), (_, other)| one == other);

        // A file that has been removed cannot be opened, and need not be durable.
        Some(Vec::from_iter(
            paths
                .into_iter()
                .filter_map(|(_, path)| File::open(path).ok()),
        ))
    });

    for file in files.into_iter().flatten() {
        sync_file(file.as_raw_fd());
    }
}

/// Returns `None` if the running node has no directory.
pub(super) fn sync_everything() -> Option<()> {
    let node = callback::running_node()?;
    with_files(|files| {
        let directory = files
            .directories
            .iter_mut()
            .find(|it| it.instance.node == node)?;
        report(directory.sync(None));
        Some(())
    })
}

/// Checks a call of libc's `syscall`, which the filter for raw syncs lets through.
pub(in crate::replaced) fn check_system_call(number: c_long, arguments: [usize; 6]) {
    if raw_syncs::is_sync(number, arguments) && exist() {
        raw_syncs::refuse();
    }
}

/// Reports an error, unless no node has a directory.
pub(super) fn refuse_process() -> Option<()> {
    exist().then(|| environment::report_unsupported("starts a process"))
}
