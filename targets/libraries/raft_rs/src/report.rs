//! The events that a node reports.

use modelfuzz::{Event, NodeId, Text, Value};
use raft::eraftpb::{Entry, Message, MessageType};
use raft::{Raft, ReadState, StateRole};

use crate::change::Change;
use crate::clients::Clients;
use crate::disk::Record;
use crate::message::{self, describe, node_or_nil};
use crate::settings::Settings;
use crate::storage::Log;

/// What triggered a node's action.
pub enum Cause {
    /// The node restarts after a crash.
    Restart,
    Tick,
    /// The timer fires at once.
    Timeout,
    /// A client writes a value.
    Write(u64),
    /// A client sends a read with this number.
    Read(u64),
    /// A client asks for a leadership transfer.
    Transfer(NodeId),
    /// A client asks for a membership change.
    Change(u64, Change),
    /// The node applied the entry at this index, which changes the members.
    Applied(u64),
    /// A client retries a read.
    RetriedRead(u64),
    /// The disk was synced.
    Sync,
    /// This many of the spec's pending writes have completed, but the disk is not yet up to date.
    PartialSync(u64),
    /// A message arrives.
    Message(Arrival),
    /// The transport could not send something to this node.
    TransportError(u64),
    /// The input is not a spec step. For example, a follower passes a call to its leader.
    Other,
}

/// The relevant fields of an incoming message.
pub struct Arrival {
    pub kind: MessageType,
    pub from: u64,
    pub term: u64,
    /// Whether the node must ignore this vote request.
    pub is_ignored: bool,
    described: Value,
}

impl Arrival {
    pub fn of(message: &Message, is_ignored: bool) -> Arrival {
        Arrival {
            kind: message.msg_type,
            from: message.from,
            term: message.term,
            is_ignored,
            described: describe(message),
        }
    }
}

/// The part of a node's state that is compared before and after an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Status {
    pub term: u64,
    pub role: StateRole,
    pub commit: u64,
    pub last: u64,
}

impl Status {
    pub fn of(raft: &Raft<Log>) -> Status {
        Status {
            term: raft.term,
            role: raft.state,
            commit: raft.raft_log.committed,
            last: raft.raft_log.last_index(),
        }
    }
}

/// The results of an action.
#[derive(Clone, Default)]
pub struct Outcome {
    /// The sent messages, and whether each one waits until the disk is synced.
    pub messages: Vec<(Message, bool)>,
    /// The new contents of messages that an earlier step has created.
    pub merged: Vec<Message>,
    /// The completed reads.
    pub reads: Vec<ReadState>,
    /// The applied entries.
    pub applied: Vec<Entry>,
    /// Whether the node compacted its log.
    pub compacted: bool,
}

impl Outcome {
    pub fn send(&mut self, messages: Vec<Message>, held: bool) {
        self.messages
            .extend(messages.into_iter().map(|message| (message, held)));
    }

    /// Returns the receivers of the snapshots that were sent after the first `seen` messages, and
    /// updates `seen`.
    pub fn snapshots_to(&self, seen: &mut usize) -> Vec<u64> {
        let mut receivers = Vec::new();
        for (message, _) in &self.messages[*seen..] {
            if message.msg_type == MessageType::MsgSnapshot {
                receivers.push(message.to);
            }
        }

        *seen = self.messages.len();
        receivers
    }
}

/// A node action, from which the events are derived.
pub struct Report<'a> {
    pub id: NodeId,
    /// The state after the action.
    pub raft: &'a Raft<Log>,
    /// The state before the action.
    pub before: Status,
    /// Whether a snapshot replaced the log.
    pub restored: bool,
    /// The results of the action.
    pub outcome: &'a Outcome,
    pub settings: &'a Settings,
}

