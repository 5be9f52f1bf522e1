//! The mismatches for which the system may not be to blame, because matching has reached a limit.

use std::rc::Rc;

use modelfuzz_core::state::Trigger;
use modelfuzz_tla::cold_sort;
use modelfuzz_tla::fast::bit;

use super::actions::Action;
use super::history::Belief;
use super::reported::Observable;
use super::search::Search;
use crate::failure::Doubt;
use crate::variables::variable_names;

impl Search<'_, '_> {
    /// Explains why a failed search proves nothing, and what to do about it. Its outcome depends on the
    /// variables in `causes`.
    pub fn doubt(&mut self, belief: &Belief, causes: u64) -> Option<Doubt> {
        let mut doubt = self.reached_limit(belief, causes)?;

        // The user of a shared library has no way to declare an action.
        if let Some(position) = belief.guessed_call
            && let Trigger::Called(call) = &self.history[position].report.trigger
            && !self.context.matcher.settings.has_options
        {
            doubt.help = format!(
                "the spec had to guess what a call did, so name its action with \
                 `.request_action({:?}, ACTION)`; otherwise {}",
                call.name(),
                doubt.help
            );
        }
        Some(doubt)
    }

    fn reached_limit(&mut self, belief: &Belief, causes: u64) -> Option<Doubt> {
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

        self.unobserved_choice(belief, causes | self.goal.focus.all_variables())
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
            let samples = |it: &Action| {
                it.operations.is_empty() && !it.disjunct.footprint.open_sets.is_empty()
            };
            if actions.any(|it| it.name == *name && samples(it)) {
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

    /// Returns whether the code has emitted an action, each time with the value that has one of these names.
    fn is_emitted(&self, action: &Action, names: &[Rc<str>]) -> bool {
        let events = self.goal.hints.iter().map(|hint| &hint.event);
        let mut own = events
            .filter(|event| *event.name == *action.name)
            .peekable();
        own.peek().is_some() && own.all(|event| names.iter().any(|it| event.field(it).is_some()))
    }

    /// Detects an action that can store a value from an infinite set where no report shows it.
    fn unobserved_choice(&mut self, belief: &Belief, causes: u64) -> Option<Doubt> {
        let reported = self.goal.reported;
        let wanted = self
            .goal
            .wanted_variables(self.context, &self.candidates[0]);

        for (number, action) in self.context.matcher.actions.iter().enumerate() {
            let shown =
                reported.observed | reported.transport | self.context.matcher.program_counter;
            let mut unobserved = action.writes & reported.relevant & causes & !shown;

            // A guard may want a value that no report could have shown.
            let footprint = &action.disjunct.footprint;
            let visible = reported.observed & !reported.hidden | reported.transport;
            let mut values = footprint.open_values.iter();
            let unshown = values.find(|it| {
                it.tested_with.is_some()
                    && it.stored_in & visible == 0
                    && !self.is_emitted(action, &it.names)
            });
            if unshown.is_some() {
                unobserved |= action.writes & wanted;
            }

            // A state function such as a length may show no value at all, which disables the action.
            let mut subsets = self.subsets.get(&number).into_iter().flatten();
            if subsets.any(|subset| self.context.evaluator.parts(*subset).is_empty()) {
                unobserved |= action.writes & reported.hidden & wanted & !reported.transport;
            }

            if let Some(set) = footprint.open_sets.first()
                && unobserved != 0
                && (belief.unseen_choices & bit(number) != 0
                    || (0..self.candidates.len()).any(|index| self.may_hide_choice(index, number)))
            {
                let limit = format!(
                    "{} chooses from {}, and only the elements that occur in a report were tried",
                    action.name,
                    set.brief(40)
                );
                let only_tested = unshown.filter(|it| it.stored_in == 0);
                let help = match only_tested.and_then(|it| it.names.first()) {
                    Some(name) => format!(
                        "let the action choose `{name}` from the values that the state holds"
                    ),
                    None => self.advice(unobserved) + ", or make the set small",
                };
                return Some(Doubt { limit, help });
            }
        }
        None
    }
}
