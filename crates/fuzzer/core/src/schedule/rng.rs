//! The random number generator for drawing schedules.

use rand_pcg::Pcg32;
use rand_pcg::rand_core::Rng as _;

use xxhash_rust::xxh3::xxh3_64;

/// The second parameter of PCG32, which selects the stream.
const STREAM: u64 = 0x0a02_bdbf_7bb3_c0a7;

/// A random number generator with a fixed algorithm, so that a seed produces the same schedules on
/// every machine and in every version of modelfuzz.
///
/// The algorithm is PCG32 (XSH RR 64/32, O'Neill 2014). Its initial state is the XXH3-64 hash of
/// the seed's eight little-endian bytes, so that consecutive seeds give unrelated numbers. Numbers
/// below a bound are the upper half of a product (Lemire 2019, without rejection). Their
/// probabilities differ from the uniform distribution by less than `bound / 2^32`.
///
/// ```
/// use modelfuzz_core::schedule::Rng;
///
/// assert_eq!(Rng::new(7).below(100), Rng::new(7).below(100));
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rng(Pcg32);

impl Rng {
    /// Creates a generator from a seed.
    pub fn new(seed: u64) -> Rng {
        Rng(Pcg32::new(xxh3_64(&seed.to_le_bytes()), STREAM))
    }

    /// Returns 32 random bits.
    #[inline]
    pub fn bits(&mut self) -> u32 {
        self.0.next_u32()
    }

    /// Returns a random byte.
    #[inline]
    pub fn byte(&mut self) -> u8 {
        self.bits().to_le_bytes()[3]
    }

    /// Returns a number below `bound`, or 0 if `bound` is 0. Bounds above 2^32 count as 2^32.
    #[inline]
    pub fn below(&mut self, bound: usize) -> usize {
        let bound = (bound as u64).min(1 << 32);
        ((u64::from(self.bits()) * bound) >> 32) as usize
    }

    /// Returns a number from `min` to `max`, or `min` if `max` is smaller.
    #[inline]
    pub fn within(&mut self, min: usize, max: usize) -> usize {
        min + self.below(max.saturating_sub(min).saturating_add(1))
    }

    /// Returns `true` with a probability of `share` percent.
    #[inline]
    pub fn percent(&mut self, share: u8) -> bool {
        self.below(100) < usize::from(share)
    }

    /// Returns a random item, or `None` if there are no items.
    pub fn pick<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        let index = self.below(items.len());
        items.get(index)
    }

    /// Returns a random index with probability proportional to its weight, or `None` if all weights
    /// are zero.
    pub fn weighted(&mut self, weights: impl IntoIterator<Item = u32> + Clone) -> Option<usize> {
        let total: usize = weights
            .clone()
            .into_iter()
            .map(|weight| weight as usize)
            .sum();

        let mut rest = self.below(total);
        for (index, weight) in weights.into_iter().enumerate() {
            if rest < weight as usize {
                return Some(index);
            }
            rest -= weight as usize;
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stream_never_changes() {
        let mut rng = Rng::new(1);
        let drawn: Vec<u32> = (0..4).map(|_| rng.bits()).collect();
        assert_eq!(drawn, STREAM_OF_SEED_1);
    }

    const STREAM_OF_SEED_1: [u32; 4] = [2_776_179_393, 315_423_394, 2_370_933_011, 914_878_489];

    #[test]
    fn numbers_are_within_bounds_and_uniform() {
        let mut rng = Rng::new(7);
        let mut seen = [0; 10];
        for _ in 0..10_000 {
            seen[rng.below(10)] += 1;
        }

        assert!(
            seen.iter().all(|count| (900..1100).contains(count)),
            "{seen:?}"
        );
        assert!((0..100).all(|_| (3..=5).contains(&rng.within(3, 5))));

        assert_eq!(
            (
                rng.below(0),
                rng.below(1),
                rng.within(4, 2),
                rng.within(usize::MAX, usize::MAX)
            ),
            (0, 0, 4, usize::MAX)
        );
        assert_eq!(rng.pick::<u8>(&[]), None);
    }

    #[test]
    fn consecutive_seeds_are_unrelated() {
        let mut firsts: Vec<u32> = (0..1000).map(|seed| Rng::new(seed).bits() >> 24).collect();
        firsts.sort_unstable();
        firsts.dedup();

        assert!(
            firsts.len() > 230,
            "1000 draws of 256 values show {} of them",
            firsts.len()
        );
    }

    #[test]
    fn weights_determine_the_probability() {
        let mut rng = Rng::new(3);
        let mut seen = [0; 4];
        for _ in 0..8_000 {
            seen[rng.weighted([1, 0, 5, 2]).unwrap()] += 1;
        }

        assert!(
            seen[1] == 0 && (900..1100).contains(&seen[0]) && (4800..5200).contains(&seen[2]),
            "{seen:?}"
        );
        assert_eq!(rng.weighted([0, 0]), None);
        assert_eq!(rng.weighted([]), None);
    }
}
