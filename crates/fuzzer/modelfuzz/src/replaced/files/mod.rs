//! Gives each node a real directory in memory, and shadows it with the disk model.
//!
//! The kernel serves reads, mappings and locks. The model learns of each change and each sync, so it knows what a
//! power failure would leave. A crash freezes the model before any destructor runs, and the restart rebuilds the
//! directory from it.

mod calls;
mod changes;
mod contents;
mod directory;
mod names;
mod raw_syncs;
mod root;
mod syncs;

use std::cell::RefCell;
use std::ffi::c_int;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use modelfuzz_core::Owner;
use modelfuzz_core::environment;
use modelfuzz_disk::InodeId;
use modelfuzz_simulator::{Directories, Instance, Loss, callback};

use directory::Directory;
#[cfg(feature = "tokio")]
pub(crate) use raw_syncs::RawSyncs;
use root::Root;
pub(super) use syncs::check_system_call;

thread_local! {
    /// The directories of the execution that this thread is running.
    static CURRENT: RefCell<Option<Rc<RefCell<Files>>>> = const { RefCell::new(None) };
}

/// The directories of one cluster. Each is created when its node first asks for it.
#[derive(Default)]
struct Files {
    directories: Vec<Directory>,
    root: Option<Root>,
}

/// An execution's directories, in a form that can move to another thread.
#[cfg(feature = "tokio")]
pub(crate) struct ThreadState(Option<Rc<RefCell<Files>>>);

#[cfg(feature = "tokio")]
impl ThreadState {
    pub fn take() -> ThreadState {
        ThreadState(CURRENT.take())
    }

    pub fn install(self) {
        CURRENT.set(self.0);

        // This thread may be older than the first directory.
        with_files(|_| raw_syncs::RawSyncs::watch().ok());
    }
}

/// Creates the directories of a cluster.
pub(crate) fn new() -> Box<dyn Directories> {
    Box::new(Shared::default())
}

/// Returns whether any node in the running execution has a directory.
pub(crate) fn exist() -> bool {
    with_files(|_| Some(())).is_some()
}

/// Returns a node's directory in the running execution.
pub(crate) fn path(instance: Instance) -> PathBuf {
    let _scopes = (environment::enter(None), Owner::Modelfuzz.enter());
    let files = CURRENT.with_borrow(Clone::clone);

    // A node that goes on without a directory fails, but the setup error takes precedence.
    let path = files.and_then(|files| report(files.borrow_mut().path(instance)));
    path.unwrap_or_else(|| {
        environment::report_unsupported(
            "asks for its directory on a thread of another node or test",
        );
        "/dev/null/unavailable".into()
    })
}

#[derive(Default)]
struct Shared(Rc<RefCell<Files>>);

impl Shared {
    fn with<T>(&self, instance: Instance, function: impl FnOnce(&mut Directory) -> T) -> Option<T> {
        let _scopes = (environment::enter(None), Owner::Modelfuzz.enter());
        self.0.borrow_mut().of(instance).map(function)
    }
}

impl Directories for Shared {
    fn freeze(&self) {
        for directory in &mut self.0.borrow_mut().directories {
            (directory.loss, directory.planned_crash) = (Some(Loss::Nothing), None);
        }
    }

    fn reset(&self) {
        let _real = environment::enter(None);
        for directory in self.0.borrow_mut().directories.drain(..) {
            report(directory.remove());
        }
        CURRENT.set(Some(Rc::clone(&self.0)));
    }

    fn path(&self, instance: Instance) -> PathBuf {
        path(instance)
    }

    fn exists(&self, instance: Instance) -> bool {
        self.0.borrow_mut().of(instance).is_some()
    }

    fn were_used(&self) -> bool {
        self.0.borrow().root.is_some()
    }

    fn plan_crash(&self, instance: Instance, plan: Option<(u8, Loss)>) -> bool {
        let earlier = self.with(instance, |it| {
            std::mem::replace(&mut it.planned_crash, plan)
        });
        earlier.flatten().is_some()
    }

    fn loss(&self, instance: Instance) -> Option<Loss> {
        self.0.borrow_mut().of(instance)?.loss
    }

    fn crash(&self, instance: Instance, loss: Loss) {
        self.with(instance, |it| report(it.crash(loss)));
    }

    fn wipe(&self, instance: Instance) {
        self.with(instance, |it| it.disk = directory::empty_disk());
    }

    fn restart(&self, instance: Instance) {
        self.with(instance, |it| report(it.rebuild()));
    }
}

impl Files {
    fn of(&mut self, instance: Instance) -> Option<&mut Directory> {
        self.directories
            .iter_mut()
            .find(|it| it.instance == instance)
    }

