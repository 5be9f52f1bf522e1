//! The directory in memory that holds a cluster's directories, and its removal.

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{self, Child, Command, Stdio};
use std::sync::{Mutex, PoisonError};

/// A tmpfs, which is fast, lists entries in a reproducible order, and does not reuse inode numbers.
pub(super) const MEMORY: &str = "/dev/shm";

/// This process's directory, and the process that removes it.
static PROCESS: Mutex<Option<(PathBuf, Child)>> = Mutex::new(None);

pub(super) struct Root(PathBuf);

impl Root {
    pub fn create() -> io::Result<Root> {
        let mut process = PROCESS.lock().unwrap_or_else(PoisonError::into_inner);
        let (parent, _) = match &*process {
            Some(known) => known,
            None => {
                let path = create_numbered(
                    Path::new(MEMORY),
                    &format!("modelfuzz-{:07}-", process::id()),
                )?;
                let remover =
                    remove_after_exit(&path).inspect_err(|_| drop(fs::remove_dir(&path)))?;
                process.insert((path, remover))
            }
        };
        create_numbered(parent, "").map(Root)
    }

    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for Root {
    fn drop(&mut self) {
        // If this fails, the directory goes with the process's.
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// Creates a private directory. Its name has a fixed length and differs only in digits, which signatures ignore.
fn create_numbered(parent: &Path, prefix: &str) -> io::Result<PathBuf> {
    for number in 0..10_000 {
        let path = parent.join(format!("{prefix}{number:04}"));
        match DirBuilder::new().mode(0o700).create(&path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            result => return result.map(|()| path),
        }
    }
    Err(io::ErrorKind::AlreadyExists.into())
}

/// Starts a process that waits for its input to close. Unlike an exit handler, this also works after `SIGKILL`, and after
/// libFuzzer's `_exit`.
fn remove_after_exit(path: &Path) -> io::Result<Child> {
    Command::new("/bin/sh")
        .args([
            "-c",
            r#"read -r line; rm -rf -- "$0" || { chmod -R u+rwX -- "$0"; rm -rf -- "$0"; }"#,
        ])
        .arg(path)
        .env("PATH", "/usr/bin:/bin")
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        // Ctrl-C must not reach it.
        .process_group(0)
        .spawn()
}
