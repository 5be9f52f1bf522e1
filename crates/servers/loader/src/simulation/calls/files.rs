//! Opens, reads, writes and syncs files.

use alloc::vec;
use alloc::vec::Vec;

use super::names::Listed;
use crate::disk::{Change, Disk, HOME, InodeId, Kind};
use crate::simulation::linux::*;
use crate::simulation::open_files::{FileId, Object};
use crate::simulation::outside::{Device, Source};
use crate::simulation::paths::Place;
use crate::simulation::{Node, Outcome, require};

/// The maximum file size, in bytes.
const MAX_SIZE: u64 = 1 << 44;

/// `O_LARGEFILE`, which `F_GETFL` reports for every file in a 64-bit program.
const LARGE_FILE: u32 = 0o100000;

/// An open file, directory or link.
pub(in crate::simulation) struct File {
    pub place: Place,
    /// The file offset, or the number of directory entries read so far.
    pub position: u64,
    /// The directory's entries as of the first read.
    pub(super) listing: Option<Vec<Listed>>,
}

impl Node {
    /// Returns the state of an open file that has a path.
    pub(super) fn file_mut(&mut self, id: FileId) -> &mut File {
        match &mut self.files[id].object {
            Object::File(file) => file,
            _ => panic!("the caller has checked the file type"),
        }
    }

    pub(super) fn openat(
        &mut self,
        directory: i32,
        path: u64,
        mut flags: u32,
        mode: u32,
    ) -> Outcome {
        // This call blocks only on a FIFO, which may have been unlinked in the meantime.
        if let Some(end) = self.thread().call.file {
            return self.await_other_end(end, flags);
        }

        if flags & O_PATH != 0 {
            flags &= O_PATH | O_CLOEXEC | O_DIRECTORY | O_NOFOLLOW;
        }
        let creates = flags & O_CREAT != 0;
        let must_create = creates && flags & O_EXCL != 0;
        require(!creates || flags & O_DIRECTORY == 0, EINVAL)?;

        let path = self.memory.string(path)?;
        let follows = if path.ends_with(b"/") {
            !creates
        } else {
            flags & O_NOFOLLOW == 0 && !must_create
        };
        let lookup = self.resolve(directory, &path, follows)?;
        require(!creates || !lookup.has_slash, EISDIR)?;
        let mode = mode & 0o7777 & !self.process().umask;

        let place = match &lookup.place {
            None if creates => {
                let name = self.name_to_change(&lookup)?;
                self.begin_disk_write(name.directory)?;
                Place::Disk(self.disk.create(Some(name), Kind::file(), mode))
            }
            None => return Err(ENOENT.into()),
            Some(_) if must_create => return Err(EEXIST.into()),
            Some(place) if flags & O_TMPFILE == O_TMPFILE => {
                require(flags & O_ACCMODE != O_RDONLY, EINVAL)?;
                require(self.is_directory(place), ENOTDIR)?;
                let directory = self.inode_to_change(place)?;
                self.begin_disk_write(directory)?;
                if Disk::is_in_memory(directory) {
                    Place::Disk(self.disk.create_in_memory(mode))
                } else {
                    Place::Disk(self.disk.create(None, Kind::file(), mode))
                }
            }
            Some(place) => {
                let wants_directory = lookup.has_slash || flags & O_DIRECTORY != 0;
                require(!wants_directory || self.is_directory(place), ENOTDIR)?;

                if let Place::Outside(entry) = place {
                    match entry.source {
                        Source::Device(device) => {
                            return self.add_file(Object::Device(device), flags);
                        }
                        Source::Descriptor { id, .. } => {
                            self.files.hold(id);
                            return self.add_descriptor(id, 0, flags & O_CLOEXEC != 0);
                        }
                        _ => {}
                    }
                }
                self.open_existing(place, flags)?;
                place.clone()
            }
        };

        flags &= !(O_CREAT | O_EXCL | O_TRUNC | O_NOCTTY);
        if flags & O_PATH == 0 {
            flags |= LARGE_FILE;
            if let Place::Disk(inode) = place
                && self.mode(&place) & S_IFMT == S_IFIFO
            {
                return self.open_fifo(inode, flags);
            }
        }
        self.add_file(
            Object::File(File {
                place,
                position: 0,
                listing: None,
            }),
            flags,
        )
    }

