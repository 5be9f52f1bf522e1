//! Lazy sets: sets that are stored as their definition, such as `Nat` or `SUBSET S`, and enumerated
//! only when necessary.

mod ambiguous;
mod element;
mod kind;
mod size;

use std::cmp::Ordering;
use std::rc::Rc;

use once_cell::unsync::OnceCell;

use super::block::MAX_RECURSION;
use super::display::Piece;
use super::{Set, SetError, Shape, Symbol, Value, fingerprint};
use kind::Kind;
pub(super) use size::Size;

/// The size up to which a lazy set is treated like an explicit set: comparing, hashing or
/// serialising the lazy set enumerates it. Larger sets are compared by their definitions. TLC has
/// the same default limit.
pub const NORMAL_LIMIT: usize = 1_000_000;

/// Intervals with at most this many elements are never lazy.
const MAX_EAGER_INTERVAL: i128 = 64;

struct Data {
    depth: u32,
    /// The elements, after their first use. `None` if the set cannot be enumerated.
    elements: OnceCell<Option<Set>>,
    kind: Kind,
}

/// A set that is stored as its definition and enumerated only when necessary.
#[derive(Clone)]
pub struct Lazy(Rc<Data>);

impl Lazy {
    /// Creates a lazy set. Its depth is limited, because operations on lazy sets use recursion.
    fn build(kind: Kind) -> Result<Value, SetError> {
        let deepest = kind.children().iter().map(Value::depth).fold(0, u32::max);
        let depth = deepest.saturating_add(1);

        if depth > MAX_RECURSION {
            Err(SetError::TooDeep)
        } else {
            Ok(Lazy::with_depth(depth, kind))
        }
    }

    fn with_depth(depth: u32, kind: Kind) -> Value {
        Value::Lazy(Lazy(Rc::new(Data {
            depth,
            elements: OnceCell::new(),
            kind,
        })))
    }

    pub(super) fn depth(&self) -> u32 {
        self.0.depth
    }

    pub(super) fn tag(&self) -> u8 {
        self.0.kind.tag()
    }

    pub(super) fn names(&self) -> &[Symbol] {
        self.0.kind.names()
    }

    pub(super) fn children(&self) -> &[Value] {
        self.0.kind.children()
    }

    pub(super) fn size(&self) -> Size {
        self.0.kind.size()
    }

