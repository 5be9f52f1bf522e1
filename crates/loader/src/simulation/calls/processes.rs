//! Creates children, ends processes and waits for them.
//!
//! Children run like the threads of their parent, so shell scripts and background saves work. But a
//! copy of a node has only the first process. Its children are *frozen*: they keep their
//! descriptors, and it is an error if they have work again.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::SHARED_MEMORY;
use super::signals::Info;
use crate::protocol::Ending;
use crate::simulation::linux::*;
use crate::simulation::machine::heap;
use crate::simulation::machine::memory::Backing;
use crate::simulation::open_files::Object;
use crate::simulation::process::{Pid, Process, State};
use crate::simulation::{Node, Outcome, require};

/// The maximum number of processes of a node.
const MAX_PROCESSES: usize = 64;

impl Node {
    /// Adds a copy of the running process. The real process follows after the call.
    ///
    /// The child of `vfork` also gets its own memory, and its parent does not wait for it.
    pub(super) fn add_child(&mut self, id: Pid, flags: u32, child_id: u64) -> Outcome<()> {
        let is_vfork = flags & CLONE_VFORK != 0;
        let has_shared_memory = self
            .memory()
            .regions(0..u64::MAX)
            .any(|region| region.backing == Backing::SharedAnonymous);
        if !is_vfork && (flags & CLONE_VM != 0 || has_shared_memory) {
            return Err(self.unsupported(SHARED_MEMORY, ENOMEM));
        }
        if self
            .processes
            .values()
            .filter(|process| process.state == State::Running)
            .count()
            == MAX_PROCESSES
        {
            return Err(self.unsupported("more than 64 processes", EAGAIN));
        }

        self.save_all_mappings();
        let mut child = Process {
            parent: self.running,
            probe: None,
            alarm: None,
            ..self.process().clone()
        };
        child.signals.forget_pending();
        for descriptor in child.descriptors.values() {
            self.files.hold(descriptor.file);
        }

        self.processes.insert(id, child);
        self.scheduler.new_child = Some((
            id,
            if flags & CLONE_CHILD_SETTID != 0 {
                child_id
            } else {
                0
            },
        ));
        Ok(())
    }

    /// Creates the real process of a new child. The child writes its id to `address`.
    ///
    /// # Safety
    ///
    /// No active function may later use or free a value on the heap, except through the node.
    #[expect(unsafe_code, reason = "both processes continue with the same heap")]
    pub(in crate::simulation) unsafe fn create_real_process(&mut self, id: Pid, address: u64) {
        // Before the pause, a child runs first, so that it waits when its parent pauses.
        if self.pause.is_some() {
            self.scheduler.current = self.threads.len() - 1;
            self.scheduler.yields = false;
        }

        self.prepare_fork();
        let own = self.running;
        // SAFETY: this function owns no value on the heap. The caller is responsible for the others.
        if unsafe { heap::fork(self, own, id, own == self.first_process) } {
            // The kernel ignores a wrong address, too.
            let _ = self.answer(address, id);
            self.load_all_mappings();
        }
    }

    pub(super) fn exit_group(&mut self, code: u8) -> Outcome {
        self.end_process(Ending::Exit { code })
    }

    /// Ends the running process. The whole node ends with its first process, or if a child crashes.
    pub(in crate::simulation) fn end_process(&mut self, ending: Ending) -> ! {
        let (pid, first) = (self.running, self.first_process);
        if pid == first {
            if ending == (Ending::Exit { code: 0 }) && self.has_running_children() {
                self.unsupported("a server that moves to the background", ENOSYS);
            }
            self.end(ending);
        }

        // The parent may ignore the crash of a child, such as a background save.
        if let Ending::Signal {
            signal: SIGSEGV | SIGBUS | SIGILL | SIGFPE | SIGABRT,
        } = ending
        {
            self.end(ending);
        }

        self.save_all_mappings();
        self.remove_process(ending);
        self.running = first;
        heap::exit_to(self, first)
    }

    /// Removes the running child from the simulation, and tells its parent.
    fn remove_process(&mut self, ending: Ending) {
        let pid = self.running;
        self.remove_threads(|thread| thread.process == pid);
        self.close_where(|_, _| true);

        let parent = self.process().parent;
        *self.process_mut() = Process {
            parent,
            state: State::Ended(ending),
            ..Process::default()
        };
        for process in self
            .processes
            .values_mut()
            .filter(|process| process.parent == pid)
        {
            process.parent = 1;
        }

        if self
            .processes
            .get(&parent)
            .is_none_or(|parent| parent.signals.ignores_children())
        {
            self.processes.remove(&pid);
        }
        self.send_to_process(parent, Info::of_child(pid, ending));
        self.files.announce_change();
    }

