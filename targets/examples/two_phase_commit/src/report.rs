//! Creates the events that nodes report.

use modelfuzz::{Event, NodeId, Value};

use crate::disk::Decisions;
use crate::message::{self, Message};
use crate::resource::Resource;

fn set(messages: &[Message]) -> Value {
    Value::Set(messages.iter().map(message::describe).collect())
}

fn about(name: &'static str, txn: u64) -> Event {
    Event::new(name).with("t", Value::uint(txn))
}

/// A node handled a message that needs no answer.
pub fn handled(name: &'static str, message: &Message) -> Event {
    Event::new(name).with("m", message::describe(message))
}

/// A node handled a message and sent others.
pub fn answered(name: &'static str, message: &Message, sent: &[Message]) -> Event {
    handled(name, message).with("sent", set(sent))
}

/// Adds the transaction for which a resource manager waits and the number of its committed
/// transactions.
fn with_state(event: Event, resource: &Resource) -> Event {
    event
        .with("doubt", Value::uint(resource.ledger.doubt.unwrap_or(0)))
        .with(
            "commits",
            Value::uint(resource.ledger.committed.len() as u64),
        )
}

/// The manager started a transaction.
pub fn begun(txn: u64) -> Event {
    about("Begin", txn)
}

/// The manager decided to commit, because `voters` voted for it. `count` is the number of committed
/// transactions.
pub fn committed(txn: u64, count: u64, voters: &[NodeId]) -> Event {
    let voters = voters.iter().map(|voter| Value::Node(*voter)).collect();
    about("Commit", txn)
        .with("index", Value::uint(count))
        .with("voters", Value::Set(voters))
}

/// The manager decided to abort.
pub fn aborted(txn: u64) -> Event {
    about("Abort", txn)
}

/// The manager removed a committed transaction from its memory.
pub fn forgotten(txn: u64) -> Event {
    about("Forget", txn)
}

/// The manager sent messages again.
pub fn resent(sent: &[Message]) -> Event {
    Event::new("Resend").with("sent", set(sent))
}

/// A resource manager handled a request for its vote.
pub fn prepared(resource: &Resource, message: &Message, sent: &[Message]) -> Event {
    with_state(answered("HandlePrepare", message, sent), resource)
}

/// A resource manager received the decision to commit. `applied` is the transaction that it
/// committed, if any.
pub fn learnt_commit(
    resource: &Resource,
    message: &Message,
    sent: &[Message],
    applied: Option<u64>,
) -> Event {
    with_state(answered("HandleCommit", message, sent), resource).with(
        "applied",
        Value::Seq(applied.into_iter().map(Value::uint).collect()),
    )
}

/// A resource manager received the decision to abort.
pub fn learnt_abort(resource: &Resource, message: &Message) -> Event {
    with_state(handled("HandleAbort", message), resource)
}

/// A resource manager asked for the outcome of a transaction.
pub fn inquired(node: NodeId, sent: &[Message]) -> Event {
    Event::new("Inquire")
        .with("i", Value::Node(node))
        .with("sent", set(sent))
}

/// A node's disk was synced.
pub fn synced(node: NodeId) -> Event {
    Event::new("Synced").with("i", Value::Node(node))
}

/// The manager restarted from its disk.
pub fn manager_restarted(decisions: &Decisions) -> Event {
    let commits = decisions
        .commits
        .iter()
        .map(|txn| Value::uint(*txn))
        .collect();
    Event::new("ManagerRestarted")
        .with("commits", Value::Set(commits))
        .with("count", Value::uint(decisions.count))
}

/// A resource manager restarted from its disk.
pub fn resource_restarted(resource: &Resource) -> Event {
    with_state(
        Event::new("ResourceRestarted").with("i", Value::Node(resource.id)),
        resource,
    )
}
