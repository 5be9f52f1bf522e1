//! A node's disk, and the data that survives a power failure.
//!
//! ```
//! use modelfuzz_disk::{Disk, HOME, Kind, Name};
//!
//! let mut disk = Disk::default();
//! let name = Name { directory: HOME, text: b"log".to_vec() };
//! let inode = disk.create(Some(name), Kind::file(), 0o644);
//!
//! disk.write(inode, 0, b"one");
//! disk.sync(inode);
//! disk.write(inode, 3, b"two");
//!
//! disk.lose_power();
//! assert_eq!(disk.content(inode).read(0, 100), b"one");
//! ```
//!
//! The model is a journaling file system such as ext4 or XFS. Directory operations and size and
//! mode changes are journaled, so they reach the disk in order. Data in different files can reach
//! the disk in any order. Pillai et al. compare real file systems in "All File Systems Are Not
//! Created Equal" (OSDI 2014, section 2).
//!
//! The servers' loader compiles this crate without Cargo and without the standard library, so it cannot have dependencies.

extern crate alloc;

mod content;
mod damage;
pub mod encoding;
pub mod random;
mod shared_map;
mod strict;
mod tear;
mod transfer;
mod tree;
mod unsynced;

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

pub use content::{Content, PAGE, Piece};
pub use damage::Damage;
use shared_map::SharedMap;
use strict::SyncedDirectory;
pub use transfer::{DiskPart, Transfer};
use tree::Tree;
pub use tree::{Change, HOME, Inode, InodeId, Kind, Name, ROOTS, RUN, SHARED_MEMORY, TEMPORARY};
use unsynced::{Entry, Unsynced};

const SECOND: i64 = 1_000_000_000;

/// The time at which a disk's clocks start, in nanoseconds since the Unix epoch: 14 November 2023.
pub const START: i64 = 1_700_000_000 * SECOND;

/// The age at which Linux writes dirty data back (`vm.dirty_expire_centisecs`).
pub const WRITE_BACK_AGE: i64 = 30 * SECOND;

/// A node's files. Cloning takes constant time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Disk {
    /// The files as the server sees them.
    current: Tree,
    /// The files that are guaranteed to survive a power failure.
    durable: Tree,
    /// The changes that lead from `durable` to `current`.
    unsynced: Unsynced,
    /// The directories that have changed in `durable` since they were last synced.
    synced_directories: SharedMap<SyncedDirectory>,
    memory: Memory,
    next_inode: InodeId,
    /// The monotonic time, in nanoseconds since the Unix epoch.
    now: i64,
    /// The wall-clock time, used for file timestamps.
    wall_clock: i64,
}

/// The in-memory files, such as those in `/run`.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Memory {
    tree: Tree,
    next_inode: InodeId,
}

/// Something that a server observed on its disk during startup.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(
    missing_docs,
    reason = "each variant's documentation covers its fields"
)]
pub enum Look {
    /// A name resolved to this inode, or to none. The server first observed this in `call`.
    Name {
        call: u64,
        name: Name,
        inode: Option<InodeId>,
    },
    /// The server read an unmodified inode.
    Content { call: u64, inode: InodeId },
}

impl Default for Disk {
    fn default() -> Disk {
        let tree = Tree::new([(HOME, 0o700), (TEMPORARY, 0o1777)], START);
        let mut disk = Disk {
            current: tree.clone(),
            durable: tree,
            unsynced: Unsynced::default(),
            synced_directories: SharedMap::default(),
            memory: Memory {
                tree: Tree::new([(RUN, 0o755), (SHARED_MEMORY, 0o1777)], START),
                next_inode: SHARED_MEMORY + 1,
            },
            next_inode: TEMPORARY + 1,
            now: START,
            wall_clock: START,
        };

        let lock = Name {
            directory: RUN,
            text: b"lock".to_vec(),
        };
        disk.create(Some(lock), Kind::directory(RUN), 0o1777);
        disk.memory.tree.forget_changes();
        disk
    }
}

impl Disk {
    /// Returns whether an inode exists only in memory. Such inodes are immune to disk faults and
    /// are lost whenever the node crashes.
    pub fn is_in_memory(id: InodeId) -> bool {
        id >= RUN
    }

