//! Futexes, including those shared between processes.

use alloc::vec::Vec;

use crate::disk::InodeId;
use crate::simulation::linux::*;
use crate::simulation::machine::memory::{Backing, Space};
use crate::simulation::thread::{Thread, Wait};
use crate::simulation::{Node, Outcome, Stop, require};

/// The futex bit mask that matches every waiter.
const ALL_BITS: u32 = u32::MAX;

/// The maximum length of a robust futex list, as on Linux.
const MAX_ROBUST: usize = 2048;

/// A futex word. Processes that share it may map it at different addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::simulation) enum Futex {
    Private { space: Space, address: u64 },
    Anonymous { number: u64, offset: u64 },
    File { inode: InodeId, offset: u64 },
}

impl Node {
    fn futex_at(&self, address: u64, flags: u32) -> Futex {
        if flags & FUTEX_PRIVATE_FLAG == 0
            && let Some(region) = self.memory.region(address)
        {
            let offset = region.offset + (address - region.range.start);
            match region.backing {
                Backing::SharedAnonymous { number } => return Futex::Anonymous { number, offset },
                Backing::Disk {
                    inode,
                    is_shared: true,
                } => return Futex::File { inode, offset },
                _ => {}
            }
        }

        let space = self.process().space;
        Futex::Private { space, address }
    }

    /// Emulates `futex`. Some operations pass an integer in place of `timeout`.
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

        let futex = self.futex_at(address, operation);
        match operation & !(FUTEX_PRIVATE_FLAG | FUTEX_CLOCK_REALTIME) {
            FUTEX_WAIT => {
                self.wait_for_futex(futex, address, value, ALL_BITS, self.deadline(timeout)?)
            }
            FUTEX_WAIT_BITSET => self.wait_for_futex(
                futex,
                address,
                value,
                extra,
                self.absolute_deadline(clock, timeout)?,
            ),
            FUTEX_WAKE => Ok(self.wake(futex, value, ALL_BITS)),
            FUTEX_WAKE_BITSET => Ok(self.wake(futex, value, extra)),
            command @ (FUTEX_REQUEUE | FUTEX_CMP_REQUEUE) => {
                require(
                    command == FUTEX_REQUEUE || self.memory.get::<u32>(address)? == extra,
                    EAGAIN,
                )?;
                Ok(self.wake(futex, value, ALL_BITS)
                    + self.requeue(futex, self.futex_at(other, operation), timeout as u32))
            }
            _ => Err(self.unsupported("futex with priority inheritance", ENOSYS)),
        }
    }

    fn wait_for_futex(
        &mut self,
        futex: Futex,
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
        require(self.memory.get::<u32>(address)? == expected, EAGAIN)?;

        if self.has_passed(until) {
            self.yield_thread();
            return Err(ETIMEDOUT.into());
        }
        Err(Stop::Wait(
            Wait::Futex {
                futex,
                bits,
                order: self.calls,
            },
            until,
        ))
    }

    /// Returns the indices of the threads waiting on a futex, longest-waiting first.
    fn waiters(&self, wanted: Futex, wanted_bits: u32, most: u32) -> Vec<usize> {
        let mut waiters = Vec::new();
        for (index, thread) in self.threads.iter().enumerate() {
            if let Some((Wait::Futex { futex, bits, order }, _)) = thread.waiting
                && futex == wanted
                && bits & wanted_bits != 0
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

    fn wake(&mut self, futex: Futex, most: u32, bits: u32) -> u64 {
        let waiters = self.waiters(futex, bits, most);
        for &index in &waiters {
            self.threads[index].call.is_woken = true;
        }
        waiters.len() as u64
    }

    fn requeue(&mut self, from: Futex, to: Futex, most: u32) -> u64 {
        let waiters = self.waiters(from, ALL_BITS, most);
        for &index in &waiters {
            if let Some((Wait::Futex { futex, .. }, _)) = &mut self.threads[index].waiting {
                *futex = to;
            }
        }
        waiters.len() as u64
    }

    /// Writes a futex word and wakes one waiter. Ignores an invalid address, as Linux does.
    pub(super) fn set_and_wake(&mut self, address: u64, value: u32) {
        if self.memory.put(address, value).is_ok() {
            self.wake(self.futex_at(address, 0), 1, ALL_BITS);
        }
    }

    /// Marks the robust mutexes held by a terminated thread; see get_robust_list(2).
    pub(in crate::simulation) fn release_robust_futexes(&mut self, thread: &Thread) {
        let Ok([mut next, distance, pending]) = self.memory.get::<[u64; 3]>(thread.robust_list)
        else {
            return;
        };

        let mut entries = alloc::vec![pending];
        while next != thread.robust_list && entries.len() < MAX_ROBUST {
            entries.push(next);
            next = self.memory.get(next).unwrap_or(thread.robust_list);
        }

        for entry in entries {
            let address = entry.wrapping_add(distance);
            if let Ok(word) = self.memory.get::<u32>(address)
                && word & !(FUTEX_WAITERS | FUTEX_OWNER_DIED) == thread.id
            {
                self.set_and_wake(address, word & FUTEX_WAITERS | FUTEX_OWNER_DIED);
            }
        }
    }
}
