//! The kinds of lazy sets: membership, size and enumeration of `Nat`, `SUBSET S`, `[S -> T]` and
//! the others.

use std::rc::Rc;

use super::Size;
use crate::value::display::{Piece, listed};
use crate::value::{Form, Record, Set, SetError, Shape, Symbol, Value};

/// The definition of a lazy set.
pub(super) enum Kind {
    /// `Nat`.
    Naturals,
    /// `Int`.
    Integers,
    /// `STRING`.
    Strings,
    /// `lo..hi`; `bounds` holds the same two numbers as values.
    Interval {
        lo: i64,
        hi: i64,
        bounds: [Value; 2],
    },
    /// `SUBSET S`.
    Powerset([Value; 1]),
    /// `[S -> T]`.
    Functions([Value; 2]),
    /// `Seq(S)`.
    Sequences([Value; 1]),
    /// `[a : S, b : T]`, with one set for each name of the shape.
    Records { shape: Rc<Shape>, sets: Vec<Value> },
    /// `S \X T \X U`.
    Product(Vec<Value>),
    /// `S \cup T`, with two or more sets.
    Union(Vec<Value>),
    /// `S \cap T`.
    Intersection([Value; 2]),
    /// `S \ T`.
    Difference([Value; 2]),
    /// `{a, b}`, where an element is [ambiguous](super::ambiguous).
    Listed(Vec<Value>),
}

impl Kind {
    /// Returns the byte that identifies the kind in canonical bytes.
    pub(super) fn tag(&self) -> u8 {
        match self {
            Kind::Naturals => 16,
            Kind::Integers => 17,
            Kind::Strings => 18,
            Kind::Interval { .. } => 19,
            Kind::Powerset(_) => 20,
            Kind::Functions(_) => 21,
            Kind::Sequences(_) => 22,
            Kind::Records { .. } => 23,
            Kind::Product(_) => 24,
            Kind::Union(_) => 25,
            Kind::Intersection(_) => 26,
            Kind::Difference(_) => 27,
            Kind::Listed(_) => 28,
        }
    }

    /// Returns the field names of a set of records. Other kinds have no names.
    pub(super) fn names(&self) -> &[Symbol] {
        if let Kind::Records { shape, .. } = self {
            shape.names()
        } else {
            &[]
        }
    }

    /// Returns the values in the definition. Tag, names and children determine the set.
    pub(super) fn children(&self) -> &[Value] {
        match self {
            Kind::Naturals | Kind::Integers | Kind::Strings => &[],
            Kind::Powerset(sets) | Kind::Sequences(sets) => sets,
            Kind::Interval { bounds: sets, .. }
            | Kind::Functions(sets)
            | Kind::Intersection(sets)
            | Kind::Difference(sets) => sets,
            Kind::Records { sets, .. } | Kind::Product(sets) | Kind::Union(sets) => sets,
            Kind::Listed(elements) => elements,
        }
    }

    /// Checks whether the set contains `value`. Returns `None` if `value` is of a different kind
    /// from all elements.
    pub(super) fn contains(&self, value: &Value) -> Result<Option<bool>, SetError> {
        let contained = match (self, value) {
            (Kind::Naturals, Value::Int(number)) => *number >= 0,
            (Kind::Integers, Value::Int(_)) | (Kind::Strings, Value::Str(_)) => true,
            (Kind::Interval { lo, hi, .. }, Value::Int(number)) => (lo..=hi).contains(&number),
            (Kind::Powerset([base]), Value::Set(_) | Value::Lazy(_)) => value.is_subset_of(base)?,

            (Kind::Functions([domain, range]), _) => {
                let Some(values) = value.range() else {
                    return Ok(None);
                };
                has_domain(value, values.len(), domain)?
                    && all_contained(values.iter().map(|value| (value, range)))?
            }
            (Kind::Sequences([base]), Value::Seq(seq)) => {
                all_contained(seq.iter().map(|value| (value, base)))?
            }
            (Kind::Records { shape, sets }, Value::Record(record)) => {
                let same_shape = Rc::ptr_eq(record.shape(), shape) || **record.shape() == **shape;
                same_shape && all_contained(record.values().iter().zip(sets))?
            }
            (Kind::Product(sets), Value::Seq(seq)) => {
                seq.len() == sets.len() && all_contained(seq.iter().zip(sets))?
            }
            // Any other function has the right kind, but the wrong domain.
            (Kind::Sequences(_) | Kind::Records { .. } | Kind::Product(_), _)
                if value.is_function() =>
            {
                false
            }

            (Kind::Listed(elements), _) => value.is_among(elements)?,
            (Kind::Union(sets), _) => any_contains(sets, value)?,
            (Kind::Intersection([left, right]), _) => {
                left.contains(value)? && right.contains(value)?
            }
            (Kind::Difference([left, right]), _) => {
                left.contains(value)? && !right.contains(value)?
            }

            _ => return Ok(None),
        };
        Ok(Some(contained))
    }

