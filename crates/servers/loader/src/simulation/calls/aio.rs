//! Linux AIO: `io_setup`, `io_submit` and `io_getevents`.
//!
//! A request is subject to the same faults as the synchronous call, and usually completes within
//! `io_submit`. Only a sync on a slow disk completes later, while its thread keeps running. A
//! server that acknowledges a write before completion can therefore lose it.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec;
use alloc::vec::Vec;

use super::transfer::total_length;
use crate::disk::{InodeId, PAGE};
use crate::simulation::linux::*;
use crate::simulation::open_files::{FileId, Object};
use crate::simulation::paths::Place;
use crate::simulation::process::Pid;
use crate::simulation::{Node, Outcome, Stop, require};

/// The maximum number of requests in a context, as in `/proc/sys/fs/aio-max-nr`.
const MAX_REQUESTS: u32 = 1 << 20;

/// The number of requests that fit into the smallest context. Linux also rounds the size up.
const MIN_CAPACITY: usize = 127;

/// A context's owner, and the address that the owner uses as its handle.
type ContextId = (Pid, u64);

/// All AIO contexts on a node.
#[derive(Default)]
pub(in crate::simulation) struct Aio {
    contexts: BTreeMap<ContextId, Context>,
    /// The requests waiting for a slow disk.
    delayed: Vec<Submission>,
}

struct Context {
    /// How many more requests the context can accept.
    free: usize,
    completed: VecDeque<AioEvent>,
}

/// An accepted request. It holds its files, because the server may close their descriptors.
struct Submission {
    context: ContextId,
    file: FileId,
    /// The `eventfd` that signals completion.
    counter: Option<FileId>,
    operation: Operation,
    event: AioEvent,
}

enum Operation {
    Read {
        buffers: Vec<Buffer>,
        offset: u64,
    },
    Write {
        inode: InodeId,
        /// An invalid buffer is reported in the completion event, not by `io_submit`.
        bytes: Outcome<Vec<u8>>,
        offset: u64,
        /// The file status flags, combined with the per-request flags.
        flags: u32,
    },
    /// Files outside the disk have no inode and need no sync.
    Sync(Option<InodeId>),
}

impl Operation {
    fn synced_inode(&self) -> Option<InodeId> {
        match *self {
            Operation::Read { .. } => None,
            Operation::Write { inode, flags, .. } => (flags & O_DSYNC != 0).then_some(inode),
            Operation::Sync(inode) => inode,
        }
    }
}

impl Node {
    fn aio_context(&mut self, address: u64) -> Outcome<&mut Context> {
        let id = (self.running, address);
        Ok(self.aio.contexts.get_mut(&id).ok_or(EINVAL)?)
    }

    pub(super) fn io_setup(&mut self, count: u32, result: u64) -> Outcome {
        require(self.memory.get::<u64>(result)? == 0 && count > 0, EINVAL)?;
        require(count <= MAX_REQUESTS, EAGAIN)?;

        // Libraries look for the kernel's event ring at this address. The page lacks the ring's magic
        // number, so they call `io_getevents` instead.
        let address = self.allocate(PAGE, PROT_READ | PROT_WRITE)?.start;
        self.memory.put(result, address)?;

        let context = Context {
            free: MIN_CAPACITY.max(2 * count as usize),
            completed: VecDeque::new(),
        };
        self.aio.contexts.insert((self.running, address), context);
        Ok(0)
    }

    pub(super) fn io_destroy(&mut self, address: u64) -> Outcome {
        self.aio_context(address)?;
        let id = (self.running, address);
        if self.aio.delayed.iter().any(|other| other.context == id) {
            return Err(self.wait_for_slow_aio());
        }

        self.aio.contexts.remove(&id);
        self.unmap(address..address + PAGE);
        self.files.announce_change();
        Ok(0)
    }

