//! The simulation of a cluster: it applies choices to nodes, their disks and the network.

use std::ops::RangeInclusive;

use super::network::{Network, Route};
use super::node::{Boot, Context, Disk, Node, SendWhen};
use super::system::{Applied, Moved, Movement, Pending, System};
use crate::CheckError;
use crate::Owner;
use crate::TargetError;
use crate::node::NodeId;
use crate::schedule::{Choice, LinkRef, NodeRef, Unsynced};
use crate::trace::{Event, Trace, Value};

/// The allowed numbers of nodes. A [`LinkRef`] can name sixteen nodes.
pub const NODES: RangeInclusive<u8> = 1..=16;

/// The maximum number of syncs in a row. Most systems need one or two. The limit prevents a hang if a node writes again
/// after every sync.
const SYNC_ROUNDS: usize = 16;

/// A machine with a disk.
struct Host<N: Node> {
    /// The node that runs on the machine, or `None` after a crash.
    node: Option<N>,
    disk: Disk<N::Durable>,
}

impl<N: Node> Default for Host<N> {
    fn default() -> Host<N> {
        Host {
            node: None,
            disk: Disk::default(),
        }
    }
}

/// A cluster of nodes with simulated disks and a simulated network. Choices control it through [`System`].
///
/// The documentation of the [crate](crate) has an example.
pub struct Cluster<N: Node> {
    options: N::Options,
    hosts: Vec<Host<N>>,
    network: Network<N::Message>,
    /// The messages that the node sent in the current call. The vector is reused to avoid allocations.
    sent: Vec<(NodeId, N::Message, SendWhen)>,
    /// The number of writes so far.
    writes: u64,
    /// The number of reads so far.
    reads: u64,
    /// The recorded movements of messages, if recording is enabled.
    movements: Option<Vec<Movement>>,
}

impl<N: Node> Cluster<N> {
    /// Creates a cluster of `nodes` running nodes. Call [`System::reset`] to see the events of their start.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if `nodes` is not within [`NODES`].
    pub fn new(nodes: u8, options: N::Options) -> Result<Cluster<N>, TargetError> {
        if !NODES.contains(&nodes) {
            return Err(TargetError::Nodes {
                nodes,
                supported: NODES,
            });
        }
        let hosts = (0..nodes).map(|_| Host::default()).collect();
        let network = Network::new(nodes);
        let mut cluster = Cluster {
            options,
            hosts,
            network,
            sent: Vec::new(),
            writes: 0,
            reads: 0,
            movements: None,
        };
        cluster.start_all(&mut Trace::new());
        Ok(cluster)
    }

    /// Returns a node, or `None` if it is down or does not exist.
    pub fn node(&self, id: NodeId) -> Option<&N> {
        self.hosts
            .get(id.index())
            .and_then(|host| host.node.as_ref())
    }

    /// Returns the number of nodes, including those that are down.
    fn size(&self) -> u8 {
        u8::try_from(self.hosts.len()).unwrap_or(u8::MAX)
    }

    fn is_up(&self, id: NodeId) -> bool {
        self.node(id).is_some()
    }

    /// Empties all disks and the network, and starts every node for the first time.
    fn start_all(&mut self, trace: &mut Trace) {
        let _scope = Owner::Modelfuzz.enter();
        N::OWNER.run(|| self.network.reset());
        self.movements.iter_mut().for_each(Vec::clear);
        (self.writes, self.reads) = (0, 0);
        for host in &mut self.hosts {
            N::OWNER.run(|| host.node = None);
            N::OWNER.run(|| host.disk.wipe());
        }
        for id in (0..self.size()).map(NodeId) {
            self.start(id, Boot::First, trace);
        }
    }

    /// Starts a node from its disk.
    fn start(&mut self, id: NodeId, boot: Boot, trace: &mut Trace) {
        let nodes = self.size();
        let Some(host) = self.hosts.get_mut(id.index()) else {
            return;
        };
        let mut cx = Context {
            disk: &mut host.disk,
            sent: &mut self.sent,
            trace,
        };
        host.node = Some(N::OWNER.run(|| N::start(id, nodes, &self.options, boot, &mut cx)));
        self.send_messages(id);
    }

    /// Checks the invariants of every running node.
    fn check_nodes(&mut self) -> Result<(), CheckError> {
        self.hosts
            .iter_mut()
            .filter_map(|host| host.node.as_mut())
            .try_for_each(|node| N::OWNER.run(|| node.check()))
    }

