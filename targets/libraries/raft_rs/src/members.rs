//! The members and learners that a node uses.

use modelfuzz::NodeId;
use raft::eraftpb::ConfState;
use raft::{Raft, Storage};
use raft_spec::Transition;

use crate::change::{Change, NodeSet, Role};
use crate::message::node;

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
    pub learners: Vec<u64>,
    /// The old members that become learners when the joint consensus ends.
    pub next_learners: Vec<u64>,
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
            learners: sorted(&state.learners),
            next_learners: sorted(&state.learners_next),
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

    /// Returns whether a node is a member or a learner.
    pub fn is_replica(&self, id: u64) -> bool {
        self.contains(id) || self.learners.contains(&id)
    }

    /// Iterates over the present and the next learners.
    pub fn all_learners(&self) -> impl Iterator<Item = u64> {
        self.learners.iter().chain(&self.next_learners).copied()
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
        let mut state = ConfState::from((self.voters.clone(), self.learners.clone()));
        state.learners_next = self.next_learners.clone();
        state.voters_outgoing = self.outgoing.clone();
        state.auto_leave = self.auto;
        state
    }

    /// Returns whether there is a joint consensus.
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Returns the change from these members to others, or the change that ends a joint consensus.
    /// The members that leave get `role`. The result is `None` if nothing changes.
    pub fn to(&self, wanted: &[NodeId], role: Role, transition: Transition) -> Option<Change> {
        if self.is_joint() {
            return Some(Change::END);
        }

        let old = Vec::from_iter(self.voters.iter().copied().map(node));
        let joins = NodeSet::of(wanted.iter().copied().filter(|node| !old.contains(node)));
        let leaves = NodeSet::of(old.iter().copied().filter(|node| !wanted.contains(node)));

        let has_leavers = leaves != NodeSet::default();
        (has_leavers || joins != NodeSet::default()).then_some(Change::Several {
            joins,
            leaves,
            role: if has_leavers { role } else { Role::Removed },
            transition,
        })
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz::Value;

    use super::*;
    use crate::message::nodes;

    #[test]
    fn a_change_is_computed_from_old_and_new_members() {
        let members = Members {
            voters: vec![1, 2, 4],
            ..Members::default()
        };
        let change = members
            .to(&[NodeId(0), NodeId(2)], Role::Removed, Transition::Explicit)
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
            members.to(
                &[NodeId(3), NodeId(0), NodeId(1)],
                Role::Removed,
                Transition::Auto
            ),
            None
        );

        let one = members
            .to(&[NodeId(0), NodeId(1)], Role::Removed, Transition::Auto)
            .unwrap();
        assert_eq!(
            (one.of_one(), one.conf_change().enter_joint()),
            (Some((NodeId(3), Role::Removed)), None)
        );
    }

    #[test]
    fn the_next_change_ends_a_joint_consensus() {
        let joint = Members {
            voters: vec![1, 2],
            outgoing: vec![2, 3],
            auto: true,
            learners: vec![4],
            next_learners: vec![3],
        };
        let end = joint
            .to(&[NodeId(0)], Role::Removed, Transition::Implicit)
            .unwrap();
        assert!(end == Change::END && end.conf_change().leave_joint() && !end.adds());
        assert_eq!(Members::of(&joint.conf_state()), joint);
    }
}
