//! The limits of matching, and the mismatches for which the system may therefore not be to blame.

use std::cell::Cell;

use modelfuzz_core::state::{FaultAction, Message, Trigger};
use modelfuzz_tla::cold_sort;
use modelfuzz_tla::fast::{FastEvaluator, StateRef};

use super::fields::{Observable, variable_names};
use super::history::Belief;
use super::search::Search;
use crate::failure::Doubt;

/// The work that an execution may do at once, which takes about a second, and what each report adds.
/// The unit is one action evaluation or one successor state.
const MAX_WORK: usize = 1_000_000;
const WORK_PER_REPORT: usize = 5_000;

/// The work that remains for describing a mismatch after the rest has been spent.
const WORK_FOR_EXPLANATION: usize = 50_000;

/// The number of allocated words that counts as one unit of work.
const WORDS_PER_WORK: usize = 256;

/// The memory for an execution's spec states, in 8-byte words. That is 128 MiB.
const MAX_MEMORY: usize = 1 << 24;

/// The memory for the successors of one action. Beyond it, some may be missing.
pub(super) const MAX_STEP_MEMORY: usize = MAX_MEMORY / 4;

/// What an execution has used up.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Allowance {
    work: usize,
    memory: usize,
}

/// Limits the searches for one report. It counts work instead of time, so that verdicts reproduce.
#[derive(Default)]
pub(super) struct Budget {
    work: Cell<usize>,
    /// The size of the memory that does not belong to this execution.
    base: Cell<usize>,
    /// The work for all reports so far.
    pub total: Cell<u64>,
}

impl Budget {
    pub fn open(&self, used: Allowance, evaluator: &FastEvaluator) {
        self.work.set(used.work.saturating_sub(WORK_PER_REPORT));
        self.base.set(evaluator.size().saturating_sub(used.memory));
    }

    pub fn close(&self, evaluator: &FastEvaluator) -> Allowance {
        Allowance {
            work: self.work.get(),
            memory: evaluator.size() - self.base.get(),
        }
    }

    /// Counts one action evaluation. An incomplete one spends all that is left.
    pub fn spend(&self, successors: usize, words: usize) {
        let for_words = if words > MAX_STEP_MEMORY {
            MAX_WORK
        } else {
            words / WORDS_PER_WORK
        };
        self.work.update(|work| work + 1 + successors + for_words);

        let done = 1 + successors + words / WORDS_PER_WORK;
        self.total.update(|total| total + done as u64);
    }

    pub fn is_spent(&self, evaluator: &FastEvaluator) -> bool {
        self.work.get() > MAX_WORK || evaluator.size() > self.base.get() + MAX_MEMORY
    }

    /// Runs an attempt that gets just the work for describing a mismatch, whatever is left of the rest.
    pub fn attempt<T>(&self, run: impl FnOnce() -> T) -> T {
        let work = self.work.replace(MAX_WORK - WORK_FOR_EXPLANATION);
        let result = run();
        self.work.set(work);
        result
    }

    pub fn reserve_for_explanation(&self) {
        self.work
            .update(|work| work.min(MAX_WORK - WORK_FOR_EXPLANATION));
    }
}

