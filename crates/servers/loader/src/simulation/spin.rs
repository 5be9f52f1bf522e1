//! Detects threads that busy-wait without making system calls, for example on a spin lock.
//!
//! Only one thread runs at a time, so such a thread would spin forever. A timer interrupts threads
//! that make no calls, and the loader then single-steps them. If all registers repeat, the thread
//! is preempted at a fixed position in the loop, so the timing of the interrupt does not affect the
//! execution.

use alloc::vec::Vec;

use super::Node;
use super::linux::ENOSYS;
use super::machine::cpu::{self, Registers, TICKS_PER_SECOND, Trap};
use super::process::Pid;
use super::thread::{Thread, Wait};
use crate::protocol::{COUNTING_LOOP, Ending, GRACE, HANG_SECONDS, Report, SECOND};

/// The number of instructions in a short loop, such as a spin lock.
const SHORT_LOOP: usize = 64;

/// The maximum number of instructions in a loop.
const LONG_LOOP: usize = 50_000;

/// The number of identical iterations after which a loop is considered infinite. A counter in
/// memory would change the flags sooner.
const ROUNDS: usize = 8;

/// The number of [busy](super::polling) runs that take about a second.
const BUSY_RUNS_PER_SECOND: u32 = 400;

/// A loop in which a thread is busy-waiting.
#[derive(Clone, Copy, Debug)]
pub(super) struct Spin {
    /// When the thread entered the loop.
    since: i64,
    /// The lowest instruction address in the loop.
    place: u64,
    /// The number of instructions.
    length: usize,
}

/// Returns the maximum loop length to look for after this many interrupts without a system call, or
/// 0.
///
/// Single-stepping is slow, and most threads that make no calls are simply computing.
pub(super) fn max_loop(interruptions: usize) -> usize {
    if interruptions >= 8 && interruptions.is_power_of_two() {
        LONG_LOOP.min(256 * interruptions)
    } else if interruptions % 10 == 2 {
        SHORT_LOOP
    } else {
        0
    }
}

impl Node {
    /// Switches to a thread that has been in a loop for a second, with or without system calls.
    /// Returns its ID.
    pub(super) fn select_spinning_thread(&mut self) -> Option<Pid> {
        let is_old = |spin: Spin| self.clock.now - spin.since >= SECOND;
        let index = self.threads.iter().position(|thread| {
            thread.busy_runs >= BUSY_RUNS_PER_SECOND || thread.spin.is_some_and(is_old)
        })?;

        self.switch_thread(index);
        Some(self.thread().id)
    }

    /// Returns the loop length to look for when a spinning thread next runs.
    pub(super) fn last_loop_length(&self) -> usize {
        let spin = self.thread().spin.expect("the thread was spinning");
        spin.length.max(SHORT_LOOP)
    }

    /// Single-steps the current thread. Returns the last trap, or `None` if the thread was spinning
    /// and is now blocked.
    pub(super) fn examine_loop(&mut self, max_length: usize) -> Option<Trap> {
        let round = match self.find_loop(max_length) {
            Ok(round) => round,
            Err(trap) => return Some(trap),
        };

        // A thread that has left an earlier loop may have released a lock.
        let place = round.iter().map(|registers| registers.general.rip).min();
        let place = place.expect("a loop has an instruction");
        if self.thread().spin.is_none_or(|spin| spin.place != place) {
            self.scheduler.progress += 1;
            self.thread_mut().spin = Some(Spin {
                since: self.clock.now,
                place,
                length: round.len(),
            });
        }

        let seen = self.scheduler.progress;
        self.thread_mut().waiting = Some((Wait::Spin { seen }, None));
        None
    }

    /// Handles spinning threads when nothing else is runnable. `until` is the next timer deadline.
    /// Returns true if the clock advanced.
    ///
    /// A loop is a hang only if no other thread can release it and no signal arrives in time.
    pub(super) fn pass_time_for_spinning_threads(&mut self, until: Option<i64>) -> bool {
        let waits_for_file =
            |thread: &Thread| matches!(thread.waiting, Some((Wait::Change { .. }, _)));

        for (index, thread) in self.threads.iter().enumerate() {
            let (Some((Wait::Spin { .. }, _)), Some(spin)) = (thread.waiting, thread.spin) else {
                continue;
            };

            // A one-instruction loop reads no memory.
            if spin.length > 1 && (until.is_some() || self.threads.iter().any(waits_for_file)) {
                continue;
            }

            let limit = spin.since + i64::from(HANG_SECONDS) * SECOND;
            let Some(until) = until.filter(|&time| time < limit) else {
                self.switch_thread(index);
                self.end(Ending::Hang);
            };
            self.scheduler.late_runs = 0;
            self.advance_clock(until);
            return true;
        }
        false
    }

    /// Lets other threads and nodes run once the current thread has gone too long without a system
    /// call.
    ///
    /// The thread may be waiting for another one in a loop whose registers never repeat. That would
    /// be a loader limitation, not a server bug.
    pub(super) fn suspend_overdue_thread(&mut self) {
        if self.threads.len() == 1 {
            self.end(Ending::Hang);
        }

        cpu::take_ticks();
        self.control.report(Report::Overdue);
        self.thread_mut().waiting = Some((Wait::Overdue, Some(self.clock.now + GRACE)));
    }

    /// Runs an overdue thread for one more second. If it now leaves its loop, the execution
    /// depended on the timing of the interrupt and proves nothing about the server.
    pub(super) fn finish_overdue_thread(&mut self) {
        self.load_thread();
        cpu::take_ticks();

        while cpu::ticks() < TICKS_PER_SECOND {
            if self.run_server(false) != Trap::Timer {
                // A cluster file cannot suppress this report.
                self.known_limits.clear();
                self.unsupported(COUNTING_LOOP, ENOSYS);
                break;
            }
        }
        self.end(Ending::Hang);
    }

    /// Returns the register state before each instruction of an infinite loop, and stops at the
    /// smallest state. Returns the last trap if there is no such loop.
    fn find_loop(&mut self, max_length: usize) -> Result<Vec<Registers>, Trap> {
        let mut round = Vec::new();
        loop {
            round.push(self.thread().registers);
            self.run_instruction()?;

            if self.thread().registers == round[0] {
                break;
            }
            if round.len() == max_length {
                return Err(Trap::Step);
            }
        }

        let smallest = (0..round.len()).min_by_key(|&index| &round[index]);
        let steps = ROUNDS * round.len() + smallest.expect("a loop has an instruction");
        for count in 1..=steps {
            self.run_instruction()?;
            if self.thread().registers != round[count % round.len()] {
                return Err(Trap::Step);
            }
        }
        Ok(round)
    }

    /// Executes exactly one instruction.
    fn run_instruction(&mut self) -> Result<(), Trap> {
        loop {
            match self.run_server(true) {
                Trap::Step => return Ok(()),
                // The timer fired before the instruction ran.
                Trap::Timer => {}
                trap => return Err(trap),
            }
        }
    }
}
