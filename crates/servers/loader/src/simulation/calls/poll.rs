//! I/O multiplexing with `poll` and `select`.

use alloc::vec;
use core::mem::offset_of;

use crate::protocol::MILLISECOND;
use crate::simulation::clock::{from_timespec, to_timespec};
use crate::simulation::linux::*;
use crate::simulation::open_files::{FileId, MAX_DESCRIPTORS, Object};
use crate::simulation::{Node, Outcome, require};

/// The events that are reported even if not requested.
pub(super) const ALWAYS_REPORTED: u32 = EPOLLERR | EPOLLHUP;

/// The events that correspond to `select`'s three descriptor sets.
const SELECTED: [u32; 3] = [EPOLLIN | EPOLLHUP | EPOLLERR, EPOLLOUT | EPOLLERR, EPOLLPRI];

/// A timeout argument, in any of the forms that system calls use.
#[derive(Clone, Copy)]
pub(super) enum Timeout {
    /// A negative number means no timeout.
    Milliseconds(i32),
    /// A pointer to a `struct timespec`, or null.
    Timespec(u64),
    /// A pointer to a `struct timeval`, or null.
    Timeval(u64),
}

impl Node {
    /// Returns a file's current `poll` events.
    pub(in crate::simulation) fn events(&self, id: FileId) -> u32 {
        let mut events = match &self.files[id].object {
            Object::File(_) | Object::Device(_) => EPOLLIN | EPOLLOUT,
            Object::Pipe(_) => self.pipe_events(id),
            Object::Event(_) | Object::Timer(_) => return self.channel_events(id),
            Object::Signals(set) => self.next_signal(*set).map_or(0, |_| EPOLLIN),
            Object::Socket(_) => self.socket_events(id),
            Object::Epoll(epoll) => self.epoll_events(epoll),
        };

        for (event, synonym) in [(EPOLLIN, EPOLLRDNORM), (EPOLLOUT, EPOLLWRNORM)] {
            if events & event != 0 {
                events |= synonym;
            }
        }
        events
    }

    /// Converts a timeout to a deadline.
    pub(super) fn end_of(&self, timeout: Timeout) -> Outcome<Option<i64>> {
        let start = self.thread().call.start;
        match timeout {
            Timeout::Milliseconds(count) => {
                Ok((count >= 0).then_some(start + i64::from(count) * MILLISECOND))
            }
            Timeout::Timespec(address) => self.deadline(address),
            Timeout::Timeval(address) => match self.memory.get_optional::<Timeval>(address)? {
                Some(time) => {
                    // Linux accepts a microseconds field that exceeds one second here.
                    let time = Timeval {
                        seconds: time.seconds.saturating_add(time.microseconds / 1_000_000),
                        microseconds: time.microseconds % 1_000_000,
                    };
                    Ok(Some(start + from_timespec(time.to_timespec())?))
                }
                None => Ok(None),
            },
        }
    }

    /// Blocks if the call found no events and has not timed out.
    pub(super) fn wait_for_events(&mut self, found: u64, until: Option<i64>) -> Outcome<()> {
        if found > 0 {
            return Ok(());
        }
        if !self.has_passed(until) {
            return Err(self.wait_for_change(until));
        }

        // A loop that polls with a zero timeout must let other threads run.
        if !self.thread().call.has_waited {
            self.yield_thread();
        }
        Ok(())
    }

    pub(super) fn ppoll(&mut self, list: u64, count: u64, timeout: Timeout, mask: u64) -> Outcome {
        let count = u64::from(count as u32);
        require(count <= MAX_DESCRIPTORS as u64, EINVAL)?;
        let until = self.end_of(timeout)?;
        self.use_signal_mask(mask)?;

        let mut found = 0;
        for index in 0..count {
            let entry = list.wrapping_add(size_of::<PollEntry>() as u64 * index);
            let PollEntry { fd, wanted, .. } = self.memory.get(entry)?;
            let events = match self.file(fd) {
                _ if fd < 0 => 0,
                Ok(id) => self.events(id) & (u32::from(wanted) | ALWAYS_REPORTED),
                Err(_) => POLLNVAL,
            };

            let result = entry + offset_of!(PollEntry, found) as u64;
            self.memory.put(result, events as u16)?;
            found += u64::from(events != 0);
        }

        self.wait_for_events(found, until)?;
        Ok(found)
    }

    pub(super) fn pselect6(
        &mut self,
        count: i32,
        sets: [u64; 3],
        timeout: Timeout,
        mask: u64,
    ) -> Outcome {
        require(count >= 0, EINVAL)?;
        let count = count.min(MAX_DESCRIPTORS) as usize;
        let until = self.end_of(timeout)?;
        let mask = self.memory.get_optional(mask)?;
        self.use_signal_mask(mask.unwrap_or(0))?;

        let size = count.div_ceil(64) * 8;
        let mut results = vec![];
        let mut found = 0;
        for (address, selected) in sets
            .into_iter()
            .zip(SELECTED)
            .filter(|(address, _)| *address != 0)
        {
            let wanted = self.memory.bytes(address, size as u64)?;
            let mut ready = vec![0_u8; size];
            for fd in (0..count).filter(|fd| wanted[fd / 8] & 1 << (fd % 8) != 0) {
                if self.events(self.file(fd as i32)?) & selected != 0 {
                    ready[fd / 8] |= 1 << (fd % 8);
                    found += 1;
                }
            }
            results.push((address, ready));
        }
        self.wait_for_events(found, until)?;

        for (address, ready) in results {
            self.memory.write(address, &ready)?;
        }
        if let (Timeout::Timeval(address), Some(until)) = (timeout, until) {
            let rest = to_timespec((until - self.clock.now).max(0));
            self.memory.put(address, rest.to_timeval())?;
        }
        Ok(found)
    }
}
