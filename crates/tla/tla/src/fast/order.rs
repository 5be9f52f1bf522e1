//! Equality and ordering for words, consistent with [`Value`](crate::value::Value).
//!
//! Functions that return `None` leave the decision to the complete evaluator, because the values
//! cannot be compared.

use std::cmp::Ordering;

use super::heap::Heap;
use super::word::{Word, tag};

/// The result of comparing two values without descending into their parts.
enum Difference {
    /// The order of the two values.
    Decided(Ordering),
    /// The first parts that differ. Their order is the order of the two values.
    At(Word, Word),
}

impl Heap {
    /// Returns whether `a = b`.
    #[inline]
    pub fn equal(&self, a: Word, b: Word) -> Option<bool> {
        if a == b {
            return Some(true);
        }

        match (a.tag(), b.tag()) {
            (tag::INT, tag::INT) | (tag::BOOL, tag::BOOL) | (tag::STRING, tag::STRING) => {
                Some(false)
            }
            (tag::MODEL, tag::MODEL) => self.are_comparable_models(a, b).then_some(false),
            _ => self.equal_others(a, b),
        }
    }

    #[inline(never)]
    fn equal_others(&self, a: Word, b: Word) -> Option<bool> {
        if a.tag() == tag::FOREIGN || b.tag() == tag::FOREIGN {
            return None;
        }

        if self.same(a, b) {
            Some(true)
        } else {
            self.differ(a, b)
        }
    }

    /// Returns whether two values are the same. Unlike `=`, this is defined for all values. Foreign
    /// values are the same only if their words are.
    #[inline]
    pub fn same(&self, a: Word, b: Word) -> bool {
        a == b
            || (a.is_placed() && a.tag() == b.tag() && a.len() == b.len() && self.same_parts(a, b))
    }

    /// Compares values with the same kind and length. The nesting depth of values in the heap is
    /// limited, so recursion is safe.
    fn same_parts(&self, a: Word, b: Word) -> bool {
        let is_same_head = match a.tag() {
            tag::FOREIGN => return false,
            tag::RECORD => self.head(a) == self.head(b),
            tag::FUNCTION => self.same(self.head(a), self.head(b)),
            _ => true,
        };

        // Different fingerprints decide most comparisons, but equal fingerprints prove nothing.
        self.fingerprint(a) == self.fingerprint(b)
            && is_same_head
            && self
                .items(a)
                .iter()
                .zip(self.items(b))
                .all(|(a, b)| self.same(*a, *b))
    }

    /// Returns `Some(false)` for two values that differ, or `None` if they cannot be compared.
    fn differ(&self, mut a: Word, mut b: Word) -> Option<bool> {
        // The first parts that differ decide whether the values can be compared.
        loop {
            match (a.class(), b.class()) {
                (tag::MODEL, _) | (_, tag::MODEL) => {
                    return self.are_comparable_models(a, b).then_some(false);
                }
                (first, second) if first != second => return None,
                _ => match self.difference(a, b) {
                    Difference::Decided(_) => return Some(false),
                    Difference::At(first, second) => (a, b) = (first, second),
                },
            }
        }
    }

    /// Returns whether two values can be compared. At least one of them is a model value. A typed
    /// model value such as `S_1` can be compared only with model values of the same type or of no
    /// type.
    fn are_comparable_models(&self, a: Word, b: Word) -> bool {
        match (self.model_type(a), self.model_type(b)) {
            (Some(first), Some(second)) => first == second,
            (Some(_), None) => b.tag() == tag::MODEL,
            (None, Some(_)) => a.tag() == tag::MODEL,
            (None, None) => true,
        }
    }

    /// Compares two values in the order used for set elements. Neither may be foreign.
    #[inline]
    pub fn compare(&self, mut a: Word, mut b: Word) -> Ordering {
        loop {
            // Most large sets contain messages, which are records of numbers and names.
            if a.tag() == tag::RECORD && b.tag() == tag::RECORD && self.head(a) == self.head(b) {
                let mut pairs = self.items(a).iter().zip(self.items(b));
                match pairs.find(|(first, second)| !self.same(**first, **second)) {
                    Some((first, second)) => (a, b) = (*first, *second),
                    None => return Ordering::Equal,
                }
            }

            match (a.tag(), b.tag()) {
                (tag::INT, tag::INT) => return (a.0 as i64).cmp(&(b.0 as i64)),
                (tag::MODEL, tag::MODEL) => return self.compare_names(a, b),
                _ => {}
            }

            match self.difference(a, b) {
                Difference::Decided(order) => return order,
                Difference::At(first, second) => (a, b) = (first, second),
            }
        }
    }

    #[inline]
    fn difference(&self, a: Word, b: Word) -> Difference {
        if a == b {
            return Difference::Decided(Ordering::Equal);
        }

        let (first, second) = (a.class(), b.class());
        if first != second {
            return Difference::Decided(first.cmp(&second));
        }

        Difference::Decided(match first {
            tag::INT => (a.0 as i64).cmp(&(b.0 as i64)),
            tag::BOOL => a.0.cmp(&b.0),
            tag::STRING | tag::MODEL => self.compare_names(a, b),
            tag::SET => return self.first_difference(a, b),
            // With the same domain, only the values can differ.
            _ if a.tag() == b.tag() && (a.tag() == tag::SEQ || self.head(a) == self.head(b)) => {
                return self.first_difference(a, b);
            }
            _ => return self.first_differing_pair(a, b),
        })
    }

    /// Compares two lists of items by length, then by the first items that differ.
    fn first_difference(&self, a: Word, b: Word) -> Difference {
        if a.len() != b.len() {
            return Difference::Decided(a.len().cmp(&b.len()));
        }

        for (first, second) in self.items(a).iter().zip(self.items(b)) {
            if !self.same(*first, *second) {
                return Difference::At(*first, *second);
            }
        }
        Difference::Decided(Ordering::Equal)
    }

    /// Compares two functions by size, then by the first argument-value pair that differs.
    fn first_differing_pair(&self, a: Word, b: Word) -> Difference {
        if a.len() != b.len() {
            return Difference::Decided(a.len().cmp(&b.len()));
        }

        for (at, (first, second)) in self.items(a).iter().zip(self.items(b)).enumerate() {
            let (key, other) = (self.key(a, at), self.key(b, at));
            if !self.same(key, other) {
                return Difference::At(key, other);
            }
            if !self.same(*first, *second) {
                return Difference::At(*first, *second);
            }
        }

        Difference::Decided(Ordering::Equal)
    }

    /// Returns an element of a function's domain.
    #[inline]
    pub fn key(&self, function: Word, at: usize) -> Word {
        match function.tag() {
            tag::RECORD => self.field_names(self.head(function).0 as u32)[at],
            tag::FUNCTION => self.items(self.head(function))[at],
            // The keys of a sequence are `1..n`.
            _ => Word::index(at + 1),
        }
    }
}
