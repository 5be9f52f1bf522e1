//! Rates one step: what it explains, and whether it is a detour.

use std::rc::Rc;

use modelfuzz_core::state::{Exception, FaultAction};
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::{StateRef, Word};
use modelfuzz_tla::hash::mix;

use super::candidate::{Addressee, Omission};
use super::candidate::{Candidate, Sequel, tick_off};
use super::goal::Goal;
use super::large_numbers::is_opaque;
use super::network::{Network, Packet, Route, Traffic};
use super::{Context, Flaw};

/// What is known about a step apart from its states.
#[derive(Clone, Copy, Default)]
pub struct StepKind {
    pub is_hinted: bool,
    /// Whether this is the spec's action for the fault in the report.
    pub is_fault: bool,
    /// Whether the action is independent of all that has been sent or staged.
    pub commutes: bool,
    /// Whether the action takes the report's call.
    pub is_request: bool,
    /// Whether the action chooses a message from its inbox argument.
    pub chooses_message: bool,
    /// Whether the action reads the message variable in any other way.
    pub inspects_messages: bool,
    /// Whether the step may use a message from an earlier report.
    pub uses_earlier: bool,
    /// Whether the step may be another node's, and so counts only if it sends or stages an expected message.
    pub must_send: bool,
    /// The position of the input that the step uses, if any.
    pub input: Option<usize>,
}

/// A step that may be part of the explanation.
pub struct Step<'a> {
    pub candidate: Candidate<'a>,
    /// Whether the step sends or stages expected messages and does nothing else.
    pub only_sends: bool,
    /// A hash of the spec messages that were taken for the code's.
    pub reading: u64,
}

/// How a step changes the distances of the reported fields.
#[derive(Default)]
struct Approach {
    /// Whether a field is closer than anywhere else on the path.
    is_nearest: bool,
    is_nearer: bool,
    is_further: bool,
}

/// What a step's [`Traffic`] means for the report.
#[derive(Default)]
struct Delivery {
    traffic: Traffic,
    /// The added messages that the report lacks.
    others: Vec<Packet>,
    is_queued: bool,
    reading: u64,
}

impl<'a> Goal<'a> {
    /// Rates a step of an action from `parent` to `state`. Returns `None` if it cannot be of any use.
    pub fn rate(
        &self,
        context: &mut Context<'_>,
        parent: &Candidate<'a>,
        (action, state): (&str, StateRef),
        kind: StepKind,
    ) -> Result<Option<Step<'a>>, EvalError> {
        let changed = context.evaluator.changed_variables(parent.state, state);
        let changed = changed & self.reported.relevant;
        let mut next = Candidate {
            state,
            sequel: Sequel::Any,
            has_request: parent.has_request || kind.is_request,
            ..parent.clone()
        };

        let approach = self.approach(context, changed, &mut next)?;
        let mut delivery = Delivery::default();
        if let Some(network) = context.matcher.network {
            delivery = self.deliver(context, network, parent.state, &mut next);

            // Many specs never remove a message from their set.
            if let Some(input) = kind.input
                && !network.counts_copies
                && next.handled == parent.handled
            {
                next.handled |= 1 << input;
            }
        }
        if changed & self.reported.outbox.reads != 0 || next.unsent != parent.unsent {
            next.staged = self.staged(context, state, next.unsent)?;
        }

        let is_network_fault = self.fault.is_some_and(FaultAction::affects_network);
        next.unhandled -= (next.handled & !parent.handled).count_ones() as usize;
        next.unhandled -= usize::from(kind.is_fault && !is_network_fault && next.unhandled > 0);
        next.hints_left -= usize::from(kind.is_hinted);

        if changed & !context.matcher.message_bit() != 0 || !delivery.traffic.added.is_empty() {
            next.effective |=
                kind.input.map_or(0, |input| 1 << input) | next.handled & !parent.handled;
        }

        let uses_input = kind.input.is_some() || next.unhandled < parent.unhandled;
        if parent.sequel == Sequel::Input && !uses_input {
            return Ok(None);
        }

