//! A node that runs an openraft server.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use modelfuzz::{AdapterError, CheckError, Context, Event, Node, NodeId, Persistent, Value};
use openraft::raft::ClientWriteResult;
use openraft::{Config, ServerState};
use tokio::sync::oneshot;

use crate::apply::{Applied, StateMachine};
use crate::injected_bugs::{Bug, surviving};
use crate::message::{self, Asked, Content, Wire};
use crate::network::{Answer, Appended, Calls, Request};
use crate::report::{self, Cause, Outcome, Report, Status};
use crate::server::{ELECTION_TIMEOUT, HEARTBEAT_TIMEOUT, Parts, Process};
use crate::storage::{Contents, Storage, Write};
use crate::types::{Types, Write as ClientWrite};

/// Cluster settings.
#[derive(Debug)]
pub struct Settings {
    pub bug: Option<Bug>,
    /// The crate's configuration.
    pub config: Arc<Config>,
    /// The number of calls in all nodes. Each call has a unique number, so a response to a call
    /// from before a crash is ignored. Events do not contain the number.
    pub calls: Rc<Cell<u64>>,
}

type WriteReceiver = oneshot::Receiver<ClientWriteResult<Types>>;

pub struct Server {
    id: NodeId,
    nodes: u8,
    bug: Option<Bug>,
    numbers: Rc<Cell<u64>>,
    /// The running server, or `None` if its runtime could not be created.
    process: Option<Process>,
    storage: Storage,
    calls: Calls,
    applied: Applied,
    /// The channels that wait for answers, by the number of the call.
    waiting: BTreeMap<u64, oneshot::Sender<Answer>>,
    /// The writes that have not been acknowledged yet.
    writes: Vec<(u64, WriteReceiver)>,
    /// Whether the disk must be synced before others see the effects of the last action.
    unsynced: bool,
    /// The events to report after the sync.
    later: Vec<Event>,
    /// The writes to acknowledge after the next sync.
    done: Vec<u64>,
    /// The error that [`Node::check`] returns.
    failure: Option<String>,
}

impl Persistent for Server {
    type Durable = Contents;
}

impl Node for Server {
    type Message = Wire;

    const HAS_TICKS: bool = true;
    const TICKS_FIRE_TIMERS: bool = false;

    fn receive(&mut self, _: NodeId, message: Wire, cx: &mut Context<'_, Server>) {
        let before = self.status();

        match message.content.clone() {
            Content::Request(request) => {
                let asked = Asked::of(&request);
                let reply = self.answer(request).map(|answer| Wire {
                    from: message.to,
                    to: message.from,
                    call: message.call,
                    content: Content::Response(asked, answer),
                });
                self.settle(Cause::Message(message), before, reply, cx);
            }
            Content::Response(_, answer) => {
                // Nobody waits for a duplicate, or for the answer to a call that has timed out or
                // was made before a crash.
                let heard = match self.waiting.remove(&message.call) {
                    Some(waiting) => waiting.send(answer).is_ok(),
                    None => false,
                };
                // The task that waited for the answer runs now.
                self.run(async {});

                let cause = if heard { Cause::Message } else { Cause::Late };
                self.settle(cause(message), before, None, cx);
            }
        }
    }

    /// Advances the clock until the timeout. Then a leader sends heartbeats, and any other server
    /// starts an election.
    fn timeout(&mut self, cx: &mut Context<'_, Server>) {
        let before = self.status();
        if let Some(process) = &self.process
            && let Some(raft) = &process.raft
        {
            let runtime = &process.runtime;
            let trigger = raft.trigger();
            if before.role == ServerState::Leader {
                runtime.advance(HEARTBEAT_TIMEOUT);
                // This fails only if the server has stopped, which the check detects.
                runtime.run(async { drop(trigger.heartbeat().await) });
            } else {
                runtime.advance(ELECTION_TIMEOUT);
                runtime.run(async { drop(trigger.elect().await) });
            }
        }

        self.settle(Cause::Time, before, None, cx);
    }

    /// Lets all calls and the leader's lease expire. This starts no election, because the crate's
    /// timers are disabled.
    fn tick(&mut self, cx: &mut Context<'_, Server>) {
        let before = self.status();
        if let Some(process) = &self.process {
            process.runtime.advance(ELECTION_TIMEOUT);
        }

        self.settle(Cause::Time, before, None, cx);
    }

    fn accepts_call(&self, _: &str) -> bool {
        self.role() == ServerState::Leader
    }

    fn call(
        &mut self,
        write: modelfuzz::Request,
        cx: &mut Context<'_, Server>,
    ) -> Result<(), AdapterError> {
        let value = write.argument("value")?;
        let before = self.status();
        if let Some(process) = &self.process
            && let Some(raft) = &process.raft
            && let Some(Ok(receiver)) = process
                .runtime
                .run(raft.client_write_ff(ClientWrite(value)))
        {
            self.writes.push((value, receiver));
        }

        self.settle(Cause::Write(value), before, None, cx);
        Ok(())
    }

    fn synced(&mut self, cx: &mut Context<'_, Server>) {
        if std::mem::take(&mut self.unsynced) {
            cx.emit(report::synced(self.id, &self.status()));
            for event in self.later.drain(..) {
                cx.emit(event);
            }
            self.confirm_writes(cx);
        }
    }

    fn check(&mut self) -> Result<(), CheckError> {
        match self.failure.clone() {
            Some(message) => Err(message.into()),
            None => Ok(()),
        }
    }

    fn describe(message: &Wire) -> Value {
        message::describe(message)
    }
}

