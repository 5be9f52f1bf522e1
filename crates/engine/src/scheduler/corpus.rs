//! Seed corpora: folders with random schedules.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::path::Path;

use super::Scheduler;
use modelfuzz_adapter::schedule::{Rng, Schedule};
use modelfuzz_tla::hash::stable128;

/// The number of files that [`write()`] created or found.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Written {
    /// New files.
    pub new: usize,
    /// Files that existed with the same content.
    pub present: usize,
}

/// Returns the name for the file of a schedule: the [`stable128`] hash of its bytes as 32 hexadecimal digits.
pub fn file_name(bytes: &[u8]) -> String {
    format!("{:032x}", stable128(bytes))
}

/// Draws `count` schedules of `choices` choices each and writes them to a folder, one file each.
///
/// Creates the folder if necessary. The same arguments create the same files. Existing files are not changed.
///
/// # Errors
///
/// Returns a message for the user if the folder or a file cannot be written, or if a file exists with different
/// content.
pub fn write(
    folder: &Path,
    scheduler: &mut dyn Scheduler,
    seed: u64,
    count: usize,
    choices: usize,
) -> Result<Written, String> {
    fs::create_dir_all(folder)
        .map_err(|error| format!("could not create the folder {}: {error}", folder.display()))?;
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
fn write_new(path: &Path, bytes: &[u8]) -> Result<bool, String> {
    let failed = |error: io::Error| format!("could not write {}: {error}", path.display());
    match OpenOptions::new().write(true).create_new(true).open(path) {
        Ok(file) => fill(file, path, bytes).map(|()| true).map_err(failed),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            check_present(path, bytes).map(|()| false)
        }
        Err(error) => Err(failed(error)),
    }
}

/// Writes the content of a new file. Removes the file if that fails, so that no incomplete schedule is left.
fn fill(mut file: File, path: &Path, bytes: &[u8]) -> io::Result<()> {
    file.write_all(bytes).inspect_err(|_| {
        let _ = fs::remove_file(path);
    })
}

fn check_present(path: &Path, bytes: &[u8]) -> Result<(), String> {
    let shown = path.display();
    let held = fs::read(path).map_err(|error| format!("could not read {shown}: {error}"))?;
    if held == bytes {
        return Ok(());
    }
    let (held, wanted) = (held.len(), bytes.len());
    Err(format!(
        "{shown} exists, but does not contain the schedule for its name ({held} instead of {wanted} bytes): remove it or use another folder"
    ))
}

/// Reads a schedule from a file. Every content is valid.
///
/// # Errors
///
/// Returns a message for the user if the file cannot be read.
pub fn read(path: &Path) -> Result<Schedule, String> {
    let bytes =
        fs::read(path).map_err(|error| format!("could not read {}: {error}", path.display()))?;
    Ok(Schedule::from_bytes(&bytes, usize::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scheduler::Random;
    use std::path::PathBuf;

    /// A folder for one test. It is removed at the end.
    struct Folder(PathBuf);

    impl Folder {
        fn new(name: &str) -> Folder {
            let folder = Path::new(env!("CARGO_MANIFEST_DIR"))
                .join("target/test-corpora")
                .join(name);
            let _ = fs::remove_dir_all(&folder);
            Folder(folder)
        }

        fn files(&self) -> Vec<(String, Vec<u8>)> {
            let entries = fs::read_dir(&self.0)
                .unwrap()
                .map(|entry| entry.unwrap().path());
            let file = |path: PathBuf| {
                (
                    path.file_name().unwrap().to_str().unwrap().to_owned(),
                    fs::read(path).unwrap(),
                )
            };
            let mut files: Vec<_> = entries.map(file).collect();
            files.sort();
            files
        }
    }

    impl Drop for Folder {
        fn drop(&mut self) {
            let _ = fs::remove_dir_all(&self.0);
        }
    }

    fn write_ten(folder: &Folder, seed: u64) -> Result<Written, String> {
        write(&folder.0, &mut Random::choices(), seed, 10, 60)
    }

    #[test]
    fn a_seed_gives_the_same_files() {
        let (one, other) = (Folder::new("one"), Folder::new("other"));
        assert_eq!(
            write_ten(&one, 1),
            Ok(Written {
                new: 10,
                present: 0
            })
        );
        assert_eq!(
            write_ten(&other, 1),
            Ok(Written {
                new: 10,
                present: 0
            })
        );
        assert_eq!(one.files(), other.files());
        assert_eq!(one.files()[0].0, FIRST_NAME);
        assert!(
            one.files()
                .iter()
                .all(|(name, bytes)| bytes.len() == 120 && *name == file_name(bytes))
        );
        let path = one.0.join(&one.files()[0].0);
        assert_eq!(read(&path).unwrap().0.len(), 60);
    }

    const FIRST_NAME: &str = "033b7120fd0e38b9e1c3baecf4218f91";

    #[test]
    fn files_that_are_there_stay() {
        let folder = Folder::new("stay");
        write_ten(&folder, 1).unwrap();
        fs::write(folder.0.join("mine"), b"mine").unwrap();
        let before = folder.files();
        assert_eq!(
            write_ten(&folder, 1),
            Ok(Written {
                new: 0,
                present: 10
            })
        );
        assert_eq!(folder.files(), before);
        assert_eq!(
            write_ten(&folder, 2),
            Ok(Written {
                new: 10,
                present: 0
            })
        );
    }

    #[test]
    fn a_file_that_holds_something_else_is_refused_by_name() {
        let folder = Folder::new("refused");
        write_ten(&folder, 1).unwrap();
        let (name, _) = folder.files().swap_remove(3);
        fs::write(folder.0.join(&name), b"mine").unwrap();
        let message = write_ten(&folder, 1).unwrap_err();
        assert!(
            message.contains(&name) && message.contains("4 instead of 120 bytes"),
            "{message}"
        );
        assert_eq!(fs::read(folder.0.join(&name)).unwrap(), b"mine");
    }

    #[test]
    fn what_cannot_be_reached_is_named() {
        let folder = Folder::new("unreachable");
        assert!(
            read(&folder.0.join("none"))
                .unwrap_err()
                .contains("could not read")
        );
        fs::create_dir_all(&folder.0).unwrap();
        fs::write(folder.0.join("file"), b"").unwrap();
        let message = write(&folder.0.join("file"), &mut Random::choices(), 1, 1, 1).unwrap_err();
        assert!(
            message.starts_with("could not create the folder"),
            "{message}"
        );
    }
}
