//! Writes messages and new files.

use std::fmt::Display;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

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

/// Writes a new file, removing it if the write does not complete.
///
/// # Errors
///
/// Returns an error if the file exists or cannot be written.
pub fn create(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let written = File::create_new(path)?.write_all(bytes);
    if written.is_err() {
        // The write error is more informative than any error from the cleanup.
        let _ = fs::remove_file(path);
    }
    written
}