    pub(super) fn pieces<'a>(&'a self, out: &mut Vec<Piece<'a>>) {
        self.0.kind.pieces(out);
    }

    /// Checks whether both share their storage.
    pub(super) fn same(&self, other: &Lazy) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }

    /// Returns the empty set if this is `SUBSET S`, or the function to empty sets if it is `[D -> SUBSET S]`.
    pub fn empty_element(&self) -> Option<Value> {
        match &self.0.kind {
            Kind::Powerset(_) => Some(Value::set(Vec::new())),
            Kind::Functions([domain, Value::Lazy(range)]) => {
                let domain = domain.as_set().ok()?;
                let values = vec![range.empty_element()?; domain.len()];
                Some(Value::function(domain.clone(), values))
            }
            _ => None,
        }
    }

    /// Returns `lo` and `hi` if this is an interval `lo..hi`.
    pub fn interval(&self) -> Option<(i64, i64)> {
        if let Kind::Interval { lo, hi, .. } = self.0.kind {
            Some((lo, hi))
        } else {
            None
        }
    }

    /// Returns the elements, or `None` if there are more than [`NORMAL_LIMIT`] or the enumeration
    /// fails. The set is enumerated only once.
    pub(super) fn elements(&self) -> Option<&Set> {
        self.0
            .elements
            .get_or_init(|| self.list(NORMAL_LIMIT).ok())
            .as_ref()
    }

    pub(super) fn contains(&self, value: &Value) -> Result<bool, SetError> {
        match self.0.kind.contains(value)? {
            Some(answer) => Ok(answer),
            // A model value can be compared with values of every kind.
            None if matches!(value, Value::Model(_)) => Ok(false),
            None => Err(SetError::wrong_kind(value, &Value::Lazy(self.clone()))),
        }
    }

    /// Returns the elements if there are at most `limit`.
    pub(super) fn enumerate(&self, limit: usize) -> Result<Set, SetError> {
        if let Some(Some(set)) = self.0.elements.get() {
            return self.check_limit(set.clone(), limit);
        }

        let set = self.list(limit)?;
        // The cache decides how the set is compared and hashed, so it must not hold a set that only
        // a higher limit allows.
        if limit <= NORMAL_LIMIT {
            self.0.elements.get_or_init(|| Some(set.clone()));
        }
        Ok(set)
    }

    /// Enumerates the set without the cache.
    fn list(&self, limit: usize) -> Result<Set, SetError> {
        let this = || Value::Lazy(self.clone());
        match self.size() {
            Size::Infinite => Err(SetError::infinite(&this())),
            Size::Unknown => Err(SetError::undecided(&this())),
            Size::Exactly(size) if size > limit as u128 => {
                Err(SetError::too_large(&this(), size, limit))
            }
            // An upper bound above the limit proves nothing, so the enumeration decides.
            Size::Exactly(_) | Size::AtMost(_) => {
                let set = self.0.kind.enumerate(limit)?;
                crate::uncounted::add(set.len() as u64);
                self.check_limit(set, limit)
            }
        }
    }

    fn check_limit(&self, set: Set, limit: usize) -> Result<Set, SetError> {
        if set.len() <= limit {
            return Ok(set);
        }
        Err(SetError::too_large(
            &Value::Lazy(self.clone()),
            set.len() as u128,
            limit,
        ))
    }

    pub(super) fn fingerprint(&self) -> u64 {
        // The set must have the same fingerprint as an equal explicit set.
        if let Some(set) = self.elements() {
            return set.block().hash();
        }

        let names = self
            .names()
            .iter()
            .map(|name| fingerprint::of_string(name.hash()));
        let children = self.children().iter().map(Value::fingerprint);

        let mut hash = fingerprint::LAZY.wrapping_add(fingerprint::element(u64::from(self.tag())));
        for (at, part) in (1..).zip(names.chain(children)) {
            hash = hash.wrapping_add(fingerprint::at(at, part));
        }
        hash
    }

    /// Orders sets that cannot be enumerated by their definitions.
    pub(super) fn compare(&self, other: &Lazy) -> Ordering {
        let key = |lazy: &Lazy| (lazy.tag(), lazy.names().len(), lazy.children().len());
        key(self)
            .cmp(&key(other))
            .then_with(|| self.names().cmp(other.names()))
            .then_with(|| self.children().cmp(other.children()))
    }

    /// Checks whether two sets with different definitions, neither of which can be enumerated, may
    /// still be equal.
    pub(super) fn may_equal(&self, other: &Lazy) -> bool {
        // `Nat`, `Int`, `STRING` and intervals are only equal if their definitions are.
        let is_basic = |lazy: &Lazy| lazy.children().is_empty() || lazy.interval().is_some();
        !(is_basic(self) && is_basic(other)) && self.size().may_equal(other.size())
    }

    /// Builds the lazy set for which [`Lazy::tag`], [`Lazy::names`] and [`Lazy::children`] return
    /// these values. Returns `None` if there is no such set.
    pub(super) fn from_parts(tag: u8, names: Vec<Symbol>, children: Vec<Value>) -> Option<Value> {
        // The numbers are those of `Kind::tag`.
        let set = match (tag, children.as_slice()) {
            (16, []) => Ok(Value::naturals()),
            (17, []) => Ok(Value::integers()),
            (18, []) => Ok(Value::strings()),
            (19, [Value::Int(lo), Value::Int(hi)]) => Ok(Value::interval(*lo, *hi)),
            (20, [base]) => base.powerset(),
            (21, [domain, range]) => Value::function_set(domain, range),
            (22, [base]) => base.sequences(),
            (23, [_, ..]) if children.len() == names.len() && names.is_sorted_by(|a, b| a < b) => {
                Value::record_set(&Shape::new(names), children)
            }
            (24, _) => Value::product(children),
            (25, _) => Value::union_all(children),
            (26, [left, right]) => left.intersect(right),
            (27, [left, right]) => left.difference(right),
            (28, _) => Value::checked_set(children),
            _ => return None,
        };
        set.ok()
    }

    /// Returns whether this set is a subset of `other`, if the definitions determine the answer.
    /// Sets such as `SUBSET S` and `[T -> S]` are subsets if the sets in their definitions are.
    pub(super) fn is_subset_by_definition(&self, other: &Lazy) -> Option<bool> {
        if self.same(other) || self.compare(other).is_eq() {
            return Some(true);
        }

        let (mine, theirs) = (self.children(), other.children());
        let same_form = match (&self.0.kind, &other.0.kind) {
            (Kind::Naturals, Kind::Integers) => return Some(true),
            (Kind::Powerset([a]), Kind::Powerset([b])) => return a.is_subset_of(b).ok(),
            (Kind::Sequences(_), Kind::Sequences(_)) => true,
            (Kind::Product(_), Kind::Product(_)) => mine.len() == theirs.len(),
            (Kind::Functions([a, _]), Kind::Functions([b, _])) => a == b,
            (Kind::Records { shape: a, .. }, Kind::Records { shape: b, .. }) => a == b,
            _ => false,
        };
        if !same_form {
            return None;
        }

        // A part that is not a subset proves nothing, because another part can be empty.
        for (mine, theirs) in mine.iter().zip(theirs) {
            if mine.is_subset_of(theirs) != Ok(true) {
                return None;
            }
        }
        Some(true)
    }
}

