//! The states that the search has found, stored as 64-bit fingerprints that all workers share.

use std::collections::hash_map::Entry;
use std::hash::{BuildHasherDefault, Hasher};
use std::sync::{Mutex, MutexGuard};

use super::sync::lock;

/// The number of the first initial state. Distinct states are numbered in search order.
pub(super) const FIRST_PARENT: u64 = 1 << 33;

/// The number of bits for the action.
const ACTION_BITS: u32 = 8;

/// The number of bits for the index among the successors of one state.
const INDEX_BITS: u32 = 22;

/// The position at which a state was found. Keys are ordered as a single worker would find the
/// states.
///
/// From high to low bits, a successor's key holds the parent number, its index among the parent's
/// successors, and the action number. The key of an initial state holds its index and an action.
/// Parents are numbered from [`FIRST_PARENT`], so that initial states come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key(pub(super) u64);

impl Key {
    /// Returns the key of an initial state, or `None` if the index is too large.
    pub(super) fn initial(index: u64, action: u8) -> Option<Key> {
        // The highest bit of a key must stay 0, because it marks the keys of successors.
        if index >= FIRST_PARENT << (INDEX_BITS - 1) {
            return None;
        }

        Some(Key((index << ACTION_BITS) | u64::from(action)))
    }

    /// Returns the key of a successor, or `None` if a number is too large.
    pub(super) fn successor(parent: u64, index: u64, action: u8) -> Option<Key> {
        // The parent occupies the remaining 34 bits.
        if index >= 1 << INDEX_BITS || parent >= FIRST_PARENT << 1 {
            return None;
        }

        let position = (parent << INDEX_BITS) | index;
        Some(Key((position << ACTION_BITS) | u64::from(action)))
    }

    /// Returns the number of the action.
    pub(super) fn action(self) -> u8 {
        self.0 as u8
    }

    /// Returns the key without the action.
    pub(super) fn position(self) -> u64 {
        self.0 >> ACTION_BITS
    }

    /// Returns the number of the parent, or `None` for an initial state.
    pub(super) fn parent(self) -> Option<u64> {
        let parent = self.0 >> (INDEX_BITS + ACTION_BITS);
        (parent >= FIRST_PARENT).then_some(parent)
    }

    /// Returns the index among the successors of the parent, or among the initial states.
    pub(super) fn index(self) -> u64 {
        if self.parent().is_some() {
            self.position() & ((1 << INDEX_BITS) - 1)
        } else {
            self.position()
        }
    }
}

/// The number of shards. Each has its own lock, so that workers rarely wait for each other.
const SHARDS: usize = 256;

/// Spreads fingerprints over the buckets of a table. All fingerprints of a shard have the same
/// highest bits, so the fingerprint itself would be a bad hash.
#[derive(Default)]
pub(super) struct FingerprintHasher(u64);

impl Hasher for FingerprintHasher {
    fn write(&mut self, bytes: &[u8]) {
        self.0 = modelfuzz_tla::hash::stable64(bytes);
    }

    fn write_u64(&mut self, fingerprint: u64) {
        self.0 = fingerprint.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

#[expect(
    clippy::disallowed_types,
    reason = "the hasher has no seed, and nothing depends on the order of iteration"
)]
type Shard = std::collections::HashMap<u64, Key, BuildHasherDefault<FingerprintHasher>>;

/// The result of inserting a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Insertion {
    /// The state is new.
    New,
    /// The state was known from a later position on this level. The set now holds the earlier
    /// position.
    Earlier,
    /// The state was known from an earlier position.
    Known,
}

/// A shard that shares no cache line with its neighbours.
#[derive(Default)]
#[repr(align(128))]
struct Padded(Mutex<Shard>);

/// The fingerprints of all states, each with the key of the position where the state was found
/// first.
///
/// An entry takes 17 bytes, and between 7/16 and 7/8 of a table are in use. A state therefore takes
/// 20 to 39 bytes.
pub(super) struct SeenStates {
    shards: Vec<Padded>,
}

impl SeenStates {
    pub(super) fn new() -> SeenStates {
        SeenStates {
            shards: (0..SHARDS).map(|_| Padded::default()).collect(),
        }
    }

    fn shard(&self, fingerprint: u64) -> MutexGuard<'_, Shard> {
        // The highest 8 bits select one of the 256 shards.
        lock(&self.shards[(fingerprint >> 56) as usize].0)
    }

    /// Inserts a state that was found at `key`, where `level` is the lowest key of the current
    /// level.
    ///
    /// If several workers find the state on this level, the set keeps the lowest key. The result
    /// therefore does not depend on which worker was faster.
    pub(super) fn insert(&self, fingerprint: u64, key: Key, level: Key) -> Insertion {
        match self.shard(fingerprint).entry(fingerprint) {
            Entry::Vacant(vacant) => {
                vacant.insert(key);
                Insertion::New
            }
            Entry::Occupied(mut known) if *known.get() >= level && key < *known.get() => {
                known.insert(key);
                Insertion::Earlier
            }
            Entry::Occupied(_) => Insertion::Known,
        }
    }

    /// Returns the key of a state.
    pub(super) fn key(&self, fingerprint: u64) -> Option<Key> {
        self.shard(fingerprint).get(&fingerprint).copied()
    }

    /// Returns the smallest difference between two fingerprints, or `None` if there are fewer than
    /// two.
    pub(super) fn closest(&self) -> Option<u64> {
        let mut least: Option<u64> = None;
        let mut last = None;

        // The highest bits select the shard, so the shards are in ascending order.
        for shard in &self.shards {
            let mut fingerprints: Vec<u64> = lock(&shard.0).keys().copied().collect();
            fingerprints.sort_unstable();

            for fingerprint in fingerprints {
                if let Some(last) = last
                    && least.is_none_or(|least| fingerprint - last < least)
                {
                    least = Some(fingerprint - last);
                }
                last = Some(fingerprint);
            }
        }

        least
    }
}

