//! Recognises mismatches that are due to a fault which the spec does not model.

use modelfuzz_core::state::{FaultAction, Message, Trigger};

use crate::FailedSearch;

impl FailedSearch<'_, '_, '_> {
    /// Detects a message that the spec cannot receive because of a fault that it does not model.
    pub fn unmodelled_fault(&self) -> Option<String> {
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

    pub fn advise_disabling(&self, kind: &str) -> String {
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