    /// Returns the number of elements, as far as it is known without enumerating the set.
    pub(super) fn size(&self) -> Size {
        match self {
            Kind::Naturals | Kind::Integers | Kind::Strings => Size::Infinite,
            // An empty interval is never lazy.
            Kind::Interval { lo, hi, .. } => Size::Exactly(u128::from(hi.abs_diff(*lo)) + 1),
            Kind::Powerset([base]) => base.estimated_size().subsets(),
            Kind::Functions([domain, range]) => {
                domain.estimated_size().functions_to(range.estimated_size())
            }
            Kind::Sequences([base]) => match base.estimated_size() {
                // `Seq({})` contains only `<<>>`.
                Size::Exactly(0) => Size::Exactly(1),
                Size::Exactly(_) | Size::Infinite => Size::Infinite,
                // The base may be empty.
                Size::AtMost(_) | Size::Unknown => Size::Unknown,
            },
            Kind::Records { sets, .. } | Kind::Product(sets) => sets
                .iter()
                .map(Value::estimated_size)
                .fold(Size::Exactly(1), Size::times),
            Kind::Union(sets) => sets
                .iter()
                .map(Value::estimated_size)
                .fold(Size::Exactly(0), Size::plus),
            Kind::Listed(elements) => Size::AtMost(elements.len() as u128),
            Kind::Intersection(sets) => {
                let (smaller, _) = smaller_first(sets);
                match smaller.estimated_size().upper_bound() {
                    Some(bound) => Size::AtMost(bound),
                    None => Size::Unknown,
                }
            }
            Kind::Difference([left, right]) => {
                match (left.estimated_size(), right.estimated_size()) {
                    (Size::Infinite, Size::Exactly(_) | Size::AtMost(_)) => Size::Infinite,
                    (Size::Exactly(n) | Size::AtMost(n), _) => Size::AtMost(n),
                    _ => Size::Unknown,
                }
            }
        }
    }