impl Report<'_> {
    /// Reports the events in the spec's step order.
    pub fn emit(&self, cause: Cause, clients: &mut Clients, mut emit: impl FnMut(Event)) {
        let is_tick = matches!(cause, Cause::Tick);
        let caused = self.cause(cause, &mut emit);
        // Messages of this type are already part of an event, so `Send` must leave them out.
        let explained = self.role(is_tick, &mut emit).or(caused);
        if self.leader_committed() {
            let mut event = self.advanced();
            if self.raft.prs().is_singleton() {
                event = event.with("aloneIn", self.raft.term);
            }
            emit(event);
        }
        self.sent(explained, &mut emit);

        // The crate ends a joint consensus when it learns that entries are applied. It has created
        // its messages before, from the shorter log.
        self.left_by_itself(&mut emit);

        self.reads_done(clients, &mut emit);
        if let Some(first) = self.outcome.applied.first() {
            emit(self.applied(first.index));
        }
        if self.outcome.compacted {
            emit(self.compacted());
        }
    }

    /// Reports the reads that a leader has completed, for its own clients and for followers.
    fn reads_done(&self, clients: &mut Clients, emit: &mut impl FnMut(Event)) {
        let mut done = Vec::new();

        // A follower's reads come from a message, which has its own event.
        if self.before.role == StateRole::Leader && self.raft.term == self.before.term {
            for read in &self.outcome.reads {
                let number = message::read_number(&read.request_ctx);
                let event = self
                    .event("ReadDone")
                    .with("r", Value::uint(number))
                    .with("index", Value::uint(read.index));
                done.push((number, event));
            }
        }
        for (response, _) in self.sent_of(MessageType::MsgReadIndexResp) {
            let number = message::read_number(&response.entries[0].data);
            done.push((
                number,
                self.event("AnswerRead").with("m", describe(response)),
            ));
        }

        done.sort_by_key(|(number, _)| clients.position_of(*number));
        for (number, event) in done {
            clients.complete(number);
            emit(event);
        }
    }

    fn applied(&self, first: u64) -> Event {
        let entries = message::entries(self.outcome.applied.iter().map(Record::of));
        self.event("Apply")
            .with("first", Value::uint(first))
            .with("entries", entries)
    }

    fn compacted(&self) -> Event {
        let base = self.raft.store().base();
        self.event("Compact")
            .with("last", Value::uint(base.last))
            .with("lastTerm", Value::uint(base.term))
    }

    /// Returns whether a leader has increased its commit index.
    pub fn leader_committed(&self) -> bool {
        self.raft.state == StateRole::Leader && self.raft.raft_log.committed > self.before.commit
    }

    /// Reports the trigger for the action. Returns the type of the sent messages that this event
    /// already contains.
    fn cause(&self, cause: Cause, emit: &mut impl FnMut(Event)) -> Option<MessageType> {
        match cause {
            Cause::Restart => emit(self.restarted()),
            Cause::Sync => emit(self.observed("Synced")),
            Cause::PartialSync(count) => {
                emit(
                    self.event("CompleteWrites")
                        .with("count", Value::uint(count)),
                );
            }
            Cause::Tick | Cause::Timeout => return self.timeout(emit),
            Cause::Write(value) => {
                // If the crate has dropped the proposal, there is no step to report.
                let index = self.proposed_index();
                if index <= self.raft.raft_log.last_index() && self.change_at(index).is_none() {
                    let request = self.event("ClientRequest").with("v", Value::uint(value));
                    emit(self.with_entry(request, index));
                }
            }
            Cause::Read(read) => emit(self.event("ClientRead").with("r", Value::uint(read))),
            Cause::Change(value, change) => self.change(value, change, emit),
            Cause::Applied(index) => self.applied_change(index, emit),
            Cause::Transfer(to) => emit(self.event("TransferLeader").with("j", Value::Node(to))),
            Cause::RetriedRead(read) => emit(self.event("RetryRead").with("r", Value::uint(read))),
            Cause::Message(arrival) => return self.arrival(arrival, emit),
            Cause::TransportError(peer) => {
                let peer = Value::Node(message::node(peer));
                emit(self.event("TransportError").with("j", peer));
            }
            Cause::Other => {}
        }
        None
    }

    /// Reports a new election or pre-vote, if one has started. Returns the type of its requests.
    fn timeout(&self, emit: &mut impl FnMut(Event)) -> Option<MessageType> {
        if self.sends(MessageType::MsgRequestPreVote) {
            return Some(self.asks_for("PreTimeout", MessageType::MsgRequestPreVote, emit));
        }
        if self.raft.term == self.before.term || self.raft.state == StateRole::Follower {
            return None;
        }

        // A single voter wins its pre-vote without sending anything.
        if self.raft.pre_vote && self.raft.state == StateRole::Leader {
            self.asks_for("PreTimeout", MessageType::MsgRequestPreVote, emit);
            return Some(self.asks_for("WinPreVote", MessageType::MsgRequestVote, emit));
        }
        Some(self.asks_for("Timeout", MessageType::MsgRequestVote, emit))
    }

    /// Reports that the node asks for votes. Returns the request type.
    fn asks_for(
        &self,
        name: &'static str,
        kind: MessageType,
        emit: &mut impl FnMut(Event),
    ) -> MessageType {
        let requests = self.messages(|other| other == kind);
        emit(self.event(name).with("requests", requests));
        kind
    }

    fn sends(&self, kind: MessageType) -> bool {
        self.sent_of(kind).next().is_some()
    }

    /// Lists the sent messages of a type, and whether each message waits for the disk.
    fn sent_of(&self, kind: MessageType) -> impl Iterator<Item = &(Message, bool)> {
        self.outcome
            .messages
            .iter()
            .filter(move |(message, _)| message.msg_type == kind)
    }

    /// Reports that a message arrived, together with the reply. Returns the reply type.
    fn arrival(&self, arrival: Arrival, emit: &mut impl FnMut(Event)) -> Option<MessageType> {
        let arrived = ("m", arrival.described);
        let earlier = arrival.term < self.before.term;

        // The order of the arms matters. The crate ignores messages from earlier terms, except for
        // pre-votes and requests of leaders.
        let (name, reply) = match arrival.kind {
            _ if arrival.is_ignored => {
                emit(event("Ignored", [arrived]));
                return None;
            }
            MessageType::MsgRequestPreVote => (
                "HandlePreVoteRequest",
                MessageType::MsgRequestPreVoteResponse,
            ),
            // With pre-votes or `check_quorum`, the crate answers an old leader, so that it learns the new term.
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

        let (described, held) = match self.sent_of(reply).next() {
            Some((message, held)) => (describe(message), *held),
            None => (Value::constant("Nil"), false),
        };
        let fields = [
            arrived,
            ("reply", described),
            ("held", Value::Bool(held)),
            ("last", Value::uint(self.raft.raft_log.last_index())),
            ("commit", Value::uint(self.raft.raft_log.committed)),
        ];

        let mut event = event(name, fields);
        if arrival.kind == MessageType::MsgSnapshot {
            event = event.with("restored", Value::Bool(self.restored));
        }
        emit(event);
        Some(reply)
    }

    /// Returns the event for a message that needs no reply.
    fn response(&self, kind: MessageType, from: u64, arrived: (&'static str, Value)) -> Event {
        match kind {
            MessageType::MsgReadIndexResp => {
                let commit = Value::uint(self.raft.raft_log.committed);
                event("HandleReadResponse", [arrived, ("commit", commit)])
            }
            // The sender is not a member.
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

    /// Returns the index from which a leader continues to send entries to a node that answered.
    /// The index of the first entry that the leader has already sent in this action, if any.
    fn next_index(&self, peer: u64) -> u64 {
        let next = match self.raft.prs().get(peer) {
            Some(progress) if self.raft.state == StateRole::Leader => progress.next_idx,
            _ => return 0,
        };

        for (message, _) in self.sent_of(MessageType::MsgAppend) {
            if message.to == peer {
                // `message.index` is the index of the entry before the sent entries.
                return next.min(message.index + 1);
            }
        }
        next
    }

    /// Reports a new role. Returns the type of the sent messages that this event already contains.
    fn role(&self, is_tick: bool, emit: &mut impl FnMut(Event)) -> Option<MessageType> {
        use StateRole::{Candidate, Follower, Leader, PreCandidate};

        let same_term = self.raft.term == self.before.term;
        // A new term or a new leader comes from a message, whose event explains the new role.
        let gave_up = same_term && self.raft.leader_id == 0;

        match (self.before.role, self.raft.state) {
            (Leader, Leader) if same_term => {}
            (Leader, Follower) if same_term && is_tick => emit(self.event("LoseQuorum")),
            (Leader, Follower) if same_term => emit(self.event("LeaderLeaves")),
            (PreCandidate, Candidate) => {
                return Some(self.asks_for("WinPreVote", MessageType::MsgRequestVote, emit));
            }
            (_, Leader) => emit(self.elected()),
            (Candidate | PreCandidate, Follower) if gave_up && self.learned_of_change() => {
                emit(self.event("StepDownForChange"));
            }
            (Candidate, Follower) if gave_up => emit(self.event("StepDown")),
            (PreCandidate, Follower) if gave_up => emit(self.event("LosePreVote")),
            _ => {}
        }
        None
    }

    fn elected(&self) -> Event {
        let event = self
            .event("BecomeLeader")
            .with("term", Value::uint(self.raft.term))
            .with("last", Value::uint(self.raft.raft_log.last_index()));

        if self.raft.prs().is_singleton() {
            event.with("alone", true)
        } else {
            event
        }
    }

    /// Reports the sent messages that no earlier event contains.
    fn sent(&self, explained: Option<MessageType>, emit: &mut impl FnMut(Event)) {
        for message in &self.outcome.merged {
            emit(self.event("MergeAppend").with("m", describe(message)));
        }
        for (message, _) in self.sent_of(MessageType::MsgTimeoutNow) {
            let receiver = Value::Node(message::node(message.to));
            emit(self.event("SendTimeoutNow").with("j", receiver));
        }
        for (message, _) in self.sent_of(MessageType::MsgSnapshot) {
            emit(self.event("SendSnapshot").with("m", describe(message)));
        }

        // The calls that a follower forwards count when they reach the leader.
        let reported = [
            MessageType::MsgTimeoutNow,
            MessageType::MsgSnapshot,
            MessageType::MsgReadIndexResp,
            MessageType::MsgPropose,
            MessageType::MsgReadIndex,
        ];
        let others = self.messages(|kind| Some(kind) != explained && !reported.contains(&kind));
        if others != Value::Set(Vec::new()) {
            emit(self.event("Send").with("sent", others));
        }
    }

    /// Returns the set of the sent messages whose type is chosen.
    fn messages(&self, chosen: impl Fn(MessageType) -> bool) -> Value {
        let mut described = Vec::new();
        for (message, _) in &self.outcome.messages {
            if chosen(message.msg_type) {
                described.push(describe(message));
            }
        }
        Value::Set(described)
    }

    /// Returns the restart event, with the log on disk. `first` is the index of the first
    /// entry, if it is not 1.
    fn restarted(&self) -> Event {
        let log = message::entries(self.raft.raft_log.all_entries().iter().map(Record::of));
        let restarted = self.observed("Restarted").with("log", log);

        match self.raft.store().base().last {
            0 => restarted,
            last => restarted.with("first", Value::uint(last + 1)),
        }
    }

    /// Creates an event of this node.
    pub(crate) fn event(&self, name: &'static str) -> Event {
        Event::new(name).with("i", Value::Node(self.id))
    }

    /// Returns the index of a client's entry. It need not be the last one, because the crate can end a
    /// joint consensus in the same step.
    pub(crate) fn proposed_index(&self) -> u64 {
        self.before.last + 1
    }

    /// Adds the index and the term of an entry that the leader has just appended.
    pub(crate) fn with_entry(&self, event: Event, index: u64) -> Event {
        event
            .with("index", Value::uint(index))
            .with("term", Value::uint(self.raft.term))
    }

    /// Creates an event with the node's term, vote, end of the log and commit index. The indices
    /// are those before the action, because later events report their changes.
    fn observed(&self, name: &'static str) -> Event {
        let fields = [
            ("i", Value::Node(self.id)),
            ("term", Value::uint(self.before.term)),
            ("vote", node_or_nil(self.raft.vote)),
            ("last", Value::uint(self.before.last)),
            ("lastTerm", Value::uint(self.raft.raft_log.last_term())),
            ("commit", Value::uint(self.before.commit)),
        ];
        event(name, fields)
    }
}

/// Creates an event with one allocation for all fields.
fn event<const N: usize>(name: &'static str, fields: [(&'static str, Value); N]) -> Event {
    let fields = Vec::from(fields.map(|(name, value)| (Text::Borrowed(name), value)));
    let mut event = Event::new(name);
    event.fields = fields;
    event
}
