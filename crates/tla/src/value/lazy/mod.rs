//! Lazy sets: sets that are stored as their definition, such as `Nat` or `SUBSET S`, and enumerated only when necessary.

mod element;
mod kind;

use std::cmp::Ordering;
use std::rc::Rc;

use once_cell::unsync::OnceCell;

use super::block::DEEP;
use super::display::Piece;
use super::{Set, SetError, Shape, Symbol, Value, fingerprint};
use kind::Kind;

/// The largest number of elements up to which a lazy set is treated like a set that lists its elements: comparing,
/// hashing or serialising the lazy set enumerates it. Larger sets are compared by their definitions. TLC has the same
/// default limit.
pub const NORMAL_LIMIT: usize = 1_000_000;

/// Intervals with at most this many elements are never lazy.
const EAGER_INTERVAL: i128 = 64;

struct Data {
    depth: u32,
    /// The elements, once somebody needed them. `None` if the set has more than [`NORMAL_LIMIT`] elements.
    elements: OnceCell<Option<Set>>,
    kind: Kind,
}

/// A set that is stored as its definition and enumerated only when necessary.
#[derive(Clone)]
pub struct Lazy(Rc<Data>);

impl Lazy {
    /// # Errors
    /// If sets are nested deeper than 200 levels.
    fn build(kind: Kind) -> Result<Value, SetError> {
        let depth = kind
            .children()
            .iter()
            .map(Value::depth)
            .fold(0, u32::max)
            .saturating_add(1);
        if depth > DEEP {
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

    /// Returns `lo` and `hi` if this is an interval `lo..hi`.
    pub fn interval(&self) -> Option<(i64, i64)> {
        if let Kind::Interval { lo, hi, .. } = self.0.kind {
            Some((lo, hi))
        } else {
            None
        }
    }

    /// Returns the elements, or `None` if there are more than [`NORMAL_LIMIT`]. The set is enumerated only once.
    pub(super) fn elements(&self) -> Option<&Set> {
        self.0
            .elements
            .get_or_init(|| self.list(NORMAL_LIMIT).ok())
            .as_ref()
    }

    pub(super) fn contains(&self, value: &Value) -> Result<bool, SetError> {
        match self.0.kind.contains(value)? {
            Some(answer) => Ok(answer),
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
        if limit <= NORMAL_LIMIT {
            // The cell is only a cache, so it does not matter if it has been filled in the meantime.
            let _ = self.0.elements.set(Some(set.clone()));
        }
        Ok(set)
    }

    fn list(&self, limit: usize) -> Result<Set, SetError> {
        let this = || Value::Lazy(self.clone());
        match self.size() {
            Size::Infinite => Err(SetError::infinite(&this())),
            Size::Unknown => Err(SetError::undecided(&this())),
            Size::Exactly(size) if size > limit as u128 => {
                Err(SetError::too_large(&this(), size, limit))
            }
            Size::Exactly(_) | Size::AtMost(_) => {
                self.check_limit(self.0.kind.enumerate(limit)?, limit)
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
        match self.elements() {
            Some(set) => set.block().hash(),
            None => {
                let names = self
                    .names()
                    .iter()
                    .map(|name| fingerprint::of_string(name.hash()));
                let parts = names.chain(self.children().iter().map(Value::fingerprint));
                let start =
                    fingerprint::LAZY.wrapping_add(fingerprint::element(u64::from(self.tag())));
                (1..).zip(parts).fold(start, |sum, (at, part)| {
                    sum.wrapping_add(fingerprint::at(at, part))
                })
            }
        }
    }

    /// Orders sets that cannot be enumerated by their definitions.
    pub(super) fn compare(&self, other: &Lazy) -> Ordering {
        let key = |lazy: &Lazy| (lazy.tag(), lazy.names().len(), lazy.children().len());
        key(self)
            .cmp(&key(other))
            .then_with(|| self.names().cmp(other.names()))
            .then_with(|| self.children().cmp(other.children()))
    }

    /// Checks whether two sets with different definitions, neither of which can be enumerated, may still be equal.
    pub(super) fn may_equal(&self, other: &Lazy) -> bool {
        let is_basic = |lazy: &Lazy| lazy.children().is_empty() || lazy.interval().is_some();
        !(is_basic(self) && is_basic(other)) && self.size().may_equal(other.size())
    }

    /// Builds the lazy set for which [`Lazy::tag`], [`Lazy::names`] and [`Lazy::children`] return these values. Returns
    /// `None` if there is no such set.
    pub(super) fn from_parts(tag: u8, names: Vec<Symbol>, children: Vec<Value>) -> Option<Value> {
        let set = match (tag, children.as_slice()) {
            (16, []) => Ok(Value::naturals()),
            (17, []) => Ok(Value::integers()),
            (18, []) => Ok(Value::strings()),
            (19, [Value::Int(lo), Value::Int(hi)]) => Ok(Value::interval(*lo, *hi)),
            (20, [base]) => base.powerset(),
            (21, [domain, range]) => Value::function_set(domain, range),
            (22, [base]) => base.sequences(),
            (23, sets) if sets.len() == names.len() => {
                Value::record_set(&Shape::new(names), children)
            }
            (24, _) => Value::product(children),
            (25, _) => Value::union_all(children),
            (26, [left, right]) => left.intersect(right),
            (27, [left, right]) => left.difference(right),
            _ => return None,
        };
        set.ok()
    }

    /// Returns whether this set is a subset of `other`, if the definitions show the answer. Sets such as `SUBSET S` and
    /// `[T -> S]` are subsets if the sets in their definitions are.
    pub(super) fn is_subset_by_definition(&self, other: &Lazy) -> Option<bool> {
        if self.same(other) || self.compare(other).is_eq() {
            return Some(true);
        }
        let each = |mine: &[Value], theirs: &[Value]| {
            let is_subset = |(mine, theirs): (&Value, &Value)| {
                mine.is_subset_of(theirs).is_ok_and(|answer| answer)
            };
            (mine.len() == theirs.len() && mine.iter().zip(theirs).all(is_subset)).then_some(true)
        };
        match (&self.0.kind, &other.0.kind) {
            (Kind::Naturals, Kind::Integers) => Some(true),
            (Kind::Powerset([mine]), Kind::Powerset([theirs])) => mine.is_subset_of(theirs).ok(),
            (Kind::Sequences(mine), Kind::Sequences(theirs)) => each(mine, theirs),
            (Kind::Product(mine), Kind::Product(theirs)) => each(mine, theirs),
            (Kind::Functions([domain, mine]), Kind::Functions([other, theirs]))
                if domain == other =>
            {
                each(std::slice::from_ref(mine), std::slice::from_ref(theirs))
            }
            (
                Kind::Records { shape, sets: mine },
                Kind::Records {
                    shape: other,
                    sets: theirs,
                },
            ) if shape == other => each(mine, theirs),
            _ => None,
        }
    }
}

impl Value {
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
        if i128::from(hi) - i128::from(lo) < EAGER_INTERVAL {
            return Value::Set(Set::interval(lo, hi));
        }
        Lazy::with_depth(
            2,
            Kind::Interval {
                lo,
                hi,
                bounds: [Value::Int(lo), Value::Int(hi)],
            },
        )
    }

    /// Returns `SUBSET self`.
    ///
    /// # Errors
    /// If this value is not a set, or if sets are nested too deeply.
    pub fn powerset(&self) -> Result<Value, SetError> {
        self.require_set()?;
        Lazy::build(Kind::Powerset([self.clone()]))
    }

    /// Returns `Seq(self)`.
    ///
    /// # Errors
    /// If this value is not a set, or if sets are nested too deeply.
    pub fn sequences(&self) -> Result<Value, SetError> {
        self.require_set()?;
        Lazy::build(Kind::Sequences([self.clone()]))
    }

    /// Returns `[domain -> range]`.
    ///
    /// # Errors
    /// If an argument is not a set, or if sets are nested too deeply.
    pub fn function_set(domain: &Value, range: &Value) -> Result<Value, SetError> {
        domain.require_set()?;
        range.require_set()?;
        Lazy::build(Kind::Functions([domain.clone(), range.clone()]))
    }

    /// Returns `[a : S, b : T]`. `sets` has one set for each name of the shape, in the order of [`Shape::names`].
    ///
    /// # Errors
    /// If an element of `sets` is not a set, or if sets are nested too deeply.
    pub fn record_set(shape: &Rc<Shape>, sets: Vec<Value>) -> Result<Value, SetError> {
        debug_assert_eq!(shape.len(), sets.len(), "one set for each field");
        sets.iter().try_for_each(Value::require_set)?;
        Lazy::build(Kind::Records {
            shape: Rc::clone(shape),
            sets,
        })
    }

    /// Returns `S \X T \X U`.
    ///
    /// # Errors
    /// If an element of `sets` is not a set, or if sets are nested too deeply.
    pub fn product(sets: Vec<Value>) -> Result<Value, SetError> {
        sets.iter().try_for_each(Value::require_set)?;
        Lazy::build(Kind::Product(sets))
    }

    /// Returns the union of all these sets.
    ///
    /// # Errors
    /// If an element of `sets` is not a set, or if sets are nested too deeply.
    pub fn union_all(sets: Vec<Value>) -> Result<Value, SetError> {
        let (mut listed, mut lazy) = (Vec::new(), Vec::new());
        let mut single = None;
        for set in sets {
            match set {
                Value::Set(set) if set.is_empty() => {}
                Value::Set(set) => {
                    listed.extend_from_slice(set.as_slice());
                    single = if single.is_none() && listed.len() == set.len() {
                        Some(set)
                    } else {
                        None
                    };
                }
                Value::Lazy(Lazy(data)) if matches!(data.kind, Kind::Union(_)) => {
                    lazy.extend_from_slice(data.kind.children());
                }
                set => {
                    set.require_set()?;
                    lazy.push(set);
                }
            }
        }
        // A set that is the only one with listed elements is not built again.
        let elements = single.unwrap_or_else(|| Set::new(listed));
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
    /// If either value is not a set, if an element cannot be looked up in the other set, or if sets are nested too deeply.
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
    /// If either value is not a set, if an element cannot be looked up in `other`, or if sets are nested too deeply.
    pub fn difference(&self, other: &Value) -> Result<Value, SetError> {
        other.require_set()?;
        match self {
            Value::Set(set) => Ok(Value::Set(kind::subtract(set, other)?)),
            Value::Lazy(_) => Lazy::build(Kind::Difference([self.clone(), other.clone()])),
            _ => Err(SetError::not_a_set(self)),
        }
    }

    /// # Errors
    /// If this value is not a set.
    pub(super) fn require_set(&self) -> Result<(), SetError> {
        if matches!(self, Value::Set(_) | Value::Lazy(_)) {
            Ok(())
        } else {
            Err(SetError::not_a_set(self))
        }
    }

    /// Returns the number of elements, as far as it is known without enumerating a lazy set. The size of a value that is
    /// not a set is zero.
    pub(super) fn estimated_size(&self) -> Size {
        match self {
            Value::Set(set) => Size::Exactly(set.len() as u128),
            Value::Lazy(lazy) => lazy.size(),
            _ => Size::Exactly(0),
        }
    }
}

/// The number of elements of a set, as far as it is known. `u128::MAX` means that many or more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Size {
    Exactly(u128),
    AtMost(u128),
    Infinite,
    /// It is not known whether the set is finite.
    Unknown,
}

impl Size {
    /// Returns the size of `S \X T`.
    fn times(self, other: Size) -> Size {
        match (self, other) {
            (Size::Exactly(0), _) | (_, Size::Exactly(0)) => Size::Exactly(0),
            (Size::Exactly(a), Size::Exactly(b)) => Size::Exactly(a.saturating_mul(b)),
            (Size::Exactly(a) | Size::AtMost(a), Size::Exactly(b) | Size::AtMost(b)) => {
                Size::AtMost(a.saturating_mul(b))
            }
            (Size::Infinite, Size::Infinite | Size::Exactly(_))
            | (Size::Exactly(_), Size::Infinite) => Size::Infinite,
            _ => Size::Unknown,
        }
    }

    /// Returns the size of `SUBSET S`.
    fn subsets(self) -> Size {
        let power = |n: u128| {
            u32::try_from(n)
                .ok()
                .and_then(|n| 1_u128.checked_shl(n))
                .unwrap_or(u128::MAX)
        };
        match self {
            Size::Exactly(n) => Size::Exactly(power(n)),
            Size::AtMost(n) => Size::AtMost(power(n)),
            Size::Infinite => Size::Infinite,
            Size::Unknown => Size::Unknown,
        }
    }

    /// Returns the size of `[S -> T]`, where `self` is the size of `S` and `range` the size of `T`.
    fn functions_to(self, range: Size) -> Size {
        let power = |range: u128, domain: u128| match u32::try_from(domain) {
            Ok(exponent) => range.saturating_pow(exponent),
            Err(_) if range <= 1 => range,
            Err(_) => u128::MAX,
        };
        match (self, range) {
            (Size::Exactly(0), _) => Size::Exactly(1),
            (Size::Exactly(_) | Size::Infinite, Size::Exactly(0)) => Size::Exactly(0),
            (Size::Exactly(domain), Size::Exactly(range)) => Size::Exactly(power(range, domain)),
            (
                Size::Exactly(domain) | Size::AtMost(domain),
                Size::Exactly(range) | Size::AtMost(range),
            ) => Size::AtMost(power(range, domain).max(1)),
            // A function with an infinite domain cannot be listed, even if it is the only one.
            (Size::Infinite, Size::Exactly(_) | Size::Infinite)
            | (Size::Exactly(_), Size::Infinite) => Size::Infinite,
            _ => Size::Unknown,
        }
    }

    /// Returns the size of `S \cup T`.
    fn plus(self, other: Size) -> Size {
        match (self, other) {
            (Size::Infinite, _) | (_, Size::Infinite) => Size::Infinite,
            (Size::Unknown, _) | (_, Size::Unknown) => Size::Unknown,
            (Size::Exactly(0), size) | (size, Size::Exactly(0)) => size,
            (Size::Exactly(a) | Size::AtMost(a), Size::Exactly(b) | Size::AtMost(b)) => {
                Size::AtMost(a.saturating_add(b))
            }
        }
    }

    /// Returns the largest possible number of elements, if it is known.
    fn upper_bound(self) -> Option<u128> {
        match self {
            Size::Exactly(n) | Size::AtMost(n) => Some(n),
            Size::Infinite | Size::Unknown => None,
        }
    }

    /// Checks whether two sets of these sizes may be equal.
    fn may_equal(self, other: Size) -> bool {
        match (self, other) {
            (Size::Exactly(a), Size::Exactly(b)) => a == b,
            (Size::Exactly(n), Size::AtMost(bound)) | (Size::AtMost(bound), Size::Exactly(n)) => {
                n <= bound
            }
            (Size::Infinite, Size::Exactly(_) | Size::AtMost(_)) => false,
            (Size::Exactly(_) | Size::AtMost(_), Size::Infinite) => false,
            _ => true,
        }
    }
}
