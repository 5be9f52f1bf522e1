//! Disks that fail, and threads that run late.

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::DiskFault;
use modelfuzz_adapter::trace::{Event, Value};

use crate::cluster::{Cluster, Node};
use crate::frame::{self, Command};

/// The faults of a node.
#[derive(Clone, Debug, Default)]
pub struct Faults {
    disk_is_full: bool,
    /// Whether a heal repairs the disk: it is full, or the next write may fail.
    disk_needs_repair: bool,
    /// Whether the disk has failed since the process started.
    disk_has_failed: bool,
    /// Commands for the next run of the process.
    pub commands: Vec<u8>,
}

impl Faults {
    /// Starts a new process with the same disk.
    pub fn restart(&mut self) {
        (self.disk_has_failed, self.disk_needs_repair) = (self.disk_is_full, self.disk_is_full);
        self.commands.clear();
        if self.disk_is_full {
            frame::push(&mut self.commands, Command::Disk(state(DiskFault::Full)));
        }
    }
}

fn state(fault: DiskFault) -> u32 {
    match fault {
        DiskFault::Fails => 1,
        DiskFault::Full => 2,
    }
}

/// Returns the event of a crash. `is_kept` says whether the writes that were not synced are kept.
pub fn crash_event(id: NodeId, is_kept: bool) -> Event {
    Event::new("Crash")
        .with("i", Value::Node(id))
        .with("kept", Value::Bool(is_kept))
}

impl Cluster {
    /// Returns whether the disk of a node can fail in this way now.
    pub fn can_break_disk(&self, id: NodeId, fault: DiskFault) -> bool {
        let is_full = self
            .nodes
            .get(id.index())
            .is_some_and(|node| node.faults.disk_is_full);
        self.is_up(id) && (fault == DiskFault::Fails || !is_full)
    }

    /// Lets the disk of a node fail. The process notices this at its next write.
    pub fn break_disk(&mut self, id: NodeId, fault: DiskFault) {
        let Some(Node { faults, .. }) = self.nodes.get_mut(id.index()) else {
            return;
        };
        frame::push(&mut faults.commands, Command::Disk(state(fault)));
        faults.disk_is_full |= fault == DiskFault::Full;
        (faults.disk_has_failed, faults.disk_needs_repair) = (true, true);
    }

    /// Repairs all disks. Returns whether one needed it.
    pub fn repair_disks(&mut self) -> bool {
        let mut is_repaired = false;
        for Node { faults, .. } in self
            .nodes
            .iter_mut()
            .filter(|node| node.faults.disk_needs_repair)
        {
            frame::push(&mut faults.commands, Command::Disk(0));
            (faults.disk_is_full, faults.disk_needs_repair, is_repaired) = (false, false, true);
        }
        is_repaired
    }

    /// Lets only one thread of a node run, until the node has waited `count` times.
    pub fn delay_threads(&mut self, id: NodeId, count: u8) {
        if let Some(node) = self.nodes.get_mut(id.index()) {
            frame::push(&mut node.faults.commands, Command::Late(u32::from(count)));
        }
    }

    /// Returns whether a process ended because its disk failed. Many servers do this on purpose, with an error code or
    /// `abort`. Other signals are bugs.
    pub fn is_caused_by_disk(&self, id: NodeId, ending: &str) -> bool {
        let has_failed = self
            .nodes
            .get(id.index())
            .is_some_and(|node| node.faults.disk_has_failed);
        has_failed && (ending.starts_with("exited") || ending.contains("SIGABRT"))
    }
}
