//! The open files of a program.

use std::collections::BTreeMap;

use crate::files::{Change, File, Files, Item};

/// The number of the first descriptor that a program opens. The numbers before it belong to the input, the outputs and the
/// folder of the node.
const FIRST: u32 = ROOT + 1;

/// The descriptor of the folder of the node.
pub const ROOT: u32 = 3;

/// The errors of calls on files, with their numbers in WASI.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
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
pub struct Flags {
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
pub struct Descriptors {
    pub files: Files,
    open: BTreeMap<u32, Open>,
    /// The number of the newest file or folder.
    newest: u64,
    /// The changes since the last call of [`Descriptors::take_changes`].
    changes: Vec<Change>,
}

type Result<T> = std::result::Result<T, Failure>;

impl Descriptors {
    /// Returns the descriptors of a program that starts: only the folder of the node is open.
    pub fn new(mut files: Files) -> Descriptors {
        files.free_deleted();
        let newest = files.newest();
        Descriptors {
            files,
            newest,
            ..Descriptors::default()
        }
    }

    /// Returns the changes of files since the last call.
    pub fn take_changes(&mut self) -> Vec<Change> {
        std::mem::take(&mut self.changes)
    }

    fn change(&mut self, change: Change) {
        self.files.apply(&change);
        self.changes.push(change);
    }

    fn opened(&self, descriptor: u32) -> Result<&Open> {
        self.open.get(&descriptor).ok_or(Failure::BadDescriptor)
    }

