//! The events that a node reports.

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::{Event, Text, Value};
use raft::eraftpb::{Entry, Message, MessageType};
use raft::{Raft, ReadState, StateRole};

use crate::change::Change;
use crate::disk::Record;
use crate::message::{self, describe, node_or_nil};
use crate::storage::Log;

/// The reason for which a node acts.
pub enum Cause {
    /// The node restarts after a crash.
    Restart,
    /// The timer fires, or a tick passes.
    Time,
    /// A client writes a value.
    Write(u64),
    /// A client sends a read with this number.
    Read(u64),
    /// A client asks for a transfer of the leadership.
    Transfer(NodeId),
    /// A client asks for a change of members.
    Change(u64, Change),
    /// The node applied the entry at this index, which changes the members.
    Applied(u64),
    /// A client repeats a read.
    RetriedRead(u64),
    /// The disk was synced.
    Sync,
    /// A message arrives.
    Message(Arrival),
}

/// The relevant fields of a message that arrives.
pub struct Arrival {
    kind: MessageType,
    from: u64,
    term: u64,
    described: Value,
}

impl Arrival {
    pub fn of(message: &Message) -> Arrival {
        Arrival {
            kind: message.msg_type,
            from: message.from,
            term: message.term,
            described: describe(message),
        }
    }
}

/// The part of a node's state that is compared before and after an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Standing {
    term: u64,
    role: StateRole,
    pub(crate) commit: u64,
    pub(crate) last: u64,
}

impl Standing {
    pub fn of(raft: &Raft<Log>) -> Standing {
        let (log, state) = (&raft.raft_log, raft.state);
        Standing {
            term: raft.term,
            role: state,
            commit: log.committed,
            last: log.last_index(),
        }
    }
}

/// The results of an action.
#[derive(Default)]
pub struct Outcome {
    /// The sent messages, and whether each one waits until the disk is synced.
    pub messages: Vec<(Message, bool)>,
    /// The completed reads.
    pub reads: Vec<ReadState>,
    /// The applied entries.
    pub applied: Vec<Entry>,
    /// Whether a snapshot replaced the log.
    pub restored: bool,
    /// Whether the node compacted its log.
    pub compacted: bool,
}

impl Outcome {
    pub fn send(&mut self, messages: Vec<Message>, held: bool) {
        self.messages
            .extend(messages.into_iter().map(|message| (message, held)));
    }

    /// Returns the receivers of the snapshots that were sent after the first `seen` messages, and updates `seen`.
    pub fn snapshots_to(&self, seen: &mut usize) -> Vec<u64> {
        let new = self
            .messages
            .iter()
            .skip(std::mem::replace(seen, self.messages.len()));
        new.filter(|(message, _)| message.msg_type == MessageType::MsgSnapshot)
            .map(|(message, _)| message.to)
            .collect()
    }
}

/// An action of a node, from which the events are derived.
pub struct Report<'a> {
    pub id: NodeId,
    /// The state after the action.
    pub raft: &'a Raft<Log>,
    /// The state before the action.
    pub before: Standing,
    /// The results of the action.
    pub outcome: &'a Outcome,
    /// Whether members change by joint consensus.
    pub joint: bool,
}

