//! Guesses what nodes should report to match a spec's state, and which faults the spec allows.
//!
//! The guesses only become code that the user can edit. No check relies on them.

mod code;
mod network;
#[cfg(test)]
mod tests;
mod types;
mod walks;

use modelfuzz_bridge::NULLS;
use modelfuzz_conformance::{outbox_variables, relevant_variables};
use modelfuzz_core::interned::permanent;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{FaultAction, Matching};
use modelfuzz_spec::{Disjunct, DisjunctOptions, Spec};
use modelfuzz_tla::State;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::fast::bit;
use modelfuzz_tla::value::Value;

use network::{Network, named_variables};
use types::{SpecialValues, Type, keys};
use walks::Step;

/// How a variable relates to the nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    /// Every correct node has an entry.
    PerNode,
    /// Only some nodes have an entry.
    SomeNodes,
    /// The variable is not indexed by node.
    Global,
    Messages,
    /// The variable holds messages until an action sends them.
    Outbox,
    /// PlusCal's `pc`.
    ProgramCounter,
    /// The variable collects old values for a proof.
    History,
    /// A node's step changes another node's entry, such as a count of messages in transit.
    Channel,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Variable {
    name: String,
    role: Role,
    /// The type of one node's entry, or of the whole variable if it has no such entries.
    values: Type,
}

/// The guesses for a target whose nodes report their state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateOutline {
    variables: Vec<Variable>,
    network: Option<Network>,
    /// The actions that seem to model faults.
    faults: Vec<(FaultAction, String)>,
    /// A phrase for each action that uses more than its node can know.
    remote_reads: Vec<String>,
    has_liveness: bool,
    /// The positions of the nodes that the spec lets be Byzantine.
    faulty: Vec<usize>,
}

/// Common names for the set of Byzantine nodes.
const FAULTY_SETS: [&str; 4] = ["Faulty", "FAULTY", "Byzantine", "Byz"];

fn faulty_nodes(spec: &Spec, nodes: &[Value]) -> Vec<usize> {
    let set = FAULTY_SETS.iter().find_map(|name| spec.constant(name));
    let is_faulty = |node| {
        set.as_ref()
            .is_some_and(|set| set.contains(node) == Ok(true))
    };
    Vec::from_iter((0..nodes.len()).filter(|index| is_faulty(&nodes[*index])))
}

/// Leaves the messages of faulty nodes out of the initial states, as a target does.
pub fn omit_faulty_messages(spec: &mut Spec, nodes: &[Value]) {
    if !faulty_nodes(spec, nodes).is_empty() {
        let variables = named_variables(spec, |_| true).into_iter();
        spec.start_empty(variables.fold(0, |all, variable| all | bit(variable)));
    }
}

impl StateOutline {
    /// Examines a spec, starting from some of its initial states.
    ///
    /// # Errors
    ///
    /// Fails if an action or a temporal formula cannot be compiled.
    pub fn guess(
        spec: &mut Spec,
        initial: &[State],
        nodes: &[Value],
    ) -> Result<StateOutline, Diagnostic> {
        let disjuncts = spec.disjuncts(DisjunctOptions::default())?;
        let (mut faults, mut protocol) = (Vec::new(), Vec::new());
        for disjunct in &disjuncts {
            let name = &disjunct.name;
            match FaultAction::from_name(name).or(FaultAction::suggested_by(name)) {
                Some(fault) => faults.push((fault, name.to_string())),
                None => protocol.push(disjunct),
            }
        }

        let steps = walks::sample(spec, &protocol, initial, nodes);
        let nulls = NULLS
            .iter()
            .filter_map(|name| spec.constant(name))
            .collect();
        let special = SpecialValues { nodes, nulls };
        let faulty = faulty_nodes(spec, nodes);
        let network = Network::find(spec, &initial[0], &steps, &special);

        let mut variables = Vec::new();
        for (index, name) in spec.variables().iter().enumerate() {
            let states = initial.iter().chain(steps.iter().map(|step| &step.after));
            let mut samples = Vec::from_iter(states.map(|state| &state.values()[index]));
            samples.dedup();
            variables.push(Variable::from_samples(
                name.as_str(),
                &samples,
                &special,
                nodes.len() - faulty.len(),
            ));
        }

        let mut observed = checked_variables(spec);
        if let Some(network) = &network {
            for variable in &network.variables {
                variables[*variable].role = Role::Messages;
            }
            observed |= network.bits();
        }
        mark_history(
            &mut variables,
            relevant_variables(disjuncts.iter(), observed),
        );
        mark_channels(&mut variables, &steps, nodes);

        let outboxes = network
            .as_ref()
            .map_or(0, |it| outbox_variables(&protocol, &initial[0], it.bits()));
        for (index, variable) in variables.iter_mut().enumerate() {
            if outboxes & bit(index) != 0 && has_one_reader(&protocol, bit(index)) {
                variable.role = Role::Outbox;
            } else if spec.program_counter() == Some(index) {
                variable.role = Role::ProgramCounter;
            }
        }

        faults.dedup();

        Ok(StateOutline {
            remote_reads: remote_reads(&protocol, &variables, network.as_ref()),
            variables,
            network,
            faults,
            has_liveness: !spec.requirements()?.is_empty(),
            faulty,
        })
    }

    /// Returns the settings that affect how a target loads the spec.
    pub fn matching(&self) -> Matching {
        let variables = self.network.iter().flat_map(|it| &it.variables);
        Matching {
            message_variables: variables
                .map(|it| permanent(&self.variables[*it].name))
                .collect(),
            faulty: self
                .faulty
                .iter()
                .map(|index| NodeId(*index as u8))
                .collect(),
            ..Matching::default()
        }
    }

