//! A node's clocks. Normally only the controller advances them.

use super::linux::*;
use super::{Node, Outcome, require};
use crate::disk::WRITE_BACK_AGE;
use crate::protocol::{SECOND, START};

/// The first node's boot time.
const FIRST_BOOT: i64 = START - 1000 * SECOND;

/// How long a clock read takes on a [busy](super::polling) node, in nanoseconds.
const READ_DURATION: i64 = 1000;

/// A node's clocks.
#[derive(Debug)]
pub(super) struct Clock {
    /// The node's time, which never jumps.
    pub now: i64,
    /// How long the server has spent paused. Protocol time is `now + lag`.
    pub lag: i64,
    /// The difference between the wall clock and `now`.
    pub wall_offset: i64,
    /// The time at which the monotonic clock was 0.
    boot: i64,
}

impl Clock {
    pub(super) fn new(node: u8, now: i64, wall_offset: i64) -> Clock {
        Clock {
            now,
            lag: 0,
            wall_offset,
            // Java seeds its random number generator from the monotonic clock, so it must differ
            // between nodes.
            boot: FIRST_BOOT - i64::from(node) * SECOND,
        }
    }

    pub(super) fn monotonic(&self) -> i64 {
        self.now - self.boot
    }

    pub(super) fn wall(&self) -> i64 {
        self.now + self.wall_offset
    }

    /// Returns a Linux clock's offset from `now`.
    pub(super) fn offset(&self, clock: u32) -> i64 {
        match clock {
            CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_REALTIME_ALARM | CLOCK_TAI => {
                self.wall_offset
            }
            _ => -self.boot,
        }
    }
}

/// Converts nanoseconds to `struct timespec`.
pub(super) fn to_timespec(time: i64) -> Timespec {
    Timespec {
        seconds: time.div_euclid(SECOND),
        nanoseconds: time.rem_euclid(SECOND),
    }
}

/// Converts `struct timespec` to nanoseconds.
pub(super) fn from_timespec(
    Timespec {
        seconds,
        nanoseconds,
    }: Timespec,
) -> Outcome<i64> {
    require(seconds >= 0 && (0..SECOND).contains(&nanoseconds), EINVAL)?;
    // Clamp to about 140 years, so that adding times cannot overflow.
    Ok(seconds.min(1 << 32) * SECOND + nanoseconds)
}

impl Node {
    /// Reads a Linux clock, in nanoseconds.
    pub(super) fn read_clock(&mut self, clock: u32) -> i64 {
        // MariaDB measures clock resolution by waiting for a one-microsecond step.
        if self.scheduler.polling.is_busy() {
            self.advance_clock(self.clock.now + READ_DURATION);
        }
        self.clock.now + self.clock.offset(clock)
    }

    /// Advances the clock to `now`, unless that is in the past.
    pub(super) fn advance_clock(&mut self, now: i64) {
        // The disk cannot write back changes to mapped files until it knows about them. Scanning
        // for them is slow, so do it only once per period.
        if now / WRITE_BACK_AGE > self.clock.now / WRITE_BACK_AGE && self.pause.is_none() {
            self.save_all_mappings();
        }

        self.clock.now = self.clock.now.max(now);
        self.expire_timers();
    }

    /// Reads a timeout relative to the start of the call, and returns the deadline.
    pub(super) fn deadline(&self, timespec: u64) -> Outcome<Option<i64>> {
        match self.memory.get_optional(timespec)? {
            Some(timeout) => Ok(Some(self.thread().call.start + from_timespec(timeout)?)),
            None => Ok(None),
        }
    }

    /// Reads an absolute time on a Linux clock, and converts it to node time.
    pub(super) fn absolute_deadline(&self, clock: u32, timespec: u64) -> Outcome<Option<i64>> {
        match self.memory.get_optional(timespec)? {
            Some(time) => Ok(Some(from_timespec(time)? - self.clock.offset(clock))),
            None => Ok(None),
        }
    }

    pub(super) fn has_passed(&self, deadline: Option<i64>) -> bool {
        deadline.is_some_and(|time| time <= self.clock.now)
    }
}
