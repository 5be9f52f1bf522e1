//! The limit on the nodes that are down or recovering.
//!
//! The cluster skips a crash that would exceed it, as it skips any impossible choice. Whatever makes
//! schedules, such as the search or the minimiser, therefore need not know about it.

use modelfuzz_core::node::NodeId;

use super::cluster::Cluster;
use super::node::Node;

impl<N: Node> Cluster<N> {
    /// Returns whether the budget allows a node to crash. A Byzantine node has a budget of its own.
    pub(crate) fn may_crash(&self, id: NodeId) -> bool {
        let Some(budget) = self.faults.budget.filter(|_| !self.adversary.has(id)) else {
            return true;
        };

        let others = (0..self.size()).map(NodeId).filter(|other| *other != id);
        let failed = others
            .filter(|other| !self.adversary.has(*other))
            .filter(|other| !self.is_up(*other) || self.fulfils(*other, N::is_recovering));
        failed.count() < budget.into()
    }

    /// Cancels the crashes that are planned for a later sync, unless the budget still allows them. Nothing can
    /// stop such a crash once a choice has begun.
    pub(crate) fn cancel_crashes_beyond_budget(&self) {
        if self.faults.budget.is_none() || self.directories.is_none() {
            return;
        }

        for id in (0..self.size()).map(NodeId) {
            if let Some((directories, instance)) = self.directory_of(id)
                && !self.may_crash(id)
            {
                directories.plan_crash(instance, None);
            }
        }
    }
}
