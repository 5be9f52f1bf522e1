//! The cluster as a system that executes choices.

use std::io::{self, Write};
use std::process::Child;
use std::rc::Rc;

use modelfuzz_adapter::CheckError;
use modelfuzz_adapter::cluster::{Applied, Moved, Movement, Pending, System};
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::{Choice, DiskFault, LinkRef, NodeRef, Unsynced};
use modelfuzz_adapter::trace::{Event, Trace, Value};
use modelfuzz_validate::EventReader;

use crate::client::{Call, Workload};
use crate::cluster::{Cluster, Door, MILLISECOND, Request};
use crate::cluster_file::ClusterFile;
use crate::faults::crash_event;
use crate::folder::TemporaryFolder;
use crate::network::{End, Host};
use crate::output::{self, Output};
use crate::process;
use crate::processor;
use crate::start::{check_control, form, launch};
use crate::trial::check_replies;

/// The number of executions after which the operating system may select another processor.
const SAME_PROCESSOR: usize = 32;

/// Servers, as described by a cluster file.
///
/// All executions start from copies of a cluster that was formed once.
#[derive(Debug)]
pub struct Servers {
    file: Rc<ClusterFile>,
    /// The processes before they read their data. Restarted nodes are copies of them.
    fresh: Cluster,
    /// The cluster in which each execution starts.
    formed: Cluster,
    /// The events that led to this cluster.
    first_events: Trace,
    /// The cluster of the current execution.
    cluster: Cluster,
    /// The sides of the current partition.
    sides: Option<u8>,
    workload: Workload,
    /// An error of the operating system. It ends the execution.
    error: Option<String>,
    /// The processors that this process may use.
    processors: Option<libc::cpu_set_t>,
    executions: usize,
    door: Door,
    children: Vec<Child>,
    folder: TemporaryFolder,
    /// The folder of the library for the servers.
    _library: TemporaryFolder,
}

impl Servers {
    /// Starts the servers and forms the cluster.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if a server does not start or does not answer.
    pub fn start(
        file: ClusterFile,
        nodes: u8,
        reader: Option<EventReader>,
    ) -> Result<Servers, String> {
        let failed = |error| format!("could not create a folder: {error}");
        let (folder, library) = (
            TemporaryFolder::in_memory().map_err(failed)?,
            TemporaryFolder::on_disk().map_err(failed)?,
        );
        let (mut fresh, door, children) =
            launch(&file, usize::from(nodes), folder.path(), library.path())?;
        let copied = |error: io::Error| format!("could not copy the servers: {error}");
        let mut formed = fresh
            .copy(&door, &folder.path().join("formed"))
            .map_err(copied)?;
        let output = reader
            .map(|reader| Output::open(folder.path(), usize::from(nodes), reader, file.messages));
        formed.output = output
            .transpose()
            .map_err(|error| format!("could not open the output of the servers: {error}"))?;
        let first_events = form(&mut formed, &file, folder.path())?;
        check_control(&file, &formed)?;
        let mut cluster = formed
            .copy(&door, &folder.path().join("run"))
            .map_err(copied)?;
        if let Some(warning) = check_replies(&file, &mut cluster) {
            // Nobody may read this any more.
            let _ = writeln!(io::stderr(), "warning: {warning}");
        }
        let file = Rc::new(file);
        let (sides, error, _library) = (None, None, library);
        Ok(Servers {
            file,
            fresh,
            formed,
            first_events,
            cluster,
            sides,
            workload: Workload::default(),
            error,
            processors: processor::allowed(),
            executions: 0,
            door,
            children,
            folder,
            _library,
        })
    }

    fn size(&self) -> u8 {
        u8::try_from(self.cluster.nodes.len()).unwrap_or(u8::MAX)
    }

    fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.sides.is_some_and(|sides| are_apart(sides, from, to))
    }

    fn has_packets(&self, from: NodeId, to: NodeId) -> bool {
        self.cluster
            .network
            .has_packets(Host::Node(from), Host::Node(to))
            && !self.is_cut(from, to)
    }

    fn restart_from_copy(&mut self) -> io::Result<()> {
        if self.executions.is_multiple_of(SAME_PROCESSOR) {
            let nodes = self.fresh.nodes.iter().chain(&self.formed.nodes);
            let processes =
                nodes.filter_map(|node| node.process.as_ref().map(|process| process.pid));
            processor::share(self.processors.as_ref(), processes);
        }
        self.executions += 1;
        for node in 0..self.cluster.nodes.len() {
            process::empty(&output::path(self.folder.path(), node))?;
        }
        let movements = self.cluster.movements.is_some();
        self.cluster = self
            .formed
            .copy(&self.door, &self.folder.path().join("run"))?;
        self.cluster.movements = movements.then(Vec::new);
        self.cluster.output.iter_mut().for_each(Output::reset);
        Ok(())
    }

    /// Describes the first error of the execution.
    fn failure(&self) -> Option<String> {
        if let Some(error) = &self.error {
            return Some(format!("the operating system failed: {error}"));
        }
        if let Some(error) = self
            .cluster
            .output
            .as_ref()
            .and_then(|output| output.error.as_ref())
        {
            return Some(format!(
                "a line of the output is no event of the spec\n{error}"
            ));
        }
        let (node, ending) = self.cluster.ended.as_ref()?;
        Some(output::describe_ending(self.folder.path(), *node, ending))
    }
}

