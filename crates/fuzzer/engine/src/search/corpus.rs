//! What the search knows about libFuzzer's corpus: the features that it covers, and why it has each input.

use std::ops::Range;

use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::codec::encode;
use modelfuzz_tla::hash::{Map, Set, stable64};

use crate::features::{Feature, MAX_FEATURES};

/// The features of all executions.
#[derive(Debug, Default)]
pub struct Corpus {
    records: Map<Feature, Record>,
    used_counters: Set<usize>,
    /// The inputs with new features, by their hashes.
    inputs: Map<u64, Discovery>,

    /// The number of the current execution. It may wrap around.
    execution: u32,
    /// All features of the current execution.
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

    /// Adds a feature that the execution has reached after `length` choices.
    pub fn add(&mut self, feature: Feature, length: usize) {
        if self.records.len() == MAX_FEATURES && !self.records.contains_key(&feature) {
            return;
        }

        let record = self.records.entry(feature).or_insert(Record {
            execution: self.execution.wrapping_sub(1),
            is_stored: false,
        });
        if std::mem::replace(&mut record.execution, self.execution) == self.execution {
            return;
        }

        self.reached.push(feature);
        if !record.is_stored {
            self.used_counters.insert(feature.counter());
            self.new.push(feature);
            self.length = length;
        }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_feature_stays_new_until_an_execution_passes() {
        let (mut corpus, feature) = (Corpus::default(), Feature::from_hash(1));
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
}