    /// Crashes a node. Messages that wait for its disk are discarded, and its other messages stay in the network.
    fn crash(&mut self, id: NodeId, unsynced: Unsynced, trace: &mut Trace) {
        let Some(host) = self.hosts.get_mut(id.index()) else {
            return;
        };
        match unsynced {
            Unsynced::Lost => host.disk.lose_unsynced(),
            Unsynced::Kept => N::OWNER.run(|| host.disk.sync()),
        }
        if let Some(node) = host.node.take() {
            N::OWNER.run(|| {
                node.crash(
                    unsynced,
                    &mut Context {
                        disk: &mut host.disk,
                        sent: &mut self.sent,
                        trace,
                    },
                )
            });
            host.disk.lose_unsynced();
            self.sent.clear();
        }
        if self.movements.is_some() {
            for (to, message) in self.network.waiting(id) {
                self.record(Route { from: id, to }, message, Moved::Unsent);
            }
        }
        self.network.discard_waiting(id);
        let kept = Value::Bool(unsynced == Unsynced::Kept);
        trace.push(
            Event::new("Crash")
                .with("i", Value::Node(id))
                .with("kept", kept),
        );
    }

    /// Syncs the disk of a node until it is clean, and then calls the node.
    fn handle(
        &mut self,
        id: NodeId,
        trace: &mut Trace,
        act: impl FnOnce(&mut N, &mut Context<'_, N>),
    ) {
        for _ in 0..SYNC_ROUNDS {
            if !self.sync(id, trace) {
                break;
            }
        }
        self.call(id, trace, act);
    }

    /// Syncs the disk of a node if it is dirty, and releases the messages that waited for it. Returns whether the disk was
    /// dirty.
    fn sync(&mut self, id: NodeId, trace: &mut Trace) -> bool {
        let Some(host) = self
            .hosts
            .get_mut(id.index())
            .filter(|host| host.disk.is_dirty())
        else {
            return false;
        };
        N::OWNER.run(|| host.disk.sync());
        self.network.release(id);
        let first = trace.len();
        self.call(id, trace, N::synced);
        trace
            .iter_mut()
            .skip(first)
            .for_each(|event| event.after_sync = true);
        true
    }

    /// Syncs the sender's disk if a message waits for it.
    fn release_message(&mut self, route: Route, depth: usize, trace: &mut Trace) {
        if self.network.is_waiting(route, depth) {
            self.sync(route.from, trace);
        }
    }

    fn call(
        &mut self,
        id: NodeId,
        trace: &mut Trace,
        act: impl FnOnce(&mut N, &mut Context<'_, N>),
    ) {
        let Some(Host {
            node: Some(node),
            disk,
        }) = self.hosts.get_mut(id.index())
        else {
            return;
        };
        N::OWNER.run(|| {
            act(
                node,
                &mut Context {
                    disk,
                    sent: &mut self.sent,
                    trace,
                },
            )
        });
        self.send_messages(id);
    }

    /// Puts the messages that a node sent into the network.
    fn send_messages(&mut self, from: NodeId) {
        for (to, message, when) in self.sent.drain(..) {
            let waits = when == SendWhen::AfterSync;
            let content = self
                .movements
                .as_ref()
                .map(|_| N::OWNER.run(|| N::describe(&message)));
            let number = self.network.send(Route { from, to }, message, waits);
            if let (Some(movements), Some(content), Some(message)) =
                (&mut self.movements, content, number)
            {
                movements.push(Movement {
                    message,
                    from,
                    to,
                    what: Moved::Sent { content, waits },
                });
            }
        }
    }

    /// Records the movement of a message, if recording is enabled.
    fn record(&mut self, Route { from, to }: Route, message: u64, what: Moved) {
        if let Some(movements) = &mut self.movements {
            movements.push(Movement {
                message,
                from,
                to,
                what,
            });
        }
    }
}

impl<N: Node> System for Cluster<N> {
    fn nodes(&self) -> u8 {
        self.size()
    }

    fn reset(&mut self, trace: &mut Trace) {
        self.start_all(trace);
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        let _scope = Owner::Modelfuzz.enter();
        self.act(choice, trace)
            .map_or(Applied::Skipped, Applied::Done)
    }

    fn pending(&self) -> Vec<Pending> {
        let _scope = Owner::Modelfuzz.enter();
        let nodes = || (0..self.size()).map(NodeId);
        let routes = nodes().flat_map(|from| nodes().map(move |to| Route { from, to }));
        let open = routes.filter(|route| self.holds(*route, 1) && !self.network.is_cut(*route));
        let pending = |route: Route| Pending {
            from: route.from,
            to: route.to,
            messages: self.network.numbers(route).collect(),
        };
        open.map(pending).collect()
    }

    fn check(&mut self) -> Result<(), CheckError> {
        self.check_nodes()
    }

    fn watch_messages(&mut self, on: bool) {
        self.movements = on.then(Vec::new);
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        self.movements
            .as_mut()
            .map(std::mem::take)
            .unwrap_or_default()
    }
}

impl<N: Node> Cluster<N> {
    /// Applies a choice. Returns the choice with its operands resolved, or `None` if it was not possible.
    fn act(&mut self, choice: Choice, trace: &mut Trace) -> Option<Choice> {
        match choice.clamped() {
            Choice::Deliver { link, count } => self.deliver(link, count, trace),
            Choice::Reorder { link, depth } => self.reorder(link, depth, trace),
            Choice::Drop { link, count } => self.drop_messages(link, count, trace),
            Choice::Duplicate { link } => self.duplicate(link, trace),
            Choice::Timeout { node } => self.time_out(node, trace),
            Choice::Tick { node, count } => self.tick(node, count, trace),
            Choice::Write { node, count } => self.write(node, count, trace),
            Choice::Read { node } => self.read(node, trace),
            Choice::Crash { node, unsynced } => self.crash_one(node, unsynced, trace),
            Choice::Restart { node } => self.restart(node, trace),
            Choice::Partition { sides } => self.partition(sides),
            Choice::Heal => self.network.heal().then_some(Choice::Heal),
            Choice::Disk { .. } | Choice::Late { .. } => None,
        }
    }

    fn deliver(&mut self, link: LinkRef, count: u8, trace: &mut Trace) -> Option<Choice> {
        let route = self.pick_link(link, |cluster, route| {
            cluster.holds(route, 1) && !cluster.network.is_cut(route)
        })?;
        let count = repeat(count, || self.deliver_next(route, trace));
        Some(Choice::Deliver {
            link: LinkRef::between(route.from, route.to),
            count,
        })
    }

    fn deliver_next(&mut self, route: Route, trace: &mut Trace) -> bool {
        self.release_message(route, 0, trace);
        let Some((number, message)) = self.take(route) else {
            return false;
        };
        if self.is_up(route.to) {
            self.record(route, number, Moved::Delivered);
            self.handle(route.to, trace, |node, cx| {
                node.receive(route.from, message, cx)
            });
        } else {
            self.record(route, number, Moved::Lost);
            trace.push(about_message::<N>("DropMessage", route, &message));
        }
        true
    }

    fn reorder(&mut self, link: LinkRef, depth: u8, trace: &mut Trace) -> Option<Choice> {
        let route = self.pick_link(link, |cluster, route| {
            !N::ORDERED_LINKS && cluster.holds(route, 2)
        })?;
        let behind = self.network.len(route).checked_sub(1)?;
        let depth = usize::from(depth.saturating_sub(1)).checked_rem(behind)? + 1;
        self.release_message(route, depth, trace);
        self.network.advance(route, depth);
        let depth = u8::try_from(depth).ok()?;
        Some(Choice::Reorder {
            link: LinkRef::between(route.from, route.to),
            depth,
        })
    }

    fn drop_messages(&mut self, link: LinkRef, count: u8, trace: &mut Trace) -> Option<Choice> {
        let route = self.pick_link(link, |cluster, route| cluster.holds(route, 1))?;
        let count = repeat(count, || self.drop_next(route, trace));
        Some(Choice::Drop {
            link: LinkRef::between(route.from, route.to),
            count,
        })
    }

    fn drop_next(&mut self, route: Route, trace: &mut Trace) -> bool {
        self.release_message(route, 0, trace);
        let Some((number, message)) = self.take(route) else {
            return false;
        };
        self.record(route, number, Moved::Lost);
        trace.push(about_message::<N>("DropMessage", route, &message));
        true
    }

    fn duplicate(&mut self, link: LinkRef, trace: &mut Trace) -> Option<Choice> {
        let route = self.pick_link(link, |cluster, route| {
            !N::ORDERED_LINKS && cluster.holds(route, 1)
        })?;
        self.release_message(route, 0, trace);
        let of = self.network.head(route)?;
        let message = N::OWNER.run(|| self.network.duplicate(route))?;
        trace.push(about_message::<N>("DuplicateMessage", route, message));
        self.record(route, self.network.newest(), Moved::Copied { of });
        Some(Choice::Duplicate {
            link: LinkRef::between(route.from, route.to),
        })
    }

    fn time_out(&mut self, node: NodeRef, trace: &mut Trace) -> Option<Choice> {
        let id = self.pick_node(node, |_| true)?;
        self.handle(id, trace, N::timeout);
        Some(Choice::Timeout {
            node: NodeRef::to(id),
        })
    }

    fn tick(&mut self, node: NodeRef, count: u8, trace: &mut Trace) -> Option<Choice> {
        let id = self.pick_node(node, N::accepts_tick)?;
        let tick_once = || {
            self.handle(id, trace, N::tick);
            true
        };
        Some(Choice::Tick {
            node: NodeRef::to(id),
            count: repeat(count, tick_once),
        })
    }

    fn write(&mut self, node: NodeRef, count: u8, trace: &mut Trace) -> Option<Choice> {
        let id = self.pick_node(node, N::accepts_write)?;
        self.write_next(id, trace);
        let more = repeat(count.saturating_sub(1), || {
            let accepts = N::OWNER.run(|| self.node(id).is_some_and(N::accepts_write));
            if accepts {
                self.write_next(id, trace);
            }
            accepts
        });
        Some(Choice::Write {
            node: NodeRef::to(id),
            count: more + 1,
        })
    }

    fn write_next(&mut self, id: NodeId, trace: &mut Trace) {
        self.writes += 1;
        let value = self.writes;
        self.handle(id, trace, |node, cx| node.write(value, cx));
    }

    fn read(&mut self, node: NodeRef, trace: &mut Trace) -> Option<Choice> {
        let id = self.pick_node(node, N::accepts_read)?;
        self.reads += 1;
        let number = self.reads;
        self.handle(id, trace, |node, cx| node.read(number, cx));
        Some(Choice::Read {
            node: NodeRef::to(id),
        })
    }

    fn crash_one(
        &mut self,
        node: NodeRef,
        unsynced: Unsynced,
        trace: &mut Trace,
    ) -> Option<Choice> {
        let id = self.pick_node(node, |_| true)?;
        self.crash(id, unsynced, trace);
        Some(Choice::Crash {
            node: NodeRef::to(id),
            unsynced,
        })
    }

    fn restart(&mut self, node: NodeRef, trace: &mut Trace) -> Option<Choice> {
        let id = node.resolve(self.size(), |id| !self.is_up(id))?;
        self.start(id, Boot::Again, trace);
        Some(Choice::Restart {
            node: NodeRef::to(id),
        })
    }

    fn partition(&mut self, sides: u8) -> Option<Choice> {
        let named = (0..self.size().min(8)).fold(0, |mask, node| mask | 1 << node);
        self.network.partition(sides).then_some(Choice::Partition {
            sides: sides & named,
        })
    }

    /// Resolves an operand to a running node that fulfils the condition.
    fn pick_node(&self, named: NodeRef, condition: impl Fn(&N) -> bool) -> Option<NodeId> {
        named.resolve(self.size(), |id| {
            N::OWNER.run(|| self.node(id).is_some_and(&condition))
        })
    }

    /// Resolves an operand to a link that fulfils the condition.
    fn pick_link(&self, named: LinkRef, condition: impl Fn(&Self, Route) -> bool) -> Option<Route> {
        let found = named.resolve(self.size(), |from, to| condition(self, Route { from, to }));
        found.map(|(from, to)| Route { from, to })
    }

    /// Removes the message at the head of a link and returns it with its number.
    fn take(&mut self, route: Route) -> Option<(u64, N::Message)> {
        let number = self.network.head(route)?;
        self.network.take(route).map(|message| (number, message))
    }

    fn holds(&self, route: Route, least: usize) -> bool {
        self.network.len(route) >= least
    }
}

/// Calls `act` up to `count` times, until it returns `false`. Returns how often it returned `true`.
fn repeat(count: u8, mut act: impl FnMut() -> bool) -> u8 {
    (0..count).take_while(|_| act()).fold(0, |done, _| done + 1)
}

fn about_message<N: Node>(name: &'static str, route: Route, message: &N::Message) -> Event {
    let event = Event::new(name)
        .with("i", Value::Node(route.from))
        .with("j", Value::Node(route.to));
    event.with("m", N::OWNER.run(|| N::describe(message)))
}
