//! Transitions: what a node did, and in which situation.
//!
//! A *step* is an event, an action that state matching has inferred, or the arrival of a message. Its action and the
//! node's role are combined with each of these parts, shown for a Raft follower's `HandleAppendRequest`:
//!
//! | Part | Example |
//! | --- | --- |
//! | a *context*: a relation that held after the node's last step | `commitIndex[i] = Len(log[i])` |
//! | a *comparison* of an argument with a number of the node | `m.mprevLogIndex < commitIndex[i]` |
//! | an *effect*: a relation that holds only afterwards | `log[i]` agrees with `committed` |

use modelfuzz_core::node::NodeId;
use modelfuzz_tla::hash::Set;

use super::scalar::Scalar;
use super::{Family, Feature, Reader, mix};
use crate::observer::ModelState;

/// A step that a node is about to take.
pub struct Step<'a> {
    pub node: NodeId,
    pub action: u64,
    pub arguments: &'a [Scalar],
    /// The other node that the step concerns, such as the sender of its message.
    pub peer: Option<NodeId>,
}

/// Computes the features of an execution's steps.
#[derive(Clone, Debug)]
pub struct Transitions {
    /// The features that nobody has taken yet, with their nodes. They may repeat.
    pub found: Vec<(Feature, NodeId)>,
    nodes: Vec<LastStep>,
    /// The combinations of an action, a role and all relations so far. Many steps repeat one.
    pub situations: Set<u64>,
    buffer: Vec<u64>,
}

#[derive(Clone, Debug, Default)]
struct LastStep {
    /// Its action and role, while its effects are still to come.
    open: Option<u64>,
    /// The relations after it, their sum, and the [`Reader::version`] that they describe.
    relations: Vec<u64>,
    sum: u64,
    version: u64,
}

impl Transitions {
    pub fn new(nodes: u8) -> Transitions {
        Transitions {
            found: Vec::new(),
            nodes: vec![LastStep::default(); nodes.into()],
            situations: Set::default(),
            buffer: Vec::new(),
        }
    }

    /// Starts an execution.
    pub fn begin(&mut self) {
        self.found.clear();
        self.nodes.fill(LastStep::default());
        self.situations.clear();
    }

    /// Adds all that is known before a step. [`Transitions::end_step`] adds its effects.
    pub fn begin_step(&mut self, step: &Step<'_>, reader: &Reader) {
        let kind = mix(step.action, reader.group(Some(step.node)).role());
        let last = &mut self.nodes[step.node.index()];
        last.open = Some(kind);

        // The corpus should cover every action, even one without any relation.
        if self.situations.insert(mix(kind, last.sum)) {
            self.found.push((Feature::from_hash(kind), step.node));
            let contexts = features(Family::Context, kind, &last.relations, step.node);
            self.found.extend(contexts);
        }
        self.compare(step, reader);
    }

    /// Adds only a step's comparisons.
    pub fn compare(&mut self, step: &Step<'_>, reader: &Reader) {
        let group = reader.group(Some(step.node));
        self.buffer.clear();
        group.comparisons(step, reader.group(None), &mut self.buffer);

        let kind = mix(step.action, group.role());
        let comparisons = features(Family::Comparison, kind, &self.buffer, step.node);
        self.found.extend(comparisons);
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
        last.sum = after.iter().fold(0, |sum, it| sum.wrapping_add(*it));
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
                (self.found).extend(features(Family::Basic, kind, &[*relation], node));
            }
        }
    }
}

/// Combines an action and a role with some relations.
fn features(
    family: Family,
    kind: u64,
    relations: &[u64],
    node: NodeId,
) -> impl Iterator<Item = (Feature, NodeId)> {
    // libFuzzer's counters ignore the family.
    let kind = mix(kind, family as u64);
    let feature = move |relation: &u64| (Feature::new(family, mix(kind, *relation)), node);
    relations.iter().map(feature)
}
