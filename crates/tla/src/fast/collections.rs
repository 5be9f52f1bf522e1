//! Operations on sets, sequences and functions. They return `None` if the complete evaluator must decide.

use super::heap::Heap;
use super::word::{Word, tag};

/// Up to this many elements, a linear search is faster than a binary search.
const LINEAR: usize = 8;

/// The position of an argument in the domain of a function.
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
        if !element.is_placed() {
            return items.iter().position(|item| *item == element);
        }
        if items.len() <= LINEAR {
            return items.iter().position(|item| self.same(*item, element));
        }
        self.search(set, element).ok()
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

    /// Returns whether a value is of the same kind as the elements of a set.
    fn fits(&self, set: Word, value: Word) -> bool {
        let last = self
            .items(set)
            .last()
            .map_or(tag::MODEL, |last| last.class());
        last == tag::MODEL || value.tag() == tag::MODEL || last == value.class()
    }

    /// Creates a set from elements in any order. The elements are sorted in place.
    pub fn set_of(&mut self, elements: &mut Vec<Word>) -> Option<Word> {
        if elements.iter().any(|element| element.tag() == tag::FOREIGN) {
            return None;
        }
        elements.sort_by(|a, b| self.compare(*a, *b));
        elements.dedup_by(|a, b| self.same(*a, *b));
        let first = elements.iter().find(|element| element.tag() != tag::MODEL);
        if let (Some(first), Some(last)) = (first, elements.last())
            && first.class() != last.class()
        {
            return None;
        }
        self.add_set(elements)
    }

    /// Returns `set \cup {element}`.
    pub fn with_element(&mut self, set: Word, element: Word) -> Option<Word> {
        if set.tag() != tag::SET || element.tag() == tag::FOREIGN || !self.fits(set, element) {
            return None;
        }
        // The elements of a set from outside can be of several kinds.
        let first = self.items(set).iter().find(|item| item.tag() != tag::MODEL);
        if first.is_some_and(|first| {
            self.items(set)
                .last()
                .is_some_and(|last| first.class() != last.class())
        }) {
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
            (_, 1) => return self.with_element(a, self.item(b, 0)?),
            (1, _) => return self.with_element(b, self.item(a, 0)?),
            _ if a == b => return Some(a),
            _ => {}
        }
        merged.clear();
        let (large, small) = if a.len() < b.len() { (b, a) } else { (a, b) };
        let (mut rest, mut hash) = (self.items(large), self.fingerprint(large));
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
        let is_subset = || {
            a.len() <= b.len()
                && self
                    .items(a)
                    .iter()
                    .all(|item| self.position(b, *item).is_some())
        };
        (a.tag() == tag::SET && b.tag() == tag::SET).then(|| a == b || is_subset())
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
        let terms = self
            .items(b)
            .iter()
            .zip(a.len()..)
            .map(|(item, at)| self.seq_term(at, *item));
        let hash = terms.fold(self.fingerprint(a), u64::wrapping_add);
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
        let (first, after) = (
            usize::try_from(from).ok()?.checked_sub(1)?,
            usize::try_from(to).ok()?,
        );
        if first == 0 && after == seq.len() {
            return Some(seq);
        }
        part.clear();
        part.extend_from_slice(self.items(seq).get(first..after)?);
        self.add_seq(part)
    }
}

/// Functions.
impl Heap {
    /// Returns the position of a key in a domain if the numbers of the keys follow each other. This is so for intervals,
    /// and for sets of model values, which get their numbers in order.
    #[inline]
    fn near_position(&self, domain: Word, key: Word) -> Option<usize> {
        let first = self.item(domain, 0)?;
        let at = (key.0.wrapping_sub(first.0) >> 4) as usize;
        (self.item(domain, at) == Some(key)).then_some(at)
    }

    /// Returns the first element of a set if the numbers of its elements follow each other, or [`Word::NONE`].
    pub fn first_of_row(&self, set: Word) -> Word {
        let items = self.items(set);
        let is_row = items
            .windows(2)
            .all(|pair| matches!(pair, [one, next] if one.successor() == *next));
        items
            .first()
            .copied()
            .filter(|first| is_row && !first.is_placed())
            .unwrap_or_default()
    }

    /// Returns the position of an argument of a function.
    #[inline(never)]
    pub fn position_of(&self, function: Word, key: Word) -> Option<Position> {
        let found = match function.tag() {
            tag::FUNCTION => {
                let domain = self.head(function);
                if key.tag() == tag::FOREIGN {
                    return None;
                }
                self.near_position(domain, key)
                    .or_else(|| self.position(domain, key))
            }
            tag::SEQ => {
                let index = key
                    .to_int()
                    .and_then(|index| usize::try_from(index).ok())
                    .and_then(|i| i.checked_sub(1));
                index.filter(|at| *at < function.len())
            }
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

    /// Returns a copy of a function, record or sequence in which one value is replaced.
    #[inline(never)]
    pub fn with_value(&mut self, function: Word, at: usize, value: Word) -> Option<Word> {
        let old = self.item(function, at)?;
        if value.tag() == tag::FOREIGN {
            return None;
        }
        if self.same(old, value) {
            return Some(function);
        }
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
