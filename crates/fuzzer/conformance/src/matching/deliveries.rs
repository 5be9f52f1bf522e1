//! Keeps a node's steps from using messages that the node does not have.
//!
//! A node has the inputs of the current report, and the messages that it *holds*: its own, those from
//! processes that the simulation lacks, and those that it has buffered. An action that chooses a message
//! is offered only these. An action that reads the message variable in any other way is evaluated once
//! more, in a state without the other messages, and must take the same step there.

use modelfuzz_core::state::{Exception, Trigger};
use modelfuzz_tla::fast::{Kind, StateRef, Word};
use modelfuzz_tla::value::Value as Tla;
use modelfuzz_tla::{ActionId, EvalError};
use smallvec::SmallVec;

use super::arguments::Arguments;
use super::candidate::{Addressee, Candidate, Sequel};
use super::fate::Fate;
use super::network::{Keep, Network, Packet};
use super::rating::StepKind;
use super::search::{Inbox, Search};

/// The evaluation of an action in a candidate's state.
#[derive(Clone, Copy)]
pub struct Evaluation<'e> {
    pub candidate: usize,
    pub action: ActionId,
    pub arguments: &'e Arguments,
    pub kind: StepKind,
}

/// The successors of an [`Evaluation`], each with what is known about its step.
type Steps = SmallVec<(StateRef, StepKind), 4>;

impl Search<'_, '_> {
    /// Returns the set of messages that the next step may choose.
    pub fn inbox(&mut self, index: usize, scope: Inbox) -> Word {
        let Some(network) = self.context.matcher.flat_network() else {
            return self.context.matcher.words.any;
        };

        let candidate = &self.candidates[index];
        if let Some(queue) = self.flat_queue(candidate.state) {
            let len = self.context.evaluator.parts(queue).len();
            return self.context.evaluator.add(&Tla::interval(1, len as i64));
        }

        let mut contents = Vec::new();
        for position in self.offered_inputs(index, scope) {
            contents.extend(candidate.inputs[position].1.iter().map(|it| it.content));
        }

        if candidate.sequel != Sequel::Input {
            contents.extend(&candidate.loopback);
            if scope == Inbox::WithEarlier {
                let held = self.held_packets(network, index, false);
                contents.extend(held.iter().map(|packet| packet.content));
            }
        }
        self.set_of(&contents)
    }

    /// Returns the message variable if it is a single queue. An action chooses from that by position, so the
    /// inbox rules out nothing.
    fn flat_queue(&self, state: StateRef) -> Option<Word> {
        let network = self.context.matcher.flat_network()?;
        let container = self.context.evaluator.values(state)[network.layouts()[0].variable()];
        (self.context.evaluator.kind(container) == Kind::Seq).then_some(container)
    }

    /// Returns the positions of the inputs in an inbox. Skipping a part of a batch counts as a detour.
    fn offered_inputs(&self, index: usize, scope: Inbox) -> Vec<usize> {
        let (candidate, counts_copies) = (
            &self.candidates[index],
            self.context.matcher.counts_copies(),
        );
        if !matches!(candidate.sequel, Sequel::Any | Sequel::Input) {
            return Vec::new();
        }

        let is_in_order = counts_copies && scope == Inbox::Current;
        let positions = candidate
            .usable_inputs(counts_copies)
            .map(|(position, _)| position);
        positions
            .filter(|position| !is_in_order || *position == candidate.next_input())
            .collect()
    }

    pub fn set_of(&mut self, contents: &[Word]) -> Word {
        if contents.is_empty() {
            return self.context.matcher.words.empty_set;
        }

        let evaluator = &mut *self.context.evaluator;
        evaluator.add_set(contents).unwrap_or_else(|| {
            let values = contents.iter().map(|content| evaluator.value(*content));
            evaluator.add(&Tla::set(values.collect()))
        })
    }

    /// Evaluates an action, and returns the steps that the acting node has the messages for.
    pub fn informed_steps(
        &mut self,
        evaluation: Evaluation<'_>,
        scope: Inbox,
    ) -> Result<Steps, EvalError> {
        let Evaluation {
            candidate,
            action,
            arguments,
            mut kind,
        } = evaluation;
        kind.uses_earlier = kind.chooses_message && scope == Inbox::WithEarlier;

        // Without a node and its input, nothing says which messages the step could have used.
        let is_known =
            self.goal.actor.is_some() && !matches!(self.goal.report.trigger, Trigger::Unknown);
        let network = self.context.matcher.network.filter(|_| is_known);

        let before = self.candidates[candidate].state;
        let successors = self.context.step(action, before, &arguments.0)?;
        let mut steps = Steps::from_iter(successors.into_iter().map(|state| (state, kind)));

        if let Some(network) = network
            && !steps.is_empty()
        {
            let size = self.context.evaluator.size();
            if kind.inspects_messages || (kind.chooses_message && self.flat_queue(before).is_some())
            {
                self.check_inspection(network, evaluation, &mut steps);
            } else if kind.chooses_message {
                self.find_chosen_inputs(network, evaluation, scope, &mut steps)?;
            }
            self.context.evaluator.truncate(size);
        }
        Ok(steps)
    }

