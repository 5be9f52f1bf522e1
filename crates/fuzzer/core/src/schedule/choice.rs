//! Choices and their operands.

use std::ops::Range;

use super::configuration::Configuration;
use super::fault::Fault;
use super::rng::Rng;
use crate::node::{NodeId, NodeSet};

/// A choice operand that refers to a node.
///
/// In a cluster of `n` nodes, operand `x` refers to node `x mod n`. If the choice is impossible on
/// that node, [`NodeRef::resolve`] falls back to one where it is possible. A choice therefore stays
/// meaningful when the rest of the schedule changes, and is skipped only if it applies to no node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct NodeRef(pub u8);

/// A choice operand that refers to a link.
///
/// Both ends are taken modulo the cluster size. If the choice is not possible on this link,
/// [`LinkRef::resolve`] selects a link on which it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LinkRef {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
}

/// What happens to unsynced writes when a node crashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Unsynced {
    /// The writes are lost, as after a power failure.
    Lost,
    /// The writes reach the disk.
    Kept,
}

/// The operands of a call: see [`operation`](crate::operation).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Call {
    /// The call number. If it is 0, above [`Call::MAX_NUMBER`] or already in use, the first free
    /// number is assigned.
    pub number: u16,
    /// The operation's index, modulo the number of operations.
    pub operation: u16,
    /// The arguments that a schedule chooses. A list index or a node takes one byte, a reference to
    /// an earlier result two, and a request from a grammar all remaining bytes.
    pub arguments: [u8; Call::ARGUMENT_BYTES],
    /// How many times the call is made, from 1 to 8. Each repetition takes the first free number.
    pub count: u8,
}

impl Default for Call {
    /// Returns a single call to the first operation, with the first value of each argument.
    fn default() -> Call {
        Call {
            number: 0,
            operation: 0,
            arguments: [0; Call::ARGUMENT_BYTES],
            count: 1,
        }
    }
}

impl Call {
    /// The size of a call's arguments, in bytes.
    pub const ARGUMENT_BYTES: usize = 10;

    /// The highest call number, and thus the maximum number of calls in an execution.
    pub const MAX_NUMBER: u16 = (1 << 14) - 1;

    /// Returns a single call to the operation at this index, with the first value of each argument.
    pub fn of(operation: usize) -> Call {
        Call {
            operation: u16::try_from(operation).expect("`Operations::new` has a limit"),
            ..Call::default()
        }
    }

    /// Reads the argument in these bytes as a little-endian number.
    pub fn argument(self, bytes: &Range<usize>) -> u128 {
        let mut all = [0; 16];
        all[..bytes.len()].copy_from_slice(&self.arguments[bytes.clone()]);
        u128::from_le_bytes(all)
    }

    /// Stores an [argument](Call::argument), dropping the bits that do not fit.
    pub fn set_argument(&mut self, bytes: &Range<usize>, value: u128) {
        self.arguments[bytes.clone()].copy_from_slice(&value.to_le_bytes()[..bytes.len()]);
    }
}

