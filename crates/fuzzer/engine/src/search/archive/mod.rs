//! The archive keeps the cheapest prefix that reaches each feature.
//!
//! The search returns to the prefixes of rare features and continues from there. See Ecoffet,
//! Huizinga, Lehman, Stanley and Clune: "First return, then explore" (Nature, 2021).

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;
use std::rc::Rc;

use modelfuzz_core::schedule::Choice;
use modelfuzz_tla::hash::Map;

use crate::features::{Feature, Place, SIZE, Sink, mix};

/// In long runs, a feature is common if one in this many executions reaches it.
const COMMON_RATIO: u64 = 512;

/// The multiplier for a common feature's hit count, whose true value is unknown.
const COMMON_PENALTY: f64 = 100.0;

/// The penalty from which an abstraction's cheaper prefixes are not worth a place in the corpus.
pub const HIGH_PENALTY: f64 = 16.0;

/// The cost that a tail adds to each prefix, in choices and events.
const TAIL_COST: f64 = 50.0;

/// The cap on archived features, which bounds memory use. libFuzzer's counters saturate long before
/// this.
const MAX_FEATURES: usize = 1 << 22;

/// The costs that a corpus can tell apart, in choices and events. An abstract state has one more
/// feature for each limit that its prefix stays within.
const COST_LIMITS: [u32; 16] = [
    32, 48, 64, 80, 96, 120, 144, 176, 208, 248, 296, 352, 416, 512, 768, 1024,
];

/// The features of all executions, with their prefixes.
#[derive(Debug)]
pub struct Archive {
    records: Map<Feature, Record>,
    /// The features for [`COST_LIMITS`], and whether the corpus covers each. They need no prefixes.
    cost_features: Map<Feature, bool>,
    /// The multiplier for the hit counts of each abstraction's states. New abstractions are missing.
    penalties: Vec<f64>,
    prefixes: Vec<Prefix>,
    /// The number of prefixes that cheaper ones have replaced for all their features.
    replaced: usize,
    /// The last known scores with the indices of their prefixes. Scores rarely fall, so they
    /// are updated on demand.
    queue: BinaryHeap<Reverse<(u64, u32)>>,
    /// The index of the prefix that [`Archive::pick`] returned last.
    picked: usize,
    /// The hit count at which a feature becomes common and is no longer counted.
    common_hits: u32,
    is_counter_used: Vec<bool>,
    used_counters: usize,
    current: Current,
}

#[derive(Clone, Copy, Debug)]
struct Record {
    /// How often the feature was reported. An execution reports each pair once.
    hits: u32,
    /// The cost and the index of the cheapest prefix.
    cost: u32,
    prefix: u32,
    /// The location of the feature at the end of this prefix.
    place: Option<Place>,
    /// Whether a passing execution has reported the feature, so that the corpus covers it.
    is_stored: bool,
    /// The abstraction, if the feature is an abstract state.
    abstraction: Option<u16>,
}

#[derive(Debug, Default)]
struct Prefix {
    /// An execution's choices, which all its prefixes share.
    schedule: Option<Rc<[Choice]>>,
    length: u32,
    /// The number of choices and events.
    cost: u32,
    /// The number of times that the search has selected the prefix.
    picks: u32,
    /// The features for which the prefix was the cheapest.
    features: Vec<Feature>,
    /// The number of features for which the prefix is still the cheapest.
    owned: u32,
}

/// The execution that is currently adding features.
#[derive(Debug, Default)]
struct Current {
    /// The choices of its longest prefix in the archive.
    choices: Vec<Choice>,
    /// The index of its first prefix.
    first_prefix: usize,
    cost: u32,
    /// The location of the features that it reports now.
    place: Option<Place>,
    /// The features for which its choices so far are the cheapest prefix.
    won: Vec<Feature>,
    /// The number of features reported by its latest choice.
    hits: u32,
    /// Whether `reported` collects all features, rather than only those new to the corpus.
    is_complete: bool,
    reported: Vec<Feature>,
}

impl Archive {
    pub fn new(common_hits: u32) -> Archive {
        Archive {
            records: Map::default(),
            cost_features: Map::default(),
            penalties: Vec::new(),
            prefixes: Vec::new(),
            replaced: 0,
            queue: BinaryHeap::new(),
            picked: 0,
            common_hits,
            is_counter_used: vec![false; SIZE],
            used_counters: 0,
            current: Current::default(),
        }
    }

    pub fn features(&self) -> usize {
        self.records.len() + self.cost_features.len()
    }

    /// Returns the number of prefixes that are the cheapest for some feature.
    pub fn prefixes(&self) -> usize {
        self.prefixes.len() - self.replaced
    }

    pub fn used_counters(&self) -> usize {
        self.used_counters
    }

    /// Starts an execution. If `is_complete`, [`Archive::reported`] will have all its features.
    pub fn begin(&mut self, is_complete: bool) {
        self.enqueue_new_prefixes();
        self.current.is_complete = is_complete;
        self.current.reported.clear();
    }

