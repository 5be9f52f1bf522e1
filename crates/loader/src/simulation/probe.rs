//! Calls a preloaded library's `mf_observe` function, which describes the server state.

use alloc::vec::Vec;

use super::linux::*;
use super::open_files::{Descriptor, Object};
use super::paths::Place;
use super::process::Pid;
use super::thread::Thread;
use super::{Node, Outcome, Stop, vdso};
use crate::protocol::Report;

/// The private system call with which the function returns to the loader.
pub(super) const SYS_PROBE_RETURNS: u64 = 0x4d46;

/// The ID of the thread that runs the function.
const PROBE_THREAD: Pid = 99;

/// The maximum length of the probe's output, in bytes.
const MAX_TEXT: u64 = 4096;

const STACK_SIZE: u64 = 256 << 10;

/// A process's probe.
#[derive(Clone, Debug)]
pub(super) struct Probe {
    function: u64,
    /// The top of the function's stack, and the start of its output buffer.
    buffer: u64,
    /// The output last sent to the controller.
    text: Vec<u8>,
}

impl Node {
    /// Looks for the function in a file that the server has just mapped at `address`.
    pub(super) fn find_probe(&mut self, file: &Place, address: u64) -> Outcome<()> {
        if self.probes.is_empty() || self.process().probe.is_some() {
            return Ok(());
        }

        for path in self.probes.clone() {
            if self.find(AT_FDCWD, path.as_bytes(), true).ok().as_ref() != Some(file) {
                continue;
            }

            if let Some((_, symbol)) = self.find_symbol(file, b"mf_observe") {
                let memory = self.allocate(STACK_SIZE + MAX_TEXT, PROT_READ | PROT_WRITE)?;
                self.process_mut().probe = Some(Probe {
                    function: address + symbol.value,
                    buffer: memory.start + STACK_SIZE,
                    text: Vec::new(),
                });
            }
        }
        Ok(())
    }

    /// Returns the process to run the probe in. Wrapper scripts also load the library, so the
    /// server is taken to be the oldest process with a listening socket, or else the only process.
    fn probed_process(&self) -> Option<Pid> {
        let is_listener = |descriptor: &Descriptor| matches!(&self.files[descriptor.file].object, Object::Socket(socket) if socket.is_listener());

        let mut candidates = self.living().filter(|(_, process)| process.probe.is_some());
        let (pid, _) = candidates.find(|(_, process)| {
            self.processes.len() == 1 || process.descriptors.values().any(is_listener)
        })?;
        Some(pid)
    }

    /// Runs the function on a dedicated thread while all server threads are blocked.
    pub(super) fn run_probe(&mut self) {
        let Some(pid) = self.probed_process() else {
            return;
        };
        self.switch_process(pid);
        let probe = self
            .process()
            .probe
            .as_ref()
            .expect("the process has a probe");
        let (function, buffer) = (probe.function, probe.buffer);

        let return_address = self.process().vdso + vdso::PROBE_RETURN;
        if self.memory.put(buffer - 8, return_address).is_err() {
            self.unsupported("a server that unmaps its probe's stack", EFAULT);
            return;
        }

        // The function borrows the first thread's thread-local storage.
        self.unload_thread();
        let first = self.threads.iter().find(|thread| thread.process == pid);
        let first = first.expect("a process has a thread");
        let mut thread = Thread::new(PROBE_THREAD, self.running);
        thread
            .extended
            .set_thread_pointer(first.extended.thread_pointer());
        thread.signals.blocked = u64::MAX;
        let registers = &mut thread.registers.general;
        (registers.rip, registers.rsp) = (function, buffer - 8);
        (registers.rdi, registers.rsi) = (buffer, MAX_TEXT);

        let before = self.scheduler.clone();
        self.threads.push(thread);
        self.scheduler.current = self.threads.len() - 1;
        while self.threads.iter().any(|thread| thread.id == PROBE_THREAD) {
            if self.thread().waiting.is_some() {
                self.unsupported("a probe that waits", EAGAIN);
                self.remove_threads(|thread| thread.id == PROBE_THREAD);
            } else {
                self.step();
            }
        }

        self.loaded = None;
        self.scheduler = before;
    }

    /// Returns whether the current thread runs the probe.
    pub(super) fn is_in_probe(&self) -> bool {
        self.threads
            .get(self.scheduler.current)
            .is_some_and(|thread| thread.id == PROBE_THREAD)
    }

    /// Terminates the probe thread, which has written `length` bytes.
    pub(super) fn finish_probe(&mut self, length: u64) -> Outcome {
        if !self.is_in_probe() {
            return Err(ENOSYS.into());
        }

        let process = self.processes.get_mut(&self.running);
        let probe = process
            .and_then(|process| process.probe.as_mut())
            .expect("the probe runs");
        let text = self
            .memory
            .bytes(probe.buffer, length.min(MAX_TEXT))?
            .to_vec();
        if text != probe.text {
            probe.text.clone_from(&text);
            self.control.report(Report::Observes { text });
        }
        if length > MAX_TEXT {
            self.unsupported("a probe with more than 4096 bytes of text", EINVAL);
        }

        self.remove_threads(|thread| thread.id == PROBE_THREAD);
        Err(Stop::NoReturn)
    }
}
