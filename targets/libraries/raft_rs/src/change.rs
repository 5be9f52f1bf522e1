//! Members and membership changes.

use modelfuzz::{NodeId, Text, Value};
use raft::eraftpb::{
    ConfChange, ConfChangeSingle, ConfChangeTransition, ConfChangeType, ConfChangeV2, ConfState,
};
use raft::{Raft, Storage};
use raft_spec::Transition;

use crate::message::{node, nodes, raft_id};

/// A set of nodes among the first eight. The lowest bit is the first node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeSet(u8);

impl NodeSet {
    pub fn of(nodes: impl Iterator<Item = NodeId>) -> NodeSet {
        NodeSet(nodes.fold(0, |bits, node| bits | (1 << node.0)))
    }

    /// Iterates over the numbers that the crate uses for these nodes.
    pub fn ids(self) -> impl Iterator<Item = u64> {
        (0..8)
            .filter(move |index| self.0 >> index & 1 == 1)
            .map(|index| raft_id(NodeId(index)))
    }

    fn value(self) -> Value {
        nodes(self.ids())
    }
}

/// A membership change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// A single-server change, in the crate's older format.
    Single {
        node: NodeId,
        /// Whether the node is added or removed.
        adds: bool,
    },
    /// A multi-server change. An empty change ends a joint consensus.
    Several {
        /// The added nodes.
        joins: NodeSet,
        /// The removed nodes.
        leaves: NodeSet,
        /// The method for changing the members.
        transition: Transition,
    },
}

impl Change {
    /// The change that ends a joint consensus.
    pub const END: Change = Change::Several {
        joins: NodeSet(0),
        leaves: NodeSet(0),
        transition: Transition::Auto,
    };

    /// Returns whether the change adds a member.
    pub fn adds(self) -> bool {
        match self {
            Change::Single { adds, .. } => adds,
            Change::Several { joins, .. } => joins != NodeSet(0),
        }
    }

    /// Returns the node and whether it is added, if the change affects one node and needs no joint
    /// consensus.
    pub fn of_one(self) -> Option<(NodeId, bool)> {
        match self {
            Change::Single { node, adds } => Some((node, adds)),
            Change::Several {
                joins,
                leaves,
                transition: Transition::Auto,
            } => {
                if joins.0.count_ones() + leaves.0.count_ones() != 1 {
                    return None;
                }

                let id = joins.ids().chain(leaves.ids()).next()?;
                Some((node(id), self.adds()))
            }
            Change::Several { .. } => None,
        }
    }

    /// Returns whether the leader ends the joint consensus by itself.
    fn auto(self) -> bool {
        match self {
            Change::END => false,
            Change::Several { transition, .. } => transition != Transition::Explicit,
            Change::Single { .. } => true,
        }
    }

    /// Returns the added nodes, the removed nodes and [`Change::auto`] in the spec's
    /// representation.
    pub fn halves(self) -> [(&'static str, Value); 3] {
        let (joins, leaves) = match self {
            Change::Single { .. } => (NodeSet(0), NodeSet(0)),
            Change::Several { joins, leaves, .. } => (joins, leaves),
        };

        [
            ("joins", joins.value()),
            ("leaves", leaves.value()),
            ("auto", Value::Bool(self.auto())),
        ]
    }

    /// Returns the fields of an entry that describe the change in the spec.
    pub fn fields(self) -> Vec<(Text, Value)> {
        let fields = match self.of_one() {
            Some((node, adds)) => vec![("node", Value::Node(node)), ("adds", Value::Bool(adds))],
            None => Vec::from(self.halves()),
        };

        fields
            .into_iter()
            .map(|(name, value)| (Text::Borrowed(name), value))
            .collect()
    }

    /// Returns the change in the crate's older format, if it has this format.
    pub fn old_form(self) -> Option<ConfChange> {
        match self {
            Change::Single { node, adds } => Some(ConfChange {
                change_type: kind(adds),
                node_id: raft_id(node),
                ..ConfChange::default()
            }),
            Change::Several { .. } => None,
        }
    }

    /// Returns the change in the crate's current format.
    pub fn conf_change(self) -> ConfChangeV2 {
        let (joins, leaves, transition) = match self {
            Change::Single { node, adds: true } => (
                NodeSet::of([node].into_iter()),
                NodeSet(0),
                Transition::Auto,
            ),
            Change::Single { node, adds: false } => (
                NodeSet(0),
                NodeSet::of([node].into_iter()),
                Transition::Auto,
            ),
            Change::Several {
                joins,
                leaves,
                transition,
            } => (joins, leaves, transition),
        };
        let transition = match transition {
            Transition::Auto => ConfChangeTransition::Auto,
            Transition::Implicit => ConfChangeTransition::Implicit,
            Transition::Explicit => ConfChangeTransition::Explicit,
        };

        let mut change = ConfChangeV2 {
            transition,
            ..ConfChangeV2::default()
        };
        for (nodes, adds) in [(joins, true), (leaves, false)] {
            for node_id in nodes.ids() {
                change.changes.push(ConfChangeSingle {
                    change_type: kind(adds),
                    node_id,
                    ..ConfChangeSingle::default()
                });
            }
        }
        change
    }

    /// Encodes the client's value and the change. The crate stores these bytes with its own change.
    /// The leader's own changes have no such bytes.
    pub fn context(self, value: u64) -> Vec<u8> {
        let change = match self {
            Change::END if value == 0 => return Vec::new(),
            Change::Single { node, adds } => vec![node.0, u8::from(adds)],
            Change::Several {
                joins,
                leaves,
                transition,
            } => vec![joins.0, leaves.0, number(transition)],
        };
        [value.to_le_bytes().as_slice(), &change].concat()
    }

    /// Decodes the bytes of [`Change::context`] that follow the client's value. Their number shows
    /// the kind of change. `None` stands for the leader's own change.
    pub fn of_context(bytes: Option<&[u8]>) -> Change {
        match bytes {
            Some(&[node, adds]) => Change::Single {
                node: NodeId(node),
                adds: adds != 0,
            },
            Some(&[joins, leaves, how]) => {
                let transition = match how {
                    0 => Transition::Auto,
                    1 => Transition::Implicit,
                    2 => Transition::Explicit,
                    _ => unreachable!("`context` encodes only three transitions"),
                };
                Change::Several {
                    joins: NodeSet(joins),
                    leaves: NodeSet(leaves),
                    transition,
                }
            }
            None => Change::END,
            Some(bytes) => unreachable!("`context` does not return {bytes:?}"),
        }
    }
}

fn number(transition: Transition) -> u8 {
    match transition {
        Transition::Auto => 0,
        Transition::Implicit => 1,
        Transition::Explicit => 2,
    }
}

fn kind(adds: bool) -> ConfChangeType {
    if adds {
        ConfChangeType::AddNode
    } else {
        ConfChangeType::RemoveNode
    }
}

/// The members. In joint consensus, a quorum needs a majority of the new members and a majority of
/// the old members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Members {
    /// The new members, by the crate's numbers.
    pub voters: Vec<u64>,
    /// The old members during joint consensus, otherwise empty.
    pub outgoing: Vec<u64>,
    /// Whether the leader ends the joint consensus by itself.
    pub auto: bool,
}

