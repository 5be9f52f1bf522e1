//! Finds the hidden variables whose guessed values may have caused a mismatch.
//!
//! Only their alternatives are worth keeping when the reports are explained again. A follower's wrong
//! reply is then a failure even if its leader's bookkeeping could have millions of values.

use modelfuzz_core::state::{Message, NodeState, Trigger};
use modelfuzz_core::trace::Value;
use modelfuzz_spec::RecordField;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::bit;
use modelfuzz_tla::hash::{Set, mix};

use super::Context;
use super::actions::Action;
use super::candidate::Candidate;
use super::compare::is_collection;
use super::focus::{Effort, Focus};
use super::goal::Goal;
use super::reported::Observable;
use super::search::Search;

impl Goal<'_> {
    /// Returns the hidden variables whose changes in this report matter.
    pub fn tracked(&self) -> u64 {
        self.focus.variables_of(self.actor) & self.reported.hidden & !self.reported.transport
    }

    pub fn tracks_held_messages(&self) -> bool {
        self.actor.is_some() && self.focus.holder == self.actor
    }

    /// Returns whether a step that the report does not show can matter.
    pub fn has_hidden_steps(&self) -> bool {
        self.tracked() != 0
            || self.tracks_held_messages()
            || self
                .focus
                .foreseen
                .iter()
                .any(|it| Some(it.from) == self.actor)
    }
}

/// What a mismatch depends on.
pub struct Causes {
    /// The indices of the actions that might have led to the report.
    pub actions: Vec<usize>,
    /// The variables that they read.
    pub variables: u64,
}

