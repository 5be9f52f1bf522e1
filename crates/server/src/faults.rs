//! Disks that fail, and threads that run late.

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::DiskFault;
use modelfuzz_adapter::trace::{Event, Value};

use crate::frame::Command;
use crate::process::Ending;

/// The faults of a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Faults {
    disk_is_full: bool,
    /// Whether a heal repairs the disk: it is full, or the next write may fail.
    disk_needs_repair: bool,
    /// Whether the disk has failed since the process started.
    disk_has_failed: bool,
    /// Commands for the next run of the process.
    commands: Vec<u8>,
}

impl Faults {
    /// Returns the commands that the process has not received yet.
    pub(crate) fn take_commands(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.commands)
    }

    /// Starts a new process with the same disk. Only a full disk outlasts the old process.
    pub(crate) fn restart(&mut self) {
        let old = std::mem::take(self);
        if old.disk_is_full {
            self.break_disk(DiskFault::Full);
        }
    }

    /// Returns whether a fault has an effect now. A full disk cannot become full again.
    pub(crate) fn can_break_disk(&self, fault: DiskFault) -> bool {
        fault == DiskFault::Fails || !self.disk_is_full
    }

    /// Lets the disk fail. The process notices this at its next write.
    pub(crate) fn break_disk(&mut self, fault: DiskFault) {
        Command::Disk(Some(fault)).append_to(&mut self.commands);
        self.disk_is_full |= fault == DiskFault::Full;
        self.disk_has_failed = true;
        self.disk_needs_repair = true;
    }

    /// Repairs the disk. Returns whether this was necessary.
    pub(crate) fn repair_disk(&mut self) -> bool {
        if !self.disk_needs_repair {
            return false;
        }

        Command::Disk(None).append_to(&mut self.commands);
        self.disk_is_full = false;
        self.disk_needs_repair = false;
        true
    }

    /// Lets only one thread run, until the process has waited `count` times.
    pub(crate) fn delay_threads(&mut self, count: u8) {
        Command::Late(u32::from(count)).append_to(&mut self.commands);
    }

    /// Returns whether the faults explain why a process ended.
    ///
    /// Many servers exit or call `abort` on purpose when their disk fails. Other signals are bugs.
    pub(crate) fn explain(&self, ending: Ending) -> bool {
        self.disk_has_failed && matches!(ending, Ending::Exit(_) | Ending::Signal(libc::SIGABRT))
    }
}

/// Returns the event of a crash. `is_kept` says whether the writes that were not synced are kept.
pub(crate) fn crash_event(id: NodeId, is_kept: bool) -> Event {
    Event::new("Crash")
        .with("i", Value::Node(id))
        .with("kept", Value::Bool(is_kept))
}
