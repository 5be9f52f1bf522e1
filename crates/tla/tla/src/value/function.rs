//! Functions, and the operations that functions, sequences and records share.

use std::cell::Cell;
use std::mem;
use std::rc::Rc;

use super::block::{Block, Head};
use super::{Record, Seq, Set, Shape, Value, fingerprint};

impl Head for Set {
    fn release(&mut self, out: &mut Vec<Value>) {
        out.push(Value::Set(mem::replace(self, Set::empty())));
    }
}

/// A function whose domain is not empty, not `1..n` and not a set of strings. Other functions are a
/// [`Seq`] or a [`Record`].
#[derive(Clone)]
pub struct Function(Block<Set>);

impl Function {
    /// Builds a function. The domain must not be that of a sequence or a record.
    fn new(domain: Set, values: Vec<Value>) -> Function {
        assert_eq!(domain.len(), values.len(), "one value for each argument");

        let mut hash = fingerprint::FUNCTION;
        for (key, value) in domain.iter().zip(&values) {
            hash = hash.wrapping_add(term(key, value));
        }

        let head_depth = domain.block().depth();
        Function(Block::new(domain, hash, head_depth, values))
    }

    /// Returns the domain.
    #[inline]
    pub fn domain(&self) -> &Set {
        self.0.head()
    }

    /// Returns the values, in domain order.
    #[inline]
    pub fn values(&self) -> &[Value] {
        self.0.items()
    }

    /// Returns the argument-value pairs, in domain order.
    pub fn entries(&self) -> impl Iterator<Item = (&Value, &Value)> {
        self.domain().iter().zip(self.values())
    }

    /// Returns the size of the domain.
    #[inline]
    pub fn len(&self) -> usize {
        self.values().len()
    }

    /// Checks whether the domain is empty. This is always false, because the empty function is a
    /// [`Seq`].
    pub fn is_empty(&self) -> bool {
        self.values().is_empty()
    }

    /// Returns the value for an argument.
    #[inline]
    pub fn get(&self, key: &Value) -> Option<&Value> {
        Some(&self.values()[self.domain().position(key)?])
    }

    /// Returns the value for an argument, like [`Function::get`]. `hint` is the likely position of
    /// `key` in the domain and is updated after each search.
    #[inline]
    pub fn get_near(&self, key: &Value, hint: &Cell<usize>) -> Option<&Value> {
        // The hint can come from a function with a larger domain.
        let near = self.domain().as_slice().get(hint.get());
        if let (Some(Value::Model(found)), Value::Model(wanted)) = (near, key)
            && found.same(wanted)
        {
            return Some(&self.values()[hint.get()]);
        }

        let position = self.domain().position(key)?;
        hint.set(position);
        Some(&self.values()[position])
    }

    /// Checks whether both functions share their storage. This is faster than `==`, but may be
    /// false for equal functions.
    #[inline]
    pub fn same(&self, other: &Function) -> bool {
        self.0.same(&other.0)
    }

    /// Replaces the value for `key`. Returns the function unchanged if `key` is not in the domain.
    #[must_use]
    pub fn with(&self, key: &Value, value: Value) -> Function {
        match self.domain().position(key) {
            Some(position) => self.with_at(position, value),
            None => self.clone(),
        }
    }

    /// Replaces the value at a position of the domain.
    ///
    /// # Panics
    /// Panics if there is no such position.
    #[must_use]
    pub fn with_at(&self, position: usize, value: Value) -> Function {
        let old = &self.values()[position];
        if *old == value {
            return self.clone();
        }

        let key = self.domain().as_slice()[position].fingerprint();
        let hash = fingerprint::replace(
            self.0.hash(),
            fingerprint::entry(key, old.fingerprint()),
            fingerprint::entry(key, value.fingerprint()),
        );
        Function(self.0.replaced(hash, position, value))
    }