        let sends_expected =
            next.unsent != parent.unsent || parent.unstaged() & !next.unstaged() != 0;
        if kind.must_send && !sends_expected {
            return Ok(None);
        }

        // A path has finitely many free steps: each one sets a record, or gets strictly closer.
        let is_progress = kind.is_hinted
            || next.loose_ends() < parent.loose_ends()
            || sends_expected
            || approach.is_nearest
            || (approach.is_nearer && !approach.is_further);

        let keeps_message = self.tracks_held_messages() && self.hold(context, &delivery, &mut next);

        let only_messages = changed & !self.reported.transport == 0;
        let stages_surplus =
            self.reported.outbox.is_dedicated && next.staged.surplus > parent.staged.surplus;
        if parent.sequel == Sequel::Release {
            if delivery.traffic.added.is_empty() {
                return Ok(None);
            }
            let is_out = next.staged.loopback < parent.staged.loopback;
            next.sequel = if is_out {
                Sequel::Receive
            } else {
                Sequel::Release
            };
        } else if !is_progress {
            if is_network_fault {
                return Ok(None);
            }
            if only_messages && !keeps_message {
                match self.sequel(context, parent, &next, changed, &delivery) {
                    Some(sequel) => next.sequel = sequel,
                    None => return Ok(None),
                }
            }

            let is_hidden = changed & self.tracked() != 0
                || keeps_message
                || next.staged.foreseen > parent.staged.foreseen;
            next.cost += if approach.is_further { 2 } else { 1 };
            next.hidden_cost += usize::from(!approach.is_further && is_hidden);
        } else if stages_surplus && !kind.is_fault && !kind.is_hinted {
            next.cost += 1;
            next.hidden_cost += usize::from(!only_messages);
        }

        if next.sequel == Sequel::Receive {
            next.loopback = delivery
                .traffic
                .added
                .iter()
                .map(|packet| packet.content)
                .collect();
        }

        // The other faults have no node that could send anything.
        let has_sender = matches!(self.fault, None | Some(FaultAction::Restart));
        for packet in delivery.others.iter().filter(|_| has_sender) {
            if let Some(omission) = self.omission(context, packet, action, next.handled != 0) {
                Rc::make_mut(&mut next.omitted).push(omission);
            }
        }

        let is_visible = kind.is_hinted
            || approach.is_nearer
            || approach.is_further
            || next.unsent != parent.unsent
            || next.debts() != parent.debts();
        next.is_quiet &= !is_visible && !uses_input;

        // No later report can take these steps.
        let is_due = uses_input || sends_expected || kind.is_request;
        next.is_overrun = !is_due && (parent.is_overrun || parent.is_match());

        // Staged messages that fit the same one in the code differ only in the outbox.
        let mut reading = delivery.reading;
        if next.staged.expected & !parent.staged.expected != 0 {
            reading = context.hash_variables(state, self.reported.outbox.variables, reading);
        }

