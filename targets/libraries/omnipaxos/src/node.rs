//! A node that runs an omnipaxos server.

use modelfuzz::{
    AdapterError, Context, Event, Links, Node, NodeId, Persistent, Request, Value as Term,
};
use modelfuzz::{TargetOption, assert_always};
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};

use crate::injected_bugs::Bug;
use crate::message::{self, Wire};
use crate::report;
use crate::storage::{Contents, Memory, Value, Write, surviving};

/// Every tick ends a heartbeat round. The schedule decides how many of them arrive before.
const ELECTION_TICKS: u64 = 1;

/// The option that sets the crate's resend interval, in ticks.
pub const RESEND_TICKS: TargetOption = TargetOption::varying(
    "resend-ticks",
    &["2", "1", "5"],
    "number of ticks before a server resends a message",
);

/// The application asks its server to become the leader, instead of a tick.
pub const TAKE_OVER: &str = "take-over";

/// The number of messages for which each server reserves memory.
const BUFFER: usize = 16;

/// Cluster settings.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    pub resend_ticks: u64,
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

impl Persistent for Server {
    type Durable = Contents;
}

impl Node for Server {
    type Message = Wire;

    /// The paper assumes sessions that deliver messages in order.
    const LINKS: Links = Links::Ordered;

    fn receive(&mut self, from: NodeId, message: Wire, cx: &mut Context<'_, Server>) {
        let event = report::handled(&message, self.nodes);
        match message {
            Wire::Crate(message) => self.server.handle_incoming(message),
            Wire::Hello { .. } => self.server.reconnected(message::pid(from)),
        }
        self.settle(event, &[], cx);
    }

    fn timeout(&mut self, cx: &mut Context<'_, Server>) {
        if cx.decide(TAKE_OVER) {
            self.server.try_become_leader();
            return self.settle(
                Event::new("TakeOver").with("i", Term::Node(self.id)),
                &[],
                cx,
            );
        }

        self.check_reads();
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
    pub(crate) fn start(settings: &Settings, cx: &mut Context<'_, Self>) -> Server {
        let id = cx.id();
        let nodes = cx.nodes();
        let storage = Memory::load(cx.disk().contents().clone());
        let server = configuration(nodes)
            .build_for_server(server_configuration(id, settings), storage.clone())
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

        if cx.is_restarting() {
            // The crate must learn that a session is new. A real server sees a new connection.
            let others = (0..nodes).map(NodeId).filter(|other| *other != id);
            let hello: Vec<Wire> = others.map(|to| Wire::Hello { from: id, to }).collect();
            node.settle(
                Event::new("Restarted").with("i", Term::Node(id)),
                &hello,
                cx,
            );
        } else {
            node.settle(report::started(id), &[], cx);
        }
        node
    }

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

                // With this bug, the ballot is a field of the entries on disk.
                if self.settings.bug == Some(Bug::RoundNeedsEntries)
                    && !entries.is_empty()
                    && let Some(ballot) = self.storage.contents().accepted
                {
                    cx.disk().write(Write::Accepted(ballot));
                }
            }
            if let Some(write) = surviving(write, self.settings.bug) {
                cx.disk().write(write);
            }
        }
        cx.disk().sync();
    }

    /// Checks that the methods for reading agree with the disk, which the spec checks.
    fn check_reads(&self) {
        let contents = self.storage.contents();
        let (decided, length) = (contents.decided, contents.log.len());

        let indices = (
            self.server.get_decided_idx(),
            self.server.get_accepted_idx(),
        );
        assert_always!(indices == (decided, length), "the indices describe the log");

        let leader = self.server.get_current_leader().map(|(pid, _)| pid);
        let promised = contents.promise.map(|ballot| ballot.pid);
        assert_always!(
            leader == promised.filter(|pid| *pid != 0),
            "the leader has the promised ballot"
        );

        let is_entry = |index: usize, entry: &LogEntry<Value>| match entry {
            LogEntry::Decided(value) => index < decided && contents.log.get(index) == Some(value),
            LogEntry::Undecided(value) => {
                index >= decided && contents.log.get(index) == Some(value)
            }
            _ => false,
        };

        // These entries are the last decided entry, the undecided entries, and the end of the log.
        let first = decided.saturating_sub(1);
        let entries = self.server.read_entries(first..).unwrap_or_default();
        let mut numbered = (first..).zip(&entries);
        assert_always!(
            first + entries.len() == length
                && numbered.all(|(index, entry)| is_entry(index, entry)),
            "read_entries returns the entries of a range"
        );

        for index in [first, decided, length] {
            let entry = self.server.read(index);
            assert_always!(
                entry.map_or(index >= length, |entry| is_entry(index, &entry)),
                "read returns the entry at an index"
            );
        }
    }

    /// Applies the newly decided entries, and acknowledges those that this node's clients are
    /// waiting for.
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

fn server_configuration(id: NodeId, settings: &Settings) -> ServerConfig {
    ServerConfig {
        pid: message::pid(id),
        election_tick_timeout: ELECTION_TICKS,
        resend_message_tick_timeout: settings.resend_ticks,
        buffer_size: BUFFER,
        ..ServerConfig::default()
    }
}
