//! Counts the distinct spec states that executions reach.

use std::fmt;

use modelfuzz_tla::hash::Set;

use crate::observer::{Observer, Visit};

/// The maximum number of hashes counted exactly. A larger set would not fit in the CPU caches.
const MAX_EXACT: usize = 1 << 16;

/// A number of distinct states.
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

/// An observer that counts distinct states. States with the same view count once.
#[derive(Debug)]
pub struct StateCounter {
    /// All hashes, as long as there are at most [`MAX_EXACT`].
    seen: Option<Set<u64>>,
    estimator: HyperLogLog,
}

impl Default for StateCounter {
    fn default() -> StateCounter {
        StateCounter {
            seen: Some(Set::default()),
            estimator: HyperLogLog::new(),
        }
    }
}

impl StateCounter {
    fn add(&mut self, hash: u64) {
        self.estimator.add(hash);

        if let Some(seen) = &mut self.seen {
            seen.insert(hash);
            if seen.len() > MAX_EXACT {
                self.seen = None;
            }
        }
    }

    /// Returns the number of distinct states.
    pub fn distinct(&self) -> Distinct {
        match &self.seen {
            Some(seen) => Distinct::Exactly(seen.len()),
            None => Distinct::About(self.estimator.estimate()),
        }
    }
}

impl Observer for StateCounter {
    fn visit(&mut self, visit: Visit<'_>) {
        self.add(visit.to);
    }
}

/// The number of registers. The standard error is 1.04 / √registers = 1.15 %.
const REGISTERS: usize = 1 << 13;

/// The number of hash bits that select the register.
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

#[cfg(test)]
mod tests {
    use super::*;
    use modelfuzz_tla::hash::stable64;

    #[test]
    fn large_counts_are_estimated() {
        let mut counter = StateCounter::default();
        let mut count = |numbers: std::ops::Range<u64>| {
            for number in numbers {
                counter.add(stable64(&number.to_le_bytes()));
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
}
