//! What the search knows about libFuzzer's corpus: the features that it covers, and why it has each input.

use std::ops::Range;

use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::codec::encode;
use modelfuzz_tla::hash::{Map, Set, stable64};

use crate::features::{Family, Feature, MAX_FEATURES, Vocabulary};

/// The number of comparisons that always count. Raft has about half as many.
const COMPARISON_ALLOWANCE: usize = 1 << 15;

/// The size of [`Corpus::settled`].
const SETTLED_SLOTS: usize = 1 << 17;

/// The features of all executions.
#[derive(Debug)]
pub struct Corpus {
    records: Map<Feature, Record>,
    /// A cache of the contexts and comparisons that are too common to be worth reporting again. Most are, and it is
    /// much smaller than `records`. Some bits of a feature select the slot, which holds others.
    settled: Vec<u32>,
    used_counters: Set<usize>,
    /// Messages may have new field names in every execution.
    comparisons: Vocabulary,
    /// The inputs with new features, by their hashes.
    inputs: Map<u64, Discovery>,

    /// The number of the current execution. It may wrap around.
    execution: u32,
    /// The features of the current execution, except settled ones.
    pub reached: Vec<Feature>,
    /// Those that no passing execution had before.
    pub new: Vec<Feature>,
    /// The number of choices up to the last of them.
    length: usize,
}

#[derive(Clone, Copy, Debug)]
struct Record {
    /// The last execution that has reached the feature.
    execution: u32,
    /// The number of such executions. A feature may settle at the maximum.
    count: u8,
    /// Whether a passing execution has, so that the corpus covers it.
    is_stored: bool,
}

/// Where an input has reached new features.
#[derive(Clone, Debug)]
pub struct Discovery {
    /// The indices of the prefixes that it has added to the archive.
    pub prefixes: Range<usize>,
    /// The number of choices up to its last new feature.
    pub length: usize,
}

impl Corpus {
    pub fn new() -> Corpus {
        Corpus {
            records: Map::default(),
            settled: vec![0; SETTLED_SLOTS],
            used_counters: Set::default(),
            comparisons: Vocabulary::new(COMPARISON_ALLOWANCE),
            inputs: Map::default(),
            execution: 0,
            reached: Vec::new(),
            new: Vec::new(),
            length: 0,
        }
    }

    pub fn features(&self) -> usize {
        self.records.len()
    }

    pub fn used_counters(&self) -> usize {
        self.used_counters.len()
    }

    /// Starts an execution.
    pub fn begin(&mut self) {
        self.execution = self.execution.wrapping_add(1);
        self.reached.clear();
        self.new.clear();
    }

    /// Adds a feature that the execution has reached after `length` choices. Returns whether it is new to the execution,
    /// and not settled.
    #[inline]
    pub fn add(&mut self, feature: Feature, length: usize) -> bool {
        let (slot, tag) = settled_slot(feature);
        self.settled[slot] != tag && self.add_unsettled(feature, length)
    }

    fn add_unsettled(&mut self, feature: Feature, length: usize) -> bool {
        let Some(record) = self.records.get_mut(&feature) else {
            return self.insert(feature) && self.add_unsettled(feature, length);
        };

        if record.count == u8::MAX && record.is_stored && !feature.has_prefix() {
            let (slot, tag) = settled_slot(feature);
            self.settled[slot] = tag;
            return false;
        }
        if std::mem::replace(&mut record.execution, self.execution) == self.execution {
            return false;
        }

        record.count = record.count.saturating_add(1);
        self.reached.push(feature);
        if !record.is_stored {
            self.new.push(feature);
            self.length = length;
        }
        true
    }

    /// Creates the record of a feature, and returns true, unless it does not count.
    #[cold]
    fn insert(&mut self, feature: Feature) -> bool {
        let is_muted = feature.family() == Family::Comparison
            && !self
                .comparisons
                .admits(feature.hash(), self.execution.into());
        if is_muted || self.records.len() == MAX_FEATURES {
            return false;
        }

        let record = Record {
            execution: self.execution.wrapping_sub(1),
            count: 0,
            is_stored: false,
        };
        self.records.insert(feature, record);
        self.used_counters.insert(feature.counter());
        true
    }

    /// Records that the execution had no failure, so that a corpus can keep its schedule.
    pub fn store(&mut self, schedule: &[Choice], prefixes: Range<usize>) {
        for feature in &self.new {
            let record = self.records.get_mut(feature);
            record.expect("the feature was added").is_stored = true;
        }

        if !self.new.is_empty() {
            let length = self.length;
            let hash = stable64(&encode(schedule));
            self.inputs.insert(hash, Discovery { prefixes, length });
        }
    }

    /// Returns where an input has reached new features, unless it only had new code coverage.
    pub fn discovery(&self, input: &[Choice]) -> Option<Discovery> {
        self.inputs.get(&stable64(&encode(input))).cloned()
    }
}

/// Returns a feature's position in [`Corpus::settled`], and its value there, which is never 0.
fn settled_slot(feature: Feature) -> (usize, u32) {
    let hash = feature.hash();
    (hash as usize % SETTLED_SLOTS, (hash >> 32) as u32 | 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_feature_stays_new_until_an_execution_passes() {
        let (mut corpus, feature) = (Corpus::new(), Feature::from_hash(1));
        for is_new in [true, true, true, false] {
            if !is_new {
                corpus.store(&[Choice::Heal], 0..0);
            }
            corpus.begin();
            corpus.add(feature, 1);
            corpus.add(feature, 2);

            assert_eq!(corpus.reached, [feature]);
            assert_eq!(corpus.new.len(), usize::from(is_new));
        }
        assert_eq!(corpus.discovery(&[Choice::Heal]).unwrap().length, 1);
    }

    #[test]
    fn a_common_context_settles_once_it_is_stored_but_the_archive_keeps_counting_its_features() {
        let features = [Feature::from_hash(1), Feature::new(Family::Context, 2)];
        let mut corpus = Corpus::new();
        let mut reach = |passes| {
            corpus.begin();
            let added = features.map(|feature| corpus.add(feature, 1));
            if passes {
                corpus.store(&[], 0..0);
            }
            added
        };

        assert!((0..300).all(|_| reach(false) == [true; 2]));
        assert_eq!([reach(true), reach(true)], [[true; 2], [true, false]]);
    }

    #[test]
    fn comparisons_of_ever_new_fields_stop_counting() {
        let mut corpus = Corpus::new();
        for hash in 0..2 * COMPARISON_ALLOWANCE as u64 {
            corpus.begin();
            corpus.add(Feature::new(Family::Comparison, hash), 1);
        }
        assert_eq!(corpus.features(), COMPARISON_ALLOWANCE);
    }
}
