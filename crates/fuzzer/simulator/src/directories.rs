//! The nodes' directories, and the crashes that only files can suffer.
//!
//! ```text
//! tear n1 3             n1 loses power, and its disk keeps the third possible part of what was not synced
//! crash-at n1 2 tear    that happens at the start of n1's second sync from now
//! crash-at n1 1 keep    only the process dies there, so its next life reads data that is not durable
//! ```
//!
//! A handler cannot be stopped half-way. After a `crash-at`, it therefore runs on with a frozen disk, its outputs are
//! discarded, and the node crashes at the end of the choice.

use std::path::PathBuf;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::{Need, Obligation};
use modelfuzz_core::schedule::fault::{Fault, FaultKind, Number, Role};
use modelfuzz_core::schedule::{Choice, ChoiceKind, NodeRef, Rng, Unsynced};
use modelfuzz_core::trace::Trace;
use modelfuzz_core::{Profile, environment};

use super::cluster::Cluster;
use super::node::{Context, Node};

/// The rows of the fault table.
pub(crate) const ROWS: [FaultKind; 2] = [
    FaultKind {
        number: Number::Count,
        role: Role::Crash {
            weight: Role::ORDINARY_WEIGHT / 4,
            is_delayed: false,
            counts_as: &[Unsynced::Lost],
        },
        ..FaultKind::new("tear")
    },
    FaultKind {
        number: Number::Count,
        variants: &["lose", "tear", "keep"],
        role: Role::Crash {
            weight: Role::ORDINARY_WEIGHT / 2,
            is_delayed: true,
            counts_as: &[Unsynced::Lost, Unsynced::Lost, Unsynced::Kept],
        },
        draw: draw_crash_at,
        ..FaultKind::new("crash-at")
    },
];

/// The directories of a cluster's nodes. The `modelfuzz` crate implements them, because that takes interposition.
pub trait Directories {
    /// Stops tracking changes, because the execution has ended.
    fn freeze(&self);

    /// Removes all directories. The calling thread runs the next execution.
    fn reset(&self);

    /// Returns a node's directory, which is created on first use.
    fn path(&self, instance: Instance) -> PathBuf;

    /// Returns whether a node has asked for its directory.
    fn exists(&self, instance: Instance) -> bool;

    /// Returns whether any node has asked for its directory, in any execution.
    fn were_used(&self) -> bool;

    /// Makes the node crash at the start of a sync, counting from 1. Returns whether there was an earlier plan.
    fn plan_crash(&self, instance: Instance, plan: Option<(u8, Loss)>) -> bool;

    /// Returns how the directory has crashed, if it has. Further changes will then be undone.
    fn loss(&self, instance: Instance) -> Option<Loss>;

    /// Freezes the directory, unless it is frozen already.
    fn crash(&self, instance: Instance, loss: Loss);

    /// Makes the next restart find the directory empty.
    fn wipe(&self, instance: Instance);

    /// Restores what has survived the crash.
    fn restart(&self, instance: Instance);
}

/// The owner of a directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Instance {
    /// The node.
    pub node: NodeId,
    /// Whether this is the second instance of a faulty node.
    pub is_twin: bool,
}

/// What a crash does to the changes that were not synced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// Only the process has died.
    Nothing,
    /// All of them are lost.
    Everything,
    /// Some are lost. The number selects which.
    Torn(u8),
}

impl Loss {
    fn unsynced(self) -> Unsynced {
        match self {
            Loss::Nothing => Unsynced::Kept,
            Loss::Everything | Loss::Torn(_) => Unsynced::Lost,
        }
    }
}

/// Most steps sync only once or twice, and most syncs serve a call.
fn draw_crash_at(mut fault: Fault, rng: &mut Rng) -> Vec<Choice> {
    fault.number = rng.within(1, fault.number.unsigned_abs().into()) as i16;

    let mut choices = vec![Choice::Fault(fault)];
    if rng.percent(70) {
        choices.push(Choice::calls(fault.node, 1));
    }
    choices
}

impl<N: Node> Context<'_, N> {
    /// Returns this node's directory, which is empty at the start of an execution and survives restarts. A power failure
    /// discards or tears whatever was not synced in it.
    ///
    /// Enable this with `Simulation::directories`, or the run will stop without a verdict.
    pub fn directory(&mut self) -> PathBuf {
        let Some(directories) = self.directories else {
            environment::report_error(
                "a node asks for its directory, but has none",
                "help: call `.directories()` on the simulation",
            );
            return "/dev/null/unavailable".into();
        };
        directories.path(Instance {
            node: self.id,
            is_twin: self.is_twin,
        })
    }
}