impl<'m> Search<'_, 'm> {
    /// Hashes what distinguishes a match from the others. That excludes history variables, messages that
    /// the code will never deliver, and hidden state outside the focus.
    pub fn identity(&self, candidate: &Candidate<'_>) -> u64 {
        let (reported, focus) = (self.goal.reported, self.goal.focus);
        let mut variables = reported.relevant & !self.context.matcher.message_bit();
        if self.effort == Effort::Thorough {
            variables &= !reported.hidden | reported.transport | focus.variables;
        }

        let seed = mix(
            mix(candidate.variant, candidate.held),
            candidate.debts() as u64,
        );
        let mut hash = self
            .context
            .hash_variables(candidate.state, variables, seed);

        let comparer = self.context.comparer();
        for (node, variables) in &focus.entries {
            for (index, whole) in comparer
                .evaluator
                .values(candidate.state)
                .iter()
                .enumerate()
            {
                if variables & bit(index) != 0 {
                    let entry = comparer.entry(*whole, &Value::Node(*node));
                    hash = mix(
                        hash,
                        comparer.evaluator.fingerprint(entry.unwrap_or(*whole)),
                    );
                }
            }
        }
        hash
    }

    /// Widens the goal's focus to everything that this failed search depends on.
    pub fn widened_focus(&mut self, causes: &Causes) -> Focus {
        let reported = self.goal.reported;
        let mut focus = self.goal.focus.clone();
        focus.observed |= reported.observed;

        let suspects = causes.variables & self.unknown_variables();
        if reported.outbox.variables != 0
            && focus.foreseen_until.replace(self.history.len()) != Some(self.history.len())
        {
            focus.foreseen.splice(..0, self.goal.sent.iter().cloned());
        }

        let (suspects, carried) = (self.with_origins(suspects), self.carried_by_messages());
        let carried = self.with_origins(carried);
        let idle = self.idle_bounds((suspects | carried) & !focus.all_variables());

        let suspects = suspects & !idle;
        match self.sole_actor() {
            Some(_) if suspects & !focus.variables_of(self.goal.actor) == 0 => {}
            Some(actor) => focus.entries.push((actor, suspects)),
            None => focus.variables |= suspects,
        }

        focus.variables |= carried & !idle;
        focus
    }

    /// Follows the data flow backwards from what this failed search could not explain.
    pub fn causes(&mut self) -> Result<Causes, EvalError> {
        let actions = &self.context.matcher.actions;
        let mut possible = Vec::new();
        for number in 0..actions.len() {
            if self.gave_up || self.may_be_enabled(number)? {
                possible.push(number);
            }
        }

        let trace = |mut variables: u64| loop {
            let before = variables;
            let mut writers = possible.clone();
            writers.retain(|number| actions[*number].writes & before != 0);
            for footprint in writers
                .iter()
                .map(|number| &actions[*number].disjunct.footprint)
            {
                variables |= footprint.tested | footprint.sources(before);
            }

            if variables == before {
                return Causes {
                    actions: writers,
                    variables,
                };
            }
        };

        // One field that no path reaches is enough. Otherwise only their combination is out of reach.
        let mut stuck = Vec::new();
        for (position, (part, _)) in self.goal.fields.iter().enumerate() {
            if self
                .candidates
                .iter()
                .all(|candidate| candidate.distances[position].0 > 0)
            {
                stuck.push(trace(part.reads));
            }
        }

        let unknown = self.unknown_variables();
        let simplest = stuck
            .into_iter()
            .min_by_key(|it| (it.variables & unknown).count_ones());
        let mut causes = simplest.unwrap_or_else(|| trace(self.goal.reported.observed));
        if !self.goal.hints.is_empty() {
            causes.variables = u64::MAX;
        }
        Ok(causes)
    }

    /// Returns the variables whose values before the report are partly guesses.
    fn unknown_variables(&self) -> u64 {
        let reported = self.goal.reported;
        let before = self
            .history
            .last()
            .map_or(0, |entry| entry.reported.unseen());
        let mut unknown = (reported.hidden | (before & reported.relevant)) & !reported.transport;

        // A node may report a variable only in some roles.
        let is_own = |state: &NodeState| state.node.to_node() == self.goal.actor;
        let mut earlier = self.history.iter().rev();
        let last = earlier.position(|entry| entry.report.nodes.iter().any(is_own));
        if let (Some(age), Some(_)) = (last, self.sole_actor()) {
            let entry = &self.history[self.history.len() - 1 - age];
            for part in &entry.reported.parts {
                if matches!(part.observable, Observable::Variable(_))
                    && !part.omits_fields
                    && entry.value(part).is_some()
                {
                    unknown &= !part.reads;
                }
            }
        }
        unknown
    }

    /// Returns false if a guard disables an action in every candidate, whatever the unknown variables hold.
    fn may_be_enabled(&mut self, number: usize) -> Result<bool, EvalError> {
        let action = &self.context.matcher.relaxed[number];
        let footprint = &action.disjunct.footprint;
        let unknown = self.unknown_variables() | self.goal.reported.outbox.variables;

        let allowed =
            Vec::from_iter((0..self.candidates.len()).filter(|index| self.allows(*index, number)));

        // An earlier guess may have used up the message that a handler needs.
        if footprint.chooses_message
            || footprint.branches & unknown != 0
            || !footprint.open_sets.is_empty()
        {
            return Ok(!allowed.is_empty());
        }

        let mut seen = Set::default();
        for index in allowed {
            let state = self.candidates[index].state;
            if !seen.insert(self.context.hash_variables(state, footprint.tested, 0)) {
                continue;
            }

            let mut arguments = self.arguments(number, self.context.matcher.words.empty_set)?;
            self.pin_sole_actor(number, &mut arguments);

            // Without its guards, an action may fail to evaluate.
            let mut is_enabled_without = |is_skipped: &dyn Fn(u64) -> bool| {
                let guards =
                    (0..footprint.guards.len()).filter(|at| is_skipped(footprint.guards[*at].1));
                arguments.skip_guards(self.context, guards);
                let Context {
                    spec, evaluator, ..
                } = self.context;
                evaluator
                    .is_enabled(spec, action.disjunct.id, state, &arguments.0)
                    .unwrap_or(true)
            };

            // If an unknown set is empty, the guards within its quantifier prove nothing.
            if is_enabled_without(&|reads| reads & unknown != 0)
                || (footprint.bounds & unknown != 0 && !is_enabled_without(&|_| true))
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Adds the hidden variables that have influenced these in earlier reports.
    fn with_origins(&self, mut variables: u64) -> u64 {
        let reported = self.goal.reported;
        let earlier = self.history.iter().map(|entry| entry.reported.unseen());
        let hidden = earlier.fold(reported.hidden, |all, more| all | more) & !reported.transport;

        variables &= hidden;
        loop {
            let before = variables;
            for action in self
                .context
                .matcher
                .actions
                .iter()
                .filter(|it| it.writes & before != 0)
            {
                let footprint = &action.disjunct.footprint;
                variables |= (footprint.tested | footprint.sources(before)) & hidden;
            }
            if variables == before {
                return variables;
            }
        }
    }

    /// Returns the variables that may have reached a receiver in message fields that the code omits.
    fn carried_by_messages(&mut self) -> u64 {
        let mut received = Vec::from_iter(self.goal.inputs);
        for entry in self.history {
            if let Trigger::Received(messages) = &entry.report.trigger {
                received.extend(messages);
            }
        }
        received.retain(|message| {
            self.context.matcher.network.is_some() && has_record(&message.content)
        });

        let mut carried = 0;
        for message in received {
            let constructors = self.constructors(message);
            if constructors.is_empty() {
                return u64::MAX;
            }

            for (action, fields) in &constructors {
                for field in *fields {
                    carried |= match field_of(message, field) {
                        Some(value) if has_record(value) => field.copies,
                        Some(_) => 0,
                        None if constructors.len() == 1 => field.reads,
                        None => field.reads | action.disjunct.footprint.tested,
                    };
                }
            }
        }
        carried
    }

    /// Lists the record constructors that may produce a message.
    fn constructors(&mut self, message: &Message) -> Vec<(&'m Action, &'m [RecordField])> {
        let Value::Record(reported) = &message.content else {
            return Vec::new();
        };

        let mut found = Vec::new();
        for action in &self.context.matcher.actions {
            for fields in &action.disjunct.footprint.records {
                let mut fitting = 0;
                for field in fields {
                    let constant = field
                        .constant
                        .as_ref()
                        .map(|it| self.context.evaluator.add(it));
                    let fits = |value| {
                        constant.is_none_or(|it| self.context.comparer().matches(value, it))
                    };
                    fitting += usize::from(field_of(message, field).is_some_and(fits));
                }
                if fitting == reported.len() {
                    found.push((action, &fields[..]));
                }
            }
        }
        found
    }
}

fn field_of<'v>(message: &'v Message, field: &RecordField) -> Option<&'v Value> {
    let Value::Record(fields) = &message.content else {
        return None;
    };
    let (_, value) = fields
        .iter()
        .find(|(name, _)| **name == *field.name.as_str())?;
    Some(value)
}

/// Only a record can omit a part of the spec's value.
fn has_record(value: &Value) -> bool {
    match value {
        Value::Seq(items) | Value::Set(items) => items.iter().any(has_record),
        _ => is_collection(value),
    }
}