    /// Enumerates the set. The caller has checked that [`Kind::size`] allows at most `limit`
    /// elements. If the set nevertheless has more, the result has more than `limit` elements, but
    /// not necessarily all of them.
    pub(super) fn enumerate(&self, limit: usize) -> Result<Set, SetError> {
        match self {
            Kind::Naturals => Err(SetError::infinite(&Value::naturals())),
            Kind::Integers => Err(SetError::infinite(&Value::integers())),
            Kind::Strings => Err(SetError::infinite(&Value::strings())),
            Kind::Interval { lo, hi, .. } => Ok(Set::interval(*lo, *hi)),
            Kind::Powerset([base]) => {
                let base = base.enumerate(limit)?;

                // Sets are ordered by size first.
                let mut out = Vec::new();
                for size in 0..=base.len() {
                    push_subsets(base.as_slice(), size, limit, &mut out);
                }
                Ok(Set::from_sorted(out))
            }
            Kind::Functions([domain, range]) => {
                let domain = domain.enumerate(limit)?;
                // `[{} -> T]` has one element, even if `T` is infinite.
                let range = if domain.is_empty() {
                    Set::empty()
                } else {
                    range.enumerate(limit)?
                };

                let form = Form::from_domain(&domain);
                let ranges = vec![range; domain.len()];
                Ok(cartesian(&ranges, limit, |values| form.build(values)))
            }
            // `Seq(S)` is finite only if `S` is empty.
            Kind::Sequences(_) => Ok(Set::from_sorted(vec![Value::seq(Vec::new())])),
            // If one set is empty, the others may be infinite.
            Kind::Records { .. } | Kind::Product(_) if self.size() == Size::Exactly(0) => {
                Ok(Set::empty())
            }
            Kind::Records { shape, sets } => {
                Ok(cartesian(&enumerate_all(sets, limit)?, limit, |values| {
                    Value::Record(Record::with_shape(shape, values))
                }))
            }
            Kind::Product(sets) => Ok(cartesian(&enumerate_all(sets, limit)?, limit, Value::seq)),
            Kind::Union(sets) => {
                let mut all = Set::empty();
                for set in sets {
                    all = all.union(&set.enumerate(limit)?);
                    if all.len() > limit {
                        break;
                    }
                }
                Ok(all)
            }
            Kind::Intersection(sets) => {
                let (small, other) = smaller_first(sets);
                intersect(&small.enumerate(limit)?, other)
            }
            Kind::Difference([left, right]) => subtract(&left.enumerate(limit)?, right),
            Kind::Listed(elements) => {
                let element = elements.iter().find(|element| element.is_ambiguous());
                Err(SetError::ambiguous(
                    element.expect("the set would be explicit otherwise"),
                ))
            }
        }
    }

    /// Appends the pieces of the set's TLA+ notation.
    pub(super) fn pieces<'a>(&'a self, out: &mut Vec<Piece<'a>>) {
        match self {
            Kind::Naturals => out.push(Piece::Text("Nat")),
            Kind::Integers => out.push(Piece::Text("Int")),
            Kind::Strings => out.push(Piece::Text("STRING")),
            Kind::Interval { bounds, .. } => listed("", bounds, "..", "", out),
            Kind::Powerset([base]) => out.extend([Piece::Text("SUBSET "), Piece::Value(base)]),
            Kind::Functions(sets) => listed("[", sets, " -> ", "]", out),
            Kind::Sequences(sets) => listed("Seq(", sets, "", ")", out),
            Kind::Records { shape, sets } => {
                for (index, (name, set)) in shape.names().iter().zip(sets).enumerate() {
                    let between = if index == 0 { "[" } else { ", " };
                    out.extend([
                        Piece::Text(between),
                        Piece::Name(name),
                        Piece::Text(" : "),
                        Piece::Value(set),
                    ]);
                }
                out.push(Piece::Text("]"));
            }
            Kind::Listed(elements) => listed("{", elements, ", ", "}", out),
            Kind::Product(sets) => listed("(", sets, " \\X ", ")", out),
            Kind::Union(sets) => listed("(", sets, " \\cup ", ")", out),
            Kind::Intersection(sets) => listed("(", sets, " \\cap ", ")", out),
            Kind::Difference(sets) => listed("(", sets, " \\ ", ")", out),
        }
    }
}

