//! Creates the events that nodes report.

use modelfuzz::{Event, NodeId, Value};

use crate::log::Entry;
use crate::message::{self, Message};
use crate::node::MicroRaft;

fn node_event(name: &'static str, node: NodeId) -> Event {
    Event::new(name).with("i", Value::Node(node))
}

fn set(messages: &[Message]) -> Value {
    Value::Set(messages.iter().map(message::describe).collect())
}

/// A node started an election.
pub fn timeout(node: NodeId, requests: &[Message]) -> Event {
    node_event("Timeout", node).with("requests", set(requests))
}

/// A node handled a message that needs no answer.
pub fn handled(name: &'static str, message: &Message) -> Event {
    Event::new(name).with("m", message::describe(message))
}

/// A node handled and answered a message.
pub fn answered(name: &'static str, message: &Message, reply: &Message) -> Event {
    handled(name, message).with("reply", message::describe(reply))
}

/// A node ignored an outdated message.
pub fn ignored(message: &Message) -> Event {
    handled("Ignored", message)
}

/// A node handled an append request. The event contains the new end of the log and the new commit
/// index.
pub fn received_entries(node: &MicroRaft, message: &Message, reply: &Message) -> Event {
    with_state(answered("HandleAppendRequest", message, reply), node)
}

/// A node handled a snapshot request. The event contains the new log, commit index and state
/// machine.
pub fn received_snapshot(node: &MicroRaft, message: &Message, reply: &Message) -> Event {
    with_state(answered("HandleSnapshotRequest", message, reply), node)
        .with("applied", message::numbers(&node.machine))
        .with("members", node.log.members().value())
}

fn with_state(event: Event, node: &MicroRaft) -> Event {
    event
        .with("last", Value::uint(node.log.last()))
        .with("lastTerm", Value::uint(node.log.last_term()))
        .with("commit", Value::uint(node.commit))
}

/// A candidate won an election.
pub fn elected(node: &MicroRaft) -> Event {
    node_event("BecomeLeader", node.id)
        .with("term", Value::uint(node.term))
        .with("last", Value::uint(node.log.last()))
}

/// A leader stopped because it is no longer a member.
pub fn stepped_down(node: NodeId) -> Event {
    node_event("StepDown", node)
}

/// A leader appended a client's request.
pub fn appended(node: &MicroRaft, entry: &Entry) -> Event {
    let request = Value::uint(entry.request);
    let event = if entry.is_write() {
        node_event("ClientRequest", node.id).with("v", request)
    } else {
        node_event("ChangeMembers", node.id)
            .with("v", request)
            .with("members", entry.members.value())
    };

    event
        .with("index", Value::uint(node.log.last()))
        .with("term", Value::uint(entry.term))
}

/// A leader confirmed a write.
pub fn acknowledged(node: NodeId, request: u64) -> Event {
    node_event("Acknowledge", node).with("v", Value::uint(request))
}

/// A leader sent messages.
pub fn sent(node: NodeId, messages: &[Message]) -> Event {
    node_event("Send", node).with("sent", set(messages))
}

/// A leader committed the entries up to an index.
pub fn committed(node: &MicroRaft, index: u64) -> Event {
    node_event("AdvanceCommit", node.id)
        .with("c", Value::uint(index))
        .with("members", node.log.members().value())
}

/// A node applied entries. `effects` are the requests that changed the state machine.
pub fn applied(node: NodeId, first: u64, entries: &[Entry], effects: &[u64]) -> Event {
    let entries = Value::Seq(entries.iter().map(message::entry).collect());
    node_event("Apply", node)
        .with("first", Value::uint(first))
        .with("entries", entries)
        .with("effects", message::numbers(effects))
}

/// A node compacted its log.
pub fn compacted(node: &MicroRaft) -> Event {
    let snapshot = &node.log.snapshot;
    node_event("Compact", node.id)
        .with("last", Value::uint(snapshot.last))
        .with("lastTerm", Value::uint(snapshot.last_term))
}

/// A leader received a read.
pub fn read(node: NodeId, read: u64) -> Event {
    node_event("ClientRead", node).with("r", Value::uint(read))
}

/// A leader answered a read with the contents of the state machine.
pub fn read_done(node: &MicroRaft, read: u64) -> Event {
    node_event("ReadDone", node.id)
        .with("r", Value::uint(read))
        .with("result", message::numbers(&node.machine))
}

/// A node restarted from its disk.
pub fn restarted(node: &MicroRaft) -> Event {
    let vote = node.vote.map_or(Value::constant("Nil"), Value::Node);
    node_event("Restarted", node.id)
        .with("term", Value::uint(node.term))
        .with("vote", vote)
        .with("base_", Value::uint(node.log.snapshot.last))
        .with("last", Value::uint(node.log.last()))
        .with("lastTerm", Value::uint(node.log.last_term()))
}