    fn tree(&self, id: InodeId) -> &Tree {
        if Disk::is_in_memory(id) {
            &self.memory.tree
        } else {
            &self.current
        }
    }

    /// Copies another disk's state, but keeps this disk's in-memory files.
    pub fn load(&mut self, other: &Disk) {
        *self = Disk {
            memory: self.memory.clone(),
            ..other.clone()
        };
    }

    /// Returns an inode. Panics if the inode does not exist.
    pub fn inode(&self, id: InodeId) -> &Inode {
        self.tree(id).get(id).expect("the inode exists")
    }

    /// Returns a file's contents. Panics if the inode is not a regular file.
    pub fn content(&self, id: InodeId) -> &Content {
        match &self.inode(id).kind {
            Kind::File { content } => content,
            _ => panic!("only files have content"),
        }
    }

    /// Returns a directory's entries, or `None` if the inode is not a directory.
    pub fn entries(&self, id: InodeId) -> Option<&BTreeMap<Vec<u8>, InodeId>> {
        match &self.tree(id).get(id)?.kind {
            Kind::Directory { entries, .. } => Some(entries),
            _ => None,
        }
    }

    /// Lists the writable files and directories outside the [`ROOTS`], by absolute path.
    ///
    /// A volume is an entry of `/node` whose name is its path. No system call can use a name with a
    /// slash, but every disk fault reaches it.
    pub fn volumes(&self) -> impl Iterator<Item = (&[u8], InodeId)> {
        // Names that start with a slash sort before almost all others.
        let entries = self.entries(HOME).into_iter().flatten();
        entries
            .take_while(|(name, _)| name.first() <= Some(&b'/'))
            .filter(|(name, _)| Disk::is_volume(name))
            .map(|(name, inode)| (&name[..], *inode))
    }

    /// Returns whether the name of a directory entry is the path of a [volume](Disk::volumes).
    pub fn is_volume(name: &[u8]) -> bool {
        name.starts_with(b"/")
    }

