//! Creates, terminates and waits for processes.

use alloc::format;
use alloc::vec::Vec;

use super::groups::Selection;
use super::signals::Info;
use crate::protocol::{Ending, Report};
use crate::simulation::linux::*;
use crate::simulation::machine::memory::{MAX_SPACES, Space};
use crate::simulation::process::{INIT, Pid, Process};
use crate::simulation::thread::Wait;
use crate::simulation::{Node, Outcome, Stop, require};

impl Node {
    /// Lists the live processes, oldest first.
    pub(in crate::simulation) fn living(&self) -> impl Iterator<Item = (Pid, &Process)> {
        let processes = self.processes.iter().map(|(&pid, process)| (pid, process));
        processes.filter(|(_, process)| process.ending.is_none())
    }

    /// Switches to another process.
    pub(in crate::simulation) fn switch_process(&mut self, pid: Pid) {
        if pid != self.running {
            self.running = pid;
            self.memory.switch_to(self.process().space);
            self.save_separate_mappings();
        }
    }

    /// Calls a function in the context of another process.
    pub(in crate::simulation) fn as_process<T>(
        &mut self,
        pid: Pid,
        function: impl FnOnce(&mut Node) -> T,
    ) -> T {
        let own = self.running;
        self.switch_process(pid);
        let result = function(self);
        self.switch_process(own);
        result
    }

    /// Adds a copy of the running process.
    pub(super) fn add_child(&mut self, id: Pid, flags: u32) -> Outcome<()> {
        if self.living().count() == MAX_SPACES.into() {
            return Err(self.unsupported(format!("more than {MAX_SPACES} processes"), EAGAIN));
        }
        if flags & (CLONE_FILES | CLONE_PARENT) != 0 {
            return Err(self.unsupported("clone with CLONE_FILES or CLONE_PARENT", EINVAL));
        }

        let mut child = Process {
            parent: self.running,
            is_main: false,
            started: self.clock.monotonic(),
            has_executed: false,
            parent_death_signal: 0,
            alarm: None,
            ..self.process().clone()
        };
        child.signals.forget_pending();
        for descriptor in child.descriptors.values() {
            self.files.hold(descriptor.file);
        }

        if flags & CLONE_VM == 0 {
            child.space = self.free_space();
            self.memory.fork(child.space);
        }
        self.processes.insert(id, child);
        Ok(())
    }

    fn free_space(&self) -> Space {
        let is_free = |space: &Space| self.living().all(|(_, process)| process.space != *space);
        let free = (0..MAX_SPACES).map(Space).find(is_free);
        free.expect("there is an address space for each process")
    }

    /// Gives the running process an empty address space, which resumes a parent suspended in
    /// `vfork`.
    pub(in crate::simulation) fn release_memory(&mut self) {
        self.remove_aio_contexts();

        let (pid, space) = (self.running, self.process().space);
        for thread in &mut self.threads {
            if thread.waiting == Some((Wait::Vfork { child: pid }, None)) {
                thread.call.is_woken = true;
            }
        }

        let users = self.living().filter(|(_, process)| process.space == space);
        if users.count() > 1 {
            self.process_mut().space = self.free_space();
            self.memory.switch_to(self.process().space);
        } else {
            self.unmap(0..u64::MAX);
        }
    }

    pub(super) fn exit_group(&mut self, code: u8) -> Outcome {
        Err(self.end_process(Ending::Exit { code }))
    }

    /// Terminates the running process and its threads, and possibly the whole node.
    pub(in crate::simulation) fn end_process(&mut self, ending: Ending) -> Stop {
        // The parent may ignore a crashed child, such as a background save.
        let is_crash = matches!(
            ending,
            Ending::Signal {
                signal: SIGSEGV | SIGBUS | SIGILL | SIGFPE | SIGABRT
            }
        );
        let is_main = self.process().is_main;
        let is_orderly = match ending {
            Ending::Exit { code: 0 } => true,
            // Higher codes stand for signals.
            Ending::Exit { code: 1..128 } => false,
            _ => self.is_terminating,
        };
        let may_detach = is_orderly && self.living().count() > 1;
        if is_crash || (is_main && !may_detach) {
            self.end(ending);
        }

        self.remove_process(ending);
        if is_main && self.is_terminating {
            // A wrapper script that does not `exec` dies immediately and orphans the server.
            self.terminate_where(|process| process.parent == INIT && !process.is_main);
        } else if is_main {
            for process in self.processes.values_mut() {
                process.is_main = process.parent == INIT;
            }
            self.control.report(Report::MovesToBackground);
        }
        Stop::NoReturn
    }