    /// Adds the features that `report` finds after the first choices of the execution. Keeps the
    /// choices if they are the cheapest prefix for a feature. Returns the number of the features.
    pub fn add_prefix(
        &mut self,
        choices: &[Choice],
        cost: u32,
        report: impl FnOnce(&mut Archive),
    ) -> u32 {
        self.current.cost = cost;
        self.current.hits = 0;
        report(self);

        let current = &mut self.current;
        if current.won.is_empty() {
            return current.hits;
        }

        current.choices.extend(&choices[current.choices.len()..]);
        self.prefixes.push(Prefix {
            schedule: None,
            length: choices.len() as u32,
            cost,
            picks: 0,
            owned: current.won.len() as u32,
            features: std::mem::take(&mut current.won),
        });
        current.hits
    }

    /// Adds an abstract state, during [`Archive::add_prefix`].
    ///
    /// A deep state is useful only if its prefix leaves room for a tail. A clearly cheaper prefix
    /// therefore counts as new too, so that libFuzzer keeps it.
    pub fn add_state(&mut self, state: Feature, abstraction: u16) {
        let Some(record) = self.add_record(state, Some(abstraction)) else {
            return;
        };

        let (cost, is_complete) = (self.current.cost, self.current.is_complete);
        if !is_complete && self.penalty(&record) >= HIGH_PENALTY {
            return;
        }

        for limit in COST_LIMITS.into_iter().filter(|limit| cost <= *limit) {
            let feature = Feature::from_hash(mix(state.hash(), limit.into()));
            let is_stored = *self.cost_features.entry(feature).or_default();
            if is_stored && !is_complete {
                // The stored prefix meets the higher limits too.
                break;
            }

            self.current.reported.push(feature);
            self.use_counter(feature);
        }
    }

    /// Sets the multiplier for the hit counts of each abstraction's states.
    pub fn set_penalties(&mut self, penalties: Vec<f64>) {
        let has_fallen = self
            .penalties
            .iter()
            .zip(&penalties)
            .any(|(old, new)| new < old);
        self.penalties = penalties;
        if has_fallen {
            self.rebuild_queue();
        }
    }

    fn penalty(&self, record: &Record) -> f64 {
        match record.abstraction {
            Some(index) => self
                .penalties
                .get(usize::from(index))
                .copied()
                .unwrap_or(1.0),
            None if record.hits == self.common_hits => COMMON_PENALTY,
            None => 1.0,
        }
    }

    /// Returns how common the search considers a feature.
    fn weighted_hits(&self, record: &Record) -> f64 {
        f64::from(record.hits) * self.penalty(record)
    }

    /// Counts a hit, and returns the feature's record unless the archive is full.
    fn add_record(&mut self, feature: Feature, abstraction: Option<u16>) -> Option<Record> {
        if self.records.len() == MAX_FEATURES && !self.records.contains_key(&feature) {
            return None;
        }

        let current = &mut self.current;
        current.hits += 1;

        let next = self.prefixes.len() as u32;
        let record = self.records.entry(feature).or_insert(Record {
            hits: 0,
            cost: current.cost,
            prefix: next,
            place: current.place,
            is_stored: false,
            abstraction,
        });

        let is_new = record.hits == 0;
        if is_new {
            current.won.push(feature);
        } else if current.cost < record.cost {
            let former = &mut self.prefixes[record.prefix as usize];
            former.owned -= 1;
            if former.owned == 0 {
                // This frees the memory of the choices.
                *former = Prefix::default();
                self.replaced += 1;
            }

            record.cost = current.cost;
            record.prefix = next;
            record.place = current.place;
            current.won.push(feature);
        }

        if current.is_complete || !record.is_stored {
            current.reported.push(feature);
        }

        // Abstract states are few enough to count exactly, so the deepest one stays the rarest.
        if abstraction.is_some() || record.hits < self.common_hits {
            record.hits = record.hits.saturating_add(1);
        }

        let record = *record;
        if is_new {
            self.use_counter(feature);
        }
        Some(record)
    }

    fn use_counter(&mut self, feature: Feature) {
        let was_used = std::mem::replace(&mut self.is_counter_used[feature.counter()], true);
        self.used_counters += usize::from(!was_used);
    }

    /// Returns the execution's features that are new to the corpus.
    pub fn reported(&self) -> &[Feature] {
        &self.current.reported
    }

    /// Records that the execution had no failure, so that a corpus can keep its schedule.
    pub fn mark_stored(&mut self) {
        for feature in &self.current.reported {
            if let Some(record) = self.records.get_mut(feature) {
                record.is_stored = true;
            } else {
                self.cost_features.insert(*feature, true);
            }
        }
    }

