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

use crate::features::{Feature, Place, SIZE, Sink};

/// In long runs, a feature is common if one in this many executions reaches it.
const COMMON_RATIO: u64 = 512;

/// The multiplier for a common feature's hit count, whose true value is unknown.
const COMMON_PENALTY: f64 = 100.0;

/// The cost that a tail adds to each prefix, in choices and events.
const TAIL_COST: f64 = 50.0;

/// The cap on archived features, which bounds memory use. libFuzzer's counters saturate long before
/// this.
const MAX_FEATURES: usize = 1 << 22;

/// A schedule's prefix up to its last new feature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Discovery {
    pub length: usize,
    pub place: Option<Place>,
}

/// The features of all executions, with their prefixes.
#[derive(Debug)]
pub struct Archive {
    records: Map<Feature, Record>,
    /// View features, and whether the corpus covers each. They have no prefixes, and guide only
    /// libFuzzer's corpus.
    views: Map<Feature, bool>,
    prefixes: Vec<Prefix>,
    /// The last known scores with the indices of their prefixes. Scores only rise, so they are
    /// updated on demand.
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
    /// The number of its choices so far.
    length: usize,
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
    discovery: Option<Discovery>,
}

impl Current {
    fn report(&mut self, feature: Feature, is_stored: bool) {
        if self.is_complete || !is_stored {
            self.reported.push(feature);
        }
        if !is_stored {
            self.discovery = Some(Discovery {
                length: self.length,
                place: self.place,
            });
        }
    }
}

impl Archive {
    pub fn new(common_hits: u32) -> Archive {
        Archive {
            records: Map::default(),
            views: Map::default(),
            prefixes: Vec::new(),
            queue: BinaryHeap::new(),
            picked: 0,
            common_hits,
            is_counter_used: vec![false; SIZE],
            used_counters: 0,
            current: Current::default(),
        }
    }

    pub fn features(&self) -> usize {
        self.records.len() + self.views.len()
    }

    pub fn used_counters(&self) -> usize {
        self.used_counters
    }

    /// Starts an execution. If `is_complete`, [`Archive::reported`] will have all its features.
    pub fn begin(&mut self, is_complete: bool) {
        self.enqueue_new_prefixes();
        self.current.is_complete = is_complete;
        self.current.reported.clear();
        self.current.discovery = None;
    }

