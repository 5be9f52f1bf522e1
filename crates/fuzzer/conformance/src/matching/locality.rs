//! Finds out whether each node's steps depend only on its own state and its messages.
//!
//! In such a spec, no other node's step can help to explain a report, and no other node's hidden state
//! can cause a mismatch.

use modelfuzz_core::node::NodeId;
use modelfuzz_tla::fast::{Kind, bit};

use super::Context;
use super::reported::{Locality, Reported};

impl Context<'_> {
    pub fn locality(&self, reported: &Reported) -> Locality {
        let entries = reported.parts.iter().filter(|part| part.is_entry);
        let shown = entries.fold(0, |variables, part| variables | part.reads);

        // A hidden entry belongs to the node whose reported entries are used along with it.
        let indexed = self.indexed_by_nodes();
        let mut per_node = shown;
        for action in &self.matcher.actions {
            let own = action.disjunct.footprint.own_entries(shown);
            per_node |= own.map_or(0, |own| {
                own.used & indexed & reported.hidden & !reported.transport
            });
        }

        let mut own_parameters = Vec::new();
        let mut destinations = Vec::new();
        let (mut written, mut shared) = (0, !indexed);
        let (mut has_clients, mut has_hidden_handlers) = (false, false);
        for action in &self.matcher.actions {
            let footprint = &action.disjunct.footprint;
            let own = footprint.own_entries(per_node);
            let is_release = reported.outbox.releases.contains(&own_parameters.len());
            let first = (is_release && action.actors != 0).then_some(0);
            own_parameters.push(own.and_then(|own| own.parameter).or(first));
            written |= action.writes;
            shared |= footprint.shared(per_node);

            if footprint.chooses_message && action.fault.is_none() {
                destinations.extend(own.map(|own| own.field.clone()));
                has_clients |= own.is_none();
                has_hidden_handlers |= footprint.own_entries(shown).is_none();
            }
        }

        destinations.dedup();
        let destination = destinations
            .pop()
            .flatten()
            .filter(|_| destinations.is_empty());

        // A handler that uses no reported state may keep an entry for each sender.
        let has_other_handlers = has_clients || (has_hidden_handlers && destination.is_none());

        // The spec may act at any time for a node that reports nothing.
        let nodes = (0..self.matcher.words.nodes.len() as u8).map(NodeId);
        let all_report = nodes
            .filter(|node| !self.matcher.is_faulty(*node))
            .all(|node| {
                reported
                    .parts
                    .iter()
                    .any(|it| it.node.to_node() == Some(node))
            });
        let hidden = reported.hidden & written & !reported.transport;

        Locality {
            per_node,
            all_report: all_report && per_node & !indexed == 0,
            is_local: !has_other_handlers && hidden & shared == 0,
            own_parameters,
            reads_others: (self.matcher.actions.iter())
                .map(|action| action.disjunct.footprint.shared(per_node) & per_node != 0)
                .collect(),
            has_sender_containers: self.has_sender_containers(per_node),
            destination,
        }
    }

    /// If no action can reach another node's container, the containers cannot be inboxes.
    fn has_sender_containers(&self, per_node: u64) -> bool {
        let messages = self.matcher.message_bit();
        let mut writers = self
            .matcher
            .protocol()
            .filter(|action| action.writes & messages != 0);

        writers.all(|action| {
            let footprint = &action.disjunct.footprint;
            let mut written = footprint
                .entries
                .iter()
                .filter(|it| it.written & messages != 0);
            let own = footprint.own_entries(per_node);
            written
                .next()
                .is_some_and(|first| own.is_none_or(|own| std::ptr::eq(own, first)))
                && written.next().is_none()
        })
    }

    /// Returns the variables whose domain holds nothing but nodes.
    fn indexed_by_nodes(&self) -> u64 {
        let comparer = self.comparer();
        let mut others = 0;
        for (variable, value) in self.evaluator.values(self.initial).iter().enumerate() {
            let len = self.evaluator.parts(*value).len();
            let is_indexed = len > 0
                && self.evaluator.kind(*value) != Kind::Set
                && (0..len).all(|at| comparer.node(self.evaluator.key(*value, at)).is_some());
            if !is_indexed {
                others |= bit(variable);
            }
        }
        !others
    }
}
