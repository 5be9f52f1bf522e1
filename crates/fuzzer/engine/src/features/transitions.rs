//! Transitions: what a node did, and what came of it.
//!
//! A *step* is an event, an action that state matching has inferred or, without a spec, the arrival of a message. Its
//! action and the node's role are combined with each *effect*: a relation that holds only afterwards. For example, a Raft
//! follower's `HandleAppendRequest` may have the effect that `log[i]` agrees with `committed`.

use modelfuzz_core::node::NodeId;

use super::{Feature, Reader, mix};
use crate::observer::ModelState;

/// Computes the features of an execution's steps.
#[derive(Clone, Debug)]
pub struct Transitions {
    /// The features that nobody has taken yet, with their nodes. They may repeat.
    pub found: Vec<(Feature, NodeId)>,
    nodes: Vec<LastStep>,
    buffer: Vec<u64>,
}

#[derive(Clone, Debug, Default)]
struct LastStep {
    /// Its action and role, while its effects are still to come.
    open: Option<u64>,
    /// The relations after it, and the [`Reader::version`] that they describe.
    relations: Vec<u64>,
    version: u64,
}

impl Transitions {
    pub fn new(nodes: u8) -> Transitions {
        Transitions {
            found: Vec::new(),
            nodes: vec![LastStep::default(); nodes.into()],
            buffer: Vec::new(),
        }
    }

    /// Starts an execution.
    pub fn begin(&mut self) {
        self.found.clear();
        self.nodes.fill(LastStep::default());
    }

    /// Adds a step that a node is about to take. [`Transitions::end_step`] adds its effects.
    pub fn begin_step(&mut self, node: NodeId, action: u64, reader: &Reader) {
        let kind = mix(action, reader.group(Some(node)).role());
        self.nodes[node.index()].open = Some(kind);

        // The corpus should cover every action, even one without any effect.
        self.found.push((Feature::from_hash(kind), node));
    }

    /// Adds the effects of a node's last step, unless that is done. The reader has read the `state` after it.
    pub fn end_step(&mut self, node: NodeId, reader: &Reader, state: Option<ModelState<'_>>) {
        let last = &mut self.nodes[node.index()];
        let Some(kind) = last.open.take().filter(|_| last.version != reader.version) else {
            return;
        };

        std::mem::swap(&mut last.relations, &mut self.buffer);
        let (before, after) = (&self.buffer, &mut last.relations);
        reader.relations(node, state, after);
        reader.add_global_relations(after);
        last.version = reader.version;

        // The relations keep their order, so the next one is usually the match.
        let mut next = 0;
        for relation in &*after {
            if before.get(next) == Some(relation) {
                next += 1;
            } else if before.contains(relation) {
                let skipped = before[next..].iter().position(|it| it == relation);
                next += skipped.map_or(0, |count| count + 1);
            } else {
                self.found
                    .push((Feature::from_hash(mix(kind, *relation)), node));
            }
        }
    }
}
