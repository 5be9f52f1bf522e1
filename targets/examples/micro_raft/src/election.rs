//! Elections.

use crate::injected_bugs::Bug;
use crate::log::{Entry, Nodes};
use crate::message::{Body, Message};
use crate::node::{Cx, MicroRaft, Role};
use crate::report;

impl MicroRaft {
    /// Starts an election in the next term, unless the node knows that a committed change removed
    /// it from the cluster. Before this change is committed, the node may be the only one with a
    /// log that is long enough to win (Ongaro's thesis, 4.2.2). A restarted node knows only the
    /// commit index of its snapshot.
    pub(crate) fn start_election(&mut self, cx: &mut Cx<'_>) {
        let members = self.log.members();
        let was_member = |index| self.log.members_at(index).has(self.id);
        if !members.has(self.id) && !(self.commit..self.log.last()).any(was_member) {
            return;
        }

        self.term += 1;
        self.vote = Some(self.id);
        self.role = Role::Candidate;
        self.leader = None;
        self.votes = Nodes::one(self.id);
        self.save_state(cx);

        let last = self.log.last();
        let last_term = self.log.last_term();
        let others = members.iter().filter(|node| *node != self.id);
        let requests: Vec<Message> = others
            .map(|to| self.message(to, Body::VoteRequest { last, last_term }))
            .collect();

        self.emit(cx, || report::timeout(self.id, &requests));
        for request in requests {
            cx.send(request.to, request);
        }

        // A single member needs no other votes.
        self.win_if_elected(cx);
    }

    pub(crate) fn handle_vote_request(&mut self, message: &Message, cx: &mut Cx<'_>) {
        if message.term > self.term {
            self.follow(message.term, None, cx);
        }

        let granted = message.term == self.term && self.may_vote(message);
        // A repeated request gets the same vote, which is already on disk.
        if granted && self.vote != Some(message.from) {
            self.vote = Some(message.from);
            self.save_state(cx);
        }

        let reply = self.reply(message, Body::VoteResponse { granted }, cx);
        self.emit(cx, || {
            report::answered("HandleVoteRequest", message, &reply)
        });
    }

    /// Returns whether the node's vote is free for the candidate, and the candidate's log is at
    /// least as up to date as its own (section 5.4.1 of the Raft paper).
    fn may_vote(&self, message: &Message) -> bool {
        let Body::VoteRequest { last, last_term } = message.body else {
            unreachable!("the message is a vote request");
        };

        let free = self.vote.is_none_or(|vote| vote == message.from) || self.has(Bug::VoteTwice);
        let up_to_date = (last_term, last) >= (self.log.last_term(), self.log.last())
            || self.has(Bug::VoteIgnoresLog)
            || (self.has(Bug::VoteByLength) && last >= self.log.last());
        free && up_to_date
    }

    pub(crate) fn handle_vote_response(&mut self, message: &Message, cx: &mut Cx<'_>) {
        // Only a candidate counts votes, but a later term concerns a node in any role.
        let stale = message.term < self.term && !self.has(Bug::StaleVoteReply);
        if stale || (message.term <= self.term && self.role != Role::Candidate) {
            return self.emit(cx, || report::ignored(message));
        }

        if message.term > self.term {
            self.follow(message.term, None, cx);
        } else if matches!(message.body, Body::VoteResponse { granted: true }) {
            self.votes = self.votes.with(message.from);
        }

        self.emit(cx, || report::handled("HandleVoteResponse", message));
        self.win_if_elected(cx);
    }

    fn win_if_elected(&mut self, cx: &mut Cx<'_>) {
        if self.role == Role::Candidate && self.is_quorum(self.votes) {
            self.become_leader(cx);
        }
    }

    /// Makes the candidate a leader. It appends an entry from its own term, because it can commit
    /// no others directly.
    fn become_leader(&mut self, cx: &mut Cx<'_>) {
        self.role = Role::Leader;
        self.leader = Some(self.id);
        self.votes = Nodes::default();
        self.electorate = self.log.members().count();

        // The leader assumes that all logs equal its own, until a node rejects entries.
        let next = self.log.last() + 1;
        self.next.fill(next);
        if !self.has(Bug::MatchesKept) {
            self.matched.fill(0);
        }

        self.log.push(Entry {
            term: self.term,
            request: 0,
            members: Nodes::default(),
        });
        self.save_log(cx);
        self.emit(cx, || report::elected(self));

        self.replicate_to_all(cx);
        self.advance(cx);
    }
}