    fn path(&mut self, instance: Instance) -> io::Result<PathBuf> {
        if let Some(directory) = self.of(instance) {
            return Ok(directory.path());
        }

        let root = match &self.root {
            Some(root) => root,
            None => self.root.insert(Root::create()?),
        };
        let directory = Directory::create(instance, root.path())?;
        let path = directory.path();
        self.directories.push(directory);

        // Without the trap, the directory works until a power failure would depend on it.
        let _ = raw_syncs::RawSyncs::watch();
        Ok(path)
    }

    /// Returns the directory that contains a file or subdirectory, with its inode in the model.
    fn find(&mut self, status: &libc::stat) -> Option<(&mut Directory, InodeId)> {
        let found = self.directories.iter_mut().find_map(|directory| {
            let inode = directory.inode_of(status)?;
            Some((directory, inode))
        })?;

        let owner = found.0.instance.node;
        if let Some(node) = callback::running_node().filter(|node| *node != owner) {
            environment::report_sharing(&format!("{node} uses {owner}'s files"));
        }
        Some(found)
    }

    /// Like [`Files::find`], for an open file that may be new to the model.
    fn find_open(
        &mut self,
        descriptor: c_int,
        status: &libc::stat,
    ) -> Option<(&mut Directory, InodeId)> {
        if self
            .directories
            .iter()
            .all(|it| it.inode_of(status).is_none())
        {
            for directory in &mut self.directories {
                report(directory.discover(descriptor, status));
            }
        }
        self.find(status)
    }
}

/// Calls a function with the execution's directories, if it has any, with interposition disabled.
fn with_files<T>(function: impl FnOnce(&mut Files) -> Option<T>) -> Option<T> {
    let now = environment::read_clock_unnoticed();
    let _scopes = (environment::enter(None), Owner::Modelfuzz.enter());

    // The variable is gone while the destructors of the execution's thread run.
    let files = CURRENT.try_with(|files| files.borrow().clone()).ok()??;
    let mut files = files.borrow_mut();
    for directory in &mut files.directories {
        now.inspect(|now| directory.set_time(*now));
    }
    (!files.directories.is_empty()).then(|| function(&mut files))?
}

/// Turns an error in our own use of the directory into a setup error.
fn report<T>(result: io::Result<T>) -> Option<T> {
    let report = |error: &io::Error| {
        environment::report_error(
            &format!(
                "cannot keep the nodes' directories in {}: {error}",
                root::MEMORY
            ),
            "help: this must be a writable tmpfs with enough room; in Docker, raise `--shm-size`",
        );
    };
    result.inspect_err(report).ok()
}

/// Records that the running node changes a file outside its directory, on which a simulated crash has no effect.
fn record_outside(path: &Path) {
    let is_device = path.starts_with("/dev") && !path.starts_with(root::MEMORY);
    if let Some(node) = callback::running_node().filter(|_| !is_device && !is_frozen(path)) {
        environment::record_file_change(node, &path.to_string_lossy());
    }
}

/// Returns whether a path leads into the directory of a crashed node, where the model knows no new subdirectory.
fn is_frozen(path: &Path) -> bool {
    let contains = |it: &Directory| it.is_frozen() && path.starts_with(it.path());
    with_files(|files| Some(files.directories.iter().any(contains))) == Some(true)
}

fn record_descriptor(descriptor: c_int) {
    let link = link_to(descriptor);
    record_outside(&std::fs::read_link(&link).unwrap_or(link));
}

pub(super) fn status_of(descriptor: c_int) -> Option<libc::stat> {
    // SAFETY: all bits zero is a valid `stat`, and the call accepts any descriptor.
    unsafe {
        let mut status: libc::stat = std::mem::zeroed();
        (libc::fstat(descriptor, &raw mut status) == 0).then_some(status)
    }
}

/// Returns a path that opens the same file as a descriptor, even if it has been renamed or removed.
fn link_to(descriptor: c_int) -> PathBuf {
    format!("/proc/self/fd/{descriptor}").into()
}

/// Lists the mappings that overlap with a range of addresses, each with the path of its file.
fn mappings(addresses: Range<usize>) -> io::Result<Vec<(Range<usize>, PathBuf)>> {
    use std::os::unix::ffi::OsStrExt;

    let parse = |line: &[u8]| {
        let mut fields = line.splitn(6, |byte| *byte == b' ');
        let (start, end) = str::from_utf8(fields.next()?).ok()?.split_once('-')?;
        let [start, end] = [start, end].map(|text| usize::from_str_radix(text, 16).ok());
        let path = std::ffi::OsStr::from_bytes(fields.nth(4)?.trim_ascii_start());

        let range = start?..end?;
        (range.start < addresses.end && addresses.start < range.end).then(|| (range, path.into()))
    };
    let maps = std::fs::read("/proc/self/maps")?;
    Ok(maps
        .split(|byte| *byte == b'\n')
        .filter_map(parse)
        .collect())
}
