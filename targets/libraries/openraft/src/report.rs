//! The events that a node reports.

use modelfuzz::{Event, NodeId, Value};
use openraft::ServerState;

use crate::message::{self, Content, Wire};
use crate::network::{Answer, Request};
use crate::storage::Contents;
use crate::types::{Entry, Vote, record};

/// What triggered a node's action.
pub enum Cause {
    /// The node restarts after a crash, with these disk contents.
    Restart(Contents),
    /// The timer fires, or a tick passes.
    Time,
    /// A client writes a value.
    Write(u64),
    /// A message arrives.
    Message(Wire),
    /// A response arrives, but the server no longer waits for it.
    Late(Wire),
}

/// The part of a node's state that is compared before and after an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Status {
    pub vote: Vote,
    pub role: ServerState,
    last: u64,
    last_term: u64,
    commit: u64,
}

impl Status {
    pub fn of(contents: &Contents, role: ServerState) -> Status {
        let last = contents.last();
        Status {
            vote: contents.vote.unwrap_or_default(),
            role,
            last,
            last_term: contents.term(last),
            commit: contents.committed.unwrap_or(0),
        }
    }

    pub fn term(&self) -> u64 {
        self.vote.leader_id.term
    }
}

/// The results of an action.
#[derive(Default)]
pub struct Outcome {
    /// The response to a request.
    pub reply: Option<Wire>,
    /// The requests that the node sends.
    pub requests: Vec<Wire>,
    /// Whether the requests wait until the disk is synced.
    pub held: bool,
    /// The applied entries.
    pub applied: Vec<Entry>,
    /// The index from which a leader continues to send entries to the node that answered.
    pub next: u64,
}

/// A node action, from which the events are derived.
pub struct Report<'a> {
    pub id: NodeId,
    /// The number of nodes in the cluster.
    pub nodes: u8,
    /// The state before the action.
    pub before: Status,
    /// The state after the action.
    pub now: Status,
    /// The results of the action.
    pub outcome: &'a Outcome,
}

impl Report<'_> {
    /// Returns the events that are visible immediately, in the spec's step order.
    pub fn before_sync(&self, cause: &Cause) -> Vec<Event> {
        let mut events = Vec::new();
        events.extend(self.cause(cause));
        if self.now.role != ServerState::Leader {
            return events;
        }

        if self.before.role != ServerState::Leader || self.before.term() != self.now.term() {
            events.push(
                self.event("BecomeLeader")
                    .with("term", Value::uint(self.now.term()))
                    .with("last", Value::uint(self.now.last)),
            );
        }

        if self.now.commit > self.before.commit {
            let voters = Value::Set((0..self.nodes).map(NodeId).map(Value::Node).collect());
            events.push(
                self.event("AdvanceCommit")
                    .with("c", Value::uint(self.now.commit))
                    .with("voters", voters),
            );
        }
        events
    }

    /// Returns the events that are visible only after the disk is synced.
    pub fn after_sync(&self) -> Vec<Event> {
        // A server that is no longer the leader may still complete earlier work.
        let mut current = Vec::new();
        let mut late = Vec::new();
        for wire in &self.outcome.requests {
            let Content::Request(Request::Append(request)) = &wire.content else {
                continue;
            };
            if self.now.role == ServerState::Leader && request.vote == self.now.vote {
                current.push(message::describe(wire));
            } else {
                late.push(message::describe(wire));
            }
        }

        let mut events = Vec::new();
        for (name, sent) in [("Send", current), ("SendLate", late)] {
            if !sent.is_empty() {
                events.push(self.event(name).with("sent", Value::Set(sent)));
            }
        }
        events.extend(self.applied());
        events
    }

    /// Returns the event for the applied entries, if any.
    fn applied(&self) -> Option<Event> {
        // The spec does not have entry 0, which contains the initial members.
        let mut entries: Vec<&Entry> = self.outcome.applied.iter().collect();
        entries.retain(|entry| entry.log_id.index > 0);
        let first = entries.first()?.log_id.index;

        Some(
            self.event("Apply")
                .with("first", Value::uint(first))
                .with("entries", message::entries(entries.into_iter().map(record))),
        )
    }

    /// Returns the event for the action's cause, or `None` if the spec has no step for it.
    fn cause(&self, cause: &Cause) -> Option<Event> {
        match cause {
            Cause::Restart(contents) => Some(self.restarted(contents)),
            Cause::Time => self.timeout(),
            // The log has not grown, so the server has refused the write.
            Cause::Write(_) if self.now.last <= self.before.last => None,
            Cause::Write(value) => Some(
                self.event("ClientRequest")
                    .with("v", Value::uint(*value))
                    .with("index", Value::uint(self.now.last))
                    .with("term", Value::uint(self.now.term())),
            ),
            Cause::Message(wire) => Some(self.arrival(wire)),
            Cause::Late(wire) => Some(Event::new("Ignored").with("m", message::describe(wire))),
        }
    }

    fn restarted(&self, contents: &Contents) -> Event {
        // The spec stores a vote that has won as a sequence with one element.
        let mut vote = message::candidate(self.before.vote);
        if self.before.vote.committed {
            vote = Value::Seq(vec![vote]);
        }

        observed("Restarted", self.id, &self.before, vote)
            .with("log", message::entries(contents.log.iter().copied()))
    }

    /// Returns the event for a new election. Only a higher term shows that an election has started.
    fn timeout(&self) -> Option<Event> {
        if self.now.term() <= self.before.term() {
            return None;
        }

        let mut requests = Vec::new();
        for wire in &self.outcome.requests {
            if let Content::Request(Request::Vote(_)) = wire.content {
                requests.push(message::describe(wire));
            }
        }
        Some(self.event("Timeout").with("requests", Value::Set(requests)))
    }

    fn arrival(&self, wire: &Wire) -> Event {
        let name = match &wire.content {
            Content::Request(Request::Vote(_)) => "HandleVoteRequest",
            Content::Request(Request::Append(_)) => "HandleAppendRequest",
            Content::Response(_, Answer::Vote(_)) => "HandleVoteResponse",
            Content::Response(_, Answer::Append(_)) => "HandleAppendResponse",
        };
        let event = Event::new(name).with("m", message::describe(wire));
        if let Content::Response(..) = wire.content {
            return event.with("next", Value::uint(self.outcome.next));
        }

        let reply = match &self.outcome.reply {
            Some(reply) => message::describe(reply),
            None => Value::constant("Nil"),
        };
        event
            .with("reply", reply)
            .with("held", Value::Bool(self.outcome.held))
            .with("last", Value::uint(self.now.last))
            .with("commit", Value::uint(self.now.commit))
    }

    fn event(&self, name: &'static str) -> Event {
        Event::new(name).with("i", Value::Node(self.id))
    }
}

/// Returns the event for a synced disk.
pub fn synced(id: NodeId, status: &Status) -> Event {
    observed("Synced", id, status, message::candidate(status.vote))
}

/// Creates an event with the node's term, vote, end of the log and commit index.
fn observed(name: &'static str, id: NodeId, status: &Status, vote: Value) -> Event {
    Event::new(name)
        .with("i", Value::Node(id))
        .with("term", Value::uint(status.term()))
        .with("vote", vote)
        .with("last", Value::uint(status.last))
        .with("lastTerm", Value::uint(status.last_term))
        .with("commit", Value::uint(status.commit))
}
