//! Narrows what an action may choose: its node, its message, and its values from infinite sets.

use std::convert::Infallible;

use modelfuzz_bridge::convert_or;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{Message, Trigger};
use modelfuzz_core::trace::Value;
use modelfuzz_tla::fast::{Kind, Word};
use modelfuzz_tla::value::Value as Tla;
use modelfuzz_tla::{Disjunct, EvalError};

use super::actions::{Action, Arguments};
use super::goal::{Candidate, Sequel};
use super::network::Packet;
use super::search::Search;

/// The messages that a step may handle.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Inbox {
    /// Those that the node has just received, or sent to itself.
    Current,
    /// Also those that it may have buffered.
    WithEarlier,
}

/// What has happened to the code's copies of a spec message.
#[derive(Clone, Copy, Default)]
pub(super) struct Fate {
    was_sent: bool,
    reached_actor: bool,
    in_flight: i64,
}

impl Search<'_, '_> {
    /// Returns the arguments that leave every parameter of an action unconstrained.
    pub fn arguments(&mut self, index: usize, inbox: Word) -> Result<Arguments, EvalError> {
        let matcher = self.context.matcher;
        let action = &matcher.actions[index];

        let mut arguments = Arguments::new(matcher, action, inbox);
        if !action.disjunct.footprint.open_sets.is_empty() {
            if !self.subsets.contains_key(&index) {
                let subsets = self.open_subsets(action)?;
                self.subsets.insert(index, subsets);
            }
            arguments.0.extend_from_slice(&self.subsets[&index]);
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
        // If another node had sent something, it would have reported that.
        let reported = self.goal.reported;
        let only_sends = self.context.matcher.actions[number].only_sends(reported);
        let actor = if only_sends {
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
            Trigger::Received(inputs) => self.candidates[0].inputs.len() >= inputs.len().max(1),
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
            let elements = values
                .iter()
                .filter(|value| matches!(set.contains(value), Ok(true)));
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
                values.push((*value).clone());
            }

            // A client's value may reach any field, through a message or a hidden variable.
            if part.reads & action.writes == 0 && !is_environment {
                continue;
            }

            self.context
                .read(part, self.candidates[0].state, |comparer, word| {
                    for difference in comparer.differences(value, word) {
                        values.extend(difference.field.map(Value::str));
                        values.extend(
                            difference
                                .reported
                                .into_iter()
                                .chain(difference.key)
                                .cloned(),
                        );
                        replaced.extend(difference.spec.map(|word| comparer.evaluator.value(word)));

                        // In `x' = x + n`, the chosen value is the amount of the change.
                        if let (Some(Value::Int(new)), Some(old)) =
                            (difference.reported, difference.spec.and_then(Word::to_int))
                        {
                            values.extend(
                                [new.saturating_sub(old), old.saturating_sub(*new)].map(Value::Int),
                            );
                        }
                    }
                })?;
        }

        if other_writes != 0
            || action.disjunct.footprint.tested & self.context.matcher.message_bit() != 0
        {
            for message in self.goal.report.sent.iter().chain(self.goal.inputs) {
                values.push(message.content.clone());
            }
        }
        for (_, value) in self.goal.hints.iter().flat_map(|hint| &hint.event.fields) {
            values.push(value.clone());
        }

        // No set contains an undefined constant, but one may contain the values around it.
        let placeholder = |_| Ok::<_, Infallible>(Disjunct::any());
        let converted = values
            .iter()
            .flat_map(|value| convert_or(value, self.context.spec, placeholder));

        let mut parts = Vec::new();
        for value in converted.chain(replaced) {
            add_parts(&value, &mut parts);
        }
        Ok(parts)
    }

