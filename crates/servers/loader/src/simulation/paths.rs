//! Path resolution.
//!
//! `/node`, `/tmp` and the volumes are on the node's disk, and `/run` and `/dev/shm` are in its
//! memory. All other paths are [outside](super::outside).

use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;

use super::linux::*;
use super::open_files::Object;
use super::outside::{Entry, Source};
use super::{Node, Outcome, Stop, require, system_files};
use crate::disk::{HOME, InodeId, Kind, Name, ROOTS, RUN, SHARED_MEMORY, TEMPORARY};
use crate::protocol::WRITE_OUTSIDE;

/// The maximum number of symbolic links in one path.
const MAX_LINKS: u32 = 40;

const MAX_NAME: usize = 255;
const MAX_PATH: usize = 4095;

/// A file, directory or link.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Place {
    Disk(InodeId),
    Outside(Rc<Entry>),
}

/// A resolved path whose final component need not exist.
#[derive(Debug)]
pub(super) struct Lookup {
    /// The directory that contains the final component.
    pub directory: Place,
    /// The final component, or `.` for the root.
    pub name: Vec<u8>,
    pub place: Option<Place>,
    /// Whether the path has a trailing slash.
    pub has_slash: bool,
}

impl Lookup {
    /// Returns whether the final component is `.` or `..`.
    pub(super) fn is_dot(&self) -> bool {
        self.name == b"." || self.name == b".."
    }
}

/// Joins a directory path and a file name.
pub(super) fn join(directory: &[u8], name: &[u8]) -> Vec<u8> {
    [
        directory.strip_suffix(b"/").unwrap_or(directory),
        b"/",
        name,
    ]
    .concat()
}

fn parent_path(path: &[u8]) -> &[u8] {
    let slash = path.iter().rposition(|&byte| byte == b'/');
    &path[..slash.unwrap_or(0).max(1)]
}

impl Node {
    /// Looks up a path relative to a file descriptor. A trailing symbolic link is followed if
    /// `follows` is set.
    pub(super) fn find(&mut self, fd: i32, path: &[u8], follows: bool) -> Outcome<Place> {
        let lookup = self.resolve(fd, path, follows || path.ends_with(b"/"))?;
        let place = lookup.place.ok_or(ENOENT)?;
        require(!lookup.has_slash || self.is_directory(&place), ENOTDIR)?;
        Ok(place)
    }

    /// Like [`Node::find`], but the final component need not exist.
    pub(super) fn resolve(&mut self, fd: i32, path: &[u8], follows: bool) -> Outcome<Lookup> {
        require(path.len() <= MAX_PATH, ENAMETOOLONG)?;
        let start = match path.first() {
            None => return Err(ENOENT.into()),
            Some(b'/') => self.root(),
            Some(_) if fd == AT_FDCWD => self.process().directory.clone(),
            Some(_) => self.place_of(fd)?.ok_or(ENOTDIR)?,
        };
        self.walk(start, path, follows, &mut 0)
    }

    /// Returns the file that a descriptor refers to, or `None` for an object such as a socket.
    pub(super) fn place_of(&self, fd: i32) -> Outcome<Option<Place>> {
        match &self.files[self.any_file(fd)?].object {
            Object::File(file) => Ok(Some(file.place.clone())),
            _ => Ok(None),
        }
    }

    fn root(&mut self) -> Place {
        self.place_at(b"/")
            .expect("the root is readable")
            .expect("the root exists")
    }

    fn walk(
        &mut self,
        start: Place,
        path: &[u8],
        follows: bool,
        links: &mut u32,
    ) -> Outcome<Lookup> {
        let start = if path.starts_with(b"/") {
            self.root()
        } else {
            start
        };
        let has_slash = path.ends_with(b"/");
        let mut lookup = Lookup {
            directory: start.clone(),
            name: b".".to_vec(),
            place: Some(start),
            has_slash,
        };

        let mut parts = path
            .split(|&byte| byte == b'/')
            .filter(|part| !part.is_empty())
            .peekable();
        while let Some(name) = parts.next() {
            let directory = lookup.place.ok_or(ENOENT)?;
            require(self.is_directory(&directory), ENOTDIR)?;
            require(name.len() <= MAX_NAME, ENAMETOOLONG)?;
            let place = self.child(&directory, name)?;

            let target = match &place {
                Some(place) if follows || parts.peek().is_some() => self.link_target(place),
                _ => None,
            };
            if let Some(target) = target {
                *links += 1;
                require(*links <= MAX_LINKS, ELOOP)?;
                lookup = self.walk(directory, &target, true, links)?;
                lookup.has_slash |= has_slash;
            } else {
                lookup = Lookup {
                    directory,
                    name: name.to_vec(),
                    place,
                    has_slash,
                };
            }
        }
        Ok(lookup)
    }

