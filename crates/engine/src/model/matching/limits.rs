//! Recognises the mismatches for which the system may not be to blame.

use modelfuzz_core::state::{Message, Trigger};
use modelfuzz_tla::fast::{FastEvaluator, StateRef};

use super::actions::FaultAction;
use super::fields::variable_names;
use super::history::Belief;
use super::search::{MAX_CANDIDATES, Search};

/// Returns the variables that do not have the same value in all states.
pub(in crate::model) fn differing_variables(
    evaluator: &FastEvaluator,
    mut states: impl Iterator<Item = StateRef>,
) -> u64 {
    let Some(first) = states.next() else {
        return 0;
    };
    states.fold(0, |differing, state| {
        differing | evaluator.changed_variables(first, state)
    })
}

impl Search<'_, '_> {
    /// Explains why a failed search proves nothing, and what to do about it.
    pub fn doubt(&self, belief: &Belief) -> Option<String> {
        if let Some(variables) = belief.discarded {
            return Some(format!(
                "too many spec states fit the earlier reports\n\
                 help: {}, or raise --max-matching-states",
                self.advice(variables)
            ));
        }

        if self.gave_up {
            return Some(format!(
                "the search gave up after {MAX_CANDIDATES} spec states\nhelp: {}",
                self.advice(self.goal.reported.hidden)
            ));
        }

        if belief.cut_hidden_steps || self.cut_hidden_steps {
            return Some(format!(
                "the spec can take {} or more steps in a row that no report shows\n\
                 help: {}, or define a higher InternalSteps in a module that extends the spec",
                self.context.matcher.max_detours,
                self.advice(self.goal.reported.hidden)
            ));
        }

        self.unmodelled_fault().or_else(|| self.unobserved_choice())
    }

    /// Returns whether several values from an open set explain a report. Others would have as well,
    /// but were not tried.
    pub fn has_guessed(&self, matches: &[usize]) -> bool {
        let mut choices = Vec::new();
        for index in matches.iter().flat_map(|index| self.path(*index)) {
            let Some((parent, name)) = &self.candidates[index].step else {
                continue;
            };

            let mut disjuncts = self
                .context
                .matcher
                .actions
                .iter()
                .map(|action| &action.disjunct);
            if disjuncts
                .any(|disjunct| disjunct.name == *name && !disjunct.footprint.open_sets.is_empty())
            {
                choices.push(((parent, name), index));
            }
        }

        choices.sort_unstable();
        choices.dedup();
        choices.windows(2).any(|pair| pair[0].0 == pair[1].0)
    }

    fn advice(&self, variables: u64) -> String {
        let hidden = variables & self.goal.reported.hidden;
        let list = |variables| variable_names(self.context.spec, variables).join(", ");

        // Servers and logs, which have no single actor, cannot report their messages.
        if hidden != 0 && self.context.matcher.network.is_none() && self.goal.actor.is_some() {
            format!(
                "report {} (use `message_variable` for messages)",
                list(hidden)
            )
        } else if hidden != 0 {
            format!("report {}", list(hidden))
        } else if variables != 0 {
            format!("report more record fields of {}", list(variables))
        } else {
            "emit events that name the steps, or lower InternalSteps".to_owned()
        }
    }

    /// Detects a message that the spec cannot receive because of a fault that it does not model.
    fn unmodelled_fault(&self) -> Option<String> {
        let matcher = self.context.matcher;
        let source = &self.candidates[0];
        let input = self.goal.inputs.first()?;

        let is_missing = source.inputs.len() < self.goal.inputs.len();
        let packets = matcher
            .network?
            .packets(self.context.comparer(), source.state);
        let is_queued = packets.iter().any(|packet| packet.is_queued);

        for entry in self.history {
            let (fault, verb, kind) = match &entry.report.trigger {
                Trigger::Duplicated(messages)
                    if (is_missing || is_queued) && messages.contains(input) =>
                {
                    (FaultAction::Duplication, "duplicated", "Duplicate")
                }
                Trigger::Lost(messages)
                    if is_queued && messages.iter().any(|lost| lost.to == input.to) =>
                {
                    (FaultAction::Loss, "lost", "Drop")
                }
                _ => continue,
            };

            if !matcher.models(fault) {
                return Some(format!(
                    "the network {verb} a message, but the spec has no {kind}Message action\n\
                     help: call `.disable(&[ChoiceKind::{kind}])`"
                ));
            }
        }

        let advice = "the network reordered messages, but the spec keeps them in a queue\n\
                      help: set `Node::LINKS` to `Links::Ordered`";
        (is_queued && self.has_overtaken(input)).then(|| advice.to_owned())
    }

    /// Returns whether a message is not the oldest one in flight on its link.
    fn has_overtaken(&self, input: &Message) -> bool {
        let mut in_flight = Vec::new();
        for entry in self.history {
            match &entry.report.trigger {
                Trigger::Duplicated(messages) => in_flight.extend(messages),
                Trigger::Received(messages) | Trigger::Lost(messages) => {
                    for message in messages {
                        if let Some(position) = in_flight.iter().position(|sent| *sent == message) {
                            in_flight.remove(position);
                        }
                    }
                }
                _ => {}
            }
            in_flight.extend(entry.report.sent.iter().filter(|_| !entry.is_undone));
        }

        in_flight.retain(|sent| (sent.from, sent.to) == (input.from, input.to));
        in_flight.first() != Some(&input)
    }

    /// Detects an action that can store a value from an infinite set where no report shows it.
    fn unobserved_choice(&self) -> Option<String> {
        let reported = self.goal.reported;
        for action in &self.context.matcher.actions {
            let unobserved = action.writes & reported.relevant & !reported.observed;
            if let Some(set) = action.disjunct.footprint.open_sets.first()
                && unobserved != 0
            {
                return Some(format!(
                    "{} chooses from {}, and only the elements that occur in a report were tried\n\
                     help: {}, or make the set small",
                    action.disjunct.name,
                    set.brief(40),
                    self.advice(unobserved)
                ));
            }
        }
        None
    }
}
