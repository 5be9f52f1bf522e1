//! Runs one of the crate's nodes in the simulated cluster.

use modelfuzz::{AdapterError, Boot, Context, Node, NodeId, Request, Value};
use raft::eraftpb::{Entry, Message, MessageType};
use raft::{Config, INVALID_ID, RawNode, ReadOnlyOption, StateRole};

use crate::contract::{Batch, Core};
use crate::disk::{Contents, FIRST, Write};
use crate::message;
use crate::options::Settings;
use crate::report::{self, Arrival, Cause, Outcome, Report, Status};
use crate::storage::Log;

pub struct RaftNode {
    pub(crate) id: NodeId,
    /// `None` if the crate could not start from the disk. The node reports this as an event.
    core: Option<Core>,
    /// Committed entries that are not on disk yet.
    committed: Vec<Entry>,
    /// The reads that the leader received, in order. The crate identifies a read by its number, so
    /// a repeated one is not passed on.
    reads: Vec<u64>,
    settings: Settings,
}

const HEARTBEAT_TICK: usize = 3;

/// Returns a node's configuration. Ticks never start elections, whose timing would be random.
pub fn config(id: NodeId, settings: &Settings) -> Config {
    Config {
        id: message::raft_id(id),
        election_tick: 1 << 20,
        heartbeat_tick: HEARTBEAT_TICK,
        applied: FIRST,
        // Two client entries, or three with a no-op.
        max_size_per_msg: 32,
        max_inflight_msgs: 4,
        pre_vote: settings.pre_vote,
        read_only_option: if settings.leases {
            ReadOnlyOption::LeaseBased
        } else {
            ReadOnlyOption::Safe
        },
        ..Config::default()
    }
}

impl Node for RaftNode {
    type Message = Message;
    type Durable = Contents;
    type Options = Settings;

    const HAS_TICKS: bool = true;

    fn start(
        id: NodeId,
        nodes: u8,
        settings: &Settings,
        boot: Boot,
        cx: &mut Context<'_, Self>,
    ) -> RaftNode {
        let started = Core::new(&config(id, settings), Log::load(cx.disk.contents(), nodes));
        if let Err(error) = &started {
            modelfuzz::assert_unreachable!("the crate refuses to start", "{id}: {error}");
        }

        let mut node = RaftNode {
            id,
            core: started.ok(),
            committed: Vec::new(),
            reads: Vec::new(),
            settings: *settings,
        };
        if boot == Boot::Restart {
            node.act(cx, Cause::Restart, |_| {});
        }
        node
    }

    fn receive(&mut self, _from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        let Some(cause) = self.cause(&message) else {
            return cx.emit(report::ignored(&message));
        };

        self.act(cx, cause, |raft| {
            // The events show how the crate handles the message.
            let _ = raft.step(message);
        });
    }

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        // A leader sends heartbeats, and another node starts an election.
        let leads = self.leads();
        self.act(cx, Cause::Time, |raft| {
            if leads {
                for _ in 0..HEARTBEAT_TICK {
                    raft.tick();
                }
            } else {
                let _ = raft.campaign();
            }
        });
    }

    fn tick(&mut self, cx: &mut Context<'_, Self>) {
        self.act(cx, Cause::Time, |raft| {
            raft.tick();
        });
    }

    fn accepts_call(&self, operation: &str) -> bool {
        if operation == "write" {
            return self.leads();
        }

        let knows_leader = |core: &Core| core.raw.raft.leader_id != INVALID_ID;
        let may_pass_on = self.settings.forwards && self.core.as_ref().is_some_and(knows_leader);
        self.serves_reads() || (may_pass_on && !self.leads())
    }

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        // The value of a write is the number of its call.
        match request.name() {
            "write" => self.write(request.number(), cx),
            "read" => self.read(request.number(), cx),
            _ => return Err(request.unhandled()),
        }
        Ok(())
    }

    fn synced(&mut self, cx: &mut Context<'_, Self>) {
        if self.core.as_ref().is_some_and(Core::is_asking) {
            self.act(cx, Cause::Sync, |_| {});
        }
    }

    fn describe(message: &Message) -> Value {
        message::describe(message)
    }
}

