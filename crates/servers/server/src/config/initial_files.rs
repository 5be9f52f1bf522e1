//! The first files of a node: its volumes, and the copies that `server.files` names.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use modelfuzz_loader::disk::{Change, Disk, Kind, Name};

use crate::config::ClusterFile;
use crate::config::roles::Machine;
use crate::config::volumes::Volumes;

/// The maximum depth of a copied directory. A link to a parent directory would never end.
const MAX_DEPTH: usize = 32;

/// A file or directory of a node.
#[derive(Debug)]
pub(crate) struct Entry {
    /// The path in the directory of the node.
    pub path: String,
    pub content: Content,
    pub is_executable: bool,
}

#[derive(Debug)]
pub(crate) enum Content {
    /// A text with placeholders.
    Text(String),
    Binary(Vec<u8>),
    Directory,
}

/// Reads the files and directories of a node. Returns a message for the user if this fails.
pub(crate) fn read(file: &ClusterFile, machine: &Machine) -> Result<Vec<Entry>, String> {
    let mut entries = Vec::new();
    for (path, source) in &machine.role.server.files {
        let source = file.host_path(source, machine.id);
        read_entry(path, &source, 0, &mut entries)?;
    }
    Ok(entries)
}

fn read_entry(
    path: &str,
    source: &Path,
    depth: usize,
    entries: &mut Vec<Entry>,
) -> Result<(), String> {
    let unreadable = |error| format!("could not read {}: {error}", source.display());
    let metadata = fs::metadata(source).map_err(unreadable)?;

    let content = if metadata.is_dir() && depth < MAX_DEPTH {
        Content::Directory
    } else if metadata.is_file() {
        match String::from_utf8(fs::read(source).map_err(unreadable)?) {
            Ok(text) if !text.contains('\0') => Content::Text(text),
            Ok(text) => Content::Binary(text.into_bytes()),
            Err(error) => Content::Binary(error.into_bytes()),
        }
    } else {
        return Err(format!(
            "could not copy {}: expected a file, or a directory with at most {MAX_DEPTH} levels",
            source.display()
        ));
    };
    entries.push(Entry {
        path: path.to_owned(),
        content,
        is_executable: metadata.mode() & 0o100 != 0,
    });

    if metadata.is_dir() {
        let children = fs::read_dir(source)
            .and_then(|list| list.map(|entry| Ok(entry?.file_name())).collect());
        let mut names: Vec<_> = children.map_err(unreadable)?;
        // The order decides the numbers of the inodes.
        names.sort();

        for name in names {
            let child = format!("{path}/{}", name.to_string_lossy());
            read_entry(&child, &source.join(name), depth + 1, entries)?;
        }
    }
    Ok(())
}

/// Returns a disk with the first files of a node.
pub(crate) fn first_disk(file: &ClusterFile, machine: &Machine, nodes: u8) -> Result<Disk, String> {
    let mut disk = Disk::default();
    let volumes = Volumes::of(file, &machine.role)?;
    volumes.create(&mut disk)?;

    for entry in read(file, machine)? {
        let conflict = || {
            format!(
                "invalid path `{}` in `server.files`: a file has the same name as a directory",
                entry.path
            )
        };
        let (root, parts) = volumes.locate(&entry.path);
        let mut parts = Vec::from_iter(parts.iter().map(String::as_str));

        let bytes = match entry.content {
            Content::Directory => {
                disk.create_directories(root, parts, 0o700)
                    .ok_or_else(conflict)?;
                continue;
            }
            Content::Text(ref text) if machine.role.server.literal_files => {
                text.clone().into_bytes()
            }
            Content::Text(ref text) => {
                let key = file.key_of(&machine.role, &format!("files.{}", entry.path));
                let filled = file.fill_copy(text, machine.id, nodes);
                filled
                    .map_err(|error| file.source.error(&key, error))?
                    .into_bytes()
            }
            Content::Binary(ref bytes) => bytes.clone(),
        };

        let text = parts.pop().ok_or_else(conflict)?.into();
        let name = Name {
            directory: disk
                .create_directories(root, parts, 0o700)
                .ok_or_else(conflict)?,
            text,
        };

        // A file can replace a file of a copied directory.
        if let Some(old) = disk.find(&name) {
            if disk.entries(old).is_some() {
                return Err(conflict());
            }
            disk.change(Change::Remove { name: name.clone() });
        }

        // Some servers refuse keys and data that other users can read.
        let inode = disk.create(
            Some(name),
            Kind::file(),
            if entry.is_executable { 0o700 } else { 0o600 },
        );
        disk.write(inode, 0, &bytes);
    }

    disk.finish_setup();
    Ok(disk)
}
