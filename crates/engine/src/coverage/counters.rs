//! The counters in which libFuzzer reads features.

use std::sync::atomic::{AtomicU8, Ordering};

/// The number of counters. libFuzzer clears and reads all of them for each execution, which takes
/// about 4 µs.
pub const SIZE: usize = 64 * 1024;

/// Counters in the layout of libFuzzer: one byte each, aligned, and a multiple of eight.
///
/// They are atomic because a `static` must be. All accesses are relaxed, so they cost no more than
/// ordinary ones.
#[derive(Debug)]
#[repr(C, align(64))]
pub struct Counters([AtomicU8; SIZE]);

impl Counters {
    /// Creates counters that are all zero.
    pub const fn new() -> Counters {
        Counters([const { AtomicU8::new(0) }; SIZE])
    }

    /// Sets a counter. Panics if `index` is not below [`SIZE`].
    #[inline]
    pub fn set(&self, index: usize, value: u8) {
        self.0[index].store(value, Ordering::Relaxed);
    }

    /// Returns a counter. Panics if `index` is not below [`SIZE`].
    pub fn get(&self, index: usize) -> u8 {
        self.0[index].load(Ordering::Relaxed)
    }

    /// Sets all counters to zero, as libFuzzer does before each execution.
    pub fn clear(&self) {
        for counter in &self.0 {
            counter.store(0, Ordering::Relaxed);
        }
    }
}

impl Default for Counters {
    fn default() -> Counters {
        Counters::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_array_is_laid_out_as_libfuzzer_assumes() {
        assert_eq!(size_of::<Counters>(), SIZE);
        assert_eq!((&raw const COUNTERS).addr() % 64, 0);
        assert_eq!(SIZE % 8, 0);
    }

    #[test]
    fn a_counter_holds_its_value_until_all_are_cleared() {
        let counters = Counters::new();
        counters.set(0, 128);
        counters.set(SIZE - 1, 3);
        assert_eq!((counters.get(0), counters.get(SIZE - 1)), (128, 3));

        counters.clear();
        assert_eq!((counters.get(0), counters.get(SIZE - 1)), (0, 0));
    }
}
