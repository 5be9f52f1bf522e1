//! Signals. Their handlers, masks and stacks exist only in the simulation.
//!
//! A signal is delivered when an instruction faults, when a system call returns, or while a thread
//! spins. A signal that is already pending is not queued again.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::Range;

use super::groups::Selection;
use crate::protocol::Ending;
use crate::simulation::linux::*;
use crate::simulation::machine::cpu::{Fault, General, SignalContext, VECTOR_SIZE};
use crate::simulation::process::Pid;
use crate::simulation::thread::Wait;
use crate::simulation::{Node, Outcome, Stop, USER, require};

pub(super) const SIGNALS: u32 = 64;
pub(super) const UNBLOCKABLE: u64 = bit(SIGKILL) | bit(SIGSTOP);

/// The signals whose default action does not terminate the process. Stopping is not emulated.
const HARMLESS: [u32; 8] = [
    SIGCHLD, SIGURG, SIGWINCH, SIGCONT, SIGSTOP, SIGTSTP, SIGTTIN, SIGTTOU,
];

/// The bytes below the stack pointer that functions may use.
const RED_ZONE: u64 = 128;

// The segments in which all programs run.
const CODE_SEGMENT: u16 = 0x33;
const STACK_SEGMENT: u16 = 0x2b;

const fn bit(signal: u32) -> u64 {
    1 << (signal - 1)
}

/// A signal with its origin.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::simulation) struct Info {
    fault: Fault,
    /// A child's exit code or terminating signal.
    status: u32,
}

impl From<Fault> for Info {
    fn from(fault: Fault) -> Info {
        Info { fault, status: 0 }
    }
}

impl Info {
    pub(super) fn sent_by(pid: Pid, signal: u32, code: u32) -> Info {
        // The sender's PID and UID share a union with the fault address.
        let address = u64::from(pid) | u64::from(USER) << 32;
        Info::from(Fault {
            signal,
            code,
            address,
            ..Fault::default()
        })
    }

    pub(super) fn of_child(pid: Pid, ending: Ending) -> Info {
        let (code, status) = match ending {
            Ending::Exit { code } => (CLD_EXITED, code.into()),
            Ending::Signal { signal } => (CLD_KILLED, signal),
            Ending::Hang | Ending::Crash => unreachable!("these endings stop the whole node"),
        };
        Info {
            status,
            ..Info::sent_by(pid, SIGCHLD, code)
        }
    }

    pub(in crate::simulation) fn to_signal_info(self) -> SignalInfo {
        SignalInfo {
            signal: self.fault.signal,
            code: self.fault.code,
            address: self.fault.address,
            status: self.status,
            ..SignalInfo::default()
        }
    }
}

/// Pending signals, keyed by signal number.
type Pending = BTreeMap<u32, Info>;

/// Returns the lowest pending signal in a set.
fn first_in(pending: &Pending, set: u64) -> Option<u32> {
    pending
        .keys()
        .copied()
        .find(|&signal| set & bit(signal) != 0)
}

/// The signal state shared by all threads in a process.
#[derive(Clone, Debug, Default)]
pub(in crate::simulation) struct ProcessSignals {
    actions: BTreeMap<u32, SignalAction>,
    pending: Pending,
    /// The most recently delivered signal, for core dumps.
    pub last: Info,
}

impl ProcessSignals {
    fn action(&self, signal: u32) -> SignalAction {
        self.actions.get(&signal).copied().unwrap_or_default()
    }

    fn ignores(&self, signal: u32) -> bool {
        match self.action(signal).handler {
            SIG_DFL => HARMLESS.contains(&signal),
            handler => handler == SIG_IGN,
        }
    }

    pub(in crate::simulation) fn has_handler(&self, signal: u32) -> bool {
        self.action(signal).handler > SIG_IGN
    }

    /// Returns whether the process has opted out of waiting for its children.
    pub(super) fn ignores_children(&self) -> bool {
        let action = self.action(SIGCHLD);
        action.handler == SIG_IGN || action.flags & SA_NOCLDWAIT != 0
    }

    pub(in crate::simulation) fn reset_handlers(&mut self) {
        self.actions.retain(|_, action| action.handler == SIG_IGN);
    }

    pub(super) fn forget_pending(&mut self) {
        self.pending.clear();
    }
}

