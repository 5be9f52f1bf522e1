//! Power failures, file corruption, disk replacement, and nodes that join later.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Event, Trace, Value};
use modelfuzz_loader::disk::{Damage, Disk};
use modelfuzz_loader::protocol::Ending;

use super::faults::{Crash, may_be_planned};
use super::lost_data::PowerFailure;
use super::{Cluster, Node};
use crate::workload::BootstrapStep;

/// The event emitted before a node restarts with a corrupted file or a replaced disk.
pub(crate) const DAMAGE: &str = "Corrupt";

impl Node {
    /// Records an exit, and returns the kind of crash to treat it as if corruption explains it. A
    /// server may detect corruption long after starting.
    pub(super) fn explain_by_damage(&mut self, ending: Ending) -> Option<Crash> {
        let refuses = self.is_damaged && may_be_planned(ending);
        self.has_refused |= refuses;
        refuses.then_some(Crash::Keep)
    }
}

impl Cluster {
    /// Returns whether a node has yet to `join`.
    pub(crate) fn is_absent(&self, id: NodeId) -> bool {
        self.new_nodes.contains(&id) && self.nodes[id.index()].restarts == 0
    }

    /// Returns whether a node has run before and is waiting to restart.
    pub(crate) fn is_down(&self, id: NodeId) -> bool {
        !self.is_up(id) && !self.is_absent(id)
    }

    /// Lists the servers that run from the start.
    pub(crate) fn first_nodes(&self) -> Vec<NodeId> {
        self.ids()
            .filter(|id| !self.new_nodes.contains(id))
            .collect()
    }

    /// Lists the servers that are meant to serve clients from the start.
    pub(crate) fn first_nodes_with_port(&self) -> Vec<NodeId> {
        let mut nodes = self.first_nodes();
        nodes.retain(|id| self.clients.saved.has_port(*id));
        nodes
    }

    /// Lists the recipients of a bootstrap request.
    pub(crate) fn receivers(&self, step: &BootstrapStep) -> Vec<NodeId> {
        step.nodes
            .clone()
            .unwrap_or_else(|| self.first_nodes_with_port())
    }

    pub(crate) fn damaged_nodes(&self) -> Vec<NodeId> {
        self.ids()
            .filter(|id| self.nodes[id.index()].is_damaged)
            .collect()
    }

    /// Lists the corrupted nodes that have exited or are not accepting client calls.
    pub(crate) fn refusing_nodes(&self) -> Vec<NodeId> {
        let has_calls = !self.clients.plans.calls.is_empty();
        let refuses = |id: &NodeId| {
            let node = &self.nodes[id.index()];
            let gets_calls = has_calls && self.clients.saved.has_port(*id);
            node.has_refused || node.is_damaged && gets_calls && !self.accepts_clients(*id)
        };
        self.ids().filter(refuses).collect()
    }

    /// Returns whether a node is down and can be corrupted without exceeding `tolerated` corrupted
    /// nodes.
    ///
    /// A node counts until the end of the execution, because only the servers know when they have
    /// repaired its data.
    pub(crate) fn can_damage(&self, id: NodeId, tolerated: u8) -> bool {
        let damaged = self.damaged_nodes();
        self.is_down(id) && (damaged.contains(&id) || damaged.len() < tolerated.into())
    }

    /// Discards the part of a node's unsynced data that does not survive a crash.
    pub(super) fn crash_disk(&mut self, id: NodeId, disk: &mut Disk, crash: Crash) {
        disk.set_time(self.now, self.now + self.nodes[id.index()].wall_offset);
        let before = disk.clone();

        match crash {
            Crash::Keep => return,
            Crash::Tear { variant } => disk.tear(variant),
            Crash::Lose => disk.lose_power(),
            Crash::LoseNames => {
                let paths = disk.lose_names();
                self.notes.extend(describe_lost_names(id, &paths));
            }
        }

        self.power_failures.push(PowerFailure {
            node: id,
            time: self.now,
            before,
            after: disk.clone(),
        });
    }

    /// Corrupts a file on a stopped node. Returns `None` if the server has not written any.
    pub(crate) fn damage(
        &mut self,
        id: NodeId,
        damage: Damage,
        seed: u64,
        trace: &mut Trace,
    ) -> Option<()> {
        let what = self.nodes[id.index()].disk.as_mut()?.damage(damage, seed)?;
        self.note_damage(id, &what, trace);
        Some(())
    }

    /// Resets a stopped node's disk to its initial contents.
    pub(crate) fn replace_disk(&mut self, id: NodeId, first: &Disk, trace: &mut Trace) {
        let node = &mut self.nodes[id.index()];
        if let Some(disk) = &mut node.disk {
            disk.replace(first);
        }
        node.has_refused = false;
        self.note_damage(id, "the disk was replaced", trace);
    }

    /// Gives a stopped node another disk, without excusing the consequences.
    pub(crate) fn set_disk(&mut self, id: NodeId, disk: Disk) {
        self.nodes[id.index()].disk = Some(disk);
    }

    fn note_damage(&mut self, id: NodeId, what: &str, trace: &mut Trace) {
        self.nodes[id.index()].is_damaged = true;
        self.notes
            .push(format!("the schedule corrupted {id}'s data: {what}"));

        let event = Event::new(DAMAGE).with("i", Value::Node(id));
        trace.push(event.with("what", Value::from(what.to_owned())));
    }
}

/// Returns a note on `lose-dirents`, if its result differs from an ordinary power failure.
fn describe_lost_names(id: NodeId, paths: &[String]) -> Option<String> {
    const MAX_PATHS: usize = 8;
    if paths.is_empty() {
        return None;
    }

    let mut list = paths[..paths.len().min(MAX_PATHS)].join(", ");
    if paths.len() > MAX_PATHS {
        list += &format!(" and {} more", paths.len() - MAX_PATHS);
    }
    Some(format!(
        "`lose-dirents` reverted these unsynced directory entries on {id}: {list}"
    ))
}
