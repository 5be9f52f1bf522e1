//! Clock and sleep calls.

use crate::protocol::SECOND;
use crate::simulation::clock::to_timespec;
use crate::simulation::linux::*;
use crate::simulation::thread::Wait;
use crate::simulation::{Node, Outcome, Stop};

impl Node {
    pub(super) fn clock_gettime(&mut self, clock: u32, result: u64) -> Outcome {
        let time = self.read_clock(clock);
        self.memory.put(result, to_timespec(time))?;
        Ok(0)
    }

    pub(super) fn gettimeofday(&mut self, result: u64) -> Outcome {
        let time = to_timespec(self.read_clock(CLOCK_REALTIME));
        self.answer(result, time.to_timeval())
    }

    pub(super) fn time(&mut self, result: u64) -> Outcome {
        let seconds = self.read_clock(CLOCK_REALTIME) / SECOND;
        self.answer(result, seconds)?;
        Ok(seconds as u64)
    }

    /// Reports zero CPU time for the process. The return value is in hundredths of a second.
    pub(super) fn times(&mut self, result: u64) -> Outcome {
        self.answer(result, ProcessTimes::default())?;
        Ok((self.read_clock(CLOCK_MONOTONIC) / (SECOND / 100)) as u64)
    }

    pub(super) fn clock_nanosleep(
        &mut self,
        clock: u32,
        flags: u32,
        time: u64,
        rest: u64,
    ) -> Outcome {
        let is_absolute = flags & TIMER_ABSTIME != 0;
        let until = if is_absolute {
            self.absolute_deadline(clock, time)?
        } else {
            self.deadline(time)?
        };
        let until = until.ok_or(EFAULT)?;

        if until <= self.clock.now {
            if !self.thread().call.has_waited {
                self.yield_thread();
            }
            return Ok(0);
        }

        if !is_absolute && self.thread().signals.may_have_signal {
            self.answer(rest, to_timespec(until - self.clock.now))?;
        }
        Err(Stop::Wait(Wait::Sleep, Some(until)))
    }
}
