//! The availability check: once the faults have healed, every node answers the compared reads.
//!
//! The comparisons leave out a silent node, so without this check it could hide any damage.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::Checked;
use modelfuzz_core::system::{Patience, Progress, StableCheck};
use modelfuzz_core::trace::Trace;

use super::is_due;
use crate::system::{Servers, obligations};

impl Servers {
    pub(in crate::system) fn continue_availability_check(
        &mut self,
        patience: Patience,
        serving: &[NodeId],
        trace: &mut Trace,
    ) -> Progress {
        let done =
            |checked| Progress::Done(vec![(StableCheck::Availability.name().to_owned(), checked)]);
        if !self.file.compares() {
            return Progress::Done(Vec::new());
        }
        if self.cluster.clients.have_nodes_answered {
            return done(Checked::Held);
        }

        let nodes = self.without_waived(serving);
        if nodes.is_empty() {
            return done(Checked::Skipped("no node had to answer".into()));
        }
        if !is_due(patience) {
            return Progress::Waiting(Vec::new());
        }

        let reads = self.cluster.clients.reads();
        let answers = self.collect_answers(&reads, trace);
        let mut silent = answers.silent(&reads).into_iter();

        match silent.find(|(node, ..)| nodes.contains(node)) {
            None => done(Checked::Held),
            Some(_) if patience.round < patience.limit => Progress::Waiting(Vec::new()),
            Some((node, read, reason)) => Progress::Failed(format!(
                "a node does not answer after healing\n\
                 long after the last fault, {node} still does not answer {read}: {reason}\n\
                 help: if it needs more time, increase `check.stable_rounds`\n\
                 help: if it may stay silent, add \"{}\" or \"{}\" to `waivers`",
                obligations::availability(node),
                obligations::availability_after("OPERATION")
            )),
        }
    }

    /// Lists the nodes for [`Status::closed`](modelfuzz_core::system::Status::closed).
    pub(in crate::system) fn closed_nodes(&self) -> Vec<NodeId> {
        let mut nodes = self.called_nodes.clone();
        nodes.retain(|id| {
            self.cluster.is_up(*id)
                && !self.cluster.accepts_clients(*id)
                && self.start.formed.clients.can_reach(*id)
        });

        if nodes.is_empty() {
            return nodes;
        }
        self.without_waived(&nodes)
    }

    fn without_waived(&self, nodes: &[NodeId]) -> Vec<NodeId> {
        let mut called = self.cluster.clients.called_operations();
        if called.any(|name| {
            self.file
                .allows_silence(&obligations::availability_after(name))
        }) {
            return Vec::new();
        }

        let mut nodes = nodes.to_vec();
        nodes.retain(|node| self.file.values.has_port(*node));
        nodes.retain(|node| !self.file.allows_silence(&obligations::availability(*node)));
        nodes
    }
}
