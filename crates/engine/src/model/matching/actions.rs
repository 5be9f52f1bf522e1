//! The actions that the search can take, and which of them are faults.

use modelfuzz_bridge::node_value;
use modelfuzz_core::state::Trigger;
use modelfuzz_tla::fast::{FastEvaluator, Word};
use modelfuzz_tla::{Disjunct, DisjunctOptions, Spec};

use super::network::Network;
use crate::failure::Failure;
use crate::model::failures;

/// A fault that a spec models with an action of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultAction {
    /// A node crashes.
    Crash,
    /// A node restarts.
    Restart,
    /// The network loses a message.
    Loss,
    /// The network duplicates a message.
    Duplication,
}

impl FaultAction {
    /// Recognises names such as `Restart`, `CrashNode`, `LoseMsg` and `duplicate_message`.
    ///
    /// Any other word makes the action part of the protocol, as in `DropStaleResponse`.
    pub fn from_name(name: &str) -> Option<FaultAction> {
        let mut verb = name.to_lowercase();
        for noun in [
            "_", "message", "msg", "packet", "network", "node", "server", "replica", "process",
        ] {
            verb = verb.replace(noun, "");
        }

        match verb.as_str() {
            "crash" | "crashed" | "crashes" => Some(FaultAction::Crash),
            "restart" | "restarted" | "restarts" | "reboot" | "crashrestart"
            | "crashandrestart" => Some(FaultAction::Restart),
            "drop" | "lose" | "loss" | "lost" => Some(FaultAction::Loss),
            "duplicate" | "duplication" | "dup" => Some(FaultAction::Duplication),
            _ => None,
        }
    }

    pub(super) fn from_trigger(trigger: &Trigger) -> Option<FaultAction> {
        match trigger {
            Trigger::Crash => Some(FaultAction::Crash),
            Trigger::Restart { .. } => Some(FaultAction::Restart),
            Trigger::Lost(_) => Some(FaultAction::Loss),
            Trigger::Duplicated(_) => Some(FaultAction::Duplication),
            Trigger::Unknown | Trigger::Local | Trigger::Received(_) => None,
        }
    }

    pub(super) fn affects_network(self) -> bool {
        matches!(self, FaultAction::Loss | FaultAction::Duplication)
    }
}

/// A disjunct of the next-state relation.
pub(super) struct Action {
    pub disjunct: Disjunct,
    pub fault: Option<FaultAction>,
    /// The variables that the action may change.
    pub writes: u64,
    /// The nodes over which the first parameter ranges, as a bit set.
    pub actors: u64,
}

/// The values with which an [`Action`] is evaluated.
#[derive(Clone)]
pub(super) struct Arguments(pub Vec<Word>);

impl Arguments {
    pub fn skip_guard(&mut self, guard: i64) {
        self.0[1] = Word::int(guard).expect("guard numbers are small");
    }

    pub fn pin(&mut self, parameter: usize, value: Word) {
        self.0[2 + parameter] = value;
    }
}

/// Compiles the actions. Those that receive a message come first, because they explain most steps.
pub(super) fn compile(
    spec: &mut Spec,
    evaluator: &mut FastEvaluator,
    network: Option<Network>,
    nodes: u8,
    skips_guards: bool,
) -> Result<Vec<Action>, Failure> {
    let messages = network
        .filter(|network| network.depth == 0)
        .map(|network| network.variable);
    let nodes = Vec::from_iter((0..usize::from(nodes)).map(|index| node_value(index, spec)));

    let disjuncts = spec.disjuncts(DisjunctOptions {
        messages,
        skips_guards,
    });
    let disjuncts = disjuncts.map_err(|error| failures::uncompilable(&error, spec.sources()))?;
    evaluator.prepare(spec, disjuncts.iter().map(|disjunct| disjunct.id), []);

    let mut actions = Vec::new();
    for disjunct in disjuncts {
        let assignments = disjunct.footprint.assignments.iter();
        let writes = assignments.fold(0, |writes, (variable, _)| writes | variable);

        let mut actors = 0;
        if let Some((_, Some(domain))) = disjunct.parameters.first() {
            for (index, node) in nodes.iter().enumerate() {
                let is_actor = node
                    .as_ref()
                    .is_ok_and(|node| matches!(domain.contains(node), Ok(true)));
                actors |= u64::from(is_actor) << index;
            }
        }

        // Without a message variable, nothing shows which message a network fault has hit.
        let touches_network = network.is_some_and(|network| writes & network.bit() != 0);
        let fault = FaultAction::from_name(&disjunct.name);
        let fault = fault.filter(|fault| touches_network || !fault.affects_network());

        actions.push(Action {
            disjunct,
            fault,
            writes,
            actors,
        });
    }

    actions.sort_by_key(|action| !action.disjunct.footprint.chooses_message);
    Ok(actions)
}

/// Returns the variables that can affect which steps are possible, or the values of `observed`.
///
/// All others are history variables. States that differ only in them have the same future.
pub fn relevant_variables<'d>(
    disjuncts: impl Iterator<Item = &'d Disjunct> + Clone,
    observed: u64,
) -> u64 {
    let mut relevant = observed;
    loop {
        let before = relevant;
        for Disjunct { footprint, .. } in disjuncts.clone() {
            relevant |= footprint.tested;
            for (variable, sources) in &footprint.assignments {
                if relevant & variable != 0 {
                    relevant |= sources;
                }
            }
        }

        if relevant == before {
            return relevant;
        }
    }
}
