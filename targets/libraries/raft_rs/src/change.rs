//! Membership changes.

use modelfuzz::{NodeId, Text, Value};
use raft::eraftpb::{
    ConfChange, ConfChangeSingle, ConfChangeTransition, ConfChangeType, ConfChangeV2,
};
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

/// What a membership change makes of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Removed,
    Voter,
    Learner,
}

impl Role {
    const ALL: [Role; 3] = [Role::Removed, Role::Voter, Role::Learner];

    fn change_type(self) -> ConfChangeType {
        match self {
            Role::Removed => ConfChangeType::RemoveNode,
            Role::Voter => ConfChangeType::AddNode,
            Role::Learner => ConfChangeType::AddLearnerNode,
        }
    }
}

/// A membership change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// A single-server change, in the crate's older format.
    Single { node: NodeId, role: Role },
    /// A multi-server change. An empty change ends a joint consensus.
    Several {
        /// The added nodes.
        joins: NodeSet,
        /// The nodes that cease to be members.
        leaves: NodeSet,
        /// What becomes of them.
        role: Role,
        /// The method for changing the members.
        transition: Transition,
    },
}

impl Change {
    /// The change that ends a joint consensus.
    pub const END: Change = Change::Several {
        joins: NodeSet(0),
        leaves: NodeSet(0),
        role: Role::Removed,
        transition: Transition::Auto,
    };

    /// Returns whether the change adds a member.
    pub fn adds(self) -> bool {
        match self {
            Change::Single { role, .. } => role == Role::Voter,
            Change::Several { joins, .. } => joins != NodeSet(0),
        }
    }

    /// Returns whether the change turns a node into a learner.
    pub fn adds_learner(self) -> bool {
        let (Change::Single { role, .. } | Change::Several { role, .. }) = self;
        role == Role::Learner
    }

    /// Lists the nodes that the change affects, with their new roles.
    fn roles(self) -> Vec<(u64, Role)> {
        match self {
            Change::Single { node, role } => vec![(raft_id(node), role)],
            Change::Several {
                joins,
                leaves,
                role,
                ..
            } => {
                let joining = joins.ids().map(|id| (id, Role::Voter));
                joining.chain(leaves.ids().map(|id| (id, role))).collect()
            }
        }
    }

    fn transition(self) -> Transition {
        match self {
            Change::Single { .. } => Transition::Auto,
            Change::Several { transition, .. } => transition,
        }
    }

    /// Returns the node and its new role, if the change affects one node and needs no joint consensus.
    pub fn of_one(self) -> Option<(NodeId, Role)> {
        match (&self.roles()[..], self.transition()) {
            ([(id, role)], Transition::Auto) => Some((node(*id), *role)),
            _ => None,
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
        let mut fields = match self.of_one() {
            Some((node, _)) => vec![
                ("node", Value::Node(node)),
                ("adds", Value::Bool(self.adds())),
            ],
            None => Vec::from(self.halves()),
        };
        if self.adds_learner() {
            fields.push(("learns", Value::Bool(true)));
        }

        fields
            .into_iter()
            .map(|(name, value)| (Text::Borrowed(name), value))
            .collect()
    }

    /// Returns the change in the crate's older format, if it has this format.
    pub fn old_form(self) -> Option<ConfChange> {
        match self {
            Change::Single { node, role } => Some(ConfChange {
                change_type: role.change_type(),
                node_id: raft_id(node),
                ..ConfChange::default()
            }),
            Change::Several { .. } => None,
        }
    }

    /// Returns the change in the crate's current format.
    pub fn conf_change(self) -> ConfChangeV2 {
        let transition = match self.transition() {
            Transition::Auto => ConfChangeTransition::Auto,
            Transition::Implicit => ConfChangeTransition::Implicit,
            Transition::Explicit => ConfChangeTransition::Explicit,
        };

        let mut change = ConfChangeV2 {
            transition,
            ..ConfChangeV2::default()
        };
        for (node_id, role) in self.roles() {
            change.changes.push(ConfChangeSingle {
                change_type: role.change_type(),
                node_id,
                ..ConfChangeSingle::default()
            });
        }
        change
    }

    /// Encodes the client's value and the change. The crate stores these bytes with its own change.
    /// The leader's own changes have no such bytes.
    pub fn context(self, value: u64) -> Vec<u8> {
        let change = match self {
            Change::END if value == 0 => return Vec::new(),
            Change::Single { node, role } => vec![node.0, role as u8],
            Change::Several {
                joins,
                leaves,
                role,
                transition,
            } => vec![joins.0, leaves.0, role as u8, number(transition)],
        };
        [value.to_le_bytes().as_slice(), &change].concat()
    }

    /// Decodes the bytes of [`Change::context`] that follow the client's value. Their number shows
    /// the kind of change. `None` stands for the leader's own change.
    pub fn of_context(bytes: Option<&[u8]>) -> Change {
        match bytes {
            Some(&[node, role]) => Change::Single {
                node: NodeId(node),
                role: Role::ALL[usize::from(role)],
            },
            Some(&[joins, leaves, role, how]) => {
                let transition = match how {
                    0 => Transition::Auto,
                    1 => Transition::Implicit,
                    2 => Transition::Explicit,
                    _ => unreachable!("`context` encodes only three transitions"),
                };
                Change::Several {
                    joins: NodeSet(joins),
                    leaves: NodeSet(leaves),
                    role: Role::ALL[usize::from(role)],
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encoded_changes_can_be_decoded() {
        let joins = NodeSet::of([NodeId(4)].into_iter());
        let leaves = NodeSet::of([NodeId(0), NodeId(1)].into_iter());

        for transition in [Transition::Auto, Transition::Implicit, Transition::Explicit] {
            let change = Change::Several {
                joins,
                leaves,
                role: Role::Learner,
                transition,
            };
            assert_eq!(Change::of_context(change.context(7).get(8..)), change);
        }

        let single = Change::Single {
            node: NodeId(2),
            role: Role::Voter,
        };
        assert_eq!(Change::of_context(single.context(7).get(8..)), single);

        assert_eq!(
            Change::of_context(Change::END.context(7).get(8..)),
            Change::END
        );
        assert!(Change::END.context(0).is_empty());
    }
}
