//! A node that runs a server of the omnipaxos crate.

use modelfuzz::{AdapterError, Boot, Context, Event, Links, Node, NodeId, Request, Value as Term};
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};

use crate::injected_bugs::Bug;
use crate::message::{self, Wire};
use crate::report;
use crate::storage::{Contents, Memory, Value, Write, surviving};

/// Every tick ends a round of heartbeats. The schedule decides how many of them arrive before.
const ELECTION_TICKS: u64 = 1;

/// Every second tick, the crate sends messages again that may be lost.
const RESEND_TICKS: u64 = 2;

/// The number of messages for which each server reserves memory.
const BUFFER: usize = 16;

/// The settings of a cluster.
#[derive(Clone, Copy, Debug, Default)]
pub struct Settings {
    pub bug: Option<Bug>,
}

pub struct Server {
    id: NodeId,
    nodes: u8,
    settings: Settings,
    storage: Memory,
    server: OmniPaxos<Value, Memory>,
    /// The number of decided entries that were applied since the start.
    applied: usize,
    /// The values that clients of this node wait for.
    asked: Vec<u64>,
}

impl Node for Server {
    type Message = Wire;
    type Durable = Contents;
    type Options = Settings;

    /// The paper assumes sessions that deliver messages in order.
    const LINKS: Links = Links::Ordered;

    fn start(
        id: NodeId,
        nodes: u8,
        settings: &Settings,
        boot: Boot,
        cx: &mut Context<'_, Server>,
    ) -> Server {
        let storage = Memory::load(cx.disk.contents().clone());
        let server = configuration(nodes)
            .build_for_server(server_configuration(id), storage.clone())
            .expect("the configuration is valid for two or more servers");
        let mut node = Server {
            id,
            nodes,
            settings: *settings,
            storage,
            server,
            applied: 0,
            asked: Vec::new(),
        };

        match boot {
            Boot::First => node.settle(report::started(id), &[], cx),
            Boot::Again => {
                // The crate must learn that a session is new. A real server sees a new connection.
                let others = (0..nodes).map(NodeId).filter(|other| *other != id);
                let hello: Vec<Wire> = others.map(|to| Wire::Hello { from: id, to }).collect();
                node.settle(
                    Event::new("Restarted").with("i", Term::Node(id)),
                    &hello,
                    cx,
                );
            }
        }
        node
    }

    fn receive(&mut self, from: NodeId, message: Wire, cx: &mut Context<'_, Server>) {
        let event = report::handled(&message, self.nodes);
        match message {
            Wire::Crate(message) => self.server.handle_incoming(message),
            Wire::Hello { .. } => self.server.reconnected(message::pid(from)),
        }
        self.settle(event, &[], cx);
    }

    fn timeout(&mut self, cx: &mut Context<'_, Server>) {
        self.server.tick();
        self.settle(Event::new("Tick").with("i", Term::Node(self.id)), &[], cx);
    }

    /// The node accepts no writes until it knows a leader.
    fn accepts_call(&self, _: &str) -> bool {
        self.storage
            .contents()
            .promise
            // Servers start at 1, so a ballot with the server 0 names no leader.
            .is_some_and(|promise| promise.pid != 0)
    }

    fn call(&mut self, write: Request, cx: &mut Context<'_, Server>) -> Result<(), AdapterError> {
        let value = write.argument("value")?;
        self.asked.push(value);

        self.server
            .append(Value(value))
            .expect("only a reconfiguration lets `append` fail");
        self.settle(report::appended(self.id, value), &[], cx);
        Ok(())
    }

    fn describe(message: &Wire) -> Term {
        message::describe(message)
    }
}

impl Server {
    /// Syncs the server's writes, reports the event, sends `first` and the server's messages, and
    /// applies decided entries.
    fn settle(&mut self, event: Event, first: &[Wire], cx: &mut Context<'_, Server>) {
        self.persist(cx);

        let mut outgoing = Vec::new();
        self.server.take_outgoing_messages(&mut outgoing);
        let mut sent = first.to_vec();
        sent.extend(outgoing.into_iter().map(Wire::Crate));
        cx.emit(report::finished(event, &sent, &self.storage.contents()));

        for message in sent {
            cx.send(message::receiver(&message), message);
        }
        self.apply(cx);
    }

    /// Reports the server's writes to its log, and makes all its writes durable.
    fn persist(&self, cx: &mut Context<'_, Server>) {
        for write in self.storage.take_writes() {
            if let Write::Log(from, entries) = &write {
                cx.emit(report::wrote(self.id, *from, entries));

                // With this bug, the ballot is a field of the entries on the disk.
                if self.settings.bug == Some(Bug::RoundNeedsEntries)
                    && !entries.is_empty()
                    && let Some(ballot) = self.storage.contents().accepted
                {
                    cx.disk.write(Write::Accepted(ballot));
                }
            }
            if let Some(write) = surviving(write, self.settings.bug) {
                cx.disk.write(write);
            }
        }
        cx.disk.sync();
    }

    /// Applies the newly decided entries, and confirms those that clients of this node wait for.
    fn apply(&mut self, cx: &mut Context<'_, Server>) {
        let Some(decided) = self.server.read_decided_suffix(self.applied) else {
            return;
        };

        let values = report::decided(&decided);
        // Indices in events start at 1.
        cx.emit(report::applied(self.id, self.applied + 1, &values));
        self.applied += values.len();

        let is_decided = |value: &mut u64| values.contains(&Value(*value));
        for value in self.asked.extract_if(.., is_decided) {
            // The value of a write is the number of its call.
            cx.succeed(value, ());
        }
    }
}

fn configuration(nodes: u8) -> ClusterConfig {
    let nodes = (0..nodes).map(|node| message::pid(NodeId(node))).collect();
    ClusterConfig {
        configuration_id: 1,
        nodes,
        flexible_quorum: None,
    }
}

fn server_configuration(id: NodeId) -> ServerConfig {
    ServerConfig {
        pid: message::pid(id),
        election_tick_timeout: ELECTION_TICKS,
        resend_message_tick_timeout: RESEND_TICKS,
        buffer_size: BUFFER,
        ..ServerConfig::default()
    }
}
