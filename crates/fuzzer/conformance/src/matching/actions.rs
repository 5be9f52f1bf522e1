//! The actions that the search can take, and which of them are faults.

use std::rc::Rc;

use modelfuzz_core::state::FaultAction;
use modelfuzz_core::trace::Text;
use modelfuzz_spec::{Disjunct, Spec};

use modelfuzz_tla::fast::{Kind, Word};

use super::compare::Comparer;
use super::reported::Reported;
use crate::failure::place;

/// A disjunct of the next-state relation.
pub struct Action {
    pub disjunct: Disjunct,
    /// The name of its steps. For a branch of a PlusCal label, this includes the line, as in `loop:12`.
    pub name: Rc<str>,
    pub fault: Option<FaultAction>,
    /// The operations whose calls cause it. If there are none, it needs no call.
    pub operations: Vec<&'static str>,
    /// The variables that the action may change.
    pub writes: u64,
    /// Like [`Footprint::needed_message`](modelfuzz_spec::Footprint::needed_message), with the values' fingerprints.
    pub needed_message: Option<Vec<(Text, u64)>>,
    /// The nodes over which the first parameter ranges, as a bit set.
    pub actors: u64,
}

impl Action {
    /// Returns whether the action changes nothing but messages and outboxes.
    pub fn only_sends(&self, reported: &Reported) -> bool {
        self.writes & !reported.transport == 0
    }

    /// Returns whether the action needs a message, and the inbox has none of the right kind.
    pub fn lacks_message(&self, comparer: Comparer<'_>, inbox: Word) -> bool {
        let fits = |message: &Word, (name, value): &(Text, u64)| {
            // An action fails on a message without the field, and that error must be seen.
            let field = comparer.field(*message, name);
            field.is_none_or(|field| comparer.evaluator.fingerprint(field) == *value)
        };

        self.needed_message.as_ref().is_some_and(|fields| {
            let mut messages = comparer.evaluator.parts(inbox).iter();
            comparer.evaluator.kind(inbox) == Kind::Set
                && !messages.any(|message| fields.iter().all(|field| fits(message, field)))
        })
    }

    /// Returns the file, line and column.
    pub fn place(&self, spec: &Spec) -> String {
        let definition = spec.action_place(self.disjunct.id).0;
        place(self.disjunct.branch.unwrap_or(definition), spec.sources())
    }
}

/// Returns the definition to which a step name such as `loop:12` belongs.
pub fn action_of(step: &str) -> &str {
    step.split_once(':').map_or(step, |(action, _)| action)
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
