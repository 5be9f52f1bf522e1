//! Counts distinct hashes exactly or approximately, and compares sets of hashes.

use std::collections::BTreeSet;
use std::fmt;

use modelfuzz_tla::hash::Set;

/// The maximum number of hashes that are counted exactly. A larger set would not fit into the
/// caches of the processor.
const MAX_EXACT: usize = 1 << 16;

/// The size of the cache for recent hashes. Most visits are to few states.
const RECENT: usize = 1 << 12;

/// A number of distinct hashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Distinct {
    /// The exact number.
    Exactly(usize),
    /// An estimate with an error of about one per cent.
    About(usize),
}

impl fmt::Display for Distinct {
    /// Prints `812`, or `~70000` for an estimate.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Distinct::Exactly(count) => write!(f, "{count}"),
            Distinct::About(count) => write!(f, "~{count}"),
        }
    }
}

/// Counts the distinct hashes of a domain and their features.
#[derive(Debug)]
pub struct DistinctCounter {
    recent: Box<[u64; RECENT]>,
    /// All hashes, as long as there are at most [`MAX_EXACT`].
    seen: Option<Set<u64>>,
    estimator: HyperLogLog,
    sample: MinHash,
    /// One bit for each feature that occurred.
    filled: Vec<u64>,
    /// The number of these features.
    features: usize,
}

impl DistinctCounter {
    /// Creates a counter for a domain with `capacity` features.
    pub fn new(capacity: usize) -> DistinctCounter {
        DistinctCounter {
            recent: Box::new([0; RECENT]),
            seen: Some(Set::default()),
            estimator: HyperLogLog::new(),
            sample: MinHash::default(),
            filled: vec![0; capacity.div_ceil(64)],
            features: 0,
        }
    }

    /// Adds a hash and its feature. Returns false if the hash is certainly not new.
    #[inline]
    pub fn add(&mut self, hash: u64, feature: usize) -> bool {
        // Zero marks an empty slot, so the hash 0 always takes the slow path.
        let slot = &mut self.recent[(hash % RECENT as u64) as usize];
        if *slot == hash && hash != 0 {
            return false;
        }

        *slot = hash;
        self.add_slow(hash, feature);
        true
    }

    /// Counts a hash that is not in the cache. Counting a hash again changes nothing.
    fn add_slow(&mut self, hash: u64, feature: usize) {
        self.estimator.add(hash);
        self.sample.add(hash);

        if let Some(seen) = &mut self.seen {
            seen.insert(hash);
            if seen.len() > MAX_EXACT {
                self.seen = None;
            }
        }

        let word = &mut self.filled[feature / 64];
        let bit = 1 << (feature % 64);
        if *word & bit == 0 {
            *word |= bit;
            self.features += 1;
        }
    }

    /// Returns the number of distinct hashes.
    pub fn distinct(&self) -> Distinct {
        match &self.seen {
            Some(seen) => Distinct::Exactly(seen.len()),
            None => Distinct::About(self.estimator.estimate()),
        }
    }

    /// Returns a sample of the hashes.
    pub fn sample(&self) -> &MinHash {
        &self.sample
    }

    /// Returns the number of distinct features.
    pub fn features(&self) -> usize {
        self.features
    }
}

/// The number of registers. The standard error is 1.04 / √registers = 1.15 %.
const REGISTERS: usize = 1 << 13;

/// The number of bits of a hash that select the register.
const INDEX_BITS: u32 = REGISTERS.trailing_zeros();

/// Estimates the number of distinct hashes (Flajolet, Fusy, Gandouet, Meunier: "HyperLogLog",
/// 2007). The estimate needs at least five hashes for each register.
#[derive(Clone, Debug)]
struct HyperLogLog(Box<[u8; REGISTERS]>);

impl HyperLogLog {
    pub fn new() -> HyperLogLog {
        HyperLogLog(Box::new([0; REGISTERS]))
    }

    #[inline]
    pub fn add(&mut self, hash: u64) {
        let register = &mut self.0[(hash >> (u64::BITS - INDEX_BITS)) as usize];

        // The rank is the position of the first 1 in the remaining bits.
        let zeros = (hash << INDEX_BITS).leading_zeros();
        let rank = zeros.min(u64::BITS - INDEX_BITS) + 1;
        *register = (*register).max(rank as u8);
    }

    /// Returns the estimate.
    pub fn estimate(&self) -> usize {
        let registers = REGISTERS as f64;
        let sum: f64 = self.0.iter().map(|rank| (-f64::from(*rank)).exp2()).sum();

        // This factor from the paper corrects the bias of the harmonic mean.
        let alpha = 0.7213 / (1.0 + 1.079 / registers);
        (alpha * registers * registers / sum).round() as usize
    }
}

/// The number of hashes in a sample. The error of estimates is about 1 / √1024 = 3 %.
const MAX_SAMPLE: usize = 1 << 10;

/// The smallest hashes of a set, as a sample (Bar-Yossef, Jayram, Kumar, Sivakumar, Trevisan: k
/// minimum values, 2002).
///
/// The samples of two sets contain the same hashes from their common part, so they show how much
/// the sets overlap.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MinHash(BTreeSet<u64>);

/// The sizes of the common part and of the differences of two sets. They are estimates for large
/// sets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Overlap {
    /// The number of hashes only in the first set.
    pub first: u64,
    /// The number of hashes in both sets.
    pub both: u64,
    /// The number of hashes only in the second set.
    pub second: u64,
    /// Whether the numbers are exact.
    pub exact: bool,
}