/// One scheduling decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Choice {
    /// Delivers the next `count` messages on a link, oldest first.
    Deliver {
        /// The link.
        link: LinkRef,
        /// The number of messages, 1 to 8. If the link holds fewer messages, all of them are
        /// delivered.
        count: u8,
    },
    /// Lets two nodes take turns at receiving all of each other's waiting messages, until a turn finds none. Four
    /// turns open a TCP connection and answer a request. Its [kind](Choice::kind) is that of a delivery.
    Exchange {
        /// The link of the first turn. If it is empty, the exchange begins with the second turn. It never moves to
        /// other nodes, whose messages the rest of the schedule may need to wait.
        link: LinkRef,
        /// The maximum number of turns, 1 to 8.
        turns: u8,
    },
    /// Moves a message to the head of its link. If the link holds `length` messages, this is the
    /// message `1 + (depth - 1) mod (length - 1)` places behind the head.
    Reorder {
        /// The link. It must hold at least two messages.
        link: LinkRef,
        /// The distance from the head, 1 to 8.
        depth: u8,
    },
    /// Drops the next `count` messages on a link.
    Drop {
        /// The link.
        link: LinkRef,
        /// The number of messages, 1 to 8. If the link holds fewer messages, all of them are
        /// dropped.
        count: u8,
    },
    /// Appends a copy of a link's next message to the same link.
    Duplicate {
        /// The link.
        link: LinkRef,
    },
    /// Delivers a copy of a message that has left its link, as if the network had duplicated it earlier and
    /// held the copy back. Its [kind](Choice::kind) is therefore that of a duplicate.
    Redeliver {
        /// The link. It must not be cut, and its receiver must be running.
        link: LinkRef,
        /// Which message to copy, from 1 for the one that was delivered or lost last, to
        /// [`Choice::MAX_AGE`]. The age wraps around at the number of such messages.
        age: u8,
    },
    /// Fires a node's timer, such as its election timeout.
    Timeout {
        /// The node. It must be running.
        node: NodeRef,
    },
    /// Advances a node's clock by `count` ticks, in systems that use ticks. If the nodes read the
    /// simulated cluster's clock, it advances by 4^(`count` - 1) milliseconds.
    Tick {
        /// The node. It must be running.
        node: NodeRef,
        /// The number of ticks, 1 to 8. Unmodified servers also support [`Choice::INSTANT`].
        count: u8,
    },
    /// Crashes a node, which loses its in-memory state.
    Crash {
        /// The node. It must be running.
        node: NodeRef,
        /// What happens to its unsynced writes.
        unsynced: Unsynced,
    },
    /// Restarts a crashed node from its disk.
    Restart {
        /// The node. It must have crashed.
        node: NodeRef,
    },
    /// Partitions the network: links between the two sides hold their messages until the partition
    /// changes or heals. The choice is possible if both sides have nodes and the partition is new.
    Partition {
        /// The nodes on one side. All other nodes form the other side.
        side: NodeSet,
    },
    /// Heals the partition and clears any ongoing [faults](Choice::Fault). Skipped if there are
    /// neither.
    Heal,
    /// Makes a client call one of the target's [operations](crate::Profile::operations).
    Call {
        /// The node. It must be running and accept calls.
        node: NodeRef,
        /// The operation and its arguments.
        call: Call,
    },
    /// Injects one of the [faults](super::fault) that the target declares.
    Fault(Fault),
    /// Sets the varying options. Valid only as the first choice; by the time it is applied, the
    /// nodes have already started with these values.
    Configure(Configuration),
}

impl Choice {
    /// The maximum count, and the maximum depth of a reordering.
    pub const MAX_COUNT: u8 = 8;

    /// The number of earlier messages on each link that [`Choice::Redeliver`] can copy.
    pub const MAX_AGE: u8 = 64;

    /// The `tick 0` choice. In a server cluster, it delivers all messages, and any that they
    /// trigger, without advancing time.
    pub const INSTANT: Choice = Choice::Tick {
        node: NodeRef(0),
        count: 0,
    };

    /// Returns `count` calls to the first operation. Schedulers use this as a placeholder, and draw
    /// the real operations afterwards.
    pub fn calls(node: NodeRef, count: u8) -> Choice {
        let call = Call {
            count,
            ..Call::default()
        };
        Choice::Call { node, call }
    }

    /// Returns the partition that cuts off a single node.
    pub fn isolate(node: NodeId) -> Choice {
        Choice::Partition {
            side: NodeSet::from_iter([node]),
        }
    }

    /// Draws a choice with a random count, and a random node, link or partition.
    pub fn random(kind: ChoiceKind, rng: &mut Rng) -> Choice {
        let mut choice = Choice::from_parts(kind, rng.byte(), 0);

        if let Some(node) = choice.node_mut() {
            *node = NodeRef(rng.byte());
        } else if let Some(link) = choice.link_mut() {
            *link = LinkRef::random(rng);
        } else if let Choice::Partition { side } = &mut choice {
            side.0.fill_with(|| rng.byte());
        }
        choice
    }

