//! The files of a node. If the machine of the node loses power, only data that the program synced
//! survives.
//!
//! New, renamed and deleted names survive at once. So does the deletion of all data of a file, as
//! on ext4: a file that a program rewrites in place can be empty after a loss of power.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The folders and files of a node, by path. Paths are relative to the folder of the node, which
/// has the path `.`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Files {
    /// The number of the file or folder at each path.
    names: BTreeMap<Box<[u8]>, u64>,
    /// The contents of files, by number. Folders have none.
    contents: BTreeMap<u64, Rc<File>>,
}

/// The contents of a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct File {
    pub data: Vec<u8>,
    /// The time of the last change in nanoseconds.
    pub changed: u64,
    /// The data that later changes replaced, since the last sync.
    replaced: Vec<Replaced>,
}

/// The data that a change replaced.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Replaced {
    /// The length of the file before the change.
    length: usize,
    at: usize,
    data: Vec<u8>,
}

/// A change of the files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// A new file gets a name.
    CreateFile {
        path: Box<[u8]>,
        file: u64,
        time: u64,
    },
    /// A new folder gets a name.
    CreateFolder { path: Box<[u8]>, folder: u64 },
    /// A file or folder loses its name.
    Delete { path: Box<[u8]> },
    /// A file or folder gets another name. It replaces the file that had the name before.
    Rename { from: Box<[u8]>, to: Box<[u8]> },
    /// Bytes of a file change.
    Write {
        file: u64,
        at: usize,
        data: Box<[u8]>,
        time: u64,
    },
    /// A file gets another length.
    Resize { file: u64, length: usize, time: u64 },
    /// The data of a file becomes durable.
    Sync { file: u64 },
    /// The machine loses power, and with it all data that is not durable.
    LosePower,
}

/// A file or folder with its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Item {
    File(u64),
    Folder(u64),
}

impl Item {
    pub(crate) fn number(self) -> u64 {
        match self {
            Item::File(number) | Item::Folder(number) => number,
        }
    }
}

impl Files {
    /// Returns the files of a new node: a folder for temporary files, and the address of
    /// `localhost`.
    pub(crate) fn of_new_node() -> Files {
        let (tmp, etc, hosts) = (1, 2, 3);
        let mut files = Files::default();
        for change in [
            Change::CreateFolder {
                path: b"tmp".as_slice().into(),
                folder: tmp,
            },
            Change::CreateFolder {
                path: b"etc".as_slice().into(),
                folder: etc,
            },
            Change::CreateFile {
                path: b"etc/hosts".as_slice().into(),
                file: hosts,
                time: 0,
            },
            Change::Write {
                file: hosts,
                at: 0,
                data: b"127.0.0.1 localhost\n".as_slice().into(),
                time: 0,
            },
            Change::Sync { file: hosts },
        ] {
            files.apply(&change);
        }
        files
    }

    /// Returns the file or folder at a path.
    pub(crate) fn find(&self, path: &[u8]) -> Option<Item> {
        if path == b"." {
            return Some(Item::Folder(0));
        }
        self.names.get(path).map(|number| self.item(*number))
    }

    fn item(&self, number: u64) -> Item {
        if self.contents.contains_key(&number) {
            Item::File(number)
        } else {
            Item::Folder(number)
        }
    }

    /// Returns the contents of a file.
    pub(crate) fn file(&self, number: u64) -> Option<&File> {
        self.contents.get(&number).map(AsRef::as_ref)
    }

    /// Returns the greatest number of a file or folder, or 0.
    pub(crate) fn newest(&self) -> u64 {
        self.names
            .values()
            .chain(self.contents.keys())
            .copied()
            .max()
            .unwrap_or(0)
    }

