//! One running copy of the cluster: its processes, their clocks and disks, the network and the
//! clients.

use std::collections::{BTreeSet, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::path::{Path, PathBuf};

use modelfuzz_adapter::cluster::{Moved, Movement};
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::{Event, Trace, Value};

use crate::client::{Protocol, Reply};
use crate::cluster_file::port;
use crate::faults::{Faults, crash_event};
use crate::folder;
use crate::frame::{Command, Report};
use crate::message::{self, Step};
use crate::network::{End, Host, Network, Packet};
use crate::output::{self, Output};
use crate::process::{ControlSocket, Ending, Process};

/// The time at which all clocks start, in nanoseconds since 1970.
pub(crate) const START: i64 = 1_700_000_000 * SECOND;

/// Nanoseconds in a second.
pub(crate) const SECOND: i64 = 1_000_000_000;

/// Nanoseconds in a millisecond.
pub(crate) const MILLISECOND: i64 = 1_000_000;

/// The maximum number of deliveries and timers in one call of [`Cluster::operate`].
const MAX_OPERATIONS: usize = 50_000;

/// The time by which a message can be late in [`Cluster::operate`], in nanoseconds. It saves
/// switches between processes: a node that has nothing to send can let several of its timers fire
/// before other nodes continue.
const MAX_LATENCY: i64 = 50 * MILLISECOND;

/// The maximum number of answers in a row that a process gets to its own calls.
const MAX_ANSWERS: usize = 100;

/// A request that a client sent and that has no reply yet.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Request {
    /// The call with this number.
    Call(u64),
    /// A request that forms the cluster.
    Form,
}

/// The connection between the clients and one node.
#[derive(Clone, Debug, Default)]
struct Client {
    connection: Option<u32>,
    /// The start of a reply that is not complete yet.
    received: Vec<u8>,
    /// The requests without a reply, oldest first. A server answers them in this order.
    waiting: VecDeque<Request>,
}

/// A node: its process, unless it is down, and its surroundings.
#[derive(Debug)]
pub(crate) struct Node {
    pub process: Option<Process>,
    /// The time of the node, in nanoseconds since 1970.
    pub clock: i64,
    client: Client,
    listens: BTreeSet<u16>,
    pub faults: Faults,
}

impl Node {
    fn next_timer(&self) -> Option<i64> {
        self.process.as_ref()?.next_timer
    }
}

/// One copy of the cluster.
#[derive(Debug)]
pub(crate) struct Cluster {
    pub nodes: Vec<Node>,
    pub network: Network,
    /// The folder that contains the folders of the nodes.
    pub folder: PathBuf,
    protocol: Protocol,
    /// The last reply to a request that forms the cluster.
    pub form_reply: Option<Reply>,
    /// The last reply to a client that was an error or had no usable result.
    pub ignored_reply: Option<String>,
    /// The first process that ended by itself, and how.
    pub ended: Option<(NodeId, Ending)>,
    /// A hash of everything that the processes sent.
    pub hash: u64,
    /// The number of times that a process ran. It estimates the cost of an execution.
    pub runs: usize,
    /// The recorded movements of messages, if recording is enabled.
    pub movements: Option<Vec<Movement>>,
    /// The output of the nodes, if its lines are events.
    pub output: Option<Output>,
}

impl Cluster {
    /// Creates a cluster from processes that have just started.
    pub(crate) fn new(processes: Vec<Process>, folder: PathBuf, protocol: Protocol) -> Cluster {
        let node = |process| Node {
            process: Some(process),
            clock: START,
            client: Client::default(),
            listens: BTreeSet::new(),
            faults: Faults::default(),
        };
        Cluster {
            nodes: processes.into_iter().map(node).collect(),
            network: Network::default(),
            folder,
            protocol,
            form_reply: None,
            ignored_reply: None,
            ended: None,
            hash: 0,
            runs: 0,
            movements: None,
            output: None,
        }
    }

    /// Copies all processes, their files and the network.
    pub(crate) fn copy(&mut self, control: &ControlSocket, to: &Path) -> io::Result<Cluster> {
        let mut copy = self.without_processes(to);
        for id in self.ids() {
            let home = folder::home(to, id);
            folder::copy_contents(&folder::home(&self.folder, id), &home)?;
            folder::copy_contents(&folder::synced(&self.folder, id), &folder::synced(to, id))?;
            if self.is_up(id) {
                copy.nodes[id.index()].process = Some(self.copy_process(id, control, &home)?);
            }
        }
        Ok(copy)
    }

