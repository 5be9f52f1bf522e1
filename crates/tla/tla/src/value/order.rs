//! Equality, ordering and hashing for values.
//!
//! Values are ordered as in TLC. Model values come first, ordered by name. `FALSE` is less than
//! `TRUE`. Integers are ordered by value and strings by their bytes. Sets are ordered by size, then
//! by their elements. Functions, records and sequences are ordered by size, then by their
//! argument-value pairs. TLC does not compare values of different kinds. Here their order is:
//! booleans, integers, strings, sets, functions.
//!
//! A lazy set with at most [`NORMAL_LIMIT`](super::NORMAL_LIMIT) elements is compared by its
//! elements. Larger and infinite sets come after all other sets, and are equal only if they have
//! the same definition.

use std::cmp::Ordering;
use std::hash::{Hash, Hasher};
use std::rc::Rc;

use super::block::{Block, Head, MAX_RECURSION};
use super::lazy::Size;
use super::{Incomparable, Lazy, Set, Symbol, Value};

/// The kinds of values. TLC compares only values of the same kind, except that model values can be
/// compared with all others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Class {
    Model,
    Bool,
    Int,
    Str,
    Set,
    Function,
}

/// The form in which a set is compared.
pub(super) enum Normal<'a> {
    /// A set whose elements are known.
    Elements(&'a Set),
    /// A set that is infinite or too large to enumerate.
    Opaque(&'a Lazy),
}

impl Value {
    /// Returns the kind of the value.
    #[inline]
    pub(super) fn class(&self) -> Class {
        match self {
            Value::Model(_) => Class::Model,
            Value::Bool(_) => Class::Bool,
            Value::Int(_) => Class::Int,
            Value::Str(_) => Class::Str,
            Value::Set(_) | Value::Lazy(_) => Class::Set,
            Value::Seq(_) | Value::Record(_) | Value::Function(_) => Class::Function,
        }
    }

    /// Returns the form in which this value, which must be a set, is compared.
    fn normal(&self) -> Normal<'_> {
        match self {
            Value::Set(set) => Normal::Elements(set),
            Value::Lazy(lazy) => match lazy.elements() {
                Some(set) => Normal::Elements(set),
                None => Normal::Opaque(lazy),
            },
            _ => unreachable!("{} is not a set", self.kind()),
        }
    }
}

impl PartialEq for Value {
    #[inline]
    fn eq(&self, other: &Value) -> bool {
        match (self, other) {
            (Value::Bool(a), Value::Bool(b)) => a == b,
            (Value::Int(a), Value::Int(b)) => a == b,
            (Value::Str(a), Value::Str(b)) | (Value::Model(a), Value::Model(b)) => a == b,
            (Value::Set(a), Value::Set(b)) => a == b,
            (Value::Seq(a), Value::Seq(b)) => equal(a.block(), b.block(), |(), ()| true),
            (Value::Record(a), Value::Record(b)) => {
                equal(a.block(), b.block(), |a, b| Rc::ptr_eq(a, b) || a == b)
            }
            (Value::Function(a), Value::Function(b)) => equal(a.block(), b.block(), |a, b| a == b),
            (Value::Lazy(_), Value::Set(_) | Value::Lazy(_)) | (Value::Set(_), Value::Lazy(_)) => {
                equal_sets(self, other)
            }
            _ => false,
        }
    }
}

impl Eq for Value {}

impl PartialEq for Set {
    #[inline]
    fn eq(&self, other: &Set) -> bool {
        equal(self.block(), other.block(), |(), ()| true)
    }
}

impl Eq for Set {}

/// Checks whether two blocks are equal. `heads` compares their domains or shapes.
#[inline]
fn equal<H: Head>(a: &Block<H>, b: &Block<H>, heads: impl Fn(&H, &H) -> bool) -> bool {
    a.same(b) || (a.hash() == b.hash() && equal_parts(a, b, heads))
}

