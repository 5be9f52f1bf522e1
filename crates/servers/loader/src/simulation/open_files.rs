//! File descriptors, and the open file descriptions that they refer to.
//!
//! As on Linux, every process has a file descriptor table. Duplicated and inherited descriptors
//! share an open file description, including its file offset and status flags.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::{Index, IndexMut};

use super::calls::channels::{Event, Timer};
use super::calls::epoll::Epoll;
use super::calls::files::File;
use super::calls::pipes::{PipeEnd, Pipes};
use super::calls::sockets::Socket;
use super::linux::*;
use super::outside::Device;
use super::thread::Thread;
use super::{Node, Outcome, Stop, require};
use crate::protocol::{Role, STANDARD_INPUT, STANDARD_OUTPUT};

/// The maximum number of file descriptors per process.
pub(super) const MAX_DESCRIPTORS: i32 = 16_384;

/// The index of an open file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FileId(pub usize);

impl FileId {
    /// Returns the inode number that the server sees for an anonymous file.
    pub(super) fn inode(self) -> u64 {
        self.0 as u64 + 1
    }
}

/// An open file description.
pub(super) struct OpenFile {
    pub object: Object,
    /// The access mode, and flags such as `O_NONBLOCK`.
    pub flags: u32,
    /// The recipients of SIGIO, encoded like `kill`'s `pid` argument, or 0.
    pub owner: i32,
    /// The sequence number of the last change that may have made the file readable.
    pub read_change: u64,
    /// The sequence number of the last change that may have made the file writable.
    pub write_change: u64,
    /// The sequence number of the last change of any kind.
    any_change: u64,
    /// The number of descriptors, calls and listeners that hold the file.
    references: u32,
}

/// The object that an open file description refers to.
pub(super) enum Object {
    /// A file, directory or link with a path.
    File(File),
    Device(Device),
    Pipe(PipeEnd),
    Event(Event),
    Timer(Timer),
    /// A `signalfd`'s signal mask.
    Signals(u64),
    Epoll(Epoll),
    Socket(Box<Socket>),
}

impl OpenFile {
    pub(super) fn is_readable(&self) -> bool {
        matches!(self.flags & O_ACCMODE, O_RDONLY | O_RDWR)
    }

    pub(super) fn is_writable(&self) -> bool {
        matches!(self.flags & O_ACCMODE, O_WRONLY | O_RDWR)
    }
}

/// The node-wide open file table.
#[derive(Default)]
pub(super) struct OpenFiles {
    files: Vec<Option<OpenFile>>,
    changes: u64,
    /// The sequence number of the last change that may affect any thread.
    general_change: u64,
    pub pipes: Pipes,
    /// The owners of `O_ASYNC` files that have new input.
    owners_to_signal: Vec<i32>,
    /// The time at which the next timer expires.
    pub next_timer: Option<i64>,
}

impl OpenFiles {
    /// Adds a file with one reference.
    pub(super) fn add(&mut self, object: Object, flags: u32) -> FileId {
        let file = OpenFile {
            object,
            flags,
            owner: 0,
            read_change: 0,
            write_change: 0,
            any_change: 0,
            references: 1,
        };

        let index = self
            .files
            .iter()
            .position(Option::is_none)
            .unwrap_or_else(|| {
                self.files.push(None);
                self.files.len() - 1
            });
        self.files[index] = Some(file);
        FileId(index)
    }

    /// Adds a reference to a file.
    pub(super) fn hold(&mut self, id: FileId) -> FileId {
        self[id].references += 1;
        id
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (FileId, &OpenFile)> {
        let files = self.files.iter().enumerate();
        files.filter_map(|(index, file)| Some((FileId(index), file.as_ref()?)))
    }

    /// Returns the sequence number of the last change.
    pub(super) fn changes(&self) -> u64 {
        self.changes
    }

    /// Makes all threads that are waiting for a change retry their calls.
    pub(super) fn announce_change(&mut self) {
        self.general_change = self.next_change();
    }

    /// Records a change and returns its sequence number.
    pub(super) fn next_change(&mut self) -> u64 {
        self.changes += 1;
        self.changes
    }

    /// Signals that a file may now be ready for one of these `poll` events.
    pub(super) fn notify(&mut self, id: FileId, events: u32) {
        self[id].any_change = self.next_change();
        if events & EPOLLIN != 0 {
            self[id].read_change = self.changes;
            if self[id].flags & O_ASYNC != 0 && self[id].owner != 0 {
                self.owners_to_signal.push(self[id].owner);
            }
        }
        if events & EPOLLOUT != 0 {
            self[id].write_change = self.changes;
        }
    }
}

impl Index<FileId> for OpenFiles {
    type Output = OpenFile;

