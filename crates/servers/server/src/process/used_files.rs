//! The host files that servers read, such as programs, libraries and jars.
//!
//! Servers map these files and reopen them on restart, so they must not change during a run.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::rc::Rc;

/// The files that any process of a run has read. All clones share one list.
#[derive(Clone, Debug, Default)]
pub(crate) struct UsedFiles {
    list: Rc<RefCell<List>>,
    /// Whether the process that owns this clone makes the requests, and so is no part of the system.
    pub is_client: bool,
}

#[derive(Debug, Default)]
struct List {
    files: BTreeMap<PathBuf, UsedFile>,
    /// The first file found to have changed.
    changed: Option<PathBuf>,
    /// The breakpoints that were hit, as indices of a file and of its function.
    functions: BTreeSet<(usize, usize)>,
}

/// A file as it was when a server first read it.
#[derive(Clone, Debug)]
pub(crate) struct UsedFile {
    pub path: PathBuf,
    pub is_program: bool,
    /// Whether only the client program, shell requests or test commands have read it.
    pub is_only_for_clients: bool,
    stamp: Option<Stamp>,
}

/// The file metadata used to detect changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Stamp {
    inode: u64,
    size: u64,
    modified: (i64, i64),
}

impl Stamp {
    fn of(path: &Path) -> Option<Stamp> {
        let metadata = path.metadata().ok()?;
        Some(Stamp {
            inode: metadata.ino(),
            size: metadata.size(),
            modified: (metadata.mtime(), metadata.mtime_nsec()),
        })
    }
}

impl UsedFile {
    pub(crate) fn has_changed(&self) -> bool {
        Stamp::of(&self.path) != self.stamp
    }
}

impl UsedFiles {
    /// Records that a server opened a file, and checks whether it has changed.
    pub(crate) fn add(&self, path: &[u8], is_program: bool) {
        let path = Path::new(OsStr::from_bytes(path));
        let stamp = Stamp::of(path);

        let list = &mut *self.list.borrow_mut();
        let file = list
            .files
            .entry(path.to_owned())
            .or_insert_with(|| UsedFile {
                path: path.to_owned(),
                is_program,
                is_only_for_clients: true,
                stamp,
            });
        file.is_program |= is_program;
        file.is_only_for_clients &= self.is_client;
        if file.stamp != stamp {
            list.changed.get_or_insert_with(|| path.to_owned());
        }
    }

    pub(crate) fn add_function(&self, file: usize, function: usize) {
        self.list.borrow_mut().functions.insert((file, function));
    }

    pub(crate) fn has_function(&self, file: usize, function: usize) -> bool {
        self.list.borrow().functions.contains(&(file, function))
    }

    /// Examines all files. `add` misses a removed file, because no server can open it.
    pub(crate) fn look_for_changes(&self) {
        let list = &mut *self.list.borrow_mut();
        if let Some(file) = list.files.values().find(|file| file.has_changed()) {
            list.changed.get_or_insert_with(|| file.path.clone());
        }
    }

    /// Returns a message for the user if a change was noticed.
    pub(crate) fn check(&self) -> Result<(), String> {
        match &self.list.borrow().changed {
            Some(path) => Err(format!(
                "{} has changed since the run started\n\
                 help: restart the run. To rebuild during a run, point the cluster file at a copy",
                path.display()
            )),
            None => Ok(()),
        }
    }

    pub(crate) fn list(&self) -> Vec<UsedFile> {
        self.list.borrow().files.values().cloned().collect()
    }
}