/// Compares the parts of two values with the same fingerprint. The values are almost always equal.
fn equal_parts<H: Head>(a: &Block<H>, b: &Block<H>, heads: impl Fn(&H, &H) -> bool) -> bool {
    if !heads(a.head(), b.head()) {
        return false;
    }

    // The recursion ends with the shallower value.
    if a.depth().min(b.depth()) <= MAX_RECURSION {
        a.items() == b.items()
    } else {
        a.items().len() == b.items().len() && equal_deep(a.items(), b.items())
    }
}

/// Compares deeply nested values with an explicit stack instead of recursion.
#[cold]
fn equal_deep(a: &[Value], b: &[Value]) -> bool {
    let mut rest: Vec<(&Value, &Value)> = a.iter().zip(b).collect();
    while let Some((a, b)) = rest.pop() {
        if a.depth().min(b.depth()) <= MAX_RECURSION {
            if a != b {
                return false;
            }
            continue;
        }

        if a.fingerprint() != b.fingerprint() || a.class() != b.class() {
            return false;
        }

        let (a_keys, a_parts) = a.parts();
        let (b_keys, b_parts) = b.parts();
        if a_keys.len() != b_keys.len() || a_parts.len() != b_parts.len() {
            return false;
        }
        rest.extend(a_keys.iter().zip(b_keys));
        rest.extend(a_parts.iter().zip(b_parts));
    }
    true
}

fn equal_sets(a: &Value, b: &Value) -> bool {
    // This case needs no enumeration.
    if let (Value::Lazy(a), Value::Lazy(b)) = (a, b)
        && a.same(b)
    {
        return true;
    }

    match (a.normal(), b.normal()) {
        (Normal::Elements(a), Normal::Elements(b)) => a == b,
        (Normal::Opaque(a), Normal::Opaque(b)) => a.compare(b).is_eq(),
        _ => false,
    }
}

impl Ord for Value {
    #[inline]
    fn cmp(&self, other: &Value) -> Ordering {
        match (self, other) {
            (Value::Int(a), Value::Int(b)) => a.cmp(b),
            (Value::Str(a), Value::Str(b)) | (Value::Model(a), Value::Model(b)) => a.cmp(b),
            _ => compare(self, other),
        }
    }
}

impl PartialOrd for Value {
    #[inline]
    fn partial_cmp(&self, other: &Value) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Set {
    fn cmp(&self, other: &Set) -> Ordering {
        match first_difference(self.as_slice(), other.as_slice()) {
            Difference::Decided(order) => order,
            Difference::At(a, b) => compare(a, b),
        }
    }
}

impl PartialOrd for Set {
    fn partial_cmp(&self, other: &Set) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// The result of comparing two values without descending into their parts.
pub(super) enum Difference<'a> {
    /// The order of the two values.
    Decided(Ordering),
    /// The first parts that differ. Their order is the order of the two values.
    At(&'a Value, &'a Value),
}

/// Compares two values. The first parts that differ decide, so a loop is enough.
fn compare<'a>(mut a: &'a Value, mut b: &'a Value) -> Ordering {
    loop {
        match difference(a, b) {
            Difference::Decided(order) => return order,
            Difference::At(first, second) => (a, b) = (first, second),
        }
    }
}

fn difference<'a>(a: &'a Value, b: &'a Value) -> Difference<'a> {
    use Difference::Decided;

    match (a, b) {
        (Value::Bool(a), Value::Bool(b)) => Decided(a.cmp(b)),
        (Value::Int(a), Value::Int(b)) => Decided(a.cmp(b)),
        (Value::Str(a), Value::Str(b)) | (Value::Model(a), Value::Model(b)) => Decided(a.cmp(b)),
        (Value::Set(a), Value::Set(b)) => first_difference(a.as_slice(), b.as_slice()),
        (Value::Seq(a), Value::Seq(b)) => first_difference(a.as_slice(), b.as_slice()),

        // If the domain is shared, only the values can differ.
        (Value::Record(a), Value::Record(b)) if Rc::ptr_eq(a.shape(), b.shape()) => {
            first_difference(a.values(), b.values())
        }
        (Value::Function(a), Value::Function(b)) if a.domain().same(b.domain()) => {
            first_difference(a.values(), b.values())
        }

        _ => match (a.class(), b.class()) {
            (Class::Set, Class::Set) => set_difference(a, b),
            (Class::Function, Class::Function) => first_differing_pair(a.parts(), b.parts()),
            (first, second) => Decided(first.cmp(&second)),
        },
    }
}

