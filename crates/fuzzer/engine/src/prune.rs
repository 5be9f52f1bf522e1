//! Selects the schedules of a corpus that are most worth replaying, best first.
//!
//! This is a greedy set cover, which always takes the most feature weight per unit of work. A feature keeps part of its
//! weight once it is covered, because one visit to a faulty branch often has no symptom.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use modelfuzz_core::Runtime;
use modelfuzz_tla::hash::Map;

use crate::features::{Family, Feature};

/// A feature is common once this many schedules have it. Any selection is likely to cover it, so further schedules
/// need not remember it, which keeps the memory small.
const COMMON: u32 = 32;

/// The weight of a common feature, relative to a rare one. It only breaks ties, and completes the cover.
const COMMON_WEIGHT: f64 = 1e-6;

/// The factor by which each selected schedule lowers the weights of its features.
const DECAY: f64 = 0.25;

/// Returns the [work](crate::runner::Runner::work_of_choices) of a pruned corpus, which takes a few seconds to replay for a
/// library.
pub fn default_budget(runtime: Runtime) -> u64 {
    match runtime {
        Runtime::Native => 750_000,
        Runtime::WebAssembly => 250_000,
        Runtime::Processes => 40_000,
    }
}

/// The schedules to select from.
#[derive(Debug, Default)]
pub struct Pruner {
    /// The position of each feature in `features`.
    numbers: Map<Feature, u32>,
    features: Vec<Counted>,
    candidates: Vec<Candidate>,
}

#[derive(Debug)]
struct Counted {
    family: usize,
    schedules: u32,
    weight: f64,
    is_covered: bool,
}

#[derive(Debug)]
struct Candidate {
    features: Vec<u32>,
    work: u64,
}

/// The result of pruning.
#[derive(Debug)]
pub struct Selection {
    /// The positions of the selected candidates, best first.
    pub candidates: Vec<usize>,
    /// A lower bound for the number of features that they and the kept schedules reach.
    pub covered: usize,
    /// The number of features of all schedules.
    pub features: usize,
}

impl Pruner {
    /// Adds a schedule that stays in the corpus anyway.
    pub fn keep(&mut self, features: &[Feature]) {
        for feature in features {
            let number = self.number(*feature);
            self.features[number as usize].cover();
        }
    }

    /// Adds a candidate with distinct features, and the work that its replay takes.
    pub fn add(&mut self, features: &[Feature], work: u64) {
        let mut numbers = Vec::new();
        for feature in features {
            let number = self.number(*feature);
            let counted = &mut self.features[number as usize];
            if counted.schedules < COMMON {
                counted.schedules += 1;
                numbers.push(number);
            }
        }

        self.candidates.push(Candidate {
            features: numbers,
            work: work.max(1),
        });
    }

    fn number(&mut self, feature: Feature) -> u32 {
        *self.numbers.entry(feature).or_insert_with(|| {
            self.features.push(Counted {
                family: feature.family(),
                schedules: 0,
                weight: 1.0,
                is_covered: false,
            });
            self.features.len() as u32 - 1
        })
    }

    /// Selects up to `limit` candidates that each add a feature, until they have used up a `budget` of work.
    pub fn select(mut self, limit: usize, budget: u64) -> Selection {
        self.weigh_families();

        // Rates only fall, so those in the queue are upper bounds.
        let all = 0..self.candidates.len();
        let mut queue = BinaryHeap::from_iter(all.map(|index| (u64::MAX, Reverse(index))));

        let (mut selected, mut work) = (Vec::new(), 0);
        while selected.len() < limit
            && work < budget
            && let Some((known, Reverse(index))) = queue.pop()
        {
            let candidate = &self.candidates[index];
            match self.rate(candidate) {
                Some(rate) if rate < known => queue.push((rate, Reverse(index))),
                Some(_) => {
                    for number in &candidate.features {
                        self.features[*number as usize].cover();
                    }
                    work += candidate.work;
                    selected.push(index);
                }
                None => {}
            }
        }

        Selection {
            candidates: selected,
            covered: self.features.iter().filter(|it| it.is_covered).count(),
            features: self.features.len(),
        }
    }

