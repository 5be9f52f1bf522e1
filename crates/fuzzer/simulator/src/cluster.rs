//! The simulated cluster, which applies choices to nodes, their disks and the network.

use std::ops::RangeInclusive;
use std::rc::Rc;
use std::time::Duration;

use super::byzantine::{Adversary, run_unchecked};
use super::callback::Callback;
use super::calls::record_outcomes;
use super::checks::Checks;
use super::clock::Clock;
use super::directories::{Directories, Loss};
use super::disk::{DiskSlot, Persistent};
use super::faults::{Faults, LastingFaults};
use super::gaps::Gaps;
use super::hooks::Hooks;
use super::network::{Network, Route};
use super::node::{Context, Links, Node, SendWhen};
use super::state::{Reported, has_hints};
use modelfuzz_core::environment;
use modelfuzz_core::node::{NodeId, NodeSet};
use modelfuzz_core::obligation::Obligation;
use modelfuzz_core::operation::Workload;
use modelfuzz_core::schedule::{Choice, NodeRef, Unsynced};
use modelfuzz_core::state::Trigger;
use modelfuzz_core::statics::{self, Life};
use modelfuzz_core::system::PendingLinks;
use modelfuzz_core::system::{
    Applied, Control, Controllable, Moved, Movement, Status, System, Time,
};
use modelfuzz_core::trace::{Event, Trace, Value};
use modelfuzz_core::{CheckError, Owner, Profile, TargetError};

/// The supported cluster sizes. The C interface promises libraries at most 16 nodes.
pub const NODES: RangeInclusive<u8> = 1..=16;

/// The maximum number of syncs in a row. Most systems need one or two. The limit prevents a hang if
/// a node writes again after every sync.
const MAX_SYNCS: usize = 16;

/// Validates the cluster size, for systems that support only part of [`NODES`].
///
/// ```
/// use modelfuzz_simulator::check_nodes;
///
/// let error = check_nodes(2, 3..=7).unwrap_err();
/// assert_eq!(error.to_string(), "invalid number of nodes 2: expected 3 to 7");
/// ```
///
/// # Errors
///
/// Fails if `nodes` is not within `supported`.
pub fn check_nodes(nodes: u8, supported: RangeInclusive<u8>) -> Result<(), TargetError> {
    if !supported.contains(&nodes) {
        return Err(TargetError::Nodes { nodes, supported });
    }
    Ok(())
}

/// Sorts nodes without compiling the sort again for each type of node.
fn move_to_front(nodes: &mut [NodeId], is_first: &dyn Fn(NodeId) -> bool) {
    nodes.sort_by_key(|id| !is_first(*id));
}

/// Starts or restarts a node.
pub type Start<N> = Rc<dyn Fn(&mut Context<'_, N>) -> N>;

/// Code that runs on a machine, whose node may be down.
type Act<'a, N> = dyn FnMut(&mut Option<N>, &mut Context<'_, N>) + 'a;

/// A machine with a disk.
pub(crate) struct Host<N: Node> {
    /// The node that runs on the machine, or `None` after a crash.
    pub(crate) node: Option<N>,
    /// The node's statics, which must outlast it.
    life: Life,
    pub(crate) disk: DiskSlot,
    pub(crate) faults: LastingFaults,
    pub(crate) reported: Reported,
    /// Whether this is the second instance of a faulty node.
    pub(crate) is_twin: bool,
}

impl<N: Node> Default for Host<N> {
    fn default() -> Host<N> {
        Host {
            node: None,
            life: Life::default(),
            disk: DiskSlot::default(),
            faults: LastingFaults::default(),
            reported: Reported::default(),
            is_twin: false,
        }
    }
}

impl<N: Node> Host<N> {
    /// Returns the node if it is running, and lets the caller see its statics.
    pub(crate) fn visit(&self) -> Option<&N> {
        self.node.as_ref().inspect(|_| self.life.enter())
    }

    pub(crate) fn drop_node(&mut self) {
        self.life.enter();
        self.node = None;
        self.life = Life::default();
    }
}

impl<N: Node> Drop for Host<N> {
    fn drop(&mut self) {
        self.drop_node();
    }
}