    /// Copies everything except for the processes and their files.
    pub(crate) fn without_processes(&self, folder: &Path) -> Cluster {
        let copy_node = |node: &Node| Node {
            process: None,
            clock: node.clock,
            client: node.client.clone(),
            listens: node.listens.clone(),
            faults: node.faults.clone(),
        };
        Cluster {
            nodes: self.nodes.iter().map(copy_node).collect(),
            network: self.network.clone(),
            folder: folder.to_owned(),
            protocol: self.protocol,
            form_reply: self.form_reply.clone(),
            ignored_reply: self.ignored_reply.clone(),
            ended: self.ended,
            hash: self.hash,
            runs: self.runs,
            movements: self.movements.clone(),
            output: self.output.clone(),
        }
    }

    fn copy_process(
        &mut self,
        id: NodeId,
        control: &ControlSocket,
        home: &Path,
    ) -> io::Result<Process> {
        let process = self.nodes[id.index()].process.as_mut();
        process
            .expect("only running nodes are copied")
            .copy(control, home)
    }

    pub(crate) fn size(&self) -> u8 {
        u8::try_from(self.nodes.len()).expect("the number of nodes was given as a u8")
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.size()).map(NodeId)
    }

    pub(crate) fn pids(&self) -> impl Iterator<Item = libc::pid_t> {
        self.nodes
            .iter()
            .flat_map(|node| &node.process)
            .map(|process| process.pid)
    }

    pub(crate) fn is_up(&self, id: NodeId) -> bool {
        self.nodes[id.index()].process.is_some()
    }

    /// Fails if a server has ended by itself. `root` is the folder with the output.
    pub(crate) fn check_running(&self, root: &Path) -> Result<(), String> {
        match self.ended {
            Some((id, ending)) => Err(output::describe_ending(root, id, ending)),
            None => Ok(()),
        }
    }

    /// Returns whether a node accepts connections of clients.
    pub(crate) fn accepts_clients(&self, id: NodeId) -> bool {
        self.listens(id, port(id))
    }

    /// Lets a node carry out commands and run until it waits. Calls that fail at once are answered
    /// in the same run.
    pub(crate) fn run(&mut self, id: NodeId, commands: &[u8], trace: &mut Trace) {
        let mut commands = [&self.nodes[id.index()].faults.take_commands(), commands].concat();

        for _ in 0..MAX_ANSWERS {
            let Some(process) = &mut self.nodes[id.index()].process else {
                return;
            };
            self.runs += 1;
            let result = process.run(&commands);
            // The output of a process that has ended can contain events, too.
            if let Some(output) = &mut self.output {
                output.read(id, trace);
            }
            let reports = match result {
                Ok(reports) => reports,
                Err(ending) => return self.handle_ending(id, ending, trace),
            };

            commands.clear();
            for report in reports {
                self.handle(id, report, &mut commands, trace);
            }
            self.deliver_to_itself(id, &mut commands);
            if commands.is_empty() {
                return;
            }
        }
    }

    /// Stops a node whose process has ended. This is a failure, unless a disk fault explains it.
    fn handle_ending(&mut self, id: NodeId, ending: Ending, trace: &mut Trace) {
        if self.nodes[id.index()].faults.explain(ending) {
            trace.push(crash_event(id, true));
        } else {
            self.ended.get_or_insert((id, ending));
        }
        self.stop(id, false);
    }

    /// Delivers the packets that a node sent to itself. No schedule can delay them.
    fn deliver_to_itself(&mut self, id: NodeId, commands: &mut Vec<u8>) {
        let host = Host::Node(id);
        while let Some((end, _, packet)) = self.network.take(host, host) {
            let peer = self.network.peer(end);
            match (packet, peer) {
                (Packet::Connect(port), _) if self.listens(id, port) => {
                    let number = self.network.new_connection();
                    self.network.establish(end, End { host, id: number });
                    Command::Accept { port, id: number }.append_to(commands);
                    Command::Connected(end.id).append_to(commands);
                }
                (Packet::Connect(_), _) => Command::Refused(end.id).append_to(commands),
                (Packet::Data(bytes), Some(peer)) => {
                    Command::Deliver(peer.id, &bytes).append_to(commands);
                }
                (Packet::Close, Some(peer)) => {
                    self.network.remove(end);
                    Command::Closed(peer.id).append_to(commands);
                }
                // The connection is already closed, or it was refused.
                (_, None) => {}
            }
        }
    }

    /// Returns whether a node runs and listens on a port.
    fn listens(&self, id: NodeId, port: u16) -> bool {
        self.is_up(id) && self.nodes[id.index()].listens.contains(&port)
    }

    /// Handles a report of a process. Appends answers to `answers`.
    pub(crate) fn handle(
        &mut self,
        id: NodeId,
        report: Report,
        answers: &mut Vec<u8>,
        trace: &mut Trace,
    ) {
        match report {
            Report::Listens { port } => {
                self.network.listen(id, port);
                self.nodes[id.index()].listens.insert(port);
            }
            Report::Connects { connection, port } => {
                if !self.send(End::node(id, connection), Packet::Connect(port)) {
                    Command::Refused(connection).append_to(answers);
                }
            }
            Report::Sends { connection, bytes } => self.handle_bytes(id, connection, bytes, trace),
            Report::Closes { connection } => {
                let end = End::node(id, connection);
                if self.network.leads_to_client(end) {
                    self.lose_client(id);
                } else {
                    self.send(end, Packet::Close);
                }
            }
            Report::Clock { now } => self.nodes[id.index()].clock = now,
            Report::Observes { text } => {
                if let Some(output) = &mut self.output {
                    output.observe(id, &text, trace);
                }
            }
            // The preloaded library has already copied the file to the synced folder.
            Report::Syncs => {}
            Report::Hello { .. }
            | Report::Waits { .. }
            | Report::Uncontrolled { .. }
            | Report::Missing { .. } => unreachable!("`Process` handles {report:?}"),
        }
    }

    /// Passes the bytes that a node sent to the clients, or puts them into the network.
    fn handle_bytes(&mut self, id: NodeId, connection: u32, bytes: Vec<u8>, trace: &mut Trace) {
        self.add_to_hash(id, &bytes);

        let from = End::node(id, connection);
        if self.network.leads_to_client(from) {
            self.reply(id, &bytes, trace);
            return;
        }

        if let Some(output) = &mut self.output
            && let Some(to) = self.network.peer(from)
        {
            output.add_messages(Step::Send, from, to.host, &bytes, trace);
        }
        self.send(from, Packet::Data(bytes));
    }

    /// Adds sent bytes to the hash that shows whether two executions were equal.
    fn add_to_hash(&mut self, id: NodeId, bytes: &[u8]) {
        let mut hasher = DefaultHasher::new();
        (self.hash, id.0).hash(&mut hasher);

        // The name of the temporary folder does not count, because it differs between runs.
        let name = self.folder.parent().and_then(Path::file_name);
        let name = name
            .expect("a cluster is in a temporary folder")
            .as_encoded_bytes();
        let mut rest = bytes;
        while let Some(at) = rest.windows(name.len()).position(|part| part == name) {
            rest[..at].hash(&mut hasher);
            rest = &rest[at + name.len()..];
        }
        rest.hash(&mut hasher);

        self.hash = hasher.finish();
    }

    /// Puts a packet into the network. Returns false if the packet cannot arrive anywhere.
    fn send(&mut self, from: End, packet: Packet) -> bool {
        let content = self.movements.as_ref().map(|_| message::describe(&packet));
        let Some(number) = self.network.send(from, packet) else {
            return false;
        };

        if let Some(content) = content
            && let Host::Node(sender) = from.host
            && let Some(Host::Node(receiver)) = self.network.destination(from)
        {
            let sent = Moved::Sent {
                content,
                waits: false,
            };
            self.record_movement(number, sender, receiver, sent);
        }
        true
    }

    pub(crate) fn record_movement(&mut self, message: u64, from: NodeId, to: NodeId, what: Moved) {
        if let Some(movements) = &mut self.movements {
            movements.push(Movement {
                message,
                from,
                to,
                what,
            });
        }
    }

    /// Delivers the next packet from one node to another. The link must have a packet.
    pub(crate) fn deliver(&mut self, from: NodeId, to: NodeId, trace: &mut Trace) {
        let next = self.network.take(Host::Node(from), Host::Node(to));
        let (end, number, packet) = next.expect("the link has a packet");

        // Without a spec of the user, deliveries are the events that measure coverage.
        if self.output.is_none() {
            let event = Event::new("Deliver")
                .with("i", Value::Node(from))
                .with("j", Value::Node(to))
                .with("m", message::describe(&packet));
            trace.push(event);
        }
        let arrives = self.is_up(to);
        let moved = if arrives {
            Moved::Delivered
        } else {
            Moved::Lost
        };
        self.record_movement(number, from, to, moved);

        match (packet, self.network.peer(end)) {
            (Packet::Connect(port), _) => self.connect(from, end.id, to, port, trace),
            (Packet::Data(bytes), Some(peer)) => {
                if arrives && let Some(output) = &mut self.output {
                    output.add_messages(Step::Deliver, end, peer.host, &bytes, trace);
                }
                self.run(to, &Command::Deliver(peer.id, &bytes).encode(), trace);
            }
            (Packet::Close, Some(peer)) => {
                self.network.remove(end);
                self.run(to, &Command::Closed(peer.id).encode(), trace);
            }
            // The connection was closed while the packet was on its way.
            (_, None) => {}
        }
    }

    /// Delivers a request to open a connection. The caller learns the result at once.
    fn connect(&mut self, from: NodeId, connection: u32, to: NodeId, port: u16, trace: &mut Trace) {
        if !self.listens(to, port) || !self.is_up(from) {
            self.run(from, &Command::Refused(connection).encode(), trace);
            return;
        }

        let id = self.network.new_connection();
        self.network
            .establish(End::node(from, connection), End::node(to, id));
        self.run(to, &Command::Accept { port, id }.encode(), trace);
        self.run(from, &Command::Connected(connection).encode(), trace);
    }

    /// Moves the clock of a node forward to at least `time`, and to its next timer if `time` comes
    /// before that.
    ///
    /// If the node then has nothing to report, its timers up to `until` fire, too.
    pub(crate) fn pass_time(&mut self, id: NodeId, time: i64, until: i64, trace: &mut Trace) {
        let node = &mut self.nodes[id.index()];
        node.clock = node.next_timer().map_or(time, |timer| timer.max(time));

        let mut commands = Command::Time(node.clock).encode();
        if until > node.clock {
            Command::RunTimers { until }.append_to(&mut commands);
        }
        self.run(id, &commands, trace);
    }

    /// Lets the cluster work without new faults for `duration` nanoseconds, or until a server ends.
    ///
    /// Messages arrive soon and in the order in which they were sent, and timers fire in time.
    pub(crate) fn operate(&mut self, duration: i64, trace: &mut Trace) {
        self.operate_until(duration, |_| false, trace);
    }

    /// Works like [`Cluster::operate`], but also stops when `is_done` returns true.
    pub(crate) fn operate_until(
        &mut self,
        duration: i64,
        is_done: impl Fn(&Cluster) -> bool,
        trace: &mut Trace,
    ) {
        // The clocks of the nodes can differ, so the time that has passed on each node counts.
        let starts: Vec<i64> = self.nodes.iter().map(|node| node.clock).collect();

        for _ in 0..MAX_OPERATIONS {
            if self.ended.is_some() || is_done(self) {
                return;
            }
            if let Some((from, to)) = self.network.oldest() {
                self.deliver(from, to, trace);
                continue;
            }

            let timers = self.timers_since(&starts);
            let Some(&(time, id)) = timers.first() else {
                break;
            };
            if time > duration {
                break;
            }

            // The node may run alone until shortly after the next timer of another node.
            let until = match timers.get(1) {
                Some((next, _)) => duration.min(next + MAX_LATENCY),
                None => duration,
            };
            let start = starts[id.index()];
            self.pass_time(id, start + time, start + until, trace);
        }

        // The rest of the time passes without timers, also for nodes that are down.
        for (node, start) in self.nodes.iter_mut().zip(starts) {
            node.clock = node.clock.max(start + duration);
        }
    }

    /// Lists the next timer of each node, relative to its time in `starts`. The earliest is first.
    fn timers_since(&self, starts: &[i64]) -> Vec<(i64, NodeId)> {
        let mut timers = Vec::new();
        for (id, node) in self.ids().zip(&self.nodes) {
            if let Some(timer) = node.next_timer() {
                // Time must pass even for a server whose timer is always due.
                let time = timer.max(node.clock + MILLISECOND);
                timers.push((time - starts[id.index()], id));
            }
        }

        timers.sort_unstable();
        timers
    }

    /// Ends the process of a node and closes its connections.
    pub(crate) fn stop(&mut self, id: NodeId, loses_packets: bool) {
        let node = &mut self.nodes[id.index()];
        node.process = None;
        node.listens.clear();

        self.lose_client(id);
        self.network.crash(Host::Node(id), loses_packets);
    }

    /// Starts a node again, as a copy of a process that has not read its data yet.
    pub(crate) fn restart(
        &mut self,
        id: NodeId,
        fresh: &mut Cluster,
        control: &ControlSocket,
        trace: &mut Trace,
    ) -> io::Result<()> {
        let node = &mut self.nodes[id.index()];
        node.process = Some(fresh.copy_process(id, control, &folder::home(&self.folder, id))?);
        node.listens = fresh.nodes[id.index()].listens.clone();
        node.faults.restart();
        if let Some(output) = &mut self.output {
            output.restart(id);
        }

        // Each restart needs another seed, and the counter of connections provides one. The seed
        // must be small, because the process numbers its connections from `seed << 12`.
        let seed = self.network.new_connection() & 0xffff;
        let mut commands = Command::Time(node.clock).encode();
        Command::Seed(seed).append_to(&mut commands);
        self.run(id, &commands, trace);
        Ok(())
    }

    /// Replaces the files of a node by those that it synced.
    pub(crate) fn lose_unsynced(&self, id: NodeId) -> io::Result<()> {
        folder::copy_contents(
            &folder::synced(&self.folder, id),
            &folder::home(&self.folder, id),
        )
    }
}

