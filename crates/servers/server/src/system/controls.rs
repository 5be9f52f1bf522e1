//! Selects and plants the negative controls.

use std::io;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, NodeRef, Unsynced};
use modelfuzz_core::system::{Control, Controllable};
use modelfuzz_loader::disk::Disk;
use modelfuzz_loader::protocol::MILLISECOND;

use super::Servers;
use crate::config::Restart;

/// The age up to which [`Control::LateSync`] loses a write. A server that syncs every second loses more.
const SYNC_DELAY: i64 = 250 * MILLISECOND;

/// The nodes' disks just before a call.
#[derive(Debug)]
pub(super) struct EarlierDisks {
    time: i64,
    disks: Vec<(NodeId, Disk)>,
}

impl Controllable for Servers {
    /// Lists the controls that contradict something that the cluster file claims.
    fn controls(&mut self, has_stable_calls: bool) -> Vec<Control> {
        let check = &self.file.check;
        let mut controls = Vec::new();

        let may_crash = [Unsynced::Kept, Unsynced::Lost]
            .into_iter()
            .any(|unsynced| {
                let node = NodeRef(0);
                !self
                    .file
                    .disabled
                    .contains(Choice::Crash { node, unsynced })
            });
        if check.restart.is_some() || check.api.is_some() && may_crash {
            controls.push(Control::Wipe);
        }
        if check.restart == Some(Restart::PowerFailure) {
            controls.push(Control::LateSync);
        }

        // Comparisons read from every node, but calls may go to only some. The first node often leads, and
        // a defect there is the easiest to notice, so it comes last.
        let mut nodes = self.cluster.first_nodes();
        nodes.retain(|id| {
            self.gets_calls(*id) || self.file.compares() && self.cluster.accepts_clients(*id)
        });
        nodes.reverse();

        if nodes.len() > 1 && (check.replicas || check.api.is_some()) {
            controls.extend(nodes.iter().copied().map(Control::Freeze));
        }
        if self.file.compares() || check.api.is_some() || has_stable_calls {
            controls.extend(nodes.iter().copied().map(Control::Mute));
        }

        if self.file.tests.is_some() {
            controls.push(Control::FailTest);
        }
        controls
    }

    fn set_control(&mut self, control: Option<Control>) {
        if std::mem::replace(&mut self.control, control).is_some() {
            self.setup_errors.forget();
        }
    }
}

impl Servers {
    /// Plants the control in a new execution.
    pub(super) fn plant_control(&mut self) {
        self.earlier_disks = None;
        self.cluster.clients.control = self.control;
        if let Some(Control::Freeze(node)) = self.control {
            self.cluster.network.frozen = Some(node);
        }
    }

    /// Saves the disks for [`Control::LateSync`], unless the previous call has just done so.
    pub(super) fn save_disks_if_due(&mut self) -> io::Result<()> {
        let time = self.cluster.now();
        if self.control != Some(Control::LateSync) || self.recent_disks(time).is_some() {
            return Ok(());
        }

        let mut disks = Vec::new();
        for id in self.cluster.ids() {
            if self.cluster.is_up(id) {
                disks.push((id, self.cluster.disk(id)?));
            }
        }
        self.earlier_disks = Some(EarlierDisks { time, disks });
        Ok(())
    }

    fn recent_disks(&self, now: i64) -> Option<&[(NodeId, Disk)]> {
        let earlier = self.earlier_disks.as_ref()?;
        (now - earlier.time <= SYNC_DELAY).then_some(&earlier.disks)
    }

    /// Carries out a control that loses data, before a restart. Changing a single disk would often just crash
    /// the server, which says nothing about the checks.
    pub(super) fn lose_data_if_due(&mut self) -> io::Result<()> {
        if self.control.is_none() || self.cluster.ids().any(|id| self.cluster.is_up(id)) {
            return Ok(());
        }

        if self.control == Some(Control::Wipe) {
            let mut formed = self.start.formed.copy()?;
            for id in formed.first_nodes() {
                self.cluster.set_disk(id, formed.disk(id)?);
            }
        }

        // The reference has stood still since the power failed.
        if let Some(reference) = &self.reference
            && let Some(disks) = self.recent_disks(reference.now())
        {
            let disks = disks.to_vec();
            for (id, disk) in disks {
                self.cluster.set_disk(id, disk);
            }
        }
        Ok(())
    }
}
