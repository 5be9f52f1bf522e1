//! Operations on sets, sequences and functions. They return `None` if the complete evaluator must
//! decide.

use super::heap::{Heap, MAX_ENUMERATED};
use super::word::{Word, tag};
use crate::value::Symbol;

/// Up to this many elements, a linear search for a fingerprint is faster than a binary search.
const MAX_LINEAR_SEARCH: usize = 64;

/// An argument's position in a function's domain.
pub enum Position {
    At(usize),
    /// The argument is outside the domain.
    Outside,
}

/// Sets.
impl Heap {
    /// Returns the position of an element.
    #[inline]
    pub fn position(&self, set: Word, element: Word) -> Option<usize> {
        let items = self.items(set);
        // Values outside the heap are equal only if their words are.
        if !element.is_placed() {
            return items.iter().position(|item| *item == element);
        }

        if items.len() > MAX_LINEAR_SEARCH {
            // A loop over a function's domain looks up one key after another.
            let last = self.last_position.get();
            let near = (last..last + 2).find(|at| items.get(*at) == Some(&element));
            let at = near.or_else(|| self.search(set, element).ok())?;
            self.last_position.set(at);
            return Some(at);
        }

        let fingerprint = self.fingerprint(element);
        items.iter().position(|item| {
            item.is_placed()
                && self.words(item.place(), 1)[0].0 == fingerprint
                && self.same(*item, element)
        })
    }

    /// Returns the position of an element, or the position at which it would be inserted.
    pub fn search(&self, set: Word, element: Word) -> Result<usize, usize> {
        self.items(set)
            .binary_search_by(|item| self.compare(*item, element))
    }

    /// Returns `element \in set`.
    #[inline]
    pub fn contains(&self, set: Word, element: Word) -> Option<bool> {
        if set.tag() != tag::SET || element.tag() == tag::FOREIGN {
            return None;
        }

        if self.position(set, element).is_some() {
            return Some(true);
        }

        // A value of a different kind, as in `"a" \in {1}`, is an error.
        self.fits(set, element).then_some(false)
    }

    /// Returns `element \in set`, also for sets such as `Nat`.
    #[inline(never)]
    pub fn has_element(&self, set: Word, element: Word) -> Option<bool> {
        if set.tag() == tag::FOREIGN {
            return self.export(set).contains(&self.export(element)).ok();
        }
        self.contains(set, element)
    }

    /// Returns whether a value has the same kind as a set's elements.
    fn fits(&self, set: Word, value: Word) -> bool {
        // Model values come first in a set, and they can be mixed with all other values.
        let Some(last) = self.items(set).last() else {
            return true;
        };
        last.tag() == tag::MODEL || value.tag() == tag::MODEL || last.class() == value.class()
    }

    /// Creates a set from elements in any order. The elements are sorted in place.
    pub fn set_of(&mut self, elements: &mut Vec<Word>) -> Option<Word> {
        if elements.iter().any(|element| element.tag() == tag::FOREIGN) {
            return None;
        }

        elements.sort_by(|a, b| self.compare(*a, *b));
        elements.dedup_by(|a, b| self.same(*a, *b));

        if has_mixed_kinds(elements) {
            return None;
        }

        self.add_set(elements)
    }

    /// Returns `set \cup {element}`.
    pub fn with_element(&mut self, set: Word, element: Word) -> Option<Word> {
        if set.tag() != tag::SET || element.tag() == tag::FOREIGN || !self.fits(set, element) {
            return None;
        }
        // An imported set can have elements of several kinds.
        if has_mixed_kinds(self.items(set)) {
            return None;
        }

        match self.search(set, element) {
            Ok(_) => Some(set),
            Err(at) => {
                let hash = self.fingerprint(set).wrapping_add(self.set_term(element));
                self.inserted(set, hash, at, element)
            }
        }
    }

    /// Returns `set \ {element}`.
    pub fn without_element(
        &mut self,
        set: Word,
        element: Word,
        kept: &mut Vec<Word>,
    ) -> Option<Word> {
        if !self.contains(set, element)? {
            return Some(set);
        }

        kept.clear();
        kept.extend(
            self.items(set)
                .iter()
                .filter(|item| !self.same(**item, element)),
        );

        let hash = self.fingerprint(set).wrapping_sub(self.set_term(element));
        self.add(tag::SET, hash, Word::NONE, kept)
    }

    /// Returns `a \cup b`.
    pub fn union(&mut self, a: Word, b: Word, merged: &mut Vec<Word>) -> Option<Word> {
        if a.tag() != tag::SET || b.tag() != tag::SET {
            return None;
        }

        match (a.len(), b.len()) {
            (_, 0) => return Some(a),
            (0, _) => return Some(b),
            (_, 1) => return self.with_element(a, self.items(b)[0]),
            (1, _) => return self.with_element(b, self.items(a)[0]),
            _ if a == b => return Some(a),
            _ => {}
        }

        // Only the elements of the smaller set are looked up and hashed.
        merged.clear();
        let (large, small) = if a.len() < b.len() { (b, a) } else { (a, b) };
        let mut rest = self.items(large);
        let mut hash = self.fingerprint(large);
        for element in self.items(small) {
            let found = rest.binary_search_by(|item| self.compare(*item, *element));
            let (before, after) = rest.split_at(found.unwrap_or_else(|at| at));
            merged.extend_from_slice(before);
            rest = after;

            if found.is_err() {
                merged.push(*element);
                hash = hash.wrapping_add(self.set_term(*element));
            }
        }
        merged.extend_from_slice(rest);

        if merged.len() == large.len() {
            Some(large)
        } else {
            self.add(tag::SET, hash, Word::NONE, merged)
        }
    }