    fn child(&mut self, directory: &Place, name: &[u8]) -> Outcome<Option<Place>> {
        match (directory, name) {
            (_, b".") => Ok(Some(directory.clone())),
            (Place::Disk(HOME | TEMPORARY | RUN), b"..") => Ok(Some(self.root())),
            (Place::Disk(SHARED_MEMORY), b"..") => self.place_at(b"/dev"),
            (Place::Disk(inode), b"..") => match self.volume_path(*inode) {
                Some(path) => self.place_at(parent_path(&path)),
                None => Ok(Some(Place::Disk(self.parent(*inode)))),
            },
            (Place::Disk(TEMPORARY), _) if self.outside.has_mount(&join(b"/tmp", name)) => {
                self.place_at(&join(b"/tmp", name))
            }
            (Place::Disk(inode), _) => {
                // As in a container, files such as `/etc/hosts` are mounted on top of a volume.
                if let Some(volume) = self.volume_path(*inode)
                    && system_files::names_in(&String::from_utf8_lossy(&volume))
                        .iter()
                        .any(|it| it.as_bytes() == name)
                {
                    return self.place_at(&join(&volume, name));
                }

                let name = Name {
                    directory: *inode,
                    text: name.to_vec(),
                };
                Ok(self.look_up(&name).map(Place::Disk))
            }
            (Place::Outside(entry), b"..") => self.place_at(parent_path(&entry.path)),
            (Place::Outside(entry), _) => self.place_at(&join(&entry.path, name)),
        }
    }

    /// Returns the path of a directory if it is a volume.
    fn volume_path(&self, directory: InodeId) -> Option<Vec<u8>> {
        let mut volumes = self.disk.volumes();
        volumes.find_map(|(path, root)| (root == directory).then(|| path.to_vec()))
    }

    /// Looks up a path that contains no symbolic links and does not descend into the disk.
    pub(super) fn place_at(&mut self, path: &[u8]) -> Outcome<Option<Place>> {
        if self.outside.has_volume(path) {
            let name = Name {
                directory: HOME,
                text: path.to_vec(),
            };
            return Ok(self.look_up(&name).map(Place::Disk));
        }

        match ROOTS.iter().find(|(root, _)| *root == path) {
            Some((_, inode)) => Ok(Some(Place::Disk(*inode))),
            None => Ok(self.outside_entry(path)?.map(Place::Outside)),
        }
    }

    /// Returns a directory's parent. The disk's root directories are their own parents.
    pub(super) fn parent(&self, directory: InodeId) -> InodeId {
        match self.disk.inode(directory).kind {
            Kind::Directory { parent, .. } => parent,
            _ => panic!("only directories have a parent"),
        }
    }

    /// Returns a symbolic link's target, or `None` for other file types.
    pub(super) fn link_target(&self, place: &Place) -> Option<Vec<u8>> {
        match place {
            Place::Disk(inode) => match &self.disk.inode(*inode).kind {
                Kind::Link { target } => Some(target.clone()),
                _ => None,
            },
            Place::Outside(entry) => match &entry.source {
                Source::Link(target) => Some(target.clone()),
                _ => None,
            },
        }
    }

    /// Returns the file type and permissions, as in `st_mode`.
    pub(super) fn mode(&self, place: &Place) -> u32 {
        match place {
            Place::Outside(entry) => entry.mode,
            Place::Disk(inode) => {
                let inode = self.disk.inode(*inode);
                let kind = match inode.kind {
                    Kind::File { .. } => S_IFREG,
                    Kind::Directory { .. } => S_IFDIR,
                    Kind::Link { .. } => S_IFLNK,
                    Kind::Socket => S_IFSOCK,
                    Kind::Pipe => S_IFIFO,
                };
                kind | inode.mode
            }
        }
    }

    pub(super) fn is_directory(&self, place: &Place) -> bool {
        self.mode(place) & S_IFMT == S_IFDIR
    }

    /// Returns an absolute path to a file. Fails if the file is unlinked.
    pub(super) fn path_of(&self, place: &Place) -> Outcome<Vec<u8>> {
        match place {
            Place::Outside(entry) => Ok(entry.path.clone()),
            Place::Disk(inode) => Ok(self.disk.path_of(*inode).ok_or(ENOENT)?),
        }
    }

    /// Returns the on-disk directory entry that a call is about to create, rename or remove.
    pub(super) fn name_to_change(&mut self, lookup: &Lookup) -> Outcome<Name> {
        match (&lookup.directory, &lookup.place) {
            (Place::Disk(directory), None | Some(Place::Disk(_))) => {
                require(self.disk.inode(*directory).links > 0, ENOENT)?;
                Ok(Name {
                    directory: *directory,
                    text: lookup.name.clone(),
                })
            }
            _ => Err(self.refuse_change(&join(&self.path_of(&lookup.directory)?, &lookup.name))),
        }
    }

    /// Returns the inode that a call is about to modify.
    pub(super) fn inode_to_change(&mut self, place: &Place) -> Outcome<InodeId> {
        match place {
            Place::Disk(inode) => Ok(*inode),
            Place::Outside(entry) => Err(self.refuse_change(&entry.path)),
        }
    }

    pub(super) fn refuse_change(&mut self, path: &[u8]) -> Stop {
        // Servers tune the kernel through these directories, and are prepared to be denied
        // permission.
        if path.starts_with(b"/proc/") || path.starts_with(b"/sys/") {
            return EACCES.into();
        }

        let path = String::from_utf8_lossy(path);
        self.unsupported(alloc::format!("{WRITE_OUTSIDE}{path}"), EACCES)
    }
}
