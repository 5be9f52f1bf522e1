//! The state of a thread.

use alloc::boxed::Box;

use super::calls::futexes::Futex;
use super::calls::signals::ThreadSignals;
use super::machine::cpu::{Extended, Registers};
use super::open_files::FileId;
use super::process::Pid;
use super::spin::Spin;

/// A thread of the server. All threads of a node take turns on one real thread.
#[derive(Clone)]
pub(super) struct Thread {
    pub id: Pid,
    pub process: Pid,
    pub registers: Registers,
    /// The other registers. They are outdated while the thread is loaded into the processor.
    pub extended: Box<Extended>,
    /// The reason why the thread cannot run, and the time at which it tries again anyway.
    pub waiting: Option<(Wait, Option<i64>)>,
    /// The system call that the thread has begun.
    pub call: Call,
    pub signals: ThreadSignals,
    /// The futex that tells the C library about the end of the thread, or 0.
    pub clear_at_exit: u64,
    /// The list of the robust mutexes that the thread holds, or 0.
    pub robust_list: u64,
    /// The loop that the thread was in since its last call.
    pub spin: Option<Spin>,
    /// The number of [busy](super::polling) runs since a call of the thread last had to wait.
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
            clear_at_exit: 0,
            robust_list: 0,
            spin: None,
            busy_runs: 0,
        }
    }
}

/// The state that a system call keeps between its attempts.
#[derive(Clone, Debug, Default)]
pub(super) struct Call {
    /// The time of the first attempt. Relative timeouts count from this time.
    pub start: i64,
    /// Whether an earlier attempt had to wait.
    pub has_waited: bool,
    /// Whether another thread has woken the futex, or has ended `vfork`.
    pub is_woken: bool,
    /// The number of bytes that earlier attempts have transferred.
    pub done: u64,
    /// The child for which `vfork` waits.
    pub child: Option<Pid>,
    /// The file for which the call waits. It stays open if another thread closes the descriptor.
    pub file: Option<FileId>,
    /// The operand of the instruction `cmp` that a [patch](super::patch) has overwritten.
    pub compares_with: Option<u32>,
}

/// The event for which a thread waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Wait {
    /// Only time or a signal ends the wait.
    Sleep,
    /// A slow disk, which signals do not interrupt.
    Disk,
    /// Any change of a descriptor, a lock or a process after the change with this number.
    Change { seen: u64 },
    /// A futex. The thread with the lowest `order` has waited longest.
    Futex { futex: Futex, bits: u32, order: u64 },
    /// The child of `vfork` still uses the memory.
    Vfork { child: Pid },
    /// The thread [spins](super::spin) until another thread makes progress.
    Spin { seen: u64 },
    /// The thread has made no call for too long. The other threads run before it counts as a hang.
    Overdue,
    /// The schedule has [paused](super::thread_pause) the thread, before or after its call.
    Paused { is_before_call: bool },
}

impl Wait {
    /// Returns whether a signal ends the wait.
    pub(super) fn is_interruptible(self) -> bool {
        !matches!(
            self,
            Wait::Disk | Wait::Vfork { .. } | Wait::Overdue | Wait::Paused { .. }
        )
    }
}
