//! The open files of a program.

use std::collections::BTreeMap;

use crate::files::{Change, File, Files, Item};

/// The number of the first descriptor that a program opens. The numbers before it belong to the
/// input, the outputs and the folder of the node.
const FIRST: u32 = ROOT + 1;

/// The descriptor of the folder of the node.
pub(crate) const ROOT: u32 = 3;

/// The maximum length of a file in bytes.
const MAX_FILE_LENGTH: usize = 1 << 30;

/// The errors of calls on files, with their numbers in WASI.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Errno {
    BadDescriptor = 8,
    Exists = 20,
    Invalid = 28,
    IsFolder = 31,
    Missing = 44,
    NotFolder = 54,
    NotEmpty = 55,
}

/// An open file or folder.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Open {
    item: Item,
    path: Box<[u8]>,
    position: usize,
    flags: Flags,
}

/// The ways to open a file. The names are those of POSIX.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Flags {
    pub read: bool,
    pub write: bool,
    pub create: bool,
    pub directory: bool,
    pub exclusive: bool,
    pub truncate: bool,
    pub append: bool,
    pub sync: bool,
}

/// The files that a program sees, and its open descriptors.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Descriptors {
    pub files: Files,
    open: BTreeMap<u32, Open>,
    /// The number of the newest file or folder.
    newest: u64,
    /// The changes since the last call of [`Descriptors::take_changes`].
    changes: Vec<Change>,
}

type Result<T> = std::result::Result<T, Errno>;

impl Descriptors {
    /// Returns the descriptors of a program that starts: only the folder of the node is open.
    pub(crate) fn new(mut files: Files) -> Descriptors {
        files.free_deleted();
        let newest = files.newest();
        Descriptors {
            files,
            newest,
            ..Descriptors::default()
        }
    }

    /// Returns the changes of files since the last call.
    pub(crate) fn take_changes(&mut self) -> Vec<Change> {
        std::mem::take(&mut self.changes)
    }

    /// Applies a change to the files that the program sees, and records it for the simulated disk.
    fn change(&mut self, change: Change) {
        self.files.apply(&change);
        self.changes.push(change);
    }

    fn opened(&self, descriptor: u32) -> Result<&Open> {
        self.open.get(&descriptor).ok_or(Errno::BadDescriptor)
    }

    /// Returns the path of a name that is relative to an open folder.
    fn path(&self, folder: u32, name: &[u8]) -> Result<Box<[u8]>> {
        let base = if folder == ROOT {
            &b"."[..]
        } else {
            &self.opened(folder)?.path
        };

        let mut path: Vec<&[u8]> = Vec::new();
        for part in [base, name].into_iter().flat_map(components) {
            match part {
                b"" | b"." => {}
                b".." => {
                    path.pop();
                }
                _ => path.push(part),
            }
        }

        Ok(if path.is_empty() {
            b".".as_slice().into()
        } else {
            path.join(&b'/').into()
        })
    }

    /// Returns the file or folder at a path.
    fn item_at(&self, path: &[u8]) -> Result<Item> {
        if let Some(item) = self.files.find(path) {
            return Ok(item);
        }

        // POSIX has a separate error for a path that leads through a file.
        for (index, &byte) in path.iter().enumerate() {
            if byte == b'/' && matches!(self.files.find(&path[..index]), Some(Item::File(_))) {
                return Err(Errno::NotFolder);
            }
        }
        Err(Errno::Missing)
    }

    /// Checks that the folder of a new name exists.
    fn check_parent(&self, path: &[u8]) -> Result<()> {
        let parent = match path.iter().rposition(|&byte| byte == b'/') {
            Some(slash) => &path[..slash],
            None => b".",
        };

        match self.item_at(parent)? {
            Item::Folder(_) => Ok(()),
            Item::File(_) => Err(Errno::NotFolder),
        }
    }

    fn new_number(&mut self) -> u64 {
        self.newest += 1;
        self.newest
    }