/// Compares two lists of parts by length, then by the first parts that differ.
fn first_difference<'a>(a: &'a [Value], b: &'a [Value]) -> Difference<'a> {
    if a.len() != b.len() {
        return Difference::Decided(a.len().cmp(&b.len()));
    }

    match a.iter().zip(b).find(|(a, b)| a != b) {
        Some((a, b)) => Difference::At(a, b),
        None => Difference::Decided(Ordering::Equal),
    }
}

/// Finds the first difference between two sets, which may be lazy.
fn set_difference<'a>(a: &'a Value, b: &'a Value) -> Difference<'a> {
    match (a.normal(), b.normal()) {
        (Normal::Elements(a), Normal::Elements(b)) => first_difference(a.as_slice(), b.as_slice()),
        (Normal::Opaque(a), Normal::Opaque(b)) => Difference::Decided(a.compare(b)),
        (Normal::Opaque(_), Normal::Elements(_)) => Difference::Decided(Ordering::Greater),
        (Normal::Elements(_), Normal::Opaque(_)) => Difference::Decided(Ordering::Less),
    }
}

/// The domain and the values of a function. The domain of a sequence is omitted.
type Parts<'a> = (&'a [Value], &'a [Value]);

/// Compares two functions by size, then by the first argument-value pair that differs.
fn first_differing_pair<'a>((a_keys, a): Parts<'a>, (b_keys, b): Parts<'a>) -> Difference<'a> {
    if a.len() != b.len() {
        return Difference::Decided(a.len().cmp(&b.len()));
    }

    for (at, (first, second)) in a.iter().zip(b).enumerate() {
        // A sequence stores no keys. Its key is the index.
        let index = || Value::Int(at as i64 + 1);
        let order = match (a_keys.get(at), b_keys.get(at)) {
            (Some(a), Some(b)) if a != b => return Difference::At(a, b),
            (Some(a), None) => a.cmp(&index()),
            (None, Some(b)) => index().cmp(b),
            _ => Ordering::Equal,
        };

        if order != Ordering::Equal {
            return Difference::Decided(order);
        }
        if first != second {
            return Difference::At(first, second);
        }
    }
    Difference::Decided(Ordering::Equal)
}

impl Value {
    /// Returns a function's domain and values, or just the elements for a set or sequence.
    pub(super) fn parts(&self) -> (&[Value], &[Value]) {
        match self {
            Value::Set(set) => (&[], set.as_slice()),
            Value::Seq(seq) => (&[], seq.as_slice()),
            Value::Record(record) => (record.shape().domain().as_slice(), record.values()),
            Value::Function(function) => (function.domain().as_slice(), function.values()),
            Value::Lazy(lazy) => (&[], lazy.elements().map_or(&[], Set::as_slice)),
            Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) => (&[], &[]),
        }
    }
}

impl Hash for Value {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.fingerprint());
    }
}

impl Hash for Set {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.block().hash());
    }
}

impl Value {
    /// Returns whether `self = other`, or an error where TLA+ does not define the answer.
    ///
    /// Sequences, records and functions can be compared with each other. A model value can be
    /// compared with every value. A typed model value such as `S_1` can be compared only with model
    /// values of the same type and with untyped ones. The first parts that differ decide whether
    /// two compound values can be compared.
    ///
    /// # Errors
    /// Fails if the values, or their first differing parts, are of different kinds. Also fails if
    /// one of two sets cannot be enumerated, unless their definitions or sizes determine the
    /// answer.
    #[inline]
    pub fn try_eq(&self, other: &Value) -> Result<bool, Incomparable> {
        match (self, other) {
            (Value::Int(a), Value::Int(b)) => Ok(a == b),
            (Value::Bool(a), Value::Bool(b)) => Ok(a == b),
            (Value::Str(a), Value::Str(b)) => Ok(a == b),
            (Value::Model(a), Value::Model(b)) if a == b => Ok(true),
            (Value::Model(_), _) | (_, Value::Model(_)) => differing_models(self, other),
            _ if self == other => Ok(true),
            // Functions with different domains differ, even if their values cannot be compared.
            _ => differ(self, other).or_else(|error| match (self.domain(), other.domain()) {
                (Some(mine), Some(theirs)) if mine != theirs => Ok(false),
                _ => Err(error),
            }),
        }
    }
}