    /// Returns the set of messages that the next step may choose.
    pub fn inbox(&mut self, index: usize, scope: Inbox) -> Word {
        let Some(network) = self.context.matcher.flat_network() else {
            return self.context.matcher.words.any;
        };

        let candidate = &self.candidates[index];
        let state = candidate.state;
        let container = self.context.evaluator.values(state)[network.variable];
        if self.context.evaluator.kind(container) == Kind::Seq {
            // An action chooses from a queue by position.
            let len = self.context.evaluator.parts(container).len();
            return self.context.evaluator.add(&Tla::interval(1, len as i64));
        }

        let mut contents = candidate.loopback.clone();
        if candidate.sequel == Sequel::Any {
            for (_, matching) in candidate.next_inputs(network.counts_copies) {
                contents.extend(matching);
            }
        }

        if scope == Inbox::WithEarlier {
            let packets = network.packets(self.context.comparer(), state);
            for copies in packets.chunk_by(|one, other| one.content == other.content) {
                let fate = self.fate(copies[0]);

                // A copy that is still in flight must stay in the spec for its real delivery.
                let is_spare = network.counts_copies && copies.len() as i64 > fate.in_flight;
                if !fate.was_sent || (fate.reached_actor && (is_spare || !network.counts_copies)) {
                    contents.push(copies[0].content);
                }
            }
        }

        if contents.is_empty() {
            return self.context.matcher.words.empty_set;
        }

        let evaluator = &mut *self.context.evaluator;
        evaluator.add_set(&contents).unwrap_or_else(|| {
            let values = contents.iter().map(|content| evaluator.value(*content));
            evaluator.add(&Tla::set(values.collect()))
        })
    }

    /// Keeps the spec from losing an element of a set that also stands for another copy: one that is
    /// in flight, as after a broadcast, or one that a node has received and may use later.
    pub fn spare_shared_messages(&mut self, start: &mut Candidate<'_>) {
        let Some(network) = self
            .context
            .matcher
            .network
            .filter(|network| !network.counts_copies)
        else {
            return;
        };

        let mut lost = Vec::new();
        for input @ (message, _) in start.inputs.iter() {
            let comparer = self.context.comparer();
            let find = |state| {
                let mut packets = network.packets(comparer, state).into_iter();
                packets.find(|packet| packet.matches(comparer, message))
            };
            let packet = find(start.state).expect("an input matches a spec message");

            // Only deliveries since the element last entered the set count.
            let entries = self.history.iter().rev();
            let mut recent =
                entries.take_while(|entry| find(entry.before.states[0].checked.state).is_some());
            let was_received = recent.any(|entry| match &entry.report.trigger {
                Trigger::Received(inputs) => {
                    inputs.iter().any(|input| packet.matches(comparer, input))
                }
                _ => false,
            });

            if !was_received && self.fate(packet).in_flight <= 0 {
                lost.push(input.clone());
            }
        }

        start.unhandled = lost.len();
        start.inputs = lost.into();
    }

    fn fate(&mut self, packet: Packet) -> Fate {
        let comparer = self.context.comparer();
        let fingerprint = comparer.evaluator.fingerprint(packet.content);
        if let Some(fate) = self.fates.get(&fingerprint) {
            return *fate;
        }

        let count = |messages: &[Message]| {
            let matching = messages
                .iter()
                .filter(|message| packet.matches(comparer, message));
            matching.count() as i64
        };

        let mut fate = Fate::default();
        let earlier = self
            .history
            .iter()
            .map(|entry| (&*entry.report, entry.is_undone));
        for (report, is_undone) in earlier.chain([(self.goal.report, false)]) {
            let sent = if is_undone { 0 } else { count(&report.sent) };
            fate.was_sent |= sent > 0;
            fate.in_flight += sent;

            match &report.trigger {
                Trigger::Duplicated(messages) => fate.in_flight += count(messages),
                Trigger::Lost(messages) => fate.in_flight -= count(messages),
                Trigger::Received(messages) => {
                    let received = count(messages);
                    fate.in_flight -= received;
                    fate.reached_actor |= received > 0 && Some(messages[0].to) == self.goal.actor;
                }
                _ => {}
            }

            // The sender of a broadcast may handle it without using the network.
            fate.reached_actor |= sent > 0 && Some(report.sent[0].from) == self.goal.actor;
        }

        self.fates.insert(fingerprint, fate);
        fate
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
