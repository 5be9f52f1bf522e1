//! The standard module `Sequences`, and `SequencesExt` and `Functions` from the CommunityModules.

use crate::value::{Seq, Set, Value};

use super::{
    Binary, Form, Higher, Native, Special, Unary, describe, elements, int, operator,
    require_unambiguous, strict, text, unpack,
};

/// The `Sequences` module.
pub(super) static SEQUENCES: &[Native] = &[
    operator("Seq", &[0], Form::Unary(Unary::Seq)),
    operator("Len", &[0], Form::Unary(Unary::Len)),
    operator("Head", &[0], Form::Unary(Unary::Head)),
    operator("Tail", &[0], Form::Unary(Unary::Tail)),
    operator("\\o", &[0, 0], Form::Binary(Binary::Concat)),
    operator("\\circ", &[0, 0], Form::Binary(Binary::Concat)),
    operator("Append", &[0, 0], Form::Binary(Binary::Append)),
    strict("SubSeq", &[0, 0, 0], sub_seq),
    operator("SelectSeq", &[0, 1], Form::Special(Special::SelectSeq)),
];

/// Returns the sequence, or an error if the value is of a different kind.
pub(super) fn seq(value: &Value) -> Result<&Seq, String> {
    match value {
        Value::Seq(seq) => Ok(seq),
        other => Err(format!("expected a sequence, found {}", describe(other))),
    }
}

fn sub_seq(args: &[Value]) -> Result<Value, String> {
    let [items, from, to] = unpack(args);
    let from = int(from)?;
    let to = int(to)?;
    if let Value::Str(_) = items {
        return text::part(items, from, to);
    }

    let items = seq(items)?;
    let Some(part) = items.sub_seq(from, to) else {
        return Err(format!(
            "{from}..{to} is not within the indices 1..{} of the sequence",
            items.len()
        ));
    };
    Ok(Value::Seq(part))
}

/// The built-in operators of `SequencesExt`.
pub(super) static SEQUENCES_EXT: &[Native] = &[
    strict("ToSet", &[0], range),
    strict("SetToSeq", &[0], |args| {
        Ok(Value::seq(elements(&args[0])?.iter().cloned().collect()))
    }),
    strict("SetToSeqs", &[0], set_to_seqs),
    strict("Contains", &[0, 0], contains),
    strict("Reverse", &[0], |args| {
        Ok(Value::seq(seq(&args[0])?.iter().rev().cloned().collect()))
    }),
    strict("Front", &[0], front),
    strict("Last", &[0], last),
    strict("IsPrefix", &[0, 0], is_prefix),
    strict("FlattenSeq", &[0], flatten),
    strict("AllSubSeqs", &[0], all_sub_seqs),
    strict("ReplaceFirstSubSeq", &[0, 0, 0], |args| replace(args, 1)),
    strict("ReplaceAllSubSeqs", &[0, 0, 0], |args| {
        replace(args, usize::MAX)
    }),
    operator("FoldSeq", &[2, 0, 0], Form::Higher(Higher::FoldFunction)),
    operator("FoldLeft", &[2, 0, 0], Form::Higher(Higher::FoldLeft)),
    operator("FoldRight", &[2, 0, 0], Form::Higher(Higher::FoldRight)),
    operator(
        "FoldLeftDomain",
        &[2, 0, 0],
        Form::Higher(Higher::FoldLeftDomain),
    ),
    operator(
        "FoldRightDomain",
        &[2, 0, 0],
        Form::Higher(Higher::FoldRightDomain),
    ),
];

/// The maximum number of sequences that `SetToSeqs` and `AllSubSeqs` return.
const MAX_RESULTS: usize = 1_000_000;

fn set_to_seqs(args: &[Value]) -> Result<Value, String> {
    let set = elements(&args[0])?;
    let Some(orders) = orders(set, MAX_RESULTS) else {
        return Err(format!(
            "a set of {} elements has too many permutations: at most {MAX_RESULTS} are allowed",
            set.len()
        ));
    };
    Ok(Value::set(orders.into_iter().map(Value::seq).collect()))
}

/// Returns all permutations of a set's elements, or `None` if there are more than `limit`.
pub(super) fn orders(set: &Set, limit: usize) -> Option<Vec<Vec<Value>>> {
    let count = (1..=set.len()).try_fold(1_usize, |product, factor| product.checked_mul(factor))?;
    if count > limit {
        return None;
    }

    // Each round extends every order by each element that it does not contain yet.
    let mut orders: Vec<Vec<Value>> = vec![Vec::new()];
    for _ in 0..set.len() {
        for order in std::mem::take(&mut orders) {
            for element in set.iter().filter(|element| !order.contains(element)) {
                let mut longer = order.clone();
                longer.push(element.clone());
                orders.push(longer);
            }
        }
    }
    Some(orders)
}

fn contains(args: &[Value]) -> Result<Value, String> {
    require_unambiguous(args)?;
    let [items, item] = unpack(args);
    Ok(Value::Bool(seq(items)?.iter().any(|other| other == item)))
}

fn front(args: &[Value]) -> Result<Value, String> {
    let items = seq(&args[0])?;
    let front = items.sub_seq(1, items.len() as i64 - 1);
    Ok(Value::Seq(
        front.expect("the range is empty or within the sequence"),
    ))
}

