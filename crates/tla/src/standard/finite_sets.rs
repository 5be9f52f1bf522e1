//! The standard modules `FiniteSets` and `Randomization`, and `FiniteSetsExt` from the CommunityModules.

use rand::{Rng, SeedableRng};
use rand_pcg::Pcg64Mcg;

use crate::value::{Set, Value};

use super::{Arith, Form, Higher, Native, Unary, describe, elements, int, one, strict, two};

/// The module `FiniteSets`.
pub(super) static FINITE_SETS: &[Native] = &[
    Native {
        name: "Cardinality",
        params: &[0],
        form: Form::Unary(Unary::Cardinality),
    },
    strict("IsFiniteSet", &[0], is_finite),
];

fn is_finite(args: &[Value]) -> Result<Value, String> {
    one(args)?
        .is_finite_set()
        .map(Value::Bool)
        .map_err(|error| error.to_string())
}

/// The built-in operators of `FiniteSetsExt`.
pub(super) static FINITE_SETS_EXT: &[Native] = &[
    Native {
        name: "FoldSet",
        params: &[2, 0, 0],
        form: Form::Higher(Higher::FoldSet),
    },
    strict("SumSet", &[0], |args| combined(args, Arith::Add, 0)),
    strict("ProductSet", &[0], |args| {
        combined(args, Arith::Multiply, 1)
    }),
    strict("Max", &[0], |args| {
        extreme(args, "largest", |set| set.as_slice().last())
    }),
    strict("Min", &[0], |args| {
        extreme(args, "smallest", |set| set.as_slice().first())
    }),
    strict("kSubset", &[0, 0], subsets),
];

/// The largest number of subsets that `kSubset` returns.
const SUBSETS: usize = 1_000_000;

fn combined(args: &[Value], by: Arith, start: i64) -> Result<Value, String> {
    let all = elements(one(args)?)?;
    all.iter()
        .try_fold(start, |so_far, element| by.apply(so_far, int(element)?))
        .map(Value::Int)
}

fn extreme(args: &[Value], what: &str, of: fn(&Set) -> Option<&Value>) -> Result<Value, String> {
    let all = elements(one(args)?)?;
    match of(all) {
        Some(value) => Ok(Value::Int(int(value)?)),
        None => Err(format!("the empty set has no {what} element")),
    }
}

/// Returns all subsets with a given number of elements.
fn subsets(args: &[Value]) -> Result<Value, String> {
    let (size, set) = two(args)?;
    let all = elements(set)?.as_slice();
    let Ok(size) = usize::try_from(int(size)?) else {
        return Ok(Value::set(Vec::new()));
    };
    let count = (0..size).try_fold(1_usize, |count, n| {
        Some(count.checked_mul(all.len().saturating_sub(n))? / (n + 1))
    });
    if count.is_none_or(|count| count > SUBSETS) {
        return Err(format!(
            "the set has too many subsets of {size} elements: at most {SUBSETS} are allowed"
        ));
    }
    let mut found = Vec::new();
    extend(all, size, &mut Vec::new(), &mut found);
    Ok(Value::set(found))
}

/// Appends all subsets that consist of `chosen` and `missing` elements of `rest`.
fn extend(rest: &[Value], missing: usize, chosen: &mut Vec<Value>, found: &mut Vec<Value>) {
    if missing == 0 {
        found.push(Value::set(chosen.clone()));
        return;
    }
    for (at, next) in rest.iter().enumerate() {
        if rest.len() - at < missing {
            return;
        }
        chosen.push(next.clone());
        extend(
            rest.get(at + 1..).unwrap_or(&[]),
            missing - 1,
            chosen,
            found,
        );
        chosen.pop();
    }
}

/// The module `Randomization`. The results depend only on the arguments and a seed, so evaluation is repeatable.
pub(super) static RANDOMIZATION: &[Native] = &[
    Native {
        name: "RandomSubset",
        params: &[0, 0],
        form: Form::Random(subset),
    },
    Native {
        name: "RandomSetOfSubsets",
        params: &[0, 0, 0],
        form: Form::Random(set_of_subsets),
    },
    Native {
        name: "TestRandomSetOfSubsets",
        params: &[0, 0, 0],
        form: Form::Random(sizes),
    },
    Native {
        name: "RandomSubsetSet",
        params: &[0, 0, 0],
        form: Form::Random(subset_set),
    },
];

