//! Lists, creates, renames and removes directory entries.

use alloc::vec;
use alloc::vec::Vec;

use crate::disk::{Change, Disk, InodeId, Kind, Name};
use crate::simulation::linux::*;
use crate::simulation::machine::plain::Plain;
use crate::simulation::open_files::Object;
use crate::simulation::outside::Source;
use crate::simulation::paths::{Lookup, Place, join};
use crate::simulation::{Node, Outcome, require, require_flags};

/// An entry in a directory listing.
pub(super) struct Listed {
    name: Vec<u8>,
    number: u64,
    mode: u32,
}

impl Node {
    /// Looks up a path read from server memory. `flags` are as for `fstatat`.
    pub(super) fn find_at(&mut self, fd: i32, path: u64, flags: u32) -> Outcome<Place> {
        let mut path = self.memory.string(path)?;
        if path.is_empty() && flags & AT_EMPTY_PATH != 0 {
            if fd != AT_FDCWD {
                return Ok(self.place_of(fd)?.ok_or(EINVAL)?);
            }
            path.push(b'.');
        }
        self.find(fd, &path, flags & AT_SYMLINK_NOFOLLOW == 0)
    }

    /// Resolves a path read from server memory, without following a trailing symbolic link.
    fn resolve_at(&mut self, fd: i32, path: u64) -> Outcome<Lookup> {
        let path = self.memory.string(path)?;
        self.resolve(fd, &path, false)
    }

    /// Returns the directory entry for a file that is about to be created.
    pub(super) fn new_name(&mut self, lookup: &Lookup, is_directory: bool) -> Outcome<Name> {
        require(lookup.place.is_none(), EEXIST)?;
        require(is_directory || !lookup.has_slash, ENOENT)?;

        // The slash tells the user that this directory can be a volume of its own.
        if is_directory && let Place::Outside(parent) = &lookup.directory {
            let path = join(&join(&parent.path, &lookup.name), b"");
            return Err(self.refuse_change(&path));
        }
        self.name_to_change(lookup)
    }

    /// Lists a directory, sorted by name.
    pub(super) fn getdents64(&mut self, fd: i32, buffer: u64, capacity: u64) -> Outcome {
        let id = self.file(fd)?;
        let Object::File(file) = &self.files[id].object else {
            return Err(ENOTDIR.into());
        };
        if file.listing.is_none() {
            let listing = self.list(&file.place.clone())?;
            self.file_mut(id).listing = Some(listing);
        }

        let file = self.file_mut(id);
        let mut bytes = Vec::new();
        for entry in file.listing.iter().flatten().skip(file.position as usize) {
            let length = (DirectoryEntry::NAME_OFFSET + entry.name.len() + 1).next_multiple_of(8);
            let end = bytes.len() + length;
            if end as u64 > capacity {
                require(!bytes.is_empty(), EINVAL)?;
                break;
            }

            file.position += 1;
            let header = DirectoryEntry {
                inode: entry.number,
                next_position: file.position,
                length: length as u16,
                kind: (entry.mode >> 12) as u8,
                ..DirectoryEntry::default()
            };
            bytes.extend(&header.as_bytes()[..DirectoryEntry::NAME_OFFSET]);
            bytes.extend(&entry.name);
            bytes.resize(end, 0);
        }
        self.scatter(&[Buffer::new(buffer, capacity)], &bytes)
    }

    fn list(&mut self, directory: &Place) -> Outcome<Vec<Listed>> {
        require(self.is_directory(directory), ENOTDIR)?;
        let mut places = vec![
            (b".".to_vec(), directory.clone()),
            (b"..".to_vec(), directory.clone()),
        ];

        match directory {
            Place::Disk(inode) => {
                self.look_at(*inode)?;
                require(self.disk.inode(*inode).links > 0, ENOENT)?;
                places[1].1 = Place::Disk(self.parent(*inode));
                for (name, child) in self.disk.entries(*inode).into_iter().flatten() {
                    if !Disk::is_volume(name) {
                        places.push((name.clone(), Place::Disk(*child)));
                    }
                }
            }
            Place::Outside(entry) => places.extend(self.list_outside(entry)?),
        }

        let describe = |(name, place): (Vec<u8>, Place)| Listed {
            name,
            number: place.number(),
            mode: self.mode(&place),
        };
        Ok(places.into_iter().map(describe).collect())
    }

