//! The format and the location of the file in which a process records its input.

mod recovery;
#[cfg(test)]
pub(super) mod tests;

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

pub use self::recovery::{input_name, kept_at, recover};
pub(crate) use recovery::last_input;

/// The directory for all recorder files. It is hidden so that libFuzzer skips it.
pub const DIRECTORY: &str = ".modelfuzz";

/// The first bytes of every file.
const MAGIC: &[u8; 16] = b"modelfuzz input\n";

/// The header length. The header holds the magic bytes and three 32-bit words: the running flag,
/// the input length and the input capacity. The input and the description follow.
pub const HEAD: usize = 28;

/// How many names to try when creating a file.
const MAX_NAMES: u32 = 100;

/// The contents of a file.
#[derive(Debug, PartialEq, Eq)]
pub struct RecorderFile {
    /// The input of the execution that is running, or was running when the process died.
    pub input: Option<Vec<u8>>,
    /// The text of a [`ReproFile`](modelfuzz_report::ReproFile) without choices.
    pub description: String,
}

impl RecorderFile {
    /// The offset of the flag that is set during an execution.
    pub const RUNNING: usize = 16;
    /// The offset of the input length.
    pub const LENGTH: usize = 20;
    const CAPACITY: usize = 24;

    /// Returns the bytes of a new file.
    fn new_bytes(capacity: u32, description: &str) -> Vec<u8> {
        let mut bytes = MAGIC.to_vec();
        // No execution is running, and the input is empty.
        bytes.extend([0; 8]);
        bytes.extend(capacity.to_ne_bytes());
        bytes.resize(HEAD + capacity as usize, 0);
        bytes.extend(description.as_bytes());
        bytes
    }

    /// Parses the bytes of a file. Returns `None` if the file is incomplete or has another format.
    pub fn parse(bytes: &[u8]) -> Option<RecorderFile> {
        if !bytes.starts_with(MAGIC) {
            return None;
        }

        let number = |at: usize| Some(u32::from_ne_bytes(*bytes.get(at..)?.first_chunk()?));
        let is_running = number(Self::RUNNING)? == 1;
        let length = number(Self::LENGTH)?;
        let capacity = number(Self::CAPACITY)?;

        let description = bytes.get(HEAD.checked_add(capacity as usize)?..)?;
        let input = bytes.get(HEAD..HEAD + length.min(capacity) as usize)?;
        let description = String::from_utf8_lossy(description).into_owned();
        Some(RecorderFile {
            input: is_running.then(|| input.to_vec()),
            description,
        })
    }
}

/// Returns the recorder directory and file name prefix for an artifact prefix.
fn location(prefix: &str) -> (PathBuf, String) {
    let (directory, start) = match prefix.rsplit_once('/') {
        Some(("", start)) => ("/", start),
        Some(parts) => parts,
        None => ("", prefix),
    };
    (
        Path::new(directory).join(DIRECTORY),
        format!("{start}running-"),
    )
}

/// Creates and locks this process's file. It is written at full size up front, in case the disk
/// fills up later.
pub fn create_file(prefix: &str, capacity: u32, description: &str) -> io::Result<(File, PathBuf)> {
    let (directory, start) = location(prefix);
    let bytes = RecorderFile::new_bytes(capacity, description);
    let mut last_error = io::Error::from(ErrorKind::AlreadyExists);

    for number in 0..MAX_NAMES {
        // Processes on different machines may have the same ID.
        let path = directory.join(format!("{start}{}-{number}", std::process::id()));
        match create_locked(&directory, &path, &bytes) {
            Ok(Some(file)) => return Ok((file, path)),
            Ok(None) => {}
            // Another process may have just removed the directory with its last file.
            Err(error)
                if matches!(error.kind(), ErrorKind::AlreadyExists | ErrorKind::NotFound) =>
            {
                last_error = error
            }
            Err(error) => return Err(error),
        }
    }
    Err(last_error)
}

/// Creates a file. Returns `None` if another process removed the file before it was locked.
fn create_locked(directory: &Path, path: &Path, bytes: &[u8]) -> io::Result<Option<File>> {
    fs::create_dir_all(directory)?;
    let mut file = File::options()
        .read(true)
        .write(true)
        .create_new(true)
        .open(path)?;

    if let Err(error) = file.lock().and_then(|()| file.write_all(bytes)) {
        remove(path);
        return Err(error);
    }

    Ok(is_at(&file, path).then_some(file))
}

/// Returns whether a path still names an open file.
fn is_at(file: &File, path: &Path) -> bool {
    let identity = |metadata: fs::Metadata| (metadata.dev(), metadata.ino());
    file.metadata().map(identity).ok() == fs::symlink_metadata(path).map(identity).ok()
}

/// Removes a file, and its directory if the directory is empty.
pub fn remove(path: &Path) {
    // The next run cleans up any leftover file. The directory remains while other processes use it.
    let _ = fs::remove_file(path);
    let _ = fs::remove_dir(path.parent().expect("the file is in a directory"));
}
