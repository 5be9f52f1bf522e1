//! Derives the spec's events from a server's effects.

use modelfuzz::{Durable, Event, NodeId, Value};
use openraft::{EntryPayload, ServerState};

use crate::describe;
use crate::disk::{Contents, Write};
use crate::journal::Effect;
use crate::message::{Answer, Appended, Content, Request, Wire};
use crate::types::{Entry, Members, Metrics, Vote, index, number, term};

/// What triggered a step.
pub enum Cause {
    /// The node restarts after a crash.
    Restart,
    /// Time passes, or a client calls.
    Local,
    /// A message arrives.
    Message(Wire),
    /// A response arrives, but the server no longer waits for it.
    Late(Wire),
}

impl Cause {
    /// Returns whether the spec's action for this cause adopts a vote.
    fn explains(&self, vote: Vote) -> bool {
        let Cause::Message(wire) = self else {
            return false;
        };

        let received = match &wire.content {
            Content::Request(request) => request.vote(),
            Content::Response(_, Answer::Vote(response)) => response.vote,
            Content::Response(_, Answer::Append(Appended::HigherVote(vote))) => *vote,
            Content::Response(..) => return false,
        };
        received.leader_id == vote.leader_id
    }
}

/// Everything that a server did after one input.
pub struct Step<'a> {
    pub cause: Cause,
    pub effects: &'a [Effect],
    /// The server's state at the end.
    pub metrics: &'a Metrics,
    pub status: Status,
}

impl Step<'_> {
    /// Returns the event for the message that caused this step, if any.
    pub fn received(&self) -> Option<Event> {
        match &self.cause {
            Cause::Restart | Cause::Local => None,
            Cause::Message(wire) => Some(self.arrival(wire)),
            Cause::Late(wire) => Some(Event::new("Ignored").with("m", describe::message(wire))),
        }
    }

    /// Returns the reply, and whether the server has held it back until its writes were flushed.
    fn reply(&self) -> Option<(&Wire, bool)> {
        let is_promise = |write: &Write| {
            matches!(
                write,
                Write::Vote(_) | Write::Append(_) | Write::Truncate(_)
            )
        };

        let mut pending = 0;
        let mut has_waited = false;
        for effect in self.effects {
            match effect {
                Effect::Submitted(write) => pending += usize::from(is_promise(write)),
                Effect::Flushed(write) => {
                    pending -= usize::from(is_promise(write));
                    has_waited = true;
                }
                Effect::Reply(wire) => return Some((wire, has_waited && pending == 0)),
                _ => {}
            }
        }
        None
    }

    fn vote_requests(&self) -> Value {
        let mut requests = Vec::new();
        for effect in self.effects {
            if let Effect::Request(wire) = effect
                && let Content::Request(Request::Vote(_)) = wire.content
            {
                requests.push(describe::message(wire));
            }
        }
        Value::Set(requests)
    }

    /// Returns a leader's match index for a peer plus one, or 0 if there is none.
    fn next_index(&self, peer: NodeId) -> u64 {
        let replication = self.metrics.replication.as_ref();
        let matching = replication.and_then(|peers| peers.get(&number(peer)));
        matching.map_or(0, |matching| index(*matching) + 1)
    }

    fn arrival(&self, wire: &Wire) -> Event {
        let name = match &wire.content {
            Content::Request(Request::Vote(_)) => "HandleVoteRequest",
            Content::Request(Request::Append(_)) => "HandleAppendRequest",
            Content::Request(Request::Snapshot(..)) => "HandleSnapshotRequest",
            Content::Response(_, Answer::Vote(_)) => "HandleVoteResponse",
            Content::Response(_, Answer::Append(_)) => "HandleAppendResponse",
            Content::Response(_, Answer::Snapshot(_)) => "HandleSnapshotResponse",
        };
        let event = Event::new(name).with("m", describe::message(wire));
        if let Content::Response(..) = wire.content {
            return event.with("next", self.next_index(wire.from));
        }

        let (reply, held) = match self.reply() {
            Some((reply, held)) => (describe::message(reply), held),
            None => (Value::constant("Nil"), false),
        };
        event
            .with("reply", reply)
            .with("held", held)
            .with("last", self.status.last)
            .with("commit", self.status.commit)
    }
}

