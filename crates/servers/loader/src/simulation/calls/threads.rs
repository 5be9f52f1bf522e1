//! Thread creation and termination.

use crate::protocol::Ending;
use crate::simulation::linux::*;
use crate::simulation::thread::{Call, Thread, Wait};
use crate::simulation::{Node, Outcome, Stop};

/// The maximum number of threads per node.
const MAX_THREADS: usize = 4096;

impl Node {
    /// Emulates `clone`. The new thread inherits all registers, because Go passes arguments in
    /// them.
    pub(super) fn clone_task(
        &mut self,
        flags: u32,
        stack: u64,
        parent_id: u64,
        child_id: u64,
        thread_pointer: u64,
    ) -> Outcome {
        if let Some(child) = self.thread().call.child {
            return Ok(child.into());
        }
        if self.threads.len() == MAX_THREADS {
            return Err(self.unsupported("more than 4096 threads", EAGAIN));
        }

        let id = self.last_id + 1;
        let is_thread = flags & CLONE_THREAD != 0;
        if flags & CLONE_PARENT_SETTID != 0 {
            self.memory.put(parent_id, id)?;
        }

        self.unload_thread();
        let mut thread = self.thread().clone();
        thread.return_from_call(Some(0));
        thread.id = id;
        thread.call = Call::default();
        thread.robust_list = 0;
        thread.busy_runs = 0;
        thread.clear_child_tid = if flags & CLONE_CHILD_CLEARTID != 0 {
            child_id
        } else {
            0
        };
        thread.signals.inherit(is_thread);
        if stack != 0 {
            thread.registers.general.rsp = stack;
        }
        if flags & CLONE_SETTLS != 0 {
            thread.extended.set_thread_pointer(thread_pointer);
        }

        if !is_thread {
            self.add_child(id, flags)?;
            thread.process = id;
        }
        if flags & CLONE_CHILD_SETTID != 0 {
            // The kernel also ignores an invalid address.
            let _ = self.as_process(thread.process, |node| node.answer(child_id, id));
        }
        self.last_id = id;
        self.threads.push(thread);

        if flags & CLONE_VFORK != 0 && !is_thread {
            self.thread_mut().call.child = Some(id);
            return Err(Stop::Wait(Wait::Vfork { child: id }, None));
        }
        Ok(id.into())
    }

    pub(super) fn exit_thread(&mut self, code: u8) -> Outcome {
        let Thread {
            id,
            process,
            clear_child_tid,
            ..
        } = *self.thread();
        if !self
            .threads
            .iter()
            .any(|other| other.process == process && other.id != id)
        {
            return Err(self.end_process(Ending::Exit { code }));
        }

        self.set_and_wake(clear_child_tid, 0);
        self.remove_threads(|thread| thread.id == id);
        Err(Stop::NoReturn)
    }

    pub(super) fn set_tid_address(&mut self, address: u64) -> Outcome {
        self.thread_mut().clear_child_tid = address;
        Ok(self.thread().id.into())
    }

    pub(super) fn set_robust_list(&mut self, address: u64) -> Outcome {
        self.thread_mut().robust_list = address;
        Ok(0)
    }

    pub(super) fn get_robust_list(&mut self, id: u32, list: u64, size: u64) -> Outcome {
        /// The size of `struct robust_list_head`, in bytes.
        const HEAD_SIZE: u64 = 24;

        let id = if id == 0 { self.thread().id } else { id };
        let thread = self.threads.iter().find(|thread| thread.id == id);
        let address = thread.ok_or(ESRCH)?.robust_list;

        self.memory.put(size, HEAD_SIZE)?;
        self.memory.put(list, address)?;
        Ok(0)
    }

    pub(super) fn arch_prctl(&mut self, operation: u32, address: u64) -> Outcome {
        self.unload_thread();
        match operation {
            ARCH_SET_FS => {
                self.thread_mut().extended.set_thread_pointer(address);
                Ok(0)
            }
            ARCH_GET_FS => self.answer(address, self.thread().extended.thread_pointer()),
            ARCH_SET_GS => Err(self.unsupported("the gs segment", EINVAL)),
            _ => Err(EINVAL.into()),
        }
    }

    pub(super) fn sched_yield(&mut self) -> Outcome {
        self.yield_thread();
        Ok(0)
    }
}
