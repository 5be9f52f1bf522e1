//! One node's directory, through its crashes and restarts.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, c_int};
use std::fs::{self, File, Permissions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use modelfuzz_core::environment;
use modelfuzz_disk::{Disk, HOME, InodeId, Kind};
use modelfuzz_simulator::{Instance, Loss};

use super::raw_syncs::RawSyncs;
use super::{link_to, names};

/// The subdirectory that the node gets, so that it can also rename or remove that, and sync its parent.
const DATA: &str = "data";

pub(super) struct Directory {
    pub instance: Instance,
    /// The real counterpart of [`HOME`].
    home: PathBuf,
    pub(super) disk: Disk,
    device: u64,
    /// The real inode of `home`. Those of earlier lives are lower.
    first_inode: u64,
    /// The model's inode for each real one.
    pub(super) inodes: BTreeMap<u64, InodeId>,
    /// The real counterpart of each directory in the model.
    pub(super) handles: BTreeMap<InodeId, File>,
    /// The files that have been opened with `O_DSYNC`.
    pub synchronous: BTreeSet<InodeId>,
    /// The files that have been mapped, so that they can change without a trace.
    pub mapped: BTreeSet<InodeId>,
    /// The number of the sync during which the node crashes, counting from 1, and what is lost.
    pub planned_crash: Option<(u8, Loss)>,
    /// How the node has crashed, if it has. The model then ignores whatever its code still does.
    pub loss: Option<Loss>,
}

pub(super) fn empty_disk() -> Disk {
    let mut disk = Disk::default();
    disk.create_directories(HOME, [DATA], 0o700);
    disk.sync_all();
    disk
}

impl Directory {
    pub fn create(instance: Instance, root: &Path) -> io::Result<Directory> {
        let suffix = if instance.is_twin { "-twin" } else { "" };
        let mut directory = Directory {
            instance,
            home: root.join(format!("{}{suffix}", instance.node)),
            disk: empty_disk(),
            device: 0,
            first_inode: 0,
            inodes: BTreeMap::new(),
            handles: BTreeMap::new(),
            synchronous: BTreeSet::new(),
            mapped: BTreeSet::new(),
            planned_crash: None,
            loss: None,
        };
        directory.build()?;
        Ok(directory)
    }

    pub fn path(&self) -> PathBuf {
        self.home.join(DATA)
    }

    pub fn is_frozen(&self) -> bool {
        self.loss.is_some()
    }

    pub fn remove(self) -> io::Result<()> {
        fs::remove_dir_all(&self.home)
    }

    pub fn inode_of(&self, status: &libc::stat) -> Option<InodeId> {
        let inode = self.inodes.get(&status.st_ino).copied();
        inode.filter(|_| status.st_dev == self.device)
    }

    /// Adds an open file that no known call has created, if it belongs here.
    pub fn discover(&mut self, descriptor: c_int, status: &libc::stat) -> io::Result<()> {
        if status.st_dev != self.device
            || !fs::read_link(link_to(descriptor))?.starts_with(&self.home)
        {
            return Ok(());
        }
        if status.st_ino < self.first_inode {
            environment::report_sharing("a node uses a file that an earlier life has opened");
        }

        self.refresh_names()?;
        if !self.inodes.contains_key(&status.st_ino) {
            // `O_TMPFILE` creates a file that gets its name later.
            let kind = match status.st_mode & libc::S_IFMT {
                libc::S_IFDIR => Kind::directory(HOME),
                _ => Kind::file(),
            };
            let inode = self
                .disk
                .create(None, kind, status.st_mode & names::PERMISSIONS);
            self.inodes.insert(status.st_ino, inode);
        }
        Ok(())
    }

    /// Makes a file or directory durable, or everything if there is none, unless the node crashes first.
    pub fn sync(&mut self, target: Option<(InodeId, &Path)>) -> io::Result<()> {
        if let Some((syncs, loss)) = self.planned_crash {
            if syncs == 1 {
                return self.crash(loss);
            }
            self.planned_crash = Some((syncs - 1, loss));
        }
        if self.is_frozen() {
            return Ok(());
        }

        self.refresh_names()?;
        match target {
            Some((inode, path)) => {
                self.compare(inode, path)?;
                self.disk.sync(inode);
            }
            None => {
                self.compare_all(HOME, &self.home.clone())?;
                self.disk.sync_all();
            }
        }
        Ok(())
    }

    pub fn crash(&mut self, loss: Loss) -> io::Result<()> {
        self.planned_crash = None;
        if self.is_frozen() {
            return Ok(());
        }

        if loss != Loss::Nothing
            && let Err(error) = RawSyncs::watch()
        {
            environment::report_error(
                &format!(
                    "a power failure could discard data that a raw system call has synced, because seccomp is unavailable: {error}"
                ),
                "help: run the test on a Linux kernel without an emulator, or call `.disable(&[ChoiceKind::Crash])`",
            );
        }

        // A complete loss spares only synchronous files, so it need not read the others.
        if loss != Loss::Everything || !self.synchronous.is_empty() {
            self.refresh_names()?;
            self.compare_all(HOME, &self.home.clone())?;
        }
        match loss {
            Loss::Nothing => {}
            Loss::Everything => self.disk.lose_power(),
            Loss::Torn(variant) => self.disk.tear(variant),
        }
        self.loss = Some(loss);
        Ok(())
    }

    /// Replaces all real inodes, so that leaked descriptors, mappings and locks cannot reach the next life.
    pub fn rebuild(&mut self) -> io::Result<()> {
        self.inodes.clear();
        self.handles.clear();
        self.synchronous.clear();
        self.mapped.clear();
        self.loss = None;

        fs::remove_dir_all(&self.home)?;
        self.build()
    }

    fn build(&mut self) -> io::Result<()> {
        self.build_inode(HOME, &self.home.clone(), &mut BTreeMap::new())?;

        let home = self.handles[&HOME].metadata()?;
        (self.device, self.first_inode) = (home.dev(), home.ino());
        Ok(())
    }

    /// Creates the real counterpart of an inode. `built` has the path of each earlier one, for hard links.
    fn build_inode(
        &mut self,
        inode: InodeId,
        path: &Path,
        built: &mut BTreeMap<InodeId, PathBuf>,
    ) -> io::Result<()> {
        if let Some(first) = built.get(&inode) {
            return fs::hard_link(first, path);
        }
        built.insert(inode, path.to_owned());

        let model = self.disk.inode(inode).clone();
        match &model.kind {
            Kind::Directory { entries, .. } => {
                fs::create_dir(path)?;
                for (name, child) in entries {
                    self.build_inode(*child, &path.join(OsStr::from_bytes(name)), built)?;
                }
                fs::set_permissions(path, Permissions::from_mode(model.mode))?;
                self.add_handle(inode, path)?;
            }
            Kind::File { content } => {
                let file = File::create_new(path)?;
                file.set_len(content.size())?;
                for (offset, part) in content.parts(0..content.size()) {
                    file.write_all_at(part, offset)?;
                }
                file.set_permissions(Permissions::from_mode(model.mode))?;
                names::set_modified(file.as_raw_fd(), self.modified(inode));
            }
            Kind::Link { target } => symlink(OsStr::from_bytes(target), path)?,
            // Only the process that has created one could use it.
            Kind::Socket | Kind::Pipe => return Ok(()),
        }

        self.inodes.insert(fs::symlink_metadata(path)?.ino(), inode);
        Ok(())
    }
}
