//! Messages and their representation in the spec.

use modelfuzz::{NodeId, Text, Value};

use crate::network::{Answer, Appended, Request};
use crate::storage::Record;
use crate::types::{AppendRequest, Vote, index, record, term};

/// A message on a link.
#[derive(Clone, Debug)]
pub struct Wire {
    pub from: NodeId,
    pub to: NodeId,
    /// The RPC number, which a response shares with its request.
    pub call: u64,
    pub content: Content,
}

#[derive(Clone, Debug)]
pub enum Content {
    Request(Request),
    /// The response to a request.
    Response(Asked, Answer),
}

/// The request data that the sender needs when the response arrives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Asked {
    /// The term of the request.
    pub term: u64,
    /// The index of the entry before the sent entries.
    previous: u64,
    /// The index of the last sent entry, or `previous` if the request has no entries.
    last: u64,
}

impl Asked {
    pub fn of(request: &Request) -> Asked {
        match request {
            Request::Vote(request) => Asked {
                term: request.vote.leader_id.term,
                previous: 0,
                last: 0,
            },
            Request::Append(request) => {
                let previous = index(request.prev_log_id);
                let last = request
                    .entries
                    .last()
                    .map_or(previous, |entry| entry.log_id.index);
                Asked {
                    term: request.vote.leader_id.term,
                    previous,
                    last,
                }
            }
        }
    }
}

/// Converts the crate's ID for a node.
pub fn node(number: u64) -> NodeId {
    NodeId(u8::try_from(number).expect("the number belongs to a node"))
}

/// Returns the node that received a vote.
pub fn candidate(vote: Vote) -> Value {
    match vote.leader_id.voted_for {
        Some(number) => Value::Node(node(number)),
        None => Value::constant("Nil"),
    }
}

/// Returns log entries in the spec's representation.
pub fn entries(records: impl Iterator<Item = Record>) -> Value {
    let entry = |record: Record| {
        Value::record([
            ("term", Value::uint(record.term)),
            ("value", Value::uint(record.value)),
        ])
    };
    Value::Seq(records.map(entry).collect())
}

/// Returns a message in the spec's representation.
pub fn describe(wire: &Wire) -> Value {
    match &wire.content {
        Content::Request(Request::Vote(request)) => {
            let last = request.last_log_id;
            let more = [
                ("mlastLogIndex", Value::uint(index(last))),
                ("mlastLogTerm", Value::uint(term(last))),
            ];
            message_record("VoteRequest", request.vote.leader_id.term, wire, more)
        }
        Content::Request(Request::Append(request)) => append_request(request, wire),
        Content::Response(asked, Answer::Vote(answer)) => {
            let granted = ("mgranted", Value::Bool(answer.vote_granted));
            let [term, vote, won] = vote_fields(Some(answer.vote));
            message_record("VoteResponse", asked.term, wire, [granted, term, vote, won])
        }
        Content::Response(asked, Answer::Append(answer)) => append_response(*asked, *answer, wire),
    }
}

fn append_request(request: &AppendRequest, wire: &Wire) -> Value {
    // All logs have the same entry 0, the initial members.
    let sent = request
        .entries
        .iter()
        .filter(|entry| entry.log_id.index > 0);

    let more = [
        ("mprevLogIndex", Value::uint(index(request.prev_log_id))),
        ("mprevLogTerm", Value::uint(term(request.prev_log_id))),
        ("mentries", entries(sent.map(record))),
        ("mcommitIndex", Value::uint(index(request.leader_commit))),
    ];
    message_record("AppendRequest", request.vote.leader_id.term, wire, more)
}

fn append_response(asked: Asked, answer: Appended, wire: &Wire) -> Value {
    // The crate's answers contain no index, so the index for the spec comes from the request.
    let (success, index, later) = match answer {
        Appended::Success => (true, asked.last, None),
        Appended::Conflict => (false, asked.previous, None),
        Appended::HigherVote(vote) => (false, 0, Some(vote)),
    };

    let [term, vote, won] = vote_fields(later);
    let more = [
        ("msuccess", Value::Bool(success)),
        ("mindex", Value::uint(index)),
        term,
        vote,
        won,
    ];
    message_record("AppendResponse", asked.term, wire, more)
}

type Field = (&'static str, Value);

/// Returns the fields for the vote in a response.
fn vote_fields(vote: Option<Vote>) -> [Field; 3] {
    let vote = vote.unwrap_or_default();
    [
        ("mvoteTerm", Value::uint(vote.leader_id.term)),
        ("mvote", candidate(vote)),
        ("mwon", Value::Bool(vote.committed)),
    ]
}

/// Creates a record with the fields that all messages have and some more.
fn message_record<const N: usize>(
    name: &'static str,
    term: u64,
    wire: &Wire,
    more: [Field; N],
) -> Value {
    let head = [
        ("mtype", Value::str(name)),
        ("mterm", Value::uint(term)),
        ("msource", Value::Node(wire.from)),
        ("mdest", Value::Node(wire.to)),
    ];

    Value::Record(
        head.into_iter()
            .chain(more)
            .map(|(name, value)| (Text::Borrowed(name), value))
            .collect(),
    )
}
