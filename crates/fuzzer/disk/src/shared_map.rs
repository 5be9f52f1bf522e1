//! A map whose clones share the entries that have not changed.

use alloc::collections::BTreeMap;
use alloc::rc::Rc;
use alloc::vec::Vec;

use crate::encoding::Encode;

/// The number of keys in a bottom-level group and in a middle-level group.
const SMALL: u64 = 32;
const LARGE: u64 = SMALL * SMALL;

pub(super) type Group<V> = Rc<BTreeMap<u64, V>>;

/// A persistent map with integer keys. Cloning takes constant time.
///
/// An update copies one small group at each of three levels. Copying a flat map would touch every
/// value's reference count, causing the kernel to copy most of the loader's heap pages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SharedMap<V>(pub Group<Group<Group<V>>>);

impl<V> Default for SharedMap<V> {
    fn default() -> Self {
        SharedMap(Rc::default())
    }
}

impl<V: Clone> SharedMap<V> {
    pub(super) fn get(&self, key: u64) -> Option<&V> {
        self.0.get(&(key / LARGE))?.get(&(key / SMALL))?.get(&key)
    }

    pub(super) fn get_mut(&mut self, key: u64) -> Option<&mut V> {
        let large = Rc::make_mut(&mut self.0).get_mut(&(key / LARGE))?;
        let small = Rc::make_mut(large).get_mut(&(key / SMALL))?;
        Rc::make_mut(small).get_mut(&key)
    }

    pub(super) fn insert(&mut self, key: u64, value: V) {
        let large = Rc::make_mut(&mut self.0).entry(key / LARGE).or_default();
        let small = Rc::make_mut(large).entry(key / SMALL).or_default();
        Rc::make_mut(small).insert(key, value);
    }

    pub(super) fn remove(&mut self, key: u64) -> Option<V> {
        self.get(key)?;

        let top = Rc::make_mut(&mut self.0);
        let large = Rc::make_mut(top.get_mut(&(key / LARGE))?);
        let small = Rc::make_mut(large.get_mut(&(key / SMALL))?);
        let value = small.remove(&key);

        // Remove empty groups, so that maps with equal entries compare equal.
        if small.is_empty() {
            large.remove(&(key / SMALL));
        }
        if large.is_empty() {
            top.remove(&(key / LARGE));
        }
        value
    }

    /// Removes the entries at or after `start` for which `is_removed` returns true.
    pub(super) fn remove_from(&mut self, start: u64, is_removed: impl Fn(&V) -> bool) {
        let removed = self.iter_from(start).filter(|(_, value)| is_removed(value));
        let keys: Vec<u64> = removed.map(|(key, _)| key).collect();
        for key in keys {
            self.remove(key);
        }
    }

    /// Iterates over the entries at or after `start`, in key order.
    pub(super) fn iter_from(&self, start: u64) -> impl Iterator<Item = (u64, &V)> {
        self.0
            .range(start / LARGE..)
            .flat_map(move |(_, large)| large.range(start / SMALL..))
            .flat_map(move |(_, small)| small.range(start..))
            .map(|(key, value)| (*key, value))
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &V> {
        self.iter_from(0).map(|(_, value)| value)
    }
}

impl<V: Encode> Encode for SharedMap<V> {
    fn encode(&self, output: &mut Vec<u8>) {
        self.0.encode(output);
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        Encode::decode(input).map(SharedMap)
    }
}
