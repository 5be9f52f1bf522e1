//! Assertions about time. The spec has no clocks, so it allows each timeout at any time.
//!
//! The rules come from the documentation of `raft::Config`, from figure 2 of the Raft paper, and
//! from sections 3.10, 4.2.3 and 6.2 of Ongaro's thesis.

use modelfuzz::{assert_always, assert_sometimes, assert_unreachable};
use raft::eraftpb::{Message, MessageType};
use raft::{CAMPAIGN_TRANSFER, INVALID_ID, StateRole};

use crate::members::Members;
use crate::message;
use crate::node::Running;
use crate::report::{Arrival, Cause, Status};
use crate::settings::{ELECTION_TICKS, HEARTBEAT_TICKS, election_timeout};

/// The timers that the crate should have. A new term or role resets them.
#[derive(Default)]
pub struct Timers {
    /// The ticks since the last contact with a leader, or since a leader last checked its quorum.
    election: usize,
    /// The ticks since the last heartbeat.
    heartbeat: usize,
    /// The nodes that have answered this leader since it last checked its quorum.
    heard: Vec<u64>,
    /// Whether the members have changed since the leader last checked its quorum.
    has_new_members: bool,
    transfer: Option<Transfer>,
}

struct Transfer {
    to: u64,
    /// Whether the leader has asked the other node to start an election.
    has_asked: bool,
}

impl Timers {
    pub fn has_transfer(&self) -> bool {
        self.transfer.is_some()
    }
}

fn has(messages: &[Message], kind: MessageType) -> bool {
    messages.iter().any(|message| message.msg_type == kind)
}

impl Running {
    /// Returns whether the node must ignore a vote request, because its leader is still alive.
    pub fn protects_leader_from(&self, message: &Message) -> bool {
        let raft = &self.raft.raft;
        let asks_for_vote = matches!(
            message.msg_type,
            MessageType::MsgRequestVote | MessageType::MsgRequestPreVote
        );

        self.settings.checks_quorum
            && asks_for_vote
            && message.term > raft.term
            && message.context != CAMPAIGN_TRANSFER
            && raft.leader_id != INVALID_ID
            && self.timers.election < ELECTION_TICKS
    }

    /// Checks a step, whose messages start at `first_message`, and updates the timers.
    pub fn watch_timers(&mut self, cause: &Cause, before: Status, first_message: usize) {
        match cause {
            Cause::Tick if before.role == StateRole::Leader => self.watch_leader(first_message),
            Cause::Tick => self.watch_election_timer(first_message),
            Cause::Timeout => self.timers.transfer = None,
            Cause::Message(arrival) => self.watch_arrival(arrival, before, first_message),
            Cause::Transfer(to) => self.begin_transfer(message::raft_id(*to)),
            Cause::Applied(_) => {
                let members = Members::used_by(&self.raft.raft);
                let timers = &mut self.timers;
                timers.has_new_members = true;
                timers
                    .transfer
                    .take_if(|transfer| !members.contains(transfer.to));
            }
            _ => {}
        }

        // Pre-votes change no term, and they do not reset the timers.
        let raft = &self.raft.raft;
        let has_new_role = raft.state != before.role && raft.state != StateRole::PreCandidate;
        if raft.term != before.term || has_new_role {
            self.timers = Timers::default();
        }

        self.watch_transfer(first_message);
        self.watch_vote_requests(cause, first_message);
    }

    fn watch_election_timer(&mut self, first_message: usize) {
        let raft = &self.raft.raft;
        let sent = &raft.msgs[first_message..];
        let asks =
            has(sent, MessageType::MsgRequestVote) || has(sent, MessageType::MsgRequestPreVote);

        // A single voter has nobody to ask.
        let asks = asks || raft.state == StateRole::Leader;

        self.timers.election += 1;
        let is_due = self.timers.election >= election_timeout(self.id) && raft.promotable();
        if is_due {
            self.timers.election = 0;
        }

        // A committed entry may change the members, so the node must apply it first.
        let may_wait = raft.raft_log.applied < raft.raft_log.committed;
        assert_always!(
            asks == is_due || is_due && may_wait,
            "a member starts an election exactly at its election timeout",
            "the timeout is due: {is_due}"
        );
    }