    /// Removes the running process from the simulation, and notifies its parent and children.
    fn remove_process(&mut self, ending: Ending) {
        let (pid, parent) = (self.running, self.process().parent);
        self.remove_threads(|thread| thread.process == pid);
        self.close_where(|_, _| true);
        self.undo_semaphore_operations();
        self.release_memory();

        let process = self.process_mut();
        process.ending = Some(ending);
        process.alarm = None;
        self.orphan_children();

        if parent == INIT || self.processes[&parent].signals.ignores_children() {
            self.processes.remove(&pid);
        }
        self.send_to_process(parent, Info::of_child(pid, ending));

        let next = if parent == INIT {
            self.threads[0].process
        } else {
            parent
        };
        self.switch_process(next);
    }

    /// Orphans the running process's children.
    fn orphan_children(&mut self) {
        let pid = self.running;
        self.processes
            .retain(|_, process| process.parent != pid || process.ending.is_none());

        let mut signals = Vec::new();
        for (&child, process) in &mut self.processes {
            if process.parent == pid {
                process.parent = INIT;
                signals.push((child, process.parent_death_signal));
            }
        }
        for (child, signal) in signals {
            self.kill(child.cast_signed(), signal)
                .expect("the child exists");
        }
    }

    /// Lists the processes that the `kill` fault can select, oldest first.
    pub(in crate::simulation) fn children(&self) -> impl Iterator<Item = Pid> {
        let children = self.living().filter(|(_, process)| !process.is_main);
        children.map(|(pid, _)| pid)
    }

    /// Kills the process with this index in [`Node::children`].
    pub(in crate::simulation) fn kill_child(&mut self, index: u16) {
        let pid = self.children().nth(index.into());
        let pid = pid.expect("the controller knows the number of children");

        let title = self.title(pid);
        self.control.report(Report::Killed { pid, title });
        self.switch_process(pid);
        self.remove_process(Ending::Signal { signal: SIGKILL });
    }

    /// Begins a graceful shutdown. The node stops when its last process exits.
    pub(in crate::simulation) fn terminate(&mut self) {
        self.is_terminating = true;
        self.terminate_where(|process| process.is_main);
    }

    fn terminate_where(&mut self, is_selected: impl Fn(&Process) -> bool) {
        let mut receivers = Vec::new();
        for (&pid, process) in &mut self.processes {
            if is_selected(process) {
                process.is_main = true;
                receivers.push(pid);
            }
        }

        for pid in receivers {
            self.send_to_process(pid, Info::sent_by(INIT, SIGTERM, SI_USER));
        }
    }

    pub(super) fn wait4(&mut self, pid: i32, status: u64, options: u32, usage: u64) -> Outcome {
        let Some((pid, ending)) = self.wait_for_child(self.select(pid), options)? else {
            return Ok(0);
        };

        let word = match ending {
            Ending::Exit { code } => u32::from(code) << 8,
            Ending::Signal { signal } => signal,
            Ending::Hang | Ending::Crash => unreachable!("these endings stop the whole node"),
        };
        self.answer(status, word)?;
        self.getrusage(usage)?;
        Ok(pid.into())
    }

    pub(super) fn waitid(&mut self, kind: u32, pid: i32, result: u64, options: u32) -> Outcome {
        let wanted = match kind {
            P_ALL => Selection::All,
            P_PID if pid > 0 => self.select(pid),
            P_PGID if pid >= 0 => self.select(-pid),
            _ => return Err(EINVAL.into()),
        };

        let child = self.wait_for_child(wanted, options)?;
        let info = child.map_or(Info::default(), |(pid, ending)| Info::of_child(pid, ending));
        self.answer(result, info.to_signal_info())
    }

    /// Returns a terminated child.
    fn wait_for_child(
        &mut self,
        wanted: Selection,
        options: u32,
    ) -> Outcome<Option<(Pid, Ending)>> {
        let mut has_child = false;
        for (&pid, process) in &self.processes {
            if process.parent != self.running || !wanted.contains(pid, process) {
                continue;
            }

            has_child = true;
            if let Some(ending) = process.ending {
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
        self.yield_thread();
        Ok(None)
    }
}
