//! Messages, entries and members in the spec's representation.

use modelfuzz::{Text, Value};
use openraft::EntryPayload;

use crate::message::{Answer, Appended, Asked, Content, Request, Wire};
use crate::types::{AppendRequest, Entry, Members, Snapshot, Vote, index, node, term};

/// Returns the node that received a vote.
pub fn candidate(vote: Vote) -> Value {
    match vote.leader_id.voted_for {
        Some(number) => Value::Node(node(number)),
        None => Value::constant("Nil"),
    }
}

/// Returns a vote as the spec's disks store it: in a sequence if it has won.
pub fn stored_vote(vote: Vote) -> Value {
    if vote.committed {
        Value::Seq(vec![candidate(vote)])
    } else {
        candidate(vote)
    }
}

pub fn nodes(numbers: impl Iterator<Item = u64>) -> Value {
    Value::Set(numbers.map(node).map(Value::Node).collect())
}

pub fn members(members: &Members) -> Value {
    let halves = members.get_joint_config().iter();
    let voters = halves.map(|half| nodes(half.iter().copied())).collect();

    Value::record([
        ("voters", Value::Seq(voters)),
        ("learners", nodes(members.learner_ids())),
    ])
}

/// Describes log entries. The spec does not have entry 0, which contains the initial members.
pub fn entries<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> Value {
    let later = entries.into_iter().filter(|entry| entry.log_id.index > 0);
    Value::Seq(later.map(entry).collect())
}

fn entry(entry: &Entry) -> Value {
    let term = ("term", Value::uint(entry.log_id.leader_id.term));
    let value = |value| ("value", Value::uint(value));

    match &entry.payload {
        EntryPayload::Blank => Value::record([term, value(0)]),
        EntryPayload::Normal(written) => Value::record([term, value(*written)]),
        EntryPayload::Membership(new) => Value::record([term, value(0), ("members", members(new))]),
    }
}

pub fn message(wire: &Wire) -> Value {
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
        Content::Request(Request::Snapshot(vote, snapshot)) => {
            snapshot_request(*vote, snapshot, wire)
        }
        Content::Response(asked, Answer::Vote(answer)) => {
            let granted = ("mgranted", Value::Bool(answer.vote_granted));
            let [term, vote, won] = vote_fields(Some(answer.vote));
            message_record("VoteResponse", asked.term, wire, [granted, term, vote, won])
        }
        Content::Response(asked, Answer::Append(answer)) => {
            replication_response("AppendResponse", *asked, *answer, wire)
        }
        Content::Response(asked, Answer::Snapshot(vote)) => {
            let answer = if vote.leader_id.term == asked.term {
                Appended::Success
            } else {
                Appended::HigherVote(*vote)
            };
            replication_response("SnapshotResponse", *asked, answer, wire)
        }
    }
}

fn append_request(request: &AppendRequest, wire: &Wire) -> Value {
    let more = [
        ("mprevLogIndex", Value::uint(index(request.prev_log_id))),
        ("mprevLogTerm", Value::uint(term(request.prev_log_id))),
        ("mentries", entries(&request.entries)),
        ("mcommitIndex", Value::uint(index(request.leader_commit))),
    ];
    message_record("AppendRequest", request.vote.leader_id.term, wire, more)
}

fn snapshot_request(vote: Vote, snapshot: &Snapshot, wire: &Wire) -> Value {
    let meta = &snapshot.meta;
    let written = snapshot.values.iter().copied().map(Value::uint).collect();

    let more = [
        ("mlastIndex", Value::uint(index(meta.last_log_id))),
        ("mlastTerm", Value::uint(term(meta.last_log_id))),
        ("mwritten", Value::Seq(written)),
        ("mmembers", members(meta.last_membership.membership())),
    ];
    message_record("SnapshotRequest", vote.leader_id.term, wire, more)
}

fn replication_response(name: &'static str, asked: Asked, answer: Appended, wire: &Wire) -> Value {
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
    message_record(name, asked.term, wire, more)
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
