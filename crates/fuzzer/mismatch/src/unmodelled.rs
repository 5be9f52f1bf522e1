//! Recognises mismatches that are due to something that the network does, and the spec does not model.
//!
//! The network is blamed only if the report conforms once the spec has the input at hand.

use modelfuzz_conformance::failure::Failure;
use modelfuzz_conformance::matching::focus::Effort;
use modelfuzz_conformance::matching::history::{Belief, Entry, Hypothesis};
use modelfuzz_conformance::matching::network::{Keep, Packet};
use modelfuzz_conformance::matching::search::Search;
use modelfuzz_conformance::matching::suspects::Causes;
use modelfuzz_core::state::{FaultAction, Message, Trigger};
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::{StateRef, bit};

use crate::FailedSearch;

/// What the network has to do with a mismatch.
pub enum Blame {
    /// The spec does not fit the simulated network. This says how.
    Setup(String),
    /// The mismatch is a failure, but this may explain it.
    Note(String),
    /// The report differs in this way even if the spec has the input.
    Code(Box<Failure>),
}

impl<'a> FailedSearch<'_, 'a, '_> {
    pub fn blame_network(
        &mut self,
        belief: &Belief,
        causes: &Causes,
    ) -> Result<Option<Blame>, EvalError> {
        let suspicion = (self.unmodelled_fault().map(Blame::Setup))
            .or_else(|| self.second_copy(causes).map(Blame::Note));
        let Some(suspicion) = suspicion else {
            return Ok(None);
        };

        let mut sources = belief.states.to_vec();
        for Hypothesis { checked, .. } in &mut sources {
            match self.with_input(checked.state, causes) {
                Some(state) => checked.state = state,
                None => return Ok(Some(suspicion)),
            }
        }

        let Search {
            context,
            goal,
            history,
            ..
        } = self.search;
        context.matcher.budget.reserve_for_explanation();
        let mut trial = Search::new(context, goal, history, Effort::Thorough);
        if !trial.run(&sources)?.is_empty() || trial.gave_up {
            return Ok(Some(suspicion));
        }

        let has_network = trial.context.matcher.network.is_some();
        let clearer = has_network.then(|| FailedSearch { search: &mut trial }.describe());
        Ok(clearer
            .transpose()?
            .map(|failure| Blame::Code(Box::new(failure))))
    }

    /// Returns a state in which the spec has the input, and no queue holds an undelivered message before it.
    fn with_input(&mut self, mut state: StateRef, causes: &Causes) -> Option<StateRef> {
        let Some(network) = self.search.context.matcher.network else {
            // Any unreported variable may hold the messages.
            let earlier = self.first_delivery()?.before.states[0].checked.state;
            return Some(self.copy(
                causes.variables & self.search.goal.reported.hidden,
                earlier,
                state,
            ));
        };

        let (comparer, inputs) = (self.search.context.comparer(), self.search.goal.inputs);
        let is_input = |packet: &Packet| inputs.iter().any(|it| packet.matches(comparer, it));
        let earlier = self
            .search
            .history
            .iter()
            .rev()
            .map(|it| it.before.states[0].checked.state);
        let (source, mut packets) = std::iter::once(state)
            .chain(earlier)
            .map(|state| (state, network.packets(comparer, state)))
            .find(|(_, packets)| packets.iter().any(is_input))?;

        let (kept, others): (Vec<_>, Vec<_>) = packets.drain(..).partition(is_input);
        let current = network.packets(comparer, state);
        packets = kept;
        for packet in others.into_iter().filter(|it| current.contains(it)) {
            if !packet.is_queued
                || self
                    .search
                    .fate(packet)
                    .receivers
                    .has(self.search.goal.actor)
            {
                packets.push(packet);
            }
        }

        let keep = Keep {
            packets: &packets,
            contents: &[],
        };
        let restricted = network.restrict(self.search.context, source, &keep);
        state = self.copy(network.bit(), restricted, state);
        Some(state)
    }

    /// Returns the state `to`, with the values that some variables have in `from`.
    fn copy(&mut self, variables: u64, from: StateRef, mut to: StateRef) -> StateRef {
        let evaluator = &mut *self.search.context.evaluator;
        for (index, value) in evaluator.values(from).to_vec().into_iter().enumerate() {
            if variables & bit(index) != 0 {
                to = evaluator.with_value(to, index, value);
            }
        }
        to
    }

    /// Returns the report that has delivered the same input before, if any.
    fn first_delivery(&self) -> Option<&'a Entry> {
        let trigger = &self.search.goal.report.trigger;
        let mut earlier = self.search.history.iter().map(|entry| &**entry);
        earlier.find(|entry| {
            matches!(trigger, Trigger::Received(_)) && entry.report.trigger == *trigger
        })
    }

    /// Returns a note if the spec may have used up the input when the node first received it.
    fn second_copy(&self, causes: &Causes) -> Option<String> {
        let (matcher, goal) = (self.search.context.matcher, self.search.goal);
        self.first_delivery()?;

        if matcher.network.is_some() {
            let is_missing = self.search.candidates[0].inputs.len() < goal.inputs.len();
            return is_missing.then(|| {
                "note: the sender has sent this message again, and the node has handled it twice, but the spec has only one copy\n\
                 help: if that is intended, let a DuplicateMessage action add another copy\n"
                    .to_owned()
            });
        }

        // The user has not named the message variable.
        let duplication = Trigger::Duplicated(goal.inputs.to_vec());
        let mut reports = self.search.history.iter().map(|entry| &entry.report);
        let is_suspect = causes.variables & goal.reported.hidden != 0
            && !matcher.models(FaultAction::Duplication)
            && reports.any(|report| report.trigger == duplication);
        is_suspect.then(|| {
            let advice = self.advise_disabling("Duplicate");
            format!("note: this is a duplicate of an earlier message; if the spec rules that out, {advice}\n")
        })
    }

    /// Detects a message that the spec cannot receive because of a fault that it does not model.
    fn unmodelled_fault(&self) -> Option<String> {
        let matcher = self.search.context.matcher;
        let source = &self.search.candidates[0];
        let input = self.search.goal.inputs.first()?;

        let is_missing = source.inputs.len() < self.search.goal.inputs.len();
        let packets = matcher
            .network?
            .packets(self.search.context.comparer(), source.state);
        let is_queued = packets.iter().any(|packet| packet.is_queued);

        for entry in self.search.history {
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

        let comparer = self.search.context.comparer();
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

    fn advise_disabling(&self, kind: &str) -> String {
        self.search.context.matcher.settings.advise(
            &format!(".disable(&[ChoiceKind::{kind}])"),
            &format!("--disable={}", kind.to_lowercase()),
        )
    }

    /// Returns whether a message is not the oldest one in flight among those in its queue.
    fn has_overtaken(&self, input: &Message, is_in_queue: impl Fn(&Message) -> bool) -> bool {
        let mut in_flight = Vec::new();
        for entry in self.search.history {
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
}