    /// Returns the elements of `a` that `b` contains, or those that it does not contain.
    pub fn select(
        &mut self,
        a: Word,
        b: Word,
        is_common: bool,
        kept: &mut Vec<Word>,
    ) -> Option<Word> {
        if a.tag() != tag::SET || b.tag() != tag::SET {
            return None;
        }

        kept.clear();
        kept.extend(
            self.items(a)
                .iter()
                .filter(|item| self.position(b, **item).is_some() == is_common),
        );

        if kept.len() == a.len() {
            Some(a)
        } else {
            self.add_set(kept)
        }
    }

    /// Returns `a \subseteq b`.
    pub fn is_subset(&self, a: Word, b: Word) -> Option<bool> {
        if a.tag() != tag::SET || b.tag() != tag::SET {
            return None;
        }
        if a == b {
            return Some(true);
        }

        let is_in_b = |item: &Word| self.position(b, *item).is_some();
        Some(a.len() <= b.len() && self.items(a).iter().all(is_in_b))
    }

    /// Returns `SUBSET set` for a small set.
    pub fn powerset(&mut self, set: Word, chosen: &mut Vec<Word>) -> Option<Word> {
        let mut subsets = Vec::with_capacity(1 << set.len());
        for mask in 0..1_usize << set.len() {
            let positions = (0..set.len()).filter(|at| mask & 1 << at != 0);
            chosen.clear();
            chosen.extend(positions.map(|at| self.items(set)[at]));
            subsets.push(self.add_set(chosen)?);
        }
        self.set_of(&mut subsets)
    }

    /// Returns `[a : S, b : T]`. The sets are in shape order.
    pub fn record_set(&mut self, shape: u32, sets: &[Word]) -> Option<Word> {
        self.combinations(sets, |heap, values| heap.add_record(shape, values))
    }

    /// Returns `[domain -> range]`.
    pub fn function_set(&mut self, domain: Word, range: Word) -> Option<Word> {
        if domain.tag() != tag::SET || range.tag() != tag::SET {
            return None;
        }

        let sets = vec![range; domain.len()];
        self.combinations(&sets, |heap, values| heap.add_function(domain, values))
    }

    /// Returns the set of the values that `create` builds from one element of each set.
    fn combinations(
        &mut self,
        sets: &[Word],
        create: impl Fn(&mut Heap, &[Word]) -> Option<Word>,
    ) -> Option<Word> {
        let mut count: usize = 1;
        for set in sets {
            if set.tag() != tag::SET {
                return None;
            }
            count = count.checked_mul(set.len())?;
        }
        if count > MAX_ENUMERATED {
            return None;
        }

        let mut elements = Vec::with_capacity(count);
        let mut values = vec![Word::NONE; sets.len()];
        for mut number in 0..count {
            // The last value varies fastest, so the elements are created in ascending order.
            for (value, set) in values.iter_mut().zip(sets).rev() {
                *value = self.items(*set)[number % set.len()];
                number /= set.len();
            }
            elements.push(create(self, &values)?);
        }

        self.add_set(&elements)
    }
}

/// Returns whether sorted elements are of several kinds, apart from model values.
fn has_mixed_kinds(elements: &[Word]) -> bool {
    let first = elements.iter().find(|element| element.tag() != tag::MODEL);
    match (first, elements.last()) {
        (Some(first), Some(last)) => first.class() != last.class(),
        _ => false,
    }
}

/// Sequences.
impl Heap {
    /// Returns `Append(seq, element)`.
    pub fn append(&mut self, seq: Word, element: Word) -> Option<Word> {
        if seq.tag() != tag::SEQ {
            return None;
        }

        let hash = self
            .fingerprint(seq)
            .wrapping_add(self.seq_term(seq.len(), element));
        self.inserted(seq, hash, seq.len(), element)
    }

    /// Returns `a \o b`.
    pub fn concat(&mut self, a: Word, b: Word, joined: &mut Vec<Word>) -> Option<Word> {
        if a.tag() == tag::STRING && b.tag() == tag::STRING {
            let text = [self.symbol(a).as_str(), self.symbol(b).as_str()].concat();
            return Some(self.name(tag::STRING, &Symbol::new(&text)));
        }
        if a.tag() != tag::SEQ || b.tag() != tag::SEQ {
            return None;
        }

        match (a.len(), b.len()) {
            (_, 0) => return Some(a),
            (0, _) => return Some(b),
            _ => {}
        }

        joined.clear();
        joined.extend_from_slice(self.items(a));
        joined.extend_from_slice(self.items(b));

        let mut hash = self.fingerprint(a);
        for (item, at) in self.items(b).iter().zip(a.len()..) {
            hash = hash.wrapping_add(self.seq_term(at, *item));
        }
        self.add(tag::SEQ, hash, Word::NONE, joined)
    }

