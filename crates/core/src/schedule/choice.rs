//! Choices and their operands.

use super::configuration::Configuration;
use super::fault::Fault;
use crate::node::NodeId;

/// The operand of a choice that names a node.
///
/// In a cluster of `n` nodes, the operand `x` names node `x mod n`. If the choice is not possible
/// for this node, [`NodeRef::resolve`] selects one of the nodes for which the choice is possible.
/// So a choice keeps its meaning when other choices of the schedule change, and it is skipped only
/// if no node can do it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct NodeRef(pub u8);

/// The operand of a choice that names a link.
///
/// The upper four bits name the sender and the lower four bits name the receiver, both modulo the
/// number of nodes. If the choice is not possible for this link, [`LinkRef::resolve`] selects one
/// of the links for which the choice is possible.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LinkRef(pub u8);

/// The fate of writes that are not synced when a node crashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Unsynced {
    /// The writes are lost, as after a power failure.
    Lost,
    /// The writes reach the disk.
    Kept,
}

/// The operands of a call: see [`operation`](crate::operation).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Call {
    /// The number of the call. If it is 0 or already used, the call gets the first free number.
    pub number: u8,
    /// The position of the operation, modulo the number of operations.
    pub operation: u8,
    /// One byte for each argument that is not fresh: a position in a list, a node, or the number of
    /// an earlier call. If an argument has neighbours, the last byte has the
    /// [distances](Call::distance) instead.
    pub arguments: [u8; Call::MAX_ARGUMENTS],
}

impl Call {
    /// The maximum number of arguments that a schedule chooses for a call.
    pub const MAX_ARGUMENTS: usize = 4;

    /// Returns the number that is added to the argument with this index: -1, 0 or 1. The argument
    /// must [have neighbours](crate::operation::Domain::near_result).
    pub fn distance(self, index: usize) -> i8 {
        match self.arguments[Call::MAX_ARGUMENTS - 1] >> (2 * index) & 0b11 {
            0b01 => 1,
            0b11 => -1,
            _ => 0,
        }
    }

    /// Replaces the [distance](Call::distance) of the argument with this index.
    pub fn set_distance(&mut self, index: usize, distance: i8) {
        let byte = &mut self.arguments[Call::MAX_ARGUMENTS - 1];
        *byte &= !(0b11 << (2 * index));
        *byte |= (distance.cast_unsigned() & 0b11) << (2 * index);
    }
}

/// One scheduling decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Choice {
    /// Delivers the next `count` messages of a link, oldest first.
    Deliver {
        /// The link.
        link: LinkRef,
        /// The number of messages, 1 to 8. If the link holds fewer messages, all of them are
        /// delivered.
        count: u8,
    },
    /// Moves a message to the head of its link. If the link holds `length` messages, this is the
    /// message `1 + (depth - 1) mod (length - 1)` places behind the head.
    Reorder {
        /// The link. It must hold at least two messages.
        link: LinkRef,
        /// The distance from the head, 1 to 8.
        depth: u8,
    },
    /// Drops the next `count` messages of a link.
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
    /// Fires a node's timer. The node then acts as if it had waited long enough, for example to
    /// start an election.
    Timeout {
        /// The node. It must be running.
        node: NodeRef,
    },
    /// Advances a node's clock by `count` ticks. Only some systems have ticks. If nodes read the
    /// clock of the simulated cluster, this clock advances by 4^(`count` - 1) milliseconds.
    Tick {
        /// The node. It must be running.
        node: NodeRef,
        /// The number of ticks, 1 to 8. Unmodified servers also support [`Choice::INSTANT`].
        count: u8,
    },
    /// Calls the predefined operation [`write`](crate::operation::Operation::write) `count` times.
    Write {
        /// The node. It must be running and accept writes.
        node: NodeRef,
        /// The number of writes, 1 to 8.
        count: u8,
    },
    /// Calls the predefined operation [`read`](crate::operation::Operation::read).
    Read {
        /// The node. It must be running and accept reads.
        node: NodeRef,
    },
    /// Crashes a node, which loses everything in its memory.
    Crash {
        /// The node. It must be running.
        node: NodeRef,
        /// The fate of the writes that are not synced.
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
        /// The sides: bit `i mod 8` is the side of node `i`.
        sides: u8,
    },
    /// Heals the partition, and ends the [faults](Choice::Fault) that last. The choice is possible
    /// if there is something to end.
    Heal,
    /// Lets a client call one of the [operations](crate::Profile::operations) of the target.
    Call {
        /// The node. It must be running and accept calls.
        node: NodeRef,
        /// The operation and its arguments.
        call: Call,
    },
    /// Causes one of the [faults](super::fault) that the target declares.
    Fault(Fault),
    /// Gives values to the options that the schedule chooses. The choice is possible only as the
    /// first choice, and the nodes have already started with these values.
    Configure(Configuration),
}

