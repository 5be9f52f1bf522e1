//! Exports a node's disk to host directories.

use std::fs::{self, DirBuilder, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt, symlink};
use std::path::{Component, Path, PathBuf};

use modelfuzz_loader::disk::{Disk, HOME, InodeId, Kind, TEMPORARY};

use super::as_path;
use crate::config;

/// Writes a node's data directory to `path`, its `/tmp` to `PATH.tmp` unless that is empty, and its
/// volumes below `PATH.volumes`.
pub(crate) fn write_directories(disk: &Disk, path: &Path) -> io::Result<()> {
    write_inode(disk, HOME, path)?;
    if disk
        .entries(TEMPORARY)
        .is_some_and(|entries| !entries.is_empty())
    {
        write_inode(disk, TEMPORARY, &path.with_extension("tmp"))?;
    }

    // Creating all parents first ensures that none of them is a link from another volume.
    let mut volumes = Vec::new();
    for (name, inode) in disk.volumes() {
        let mut parts = as_path(name).components().skip(1);
        if !parts.all(|part| matches!(part, Component::Normal(_))) {
            return Err(io::Error::other("invalid path of a volume"));
        }

        let volume = volume_path(path, as_path(name));
        fs::create_dir_all(volume.parent().expect("a volume is below `path`'s parent"))?;
        volumes.push((inode, volume));
    }
    for (inode, volume) in volumes {
        write_inode(disk, inode, &volume)?;
    }
    Ok(())
}

/// Returns the path to which [`write_directories`] writes a file that the server sees at `file`.
pub(super) fn written_path(path: &Path, file: &Path) -> Option<PathBuf> {
    if let Ok(rest) = file.strip_prefix(config::HOME) {
        Some(path.join(rest))
    } else if let Ok(rest) = file.strip_prefix("/tmp") {
        Some(path.with_extension("tmp").join(rest))
    } else {
        Some(volume_path(path, file)).filter(|path| path.exists())
    }
}

fn volume_path(path: &Path, file: &Path) -> PathBuf {
    let mut volumes = path.with_extension("volumes");
    volumes.extend(file.components().skip(1));
    volumes
}

/// Creates a file, directory or link. Every call fails if its path exists, so a symlink created by
/// the server is never followed.
fn write_inode(disk: &Disk, id: InodeId, path: &Path) -> io::Result<()> {
    let inode = disk.inode(id);

    // The user must be able to read and remove everything. No program becomes set-user-ID.
    let mode = inode.mode & 0o755 | 0o600;
    match &inode.kind {
        Kind::Directory { entries, .. } => {
            DirBuilder::new().mode(mode | 0o100).create(path)?;
            for (name, child) in entries {
                if id == HOME && Disk::is_volume(name) {
                    continue;
                }

                // A server that corrupts the loader's memory can produce arbitrary names.
                let name = as_path(name).as_os_str();
                if Path::new(name).file_name() != Some(name) {
                    return Err(io::Error::other(format!("invalid file name: {name:?}")));
                }
                write_inode(disk, *child, &path.join(name))?;
            }
        }
        Kind::File { content } => {
            let file = OpenOptions::new()
                .write(true)
                .create_new(true)
                .mode(mode)
                .open(path)?;
            for (offset, bytes) in content.parts(0..content.size()) {
                file.write_all_at(bytes, offset)?;
            }
            file.set_len(content.size())?;
        }
        Kind::Link { target } => symlink(as_path(target), path)?,
        Kind::Socket | Kind::Pipe => {}
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use modelfuzz_loader::disk::Name;

    use super::*;

    #[test]
    fn a_name_cannot_lead_out_of_the_directory() {
        for text in ["../escaped", "link/escaped"] {
            let directory = tempfile::tempdir().unwrap();
            let name = |text: &str| {
                Some(Name {
                    directory: HOME,
                    text: text.into(),
                })
            };
            let mut disk = Disk::default();
            disk.create(
                name("link"),
                Kind::Link {
                    target: "..".into(),
                },
                0o777,
            );
            disk.create(name(text), Kind::file(), 0o600);

            assert!(write_directories(&disk, &directory.path().join("n1")).is_err());
            assert!(!directory.path().join("escaped").exists());
        }
    }
}
