//! The `setitimer` and `alarm` timer, which sends SIGALRM to its process.

use alloc::vec::Vec;

use super::signals::Info;
use crate::protocol::SECOND;
use crate::simulation::clock::{from_timespec, to_timespec};
use crate::simulation::linux::*;
use crate::simulation::machine::cpu::Fault;
use crate::simulation::{Node, Outcome, require};

/// An armed timer.
#[derive(Clone, Copy, Debug)]
pub(in crate::simulation) struct Alarm {
    /// The time of the next signal.
    pub next: i64,
    /// The interval between signals, or 0 for a one-shot timer.
    interval: i64,
}

/// Converts nanoseconds to `struct timeval`, and rounds up.
fn to_timeval(time: i64) -> Timeval {
    to_timespec(time + 999).to_timeval()
}

impl Node {
    pub(super) fn setitimer(&mut self, kind: u32, new: u64, old: u64) -> Outcome {
        let times: TimerValue = self.memory.get_optional(new)?.unwrap_or_default();
        let interval = from_timespec(times.interval.to_timespec())?;
        let rest = from_timespec(times.first.to_timespec())?;
        self.getitimer(kind, old)?;

        if kind == ITIMER_REAL {
            self.set_alarm(interval, rest);
        } else if rest != 0 {
            return Err(self.unsupported("setitimer with a CPU-time timer", ENOSYS));
        }
        Ok(0)
    }

    pub(super) fn getitimer(&mut self, kind: u32, result: u64) -> Outcome {
        require(kind <= ITIMER_PROF, EINVAL)?;
        let times = match self.process().alarm {
            Some(alarm) if kind == ITIMER_REAL => TimerValue {
                interval: to_timeval(alarm.interval),
                first: to_timeval(alarm.next - self.clock.now),
            },
            _ => TimerValue::default(),
        };
        self.answer(result, times)
    }

    /// Returns the seconds remaining on the previous timer, which is 0 only if none was armed.
    pub(super) fn alarm(&mut self, seconds: u32) -> u64 {
        let rest = self.process().alarm.map_or(0, |alarm| {
            ((alarm.next - self.clock.now + SECOND / 2) / SECOND).max(1)
        });

        self.set_alarm(0, i64::from(seconds) * SECOND);
        rest as u64
    }

    fn set_alarm(&mut self, interval: i64, rest: i64) {
        let next = self.clock.now + rest;
        self.process_mut().alarm = (rest != 0).then_some(Alarm { next, interval });
        self.update_timers();
    }

    /// Sends the signals that are due. Returns the time of the next signal.
    pub(super) fn update_alarms(&mut self) -> Option<i64> {
        let now = self.clock.now;
        let mut due = Vec::new();
        let mut times = Vec::new();
        for (&pid, process) in &mut self.processes {
            if let Some(Alarm { next, interval }) = process.alarm.take_if(|own| own.next <= now) {
                due.push(pid);
                process.alarm = (interval > 0).then(|| Alarm {
                    next: now + interval - (now - next) % interval,
                    interval,
                });
            }
            times.extend(process.alarm.map(|alarm| alarm.next));
        }

        let info = Info::from(Fault {
            signal: SIGALRM,
            code: SI_KERNEL,
            ..Fault::default()
        });
        for pid in due {
            self.send_to_process(pid, info);
        }
        times.into_iter().min()
    }
}
