//! A node that runs an openraft server.

use std::collections::BTreeMap;
use std::time::Duration;

use modelfuzz::tokio::Runtime;
use modelfuzz::{AdapterError, CheckError, Context, Node, NodeId, Persistent, Unsynced, Value};
use openraft::ServerState;

use crate::clients::{Call, WRITE};
use crate::describe;
use crate::disk::{Contents, Write};
use crate::injected_bugs::{Bug, surviving};
use crate::journal::{Effect, Journal, Work};
use crate::message::{Asked, Content, Request, Wire};
use crate::output::Output;
use crate::report::{self, Cause, Reporter, Status, Step};
use crate::server::Process;
use crate::settings::{ELECTION_TIMEOUT, HEARTBEAT_TIMEOUT, Settings};
use crate::types::{index, number};

/// The decision that makes a write durable at once, so that a crash can separate it from the next.
const FAST_WRITE: &str = "fast-write";

pub const DECISIONS: &[&str] = &[
    FAST_WRITE,
    Work::Read.decision(),
    Work::Apply.decision(),
    Work::Build.decision(),
];

pub struct Server {
    /// The running server, or the reason why it could not start.
    running: Result<Running, String>,
}

struct Running {
    settings: Settings,
    process: Process,
    journal: Journal,
    reporter: Reporter,
    output: Output,
    /// The client calls that have not returned, by number.
    calls: BTreeMap<u64, OpenCall>,
}

struct OpenCall {
    /// The term in which the call began.
    term: u64,
    changes_members: bool,
}

impl Persistent for Server {
    type Durable = Contents;
}

impl Node for Server {
    type Message = Wire;

    const HAS_TICKS: bool = true;

    fn receive(&mut self, _: NodeId, message: Wire, cx: &mut Context<'_, Server>) {
        if let Ok(running) = &mut self.running {
            running.receive(message, cx);
        }
    }

    fn timeout(&mut self, cx: &mut Context<'_, Server>) {
        if let Ok(running) = &mut self.running {
            running.timeout(cx);
        }
    }

    /// Lets all RPCs and the leader's lease expire. The crate's own timers decide whether the server
    /// sends heartbeats or starts an election.
    fn tick(&mut self, cx: &mut Context<'_, Server>) {
        if let Ok(running) = &mut self.running {
            running.process.enable_timers(true);
            running.advance(ELECTION_TIMEOUT, cx);
            running.process.enable_timers(false);

            running.settle(Cause::Local, cx);
        }
    }

    fn accepts_call(&self, operation: &str) -> bool {
        self.running.as_ref().is_ok_and(|running| {
            running.leads() && (operation == WRITE || running.accepts_change())
        })
    }

    fn call(
        &mut self,
        request: modelfuzz::Request,
        cx: &mut Context<'_, Server>,
    ) -> Result<(), AdapterError> {
        match &mut self.running {
            Ok(running) => running.call(&request, cx),
            Err(_) => Ok(()),
        }
    }

    fn synced(&mut self, cx: &mut Context<'_, Server>) {
        if let Ok(running) = &mut self.running {
            running.output.release(cx);
        }
    }

    /// If all writes reach the disk, then the server has also taken the steps that led to them.
    fn crash(mut self, unsynced: Unsynced, cx: &mut Context<'_, Server>) {
        if let Ok(running) = &mut self.running
            && unsynced == Unsynced::Kept
        {
            running.output.release_events(cx);
        }
    }

    fn check(&mut self) -> Result<(), CheckError> {
        let running = self.running.as_ref().map_err(String::clone)?;

        match &running.process.metrics().running_state {
            Ok(()) => Ok(()),
            Err(reason) => Err(format!("the server has stopped: {reason}").into()),
        }
    }

    fn describe(message: &Wire) -> Value {
        describe::message(message)
    }
}

impl Server {
    pub(crate) fn start(settings: &Settings, cx: &mut Context<'_, Server>) -> Server {
        Server {
            running: Running::start(settings, cx),
        }
    }

    /// Returns whether the state machine has all entries that the server knows to be committed.
    pub(crate) fn has_applied_all(&self) -> bool {
        self.running.as_ref().is_ok_and(|running| {
            let applied = running.process.metrics().last_applied;
            index(applied) == running.journal.read(Contents::commit)
        })
    }

    /// Returns whether the server is the leader, and has yet to answer a call from its current term.
    pub(crate) fn owes_answer(&self) -> bool {
        self.running.as_ref().is_ok_and(|running| {
            let term = running.process.metrics().current_term;
            running.leads() && running.calls.values().any(|call| call.term == term)
        })
    }
}

impl Running {
    fn start(settings: &Settings, cx: &mut Context<'_, Server>) -> Result<Running, String> {
        let id = cx.id();
        if cx.is_restarting() {
            let event = report::restarted(id, cx.disk().contents());
            cx.emit(event);
        } else {
            let first_entry = Write::first_entry(cx.nodes());
            cx.disk().write(first_entry);
            cx.disk().sync();
        }

        let contents = cx.disk().contents().clone();
        let journal = Journal::new(contents.clone(), settings.bug == Some(Bug::AckBeforeSync));

        let runtime = Runtime::new()
            .map_err(|error| format!("could not create the runtime of {id}: {error}"))?;
        let process = Process::start(id, settings, &journal, runtime)
            .map_err(|error| format!("the crate refuses to start: {error}"))?;

        let reporter = Reporter::new(id, contents, &process.metrics());
        let mut running = Running {
            settings: settings.clone(),
            process,
            journal,
            reporter,
            output: Output::default(),
            calls: BTreeMap::new(),
        };

        if cx.is_restarting() {
            running.settle(Cause::Restart, cx);
        }
        Ok(running)
    }

