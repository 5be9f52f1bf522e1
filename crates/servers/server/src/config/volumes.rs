//! Volumes: the parts of a node's disk that a server sees outside its data directory.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs;
use std::io;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};

use modelfuzz_image::Image;
use modelfuzz_loader::disk::{Disk, HOME, InodeId, Kind, Name, ROOTS};

use super::{ClusterFile, Role};
use crate::process::launch::Stage;

/// The directories that the loader simulates, so that they cannot be volumes.
const SIMULATED: [&str; 3] = ["/dev", "/proc", "/sys"];

/// The links that the loader adds to every root, with their targets.
const LINKS: [(&str, &str); 3] = [
    ("/var/lock", "/run/lock"),
    ("/var/run", "/run"),
    ("/var/tmp", "/tmp"),
];

/// The maximum size of an image's files in all volumes, in bytes. A disk is kept in memory.
const MAX_SIZE: u64 = 1 << 30;

/// The volumes of one node.
pub(crate) struct Volumes<'a> {
    image: Option<&'a Image>,
    /// The absolute paths, without symbolic links. None lies below another.
    paths: Vec<PathBuf>,
    /// The paths that are directories, whatever `server.files` copies.
    directories: BTreeSet<PathBuf>,
}

impl Volumes<'_> {
    /// Collects the volumes of the images and of the cluster file. An absolute destination in
    /// `server.files` is a volume as well, like a bind mount.
    pub(crate) fn of<'a>(file: &'a ClusterFile, role: &Role) -> Result<Volumes<'a>, String> {
        let mut volumes = Volumes {
            image: file.image(role, Stage::Normal),
            paths: Vec::new(),
            directories: BTreeSet::new(),
        };

        let mut declared = Vec::from_iter(&role.server.volumes);
        for image in [volumes.image, file.image(role, Stage::Upgraded)] {
            declared.extend(image.into_iter().flat_map(|image| &image.config.volumes));
        }
        volumes.directories = declared.iter().map(|path| volumes.resolve(path)).collect();

        let mut all = volumes.directories.clone();
        for path in role.server.files.keys().filter(|it| it.starts_with('/')) {
            let resolved = volumes.resolve(path);
            if is_in_memory(&resolved) {
                let message = "every crash would delete a file in this directory";
                let key = file.key_of(role, &format!("files.{path}"));
                return Err(file.source.error(&key, message));
            }
            all.insert(resolved);
        }

        // Parents sort before their children.
        for path in all {
            if root_of(&path).is_some() || volumes.containing(&path).is_some() {
                continue;
            }
            if path.parent().is_none() || SIMULATED.iter().any(|it| path.starts_with(it)) {
                return Err(format!("{path:?} cannot be a volume"));
            }
            volumes.paths.push(path);
        }
        Ok(volumes)
    }

    fn resolve(&self, path: &str) -> PathBuf {
        let mut normalized = PathBuf::from("/");
        for part in Path::new(path).components() {
            match part {
                Component::ParentDir => _ = normalized.pop(),
                part => normalized.push(part),
            }
        }

        let mut path = normalized.components().collect::<PathBuf>();
        for (link, target) in LINKS {
            if let Ok(rest) = path.strip_prefix(link) {
                path = Path::new(target).join(rest);
            }
        }

        match self.image {
            Some(image) if root_of(&path).is_none() => image.resolve(&path).unwrap_or(path),
            _ => path,
        }
    }

    fn containing(&self, path: &Path) -> Option<&PathBuf> {
        self.paths.iter().find(|volume| path.starts_with(volume))
    }

    /// Returns the directory of the disk from which a destination starts, and the names from there.
    pub(crate) fn locate(&self, destination: &str) -> (InodeId, Vec<String>) {
        let path = self.resolve(&Path::new(super::HOME).join(destination).to_string_lossy());
        self.locate_resolved(&path)
    }

    fn locate_resolved(&self, path: &Path) -> (InodeId, Vec<String>) {
        let text = |part: &Path| part.to_string_lossy().into_owned();
        let (inode, base, mut names) = match (root_of(path), self.containing(path)) {
            (Some((base, inode)), _) => (inode, base, Vec::new()),
            (None, Some(volume)) => (HOME, volume.as_path(), vec![text(volume)]),
            (None, None) => panic!("every destination is in a volume"),
        };

        let rest = path.strip_prefix(base).expect("the path starts there");
        names.extend(rest.iter().map(|name| text(name.as_ref())));
        (inode, names)
    }

    /// Lists the declared directories in `/run`, relative to it.
    pub(crate) fn run_directories(&self) -> Vec<String> {
        let paths = self.directories.iter();
        let paths = paths.filter_map(|path| path.strip_prefix("/run").ok()?.to_str());
        paths
            .filter(|path| !path.is_empty())
            .map(str::to_owned)
            .collect()
    }

    /// Adds the volumes to a disk, with the files that the image has there.
    pub(crate) fn create(&self, disk: &mut Disk) -> Result<(), String> {
        let mut remaining = MAX_SIZE;

        // Like a bind mount, a destination in `server.files` hides the image's files.
        for path in self
            .paths
            .iter()
            .filter(|it| self.directories.contains(*it))
        {
            if let Some(source) = self.image.and_then(|image| image.host_path(path)) {
                let name = Name {
                    directory: HOME,
                    text: path.as_os_str().as_bytes().to_vec(),
                };
                copy(&source, name, disk, &mut remaining)
                    .map_err(|error| format!("could not copy {path:?} from the image: {error}"))?;
            }
        }

        for path in self.directories.iter().filter(|path| !is_in_memory(path)) {
            let (root, names) = self.locate_resolved(path);
            disk.create_directories(root, names.iter().map(String::as_str), 0o755)
                .ok_or_else(|| format!("the volume {path:?} is a file in the image"))?;
        }
        Ok(())
    }
}