impl Drop for Servers {
    fn drop(&mut self) {
        processor::release(self.processors.as_ref());
        for cluster in [&mut self.cluster, &mut self.formed, &mut self.fresh] {
            cluster
                .nodes
                .iter_mut()
                .for_each(|node| node.process = None);
        }
        // The processes end when their sockets are closed. A server that ignores this must not survive.
        for child in &mut self.children {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// Returns whether two nodes are on different sides of a partition.
fn are_apart(sides: u8, one: NodeId, other: NodeId) -> bool {
    (sides >> (one.0 % 8) ^ sides >> (other.0 % 8)) & 1 == 1
}

impl System for Servers {
    fn nodes(&self) -> u8 {
        self.size()
    }

    fn reset(&mut self, trace: &mut Trace) {
        trace.extend(self.first_events.iter().cloned());
        (self.sides, self.workload) = (None, Workload::default());
        self.error = self
            .restart_from_copy()
            .err()
            .map(|error| error.to_string());
        let file = self.file.clone();
        for request in &file.start {
            let Ok((node, text)) = file.split_request(request) else {
                continue;
            };
            let id = NodeId(u8::try_from(node).unwrap_or(u8::MAX));
            let text = file.fill(text, node, &self.cluster.folder.clone());
            self.cluster.request(id, &text, Request::Form, trace);
        }
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        self.act(choice.clamped(), trace)
            .map_or(Applied::Skipped, Applied::Done)
    }

    fn check(&mut self) -> Result<(), CheckError> {
        match self.failure() {
            Some(message) => Err(message.into()),
            None => Ok(()),
        }
    }

    fn digest(&mut self) -> Option<u64> {
        Some(self.cluster.hash)
    }

    fn pending(&self) -> Vec<Pending> {
        let nodes = || (0..self.size()).map(NodeId);
        let links = nodes().flat_map(|from| nodes().map(move |to| (from, to)));
        let open = links.filter(|(from, to)| from != to && self.has_packets(*from, *to));
        let numbers = |from, to| {
            self.cluster
                .network
                .numbers(Host::Node(from), Host::Node(to))
        };
        open.map(|(from, to)| Pending {
            from,
            to,
            messages: numbers(from, to),
        })
        .collect()
    }

    fn watch_messages(&mut self, on: bool) {
        self.cluster.movements = on.then(Vec::new);
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        self.cluster
            .movements
            .as_mut()
            .map(std::mem::take)
            .unwrap_or_default()
    }
}

/// The choices.
impl Servers {
    fn act(&mut self, choice: Choice, trace: &mut Trace) -> Option<Choice> {
        match choice {
            Choice::Deliver { link, count } => self.deliver(link, count, trace),
            Choice::Reorder { link, depth } => self.reorder(link, depth),
            Choice::Drop { link, .. } => self.break_connection(link),
            Choice::Duplicate { .. } => None,
            Choice::Timeout { node } => self.time_out(node, trace),
            Choice::Tick { node, count } => self.tick(node, count, trace),
            Choice::Write { node, count } => self.write(node, count, trace),
            Choice::Read { node } => self.read(node, trace),
            Choice::Crash { node, unsynced } => self.crash(node, unsynced, trace),
            Choice::Restart { node } => self.restart(node, trace),
            Choice::Partition { sides } => self.partition(sides),
            Choice::Heal => {
                let (is_healed, is_repaired) =
                    (self.sides.take().is_some(), self.cluster.repair_disks());
                (is_healed || is_repaired).then_some(Choice::Heal)
            }
            Choice::Disk { node, fault } => self.break_disk(node, fault),
            Choice::Late { node, count } => {
                let id = self.pick_node(node, |id| self.cluster.is_up(id))?;
                self.cluster.delay_threads(id, count);
                Some(Choice::Late {
                    node: NodeRef::to(id),
                    count,
                })
            }
        }
    }

    fn pick_link(
        &self,
        link: LinkRef,
        possible: impl Fn(NodeId, NodeId) -> bool,
    ) -> Option<(NodeId, NodeId)> {
        link.resolve(self.size(), |from, to| {
            self.has_packets(from, to) && possible(from, to)
        })
    }

    fn pick_node(&self, node: NodeRef, possible: impl Fn(NodeId) -> bool) -> Option<NodeId> {
        node.resolve(self.size(), possible)
    }

    fn deliver(&mut self, link: LinkRef, count: u8, trace: &mut Trace) -> Option<Choice> {
        let (from, to) = self.pick_link(link, |_, _| true)?;
        let delivered = (0..count)
            .take_while(|_| self.has_packets(from, to) && self.cluster.deliver(from, to, trace));
        let count = u8::try_from(delivered.count()).unwrap_or(count);
        Some(Choice::Deliver {
            link: LinkRef::between(from, to),
            count,
        })
    }

    /// Lets another connection between the same nodes deliver next.
    fn reorder(&mut self, link: LinkRef, depth: u8) -> Option<Choice> {
        let connections = |from, to| {
            self.cluster
                .network
                .busy_connections(Host::Node(from), Host::Node(to))
        };
        let (from, to) = self.pick_link(link, |from, to| connections(from, to) > 1)?;
        let behind = connections(from, to).checked_sub(1)?;
        let depth = usize::from(depth.saturating_sub(1)).checked_rem(behind)? + 1;
        self.cluster
            .network
            .prefer(Host::Node(from), Host::Node(to), depth);
        Some(Choice::Reorder {
            link: LinkRef::between(from, to),
            depth: u8::try_from(depth).ok()?,
        })
    }

    fn break_connection(&mut self, link: LinkRef) -> Option<Choice> {
        let (from, to) = self.pick_link(link, |_, _| true)?;
        let end: End = self
            .cluster
            .network
            .next_end(Host::Node(from), Host::Node(to))?;
        let lost = self.cluster.network.cut(end);
        let movement = |message| Movement {
            message,
            from,
            to,
            what: Moved::Lost,
        };
        self.cluster
            .movements
            .iter_mut()
            .for_each(|all| all.extend(lost.iter().copied().map(movement)));
        Some(Choice::Drop {
            link: LinkRef::between(from, to),
            count: 1,
        })
    }

    fn time_out(&mut self, node: NodeRef, trace: &mut Trace) -> Option<Choice> {
        let id = self.pick_node(node, |id| self.cluster.is_up(id))?;
        let clock = self.cluster.nodes.get(id.index())?.clock;
        if self.cluster.output.is_none() {
            trace.push(Event::new("Timeout").with("i", Value::Node(id)));
        }
        self.cluster.pass_time(
            id,
            clock + i64::from(self.file.timeout) * MILLISECOND,
            0,
            trace,
        );
        Some(Choice::Timeout {
            node: NodeRef::to(id),
        })
    }

    /// Lets the whole cluster work without further failures for a while.
    fn tick(&mut self, node: NodeRef, count: u8, trace: &mut Trace) -> Option<Choice> {
        let id = self.pick_node(node, |id| self.cluster.is_up(id))?;
        let duration = i64::from(count) * i64::from(self.file.tick) * MILLISECOND;
        let sides = self.sides;
        let is_cut = |from, to| sides.is_some_and(|sides| are_apart(sides, from, to));
        self.cluster
            .operate(duration, is_cut, |cluster| cluster.ended.is_some(), trace);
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
        (written > 0).then(|| Choice::Write {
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
        let is_lost = unsynced == Unsynced::Lost;
        self.cluster.stop(id, is_lost);
        if is_lost && let Err(error) = self.cluster.lose_unsynced(id) {
            self.error.get_or_insert(error.to_string());
        }
        trace.push(crash_event(id, !is_lost));
        Some(Choice::Crash {
            node: NodeRef::to(id),
            unsynced,
        })
    }

    fn restart(&mut self, node: NodeRef, trace: &mut Trace) -> Option<Choice> {
        let id = self.pick_node(node, |id| !self.cluster.is_up(id))?;
        trace.push(Event::new("Restart").with("i", Value::Node(id)));
        if let Err(error) = self.cluster.restart(id, &mut self.fresh, &self.door, trace) {
            self.error.get_or_insert(error.to_string());
        }
        Some(Choice::Restart {
            node: NodeRef::to(id),
        })
    }

    fn break_disk(&mut self, node: NodeRef, fault: DiskFault) -> Option<Choice> {
        let id = self.pick_node(node, |id| self.cluster.can_break_disk(id, fault))?;
        self.cluster.break_disk(id, fault);
        Some(Choice::Disk {
            node: NodeRef::to(id),
            fault,
        })
    }

    fn partition(&mut self, sides: u8) -> Option<Choice> {
        let sides = (0..self.size().min(8)).fold(0, |mask, node| mask | 1 << node) & sides;
        let side = |id: u8| sides >> (id % 8) & 1;
        let has_two_sides = (1..self.size()).any(|id| side(id) != side(0));
        (has_two_sides && self.sides != Some(sides)).then(|| {
            self.sides = Some(sides);
            Choice::Partition { sides }
        })
    }
}
