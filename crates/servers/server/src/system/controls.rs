//! Selects and plants the negative controls of `check-target`.

use std::io;

use modelfuzz_core::schedule::{Choice, NodeRef, Unsynced};
use modelfuzz_core::system::Control;

use super::Servers;

impl Servers {
    /// Lists the controls that contradict something that the cluster file claims.
    pub(super) fn applicable_controls(&self, has_stable_calls: bool) -> Vec<Control> {
        let check = &self.file.check;
        let mut controls = Vec::new();

        let crash = Choice::Crash {
            node: NodeRef(0),
            unsynced: Unsynced::Kept,
        };
        if check.restart.is_some() || check.api.is_some() && !self.file.disabled.contains(crash) {
            controls.push(Control::Wipe);
        }

        // Comparisons read from every node, but calls may go to only some.
        let mut nodes = self.cluster.first_nodes();
        nodes.retain(|id| {
            self.gets_calls(*id) || self.file.compares() && self.cluster.accepts_clients(*id)
        });

        if let Some(&last) = nodes.last() {
            if nodes.len() > 1 && (check.replicas || check.api.is_some()) {
                controls.push(Control::Freeze(last));
            }
            if self.file.compares() || has_stable_calls {
                controls.push(Control::Mute(last));
            }
        }

        if self.file.tests.is_some() {
            controls.push(Control::FailTest);
        }
        controls
    }

    /// Plants the control in a new execution.
    pub(super) fn plant_control(&mut self) {
        self.cluster.clients.control = self.control;
        if let Some(Control::Freeze(node)) = self.control {
            self.cluster.network.frozen = Some(node);
        }
    }

    /// Carries out [`Control::Wipe`] before a restart. Wiping a single disk would often just crash
    /// the server, which says nothing about the checks.
    pub(super) fn wipe_if_due(&mut self) -> io::Result<()> {
        if self.control != Some(Control::Wipe)
            || self.cluster.ids().any(|id| self.cluster.is_up(id))
        {
            return Ok(());
        }

        let mut formed = self.start.formed.copy()?;
        for id in formed.first_nodes() {
            self.cluster.set_disk(id, formed.disk(id)?);
        }
        Ok(())
    }
}
