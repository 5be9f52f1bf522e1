//! The transaction manager. It collects votes, makes the decision, and remembers a committed
//! transaction until all resource managers have acknowledged it. If it does not know a transaction,
//! the transaction was aborted ("presumed abort"), so it does not log aborted transactions.

use modelfuzz::NodeId;

use crate::disk::{Decisions, Record};
use crate::injected_bugs::Bug;
use crate::message::{Body, Message};
use crate::node::{Cx, MANAGER, Settings, force, send};
use crate::report;

/// The transaction on which the resource managers vote.
#[derive(Debug)]
struct Ballot {
    txn: u64,
    /// The votes, in arrival order.
    votes: Vec<(NodeId, bool)>,
    /// Whether the timer has fired once. The second time aborts the transaction.
    resent: bool,
    /// Whether the transaction was aborted. Only an injected bug keeps an aborted transaction here.
    aborted: bool,
}

#[derive(Debug)]
pub struct Manager {
    settings: Settings,
    resources: Vec<NodeId>,
    ballot: Option<Ballot>,
    decisions: Decisions,
    /// The acknowledgements, as pairs of transaction and resource manager in arrival order.
    acks: Vec<(u64, NodeId)>,
}

impl Manager {
    /// Starts the manager from its disk.
    pub fn start(nodes: u8, settings: Settings, cx: &mut Cx<'_>) -> Manager {
        // Node 0 is the manager itself.
        let resources = (1..nodes).map(NodeId).collect();
        let decisions = cx.disk().contents().decisions.clone();
        let manager = Manager {
            settings,
            resources,
            ballot: None,
            decisions,
            acks: Vec::new(),
        };

        if cx.is_restarting() {
            cx.emit(report::manager_restarted(&manager.decisions));
            manager.resend(cx);
        }
        manager
    }

    /// Returns whether the manager can start a transaction.
    pub fn is_idle(&self) -> bool {
        self.ballot.as_ref().is_none_or(|ballot| ballot.aborted)
    }

    fn to(&self, to: NodeId, txn: u64, body: Body) -> Message {
        Message {
            from: MANAGER,
            to,
            txn,
            body,
        }
    }

    fn to_all(&self, txn: u64, body: Body) -> Vec<Message> {
        self.resources
            .iter()
            .map(|to| self.to(*to, txn, body))
            .collect()
    }

    /// Starts a transaction for a client.
    pub fn begin(&mut self, txn: u64, cx: &mut Cx<'_>) {
        self.ballot = Some(Ballot {
            txn,
            votes: Vec::new(),
            resent: false,
            aborted: false,
        });

        cx.emit(report::begun(txn));
        send(&self.to_all(txn, Body::Prepare), cx);
    }

    pub fn receive(&mut self, message: &Message, cx: &mut Cx<'_>) {
        match message.body {
            Body::Vote { yes } => self.handle_vote(message, yes, cx),
            Body::Inquiry => self.handle_inquiry(message, cx),
            Body::Ack => self.handle_ack(message, cx),
            // Only resource managers receive these messages.
            Body::Prepare | Body::Commit | Body::Abort => {}
        }
    }

    fn handle_vote(&mut self, message: &Message, yes: bool, cx: &mut Cx<'_>) {
        let counts_late_votes = self.settings.has(Bug::LateVoteCounted);
        let ballot = match &mut self.ballot {
            Some(ballot) if ballot.txn == message.txn || counts_late_votes => ballot,
            _ => return self.handle_late_vote(message, yes, cx),
        };

        ballot.votes.push((message.from, yes));
        cx.emit(report::answered("HandleVote", message, &[]));

        let txn = ballot.txn;
        if self.all_voted_yes() {
            self.commit(txn, cx);
        } else if !yes && !self.settings.has(Bug::LastVoteDecides) {
            self.abort(txn, cx);
        }
    }

    /// Handles a vote on a transaction that is already decided.
    fn handle_late_vote(&self, message: &Message, yes: bool, cx: &mut Cx<'_>) {
        // Only a resource manager that voted to commit waits for the outcome.
        let mut sent = Vec::new();
        if yes {
            sent.push(self.outcome(message));
        }

        cx.emit(report::answered("HandleVote", message, &sent));
        send(&sent, cx);
    }

    fn all_voted_yes(&self) -> bool {
        let Some(Ballot { votes, .. }) = &self.ballot else {
            return false;
        };

        let all = self.resources.len();
        let yes = self
            .resources
            .iter()
            .filter(|&&resource| votes.contains(&(resource, true)))
            .count();

        match self.settings.bug {
            Some(Bug::OneVoteShort) => yes + 1 >= all,
            Some(Bug::DuplicateVoteCounted | Bug::LateVoteCounted) => {
                votes.iter().filter(|(_, yes)| *yes).count() >= all
            }
            Some(Bug::LastVoteDecides) => {
                let answered = |resource: &NodeId| votes.iter().any(|(voter, _)| voter == resource);
                self.resources.iter().all(answered) && votes.last().is_some_and(|(_, yes)| *yes)
            }
            _ => yes == all,
        }
    }

