//! The cluster as a system that executes choices.

use std::fs::File;
use std::io::{self, Write};

use modelfuzz_adapter::CheckError;
use modelfuzz_adapter::cluster::{Applied, Moved, Movement, Pending, System};
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::{Choice, DiskFault, LinkRef, NodeRef, Unsynced};
use modelfuzz_adapter::trace::{Event, Trace, Value};
use modelfuzz_validate::EventReader;

use crate::client::{Call, Workload};
use crate::cluster::{Cluster, MILLISECOND, Request};
use crate::cluster_file::{ClusterFile, split_request};
use crate::faults::crash_event;
use crate::network::Host;
use crate::output::{self, Output};
use crate::processor::Affinity;
use crate::sandbox::Sandbox;
use crate::snapshot::{self, Snapshot};
use crate::start::{FORMED, Launcher, RUN, form};
use crate::trial::check_replies;

/// The number of executions after which the operating system may select another processor.
const EXECUTIONS_PER_PROCESSOR: usize = 32;

/// The minimum number of runs of a process before a snapshot, on average for each node. A snapshot
/// needs one more copy of each process, which does not pay for a very short prefix.
const MIN_RUNS_PER_NODE: usize = 2;

/// The clusters from which executions and restarted nodes are copied.
#[derive(Debug)]
struct StartState {
    /// The processes before they read their data. Restarted nodes are copies of them.
    fresh: Cluster,
    /// The cluster in which each execution starts.
    formed: Cluster,
    /// The events that led to `formed`.
    events: Trace,
}

impl StartState {
    fn new(
        launcher: &mut Launcher,
        file: &ClusterFile,
        nodes: u8,
        reader: Option<EventReader>,
    ) -> Result<StartState, String> {
        let mut fresh = launcher.launch(file, nodes)?;

        let root = launcher.root();
        let mut formed = fresh
            .copy(&launcher.control, &root.join(FORMED))
            .map_err(describe)?;
        if let Some(reader) = reader {
            let output = Output::open(root, nodes, reader, file.messages).map_err(describe)?;
            formed.output = Some(output);
        }

        let events = form(&mut formed, file, root)?;

        // The formation is not a part of an execution.
        formed.hash = 0;
        formed.runs = 0;

        Ok(StartState {
            fresh,
            formed,
            events,
        })
    }

    /// Returns the cluster for a new execution.
    fn copy(&mut self, launcher: &Launcher) -> io::Result<Cluster> {
        // All copies of a node append to the same file, so the file must be emptied.
        for id in self.formed.ids() {
            File::create(output::path(launcher.root(), id))?;
        }

        let mut cluster = self
            .formed
            .copy(&launcher.control, &launcher.root().join(RUN))?;
        if let Some(output) = &mut cluster.output {
            output.reset();
        }
        Ok(cluster)
    }
}

fn describe(error: io::Error) -> String {
    format!("could not prepare the processes and files of the servers: {error}")
}

/// Servers, as described by a cluster file.
///
/// All executions start from copies of a cluster that was formed once.
#[derive(Debug)]
pub(crate) struct Servers {
    file: ClusterFile,
    /// The cluster of the current execution.
    cluster: Cluster,
    snapshot: Option<Snapshot>,
    start: StartState,
    workload: Workload,
    /// An error of the operating system. It stops the run.
    error: Option<String>,
    affinity: Option<Affinity>,
    executions: usize,
    /// This field is last, so that the processes are dropped before their folders.
    launcher: Launcher,
}

impl Servers {
    /// Starts the servers and forms the cluster.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if a server does not start, does not answer or is not under
    /// control.
    pub(crate) fn start(
        file: ClusterFile,
        nodes: u8,
        reader: Option<EventReader>,
        sandbox: Sandbox,
    ) -> Result<Servers, String> {
        let mut launcher = Launcher::new(sandbox).map_err(describe)?;

        // An uncontrolled call is the likely cause of any other error, so it is reported first.
        let start = StartState::new(&mut launcher, &file, nodes, reader);
        launcher.check_control(&file)?;
        let mut start = start?;

        let mut cluster = start.copy(&launcher).map_err(describe)?;
        let warning = check_replies(&file, &mut cluster);
        launcher.check_control(&file)?;
        if let Some(warning) = warning {
            // The reader of the output may have gone.
            let _ = writeln!(io::stderr(), "warning: {warning}");
        }

        Ok(Servers {
            file,
            cluster,
            snapshot: None,
            start,
            workload: Workload::default(),
            error: None,
            affinity: Affinity::current(),
            executions: 0,
            launcher,
        })
    }