/// The number of elements above which random elements are drawn without enumerating the set.
const MANY: u128 = 1_000_000;

/// Evaluates `RandomElement(S)`.
pub(super) fn random_element(args: &[Value], seed: u64) -> Result<Value, String> {
    let set = one(args)?;
    if let Some(count) = set.element_count().filter(|count| *count > MANY) {
        let at = Pcg64Mcg::seed_from_u64(seed).random_range(0..count);
        return set
            .element(at)
            .ok_or_else(|| "the set has no element".to_owned());
    }
    let set = elements(set)?;
    if set.is_empty() {
        return Err("the empty set has no element".to_owned());
    }
    let at = Pcg64Mcg::seed_from_u64(seed).random_range(0..set.len());
    set.as_slice()
        .get(at)
        .cloned()
        .ok_or_else(|| "the set has no element".to_owned())
}

fn natural(value: &Value) -> Result<usize, String> {
    let number = int(value)?;
    usize::try_from(number).map_err(|_| format!("expected a natural number, found {number}"))
}

/// Evaluates `RandomSubset(k, S)`: returns a random subset with `k` elements, or `S` if it is smaller.
fn subset(args: &[Value], seed: u64) -> Result<Value, String> {
    let (size, set) = two(args)?;
    let size = natural(size)?;
    let mut random = Pcg64Mcg::seed_from_u64(seed);
    if let Some(count) = set
        .element_count()
        .filter(|count| *count > MANY.max(2 * size as u128))
    {
        let mut chosen = crate::hash::Set::default();
        while chosen.len() < size {
            chosen.insert(random.random_range(0..count));
        }
        return Ok(Value::set(
            chosen
                .into_iter()
                .filter_map(|at| set.element(at))
                .collect(),
        ));
    }
    let set = elements(set)?;
    let mut missing = size;
    let mut chosen = Vec::new();
    for (at, item) in set.iter().enumerate() {
        if random.random_range(0..set.len() - at) < missing {
            missing -= 1;
            chosen.push(item.clone());
        }
    }
    Ok(Value::set(chosen))
}

/// Returns `count` random subsets, which contain each element with the given probability.
fn drawn(set: &Set, count: usize, share: f64, seed: u64) -> Value {
    let mut random = Pcg64Mcg::seed_from_u64(seed);
    let draw = |_| {
        Value::set(
            set.iter()
                .filter(|_| random.random_bool(share))
                .cloned()
                .collect(),
        )
    };
    Value::set((0..count).map(draw).collect())
}

/// Evaluates `RandomSetOfSubsets(k, n, S)`: returns up to `k` random subsets with `n` elements on average.
fn set_of_subsets(args: &[Value], seed: u64) -> Result<Value, String> {
    let [count, average, set] = args else {
        return Err("expected three arguments".to_owned());
    };
    let (count, average, set) = (natural(count)?, natural(average)?, elements(set)?);
    if average > set.len() {
        return Err(format!(
            "subsets of {average} elements on average cannot be drawn from a set of {}",
            set.len()
        ));
    }
    let share = if set.is_empty() {
        0.0
    } else {
        average as f64 / set.len() as f64
    };
    Ok(drawn(set, count, share, seed))
}

/// Evaluates `RandomSubsetSet(k, p, S)`: returns up to `k` random subsets that contain each element with probability
/// `p`. The probability is a string.
fn subset_set(args: &[Value], seed: u64) -> Result<Value, String> {
    let [count, share, set] = args else {
        return Err("expected three arguments".to_owned());
    };
    let share = match share {
        Value::Str(text) => text
            .as_str()
            .parse()
            .ok()
            .filter(|share| (0.0..=1.0).contains(share)),
        _ => None,
    }
    .ok_or_else(|| {
        format!(
            "expected a probability such as \"0.25\", found {}",
            describe(share)
        )
    })?;
    Ok(drawn(elements(set)?, natural(count)?, share, seed))
}

/// Evaluates `TestRandomSetOfSubsets(k, n, S)`: calls `RandomSetOfSubsets` five times and returns the numbers of
/// subsets.
fn sizes(args: &[Value], seed: u64) -> Result<Value, String> {
    let size = |at: u64| {
        set_of_subsets(args, seed.wrapping_add(at))?
            .cardinality()
            .map_err(|error| error.to_string())
    };
    Ok(Value::seq(
        (1..=5)
            .map(|at| size(at).map(Value::Int))
            .collect::<Result<_, String>>()?,
    ))
}