    /// Decides to commit. The record is durable before the manager sends the decision.
    fn commit(&mut self, txn: u64, cx: &mut Cx<'_>) {
        self.ballot = None;
        self.decisions.apply(Record::Decided(txn));
        match self.settings.bug {
            Some(Bug::DecisionNotLogged) => {}
            Some(Bug::DecisionNotForced) => cx.disk().write(Record::Decided(txn)),
            _ => force(Record::Decided(txn), cx),
        }

        cx.emit(report::committed(
            txn,
            self.decisions.count,
            &self.resources,
        ));
        cx.succeed(txn, ());
        send(&self.to_all(txn, Body::Commit), cx);
    }

    fn abort(&mut self, txn: u64, cx: &mut Cx<'_>) {
        match &mut self.ballot {
            Some(ballot) if self.settings.has(Bug::AbortNotRemembered) => ballot.aborted = true,
            _ => self.ballot = None,
        }

        cx.emit(report::aborted(txn));
        send(&self.to_all(txn, Body::Abort), cx);
    }

    /// Answers a resource manager that asks for the outcome of a transaction.
    fn outcome(&self, message: &Message) -> Message {
        let known =
            self.decisions.commits.contains(&message.txn) || self.settings.has(Bug::PresumesCommit);
        message.reply(if known { Body::Commit } else { Body::Abort })
    }

    /// Answers with the outcome of a transaction. There is no answer while the vote is still open.
    fn handle_inquiry(&self, message: &Message, cx: &mut Cx<'_>) {
        let open = self
            .ballot
            .as_ref()
            .is_some_and(|ballot| ballot.txn == message.txn);
        let silent = (open && !self.settings.has(Bug::InquiryAborts))
            || self.settings.has(Bug::InquiryNotAnswered);
        let sent = if silent {
            Vec::new()
        } else {
            vec![self.outcome(message)]
        };

        cx.emit(report::answered("HandleInquiry", message, &sent));
        send(&sent, cx);
    }

    fn handle_ack(&mut self, message: &Message, cx: &mut Cx<'_>) {
        let txn = match self.decisions.commits.first() {
            Some(oldest) if self.settings.has(Bug::AckForOldest) => *oldest,
            _ => message.txn,
        };

        // A late acknowledgement of a forgotten transaction is not stored.
        if self.decisions.commits.contains(&txn) {
            self.acks.push((txn, message.from));
        }
        cx.emit(report::handled("HandleAck", message));

        if self.is_acknowledged(txn) {
            self.acks.retain(|(other, _)| *other != txn);
            self.decisions.apply(Record::Forgotten(txn));
            // The record needs no sync. After a crash, the manager sends the decision again.
            cx.disk().write(Record::Forgotten(txn));
            if self.settings.has(Bug::EndClearsLog) {
                cx.disk().write(Record::Cleared);
            }
            cx.emit(report::forgotten(txn));
        }
    }

    /// Returns whether all resource managers acknowledged a committed transaction.
    fn is_acknowledged(&self, txn: u64) -> bool {
        if !self.decisions.commits.contains(&txn) {
            return false;
        }

        match self.settings.bug {
            Some(Bug::ForgetsOnFirstAck) => true,
            Some(Bug::DuplicateAckCounted) => {
                self.acks.iter().filter(|(other, _)| *other == txn).count() >= self.resources.len()
            }
            _ => self
                .resources
                .iter()
                .all(|resource| self.acks.contains(&(txn, *resource))),
        }
    }

    /// The first timeout asks for missing votes again, and the second timeout aborts the
    /// transaction. Both resend unacknowledged decisions.
    pub fn timeout(&mut self, cx: &mut Cx<'_>) {
        self.resend(cx);

        match &mut self.ballot {
            Some(ballot) if ballot.resent && !ballot.aborted => {
                let txn = ballot.txn;
                self.abort(txn, cx);
            }
            Some(ballot) => ballot.resent = true,
            None => {}
        }
    }

    /// Asks for missing votes once more, and repeats the commits that are not acknowledged.
    fn resend(&self, cx: &mut Cx<'_>) {
        let mut sent = Vec::new();
        if let Some(ballot) = &self.ballot
            && !ballot.resent
        {
            for &to in &self.resources {
                if !ballot.votes.contains(&(to, true)) {
                    sent.push(self.to(to, ballot.txn, Body::Prepare));
                }
            }
        }

        for &txn in &self.decisions.commits {
            for &to in &self.resources {
                if !self.acks.contains(&(txn, to)) {
                    sent.push(self.to(to, txn, Body::Commit));
                }
            }
        }

        if !sent.is_empty() {
            cx.emit(report::resent(&sent));
            send(&sent, cx);
        }
    }
}
