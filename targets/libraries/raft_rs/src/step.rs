//! A step: the node passes one input to the crate.

use raft::eraftpb::{Entry, Message, MessageType};
use raft::{GetEntriesContext, INVALID_ID, SnapshotStatus, StateRole};
use raft_spec::Part;

use crate::change::Change;
use crate::disk::Record;
use crate::injected_bugs::{self, Bug};
use crate::members::Members;
use crate::node::Running;
use crate::report::{Arrival, Cause, Status};

/// An input to the crate.
pub enum Input {
    /// The node has restarted. The crate returns the committed entries again.
    Restart,
    Tick,
    /// The node's timer fires at once.
    Timeout,
    /// A client calls `write`, with the number of the call.
    Write(u64),
    /// A client calls `read`, with the number of the call.
    Read(u64),
    Message(Message),
    /// This many of the disk's writes are now durable.
    Synced(u64),
    /// The node applies an entry that changes the members.
    Change(Entry),
    /// The storage has read the entries that it could not return at once.
    EntriesRead(GetEntriesContext),
    /// The transport could not send a snapshot to this node.
    SnapshotFailed(u64),
    /// The transport could not send a message to this node.
    Unreachable(u64),
}

/// A step whose events are not reported yet.
pub struct Step {
    pub cause: Cause,
    pub before: Status,
    /// Whether a snapshot replaced the log.
    pub restored: bool,
}

impl Running {
    /// Calls the crate, but does not handle the resulting `Ready`.
    pub fn step(&mut self, input: Input) -> Step {
        let before = Status::of(&self.raft.raft);
        let snapshot = self.pending_snapshot();
        let first_message = self.raft.raft.msgs.len();

        self.guard_merges();

        let cause = match input {
            _ if self.must_skip(&input) => Cause::Other,
            Input::Tick if self.backoff.skips_tick(&self.raft.raft) => Cause::Other,
            Input::Restart => Cause::Restart,
            Input::Tick => self.tick(),
            Input::Timeout => self.time_out(),
            Input::Write(call) => self.write(call),
            Input::Read(call) => self.read(call),
            Input::Message(message) => self.receive(message),
            Input::Synced(durable_writes) => self.confirm_writes(durable_writes),
            Input::Change(entry) => self.apply_change(&entry),
            Input::EntriesRead(context) => {
                self.raft.on_entries_fetched(context);
                Cause::Other
            }
            Input::SnapshotFailed(peer) => {
                self.raft.report_snapshot(peer, SnapshotStatus::Failure);
                Cause::TransportError(peer)
            }
            Input::Unreachable(peer) => {
                self.raft.report_unreachable(peer);
                Cause::TransportError(peer)
            }
        };

        self.watch_timers(&cause, before, first_message);
        if before.role != self.raft.raft.state {
            self.clients.forget_reads();
        }

        Step {
            cause,
            before,
            restored: self.pending_snapshot() != snapshot,
        }
    }

    /// Returns whether an input could start an election while a snapshot or a single voter's entry is
    /// being written. The crate would panic: see FINDINGS.md.
    fn must_skip(&self, input: &Input) -> bool {
        let may_campaign = match input {
            Input::Tick | Input::Timeout => true,
            Input::Message(message) => message.msg_type == MessageType::MsgTimeoutNow,
            _ => false,
        };
        let (raft, bug) = (&self.raft.raft, self.settings.bug);

        let is_installing = raft.raft_log.applied < self.raft.store().base().last;
        let wins_early = raft.prs().is_singleton() && !self.is_leader() && self.needs_sync();

        may_campaign
            && (is_installing && bug != Some(Bug::TickDuringSnapshot)
                || wins_early && bug != Some(Bug::CampaignsBeforeSync))
    }

    /// Turns merging off while a message without entries waits for the next `Ready`. The crate would
    /// add entries that do not follow the index of this message: see FINDINGS.md.
    fn guard_merges(&mut self) {
        if self.settings.batches_appends && self.settings.bug != Some(Bug::MergeIntoEmpty) {
            let is_empty = |message: &Message| {
                message.msg_type == MessageType::MsgAppend && message.entries.is_empty()
            };
            let has_empty = self.raft.raft.msgs.iter().any(is_empty);
            self.raft.set_batch_append(!has_empty);
        }
    }

