//! Writes the files of a new target without overwriting any file.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use modelfuzz_cli::{self as files, CommandError};

/// The paths of all written files, in order.
pub type Written = Vec<PathBuf>;

/// Checks that none of the files and folders exist.
///
/// # Errors
///
/// Returns an error that names the first existing path.
pub fn check_new(files: &[(PathBuf, String)], folder: &Path) -> Result<(), CommandError> {
    let all = [folder]
        .into_iter()
        .chain(files.iter().map(|(path, _)| path.as_path()));
    for path in all {
        if path.symlink_metadata().is_ok() {
            let path = path.display();
            return Err(CommandError::usage(format!(
                "{path} already exists\nhelp: choose another name for the target"
            )));
        }
    }
    Ok(())
}

/// Creates a file and its folders.
///
/// # Errors
///
/// Returns an error if the file exists or cannot be written.
pub fn create(path: &Path, text: &str, written: &mut Written) -> Result<(), CommandError> {
    let folder = path.parent().map_or(Ok(()), fs::create_dir_all);
    let result = folder.and_then(|()| files::create(path, text.as_bytes()));
    result.map_err(|error| write_error(path, &error, written))?;
    written.push(path.to_owned());
    Ok(())
}

/// Creates a file unless it exists.
///
/// # Errors
///
/// Returns an error if the file cannot be written.
pub fn create_if_missing(
    path: &Path,
    text: &str,
    written: &mut Written,
) -> Result<(), CommandError> {
    if path.symlink_metadata().is_ok() {
        Ok(())
    } else {
        create(path, text, written)
    }
}

/// Locks a project until the result is dropped, so that two processes do not change the manifest at the same time.
///
/// Returns `None` if the system cannot lock folders.
pub fn lock(root: &Path) -> Option<File> {
    let folder = File::open(root).ok()?;
    folder.lock().ok()?;
    Some(folder)
}

/// A changed manifest. The text is in a temporary file until [`ManifestUpdate::finish`] replaces the old manifest.
///
/// The new manifest has the permissions of the old one, and links to the manifest stay links.
#[derive(Debug)]
pub struct ManifestUpdate<'a> {
    path: &'a Path,
    text: &'a str,
    /// The paths of the old manifest and of the temporary file. `None` if there is no old manifest.
    replaced: Option<(PathBuf, PathBuf)>,
}

impl<'a> ManifestUpdate<'a> {
    /// Writes the temporary file.
    ///
    /// # Errors
    ///
    /// Returns an error if the folder is not writable.
    pub fn begin(path: &'a Path, text: &'a str) -> Result<ManifestUpdate<'a>, CommandError> {
        let replaced = path
            .exists()
            .then(|| write_temporary(path, text))
            .transpose();
        let replaced = replaced.map_err(|error| write_error(path, &error, &[]))?;
        Ok(ManifestUpdate {
            path,
            text,
            replaced,
        })
    }

    /// Replaces the old manifest.
    ///
    /// # Errors
    ///
    /// Returns an error if the manifest cannot be written. The old manifest does not change then.
    pub fn finish(mut self, written: &mut Written) -> Result<(), CommandError> {
        let Some((old, temporary)) = self.replaced.take() else {
            return create(self.path, self.text, written);
        };
        let renamed =
            fs::rename(&temporary, old).inspect_err(|_| drop(fs::remove_file(&temporary)));
        renamed.map_err(|error| write_error(self.path, &error, written))?;
        written.push(self.path.to_owned());
        Ok(())
    }
}

impl Drop for ManifestUpdate<'_> {
    /// Removes the temporary file if an error prevented the update.
    fn drop(&mut self) {
        if let Some((_, temporary)) = &self.replaced {
            let _ = fs::remove_file(temporary);
        }
    }
}

fn write_temporary(path: &Path, text: &str) -> io::Result<(PathBuf, PathBuf)> {
    let old = fs::canonicalize(path)?;
    // The process ID avoids a collision with the file of a process that was killed.
    let temporary = old.with_extension(format!("toml.{}", std::process::id()));
    files::create(&temporary, text.as_bytes())?;
    let copied =
        fs::metadata(&old).and_then(|old| fs::set_permissions(&temporary, old.permissions()));
    copied.inspect_err(|_| drop(fs::remove_file(&temporary)))?;
    Ok((old, temporary))
}

/// Checks that a manifest can be changed, if it exists.
///
/// # Errors
///
/// Returns an error if the manifest is read-only or a broken link.
pub fn check_writable(path: &Path) -> Result<(), CommandError> {
    if path.symlink_metadata().is_err() {
        return Ok(());
    }
    let shown = path.display();
    let found = fs::metadata(path)
        .map_err(|error| CommandError::usage(format!("could not read {shown}: {error}")))?;
    match found.permissions().readonly() {
        true => Err(CommandError::usage(format!(
            "could not write {shown}: the file is read-only"
        ))),
        false => Ok(()),
    }
}

fn write_error(path: &Path, error: &io::Error, written: &[PathBuf]) -> CommandError {
    let written: Vec<String> = written
        .iter()
        .map(|path| path.display().to_string())
        .collect();
    let note = match written.is_empty() {
        true => String::new(),
        false => format!(
            "\nnote: these files were already written: {}",
            written.join(", ")
        ),
    };
    CommandError::usage(format!("could not write {}: {error}{note}", path.display()))
}
