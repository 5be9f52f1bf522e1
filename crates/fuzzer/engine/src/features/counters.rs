//! The counters through which features are reported to libFuzzer.

use std::sync::atomic::{AtomicU8, Ordering};

/// The number of counters. More counters mean fewer collisions within an execution, but libFuzzer
/// must clear them all before each one.
pub const SIZE: usize = 1 << 19;

/// The values of a counter that libFuzzer distinguishes.
const BUCKETS: [u8; 8] = [1, 2, 3, 4, 8, 16, 32, 128];

/// The number of values that each counter uses. libFuzzer distinguishes only 2^21 features.
const VALUES: u64 = 4;

/// The cap on the features that a search remembers, which bounds its memory. libFuzzer's counters saturate long before
/// this.
pub(crate) const MAX_FEATURES: usize = 1 << 22;

/// The number of a feature's bits that come from its hash. The others are its family.
const HASH_BITS: u32 = 61;

/// The hash of something that an execution has reached. libFuzzer sees only a counter with one of
/// four values, so it cannot tell all features apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Feature(u64);

/// A kind of feature. Pruning gives each the same total weight. A campaign's journals store the numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Family {
    /// An effect, a magnitude, or anything else that has no family of its own.
    Basic = 0,
    /// An edge in the system's code.
    Edge = 3,
    /// A value of the `VIEW`.
    View = 4,
}

impl Family {
    /// The number of values that a feature's family bits can have.
    pub(crate) const LIMIT: usize = 1 << (u64::BITS - HASH_BITS);
}

impl Feature {
    /// Returns the feature of a hash in a family.
    #[inline]
    pub fn new(family: Family, hash: u64) -> Feature {
        Feature(((family as u64) << HASH_BITS) | (hash % (1 << HASH_BITS)))
    }

    /// Returns the [basic](Family::Basic) feature of a hash.
    pub fn from_hash(hash: u64) -> Feature {
        Feature::new(Family::Basic, hash)
    }

    pub(crate) fn hash(self) -> u64 {
        self.0
    }

    /// Returns bytes that identify the feature in every process.
    pub fn to_bytes(self) -> [u8; 8] {
        self.0.to_le_bytes()
    }

    /// Reverses [`Feature::to_bytes`].
    pub fn from_bytes(bytes: [u8; 8]) -> Feature {
        Feature(u64::from_le_bytes(bytes))
    }

    /// Returns the number of the family.
    pub(crate) fn family(self) -> usize {
        (self.0 >> HASH_BITS) as usize
    }

    /// Returns the index of the counter, which is below [`SIZE`].
    pub fn counter(self) -> usize {
        (self.0 % SIZE as u64) as usize
    }

    /// Returns the value of the counter.
    ///
    /// libFuzzer numbers a feature as `(8 * counter + bucket) % 2^21`, so the two halves of the
    /// counters overlap. The first half uses the even buckets, and the second half the odd buckets.
    fn value(self) -> u8 {
        let level = (self.0 / SIZE as u64 % VALUES) as usize;
        BUCKETS[2 * level + self.counter() / (SIZE / 2)]
    }
}

/// Counters in libFuzzer's layout: one byte each, aligned, and a multiple of eight in number.
///
/// They are atomic because a `static` must be. All accesses are relaxed, so they cost no more than
/// ordinary ones.
#[derive(Debug)]
#[repr(C, align(64))]
pub struct Counters([AtomicU8; SIZE]);

/// The process-wide counters, which libFuzzer finds by section name.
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
    // SAFETY: as above. The part after `$` places it between libFuzzer's start and stop markers.
    unsafe(link_section = ".data$__libfuzzer_extra_counters")
)]
pub static COUNTERS: Counters = Counters::new();

impl Counters {
    /// Creates counters that are all zero.
    const fn new() -> Counters {
        Counters([const { AtomicU8::new(0) }; SIZE])
    }

    /// Sets the counters for one execution's features.
    ///
    /// If two features share a counter, the larger value wins, so their order does not matter.
    pub fn set(&self, features: &[Feature]) {
        for feature in features {
            let counter = &self.0[feature.counter()];
            let value = counter.load(Ordering::Relaxed).max(feature.value());
            counter.store(value, Ordering::Relaxed);
        }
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
