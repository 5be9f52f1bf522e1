//! The disk of a node, and the data that survives a loss of power.
//!
//! ```
//! use modelfuzz_loader::disk::{Change, Disk, HOME, Kind, Name};
//!
//! let mut disk = Disk::default();
//! let name = Name { folder: HOME, text: b"log".to_vec() };
//! let inode = disk.create(Some(name), Kind::file(), 0o644);
//!
//! disk.change(Change::Write { inode, offset: 0, bytes: b"one".to_vec() });
//! disk.sync(inode);
//! disk.change(Change::Write { inode, offset: 3, bytes: b"two".to_vec() });
//!
//! disk.lose_power();
//! assert_eq!(disk.content(inode).read(0, 100), b"one");
//! ```
//!
//! The model is a file system with a journal, such as ext4 or XFS. Changes of names, sizes and
//! modes go through the journal, so they reach the disk in their order. The data of different files
//! reaches the disk in any order. Pillai et al. compare real file systems in "All File Systems Are
//! Not Created Equal" (OSDI 2014, section 2).

mod content;
mod tree;

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

pub use content::{Content, PAGE};
use tree::Tree;
pub use tree::{Change, HOME, Inode, InodeId, Kind, Name, TEMPORARY};

use crate::encoding::{encode_enum, encode_struct};
use crate::protocol::{SECOND, START};
use crate::random::Random;

/// The age at which Linux writes dirty data back (`vm.dirty_expire_centisecs`).
pub const WRITE_BACK_AGE: i64 = 30 * SECOND;

/// The files of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Disk {
    /// The files as the server sees them.
    current: Tree,
    /// The files that survive every loss of power.
    durable: Tree,
    /// The changes that lead from `durable` to `current`, oldest first.
    unsynced: Vec<Unsynced>,
    next_inode: InodeId,
    /// The time on the clock that never jumps, in nanoseconds since 1970.
    now: i64,
    /// The time on the wall clock, which files show.
    wall_clock: i64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Unsynced {
    change: Change,
    time: i64,
    wall_clock: i64,
}

/// Something that a server has seen on its disk while it started.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the text of each variant explains its fields")]
pub enum Look {
    /// A name has led to this inode, or to none. The server had not seen this before `call`.
    Name {
        call: u64,
        name: Name,
        inode: Option<InodeId>,
    },
    /// The server has read an inode that has never changed.
    Content { call: u64, inode: InodeId },
}

impl Default for Disk {
    fn default() -> Disk {
        Disk {
            current: Tree::new(START),
            durable: Tree::new(START),
            unsynced: Vec::new(),
            next_inode: TEMPORARY + 1,
            now: START,
            wall_clock: START,
        }
    }
}

impl Disk {
    /// Returns an inode. Panics if the inode does not exist.
    pub fn inode(&self, id: InodeId) -> &Inode {
        &self.current.inodes[&id]
    }

    /// Returns the bytes of a file. Panics if the inode is not a file.
    pub fn content(&self, id: InodeId) -> &Content {
        match &self.inode(id).kind {
            Kind::File { content } => content,
            _ => panic!("only files have content"),
        }
    }

    /// Returns the entries of a folder, or `None` if the inode is not a folder.
    pub fn entries(&self, id: InodeId) -> Option<&BTreeMap<Vec<u8>, InodeId>> {
        match &self.current.inodes.get(&id)?.kind {
            Kind::Folder { entries, .. } => Some(entries),
            _ => None,
        }
    }

    /// Returns the inode with a name.
    pub fn find(&self, name: &Name) -> Option<InodeId> {
        self.entries(name.folder)?.get(&name.text).copied()
    }

    /// Returns the number of the call of a look, if the server would now see something else.
    pub fn contradicts(&self, look: &Look) -> Option<u64> {
        match look {
            Look::Name { call, name, inode } => (self.find(name) != *inode).then_some(*call),
            Look::Content { call, inode } => {
                let inode = self.current.inodes.get(inode);
                inode.is_none_or(|inode| inode.has_changed).then_some(*call)
            }
        }
    }

    /// Creates an inode and returns its number.
    pub fn create(&mut self, name: Option<Name>, kind: Kind, mode: u32) -> InodeId {
        let inode = self.next_inode;
        self.next_inode += 1;

        self.change(Change::Create {
            inode,
            name,
            kind,
            mode,
        });
        inode
    }

    /// Applies a change, which is not durable yet.
    pub fn change(&mut self, change: Change) {
        self.current.apply(&change, self.wall_clock);
        self.unsynced.push(Unsynced {
            change,
            time: self.now,
            wall_clock: self.wall_clock,
        });
    }

    /// Lets time pass, and writes old changes back.
    pub fn set_time(&mut self, now: i64, wall_clock: i64) {
        self.now = now;
        self.wall_clock = wall_clock;

        // Linux writes all data of a file when its oldest dirty page expires.
        while let Some(oldest) = self.unsynced.first()
            && oldest.time + WRITE_BACK_AGE <= now
        {
            let expiry = oldest.time + WRITE_BACK_AGE;
            let end = self.unsynced.partition_point(|entry| entry.time < expiry);
            let file = match oldest.change {
                Change::Write { inode, .. } => Some(inode),
                _ => None,
            };
            self.commit(end, file);
        }
    }

