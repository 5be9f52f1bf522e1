//! System calls. Each function takes its name and arguments from the call that it emulates.

pub(super) mod aio;
pub(super) mod alarms;
pub(super) mod channels;
mod descriptors;
pub(super) mod epoll;
pub(super) mod files;
pub(super) mod futexes;
mod groups;
pub(super) mod locks;
mod mappings;
mod metadata;
mod names;
pub(super) mod pipes;
mod poll;
mod processes;
mod shared_mappings;
mod signal_files;
pub(super) mod signals;
pub(super) mod sockets;
mod system;
pub(super) mod system_v;
mod table;
mod threads;
mod time;
mod transfer;

use super::linux::*;
use super::patch::{self, SYSCALL_SIZE};
use super::thread::Call;
use super::{Node, Stop};
use crate::protocol::Report;

/// The calls that the kernel restarts after an `SA_RESTART` handler; see signal(7).
const RESTARTABLE: [u64; 19] = [
    SYS_OPEN,
    SYS_OPENAT,
    SYS_READ,
    SYS_READV,
    SYS_WRITE,
    SYS_WRITEV,
    SYS_RECVFROM,
    SYS_RECVMSG,
    SYS_RECVMMSG,
    SYS_SENDTO,
    SYS_SENDMSG,
    SYS_SENDMMSG,
    SYS_ACCEPT,
    SYS_ACCEPT4,
    SYS_CONNECT,
    SYS_WAIT4,
    SYS_WAITID,
    SYS_FLOCK,
    SYS_FCNTL,
];

impl Node {
    /// Prepares the call that the current thread has just made.
    pub(super) fn begin_call(&mut self, is_patched: bool) {
        let compares_with = if is_patched {
            Some(self.thread().registers.general.r11 as u32).filter(|&operand| operand != 0)
        } else {
            // A call that cannot be patched stays slow.
            self.patch_call().unwrap_or(None)
        };

        self.calls += 1;
        self.thread_mut().call = Call {
            start: self.clock.now,
            compares_with,
            ..Call::default()
        };
    }

    /// Attempts the current thread's system call. Returns whether the thread can continue.
    pub(super) fn attempt_call(&mut self) -> bool {
        let registers = self.thread().registers.general;
        let number = registers.rax;
        let arguments = [
            registers.rdi,
            registers.rsi,
            registers.rdx,
            registers.r10,
            registers.r8,
            registers.r9,
        ];

        loop {
            match self
                .check_pause()
                .and_then(|()| self.dispatch(number, arguments))
            {
                Ok(value) => self.finish_call(Some(value)),
                Err(Stop::Error(error)) => self.finish_call(Some(error.as_result())),
                Err(Stop::NoReturn) => return false,
                Err(Stop::Pause) => {
                    self.pause_now();
                    continue;
                }
                Err(Stop::Wait(wait, _))
                    if wait.is_interruptible() && self.thread().signals.may_have_signal =>
                {
                    self.interrupt_call(number);
                }
                Err(Stop::Wait(wait, until)) => {
                    let thread = self.thread_mut();
                    thread.waiting = Some((wait, until));
                    thread.call.has_waited = true;
                    thread.busy_runs = 0;
                    return false;
                }
            }
            return true;
        }
    }

    /// Interrupts a blocking call because a signal has arrived.
    fn interrupt_call(&mut self, number: u64) {
        let done = self.thread().call.done;
        if done > 0 {
            self.finish_call(Some(done));
        } else if RESTARTABLE.contains(&number) && self.signal_restarts_calls() {
            self.finish_call(None);
        } else {
            self.finish_call(Some(EINTR.as_result()));
        }
    }

    /// Writes the result to the registers. `None` restarts the call.
    fn finish_call(&mut self, result: Option<u64>) {
        let thread = self.thread_mut();
        let number = thread.registers.general.rax;
        thread.return_from_call(result);

        let (id, stack) = (thread.id, thread.registers.general.rsp);
        if let Some(file) = thread.call.file.take() {
            self.release_file(file);
        }
        self.finish_signal_mask();

        for value in [
            number,
            id.into(),
            result.unwrap_or(0),
            stack,
            self.clock.now as u64,
        ] {
            self.mix(value);
        }
        if self.traces {
            self.trace_call(number, result);
        }
    }

    /// Logs the completed call to the output, as `strace` would.
    fn trace_call(&mut self, number: u64, result: Option<u64>) {
        let thread = self.thread();
        let registers = &thread.registers.general;
        let mut line = alloc::format!("[{}] {}(", thread.id, call_name(number));

        for value in [registers.rdi, registers.rsi, registers.rdx, registers.r10] {
            line += &match self.memory.string(value) {
                Ok(text)
                    if (2..200).contains(&text.len()) && text.iter().all(u8::is_ascii_graphic) =>
                {
                    alloc::format!("\"{}\", ", text.escape_ascii())
                }
                _ => alloc::format!("{value:#x}, "),
            };
        }
        line += &match result {
            Some(result) => alloc::format!("...) = {}\n", result as i64),
            None => "...) is interrupted\n".into(),
        };
        self.control.print(line.as_bytes());
    }

    /// Responds like a kernel built without the given feature.
    fn refuse_feature(&mut self, name: &str, error: Errno) -> Stop {
        let feature = name.into();
        self.control.report(Report::Lacks { feature });
        error.into()
    }
}

impl super::thread::Thread {
    /// Sets the registers as the kernel does after a call.
    fn return_from_call(&mut self, result: Option<u64>) {
        let registers = &mut self.registers.general;
        match result {
            Some(result) => {
                registers.rax = result;
                if let Some(operand) = self.call.compares_with {
                    patch::compare(registers, operand);
                }
            }
            None => registers.rip -= SYSCALL_SIZE,
        }
        registers.rcx = registers.rip;
        registers.r11 = registers.flags;
    }
}
