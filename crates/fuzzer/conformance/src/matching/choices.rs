//! Narrows what an action may choose: its node, and its values from infinite sets.

use std::borrow::Cow;
use std::convert::Infallible;

use modelfuzz_bridge::convert_or;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::Trigger;
use modelfuzz_core::trace::Value;
use modelfuzz_spec::Disjunct;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::Word;
use modelfuzz_tla::value::Value as Tla;

use super::actions::Action;
use super::arguments::Arguments;
use super::search::Search;

impl Search<'_, '_> {
    /// Returns the arguments that leave every parameter of an action unconstrained.
    pub fn arguments(&mut self, index: usize, inbox: Word) -> Result<Arguments, EvalError> {
        let matcher = self.context.matcher;
        let action = &matcher.actions[index];

        let mut arguments = Arguments::new(matcher, action, inbox);
        let shows_evidence = action.disjunct.footprint.evidence & self.goal.reported.relevant != 0;
        if !shows_evidence && self.goal.hints.is_empty() {
            arguments.take_whole_quorums();
        }

        if !action.disjunct.footprint.open_sets.is_empty() {
            if !self.subsets.contains_key(&index) {
                let subsets = self.open_subsets(action)?;
                self.subsets.insert(index, subsets);
            }
            arguments.0.extend(&self.subsets[&index]);
        }
        Ok(arguments)
    }

    /// Binds the parameter that most likely stands for the node that has acted.
    pub fn pin_actor(&self, number: usize, arguments: &mut Arguments) {
        let matcher = self.context.matcher;
        if !self.pin_sole_actor(number, arguments) {
            arguments.pin_first(matcher, &matcher.actions[number], self.goal.actor);
        }
    }

    /// Restricts an action to the acting node if that rules out no explanation, and returns whether it did.
    pub fn pin_sole_actor(&self, number: usize, arguments: &mut Arguments) -> bool {
        // If another node had sent or received something, it would have reported that.
        let (reported, action) = (self.goal.reported, &self.context.matcher.actions[number]);
        let footprint = &action.disjunct.footprint;
        let uses = action.writes | footprint.tested | footprint.inspected;
        let communicates = action.fault.is_none() && uses & reported.transport != 0;
        let actor = if communicates || action.only_sends(reported) {
            self.sole_sender()
        } else {
            self.sole_actor()
        };

        if let Some(actor) = actor
            && let Some(parameter) = reported.locality.own_parameters[number]
        {
            arguments.pin(parameter, self.context.matcher.words.nodes[actor.index()]);
            return true;
        }
        false
    }

    /// Returns the acting node if no other node's steps can help to explain the report.
    pub fn sole_actor(&self) -> Option<NodeId> {
        self.sole_sender()
            .filter(|_| self.goal.reported.locality.is_local)
    }

    /// Returns the acting node if the spec has already sent all messages of the others.
    pub fn sole_sender(&self) -> Option<NodeId> {
        // If the spec lacks the input, its sender may have to act first.
        let has_inputs = match &self.goal.report.trigger {
            Trigger::Unknown => false,
            Trigger::Received(inputs) => {
                self.context.matcher.network.is_some()
                    && self.candidates[0].inputs.len() >= inputs.len()
            }
            _ => true,
        };
        self.goal
            .actor
            .filter(|_| has_inputs && self.goal.reported.locality.all_report)
    }

    /// Replaces each set such as `Nat` with those of its elements that occur in the report.
    fn open_subsets(&mut self, action: &Action) -> Result<Vec<Word>, EvalError> {
        let values = self.reported_values(action)?;

        let mut subsets = Vec::new();
        for set in &action.disjunct.footprint.open_sets {
            let elements = values.iter().filter(|value| set.has_element(value));
            subsets.push(
                self.context
                    .evaluator
                    .add(&Tla::set(elements.cloned().collect())),
            );
        }
        Ok(subsets)
    }

    /// Collects the values that an action may have chosen. Of a long log, only the new part counts.
    fn reported_values(&mut self, action: &Action) -> Result<Vec<Tla>, EvalError> {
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

        let mut parts = Vec::new();
        for value in &replaced {
            add_parts(value, &mut parts);
        }

        // No set contains an undefined constant, but one may contain the values around it.
        let placeholder = |_| Ok::<_, Infallible>(Disjunct::any());
        for value in &values {
            let Ok(converted) = convert_or(value, self.context.spec, placeholder);
            add_parts(&converted, &mut parts);
        }
        Ok(parts)
    }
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