impl Value {
    /// Like [`Value::contains`], but false instead of an error, which takes long to describe.
    pub fn has_element(&self, value: &Value) -> bool {
        match self {
            Value::Lazy(lazy) => matches!(lazy.0.kind.contains(value), Ok(Some(true))),
            _ => matches!(self.contains(value), Ok(true)),
        }
    }

    /// Returns `Nat`.
    pub fn naturals() -> Value {
        Lazy::with_depth(1, Kind::Naturals)
    }

    /// Returns `Int`.
    pub fn integers() -> Value {
        Lazy::with_depth(1, Kind::Integers)
    }

    /// Returns `STRING`.
    pub fn strings() -> Value {
        Lazy::with_depth(1, Kind::Strings)
    }

    /// Returns `lo..hi`. The set is lazy if it has more than 64 elements.
    pub fn interval(lo: i64, hi: i64) -> Value {
        if i128::from(hi) - i128::from(lo) < MAX_EAGER_INTERVAL {
            return Value::Set(Set::interval(lo, hi));
        }

        let bounds = [Value::Int(lo), Value::Int(hi)];
        Lazy::with_depth(2, Kind::Interval { lo, hi, bounds })
    }

    /// Returns whether this value or any part of it satisfies a test. The parts of a lazy set are those of its
    /// definition.
    pub fn has_part(&self, test: &dyn Fn(&Value) -> bool) -> bool {
        let parts = match self {
            Value::Lazy(lazy) => lazy.children(),
            Value::Set(set) => set.as_slice(),
            other => other.range().unwrap_or_default(),
        };
        test(self) || parts.iter().any(|part| part.has_part(test))
    }

    /// Returns `SUBSET self`.
    ///
    /// # Errors
    /// Fails if this value is not a set, or if sets are nested too deeply.
    pub fn powerset(&self) -> Result<Value, SetError> {
        self.require_set()?;
        Lazy::build(Kind::Powerset([self.clone()]))
    }

    /// Returns `Seq(self)`.
    ///
    /// # Errors
    /// Fails if this value is not a set, or if sets are nested too deeply.
    pub fn sequences(&self) -> Result<Value, SetError> {
        self.require_set()?;
        Lazy::build(Kind::Sequences([self.clone()]))
    }

    /// Returns `[domain -> range]`.
    ///
    /// # Errors
    /// Fails if an argument is not a set, or if sets are nested too deeply.
    pub fn function_set(domain: &Value, range: &Value) -> Result<Value, SetError> {
        domain.require_set()?;
        range.require_set()?;
        Lazy::build(Kind::Functions([domain.clone(), range.clone()]))
    }

