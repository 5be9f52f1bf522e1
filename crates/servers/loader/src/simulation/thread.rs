//! Per-thread state.

use alloc::boxed::Box;

use super::calls::futexes::Futex;
use super::calls::signals::ThreadSignals;
use super::machine::cpu::{Extended, Registers};
use super::open_files::FileId;
use super::process::Pid;
use super::spin::Spin;

/// A server thread. All threads on a node are multiplexed onto one host thread.
#[derive(Clone)]
pub(super) struct Thread {
    pub id: Pid,
    pub process: Pid,
    pub registers: Registers,
    /// The remaining registers. They are stale while the thread is loaded into the CPU.
    pub extended: Box<Extended>,
    /// Why the thread is blocked, and the deadline at which it retries regardless.
    pub waiting: Option<(Wait, Option<i64>)>,
    /// The system call in progress.
    pub call: Call,
    pub signals: ThreadSignals,
    /// The futex that notifies the C library when the thread exits, or 0.
    pub clear_child_tid: u64,
    /// The head of the thread's robust futex list, or 0.
    pub robust_list: u64,
    /// The loop that the thread has been spinning in since its last call.
    pub spin: Option<Spin>,
    /// The number of [busy](super::polling) runs since the thread last blocked in a call.
    pub busy_runs: u32,
}

impl Thread {
    pub(super) fn new(id: Pid, process: Pid) -> Thread {
        Thread {
            id,
            process,
            registers: Registers::default(),
            extended: Extended::new(),
            waiting: None,
            call: Call::default(),
            signals: ThreadSignals::default(),
            clear_child_tid: 0,
            robust_list: 0,
            spin: None,
            busy_runs: 0,
        }
    }
}

/// The state that a system call keeps across retries.
#[derive(Clone, Debug, Default)]
pub(super) struct Call {
    /// The time of the first attempt, from which relative timeouts are measured.
    pub start: i64,
    /// Whether an earlier attempt blocked.
    pub has_waited: bool,
    /// Whether another thread has woken the futex or completed the `vfork`.
    pub is_woken: bool,
    /// The number of bytes that earlier attempts have transferred.
    pub done: u64,
    /// The child that `vfork` is waiting for.
    pub child: Option<Pid>,
    /// The file that the call is blocked on. It stays open even if another thread closes the
    /// descriptor.
    pub file: Option<FileId>,
    /// The operand of the `cmp` instruction overwritten by a [patch](super::patch).
    pub compares_with: Option<u32>,
}

/// What a thread is blocked on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Wait {
    /// Only a timeout or a signal ends the wait.
    Sleep,
    /// A slow disk, which signals do not interrupt.
    Disk,
    /// Any change to a file descriptor, lock or process after sequence number `seen`.
    Change { seen: u64 },
    /// A futex. The thread with the lowest `order` has waited longest.
    Futex { futex: Futex, bits: u32, order: u64 },
    /// The `vfork` child is still using the address space.
    Vfork { child: Pid },
    /// The thread [spins](super::spin) until another thread makes progress.
    Spin { seen: u64 },
    /// The thread has gone too long without a call. Other threads run before this is declared a
    /// hang.
    Overdue,
    /// The schedule has [paused](super::thread_pause) the thread, before or after its call.
    Paused { is_before_call: bool },
}

impl Wait {
    /// Returns whether a signal interrupts the wait.
    pub(super) fn is_interruptible(self) -> bool {
        !matches!(
            self,
            Wait::Disk | Wait::Vfork { .. } | Wait::Overdue | Wait::Paused { .. }
        )
    }
}
