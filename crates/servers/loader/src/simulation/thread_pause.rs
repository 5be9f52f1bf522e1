//! Deschedules one thread for a while, as Linux might, while the others keep running.
//!
//! A thread can stop only at a preemption point, where the loader has control anyway: after a clock
//! read, and before or after a system call. Preemption points are counted across all threads, and
//! the count is deterministic.

use super::Node;
use super::linux::*;
use super::thread::Wait;
use crate::protocol::Report;

/// The number of steps in one run after which the other threads are assumed to be polling for a
/// paused thread. No time passes while they poll, so the pause would never end.
const MAX_STEPS: u32 = 5000;

/// The calls with no preemption point before them. They are frequent, and pausing before them has
/// much the same effect as pausing after.
const ONLY_AFTER: [u64; 7] = [
    SYS_CLOCK_GETTIME,
    SYS_GETTIMEOFDAY,
    SYS_TIME,
    SYS_FUTEX,
    SYS_NANOSLEEP,
    SYS_CLOCK_NANOSLEEP,
    SYS_SCHED_YIELD,
];

/// The pending thread pause.
#[derive(Debug, Default)]
pub(super) struct ThreadPauses {
    /// The number of preemption points to pass before pausing, if a pause is planned.
    points_left: Option<u32>,
    /// The duration of the pause, in nanoseconds.
    duration: i64,
    /// Whether the controller has suspended counting.
    pub ignores_points: bool,
    /// The number of steps since the last pause began or all threads blocked.
    pub steps: u32,
}

impl ThreadPauses {
    /// Replaces the planned pause. Threads that are already paused stay paused.
    pub(super) fn plan(&mut self, point: u16, duration: i64) {
        self.points_left = Some(u32::from(point) - 1);
        self.duration = duration;
    }
}

impl Node {
    /// Passes the preemption point at system call entry. Returns whether the thread pauses.
    pub(super) fn pauses_before_call(&mut self) -> bool {
        !ONLY_AFTER.contains(&self.thread().registers.general.rax) && self.pauses(true)
    }

    /// Passes the preemption point at system call exit. Returns whether the thread pauses.
    pub(super) fn pauses_after_call(&mut self) -> bool {
        self.thread_pauses.steps += 1;
        if self.thread_pauses.steps == MAX_STEPS {
            self.thread_pauses.steps = 0;
            self.release_paused_threads();
        }
        self.pauses(false)
    }

    fn pauses(&mut self, is_before_call: bool) -> bool {
        if self.points_before_pause() > 0 {
            self.pass_points(1);
            return false;
        }

        self.thread_pauses.points_left = None;
        self.thread_pauses.steps = 0;
        let duration = self.thread_pauses.duration;
        self.control.report(Report::Held { duration });

        let end = self.clock.now + duration;
        self.thread_mut().waiting = Some((Wait::Paused { is_before_call }, Some(end)));

        if self.traces {
            let line = alloc::format!("[{}] is paused\n", self.thread().id);
            self.control.print(line.as_bytes());
        }
        true
    }

    /// Returns how many preemption points the current thread can pass without pausing.
    pub(super) fn points_before_pause(&self) -> u32 {
        self.counted_points().unwrap_or(u32::MAX)
    }

    /// Counts preemption points that precede the pause.
    pub(super) fn pass_points(&mut self, count: u32) {
        if let Some(left) = self.counted_points() {
            self.thread_pauses.points_left = Some(left - count);
        }
    }

    /// Returns the number of remaining preemption points, if the current thread's are being
    /// counted.
    fn counted_points(&self) -> Option<u32> {
        self.thread_pauses
            .points_left
            .filter(|_| !self.thread_pauses.ignores_points && !self.scheduler.is_inspected)
    }

    /// Makes all paused threads run next. Returns whether this ended a pause.
    pub(super) fn release_paused_threads(&mut self) -> bool {
        let mut has_released = false;
        for thread in &mut self.threads {
            if let Some((Wait::Paused { .. }, Some(end))) = &mut thread.waiting
                && *end > self.clock.now
            {
                *end = self.clock.now;
                has_released = true;
            }
        }

        if has_released {
            self.scheduler.yields = true;
            self.scheduler.late_runs = 0;
        }
        has_released
    }
}
