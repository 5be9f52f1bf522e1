//! Sorted sets, and the operations that all sets share.

use std::cmp::Ordering;

use super::block::Block;
use super::lazy::{NORMAL_LIMIT, Size};
use super::order::Class;
use super::{Incomparable, SetError, Value, fingerprint};

/// Up to this many elements, a linear search is faster than a binary search. Fingerprints decide
/// most equality tests, but not the order.
const MAX_LINEAR_SEARCH: usize = 48;

/// A set that stores its elements in ascending order, without duplicates.
#[derive(Clone)]
pub struct Set(Block<()>);

impl Set {
    /// Builds a set from elements in any order, possibly with duplicates. Takes O(n log n) time.
    pub fn new(mut elements: Vec<Value>) -> Set {
        if elements.len() > 1 {
            elements.sort_unstable();
            elements.dedup();
        }
        Set::from_sorted(elements)
    }

    /// Builds a set from elements in strictly ascending order. Takes O(n) time.
    pub fn from_sorted(elements: Vec<Value>) -> Set {
        debug_assert!(
            elements.is_sorted_by(|a, b| a < b),
            "elements in strictly ascending order"
        );

        let hash = add_terms(fingerprint::SET, &elements);
        Set(Block::new((), hash, 0, elements))
    }

    /// Builds a set, like [`Set::new`], and checks the kinds of the elements.
    ///
    /// # Errors
    /// Fails if two elements cannot be compared, such as 1 and "a".
    pub fn checked(elements: Vec<Value>) -> Result<Set, Incomparable> {
        let set = Set::new(elements);
        set.check_uniform()?;
        Ok(set)
    }

    /// Checks that all elements are of the same kind, apart from model values.
    ///
    /// # Errors
    /// Fails if there are two kinds. The error names one element of each.
    pub fn check_uniform(&self) -> Result<(), Incomparable> {
        // Sets are sorted by kind, with model values first, so checking two elements is enough.
        let first = self.iter().find(|item| !matches!(item, Value::Model(_)));
        match (first, self.as_slice().last()) {
            (Some(first), Some(last)) if first.class() != last.class() => {
                Err(Incomparable::new(first, last))
            }
            _ => Ok(()),
        }
    }

    /// Returns `{}`.
    pub fn empty() -> Set {
        Set::from_sorted(Vec::new())
    }

    /// Returns `lo..hi` with all its elements. See [`Value::interval`] for long intervals.
    pub fn interval(lo: i64, hi: i64) -> Set {
        Set::from_sorted((lo..=hi).map(Value::Int).collect())
    }

    /// Returns the number of elements.
    #[inline]
    pub fn len(&self) -> usize {
        self.as_slice().len()
    }

