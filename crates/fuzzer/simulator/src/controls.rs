//! The negative controls that a cluster plants. The engine looks for their effects.

use modelfuzz_core::environment;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::system::{Control, Controllable, System};

use super::cluster::Cluster;
use super::disk::DiskSlot;
use super::node::Node;

#[doc(hidden)]
impl<N: Node> Controllable for Cluster<N> {
    fn controls(&mut self, _: bool) -> Vec<Control> {
        let faults = self.faults;
        let mut controls = Vec::from_iter((self.size() > 1).then_some(Control::NoDeliveries));
        controls.extend(self.hooks.uses_our_disks.then_some(Control::Wipe));

        // Either way to lie is enough.
        if faults.can_forge {
            controls.push(Control::NoForgeries);
        } else if faults.has_faulty_nodes {
            controls.push(Control::NoEquivocation);
        }
        controls
    }

    fn set_control(&mut self, control: Option<Control>) {
        self.control = control;
    }

    fn probe_goals(&mut self) {
        // An async condition would disturb the nodes, and is also the only way to await something in an invariant.
        if !self.checks.needs_healing() || self.checks.are_async {
            return;
        }

        // A condition may rely on the first messages after a restart.
        let mut is_met = false;
        environment::ignore_panics(|| is_met = self.check_healed().is_ok());
        self.gaps.has_probed_goals = true;
        self.gaps.has_unmet_goal.update(|it| it || !is_met);
    }

    fn stored(&mut self) -> u64 {
        let of_node = |id: u8| {
            let has_directory = self.directory_of(NodeId(id)).is_some();
            self.hosts[usize::from(id)].disk.writes() + u64::from(has_directory)
        };
        self.stored_at_stop + (0..self.size()).map(of_node).sum::<u64>()
    }
}

impl<N: Node> Cluster<N> {
    /// Applies [`Control::Wipe`] before a restart.
    ///
    /// A node that has lost its disk may abort when its peers remind it of its past, so all forget together. A fault
    /// budget rules that out, but then the system expects a node to forget.
    pub(crate) fn wipe_disks(&mut self, restarting: NodeId) {
        let is_all_down = self.running_ids().is_empty();
        for id in (0..self.size()).map(NodeId) {
            if is_all_down || id == restarting && self.faults.budget.is_some() {
                let disk = &mut self.hosts[id.index()].disk;
                self.hooks.owner.run(|| *disk = DiskSlot::default());

                if let Some((directories, instance)) = self.directory_of(id) {
                    directories.wipe(instance);
                }
            }
        }
    }
}