/// Returns `Ok(false)` for two values that differ, or an error if they cannot be compared.
fn differ<'a>(mut a: &'a Value, mut b: &'a Value) -> Result<bool, Incomparable> {
    loop {
        match (a.class(), b.class()) {
            (Class::Model, _) | (_, Class::Model) => return differing_models(a, b),
            (Class::Set, Class::Set) if undecided(a, b) => return Err(Incomparable::new(a, b)),
            (first, second) if first != second => return Err(Incomparable::new(a, b)),
            _ => match difference(a, b) {
                Difference::Decided(_) => return Ok(false),
                Difference::At(first, second) => (a, b) = (first, second),
            },
        }
    }
}

/// Returns the result of [`differ`] if at least one of the values is a model value.
fn differing_models(a: &Value, b: &Value) -> Result<bool, Incomparable> {
    let comparable = match (a, b) {
        (Value::Model(a), Value::Model(b)) => match (type_of(a), type_of(b)) {
            (Some(a), Some(b)) => a == b,
            _ => true,
        },
        (Value::Model(model), _) | (_, Value::Model(model)) => type_of(model).is_none(),
        _ => unreachable!("one of the values is a model value"),
    };

    if comparable {
        Ok(false)
    } else {
        Err(Incomparable::new(a, b))
    }
}

/// Returns a model value's type: the first letter in a name such as `S_1`. Other model values have
/// no type.
fn type_of(model: &Symbol) -> Option<u8> {
    match model.as_str().as_bytes() {
        [letter, b'_', _, ..] => Some(*letter),
        _ => None,
    }
}

/// Checks whether two sets with different definitions may still be equal.
fn undecided(a: &Value, b: &Value) -> bool {
    if !a.is_ambiguous() && !b.is_ambiguous() {
        return false;
    }

    match (a.normal(), b.normal()) {
        (Normal::Elements(_), Normal::Elements(_)) => false,
        (Normal::Opaque(a), Normal::Opaque(b)) => a.may_equal(b),
        // A set that cannot be enumerated can still be small, as `Nat \ Nat` is.
        (Normal::Opaque(lazy), Normal::Elements(set))
        | (Normal::Elements(set), Normal::Opaque(lazy)) => {
            lazy.size().may_equal(Size::Exactly(set.len() as u128))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn functions_with_different_domains_differ() {
        let keys = |keys: [i64; 2]| Set::new(keys.map(Value::Int).to_vec());
        let flags = |domain: [i64; 2]| {
            Value::function(keys(domain), vec![Value::Bool(true), Value::Bool(false)])
        };
        let numbers = Value::seq(vec![Value::Int(1), Value::Int(2)]);

        assert_eq!(flags([1, 3]).try_eq(&numbers), Ok(false));
        assert!(flags([1, 2]).try_eq(&numbers).is_err());
    }

    #[test]
    fn model_values_of_two_types_are_not_comparable() {
        let model = Value::model;
        assert_eq!(model("C_1").try_eq(&model("C_2")), Ok(false));
        assert_eq!(model("C_1").try_eq(&model("C_1")), Ok(true));
        assert_eq!(model("C_1").try_eq(&model("none")), Ok(false));
        assert_eq!(model("none").try_eq(&Value::Int(1)), Ok(false));

        let error = model("C_1").try_eq(&model("S_1")).unwrap_err().to_string();
        assert_eq!(
            error,
            "cannot compare a model value C_1 with a model value S_1"
        );
        assert!(model("C_1").try_eq(&Value::Int(1)).is_err());
        assert!(
            Value::seq(vec![model("C_1")])
                .try_eq(&Value::seq(vec![model("S_1")]))
                .is_err()
        );
        assert_eq!(model("C_").try_eq(&model("S_1")), Ok(false));
    }
}