    fn watch_leader(&mut self, first_message: usize) {
        let (raft, timers) = (&self.raft.raft, &mut self.timers);
        let steps_down = raft.state != StateRole::Leader;
        assert_sometimes!(steps_down, "a leader without a quorum steps down");

        timers.election += 1;
        let mut must_step_down = false;
        if timers.election >= ELECTION_TICKS {
            timers.heard.push(raft.id);

            // After a change, the crate counts a new member as active and forgets a removed member.
            let lacks_quorum = if timers.has_new_members {
                steps_down
            } else {
                !Members::used_by(raft).is_quorum(&timers.heard)
            };
            must_step_down = self.settings.checks_quorum && lacks_quorum;

            *timers = Timers {
                heartbeat: timers.heartbeat,
                ..Timers::default()
            };
        }
        assert_always!(
            steps_down == must_step_down,
            "a leader steps down exactly after an election timeout without a quorum"
        );

        timers.heartbeat = (timers.heartbeat + 1) % HEARTBEAT_TICKS;
        let beats = has(&raft.msgs[first_message..], MessageType::MsgHeartbeat);
        let is_alone = raft.prs().iter().all(|(id, _)| *id == raft.id);
        assert_always!(
            steps_down || is_alone || beats == (timers.heartbeat == 0),
            "a leader sends heartbeats exactly at its heartbeat timeout"
        );
    }

    fn watch_arrival(&mut self, arrival: &Arrival, before: Status, first_message: usize) {
        let raft = &self.raft.raft;
        let sent = &raft.msgs[first_message..];
        if arrival.is_ignored && !(sent.is_empty() && Status::of(raft) == before) {
            assert_unreachable!("a node handles a vote request while its leader works");
        }
        if arrival.term != raft.term {
            return;
        }

        match arrival.kind {
            MessageType::MsgAppend | MessageType::MsgHeartbeat | MessageType::MsgSnapshot => {
                self.timers.election = 0;
            }
            MessageType::MsgRequestVote if sent.iter().any(|reply| !reply.reject) => {
                self.timers.election = 0;
            }
            MessageType::MsgAppendResponse | MessageType::MsgHeartbeatResponse => {
                self.timers.heard.push(arrival.from);
            }
            _ => {}
        }
    }

    /// Starts the transfer timer. The leader ignores a repeated request and a removed node.
    fn begin_transfer(&mut self, to: u64) {
        let current = self.timers.transfer.as_ref();
        let is_repeated = current.is_some_and(|transfer| transfer.to == to);

        if !is_repeated && Members::used_by(&self.raft.raft).contains(to) {
            let has_asked = false;
            self.timers.transfer = Some(Transfer { to, has_asked });
            self.timers.election = 0;
        }
    }

    fn watch_transfer(&mut self, first_message: usize) {
        let raft = &self.raft.raft;
        let mut sent = raft.msgs[first_message..].iter();
        let asked = sent.find(|message| message.msg_type == MessageType::MsgTimeoutNow);

        let wanted = self.timers.transfer.as_ref().map(|transfer| transfer.to);
        assert_always!(
            asked.is_none_or(|message| Some(message.to) == wanted),
            "a leader hands over only during a transfer"
        );

        let Some(transfer) = &mut self.timers.transfer else {
            return;
        };
        transfer.has_asked |= asked.is_some();
        let matched = raft.prs().get(transfer.to).map(|progress| progress.matched);
        if !transfer.has_asked && matched == Some(raft.raft_log.last_index()) {
            assert_unreachable!("a leader delays a transfer to a node that has all entries");
        }
    }

    /// Checks that only a transfer bypasses pre-votes and leader protection.
    fn watch_vote_requests(&self, cause: &Cause, first_message: usize) {
        let arrived = match cause {
            Cause::Message(arrival) => Some(arrival.kind),
            _ => None,
        };
        let is_transfer = arrived == Some(MessageType::MsgTimeoutNow);

        for request in &self.raft.raft.msgs[first_message..] {
            let is_pre_vote = request.msg_type == MessageType::MsgRequestPreVote;
            if !is_pre_vote && request.msg_type != MessageType::MsgRequestVote {
                continue;
            }

            assert_always!(
                is_pre_vote == (arrived.is_none() && self.settings.asks_for_pre_votes()),
                "a timeout starts pre-votes if they are turned on"
            );
            assert_always!(
                (request.context == CAMPAIGN_TRANSFER) == is_transfer,
                "only a transfer overrides the protection of a leader"
            );
        }
    }
}