/// Per-thread signal state.
#[derive(Clone, Debug, Default)]
pub(in crate::simulation) struct ThreadSignals {
    pub blocked: u64,
    /// The alternate signal stack, or an empty range.
    pub stack: Range<u64>,
    /// Whether an unblocked signal is pending.
    pub may_have_signal: bool,
    pending: Pending,
    /// The mask to restore after a call such as `sigsuspend`.
    saved_mask: Option<u64>,
}

impl ThreadSignals {
    /// Adjusts a copy of a thread's signal state for a new thread or child process.
    pub(super) fn inherit(&mut self, is_thread: bool) {
        let stack = if is_thread { 0..0 } else { self.stack.clone() };
        *self = ThreadSignals {
            blocked: self.blocked,
            stack,
            ..ThreadSignals::default()
        };
    }

    /// Describes the stack for a thread with this stack pointer.
    fn describe_stack(&self, stack_pointer: u64) -> SignalStack {
        let flags = match &self.stack {
            stack if stack.is_empty() => SS_DISABLE,
            stack if stack.contains(&stack_pointer) => SS_ONSTACK,
            _ => 0,
        };
        SignalStack {
            start: self.stack.start,
            flags,
            size: self.stack.end - self.stack.start,
            ..SignalStack::default()
        }
    }
}

impl Node {
    /// Discards a process's ignored signals, and marks the threads that must handle a signal.
    fn update_signals(&mut self, pid: Pid) {
        let process = &mut self
            .processes
            .get_mut(&pid)
            .expect("the process exists")
            .signals;
        for thread in self
            .threads
            .iter_mut()
            .filter(|thread| thread.process == pid)
        {
            let own = &mut thread.signals;
            let mut shared = core::mem::take(&mut process.pending);
            for pending in [&mut own.pending, &mut shared] {
                pending.retain(|&signal, _| {
                    own.blocked & bit(signal) != 0 || !process.ignores(signal)
                });
            }

            own.may_have_signal = first_in(&own.pending, !own.blocked)
                .or(first_in(&shared, !own.blocked))
                .is_some();
            process.pending = shared;
        }
    }

    fn set_signal_mask(&mut self, mask: u64) {
        let signals = &mut self.thread_mut().signals;
        signals.blocked = mask & !UNBLOCKABLE;
        if !signals.pending.is_empty() || !self.process().signals.pending.is_empty() {
            self.update_signals(self.running);
        }
    }

    pub(super) fn send_to_process(&mut self, pid: Pid, info: Info) {
        let signal = info.fault.signal;
        let Some(process) = self.processes.get_mut(&pid) else {
            return;
        };

        if process.ending.is_none() {
            // Linux prefers the main thread, which may be waiting for the signal in `pause`.
            let is_alone = !self
                .threads
                .iter()
                .any(|thread| thread.process == pid && thread.id != pid);
            let main = self.threads.iter_mut().find(|thread| thread.id == pid);
            let pending = match main {
                Some(main) if !is_alone && main.signals.blocked & bit(signal) == 0 => {
                    &mut main.signals.pending
                }
                _ => &mut process.signals.pending,
            };
            pending.entry(signal).or_insert(info);

            self.update_signals(pid);
            self.announce_signal(pid, signal);
        }
    }

    pub(in crate::simulation) fn kill(&mut self, pid: i32, signal: u32) -> Outcome {
        let selection = self.select(pid);
        let mut receivers = Vec::new();
        for (&pid, process) in &self.processes {
            let is_spared = selection == Selection::All && pid == self.running;
            if selection.contains(pid, process) && !is_spared {
                receivers.push(pid);
            }
        }
        require(!receivers.is_empty(), ESRCH)?;
        require(signal <= SIGNALS, EINVAL)?;

        if signal != 0 {
            for pid in receivers {
                self.send_to_process(pid, Info::sent_by(self.running, signal, SI_USER));
            }
        }
        Ok(0)
    }

    pub(super) fn tkill(&mut self, id: Pid, signal: u32) -> Outcome {
        require(signal <= SIGNALS, EINVAL)?;
        let thread = self
            .threads
            .iter_mut()
            .find(|thread| thread.id == id)
            .ok_or(ESRCH)?;

        if signal != 0 {
            let pid = thread.process;
            thread
                .signals
                .pending
                .insert(signal, Info::sent_by(self.running, signal, SI_TKILL));
            self.update_signals(pid);
            self.announce_signal(pid, signal);
        }
        Ok(0)
    }

