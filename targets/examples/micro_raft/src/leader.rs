//! The leader's side of replication: it sends entries, commits them and answers clients.

use modelfuzz::NodeId;
use serde::Serialize;

use crate::injected_bugs::Bug;
use crate::log::{Entry, Nodes};
use crate::message::{Body, Message};
use crate::node::{Cx, MicroRaft, Role};
use crate::report;

/// The maximum number of entries in a message.
const MAX_BATCH: usize = 2;

/// One in this many client requests is a request to change the members.
const CHANGE_EVERY: u64 = 5;

pub(crate) fn is_change(request: u64) -> bool {
    request.is_multiple_of(CHANGE_EVERY)
}

impl MicroRaft {
    /// Returns whether this leader has committed an entry from its term. Until then, it does not
    /// know which entries are committed.
    pub(crate) fn has_committed(&self) -> bool {
        self.log.term_at(self.commit) == Some(self.term)
    }

    /// Handles a client request.
    pub(crate) fn propose(&mut self, request: u64, cx: &mut Cx<'_>) {
        if is_change(request) {
            self.propose_change(request, cx);
            return;
        }

        let entry = Entry {
            term: self.term,
            request,
            members: Nodes::default(),
        };
        self.append(entry, cx);
    }

    /// Adds or removes a node; each node is chosen in turn. The leader refuses a change that would
    /// not be safe.
    fn propose_change(&mut self, request: u64, cx: &mut Cx<'_>) {
        let turn = (request / CHANGE_EVERY) % u64::from(self.nodes);
        let members = self.log.members().toggled(NodeId(turn as u8));

        // Concurrent changes could have disjoint quorums. The other change may come from an earlier
        // leader.
        let last_change_committed =
            self.log.changed_at() <= self.commit || self.has(Bug::TwoChanges);
        let term_committed = self.has_committed() || self.has(Bug::ChangeBeforeCommit);
        if !last_change_committed || !term_committed || members.is_empty() {
            return;
        }

        let entry = Entry {
            term: self.term,
            request,
            members,
        };
        self.append(entry, cx);
    }

    /// Appends an entry to the leader's log and starts to replicate it.
    fn append(&mut self, entry: Entry, cx: &mut Cx<'_>) {
        self.log.push(entry);
        self.save_log(cx);
        self.emit(cx, || report::appended(self, &entry));

        if entry.is_write() {
            self.promises.push((self.log.last(), entry.request));
            if self.has(Bug::AcknowledgedOnAppend) {
                self.acknowledge(entry.request, cx);
            }
        }

        self.replicate_to_all(cx);

        // A single member commits without any reply.
        self.advance(cx);
    }

    /// Sends each other member the entries that it needs, the commit index and the number of the
    /// latest read.
    pub(crate) fn replicate_to_all(&self, cx: &mut Cx<'_>) {
        let others = self.log.members().iter().filter(|node| *node != self.id);
        let messages: Vec<Message> = others.map(|to| self.next_message(to)).collect();
        self.send(messages, cx);
    }

    fn send(&self, messages: Vec<Message>, cx: &mut Cx<'_>) {
        if messages.is_empty() {
            return;
        }

        self.emit(cx, || report::sent(self.id, &messages));
        for message in messages {
            cx.send(message.to, message);
        }
    }

    /// Returns the message with the next entries for a node, or with the snapshot if these entries
    /// are compacted.
    fn next_message(&self, to: NodeId) -> Message {
        let read = self.reads.back().map_or(0, |read| read.id);
        let prev = self.next[to.index()] - 1;

        let body = match self.log.term_at(prev) {
            Some(prev_term) if prev >= self.log.snapshot.last => {
                let entries = self.log.after(prev, MAX_BATCH);
                Body::AppendRequest {
                    prev,
                    prev_term,
                    entries,
                    commit: self.commit,
                    read,
                }
            }
            _ => Body::SnapshotRequest {
                snapshot: self.log.snapshot.clone(),
                read,
            },
        };
        self.message(to, body)
    }

    pub(crate) fn handle_append_response(&mut self, message: &Message, cx: &mut Cx<'_>) {
        if message.term > self.term {
            self.follow(message.term, None, cx);
            return self.emit(cx, || report::handled("HandleAppendResponse", message));
        }
        let earlier = message.term < self.term && !self.has(Bug::EarlierReply);
        if earlier || self.role != Role::Leader {
            return self.emit(cx, || report::ignored(message));
        }

        let Body::AppendResponse {
            success,
            index,
            hint,
            read,
        } = message.body
        else {
            unreachable!("the message is an append response");
        };
        self.learn(message.from, success, index, hint);

        // A rejection also shows that the node follows this leader.
        self.confirm_reads(message.from, read);
        self.emit(cx, || report::handled("HandleAppendResponse", message));

        self.advance(cx);
        self.finish_reads(cx);

        // The commit may have removed this node from the cluster.
        let behind = self.next[message.from.index()] <= self.log.last();
        if self.role == Role::Leader && (behind || !success) {
            self.send(vec![self.next_message(message.from)], cx);
        }
    }