    /// Creates a choice that acts on a node.
    ///
    /// The lower three bits of `small` are the count minus 1. A crash reads only the lowest bit, and
    /// a call takes its operation from the upper five. A fault gets only its node:
    /// [`FaultTable::draw`](super::fault::FaultTable::draw) draws the other operands. Choices that
    /// act on a link or a partition get a placeholder, so use [`Choice::random`] for those.
    #[inline]
    pub fn from_parts(kind: ChoiceKind, small: u8, node: u8) -> Choice {
        let link = LinkRef::ANY;
        let node = NodeRef(node);
        let count = (small & 7) + 1;

        match kind {
            ChoiceKind::Deliver => Choice::Deliver { link, count },
            ChoiceKind::Reorder => Choice::Reorder { link, depth: count },
            ChoiceKind::Drop => Choice::Drop { link, count },
            ChoiceKind::Duplicate => Choice::Duplicate { link },
            ChoiceKind::Timeout => Choice::Timeout { node },
            ChoiceKind::Tick => Choice::Tick { node, count },
            ChoiceKind::Crash => Choice::Crash {
                node,
                unsynced: [Unsynced::Lost, Unsynced::Kept][usize::from(small & 1)],
            },
            ChoiceKind::Restart => Choice::Restart { node },
            ChoiceKind::Partition => Choice::Partition {
                side: NodeSet::default(),
            },
            ChoiceKind::Heal => Choice::Heal,
            ChoiceKind::Configure => Choice::Configure(Configuration::default()),
            ChoiceKind::Call => Choice::Call {
                node,
                call: Call {
                    operation: (small >> 3).into(),
                    count,
                    ..Call::default()
                },
            },
            ChoiceKind::Fault(kind) => Choice::Fault(Fault {
                kind,
                node,
                number: 0,
                variant: 0,
                bytes: [0; Fault::BYTES],
            }),
        }
    }

    /// Clamps the count, depth or age to its range. A zero-length tick becomes [`Choice::INSTANT`].
    #[must_use]
    pub fn clamped(mut self) -> Choice {
        if let Choice::Tick { count: 0, .. } = self {
            return Choice::INSTANT;
        }
        if let Choice::Redeliver { age, .. } = &mut self {
            *age = (*age).clamp(1, Choice::MAX_AGE);
        }
        if let Some(count) = self.count_mut() {
            *count = (*count).clamp(1, Choice::MAX_COUNT);
        }
        self
    }

    /// Returns the count, depth or turns of the choice, if it has any.
    pub fn count_mut(&mut self) -> Option<&mut u8> {
        match self {
            Choice::Deliver { count, .. }
            | Choice::Exchange { turns: count, .. }
            | Choice::Reorder { depth: count, .. }
            | Choice::Drop { count, .. }
            | Choice::Tick { count, .. }
            | Choice::Call {
                call: Call { count, .. },
                ..
            } => Some(count),
            _ => None,
        }
    }

    /// Returns the link on which the choice acts, if any.
    pub fn link_mut(&mut self) -> Option<&mut LinkRef> {
        match self {
            Choice::Deliver { link, .. }
            | Choice::Exchange { link, .. }
            | Choice::Reorder { link, .. }
            | Choice::Drop { link, .. }
            | Choice::Duplicate { link }
            | Choice::Redeliver { link, .. } => Some(link),
            _ => None,
        }
    }

    /// Returns the node on which the choice acts, if any.
    pub fn node_mut(&mut self) -> Option<&mut NodeRef> {
        match self {
            Choice::Timeout { node }
            | Choice::Tick { node, .. }
            | Choice::Crash { node, .. }
            | Choice::Restart { node }
            | Choice::Fault(Fault { node, .. })
            | Choice::Call { node, .. } => Some(node),
            _ => None,
        }
    }

    /// Returns the kind of the choice.
    pub const fn kind(self) -> ChoiceKind {
        match self {
            Choice::Deliver { .. } | Choice::Exchange { .. } => ChoiceKind::Deliver,
            Choice::Reorder { .. } => ChoiceKind::Reorder,
            Choice::Drop { .. } => ChoiceKind::Drop,
            Choice::Duplicate { .. } | Choice::Redeliver { .. } => ChoiceKind::Duplicate,
            Choice::Timeout { .. } => ChoiceKind::Timeout,
            Choice::Tick { .. } => ChoiceKind::Tick,
            Choice::Crash { .. } => ChoiceKind::Crash,
            Choice::Restart { .. } => ChoiceKind::Restart,
            Choice::Partition { .. } => ChoiceKind::Partition,
            Choice::Heal => ChoiceKind::Heal,
            Choice::Call { .. } => ChoiceKind::Call,
            Choice::Fault(fault) => ChoiceKind::Fault(fault.kind),
            Choice::Configure(_) => ChoiceKind::Configure,
        }
    }
}