    /// Sends a signal to the current thread.
    pub(super) fn raise(&mut self, signal: u32) {
        self.tkill(self.thread().id, signal)
            .expect("the thread exists");
    }

    pub(super) fn rt_sigaction(&mut self, signal: u32, new: u64, old: u64) -> Outcome {
        require((1..=SIGNALS).contains(&signal), EINVAL)?;
        let before = self.process().signals.action(signal);

        if let Some(mut action) = self.memory.get_optional::<SignalAction>(new)? {
            require(bit(signal) & UNBLOCKABLE == 0, EINVAL)?;
            action.unused_flags = 0;
            self.process_mut().signals.actions.insert(signal, action);
            self.update_signals(self.running);
        }
        self.answer(old, before)
    }

    pub(super) fn rt_sigprocmask(&mut self, how: u32, new: u64, old: u64) -> Outcome {
        let before = self.thread().signals.blocked;
        if let Some(set) = self.memory.get_optional::<u64>(new)? {
            self.set_signal_mask(match how {
                SIG_BLOCK => before | set,
                SIG_UNBLOCK => before & !set,
                SIG_SETMASK => set,
                _ => return Err(EINVAL.into()),
            });
        }
        self.answer(old, before)
    }

    pub(super) fn rt_sigpending(&mut self, result: u64) -> Outcome {
        let signals = self
            .thread()
            .signals
            .pending
            .keys()
            .chain(self.process().signals.pending.keys());
        let set = signals.fold(0, |set, &signal| set | bit(signal));
        self.answer(result, set)
    }

    /// Replaces the mask until the call returns, unless the pointer is null.
    pub(super) fn use_signal_mask(&mut self, mask: u64) -> Outcome<()> {
        if let Some(mask) = self.memory.get_optional(mask)? {
            let signals = &mut self.thread_mut().signals;
            signals.saved_mask.get_or_insert(signals.blocked);
            self.set_signal_mask(mask);
        }
        Ok(())
    }

    /// Undoes [`Node::use_signal_mask`], unless a handler must run first.
    pub(super) fn finish_signal_mask(&mut self) {
        let signals = &mut self.thread_mut().signals;
        if !signals.may_have_signal
            && let Some(mask) = signals.saved_mask.take()
        {
            self.set_signal_mask(mask);
        }
    }

    pub(super) fn rt_sigsuspend(&mut self, mask: u64) -> Outcome {
        self.use_signal_mask(mask)?;
        Err(Stop::Wait(Wait::Sleep, None))
    }

    pub(super) fn rt_sigtimedwait(&mut self, set: u64, result: u64, timeout: u64) -> Outcome {
        let until = self.deadline(timeout)?;
        let Some(info) = self.take_signal(self.memory.get(set)?) else {
            require(!self.has_passed(until), EAGAIN)?;
            return Err(self.wait_for_change(until));
        };

        self.answer(result, info.to_signal_info())?;
        Ok(info.fault.signal.into())
    }

    pub(super) fn sigaltstack(&mut self, new: u64, old: u64) -> Outcome {
        let before = self
            .thread()
            .signals
            .describe_stack(self.thread().registers.general.rsp);
        if let Some(stack) = self.memory.get_optional::<SignalStack>(new)? {
            let is_disabled = stack.flags & SS_DISABLE != 0;
            self.thread_mut().signals.stack = if is_disabled {
                0..0
            } else {
                stack.start..stack.start.saturating_add(stack.size)
            };
        }
        self.answer(old, before)
    }

    /// Returns the current thread's next pending signal in `set`.
    pub(super) fn next_signal(&self, set: u64) -> Option<u32> {
        first_in(&self.thread().signals.pending, set)
            .or(first_in(&self.process().signals.pending, set))
    }

    pub(super) fn take_signal(&mut self, set: u64) -> Option<Info> {
        let signal = self.next_signal(set)?;
        let own = self.thread_mut().signals.pending.remove(&signal);
        let info = own.or_else(|| self.process_mut().signals.pending.remove(&signal));
        self.update_signals(self.running);
        info
    }

    /// Returns whether the next signal's handler was installed with `SA_RESTART`.
    pub(super) fn signal_restarts_calls(&self) -> bool {
        let signal = self.next_signal(!self.thread().signals.blocked);
        signal.is_some_and(|signal| self.process().signals.action(signal).flags & SA_RESTART != 0)
    }