/// Returns the variables that do not have the same value in all states.
pub(crate) fn differing_variables(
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
    /// Explains why a failed search proves nothing, and what to do about it. Its outcome depends on the
    /// variables in `causes`.
    pub fn doubt(&self, belief: &Belief, causes: u64) -> Option<Doubt> {
        if let Some(variables) = belief.discarded {
            return Some(Doubt {
                limit: "too many spec states fit the earlier reports".to_owned(),
                help: self.advice(variables)
                    + "; the CLI can also raise the limit with --max-matching-states",
            });
        }

        let hidden = self.goal.reported.hidden & causes;
        if self.gave_up {
            let count = self.candidates.len();
            return Some(Doubt {
                limit: format!("the search gave up after {count} spec states"),
                help: self.advice(hidden),
            });
        }

        if belief.cut_hidden_steps || self.cut_hidden_steps {
            let bound = self.context.matcher.max_detours;
            return Some(Doubt {
                limit: format!(
                    "the spec can take {bound} or more steps in a row that no report shows"
                ),
                help: self.advice(hidden)
                    + ", or define a higher InternalSteps in a module that extends the spec",
            });
        }

        self.unobserved_choice(causes | self.goal.focus.all_variables())
    }

    /// Returns whether several values from an open set explain a report. Others would have as well,
    /// but were not tried.
    pub fn has_guessed(&self, matches: &[usize]) -> bool {
        let mut choices = Vec::new();
        for index in matches.iter().flat_map(|index| self.path(*index)) {
            let Some((parent, name)) = &self.candidates[index].step else {
                continue;
            };

            let mut actions = self.context.matcher.actions.iter();
            if actions.any(|it| it.name == *name && !it.disjunct.footprint.open_sets.is_empty()) {
                choices.push(((parent, name), index));
            }
        }

        cold_sort::sort(&mut choices);
        choices.dedup();
        choices.windows(2).any(|pair| pair[0].0 == pair[1].0)
    }

    fn advice(&self, variables: u64) -> String {
        let reported = self.goal.reported;
        let mut hidden = variables
            & reported.hidden
            & !reported.transport
            & !self.context.matcher.program_counter;
        for part in &reported.parts {
            if let Observable::Variable(_) = part.observable {
                hidden &= !part.reads;
            }
        }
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
            format!(
                "report more entries or record fields of {}",
                list(variables)
            )
        } else {
            "emit events that name the steps, or lower InternalSteps".to_owned()
        }
    }

    /// Detects a message that the spec cannot receive because of a fault that it does not model.
    pub fn unmodelled_fault(&self) -> Option<String> {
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
                     help: {}",
                    self.advise_disabling(kind)
                ));
            }
        }

        let is_on_link = |sent: &Message| (sent.from, sent.to) == (input.from, input.to);
        if is_queued && self.has_overtaken(input, is_on_link) {
            let advice = "the network reordered messages, but the spec keeps them in a queue\n\
                          help: set `Node::LINKS` to `Links::Ordered`";
            return Some(advice.to_owned());
        }

        let comparer = self.context.comparer();
        if let Some(own) = packets
            .iter()
            .find(|packet| packet.matches(comparer, input))
            && own.is_queued
            && own.route[1].is_none()
        {
            let queue = packets.iter().filter(|packet| packet.route == own.route);
            let is_in_queue =
                |sent: &Message| queue.clone().any(|packet| packet.matches(comparer, sent));
            if self.has_overtaken(input, is_in_queue) {
                let advice = "a message overtook one on another link, but the spec keeps both in one queue\n\
                              help: use one queue per link in the spec, or remove `message_variable`";
                return Some(advice.to_owned());
            }
        }

        let advice = "the network delivered a message that the spec has already removed\n\
                      help: if several copies can be in flight, use a bag in the spec";
        (is_missing && !matcher.network?.counts_copies).then(|| advice.to_owned())
    }

    pub fn advise_disabling(&self, kind: &str) -> String {
        self.context.matcher.settings.advise(
            &format!(".disable(&[ChoiceKind::{kind}])"),
            &format!("--disable={}", kind.to_lowercase()),
        )
    }

    /// Returns whether a message is not the oldest one in flight among those in its queue.
    fn has_overtaken(&self, input: &Message, is_in_queue: impl Fn(&Message) -> bool) -> bool {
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

        in_flight.retain(|sent| is_in_queue(sent));
        in_flight.first() != Some(&input)
    }

    /// Detects an action that can store a value from an infinite set where no report shows it.
    fn unobserved_choice(&self, causes: u64) -> Option<Doubt> {
        let reported = self.goal.reported;
        let wanted = self
            .goal
            .wanted_variables(self.context, &self.candidates[0]);

        for (number, action) in self.context.matcher.actions.iter().enumerate() {
            let shown =
                reported.observed | reported.transport | self.context.matcher.program_counter;
            let mut unobserved = action.writes & reported.relevant & causes & !shown;

            // A state function such as a length may show no value at all, which disables the action.
            let mut subsets = self.subsets.get(&number).into_iter().flatten();
            if subsets.any(|subset| self.context.evaluator.parts(*subset).is_empty()) {
                unobserved |= action.writes & reported.hidden & wanted & !reported.transport;
            }

            if let Some(set) = action.disjunct.footprint.open_sets.first()
                && unobserved != 0
            {
                let limit = format!(
                    "{} chooses from {}, and only the elements that occur in a report were tried",
                    action.name,
                    set.brief(40)
                );
                let help = self.advice(unobserved) + ", or make the set small";
                return Some(Doubt { limit, help });
            }
        }
        None
    }
}
