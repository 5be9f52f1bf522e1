//! Starts and ends threads, and lets them wait for each other.

use alloc::vec::Vec;

use crate::protocol::Ending;
use crate::simulation::linux::*;
use crate::simulation::thread::{Call, Thread, Wait};
use crate::simulation::{Node, Outcome, Stop, require};

/// The maximum number of threads of a node.
const MAX_THREADS: usize = 4096;

/// The mask of a futex that matches all waiting threads.
const ALL_BITS: u32 = u32::MAX;

impl Node {
    /// Carries out `clone`. The new thread inherits all registers: Go passes arguments in them.
    pub(super) fn clone_task(
        &mut self,
        flags: u32,
        stack: u64,
        parent_id: u64,
        child_id: u64,
        thread_pointer: u64,
    ) -> Outcome {
        if self.threads.len() == MAX_THREADS {
            return Err(self.unsupported("more than 4096 threads", EAGAIN));
        }

        let id = self.last_id + 1;
        let is_thread = flags & CLONE_THREAD != 0;
        if flags & CLONE_PARENT_SETTID != 0 {
            self.memory_mut().put(parent_id, id)?;
        }
        if flags & CLONE_CHILD_SETTID != 0 && is_thread {
            self.memory_mut().put(child_id, id)?;
        }

        self.unload_thread();
        let mut thread = self.thread().clone();
        thread.return_from_call(Some(0));
        thread.id = id;
        thread.call = Call::default();
        thread.clear_at_exit = if flags & CLONE_CHILD_CLEARTID != 0 {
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
            self.add_child(id, flags, child_id)?;
            thread.process = id;
        }
        self.last_id = id;
        self.threads.push(thread);
        Ok(id.into())
    }

    pub(super) fn exit_thread(&mut self, code: u8) -> Outcome {
        let Thread {
            id,
            process,
            clear_at_exit,
            ..
        } = *self.thread();
        if !self
            .threads
            .iter()
            .any(|other| other.process == process && other.id != id)
        {
            self.end_process(Ending::Exit { code });
        }

        // The kernel ignores a wrong address, too.
        if self.memory_mut().put(clear_at_exit, 0_u32).is_ok() {
            self.wake(clear_at_exit, 1, ALL_BITS);
        }
        self.remove_threads(|thread| thread.id == id);
        Err(Stop::NoReturn)
    }

    pub(super) fn set_tid_address(&mut self, address: u64) -> Outcome {
        self.thread_mut().clear_at_exit = address;
        Ok(self.thread().id.into())
    }

    pub(super) fn arch_prctl(&mut self, operation: u32, address: u64) -> Outcome {
        self.unload_thread();
        match operation {
            ARCH_SET_FS => {
                self.thread_mut().extended.set_thread_pointer(address);
                Ok(0)
            }
            ARCH_GET_FS => self.answer(address, self.thread().extended.thread_pointer()),
            ARCH_SET_GS => Err(self.unsupported("the segment gs", EINVAL)),
            _ => Err(EINVAL.into()),
        }
    }

    pub(super) fn sched_yield(&mut self) -> Outcome {
        self.yield_thread()?;
        Ok(0)
    }

    /// Carries out `futex`. Some operations pass a number in the place of `timeout`.
    pub(super) fn futex(
        &mut self,
        address: u64,
        operation: u32,
        value: u32,
        timeout: u64,
        other: u64,
        extra: u32,
    ) -> Outcome {
        let clock = if operation & FUTEX_CLOCK_REALTIME != 0 {
            CLOCK_REALTIME
        } else {
            CLOCK_MONOTONIC
        };

        match operation & !(FUTEX_PRIVATE_FLAG | FUTEX_CLOCK_REALTIME) {
            FUTEX_WAIT => self.wait_for_futex(address, value, ALL_BITS, self.deadline(timeout)?),
            FUTEX_WAIT_BITSET => self.wait_for_futex(
                address,
                value,
                extra,
                self.absolute_deadline(clock, timeout)?,
            ),
            FUTEX_WAKE => Ok(self.wake(address, value, ALL_BITS)),
            FUTEX_WAKE_BITSET => Ok(self.wake(address, value, extra)),
            command @ (FUTEX_REQUEUE | FUTEX_CMP_REQUEUE) => {
                require(
                    command == FUTEX_REQUEUE || self.memory().get::<u32>(address)? == extra,
                    EAGAIN,
                )?;
                Ok(self.wake(address, value, ALL_BITS)
                    + self.requeue(address, other, timeout as u32))
            }
            _ => Err(self.unsupported("futex with priority inheritance", ENOSYS)),
        }
    }

    fn wait_for_futex(
        &mut self,
        address: u64,
        expected: u32,
        bits: u32,
        until: Option<i64>,
    ) -> Outcome {
        if self.thread().call.is_woken {
            return Ok(0);
        }
        if self.thread().call.has_waited && self.has_passed(until) {
            return Err(ETIMEDOUT.into());
        }
        require(self.memory().get::<u32>(address)? == expected, EAGAIN)?;

        if self.has_passed(until) {
            self.yield_thread()?;
            return Err(ETIMEDOUT.into());
        }
        Err(Stop::Wait(
            Wait::Futex {
                address,
                bits,
                order: self.calls,
            },
            until,
        ))
    }

    /// Returns the indices of the threads that wait for a futex, the one that waits longest first.
    fn waiters(&self, wanted: u64, wanted_bits: u32, most: u32) -> Vec<usize> {
        let mut waiters = Vec::new();
        for (index, thread) in self.threads.iter().enumerate() {
            if let Some((
                Wait::Futex {
                    address,
                    bits,
                    order,
                },
                _,
            )) = thread.waiting
                && address == wanted
                && bits & wanted_bits != 0
                && thread.process == self.running
                && !thread.call.is_woken
            {
                waiters.push((order, index));
            }
        }

        waiters.sort_unstable();
        waiters
            .into_iter()
            .take(most as usize)
            .map(|(_, index)| index)
            .collect()
    }

    fn wake(&mut self, address: u64, most: u32, bits: u32) -> u64 {
        let waiters = self.waiters(address, bits, most);
        for &index in &waiters {
            self.threads[index].call.is_woken = true;
        }
        waiters.len() as u64
    }

    fn requeue(&mut self, from: u64, to: u64, most: u32) -> u64 {
        let waiters = self.waiters(from, ALL_BITS, most);
        for &index in &waiters {
            if let Some((Wait::Futex { address, .. }, _)) = &mut self.threads[index].waiting {
                *address = to;
            }
        }
        waiters.len() as u64
    }
}