impl Members {
    /// Converts the members from the crate's type.
    pub fn of(state: &ConfState) -> Members {
        let sorted = |ids: &[u64]| {
            let mut ids = ids.to_vec();
            ids.sort_unstable();
            ids
        };

        Members {
            voters: sorted(&state.voters),
            outgoing: sorted(&state.voters_outgoing),
            auto: state.auto_leave,
        }
    }

    /// Returns the members that a node uses now.
    pub fn used_by(raft: &Raft<impl Storage>) -> Members {
        Members::of(&raft.prs().conf().to_conf_state())
    }

    /// Returns whether a node is in one of the halves.
    pub fn contains(&self, id: u64) -> bool {
        self.voters.contains(&id) || self.outgoing.contains(&id)
    }

    /// Returns whether `ids` contain a majority of each half.
    pub fn is_quorum(&self, ids: &[u64]) -> bool {
        [&self.voters, &self.outgoing].into_iter().all(|half| {
            let count = half.iter().filter(|id| ids.contains(id)).count();
            half.is_empty() || 2 * count > half.len()
        })
    }

    /// Converts the members to the crate's type.
    pub fn conf_state(&self) -> ConfState {
        let mut state = ConfState::from((self.voters.clone(), Vec::new()));
        state.voters_outgoing = self.outgoing.clone();
        state.auto_leave = self.auto;
        state
    }

    /// Returns whether there is a joint consensus.
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Returns the change from these members to others, or the change that ends a joint consensus.
    /// The result is `None` if nothing changes.
    pub fn to(&self, wanted: &[NodeId], transition: Transition) -> Option<Change> {
        if self.is_joint() {
            return Some(Change::END);
        }

        let old = NodeSet::of(self.voters.iter().copied().map(node));
        let new = NodeSet::of(wanted.iter().copied());
        if old == new {
            return None;
        }

        Some(Change::Several {
            joins: NodeSet(new.0 & !old.0),
            leaves: NodeSet(old.0 & !new.0),
            transition,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_computed_from_old_and_new_members() {
        let members = Members {
            voters: vec![1, 2, 4],
            ..Members::default()
        };
        let change = members
            .to(&[NodeId(0), NodeId(2)], Transition::Explicit)
            .unwrap();
        assert_eq!(
            change.halves().map(|(_, value)| value),
            [
                nodes([3].into_iter()),
                nodes([2, 4].into_iter()),
                Value::Bool(false)
            ]
        );
        assert_eq!(
            (change.of_one(), change.conf_change().enter_joint()),
            (None, Some(false))
        );

        assert_eq!(
            members.to(&[NodeId(3), NodeId(0), NodeId(1)], Transition::Auto),
            None
        );

        let one = members
            .to(&[NodeId(0), NodeId(1)], Transition::Auto)
            .unwrap();
        assert_eq!(
            (one.of_one(), one.conf_change().enter_joint()),
            (Some((NodeId(3), false)), None)
        );
    }

    #[test]
    fn the_next_change_ends_a_joint_consensus() {
        let joint = Members {
            voters: vec![1, 2],
            outgoing: vec![2, 3],
            auto: true,
        };
        let end = joint.to(&[NodeId(0)], Transition::Implicit).unwrap();
        assert!(end == Change::END && end.conf_change().leave_joint() && !end.auto());
        assert_eq!(Members::of(&joint.conf_state()), joint);
    }

    #[test]
    fn encoded_changes_can_be_decoded() {
        let joins = NodeSet::of([NodeId(4)].into_iter());
        let leaves = NodeSet::of([NodeId(0), NodeId(1)].into_iter());

        for transition in [Transition::Auto, Transition::Implicit, Transition::Explicit] {
            let change = Change::Several {
                joins,
                leaves,
                transition,
            };
            assert_eq!(Change::of_context(change.context(7).get(8..)), change);
        }

        let single = Change::Single {
            node: NodeId(2),
            adds: true,
        };
        assert_eq!(Change::of_context(single.context(7).get(8..)), single);

        assert_eq!(
            Change::of_context(Change::END.context(7).get(8..)),
            Change::END
        );
        assert!(Change::END.context(0).is_empty());
    }
}
