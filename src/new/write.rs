//! Writes the files of a new target.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use modelfuzz_runner::CommandError;
use tempfile::NamedTempFile;

/// The paths of all written files, in order.
pub type Written = Vec<PathBuf>;

/// Creates a file and its parent directories.
///
/// # Errors
///
/// Returns an error if the file exists or cannot be written.
pub fn create(path: &Path, text: &str, written: &mut Written) -> Result<(), CommandError> {
    let directory = path.parent().expect("a file is in a directory");
    fs::create_dir_all(directory)
        .and_then(|()| modelfuzz_report::create(path, text.as_bytes()))
        .map_err(|error| write_error(path, &error, written))?;

    written.push(path.to_owned());
    Ok(())
}

/// Locks a project until the result is dropped, so that two processes do not change the manifest at
/// the same time.
///
/// Returns `None` if the system cannot lock directories.
pub fn lock(root: &Path) -> Option<File> {
    let directory = File::open(root).ok()?;
    directory.lock().ok()?;
    Some(directory)
}

/// A file's new contents, staged in a temporary file until [`Replacement::finish`] is called.
///
/// The file's permissions and any symlinks to it are preserved.
#[derive(Debug)]
pub struct Replacement<'a> {
    path: &'a Path,
    text: &'a str,
    /// The real path of the old file, and the temporary file. `None` if the file is new.
    replaced: Option<(PathBuf, NamedTempFile)>,
}

impl<'a> Replacement<'a> {
    /// Writes the temporary file.
    ///
    /// # Errors
    ///
    /// Returns an error if the directory is not writable.
    pub fn begin(path: &'a Path, text: &'a str) -> Result<Replacement<'a>, CommandError> {
        let replaced = if path.exists() {
            Some(write_temporary(path, text).map_err(|error| write_error(path, &error, &[]))?)
        } else {
            None
        };

        Ok(Replacement {
            path,
            text,
            replaced,
        })
    }

    /// Replaces the old file.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written, leaving the old file unchanged.
    pub fn finish(self, written: &mut Written) -> Result<(), CommandError> {
        let Some((old, temporary)) = self.replaced else {
            return create(self.path, self.text, written);
        };

        temporary
            .persist(old)
            .map_err(|failure| write_error(self.path, &failure.error, written))?;
        written.push(self.path.to_owned());
        Ok(())
    }
}

/// Stages new contents in a temporary file. Returns the old file's canonical path and the temporary
/// file.
fn write_temporary(path: &Path, text: &str) -> io::Result<(PathBuf, NamedTempFile)> {
    // A file can only be renamed within its file system, so it is created next to the old file.
    let old = fs::canonicalize(path)?;
    let mut temporary = NamedTempFile::new_in(old.parent().expect("a file is in a directory"))?;

    temporary.write_all(text.as_bytes())?;
    temporary.as_file().sync_all()?;
    fs::set_permissions(&temporary, fs::metadata(&old)?.permissions())?;
    Ok((old, temporary))
}

/// Checks that a file can be changed, if it exists.
///
/// # Errors
///
/// Returns an error if the file is read-only or a broken symlink.
pub fn check_writable(path: &Path) -> Result<(), CommandError> {
    if path.symlink_metadata().is_err() {
        return Ok(());
    }

    let metadata = fs::metadata(path).map_err(|error| CommandError::unreadable(path, error))?;
    if metadata.permissions().readonly() {
        let message = format!("could not write {}: the file is read-only", path.display());
        return Err(CommandError::usage(message));
    }
    Ok(())
}

fn write_error(path: &Path, error: &io::Error, written: &[PathBuf]) -> CommandError {
    let mut message = format!("could not write {}: {error}", path.display());
    if !written.is_empty() {
        let paths: Vec<_> = written.iter().map(|path| path.to_string_lossy()).collect();
        message += "\nnote: these files were already written: ";
        message += &paths.join(", ");
    }
    CommandError::usage(message)
}