    pub(super) fn getcwd(&mut self, buffer: u64, capacity: u64) -> Outcome {
        let mut path = self.path_of(&self.process().directory)?;
        path.push(0);
        require(path.len() as u64 <= capacity, ERANGE)?;
        self.scatter(&[Buffer::new(buffer, capacity)], &path)
    }

    pub(super) fn chdir(&mut self, path: u64) -> Outcome {
        let place = self.find_at(AT_FDCWD, path, 0)?;
        self.enter_directory(place)
    }

    pub(super) fn fchdir(&mut self, fd: i32) -> Outcome {
        let place = self.place_of(fd)?.ok_or(ENOTDIR)?;
        self.enter_directory(place)
    }

    pub(in crate::simulation) fn enter_directory(&mut self, place: Place) -> Outcome {
        require(self.is_directory(&place), ENOTDIR)?;
        self.process_mut().directory = place;
        Ok(0)
    }

    pub(super) fn mkdirat(&mut self, fd: i32, path: u64, mode: u32) -> Outcome {
        let lookup = self.resolve_at(fd, path)?;
        let name = self.new_name(&lookup, true)?;
        self.begin_disk_write(name.directory)?;

        let kind = Kind::directory(name.directory);
        self.disk
            .create(Some(name), kind, mode & 0o1777 & !self.process().umask);
        Ok(0)
    }

    pub(super) fn mknodat(&mut self, fd: i32, path: u64, mode: u32) -> Outcome {
        let kind = match mode & S_IFMT {
            0 | S_IFREG => Kind::file(),
            S_IFIFO => Kind::Pipe,
            S_IFSOCK => Kind::Socket,
            _ => return Err(EPERM.into()),
        };
        let lookup = self.resolve_at(fd, path)?;
        let name = self.new_name(&lookup, false)?;
        self.begin_disk_write(name.directory)?;

        self.disk
            .create(Some(name), kind, mode & 0o7777 & !self.process().umask);
        Ok(0)
    }

    pub(super) fn symlinkat(&mut self, target: u64, fd: i32, path: u64) -> Outcome {
        let target = self.memory.string(target)?;
        require(!target.is_empty(), ENOENT)?;
        let lookup = self.resolve_at(fd, path)?;
        let name = self.new_name(&lookup, false)?;
        self.begin_disk_write(name.directory)?;

        self.disk.create(Some(name), Kind::Link { target }, 0o777);
        Ok(0)
    }

    pub(super) fn readlinkat(&mut self, fd: i32, path: u64, buffer: u64, capacity: i32) -> Outcome {
        require(capacity > 0, EINVAL)?;
        let place = self.find_at(fd, path, AT_SYMLINK_NOFOLLOW)?;
        let target = if let Place::Outside(entry) = &place
            && let Source::Descriptor { text, .. } = &entry.source
        {
            text.clone().into_bytes()
        } else {
            self.link_target(&place).ok_or(EINVAL)?
        };
        self.scatter(&[Buffer::new(buffer, capacity as u64)], &target)
    }

    pub(super) fn linkat(
        &mut self,
        from_fd: i32,
        from: u64,
        to_fd: i32,
        to: u64,
        flags: u32,
    ) -> Outcome {
        require_flags(flags, AT_SYMLINK_FOLLOW | AT_EMPTY_PATH)?;
        let follows = if flags & AT_SYMLINK_FOLLOW == 0 {
            AT_SYMLINK_NOFOLLOW
        } else {
            0
        };
        let place = self.find_at(from_fd, from, follows | flags & AT_EMPTY_PATH)?;
        let lookup = self.resolve_at(to_fd, to)?;
        let name = self.new_name(&lookup, false)?;

        let Place::Disk(inode) = place else {
            return Err(EXDEV.into());
        };
        require_same_device(inode, name.directory)?;
        require(!self.is_directory(&place), EPERM)?;

        self.begin_disk_operation(name.directory)?;
        self.disk.change(Change::Link { inode, name });
        Ok(0)
    }

