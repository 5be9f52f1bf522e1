//! The evidence that each enabled fault has happened, and that each node has come back after a crash.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::Need::{Eventually, Impossible, Optional};
use modelfuzz_core::obligation::Obligation;
use modelfuzz_core::schedule::fault::{Fault, FaultTable, Number, Role};
use modelfuzz_core::schedule::{Choice, ChoiceKind, NodeRef, Unsynced};
use modelfuzz_core::system::{Control, Status};
use modelfuzz_core::{Consistency, Profile, Runtime};

use crate::execution::Execution;
use crate::verdict::obligations::{MINORITY, crash, fault};

/// Something that a setup enables or promises, and that a schedule can bring about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// A node crashes and starts again.
    Crash(NodeId),
    /// A choice of this kind has an effect.
    Fault(ChoiceKind),
    /// A schedule ends during an outage of a minority.
    Minority,
}

impl Cause {
    /// Lists the causes that a search of this system draws.
    pub fn all(execution: &Execution) -> Vec<Cause> {
        let (profile, faults) = (execution.profile(), execution.text_format().faults);
        let mut all = Vec::new();

        if crashes(profile) {
            let spare = execution.system().status().new_nodes;
            let nodes = (0..execution.nodes()).map(NodeId);
            all.extend(nodes.filter(|id| !spare.contains(id)).map(Cause::Crash));
        }

        let not_drawn = profile.not_drawn();
        for kind in faults.all_kinds().filter(|it| !not_drawn.contains(it)) {
            let is_fault = match kind {
                ChoiceKind::Drop
                | ChoiceKind::Duplicate
                | ChoiceKind::Reorder
                | ChoiceKind::Partition => execution.nodes() > 1,
                ChoiceKind::Fault(position) => {
                    let row = faults.0[usize::from(position)];
                    let needs_link = row.number == Number::Receiver;

                    // For a library's node without files, these are ordinary crashes.
                    let needs_files = matches!(row.role, Role::Crash { .. })
                        && execution.runtime != Runtime::Processes;
                    is_drawn(position, faults, profile)
                        && !needs_files
                        && !Control::is_name(&fault(row.word))
                        && (!needs_link || execution.nodes() > 1)
                }
                _ => false,
            };
            all.extend(is_fault.then_some(Cause::Fault(kind)));
        }

        // Fewer nodes have no minority.
        if profile.liveness.tolerates_minority && execution.nodes() > 2 {
            all.push(Cause::Minority);
        }
        all
    }

    pub fn obligation(self, execution: &Execution) -> Obligation {
        match self {
            Cause::Crash(node) => Obligation::new(
                crash(node),
                Eventually,
                "the node crashes and comes back",
                "check that the node starts again after a crash, or disable crashes",
            ),
            Cause::Fault(kind) => {
                // Only the traffic decides whether a message can be lost, copied or overtaken.
                let is_certain = matches!(kind, ChoiceKind::Partition | ChoiceKind::Fault(_));
                Obligation::new(
                    fault(execution.text_format().faults.word(kind)),
                    if is_certain { Eventually } else { Optional },
                    "the fault has an effect",
                    "check that the fault applies to this system, or disable it",
                )
            }
            Cause::Minority => of_minority(execution),
        }
    }
}

fn of_minority(execution: &Execution) -> Obligation {
    let profile = execution.profile();
    let claim = "the other nodes make progress while a minority is away";
    let help =
        "list a stable call and enable crashes or partitions, or remove `tolerates_minority`";
    let mut obligation = Obligation::new(MINORITY, Eventually, claim, help);

    // The user has turned the checks off for this run.
    if execution.lacks_liveness_oracle() {
        obligation.need = Optional;
    }
    let has_outages = crashes(profile) || !profile.not_drawn().contains(&ChoiceKind::Partition);
    obligation = obligation
        .blocked_if(!has_outages, "no enabled fault takes a node away")
        .blocked_if(
            !execution.has_goal_in_outage(),
            "no stable call or property must hold while a minority is away",
        );

    if obligation.obstacle.is_some() && obligation.need != Optional {
        obligation.need = Impossible;
    }
    obligation
}

/// Returns whether a library's results must survive a crash of all nodes. If they do so without a disk, the data lives
/// outside the simulation.
pub(super) fn needs_disks(execution: &Execution) -> bool {
    let profile = execution.profile();
    let is_linearizable =
        (profile.api.iter()).any(|it| it.consistency == Consistency::Linearizable);
    let restricts_results = (execution.calls.iter()).any(|it| it.monitor.restricts_results());
    is_linearizable && restricts_results && !profile.has_fault_budget
}

/// Returns whether schedulers draw some kind of crash.
pub(crate) fn crashes(profile: &Profile) -> bool {
    let (node, unsynced) = (NodeRef(0), Unsynced::Lost);
    let crash = profile.disabled.replace(Choice::Crash { node, unsynced });
    crash.is_some() && !profile.unused.contains(&ChoiceKind::Crash)
}

/// Returns whether schedulers draw some variant of an enabled row of the table.
fn is_drawn(kind: u8, faults: FaultTable, profile: &Profile) -> bool {
    let is_in_place = match faults.0[usize::from(kind)].role {
        Role::Additional => true,
        Role::Crash { .. } | Role::Restart { .. } => crashes(profile),
        Role::WaitForLine | Role::Harmless => false,
    };

    // One of these numbers is valid for each row.
    let examples = [0, 1].map(|number| Fault {
        kind,
        node: NodeRef(0),
        number,
        variant: 0,
        bytes: [0; Fault::BYTES],
    });
    let mut valid = examples
        .into_iter()
        .filter(|it| faults.row_of(*it).is_some());
    is_in_place && valid.any(|it| profile.disabled.replace(Choice::Fault(it)).is_some())
}

/// The faults of one execution.
#[derive(Debug, Default)]
pub(super) struct Happened {
    pub kinds: Vec<ChoiceKind>,
    /// A bit for each node that has crashed, that has restarted, and whose cluster has run since that restart.
    crashed: u64,
    restarted: u64,
    has_run: u64,
}

impl Happened {
    /// Adds a choice that has had an effect.
    pub fn add(&mut self, choice: Choice, faults: FaultTable) {
        let bit = |node: NodeRef| 1_u64.unbounded_shl(node.0.into());
        match choice {
            Choice::Crash { node, .. } => self.crashed |= bit(node),
            Choice::Restart { node } => self.restarted |= bit(node),
            Choice::Tick { count: 1.., .. } => self.has_run |= self.restarted,
            Choice::Fault(fault)
                if matches!(faults.role_of(choice), Some(Role::Restart { .. })) =>
            {
                self.restarted |= bit(fault.node);
            }
            _ => {}
        }

        if !self.kinds.contains(&choice.kind()) {
            self.kinds.push(choice.kind());
        }
    }

    /// Lists the nodes that have come back after a crash, or have only crashed if restarts are disabled.
    pub fn recovered_nodes(&self, execution: &Execution) -> impl Iterator<Item = NodeId> + use<> {
        let mut nodes = self.restarted;
        if (execution.profile().disabled.kinds).contains(&ChoiceKind::Restart) {
            nodes |= self.crashed;
        } else if execution.runtime == Runtime::Processes && nodes != 0 {
            // A server needs time to start, and may then exit or never listen.
            let Status { down, closed, .. } = execution.system().status();
            nodes &= self.has_run;
            for node in down.into_iter().chain(closed) {
                nodes &= !(1 << node.0);
            }
        }

        let all = (0..execution.nodes()).map(NodeId);
        all.filter(move |node| nodes & 1 << node.0 != 0)
    }
}
