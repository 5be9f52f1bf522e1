//! Temporary folders for the files of servers.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

/// The start of the names of temporary folders. The id of the process follows. All names have the same length, because
/// servers can store them, and all executions must be equal.
const PREFIX: &str = "modelfuzz-servers-";

/// A folder that is deleted when this value is dropped.
#[derive(Debug)]
pub struct TemporaryFolder(PathBuf);

impl TemporaryFolder {
    /// Creates a folder in memory, if the system has such a place. Programs in it may not be executable.
    pub fn in_memory() -> io::Result<TemporaryFolder> {
        let memory = Path::new("/dev/shm");
        if memory.is_dir() {
            TemporaryFolder::new(memory)
        } else {
            TemporaryFolder::on_disk()
        }
    }

    /// Creates a folder for temporary files.
    pub fn on_disk() -> io::Result<TemporaryFolder> {
        TemporaryFolder::new(&std::env::temp_dir())
    }

    /// Creates a folder, and deletes those of processes that no longer run.
    fn new(parent: &Path) -> io::Result<TemporaryFolder> {
        for entry in fs::read_dir(parent)?.flatten() {
            let name = entry.file_name();
            let pid = name
                .to_str()
                .and_then(|name| name.strip_prefix(PREFIX))
                .and_then(|rest| rest.split('-').next());
            if pid.is_some_and(|pid| {
                !Path::new("/proc")
                    .join(pid.trim_start_matches('0'))
                    .exists()
            }) {
                let _ = fs::remove_dir_all(entry.path());
            }
        }
        (0..u32::MAX)
            .map(|number| parent.join(format!("{PREFIX}{:010}-{number:03}", std::process::id())))
            .find_map(|path| match fs::create_dir(&path) {
                Ok(()) => Some(Ok(TemporaryFolder(path))),
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => None,
                Err(error) => Some(Err(error)),
            })
            .unwrap_or_else(|| Err(io::Error::other("there are too many folders")))
    }

    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for TemporaryFolder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}
