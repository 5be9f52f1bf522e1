//! The strict disk model, in which a directory entry is durable only once its directory is synced.
//!
//! This is all that POSIX guarantees (`man 2 fsync`). The disk records each directory's state
//! before the journal modifies it, so one disk serves both models.

use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;

use super::shared_map::SharedMap;
use super::unsynced::Entry;
use super::{Change, Disk, Inode, InodeId, Kind, Name, WRITE_BACK_AGE};
use crate::encoding::encode_struct;

/// A directory as of its last sync.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SyncedDirectory {
    inode: Rc<Inode>,
    /// When Linux would write back the later changes, in nanoseconds since the Unix epoch.
    expiry: i64,
}

encode_struct!(SyncedDirectory { inode, expiry });

impl Disk {
    /// Records the directory that a journal entry is about to modify.
    pub(super) fn remember_directory(&mut self, entry: &Entry) {
        let directory = match &entry.change {
            // A rename is atomic, so the file must not vanish from both directories.
            Change::Rename { from, to, .. } if from.directory != to.directory => {
                self.synced_directories = SharedMap::default();
                return;
            }
            Change::Create {
                name: Some(name), ..
            }
            | Change::Link { name, .. }
            | Change::Remove { name }
            | Change::Rename { to: name, .. } => name.directory.into(),
            _ => return,
        };

        let known = self.synced_directories.get(directory);
        if known.is_none_or(|known| known.expiry <= entry.time) {
            let inode = self
                .durable
                .inodes
                .get(directory)
                .expect("the directory exists");
            let synced = SyncedDirectory {
                inode: inode.clone(),
                expiry: entry.time + WRITE_BACK_AGE,
            };
            self.synced_directories.insert(directory, synced);
        }
    }

    /// Simulates a power failure that also loses unsynced directory entries. Returns the paths that
    /// differ from the result of [`Disk::lose_power`].
    pub fn lose_names(&mut self) -> Vec<String> {
        self.current = self.durable.clone();

        let mut paths = Vec::new();
        for (name, synced) in self.unsynced_entries() {
            if let Some(directory) = self.path_of(name.directory) {
                paths.push(alloc::format!(
                    "{}/{}",
                    directory.escape_ascii(),
                    name.text.escape_ascii()
                ));
            }

            self.durable
                .apply(&Change::Remove { name: name.clone() }, self.wall_clock);
            if let Some(inode) = synced {
                self.durable
                    .apply(&Change::Link { inode, name }, self.wall_clock);
            }
        }

        self.lose_power();
        paths
    }

    /// Lists the unsynced directory entries with their previous inodes.
    fn unsynced_entries(&self) -> Vec<(Name, Option<InodeId>)> {
        let mut names = Vec::new();
        for (directory, synced) in self.synced_directories.iter_from(0) {
            if synced.expiry <= self.now {
                continue;
            }

            let directory = directory as InodeId;
            let (Kind::Directory { entries: old, .. }, Some(new)) =
                (&synced.inode.kind, self.entries(directory))
            else {
                panic!("a directory stays a directory");
            };

            let added = new.keys().filter(|text| !old.contains_key(*text));
            for text in old.keys().chain(added) {
                if old.get(text) != new.get(text) {
                    names.push((
                        Name {
                            directory,
                            text: text.clone(),
                        },
                        old.get(text).copied(),
                    ));
                }
            }
        }
        names
    }
}