    /// Returns the index of the snapshot that the next `Ready` contains.
    fn pending_snapshot(&self) -> Option<u64> {
        let snapshot = self.raft.snap()?;
        Some(snapshot.get_metadata().index)
    }

    fn tick(&mut self) -> Cause {
        self.raft.tick();
        Cause::Tick
    }

    fn time_out(&mut self) -> Cause {
        // With pre-votes, there may be no further elections. An old leader then learns about a new
        // one only from heartbeats.
        if self.settings.parts.has(Part::PreVote) {
            self.raft.ping();
        }

        // This timeout aborts a leadership transfer, for which a leader waits only for a limited
        // time. Otherwise it starts an election, if the node is a member.
        self.raft.raft.abort_leader_transfer();
        if self.raft.raft.promotable() {
            let _ = self.raft.campaign();
        }
        Cause::Timeout
    }

    fn receive(&mut self, message: Message) -> Cause {
        match message.msg_type {
            MessageType::MsgPropose => return self.receive_write(message),
            MessageType::MsgReadIndex => return self.receive_read(message),
            _ => {}
        }

        self.backoff.observe(&message);

        let arrival = Arrival::of(&message, self.protects_leader_from(&message));
        let forges = self.settings.bug == Some(Bug::DoubleVote)
            && message.msg_type == MessageType::MsgRequestVoteResponse
            && !message.reject;

        // An old leader that gets no vote requests from this node must learn the term from an answer, which
        // the crate sends only with `check_quorum` or pre-votes: see FINDINGS.md.
        let raft = &mut self.raft.raft;
        if message.term < raft.term && self.settings.bug != Some(Bug::SilentNonVoter) {
            let asks_sender =
                raft.promotable() && raft.prs().conf().voters().contains(message.from);
            raft.check_quorum |= !asks_sender;
        }

        // The crate accepts all messages from known nodes. Later events show how it handles them.
        let _ = self.raft.step(message);
        self.raft.raft.check_quorum = self.settings.checks_quorum;
        if forges {
            injected_bugs::forge_vote(&mut self.raft);
        }
        Cause::Message(arrival)
    }

    /// Tells the crate which `Ready`s are durable.
    fn confirm_writes(&mut self, durable_writes: u64) -> Cause {
        let (mut complete, dequeued) = self.pending.complete(durable_writes);

        // A later write may have replaced the entries of an earlier `Ready`, which the crate must
        // notice. A leader only appends, and the events describe one commit in each step.
        if self.is_leader() {
            complete.drain(..complete.len() - 1);
        }
        for ready in complete {
            self.raft.on_persist_ready(ready.number);

            // Once it is durable, a snapshot counts as applied.
            if let Some(index) = ready.snapshot {
                self.raft.advance_apply_to(index);
            }
        }

        if self.needs_sync() {
            Cause::PartialSync(dequeued)
        } else {
            Cause::Sync
        }
    }

    /// Returns whether the term, the vote or the log differ from those on disk.
    pub fn needs_sync(&self) -> bool {
        let raft = &self.raft.raft;
        !self.pending.is_empty()
            || (raft.term, raft.vote) != self.raft.store().term_and_vote
            || !raft.raft_log.unstable_entries().is_empty()
            || raft.snap().is_some()
    }

    fn apply_change(&mut self, entry: &Entry) -> Cause {
        let (raft, bug) = (&mut self.raft, self.settings.bug);
        let change = Record::of(entry).change.expect("the entry is a change");

        if change.adds() || bug != Some(Bug::WrongChange) {
            // If the crate refuses the change, the members in the next event show it.
            let _ = raft.apply_conf_change(&change.conf_change());

            if bug == Some(Bug::SkipJoint) && Members::used_by(&raft.raft).is_joint() {
                let _ = raft.apply_conf_change(&Change::END.conf_change());
            }
        }
        raft.advance_apply_to(entry.index);

        // A leader that is no longer a member does not step down by itself. The crate leaves this to
        // the application.
        let is_removed_leader = raft.raft.state == StateRole::Leader && !raft.raft.promotable();
        if is_removed_leader && bug != Some(Bug::RemovedLeaderStays) {
            let term = raft.raft.term;
            raft.raft.become_follower(term, INVALID_ID);
        }
        Cause::Applied(entry.index)
    }
}
