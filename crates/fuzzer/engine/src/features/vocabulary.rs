//! Keeps a source of features from flooding the corpus.
//!
//! Some sources have no fixed set of values: `VIEW` hashes, log templates, and the strings in a
//! field. If a view includes whole logs, or a message carries a random ID, nearly every execution
//! finds a new value. Keeping all these executions would be no better than keeping random ones.
//!
//! A source's first values therefore always count, but later ones count only while fewer than one in
//! ten executions finds a new value.

use modelfuzz_tla::hash::Map;

/// A source is selective if at most one in this many executions finds a new value.
const EXECUTIONS_PER_DISCOVERY: u32 = 10;

/// The cap on [`Vocabulary::debt`], in executions. A source is selective below half of it, so it
/// takes 100 executions without a new value to recover.
const MAX_DEBT: u32 = 200;

/// The number of rejected values at which a source is given up.
pub const MAX_REJECTED: usize = 1 << 14;

/// The cap on remembered values, which bounds memory use.
const MAX_VALUES: usize = 1 << 16;

/// The values that one source has produced, and whether each counts as coverage.
#[derive(Debug)]
pub struct Vocabulary {
    /// The number of values that count unconditionally.
    allowance: usize,
    /// A value's verdict never changes. Otherwise all rejected values would become new at once when
    /// the source recovers.
    values: Map<u64, bool>,
    rejected: usize,
    /// A leaky bucket. Every execution that uses the source drains 1, and every execution with a
    /// new value adds [`EXECUTIONS_PER_DISCOVERY`].
    debt: u32,
    /// The number of the last execution that used the source, and of the last with a new value.
    last_use: u64,
    last_discovery: u64,
}

impl Vocabulary {
    /// Creates a vocabulary whose first `allowance` values always count.
    pub fn new(allowance: usize) -> Vocabulary {
        Vocabulary {
            allowance,
            values: Map::default(),
            rejected: 0,
            debt: MAX_DEBT,
            last_use: 0,
            last_discovery: 0,
        }
    }

    /// Changes the allowance for later values.
    pub fn set_allowance(&mut self, allowance: usize) {
        self.allowance = allowance;
    }

    /// Records a value, and returns whether it counts. `execution` identifies the current execution.
    pub fn admits(&mut self, value: u64, execution: u64) -> bool {
        if self.last_use != execution {
            self.last_use = execution;
            self.debt = self.debt.saturating_sub(1);
        }

        if let Some(counts) = self.values.get(&value) {
            return *counts;
        }
        if self.is_given_up() || self.values.len() == MAX_VALUES {
            return false;
        }

        if self.last_discovery != execution {
            self.last_discovery = execution;
            self.debt = MAX_DEBT.min(self.debt + EXECUTIONS_PER_DISCOVERY);
        }

        let counts = self.values.len() < self.allowance || self.debt < MAX_DEBT / 2;
        self.values.insert(value, counts);
        self.rejected += usize::from(!counts);
        counts
    }

    /// Returns the number of distinct values.
    pub fn count(&self) -> usize {
        self.values.len()
    }

    /// Returns the number of distinct values that did not count.
    pub fn rejected(&self) -> usize {
        self.rejected
    }

    /// Returns whether no new value will ever count again.
    pub fn is_given_up(&self) -> bool {
        self.rejected == MAX_REJECTED
    }
}

#[cfg(test)]
mod tests {
    use std::ops::RangeInclusive;

    use super::*;

    /// Runs executions that all find the value 0, and of which every `interval`th finds a new value.
    /// Returns how many new values count.
    fn run(vocabulary: &mut Vocabulary, executions: RangeInclusive<u64>, interval: u64) -> usize {
        let mut counted = 0;
        for execution in executions {
            assert!(vocabulary.admits(0, execution));
            if execution.is_multiple_of(interval) {
                counted += usize::from(vocabulary.admits(execution, execution));
            }
        }
        counted
    }

    #[test]
    fn a_source_that_is_often_new_gets_only_its_allowance() {
        for interval in [1, 2, 9] {
            assert_eq!(run(&mut Vocabulary::new(8), 1..=5000, interval), 7);
        }
    }

    #[test]
    fn a_source_that_is_rarely_new_has_no_limit() {
        assert_eq!(run(&mut Vocabulary::new(16), 1..=5000, 20), 250);
    }

    #[test]
    fn a_source_recovers_but_its_rejected_values_do_not() {
        let vocabulary = &mut Vocabulary::new(8);
        run(vocabulary, 1..=1000, 1);
        run(vocabulary, 1001..=1300, 50);

        assert_eq!(run(vocabulary, 1301..=2000, 50), 14);
        assert!(vocabulary.admits(1, 2001));
        assert!(!vocabulary.admits(500, 2001));
    }

    #[test]
    fn a_selective_source_is_muted_when_it_starts_to_flood() {
        let vocabulary = &mut Vocabulary::new(8);
        run(vocabulary, 1..=1000, 50);

        assert!(run(vocabulary, 1001..=2000, 1) < 12);
    }

    #[test]
    fn a_hopeless_source_is_given_up() {
        let vocabulary = &mut Vocabulary::new(8);
        run(vocabulary, 1..=20_000, 1);

        assert!(vocabulary.is_given_up());
        assert_eq!(run(vocabulary, 20_001..=30_000, 1000), 0);
        assert_eq!(vocabulary.values.len(), 8 + MAX_REJECTED);
    }
}