/// Clients.
impl Cluster {
    /// Sends a request to a node that [accepts clients](Cluster::accepts_clients).
    pub(crate) fn request(&mut self, id: NodeId, text: &str, request: Request, trace: &mut Trace) {
        // The request is lost if the server closes the new connection or ends.
        let Some(connection) = self.client_connection(id, trace) else {
            return;
        };

        self.nodes[id.index()].client.waiting.push_back(request);
        let bytes = self.protocol.request(text);
        self.run(id, &Command::Deliver(connection, &bytes).encode(), trace);
    }

    /// Returns the connection of the clients to a node, and opens it if necessary.
    fn client_connection(&mut self, id: NodeId, trace: &mut Trace) -> Option<u32> {
        if let Some(connection) = self.nodes[id.index()].client.connection {
            return Some(connection);
        }

        let connection = self.network.new_connection();
        self.network
            .establish(End::client(connection), End::node(id, connection));
        self.nodes[id.index()].client.connection = Some(connection);

        let accept = Command::Accept {
            port: port(id),
            id: connection,
        };
        self.run(id, &accept.encode(), trace);

        // The server may have closed the connection at once.
        self.nodes[id.index()].client.connection
    }

    /// Closes the connection of the clients to a node. The waiting requests never get a reply.
    fn lose_client(&mut self, id: NodeId) {
        let client = std::mem::take(&mut self.nodes[id.index()].client);
        if let Some(connection) = client.connection {
            self.network.remove(End::client(connection));
        }
    }

    /// Handles bytes that a node sent to the clients.
    fn reply(&mut self, id: NodeId, bytes: &[u8], trace: &mut Trace) {
        let client = &mut self.nodes[id.index()].client;
        client.received.extend(bytes);

        while let Some(reply) = self.protocol.take_reply(&mut client.received) {
            match client.waiting.pop_front() {
                Some(Request::Form) => self.form_reply = Some(reply),
                Some(Request::Call(call)) => {
                    // An operation can take effect in spite of an error. So the call stays open, as
                    // if its reply were lost.
                    let Some(result) = reply.result() else {
                        self.ignored_reply = Some(reply.text().to_owned());
                        continue;
                    };
                    let event = Event::new("observe Returned").with("call", Value::uint(call));
                    trace.push(event.with("result", Value::uint(result)));
                }
                // No request waits, so this text of the server is not the result of a call.
                None => {}
            }
        }
    }
}
