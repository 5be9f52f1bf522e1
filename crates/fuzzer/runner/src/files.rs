//! Validates user-supplied paths before any lengthy work starts.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use crate::error::CommandError;

/// Checks that a path is a regular file. Reading a named pipe could block forever.
///
/// # Errors
///
/// Returns an error if the path does not exist or is a directory, a pipe, a socket or a device.
pub fn regular(path: &Path) -> Result<(), CommandError> {
    let shown = path.display();
    let found = fs::metadata(path).map_err(|error| CommandError::unreadable(path, error))?;

    if found.is_dir() {
        return Err(CommandError::usage(format!(
            "{shown} is a directory, expected a file"
        )));
    }
    if !found.is_file() {
        return Err(CommandError::usage(format!(
            "{shown} is a pipe, a socket or a device, expected a regular file"
        )));
    }
    Ok(())
}

/// Creates the error for a corpus or an input file that does not exist.
pub fn not_there(path: &Path) -> CommandError {
    CommandError::usage(format!("no such file or directory: {}", path.display()))
}

/// Returns whether a path names an open file descriptor, such as `/dev/stdin` or the `/dev/fd/63`
/// of `<(COMMAND)`.
pub fn is_descriptor(path: &str) -> bool {
    path == "/dev/stdin" || path.starts_with("/dev/fd/") || path.starts_with("/proc/self/fd/")
}

/// Checks that a new file can be created, by creating and removing it.
///
/// # Errors
///
/// Returns an error if the file exists or cannot be created.
pub fn creatable(path: &Path) -> io::Result<()> {
    File::create_new(path)?;
    fs::remove_file(path)
}

/// Checks up front that a directory is writable, since a run may not write to it for hours.
///
/// # Errors
///
/// Returns an error if a one-byte file cannot be written. (A full disk may still accept empty
/// files.)
pub fn writable(directory: &Path) -> io::Result<()> {
    let mut path = directory.join(format!(".modelfuzz-{}", std::process::id()));
    // An existing file of this name may belong to another process.
    while path.symlink_metadata().is_ok() {
        path.as_mut_os_string().push("-");
    }

    let written = File::create_new(&path)?.write_all(&[0]);
    fs::remove_file(&path).and(written)
}

/// Creates a directory with its parents unless it exists, and returns it.
pub(crate) fn create_directory(path: PathBuf) -> Result<PathBuf, CommandError> {
    fs::create_dir_all(&path).map_err(|error| {
        let path = path.display();
        CommandError::usage(format!("could not create the directory {path}: {error}"))
    })?;
    Ok(path)
}

/// Returns the directory that contains a file.
pub fn directory(path: &Path) -> PathBuf {
    match path.parent() {
        Some(directory) if directory != Path::new("") => directory.to_owned(),
        _ => PathBuf::from("."),
    }
}

/// Returns the name of a file without its directory.
pub fn name(path: &Path) -> String {
    path.file_name()
        .map(|name| name.to_string_lossy().into_owned())
        .unwrap_or_default()
}

/// Creates a file without a name.
pub(crate) fn temporary() -> Result<std::fs::File, CommandError> {
    tempfile::tempfile().map_err(no_temporary)
}

pub(crate) fn no_temporary(error: std::io::Error) -> CommandError {
    CommandError::usage(format!(
        "could not write a temporary file: {error}; free some space, or set TMPDIR"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_existing_directories_are_writable() {
        let parent = tempfile::tempdir().unwrap();
        let directory = parent.path().join("directory");
        assert_eq!(
            writable(&directory).unwrap_err().kind(),
            io::ErrorKind::NotFound
        );

        fs::create_dir(&directory).unwrap();
        writable(&directory).unwrap();
        assert_eq!(fs::read_dir(&directory).unwrap().count(), 0);

        assert_eq!(
            writable(Path::new("Cargo.toml")).unwrap_err().kind(),
            io::ErrorKind::NotADirectory
        );
    }

    #[test]
    fn no_file_is_left_or_overwritten() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        creatable(&path).unwrap();
        assert!(!path.exists());

        fs::write(&path, "mine").unwrap();
        assert_eq!(
            creatable(&path).unwrap_err().kind(),
            io::ErrorKind::AlreadyExists
        );
        assert_eq!(fs::read(&path).unwrap(), b"mine");
        assert_eq!(
            creatable(&path.join("below")).unwrap_err().kind(),
            io::ErrorKind::NotADirectory
        );
    }

    #[test]
    fn only_regular_files_are_accepted() {
        let message = |path: &str| regular(Path::new(path)).unwrap_err().to_string();
        assert_eq!(message("src"), "src is a directory, expected a file");
        assert!(message("/no/such/file").starts_with("could not read /no/such/file: "));
        assert!(regular(Path::new("Cargo.toml")).is_ok());
        assert!(
            is_descriptor("/dev/stdin")
                && is_descriptor("/dev/fd/63")
                && !is_descriptor("/dev/zero")
        );
    }

    #[test]
    #[cfg(unix)]
    fn devices_are_not_regular_files() {
        let message = regular(Path::new("/dev/null")).unwrap_err().to_string();
        assert_eq!(
            message,
            "/dev/null is a pipe, a socket or a device, expected a regular file"
        );
    }
}
