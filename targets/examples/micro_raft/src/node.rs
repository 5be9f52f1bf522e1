//! Node state and message dispatch. The other modules contain the parts of the
//! protocol.

use std::collections::VecDeque;

use modelfuzz::{AdapterError, Context, Durable, Event, Node, NodeId, Persistent, Request, Value};
use serde::Serialize;

use crate::injected_bugs::Bug;
use crate::leader::Read;
use crate::log::{Log, Nodes};
use crate::message::{self, Body, Message};
use crate::report;
use crate::state::State;

pub type Cx<'a> = Context<'a, MicroRaft>;

#[derive(Clone, Copy, Debug, Default)]
pub struct Settings {
    pub bug: Option<Bug>,
    /// Whether nodes report their state instead of emitting events.
    pub reports_state: bool,
}

/// The contents of a node's disk.
#[derive(Clone, Debug, Default)]
pub struct Contents {
    term: u64,
    vote: Option<NodeId>,
    log: Log,
}

#[derive(Clone, Debug)]
pub enum Write {
    /// The term and the vote in this term.
    State(u64, Option<NodeId>),
    Log(Log),
}

impl Durable for Contents {
    type Write = Write;

    fn apply(&mut self, write: &Write) {
        match write {
            Write::State(term, vote) => {
                self.term = *term;
                self.vote = *vote;
            }
            Write::Log(log) => self.log = log.clone(),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum Role {
    Follower,
    Candidate,
    Leader,
}

#[derive(Debug)]
pub struct MicroRaft {
    pub(crate) id: NodeId,
    pub(crate) nodes: u8,
    bug: Option<Bug>,
    reports_state: bool,

    // Persistent state.
    pub(crate) term: u64,
    pub(crate) vote: Option<NodeId>,
    pub(crate) log: Log,

    // Volatile state, lost in a crash.
    pub(crate) role: Role,
    pub(crate) leader: Option<NodeId>,
    pub(crate) commit: u64,
    /// The index of the last applied entry.
    pub(crate) applied: u64,
    /// The number of entries in the state machine that an injected bug ignores when the node checks
    /// for duplicate requests.
    pub(crate) forgotten: usize,
    /// The state machine: the numbers of the applied writes, in order and without duplicates.
    pub(crate) machine: Vec<u64>,
    /// The nodes that voted for this candidate.
    pub(crate) votes: Nodes,
    /// The number of members when this leader was elected. Only an injected bug uses it.
    pub(crate) electorate: u32,
    /// For each node, the index of the next entry to send.
    pub(crate) next: Vec<u64>,
    /// For each node, the last index at which its log is known to match the leader's log.
    pub(crate) matched: Vec<u64>,
    /// The reads that wait until a quorum confirms this leader.
    pub(crate) reads: VecDeque<Read>,
    /// The writes that clients wait for: the index in the leader's log and the number of the
    /// request.
    pub(crate) promises: Vec<(u64, u64)>,
}

impl Persistent for MicroRaft {
    type Durable = Contents;
}

impl Node for MicroRaft {
    type Message = Message;

    fn receive(&mut self, _: NodeId, message: Message, cx: &mut Cx<'_>) {
        match &message.body {
            Body::VoteRequest { .. } => self.handle_vote_request(&message, cx),
            Body::VoteResponse { .. } => self.handle_vote_response(&message, cx),
            Body::AppendRequest { .. } => self.handle_append_request(&message, cx),
            Body::AppendResponse { .. } => self.handle_append_response(&message, cx),
            Body::SnapshotRequest { .. } => self.handle_snapshot_request(&message, cx),
            // A request is forwarded only once. It is lost if the receiver is no longer the leader.
            Body::Forward { request } if self.role == Role::Leader => self.propose(*request, cx),
            Body::Forward { .. } => self.emit(cx, || report::ignored(&message)),
        }
    }

    /// A leader sends messages to all members. Any other node starts an election.
    fn timeout(&mut self, cx: &mut Cx<'_>) {
        match self.role {
            Role::Leader => self.replicate_to_all(cx),
            Role::Candidate if self.has(Bug::CandidateGivesUp) => {}
            Role::Candidate | Role::Follower => self.start_election(cx),
        }
    }

    fn accepts_call(&self, operation: &str) -> bool {
        if operation == "write" {
            return self.leader.is_some();
        }
        self.role == Role::Leader && (self.has_committed() || self.has(Bug::ReadBeforeCommit))
    }

    fn call(&mut self, request: Request, cx: &mut Cx<'_>) -> Result<(), AdapterError> {
        // The value of a write is the number of its call.
        match request.name() {
            "write" => self.write(request.number(), cx),
            "read" => self.start_read(request.number(), cx),
            _ => return Err(request.unhandled()),
        }
        Ok(())
    }

    fn describe(message: &Message) -> Value {
        message::describe(message)
    }

    fn state(&self) -> impl Serialize {
        self.reports_state.then(|| State::of(self))
    }

    fn spec_messages(_: NodeId, _: NodeId, message: &Message) -> Vec<Value> {
        match message.body {
            Body::Forward { .. } => Vec::new(),
            _ => vec![message::describe(message)],
        }
    }
}

impl MicroRaft {
    pub(crate) fn start(settings: &Settings, cx: &mut Context<'_, Self>) -> MicroRaft {
        let id = cx.id();
        let nodes = cx.nodes();
        let Contents {
            term,
            vote,
            mut log,
        } = cx.disk().contents().clone();
        // An empty disk names no members.
        if log.snapshot.members.is_empty() {
            log.snapshot.members = Nodes::first(nodes);
        }

        // The commit index is not on disk, but all entries of the snapshot are committed.
        let commit = log.snapshot.last;
        let machine = log.snapshot.applied.clone();
        let node = MicroRaft {
            id,
            nodes,
            bug: settings.bug,
            reports_state: settings.reports_state,
            term,
            vote,
            log,
            role: Role::Follower,
            leader: None,
            commit,
            applied: commit,
            forgotten: if settings.bug == Some(Bug::DuplicatesForgotten) {
                machine.len()
            } else {
                0
            },
            machine,
            votes: Nodes::default(),
            electorate: 0,
            next: vec![0; usize::from(nodes)],
            matched: vec![0; usize::from(nodes)],
            reads: VecDeque::new(),
            promises: Vec::new(),
        };

        if cx.is_restarting() {
            node.emit(cx, || report::restarted(&node));
        }
        node
    }

    /// Handles a client write. A follower forwards it to the leader.
    fn write(&mut self, request: u64, cx: &mut Cx<'_>) {
        match self.leader {
            Some(leader) if leader != self.id => {
                cx.send(leader, self.message(leader, Body::Forward { request }));
            }
            _ => self.propose(request, cx),
        }
    }

    #[track_caller]
    pub(crate) fn emit(&self, cx: &mut Cx<'_>, event: impl FnOnce() -> Event) {
        if !self.reports_state {
            cx.emit(event());
        }
    }

    pub(crate) fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    /// Creates a message with the node's current term.
    pub(crate) fn message(&self, to: NodeId, body: Body) -> Message {
        Message {
            from: self.id,
            to,
            term: self.term,
            body,
        }
    }

    /// Answers a message and returns the answer.
    pub(crate) fn reply(&self, to: &Message, body: Body, cx: &mut Cx<'_>) -> Message {
        let reply = self.message(to.from, body);
        cx.send(to.from, reply.clone());
        reply
    }

    /// Returns whether a majority of the members is in the set.
    pub(crate) fn is_quorum(&self, nodes: Nodes) -> bool {
        let members = self.log.members();
        let votes = if self.has(Bug::LeaverCounts) && self.role == Role::Leader {
            nodes.count()
        } else {
            nodes.common(members)
        };

        if self.has(Bug::EvenQuorum) {
            return 2 * votes >= members.count();
        }
        2 * votes > members.count()
    }

    /// Becomes a follower in a term and clears the state that only candidates and leaders have.
    pub(crate) fn follow(&mut self, term: u64, leader: Option<NodeId>, cx: &mut Cx<'_>) {
        if term > self.term {
            self.term = term;
            self.vote = None;
            if !self.has(Bug::TermNotPersisted) {
                self.save_state(cx);
            }
        }

        self.role = Role::Follower;
        self.leader = leader;
        self.votes = Nodes::default();
        if !self.has(Bug::ReadsKept) {
            self.reads.clear();
        }
        if !self.has(Bug::PromisesKept) {
            self.promises.clear();
        }
    }

    /// Writes the term and the vote to the disk and syncs it.
    pub(crate) fn save_state(&self, cx: &mut Cx<'_>) {
        let vote = if self.has(Bug::VoteNotPersisted) {
            None
        } else {
            self.vote
        };
        cx.disk().write(Write::State(self.term, vote));
        cx.disk().sync();
    }

    /// Writes the log to the disk and syncs it.
    pub(crate) fn save_log(&self, cx: &mut Cx<'_>) {
        self.write_log(cx);
        cx.disk().sync();
    }

    /// Writes the log to disk without a sync.
    pub(crate) fn write_log(&self, cx: &mut Cx<'_>) {
        cx.disk().write(Write::Log(self.log.clone()));
    }
}