    fn leads(&self) -> bool {
        self.process.metrics().state == ServerState::Leader
    }

    fn accepts_change(&self) -> bool {
        // A change takes two entries, and a concurrent change would escape the check in `call`.
        let is_changing = self.calls.values().any(|call| call.changes_members);
        if !self.settings.changes_members || is_changing && self.settings.avoids_blocked_election {
            return false;
        }

        // A removed leader would fail a debug assertion: see FINDINGS.md.
        let metrics = self.process.metrics();
        let members = metrics.membership_config.membership();
        members.get_node(&metrics.id).is_some()
    }

    fn run(&mut self, cx: &mut Context<'_, Server>) {
        self.process.run(|decision| cx.decide(decision));
    }

    fn advance(&mut self, time: Duration, cx: &mut Context<'_, Server>) {
        self.process.end_delays();
        self.process.advance(time);
        self.run(cx);
    }

    /// Advances the clock until the timeout. Then a leader sends heartbeats, and any other voter starts
    /// an election. The triggers fail only if the server has stopped, which the check detects.
    fn timeout(&mut self, cx: &mut Context<'_, Server>) {
        if self.leads() {
            self.advance(HEARTBEAT_TIMEOUT, cx);
            self.process
                .spawn(async |raft| raft.trigger().heartbeat().await);
        } else {
            self.advance(ELECTION_TIMEOUT, cx);
            self.process
                .spawn(async |raft| raft.trigger().elect().await);
        }

        self.run(cx);
        self.settle(Cause::Local, cx);
    }

    fn receive(&mut self, message: Wire, cx: &mut Context<'_, Server>) {
        match message.content.clone() {
            Content::Request(request) => {
                self.handle(request, &message, cx);
                self.settle(Cause::Message(message), cx);
            }
            Content::Response(_, answer) => {
                if self.process.network.answer(message.call, answer) {
                    self.run(cx);
                    self.settle(Cause::Message(message), cx);
                } else {
                    self.settle(Cause::Late(message), cx);
                }
            }
        }
    }

    /// Lets the server handle the request in a message.
    fn handle(&mut self, request: Request, message: &Wire, cx: &mut Context<'_, Server>) {
        let is_snapshot = matches!(request, Request::Snapshot(..));
        let asked = Asked::of(&request);
        let Wire { from, to, call, .. } = *message;

        let journal = self.journal.clone();
        self.process.spawn(async move |raft| {
            if let Some(answer) = request.pass_to(raft).await {
                journal.record(Effect::Reply(Wire {
                    from: to,
                    to: from,
                    call,
                    content: Content::Response(asked, answer),
                }));
            }
        });
        self.run(cx);

        // The snapshot may wait behind a delayed apply, but the reply must be part of this step.
        if is_snapshot {
            self.process.end_delays();
            self.process.run(|_| false);
        }
    }

    fn call(
        &mut self,
        request: &modelfuzz::Request,
        cx: &mut Context<'_, Server>,
    ) -> Result<(), AdapterError> {
        let term = self.process.metrics().current_term;
        let members = self.process.metrics().membership_config.clone();
        let call = Call::of(request, members.membership())?;
        let changes_members = request.name() != WRITE;

        if self.settings.avoids_blocked_election
            && call.may_block_election(number(cx.id()), members.membership())
        {
            cx.fail(request.number(), "avoided because of a known bug");
            return Ok(());
        }

        let number = request.number();
        self.calls.insert(
            number,
            OpenCall {
                term,
                changes_members,
            },
        );

        let journal = self.journal.clone();
        self.process.spawn(async move |raft| {
            journal.record(Effect::Returned(number, call.make(raft).await));
        });

        self.run(cx);
        self.settle(Cause::Local, cx);
        Ok(())
    }

    /// Carries out the effects of a step, and reports their events.
    fn settle(&mut self, cause: Cause, cx: &mut Context<'_, Server>) {
        let effects = self.journal.take_effects();
        let metrics = self.process.metrics().clone();
        let step = Step {
            cause,
            effects: &effects,
            metrics: &metrics,
            status: self.journal.read(Status::of),
        };
        self.output.emit(step.received(), cx);

        // Consecutive requests share an event.
        let is_request = |effect: &Effect| matches!(effect, Effect::Request(_));
        for group in effects.chunk_by(|one, next| is_request(one) && is_request(next)) {
            for effect in group {
                self.carry_out(effect, cx);
                self.output.emit(self.reporter.follow(effect, &step), cx);
            }
            self.output.emit(self.reporter.sent(group), cx);
        }
        self.output.emit(self.reporter.end(&step), cx);

        // If an injected bug has dropped the writes, no sync will follow.
        if !cx.disk().is_dirty() {
            self.output.release(cx);
        }
    }

    fn carry_out(&mut self, effect: &Effect, cx: &mut Context<'_, Server>) {
        match effect {
            Effect::Submitted(write @ Write::Committed(_)) => cx.disk().write(write.clone()),
            Effect::Flushed(write) => {
                if let Some(write) = surviving(write.clone(), self.settings.bug) {
                    cx.disk().write(write);
                }

                if !self.output.is_held() && cx.decide(FAST_WRITE) {
                    cx.disk().sync();
                } else {
                    self.output.hold();
                }
            }
            Effect::Request(message) | Effect::Reply(message) => {
                self.output.send(message.clone(), cx);
            }
            Effect::Returned(call, result) => {
                self.calls.remove(call);
                self.output.answer(*call, result.clone(), cx);
            }
            _ => {}
        }
    }
}
