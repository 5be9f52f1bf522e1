//! Applies the choices of a schedule to the cluster.

use modelfuzz_core::node::{NodeId, NodeSet};
use modelfuzz_core::schedule::{Call, Choice, LinkRef, NodeRef, Unsynced};
use modelfuzz_core::system::System;
use modelfuzz_core::trace::{Event, Trace, Value};

use super::Servers;
use crate::cluster::faults::{Crash, Faults};

/// Each method applies a choice. It returns the resolved choice, or `None` if there is no effect.
impl Servers {
    pub(super) fn act(&mut self, choice: Choice, trace: &mut Trace) -> Option<Choice> {
        match choice {
            Choice::Deliver { link, count } => self.deliver(link, count, trace),
            Choice::Reorder { link, depth } => self.reorder(link, depth),
            Choice::Drop { link, .. } => self.drop_next(link, trace),
            // TCP delivers no data twice.
            Choice::Duplicate { .. } | Choice::Redeliver { .. } | Choice::Exchange { .. } => None,
            Choice::Timeout { node } => self.time_out(node, trace),
            Choice::INSTANT => self.deliver_all(trace),
            Choice::Tick { node, count } => self.tick(node, count, trace),
            Choice::Call { node, call } => self.call(node, call, trace),
            Choice::Partition { side } => self.partition(side),
            Choice::Heal => self.cluster.heal(trace).then_some(Choice::Heal),
            // The cluster was bootstrapped with these settings.
            Choice::Configure(_) => None,
            Choice::Crash { node, unsynced } => {
                let crash = if unsynced == Unsynced::Lost {
                    Crash::Lose
                } else {
                    Crash::Keep
                };
                Some(Choice::Crash {
                    node: self.crash(node, crash, trace)?,
                    unsynced,
                })
            }
            Choice::Restart { node } => Some(Choice::Restart {
                node: self.restart(node, false, trace)?,
            }),
            Choice::Fault(fault) => self.cause(fault, trace).map(Choice::Fault),
        }
    }

    pub(super) fn faults(&mut self, id: NodeId) -> &mut Faults {
        &mut self.cluster.nodes[id.index()].faults
    }

    /// Converts a tick count to nanoseconds.
    pub(super) fn ticks(&self, count: u8) -> i64 {
        i64::from(count) * self.file.time.per_tick.nanoseconds()
    }

    /// Selects a link that can deliver and for which `possible` returns true.
    fn pick_link(
        &self,
        link: LinkRef,
        possible: impl Fn(NodeId, NodeId) -> bool,
    ) -> Option<(NodeId, NodeId)> {
        link.resolve(self.nodes(), |from, to| {
            self.cluster.network.has_packets(from, to) && possible(from, to)
        })
    }

    pub(super) fn pick_node(
        &self,
        node: NodeRef,
        possible: impl Fn(NodeId) -> bool,
    ) -> Option<NodeId> {
        node.resolve(self.nodes(), possible)
    }

    fn deliver(&mut self, link: LinkRef, count: u8, trace: &mut Trace) -> Option<Choice> {
        let (from, to) = self.pick_link(link, |_, _| true)?;

        let mut delivered = 0;
        while delivered < count && self.cluster.network.has_packets(from, to) {
            self.cluster.deliver(from, to, trace);
            delivered += 1;
        }

        Some(Choice::Deliver {
            link: LinkRef::between(from, to),
            count: delivered,
        })
    }

    fn deliver_all(&mut self, trace: &mut Trace) -> Option<Choice> {
        self.pick_link(LinkRef::ANY, |_, _| true)?;
        self.cluster.operate(0, trace);
        Some(Choice::INSTANT)
    }

    /// Lets another connection or datagram between the same nodes deliver next.
    fn reorder(&mut self, link: LinkRef, depth: u8) -> Option<Choice> {
        let network = &self.cluster.network;
        let connections = |from, to| network.busy_connections(from, to);
        let (from, to) = self.pick_link(link, |from, to| connections(from, to) > 1)?;

        // A depth that is too large wraps around, and never selects the first connection.
        let behind = connections(from, to) - 1;
        let depth = usize::from(depth.saturating_sub(1)) % behind + 1;
        self.cluster.network.prefer(from, to, depth);

        Some(Choice::Reorder {
            link: LinkRef::between(from, to),
            depth: u8::try_from(depth).expect("the depth has not grown"),
        })
    }

