//! Guesses what nodes should report to match a spec's state, and which faults the spec allows.
//!
//! The guesses only become code that the user can edit. No check relies on them.

mod code;
mod network;
mod parts;
mod sharing;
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
use modelfuzz_tla::value::{Set, Value};

use network::{Consumer, Network, holds_messages, named_variables};
use parts::Part;
use sharing::Sharing;
use types::{SpecialValues, Type, keys};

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
    /// A field of a variable holds the messages.
    NestedMessages,
    /// The variable holds messages until an action sends them.
    Outbox,
    /// PlusCal's `pc`.
    ProgramCounter,
    /// The variable collects old values for a proof.
    History,
    /// Other nodes add to a node's entry what it then receives, as with a count of messages in transit.
    Channel,
    /// A node's step changes another node's entry in some other way.
    Shared,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Variable {
    part: Part,
    role: Role,
    /// Whether nodes have entries, other than in a message variable.
    is_indexed: bool,
    /// The type of one node's entry, or of the whole variable if it has no such entries.
    values: Type,
}

/// The guesses for a target whose nodes report their state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateOutline {
    variables: Vec<Variable>,
    network: Option<Network>,
    sharing: Sharing,
    /// The actions that seem to model faults.
    faults: Vec<(FaultAction, String)>,
    /// A phrase for each action that uses more than its node can know.
    remote_reads: Vec<String>,
    has_liveness: bool,
    /// The positions of the nodes that the spec lets be Byzantine.
    faulty: Vec<usize>,
}

/// Common names for the set of Byzantine nodes.
const FAULTY_SETS: [&str; 5] = ["Faulty", "FAULTY", "Byzantine", "BYZANTINE", "Byz"];

/// Returns the name and the elements of the set of Byzantine nodes, unless there are none.
pub fn faulty_set(spec: &Spec) -> Option<(&'static str, Set)> {
    FAULTY_SETS.into_iter().find_map(|name| {
        let set = spec.constant(name)?.enumerate(u8::MAX.into()).ok()?;
        (!set.is_empty()).then_some((name, set))
    })
}

fn faulty_nodes(spec: &Spec, nodes: &[Value]) -> Vec<usize> {
    let set = faulty_set(spec);
    let is_faulty = |node| {
        set.as_ref()
            .is_some_and(|(_, set)| set.as_slice().contains(node))
    };
    Vec::from_iter((0..nodes.len()).filter(|index| is_faulty(&nodes[*index])))
}