    pub(super) fn unlinkat(&mut self, fd: i32, path: u64, flags: u32) -> Outcome {
        require_flags(flags, AT_REMOVEDIR)?;
        let lookup = self.resolve_at(fd, path)?;
        let place = lookup.place.as_ref().ok_or(ENOENT)?;

        if flags == AT_REMOVEDIR {
            require(lookup.name != b".", EINVAL)?;
            require(self.is_directory(place), ENOTDIR)?;
            require(!lookup.is_dot(), ENOTEMPTY)?;
        } else {
            require(!self.is_directory(place), EISDIR)?;
            require(!lookup.has_slash, ENOTDIR)?;
        }

        let name = self.name_to_change(&lookup)?;
        self.require_resumed()?;
        self.require_empty(place)?;

        self.begin_disk_operation(name.directory)?;
        self.disk.change(Change::Remove { name });
        Ok(0)
    }

    pub(super) fn renameat2(
        &mut self,
        from_fd: i32,
        from: u64,
        to_fd: i32,
        to: u64,
        flags: u32,
    ) -> Outcome {
        require(
            matches!(flags, 0 | RENAME_NOREPLACE | RENAME_EXCHANGE),
            EINVAL,
        )?;
        let exchanges = flags == RENAME_EXCHANGE;
        let old = self.resolve_at(from_fd, from)?;
        let new = self.resolve_at(to_fd, to)?;

        require(!old.is_dot(), EBUSY)?;
        require(
            !new.is_dot(),
            if flags == RENAME_NOREPLACE {
                EEXIST
            } else {
                EBUSY
            },
        )?;
        let moved = old.place.as_ref().ok_or(ENOENT)?;
        require(flags != RENAME_NOREPLACE || new.place.is_none(), EEXIST)?;
        require(!exchanges || new.place.is_some(), ENOENT)?;

        let from = self.name_to_change(&old)?;
        let to = self.name_to_change(&new)?;
        require_same_device(from.directory, to.directory)?;

        let is_directory = self.is_directory(moved);
        let new_is_directory = if exchanges {
            new.place
                .as_ref()
                .is_some_and(|place| self.is_directory(place))
        } else {
            is_directory
        };
        require(
            (is_directory || !old.has_slash) && (new_is_directory || !new.has_slash),
            ENOTDIR,
        )?;

        self.require_resumed()?;
        require(!self.contains(moved, to.directory), EINVAL)?;

        if let Some(replaced) = &new.place {
            require(
                !self.contains(replaced, from.directory),
                if exchanges { EINVAL } else { ENOTEMPTY },
            )?;
            if replaced == moved {
                return Ok(0);
            }
            if !exchanges {
                require(
                    self.is_directory(replaced) == is_directory,
                    if is_directory { ENOTDIR } else { EISDIR },
                )?;
                self.require_empty(replaced)?;
            }
        }

        self.begin_disk_operation(to.directory)?;
        self.disk.change(Change::Rename {
            from,
            to,
            exchanges,
        });
        Ok(0)
    }

    /// Fails if `place` is a non-empty directory.
    fn require_empty(&self, place: &Place) -> Outcome<()> {
        let Place::Disk(inode) = place else {
            return Ok(());
        };
        require(
            self.disk
                .entries(*inode)
                .is_none_or(|entries| entries.is_empty()),
            ENOTEMPTY,
        )
    }

    /// Returns whether `place` is the given directory or one of its ancestors.
    fn contains(&self, place: &Place, mut directory: InodeId) -> bool {
        while *place != Place::Disk(directory) {
            if self.parent(directory) == directory {
                return false;
            }
            directory = self.parent(directory);
        }
        true
    }
}

/// Fails if one inode is in memory and the other is on disk.
fn require_same_device(first: InodeId, second: InodeId) -> Outcome<()> {
    require(
        Disk::is_in_memory(first) == Disk::is_in_memory(second),
        EXDEV,
    )
}
