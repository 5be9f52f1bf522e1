//! The events that a node reports.

use modelfuzz::{Event, NodeId, Value as Term};
use omnipaxos::util::LogEntry;

use crate::message::{self, Wire};
use crate::storage::{Contents, Value};

fn node_event(name: &'static str, node: NodeId) -> Event {
    Event::new(name).with("i", Term::Node(node))
}

/// A server started for the first time, in the first round of ballots.
pub fn started(node: NodeId) -> Event {
    node_event("Started", node).with("ballot", Term::uint(message::WIDTH + message::pid(node)))
}

/// A server handled a message. `nodes` is the number of nodes in the cluster.
pub fn handled(wire: &Wire, nodes: u8) -> Event {
    let name = handler(message::name(wire));
    let event = Event::new(name).with("m", message::describe(wire));
    if name != "HandleAccepted" {
        return event;
    }

    // The leader may now decide entries, so the oracle for quorums needs the voters.
    let voters = (0..nodes).map(NodeId).map(Term::Node).collect();
    event.with("voters", Term::Set(voters))
}

/// Returns the name of the action that handles a type of message.
fn handler(name: &'static str) -> &'static str {
    match name {
        "PrepareReq" => "HandlePrepareReq",
        "Prepare" => "HandlePrepare",
        "Promise" => "HandlePromise",
        "AcceptSync" => "HandleAcceptSync",
        "AcceptDecide" => "HandleAcceptDecide",
        "Accepted" => "HandleAccepted",
        "NotAccepted" => "HandleNotAccepted",
        "Decide" => "HandleDecide",
        "ProposalForward" => "HandleProposalForward",
        "HeartbeatRequest" => "HandleHeartbeatRequest",
        "HeartbeatReply" => "HandleHeartbeatReply",
        "Hello" => "HandleHello",
        // The target does not use other messages, and the spec has no actions for them.
        other => other,
    }
}

/// A client sent a value to a server.
pub fn appended(node: NodeId, value: u64) -> Event {
    node_event("ClientAppend", node).with("v", Term::uint(value))
}

/// Adds the sent messages and the contents of the disk to an event. Heartbeats do not change the
/// disk.
pub fn finished(event: Event, sent: &[Wire], contents: &Contents) -> Event {
    let event = event.with("sent", batches(sent));
    if event.name.starts_with("HandleHeartbeat") {
        return event;
    }

    let ballot = |ballot: Option<_>| ballot.map_or(Term::uint(0), message::ballot);
    event
        .with("promise", ballot(contents.promise))
        .with("accepted", ballot(contents.accepted))
        .with("decided", message::index(contents.decided))
        .with("length", message::index(contents.log.len()))
}

/// Groups the sent messages into sets, in the order in which they were sent. A set has one type of
/// message and at most one message for each server.
fn batches(sent: &[Wire]) -> Term {
    let mut batches: Vec<Vec<&Wire>> = Vec::new();
    for wire in sent {
        let fits_with = |other: &&Wire| {
            message::name(other) == message::name(wire)
                && message::receiver(other) != message::receiver(wire)
        };
        match batches.last_mut() {
            Some(batch) if batch.iter().all(fits_with) => batch.push(wire),
            _ => batches.push(vec![wire]),
        }
    }

    let set = |batch: Vec<&Wire>| Term::Set(batch.into_iter().map(message::describe).collect());
    Term::Seq(batches.into_iter().map(set).collect())
}

/// A server replaced the entries after the first `from` entries of its log.
pub fn wrote(node: NodeId, from: usize, entries: &[Value]) -> Event {
    node_event("Wrote", node)
        .with("after", message::index(from))
        .with("entries", message::values(entries))
}

/// Returns the values of decided entries. All entries are values, because the logs are never
/// compacted or reconfigured.
pub fn decided(entries: &[LogEntry<Value>]) -> Vec<Value> {
    let mut values = Vec::new();
    for entry in entries {
        if let LogEntry::Decided(value) = entry {
            values.push(*value);
        }
    }
    values
}

/// A server applied decided entries.
pub fn applied(node: NodeId, first: usize, values: &[Value]) -> Event {
    node_event("Apply", node)
        .with("first", message::index(first))
        .with("entries", message::values(values))
}