    fn drop_next(&mut self, link: LinkRef, trace: &mut Trace) -> Option<Choice> {
        let (from, to) = self.pick_link(link, |_, _| true)?;
        self.cluster.drop_next(from, to, trace);

        Some(Choice::Drop {
            link: LinkRef::between(from, to),
            count: 1,
        })
    }

    /// Suspends one node for long enough that its timers expire.
    fn time_out(&mut self, node: NodeRef, trace: &mut Trace) -> Option<Choice> {
        let id = self.pick_node(node, |id| self.cluster.is_up(id))?;

        // Without a user-supplied spec, this event provides coverage.
        if !self.cluster.output.has_events() {
            trace.push(Event::new("Timeout").with("i", Value::Node(id)));
        }
        let duration = self.file.time.per_timeout.nanoseconds();
        self.cluster.suspend(id, duration, trace);

        Some(Choice::Timeout {
            node: NodeRef::to(id),
        })
    }

    /// Runs the whole cluster for a while without new faults.
    fn tick(&mut self, node: NodeRef, count: u8, trace: &mut Trace) -> Option<Choice> {
        // The node does not matter, but a tick is skipped if there is nothing to run.
        let has_workload = self.cluster.has_running_workload();
        let id = self.pick_node(node, |id| has_workload || self.cluster.is_up(id))?;
        self.cluster.operate(self.ticks(count), trace);

        Some(Choice::Tick {
            node: NodeRef::to(id),
            count,
        })
    }

    /// Returns whether schedules can call a node now.
    pub(super) fn gets_calls(&self, id: NodeId) -> bool {
        let is_reachable = if self.file.has_only_tests() {
            self.cluster.is_up(id)
        } else {
            self.cluster.accepts_clients(id)
        };
        is_reachable && self.called_nodes.contains(&id)
    }

    fn call(&mut self, node: NodeRef, call: Call, trace: &mut Trace) -> Option<Choice> {
        let id = self.pick_node(node, |id| self.gets_calls(id))?;

        let prepared = self.save_disks_if_due();
        if let Err(error) = prepared.and_then(|()| self.look_for_effect(id, call)) {
            self.setup_errors.add_lost_control(error);
        }

        let clients = &mut self.cluster.clients;
        let mut done = clients.call(id, Call { count: 1, ..call }, trace)?;
        while done.count < call.count && clients.call(id, done, trace).is_some() {
            done.count += 1;
        }

        Some(Choice::Call {
            node: NodeRef::to(id),
            call: done,
        })
    }

    pub(super) fn crash(
        &mut self,
        node: NodeRef,
        crash: Crash,
        trace: &mut Trace,
    ) -> Option<NodeRef> {
        let id = self.pick_node(node, |id| self.cluster.is_up(id))?;
        self.cluster.crash(id, crash, trace);
        Some(NodeRef::to(id))
    }

    /// Restarts a crashed node. After an upgrade, later restarts keep using the new command.
    pub(super) fn restart(
        &mut self,
        node: NodeRef,
        upgrades: bool,
        trace: &mut Trace,
    ) -> Option<NodeRef> {
        let has_program = |id| !upgrades || self.cluster.machine(id).role.server.has_upgrade();
        let id = self.pick_node(node, |id| self.cluster.is_down(id) && has_program(id))?;
        self.cluster.nodes[id.index()].is_upgraded |= upgrades;
        self.start_node(id, trace);
        Some(NodeRef::to(id))
    }

    pub(super) fn start_node(&mut self, id: NodeId, trace: &mut Trace) {
        // In the trace, the restart must come before the events of the new process.
        trace.push(Event::new("Restart").with("i", Value::Node(id)));

        if let Err(error) = self.lose_data_if_due() {
            return self.setup_errors.add_lost_control(error);
        }

        // In the restart check, an outdated clock reading could hide a difference or cause one.
        let is_cold = self.cluster.machine(id).role.server.cold_restart || self.reference.is_some();
        if let Err(error) = self
            .cluster
            .restart(id, &mut self.start.restarts, is_cold, trace)
        {
            self.setup_errors.add_lost_control(error);
        }
    }

    fn partition(&mut self, side: NodeSet) -> Option<Choice> {
        let side = side.resolve(self.nodes())?;
        if self.cluster.network.partition == Some(side) {
            return None;
        }

        self.cluster.network.partition = Some(side);
        Some(Choice::Partition { side })
    }
}
