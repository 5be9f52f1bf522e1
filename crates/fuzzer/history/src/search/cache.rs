//! Caches the configurations that a search has visited.

use modelfuzz_tla::hash::Map;

use super::State;

/// A state, with the steps that led to it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Configuration {
    pub state: State,
    /// A hash of the set of required steps. With 128 bits, collisions do not happen in practice.
    pub required: u128,
    /// The set of optional steps.
    pub optional: OptionalSet,
    /// The number of optional steps since the last required step.
    pub in_a_row: u32,
}

/// A set of optional steps, stored as an offset into the cache's bits. Defaults to the empty set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct OptionalSet(u32);

/// An element of the list of configurations with the same state and the same required steps.
#[derive(Debug)]
struct Entry {
    optional: OptionalSet,
    in_a_row: u32,
    next: Option<u32>,
}

/// A set of configurations.
#[derive(Debug)]
pub(super) struct Cache {
    /// The first entry of each list. The hash is split, because `u128` would add padding.
    lists: Map<(u64, u64, State), u32>,
    entries: Vec<Entry>,
    /// The bits backing every set of optional steps. Each set has `width` words.
    bits: Vec<u64>,
    width: usize,
}

impl Cache {
    /// Creates a cache for a search with this number of optional steps.
    pub fn new(optional: usize) -> Cache {
        let width = optional.div_ceil(64);
        Cache {
            lists: Map::default(),
            entries: Vec::new(),
            bits: vec![0; width],
            width,
        }
    }

    /// Returns whether the cache has a configuration that allows at least the same continuations:
    /// it differs only by having fewer optional steps. `added` is a further optional step of
    /// `new`. Each comparison counts as `work`.
    pub fn covers(&self, new: &Configuration, added: Option<usize>, work: &mut u64) -> bool {
        let mut next = self.lists.get(&key(new)).copied();
        while let Some(index) = next {
            let entry = &self.entries[index as usize];
            *work += 1;
            if entry.in_a_row <= new.in_a_row && self.is_subset(entry.optional, new.optional, added)
            {
                return true;
            }
            next = entry.next;
        }
        false
    }

    /// Adds a configuration.
    pub fn insert(&mut self, new: &Configuration) {
        let next = self.lists.insert(key(new), number(self.entries.len()));
        self.entries.push(Entry {
            optional: new.optional,
            in_a_row: new.in_a_row,
            next,
        });
    }

    /// Returns a set with one more optional step.
    pub fn with(&mut self, set: OptionalSet, added: usize) -> OptionalSet {
        let (old, new) = (set.0 as usize, self.bits.len());
        self.bits.extend_from_within(old..old + self.width);
        self.bits[new + added / 64] |= 1 << (added % 64);
        OptionalSet(number(new))
    }

    /// Estimates the cache's memory, in bytes.
    pub fn bytes(&self) -> usize {
        self.lists.capacity() * size_of::<((u64, u64, State), u32)>()
            + size_of_val(self.entries.as_slice())
            + size_of_val(self.bits.as_slice())
    }

    fn is_subset(&self, small: OptionalSet, large: OptionalSet, added: Option<usize>) -> bool {
        (0..self.width).all(|word| {
            let mut allowed = self.bits[large.0 as usize + word];
            if let Some(added) = added
                && added / 64 == word
            {
                allowed |= 1 << (added % 64);
            }
            self.bits[small.0 as usize + word] & !allowed == 0
        })
    }
}

fn key(configuration: &Configuration) -> (u64, u64, State) {
    let required = configuration.required;
    (
        required as u64,
        (required >> 64) as u64,
        configuration.state,
    )
}

fn number(index: usize) -> u32 {
    u32::try_from(index).expect("the memory limit keeps the cache smaller")
}