/// The kind of a [`Choice`], without its operands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum ChoiceKind {
    /// Delivers the next messages on a link.
    Deliver,
    /// Moves a message to the front of its link.
    Reorder,
    /// Drops the next messages on a link.
    Drop,
    /// Duplicates a message, or delivers an earlier one again.
    Duplicate,
    /// Fires a node's timer.
    Timeout,
    /// Advances a clock.
    Tick,
    /// Crashes a node.
    Crash,
    /// Restarts a crashed node from its disk.
    Restart,
    /// Partitions the network.
    Partition,
    /// Heals the partition and clears any ongoing faults.
    Heal,
    /// Makes a client call an operation.
    Call,
    /// Injects the fault at this index in the target's fault table.
    #[doc(hidden)]
    Fault(u8),
    /// Sets the varying options at the start of an execution.
    Configure,
}

impl ChoiceKind {
    /// The kinds that schedulers draw for all targets.
    #[doc(hidden)]
    pub const COMMON: [ChoiceKind; 11] = [
        ChoiceKind::Deliver,
        ChoiceKind::Reorder,
        ChoiceKind::Drop,
        ChoiceKind::Duplicate,
        ChoiceKind::Timeout,
        ChoiceKind::Tick,
        ChoiceKind::Crash,
        ChoiceKind::Restart,
        ChoiceKind::Partition,
        ChoiceKind::Heal,
        ChoiceKind::Call,
    ];

    /// Returns this kind's keyword in the text format. Fault keywords come from the [fault
    /// table](super::fault::FaultTable::word).
    pub const fn word(self) -> &'static str {
        match self {
            ChoiceKind::Deliver => "deliver",
            ChoiceKind::Reorder => "reorder",
            ChoiceKind::Drop => "drop",
            ChoiceKind::Duplicate => "duplicate",
            ChoiceKind::Timeout => "timeout",
            ChoiceKind::Tick => "tick",
            ChoiceKind::Crash => "crash",
            ChoiceKind::Restart => "restart",
            ChoiceKind::Partition => "partition",
            ChoiceKind::Heal => "heal",
            ChoiceKind::Call => "call",
            ChoiceKind::Fault(_) => "fault",
            ChoiceKind::Configure => "configure",
        }
    }
}

impl NodeRef {
    /// Creates an operand that names `node`.
    pub fn to(node: NodeId) -> NodeRef {
        NodeRef(node.0)
    }

    /// Resolves the operand to a node in a cluster of `nodes` nodes.
    ///
    /// This is the named node if `possible` accepts it. Otherwise, if `possible` accepts `k` nodes,
    /// it is the node at index `operand mod k` among them. If `possible` accepts no node, the
    /// result is `None`.
    pub fn resolve(self, nodes: u8, possible: impl Fn(NodeId) -> bool) -> Option<NodeId> {
        let named = NodeId(self.0.checked_rem(nodes)?);
        if possible(named) {
            return Some(named);
        }
        self.among(nodes, &possible)
    }

    // This is not generic, because each of a user's node types would get several copies.
    fn among(self, nodes: u8, possible: &dyn Fn(NodeId) -> bool) -> Option<NodeId> {
        // Two passes avoid an allocation for each choice.
        let candidates = || (0..nodes).map(NodeId).filter(|node| possible(*node));
        let index = usize::from(self.0).checked_rem(candidates().count())?;
        candidates().nth(index)
    }
}

impl LinkRef {
    /// An operand that resolves to the first link on which the choice is possible.
    pub const ANY: LinkRef = LinkRef::between(NodeId(0), NodeId(0));

    /// Creates an operand that names the link between two nodes.
    pub const fn between(from: NodeId, to: NodeId) -> LinkRef {
        LinkRef { from, to }
    }

    /// Returns the link in the opposite direction.
    #[must_use]
    pub const fn reversed(self) -> LinkRef {
        LinkRef::between(self.to, self.from)
    }

    /// Draws an operand that can name any link of any cluster.
    pub fn random(rng: &mut Rng) -> LinkRef {
        let [from, to, ..] = rng.bits().to_be_bytes();
        LinkRef::between(NodeId(from), NodeId(to))
    }

    /// Resolves the operand to a sender and receiver in a cluster of `nodes` nodes.
    ///
    /// This is the named link if `possible` accepts it. Otherwise, if `possible` accepts `k` links,
    /// it is the link at index `(16 * from + to) mod k` among them, ordered by sender and then by receiver.
    /// If `possible` accepts no link, the result is `None`. `possible` is never called with two
    /// equal nodes.
    pub fn resolve(
        self,
        nodes: u8,
        possible: impl Fn(NodeId, NodeId) -> bool,
    ) -> Option<(NodeId, NodeId)> {
        let from = NodeId(self.from.0.checked_rem(nodes)?);
        let to = NodeId(self.to.0.checked_rem(nodes)?);
        if from != to && possible(from, to) {
            return Some((from, to));
        }
        self.among(nodes, &possible)
    }