    /// Checks that a file can be opened with `flags`, and truncates it if requested.
    fn open_existing(&mut self, place: &Place, flags: u32) -> Outcome<()> {
        let changes = flags & (O_ACCMODE | O_TRUNC) != 0;
        match self.mode(place) & S_IFMT {
            _ if flags & O_PATH != 0 => Ok(()),
            S_IFIFO => Ok(()),
            S_IFLNK => Err(ELOOP.into()),
            S_IFSOCK => Err(ENXIO.into()),
            S_IFDIR => require(!changes && flags & O_CREAT == 0, EISDIR),
            _ if changes => {
                let inode = self.inode_to_change(place)?;
                if flags & O_TRUNC != 0 {
                    self.resize(inode, 0)?;
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Returns a file's size in bytes.
    pub(in crate::simulation) fn size(&self, place: &Place) -> u64 {
        match place {
            Place::Outside(entry) => entry.size,
            Place::Disk(inode) => match &self.disk.inode(*inode).kind {
                Kind::File { content } => content.size(),
                Kind::Link { target } => target.len() as u64,
                Kind::Directory { .. } => 4096,
                Kind::Socket | Kind::Pipe => 0,
            },
        }
    }

    /// Reads from a file. The read is short at end of file.
    pub(in crate::simulation) fn read_place(
        &mut self,
        place: &Place,
        offset: u64,
        length: u64,
    ) -> Outcome<Vec<u8>> {
        require(!self.is_directory(place), EISDIR)?;
        let length = length.min(self.size(place).saturating_sub(offset));

        match place {
            Place::Disk(inode) => {
                self.look_at(*inode)?;
                self.save_mappings(*inode);
                Ok(self.disk.content(*inode).read(offset, length))
            }
            Place::Outside(_) if length == 0 => Ok(Vec::new()),
            Place::Outside(entry) => match &entry.source {
                Source::Real(path) => Ok(self.open_host_file(path)?.read(offset, length)?),
                Source::Text(text) => Ok(text[offset as usize..][..length as usize].to_vec()),
                _ => Err(EINVAL.into()),
            },
        }
    }

    pub(super) fn read_file(
        &mut self,
        id: FileId,
        length: u64,
        offset: Option<u64>,
    ) -> Outcome<Vec<u8>> {
        let file = self.file_mut(id);
        let (place, start) = (file.place.clone(), offset.unwrap_or(file.position));

        let bytes = self.read_place(&place, start, length)?;
        if offset.is_none() {
            self.file_mut(id).position += bytes.len() as u64;
        }
        Ok(bytes)
    }

    pub(super) fn write_file(
        &mut self,
        id: FileId,
        bytes: Vec<u8>,
        offset: Option<u64>,
    ) -> Outcome {
        let flags = self.files[id].flags;
        let File {
            place: Place::Disk(inode),
            position,
            ..
        } = *self.file_mut(id)
        else {
            panic!("only files on the disk are writable");
        };
        if bytes.is_empty() {
            return Ok(0);
        }

        if flags & O_DSYNC != 0 {
            self.hold_call_file(id);
            self.wait_for_slow_disk(inode)?;
        }

        let end = self.write_without_waiting(inode, &bytes, offset.unwrap_or(position), flags)?;
        if offset.is_none() {
            self.file_mut(id).position = end;
        }
        Ok(bytes.len() as u64)
    }

    /// Writes to a file without waiting for a slow disk. `flags` are as for `open`. Returns the
    /// offset just past the last byte written.
    pub(super) fn write_without_waiting(
        &mut self,
        inode: InodeId,
        bytes: &[u8],
        offset: u64,
        flags: u32,
    ) -> Outcome {
        self.begin_disk_write(inode)?;

        let size = self.disk.content(inode).size();
        let start = if flags & O_APPEND != 0 { size } else { offset };
        let end = start + bytes.len() as u64;
        require(end <= MAX_SIZE, EFBIG)?;
        if end > size {
            self.require_space(inode)?;
        }

        self.save_mappings(inode);
        self.disk.write(inode, start, bytes);
        self.load_mappings(inode, start..end);
        if flags & O_DSYNC != 0 {
            self.disk.sync(inode);
        }
        Ok(end)
    }

    pub(super) fn lseek(&mut self, fd: i32, offset: i64, whence: u32) -> Outcome {
        let id = self.file(fd)?;
        require(whence <= SEEK_HOLE, EINVAL)?;
        let (place, position) = match &self.files[id].object {
            Object::File(file) => (file.place.clone(), file.position),
            Object::Pipe(_) | Object::Socket(_) | Object::Device(Device::Output) => {
                return Err(ESPIPE.into());
            }
            _ => return Ok(0),
        };

        if let Place::Disk(inode) = place
            && whence >= SEEK_END
        {
            self.look_at(inode)?;
        }
        let size = self.size(&place);

        // A file system may treat the whole file as data.
        let position = match whence {
            SEEK_SET => Some(offset as u64),
            SEEK_CUR => position.checked_add_signed(offset),
            SEEK_END => size.checked_add_signed(offset),
            _ if offset as u64 >= size => return Err(ENXIO.into()),
            SEEK_DATA => Some(offset as u64),
            _ => Some(size),
        };
        let position = position
            .filter(|&position| position <= MAX_SIZE)
            .ok_or(EINVAL)?;

        let file = self.file_mut(id);
        file.position = position;
        if position == 0 {
            file.listing = None;
        }
        Ok(position)
    }

    pub(super) fn truncate(&mut self, path: u64, size: i64) -> Outcome {
        require(size >= 0, EINVAL)?;
        let place = self.find_at(AT_FDCWD, path, 0)?;
        require(!self.is_directory(&place), EISDIR)?;
        require(self.mode(&place) & S_IFMT == S_IFREG, EINVAL)?;

        let inode = self.inode_to_change(&place)?;
        self.resize(inode, size as u64)
    }

    pub(super) fn ftruncate(&mut self, fd: i32, size: i64) -> Outcome {
        require(size >= 0, EINVAL)?;
        let file = &self.files[self.file(fd)?];

        // Programs expect a regular file here, and write nothing if they cannot truncate it.
        if matches!(file.object, Object::Device(Device::Assertions)) {
            return Ok(0);
        }

        let is_writable = file.is_writable();
        match self.place_of(fd)? {
            Some(Place::Disk(inode)) if is_writable => self.resize(inode, size as u64),
            _ => Err(EINVAL.into()),
        }
    }

    fn resize(&mut self, inode: InodeId, size: u64) -> Outcome {
        require(size <= MAX_SIZE, EFBIG)?;
        self.begin_disk_operation(inode)?;

        let old_size = self.disk.content(inode).size();
        self.save_mappings(inode);
        self.disk.change(Change::Resize { inode, size });
        self.load_mappings(inode, size..old_size);
        Ok(0)
    }

    /// Preallocates space as a hole, which uses no memory.
    pub(super) fn fallocate(&mut self, fd: i32, mode: u32, offset: i64, length: i64) -> Outcome {
        const PUNCH_HOLE: u32 = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;

        let id = self.file(fd)?;
        require(offset >= 0 && length > 0, EINVAL)?;
        require(
            matches!(mode, 0 | FALLOC_FL_KEEP_SIZE | PUNCH_HOLE),
            EOPNOTSUPP,
        )?;
        require(self.files[id].is_writable(), EBADF)?;
        require(!matches!(self.files[id].object, Object::Pipe(_)), ESPIPE)?;
        let Some(Place::Disk(inode)) = self.place_of(fd)? else {
            return Err(ENODEV.into());
        };

        self.require_resumed()?;
        let range = offset as u64..offset as u64 + length as u64;
        if mode == PUNCH_HOLE {
            self.begin_disk_operation(inode)?;
            self.save_mappings(inode);

            let parts = self.disk.content(inode).parts(range.clone());
            let zeros: Vec<_> = parts
                .map(|(offset, bytes)| (offset, vec![0; bytes.len()]))
                .collect();
            for (offset, bytes) in zeros {
                self.disk.write(inode, offset, &bytes);
            }
            self.load_mappings(inode, range);
            return Ok(0);
        }

        self.require_space(inode)?;
        if mode == 0 && range.end > self.disk.content(inode).size() {
            self.resize(inode, range.end)?;
        }
        Ok(0)
    }

    pub(super) fn fsync(&mut self, fd: i32) -> Outcome {
        let id = self.call_file(fd)?;
        let Object::File(file) = &self.files[id].object else {
            return Err(EINVAL.into());
        };

        match file.place {
            Place::Disk(inode) => {
                self.hold_call_file(id);
                self.sync_inode(inode)
            }
            Place::Outside(_) => Ok(0),
        }
    }

    pub(super) fn sync_inode(&mut self, inode: InodeId) -> Outcome {
        self.wait_for_slow_disk(inode)?;
        self.sync_without_waiting(inode)
    }

    /// Syncs a file without waiting for a slow disk.
    pub(super) fn sync_without_waiting(&mut self, inode: InodeId) -> Outcome {
        self.begin_disk_write(inode)?;

        self.save_mappings(inode);
        self.disk.sync(inode);
        Ok(0)
    }

    pub(super) fn sync(&mut self) -> Outcome {
        self.wait_for_slow_disk(HOME)?;
        self.begin_disk_operation(HOME)?;

        self.save_all_mappings();
        self.disk.sync_all();
        Ok(0)
    }
}
