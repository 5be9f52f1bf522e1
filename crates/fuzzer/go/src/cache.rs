//! The on-disk cache of compiled programs. Entries contain machine code, so they must be private.

use std::fs::File;
use std::io::{self, Read, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;

/// Flags that guard against a symbolic link or FIFO planted in the directory by another user.
const OPEN_FLAGS: i32 = libc::O_NOFOLLOW | libc::O_NONBLOCK;

/// Locks an entry, blocking while another process holds it. Dropping the result releases the lock.
pub(crate) fn lock(entry: &Path) -> io::Result<File> {
    let file = File::options()
        .create(true)
        .append(true)
        .mode(0o600)
        .custom_flags(OPEN_FLAGS)
        .open(entry.with_extension("lock"))?;

    file.lock()?;
    Ok(file)
}

/// Reads an entry. Fails unless the file is private to this user.
pub(crate) fn read(entry: &Path) -> io::Result<Vec<u8>> {
    let mut file = File::options()
        .read(true)
        .custom_flags(OPEN_FLAGS)
        .open(entry)?;

    // Check the open file rather than the path, which may point elsewhere by now.
    let metadata = file.metadata()?;
    // SAFETY: the call has no requirements.
    let user = unsafe { libc::geteuid() };
    if !metadata.is_file() || metadata.uid() != user || metadata.mode() & 0o077 != 0 {
        return Err(io::ErrorKind::PermissionDenied.into());
    }

    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Replaces an entry atomically.
pub(crate) fn write(entry: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = tempfile::NamedTempFile::new_in(entry.with_file_name("."))?;
    file.write_all(bytes)?;
    file.as_file().sync_all()?;

    file.persist(entry)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs::{Permissions, set_permissions};
    use std::os::unix::fs::{PermissionsExt, chown, symlink};

    use super::*;

    #[test]
    fn only_private_files_of_this_user_are_read() {
        let directory = tempfile::tempdir().unwrap();
        let entry = directory.path().join("entry");
        write(&entry, b"code").unwrap();
        assert_eq!(read(&entry).unwrap(), b"code");

        let link = directory.path().join("link");
        symlink(&entry, &link).unwrap();
        assert!(read(&link).is_err());

        set_permissions(&entry, Permissions::from_mode(0o620)).unwrap();
        assert!(read(&entry).is_err());

        // Only root can change a file's owner or open another user's private files.
        write(&entry, b"code").unwrap();
        if chown(&entry, Some(54321), None).is_ok() {
            assert!(read(&entry).is_err());
        }
    }
}
