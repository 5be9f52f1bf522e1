//! Raft with crashes, unsynced writes and batched entries, for ongardie/raft.tla.

use std::collections::BTreeSet;

use modelfuzz::{
    AdapterError, Context, Node, NodeId, Operation, Persistent, Request, Simulation, Value,
};
use serde::Serialize;

use crate::Bug;

pub const BUGS: &[Bug] = &["commits_old_term", "votes_twice", "keeps_conflict"];

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Entry {
    term: u64,
    value: u64,
}

#[derive(Clone, Copy, PartialEq, Serialize)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

#[derive(Clone, Debug, Serialize)]
pub struct Message {
    term: u64,
    body: Body,
}

#[derive(Clone, Debug, Serialize)]
enum Body {
    RequestVote {
        last_term: u64,
        last_index: usize,
    },
    Vote {
        granted: bool,
    },
    Append {
        prev: usize,
        prev_term: u64,
        entries: Vec<Entry>,
        commit: usize,
    },
    Appended {
        success: bool,
        matched: usize,
    },
}

/// A server that sends up to `BATCH` entries in one message.
#[derive(Serialize)] // glue
#[serde(rename_all = "camelCase")] // glue
pub struct Raft<const BATCH: usize> {
    current_term: u64,
    voted_for: Option<NodeId>,
    log: Vec<Entry>,
    #[serde(rename = "state")] // glue
    role: Role,
    commit_index: usize,
    votes_granted: BTreeSet<NodeId>,
    next_index: Vec<usize>,
    match_index: Vec<usize>,
    #[serde(skip)] // glue
    bug: Bug,
}

impl<const BATCH: usize> Raft<BATCH> {
    fn start(bug: &Bug, cx: &mut Context<'_, Self>) -> Self {
        let nodes = cx.nodes();
        let (current_term, voted_for, log) =
            cx.disk()
                .contents()
                .clone()
                .unwrap_or((1, None, Vec::new()));
        Raft {
            current_term,
            voted_for,
            log,
            role: Role::Follower,
            commit_index: 0,
            votes_granted: BTreeSet::new(),
            next_index: vec![1; nodes.into()],
            match_index: vec![0; nodes.into()],
            bug,
        }
    }

    fn term_at(&self, index: usize) -> u64 {
        index.checked_sub(1).map_or(0, |at| self.log[at].term)
    }

    fn is_majority(&self, count: usize) -> bool {
        2 * count > self.next_index.len()
    }

    fn save(&self, cx: &mut Context<'_, Self>) {
        cx.disk()
            .write((self.current_term, self.voted_for, self.log.clone()));
    }

    fn send(&self, to: NodeId, body: Body, cx: &mut Context<'_, Self>) {
        let term = self.current_term;
        cx.send_after_sync(to, Message { term, body });
    }

    fn replicate(&self, to: NodeId, cx: &mut Context<'_, Self>) {
        let prev = self.next_index[to.index()] - 1;
        let body = Body::Append {
            prev,
            prev_term: self.term_at(prev),
            entries: self.log[prev..].iter().take(BATCH).copied().collect(),
            commit: self.commit_index,
        };
        self.send(to, body, cx);
    }

    fn replicate_to_all(&self, cx: &mut Context<'_, Self>) {
        for peer in cx.peers() {
            self.replicate(peer, cx);
        }
    }

    fn count_vote(&mut self, voter: NodeId, cx: &mut Context<'_, Self>) {
        self.votes_granted.insert(voter);
        if self.is_majority(self.votes_granted.len()) {
            self.role = Role::Leader;
            self.next_index.fill(self.log.len() + 1);
            self.match_index.fill(0);
            self.replicate_to_all(cx);
        }
    }

    fn append(&mut self, prev: usize, entries: &[Entry]) {
        for (at, entry) in (prev..).zip(entries) {
            if self.log.get(at).is_some_and(|own| own.term != entry.term)
                && self.bug != "keeps_conflict"
            {
                self.log.truncate(at);
            }
            if at == self.log.len() {
                self.log.push(*entry);
            }
        }
    }

    fn advance_commit_index(&mut self) {
        for index in self.commit_index + 1..=self.log.len() {
            let copies = 1 + self
                .match_index
                .iter()
                .filter(|matched| **matched >= index)
                .count();
            let is_current = self.term_at(index) == self.current_term;
            if self.is_majority(copies) && (is_current || self.bug == "commits_old_term") {
                self.commit_index = index;
            }
        }
    }
}

impl<const BATCH: usize> Persistent for Raft<BATCH> {
    type Durable = Option<(u64, Option<NodeId>, Vec<Entry>)>;
}

impl<const BATCH: usize> Node for Raft<BATCH> {
    type Message = Message;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if self.role == Role::Leader {
            return self.replicate_to_all(cx);
        }