    fn is_ordered(&self) -> bool {
        self.network
            .as_ref()
            .is_some_and(|network| network.is_queue)
    }

    /// Returns the choice kinds under which correct code might not match the spec, with reasons.
    fn disabled_faults(&self) -> Vec<(&'static str, &'static str)> {
        let lacks = |fault| self.faults.iter().all(|(known, _)| *known != fault);
        let consumes = self
            .network
            .as_ref()
            .is_some_and(|network| network.consumes)
            || self
                .variables
                .iter()
                .any(|variable| variable.role == Role::Channel);

        let mut disabled = Vec::new();
        if lacks(FaultAction::Crash) && lacks(FaultAction::Restart) {
            disabled.push(("Crash", "The spec has no crashes. Enable them if nodes restore all reported state from disk."));
        }

        // Otherwise a lost message can simply stay in the spec's network.
        if lacks(FaultAction::Loss) && consumes && (self.is_ordered() || self.has_liveness) {
            disabled.push(("Drop", "The spec relies on every message being delivered."));
        }

        // Ordered links never duplicate a message.
        if lacks(FaultAction::Duplication) && consumes && !self.is_ordered() {
            disabled.push(("Duplicate", "The spec can receive each message only once."));
        }
        disabled
    }
}

impl Variable {
    /// Describes a variable of a spec with this many `correct` nodes. The first sample is its initial value.
    fn from_samples(
        name: &str,
        samples: &[&Value],
        special: &SpecialValues,
        correct: usize,
    ) -> Variable {
        let keys = keys(samples[0]);
        let (owners, others): (Vec<_>, Vec<_>) =
            keys.iter().partition(|key| special.nodes.contains(key));

        // If the nodes are 1..3, a function over 1..10 is indexed by something else.
        let role = if owners.is_empty() || others.iter().any(|key| matches!(key, Value::Int(_))) {
            Role::Global
        } else if owners.len() < correct {
            Role::SomeNodes
        } else {
            Role::PerNode
        };

        let mut values = Vec::new();
        for sample in samples {
            if role == Role::Global {
                values.push(*sample);
            } else {
                values.extend(owners.iter().filter_map(|node| sample.apply(node)));
            }
        }

        Variable {
            name: name.to_owned(),
            role,
            values: special.type_of(values.into_iter().cloned()),
        }
    }
}

/// Returns the variables that an invariant reads, except for a type invariant, which reads them all.
fn checked_variables(spec: &Spec) -> u64 {
    let mut checked = 0;
    for (name, invariant) in spec.invariants() {
        if !name.contains("Type") {
            for variable in spec.reads(*invariant) {
                checked |= bit(*variable);
            }
        }
    }
    checked
}

/// Marks the history variables.
///
/// No action depends on them, but that is also true of outputs such as `decision[i]` or
/// `delivered[i]`, which must be compared. Only global or nested collections therefore qualify.
fn mark_history(variables: &mut [Variable], relevant: u64) {
    for (index, variable) in variables.iter_mut().enumerate() {
        let output_nesting = usize::from(variable.role != Role::Global);
        if relevant & bit(index) == 0 && variable.values.nesting() > output_nesting {
            variable.role = Role::History;
        }
    }
}

/// Marks the variables in which a node changes another node's entry along with its own state.
fn mark_channels(variables: &mut [Variable], steps: &[Step], nodes: &[Value]) {
    let mut indexed = Vec::from_iter(0..variables.len());
    indexed.retain(|index| matches!(variables[*index].role, Role::PerNode | Role::SomeNodes));

    for step in steps {
        let changes = |index: &usize, node: &Value| {
            let (before, after) = step.values(*index);
            before.apply(node) != after.apply(node)
        };

        if let Some(actor) = &step.actor
            && indexed.iter().any(|index| changes(index, actor))
        {
            for index in &indexed {
                if nodes
                    .iter()
                    .any(|node| node != actor && changes(index, node))
                {
                    variables[*index].role = Role::Channel;
                }
            }
        }
    }
}

/// Returns whether at most one action depends on a variable, unlike on a log or a set of votes.
fn has_one_reader(actions: &[&Disjunct], variable: u64) -> bool {
    let footprints = actions.iter().map(|action| &action.footprint);
    footprints
        .filter(|it| (it.tested | it.sources(!variable)) & variable != 0)
        .count()
        <= 1
}

/// Describes the actions that change one node's state, and read another node's or undelivered messages.
fn remote_reads(
    actions: &[&Disjunct],
    variables: &[Variable],
    network: Option<&Network>,
) -> Vec<String> {
    let owned = Vec::from_iter(
        (0..variables.len())
            .filter(|index| matches!(variables[*index].role, Role::PerNode | Role::SomeNodes)),
    );
    let per_node = owned.iter().fold(0, |all, index| all | bit(*index));

    let mut reads = Vec::new();
    for Disjunct {
        name, footprint, ..
    } in actions
    {
        if footprint.is_approximate || footprint.own_entries(per_node).is_none() {
            continue;
        }

        let shared = owned
            .iter()
            .filter(|index| footprint.shared(per_node) & bit(**index) != 0);
        let shared = Vec::from_iter(shared.map(|index| format!("`{}`", variables[*index].name)));
        if !shared.is_empty() {
            reads.push(format!(
                "`{name}` reads another node's {}",
                shared.join(", ")
            ));
        } else if let Some(network) = network
            && !network.consumes
            && footprint.sources(per_node) & network.bits() != 0
        {
            reads.push(format!(
                "`{name}` reads messages that its node may not have received"
            ));
        }
    }

    reads.dedup();
    reads
}