impl Report<'_> {
    /// Reports the events in the order of the steps in the spec.
    pub fn emit(&self, cause: Cause, mut emit: impl FnMut(Event)) {
        let caused = self.cause(cause, &mut emit);
        let explained = self.role(&mut emit).or(caused);
        if self.leader_committed() {
            emit(self.advanced());
        }
        self.left_by_itself(&mut emit);
        self.sent(explained, &mut emit);
        for read in &self.outcome.reads {
            let number = Value::uint(message::read_number(&read.request_ctx));
            let values = ("values", self.values_up_to(read.index));
            emit(event(
                "ReadDone",
                [
                    self.node(),
                    ("r", number),
                    ("index", Value::uint(read.index)),
                    values,
                ],
            ));
        }
        if let Some(first) = self.outcome.applied.first() {
            let entries = message::entries(self.outcome.applied.iter().map(Record::of));
            let first = ("first", Value::uint(first.index));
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
        if self.outcome.compacted {
            let base = self.raft.store().base();
            let (last, term) = (
                ("last", Value::uint(base.last)),
                ("lastTerm", Value::uint(base.term)),
            );
            emit(event("Compact", [self.node(), last, term]));
        }
    }

    /// Returns whether a leader has increased its commit index.
    pub fn leader_committed(&self) -> bool {
        self.raft.state == StateRole::Leader && self.raft.raft_log.committed > self.before.commit
    }

    /// Reports the reason of the action. Returns the type of the sent messages that this event already contains.
    fn cause(&self, cause: Cause, emit: &mut impl FnMut(Event)) -> Option<MessageType> {
        match cause {
            Cause::Restart => emit(self.restarted()),
            Cause::Sync => emit(self.observed("Synced")),
            Cause::Time => return self.timeout(emit),
            Cause::Write(value) => {
                if self.raft.raft_log.last_index() > self.before.last {
                    let (index, term) = (
                        Value::uint(self.raft.raft_log.last_index()),
                        Value::uint(self.raft.term),
                    );
                    emit(event(
                        "ClientRequest",
                        [
                            self.node(),
                            ("v", Value::uint(value)),
                            ("index", index),
                            ("term", term),
                        ],
                    ));
                }
            }
            Cause::Read(number) => emit(event(
                "ClientRead",
                [self.node(), ("r", Value::uint(number))],
            )),
            Cause::Change(value, change) => self.change(value, change, emit),
            Cause::Applied(index) => emit(self.applied_change(index)),
            Cause::Transfer(to) => emit(event(
                "TransferLeader",
                [self.node(), ("j", Value::Node(to))],
            )),
            Cause::RetriedRead(number) => emit(event(
                "RetryRead",
                [self.node(), ("r", Value::uint(number))],
            )),
            Cause::Message(arrival) => return self.arrival(arrival, emit),
        }
        None
    }

    fn timeout(&self, emit: &mut impl FnMut(Event)) -> Option<MessageType> {
        if self.sends(MessageType::MsgRequestPreVote) {
            return Some(self.asks_for("PreTimeout", MessageType::MsgRequestPreVote, emit));
        }
        let is_candidate =
            self.raft.term > self.before.term && self.raft.state != StateRole::Follower;
        is_candidate.then(|| self.asks_for("Timeout", MessageType::MsgRequestVote, emit))
    }

    /// Reports that the node asks for votes. Returns the type of the requests.
    fn asks_for(
        &self,
        name: &'static str,
        kind: MessageType,
        emit: &mut impl FnMut(Event),
    ) -> MessageType {
        emit(event(
            name,
            [
                self.node(),
                ("requests", self.messages(|other| other == kind)),
            ],
        ));
        kind
    }

    fn sends(&self, kind: MessageType) -> bool {
        self.outcome
            .messages
            .iter()
            .any(|(message, _)| message.msg_type == kind)
    }

    /// Reports that a message arrived, together with the reply. Returns the type of the reply.
    fn arrival(&self, arrival: Arrival, emit: &mut impl FnMut(Event)) -> Option<MessageType> {
        let arrived = ("m", arrival.described);
        let earlier = arrival.term < self.before.term;
        let (name, reply) = match arrival.kind {
            MessageType::MsgRequestPreVote => (
                "HandlePreVoteRequest",
                MessageType::MsgRequestPreVoteResponse,
            ),
            MessageType::MsgAppend | MessageType::MsgHeartbeat
                if earlier && self.sends(MessageType::MsgAppendResponse) =>
            {
                ("HandleEarlierRequest", MessageType::MsgAppendResponse)
            }
            MessageType::MsgSnapshot if !earlier => {
                ("HandleSnapshotRequest", MessageType::MsgAppendResponse)
            }
            MessageType::MsgTimeoutNow if !earlier => {
                let requests = (
                    "requests",
                    self.messages(|kind| kind == MessageType::MsgRequestVote),
                );
                emit(event("HandleTimeoutNow", [arrived, requests]));
                return Some(MessageType::MsgRequestVote);
            }
            _ if earlier => {
                emit(event("Ignored", [arrived]));
                return None;
            }
            MessageType::MsgRequestVote => {
                ("HandleVoteRequest", MessageType::MsgRequestVoteResponse)
            }
            MessageType::MsgAppend => ("HandleAppendRequest", MessageType::MsgAppendResponse),
            MessageType::MsgHeartbeat => {
                ("HandleHeartbeatRequest", MessageType::MsgHeartbeatResponse)
            }
            other => {
                emit(self.response(other, arrival.from, arrived));
                return None;
            }
        };
        let sent = self
            .outcome
            .messages
            .iter()
            .find(|(message, _)| message.msg_type == reply);
        let value = sent.map_or(Value::constant("Nil"), |(message, _)| describe(message));
        let held = Value::Bool(sent.is_some_and(|(_, held)| *held));
        let log = &self.raft.raft_log;
        let (last, commit) = (
            ("last", Value::uint(log.last_index())),
            ("commit", Value::uint(log.committed)),
        );
        let event = event(
            name,
            [arrived, ("reply", value), ("held", held), last, commit],
        );
        let is_snapshot = arrival.kind == MessageType::MsgSnapshot;
        emit(if is_snapshot {
            event.with("restored", Value::Bool(self.outcome.restored))
        } else {
            event
        });
        Some(reply)
    }

    /// Returns the event for a message that needs no reply.
    fn response(&self, kind: MessageType, from: u64, arrived: (&'static str, Value)) -> Event {
        match kind {
            _ if self.raft.prs().get(from).is_none() => event("HandleResponseOfOther", [arrived]),
            MessageType::MsgRequestVoteResponse => event("HandleVoteResponse", [arrived]),
            MessageType::MsgRequestPreVoteResponse => event("HandlePreVoteResponse", [arrived]),
            MessageType::MsgAppendResponse => event(
                "HandleAppendResponse",
                [arrived, ("next", Value::uint(self.next_index(from)))],
            ),
            MessageType::MsgHeartbeatResponse => event("HandleHeartbeatResponse", [arrived]),
            _ => event("HandleOther", [arrived]),
        }
    }

    /// Returns the index from which a leader continues to send entries to a node that answered. If the leader has
    /// already sent entries in this action, this is the index before them.
    fn next_index(&self, peer: u64) -> u64 {
        let Some(progress) = self
            .raft
            .prs()
            .get(peer)
            .filter(|_| self.raft.state == StateRole::Leader)
        else {
            return 0;
        };
        let mut sent = self.outcome.messages.iter().map(|(message, _)| message);
        let first =
            sent.find(|message| message.msg_type == MessageType::MsgAppend && message.to == peer);
        first.map_or(progress.next_idx, |message| {
            progress.next_idx.min(message.index.saturating_add(1))
        })
    }

    /// Reports a new role. Returns the type of the sent messages that this event already contains.
    fn role(&self, emit: &mut impl FnMut(Event)) -> Option<MessageType> {
        let same_term = self.raft.term == self.before.term;
        match (self.before.role, self.raft.state) {
            (StateRole::Leader, StateRole::Leader) if same_term => {}
            (StateRole::Leader, StateRole::Follower) if same_term => {
                emit(event("LeaderLeaves", [self.node()]))
            }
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
            (StateRole::Candidate | StateRole::PreCandidate, StateRole::Follower)
                if same_term && self.raft.leader_id == 0 && self.learned_of_change() =>
            {
                emit(event("StepDownForChange", [self.node()]));
            }
            (StateRole::Candidate, StateRole::Follower)
                if same_term && self.raft.leader_id == 0 =>
            {
                emit(event("StepDown", [self.node()]));
            }
            (StateRole::PreCandidate, StateRole::Follower)
                if same_term && self.raft.leader_id == 0 =>
            {
                emit(event("LosePreVote", [self.node()]));
            }
            _ => {}
        }
        None
    }

    /// Reports the sent messages that no earlier event contains.
    fn sent(&self, explained: Option<MessageType>, emit: &mut impl FnMut(Event)) {
        for (message, _) in self
            .outcome
            .messages
            .iter()
            .filter(|(sent, _)| sent.msg_type == MessageType::MsgTimeoutNow)
        {
            emit(event(
                "SendTimeoutNow",
                [self.node(), ("j", Value::Node(message::node(message.to)))],
            ));
        }
        for (message, _) in self
            .outcome
            .messages
            .iter()
            .filter(|(sent, _)| sent.msg_type == MessageType::MsgSnapshot)
        {
            emit(event(
                "SendSnapshot",
                [self.node(), ("m", describe(message))],
            ));
        }
        let apart = [MessageType::MsgTimeoutNow, MessageType::MsgSnapshot];
        let more = |kind| Some(kind) != explained && !apart.contains(&kind);
        if self
            .outcome
            .messages
            .iter()
            .any(|(message, _)| more(message.msg_type))
        {
            emit(event("Send", [self.node(), ("sent", self.messages(more))]));
        }
    }

    fn messages(&self, chosen: impl Fn(MessageType) -> bool) -> Value {
        let messages = self.outcome.messages.iter().map(|(message, _)| message);
        let mut described = Vec::with_capacity(messages.len());
        described.extend(
            messages
                .filter(|message| chosen(message.msg_type))
                .map(describe),
        );
        Value::Set(described)
    }

    /// Returns the writes that are confirmed to clients: those that a leader applied.
    fn done(&self) -> Value {
        let leads = self.raft.state == StateRole::Leader;
        let applied = self
            .outcome
            .applied
            .iter()
            .filter(|_| leads)
            .map(Record::of);
        message::numbers(applied.filter(Record::is_write).map(|record| record.value))
    }

    /// Returns the event of a restart with the log on the disk. `first` is the index of the first entry, if it is not
    /// 1.
    fn restarted(&self) -> Event {
        let log = message::entries(self.raft.raft_log.all_entries().iter().map(Record::of));
        let restarted = self.observed("Restarted").with("log", log);
        match self.raft.store().base().last {
            0 => restarted,
            last => restarted.with("first", Value::uint(last + 1)),
        }
    }

    /// Returns the result of a read after the entries up to an index are applied.
    fn values_up_to(&self, index: u64) -> Value {
        let entries = self.raft.raft_log.all_entries();
        let records = entries
            .iter()
            .filter(|entry| entry.index <= index)
            .map(Record::of);
        let later = records.filter(Record::is_write).map(|record| record.value);
        message::numbers(
            self.raft
                .store()
                .base()
                .written
                .iter()
                .copied()
                .chain(later),
        )
    }

    pub(crate) fn node(&self) -> (&'static str, Value) {
        ("i", Value::Node(self.id))
    }

    /// Creates an event with the node's term, vote, end of the log and commit index.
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

/// Returns the event for a node that the crate refused to start. The spec has no such action, so this is a failure.
pub fn refusal(id: NodeId, error: &raft::Error) -> Event {
    event(
        "StartRefused",
        [
            ("i", Value::Node(id)),
            ("error", Value::Str(Text::Owned(error.to_string()))),
        ],
    )
}

pub(crate) fn event<const N: usize>(
    name: &'static str,
    fields: [(&'static str, Value); N],
) -> Event {
    let fields = Vec::from(fields.map(|(name, value)| (Text::Borrowed(name), value)));
    Event {
        fields,
        ..Event::new(name)
    }
}
