//! File corruption and disk replacement.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::{Change, Disk, HOME, InodeId, Kind, Name};
use crate::random::Random;

/// How a file is corrupted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    /// One bit is flipped.
    Flip,
    /// The file is truncated.
    Cut,
    /// The file is unlinked.
    Remove,
}

impl Disk {
    /// Syncs everything, then corrupts a file in `/node` that the server has written. `seed`
    /// selects the file and the offset.
    ///
    /// Returns a sentence such as `/node/log was removed`, or `None` if there is no such file.
    pub fn damage(&mut self, damage: Damage, seed: u64) -> Option<String> {
        let mut random = Random::new(seed);
        let mut files = self.written_files();
        let (name, inode) = files.swap_remove(random.up_to(files.len().checked_sub(1)?));

        let directory = self
            .path_of(name.directory)
            .expect("the directory has a name");
        let path = format!("{}/{}", directory.escape_ascii(), name.text.escape_ascii());
        let (size, time) = (self.content(inode).size(), self.inode(inode).modified);

        // A preallocated file is mostly zeros, which the server never reads.
        let parts = Vec::from_iter(self.used_parts(inode));
        let (start, last) = parts[random.up_to(parts.len() - 1)];
        let offset = start + random.up_to(last) as u64;

        let description = match damage {
            Damage::Flip => {
                let bit = random.up_to(7);
                let byte = self.content(inode).read(offset, 1)[0];
                self.write(inode, offset, &[byte ^ (1 << bit)]);
                format!("bit {bit} of byte {offset} in {path} was flipped")
            }
            Damage::Cut => {
                self.change(Change::Resize {
                    inode,
                    size: offset,
                });
                format!("{path} was cut from {size} to {offset} bytes")
            }
            Damage::Remove => {
                self.change(Change::Remove { name });
                format!("{path} was removed")
            }
        };

        self.change(Change::SetTime { inode, time });
        self.sync_all();
        Some(description)
    }

    /// Resets the disk to its initial files.
    pub fn replace(&mut self, first: &Disk) {
        // A paused server refers to files by inode number, so numbers are never reused.
        *self = Disk {
            next_inode: self.next_inode,
            ..first.clone()
        };
    }

    /// Lists the files in `/node` that contain data and have changed since setup.
    fn written_files(&self) -> Vec<(Name, InodeId)> {
        let mut files = Vec::new();
        let mut directories = alloc::vec![HOME];
        while let Some(directory) = directories.pop() {
            for (text, &id) in self.entries(directory).into_iter().flatten() {
                let inode = self.inode(id);
                match inode.kind {
                    Kind::Directory { .. } => directories.push(id),
                    Kind::File { .. }
                        if inode.has_changed && self.used_parts(id).next().is_some() =>
                    {
                        let text = text.clone();
                        files.push((Name { directory, text }, id));
                    }
                    _ => {}
                }
            }
        }
        files
    }

    /// Lists the offset of each page that contains data, with the index of its last non-zero byte.
    fn used_parts(&self, file: InodeId) -> impl Iterator<Item = (u64, usize)> {
        let parts = self.content(file).parts(0..u64::MAX);
        parts.filter_map(|(start, bytes)| Some((start, bytes.iter().rposition(|byte| *byte != 0)?)))
    }
}