/// A cluster of nodes with simulated disks and a simulated network.
///
/// Invariants and other conditions receive a reference to it, through which they can inspect nodes
/// and disks. They see the statics of the node that they have got last. The engine drives it through [`System`].
pub struct Cluster<N: Node> {
    start: Start<N>,
    pub(crate) hooks: Hooks<N>,
    pub(crate) hosts: Vec<Host<N>>,
    pub(crate) network: Network<N::Message>,
    /// Whether the network remembers the messages that leave it.
    pub(crate) keeps_past_messages: bool,
    has_used_tcp: bool,
    pub(crate) clock: Clock<N>,
    pub(crate) checks: Checks<N>,
    pub(crate) faults: Faults,
    pub(crate) adversary: Adversary<N>,
    /// The messages that the node sent in the current call. The vector is reused to avoid
    /// allocations.
    pub(crate) sent: Vec<(NodeId, N::Message, SendWhen)>,
    pub(crate) directories: Option<Box<dyn Directories>>,
    /// Whether a power failure must wait for the end of a step.
    pub(crate) has_atomic_steps: bool,
    /// The messages that nodes have sent in this choice, after their power had failed.
    pub(crate) unsent: Vec<(NodeId, N::Message)>,
    pub(crate) workload: Workload,
    /// The operations whose calls are followed by a state report, even if nothing has changed.
    pub(crate) reported_calls: Vec<&'static str>,
    /// The first adapter error in this execution.
    pub(crate) mistake: Option<String>,
    pub(crate) gaps: Gaps,
    pub(crate) control: Option<Control>,
    /// What the nodes had [stored](Controllable::stored) when this execution stopped.
    pub(crate) stored_at_stop: u64,
    /// The message movements, if recording is enabled.
    pub(crate) movements: Option<Vec<Movement>>,
}

impl<N: Node> Cluster<N> {
    /// Creates a cluster whose nodes start with the first [`System::reset`].
    ///
    /// # Errors
    ///
    /// Fails if `nodes` is not within [`NODES`].
    #[doc(hidden)]
    pub fn new(nodes: u8, start: Start<N>, hooks: Hooks<N>) -> Result<Cluster<N>, TargetError> {
        check_nodes(nodes, NODES)?;

        Ok(Cluster {
            start,
            hooks,
            hosts: (0..nodes).map(|_| Host::default()).collect(),
            network: Network::new(nodes),
            keeps_past_messages: false,
            has_used_tcp: false,
            clock: Clock::new(),
            checks: Checks::default(),
            faults: Faults::default(),
            adversary: Adversary::new(&[], None),
            sent: Vec::new(),
            directories: None,
            has_atomic_steps: false,
            unsent: Vec::new(),
            workload: Workload::default(),
            reported_calls: Vec::new(),
            mistake: None,
            gaps: Gaps::default(),
            control: None,
            stored_at_stop: 0,
            movements: None,
        })
    }

    /// Sets the conditions that the cluster must satisfy.
    #[must_use]
    #[doc(hidden)]
    pub fn with_checks(self, checks: Checks<N>) -> Cluster<N> {
        Cluster { checks, ..self }
    }

    fn correct_hosts(&self) -> impl Iterator<Item = &Host<N>> + Clone {
        let all = (0..).map(NodeId).zip(&self.hosts);
        all.filter(|(id, _)| !self.adversary.has(*id))
            .map(|(_, host)| host)
    }

    /// Iterates over the correct nodes that are currently running.
    pub fn running(&self) -> impl Iterator<Item = &N> + Clone {
        self.correct_hosts().filter_map(Host::visit)
    }

    /// Iterates over the synced contents of the correct nodes' disks, including those of nodes that are down.
    pub fn disks(&self) -> impl ExactSizeIterator<Item = &N::Durable> + Clone
    where
        N: Persistent,
    {
        Vec::from_iter(self.correct_hosts().map(|host| host.disk.get().contents())).into_iter()
    }

    /// Returns a node, or `None` if it is down, is faulty or does not exist.
    pub fn node(&self, id: NodeId) -> Option<&N> {
        self.gaps.add_lookup(id);
        self.running_node(id).filter(|_| !self.adversary.has(id))
    }

    fn running_node(&self, id: NodeId) -> Option<&N> {
        self.hosts.get(id.index()).and_then(Host::visit)
    }