    /// Returns `self @@ (key :> value)`.
    pub(super) fn with_entry(&self, key: &Value, value: &Value) -> Value {
        let Err(index) = self.domain().search(key) else {
            return Value::Function(self.clone());
        };
        let domain = self.domain().inserted(index, key.clone());

        // The new argument can fill the last gap in `1..n`.
        if is_interval_from_one(&domain) {
            let mut values = self.values().to_vec();
            values.insert(index, value.clone());
            return Value::Seq(Seq::new(values));
        }

        let hash = self.0.hash().wrapping_add(term(key, value));
        let head_depth = domain.block().depth();
        let block = self
            .0
            .inserted(domain, hash, head_depth, index, value.clone());
        Value::Function(Function(block))
    }

    #[inline]
    pub(super) fn block(&self) -> &Block<Set> {
        &self.0
    }

    pub(super) fn into_block(self) -> Block<Set> {
        self.0
    }
}

#[inline]
fn term(key: &Value, value: &Value) -> u64 {
    fingerprint::entry(key.fingerprint(), value.fingerprint())
}

/// The representation of all functions over one domain. Compute the form once to build many
/// functions over the same domain.
#[derive(Clone)]
pub enum Form {
    /// The domain is `1..n`, or empty.
    Seq,
    /// The domain is a non-empty set of strings.
    Record(Rc<Shape>),
    /// Any other domain.
    Function(Set),
}

impl Form {
    /// Returns the form of the functions over `domain`.
    pub fn from_domain(domain: &Set) -> Form {
        match (domain.as_slice().first(), domain.as_slice().last()) {
            (None, _) => Form::Seq,
            _ if is_interval_from_one(domain) => Form::Seq,
            // Sets are sorted by kind first. If the first and last elements are strings, all
            // elements are.
            (Some(Value::Str(_)), Some(Value::Str(_))) => {
                let names = domain.iter().map(|key| match key {
                    Value::Str(name) => name.clone(),
                    _ => unreachable!("sets are sorted by kind"),
                });
                Form::Record(Shape::new(names.collect()))
            }
            _ => Form::Function(domain.clone()),
        }
    }

    /// Builds the function with these values, one for each element of the domain, in domain order.
    pub fn build(&self, values: Vec<Value>) -> Value {
        match self {
            Form::Seq => Value::Seq(Seq::new(values)),
            Form::Record(shape) => Value::Record(Record::with_shape(shape, values)),
            Form::Function(domain) => Value::Function(Function::new(domain.clone(), values)),
        }
    }
}

/// Checks whether the domain is `1..n` with `n > 0`.
fn is_interval_from_one(domain: &Set) -> bool {
    // Sets are sorted by kind first. If the first and last elements are integers, all elements are.
    match (domain.as_slice().first(), domain.as_slice().last()) {
        (Some(Value::Int(1)), Some(Value::Int(last))) => usize::try_from(*last) == Ok(domain.len()),
        _ => false,
    }
}

impl Value {
    /// Builds the function with these values, one for each element of the domain, in domain order.
    ///
    /// The result is a sequence if the domain is `1..n` or empty, a record if the domain is a set
    /// of strings, and otherwise a [`Function`].
    pub fn function(domain: Set, values: Vec<Value>) -> Value {
        debug_assert_eq!(
            domain.len(),
            values.len(),
            "one value for each element of the domain"
        );

        match Form::from_domain(&domain) {
            Form::Function(domain) => Value::Function(Function::new(domain, values)),
            form => form.build(values),
        }
    }

    /// Returns the value for an argument. Returns `None` if `key` is not in the domain or this
    /// value is not a function.
    #[inline]
    pub fn apply(&self, key: &Value) -> Option<&Value> {
        match (self, key) {
            (Value::Function(function), key) => function.get(key),
            (Value::Seq(seq), Value::Int(index)) => seq.get(*index),
            (Value::Record(record), Value::Str(name)) => record.get(name),
            _ => None,
        }
    }

    /// Checks whether this value is a function, a sequence or a record.
    pub fn is_function(&self) -> bool {
        matches!(self, Value::Function(_) | Value::Seq(_) | Value::Record(_))
    }

