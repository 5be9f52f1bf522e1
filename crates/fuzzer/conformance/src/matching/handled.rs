//! Collects the evidence that each kind of message is handled.
//!
//! Any one message may be lost, so code that ignores a whole kind of message conforms. A pass therefore
//! needs a step that has used that kind with an effect, on each node where the spec could have.

use modelfuzz_tla::fast::bit;

use super::candidate::{Candidate, Sequel};
use super::focus::Effort;
use super::history::{Handled, HandledKinds};
use super::network::{Network, Packet};
use super::search::{Search, Stage};

/// How many lost messages of one kind are examined for each node. Many nodes rightly have no use for some kind.
const MAX_PROBES: u32 = 64;

impl Search<'_, '_> {
    /// Returns what the path to a match adds to the `known` kinds. A step without an effect proves nothing,
    /// since it also fits code that ignores every message.
    pub fn handled_kinds(&mut self, index: usize, known: &HandledKinds) -> HandledKinds {
        let mut news = HandledKinds::new();
        let (Some(network), None) = (self.context.matcher.network, self.goal.fault) else {
            return news;
        };

        let (best, on_actor) = (&self.candidates[index], Handled::on(self.goal.actor));
        let is_known = |kind: &str| {
            known
                .get(kind)
                .is_some_and(|it| it.has_effect && it.by & on_actor.by == on_actor.by)
        };

        // No step can handle the messages in a variable that the spec only adds to.
        let footprints = self
            .context
            .matcher
            .protocol()
            .map(|it| &it.disjunct.footprint);
        let read = footprints.fold(0, |all, it| all | it.tested | it.inspected);

        let mut lost = Vec::new();
        for (position, (_, matching)) in best.inputs.iter().enumerate() {
            let has_effect = best.effective & 1 << position != 0;
            if has_effect || best.handled & 1 << position == 0 {
                let kind = matching[0].kind(self.context.evaluator);
                if is_known(&kind) || read & bit(matching[0].variable.into()) == 0 {
                    continue;
                }

                let handled = news.entry(kind.to_string()).or_default();
                if has_effect {
                    handled.add(on_actor);
                } else if best.perishable & 1 << position != 0 {
                    lost.push((position, kind.into_owned()));
                }
            }
        }

        // A buffered message counts as unhandled from its delivery on.
        if best.uses_earlier {
            for (kind, _) in known.iter().filter(|(_, handled)| !handled.has_effect) {
                let is_news = news.get(kind).is_some_and(|it| it.has_effect);
                if !is_news && self.uses_buffered(network, index, kind) {
                    news.entry(kind.clone()).or_default().add(on_actor);
                }
            }
        }

        for (position, kind) in lost {
            if self.has_probe_left(&kind) && self.could_handle(self.path(index)[0], position) {
                news.entry(kind).or_default().ignored_by |= on_actor.by;
            }
        }
        news
    }

    fn has_probe_left(&self, kind: &str) -> bool {
        let mut probes = self.context.matcher.loss_probes.borrow_mut();
        self.goal.actor.is_some_and(|node| {
            let left = probes.entry((kind.to_owned(), node)).or_insert(MAX_PROBES);
            std::mem::replace(left, left.saturating_sub(1)) > 0
        })
    }

    /// Returns whether a step from `start` would use an input to change a field that the node has left alone.
    fn could_handle(&mut self, start: usize, input: usize) -> bool {
        let start = Candidate {
            sequel: Sequel::Input,
            ..self.candidates[start].clone()
        };

        let (matcher, size) = (self.context.matcher, self.context.evaluator.size());
        let mut trial = Search::new(self.context, self.goal, self.history, Effort::Greedy);
        trial.candidates.push(start);

        let result = matcher
            .budget
            .attempt(|| trial.run_stage(0, Stage::Detours));
        let (start, steps) = trial.candidates.split_first().expect("the start was added");
        let is_possible = result.is_ok()
            && (steps.iter()).any(|it| it.effective & 1 << input != 0 && it.strays_from(start));

        self.context.evaluator.truncate(size);
        is_possible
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
