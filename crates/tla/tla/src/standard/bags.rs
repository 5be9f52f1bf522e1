//! The standard module `Bags`, and `BagsExt` from the CommunityModules. A bag is a function from
//! elements to their number of copies.

use crate::value::{Set, Value};

use super::{
    Form, Higher, Native, Special, describe, operator, require_unambiguous, strict, unpack,
};

/// The `Bags` module.
pub(super) static BAGS: &[Native] = &[
    strict("IsABag", &[0], is_a_bag),
    strict("BagToSet", &[0], bag_to_set),
    strict("SetToBag", &[0], set_to_bag),
    strict("BagIn", &[0, 0], bag_in),
    operator("EmptyBag", &[], Form::Constant(empty)),
    strict("(+)", &[0, 0], plus),
    strict("\\oplus", &[0, 0], plus),
    strict("(-)", &[0, 0], minus),
    strict("\\ominus", &[0, 0], minus),
    strict("\\sqsubseteq", &[0, 0], sub_bag_of),
    strict("BagUnion", &[0], bag_union),
    strict("BagCardinality", &[0], cardinality),
    strict("CopiesIn", &[0, 0], copies_in),
    strict("SubBag", &[0], sub_bags),
    operator("BagOfAll", &[1, 0], Form::Special(Special::BagOfAll)),
];

/// The maximum number of bags that `SubBag` returns.
const MAX_SUB_BAGS: usize = 100_000;

fn empty() -> Value {
    // The empty sequence is the function with an empty domain.
    Value::seq(Vec::new())
}

/// Returns the elements of a bag and their counts.
pub(crate) fn entries(bag: &Value) -> Result<Vec<(Value, i64)>, String> {
    let wrong = || format!("expected a bag, found {}", describe(bag));
    let (Some(domain), Some(range)) = (bag.domain(), bag.range()) else {
        return Err(wrong());
    };

    let mut entries = Vec::with_capacity(range.len());
    for (element, count) in domain.iter().zip(range) {
        match count {
            Value::Int(count) if *count > 0 => entries.push((element.clone(), *count)),
            _ => return Err(wrong()),
        }
    }
    Ok(entries)
}

/// Sums bags given as element-count pairs.
///
/// # Errors
///
/// Fails if a number does not fit into 64 bits.
pub(crate) fn sum(mut entries: Vec<(Value, i64)>) -> Result<Value, String> {
    // Sorting puts equal elements next to each other.
    entries.sort_unstable();

    let mut sum: Vec<(Value, i64)> = Vec::with_capacity(entries.len());
    for (element, count) in entries {
        match sum.last_mut() {
            Some((last, copies)) if *last == element => *copies = add(*copies, count)?,
            _ => sum.push((element, count)),
        }
    }

    Ok(bag(sum))
}

fn add(left: i64, right: i64) -> Result<i64, String> {
    left.checked_add(right)
        .ok_or_else(|| format!("{left} + {right} does not fit into 64 bits"))
}

/// Builds a bag from elements in ascending order, without duplicates, and omits those with no
/// copies.
fn bag(entries: Vec<(Value, i64)>) -> Value {
    let mut elements = Vec::with_capacity(entries.len());
    let mut counts = Vec::with_capacity(entries.len());
    for (element, count) in entries {
        if count > 0 {
            elements.push(element);
            counts.push(Value::Int(count));
        }
    }

    Value::function(Set::from_sorted(elements), counts)
}

/// Returns an element's multiplicity in a bag.
fn count(bag: &Value, element: &Value) -> Result<i64, String> {
    match bag.apply(element) {
        None if bag.is_function() => Ok(0),
        Some(Value::Int(count)) if *count > 0 => Ok(*count),
        _ => Err(format!("expected a bag, found {}", describe(bag))),
    }
}

fn is_a_bag(args: &[Value]) -> Result<Value, String> {
    Ok(Value::Bool(entries(&args[0]).is_ok()))
}

fn bag_to_set(args: &[Value]) -> Result<Value, String> {
    let bag = &args[0];
    // Reject a value that is not a bag.
    entries(bag)?;
    Ok(Value::Set(bag.domain().expect("a bag is a function")))
}

fn set_to_bag(args: &[Value]) -> Result<Value, String> {
    let set = args[0].as_set().map_err(|error| error.to_string())?;
    Ok(Value::function(set.clone(), vec![Value::Int(1); set.len()]))
}

fn bag_in(args: &[Value]) -> Result<Value, String> {
    require_unambiguous(args)?;
    let [element, bag] = unpack(args);
    Ok(Value::Bool(count(bag, element)? > 0))
}

fn copies_in(args: &[Value]) -> Result<Value, String> {
    require_unambiguous(args)?;
    let [element, bag] = unpack(args);
    count(bag, element).map(Value::Int)
}