impl MinHash {
    /// Adds a hash.
    #[inline]
    pub fn add(&mut self, hash: u64) {
        if self.bound().is_none_or(|bound| hash < bound) {
            self.0.insert(hash);
            if self.0.len() > MAX_SAMPLE {
                self.0.pop_last();
            }
        }
    }

    /// Adds the sample of another set.
    pub fn merge(&mut self, other: &[u64]) {
        for hash in other {
            self.add(*hash);
        }
    }

    /// Returns the hashes of the sample.
    pub fn hashes(&self) -> impl Iterator<Item = u64> {
        self.0.iter().copied()
    }

    /// Returns the largest hash of a full sample, or `None` if the sample contains the whole set.
    fn bound(&self) -> Option<u64> {
        if self.0.len() < MAX_SAMPLE {
            return None;
        }
        self.0.last().copied()
    }

    /// Compares two sets.
    pub fn overlap(&self, other: &MinHash) -> Overlap {
        // Both samples are complete up to the smaller bound.
        let bound = [self.bound(), other.bound()].into_iter().flatten().min();
        let range = ..=bound.unwrap_or(u64::MAX);

        let first = self.0.range(range).count();
        let second = other.0.range(range).count();
        let both = self
            .0
            .range(range)
            .filter(|hash| other.0.contains(hash))
            .count();

        // Hashes are uniform, so this range is typical for all 64-bit values.
        let factor = 2.0_f64.powi(64) / range.end as f64;
        let scale = |count: usize| (count as f64 * factor).round() as u64;
        Overlap {
            first: scale(first - both),
            both: scale(both),
            second: scale(second - both),
            exact: bound.is_none(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use modelfuzz_tla::hash::stable64;

    #[test]
    fn repeats_count_once_even_when_the_filter_forgets_them() {
        let mut counter = DistinctCounter::new(128);
        let clash = RECENT as u64; // shares its slot of the filter with 0
        for hash in [0, clash, 0, clash, 5, 5, 0] {
            counter.add(hash, (hash % 128) as usize);
        }

        assert_eq!(counter.distinct(), Distinct::Exactly(3));
        assert_eq!(counter.features(), 2);
    }

    #[test]
    fn features_fill_up_to_the_capacity() {
        let mut counter = DistinctCounter::new(64);
        for hash in (0..10_000_u64).map(|n| stable64(&n.to_le_bytes())) {
            counter.add(hash, (hash % 64) as usize);
        }

        assert_eq!(counter.distinct(), Distinct::Exactly(10_000));
        assert_eq!(counter.features(), 64);
    }

    #[test]
    fn many_are_estimated() {
        let mut counter = DistinctCounter::new(1);
        let mut count = |numbers: std::ops::Range<u64>| {
            for number in numbers {
                counter.add(stable64(&number.to_le_bytes()), 0);
            }
            counter.distinct()
        };

        assert_eq!(count(0..MAX_EXACT as u64), Distinct::Exactly(MAX_EXACT));
        let Distinct::About(more) = count(0..200_000) else {
            panic!("200,000 are more than are counted exactly")
        };
        assert!((193_000..207_000).contains(&more), "{more}");
        assert_eq!(count(0..200_000), Distinct::About(more));
    }

    #[test]
    fn estimates_are_within_three_standard_errors() {
        let mut estimator = HyperLogLog::new();
        let mut shown = 0_u64;
        for count in [65_536_u64, 100_000, 500_000, 2_000_000] {
            while shown < count {
                estimator.add(stable64(&shown.to_le_bytes()));
                shown += 1;
            }

            let error = estimator.estimate() as f64 / count as f64 - 1.0;
            assert!(error.abs() < 0.035, "{count}: {error}");
        }
    }

    #[test]
    fn repeated_hashes_do_not_change_the_estimate() {
        let mut estimator = HyperLogLog::new();
        let hashes: Vec<u64> = (0..100_000_u64)
            .map(|n| stable64(&n.to_le_bytes()))
            .collect();
        for hash in &hashes {
            estimator.add(*hash);
        }
        let estimate = estimator.estimate();

        for hash in &hashes {
            estimator.add(*hash);
        }
        assert_eq!(estimator.estimate(), estimate);

        estimator.add(0);
        assert!(
            estimator.estimate() >= estimate,
            "the hash 0 has the highest rank"
        );
    }

    fn min_hash(numbers: std::ops::Range<u64>) -> MinHash {
        let mut sample = MinHash::default();
        for number in numbers {
            sample.add(stable64(&number.to_le_bytes()));
        }
        sample
    }

    #[test]
    fn small_sets_are_compared_exactly() {
        let overlap = min_hash(0..600).overlap(&min_hash(400..900));
        assert_eq!(
            overlap,
            Overlap {
                first: 400,
                both: 200,
                second: 300,
                exact: true
            }
        );
    }

    #[test]
    fn the_overlap_of_large_sets_is_estimated() {
        let near = |value: u64, expected: f64| (value as f64 / expected - 1.0).abs() < 0.1;
        let overlap = min_hash(0..60_000).overlap(&min_hash(40_000..100_000));
        assert!(
            near(overlap.first, 40_000.0)
                && near(overlap.both, 20_000.0)
                && near(overlap.second, 40_000.0)
        );
        assert!(!overlap.exact);

        let overlap = min_hash(0..500).overlap(&min_hash(0..100_000));
        assert!(
            overlap.first == 0 && near(overlap.second + overlap.both, 100_000.0),
            "{overlap:?}"
        );
    }

    #[test]
    fn merged_samples_are_the_sample_of_the_union() {
        let mut merged = min_hash(0..5_000);
        merged.merge(&min_hash(3_000..9_000).hashes().collect::<Vec<_>>());
        assert_eq!(merged, min_hash(0..9_000));
    }
}