    /// Returns `[a : S, b : T]`. `sets` has one set for each name of the shape, in the order of
    /// [`Shape::names`].
    ///
    /// # Errors
    /// Fails if an element of `sets` is not a set, or if sets are nested too deeply.
    pub fn record_set(shape: &Rc<Shape>, sets: Vec<Value>) -> Result<Value, SetError> {
        assert_eq!(shape.len(), sets.len(), "one set for each field");
        for set in &sets {
            set.require_set()?;
        }

        Lazy::build(Kind::Records {
            shape: Rc::clone(shape),
            sets,
        })
    }

    /// Returns `S \X T \X U`.
    ///
    /// # Errors
    /// Fails if an element of `sets` is not a set, or if sets are nested too deeply.
    pub fn product(sets: Vec<Value>) -> Result<Value, SetError> {
        for set in &sets {
            set.require_set()?;
        }
        Lazy::build(Kind::Product(sets))
    }

    /// Returns the union of all these sets.
    ///
    /// # Errors
    /// Fails if an element of `sets` is not a set, or if sets are nested too deeply.
    pub fn union_all(sets: Vec<Value>) -> Result<Value, SetError> {
        let mut listed = Vec::new();
        let mut lazy = Vec::new();
        for value in &sets {
            match value {
                Value::Set(set) if set.is_empty() => {}
                Value::Set(set) => listed.push(set),
                // Unions stay flat, so that a long chain of them does not become too deep.
                Value::Lazy(set) if matches!(set.0.kind, Kind::Union(_)) => {
                    lazy.extend_from_slice(set.children())
                }
                Value::Lazy(_) => lazy.push(value.clone()),
                _ => return Err(SetError::not_a_set(value)),
            }
        }

        let elements: Set = match listed[..] {
            [only] => only.clone(),
            _ => listed.into_iter().flatten().cloned().collect(),
        };
        if lazy.is_empty() {
            return Ok(Value::Set(elements));
        }

        if !elements.is_empty() {
            lazy.push(Value::Set(elements));
        }
        match lazy.as_slice() {
            [only] => Ok(only.clone()),
            _ => Lazy::build(Kind::Union(lazy)),
        }
    }

    /// Returns `self \cap other`. The result is lazy if both sets are.
    ///
    /// # Errors
    /// Fails if either value is not a set, if an element cannot be looked up in the other set, or
    /// if sets are nested too deeply.
    pub fn intersect(&self, other: &Value) -> Result<Value, SetError> {
        self.require_set()?;
        other.require_set()?;

        match (self, other) {
            (Value::Set(set), other) | (other, Value::Set(set)) => {
                Ok(Value::Set(kind::intersect(set, other)?))
            }
            _ => Lazy::build(Kind::Intersection([self.clone(), other.clone()])),
        }
    }

    /// Returns `self \ other`. The result is lazy if `self` is.
    ///
    /// # Errors
    /// Fails if either value is not a set, if an element cannot be looked up in `other`, or if sets
    /// are nested too deeply.
    pub fn difference(&self, other: &Value) -> Result<Value, SetError> {
        other.require_set()?;
        match self {
            Value::Set(set) => Ok(Value::Set(kind::subtract(set, other)?)),
            Value::Lazy(_) => Lazy::build(Kind::Difference([self.clone(), other.clone()])),
            _ => Err(SetError::not_a_set(self)),
        }
    }

    /// Returns an error if this value is not a set.
    pub(super) fn require_set(&self) -> Result<(), SetError> {
        if matches!(self, Value::Set(_) | Value::Lazy(_)) {
            Ok(())
        } else {
            Err(SetError::not_a_set(self))
        }
    }

    /// Returns what is known about a set's cardinality without enumerating it.
    pub(super) fn estimated_size(&self) -> Size {
        match self {
            Value::Set(set) => Size::Exactly(set.len() as u128),
            Value::Lazy(lazy) => lazy.size(),
            _ => unreachable!("{} is not a set", self.kind()),
        }
    }
}