    /// Returns the directory at a path below `parent`, creating any missing directories with `mode`.
    /// Returns `None` if a file is in the way.
    pub fn create_directories<'a>(
        &mut self,
        mut parent: InodeId,
        names: impl IntoIterator<Item = &'a str>,
        mode: u32,
    ) -> Option<InodeId> {
        for text in names {
            let name = Name {
                directory: parent,
                text: text.into(),
            };
            parent = match self.find(&name) {
                Some(inode) => self.entries(inode).map(|_| inode)?,
                None => self.create(Some(name), Kind::directory(parent), mode),
            };
        }
        Some(parent)
    }

    /// Adds directories to the initial state of `/run`.
    pub fn create_run_directories(&mut self, paths: &[String]) {
        for path in paths {
            self.create_directories(RUN, path.split('/'), 0o755);
        }
        self.memory.tree.forget_changes();
    }

    /// Looks up a directory entry.
    pub fn find(&self, name: &Name) -> Option<InodeId> {
        self.entries(name.directory)?.get(&name.text).copied()
    }

    /// If an observation no longer holds on this disk, returns the sequence number of the system
    /// call that made it.
    pub fn contradicts(&self, look: &Look) -> Option<u64> {
        match look {
            // A paused server keeps its own in-memory files.
            Look::Name { name, .. } if Disk::is_in_memory(name.directory) => None,
            Look::Content { inode, .. } if Disk::is_in_memory(*inode) => None,
            Look::Name { call, name, inode } => (self.find(name) != *inode).then_some(*call),
            Look::Content { call, inode } => {
                let inode = self.current.get(*inode);
                inode.is_none_or(|inode| inode.has_changed).then_some(*call)
            }
        }
    }

    /// Returns an absolute path to an inode, or `None` if it is unlinked.
    pub fn path_of(&self, mut id: InodeId) -> Option<Vec<u8>> {
        let mut parts = Vec::new();
        loop {
            if let Some((root, _)) = ROOTS.iter().find(|(_, root)| *root == id) {
                parts.push(*root);
                parts.reverse();
                return Some(parts.join(&b'/'));
            }

            let name_in = |directory| {
                let (name, _) = self
                    .entries(directory)?
                    .iter()
                    .find(|(_, child)| **child == id)?;
                Some((directory, name))
            };
            let (directory, name) = match self.inode(id).kind {
                Kind::Directory { parent, .. } => name_in(parent)?,
                _ => self.tree(id).ids().find_map(name_in)?,
            };
            parts.push(name);
            if Disk::is_volume(name) {
                parts.reverse();
                return Some(parts.join(&b'/'));
            }
            id = directory;
        }
    }

    /// Creates an inode and returns its number. An unnamed inode is created on disk.
    pub fn create(&mut self, name: Option<Name>, kind: Kind, mode: u32) -> InodeId {
        let inode = self.new_inode(name.as_ref().map_or(HOME, |name| name.directory));
        self.change(Change::Create {
            inode,
            name,
            kind,
            mode,
        });
        inode
    }

    /// Creates an anonymous in-memory file and returns its inode number.
    pub fn create_in_memory(&mut self, mode: u32) -> InodeId {
        let inode = self.new_inode(RUN);
        self.change(Change::Create {
            inode,
            name: None,
            kind: Kind::file(),
            mode,
        });
        inode
    }

    fn new_inode(&mut self, directory: InodeId) -> InodeId {
        let next = if Disk::is_in_memory(directory) {
            &mut self.memory.next_inode
        } else {
            &mut self.next_inode
        };
        core::mem::replace(next, *next + 1)
    }

    /// Writes to a file without syncing it.
    pub fn write(&mut self, inode: InodeId, offset: u64, bytes: &[u8]) {
        let pieces = Piece::split(offset, bytes);
        self.change(Change::Write { inode, pieces });
    }

    /// Applies a change, which is not durable yet.
    pub fn change(&mut self, change: Change) {
        if Disk::is_in_memory(change.inode()) {
            return self.memory.tree.apply(&change, self.wall_clock);
        }

        self.current.apply(&change, self.wall_clock);
        self.unsynced.push(Entry {
            change,
            time: self.now,
            wall_clock: self.wall_clock,
        });
    }

    /// Advances the clock and writes back expired changes.
    pub fn set_time(&mut self, now: i64, wall_clock: i64) {
        self.now = now;
        self.wall_clock = wall_clock;

        // Linux writes back the whole file when its oldest dirty page expires.
        while let Some((time, file)) = self.unsynced.oldest()
            && time + WRITE_BACK_AGE <= now
        {
            self.commit(self.unsynced.number_at(time + WRITE_BACK_AGE), file);
        }
    }

    /// Makes an inode's data and the whole journal durable, as `fsync` does on ext4.
    pub fn sync(&mut self, inode: InodeId) {
        if !Disk::is_in_memory(inode) {
            self.commit(self.unsynced.next_number, Some(inode));
            self.synced_directories.remove(inode.into());
        }
    }

    /// Makes everything durable.
    pub fn sync_all(&mut self) {
        for entry in self.unsynced.entries.values() {
            self.durable.apply(&entry.change, entry.wall_clock);
        }
        self.unsynced.clear();
        self.synced_directories = SharedMap::default();
    }

    /// Marks the current files as the node's initial state: durable and unmodified.
    pub fn finish_setup(&mut self) {
        self.sync_all();
        self.durable.forget_changes();

        self.now = START;
        self.lose_power();
    }

    /// Makes the journal and the data in `file` durable, up to change number `end`.
    fn commit(&mut self, end: u64, file: Option<InodeId>) {
        for entry in self.unsynced.take(end, file) {
            self.remember_directory(&entry);
            self.durable.apply(&entry.change, entry.wall_clock);
        }
    }

    /// Discards all unsynced changes.
    pub fn lose_power(&mut self) {
        self.unsynced.clear();
        self.synced_directories = SharedMap::default();
        self.durable.inodes.remove_from(0, |inode| inode.links == 0);
        self.current = self.durable.clone();
    }
}

encode_enum!(Look {
    0 => Name { call, name, inode },
    1 => Content { call, inode },
});

#[cfg(test)]
mod tests;