impl<N: Node> Cluster<N> {
    /// Gives the nodes directories. If their steps `are_atomic`, no node crashes during one.
    #[must_use]
    #[doc(hidden)]
    pub fn with_directories(
        mut self,
        directories: Box<dyn Directories>,
        are_atomic: bool,
    ) -> Cluster<N> {
        self.directories = Some(directories);
        self.has_atomic_steps = are_atomic;
        self
    }

    /// Returns the cluster's directories if a node has one, with its key.
    pub(crate) fn directory_of(&self, node: NodeId) -> Option<(&dyn Directories, Instance)> {
        let directories = self.directories.as_deref()?;
        let is_twin = self.hosts[node.index()].is_twin;

        let instance = Instance { node, is_twin };
        directories
            .exists(instance)
            .then_some((directories, instance))
    }

    /// Returns how a running node's directory has crashed, if it has. None of the node's outputs count any more.
    pub(crate) fn early_crash(&self, id: NodeId) -> Option<Loss> {
        let (directories, instance) = self.directory_of(id).filter(|_| self.is_up(id))?;
        directories.loss(instance)
    }

    /// Applies one of the [`ROWS`]. Where it does not apply, it is an ordinary crash.
    pub(crate) fn crash_directory(
        &mut self,
        row: u8,
        fault: Fault,
        trace: &mut Trace,
    ) -> Option<Choice> {
        let count = u8::try_from(fault.number).ok();
        let count = count.filter(|count| (1..=Choice::MAX_COUNT).contains(count))?;
        let plan = match (row, fault.variant) {
            (0, 0) => None,
            (1, 0) => Some((count, Loss::Everything)),
            // The number of unsynced changes varies the result further.
            (1, 1) => Some((count, Loss::Torn(count))),
            (1, 2) => Some((count, Loss::Nothing)),
            _ => return None,
        };

        // A plan for a node that is down interrupts its recovery.
        let can_plan =
            |id| plan.is_some() && !self.has_atomic_steps && self.directory_of(id).is_some();
        let can_crash = |id| (self.is_up(id) || can_plan(id)) && self.may_crash(id);
        let id = fault.node.resolve(self.size(), can_crash)?;
        let node = NodeRef::to(id);

        match self.directory_of(id) {
            Some((directories, instance)) if can_plan(id) => {
                // Two plans could take effect in one choice.
                if self.faults.budget.is_some() {
                    self.cancel_planned_crashes();
                }
                directories.plan_crash(instance, plan);
            }
            Some((directories, instance)) if plan.is_none() => {
                directories.crash(instance, Loss::Torn(count));
                self.crash(id, Unsynced::Lost, trace);
                self.announce_network(trace);
            }
            _ => {
                let unsynced = plan.map_or(Unsynced::Lost, |(_, loss)| loss.unsynced());
                return self.crash_one(node, unsynced, trace);
            }
        }

        Some(Choice::Fault(Fault {
            node,
            bytes: Default::default(),
            ..fault
        }))
    }

    /// Crashes the nodes whose directories have crashed during a choice.
    pub(crate) fn complete_early_crashes(&mut self, trace: &mut Trace) {
        if !self.directories.as_ref().is_some_and(|it| it.were_used()) {
            return;
        }

        // A peer that learns of a loss may sync, and crash too.
        while let Some((id, loss)) = (0..self.size())
            .map(NodeId)
            .find_map(|id| Some((id, self.early_crash(id)?)))
        {
            self.crash(id, loss.unsynced(), trace);
            self.announce_network(trace);

            // The sender has forgotten a connection that it has closed, so nothing else would ever break that.
            for (to, message) in std::mem::take(&mut self.unsent) {
                if self.is_up(to) {
                    let lost = self.hooks.lost;
                    self.call(to, trace, |node, cx| lost(node, &message, cx));
                }
            }
        }
    }

    /// Tells the user if files are tested without `crash-at`.
    pub(crate) fn of_atomic_steps(&self, profile: &Profile) -> Option<(Obligation, bool)> {
        let crashes = !profile.not_drawn().contains(&ChoiceKind::Crash);
        let has_files = self.directories.as_ref().is_some_and(|it| it.were_used());

        (self.has_atomic_steps && crashes && has_files).then(|| {
            let (claim, help) = (
                "a node crashes during a sync",
                "add a test with only an API spec or invariants",
            );
            let obstacle = format!("a spec or an oracle needs the events of whole steps; {help}");
            let obligation = Obligation::new("crash-at", Need::Optional, claim, help);
            (obligation.blocked_if(true, &obstacle), false)
        })
    }

    /// Cancels all planned crashes, and returns whether there were any.
    pub(crate) fn cancel_planned_crashes(&self) -> bool {
        let all = (0..self.size()).filter_map(|id| self.directory_of(NodeId(id)));
        let cancelled =
            all.filter(|(directories, instance)| directories.plan_crash(*instance, None));
        cancelled.count() > 0
    }
}