    /// Returns `key \in DOMAIN self` without building the domain. Returns `None` if this value is
    /// not a function.
    #[inline]
    pub fn in_domain(&self, key: &Value) -> Option<bool> {
        if !self.is_function() {
            return None;
        }
        Some(self.apply(key).is_some())
    }

    /// Returns `DOMAIN self`, or `None` if this value is not a function.
    pub fn domain(&self) -> Option<Set> {
        match self {
            Value::Function(function) => Some(function.domain().clone()),
            Value::Seq(seq) => Some(seq.domain()),
            Value::Record(record) => Some(record.shape().domain().clone()),
            _ => None,
        }
    }

    /// Returns the values of a function, sequence or record, in domain order.
    pub fn range(&self) -> Option<&[Value]> {
        match self {
            Value::Function(function) => Some(function.values()),
            Value::Seq(seq) => Some(seq.as_slice()),
            Value::Record(record) => Some(record.values()),
            _ => None,
        }
    }

    /// Returns `[self EXCEPT ![key] = new]`, or `None` if this value is not a function.
    #[inline]
    pub fn with(&self, key: &Value, new: Value) -> Option<Value> {
        match (self, key) {
            (Value::Function(function), key) => Some(Value::Function(function.with(key, new))),
            (Value::Seq(seq), Value::Int(index)) => Some(Value::Seq(seq.with(*index, new))),
            (Value::Record(record), Value::Str(name)) => {
                Some(Value::Record(record.with(name, new)))
            }
            // In TLA+, an update outside the domain changes nothing.
            (Value::Seq(_) | Value::Record(_), _) => Some(self.clone()),
            _ => None,
        }
    }

    /// Returns `key :> value`.
    pub fn single(key: Value, value: Value) -> Value {
        Value::function(Set::from_sorted(vec![key]), vec![value])
    }

    /// Returns `self @@ other`, or `None` if one of the values is not a function. `self` takes
    /// precedence where the domains overlap.
    pub fn merge(&self, other: &Value) -> Option<Value> {
        let (mine, theirs) = (self.range()?, other.range()?);
        if theirs.is_empty() {
            return Some(self.clone());
        }
        if mine.is_empty() {
            return Some(other.clone());
        }

        let domain = other.domain()?;
        // `f @@ (key :> value)` can update the fingerprint instead of hashing all entries.
        if let (Value::Function(function), [key], [value]) = (self, domain.as_slice(), theirs) {
            return Some(function.with_entry(key, value));
        }
        Some(merge_all(&self.domain()?, mine, &domain, theirs))
    }

    /// Returns `self @@ (key :> value)` without building the function on the right. Returns `None`
    /// if this value is not a function.
    pub fn merge_entry(&self, key: &Value, value: &Value) -> Option<Value> {
        match self {
            Value::Function(function) => Some(function.with_entry(key, value)),
            other => other.merge(&Value::single(key.clone(), value.clone())),
        }
    }
}

/// Merges two functions. The first takes precedence where the domains overlap.
fn merge_all(left_keys: &Set, left: &[Value], right_keys: &Set, right: &[Value]) -> Value {
    let right_keys = right_keys.as_slice();
    let mut keys = Vec::with_capacity(left.len() + right.len());
    let mut values = Vec::with_capacity(left.len() + right.len());

    // Both domains are sorted. `next` is the first entry on the right that is not merged yet.
    let mut next = 0;
    for (key, value) in left_keys.iter().zip(left) {
        while next < right.len() && right_keys[next] < *key {
            keys.push(right_keys[next].clone());
            values.push(right[next].clone());
            next += 1;
        }

        // Both functions have this key, so the entry on the right is skipped.
        if right_keys.get(next) == Some(key) {
            next += 1;
        }

        keys.push(key.clone());
        values.push(value.clone());
    }

    keys.extend_from_slice(&right_keys[next..]);
    values.extend_from_slice(&right[next..]);
    Value::function(Set::from_sorted(keys), values)
}
