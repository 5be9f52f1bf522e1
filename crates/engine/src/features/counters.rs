//! The counters in which libFuzzer reads features.

use std::ops::Range;
use std::sync::atomic::{AtomicU8, Ordering};

/// The number of features that libFuzzer distinguishes.
const FEATURES: usize = 1 << 21;

/// The number of counters. With more counters, fewer features of one execution share a counter. But
/// libFuzzer reads all counters after each execution that it may keep.
pub const SIZE: usize = 1 << 19;

/// The values of a counter that libFuzzer distinguishes.
const BUCKETS: [u8; 8] = [1, 2, 3, 4, 8, 16, 32, 128];

/// A feature as libFuzzer sees it: a counter with one of four values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Feature(u32);

impl Feature {
    /// Returns the feature of a hash, which is the lowest 21 bits of the hash.
    pub fn from_hash(hash: u64) -> Feature {
        Feature((hash % FEATURES as u64) as u32)
    }

    /// Returns the index of the counter, which is below [`SIZE`].
    pub fn counter(self) -> usize {
        self.0 as usize % SIZE
    }

    /// Returns the value of the counter.
    ///
    /// libFuzzer numbers a feature as `(8 * counter + bucket) % FEATURES`, so the two halves of the
    /// counters overlap. The first half uses the even buckets, and the second half the odd buckets.
    fn value(self) -> u8 {
        BUCKETS[self.0 as usize / (SIZE / 2)]
    }
}

/// Counters in the layout of libFuzzer: one byte each, aligned, and a multiple of eight.
///
/// They are atomic because a `static` must be. All accesses are relaxed, so they cost no more than
/// ordinary ones.
#[derive(Debug)]
#[repr(C, align(64))]
pub struct Counters([AtomicU8; SIZE]);

/// The counters of this process. libFuzzer finds them by the name of their section.
///
/// There must be only one array. The linker would join arrays of several crates in an order that
/// differs between builds. `#[used]` is necessary because nothing in Rust reads the array.
#[used]
#[cfg_attr(
    any(target_os = "linux", target_os = "freebsd", target_os = "netbsd", target_os = "fuchsia"),
    // SAFETY: the section contains nothing else, and libFuzzer reads its contents as bytes.
    unsafe(link_section = "__libfuzzer_extra_counters")
)]
#[cfg_attr(
    windows,
    // SAFETY: as above. The part after `$` places it between the start and stop markers of
    // libFuzzer.
    unsafe(link_section = ".data$__libfuzzer_extra_counters")
)]
pub static COUNTERS: Counters = Counters::new();

impl Counters {
    /// Creates counters that are all zero.
    const fn new() -> Counters {
        Counters([const { AtomicU8::new(0) }; SIZE])
    }

    /// Sets the counters of the features of one execution.
    ///
    /// If two features share a counter, the larger value wins, so their order does not matter.
    pub fn set(&self, features: &[Feature]) {
        for feature in features {
            let counter = &self.0[feature.counter()];
            let value = counter.load(Ordering::Relaxed).max(feature.value());
            counter.store(value, Ordering::Relaxed);
        }
    }

    /// Sets the counters of these features to zero.
    pub fn clear(&self, features: &[Feature]) {
        for feature in features {
            self.0[feature.counter()].store(0, Ordering::Relaxed);
        }
    }

    /// Returns the addresses of the counters.
    pub fn addresses(&self) -> Range<*const u8> {
        let Range { start, end } = self.0.as_ptr_range();
        start.cast()..end.cast()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_of_features_in_one_counter_does_not_matter() {
        let small = Feature::from_hash(5);
        let large = Feature::from_hash(5 + 3 * SIZE as u64);

        for features in [[small, large], [large, small]] {
            let counters = Counters::new();
            counters.set(&features);
            assert_eq!(counters.0[5].load(Ordering::Relaxed), 32);
        }
    }
}