/// A summary of a server's storage.
#[derive(Clone, Copy)]
pub struct Status {
    vote: Vote,
    last: u64,
    last_term: u64,
    commit: u64,
}

impl Status {
    pub fn of(contents: &Contents) -> Status {
        Status {
            vote: contents.vote.unwrap_or_default(),
            last: index(contents.last()),
            last_term: term(contents.last()),
            commit: contents.commit(),
        }
    }

    /// Adds the vote and the end of the log to an event.
    fn add_to(self, event: Event) -> Event {
        event
            .with("term", self.vote.leader_id.term)
            .with("vote", describe::stored_vote(self.vote))
            .with("last", self.last)
            .with("lastTerm", self.last_term)
    }
}

/// Returns the event for a restart from this disk.
pub fn restarted(id: NodeId, contents: &Contents) -> Event {
    let status = Status::of(contents);
    let first = index(contents.compacted()) + 1;
    let log = contents.log.range(first..).map(|(_, entry)| entry);

    status
        .add_to(Event::new("Restarted").with("i", Value::Node(id)))
        .with("commit", status.commit)
        .with("first", first)
        .with("log", describe::entries(log))
}

/// Follows a server through its effects.
pub struct Reporter {
    id: NodeId,
    /// The server's vote, if it is the leader.
    leadership: Option<Vote>,
    members: Members,
    /// The disk as the server knows it.
    flushed: Contents,
}

impl Reporter {
    /// Creates a reporter for a server that has just started from a disk.
    pub fn new(id: NodeId, flushed: Contents, metrics: &Metrics) -> Reporter {
        // A server that won its last election continues as the leader after a restart.
        let leads = metrics.state == ServerState::Leader;

        Reporter {
            id,
            leadership: leads.then_some(metrics.vote),
            members: metrics.membership_config.membership().clone(),
            flushed,
        }
    }

    /// Returns the event for an effect. Requests are left to [`Reporter::sent`].
    pub fn follow(&mut self, effect: &Effect, step: &Step<'_>) -> Option<Event> {
        match effect {
            Effect::Submitted(Write::Vote(vote)) => self.voted(*vote, step),
            // A follower's writes are part of the action that handles a request.
            Effect::Submitted(_) if self.leadership.is_none() => None,
            Effect::Submitted(Write::Append(entries)) => self.proposed(entries.first()?, step),
            Effect::Submitted(Write::Committed(id)) => Some(self.committed(index(*id))),
            Effect::Flushed(write) => Some(self.flushed(write)),
            Effect::Applied(entries) => self.applied(entries),
            Effect::Built(last) => {
                let event = self.event("Compact").with("last", index(*last));
                Some(event.with("lastTerm", term(*last)))
            }
            Effect::Installed(index) => Some(self.event("Installed").with("index", *index)),
            Effect::ReadPurged { index, term } => {
                let event = self.event("ReadPurged").with("index", *index);
                Some(event.with("term", *term))
            }
            Effect::Submitted(_) | Effect::Request(_) | Effect::Reply(_) | Effect::Returned(..) => {
                None
            }
        }
    }

