//! Transitions: what a node did, and in which situation.
//!
//! A *step* is an event, an action that state matching has inferred, or the arrival of a message. Its action and the
//! node's role are combined with each of these, which gives four features of a Raft follower's `HandleAppendRequest`:
//!
//! | Part | Example |
//! | --- | --- |
//! | a *comparison* of an argument with a number of the node | `m.mprevLogIndex < commitIndex[i]` |
//! | an *effect*: a relation that holds only afterwards | `log[i]` now agrees with `committed` |
//! | a *context*: a relation that held after the node's last step | `commitIndex[i] = Len(log[i])` |
//! | the rarest comparison or effect of an uncommon earlier step, whose *sequel* this one is | it had lost an entry |
//!
//! A faulty branch depends on the first three. Its symptom often needs a sequel.

use modelfuzz_core::node::NodeId;
use modelfuzz_tla::hash::{Map, Set};

use super::scalar::Scalar;
use super::{Family, Feature, MAX_FEATURES, Reader, Vocabulary, mix};
use crate::observer::ModelState;
use crate::prune::COMMON;

/// The number of comparisons that always count. Raft has about ten thousand.
const COMPARISON_ALLOWANCE: usize = 1 << 15;

/// A transition is uncommon if fewer than one in this many executions has it.
const UNCOMMON: u32 = 10;

/// The number of executions that report a comparison, a context or a sequel. By then the corpus has it, and pruning
/// takes it for common.
const MAX_REPORTS: u32 = 4 * COMMON;

/// These separate effects and comparisons from contexts.
const EFFECT: u64 = 1;
const COMPARISON: u64 = 2;

/// A step that a node is about to take.
pub struct Step<'a> {
    pub node: NodeId,
    pub action: u64,
    pub arguments: &'a [Scalar],
    /// The other node that the step concerns, such as the sender of its message.
    pub peer: Option<NodeId>,
}

/// What the nodes have done so far in an execution.
#[derive(Clone, Debug, Default)]
pub struct Trail {
    nodes: Vec<NodeTrail>,
    /// The features that nobody has taken yet, with their nodes.
    pub found: Vec<(Feature, NodeId)>,
}

#[derive(Clone, Debug, Default)]
struct NodeTrail {
    /// The relations after the last step, their sum, and the [`Reader::version`] that they describe.
    relations: Vec<u64>,
    situation: u64,
    version: u64,
    /// The action and the role of a step whose effects are still to come.
    open: Option<u64>,
    /// The count and the hash of that step's rarest transition so far.
    rarest: Option<(u32, u64)>,
    /// The rarest transitions of the uncommon steps before it.
    uncommon: Vec<u64>,
    /// Each action so far, with the number of uncommon transitions that it has followed.
    followed: Vec<(u64, usize)>,
}

/// Computes the features of steps.
#[derive(Debug)]
pub struct Transitions {
    pub trail: Trail,
    counts: Counts,
    /// The combinations of an action, a role and all relations in this execution.
    situations: Set<u64>,
    buffer: Vec<u64>,
}

/// How many executions have had each transition.
#[derive(Debug)]
struct Counts {
    /// The count, and the number of the last execution.
    entries: Map<u64, (u32, u32)>,
    /// The number of the current execution, among those with steps.
    execution: u32,
    comparisons: Vocabulary,
}

impl Transitions {
    pub fn new(nodes: u8) -> Transitions {
        Transitions {
            trail: Trail {
                nodes: vec![NodeTrail::default(); nodes.into()],
                found: Vec::new(),
            },
            counts: Counts {
                entries: Map::default(),
                execution: 1,
                comparisons: Vocabulary::new(COMPARISON_ALLOWANCE),
            },
            situations: Set::default(),
            buffer: Vec::new(),
        }
    }

    /// Starts an execution.
    pub fn begin(&mut self) {
        self.trail.nodes.fill(NodeTrail::default());
        self.trail.found.clear();
        self.begin_tail();
    }

    /// Counts the remaining steps as an execution of their own.
    pub fn begin_tail(&mut self) {
        let has_steps = !self.situations.is_empty();
        self.counts.execution = self.counts.execution.wrapping_add(has_steps.into());
        self.situations.clear();
    }

