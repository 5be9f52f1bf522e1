//! The standard modules `FiniteSets` and `Randomization`, and `FiniteSetsExt` from the
//! CommunityModules.

use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;

use crate::value::{Set, Value};

use super::{
    Arith, Form, Higher, Native, Unary, describe, elements, int, operator, strict, unpack,
};

/// The `FiniteSets` module.
pub(super) static FINITE_SETS: &[Native] = &[
    operator("Cardinality", &[0], Form::Unary(Unary::Cardinality)),
    strict("IsFiniteSet", &[0], is_finite),
];

fn is_finite(args: &[Value]) -> Result<Value, String> {
    args[0]
        .is_finite_set()
        .map(Value::Bool)
        .map_err(|error| error.to_string())
}

/// The built-in operators of `FiniteSetsExt`.
pub(super) static FINITE_SETS_EXT: &[Native] = &[
    operator("FoldSet", &[2, 0, 0], Form::Higher(Higher::FoldSet)),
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

/// The maximum number of subsets that `kSubset` returns.
const MAX_SUBSETS: usize = 1_000_000;

/// Returns the sum or the product of a set of integers. `start` is the result for the empty set.
fn combined(args: &[Value], operation: Arith, start: i64) -> Result<Value, String> {
    let mut result = start;
    for element in elements(&args[0])? {
        result = operation.apply(result, int(element)?)?;
    }
    Ok(Value::Int(result))
}

/// Returns the largest or smallest integer of a set. Sets are sorted, so `of` takes one end.
fn extreme(args: &[Value], what: &str, of: fn(&Set) -> Option<&Value>) -> Result<Value, String> {
    let all = elements(&args[0])?;
    match of(all) {
        Some(value) => Ok(Value::Int(int(value)?)),
        None => Err(format!("the empty set has no {what} element")),
    }
}

/// Returns all subsets with a given number of elements.
fn subsets(args: &[Value]) -> Result<Value, String> {
    let [size, set] = unpack(args);
    let all = elements(set)?.as_slice();
    let size = match usize::try_from(int(size)?) {
        Ok(size) if size <= all.len() => size,
        // No subset has a negative size, or more elements than the set.
        _ => return Ok(Value::set(Vec::new())),
    };

    // This is the binomial coefficient. Each division is exact. There are as many subsets as
    // complements, and with the smaller size no intermediate count exceeds the result.
    let smaller = size.min(all.len() - size);
    let count = (0..smaller).try_fold(1_usize, |count, n| {
        Some(count.checked_mul(all.len() - n)? / (n + 1))
    });
    if count.is_none_or(|count| count > MAX_SUBSETS) {
        return Err(format!(
            "the set has too many subsets of {size} elements: at most {MAX_SUBSETS} are allowed"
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

    for (index, next) in rest.iter().enumerate() {
        if rest.len() - index < missing {
            return;
        }

        chosen.push(next.clone());
        extend(&rest[index + 1..], missing - 1, chosen, found);
        chosen.pop();
    }
}

/// The `Randomization` module. The results depend only on the arguments and a seed, so evaluation
/// is reproducible.
pub(super) static RANDOMIZATION: &[Native] = &[
    operator("RandomSubset", &[0, 0], Form::Random(subset)),
    operator(
        "RandomSetOfSubsets",
        &[0, 0, 0],
        Form::Random(set_of_subsets),
    ),
    operator("TestRandomSetOfSubsets", &[0, 0, 0], Form::Random(sizes)),
    operator("RandomSubsetSet", &[0, 0, 0], Form::Random(subset_set)),
];

/// The number of elements above which random elements are drawn without enumerating the set.
const MAX_ENUMERATED: u128 = 1_000_000;

/// Evaluates `RandomElement(S)`.
pub(super) fn random_element(args: &[Value], seed: u64) -> Result<Value, String> {
    let set = &args[0];
    if let Some(count) = set.element_count().filter(|count| *count > MAX_ENUMERATED) {
        let index = Pcg64Mcg::seed_from_u64(seed).random_range(0..count);
        return set
            .element(index)
            .ok_or_else(|| "the set has no element".to_owned());
    }

    let set = elements(set)?;
    if set.is_empty() {
        return Err("the empty set has no element".to_owned());
    }

    let index = Pcg64Mcg::seed_from_u64(seed).random_range(0..set.len());
    Ok(set.as_slice()[index].clone())
}

fn natural(value: &Value) -> Result<usize, String> {
    let number = int(value)?;
    usize::try_from(number).map_err(|_| format!("expected a natural number, found {number}"))
}

/// Evaluates `RandomSubset(k, S)`: returns a random subset with `k` elements, or `S` if it is
/// smaller.
fn subset(args: &[Value], seed: u64) -> Result<Value, String> {
    let [size, set] = unpack(args);
    let size = natural(size)?;
    let mut random = Pcg64Mcg::seed_from_u64(seed);

    // The set is much larger than the subset, so few draws repeat an element.
    if let Some(count) = set.element_count()
        && count > MAX_ENUMERATED.max(2 * size as u128)
    {
        let mut chosen = crate::hash::Set::default();
        while chosen.len() < size {
            chosen.insert(random.random_range(0..count));
        }

        let elements: Option<Vec<Value>> =
            chosen.into_iter().map(|index| set.element(index)).collect();
        return Ok(Value::set(elements.ok_or("the set cannot be enumerated")?));
    }

    // Selection sampling: take each element with the probability `missing / remaining`.
    let set = elements(set)?;
    let mut missing = size;
    let mut chosen = Vec::new();
    for (index, item) in set.iter().enumerate() {
        if random.random_range(0..set.len() - index) < missing {
            missing -= 1;
            chosen.push(item.clone());
        }
    }
    Ok(Value::set(chosen))
}

/// Returns `count` random subsets, which contain each element with the given probability.
fn drawn(set: &Set, count: usize, share: f64, seed: u64) -> Value {
    let mut random = Pcg64Mcg::seed_from_u64(seed);

    let mut subsets = Vec::new();
    for _ in 0..count {
        let chosen = set.iter().filter(|_| random.random_bool(share));
        subsets.push(Value::set(chosen.cloned().collect()));
    }
    Value::set(subsets)
}

/// Evaluates `RandomSetOfSubsets(k, n, S)`: returns up to `k` random subsets with `n` elements on
/// average.
fn set_of_subsets(args: &[Value], seed: u64) -> Result<Value, String> {
    let [count, average, set] = unpack(args);
    let count = natural(count)?;
    let average = natural(average)?;
    let set = elements(set)?;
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

/// Evaluates `RandomSubsetSet(k, p, S)`: returns up to `k` random subsets that contain each element
/// with probability `p`. The probability is a string.
fn subset_set(args: &[Value], seed: u64) -> Result<Value, String> {
    let [count, share, set] = unpack(args);
    let share = probability(share)?;
    Ok(drawn(elements(set)?, natural(count)?, share, seed))
}

fn probability(value: &Value) -> Result<f64, String> {
    if let Value::Str(text) = value
        && let Ok(number) = text.as_str().parse()
        && (0.0..=1.0).contains(&number)
    {
        return Ok(number);
    }

    Err(format!(
        "expected a probability such as \"0.25\", found {}",
        describe(value)
    ))
}

/// Evaluates `TestRandomSetOfSubsets(k, n, S)`: calls `RandomSetOfSubsets` five times and returns
/// the numbers of subsets.
fn sizes(args: &[Value], seed: u64) -> Result<Value, String> {
    let mut sizes = Vec::new();
    for round in 1..=5 {
        let subsets = set_of_subsets(args, seed.wrapping_add(round))?;
        sizes.push(Value::Int(elements(&subsets)?.len() as i64));
    }
    Ok(Value::seq(sizes))
}