    /// Notes the input that each step has chosen, if any.
    fn find_chosen_inputs(
        &mut self,
        network: Network,
        evaluation: Evaluation<'_>,
        scope: Inbox,
        steps: &mut Steps,
    ) -> Result<(), EvalError> {
        let candidate = &self.candidates[evaluation.candidate];
        let (before, inputs, handled) =
            (candidate.state, candidate.inputs.clone(), candidate.handled);

        let mut offered = self.offered_inputs(evaluation.candidate, scope);
        let has_others = scope == Inbox::WithEarlier || !candidate.loopback.is_empty();
        if let ([only], false) = (&offered[..], has_others) {
            for (_, kind) in steps {
                kind.input = Some(*only);
            }
            return Ok(());
        }

        // Of two inputs with the same effect, the step handles the one that is still open.
        offered.sort_by_key(|position| handled & 1 << position != 0);
        for position in offered {
            let contents = Vec::from_iter(inputs[position].1.iter().map(|it| it.content));
            let mut arguments = evaluation.arguments.clone();
            arguments.set_inbox(self.set_of(&contents));

            let chosen = self.context.step(evaluation.action, before, &arguments.0)?;
            for (state, kind) in steps.iter_mut().filter(|(_, kind)| kind.input.is_none()) {
                if self.is_among(network, before, *state, &chosen) {
                    (kind.input, kind.uses_earlier) = (Some(position), false);
                }
            }
        }
        Ok(())
    }

    /// Removes the steps that depend on a message that the node does not have. Notes the input that each of
    /// the others depends on, if any.
    fn check_inspection(
        &mut self,
        network: Network,
        evaluation: Evaluation<'_>,
        steps: &mut Steps,
    ) {
        let candidate = self.candidates[evaluation.candidate].clone();
        let inputs = Vec::from_iter(candidate.usable_inputs(network.counts_copies));
        let visible = |held: &[Packet], except: Option<usize>| {
            let mut packets = held.to_vec();
            for (position, (_, matching)) in &inputs {
                packets.extend(matching.iter().filter(|_| Some(*position) != except));
            }
            packets
        };

        // Finding the messages that the node holds takes long, and most steps need none of them.
        let mut held = Vec::new();
        let mut possible = self.steps_with(network, evaluation, &visible(&held, None));
        for (state, kind) in steps.iter_mut() {
            kind.uses_earlier = !self.is_among(network, candidate.state, *state, &possible);
        }

        if steps.iter().any(|(_, kind)| kind.uses_earlier) {
            held = self.held_packets(network, evaluation.candidate, true);
            possible.extend(self.steps_with(network, evaluation, &visible(&held, None)));
            steps.retain(|(state, _)| self.is_among(network, candidate.state, *state, &possible));
        }

        for (position, _) in &inputs {
            let is_open = |kind: &StepKind| {
                kind.input
                    .is_none_or(|input| candidate.handled & 1 << input != 0)
            };
            if !steps.iter().any(|(_, kind)| is_open(kind)) {
                break;
            }

            let without = self.steps_with(network, evaluation, &visible(&held, Some(*position)));
            for (state, kind) in steps.iter_mut().filter(|(_, kind)| is_open(kind)) {
                if !self.is_among(network, candidate.state, *state, &without) {
                    kind.input = Some(*position);
                }
            }
        }
    }

    /// Returns an action's successors if the message variable holds only these packets, and what the node
    /// has just sent to itself.
    pub fn steps_with(
        &mut self,
        network: Network,
        evaluation: Evaluation<'_>,
        packets: &[Packet],
    ) -> Vec<StateRef> {
        let candidate = &self.candidates[evaluation.candidate];
        let keep = Keep {
            packets,
            contents: &candidate.loopback,
        };
        let state = network.restrict(self.context, candidate.state, &keep);

        // Without a message, an expression such as `Head(queue)` may fail to evaluate.
        let successors = self
            .context
            .step(evaluation.action, state, &evaluation.arguments.0);
        successors.unwrap_or_default()
    }

