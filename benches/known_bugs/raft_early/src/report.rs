//! Derives events from a node's state before and after it acts.

use modelfuzz::{Event, NodeId, Value};
use raft::eraftpb::{Entry, Message, MessageType};
use raft::{Raft, ReadState, StateRole};

use crate::disk::{FIRST, NO_OP, Record, number};
use crate::message::{self, describe, node_or_nil};
use crate::storage::Log;

/// The reason why a node acts.
pub enum Cause {
    Restart,
    Time,
    Write(u64),
    Read(u64),
    /// The node forwards or drops a read.
    Passed,
    Sync,
    Message(Arrival),
}

pub struct Arrival {
    kind: MessageType,
    from: u64,
    term: u64,
    described: Value,
}

impl Arrival {
    pub fn of(message: &Message) -> Arrival {
        Arrival {
            kind: message.get_msg_type(),
            from: message.get_from(),
            term: message.get_term(),
            described: describe(message),
        }
    }
}

/// The part of the state that is compared.
#[derive(Clone, Copy, Debug)]
pub struct Status {
    term: u64,
    role: StateRole,
    commit: u64,
    last: u64,
}

impl Status {
    pub fn of(raft: &Raft<Log>) -> Status {
        let log = &raft.raft_log;
        Status {
            term: raft.term,
            role: raft.state,
            commit: log.committed,
            last: log.last_index(),
        }
    }
}

#[derive(Default)]
pub struct Outcome {
    /// The sent messages. `true` means that the message waits for the disk.
    pub messages: Vec<(Message, bool)>,
    pub reads: Vec<ReadState>,
    pub applied: Vec<Entry>,
}

impl Outcome {
    pub fn send(&mut self, messages: Vec<Message>, held: bool) {
        self.messages
            .extend(messages.into_iter().map(|message| (message, held)));
    }

    fn of_type(&self, kind: MessageType) -> impl Iterator<Item = &Message> {
        self.messages
            .iter()
            .map(|(message, _)| message)
            .filter(move |message| message.get_msg_type() == kind)
    }
}

pub struct Report<'a> {
    pub id: NodeId,
    pub raft: &'a Raft<Log>,
    pub before: Status,
    pub outcome: &'a Outcome,
    pub reads: &'a [u64],
}

