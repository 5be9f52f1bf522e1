//! Process groups and sessions; see credentials(7). No session has a controlling terminal.

use crate::simulation::linux::*;
use crate::simulation::process::{Pid, Process};
use crate::simulation::{Node, Outcome, require};

/// The processes selected by the `pid` argument of `kill` or `wait4`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Selection {
    One(Pid),
    Group(Pid),
    All,
}

impl Selection {
    pub(super) fn contains(self, pid: Pid, process: &Process) -> bool {
        match self {
            Selection::One(wanted) => pid == wanted,
            Selection::Group(wanted) => process.group == wanted,
            Selection::All => true,
        }
    }
}

impl Node {
    pub(super) fn select(&self, argument: i32) -> Selection {
        match argument {
            1.. => Selection::One(argument.unsigned_abs()),
            0 => Selection::Group(self.process().group),
            -1 => Selection::All,
            _ => Selection::Group(argument.unsigned_abs()),
        }
    }

    /// Looks up a process by ID, where 0 means the calling process.
    pub(super) fn find_process(&self, pid: Pid) -> Outcome<&Process> {
        let pid = if pid == 0 { self.running } else { pid };
        Ok(self.processes.get(&pid).ok_or(ESRCH)?)
    }

    pub(super) fn setpgid(&mut self, pid: Pid, group: Pid) -> Outcome {
        let pid = if pid == 0 { self.running } else { pid };
        let group = if group == 0 { pid } else { group };
        require(group.cast_signed() > 0, EINVAL)?;

        let (process, session) = (self.find_process(pid)?, self.process().session);
        if pid != self.running {
            require(process.parent == self.running, ESRCH)?;
            require(process.session == session, EPERM)?;
            require(!process.has_executed, EACCES)?;
        }

        let is_member = |other: &Process| (other.group, other.session) == (group, session);
        require(pid != session, EPERM)?;
        require(
            group == pid || self.processes.values().any(is_member),
            EPERM,
        )?;

        self.processes.get_mut(&pid).ok_or(ESRCH)?.group = group;
        Ok(0)
    }

    pub(super) fn setsid(&mut self) -> Outcome {
        let pid = self.running;
        require(
            self.processes.values().all(|other| other.group != pid),
            EPERM,
        )?;

        let process = self.process_mut();
        (process.group, process.session) = (pid, pid);
        Ok(pid.into())
    }
}