        self.role = Role::Candidate;
        self.current_term += 1;
        self.voted_for = Some(cx.id());
        self.votes_granted = BTreeSet::from([cx.id()]);
        self.save(cx);

        let (last_term, last_index) = (self.term_at(self.log.len()), self.log.len());
        for peer in cx.peers() {
            self.send(
                peer,
                Body::RequestVote {
                    last_term,
                    last_index,
                },
                cx,
            );
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        if message.term > self.current_term {
            self.current_term = message.term;
            self.role = Role::Follower;
            self.voted_for = None;
            self.save(cx);
        }
        let is_current = message.term == self.current_term;

        match message.body {
            Body::RequestVote {
                last_term,
                last_index,
            } => {
                let is_free =
                    self.voted_for.is_none_or(|vote| vote == from) || self.bug == "votes_twice";
                let own = (self.term_at(self.log.len()), self.log.len());
                let granted = is_current && is_free && (last_term, last_index) >= own;
                if granted {
                    self.voted_for = Some(from);
                    self.save(cx);
                }
                self.send(from, Body::Vote { granted }, cx);
            }
            Body::Vote { granted: true } if is_current && self.role == Role::Candidate => {
                self.count_vote(from, cx)
            }
            Body::Append {
                prev,
                prev_term,
                entries,
                commit,
            } => {
                if is_current {
                    self.role = Role::Follower;
                }

                let success =
                    is_current && prev <= self.log.len() && self.term_at(prev) == prev_term;
                let matched = if success { prev + entries.len() } else { 0 };
                if success {
                    self.append(prev, &entries);
                    self.save(cx);
                    // As in the spec, a delayed message can lower the commit index.
                    self.commit_index = commit.min(matched);
                }
                self.send(from, Body::Appended { success, matched }, cx);
            }
            Body::Appended { success, matched } if is_current && self.role == Role::Leader => {
                let next = &mut self.next_index[from.index()];
                *next = if success {
                    matched + 1
                } else {
                    (*next - 1).max(1)
                };
                if success {
                    self.match_index[from.index()] = matched;
                    self.advance_commit_index();
                } else {
                    self.replicate(from, cx);
                }
            }
            Body::Vote { .. } | Body::Appended { .. } => {}
        }
    }

    fn accepts_call(&self, _: &str) -> bool {
        self.role == Role::Leader
    }

    /// Answers as soon as the entry is queued. The spec says nothing about replies to clients.
    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        self.log.push(Entry {
            term: self.current_term,
            value: request.number(),
        });
        self.save(cx);
        self.replicate_to_all(cx);
        cx.succeed(request.number(), ());
        Ok(())
    }

    fn describe(message: &Message) -> Value {
        Value::from_serde(message)
    }

    // The rest of this block is glue.
    fn state(&self) -> impl Serialize {
        self
    }

    fn spec_messages(from: NodeId, to: NodeId, message: &Message) -> Vec<Value> {
        let record = |kind: &str, body: &[(&str, Value)]| {
            let route = [("msource", from.into()), ("mdest", to.into())];
            let header = [("mtype", kind.into()), ("mterm", message.term.into())];
            Value::record([&header, &route, body].concat())
        };

        match message.body.clone() {
            Body::RequestVote {
                last_term,
                last_index,
            } => {
                let body = [
                    ("mlastLogTerm", last_term.into()),
                    ("mlastLogIndex", last_index.into()),
                ];
                vec![record("RequestVoteRequest", &body)]
            }
            Body::Vote { granted } => {
                let body = [("mvoteGranted", granted.into())];
                vec![record("RequestVoteResponse", &body)]
            }
            Body::Appended { success, matched } => {
                let body = [
                    ("msuccess", success.into()),
                    ("mmatchIndex", matched.into()),
                ];
                vec![record("AppendEntriesResponse", &body)]
            }
            Body::Append {
                prev,
                prev_term,
                entries,
                commit,
            } => Vec::from_iter((0..entries.len().max(1)).map(|at| {
                let entry = entries.get(at..=at).unwrap_or_default();
                let prev_term = entries[..at].last().map_or(prev_term, |entry| entry.term);
                let body = [
                    ("mprevLogIndex", (prev + at).into()),
                    ("mprevLogTerm", prev_term.into()),
                    ("mentries", Value::from_serde(entry)),
                    ("mcommitIndex", commit.min(prev + at + entry.len()).into()),
                ];
                record("AppendEntriesRequest", &body)
            })),
        }
    }
}

pub fn simulation<const BATCH: usize>(bug: Bug) -> Simulation<Raft<BATCH>> {
    let simulation = Simulation::new("raft", move |cx| Raft::start(&bug, cx))
        .operation(Operation::write())
        .message_variable("messages"); // glue
    if BATCH == 1 {
        return simulation;
    }

    let reason = "one reply acknowledges a whole batch";
    simulation.known_failure("omits the AppendEntriesResponse", reason) // glue
}