        Ok(Some(Step {
            only_sends: only_messages
                && sends_expected
                && next.cost == parent.cost
                && delivery.traffic.removed.is_empty()
                && delivery.others.is_empty()
                && !delivery.is_queued
                && !next.staged.is_queued,
            reading,
            candidate: next,
        }))
    }

    /// Updates the hash of the messages that the node holds. Returns whether the step sends a message that the
    /// code need not send, and no other unexpected one.
    fn hold(&self, context: &Context<'_>, delivery: &Delivery, next: &mut Candidate<'_>) -> bool {
        let fingerprint = |packet: &Packet| context.evaluator.fingerprint(packet.content);
        for packet in &delivery.others {
            next.held = next.held.wrapping_add(fingerprint(packet));
        }
        for packet in &delivery.traffic.removed {
            next.held = next.held.wrapping_sub(fingerprint(packet));
        }

        let is_kept = |packet| {
            !self.addressee(context, packet).is_remote()
                || context.is_declared(Exception::Unsent, packet)
        };
        !delivery.others.is_empty() && delivery.others.iter().all(is_kept)
    }

    /// Returns what must follow a detour that only moves messages, or `None` if nothing can.
    fn sequel(
        &self,
        context: &Context<'_>,
        parent: &Candidate<'_>,
        next: &Candidate<'_>,
        changed: u64,
        delivery: &Delivery,
    ) -> Option<Sequel> {
        // Taking a message from a queue lets the next one through.
        let unblocks = delivery.is_queued && !delivery.traffic.removed.is_empty();

        if !delivery.traffic.added.is_empty() {
            Some(Sequel::Receive)
        } else if next.staged.surplus > parent.staged.surplus && !unblocks {
            None
        } else if next.staged.loopback > parent.staged.loopback {
            Some(Sequel::Release)
        } else {
            let settles = next.omitted.len() < parent.omitted.len();
            (unblocks || settles || changed & !context.matcher.message_bit() != 0)
                .then_some(Sequel::Any)
        }
    }

    fn approach(
        &self,
        context: &mut Context<'_>,
        changed: u64,
        next: &mut Candidate<'_>,
    ) -> Result<Approach, EvalError> {
        let mut approach = Approach::default();
        for ((part, value), (distance, smallest)) in self.fields.iter().zip(&mut next.distances) {
            if part.reads & changed != 0 {
                let new = context.read(part, next.state, |comparer, word| {
                    comparer.distance(value, word)
                })?;
                approach.is_nearest |= new < *smallest;
                approach.is_nearer |= new < *distance;
                approach.is_further |= new > *distance;
                (*distance, *smallest) = (new, new.min(*smallest));
            }
        }
        Ok(approach)
    }

    /// Matches a step's messages with those in the report.
    fn deliver(
        &self,
        context: &Context<'_>,
        network: Network,
        before: StateRef,
        next: &mut Candidate<'a>,
    ) -> Delivery {
        let values = context.evaluator.values(next.state);
        if (network.layouts().iter()).any(|it| is_opaque(context.evaluator, values[it.variable()]))
        {
            context.matcher.flaw.set(Some(Flaw::LargeNumber));
        }

        let comparer = context.comparer();
        let traffic = network.traffic(comparer, before, next.state);
        let mut delivery = Delivery::default();

        let is_duplication = self.fault == Some(FaultAction::Duplication);
        let handled = if is_duplication {
            &traffic.added
        } else {
            &traffic.removed
        };
        for packet in handled {
            let input = next
                .usable_inputs(network.counts_copies)
                .find(|(_, (message, _))| packet.matches(comparer, message));
            if let Some((position, _)) = input {
                next.handled |= 1 << position;
                delivery.reading = mix_route(delivery.reading, packet.route);
                continue;
            }

            let is_own = |own: &Word| context.evaluator.same(*own, packet.content);
            if let Some(position) = next.loopback.iter().position(is_own) {
                next.loopback.remove(position);
            }

            // A message that the node takes back was for itself, unless it names another receiver.
            let key = packet.key(context.evaluator);
            let is_own = |it: &Omission| Some(it.sender) == self.actor && it.key == key;
            if let Some(position) = next.omitted.iter().position(is_own)
                && (self.reported.locality.destination.is_none()
                    || next.omitted[position].addressee != Addressee::OtherNode)
            {
                Rc::make_mut(&mut next.omitted).remove(position);
            }
        }

        for packet in &traffic.added {
            let is_expected = self.is_sent(context, packet, &mut next.unsent);
            if is_expected {
                tick_off(context, packet, self.sent, &mut next.maybe_unsent);
                let content = context.evaluator.fingerprint(packet.content);
                delivery.reading = mix_route(mix(delivery.reading, content), packet.route);
            } else {
                delivery.others.push(*packet);
            }
            if !is_expected || !network.counts_copies {
                next.loopback.push(packet.content);
            }
        }

        delivery.is_queued = traffic
            .added
            .iter()
            .chain(&traffic.removed)
            .any(|packet| packet.is_queued);
        delivery.traffic = traffic;
        delivery
    }
}

fn mix_route(hash: u64, route: Route) -> u64 {
    route
        .iter()
        .flatten()
        .fold(hash, |hash, node| mix(hash, node.0.into()))
}
