//! Collects the features of an execution for libFuzzer, and counts those of the whole search.

use modelfuzz_tla::hash::Set;

use crate::features::{Feature, MAX_FEATURES};

#[derive(Debug, Default)]
pub struct Seen {
    /// The features of the current execution, in their order and as a set.
    pub current: Vec<Feature>,
    distinct: Set<Feature>,
    /// Those of the prefix that has a checkpoint.
    prefix: Vec<Feature>,
    /// Whether the last execution has passed with a feature that no earlier one had.
    pub is_new: bool,
    /// The features of all executions that have passed, and their counters.
    pub all: Set<Feature>,
    pub counters: Set<usize>,
}

impl Seen {
    /// Starts an execution.
    pub fn begin(&mut self) {
        self.current.clear();
        self.distinct.clear();
        self.is_new = false;
    }

    #[inline]
    pub fn add(&mut self, feature: Feature) {
        if self.distinct.insert(feature) {
            self.current.push(feature);
        }
    }

    /// Remembers the features so far, for the executions that resume at this point.
    pub fn save(&mut self) {
        self.prefix.clone_from(&self.current);
    }

    pub fn restore(&mut self) {
        self.current.clone_from(&self.prefix);
        self.distinct.extend(&self.prefix);
    }

    /// Counts the features of an execution that has passed.
    pub fn pass(&mut self) {
        for feature in &self.current {
            if self.all.len() < MAX_FEATURES && self.all.insert(*feature) {
                self.counters.insert(feature.counter());
                self.is_new = true;
            }
        }
    }
}