    /// Gives the rare features of each family the same total weight. Thousands of contexts would otherwise drown a few
    /// hundred edges.
    fn weigh_families(&mut self) {
        let mut sizes = [0; Family::LIMIT];
        for feature in self.features.iter().filter(|it| it.is_rare()) {
            sizes[feature.family] += 1;
        }

        let all = f64::from(sizes.iter().sum::<u32>());
        for feature in &mut self.features {
            feature.weight *= if feature.is_rare() {
                all / f64::from(sizes[feature.family])
            } else {
                COMMON_WEIGHT
            };
        }
    }

    /// Returns a candidate's weight per work, unless it adds no feature. Positive floats sort like their bits.
    fn rate(&self, candidate: &Candidate) -> Option<u64> {
        let (mut weight, mut is_needed) = (0.0, false);
        for number in &candidate.features {
            let feature = &self.features[*number as usize];
            weight += feature.weight;
            is_needed |= !feature.is_covered;
        }
        is_needed.then(|| (weight / candidate.work as f64).to_bits())
    }
}

/// Counts the schedules with each feature, in a process that leaves the pruning to another.
#[derive(Debug, Default)]
pub struct Census(Map<Feature, u32>);

impl Census {
    /// Counts a schedule's features. Returns the new ones, and the others that a [`Pruner`] would remember.
    pub fn add(&mut self, features: &[Feature]) -> [Vec<Feature>; 2] {
        let [mut new, mut rare] = [Vec::new(), Vec::new()];
        for feature in features {
            let count = self.0.entry(*feature).or_default();
            match *count {
                0 => new.push(*feature),
                1..COMMON => rare.push(*feature),
                _ => continue,
            }
            *count += 1;
        }
        [new, rare]
    }
}

impl Counted {
    /// The values of a view that is too fine would all be rare, but say nothing.
    fn is_rare(&self) -> bool {
        self.schedules < COMMON && self.family != Family::View as usize
    }

    fn cover(&mut self) {
        self.is_covered = true;
        self.weight *= DECAY;
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    fn features(hashes: Range<u64>) -> Vec<Feature> {
        hashes.map(Feature::from_hash).collect()
    }

    fn pruner(candidates: &[(Range<u64>, u64)]) -> Pruner {
        let mut pruner = Pruner::default();
        for (hashes, work) in candidates {
            pruner.add(&features(hashes.clone()), *work);
        }
        pruner
    }

    #[test]
    fn the_most_features_per_work_come_first_and_redundant_schedules_are_dropped() {
        let candidates = [(0..3, 10), (0..4, 10), (4..5, 1), (5..9, 100)];
        let select = |limit, budget| pruner(&candidates).select(limit, budget);

        assert_eq!(select(9, 1000).candidates, [2, 1, 3]);
        assert_eq!(select(1, 1000).candidates, [2]);

        let short = select(9, 11);
        assert_eq!((short.candidates, short.covered), (vec![2, 1], 5));
    }

    #[test]
    fn a_second_visit_to_a_feature_counts_but_justifies_no_schedule() {
        let mut pruner = pruner(&[(20..22, 1), (0..9, 1), (0..8, 1)]);
        pruner.keep(&features(0..8));
        assert_eq!(pruner.select(9, 1000).candidates, [1, 0]);
    }

    #[test]
    fn one_rare_edge_outweighs_several_of_many_transitions() {
        let mut pruner = pruner(&[(0..10, 1), (10..20, 1)]);
        pruner.add(&[Feature::new(Family::Edge, 0)], 1);
        assert_eq!(pruner.select(1, 1000).candidates, [2]);
    }

    #[test]
    fn common_features_come_last_but_are_covered() {
        let mut candidates = vec![(0..1000, 1); 100];
        candidates.push((1000..1001, 1));

        let selection = pruner(&candidates).select(9, 1000);
        assert_eq!(selection.candidates, [100, 0]);
        assert_eq!(selection.covered, selection.features);
    }
}
