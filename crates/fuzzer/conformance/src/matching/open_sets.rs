//! Chooses the values to try from an *open set*, which is too large to enumerate, such as `Nat`.
//!
//! A step usually shows its value in the report, so the report's own values are enough. To find out whether it
//! might not, the step is tried once more with a value that occurs nowhere.

use std::borrow::Cow;
use std::convert::Infallible;

use modelfuzz_bridge::convert_or;
use modelfuzz_core::state::Trigger;
use modelfuzz_core::trace::Value;
use modelfuzz_spec::Disjunct;
use modelfuzz_tla::fast::{StateRef, Word, bit};
use modelfuzz_tla::value::Value as Tla;
use modelfuzz_tla::{EvalError, cold_sort};

use super::actions::Action;
use super::candidate::Candidate;
use super::search::{Inbox, Search};

/// No report is likely to contain this number, and an action can still count up to it.
const UNSEEN_NUMBER: i64 = 241;

impl Search<'_, '_> {
    /// Replaces each open set of an action with the elements that are worth trying.
    pub(super) fn open_subsets(&mut self, action: &Action) -> Result<Vec<Word>, EvalError> {
        if let Trigger::Called(call) = &self.goal.report.trigger
            && !action.operations.is_empty()
        {
            return self.subsets_for_call(action, call);
        }

        let values = self.reported_values(action)?;
        let mut subsets = Vec::new();
        let footprint = &action.disjunct.footprint;
        for (set, value) in footprint.open_sets.iter().zip(&footprint.open_values) {
            if is_small(action, set) {
                subsets.push(self.context.evaluator.add(set));
                continue;
            }

            // No report shows a value that is only tested, but it usually equals one that it is tested with.
            let tested_with = value.tested_with.filter(|_| value.stored_in == 0);
            let others = self.values_in(tested_with.unwrap_or(0));

            let elements = values.iter().chain(&others);
            let elements = Vec::from_iter(elements.filter(|it| set.has_element(it)));
            let subset = Tla::set(elements.into_iter().cloned().collect());
            subsets.push(self.context.evaluator.add(&subset));
        }
        Ok(subsets)
    }

    /// Lists everything in some variables before the report, and if there are any, the report's own atoms.
    fn values_in(&self, variables: u64) -> Vec<Tla> {
        if variables == 0 {
            return Vec::new();
        }

        let fields = self.goal.fields.iter().map(|(_, value)| *value);
        let mut parts =
            self.parts_of(fields.filter(|it| matches!(it, Value::Int(_) | Value::Str(_))));

        let evaluator = &*self.context.evaluator;
        for (index, word) in evaluator
            .values(self.candidates[0].state)
            .iter()
            .enumerate()
        {
            if variables & bit(index) != 0 {
                add_parts(&evaluator.value(*word), &mut parts);
            }
        }
        parts
    }

    /// Adds a bit to `actions` for each one that may have chosen a value that the report does not show, on the way
    /// to one of these candidates.
    pub fn unseen_choices(&mut self, matches: &[usize], mut actions: u64) -> u64 {
        let mut steps = Vec::from_iter(matches.iter().flat_map(|index| self.path(*index)));
        cold_sort::sort(&mut steps);
        steps.dedup();

        for index in steps {
            let step = self.candidates[index].step.clone();
            for (number, action) in self.context.matcher.actions.iter().enumerate() {
                let before = match &step {
                    Some((parent, name)) => (action.name == *name).then_some(*parent),
                    // An input counts as lost if its handler has found no value.
                    None if self.goal.inputs.is_empty() => None,
                    None => self.tests_messages(action).then_some(index),
                };

                if actions & bit(number) == 0
                    && before.is_some_and(|before| self.may_hide_choice(before, number))
                {
                    actions |= bit(number);
                }
            }
        }
        actions
    }

    /// Returns false if an action has no use for any value but those that the search tries after a candidate.
    pub fn may_hide_choice(&mut self, index: usize, number: usize) -> bool {
        let action = &self.context.matcher.actions[number];
        if action.disjunct.footprint.open_sets.is_empty()
            || !action.operations.is_empty()
            || !self.allows(index, number)
        {
            return false;
        }

        // The action may fail to evaluate for the value, which proves nothing.
        self.takes_unseen_value(index, number).unwrap_or(true)
    }

    fn takes_unseen_value(&mut self, index: usize, number: usize) -> Result<bool, EvalError> {
        let action = &self.context.matcher.actions[number];
        let open_sets = &action.disjunct.footprint.open_sets;

        let inbox = self.inbox(index, Inbox::WithEarlier);
        let mut arguments = self.arguments(number, inbox)?;
        self.pin_sole_actor(number, &mut arguments);
        let tried = arguments.0.len() - open_sets.len();

        let (parent, size) = (
            self.candidates[index].clone(),
            self.context.evaluator.size(),
        );
        let mut reached = self
            .context
            .step(action.disjunct.id, parent.state, &arguments.0)?;
        reached.push(parent.state);

        // The value stands for all others, so no test of it may count.
        let relaxed = &self.context.matcher.relaxed[number].disjunct;
        let (guards, open_guards) = (&relaxed.footprint.guards, &relaxed.footprint.open_guards);
        let skipped = (0..guards.len()).filter(|at| open_guards.contains(&guards[*at].0));
        arguments.skip_guards(self.context, skipped);

        let text = Tla::Str(self.context.spec.symbol("<unseen>"));
        let unseen = [Tla::Int(UNSEEN_NUMBER), text];

        for (position, set) in open_sets.iter().enumerate() {
            let values = Vec::from_iter(unseen.iter().filter(|it| set.has_element(it)));
            if values.is_empty() || relaxed.footprint.branches_on_open_value {
                return Ok(true);
            }

            // The other sets may need an unseen value at the same time.
            for (other, set) in open_sets.iter().enumerate() {
                let subset = self.subsets[&number][other];
                let known = self.context.evaluator.parts(subset).iter();
                let known = known.map(|it| self.context.evaluator.value(*it));

                let mut elements = Vec::from_iter(known.filter(|_| other != position));
                elements.extend(unseen.iter().filter(|it| set.has_element(it)).cloned());
                arguments.0[tried + other] = self.context.evaluator.add(&Tla::set(elements));
            }

            for state in self.context.step(relaxed.id, parent.state, &arguments.0)? {
                let kind = self.kind(action);
                let changes = |it: &StateRef| self.context.evaluator.changed_variables(*it, state);
                if reached
                    .iter()
                    .all(|it| changes(it) & self.goal.reported.relevant != 0)
                    && !self.is_locked(kind, parent.state, state)?
                    && let Some(step) =
                        (self.goal).rate(self.context, &parent, (&action.name, state), kind)?
                    && !self.is_refuted(&parent, &step.candidate, &values)?
                {
                    return Ok(true);
                }
            }
        }

        self.context.evaluator.truncate(size);
        Ok(false)
    }

