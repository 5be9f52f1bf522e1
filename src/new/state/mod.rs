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
use modelfuzz_engine::model::{FaultAction, relevant_variables};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::fast::bit;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{DisjunctOptions, Spec, State};

use network::Network;
use types::{SpecialValues, Type, keys};
use walks::Step;

/// How a variable relates to the nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    /// Every node has an entry.
    PerNode,
    /// Only some nodes have an entry.
    SomeNodes,
    /// The variable is not indexed by node.
    Global,
    Messages,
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
    /// The faults for which the spec has an action.
    faults: Vec<FaultAction>,
    has_liveness: bool,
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
            match FaultAction::from_name(&disjunct.name) {
                Some(fault) => faults.push(fault),
                None => protocol.push(disjunct),
            }
        }

        let steps = walks::sample(spec, &protocol, initial, nodes);
        let nulls = NULLS
            .iter()
            .filter_map(|name| spec.constant(name))
            .collect();
        let special = SpecialValues { nodes, nulls };
        let network = Network::find(spec, &initial[0], &steps, &special);

        let mut variables = Vec::new();
        for (index, name) in spec.variables().iter().enumerate() {
            let states = initial.iter().chain(steps.iter().map(|step| &step.after));
            let mut samples = Vec::from_iter(states.map(|state| &state.values()[index]));
            samples.dedup();
            variables.push(Variable::from_samples(name.as_str(), &samples, &special));
        }

        let mut observed = checked_variables(spec);
        if let Some(network) = &network {
            variables[network.variable].role = Role::Messages;
            observed |= bit(network.variable);
        }
        mark_history(
            &mut variables,
            relevant_variables(disjuncts.iter(), observed),
        );
        mark_channels(&mut variables, &steps, nodes);

        Ok(StateOutline {
            variables,
            network,
            faults,
            has_liveness: !spec.requirements()?.is_empty(),
        })
    }

    fn is_ordered(&self) -> bool {
        self.network
            .as_ref()
            .is_some_and(|network| network.is_queue)
    }

    /// Returns the choice kinds under which correct code might not match the spec, with reasons.
    fn disabled_faults(&self) -> Vec<(&'static str, &'static str)> {
        let lacks = |fault| !self.faults.contains(&fault);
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
    /// Describes a variable. The first sample is its initial value.
    fn from_samples(name: &str, samples: &[&Value], special: &SpecialValues) -> Variable {
        let keys = keys(samples[0]);
        let (owners, others): (Vec<_>, Vec<_>) =
            keys.iter().partition(|key| special.nodes.contains(key));

        // If the nodes are 1..3, a function over 1..10 is indexed by something else.
        let role = if owners.is_empty() || others.iter().any(|key| matches!(key, Value::Int(_))) {
            Role::Global
        } else if owners.len() < special.nodes.len() {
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
