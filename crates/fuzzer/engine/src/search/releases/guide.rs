//! Picks the message whose release is most unusual in the spec's state.
//!
//! A node's *contexts* are those of its relations that rarely hold. The guide counts how often it has released each
//! [signature](crate::features::Reader) in each context, over the whole search. Looking at a candidate costs far less
//! than releasing it, and nothing is replayed.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Rng;
use modelfuzz_tla::hash::Map;

use super::{Candidate, Candidates, Position, RELEASE_PERCENT};
use crate::features::{Reader, mix};
use crate::observer::ModelState;

/// The number of candidates and of contexts in one look.
const CANDIDATES: usize = 32;
const CONTEXTS: usize = 4;

/// A relation is a context if it has held in at most this percentage of the looks.
const CONTEXT_PERCENT: u64 = 15;

/// The number of counts. Signatures share them, which bounds the memory.
const COUNTS: usize = 1 << 18;

#[derive(Debug)]
pub struct Guide {
    /// The number of looks, and of those in which each relation held.
    looks: u64,
    relations: Map<u64, u64>,
    /// The contexts of the current look.
    contexts: Vec<u64>,

    /// The releases of each signature in each context.
    counts: Vec<u8>,
    /// The releases of each kind of message, and of all kinds.
    kinds: Map<u64, u32>,
    total: u32,
    /// The score below which a candidate is released. It adapts so that [`RELEASE_PERCENT`] holds.
    threshold: f32,
}

/// A candidate that has been looked at.
struct Scored {
    candidate: Candidate,
    kind: u64,
    signature: u64,
    score: f32,
}

impl Guide {
    pub fn new() -> Guide {
        Guide {
            looks: 0,
            relations: Map::default(),
            contexts: Vec::new(),
            counts: vec![0; COUNTS],
            kinds: Map::default(),
            total: 0,
            threshold: 0.01,
        }
    }

    /// Looks at some candidates for a node, and returns the most unusual one if it is unusual enough.
    pub fn pick(
        &mut self,
        candidates: &Candidates<'_>,
        reader: &mut Reader,
        state: ModelState<'_>,
        rng: &mut Rng,
    ) -> Option<Candidate> {
        let node = candidates.node;
        reader.read(Some(state));
        reader.relations(node, Some(state), &mut self.contexts);
        self.keep_rare_contexts(rng);

        let mut best: Option<Scored> = None;
        for _ in 0..CANDIDATES {
            let limit = best.as_ref().map_or(self.threshold, |best| best.score);
            if let Some(candidate) = candidates.draw(rng) {
                best = self.score(candidate, node, reader, limit, rng).or(best);
            }
        }

        let surplus = f32::from(best.is_some()) - f32::from(RELEASE_PERCENT) / 100.0;
        self.threshold = (self.threshold * (1.0 - surplus / 100.0)).min(u8::MAX.into());

        let best = best?;
        self.count(&best);
        Some(best.candidate)
    }

    /// Reduces a node's relations to a sample of its contexts.
    fn keep_rare_contexts(&mut self, rng: &mut Rng) {
        self.looks += 1;
        self.contexts.retain(|relation| {
            let count = self.relations.entry(*relation).or_default();
            *count += 1;
            100 * *count <= CONTEXT_PERCENT * self.looks
        });

        while self.contexts.len() > CONTEXTS {
            self.contexts.swap_remove(rng.below(self.contexts.len()));
        }
    }

    /// Scores a candidate, unless it does not exist or its score is above a limit. Low scores are unusual.
    fn score(
        &self,
        candidate: Candidate,
        node: NodeId,
        reader: &Reader,
        limit: f32,
        rng: &mut Rng,
    ) -> Option<Scored> {
        let link = reader.traffic.link(candidate.from, node);
        let message = match candidate.position {
            Position::InFlight { number, .. } => link.find(number)?,
            Position::Past { age } => link.at_age(age)?,
        };
        let kind = message.kind;

        // A kind of message with many fields has many signatures, and would otherwise get most releases.
        let of_kind = self.kinds.get(&kind).copied().unwrap_or(0);
        let share = (of_kind + 10) as f32 / (self.total + 100) as f32;

        // The noise breaks ties. It also rules out most candidates before their signature is computed.
        let noise = f32::from(rng.byte()) / 256.0;
        if share * share * noise >= limit {
            return None;
        }

        let signature = reader.signature(message, candidate.from, node);
        let in_context = |context| f32::from(self.counts[position(signature, context)]);

        // The signature alone is released more often than in any one context.
        let counts = self.contexts.iter().map(|context| in_context(*context));
        let fewest = counts.fold(in_context(0) / 8.0, f32::min);

        let score = share * share * (fewest + noise);
        (score < limit).then_some(Scored {
            candidate,
            kind,
            signature,
            score,
        })
    }

    fn count(&mut self, released: &Scored) {
        for context in self.contexts.iter().chain(&[0]) {
            let count = &mut self.counts[position(released.signature, *context)];
            *count = count.saturating_add(1);
        }

        *self.kinds.entry(released.kind).or_default() += 1;
        self.total += 1;
    }
}

/// Returns the position of a signature's count in a context. Context 0 stands for any state.
fn position(signature: u64, context: u64) -> usize {
    mix(signature, context) as usize % COUNTS
}
