//! Derives events from the state of a node before and after it acts.

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::{Event, Text, Value};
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
pub struct Standing {
    term: u64,
    role: StateRole,
    commit: u64,
    last: u64,
}

impl Standing {
    pub fn of(raft: &Raft<Log>) -> Standing {
        let log = &raft.raft_log;
        Standing {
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
    pub before: Standing,
    pub outcome: &'a Outcome,
    pub reads: &'a [u64],
}

impl Report<'_> {
    /// Emits the events in the order of the steps of the spec.
    pub fn emit(&self, cause: Cause, pre_votes: bool, mut emit: impl FnMut(Event)) {
        let caused = self.cause(cause, pre_votes, &mut emit);
        let explained = self.role(&mut emit).or(caused);
        let committed = self.raft.raft_log.committed;
        if self.leads() && committed > self.before.commit {
            let members = self
                .raft
                .raft_log
                .store
                .members
                .iter()
                .map(|id| Value::Node(message::node(*id)));
            let voters = ("voters", Value::Set(members.collect()));
            emit(event(
                "AdvanceCommit",
                [self.node(), ("c", Value::uint(committed)), voters],
            ));
        }
        self.sent(explained, &mut emit);
        self.read(&mut emit);
        if let Some(first) = self.outcome.applied.first() {
            let entries = message::entries(self.outcome.applied.iter().map(Record::of));
            let first = ("first", Value::uint(first.get_index()));
            emit(event(
                "Apply",
                [
                    self.node(),
                    first,
                    ("entries", entries),
                    ("done", self.done()),
                ],
            ));
        }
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
                    let (index, term) = (
                        ("index", Value::uint(last)),
                        ("term", Value::uint(self.raft.term)),
                    );
                    emit(event(
                        "ClientRequest",
                        [self.node(), ("v", Value::uint(value)), index, term],
                    ));
                }
            }
            Cause::Read(read) => emit(event("ClientRead", [self.node(), ("r", Value::uint(read))])),
            Cause::Passed => emit(event("PassRead", [self.node()])),
            Cause::Message(arrival) => return self.arrival(arrival, pre_votes, emit),
        }
        None
    }

    fn timeout(&self, emit: &mut impl FnMut(Event)) -> Option<MessageType> {
        if self
            .outcome
            .of_type(MessageType::MsgRequestPreVote)
            .next()
            .is_some()
        {
            return Some(self.asks_for("PreTimeout", MessageType::MsgRequestPreVote, emit));
        }
        let starts = self.raft.term > self.before.term && self.raft.state != StateRole::Follower;
        starts.then(|| self.asks_for("Timeout", MessageType::MsgRequestVote, emit))
    }

    /// Emits a request for votes. Returns the type of the requests.
    fn asks_for(
        &self,
        name: &'static str,
        kind: MessageType,
        emit: &mut impl FnMut(Event),
    ) -> MessageType {
        let requests = Value::Set(self.outcome.of_type(kind).map(describe).collect());
        emit(event(name, [self.node(), ("requests", requests)]));
        kind
    }

    /// Emits the arrival of a message with its reply. Returns the type of the reply. With pre-votes, requests of
    /// earlier terms also need a reply.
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
            other => {
                let name = if earlier { "Ignored" } else { response(other) };
                let event = event(name, [("m", arrival.described)]);
                emit(match other {
                    Type::MsgAppendResponse if !earlier => {
                        event.with("next", self.next_index(arrival.from))
                    }
                    Type::MsgReadIndexResp if !earlier => {
                        event.with("commit", Value::uint(self.raft.raft_log.committed))
                    }
                    _ => event,
                });
                return None;
            }
        };
        let sent = self
            .outcome
            .messages
            .iter()
            .find(|(message, _)| message.get_msg_type() == reply);
        let value = sent.map_or(Value::constant("Nil"), |(message, _)| describe(message));
        let held = Value::Bool(sent.is_some_and(|(_, held)| *held));
        let log = &self.raft.raft_log;
        let (last, commit) = (
            ("last", Value::uint(log.last_index())),
            ("commit", Value::uint(log.committed)),
        );
        emit(event(
            name,
            [
                ("m", arrival.described),
                ("reply", value),
                ("held", held),
                last,
                commit,
            ],
        ));
        Some(reply)
    }

    /// Returns the next index of a peer before the leader sent it more entries.
    fn next_index(&self, peer: u64) -> Value {
        let progress = self.raft.prs().get(peer).filter(|_| self.leads());
        let first = self
            .outcome
            .of_type(MessageType::MsgAppend)
            .find(|message| message.get_to() == peer);
        let sent = first.map_or(u64::MAX, |message| message.get_index().saturating_add(1));
        Value::uint(progress.map_or(0, |progress| progress.next_idx.min(sent)))
    }

    /// Emits a change of the role. Returns the type of the sent messages that it explains.
    fn role(&self, emit: &mut impl FnMut(Event)) -> Option<MessageType> {
        let waits = self.raft.term == self.before.term && self.raft.leader_id == 0;
        match (self.before.role, self.raft.state) {
            (StateRole::Leader, StateRole::Leader) if self.raft.term == self.before.term => {}
            (StateRole::PreCandidate, StateRole::Candidate) => {
                return Some(self.asks_for("WinPreVote", MessageType::MsgRequestVote, emit));
            }
            (_, StateRole::Leader) => {
                let (term, last) = (
                    Value::uint(self.raft.term),
                    Value::uint(self.raft.raft_log.last_index()),
                );
                emit(event(
                    "BecomeLeader",
                    [self.node(), ("term", term), ("last", last)],
                ));
            }
            (StateRole::Candidate, StateRole::Follower) if waits => {
                emit(event("StepDown", [self.node()]))
            }
            (StateRole::PreCandidate, StateRole::Follower) if waits => {
                emit(event("LosePreVote", [self.node()]))
            }
            _ => {}
        }
        None
    }

    /// Emits the other sent messages, except those for reads.
    fn sent(&self, explained: Option<MessageType>, emit: &mut impl FnMut(Event)) {
        let apart = [MessageType::MsgReadIndex, MessageType::MsgReadIndexResp];
        let more = |message: &&Message| {
            Some(message.get_msg_type()) != explained && !apart.contains(&message.get_msg_type())
        };
        let messages = self.outcome.messages.iter().map(|(message, _)| message);
        let sent: Vec<Value> = messages.filter(more).map(describe).collect();
        if !sent.is_empty() {
            emit(event("Send", [self.node(), ("sent", Value::Set(sent))]));
        }
    }

    /// Emits the completed reads in the order of their arrival, and the answers to forwarded reads.
    fn read(&self, emit: &mut impl FnMut(Event)) {
        if !self.leads() {
            return;
        }
        let own = self
            .outcome
            .reads
            .iter()
            .map(|read| (number(&read.request_ctx), read.index));
        let others = self.outcome.of_type(MessageType::MsgReadIndexResp);
        let mut done: Vec<(u64, u64)> = own
            .chain(others.map(|message| (message::read_number(message), message.get_index())))
            .collect();
        done.sort_by_key(|(read, _)| self.reads.iter().position(|came| came == read));
        for (read, index) in done {
            let (number, values) = (
                ("r", Value::uint(read)),
                ("values", self.values_up_to(index)),
            );
            emit(event(
                "ReadDone",
                [self.node(), number, ("index", Value::uint(index)), values],
            ));
        }
        for message in self.outcome.of_type(MessageType::MsgReadIndexResp) {
            emit(event("AnswerRead", [self.node(), ("m", describe(message))]));
        }
    }

    /// Returns the writes that the leader acknowledges to clients.
    fn done(&self) -> Value {
        let applied = self
            .outcome
            .applied
            .iter()
            .filter(|_| self.leads())
            .map(Record::of);
        written(applied)
    }

    /// Returns the result of a read at this index.
    fn values_up_to(&self, index: u64) -> Value {
        let entries = self.raft.raft_log.all_entries();
        written(
            entries
                .iter()
                .filter(|entry| entry.get_index() <= index)
                .map(Record::of),
        )
    }

    fn restarted(&self) -> Event {
        let log = message::entries(self.raft.raft_log.all_entries().iter().map(Record::of));
        self.observed("Restarted")
            .with("log", log)
            .with("first", Value::uint(FIRST + 1))
    }

    fn node(&self) -> (&'static str, Value) {
        ("i", Value::Node(self.id))
    }

    fn observed(&self, name: &'static str) -> Event {
        let fields = [
            self.node(),
            ("term", Value::uint(self.before.term)),
            ("vote", node_or_nil(self.raft.vote)),
            ("last", Value::uint(self.before.last)),
            ("lastTerm", Value::uint(self.raft.raft_log.last_term())),
            ("commit", Value::uint(self.before.commit)),
        ];
        event(name, fields)
    }
}

fn written(records: impl Iterator<Item = Record>) -> Value {
    Value::Seq(
        records
            .filter(|record| record.value != NO_OP)
            .map(|record| Value::uint(record.value))
            .collect(),
    )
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
    event("Ignored", [("m", describe(message))])
}

/// Emits that the crate could not start. The spec has no such step, so this is a failure.
pub fn refusal(id: NodeId, error: &raft::Error) -> Event {
    event(
        "StartRefused",
        [
            ("i", Value::Node(id)),
            ("error", Value::Str(Text::Owned(error.to_string()))),
        ],
    )
}

fn event<const N: usize>(name: &'static str, fields: [(&'static str, Value); N]) -> Event {
    let fields = Vec::from(fields.map(|(name, value)| (Text::Borrowed(name), value)));
    Event {
        fields,
        ..Event::new(name)
    }
}
