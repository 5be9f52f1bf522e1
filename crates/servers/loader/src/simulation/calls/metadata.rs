//! Reads and changes file metadata.
//!
//! The server owns every file on its disk and, like root, bypasses permission checks.

use super::pipes::{PipeEnd, PipeId};
use crate::disk::{Change, Disk, HOME, InodeId, PAGE};
use crate::protocol::START;
use crate::simulation::clock::{from_timespec, to_timespec};
use crate::simulation::linux::*;
use crate::simulation::open_files::Object;
use crate::simulation::outside::{Device, Source};
use crate::simulation::paths::Place;
use crate::simulation::system_files::{DISK_DEVICE, MEMORY_DEVICE, ROOT_DEVICE};
use crate::simulation::{Node, Outcome, USER, require, require_flags};

/// The fields of `struct stat` that differ between files.
struct Status {
    device: u64,
    number: u64,
    links: u64,
    mode: u32,
    owner: u32,
    size: u64,
    modified: i64,
}

impl Status {
    fn to_stat(&self) -> Stat {
        let time = to_timespec(self.modified);
        Stat {
            device: self.device,
            inode: self.number,
            links: self.links,
            mode: self.mode,
            user: self.owner,
            group: self.owner,
            size: self.size,
            block_size: PAGE,
            sectors: self.size.div_ceil(PAGE) * 8,
            accessed: time,
            modified: time,
            changed: time,
            ..Stat::default()
        }
    }
}

impl Place {
    /// Returns the inode number that the server sees.
    pub(super) fn number(&self) -> u64 {
        match self {
            Place::Disk(inode) => (*inode).into(),
            Place::Outside(entry) => entry.number,
        }
    }
}

impl Node {
    pub(super) fn newfstatat(&mut self, fd: i32, path: u64, buffer: u64, flags: u32) -> Outcome {
        require_flags(flags, AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT)?;
        if fd != AT_FDCWD && flags & AT_EMPTY_PATH != 0 && self.memory.get::<u8>(path)? == 0 {
            return self.fstat(fd, buffer);
        }

        let place = self.find_at(fd, path, flags)?;
        self.stat_place(&place, buffer)
    }

    pub(super) fn fstat(&mut self, fd: i32, buffer: u64) -> Outcome {
        let id = self.any_file(fd)?;
        let mode = match &self.files[id].object {
            Object::File(file) => return self.stat_place(&file.place.clone(), buffer),
            &Object::Pipe(PipeEnd {
                pipe: PipeId::Named(inode),
                ..
            }) => return self.stat_place(&Place::Disk(inode), buffer),
            Object::Pipe(_) | Object::Device(Device::Output) => S_IFIFO | 0o600,
            Object::Device(_) => S_IFCHR | 0o666,
            Object::Socket(_) => S_IFSOCK | 0o777,
            Object::Event(_) | Object::Timer(_) | Object::Signals(_) | Object::Epoll(_) => 0o600,
        };

        let number = id.inode();
        let status = Status {
            device: 3,
            number,
            links: 1,
            mode,
            owner: USER,
            size: 0,
            modified: START,
        };
        self.memory.put(buffer, status.to_stat())?;
        Ok(0)
    }

    fn stat_place(&mut self, place: &Place, buffer: u64) -> Outcome {
        let mut status = Status {
            device: ROOT_DEVICE,
            number: place.number(),
            links: 1,
            mode: self.mode(place),
            owner: 0,
            size: self.size(place),
            modified: START,
        };

        match place {
            Place::Outside(entry) => {
                status.modified = entry.modified;
                if let Source::Descriptor { id, .. } = entry.source {
                    (status.device, status.number) = (3, id.inode());
                }
            }
            Place::Disk(id) => {
                // Servers check whether a directory exists, but do not depend on its modification
                // time.
                if !self.is_directory(place) {
                    self.look_at(*id)?;
                }
                let inode = self.disk.inode(*id);
                status = Status {
                    device: if Disk::is_in_memory(*id) {
                        MEMORY_DEVICE
                    } else {
                        DISK_DEVICE
                    },
                    links: inode.links.into(),
                    owner: USER,
                    modified: inode.modified,
                    ..status
                };
            }
        }

        self.memory.put(buffer, status.to_stat())?;
        Ok(0)
    }