    /// Opens a file or folder and returns its descriptor.
    pub(crate) fn open(
        &mut self,
        folder: u32,
        name: &[u8],
        flags: Flags,
        time: u64,
    ) -> Result<u32> {
        let path = self.path(folder, name)?;
        let item = match self.item_at(&path) {
            Ok(_) if flags.create && flags.exclusive => return Err(Errno::Exists),
            Ok(Item::File(_)) if flags.directory => return Err(Errno::NotFolder),
            Ok(Item::Folder(_)) if flags.create || flags.truncate || flags.write => {
                return Err(Errno::IsFolder);
            }
            Ok(item) => item,
            Err(errno) if !flags.create => return Err(errno),
            Err(_) => {
                self.check_parent(&path)?;
                let file = self.new_number();
                self.change(Change::CreateFile {
                    path: path.clone(),
                    file,
                    time,
                });
                Item::File(file)
            }
        };

        if flags.truncate
            && let Item::File(file) = item
        {
            self.change(Change::Resize {
                file,
                length: 0,
                time,
            });
        }

        // As in POSIX, the program gets the lowest free descriptor.
        let free = (FIRST..)
            .find(|descriptor| !self.open.contains_key(descriptor))
            .ok_or(Errno::Invalid)?;
        self.open.insert(
            free,
            Open {
                item,
                path,
                position: 0,
                flags,
            },
        );
        Ok(free)
    }

    /// Closes a descriptor.
    pub(crate) fn close(&mut self, descriptor: u32) -> Result<()> {
        self.open.remove(&descriptor).ok_or(Errno::BadDescriptor)?;
        Ok(())
    }

    /// Returns the file or folder of a descriptor, and its path.
    pub(crate) fn item(&self, descriptor: u32) -> Result<(Item, &[u8])> {
        if descriptor == ROOT {
            return Ok((Item::Folder(0), b"."));
        }
        self.opened(descriptor).map(|open| (open.item, &*open.path))
    }

    /// Returns the file or folder with a name.
    pub(crate) fn find(&self, folder: u32, name: &[u8]) -> Result<Item> {
        self.item_at(&self.path(folder, name)?)
    }

    fn file(&self, descriptor: u32) -> Result<(u64, &File)> {
        let Item::File(number) = self.opened(descriptor)?.item else {
            return Err(Errno::IsFolder);
        };
        let file = self.files.file(number).expect("open files are not freed");
        Ok((number, file))
    }

    /// Reads from a position, or from that of the descriptor. Returns the number of bytes.
    pub(crate) fn read(
        &mut self,
        descriptor: u32,
        at: Option<usize>,
        into: &mut [u8],
    ) -> Result<usize> {
        let open = self.opened(descriptor)?;
        if !open.flags.read {
            return Err(Errno::BadDescriptor);
        }

        let from = at.unwrap_or(open.position);
        let (_, file) = self.file(descriptor)?;
        // A position after the end of the file is valid.
        let bytes = file.data.get(from..).unwrap_or_default();
        let length = bytes.len().min(into.len());
        into[..length].copy_from_slice(&bytes[..length]);

        self.advance(descriptor, at, from + length);
        Ok(length)
    }

    /// Writes at a position, or at that of the descriptor.
    pub(crate) fn write(
        &mut self,
        descriptor: u32,
        at: Option<usize>,
        data: &[u8],
        time: u64,
    ) -> Result<()> {
        let (file, File { data: old, .. }) = self.file(descriptor)?;
        let Open {
            position, flags, ..
        } = *self.opened(descriptor)?;
        if !flags.write {
            return Err(Errno::BadDescriptor);
        }

        // As in Linux, the flag for appending overrides the position of the call.
        let to = if flags.append {
            old.len()
        } else {
            at.unwrap_or(position)
        };

        // An empty write must not extend the file to the position.
        if data.is_empty() {
            return Ok(());
        }
        if to.saturating_add(data.len()) > MAX_FILE_LENGTH {
            return Err(Errno::Invalid);
        }

        self.change(Change::Write {
            file,
            at: to,
            data: data.into(),
            time,
        });
        if flags.sync {
            self.change(Change::Sync { file });
        }
        self.advance(descriptor, at, to + data.len());
        Ok(())
    }

