//! The events that a node reports.

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::{Event, Value};
use openraft::ServerState;

use crate::message::{self, Content, Wire};
use crate::network::Request;
use crate::storage::{Contents, Record};
use crate::types::{Entry, Vote, record};

/// The reason for which a node acts.
pub enum Cause {
    /// The node restarts after a crash, with these contents of its disk.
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
pub struct Standing {
    pub vote: Vote,
    pub role: ServerState,
    last: u64,
    last_term: u64,
    commit: u64,
}

impl Standing {
    pub fn of(contents: &Contents, role: ServerState) -> Standing {
        let last = contents.last();
        Standing {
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
    /// The confirmed writes.
    pub done: Vec<u64>,
    /// The index from which a leader continues to send entries to the node that answered.
    pub next: u64,
}

/// An action of a node, from which the events are derived.
pub struct Report<'a> {
    pub id: NodeId,
    /// The number of nodes in the cluster.
    pub nodes: u8,
    /// The state before the action.
    pub before: Standing,
    /// The state after the action.
    pub now: Standing,
    /// The results of the action.
    pub outcome: &'a Outcome,
}

impl Report<'_> {
    /// Returns the events that are visible immediately, in the order of the steps in the spec.
    pub fn at_once(&self, cause: &Cause) -> Vec<Event> {
        let mut events = Vec::new();
        events.extend(self.cause(cause));
        let leads = self.now.role == ServerState::Leader;
        if leads
            && (self.before.role != ServerState::Leader || self.before.term() != self.now.term())
        {
            let (term, last) = (Value::uint(self.now.term()), Value::uint(self.now.last));
            events.push(
                self.event("BecomeLeader")
                    .with("term", term)
                    .with("last", last),
            );
        }
        if leads && self.now.commit > self.before.commit {
            let voters = Value::Set(
                (0..self.nodes)
                    .map(|node| Value::Node(NodeId(node)))
                    .collect(),
            );
            events.push(
                self.event("AdvanceCommit")
                    .with("c", Value::uint(self.now.commit))
                    .with("voters", voters),
            );
        }
        events
    }

    /// Returns the events that are visible only after the disk is synced.
    pub fn once_safe(&self) -> Vec<Event> {
        let mut events = Vec::new();
        let current = |wire: &&Wire| self.is_current(wire);
        for (name, sent) in [
            ("Send", self.appends(current)),
            ("SendLate", self.appends(|wire| !current(wire))),
        ] {
            if !sent.is_empty() {
                events.push(self.event(name).with("sent", Value::Set(sent)));
            }
        }
        let applied: Vec<&Entry> = self
            .outcome
            .applied
            .iter()
            .filter(|entry| entry.log_id.index > 0)
            .collect();
        if let Some(first) = applied.first() {
            let entries = message::entries(applied.iter().map(|entry| record(entry)));
            let event = self
                .event("Apply")
                .with("first", Value::uint(first.log_id.index))
                .with("entries", entries);
            let done = self
                .outcome
                .done
                .iter()
                .map(|value| Value::uint(*value))
                .collect();
            events.push(event.with("done", Value::Seq(done)));
        }
        events
    }

    /// Returns whether a request belongs to the current term as leader. A server that is no longer the leader may still
    /// complete earlier work.
    fn is_current(&self, wire: &Wire) -> bool {
        let Content::Request(Request::Append(request)) = &wire.content else {
            return false;
        };
        self.now.role == ServerState::Leader && request.vote == self.now.vote
    }

    fn appends(&self, chosen: impl Fn(&&Wire) -> bool) -> Vec<Value> {
        let appends = |wire: &&Wire| matches!(wire.content, Content::Request(Request::Append(_)));
        self.outcome
            .requests
            .iter()
            .filter(appends)
            .filter(chosen)
            .map(message::describe)
            .collect()
    }

    fn cause(&self, cause: &Cause) -> Option<Event> {
        match cause {
            Cause::Restart(contents) => Some(self.restarted(contents)),
            Cause::Time => self.timeout(),
            Cause::Write(value) => (self.now.last > self.before.last).then(|| {
                let (index, term) = (Value::uint(self.now.last), Value::uint(self.now.term()));
                self.event("ClientRequest")
                    .with("v", Value::uint(*value))
                    .with("index", index)
                    .with("term", term)
            }),
            Cause::Message(wire) => Some(self.arrival(wire)),
            Cause::Late(wire) => Some(Event::new("Ignored").with("m", message::describe(wire))),
        }
    }

    fn restarted(&self, contents: &Contents) -> Event {
        let vote = self.before.vote;
        let on_disk = match vote.committed {
            true => Value::Seq(vec![message::candidate(vote)]),
            false => message::candidate(vote),
        };
        let log: Vec<Record> = contents.log.clone();
        observed("Restarted", self.id, &self.before, on_disk)
            .with("log", message::entries(log.into_iter()))
    }

    fn timeout(&self) -> Option<Event> {
        let votes = |wire: &&Wire| matches!(wire.content, Content::Request(Request::Vote(_)));
        let requests: Vec<Value> = self
            .outcome
            .requests
            .iter()
            .filter(votes)
            .map(message::describe)
            .collect();
        let stood = self.now.term() > self.before.term();
        stood.then(|| self.event("Timeout").with("requests", Value::Set(requests)))
    }

    fn arrival(&self, wire: &Wire) -> Event {
        let (name, answers) = match &wire.content {
            Content::Request(Request::Vote(_)) => ("HandleVoteRequest", true),
            Content::Request(Request::Append(_)) => ("HandleAppendRequest", true),
            Content::Response(_, crate::network::Answer::Vote(_)) => ("HandleVoteResponse", false),
            Content::Response(_, crate::network::Answer::Append(_)) => {
                ("HandleAppendResponse", false)
            }
        };
        let event = Event::new(name).with("m", message::describe(wire));
        if !answers {
            return event.with("next", Value::uint(self.outcome.next));
        }
        let reply = self
            .outcome
            .reply
            .as_ref()
            .map_or(Value::constant("Nil"), message::describe);
        let event = event
            .with("reply", reply)
            .with("held", Value::Bool(self.outcome.held));
        event
            .with("last", Value::uint(self.now.last))
            .with("commit", Value::uint(self.now.commit))
    }

    fn event(&self, name: &'static str) -> Event {
        Event::new(name).with("i", Value::Node(self.id))
    }
}

/// Returns the event for a synced disk.
pub fn synced(id: NodeId, standing: &Standing) -> Event {
    observed("Synced", id, standing, message::candidate(standing.vote))
}

/// Returns the event for a server that the crate refused to start. The spec has no such action.
pub fn refused(id: NodeId, error: &str) -> Event {
    Event::new("StartRefused")
        .with("i", Value::Node(id))
        .with("error", Value::Str(error.to_owned().into()))
}

/// Creates an event with the node's term, vote, end of the log and commit index.
fn observed(name: &'static str, id: NodeId, standing: &Standing, vote: Value) -> Event {
    Event::new(name)
        .with("i", Value::Node(id))
        .with("term", Value::uint(standing.term()))
        .with("vote", vote)
        .with("last", Value::uint(standing.last))
        .with("lastTerm", Value::uint(standing.last_term))
        .with("commit", Value::uint(standing.commit))
}