    /// Lists the names in a folder.
    pub(crate) fn list<'a>(&'a self, folder: &[u8]) -> impl Iterator<Item = (&'a [u8], Item)> {
        let start = if folder == b"." {
            Vec::new()
        } else {
            [folder, b"/"].concat()
        };

        // The paths are sorted, so all paths below the folder follow each other.
        let inside = self.names.range(start.clone().into_boxed_slice()..);
        let inside = inside.map_while(move |(path, number)| {
            path.strip_prefix(&*start).map(|name| (name, *number))
        });
        inside
            .filter(|(name, _)| !name.contains(&b'/'))
            .map(|(name, number)| (name, self.item(number)))
    }

    /// Applies a change. A change of a file that does not exist has no effect.
    pub(crate) fn apply(&mut self, change: &Change) {
        match change {
            Change::CreateFile { path, file, time } => {
                self.names.insert(path.clone(), *file);
                self.contents.insert(
                    *file,
                    Rc::new(File {
                        changed: *time,
                        ..File::default()
                    }),
                );
            }
            Change::CreateFolder { path, folder } => {
                self.names.insert(path.clone(), *folder);
            }
            // The contents stay, because the file may still be open.
            Change::Delete { path } => {
                self.names.remove(path);
            }
            Change::Rename { from, to } => self.rename(from, to),
            Change::Write {
                file,
                at,
                data,
                time,
            } => self.replace(*file, *time, *at, data),
            Change::Resize { file, length, time } => self.resize(*file, *time, *length),
            Change::Sync { file } => {
                if let Some(file) = self.contents.get_mut(file) {
                    File::sync(file);
                }
            }
            Change::LosePower => {
                for file in self.contents.values_mut() {
                    // `make_mut` copies shared contents, so unchanged files are skipped.
                    if !file.replaced.is_empty() {
                        Rc::make_mut(file).lose_power();
                    }
                }
                self.free_deleted();
            }
        }
    }

    /// Makes all data durable.
    pub(crate) fn sync_all(&mut self) {
        for file in self.contents.values_mut() {
            File::sync(file);
        }
    }

    /// Frees the contents of deleted files. Programs can use deleted files as long as they are
    /// open.
    pub(crate) fn free_deleted(&mut self) {
        let named: BTreeSet<u64> = self.names.values().copied().collect();
        self.contents.retain(|number, _| named.contains(number));
    }

    /// Renames a file, or a folder with everything below it.
    fn rename(&mut self, from: &[u8], to: &[u8]) {
        let inside = [from, b"/"].concat();
        let moved: Vec<_> = self
            .names
            .keys()
            .filter(|path| path.as_ref() == from || path.starts_with(&inside))
            .cloned()
            .collect();

        for path in moved {
            let number = self.names.remove(&path).expect("the path was just found");
            let new_path = [to, &path[from.len()..]].concat();
            self.names.insert(new_path.into(), number);
        }
    }

    /// Writes data to a file, and keeps the old bytes so that a loss of power can undo the write.
    fn replace(&mut self, file: u64, time: u64, at: usize, data: &[u8]) {
        let Some(file) = self.contents.get_mut(&file).map(Rc::make_mut) else {
            return;
        };

        let length = file.data.len();
        let end = at + data.len();
        // The write can start or end after the end of the file. There are no old bytes there.
        let replaced = file.data[at.min(length)..end.min(length)].to_vec();
        file.replaced.push(Replaced {
            length,
            at: at.min(length),
            data: replaced,
        });

        if end > length {
            file.data.resize(end, 0);
        }
        file.data[at..end].copy_from_slice(data);
        file.changed = time;
    }

    /// Sets the length of a file, and keeps the removed bytes for a loss of power.
    fn resize(&mut self, file: u64, time: u64, length: usize) {
        let Some(file) = self.contents.get_mut(&file).map(Rc::make_mut) else {
            return;
        };

        // The deletion of all data is durable at once.
        if length == 0 {
            file.replaced.clear();
            file.data.clear();
        }

        let old = file.data.len();
        let replaced = file.data[length.min(old)..].to_vec();
        file.replaced.push(Replaced {
            length: old,
            at: length.min(old),
            data: replaced,
        });

        if old == 0 {
            // Large new files need memory only for the parts that the program writes.
            file.data = vec![0; length];
        } else {
            file.data.resize(length, 0);
        }
        file.changed = time;
    }
}

impl File {
    fn sync(file: &mut Rc<File>) {
        // Most files do not change between two syncs, and their contents should stay shared.
        if !file.replaced.is_empty() {
            Rc::make_mut(file).replaced.clear();
        }
    }

    /// Undoes all changes since the last sync.
    fn lose_power(&mut self) {
        for Replaced { length, at, data } in self.replaced.drain(..).rev() {
            self.data.resize(length, 0);
            self.data[at..at + data.len()].copy_from_slice(&data);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn create(path: &str, file: u64) -> Change {
        Change::CreateFile {
            path: path.as_bytes().into(),
            file,
            time: 0,
        }
    }

    fn write(at: usize, data: &str) -> Change {
        Change::Write {
            file: 1,
            at,
            data: data.as_bytes().into(),
            time: 0,
        }
    }

    fn files(changes: &[Change]) -> Files {
        let mut files = Files::default();
        for change in changes {
            files.apply(change);
        }
        files
    }

    fn text(files: &Files) -> &str {
        std::str::from_utf8(&files.file(1).unwrap().data).unwrap()
    }

    #[test]
    fn unsynced_data_is_lost_with_the_power() {
        let changes = [
            create("log", 1),
            write(0, "first"),
            Change::Sync { file: 1 },
            write(3, "..and more"),
            write(1, "x"),
            Change::Resize {
                file: 1,
                length: 2,
                time: 0,
            },
            Change::Resize {
                file: 1,
                length: 9,
                time: 0,
            },
            write(12, "end"),
        ];
        let mut files = files(&changes);
        assert_eq!(text(&files), "fx\0\0\0\0\0\0\0\0\0\0end");

        files.apply(&Change::LosePower);
        assert_eq!(text(&files), "first");
        files.apply(&Change::LosePower);
        assert_eq!(text(&files), "first");
    }

    #[test]
    fn a_file_that_is_rewritten_in_place_can_be_empty() {
        let empty = Change::Resize {
            file: 1,
            length: 0,
            time: 0,
        };
        let old = [
            create("log", 1),
            write(0, "old"),
            Change::Sync { file: 1 },
            write(3, "er"),
        ];
        for rest in [&[][..], &[write(0, "new")]] {
            let mut files = files(&[&old[..], std::slice::from_ref(&empty), rest].concat());
            files.apply(&Change::LosePower);
            assert_eq!(text(&files), "");
        }
    }

    #[test]
    fn a_folder_keeps_its_contents_when_it_gets_another_name() {
        let folder = Change::CreateFolder {
            path: b"a".as_slice().into(),
            folder: 2,
        };
        let rename = Change::Rename {
            from: b"a".as_slice().into(),
            to: b"b".as_slice().into(),
        };
        let files = files(&[folder, create("a/log", 1), create("ab", 3), rename]);
        assert_eq!(files.find(b"b/log"), Some(Item::File(1)));
        assert_eq!(files.find(b"a"), None);
        let names: Vec<_> = files.list(b".").map(|(name, _)| name).collect();
        assert_eq!(names, [&b"ab"[..], b"b"]);
    }

    #[test]
    fn deleted_files_can_be_used_until_they_are_freed() {
        let mut files = files(&[
            create("log", 1),
            Change::Delete {
                path: b"log".as_slice().into(),
            },
            write(0, "x"),
        ]);
        assert_eq!(text(&files), "x");
        files.free_deleted();
        assert_eq!(files.file(1), None);
    }
}
