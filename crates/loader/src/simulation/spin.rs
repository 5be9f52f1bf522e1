//! Finds threads that spin without a system call, for example on a spin lock.
//!
//! Only one thread runs at a time, so such a thread would spin forever. A timer interrupts threads
//! that make no calls. The loader then executes single instructions. If all registers repeat, the
//! thread gives up its turn at a fixed point of the loop. So the moment of the interruption has no
//! effect on the execution.

use alloc::vec::Vec;

use super::Node;
use super::linux::ENOSYS;
use super::machine::cpu::{self, Registers, TICKS_PER_SECOND, Trap};
use super::thread::Wait;
use crate::protocol::{Ending, HANG_SECONDS, SECOND};

/// The maximum number of instructions in a loop.
const MAX_LOOP: usize = 64;

/// The number of equal rounds that make a loop endless. A counter in memory changes the flags
/// within fewer rounds.
const ROUNDS: usize = 8;

/// The time for which other threads may run before an overdue thread has a hang, in nanoseconds.
const GRACE: i64 = 2 * SECOND;

/// The instruction with which a loop says that it waits for another thread.
const PAUSE: &[u8] = &[0xf3, 0x90];

impl Node {
    /// Executes single instructions of the current thread. Returns `None` if the thread spins and
    /// now waits, and otherwise the last trap.
    pub(super) fn examine_loop(&mut self) -> Option<Trap> {
        let round = match self.find_loop() {
            Ok(round) => round,
            Err(trap) => return Some(trap),
        };

        let is_pause =
            |registers: &Registers| self.memory().bytes(registers.general.rip, 2) == Ok(PAUSE);
        let has_pause = round.iter().any(is_pause);

        // A thread that has left an earlier loop may have released a lock.
        let place = round.iter().map(|registers| registers.general.rip).min();
        let place = place.expect("a loop has an instruction");
        if self
            .thread()
            .spins_since
            .is_none_or(|(_, earlier)| earlier != place)
        {
            self.scheduler.progress += 1;
            self.thread_mut().spins_since = Some((self.clock.now, place));
        }

        let seen = self.scheduler.progress;
        self.thread_mut().waiting = Some((Wait::Spin { seen, has_pause }, None));
        None
    }

    /// Handles spinning threads when no other thread can run. `until` is the time of the next
    /// timer. Returns true if the clock has moved.
    ///
    /// A loop without `pause` is more likely a bug than a lock. The node must leave such a loop
    /// without help from the network, or else it has a hang.
    pub(super) fn pass_time_for_spinning_threads(&mut self, until: Option<i64>) -> bool {
        for (index, thread) in self.threads.iter().enumerate() {
            if let (Some((Wait::Overdue, _)), Some(until)) = (thread.waiting, until) {
                self.scheduler.late_runs = 0;
                self.advance_clock(until);
                return true;
            }

            let (Some((Wait::Spin { has_pause, .. }, _)), Some((since, _))) =
                (thread.waiting, thread.spins_since)
            else {
                continue;
            };

            let limit = since + i64::from(HANG_SECONDS) * SECOND;
            if has_pause && self.threads.len() > 1 && self.clock.now < limit {
                continue;
            }

            let Some(until) = until.filter(|&time| time < limit) else {
                self.scheduler.current = index;
                self.end(Ending::Hang);
            };
            self.scheduler.late_runs = 0;
            self.advance_clock(until);
            return true;
        }
        false
    }

    /// Lets the other threads run after the current thread has made no call for too long.
    ///
    /// The thread may wait for another thread in a loop whose registers do not repeat. That would
    /// be a limit of the loader, and not a bug of the server.
    pub(super) fn suspend_overdue_thread(&mut self) {
        if self.threads.len() == 1 {
            self.end(Ending::Hang);
        }

        cpu::take_ticks();
        self.thread_mut().waiting = Some((Wait::Overdue, Some(self.clock.now + GRACE)));
    }

    /// Gives an overdue thread one more second. If it now leaves its loop, the execution depended
    /// on the moment of the interruption, so it says nothing about the server.
    pub(super) fn finish_overdue_thread(&mut self) {
        self.load_thread();
        cpu::take_ticks();

        while cpu::ticks() < TICKS_PER_SECOND {
            if self.run_server(false) != Trap::Timer {
                let what = "a thread that loops without a system call until another thread runs";
                self.unsupported(what, ENOSYS);
                break;
            }
        }
        self.end(Ending::Hang);
    }

    /// Returns the registers before each instruction of an endless loop, and stops at the smallest of
    /// them. Returns the last trap if there is no such loop.
    fn find_loop(&mut self) -> Result<Vec<Registers>, Trap> {
        let mut round = Vec::new();
        loop {
            round.push(self.thread().registers);
            self.run_instruction()?;

            if self.thread().registers == round[0] {
                break;
            }
            if round.len() == MAX_LOOP {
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
                // The timer has come before the instruction.
                Trap::Timer => {}
                trap => return Err(trap),
            }
        }
    }
}
