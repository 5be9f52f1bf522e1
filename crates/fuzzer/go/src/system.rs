//! A cluster of Go programs as a system that executes choices.

use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::Obligation;
use modelfuzz_core::operation::Operations;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::system::{Applied, Controllable, Movement, PendingLinks, Status, System};
use modelfuzz_core::trace::Trace;
use modelfuzz_core::{CheckError, Profile, TargetError};
use modelfuzz_simulator::{Cluster, Faults, Snapshot};

use crate::machines::{Crashes, Machines};
use crate::node::GoNode;

/// The minimum number of effective choices before a snapshot is taken. Replaying fewer costs about
/// as much as saving the memory.
const MIN_CHOICES: usize = 5;

/// A cluster of Go programs, with its snapshot.
pub(crate) struct GoSystem {
    cluster: Cluster<GoNode>,
    machines: Rc<Machines>,
    /// The number of effective choices since the last reset.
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
        operations: Operations,
        faults: Faults,
    ) -> Result<GoSystem, TargetError> {
        let machines = Rc::new(machines);
        let shared = Rc::clone(&machines);
        let mut cluster = Cluster::new(
            nodes,
            Rc::new(move |cx| GoNode::start(&shared, cx)),
            GoNode::hooks(),
        )?;
        cluster.reset(&mut Trace::new());

        Ok(GoSystem {
            cluster: cluster.with_operations(operations).with_faults(faults),
            machines,
            choices: 0,
            saved: None,
        })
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
        let applied = self.cluster.apply(choice, trace);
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

    fn obligations(&self, profile: &Profile) -> Vec<(Obligation, bool)> {
        self.cluster.obligations(profile)
    }

    fn setup_error(&self) -> Option<String> {
        let of_program = self.cluster.running().find_map(GoNode::mistake);
        of_program.or_else(|| self.cluster.setup_error())
    }

    fn check(&mut self) -> Result<(), CheckError> {
        self.cluster.check()
    }

    fn status(&self) -> Status {
        self.cluster.status()
    }

    fn accepts_call(&self, node: NodeId, operation: &str) -> bool {
        self.cluster.accepts_call(node, operation)
    }

    fn pending(&self, links: &mut PendingLinks) {
        self.cluster.pending(links);
    }

    fn report_calls(&mut self, operations: &[&'static str]) {
        self.cluster.report_calls(operations);
    }

    fn keep_past_messages(&mut self, on: bool) {
        self.cluster.keep_past_messages(on);
    }

    fn watch_messages(&mut self, on: bool) {
        self.cluster.watch_messages(on);
    }

    fn controllable(&mut self) -> Option<&mut dyn Controllable> {
        self.cluster.controllable()
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        self.cluster.take_movements()
    }
}