/// Leaves the messages of faulty nodes out of the initial states, as a target does.
pub fn omit_faulty_messages(spec: &mut Spec) {
    if faulty_set(spec).is_some() {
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

        let messages = network.as_ref().map_or(0, Network::bits);
        let is_message = |index| network.iter().any(|it| it.variables.contains(&index));

        let states = Vec::from_iter(initial.iter().chain(steps.iter().map(|step| &step.after)));
        let correct = nodes.len() - faulty.len();
        let is_per_node = |value: &Value| Role::of(value, nodes, correct) == Role::PerNode;

        let mut parts = Vec::new();
        for index in 0..spec.variables().len() {
            let whole = Part::whole(spec, index);
            if is_message(index) {
                parts.push(whole);
            } else {
                whole.split(spec, &states, &is_per_node, &mut parts);
            }
        }
        let describe = |part| Variable::from_samples(part, &states, &special, correct);
        let mut variables = Vec::from_iter(parts.into_iter().map(describe));

        let observed = checked_variables(spec) | messages;
        mark_history(
            &mut variables,
            relevant_variables(disjuncts.iter(), observed),
        );

        let outboxes = match network {
            Some(_) => outbox_variables(&protocol, &initial[0], messages),
            None => 0,
        };
        for Variable {
            part,
            role,
            is_indexed,
            ..
        } in &mut variables
        {
            let index = part.variable;
            if part.is_field() {
                if holds_messages(&part.name, part.value(&initial[0])) {
                    *role = Role::NestedMessages;
                }
            } else if is_message(index) {
                (*role, *is_indexed) = (Role::Messages, false);
            } else if outboxes & bit(index) != 0 && has_one_reader(&protocol, bit(index)) {
                *role = Role::Outbox;
            } else if spec.program_counter() == Some(index) {
                *role = Role::ProgramCounter;
            }
        }
        let sharing = Sharing::remove_from(&mut variables, &steps, nodes);

        faults.dedup();

        Ok(StateOutline {
            remote_reads: remote_reads(&protocol, &variables, network.as_ref()),
            variables,
            network,
            sharing,
            faults,
            has_liveness: !spec.requirements()?.is_empty(),
            faulty,
        })
    }

    /// Returns the settings that affect how a target loads the spec.
    pub fn matching(&self) -> Matching {
        let variables = self.variables.iter().filter(|it| it.role == Role::Messages);
        Matching {
            message_variables: variables.map(|it| permanent(&it.part.name)).collect(),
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

    /// Returns whether `State` has an entry of a variable that is indexed by node.
    pub fn has_node_state(&self) -> bool {
        self.variables.iter().any(|it| it.role.is_per_node())
    }

    /// Returns the choice kinds under which correct code might not match the spec, with reasons.
    fn disabled_faults(&self) -> Vec<(&'static str, String)> {
        let lacks = |fault| self.faults.iter().all(|(known, _)| *known != fault);

        let mut disabled = Vec::new();
        if lacks(FaultAction::Crash) && lacks(FaultAction::Restart) {
            let reason = "No action is named like a crash or a restart. Enable crashes if you declare such an action, \
                          or if nodes restore all reported state from disk.";
            disabled.push(("Crash", reason.to_owned()));
        }

        // Without a consumer, a message stays in the spec's network, whether it arrives twice or never.
        let consumer = self.network.as_ref().and_then(|it| it.consumer.as_ref());
        let Some(Consumer { action, variable }) = consumer.or(self.sharing.consumer.as_ref())
        else {
            return disabled;
        };

        if lacks(FaultAction::Loss) && self.is_ordered() {
            let reason = format!("A lost message would block its queue in `{variable}`.");
            disabled.push(("Drop", reason));
        } else if lacks(FaultAction::Loss) && self.has_liveness {
            let reason = format!(
                "A lost message would stay in `{variable}`, and the spec has fairness or liveness conditions."
            );
            disabled.push(("Drop", reason));
        }

        // Ordered links never duplicate a message.
        if lacks(FaultAction::Duplication) && !self.is_ordered() {
            let reason = format!(
                "`{action}` removes a message from `{variable}`, so the spec cannot receive it again."
            );
            disabled.push(("Duplicate", reason));
        }
        disabled
    }
}

impl Role {
    /// Returns how an initial value is indexed, in a spec with this many `correct` nodes.
    fn of(value: &Value, nodes: &[Value], correct: usize) -> Role {
        let keys = keys(value);
        let (owners, others): (Vec<_>, Vec<_>) = keys.iter().partition(|key| nodes.contains(key));

        // If the nodes are 1..3, a function over 1..10 is indexed by something else.
        if owners.is_empty() || others.iter().any(|key| matches!(key, Value::Int(_))) {
            Role::Global
        } else if owners.len() < correct {
            Role::SomeNodes
        } else {
            Role::PerNode
        }
    }

    fn is_per_node(self) -> bool {
        matches!(self, Role::PerNode | Role::SomeNodes)
    }
}

impl Variable {
    /// Describes a variable of a spec with this many `correct` nodes. The first state is an initial one.
    fn from_samples(
        part: Part,
        states: &[&State],
        special: &SpecialValues,
        correct: usize,
    ) -> Variable {
        let mut samples = Vec::from_iter(states.iter().map(|state| part.value(state)));
        samples.dedup();
        let role = Role::of(samples[0], special.nodes, correct);

        let mut values = Vec::new();
        for sample in samples {
            if role == Role::Global {
                values.push(sample);
            } else {
                values.extend(special.nodes.iter().filter_map(|node| sample.apply(node)));
            }
        }

        Variable {
            part,
            role,
            is_indexed: role.is_per_node(),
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
    for variable in variables {
        let output_nesting = usize::from(variable.role != Role::Global);
        if relevant & bit(variable.part.variable) == 0 && variable.values.nesting() > output_nesting
        {
            variable.role = Role::History;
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
    // A footprint does not tell the fields of a variable apart.
    let parts = variables
        .iter()
        .filter(|it| it.role.is_per_node())
        .map(|it| &it.part);
    let owned = Vec::from_iter(parts.filter(|part| !part.is_field()));
    let per_node = owned.iter().fold(0, |all, part| all | bit(part.variable));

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
            .filter(|part| footprint.shared(per_node) & bit(part.variable) != 0);
        let shared = Vec::from_iter(shared.map(|part| format!("`{}`", part.name)));
        if !shared.is_empty() {
            reads.push(format!(
                "`{name}` reads another node's {}",
                shared.join(", ")
            ));
        } else if let Some(network) = network
            && network.consumer.is_none()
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