    /// Describes a half-full 64 GiB ext4 file system.
    pub(super) fn statfs(&mut self, buffer: u64) -> Outcome {
        const EXT4: u64 = 0xef53;
        const BLOCKS: u64 = (64 << 30) / PAGE;
        const INODES: u64 = 1 << 22;

        let is_full = self.require_space(HOME).is_err();
        let free_blocks = if is_full { 0 } else { BLOCKS / 2 };
        let file_system = FileSystem {
            kind: EXT4,
            block_size: PAGE,
            blocks: BLOCKS,
            free_blocks,
            available_blocks: free_blocks,
            inodes: INODES,
            free_inodes: INODES,
            max_name_length: 255,
            fragment_size: PAGE,
            ..FileSystem::default()
        };
        self.answer(buffer, file_system)
    }

    pub(super) fn faccessat(&mut self, fd: i32, path: u64, rights: u32, flags: u32) -> Outcome {
        require_flags(rights, R_OK | W_OK | X_OK)?;
        let place = self.find_at(fd, path, flags)?;

        let is_writable = match &place {
            Place::Disk(_) => true,
            Place::Outside(entry) => {
                matches!(entry.source, Source::Device(_) | Source::Descriptor { .. })
            }
        };
        let is_executable = self.is_directory(&place) || self.mode(&place) & 0o111 != 0;
        require(is_writable || rights & W_OK == 0, EACCES)?;
        require(is_executable || rights & X_OK == 0, EACCES)?;
        Ok(0)
    }

    /// Returns the inode for a path or, if there is no path, for the file descriptor. Returns
    /// `None` for an object without metadata, such as a socket.
    fn changed_inode(
        &mut self,
        fd: i32,
        path: Option<u64>,
        flags: u32,
    ) -> Outcome<Option<InodeId>> {
        let place = match path {
            Some(path) => Some(self.find_at(fd, path, flags)?),
            None => self.file(fd).and_then(|_| self.place_of(fd))?,
        };
        let Some(place) = place else {
            return Ok(None);
        };

        let inode = self.inode_to_change(&place)?;
        self.require_resumed()?;
        self.update_disk_time();
        Ok(Some(inode))
    }

    pub(super) fn fchmodat(&mut self, fd: i32, path: Option<u64>, mode: u32) -> Outcome {
        if let Some(inode) = self.changed_inode(fd, path, 0)? {
            self.disk.change(Change::SetMode {
                inode,
                mode: mode & 0o7777,
            });
        }
        Ok(0)
    }

    /// Accepts and ignores the new owner, because the node has only one user.
    pub(super) fn fchownat(&mut self, fd: i32, path: Option<u64>, flags: u32) -> Outcome {
        self.changed_inode(fd, path, flags).map(|_| 0)
    }

    pub(super) fn utimes(&mut self, fd: i32, path: u64, times: u64) -> Outcome {
        let times = self.memory.get_optional::<[Timeval; 2]>(times)?;
        let time = times.map(|[_, modified]| modified.to_timespec());
        self.set_modified(fd, path, time, 0)
    }

    pub(super) fn utimensat(&mut self, fd: i32, path: u64, times: u64, flags: u32) -> Outcome {
        let times = self.memory.get_optional::<[Timespec; 2]>(times)?;
        self.set_modified(fd, path, times.map(|[_, modified]| modified), flags)
    }

    /// Sets a file's only timestamp, by default to the current time.
    fn set_modified(&mut self, fd: i32, path: u64, time: Option<Timespec>, flags: u32) -> Outcome {
        let inode = self.changed_inode(fd, Some(path).filter(|&path| path != 0), flags)?;
        let time = match time {
            Some(time) if time.nanoseconds == UTIME_OMIT.into() => return Ok(0),
            Some(time) if time.nanoseconds != UTIME_NOW.into() => from_timespec(time)?,
            _ => self.clock.wall(),
        };

        if let Some(inode) = inode {
            self.disk.change(Change::SetTime { inode, time });
        }
        Ok(0)
    }
}
