//! Outages: the nodes that stay down or cut off in the first stage of the stable phase.
//!
//! An outage is a subset of the faults that the schedule left unrepaired. It needs no dedicated
//! choice, and the minimiser removes it like any other fault.

use std::collections::BTreeSet;
use std::fmt;

use modelfuzz_core::node::{NodeId, NodeSet};
use modelfuzz_core::schedule::{Choice, NodeRef, Unsynced};
use modelfuzz_core::system::Time;
use modelfuzz_tla::cold_sort;

use super::StablePhase;
use crate::failure::Failure;

/// The nodes that the other nodes cannot reach.
#[derive(Clone, Debug, Default)]
pub(super) struct Outage {
    down: Vec<NodeId>,
    /// The smaller side of the partition.
    cut_off: Vec<NodeId>,
    /// The operand of the `partition` choice.
    side: Option<NodeSet>,
}

impl Outage {
    pub fn is_empty(&self) -> bool {
        self.down.is_empty() && self.cut_off.is_empty()
    }

    pub fn contains(&self, node: NodeId) -> bool {
        self.down.contains(&node) || self.cut_off.contains(&node)
    }

    /// Lists each node once, in ascending order.
    pub fn nodes(&self) -> Vec<NodeId> {
        let mut nodes = [&self.down[..], &self.cut_off].concat();
        cold_sort::sort(&mut nodes);
        nodes.dedup();
        nodes
    }
}

/// Formats as, for example, `n2 was down and n3 was cut off`.
impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, node) in self.nodes().into_iter().enumerate() {
            let separator = if position == 0 { "" } else { " and " };
            let state = if self.down.contains(&node) {
                "down"
            } else {
                "cut off"
            };
            write!(f, "{separator}{node} was {state}")?;
        }
        Ok(())
    }
}

impl StablePhase<'_> {
    /// Keeps as many of the current faults as the target tolerates.
    pub(super) fn select_outage(&mut self) -> Result<Outage, Failure> {
        let status = self.execution.system.status();
        let mut outage = Outage::default();

        if let Some(side) = status.partition {
            let cut_off = smaller_side(side, self.execution.nodes());
            if self.tolerates(&cut_off)? {
                outage.cut_off = cut_off;
                outage.side = Some(side);
            }
        }

        for node in status
            .down
            .into_iter()
            .filter(|node| !self.is_faulty(*node))
            .collect::<Vec<_>>()
        {
            outage.down.push(node);
            if !self.tolerates(&outage.nodes())? {
                outage.down.pop();
            }
        }
        Ok(outage)
    }

    /// Returns whether the system must make progress without these nodes.
    pub(super) fn tolerates(&mut self, nodes: &[NodeId]) -> Result<bool, Failure> {
        if let Some(model) = self.execution.checked_model_mut()
            && let Some(answer) = model.tolerates(nodes)?
        {
            return Ok(answer);
        }

        // A quorum may count a new or corrupted node that cannot vote yet.
        let status = self.execution.system.status();
        let away =
            BTreeSet::from_iter(nodes.iter().chain(&status.new_nodes).chain(&status.damaged));
        let is_minority = 2 * away.len() < usize::from(self.execution.nodes());
        Ok(nodes.is_empty() || is_minority && self.execution.profile.liveness.tolerates_minority)
    }

    /// Repairs every fault except the outage.
    pub(super) fn repair(&mut self) -> Result<(), Failure> {
        // `heal` comes first because it cancels delayed crashes, which could otherwise hit a node
        // as it restarts.
        self.apply(Choice::Heal)?;
        self.silence_faulty_nodes()?;
        if let Some(side) = self.outage.side {
            self.apply(Choice::Partition { side })?;
        }

        // Until the servers have run, the spec state may not reflect the faults.
        if let Time::ClusterTicks(_) = self.execution.system.status().time {
            return self.pass_round();
        }
        self.restart_nodes()?;

        if self.missing_nodes().is_empty()
            && let Some(system) = self.execution.system.controllable()
        {
            system.probe_goals();
        }
        self.deliver_backlog()
    }

    fn is_faulty(&self, node: NodeId) -> bool {
        self.execution.profile.matching.faulty.contains(&node)
    }

    /// The correct nodes cannot count on any help from a Byzantine one.
    fn silence_faulty_nodes(&mut self) -> Result<(), Failure> {
        for node in self.execution.profile.matching.faulty.clone() {
            if !self.execution.system.status().down.contains(&node) {
                let (node, unsynced) = (NodeRef::to(node), Unsynced::Lost);
                self.apply(Choice::Crash { node, unsynced })?;
            }
        }
        Ok(())
    }

    /// Restarts the correct nodes that are down, except those that the outage keeps down.
    pub(super) fn restart_nodes(&mut self) -> Result<(), Failure> {
        for node in self.execution.system.status().down {
            if !self.outage.down.contains(&node) && !self.is_faulty(node) {
                let node = NodeRef::to(node);
                self.apply(Choice::Restart { node })?;
            }
        }
        Ok(())
    }

    /// Lists the nodes in the outage, plus corrupted nodes that refuse to run.
    pub(super) fn missing_nodes(&self) -> Vec<NodeId> {
        let mut nodes = self.execution.system.status().refusing;
        nodes.retain(|node| !self.outage.contains(*node));
        nodes.extend(self.outage.nodes());
        nodes
    }

    /// Lists the correct nodes that are not part of the outage.
    pub(super) fn reachable_nodes(&self) -> Vec<NodeId> {
        let all = (0..self.execution.nodes()).map(NodeId);
        all.filter(|node| !self.outage.contains(*node) && !self.is_faulty(*node))
            .collect()
    }
}

/// Lists the nodes on the smaller side of a partition.
fn smaller_side(side: NodeSet, nodes: u8) -> Vec<NodeId> {
    let (ones, zeros): (Vec<NodeId>, Vec<NodeId>) = (0..nodes)
        .map(NodeId)
        .partition(|node| side.contains(*node));

    if ones.len() <= zeros.len() {
        ones
    } else {
        zeros
    }
}
