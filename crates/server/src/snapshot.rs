//! Snapshots of a cluster in the middle of an execution.
//!
//! The processes of the execution become the snapshot and never run again. Each tail runs in copies
//! of these processes. The copies use the same folder, which gets new copies of the saved files.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use crate::client::Workload;
use crate::cluster::{Cluster, SECOND, START};
use crate::start::{Launcher, RUN};
use crate::{folder, output};

/// The folder with the files of the snapshot. No server has access to this folder.
const SAVED: &str = "saved";

/// The permissions with which the owner can read and write a file.
const READ_AND_WRITE: u32 = libc::S_IRUSR | libc::S_IWUSR;

/// The state of an execution between two choices.
#[derive(Debug)]
pub(crate) struct Snapshot {
    cluster: Cluster,
    workload: Workload,
    /// The file with the output of each node, and its length in bytes.
    outputs: Vec<(File, u64)>,
}

impl Snapshot {
    /// Takes the processes of a cluster, and saves its files. The execution can continue after
    /// [`Snapshot::restore`].
    pub(crate) fn take(
        cluster: &mut Cluster,
        workload: &Workload,
        launcher: &Launcher,
    ) -> io::Result<Snapshot> {
        let files = launcher.root().join(SAVED);
        fs::create_dir_all(&files)?;
        folder::copy_contents(&cluster.folder, &files)?;

        let mut outputs = Vec::new();
        for id in cluster.ids() {
            let path = output::path(launcher.root(), id);
            let file = File::options().write(true).open(path)?;
            let length = file.metadata()?.len();
            outputs.push((file, length));
        }

        let mut saved = cluster.without_processes(&files);
        for (node, original) in saved.nodes.iter_mut().zip(&mut cluster.nodes) {
            node.process = original.process.take();
        }

        Ok(Snapshot {
            cluster: saved,
            workload: workload.clone(),
            outputs,
        })
    }

    /// Returns a cluster and a workload that continue from the snapshot.
    pub(crate) fn restore(&mut self, launcher: &Launcher) -> io::Result<(Cluster, Workload)> {
        // All copies of a node append to the same file.
        for (file, length) in &self.outputs {
            file.set_len(*length)?;
        }

        let folder = launcher.root().join(RUN);
        let cluster = self.cluster.copy(&launcher.control, &folder)?;
        Ok((cluster, self.workload.clone()))
    }
}

/// Returns whether a copy of a cluster behaves like the cluster.
///
/// A copy of a process opens copies of its files by name, which loses some state of the kernel.
///
/// # Errors
///
/// Fails if a server does not let modelfuzz examine its process or its files.
pub(crate) fn can_copy(cluster: &Cluster) -> io::Result<bool> {
    for pid in cluster.pids() {
        let process = Path::new("/proc").join(pid.to_string());
        if maps_file(&process, &cluster.folder)?
            || !can_copy_descriptors(&process, &cluster.folder)?
        {
            return Ok(false);
        }
    }
    can_copy_files(&cluster.folder)
}

/// Returns whether a process has mapped a file of a folder into its memory.
fn maps_file(process: &Path, folder: &Path) -> io::Result<bool> {
    let mappings = fs::read_to_string(process.join("maps"))?;
    Ok(mappings.contains(&*folder.to_string_lossy()))
}

fn can_copy_descriptors(process: &Path, folder: &Path) -> io::Result<bool> {
    for entry in fs::read_dir(process.join("fd"))? {
        let entry = entry?;
        let file = fs::metadata(entry.path())?;
        if !file.is_file() && !file.is_dir() {
            continue;
        }

        if fs::read_link(entry.path())?.starts_with(folder) {
            // A removed file has no name to open, and a lock stays with the original process.
            let details = fs::read_to_string(process.join("fdinfo").join(entry.file_name()))?;
            if file.nlink() == 0 || details.contains("lock:") {
                return Ok(false);
            }
        } else if entry.metadata()?.mode() & libc::S_IRUSR != 0 {
            // The descriptor reads a file outside of the folder. All copies share its position.
            return Ok(false);
        }
    }
    Ok(true)
}

fn can_copy_files(folder: &Path) -> io::Result<bool> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let file = entry.metadata()?;

        let has_hard_links = file.is_file() && file.nlink() > 1;
        let is_protected = file.mode() & READ_AND_WRITE != READ_AND_WRITE;
        // The preloaded library hides all later times from the server.
        let has_visible_time = file.mtime().min(file.atime()) < START / SECOND;
        if has_hard_links || is_protected || has_visible_time {
            return Ok(false);
        }

        if file.is_dir() && !can_copy_files(&entry.path())? {
            return Ok(false);
        }
    }
    Ok(true)
}
