//! Messages that a node sends again.
//!
//! A set holds the message already. A bag or a queue gets another copy if some step sends one, or if the spec can
//! duplicate messages. Otherwise the spec stays as it is, and has only the first copy for the receiver to handle.

use std::hash::BuildHasher;

use modelfuzz_core::state::Message;
use modelfuzz_tla::fast::{Kind, StateRef, Word};
use modelfuzz_tla::hash::FixedState;

use super::candidate::{Input, MAX_SENT};
use super::network::{Network, find_packets};
use super::search::Search;

/// The hashes of an execution's messages, each with the position of the report that sent it first.
#[derive(Clone, Debug, Default)]
pub struct SentMessages(Vec<(u64, usize)>);

impl SentMessages {
    /// Adds the messages of the report at a position. Returns those that are not new, as a bit set.
    pub fn add(&mut self, position: usize, messages: &[Message]) -> u128 {
        let mut resent = 0;
        for (index, message) in messages.iter().enumerate().take(MAX_SENT) {
            let hash = FixedState.hash_one(message);
            if self.0.iter().rev().any(|(known, _)| *known == hash) {
                resent |= 1 << index;
            } else {
                self.0.push((hash, position));
            }
        }
        resent
    }

    /// Forgets the reports from a position on.
    pub fn truncate(&mut self, position: usize) {
        while self.0.pop_if(|(_, at)| *at >= position).is_some() {}
    }
}

impl Search<'_, '_> {
    /// Returns whether the spec has no copy of a message to lose, because the code's resends count on all of them.
    pub(super) fn is_needed_by_resend(
        &mut self,
        network: Network,
        state: StateRef,
        (message, matching): &Input<'_>,
    ) -> bool {
        // Finding a fate takes long, and most messages are sent once.
        let mut resends = self.history.iter().filter(|entry| entry.extra_copies != 0);
        let comparer = self.context.comparer();
        if !resends.any(|entry| {
            entry
                .report
                .sent
                .iter()
                .any(|it| matching[0].matches(comparer, it))
        }) {
            return false;
        }

        let copies = find_packets(comparer, &network.packets(comparer, state), message).count();
        let fate = self.fate(matching[0]);
        fate.extra != 0 && copies as i64 <= fate.in_flight
    }

    /// Returns whether a state has a message in a queue.
    pub(super) fn has_queue(&self, state: StateRef) -> bool {
        self.context.matcher.network.is_some_and(|network| {
            let packets = network.packets(self.context.comparer(), state);
            packets.iter().any(|packet| packet.is_queued)
        })
    }

    /// Returns the set of spec messages that a duplication may choose, to stand for what the code has sent again.
    pub(super) fn resent_messages(&mut self, index: usize) -> Word {
        let Some(network) = self.context.matcher.flat_network() else {
            return self.context.matcher.words.any;
        };

        // Many bags keep a message whose count is zero.
        let (candidate, comparer) = (&self.candidates[index], self.context.comparer());
        let bag = comparer.evaluator.values(candidate.state)[network.layouts()[0].variable()];
        let keys = (0..comparer.evaluator.parts(bag).len())
            .map(|at| (at, comparer.evaluator.key(bag, at)));

        let mut contents = Vec::new();
        for (at, key) in keys {
            // An action chooses from a queue by position.
            let is_queue = comparer.evaluator.kind(bag) == Kind::Seq;
            let content = if is_queue {
                comparer.evaluator.parts(bag)[at]
            } else {
                key
            };

            let mut sent = self.goal.sent.iter().enumerate();
            if sent.any(|(position, it)| {
                candidate.extra_copies() & 1 << position != 0
                    && comparer.matches(&it.content, content)
            }) {
                contents.push(key);
            }
        }
        self.set_of(&contents)
    }
}