impl RaftNode {
    fn leads(&self) -> bool {
        self.core
            .as_ref()
            .is_some_and(|core| core.raw.raft.state == StateRole::Leader)
    }

    fn write(&mut self, value: u64, cx: &mut Context<'_, Self>) {
        self.act(cx, Cause::Write(value), |raft| {
            // If the crate drops the proposal, the log does not grow.
            let _ = raft.propose(Vec::new(), value.to_le_bytes().to_vec());
        });
    }

    fn read(&mut self, read: u64, cx: &mut Context<'_, Self>) {
        let cause = if self.serves_reads() {
            self.takes(read)
        } else {
            Cause::Passed
        };
        self.act(cx, cause, |raft| {
            raft.read_index(read.to_le_bytes().to_vec());
        });
    }

    /// A leader drops reads until it has committed an entry in its term.
    fn serves_reads(&self) -> bool {
        self.leads()
            && self
                .core
                .as_ref()
                .is_some_and(Core::has_committed_in_its_term)
    }

    fn takes(&mut self, read: u64) -> Cause {
        self.reads.push(read);
        Cause::Read(read)
    }

    /// Returns the cause for a message, or `None` for a retried read.
    fn cause(&mut self, message: &Message) -> Option<Cause> {
        if message.get_msg_type() != MessageType::MsgReadIndex {
            return Some(Cause::Message(Arrival::of(message)));
        }

        if !self.serves_reads() {
            return Some(Cause::Passed);
        }

        let read = message::read_number(message);
        if self.reads.contains(&read) {
            return None;
        }
        Some(self.takes(read))
    }

    /// Runs a step of the crate, does the work that it requests, and reports the events.
    fn act(
        &mut self,
        cx: &mut Context<'_, Self>,
        cause: Cause,
        step: impl FnOnce(&mut RawNode<Log>),
    ) {
        let Some(core) = &mut self.core else { return };
        let before = Status::of(&core.raw.raft);
        let mut outcome = Outcome::default();

        step(&mut core.raw);
        if matches!(cause, Cause::Sync) {
            core.written();
            apply(core, &mut self.committed, &mut outcome);
        }

        while let Some(batch) = core.ask() {
            self.committed.extend(batch.committed.iter().cloned());
            let waits_for_disk = process_ready(core, batch, cx, &mut outcome);
            if waits_for_disk {
                break;
            }
            core.written();
            apply(core, &mut self.committed, &mut outcome);
        }

        let report = Report {
            id: self.id,
            raft: &core.raw.raft,
            before,
            outcome: &outcome,
            reads: &self.reads,
        };
        report.emit(cause, self.settings.pre_vote, |event| cx.emit(event));
        report.answer_calls(|call, result| cx.succeed(call, result));

        for (message, held) in outcome.messages {
            let to = message::node(message.get_to());
            if held {
                cx.send_after_sync(to, message)
            } else {
                cx.send(to, message)
            }
        }
    }
}

/// Writes and sends. Returns whether the node must wait for the disk, which is not necessary for
/// the commit index alone.
fn process_ready(
    core: &mut Core,
    batch: Batch,
    cx: &mut Context<'_, RaftNode>,
    outcome: &mut Outcome,
) -> bool {
    let safe = core.log().state;
    let promises = |write: &Write| match write {
        Write::Entries { .. } => true,
        Write::State(state) => (state.term, state.vote) != (safe.term, safe.vote),
    };
    let waits = batch.writes.iter().any(promises);

    for write in batch.writes {
        core.log().write(&write);
        cx.disk.write(write);
    }

    outcome.send(batch.messages, false);
    outcome.send(batch.held, waits);
    outcome.reads.extend(batch.reads);
    waits
}

/// Applies the committed entries that are on disk.
fn apply(core: &mut Core, committed: &mut Vec<Entry>, outcome: &mut Outcome) {
    if let Some(last) = committed.last() {
        core.applied(last.get_index());
    }
    outcome.applied.append(committed);
}
