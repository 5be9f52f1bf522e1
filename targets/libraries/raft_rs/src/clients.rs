//! Client calls. Some writes stand for a leadership transfer or a membership change.

use std::collections::BTreeSet;

use modelfuzz::{Context, NodeId, Value, assert_always, assert_unreachable};
use raft::eraftpb::{Entry, EntryType, Message};
use raft::util::NO_LIMIT;
use raft_spec::{Part, changed_member, retried, transferee, wanted_members};

use crate::change::{Change, Role};
use crate::disk::Record;
use crate::injected_bugs::Bug;
use crate::members::Members;
use crate::message;
use crate::node::{RaftNode, Running};
use crate::report::{Cause, Outcome};

/// The size of a write's payload, in bytes.
const WRITE_BYTES: usize = size_of::<u64>();

/// Selects one in three writes. Multiples of three may already stand for transfers.
fn is_every_third(value: u64) -> bool {
    value % 3 == 2
}

/// The calls that a node knows.
#[derive(Default)]
pub struct Clients {
    /// The reads that this leader has passed to the crate and that are not complete, oldest first.
    open_reads: Vec<u64>,
    /// All reads that this node has passed to the crate as a leader.
    known_reads: BTreeSet<u64>,
    /// Completed reads whose index is not yet committed on this node, with that index.
    early_reads: Vec<(u64, u64)>,
    /// The index that the latest dropped membership change would have had.
    dropped_change: u64,
    /// Whether the latest write stood for a transfer.
    has_transferred: bool,
}

impl Clients {
    /// Forgets the open reads, as the crate does when the role changes.
    pub fn forget_reads(&mut self) {
        self.open_reads.clear();
    }

    /// Returns the position of a read among the open reads.
    pub fn position_of(&self, read: u64) -> Option<usize> {
        self.open_reads.iter().position(|open| *open == read)
    }

    pub fn complete(&mut self, read: u64) {
        self.open_reads.retain(|open| *open != read);
    }

    fn open(&mut self, read: u64) {
        self.known_reads.insert(read);
        if !self.open_reads.contains(&read) {
            self.open_reads.push(read);
        }
    }
}

impl Running {
    pub fn write(&mut self, value: u64) -> Cause {
        let parts = &self.settings.parts;

        // The stable phase calls the nodes in turn, so a leader may get only numbers that stand for transfers.
        let follows_transfer = std::mem::take(&mut self.clients.has_transferred);
        let is_starved = follows_transfer && transferee(value, self.id, self.nodes).is_some();

        // A follower may not know the current members, so it only forwards plain writes.
        if self.is_leader() && !is_starved {
            if parts.has(Part::Transfer)
                && let Some(to) = transferee(value, self.id, self.nodes)
            {
                self.clients.has_transferred = true;
                return self.transfer(to);
            }
            if parts.has(Part::Membership)
                && let Some(member) = changed_member(value, self.nodes)
            {
                return self.change_member(value, member);
            }
            if parts.has(Part::Joint)
                && let Some((wanted, how)) =
                    wanted_members(value, self.nodes, self.settings.fewest_voters)
            {
                let role = self.role_after_leaving(value);
                let change = Members::used_by(&self.raft.raft).to(&wanted, role, how);
                return change.map_or(Cause::Other, |change| self.change(value, change));
            }
        }

        self.propose_write(value, |node| {
            node.raft.propose(Vec::new(), value.to_le_bytes().to_vec())
        })
    }

    /// Handles a write that a follower has forwarded.
    pub fn receive_write(&mut self, message: Message) -> Cause {
        // The network can duplicate the message. The crate leaves duplicates to the application.
        let value = Record::of(&message.entries[0]).value;
        if self.is_leader() && self.values_up_to(u64::MAX).contains(&value) {
            return Cause::Other;
        }

        self.propose_write(value, |node| node.raft.step(message))
    }

    /// Calls `propose`, and checks that the crate drops the write only for a documented reason.
    fn propose_write(
        &mut self,
        value: u64,
        propose: impl FnOnce(&mut Running) -> raft::Result<()>,
    ) -> Cause {
        if !self.is_leader() {
            let knows_leader = self.raft.raft.leader_id != raft::INVALID_ID;
            if propose(self).is_ok() != knows_leader {
                assert_unreachable!("a follower's result does not show whether it knows a leader");
            }
            return Cause::Other;
        }

        let must_accept = self.raft.raft.promotable()
            && !self.timers.has_transfer()
            && self.has_room_for(WRITE_BYTES);
        let is_accepted = self.propose(propose);
        assert_always!(
            is_accepted == must_accept,
            "a leader drops a write only during a transfer or at its limit",
            "the write {value} was accepted: {is_accepted}"
        );
        Cause::Write(value)
    }

    /// Calls `propose` on a leader. Returns whether the crate has accepted the proposal.
    fn propose(&mut self, propose: impl FnOnce(&mut Running) -> raft::Result<()>) -> bool {
        let last = self.raft.raft.raft_log.last_index();
        let is_accepted = propose(self).is_ok();

        assert_always!(
            is_accepted == (self.raft.raft.raft_log.last_index() > last),
            "the result of a proposal says whether the log has grown"
        );
        is_accepted
    }