/// Returns the writable directory that every node has and that contains this path.
fn root_of(path: &Path) -> Option<(&'static Path, InodeId)> {
    let mut roots = ROOTS.iter();
    roots.find_map(|&(root, inode)| {
        let root = Path::new(OsStr::from_bytes(root));
        path.starts_with(root).then_some((root, inode))
    })
}

fn is_in_memory(path: &Path) -> bool {
    root_of(path).is_some_and(|(_, inode)| Disk::is_in_memory(inode))
}

/// Copies a tree from an image. Symbolic links stay links, because they may point at the host.
fn copy(source: &Path, name: Name, disk: &mut Disk, remaining: &mut u64) -> io::Result<()> {
    let metadata = source.symlink_metadata()?;
    let mode = metadata.mode() & 0o777;

    if metadata.is_symlink() {
        let target = fs::read_link(source)?.into_os_string().into_vec();
        disk.create(Some(name), Kind::Link { target }, mode);
    } else if metadata.is_file() {
        *remaining = remaining.checked_sub(metadata.len()).ok_or_else(|| {
            io::Error::other(format!("the volumes exceed {} GiB", MAX_SIZE >> 30))
        })?;
        let inode = disk.create(Some(name), Kind::file(), mode);
        disk.write(inode, 0, &fs::read(source)?);
    } else if metadata.is_dir() {
        let kind = Kind::directory(name.directory);
        let directory = disk.create(Some(name), kind, mode);

        // The order decides the numbers of the inodes.
        let mut children = BTreeSet::new();
        for entry in fs::read_dir(source)? {
            children.insert(entry?.file_name());
        }
        for child in children {
            let path = source.join(&child);
            let text = child.into_vec();
            copy(&path, Name { directory, text }, disk, remaining)?;
        }
    }
    Ok(())
}

/// Returns the volume that would allow a change to this path, which ends in `/` for a new directory.
/// There is none for a file in the root directory.
pub(crate) fn directory_of(path: &str) -> Option<&str> {
    // A volume for one of these would be large.
    const SHARED: [&str; 6] = ["", "/opt", "/usr", "/usr/local", "/var", "/var/lib"];

    let new_directory = path.strip_suffix('/');
    let (parent, _) = new_directory.unwrap_or(path).rsplit_once('/')?;
    match new_directory {
        Some(directory) if SHARED.contains(&parent) => Some(directory),
        _ => Some(parent).filter(|parent| !parent.is_empty()),
    }
}
