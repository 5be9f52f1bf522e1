//! The layout of a campaign's directory, and writes that survive a kill or a full disk.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Write};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::CommandError;
use crate::files;
use crate::fuzz::signals::check;

/// The file that marks a directory as ours.
const MARKER: &str = "CAMPAIGN.txt";

const DESCRIPTION: &str = "\
modelfuzz manages this directory, and replaces or deletes files in it.

report/index.html   the report, which is also available as report.json and junit.xml
failures/           the smallest known schedule for each failure
corpus/             the schedules from which workers start; you may add your own
workers/            the results that have not been merged yet
";

pub(super) const CORPUS: &str = "corpus";
pub(super) const FAILURES: &str = "failures";
pub(super) const REPORT: &str = "report";
pub(super) const WORKERS: &str = "workers";

/// The directory for incomplete files.
pub(super) const DRAFTS: &str = "drafts";

/// A campaign's directory.
#[derive(Debug)]
pub(super) struct Directory {
    root: PathBuf,
}

impl Directory {
    /// Opens a campaign's directory, or starts one in a new or empty directory.
    pub(super) fn open(root: &Path) -> Result<Directory, CommandError> {
        let unwritable = |error| CommandError::unwritable(root, error);

        // libFuzzer splits its list of seeds at commas, and Slurm expands `%` in file names.
        if root
            .to_str()
            .is_none_or(|it| it.is_empty() || it.contains([',', '%', '\n']))
        {
            return Err(CommandError::usage(format!(
                "invalid directory {root:?}: expected a name without `,` and `%`"
            )));
        }
        fs::create_dir_all(root).map_err(unwritable)?;

        // Another worker that starts at the same time writes the marker before anything else.
        let marker = root.join(MARKER);
        if root.read_dir().map_err(unwritable)?.next().is_none() {
            fs::write(&marker, DESCRIPTION).map_err(unwritable)?;
        } else if !marker.exists() {
            return Err(CommandError::usage(format!(
                "{} is not empty, and is not a campaign's directory\n\
                 help: name a new directory",
                root.display()
            )));
        }

        for name in [CORPUS, DRAFTS, FAILURES, REPORT, WORKERS] {
            fs::create_dir_all(root.join(name)).map_err(unwritable)?;
        }
        Ok(Directory {
            root: root.to_owned(),
        })
    }

    pub(super) fn root(&self) -> &Path {
        &self.root
    }

    pub(super) fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        self.root.join(name)
    }

    /// Creates a subdirectory unless it exists, and returns its path.
    pub(super) fn create(&self, name: &str) -> Result<PathBuf, CommandError> {
        files::create_directory(self.path(name))
    }

    /// Like [`try_lock`], for a file in this directory.
    pub(super) fn lock(&self, name: &str) -> Result<Option<File>, CommandError> {
        let path = self.path(name);
        try_lock(&path).map_err(|error| CommandError::unwritable(&path, error))
    }

    /// Returns a path as an argument for a command.
    pub(super) fn argument(&self, name: &str) -> String {
        self.path(name).display().to_string()
    }

    /// Lists the names in a subdirectory in alphabetical order, without hidden ones.
    pub(super) fn list(&self, name: impl AsRef<Path>) -> Result<Vec<String>, CommandError> {
        let path = self.path(name);
        let unreadable = |error| CommandError::unreadable(&path, error);

        let mut names = Vec::new();
        for entry in path.read_dir().map_err(unreadable)? {
            names.extend(entry.map_err(unreadable)?.file_name().into_string());
        }
        names.retain(|name| !name.starts_with('.'));
        names.sort();
        Ok(names)
    }

    /// Replaces a file, so that readers see either all of the old contents or all of the new.
    pub(super) fn write(&self, name: &str, bytes: &[u8]) -> Result<(), CommandError> {
        self.replace(name, |file| file.write_all(bytes))
    }

    /// Like [`Directory::write`], but the file is also complete after a power failure.
    pub(super) fn write_durably(&self, name: &str, bytes: &[u8]) -> Result<(), CommandError> {
        self.replace(name, |file| {
            file.write_all(bytes)?;
            file.sync_all()
        })
    }

    /// Replaces a file with one that `fill` writes.
    pub(super) fn replace(
        &self,
        name: &str,
        fill: impl FnOnce(&mut File) -> io::Result<()>,
    ) -> Result<(), CommandError> {
        let path = self.path(name);
        let unwritable = |error| CommandError::unwritable(&path, error);

        // Unlike a temporary file, this gets the usual permissions, so colleagues can read it.
        let builder = tempfile::Builder::new();
        let draft = builder.make_in(self.path(DRAFTS), |path| File::create_new(path));
        let mut draft = draft.map_err(unwritable)?;

        fill(draft.as_file_mut()).map_err(unwritable)?;
        draft.persist(&path).map_err(|it| unwritable(it.error))?;
        Ok(())
    }

    pub(super) fn write_json(
        &self,
        name: &str,
        value: &impl Serialize,
    ) -> Result<(), CommandError> {
        let bytes = serde_json::to_vec(value).expect("all keys are strings");
        self.write_durably(name, &bytes)
    }

    /// Returns `None` if the file does not exist.
    pub(super) fn read(&self, name: &str) -> Result<Option<Vec<u8>>, CommandError> {
        match fs::read(self.path(name)) {
            Ok(bytes) => Ok(Some(bytes)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(CommandError::unreadable(&self.path(name), error)),
        }
    }

    /// Returns the default value if the file does not exist.
    pub(super) fn read_json<T: DeserializeOwned + Default>(
        &self,
        name: &str,
    ) -> Result<T, CommandError> {
        let Some(bytes) = self.read(name)? else {
            return Ok(T::default());
        };

        serde_json::from_slice(&bytes).map_err(|error| {
            CommandError::usage(format!(
                "could not read {}: {error}\n\
                 help: the file is damaged or comes from another version of modelfuzz. Start a new \
                 campaign, and copy the `{CORPUS}` directory into it",
                self.argument(name)
            ))
        })
    }

    /// Removes a file or a directory, if it exists.
    pub(super) fn remove(&self, name: &str) -> Result<(), CommandError> {
        let path = self.path(name);
        let removed = match path.symlink_metadata() {
            Ok(found) if found.is_dir() => fs::remove_dir_all(&path),
            Ok(_) => fs::remove_file(&path),
            Err(_) => Ok(()),
        };
        removed.map_err(|error| CommandError::unwritable(&path, error))
    }

    /// Makes all earlier writes durable. This is much faster than syncing thousands of files.
    pub(super) fn sync(&self) -> Result<(), CommandError> {
        let synced = File::open(&self.root).and_then(|root| {
            // SAFETY: the call takes no pointers, and the descriptor is open.
            check(unsafe { libc::syncfs(root.as_raw_fd()) })
        });
        synced.map_err(|error| CommandError::unwritable(&self.root, error))
    }
}

/// Locks a file until the result is dropped or the process dies. Returns `None` if another process
/// has the lock.
pub(super) fn try_lock(path: &Path) -> io::Result<Option<File>> {
    let file = File::options().create(true).append(true).open(path)?;
    match file.try_lock() {
        Ok(()) => Ok(Some(file)),
        Err(TryLockError::WouldBlock) => Ok(None),
        Err(TryLockError::Error(error)) => Err(error),
    }
}