    /// Returns whether a link can deliver: it has packets, and no partition cuts it.
    fn has_packets(&self, from: NodeId, to: NodeId) -> bool {
        let network = &self.cluster.network;
        network.has_packets(Host::Node(from), Host::Node(to)) && !network.is_cut(from, to)
    }
}

impl System for Servers {
    fn nodes(&self) -> u8 {
        self.cluster.size()
    }

    fn reset(&mut self, trace: &mut Trace) {
        if let Some(affinity) = &self.affinity
            && self.executions.is_multiple_of(EXECUTIONS_PER_PROCESSOR)
        {
            // The processes of executions are copies of these, so they inherit the processor.
            affinity.share_processor(self.start.fresh.pids().chain(self.start.formed.pids()));
        }
        self.executions += 1;
        self.snapshot = None;

        let watches_messages = self.cluster.movements.is_some();
        match self.start.copy(&self.launcher) {
            Ok(cluster) => self.cluster = cluster,
            Err(error) => {
                self.error = Some(describe(error));
                return;
            }
        }
        self.watch_messages(watches_messages);
        self.workload = Workload::default();

        // The spec starts in its initial state, so it needs the events that formed the cluster.
        trace.extend(self.start.events.iter().cloned());

        for request in &self.file.start {
            let (id, text) = split_request(request).expect("the cluster file was checked");
            let text = self.file.fill(text, id, &self.cluster.folder);
            self.cluster.request(id, &text, Request::Form, trace);
        }
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        self.act(choice.clamped(), trace)
            .map_or(Applied::Skipped, Applied::Done)
    }

    fn check(&mut self) -> Result<(), CheckError> {
        if let Some(output) = &self.cluster.output
            && let Some(error) = &output.error
        {
            return Err(format!("a line of the output is no event of the spec\n{error}").into());
        }
        Ok(self.cluster.check_running(self.launcher.root())?)
    }

    fn setup_error(&self) -> Option<String> {
        match self.launcher.check_control(&self.file) {
            Ok(()) => self.error.clone(),
            Err(message) => Some(message),
        }
    }

    fn digest(&mut self) -> Option<u64> {
        Some(self.cluster.hash)
    }

    fn save_snapshot(&mut self) -> bool {
        // The running processes may be copies of the previous snapshot. That snapshot must stay as
        // long as they run, because a parent keeps the exit status of its copies.
        if self.cluster.runs < MIN_RUNS_PER_NODE * self.cluster.nodes.len()
            || !snapshot::can_copy(&self.cluster).unwrap_or(false)
        {
            return false;
        }

        match Snapshot::take(&mut self.cluster, &self.workload, &self.launcher) {
            Ok(snapshot) => {
                self.snapshot = Some(snapshot);
                self.restore_snapshot();
            }
            Err(error) => self.error = Some(describe(error)),
        }
        self.error.is_none()
    }

    fn restore_snapshot(&mut self) {
        let snapshot = self.snapshot.as_mut().expect("a snapshot was saved");
        match snapshot.restore(&self.launcher) {
            Ok(restored) => (self.cluster, self.workload) = restored,
            Err(error) => self.error = Some(describe(error)),
        }
    }

    fn pending(&self) -> Vec<Pending> {
        let network = &self.cluster.network;
        let mut pending = Vec::new();
        for from in self.cluster.ids() {
            for to in self.cluster.ids() {
                if from != to && self.has_packets(from, to) {
                    let messages = network.numbers(Host::Node(from), Host::Node(to));
                    pending.push(Pending { from, to, messages });
                }
            }
        }
        pending
    }

    fn watch_messages(&mut self, on: bool) {
        self.cluster.movements = if on { Some(Vec::new()) } else { None };
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        match &mut self.cluster.movements {
            Some(movements) => std::mem::take(movements),
            None => Vec::new(),
        }
    }
}

