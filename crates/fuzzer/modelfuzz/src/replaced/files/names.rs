//! Keeps the names in the model equal to the real ones.
//!
//! Not every call that changes a name passes through us: `tempfile` makes raw system calls, and glibc calls itself. We
//! therefore look at the results. Each directory's modification time is set back afterwards, so any other time means
//! that it has changed again.

use std::collections::VecDeque;
use std::ffi::{OsStr, c_int};
use std::fs::{self, File, Metadata};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use modelfuzz_core::environment;
use modelfuzz_disk::{Change, InodeId, Kind, Name};

use super::directory::Directory;
use super::link_to;
use crate::replaced::clocks::to_timespec;

/// The bits of a mode that `chmod` sets.
pub(super) const PERMISSIONS: u32 = 0o7777;

/// A name, and what it really refers to.
type Entry = (Name, Option<Metadata>);

impl Directory {
    /// Catches up with all changes that we have not seen.
    pub fn refresh_names(&mut self) -> io::Result<()> {
        if self.is_frozen() {
            return Ok(());
        }

        let mut names = Vec::new();
        for (&directory, handle) in &self.handles {
            if handle.metadata()?.modified()? != UNIX_EPOCH + environment::start_date() {
                names.extend(self.list(directory)?);
            }
        }
        self.update_names(names)
    }

    /// Catches up with a change to these names.
    pub fn update_names(&mut self, names: Vec<Name>) -> io::Result<()> {
        if self.is_frozen() {
            return Ok(());
        }

        let mut entries = Vec::new();
        let mut pending = VecDeque::from(names);
        let mut next = 0;
        while !pending.is_empty() {
            for name in pending.drain(..) {
                let real = fs::symlink_metadata(self.path_of(&name)).ok();
                entries.push((name, real));
            }

            // Additions come first, so that a move is a rename. A new directory brings further names.
            for (name, real) in &entries[next..] {
                if let Some(real) = real {
                    pending.extend(self.add_name(name, real, &entries)?);
                }
            }
            next = entries.len();
        }

        for (name, real) in entries {
            set_modified(
                self.handles[&name.directory].as_raw_fd(),
                environment::start_date(),
            );
            if real.is_none() && self.disk.find(&name).is_some() {
                self.disk.change(Change::Remove { name });
            }
        }
        Ok(())
    }

    /// Makes a name refer to a real inode. Returns the names in it, if it is a new directory.
    fn add_name(
        &mut self,
        name: &Name,
        real: &Metadata,
        entries: &[Entry],
    ) -> io::Result<Vec<Name>> {
        let Some(&inode) = self.inodes.get(&real.ino()) else {
            return self.create_inode(name, real);
        };
        let replaced = self.disk.find(name);
        if replaced == Some(inode) {
            return Ok(Vec::new());
        }

        let in_model = |real: &Option<Metadata>| self.inodes.get(&real.as_ref()?.ino()).copied();
        let source = (entries.iter()).find(|(from, real)| {
            self.disk.find(from) == Some(inode) && in_model(real) != Some(inode)
        });

        let to = name.clone();
        let change = match source {
            Some((from, real)) => Change::Rename {
                from: from.clone(),
                to,
                exchanges: replaced.is_some() && in_model(real) == replaced,
            },
            None => Change::Link { inode, name: to },
        };
        self.disk.change(change);
        Ok(Vec::new())
    }

    fn create_inode(&mut self, name: &Name, real: &Metadata) -> io::Result<Vec<Name>> {
        let path = self.path_of(name);
        let kind = match real.mode() & libc::S_IFMT {
            libc::S_IFREG => Kind::file(),
            libc::S_IFDIR => Kind::directory(name.directory),
            libc::S_IFLNK => Kind::Link {
                target: fs::read_link(&path)?.into_os_string().into_vec(),
            },
            _ => Kind::Pipe,
        };

        let inode = self
            .disk
            .create(Some(name.clone()), kind, real.mode() & PERMISSIONS);
        self.inodes.insert(real.ino(), inode);
        if !real.is_dir() {
            return Ok(Vec::new());
        }

        self.add_handle(inode, &path)?;
        self.list(inode)
    }

    pub(super) fn add_handle(&mut self, directory: InodeId, path: &Path) -> io::Result<()> {
        let handle = File::open(path)?;
        set_modified(handle.as_raw_fd(), environment::start_date());

        // A node may create and remove any number of directories, but descriptors are scarce.
        let disk = &self.disk;
        self.handles.retain(|known, _| disk.inode(*known).links > 0);
        self.handles.insert(directory, handle);
        Ok(())
    }

    /// Lists the names that a directory has in the model or in reality.
    fn list(&self, directory: InodeId) -> io::Result<Vec<Name>> {
        let known = self
            .disk
            .entries(directory)
            .expect("only directories have handles");
        let mut texts = Vec::from_iter(known.keys().cloned());

        for entry in fs::read_dir(link_to(self.handles[&directory].as_raw_fd()))? {
            texts.push(entry?.file_name().into_vec());
        }
        texts.sort_unstable();
        texts.dedup();
        Ok(texts
            .into_iter()
            .map(|text| Name { directory, text })
            .collect())
    }

    fn path_of(&self, name: &Name) -> PathBuf {
        link_to(self.handles[&name.directory].as_raw_fd()).join(OsStr::from_bytes(&name.text))
    }
}

/// Sets the access and modification times of an open file, which would otherwise come from the real clock.
pub(super) fn set_modified(descriptor: c_int, date: Duration) {
    let times = [to_timespec(date); 2];

    // SAFETY: the call reads two times. If it fails, the directory is merely listed again.
    unsafe { libc::futimens(descriptor, times.as_ptr()) };
}