/// Checks whether every value is an element of the corresponding set.
fn all_contained<'a>(
    pairs: impl Iterator<Item = (&'a Value, &'a Value)>,
) -> Result<bool, SetError> {
    for (value, set) in pairs {
        if !set.contains(value)? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Checks whether one of the sets contains `value`. An error is reported only if no set contains
/// `value`: `{"none"} \cup Nat` contains "none", although testing a string for membership in `Nat`
/// is an error.
fn any_contains(sets: &[Value], value: &Value) -> Result<bool, SetError> {
    let mut first_error = None;
    for set in sets {
        match set.contains(value) {
            Ok(true) => return Ok(true),
            Ok(false) => {}
            Err(error) => first_error = first_error.or(Some(error)),
        }
    }

    match first_error {
        Some(error) => Err(error),
        None => Ok(false),
    }
}

/// Checks whether `function`, which has `size` arguments, has this domain.
fn has_domain(function: &Value, size: usize, domain: &Value) -> Result<bool, SetError> {
    // The first three cases decide without enumerating a set.
    match (function, domain) {
        (Value::Function(function), Value::Set(domain)) if function.domain().same(domain) => {
            Ok(true)
        }
        (_, Value::Lazy(lazy)) if lazy.size() == Size::Infinite => Ok(false),
        (Value::Seq(_), Value::Lazy(lazy)) if lazy.interval().is_some() => {
            Ok(lazy.interval() == Some((1, size as i64)))
        }
        _ => {
            let own = Value::Set(function.domain().expect("the value is a function"));
            Ok(own.try_eq(domain)?)
        }
    }
}

/// Returns the smaller of two sets, then the other.
fn smaller_first([left, right]: &[Value; 2]) -> (&Value, &Value) {
    let bound = |set: &Value| set.estimated_size().upper_bound().unwrap_or(u128::MAX);
    if bound(left) <= bound(right) {
        (left, right)
    } else {
        (right, left)
    }
}

/// Returns the elements of `set` that are in `other`.
pub(super) fn intersect(set: &Set, other: &Value) -> Result<Set, SetError> {
    match other {
        Value::Set(other) => Ok(set.intersect(other)),
        _ => select(set, |value| other.contains(value)),
    }
}

/// Returns the elements of `set` that are not in `other`.
pub(super) fn subtract(set: &Set, other: &Value) -> Result<Set, SetError> {
    match other {
        Value::Set(other) => Ok(set.difference(other)),
        _ => select(set, |value| {
            other.contains(value).map(|contained| !contained)
        }),
    }
}

fn select(set: &Set, keep: impl Fn(&Value) -> Result<bool, SetError>) -> Result<Set, SetError> {
    let mut out = Vec::new();
    for value in set {
        if keep(value)? {
            out.push(value.clone());
        }
    }
    Ok(Set::from_sorted(out))
}

/// Enumerates each of the sets. It is an error if one has more than `limit` elements.
fn enumerate_all(sets: &[Value], limit: usize) -> Result<Vec<Set>, SetError> {
    sets.iter().map(|set| set.enumerate(limit)).collect()
}

/// Chooses one element from each set in every possible way and builds a value from each choice. The
/// choices come in lexicographic order, which `build` must preserve. Stops after `limit + 1`
/// choices.
fn cartesian(sets: &[Set], limit: usize, mut build: impl FnMut(Vec<Value>) -> Value) -> Set {
    if sets.iter().any(Set::is_empty) {
        return Set::empty();
    }

    let mut out = Vec::new();
    let mut indices = vec![0; sets.len()];
    while out.len() <= limit {
        let chosen = sets
            .iter()
            .zip(&indices)
            .map(|(set, index)| set.as_slice()[*index].clone());
        out.push(build(chosen.collect()));

        if !advance(&mut indices, sets) {
            break;
        }
    }
    Set::from_sorted(out)
}

/// Moves on to the next choice. Returns `false` after the last one.
fn advance(indices: &mut [usize], sets: &[Set]) -> bool {
    for (index, set) in indices.iter_mut().zip(sets).rev() {
        *index += 1;
        if *index < set.len() {
            return true;
        }
        *index = 0;
    }
    false
}

/// Appends the subsets with `size` elements in lexicographic order, until `out` has more than
/// `limit` elements.
fn push_subsets(base: &[Value], size: usize, limit: usize, out: &mut Vec<Value>) {
    let mut indices: Vec<usize> = (0..size).collect();
    while out.len() <= limit {
        let subset = indices.iter().map(|index| base[*index].clone()).collect();
        out.push(Value::Set(Set::from_sorted(subset)));

        // Increase the last index that can still grow, and put the later ones immediately after it.
        let can_grow = |place: &usize| indices[*place] < base.len() - size + place;
        let Some(place) = (0..size).rfind(can_grow) else {
            break;
        };
        indices[place] += 1;
        for later in place + 1..size {
            indices[later] = indices[later - 1] + 1;
        }
    }
}