/// Returns all elements of two bags in ascending order, with their number of copies in each bag.
///
/// One bag is often much smaller than the other: `msgs (+) SetToBag({m})`. Its elements are
/// therefore looked up in the larger bag.
fn aligned(args: &[Value]) -> Result<Vec<(Value, i64, i64)>, String> {
    let [left, right] = unpack(args);
    let left = entries(left)?;
    let right = entries(right)?;

    let is_left_larger = left.len() >= right.len();
    let (mut large, small) = if is_left_larger {
        (left.as_slice(), &right)
    } else {
        (right.as_slice(), &left)
    };

    let mut all = Vec::with_capacity(left.len() + right.len());
    let mut push = |element: &Value, in_large, in_small| {
        let (left, right) = if is_left_larger {
            (in_large, in_small)
        } else {
            (in_small, in_large)
        };
        all.push((element.clone(), left, right));
    };

    for (element, copies) in small {
        let (less, rest) = large.split_at(large.partition_point(|(other, _)| other < element));
        for (other, count) in less {
            push(other, *count, 0);
        }

        large = match rest {
            [(other, count), rest @ ..] if other == element => {
                push(element, *count, *copies);
                rest
            }
            _ => {
                push(element, 0, *copies);
                rest
            }
        };
    }

    for (other, count) in large {
        push(other, *count, 0);
    }
    Ok(all)
}

fn plus(args: &[Value]) -> Result<Value, String> {
    let mut sum = Vec::new();
    for (element, left, right) in aligned(args)? {
        sum.push((element, add(left, right)?));
    }
    Ok(bag(sum))
}

fn minus(args: &[Value]) -> Result<Value, String> {
    let mut difference = Vec::new();
    for (element, left, right) in aligned(args)? {
        difference.push((element, left - right));
    }
    // `bag` omits the elements whose count is not positive.
    Ok(bag(difference))
}

fn sub_bag_of(args: &[Value]) -> Result<Value, String> {
    Ok(Value::Bool(
        aligned(args)?.iter().all(|(_, left, right)| left <= right),
    ))
}

fn bag_union(args: &[Value]) -> Result<Value, String> {
    let mut sum = empty();
    for bag in super::elements(&args[0])? {
        sum = plus(&[sum, bag.clone()])?;
    }
    Ok(sum)
}

fn cardinality(args: &[Value]) -> Result<Value, String> {
    let mut sum = 0;
    for (_, count) in entries(&args[0])? {
        sum = add(sum, count)?;
    }
    Ok(Value::Int(sum))
}

fn sub_bags(args: &[Value]) -> Result<Value, String> {
    let entries = entries(&args[0])?;
    // A sub-bag has between 0 and `count` copies of each element.
    let size = entries.iter().try_fold(1_usize, |size, (_, count)| {
        size.checked_mul(usize::try_from(*count).ok()? + 1)
    });
    if size.is_none_or(|size| size > MAX_SUB_BAGS) {
        return Err(format!(
            "the bag has too many sub-bags: at most {MAX_SUB_BAGS} are allowed"
        ));
    }

    let mut all: Vec<Vec<(Value, i64)>> = vec![Vec::new()];
    for (element, copies) in &entries {
        for smaller in std::mem::take(&mut all) {
            for count in 0..=*copies {
                let mut larger = smaller.clone();
                larger.push((element.clone(), count));
                all.push(larger);
            }
        }
    }

    Ok(Value::set(all.into_iter().map(bag).collect()))
}

/// The built-in operators of `BagsExt`.
pub(super) static BAGS_EXT: &[Native] = &[operator(
    "FoldBag",
    &[2, 0, 0],
    Form::Higher(Higher::FoldBag),
)];

#[cfg(test)]
mod tests {
    use super::*;

    fn bag_of(entries: &[(i64, i64)]) -> Value {
        bag(entries
            .iter()
            .map(|(element, count)| (Value::Int(*element), *count))
            .collect())
    }

    #[test]
    fn sums_and_differences_count() {
        let a = bag_of(&[(1, 2), (5, 1)]);
        let b = bag_of(&[(1, 1), (7, 3)]);
        assert_eq!(
            plus(&[a.clone(), b.clone()]),
            Ok(bag_of(&[(1, 3), (5, 1), (7, 3)]))
        );
        assert_eq!(
            minus(&[a.clone(), b.clone()]),
            Ok(bag_of(&[(1, 1), (5, 1)]))
        );
        assert_eq!(
            sub_bag_of(&[bag_of(&[(1, 1)]), a.clone()]),
            Ok(Value::Bool(true))
        );
        assert_eq!(cardinality(&[b]), Ok(Value::Int(4)));
        assert_eq!(sub_bags(&[a]).unwrap().as_set().unwrap().len(), 6);
    }

    #[test]
    fn all_elements_of_both_bags_are_counted() {
        let bags: Vec<Value> = (0_i64..64)
            .map(|bits| bag_of(&[(1, bits & 3), (2, bits >> 2 & 3), (4, bits >> 4)]))
            .collect();
        for (left, right) in bags
            .iter()
            .flat_map(|left| bags.iter().map(move |right| (left, right)))
        {
            let sum = plus(&[left.clone(), right.clone()]);
            let difference = minus(&[left.clone(), right.clone()]);
            let both = [left, right]
                .iter()
                .flat_map(|bag| entries(bag).unwrap())
                .rev()
                .collect();
            assert_eq!(super::sum(both), sum);

            let sum = sum.unwrap();
            let difference = difference.unwrap();
            for element in (1..=4).map(Value::Int) {
                let [left, right, sum, difference] =
                    [left, right, &sum, &difference].map(|bag| count(bag, &element).unwrap());
                assert_eq!((sum, difference), (left + right, (left - right).max(0)));
            }
        }
    }

    #[test]
    fn other_values_are_not_bags() {
        assert_eq!(is_a_bag(&[Value::Int(1)]), Ok(Value::Bool(false)));
        assert!(
            plus(&[Value::Int(1), empty()])
                .unwrap_err()
                .contains("an integer 1")
        );
    }
}
