//! Converts messages and entries to spec values.

use modelfuzz::{NodeId, Text, Value};
use raft::eraftpb::{Message, MessageType};

use crate::disk::{Record, number};

/// Whether votes and heartbeat responses have a commit index.
pub const HAS_COMMIT_INDEX: bool = cfg!(feature = "0.6.0");

/// Converts one of the crate's IDs, which start at 1, to a node.
pub fn node(raft_id: u64) -> NodeId {
    NodeId(u8::try_from(raft_id.saturating_sub(1)).expect("the number belongs to a node"))
}

pub fn raft_id(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}

pub fn node_or_nil(raft_id: u64) -> Value {
    if raft_id == 0 {
        Value::constant("Nil")
    } else {
        Value::Node(node(raft_id))
    }
}

pub fn entries(records: impl Iterator<Item = Record>) -> Value {
    let entry = |record: Record| {
        Value::record([
            ("term", Value::uint(record.term)),
            ("value", Value::uint(record.value)),
        ])
    };
    Value::Seq(records.map(entry).collect())
}

pub fn describe(message: &Message) -> Value {
    match message.get_msg_type() {
        MessageType::MsgRequestVote => vote_request(message, "VoteRequest"),
        MessageType::MsgRequestVoteResponse => vote_response(message, "VoteResponse"),
        MessageType::MsgRequestPreVote => vote_request(message, "PreVoteRequest"),
        MessageType::MsgRequestPreVoteResponse => vote_response(message, "PreVoteResponse"),
        MessageType::MsgAppend => append_request(message),
        MessageType::MsgAppendResponse => append_response(message),
        MessageType::MsgHeartbeat => heartbeat(message, "HeartbeatRequest", true),
        MessageType::MsgHeartbeatResponse => {
            heartbeat(message, "HeartbeatResponse", HAS_COMMIT_INDEX)
        }
        MessageType::MsgReadIndex => {
            record(Text::Borrowed("ReadRequest"), message, vec![read(message)])
        }
        MessageType::MsgReadIndexResp => {
            let index = ("mindex", Value::uint(message.get_index()));
            record(
                Text::Borrowed("ReadResponse"),
                message,
                vec![read(message), index],
            )
        }
        other => record(Text::Owned(format!("{other:?}")), message, Vec::new()),
    }
}

/// Returns the number of the read that a message forwards or answers.
pub fn read_number(message: &Message) -> u64 {
    message
        .get_entries()
        .first()
        .map_or(0, |entry| number(entry.get_data()))
}

fn read(message: &Message) -> (&'static str, Value) {
    ("mread", Value::uint(read_number(message)))
}

fn vote_request(message: &Message, name: &'static str) -> Value {
    let mut fields = vec![
        ("mlastLogIndex", Value::uint(message.get_index())),
        ("mlastLogTerm", Value::uint(message.get_log_term())),
    ];
    fields.extend(committed(message));
    record(Text::Borrowed(name), message, fields)
}

fn vote_response(message: &Message, name: &'static str) -> Value {
    let mut fields = vec![("mgranted", Value::Bool(!message.get_reject()))];
    fields.extend(committed(message));
    record(Text::Borrowed(name), message, fields)
}

#[cfg(feature = "0.6.0")]
fn committed(message: &Message) -> [(&'static str, Value); 2] {
    [
        ("mcommitIndex", Value::uint(message.get_commit())),
        ("mcommitTerm", Value::uint(message.get_commit_term())),
    ]
}

#[cfg(not(feature = "0.6.0"))]
fn committed(_: &Message) -> [(&'static str, Value); 0] {
    []
}

fn append_request(message: &Message) -> Value {
    let fields = vec![
        ("mprevLogIndex", Value::uint(message.get_index())),
        ("mprevLogTerm", Value::uint(message.get_log_term())),
        (
            "mentries",
            entries(message.get_entries().iter().map(Record::of)),
        ),
        ("mcommitIndex", Value::uint(message.get_commit())),
    ];
    record(Text::Borrowed("AppendRequest"), message, fields)
}

fn append_response(message: &Message) -> Value {
    let mut fields = vec![
        ("msuccess", Value::Bool(!message.get_reject())),
        ("mindex", Value::uint(message.get_index())),
    ];
    if HAS_COMMIT_INDEX {
        fields.push(("mhint", Value::uint(message.get_reject_hint())));
        fields.push(("mhintTerm", Value::uint(message.get_log_term())));
        fields.push(("mcommitIndex", Value::uint(message.get_commit())));
    }
    record(Text::Borrowed("AppendResponse"), message, fields)
}

fn heartbeat(message: &Message, name: &'static str, tells_commit: bool) -> Value {
    let mut fields = vec![("mcontext", Value::uint(number(message.get_context())))];
    if tells_commit {
        fields.push(("mcommitIndex", Value::uint(message.get_commit())));
    }
    record(Text::Borrowed(name), message, fields)
}

fn record(name: Text, message: &Message, more: Vec<(&'static str, Value)>) -> Value {
    let common = [
        ("mtype", Value::Str(name)),
        ("mterm", Value::uint(message.get_term())),
        ("msource", Value::Node(node(message.get_from()))),
        ("mdest", Value::Node(node(message.get_to()))),
    ];

    let fields = common.into_iter().chain(more);
    Value::Record(fields.map(|(name, value)| (name.into(), value)).collect())
}
