//! The representation of messages and entries in the spec.

use modelfuzz::{NodeId, Text, Value};
use raft::eraftpb::{Message, MessageType};

use crate::disk::{Base, Record};

/// Converts the crate's ID for a node, which starts at 1.
pub fn node(raft_id: u64) -> NodeId {
    NodeId(u8::try_from(raft_id - 1).expect("the number belongs to a node"))
}

/// Returns the crate's ID for a node.
pub fn raft_id(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}

/// Returns a node as a value, or `Nil` for the number 0.
pub fn node_or_nil(raft_id: u64) -> Value {
    if raft_id == 0 {
        Value::constant("Nil")
    } else {
        Value::Node(node(raft_id))
    }
}

/// Returns log entries in the spec's representation.
pub fn entries(records: impl Iterator<Item = Record>) -> Value {
    let entry = |record: Record| {
        let mut fields = vec![
            (Text::Borrowed("term"), Value::uint(record.term)),
            (Text::Borrowed("value"), Value::uint(record.value)),
        ];
        if let Some(change) = record.change {
            fields.extend(change.fields());
        }
        Value::Record(fields)
    };
    Value::Seq(records.map(entry).collect())
}

/// Returns a message in the spec's representation.
pub fn describe(message: &Message) -> Value {
    match message.msg_type {
        MessageType::MsgRequestVote => vote_request(message, "VoteRequest"),
        MessageType::MsgRequestVoteResponse => vote_response(message, "VoteResponse"),
        MessageType::MsgRequestPreVote => vote_request(message, "PreVoteRequest"),
        MessageType::MsgRequestPreVoteResponse => vote_response(message, "PreVoteResponse"),
        MessageType::MsgAppend => append_request(message),
        MessageType::MsgAppendResponse => append_response(message),
        MessageType::MsgHeartbeat => heartbeat(message, "HeartbeatRequest"),
        MessageType::MsgHeartbeatResponse => heartbeat(message, "HeartbeatResponse"),
        MessageType::MsgSnapshot => snapshot(message),
        MessageType::MsgTimeoutNow => record(Text::Borrowed("TimeoutNow"), message, []),
        MessageType::MsgReadIndexResp => read_response(message),
        other => record(Text::Owned(format!("{other:?}")), message, []),
    }
}

fn vote_request(message: &Message, name: &'static str) -> Value {
    record(
        Text::Borrowed(name),
        message,
        [
            ("mlastLogIndex", Value::uint(message.index)),
            ("mlastLogTerm", Value::uint(message.log_term)),
            ("mcommitIndex", Value::uint(message.commit)),
            ("mcommitTerm", Value::uint(message.commit_term)),
        ],
    )
}

fn vote_response(message: &Message, name: &'static str) -> Value {
    record(
        Text::Borrowed(name),
        message,
        [
            ("mgranted", Value::Bool(!message.reject)),
            ("mcommitIndex", Value::uint(message.commit)),
            ("mcommitTerm", Value::uint(message.commit_term)),
        ],
    )
}

fn append_request(message: &Message) -> Value {
    record(
        Text::Borrowed("AppendRequest"),
        message,
        [
            ("mprevLogIndex", Value::uint(message.index)),
            ("mprevLogTerm", Value::uint(message.log_term)),
            ("mentries", entries(message.entries.iter().map(Record::of))),
            ("mcommitIndex", Value::uint(message.commit)),
        ],
    )
}

fn append_response(message: &Message) -> Value {
    record(
        Text::Borrowed("AppendResponse"),
        message,
        [
            ("msuccess", Value::Bool(!message.reject)),
            ("mindex", Value::uint(message.index)),
            ("mhint", Value::uint(message.reject_hint)),
            ("mhintTerm", Value::uint(message.log_term)),
            ("mcommitIndex", Value::uint(message.commit)),
        ],
    )
}

fn snapshot(message: &Message) -> Value {
    let base = Base::of(message.get_snapshot());
    let members = base.members;

    let mut fields = vec![
        ("mlastIndex", Value::uint(base.last)),
        ("mlastTerm", Value::uint(base.term)),
        ("mwritten", numbers(base.written.into_iter())),
        ("mmembers", nodes(members.voters.iter().copied())),
    ];
    if members.all_learners().next().is_some() {
        fields.push(("mlearners", nodes(members.all_learners())));
    }
    if members.is_joint() {
        fields.push(("moutgoing", nodes(members.outgoing.into_iter())));
        fields.push(("mauto", Value::Bool(members.auto)));
    }
    record(Text::Borrowed("SnapshotRequest"), message, fields)
}

pub fn nodes(all: impl Iterator<Item = u64>) -> Value {
    let mut nodes: Vec<NodeId> = all.map(node).collect();
    nodes.sort_unstable();
    Value::Set(nodes.into_iter().map(Value::Node).collect())
}

pub fn numbers(all: impl Iterator<Item = u64>) -> Value {
    Value::Seq(all.map(Value::uint).collect())
}

fn heartbeat(message: &Message, name: &'static str) -> Value {
    record(
        Text::Borrowed(name),
        message,
        [
            ("mcommitIndex", Value::uint(message.commit)),
            ("mcontext", Value::uint(read_number(&message.context))),
        ],
    )
}

fn read_response(message: &Message) -> Value {
    record(
        Text::Borrowed("ReadResponse"),
        message,
        [
            (
                "mcontext",
                Value::uint(read_number(&message.entries[0].data)),
            ),
            ("mindex", Value::uint(message.index)),
        ],
    )
}

/// Returns the number of the read in a heartbeat or a completed read, or 0 if there is none.
pub fn read_number(context: &[u8]) -> u64 {
    context.try_into().map_or(0, u64::from_le_bytes)
}

/// Creates a record with the fields that all messages have and some more.
fn record(
    name: Text,
    message: &Message,
    more: impl IntoIterator<Item = (&'static str, Value)>,
) -> Value {
    let common = [
        ("mtype", Value::Str(name)),
        ("mterm", Value::uint(message.term)),
        ("msource", Value::Node(node(message.from))),
        ("mdest", Value::Node(node(message.to))),
    ];

    let fields = common.into_iter().chain(more);
    Value::Record(fields.map(|(name, value)| (name.into(), value)).collect())
}
