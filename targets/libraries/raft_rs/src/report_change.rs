//! The events about membership changes.

use modelfuzz::{Event, NodeId, Value};
use raft::StateRole;
use raft_spec::Part;

use crate::change::{Change, Role};
use crate::disk::Record;
use crate::members::Members;
use crate::message;
use crate::report::Report;

impl Report<'_> {
    /// Reports that a leader appended a membership change, or an empty entry instead.
    pub(crate) fn change(&self, value: u64, change: Change, emit: &mut impl FnMut(Event)) {
        let value = Value::uint(value);
        let index = self.proposed_index();

        let event = if self.change_at(index).is_none() {
            self.event("RefuseChange")
        } else if let Some((node, role)) = change.of_one() {
            self.change_of_one(value, node, role)
        } else if change == Change::END {
            self.event("LeaveJoint").with("v", value)
        } else {
            let name = if change.adds_learner() {
                "EnterJointAndDemote"
            } else {
                "EnterJoint"
            };
            let mut event = self.event(name).with("v", value);
            event
                .fields
                .extend(change.halves().map(|(name, value)| (name.into(), value)));
            event
        };
        emit(self.with_entry(event, index));
    }

    fn change_of_one(&self, value: Value, node: NodeId, role: Role) -> Event {
        let learners = Members::used_by(self.raft).learners;
        let event = |name| self.event(name).with("v", value).with("j", node);

        match role {
            Role::Learner => event("AddLearner"),
            Role::Removed if learners.contains(&message::raft_id(node)) => event("RemoveLearner"),
            _ => event("ChangeMembers").with("adds", role == Role::Voter),
        }
    }

    /// Reports that a leader ends a joint consensus by itself.
    pub(crate) fn left_by_itself(&self, emit: &mut impl FnMut(Event)) {
        let last = self.raft.raft_log.last_index();
        let grew = self.raft.state == StateRole::Leader && last > self.before.last;

        // The value 0 shows that no client has asked for the change.
        if grew && self.change_at(last) == Some((0, Change::END)) {
            emit(self.with_entry(self.event("LeaveByItself"), last));
        }
    }

    /// Returns the client's value and the membership change in an entry.
    pub(crate) fn change_at(&self, index: u64) -> Option<(u64, Change)> {
        // The size limit of 0 still allows one entry. A compacted index is an error.
        let context = raft::GetEntriesContext::empty(false);
        let entries = self.raft.raft_log.entries(index, 0, context).ok()?;

        let entry = Record::of(entries.first()?);
        entry.change.map(|change| (entry.value, change))
    }

    /// Reports that the node has applied the membership change at an index.
    pub(crate) fn applied_change(&self, index: u64, emit: &mut impl FnMut(Event)) {
        let members = Members::used_by(self.raft);
        let event = |name| self.event(name).with("k", Value::uint(index));
        let voters = message::nodes(members.voters.iter().copied());

        if self.settings.parts.has(Part::Joint) {
            let outgoing = message::nodes(members.outgoing.iter().copied());
            let applied = event("ApplyChangeOfHalves").with("members", voters);
            emit(applied.with("outgoing", outgoing));
        } else {
            emit(event("ApplyChange").with("members", voters));
        }

        if self.settings.has_learners {
            emit(event("HasLearners").with("learners", message::nodes(members.all_learners())));
        }
    }

    /// Returns the event for an increased commit index of a leader. It contains the members of whom
    /// a majority must store the entries. In joint consensus, both halves need a majority.
    pub(crate) fn advanced(&self) -> Event {
        let members = Members::used_by(self.raft);
        let advanced = self
            .event("AdvanceCommit")
            .with("c", Value::uint(self.raft.raft_log.committed))
            .with("voters", message::nodes(members.voters.iter().copied()));

        if members.is_joint() {
            return advanced.with("outgoing", message::nodes(members.outgoing.into_iter()));
        }
        advanced
    }

    /// Returns whether the newly committed entries contain a membership change.
    pub(crate) fn learned_of_change(&self) -> bool {
        let log = &self.raft.raft_log;
        let new = self.before.commit + 1..=log.committed;
        if new.is_empty() {
            return false;
        }

        log.all_entries()
            .iter()
            .any(|entry| new.contains(&entry.index) && Record::of(entry).change.is_some())
    }
}