impl Choice {
    /// The maximum count, and the maximum depth of a reordering.
    pub const MAX_COUNT: u8 = 8;

    /// The choice `tick 0`. In a cluster of servers, all messages arrive, and so do the messages
    /// that they cause. No time passes.
    pub const INSTANT: Choice = Choice::Tick {
        node: NodeRef(0),
        count: 0,
    };

    /// Creates a choice from its kind, a small number, and the operand.
    ///
    /// The lower three bits of `small` are the count minus 1. A crash reads only the lowest bit. A
    /// call gets the first value of each argument. A fault gets only its node, and
    /// [`FaultTable::draw`](super::fault::FaultTable::draw) draws the other operands.
    #[inline]
    pub fn from_parts(kind: ChoiceKind, small: u8, operand: u8) -> Choice {
        let link = LinkRef(operand);
        let node = NodeRef(operand);
        let count = (small & 7) + 1;

        match kind {
            ChoiceKind::Deliver => Choice::Deliver { link, count },
            ChoiceKind::Reorder => Choice::Reorder { link, depth: count },
            ChoiceKind::Drop => Choice::Drop { link, count },
            ChoiceKind::Duplicate => Choice::Duplicate { link },
            ChoiceKind::Timeout => Choice::Timeout { node },
            ChoiceKind::Tick => Choice::Tick { node, count },
            ChoiceKind::Write => Choice::Write { node, count },
            ChoiceKind::Read => Choice::Read { node },
            ChoiceKind::Crash => Choice::Crash {
                node,
                unsynced: [Unsynced::Lost, Unsynced::Kept][usize::from(small & 1)],
            },
            ChoiceKind::Restart => Choice::Restart { node },
            ChoiceKind::Partition => Choice::Partition { sides: operand },
            ChoiceKind::Heal => Choice::Heal,
            ChoiceKind::Configure => Choice::Configure(Configuration::default()),
            ChoiceKind::Call => Choice::Call {
                node,
                call: Call {
                    operation: small,
                    ..Call::default()
                },
            },
            ChoiceKind::Fault(kind) => Choice::Fault(Fault {
                kind,
                node,
                number: 0,
                variant: 0,
            }),
        }
    }

    /// Limits the count or depth of the choice to the range from 1 to [`Choice::MAX_COUNT`]. A tick
    /// without a length becomes [`Choice::INSTANT`].
    #[must_use]
    pub fn clamped(mut self) -> Choice {
        if let Choice::Tick { count: 0, .. } = self {
            return Choice::INSTANT;
        }
        if let Some(count) = self.count_mut() {
            *count = (*count).clamp(1, Choice::MAX_COUNT);
        }
        self
    }

    /// Returns the count or depth of the choice, if it has one.
    pub fn count_mut(&mut self) -> Option<&mut u8> {
        match self {
            Choice::Deliver { count, .. }
            | Choice::Reorder { depth: count, .. }
            | Choice::Drop { count, .. }
            | Choice::Tick { count, .. }
            | Choice::Write { count, .. } => Some(count),
            _ => None,
        }
    }

    /// Returns the byte that names a link, a node or the sides of a partition, if the choice has
    /// one.
    pub fn operand_mut(&mut self) -> Option<&mut u8> {
        match self {
            Choice::Deliver { link, .. }
            | Choice::Reorder { link, .. }
            | Choice::Drop { link, .. }
            | Choice::Duplicate { link } => Some(&mut link.0),
            Choice::Timeout { node }
            | Choice::Tick { node, .. }
            | Choice::Write { node, .. }
            | Choice::Read { node }
            | Choice::Crash { node, .. }
            | Choice::Restart { node }
            | Choice::Fault(Fault { node, .. })
            | Choice::Call { node, .. } => Some(&mut node.0),
            Choice::Partition { sides } => Some(sides),
            Choice::Heal | Choice::Configure(_) => None,
        }
    }

