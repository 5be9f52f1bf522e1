//! Writes messages and new files.

use std::fmt::Display;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

use modelfuzz_tla::hash::stable128;

/// Returns a name for a file with this content: its [`stable128`] hash as 32 hexadecimal digits.
pub fn file_name(bytes: &[u8]) -> String {
    format!("{:032x}", stable128(bytes))
}

/// Prints a string to standard error, and ignores errors.
///
/// `eprint!` would panic if the pipe is closed, as in `modelfuzz check SPEC.tla 2>&1 | head`.
pub fn print_message(text: impl Display) {
    let _ = write!(io::stderr(), "{text}");
}

/// Writes a new file, which appears whole or not at all.
///
/// # Errors
///
/// Returns an error if the file exists or cannot be written.
pub fn create(path: &Path, bytes: &[u8]) -> io::Result<()> {
    create_with(path, |file| file.write_all(bytes))
}

/// Like [`create`], for contents that a function writes.
///
/// # Errors
///
/// Fails like [`create`], or with the function's error.
pub fn create_with(path: &Path, write: impl FnOnce(&mut File) -> io::Result<()>) -> io::Result<()> {
    let is_free = || match path.symlink_metadata() {
        Ok(_) => Err(io::Error::from(io::ErrorKind::AlreadyExists)),
        Err(_) => Ok(()),
    };

    is_free()?;
    // Only a link refuses to replace a file that has appeared since, but some file systems have no links.
    with_draft(path, write, |draft| {
        fs::hard_link(draft, path).or_else(|_| is_free().and_then(|()| fs::rename(draft, path)))
    })
}

/// Writes a file that may exist. It keeps its old contents unless all of the new ones are written.
///
/// # Errors
///
/// Returns an error if the file cannot be written.
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    // A device or a link must stay what it is.
    if path.symlink_metadata().is_ok_and(|it| !it.is_file()) {
        return fs::write(path, bytes);
    }
    with_draft(
        path,
        |file| file.write_all(bytes),
        |draft| fs::rename(draft, path),
    )
}

/// Writes a hidden file beside `path`, lets `publish` give it its name, and removes it.
fn with_draft(
    path: &Path,
    write: impl FnOnce(&mut File) -> io::Result<()>,
    publish: impl FnOnce(&Path) -> io::Result<()>,
) -> io::Result<()> {
    static DRAFTS: AtomicU64 = AtomicU64::new(0);

    // Containers that share a directory may have the same process IDs.
    let (draft, mut file) = loop {
        let number = DRAFTS.fetch_add(1, Ordering::Relaxed);
        let draft = path.with_file_name(format!(".modelfuzz-{}-{number}", std::process::id()));
        match File::create_new(&draft) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            created => break (draft, created?),
        }
    };

    let result = write(&mut file).and_then(|()| publish(&draft));
    let _ = fs::remove_file(draft);
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_has_no_name_until_it_is_whole() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");

        let interrupted = create_with(&path, |file| {
            file.write_all(b"half")?;
            assert!(!path.exists());
            Err(io::ErrorKind::StorageFull.into())
        });
        assert_eq!(interrupted.unwrap_err().kind(), io::ErrorKind::StorageFull);
        assert_eq!(fs::read_dir(&directory).unwrap().count(), 0);

        create(&path, b"first").unwrap();
        assert!(create(&path, b"second").is_err());
        replace(&path, b"third").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"third");
        assert_eq!(fs::read_dir(&directory).unwrap().count(), 1);
    }
}