    /// Moves the position of a descriptor, unless the call had a position of its own.
    fn advance(&mut self, descriptor: u32, at: Option<usize>, position: usize) {
        if at.is_none() {
            let open = self.open.get_mut(&descriptor).expect("the file is open");
            open.position = position;
        }
    }

    /// Sets the position of a descriptor relative to the start (0), the position (1) or the end (2)
    /// of its file.
    pub(crate) fn seek(&mut self, descriptor: u32, offset: i64, whence: u32) -> Result<u64> {
        let open = self.opened(descriptor)?;
        let base = match (whence, open.item) {
            (0, _) => 0,
            (1, _) => open.position,
            (2, Item::File(_)) => self.file(descriptor)?.1.data.len(),
            _ => return Err(Errno::Invalid),
        };

        let position = (base as i64).checked_add(offset).ok_or(Errno::Invalid)?;
        let position = usize::try_from(position).map_err(|_| Errno::Invalid)?;
        self.advance(descriptor, None, position);
        Ok(position as u64)
    }

    /// Sets the length of a file.
    pub(crate) fn resize(&mut self, descriptor: u32, length: u64, time: u64) -> Result<()> {
        if length > MAX_FILE_LENGTH as u64 {
            return Err(Errno::Invalid);
        }
        let length = length as usize;
        let (file, _) = self.file(descriptor)?;
        if !self.opened(descriptor)?.flags.write {
            return Err(Errno::Invalid);
        }

        self.change(Change::Resize { file, length, time });
        Ok(())
    }

    /// Makes the data of a file durable.
    pub(crate) fn sync(&mut self, descriptor: u32) -> Result<()> {
        // A folder needs no sync, because names are durable at once.
        if let (Item::File(file), _) = self.item(descriptor)? {
            self.change(Change::Sync { file });
        }
        Ok(())
    }

    /// Creates a folder.
    pub(crate) fn create_folder(&mut self, folder: u32, name: &[u8]) -> Result<()> {
        let path = self.path(folder, name)?;
        if self.files.find(&path).is_some() {
            return Err(Errno::Exists);
        }
        self.check_parent(&path)?;

        let folder = self.new_number();
        self.change(Change::CreateFolder { path, folder });
        Ok(())
    }

    /// Deletes a file, or an empty folder.
    pub(crate) fn delete(&mut self, folder: u32, name: &[u8], is_folder: bool) -> Result<()> {
        let path = self.path(folder, name)?;
        match (self.item_at(&path)?, is_folder) {
            (Item::File(_), true) => return Err(Errno::NotFolder),
            (Item::Folder(_), false) => return Err(Errno::IsFolder),
            (Item::Folder(_), true) if *path == *b"." => return Err(Errno::Invalid),
            (Item::Folder(_), true) if self.files.list(&path).next().is_some() => {
                return Err(Errno::NotEmpty);
            }
            _ => {}
        }

        self.change(Change::Delete { path });
        Ok(())
    }

    /// Gives a file or folder another name.
    pub(crate) fn rename(
        &mut self,
        folder: u32,
        name: &[u8],
        to_folder: u32,
        to_name: &[u8],
    ) -> Result<()> {
        let from = self.path(folder, name)?;
        let to = self.path(to_folder, to_name)?;
        self.check_parent(&from)?;
        self.check_parent(&to)?;
        let item = self.item_at(&from)?;

        // A folder cannot move into itself.
        let inside = to
            .strip_prefix(&*from)
            .is_some_and(|rest| rest.first().is_none_or(|byte| *byte == b'/'));
        match (item, self.files.find(&to)) {
            _ if from == to => return Ok(()),
            _ if inside || *from == *b"." => return Err(Errno::Invalid),
            (Item::File(_), Some(Item::Folder(_))) => return Err(Errno::IsFolder),
            (Item::Folder(_), Some(Item::File(_))) => return Err(Errno::NotFolder),
            (_, Some(Item::Folder(_))) if self.files.list(&to).next().is_some() => {
                return Err(Errno::NotEmpty);
            }
            _ => {}
        }

        self.change(Change::Rename { from, to });
        Ok(())
    }
}

