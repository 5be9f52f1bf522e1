//! The events about membership changes.

use modelfuzz::{Event, Value};
use raft::StateRole;

use crate::change::{Change, Members};
use crate::disk::Record;
use crate::message;
use crate::report::Report;

impl Report<'_> {
    /// Reports that a leader appended a membership change, or an empty entry instead.
    pub(crate) fn change(&self, value: u64, change: Change, emit: &mut impl FnMut(Event)) {
        let value = Value::uint(value);
        let index = self.proposed_index();

        let event = if self.change_at(index).is_none() {
            self.event("RefuseChange")
        } else if let Some((node, adds)) = change.of_one() {
            self.event("ChangeMembers")
                .with("v", value)
                .with("j", Value::Node(node))
                .with("adds", Value::Bool(adds))
        } else if change == Change::END {
            self.event("LeaveJoint").with("v", value)
        } else {
            let mut event = self.event("EnterJoint").with("v", value);
            event.fields.extend(change.fields());
            event
        };
        emit(self.with_entry(event, index));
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

    /// Returns the event for applying the membership change at an index.
    pub(crate) fn applied_change(&self, index: u64) -> Event {
        let members = Members::used_by(self.raft);
        let name = if self.joint {
            "ApplyChangeOfHalves"
        } else {
            "ApplyChange"
        };

        let event = self
            .event(name)
            .with("k", Value::uint(index))
            .with("members", message::nodes(members.voters.into_iter()));
        if self.joint {
            return event.with("outgoing", message::nodes(members.outgoing.into_iter()));
        }
        event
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