    /// Updates what the leader knows about another node's log.
    fn learn(&mut self, node: NodeId, success: bool, index: u64, hint: u64) {
        let asserted = self.has(Bug::RejectionAsserted);
        let last = self.log.last();
        let index = if success && self.has(Bug::ReplyCountsForAll) {
            last
        } else {
            index
        };

        let next = &mut self.next[node.index()];
        let matched = &mut self.matched[node.index()];
        if success {
            *matched = index.max(*matched);
            *next = *matched + 1;
        } else {
            assert!(
                !asserted || index > *matched,
                "the rejected entry matches, as an earlier response said"
            );
            // An outdated rejection must not go back to entries that are known to match.
            *next = (hint + 1).clamp(*matched + 1, last.max(*matched) + 1);
        }
    }

    /// Commits and applies the entries that a quorum stores. If this removes the node from the
    /// cluster, it stops being the leader.
    pub(crate) fn advance(&mut self, cx: &mut Cx<'_>) {
        // Committing an entry commits all earlier entries, so the search starts at the end.
        let found = (self.commit + 1..=self.log.last())
            .rev()
            .find(|index| self.may_commit(*index));
        let Some(index) = found else { return };

        self.commit = index;
        self.emit(cx, || report::committed(self, index));
        self.apply(cx);
        self.keep_promises(cx);

        if !self.log.members_at(self.commit).has(self.id) {
            self.follow(self.term, None, cx);
            self.emit(cx, || report::stepped_down(self.id));
        }
    }

    fn may_commit(&self, index: u64) -> bool {
        // A later leader can still replace an entry from an earlier term, even if a quorum stores
        // it (figure 8 of the Raft paper).
        if self.log.term_at(index) != Some(self.term) && !self.has(Bug::CommitOldTerm) {
            return false;
        }

        let counted = if self.has(Bug::LeaverCounts) {
            Nodes::first(self.nodes)
        } else {
            self.log.members()
        };
        let mut storing = Nodes::default();
        for node in counted.iter() {
            if node == self.id || self.matched[node.index()] >= index {
                storing = storing.with(node);
            }
        }

        if self.has(Bug::QuorumCached) {
            return 2 * storing.count() > self.electorate;
        }
        self.is_quorum(storing)
    }

    fn acknowledge(&self, request: u64, cx: &mut Cx<'_>) {
        self.emit(cx, || report::acknowledged(self.id, request));
        cx.succeed(request, ());
    }

    /// Acknowledges the writes that have been applied.
    fn keep_promises(&mut self, cx: &mut Cx<'_>) {
        for &(index, request) in &self.promises {
            if index <= self.applied {
                self.acknowledge(request, cx);
            }
        }
        self.promises.retain(|(index, _)| *index > self.applied);
    }
}

/// A read that waits for confirmation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Read {
    /// The number of the read.
    pub id: u64,
    /// The nodes that confirmed the leader.
    pub acks: Nodes,
}

impl MicroRaft {
    pub(crate) fn start_read(&mut self, id: u64, cx: &mut Cx<'_>) {
        self.reads.push_back(Read {
            id,
            acks: Nodes::one(self.id),
        });
        self.emit(cx, || report::read(self.id, id));

        if !self.has(Bug::ReadWithoutQuorum) {
            self.replicate_to_all(cx);
        }
        self.finish_reads(cx);
    }

    /// Records that `node` answered a message with the number of the read `newest`. The answer
    /// confirms the leader for this read and all earlier ones.
    pub(crate) fn confirm_reads(&mut self, node: NodeId, newest: u64) {
        let confirms_all = self.has(Bug::StaleReadReply);
        for read in &mut self.reads {
            if read.id <= newest || confirms_all {
                read.acks = read.acks.with(node);
            }
        }
    }

    /// Answers the reads for which a quorum confirmed the leader, oldest first.
    pub(crate) fn finish_reads(&mut self, cx: &mut Cx<'_>) {
        while let Some(&read) = self.reads.front() {
            if !self.is_quorum(read.acks) && !self.has(Bug::ReadWithoutQuorum) {
                break;
            }

            self.reads.pop_front();
            self.emit(cx, || report::read_done(self, read.id));
            cx.succeed(read.id, self.machine.clone());
        }
    }
}