fn components(path: &[u8]) -> impl Iterator<Item = &[u8]> {
    path.split(|&byte| byte == b'/')
}

#[cfg(test)]
mod tests {
    use super::*;

    const CREATE: Flags = Flags {
        read: true,
        write: true,
        create: true,
        directory: false,
        exclusive: false,
        truncate: false,
        append: false,
        sync: false,
    };

    #[test]
    fn files_are_written_and_read() {
        let mut files = Descriptors::default();
        let file = files.open(ROOT, b"log", CREATE, 0).unwrap();
        files.write(file, None, b"one two", 5).unwrap();
        files.write(file, Some(4), b"2", 6).unwrap();

        assert_eq!(files.seek(file, -3, 2), Ok(4));
        let mut read = [0; 8];
        assert_eq!(
            (files.read(file, None, &mut read), &read[..3]),
            (Ok(3), &b"2wo"[..])
        );
        assert_eq!(files.read(file, None, &mut read), Ok(0));

        assert_eq!(files.close(file), Ok(()));
        assert_eq!(files.read(file, None, &mut read), Err(Errno::BadDescriptor));

        let appending = files
            .open(
                ROOT,
                b"log",
                Flags {
                    write: true,
                    append: true,
                    sync: true,
                    ..Flags::default()
                },
                0,
            )
            .unwrap();
        files.write(appending, None, b"!", 7).unwrap();
        let Ok(Item::File(number)) = files.find(ROOT, b"./x/../log") else {
            panic!("the file is missing")
        };
        assert_eq!(files.files.file(number).unwrap().data, b"one 2wo!");
        assert_eq!(files.take_changes().len(), 5);
    }

    #[test]
    fn impossible_calls_fail() {
        let mut files = Descriptors::default();
        assert_eq!(
            files.open(ROOT, b"log", Flags::default(), 0),
            Err(Errno::Missing)
        );
        assert_eq!(files.open(ROOT, b"a/log", CREATE, 0), Err(Errno::Missing));
        assert_eq!(files.open(9, b"log", CREATE, 0), Err(Errno::BadDescriptor));

        files.create_folder(ROOT, b"a").unwrap();
        let file = files.open(ROOT, b"a/log", CREATE, 0).unwrap();
        assert_eq!(files.open(ROOT, b"a", CREATE, 0), Err(Errno::IsFolder));
        assert_eq!(
            files.open(
                ROOT,
                b"a/log",
                Flags {
                    exclusive: true,
                    ..CREATE
                },
                0
            ),
            Err(Errno::Exists)
        );
        assert_eq!(
            files.open(ROOT, b"a/log/b", CREATE, 0),
            Err(Errno::NotFolder)
        );

        assert_eq!(files.delete(ROOT, b"a", true), Err(Errno::NotEmpty));
        assert_eq!(files.delete(ROOT, b"a", false), Err(Errno::IsFolder));
        assert_eq!(files.rename(ROOT, b"a", ROOT, b"a/b"), Err(Errno::Invalid));
        assert_eq!(
            files.rename(ROOT, b"a", ROOT, b"a/log"),
            Err(Errno::Invalid)
        );
        assert_eq!(files.resize(file, 1 << 40, 0), Err(Errno::Invalid));
        assert_eq!(files.seek(file, -1, 0), Err(Errno::Invalid));
    }
}