    /// Checks whether this is `{}`.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.as_slice().is_empty()
    }

    /// Returns the elements in ascending order.
    #[inline]
    pub fn as_slice(&self) -> &[Value] {
        self.0.items()
    }

    /// Iterates over the elements in ascending order.
    pub fn iter(&self) -> std::slice::Iter<'_, Value> {
        self.as_slice().iter()
    }

    /// Checks whether both sets share their storage. This is faster than `==`, but may be false for
    /// equal sets.
    #[inline]
    pub fn same(&self, other: &Set) -> bool {
        self.0.same(&other.0)
    }

    /// Checks whether `value` is an element.
    #[inline]
    pub fn contains(&self, value: &Value) -> bool {
        self.position(value).is_some()
    }

    /// Returns the index of an element, counted from 0.
    #[inline]
    pub fn position(&self, value: &Value) -> Option<usize> {
        let items = self.as_slice();
        if items.len() > MAX_LINEAR_SEARCH {
            return items.binary_search(value).ok();
        }

        // Most model values come from the same table, so pointer comparison finds them.
        if let Value::Model(symbol) = value {
            let is_same = |item: &Value| matches!(item, Value::Model(other) if other.same(symbol));
            if let Some(index) = items.iter().position(is_same) {
                return Some(index);
            }
        }

        items.iter().position(|item| item == value)
    }

    /// Returns the index of an element, or else the index at which to insert it.
    pub(super) fn search(&self, value: &Value) -> Result<usize, usize> {
        self.as_slice().binary_search(value)
    }

    /// Adds an element.
    #[must_use]
    pub fn insert(&self, value: Value) -> Set {
        match self.search(&value) {
            Ok(_) => self.clone(),
            Err(index) => self.inserted(index, value),
        }
    }

    /// Adds an element at `index`.
    pub(super) fn inserted(&self, index: usize, value: Value) -> Set {
        let hash = self.0.hash().wrapping_add(term(&value));
        Set(self.0.inserted((), hash, 0, index, value))
    }

    /// Removes an element.
    #[must_use]
    pub fn remove(&self, value: &Value) -> Set {
        let Some(index) = self.position(value) else {
            return self.clone();
        };

        let hash = self.0.hash().wrapping_sub(term(value));
        Set(self.0.removed(hash, index))
    }

    /// Returns `self \cup other`.
    #[must_use]
    pub fn union(&self, other: &Set) -> Set {
        match (self.as_slice(), other.as_slice()) {
            (_, []) => self.clone(),
            ([], _) => other.clone(),
            (_, [one]) => self.insert(one.clone()),
            ([one], _) => other.insert(one.clone()),
            _ if self.same(other) => self.clone(),
            _ => self.merged(other),
        }
    }

    /// Builds the union in one pass over both sets.
    fn merged(&self, other: &Set) -> Set {
        let mut a = self.as_slice();
        let mut b = other.as_slice();
        let mut items = Vec::with_capacity(a.len() + b.len());

        // Only the new elements change the fingerprint.
        let mut hash = self.0.hash();
        while let ([first, a_rest @ ..], [second, b_rest @ ..]) = (a, b) {
            match first.cmp(second) {
                Ordering::Less => {
                    items.push(first.clone());
                    a = a_rest;
                }
                // The common element stays in `a` and is copied from there.
                Ordering::Equal => b = b_rest,
                Ordering::Greater => {
                    hash = hash.wrapping_add(term(second));
                    items.push(second.clone());
                    b = b_rest;
                }
            }
        }

        items.extend_from_slice(a);
        items.extend_from_slice(b);
        hash = add_terms(hash, b);

        // Sets that share their storage are faster to compare.
        if items.len() == self.len() {
            self.clone()
        } else {
            Set(Block::new((), hash, 0, items))
        }
    }

    /// Returns `self \cap other`.
    #[must_use]
    pub fn intersect(&self, other: &Set) -> Set {
        self.filter(|item| other.contains(item))
    }

    /// Returns `self \ other`.
    #[must_use]
    pub fn difference(&self, other: &Set) -> Set {
        self.filter(|item| !other.contains(item))
    }

    /// Returns the set of the elements for which `keep` is true.
    #[must_use]
    pub fn filter(&self, mut keep: impl FnMut(&Value) -> bool) -> Set {
        let items: Vec<Value> = self.iter().filter(|item| keep(item)).cloned().collect();
        if items.len() == self.len() {
            self.clone()
        } else {
            Set::from_sorted(items)
        }
    }

    /// Returns `self \subseteq other`.
    pub fn is_subset_of(&self, other: &Set) -> bool {
        self.same(other)
            || (self.len() <= other.len() && self.iter().all(|item| other.contains(item)))
    }

    #[inline]
    pub(super) fn block(&self) -> &Block<()> {
        &self.0
    }

    pub(super) fn into_block(self) -> Block<()> {
        self.0
    }
}

/// Returns an element's contribution to its set's fingerprint.
#[inline]
fn term(item: &Value) -> u64 {
    fingerprint::element(item.fingerprint())
}

/// Adds elements to the fingerprint of a set.
fn add_terms(hash: u64, items: &[Value]) -> u64 {
    items.iter().map(term).fold(hash, u64::wrapping_add)
}

impl<'a> IntoIterator for &'a Set {
    type Item = &'a Value;
    type IntoIter = std::slice::Iter<'a, Value>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl FromIterator<Value> for Set {
    fn from_iter<I: IntoIterator<Item = Value>>(elements: I) -> Set {
        Set::new(elements.into_iter().collect())
    }
}

impl Value {
    /// Returns `value \in self`. An explicit set checks only the kind of `value`, not the kinds of
    /// its parts: `<<"a">> \in {<<1>>}` is `FALSE`.
    ///
    /// # Errors
    /// Fails if this value is not a set, or if `value` is of a different kind from the elements.
    #[inline]
    pub fn contains(&self, value: &Value) -> Result<bool, SetError> {
        match self {
            Value::Set(set) if set.contains(value) => Ok(true),
            Value::Set(set) if value.is_ambiguous() => value.is_among(set.as_slice()),
            Value::Set(set) => {
                check_kind(set, value)?;
                Ok(false)
            }
            Value::Lazy(lazy) => lazy.contains(value),
            _ => Err(SetError::not_a_set(self)),
        }
    }