    /// Destroys the running process's contexts and their outstanding requests.
    pub(super) fn remove_aio_contexts(&mut self) {
        let pid = self.running;
        self.aio.contexts.retain(|&(owner, _), _| owner != pid);

        for submission in core::mem::take(&mut self.aio.delayed) {
            if submission.context.0 == pid {
                self.release_files_of(&submission);
            } else {
                self.aio.delayed.push(submission);
            }
        }
    }

    pub(super) fn io_submit(&mut self, context: u64, count: i64, list: u64) -> Outcome {
        require(count >= 0, EINVAL)?;
        self.aio_context(context)?;

        // Pausing partway through the list would resubmit the earlier requests.
        self.require_resumed()?;

        for index in 0..count as u64 {
            if let Err(error) = self.submit_request(context, list.wrapping_add(8 * index)) {
                return if index == 0 { Err(error) } else { Ok(index) };
            }
        }
        Ok(count as u64)
    }

    fn submit_request(&mut self, context: u64, list_entry: u64) -> Outcome<()> {
        let address: u64 = self.memory.get(list_entry)?;
        let request: AioRequest = self.memory.get(address)?;
        require(request.reserved == 0 && request.length as i64 >= 0, EINVAL)?;
        require(self.aio_context(context)?.free > 0, EAGAIN)?;

        let file = self.file(request.fd)?;
        let mut counter = None;
        if request.flags & IOCB_FLAG_RESFD != 0 {
            let id = self.file(request.event_fd)?;
            require(matches!(self.files[id].object, Object::Event(_)), EINVAL)?;
            counter = Some(id);
        }
        let operation = self.decode_request(&request, file)?;

        self.aio_context(context)?.free -= 1;
        let submission = Submission {
            context: (self.running, context),
            file: self.files.hold(file),
            counter: counter.map(|id| self.files.hold(id)),
            operation,
            event: AioEvent {
                data: request.data,
                request: address,
                ..AioEvent::default()
            },
        };

        if let Some(inode) = submission.operation.synced_inode()
            && self.begin_slow_aio(inode)
        {
            self.aio.delayed.push(submission);
            self.update_timers();
        } else {
            self.complete_request(submission);
        }
        Ok(())
    }

    fn decode_request(&mut self, request: &AioRequest, file: FileId) -> Outcome<Operation> {
        match request.command {
            IOCB_CMD_PREAD | IOCB_CMD_PWRITE => {
                let buffers = vec![Buffer::new(request.buffer, request.length)];
                self.decode_transfer(request, file, buffers)
            }
            IOCB_CMD_PREADV | IOCB_CMD_PWRITEV => {
                let buffers = self.buffers(request.buffer, request.length)?;
                self.decode_transfer(request, file, buffers)
            }
            IOCB_CMD_FSYNC | IOCB_CMD_FDSYNC => {
                let unused = [request.buffer, request.length, request.offset];
                require(unused == [0; 3] && request.transfer_flags == 0, EINVAL)?;

                match self.place_of(request.fd)?.ok_or(EINVAL)? {
                    Place::Disk(inode) => Ok(Operation::Sync(Some(inode))),
                    Place::Outside(_) => Ok(Operation::Sync(None)),
                }
            }
            // Kernels before 4.18 return the same error, so programs fall back to epoll.
            IOCB_CMD_POLL => Err(self.refuse_feature("polling with Linux AIO", EINVAL)),
            _ => Err(EINVAL.into()),
        }
    }

