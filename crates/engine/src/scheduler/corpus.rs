//! Seed corpora: folders with random schedules.

use std::fmt;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use super::Scheduler;
use modelfuzz_adapter::schedule::{Rng, Schedule};
use modelfuzz_tla::hash::stable128;

/// An error in the files of a corpus.
#[derive(Debug)]
pub enum CorpusError {
    /// The folder cannot be created.
    CreateFolder(PathBuf, io::Error),
    /// A file cannot be read.
    Read(PathBuf, io::Error),
    /// A file cannot be written.
    Write(PathBuf, io::Error),
    /// A file has the name of a schedule, but other content.
    WrongContent {
        /// The file.
        path: PathBuf,
        /// The length of the file in bytes.
        found: usize,
        /// The length of the schedule in bytes.
        expected: usize,
    },
}

impl fmt::Display for CorpusError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CorpusError::CreateFolder(path, error) => {
                write!(f, "could not create the folder {}: {error}", path.display())
            }
            CorpusError::Read(path, error) => {
                write!(f, "could not read {}: {error}", path.display())
            }
            CorpusError::Write(path, error) => {
                write!(f, "could not write {}: {error}", path.display())
            }
            CorpusError::WrongContent {
                path,
                found,
                expected,
            } => write!(
                f,
                "{} exists, but does not contain the schedule for its name ({found} instead of \
                 {expected} bytes): remove it or use another folder",
                path.display()
            ),
        }
    }
}

impl std::error::Error for CorpusError {}

/// The number of files that [`write()`] created or found.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Written {
    /// New files.
    pub new: usize,
    /// Files that existed with the same content.
    pub present: usize,
}

/// Returns the name for the file of a schedule: the [`stable128`] hash of its bytes as 32
/// hexadecimal digits.
pub fn file_name(bytes: &[u8]) -> String {
    format!("{:032x}", stable128(bytes))
}

/// Draws `count` schedules of `choices` choices each and writes them to a folder, one file each.
///
/// Creates the folder if necessary. The same arguments create the same files. Existing files are
/// not changed.
///
/// # Errors
///
/// Fails if the folder or a file cannot be written, or if a file exists with different content.
pub fn write(
    folder: &Path,
    scheduler: &mut dyn Scheduler,
    seed: u64,
    count: usize,
    choices: usize,
) -> Result<Written, CorpusError> {
    fs::create_dir_all(folder).map_err(|error| CorpusError::CreateFolder(folder.into(), error))?;

    let mut rng = Rng::new(seed);
    let mut written = Written::default();
    for _ in 0..count {
        let bytes = scheduler.schedule(&mut rng, choices).to_bytes();
        let path = folder.join(file_name(&bytes));
        if write_new(&path, &bytes)? {
            written.new += 1;
        } else {
            written.present += 1;
        }
    }
    Ok(written)
}

/// Writes a file unless it exists with the same content. Returns whether it wrote.
fn write_new(path: &Path, bytes: &[u8]) -> Result<bool, CorpusError> {
    let mut file = match File::create_new(path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            check_content(path, bytes)?;
            return Ok(false);
        }
        Err(error) => return Err(CorpusError::Write(path.into(), error)),
    };

    if let Err(error) = file.write_all(bytes) {
        // Leave no incomplete schedule. If the removal fails too, the first error explains more.
        let _ = fs::remove_file(path);
        return Err(CorpusError::Write(path.into(), error));
    }
    Ok(true)
}

fn check_content(path: &Path, expected: &[u8]) -> Result<(), CorpusError> {
    let found = fs::read(path).map_err(|error| CorpusError::Read(path.into(), error))?;
    if found != expected {
        return Err(CorpusError::WrongContent {
            path: path.into(),
            found: found.len(),
            expected: expected.len(),
        });
    }
    Ok(())
}

/// Reads a schedule from a file. Every content is valid.
///
/// # Errors
///
/// Fails if the file cannot be read.
pub fn read(path: &Path) -> Result<Schedule, CorpusError> {
    let bytes = fs::read(path).map_err(|error| CorpusError::Read(path.into(), error))?;
    Ok(Schedule::from_bytes(&bytes, usize::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scheduler::Random;
    use std::collections::BTreeMap;
    use tempfile::tempdir;

    /// Returns the name of the first schedule for the seed 1.
    fn first_name() -> String {
        file_name(&Random::choices().schedule(&mut Rng::new(1), 60).to_bytes())
    }

    fn files(folder: &Path) -> BTreeMap<String, Vec<u8>> {
        let mut files = BTreeMap::new();
        for entry in fs::read_dir(folder).unwrap() {
            let entry = entry.unwrap();
            let name = entry.file_name().into_string().unwrap();
            files.insert(name, fs::read(entry.path()).unwrap());
        }
        files
    }

    fn write_ten(folder: &Path, seed: u64) -> Result<Written, CorpusError> {
        write(folder, &mut Random::choices(), seed, 10, 60)
    }

    #[test]
    fn a_seed_gives_the_same_files() {
        let first = tempdir().unwrap();
        let second = tempdir().unwrap();
        assert_eq!(write_ten(first.path(), 1).unwrap().new, 10);
        assert_eq!(write_ten(second.path(), 1).unwrap().new, 10);

        assert_eq!(files(first.path()), files(second.path()));
        assert_eq!(read(&first.path().join(first_name())).unwrap().0.len(), 60);
        for (name, bytes) in files(first.path()) {
            assert_eq!(name, file_name(&bytes));
        }
    }

    #[test]
    fn existing_files_stay() {
        let folder = tempdir().unwrap();
        write_ten(folder.path(), 1).unwrap();
        fs::write(folder.path().join("mine"), b"mine").unwrap();
        let before = files(folder.path());

        let written = write_ten(folder.path(), 1).unwrap();
        assert_eq!((written.new, written.present), (0, 10));
        assert_eq!(files(folder.path()), before);

        let written = write_ten(folder.path(), 2).unwrap();
        assert_eq!((written.new, written.present), (10, 0));
    }

    #[test]
    fn a_file_with_other_content_is_not_overwritten() {
        let folder = tempdir().unwrap();
        let path = folder.path().join(first_name());
        fs::write(&path, b"mine").unwrap();

        let message = write_ten(folder.path(), 1).unwrap_err().to_string();
        assert!(message.contains(&first_name()), "{message}");
        assert!(message.contains("4 instead of 480 bytes"), "{message}");
        assert_eq!(fs::read(path).unwrap(), b"mine");
    }

    #[test]
    fn wrong_paths_are_errors() {
        let folder = tempdir().unwrap();
        let path = folder.path().join("file");
        assert!(matches!(read(&path), Err(CorpusError::Read(..))));

        fs::write(&path, b"").unwrap();
        assert!(matches!(
            write_ten(&path, 1),
            Err(CorpusError::CreateFolder(..))
        ));
    }
}
