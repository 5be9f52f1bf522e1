//! Pipes and FIFOs.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;

use crate::disk::InodeId;
use crate::simulation::linux::*;
use crate::simulation::open_files::{FileId, Object};
use crate::simulation::{Node, Outcome, Stop, require, require_flags};

/// The capacity of a pipe, in bytes.
pub(super) const PIPE_SIZE: usize = 1 << 16;

/// `PIPE_BUF`: the largest atomic write to a pipe, in bytes.
const ATOMIC_WRITE: usize = 4096;

/// A node's pipes that have at least one open end.
#[derive(Default)]
pub(in crate::simulation) struct Pipes {
    open: BTreeMap<PipeId, Pipe>,
    /// The number of anonymous pipes created so far.
    unnamed: u64,
}

impl Pipes {
    fn new_id(&mut self) -> PipeId {
        self.unnamed += 1;
        PipeId::Unnamed(self.unnamed)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PipeId {
    Named(InodeId),
    Unnamed(u64),
}

/// The state shared by a pipe's ends. A FIFO end can be in both lists.
#[derive(Default)]
struct Pipe {
    bytes: VecDeque<u8>,
    readers: Vec<FileId>,
    writers: Vec<FileId>,
}

impl Pipe {
    fn is_full(&self) -> bool {
        self.bytes.len() + ATOMIC_WRITE > PIPE_SIZE
    }

    fn ends(&self) -> Vec<FileId> {
        [&self.readers[..], &self.writers].concat()
    }
}

/// One end of a pipe.
#[derive(Clone, Copy)]
pub(in crate::simulation) struct PipeEnd {
    pub(super) pipe: PipeId,
    /// Whether the pipe has had a reader and a writer since this end was opened.
    was_connected: bool,
}

/// Removes or copies at most `length` bytes from the start of a queue.
pub(super) fn take_bytes(queue: &mut VecDeque<u8>, length: u64, removes: bool) -> Vec<u8> {
    let length = queue.len().min(length as usize);
    let bytes = queue.make_contiguous()[..length].to_vec();
    if removes {
        queue.drain(..length);
    }
    bytes
}

impl Node {
    fn pipe_end(&self, id: FileId) -> PipeEnd {
        match self.files[id].object {
            Object::Pipe(end) => end,
            _ => panic!("the caller has checked the file type"),
        }
    }

    fn pipe(&self, id: FileId) -> &Pipe {
        &self.files.pipes.open[&self.pipe_end(id).pipe]
    }

    fn pipe_mut(&mut self, id: FileId) -> &mut Pipe {
        let pipe = self.pipe_end(id).pipe;
        self.files.pipes.open.entry(pipe).or_default()
    }

    fn add_pipe_end(&mut self, pipe: PipeId, flags: u32) -> FileId {
        let end = PipeEnd {
            pipe,
            was_connected: false,
        };
        let id = self.files.add(Object::Pipe(end), flags);
        if self.files[id].is_readable() {
            self.pipe_mut(id).readers.push(id);
        }
        if self.files[id].is_writable() {
            self.pipe_mut(id).writers.push(id);
        }

        let pipe = self.pipe(id);
        if pipe.readers.is_empty() || pipe.writers.is_empty() {
            return id;
        }
        for other in pipe.ends() {
            if let Object::Pipe(end) = &mut self.files[other].object
                && !end.was_connected
            {
                end.was_connected = true;
                self.files.notify(other, EPOLLIN | EPOLLOUT);
            }
        }
        id
    }

    /// Creates an anonymous pipe. Returns its read end and write end.
    pub(in crate::simulation) fn add_pipe(&mut self, flags: u32) -> [FileId; 2] {
        let pipe = self.files.pipes.new_id();
        [O_RDONLY, O_WRONLY].map(|mode| self.add_pipe_end(pipe, mode | flags))
    }

    pub(super) fn pipe2(&mut self, result: u64, flags: u32) -> Outcome {
        require_flags(flags, O_CLOEXEC | O_NONBLOCK)?;
        let ends = self.add_pipe(flags & O_NONBLOCK);
        self.add_pair(ends, flags, result)
    }

    /// Allocates file descriptors for two new files and writes them to `result`.
    pub(super) fn add_pair(&mut self, files: [FileId; 2], flags: u32, result: u64) -> Outcome {
        let [first, second] =
            files.map(|file| self.add_descriptor(file, 0, flags & O_CLOEXEC != 0));
        self.memory.put(result, [first? as i32, second? as i32])?;
        Ok(0)
    }

    /// Makes the first attempt to `open` a FIFO.
    pub(super) fn open_fifo(&mut self, inode: InodeId, flags: u32) -> Outcome {
        require(flags & O_ACCMODE != O_ACCMODE, EINVAL)?;
        let pipe = PipeId::Named(inode);
        if flags & (O_ACCMODE | O_NONBLOCK) == O_WRONLY | O_NONBLOCK {
            let open = self.files.pipes.open.get(&pipe);
            require(open.is_some_and(|pipe| !pipe.readers.is_empty()), ENXIO)?;
        }

        // The call owns this end, so a signal that interrupts the call also closes it.
        let id = self.add_pipe_end(pipe, flags & !O_CLOEXEC);
        self.thread_mut().call.file = Some(id);
        self.await_other_end(id, flags)
    }

    /// Returns a file descriptor for a new FIFO end once the other end has been opened.
    pub(super) fn await_other_end(&mut self, id: FileId, flags: u32) -> Outcome {
        if !self.pipe_end(id).was_connected && flags & O_NONBLOCK == 0 {
            return Err(self.wait_for_file(id, None));
        }

        self.files.hold(id);
        self.add_descriptor(id, 0, flags & O_CLOEXEC != 0)
    }

    pub(super) fn read_pipe(&mut self, id: FileId, length: u64) -> Outcome<Vec<u8>> {
        let pipe = self.pipe_mut(id);
        if pipe.bytes.is_empty() && !pipe.writers.is_empty() && length > 0 {
            return Err(self.wait_for_file(id, None));
        }

        let was_full = pipe.is_full();
        let bytes = take_bytes(&mut pipe.bytes, length, true);
        if was_full {
            for writer in pipe.writers.clone() {
                self.files.notify(writer, EPOLLOUT);
            }
        }
        Ok(bytes)
    }

    pub(super) fn write_pipe(&mut self, id: FileId, bytes: &[u8]) -> Outcome {
        if bytes.is_empty() {
            return Ok(0);
        }
        if self.pipe(id).readers.is_empty() {
            self.raise(SIGPIPE);
            return Err(EPIPE.into());
        }

        let rest = bytes
            .get(self.thread().call.done as usize..)
            .unwrap_or_default();
        let pipe = self.pipe_mut(id);
        let count = rest.len().min(PIPE_SIZE - pipe.bytes.len());
        if count > 0 && (count == rest.len() || bytes.len() > ATOMIC_WRITE) {
            pipe.bytes.extend(&rest[..count]);
            for reader in pipe.readers.clone() {
                self.files.notify(reader, EPOLLIN);
            }
            self.thread_mut().call.done += count as u64;
        }

        let done = self.thread().call.done;
        if done >= bytes.len() as u64 {
            return Ok(done);
        }
        match self.wait_for_file(id, None) {
            Stop::Error(_) if done > 0 => Ok(done),
            stop => Err(stop),
        }
    }

    pub(in crate::simulation) fn close_pipe(&mut self, id: FileId) {
        let pipe = self.pipe_mut(id);
        pipe.readers.retain(|&end| end != id);
        pipe.writers.retain(|&end| end != id);
        if !pipe.readers.is_empty() && !pipe.writers.is_empty() {
            return;
        }

        let others = pipe.ends();
        if others.is_empty() {
            let pipe = self.pipe_end(id).pipe;
            self.files.pipes.open.remove(&pipe);
        }
        for other in others {
            self.files.notify(other, EPOLLIN | EPOLLOUT);
        }
    }

    /// Returns the number of unread bytes in a pipe. `id` may be either end.
    pub(super) fn bytes_in_pipe(&self, id: FileId) -> usize {
        self.pipe(id).bytes.len()
    }

    /// Returns the current `poll` events for a pipe end.
    pub(super) fn pipe_events(&self, id: FileId) -> u32 {
        let flag = |is_set: bool, event: u32| if is_set { event } else { 0 };
        let pipe = self.pipe(id);

        let mut events = 0;
        if self.files[id].is_readable() {
            let has_ended = pipe.writers.is_empty() && self.pipe_end(id).was_connected;
            events |= flag(!pipe.bytes.is_empty(), EPOLLIN) | flag(has_ended, EPOLLHUP);
        }
        if self.files[id].is_writable() {
            events |= flag(!pipe.is_full(), EPOLLOUT) | flag(pipe.readers.is_empty(), EPOLLERR);
        }
        events
    }
}