    fn among(
        self,
        nodes: u8,
        possible: &dyn Fn(NodeId, NodeId) -> bool,
    ) -> Option<(NodeId, NodeId)> {
        // Two passes avoid an allocation for each choice.
        let candidates = || links(nodes).filter(|(from, to)| possible(*from, *to));
        let index = (16 * self.from.index() + self.to.index()).checked_rem(candidates().count())?;
        candidates().nth(index)
    }
}

/// Lists all ordered pairs of distinct nodes.
fn links(nodes: u8) -> impl Iterator<Item = (NodeId, NodeId)> {
    let receivers = move |from: u8| {
        (0..nodes)
            .filter(move |to| *to != from)
            .map(move |to| (NodeId(from), NodeId(to)))
    };
    (0..nodes).flat_map(receivers)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::node::MAX_NODES;

    fn node(operand: u8, nodes: u8, possible: &[u8]) -> Option<u8> {
        NodeRef(operand)
            .resolve(nodes, |node| possible.contains(&node.0))
            .map(|node| node.0)
    }

    #[test]
    fn a_node_operand_means_the_named_node_if_possible() {
        assert_eq!(node(1, 3, &[0, 1, 2]), Some(1));
        assert_eq!(node(4, 3, &[0, 1, 2]), Some(1));
        assert_eq!(node(255, 3, &[0]), Some(0));
    }

    #[test]
    fn a_node_operand_falls_back_to_a_possible_node() {
        assert_eq!(node(1, 4, &[0, 2, 3]), Some(2));
        assert_eq!(node(5, 4, &[0, 2, 3]), Some(3));
        assert_eq!(node(9, 4, &[0, 2, 3]), Some(0));
        assert_eq!(node(1, 4, &[]), None);
        assert_eq!(node(1, 0, &[0]), None);
    }

    fn link(operand: u8, nodes: u8, possible: &[(u8, u8)]) -> Option<(u8, u8)> {
        let link = LinkRef::between(NodeId(operand >> 4), NodeId(operand & 15));
        let found = link.resolve(nodes, |from, to| possible.contains(&(from.0, to.0)));
        found.map(|(from, to)| (from.0, to.0))
    }

    #[test]
    fn a_link_operand_means_the_named_link_if_possible() {
        assert_eq!(link(0x12, 3, &[(0, 1), (1, 2)]), Some((1, 2)));
        assert_eq!(link(0x45, 3, &[(0, 1), (1, 2)]), Some((1, 2)));
    }

    #[test]
    fn a_link_operand_falls_back_to_a_possible_link() {
        let possible = [(0, 1), (1, 2), (2, 0)];
        assert_eq!(link(0x00, 3, &possible), Some((0, 1)));
        assert_eq!(link(0x10, 3, &possible), Some((1, 2)));
        assert_eq!(link(0x11, 3, &possible), Some((2, 0)));
        assert_eq!(link(0x12, 1, &[]), None);
        assert_eq!(link(0x12, 0, &possible), None);
    }

    #[test]
    fn random_choices_reach_every_link_and_separate_every_pair_in_the_largest_cluster() {
        let rng = &mut Rng::new(1);
        let pairs = BTreeSet::from_iter(links(MAX_NODES));

        let mut unused = pairs.clone();
        for _ in 0..60_000 {
            let link = LinkRef::random(rng).resolve(MAX_NODES, |_, _| true);
            unused.remove(&link.unwrap());
        }
        assert_eq!(unused, BTreeSet::new());

        let mut together = pairs;
        for _ in 0..30 {
            if let Choice::Partition { side } = Choice::random(ChoiceKind::Partition, rng) {
                together.retain(|(one, other)| !side.separates(*one, *other));
            }
        }
        assert_eq!(together, BTreeSet::new());
    }

    #[test]
    fn links_are_ordered_and_connect_distinct_nodes() {
        let all: Vec<_> = links(3).map(|(from, to)| (from.0, to.0)).collect();
        assert_eq!(all, [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)]);
    }
}