    /// Ends a frozen child, as a signal would.
    pub(super) fn kill_frozen(&mut self, pid: Pid, signal: u32) {
        let own = core::mem::replace(&mut self.running, pid);
        self.remove_process(Ending::Signal { signal });
        self.running = own;
    }

    pub(super) fn wait4(&mut self, pid: i32, status: u64, options: u32, usage: u64) -> Outcome {
        let Some((pid, ending)) = self.wait_for_child(pid, options)? else {
            return Ok(0);
        };

        let word = match ending {
            Ending::Exit { code } => u32::from(code) << 8,
            Ending::Signal { signal } => signal,
            Ending::Hang | Ending::Crash => unreachable!("these endings end the whole node"),
        };
        self.answer(status, word)?;
        self.getrusage(usage)?;
        Ok(pid.into())
    }

    pub(super) fn waitid(&mut self, kind: u32, pid: i32, result: u64, options: u32) -> Outcome {
        require(matches!(kind, P_ALL | P_PID | P_PGID), EINVAL)?;
        let child = self.wait_for_child(if kind == P_PID { pid } else { -1 }, options)?;
        let info = child.map_or(Info::default(), |(pid, ending)| Info::of_child(pid, ending));
        self.answer(result, info.to_signal_info())
    }

    /// Returns a child that has ended. Any child counts if `wanted` is not positive.
    fn wait_for_child(&mut self, wanted: i32, options: u32) -> Outcome<Option<(Pid, Ending)>> {
        let mut has_child = false;
        for (&pid, process) in &self.processes {
            if process.parent != self.running || (wanted > 0 && pid != wanted as Pid) {
                continue;
            }

            has_child = true;
            if let State::Ended(ending) = process.state {
                if options & WNOWAIT == 0 {
                    self.processes.remove(&pid);
                }
                return Ok(Some((pid, ending)));
            }
        }

        require(has_child, ECHILD)?;
        if options & WNOHANG == 0 {
            return Err(self.wait_for_change(None));
        }
        self.yield_thread()?;
        Ok(None)
    }

    pub(in crate::simulation) fn has_running_children(&self) -> bool {
        self.threads
            .iter()
            .any(|thread| thread.process != self.first_process)
    }

    /// Ends the real processes of all children before the node is copied.
    pub(in crate::simulation) fn freeze_children(&mut self) {
        let first = self.first_process;
        for (&pid, process) in &mut self.processes {
            if pid == first || process.state != State::Running {
                continue;
            }

            let threads = self.threads.iter().filter(|thread| thread.process == pid);
            let times =
                threads.filter_map(|thread| thread.waiting.map_or(Some(0), |(_, until)| until));
            process.state = State::Frozen {
                since: self.files.changes(),
                until: times.chain(process.alarm.map(|alarm| alarm.next)).min(),
            };
        }

        self.remove_threads(|thread| thread.process != first);
        heap::set_shared(false);
    }

    /// Reports frozen children that would run now. The first process calls this when all threads
    /// wait.
    pub(in crate::simulation) fn check_children(&mut self) {
        if !self.has_running_children() {
            heap::set_shared(false);
        }

        let programs: Vec<Vec<u8>> = self
            .processes
            .values()
            .filter(|process| self.is_needed(process))
            .map(|process| process.program.clone())
            .collect();
        for program in programs {
            let program = String::from_utf8_lossy(&program);
            self.unsupported(
                format!("a child process that keeps running: {program}"),
                ENOSYS,
            );
        }
    }

    /// Returns whether a process is frozen, but has a timer or waits for something that can come.
    fn is_needed(&self, process: &Process) -> bool {
        let State::Frozen { since, until } = process.state else {
            return false;
        };

        let mut files = process
            .descriptors
            .values()
            .map(|descriptor| descriptor.file);
        until.is_some()
            || files.any(|id| {
                // Children often inherit descriptors that only their parent reads.
                let file = &self.files[id];
                let mut own = self.process().descriptors.values();
                let is_listener =
                    matches!(&file.object, Object::Socket(socket) if socket.is_listener());
                (is_listener || file.read_change > since)
                    && !own.any(|descriptor| descriptor.file == id)
            })
    }
}