    /// Returns the number of nodes, including those that are down.
    pub(crate) fn size(&self) -> u8 {
        u8::try_from(self.hosts.len()).expect("`new` limits the number of nodes")
    }

    pub(crate) fn is_up(&self, id: NodeId) -> bool {
        (self.hosts.get(id.index())).is_some_and(|host| host.node.is_some())
    }

    /// Exposes the cluster's clock to Rust nodes. Other language runtimes need the real
    /// environment.
    fn enter_environment(&self) -> environment::Scope {
        let clock = environment::Clock::Cluster(self.clock.elapsed());
        environment::enter((self.hooks.owner == Owner::System).then_some(clock))
    }

    /// Empties all disks and the network, and starts every node for the first time.
    fn start_all(&mut self, trace: &mut Trace) {
        let _scope = Owner::Modelfuzz.enter();

        // Dropping a node may release resources that a new node needs.
        self.stop();
        self.workload.reset();
        self.mistake = None;
        self.stored_at_stop = 0;
        self.has_used_tcp = false;
        self.gaps.begin_execution();
        if let Some(movements) = &mut self.movements {
            movements.clear();
        }

        // Whatever the destructors recorded depends on the previous execution.
        modelfuzz_core::assertion::recording::clear();
        environment::reset();
        statics::begin_execution();

        let _environment = self.enter_environment();
        for id in (0..self.size()).map(NodeId) {
            self.start(id, Trigger::Local, trace);
        }
        if N::LINKS == Links::Connections {
            self.connect_all(trace);
        }
    }

