//! Hash functions and hash maps without random seeds.
//!
//! [`Map`] and [`Set`] iterate in the same order in every run of the same build. The order may
//! differ between builds and machines, so results must not depend on it.
//!
//! [`stable64`] and [`stable128`] return the same hash in every build and on every machine. Use
//! them for hashes that are stored in files or compared between machines, and store
//! [`STABLE_VERSION`] with the hashes.
//!
//! Release builds do not optimise this crate. The functions of this module are inline, so they are
//! optimised where the evaluator uses them.

use std::hash::BuildHasher;

use ahash::RandomState;

/// The version of [`stable64`] and [`stable128`]. It must change whenever their results change.
pub const STABLE_VERSION: u32 = 1;

/// Returns the XXH3-64 hash with seed 0.
#[inline]
pub fn stable64(bytes: &[u8]) -> u64 {
    xxhash_rust::xxh3::xxh3_64(bytes)
}

/// Returns the XXH3-128 hash with seed 0.
#[inline]
pub fn stable128(bytes: &[u8]) -> u128 {
    xxhash_rust::xxh3::xxh3_128(bytes)
}

/// A hasher builder for `ahash` with fixed seeds.
#[derive(Clone, Copy, Debug, Default)]
pub struct FixedState;

impl BuildHasher for FixedState {
    type Hasher = <RandomState as BuildHasher>::Hasher;

    #[inline]
    fn build_hasher(&self) -> Self::Hasher {
        RandomState::with_seeds(1, 2, 3, 4).build_hasher()
    }
}

/// A hash map with fixed seeds.
#[expect(
    clippy::disallowed_types,
    reason = "the one place that fixes the seeds"
)]
pub type Map<K, V> = std::collections::HashMap<K, V, FixedState>;

/// A hash set with fixed seeds.
#[expect(
    clippy::disallowed_types,
    reason = "the one place that fixes the seeds"
)]
pub type Set<K> = std::collections::HashSet<K, FixedState>;

/// Combines two hashes. The result depends on their order, and is the same on every machine.
#[inline]
pub fn mix(first: u64, second: u64) -> u64 {
    // This is wyhash's folded multiplication.
    let product = u128::from(first ^ 0x9e37_79b9_7f4a_7c15)
        * u128::from(second.wrapping_mul(0xff51_afd7_ed55_8ccd) ^ 0xd6e8_feb8_6659_fd93);
    (product >> 64) as u64 ^ product as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stable_hashes_never_change() {
        // Corpora and coverage files contain these hashes. Bump STABLE_VERSION if they change.
        assert_eq!(stable64(b"modelfuzz"), 1_147_505_073_107_247_134);
        assert_eq!(stable128(b"") as u64, 0x6001_c324_468d_497f);
    }
}