    /// Adds the features that `report` finds after the first choices of the execution. Keeps the
    /// choices if they are the cheapest prefix for a feature. Returns the number of the features.
    pub fn add_prefix(
        &mut self,
        choices: &[Choice],
        cost: u32,
        report: impl FnOnce(&mut dyn Sink),
    ) -> u32 {
        self.current.length = choices.len();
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

    /// Adds the view of the state reached by the latest [`Archive::add_prefix`] choices.
    pub fn add_view(&mut self, view: Feature) {
        let is_stored = *self.views.entry(view).or_default();
        if !is_stored {
            self.use_counter(view);
        }

        self.current.place = None;
        self.current.report(view, is_stored);
    }

    fn use_counter(&mut self, feature: Feature) {
        let was_used = std::mem::replace(&mut self.is_counter_used[feature.counter()], true);
        self.used_counters += usize::from(!was_used);
    }

    /// Returns the choices with which the execution reached its last new feature.
    pub fn discovery(&self) -> Option<Discovery> {
        self.current.discovery
    }

    /// Returns the execution's features that are new to the corpus.
    pub fn reported(&self) -> &[Feature] {
        &self.current.reported
    }

    /// Records that the execution had no failure, so that a corpus can keep its schedule.
    pub fn mark_stored(&mut self) {
        for feature in &self.current.reported {
            if feature.is_view() {
                self.views.insert(*feature, true);
            } else {
                let record = self.records.get_mut(feature);
                record.expect("the feature was added").is_stored = true;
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

        // This is the only change that lowers scores.
        for Reverse((_, index)) in std::mem::take(&mut self.queue) {
            self.enqueue(index);
        }
        true
    }

    /// Returns the prefix with the lowest score. An empty archive returns no choices.
    pub fn pick(&mut self) -> &[Choice] {
        self.enqueue_new_prefixes();

        while let Some(Reverse((known, index))) = self.queue.pop() {
            if self.enqueue(index).is_some_and(|score| score <= known) {
                self.picked = index as usize;
                let prefix = &mut self.prefixes[self.picked];
                prefix.picks += 1;

                let schedule = prefix
                    .schedule
                    .as_ref()
                    .expect("the prefix is in the queue");
                return &schedule[..prefix.length as usize];
            }
        }
        &[]
    }

    /// Returns the location of the rarest feature in the prefix last returned by [`Archive::pick`].
    pub fn picked_place(&self) -> Option<Place> {
        let features = &self.prefixes.get(self.picked)?.features;
        let records = features.iter().map(|feature| &self.records[feature]);
        records.min_by_key(|record| record.hits)?.place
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

    /// Adds a prefix to the queue and returns its score, unless cheaper prefixes have all its
    /// features. The score is low if the prefix has rare features, is cheap, and was rarely picked.
    fn enqueue(&mut self, index: u32) -> Option<u64> {
        let prefix = &mut self.prefixes[index as usize];
        prefix
            .features
            .retain(|feature| self.records[feature].prefix == index);
        if prefix.features.is_empty() {
            return None;
        }

        // The rarest feature counts most, but several rare features count more than one.
        let mut rarity = 0.0;
        for feature in &prefix.features {
            let hits = self.records[feature].hits;
            let penalty = if hits == self.common_hits {
                COMMON_PENALTY
            } else {
                1.0
            };
            let hits = f64::from(hits) * penalty;
            rarity += 1.0 / (hits * hits);
        }

        // Unlike `powf`, `sqrt` is reproducible across machines. Positive floats sort in the same
        // order as their bit patterns.
        let cost = f64::from(prefix.cost) + TAIL_COST;
        let score = (f64::from(1 + prefix.picks) * cost * (cost / rarity).sqrt()).to_bits();
        self.queue.push(Reverse((score, index)));
        Some(score)
    }
}

impl Sink for Archive {
    fn set_place(&mut self, place: Option<Place>) {
        self.current.place = place;
    }

    fn add(&mut self, feature: Feature) -> bool {
        if self.records.len() == MAX_FEATURES && !self.records.contains_key(&feature) {
            return true;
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
            }

            record.cost = current.cost;
            record.prefix = next;
            record.place = current.place;
            current.won.push(feature);
        }

        current.report(feature, record.is_stored);
        record.hits = self.common_hits.min(record.hits.saturating_add(1));
        let is_common = record.is_stored && record.hits == self.common_hits;

        if is_new {
            self.use_counter(feature);
        }
        is_common
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const COMMON_HITS: u32 = 64;

    /// Adds an execution of `length` choices that ends with one feature. Returns whether the
    /// feature is common.
    fn reach(archive: &mut Archive, feature: u64, length: u32) -> bool {
        let mut is_common = false;
        archive.begin(false);
        archive.add_prefix(&vec![Choice::Heal; length as usize], length, |sink| {
            is_common = sink.add(Feature::from_hash(feature));
        });
        is_common
    }

    fn picks(archive: &mut Archive, count: usize) -> Vec<usize> {
        (0..count).map(|_| archive.pick().len()).collect()
    }

    #[test]
    fn only_the_cheapest_prefix_of_a_feature_is_continued() {
        let mut archive = Archive::new(COMMON_HITS);
        for length in [9, 4, 6] {
            reach(&mut archive, 1, length);
        }
        assert_eq!(picks(&mut archive, 10), [4; 10]);
    }

    #[test]
    fn a_prefix_has_the_place_of_its_rarest_feature() {
        let place = |node| Place {
            node: modelfuzz_core::node::NodeId(node),
            sender: None,
        };

        // Only feature 2 occurs in a single execution.
        let mut archive = Archive::new(COMMON_HITS);
        for features in [&[1, 2, 3][..], &[1, 3]] {
            archive.begin(false);
            archive.add_prefix(&[Choice::Heal], 1, |sink| {
                for feature in features {
                    sink.set_place(Some(place(*feature)));
                    sink.add(Feature::from_hash(u64::from(*feature)));
                }
            });
        }

        archive.pick();
        assert_eq!(archive.picked_place(), Some(place(2)));
    }

    #[test]
    fn the_hits_of_a_choice_include_known_features() {
        let mut archive = Archive::new(COMMON_HITS);
        archive.begin(false);

        for features in [3, 2] {
            let hits = archive.add_prefix(&[], 0, |sink| {
                for hash in 0..features {
                    sink.add(Feature::from_hash(hash));
                }
            });
            assert_eq!(u64::from(hits), features);
        }
    }

    #[test]
    fn rare_features_come_first_but_others_get_their_turn() {
        let mut archive = Archive::new(COMMON_HITS);
        for _ in 0..4 {
            reach(&mut archive, 1, 2);
        }
        reach(&mut archive, 2, 3);
        assert_eq!(picks(&mut archive, 5), [3, 3, 3, 2, 3]);
    }

    #[test]
    fn a_feature_stays_new_until_an_execution_passes() {
        let mut archive = Archive::new(COMMON_HITS);
        for _ in 0..2 * COMMON_HITS {
            assert!(!reach(&mut archive, 1, 1));
            assert_eq!(archive.reported().len(), 1);
        }

        archive.mark_stored();
        assert!(reach(&mut archive, 1, 1));
        assert_eq!(archive.reported(), []);
    }

    #[test]
    fn features_that_libfuzzer_cannot_tell_apart_have_prefixes_of_their_own() {
        let mut archive = Archive::new(COMMON_HITS);
        let other = 1 + 4 * (SIZE - crate::features::VIEW_SIZE) as u64 * (1 << 21);
        reach(&mut archive, 1, 2);
        reach(&mut archive, other, 3);

        assert_eq!((archive.features(), archive.used_counters()), (2, 1));
        assert_eq!(picks(&mut archive, 2), [2, 3]);
    }

    #[test]
    fn a_view_is_reported_once_and_gets_no_prefix() {
        let mut archive = Archive::new(COMMON_HITS);

        for expected in [&[Feature::of_view(7)][..], &[]] {
            archive.begin(false);
            archive.add_prefix(&[Choice::Heal; 3], 3, |_| {});
            archive.add_view(Feature::of_view(7));
            archive.mark_stored();

            assert_eq!(archive.reported(), expected);
            let length = archive.discovery().map(|discovery| discovery.length);
            assert_eq!(length, expected.first().map(|_| 3));
        }
        assert_eq!(archive.pick(), []);
    }

    #[test]
    fn a_long_run_counts_common_features_again() {
        let mut archive = Archive::new(COMMON_HITS);
        while !reach(&mut archive, 1, 1) {
            archive.mark_stored();
        }

        assert!(!archive.raise_common_hits(1000));
        assert!(archive.raise_common_hits(100_000));
        assert!(!reach(&mut archive, 1, 1));
    }
}
