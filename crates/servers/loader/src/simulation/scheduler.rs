//! A deterministic round-robin thread scheduler. Each thread runs until it blocks or yields.

use super::calls::signals::Info;
use super::linux::*;
use super::machine::cpu::{self, Fault, TICKS_PER_SECOND, Trap};
use super::polling::Polling;
use super::process::Pid;
use super::thread::{Thread, Wait};
use super::{Node, Stop, library_functions, spin};
use crate::protocol::{Ending, HANG_SECONDS, MILLISECOND};

/// The longest sleep that elapses without involving the controller. Runtimes take such short sleeps
/// while waiting for their own threads.
const MAX_NAP: i64 = MILLISECOND / 10;

/// The maximum number of such sleeps in one run.
const MAX_NAPS: u32 = 10;

/// The maximum time that passes in one run for a Go program that [panics](Node::is_go_panicking).
const MAX_PANIC_TIME: i64 = 10 * MILLISECOND;

/// The number of system calls after which a thread that never blocks is preempted.
const CALLS_PER_TURN: u32 = 10_000;

/// The same limit for a [busy](super::polling) node.
const CALLS_PER_BUSY_TURN: u32 = 100;

/// How many times per run threads may yield or poll unsuccessfully. Beyond that, they are probably
/// waiting for a late thread.
const MAX_LATE_ROUNDS: u32 = 1000;

/// The scheduler state. A run lasts until all threads block.
#[derive(Clone, Debug, Default)]
pub(super) struct Scheduler {
    /// The index of the running thread, or of the one to try first.
    pub current: usize,
    /// Whether the current thread yields after this call.
    pub yields: bool,
    /// A counter that is incremented whenever a thread may have modified memory.
    pub progress: u64,
    /// The number of runs in which only one thread may run.
    pub late_runs: u8,
    pub polling: Polling,
    /// Whether the server has been resumed after a hang for [inspection](super::inspection). If so,
    /// the timer and breakpoints end a step.
    pub is_inspected: bool,
    /// The thread that may run while the others are late.
    only: Option<Pid>,
    calls_in_turn: u32,
    naps: u32,
    panic_time: i64,
    idle_rounds: u32,
    /// The CPU time used by this run, in [`cpu::ticks`].
    ticks: u32,
}

impl Node {
    /// Runs the server until it terminates.
    pub(super) fn run(&mut self) -> ! {
        loop {
            self.select_thread();
            self.step();

            if let Some(delay) = self.scheduler.polling.end_long_run() {
                self.end_busy_run(delay);
            }

            self.scheduler.ticks += cpu::take_ticks();
            if self.scheduler.ticks > HANG_SECONDS * TICKS_PER_SECOND {
                // The threads may be waiting for a paused thread.
                if !self.release_paused_threads() {
                    self.end(Ending::Hang);
                }
                self.scheduler.ticks = 0;
            }
        }
    }

    /// Switches to the next thread, possibly handing over to the controller first.
    fn select_thread(&mut self) {
        self.complete_delayed_aio();
        self.signal_owners();
        let yields = core::mem::take(&mut self.scheduler.yields);
        self.scheduler.current += usize::from(yields);

        // Process switches are slow, so a process keeps running until it blocks or polls.
        let keeps_turn = self.processes.len() > 1 && !yields && !self.scheduler.polling.is_busy();
        if keeps_turn && let Some(index) = self.next_thread(Some(self.running)) {
            self.scheduler.current = index;
            return;
        }

        loop {
            if let Some(index) = self.next_thread(None) {
                return self.switch_thread(index);
            }
            self.idle();
            self.complete_delayed_aio();
            self.signal_owners();
        }
    }

    /// Returns the index of the next runnable thread in round-robin order.
    fn next_thread(&self, only_in: Option<Pid>) -> Option<usize> {
        let count = self.threads.len();
        let first = self.scheduler.current % count;

        (first..count).chain(0..first).find(|&index| {
            let thread = &self.threads[index];
            only_in.is_none_or(|pid| pid == thread.process) && self.may_run(thread)
        })
    }

    /// Switches to the thread at `index`.
    pub(super) fn switch_thread(&mut self, index: usize) {
        self.scheduler.current = index;
        self.switch_process(self.thread().process);
    }

    /// Runs the current thread until it traps, or for one instruction.
    #[expect(unsafe_code, reason = "the server changes its memory")]
    pub(super) fn run_server(&mut self, single_step: bool) -> Trap {
        loop {
            // SAFETY: the mutable borrow of the node excludes all borrows of its memory.
            match unsafe { cpu::run(&mut self.thread_mut().registers, single_step) } {
                Trap::Fault(fault)
                    if fault.signal == SIGSEGV && self.memory.allow_write(fault.address) => {}
                Trap::Fault(fault)
                    if fault.signal == SIGTRAP && self.pass_breakpoint().is_some() => {}
                trap => return trap,
            }
        }
    }