/// Each method applies a choice. It returns the resolved choice, or `None` if there is no effect.
impl Servers {
    fn act(&mut self, choice: Choice, trace: &mut Trace) -> Option<Choice> {
        match choice {
            Choice::Deliver { link, count } => self.deliver(link, count, trace),
            Choice::Reorder { link, depth } => self.reorder(link, depth),
            Choice::Drop { link, .. } => self.break_connection(link),
            // TCP delivers no data twice.
            Choice::Duplicate { .. } => None,
            Choice::Timeout { node } => self.time_out(node, trace),
            Choice::Tick { node, count } => self.tick(node, count, trace),
            Choice::Write { node, count } => self.write(node, count, trace),
            Choice::Read { node } => self.read(node, trace),
            Choice::Crash { node, unsynced } => self.crash(node, unsynced, trace),
            Choice::Restart { node } => self.restart(node, trace),
            Choice::Partition { sides } => self.partition(sides),
            Choice::Heal => self.heal(),
            Choice::Disk { node, fault } => self.break_disk(node, fault),
            Choice::Late { node, count } => self.delay_threads(node, count),
            Choice::CrashAt { .. }
            | Choice::Tear { .. }
            | Choice::Slow { .. }
            | Choice::Jump { .. }
            | Choice::Upgrade { .. } => None,
        }
    }

    /// Selects a link that can deliver and for which `possible` returns true.
    fn pick_link(
        &self,
        link: LinkRef,
        possible: impl Fn(NodeId, NodeId) -> bool,
    ) -> Option<(NodeId, NodeId)> {
        link.resolve(self.nodes(), |from, to| {
            self.has_packets(from, to) && possible(from, to)
        })
    }

    fn pick_node(&self, node: NodeRef, possible: impl Fn(NodeId) -> bool) -> Option<NodeId> {
        node.resolve(self.nodes(), possible)
    }

    fn deliver(&mut self, link: LinkRef, count: u8, trace: &mut Trace) -> Option<Choice> {
        let (from, to) = self.pick_link(link, |_, _| true)?;

        let mut delivered = 0;
        while delivered < count && self.has_packets(from, to) {
            self.cluster.deliver(from, to, trace);
            delivered += 1;
        }

        Some(Choice::Deliver {
            link: LinkRef::between(from, to),
            count: delivered,
        })
    }

    /// Lets another connection between the same nodes deliver next.
    fn reorder(&mut self, link: LinkRef, depth: u8) -> Option<Choice> {
        let network = &self.cluster.network;
        let connections = |from, to| network.busy_connections(Host::Node(from), Host::Node(to));
        let (from, to) = self.pick_link(link, |from, to| connections(from, to) > 1)?;

        // A depth that is too large wraps around, and never selects the first connection.
        let behind = connections(from, to) - 1;
        let depth = usize::from(depth.saturating_sub(1)) % behind + 1;
        self.cluster
            .network
            .prefer(Host::Node(from), Host::Node(to), depth);

        Some(Choice::Reorder {
            link: LinkRef::between(from, to),
            depth: u8::try_from(depth).expect("the depth has not grown"),
        })
    }

    /// Breaks the connection that would deliver next. TCP loses data only with the whole
    /// connection.
    fn break_connection(&mut self, link: LinkRef) -> Option<Choice> {
        let (from, to) = self.pick_link(link, |_, _| true)?;

        let network = &mut self.cluster.network;
        let end = network.next_end(Host::Node(from), Host::Node(to));
        for message in network.cut(end.expect("the link has packets")) {
            self.cluster.record_movement(message, from, to, Moved::Lost);
        }

        Some(Choice::Drop {
            link: LinkRef::between(from, to),
            count: 1,
        })
    }

    /// Advances the clock of one node, while the clocks of the other nodes stand still.
    fn time_out(&mut self, node: NodeRef, trace: &mut Trace) -> Option<Choice> {
        let id = self.pick_node(node, |id| self.cluster.is_up(id))?;

        // Without a spec of the user, this event measures coverage.
        if self.cluster.output.is_none() {
            trace.push(Event::new("Timeout").with("i", Value::Node(id)));
        }
        let clock = self.cluster.nodes[id.index()].clock;
        let time = clock + i64::from(self.file.timeout) * MILLISECOND;
        self.cluster.pass_time(id, time, time, trace);

        Some(Choice::Timeout {
            node: NodeRef::to(id),
        })
    }

