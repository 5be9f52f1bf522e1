//! Collects the evidence that each kind of message is handled.
//!
//! Any one message may be lost, so code that ignores a whole kind of message conforms. A pass therefore
//! needs a step that has used that kind with an effect.

use std::collections::BTreeMap;

use super::goal::{Candidate, Sequel};
use super::network::{Network, Packet};
use super::search::{Effort, Search};

/// The kinds of message that were left unhandled (`false`), or handled with an effect (`true`).
pub(super) type HandledKinds = BTreeMap<String, bool>;

impl Search<'_, '_> {
    /// Returns what the path to a match adds to the `known` kinds. A step without an effect proves nothing,
    /// since it also fits code that ignores every message.
    pub fn handled_kinds(&mut self, index: usize, known: &HandledKinds) -> HandledKinds {
        let mut news = HandledKinds::new();
        let (Some(network), None) = (self.context.matcher.network, self.goal.fault) else {
            return news;
        };

        let best = &self.candidates[index];
        for (position, (_, matching)) in best.inputs.iter().enumerate() {
            let has_effect = best.effective & 1 << position != 0;
            if has_effect || best.handled & 1 << position == 0 {
                let kind = matching[0].kind(self.context.evaluator);
                if known.get(&*kind).is_none_or(|was| has_effect && !was) {
                    *news.entry(kind.into_owned()).or_default() |= has_effect;
                }
            }
        }

        // A buffered message counts as unhandled from its delivery on.
        if best.uses_earlier {
            for (kind, _) in known.iter().filter(|(_, is_handled)| !**is_handled) {
                if news.get(kind) != Some(&true) && self.uses_buffered(network, index, kind) {
                    news.insert(kind.clone(), true);
                }
            }
        }
        news
    }

    /// Returns whether the path to a match uses a message of this kind that an earlier report has delivered.
    fn uses_buffered(&mut self, network: Network, index: usize, kind: &str) -> bool {
        let first = self.path(index)[0];
        let [before, after] = [first, index].map(|at| self.candidates[at].state);

        let traffic = network.traffic(self.context.comparer(), before, after);
        if self.has_received(traffic.removed, kind) {
            return true;
        }
        if network.counts_copies {
            return false;
        }

        // A set does not show which of its elements a step has used.
        let held = self.held_packets(network, first, false);
        self.has_received(held, kind) && !self.matches_without(first, kind)
    }

    fn has_received(&mut self, packets: Vec<Packet>, kind: &str) -> bool {
        packets.into_iter().any(|packet| {
            packet.kind(self.context.evaluator) == kind
                && self.fate(packet).receivers.has(self.goal.actor)
        })
    }

    /// Returns false if the report has no explanation unless the node holds messages of this kind.
    fn matches_without(&mut self, start: usize, kind: &str) -> bool {
        let start = &self.candidates[start];
        let start = Candidate {
            sequel: Sequel::Any,
            may_lose: start.lost(),
            ..start.clone()
        };

        let (matcher, size) = (self.context.matcher, self.context.evaluator.size());
        let mut trial = Search::new(self.context, self.goal, self.history, Effort::Greedy);
        trial.withheld_kind = Some(kind.to_owned());

        let matches = matcher
            .budget
            .attempt(|| trial.run_bounded([start].into_iter()));
        let is_needed = !trial.gave_up && matches.is_ok_and(|matches| matches.is_empty());

        self.context.evaluator.truncate(size);
        !is_needed
    }
}
