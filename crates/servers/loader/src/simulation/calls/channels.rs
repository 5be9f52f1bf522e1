//! `eventfd` and `timerfd` file descriptors.

use alloc::vec::Vec;

use crate::simulation::clock::{from_timespec, to_timespec};
use crate::simulation::linux::*;
use crate::simulation::open_files::{FileId, Object};
use crate::simulation::{Node, Outcome, require, require_flags};

/// An `eventfd` counter.
pub(in crate::simulation) struct Event {
    count: u64,
    is_semaphore: bool,
}

/// A `timerfd` timer.
pub(in crate::simulation) struct Timer {
    clock: u32,
    /// The time of the next expiry.
    next: Option<i64>,
    /// The interval between expirations, or 0 for a one-shot timer.
    interval: i64,
    /// The number of expirations since the last read.
    count: u64,
}

impl Node {
    /// Returns the current `poll` events for an `eventfd` or `timerfd`.
    pub(super) fn channel_events(&self, id: FileId) -> u32 {
        let flag = |is_set: bool, event: u32| if is_set { event } else { 0 };

        match &self.files[id].object {
            Object::Event(event) => {
                flag(event.count > 0, EPOLLIN) | flag(event.count < u64::MAX - 1, EPOLLOUT)
            }
            Object::Timer(timer) => flag(timer.count > 0, EPOLLIN),
            _ => panic!("the caller has checked the file type"),
        }
    }

    pub(super) fn eventfd2(&mut self, count: u32, flags: u32) -> Outcome {
        require_flags(flags, O_CLOEXEC | O_NONBLOCK | EFD_SEMAPHORE)?;
        let event = Event {
            count: count.into(),
            is_semaphore: flags & EFD_SEMAPHORE != 0,
        };
        self.add_file(Object::Event(event), O_RDWR | flags & !EFD_SEMAPHORE)
    }

    /// Reads an `eventfd` or `timerfd` counter.
    pub(super) fn read_counter(&mut self, id: FileId, length: u64) -> Outcome<Vec<u8>> {
        require(length >= 8, EINVAL)?;
        let (count, most) = match &mut self.files[id].object {
            Object::Event(event) => (
                &mut event.count,
                if event.is_semaphore { 1 } else { u64::MAX },
            ),
            Object::Timer(timer) => (&mut timer.count, u64::MAX),
            _ => panic!("the caller has checked the file type"),
        };
        if *count == 0 {
            return Err(self.wait_for_file(id, None));
        }

        let value = most.min(*count);
        *count -= value;
        self.files.notify(id, EPOLLOUT);
        Ok(value.to_le_bytes().to_vec())
    }

    pub(super) fn write_event(&mut self, id: FileId, bytes: &[u8]) -> Outcome {
        let value = u64::from_le_bytes(*bytes.first_chunk().ok_or(EINVAL)?);
        require(value < u64::MAX, EINVAL)?;
        let Object::Event(event) = &mut self.files[id].object else {
            panic!("the caller has checked the file type");
        };
        if event.count.saturating_add(value) == u64::MAX {
            return Err(self.wait_for_file(id, None));
        }

        event.count += value;
        self.files.notify(id, EPOLLIN);
        Ok(8)
    }

    /// Increments an `eventfd` on behalf of the kernel, which never blocks.
    pub(super) fn increment_event(&mut self, id: FileId) {
        let Object::Event(event) = &mut self.files[id].object else {
            panic!("the caller has checked the file type");
        };
        event.count = event.count.saturating_add(1);
        self.files.notify(id, EPOLLIN);
    }

    pub(super) fn timerfd_create(&mut self, clock: u32, flags: u32) -> Outcome {
        require_flags(flags, O_CLOEXEC | O_NONBLOCK)?;
        self.add_file(
            Object::Timer(Timer {
                clock,
                next: None,
                interval: 0,
                count: 0,
            }),
            O_RDWR | flags,
        )
    }

    pub(super) fn timerfd_gettime(&mut self, fd: i32, result: u64) -> Outcome {
        let Object::Timer(timer) = &self.files[self.file(fd)?].object else {
            return Err(EINVAL.into());
        };
        let rest = timer.next.map_or(0, |next| next - self.clock.now);
        let times = TimerSpec {
            interval: to_timespec(timer.interval),
            first: to_timespec(rest),
        };
        self.answer(result, times)
    }

    pub(super) fn timerfd_settime(&mut self, fd: i32, flags: u32, new: u64, old: u64) -> Outcome {
        let times: TimerSpec = self.memory.get(new)?;
        let interval = from_timespec(times.interval)?;
        let value = from_timespec(times.first)?;
        self.timerfd_gettime(fd, old)?;

        let id = self.file(fd)?;
        if let Object::Timer(timer) = &mut self.files[id].object {
            let base = if flags & TIMER_ABSTIME != 0 {
                -self.clock.offset(timer.clock)
            } else {
                self.clock.now
            };
            *timer = Timer {
                next: (value != 0).then_some(base + value),
                interval,
                count: 0,
                ..*timer
            };
        }
        self.update_timers();
        Ok(0)
    }

    /// Counts timer expirations after the clock has advanced.
    pub(in crate::simulation) fn expire_timers(&mut self) {
        if self.has_passed(self.files.next_timer) {
            self.update_timers();
        }
    }

    pub(super) fn update_timers(&mut self) {
        let is_timer = |id: &FileId| matches!(self.files[*id].object, Object::Timer(_));
        let timers: Vec<FileId> = self
            .files
            .iter()
            .map(|(id, _)| id)
            .filter(is_timer)
            .collect();

        let now = self.clock.now;
        let next_alarm = self.update_alarms();
        self.files.next_timer = next_alarm.into_iter().chain(self.slow_aio_deadline()).min();
        for id in timers {
            let Object::Timer(timer) = &mut self.files[id].object else {
                continue;
            };

            let expired = timer.next.filter(|&next| next <= now);
            if let Some(next) = expired {
                let count = 1 + (now - next).checked_div(timer.interval).unwrap_or(0);
                timer.count += count as u64;
                timer.next = (timer.interval > 0).then_some(next + count * timer.interval);
            }

            let next = timer.next;
            self.files.next_timer = self.files.next_timer.into_iter().chain(next).min();
            if expired.is_some() {
                self.files.notify(id, EPOLLIN);
            }
        }
    }
}