    /// Returns the events for the requests among these effects.
    pub fn sent(&self, effects: &[Effect]) -> Vec<Event> {
        let mut events = Vec::new();
        let mut current = Vec::new();
        let mut late = Vec::new();
        for effect in effects {
            let Effect::Request(wire) = effect else {
                continue;
            };
            let Content::Request(request) = &wire.content else {
                continue;
            };

            // A server that is no longer the leader may still complete earlier work.
            let is_late = self.leadership != Some(request.vote());
            match request {
                Request::Vote(_) => {}
                Request::Append(_) if is_late => late.push(describe::message(wire)),
                Request::Append(_) => current.push(describe::message(wire)),
                Request::Snapshot(..) => {
                    let name = if is_late {
                        "SendLateSnapshot"
                    } else {
                        "SendSnapshot"
                    };
                    events.push(self.event(name).with("m", describe::message(wire)));
                }
            }
        }

        for (name, sent) in [("Send", current), ("SendLate", late)] {
            if !sent.is_empty() {
                events.push(self.event(name).with("sent", Value::Set(sent)));
            }
        }
        events
    }

    /// Returns the events that follow a step's effects.
    pub fn end(&mut self, step: &Step<'_>) -> Vec<Event> {
        let mut events = Vec::new();

        let leads = step.metrics.state == ServerState::Leader;
        if !leads && self.leadership.take().is_some() {
            events.push(self.event("LeaderLeaves"));
        }

        let is_write = |effect: &Effect| matches!(effect, Effect::Submitted(_));
        if step.effects.iter().any(is_write) {
            let members = step.metrics.membership_config.membership();
            if self.members != *members {
                self.members = members.clone();
            }

            let event = step.status.add_to(self.event("Idle"));
            events.push(
                event
                    .with("commit", step.status.commit)
                    .with("members", describe::members(members)),
            );
        }
        events
    }

    fn voted(&mut self, vote: Vote, step: &Step<'_>) -> Option<Event> {
        let is_own = vote.leader_id.voted_for == Some(number(self.id));
        self.leadership = (is_own && vote.committed).then_some(vote);

        if self.leadership.is_some() {
            // The spec appends the leader's blank entry in the same action.
            let event = self.event("BecomeLeader").with("term", vote.leader_id.term);
            Some(event.with("last", index(self.flushed.last()) + 1))
        } else if is_own {
            Some(self.event("Timeout").with("requests", step.vote_requests()))
        } else if step.cause.explains(vote) {
            None
        } else {
            let event = self.event("LearnVote").with("term", vote.leader_id.term);
            Some(
                event
                    .with("vote", describe::candidate(vote))
                    .with("won", vote.committed),
            )
        }
    }

    fn proposed(&mut self, entry: &Entry, step: &Step<'_>) -> Option<Event> {
        let event = match (&entry.payload, &step.cause) {
            (EntryPayload::Blank, Cause::Restart) => self.event("AppendNoOp"),
            (EntryPayload::Blank, _) => return None,
            (EntryPayload::Normal(value), _) => self.event("ClientRequest").with("v", *value),
            (EntryPayload::Membership(members), _) => {
                self.members = members.clone();
                self.event("ChangeMembers")
                    .with("members", describe::members(members))
            }
        };

        let id = entry.log_id;
        Some(
            event
                .with("index", id.index)
                .with("term", id.leader_id.term),
        )
    }

    fn committed(&self, index: u64) -> Event {
        let mut event = self.event("AdvanceCommit").with("c", index);

        let halves = self.members.get_joint_config().iter().rev();
        for (name, half) in ["voters", "outgoing"].into_iter().zip(halves) {
            event = event.with(name, describe::nodes(half.iter().copied()));
        }
        event
    }

    fn flushed(&mut self, write: &Write) -> Event {
        self.flushed.apply(write);

        Status::of(&self.flushed)
            .add_to(self.event("Flushed"))
            .with("purged", index(self.flushed.purged))
            .with("snapshot", index(self.flushed.compacted()))
    }

    fn applied(&self, entries: &[Entry]) -> Option<Event> {
        // The spec does not have entry 0, which contains the initial members.
        let first = entries.iter().find(|entry| entry.log_id.index > 0)?;

        Some(
            self.event("Apply")
                .with("first", first.log_id.index)
                .with("entries", describe::entries(entries)),
        )
    }

    fn event(&self, name: &'static str) -> Event {
        Event::new(name).with("i", Value::Node(self.id))
    }
}
