//! Spec states.

use std::hash::{Hash, Hasher};
use std::rc::Rc;

use super::value::Value;

/// A state: one value for each variable of a spec, in the order of
/// [`Program::variables`](crate::Program::variables()).
#[derive(Clone, PartialEq, Eq)]
pub struct State(Rc<[Value]>);

impl State {
    /// Creates a state from the values of the variables.
    pub fn new(values: Vec<Value>) -> State {
        State(values.into())
    }

    /// Like [`State::new`], without allocating a vector first.
    pub fn from_values(values: impl Iterator<Item = Value>) -> State {
        State(values.collect())
    }

    /// Returns the values of all variables.
    pub fn values(&self) -> &[Value] {
        &self.0
    }

    /// Returns the value of the variable with this index.
    pub fn get(&self, index: usize) -> Option<&Value> {
        self.0.get(index)
    }

    /// Returns a 64-bit hash that is the same in every process and on every machine (see
    /// [`FINGERPRINT_VERSION`](super::value::FINGERPRINT_VERSION)). Takes time proportional to the
    /// number of variables, because values store their fingerprints.
    #[inline]
    pub fn fingerprint(&self) -> u64 {
        State::fingerprint_of(self.values().iter().map(Value::fingerprint))
    }

    /// Combines value fingerprints into a state fingerprint.
    #[inline]
    pub fn fingerprint_of(fingerprints: impl Iterator<Item = u64>) -> u64 {
        let mut hash = 0x9e37_79b9_7f4a_7c15_u64;
        for fingerprint in fingerprints {
            // These are the first steps of the SplitMix64 finaliser. The order of the variables
            // matters.
            hash = hash.rotate_left(5).wrapping_add(fingerprint);
            hash = (hash ^ (hash >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
            hash ^= hash >> 27;
        }
        hash
    }

    /// Checks whether both states share their storage. This is faster than `==`, but may be false
    /// for equal states.
    pub fn same(&self, other: &State) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }
}

impl Hash for State {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.fingerprint());
    }
}

impl std::fmt::Debug for State {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.values()).finish()
    }
}
