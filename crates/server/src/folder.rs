//! Temporary folders for the files of servers.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use modelfuzz_adapter::node::NodeId;
use tempfile::TempDir;

/// The start of the names of temporary folders.
const PREFIX: &str = "modelfuzz-cluster-";

/// The file that a run locks as long as it uses the folder.
const LOCK: &str = "modelfuzz.lock";

/// The maximum number of folders for one process id.
const MAX_FOLDERS: u32 = 1000;

/// A private folder that is deleted when this value is dropped.
///
/// libFuzzer ends a run without destructors. The next run of the same user then deletes the folder.
#[derive(Debug)]
pub(crate) struct TemporaryFolder {
    folder: TempDir,
    _lock: File,
}

impl TemporaryFolder {
    /// Creates a folder in memory, if possible. Programs in the folder may not be executable.
    pub(crate) fn in_memory() -> io::Result<TemporaryFolder> {
        let memory = Path::new("/dev/shm");
        if memory.is_dir() {
            TemporaryFolder::new(memory)
        } else {
            TemporaryFolder::on_disk()
        }
    }

    /// Creates a folder in `TMPDIR`.
    pub(crate) fn on_disk() -> io::Result<TemporaryFolder> {
        TemporaryFolder::new(&tempfile::env::temp_dir())
    }

    fn new(parent: &Path) -> io::Result<TemporaryFolder> {
        // The preloaded library compares paths as text, so they must contain no symbolic links.
        let parent = parent.canonicalize()?;
        let folder = create_private(&parent)?;

        // The file gets its name last, so that no other run finds it unlocked.
        let lock = tempfile::NamedTempFile::new_in(&folder)?;
        lock.as_file().lock()?;
        let lock = lock.persist(folder.path().join(LOCK))?;

        let user = lock.metadata()?.uid();
        for entry in fs::read_dir(&parent)? {
            // Another run may delete the same folder at the same time.
            let _ = remove_if_abandoned(&entry?, user);
        }

        Ok(TemporaryFolder {
            folder,
            _lock: lock,
        })
    }

    pub(crate) fn path(&self) -> &Path {
        self.folder.path()
    }
}

/// Creates a new folder that only this user can enter.
fn create_private(parent: &Path) -> io::Result<TempDir> {
    for number in 0..MAX_FOLDERS {
        // Servers can print and send the name. So all names have the same length and differ only in
        // digits, which events and classes of failures leave out.
        let name = format!("{PREFIX}{:010}-{number:03}", std::process::id());
        let created = tempfile::Builder::new()
            .prefix(&name)
            .rand_bytes(0)
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in(parent);

        match created {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            result => return result,
        }
    }
    Err(io::Error::other("there are too many folders"))
}

/// Deletes a folder if it belongs to a run of this user that has ended.
///
/// The process id in the name proves nothing, because containers can share the parent folder.
fn remove_if_abandoned(entry: &fs::DirEntry, user: u32) -> io::Result<()> {
    if !entry.file_name().to_string_lossy().starts_with(PREFIX) {
        return Ok(());
    }
    let metadata = entry.metadata()?;
    if !metadata.is_dir() || metadata.uid() != user {
        return Ok(());
    }

    // A lock file without links was deleted after `open`. A new run may have the same name by now.
    let lock = File::options().write(true).open(entry.path().join(LOCK))?;
    if lock.try_lock().is_ok() && lock.metadata()?.nlink() > 0 {
        fs::remove_dir_all(entry.path())?;
    }
    Ok(())
}

/// Returns the folder of a node in the folder of a cluster.
pub(crate) fn home(cluster: &Path, id: NodeId) -> PathBuf {
    cluster.join(id.to_string())
}

/// Returns the folder with the files of a node that survive a loss of power.
pub(crate) fn synced(cluster: &Path, id: NodeId) -> PathBuf {
    cluster.join(format!("{id}.synced"))
}

/// Replaces the contents of `to` by those of `from`.
///
/// The folder `to` itself stays, because the rules of Landlock refer to it.
pub(crate) fn copy_contents(from: &Path, to: &Path) -> io::Result<()> {
    for entry in fs::read_dir(to)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            fs::remove_dir_all(entry.path())?;
        } else {
            fs::remove_file(entry.path())?;
        }
    }

    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let copy = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            fs::create_dir(&copy)?;
            copy_contents(&entry.path(), &copy)?;
            fs::set_permissions(&copy, entry.metadata()?.permissions())?;
        } else {
            fs::copy(entry.path(), copy)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folders_are_private_and_are_deleted_at_the_end() {
        let folder = TemporaryFolder::in_memory().unwrap();
        let path = folder.path().to_owned();
        assert_eq!(path.metadata().unwrap().mode() & 0o777, 0o700);

        drop(folder);
        assert!(!path.exists());
    }

    #[test]
    fn only_the_folders_of_ended_runs_are_deleted() {
        let parent = tempfile::tempdir().unwrap();
        let unrelated = parent.path().join(format!("{PREFIX}notes"));
        fs::create_dir(&unrelated).unwrap();

        // A run in another container has a process id that does not exist here.
        let run = TemporaryFolder::new(parent.path()).unwrap();
        let path = parent.path().join(format!("{PREFIX}4000000000-000"));
        fs::rename(run.path(), &path).unwrap();
        TemporaryFolder::new(parent.path()).unwrap();
        assert!(path.exists());

        drop(run);
        TemporaryFolder::new(parent.path()).unwrap();
        assert!(!path.exists());
        assert!(unrelated.exists());
    }
}
