//! Random numbers that depend only on a seed.

/// The SplitMix64 generator (Steele, Lea and Flood, OOPSLA 2014).
#[derive(Clone, Debug)]
pub struct Random(u64);

impl Random {
    /// Creates a generator.
    pub fn new(seed: u64) -> Random {
        // Without this step, similar seeds could produce shifted copies of the same sequence.
        Random(Random(seed).next())
    }

    /// Perturbs all subsequent output, unless `seed` is 0.
    pub fn mix(&mut self, seed: u64) {
        self.0 ^= seed;
    }

    /// Returns the next number.
    #[expect(clippy::should_implement_trait, reason = "the sequence never ends")]
    #[inline]
    pub fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);

        let mut value = self.0;
        value = (value ^ (value >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        value = (value ^ (value >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        value ^ (value >> 31)
    }

    /// Returns a number in `0..=max`.
    pub fn up_to(&mut self, max: usize) -> usize {
        (self.next() % (max as u64 + 1)) as usize
    }
}
