//! Fingerprints: 64-bit hashes of values that can be updated without hashing the unchanged parts
//! again.
//!
//! The fingerprint of a compound value is a constant for its kind plus one term for each part, with
//! wrapping addition. The terms are `element(e)` for sets, `entry(key, value)` for functions and
//! records, and `at(position, value)` for sequences. To replace a part, subtract its old term and
//! add the new one.
//!
//! Each term is mixed with the SplitMix64 finaliser, so that sums of similar parts do not cancel
//! each other out. Strings are hashed with XXH3. The result is the same on every machine.

/// The version of the fingerprint algorithm. It must change whenever
/// [`Value::fingerprint`](super::Value::fingerprint) returns different results.
pub const FINGERPRINT_VERSION: u32 = 1;

// Distinct odd constants with mixed bits (fractional parts of square roots of primes).
const FALSE: u64 = 0x6a09_e667_f3bc_c909;
const TRUE: u64 = 0xbb67_ae85_84ca_a73b;
const INT: u64 = 0x3c6e_f372_fe94_f82b;
const STRING: u64 = 0xa54f_f53a_5f1d_36f1;
const MODEL: u64 = 0x510e_527f_ade6_82d1;
const ELEMENT: u64 = 0x9b05_688c_2b3e_6c1f;
const KEY: u64 = 0x1f83_d9ab_fb41_bd6b;

/// The fingerprint of the empty set.
pub const SET: u64 = 0x5be0_cd19_137e_2179;
/// The fingerprint of the empty sequence.
pub const SEQ: u64 = 0xcbbb_9d5d_c105_9ed9;
/// The initial value for record fingerprints.
pub const RECORD: u64 = 0x629a_292a_367c_d507;
/// The initial value for function fingerprints.
pub const FUNCTION: u64 = 0x9159_015a_3070_dd17;
/// The initial value for the fingerprint of a lazy set that cannot be enumerated.
pub(crate) const LAZY: u64 = 0x152f_ecd8_f70e_5939;

#[inline]
const fn mix(mut x: u64) -> u64 {
    x = (x ^ (x >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    x = (x ^ (x >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    x ^ (x >> 31)
}

#[inline]
pub(crate) const fn of_bool(value: bool) -> u64 {
    if value { TRUE } else { FALSE }
}

#[inline]
pub(crate) const fn of_int(value: i64) -> u64 {
    mix((value as u64).wrapping_add(INT))
}

#[inline]
pub(crate) const fn of_string(hash: u64) -> u64 {
    hash ^ STRING
}

#[inline]
pub(crate) const fn of_model(hash: u64) -> u64 {
    hash ^ MODEL
}

/// Returns a fingerprint in which the term `new` replaces the term `old`.
#[inline]
pub(super) const fn replace(sum: u64, old: u64, new: u64) -> u64 {
    sum.wrapping_sub(old).wrapping_add(new)
}

/// Returns the term for an element of a set.
#[inline]
pub const fn element(element: u64) -> u64 {
    mix(element ^ ELEMENT)
}

/// Returns the term for an argument of a function and its value.
#[inline]
pub const fn entry(key: u64, value: u64) -> u64 {
    mix(key.rotate_left(32).wrapping_mul(KEY) ^ value)
}

/// Returns the term for an element of a sequence. Positions count from 1.
#[inline]
pub const fn at(position: u64, value: u64) -> u64 {
    entry(position.wrapping_mul(ELEMENT), value)
}