    /// Runs a machine's code with its context.
    pub(crate) fn with_context(
        &mut self,
        id: NodeId,
        trace: &mut Trace,
        act: impl FnOnce(&mut Option<N>, &mut Context<'_, N>),
    ) {
        // The rest is compiled once for each type of node, instead of once for each caller.
        let mut act = Some(act);
        self.run_any_node(id, trace, &mut |node, cx| {
            act.take().expect("a node runs once")(node, cx);
        });
    }

    fn run_any_node(&mut self, id: NodeId, trace: &mut Trace, act: &mut Act<'_, N>) {
        if !self.adversary.has(id) {
            return self.run_node(id, trace, act);
        }

        if !run_unchecked(|| self.run_node(id, &mut Trace::new(), act)) {
            run_unchecked(|| self.hooks.owner.run(|| self.hosts[id.index()].drop_node()));
            self.discard_volatile(id);
        }
    }

    fn run_node(&mut self, id: NodeId, trace: &mut Trace, act: &mut Act<'_, N>) {
        let (nodes, first_event) = (self.size(), trace.len());
        let host = &mut self.hosts[id.index()];
        let mut cx = Context {
            disk: &mut host.disk,
            directories: self.directories.as_deref(),
            owner: self.hooks.owner,
            is_restarting: false,
            is_twin: host.is_twin,
            id,
            nodes,
            clock: &mut self.clock,
            lacks_method: false,
            sent: &mut self.sent,
            trace,
            declared_faults: &self.faults,
            faults: &mut host.faults,
            asked: &mut self.gaps.asked,
            mistake: &mut self.mistake,
        };

        host.life.enter();
        let callback = Callback::begin(id);
        act(&mut host.node, &mut cx);
        callback.end(trace);

        if self.faults.has_slow_disks {
            host.disk.end_step();
        }

        if self.early_crash(id).is_some() {
            trace.truncate(first_event);
            self.hosts[id.index()].disk.lose_unsynced();

            let nodes = self.size();
            let sent = self.sent.drain(..).filter(|(to, ..)| to.0 < nodes);
            self.unsent
                .extend(sent.map(|(to, message, _)| (to, message)));
        }
    }

    /// Restarts a node from its disk.
    pub(crate) fn start_again(&mut self, id: NodeId, trace: &mut Trace) {
        if self.control == Some(Control::Wipe) {
            self.wipe_disks(id);
        }
        if let Some((directories, instance)) = self.directory_of(id) {
            directories.restart(instance);
        }

        let reported = &mut self.hosts[id.index()].reported;
        if reported.undoes_an_answer() {
            self.gaps.add_undone_answer(id);
        }
        let trigger = reported.restart();
        self.start(id, trigger, trace);
    }

    /// Starts the second instance of a faulty node.
    pub(crate) fn start_twin(&mut self, id: NodeId, trace: &mut Trace) {
        self.start(id, Trigger::Local, trace);
        for peer in self.running_ids() {
            if N::LINKS == Links::Connections && peer != id {
                self.call(id, trace, |node, cx| node.connected(peer, cx));
            }
        }
    }

    fn start(&mut self, id: NodeId, trigger: Trigger, trace: &mut Trace) {
        let (start, host) = (Rc::clone(&self.start), &mut self.hosts[id.index()]);
        host.life = Life::begin(2 * id.0 + u8::from(host.is_twin));
        self.with_context(id, trace, |node, cx| {
            cx.is_restarting = matches!(trigger, Trigger::Restart { .. });
            *node = Some(cx.owner.run(|| start(cx)));
        });

        self.report_state(id, trigger, true, trace);
        self.send_messages(id);
    }

    /// Crashes a node. Messages waiting for its disk are discarded, while those already sent stay
    /// in flight.
    pub(crate) fn crash(&mut self, id: NodeId, unsynced: Unsynced, trace: &mut Trace) {
        // Destructors would flush what a real crash loses.
        if let Some((directories, instance)) = self.directory_of(id) {
            let loss = match unsynced {
                Unsynced::Lost => Loss::Everything,
                Unsynced::Kept => Loss::Nothing,
            };
            directories.crash(instance, loss);
        }

        let host = &mut self.hosts[id.index()];
        match unsynced {
            Unsynced::Lost => host.disk.lose_unsynced(),
            Unsynced::Kept => {
                self.hooks.owner.run(|| host.disk.sync());
                host.reported.sync(u64::MAX);
            }
        }

        self.with_context(id, trace, |node, cx| {
            let node = node.take().expect("only running nodes crash");
            cx.owner.run(|| node.crash(unsynced, cx));
        });
        environment::record_crash(id);
        self.discard_volatile(id);
        self.hosts[id.index()].drop_node();

        if !self.adversary.has(id) {
            let kept = Value::Bool(unsynced == Unsynced::Kept);
            let event = Event::new("Crash")
                .with("i", Value::Node(id))
                .with("kept", kept);
            trace.push(self.with_report(event, Trigger::Crash, Some(id)));
        }
    }

    fn discard_volatile(&mut self, id: NodeId) {
        // A crashing node may still emit events, but it cannot write, and only its kernel can send.
        let host = &mut self.hosts[id.index()];
        host.disk.lose_unsynced();
        host.faults.end();
        if self.hooks.has_kernel {
            self.send_messages(id);
        }
        self.sent.clear();
        self.hooks.owner.run(|| self.clock.cancel_all(id));

        if self.movements.is_some() {
            for (to, message) in self.network.waiting(id) {
                self.record(Route { from: id, to }, message, Moved::Unsent);
            }
        }
        self.network.discard_waiting(id);
    }

    /// Passes an input to a node.
    pub(crate) fn handle(
        &mut self,
        trigger: Trigger,
        id: NodeId,
        trace: &mut Trace,
        act: impl FnOnce(&mut N, &mut Context<'_, N>),
    ) {
        self.sync_before_input(id, trace);
        self.call_for(trigger, id, trace, act);
    }

    /// Syncs a node's disk until it is clean, unless the disk is slow.
    pub(crate) fn sync_before_input(&mut self, id: NodeId, trace: &mut Trace) {
        if !self.hosts[id.index()].faults.delays_sync() {
            self.sync_until_clean(id, trace);
        }
    }

    pub(crate) fn sync_until_clean(&mut self, id: NodeId, trace: &mut Trace) {
        for _ in 0..MAX_SYNCS {
            let disk = &self.hosts[id.index()].disk;
            if !disk.is_dirty() {
                break;
            }
            self.sync_up_to(id, disk.writes(), trace);
        }
    }

    /// Syncs a node's disk until this many writes are durable. A slow disk completes the writes of one step
    /// at a time. Each sync releases the messages that were waiting for it.
    pub(crate) fn sync_up_to(&mut self, id: NodeId, writes: u64, trace: &mut Trace) {
        while self.hosts[id.index()].disk.durable_writes() < writes {
            let host = &mut self.hosts[id.index()];
            if !host.disk.is_dirty() {
                // The node has discarded its writes.
                break;
            }
            self.hooks.owner.run(|| host.disk.sync_oldest_step());

            let durable = host.disk.durable_writes();
            host.reported.sync(durable);
            self.network.release(id, durable);

            let first_event = trace.len();
            let mut has_handler = false;
            // A node that answers here has waited for the writes that matter, so its answers are not noted.
            self.take_step(Trigger::Local, id, trace, |node, cx| {
                node.synced(cx);
                has_handler = !cx.lacks_method;
            });
            self.gaps
                .add_sync(has_handler && self.hooks.has_own_handlers);
            for event in &mut trace[first_event..] {
                event.after_sync = true;
            }
        }
    }

    /// Syncs the sender's disk as far as the message needs.
    pub(crate) fn release_message(&mut self, route: Route, depth: usize, trace: &mut Trace) {
        if let Some(writes) = self.network.awaited_writes(route, depth) {
            self.sync_up_to(route.from, writes, trace);
        }
    }

    /// Calls a running node and sends its messages.
    pub(crate) fn call(
        &mut self,
        id: NodeId,
        trace: &mut Trace,
        act: impl FnOnce(&mut N, &mut Context<'_, N>),
    ) {
        self.call_for(Trigger::Local, id, trace, act);
    }

    pub(crate) fn call_for(
        &mut self,
        trigger: Trigger,
        id: NodeId,
        trace: &mut Trace,
        act: impl FnOnce(&mut N, &mut Context<'_, N>),
    ) {
        let first_event = trace.len();
        self.take_step(trigger, id, trace, act);

        let reported = &mut self.hosts[id.index()].reported;
        reported.note_answers(&trace[first_event..]);
    }

    fn take_step(
        &mut self,
        trigger: Trigger,
        id: NodeId,
        trace: &mut Trace,
        act: impl FnOnce(&mut N, &mut Context<'_, N>),
    ) {
        let first_event = trace.len();
        self.with_context(id, trace, |node, cx| {
            let node = node.as_mut().expect("only running nodes are called");
            cx.owner.run(|| act(node, cx));
        });

        self.report_state(id, trigger, has_hints(&trace[first_event..]), trace);
        self.send_messages(id);
    }

    /// Puts the messages that a node sent into the network.
    fn send_messages(&mut self, from: NodeId) {
        let nodes = self.size();
        for (to, message, when) in self.sent.drain(..) {
            let route = Route { from, to };
            if to == from || to.0 >= nodes {
                self.gaps.add_dead_end(route);
            }
            self.has_used_tcp |= (self.hooks.is_tcp)(&message);

            if self.control == Some(Control::NoEquivocation) && self.adversary.has(from) {
                let text = self.hooks.owner.run(|| format!("{message:?}"));
                let is_twin = self.hosts[from.index()].is_twin;
                if self.adversary.statements.contradicts(from, is_twin, text) {
                    continue;
                }
            }

            // On a connection, nothing may overtake a message that is waiting for the disk, or a
            // crash would leave a gap.
            let waits = when == SendWhen::AfterSync
                || N::LINKS == Links::Connections && self.network.has_waiting(route);
            let awaited_writes = waits.then(|| self.hosts[from.index()].disk.writes());

            // The adversary controls the network, so it need not wait for a delivery.
            let witness = if waits || self.adversary.has(from) {
                from
            } else {
                to
            };
            self.hooks
                .owner
                .run(|| self.adversary.see(witness, &message));

            // Describing a message takes time, so fuzz runs record nothing.
            let Some(movements) = &mut self.movements else {
                self.network.send(route, message, awaited_writes);
                continue;
            };

            let content = self.hooks.owner.run(|| N::describe(&message));
            if let Some(message) = self.network.send(route, message, awaited_writes) {
                movements.push(Movement {
                    message,
                    from,
                    to,
                    what: Moved::Sent {
                        content,
                        label: None,
                        waits,
                    },
                });
            }
        }
    }

    /// Records the movement of a message, if recording is enabled.
    pub(crate) fn record(&mut self, Route { from, to }: Route, message: u64, what: Moved) {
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

#[doc(hidden)]
impl<N: Node> System for Cluster<N> {
    fn nodes(&self) -> u8 {
        self.size()
    }

    fn reset(&mut self, trace: &mut Trace) {
        self.start_all(trace);
    }

    fn stop(&mut self) {
        let _environment = self.enter_environment();
        let stored = self.stored();
        if self.hooks.has_own_handlers {
            self.probe_handlers();
        }

        if let Some(directories) = &self.directories {
            directories.freeze();
        }

        // Dropping a message or timer can also run the system's code.
        self.hooks.owner.run(|| {
            for (id, host) in (0..)
                .map(NodeId)
                .zip(&self.hosts)
                .filter(|_| statics::are_isolated())
            {
                host.life.enter();
                self.clock.cancel_all(id);
            }
            self.network.reset();
            self.clock = Clock::new();
            self.adversary.reset();

            for host in &mut self.hosts {
                host.drop_node();
                host.disk = DiskSlot::default();
                host.reported = Reported::default();
                host.faults.end();
                host.is_twin = false;
            }
            self.unsent.clear();
        });

        if let Some(directories) = &self.directories {
            directories.reset();
        }
        self.stored_at_stop = stored;
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        let _scope = Owner::Modelfuzz.enter();
        let _environment = self.enter_environment();

        self.cancel_crashes_beyond_budget();

        let first_event = trace.len();
        let Some(resolved) = self.try_apply(choice, trace) else {
            return Applied::Skipped;
        };
        self.announce_network_change(resolved, trace);
        self.complete_early_crashes(trace);

        if !self.workload.operations().is_empty() {
            record_outcomes(&mut self.workload, &trace[first_event..], &mut self.mistake);
        }
        Applied::Done(resolved)
    }

    fn obligations(&self, profile: &Profile) -> Vec<(Obligation, bool)> {
        // Our own nodes declare the faults that any of their users might meet.
        let faults = if self.hooks.has_own_handlers {
            self.faults
        } else {
            Faults::default()
        };
        let mut obligations = self.gaps.obligations(profile, faults, self.size());
        obligations.extend(self.of_atomic_steps(profile));
        if self.gaps.has_probed_goals {
            obligations.extend(self.gaps.of_goals());
        }
        obligations
    }

    fn setup_error(&self) -> Option<String> {
        environment::error().or_else(|| self.mistake.clone())
    }

    fn pending(&self, links: &mut PendingLinks) {
        let _scope = Owner::Modelfuzz.enter();
        self.network.list_pending(links);

        links.has_transfer = self.has_used_tcp
            && links.iter().any(|link| {
                let (from, to) = (link.from, link.to);
                (self.network.head(Route { from, to })).is_some_and(self.hooks.is_transfer)
            });
    }

    fn check(&mut self) -> Result<(), CheckError> {
        let _environment = self.enter_environment();

        for (id, host) in (0..).map(NodeId).zip(&mut self.hosts) {
            if let Some(node) = host.node.as_mut().filter(|_| !self.adversary.has(id)) {
                host.life.enter();
                self.hooks.owner.run(|| node.check())?;
            }
        }
        self.checks.check_invariants(self)
    }

    fn check_healed(&mut self) -> Result<(), CheckError> {
        let _environment = self.enter_environment();
        self.checks.check_healed(self)
    }

    fn elapsed(&self) -> Duration {
        self.clock.elapsed()
    }

    fn status(&self) -> Status {
        let ids = (0..self.size()).map(NodeId);

        // Foreign nodes always set `HAS_TICKS`, but might never accept a tick.
        let accepts_ticks = ids.clone().any(|id| self.fulfils(id, N::accepts_tick));
        let time = if N::TICKS_FIRE_TIMERS && accepts_ticks {
            Time::Ticks
        } else {
            let mut waiting = self.clock.waiting_nodes();

            // Only a user's handler can make a `timeout` do more than sync.
            if self.hooks.skips_silent_timers {
                let syncing = ids
                    .clone()
                    .filter(|id| self.is_up(*id) && !waiting.contains(id));
                let syncing = syncing.filter(|id| self.hosts[id.index()].disk.is_dirty());
                waiting.extend(Vec::from_iter(syncing));
            }

            // A sync is due at once, so nodes with unsynced writes come first.
            move_to_front(&mut waiting, &|id| self.hosts[id.index()].disk.is_dirty());
            let now = self.clock.elapsed();
            Time::Timers { now, waiting }
        };

        Status {
            down: ids.filter(|id| !self.is_up(*id)).collect(),
            partition: self.network.side(),
            time,
            ..Status::default()
        }
    }

    fn accepts_call(&self, node: NodeId, operation: &str) -> bool {
        self.fulfils(node, |node| node.accepts_call(operation))
    }

    fn preview(&mut self, choice: Choice) -> Vec<Value> {
        let _scope = Owner::Modelfuzz.enter();
        let _environment = self.enter_environment();
        self.preview_fault(choice).unwrap_or_default()
    }

    fn report_calls(&mut self, operations: &[&'static str]) {
        self.reported_calls = operations.to_vec();
    }

    fn keep_past_messages(&mut self, on: bool) {
        self.keeps_past_messages = on && N::LINKS == Links::Unordered;
    }

    fn has_used_tcp(&self) -> bool {
        self.has_used_tcp
    }

    fn watch_messages(&mut self, on: bool) {
        self.movements = on.then(Vec::new);
    }

    fn controllable(&mut self) -> Option<&mut dyn Controllable> {
        Some(self)
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        match &mut self.movements {
            Some(movements) => std::mem::take(movements),
            None => Vec::new(),
        }
    }
}

impl<N: Node> Cluster<N> {
    /// Applies a choice. Returns the choice with its operands resolved, or `None` if it was not
    /// possible.
    fn try_apply(&mut self, choice: Choice, trace: &mut Trace) -> Option<Choice> {
        match choice.clamped() {
            Choice::Deliver { link, count } => self.deliver(link, count, trace),
            Choice::Exchange { link, turns } => self.exchange(link, turns, trace),
            Choice::Reorder { link, depth } => self.reorder(link, depth, trace),
            Choice::Drop { link, count } => self.drop_messages(link, count, trace),
            Choice::Duplicate { link } => self.duplicate(link, trace),
            Choice::Redeliver { link, age } => self.redeliver(link, age, trace),
            Choice::Timeout { node } => self.time_out(node, trace),
            // Only servers support zero-length ticks.
            Choice::Tick { node, count } => self.tick(node, count.max(1), trace),
            Choice::Call { node, call } => self.call_operation(node, call, trace),
            Choice::Crash { node, unsynced } => self.crash_one(node, unsynced, trace),
            Choice::Restart { node } => self.restart(node, trace),
            Choice::Partition { side } => self.partition(side),
            Choice::Heal => self.heal(),
            Choice::Fault(fault) => self.cause(fault, trace),
            Choice::Configure(_) => None,
        }
    }

    pub(crate) fn crash_one(
        &mut self,
        node: NodeRef,
        unsynced: Unsynced,
        trace: &mut Trace,
    ) -> Option<Choice> {
        let id = node.resolve(self.size(), |id| self.is_up(id) && self.may_crash(id))?;
        self.crash(id, unsynced, trace);

        Some(Choice::Crash {
            node: NodeRef::to(id),
            unsynced,
        })
    }

    fn restart(&mut self, node: NodeRef, trace: &mut Trace) -> Option<Choice> {
        let id = node.resolve(self.size(), |id| !self.is_up(id))?;
        for peer in self.running_ids() {
            let peer_restarts = self.hooks.peer_restarts;
            self.call(peer, trace, |node, cx| peer_restarts(node, id, cx));
        }

        if N::LINKS == Links::Connections {
            self.restart_connected(id, trace);
        } else {
            self.start_again(id, trace);
        }

        Some(Choice::Restart {
            node: NodeRef::to(id),
        })
    }

    fn partition(&mut self, side: NodeSet) -> Option<Choice> {
        let side = side.resolve(self.size())?;
        self.network
            .partition(side)
            .then_some(Choice::Partition { side })
    }

    /// Returns whether a node is running and satisfies the condition.
    pub(crate) fn fulfils(&self, id: NodeId, condition: impl Fn(&N) -> bool) -> bool {
        let _environment = self.enter_environment();
        self.hooks
            .owner
            .run(|| self.running_node(id).is_some_and(condition))
    }

    /// Resolves an operand to a running node that satisfies the condition.
    pub(crate) fn pick_node(
        &self,
        named: NodeRef,
        condition: impl Fn(&N) -> bool,
    ) -> Option<NodeId> {
        named.resolve(self.size(), |id| self.fulfils(id, &condition))
    }
}
