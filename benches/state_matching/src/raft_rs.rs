//! The raft-rs library, checked against etcd's `etcdraft.tla`. The book's guide follows this adapter.

use modelfuzz::{
    AdapterError, ChoiceKind, Context, Node, NodeId, Operation, Persistent, Request, Simulation,
    Value,
};
use raft::StateRole;
use raft::prelude::{Config, Entry, HardState, Message, MessageType, RawNode};
use raft::storage::MemStorage;
use serde::Serialize;

pub struct Server {
    raw: RawNode<MemStorage>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct State {
    current_term: u64,
    state: String,
    voted_for: Option<NodeId>,
    log: Vec<Term>,
    commit_index: u64,
    /// raft-rs and the spec clear these at different times, so only the role that uses them reports them.
    #[serde(skip_serializing_if = "Option::is_none")]
    votes_granted: Option<Vec<NodeId>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    match_index: Option<Vec<u64>>,
}

/// The spec's clients always write 0, so an entry's value cannot be compared.
#[derive(Serialize)]
struct Term {
    term: u64,
}

fn terms(entries: &[Entry]) -> Vec<Term> {
    entries
        .iter()
        .map(|entry| Term { term: entry.term })
        .collect()
}

fn node(id: u64) -> NodeId {
    NodeId(id as u8 - 1)
}

impl Server {
    fn start(cx: &mut Context<'_, Self>) -> Self {
        let store = MemStorage::new_with_conf_state((1..=u64::from(cx.nodes()), []));
        for (hard_state, entries) in cx.disk().contents() {
            store.wl().append(entries).expect("the log has no gap");
            store.wl().set_hardstate(hard_state.clone());
        }

        let config = Config {
            id: u64::from(cx.id().0) + 1,
            max_size_per_msg: 1 << 20,
            ..Config::default()
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let raw = RawNode::new(&config, store, &logger).expect("the configuration is valid");
        Server { raw }
    }

    /// The usual synchronous `Ready` loop.
    fn drain(&mut self, cx: &mut Context<'_, Self>) {
        while self.raw.has_ready() {
            let mut ready = self.raw.ready();
            let entries = ready.entries().clone();
            self.raw
                .store()
                .wl()
                .append(&entries)
                .expect("the log has no gap");

            let mut messages = [ready.take_messages(), ready.take_persisted_messages()].concat();
            let mut committed = ready.take_committed_entries();
            let mut rest = self.raw.advance(ready);
            messages.extend(rest.take_messages());
            committed.extend(rest.take_committed_entries());

            cx.disk().write((self.raw.raft.hard_state(), entries));
            for message in messages {
                cx.send_after_sync(node(message.to), message);
            }

            for call in committed.iter().flat_map(|entry| entry.data[..].try_into()) {
                cx.succeed(u64::from_le_bytes(call), ());
            }
            self.raw.advance_apply();
        }
    }
}

impl Persistent for Server {
    type Durable = Vec<(HardState, Vec<Entry>)>;
}

impl Node for Server {
    type Message = Message;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if self.raw.raft.state == StateRole::Leader {
            self.raw.ping();
        } else {
            self.raw.campaign().expect("every node is a voter");
        }
        self.drain(cx);
    }

    fn accepts_call(&self, _: &str) -> bool {
        self.raw.raft.state == StateRole::Leader
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        let data = request.number().to_le_bytes().to_vec();
        self.raw
            .propose(Vec::new(), data)
            .expect("a leader accepts proposals");
        self.drain(cx);
        Ok(())
    }

    fn receive(&mut self, _: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        self.raw.step(message).expect("the sender is a peer");
        self.drain(cx);
    }

    fn describe(message: &Message) -> Value {
        Self::spec_messages(node(message.from), node(message.to), message).remove(0)
    }

    fn state(&self) -> impl Serialize {
        let raft = &self.raw.raft;
        let peers = (1..).map_while(|id| Some((id, raft.prs().get(id)?)));
        let granted = peers
            .clone()
            .filter(|(id, _)| raft.prs().votes().get(id) == Some(&true));

        State {
            current_term: raft.term,
            state: format!("{:?}", raft.state),
            voted_for: (raft.vote > 0).then(|| node(raft.vote)),
            log: terms(&raft.raft_log.all_entries()),
            commit_index: raft.raft_log.committed,
            votes_granted: (raft.state == StateRole::Candidate)
                .then(|| granted.map(|(id, _)| node(id)).collect()),
            match_index: (raft.state == StateRole::Leader)
                .then(|| peers.map(|(_, peer)| peer.matched).collect()),
        }
    }

    fn spec_messages(from: NodeId, to: NodeId, message: &Message) -> Vec<Value> {
        let kind = |name| ("mtype", Value::str(name));
        let subtype = |name| ("msubtype", Value::str(name));
        let commit = ("mcommitIndex", message.commit.into());

        let mut fields = match message.msg_type {
            MessageType::MsgRequestVote => vec![
                kind("RequestVoteRequest"),
                ("mlastLogTerm", message.log_term.into()),
                ("mlastLogIndex", message.index.into()),
            ],
            MessageType::MsgRequestVoteResponse => vec![
                kind("RequestVoteResponse"),
                ("mvoteGranted", (!message.reject).into()),
            ],
            MessageType::MsgAppend => vec![
                kind("AppendEntriesRequest"),
                subtype("app"),
                ("mprevLogIndex", message.index.into()),
                ("mprevLogTerm", message.log_term.into()),
                ("mentries", Value::from_serde(&terms(&message.entries))),
                commit,
            ],
            MessageType::MsgAppendResponse => vec![
                kind("AppendEntriesResponse"),
                subtype("app"),
                ("msuccess", (!message.reject).into()),
                (
                    "mmatchIndex",
                    if message.reject { 0 } else { message.index }.into(),
                ),
            ],
            MessageType::MsgHeartbeat => {
                vec![kind("AppendEntriesRequest"), subtype("heartbeat"), commit]
            }
            MessageType::MsgHeartbeatResponse => {
                vec![kind("AppendEntriesResponse"), subtype("heartbeat")]
            }
            other => unreachable!("the adapter uses no feature that sends {other:?}"),
        };

        fields.extend([
            ("mterm", message.term.into()),
            ("msource", from.into()),
            ("mdest", to.into()),
        ]);
        vec![Value::record(fields)]
    }
}

pub fn simulation() -> Simulation<Server> {
    Simulation::new("etcd", Server::start)
        .operation(Operation::write())
        .message_variable("messages")
        .disable(&[ChoiceKind::Duplicate])
}
