//! One running copy of the cluster: its processes, their clocks and disks, the network and the clients.

use std::collections::{BTreeSet, VecDeque};
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};

use modelfuzz_adapter::cluster::{Moved, Movement};
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::{Event, Trace, Value};

use crate::client::{Protocol, Reply};
use crate::cluster_file::port;
use crate::faults::{Faults, crash_event};
use crate::frame::{self, Command, Report};
use crate::message::{self, Step};
use crate::network::{End, Host, Network, Packet};
use crate::output::Output;
use crate::process::Process;

/// The time at which all clocks start, in nanoseconds since 1970.
const START: i64 = 1_700_000_000 * SECOND;

/// Nanoseconds in a second.
const SECOND: i64 = 1_000_000_000;

/// Nanoseconds in a millisecond.
pub const MILLISECOND: i64 = 1_000_000;

/// The maximum number of deliveries and timers in one call of [`Cluster::operate`].
const OPERATIONS: usize = 50_000;

/// The time by which a message can be late in [`Cluster::operate`], in nanoseconds. It saves switches between processes: a
/// node that has nothing to send can let several of its timers fire before other nodes continue.
const LATENCY: i64 = 50 * MILLISECOND;

/// The maximum number of answers in a row that a process gets to its own calls.
const ANSWERS: usize = 100;

/// A request that a client sent and that has no reply yet.
#[derive(Clone, Copy, Debug)]
pub enum Request {
    /// The call with this number.
    Call(u64),
    /// A request that forms the cluster.
    Form,
}

/// The connection between the clients and one node.
#[derive(Clone, Debug, Default)]
struct Client {
    connection: Option<u32>,
    received: Vec<u8>,
    waiting: VecDeque<Request>,
}

/// A node: its process, unless it is down, and its surroundings.
#[derive(Debug)]
pub struct Node {
    pub process: Option<Process>,
    /// The time of the node, in nanoseconds since 1970.
    pub clock: i64,
    client: Client,
    listens: BTreeSet<u16>,
    pub faults: Faults,
}

/// The socket to which new processes connect.
#[derive(Debug)]
pub struct Door {
    pub listener: UnixListener,
    pub path: PathBuf,
}

/// One copy of the cluster.
#[derive(Debug)]
pub struct Cluster {
    pub nodes: Vec<Node>,
    pub network: Network,
    /// The folder that contains the folders of the nodes.
    pub folder: PathBuf,
    protocol: Protocol,
    /// The last reply to a request that forms the cluster.
    pub formed: Option<Reply>,
    /// The last reply to a client that is no result.
    pub ignored_reply: Option<String>,
    /// The first process that ended by itself, and how.
    pub ended: Option<(NodeId, String)>,
    /// Everything that processes did without control.
    pub uncontrolled: BTreeSet<String>,
    /// A hash of everything that the processes sent.
    pub hash: u64,
    /// The recorded movements of messages, if recording is enabled.
    pub movements: Option<Vec<Movement>>,
    /// The output of the nodes, if its lines are events.
    pub output: Option<Output>,
}