/// The number of entries in the cache of a worker.
const CACHE_SIZE: usize = 1 << 16;

/// One worker's cache of states that need no further check. Most generated states are found here.
///
/// A state is identified by the fingerprint of its values, which differs from that in
/// [`SeenStates`] if there is a view or symmetry.
pub(super) struct CheckedStates {
    entries: Box<[(u64, Key)]>,
}

impl CheckedStates {
    pub(super) fn new() -> CheckedStates {
        // No state has a key above the highest one, so these entries match nothing.
        CheckedStates {
            entries: vec![(0, Key(u64::MAX)); CACHE_SIZE].into_boxed_slice(),
        }
    }

    /// Prefetches the entries for several states into the CPU cache, so that the cache misses
    /// overlap.
    #[inline]
    pub(super) fn prefetch(&self, fingerprints: impl Iterator<Item = u64>) {
        let entries =
            fingerprints.map(|fingerprint| self.entries[fingerprint as usize % CACHE_SIZE]);
        std::hint::black_box(entries.fold(0, |all, entry| all ^ entry.0));
    }

    /// Returns whether a state that is found at `key` was checked already.
    #[inline]
    pub(super) fn contains(&self, fingerprint: u64, key: Key) -> bool {
        let (known, known_key) = self.entries[fingerprint as usize % CACHE_SIZE];
        // At an earlier position, the state must still lower its key in `SeenStates`.
        known == fingerprint && known_key <= key
    }

    /// Adds a state that [`SeenStates`] holds with this key or a lower one. It may replace another
    /// state.
    #[inline]
    pub(super) fn insert(&mut self, fingerprint: u64, key: Key) {
        // The keys in the set only ever decrease.
        self.entries[fingerprint as usize % CACHE_SIZE] = (fingerprint, key);
    }

    /// Adds a state that a constraint excludes and that violates nothing.
    pub(super) fn insert_excluded(&mut self, fingerprint: u64) {
        // With the lowest key, the state counts as checked at every position.
        self.insert(fingerprint, Key(0));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_round_trip_and_follow_search_order() {
        let initial = Key::initial(5_000_000, 0).unwrap();
        assert_eq!(
            (initial.parent(), initial.index(), initial.action()),
            (None, 5_000_000, 0)
        );

        let key = Key::successor(FIRST_PARENT + 7, 3, 255).unwrap();
        assert_eq!(
            (key.parent(), key.index(), key.action()),
            (Some(FIRST_PARENT + 7), 3, 255)
        );

        assert!(initial < key && key < Key::successor(FIRST_PARENT + 7, 4, 0).unwrap());
        assert!(key < Key::successor(FIRST_PARENT + 8, 0, 0).unwrap());

        assert!(
            Key::successor(FIRST_PARENT, 1 << 22, 0).is_none()
                && Key::successor(FIRST_PARENT << 1, 0, 0).is_none()
        );
        assert!(Key::initial(u64::MAX >> 8, 0).is_none());
    }

    #[test]
    fn the_lowest_key_of_a_level_is_kept() {
        let seen = SeenStates::new();
        let level = Key(100);
        assert_eq!(seen.insert(7, Key(120), level), Insertion::New);
        assert_eq!(seen.insert(7, Key(130), level), Insertion::Known);
        assert_eq!(seen.insert(7, Key(110), level), Insertion::Earlier);
        assert_eq!(seen.key(7), Some(Key(110)));

        // On the next level, the state is an old one.
        assert_eq!(seen.insert(7, Key(200), Key(200)), Insertion::Known);
        assert_eq!(seen.key(8), None);
    }

    #[test]
    fn a_checked_state_is_known_at_later_positions_until_another_one_replaces_it() {
        let mut checked = CheckedStates::new();
        assert!(
            [0, 1, u64::MAX, CACHE_SIZE as u64]
                .iter()
                .all(|state| !checked.contains(*state, Key(1 << 60)))
        );

        checked.insert(7, Key(120));
        assert!(
            checked.contains(7, Key(120))
                && checked.contains(7, Key(130))
                && !checked.contains(7, Key(110))
        );
        assert!(!checked.contains(7 + CACHE_SIZE as u64, Key(130)));

        checked.insert_excluded(7 + CACHE_SIZE as u64);
        assert!(!checked.contains(7, Key(130)) && checked.contains(7 + CACHE_SIZE as u64, Key(1)));
    }

    #[test]
    fn the_closest_fingerprints_may_be_in_two_shards() {
        let seen = SeenStates::new();
        assert_eq!(seen.closest(), None);

        for fingerprint in [5, (1 << 56) - 2, (1 << 56) + 1, u64::MAX] {
            seen.insert(fingerprint, Key(1), Key(0));
        }
        assert_eq!(seen.closest(), Some(3));
    }
}