    /// Returns `SubSeq(seq, from, to)`.
    pub fn sub_seq(&mut self, seq: Word, from: i64, to: i64, part: &mut Vec<Word>) -> Option<Word> {
        if seq.tag() != tag::SEQ {
            return None;
        }
        if from > to {
            return self.add_seq(&[]);
        }

        // TLA+ indices start at 1, and `to` is inclusive.
        let first = usize::try_from(from).ok()?.checked_sub(1)?;
        let after = usize::try_from(to).ok()?;
        if first == 0 && after == seq.len() {
            return Some(seq);
        }

        part.clear();
        part.extend_from_slice(self.items(seq).get(first..after)?);

        // For a long prefix, subtract the dropped items' terms from the sequence's fingerprint.
        if first == 0 && 2 * after > seq.len() {
            let mut hash = self.fingerprint(seq);
            for (at, item) in self.items(seq).iter().enumerate().skip(after) {
                hash = hash.wrapping_sub(self.seq_term(at, *item));
            }
            return self.add(tag::SEQ, hash, Word::NONE, part);
        }
        self.add_seq(part)
    }
}

/// Functions.
impl Heap {
    /// Returns a key's position in a domain whose keys are numbered consecutively. This holds for
    /// intervals, and for sets of model values, which are numbered in order.
    #[inline]
    pub fn consecutive_position(&self, domain: Word, key: Word) -> Option<usize> {
        let first = self.item(domain, 0)?;
        // The shift removes the tag. The position is only a guess until the key is found there.
        let at = (key.0.wrapping_sub(first.0) >> 4) as usize;
        (self.item(domain, at) == Some(key)).then_some(at)
    }

    /// Returns an argument's position in a function's domain.
    #[inline(never)]
    pub fn position_of(&self, function: Word, key: Word) -> Option<Position> {
        let found = match function.tag() {
            tag::FUNCTION => {
                let domain = self.head(function);
                if key.tag() == tag::FOREIGN {
                    return None;
                }
                self.consecutive_position(domain, key)
                    .or_else(|| self.position(domain, key))
            }
            tag::SEQ => match key.to_int() {
                Some(index) if (1..=function.len() as i64).contains(&index) => {
                    Some(index as usize - 1)
                }
                _ => None,
            },
            tag::RECORD => self
                .field_names(self.head(function).0 as u32)
                .iter()
                .position(|name| *name == key),
            _ => return None,
        };

        Some(found.map_or(Position::Outside, Position::At))
    }

    /// Returns the domain of a function, record or sequence.
    pub fn domain(&mut self, function: Word) -> Option<Word> {
        match function.tag() {
            tag::FUNCTION => Some(self.head(function)),
            tag::SEQ | tag::RECORD => {
                let keys: Vec<Word> = (0..function.len())
                    .map(|at| self.key(function, at))
                    .collect();
                self.add_set(&keys)
            }
            _ => None,
        }
    }

    /// Returns `a @@ b`. The result shares its values with both functions.
    #[inline(never)]
    pub fn merge(&mut self, a: Word, b: Word, values: &mut Vec<Word>) -> Option<Word> {
        let (first, second) = (self.domain(a)?, self.domain(b)?);
        let domain = self.union(first, second, values)?;

        // All domains are sorted, so the keys of the first two appear in order.
        values.clear();
        let (mut in_a, mut in_b) = (0, 0);
        for key in self.items(domain) {
            let is_next = |set, at| self.item(set, at).is_some_and(|next| self.same(next, *key));
            let (is_in_a, is_in_b) = (is_next(first, in_a), is_next(second, in_b));

            values.push(if is_in_a {
                self.items(a)[in_a]
            } else {
                self.items(b)[in_b]
            });
            in_a += usize::from(is_in_a);
            in_b += usize::from(is_in_b);
        }
        self.add_function(domain, values)
    }

    /// Returns a copy of a function, record or sequence in which one value is replaced.
    #[inline(never)]
    pub fn with_value(&mut self, function: Word, at: usize, value: Word) -> Option<Word> {
        let old = self.items(function)[at];
        if value.tag() == tag::FOREIGN {
            return None;
        }
        if self.same(old, value) {
            return Some(function);
        }

        // A fingerprint is a sum with one term for each item, so only one term changes.
        let key = self.key(function, at);
        let term = |value| {
            if function.tag() == tag::SEQ {
                self.seq_term(at, value)
            } else {
                self.entry_term(key, value)
            }
        };

        let hash = self
            .fingerprint(function)
            .wrapping_sub(term(old))
            .wrapping_add(term(value));
        self.replaced(function, hash, at, value)
    }
}