    /// Returns whether one of the `others` has the effect of the step from `before` to `after`: it has the
    /// same state, apart from the messages that were there before.
    pub fn is_among(
        &self,
        network: Network,
        before: StateRef,
        after: StateRef,
        others: &[StateRef],
    ) -> bool {
        let comparer = self.context.comparer();
        let evaluator = comparer.evaluator;

        others.iter().any(|other| {
            let changed = evaluator.changed_variables(after, *other) & self.goal.reported.relevant;
            if changed == 0 || changed & !network.bit() != 0 {
                return changed == 0;
            }

            let present = network.packets(comparer, *other);
            let added = network.traffic(comparer, before, after).added;
            (added.iter()).all(|sent| present.iter().any(|it| it.is_same(evaluator, sent)))
        })
    }

    /// Lists the messages that the acting node may handle although they are not inputs. It can read, but not
    /// handle, a message that it has addressed to another node.
    pub fn held_packets(&mut self, network: Network, index: usize, is_read: bool) -> Vec<Packet> {
        let packets = network.packets(self.context.comparer(), self.candidates[index].state);

        let mut held = Vec::new();
        for same in packets.chunk_by(|one, other| one == other) {
            // Finding a fate takes long, and only its receiver's handlers can use such a message.
            let packet = same[0];
            if !is_read
                && self.goal.reported.locality.destination.is_some()
                && self.goal.reported.locality.all_report
                && self.goal.addressee(self.context, &packet) == Addressee::OtherNode
            {
                continue;
            }

            let fate = self.fate(packet);
            let (goal, context) = (self.goal, &*self.context);
            let key = packet.key(context.evaluator);
            let mut omitted = self.candidates[index].omitted.iter();

            let is_held = if let Some(omission) = omitted.find(|it| it.key == key)
                && (!fate.was_sent() || Some(omission.sender) == goal.actor)
            {
                Some(omission.sender) == goal.actor
            } else if !fate.was_sent() {
                !context.names_faulty_node(&packet)
                    || goal.addressee(context, &packet) == Addressee::Sender
            } else if network.counts_copies {
                // A copy that is still in flight must stay in the spec for its real delivery.
                let is_spare = same.len() as i64 + fate.extra > fate.in_flight + fate.vanished;
                let is_local = || {
                    fate.senders.has_only(goal.actor)
                        && goal.addressee(context, &packet) == Addressee::Sender
                };
                is_spare && (self.is_buffered(network, &packet, fate) || is_local())
            } else {
                let is_broadcast = || goal.receiver(context, &packet).is_none();
                self.is_buffered(network, &packet, fate)
                    || (fate.remote_senders.has(goal.actor) && (is_read || is_broadcast()))
            };

            let withheld = self.withheld_kind.as_deref();
            if is_held && withheld.is_none_or(|kind| kind != packet.kind(context.evaluator)) {
                held.push(packet);
            }
        }
        held
    }

    /// Returns whether the acting node may still have a message that it has received earlier. A queue or a
    /// slot is a buffer, because the spec cannot get past a message that it has not handled.
    fn is_buffered(&self, network: Network, packet: &Packet, fate: Fate) -> bool {
        fate.receivers.has(self.goal.actor)
            && (fate.waiting.has(self.goal.actor)
                || packet.is_queued
                || network.has_slots
                || self.context.is_declared(Exception::Buffered, packet))
    }

    /// Keeps the spec from losing a message that also stands for another copy: one that is in flight, as after a
    /// broadcast or a resend, or one in a set that a node has received and may use later.
    pub fn spare_shared_messages(&mut self, start: &mut Candidate<'_>) {
        let Some(network) = self.context.matcher.network else {
            return;
        };

        let mut lost = Vec::new();
        for input @ (message, _) in start.inputs.iter() {
            if network.counts_copies {
                if !self.is_needed_by_resend(network, start.state, input) {
                    lost.push(input.clone());
                }
                continue;
            }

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
}

impl Search<'_, '_> {
    /// Returns the fate of a message, including the current report.
    pub fn fate(&mut self, packet: Packet) -> Fate {
        let key = packet.key(self.context.evaluator);
        if let Some(fate) = self.fates.get(&key) {
            return *fate;
        }

        // Continue from the last entry that has the result.
        let mut entries = self.history.iter().enumerate().rev();
        let known =
            entries.find_map(|(at, entry)| Some((at + 1, *entry.fates.borrow().get(&key)?)));
        let (start, mut earlier) = known.unwrap_or_default();
        for entry in &self.history[start..] {
            earlier.add_entry(self.context, &packet, entry);
        }
        if let Some(last) = self.history.last() {
            last.fates.borrow_mut().insert(key, earlier);
        }

        let mut fate = earlier;
        fate.add(self.context, &packet, self.goal.report, false);
        (fate.receivers, fate.waiting) = (earlier.receivers, earlier.waiting);

        self.fates.insert(key, fate);
        fate
    }
}