impl Report<'_> {
    /// Emits events in the order the spec expects.
    pub fn emit(&self, cause: Cause, pre_votes: bool, mut emit: impl FnMut(Event)) {
        let caused = self.cause(cause, pre_votes, &mut emit);
        let explained = self.role(&mut emit).or(caused);
        if self.leads() && self.raft.raft_log.committed > self.before.commit {
            emit(self.advanced());
        }
        self.sent(explained, &mut emit);

        self.read(&mut emit);
        if let Some(first) = self.outcome.applied.first() {
            emit(self.applied(first.get_index()));
        }
    }

    fn advanced(&self) -> Event {
        let log = &self.raft.raft_log;
        let voters = log.store.members.iter().copied().map(message::node);
        self.event("AdvanceCommit")
            .with("c", Value::uint(log.committed))
            .with("voters", Value::Set(voters.map(Value::Node).collect()))
    }

    fn applied(&self, first: u64) -> Event {
        let entries = message::entries(self.outcome.applied.iter().map(Record::of));
        self.event("Apply")
            .with("first", Value::uint(first))
            .with("entries", entries)
    }

    fn leads(&self) -> bool {
        self.raft.state == StateRole::Leader
    }

    /// Emits the cause. Returns the type of the sent messages that it explains.
    fn cause(
        &self,
        cause: Cause,
        pre_votes: bool,
        emit: &mut impl FnMut(Event),
    ) -> Option<MessageType> {
        match cause {
            Cause::Restart => emit(self.restarted()),
            Cause::Sync => emit(self.observed("Synced")),
            Cause::Time => return self.timeout(emit),
            Cause::Write(value) => {
                let last = self.raft.raft_log.last_index();
                if last > self.before.last {
                    emit(
                        self.event("ClientRequest")
                            .with("v", Value::uint(value))
                            .with("index", Value::uint(last))
                            .with("term", Value::uint(self.raft.term)),
                    );
                }
            }
            Cause::Read(read) => emit(self.event("ClientRead").with("r", Value::uint(read))),
            Cause::Passed => emit(self.event("PassRead")),
            Cause::Message(arrival) => return self.arrival(arrival, pre_votes, emit),
        }
        None
    }

    fn timeout(&self, emit: &mut impl FnMut(Event)) -> Option<MessageType> {
        let mut pre_vote_requests = self.outcome.of_type(MessageType::MsgRequestPreVote);
        if pre_vote_requests.next().is_some() {
            return Some(self.asks_for("PreTimeout", MessageType::MsgRequestPreVote, emit));
        }
        if self.raft.term > self.before.term && self.raft.state != StateRole::Follower {
            return Some(self.asks_for("Timeout", MessageType::MsgRequestVote, emit));
        }
        None
    }

    /// Emits a vote request. Returns the type of the requests.
    fn asks_for(
        &self,
        name: &'static str,
        kind: MessageType,
        emit: &mut impl FnMut(Event),
    ) -> MessageType {
        let requests = Value::Set(self.outcome.of_type(kind).map(describe).collect());
        emit(self.event(name).with("requests", requests));
        kind
    }

    /// Emits the arrival of a message with its reply. Returns the type of the reply. With
    /// pre-votes, requests from earlier terms also need a reply.
    fn arrival(
        &self,
        arrival: Arrival,
        pre_votes: bool,
        emit: &mut impl FnMut(Event),
    ) -> Option<MessageType> {
        use MessageType as Type;

        let earlier = arrival.term < self.before.term;
        let (name, reply) = match arrival.kind {
            Type::MsgRequestPreVote => ("HandlePreVoteRequest", Type::MsgRequestPreVoteResponse),
            Type::MsgAppend | Type::MsgHeartbeat if earlier && pre_votes => {
                ("HandleEarlierRequest", Type::MsgAppendResponse)
            }
            Type::MsgRequestVote if !earlier => ("HandleVoteRequest", Type::MsgRequestVoteResponse),
            Type::MsgAppend if !earlier => ("HandleAppendRequest", Type::MsgAppendResponse),
            Type::MsgHeartbeat if !earlier => {
                ("HandleHeartbeatRequest", Type::MsgHeartbeatResponse)
            }
            _ => {
                emit(self.unanswered(arrival));
                return None;
            }
        };

        let mut sent = self.outcome.messages.iter();
        let (described, held) = match sent.find(|(message, _)| message.get_msg_type() == reply) {
            Some((message, held)) => (describe(message), *held),
            None => (Value::constant("Nil"), false),
        };

        emit(
            Event::new(name)
                .with("m", arrival.described)
                .with("reply", described)
                .with("held", Value::Bool(held))
                .with("last", Value::uint(self.raft.raft_log.last_index()))
                .with("commit", Value::uint(self.raft.raft_log.committed)),
        );
        Some(reply)
    }

    /// Returns the event for a message that needs no reply.
    fn unanswered(&self, arrival: Arrival) -> Event {
        if arrival.term < self.before.term {
            return Event::new("Ignored").with("m", arrival.described);
        }

        let event = Event::new(response(arrival.kind)).with("m", arrival.described);
        match arrival.kind {
            MessageType::MsgAppendResponse => {
                event.with("next", Value::uint(self.next_index(arrival.from)))
            }
            MessageType::MsgReadIndexResp => {
                event.with("commit", Value::uint(self.raft.raft_log.committed))
            }
            _ => event,
        }
    }

    /// Returns the next index of a peer before the leader sent it more entries.
    fn next_index(&self, peer: u64) -> u64 {
        let next = match self.raft.prs().get(peer) {
            Some(progress) if self.leads() => progress.next_idx,
            _ => return 0,
        };

        for message in self.outcome.of_type(MessageType::MsgAppend) {
            if message.get_to() == peer {
                return next.min(message.get_index() + 1);
            }
        }
        next
    }

    /// Emits a role change. Returns the type of the sent messages that it explains.
    fn role(&self, emit: &mut impl FnMut(Event)) -> Option<MessageType> {
        let waits = self.raft.term == self.before.term && self.raft.leader_id == 0;

        match (self.before.role, self.raft.state) {
            (StateRole::Leader, StateRole::Leader) if self.raft.term == self.before.term => {}
            (StateRole::PreCandidate, StateRole::Candidate) => {
                return Some(self.asks_for("WinPreVote", MessageType::MsgRequestVote, emit));
            }
            (_, StateRole::Leader) => emit(
                self.event("BecomeLeader")
                    .with("term", Value::uint(self.raft.term))
                    .with("last", Value::uint(self.raft.raft_log.last_index())),
            ),
            (StateRole::Candidate, StateRole::Follower) if waits => emit(self.event("StepDown")),
            (StateRole::PreCandidate, StateRole::Follower) if waits => {
                emit(self.event("LosePreVote"))
            }
            _ => {}
        }
        None
    }

    /// Emits the other sent messages, except those for reads.
    fn sent(&self, explained: Option<MessageType>, emit: &mut impl FnMut(Event)) {
        let for_reads = [MessageType::MsgReadIndex, MessageType::MsgReadIndexResp];
        let mut sent = Vec::new();
        for (message, _) in &self.outcome.messages {
            let kind = message.get_msg_type();
            if Some(kind) != explained && !for_reads.contains(&kind) {
                sent.push(describe(message));
            }
        }

        if !sent.is_empty() {
            emit(self.event("Send").with("sent", Value::Set(sent)));
        }
    }

    /// Emits the completed reads in arrival order, and the answers to forwarded reads.
    fn read(&self, emit: &mut impl FnMut(Event)) {
        if !self.leads() {
            return;
        }

        for (read, index) in self.completed_reads() {
            emit(
                self.event("ReadDone")
                    .with("r", Value::uint(read))
                    .with("index", Value::uint(index)),
            );
        }

        for message in self.outcome.of_type(MessageType::MsgReadIndexResp) {
            emit(self.event("AnswerRead").with("m", describe(message)));
        }
    }

    /// Lists the numbers and indices of the completed reads, in arrival order.
    fn completed_reads(&self) -> Vec<(u64, u64)> {
        let mut done = Vec::new();
        for read in &self.outcome.reads {
            done.push((number(&read.request_ctx), read.index));
        }
        for message in self.outcome.of_type(MessageType::MsgReadIndexResp) {
            done.push((message::read_number(message), message.get_index()));
        }
        done.sort_by_key(|(read, _)| self.reads.iter().position(|arrived| arrived == read));
        done
    }

    /// Answers the reads that a leader has completed, and the writes that it has applied.
    pub fn answer_calls(&self, mut succeed: impl FnMut(u64, Value)) {
        if !self.leads() {
            return;
        }

        for (read, index) in self.completed_reads() {
            succeed(read, self.values_up_to(index));
        }
        if let Value::Seq(values) = written(self.outcome.applied.iter().map(Record::of)) {
            for value in values {
                succeed(value.to_uint(), Value::NIL);
            }
        }
    }

    /// Returns the result of a read at this index.
    fn values_up_to(&self, index: u64) -> Value {
        let mut entries = self.raft.raft_log.all_entries();
        entries.retain(|entry| entry.get_index() <= index);
        written(entries.iter().map(Record::of))
    }

    fn restarted(&self) -> Event {
        let log = message::entries(self.raft.raft_log.all_entries().iter().map(Record::of));
        self.observed("Restarted")
            .with("log", log)
            .with("first", Value::uint(FIRST + 1))
    }

    fn event(&self, name: &'static str) -> Event {
        Event::new(name).with("i", Value::Node(self.id))
    }

    fn observed(&self, name: &'static str) -> Event {
        self.event(name)
            .with("term", Value::uint(self.before.term))
            .with("vote", node_or_nil(self.raft.vote))
            .with("last", Value::uint(self.before.last))
            .with("lastTerm", Value::uint(self.raft.raft_log.last_term()))
            .with("commit", Value::uint(self.before.commit))
    }
}

fn written(records: impl Iterator<Item = Record>) -> Value {
    let writes = records.filter(|record| record.value != NO_OP);
    Value::Seq(writes.map(|record| Value::uint(record.value)).collect())
}

fn response(kind: MessageType) -> &'static str {
    match kind {
        MessageType::MsgRequestVoteResponse => "HandleVoteResponse",
        MessageType::MsgRequestPreVoteResponse => "HandlePreVoteResponse",
        MessageType::MsgAppendResponse => "HandleAppendResponse",
        MessageType::MsgHeartbeatResponse => "HandleHeartbeatResponse",
        MessageType::MsgReadIndexResp => "HandleReadResponse",
        _ => "HandleOther",
    }
}

pub fn ignored(message: &Message) -> Event {
    Event::new("Ignored").with("m", describe(message))
}