    /// Lets the whole cluster work without further failures for a while.
    fn tick(&mut self, node: NodeRef, count: u8, trace: &mut Trace) -> Option<Choice> {
        // The node does not matter, but a tick is skipped if all nodes are down.
        let id = self.pick_node(node, |id| self.cluster.is_up(id))?;
        let duration = i64::from(count) * i64::from(self.file.tick) * MILLISECOND;
        self.cluster.operate(duration, trace);

        Some(Choice::Tick {
            node: NodeRef::to(id),
            count,
        })
    }

    fn write(&mut self, node: NodeRef, count: u8, trace: &mut Trace) -> Option<Choice> {
        let id = self.pick_node(node, |id| self.cluster.accepts_clients(id))?;

        let mut written = 0;
        while written < count && self.cluster.accepts_clients(id) {
            let Some(call) = self.workload.write(&self.file.requests) else {
                break;
            };
            self.call(id, &call, trace);
            written += 1;
        }
        if written == 0 {
            return None;
        }

        Some(Choice::Write {
            node: NodeRef::to(id),
            count: written,
        })
    }

    fn read(&mut self, node: NodeRef, trace: &mut Trace) -> Option<Choice> {
        let id = self.pick_node(node, |id| self.cluster.accepts_clients(id))?;
        let call = self.workload.read(&self.file.requests)?;
        self.call(id, &call, trace);
        Some(Choice::Read {
            node: NodeRef::to(id),
        })
    }

    fn call(&mut self, id: NodeId, call: &Call, trace: &mut Trace) {
        trace.push(call.event());
        self.cluster
            .request(id, &call.text, Request::Call(call.number), trace);
    }

    fn crash(&mut self, node: NodeRef, unsynced: Unsynced, trace: &mut Trace) -> Option<Choice> {
        let id = self.pick_node(node, |id| self.cluster.is_up(id))?;

        // A loss of power takes both the unsynced writes and the packets that the node has sent.
        let is_lost = unsynced == Unsynced::Lost;
        self.cluster.stop(id, is_lost);
        if is_lost && let Err(error) = self.cluster.lose_unsynced(id) {
            self.error = Some(describe(error));
        }

        trace.push(crash_event(id, !is_lost));
        Some(Choice::Crash {
            node: NodeRef::to(id),
            unsynced,
        })
    }

    fn restart(&mut self, node: NodeRef, trace: &mut Trace) -> Option<Choice> {
        let id = self.pick_node(node, |id| !self.cluster.is_up(id))?;

        // In the trace, the restart must come before the events of the new process.
        trace.push(Event::new("Restart").with("i", Value::Node(id)));
        let control = &self.launcher.control;
        let restarted = self
            .cluster
            .restart(id, &mut self.start.fresh, control, trace);
        if let Err(error) = restarted {
            self.error = Some(describe(error));
        }

        Some(Choice::Restart {
            node: NodeRef::to(id),
        })
    }

    fn break_disk(&mut self, node: NodeRef, fault: DiskFault) -> Option<Choice> {
        let id = self.pick_node(node, |id| {
            self.cluster.is_up(id) && self.cluster.nodes[id.index()].faults.can_break_disk(fault)
        })?;
        self.cluster.nodes[id.index()].faults.break_disk(fault);

        Some(Choice::Disk {
            node: NodeRef::to(id),
            fault,
        })
    }

    fn delay_threads(&mut self, node: NodeRef, count: u8) -> Option<Choice> {
        let id = self.pick_node(node, |id| self.cluster.is_up(id))?;
        self.cluster.nodes[id.index()].faults.delay_threads(count);

        Some(Choice::Late {
            node: NodeRef::to(id),
            count,
        })
    }

    fn partition(&mut self, sides: u8) -> Option<Choice> {
        // `sides` has one bit for each node. The bits of nodes that do not exist are cleared.
        let all_nodes = u8::MAX >> (8 - self.nodes().min(8));
        let sides = sides & all_nodes;
        let has_one_side = sides == 0 || sides == all_nodes;
        if has_one_side || self.cluster.network.sides == Some(sides) {
            return None;
        }

        self.cluster.network.sides = Some(sides);
        Some(Choice::Partition { sides })
    }

    fn heal(&mut self) -> Option<Choice> {
        let mut has_effect = self.cluster.network.sides.take().is_some();
        for node in &mut self.cluster.nodes {
            has_effect |= node.faults.repair_disk();
        }

        if has_effect { Some(Choice::Heal) } else { None }
    }
}
