//! One running copy of the cluster: its processes with their clocks and disks, the network and the
//! clients.

mod acknowledgements;
mod antithesis;
mod clients;
mod failure;
pub(crate) mod faults;
mod listeners;
pub(crate) mod lost_data;
pub(crate) mod machines;
mod message;
pub(crate) mod missing_features;
mod network;
pub(crate) mod output;
mod roles;
pub(crate) mod setup_errors;
mod shutdown;
mod skew;
pub(crate) mod spinning;
pub(crate) mod time;
mod traffic;

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::system::Movement;
use modelfuzz_core::trace::{Trace, Value};
use modelfuzz_loader::disk::Disk;
use modelfuzz_loader::protocol::{Command, Ending, Launch, MILLISECOND, Port, Report, START};

use acknowledgements::Acknowledgements;
use antithesis::SdkOutput;
use failure::Failed;
use lost_data::PowerFailure;
use missing_features::MissingFeatures;

use crate::cluster::faults::{Crash, Faults, NewFaults};
use crate::cluster::network::{End, Network, Packet};
use crate::cluster::output::Output;
use crate::cluster::setup_errors::SetupErrors;
use crate::config::roles::Machine;
use crate::process::restart::{GENERATIONS, Restarts};
use crate::process::{Loader, Process};
use crate::workload::client::Clients;

/// The maximum number of consecutive answers to a process's own calls. Any more are deferred until
/// time advances.
const MAX_ANSWERS: usize = 100;

/// The maximum size of a node's checkpoint, in bytes. A small JVM server needs 80 MB.
const MAX_SAVED: u64 = 128 << 20;

/// The node state that is kept outside its process.
#[derive(Clone, Debug, Default)]
pub(crate) struct Node {
    /// The difference between the node's wall clock and the cluster's time.
    wall_offset: i64,
    /// The time at which the process last ran.
    known_time: i64,
    /// When the process's next timer expires.
    next_timer: Option<i64>,
    /// The answers that the process has not received yet.
    answers: Vec<Command>,
    /// The number of processes that the `kill` fault can select.
    pub children: u16,
    /// Whether the node has accepted clients since its last start.
    has_served: bool,
    acknowledgements: Acknowledgements,
    /// When the client program's input began to go unread.
    unread_since: Option<i64>,
    /// A stopped node's disk. A running process holds its disk in memory.
    disk: Option<Disk>,
    /// Whether a file was corrupted or the disk was replaced.
    is_damaged: bool,
    /// Whether the server exited after its disk was corrupted.
    pub has_refused: bool,
    restarts: u32,
    pub is_upgraded: bool,
    /// Whether the process has run since the last status requests.
    has_run: bool,
    listens: BTreeSet<Port>,
    pub faults: Faults,
}

/// The process of each node, unless the node is down. A clone has no processes.
#[derive(Debug, Default)]
struct Processes(Vec<Option<Process>>);

impl Clone for Processes {
    fn clone(&self) -> Processes {
        Processes(self.0.iter().map(|_| None).collect())
    }
}

/// One copy of the cluster.
#[derive(Clone, Debug)]
pub(crate) struct Cluster {
    /// The servers, and then the clients and the jobs.
    machines: Rc<[Machine]>,
    /// The state of each machine.
    pub nodes: Vec<Node>,
    processes: Processes,
    /// The time, in nanoseconds since 1970.
    now: i64,
    /// The largest wall clock offset that any node has had.
    max_wall_offset: i64,
    /// The number of servers.
    size: u8,
    /// The servers that do not start until a `join` choice.
    pub new_nodes: Vec<NodeId>,
    /// What a failure report says about the faults, such as corruption and clock skew.
    pub notes: Vec<String>,
    pub power_failures: Vec<PowerFailure>,
    pub network: Network,
    pub clients: Clients,
    setup_errors: SetupErrors,
    /// The description of the first server that exited unexpectedly or reported a crash.
    pub failure: Option<String>,
    /// That server's process, kept for a core dump.
    failed: Option<Failed>,
    /// Whether a thread has gone a long time without a system call and may be hung.
    has_overdue_thread: bool,
    /// A hash of every system call made so far.
    pub hash: u64,
    /// How many times a process was resumed, as an estimate of the execution's cost.
    pub runs: usize,
    /// The recorded message movements, if recording is enabled.
    pub movements: Option<Vec<Movement>>,
    pub output: Output,
    sdk_output: SdkOutput,
    pub missing_features: MissingFeatures,
}