impl Server {
    pub(crate) fn start(settings: &Settings, cx: &mut Context<'_, Self>) -> Server {
        let id = cx.id();
        let nodes = cx.nodes();
        let contents = cx.disk().contents().clone();
        let mut node = Server {
            id,
            nodes,
            bug: settings.bug,
            numbers: Rc::clone(&settings.calls),
            process: None,
            storage: Storage::load(contents.clone(), nodes),
            calls: Calls::default(),
            applied: Applied::default(),
            waiting: BTreeMap::new(),
            writes: Vec::new(),
            unsynced: false,
            later: Vec::new(),
            done: Vec::new(),
            failure: None,
        };

        // A server that won its last election continues as the leader after a restart.
        let vote = contents.vote.unwrap_or_default();
        let leads = vote.committed && vote.leader_id.voted_for == Some(u64::from(id.0));
        let role = if leads {
            ServerState::Leader
        } else {
            ServerState::Follower
        };
        let before = Status::of(&contents, role);

        node.launch(&settings.config);
        if cx.is_restarting() {
            node.settle(Cause::Restart(contents), before, None, cx);
        } else {
            node.settle(Cause::Time, before, None, cx);
        }
        node
    }

    /// Starts the server.
    fn launch(&mut self, config: &Arc<Config>) {
        let state_machine =
            StateMachine::new(self.applied.clone(), self.bug == Some(Bug::ApplyPanics));
        let parts = Parts {
            storage: self.storage.clone(),
            calls: self.calls.clone(),
            state_machine,
        };

        match Process::start(u64::from(self.id.0), config, parts) {
            Ok((process, refused)) => {
                self.process = Some(process);
                if let Some(error) = refused {
                    modelfuzz::assert_unreachable!(
                        "the crate refuses to start",
                        "{}: {error}",
                        self.id
                    );
                }
            }
            Err(error) => self.failure = Some(error),
        }
    }

    fn role(&self) -> ServerState {
        self.process
            .as_ref()
            .map_or(ServerState::Shutdown, Process::role)
    }

    fn status(&self) -> Status {
        self.storage
            .with_contents(|contents| Status::of(contents, self.role()))
    }

    fn run<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        self.process.as_ref()?.runtime.run(work)
    }

    /// Lets the server handle a request. Returns `None` if it does not answer.
    fn answer(&self, request: Request) -> Option<Answer> {
        let raft = self.process.as_ref()?.raft.as_ref()?;
        match request {
            Request::Vote(request) => self.run(raft.vote(request))?.ok().map(Answer::Vote),
            Request::Append(request) => {
                let response = self.run(raft.append_entries(request))?.ok()?;
                Appended::of(&response).map(Answer::Append)
            }
        }
    }

    /// Processes the results of an action and reports the events.
    fn settle(
        &mut self,
        cause: Cause,
        before: Status,
        reply: Option<Wire>,
        cx: &mut Context<'_, Server>,
    ) {
        // If the action wrote a vote or entries, its messages and its last events wait for the
        // sync.
        let held = self.persist(cx) && self.bug != Some(Bug::AckBeforeSync);

        let next = match (&cause, &self.process) {
            (Cause::Message(wire), Some(process)) => process.next_index(u64::from(wire.from.0)),
            _ => 0,
        };
        let outcome = Outcome {
            reply,
            requests: self.take_requests(),
            held,
            applied: self.applied.take(),
            next,
        };

        let report = Report {
            id: self.id,
            nodes: self.nodes,
            before,
            now: self.status(),
            outcome: &outcome,
        };
        for event in report.before_sync(&cause) {
            cx.emit(event);
        }

        self.collect_done();
        if held {
            self.later = report.after_sync();
        } else {
            for event in report.after_sync() {
                cx.emit(event);
            }
            self.confirm_writes(cx);
        }

        for message in outcome.reply.into_iter().chain(outcome.requests) {
            if held {
                cx.send_after_sync(message.to, message)
            } else {
                cx.send(message.to, message)
            }
        }
        self.detect_failure();
    }

    /// Writes to disk. Returns whether the disk must be synced before others see the effects.
    fn persist(&mut self, cx: &mut Context<'_, Server>) -> bool {
        let mut promises = false;
        for write in self.storage.take_writes() {
            // No message promises the commit index.
            promises |= !matches!(write, Write::Committed(_));
            if let Some(write) = surviving(write, self.bug) {
                cx.disk().write(write);
            }
        }

        self.unsynced |= promises;
        promises
    }

    /// Returns the server's calls as messages.
    fn take_requests(&mut self) -> Vec<Wire> {
        // The server closes a channel when its call times out.
        self.waiting.retain(|_, waiting| !waiting.is_closed());

        let mut requests = Vec::new();
        for call in self.calls.take() {
            let number = self.numbers.get() + 1;
            self.numbers.set(number);

            self.waiting.insert(number, call.waiting);
            requests.push(Wire {
                from: self.id,
                to: message::node(call.to),
                call: number,
                content: Content::Request(call.request),
            });
        }
        requests
    }

    fn confirm_writes(&mut self, cx: &mut Context<'_, Server>) {
        // The value of a write is the number of its call.
        for value in self.done.drain(..) {
            cx.succeed(value, ());
        }
    }

    /// Collects the writes that have succeeded. Writes that failed get no answer.
    fn collect_done(&mut self) {
        self.writes
            .retain_mut(|(value, receiver)| match receiver.try_recv() {
                // The write has no result yet, so it stays in the list.
                Err(oneshot::error::TryRecvError::Empty) => true,
                Ok(Ok(_)) => {
                    self.done.push(*value);
                    false
                }
                _ => false,
            });
    }

    /// Checks whether the server has stopped.
    fn detect_failure(&mut self) {
        if self.failure.is_none()
            && let Some(reason) = self.process.as_ref().and_then(Process::stopped)
        {
            self.failure = Some(format!("the server has stopped: {reason}"));
        }
    }
}
