//! The standard module `Sequences`, and `SequencesExt` and `Functions` from the CommunityModules.

use crate::value::{Seq, Set, Value};

use super::{
    Binary, Form, Higher, Native, Special, Unary, describe, elements, int, one, strict, text, two,
};

/// The module `Sequences`.
pub(super) static SEQUENCES: &[Native] = &[
    Native {
        name: "Seq",
        params: &[0],
        form: Form::Unary(Unary::Seq),
    },
    Native {
        name: "Len",
        params: &[0],
        form: Form::Unary(Unary::Len),
    },
    Native {
        name: "Head",
        params: &[0],
        form: Form::Unary(Unary::Head),
    },
    Native {
        name: "Tail",
        params: &[0],
        form: Form::Unary(Unary::Tail),
    },
    Native {
        name: "\\o",
        params: &[0, 0],
        form: Form::Binary(Binary::Concat),
    },
    Native {
        name: "\\circ",
        params: &[0, 0],
        form: Form::Binary(Binary::Concat),
    },
    Native {
        name: "Append",
        params: &[0, 0],
        form: Form::Binary(Binary::Append),
    },
    strict("SubSeq", &[0, 0, 0], sub_seq),
    Native {
        name: "SelectSeq",
        params: &[0, 1],
        form: Form::Special(Special::SelectSeq),
    },
];

/// Returns the sequence, or an error if the value is of another kind.
pub(super) fn seq(value: &Value) -> Result<&Seq, String> {
    match value {
        Value::Seq(seq) => Ok(seq),
        other => Err(format!("expected a sequence, found {}", describe(other))),
    }
}

