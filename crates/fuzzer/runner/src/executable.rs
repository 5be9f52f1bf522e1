//! Finds the running executable, so that it can be started again.

use std::io;
use std::path::PathBuf;

/// Returns a path that starts this very program, even if a rebuild has replaced its file.
///
/// # Errors
///
/// Fails if the operating system cannot name the executable.
pub fn this_program() -> io::Result<PathBuf> {
    let path = std::env::current_exe().map_err(|error| {
        let message = format!("could not find the current executable: {error}");
        io::Error::new(error.kind(), message)
    })?;

    // Linux appends " (deleted)" to the path of a replaced file. As long as the path is valid, it
    // is the better choice, because it gives the new process a recognisable name.
    if cfg!(target_os = "linux") && !path.exists() {
        return Ok(PathBuf::from("/proc/self/exe"));
    }
    Ok(path)
}
