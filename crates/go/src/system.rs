//! A cluster of Go programs as a system that executes choices.

use std::rc::Rc;

use modelfuzz_adapter::cluster::{Applied, Cluster, Movement, Pending, Snapshot, System};
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::{Choice, LinkRef, NodeRef};
use modelfuzz_adapter::trace::Trace;
use modelfuzz_adapter::{CheckError, TargetError};

use crate::machines::{Crashes, Machines};
use crate::node::GoNode;

/// The maximum number of deliveries in a tick. It stops servers that answer each other for ever.
const MAX_DELIVERIES: usize = 1000;

/// The minimum number of choices with an effect before a snapshot. Repeating fewer choices costs
/// about as much as saving the memory.
const MIN_CHOICES: usize = 5;

/// A cluster of Go programs, with its snapshot.
pub(crate) struct GoSystem {
    cluster: Cluster<GoNode>,
    machines: Rc<Machines>,
    /// Whether the nodes are whole servers. They exchange many messages for each request, so a tick
    /// lets all of them work together.
    are_servers: bool,
    /// The number of choices with an effect since the last reset.
    choices: usize,
    saved: Option<Saved>,
}

/// The state of a [`GoSystem`] at a snapshot.
struct Saved {
    cluster: Snapshot<GoNode>,
    crashes: Vec<Crashes>,
    choices: usize,
}

impl GoSystem {
    /// Creates a cluster of running nodes. Fails if [`Cluster::new`] fails.
    pub(crate) fn new(
        nodes: u8,
        machines: Machines,
        are_servers: bool,
    ) -> Result<GoSystem, TargetError> {
        let machines = Rc::new(machines);
        Ok(GoSystem {
            cluster: Cluster::new(nodes, Rc::clone(&machines))?,
            machines,
            are_servers,
            choices: 0,
            saved: None,
        })
    }

    /// Lets servers work without failures: all messages arrive, and then time passes on each
    /// running node. Partitions stay.
    fn tick_servers(&mut self, count: u8, trace: &mut Trace) -> Applied {
        let running: Vec<NodeId> = (0..self.nodes())
            .map(NodeId)
            .filter(|node| self.cluster.node(*node).is_some())
            .collect();
        let Some(first) = running.first().copied() else {
            return Applied::Skipped;
        };

        for _ in 0..count {
            self.deliver_all(trace);
            for node in &running {
                let node = NodeRef::to(*node);
                self.cluster.apply(Choice::Tick { node, count: 1 }, trace);
            }
        }
        self.deliver_all(trace);

        // The tick applies to all running nodes, so the choice can name any of them.
        Applied::Done(Choice::Tick {
            node: NodeRef::to(first),
            count,
        })
    }

    /// Delivers all messages, and those that the servers send meanwhile.
    fn deliver_all(&mut self, trace: &mut Trace) {
        for _ in 0..MAX_DELIVERIES {
            let Some(Pending { from, to, .. }) = self.cluster.pending().into_iter().next() else {
                break;
            };
            let link = LinkRef::between(from, to);
            self.cluster
                .apply(Choice::Deliver { link, count: 1 }, trace);
        }
    }
}

impl System for GoSystem {
    fn nodes(&self) -> u8 {
        self.cluster.nodes()
    }

    fn reset(&mut self, trace: &mut Trace) {
        self.choices = 0;
        self.saved = None;
        self.cluster.reset(trace);
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        let applied = match choice.clamped() {
            Choice::Tick { count, .. } if self.are_servers => self.tick_servers(count, trace),
            _ => self.cluster.apply(choice, trace),
        };

        if applied != Applied::Skipped {
            self.choices += 1;
        }
        applied
    }

    fn save_snapshot(&mut self) -> bool {
        self.saved = None;
        if self.choices < MIN_CHOICES {
            return false;
        }

        self.saved = Some(Saved {
            cluster: self.cluster.save(),
            crashes: self.machines.crashes(),
            choices: self.choices,
        });
        true
    }

    fn restore_snapshot(&mut self) {
        let saved = self.saved.as_ref().expect("a snapshot was saved");

        // The order matters, because each node that the cluster drops counts as a crash.
        self.cluster.restore(&saved.cluster);
        self.machines.set_crashes(&saved.crashes);
        self.choices = saved.choices;
    }

    fn check(&mut self) -> Result<(), CheckError> {
        self.cluster.check()
    }

    fn pending(&self) -> Vec<Pending> {
        self.cluster.pending()
    }

    fn watch_messages(&mut self, on: bool) {
        self.cluster.watch_messages(on);
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        self.cluster.take_movements()
    }
}