fn sub_seq(args: &[Value]) -> Result<Value, String> {
    let [items, from, to] = args else {
        return Err("expected three arguments".to_owned());
    };
    let (from, to) = (int(from)?, int(to)?);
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
        Ok(Value::seq(elements(one(args)?)?.iter().cloned().collect()))
    }),
    strict("SetToSeqs", &[0], set_to_seqs),
    strict("Contains", &[0, 0], contains),
    strict("Reverse", &[0], |args| {
        Ok(Value::seq(seq(one(args)?)?.iter().rev().cloned().collect()))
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
    Native {
        name: "FoldSeq",
        params: &[2, 0, 0],
        form: Form::Higher(Higher::FoldFunction),
    },
    Native {
        name: "FoldLeft",
        params: &[2, 0, 0],
        form: Form::Higher(Higher::FoldLeft),
    },
    Native {
        name: "FoldRight",
        params: &[2, 0, 0],
        form: Form::Higher(Higher::FoldRight),
    },
    Native {
        name: "FoldLeftDomain",
        params: &[2, 0, 0],
        form: Form::Higher(Higher::FoldLeftDomain),
    },
    Native {
        name: "FoldRightDomain",
        params: &[2, 0, 0],
        form: Form::Higher(Higher::FoldRightDomain),
    },
];

/// The largest number of sequences that `SetToSeqs` and `AllSubSeqs` return.
const MAX_RESULTS: usize = 1_000_000;

fn set_to_seqs(args: &[Value]) -> Result<Value, String> {
    let set = elements(one(args)?)?;
    let Some(orders) = orders(set, MAX_RESULTS) else {
        return Err(format!(
            "a set of {} elements has too many orders: at most {MAX_RESULTS} are allowed",
            set.len()
        ));
    };
    Ok(Value::set(orders.into_iter().map(Value::seq).collect()))
}

/// Returns the elements of a set in every possible order, or `None` if there are more than `limit` orders.
pub(super) fn orders(set: &Set, limit: usize) -> Option<Vec<Vec<Value>>> {
    let count = (1..=set.len()).try_fold(1_usize, |product, factor| product.checked_mul(factor))?;
    if count > limit {
        return None;
    }
    let mut orders: Vec<Vec<Value>> = vec![Vec::new()];
    for _ in 0..set.len() {
        let longer = |order: &Vec<Value>| -> Vec<Vec<Value>> {
            let missing = set.iter().filter(|element| !order.contains(element));
            missing
                .map(|element| order.iter().chain([element]).cloned().collect())
                .collect()
        };
        orders = orders.iter().flat_map(longer).collect();
    }
    Some(orders)
}

fn contains(args: &[Value]) -> Result<Value, String> {
    let (items, item) = two(args)?;
    Ok(Value::Bool(seq(items)?.iter().any(|other| other == item)))
}

fn front(args: &[Value]) -> Result<Value, String> {
    let items = seq(one(args)?)?;
    match items.sub_seq(1, items.len() as i64 - 1) {
        Some(front) if !items.is_empty() => Ok(Value::Seq(front)),
        _ => Err("the empty sequence has no elements".to_owned()),
    }
}

fn last(args: &[Value]) -> Result<Value, String> {
    seq(one(args)?)?
        .iter()
        .last()
        .cloned()
        .ok_or_else(|| "the empty sequence has no last element".to_owned())
}

fn is_prefix(args: &[Value]) -> Result<Value, String> {
    match two(args)? {
        (Value::Str(prefix), Value::Str(text)) => {
            Ok(Value::Bool(text.as_str().starts_with(prefix.as_str())))
        }
        (prefix, items) => {
            let (prefix, items) = (seq(prefix)?, seq(items)?);
            Ok(Value::Bool(
                prefix.len() <= items.len() && prefix.iter().zip(items.iter()).all(|(a, b)| a == b),
            ))
        }
    }
}

/// Concatenates sequences or, like TLC, strings.
fn flatten(args: &[Value]) -> Result<Value, String> {
    let parts = seq(one(args)?)?;
    if let Some(Value::Str(_)) = parts.iter().next() {
        let text = |part: &Value| match part {
            Value::Str(text) => Ok(text.as_str().to_owned()),
            other => Err(format!("expected a string, found {}", describe(other))),
        };
        return Ok(Value::string(
            &parts.iter().map(text).collect::<Result<String, String>>()?,
        ));
    }
    let mut joined = Vec::new();
    for part in parts.iter() {
        joined.extend(seq(part)?.iter().cloned());
    }
    Ok(Value::seq(joined))
}

fn all_sub_seqs(args: &[Value]) -> Result<Value, String> {
    let items = seq(one(args)?)?;
    if 1_usize
        .checked_shl(items.len() as u32)
        .is_none_or(|count| count > MAX_RESULTS)
    {
        return Err(format!(
            "a sequence of {} elements has too many subsequences: at most {MAX_RESULTS} are allowed",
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

/// Replaces the first `times` occurrences of `s` in `t` by `r`. The arguments are `r`, `s` and `t`.
fn replace(args: &[Value], times: usize) -> Result<Value, String> {
    let [r, s, t] = args else {
        return Err("expected three arguments".to_owned());
    };
    if let (Value::Str(r), Value::Str(s), Value::Str(t)) = (r, s, t) {
        let chars = |text: &str| text.chars().collect::<Vec<char>>();
        let text: String = replaced(
            &chars(r.as_str()),
            &chars(s.as_str()),
            &chars(t.as_str()),
            times,
        )
        .iter()
        .collect();
        return Ok(Value::string(&text));
    }
    let items = |value: &Value| Ok::<Vec<Value>, String>(seq(value)?.iter().cloned().collect());
    Ok(Value::Seq(Seq::new(replaced(
        &items(r)?,
        &items(s)?,
        &items(t)?,
        times,
    ))))
}

fn replaced<T: Clone + PartialEq>(r: &[T], s: &[T], t: &[T], times: usize) -> Vec<T> {
    if s == t {
        return r.to_vec();
    }
    let (mut out, mut rest, mut left) = (Vec::new(), t, times);
    while let Some((next, after)) = rest.split_first() {
        // An empty sequence occurs before every element.
        let here = left > 0 && rest.starts_with(s);
        if here {
            out.extend_from_slice(r);
            left -= 1;
        }
        if here && !s.is_empty() {
            rest = rest.get(s.len()..).unwrap_or(&[]);
        } else {
            out.push(next.clone());
            rest = after;
        }
    }
    out
}

/// The built-in operators of `Functions`.
pub(super) static FUNCTIONS: &[Native] = &[
    strict("Range", &[0], range),
    strict("IsInjective", &[0], is_injective),
    Native {
        name: "FoldFunction",
        params: &[2, 0, 0],
        form: Form::Higher(Higher::FoldFunction),
    },
    Native {
        name: "FoldFunctionOnSet",
        params: &[2, 0, 0, 0],
        form: Form::Higher(Higher::FoldFunctionOnSet),
    },
];

/// Returns the values of a function in the order of its domain.
fn values(function: &Value) -> Result<&[Value], String> {
    function
        .range()
        .ok_or_else(|| format!("expected a function, found {}", describe(function)))
}

/// Returns the set of the values of a function.
pub(super) fn range(args: &[Value]) -> Result<Value, String> {
    let set = Set::new(values(one(args)?)?.to_vec());
    set.check_uniform().map_err(|error| error.to_string())?;
    Ok(Value::Set(set))
}

/// Checks whether all values of a function are different.
fn is_injective(args: &[Value]) -> Result<Value, String> {
    let values = values(one(args)?)?;
    Ok(Value::Bool(Set::new(values.to_vec()).len() == values.len()))
}