    /// Doubles the threshold for common features once enough executions have run, and returns
    /// whether it did. Without this, every feature would eventually become common.
    pub fn raise_common_hits(&mut self, executions: u64) -> bool {
        if executions / COMMON_RATIO <= u64::from(self.common_hits) {
            return false;
        }
        self.common_hits = self.common_hits.saturating_mul(2);
        self.rebuild_queue();
        true
    }

    /// Recomputes all scores, after a change that can lower them.
    fn rebuild_queue(&mut self) {
        for Reverse((_, index)) in std::mem::take(&mut self.queue) {
            self.enqueue(index);
        }
    }

    /// Returns the prefix with the lowest score. An empty archive returns no choices.
    pub fn pick(&mut self) -> &[Choice] {
        self.enqueue_new_prefixes();

        while let Some(Reverse((known, index))) = self.queue.pop() {
            if self.enqueue(index).is_some_and(|score| score <= known) {
                return self.pick_at(index as usize);
            }
        }
        &[]
    }

    /// Like [`Archive::pick`], but for a prefix from [`Archive::best_of`].
    pub fn pick_at(&mut self, index: usize) -> &[Choice] {
        self.enqueue_new_prefixes();
        self.picked = index;

        let prefix = &mut self.prefixes[index];
        prefix.picks += 1;

        let schedule = prefix
            .schedule
            .as_ref()
            .expect("the prefix is in the queue");
        &schedule[..prefix.length as usize]
    }

    /// Returns the lowest score among some prefixes, with its index, unless cheaper prefixes have
    /// replaced them all.
    pub fn best_of(&mut self, indices: Range<usize>) -> Option<(u64, usize)> {
        indices
            .filter_map(|index| Some((self.score(index as u32)?, index)))
            .min()
    }

    /// Returns the location of the rarest feature in the prefix last returned by [`Archive::pick`].
    pub fn picked_place(&self) -> Option<Place> {
        let features = &self.prefixes.get(self.picked)?.features;
        let records = features.iter().map(|feature| &self.records[feature]);
        records
            .min_by_key(|record| self.weighted_hits(record).to_bits())?
            .place
    }

    /// Returns the indices of the prefixes that the last execution has added.
    pub fn new_prefixes(&self) -> Range<usize> {
        self.current.first_prefix..self.prefixes.len()
    }

    /// Prevents [`Archive::pick`] from returning its last result again, or any prefix indexed by
    /// `longer`.
    pub fn remove_picked(&mut self, longer: Range<usize>) {
        // A prefix without features leaves the queue.
        for index in longer.chain([self.picked]) {
            self.prefixes[index].features.clear();
        }
    }

    /// Completes the prefixes of the last execution, which may have ended with a panic.
    fn enqueue_new_prefixes(&mut self) {
        let schedule: Rc<[Choice]> = self.current.choices.drain(..).collect();
        for index in self.current.first_prefix..self.prefixes.len() {
            self.prefixes[index].schedule = Some(Rc::clone(&schedule));
            self.enqueue(index as u32);
        }
        self.current.first_prefix = self.prefixes.len();
    }

    /// Adds a prefix to the queue, if it has a score, and returns that.
    fn enqueue(&mut self, index: u32) -> Option<u64> {
        let score = self.score(index)?;
        self.queue.push(Reverse((score, index)));
        Some(score)
    }

    /// Returns a prefix's [`score`], unless cheaper prefixes have all its features.
    fn score(&mut self, index: u32) -> Option<u64> {
        let prefix = &mut self.prefixes[index as usize];
        if prefix.features.len() > prefix.owned as usize {
            prefix
                .features
                .retain(|feature| self.records[feature].prefix == index);
        }
        if prefix.features.is_empty() {
            return None;
        }

        // The rarest feature counts most, but several rare features count more than one.
        let prefix = &self.prefixes[index as usize];
        let mut rarity = 0.0;
        for feature in &prefix.features {
            let hits = self.weighted_hits(&self.records[feature]);
            rarity += 1.0 / (hits * hits);
        }
        Some(score(rarity, prefix.cost, prefix.picks))
    }
}

/// Ranks a prefix. The score is low if it has rare features, is cheap, and was rarely picked. A single
/// feature with `n` hits has a rarity of `1 / n²`.
pub fn score(rarity: f64, cost: u32, picks: u32) -> u64 {
    // Unlike `powf`, `sqrt` is reproducible across machines. Positive floats sort in the same
    // order as their bit patterns.
    let cost = f64::from(cost) + TAIL_COST;
    (f64::from(1 + picks) * cost * (cost / rarity).sqrt()).to_bits()
}

impl Sink for Archive {
    fn set_place(&mut self, place: Option<Place>) {
        self.current.place = place;
    }

    fn add(&mut self, feature: Feature) -> bool {
        let record = self.add_record(feature, None);
        record.is_none_or(|record| record.is_stored && record.hits == self.common_hits)
    }
}

#[cfg(test)]
mod tests;