    fn may_run(&self, thread: &Thread) -> bool {
        let is_late =
            self.scheduler.late_runs > 0 && self.scheduler.only.is_some_and(|id| id != thread.id);
        !is_late && self.can_run(thread)
    }

    /// Returns whether a thread is runnable or should retry its system call.
    pub(super) fn can_run(&self, thread: &Thread) -> bool {
        let Some((wait, until)) = thread.waiting else {
            return true;
        };

        let has_happened = match wait {
            Wait::Change { seen } => {
                seen != self.files.changes()
                    && (self.processes.len() == 1 || self.has_change_for(thread, seen))
            }
            Wait::Spin { seen, .. } => seen != self.scheduler.progress,
            Wait::Futex { .. } | Wait::Vfork { .. } => thread.call.is_woken,
            Wait::Sleep | Wait::Disk | Wait::Overdue | Wait::Paused { .. } => false,
        };
        has_happened
            || self.has_passed(until)
            || (wait.is_interruptible() && thread.signals.may_have_signal)
    }

    /// Advances time when no thread is runnable.
    fn idle(&mut self) {
        // A spinning thread may be waiting for a paused one.
        let spins = |thread: &Thread| {
            matches!(thread.waiting, Some((Wait::Spin { .. } | Wait::Overdue, _)))
        };
        if self.threads.iter().any(spins) && self.release_paused_threads() {
            return;
        }

        let now = self.clock.now;
        let mut until = self.files.next_timer;
        for thread in &self.threads {
            let time = match thread.waiting {
                Some((_, time)) if !self.can_run(thread) => time,
                // The thread is late.
                _ => Some(now),
            };
            until = until.into_iter().chain(time).min();
        }

        if let Some(until) = until
            && (now + 1..=now + MAX_NAP).contains(&until)
            && self.scheduler.naps < MAX_NAPS
        {
            self.scheduler.naps += 1;
            return self.advance_clock(until);
        }
        if let Some(until) = until
            && self.scheduler.panic_time < MAX_PANIC_TIME
            && self.is_go_panicking()
        {
            self.scheduler.panic_time += until - now;
            self.scheduler.late_runs = 0;
            return self.advance_clock(until);
        }
        if self.pass_time_for_spinning_threads(until) {
            return;
        }

        self.scheduler.polling.end_run();
        self.end_run(until);
    }

    /// Lets `delay` nanoseconds pass even though threads are still runnable.
    fn end_busy_run(&mut self, delay: i64) {
        // The threads may be polling for a paused thread, as the JVM's do.
        self.release_paused_threads();
        self.scheduler.late_runs = 0;
        self.scheduler.yields = true;

        for thread in &mut self.threads {
            thread.busy_runs += u32::from(thread.waiting.is_none());
        }

        let times = self.threads.iter().filter_map(|thread| thread.waiting?.1);
        let times = times.chain(self.files.next_timer);
        self.end_run(times.chain([self.clock.now + delay]).min());
    }

    /// Waits for the controller, with an optional deadline.
    fn end_run(&mut self, until: Option<i64>) {
        let scheduler = &mut self.scheduler;
        scheduler.late_runs = scheduler.late_runs.saturating_sub(1);
        scheduler.only = None;
        scheduler.naps = 0;
        scheduler.panic_time = 0;
        scheduler.idle_rounds = 0;
        scheduler.ticks = 0;
        self.thread_pauses.steps = 0;

        self.wait_for_controller(until);
    }

    /// Returns whether the server looks like a Go program that is about to report a panic.
    ///
    /// Go handles SIGURG, and sleeps for exactly one millisecond several times before printing a
    /// panic. That time must elapse immediately, because the schedule may end or crash the node
    /// first.
    fn is_go_panicking(&self) -> bool {
        self.threads.iter().any(|thread| {
            thread.waiting == Some((Wait::Sleep, Some(thread.call.start + MILLISECOND)))
                && self.processes[&thread.process].signals.has_handler(SIGURG)
        })
    }

    /// Runs the current thread until it traps, and handles the trap.
    pub(super) fn step(&mut self) {
        let mut was_spinning = false;
        let mut has_passed_point = false;
        match self.thread_mut().waiting.take() {
            Some((Wait::Overdue, _)) => return self.finish_overdue_thread(),
            Some((Wait::Spin { .. }, _)) => was_spinning = true,
            Some((
                Wait::Paused {
                    is_before_call: false,
                },
                _,
            )) => has_passed_point = true,
            Some(_) if !self.attempt_call() => return,
            _ => {}
        }

        if !was_spinning && !has_passed_point && self.pauses_after_call() {
            return;
        }

        self.scheduler.only = Some(self.thread().id);
        if self.thread().signals.may_have_signal && self.deliver_signals().is_err() {
            return;
        }

        self.load_thread();
        library_functions::reset_locks();
        let (trap, reads) = self.with_clocks(|node| node.run_thread(was_spinning));
        self.scheduler.calls_in_turn += reads;
        self.scheduler.polling.count_calls(reads + 1);
        let Some(trap) = trap else {
            return;
        };
        self.scheduler.progress += 1;

        // The loop may have been preempted while holding a lock, in which case this call wakes a
        // thread that needs it.
        self.scheduler.yields |= self.thread_mut().spin.take().is_some();

        match trap {
            Trap::Call | Trap::PatchedCall => {
                self.begin_call(trap == Trap::PatchedCall);
                if !self.pauses_before_call() {
                    self.attempt_call();
                }
            }
            Trap::Fault(fault) => self.handle_fault(fault),
            Trap::Timer | Trap::Step => unreachable!("`run_thread` handles these traps"),
        }
    }