    /// Returns the kind of the choice.
    pub const fn kind(self) -> ChoiceKind {
        match self {
            Choice::Deliver { .. } => ChoiceKind::Deliver,
            Choice::Reorder { .. } => ChoiceKind::Reorder,
            Choice::Drop { .. } => ChoiceKind::Drop,
            Choice::Duplicate { .. } => ChoiceKind::Duplicate,
            Choice::Timeout { .. } => ChoiceKind::Timeout,
            Choice::Tick { .. } => ChoiceKind::Tick,
            Choice::Write { .. } => ChoiceKind::Write,
            Choice::Read { .. } => ChoiceKind::Read,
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
    /// [`Choice::Deliver`]
    Deliver,
    /// [`Choice::Reorder`]
    Reorder,
    /// [`Choice::Drop`]
    Drop,
    /// [`Choice::Duplicate`]
    Duplicate,
    /// [`Choice::Timeout`]
    Timeout,
    /// [`Choice::Tick`]
    Tick,
    /// [`Choice::Write`]
    Write,
    /// [`Choice::Read`]
    Read,
    /// [`Choice::Crash`]
    Crash,
    /// [`Choice::Restart`]
    Restart,
    /// [`Choice::Partition`]
    Partition,
    /// [`Choice::Heal`]
    Heal,
    /// [`Choice::Call`]
    Call,
    /// [`Choice::Fault`], with the position of the fault in the table of the target.
    #[doc(hidden)]
    Fault(u8),
    /// [`Choice::Configure`]
    Configure,
}

impl ChoiceKind {
    /// The kinds that schedulers draw for all targets, in the order of their codes in the byte format.
    #[doc(hidden)]
    pub const COMMON: [ChoiceKind; 13] = [
        ChoiceKind::Deliver,
        ChoiceKind::Reorder,
        ChoiceKind::Drop,
        ChoiceKind::Duplicate,
        ChoiceKind::Timeout,
        ChoiceKind::Tick,
        ChoiceKind::Write,
        ChoiceKind::Read,
        ChoiceKind::Crash,
        ChoiceKind::Restart,
        ChoiceKind::Partition,
        ChoiceKind::Heal,
        ChoiceKind::Call,
    ];

    /// Returns the word for this kind in the text format. The words of faults are in their
    /// [table](super::fault::FaultTable::word).
    pub const fn word(self) -> &'static str {
        match self {
            ChoiceKind::Deliver => "deliver",
            ChoiceKind::Reorder => "reorder",
            ChoiceKind::Drop => "drop",
            ChoiceKind::Duplicate => "duplicate",
            ChoiceKind::Timeout => "timeout",
            ChoiceKind::Tick => "tick",
            ChoiceKind::Write => "write",
            ChoiceKind::Read => "read",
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

    /// Returns the node on which a choice with this operand acts, in a cluster of `nodes` nodes.
    ///
    /// This is the named node if `possible` accepts it. Otherwise, if `possible` accepts `k` nodes,
    /// it is the node at index `operand mod k` among them. If `possible` accepts no node, the
    /// result is `None`.
    pub fn resolve(self, nodes: u8, possible: impl Fn(NodeId) -> bool) -> Option<NodeId> {
        let named = NodeId(self.0.checked_rem(nodes)?);
        if possible(named) {
            return Some(named);
        }

        // Two passes avoid an allocation for each choice.
        let candidates = || (0..nodes).map(NodeId).filter(|node| possible(*node));
        let index = usize::from(self.0).checked_rem(candidates().count())?;
        candidates().nth(index)
    }
}

impl LinkRef {
    /// Creates an operand that names the link between two nodes, which must be among the first
    /// sixteen.
    pub fn between(from: NodeId, to: NodeId) -> LinkRef {
        LinkRef((from.0 & 15) << 4 | (to.0 & 15))
    }

    /// Returns the sender and receiver of the link on which a choice with this operand acts, in a
    /// cluster of `nodes` nodes.
    ///
    /// This is the named link if `possible` accepts it. Otherwise, if `possible` accepts `k` links,
    /// it is the link at index `operand mod k` among them, ordered by sender and then by receiver.
    /// If `possible` accepts no link, the result is `None`. `possible` is never called with two
    /// equal nodes.
    pub fn resolve(
        self,
        nodes: u8,
        possible: impl Fn(NodeId, NodeId) -> bool,
    ) -> Option<(NodeId, NodeId)> {
        let from = NodeId((self.0 >> 4).checked_rem(nodes)?);
        let to = NodeId((self.0 & 15).checked_rem(nodes)?);
        if from != to && possible(from, to) {
            return Some((from, to));
        }

        // Two passes avoid an allocation for each choice.
        let candidates = || links(nodes).filter(|(from, to)| possible(*from, *to));
        let index = usize::from(self.0).checked_rem(candidates().count())?;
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
    use super::*;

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
        let found = LinkRef(operand).resolve(nodes, |from, to| possible.contains(&(from.0, to.0)));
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
    fn links_are_ordered_and_connect_distinct_nodes() {
        let all: Vec<_> = links(3).map(|(from, to)| (from.0, to.0)).collect();
        assert_eq!(all, [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)]);
    }
}
