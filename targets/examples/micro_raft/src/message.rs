//! Messages and their representation in the spec.

use modelfuzz::{NodeId, Text, Value};

use crate::log::{Entry, Snapshot};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    pub from: NodeId,
    pub to: NodeId,
    /// The sender's term.
    pub term: u64,
    pub body: Body,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Body {
    /// A candidate asks for a vote.
    VoteRequest { last: u64, last_term: u64 },
    /// The answer to a vote request.
    VoteResponse { granted: bool },
    /// A leader sends the entries after `prev`, its commit index and the number of its latest read
    /// (0 if there is none).
    AppendRequest {
        prev: u64,
        prev_term: u64,
        entries: Vec<Entry>,
        commit: u64,
        read: u64,
    },
    /// The answer to an append or snapshot request. `index` is the last matching index or, after a
    /// failure, the index that did not match. `hint` is the index to try next.
    AppendResponse {
        success: bool,
        index: u64,
        hint: u64,
        read: u64,
    },
    /// A leader sends its snapshot to a node that needs compacted entries.
    SnapshotRequest { snapshot: Snapshot, read: u64 },
    /// A node forwards a client's request to the leader. The spec has no such messages.
    Forward { request: u64 },
}

/// Returns a message in the spec's representation.
pub fn describe(message: &Message) -> Value {
    match &message.body {
        Body::VoteRequest { last, last_term } => {
            let fields = [
                ("mlastLogIndex", Value::uint(*last)),
                ("mlastLogTerm", Value::uint(*last_term)),
            ];
            record("VoteRequest", message, fields)
        }
        Body::VoteResponse { granted } => record(
            "VoteResponse",
            message,
            [("mgranted", Value::Bool(*granted))],
        ),
        Body::AppendRequest {
            prev,
            prev_term,
            entries,
            commit,
            read,
        } => {
            let fields = [
                ("mprevLogIndex", Value::uint(*prev)),
                ("mprevLogTerm", Value::uint(*prev_term)),
                ("mentries", Value::Seq(entries.iter().map(entry).collect())),
                ("mcommitIndex", Value::uint(*commit)),
                ("mread", Value::uint(*read)),
            ];
            record("AppendRequest", message, fields)
        }
        Body::AppendResponse {
            success,
            index,
            hint,
            read,
        } => {
            let fields = [
                ("msuccess", Value::Bool(*success)),
                ("mindex", Value::uint(*index)),
                ("mhint", Value::uint(*hint)),
                ("mread", Value::uint(*read)),
            ];
            record("AppendResponse", message, fields)
        }
        Body::SnapshotRequest { snapshot, read } => {
            let fields = [
                ("mlastIndex", Value::uint(snapshot.last)),
                ("mlastTerm", Value::uint(snapshot.last_term)),
                ("mapplied", numbers(&snapshot.applied)),
                ("mmembers", snapshot.members.value()),
                ("mread", Value::uint(*read)),
            ];
            record("SnapshotRequest", message, fields)
        }
        Body::Forward { request } => {
            record("Forward", message, [("mrequest", Value::uint(*request))])
        }
    }
}

/// Returns a sequence of numbers.
pub fn numbers(numbers: &[u64]) -> Value {
    Value::Seq(numbers.iter().map(|number| Value::uint(*number)).collect())
}

/// Returns an entry in the spec's representation.
pub fn entry(entry: &Entry) -> Value {
    Value::record([
        ("term", Value::uint(entry.term)),
        ("request", Value::uint(entry.request)),
        ("members", entry.members.value()),
    ])
}

/// Creates a record with the fields that all messages have and some more.
fn record<const N: usize>(
    name: &'static str,
    message: &Message,
    more: [(&'static str, Value); N],
) -> Value {
    let common = [
        ("mtype", Value::str(name)),
        ("mterm", Value::uint(message.term)),
        ("msource", Value::Node(message.from)),
        ("mdest", Value::Node(message.to)),
    ];

    let mut fields = Vec::with_capacity(N + common.len());
    for (name, value) in common.into_iter().chain(more) {
        fields.push((Text::Borrowed(name), value));
    }
    Value::Record(fields)
}