fn last(args: &[Value]) -> Result<Value, String> {
    match seq(&args[0])?.as_slice().last() {
        Some(last) => Ok(last.clone()),
        None => Err("the empty sequence has no last element".to_owned()),
    }
}

fn is_prefix(args: &[Value]) -> Result<Value, String> {
    require_unambiguous(args)?;
    let is_prefix = match unpack(args) {
        [Value::Str(prefix), Value::Str(text)] => text.as_str().starts_with(prefix.as_str()),
        [prefix, items] => seq(items)?.as_slice().starts_with(seq(prefix)?.as_slice()),
    };
    Ok(Value::Bool(is_prefix))
}

/// Concatenates sequences or, like TLC, strings.
fn flatten(args: &[Value]) -> Result<Value, String> {
    let parts = seq(&args[0])?;
    if let Some(Value::Str(_)) = parts.iter().next() {
        let mut joined = String::new();
        for part in parts.iter() {
            let Value::Str(text) = part else {
                return Err(format!("expected a string, found {}", describe(part)));
            };
            joined.push_str(text.as_str());
        }
        return Ok(Value::string(&joined));
    }

    let mut joined = Vec::new();
    for part in parts.iter() {
        joined.extend(seq(part)?.iter().cloned());
    }
    Ok(Value::seq(joined))
}

fn all_sub_seqs(args: &[Value]) -> Result<Value, String> {
    require_unambiguous(args)?;
    let items = seq(&args[0])?;
    // Each element is either kept or omitted, so there are up to 2^n subsequences.
    if items.len() > MAX_RESULTS.ilog2() as usize {
        return Err(format!(
            "a sequence of {} elements has too many subsequences: \
             at most {MAX_RESULTS} are allowed",
            items.len()
        ));
    }

    let mut parts: Vec<Vec<Value>> = vec![Vec::new()];
    for item in items.iter() {
        let longer: Vec<Vec<Value>> = parts
            .iter()
            .map(|part| part.iter().chain([item]).cloned().collect())
            .collect();
        parts.extend(longer);
    }

    Ok(Value::set(parts.into_iter().map(Value::seq).collect()))
}

/// Evaluates `ReplaceFirstSubSeq(new, old, whole)` or `ReplaceAllSubSeqs(new, old, whole)`.
fn replace(args: &[Value], times: usize) -> Result<Value, String> {
    if let [Value::Str(new), Value::Str(old), Value::Str(whole)] = args {
        let [new, old, whole] = [new, old, whole].map(|text| Vec::from_iter(text.as_str().chars()));
        let text = String::from_iter(replaced(&new, &old, &whole, times));
        return Ok(Value::string(&text));
    }

    require_unambiguous(args)?;
    let new = seq(&args[0])?.as_slice();
    let old = seq(&args[1])?.as_slice();
    let whole = seq(&args[2])?.as_slice();
    Ok(Value::seq(replaced(new, old, whole, times)))
}

/// Replaces the first `times` occurrences of `old` in `whole` by `new`.
fn replaced<T: Clone + PartialEq>(new: &[T], old: &[T], whole: &[T], mut times: usize) -> Vec<T> {
    // The loop below would miss the match if both sequences are empty.
    if old == whole {
        return new.to_vec();
    }

    let mut out = Vec::new();
    let mut rest = whole;
    while let Some((next, after)) = rest.split_first() {
        // An empty sequence occurs before every element.
        let is_match = times > 0 && rest.starts_with(old);
        if is_match {
            out.extend_from_slice(new);
            times -= 1;
        }

        if is_match && !old.is_empty() {
            rest = &rest[old.len()..];
        } else {
            out.push(next.clone());
            rest = after;
        }
    }
    out
}

/// The built-in operators of `Apalache`.
pub(super) static APALACHE: &[Native] = &[
    operator("FoldElements", &[2, 0, 0], Form::Higher(Higher::FoldSet)),
    operator("ApaFoldSeqLeft", &[2, 0, 0], Form::Higher(Higher::FoldLeft)),
];

/// The built-in operators of `Functions`.
pub(super) static FUNCTIONS: &[Native] = &[
    strict("Range", &[0], range),
    strict("IsInjective", &[0], is_injective),
    operator(
        "FoldFunction",
        &[2, 0, 0],
        Form::Higher(Higher::FoldFunction),
    ),
    operator(
        "FoldFunctionOnSet",
        &[2, 0, 0, 0],
        Form::Higher(Higher::FoldFunctionOnSet),
    ),
];

/// Returns a function's values in domain order.
fn values(function: &Value) -> Result<&[Value], String> {
    function
        .range()
        .ok_or_else(|| format!("expected a function, found {}", describe(function)))
}

/// Returns a function's range.
pub(super) fn range(args: &[Value]) -> Result<Value, String> {
    Value::checked_set(values(&args[0])?.to_vec()).map_err(|error| error.to_string())
}

/// Checks whether all values of a function are distinct.
fn is_injective(args: &[Value]) -> Result<Value, String> {
    require_unambiguous(args)?;
    let values = values(&args[0])?;
    Ok(Value::Bool(Set::new(values.to_vec()).len() == values.len()))
}