    /// Delivers the current thread's pending signals. Fails if the process terminates.
    pub(in crate::simulation) fn deliver_signals(&mut self) -> Outcome<()> {
        while let Some(info) = self.take_signal(!self.thread().signals.blocked) {
            self.force_signal(info)?;
        }
        self.thread_mut().signals.may_have_signal = false;
        self.finish_signal_mask();
        Ok(())
    }

    /// Diverts the current thread into a signal's handler. If no handler can run, terminates the
    /// process and fails.
    pub(in crate::simulation) fn force_signal(&mut self, info: Info) -> Outcome<()> {
        let signal = info.fault.signal;
        let action = self.process().signals.action(signal);
        self.mix(signal.into());
        self.process_mut().signals.last = info;

        if action.handler <= SIG_IGN || self.thread().signals.blocked & bit(signal) != 0 {
            return Err(self.end_process(Ending::Signal { signal }));
        }
        if self.enter_handler(info, action).is_err() {
            return Err(self.end_process(Ending::Signal { signal: SIGSEGV }));
        }

        let own = if action.flags & SA_NODEFER == 0 {
            bit(signal)
        } else {
            0
        };
        self.set_signal_mask(self.thread().signals.blocked | action.mask | own);
        if action.flags & SA_RESETHAND != 0 {
            self.process_mut().signals.actions.remove(&signal);
        }
        Ok(())
    }

    /// Writes `struct rt_sigframe` to the stack, and sets the registers for the handler.
    fn enter_handler(&mut self, info: Info, action: SignalAction) -> Outcome<()> {
        self.unload_thread();
        let thread = self.thread_mut();
        let registers = thread.registers.general;
        let vectors = thread.extended.vectors(&thread.registers);
        let stack = thread.signals.describe_stack(registers.rsp);
        let mask = thread
            .signals
            .saved_mask
            .take()
            .unwrap_or(thread.signals.blocked);

        let changes_stack = action.flags & SA_ONSTACK != 0 && stack.flags == 0;
        let top = if changes_stack {
            thread.signals.stack.end
        } else {
            registers.rsp.saturating_sub(RED_ZONE)
        };
        let vectors_address = top.saturating_sub(VECTOR_SIZE as u64) / 64 * 64;
        let context_address = vectors_address
            .checked_sub((size_of::<SignalContext>() + size_of::<SignalInfo>() + 16) as u64)
            .ok_or(EFAULT)?;
        let info_address = context_address + size_of::<SignalContext>() as u64;

        let context = SignalContext {
            stack,
            general: registers,
            cs: CODE_SEGMENT,
            ss: STACK_SEGMENT,
            error: info.fault.error,
            trap_number: info.fault.trap_number,
            old_mask: mask,
            fault_address: info.fault.address,
            vectors_address,
            mask,
            ..SignalContext::default()
        };

        let memory = &mut self.memory;
        memory.put(vectors_address, vectors)?;
        memory.put(context_address, context)?;
        memory.put(info_address, info.to_signal_info())?;
        memory.put(context_address - 8, action.restorer)?;

        self.thread_mut().registers.general = General {
            rdi: info.fault.signal.into(),
            rsi: info_address,
            rdx: context_address,
            rax: 0,
            rsp: context_address - 8,
            rip: action.handler,
            flags: 0,
            ..registers
        };
        Ok(())
    }

    pub(super) fn rt_sigreturn(&mut self) -> Outcome {
        if self.leave_handler().is_err() {
            return Err(self.end_process(Ending::Signal { signal: SIGSEGV }));
        }
        Err(Stop::NoReturn)
    }

    fn leave_handler(&mut self) -> Outcome<()> {
        /// The flags that a handler may change: the arithmetic status flags and the direction flag.
        const FLAGS: u64 = 0xcd5;

        let memory = &self.memory;
        let context: SignalContext = memory.get(self.thread().registers.general.rsp)?;
        let registers = context.general;
        let vectors = memory.get(context.vectors_address)?;
        require(registers.rip < 1 << 47, EFAULT)?;

        self.unload_thread();
        let thread = self.thread_mut();
        thread.registers.general = General {
            flags: registers.flags & FLAGS,
            ..registers
        };
        thread.extended.set_vectors(&mut thread.registers, &vectors);
        self.set_signal_mask(context.mask);
        Ok(())
    }
}