    /// Returns the path of a name that is relative to an open folder.
    fn path(&self, folder: u32, name: &[u8]) -> Result<Box<[u8]>> {
        let base = if folder == ROOT {
            &b"."[..]
        } else {
            &self.opened(folder)?.path
        };
        let mut path: Vec<&[u8]> = Vec::new();
        for part in base
            .split(|byte| *byte == b'/')
            .chain(name.split(|byte| *byte == b'/'))
        {
            match part {
                b"" | b"." => {}
                b".." => drop(path.pop()),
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
    fn at(&self, path: &[u8]) -> Result<Item> {
        self.files.find(path).ok_or_else(|| {
            let mut folders = path
                .iter()
                .enumerate()
                .filter(|(_, byte)| **byte == b'/')
                .filter_map(|(at, _)| path.get(..at));
            let in_file =
                folders.any(|folder| matches!(self.files.find(folder), Some(Item::File(_))));
            if in_file {
                Failure::NotFolder
            } else {
                Failure::Missing
            }
        })
    }

    /// Checks that the folder of a new name exists.
    fn check_parent(&self, path: &[u8]) -> Result<()> {
        let slash = path.iter().rposition(|byte| *byte == b'/');
        match self.at(slash.and_then(|slash| path.get(..slash)).unwrap_or(b"."))? {
            Item::Folder(_) => Ok(()),
            Item::File(_) => Err(Failure::NotFolder),
        }
    }

    fn next(&mut self) -> u64 {
        self.newest += 1;
        self.newest
    }

    /// Opens a file or folder and returns its descriptor.
    pub fn open(&mut self, folder: u32, name: &[u8], flags: Flags, time: u64) -> Result<u32> {
        let path = self.path(folder, name)?;
        let item = match self.at(&path) {
            Ok(_) if flags.create && flags.exclusive => return Err(Failure::Exists),
            Ok(Item::File(_)) if flags.directory => return Err(Failure::NotFolder),
            Ok(Item::Folder(_)) if flags.create || flags.truncate || flags.write => {
                return Err(Failure::IsFolder);
            }
            Ok(item) => item,
            Err(failure) if !flags.create => return Err(failure),
            Err(_) => {
                self.check_parent(&path)?;
                let file = self.next();
                self.change(Change::CreateFile {
                    path: path.clone(),
                    file,
                    time,
                });
                Item::File(file)
            }
        };
        if let (Item::File(file), true) = (item, flags.truncate) {
            self.change(Change::Resize {
                file,
                length: 0,
                time,
            });
        }
        let free = (FIRST..)
            .find(|descriptor| !self.open.contains_key(descriptor))
            .ok_or(Failure::Invalid)?;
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
    pub fn close(&mut self, descriptor: u32) -> Result<()> {
        self.open
            .remove(&descriptor)
            .map(drop)
            .ok_or(Failure::BadDescriptor)
    }

    /// Returns the file or folder of a descriptor, and its path.
    pub fn item(&self, descriptor: u32) -> Result<(Item, &[u8])> {
        if descriptor == ROOT {
            return Ok((Item::Folder(0), b"."));
        }
        self.opened(descriptor).map(|open| (open.item, &*open.path))
    }

    /// Returns the file or folder with a name.
    pub fn find(&self, folder: u32, name: &[u8]) -> Result<Item> {
        self.at(&self.path(folder, name)?)
    }

    fn file(&self, descriptor: u32) -> Result<(u64, &File)> {
        let Item::File(number) = self.opened(descriptor)?.item else {
            return Err(Failure::IsFolder);
        };
        self.files
            .file(number)
            .map(|file| (number, file))
            .ok_or(Failure::BadDescriptor)
    }

    /// Reads from a position, or from that of the descriptor. Returns the number of bytes.
    pub fn read(&mut self, descriptor: u32, at: Option<usize>, into: &mut [u8]) -> Result<usize> {
        let open = self.opened(descriptor)?;
        if !open.flags.read {
            return Err(Failure::BadDescriptor);
        }
        let from = at.unwrap_or(open.position);
        let (_, file) = self.file(descriptor)?;
        let bytes = file.data.get(from..).unwrap_or_default();
        let length = bytes.len().min(into.len());
        into.iter_mut()
            .zip(bytes)
            .for_each(|(to, from)| *to = *from);
        self.advance(descriptor, at, from + length);
        Ok(length)
    }

    /// Writes at a position, or at that of the descriptor.
    pub fn write(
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
            return Err(Failure::BadDescriptor);
        }
        let to = if flags.append {
            old.len()
        } else {
            at.unwrap_or(position)
        };
        if data.is_empty() {
            return Ok(());
        }
        if to.saturating_add(data.len()) > LONGEST {
            return Err(Failure::Invalid);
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
        if let (None, Some(open)) = (at, self.open.get_mut(&descriptor)) {
            open.position = position;
        }
    }

    /// Sets the position of a descriptor relative to the start (0), the position (1) or the end (2) of its file.
    pub fn seek(&mut self, descriptor: u32, offset: i64, whence: u32) -> Result<u64> {
        let open = self.opened(descriptor)?;
        let base = match (whence, open.item) {
            (0, _) => 0,
            (1, _) => open.position,
            (2, Item::File(_)) => self.file(descriptor)?.1.data.len(),
            _ => return Err(Failure::Invalid),
        };
        let position = i64::try_from(base)
            .ok()
            .and_then(|base| base.checked_add(offset));
        let position = position
            .and_then(|position| usize::try_from(position).ok())
            .ok_or(Failure::Invalid)?;
        self.advance(descriptor, None, position);
        Ok(position as u64)
    }

    /// Sets the length of a file.
    pub fn resize(&mut self, descriptor: u32, length: u64, time: u64) -> Result<()> {
        let length = usize::try_from(length)
            .ok()
            .filter(|length| *length <= LONGEST)
            .ok_or(Failure::Invalid)?;
        let (file, _) = self.file(descriptor)?;
        if !self.opened(descriptor)?.flags.write {
            return Err(Failure::Invalid);
        }
        self.change(Change::Resize { file, length, time });
        Ok(())
    }

    /// Makes the data of a file durable.
    pub fn sync(&mut self, descriptor: u32) -> Result<()> {
        if let (Item::File(file), _) = self.item(descriptor)? {
            self.change(Change::Sync { file });
        }
        Ok(())
    }

    /// Creates a folder.
    pub fn create_folder(&mut self, folder: u32, name: &[u8]) -> Result<()> {
        let path = self.path(folder, name)?;
        if self.files.find(&path).is_some() {
            return Err(Failure::Exists);
        }
        self.check_parent(&path)?;
        let folder = self.next();
        self.change(Change::CreateFolder { path, folder });
        Ok(())
    }

    /// Deletes a file, or an empty folder.
    pub fn delete(&mut self, folder: u32, name: &[u8], is_folder: bool) -> Result<()> {
        let path = self.path(folder, name)?;
        match (self.at(&path)?, is_folder) {
            (Item::File(_), true) => return Err(Failure::NotFolder),
            (Item::Folder(_), false) => return Err(Failure::IsFolder),
            (Item::Folder(_), true) if *path == *b"." => return Err(Failure::Invalid),
            (Item::Folder(_), true) if self.files.list(&path).next().is_some() => {
                return Err(Failure::NotEmpty);
            }
            _ => {}
        }
        self.change(Change::Delete { path });
        Ok(())
    }

    /// Gives a file or folder another name.
    pub fn rename(
        &mut self,
        folder: u32,
        name: &[u8],
        to_folder: u32,
        to_name: &[u8],
    ) -> Result<()> {
        let (from, to) = (self.path(folder, name)?, self.path(to_folder, to_name)?);
        self.check_parent(&from)?;
        self.check_parent(&to)?;
        let item = self.at(&from)?;
        let inside = to
            .strip_prefix(&*from)
            .is_some_and(|rest| rest.first().is_none_or(|byte| *byte == b'/'));
        match (item, self.files.find(&to)) {
            _ if from == to => return Ok(()),
            _ if inside || *from == *b"." => return Err(Failure::Invalid),
            (Item::File(_), Some(Item::Folder(_))) => return Err(Failure::IsFolder),
            (Item::Folder(_), Some(Item::File(_))) => return Err(Failure::NotFolder),
            (_, Some(Item::Folder(_))) if self.files.list(&to).next().is_some() => {
                return Err(Failure::NotEmpty);
            }
            _ => {}
        }
        self.change(Change::Rename { from, to });
        Ok(())
    }
}

/// The maximum length of a file in bytes.
const LONGEST: usize = 1 << 30;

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
        assert_eq!(
            files.read(file, None, &mut read),
            Err(Failure::BadDescriptor)
        );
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
            Err(Failure::Missing)
        );
        assert_eq!(files.open(ROOT, b"a/log", CREATE, 0), Err(Failure::Missing));
        assert_eq!(
            files.open(9, b"log", CREATE, 0),
            Err(Failure::BadDescriptor)
        );
        files.create_folder(ROOT, b"a").unwrap();
        let file = files.open(ROOT, b"a/log", CREATE, 0).unwrap();
        assert_eq!(files.open(ROOT, b"a", CREATE, 0), Err(Failure::IsFolder));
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
            Err(Failure::Exists)
        );
        assert_eq!(
            files.open(ROOT, b"a/log/b", CREATE, 0),
            Err(Failure::NotFolder)
        );
        assert_eq!(files.delete(ROOT, b"a", true), Err(Failure::NotEmpty));
        assert_eq!(files.delete(ROOT, b"a", false), Err(Failure::IsFolder));
        assert_eq!(
            files.rename(ROOT, b"a", ROOT, b"a/b"),
            Err(Failure::Invalid)
        );
        assert_eq!(
            files.rename(ROOT, b"a", ROOT, b"a/log"),
            Err(Failure::Invalid)
        );
        assert_eq!(files.resize(file, 1 << 40, 0), Err(Failure::Invalid));
        assert_eq!(files.seek(file, -1, 0), Err(Failure::Invalid));
    }
}