impl Cluster {
    /// Creates a cluster in which no machine has started yet.
    pub(crate) fn new(
        machines: Rc<[Machine]>,
        wall_offset: i64,
        clients: Clients,
        output: Output,
        setup_errors: SetupErrors,
    ) -> Cluster {
        let size = machines.iter().filter(|it| it.is_server()).count() as u8;
        let node = Node {
            has_run: true,
            wall_offset,
            ..Node::default()
        };

        Cluster {
            nodes: vec![node; machines.len()],
            processes: Processes(machines.iter().map(|_| None).collect()),
            machines,
            now: START,
            max_wall_offset: wall_offset,
            size,
            new_nodes: Vec::new(),
            notes: Vec::new(),
            power_failures: Vec::new(),
            network: Network::new(size),
            clients,
            setup_errors,
            failure: None,
            failed: None,
            has_overdue_thread: false,
            hash: 0,
            runs: 0,
            movements: None,
            output,
            sdk_output: SdkOutput::default(),
            missing_features: MissingFeatures::default(),
        }
    }

    /// Starts a machine for the first time, and runs it until it blocks. A spare node only gets its
    /// disk.
    pub(crate) fn start(
        &mut self,
        loader: &Loader,
        launch: Launch,
        disk: Disk,
        trace: &mut Trace,
    ) -> io::Result<()> {
        let id = NodeId(launch.node);
        if self.is_absent(id) {
            self.nodes[id.index()].disk = Some(disk);
            return Ok(());
        }

        let (process, reports) = loader.start(launch, &disk)?;
        self.processes.0[id.index()] = Some(process);
        self.handle(id, reports, trace);
        Ok(())
    }

    /// Copies all processes, their files and the network.
    pub(crate) fn copy(&mut self) -> io::Result<Cluster> {
        let mut copy = self.clone();
        for (process, original) in copy.processes.0.iter_mut().zip(&mut self.processes.0) {
            *process = original.as_mut().map(Process::copy).transpose()?;
        }
        Ok(copy)
    }

    /// Lets later copies reuse the processes of earlier copies. This cluster must never run again.
    pub(crate) fn reuse_copies(&mut self) {
        for process in self.processes.0.iter_mut().flatten() {
            process.reuse_copies(MAX_SAVED);
        }
    }

    /// Retires all processes, so that the next copy can use them or their memory.
    pub(crate) fn end_processes(&mut self) {
        for process in self.processes.0.iter_mut().filter_map(Option::take) {
            process.retire();
        }
        self.failed = None;
    }

    /// Starts or stops recording messages and output for reports.
    pub(crate) fn watch_messages(&mut self, on: bool) {
        self.movements = on.then(Vec::new);
        self.clients.messages = on.then(Vec::new);
        self.output.recorded = on.then(Vec::new);
    }

    pub(crate) fn size(&self) -> u8 {
        self.size
    }

