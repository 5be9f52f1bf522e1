//! Records, and the shapes (lists of field names) that they share.

use std::rc::Rc;

use super::block::{Block, Head};
use super::canonical::write_names;
use super::{Set, Symbol, Value, fingerprint};

impl Head for Rc<Shape> {
    fn release(&mut self, _out: &mut Vec<Value>) {}
}

/// A record: a function whose domain is a non-empty set of strings.
#[derive(Clone)]
pub struct Record(Block<Rc<Shape>>);

impl Record {
    /// Builds a record from at least one field. If a name occurs twice, the first field wins.
    /// [`Value::record`] also accepts an empty list.
    pub fn new(mut fields: Vec<(Symbol, Value)>) -> Record {
        // The sort is stable, so the first field of each name remains.
        fields.sort_by(|(a, _), (b, _)| a.cmp(b));
        fields.dedup_by(|(a, _), (b, _)| a == b);

        let (names, values) = fields.into_iter().unzip();
        Record::with_shape(&Shape::new(names), values)
    }

    /// Builds a record with one value for each name of the shape, in the order of [`Shape::names`].
    #[inline]
    pub fn with_shape(shape: &Rc<Shape>, values: Vec<Value>) -> Record {
        assert_eq!(shape.len(), values.len(), "one value for each field");

        let mut hash = fingerprint::RECORD;
        for (key, value) in shape.hashes().iter().zip(&values) {
            hash = hash.wrapping_add(fingerprint::entry(*key, value.fingerprint()));
        }
        Record(Block::new(Rc::clone(shape), hash, 0, values))
    }

    /// Returns the shape. Records with the same shape have each field at the same position.
    #[inline]
    pub fn shape(&self) -> &Rc<Shape> {
        self.0.head()
    }

    /// Returns the values, in the order of [`Shape::names`].
    #[inline]
    pub fn values(&self) -> &[Value] {
        self.0.items()
    }

    /// Returns the names and values, in the order of [`Shape::names`].
    pub fn fields(&self) -> impl Iterator<Item = (&Symbol, &Value)> {
        self.shape().names().iter().zip(self.values())
    }

    /// Returns the number of fields.
    #[inline]
    pub fn len(&self) -> usize {
        self.values().len()
    }

    /// Checks whether the record has no fields. This is always false, because the empty record is
    /// the empty sequence.
    pub fn is_empty(&self) -> bool {
        self.values().is_empty()
    }

    /// Returns the value of a field.
    #[inline]
    pub fn get(&self, name: &Symbol) -> Option<&Value> {
        Some(&self.values()[self.position(name)?])
    }

    /// Returns the index of a field in [`Record::values`]. The index is the same for all records of
    /// this shape.
    #[inline]
    pub fn position(&self, name: &Symbol) -> Option<usize> {
        self.shape().position(name)
    }

    /// Checks whether both records share their storage. This is faster than `==`, but may be false
    /// for equal records.
    #[inline]
    pub fn same(&self, other: &Record) -> bool {
        self.0.same(&other.0)
    }

    /// Replaces the value of a field. Returns the record unchanged if there is no such field.
    #[must_use]
    pub fn with(&self, name: &Symbol, value: Value) -> Record {
        match self.position(name) {
            Some(position) => self.with_at(position, value),
            None => self.clone(),
        }
    }

    /// Replaces the value at a position.
    ///
    /// # Panics
    /// Panics if there is no such position.
    #[must_use]
    pub fn with_at(&self, position: usize, value: Value) -> Record {
        let old = &self.values()[position];
        if *old == value {
            return self.clone();
        }

        let key = self.shape().hashes()[position];
        let hash = fingerprint::replace(
            self.0.hash(),
            fingerprint::entry(key, old.fingerprint()),
            fingerprint::entry(key, value.fingerprint()),
        );
        Record(self.0.replaced(hash, position, value))
    }

    #[inline]
    pub(super) fn block(&self) -> &Block<Rc<Shape>> {
        &self.0
    }

    pub(super) fn into_block(self) -> Block<Rc<Shape>> {
        self.0
    }
}

/// Up to this many fields, a linear search is faster than a binary search.
const MAX_LINEAR_SEARCH: usize = 16;

/// The field names of a record, in ascending order. Records created by the same expression share
/// their shape, which makes comparisons and field access fast.
#[derive(Debug)]
pub struct Shape {
    names: Box<[Symbol]>,
    domain: Set,
    hashes: Box<[u64]>,
    canonical: Box<[u8]>,
}

impl Shape {
    /// Builds a shape from names in any order.
    pub fn new(mut names: Vec<Symbol>) -> Rc<Shape> {
        names.sort_unstable();
        names.dedup();

        let hashes = names
            .iter()
            .map(|name| fingerprint::of_string(name.hash()))
            .collect();
        let domain = Set::from_sorted(names.iter().cloned().map(Value::Str).collect());
        let mut canonical = Vec::new();
        write_names(&names, &mut canonical);

        Rc::new(Shape {
            names: names.into_boxed_slice(),
            domain,
            hashes,
            canonical: canonical.into_boxed_slice(),
        })
    }

    /// Returns the names in ascending order. The values of a record have the same order.
    pub fn names(&self) -> &[Symbol] {
        &self.names
    }

    /// Returns the names as a set of strings, which is the domain of the records.
    pub fn domain(&self) -> &Set {
        &self.domain
    }

    /// Returns the number of fields.
    pub fn len(&self) -> usize {
        self.names.len()
    }

    /// Checks whether there are no fields. No record has such a shape.
    pub fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    /// Returns the index of a name in [`Shape::names`].
    #[inline]
    pub fn position(&self, name: &Symbol) -> Option<usize> {
        if self.names.len() > MAX_LINEAR_SEARCH {
            return self.names.binary_search(name).ok();
        }

        // Most names come from the same table, so pointer comparison finds them.
        let same = self.names.iter().position(|other| other.same(name));
        same.or_else(|| self.names.iter().position(|other| other == name))
    }

    /// Returns the fingerprints of the names, in the order of [`Shape::names`].
    #[inline]
    pub fn hashes(&self) -> &[u64] {
        &self.hashes
    }

    /// Returns the canonical bytes of the names.
    pub(super) fn canonical(&self) -> &[u8] {
        &self.canonical
    }
}

impl PartialEq for Shape {
    fn eq(&self, other: &Shape) -> bool {
        self.names == other.names
    }
}

impl Eq for Shape {}