    fn index(&self, id: FileId) -> &OpenFile {
        self.files[id.0].as_ref().expect("the file is open")
    }
}

impl IndexMut<FileId> for OpenFiles {
    fn index_mut(&mut self, id: FileId) -> &mut OpenFile {
        self.files[id.0].as_mut().expect("the file is open")
    }
}

/// An entry in a file descriptor table.
#[derive(Clone, Copy, Debug)]
pub(super) struct Descriptor {
    pub file: FileId,
    pub closes_on_exec: bool,
}

/// A process's file descriptor table.
pub(super) type Descriptors = BTreeMap<i32, Descriptor>;

impl Node {
    /// Resolves a file descriptor, even one opened with `O_PATH`.
    pub(super) fn any_file(&self, fd: i32) -> Outcome<FileId> {
        Ok(self.process().descriptors.get(&fd).ok_or(EBADF)?.file)
    }

    /// Resolves a file descriptor, rejecting `O_PATH` descriptors as most calls do.
    pub(super) fn file(&self, fd: i32) -> Outcome<FileId> {
        let id = self.any_file(fd)?;
        require(self.files[id].flags & O_PATH == 0, EBADF)?;
        Ok(id)
    }

    /// Resolves a file descriptor for a call that can block. Retries reuse the first attempt's
    /// file.
    pub(super) fn call_file(&self, fd: i32) -> Outcome<FileId> {
        match self.thread().call.file {
            Some(file) => Ok(file),
            None => self.file(fd),
        }
    }

    /// Keeps a file open until the current call returns, even if another thread closes its
    /// descriptor.
    pub(super) fn hold_call_file(&mut self, id: FileId) {
        if self.thread().call.file.is_none() {
            self.thread_mut().call.file = Some(self.files.hold(id));
        }
    }

    /// Sends SIGIO for the files that have new input.
    pub(super) fn signal_owners(&mut self) {
        while let Some(owner) = self.files.owners_to_signal.pop() {
            // The owner may have exited.
            let _ = self.kill(owner, SIGIO);
        }
    }

    /// Returns whether any change since `seen` affects the thread's process. A needless retry would
    /// cost a process switch.
    pub(super) fn has_change_for(&self, thread: &Thread, seen: u64) -> bool {
        let process = &self.processes[&thread.process];
        if self.files.general_change.max(process.last_change) > seen {
            return true;
        }

        let has_changed = |id: FileId| {
            self.files[id].any_change > seen || self.last_change(id, EPOLLIN | EPOLLOUT) > seen
        };
        match thread.call.file {
            Some(id) => has_changed(id),
            None => process
                .descriptors
                .values()
                .any(|descriptor| has_changed(descriptor.file)),
        }
    }

    /// Blocks on a file, or fails with `EAGAIN` if it is non-blocking.
    pub(super) fn wait_for_file(&mut self, id: FileId, until: Option<i64>) -> Stop {
        if self.files[id].flags & O_NONBLOCK != 0 || self.has_passed(until) {
            return EAGAIN.into();
        }

        self.hold_call_file(id);
        self.wait_for_change(until)
    }

    /// Opens an object and returns the new file descriptor. `flags` are as for `open`.
    pub(super) fn add_file(&mut self, object: Object, flags: u32) -> Outcome {
        let file = self.files.add(object, flags & !O_CLOEXEC);
        self.add_descriptor(file, 0, flags & O_CLOEXEC != 0)
    }

    /// Transfers a reference to the first free file descriptor at or above `lowest`, and returns
    /// that descriptor.
    pub(super) fn add_descriptor(
        &mut self,
        file: FileId,
        lowest: i32,
        closes_on_exec: bool,
    ) -> Outcome {
        let descriptors = &mut self.process_mut().descriptors;
        let mut fd = lowest;
        for (&used, _) in descriptors.range(lowest..) {
            if used != fd {
                break;
            }
            fd += 1;
        }

        if fd >= MAX_DESCRIPTORS {
            self.release_file(file);
            return Err(EMFILE.into());
        }
        descriptors.insert(
            fd,
            Descriptor {
                file,
                closes_on_exec,
            },
        );
        Ok(fd as u64)
    }

    /// Drops a reference, closing the file if it was the last one.
    pub(super) fn release_file(&mut self, id: FileId) {
        self.files[id].references -= 1;
        if self.files[id].references > 0 {
            return;
        }

        match self.files[id].object {
            Object::File(_) => self.unlock_file(id),
            Object::Pipe(_) => self.close_pipe(id),
            Object::Socket(_) => self.close_socket(id),
            _ => {}
        }

        self.files.files[id.0] = None;
        for file in self.files.files.iter_mut().flatten() {
            if let Object::Epoll(epoll) = &mut file.object {
                epoll.forget(id);
            }
        }
    }

    pub(super) fn open_standard_streams(&mut self, role: Role) {
        let input = match role {
            // Some servers exit at end of input, so keep the write end open.
            Role::Server => self.add_pipe(0)[0],
            Role::Setup => self.files.add(Object::Device(Device::Null), O_RDONLY),
            Role::Client => self.add_stream(STANDARD_INPUT),
        };
        let output = match role {
            Role::Server | Role::Setup => self.files.add(Object::Device(Device::Output), O_WRONLY),
            Role::Client => self.add_stream(STANDARD_OUTPUT),
        };
        let errors = self.files.add(Object::Device(Device::Output), O_WRONLY);

        for file in [input, output, errors] {
            self.add_descriptor(file, 0, false)
                .expect("the table is empty");
        }
    }
}
