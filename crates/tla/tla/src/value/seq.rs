//! Sequences and tuples.

use super::block::Block;
use super::{Set, Value, fingerprint};

/// A sequence or tuple: a function with the domain `1..n`.
#[derive(Clone)]
pub struct Seq(Block<()>);

impl Seq {
    /// Builds a sequence.
    pub fn new(elements: Vec<Value>) -> Seq {
        let hash = add_terms(fingerprint::SEQ, 1, &elements);
        Seq(Block::new((), hash, 0, elements))
    }

    /// Returns the length.
    #[inline]
    pub fn len(&self) -> usize {
        self.as_slice().len()
    }

    /// Checks whether this is `<<>>`.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.as_slice().is_empty()
    }

    /// Returns the elements in order.
    #[inline]
    pub fn as_slice(&self) -> &[Value] {
        self.0.items()
    }

    /// Iterates over the elements in order.
    pub fn iter(&self) -> std::slice::Iter<'_, Value> {
        self.as_slice().iter()
    }

    /// Checks whether both sequences share their storage. This is faster than `==`, but may be
    /// false for equal sequences.
    #[inline]
    pub fn same(&self, other: &Seq) -> bool {
        self.0.same(&other.0)
    }

    /// Returns the element at an index, counted from 1.
    #[inline]
    pub fn get(&self, index: i64) -> Option<&Value> {
        self.as_slice().get(offset(index)?)
    }

    /// Returns `Append(self, value)`.
    #[must_use]
    pub fn append(&self, value: Value) -> Seq {
        let length = self.len();
        let hash = self.0.hash().wrapping_add(term(length, &value));
        Seq(self.0.inserted((), hash, 0, length, value))
    }

    /// Returns `self \o other`.
    #[must_use]
    pub fn concat(&self, other: &Seq) -> Seq {
        if other.is_empty() {
            return self.clone();
        }
        if self.is_empty() {
            return other.clone();
        }

        let mut items = Vec::with_capacity(self.len() + other.len());
        items.extend_from_slice(self.as_slice());
        items.extend_from_slice(other.as_slice());

        let hash = add_terms(self.0.hash(), self.len() as u64 + 1, other.as_slice());
        Seq(Block::new((), hash, 0, items))
    }

    /// Returns `SubSeq(self, from, to)`, or `None` if `from..to` is not empty and contains a number
    /// that is not an index.
    pub fn sub_seq(&self, from: i64, to: i64) -> Option<Seq> {
        if from > to {
            return Some(Seq::new(Vec::new()));
        }

        let (first, last) = (offset(from)?, offset(to)?);
        if first == 0 && last + 1 == self.len() {
            return Some(self.clone());
        }
        Some(Seq::new(self.as_slice().get(first..=last)?.to_vec()))
    }

    /// Returns `Head(self)`, or `None` if the sequence is empty.
    pub fn head(&self) -> Option<&Value> {
        self.as_slice().first()
    }

    /// Returns `Tail(self)`, or `None` if the sequence is empty.
    pub fn tail(&self) -> Option<Seq> {
        let (_, rest) = self.as_slice().split_first()?;
        Some(Seq::new(rest.to_vec()))
    }

    /// Returns the domain `1..n`.
    pub fn domain(&self) -> Set {
        Set::interval(1, self.len() as i64)
    }

    /// Replaces the element at an index, counted from 1. Returns the sequence unchanged if there is
    /// no such index.
    #[must_use]
    pub fn with(&self, index: i64, value: Value) -> Seq {
        let Some(old) = self.get(index) else {
            return self.clone();
        };
        if *old == value {
            return self.clone();
        }

        let offset = index as usize - 1;
        let hash = fingerprint::replace(self.0.hash(), term(offset, old), term(offset, &value));
        Seq(self.0.replaced(hash, offset, value))
    }

    #[inline]
    pub(super) fn block(&self) -> &Block<()> {
        &self.0
    }

    pub(super) fn into_block(self) -> Block<()> {
        self.0
    }
}

/// Converts a one-based index to a zero-based offset.
#[inline]
fn offset(index: i64) -> Option<usize> {
    usize::try_from(index).ok()?.checked_sub(1)
}

/// Returns an element's contribution to its sequence's fingerprint.
#[inline]
fn term(offset: usize, value: &Value) -> u64 {
    fingerprint::at(offset as u64 + 1, value.fingerprint())
}

/// Adds elements to a fingerprint. The first element is at `position`.
fn add_terms(mut hash: u64, position: u64, items: &[Value]) -> u64 {
    for (at, item) in (position..).zip(items) {
        hash = hash.wrapping_add(fingerprint::at(at, item.fingerprint()));
    }
    hash
}
