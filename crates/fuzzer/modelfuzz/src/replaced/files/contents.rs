//! Keeps the data in the model equal to that in the real files.
//!
//! Each write that we see becomes one change, so that a power failure can fall between two of them. Mappings, stdio and
//! raw system calls bypass us, so we also compare the pages of a file that is mapped, or whose modification time is not the
//! one that we have set.

use std::ffi::{OsStr, c_int};
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;
use std::time::Duration;

use modelfuzz_core::environment;
use modelfuzz_disk::{Change, InodeId, Kind, PAGE, START};

use super::directory::Directory;
use super::link_to;
use super::names::{PERMISSIONS, set_modified};

/// The number of bytes that a comparison reads at a time.
const CHUNK: u64 = 16 * PAGE;

impl Directory {
    /// Catches up before a write or a truncation, if we have missed one.
    pub fn prepare_change(
        &mut self,
        inode: InodeId,
        descriptor: c_int,
        real: &libc::stat,
    ) -> io::Result<()> {
        let modified = nanoseconds(real.st_mtime, real.st_mtime_nsec);
        if !self.is_frozen() && !self.has_seen_writes(inode, real.st_size as u64, modified) {
            self.compare(inode, &link_to(descriptor))?;
        }
        Ok(())
    }

    fn has_seen_writes(&self, inode: InodeId, size: u64, modified: i64) -> bool {
        (
            self.disk.content(inode).size(),
            self.disk.inode(inode).modified,
        ) == (size, modified)
    }

    /// A crash may have removed the file from the model, while the node's code goes on.
    pub fn is_empty(&self, inode: InodeId) -> bool {
        !self.is_frozen() && self.disk.content(inode).size() == 0
    }

    pub fn write(&mut self, inode: InodeId, offset: u64, bytes: &[u8]) {
        if !self.is_frozen() {
            self.disk.write(inode, offset, bytes);
        }
    }

    pub fn resize(&mut self, inode: InodeId, size: u64) {
        if !self.is_frozen() && self.disk.content(inode).size() != size {
            self.disk.change(Change::Resize { inode, size });
        }
    }

    /// Tells the model the time since the start of the execution. It never writes back by itself, so that a power
    /// failure loses as much as it can.
    pub fn set_time(&mut self, now: Duration) {
        let date = (environment::date_offset() + now).as_nanos();
        self.disk
            .set_time(START, date.try_into().unwrap_or(i64::MAX));
    }

    /// Gives a real file the modification time that it has in the model.
    pub fn stamp(&self, inode: InodeId, descriptor: c_int) {
        if !self.is_frozen() {
            set_modified(descriptor, self.modified(inode));
        }
    }

    pub(super) fn modified(&self, inode: InodeId) -> Duration {
        Duration::from_nanos(self.disk.inode(inode).modified.unsigned_abs())
    }

    /// Compares all files in and below a directory.
    pub(super) fn compare_all(&mut self, inode: InodeId, path: &Path) -> io::Result<()> {
        let Some(entries) = self.disk.entries(inode).cloned() else {
            // With `O_DSYNC`, even a write that we have not seen is durable.
            if self.compare(inode, path)? && self.synchronous.contains(&inode) {
                self.disk.sync(inode);
            }
            return Ok(());
        };

        for (name, child) in entries {
            self.compare_all(child, &path.join(OsStr::from_bytes(&name)))?;
        }
        Ok(())
    }

    /// Passes a file's differences to the model, and returns whether its data had any.
    pub(super) fn compare(&mut self, inode: InodeId, path: &Path) -> io::Result<bool> {
        if !matches!(self.disk.inode(inode).kind, Kind::File { .. }) {
            return Ok(false);
        }
        let real = fs::metadata(path)?;

        let mode = real.mode() & PERMISSIONS;
        if mode != self.disk.inode(inode).mode {
            self.disk.change(Change::SetMode { inode, mode });
        }

        let time = nanoseconds(real.mtime(), real.mtime_nsec());
        if self.has_seen_writes(inode, real.len(), time) && !self.mapped.contains(&inode) {
            return Ok(false);
        }

        let file = File::open(path)?;
        let differs = self.compare_data(inode, &file, real.len())?;
        if differs {
            self.stamp(inode, file.as_raw_fd());
        } else if time != self.disk.inode(inode).modified {
            self.disk.change(Change::SetTime { inode, time });
        }
        Ok(differs)
    }

    fn compare_data(&mut self, inode: InodeId, file: &File, size: u64) -> io::Result<bool> {
        // Appended data must come before the new size, or a torn file could end in zeros.
        let old_size = self.disk.content(inode).size();
        self.resize(inode, old_size.min(size));

        let mut differs = old_size != size;
        let mut end = 0;
        while end < size {
            let data = next_data(file, end, size);
            differs |= self.clear(inode, end..data.start);
            differs |= self.compare_pages(inode, file, data.clone())?;
            end = data.end;
        }
        self.resize(inode, size);
        Ok(differs)
    }

    /// Zeroes the model's data where the real file has a hole, and returns whether there was any.
    fn clear(&mut self, inode: InodeId, hole: Range<u64>) -> bool {
        let parts = self.disk.content(inode).parts(hole);
        let parts = parts.filter(|(_, part)| part.iter().any(|byte| *byte != 0));
        let parts = Vec::from_iter(parts.map(|(offset, part)| (offset, part.len())));

        for (offset, length) in &parts {
            self.disk.write(inode, *offset, &vec![0; *length]);
        }
        !parts.is_empty()
    }

    fn compare_pages(
        &mut self,
        inode: InodeId,
        file: &File,
        range: Range<u64>,
    ) -> io::Result<bool> {
        let mut buffer = vec![0; CHUNK.min(range.end - range.start) as usize];
        let mut differs = false;

        for start in range.clone().step_by(CHUNK as usize) {
            let bytes = &mut buffer[..CHUNK.min(range.end - start) as usize];
            file.read_exact_at(bytes, start)?;

            for (index, page) in (start / PAGE..).zip(bytes.chunks(PAGE as usize)) {
                if !self.disk.content(inode).page_starts_with(index, page) {
                    self.disk.write(inode, index * PAGE, page);
                    differs = true;
                }
            }
        }
        Ok(differs)
    }
}

fn nanoseconds(seconds: i64, fraction: i64) -> i64 {
    seconds
        .saturating_mul(1_000_000_000)
        .saturating_add(fraction)
}

/// Returns the first range at or after `offset` that is not a hole, or an empty one at the end of the file. It starts at a
/// page boundary.
fn next_data(file: &File, offset: u64, size: u64) -> Range<u64> {
    let seek = |from: u64, kind| {
        // SAFETY: the file is open.
        let found = unsafe { libc::lseek64(file.as_raw_fd(), from as i64, kind) };
        u64::try_from(found).unwrap_or(size)
    };

    let start = seek(offset, libc::SEEK_DATA);
    start..seek(start, libc::SEEK_HOLE)
}