    fn decode_transfer(
        &mut self,
        request: &AioRequest,
        file: FileId,
        buffers: Vec<Buffer>,
    ) -> Outcome<Operation> {
        const KNOWN_FLAGS: u32 = RWF_HIPRI | RWF_DSYNC | RWF_SYNC | RWF_NOWAIT | RWF_APPEND;
        require(request.transfer_flags & !KNOWN_FLAGS == 0, EOPNOTSUPP)?;

        let reads = matches!(request.command, IOCB_CMD_PREAD | IOCB_CMD_PREADV);
        require(!reads || self.files[file].is_readable(), EBADF)?;
        require(reads || self.files[file].is_writable(), EBADF)?;

        let Some(place) = self.place_of(request.fd)? else {
            return Err(self.unsupported("Linux AIO on a pipe, socket or device", EINVAL));
        };
        let offset = request.offset;
        require(offset as i64 >= 0 && !self.is_directory(&place), EINVAL)?;
        if reads {
            return Ok(Operation::Read { buffers, offset });
        }

        let mut flags = self.files[file].flags;
        if request.transfer_flags & (RWF_DSYNC | RWF_SYNC) != 0 {
            flags |= O_DSYNC;
        }
        if request.transfer_flags & RWF_APPEND != 0 {
            flags |= O_APPEND;
        }
        Ok(Operation::Write {
            inode: self.inode_to_change(&place)?,
            bytes: self.gather(&buffers),
            offset,
            flags,
        })
    }

    /// Completes the delayed requests, unless the disk is still slow.
    pub(in crate::simulation) fn complete_delayed_aio(&mut self) {
        if !self.aio.delayed.is_empty() && self.slow_aio_deadline().is_none() {
            for submission in core::mem::take(&mut self.aio.delayed) {
                self.complete_request(submission);
            }
        }
    }

    fn complete_request(&mut self, mut submission: Submission) {
        submission.event.result = match self.perform_request(&submission) {
            Ok(count) => count,
            Err(Stop::Error(error)) => error.as_result(),
            Err(stop) => panic!("an accepted AIO request cannot end with {stop:?}"),
        };

        let context = self.aio.contexts.get_mut(&submission.context);
        let context = context.expect("a context outlives its requests");
        context.completed.push_back(submission.event);
        self.files.announce_change();

        if let Some(counter) = submission.counter {
            self.increment_event(counter);
        }
        self.release_files_of(&submission);
    }

    fn perform_request(&mut self, submission: &Submission) -> Outcome {
        match &submission.operation {
            // A read is never delayed, so its process is the running one.
            Operation::Read { buffers, offset } => {
                let bytes =
                    self.read_file(submission.file, total_length(buffers), Some(*offset))?;
                self.scatter(buffers, &bytes)
            }
            Operation::Write {
                inode,
                bytes,
                offset,
                flags,
            } => {
                let bytes = bytes.as_ref().map_err(|&error| error)?;
                if !bytes.is_empty() {
                    self.mix_bytes(bytes);
                    self.write_without_waiting(*inode, bytes, *offset, *flags)?;
                }
                Ok(bytes.len() as u64)
            }
            Operation::Sync(Some(inode)) => self.sync_without_waiting(*inode),
            Operation::Sync(None) => Ok(0),
        }
    }

    fn release_files_of(&mut self, submission: &Submission) {
        self.release_file(submission.file);
        if let Some(counter) = submission.counter {
            self.release_file(counter);
        }
    }

    pub(super) fn io_pgetevents(
        &mut self,
        context: u64,
        [least, most]: [u64; 2],
        events: u64,
        timeout: u64,
        mask: u64,
    ) -> Outcome {
        let until = self.deadline(timeout)?;
        let mask = self.memory.get_optional(mask)?;
        self.use_signal_mask(mask.unwrap_or(0))?;
        require(least <= most && most as i64 >= 0, EINVAL)?;

        let count = most.min(self.aio_context(context)?.completed.len() as u64);
        let ends_early = count > 0 && self.thread().signals.may_have_signal;
        if count < least && !ends_early && !self.has_passed(until) {
            return Err(self.wait_for_change(until));
        }

        // A loop that polls for completions must let other threads run.
        if count == 0 && !self.thread().call.has_waited {
            self.yield_thread();
        }

        for index in 0..count {
            let event = self.aio_context(context)?.completed[index as usize];
            let address = events.wrapping_add(size_of::<AioEvent>() as u64 * index);
            self.memory.put(address, event)?;
        }

        let context = self.aio_context(context)?;
        context.completed.drain(..count as usize);
        context.free += count as usize;
        Ok(count)
    }
}
