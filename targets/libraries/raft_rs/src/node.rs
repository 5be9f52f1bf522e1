//! A node that runs the raft crate. It uses the crate's asynchronous `Ready` interface.

use std::collections::VecDeque;

use modelfuzz::{AdapterError, Context, Node, NodeId, Persistent, Request, Value};
use raft::eraftpb::{Entry, Message};
use raft::{INVALID_ID, RawNode, SoftState, StateRole};

use crate::backoff::Backoff;
use crate::clients::Clients;
use crate::disk::Contents;
use crate::message;
use crate::pending::Pending;
use crate::settings::Settings;
use crate::step::Input;
use crate::storage::Log;
use crate::timers::Timers;

/// The node takes another input before it handles a `Ready`.
const BATCH: &str = "batch";

/// The storage reads entries for other nodes in the background, until the next tick.
pub(crate) const SLOW_READ: &str = "slow-read";

/// The transport reports a failed snapshot at the next tick, instead of a success at once.
pub(crate) const FAILED_SNAPSHOT: &str = "failed-snapshot";

/// A leader's transport reports the other nodes as unreachable.
const UNREACHABLE: &str = "unreachable";

/// The decisions that the adapter leaves to the schedule.
pub(crate) const DECISIONS: &[&str] = &[BATCH, SLOW_READ, FAILED_SNAPSHOT, UNREACHABLE];

/// A node that the crate may have refused to start. The adapter reports a refusal.
pub struct RaftNode(Option<Running>);

/// A node that has started.
pub(crate) struct Running {
    pub id: NodeId,
    pub nodes: u8,
    pub settings: Settings,
    pub raft: RawNode<Log>,
    /// The messages that have arrived, and wait for the next input.
    pub inbox: Vec<Message>,
    pub pending: Pending,
    /// The leader and the role according to the `Ready`s.
    pub soft_state: SoftState,
    /// The committed entries that are not yet applied.
    pub committed: VecDeque<Entry>,
    /// The receivers of failed snapshots that have not yet been reported to the crate.
    pub failed_snapshots: Vec<u64>,
    pub clients: Clients,
    pub timers: Timers,
    pub backoff: Backoff,
}

impl Persistent for RaftNode {
    type Durable = Contents;
}

impl Node for RaftNode {
    type Message = Message;

    const HAS_TICKS: bool = true;

    fn receive(&mut self, _from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        let Some(node) = &mut self.0 else { return };
        if cx.decide(BATCH) {
            node.inbox.push(message);
        } else {
            node.handle(Input::Message(message), cx);
        }
    }

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        let Some(node) = &mut self.0 else { return };
        node.finish_background_work(cx);
        node.handle(Input::Timeout, cx);
    }

    fn tick(&mut self, cx: &mut Context<'_, Self>) {
        let Some(node) = &mut self.0 else { return };
        node.finish_background_work(cx);
        node.handle(Input::Tick, cx);
    }

    /// A leader drops reads until it has committed an entry from its term.
    fn accepts_call(&self, operation: &str) -> bool {
        let Some(node) = &self.0 else { return false };
        let raft = &node.raft.raft;

        if raft.state == StateRole::Leader {
            operation == "write" || raft.commit_to_current_term()
        } else {
            let is_replica = raft.prs().get(raft.id).is_some();
            node.settings.forwards && raft.leader_id != INVALID_ID && is_replica
        }
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        // The value of a write is the number of its call.
        let input = match request.name() {
            "write" => Input::Write(request.number()),
            "read" => Input::Read(request.number()),
            _ => return Err(request.unhandled()),
        };

        if let Some(node) = &mut self.0 {
            node.handle(input, cx);
        }
        Ok(())
    }

    fn synced(&mut self, cx: &mut Context<'_, Self>) {
        let Some(node) = &mut self.0 else { return };
        let durable_writes = cx.disk().durable_writes();

        // A commit index needs no sync, because no message promises it.
        let (complete, _) = node.pending.split(durable_writes);
        if complete > 0 {
            node.handle(Input::Synced(durable_writes), cx);
        }
    }

    fn describe(message: &Message) -> Value {
        message::describe(message)
    }
}

impl RaftNode {
    pub(crate) fn start(settings: &Settings, cx: &mut Context<'_, Self>) -> RaftNode {
        let id = cx.id();
        let nodes = cx.nodes();
        let log = Log::load(cx.disk().contents(), nodes);
        // The entries in the snapshot are already applied.
        let config = settings.config(id, log.base().last);

        let raft = match RawNode::new(&config, log, &settings.logger) {
            Ok(raft) => raft,
            Err(error) => {
                modelfuzz::assert_unreachable!("the crate refuses to start", "{id}: {error}");
                return RaftNode(None);
            }
        };

        let mut node = Running {
            id,
            nodes,
            settings: settings.clone(),
            raft,
            inbox: Vec::new(),
            pending: Pending::default(),
            soft_state: SoftState::default(),
            committed: VecDeque::new(),
            failed_snapshots: Vec::new(),
            clients: Clients::default(),
            timers: Timers::default(),
            backoff: Backoff::default(),
        };
        if cx.is_restarting() {
            node.handle(Input::Restart, cx);
        }
        RaftNode(Some(node))
    }

    pub(crate) fn has_applied_all(&self) -> bool {
        self.0.as_ref().is_some_and(|node| {
            let log = &node.raft.raft.raft_log;
            log.applied == log.committed
        })
    }
}

impl Running {
    pub fn is_leader(&self) -> bool {
        self.raft.raft.state == StateRole::Leader
    }

    /// Passes transport and storage reports to the crate.
    fn finish_background_work(&mut self, cx: &mut Context<'_, RaftNode>) {
        for peer in std::mem::take(&mut self.failed_snapshots) {
            self.handle(Input::SnapshotFailed(peer), cx);
        }
        for context in self.raft.store().take_slow_reads() {
            self.handle(Input::EntriesRead(context), cx);
        }

        if self.is_leader() && cx.decide(UNREACHABLE) {
            for peer in (0..self.nodes).map(NodeId) {
                if peer != self.id {
                    self.handle(Input::Unreachable(message::raft_id(peer)), cx);
                }
            }
        }
    }
}