    /// Lists the servers.
    pub(crate) fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.size).map(NodeId)
    }

    pub(crate) fn pids(&self) -> impl Iterator<Item = libc::pid_t> {
        self.processes.0.iter().flatten().flat_map(Process::pids)
    }

    pub(crate) fn is_up(&self, id: NodeId) -> bool {
        self.processes.0[id.index()].is_some()
    }

    fn can_run(&self, id: NodeId) -> bool {
        self.is_up(id) && self.network.suspended != Some(id)
    }

    /// Returns the current disk of a node.
    pub(crate) fn disk(&mut self, id: NodeId) -> io::Result<Disk> {
        match (
            &mut self.processes.0[id.index()],
            &self.nodes[id.index()].disk,
        ) {
            (Some(process), _) => process.disk(),
            (None, Some(disk)) => Ok(disk.clone()),
            (None, None) => Err(io::Error::other("its disk is lost")),
        }
    }

    /// Fails if a server has exited unexpectedly or reported a crash, or if a test command has failed.
    pub(crate) fn check_running(&self) -> Result<(), String> {
        let tests = &self.clients.tests;
        match (&self.failure, &tests.failure) {
            (None, None) => Ok(()),
            (None, Some(failure)) if tests.has_failed_program => {
                Err(failure.clone() + &self.output.last_lines(NodeId(self.size)))
            }
            (Some(failure), _) | (None, Some(failure)) => Err(failure.clone()),
        }
    }

    /// Sends commands to a node and runs it until it blocks. Calls that fail immediately are
    /// answered in the same run. Other nodes run only if space frees up in their send buffers.
    pub(crate) fn run(
        &mut self,
        id: NodeId,
        new_commands: impl IntoIterator<Item = Command>,
        trace: &mut Trace,
    ) {
        self.run_alone(id, new_commands, trace);
        self.run_senders(trace);
    }

    fn run_alone(
        &mut self,
        id: NodeId,
        new_commands: impl IntoIterator<Item = Command>,
        trace: &mut Trace,
    ) {
        if !self.is_up(id) {
            return;
        }

        let node = &mut self.nodes[id.index()];
        if self.network.suspended == Some(id) {
            return node.answers.extend(new_commands);
        }

        node.has_run = true;
        let mut commands = node.faults.take_commands();
        if node.known_time < self.now {
            commands.push(Command::Time { now: self.now });
        }
        node.acknowledgements.move_to(&mut commands);
        commands.append(&mut node.answers);
        commands.extend(new_commands);

        for round in 1.. {
            let Some(process) = &mut self.processes.0[id.index()] else {
                return;
            };
            self.runs += 1;
            match process.run(&commands) {
                Ok(reports) => self.handle(id, reports, trace),
                Err(error) => return self.lose_control(id, &error),
            }

            let answers = &mut self.nodes[id.index()].answers;
            if answers.is_empty() || round == MAX_ANSWERS {
                return;
            }
            commands = std::mem::take(answers);
        }
    }

    fn handle(&mut self, id: NodeId, reports: Vec<Report>, trace: &mut Trace) {
        // Packets and faults take their time from the last report.
        let start = self.now;
        if let Some(Report::Waits { now, .. } | Report::Ended { now, .. }) = reports.last() {
            self.now = start.max(*now);
        }

        let new_faults = NewFaults::of(&reports);
        let mut has_exited = false;
        let had_failure = self.failure.is_some();
        let mut lacks_new_feature = false;

        for report in reports {
            let node = &mut self.nodes[id.index()];
            match report {
                Report::Listens { port } => {
                    node.listens.insert(port);
                    self.network.listen(id, port);
                    self.update_client_address(id);
                    self.nodes[id.index()].has_served |=
                        id.0 < self.size && self.accepts_clients(id);
                }
                Report::StopsListening { port } => {
                    node.listens.remove(&port);
                    self.update_client_address(id);
                }
                Report::Connects {
                    connection,
                    from,
                    to,
                } => self.handle_connect(id, connection, from, to),
                Report::Sends { connection, bytes } => {
                    self.handle_bytes(id, connection, bytes, trace)
                }
                Report::Acknowledges { connection, count } => {
                    self.handle_acknowledgement(id, connection, count)
                }
                Report::LacksSpace { connection } => node.acknowledgements.await_next(connection),
                Report::Window {
                    connection,
                    is_full,
                } => {
                    if let Some(sender) = self.network.peer(End::node(id, connection)) {
                        self.network.set_stalled(sender, is_full);
                    }
                }
                Report::SetsTimeouts {
                    connection,
                    timeouts,
                } => self
                    .network
                    .set_timeouts(End::node(id, connection), timeouts, self.now),
                Report::Finishes { connection } => {
                    self.handle_end(id, connection, Packet::Finish, trace)
                }
                Report::Closes { connection } => {
                    self.handle_end(id, connection, Packet::Close, trace)
                }
                Report::Aborts { connection } => {
                    self.handle_end(id, connection, Packet::Reset, trace)
                }
                Report::Datagram { from, to, bytes } => self.handle_datagram(id, from, to, bytes),

                Report::Prints { bytes } => self.output.print(id, &bytes, trace),
                Report::Redirects { bytes } => self.output.watch_redirected(id, &bytes),
                Report::Asserts { bytes } => self.handle_assertions(id, &bytes, trace),
                Report::Lacks { feature } => {
                    lacks_new_feature |= self.missing_features.add(feature)
                }
                Report::DiskFailed | Report::Held { .. } => {}
                Report::CannotStart { message } => self.setup_errors.add_error(message),
                Report::Unsupported { what, stack } => {
                    self.setup_errors
                        .add_limit(self.output.describe_limit(id, what, &stack));
                }
                Report::MovesToBackground => has_exited = true,
                Report::Killed { pid, title } => self.output.note_kill(id, pid, &title),
                Report::Overdue => self.has_overdue_thread = true,

                Report::Waits {
                    now,
                    until,
                    digest,
                    children,
                    has_unread_input,
                } => {
                    node.finish_run(start, now, new_faults);
                    node.next_timer = until;
                    node.children = children;
                    node.unread_since = has_unread_input.then(|| node.unread_since.unwrap_or(now));
                    self.add_to_hash((id.0, digest));
                }
                Report::Ended { now, ending } => {
                    node.finish_run(start, now, new_faults);
                    self.handle_ending(id, ending, trace);
                }
                Report::Paused { .. }
                | Report::Uses { .. }
                | Report::Reaches { .. }
                | Report::Resets { .. }
                | Report::Selected { .. }
                | Report::Image { .. }
                | Report::Memory { .. }
                | Report::Continued { .. }
                | Report::Copied { .. }
                | Report::Needs { .. }
                | Report::Preloaded
                | Report::Rewound { .. }
                | Report::Disk { .. }
                | Report::DiskReceived
                | Report::HostRefuses { .. }
                | Report::Broken { .. } => {
                    return self.lose_control(
                        id,
                        &io::Error::other("its process sent an unexpected report"),
                    );
                }
            }
        }

        // A helper such as `epmd` can outlive its server. That does not mean the server daemonised.
        let has_closed =
            self.nodes[id.index()].has_served && has_exited && !self.accepts_clients(id);
        if has_closed || has_exited && self.may_finish(id) && self.is_up(id) {
            self.handle_ending(id, Ending::Exit { code: 0 }, trace);
        }

        if self.output.has_crash_report(id) && self.is_up(id) {
            let ending = self.await_end_of_report(id);
            self.fail_with_report(id, ending);
        }

        // No server has shown yet that it works without the feature.
        if lacks_new_feature
            && !had_failure
            && let Some(failure) = &self.failure
        {
            let advice = self.missing_features.advice();
            self.setup_errors.add_error(format!("{failure}{advice}"));
        }
    }

    fn handle_assertions(&mut self, id: NodeId, bytes: &[u8], trace: &mut Trace) {
        let node = if id.0 < self.size {
            Value::Node(id)
        } else {
            Value::str("client")
        };

        if let Err(message) = self.sdk_output.add(id, &node, bytes, trace) {
            self.setup_errors.add_error(message);
        }
    }

    fn add_to_hash(&mut self, value: impl Hash) {
        let mut hasher = DefaultHasher::new();
        (self.hash, value).hash(&mut hasher);
        self.hash = hasher.finish();
    }

    /// Stops a node whose server has terminated. This is a failure unless a fault or a known
    /// failure explains it. A crash report is always a failure.
    fn handle_ending(&mut self, id: NodeId, ending: Ending, trace: &mut Trace) {
        self.output.finish_line(id);
        if self.output.has_crash_report(id) {
            return self.fail_with_report(id, Some(ending));
        }

        if self.may_finish(id) {
            return self.finish(id, ending);
        }

        let is_allowed = self.completes_shutdown(id, ending) || self.output.tolerate(id, ending);
        let node = &mut self.nodes[id.index()];
        let by_fault = node
            .faults
            .explain(ending)
            .or_else(|| node.explain_by_damage(ending));

        if let Some(crash) = by_fault.or(is_allowed.then_some(Crash::Keep)) {
            // The schedule had no chance to deliver the last packets before this crash, so they
            // survive. Otherwise, no other node could see an acknowledgement sent before its sync.
            if let Some(process) = self.stop(id, crash) {
                process.retire();
            }
            return trace.push(crash.event(id));
        }

        self.fail(id, ending);
    }

    fn lose_control(&mut self, id: NodeId, error: &io::Error) {
        self.setup_errors.add_lost_control(error);
        self.processes.0[id.index()] = None;
    }

    /// Ends every fault except crashes and lost data. Returns whether there were any.
    pub(crate) fn heal(&mut self, trace: &mut Trace) -> bool {
        let mut has_effect = self.network.heal() | self.heal_clients();
        for id in self.ids() {
            let faults = &mut self.nodes[id.index()].faults;
            if faults.repair_disk() | faults.end_pauses() {
                // A thread may be blocked in a slow sync or in a pause.
                self.run(id, [], trace);
                has_effect = true;
            }
        }
        has_effect | self.remove_skew(trace)
    }

    /// Kills a process of a running node. `index` must be less than the number of its children.
    pub(crate) fn kill(&mut self, id: NodeId, index: u16, trace: &mut Trace) {
        self.run(id, [Command::Kill { index }], trace);
    }

    /// Crashes a running node.
    pub(crate) fn crash(&mut self, id: NodeId, crash: Crash, trace: &mut Trace) {
        // A power failure also loses the node's in-flight packets.
        if crash != Crash::Keep {
            self.network.lose_packets(id);
        }

        self.output.finish_line(id);
        if let Some(process) = self.stop(id, crash) {
            process.retire();
        }
        trace.push(crash.event(id));
    }

    /// Stops a node's process and closes its connections, keeping its disk. The host process lives
    /// until the result is dropped.
    fn stop(&mut self, id: NodeId, crash: Crash) -> Option<Process> {
        let disk = self.end_connections(id, crash).and_then(|()| self.disk(id));
        let mut disk = match disk {
            Ok(disk) => disk,
            Err(error) => {
                self.lose_control(id, &error);
                return None;
            }
        };
        let process = self.processes.0[id.index()].take();

        self.crash_disk(id, &mut disk, crash);

        let node = &mut self.nodes[id.index()];
        node.disk = Some(disk);
        node.next_timer = None;
        node.children = 0;
        node.has_served = false;
        node.answers.clear();
        node.acknowledgements = Acknowledgements::default();
        node.listens.clear();
        node.faults.end_process();

        self.output.end_process(id);
        self.sdk_output.end_process(id);
        self.clients.lose_node(id);
        process
    }

    /// Restarts a crashed node.
    pub(crate) fn restart(
        &mut self,
        id: NodeId,
        restarts: &mut Restarts,
        is_cold: bool,
        trace: &mut Trace,
    ) -> io::Result<()> {
        let node = &mut self.nodes[id.index()];
        let disk = node
            .disk
            .take()
            .ok_or_else(|| io::Error::other("its disk is lost"))?;
        let (mut process, reports) =
            restarts.copy(id, node.is_upgraded, is_cold, node.restarts, &disk)?;
        process.send_disk(&disk)?;
        self.processes.0[id.index()] = Some(process);

        // Later restarts reuse the same paused servers, but need different random numbers.
        let seed = u64::from(node.restarts / GENERATIONS);
        node.restarts += 1;

        // No real restart is instant. Redis relies on this, and names files after its process ID
        // and the millisecond.
        self.now += MILLISECOND;
        node.known_time = self.now;
        self.network.power_on(id);
        self.clients.begin_repetition(id);

        // Packets for an earlier process's connections may still be in flight.
        let commands = [
            Command::Resume {
                now: self.now,
                first_connection: u64::from(node.restarts) << 32,
                seed,
            },
            Command::WallClock {
                offset: node.wall_offset,
            },
        ];
        self.handle(id, reports, trace);
        self.run(id, commands, trace);
        Ok(())
    }
}