    /// Returns whether a leader stays within `Config::max_uncommitted_size` with more data.
    fn has_room_for(&self, bytes: usize) -> bool {
        let limit = self.settings.limits.uncommitted_bytes;
        if limit == NO_LIMIT {
            return true;
        }

        let entries = self.unapplied_entries();
        let own = entries.filter(|entry| entry.term == self.raft.raft.term);
        let used: usize = own.map(|entry| entry.data.len()).sum();
        used == 0 || (used + bytes) as u64 <= limit
    }

    fn unapplied_entries(&self) -> impl Iterator<Item = Entry> {
        let log = &self.raft.raft.raft_log;
        let entries = log.all_entries().into_iter();
        entries.filter(|entry| entry.index > log.applied)
    }

    fn transfer(&mut self, to: NodeId) -> Cause {
        self.raft.transfer_leader(message::raft_id(to));
        if self.settings.bug == Some(Bug::HastyTransfer) {
            self.raft.raft.send_timeout_now(message::raft_id(to));
        }
        Cause::Transfer(to)
    }

    /// Asks the leader to give a node another role.
    fn change_member(&mut self, value: u64, node: NodeId) -> Cause {
        let (members, id) = (Members::used_by(&self.raft.raft), message::raft_id(node));

        let role = if members.contains(id) {
            if members.voters.len() <= self.settings.fewest_voters {
                return Cause::Other;
            }
            self.role_after_leaving(value)
        } else if !self.settings.has_learners {
            Role::Voter
        } else if !members.is_replica(id) {
            Role::Learner
        } else if is_every_third(value) {
            Role::Removed
        } else {
            Role::Voter
        };
        self.change(value, Change::Single { node, role })
    }

    /// Returns what becomes of the members that the write with this value takes out of the quorum.
    fn role_after_leaving(&self, value: u64) -> Role {
        if self.settings.has_learners && !is_every_third(value) {
            Role::Learner
        } else {
            Role::Removed
        }
    }

    fn change(&mut self, value: u64, change: Change) -> Cause {
        // A new leader does not look at its old entries, so each of them may be a change.
        let term = self.raft.raft.term;
        let may_refuse = self
            .unapplied_entries()
            .any(|entry| entry.term < term || entry.entry_type != EntryType::EntryNormal);

        let context = change.context(value);
        let is_accepted = self.propose(|node| match change.old_form() {
            Some(change) => node.raft.propose_conf_change(context, change),
            None => node.raft.propose_conf_change(context, change.conf_change()),
        });

        let log = &self.raft.raft.raft_log;
        if !is_accepted {
            self.clients.dropped_change = log.last_index() + 1;
            return Cause::Other;
        }

        // The crate refuses a change by appending an empty entry instead. It can take a dropped
        // change for a pending change: see FINDINGS.md.
        let last = self.unapplied_entries().last();
        let is_refused = last.is_some_and(|entry| entry.entry_type == EntryType::EntryNormal);
        let follows_dropped_change = is_refused && log.applied < self.clients.dropped_change;
        if is_refused != may_refuse && !follows_dropped_change {
            assert_unreachable!("a leader misjudges whether a membership change is pending");
        }
        Cause::Change(value, change)
    }

    pub fn read(&mut self, call: u64) -> Cause {
        let (read, is_retry) = if self.is_leader() && self.settings.parts.has(Part::RetryReads) {
            retried(call)
        } else {
            (call, false)
        };

        let cause = self.begin_read(read, is_retry);
        self.raft.read_index(read.to_le_bytes().to_vec());
        cause
    }

    /// Handles a read that a follower has forwarded.
    pub fn receive_read(&mut self, message: Message) -> Cause {
        // A duplicate of the message would be a retried read, which has a known bug.
        let read = message::read_number(&message.entries[0].data);
        if self.clients.known_reads.contains(&read) {
            return Cause::Other;
        }

        let cause = self.begin_read(read, false);
        let _ = self.raft.step(message);
        cause
    }

    fn begin_read(&mut self, read: u64, is_retry: bool) -> Cause {
        // A follower forwards the read. A leader drops it until it has committed an entry.
        if !self.is_leader() || !self.raft.raft.commit_to_current_term() {
            return Cause::Other;
        }

        self.clients.open(read);
        if is_retry {
            Cause::RetriedRead(read)
        } else {
            Cause::Read(read)
        }
    }

    /// Answers the reads that are complete, and the writes that a leader has applied.
    pub fn answer_calls(&mut self, outcome: &Outcome, cx: &mut Context<'_, RaftNode>) {
        let mut reads = std::mem::take(&mut self.clients.early_reads);
        for read in &outcome.reads {
            reads.push((message::read_number(&read.request_ctx), read.index));
        }

        for (call, index) in reads {
            if index <= self.raft.raft.raft_log.committed {
                cx.succeed(call, message::numbers(self.values_up_to(index).into_iter()));
            } else {
                self.clients.early_reads.push((call, index));
            }
        }

        if self.is_leader() {
            let applied = outcome.applied.iter().map(Record::of);
            for write in applied.filter(Record::is_write) {
                cx.succeed(write.value, Value::NIL);
            }
        }
    }

    /// Lists the writes in the snapshot, and those in the log up to an index.
    fn values_up_to(&self, index: u64) -> Vec<u64> {
        let mut values = self.raft.store().base().written.clone();
        for entry in self.raft.raft.raft_log.all_entries() {
            let record = Record::of(&entry);
            if entry.index <= index && record.is_write() {
                values.push(record.value);
            }
        }
        values
    }
}