    /// Makes the data of an inode and the whole journal durable, as `fsync` does on ext4.
    pub fn sync(&mut self, inode: InodeId) {
        self.commit(self.unsynced.len(), Some(inode));
    }

    /// Makes everything durable.
    pub fn sync_all(&mut self) {
        for entry in self.unsynced.drain(..) {
            self.durable.apply(&entry.change, entry.wall_clock);
        }
    }

    /// Makes the current files the first files of a node: they are durable and count as unchanged.
    pub fn finish_setup(&mut self) {
        self.sync_all();
        for inode in self.durable.inodes.values_mut() {
            inode.has_changed = false;
        }

        self.now = START;
        self.lose_power();
    }

    /// Makes the journal durable up to the change with the index `end`, and the data of `file`.
    fn commit(&mut self, end: usize, file: Option<InodeId>) {
        // The number of changes within which the data of a file becomes durable. The writes before
        // a change of the size must not be applied after it.
        let mut ends = BTreeMap::new();
        for (index, entry) in self.unsynced[..end].iter().enumerate() {
            if let Change::Resize { inode, .. } = entry.change {
                ends.insert(inode, index);
            }
        }
        ends.extend(file.map(|inode| (inode, end)));

        let mut index = 0;
        self.unsynced.retain(|entry| {
            let is_durable = match entry.change {
                Change::Write { inode, .. } => ends.get(&inode).is_some_and(|&end| index < end),
                _ => index < end,
            };
            if is_durable {
                self.durable.apply(&entry.change, entry.wall_clock);
            }

            index += 1;
            !is_durable
        });
    }

    /// Loses all changes that are not durable.
    pub fn lose_power(&mut self) {
        self.unsynced.clear();
        self.durable.inodes.retain(|_, inode| inode.links > 0);
        self.current = self.durable.clone();
    }

    /// Loses a part of the changes that are not durable. `variant` selects the part.
    ///
    /// The journal survives up to some moment. Each file keeps some of its first writes before this
    /// moment, and the first pages of the next write. Later writes may have replaced single pages.
    pub fn tear(&mut self, variant: u8) {
        let mut random = Random::new((self.unsynced.len() as u64) << 8 | u64::from(variant));
        let end = random.up_to(self.unsynced.len());
        let later = self.unsynced.len() - end;
        self.commit(end, None);
        let end = self.unsynced.len() - later;

        // A write after a lost change of the size is lost, too.
        let mut files: BTreeMap<InodeId, Vec<Write<'_>>> = BTreeMap::new();
        let mut resized = Vec::new();
        for (index, entry) in self.unsynced.iter().enumerate() {
            match &entry.change {
                Change::Resize { inode, .. } => resized.push(*inode),
                Change::Write {
                    inode,
                    offset,
                    bytes,
                } if !resized.contains(inode) => {
                    files.entry(*inode).or_default().push(Write {
                        offset: *offset,
                        bytes,
                        can_grow: index < end,
                    });
                }
                _ => {}
            }
        }

        for (inode, writes) in files {
            if self.durable.inodes.contains_key(&inode) {
                let content = self.durable.change_content(inode, self.wall_clock);
                tear_file(content, &writes, &mut random);
            }
        }
        self.lose_power();
    }
}

/// A write that may survive a loss of power.
struct Write<'a> {
    offset: u64,
    bytes: &'a [u8],
    /// Whether the journal has survived up to the write, so that the file can have a new size.
    can_grow: bool,
}

/// Applies a part of the writes to a file.
fn tear_file(content: &mut Content, writes: &[Write<'_>], random: &mut Random) {
    let mut first_pages = Vec::new();
    let mut other_pages = Vec::new();
    for write in writes {
        let pages = if write.can_grow {
            &mut first_pages
        } else {
            &mut other_pages
        };
        pages.extend(content::split_pages(write.offset, write.bytes));
    }

    // The journal has already cut the writes. If each file always cut them again, the few variants
    // of a schedule would rarely keep any write.
    let keeps_all = random.up_to(1) == 0;
    let count = if keeps_all {
        first_pages.len()
    } else {
        random.up_to(first_pages.len())
    };

    let (kept, rest) = first_pages.split_at(count);
    for (offset, bytes) in kept {
        content.write(*offset, bytes);
    }

    // Each page within the file has either none or all of the remaining writes.
    let seed = random.next();
    for (offset, bytes) in rest.iter().chain(&other_pages) {
        if Random::new(seed ^ (offset / PAGE)).up_to(2) == 0 {
            let length = content
                .size()
                .saturating_sub(*offset)
                .min(bytes.len() as u64);
            content.write(*offset, &bytes[..length as usize]);
        }
    }
}

encode_struct!(Disk {
    current,
    durable,
    unsynced,
    next_inode,
    now,
    wall_clock
});
encode_struct!(Unsynced {
    change,
    time,
    wall_clock
});

encode_enum!(Look {
    0 => Name { call, name, inode },
    1 => Content { call, inode },
});

#[cfg(test)]
mod tests;
