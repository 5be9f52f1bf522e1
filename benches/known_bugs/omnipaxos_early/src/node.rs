//! Runs one of the crate's servers as a simulated node.

use modelfuzz::{AdapterError, Boot, Context, Links, Node, NodeId, Request, Text, Value as Term};
use omnipaxos::messages::Message;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};

use crate::report;
use crate::storage::{Contents, Memory, Value};

#[derive(Clone, Debug)]
pub enum Wire {
    Crate(Message<Value>),
    /// A restarted server connects to another one.
    Hello,
}

pub struct Server {
    id: NodeId,
    storage: Memory,
    /// The storage at the time of the last report.
    before: Contents,
    server: OmniPaxos<Value, Memory>,
    /// The number of decided entries that were applied since the start.
    applied: u64,
    /// The values that clients of this node wait for.
    asked: Vec<u64>,
}

fn pid(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}

fn node(pid: u64) -> NodeId {
    NodeId(u8::try_from(pid - 1).expect("the number belongs to a node"))
}

impl Node for Server {
    type Message = Wire;
    type Durable = Contents;
    type Options = ();

    const LINKS: Links = Links::Ordered;

    fn start(id: NodeId, nodes: u8, (): &(), boot: Boot, cx: &mut Context<'_, Server>) -> Server {
        let before = cx.disk.contents().clone();
        let storage = Memory::load(before.clone());
        let server = configuration(nodes)
            .build_for_server(server_configuration(id), storage.clone())
            .expect("the configuration is valid for two or more servers");
        let mut node = Server {
            id,
            storage,
            before,
            server,
            applied: 0,
            asked: Vec::new(),
        };

        match boot {
            Boot::First => node.settle(cx),
            Boot::Restart => {
                cx.emit(report::restarted(id, &node.before));
                node.settle(cx);
                for other in (0..nodes).map(NodeId).filter(|other| *other != id) {
                    cx.send(other, Wire::Hello);
                }
            }
        }
        node
    }

    fn receive(&mut self, from: NodeId, message: Wire, cx: &mut Context<'_, Server>) {
        cx.emit(report::node_event("Handle", self.id).with("m", Server::describe(&message)));
        match message {
            Wire::Crate(message) => self.server.handle_incoming(message),
            Wire::Hello => self.server.reconnected(pid(from)),
        }
        self.settle(cx);
    }

    fn timeout(&mut self, cx: &mut Context<'_, Server>) {
        cx.emit(report::node_event("Tick", self.id));
        self.server.tick();
        self.settle(cx);
    }

    /// Clients wait until there is a leader.
    fn accepts_call(&self, _: &str) -> bool {
        self.storage
            .contents()
            .promise
            .is_some_and(|promise| promise.pid != 0)
    }

    fn call(&mut self, write: Request, cx: &mut Context<'_, Server>) -> Result<(), AdapterError> {
        let value = write.argument("value")?;
        self.asked.push(value);

        self.server
            .append(Value(value))
            .expect("only a reconfiguration lets `append` fail");
        self.settle(cx);
        Ok(())
    }

    fn describe(message: &Wire) -> Term {
        match message {
            Wire::Crate(message) => Term::Str(Text::Owned(format!("{message:?}"))),
            Wire::Hello => Term::str("Hello"),
        }
    }
}

impl Server {
    /// Writes to disk, reports the changes, sends messages and applies decided entries.
    fn settle(&mut self, cx: &mut Context<'_, Server>) {
        let now = self.storage.contents().clone();

        // A newly accepted ballot emits no event, but must still survive a crash.
        if now != self.before {
            cx.disk.write(now.clone());
            cx.disk.sync();
        }
        if let Some(event) = report::step(self.id, &self.before, &now) {
            cx.emit(event);
        }
        self.before = now;

        for message in self.server.outgoing_messages() {
            // The crate sometimes addresses server 0, which does not exist.
            if message.get_receiver() != 0 {
                cx.send(node(message.get_receiver()), Wire::Crate(message));
            }
        }
        self.apply(cx);
    }

    fn apply(&mut self, cx: &mut Context<'_, Server>) {
        let Some(decided) = self.server.read_decided_suffix(self.applied) else {
            return;
        };
        let values = report::decided(&decided);
        if values.is_empty() {
            return;
        }

        cx.emit(report::applied(self.id, self.applied + 1, &values));
        self.applied += values.len() as u64;

        let is_decided = |value: &mut u64| values.contains(&Value(*value));
        for value in self.asked.extract_if(.., is_decided) {
            // The value of a write is the number of its call.
            cx.succeed(value, ());
        }
    }
}

fn configuration(nodes: u8) -> ClusterConfig {
    let nodes = (0..nodes).map(|node| pid(NodeId(node))).collect();
    ClusterConfig {
        configuration_id: 1,
        nodes,
        flexible_quorum: None,
    }
}

/// As for the newest version, each tick ends a heartbeat round.
fn server_configuration(id: NodeId) -> ServerConfig {
    ServerConfig {
        pid: pid(id),
        election_tick_timeout: 1,
        resend_message_tick_timeout: 2,
        buffer_size: 16,
        ..ServerConfig::default()
    }
}