impl Cluster {
    /// Creates a cluster from processes that have just started.
    pub fn new(processes: Vec<Process>, folder: PathBuf, protocol: Protocol) -> Cluster {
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
            formed: None,
            ignored_reply: None,
            ended: None,
            uncontrolled: BTreeSet::new(),
            hash: 0,
            movements: None,
            output: None,
        }
    }

    /// Copies all processes, their files and the network.
    pub fn copy(&mut self, door: &Door, folder: &Path) -> io::Result<Cluster> {
        let mut processes = Vec::new();
        for (index, node) in self.nodes.iter_mut().enumerate() {
            let name = format!("n{}", index + 1);
            for name in [name.clone(), format!("{name}.synced")] {
                copy_folder(&self.folder.join(&name), &folder.join(&name))?;
            }
            let process = node
                .process
                .as_mut()
                .ok_or_else(|| io::Error::other(format!("{name} is down")))?;
            processes.push(copy_process(process, door, &folder.join(&name))?);
        }
        let mut copy = Cluster::new(processes, folder.to_owned(), self.protocol);
        copy.network = self.network.clone();
        copy.output = self.output.clone();
        for (copy, node) in copy.nodes.iter_mut().zip(&self.nodes) {
            (copy.clock, copy.client, copy.listens) =
                (node.clock, node.client.clone(), node.listens.clone());
        }
        Ok(copy)
    }

    pub fn is_up(&self, id: NodeId) -> bool {
        self.nodes
            .get(id.index())
            .is_some_and(|node| node.process.is_some())
    }

    /// Returns whether a node accepts connections of clients.
    pub fn accepts_clients(&self, id: NodeId) -> bool {
        self.listens(id, port(id.index()))
    }

    /// Lets a node carry out commands and run until it waits. Calls that fail at once are answered in the same run.
    pub fn run(&mut self, id: NodeId, commands: &[u8], trace: &mut Trace) {
        let pending = self
            .nodes
            .get_mut(id.index())
            .map(|node| std::mem::take(&mut node.faults.commands));
        let mut commands = [pending.as_deref().unwrap_or_default(), commands].concat();
        for _ in 0..ANSWERS {
            let Some(process) = self
                .nodes
                .get_mut(id.index())
                .and_then(|node| node.process.as_mut())
            else {
                return;
            };
            let reports = process.run(&commands);
            self.output
                .iter_mut()
                .for_each(|output| output.read(id, trace));
            let reports = match reports {
                Ok(reports) => reports,
                Err(ending) if self.is_caused_by_disk(id, &ending) => {
                    trace.push(crash_event(id, true));
                    return self.stop(id, false);
                }
                Err(ending) => {
                    self.ended.get_or_insert((id, ending));
                    return self.stop(id, false);
                }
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

    /// Delivers what a node sent to itself. No schedule can delay this.
    fn deliver_to_itself(&mut self, id: NodeId, commands: &mut Vec<u8>) {
        let host = Host::Node(id);
        while let Some((end, _, packet)) = self.network.take(host, host) {
            let peer = self.network.peer(end);
            match (packet, peer) {
                (Packet::Connect(port), _) if self.listens(id, port) => {
                    let number = self.network.new_connection();
                    self.network.establish(end, End { host, id: number });
                    frame::push(commands, Command::Accept { port, id: number });
                    frame::push(commands, Command::Connected(end.id));
                }
                (Packet::Connect(_), _) => frame::push(commands, Command::Refused(end.id)),
                (Packet::Data(bytes), Some(peer)) => {
                    frame::push(
                        commands,
                        Command::Deliver {
                            id: peer.id,
                            bytes: &bytes,
                        },
                    );
                }
                (Packet::Close, Some(peer)) => {
                    self.network.remove(end);
                    frame::push(commands, Command::Closed(peer.id));
                }
                (_, None) => {}
            }
        }
    }

    /// Returns whether a node runs and listens on a port.
    fn listens(&self, id: NodeId, port: u16) -> bool {
        self.nodes
            .get(id.index())
            .is_some_and(|node| node.process.is_some() && node.listens.contains(&port))
    }

    /// Handles a report of a process. Appends answers to `answers`.
    pub fn handle(&mut self, id: NodeId, report: Report, answers: &mut Vec<u8>, trace: &mut Trace) {
        let end = |number| End {
            host: Host::Node(id),
            id: number,
        };
        match report {
            Report::Listens { port } => {
                self.network.listen(id, port);
                if let Some(node) = self.nodes.get_mut(id.index()) {
                    node.listens.insert(port);
                }
            }
            Report::Connects { id: number, port } => {
                if self.send(end(number), Packet::Connect(port)).is_none() {
                    frame::push(answers, Command::Refused(number));
                }
            }
            Report::Sends { id: number, bytes } => self.handle_bytes(id, end(number), bytes, trace),
            Report::Closes { id: number } => match self.network.peer(end(number)) {
                Some(End {
                    host: Host::Client, ..
                }) => self.lose_client(id),
                _ => drop(self.send(end(number), Packet::Close)),
            },
            Report::Clock { now } => self
                .nodes
                .get_mut(id.index())
                .into_iter()
                .for_each(|node| node.clock = now),
            Report::Uncontrolled { text } => drop(self.uncontrolled.insert(text)),
            Report::Observes { text } => {
                self.output
                    .iter_mut()
                    .for_each(|output| output.observe(id, &text, trace));
            }
            Report::Hello { .. } | Report::Waits { .. } | Report::WaitsBeforeData { .. } => {}
        }
    }

    fn handle_bytes(&mut self, id: NodeId, from: End, bytes: Vec<u8>, trace: &mut Trace) {
        self.add_to_hash(id, &bytes);
        match self.network.peer(from) {
            Some(End {
                host: Host::Client, ..
            }) => self.reply(id, &bytes, trace),
            peer => {
                if let (Some(output), Some(to)) = (&mut self.output, peer) {
                    output.add_messages(Step::Send, from, to.host, &bytes, trace);
                }
                self.send(from, Packet::Data(bytes));
            }
        }
    }

    /// Adds bytes to the hash. The name of the temporary folder does not count, because it is different in each process.
    fn add_to_hash(&mut self, id: NodeId, bytes: &[u8]) {
        let mut hasher = DefaultHasher::new();
        (self.hash, id.0).hash(&mut hasher);
        let name = self
            .folder
            .parent()
            .and_then(Path::file_name)
            .unwrap_or_default()
            .as_encoded_bytes();
        let mut rest = bytes;
        while let Some(at) = rest
            .windows(name.len().max(1))
            .position(|part| part == name)
        {
            rest.get(..at).hash(&mut hasher);
            rest = rest.get(at + name.len()..).unwrap_or_default();
        }
        rest.hash(&mut hasher);
        self.hash = hasher.finish();
    }

    fn send(&mut self, from: End, packet: Packet) -> Option<u64> {
        let content = self.movements.as_ref().map(|_| message::describe(&packet));
        let message = self.network.send(from, packet)?;
        if let (Some(movements), Some(content)) = (&mut self.movements, content)
            && let (Host::Node(sender), Some(Host::Node(receiver))) =
                (from.host, self.network.destination(from))
        {
            let what = Moved::Sent {
                content,
                waits: false,
            };
            movements.push(Movement {
                message,
                from: sender,
                to: receiver,
                what,
            });
        }
        Some(message)
    }

    /// Delivers the next packet from one node to another. Returns whether there was one.
    pub fn deliver(&mut self, from: NodeId, to: NodeId, trace: &mut Trace) -> bool {
        let Some((end, number, packet)) = self.network.take(Host::Node(from), Host::Node(to))
        else {
            return false;
        };
        if self.output.is_none() {
            let (i, j) = (Value::Node(from), Value::Node(to));
            let event = Event::new("Deliver")
                .with("i", i)
                .with("j", j)
                .with("m", message::describe(&packet));
            trace.push(event);
        }
        let what = if self.is_up(to) {
            Moved::Delivered
        } else {
            Moved::Lost
        };
        self.movements.iter_mut().for_each(|all| {
            all.push(Movement {
                message: number,
                from,
                to,
                what: what.clone(),
            })
        });
        let mut commands = Vec::new();
        match packet {
            Packet::Connect(port) => return self.connect(end, to, port, trace),
            Packet::Data(bytes) => {
                let Some(peer) = self.network.peer(end) else {
                    return true;
                };
                if let (Some(output), true) = (&mut self.output, what == Moved::Delivered) {
                    output.add_messages(Step::Deliver, end, peer.host, &bytes, trace);
                }
                frame::push(
                    &mut commands,
                    Command::Deliver {
                        id: peer.id,
                        bytes: &bytes,
                    },
                );
            }
            Packet::Close => {
                let Some(peer) = self.network.peer(end) else {
                    return true;
                };
                self.network.remove(end);
                frame::push(&mut commands, Command::Closed(peer.id));
            }
        }
        self.run(to, &commands, trace);
        true
    }

    /// Delivers a request to open a connection. The caller learns the result at once.
    fn connect(&mut self, caller: End, to: NodeId, port: u16, trace: &mut Trace) -> bool {
        let Host::Node(from) = caller.host else {
            return true;
        };
        let mut answer = Vec::new();
        if self.listens(to, port) && self.is_up(from) {
            let id = self.network.new_connection();
            self.network.establish(
                caller,
                End {
                    host: Host::Node(to),
                    id,
                },
            );
            let mut accept = Vec::new();
            frame::push(&mut accept, Command::Accept { port, id });
            self.run(to, &accept, trace);
            frame::push(&mut answer, Command::Connected(caller.id));
        } else {
            frame::push(&mut answer, Command::Refused(caller.id));
        }
        self.run(from, &answer, trace);
        true
    }

    /// Moves the clock of a node forward to at least `time`, and to its next timer if `time` comes before that.
    ///
    /// If the node then has nothing to report, its timers up to `alone_until` fire, too.
    pub fn pass_time(&mut self, id: NodeId, time: i64, alone_until: i64, trace: &mut Trace) {
        let Some(node) = self.nodes.get_mut(id.index()) else {
            return;
        };
        let timer = node
            .process
            .as_ref()
            .map_or(0, |process| process.waits_until);
        node.clock = time.max(timer);
        let mut commands = Vec::new();
        frame::push(&mut commands, Command::Time(node.clock));
        if alone_until > node.clock {
            frame::push(&mut commands, Command::Alone { until: alone_until });
        }
        self.run(id, &commands, trace);
    }

    /// Lets the cluster work without failures: messages arrive soon and in the order in which they were sent, and timers fire
    /// in time.
    ///
    /// This ends after `duration` nanoseconds, or when `is_done` returns true.
    pub fn operate(
        &mut self,
        duration: i64,
        is_cut: impl Fn(NodeId, NodeId) -> bool,
        is_done: impl Fn(&Cluster) -> bool,
        trace: &mut Trace,
    ) {
        let starts: Vec<i64> = self.nodes.iter().map(|node| node.clock).collect();
        for _ in 0..OPERATIONS {
            if is_done(self) {
                return;
            }
            if let Some((from, to)) = self.network.oldest(&is_cut) {
                self.deliver(from, to, trace);
                continue;
            }
            // The clocks of the nodes can differ, so the time that has passed on each node counts.
            let timer = |(index, (node, start)): (u8, (&Node, &i64))| {
                let until = node.process.as_ref()?.waits_until;
                (until >= 0).then(|| (until.max(node.clock + MILLISECOND) - start, index))
            };
            let mut timers: Vec<(i64, u8)> = (0..)
                .zip(self.nodes.iter().zip(&starts))
                .filter_map(timer)
                .collect();
            timers.sort_unstable();
            let Some((time, index)) = timers
                .first()
                .copied()
                .filter(|(time, _)| *time <= duration)
            else {
                break;
            };
            let alone = timers
                .get(1)
                .map_or(duration, |(next, _)| duration.min(next + LATENCY));
            let start = starts.get(usize::from(index)).copied().unwrap_or(START);
            self.pass_time(NodeId(index), start + time, start + alone, trace);
        }
        for (node, start) in self.nodes.iter_mut().zip(starts) {
            node.clock = node.clock.max(start + duration);
        }
    }

    /// Removes the process of a node from the cluster, which ends it.
    pub fn stop(&mut self, id: NodeId, loses_packets: bool) {
        let Some(node) = self.nodes.get_mut(id.index()) else {
            return;
        };
        node.process = None;
        node.listens.clear();
        self.lose_client(id);
        self.network.crash(Host::Node(id), loses_packets);
    }

    /// Starts a node again, as a copy of a process that has not read its data yet.
    pub fn restart(
        &mut self,
        id: NodeId,
        fresh: &mut Cluster,
        door: &Door,
        trace: &mut Trace,
    ) -> io::Result<()> {
        let (Some(node), Some(fresh)) = (
            self.nodes.get_mut(id.index()),
            fresh.nodes.get_mut(id.index()),
        ) else {
            return Ok(());
        };
        let Some(process) = &mut fresh.process else {
            return Ok(());
        };
        node.process = Some(copy_process(
            process,
            door,
            &self.folder.join(id.to_string()),
        )?);
        node.listens = fresh.listens.clone();
        node.faults.restart();
        self.output.iter_mut().for_each(|output| output.restart(id));
        let mut commands = Vec::new();
        frame::push(&mut commands, Command::Time(node.clock));
        // Connections have new numbers after each restart, so this number is different, too.
        frame::push(
            &mut commands,
            Command::Life(self.network.new_connection() & 0xffff),
        );
        self.run(id, &commands, trace);
        Ok(())
    }

    /// Replaces the files of a node by those that it synced.
    pub fn lose_unsynced(&self, id: NodeId) -> io::Result<()> {
        copy_folder(
            &self.folder.join(format!("{id}.synced")),
            &self.folder.join(id.to_string()),
        )
    }
}

/// Clients.
impl Cluster {
    /// Sends a request to a node that [accepts clients](Cluster::accepts_clients).
    pub fn request(&mut self, id: NodeId, text: &str, request: Request, trace: &mut Trace) {
        let Some(connection) = self.client_connection(id, trace) else {
            return;
        };
        let Some(node) = self.nodes.get_mut(id.index()) else {
            return;
        };
        node.client.waiting.push_back(request);
        let mut commands = Vec::new();
        frame::push(
            &mut commands,
            Command::Deliver {
                id: connection,
                bytes: &self.protocol.request(text),
            },
        );
        self.run(id, &commands, trace);
    }

    /// Returns the connection of the clients to a node, and opens it if necessary.
    fn client_connection(&mut self, id: NodeId, trace: &mut Trace) -> Option<u32> {
        if let Some(connection) = self.nodes.get(id.index())?.client.connection {
            return Some(connection);
        }
        let connection = self.network.new_connection();
        let ends = [Host::Client, Host::Node(id)].map(|host| End {
            host,
            id: connection,
        });
        self.network.establish(ends[0], ends[1]);
        self.nodes.get_mut(id.index())?.client.connection = Some(connection);
        let mut commands = Vec::new();
        frame::push(
            &mut commands,
            Command::Accept {
                port: port(id.index()),
                id: connection,
            },
        );
        self.run(id, &commands, trace);
        self.nodes.get(id.index())?.client.connection
    }

    fn lose_client(&mut self, id: NodeId) {
        let Some(node) = self.nodes.get_mut(id.index()) else {
            return;
        };
        if let Some(connection) = std::mem::take(&mut node.client).connection {
            self.network.remove(End {
                host: Host::Client,
                id: connection,
            });
        }
    }

    /// Handles bytes that a node sent to the clients.
    fn reply(&mut self, id: NodeId, bytes: &[u8], trace: &mut Trace) {
        let Some(node) = self.nodes.get_mut(id.index()) else {
            return;
        };
        node.client.received.extend(bytes);
        while let Some(reply) = self.protocol.take_reply(&mut node.client.received) {
            match node.client.waiting.pop_front() {
                Some(Request::Form) => self.formed = Some(reply),
                Some(Request::Call(call)) => {
                    let Some(result) = reply.result() else {
                        self.ignored_reply = Some(reply.text().to_owned());
                        continue;
                    };
                    let event = Event::new("observe Returned").with("call", Value::uint(call));
                    trace.push(event.with("result", Value::uint(result)));
                }
                None => {}
            }
        }
    }
}

/// Copies a process that waits.
fn copy_process(process: &mut Process, door: &Door, folder: &Path) -> io::Result<Process> {
    process
        .copy(&door.path, folder)
        .map_err(|ending| io::Error::other(format!("a copied process {ending}")))?;
    Process::accept_copy(&door.listener).map(|(_, process, _)| process)
}

/// Makes the files of one folder equal to those of another. Folders inside are copied, too.
fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(from)?;
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(to)? {
        let entry = entry?;
        match entry.file_type()?.is_dir() {
            true => fs::remove_dir_all(entry.path())?,
            false => fs::remove_file(entry.path())?,
        }
    }
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        match entry.file_type()?.is_dir() {
            true => copy_folder(&entry.path(), &to.join(entry.file_name()))?,
            false => drop(fs::copy(entry.path(), to.join(entry.file_name()))?),
        }
    }
    Ok(())
}