    /// Adds all that is known before a step. [`Transitions::end_step`] adds its effects.
    pub fn begin_step(&mut self, step: &Step<'_>, reader: &Reader) {
        let (node, action) = (step.node, step.action);
        let kind = mix(action, reader.group(Some(node)).role());
        let Trail { nodes, found } = &mut self.trail;
        let trail = &mut nodes[node.index()];
        trail.open = Some(kind);

        let mut add = |family, hash| {
            if self
                .counts
                .add(family, hash)
                .is_some_and(|it| it <= MAX_REPORTS)
            {
                found.push((Feature::new(family, hash), node));
            }
        };

        // Many steps repeat an earlier one's whole situation.
        if self.situations.insert(mix(kind, trail.situation)) {
            for relation in &trail.relations {
                add(Family::Context, mix(kind, *relation));
            }
        }

        let rarest = trail.rarest.take();
        trail.uncommon.extend(rarest.map(|(_, hash)| hash));
        for earlier in trail.newly_followed_by(action) {
            add(Family::Sequel, mix(*earlier, action));
        }

        self.add(Family::Basic, kind, node);
        self.compare(step, reader);
    }

    /// Adds only a step's comparisons.
    pub fn compare(&mut self, step: &Step<'_>, reader: &Reader) {
        let group = reader.group(Some(step.node));
        let kind = mix(step.action, group.role());

        let mut comparisons = std::mem::take(&mut self.buffer);
        comparisons.clear();
        group.comparisons(step, reader.group(None), &mut comparisons);

        for comparison in &comparisons {
            self.add(
                Family::Comparison,
                mix(kind ^ COMPARISON, *comparison),
                step.node,
            );
        }
        self.buffer = comparisons;
    }

    /// Adds the effects of a node's last step, unless that is done. The reader has read the `state` after it.
    pub fn end_step(&mut self, node: NodeId, reader: &Reader, state: Option<ModelState<'_>>) {
        let trail = &mut self.trail.nodes[node.index()];
        let open = trail.open.take();
        let Some(kind) = open.filter(|_| trail.version != reader.version) else {
            return;
        };
        trail.version = reader.version;

        let mut after = std::mem::take(&mut self.buffer);
        reader.relations(node, state, &mut after);
        reader.add_global_relations(&mut after);
        trail.situation = after.iter().fold(0, |sum, it| sum.wrapping_add(*it));

        // The relations keep their order, so the next one is usually the match.
        let before = std::mem::take(&mut trail.relations);
        let mut next = 0;
        for relation in &after {
            if before.get(next) == Some(relation) {
                next += 1;
            } else if before.contains(relation) {
                let skipped = before[next..].iter().position(|it| it == relation);
                next += skipped.map_or(0, |count| count + 1);
            } else {
                self.add(Family::Basic, mix(kind ^ EFFECT, *relation), node);
            }
        }

        self.trail.nodes[node.index()].relations = after;
        self.buffer = before;
    }

    /// Adds a transition that may have sequels.
    #[inline]
    fn add(&mut self, family: Family, hash: u64, node: NodeId) {
        let Some(count) = self.counts.add(family, hash) else {
            return;
        };

        // The archive goes on counting its features.
        if count <= MAX_REPORTS || family == Family::Basic {
            self.trail.found.push((Feature::new(family, hash), node));
        }

        let rarest = &mut self.trail.nodes[node.index()].rarest;
        if count < self.counts.execution / UNCOMMON && rarest.is_none_or(|it| count < it.0) {
            *rarest = Some((count, hash));
        }
    }
}

impl Counts {
    /// Returns the new count, unless the execution has had the transition before, or its source is muted.
    #[inline]
    fn add(&mut self, family: Family, hash: u64) -> Option<u32> {
        let Some((count, last)) = self.entries.get_mut(&hash) else {
            return self.add_first(family, hash);
        };
        if std::mem::replace(last, self.execution) == self.execution {
            return None;
        }
        *count = count.saturating_add(1);
        Some(*count)
    }

    #[cold]
    fn add_first(&mut self, family: Family, hash: u64) -> Option<u32> {
        // A message may have a new field in every execution.
        let is_muted =
            family == Family::Comparison && !self.comparisons.admits(hash, self.execution.into());
        if is_muted || self.entries.len() == MAX_FEATURES {
            return None;
        }

        self.entries.insert(hash, (1, self.execution));
        Some(1)
    }
}

impl NodeTrail {
    /// Returns the uncommon transitions since the node last took this action.
    fn newly_followed_by(&mut self, action: u64) -> &[u64] {
        let count = self.uncommon.len();
        let start = match self.followed.iter_mut().find(|(it, _)| *it == action) {
            Some((_, followed)) => std::mem::replace(followed, count),
            None => {
                self.followed.push((action, count));
                0
            }
        };
        &self.uncommon[start..]
    }
}