    /// Returns the elements of a set. A lazy set caches its elements after the first call.
    ///
    /// # Errors
    /// Fails if this value is not a set, or is a set with more than [`NORMAL_LIMIT`] elements.
    pub fn as_set(&self) -> Result<&Set, SetError> {
        match self {
            Value::Set(set) => Ok(set),
            Value::Lazy(lazy) => match lazy.elements() {
                Some(set) => Ok(set),
                // The cache does not keep the error, so the enumeration runs again.
                None => Err(lazy
                    .enumerate(NORMAL_LIMIT)
                    .expect_err("the same enumeration has failed before")),
            },
            _ => Err(SetError::not_a_set(self)),
        }
    }

    /// Returns the elements of a set. `limit` applies only to lazy sets.
    ///
    /// # Errors
    /// Fails if this value is not a set, or is a lazy set with more than `limit` elements.
    pub fn enumerate(&self, limit: usize) -> Result<Set, SetError> {
        match self {
            Value::Set(set) => Ok(set.clone()),
            Value::Lazy(lazy) => lazy.enumerate(limit),
            _ => Err(SetError::not_a_set(self)),
        }
    }

    /// Returns `Cardinality(self)`. Some lazy sets, such as unions, are enumerated to count their
    /// elements.
    ///
    /// # Errors
    /// Fails if this value is not a set, or is infinite, or has more than `i64::MAX` elements.
    pub fn cardinality(&self) -> Result<i64, SetError> {
        self.require_set()?;

        let size = match self.estimated_size() {
            Size::Exactly(size) => size,
            Size::AtMost(_) => self.as_set()?.len() as u128,
            Size::Infinite => return Err(SetError::infinite(self)),
            Size::Unknown => return Err(SetError::undecided(self)),
        };
        i64::try_from(size).map_err(|_| SetError::too_large(self, size, i64::MAX as usize))
    }

    /// Returns `IsFiniteSet(self)`.
    ///
    /// # Errors
    /// Fails if this value is not a set, or if the answer is not known.
    pub fn is_finite_set(&self) -> Result<bool, SetError> {
        self.require_set()?;
        match self.estimated_size() {
            Size::Exactly(_) | Size::AtMost(_) => Ok(true),
            Size::Infinite => Ok(false),
            Size::Unknown => Err(SetError::undecided(self)),
        }
    }

    /// Returns `self \subseteq other`.
    ///
    /// # Errors
    /// Fails if a value is not a set, if `self` cannot be enumerated, or if an element cannot be
    /// looked up in `other`.
    pub fn is_subset_of(&self, other: &Value) -> Result<bool, SetError> {
        other.require_set()?;

        if let (Value::Set(mine), Value::Set(theirs)) = (self, other) {
            return Ok(mine.is_subset_of(theirs));
        }
        if let (Value::Lazy(mine), Value::Lazy(theirs)) = (self, other)
            && let Some(answer) = mine.is_subset_by_definition(theirs)
        {
            return Ok(answer);
        }

        for value in self.as_set()? {
            if !other.contains(value)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns `self \cup other`.
    ///
    /// # Errors
    /// Fails if a value is not a set, or if sets are nested too deeply.
    pub fn union(&self, other: &Value) -> Result<Value, SetError> {
        match (self, other) {
            (Value::Set(a), Value::Set(b)) => Ok(Value::Set(a.union(b))),
            _ => Value::union_all(vec![self.clone(), other.clone()]),
        }
    }

    /// Returns `UNION self`.
    ///
    /// # Errors
    /// Fails if this value or an element is not a set, if this set cannot be enumerated, or if sets
    /// are nested too deeply.
    pub fn big_union(&self) -> Result<Value, SetError> {
        Value::union_all(self.elements_with_duplicates()?)
    }
}

/// Returns an error if `value` is of a different kind from the elements. Checking the last element
/// is enough, because sets are sorted by kind.
fn check_kind(set: &Set, value: &Value) -> Result<(), Incomparable> {
    let Some(last) = set.as_slice().last() else {
        return Ok(());
    };

    match (value.class(), last.class()) {
        (Class::Model, _) | (_, Class::Model) => Ok(()),
        (found, expected) if found == expected => Ok(()),
        _ => Err(Incomparable::new(value, last)),
    }
}