    /// Returns whether the report rules out a step that has chosen one of these values.
    fn is_refuted(
        &mut self,
        parent: &Candidate<'_>,
        next: &Candidate<'_>,
        values: &[&Tla],
    ) -> Result<bool, EvalError> {
        let due = |it: &Candidate<'_>| it.omitted.iter().filter(|it| it.is_due).count();
        if next.strays_from(parent) || due(next) > due(parent) {
            return Ok(true);
        }

        for (part, value) in &self.goal.fields {
            let shows_value = self.context.read(part, next.state, |comparer, word| {
                let differences = comparer.unlabelled_differences(value, word);
                let mut wrong = differences.iter().filter_map(|it| it.spec);
                wrong.any(|it| {
                    comparer
                        .evaluator
                        .value(it)
                        .has_part(&|part| values.contains(&part))
                })
            });
            if shows_value? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Collects the values that an action may have chosen. Of a long log, only the new part counts.
    pub(super) fn reported_values(&mut self, action: &Action) -> Result<Vec<Tla>, EvalError> {
        let mut values = Vec::new();
        let mut replaced = Vec::new();

        let own = self.goal.own_variables();
        let other_writes = action.writes & self.goal.reported.relevant & !own;
        let is_environment = (action.writes | action.disjunct.footprint.tested) & own == 0;

        for (part, value) in &self.goal.fields {
            if let Value::Int(_) | Value::Str(_) = value
                && part.reads & (action.writes | action.disjunct.footprint.tested) != 0
            {
                values.push(Cow::Borrowed(*value));
            }

            // A client's value may reach any field, through a message or a hidden variable.
            if part.reads & action.writes == 0 && !is_environment {
                continue;
            }

            self.context
                .read(part, self.candidates[0].state, |comparer, word| {
                    for difference in comparer.unlabelled_differences(value, word) {
                        let reported = difference.reported.into_iter().chain(difference.key);
                        values.extend(difference.field.map(Value::str).map(Cow::Owned));
                        values.extend(reported.map(Cow::Borrowed));
                        replaced.extend(difference.spec.map(|word| comparer.evaluator.value(word)));

                        // In `x' = x + n`, the chosen value is the amount of the change.
                        if let (Some(Value::Int(new)), Some(old)) =
                            (difference.reported, difference.spec.and_then(Word::to_int))
                        {
                            let amounts = [new.saturating_sub(old), old.saturating_sub(*new)];
                            values.extend(amounts.map(Value::Int).map(Cow::Owned));
                        }
                    }
                })?;
        }

        if other_writes != 0
            || action.disjunct.footprint.tested & self.context.matcher.message_bit() != 0
        {
            for message in self.goal.report.sent.iter().chain(self.goal.inputs) {
                values.push(Cow::Borrowed(&message.content));
            }
        }
        for (_, value) in self.goal.hints.iter().flat_map(|hint| &hint.event.fields) {
            values.push(Cow::Borrowed(value));
        }

        if let Trigger::Called(call) = &self.goal.report.trigger {
            values.extend(call.arguments.iter().map(|(_, value)| Cow::Borrowed(value)));
        }

        let mut parts = self.parts_of(values.iter().map(|value| &**value));
        for value in &replaced {
            add_parts(value, &mut parts);
        }
        Ok(parts)
    }

    /// Converts reported values, and lists them with everything in them.
    pub(super) fn parts_of<'v>(&self, values: impl Iterator<Item = &'v Value>) -> Vec<Tla> {
        // No set contains an undefined constant, but one may contain the values around it.
        let placeholder = |_| Ok::<_, Infallible>(Disjunct::any());

        let mut parts = Vec::new();
        for value in values {
            let Ok(converted) = convert_or(value, self.context.spec, placeholder);
            add_parts(&converted, &mut parts);
        }
        parts
    }
}

/// Returns whether a set is open only because it belongs to a request action.
pub(super) fn is_small(action: &Action, set: &Tla) -> bool {
    let closed = &action.disjunct.footprint.closed_sets;
    closed.iter().any(|(_, closed)| closed == set)
}

/// Adds a value and everything in it.
fn add_parts(value: &Tla, parts: &mut Vec<Tla>) {
    parts.push(value.clone());

    let items = match value {
        Tla::Set(set) => set.as_slice(),
        other => other.range().unwrap_or_default(),
    };
    for item in items {
        add_parts(item, parts);
    }
}