    /// Runs the current thread until it makes a system call or faults. Returns `None` if it is now
    /// blocked.
    ///
    /// The timer interrupts at a different instruction in every run, so it must have no effect
    /// unless the thread is spinning.
    fn run_thread(&mut self, was_spinning: bool) -> Option<Trap> {
        let start = cpu::ticks();
        let mut interruptions = 0;
        let mut max_loop = if was_spinning {
            self.last_loop_length()
        } else {
            0
        };
        loop {
            let trap = if max_loop > 0 {
                self.examine_loop(max_loop)?
            } else {
                self.run_server(false)
            };

            match trap {
                Trap::Timer
                | Trap::Fault(Fault {
                    signal: SIGTRAP, ..
                }) if self.scheduler.is_inspected => return None,
                Trap::Step => max_loop = 0,
                Trap::Timer if cpu::ticks() - start > HANG_SECONDS * TICKS_PER_SECOND => {
                    self.suspend_overdue_thread();
                    return None;
                }
                Trap::Timer => {
                    interruptions += 1;
                    max_loop = spin::max_loop(interruptions);
                }
                _ => return Some(trap),
            }
        }
    }

    /// Loads the current thread's extended registers into the CPU.
    pub(super) fn load_thread(&mut self) {
        let id = Some(self.thread().id);
        if self.loaded != id {
            self.unload_thread();
            self.thread().extended.load();
            self.loaded = id;
            self.scheduler.calls_in_turn = 0;
        }

        let limit = if self.scheduler.polling.is_busy() {
            CALLS_PER_BUSY_TURN
        } else {
            CALLS_PER_TURN
        };
        self.scheduler.calls_in_turn += 1;
        if self.scheduler.calls_in_turn > limit && self.scheduler.late_runs == 0 {
            self.scheduler.calls_in_turn = 0;
            self.scheduler.yields = true;
        }
    }

    /// Saves the extended registers from the CPU, so that every thread's can be read and modified.
    pub(super) fn unload_thread(&mut self) {
        let loaded = self.loaded.take();
        if let Some(thread) = self
            .threads
            .iter_mut()
            .find(|thread| Some(thread.id) == loaded)
        {
            thread.extended.save();
        }
    }

    /// Yields after a call that found nothing to do.
    pub(super) fn yield_thread(&mut self) {
        let scheduler = &mut self.scheduler;
        scheduler.idle_rounds += 1;
        if scheduler.idle_rounds > MAX_LATE_ROUNDS {
            scheduler.late_runs = 0;
        }

        scheduler.polling.count_empty_poll();
        scheduler.yields = true;
    }

    /// Blocks until the next change to any file descriptor, lock or process.
    pub(super) fn wait_for_change(&self, until: Option<i64>) -> Stop {
        Stop::Wait(
            Wait::Change {
                seen: self.files.changes(),
            },
            until,
        )
    }

    fn handle_fault(&mut self, fault: Fault) {
        const RDTSC: &[u8] = &[0x0f, 0x31];
        const RDTSCP: &[u8] = &[0x0f, 0x01, 0xf9];

        let rip = self.thread().registers.general.rip;
        let is_at = |code: &&[u8]| self.memory.bytes(rip, code.len() as u64) == Ok(code);
        let instruction = [RDTSC, RDTSCP].into_iter().find(is_at);

        match instruction {
            // The time-stamp counter counts simulated nanoseconds.
            Some(code) if fault.signal == SIGSEGV && fault.code == SI_KERNEL => {
                let count = self.read_clock(CLOCK_MONOTONIC) as u64;
                let registers = &mut self.thread_mut().registers.general;
                registers.rax = count & 0xffff_ffff;
                registers.rdx = count >> 32;
                if code == RDTSCP {
                    registers.rcx = 0;
                }
                registers.rip += code.len() as u64;
            }
            _ => {
                self.mix(rip);
                // The step ends here, whether or not the process survives.
                let _ = self.force_signal(Info::from(fault));
            }
        }
    }

    /// Removes the running process's threads for which `ends` returns true.
    pub(super) fn remove_threads(&mut self, ends: impl Fn(&Thread) -> bool) {
        for index in (0..self.threads.len()).rev() {
            if !ends(&self.threads[index]) {
                continue;
            }

            let thread = self.threads.remove(index);
            self.release_robust_futexes(&thread);
            if let Some(file) = thread.call.file {
                self.release_file(file);
            }
            if index < self.scheduler.current {
                self.scheduler.current -= 1;
            }
        }
    }
}
