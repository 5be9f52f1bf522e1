//! Keeps HTML reports, and undecided and original schedules, in a subdirectory of the stored failures.
//!
//! A file's name consists of its test's name and a hash of its contents. A test can therefore remove
//! the files of its previous run, and leave alone those of other tests and those that the user has
//! added or edited.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use modelfuzz_report::{create, file_name};

/// The name of the subdirectory.
pub const DIRECTORY: &str = "reports";

const GITIGNORE: &str = "# Tests write these files again when needed. Do not commit them.\n*\n";

/// How much of a test's name fits into a file name.
const MAX_NAME_CHARS: usize = 100;

#[derive(Clone, Copy)]
pub enum Kind {
    Html,
    UndecidedSchedule,
    ReachedSchedule,
}

/// The files of one test.
pub struct Reports {
    directory: PathBuf,
    /// The start of their names.
    prefix: String,
}

impl Reports {
    pub fn new(failures: &Path, test_name: &str) -> Reports {
        let is_special = |c: char| !c.is_ascii_alphanumeric() && c != '_';
        let mut name = test_name.replace("::", "-").replace(is_special, "-");

        // The end of a test's path is the part that tells it from its neighbours.
        name.drain(..name.len().saturating_sub(MAX_NAME_CHARS));

        Reports {
            directory: failures.join(DIRECTORY),
            prefix: name + "-",
        }
    }

    /// Removes the unedited files of this test's previous run. One that remains does no harm, so
    /// errors are ignored.
    pub fn remove_old(&self) {
        let entries = fs::read_dir(&self.directory).into_iter().flatten();
        for entry in entries.flatten() {
            let path = entry.path();
            if entry
                .file_name()
                .to_string_lossy()
                .starts_with(&self.prefix)
                && path.is_file()
                && let Ok(bytes) = fs::read(&path)
                && [Kind::Html, Kind::UndecidedSchedule, Kind::ReachedSchedule]
                    .into_iter()
                    .any(|kind| self.path(kind, &bytes) == path)
            {
                let _ = fs::remove_file(path);
            }
        }
    }

    /// Writes a new file, and returns its path.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written, or if an edited version of it exists.
    pub fn write(&self, kind: Kind, text: &str) -> io::Result<PathBuf> {
        self.create(self.path(kind, text.as_bytes()), text.as_bytes())
    }

    /// Writes the schedule from which a stored one was minimised. Later runs leave it alone.
    pub fn keep_original(&self, stored: &Path, text: &str) -> io::Result<PathBuf> {
        let name = stored.with_extension(format!("from-{:.8}.txt", file_name(text.as_bytes())));
        let name = name.file_name().expect("a stored schedule has a name");
        self.create(self.directory.join(name), text.as_bytes())
    }

    fn create(&self, path: PathBuf, bytes: &[u8]) -> io::Result<PathBuf> {
        fs::create_dir_all(&self.directory)?;

        // This fails if the file exists, perhaps with the user's changes.
        let _ = create(&self.directory.join(".gitignore"), GITIGNORE.as_bytes());

        match create(&path, bytes) {
            Ok(()) => Ok(path),
            Err(_) if path.is_file() && fs::read(&path)? == bytes => Ok(path),
            Err(error) => Err(io::Error::other(format!("{}: {error}", path.display()))),
        }
    }

    fn path(&self, kind: Kind, contents: &[u8]) -> PathBuf {
        let extension = match kind {
            Kind::Html => "html",
            Kind::UndecidedSchedule => "undecided.txt",
            Kind::ReachedSchedule => "reached.txt",
        };
        let name = format!("{}{:.8}.{extension}", self.prefix, file_name(contents));
        self.directory.join(name)
    }
}
