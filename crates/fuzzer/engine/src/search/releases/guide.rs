//! Picks the candidate whose release is most unusual in the spec's state.
//!
//! The guide counts how often it has released each [signature](crate::features::Arrivals) in each context, over the
//! whole search. Looking at a candidate costs far less than releasing it, and nothing is replayed.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, Rng};
use modelfuzz_core::system::{Moved, Movement};
use modelfuzz_tla::hash::{Map, stable64};

use super::{Candidate, Candidates, RELEASE_PERCENT};
use crate::features::{Arrivals, Message, mix};
use crate::model::Model;
use crate::observer::ModelState;

/// The number of candidates and of contexts in one look.
const CANDIDATES: usize = 32;
const CONTEXTS: usize = 4;

/// The number of counts. Signatures share them, which bounds the memory.
const COUNTS: usize = 1 << 18;

#[derive(Debug)]
pub struct Guide {
    arrivals: Arrivals,
    nodes: usize,
    /// Whether the current choice delivers a copy, which does not become a past message itself.
    pub is_redelivering: bool,
    /// The messages of this execution, by number.
    messages: Map<u64, Message>,
    /// The numbers of the messages that have left each link, oldest first.
    past: Vec<Vec<u64>>,

    /// The releases of each signature in each context.
    counts: Vec<u8>,
    /// The releases of each kind of message or local choice, and of all kinds.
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
    pub fn new(model: &Model, nodes: u8) -> Option<Guide> {
        Some(Guide {
            arrivals: Arrivals::new(model, nodes)?,
            nodes: nodes.into(),
            is_redelivering: false,
            messages: Map::default(),
            past: vec![Vec::new(); usize::from(nodes).pow(2)],
            counts: vec![0; COUNTS],
            kinds: Map::default(),
            total: 0,
            threshold: 0.01,
        })
    }

    /// Starts an execution.
    pub fn begin(&mut self) {
        self.arrivals.begin();
        self.messages.clear();
        self.past.iter_mut().for_each(Vec::clear);
    }

    pub fn movement(&mut self, movement: &Movement) {
        let message = match &movement.what {
            Moved::Sent { content, .. } => Some(self.arrivals.add(content)),
            Moved::Copied { of } => self.messages.get(of).cloned(),
            Moved::Delivered | Moved::Lost if !self.is_redelivering => {
                if let Some(link) = self.link(movement.from, movement.to) {
                    self.past[link].push(movement.message);
                }
                None
            }
            Moved::Delivered | Moved::Lost | Moved::Unsent => None,
        };

        if let Some(message) = message {
            self.messages.insert(movement.message, message);
        }
    }

    /// Returns a link's position in `past`. A node can address a message to one that does not exist.
    fn link(&self, from: NodeId, to: NodeId) -> Option<usize> {
        (from.max(to).index() < self.nodes).then_some(from.index() * self.nodes + to.index())
    }

    /// Looks at some candidates for a node, and returns the most unusual one if it is unusual enough.
    pub fn pick(
        &mut self,
        node: NodeId,
        state: ModelState<'_>,
        candidates: &Candidates,
        rng: &mut Rng,
    ) -> Option<Candidate> {
        let mut contexts = self.arrivals.read(node, state);
        while contexts.len() > CONTEXTS {
            contexts.swap_remove(rng.below(contexts.len()));
        }

        let mut best: Option<Scored> = None;
        for _ in 0..CANDIDATES {
            let limit = best.as_ref().map_or(self.threshold, |best| best.score);
            if let Some(candidate) = candidates.draw(node, rng) {
                best = self.score(candidate, node, &contexts, limit, rng).or(best);
            }
        }

        let surplus = f32::from(best.is_some()) - f32::from(RELEASE_PERCENT) / 100.0;
        self.threshold = (self.threshold * (1.0 - surplus / 100.0)).min(u8::MAX.into());

        let best = best?;
        self.count(&best, &contexts);
        Some(best.candidate)
    }

    /// Scores a candidate, unless it does not exist or its score is above a limit. Low scores are unusual.
    fn score(
        &self,
        candidate: Candidate,
        node: NodeId,
        contexts: &[u64],
        limit: f32,
        rng: &mut Rng,
    ) -> Option<Scored> {
        let (kind, message) = match candidate {
            Candidate::Local(choice) => (stable64(&choice.encode()), None),
            Candidate::InFlight { from, number, .. } => {
                let message = self.messages.get(&number)?;
                (message.kind, Some((message, from)))
            }
            Candidate::Past { from, age } => {
                let message = self.past_message(from, node, age)?;
                (message.kind, Some((message, from)))
            }
        };

        // A kind of message with many fields has many signatures, and would otherwise get most releases.
        let of_kind = self.kinds.get(&kind).copied().unwrap_or(0);
        let share = (of_kind + 10) as f32 / (self.total + 100) as f32;

        // The noise breaks ties. It also rules out most candidates before their signature is computed.
        let noise = f32::from(rng.byte()) / 256.0;
        if share * share * noise >= limit {
            return None;
        }

        let signature = message.map_or(kind, |(message, from)| {
            self.arrivals.signature(message, from)
        });
        let in_context = |context| f32::from(self.counts[position(signature, context)]);

        // The signature alone is released more often than in any one context.
        let counts = contexts.iter().map(|context| in_context(*context));
        let fewest = counts.fold(in_context(0) / 8.0, f32::min);

        let score = share * share * (fewest + noise);
        (score < limit).then_some(Scored {
            candidate,
            kind,
            signature,
            score,
        })
    }

    /// Returns the message that [`Choice::Redeliver`] would copy.
    fn past_message(&self, from: NodeId, to: NodeId, age: u8) -> Option<&Message> {
        let past = &self.past[self.link(from, to)?];
        let remembered = past.len().min(Choice::MAX_AGE.into());

        let back = usize::from(age - 1).checked_rem(remembered)?;
        self.messages.get(&past[past.len() - 1 - back])
    }

    fn count(&mut self, released: &Scored, contexts: &[u64]) {
        for context in contexts.iter().chain(&[0]) {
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
